"""The text of APPS.md. It quotes no statement, since those belong to the programs."""
import re
import statistics
import time
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any

from harness.figures import Figure

from apps.program import Program

MEAN_AIM, PROGRAM_AIM, SHAPE_AIM = 0.45, 0.7, 2
SHORT_MEAN_AIM = 0.5  # of the programs with short requests, in which the kernel has much of the time
SHAPE_MS_MIN = 5  # Below this total, equal servers too can differ by the factor SHAPE_AIM.
SHAPES_SHOWN, TABLES_SHOWN = 15, 4
WRONG = ("different", "new_error", "no_error")
HARMLESS = ("time", "generated", "order", "catalog", "rounding")
Replay = dict[str, Any]  # the output of `rustdb replay --json`
Shape = dict[str, Any]


def count(part: Replay | Shape, *kinds: str) -> int:
    return sum(part["answers"].get(kind, 0) for kind in kinds)


@dataclass
class Measured:
    program: type[Program]
    requests: int
    dump_bytes: int
    replays: dict[int, Replay]  # by the number of clients; only one client compares answers

    def ratio(self, clients: int) -> float:
        return float(self.replays[clients]["to"]["cpu_ms"] / self.replays[clients]["from"]["cpu_ms"])

    @property
    def differences(self) -> int:
        return count(self.replays[1], *WRONG) if 1 in self.replays else 0


def shape_name(statement: str) -> str:
    """The verb and the first tables."""
    text = re.sub(r"""/\*.*?\*/|--[^\n]*|'[^']*'|"|\b(?:extract\s*\(\w+|distinct)\s+from\b|\b(?:for|do)\s+update\b""",
                  "", statement.lower(), flags=re.DOTALL)
    verb = re.search(r"\b(insert|update|delete)\b", text) or re.search(r"\bselect\b|^\s*(?!with)\b\w+", text)
    not_tables = {"select", "with", "lateral", "values", "unnest", *re.findall(r"(\w+)\s+as\s*\(", text)}
    named = re.findall(r"\b(?:from|join|into|update)[\s(]+(?:\w+\.)?(\w+)", text)
    tables = [f"`{name}`" for name in dict.fromkeys(named) if name not in not_tables]
    more = f" and {len(tables) - TABLES_SHOWN} more" if len(tables) > TABLES_SHOWN else ""
    return f"{verb[0].upper() if verb else 'empty'} {', '.join(tables[:TABLES_SHOWN])}{more}".strip()


def shapes(results: list[Measured]) -> list[Shape]:
    """Those of the replays with one client, the highest ratio first."""
    found = [{**shape, "program": m.program.name} for m in results for shape in m.replays[1]["shapes"]]
    return sorted(found, key=lambda shape: -(shape["ratio"] or 0))


def judged_shapes(results: list[Measured]) -> list[Shape]:
    return [shape for shape in shapes(results) if shape["to_ms"] >= SHAPE_MS_MIN]


def clients_name(clients: int) -> str:
    return "1 client" if clients == 1 else f"{clients} clients"


def program_targets(results: list[Measured], group: str, mean_aim: float) -> Iterator[Figure]:
    for clients in results[0].replays if results else ():
        mean = statistics.geometric_mean(m.ratio(clients) for m in results)
        ratio, name = max((m.ratio(clients), m.program.name) for m in results)
        yield Figure(f"{group}geometric mean, {clients_name(clients)}", f"{mean:.2f}", f"≤ {mean_aim}",
                     mean <= mean_aim)
        yield Figure(f"{group}worst program, {clients_name(clients)}: {name}", f"{ratio:.2f}", f"≤ {PROGRAM_AIM}",
                     ratio <= PROGRAM_AIM)


def targets(results: list[Measured]) -> Iterator[Figure]:
    yield from program_targets([m for m in results if not m.program.has_short_requests], "", MEAN_AIM)
    yield from program_targets([m for m in results if m.program.has_short_requests], "short requests: ", SHORT_MEAN_AIM)
    if 1 in results[0].replays:
        judged, differences = judged_shapes(results), sum(m.differences for m in results)
        over = sum(shape["ratio"] > SHAPE_AIM for shape in judged)
        for worst in judged[:1]:
            yield Figure(f"worst shape: {worst['program']}, {shape_name(worst['statement'])}", f"{worst['ratio']:.2f}",
                         f"≤ {SHAPE_AIM}", not over)
        yield Figure(f"shapes over {SHAPE_AIM}, of the {len(judged)} that took at least {SHAPE_MS_MIN} ms", str(over),
                     "0", not over)
        yield Figure("different answers and errors", str(differences), "0", not differences)


def table(title: str, texts: str, numbers: str, rows: Iterable[Iterable[object]]) -> str:
    """`texts` and `numbers` are the headings of the columns, between bars. A table without rows is left out."""
    rule = ["---"] * len(texts.split("|")) + ["---:"] * len(numbers.split("|"))
    lines = [f"| {' | '.join(map(str, row))} |\n" for row in ([texts, numbers], rule, *rows)]
    return f"\n## {title}\n\n{''.join(lines)}" if lines[2:] else ""


def times_table(results: list[Measured], clients: int) -> str:
    def both(m: Measured, figure: str) -> str:
        return " / ".join(f"{m.replays[clients][side][figure]:,.0f}" for side in ("to", "from"))
    return table(f"With {clients_name(clients)}", "program", "ratio | CPU ms | errors | round trips | sessions",
                 ((m.program.name, f"{m.ratio(clients):.2f}", both(m, "cpu_ms"), both(m, "errors"),
                   f"{m.replays[clients]['requests']:,}", m.replays[clients]["sessions"]) for m in results))


def shapes_table(title: str, chosen: list[Shape]) -> str:
    return table(title, "program | shape | id", "calls | CPU ms | ratio",
                 ((s["program"], shape_name(s["statement"]), s["id"][:8], s["calls"],
                   f"{s['to_ms']:,.1f} / {s['from_ms']:,.1f}", f"{s['ratio']:.2f}") for s in chosen[:SHAPES_SHOWN]))


def statement_tables(results: list[Measured]) -> Iterator[str]:
    yield shapes_table("The worst shapes", judged_shapes(results))
    kinds = [("equal", "same_error"), HARMLESS, ("undecided", "not_compared"), WRONG]
    yield table("Answers", "program", "shapes | equal | harmless differences | undecided | different",
                ((m.program.name, len(m.replays[1]["shapes"]), *(f"{count(m.replays[1], *k):,}" for k in kinds))
                 for m in results))
    yield shapes_table("Shapes with different answers", [shape for shape in shapes(results) if count(shape, *WRONG)])


def report(results: list[Measured], server: str) -> str:
    replays = results[0].replays
    return "".join([
        "# Real programs\n\n",
        f"Written by `make bench-apps` on {time.strftime('%F')}. Servers and replay share two processors.\n",
        f"Ratios are the CPU time of {server} over that of PostgreSQL 18, and pairs of figures have that order.\n",
        "See [the method](../../docs/internals/BENCHMARK_METHODS.md#recorded-applications).\n",
        table("Targets", "figure", "target | result | met",
              ((f.work, f.aim, f.result, f.verdict) for f in targets(results))),
        *(times_table(results, clients) for clients in replays),
        *(statement_tables(results) if 1 in replays else ()),
        table("Programs", "program | client | data", "dump, MB | requests",
              ((f"{m.program.name} {m.program.version}", m.program.client, m.program.data, m.dump_bytes >> 20,
                f"{m.requests:,}") for m in results))])
