#!/usr/bin/python3
"""Measures PL/pgSQL, triggers, jsonb, GIN, ICU and long values beside PostgreSQL, and writes bench/reports/FEATURES.md.

    bench/features.py BUILD_FOLDER [--only TEXT]
"""
import contextlib
import functools
import pathlib
from collections.abc import Iterator
from typing import Any

from harness.figures import Figure, main, medians
from harness.systems import PostgreSQL, RustDB, System, timed_query

TURNS = 3

WORDS = """
create table word as
select i, substr(translate(md5(i::text), '0123456789', 'eéinorstuä'), 1, 3 + i % 7) as w
from generate_series(0, 4999) i;
alter table word add primary key (i)"""


def prose(count: int, salt: str) -> str:
    """SQL for a text of so many words, of which a few are frequent and most are rare."""
    chosen = f"floor(power(5000, (hashtext(({salt} * 1000 + n)::text) & 65535) / 65536.0::float8))::int"
    return f"(select string_agg(w, ' ' order by n) from generate_series(1, {count}) n join word on i = {chosen})"


EVENTS = f"""
create table event as
select id, jsonb_build_object('kind', 'kind ' || id % 50, 'user', jsonb_build_object('id', id % 20000, 'plan', id % 3),
                              'amount', id % 1000, 'tags', jsonb_build_array('t' || id % 100, 'u' || id % 777),
                              'note', md5(id::text)) as doc,
       to_tsvector('english', {prose(10, "id")}) as words
from generate_series(1, 200000) id"""


@contextlib.contextmanager
def both(build: pathlib.Path, *setup: str) -> Iterator[list[System]]:
    with RustDB(build / "rustdb") as ours, PostgreSQL() as theirs:
        for db in ours, theirs:
            db.do(*setup)
            db.settle()
        yield [ours, theirs]


def compared(systems: list[System], work: str, aim: float, sql: str, before: str = "") -> Figure:
    """The CPU time of one statement. Both systems must give the same rows."""
    answers: list[Any] = []

    def cost(db: System) -> float:
        if before:
            db.do(before, "checkpoint")
        rows, _, seconds = timed_query(db, sql)
        answers.append(rows)
        return float(seconds)
    ours, theirs = medians([functools.partial(cost, db) for db in systems], TURNS)
    if any(rows != answers[0] for rows in answers):
        raise RuntimeError(f"the answers to {sql} differ: {answers[:2]}")
    return Figure(work, f"{ours / theirs:.2f} x ({ours * 1000:,.0f} and {theirs * 1000:,.0f} ms)", f"at most {aim:g} x",
                  ours <= aim * theirs)


def plpgsql_loop(build: pathlib.Path) -> Iterator[Figure]:
    function = """
        create function spin(n int) returns bigint language plpgsql as $$
        declare total bigint := 0;
        begin
            for i in 1..n loop
                if i % 3 = 0 then total := total + i; else total := total - 1; end if;
            end loop;
            return total;
        end $$"""
    with both(build, function) as systems:
        yield compared(systems, "a PL/pgSQL loop of 3 million turns with a condition and a sum", 0.7,
                       "select spin(3000000)")


def audit_trigger(build: pathlib.Path) -> Iterator[Figure]:
    schema = """
        create table account (id int, balance int);
        create table audit (account int, operation text, balance int, at timestamptz);
        create function note() returns trigger language plpgsql as $$
        begin insert into audit values (new.id, tg_op, new.balance, now()); return null; end $$;
        create trigger noted after insert on account for each row execute function note()"""
    with both(build, schema) as systems:
        yield compared(systems, "inserting a million rows under an audit trigger", 0.7,
                       "insert into account select i, i % 1000 from generate_series(1, 1000000) i",
                       "truncate account, audit")


def jsonb_and_gin(build: pathlib.Path) -> Iterator[Figure]:
    with both(build, WORDS, EVENTS) as systems:
        yield compared(systems, "jsonb: extracting two fields of 200,000 documents", 0.7,
                       "select sum((doc ->> 'amount')::int), max(doc -> 'user' ->> 'id') from event")
        yield compared(systems, "jsonb: containment in them, without an index", 0.7,
                       """select count(*) from event where doc @> '{"user": {"plan": 1}, "tags": ["t7"]}'""")
        for column, what in ("doc", "the documents"), ("words", "their tsvectors of 10 words"):
            yield compared(systems, f"building a GIN index of {what}", 0.7,
                           f"create index event_{column} on event using gin ({column})",
                           f"drop index if exists event_{column}")
        for db in systems:
            db.settle()
        yield compared(systems, "GIN: 2,000 searches by containment", 0.7, """
            select sum((select count(*) from event
                        where doc @> jsonb_build_object('tags', jsonb_build_array('t' || i % 100, 'u' || i % 777))))
            from generate_series(1, 2000) i""")
        yield compared(systems, "GIN: 2,000 searches for two words", 0.7, """
            select sum((select count(*) from event where words @@ plainto_tsquery('english', a.w || ' ' || b.w)))
            from word a join word b on b.i = a.i % 100 + 10 where a.i between 100 and 2099""")


def icu_sort(build: pathlib.Path) -> Iterator[Figure]:
    names = "create table name as select a.w || ' ' || b.w as n from word a, word b where b.i < 100"
    with both(build, WORDS, names) as systems:
        yield compared(systems, "sorting 500,000 names in German by ICU", 1,
                       'select n from name order by n collate "de-x-icu" offset 499999')


def long_values(build: pathlib.Path) -> Iterator[Figure]:
    kinds = {"JSON documents of 2.2 kB with 25 like objects": """(
                 select jsonb_agg(jsonb_build_object('sku', id * 31 + n, 'status', 'shipped', 'quantity', n % 4,
                                                     'warehouse', 'north-' || (id + n) % 9))
                 from generate_series(1, 25) n)""",
             "texts of 6 kB": prose(900, "id")}
    with both(build, WORDS) as systems:
        for kind, value in kinds.items():
            for db in systems:
                db.do("drop table if exists t",
                      f"create table t as select id, {value} v from generate_series(1, 10000) id")
            ours, theirs = (int(timed_query(db, f"select {size}('t')")[0][0][0]) / 1e6
                            for db, size in zip(systems, ("rustdb_disk_size", "pg_table_size"), strict=True))
            yield Figure(f"10,000 {kind}, on disk", f"{ours / theirs:.2f} x ({ours:.1f} and {theirs:.1f} MB)",
                         "at most 1.2 x", ours <= 1.2 * theirs)


if __name__ == "__main__":
    main((plpgsql_loop, audit_trigger, jsonb_and_gin, icu_sort, long_values),
         "Functions, documents, search and collations", "features",
         f"Times are the server's CPU time for one statement beside PostgreSQL 15's, as medians of {TURNS} turns;")
