"""What the benchmarks that compare single figures with aims share: turns, the command line and the report."""
import argparse
import os
import pathlib
import statistics
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

from harness import REPORTS

TURNS = 5


@dataclass
class Figure:
    work: str
    result: str
    aim: str = ""
    met: bool = True
    cause: str = ""  # of a miss; the report has it only then

    @property
    def verdict(self) -> str:
        return "" if not self.aim else "yes" if self.met else "**no**"


Case = Callable[[pathlib.Path], Iterator[Figure]]


def medians(runs: Sequence[Callable[[], float]], turns: int = TURNS) -> list[float]:
    """They take turns, after one that is not counted. The order alternates, so that no run always follows the same."""
    taken: list[list[float]] = [[] for _ in runs]
    for turn in range(turns + 1):
        for run, figures in list(zip(runs, taken))[::-1 if turn % 2 else 1]:
            figures.append(run())
    return [statistics.median(figures[1:]) for figures in taken]


def main(cases: Sequence[Case], title: str, report: str, method: str) -> None:
    """Runs the cases on the build folder that the command line names, and writes the report of that name."""
    parser = argparse.ArgumentParser(description=title)
    parser.add_argument("build", type=pathlib.Path)
    parser.add_argument("--only", default="", help="print the cases whose names contain this; write no report")
    options = parser.parse_args()
    os.sched_setaffinity(0, sorted(os.sched_getaffinity(0))[:2])
    rows = []
    causes: dict[str, str] = {}
    for case in cases:
        for f in case(options.build.resolve()) if options.only in case.__name__ else ():
            rows.append(f"| {f.work} | {f.aim} | {f.result} | {f.verdict} |")
            print(rows[-1], flush=True)
            if f.cause and not f.met:
                causes.setdefault(f.cause, f"**Missed: {f.work}.** {f.cause}\n")
    if not options.only:
        (REPORTS / f"{report.upper()}.md").write_text("\n".join([
            f"# {title}", "",
            f"Written by `make bench-{report}` on {time.strftime('%F')}. Server and clients share two processors.",
            method, f"[{report}.py](../{report}.py) has the method of each.", "",
            "| work | target | result | met |", "| --- | ---: | ---: | --- |", *rows, "", *causes.values()]),
            encoding="utf-8")
