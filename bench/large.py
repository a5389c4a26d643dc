#!/usr/bin/python3
"""Runs TPC-H at scale 1 and at scale 10 with the same pool of 2 GB, and writes bench/reports/LARGE.md.

    bench/large.py BUILD_FOLDER [--queries 1,5] [--size 10] [--keep FOLDER]

It needs 20 GB for temporary files. A run with --queries prints its table and leaves the report as it is. The exit
status tells whether an answer differs from DuckDB's.
"""
import argparse
import functools
import os
import pathlib
import statistics
import sys
import time
from dataclasses import dataclass

import tpch
from analytics import QUERY_SECONDS_MAX, loaded, median_of
from harness import REPORTS
from harness.duckdb_peer import Answer, agree
from harness.systems import POOL_MB

THREADS = 2
AIM = 1.2  # times the growth of the data


@dataclass
class Run:
    ours: Answer
    duck: Answer

    def remark(self) -> str:
        if self.ours.seconds == QUERY_SECONDS_MAX:
            return "not done"
        return "" if agree(self.ours.rows, self.duck.rows) else "**differs**"


def measure(options: argparse.Namespace, size: float) -> dict[int, Run]:
    runs = {}
    with loaded(argparse.Namespace(**vars(options) | {"size": size}), "tpch") as (ours, duck):
        duck.query(f"set threads = {THREADS}")
        for number, sql in tpch.queries().items():
            if not options.queries or str(number) in options.queries.split(","):
                runs[number] = Run(median_of(functools.partial(ours.query, sql, THREADS), options.rounds),
                                   median_of(functools.partial(duck.query, sql), 1))
                print(f"scale {size:g}, Q{number}: {runs[number].ours.seconds * 1e3:.0f} ms", flush=True)
    return runs


def table(small: dict[int, Run], large: dict[int, Run], size: float) -> list[str]:
    lines = [f"| query | scale 1, ms | scale {size:g}, ms | growth | growth of CPU time | DuckDB, ms | its growth | |",
             "| --- |" + " ---: |" * 6 + " --- |"]
    ratios = []
    for number, a in small.items():
        b = large[number]
        ratios.append((b.ours.seconds / a.ours.seconds, b.ours.cpu / a.ours.cpu, b.duck.seconds / a.duck.seconds,
                       b.ours.seconds / b.duck.seconds))
        lines.append(f"| {number} | {a.ours.seconds * 1e3:.1f} | {b.ours.seconds * 1e3:.0f} | {ratios[-1][0]:.1f} | "
                     f"{ratios[-1][1]:.1f} | {b.duck.seconds * 1e3:.0f} | {ratios[-1][2]:.1f} | "
                     f"{a.remark() or b.remark()} |")
    elapsed, cpu, duck, beside = (statistics.geometric_mean(column) for column in zip(*ratios))
    return [*lines, "",
            f"By geometric mean, scale {size:g} takes **{elapsed:.1f}** times the time of scale 1 "
            f"(target {AIM * size:g})",
            f"and {cpu:.1f} times the CPU time. That is {beside:.2f} times DuckDB's time, "
            f"which grows {duck:.1f} times.", ""]


def main() -> int:
    p = argparse.ArgumentParser(description=(__doc__ or "").split("\n", maxsplit=1)[0])
    p.add_argument("build", type=pathlib.Path)
    p.add_argument("--queries", default="", help="numbers with commas")
    p.add_argument("--size", type=float, default=10, help="the larger scale")
    p.add_argument("--rounds", type=int, default=3)
    p.add_argument("--keep", type=pathlib.Path, help="a folder that keeps the loaded data for the next run")
    p.add_argument("--set", action="append", default=[f"buffer_pool_size={POOL_MB}MB"], metavar="NAME=VALUE",
                   help="a setting of the server")
    options = p.parse_args()
    os.sched_setaffinity(0, sorted(os.sched_getaffinity(0))[:THREADS])
    lines = table(measure(options, 1), measure(options, options.size), options.size)
    print(*lines, sep="\n")
    if not options.queries:
        (REPORTS / "LARGE.md").write_text("\n".join([
            "# TPC-H on more data than the pool holds", "",
            f"Written by `make bench-large` on {time.strftime('%F')}, on two threads, with the default settings but "
            f"{', '.join(f'`{setting}`' for setting in options.set)}.",
            f"Times are elapsed, and medians of {options.rounds} runs after one that is not counted. DuckDB's are of "
            "one such run, and it may use all memory.", "", *lines]), encoding="utf-8")
    return int(any("differs" in line for line in lines))


if __name__ == "__main__":
    sys.exit(main())
