"""sysbench's OLTP workloads, for bench.py."""
import re
import subprocess

from systems import System

# The most CPU time that each may take, as a share of PostgreSQL's.
AIMS = {"point_select": 0.5, "read_only": 0.4, "read_write": 0.4}
TABLES, CLIENTS = 4, 8


def sysbench(db: System, workload: str, rows: int, *more: str) -> str:
    command = ["sysbench", f"oltp_{workload}", "--db-driver=pgsql", f"--pgsql-host={db.host}",
               f"--pgsql-port={db.port}", "--pgsql-user=postgres", "--pgsql-db=postgres", f"--tables={TABLES}",
               f"--table-size={rows // TABLES}", *more]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise RuntimeError(f"sysbench on {db.name}: {done.stdout[-1000:]}")
    return done.stdout


def load(db: System, rows: int) -> None:
    sysbench(db, "read_write", rows, "prepare")
    db.settle()


def run(workload: str, rows: int, seconds: int, db: System) -> dict[str, float]:
    cpu = db.cpu_seconds()
    output = sysbench(db, workload, rows, f"--threads={CLIENTS}", f"--time={seconds}", "--rand-type=uniform", "run")
    cpu = db.cpu_seconds() - cpu
    count, rate = re.findall(r"transactions: +(\d+) +\(([\d.]+) per sec", output)[0]
    return {"tps": float(rate), "CPU us": cpu * 1e6 / int(count)}
