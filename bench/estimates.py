#!/usr/bin/python3
"""Runs the analytical queries with every estimate 1,000 times too low and too high, and compares answers and CPU time.

    bench/estimates.py BUILD_FOLDER [--only SUITE] [--queries 1,5] [--size 0.1] [--keep FOLDER]

The exit status tells whether an answer differs, or a query misses the aim.
"""
import argparse
import functools
import pathlib
import sys

from analytics import SUITES, Ours, Suite, loaded, medians_of
from duckdb_peer import agree

SCALES = (1, 0.001, 1000)
RATIO_MAX = 5
SECONDS_MIN = 0.002  # a faster query counts as this long


def run_suite(suite: Suite, ours: Ours, options: argparse.Namespace) -> int:
    """Prints the suite's table, and returns how many of its queries fail."""
    failed = 0
    print(f"## {suite.title}\n\n| query | CPU, ms | ratio at 1/1000 | ratio at 1000 | |\n| --- |{' ---: |' * 3} --- |")
    for name, sql in suite.queries.items():
        if options.queries and name not in options.queries.split(","):
            continue
        runs = [functools.partial(ours.query, f"set debug_estimate_scale = {scale}; {sql}", 1) for scale in SCALES]
        usual, *scaled = medians_of(runs, options.rounds)
        ratios = [answer.cpu / max(usual.cpu, SECONDS_MIN) for answer in scaled]
        remark = ("**not done**" if not usual.rows and usual.cpu == usual.seconds
                  else "**differs**" if not all(agree(answer.rows, usual.rows) for answer in scaled)
                  else "**slow**" if max(ratios) > RATIO_MAX else "")
        failed += bool(remark)
        print(f"| {name} | {usual.cpu * 1e3:.1f} | {ratios[0]:.1f} | {ratios[1]:.1f} | {remark} |", flush=True)
    print()
    return failed


def main() -> int:
    p = argparse.ArgumentParser(description=(__doc__ or "").split("\n", maxsplit=1)[0])
    p.add_argument("build", type=pathlib.Path)
    p.add_argument("--only", action="append", choices=[suite.name for suite in SUITES])
    p.add_argument("--queries", default="", help="names with commas")
    p.add_argument("--size", type=float, default=1, help="as in analytics.py")
    p.add_argument("--rounds", type=int, default=3)
    p.add_argument("--keep", type=pathlib.Path)
    p.add_argument("--set", action="append", default=[], metavar="NAME=VALUE", help="a setting of the server")
    options = p.parse_args()
    chosen, failed = [suite for suite in SUITES if not options.only or suite.name in options.only], 0
    for data in dict.fromkeys(suite.data for suite in chosen):
        with loaded(options, data) as (ours, _):
            failed += sum(run_suite(suite, ours, options) for suite in chosen if suite.data == data)
    print(f"{failed} queries differ or take over {RATIO_MAX} times as long")
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main())
