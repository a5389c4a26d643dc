#!/usr/bin/python3
"""Compares postgres_fdw with PostgreSQL's wrapper. Writes bench/reports/FOREIGN.md.

    bench/foreign.py BUILD_FOLDER --postgresql FOLDER [--only TEXT]

With --only it prints the figures of the works whose names contain the text, and writes nothing.
"""
import argparse
import functools
import os
import pathlib
import time
from dataclasses import dataclass

from harness import REPORTS
from harness.figures import medians
from harness.systems import PostgreSQL18, RustDB, System, thread_seconds

ROWS, TURNS = 500_000, 5

METHOD = """\
Written by `make bench-foreign{how}` on {date}, on two processors with a load average of {load:.0f}.
A time is the CPU time of the local and the remote server together, for one statement, as the median of {turns} turns.
Both wrappers have their default options, and the foreign table is analyzed. It has {rows:,} rows, a primary key and an
index on `customer`. The ratios are to PostgreSQL 18 reading PostgreSQL 18, and the target is at most 1.
[foreign.py](../foreign.py) has the statements. For an aggregate, or a scan without an index, both wrappers send the
same query and the remote server does nearly all the work, so the ratio for reading PostgreSQL varies around 1.
"""

REMOTE = f"""
create table orders (id int primary key, customer int, amount numeric(9, 2), day date, note text);
insert into orders select i, i::bigint * 7919 % 50000, i % 9973 / 10.0, date '2020-01-01' + i % 2000, md5(i::text)
    from generate_series(1, {ROWS}) i;
create index on orders (customer);
create table copies (like orders)"""

LOCAL = """
create schema {schema};
set search_path = {schema};
create server {schema} foreign data wrapper postgres_fdw
    options (host '127.0.0.1', port '{port}', dbname 'postgres', application_name '{schema}');
create user mapping for postgres server {schema} options (user 'postgres');
import foreign schema public limit to (orders, copies) from server {schema} into {schema};
create foreign table batches (id int, customer int, amount numeric(9, 2), day date, note text) server {schema}
    options (schema_name 'public', table_name 'copies', batch_size '500');
create table few as select i * 997 id from generate_series(1, 50) i;
create table many as select i * 23 id from generate_series(1, 20000) i;
create table new as select * from orders where id <= 20000;
analyze orders, few, many, new"""


@dataclass
class Work:
    name: str
    sql: str
    repeats: int = 1


WORKS = [
    Work("all columns", "select count(o) from (select * from orders offset random()::int * 0) o"),
    Work("one column", "select sum(id) from orders where random() < 2"),
    Work("condition on the key", "select * from orders where id = 4711", 500),
    Work("condition without an index", "select * from orders where note like 'abc%' and day > '2021-01-01'"),
    Work("join with 50 keys", "select max(note) from few join orders using (id)"),
    Work("join with 20,000 keys", "select max(note) from many join orders using (id)"),
    Work("subquery for each of 50 keys", "select (select max(amount) from orders where customer = few.id) from few", 5),
    Work("order", "select id, day from orders where id <= 100000 order by day, id"),
    Work("order and `LIMIT`, by an index", "select * from orders order by id desc limit 10", 500),
    Work("order and `LIMIT`, without one", "select * from orders order by amount, id limit 10"),
    Work("aggregates", "select count(*), sum(amount), max(day) from orders"),
    Work("aggregates of 2,000 groups", "select day, count(*), sum(amount) from orders group by day order by day"),
    Work("update by the key", "update orders set note = note where id = 4711", 300),
    Work("insert of 2,000 rows", "insert into copies select * from new where id <= 2000"),
    Work("insert of 20,000 rows, `batch_size` 500", "insert into batches select * from new"),
]


class Pair:
    """A session of a local server that has foreign tables on a remote one."""

    def __init__(self, local: System, remote: System, schema: str) -> None:
        self.session = local.session()
        self.session.query("create extension if not exists postgres_fdw")
        self.session.query(LOCAL.format(schema=schema, port=remote.port))
        self.session.query("select from orders limit 1")  # opens the connection that all works use
        self.processes = [local.statement_process(self.session), self.remote_process(remote, schema)]

    @staticmethod
    def remote_process(remote: System, name: str) -> int:
        if isinstance(remote, RustDB):
            return int(remote.pid())
        c = remote.connect()
        pid = c.query(f"select pid from pg_stat_activity where application_name = '{name}'")[-1].rows[0][0]
        c.close()
        return int(pid)

    def answer(self, work: Work) -> list[str]:
        return sorted(map(str, self.session.query(work.sql)[-1].rows))

    def seconds(self, work: Work) -> float:
        before = sum(map(thread_seconds, self.processes))
        for _ in range(work.repeats):
            self.session.query(work.sql)
        return float(sum(map(thread_seconds, self.processes)) - before) / work.repeats


def compare(work: Work, pairs: list[Pair]) -> str:
    answers = [pair.answer(work) for pair in pairs]
    assert all(answer == answers[0] for answer in answers), f"{work.name}: the answers differ"
    theirs, *ours = medians([functools.partial(pair.seconds, work) for pair in pairs], TURNS)
    ratios = [f"{seconds / theirs:.2f}" if seconds <= theirs else f"**{seconds / theirs:.2f}**" for seconds in ours]
    return f"| {work.name} | {theirs * 1e3:,.2f} ms | {' | '.join(ratios)} |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=pathlib.Path)
    parser.add_argument("--postgresql", required=True, help="an installation of PostgreSQL 18")
    parser.add_argument("--only", default="", help="the works whose names contain this")
    options = parser.parse_args()
    os.sched_setaffinity(0, sorted(os.sched_getaffinity(0))[:2])
    lines = ["# postgres_fdw beside PostgreSQL's", "",
             METHOD.format(how="" if options.build.name == "optimized" else " OPTIMIZE=no", date=time.strftime("%F"),
                           load=os.getloadavg()[0], turns=TURNS, rows=ROWS),
             "| work | PostgreSQL | RustDB reading PostgreSQL | RustDB reading RustDB |",
             "| --- | ---: | ---: | ---: |"]
    with (RustDB(options.build / "rustdb") as ours, RustDB(options.build / "rustdb") as our_remote,
          PostgreSQL18(options.postgresql) as theirs, PostgreSQL18(options.postgresql) as their_remote):
        for remote in our_remote, their_remote:
            remote.do("alter database postgres set max_parallel_workers_per_gather = 0", REMOTE)
            remote.settle()
        their_remote.do("alter database postgres set jit = off")
        pairs = [Pair(theirs, their_remote, "theirs"), Pair(ours, their_remote, "mixed"),
                 Pair(ours, our_remote, "ours")]
        for work in (w for w in WORKS if options.only in w.name):
            lines.append(compare(work, pairs))
            print(lines[-1], flush=True)
    if not options.only:
        (REPORTS / "FOREIGN.md").write_text("\n".join(lines) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
