"""The report and the plot of bench/vectors.py."""
import importlib
import math
import os
import pathlib
import time

from harness import REPORTS
from harness.figures import Figure

RECALL_AIM = 0.95
Curve = list[tuple[float, float]]  # recall and seconds, by rising effort

METHOD = """\
Written by `make bench-vectors` on {date}, on two processors with a load average of {load:.0f}.
Times are the server's CPU time, and ratios are RustDB's to pgvector's. Both get `USING hnsw` with its defaults, enough
memory, and prepared statements with binary vectors. Each index is built once{kept}.
Searches for the nearest 10 and single inserts are medians of three turns. The time at a recall of 0.95 is interpolated
between two values of `hnsw.ef_search`, or is that of 10 where 10 is enough. Faiss runs in the benchmark's process,
with inverted lists of principal components and an exact re-ranking. The data are synthetic:
[vector_sets.py](../workloads/vector_sets.py) describes them.

![Recall against time](VECTORS.svg)
"""


def time_at_aim(curve: Curve) -> float:
    """NaN if no effort reaches the aim."""
    if curve[0][0] >= RECALL_AIM:
        return curve[0][1]
    for (low, faster), (high, slower) in zip(curve, curve[1:]):
        if high >= RECALL_AIM:
            return faster * math.pow(slower / faster, (RECALL_AIM - low) / (high - low))
    return math.nan


def plot(curves: dict[str, dict[str, Curve]], path: pathlib.Path) -> None:
    pyplot = importlib.import_module("matplotlib.pyplot")
    pyplot.rcParams.update({"svg.fonttype": "none", "svg.hashsalt": "vectors"})
    figure, grid = pyplot.subplots(math.ceil(len(curves) / 2), 2, figsize=(10, 7), constrained_layout=True)
    for axes, (title, systems) in zip(grid.flat, curves.items()):
        for name, curve in systems.items():
            axes.plot([seconds * 1e3 for _, seconds in curve], [recall for recall, _ in curve], marker="o", label=name)
        axes.axhline(RECALL_AIM, color="grey", linestyle=":")
        axes.set(title=title, xlabel="CPU time of a search, ms", ylabel="recall of the nearest 10", xlim=(0, None))
        axes.legend(loc="lower right")
    figure.savefig(path, metadata={"Date": None})


def write_report(figures: dict[str, list[Figure]], curves: dict[str, dict[str, Curve]], is_kept: bool) -> None:
    path = REPORTS / "VECTORS.md"
    kept = "; pgvector's indexes were built and timed separately (`KEEP`)" if is_kept else ""
    lines = ["# Vector indexes beside pgvector and Faiss", "",
             METHOD.format(date=time.strftime("%F"), load=os.getloadavg()[1], kept=kept)]
    for name, rows in figures.items():
        lines += [f"## {name}", "", "| work | target | result | met |", "| --- | ---: | ---: | --- |",
                  *(f"| {f.work} | {f.aim} | {f.result} | {f.verdict} |" for f in rows), ""]
    path.write_text("\n".join(lines), encoding="utf-8")
    plot(curves, path.with_suffix(".svg"))
