"""Conditions on later keys of a B+tree: tests on index entries, and skip scans.

    tests/wire/test_later_keys.py PROGRAM [SEED]
"""
import random
import re
import sys

import server
import tap
from pgwire import PgError

TEXTS = ["''", "'a'", "'ab'", "'A b'", "'é'"]
WIDENED = "int8"  # begins as int2, so that the index has keys of both widths
VALUES = {
    "int": ["-2147483648", "-1", "0", "255", "2147483647"],
    WIDENED: ["-32768", "32767", "0", "-5000000000", "32768"],
    "bool": ["false", "true"],
    "float4": ["'-Infinity'", "0", "1.5", "'NaN'"],
    "numeric": ["'-Infinity'", "-1e256", "-2.5", "0", "1e-256", "100", "'NaN'"],
    "interval": ["'-1 day'", "'0'", "'1 year'"],
    "bytea": [r"'\x'", r"'\x00'", r"'\x0001'", r"'\xff'", r"'\xfffe00'"],
    "uuid": [f"'{digit * 32}'" for digit in "07f"],
    "mood": ["'sad'", "'fine'", "'glad'"],
    "char(3)": TEXTS,
    "name": TEXTS,
    'text collate "C"': TEXTS,
    'text collate "en-x-icu"': TEXTS,
    "text collate english": TEXTS,
    "text collate caseless": TEXTS,
    "varchar": ["'a'", "'z'", "repeat('m', 3990)", "repeat('m', 5000)", "repeat('m', 5000) || 'a'"],
    "int[]": ["'{}'", "'{0}'", "'{0,1}'"],  # The end of its key is not known.
}
SCHEMA = """
create type mood as enum ('sad', 'fine', 'glad');
create collation english (locale = 'en_US.utf8');
create collation caseless (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
create table t (kind text, id int, actor int, note text) with (autovacuum_enabled = off);
insert into t select nullif('k' || i % 4, 'k3'), i, i % 1000, 'n' from generate_series(1, 30000) i;
create index on t (kind, actor); create index on t (id, note, actor);
analyze t"""
BY_INDEX = "set local enable_seqscan = off; set local enable_sort = off"
BY_PAGES = "set local enable_indexscan = off; set local enable_bitmapscan = off"
dice = random.Random(int(sys.argv[2]) if sys.argv[2:] else 1)


def rows_of(sql):
    return c.query(f"begin; {sql}; rollback")[-2].rows


def plan_of(sql, before="select"):
    return b"\n".join(row[0] for row in rows_of(f"{before}; explain (analyze, buffers, timing off) {sql}")).decode()


def literal(kind, value):
    return f"({value})::{kind.split()[0]}"


def fill(kinds, first, n_values):
    def column(kind):
        values = [literal(kind, value) for value in VALUES[kind][:n_values]]
        arms = " ".join(f"when {i} then {value}" for i, value in enumerate(values))
        return f"case abs(hashint4(i + {dice.randrange(10**6)})) % {len(values) + 1} {arms} end"

    last = first + (60 if "varchar" in kinds else 500)
    return f"insert into r select i, {', '.join(map(column, kinds))} from generate_series({first}, {last}) i"


def condition(name, kind):
    x, y = (literal(kind, dice.choice(VALUES[kind])) for _ in range(2))
    tests = [f"{sign} {x}" for sign in ("=", "=", "<", "<=", ">", ">=")]
    tests += [f"in ({x}, null, {y})", f"between {x} and {y}", "is null", "is not null", f"= (select nullif({x}, {y}))"]
    tests += ["like 'a%'"] * (kind.endswith('"C"') * 3) + ["< 0.5", "> 5000000000"] * (kind == "int")
    return f"{name} {dice.choice(tests)}"


def query(kinds, directions):
    def conditions():
        names = dice.choice(["b", "b", "c", "bc", "ab", "ac", "abc"])
        return " and ".join(condition(name, kinds["abc".index(name)]) for name in names)

    rest = f"from r where {conditions()}"
    ordered = f"select a, b, c {rest} order by {order(directions, dice.random() < .5)}"
    return dice.choice([ordered, ordered, f"{ordered} limit {dice.randrange(1, 40)}",
                        f"select count(*), sum(id) {rest}", f"select count(*), sum(id) {rest} or {conditions()}",
                        f"select (select sum(id) {rest} and c in (o.c, null)) from r o where id < 4 order by id"])


def order(directions, backward=False):
    return ", ".join(f"{name} {'desc' if desc != backward else 'asc'} nulls {'first' if first != backward else 'last'}"
                     for name, (desc, first) in zip("abc", directions))


def each_type_gives_the_rows_of_a_sequential_scan():
    for kinds in zip(*(dice.sample(list(VALUES), len(VALUES)) for _ in "abc")):
        directions = [(dice.random() < .5, dice.random() < .5) for _ in kinds]
        columns = ", ".join(f"{name} {'int2' if kind == WIDENED else kind}" for name, kind in zip("abc", kinds))
        c.query(f"create table r (id int, {columns}); {fill(kinds, 1, 3)}; create index on r ({order(directions)})")
        if WIDENED in kinds:
            c.query("alter table r " + ", ".join(f"alter {n} type int8" for n, k in zip("abc", kinds) if k == WIDENED))
        c.query(f"{fill(kinds, 1000, 9)}; delete from r where id % 9 = 0")
        c.query(dice.choice(["vacuum r", "vacuum freeze r", "analyze r"]))
        for sql in (query(kinds, directions) for _ in range(20)):
            assert rows_of(f"{BY_INDEX}; {sql}") == rows_of(f"{BY_PAGES}; {sql}"), (kinds, directions, sql)
        c.query("drop table r")


def rows_are_fetched_only_for_entries_that_pass():
    for rest in "actor = 7 order by id desc limit 5", "id < 3000 and actor in (7, 9)", "id < 3000 and note < 'n'":
        plan = plan_of(f"select * from t where {rest}", "drop index t_kind_actor_idx")
        assert "Index Scan" in plan and "Rows Removed" not in plan, plan


def another_condition_guards_a_value_that_fails():
    assert rows_of("select (select note from t where id = n and actor = v::int) "
                   "from (values (7, '7'), (-1, 'x')) o (n, v)") == [[b"n"], [None]]


def few_leading_values_are_skipped():
    for sql in ("select count(*) from t where actor = 7",
                "select kind from t where actor > 998 order by kind desc",
                "select kind from t where actor is null or id = 5",
                "select kind from generate_series(1, 2) g join t on actor = g"):
        plan = plan_of(sql)
        assert "t_kind_actor_idx" in plan and "Sort" not in plan, plan
        assert int(re.search(r"hit=(\d+)", plan)[1]) < 150, plan
    assert "Seq Scan" in plan_of("select * from t where note = 'x'")


def a_join_gives_up_a_skip_scan_that_meets_many_leading_values():
    plan = plan_of("select note from generate_series(1, 6) g, generate_series(1, 2) h, t where actor = g",
                   "update t set kind = id where id < 20000")
    assert "Changes to Hash Join" in plan, plan


def serializable_notices_rows_in_skipped_parts():
    other = s.connect()
    for direction in "asc", "desc":
        for change in "insert into t values ('k1x', 0, {}, 'n')", "update t set actor = {0} where id = {0}":
            first = dice.randrange(2000, 20000)
            for session, actor in (c, first), (other, first + 1):
                session.query("begin isolation level serializable; set local enable_seqscan = off;"
                              f"select * from t where actor = {actor} order by kind {direction}")
            c.query(change.format(first + 1) + "; commit")
            try:
                other.query(change.format(first) + "; commit")
            except PgError as e:
                assert e.sqlstate == "40001", e
                other.query("rollback")
            else:
                raise AssertionError(f"write skew: {change}, {direction}")


with server.Server(sys.argv[1]) as s:
    c = s.connect()
    c.query(SCHEMA)
    tap.run(each_type_gives_the_rows_of_a_sequential_scan, rows_are_fetched_only_for_entries_that_pass,
            few_leading_values_are_skipped, a_join_gives_up_a_skip_scan_that_meets_many_leading_values,
            another_condition_guards_a_value_that_fails, serializable_notices_rows_in_skipped_parts)
