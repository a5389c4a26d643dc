"""Runs a query on one server as a driver would, and measures the CPU time of its first and its last run."""
import hashlib
import itertools
import os
import re
import struct
import time
from dataclasses import dataclass, field

from harness.systems import RustDB, System
from pgwire import Connection, PgError
from plans.load import ROLE, TENANT_SETTING
from plans.queries import RUNS, UNNAMED, Query, Values

MODES = ("literals", "parameters")
MEASURED_RUNS = {0: "first", RUNS - 1: "tenth"}
FIGURES = [f"{mode}, {run} run" for mode in MODES for run in MEASURED_RUNS.values()]
PROCESSORS = sorted(os.sched_getaffinity(0))
CANCELED = "57014"


@dataclass
class Costs:
    ms: dict[str, float] = field(default_factory=dict)  # of each figure
    answers: dict[tuple[str, int], str] = field(default_factory=dict)  # a digest or an error, by mode and run
    has_timed_out: bool = False


def message(kind: bytes, *parts: bytes) -> bytes:
    body = b"".join(parts)
    return kind + struct.pack("!i", len(body) + 4) + body


def execution(name: bytes, values: Values) -> bytes:
    texts = [struct.pack("!i", -1) if v is None else struct.pack("!i", len(v.encode())) + v.encode() for v in values]
    return (message(b"B", b"\0", name, struct.pack("!HH", 0, len(values)), *texts, bytes(2))
            + message(b"D", b"P\0") + message(b"E", bytes(5)) + message(b"S"))


def exchange(session: Connection, request: bytes) -> str:
    """Returns a digest of the rows, or the error's SQLSTATE and message."""
    session.sock.sendall(request)
    rows, error = hashlib.sha1(), ""
    while True:
        kind, length = struct.unpack("!ci", session.buffer.read(5))
        body = session.buffer.read(length - 4)
        if kind == b"Z":
            return error or rows.hexdigest()
        if kind == b"D":
            rows.update(body)
        elif kind == b"E":
            fields = {part[:1]: part[1:].decode() for part in body.split(b"\0")}
            error = f"{fields[b'C']}: {fields[b'M']}"


def is_error(answer: str) -> bool:
    return ":" in answer


class Meter:
    """The client of one server. Both run on one processor, since the CPU clock of a running process lags."""

    def __init__(self, db: System, place: int, timeout_ms: int) -> None:
        self.db, self.processor, self.timeout_ms = db, PROCESSORS[place % len(PROCESSORS)], timeout_ms
        self.sessions: dict[tuple[str, bool], tuple[Connection, int]] = {}
        self.serials = itertools.count()
        for thread in os.listdir(f"/proc/{db.pid()}/task"):
            os.sched_setaffinity(int(thread), [self.processor])

    def session(self, query: Query) -> tuple[Connection, int]:
        """Returns the connection for the query, and the CPU clock of the process that serves it."""
        key = query.database, bool(query.tenants)
        if key not in self.sessions:
            session = self.db.connect(query.database)
            for sql in (*self.db.session_settings, f"set statement_timeout = {self.timeout_ms}", "set timezone = 'UTC'",
                        *([f"set role {ROLE}"] if query.tenants else [])):
                session.query(sql)
            self.sessions[key] = session, ~self.db.statement_process(session) << 3 | 2
        return self.sessions[key]

    def requests(self, query: Query, mode: str) -> dict[int, bytes]:
        """The messages of each run. A new alias keeps a server from finding the plan of an earlier measurement.

        PostgreSQL keeps no plan of a statement without a name, so it gets only the measured runs of one."""
        alias = f"t0_{next(self.serials)}"
        is_named = mode == "parameters" and query.style not in UNNAMED
        runs = range(RUNS) if is_named or isinstance(self.db, RustDB) else MEASURED_RUNS

        def text(sql: str) -> bytes:
            return re.sub(r"(?<!as )\bt0\b|\bt0(?=\.)", alias, sql).encode() + b"\0"

        if mode == "literals":
            return {run: message(b"Q", text(query.with_literals(run))) for run in runs}
        name = b"measured\0" if is_named else b"\0"
        parse = message(b"P", name, text(query.sql), bytes(2))
        return {run: (b"" if is_named and run > 0 else parse) + execution(name, query.values[run]) for run in runs}

    def measure(self, query: Query) -> Costs:
        """A run that meets the timeout counts as the tenth too, and ends its mode."""
        os.sched_setaffinity(0, [self.processor])
        (session, clock), costs = self.session(query), Costs()
        for mode in MODES:
            for run, request in self.requests(query, mode).items():
                if query.tenants:
                    session.query(f"set {TENANT_SETTING} = '{query.tenants[run]}'")
                os.sched_yield()
                before = time.clock_gettime(clock)
                answer = exchange(session, request)
                os.sched_yield()
                ms = (time.clock_gettime(clock) - before) * 1000
                if run in MEASURED_RUNS:
                    costs.ms[f"{mode}, {MEASURED_RUNS[run]} run"] = ms
                if answer.startswith(CANCELED):
                    costs.ms[f"{mode}, tenth run"], costs.has_timed_out = ms, True
                    break
                costs.answers[mode, run] = answer
        exchange(session, message(b"C", b"Smeasured\0") + message(b"S"))
        return costs

    def explain(self, query: Query, mode: str, run: int) -> str:
        """Returns EXPLAIN ANALYZE of a new statement with the values of that run, or the error."""
        (session, _), name = self.session(query), f"explained_{next(self.serials)}"
        before = [f"set local {TENANT_SETTING} = '{tenant}'" for tenant in query.tenants[run:run + 1]]
        statement = query.with_literals(run)
        if mode == "parameters" and query.numbers:
            before.append(f"prepare {name} as {query.sql}")
            statement = f"execute {name} ({', '.join(query.literals(run))})"
        try:
            results = session.query("; ".join([*before, f"explain (analyze, timing off, buffers off) {statement}"]))
        except PgError as e:
            return str(e)
        return "\n".join(row[0].decode() for row in results[-1].rows)
