"""`rustdb restore --table`: what comes back, what is reported, and what is refused.

    tests/wire/test_restore_table.py PROGRAM
"""
import os
import pathlib
import signal
import subprocess
import sys

import tap
from answers import wait_until
from restoring import Archiving, rustdb

PROGRAM = os.path.abspath(sys.argv[1])
ODD = '''"a b"."it's ""%s"" \\ USING ü"'''
SCHEMA = rf"""
create schema "a b"; create role clerk login; create type mood as enum ('fine');
create function positive(int) returns bool immutable return $1 > 0;
create table other (i int primary key); insert into other values (1);
create table {ODD} (
    id serial primary key, gone int, "N %" bigint generated always as identity (increment 5),
    name text collate "POSIX" unique, f float8 default 0.5, day date, span interval, doc jsonb, raw bytea,
    list numeric(5, 2)[], i int references other check (positive(i)), twice int generated always as (id * 2) stored,
    constraint small check (id < 100000)) with (fillfactor = 70);
alter table {ODD} drop gone, enable row level security, force row level security;
create policy nobody on {ODD} using (false);
create index on {ODD} using gin (doc); create unique index on {ODD} (lower(name)) where f > 0;
comment on column {ODD}.f is 'it''s';
insert into {ODD} (name, f, day, span, doc, raw, list, i) values
    (E'\\.\n\t\\N€', 'NaN', 'infinity', '-1 day +2 hours', '{{"a": null}}', '\x00ff', '[0:1]={{NULL,NaN}}', 1),
    ('', '-0', '0044-03-04 BC', '-1 day -2 hours', 'null', convert_to(repeat('long', 100000), 'UTF8'), '{{}}', null);
insert into {ODD} (f) select 1 / i::float8 from generate_series(1, 5000) i;
create table parts (k int primary key, v int) partition by range (k) with (distributed_by = 'k');
create index on parts (v);
create table low partition of parts for values from (0) to (5); create table high partition of parts default;
insert into parts select generate_series(1, 10);
create table moods (m mood)"""
DIGEST = "select md5(string_agg(t::text, '' order by id)) from {} t"


def command(*words):
    return ["restore", "--backup", backup, "--archive", s.archive, "--to-time", moment, "-h", s.host, "-p", str(s.port),
            *words]


def restore(*words, status=0):
    output = rustdb(PROGRAM, *command(*words), status=status)
    assert not list(scratch.iterdir())
    return output


def values_and_definition_come_back():
    output = restore("--table", ODD, "--as", "public.back")
    assert "with 5002 rows" in output and s.value(DIGEST.format("back")) == digest
    omitted = [line for line in output.splitlines() if line.startswith("not restored")]
    assert len(omitted) == 4, output
    for words in "positive(integer) does not exist", "FOREIGN KEY", "policy nobody", "generated column twice":
        assert words in "".join(omitted), output
    assert s.run('insert into back default values returning id > 5002, "N %" % 5, f') == [("t", "1", "0.5")]
    assert s.run("select relrowsecurity, reloptions, col_description(oid, 4),"
                 " (select count(*) from pg_index where indrelid = c.oid),"
                 " (select count(*) from pg_constraint where conrelid = c.oid),"
                 " (select collation for (name) from back limit 1) from pg_class c where relname = 'back'") == [
        ("t", "{fillfactor=70}", "it's", "4", "3", '"POSIX"')]


def partitions_become_one_table_of_the_role_that_asks():
    s.run("create database second owner clerk")
    output = restore("-t", "PARTS", "-U", "clerk", "-d", "second", "--from-database", "postgres")
    assert output.count("not restored") == 1, output
    assert s.run("select sum(k), (select tableowner from pg_tables where tablename = 'parts_restored')"
                 " from parts_restored", database="second") == [("55", "clerk")]
    assert s.run("select from pg_class where 'distributed_by=k' = any(reloptions)", database="second")


def a_failure_leaves_nothing():
    early = restore("-t", "parts", "--as", "parts", status=1)
    assert "already exists" in early and "Copying" not in early
    assert "permission denied" in restore("-t", "parts", "-U", "clerk", "-d", "postgres", status=1)
    assert "valid identifier" in restore("-t", "parts; drop table other", status=1)
    assert "had no table public.later" in restore("-t", "later", status=1)
    assert 'mood" does not exist' in restore("-t", "moods", status=1)
    assert "either --data" in restore("-t", "parts", "--data", scratch / "new", status=2)
    assert "go with --table" in restore("--data", scratch / "new", status=2)
    assert not s.run("select from pg_class where relname like '%restored'")
    assert len(list(s.archive.glob("*.history"))) == 1


def a_signal_removes_the_temporary_directory():
    pipe = max(s.archive.glob("*.history"))  # the restore waits when it opens this
    pipe.unlink()
    os.mkfifo(pipe)
    with subprocess.Popen([PROGRAM, *command("-q", "-t", "parts")]) as process:
        wait_until(lambda: list(scratch.iterdir()))
        (next(scratch.iterdir()) / "data/part").mkdir(parents=True)
        process.send_signal(signal.SIGINT)
    assert process.returncode == 130 and not list(scratch.iterdir())


with Archiving(PROGRAM).start_archiving() as s:
    scratch = pathlib.Path(s.folder, "scratch")
    scratch.mkdir()
    os.environ.update(TMPDIR=str(scratch), PGUSER="postgres", PGDATABASE="postgres", PGCLIENTENCODING="LATIN1")
    backup = s.backup("backup", "--compress")
    s.run(SCHEMA, f"vacuum freeze {ODD}")
    digest = s.value(DIGEST.format(ODD))
    s.run(*(f"alter database postgres set {setting}" for setting in (
        "datestyle = 'SQL, DMY'", "extra_float_digits = -5", "intervalstyle = sql_standard", "role = clerk")))
    moment = s.value("set datestyle = ISO", "select clock_timestamp()")
    s.run("set role none", "alter database postgres reset all", 'drop schema "a b" cascade', "drop function positive",
          "drop type mood cascade", "delete from parts", "create table later ()")
    s.flush()
    tap.run(values_and_definition_come_back, partitions_become_one_table_of_the_role_that_asks,
            a_failure_leaves_nothing, a_signal_removes_the_temporary_directory)
