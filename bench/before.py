#!/usr/bin/python3
"""Compares the server's CPU time under pgbench with that of an earlier build, and prints the ratios.

    bench/before.py PROGRAM EARLIER_PROGRAM

Commits are asynchronous, because the disk's noise is larger than the differences sought.
"""
import functools
import pathlib
import re
import sys

from figures import medians
from replicas import fill
from systems import RustDB, pgbench

SCALE, CLIENTS, SECONDS, TURNS = 5, 8, 1, 15
WORKS = (("select-only", "prepared"), ("select-only", "simple"), ("tpcb-like", "prepared"))


def microseconds(db: RustDB, script: str, protocol: str) -> float:
    before = db.cpu_seconds()
    output = pgbench(db, "-n", "-b", script, "-M", protocol, "-c", str(CLIENTS), "-T", str(SECONDS),
                     database="dbname=postgres options=-csynchronous_commit=off")
    return 1e6 * float(db.cpu_seconds() - before) / int(re.findall(r"actually processed: (\d+)", output)[0])


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    with RustDB(pathlib.Path(sys.argv[1]).resolve()) as now, RustDB(pathlib.Path(sys.argv[2]).resolve()) as earlier:
        for db in now, earlier:
            fill(db, SCALE)
        for script, protocol in WORKS:
            ours, theirs = medians([functools.partial(microseconds, db, script, protocol) for db in (now, earlier)],
                                   TURNS)
            print(f"{script}, {protocol}: {ours / theirs:.3f} x ({ours:.1f} and {theirs:.1f} us)", flush=True)


if __name__ == "__main__":
    main()
