#!/usr/bin/python3
"""Runs the analytical queries with estimates 10 to 1,000 times too low and too high; compares answers and CPU time.

    bench/estimates.py BUILD_FOLDER [--only SUITE] [--queries 1,5] [--size 0.1] [--keep FOLDER]

A run without --queries and --set writes bench/reports/ESTIMATES.md.
The exit status tells whether an answer differs, or a query misses the aim.
"""
import argparse
import functools
import math
import pathlib
import sys
import time
from collections.abc import Iterator

from analytics import SUITES, Ours, Suite, loaded, medians_of, method_of
from harness import REPORTS
from harness.duckdb_peer import agree

ERRORS = {"1/1000": 0.001, "1/100": 0.01, "1/10": 0.1, "10": 10, "100": 100, "1000": 1000}
SCALES = (1, *ERRORS.values())
RATIO_MAX = 3
SECONDS_MIN = 0.002  # a faster query counts as this long


def run_suite(suite: Suite, ours: Ours, options: argparse.Namespace) -> Iterator[str]:
    """The lines of the suite's part of the report. That of a query which fails has a remark in bold."""
    yield from (f"## {suite.title}", "", f"| query | CPU, ms | ratio at {' | '.join(ERRORS)} | |",
                f"| --- |{' ---: |' * len(SCALES)} --- |")
    for name, sql in suite.queries.items():
        if options.queries and name not in options.queries.split(","):
            continue
        runs = [functools.partial(ours.query, f"set debug_estimate_scale = {scale}; {sql}", 1) for scale in SCALES]
        usual, *scaled = medians_of(runs, options.rounds, options.seconds)
        if not usual.rows and usual.cpu == usual.seconds:
            yield f"| {name} |{' |' * len(SCALES)} **not done** |"
            continue
        ratios = [answer.cpu / max(usual.cpu, SECONDS_MIN) for answer in scaled]
        remark = ("**differs**" if not all(agree(answer.rows, usual.rows) for answer in scaled)
                  else "**slow**" if max(ratios) > RATIO_MAX else "")
        yield f"| {name} | {usual.cpu * 1e3:.1f} | {' | '.join(f'{ratio:.1f}' for ratio in ratios)} | {remark} |"
    yield ""


def write_report(options: argparse.Namespace, chosen: list[Suite], failed: int, lines: list[str]) -> None:
    count = sum(len(suite.queries) for suite in chosen)
    left_out = [suite.title for suite in SUITES if suite not in chosen]
    (REPORTS / "ESTIMATES.md").write_text("\n".join([
        "# Analytical queries under wrong estimates", "",
        f"Written by `make bench-estimates` on {time.strftime('%F')}, on one thread, with the queries of "
        f"[ANALYTICS.md](ANALYTICS.md) at size {options.size:g}.",
        "`debug_estimate_scale` multiplies the estimate of each condition, join and grouping by a column's factor.",
        f"A ratio is to the CPU time without that, which counts as at least {SECONDS_MIN * 1e3:g} ms.",
        method_of(options), *([f"Sets that were not run: {'; '.join(left_out)}."] if left_out else []), "",
        f"**{count - failed} of {count}** queries give the same answer in at most {RATIO_MAX} times as long "
        "(target: all).", "", *lines]), encoding="utf-8")


def main() -> int:
    p = argparse.ArgumentParser(description=(__doc__ or "").split("\n", maxsplit=1)[0])
    p.add_argument("build", type=pathlib.Path)
    p.add_argument("--only", action="append", choices=[suite.name for suite in SUITES])
    p.add_argument("--queries", default="", help="names with commas")
    p.add_argument("--size", type=float, default=1, help="as in analytics.py")
    p.add_argument("--rounds", type=int, default=3)
    p.add_argument("--seconds", type=float, default=math.inf, help="as in analytics.py")
    p.add_argument("--keep", type=pathlib.Path)
    p.add_argument("--set", action="append", default=[], metavar="NAME=VALUE", help="a setting of the server")
    options = p.parse_args()
    chosen, lines = [suite for suite in SUITES if not options.only or suite.name in options.only], []
    for data in dict.fromkeys(suite.data for suite in chosen):
        with loaded(options, data) as (ours, _):
            for suite in chosen:
                for line in run_suite(suite, ours, options) if suite.data == data else ():
                    lines.append(line)
                    print(line, flush=True)
    failed = sum("**" in line for line in lines)
    if not (options.queries or options.set):
        write_report(options, chosen, failed, lines)
    print(f"{failed} queries differ or take over {RATIO_MAX} times as long")
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main())
