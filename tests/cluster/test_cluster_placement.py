"""Real nodes in zones, and the successors of dead nodes.

    tests/cluster/test_cluster_placement.py PROGRAM
"""
import contextlib
import itertools
import os
import shutil
import sys
import tempfile
import threading

import tap
from cluster import Cluster, wait_until
from pgwire import PgError

PROGRAM = os.path.abspath(sys.argv[1])
OPTIONS = "--set", "cluster_election_timeout=3s", "--set", "buffer_pool_size=32MB"
TABLE = "CREATE TABLE t (k int PRIMARY KEY) WITH (distributed_by = k, shards = 6)"
SHARDS = "SELECT shard, group_id FROM rustdb_shards ORDER BY 1"
VOTERS = """FROM rustdb_replicas LEFT JOIN (rustdb_nodes NATURAL JOIN rustdb_zones) ON id = node
            WHERE role <> 'learner' GROUP BY group_id"""


def ask(cluster, sql):
    return wait_until(lambda: cluster.leader().rows(sql), sql)


def comes(cluster, sql, rows):
    wait_until(lambda: ask(cluster, sql) == rows, f"{rows} from {sql}", 300)


@contextlib.contextmanager
def writes(cluster):
    """Each commit has rows for nearly all groups. Yields a function that waits for further commits."""
    acknowledged, ended = [], threading.Event()

    def work():
        for n in itertools.takewhile(lambda _: not ended.wait(0.2), itertools.count()):
            with contextlib.suppress(OSError, PgError):
                cluster.running()[-1].rows(f"INSERT INTO t SELECT {n} * 30 + generate_series(0, 29)")
                acknowledged.append(n)

    def go_on():
        goal = len(acknowledged) + 5
        wait_until(lambda: len(acknowledged) >= goal, "further commits")

    thread = threading.Thread(target=work)
    thread.start()
    try:
        yield go_on
    finally:
        ended.set()
        thread.join()
    counts = dict(ask(cluster, "SELECT k / 30, count(*) FROM t GROUP BY 1"))
    assert set(counts.values()) == {"30"} and set(map(str, acknowledged)) <= set(counts)
    print(f"# {len(acknowledged)} commits acknowledged")


def six_nodes_get_zones_and_outlast_the_loss_of_one():
    with Cluster(PROGRAM, *OPTIONS, size=6) as c:
        c.leader().rows(TABLE)
        c.settle(300)
        for bad in "two words", "x" * 64, "\u00e4":
            try:
                c.leader().rows(f"ALTER SYSTEM SET cluster_zone = '{bad}'")
                raise AssertionError(bad)
            except PgError as error:
                assert error.sqlstate == "22023"
        assert ask(c, "SELECT count(zone) FROM rustdb_zones") == [("0",)]
        shards, zones = ask(c, SHARDS), dict(zip(c.nodes, "aabbcc"))
        with writes(c) as go_on:
            for node, zone in zones.items():
                for sql in f"ALTER SYSTEM SET cluster_zone = '{zone * 63}'", "SELECT pg_reload_conf()":
                    wait_until(lambda: [node.rows(sql, cluster_route="local")], sql)
            comes(c, f"SELECT count(*), count(DISTINCT zone) {VOTERS}", [("3", "3")] * 6)
            ask(c, "SELECT rustdb_rebalance()")  # its job lasts until no replica moves any more
            c.settle(300)
            go_on()
            lost = zones[c.leader()]
            for node in c.nodes:
                if zones[node] == lost:
                    node.kill()
            go_on()
        assert ask(c, SHARDS) == shards
        learner = c.followers()[-1]  # After its restart it knows the zones of the dead only from the catalog.
        learner.kill()
        down = "SELECT zone FROM rustdb_nodes NATURAL JOIN rustdb_zones WHERE status = 'down'"
        learner.start()
        wait_until(lambda: learner.rows(down, cluster_route="local") == [(lost * 63,)] * 2, "the stored zones")


def kill_follower(c):
    dead = c.followers()[0]
    dead.kill()
    (number,), = ask(c, f"SELECT id FROM rustdb_nodes WHERE status = 'down' AND address = '{dead.address}'")
    return dead, number


def remove(c, number):
    ask(c, f"SELECT count(rustdb_remove_node(id)) FROM rustdb_nodes WHERE id = {number}")
    c.settle()


def a_new_node_takes_over_the_replicas_of_a_dead_one():
    def is_as_before():
        c.settle()
        comes(c, f"SELECT group_id, count(id) {VOTERS} ORDER BY 1", [("1", "3"), ("2", "3"), ("3", "3")])
        return ask(c, SHARDS) == shards and ask(c, rebalancings) == count

    rebalancings = "SELECT count(*) FROM rustdb_cluster_jobs WHERE kind = 'rebalance'"
    with Cluster(PROGRAM, *OPTIONS) as c:
        c.leader().rows(TABLE)
        c.settle()
        shards, count = ask(c, SHARDS), ask(c, rebalancings)
        with writes(c) as go_on:
            dead, number = kill_follower(c)
            remove(c, number)
            leader = c.leader()  # the vacancy outlasts it
            leader.kill()
            leader.start()
            shutil.rmtree(dead.data)
            dead.join_with(ask(c, f"SELECT rustdb_add_node('{dead.address}')")[0][0])
            dead.start()
            assert is_as_before()

            _, number = kill_follower(c)
            c.add_node()
            remove(c, number)
            assert is_as_before()
            go_on()

        remove(c, kill_follower(c)[1])
        assert ask(c, SHARDS) == shards
        ask(c, "SELECT rustdb_rebalance()")
        c.settle()
        assert len({group for _, group in ask(c, SHARDS)}) == 2


def new_groups_take_no_backups_of_their_own():
    with tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder, Cluster(
            PROGRAM, *OPTIONS, "--set", "backup_schedule=@weekly", "--set", f"backup_directory={folder}") as c:
        ask(c, "SELECT 1 FROM rustdb_backups WHERE state = 'done'")
        c.leader().rows(TABLE)
        c.settle()
        backups = [name for name in os.listdir(folder) if not name.startswith(".")]
        assert len({name[-16:] for name in backups}) == 1, backups  # each ends with its history


tap.run(six_nodes_get_zones_and_outlast_the_loss_of_one, a_new_node_takes_over_the_replicas_of_a_dead_one,
        new_groups_take_no_backups_of_their_own)
