"""The disk that a large transaction takes, its memory, and the time that a stop takes after it.

    tests/wire/test_bounds.py PROGRAM
"""
import os
import re
import signal
import subprocess
import sys
import time

import tap
from answers import wait_until
from server import Server

PROGRAM = sys.argv[1]
SEGMENT_BYTES = 16 << 20


def number(c, sql):
    return int(c.query(sql)[-1].rows[0][0])


def segments(s):
    return sorted(os.listdir(f"{s.data}/wal"))


def check(s):
    assert s.stop() == 0
    done = subprocess.run([PROGRAM, "check", s.data], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done


def an_update_reserves_log_by_its_old_values():
    with Server(PROGRAM, "--set", "max_wal_size=32MB") as s:
        c = s.connect()
        c.query("CREATE TABLE t AS SELECT 'w' a, 'x' b, 'y'::char(1) c, 1.5 d FROM generate_series(1, 20000)")
        c.query("BEGIN; UPDATE t SET a = b, b = a, c = 'z', d = 0")
        assert len(segments(s)) <= 4, segments(s)


def a_start_removes_surplus_segments():
    with Server(PROGRAM, "--set", "max_wal_size=32MB") as s:
        s.connect().query("CREATE TABLE t AS SELECT 7 v")
        assert s.stop() == 0
        newest = int(segments(s)[-1].removesuffix(".wal"), 16)
        for spare in range(newest + 1, newest + 7):
            with open(f"{s.data}/wal/{spare:016x}.wal", "wb") as file:
                file.truncate(SEGMENT_BYTES)
        s.start()
        wait_until(lambda: len(segments(s)) <= 4)
        s.kill()
        s.start()
        assert number(s.connect(), "TABLE t") == 7


def a_transaction_changes_more_pages_than_memory_has_version_tables_for():
    """A page with more than 256 changed rows has a version table of 16 kB, and 5,000 of those exceed memory_limit."""
    rows = 1_500_000
    with Server(PROGRAM, "--set", "memory_limit=64MB") as s:
        c, reader = s.connect(), s.connect()
        c.query("CREATE TABLE t (k int, a int8, b int8, c int8, d int8, e int8)")
        c.query(f"BEGIN; INSERT INTO t SELECT i, i, i, i, i, i FROM generate_series(1, {rows}) i")
        assert os.path.getsize(f"{s.data}/versions") > 0
        assert number(c, "SELECT count(*) FROM t") == rows and number(reader, "SELECT count(*) FROM t") == 0
        assert number(c, "DELETE FROM t WHERE k % 1000 = 0; COMMIT; SELECT count(*) FROM t") == rows - rows // 1000
        c.query("VACUUM")
        assert os.path.getsize(f"{s.data}/versions") == 0


def purge_outlasts_two_runs(rows):
    """False if purge has ended, or nearly so, before the stop or the kill. The log is silent about under 64 pages."""
    gone = "the deleted rows of the last run are gone"
    with Server(PROGRAM, "--set", "buffer_pool_size=4MB") as s:
        c = s.connect()
        c.query(f"CREATE TABLE t AS SELECT repeat(md5(i::text), 8) v FROM generate_series(1, {rows}) i")
        c.query("CREATE UNIQUE INDEX ON t (v); CREATE INDEX ON t (reverse(v)); DELETE FROM t")
        assert s.stop() == 0
        left = re.search(r"on (\d+) pages are left to purge after the next start", s.log())
        s.start()
        s.connect().query(f"INSERT INTO t SELECT repeat(md5(i::text), 8) FROM generate_series({rows - 99}, {rows}) i")
        s.kill()
        outlasts = left is not None and int(left[1]) >= 64 and gone not in s.log()
        s.start()
        assert number(s.connect(), "SELECT count(*) FROM t WHERE v > ''") == 100
        if outlasts:
            wait_until(lambda: gone in s.log())
        check(s)
        return outlasts


def a_stop_leaves_purge_to_the_background_of_the_next_run():
    """A stop gives purge a fixed time, so a faster machine needs more rows."""
    assert any(purge_outlasts_two_runs(rows) for rows in (30_000, 90_000, 270_000, 810_000))


def stop_during_a_long_rollback(timeout, answers):
    """Undoing entries of an index larger than the pool is slow. The server is paused while its time runs out."""
    with Server(PROGRAM, "--set", "buffer_pool_size=4MB", "--set", f"shutdown_timeout={timeout}") as s:
        c, other = s.connect(), s.connect()
        c.query("CREATE TABLE t (v text PRIMARY KEY); CREATE INDEX ON t (reverse(v)); CREATE TABLE late (v int)")
        c.query("BEGIN; INSERT INTO t SELECT repeat(md5(i::text), 16) FROM generate_series(1, 8000) i")
        other.query("SET synchronous_commit = off; INSERT INTO late VALUES (1)")
        for answer in answers:
            s.process.send_signal(signal.SIGTERM)
            wait_until(lambda: answer in s.log())
        s.process.send_signal(signal.SIGSTOP)
        time.sleep(1.1)
        s.process.send_signal(signal.SIGCONT)
        assert s.process.wait(120) == 0 and "have not ended in time" in s.log()
        s.start(240)
        c = s.connect()
        assert number(c, "SELECT count(*) FROM t") == 0 and number(c, "TABLE late") == 1
        check(s)


def a_stop_leaves_a_long_rollback_at_its_timeout():
    stop_during_a_long_rollback(timeout=1, answers=["told to stop"])


def a_second_signal_leaves_it_sooner():
    stop_during_a_long_rollback(timeout=3600, answers=["told to stop", "told again to stop"])


tap.run(an_update_reserves_log_by_its_old_values, a_start_removes_surplus_segments,
        a_transaction_changes_more_pages_than_memory_has_version_tables_for,
        a_stop_leaves_purge_to_the_background_of_the_next_run, a_stop_leaves_a_long_rollback_at_its_timeout,
        a_second_signal_leaves_it_sooner)
