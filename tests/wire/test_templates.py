"""CREATE DATABASE copies the catalogs of its template, whether their pages can be taken whole or not.

    tests/wire/test_templates.py PROGRAM
"""
import concurrent.futures
import contextlib
import subprocess
import sys
import tempfile

import server
import tap
from answers import cells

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
        return [sorted(cells(c, sql), key=str) for sql in CATALOGS]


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


class Temporary(server.Server):
    def launch(self):
        with open(f"{self.folder}/log", "ab") as log:
            self.process = subprocess.Popen(
                [self.program, "serve", "--temporary", "--port", str(self.port), "--socket", self.folder, *self.locale],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)


def has_stored_template1(db):
    return cells(db.connect(), "select from pg_database where datname = 'template1' and pg_database_size(oid) > 0")


def a_temporary_server_stores_template1_for_its_first_sessions():
    with Temporary(PROGRAM) as db:
        expected = catalogs(db, "postgres", "create role r; drop role r; create database early")
        assert catalogs(db, "early") == expected
        assert not has_stored_template1(db)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            assert list(pool.map(catalogs, [db] * 3, ["template1"] * 3)) == [expected] * 3
        assert has_stored_template1(db)


def a_backup_of_a_temporary_server_stores_template1_as_it_starts():
    with Temporary(PROGRAM) as source, tempfile.TemporaryDirectory() as folder:
        subprocess.run(["pg_basebackup", "-h", source.folder, "-p", str(source.port), "-U", "postgres", "-X", "fetch",
                        "-D", f"{folder}/data"], check=True)
        with server.Server(PROGRAM, data=folder) as db:
            assert has_stored_template1(db)
            assert catalogs(db, "template1") == catalogs(source, "postgres")
            stop_and_check(db)


tap.run(copies_equal_their_templates_and_survive_a_crash, a_temporary_server_stores_template1_for_its_first_sessions,
        a_backup_of_a_temporary_server_stores_template1_as_it_starts)
