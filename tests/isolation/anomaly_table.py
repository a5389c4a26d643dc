#!/usr/bin/python3
"""Prints which anomalies each isolation level allows, in RustDB and in PostgreSQL 15: tests/isolation/anomaly_table.py PROGRAM [--tap]

RustDB's half comes from running the files of anomalies/ now, PostgreSQL's from its recorded results, which `make oracle` verifies. An anomaly is allowed if
one permutation shows all its signs. Signs that nothing can show would make every level look safe, so each file is also run without transactions, where
they must appear. With --tap it tests that, and that README.md has the same table.
"""
import argparse
import copy
import sys

import run
import schedule
from spec import LEVELS, read_results


def occurs(spec, results, level):
    return any(set(spec.signs) <= set(lines) for (_, at), lines in results.items() if at == level)


def occurs_without_transactions(spec, connect):
    bare = copy.copy(spec)
    bare.levels, bare.sessions = LEVELS[:1], {name: [] for name in spec.sessions}
    return occurs(spec, schedule.play(bare, connect), LEVELS[0])


def row(spec, connect):
    both = schedule.play(spec, connect), read_results(spec.path.with_suffix(".out"))
    return [spec.anomaly, *(" / ".join("allowed" if occurs(spec, results, level) else "prevented" for results in both) for level in LEVELS)]


def markdown(head, rows):
    widths = [max(map(len, column)) for column in zip(head, *rows)]
    return "\n".join("| " + " | ".join(map(str.ljust, cells, widths)) + " |" for cells in [head, ["-" * width for width in widths], *rows])


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("program")
    parser.add_argument("--tap", action="store_true")
    options = parser.parse_args()
    specs, complaints = run.find_specs([run.HERE / "anomalies"]), []
    with run.target(options.program, [], complaints) as connect:
        rows = sorted((row(spec, connect) for spec in specs), key=lambda cells: cells[1:], reverse=True)
        complaints += [f"{spec.name}: its signs do not appear even without transactions" for spec in specs if not occurs_without_transactions(spec, connect)]
    table = markdown(["RustDB / PostgreSQL 15", *map(str.upper, LEVELS)], rows)
    if options.tap:
        if table not in (run.HERE / "README.md").read_text(encoding="utf-8"):
            complaints += ["README.md does not have this table:", *table.splitlines()]
        print("1..1", *(f"# {line}" for line in complaints), f"{'not ok' if complaints else 'ok'} 1 - the table of anomalies is true", sep="\n")
    else:
        print(table, *complaints, sep="\n")
    return int(bool(complaints))


if __name__ == "__main__":
    sys.exit(main())
