#!/usr/bin/python3
"""Subscribing and `rustdb migrate`, beside PostgreSQL 18 as the subscriber.
The publisher is PostgreSQL 15 with pgbench's tables.

    bench/moving.py BUILD [--only TEXT]

RDB_SCALE is pgbench's scale (100). PG18 is where PostgreSQL 18 is installed (BUILD/postgresql-18), or none.
"""
import concurrent.futures
import contextlib
import functools
import os
import pathlib
import re
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from harness import figures, systems
from harness.figures import Figure
from pgwire import Connection

SCALE = int(os.environ.get("RDB_SCALE", "100"))
TRANSACTIONS = 1000 * SCALE
LARGE_ROWS = 10_000_000
TURNS = 3
RATE = 200


class Publisher(systems.PostgreSQL):
    def settings(self) -> dict[str, str]:
        return {**super().settings(), "wal_level": "logical", "synchronous_commit": "off"}


def address(db: systems.System, database: str = "postgres") -> str:
    return f"host={db.host} port={db.port} user=postgres dbname={database}"


def value(c: Connection, sql: str) -> str:
    return str((c.query(sql)[-1].rows[0][0] or b"").decode())


class Took(NamedTuple):
    seconds: float
    own_cpu: float
    publishers_cpu: float


def measure(source: Publisher, target: systems.System, statement: str, is_done: str) -> Took:
    c = target.connect()
    own, publishers, begin = target.cpu_seconds(), source.cpu_seconds(), time.monotonic()
    c.query(statement)
    while value(c, is_done) != "t":
        time.sleep(0.02)
    return Took(time.monotonic() - begin, target.cpu_seconds() - own, source.cpu_seconds() - publishers)


@contextlib.contextmanager
def publisher() -> Iterator[Publisher]:
    with Publisher() as db:
        systems.pgbench(db, "-i", "-q", "-s", str(SCALE))
        db.do("CREATE TABLE marks (n serial PRIMARY KEY)")
        yield db


def subscribe(source: Publisher, target: systems.System) -> Took:
    """The first copy, into tables that have their primary keys."""
    target.do("DROP SUBSCRIPTION IF EXISTS s", "DROP TABLE IF EXISTS marks", "CREATE TABLE marks (n int PRIMARY KEY)")
    systems.pgbench(target, "-i", "-I", "dtp")
    took = measure(source, target, f"CREATE SUBSCRIPTION s CONNECTION '{address(source)}' PUBLICATION p"
                                   f" WITH (slot_name = s{target.port})",
                   "SELECT bool_and(srsubstate IN ('s', 'r')) FROM pg_subscription_rel")
    target.do("CHECKPOINT")
    return took


def apply_backlog(source: Publisher, targets: Sequence[systems.System], write: Callable[[], object]) -> list[Took]:
    """One after the other applies what was written while they did not follow."""
    for target in targets:
        target.do("ALTER SUBSCRIPTION s DISABLE")
    write()
    mark = value(source.connect(), "SET synchronous_commit = on; INSERT INTO marks DEFAULT VALUES RETURNING n")
    time.sleep(5)  # PostgreSQL starts a subscription's worker at most once in this time
    return [measure(source, target, "ALTER SUBSCRIPTION s ENABLE", f"SELECT max(n) = {mark} FROM marks")
            for target in targets]


def compare(work: str, turns: Sequence[Sequence[Took]]) -> Iterator[Figure]:
    ours, theirs = (Took(*(statistics.median(column) for column in zip(*of_one))) for of_one in zip(*turns))
    yield Figure(work, f"{ours.seconds / theirs.seconds:.2f} x of PostgreSQL 18's {theirs.seconds:.1f} s",
                 "at most 0.5 x", ours.seconds <= theirs.seconds / 2)
    yield Figure("its CPU time in the subscriber", f"{ours.own_cpu / theirs.own_cpu:.2f} x of {theirs.own_cpu:.1f} s")
    yield Figure("its CPU time in the publisher",
                 f"{ours.publishers_cpu / theirs.publishers_cpu:.2f} x of {theirs.publishers_cpu:.1f} s")


def copying_and_applying(build: pathlib.Path) -> Iterator[Figure]:
    folder = os.environ.get("PG18") or build / "postgresql-18"
    if folder == "none":
        return
    with (publisher() as source, systems.RustDB(build / "rustdb") as ours,
          systems.PostgreSQL18(os.path.abspath(folder)) as theirs):
        source.do("CREATE PUBLICATION p FOR ALL TABLES")
        yield from compare(f"the first copy at scale {SCALE}",
                           [[subscribe(source, target) for target in (ours, theirs)] for _ in range(TURNS)])
        write = functools.partial(systems.pgbench, source, "-n", "-M", "prepared", "-c4", f"-t{TRANSACTIONS // 4}")
        yield from compare(f"applying {TRANSACTIONS:,} of pgbench's transactions",
                           [apply_backlog(source, (ours, theirs), write) for _ in range(TURNS)])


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
        apply_backlog(source, [target], lambda: source.do(
            f"INSERT INTO large SELECT n, md5(n::text) FROM generate_series(1, {LARGE_ROWS}) n"))
        status = pathlib.Path(f"/proc/{target.pid()}/status").read_text(encoding="utf-8")
        peak_mb = int(re.findall(r"VmHWM:\s*(\d+)", status)[0]) // 1024
    yield Figure(f"peak memory under a transaction of {LARGE_ROWS:,} rows, with a pool and a limit of 128 MB each",
                 f"{peak_mb} MB", "under 400 MB", peak_mb < 400)


def run_step(build: pathlib.Path, source: Publisher, target: systems.System, *words: str) -> float:
    begin = time.monotonic()
    subprocess.run([build / "rustdb", "migrate", *words, "--from", address(source), "--to", address(target, "moved")],
                   stdout=subprocess.DEVNULL, check=True)
    return time.monotonic() - begin


def longest_commit_ms(source: Publisher, work: Callable[[], object]) -> float:
    """Of pgbench's transactions while the work runs, each from its BEGIN to the end of its durable COMMIT."""
    with concurrent.futures.ThreadPoolExecutor() as pool, tempfile.TemporaryDirectory() as folder:
        running = pool.submit(work)
        while not running.done():
            systems.pgbench(source, "-n", "-c2", f"-R{RATE}", "-T2", "-l", f"--log-prefix={folder}/log",
                            database="dbname=postgres options=-csynchronous_commit=on")
        running.result()
        lines = [line.split() for log in pathlib.Path(folder).iterdir()
                 for line in log.read_text(encoding="utf-8").splitlines()]
    return max(int(line[2]) - int(line[6]) for line in lines) / 1000  # the time, less the lag behind the schedule


def commits_during_a_move(build: pathlib.Path) -> Iterator[Figure]:
    with publisher() as source, systems.RustDB(build / "rustdb") as target:
        source.do("CHECKPOINT")
        seconds: list[float] = []
        during = longest_commit_ms(source, lambda: seconds.extend(
            run_step(build, source, target, step) for step in ("start", "verify", "abort")))
        without = longest_commit_ms(source, lambda: time.sleep(sum(seconds)))
    yield Figure(f"the source's longest commit during `start`, `verify` and `abort`, at {RATE} transactions a second",
                 f"{during:.0f} ms")
    yield Figure(f"the same without a move, also over {sum(seconds):.0f} s", f"{without:.0f} ms")


def migrating(build: pathlib.Path) -> Iterator[Figure]:
    with publisher() as source, systems.RustDB(build / "rustdb") as target:
        step = functools.partial(run_step, build, source, target)

        def cpu_seconds() -> float:
            commands = os.times()
            return float(source.cpu_seconds() + target.cpu_seconds() + commands.children_user
                         + commands.children_system)

        yield Figure(f"`migrate start` at scale {SCALE}", f"{step('start'):.1f} s")
        systems.pgbench(source, "-n", "-c", "4", "-T", "2")
        yield Figure("`migrate verify`", f"{step('verify'):.1f} s")
        before = cpu_seconds()
        pause = step("finish", "--no-verify")
        yield Figure("`migrate finish --no-verify`", f"{pause:.2f} s", "under 1 s", pause < 1)
        yield Figure("its CPU time, in the command and both servers", f"{cpu_seconds() - before:.2f} s")


if __name__ == "__main__":
    figures.main([copying_and_applying, memory_under_a_large_transaction, migrating, commits_during_a_move],
                 "Subscribing and migrating", "moving",
                 "The publisher is PostgreSQL 15 on the same processors and disk, so its WAL syncs wait behind the"
                 f" target's writes. Ratios are of the medians of {TURNS} turns.")
