"""A cron job that falls due while the leader changes runs once. All cases share one wait for a full minute.

    tests/cluster/test_cluster_jobs.py PROGRAM
"""
import contextlib
import os
import pathlib
import sys
import time

import tap
from cluster import Cluster, prolong_hold, wait_until

PROGRAM = os.path.abspath(sys.argv[1])
OPTIONS = "--set", "cluster_election_timeout=3s", "--set", "buffer_pool_size=32MB"


def runs(cluster):
    """Of the daily job, once the present leader has started all that it finds due."""
    def ask(sql):
        return int(wait_until(lambda: cluster.leader().rows(sql), sql)[0][0])

    ticks = ask("SELECT count(*) FROM ticks")
    ask(f"""SELECT count(*) FROM ticks HAVING count(*) > {ticks + 1}
            AND NOT EXISTS (SELECT FROM cron.job_run_details WHERE status = 'running' AND command ~ 'bills')""")
    return ask("SELECT count(*) FROM bills")


def restart_leader(cluster):
    leader = cluster.leader()
    leader.kill()
    leader.start()


def a_job_that_is_due_during_a_switchover_runs_once():
    wait_until(lambda: SWITCHING.nodes[1].role() == "leader", "the switchover")
    assert runs(SWITCHING) == 1
    restart_leader(SWITCHING)
    assert runs(SWITCHING) == 1


def a_job_that_is_due_without_a_leader_runs_once():
    LEADERLESS.nodes[0].start()
    assert runs(LEADERLESS) == 1
    restart_leader(LEADERLESS)
    assert runs(LEADERLESS) == 1


def the_planted_job_that_stays_due_is_found():
    if b"job_stays_due" not in pathlib.Path(PROGRAM).read_bytes():
        raise tap.Skip("the build has no planted bugs")
    PLANTED.nodes[0].environment["RDB_PLANT"] = "job_stays_due"
    PLANTED.nodes[0].start()
    assert runs(PLANTED) == 1
    PLANTED.nodes[0].kill()
    if time.time() >= DUE + 60:
        raise tap.Skip("the next minute has removed the job")
    PLANTED.nodes[0].start()
    assert runs(PLANTED) == 2


with Cluster(PROGRAM, *OPTIONS, "--set", "cluster_drain_timeout=10min", size=2) as SWITCHING, \
        Cluster(PROGRAM, *OPTIONS, "--set", "cron.log_run=off", size=1) as LEADERLESS, \
        Cluster(PROGRAM, *OPTIONS, size=1) as PLANTED:
    for each in SWITCHING, LEADERLESS, PLANTED:
        each.leader().rows("""CREATE EXTENSION pg_cron; CREATE TABLE bills (); CREATE TABLE ticks ();
                              SELECT cron.schedule('1 seconds', 'INSERT INTO ticks DEFAULT VALUES')""")
        assert runs(each) == 0
    DUE = (time.time() + 15) // 60 * 60 + 60
    for each in SWITCHING, LEADERLESS, PLANTED:
        each.leader().rows(time.strftime("SELECT cron.schedule('%M %H * * *', 'INSERT INTO bills DEFAULT VALUES')",
                                         time.gmtime(DUE)))
    LEADERLESS.nodes[0].kill()
    PLANTED.nodes[0].kill()
    with contextlib.closing(SWITCHING.leader().connect()) as obstacle:
        time.sleep(max(0, DUE - 5 - time.time()))
        prolong_hold(obstacle)
        SWITCHING.leader().rows("SELECT rustdb_switchover(2)")
        time.sleep(max(0, DUE + 1 - time.time()))
    tap.run(the_planted_job_that_stays_due_is_found, a_job_that_is_due_during_a_switchover_runs_once,
            a_job_that_is_due_without_a_leader_runs_once)
