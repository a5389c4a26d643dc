"""Row locks in numbers, and in races that nobody schedules.

    tests/wire/test_row_locks.py PROGRAM [TRANSACTIONS]      (of each client; 150)
"""
import concurrent.futures
import random
import sys

import server
import tap

PROGRAM = sys.argv[1]
TRANSACTIONS = int(sys.argv[2]) if len(sys.argv) > 2 else 150
CLIENTS = 6


def number(c, sql):
    return int(c.query(sql)[-1].rows[0][0])


def locks_outgrow_the_memory_limit():
    rows = 800000  # their records alone are 73 MiB
    free = "select count(*) from (select from t where k % 1000 = 0 for key share skip locked) x"
    with server.Server(PROGRAM, "--set", "memory_limit=64MB", "--set", "undo_memory=4MB") as s:
        holder, other = s.connect(), s.connect()
        holder.query(f"create table t as select k from generate_series(1, {rows}) k")
        assert number(holder, "begin; select count(*) from (select from t for update) x") == rows
        assert number(other, free) == 0
        holder.query("commit")
        assert number(other, free) == rows // 1000


def reference_and_count(s, seed):
    """Inserts children and counts them in their parent, which moves it. Returns how many were committed."""
    c, probe, rng = s.connect(), s.connect(), random.Random(seed)
    c.query("set synchronous_commit = off")
    committed = 0
    for _ in range(TRANSACTIONS):
        k = rng.randrange(2)
        count = rng.choice([f"update parent set n = n + 1 where k = {k}",
                            f"update parent set n = n + d from (values ({k}, 1), (9, 9)) x (j, d) where k = j",
                            f"insert into parent values ({k}) on conflict (k) do update set n = parent.n + 1",
                            f"merge into parent using (select) x on k = {k} when matched then update set n = n + 1"])
        c.query(f"begin; insert into child values ({k})")
        if rng.randrange(3) == 0:
            c.query(f"savepoint s; {count}; {count}; rollback to s")
        assert probe.query(f"select k from parent where k = {k} for update skip locked")[0].rows == []
        commits = rng.randrange(4) > 0
        c.query(f"{count}; {'commit' if commits else 'rollback'}")
        committed += commits
    return committed


def parents_move_under_their_children():
    with server.Server(PROGRAM) as s, concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
        c = s.connect()
        c.query("create table parent (k int primary key, n int); create index on parent (n);"
                "create table child (k int references parent); insert into parent values (0, 0), (1, 0)")
        clients = [pool.submit(reference_and_count, s, seed) for seed in range(CLIENTS)]
        done, waiting = concurrent.futures.wait(clients, return_when=concurrent.futures.FIRST_EXCEPTION)
        if waiting:  # perhaps for the locks of the one that has failed
            s.kill()
        committed = sum(client.result() for client in done)
        assert number(c, "select sum(n) from parent") == number(c, "select count(*) from child") == committed


tap.run(locks_outgrow_the_memory_limit, parents_move_under_their_children)
