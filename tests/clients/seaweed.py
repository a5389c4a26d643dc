"""An S3-compatible service on 127.0.0.1: SeaweedFS from conda-forge, with the bucket "vault".

    with seaweed.Service(seaweed.program(folder)) as service:
        service.use()    # programs that start from now on find it, and no other, in their environment

RDB_WEED names a `weed` that is installed already.
"""
import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time

import conda
from server import free_port

KEY_ID, SECRET = "test-key-id", "test-secret-of-the-vault"
PORTS = [f"{part}.port{kind}" for part in ("master", "volume", "filer", "s3") for kind in ("", ".grpc")]


def program(folder):
    if "RDB_WEED" in os.environ:
        return os.environ["RDB_WEED"]
    return (conda.environment(folder, "seaweedfs=4.18") or sys.exit("micromamba is missing")) / "weed"


class Service:
    def __init__(self, weed):
        self.weed, self.process = weed, None
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="rustdb-s3-"))
        self.ports = {name: free_port() for name in PORTS}
        self.port = self.ports["s3.port"]
        self.endpoint = f"http://127.0.0.1:{self.port}"
        identity = {"name": "test", "credentials": [{"accessKey": KEY_ID, "secretKey": SECRET}], "actions": ["Admin"]}
        (self.folder / "s3.json").write_text(json.dumps({"identities": [identity]}))

    def use(self):
        for name in list(os.environ):
            if name.startswith("AWS_") or name.lower().endswith("_proxy"):
                del os.environ[name]
        os.environ.update(AWS_ENDPOINT_URL=self.endpoint, AWS_ACCESS_KEY_ID=KEY_ID, AWS_SECRET_ACCESS_KEY=SECRET)

    def request(self, method, path, body=None):
        """By curl; the answer's bytes, or None for a failure. Parameters must be sorted and escaped."""
        done = subprocess.run(
            ["curl", "--disable", "--silent", "--fail", "--noproxy", "*", "--max-time", "30", "--request", method,
             "--aws-sigv4", "aws:amz:us-east-1:s3", "--user", f"{KEY_ID}:{SECRET}",
             "--header", "x-amz-content-sha256: UNSIGNED-PAYLOAD", "--header", "content-type: application/octet-stream",
             *(["--data-binary", "@-"] if body is not None else []), self.endpoint + path],
            input=body or b"", capture_output=True, check=False)
        return done.stdout if done.returncode == 0 else None

    def start(self):
        with open(self.folder / "log", "ab") as log:
            self.process = subprocess.Popen(
                [self.weed, "-logtostderr", "server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
                 "-master.telemetry=false", "-master.peers=none", "-master.volumeSizeLimitMB=512", "-volume.max=32",
                 "-s3", "-s3.config=s3.json", "-s3.port.iceberg=0", f"-s3.localSocket={self.folder}/s3.sock",
                 f"-filer.localSocket={self.folder}/filer.sock",
                 *(f"-{name}={port}" for name, port in self.ports.items())],
                cwd=self.folder, env={"HOME": str(self.folder)}, stdout=log, stderr=log)
        deadline = time.monotonic() + 180
        while self.request("PUT", "/vault/ready", b"x" * 5000) is None:
            assert self.process.poll() is None and time.monotonic() < deadline, (self.folder / "log").read_text()
            self.request("PUT", "/vault")
            time.sleep(0.5)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def __enter__(self):
        with contextlib.ExitStack() as on_failure:
            on_failure.push(self)
            self.start()
            on_failure.pop_all()
        return self

    def __exit__(self, *_):
        self.kill()
        shutil.rmtree(self.folder)
        for name, port in self.ports.items():
            pathlib.Path(f"/tmp/seaweedfs-{name.split('.')[0]}-grpc-{port}.sock").unlink(missing_ok=True)
