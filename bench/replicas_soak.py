#!/usr/bin/python3
"""Writes the last section of bench/reports/REPLICAS.md from the results of `make service-soak`, and keeps the rest.

    bench/replicas_soak.py build/service-soak/results.json
"""
import argparse
import json
import pathlib
import statistics
import textwrap
from collections.abc import Iterator
from typing import Any

from harness import REPORTS

REPORT = REPORTS / "REPLICAS.md"
HEADING = "\n## Data beyond memory\n"
Record = dict[str, Any]


def read_section() -> str:
    return "".join(REPORT.read_text(encoding="utf-8").partition(HEADING)[1:])


def write_section(section: str) -> None:
    REPORT.write_text(REPORT.read_text(encoding="utf-8").partition(HEADING)[0] + section, encoding="utf-8")


def median_and_worst(seconds: list[float]) -> str:
    return f"{statistics.median(seconds):.2f} / {max(seconds):.2f}" if seconds else ""


def row(name: str, periods: list[Record]) -> str:
    cells = [name.replace("_", " "), str(len(periods)),
             *(median_and_worst([p[key] for p in periods]) for key in ("own_pause", "pause")),
             f"under {periods[0]['aim']}", str(sum(p["failed"] for p in periods)),
             median_and_worst([lag for p in periods for lag in p["lag_seconds"]]),
             "yes" if all(p["met"] for p in periods) else "**no**"]
    return f"| {' | '.join(cells)} |"


def lines(run: Record) -> Iterator[str]:
    periods = run["periods"]
    verdict = (f"**{len(run['problems'])} of the soak's checks failed.**" if run["problems"] else
               "Each node, and two restores from the bucket, had all of them.")
    yield textwrap.fill(
        f"From `make service-soak` on {run['date']}: {sum(p['seconds'] for p in periods) / 60:.0f} minutes on "
        f"{run['processors']} processors, with seed {run['seed']}. Each node has {run['data_mb']} MB of data on a slow "
        f"disk, a buffer pool of {run['pool_mb']} MB and a `max_wal_size` of {run['max_wal_mb']} MB. "
        f"{run['commits']:,} commits were acknowledged. {verdict}", 120)
    yield ("\nTimes are seconds: median / worst. "
           "[The method](../../docs/internals/BENCHMARK_METHODS.md#a-cluster-beyond-memory) explains them.")
    yield "\n| event | runs | pause of the cluster | pause of the pool | target | failed | replay lag | met |"
    yield "| --- | ---: | ---: | ---: | ---: | ---: | ---: | --- |"
    for name in "calm", *run["events"]:
        if chosen := [p for p in periods if p["name"] == name]:
            yield row(name, chosen)
    yield "\n| the most of any node | first half | second half |\n| --- | ---: | ---: |"
    halves = periods[:(len(periods) + 1) // 2], periods[len(periods) // 2:]
    for what, key in ("resident memory", "memory_mb"), ("data and WAL", "disk_mb"):
        yield f"| {what} | {' | '.join(f'{max(p[key] for p in half):.0f} MB' for half in halves)} |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("results", type=pathlib.Path)
    run = json.loads(parser.parse_args().results.read_text(encoding="utf-8"))
    if not run["is_finished"]:
        parser.error("that soak has not finished its final checks")
    write_section("\n".join([HEADING, *lines(run), ""]))


if __name__ == "__main__":
    main()
