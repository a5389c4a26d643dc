"""The lead of a further group moves at the worst moments of a transaction, which commits all the same.

    tests/shards/test_shard_switchover.py PROGRAM

A node that stops hands its lead over in the same steps as one that evens out the leads.
"""
import contextlib
import pathlib
import sys
import time

import tap
from answers import expect, one
from cluster import PATIENCE_SECONDS, Cluster, wait_until
from commit_steps import Steps

PROGRAM = sys.argv[1]
SETTINGS = ("buffer_pool_size=16MB", "cluster_election_timeout=5s", "cluster_drain_timeout=1min")
GROUPS = (2, 3)


class SteppedCluster(Cluster):
    def new_node(self, *options, data=None):
        node = super().new_node(*options, data=data)
        node.steps = Steps(node, skew_ms=0)
        return node


def need_steps():
    if b"RDB_COMMIT_FAULTS" not in pathlib.Path(PROGRAM).read_bytes():
        raise tap.Skip("this build has no faults")


def key_in(c, group):
    return one(c, f"""select min(k) from generate_series(1, 100) k join rustdb_shards
                      on shard = rustdb_shard_of('t', k) where group_id = {group}""")


def add(c, *groups):
    return f"update t set v = v + 1 where k in ({', '.join(key_in(c, group) for group in groups)})"


def leader_of(c, group):
    address = one(c, f"""select address from rustdb_replicas join rustdb_nodes on node = id
                         where role = 'leader' and group_id = {group}""")
    return next(node for node in CLUSTER.nodes if node.address == address)


@contextlib.contextmanager
def session_that_adds(total):
    """Afterwards each node leads one group again."""
    try:
        with contextlib.closing(CLUSTER.leader().connect(timeout=PATIENCE_SECONDS)) as c:
            c.query("update t set v = 0")
            yield c
            expect(c, "select sum(v) from t", str(total))
    finally:
        CLUSTER.network.heal()
        for node in CLUSTER.nodes:
            if node in STOPPING:
                node.process.wait(PATIENCE_SECONDS)
                node.start()
        STOPPING.clear()
        wait_until(lambda: CLUSTER.leader().rows(
            "select count(distinct node) from rustdb_replicas where role = 'leader'") == [("3",)], "even leads")
        CLUSTER.settle()


def begin_stop(node):
    before = node.log().count("handing the lead")
    STOPPING.append(node)
    node.process.terminate()
    wait_until(lambda: node.log().count("handing the lead") > before, "the switchover")


def the_old_leader_waits_until_a_commit_is_answered():
    need_steps()
    with session_that_adds(1) as c:
        node = leader_of(c, 2)
        c.query("begin; " + add(c, 2))
        with node.steps.doing("hold", ("committed", 2)):
            c.send_query("commit")
            node.steps.await_held("committed", 2)
            begin_stop(node)
            time.sleep(1)  # in which it would hand over
        c.read_results()


def a_prepared_part_is_raised_by_the_new_leader():
    need_steps()
    with session_that_adds(2) as c, contextlib.ExitStack() as stack:
        leaders = {group: leader_of(c, group) for group in GROUPS}
        c.query("begin; " + add(c, *GROUPS))
        for group, node in leaders.items():
            stack.enter_context(node.steps.doing("hold", ("raise", group)))
        c.send_query("commit")
        begin_stop(*wait_until(lambda: [node for group, node in leaders.items()
                                        if node.steps.file("raise", group, "held").exists()], "the step"))
        c.read_results()


def a_request_that_the_old_leader_has_not_read_goes_to_the_new_one():
    """It is a request that commits, and so must not be repeated on a mere suspicion."""
    with session_that_adds(3) as c:
        node, update = leader_of(c, 2), add(c, 2)
        with contextlib.closing(node.connect(cluster_key=f"t:{key_in(c, 2)}", timeout=PATIENCE_SECONDS)) as beside:
            c.query(update)
            CLUSTER.network.cut(CLUSTER.leader(), node)
            beside.query(update)  # The node that is cut off cannot report this commit, so the third one must lead.
        c.send_query(update)
        begin_stop(node)
        c.read_results()


STOPPING: list = []
with SteppedCluster(PROGRAM, *(word for setting in SETTINGS for word in ("--set", setting)), proxied=True) as CLUSTER:
    CLUSTER.leader().rows("""create table t (k int primary key, v int) with (distributed_by = 'k', shards = 6);
                             insert into t select generate_series(1, 100), 0""")
    CLUSTER.settle()
    tap.run(the_old_leader_waits_until_a_commit_is_answered, a_prepared_part_is_raised_by_the_new_leader,
            a_request_that_the_old_leader_has_not_read_goes_to_the_new_one)
