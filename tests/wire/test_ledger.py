#!/usr/bin/python3
"""Everything that a transaction can do, at random and at once, on tables whose constraints and sums every snapshot must find intact.

    tests/wire/test_ledger.py PROGRAM [SECONDS [ROUNDS [SEED]]]      (3, 2, 1; each round ends in a kill -9)
"""
import concurrent.futures
import random
import subprocess
import sys
import time

import server
import tap
from pgwire import PgError

PROGRAM = sys.argv[1]
SECONDS, ROUNDS, SEED = [*map(int, sys.argv[2:]), *(3, 2, 1)[len(sys.argv) - 2:]]
CLIENTS, KEYS = 8, 20
COMMITS_MIN = 200  # of a round, however slow the machine is

SCHEMA = f"""
    create table account (k int primary key, balance int, tag int, note text);
    create index on account (tag);
    insert into account select k, 0, 0 from generate_series(0, {KEYS}) k;
    create table parent (k int primary key, tag int, seat int unique deferrable initially deferred);
    create index on parent (tag);
    create table child (k int references parent on delete cascade on update cascade, late int references parent deferrable initially deferred);
    create index on child (k)"""

# Each counts what must not be.
ALWAYS = [
    f"select abs(sum(balance)) + abs(count(*) - {KEYS + 1}) from account",
    f"select abs(sum((select sum(balance + 1) from account where k = g)) - {KEYS + 1}) from generate_series(0, {KEYS}) g",
    "select (select count(*) from account where tag = {a}) - (select count(*) from account where tag + 0 = {a})",
    "select (select count(*) from account where balance = {a}) - (select count(*) from account where balance + 0 = {a})",
]
# A transaction's own changes may stand beside rows of an older snapshot, or wait for their check.
WITHOUT_OWN_CHANGES = [
    "select count(*) - count(distinct k) + count(seat) - count(distinct seat) from parent",
    "select count(*) from child c where not exists (select from parent where k = c.k)",
    "select count(late) from child c where not exists (select from parent where k = c.late)",
]
# As in PostgreSQL, a table that is rewritten looks empty to older snapshots: the lock comes first.
BEGINS = ["begin", "begin", *(f"begin isolation level {level}; lock account in access share mode" for level in ("repeatable read", "serializable"))]
WORK = [
    "update account set balance = balance - 1 where k = {a}; update account set balance = balance + 1, tag = {a} where k = {b}",
    "update account set balance = balance + d from (values ({a}, 1), ({a} + 1, -1)) x (j, d) where k = j",
    "insert into account values ({a}, 1), ({a} + 1, -1) on conflict (k) do update set balance = account.balance + excluded.balance",
    "update account set note = repeat('x', {b} * {b} * 40) where k = {a}",
    "insert into parent values ({a}, 0, {b}) on conflict (k) do nothing",
    "insert into parent values ({a}, 0) on conflict (k) do update set tag = {b}",
    "update parent set tag = {b} where k = {a}", "update parent set k = {b} where k = {a}", "update parent set seat = {b} where k = {a}",
    "delete from parent where k = {a}", "delete from child where late = {a}",
    "insert into child values ({a})", "insert into child values ({a}, {b})", "update child set k = {b} where k = {a}",
    "select from parent where k < {a} for key share", "select from account where k = {a} for share",
    "select from account where k > {a} limit 2 for update skip locked",
    "declare c cursor for select from account where k = {a} for update; fetch c; update account set tag = {b} where current of c; close c",
    "select pg_advisory_xact_lock({a})", "select count(*), count(pg_blocking_pids(pid)) from pg_locks",
    "savepoint s", "rollback to s", "set constraints all immediate", "set local synchronous_commit = off",
]
MAINTENANCE = [
    "create index concurrently if not exists by_balance on account (balance)", "drop index concurrently if exists by_balance",
    "reindex table concurrently account", "reindex table parent", "analyze", "checkpoint",
    "alter table account add if not exists extra int default 1", "alter table account drop if exists extra",
    "alter table account alter note type text using note || ''", "truncate parent, child",
    "select pg_cancel_backend(pid) from pg_stat_activity order by random() limit 1",
]
CONFLICTS = {"40001", "40P01", "23503", "23505", "55P03", "57014"}


class Client:
    def __init__(self, srv, seed):
        self.connection, self.random, self.commits = srv.connect(), random.Random(seed), 0
        self.connection.query("set lock_timeout = '2s'; set deadlock_timeout = '20ms'")
        self.connection.query(f"set enable_seqscan = {seed % 2}")

    def run(self, sql):
        """The results, or None after a conflict."""
        sql = sql.format(a=self.random.randrange(KEYS), b=self.random.randrange(KEYS))
        try:
            return self.connection.query(sql)
        except PgError as e:
            assert e.sqlstate in CONFLICTS, f"{sql}: {e.sqlstate} {e}"
            return None

    def insist(self, sql):
        while self.run(sql) is None:
            pass

    def check(self, sql):
        results = self.run(sql)
        assert results is None or results[0].rows == [[b"0"]], f"{sql}: {results[0].rows}"
        return results

    def transaction(self):
        r = self.random
        if not self.run(r.choice(BEGINS) + "; savepoint s"):
            return
        for _ in range(r.randrange(1, 7)):
            if not (self.check(r.choice(ALWAYS)) if r.randrange(5) == 0 else self.run(r.choice(WORK))):
                self.insist("rollback to s")
        gid = r.getrandbits(64)
        if r.randrange(5) != 0:
            self.commits += self.run("commit") is not None
        elif self.run(f"prepare transaction '{gid}'"):
            self.insist(f"{r.choice(['commit', 'rollback'])} prepared '{gid}'")

    def work(self, maintains):
        """Until the server is gone."""
        try:
            while True:
                self.transaction()
                self.insist("rollback")
                self.check(self.random.choice(ALWAYS + WITHOUT_OWN_CHANGES))
                if maintains:
                    self.run(self.random.choice(MAINTENANCE))
        except OSError:
            return self.commits


def one_round(s, seed):
    clients = [Client(s, seed * CLIENTS + n) for n in range(CLIENTS)]
    with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
        running = [pool.submit(c.work, c is clients[0]) for c in clients]
        time.sleep(SECONDS)
        while sum(c.commits for c in clients) < COMMITS_MIN and not any(f.done() for f in running):
            time.sleep(0.1)
        alive = s.process.poll() is None
        s.kill()
    assert alive, s.log()[-2000:]
    print(f"# seed {seed}: {sum(f.result() for f in running)} commits", flush=True)
    s.start()
    c = Client(s, seed)
    for gid, in c.run("select gid from pg_prepared_xacts")[0].rows:
        assert c.run(f"commit prepared '{int(gid)}'")
    assert all(c.check(sql) for sql in ALWAYS + WITHOUT_OWN_CHANGES)


def constraints_and_sums_hold():
    with server.Server(PROGRAM, "--set", f"max_prepared_transactions={CLIENTS}") as s:
        s.connect().query(SCHEMA)
        for seed in range(SEED, SEED + ROUNDS):
            one_round(s, seed)
        assert s.stop() == 0
        check = subprocess.run([s.program, "check", s.data], capture_output=True, text=True, check=False)
        assert check.returncode == 0, check.stdout + check.stderr


tap.run(constraints_and_sums_hold)
