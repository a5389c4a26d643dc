"""Runs the statements of the matrix on both servers, compares the answers, and keeps the counts."""
import collections
import math
import os
import re

from pgwire import Connection, PgError

DATABASE = "matrix"
SESSION = "set timezone = 'Europe/Prague'; set jit = off; set client_min_messages = error; set synchronous_commit = off"
FLOAT4, FLOAT8 = 700, 701
# Sums of floating-point numbers depend on the order of rows.
TOLERANCE = {FLOAT4: 1e-3, FLOAT8: 1e-6}
NEWER = re.compile(r"function (min|max)\((bytea|pair|measure)\) does not exist")  # they do in PostgreSQL 18
SUMS = re.compile(r"\b(sum|avg|var_samp)\((distinct )?(c\d+|v)\)")
FAILURES_SHOWN = 12
ANSWER = "an answer"
# Of a type that has no order, the servers refuse different comparisons: what RustDB says, and what PostgreSQL does.
REFUSED_DIFFERENTLY = {(ANSWER, "42883"), (ANSWER, "0A000"), ("0A000", ANSWER), ("0A000", "42883")}


def text_rows(result):
    return [tuple(v if v is None else v.decode() for v in row) for row in result.rows]


def outcome(connection):
    """The result of the last statement that was sent, or the error."""
    try:
        return connection.read_results()[-1]
    except PgError as e:
        return e


def state_of(result):
    return result.sqlstate if isinstance(result, PgError) else ANSWER


def are_close(a, b, tolerance):
    return a == b or bool(tolerance and a and b) and math.isclose(float(a), float(b), rel_tol=tolerance, abs_tol=1e-6)


class Judge:
    def __init__(self, server, paths):
        def connect(database):
            return Connection(host=os.environ["PGHOST"], port=int(os.environ["PGPORT"]), user=os.environ["PGUSER"],
                              database=database)
        admin = connect("postgres")
        admin.query(f"drop database if exists {DATABASE}")
        admin.query(f"create database {DATABASE}")
        self.ours, self.oracle, self.paths = server.connect(), connect(DATABASE), paths
        self.both(SESSION)
        self.failures, self.counts, self.taken = [], collections.Counter(), collections.Counter()
        self.tables, self.first_equal, self.answers = set(), {}, {}

    def wants(self, path):
        return re.search(self.paths, path) is not None

    def ask(self, sql):
        return text_rows(self.ours.query(sql)[-1])

    def ask_oracle(self, sql):
        return text_rows(self.oracle.query(sql)[-1])

    def both(self, sql, data=None):
        self.answers = {}
        self.ours.query(sql, data)
        self.oracle.query(sql, data)

    def values_of(self, kind):
        """The name of a table (k, v) with each of the kind's values."""
        name = f"values{kind.number}"
        if name not in self.tables:
            self.tables.add(name)
            rows = ", ".join(f"({k}, {kind.literal(v)})" for k, v in enumerate(kind.values))
            self.both(f"create table {name} (k int, v {kind.name}); insert into {name} values {rows}; analyze {name}")
        return name

    def begin(self, kind):
        """Learns which of the kind's values are equal, if it has an order."""
        self.oracle.send_query(f"select v, first_value(v) over (partition by v order by k) from {self.values_of(kind)}")
        result = outcome(self.oracle)
        self.first_equal = {} if isinstance(result, PgError) else dict(text_rows(result))

    def rows_of(self, result, is_ordered):
        rows = [tuple(self.first_equal.get(v, v) if name == "v" else v for v, (name, _) in zip(row, result.columns))
                for row in text_rows(result)]
        return rows if is_ordered else sorted(rows, key=repr)

    def difference(self, sql, got, wanted, is_ordered):
        if isinstance(got, PgError) or isinstance(wanted, PgError):
            said = got if isinstance(got, PgError) else ANSWER
            return None if state_of(got) == state_of(wanted) else f"{said}; PostgreSQL: {state_of(wanted)}"
        rows, wanted_rows = self.rows_of(got, is_ordered), self.rows_of(wanted, is_ordered)
        if rows == wanted_rows:
            return None
        if len(rows) != len(wanted_rows):
            return f"{len(rows)} rows; PostgreSQL: {len(wanted_rows)}"
        tolerances = [TOLERANCE.get(type_oid, 0) if SUMS.search(sql) else 0 for _, type_oid in wanted.columns]
        for row, wanted_row in zip(rows, wanted_rows):
            for column, (a, b, tolerance) in enumerate(zip(row, wanted_row, tolerances), 1):
                if not are_close(a, b, tolerance):
                    return f"column {column} of {str(row)[:100]} is {a!r:.80}; PostgreSQL: {b!r:.80}"
        return None

    def compare_one(self, path, sql, reference, settings, is_ordered):
        """Did both servers answer?"""
        is_new = reference not in self.answers
        if is_new:
            self.oracle.send_query(reference)
        self.ours.send_query(settings + sql)
        got = outcome(self.ours)
        if is_new:
            self.answers[reference] = outcome(self.oracle)
        wanted = self.answers[reference]
        if state_of(wanted).startswith("22") and state_of(got) == ANSWER:
            self.counts["overflows"] += 1  # of a value that one plan computes and another need not
            return False
        if state_of(got) == ANSWER and isinstance(wanted, PgError) and NEWER.search(wanted.fields["M"]):
            return False
        if not self.first_equal and (state_of(got), state_of(wanted)) in REFUSED_DIFFERENTLY:
            self.counts["unordered"] += 1
            return False
        self.counts["errors" if isinstance(wanted, PgError) else "answers"] += 1
        if why := self.difference(reference, got, wanted, is_ordered):
            self.failures.append(f"{path}: {why}\n    {settings}{sql[:1500]}")
        return not isinstance(got, PgError) and not isinstance(wanted, PgError)

    def compare(self, path, statements, references=None, settings="", shows=(), is_ordered=False, must_show=True):
        """Each expression in `shows` must be in the plan of some statement that has an answer. Without `must_show`
        a path that was not taken is only not counted. `references` are PostgreSQL's statements."""
        answered = [sql for sql, reference in zip(statements, references or statements)
                    if self.compare_one(path, sql, reference, settings, is_ordered)]
        missing = [expression for expression in shows if expression]
        for sql in answered:
            if missing:
                plan = str(self.ask(f"{settings}explain (analyze, buffers, costs off, timing off) {sql}"))
                missing = [expression for expression in missing if not re.search(expression, plan)]
        if answered and missing and must_show:
            self.failures.append(f"{path}: no plan shows {missing}\n    {settings}{answered[-1][:300]}")
        self.taken[path] += bool(answered) and not missing

    def report(self, number, name):
        failures, self.failures = self.failures, []
        for line in "\n".join(failures[:FAILURES_SHOWN]).splitlines():
            print(f"# {line}")
        print(f"{'not ok' if failures else 'ok'} {number} - {name}", flush=True)
        return not failures

    def summary(self):
        return (f"{len(+self.taken)} paths, {self.taken.total()} times a path was seen taken, "
                f"{self.counts['answers']} answers and "
                f"{self.counts['errors']} errors compared; left out: {self.counts['refusals']} structures that refuse "
                "a type, "
                f"{self.counts['overflows']} overflows in PostgreSQL alone, "
                f"{self.counts['unordered']} comparisons of unordered types that one server refuses")
