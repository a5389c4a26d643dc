"""After kill -9 in a large transaction the server is used at once, beside the rollback.

    tests/wire/test_start_after_crash.py PROGRAM

The cases race with the rollback, and must pass whoever wins. tests/unit/txn/test_losers.c holds it at each step.
"""
import contextlib
import re
import subprocess
import sys

import tap
from server import Server

PROGRAM = sys.argv[1]
ROWS = 20000
WHOLE = f"{ROWS} 0"
SUMS = "SELECT count(*) || ' ' || sum(state + amount) FROM orders"
CHANGES = "UPDATE orders SET amount = 1", "UPDATE orders SET state = 1 WHERE id % 3 = 0", "DELETE FROM orders"


def value(server, *statements):
    with contextlib.closing(server.connect(timeout=600)) as c:
        rows = [c.query(sql) for sql in statements][-1][-1].rows
    return rows[0][0].decode() if rows else None


@contextlib.contextmanager
def crashed_in(*statements, last=()):
    """`last` runs after the last checkpoint. In the end the directory is checked."""
    with Server(PROGRAM, "--set", "autovacuum=off") as server:
        value(server, "CREATE TABLE orders (id int PRIMARY KEY, state int, amount int)", "CREATE TABLE other (n int)",
              "CREATE INDEX by_state ON orders (state)", f"INSERT INTO orders SELECT generate_series(1, {ROWS}), 0, 0")
        with contextlib.closing(server.connect(timeout=600)) as loser:
            for sql in ("CREATE TEMP TABLE scratch (n int)", "BEGIN", *statements):
                loser.query(sql)
            value(server, "CHECKPOINT")
            for sql in last:
                loser.query(sql)
            value(server, "INSERT INTO other VALUES (1)")
            server.kill()
        yield server.start()
        assert server.stop() == 0, server.log()
        check = subprocess.run([PROGRAM, "check", server.data], capture_output=True, text=True, check=False)
        assert check.returncode == 0, check.stdout + check.stderr


def the_start_replays_only_the_log_since_the_checkpoint():
    with crashed_in(*CHANGES, "INSERT INTO scratch VALUES (1)") as server:
        begin, end = map(int, re.search(r"redo from (\d+) to (\d+)", server.log()).groups())
        assert end - begin < 100000, server.log()
        assert value(server, SUMS) == WHOLE
        assert value(server, "SET enable_seqscan = off", "SELECT count(*) FROM orders WHERE state = 1") == "0"
        assert value(server, "UPDATE orders SET amount = amount + 1", SUMS) == f"{ROWS} {ROWS}"


def temporary_tables_can_be_made_at_once():
    with crashed_in("TRUNCATE scratch", *CHANGES) as server:
        assert value(server, "CREATE TEMP TABLE scratch AS SELECT 1", "TABLE scratch") == "1"
        assert value(server, "ANALYZE (SKIP_LOCKED) orders", SUMS) == WHOLE


def ddl_on_its_table_sees_the_old_rows():
    with crashed_in(*CHANGES, f"INSERT INTO orders SELECT generate_series(1, {ROWS}), 5, 5") as server:
        value(server, "CREATE UNIQUE INDEX ON orders (amount, id)", "ALTER TABLE orders ADD CHECK (amount = 0)")
        assert value(server, "SET enable_seqscan = off", SUMS + " WHERE amount = 0") == WHOLE


def a_migration_leaves_nothing():
    with crashed_in("ALTER TABLE orders ADD note text, ALTER amount TYPE bigint", "DROP INDEX by_state",
                    "UPDATE orders SET note = 'n', state = 2, amount = 1e12", "CREATE TABLE copy AS TABLE orders",
                    *CHANGES) as server:
        value(server, "INSERT INTO orders VALUES (0, 0, 0)", "ALTER TABLE orders ADD note int", "CREATE TABLE copy ()")
        assert value(server, SUMS + " WHERE note IS NULL AND id > 0") == WHOLE


def the_rollback_goes_on_after_another_crash_and_a_stop():
    with crashed_in(*CHANGES) as server:
        value(server, "CHECKPOINT")
        server.kill()
        assert server.start().stop() == 0, server.log()
        assert value(server.start(), SUMS) == WHOLE


def a_commit_after_the_checkpoint_counts():
    with crashed_in(*CHANGES[:2], last=["DELETE FROM orders WHERE id > 3", "COMMIT"]) as server:
        assert value(server, SUMS) == "3 4"


def a_prepare_after_the_checkpoint_counts():
    with crashed_in(*CHANGES[:2], last=["DELETE FROM orders WHERE id > 3", "PREPARE TRANSACTION 'p'"]) as server:
        assert value(server, SUMS) == WHOLE
        assert value(server, "COMMIT PREPARED 'p'", SUMS) == "3 4"


tap.run(the_start_replays_only_the_log_since_the_checkpoint, ddl_on_its_table_sees_the_old_rows,
        temporary_tables_can_be_made_at_once, a_migration_leaves_nothing,
        the_rollback_goes_on_after_another_crash_and_a_stop,
        a_commit_after_the_checkpoint_counts, a_prepare_after_the_checkpoint_counts)
