"""What programs of release 0.5 rely on, where level 0.6 differs.

    tests/wire/test_level_0_5.py PROGRAM

The cases pass with release 0.5 itself, which shows that they expect what it did.
"""
import os
import pathlib
import subprocess
import sys
import tempfile

import tap
from answers import expect, fails, one, rows, wait_until
from server import Server
from shards import Shards

PROGRAM = os.path.abspath(sys.argv[1])
LEVEL = "--set", "compatibility_level=0.5"
FILES = {"lo.control": "default_version = '7'",
         "lo--7.sql": "create function lowest() returns int return 7;",
         "lo--7--8.sql": "create or replace function lowest() returns int return 8;",
         "isn.control": "default_version = '1'\nrelocatable = true",
         "isn--1.sql": "create domain isbn as text;",
         "dblink.control": "default_version = '9'\nmodule_pathname = '$libdir/dblink'"}


def raise_level(c):
    """Returns False for a program that has no later level."""
    has_later = one(c, "select '0.6' = any (enumvals) from pg_settings where name = 'compatibility_level'") == "t"
    if has_later:
        c.query("set compatibility_level = '0.6'")
    return has_later


def analyze_runs_no_function_of_an_index():
    c = SERVER.connect()
    c.query("""create schema hidden; create function hidden.same(int) returns int immutable return $1;
               create function key(int) returns int immutable language plpgsql as 'begin return same($1); end';
               create operator ## (rightarg = int, function = key); set search_path = public, hidden;
               create table sampled as select generate_series(1, 100) a; create index on sampled (key(a));
               create index on sampled ((## a)); create index on sampled (abs(a)) where key(a) > 0;
               create index plain on sampled (abs(a)); reset search_path""")
    c.query("vacuum analyze sampled")
    expect(c, "select attname from pg_stats where tablename = 'sampled'", "a")
    if raise_level(c):
        expect(c, "select tablename from pg_stats where attname = 'abs'", "plain")
        fails(c, "analyze sampled", "42883")


def explain_takes_a_parameter_without_a_value():
    c = SERVER.connect()
    c.query("create table explained (k int primary key)")
    assert "$1" in str(rows(c, "explain select from explained where k = $1"))
    fails(c, "explain analyze select $1", "42704")
    if raise_level(c):
        fails(c, "explain select from explained where k = $1", "42P02")


def pgoutput_sends_users_types_as_text():
    c = SERVER.connect()
    c.query("create type pair as (n int); create table typed (p pair); create publication typed for table typed")
    c.query("select pg_create_logical_replication_slot('typed', 'pgoutput', true)")
    c.query("insert into typed values (row(1))")
    mark = """select chr(get_byte(data, 8)) from pg_logical_slot_peek_binary_changes('typed', null, null,
              'proto_version', '1', 'publication_names', 'typed', 'binary', 'on')
              where get_byte(data, 0) = ascii('I')"""
    expect(c, mark, "t")
    if raise_level(c):
        expect(c, mark, "b")


def a_function_may_have_a_name_that_pg_stat_statements_has_gained():
    c = SERVER.connect()
    c.query("create extension pg_stat_statements")
    c.query("create function public.pg_stat_statements(bool) returns int return 1")
    c.query("create function public.pg_stat_statements_info() returns int return 2")
    expect(c, "select public.pg_stat_statements(true), public.pg_stat_statements_info()", "1|2")
    fails(c, "create function public.pg_stat_statements_reset(oid, oid, bigint) returns int return 3", "42723")


def an_ended_session_is_no_fatal_line_of_the_log():
    fails(SERVER.connect(), "select pg_terminate_backend(pg_backend_pid()), pg_sleep(60)", "57P01")
    wait_until(lambda: "administrator command" in SERVER.log(), "the error in the log")
    assert "FATAL" not in SERVER.log()


def the_shell_shows_the_statement_that_fails_in_a_routine():
    block = "do $$ begin perform from nowhere; end $$"
    with tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder:
        for place in ("--data", f"{folder}/data"), ("-h", SERVER.host, "-p", str(SERVER.port), "-U", "postgres"):
            done = subprocess.run([PROGRAM, "shell", *place, "-c", block], capture_output=True, text=True, check=False)
            assert 'CONTEXT:  SQL statement "SELECT from nowhere"\nPL/pgSQL function' in done.stderr, done.stderr


def postgresqls_log_settings_have_no_effect():
    assert "ready for connections" in SERVER.log() and "the prefix" not in SERVER.log()
    assert not os.path.exists(f"{SERVER.data}/log")


def files_keep_the_names_of_newer_extensions():
    with tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder:
        for name, text in FILES.items():
            pathlib.Path(folder, name).write_text(text, encoding="utf-8")
        with Shards(PROGRAM, *LEVEL, "--set", f"extension_directory={folder}", groups=2) as server:
            c = server.connect()
            offered = "select default_version from pg_available_extensions where name = '{}'"
            expect(c, offered.format("lo"), "7")
            c.query("create extension lo; alter extension lo update to '8'; create extension isn")
            c.query("create table book (k int, number isbn) with (distributed_by = 'k')")
            c.query("insert into book select g, 'any text' from generate_series(1, 20) g")
            expect(c, "select lowest(), count(*), to_regtype('ean13') from book where number = 'any text'", "8|20|")
            built_in = one(c, offered.format("dblink"))
            if raise_level(c):
                assert built_in == "1.2", "a file that needs a library is of no use"
                expect(c, offered.format("lo"), "1.1")


with Server(PROGRAM, *LEVEL, "--set", "log_line_prefix=the prefix", "--set", "logging_collector=on") as SERVER:
    tap.run(analyze_runs_no_function_of_an_index, explain_takes_a_parameter_without_a_value,
            pgoutput_sends_users_types_as_text, a_function_may_have_a_name_that_pg_stat_statements_has_gained,
            an_ended_session_is_no_fatal_line_of_the_log, the_shell_shows_the_statement_that_fails_in_a_routine,
            postgresqls_log_settings_have_no_effect,
            files_keep_the_names_of_newer_extensions)
