"""Transactions across real nodes: what followers see, deadlocks, and the loss of a group.

    tests/shards/test_shard_doubts.py PROGRAM [PART OF THE NAMES OF CASES]

It needs a build with slow checks, and `make shard-tests` runs it. tests/shards/test_shard_commit.py has the protocol.
"""
import collections
import concurrent.futures
import contextlib
import itertools
import select
import sys

import tap
from cluster import PATIENCE_SECONDS, Cluster, wait_until
from commit_steps import Steps
from pgwire import PgError

HOME, ROWS = 1, 30
SETTINGS = ("buffer_pool_size=16MB", "cluster_election_timeout=5s")
PARTS = "SELECT DISTINCT transaction FROM rustdb_distributed_transactions WHERE state = 'prepared'"


class SteppedCluster(Cluster):
    def new_node(self, *options, data=None):
        node = super().new_node(*options, data=data)
        node.steps = Steps(node)
        return node


@contextlib.contextmanager
def sharded(*settings, size=3):
    """Gives the cluster, a node that leads a further group, and that group."""
    with SteppedCluster(sys.argv[1], *(word for s in SETTINGS + settings for word in ("--set", s)),
                        size=size) as c:
        c.leader().rows("CREATE TABLE plain AS SELECT 0 n; CREATE TABLE t (k int, n int) WITH (distributed_by = 'k')")
        c.settle()
        c.leader().rows(f"INSERT INTO t SELECT generate_series(1, {ROWS}), 0")
        (address, group), = c.leader().rows("SELECT address, group_id FROM rustdb_nodes JOIN rustdb_replicas "
                                            "ON node = id WHERE role = 'leader' ORDER BY 2 DESC LIMIT 1")
        node = next(node for node in c.nodes if node.address == address)
        wait_until(lambda: node.rows("SELECT rustdb_node_id()", cluster_route="any") == [(str(node.node_id()),)],
                   "a session in the node's group")
        yield c, node, int(group)


def sqlstate(call, *arguments, **more):
    try:
        call(*arguments, **more)
    except PgError as e:
        return e.sqlstate
    return None


def keys_by_group(c):
    keys = collections.defaultdict(list)
    for k, group in c.leader().rows(f"SELECT k, group_id FROM generate_series(1, {ROWS}) k, rustdb_shards "
                                    "WHERE shard = rustdb_shard_of('t', k) ORDER BY 1"):
        keys[int(group)].append(k)
    return keys


def add(key):
    return f"UPDATE t SET n = n + 1 WHERE k = {key}"


def followers_miss_no_commit_and_a_draining_group_serves_nobody():
    with sharded() as (c, node, group), contextlib.ExitStack() as stack:
        home = c.leader()
        writer, reader, hasty = (stack.enter_context(contextlib.closing(node.connect(timeout=PATIENCE_SECONDS, **more)))
                                 for more in ({"cluster_route": "any"}, {"cluster_route": "local"},
                                              {"cluster_route": "local", "cluster_max_staleness": "1h"}))
        for n in range(1, 20):
            writer.query(f"UPDATE t SET n = {n}; UPDATE plain SET n = {n}")
            assert reader.query("TABLE plain")[0].rows == [[b"%d" % n]]
        with home.steps.doing("fail", ("finish", HOME), ("resolve", HOME)):
            writer.query("UPDATE t SET n = 50; UPDATE plain SET n = 50")
            assert hasty.query("TABLE plain")[0].rows == [[b"19"]]
            hasty.query("SET cluster_max_staleness = '1s'")
            assert sqlstate(node.rows, "TABLE plain", cluster_route="local") == "57P03"  # which takes longer than 1 s
            hasty.send_query("TABLE plain")
            reader.send_query("TABLE plain")
        assert reader.read_results()[0].rows == hasty.read_results()[0].rows == [[b"50"]]

        with contextlib.closing(home.connect()) as report:  # which keeps the shards in the group
            writer.query("SET cluster_move_sessions = off")
            report.query("BEGIN; TABLE t")
            home.rows(f"SELECT rustdb_drain_node({node.node_id()})")
            wait_until(lambda: f"group {group}: gives up its shards" in home.log(), "the draining")
            assert sqlstate(writer.query, "SELECT 1") == "57P01"


def parts_are_ended_by_hand_when_their_coordinator_is_lost():
    with sharded("cluster_replicas=1") as (c, node, group), concurrent.futures.ThreadPoolExecutor() as pool:
        home = c.leader()
        left = {owner: keys for owner, keys in keys_by_group(c).items() if owner != group}
        keys = [", ".join(of_group[i] for of_group in left.values()) for i in range(2)]
        with node.steps.doing("hold", ("raised", group)):
            names = []
            for some in keys:
                pool.submit(node.rows, f"INSERT INTO t SELECT unnest(ARRAY[{some}]), 1", cluster_route="any")
                names += wait_until(lambda: [name for name, in home.rows(
                    f"{PARTS} GROUP BY 1 HAVING count(*) = {len(left)}") if name not in names], "the parts")
            assert sqlstate(home.rows, f"COMMIT PREPARED '{names[0]}'") == "55000"
            node.kill()
        read = "SELECT sum(n) FROM t WHERE k IN ({})"
        assert sqlstate(home.rows, read.format(keys[0]), statement_timeout="200") == "57014"
        home.rows(f"COMMIT PREPARED '{names[0]}'")
        home.rows(f"ROLLBACK PREPARED '{names[1]}'")
        for survivor in c.running():
            survivor.kill()
            survivor.launch()
        for some, total in zip(keys, (len(left), 0)):
            assert wait_until(lambda some=some: home.rows(read.format(some)), "the rows") == [(str(total),)]
        assert home.rows(PARTS) == [] and sqlstate(home.rows, f"COMMIT PREPARED '{names[0]}'") == "42704"


def deadlocks_across_nodes_are_found():
    with sharded() as (c, _, _), contextlib.ExitStack() as stack:
        keys = [of_group[0] for of_group in keys_by_group(c).values()]
        for node in c.nodes:
            wait_until(lambda node=node: node.rows("SELECT rustdb_node_id()", cluster_route="any") ==
                       [(str(node.node_id()),)], "a session in the node's group")
        sessions = [stack.enter_context(contextlib.closing(node.connect(cluster_route="any", timeout=PATIENCE_SECONDS)))
                    for node in c.nodes]

        def finish(session, key):
            return sqlstate(session.query, f"{add(key)}; COMMIT")
        cycles = [list(zip(sessions, order)) for order in itertools.permutations(keys)]
        cycles += [list(zip(pair, keys[i:])) for pair in itertools.combinations(sessions, 2) for i in range(2)]
        for cycle in cycles:
            for session, key in cycle:
                session.query(f"BEGIN; {add(key)}")
            waiters, held = zip(*cycle)
            with concurrent.futures.ThreadPoolExecutor(len(cycle)) as pool:
                outcomes = list(pool.map(finish, waiters, held[1:] + held[:1]))
            assert outcomes == [None] * (len(cycle) - 1) + ["40P01"], outcomes
            waiters[-1].query("ROLLBACK")
        assert c.leader().rows("SELECT sum(n) FROM t") == [(str(sum(2 * (len(cycle) - 1) for cycle in cycles)),)]


def a_group_that_is_down_leaves_the_others_usable():
    with sharded("cluster_replicas=1", "cluster_election_timeout=2s") as (c, node, group):
        keys = keys_by_group(c)
        lost, left = keys.pop(group)[0], [of_group[0] for of_group in keys.values()]
        (shard,), = c.leader().rows(f"SELECT rustdb_shard_of('t', {lost})")
        others, commits = [other for other in c.nodes if other is not node], 0
        for harm, heal in ((node.pause, node.resume), (node.kill, node.launch)):
            harm()
            for other, level in itertools.product(others, ("READ COMMITTED", "SERIALIZABLE")):
                other.rows(f"BEGIN ISOLATION LEVEL {level}; {'; '.join(map(add, left))}; "
                           "UPDATE plain SET n = n + 1; COMMIT", cluster_route="any", timeout=PATIENCE_SECONDS)
                commits += 1
            try:
                others[0].rows(f"{add(left[0])}; {add(lost)}", timeout=PATIENCE_SECONDS)
                raise AssertionError("a group that is down has answered")
            except PgError as e:
                assert e.sqlstate == "08001", e
                assert e.fields["M"] == f'shard {shard} of table "t" in group {group} is not available', e
            heal()
            assert wait_until(lambda: others[0].rows("SELECT sum(n), (TABLE plain) FROM t"), "the group") == \
                [(str(commits * len(left)), str(commits))]


def only_a_read_of_one_group_may_be_stale() -> None:
    """Of four nodes, home's leader cannot have the followers of all further groups."""
    with sharded("cluster_replicas=2", "cluster_election_timeout=20s", size=4) as (c, _, _), \
            contextlib.ExitStack() as stack:
        home, keys = c.leader(), keys_by_group(c)
        group, address = home.rows(f"""SELECT group_id, address FROM rustdb_replicas JOIN rustdb_nodes ON node = id
                                       WHERE role <> 'leader' AND group_id <> {HOME} AND id <> {home.node_id()}""")[0]
        follower = next(node for node in c.nodes if node.address == address)
        one = f"SELECT count(*) FROM t WHERE k = {keys[int(group)][0]}"
        both = f"SELECT count(*) FROM t WHERE k IN ({keys[int(group)][0]}, {keys[HOME][0]})"
        hasty, strict, wide = (stack.enter_context(contextlib.closing(home.connect(
            timeout=PATIENCE_SECONDS, cluster_max_staleness=staleness))) for staleness in ("1h", "0", "1h"))
        for session in hasty, strict, wide:
            session.query(one)
        follower.pause()  # so the group's leader can get no round
        try:
            strict.send_query(one)
            wide.send_query(both)
            assert [hasty.query(one)[0].rows for _ in range(200)] == [[[b"1"]]] * 200
            assert select.select([strict.sock, wide.sock], [], [], 0)[0] == []
        finally:
            follower.resume()
        assert [session.read_results()[0].rows for session in (strict, wide)] == [[[b"1"]], [[b"2"]]]


CASES = (only_a_read_of_one_group_may_be_stale,
         followers_miss_no_commit_and_a_draining_group_serves_nobody, deadlocks_across_nodes_are_found,
         a_group_that_is_down_leaves_the_others_usable,
         parts_are_ended_by_hand_when_their_coordinator_is_lost)
tap.run(*(case for case in CASES if "".join(sys.argv[2:]) in case.__name__))
