#!/usr/bin/python3
"""pgvector's client packages against the server, and pgvector itself as the oracle.

    tests/clients/vector_clients.py PROGRAM NODE_FOLDER

NODE_FOLDER has the packages of package.json. The others come from conda-forge, into a folder that every user can read.
"""
import os
import pathlib
import subprocess
import sys
import tempfile

import conda

from server import Server

HERE = pathlib.Path(__file__).resolve().parent
with tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder, Server(sys.argv[1]) as server:
    os.chmod(folder, 0o755)
    programs = conda.environment(pathlib.Path(folder, "conda"), "python=3.12", "postgresql=18", "pgvector=0.8",
                                 "pgvector-python", "psycopg", "sqlalchemy>=2")
    if programs is None:
        sys.exit("micromamba is missing")
    server.connect().query("create extension vector")
    os.environ.update(DATABASE_URL=f"postgresql://postgres@{server.host}:{server.port}/postgres",
                      NODE_PATH=os.path.abspath(f"{sys.argv[2]}/node_modules"), RDB_ORACLE_BIN=str(programs),
                      PGSSLMODE="disable")  # run.py asks for TLS, which these servers lack
    commands = [[programs / "python", HERE / "vector_python.py"], ["node", HERE / "vector_node.js"],
                [HERE.parents[1] / "tools/oracle.sh", sys.executable, HERE / "vector_oracle.py", sys.argv[1], programs]]
    status = sum(subprocess.run(command, check=False).returncode != 0 for command in commands)
sys.exit(status)
