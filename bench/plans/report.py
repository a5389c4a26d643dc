"""The text of bench/reports/PLANS.md."""
import bisect
import statistics
import textwrap
import time
from collections.abc import Iterator
from dataclasses import dataclass

from harness.figures import Figure
from plans.costs import FIGURES, Costs, is_error
from plans.queries import FAMILIES, Query
from schema_report import markdown

WORST = 10
SHORTEST_MS = 0.2
WORST_AIM, SLOW, SLOW_SHARE_AIM = 5, 2, 0.005
BOUNDS = (0.25, 0.5, 1, SLOW, WORST_AIM, 20)


@dataclass
class Measured:
    query: Query
    ours: Costs
    theirs: Costs

    @property
    def ratios(self) -> dict[str, float]:
        """Leaves out the runs that are short on both servers."""
        return {figure: ms / max(self.theirs.ms[figure], 0.001) for figure, ms in self.ours.ms.items()
                if figure in self.theirs.ms and max(ms, self.theirs.ms[figure]) >= SHORTEST_MS}

    @property
    def worst(self) -> float:
        return max(self.ratios.values(), default=0)

    @property
    def fault(self) -> str:
        """Describes the first error or difference in the answers."""
        for (mode, run), ours in self.ours.answers.items():
            theirs = self.theirs.answers.get((mode, run), ours)
            if ours != theirs or is_error(ours):
                what = ours if is_error(ours) else f"PostgreSQL says {theirs}" if is_error(theirs) else "other rows"
                return f"run {run + 1} with {mode}: {what}"
        return ""

    def summary(self) -> str:
        q = self.query
        times = "; ".join(f"{figure} {self.ours.ms[figure]:.2f} and {self.theirs.ms[figure]:.2f}" for figure in FIGURES
                          if figure in self.ours.ms and figure in self.theirs.ms)
        return (f"Query {q.id} ({q.family}, {q.style}, {q.database}): {'over ' * self.ours.has_timed_out}"
                f"{self.worst:.1f} times. Milliseconds on RustDB and PostgreSQL: {times}.")


def targets(measured: list[Measured]) -> Iterator[Figure]:
    ratios = [m.worst for m in measured if m.ratios]
    over, slow = sum(r > WORST_AIM for r in ratios), sum(r > SLOW for r in ratios)
    faults = sum(bool(m.fault) for m in measured)
    yield Figure(f"queries over {WORST_AIM}", f"{over} (the worst is {max(ratios, default=0):.1f})", "0", over == 0)
    yield Figure(f"queries over {SLOW}", f"{100 * slow / max(len(ratios), 1):.2f} % ({slow} of {len(ratios):,})",
                 f"under {100 * SLOW_SHARE_AIM:g} %", slow < SLOW_SHARE_AIM * max(len(ratios), 1))
    yield Figure("queries with other rows or errors", str(faults), "0", faults == 0)


def distribution(title: str, groups: dict[str, list[float]]) -> list[str]:
    def row(name: str, ratios: list[float]) -> list[str]:
        classes = [bisect.bisect_left(BOUNDS, ratio) for ratio in ratios]
        return [name, f"{len(ratios):,}", f"{statistics.median(ratios):.2f}",
                *(str(classes.count(n)) for n in range(len(BOUNDS) + 1)), f"{max(ratios):.1f}"]
    heads = [title, "queries", "median", *(f"to {bound:g}" for bound in BOUNDS), f"over {BOUNDS[-1]}", "worst"]
    return markdown(heads, (row(name, ratios) for name, ratios in groups.items() if ratios))


def worst_queries(measured: list[Measured]) -> Iterator[str]:
    for m in sorted(measured, key=lambda m: -m.worst)[:WORST]:
        is_first = "first" in max(m.ratios, key=m.ratios.__getitem__, default="first")
        yield textwrap.fill(m.summary(), 120) + "\n"
        sql = textwrap.fill(m.query.with_literals(0 if is_first else -1), 120, break_on_hyphens=False)
        yield f"```sql\n{sql}\n```\n"


def report(measured: list[Measured], seed: int, schemas: list[str]) -> str:
    counted = [m for m in measured if m.ratios]
    by_family = {f.name: [m.worst for m in counted if m.query.family == f.name] for f in FAMILIES}
    by_figure = {figure: [m.ratios[figure] for m in counted if figure in m.ratios] for figure in FIGURES}
    faults = [f"- Query {m.query.id}, {m.fault}" for m in measured if m.fault]
    return "\n".join([
        "# The queries of ORMs and GraphQL servers\n",
        f"Written by `make bench-plans` on {time.strftime('%F')}, from {len(measured):,} queries of seed {seed}.",
        "A ratio is RustDB's CPU time divided by PostgreSQL 18's. A query's ratio is the worst of four: its first and",
        "its tenth run, with literals and with parameters.",
        f"Runs under {SHORTEST_MS} ms on both servers are left out. "
        "[The method](../../docs/internals/BENCHMARK_METHODS.md#generated-queries) has the rest.\n",
        f"Schemas: {', '.join(schemas)}.\n",
        *markdown(["figure", "target", "result", "met"],
                  ([f.work, f.aim, f.result, f.verdict] for f in targets(measured))),
        *([*faults, ""] if faults else []),
        "## The distribution of ratios\n",
        *distribution("family", {"all": [m.worst for m in counted], **by_family}),
        *distribution("run", by_figure),
        "## The ten worst\n", *worst_queries(counted)])
