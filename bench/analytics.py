#!/usr/bin/python3
"""Runs analytical queries on RustDB and on DuckDB, compares the answers and the times, and writes reports/ANALYTICS.md.

    bench/analytics.py BUILD_FOLDER [--only SUITE] [--queries 1,5] [--size 0.1] [--keep FOLDER]

A run with --only or --queries prints its tables and leaves the report as it is; --headlines prints only the means.
--keep keeps the loaded data for the next run. The exit status tells whether answers differ.
"""
import argparse
import concurrent.futures
import contextlib
import functools
import math
import os
import pathlib
import re
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

import tpch
from bench import SCANS
from harness import REPORTS
from harness.duckdb_peer import FOLDER, Answer, DuckDB, agree
from harness.systems import RustDB
from pgwire import PgError

QUERY_SECONDS_MAX = int(os.environ.get("BENCH_QUERY_SECONDS", "30"))  # of elapsed time, so more on a busy machine
TIMED_OUT = "57014"
TEXT_FORMAT = "(format csv, delimiter '\t', header false, quote '', nullstr '\\N')"  # COPY's, in DuckDB's words


@dataclass
class Suite:
    name: str
    title: str
    data: str
    queries: dict[str, str]
    mean_aim: float
    worst_aim: float


def read(name: str) -> str:
    return (FOLDER / name).read_text(encoding="utf-8")


def numbered(name: str) -> dict[str, str]:
    parts = re.split(r"^-- Q(\d+)\n", read(name), flags=re.M)
    return dict(zip(parts[1::2], parts[2::2]))


SUITES = [
    Suite("tpch", "TPC-H", "tpch", {str(n): sql for n, sql in tpch.queries().items()}, 0.8, 3),
    Suite("scans", "Scans of lineitem", "tpch", {name: sql for name, (_, sql) in SCANS.items()}, 1.0, 3),
    Suite("weblog", "Web log", "weblog", numbered("weblog.sql"), 1.0, 3),
    Suite("star", "Star schema", "star", numbered("star.sql"), 1.2, 3),
    Suite("series", "Time series and windows", "series", numbered("series.sql"), 0.8, 3),
    Suite("groups", "Grouping and joins", "groups", numbered("groups.sql"), 0.7, 3),
]
# At size 1, where TPC-H has scale 1.
ROWS = {"weblog": 10_000_000, "star": 3_000_000, "series": 3_000_000, "groups": 1_000_000}


class Ours(RustDB):
    """With the defaults that a user gets, and a directory that may outlive it."""

    def __init__(self, build: pathlib.Path, data: pathlib.Path, settings: list[str]) -> None:
        super().__init__(build / "rustdb")
        self.data, self.more = data, dict(setting.split("=", 1) for setting in settings)

    def settings(self) -> dict[str, str]:
        return self.more

    def command(self) -> list[str]:
        words: list[str] = super().command()
        words[words.index("--data") + 1] = str(self.data)
        return words

    def query(self, sql: str, threads: int) -> Answer | None:
        """None if it takes too long."""
        with contextlib.closing(self.connect()) as c:
            c.query(f"set max_parallel_workers_per_gather = {threads - 1}")
            c.query(f"set statement_timeout = '{QUERY_SECONDS_MAX}s'")
            clock = (~self.pid() << 3) | 2  # of the process's CPU time, as clock_getcpuclockid makes it
            cpu, begin = time.clock_gettime(clock), time.perf_counter()
            try:
                rows = c.query(sql)[-1].rows
            except PgError as e:
                if e.sqlstate != TIMED_OUT:
                    raise
                return None
            seconds, cpu = time.perf_counter() - begin, time.clock_gettime(clock) - cpu
        return Answer([[None if v is None else v.decode() for v in row] for row in rows], seconds, cpu)


# ---- loading ----

def load_tpch(ours: Ours, duck: DuckDB, build: pathlib.Path, size: float, files: str) -> None:
    subprocess.run([build / "bench/tpch_data", str(size), files], check=True)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        loading = pool.submit(tpch.load, ours, files)
        for table, columns in tpch.TABLES.items():  # DuckDB would use no key, and loads faster without
            duck.query(f"create table {table} ({re.sub(r', primary key .*| primary key', '', columns)}); "
                       f"copy {table} from '{files}/{table}.txt' {TEXT_FORMAT}")
        loading.result()


def load_generated(ours: Ours, duck: DuckDB, name: str, size: float, files: str) -> None:
    tables = read(f"{name}_tables.sql")
    duck.query(tables + re.sub(r"(?<!:):n\b", str(round(ROWS[name] * size)), read(f"{name}_data.sql")))
    ours.do(tables)
    for table in re.findall(r"create table (\w+)", tables):
        duck.query(f"copy {table} to '{files}/{table}.txt' {TEXT_FORMAT}")
        tpch.copy(ours, table, files)
    ours.settle()


@contextlib.contextmanager
def loaded(options: argparse.Namespace, name: str) -> Iterator[tuple[Ours, DuckDB]]:
    with contextlib.ExitStack() as stack:
        root = options.keep or pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="rustdb-bench-")))
        folder = root.resolve() / f"{name}-{options.size:g}"
        folder.mkdir(parents=True, exist_ok=True)
        duck = stack.enter_context(DuckDB(folder / "duck.db"))
        ours = stack.enter_context(Ours(options.build, folder / "data", options.set))
        if not (folder / "loaded").exists():
            with tempfile.TemporaryDirectory(prefix="rustdb-bench-") as files:
                if name == "tpch":
                    load_tpch(ours, duck, options.build, options.size, files)
                else:
                    load_generated(ours, duck, name, options.size, files)
            duck.query("checkpoint")
            (folder / "loaded").touch()
        ours.do("vacuum freeze")  # what the server would do by itself, while the first queries are timed
        yield ours, duck


# ---- measuring ----

@dataclass
class Timing:
    """Medians in seconds: CPU time on one thread, and elapsed time on one and on two."""
    cpu: float
    one: float
    two: float


def medians_of(runs: Sequence[Callable[[], Answer | None]], rounds: int, seconds: float = math.inf) -> list[Answer]:
    """The runs take turns, so that a change of the machine's speed meets them alike. The first round is not counted.

    Once the runs have taken `seconds` each, no round begins after the first that is counted.
    If a query takes too long, all count as the limit, and have no rows.
    """
    answers: list[list[Answer]] = [[] for _ in runs]
    end = time.monotonic() + seconds * len(runs)
    for done in range(rounds + 1):
        if done > 1 and time.monotonic() > end:
            break
        for run, its in zip(runs, answers):
            if (answer := run()) is None:
                return [Answer([], QUERY_SECONDS_MAX, QUERY_SECONDS_MAX) for _ in runs]
            its.append(answer)
    return [Answer(its[0].rows, statistics.median(a.seconds for a in its[1:]),
                   max(statistics.median(a.cpu for a in its[1:]), 1e-4)) for its in answers]


def median_of(run: Callable[[], Answer | None], rounds: int) -> Answer:
    return medians_of([run], rounds)[0]


def measure(ours: Ours, duck: DuckDB, sql: str, options: argparse.Namespace) -> tuple[Timing, Timing, str]:
    limits = options.rounds, options.seconds

    def of_duckdb(threads: int) -> Answer:  # not in turns, because the setting restarts its threads
        duck.query(f"set threads = {threads}")
        return medians_of([lambda: duck.query(sql)], *limits)[0]
    if options.one_thread:
        duck.query("set threads = 1")
        both = medians_of([functools.partial(ours.query, sql, 1), functools.partial(duck.query, sql)], *limits)
        mine, theirs = both[:1], both[1:]
    else:
        mine = medians_of([functools.partial(ours.query, sql, threads) for threads in (1, 2)], *limits)
        theirs = [of_duckdb(threads) for threads in (1, 2)]
    a, a2, b, b2 = mine[0], mine[-1], theirs[0], theirs[-1]
    remark = ("not done" if QUERY_SECONDS_MAX in (a.seconds, a2.seconds)
              else "" if agree(a.rows, b.rows) and agree(a2.rows, b.rows) else "**differs**")
    return Timing(a.cpu, a.seconds, a2.seconds), Timing(b.cpu, b.seconds, b2.seconds), remark


def run_suite(suite: Suite, ours: Ours, duck: DuckDB, options: argparse.Namespace) -> Iterator[str]:
    """The lines of the suite's part of the report."""
    yield from (f"## {suite.title}", "",
                "| query | CPU, ms | DuckDB | ratio | two threads, ms | DuckDB | ratio "
                "| speed-up | serial share | |",
                "| --- |" + " ---: |" * 8 + " --- |")
    ratios = []
    for name, sql in suite.queries.items():
        if options.queries and name not in options.queries.split(","):
            continue
        a, b, remark = measure(ours, duck, sql, options)
        ratios.append((a.cpu / b.cpu, a.two / b.two, a.one / a.two))
        serial = min(1, max(0, 2 * a.two / a.one - 1))
        yield (f"| {name} | {a.cpu * 1e3:.1f} | {b.cpu * 1e3:.1f} | {ratios[-1][0]:.2f} | "
               f"{a.two * 1e3:.1f} | {b.two * 1e3:.1f} | {ratios[-1][1]:.2f} | "
               f"{ratios[-1][2]:.2f} | {serial:.0%} | {remark} |")
    one, two, speed_up = (statistics.geometric_mean(column) for column in zip(*ratios))
    yield from ("", f"By geometric mean, one thread takes **{one:.2f}** times DuckDB's CPU time "
                f"(target {suite.mean_aim}), and the worst query {max(r[0] for r in ratios):.1f} "
                f"(target {suite.worst_aim}). Two threads take **{two:.2f}** times DuckDB's time on two, "
                f"and are {speed_up:.2f} times as fast as one.", "")


def size_of_lineitem(ours: Ours) -> str:
    answer = ours.query("select rustdb_disk_size('lineitem') / 1000000", 1)
    assert answer is not None
    on_disk = (ours.data / "data").stat().st_blocks * 512 // 10**6
    return (f"lineitem takes **{answer.rows[0][0]} MB** (target 300). "
            f"All TPC-H tables with their indexes take {on_disk} MB of disk blocks.")


def method_of(options: argparse.Namespace) -> str:
    if options.rounds == 1:
        return "Each figure is of one run on warm caches."
    fewer = f" A query whose runs have taken {options.seconds:g} s has fewer, and at least one."
    return f"Figures are medians of {options.rounds} runs on warm caches.{fewer if options.seconds < math.inf else ''}"


def main() -> int:
    p = argparse.ArgumentParser(description=(__doc__ or "").split("\n", maxsplit=1)[0])
    p.add_argument("build", type=pathlib.Path)
    p.add_argument("--only", action="append", choices=[suite.name for suite in SUITES])
    p.add_argument("--queries", default="", help="names with commas")
    p.add_argument("--size", type=float, default=1, help="1 is TPC-H's scale 1, 10 million hits and 3 million sales")
    p.add_argument("--rounds", type=int, default=9)
    p.add_argument("--seconds", type=float, default=math.inf, help="fewer rounds of a query that has taken so long")
    p.add_argument("--one-thread", action="store_true", help="leave out the runs on two threads")
    p.add_argument("--headlines", action="store_true", help="print only the means and the answers that differ")
    p.add_argument("--keep", type=pathlib.Path)
    p.add_argument("--set", action="append", default=[], metavar="NAME=VALUE", help="a setting of the server")
    options = p.parse_args()
    os.sched_setaffinity(0, sorted(os.sched_getaffinity(0))[:2])
    chosen, lines = [suite for suite in SUITES if not options.only or suite.name in options.only], []
    for data in dict.fromkeys(suite.data for suite in chosen):
        with loaded(options, data) as (ours, duck):
            if data == "tpch":
                lines += ["## Size", "", size_of_lineitem(ours), ""]
            for suite in chosen:
                for line in run_suite(suite, ours, duck, options) if suite.data == data else ():
                    lines.append(line)
                    if not options.headlines or "**" in line or line.startswith("#"):
                        print(line, flush=True)
    if not (options.only or options.queries or options.one_thread or options.headlines):
        (REPORTS / "ANALYTICS.md").write_text("\n".join([
            "# Analytical queries beside DuckDB", "",
            f"Written by `make bench-analytics` on {time.strftime('%F')}, on two processors, with default settings.",
            f"TPC-H has scale {options.size:g}, the web log {ROWS['weblog'] * options.size:,.0f} rows, the "
            f"largest table of the star schema {ROWS['star'] * options.size:,.0f}, "
            f"the time series {ROWS['series'] * options.size:,.0f}, "
            f"and the table that is grouped and joined {ROWS['groups'] * options.size:,.0f}.",
            method_of(options), "RustDB's runs on one thread and on two take turns.",
            "The serial share follows from the speed-up on two threads by Amdahl's law.",
            "[Another page](../../docs/internals/BENCHMARK_LIMITS.md#analytical-queries) explains the slowest queries.",
            "", *lines]), encoding="utf-8")
    return int(any("differs" in line for line in lines))


if __name__ == "__main__":
    sys.exit(main())
