#!/usr/bin/python3
"""Random statements through foreign tables must give what they give on the table itself.

    tests/sql/random_foreign.py PROGRAM [--seed N] [--statements N]

The same rows are in a local table, in a table of PostgreSQL, in another database of RustDB, and in a partitioned table
with a partition in each of those places. RDB_ORACLE_BIN chooses PostgreSQL's version. Speaks TAP.
"""
import argparse
import random

import oracle
import server
import tap
from pgwire import PgError

COLUMNS = "id int, k smallint, b bigint, n numeric(8, 2), x float8, s text, v varchar(6), c char(3), d date," \
          " at timestamptz, f bool, a int[], j jsonb, u uuid, y bytea"
ROWS = r"""select i, nullif(i % 7, 6), (i * 7919 % 101)::bigint * 100000000, nullif(i % 23, 3) / 4.0, (i % 17) / 8.0,
    (array['', 'a', 'B', 'it''s', 'a\b',
    'é"{', 'a b', null])[1 + i % 8] || case when i % 3 = 0 then i::text else '' end,
    nullif('v' || i % 5, 'v0'), (array['a', 'ab ', null])[1 + i % 3], date '2020-02-20' + nullif(i % 20, 1),
    timestamptz '2020-03-28 12:00+01' + i * interval '37 min', nullif(i % 3, 2) = 0, array[i % 4, nullif(i % 5, 0)],
    jsonb_build_object('p', i % 3, 'q', 'w' || i % 4), md5((i % 9)::text)::uuid,
    decode(lpad(to_hex(i % 6), 4, '0'), 'hex')
    from generate_series(1, 600) i"""
TABLES = ["on_postgres", "on_rustdb", "spread"]
NUMBERS = ["t.id", "t.k", "t.b", "t.n", "t.x", "t.a[1]", "t.a[2]", "length(t.s)", "(t.j ->> 'p')::int",
           "t.d - date '2020-01-01'",
           "extract(day from t.d)"]
TEXTS = ["t.s", "t.v", "t.c", "t.j ->> 'q'", "t.k::text"]
TEXT_VALUES = ["''", "'a'", "'v2'", "'it''s'", r"'a\b'", "'w1'", "'ab'", "(select min(s) from near)", "null::text"]
OTHERS = ["t.d", "t.at", "t.f", "t.a", "t.u", "t.y", "t.j"]
KEYS = ["id", "k", "b", "n", "s", "v", "c", "d", "at", "u", "y", "x"]
SETTINGS = ["reset all", "set datestyle = 'SQL, DMY'; set timezone = 'Asia/Kolkata'; set extra_float_digits = 0",
            "set debug_execution = small_vectors", "set enable_hashagg = off", "set enable_hashjoin = off",
            "set debug_execution = files", "set plan_cache_mode = force_generic_plan; set bytea_output = escape"]


class Maker:
    def __init__(self, seed):
        self.random = random.Random(seed)

    def pick(self, *choices):
        choice = self.random.choice(choices)
        return choice() if callable(choice) else choice

    def small(self):
        return self.pick(lambda: str(self.random.randrange(9)), lambda: str(self.random.randrange(600)), "(-1)", "2.5",
                         "(select count(*) from near)", "null::int")

    def number(self, depth=2):
        if depth == 0 or self.random.random() < 0.5:
            return self.pick(*NUMBERS)
        a, b = self.number(depth - 1), self.pick(self.small, lambda: self.number(depth - 1))
        return self.pick(f"(({a}) + ({b}))", f"(({a}) - ({b}))", f"coalesce({a}, {b})", f"greatest({a}, {b})",
                         f"abs({a})",
                         f"nullif({a}, {b})", f"(- ({a}))", f"here({a})",
                         lambda: f"case when {self.condition(0)} then {a} else {b} end",
                         f"case t.k when 1 then {a} when 2 then {b} end")

    def text(self):
        a = self.pick(*TEXTS)
        return self.pick(a, a, f"upper({a})", f"(({a}) || {self.pick(*TEXT_VALUES)})", f"substring({a} from 2)",
                         f"coalesce({a}, 'z')", f"trim(both 'a' from {a})", f'({a}) collate "C"')

    def condition(self, depth=2):
        if depth > 0 and self.random.random() < 0.4:
            a, b = self.condition(depth - 1), self.condition(depth - 1)
            return self.pick(f"({a} and {b})", f"({a} or {b})", f"not ({a})", f"({a}) is not true")
        sign = self.pick("=", "<>", "<", ">=", "is distinct from")
        return self.pick(
            lambda: f"({self.number(1)}) {sign} {self.small()}",
            lambda: f"({self.number(1)}) {sign} ({self.number(1)})",
            lambda: f"({self.text()}) {sign} {self.pick(*TEXT_VALUES)}", lambda: f"({self.text()}) like 'a%'",
            lambda: f"({self.pick(*NUMBERS, *TEXTS, *OTHERS)}) is null", lambda: f"t.k in (1, {self.small()}, 4)",
            lambda: f"t.id between {self.small()} and 400", "t.f", "t.v not in ('v1', 'v2')", "t.a && '{1}'",
            f"t.d {sign} '2020-03-01'", f"t.at {sign} '2020-04-03 10:00'", "t.at > now() - interval '100 years'",
            "t.at::date = t.d + 30", """t.j @> '{"p": 1}'""", r"t.y > '\x0002'", r"t.s ~ '^\w\d+$'",
            "(t.k, t.id) > (3, 200)",
            "t.k = any (array(select k from near))", "exists (select from near where near.k = t.k and near.id < 90)",
            "t.id not in (select id from near)", "t.s in (select s from near)",
            "date_bin('2 days', t.at, '2020-01-01Z') < t.at")

    def where(self):
        return self.pick("", lambda: f"where {self.condition()}",
                         lambda: f"where {self.condition()} and {self.condition()}")

    def value(self):
        return self.pick(self.number, self.text, lambda: self.pick(*OTHERS))

    def direction(self):
        return self.pick("", " desc", " nulls first", " desc nulls last")

    def limit(self):
        return self.pick("", "limit 7", "limit 150 offset 3", "offset 590", "limit (select 4)", "limit 0", "limit null")

    def aggregate(self):
        exact = self.pick("t.id", "t.k", "t.b", "t.n", "t.k * t.n")
        call = self.pick("count(*)", f"sum({exact})", f"avg({exact})", lambda: f"count(distinct {self.value()})",
                         lambda: f"min({self.pick(self.text, exact, 't.d', 't.at')})", f"max({exact})", "bool_and(t.f)",
                         "array_agg(t.k order by t.id)", "string_agg(t.s, ',' order by t.id desc)",
                         "percentile_disc(0.5) within group (order by t.id)")
        return call + self.pick("", "", lambda: f" filter (where {self.condition(0)})")

    def query(self):
        """Returns a query with @ for the table, and whether it orders all its rows."""
        key = self.pick(*KEYS)
        join = self.pick("join", "left join", "right join", "full join")
        plain = self.pick("t.k", "t.v", "t.f", "t.d", "t.k % 2", "upper(t.v)")
        return self.pick(
            lambda: (f"select {self.value()}, {self.value()} from @ t {self.where()}", False),
            lambda: (f"select {self.value()}, t.id from @ t {self.where()}"
                     f" order by {self.value()}{self.direction()}, t.id"
                     f" {self.limit()} {self.pick('', '', 'for update', 'for share skip locked')}", True),
            lambda: (f"select {self.aggregate()}, {self.aggregate()} from @ t {self.where()}", True),
            lambda: (f"select {plain}, {self.aggregate()}, count(*) from @ t {self.where()} group by 1"
                     f" {self.pick('', 'having count(*) > 20', 'having here(sum(t.id)) > 900')}"
                     f" order by {self.pick('', '3 desc, ')}1{self.direction()} {self.limit()}", True),
            lambda: (f"select near.id, t.id from near {join} @ t on near.{key} = t.{key} {self.where()}", False),
            lambda: (f"select n.id, t.id from near n {join} (select * from @ t {self.where()}) t on n.id = t.k"
                     " and n.f", False),
            lambda: (f"select n.id, (select {self.aggregate()} from @ t where t.{key} = n.{key}) from near n", False),
            lambda: ("select n.id, l.id from near n, lateral (select t.id from @ t where t.k = n.k"
                     f" and {self.condition(1)}"
                     " order by t.id desc limit 2) l", False),
            lambda: (f"select n.id from near n where {self.pick('', 'not')} exists (select from @ t"
                     f" where t.{key} = n.{key}"
                     f" and {self.condition(1)})", False),
            lambda: (f"select t.id, o.id from @ t join @ o on o.id = t.k {self.where()}", False),
            lambda: (f"select count(*), sum(id) from (select t.id from @ t {self.where()}"
                     f" order by t.id {self.limit()}) t"
                     " where id > 2", True),
            lambda: (f"select distinct on (t.k) t.k, t from @ t {self.where()} order by t.k, t.id desc", True),
            lambda: (f"select t.id, sum(t.n) over (partition by t.k order by t.id) from @ t {self.where()}", False),
            lambda: (f"select t.k, t.f, count(*) from @ t {self.where()} group by rollup (1, 2)", False))

    def change(self):
        returning = self.pick("", "returning t.*", lambda: f"returning {self.value()}", "returning 1")
        values = self.pick(lambda: f"x = {self.number()}", lambda: f"s = {self.text()}, f = {self.condition(1)}",
                           "v = t.s", "a[2] = t.k, n = t.n / 3", "d = t.d + 1, at = '2021-01-01'", "k = null, j = '[]'")
        return self.pick(
            lambda: f"update @ t set {values} {self.where()} {returning}",
            lambda: f"update @ t set {values} from near where near.k = t.k and {self.condition(1)} {returning}",
            lambda: f"delete from @ t {self.where()} {returning}",
            lambda: f"delete from @ t using near where near.s = t.s and {self.condition(1)} {returning}",
            lambda: f"insert into @ as t select * from {self.pick('@', 'plain')} t {self.where()} {returning}",
            lambda: f"with gone as (delete from @ t {self.where()} returning t.id) select count(*), sum(id) from gone")


def outcome(c, sql, is_ordered=False):
    try:
        result = c.query(sql)[-1]
    except PgError as e:
        return e.sqlstate
    return result.tag, result.rows if is_ordered else sorted(map(repr, result.rows))


def compare(c, sql, run):
    wanted = run(c, sql.replace("@ ", "plain "))
    for table in TABLES:
        found = run(c, sql.replace("@ ", table + " "))
        assert found == wanted, f"{table}: {sql}\nfound {str(found)[:300]}\nwanted {str(wanted)[:300]}"
    return not isinstance(wanted, str)


def queries_agree():
    maker, c = Maker(ARGUMENTS.seed), LOCAL.connect()
    n_answered = 0
    for _ in range(ARGUMENTS.statements):
        c.query(f"reset all; {maker.pick(*SETTINGS)}")
        sql, is_ordered = maker.query()
        n_answered += compare(c, sql, lambda c, text: outcome(c, text, is_ordered))
    assert n_answered > 0.8 * ARGUMENTS.statements, n_answered


def change_and_undo(c, sql):
    table = next((name for name in TABLES if name in sql), "plain")
    c.query("begin")
    found = outcome(c, sql)
    after = isinstance(found, str) or outcome(c, f"select * from {table}")
    c.query("rollback")
    return found if after is True else (found, after)


def changes_agree():
    maker, c = Maker(ARGUMENTS.seed), LOCAL.connect()
    n_done = 0
    for _ in range(ARGUMENTS.statements // 6):
        c.query(f"reset all; {maker.pick(*SETTINGS)}")
        n_done += compare(c, maker.change(), change_and_undo)
    assert n_done > 0.1 * ARGUMENTS.statements, n_done


def create_tables():
    LOCAL.connect().query("create database far")
    for remote in oracle.connect(), LOCAL.connect(database="far"):
        remote.query(f"drop table if exists whole, part; create table whole ({COLUMNS}); create index on whole (k);"
                     f" create table part ({COLUMNS}) partition by hash (id)")
        for i in range(2):
            remote.query(f"create table part{i} partition of part for values with (modulus 2, remainder {i})")
    LOCAL.connect().query(f"""
        create extension postgres_fdw;
        create server pg foreign data wrapper postgres_fdw options (host '{oracle.HOST}', port '{oracle.PORT}');
        create server rdb foreign data wrapper postgres_fdw
            options (host '127.0.0.1', port '{LOCAL.port}', dbname 'far', batch_size '7', fetch_size '250');
        create user mapping for public server pg; create user mapping for public server rdb;
        create function here(anyelement) returns anyelement language plpgsql immutable as 'begin return $1; end';
        create table plain ({COLUMNS}); insert into plain {ROWS};
        create table near as select * from plain where id % 29 = 0; analyze near;
        create foreign table on_postgres ({COLUMNS}) server pg options (table_name 'whole');
        create foreign table on_rustdb ({COLUMNS}) server rdb options (table_name 'whole');
        create table spread ({COLUMNS}) partition by range (id);
        create table spread0 partition of spread for values from (0) to (200);
        create foreign table spread1 partition of spread for values from (200) to (400) server pg
        options (table_name 'part');
        create foreign table spread2 partition of spread default server rdb options (table_name 'part');
        insert into on_postgres table plain; insert into on_rustdb table plain; insert into spread table plain;
        analyze on_rustdb, spread""")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--statements", type=int, default=400)
    ARGUMENTS = parser.parse_args()
    with server.Server(ARGUMENTS.program) as LOCAL:
        create_tables()
        tap.run(queries_agree, changes_agree)
