#!/usr/bin/python3
"""Statements that drivers prepare for each call, or run for one tenant after another, are not parsed or planned again.

    tests/wire/test_prepared_again.py PROGRAM

Plans are counted by pg_stat_statements, and parses by the parser's notice about a long name.
"""
import struct
import sys
import time

import server
import tap
from pgwire import PgError

LONG = "n" * 64
TENANTS = 40


def connect():
    db = node.connect()
    db.notices = []
    db.on_notice = db.notices.append
    return db


def parse(db, name, sql):
    db._send(b"P", f"{name}\0{sql}".encode() + bytes(3))
    db._send(b"S", b"")
    db.read_results()


def run(db, name, *values):
    data = b"".join(struct.pack("!i", len(v)) + v for v in (str(v).encode() for v in values))
    db._send(b"B", f"\0{name}\0".encode() + bytes(2) + struct.pack("!H", len(values)) + data + bytes(2))
    db._send(b"D", b"P\0")
    db._send(b"E", bytes(5))
    db._send(b"S", b"")
    return texts(db.read_results()[-1])


def call(db, sql, *values):
    parse(db, "once_1", sql)
    try:
        return run(db, "once_1", *values)
    finally:
        db.query("deallocate once_1")


def texts(result):
    return [value.decode() for row in result.rows for value in row]


def values_of(db, sql):
    return texts(db.query(sql)[-1])


def error_of(work, *arguments):
    try:
        work(*arguments)
    except PgError as e:
        return e
    raise AssertionError(f"{arguments} succeeded")


def plans(word):
    return int(values_of(admin, f"select sum(plans) from pg_stat_statements where query ~ '{word}'")[0])


def a_text_under_new_names_is_parsed_and_planned_twice():
    db = connect()
    for i in range(20):
        parse(db, f"s_{i}", f"select a as {LONG} from item where id = $1")
        assert run(db, f"s_{i}", 1 + i % 3) == [str(10 + i % 3 * 10)]
        db.query(f"DEALLOCATE s_{i}" if i % 2 else "")  # Half of the names stay.
    assert (len(db.notices), plans(LONG)) == (2, 2)


def new_sessions_take_the_named_statements_of_ended_ones():
    for _ in range(6):
        db = connect()
        parse(db, "kept", "select a as handed_on from item where id = $1")
        assert run(db, "kept", 2) == ["20"]
        db.close()
        while values_of(admin, f"select 1 from pg_stat_activity where pid = {db.pid}"):
            time.sleep(0.002)
    assert plans("handed_on") == 2


def unrelated_ddl_keeps_a_text():
    db = connect()
    for i in range(6):
        (db if i % 2 else admin).query("create table passing (); drop table passing")
        assert call(db, "select a as beside_ddl from item where id = $1", 1) == ["10"]
    assert plans("beside_ddl") == 2


def each_name_has_its_own_row_and_errors():
    db, sql = connect(), "select a from item where id = $1"
    for name in "", "", "w", "x", "y", "z":
        parse(db, name, sql)
    for name in "x", "y", "", "y", "z", "":
        run(db, name, 1)
    db.query("execute z(1); deallocate w")
    shown = values_of(db, "select name, generic_plans, statement, parameter_types "
                          "from pg_prepared_statements order by 1")
    assert shown == [value for name, n in zip("xyz", "122") for value in (name, n, sql, "{integer}")]
    assert values_of(db, "select name from pg_prepared_statements order by prepare_time desc") == list("zyx")
    assert all(f'statement "{name}" requires 1' in str(error_of(run, db, name)) for name in "xyz")
    assert error_of(parse, db, "x", sql).sqlstate == "42P05"
    db.query("deallocate y")
    assert error_of(run, db, "y", 1).sqlstate == "26000" and run(db, "x", 3) == run(db, "z", 3) == ["30"]
    error_of(db.query, "begin; select 1 / 0")
    assert error_of(parse, db, "v", sql).sqlstate == "25P02"


def a_new_name_means_what_a_new_analysis_would():
    db, sql = connect(), "select * from thing where a = $1"

    def check(*expected):
        assert [call(db, sql, "01") for _ in range(3)] == [list(expected)] * 3

    admin.query("create table thing as select 1 a; create schema near; grant usage on schema near to public")
    check("1")
    parse(db, "old", sql)
    admin.query("alter table thing add b int default 2")
    check("1", "2")
    assert error_of(run, db, "old", 1).sqlstate == "0A000"
    db.query("set search_path = near, public")
    check("1", "2")
    parse(db, "stays", sql)
    admin.query("create table near.thing as select '01' a")
    check("01")
    assert run(db, "stays", 1) == ["1", "2"]
    db.query("set role member")
    parse(db, "denied", sql)
    assert error_of(run, db, "denied", 1).sqlstate == "42501"
    db.query("reset role")
    admin.query("drop table thing, near.thing")
    assert error_of(parse, db, "gone", sql).sqlstate == "42P01"
    assert len({call(db, "select 'now'::timestamp where $1", True)[0] for _ in range(4)}) == 4


def texts_outlive_a_change_of_settings():
    db, sql = connect(), "select extract(day from date '01/02/2003') as dated from item where id = 1"
    for order, day in (("MDY", "2"), ("DMY", "1")) * 6:
        db.query(f"set datestyle = '{order}'")
        assert call(db, sql) == values_of(db, sql) == [day]
    assert plans("dated") == 8


def each_tenant_keeps_its_plan():
    db = connect()
    db.query("set search_path = t0")
    parse(db, "p", "select tenant as by_name from own where $1")
    db.query("prepare q as select tenant as by_sql from own")
    for n in list(range(TENANTS)) * 4:
        db.query(f"set search_path = t{n}")
        answers = run(db, "p", True), values_of(db, "execute q"), values_of(db, "select tenant as by_text from own")
        assert answers == ([str(n)],) * 3
    assert all(TENANTS <= plans(word) <= TENANTS + 1 for word in ("by_name", "by_sql", "by_text"))
    for role in ("member", "none") * 5:
        db.query(f"set role {role}")
        assert values_of(db, "select count(*) as by_role from public.secured") == ["1" if role == "member" else "2"]
    assert plans("by_role") == 3


def a_tenant_s_plan_follows_what_changed_meanwhile():
    db = connect()
    admin.query("create schema front; grant usage on schema front, t1, t2 to member; grant select on t1.own to member")
    db.query("set search_path = t2; prepare p as select tenant + extract(day from date '01/02/2003')::int from own")

    def after_another_tenant(setup=""):
        db.query(f"reset role; set search_path = t2; execute p; set search_path = front, t1; {setup}")
        return values_of(db, "execute p")

    assert after_another_tenant() == after_another_tenant() == ["3"]
    assert after_another_tenant("set datestyle = DMY") == ["2"]
    assert after_another_tenant("set role member") == ["2"]
    admin.query("revoke select on t1.own from member")
    assert error_of(after_another_tenant, "set role member").sqlstate == "42501"
    assert after_another_tenant() == ["2"]
    admin.query("create table front.own as select 100 tenant")
    assert values_of(db, "execute p") == ["2"] and after_another_tenant() == ["101"]


def short_commands_are_parsed_twice():
    db = connect()
    for _ in range(5):
        db.query(f"set app.{LONG} = 1")
        assert values_of(db, f"show app.{LONG}") == call(db, f"show app.{LONG}") == ["1"]
    assert len(db.notices) == 6
    for value in "a", "b", "a", "c", "b":
        db.query(f"set application_name = '{value}'")
        assert values_of(db, "show application_name") == [db.parameters["application_name"]] == [value]


def deallocate_reads_its_name_as_the_grammar_does():
    db = connect()
    for name, written in ("a_1", "a_1"), ("a_1", "A_1"), ("A-1", '"A-1"'), ('a"1', '"a""1"'), ("a1", "a1;"), \
            ("prepare", "prepare"), ("a1", "prepare a1"), ("é1", "é1"), ("1" * 63, f'"{"1" * 64}"'), ("a1", "all"):
        parse(db, name, "select")
        db.query(f"deAllocate {written}")
        assert values_of(db, "select name from pg_prepared_statements") == [], written
    assert [error_of(db.query, f"deallocate {name}").sqlstate for name in ("1a", '""', "select", '"a" "b"', "a1")] \
        == ["42601"] * 4 + ["26000"]


with server.Server(sys.argv[1], "--set", "pg_stat_statements.track_planning=on") as node:
    admin = node.connect()
    admin.query("""create extension pg_stat_statements; create role member;
        create table item (id int primary key, a int); insert into item values (1, 10), (2, 20), (3, 30);
        create table secured as select generate_series(1, 2) a; grant select on secured to member;
        alter table secured enable row level security; create policy one on secured using (a = 1);"""
                + "".join(f"create schema t{n}; create table t{n}.own as select {n} tenant;" for n in range(TENANTS))
                + "analyze")
    tap.run(a_text_under_new_names_is_parsed_and_planned_twice, new_sessions_take_the_named_statements_of_ended_ones,
            unrelated_ddl_keeps_a_text, each_name_has_its_own_row_and_errors,
            a_new_name_means_what_a_new_analysis_would,
            texts_outlive_a_change_of_settings, each_tenant_keeps_its_plan,
            a_tenant_s_plan_follows_what_changed_meanwhile, short_commands_are_parsed_twice,
            deallocate_reads_its_name_as_the_grammar_does)
