#!/usr/bin/python3
"""Arrow's own libraries against the server: tests/clients/arrow_clients.py PROGRAM FOLDER.

pyarrow, Dask and the C++ client of Flight SQL are installed from conda-forge into FOLDER, and the peers for Parquet
into FOLDER-parquet.
"""
import pathlib
import subprocess
import sys
import tempfile

import conda

from server import Server

HERE = pathlib.Path(__file__).resolve().parent


def flight_sql(program, prefix):
    with tempfile.TemporaryDirectory() as folder, Server(program, "--tls") as s:
        client = f"{folder}/arrow_flight_sql"
        subprocess.run(["g++", "-std=c++23", "-isystem", prefix / "include", HERE / "arrow_flight_sql.cc", "-o", client,
                        f"-L{prefix}/lib", f"-Wl,-rpath,{prefix}/lib", "-larrow_flight_sql", "-larrow_flight",
                        "-larrow"], check=True)
        return subprocess.run([client, str(s.port), f"{s.data}/server.crt"], check=False).returncode


def main():
    program = pathlib.Path(sys.argv[1]).resolve()
    programs = conda.environment(pathlib.Path(sys.argv[2]), "python=3.12", "pyarrow=23.0.1",
                                 "libarrow-flight-sql=23.0.1", "distributed", "pandas")
    if programs is None:
        sys.exit("micromamba is missing")
    command = [HERE.parents[1] / "tools/oracle.sh", programs / "python", HERE / "arrow_pyarrow.py", program]
    peers = conda.environment(pathlib.Path(f"{sys.argv[2]}-parquet"), "python=3.12", "pyarrow=25.0.0",
                              "python-duckdb=1.5.1", "pandas")
    parquet = subprocess.run([peers / "python", HERE / "parquet_peers.py", program], check=False).returncode
    dask = subprocess.run([programs / "python", HERE / "arrow_dask.py", program], check=False).returncode
    return subprocess.run(command, check=False).returncode | parquet | dask | flight_sql(program, programs.parent)


if __name__ == "__main__":
    sys.exit(main())
