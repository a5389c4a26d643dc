"""CREATE DATABASE copies the catalogs of its template, whether their pages can be taken whole or not.

    tests/wire/test_templates.py PROGRAM
"""
import concurrent.futures
import contextlib
import pathlib
import subprocess
import sys

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path += [str(TESTS), str(TESTS / "unit/build")]
import server  # noqa: E402
import tap  # noqa: E402
from streams import rows  # noqa: E402

PROGRAM = sys.argv[1]
CATALOGS = ("select oid, relname, relacl from pg_class", "select attrelid, attname from pg_attribute",
            "select oid, proname, md5(prosrc) from pg_proc", "table pg_description", "table pg_depend")
CHANGES = (
    ";".join(f"create table t{n} (id serial primary key)" for n in range(40)),
    f"create function f() returns text language sql as $$select '{[n ** 9 for n in range(3000)]}'$$",
    "drop table t3, t20; alter table t7 rename to renamed; begin; create table never (); rollback",
    "comment on function abs(int) is 'changed'; comment on type bool is null; revoke all on pg_am from public")


def catalogs(db, database, change=""):
    with contextlib.closing(db.connect(database=database)) as c:
        for sql in change.split("; "):
            c.query(sql)
        return [sorted(rows(c, sql), key=str) for sql in CATALOGS]


def stop_and_check(db):
    db.stop()
    done = subprocess.run([PROGRAM, "check", db.data], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def copies_equal_their_templates_and_survive_a_crash():
    """An old snapshot keeps the versions of the first copy's template; a restart ends those of the second."""
    with server.Server(PROGRAM) as db:
        for change in CHANGES:
            old = db.connect()
            old.query("begin isolation level repeatable read; select from pg_am")
            expected = catalogs(db, "template1", change)
            for name in "first", "second":
                c = db.connect()
                c.query(f"drop database if exists {name}")  # the next gets its pages, in another order
                c.query(f"create database {name}")
                db.kill()
                assert catalogs(db.start(), name) == expected, (name, change[:50])
        db.connect(database="second").query("drop function f; drop table t1; create table t3 (id serial primary key)")
        assert catalogs(db, "template1") == expected
        stop_and_check(db)


def template1_is_stored_by_its_first_sessions():
    size = "select from pg_database where datname = 'template1' and pg_database_size(oid) > 0"
    with server.Server(PROGRAM) as db:
        expected = catalogs(db, "postgres", "create role r; drop role r; create database early")
        db.kill()
        assert catalogs(db.start(), "early") == expected
        assert not rows(db.connect(), size)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            assert list(pool.map(catalogs, [db] * 3, ["template1"] * 3)) == [expected] * 3
        assert rows(db.connect(), size)
        stop_and_check(db)


tap.run(copies_equal_their_templates_and_survive_a_crash, template1_is_stored_by_its_first_sessions)
