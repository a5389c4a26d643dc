"""The text of bench/reports/SCHEMAS.md."""
import statistics
import time
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field

from harness.figures import Figure

WORST = 10
TABLE_AIM, TOTAL_AIM, OTHER_AIM = 1.5, 0.8, 2.0


@dataclass
class Measured:
    table: str
    ours: dict[str, float]
    theirs: dict[str, float]

    def ratio(self, figure: str) -> float:
        """A table without indexes has 0 bytes of them on both servers."""
        return max(self.ours[figure], 1) / max(self.theirs[figure], 1)


@dataclass
class Run:
    rows: int  # of each table
    tables: list[Measured] = field(default_factory=list)
    failures: list[str] = field(default_factory=list)
    differences: list[str] = field(default_factory=list)

    @property
    def figures(self) -> list[str]:
        return sorted(self.tables[0].ours, key=lambda figure: "," in figure) if self.tables else []

    def totals(self, figure: str) -> tuple[float, float]:
        return sum(t.ours[figure] for t in self.tables), sum(t.theirs[figure] for t in self.tables)


def markdown(heads: list[str], rows: Iterable[list[str]]) -> list[str]:
    return [f"| {' | '.join(cells)} |" for cells in (heads, ["---"] + ["---:"] * (len(heads) - 1), *rows)] + [""]


def amounts(figure: str, ours: float, theirs: float) -> str:
    unit, divisor = ("µs", 1) if figure.endswith("CPU") else ("B", 1) if figure.endswith("WAL") else ("kB", 1024)
    return f"{ours / divisor:,.0f} and {theirs / divisor:,.0f} {unit}"


def spread(run: Run, figure: str) -> list[str]:
    aim = TABLE_AIM if figure == "table in the pool" else OTHER_AIM
    ratios = [t.ratio(figure) for t in run.tables]
    over = sum(ratio > aim for ratio in ratios)
    ours = statistics.median(t.ours[figure] for t in run.tables)
    theirs = statistics.median(t.theirs[figure] for t in run.tables)
    return [figure, amounts(figure, ours, theirs), f"{statistics.median(ratios):.2f}", f"{max(ratios):.2f}",
            f"none over {aim:g}", str(over), "**no**" if over else "yes"]


def totals(run: Run) -> Iterator[Figure]:
    for figure in "all in the pool", "all on disk":
        ours, theirs = run.totals(figure)
        yield Figure(figure, f"{ours / theirs:.2f} x ({ours / 2 ** 20:,.1f} and {theirs / 2 ** 20:,.1f} MB)",
                     f"at most {TOTAL_AIM:g} x", ours <= TOTAL_AIM * theirs)
    yield Figure("answers that differ", str(len(run.differences)), "0", not run.differences)


def section(run: Run) -> Iterator[str]:
    yield f"## {len(run.tables)} tables of {run.rows:,} rows\n"
    for title, entries in ("Not measured", run.failures), ("Different answers", run.differences):
        if entries:
            yield from (f"**{title}:**\n", *(f"- {entry}" for entry in entries), "")
    if not run.tables:
        return
    if not run.failures:
        yield "Every table was filled and measured.\n"
    yield from markdown(["sum of the tables", "target", "result", "met"],
                        ([f.work, f.aim, f.result, f.verdict] for f in totals(run)))
    yield from markdown(["each table", "medians", "median ratio", "worst ratio", "target", "tables over it", "met"],
                        (spread(run, figure) for figure in run.figures))
    yield f"### The worst at {run.rows:,} rows\n"
    for figure in run.figures:
        worst = sorted(run.tables, key=lambda t: -t.ratio(figure))[:WORST]
        yield from markdown([figure, "ratio", "RustDB and PostgreSQL"], (
            [f"`{t.table}`", f"{t.ratio(figure):.2f}", amounts(figure, t.ours[figure], t.theirs[figure])]
            for t in worst))


def report(schemas: list[str], runs: list[Run]) -> str:
    return "\n".join([
        "# The tables of applications\n",
        f"Written by `make bench-schemas` on {time.strftime('%F')}. Ratios are RustDB's figure to PostgreSQL 18's.",
        '"All" is a table with its indexes. WAL and CPU time are for one statement, with its share of the deferred',
        "work: a `VACUUM` after each batch vacuums on PostgreSQL and completes purge on RustDB, and counts with what",
        "it takes more than a second one. "
        "[The method](../../docs/internals/BENCHMARK_METHODS.md#the-tables-of-applications) has the rest.\n",
        f"Schemas: {', '.join(schemas)}.\n", *(line for run in runs for line in section(run))])


def all_figures(runs: list[Run]) -> str:
    """A line for each figure of each table, separated by tabs."""
    return "rows\ttable\tfigure\tRustDB\tPostgreSQL\tratio\n" + "".join(
        f"{run.rows}\t{t.table}\t{figure}\t{t.ours[figure]:.0f}\t{t.theirs[figure]:.0f}\t{t.ratio(figure):.2f}\n"
        for run in runs for t in run.tables for figure in run.figures)
