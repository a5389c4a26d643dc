#!/usr/bin/python3
"""Nodes that answer but make no progress: hung, slow and full disks, a cut link, and long reports. Speaks TAP.

    tests/cluster/test_cluster_health.py PROGRAM [all] [shards]

It needs tests/isolation/machine_faults.so beside the program."""
import concurrent.futures
import contextlib
import os
import pathlib
import re
import shutil
import struct
import subprocess
import sys
import tempfile
import time

import tap
import web
from cluster import Cluster, restart_steps, wait_until
from pgwire import PgError

FOR_EVER, TAKES_NO_WRITES = 10_000, 2
SETTINGS = ("buffer_pool_size=4MB", "io_uring=off", "freeze_after=-1", "max_standby_streaming_delay=-1")
SCAN = "SELECT count(*) FROM wide WHERE filling <> ''"  # more than the buffer pool holds


def set_disk(node, is_full=False, sync=0, data_sync=0, read=0):
    """The delays are in seconds."""
    with pathlib.Path(node.folder, "machine").open("r+b") as file:
        file.write(struct.pack("5q", 0, is_full, *(int(seconds * 1e6) for seconds in (sync, data_sync, read))))


@contextlib.contextmanager
def disks(*nodes, **faults):
    try:
        for node in nodes:
            set_disk(node, **faults)
        yield
    finally:
        for node in nodes:
            set_disk(node)


class FaultyCluster(Cluster):
    def __init__(self, program, *settings):
        super().__init__(program, *(word for s in SETTINGS + settings for word in ("--set", s)), proxied=True)
        self.preload = pathlib.Path(self.program).parent / "tests/isolation/machine_faults.so"
        assert self.preload.exists(), f"{self.preload} is not built"

    def new_node(self, *options, data=None):
        node = super().new_node(*options, data=data)
        node.id = len(self.nodes)
        node.environment = {"LD_PRELOAD": str(self.preload), "MACHINE_FAULTS": f"{node.folder}/machine"}
        pathlib.Path(node.folder, "machine").write_bytes(bytes(40))
        return node

    def make_tables(self, has_shards):
        placement = "WITH (distributed_by = 'n', shards = 3)" if has_shards else ""
        self.leader().rows(f"""CREATE TABLE t (n int) {placement}; CREATE TABLE reported (n int);
            CREATE TABLE wide AS SELECT repeat(md5(g::text), 30) AS filling FROM generate_series(1, 7000) g""")


def ready(node, role=None):
    return web.request(node, "GET", "/ready" + (f"?role={role}" if role else ""), user=None).status == 200


def metric(node, name):
    return float(re.search(f"(?m)^rustdb_cluster_{name} (.*)", web.request(node, "GET", "/metrics").body.decode())[1])


def commit(node):
    return node.rows("INSERT INTO t SELECT generate_series(1, 9) RETURNING n")


def health(observer, node):
    return observer.rows(f"SELECT health FROM rustdb_health WHERE group_id = 1 AND node = {node.id}")[0][0]


def sqlstate(action):
    try:
        action()
    except PgError as error:
        return error.sqlstate
    return None


def healthy():
    """The leader, and the two followers."""
    node = cluster.nodes[0]
    wait_until(lambda: commit(node) and not node.rows("SELECT FROM rustdb_health WHERE health <> 'ok'"), "health")
    cluster.settle()
    return cluster.leader(), *cluster.followers()


def restart_checks(node):
    return [node.rows(check)[0][0] for check in restart_steps()[1:3]]


def is_replaced(leader, *others):
    return any(ready(node, "leader") for node in others) and not ready(leader, "leader") and commit(others[0])


def a_leader_whose_wal_hangs_lets_its_clients_go():
    leader, *others = healthy()
    with contextlib.closing(leader.connect(timeout=90)) as client, disks(leader, sync=FOR_EVER):
        assert sqlstate(lambda: client.query("INSERT INTO reported VALUES (1)")) == "08007"
        wait_until(lambda: is_replaced(leader, *others), "another leader")


def a_leader_whose_reads_hang_is_replaced():
    leader, *others = healthy()
    with contextlib.closing(leader.connect()) as client:
        client.query("BEGIN; DELETE FROM t")
        with disks(leader, read=FOR_EVER):
            client.send_query(SCAN)
            wait_until(lambda: is_replaced(leader, *others), "another leader")
            assert health(others[0], leader) == "disk hangs"
            assert sqlstate(leader.connect) == "57P03"
            client.sock.settimeout(30)
            assert b"SELECT 1" not in client.buffer.read()  # The stream ends while the read still hangs.
            wait_until(lambda: others[0].rows("SELECT n FROM t FOR UPDATE NOWAIT"), "its locks in all groups", 40)


def a_long_checkpoint_costs_the_lead_only_when_writers_wait():
    leader, *others = healthy()
    with contextlib.closing(leader.connect()) as first, contextlib.closing(leader.connect()) as second:
        first.query("CHECKPOINT")
        first.query("INSERT INTO reported VALUES (1)")
        with disks(leader, data_sync=FOR_EVER):
            first.send_query("CHECKPOINT")
            time.sleep(8)
            assert ready(leader, "leader")
            second.send_query("CREATE TABLE never AS TABLE wide")
            wait_until(lambda: is_replaced(leader, *others), "another leader")


def a_slow_leader_hands_over():
    leader, *others = healthy()
    with disks(leader, sync=0.5):
        wait_until(lambda: commit(others[0]) and is_replaced(leader, *others), "another leader")
    assert "giving up the lead: slow disk" in leader.log()


def equal_disks_keep_their_leader():
    leader, *_ = healthy()
    term = metric(leader, "term")
    with disks(*cluster.nodes, sync=0.3):
        for _ in range(20):
            leader.rows("INSERT INTO reported VALUES (1)")
    for seconds in 0.2, FOR_EVER:
        with contextlib.closing(leader.connect()) as client:
            with disks(*cluster.nodes, read=seconds):
                client.send_query(f"{SCAN};" * 10)
                time.sleep(7)
            client.read_results()
    assert metric(leader, "term") == term


def the_leader_takes_a_statement_back_from_a_hung_follower():
    leader, *others = healthy()
    for node in others:
        node.rows(SCAN, cluster_route="local")  # Replay has nothing left to read.
    failed = metric(leader, "failed_offloads_total")
    with disks(*others, read=FOR_EVER):
        assert leader.rows(SCAN, cluster_offload_cost="1", timeout=90) == [("7000",)]
        assert metric(leader, "failed_offloads_total") == failed + 1
        wait_until(lambda: not all(map(ready, others)), "the follower to notice")
        wait_until(lambda: restart_checks(leader) == ["f", "f"], "the manual to forbid a restart")
    wait_until(lambda: restart_checks(leader) == ["t", "t"], "the manual to allow a restart")


def a_cut_follower_gets_no_clients():
    leader, cut, sound = healthy()
    cluster.network.separate([leader], [cut])
    try:
        wait_until(lambda: "health of this node: cut off" in cut.log(), "the node to notice")
        wait_until(lambda: commit(sound) and metric(sound, "failure_tolerance") == 0, "the others to notice")
        with contextlib.closing(sound.local()), contextlib.closing(sound.local()):
            assert sound.rows("SELECT rustdb_node_id()", cluster_route="replica") == [(str(sound.id),)]
        assert sqlstate(lambda: cut.connect(timeout=8)) == sqlstate(lambda: cut.local(timeout=8)) == "57P03"
    finally:
        cluster.network.heal()


def isolated_nodes_release_their_logins():
    """A login would otherwise wait for 10 s. The nodes give up 6 s after the cut."""
    leader, follower, _ = healthy()
    cluster.network.separate(cluster.nodes, cluster.nodes)
    try:
        wait_until(lambda: not ready(follower) and not ready(leader), "the nodes to notice")
        with concurrent.futures.ThreadPoolExecutor() as threads:
            states = threads.map(lambda login: sqlstate(lambda: login(timeout=9)), (follower.connect, follower.local))
            wait_until(lambda: not leader.page("/metrics"), "the leader's server to end")
            assert [sqlstate(lambda: leader.connect(timeout=8)), *states] == ["57P03"] * 3
    finally:
        cluster.network.heal()


def logins_outlast_an_election():
    leader, *others = healthy()
    leader.pause()
    try:
        with concurrent.futures.ThreadPoolExecutor() as threads:
            for connection in threads.map(lambda node: node.local(), others):
                connection.close()
    finally:
        leader.resume()


def a_former_leader_that_cannot_reopen_releases_its_logins():
    leader, other, _ = healthy()
    with disks(leader, is_full=TAKES_NO_WRITES):
        sqlstate(lambda: commit(other))
        wait_until(lambda: not leader.page("/metrics"), "the leader's server to end")
        assert sqlstate(lambda: leader.connect(timeout=8)) == "57P03"
    leader.kill()  # It would count as full for 30 s.
    leader.start()


def fail_over_during_reports(leader, reporting):
    """The new leader."""
    with contextlib.ExitStack() as reports:
        for node in reporting:
            reports.enter_context(contextlib.closing(node.local())).query("BEGIN; TABLE reported")
        leader.rows("TRUNCATE reported")
        wait_until(lambda: all(health(leader, node) == "replay lags" and not ready(node, "replica")
                               for node in reporting), "the lag")
        assert metric(leader, "failure_tolerance") == 1
        leader.kill()
        successor = wait_until(lambda: [node for node in cluster.running() if ready(node, "leader")], "a leader")[0]
        wait_until(lambda: commit(successor), "a commit")
    leader.start()
    return successor


def a_promotion_ends_the_reports_in_its_way():
    leader, *others = healthy()
    assert fail_over_during_reports(leader, others) in others


def a_current_follower_is_elected_before_one_that_lags():
    leader, lagging, current = healthy()
    assert fail_over_during_reports(leader, [lagging]) is current


def a_full_follower_does_not_count():
    leader, full, _ = healthy()
    leader.rows("CREATE TABLE more (filling text)")
    with disks(full, is_full=True):
        wait_until(lambda: leader.rows("INSERT INTO more TABLE wide") or health(leader, full) == "cannot write",
                   "a full disk")
        assert metric(leader, "failure_tolerance") == 0
        assert restart_checks(leader) == ["f", "f"]


def a_full_follower_replays_up_to_the_drop():
    with tempfile.TemporaryDirectory(prefix="rustdb-full-") as folder, contextlib.ExitStack() as stack:
        if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=100m", "tmpfs", folder], check=False).returncode:
            raise tap.Skip("no file system can be mounted here")
        stack.callback(subprocess.run, ["umount", folder], check=False)
        pair = stack.enter_context(Cluster(sys.argv[1], "--set", "cluster_election_timeout=5s", size=2, first=folder))
        full, leader = pair.nodes
        sqlstate(lambda: full.rows("SELECT rustdb_switchover(2)"))
        wait_until(lambda: ready(leader, "leader") and ready(full, "replica"), "the switchover")
        with open(f"{folder}/ballast", "wb") as ballast:
            os.posix_fallocate(ballast.fileno(), 0, shutil.disk_usage(folder).free - 500_000)
        leader.rows("CREATE TABLE bulk AS SELECT repeat(md5(g::text), 30) FROM generate_series(1, 8000) g")
        leader.rows("DROP TABLE bulk")
        wait_until(lambda: full.rows("SELECT 1", cluster_route="local"), "replay")


CASES = [a_leader_whose_wal_hangs_lets_its_clients_go, a_leader_whose_reads_hang_is_replaced,
         the_leader_takes_a_statement_back_from_a_hung_follower, a_cut_follower_gets_no_clients,
         isolated_nodes_release_their_logins, a_former_leader_that_cannot_reopen_releases_its_logins]
MORE = [a_promotion_ends_the_reports_in_its_way, a_current_follower_is_elected_before_one_that_lags,
        logins_outlast_an_election, a_slow_leader_hands_over, equal_disks_keep_their_leader,
        a_long_checkpoint_costs_the_lead_only_when_writers_wait, a_full_follower_does_not_count,
        a_full_follower_replays_up_to_the_drop]

if __name__ == "__main__":
    with FaultyCluster(sys.argv[1], "cluster_election_timeout=2s") as cluster:
        cluster.make_tables("shards" in sys.argv)
        tap.run(*CASES, *(MORE if "all" in sys.argv else []))
