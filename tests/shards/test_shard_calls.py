"""Routines that run whole in the group of their key give what they would over plain tables.

    tests/shards/test_shard_calls.py PROGRAM
"""
import contextlib
import os
import pathlib
import sys
import tempfile
from unittest import mock

import tap
from answers import expect, fails, one, wait_until
from pgwire import PgError
from shard_twins import outcome, twins
from shards import Shards, requests_of

SCHEMA = """create table line (k int, n int, amount numeric(9, 2) check (amount < 9999), primary key (k, n))
        with (distributed_by = 'k');
    create table note (k int, n int, foreign key (k, n) references line deferrable initially deferred)
        with (distributed_by = 'k');
    create table audit (what text); create sequence numbers;
    create table rates (rate int) with (reference); insert into rates values (1);
    insert into line select k, n, 0 from probe, generate_series(1, 5) n;"""
WORK = "for i in 1..5 loop update line set amount = amount + 1 where k = t and n = i; end loop"


@contextlib.contextmanager
def shop(name, server=None):
    with twins(server or db, name) as t:
        t.run(SCHEMA)
        t.key = one(t.spread, "select min(k) from probe, rustdb_shards where shard = rustdb_shard_of('probe', k) "
                              "and group_id = 2")
        yield t


def define(t, more, options=""):
    """Returns a call that is shipped, and that runs `more` after its work."""
    t.run(f"""create or replace procedure book(rare bool, t int, inout result text default '') language plpgsql
              {options} as $$ declare c refcursor := 'c'; begin {WORK}; if rare then {more}; end if; end $$""")
    for _ in range(4):
        t.run(f"call book(false, {t.key})")
    assert requests_of(t.db, lambda: t.run(f"call book(false, {t.key})")) == 1
    return f"call book(true, {t.key})"


def same_shop(t):
    for table in ("line", "note", "audit"):
        t.same(table)
    t.same_copies("rates")


def a_call_takes_one_request():
    with shop("one") as t:
        call = define(t, "result := (select sum(amount) from line where k = t) || repeat(current_user, 9)")
        assert requests_of(db, lambda: t.run(call)) == 1
        for key in (*range(1, 9), "null"):
            t.run(f"call book(true, {key})")
        for level in ("read committed", "repeatable read", "serializable"):
            t.run(f"begin isolation level {level}; update line set amount = 1; declare old cursor for "
                  f"select sum(amount) from line; {call}; savepoint s; {call}; rollback to s; {call}")
            t.run("fetch old")
            t.run("commit")
        t.fails("25006", f"begin read only; {call}")
        t.run("rollback; set cluster_ship_calls = off")
        assert requests_of(db, lambda: t.run(call)) > 5
        same_shop(t)


def a_key_outlasts_analyze_and_other_ddl():
    with shop("lasting") as t:
        call = define(t, "null")
        for statement in "analyze line", "create table other ()":
            t.run(statement)
            assert requests_of(db, lambda: t.run(call)) == 1
        t.run("drop table line, note, audit, rates; drop sequence numbers")
        t.run(SCHEMA)
        assert [requests_of(db, lambda: t.run(call)) > 1 for _ in range(3)][::2] == [True, False]
        same_shop(t)


def one_long_call_shows_the_key_unless_two_arguments_agree():
    with shop("long") as t:
        for name, u in ("agrees", t.key), ("differs", "null"):
            t.run(f"create procedure {name}(u int, t int) language plpgsql as $$ begin {'; '.join([WORK] * 4)}; end $$")
            call = f"call {name}({u}, {t.key})"
            assert (requests_of(db, lambda call=call: t.run(call)) < 20) == (name == "differs")
        same_shop(t)


def functions_are_shipped_too():
    with shop("functions") as t:
        t.run(f"""create type total as (k int, n int, amount numeric(9, 2));
                  create function f(rate numeric, t bigint, variadic tags text[]) returns total language plpgsql as $$
                  begin {WORK}; return (t::int, cardinality(tags), (rate * 2)::numeric(9, 2)); end $$;
                  create function g(t int) returns void language plpgsql as $$ begin {WORK}; end $$""")
        for call in (f"select f(1.25, {t.key}, 'a', 'b')", f"select g({t.key})"):
            assert [requests_of(db, lambda: t.run(call)) for _ in range(3)][-1] == 2
        t.run("select f(k, k, 'a'), g(k) from generate_series(1, 12) k")
        t.fails("22012", f"select 1 / ((f(0, {t.key}, 'a')).n - 1)")
        same_shop(t)


def a_call_reaches_other_groups_and_fails_whole():
    with shop("others") as t:
        for more in ("update line set amount = amount + 2; insert into audit values (t); update rates set rate = t",
                     "begin insert into audit values ('undone'); perform 1 / 0; exception when others then null; end",
                     "insert into note values (t, 1); update note set k = k + 1 where k = t",
                     "insert into audit values ('undone'); update line set amount = 9999 where k = t and n = 1",
                     "insert into note values (t, 77)", "raise exception 'no' using detail = t"):
            call = define(t, more)
            t.compare(call, None)
            t.compare(f"set constraints all immediate; {call}", None)
        call = define(t, "perform pg_sleep(60)")
        t.spread.query("set statement_timeout = 100")
        fails(t.spread, call, "57014")
        wait_until(lambda: t.spread.query("reset statement_timeout"), ignoring=(PgError,))  # it can time out too
        same_shop(t)


def what_needs_the_session_runs_there_once():
    with shop("session") as t:
        heard = {t.spread: [], t.plain: []}
        for c, said in heard.items():
            c.on_notice = lambda notice, said=said: said.append(notice["M"])
            c.query(f"set my.pid = {c.pid}; prepare p as select 5")
        for more in ("commit; " + WORK + "; rollback", "set my.x = 'set'", "result := set_config('my.x', 'f', false)",
                     "result := pg_backend_pid() = current_setting('my.pid')::int", "execute 'execute p' into result",
                     "begin perform pg_advisory_xact_lock(1); exception when others then result := 'caught'; end",
                     "begin result := currval('numbers') > 0; exception when others then result := 'caught'; end",
                     "result := (select count(*) from pg_prepared_statements)", "create table made ()",
                     "insert into audit values ('once'); commit", "null"):
            t.run("select nextval('numbers') > 0")
            t.run(define(t, "raise notice 'once'; " + more))
            t.run("select current_setting('my.x', true)")
        t.run("begin; " + define(t, "open c for select 7") + "; fetch c")
        t.run("commit")
        t.run("select setseed(0.5); " + define(t, "result := random()"))
        assert heard[t.spread] == heard[t.plain], heard
        same_shop(t)


def the_session_learns_of_numbers_and_notifications():
    with shop("numbers") as t:
        heard = []
        t.spread.on_notification = lambda *notification: heard.append(notification)
        call = define(t, "result := nextval('numbers'); notify news, 'booked'")
        t.spread.query("listen news")
        number = one(t.spread, call)
        expect(t.spread, "select currval('numbers'), lastval()", f"{number}|{number}")
        assert heard == [(t.spread.pid, "news", "booked")]


def a_call_has_the_rights_of_its_caller():
    with shop("rights") as t:
        t.spread.query("create role clerk; grant usage on schema rights, rights_plain to clerk")
        t.run("grant select, update on line to clerk; alter table line enable row level security; "
              "create policy own on line using (n <= current_setting('my.n')::int); set my.n = 2")
        for options in ("", "security definer"):
            call = define(t, "result := current_user || (select count(*) from note where k = t)", options)
            t.run("set role clerk")
            assert isinstance(t.compare(call, None), dict) == (options == "")
            assert requests_of(db, lambda: t.run(call.replace("true", "false"))) == 1
            t.run("reset role")
        same_shop(t)


def runs_of_a_lost_call(server):
    """The channel closes after the commit."""
    with shop("lost", server) as t:
        call, fault = define(t, "insert into note values (t, 1)"), pathlib.Path(FAULTS, "called.2.fail")
        fault.touch()
        answer = outcome(t.spread, call)
        fault.unlink()
        if isinstance(answer, tuple):
            raise tap.Skip("this build has no faults")
        assert answer["C"] == "08007", answer
        return int(one(t.spread, "select count(*) from note"))


def a_lost_call_is_not_repeated():
    assert runs_of_a_lost_call(db) == 1
    with mock.patch.dict(os.environ, RDB_PLANT="call_is_repeated"), Shards(sys.argv[1], groups=2) as planted:
        assert runs_of_a_lost_call(planted) == 2


with tempfile.TemporaryDirectory() as FAULTS, mock.patch.dict(os.environ, RDB_COMMIT_FAULTS=FAULTS), \
        Shards(sys.argv[1], "--set", "autovacuum=off") as db:
    tap.run(a_call_takes_one_request, functions_are_shipped_too, a_call_reaches_other_groups_and_fails_whole,
            what_needs_the_session_runs_there_once, the_session_learns_of_numbers_and_notifications,
            a_call_has_the_rights_of_its_caller, a_lost_call_is_not_repeated, a_key_outlasts_analyze_and_other_ddl,
            one_long_call_shows_the_key_unless_two_arguments_agree)
