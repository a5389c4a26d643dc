"""The metrics of backups and of the archive across failovers, while the mount of both is missing.

    tests/cluster/test_cluster_backups.py PROGRAM
"""
import os
import pathlib
import re
import shutil
import sys
import tempfile
import time

import tap
from cluster import Cluster, wait_until
from restoring import RARELY, Archiving, listed, rustdb

PROGRAM = os.path.abspath(sys.argv[1])
OPTIONS = "--set", "cluster_election_timeout=3s", "--set", "buffer_pool_size=32MB", "--set", "archive_timeout=1"
FAILING = "archive_failing", "backup_schedule_failing", "backup_check_failing"
KEPT = "backup_last_success_timestamp_seconds", "backup_newest_timestamp_seconds", "backups_stored"
MARK = ".rustdb-backups"


def metrics(node, *names):
    page = wait_until(lambda: node.page("/metrics"), f"the metrics of {node}")
    return [float(re.search(f"^rustdb_{name} (.*)", page, re.MULTILINE)[1]) for name in names]


def unmount(mount):
    """Leaves an empty mount point."""
    mount.rename(mount.with_name("away"))
    mount.mkdir()


def remount(mount):
    mount.with_name("away").rename(mount)  # It fails if anything was written into the mount point.


def metrics_outlast_failovers_and_a_missing_mount_stays_empty():
    with tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder, Cluster(PROGRAM, *OPTIONS) as c:
        mount = pathlib.Path(folder, "mount")
        mount.mkdir()
        first = c.leader()
        for setting in (f"archive_directory = '{mount}/wal'", f"backup_directory = '{mount}/base'",
                        f"backup_schedule = '{RARELY}'"):
            first.rows(f"ALTER SYSTEM SET {setting}")
        first.rows("SELECT pg_reload_conf()")
        wait_until(lambda: first.rows("SELECT FROM rustdb_backup_check WHERE state = 'ok'"), "the first backup")
        kept = metrics(first, *KEPT)
        assert all(kept)

        unmount(mount)
        wait_until(lambda: metrics(first, "archive_failing") == [1], "the archive's failure")
        failed_at = time.time()
        first.rows("SELECT pg_reload_conf()")
        for node in c.nodes:
            wait_until(lambda: metrics(node, *FAILING) == [1, 1, 1], f"the failures at {node}")
        first.kill()
        second = c.leader()
        wait_until(lambda: second.rows("SELECT FROM rustdb_backups WHERE error ~ 'missing or empty'"), "a failure")
        wait_until(lambda: metrics(second, "archive_failures_total") > [0], "the archiver")
        least_lag = time.time() - failed_at
        assert metrics(second, "archive_lag_seconds")[0] >= least_lag
        assert metrics(second, *FAILING) == [1, 1, 1] and metrics(second, *KEPT) == kept
        first.start()
        wait_until(lambda: metrics(first, *FAILING, *KEPT) == [1, 1, 1, *kept], "the metrics after a restart")

        # Each failure doubles the pause before the next attempt, which then exceeds this test's patience.
        for failures in range(2, 8):
            second.rows("SELECT pg_reload_conf()")
            wait_until(lambda: second.rows(f"SELECT FROM rustdb_backups HAVING count(*) >= {failures}"), "a failure")
        remount(mount)
        for node in c.nodes:
            wait_until(lambda: metrics(node, *FAILING) == [0, 0, 0], f"the end of the failures at {node}")
        assert metrics(second, "archive_lag_seconds")[0] < time.time() - failed_at


def a_leader_without_the_archive_keeps_the_log():
    def fails(node):
        node.rows("INSERT INTO t VALUES (1); CHECKPOINT")
        wait_until(lambda: metrics(node, "archive_failures_total") > [0], "the archiver's failure")

    def lead_without_archive():
        for node in c.nodes:
            node.stop()
        for node in c.nodes:
            node.options = ("--cluster", node.address, *OPTIONS)
            node.start()
        fails(c.leader())

    with Archiving(PROGRAM, "--set", "archive_directory=") as copy:
        archive, backup = pathlib.Path(copy.folder, "archive"), pathlib.Path(copy.folder, "backup")
        with Cluster(PROGRAM, *OPTIONS, "--set", f"archive_directory={archive}", size=1) as c:
            leader = c.leader()
            leader.rows("CREATE TABLE t (i int); SELECT pg_switch_wal()")
            rustdb(PROGRAM, "backup", "--host", leader.host, "--port", leader.port, "-U", "postgres", "--to", backup)
            lead_without_archive()
            leader.rows(f"ALTER SYSTEM SET archive_directory = '{archive}'")
            leader.rows("SELECT pg_reload_conf()")
            leader.rows("SELECT pg_switch_wal()")
            copy.restore(backup, "--archive", archive)
            assert copy.start().value("SELECT count(*) FROM t") == "1"

            leader.rows("ALTER SYSTEM RESET archive_directory")  # without a reload
            lead_without_archive()
            leader.rows("ALTER SYSTEM SET archive_directory = ''")
            leader.rows("SELECT pg_reload_conf()")
            wait_until(lambda: metrics(leader, "archive_failing") == [0], "the archive's end")


def a_copy_of_a_node_leaves_archive_and_backups_alone():
    with tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder:
        places = f"archive_directory={folder}/wal", f"backup_directory={folder}/base", f"backup_schedule={RARELY}"
        with Cluster(PROGRAM, *OPTIONS, *(word for place in places for word in ("--set", place)), size=1) as c:
            node = c.leader()
            wait_until(lambda: node.rows("SELECT FROM rustdb_backup_check WHERE state = 'ok'"), "the first backup")
            node.stop()
            files = set(pathlib.Path(folder).rglob("*"))
            os.rename(node.data, f"{node.data}.original")
            shutil.copytree(f"{node.data}.original", node.data)
            node.start()
            wait_until(lambda: metrics(c.leader(), *FAILING[:2]) == [1, 1], "the refusals")
            assert set(pathlib.Path(folder).rglob("*")) == files and "archive.owner" in node.log()
            pathlib.Path(node.data, "archive.owner").unlink()
            node.rows("SELECT pg_reload_conf()")
            wait_until(lambda: metrics(node, *FAILING[:2]) == [0, 0], "the end of the refusals")


def a_single_server_knows_its_directory_from_the_mount_point():
    def turn():
        """Restarts the server, and returns whether the first turn of its scheduler has succeeded."""
        assert s.stop() == 0
        s.start()
        wait_until(lambda: s.metric("rustdb_backup_next_timestamp_seconds"), "a turn")
        return not s.metric("rustdb_backup_schedule_failing")

    with Archiving(PROGRAM, "--set", "compatibility_level=0.5").start() as s:
        mount = pathlib.Path(s.folder, "mount")
        s.checked(backup_directory=mount, backup_schedule=RARELY)
        backups = listed(PROGRAM, mount)
        (mount / MARK).unlink()  # Release 0.5 wrote neither of these files.
        s.path("backup.status").unlink()
        assert turn() and listed(PROGRAM, mount) == backups

        unmount(mount)
        assert not turn() and not os.listdir(mount) and MARK in s.log()
        (mount / MARK).touch()
        wait_until(lambda: not s.metric("rustdb_backup_schedule_failing"), "a new beginning")
        assert len(listed(PROGRAM, mount)) == 1


tap.run(metrics_outlast_failovers_and_a_missing_mount_stays_empty, a_leader_without_the_archive_keeps_the_log,
        a_copy_of_a_node_leaves_archive_and_backups_alone, a_single_server_knows_its_directory_from_the_mount_point)
