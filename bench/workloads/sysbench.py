"""sysbench's OLTP workloads."""
import subprocess

from harness.systems import System

WORKLOADS = ("point_select", "read_only", "read_write")
TABLES = 4


def command(db: System, workload: str, rows: int, *more: str) -> list[str]:
    return ["sysbench", f"oltp_{workload}", "--db-driver=pgsql", f"--pgsql-host={db.host}",
            f"--pgsql-port={db.port}", "--pgsql-user=postgres", "--pgsql-db=postgres", f"--tables={TABLES}",
            f"--table-size={rows // TABLES}", "--rand-type=uniform", *more]


def load(db: System, rows: int) -> None:
    done = subprocess.run(command(db, "read_write", rows, "prepare"), capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise RuntimeError(f"sysbench on {db.name}: {done.stdout[-1000:]}")
    db.settle()
