"""Sessions on the server that PGHOST and PGPORT name, for the scripts of this folder."""
import contextlib
import pathlib
import re
import threading
import time

import psycopg

MANUAL = pathlib.Path(__file__).resolve().parents[3] / "docs/operate/OPERATOR_TOOLS.md"


def connect(**options):
    return psycopg.connect(autocommit=True, prepare_threshold=None, **options)


def value(c, sql):
    return c.execute(sql).fetchone()[0]


def sql_of_manual(heading):
    return re.search(rf"## {heading}\n.*?```sql\n(.*?)```", MANUAL.read_text(encoding="utf-8"), re.DOTALL)[1]


def wait_until(condition):
    deadline = time.monotonic() + 120
    while not condition():
        assert time.monotonic() < deadline, "waited in vain"
        time.sleep(0.05)


@contextlib.contextmanager
def blocked_session(admin, table):
    """While it lasts, one session is idle in a transaction that has locked the table, and another waits for it."""
    with connect(application_name="holder") as holder, connect(application_name="waiter") as waiter:
        holder.execute(f"begin; lock table {table}")
        thread = threading.Thread(target=waiter.execute, args=(f"select count(*) as waiting from {table}",))
        thread.start()
        try:
            wait_until(lambda: value(admin, "select count(*) from pg_locks where not granted") == 1)
            yield
        finally:
            holder.execute("commit")
            thread.join()
