"""Transactions with very many savepoints, and with more pending checks than memory holds.

    tests/wire/test_large_transactions.py PROGRAM [DEPTH]      (10000)
"""
import sys

import tap
from server import Server

DEPTH = int(sys.argv[2]) if len(sys.argv) > 2 else 10000


def each(c, sql, numbers):
    for at in range(0, len(numbers), 200):
        c.query(";".join(sql.format(i=i) for i in numbers[at:at + 200]))


def numbers_of(c, sql):
    return [int(value) for value in c.query(sql)[-1].rows[0]]


def each_of_a_thousand_levels_has_its_own_state():
    with Server(sys.argv[1]) as s:
        c = s.connect()
        c.query("CREATE TABLE t AS SELECT 0 AS v; BEGIN")
        each(c, "UPDATE t SET v = {i}; SET LOCAL my.level = {i}; DECLARE c{i} CURSOR FOR TABLE t; CREATE SCHEMA s{i}; SAVEPOINT s{i}",
             range(1, 1001))
        for i in range(1000, 0, -111):
            assert numbers_of(c, f"""ROLLBACK TO s{i}; SELECT v, current_setting('my.level'), (SELECT count(*) FROM pg_cursors),
                                     (SELECT count(*) FROM pg_namespace WHERE nspname LIKE 's%') FROM t""") == [i] * 4
            assert numbers_of(c, f"FETCH c{(i + 1) // 2}") == [(i + 1) // 2]


def deep_savepoints_are_left_one_by_one():
    with Server(sys.argv[1]) as s:
        c, heard, kept = s.connect(), [], DEPTH // 2
        c.on_notification = lambda pid, channel, payload: heard.append(int(payload))
        c.query("CREATE TABLE p (k int PRIMARY KEY); CREATE TABLE t (k int REFERENCES p DEFERRABLE); LISTEN n")
        c.query("CREATE TABLE one AS SELECT 0 AS v")
        c.query("BEGIN")
        each(c, "SAVEPOINT s; UPDATE one SET v = v + 1; SET CONSTRAINTS t_k_fkey DEFERRED; INSERT INTO t VALUES ({i}); "
                "SET my.level = {i}; NOTIFY n, '{i}'", range(DEPTH))
        each(c, "ROLLBACK TO s; RELEASE s", range(DEPTH - kept))
        each(c, "RELEASE s", range(kept))
        assert numbers_of(c, "INSERT INTO p TABLE t; COMMIT; SELECT count(*), current_setting('my.level') FROM t") == [kept, kept - 1]
        assert heard == list(range(kept)) and numbers_of(c, "TABLE one") == [kept]


def pending_checks_may_exceed_the_memory_limit():
    with Server(sys.argv[1], "--set", "memory_limit=64MB") as s:
        c = s.connect()
        keys = ", ".join(["FOREIGN KEY (k) REFERENCES p INITIALLY DEFERRED"] * 10)
        c.query(f"CREATE TABLE p (k text PRIMARY KEY); CREATE TABLE t (k text, {keys})")
        c.query("INSERT INTO t SELECT repeat('k', 1250) FROM generate_series(1, 6000); INSERT INTO p TABLE t LIMIT 1")
        assert numbers_of(c, "SELECT sum(temp_bytes) FROM pg_stat_database")[0] > 64 << 20


tap.run(each_of_a_thousand_levels_has_its_own_state, deep_savepoints_are_left_one_by_one, pending_checks_may_exceed_the_memory_limit)
