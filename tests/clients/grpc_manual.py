#!/usr/bin/python3
"""grpcurl, and the examples of docs/connect/GRPC.md for it and for Node.js: tests/clients/grpc_manual.py PROGRAM FOLDER

grpcurl is installed into FOLDER. NODE_PATH names the packages of package.json.
"""
import json
import os
import pathlib
import re
import subprocess
import sys

import conda

import manual
import web
from server import Server

ROOT = pathlib.Path(__file__).resolve().parents[2]


def output_of(*command):
    return subprocess.check_output(command, text=True, timeout=120, env={**os.environ, "no_proxy": server.host})


def try_node():
    page = (ROOT / "docs/connect/GRPC.md").read_text(encoding="utf-8")
    example = re.search(r"^```js\n(.*?)^```", page, re.MULTILINE | re.DOTALL)[1]
    example = example.replace("5432", str(server.port)).replace("/usr/share/rustdb", str(ROOT))
    assert output_of("node", "-e", example) == "[ '1', '1' ]\n[ '2', '4' ]\n[ '3', '9' ]\n"


def try_grpcurl(programs):
    manual.run("GRPC.md", server, {"PATH": f"{programs}:{os.environ['PATH']}"})
    grpcurl, address = (programs / "grpcurl", "-cacert", f"{server.data}/server.crt"), f"{server.host}:{server.port}"
    assert "rpc Query ( .rustdb.v1.QueryRequest ) returns ( stream" in output_of(*grpcurl, address, "describe")
    streamed = output_of(*grpcurl, "-H", "authorization: " + web.authorization()["Authorization"], "-d",
                         '{"query": "select generate_series(1, 50000)"}', address, "rustdb.v1.Database/Query")
    messages = json.loads("[" + streamed.replace("}\n{", "},{") + "]")
    assert len(messages) > 1 and [row for m in messages for row in m["rows"]] == [[str(i + 1)] for i in range(50000)]
    subprocess.run([programs / "grpcurl", "-version"], check=True)


with Server(sys.argv[1], "--tls") as server:
    try_node()
    found = conda.environment(pathlib.Path(sys.argv[2]), "grpcurl=1.9.3")
    if found is None:
        print("grpcurl was not tried: micromamba is missing")
    else:
        try_grpcurl(found)
