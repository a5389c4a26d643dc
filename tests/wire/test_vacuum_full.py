"""VACUUM FULL gives disk back, and changes nothing that anybody can see.

    tests/wire/test_vacuum_full.py PROGRAM
"""
import pathlib
import sys
import threading

import tap
from answers import cells, value, wait_until
from cluster import Cluster
from damage import Directory
from protocols import sqlstate
from streams import refusal

PROGRAM = sys.argv[1]
ROWS = "select i, repeat(md5(i::text), 20) from generate_series(1, 6000) i"


def warnings(c, sql):
    notices = []
    c.on_notice = notices.append
    c.query(sql)
    return " ".join(notice["M"] for notice in notices)


def digest(c, table):
    return value(c, f"select count(*) || ' ' || md5(string_agg(t::text, '' order by t::text)) from {table} t")


def file_of(c, table):
    return value(c, f"select relfilenode from pg_class where oid = '{table}'::regclass")


def allocated(d):
    return sum(path.stat().st_blocks * 512 for path in pathlib.Path(d.data).rglob("data"))


def shrinks(d, c, table, sql):
    before = digest(c, table)
    c.query("checkpoint")
    full = allocated(d)
    assert warnings(c, sql) == ""
    wait_until(lambda: allocated(d) < full - (2 << 20), f"fewer than {full} bytes are allocated", 20)
    assert digest(c, table) == before


def rows_indexes_and_long_values_are_copied():
    c = server.connect()
    c.query("create table t (k int primary key, v text, gone int, long text, n int generated always as identity,"
            "twice int generated always as (2 * k) stored); alter table t alter long set storage external")
    c.query(f"insert into t (k, v) {ROWS}; update t set long = repeat(v, 20) where k % 50 = 0")
    c.query("alter table t drop gone, add later int default 7; create index on t (left(v, 8)) where k > 5;"
            "create table child (k int references t); insert into child values (100);"
            "create table heir () inherits (t); insert into heir (k, n) values (-1, 0)")
    c.query("create function fail() returns trigger language plpgsql as 'begin raise exception ''fired''; end';"
            "create trigger fail before insert on t for each row execute function fail()")
    c.query("vacuum freeze t")
    c.query("delete from only t where k % 20 <> 0")
    size = "select rustdb_disk_size('t') + pg_indexes_size('t')"
    before = int(value(c, size))
    expected = digest(c, "t")
    assert warnings(c, "vacuum (full, analyze) t") == ""
    assert int(value(c, size)) < before * 0.7 and digest(c, "t") == expected
    assert "23505" in refusal(c.query, "update t set k = 20 where k = 40")
    assert value(c, "select reltuples from pg_class where relname = 't'") == "300"
    c.query("drop table t, child cascade")


def partitions_and_all_tables_of_the_owner():
    c = server.connect()
    c.query("create user owner; create table others (i int); create table p (k int, v text) partition by hash (k);"
            "create table p0 partition of p for values with (modulus 2, remainder 0);"
            "create table p1 partition of p for values with (modulus 2, remainder 1); create table bare ()")
    c.query(f"insert into p select i, v from ({ROWS}) r (i, v), generate_series(1, 4)")
    c.query("delete from p where k % 10 <> 0; insert into bare default values")
    shrinks(server, c, "p", "vacuum full p, bare")
    c.query("alter table p0 owner to owner; alter table p0 enable row level security, force row level security")
    before, files = digest(c, "p"), [file_of(c, name) for name in ("p0", "others")]
    assert "only table or database owner" in warnings(server.connect(user="owner"), "vacuum full")
    assert digest(c, "p") == before and file_of(c, "p0") != files[0] and file_of(c, "others") == files[1]
    assert value(c, "select count(*) from bare") == "1" and "42P01" in refusal(c.query, "vacuum full p, missing")


def histories_slots_and_projections_go_on():
    c = server.connect()
    c.query("create table h (k int primary key, v int) with (history = '1 day'); insert into h values (1, 1), (2, 2)")
    c.query("create materialized view total with (incremental) as select sum(v) from h;"
            "create materialized view plain as table h")
    c.query("select pg_create_logical_replication_slot('s', 'test_decoding')")
    then, file = value(c, "select pg_current_wal_lsn()"), file_of(c, "h")
    c.query("delete from h where k = 1")
    assert "compacted by REFRESH" in warnings(c, "vacuum full h, total, plain") and file_of(c, "h") != file
    c.query("update h set v = 5")
    assert cells(c, f"select op from rustdb_changes('{{h}}', '{then}')") == [["delete"], ["update"]]
    assert value(c, "select count(*) from pg_logical_slot_get_changes('s', null, null) where data ~ '^table'") == "2"
    c.query("select pg_drop_replication_slot('s'), rustdb_wait('total')")
    assert (value(c, "table total"), value(c, "select count(*) from plain")) == ("5", "2")
    c.query(f"set as_of = '{then}'")
    assert "read-only" in warnings(c, "vacuum full h") and value(c, "select sum(v) from h") == "3"
    assert value(c, "reset as_of; select sum(v) from h") == "5"


def older_snapshots_see_their_rows():
    c, old = server.connect(), server.connect()
    c.query("create table s (k int primary key); insert into s values (1), (2)")
    c.query("set default_transaction_isolation = serializable")
    file = file_of(c, "s")
    old.query("begin isolation level repeatable read; select 1")
    assert warnings(c, "vacuum full s") == "" and file_of(c, "s") != file
    assert value(old, "select count(*) from s") == value(old, "set enable_seqscan = off; select max(k) from s") == "2"
    assert "lock not available" in warnings(c, "vacuum (full, skip_locked) s")
    old.query("commit; begin isolation level repeatable read; select 1")
    c.query("delete from s where k = 2")
    assert "older snapshot" in warnings(c, "vacuum full s")
    assert value(old, "select count(*) from s") == "2"
    old.close()


def writers_wait_and_lose_nothing():
    c, stop, done = server.connect(), threading.Event(), []
    c.query("create table w (k int primary key, n int); insert into w values (0, 0), (1, 0), (2, 0)")

    def write(k):
        writer = server.connect()
        while not stop.is_set():
            writer.query(f"update w set n = n + 1 where k = {k}")
            done.append(k)

    writers = [threading.Thread(target=write, args=(k,)) for k in range(3)]
    for writer in writers:
        writer.start()
    wait_until(lambda: len(set(done)) == 3, "all write")
    said = "".join(warnings(c, "vacuum full w") for _ in range(5))
    stop.set()
    for writer in writers:
        writer.join()
    assert (said, int(value(c, "select sum(n) from w"))) == ("", len(done)), said


def the_directory_is_whole_after_a_crash():
    before = digest(server.connect(), "p")
    server.run("vacuum full p")
    server.kill()
    status, output = server.command("check")
    assert status == 0 and digest(server.start().connect(), "p") == before, output


def each_group_compacts_its_shards():
    with Directory(PROGRAM, "--set", "freeze_after=-1", "--set", "debug_groups=2") as d:
        c = d.start().connect()
        c.query("create table t (k int primary key, v text) with (distributed_by = 'k'); create table home (i int)")
        c.query(f"insert into t {ROWS}; insert into t select -k, v from t; delete from t where k % 10 <> 0")
        member = d.path("groups/2/data")
        full = member.stat().st_blocks
        shrinks(d, c, "t", "vacuum full")
        wait_until(lambda: member.stat().st_blocks < full - 2048, "the other group gives blocks back")
        c.query("create table later (k int) with (distributed_by = 'k'); alter table t add x int; truncate t, home")

        old = d.connect()
        c.query("insert into later select generate_series(1, 20)")
        old.query("begin isolation level repeatable read; select 1")
        c.query("delete from later; select rustdb_undistribute('later')")
        assert warnings(c, "vacuum full later") == "" and "40001" in refusal(old.query, "table later")


def followers_keep_their_snapshots():
    with Cluster(PROGRAM) as cluster:
        c, old = cluster.leader().connect(), cluster.followers()[0].local()
        c.query(f"create table t (k int primary key, v text); insert into t {ROWS}; delete from t where k % 10 <> 0")
        expected, file = digest(c, "t"), file_of(c, "t")
        wait_until(lambda: digest(old, "t") == expected, "the follower has the rows")
        old.query("begin isolation level repeatable read; select 1")
        wait_until(lambda: warnings(c, "vacuum full t") == "", "the table is copied")
        fresh = cluster.followers()[0].local()
        wait_until(lambda: file_of(fresh, "t") != file, "the follower has the copy")
        assert digest(old, "t") == digest(fresh, "t") == expected


def cluster_hides_no_row_from_an_older_snapshot():
    c, old = server.connect(), server.connect()
    c.query("create table sorted (k int primary key); insert into sorted values (2), (1)")
    assert warnings(c, "vacuum full sorted") == ""
    old.query("begin isolation level repeatable read; select 1")
    c.query("cluster sorted using sorted_pkey")
    assert value(old, "select array(table sorted)") == "{1,2}"
    old.query("commit; begin isolation level repeatable read; select 1")
    c.query("delete from sorted where k = 2; cluster sorted")
    assert sqlstate(old, "table sorted") == "40001"
    old.close()


with Directory(PROGRAM, "--set", "freeze_after=-1") as server:
    server.start()
    tap.run(rows_indexes_and_long_values_are_copied, partitions_and_all_tables_of_the_owner,
            histories_slots_and_projections_go_on, older_snapshots_see_their_rows, writers_wait_and_lose_nothing,
            the_directory_is_whole_after_a_crash, each_group_compacts_its_shards, followers_keep_their_snapshots,
            cluster_hides_no_row_from_an_older_snapshot)
