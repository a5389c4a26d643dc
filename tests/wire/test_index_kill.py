#!/usr/bin/python3
"""kill -9 while REINDEX CONCURRENTLY stands at each of its four waits, with a writer under way. Speaks TAP.

    tests/wire/test_index_kill.py build/rustdb
"""
import concurrent.futures
import subprocess
import sys
import time

from answers import value
from server import Server

# What is found after a kill at each wait: the invalid index, indislive, indisready.
LEFT_BEHIND = ["i_ccnew t f", "i_ccnew t t", "i_ccold t t", "i_ccold f f"]


def begin_writer(server, residue):
    writer = server.connect()
    writer.query(f"BEGIN; UPDATE t SET v = v + 1000 WHERE k % 10 = {residue}")
    return writer


def await_blocking(observer, writer):
    pid = value(writer, "SELECT pg_backend_pid()")
    while value(observer, f"SELECT count(*) FROM pg_stat_activity WHERE {pid} = ANY (pg_blocking_pids(pid))") == "0":
        time.sleep(0.005)


def kill_at_wait(server, number):
    """Each writer begins before the one before it commits, so every wait has one to wait for."""
    observer, writer = server.connect(), begin_writer(server, 0)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        pool.submit(server.connect().query, "REINDEX INDEX CONCURRENTLY i")
        try:
            await_blocking(observer, writer)
            for residue in range(1, number + 1):
                previous, writer = writer, begin_writer(server, residue)
                previous.query("COMMIT")
                await_blocking(observer, writer)
            observer.query("UPDATE t SET v = v + 1000 WHERE k % 10 = 9")  # makes all before it durable
        finally:
            server.kill()


def main():
    print(f"1..{len(LEFT_BEHIND)}")
    with Server(sys.argv[1]) as server:
        server.connect().query("CREATE TABLE t AS SELECT k, k AS v FROM generate_series(1, 500) k; CREATE UNIQUE INDEX i ON t (v)")
        for number, expected in enumerate(LEFT_BEHIND):
            kill_at_wait(server, number)
            subprocess.run([server.program, "check", server.data], check=True, stdout=sys.stderr)
            c = server.start().connect()
            found = value(c, "SELECT concat_ws(' ', indexrelid::regclass, indislive, indisready) FROM pg_index WHERE NOT indisvalid")
            rows = value(c, "SET enable_seqscan = off; SELECT count(*) FROM t WHERE v > 0")
            c.query(f"DROP INDEX CONCURRENTLY {found.split()[0]}")
            print(f"{'ok' if (found, rows) == (expected, '500') else 'not ok'} {number + 1} - {found}, {rows} rows")


if __name__ == "__main__":
    main()
