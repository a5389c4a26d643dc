"""Extensions from files and from built-in scripts, jobs, and postgres_version, on a server with two groups.

    tests/wire/test_extension_files.py PROGRAM
"""
import pathlib
import sys
import tempfile

import tap
from answers import expect, fails, rows, wait_until
from shards import Shards

FILES = {"x.control": "default_version = '1'\nrelocatable = true\nrequires = 'cube'",
         "x--1.sql": "create table conf (k serial); select pg_extension_config_dump('conf', '');"
                     "create function f() returns int return 1;",
         "x--1--2.sql": "drop function f(); create function g() returns int return 2;",
         "y.control": "default_version = '1'", "y--1.sql": "select 1 -- in @extschema@"}


def an_extension_is_installed_updated_moved_and_dropped():
    c = SERVER.connect()
    fails(c, "create extension x", "42704")
    c.query("create extension x cascade")
    fails(c, "drop function f()", "2BP01")
    c.query("create schema s; alter extension x update to '2'; alter extension x set schema s")
    expect(c, "select extversion, extconfig::regclass[], s.g() from pg_extension where extname = 'x'", "2|{s.conf}|2")
    c.query("alter extension x drop function s.g(); drop extension x")
    expect(c, "select to_regclass('s.conf'), s.g()", "|2")


def a_script_keeps_the_name_of_its_schema():
    c, other = SERVER.connect(), SERVER.connect()
    for name in "a\nb", "a--b", "a/*b", "a*/b", "a'b":
        fails(c, f'create schema "{name}"; create extension y schema "{name}"', "22P02")
    c.query("create schema home")
    c.query("begin; create extension y schema home")
    fails(other, "set lock_timeout = 10; alter schema home rename to away", "55P03")
    c.query("rollback; drop schema home")


def a_job_has_the_rights_of_its_owner():
    c = SERVER.connect()
    c.query("create extension pg_cron; create user ann in role pg_administrator; create table log (who text)")
    ann = SERVER.connect(user="ann")
    fails(ann, "select cron.schedule_in_database('j', '1 second', 'select', 'postgres', 'postgres')", "42501")
    fails(ann, "alter table cron.job disable trigger user", "42501")
    fails(ann, "select cron.schedule('61 * * * *', 'select')", "22023")
    ann.query("select cron.schedule('1 second', 'insert into log select current_user')")
    wait_until(lambda: rows(c, "select distinct who from log") == ["ann"], "a run")
    c.query("drop extension pg_cron")


def views_keep_the_version_of_their_catalogs():
    c = SERVER.connect()
    c.query("set postgres_version = 17; create view v as select dathasloginevt from pg_database where oid = 1")
    expect(c, "select current_setting('server_version_num')::int / 10000, bool_and(set_option) from pg_auth_members",
           "17|t")
    c.query("reset postgres_version")
    expect(c, "table v", "f")
    fails(c, "select dathasloginevt from pg_database", "42703")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder:
        for name, text in FILES.items():
            pathlib.Path(folder, name).write_text(text, encoding="utf-8")
        with Shards(sys.argv[1], "--set", f"extension_directory={folder}", groups=2) as SERVER:
            tap.run(an_extension_is_installed_updated_moved_and_dropped, a_job_has_the_rights_of_its_owner,
                    a_script_keeps_the_name_of_its_schema, views_keep_the_version_of_their_catalogs)
