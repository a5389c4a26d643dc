"""Distributed and reference tables on a single server: their options, their rules, and converting tables.

    tests/shards/test_shard_tables.py PROGRAM
"""
import concurrent.futures
import os
import sys

import server
import tap
from answers import expect, fails, one, start_blocked
from pgwire import Connection, PgError

PROGRAM = os.path.abspath(sys.argv[1])


def fresh(schema: str) -> Connection:
    c = SERVER.connect()
    c.query(f"create schema {schema}; set search_path = {schema}")
    return c


def refused(c: Connection, query: str, words: str) -> None:
    try:
        c.query(query)
    except PgError as e:
        assert e.sqlstate == "0A000" and words in e.fields["M"] and e.fields.get("H"), (query, e.fields)
        return
    raise AssertionError(f"no error: {query}")


def options(table: str) -> str:
    return f"select reloptions from pg_class where oid = '{table}'::regclass"


def options_show_the_placement() -> None:
    c = fresh("options")
    c.query("create table t (k int primary key, v text) with (distributed_by = 'k', fillfactor = 70)")
    expect(c, options("t"), "{fillfactor=70,distributed_by=k,shards=32}")
    c.query('alter table t rename k to "the Key"; alter table t reset (fillfactor); alter table t rename v to w')
    expect(c, options("t"), '{"distributed_by=the Key",shards=32}')
    expect(c, "insert into t values (1, 'a'), (2, 'b'); select count(*) from t", "2")
    expect(c, "create table r (k float8) with (reference); " + options("r"), "{reference=true}")
    expect(c, "create table h (k int) with (reference = off); " + options("h"), "")
    expect(c, "create table l (like t including all); " + options("l"), "")
    expect(c, "create table a with (distributed_by = n, shards = 4) as select 1 n; " + options("a"),
           "{distributed_by=n,shards=4}")
    fails(c, "create table x (k int) with (distributed_by = 'n')", "42703")
    for bad in ("shards = 4", "distributed_by = k, shards = 0", "distributed_by = k, shards = 1025",
                "distributed_by = k, reference"):
        fails(c, f"create table x (k int) with ({bad})", "22023")
    for change in ("t set (shards = 8)", "t reset (distributed_by)", "h set (reference)"):
        refused(c, "alter table " + change, "cannot change parameter")
    refused(c, "create materialized view m with (distributed_by = n) as select 1 n", "only for tables")


def keys_and_tables_must_fit() -> None:
    c = fresh("fit")
    by_k = "with (distributed_by = k)"
    c.query("create domain code as varchar(8); create type mood as enum ('a'); "
            "create collation loose (provider = icu, locale = 'und-u-ks-level2', deterministic = false)")
    for kind in ("code", "mood", "uuid", "numeric(9, 2)", "timestamptz", "char(3)"):
        c.query(f"create table x (k {kind}) {by_k}; drop table x")
    for kind in ("float8", "jsonb", "int[]", "interval", "text collate loose", "int generated always as (1) stored"):
        refused(c, f"create table x (k {kind}) {by_k}", "cannot be a distribution key")
    refused(c, f"create temp table x (k int) {by_k}", "temporary")
    refused(c, "create table x (k int) partition by hash (k) with (reference)", "partitioning")
    c.query(f"create table t (k code, v int) {by_k}; create table plain (k code, v int); "
            "create table parts (k code, v int) partition by list (v)")
    for statement in ("create table x () inherits (t)", f"create table x () inherits (plain) {by_k}",
                      "alter table t inherit plain", "alter table plain inherit t"):
        refused(c, statement, "inheritance")
    refused(c, "alter table parts attach partition t default", "must be distributed as")
    for statement in ("alter table t drop k", "alter table t alter k type text", "drop domain code cascade"):
        refused(c, statement, "the distribution key")
    c.query("alter table t alter v type bigint, add w int; alter table t drop v")
    c.query(f"create schema gone; create table gone.t (k int generated always as identity) {by_k}")
    c.query("drop schema gone cascade")


def unique_keys_contain_the_key() -> None:
    c = fresh("uniques")
    c.query("create extension btree_gist; "
            "create collation loose (provider = icu, locale = 'und-u-ks-level2', deterministic = false)")
    refused(c, "create table t (k text, v int primary key) with (distributed_by = k)", "primary key")
    c.query("create table t (k text, v int, r int4range, unique (v, k)) with (distributed_by = k)")
    for statement in ("alter table t add unique (v)", "create unique index on t (v) include (k)",
                      "create unique index on t (lower(k))", "create unique index on t (k collate loose)",
                      "create unique index concurrently on t (v)", "alter table t add n int unique",
                      "alter table t add exclude using gist (r with &&)",
                      "alter table t add exclude using gist (k with <>, r with &&)"):
        refused(c, statement, "must contain the distribution key")
    c.query("create index on t (v); alter table t add exclude using gist (k with =, r with &&)")


def foreign_keys_stay_in_one_group() -> None:
    c = fresh("foreign_keys")
    c.query("create table home (k int primary key); create table ref (k int primary key) with (reference); "
            "create table p (k bigint, n int, primary key (k, n), unique (k)) with (distributed_by = k)")
    good = ("foreign key (k) references p (k) on delete cascade", "foreign key (n, k) references p (n, k)",
            "foreign key (k, n) references p on delete set null (n)", "foreign key (k) references ref",
            "foreign key (n) references ref on update cascade on delete set null",
            "unique (k, n), foreign key (k, n) references x (k, n)")
    for constraint in good:
        c.query(f"create table x (k int, n int, {constraint}) with (distributed_by = k); drop table x")
    c.query("create table x (k int, n int constraint a references ref, unique (k, n)) with (distributed_by = k)")
    for key, words in (("(n) references p (k)", "cannot reference distributed table"),
                       ("(n, k) references x (k, n)", "cannot reference distributed table"),
                       ("(k) references home", 'cannot reference table "home"'),
                       ("(k, n) references p on delete set null", "ON DELETE"),
                       ("(k) references ref on update cascade", "ON UPDATE")):
        refused(c, f"alter table x add foreign key {key} not valid", words)
    for placement in ("with (distributed_by = k, shards = 8)", "with (reference)", ""):
        refused(c, f"create table y (k int references p (k)) {placement}", "cannot reference")
    refused(c, "create table y (k int references home) with (reference)", "cannot reference")
    c.query("create table y (k int references ref) with (reference)")
    c.query("alter table home add foreign key (k) references ref")


def debug_distribute_finds_a_key() -> None:
    c = fresh("eager")
    c.query("create table home (k int primary key); set debug_distribute = on")
    for columns, key in (("a int, b int, primary key (b, a)", "b"), ("a float8, b text", "b"), ("a json", ""),
                         ("a int primary key, b int unique", ""), ("a int references home", "")):
        expect(c, f"create table x ({columns}); " + options("x"), key and f"{{distributed_by={key},shards=32}}")
        c.query("drop table x")
    expect(c, "create temp table x (k int); " + options("x"), "")


def related_tables_are_converted_together() -> None:
    c = fresh("related")
    notices: list[str] = []
    c.on_notice = lambda fields: notices.append(fields["M"])
    c.query("create table land (id int primary key); create table a (id int primary key, land int references land); "
            "create table b (a bigint references a, n int, primary key (a, n)); "
            "create table c (x int, y bigint, foreign key (y, x) references b); create role guest; "
            "grant usage on schema related to guest")
    fails(c, "set role guest; select rustdb_distribute('a', 'id')", "42501")
    fails(c, "begin read only; select rustdb_distribute('a', 'id')", "25006")
    fails(c, "rollback; select rustdb_distribute('a', 'id', 0)", "22023")
    fails(c, "select rustdb_distribute('a', 'none')", "42703")
    fails(c, "select rustdb_replicate_table('a_pkey')", "42809")
    fails(c, "select rustdb_replicate_table('pg_class')", "42501")
    fails(c, "select rustdb_undistribute(1)", "42P01")
    refused(c, "select rustdb_replicate_table('a')", 'cannot reference table "land"')
    refused(c, "select rustdb_distribute('a', 'land')", "must contain the distribution key")
    notices.clear()
    expect(c, "select rustdb_replicate_table('land'), rustdb_distribute('b', 'a', 8); " + options("c"),
           "{distributed_by=y,shards=8}")
    c.query("select rustdb_distribute('a', 'id', 8)")
    assert [n.split('"')[1] for n in notices] == ["a", "c", "a"] and "skipping" in notices[2], notices
    refused(c, "select rustdb_distribute('a', 'id')", "already")
    refused(c, "select rustdb_undistribute('land')", "cannot reference")
    colocation = "select distinct colocation from rustdb_shards where table_name = '{}'::regclass"
    number = one(c, colocation.format("a"))
    expect(c, "select rustdb_undistribute('c'); " + options("a"), "")
    expect(c, "select rustdb_distribute('a', 'id', 9); " + colocation.format("c"), number)  # the old one has gone


def features_that_need_all_rows_are_refused_in_both_orders() -> None:
    c = SERVER.connect()
    c.query("create database features")
    c = SERVER.connect(database="features")
    c.query("create table t (k int primary key); "
            "create function f() returns trigger language plpgsql as 'begin return null; end'")
    distribute = "select rustdb_distribute('t', 'k')"
    feature = "create trigger g after insert on t referencing new table n execute function f()"
    refused(c, f"{feature}; {distribute}", "transition tables")
    refused(c, f"{distribute}; {feature}", "transition tables")


def concurrent_definitions_cannot_break_the_rules() -> None:
    SERVER.connect().query("create database races")
    first, second = SERVER.connect(database="races"), SERVER.connect(database="races")
    first.query("create table r (k int primary key) with (reference); create table t (k int, r int references r)")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        first.query("begin; select rustdb_undistribute('r')")
        waiting = start_blocked(pool, second, "select rustdb_distribute('t', 'k')", first)
        first.query("commit")
        error = waiting.exception()
        assert isinstance(error, PgError) and error.sqlstate == "0A000", error


with server.Server(PROGRAM) as SERVER:
    tap.run(options_show_the_placement, keys_and_tables_must_fit, unique_keys_contain_the_key,
            foreign_keys_stay_in_one_group, debug_distribute_finds_a_key, related_tables_are_converted_together,
            features_that_need_all_rows_are_refused_in_both_orders, concurrent_definitions_cannot_break_the_rules)
