"""Sessions share the connections between real nodes, and have threads at other nodes only while they work there.

    tests/cluster/test_cluster_mux.py PROGRAM
"""
import concurrent.futures
import contextlib
import os
import sys

import tap
from cluster import Cluster, wait_until

PROGRAM = os.path.abspath(sys.argv[1])
SESSIONS = 60
FAR_KEY = """SELECT k FROM generate_series(1, 100) k JOIN rustdb_shards ON shard = rustdb_shard_of('t', k)
             WHERE group_id <> 1 ORDER BY k LIMIT 1"""
WAITERS = "SELECT count(DISTINCT pid) FROM pg_locks WHERE NOT granted"


def count_of(node, what):
    return len(os.listdir(f"/proc/{node.process.pid}/{what}"))


def wait_for_one_row_and_idle(c, key):
    leader, (other,) = c.leader(), c.followers()
    read = f"SELECT k FROM t WHERE k = {key}"
    before = {what: count_of(other, what) for what in ("fd", "task")}
    with contextlib.ExitStack() as stack:
        sessions = [stack.enter_context(contextlib.closing(leader.connect())) for _ in range(SESSIONS)]
        with concurrent.futures.ThreadPoolExecutor(SESSIONS) as pool:
            with contextlib.closing(leader.connect()) as holder:
                holder.query(f"BEGIN; {read} FOR UPDATE")
                answers = [pool.submit(session.query, f"{read} FOR UPDATE") for session in sessions]
                wait_until(lambda: any(a.done() for a in answers) or leader.rows(WAITERS) == [(str(SESSIONS),)],
                           "all sessions to wait")
                assert leader.rows(read) == [(key,)]
            for answer in answers:
                answer.result()
        wait_until(lambda: all(count_of(other, what) < n + SESSIONS * 3 // 4 for what, n in before.items()),
                   "idle sessions without sockets and threads")
    return True


def waiters_hold_up_nobody_and_idle_sessions_keep_no_thread():
    with Cluster(PROGRAM, "--set", "buffer_pool_size=16MB", size=2) as c:
        def repeat(sql):
            return wait_until(lambda: [c.leader().rows(sql)], sql[:80])[0]
        repeat("CREATE TABLE IF NOT EXISTS t (k int PRIMARY KEY, v text) WITH (distributed_by = 'k', shards = 2)")
        (key,), = wait_until(lambda: repeat(FAR_KEY), "a shard in the second group")
        c.settle()
        large = os.urandom(3 << 19).hex()  # several times the credit
        repeat(f"INSERT INTO t VALUES ({key}, '{large}') ON CONFLICT DO NOTHING")
        assert repeat("SELECT v FROM t") == [(large,)]
        wait_until(lambda: wait_for_one_row_and_idle(c, key), "a run without an election")


tap.run(waiters_hold_up_nobody_and_idle_sessions_keep_no_thread)
