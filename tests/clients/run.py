#!/usr/bin/python3
"""Starts a server and lets client libraries use it: tests/clients/run.py PROGRAM [--node FOLDER]. Speaks TAP.

They speak TLS and check the server's certificate. With --node the packages of package-lock.json are installed into FOLDER (npm ci) and node-postgres is tried too.
"""
import argparse
import os
import pathlib
import shutil
import subprocess
import sys

from placement import create_databases
from via_follower import suite_server

HERE = pathlib.Path(__file__).resolve().parent


def install(folder):
    folder.mkdir(parents=True, exist_ok=True)
    for name in ("package.json", "package-lock.json"):
        shutil.copy(HERE / name, folder)
    if shutil.which("npm") is None:
        sys.exit("clients: npm is missing: install Node.js 26")
    subprocess.run(["npm", "ci", "--no-audit", "--no-fund", "--silent"], cwd=folder, check=True)
    return folder / "node_modules"


def main():
    p = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    p.add_argument("program")
    p.add_argument("--node", type=pathlib.Path)
    options = p.parse_args()
    programs = {"psycopg2": ["/usr/bin/python3", HERE / "psycopg2_types.py"],
                "psql's commands": ["/usr/bin/python3", HERE / "psql_commands.py"]}
    programs["prometheus-postgres-exporter"] = ["/usr/bin/python3", HERE / "postgres_exporter.py"]
    env = dict(os.environ)
    if options.node:
        env["NODE_PATH"] = str(install(options.node))
        programs["node-postgres"] = ["node", "--no-deprecation", HERE / "node_pg.js"]
        programs["pg-logical-replication"] = ["node", "--no-deprecation", HERE / "node_logical.js"]
        programs["jose"] = ["node", HERE / "jose_tokens.js"]
        programs["@grpc/grpc-js"] = ["node", HERE / "grpc_js.js"]
        programs["eventsource, ws and @grpc/grpc-js as subscribers"] = ["node", HERE / "node_subscribers.js"]
        programs["grpcurl and GRPC.md"] = [HERE / "grpc_manual.py", options.program, options.node.with_name("conda-grpcurl")]
        programs["Neon's driver, Drizzle, Kysely and Prisma's adapter"] = ["node", HERE / "node_neon.mjs"]
        env.update(REDOCLY_TELEMETRY="off", REDOCLY_SUPPRESS_UPDATE_NOTICE="true")
        programs["Redocly on the OpenAPI description"] = [f"{env['NODE_PATH']}/.bin/redocly", "lint", "--format=stylish",
                                                          HERE.parents[1] / "src/http/openapi.json"]
        programs["pgvector and its clients"] = [HERE / "vector_clients.py", options.program, options.node]
        programs["apache-arrow"] = ["node", HERE / "arrow_node.js"]
        programs["pyarrow and Flight SQL"] = [HERE / "arrow_clients.py", options.program, options.node.with_name("conda-arrow")]
    print(f"1..{len(programs)}")
    failed = 0
    with suite_server(options.program, "--tls", "--set", "work_mem=4MB") as s:
        env.update(PGHOST=s.host, PGPORT=str(s.port), PGSSLMODE="verify-full", PGSSLROOTCERT=os.path.join(s.data, "server.crt"))
        env["PGDATABASE"] = "placed" if os.environ.get("RDB_VIA_FOLLOWER") == "placed" else "postgres"
        if env["PGDATABASE"] != "postgres":
            create_databases(s, env["PGDATABASE"])
        env["NODE_EXTRA_CA_CERTS"] = env["PGSSLROOTCERT"]
        for number, (name, command) in enumerate(programs.items(), 1):
            done = subprocess.run(command, capture_output=True, text=True, env=env, check=False)
            print("".join(f"# {line}\n" for line in (done.stdout + done.stderr).splitlines()), end="")
            print(f"{'ok' if done.returncode == 0 else 'not ok'} {number} - {name}", flush=True)
            failed += done.returncode != 0
    return failed > 0


if __name__ == "__main__":
    sys.exit(main())
