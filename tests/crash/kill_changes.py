#!/usr/bin/python3
"""kill -9 under writers, while a reader follows rustdb_changes and resumes from its last position.

    tests/crash/kill_changes.py PROGRAM [--rounds N] [--seed S]

The reader folds the changes into a copy of the table. Every change raises a row's version, so a lost or repeated
one meets a row that is not its old row. After each restart the copy must come to equal the table.
Speaks TAP.
"""
import argparse
import concurrent.futures
import json
import random
import subprocess
import threading
import time
from typing import Any

import tap
from server import Server
from pgwire import Connection, PgError

KEYS, WRITERS = 60, 3
CONFLICTS = {"40P01", "55P03"}


class Follower:
    def __init__(self) -> None:
        self.copy: dict[int, Any] = {}
        self.after = "NULL"
        self.changes = 0
        self.progress = threading.Event()

    def follow(self, c: Connection) -> None:
        for lsn, op, old, new in c.query("select lsn, op, old, new "
                                         f"from rustdb_changes('{{t}}', {self.after})")[0].rows:
            if op != b"schema" and old is not None:
                row = json.loads(old)
                assert self.copy.pop(row["id"], None) == row, (lsn, op, row)
            if op != b"schema" and new is not None:
                row = json.loads(new)
                assert row["id"] not in self.copy, (lsn, op, row)
                self.copy[row["id"]] = row
            self.after = f"'{lsn.decode()}'"
            self.changes += 1
            self.progress.set()

    def follow_until_killed(self, c: Connection) -> None:
        try:
            while True:
                self.follow(c)
                time.sleep(0.005)
        except OSError:
            pass
        finally:
            self.progress.set()


def change(rng: random.Random) -> str:
    key, text = rng.randrange(KEYS), f"repeat(md5('{rng.random()}'), {rng.choice([1, 1, 1, 100])})"
    return rng.choice([
        f"insert into t values ({key}, 0, {text}) on conflict (id) do update set version = t.version + 1",
        f"insert into t values ({key}, 0, {text}) "
        "on conflict (id) do update set version = t.version + 1, body = excluded.body",
        f"update t set version = version + 1 where id between {key} and {key + rng.choice([0, 3, 30])}",
        f"delete from t where id = {key}",
        f"savepoint s; delete from t where id = {key}; rollback to s",
        f"insert into brief values ({key})",
    ])


def write_until_killed(c: Connection, rng: random.Random) -> None:
    try:
        while True:
            gid = f"'{rng.random()}'"
            end = rng.choices(["commit", "rollback", f"prepare transaction {gid}"], [8, 1, 1])[0]
            try:
                c.query("begin; set local lock_timeout = 50; "
                        f"set local synchronous_commit = {rng.choice(['on', 'off'])};"
                        + ";".join(change(rng) for _ in range(rng.randint(1, 4))) + ";" + end)
                if end.startswith("prepare"):
                    c.query(f"commit prepared {gid}")
            except PgError as e:
                assert e.sqlstate in CONFLICTS, e
                c.query("rollback")
            if rng.random() < 0.01:
                c.query("checkpoint")
    except OSError:
        pass


def compare(c: Connection, follower: Follower, rng: random.Random) -> None:
    for gid, in c.query("select gid from pg_prepared_xacts")[0].rows:
        c.query(f"{rng.choice(['commit', 'rollback'])} prepared '{gid.decode()}'")
    follower.follow(c)
    table = [json.loads(row) for row, in c.query("select to_jsonb(t) from t")[0].rows]
    assert {row["id"]: row for row in table} == follower.copy


def kill_under_load(server: Server, follower: Follower, rng: random.Random) -> None:
    connections = [server.connect() for _ in range(WRITERS + 1)]
    follower.progress.clear()
    with concurrent.futures.ThreadPoolExecutor(WRITERS + 1) as pool:
        work = [pool.submit(write_until_killed, c, random.Random(rng.random())) for c in connections[1:]]
        work.append(pool.submit(follower.follow_until_killed, connections[0]))
        has_moved = follower.progress.wait(60)
        time.sleep(rng.choice([0.05, 0.2, 0.8]) * rng.random())  # the longest lets the store's thread do its work
        server.kill()
        for done in work:
            done.result()
    for c in connections:
        c.drop()
    assert has_moved


def no_change_is_lost_or_repeated() -> None:
    print(f"# seed {arguments.seed}")
    rng, follower = random.Random(arguments.seed), Follower()
    with Server(arguments.program, "--set", "buffer_pool_size=32MB") as server:
        server.connect().query("create table t (id int primary key, version int, body text) with (history = '1 day');"
                               "create table brief (id int) with (history = '1 ms')")
        for _ in range(arguments.rounds):
            kill_under_load(server, follower, rng)
            c = server.start().connect()
            compare(c, follower, rng)
            c.close()
        stored = server.connect().query("select count(*) from rustdb_changes('{t}')")[0].rows[0][0]
        assert int(stored) == follower.changes
        assert server.stop() == 0
        checked = subprocess.run([server.program, "check", server.data], capture_output=True, text=True, check=False)
        assert checked.returncode == 0, checked
    print(f"# {follower.changes} changes over {arguments.rounds} kills")


parser = argparse.ArgumentParser()
parser.add_argument("program")
parser.add_argument("--rounds", type=int, default=6)
parser.add_argument("--seed", type=int, default=1)
arguments = parser.parse_args()
tap.run(no_change_is_lost_or_repeated)
