"""The runner of the hostile configuration `distributed`, in which tables are spread over three groups.

The files were written for one server. So a file ends at the first thing that a distributed table refuses, rows
without ORDER BY may come in any order, and records that show how rows are stored or found are not judged.
"""
import argparse
import re

import slt
from pgwire import Connection, PgError, Result

REFUSAL = re.compile(r"distribut|reference table|\bshards?\b|\bgroup \d|(another|other|several) groups?", re.I)
PHYSICAL = re.compile(r"\b(explain|ctid|xmin|xmax|cmin|cmax|relpages|relallvisible|reloptions"
                      r"|pg_\w+_size|pg_statio_\w+|pg_locks)\b", re.IGNORECASE)
PARENTHESES = re.compile(r"\([^()]*\)")


class Refused(Exception):
    """A distributed table cannot do what the record asks for."""


class Watched:
    """A connection whose refusals end the file, unless the record expects one."""

    def __init__(self, connection: Connection, expects_refusal: bool) -> None:
        self.connection, self.expects_refusal = connection, expects_refusal

    def query(self, sql: str) -> list[Result]:
        try:
            results: list[Result] = self.connection.query(sql)
        except PgError as e:
            said = " ".join(e.fields.get(key, "") for key in "MDH")
            if e.sqlstate == "0A000" and not self.expects_refusal and REFUSAL.search(said):
                raise Refused(e.fields["M"]) from e
            raise
        return results


def is_ordered(sql: str) -> bool:
    """Has the outermost query an ORDER BY?"""
    while PARENTHESES.search(sql):
        sql = PARENTHESES.sub("", sql)
    return re.search(r"\border\s+by\b", sql, re.IGNORECASE) is not None


def sorted_rows(values: list[str], width: int) -> list[str]:
    return [value for row in sorted(values[i:i + width] for i in range(0, len(values), width)) for value in row]


class DistributedRunner(slt.Runner):
    def __init__(self, options: argparse.Namespace) -> None:
        super().__init__(options)
        self.refusal = ""

    def run_record(self, path: str, record: slt.Record, known: set[int]) -> bool:
        try:
            return bool(super().run_record(path, record, known))
        except Refused as e:
            self.refusal = f"line {record.line}: {e}"
            self.waiting.clear()  # they end with their connections
            return False

    def execute(self, lines: list[str], connection: Connection) -> str | None:
        problem: str | None = super().execute(lines, Watched(connection, lines[0].split()[2:3] == ["0A000"]))
        return None if PHYSICAL.search(" ".join(lines[1:])) else problem

    def query(self, words: list[str], sql: str, expected: list[str], connection: Watched) -> str | None:
        is_hash = len(expected) == 1 and " values hashing to " in expected[0]
        if words[2:3] in ([], ["nosort"]) and len(words) > 1 and not is_hash and not is_ordered(sql):
            words, expected = [*words[:2], "rowsort", *words[3:]], sorted_rows(expected, len(words[1]))
        problem: str | None = super().query(words, sql, expected, connection)
        return problem
