#!/usr/bin/python3
"""Subscribing and `rustdb migrate`, beside PostgreSQL 18 as the subscriber.
The publisher is PostgreSQL 15 with pgbench's tables.

    bench/moving.py BUILD [--only TEXT]

RDB_SCALE is pgbench's scale (100). PG18 is where PostgreSQL 18 is installed (BUILD/postgresql-18), or none.
"""
import contextlib
import os
import pathlib
import re
import subprocess
import time
from collections.abc import Callable, Iterator

import figures
import systems
from figures import Figure
from pgwire import Connection

SCALE = int(os.environ.get("RDB_SCALE", "100"))
TRANSACTIONS = 2000 * SCALE
LARGE_ROWS = 100_000 * SCALE


class Publisher(systems.PostgreSQL):
    def settings(self) -> dict[str, str]:
        return {**super().settings(), "wal_level": "logical", "synchronous_commit": "off"}


def address(db: systems.System, database: str = "postgres") -> str:
    return f"host={db.host} port={db.port} user=postgres dbname={database}"


def value(c: Connection, sql: str) -> str:
    return str((c.query(sql)[-1].rows[0][0] or b"").decode())


def seconds_until(begin: float, condition: Callable[[], bool]) -> float:
    while not condition():
        time.sleep(0.02)
    return time.monotonic() - begin


@contextlib.contextmanager
def publisher() -> Iterator[Publisher]:
    with Publisher() as db:
        systems.pgbench(db, "-i", "-q", "-s", str(SCALE))
        db.do("CREATE TABLE marks (n serial PRIMARY KEY)")
        yield db


def subscribe(source: Publisher, target: systems.System) -> float:
    """The seconds of the first copy, into tables that have their primary keys."""
    systems.pgbench(target, "-i", "-I", "tp")
    target.do("CREATE TABLE marks (n int PRIMARY KEY)")
    c, begin = target.connect(), time.monotonic()
    c.query(f"CREATE SUBSCRIPTION s CONNECTION '{address(source)}' PUBLICATION p")
    return seconds_until(begin, lambda: value(c, "SELECT bool_and(srsubstate = 'r') FROM pg_subscription_rel") == "t")


def apply_backlog(source: Publisher, target: systems.System, write: Callable[[Publisher], object]) -> float:
    """The seconds in which the target applies what was written while it did not follow."""
    c = target.connect()
    c.query("ALTER SUBSCRIPTION s DISABLE")
    write(source)
    mark = value(source.connect(), "SET synchronous_commit = on; INSERT INTO marks DEFAULT VALUES RETURNING n")
    time.sleep(5)  # PostgreSQL starts a subscription's worker at most once in this time
    begin = time.monotonic()
    c.query("ALTER SUBSCRIPTION s ENABLE")
    return seconds_until(begin, lambda: value(c, "SELECT max(n) FROM marks") == mark)


def write_transactions(db: Publisher) -> None:
    systems.pgbench(db, "-n", "-c", "4", "-t", str(TRANSACTIONS // 4))


def copying_and_applying(build: pathlib.Path) -> Iterator[Figure]:
    folder = os.environ.get("PG18") or build / "postgresql-18"
    if folder == "none":
        return
    seconds = []
    for make in (lambda: systems.RustDB(build / "rustdb"), lambda: systems.PostgreSQL18(os.path.abspath(folder))):
        with publisher() as source, make() as target:
            source.do("CREATE PUBLICATION p FOR ALL TABLES")
            copied = subscribe(source, target)
            applied = apply_backlog(source, target, write_transactions)
            seconds.append((copied, applied))
    (copied, applied), (their_copied, their_applied) = seconds
    yield Figure(f"the first copy at scale {SCALE}", f"{copied:.1f} s; PostgreSQL 18: {their_copied:.1f} s",
                 "half its time", copied <= their_copied / 2)
    yield Figure(f"applying {TRANSACTIONS:,} of pgbench's transactions",
                 f"{TRANSACTIONS / applied:,.0f}/s; PostgreSQL 18: {TRANSACTIONS / their_applied:,.0f}/s",
                 "twice its rate",
                 applied <= their_applied / 2)


class SmallRustDB(systems.RustDB):
    def settings(self) -> dict[str, str]:
        return {**super().settings(), "buffer_pool_size": "128MB", "memory_limit": "128MB"}


def memory_under_a_large_transaction(build: pathlib.Path) -> Iterator[Figure]:
    with Publisher() as source, SmallRustDB(build / "rustdb") as target:
        for db in (source, target):
            db.do("CREATE TABLE marks (n serial PRIMARY KEY); CREATE TABLE large (n int PRIMARY KEY, filler text)")
        source.do("CREATE PUBLICATION p FOR ALL TABLES")
        target.do(f"CREATE SUBSCRIPTION s CONNECTION '{address(source)}' PUBLICATION p WITH (copy_data = false,"
                  " streaming = on)")
        apply_backlog(source, target, lambda db: db.do(
            f"INSERT INTO large SELECT n, md5(n::text) FROM generate_series(1, {LARGE_ROWS}) n"))
        status = pathlib.Path(f"/proc/{target.pid()}/status").read_text(encoding="utf-8")
        peak_mb = int(re.findall(r"VmHWM:\s*(\d+)", status)[0]) // 1024
    yield Figure(f"peak memory under a transaction of {LARGE_ROWS:,} rows, with a pool and a limit of 128 MB each",
                 f"{peak_mb} MB", "under 400 MB", peak_mb < 400)


def migrating(build: pathlib.Path) -> Iterator[Figure]:
    with publisher() as source, systems.RustDB(build / "rustdb") as target:
        def step(*words: str) -> float:
            begin = time.monotonic()
            subprocess.run([build / "rustdb", "migrate", *words, "--from", address(source), "--to",
                            address(target, "moved")],
                           stdout=subprocess.DEVNULL, check=True)
            return time.monotonic() - begin

        yield Figure(f"`migrate start` at scale {SCALE}", f"{step('start'):.1f} s")
        systems.pgbench(source, "-n", "-c", "4", "-T", "2")
        yield Figure("`migrate verify`", f"{step('verify'):.1f} s")
        pause = step("finish", "--no-verify")
        yield Figure("`migrate finish --no-verify`", f"{pause:.2f} s", "under 1 s", pause < 1)


if __name__ == "__main__":
    figures.main([copying_and_applying, memory_under_a_large_transaction, migrating], "Subscribing and migrating",
                 "moving",
                 "The publisher is PostgreSQL 15 on the same processors. Each figure is of one run.")
