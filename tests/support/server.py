"""A RustDB server for a test: private folder, free port, stopped at the end."""
import contextlib
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import time

from pgwire import Connection

RESERVATIONS_MAX = 200  # each takes a descriptor
reservations = []


def free_port():
    """A port that the kernel gives to no other test, also while its server has not started or is down.

    A socket stays bound to it and never listens. A server that sets SO_REUSEADDR, as all do, can listen beside it."""
    s = socket.socket()
    s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    s.bind(("", 0))  # nodes of a cluster use further loopback addresses
    reservations.append(s)
    if len(reservations) > RESERVATIONS_MAX:
        reservations.pop(0).close()
    return s.getsockname()[1]


class Server:
    """with Server("build/rustdb", "--set", "work_mem=64kB") as s: s.connect().query("select 1")

    The locale is C, as that of the PostgreSQL that tests compare with; None leaves it to the program.
    With RDB_ENCRYPTION=on in the environment a new directory is encrypted, and its data key rotates all the time."""

    def __init__(self, program, *options, data=None, locale="C"):
        self.program, self.options = os.path.abspath(program), options
        self.locale = ["--locale", locale] if locale else []
        self.own = data is None
        self.folder = tempfile.mkdtemp(prefix="rustdb-test-") if self.own else data
        self.data = os.path.join(self.folder, "data")
        self.host, self.port = "127.0.0.1", free_port()
        self.process, self.environment = None, {}

    def launch(self):
        """Starts the process, and does not wait for it."""
        if os.environ.get("RDB_ENCRYPTION") == "on" and not os.path.exists(self.data):
            os.mkdir(self.data, 0o700)
            pathlib.Path(self.data, "rustdb.auto.conf").write_text(
                f"encryption_key_command = 'echo {os.urandom(32).hex()}'\nkey_rotation_interval = '2s'\n", encoding="utf-8")
        log = open(os.path.join(self.folder, "log"), "ab")
        self.process = subprocess.Popen(
            [self.program, "serve", "--data", self.data, "--port", str(self.port), "--socket", self.folder, *self.locale, *self.options],
            stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=os.environ | self.environment)
        log.close()

    def start(self, seconds=60):
        self.launch()
        for _ in range(seconds * 50):
            if self.process.poll() is not None:
                break
            try:
                self.connect().close()
                return self
            except (OSError, ConnectionError):
                time.sleep(0.02)
        raise RuntimeError(f"the server did not start:\n{self.log()[-2000:]}")

    def trust_all_users(self):
        """Lets PostgreSQL, which runs as another user, log in without a password. Call it before the start."""
        rules = pathlib.Path(self.folder, "trust.conf")
        rules.write_text("".join(f"local {database} all trust\nhost {database} all 127.0.0.1/32 trust\n"
                                 for database in ("all", "replication")), encoding="ascii")
        self.options += ("--set", f"hba_file={rules}")
        return self

    def connect(self, user="postgres", database="postgres", **more):
        return Connection(host=self.host, port=self.port, user=user, database=database, **more)

    def log(self):
        return pathlib.Path(self.folder, "log").read_text(encoding="utf-8", errors="replace")

    def has_warned(self):
        """Does the log have a warning, other than the one that root gets for running the server?"""
        return any("WARNING" in line and "running as root" not in line for line in self.log().splitlines())

    def sanitizer_report(self):
        """The lines of the log from the first report of a sanitizer on."""
        report = re.search(r"^.*(Sanitizer|runtime error):(?s:.*)", self.log(), re.MULTILINE)
        return report[0].splitlines() if report else []

    def kill(self):
        """As a crash: kill -9. Under `make coverage` the server first writes its counts (counted_kill.c)."""
        if os.environ.get("RDB_COVERAGE"):
            self.process.send_signal(signal.SIGRTMIN)
            with contextlib.suppress(subprocess.TimeoutExpired):  # it may be stopped
                self.process.wait(3)
        self.process.kill()
        self.process.wait()

    def stop(self, seconds=60):
        """As an administrator would; returns the exit status."""
        if self.process.poll() is None:
            self.process.send_signal(signal.SIGTERM)
        try:
            return self.process.wait(seconds)
        except subprocess.TimeoutExpired:
            self.kill()
            raise

    def __enter__(self):
        try:
            return self.start()
        except BaseException:
            self.__exit__(None, None, None)
            raise

    def __exit__(self, kind, value, trace):
        if self.process is not None and self.process.poll() is None:
            if kind and not (kind is SystemExit and not value.code):  # tap.run exits also when all is well
                self.process.kill()
            else:
                assert self.stop() >= 0, f"the server has crashed as it stopped:\n{self.log()[-2000:]}"
        if self.own:
            shutil.rmtree(self.folder, ignore_errors=True)
