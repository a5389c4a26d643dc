#!/usr/bin/python3
"""CREATE DATABASE beside writers and DDL, with kill -9 in the middle of a copy.

    tests/crash/kill_copies.py PROGRAM [--rounds N] [--seed N] [--cluster]

Each transaction changes all tables alike, so in every copy they must hold the same rows. `rustdb check` then compares
the indexes with their tables. With --cluster nothing is killed, and a follower reads the copies.
"""
import argparse
import concurrent.futures
import contextlib
import itertools
import random
import subprocess
import threading
import time

import cluster
import server
import tap
from pgwire import PgError

parser = argparse.ArgumentParser()
parser.add_argument("program")
parser.add_argument("--rounds", type=int, default=1)
parser.add_argument("--seed", type=int, default=1)
parser.add_argument("--cluster", action="store_true")
args = parser.parse_args()
rng = random.Random(args.seed)
OPTIONS = "--set", "max_prepared_transactions=4", "--set", "deadlock_timeout=50ms"
TABLES = "plain", "indexed", "altered", "sparse", "frozen", "parted", "unlogged"
ROWS = 2000
COLUMNS = "id int not null, k int, n int, s text"
SCHEMA = f"""
    create extension vector;
    create sequence ids start {ROWS + 1};
    create function noise(n int) returns text
        return (select string_agg(md5(n || '.' || g), '') from generate_series(1, n) g);
    create table plain ({COLUMNS}); create unlogged table unlogged ({COLUMNS});
    create table indexed ({COLUMNS}, v vector(2) default array[random(), random()]);
    create table altered ({COLUMNS}, gone text);
    create table sparse ({COLUMNS}, {",".join(f"c{n} text" for n in range(80))});
    create table frozen ({COLUMNS}, pad text default repeat('frozen', 200));
    create table parted ({COLUMNS}) partition by range (k);
    create table low partition of parted for values from (0) to (5); create table high partition of parted default;
    insert into plain select g, g % 10, 0, noise(g % 3) from generate_series(1, {ROWS}) g;
    {"".join(f"insert into {t} table plain;" for t in TABLES[1:])}
    {"".join(f"create index on {t} (id); create index on {t} (k);" for t in TABLES)}
    update altered set gone = noise(150) where id % 20 = 0;
    alter table altered drop gone, alter n type bigint, add late text default 'a default that is not short';
    create unique index on indexed (id) include (n); create index on indexed using hash (s);
    create index on indexed using gin ((array[k, n])); create index on indexed using brin (n);
    create index on indexed using gist (point(id, k)); create index on indexed using spgist (point(k, id));
    create index on indexed using hnsw (v vector_l2_ops);
    create materialized view total with (incremental) as select count(*), sum(n) from plain;
    select lo_from_bytea(1000, '0'), lo_from_bytea(1001, '0'); create table counter as values (0, 0), (1, 0)"""
DDL = ("create index concurrently if not exists by_n on plain (n)", "drop index concurrently if exists by_n",
       "reindex index concurrently sparse_k_idx", "reindex table unlogged", "vacuum freeze frozen", "vacuum indexed",
       "vacuum full sparse", "analyze altered", "checkpoint", "vacuum plain",
       "create temp table mine (id serial primary key) on commit drop")


def one(c, sql):
    return c.query(sql)[-1].rows[0]


def random_change(c, parity):
    first = rng.randrange(ROWS)
    where = f"where id between {first} and {first + rng.choice((2, 12, 60))} and id % 2 = {parity}"
    text = f"'{rng.randbytes(rng.choice((1, 20, 200, 3000, 12000))).hex()}'"
    new_id = int(one(c, "select nextval('ids')")[0])
    change = rng.choice((f"update @ set n = n + 1 {where}", f"update @ set k = (k + 3) % 10 {where}",
                         f"update @ set s = {text} {where}", f"update @ set s = null {where}",
                         f"delete from @ {where} and k = 1", f"insert into @ values ({new_id}, 3, 1, {text})"))
    return "".join(change.replace("@", t) + ";" for t in TABLES) + f"update altered set late = id {where};"


def write(c, parity):
    c.query(f"begin; {random_change(c, parity)} savepoint s; {random_change(c, parity)}")
    c.query(f"{rng.choice(('release', 'rollback to'))} s; update counter set column2 = column2 + 1"
            f" where column1 = {parity} returning lo_put(1000 + column1, 0, column2::text::bytea)")
    end = rng.choice(("commit", "commit", "rollback"))
    if rng.random() < 0.3:
        c.query(f"prepare transaction '{parity}'")
        end += f" prepared '{parity}'"
    c.query(end)


def survives_deadlock(c, step, *arguments):
    try:
        step(*arguments)
    except PgError as error:
        if "deadlock" not in str(error):
            raise
        c.query("rollback")
        return False
    return True


@contextlib.contextmanager
def under_load(db):
    stop = threading.Event()

    def repeat(step):
        with contextlib.suppress(OSError), contextlib.closing(db.connect()) as c:  # the server may be killed
            while not stop.wait(0.01):
                survives_deadlock(c, step, c)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        clients = pool.map(repeat, (lambda c: write(c, 0), lambda c: write(c, 1), lambda c: c.query(rng.choice(DDL))))
        try:
            yield
        finally:
            stop.set()
        list(clients)


def copy(db, name):
    with contextlib.closing(db.connect()) as c:
        while not survives_deadlock(c, c.query, f"create database {name} template postgres"):
            pass


def assert_consistent(c):
    found = {}
    for t, where in itertools.product(TABLES, ("true", "id > 0", "k >= 0")):
        found[t, where] = tuple(one(c, "set enable_seqscan = off; select count(*), sum(hashtext((id, k, n, s)::text))"
                                       f" from {t} where {where}"))
    assert len(set(found.values())) == 1, found
    assert one(c, "select bool_and(lo_get(1000 + column1) = column2::text::bytea) from counter")[0] == b"t"


def assert_usable(c):
    assert one(c, "select max(id) < nextval('ids') from plain")[0] == b"t"
    write(c, 0)
    assert_consistent(c)
    c.query("select rustdb_wait('total')")
    assert one(c, "table total") == one(c, "select count(*), sum(n) from plain")


def copies_are_whole_or_absent_after_a_kill():
    with server.Server(args.program, *OPTIONS) as db:
        db.connect().query(SCHEMA)
        for n in range(args.rounds):
            print(f"# round {n}", flush=True)
            with under_load(db):
                for name in "ab":
                    began = time.monotonic()
                    copy(db, name)
                copier = db.connect()
                copier.send_query("create database c template postgres")
                time.sleep(rng.uniform(0, time.monotonic() - began))
                db.kill()
            c = db.start().connect()
            for (gid,) in c.query("select gid from pg_prepared_xacts")[0].rows:
                c.query(f"commit prepared '{gid.decode()}'")
            names = "abc"[:2 + int(one(c, "select count(*) from pg_database where datname = 'c'")[0])]
            for name in ("postgres", *names):
                assert_usable(db.connect(database=name))
            db.stop()
            done = subprocess.run([args.program, "check", db.data], capture_output=True, text=True, check=False)
            assert done.returncode == 0, done.stdout + done.stderr
            c = db.start().connect()
            for name in names:
                c.query(f"drop database {name}")


def a_follower_has_the_copies():
    with cluster.Cluster(args.program, *OPTIONS, size=2) as nodes:
        leader, (follower,) = nodes.leader(), nodes.followers()
        leader.connect().query(SCHEMA)
        with under_load(leader):
            for n in range(args.rounds):
                copy(leader, f"copy{n}")
        for n in range(args.rounds):
            assert_usable(leader.connect(database=f"copy{n}"))
            assert_consistent(cluster.wait_until(lambda n=n: follower.local(database=f"copy{n}"), "the copy"))


tap.run(a_follower_has_the_copies if args.cluster else copies_are_whole_or_absent_after_a_kill)
