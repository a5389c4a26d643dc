"""kill -9 while rows move between partitions and partitions come and go: no row is lost, doubled or misplaced.

    tests/crash/kill_partitions.py PROGRAM [ROUNDS]      (3)
"""
import concurrent.futures
import random
import subprocess
import sys

import tap
from server import Server
from pgwire import PgError

ROUNDS = int(sys.argv[2]) if len(sys.argv) > 2 else 3
ROWS = 200
SCHEMA = f"""CREATE TABLE t (id int, k int, PRIMARY KEY (id, k)) PARTITION BY LIST (k);
    CREATE TABLE t0 PARTITION OF t FOR VALUES IN (0);
    CREATE TABLE t1 PARTITION OF t FOR VALUES IN (1);
    CREATE TABLE rest PARTITION OF t DEFAULT;
    CREATE TABLE t2 (k int NOT NULL, id int NOT NULL);
    INSERT INTO t SELECT i, 0 FROM generate_series(1, {ROWS}) i"""
ATTACH = """LOCK t; WITH moved AS (DELETE FROM rest WHERE k = 2 RETURNING k, id) INSERT INTO t2 SELECT * FROM moved;
    ALTER TABLE t ATTACH PARTITION t2 FOR VALUES IN (2)"""
DETACH = "ALTER TABLE t DETACH PARTITION t2; INSERT INTO t SELECT id, k FROM t2; TRUNCATE t2"
# 40001: the row has moved. 42809, 42P01: t2 is attached, or detached, already.
EXPECTED = {"40001", "40P01", "42809", "42P01"}


def work_and_kill(server, c, rng):
    try:
        for _ in range(rng.randrange(40, 120)):
            first = rng.randrange(ROWS)
            move = f"UPDATE t SET k = {rng.randrange(4)} WHERE id BETWEEN {first} AND {first + 5}"
            try:
                c.query(rng.choice([move] * 8 + [ATTACH, DETACH]))
            except PgError as e:
                assert e.sqlstate in EXPECTED, e
        server.kill()
    except OSError:
        pass  # another client was first


def every_row_is_in_its_partition():
    with Server(sys.argv[1]) as server, concurrent.futures.ThreadPoolExecutor(3) as pool:
        server.connect().query(SCHEMA)
        for number in range(ROUNDS):
            clients = [server.connect() for _ in range(3)]
            for job in [pool.submit(work_and_kill, server, c, random.Random(3 * number + i))
                        for i, c in enumerate(clients)]:
                job.result()
            c = server.start().connect()
            pruned = " UNION ALL ".join(f"SELECT id FROM t WHERE k = {k}" for k in range(4))
            for rows in "SELECT id FROM t", pruned:
                assert sorted(int(row[0]) for row in c.query(rows)[0].rows) == list(range(1, ROWS + 1))
        server.stop()
        subprocess.run([server.program, "check", server.data], check=True, stdout=subprocess.DEVNULL)


tap.run(every_row_is_in_its_partition)
