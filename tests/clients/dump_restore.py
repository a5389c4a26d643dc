#!/usr/bin/python3
"""A whole server goes through pg_dumpall and pg_restore and stays the same: tests/clients/dump_restore.py PROGRAM. Speaks TAP.

dump_restore.sql fills the server; dump_restore.out is what pg_dumpall writes of a PostgreSQL 15 filled so, made by

    tools/oracle.sh tests/clients/dump_restore.py --record
"""
import contextlib
import difflib
import os
import pathlib
import re
import subprocess
import sys
import tempfile

import server
import tap

HERE = pathlib.Path(__file__).resolve().parent
SCRIPT, OF_POSTGRESQL = HERE / "dump_restore.sql", HERE / "dump_restore.out"


def run(*command, text=None, **env):
    done = subprocess.run(command, input=text, capture_output=True, encoding="utf-8", check=False,
                          env={**os.environ, "PGUSER": "postgres", "PGTZ": "UTC", **env})
    assert done.returncode == 0 and done.stderr == "", f"{command[0]}: {done.stderr}"
    return done.stdout


def psql(text, **env):
    return run("psql", "-XqAtw", "-v", "ON_ERROR_STOP=1", "-f", "-", text=text, **env)


def dump_all():
    """But for the versions and the keys that it makes up."""
    return re.sub(r"(?m)^(-- Dumped|\\restrict|\\unrestrict).*\n", "", run("pg_dumpall"))


def without_secrets(dump):
    """Each server salts a password in its own way."""
    return re.sub(r"SCRAM-SHA-256[^']*", "", dump)


@contextlib.contextmanager
def server_of(script):
    """A fresh server that has run the script, and that the client programs find. It has the role postgres already, as PostgreSQL."""
    with server.Server(sys.argv[1]) as s:
        os.environ.update(PGHOST=s.host, PGPORT=str(s.port))
        psql(script.replace("CREATE ROLE postgres;\n", ""))
        yield


def assert_same(wanted, got):
    assert wanted == got, "\n".join(list(difflib.unified_diff(wanted.splitlines(), got.splitlines(), lineterm="", n=1))[:80])


def assert_app_can_work():
    psql("alter role postgres password 'admin'")  # from now on passwords are asked for
    answer = psql("show work_mem; show statement_timeout; show datestyle; select count(*) from daily;"
                  "insert into item (customer) values (10) returning id", PGUSER="app", PGPASSWORD="secret", PGDATABASE="shop")
    assert answer.splitlines() == ["8MB", "1min", "ISO, DMY", "2", "3"], answer


def our_dump_is_restored():
    with server_of(SCRIPT.read_text(encoding="utf-8")):
        dump = dump_all()
    assert_same(without_secrets(OF_POSTGRESQL.read_text(encoding="utf-8")), without_secrets(dump))
    with server_of(dump):
        assert_same(dump, dump_all())
        assert_app_can_work()


def the_dump_of_postgresql_is_restored():
    dump = OF_POSTGRESQL.read_text(encoding="utf-8")
    with server_of(dump):
        assert_same(dump, dump_all())
        assert_app_can_work()


def pg_restore_replaces_a_database():
    with server_of(SCRIPT.read_text(encoding="utf-8")), tempfile.TemporaryDirectory() as folder:
        dump = dump_all()
        run("pg_dump", "--format=custom", "--file", f"{folder}/shop", "shop")
        for options in (["--create", "-d", "postgres"], ["--create", "--jobs=2", "-d", "postgres"], ["-d", "shop"]):
            psql("delete from sales.item", PGDATABASE="shop")
            run("pg_restore", "--exit-on-error", "--clean", *options, f"{folder}/shop")
            assert_same(dump, dump_all())
        assert_app_can_work()


def operators_that_have_no_name_keep_their_meaning():
    tests = ["nullif(v, 'a') is null", "v is not distinct from 'a'", "h is not distinct from 'k=>1'", "(v, 1) > ('a', 0)",
             "v in (select 'a'::citext)", "(v, 1) in (select 'a'::citext, 1)", "v::text is distinct from 'a'",
             "case v when 'a' then true else false end", "exists (select from (select 'a'::citext v) x natural join t)"]
    script = "create extension citext; create extension hstore; create table t (v citext, h hstore);"
    script += "".join(f"create view v{i} as select {test} as holds from t;" for i, test in enumerate(tests))
    script += "".join(f"alter table t add check ({test});" for test in tests if "select" not in test)
    with server_of(script + "insert into t values ('A', 'k=>1')"):
        dump = dump_all()
    assert "OPERATOR(public.=) ANY ( SELECT" in dump
    with server_of(dump):
        assert psql("".join(f"table v{i};" for i in range(len(tests)))).split() == ["t"] * len(tests)
        assert psql("set search_path = ''; create view public.w as select v = 'a' from public.t; table public.w") == "f\n"


if sys.argv[1] == "--record":
    psql(SCRIPT.read_text(encoding="utf-8"))
    OF_POSTGRESQL.write_text(dump_all(), encoding="utf-8")
else:
    tap.run(our_dump_is_restored, the_dump_of_postgresql_is_restored, pg_restore_replaces_a_database,
            operators_that_have_no_name_keep_their_meaning)
