"""Snapshots that are handed from one session to another, and those that become too old.

    tests/wire/test_snapshots.py PROGRAM
"""
import sys
import time

import server
import tap
from pgwire import PgError

REPEATABLE, SERIALIZABLE = "begin isolation level repeatable read", "begin isolation level serializable"


def answer(c, sql):
    """The last value of the last statement, its tag if it has no rows, or the SQLSTATE."""
    try:
        result = c.query(sql)[-1]
    except PgError as e:
        return e.sqlstate
    return result.rows[-1][-1].decode() if result.rows else result.tag


def export(begin):
    return f"set transaction snapshot '{answer(a, f'{begin}; select pg_export_snapshot()')}'"


def an_importer_sees_what_the_exporter_saw():
    a.query("create table t (v int); insert into t values (1)")
    adopt = export("begin; insert into t values (10)")
    b.query("update t set v = 2")
    assert answer(a, "select sum(v) from t") == "12"
    assert answer(b, f"{REPEATABLE}; {adopt}; select sum(v) from t") == "1"
    a.query("commit")
    assert answer(b, "select sum(v) from t") == "1"
    assert answer(b, "update t set v = 3") == "40001"
    assert answer(b, f"rollback; {REPEATABLE}; {adopt}") == "22023"
    b.query("rollback")


def a_serializable_importer_is_validated_from_the_snapshot_on():
    adopt = export(SERIALIZABLE)
    b.query(f"{SERIALIZABLE}; insert into t select sum(v) from t; commit")
    assert answer(b, f"{SERIALIZABLE}; {adopt}; insert into t select sum(v) from t; commit") == "40001"
    a.query("commit")


def refusals():
    a.query("create database other")
    elsewhere = s.connect(database="other")
    for exporter, c, importer, expected in [
            (REPEATABLE, b, "begin", "0A000"),
            (REPEATABLE, b, f"{REPEATABLE}; select 1", "25001"),
            (REPEATABLE, b, f"{REPEATABLE}; savepoint s", "25001"),
            (REPEATABLE, b, f"{SERIALIZABLE} read only", "0A000"),
            (f"{SERIALIZABLE} read only", b, SERIALIZABLE, "0A000"),
            (f"{SERIALIZABLE} read only", b, f"{SERIALIZABLE} read only", "SET"),
            (REPEATABLE, elsewhere, REPEATABLE, "0A000")]:
        assert answer(c, f"{importer}; {export(exporter)}") == expected, (exporter, importer)
        a.query("rollback")
        c.query("rollback")
    for name in ("", "x", "FFFFFFFF-FFFFFFFF-1", "0" * 100):
        assert answer(b, f"rollback; {REPEATABLE}; set transaction snapshot '{name}'") == "22023"
    assert answer(b, "rollback; begin; savepoint s; select pg_export_snapshot()") == "25001"
    assert answer(b, "rollback; begin; select pg_export_snapshot(); prepare transaction 'p'") == "0A000"
    b.query("rollback")


def at_the_limit_an_idle_reader_is_cancelled_and_no_writer():
    b.query("create table big (k int primary key, v int); insert into big select i, 0 from generate_series(1, 70000) i; analyze big")
    a.query(f"{REPEATABLE}; declare c cursor for select * from big; savepoint s")
    b.query("delete from big where k = 1; update big set v = 1")
    for _ in range(6000):
        if (found := answer(a, "select v from big where k = 1")) != "0":
            break
        time.sleep(0.01)
    assert found == "72000", found
    b.query("update big set v = 2 where k = 2; commit")
    b.query("vacuum big")
    for sql in ("select v from big where k = 1", "select count(*) from big", "delete from big where k = 3", "fetch c"):
        assert answer(a, f"rollback to s; {sql}") == "72000", sql
    assert answer(a, "rollback; select sum(v) from big") == "70000"


with server.Server(sys.argv[1], "--set", "undo_memory=4MB", "--set", "undo_file_limit=1MB") as s:
    a, b = s.connect(), s.connect()
    tap.run(an_importer_sees_what_the_exporter_saw, a_serializable_importer_is_validated_from_the_snapshot_on, refusals,
            at_the_limit_an_idle_reader_is_cancelled_and_no_writer)
