"""Transactions above READ COMMITTED that ask only some groups for their snapshot.

    tests/shards/test_shard_snapshots.py PROGRAM
"""
import concurrent.futures
import contextlib
import os
import pathlib
import struct
import sys
import threading
import time
from unittest import mock

import tap
from answers import expect, fails, one
from pgwire import PgError
from shards import Shards, requests_of

SCHEMA = """create table t (k int primary key, n int default 0) with (distributed_by = 'k');
    create table rates (rate int) with (reference); insert into t select generate_series(1, 30);
    create function total() returns bigint language plpgsql as 'begin return (select sum(n) from t); end'"""
key = {}


@contextlib.contextmanager
def filled():
    with Shards(sys.argv[1], "--set", "autovacuum=off") as server, contextlib.closing(server.connect()) as c:
        c.query(SCHEMA)
        for group in 1, 2, 3:
            key[group] = one(c, "select min(k) from generate_series(1, 30) k, rustdb_shards "
                                f"where shard = rustdb_shard_of('t', k) and group_id = {group}")
        server.admin = c
        yield server


def session(mode="auto", level="repeatable read", server=None):
    (server or db).admin.query("update t set n = 0")
    c = (server or db).connect()
    c.query(f"set cluster_snapshot_groups = '{mode}'; set default_transaction_isolation = '{level}'")
    return c


def read(group):
    return f"select n from t where k = {key[group]}"


def add(group):
    return f"update t set n = n + 1 where k = {key[group]}"


def covers_group_3(c, opening):
    """Either way, the transaction must not see a later commit there."""
    before = one(db.admin, read(3))
    c.query(opening)
    db.admin.query(add(3))
    try:
        expect(c, read(3), before)
        return True
    except PgError as e:
        assert e.sqlstate == "40001" and "further group" in e.fields["M"], e.fields
        return False
    finally:
        c.query("rollback")


def batch(c, *statements):
    messages = [message for sql in statements
                for message in ((b"P", b"\0" + sql.encode() + bytes(3)), (b"B", bytes(8)), (b"E", bytes(5)))]
    c.sock.sendall(b"".join(kind + struct.pack("!I", len(body) + 4) + body for kind, body in [*messages, (b"S", b"")]))
    while (kind := c._receive()[0]) != b"Z":
        assert kind != b"E"


def a_lone_query_asks_only_its_groups():
    c, asking_all = session(), session("all")
    assert requests_of(db, lambda: c.query(read(1))) == requests_of(db, lambda: batch(c, read(1))) == 0
    assert requests_of(db, lambda: batch(c, read(1), read(1))) > 0
    assert requests_of(db, lambda: c.query(f"{read(1)}; {read(1)}")) > 0
    assert requests_of(db, lambda: c.query(read(2))) < requests_of(db, lambda: asking_all.query(read(2)))
    db.admin.query(add(3))
    expect(c, f"select total() from t where k = {key[2]}", "1")


def only_the_setting_first_leaves_out_groups_that_may_be_needed():
    for mode, covers in ("auto", True), ("all", True), ("first", False):
        c = session(mode)
        for _ in range(100):
            c.query(f"begin; {read(2)}; {add(2)}; commit")
        assert covers_group_3(c, "begin; select 1")
        assert covers_group_3(c, f"begin; {read(2)}") == covers, mode
        assert covers_group_3(c, f"begin; {read(2)}"), "the retry"


def a_users_code_in_a_lone_query_may_read_any_group():
    db.admin.query(f"""
        create function known(int) returns bool immutable language plpgsql as
            'begin perform pg_sleep(0.3); return ({read(3)}) >= 0; end';
        create function step(bool, int) returns bool language sql as 'select known($2)';
        create aggregate all_known(int) (sfunc = step, stype = bool);
        create domain checked as int check (known(value)); create type holder as (v checked)""")
    c = session()
    for value in ("known(k)", "all_known(k)", "k::checked > 0", "format('{%s}', k)::checked[] is not null",
                  "(jsonb_populate_record(null::holder, jsonb_build_object('v', k))).v > 0",
                  "(select v > 0 from jsonb_to_record(jsonb_build_object('v', k)) as r(v checked))"):
        c.send_query(f"select {value} from t where k = {key[1]}")
        time.sleep(0.1)
        db.admin.query(add(3))
        assert c.read_results()[0].rows == [[b"t"]], value


def a_lone_query_outlasts_moves():
    def read_on():
        with contextlib.closing(session()) as c:
            while not stop.is_set():
                expect(c, read(2), "0")

    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        readers = [pool.submit(read_on) for _ in range(2)]
        try:
            for group in 3, 1, 2, 3, 2:
                db.admin.query(f"select rustdb_move_shard(rustdb_shard_of('t', {key[2]}), {group})")
                db.admin.query("select rustdb_cluster_wait()")
        finally:
            stop.set()
        for reader in readers:
            reader.result()


def joined_late(level, statement):
    """The server's own commits may get in the way of an attempt."""
    for _ in range(100):
        c = session("first", level)
        try:
            return c, one(c, f"begin; {read(2)}; {statement}")
        except PgError as e:
            assert e.sqlstate == "40001", e.fields
            c.close()
    raise AssertionError("no group has joined")


def a_group_without_later_commits_joins():
    c, _ = joined_late("serializable", read(3))
    db.admin.query(f"begin isolation level serializable; {read(2)}; {add(3)}; commit")
    expect(c, read(3), "0")
    fails(c, f"{add(2)}; commit", "40001")
    c, name = joined_late("repeatable read", "select pg_export_snapshot()")
    importer = session()
    db.admin.query(add(3))
    expect(importer, f"begin; set transaction snapshot '{name}'; select sum(n) from t", "0")
    for each in c, importer:
        each.query("commit")


def every_way_to_a_further_group_is_checked():
    c = session("first")
    c.query(f"begin; {read(1)}; savepoint a")
    db.admin.query(add(3))
    for sql in ("select total()", "select count(*) from t", add(3), "insert into rates values (1)",
                "insert into t select generate_series(31, 60)", "copy t to stdout"):
        fails(c, sql, "40001", "further group")
        c.query("rollback to a")
    fails(c, "release a; select pg_export_snapshot()", "40001", "further group")
    c.query("rollback")


def the_planted_bug_shows_half_of_a_transaction():
    with mock.patch.dict(os.environ, RDB_PLANT="late_group_reads_ahead"), filled() as planted:
        c = session("first", server=planted)
        expect(c, f"begin; {read(2)}", "0")
        planted.admin.query(f"{add(2)}; {add(3)}")
        if b"late_group_reads_ahead" not in pathlib.Path(sys.argv[1]).read_bytes():
            raise tap.Skip("this build has no planted bugs")
        assert [one(c, read(group)) for group in (2, 3)] == ["0", "1"]
        c.close()


with filled() as db:
    tap.run(a_lone_query_asks_only_its_groups, only_the_setting_first_leaves_out_groups_that_may_be_needed,
            a_users_code_in_a_lone_query_may_read_any_group, a_lone_query_outlasts_moves,
            a_group_without_later_commits_joins, every_way_to_a_further_group_is_checked,
            the_planted_bug_shows_half_of_a_transaction)
