"""Vector indexes under concurrent writers and kills, in a small pool, after damage, on followers and on shards."""
import concurrent.futures
import itertools
import os
import pathlib
import random
import subprocess
import sys
import threading
from unittest import mock

import tap
from answers import one
from cluster import Cluster, wait_until
from nearest import assert_pages, assert_sound, fill, queries, recall
from server import Server
from shards import Shards

PROGRAM = sys.argv[1]
OPTIONS = ("--set", "enable_seqscan=off")
ROUNDS, WRITERS, TRANSACTIONS, BATCH = 3, 3, 90, 40
SCHEMA = "create extension vector; create table t (id int primary key, v vector(12)) {};" \
         "create index near on t using hnsw (v vector_l2_ops)"
# These vectors are long values, which a rollback frees while another writer may be reading them.
LONG = """alter table t add long vector(600) generated always as (v || array_fill(0, '{588}')::vector) stored;
    create index on t using ivfflat (long)"""


def write(c, batches, until, enough):
    for number in batches:
        first, rng = number * BATCH, random.Random(number)
        c.query(f"begin; {fill(first, first + BATCH - 1)}; savepoint s;"
                f"update t set v = v + v where id between {first} and {first + 5}; "
                f"{rng.choice(['release', 'rollback to'])} s;"
                f"delete from t where id = {first + 9}")
        assert one(c, "select id from t order by long <-> "
                      f"(select long from t where id = {first}) limit 1") == str(first)
        c.query(rng.choice(["commit", "commit", "rollback"]))
        if number >= until:
            enough.set()


def maintain(c):
    for sql in itertools.cycle(["vacuum t", "reindex index concurrently near"]):
        c.query(sql)


def every_row_keeps_its_code_through_kills():
    batches = itertools.count(1)
    with Server(PROGRAM, *OPTIONS, "--set", "buffer_pool_size=8MB") as s:
        s.connect().query(f"{SCHEMA.format('')}; {LONG}")
        for number in range(1, ROUNDS + 1):
            enough = threading.Event()
            with concurrent.futures.ThreadPoolExecutor(WRITERS + 1) as pool:
                jobs = [pool.submit(write, s.connect(), batches, number * TRANSACTIONS, enough) for _ in range(WRITERS)]
                jobs.append(pool.submit(maintain, s.connect()))
                for job in jobs:
                    job.add_done_callback(lambda _, event=enough: event.set())
                enough.wait()
                errors = [job.exception() for job in jobs if job.done()]
                s.kill()
            assert not errors, errors
            assert_sound(s)
            c = s.start().connect()
            assert recall(c, queries(c, 20)) >= 0.95


@mock.patch.dict(os.environ, RDB_ENCRYPTION="off")  # it finds the page by its bytes
def repair_rebuilds_a_damaged_index():
    page_bytes, list_key = 16384, b"\3\2\1\x18\0"  # the key of the first list's codes, and the length of one
    with Server(PROGRAM, *OPTIONS) as s:
        s.connect().query(f"{SCHEMA.format('')}; {fill(1, 20)}")
        s.stop()
        copies = pathlib.Path(s.data, "doublewrite")
        copies.write_bytes(bytes(copies.stat().st_size))
        file = pathlib.Path(s.data, "data")
        data = bytearray(file.read_bytes())
        (page,) = [at for at in range(0, len(data), page_bytes) if data.count(list_key, at, at + page_bytes) > 10]
        data[page + 200] ^= 1
        file.write_bytes(data)
        assert subprocess.run([PROGRAM, "check", s.data], capture_output=True, check=False).returncode != 0
        subprocess.run([PROGRAM, "repair", "--yes", s.data], capture_output=True, check=True)
        assert_sound(s)
        c = s.start().connect()
        assert recall(c, queries(c)) >= 0.95


@mock.patch.dict(os.environ, RDB_ENCRYPTION="off")  # each node would get a master key of its own
def followers_search_and_take_over():
    with Cluster(PROGRAM, *OPTIONS) as cluster:
        leader = cluster.leader()
        leader.connect().query(SCHEMA.format(""))
        for shift in 0, 2:
            leader.connect().query(fill(shift * 1000, shift * 1000 + 999, shift=shift))
            for follower in cluster.followers():
                c = follower.connect(cluster_route="local")
                assert recall(c, queries(c, shift=shift)) >= 0.95
        leader.kill()
        wait_until(lambda: cluster.leader().rows(fill(4000, 4999, shift=4) + " on conflict do nothing; select 1"),
                   "a write")
        c = cluster.leader().connect()
        assert recall(c, queries(c, shift=4) + queries(c)) >= 0.95


def each_group_searches_its_shards():
    with Shards(PROGRAM, *OPTIONS) as s:
        c = s.connect()
        c.query(SCHEMA.format("with (distributed_by = 'id', shards = 6)"))
        c.query(fill(1, 3000))
        assert recall(c, queries(c)) >= 0.95 and recall(c, queries(c), "t where id % 100 = 0") >= 0.95
        c.query("insert into t (id, v) values (0, null); set hnsw.ef_search = 1")
        for value in queries(c, 3):
            assert_pages(c, f"select id, v <-> {value} from t order by 2")
            assert_pages(c, f"select id, v <-> {value} from t order by -(v <-> {value}) desc nulls last, id")
            assert one(c, f"select id from t order by -(v <-> {value}) desc limit 1") == "0"


tap.run(every_row_keeps_its_code_through_kills, repair_rebuilds_a_damaged_index, followers_search_and_take_over,
        each_group_searches_its_shards)
