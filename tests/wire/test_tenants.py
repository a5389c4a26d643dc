"""Many roles, schemas and databases: statements read no more pages for them, and what is cached for that stays right.

    tests/wire/test_tenants.py PROGRAM
"""
import concurrent.futures
import subprocess
import sys

import server
import tap
from answers import expect, fails, rows, sqlstate, start_blocked, value, wait_for_value
from cluster import Cluster
from pgwire import PgError

PROGRAM = sys.argv[1]
FEW, MANY = 20, 300
USES = """select coalesce(datname, ''), deptype from pg_shdepend left join pg_database d on d.oid = dbid
          where refobjid = '{}'::regrole order by 1, 2"""


def pages(c, sql):
    """The pages that the statements touch, with their planning."""
    a.query("select pg_stat_statements_reset()")
    c.query(sql)
    return int(value(a, """select coalesce(sum(shared_blks_hit + shared_blks_read), 0) from pg_stat_statements
                           where query !~ 'pg_stat_statements'"""))


def does_not_grow(add, costs):
    """`add(i)` makes tenant i, and `costs()` gives a dict of counts. An index may gain a level."""
    figures = []
    for first, end in (0, FEW), (FEW, MANY):
        a.query(";".join(map(add, range(first, end))))
        costs()
        figures.append(costs())
    few, many = figures
    assert not {k: (few[k], many[k]) for k in few if many[k] > 2 * few[k] + 20}, figures


def detail(c, sql):
    try:
        c.query(sql)
    except PgError as e:
        return e.fields["D"].split("\n")
    raise AssertionError(sql)


def checks_of_privileges_do_not_read_memberships():
    a.query("""create role app login; create role chain0; grant chain0 to app; create table shared (id int);
               create table closed (); alter table shared enable row level security""")
    app = s.connect("app")
    statements = ("set role member3; reset role", "select pg_has_role('member3', 'usage')",
                  "select pg_has_role('member3', 'member with admin option')", "select pg_has_role('chain9', 'member')",
                  "select has_table_privilege('shared', 'select')", "select has_table_privilege('closed', 'select')",
                  "select has_schema_privilege('public', 'create')", "do $$ begin execute 'table shared'; end $$")
    does_not_grow(lambda i: f"""create role member{i} role app; create role chain{i + 1} role chain{i};
                                grant select on shared to member{i}""",
                  lambda: {sql: pages(app, sql) for sql in statements})
    expect(app, f"""select pg_has_role('chain{MANY}', 'usage'), has_table_privilege('shared', 'select'),
                           has_table_privilege('shared', 'insert, select with grant option')""", "t|t|f")


def look_ups_do_not_read_other_schemas():
    def add(i):
        return f"""create schema s{i}; create type s{i}.mood as enum ('m{i}'); create collation s{i}.c from "C";
            create function s{i}.vat(int) returns int language sql as 'select {i}';
            create function s{i}.vat(s{i}.mood) returns int language sql as 'select -{i}';
            create function s{i}.nothing() returns int language sql as 'select {i}';
            create operator s{i}.## (rightarg = int, function = s{i}.vat);
            create cast (s{i}.mood as int) with function s{i}.vat(s{i}.mood)"""
    statements = ("select 'vat(int)'::regprocedure::text, '##(none, int)'::regoperator::text, 'nothing'::regproc::text",
                  "select pg_function_is_visible('s5.nothing'::regproc)", """select 'x' collate c""",
                  "create function vat(text) returns int return 1; drop function vat(text)",
                  "create function nothing(int) returns int return 1; select nothing(1); drop function nothing(int)",
                  "alter function nothing() cost 7", "select s9.nothing()")
    b.query("set search_path = public, s7, s7")
    does_not_grow(add, lambda: {sql: pages(b, sql) for sql in statements})
    for i in 0, 15, 16, 17, 150, MANY - 1:
        expect(b, f"set search_path = s{i}, s1, s{i}; select vat(1), vat('m{i}'::mood), ## 1, nothing(), s2.vat(1), "
                  f"operator(s3.##) 1, 'm{i}'::mood::int, vat('m1'::s1.mood), 's1.vat(int)'::regprocedure, "
                  f"'s{i}.vat(int)'::regprocedure", f"{i}|{-i}|{i}|{i}|2|3|{-i}|-1|s1.vat(integer)|vat(integer)")


def a_name_in_many_schemas_follows_its_definitions():
    b.query("set search_path = s4, s5")
    expect(b, "select vat(1)", "4")
    a.query("begin; drop function s4.vat(int) cascade; set local search_path = s4, s5")
    expect(a, "select vat(1)", "5")
    expect(b, "select vat(1)", "4")
    a.query("savepoint x; alter function s6.vat(int) set schema s4")
    expect(a, "select vat(1)", "6")
    expect(a, "rollback to x; select vat(1)", "5")
    a.query("commit")
    expect(b, "select vat(1), ## 1", "5|5")
    b.query("reset search_path")


def dropping_a_role_reads_only_what_it_has():
    def costs():
        a.query("""create role leaver; create role heir; create table own (a int); alter table own owner to leaver;
                   grant select on t0 to leaver; alter role leaver set work_mem = 100""")
        return {sql: pages(a, sql) for sql in (
            "reassign owned by leaver to heir", "drop owned by leaver, heir", "alter role heir rename to heiress",
            "drop role leaver, heiress")}

    def add(i):
        return f"""create role owner{i}; create table t{i} (a int); alter table t{i} owner to owner{i};
                   create policy p on t{i} to owner{i} using (true); alter role owner{i} set work_mem = 100;
                   alter default privileges for role owner{i} grant select on tables to public"""
    does_not_grow(add, costs)
    before = costs()
    for i in range(3):
        a.query(f"create database empty{i}")
    after = costs()
    assert all(after[sql] <= before[sql] + 20 for sql in before), (before, after)


def memberships_follow_commits_and_rollbacks():
    asked = "select pg_has_role('low', 'top', 'usage'), has_table_privilege('low', 'prize', 'select')"
    a.query("""create role top; create role middle; create role low in role middle; create table prize ();
               grant select on prize to top""")
    expect(b, "begin isolation level repeatable read;" + asked, "f|f")
    expect(a, "begin; grant top to middle;" + asked, "t|t")
    expect(b, asked, "f|f")
    expect(a, "savepoint x; revoke middle from low;" + asked, "f|f")
    expect(a, "rollback to x;" + asked, "t|t")
    expect(a, "rollback;" + asked, "f|f")
    a.query("begin; grant top to middle; prepare transaction 'p'")
    expect(b, asked, "f|f")
    a.query("commit prepared 'p'")
    expect(b, asked, "t|t")
    for change, answer in (("alter role middle noinherit", "f|f"), ("alter role middle inherit", "t|t"),
                           ("revoke select on prize from top", "t|f"), ("grant pg_read_all_data to top", "t|t"),
                           ("drop role middle", "f|f")):
        a.query(change)
        expect(b, asked, answer)
    b.query("commit")


def the_owner_of_a_database_has_its_role_only_there():
    a.query("create role landlord; create role guest in role landlord")
    a.query("create database rented owner landlord")
    there, asked = s.connect(database="rented"), "select pg_has_role('guest', 'pg_database_owner', 'usage')"
    assert (value(there, asked), value(a, asked)) == ("t", "f")
    a.query("alter database rented owner to postgres")
    assert value(there, asked) == "f"
    there.close()


def long_acls_follow_grants():
    a.query("""create role reader; create schema wide; create table wide.t ();
               create function wide.f() returns int return 1""")
    objects = "schema wide", "wide.t", "function wide.f", "database empty0"
    asked = """select has_schema_privilege('reader', 'wide', 'usage'),
        has_table_privilege('reader', 'wide.t', 'select'), has_function_privilege('reader', 'wide.f()', 'execute'),
        has_database_privilege('reader', 'empty0', 'connect')"""
    for what in objects:
        a.query(f"revoke all on {what} from public; grant all on {what} to {','.join(f'member{i}' for i in range(40))}")
    expect(b, asked, "f|f|f|f")
    expect(a, "begin;" + "".join(f"grant all on {what} to reader;" for what in objects) + asked, "t|t|t|t")
    expect(b, asked, "f|f|f|f")
    a.query("commit")
    expect(b, asked, "t|t|t|t")
    reader = s.connect()
    reader.query("set role reader; table wide.t")
    a.query("".join(f"revoke all on {what} from reader;" for what in objects))
    expect(b, asked, "f|f|f|f")
    fails(reader, "table wide.t", "42501")


def privileges_on_columns_follow_grants():
    a.query("create table wide.c (x int, y int); grant usage on schema wide to reader")
    reader = s.connect()
    reader.query("set role reader")
    for change, answers in (("grant select (y) on wide.c to reader", ["42501", None, None]),
                            ("begin; grant select (x) on wide.c to reader; rollback", ["42501", None, None]),
                            ("alter table wide.c drop y, add y int", ["42501"] * 3),
                            ("grant select (x) on wide.c to member1; grant member1 to reader", [None, "42501", None]),
                            ("revoke select (x) on wide.c from member1", ["42501"] * 3)):
        a.query(change)
        assert [sqlstate(reader.query, f"select {what} from wide.c") for what in ("x", "y", "count(*)")] == answers


def databases_take_their_rows_along():
    a.query("create role builder")
    a.query("create database model owner builder")
    there = s.connect(database="model")
    there.query("set role builder; create table t (); create temp table scratch ()")
    a.query("create database copied template model")
    expect(a, USES.format("builder"), "|o", "copied|o", "model|o", "model|o")
    assert detail(a, "drop role builder") == ["owner of database model", "2 objects in database model",
                                              "1 object in database copied"]
    there.close()
    a.query("drop database model with (force)")
    expect(a, USES.format("builder"), "copied|o")
    a.query("drop database copied")
    a.query("drop role builder")


def the_detail_has_a_hundred_lines():
    a.query("create role hoarder; set role hoarder; select lo_create(i) from generate_series(1, 103) i; reset role")
    wanted = [f"owner of large object {i}" for i in range(1, 101)] + ["and 3 other objects (see server log for list)"]
    assert detail(a, "drop role hoarder") == wanted
    assert "owner of large object 103" in s.log()
    a.query("drop owned by hoarder; drop role hoarder")


def dropping_a_role_and_naming_it_wait_for_each_other():
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        a.query("create role racer; create table track (); alter default privileges grant select on tables to racer")
        a.query("begin; create table by_default ()")
        b.query("alter default privileges revoke select on tables from racer")
        dropping = start_blocked(pool, b, "drop role racer", a)
        a.query("commit")
        assert dropping.exception().sqlstate == "2BP01"
        a.query("drop table by_default; begin; drop role racer")
        granting = start_blocked(pool, b, "grant select on track to racer", a)
        a.query("commit")
        assert granting.exception().sqlstate == "42704"


def all_rows_pass_the_check():
    assert s.stop() == 0
    done = subprocess.run([PROGRAM, "check", s.data], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done


def a_follower_sees_memberships_and_grants():
    with Cluster(PROGRAM, size=2) as cluster:
        leader, follower = cluster.leader().connect(), cluster.followers()[0].local()
        leader.query("create role top; create role low; create table t (); grant select on t to top")
        for change, answer in (("select", "42501"), ("grant top to low", "readable"),
                               ("revoke all on t from top", "42501"), ("grant all on t to top", "readable"),
                               ("revoke top from low", "42501")):
            leader.query(change)

            def read():
                return sqlstate(follower.query, "set local role low; table t") or "readable"
            wait_for_value(read, answer)
        assert rows(follower, USES.format("top")) == ["postgres|a"]


with server.Server(PROGRAM, "--set", "max_prepared_transactions=1",
                   "--set", "pg_stat_statements.track_planning=on") as s:
    a, b = s.connect(), s.connect()
    a.query("create extension if not exists pg_stat_statements")
    tap.run(checks_of_privileges_do_not_read_memberships, look_ups_do_not_read_other_schemas,
            a_name_in_many_schemas_follows_its_definitions, dropping_a_role_reads_only_what_it_has,
            memberships_follow_commits_and_rollbacks, the_owner_of_a_database_has_its_role_only_there,
            long_acls_follow_grants, privileges_on_columns_follow_grants, databases_take_their_rows_along,
            the_detail_has_a_hundred_lines, dropping_a_role_and_naming_it_wait_for_each_other, all_rows_pass_the_check,
            a_follower_sees_memberships_and_grants)
