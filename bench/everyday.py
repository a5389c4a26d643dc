#!/usr/bin/python3
"""Runs what ORMs and dashboards send on RustDB and on PostgreSQL 15: bench/everyday.py PROGRAM [--users 50000]

Statements come from everyday.sql and data from everyday_schema.sql. Each statement is run as drivers do, planned for
its first execution; its changes are rolled back. Figures are the server's CPU time, the least of all rounds, and the
rows that EXPLAIN ANALYZE says its scans have read. The exit status tells whether answers differ.
"""
import argparse
import contextlib
import json
import math
import pathlib
import re
import sys
from dataclasses import dataclass
from typing import Any

from harness.systems import PostgreSQL, RustDB, thread_seconds
from pgwire import Connection

HERE = pathlib.Path(__file__).resolve().parent
SLOW = 3  # times PostgreSQL's figure
TABLE_SCANS = {"Seq Scan", "Index Scan", "Index Only Scan", "Bitmap Heap Scan", "Tid Scan"}
System = RustDB | PostgreSQL


@dataclass
class Statement:
    name: str
    sql: str
    values: str  # of its parameters; empty if it has none

    def text(self, prefix: str = "") -> str:
        """What runs it, behind `prefix`."""
        if not self.values:
            return f"{prefix} {self.sql}"
        return f"deallocate all; prepare s as {self.sql}; {prefix} execute s({self.values})"


@dataclass
class Outcome:
    rows: list[str]
    seconds: float
    rows_read: float


def statements() -> list[Statement]:
    text = (HERE / "workloads/everyday.sql").read_text(encoding="utf-8")
    found = re.findall(r"^-- ([^:\n]+)(?:: (.*))?\n(\w[^;]*);", text, flags=re.M)
    return [Statement(name, sql, values) for name, values, sql in found]


def load(connection: Connection, users: int) -> None:
    text = (HERE / "workloads/everyday_schema.sql").read_text(encoding="utf-8")
    connection.query("set timezone = 'UTC'")
    connection.query(re.sub(r"(?<!:):n\b", str(users), text))


def rows_read(node: dict[str, Any]) -> float:
    rows = node["Actual Rows"] + node.get("Rows Removed by Filter", 0) + node.get("Rows Removed by Index Recheck", 0)
    own = rows * node["Actual Loops"] if node["Node Type"] in TABLE_SCANS else 0
    return float(own + sum(rows_read(child) for child in node.get("Plans", [])))


def undone(connection: Connection, sql: str) -> Any:
    """The rows of the last statement."""
    try:
        return connection.query(f"begin; {sql}")[-1].rows
    finally:
        connection.query("rollback")


def measure(db: System, connection: Connection, statement: Statement, rounds: int) -> Outcome:
    pid = db.statement_process(connection)
    least, rows = math.inf, []
    for _ in range(rounds):
        before = thread_seconds(pid)
        rows = undone(connection, statement.text())
        least = min(least, thread_seconds(pid) - before)
    plan = json.loads(undone(connection, statement.text("explain (analyze, timing off, format json)"))[0][0])
    return Outcome(sorted(map(repr, rows or [])), max(least, 1e-6), rows_read(plan[0]["Plan"]))


def compare(sessions: list[tuple[System, Connection]], chosen: list[Statement], rounds: int) -> int:
    """Prints a line of a table for each statement; returns how many answers differ."""
    wrong, ratios = 0, []
    print("| statement | RustDB, ms | PostgreSQL 15, ms | ratio | rows read | by PostgreSQL | |")
    print("| --- | ---: | ---: | ---: | ---: | ---: | --- |")
    for statement in chosen:
        ours, theirs = (measure(db, connection, statement, rounds) for db, connection in sessions)
        ratios.append(ours.seconds / theirs.seconds)
        wrong += ours.rows != theirs.rows
        remark = "differs" if ours.rows != theirs.rows else "slow" if ratios[-1] > SLOW else ""
        print(f"| {statement.name} | {ours.seconds * 1000:.2f} | {theirs.seconds * 1000:.2f} | {ratios[-1]:.2f} | "
              f"{ours.rows_read:.0f} | {theirs.rows_read:.0f} | {remark} |", flush=True)
    mean = math.exp(sum(map(math.log, ratios)) / len(ratios))
    print(f"\n{len(ratios)} statements take {mean:.2f} times PostgreSQL's time by geometric mean; "
          f"{sum(ratio > SLOW for ratio in ratios)} take over {SLOW} times; {wrong} answers differ.")
    return wrong


def main() -> int:
    p = argparse.ArgumentParser(description=(__doc__ or "").split("\n", maxsplit=1)[0])
    p.add_argument("program")
    p.add_argument("--users", type=int, default=50000, help="all tables together have 37 times as many rows")
    p.add_argument("--rounds", type=int, default=7)
    p.add_argument("--only", default="", help="the statements with this text in their names")
    options = p.parse_args()
    chosen = [s for s in statements() if options.only in s.name]
    if not chosen:
        p.error(f"no statement has {options.only!r} in its name")
    with contextlib.ExitStack() as stack:
        systems: list[System] = [stack.enter_context(RustDB(options.program)), stack.enter_context(PostgreSQL())]
        sessions = [(db, db.session()) for db in systems]
        for db, connection in sessions:
            load(connection, options.users)
            db.settle()
        wrong = compare(sessions, chosen, options.rounds)
    return int(wrong > 0)


if __name__ == "__main__":
    sys.exit(main())
