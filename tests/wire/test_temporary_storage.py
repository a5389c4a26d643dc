"""The rows of temporary tables are not logged. Backups, repairs and followers do without them."""
import contextlib
import subprocess
import sys
import tempfile

import server
import tap
from cluster import Cluster, wait_until

PROGRAM = sys.argv[1]
SMALL_POOL = ("--set", "buffer_pool_size=4MB")
WORK = [
    "create table kept as select 1 as id; create extension pgstattuple; create extension vector",
    "create temp table work as select i as id, repeat('x', 1500) as note from generate_series(1, 3000) i",
    "create temp table points as select array[i, 1]::vector(2) as v from generate_series(1, 50) i",
    "create index on work (id); create index on points using ivfflat (v) with (lists = 2)",
    "begin; insert into kept values (2); delete from work where id = 2900; checkpoint",
]
LEFT = "select count(*), (select count(*) from kept) from pg_class where relpersistence = 't'"


@contextlib.contextmanager
def at_work(s):
    with contextlib.closing(s.connect()) as c:
        for statement in WORK:
            c.query(statement)
        yield c


def run(*arguments):
    done = subprocess.run([PROGRAM, *arguments], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def assert_nothing_is_left(s):
    with contextlib.closing(s.connect()) as c:
        assert c.query(LEFT)[0].rows == [[b"0", b"1"]]
    s.stop()
    run("check", s.data)


def backup_and_repair_miss_nothing():
    with server.Server(PROGRAM, *SMALL_POOL) as s, tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder:
        with at_work(s):
            run("backup", "--host", s.host, "--port", str(s.port), "-U", "postgres", "--to", f"{folder}/data")
            s.kill()
        report = run("repair", "--yes", s.data)
        assert "pg_temp" not in report, report
        assert_nothing_is_left(s.start())
        with server.Server(PROGRAM, data=folder) as copy:
            assert_nothing_is_left(copy)


def a_follower_has_them_empty_and_drops_them_as_leader():
    with Cluster(PROGRAM) as c:
        leader, follower = c.leader(), c.followers()[0]
        with at_work(leader):
            seen = "select tuple_count from pg_class, pgstattuple(oid::regclass) where relname = 'work'"
            assert follower.rows(seen, cluster_route="local") == [("0",)]
            leader.kill()
        wait_until(lambda: c.leader().rows(LEFT) == [("0", "1")], "the new leader to drop them")


tap.run(backup_and_repair_miss_nothing, a_follower_has_them_empty_and_drops_them_as_leader)
