#!/usr/bin/python3
"""Random queries under random changes and kill -9: a projection, and a live query's folded deltas, equal the query at
each position.

    tests/crash/kill_projections.py PROGRAM [QUERIES [SEED]]      (24, 1)

A round takes a few queries. First a transaction at a time is checked against the query itself, and nothing may be
rebuilt, since a rebuild would hide a wrong delta. Then two clients write until the server is killed, and each position
that was seen meanwhile is checked against `SET as_of`.
The first half is repeated over distributed tables, with half as many queries.
"""
import collections
import concurrent.futures
import json
import random
import re
import subprocess
import sys
import threading

import subscribers
import tap
import web
from server import Server
from shards import Shards
from pgwire import Connection, PgError

QUERIES = int(sys.argv[2]) if len(sys.argv) > 2 else 24
SEED = int(sys.argv[3]) if len(sys.argv) > 3 else 1
PER_ROUND, STEPS, SAMPLES = 12, 10, 3
TABLES = ["a", "b", "p"]
COLUMNS = "k int, g int, t text, n numeric, d numeric(9, 2), f float8, i interval, unread int"
SCHEMA = f"""
    CREATE TABLE a ({COLUMNS}) WITH (history = '1 day');
    CREATE TABLE b ({COLUMNS}) WITH (history = '1 day');
    CREATE TABLE p ({COLUMNS}) PARTITION BY RANGE (k);
    CREATE TABLE p1 PARTITION OF p FOR VALUES FROM (0) TO (4);
    CREATE TABLE p2 PARTITION OF p DEFAULT;
    ALTER TABLE p SET (history = '1 day');
    CREATE INDEX ON a (k); CREATE INDEX ON a (g); CREATE INDEX ON p (g)"""
# Sums of these floats are exact in any order, and these numbers differ whenever their texts do.
VALUES = {
    "k": [str(k) for k in range(8)],
    "g": ["0", "1", "2", "NULL"],
    "t": ["'x'", "'y'", "''", "'a text that is not inline'", "repeat('long', 40)", "NULL"],
    "n": ["1", "2.5", "-3.125", "1e20", "0.0001", "7", "7", "NULL", "NULL", "'NaN'"],
    "d": ["0", "1.25", "-99.99", "5", "NULL"],
    "f": ["0.25", "-8", "1024.5", "3", "NULL"],
    "i": ["'1 day'", "'2 months'", "'-3 hours'", "NULL"],
    "unread": ["1", "2"],
}
KINDS = {"k": "int", "g": "int", "t": "text", "n": "numeric", "d": "decimal", "f": "float", "i": "interval"}
Columns = dict[str, str]  # expression -> kind


class Queries:
    """Every relation that these make has the columns k and g, integers, and some others."""

    def __init__(self, rng: random.Random) -> None:
        self.rng, self.aliases = rng, 0

    def item(self, depth: int) -> tuple[str, Columns]:
        self.aliases += 1
        alias = f"r{self.aliases}"
        text, columns = self.rng.choice(TABLES), KINDS
        if depth > 0 and self.rng.random() < 0.3:
            inner, columns = self.query(depth - 1)
            text = f"({inner})"
        return f"{text} {alias}", {f"{alias}.{name}": kind for name, kind in columns.items()}

    def integer(self, columns: Columns) -> str:
        x, y = (self.rng.choice([name for name, kind in columns.items() if kind == "int"]) for _ in "xy")
        return self.rng.choice([x, x, x, f"{x} % 3", f"{x} + {y}", f"coalesce({x}, -1)", f"nullif({x}, 1)"])

    def condition(self, columns: Columns) -> str:
        x, other = self.integer(columns), self.rng.choice(list(columns))
        return self.rng.choice([f"{x} < 5", f"{x} <> 1", f"{other} IS NOT NULL",
                                f"({x} IN (0, 2, 3) OR {other} IS NULL)"])

    def source(self, depth: int) -> tuple[str, Columns]:
        text, columns = self.item(depth)
        for _ in range(self.rng.choice([0, 0, 1, 1, 2])):
            other, more = self.item(depth)
            operator = self.rng.choice(["=", "=", "=", "=", "<", "IS NOT DISTINCT FROM"])
            kind = self.rng.choice(["", "", "LEFT", "RIGHT", "FULL" if operator == "=" else "LEFT"])
            text += f" {kind} JOIN {other} ON {self.integer(columns)} {operator} {self.integer(more)}"
            columns = {**columns, **more}
        return text + (f" WHERE {self.condition(columns)}" if self.rng.random() < 0.4 else ""), columns

    def aggregate(self, columns: Columns) -> str:
        name = self.rng.choice(list(columns))
        function = self.rng.choice(["count", "min", "max"] + ["sum", "avg"] * (columns[name] != "text"))
        distinct = "DISTINCT " * (self.rng.random() < 0.25)
        call = "count(*)" if self.rng.random() < 0.2 else f"{function}({distinct}{name})"
        return call + (f" FILTER (WHERE {self.condition(columns)})" if self.rng.random() < 0.15 else "")

    def query(self, depth: int) -> tuple[str, Columns]:
        source, columns = self.source(depth)
        k, g, shape = self.integer(columns), self.integer(columns), self.rng.random()
        if shape < 0.15:
            other, more = self.source(0)
            return (f"SELECT {k} AS k, {g} AS g FROM {source} UNION ALL SELECT {self.integer(more)}, 1 FROM {other}",
                    {"k": "int", "g": "int"})
        if shape < 0.5:
            name = self.rng.choice(list(columns))
            return (f"SELECT {'DISTINCT' * (shape < 0.3)} {k} AS k, {g} AS g, {name} AS v FROM {source}",
                    {"k": "int", "g": "int", "v": columns[name]})
        extra = self.rng.choice(list(columns))
        k, keys = self.rng.choice([("1", ""), (k, "GROUP BY 1"), (k, "GROUP BY 1"), (k, f"GROUP BY 1, {extra}")])
        having = self.rng.choice(["", "", "HAVING count(*) > 1"])
        calls = ", ".join(f"{self.aggregate(columns)} AS {name}" for name in "vw")
        # A query above does not get v and w: it would make one group of 2.5 and 2.50, and show either.
        return (f"SELECT {k} AS k, (count(*) % 4)::int AS g, {calls} FROM {source} {keys} {having}",
                {"k": "int", "g": "int"})


def random_query(rng: random.Random) -> str:
    """Of at most eight leaves (FULL makes two): a change of more at once is answered by a rebuild."""
    while len(re.findall(r" [abp] r\d|LEFT|RIGHT|FU|LL JOIN|\(DISTINCT", query := Queries(rng).query(1)[0])) > 8:
        pass
    return query


def statement(rng: random.Random) -> str:
    table, column, choice = rng.choice(TABLES), rng.choice(list(VALUES)), rng.random()
    where = rng.choice([f"k = {rng.randrange(8)}", f"g = {rng.randrange(3)}", "g IS NULL", "k % 2 = 0"])
    if choice < 0.45:
        rows = [f"({', '.join(rng.choice(values) for values in VALUES.values())})" for _ in range(rng.randrange(1, 4))]
        return f"INSERT INTO {table} VALUES {', '.join(rows + rows[:rng.randrange(2)])}"
    if choice < 0.75:
        return f"UPDATE {table} SET {column} = {rng.choice(VALUES[column])} WHERE {where}"
    return f"DELETE FROM {table} WHERE {where}"


def transaction(rng: random.Random) -> str:
    body = [statement(rng) for _ in range(rng.randrange(1, 5))]
    if rng.random() < 0.2:
        body.insert(1, f"SAVEPOINT s; {statement(rng)}; ROLLBACK TO s")
    return f"BEGIN; {'; '.join(body)}; {'ROLLBACK' if rng.random() < 0.1 else 'COMMIT'}"


def rows_of(c: Connection, query: str) -> list[str]:
    return sorted(row[0].decode() for row in c.query(f"SELECT row_to_json(q) FROM ({query}) q")[0].rows)


def rows_at(c: Connection, query: str, lsn: str) -> list[str]:
    c.query(f"SET as_of = '{lsn}'")
    return rows_of(c, query)


def as_sent(rows: list[str]) -> list[str]:
    return sorted(json.dumps(json.loads(row)) for row in rows)


def rebuilds(server: Server) -> int:
    metrics = web.request(server, "GET", "/metrics").body.decode()
    found = re.search(r"^rustdb_projection_rebuilds_total (\d+)", metrics, re.M)
    assert found is not None
    return int(found[1])


def check_projections(c: Connection, queries: list[str]) -> None:
    for number, query in enumerate(queries):
        c.query(f"SELECT rustdb_wait('v{number}')")
        assert rows_of(c, f"TABLE v{number}") == rows_of(c, query), query


def follow(c: Connection, live: subscribers.Subscriber, query: str, allowed: tuple[str, ...]) -> None:
    expected = as_sent(rows_of(c, query))
    while live.result() != expected or not live.cursor:
        event = live.next()
        assert event["event"] in ("position", *allowed), (event, query)


def in_lock_step(server: Server, rng: random.Random, queries: list[str], lives: list[subscribers.Subscriber]) -> None:
    c, before = server.connect(), rebuilds(server)
    for _ in range(STEPS):
        c.query(transaction(rng))
        check_projections(c, queries)
        for live, query in zip(lives, queries):
            follow(c, live, query, ("delta",))
    assert rebuilds(server) == before, server.log()[-2000:]
    c.close()


def write(c: Connection, rng: random.Random, committed: threading.Semaphore) -> None:
    try:
        c.query(f"SET synchronous_commit = {rng.choice(['on', 'off'])}")
        while True:
            try:
                c.query(f"TRUNCATE {rng.choice(TABLES)}" if rng.random() < 0.02 else transaction(rng))
                committed.release()
            except PgError as e:
                assert e.sqlstate in ("40P01", "40001"), e
                c.query("ROLLBACK")
    except OSError:
        pass  # the server was killed


def until_killed(server: Server, rng: random.Random, queries: list[str]) -> list[tuple[str, str, list[str]]]:
    """Returns queries with a position, and the rows that their projection had there."""
    c, seen, committed = server.connect(), [], threading.Semaphore(0)
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        jobs = [pool.submit(write, server.connect(), random.Random(rng.random()), committed) for _ in range(2)]
        try:
            for number, query in list(enumerate(queries)) * SAMPLES:
                assert committed.acquire(timeout=60)
                c.query("BEGIN ISOLATION LEVEL REPEATABLE READ")
                lsn = c.query(f"SELECT lsn FROM rustdb_projections WHERE name = 'v{number}'")[0].rows[0][0].decode()
                seen.append((query, lsn, rows_of(c, f"TABLE v{number}")))
                c.query("COMMIT")
        finally:
            server.kill()
        for job in jobs:
            job.result()
    return seen


def read_to_the_end(live: subscribers.Subscriber) -> list[tuple[str, list[str]]]:
    seen = []
    while (event := live.next())["event"] != "end":
        assert event["event"] != "error", event
        seen.append((event["lsn"], live.result()))
    live.close()
    return seen


def first_half(server: Server, rng: random.Random, n_queries: int) -> tuple[list[str], list[subscribers.Subscriber]]:
    c = server.connect()
    c.query("; ".join(f"DELETE FROM {table} WHERE k % 2 = 1 OR g <> 1" for table in TABLES))
    for _ in range(8):
        c.query(transaction(rng))
    queries = [random_query(rng) for _ in range(n_queries)]
    for number, query in enumerate(queries):
        c.query(f"CREATE MATERIALIZED VIEW v{number} WITH (incremental) AS {query}")
    lives = [subscribers.live(server, "http/1.1", query) for query in queries]
    for live, query in zip(lives, queries):
        follow(c, live, query, ("snapshot",))
    in_lock_step(server, rng, queries, lives)
    c.close()
    return queries, lives


def one_round(server: Server, rng: random.Random, n_queries: int, counts: collections.Counter[str]) -> None:
    queries, lives = first_half(server, rng, n_queries)
    with concurrent.futures.ThreadPoolExecutor(len(lives)) as pool:
        readers = [pool.submit(read_to_the_end, live) for live in lives]
        stored = until_killed(server, rng, queries)
    c, past = server.start().connect(), server.connect()
    for query, lsn, rows in stored:
        assert rows == rows_at(past, query, lsn), (query, lsn)
    for query, reader in zip(queries, readers):
        for lsn, rows in reader.result():
            assert rows == as_sent(rows_at(past, query, lsn)), (query, lsn)
            counts["live positions"] += 1
    past.close()

    c.query(transaction(rng))
    check_projections(c, queries)
    for query, broken in zip(queries, lives):
        with subscribers.live(server, "http/1.1", query, after=broken.cursor) as live:
            live.rows = broken.rows
            counts[f"resumed by {live.next()['event']}"] += 1
            follow(c, live, query, ("delta",))
    c.query("DROP MATERIALIZED VIEW " + ", ".join(f"v{number}" for number in range(n_queries)))
    c.close()


def projections_and_deltas_equal_their_queries() -> None:
    counts: collections.Counter[str] = collections.Counter()
    with Server(sys.argv[1]) as server:
        server.connect().query(SCHEMA)
        for first in range(0, QUERIES, PER_ROUND):
            print(f"# seed {SEED + first // PER_ROUND}", flush=True)
            one_round(server, random.Random(SEED + first // PER_ROUND), min(PER_ROUND, QUERIES - first), counts)
        print(f"# {dict(counts)}")
        assert server.stop() == 0 and not server.sanitizer_report()
        check = subprocess.run([server.program, "check", server.data], capture_output=True, text=True)
        assert check.returncode == 0, check.stdout + check.stderr


def so_do_those_over_distributed_tables() -> None:
    with Shards(sys.argv[1]) as server:
        c = server.connect()
        c.query(SCHEMA + "; SELECT rustdb_distribute('a', 'k'), rustdb_distribute('b', 'g')")
        for seed in range(SEED, SEED + QUERIES // PER_ROUND // 2):
            print(f"# seed {seed}", flush=True)
            for number, live in enumerate(first_half(server, random.Random(seed), PER_ROUND)[1]):
                live.close()
                c.query(f"DROP MATERIALIZED VIEW v{number}")


tap.run(projections_and_deltas_equal_their_queries, so_do_those_over_distributed_tables)
