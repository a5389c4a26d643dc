#!/usr/bin/python3
"""Measures frozen rows beyond the pool, many partitions and single kernels, and writes bench/reports/CLIFFS.md.

    bench/cliffs.py BUILD_FOLDER [--only TEXT]

CLIFFS_POOL_MB (32) in the environment sizes the pool. The table has ten times as much.
"""
import functools
import itertools
import os
import pathlib
import random
import time
from collections.abc import Callable, Iterable, Iterator

from bulk import Ours, Theirs
from harness.figures import Figure, main, medians
from harness.systems import POOL_MB

SMALL_POOL_MB = int(os.environ.get("CLIFFS_POOL_MB", "32"))
ROWS = SMALL_POOL_MB * 20000
OWNERS = ROWS // 400
PARCELS = (f"""create table parcel as select i as id, abs(hashtext(i::text)) % {OWNERS} as owner, i % 1000 as weight,
               0 as scans, md5(i::text) as code, md5((-i)::text) || repeat(' fragile', 50) as label
               from generate_series(1, {ROWS}) i""",
           "alter table parcel add primary key (id)", "create index on parcel (owner)", "vacuum analyze parcel",
           "checkpoint")


class FrozenByHand(Ours):
    def settings(self) -> dict[str, str]:
        return {**super().settings(), "freeze_after": "-1", "autovacuum": "off"}


class Client:
    """A session, and the CPU time of the process that serves it."""

    def __init__(self, db: Ours | Theirs) -> None:
        self.connection = db.session()
        self.connection.query("set synchronous_commit = off")
        self.pid = db.statement_process(self.connection)

    def seconds(self, statements: Iterable[str]) -> float:
        clock = (~self.pid << 3) | 2  # as clock_getcpuclockid makes it
        before = time.clock_gettime(clock)
        for sql in statements:
            self.connection.query(sql)
        return time.clock_gettime(clock) - before

    def us_each(self, statement: Callable[[], str], count: int) -> float:
        return self.seconds(statement() for _ in range(count)) / count * 1e6

    def megabytes_written(self) -> float:
        counts = pathlib.Path(f"/proc/{self.pid}/io").read_text(encoding="ascii")
        return int(dict(line.split(": ") for line in counts.splitlines())["write_bytes"]) / 2**20


def ratio(work: str, figure: float, reference: float, unit: str, aim: float | None) -> Figure:
    return Figure(work, f"{figure / reference:.2f} x ({figure:,.0f} and {reference:,.0f} {unit})",
                  f"at most {aim} x" if aim else "", not aim or figure <= aim * reference)


# ---- frozen rows ----

def freezing(client: Client) -> tuple[float, float]:
    """Milliseconds of CPU time, and megabytes written."""
    before = client.megabytes_written()
    return client.seconds(["vacuum freeze parcel", "checkpoint"]) * 1e3, client.megabytes_written() - before


def frozen_rows(build: pathlib.Path) -> Iterator[Figure]:
    rng = random.Random(1)

    def ids(count: int) -> str:
        return ", ".join(str(rng.randint(1, ROWS)) for _ in range(count))

    works: dict[str, tuple[Callable[[], str], int]] = {
        "one row by key": (lambda: f"select * from parcel where id = {ids(1)}", 1000),
        "20 scattered rows": (lambda: f"select * from parcel where id in ({ids(20)})", 100),
        "a sum over 400 scattered rows":
            (lambda: f"select sum(weight) from parcel where owner = {rng.randrange(OWNERS)}", 20),
        "a count of 400 scattered rows":
            (lambda: f"select count(*) from parcel where owner = {rng.randrange(OWNERS)}", 20),
        "an update of one row": (lambda: f"update parcel set scans = scans + 1 where id = {ids(1)}", ROWS // 1000)}
    with (FrozenByHand(build, SMALL_POOL_MB) as frozen, FrozenByHand(build, SMALL_POOL_MB) as plain,
          Theirs(SMALL_POOL_MB) as theirs):
        clients = [Client(frozen), Client(plain), Client(theirs)]
        for client in clients:
            client.seconds(PARCELS)
        first = freezing(clients[0])
        for work, (statement, count) in works.items():
            us = medians([functools.partial(client.us_each, statement, count) for client in clients])
            yield ratio(f"{work}: frozen against plain", us[0], us[1], "us", 1.3)
            yield ratio(f"{work}: plain against PostgreSQL", us[1], us[2], "us", 1)
        clients[0].seconds(["update parcel set scans = 1 where id % 100 = 0", "vacuum parcel", "checkpoint"])
        again = freezing(clients[0])
        yield ratio("freezing again after an update of 1 % against the first time", again[0], first[0], "ms", 1)
        yield ratio("the same, by bytes written", again[1], first[1], "MB", 1)


# ---- partitions ----

def new_partitions(table: str, first: int, end: int) -> list[str]:
    return [f"create table {table}_{k} partition of {table} for values from ({k}) to ({k + 1})"
            for k in range(first, end)]


def rows_of_partitions(client: Client) -> Iterator[Figure]:
    works = {"one row by key": "select * from log{n} where day = {day} and id = {old}",
             "the same, prepared": "execute find{n} ({day}, {old})",
             "an insert": "insert into log{n} values ({day}, {new})",
             "an update": "update log{n} set seen = {new} where day = {day} and id = {old}",
             "an insert of a referencing row": "insert into note{n} values ({day}, {old})",
             "a delete from the referenced table": "delete from log{n} where day = {day} and id = {new}"}

    def statement(text: str, n: int, numbers: Iterator[int]) -> str:
        new = next(numbers)
        return text.format(n=n, day=new % 10, old=new % 1000, new=new)

    for work, text in works.items():
        us = medians([functools.partial(client.us_each, functools.partial(statement, text, n, itertools.count(1000)),
                                        500) for n in (1000, 10)])
        yield ratio(f"{work}: 1,000 partitions against 10", us[0], us[1], "us", 1.5)


def partitions(build: pathlib.Path) -> Iterator[Figure]:
    with FrozenByHand(build, POOL_MB) as db:
        client, created, keyed = Client(db), {}, {}
        for n in (10, 100, 1000):
            db.do(f"create table log{n} (day int, id int, seen int, primary key (day, id)) partition by range (day)",
                  f"create table note{n} (day int, id int)", f"create index on note{n} (day, id)")
            created[n] = client.seconds(new_partitions(f"log{n}", 0, n)) / n * 1e6
            keyed[n] = client.seconds([f"alter table note{n} add foreign key (day, id) references log{n}"]) / n * 1e6
            client.seconds([f"insert into log{n} select i % 10, i from generate_series(0, 999) i", f"analyze log{n}",
                            f"prepare find{n} as select * from log{n} where day = $1 and id = $2"])
        yield ratio("creating 1,000 partitions against 100, for each", created[1000], created[100], "us", 1.5)
        yield ratio("a foreign key to 1,000 partitions against 100, for each", keyed[1000], keyed[100], "us", 1.5)
        yield from rows_of_partitions(client)
        more = [client.seconds(new_partitions(f"log{n}", n, n + 20)) / 20 * 1e6 for n in (1000, 100)]
        yield ratio("one more partition of a referenced table with 1,000 against 100", more[0], more[1], "us", 1.5)


# ---- kernels ----

KERNELS = {
    "floats to text": "select max(level::text) from reading",
    "`to_char` of timestamps": "select max(to_char(taken, 'YYYY-MM-DD HH24:MI')) from reading",
    "buckets of five minutes": "select count(distinct floor(extract(epoch from taken) / 300)) from reading",
    "`NOT IN`": "select count(*) from reading where id not in (select id * 2 from reading)",
    "filling a PL/pgSQL array of texts":
        "do $$ declare a text[]; begin for i in 1..200000 loop a[i] := 'text ' || i; end loop; end $$",
}


def kernels(build: pathlib.Path) -> Iterator[Figure]:
    with FrozenByHand(build, POOL_MB) as ours, Theirs(POOL_MB) as theirs:
        clients = [Client(ours), Client(theirs)]
        for client in clients:
            client.seconds(["create table reading as select i as id, sqrt(i) as level, timestamp '2024-01-01' + i * "
                            "interval '7 s' as taken from generate_series(1, 200000) i", "vacuum analyze reading"])
        for work, sql in KERNELS.items():
            took = medians([functools.partial(client.seconds, [sql]) for client in clients])
            yield ratio(f"{work}: 200,000 values, against PostgreSQL", took[0] * 1e3, took[1] * 1e3, "ms", None)


if __name__ == "__main__":
    main((frozen_rows, partitions, kernels), "Frozen rows, partitions and kernels", "cliffs",
         f"The frozen table has {ROWS:,} rows of 500 bytes, ten times the pool of {SMALL_POOL_MB} MB. RustDB reads "
         "what is missing from the disk, PostgreSQL 15 from the system's cache.\nTimes are CPU time: of RustDB's whole "
         "process, and of PostgreSQL's backend alone. Freezing and DDL run once, the rest are medians of five turns;")
