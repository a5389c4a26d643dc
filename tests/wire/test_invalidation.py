"""DDL invalidates the plans, routines and cached texts that depend on it, and no others.

    tests/wire/test_invalidation.py PROGRAM

After each kind of DDL, a session with warm caches must answer as a new session does.
"""
import contextlib
import json
import sys
from collections.abc import Callable

import tap
from answers import value, wait_until
from cluster import Cluster
from damage import Directory
from pgwire import Connection, PgError

PROGRAM = sys.argv[1]
TABLE = "create table t (a int) {placed}; insert into t values (1), (2);"
PARSED = "/* by Parse */"
SUM = "(select sum(a) from t)"
SECURED = TABLE + "alter table t enable row level security;"
PARTS = "create table t (a int) partition by list (a); create table p (a int); insert into p values (1);"
ATTACH = "alter table t attach partition p default"
INLINED = "create or replace function f(numeric) returns int language sql as 'select 1';"
COMPILED = "create or replace function f(numeric) returns text language plpgsql immutable as 'begin return 1; end';"
PUT = TABLE + """create function put() returns int language sql as 'insert into t values (default) returning a';
    alter table t alter a set default 3;
    create function g() returns trigger language plpgsql as 'begin new.a = 1; return new; end';"""
TRIGGER = "create trigger g before insert on t for each row execute function g()"

# Objects in the schema back#, an expression that user# evaluates under the path "absent#, front#, back#",
# and DDL that changes its value.
SHADOWS = [  # A prepared statement keeps the old object.
    (TABLE, SUM, "create table front#.t (a int)"),
    (TABLE + "create table front#.u (a int)", SUM, "alter table front#.u rename to t"),
    ("create domain d int", "1.5::d", "create domain front#.d numeric"),
]
CASES = [
    *SHADOWS,
    (TABLE, SUM, "create schema absent# authorization user# create view t as select 9 a"),
    (TABLE, SUM, "alter table t rename a to b"),
    (TABLE, SUM, "truncate t"),
    (TABLE, SUM, "drop table t"),
    (TABLE, SUM, "revoke select on t from public"),
    (TABLE + "revoke all on t from public; grant select (a) on t to user#", SUM, "revoke select (a) on t from user#"),
    (TABLE + "revoke all on t from public; grant pg_read_all_data to user#", SUM, "revoke pg_read_all_data from user#"),
    (TABLE, SUM, "revoke usage on schema back# from public"),
    (TABLE, "(select sum(a) from back#.t)", "revoke usage on schema back# from public"),
    (TABLE, "(select sum(a) from back#.t)", "alter schema back# rename to gone#"),
    (TABLE, "(select t from t where a = 1)", "alter table t add b int"),
    (TABLE, "null::t is null and pg_typeof((null::t).a) is not null", "alter table t rename a to b"),
    (TABLE, SUM, "alter table t enable row level security"),
    (SECURED, SUM, "create policy p on t using (a = 1)"),
    (SECURED + "create policy p on t using (a = 1)", SUM, "alter policy p on t using (a = 2)"),
    (SECURED + "create policy p on t to pg_monitor using (true)", SUM, "grant pg_monitor to user#"),
    (SECURED + "alter role user# bypassrls", SUM, "alter role user# nobypassrls"),
    (SECURED, SUM, "alter table t owner to user#"),
    (PARTS, SUM, ATTACH),
    (PARTS + ATTACH, SUM, "alter table t detach partition p"),
    ("create table t (a int); create table c as select 1 a", SUM, "alter table c inherit t"),
    ("create view t as select 1 a", SUM, "create or replace view t as select 2 a"),
    ("create materialized view t as select 1 a", SUM, "refresh materialized view t with no data"),
    ("create sequence s", "'s'::regclass::oid = 'back#.s'::regclass::oid", "create sequence front#.s"),
    (INLINED, "f(1)", INLINED.replace("1", "2")),
    (INLINED, "f(1)", "create function f(int) returns int return 2"),
    (INLINED, "f(1)", "create function front#.f(numeric) returns int return 2"),
    (INLINED, "f(1)", "revoke execute on function f from public"),
    (INLINED + "create view t as select f(1) a", SUM, INLINED.replace("1", "2")),
    (INLINED + SECURED + "create policy p on t using (a = f(1))", SUM, INLINED.replace("1", "2")),
    (COMPILED, "f(1)", COMPILED.replace("1", "2")),
    (COMPILED + "create function g() returns text language plpgsql immutable as 'begin return f(1); end'", "g()",
     COMPILED.replace("1", "2")),
    (COMPILED, "f(null)", "alter function f strict"),
    (COMPILED, "f(1)", "alter function f rename to g"),
    (COMPILED, "f(1)", "drop function f"),
    (COMPILED, "f(random()::numeric)", "revoke execute on function f from public"),
    (COMPILED.replace("1", "user"), "f(1)", "alter function f security definer"),
    ("create table t (a int); create function f() returns text language plpgsql as"
     " 'declare v t.a%type; begin return pg_typeof(v); end'", "f()", "alter table t alter a type bigint"),
    ("", "length('a'::varchar)", "create function length(varchar) returns int return 7"),
    ("create function f(int, numeric) returns int return 7", "1 + 1.0",
     "create operator + (leftarg = int, rightarg = numeric, function = f)"),
    ("create type e as enum ('a'); create function f(e) returns text return 'b'", "'a'::e::text",
     "create cast (e as text) with function f"),
    ("create type e as enum ('a')", "'a'::e", "alter type e rename value 'a' to 'b'"),
    ("create domain d int", "1::d", "alter domain d add check (value > 1)"),
    ("create type c as (a int)", "to_json(row(1)::c)", "alter type c rename attribute a to b"),
    (PUT, "put()", TRIGGER),
    (PUT + TRIGGER, "put()", "alter table t disable trigger g"),
    (PUT, "put()", "alter table t alter a set default 4"),
    (PUT, "put()", "alter table t add check (a < 3) not valid"),
    (PUT + INLINED + "alter table t add check (f(a) = 1)", "put()", INLINED.replace("1", "2")),
]


class Probe:
    """A session that evaluates an expression by a cached text, a prepared statement, a Parse, and in a function."""

    def __init__(self, connection: Connection, name: str, expression: str) -> None:
        self.c, self.query = connection, f"select ({expression})::text"
        self.c.query(f"set role user{name}; set search_path = absent{name}, front{name}, back{name}")
        self.forms = [self.query, "execute p", PARSED + self.query, f"select public.probe{name}()"]

    def answer(self, sql: str) -> str:
        try:
            return self.parsed(sql) if sql.startswith(PARSED) else str(value(self.c, sql))
        except PgError as e:
            return str(e.sqlstate)

    def parsed(self, sql: str) -> str:
        for kind, body in (b"P", f"\0{sql}\0\0\0".encode()), (b"B", bytes(8)), (b"D", b"P\0"), (b"E", bytes(5)):
            self.c._send(kind, body)
        self.c._send(b"S", b"")
        text = self.c.read_results()[0].rows[0][0]
        return "None" if text is None else str(text.decode())

    def warm(self) -> str:
        self.c.query(f"prepare p as {self.query}")
        (answer,) = {self.answer(form) for form in self.forms * 3}
        return answer


def compare(admin: Connection, connect: Callable[[], Connection], mode: str, step: int = 1, placed: str = "") -> None:
    admin.query("alter default privileges grant all on tables to public;"
                "alter default privileges grant all on schemas to public;"
                "create table if not exists public.ticks (n serial)")

    def settle(reader: Probe) -> None:
        if mode == "follower":
            tick = value(admin, "insert into public.ticks default values returning n")
            wait_until(lambda: reader.answer("select max(n) from public.ticks") == tick, "the follower has the DDL")

    for number, case in list(enumerate(CASES))[::step]:
        name = f"_{mode}{number}"
        setup, expression, ddl = (text.replace("#", name) for text in case)
        admin.query(f"""create role user{name}; create schema front{name}; create schema back{name};
            set search_path = back{name}; {setup.format(placed=placed if "put" not in setup else "")};
            create function public.probe{name}() returns text language plpgsql
                as $$ begin return ({expression})::text; end $$""")
        if mode == "follower" and "put" in setup:
            continue
        with contextlib.closing(connect()) as old, contextlib.closing(connect()) as new:
            wait_until(lambda: value(old, f"select to_regrole('user{name}')"), "the role exists")
            warm = Probe(old, name, expression)
            before = warm.warm()
            if case in SHADOWS:
                warm.forms.remove("execute p")
            as_owner = f"select public.as_owner('back{name}', $ddl${ddl}$ddl$)"
            inside = []
            for form in warm.forms if mode == "own" else []:
                old.query(f"begin; savepoint s; {as_owner}")
                inside.append(warm.answer(form))
                old.query("rollback to s")
                assert warm.answer(form) == before, (ddl, form)
                old.query("rollback")
            if mode == "prepared":
                admin.query(f"begin; {ddl}; prepare transaction 'p'")
                old.query("set lock_timeout = 1")
                assert {warm.answer(form) for form in warm.forms} <= {before, "55P03"}, ddl
                admin.query("commit prepared 'p'")
            else:
                admin.query(ddl)
            settle(warm)
            after = Probe(new, name, expression).answer(warm.query)
            answers = inside + [warm.answer(form) for form in warm.forms]
            assert after != before and set(answers) == {after}, (ddl, before, after, answers)
            assert case not in SHADOWS or mode != "other" or warm.answer("execute p") == before, ddl


def ddl_of_another_session() -> None:
    compare(server.connect(), server.connect, "other")


def own_ddl_and_its_rollback() -> None:
    server.run("""create function as_owner(path text, ddl text) returns void language plpgsql security definer as $$
        declare old text = current_setting('search_path');
        begin perform set_config('search_path', path, true); execute ddl; perform set_config('search_path', old, true);
        end $$""")
    compare(server.connect(), server.connect, "own", 2)


def prepared_ddl() -> None:
    compare(server.connect(), server.connect, "prepared", 3)


def a_temporary_table_shadows() -> None:
    c = server.connect()
    c.query("create temp table first (); create table shadowed as select 1; prepare p as table shadowed")
    for ddl, expected in ("", "1"), ("create temp table shadowed as select 2 b", "2"), ("drop table shadowed", "1"):
        c.query(ddl)
        assert [value(c, form) for form in ("table shadowed", "execute p") * 3] == [expected, "1"] * 3


def a_cascade_follows_a_renamed_schema() -> None:
    """The deletes are one statement, because a new text makes the session check its caches."""
    c, other = server.connect(), server.connect()
    other.query("""create table parent (a int primary key); insert into parent values (1), (2), (3);
        create schema live create table child (a int references parent on delete cascade);
        insert into live.child table parent; select pg_advisory_lock(1)""")
    c.send_query("""do $$ begin delete from parent where a = 1; perform pg_advisory_xact_lock(1);
        delete from parent where a = 2; end $$""")
    wait_until(lambda: value(other, "select count(*) from pg_locks where not granted") == "1", "the first delete")
    other.query("alter schema live rename to retired; create schema live; create table live.child as select 2 a")
    other.query("select pg_advisory_unlock(1)")
    c.read_results()
    assert [value(c, f"select sum(a) from {schema}.child") for schema in ("retired", "live")] == ["3", "2"]


def only_dependent_plans_are_made_again() -> None:
    c, other = server.connect(), server.connect()
    other.query("""create extension pg_stat_statements;
        create table kept (id serial, a int); create table apart (a int);
        create function planned_at() returns timestamptz language plpgsql
            as $$ begin return (select timestamptz 'now' from kept limit 1); end $$""")
    c.query("set pg_stat_statements.track_planning = on;"
            "create temp table first (); prepare p as insert into kept (a) values (1)")

    def plans() -> tuple[int, str]:
        for sql in "execute p", "select a from kept where a = 5":
            c.query(sql)
        return (int(value(other, "select sum(plans) from pg_stat_statements where query ~ 'kept'")),
                value(c, "select planned_at()"))

    count = max(plans() for _ in range(3))
    for session in other, c:
        for ddl in ("create temp table scratch (id serial primary key) on commit drop", "analyze apart",
                    "truncate apart", "create temp table made as select 1; table made; drop table made",
                    "alter table apart add b text; create index on apart (b); alter table apart drop b",
                    "create index concurrently on apart (a)", "grant select on apart to public",
                    "create schema s create table kept2 (a int) create view v as select 1; drop schema s cascade",
                    "create or replace function unused() returns int return 1" if session is other else "",
                    "begin; drop table apart; rollback"):
            session.query(ddl)
            assert plans() == count, ddl
    for ddl in "analyze kept", "create index on kept (a)", "create role untracked":
        other.query(ddl)
        count, before = plans(), count
        assert count[0] == before[0] + 2 and count[1] != before[1], ddl


def routines_outlive_unrelated_ddl_of_their_transaction() -> None:
    """CREATE ROLE and CREATE CAST invalidate everything, but only once."""
    c = server.connect()
    c.query("""begin; create temp sequence counter; create role passing; create type mood as enum ('calm');
        create function count_on() returns void language plpgsql
            as $$ begin perform nextval('counter') from kept; perform nextval('counter'); end $$;
        create function cast_name() returns text language plpgsql as $$ begin return 'calm'::mood::name; end $$;
        create function other_name(mood) returns name return 'cast'""")
    c.query("set pg_stat_statements.track_planning = on; set pg_stat_statements.track = 'all'")

    def plans() -> int:
        c.query("select count_on()")
        return int(value(c, "select sum(plans) from pg_stat_statements where query ~* '^select nextval.*kept'"))

    count = plans()
    for ddl in ("create table later ()", "alter sequence counter restart",
                "savepoint s; drop table later; rollback to s"):
        c.query(ddl)
        assert plans() == count, ddl
    for ddl, name in ("", "calm"), ("savepoint s; create cast (mood as name) with function other_name", "cast"), \
            ("create table latest ()", "cast"), ("rollback to s", "calm"):
        c.query(ddl)
        assert value(c, "select cast_name()") == name, ddl
    c.query("rollback")


def the_cache_of_definitions_grows() -> None:
    c = server.connect()
    names = "select count(to_regclass('name' || i)) from generate_series(1, 12000) i"  # each in two schemas

    def pages() -> int:
        plan = json.loads(value(c, f"explain (analyze, buffers, format json) {names}"))
        return int(plan[0]["Plan"]["Shared Hit Blocks"])

    first, again = pages(), pages()
    assert again < first / 10, (first, again)
    c.query("".join(f"create view name{i} as select;" for i in range(1, 12000, 400)))
    assert value(c, names) == "30"


def on_a_follower() -> None:
    with Cluster(PROGRAM) as cluster:
        compare(cluster.leader().connect(), cluster.followers()[0].local, "follower", 2)


def on_shards() -> None:
    with Directory(PROGRAM, "--set", "debug_groups=2") as d:
        compare(d.start().connect(), d.connect, "shards", 3, "with (distributed_by = 'a')")


with Directory(PROGRAM, "--set", "max_prepared_transactions=2", "--set", "synchronous_commit=off") as server:
    server.start()
    tap.run(ddl_of_another_session, own_ddl_and_its_rollback, prepared_ddl, a_temporary_table_shadows,
            a_cascade_follows_a_renamed_schema, only_dependent_plans_are_made_again,
            routines_outlive_unrelated_ddl_of_their_transaction, the_cache_of_definitions_grows, on_a_follower,
            on_shards)
