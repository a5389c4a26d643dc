#!/usr/bin/python3
"""Purge: the space of deleted rows is used again; and rows that are hard to purge go, by VACUUM and after kill -9, and leave nothing behind. Speaks TAP.

    tests/wire/test_purge.py build/rustdb
"""
import subprocess
import sys

from server import Server

LONG = range(7)
# What is done before an old snapshot begins, and while it keeps the deleted rows.
CASES = {
    "a key that its domain refuses by now": (
        "CREATE DOMAIN d AS int; CREATE TABLE t (a int); CREATE INDEX ON t ((a::d)); INSERT INTO t VALUES (1), (2)",
        "ALTER DOMAIN d ADD CHECK (VALUE > 1); DELETE FROM t WHERE a = 1"),
    "a predicate with a constant that its domain refuses by now": (
        "CREATE DOMAIN d AS int; CREATE TABLE t (a int); CREATE INDEX ON t (a) WHERE a <> 5::d; INSERT INTO t VALUES (1), (2)",
        "ALTER DOMAIN d ADD CHECK (VALUE <> 5); DELETE FROM t"),
    "indexed values that do not fit into memory together": (
        f"CREATE TABLE t ({', '.join(f's{i} text' for i in LONG)}); INSERT INTO t DEFAULT VALUES;"
        + ";".join(f"UPDATE t SET s{i} = repeat('x', 7000000)" for i in LONG),
        "DELETE FROM t;" + ";".join(f"CREATE INDEX ON t (s{i})" for i in LONG)),
    "long values of a dropped column": (
        "CREATE TABLE t AS SELECT a, repeat('x', 50000) AS b FROM generate_series(1, 20) a; ALTER TABLE t DROP b; ALTER TABLE t ADD c int;"
        "INSERT INTO t VALUES (21, 1)",
        "DELETE FROM t WHERE a % 2 = 0"),
}


def run(connection, script):
    for statement in script.split(";"):
        connection.query(statement)


def trouble(program, before, meanwhile, crashes):
    """What `rustdb check` or the log has to complain of."""
    with Server(program, "--set", "memory_limit=72MB") as server:
        writer, reader = server.connect(), server.connect()
        run(writer, before)
        reader.query("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
        run(writer, meanwhile)
        if crashes:
            server.kill()
            server.start()
        else:
            reader.query("COMMIT")
            writer.query("VACUUM")
        server.stop()
        check = subprocess.run([server.program, "check", server.data], capture_output=True, text=True)
        return (check.stdout + check.stderr if check.returncode != 0 else "") + (server.log() if server.has_warned() else "")


def growth(program, free):
    """By how much a table grows that is filled again after `free` has taken rows away. Other writers have a page each that they do not fill."""
    fill = "INSERT INTO t SELECT g, repeat('x', 50) FROM generate_series(1, 100000) g"
    with Server(program) as server:
        def size():
            return int(server.connect().query("SELECT pg_relation_size('t')")[0].rows[0][0])

        server.connect().query("CREATE TABLE t (a int, b text)")
        free(server, fill)
        before = size()
        idle = [server.connect() for _ in range(3)]
        for connection in idle:
            connection.query("BEGIN; INSERT INTO t VALUES (0, 'idle')")
        server.connect().query(fill)
        return size() / before


def by_delete(server, fill):
    """VACUUM of another table only waits for the pass. Each page keeps a row, or it would leave the table."""
    run(server.connect(), f"{fill}; DELETE FROM t WHERE a % 100 > 0; CREATE TABLE other (); VACUUM other")


def by_rollback(server, fill):
    run(server.connect(), f"BEGIN; {fill}; ROLLBACK")


def before_a_stop(server, fill):
    by_delete(server, fill)
    server.stop()
    server.start()


def before_a_crash(server, fill):
    by_delete(server, fill)
    server.connect().query("INSERT INTO other DEFAULT VALUES")  # makes the purge durable
    server.kill()
    server.start().connect().query("VACUUM")


def main():
    ways = [by_delete, by_rollback, before_a_stop, before_a_crash]
    runs = [(name, crashes) for name in CASES for crashes in (False, True)]
    print(f"1..{len(ways) + len(runs)}")
    for number, free in enumerate(ways, 1):
        factor = growth(sys.argv[1], free)
        print(f"{'ok' if factor < 1.2 else 'not ok'} {number} - space freed {free.__name__.replace('_', ' ')} is used again: {factor:.2f} times the size")
    for number, (name, crashes) in enumerate(runs, len(ways) + 1):
        found = trouble(sys.argv[1], *CASES[name], crashes)
        print(f"{'not ok' if found else 'ok'} {number} - {name}{', after a crash' if crashes else ''}")
        print("".join(f"# {line}\n" for line in found.splitlines()[:20]), end="")


if __name__ == "__main__":
    main()
