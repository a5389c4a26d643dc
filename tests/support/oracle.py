"""The PostgreSQL server of tools/oracle.sh, for tests that subscribe to it or move its databases.

Importing this runs the test anew under tools/oracle.sh, or skips it. RDB_ORACLE_BIN chooses another version.
"""
import contextlib
import os
import pathlib
import signal
import sys

from answers import wait_until
from pgwire import Connection, PgError

BIN = os.environ.get("RDB_ORACLE_BIN", "/usr/lib/postgresql/15/bin")
if not os.path.exists(f"{BIN}/postgres"):
    print(f"1..0 # SKIP PostgreSQL's server is missing in {BIN}")
    sys.exit(0)
if "rustdb-oracle" not in os.environ.get("PGHOST", ""):
    os.environ.setdefault("RDB_ORACLE_OPTIONS", "")
    os.environ["RDB_ORACLE_OPTIONS"] += " -c shared_preload_libraries=pg_stat_statements"
    os.execv(pathlib.Path(__file__).resolve().parents[2] / "tools/oracle.sh", ["oracle.sh", sys.executable, *sys.argv])
os.environ["PATH"] = f"{BIN}:{os.environ['PATH']}"
HOST, PORT = os.environ["PGHOST"], int(os.environ["PGPORT"])


def address(database):
    return f"host={HOST} port={PORT} user=postgres dbname={database}"


def connect(database="postgres", **more):
    """Waits while the server recovers."""
    connections = []

    def connected():
        with contextlib.suppress(OSError):
            connections.append(Connection(host=HOST, port=PORT, database=database, TimeZone="UTC", **more))
        return bool(connections)

    wait_until(connected, "PostgreSQL takes connections")
    return connections[0]


def crash():
    """When one backend is killed, the postmaster ends all others and recovers."""
    with contextlib.closing(connect()) as victim, contextlib.closing(connect()) as witness:
        os.kill(victim.pid, signal.SIGKILL)
        with contextlib.suppress(OSError, PgError):
            witness.query("select pg_sleep(60)")
    connect().close()
