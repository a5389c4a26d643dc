"""Tables and indexes give back their empty pages, and nothing else shows."""
import contextlib
import os
import subprocess
import sys
import time

import server
import tap
from cluster import Cluster, wait_until
from pgwire import PgError

PROGRAM = sys.argv[1]
MB = 1 << 20
ROWS = "select i, repeat(md5(i::text), 30) from generate_series(1, 4000) i"


def rows(s, sql):
    with contextlib.closing(s.connect()) as c:
        return c.query(sql)[-1].rows


def number(s, sql):
    return int(rows(s, sql)[0][0])


def fill(s, table, source=ROWS):
    rows(s, f"create table {table} (id int primary key, body text); insert into {table} {source}")


def run(*arguments):
    done = subprocess.run([PROGRAM, *arguments], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def assert_sound(s):
    s.stop()
    assert "corrupted" not in s.log(), s.log()
    run("check", s.data)


def space_comes_back_without_vacuum_or_a_lock():
    def is_small():
        rows(s, "with old as (delete from queue returning id) insert into queue select max(id) + 1, 'job' from old")
        return (all(number(s, f"select pg_total_relation_size('{t}')") < 2 * MB for t in emptied)
                and number(s, "select rustdb_disk_size('newest')") < 2 * MB)
    emptied = ("earlier", "indexed", "frozen", "documents", "undone", "queue")
    with server.Server(PROGRAM) as s:
        fill(s, "earlier")
        rows(s, "delete from earlier")
        s.kill()
        s.start()
        for table in ("indexed", "frozen", "queue", "newest"):
            fill(s, table)
        fill(s, "documents", "select i, (select string_agg(md5(j::text), '') from generate_series(1, 3000) j) "
                             "from generate_series(1, 80) i")
        fill(s, "undone", "select 0")
        rows(s, "create index on indexed (body)")
        rows(s, "vacuum freeze frozen")
        with contextlib.closing(s.connect()) as holder:
            holder.query(f"begin; lock {', '.join(emptied)} in row exclusive mode")
            rows(s, f"begin; insert into undone {ROWS}; rollback")
            blocks = os.stat(f"{s.data}/data").st_blocks
            rows(s, """delete from indexed; delete from frozen; delete from documents;
                       delete from queue where id < 4000; delete from newest where id < 4000""")
            wait_until(lambda: time.sleep(1) or is_small(), "the tables to shrink", 60)
        assert (blocks - os.stat(f"{s.data}/data").st_blocks) * 512 > 15 * MB
        assert rows(s, "select (ctid::text::point)[0] < pg_relation_size('newest') / 16384 from newest") == [[b"t"]]
        assert_sound(s)


def cursors_outlive_the_pages_of_rows_that_they_do_not_see():
    with server.Server(PROGRAM) as s, contextlib.closing(s.connect()) as c, contextlib.closing(s.connect()) as loader:
        fill(s, "t", "select -i, '' from generate_series(1, 3000) i")
        rows(s, "create index on t using gin ((array[id / 10000]))")
        loader.query(f"begin; insert into t {ROWS}")
        queries = ["table t", "select * from t order by id", "select * from t where array[id / 10000] @> '{0}'"]
        c.query("begin")
        for i, query in enumerate(queries * 2):
            c.query(f"set enable_seqscan = off; declare c{i} no scroll cursor for {query}; fetch c{i}")
        loader.query("rollback")
        rows(s, "vacuum t")
        assert number(s, "select pg_table_size('t')") < MB
        for i in range(2 * len(queries)):
            if i == len(queries):  # the extents now go to both tables
                fill(s, "u", ROWS + " limit 1500")
                rows(s, "vacuum freeze u")
                rows(s, f"insert into t {ROWS}")
            assert len(c.query(f"fetch all c{i}")[-1].rows) == 2999
        c.query("commit")
        assert_sound(s)


def a_cancelled_snapshot_misses_no_rows_silently():
    with (server.Server(PROGRAM, "--set", "undo_file_limit=1MB", "--set", "undo_memory=4MB") as s,
          contextlib.closing(s.connect()) as c):
        fill(s, "t")
        wide = ", ".join(f"gen_random_uuid() as c{i}" for i in range(50))
        rows(s, f"create table u as select {wide} from generate_series(1, 9000)")
        c.query("begin isolation level repeatable read; select 1; savepoint a")
        rows(s, "delete from t")

        def is_purged():
            rows(s, "update u set " + ", ".join(f"c{i} = c{49 - i}" for i in range(50)))  # 9 MB of undo
            rows(s, "vacuum t")
            return number(s, "select pg_table_size('t')") < MB
        wait_until(is_purged, "the snapshot to be cancelled")
        for condition in ("ctid = '(40,1)'", "ctid > '(5,0)'", "ctid > '(40,0)'"):
            try:
                found = c.query(f"rollback to a; select from t where {condition}")
            except PgError as e:
                found = e
            assert "snapshot too old" in str(found), condition


def a_vector_index_keeps_no_codes_for_the_next_rows():
    load = "insert into t select i, array[i + {}, 1], repeat('x', 1000) from generate_series(1, 1500) i"
    with server.Server(PROGRAM) as s:
        rows(s, "create extension vector; create table t (id int, v vector(2), pad text);"
                "create index on t using hnsw (v vector_l2_ops)")
        for shift in (0, 700):
            rows(s, load.format(shift))
            assert number(s, "select id from t order by v <-> '[1000,1]' limit 1") == 1000 - shift
            rows(s, "delete from t")
            rows(s, "vacuum t")
            assert number(s, "select pg_table_size('t')") < MB
        assert_sound(s)


def only_a_committed_vector_index_decides_whether_pages_are_freed():
    with server.Server(PROGRAM, "--set", "autovacuum=off") as s:
        rows(s, "create extension vector")
        for table in ("indexed", "plain"):
            rows(s, f"create table {table} as select array[i, 1]::vector(2) as v, repeat('x', 1000) as pad "
                    "from generate_series(1, 1500) i")
        rows(s, "create index near on indexed using hnsw (v vector_l2_ops)")
        rows(s, "select from indexed, plain limit 1")
        rows(s, "begin; drop index near; create index on plain using hnsw (v vector_l2_ops);"
                "select from indexed, plain limit 1; rollback")
        rows(s, "delete from indexed; delete from plain")
        wait_until(lambda: time.sleep(1) or number(s, "select pg_table_size('plain')") < MB, "it to shrink", 60)
        assert number(s, "select pg_table_size('indexed')") > MB
        assert_sound(s)


def a_repair_brings_back_no_deleted_rows():
    with server.Server(PROGRAM) as s:
        fill(s, "t")
        rows(s, "checkpoint")
        rows(s, "delete from t where id not in (1, 4000)")
        rows(s, "vacuum t")
        s.kill()
        with open(f"{s.data}/data", "r+b") as f:
            f.write(b"damage")  # the first extent map
        run("repair", "--yes", s.data)
        s.start()
        assert rows(s, "select id from t") == [[b"1"], [b"4000"]]
        rows(s, f"insert into t {ROWS} on conflict do nothing")
        assert_sound(s)


def followers_shrink_with_the_leader():
    size = "select rustdb_disk_size('t'), pg_table_size('t'), count(*) from t"
    with Cluster(PROGRAM) as c:
        leader, follower = c.leader(), c.followers()[0]
        fill(leader, "t")
        assert follower.rows(size, cluster_route="local") == leader.rows(size)
        rows(leader, "update t set body = '' where id % 9 = 0; delete from t where id < 4000")
        wait_until(lambda: not rows(leader, "vacuum t") and number(leader, size) < 2 * MB, "the table to shrink")
        with contextlib.closing(leader.connect()) as owner:  # A follower has none of this table's pages.
            owner.query(f"create temporary table scratch as {ROWS}")
            follower.rows("select pg_table_size(oid) from pg_class where relname = 'scratch'", cluster_route="local")
            owner.query("delete from scratch")
            wait_until(lambda: owner.query("vacuum scratch")
                       and int(owner.query("select rustdb_disk_size('scratch')")[0].rows[0][0]) < MB, "it to shrink")
        rows(leader, f"insert into t {ROWS} limit 2000")
        assert follower.rows(size, cluster_route="local") == leader.rows(size)
        leader.kill()
        wait_until(lambda: c.leader().rows(f"insert into t {ROWS} on conflict do nothing; select 1"), "a write")
        assert number(c.leader(), "select count(*) from t") == 4000


def estimates_hold_for_a_table_that_has_shrunk():
    with server.Server(PROGRAM) as s:
        fill(s, "t")
        rows(s, "delete from t where id > 100")
        wait_until(lambda: not rows(s, "vacuum t") and number(s, "select pg_table_size('t')") < MB, "it to shrink")
        assert b"rows=100 " in rows(s, "analyze t; explain table t")[0][0]
        fill(s, "u", ROWS + " limit 700")  # most of its only extent is unused
        assert b"rows=700 " in rows(s, "analyze u; explain table u")[0][0]
        assert number(s, "select count(*) from pg_class where relallvisible > greatest(relpages, 0)") == 0


tap.run(space_comes_back_without_vacuum_or_a_lock, cursors_outlive_the_pages_of_rows_that_they_do_not_see,
        a_cancelled_snapshot_misses_no_rows_silently, a_vector_index_keeps_no_codes_for_the_next_rows,
        a_repair_brings_back_no_deleted_rows, followers_shrink_with_the_leader,
        estimates_hold_for_a_table_that_has_shrunk, only_a_committed_vector_index_decides_whether_pages_are_freed)
