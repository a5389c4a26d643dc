#!/usr/bin/python3
"""Compares the server's CPU time with that of an earlier build: transactions, scans, a rollback and vector searches.

    bench/before.py PROGRAM EARLIER_PROGRAM [--only TEXT] [--check]

The two take turns, and a result is the ratio of their medians. A ratio above the limit is measured again with three
times the turns, and that one counts. With --check, the exit status tells whether a loss remains.
"""
import argparse
import functools
import os
import re
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

import bulk
import tpch
import vectors
from bench import SCANS
from harness.figures import medians
from harness.systems import RustDB, pgbench, timed_query
from replicas import fill
from workloads.vector_sets import SETS, exact

RATIO_MAX = 1.1
PGBENCH_SCALE, CLIENTS, TPCH_SCALE, ROLLBACK_ROWS, VECTOR_ROWS = 5, 8, "0.2", 100_000, 30_000


class Work(NamedTuple):
    name: str
    seconds: Callable[[RustDB], float]  # of CPU time, for one turn
    turns: int


def on_each(systems: Sequence[RustDB], load: Callable[[RustDB], object]) -> None:
    with ThreadPoolExecutor(len(systems)) as pool:
        list(pool.map(load, systems))


def cpu_seconds(db: RustDB) -> float:
    return time.clock_gettime((~db.pid() << 3) | 2)  # the clock that clock_getcpuclockid gives


def transactions(systems: Sequence[RustDB]) -> Iterator[Work]:
    """Commits are asynchronous, because the disk's noise is larger than the differences sought."""
    def seconds(script: str, protocol: str, db: RustDB) -> float:
        before = cpu_seconds(db)
        output = pgbench(db, "-n", "-b", script, "-M", protocol, "-c", str(CLIENTS), "-T", "1",
                         database="dbname=postgres options=-csynchronous_commit=off")
        return (cpu_seconds(db) - before) / int(re.findall(r"actually processed: (\d+)", output)[0])

    on_each(systems, lambda db: fill(db, PGBENCH_SCALE))
    for script, protocol in ("select-only", "prepared"), ("select-only", "simple"), ("tpcb-like", "prepared"):
        yield Work(f"{script}, {protocol}", functools.partial(seconds, script, protocol), 9)


def scans(systems: Sequence[RustDB]) -> Iterator[Work]:
    def seconds(sql: str, db: RustDB) -> float:
        return float(timed_query(db, sql)[2])

    with tempfile.TemporaryDirectory(prefix="rustdb-bench-") as folder:
        tpch.generate(TPCH_SCALE, folder)
        on_each(systems, lambda db: tpch.load(db, folder))
    queries = {f"scan, {name}": sql for name, (_, sql) in SCANS.items()}
    for name, sql in (queries | {f"TPC-H Q{n}": tpch.queries()[n] for n in (1, 3, 6, 18)}).items():
        yield Work(name, functools.partial(seconds, sql), 25)


def rollback(systems: Sequence[RustDB]) -> Iterator[Work]:
    def seconds(db: RustDB) -> float:
        statements = "begin", "update t set customer = customer + 1", "rollback"
        return float(bulk.cost(db, *statements, rows=ROLLBACK_ROWS)[0])

    yield Work(f"UPDATE of a key in {ROLLBACK_ROWS:,} rows, ROLLBACK and clean-up", seconds, 5)


def vector_searches(systems: Sequence[RustDB]) -> Iterator[Work]:
    """At the default effort. A change may trade time for recall, so the name has the recall of both."""
    for data in {data.dimensions: data for data in SETS}.values():
        rows, queries = data.draw(VECTOR_ROWS, 1), data.draw(vectors.QUERIES, 2)
        tables = {db: vectors.Table(db, data) for db in systems}
        on_each(systems, lambda db: (db.do("drop table if exists built"), tables[db].build(rows)))
        truth = exact(rows, queries)
        recalls = " and ".join(f"{vectors.recall(table.search(queries)[0], truth):.3f}" for table in tables.values())
        yield Work(f"vector search, {data.dimensions} dimensions, recall {recalls}",
                   lambda db: float(tables[db].search(queries)[1]), 9)


def is_as_fast(work: Work, systems: Sequence[RustDB]) -> bool:
    for turns in work.turns, 3 * work.turns:
        ours, theirs = medians([functools.partial(work.seconds, db) for db in systems], turns)
        if is_met := bool(ours <= RATIO_MAX * theirs):
            break
    print(f"{work.name}: {ours / theirs:.3f} x ({ours * 1e6:,.1f} and {theirs * 1e6:,.1f} us)"
          + ("" if is_met else f", ABOVE {RATIO_MAX}"), flush=True)
    return is_met


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", nargs=2, metavar="PROGRAM")
    parser.add_argument("--only", default="", help="a part of: transactions, scans, rollback, vector_searches")
    parser.add_argument("--check", action="store_true", help=f"fail if a ratio is above {RATIO_MAX}")
    options = parser.parse_args()
    kinds = [kind for kind in (transactions, scans, rollback, vector_searches) if options.only in kind.__name__]
    if not kinds:
        parser.error(f"no work has {options.only} in its name")
    os.sched_setaffinity(0, sorted(os.sched_getaffinity(0))[:2])
    losses = 0
    for kind in kinds:
        with RustDB(options.programs[0]) as now, RustDB(options.programs[1]) as earlier:
            losses += sum(not is_as_fast(work, (now, earlier)) for work in kind((now, earlier)))
    return int(options.check and losses > 0)


if __name__ == "__main__":
    sys.exit(main())
