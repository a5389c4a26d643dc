"""Large objects and snapshots of transaction IDs between sessions, and through psql and pg_dump.

    tests/wire/test_large_objects.py PROGRAM
"""
import os
import pathlib
import subprocess
import sys
import tempfile

import server
import tap
from pgwire import Connection

READ = 0x40000


def value(c: Connection, sql: str) -> str:
    return (c.query(sql)[-1].rows[0][0] or b"").decode()


def client(program: str, database: str, *args: str, text: str = "") -> str:
    done = subprocess.run([program, "-h", "127.0.0.1", "-p", str(s.port), "-U", "postgres", "-d", database, *args],
                          input=text, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


def psql(database: str, script: str) -> str:
    return client("psql", database, "-XAtq", "-v", "ON_ERROR_STOP=1", text=script).strip()


def a_reader_keeps_its_snapshot() -> None:
    reader, writer = s.connect(), s.connect()
    writer.query("select lo_from_bytea(1, 'before')")
    reader.query(f"begin; select lo_open(1, {READ})")
    writer.query("select lo_put(1, 0, 'after, and longer')")
    assert value(reader, "select encode(lo_get(1), 'escape')") == "after, and longer"
    writer.query("select lo_unlink(1)")
    assert value(reader, "select encode(loread(0, 99), 'escape')") == "before"
    reader.query("commit")


def libpq_imports_and_exports_and_a_dump_restores() -> None:
    data = os.urandom(300_000)
    with tempfile.TemporaryDirectory() as folder:
        given, got = pathlib.Path(folder, "given"), pathlib.Path(folder, "got")
        given.write_bytes(data)
        psql("postgres", "create database source; create database restored; create role reader;")
        oid = psql("source", f"""\\lo_import {given} 'a note'
            select :LASTOID;
            grant select on large object :LASTOID to reader;
            create collation ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
            create table t (name text collate ci unique, x xml); insert into t values ('Anna', '<a/>');
            create view v as select xmlelement(name n, xmlattributes(name), x) from t order by name collate "sv-x-icu";
            """)
        psql("restored", client("pg_dump", "source"))
        psql("restored", f"set role reader;\n\\lo_export {oid} {got}")
        assert got.read_bytes() == data
    assert psql("restored", f"select obj_description({oid}, 'pg_largeobject')") == "a note"
    assert psql("restored", "select v.* from v, t where name = 'ANNA'") == '<n name="Anna"><a/></n>'


def a_snapshot_lists_who_was_running() -> None:
    slow, undone, quick, observer = (s.connect() for _ in range(4))
    first = value(slow, "begin; select txid_current()")
    second = value(undone, "begin; select txid_current()")
    third = value(quick, "select txid_current()")
    undone.query("rollback")
    wanted = f"{first}:{int(third) + 1}:{first}"
    assert value(observer, "begin isolation level repeatable read; select txid_current_snapshot()") == wanted
    statuses = f"select concat_ws(',', txid_status({first}), txid_status({second}), txid_status({third}))"
    assert value(observer, statuses) == "in progress,aborted,committed"
    slow.query("commit")
    assert value(observer, "select txid_current_snapshot()") == wanted
    assert value(observer, statuses) == "committed,aborted,committed"
    assert value(observer, f"commit; select txid_visible_in_snapshot({first}, txid_current_snapshot())") == "t"


with server.Server(sys.argv[1]) as s:
    tap.run(a_reader_keeps_its_snapshot, libpq_imports_and_exports_and_a_dump_restores,
            a_snapshot_lists_who_was_running)
