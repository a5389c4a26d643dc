"""SET as_of: tables as they were. test_past_histories.py compares random histories with a model.

    tests/wire/test_as_of.py PROGRAM
"""
import concurrent.futures
import os
import sys

import server
import tap
from answers import expect, fails, one, rows, wait_until
from pgwire import Connection

PROGRAM = os.path.abspath(sys.argv[1])
KEPT = "with (history = '1 day')"


def fresh(schema: str) -> Connection:
    c = SERVER.connect()
    c.query(f"create schema {schema}; grant usage on schema {schema} to public; set search_path = {schema}")
    return c


def now(c: Connection) -> str:
    return one(c, "select pg_current_wal_insert_lsn()")


def changed_table(c: Connection) -> str:
    """Returns a moment at which t had the rows 1|one, 2|two and 3|three."""
    c.query(f"create table t (k int primary key, v text) {KEPT}")
    c.query("insert into t values (1, 'one'), (2, 'two'), (3, 'three')")
    then = now(c)
    c.query("update t set v = 'uno' where k = 1; delete from t where k = 2")
    c.query("insert into t values (4, 'four')")
    return then


def a_moment_is_a_position_a_time_or_an_interval() -> None:
    c = fresh("moments")
    c.query(f"create table t (k int) {KEPT}")
    c.query("insert into t values (1)")
    position, time = now(c), one(c, "select clock_timestamp()")
    wait_until(lambda: one(c, f"select clock_timestamp() > '{time}'::timestamptz + '2 ms'") == "t", "the clock")
    c.query("insert into t values (2)")
    for moment in (position, time):
        expect(c, f"set as_of = '{moment}'; table t", "1")
    expect(c, "set timezone = 'Asia/Tokyo'; set datestyle = german; table t", "1")
    expect(c, "reset timezone; reset datestyle; set as_of = '-0 s'; select count(*) from t", "2")
    c.query("set as_of = '-5 min'")
    expect(c, "select current_setting('as_of')::timestamptz between now() - '7 min'::interval and now() - "
              "'5 min'::interval", "t")
    fails(c, "table t", "72000")
    expect(c, "set as_of = ''; select count(*) from t", "2")
    for bad in ("soon", "5 min", "2999-01-01", "infinity", "-infinity", "1/2/3/4", "-100000000 years"):
        fails(c, f"set as_of = '{bad}'", "22023", "as_of")
    fails(c, "set as_of = 'FF/0'; table t", "72000")
    fails(c, "set as_of = '0/0'; table t", "72000")


def the_session_is_read_only() -> None:
    c = fresh("read_only")
    then = changed_table(c)
    c.query("create sequence s; create temp table saved (like t)")
    c.query(f"set as_of = '{then}'")
    expect(c, "show transaction_read_only", "on")
    for query in ("insert into t values (9)", "update t set v = ''", "delete from t", "truncate t", "table t for share",
                  "create table u ()", "select nextval('s')", "set transaction read write; insert into t values (9)"):
        fails(c, query, "25006")
    c.query("reset as_of")
    c.query(f"begin; set local as_of = '{then}'; insert into saved select * from t where k = 2; table saved;"
            "reset as_of; insert into t table saved; commit")
    expect(c, "select v from t where k = 2", "two")
    fails(c, f"delete from t; set as_of = '{then}'; table t", "25001")


def every_way_to_read_sees_the_past() -> None:
    c = fresh("ways")
    then = changed_table(c)
    c.query("""create view v as select v from t;
               create function in_sql(int) returns text stable return (select v from t where k = $1);
               create function in_plpgsql(n int) returns text language plpgsql as
                   'begin return (select v from t where k = n); end';
               create function all_rows() returns setof t language sql as 'table t';
               prepare lookup(int) as select v from t where k = $1""")
    ways = ("execute lookup(1)", "select v from t where k = 1", "select in_sql(1)", "select in_plpgsql(1)",
            "select v from all_rows() where k = 1", "select * from v where length(v) = 3 and v <> 'two'",
            "select v from t order by k limit 1", "select b.v from t a left join t b using (k) where a.k = 1",
            "with w as materialized (table t) select v from w where k = 1",
            "select (select v from t where k = n) from (values (1), (1)) x (n) limit 1")
    for moment, wanted in (("", "uno"), (then, "one")) * 2:  # the second round has cached plans
        c.query(f"set as_of = '{moment}'")
        for query in ways * 2:
            expect(c, query, wanted)
    expect(c, "select min(k), max(k), count(*) from t", "1|3|3")
    expect(c, "select count(*) from t", "3")
    expect(c, "select distinct tableoid::regclass from t", "t")
    expect(c, "select count(*) from t where 12 / (k - 4) < 0", "3")  # the present row 4 would divide by zero
    assert sorted(rows(c, "copy t (v) to stdout")) == ["one\n", "three\n", "two\n"]
    fails(c, "select ctid from t", "0A000")
    expect(c, "select count(*) from pg_proc where proname = 'in_sql'", "1")
    c.query("begin; declare held cursor with hold for select v from t order by k; declare plain cursor for table t; "
            "reset as_of")
    expect(c, "move 3 plain; fetch plain")
    expect(c, "commit; fetch all held", "one", "two", "three")
    c.query(f"create function earlier() returns setof t language sql set as_of = '{then}' as 'table t'")
    expect(c, "select k, e.v, t.v from earlier() e full join t using (k) order by k", "1|one|uno", "2|two|",
           "3|three|three", "4||four")
    expect(c, "insert into t select * from earlier() on conflict do nothing returning *", "2|two")


def a_lookup_uses_its_index() -> None:
    c = fresh("lookups")
    c.query(f"create table t (k int primary key, n numeric unique, v int) {KEPT}")
    c.query("insert into t select i, i, i from generate_series(1, 5000) i; analyze t")
    then = now(c)
    c.query("update t set k = k + 10000, v = 0 where k % 2 = 0")
    c.query(f"set as_of = '{then}'")
    expect(c, "explain (costs off) select v from t where k = 2",
           "Past Scan on t", "  ->  Index Scan using t_pkey on t", "        Index Cond: (k = 2)")
    assert "t_n_key" in "".join(rows(c, "explain select v from t where n = 2"))
    expect(c, "select v from t where k in (2, 3, 10002) order by v", "2", "3")
    expect(c, "select sum((select v from t where k = i)) from generate_series(1, 300) i", "45150")
    expect(c, "set work_mem = '64kB'; select count(*), sum(v), max(k) from t", "5000|12502500|5000")
    assert "temp read" in "".join(rows(c, "explain (analyze, buffers) table t"))


def rows_need_no_key_and_no_equality() -> None:
    c = fresh("bags")
    c.query(f"create table t (n numeric, j json, f float8, long text) {KEPT}")
    c.query("insert into t select 1.0, '{}', 0, (select string_agg(md5(i::text), '') from generate_series(1, 900) i) "
            "from generate_series(1, 3)")
    then = now(c)
    c.query("update t set n = 1.00, j = '{ }', f = '-0' where ctid = (select min(ctid) from t); "
            "insert into t select * from t")
    expect(c, f"set as_of = '{then}'; select n, j, f, length(long) from t", *["1.0|{}|0|28800"] * 3)


def columns_are_the_present_ones() -> None:
    c = fresh("columns")
    then = changed_table(c)
    c.query("alter table t add a int default 7, add b text; update t set a = 8, b = 'b'; "
            "alter table t alter b set not null")
    c.query("alter table t rename v to w")
    expect(c, f"set as_of = '{then}'; select * from t where b is null order by k", "1|one|7|", "2|two|7|", "3|three|7|")
    expect(c, "select count(*) from t where b is not null", "0")
    c.query("reset as_of; alter table t drop w; truncate t")
    expect(c, f"set as_of = '{then}'; select * from t order by k", "1|7|", "2|7|", "3|7|")
    c.query("reset as_of; alter table t alter a type text")
    fails(c, f"set as_of = '{then}'; table t", "72000")


def partitions_and_children_go_with_their_table() -> None:
    c = fresh("trees")
    c.query(f"""create table p (k int primary key, v text) partition by range (k) {KEPT};
                create table low partition of p for values from (0) to (10);
                create table high (v text, k int not null); alter table p attach partition high default;
                create table parent (k int) {KEPT}; create table child (extra int) inherits (parent)""")
    c.query("insert into p values (1, 'a'), (11, 'b'); insert into parent values (1); insert into child values (2, 0)")
    then = now(c)
    c.query("update p set k = 12 where k = 1; update parent set k = k + 5")
    expect(c, f"set as_of = '{then}'; select tableoid::regclass, * from p order by k", "low|1|a", "high|11|b")
    expect(c, "select v from p where k = 1 union all select v from p where k = 12", "a")
    expect(c, "table high", "b|11")
    expect(c, "select k from parent order by k", "1", "2")
    expect(c, "select k from only parent", "1")
    c.query("reset as_of; create table later partition of p for values from (20) to (30); "
            "insert into p values (21, 'c')")
    expect(c, f"set as_of = '{then}'; select k from p order by k", "1", "11")
    c.query("reset as_of; drop table high")
    fails(c, f"set as_of = '{then}'; table p", "72000")


def a_table_needs_history_that_reaches_back() -> None:
    c = fresh("windows")
    c.query("create table t (k int); insert into t values (1)")
    before = now(c)
    fails(c, f"set as_of = '{before}'; table t", "55000", "no history")
    c.query("alter table t set (history = '1 s')")
    fails(c, f"set as_of = '{before}'; table t", "72000")
    time = one(c, "select clock_timestamp()")
    wait_until(lambda: one(c, f"select now() > '{time}'::timestamptz + '1 s'") == "t", "the end of the window")
    fails(c, f"set as_of = '{time}'; table t", "72000")


def the_snapshot_does_not_matter() -> None:
    c, other = fresh("snapshots"), SERVER.connect()
    then = changed_table(c)
    c.query("begin isolation level repeatable read; select 1")
    other.query("delete from snapshots.t where k = 3")
    later = now(other)
    other.query("begin; delete from snapshots.t")
    expect(c, f"set as_of = '{then}'; select k from t order by k", "1", "2", "3")
    expect(c, f"set as_of = '{later}'; select k from t order by k", "1", "4")
    other.query("rollback")
    c.query("commit; begin isolation level repeatable read; select 1")
    other.query("truncate snapshots.t")
    fails(c, "table t", "40001")
    expect(c, "rollback; select k from t order by k", "1", "4")


def rights_are_those_of_the_present() -> None:
    c = fresh("rights")
    c.query(f"""create role reader; create table members (team int) {KEPT}; create table t (team int, v text) {KEPT};
                create function teams() returns setof int language plpgsql as 'begin return query table members; end';
                create function is_member(int) returns bool language plpgsql as
                    'begin return $1 in (table members); end';
                create function defined() returns bigint security definer return (select count(*) from members);
                grant select on members, t to reader; alter table t enable row level security;
                create policy p on t using (team in (table members) or is_member(team) or team in (select teams()))""")
    c.query("insert into members values (1), (2); insert into t values (1, 'a'), (2, 'secret')")
    then = now(c)
    c.query("delete from members where team = 2; update t set team = 1, v = 'b'")
    c.query(f"set role reader; set as_of = '{then}'")
    expect(c, "select v from t where 1 / (v <> 'secret')::int = 1", "a")
    expect(c, "select defined(), is_member(2)", "1|t")
    expect(c, "select new ->> 'v' from rustdb_changes('{t}') where op = 'insert'", "a", "b")
    c.query("""reset role; reset as_of;
               alter policy p on t
               using (team::text in (select word from ts_stat('select team::text::tsvector from members')))""")
    fails(c, f"set role reader; set as_of = '{then}'; table t", "0A000")
    c.query("reset role; reset as_of; revoke select on t from reader")
    fails(c, f"set role reader; set as_of = '{then}'; table t", "42501")


def a_function_reads_the_moment_of_its_query() -> None:
    c = fresh("follows")
    then = changed_table(c)
    c.query("""create function has(int) returns bool language plpgsql as 'begin return $1 in (select k from t); end';
               create function had(int, text) returns bool language plpgsql as
                   $$ begin perform set_config('as_of', $2, true); return has($1); end $$""")
    expect(c, f"select set_config('as_of', '{then}', true) is null, has(2)", "f|f")
    expect(c, f"select k, had(k, '{then}'), has(k) from t order by k", "1|t|t", "3|t|t", "4|f|t")
    declare = "begin; declare c cursor for select has(2) from t; move 1 in c"
    expect(c, f"{declare}; set local as_of = '{then}'; fetch 1 from c", "f")
    expect(c, f"rollback; set as_of = '{then}'; {declare}; fetch 1 from c", "t")
    fails(c, "reset as_of; fetch 1 from c", "55000", "as_of has changed")
    c.query("rollback")


def a_deferred_trigger_reads_the_present() -> None:
    c = fresh("triggers")
    then = changed_table(c)
    c.query("""create table u (k int);
               create function exists_in_t() returns trigger language plpgsql as
                   'begin assert new.k in (select k from t); return null; end';
               create constraint trigger checks after insert on u initially deferred for each row execute function
                   exists_in_t()""")
    fails(c, f"begin; insert into u values (2); set local as_of = '{then}'; commit", "P0004")


def a_writer_cannot_move_its_checks_into_the_past() -> None:
    c = fresh("guards")
    then = changed_table(c)
    c.query("""create function in_t(int) returns bool language plpgsql as 'begin return $1 in (select k from t); end';
               create function refuse() returns trigger language plpgsql as 'begin raise exception ''fired''; end';
               create table checked (k int check (in_t(k))); create table plain (k int); create table watched (k int);
               create view guarded as select * from plain where in_t(k) with check option;
               create trigger watches before insert on watched for each row when (not in_t(new.k))
                   execute function refuse()""")
    travels = f"set_config('as_of', '{then}', true) is not null"
    for target, sqlstate in (("checked", "23514"), ("guarded", "44000"), ("watched", "P0001")):
        fails(c, f"insert into {target} select 2 where {travels}", sqlstate)
    c.query("insert into plain values (2)")
    expect(c, f"with moved as materialized (select {travels}) delete from guarded where (table moved) returning k")


def maintenance_keeps_the_past() -> None:
    c = fresh("maintenance")
    then = changed_table(c)
    for statement in ("vacuum t", "reindex table t", "create index concurrently on t (v)", "analyze t"):
        c.query(statement)
        expect(c, f"set as_of = '{then}'; select k from t order by k", "1", "2", "3")
        c.query("reset as_of")
    c.query(f"set as_of = '{then}'")
    c.query("cluster t using t_pkey")
    fails(c, "table t", "72000")
    expect(c, "reset as_of; select k from t order by k", "1", "3", "4")


def writers_do_not_disturb_it() -> None:
    c = fresh("busy")
    c.query(f"create table t (k int primary key, v int) {KEPT}; insert into t select i, 0 from generate_series(0, "
            f"19) i")
    digest = "select sum(v), string_agg(v::text, ',' order by k) from t"

    def transfer(seed: int) -> None:
        writer = SERVER.connect(synchronous_commit="off")
        for i in range(150):
            low, high = (seed + i) % 10, 10 + i * seed % 10
            writer.query(f"update busy.t set v = v - {i} where k = {low}; update busy.t set v = v + {i} "
                         f"where k = {high}")

    seen = {now(c): one(c, digest)}
    with concurrent.futures.ThreadPoolExecutor() as pool:
        writers = [pool.submit(transfer, seed) for seed in (1, 3, 7)]
        while len(seen) < 100 and not all(writer.done() for writer in writers):
            moment = now(c)
            answer = one(c, f"set as_of = '{moment}'; {digest}")
            assert answer.startswith("0|") and seen.setdefault(moment, answer) == answer, (moment, answer)
        for writer in writers:
            writer.result()
    for moment, answer in seen.items():
        expect(c, f"set as_of = '{moment}'; {digest}", answer)


def a_role_can_lag_behind() -> None:
    c = fresh("lag")
    changed_table(c)
    c.query("create role lagging login superuser; alter role lagging set as_of = '-1 hour'")
    lagging = SERVER.connect(user="lagging")
    expect(lagging, "show as_of", "-1 hour")
    fails(lagging, "table lag.t", "72000")
    c.query("create sequence s")
    fails(lagging, "select nextval('lag.s')", "25006")
    expect(SERVER.connect(as_of="2020-01-01 09:00 Asia/Tokyo"), "show as_of", "2020-01-01 00:00:00+00")


with server.Server(PROGRAM) as SERVER:
    tap.run(a_moment_is_a_position_a_time_or_an_interval, the_session_is_read_only, every_way_to_read_sees_the_past,
            a_lookup_uses_its_index, rows_need_no_key_and_no_equality, columns_are_the_present_ones,
            partitions_and_children_go_with_their_table, a_table_needs_history_that_reaches_back,
            the_snapshot_does_not_matter,
            rights_are_those_of_the_present, a_function_reads_the_moment_of_its_query,
            a_deferred_trigger_reads_the_present,
            a_writer_cannot_move_its_checks_into_the_past, maintenance_keeps_the_past,
            writers_do_not_disturb_it, a_role_can_lag_behind)
