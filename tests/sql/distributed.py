"""The runner of the hostile configuration `distributed`, in which tables are spread over three groups.

The files were written for one server. Three things may differ, and nothing else:

- Rows without ORDER BY may come in any order, and EXPLAIN may say anything.
- When a distributed table refuses a record (0A000), the tables concerned become home tables and the record runs again.
  Within a transaction block that cannot be done, so the file runs again, with home tables for that block.
  The same goes for a record that has waited for a row whose key was changed to another shard's (40001).
  If that is refused too, the file ends there and is shown as skipped.
- The records that distributed.tsv lists may differ, each in the way that it names.
"""
import argparse
import contextlib
import pathlib
import re

import slt
from pgwire import Connection, PgError, Result

REFUSAL = re.compile(r"distribut|reference table|\bshards?\b|\bgroup \d|(another|other|several|their) groups?", re.I)
EXPLAIN = re.compile(r"\s*explain\b", re.IGNORECASE)
PARENTHESES = re.compile(r"\([^()]*\)")
OTHER_VALUES = re.compile(r"value \d+ of \d+: |expected \d+ (values|rows)|expected an error, got none")
EXCUSED = pathlib.Path(__file__).with_suffix(".tsv")
DISTRIBUTED = """SELECT DISTINCT oid, relname FROM rustdb_shards JOIN pg_class ON oid = table_name
    WHERE NOT relispartition"""
KEYS = """SELECT oid, option_value FROM pg_class, pg_options_to_table(reloptions)
    WHERE option_name = 'distributed_by' ORDER BY oid"""
LEFT_ROLES = "SELECT oid::regrole FROM pg_roles WHERE oid >= 16384"
PATIENCE_SECONDS = 60


class Refused(Exception):
    """A distributed table cannot do what the record asks for."""


class Overtaken(Refused):
    """The row that the record has waited for has left its shard. The whole race must run again."""


class Watched:
    """A connection that raises Refused, unless the record expects a refusal."""

    def __init__(self, connection: Connection, expected: list[str]) -> None:
        self.connection, self.expected = connection, expected

    def query(self, sql: str) -> list[Result]:
        try:
            results: list[Result] = self.connection.query(sql)
        except PgError as e:
            said = " ".join(e.fields.get(key, "") for key in "MDH")
            if e.sqlstate not in self.expected and e.sqlstate == "0A000" and REFUSAL.search(said):
                raise Refused(e.fields["M"]) from e
            if e.sqlstate not in self.expected and "already moved to another partition" in said:
                raise Overtaken(e.fields["M"]) from e
            raise
        return results


def is_ordered(sql: str) -> bool:
    """Has the outermost query an ORDER BY?"""
    while PARENTHESES.search(sql):
        sql = PARENTHESES.sub("", sql)
    return re.search(r"\border\s+by\b", sql, re.IGNORECASE) is not None


def sorted_rows(values: list[str], width: int) -> list[str]:
    return [value for row in sorted(values[i:i + width] for i in range(0, len(values), width)) for value in row]


def excuses(path: str) -> list[tuple[str, list[str]]]:
    """For the file: a part of a statement, and how its outcome may differ."""
    rows = [line.split("\t") for line in EXCUSED.read_text(encoding="utf-8").splitlines() if not line.startswith("#")]
    return [(text, how.split()) for name, text, how, _ in rows if path.endswith(f"/{name}.slt")]


class DistributedRunner(slt.Runner):
    # pg_blocking_pids does not see a wait in another group.
    IS_WAITING = """SELECT cardinality(pg_blocking_pids(pid)) > 0
        OR wait_event = 'RemoteGroup' AND clock_timestamp() - query_start > '1s' FROM pg_stat_activity WHERE pid = {}"""

    def __init__(self, options: argparse.Namespace, pauses: dict[int, int]) -> None:
        """`pauses`: the first and last lines of stretches that need home tables. A refusal adds one."""
        super().__init__(options)
        self.pauses = pauses
        self.idle_at = self.pause_end = 0  # lines
        self.paused: list[tuple[int, str]] = []  # tables and their keys
        self.refusal = ""
        self.excused: list[tuple[str, list[str]]] = []

    def connect(self, database: str) -> Connection:
        o = self.options
        return Connection(host=o.host, port=o.port, user=o.user, database=database, timeout=PATIENCE_SECONDS)

    def run_file(self, path: str, known: set[int]) -> bool:
        self.excused = excuses(path)
        ok = bool(super().run_file(path, known))
        with contextlib.closing(self.connect(self.options.database)) as admin:
            for role, in admin.query(LEFT_ROLES)[0].rows:  # by a file that has ended early
                admin.query(f"DROP ROLE {role.decode()}")
        return ok

    def run_record(self, path: str, record: slt.Record, known: set[int]) -> bool:
        if self.is_idle():
            self.pause_or_resume(record.line)
        while True:
            try:
                return bool(super().run_record(path, record, known))
            except Refused as e:
                if isinstance(e, Overtaken) or not self.bring_home(str(e), " ".join(record.lines)):
                    self.refusal = f"line {record.line}: {e}"
                    self.pauses[self.idle_at] = record.line
                    self.waiting.clear()  # they end with their connections
                    return False

    def fail(self, path: str, line: int, text: str) -> None:
        for at, waiting in self.waiting.values():
            if at == line and isinstance(waiting.error, Refused):  # that is why it has not waited
                raise waiting.error
        super().fail(path, line, text)

    def is_idle(self) -> bool:
        return not self.waiting and all(c.status == "I" for c in self.connections.values())

    def pause_or_resume(self, line: int) -> None:
        self.idle_at = line
        if line in self.pauses:
            with contextlib.closing(self.connect(self.database)) as admin:
                self.paused += [(int(oid), key.decode()) for oid, key in admin.query(KEYS)[0].rows]
            self.pause_end = self.pauses[line]
            while self.bring_home("", ""):
                pass
        elif self.paused and line > self.pause_end:
            with contextlib.closing(self.connect(self.database)) as admin:
                for oid, key in self.paused:
                    with contextlib.suppress(PgError):  # it is gone, has another key, or has come along with another
                        admin.query(f"SELECT rustdb_distribute({oid}::regclass, $key${key}$key$)")
            self.paused = []

    def bring_home(self, message: str, sql: str) -> bool:
        """Undistributes a table that the message names, or else the record, or else any. False: there is none."""
        if not self.is_idle():
            return False
        with contextlib.closing(self.connect(self.database)) as admin:
            tables = [(int(oid), name.decode()) for oid, name in admin.query(DISTRIBUTED)[0].rows]
            tables.sort(key=lambda t: (f'"{t[1]}"' not in message,
                                       not re.search(rf"\b{re.escape(t[1])}\b", sql), -t[0]))
            for oid, _ in tables[:1]:
                admin.query(f"SELECT rustdb_undistribute({oid}::regclass)")
        return bool(tables)

    def execute(self, lines: list[str], connection: Connection) -> str | None:
        sql = " ".join(lines[1:]).split(" ----")[0]
        allowed = [word for text, how in self.excused if text in sql for word in how]
        if "unrun" in allowed:
            return None
        problem: str | None = super().execute(lines, Watched(connection, lines[0].split()[2:3]))
        if problem and OTHER_VALUES.match(problem):
            return None if "values" in allowed or EXPLAIN.match(sql) else problem
        return None if problem and any(f"ERROR {state}:" in problem for state in allowed) else problem

    def query(self, words: list[str], sql: str, expected: list[str], connection: Watched) -> str | None:
        is_hash = len(expected) == 1 and " values hashing to " in expected[0]
        if words[2:3] in ([], ["nosort"]) and len(words) > 1 and not is_hash and not is_ordered(sql):
            words, expected = [*words[:2], "rowsort", *words[3:]], sorted_rows(expected, len(words[1]))
        problem: str | None = super().query(words, sql, expected, connection)
        return problem
