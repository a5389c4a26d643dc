"""rustdb_node_of, rustdb_map_version and rustdb_locality.

    tests/shards/test_shard_locality.py PROGRAM
"""
import sys

import tap
from answers import one, sqlstate
from cluster import Cluster, wait_until

NAMED = "db3.example:6432"


def places(session):
    """Of each key, the address that it is told."""
    rows = session.query("select k, rustdb_node_of('t', k) from generate_series(1, 30) k")[0].rows
    return {int(key): address and address.decode() for key, address in rows}


def true_places():
    rows = c.leader().rows("""select k, node from generate_series(1, 30) k
                              join rustdb_shards on shard = rustdb_shard_of('t', k)""")
    return {int(key): addresses.get(node) for key, node in rows}


def any_role_finds_the_node_of_a_key_from_anywhere():
    for session in everywhere:
        wait_until(lambda s=session: places(s) == true_places(), "the addresses")
    s = everywhere[-1]
    assert one(s, "select rustdb_node_of('t', '7'::text)") == places(s)[7]
    assert one(s, "select rustdb_node_of(null, 1) is null and rustdb_node_of('t', null::int) is not null") == "t"
    assert sqlstate(s.query, "select rustdb_node_of('pg_class', 1)") == "42809"
    assert one(s, "select count(distinct rustdb_node_of('t', k)) from t") == "3"


def work_that_crosses_groups_gets_advice():
    def run(text, count):
        for _ in range(count):
            s.query(text)
        (row,) = c.leader().rows(f"""select remote_commits, spanning_commits, advice from rustdb_locality
                                     where address = '{addresses["2"]}'""")
        return int(row[0]), int(row[1]), row[2]

    s = c.nodes[1].connect(cluster_route="any")
    keys = {address: key for key, address in true_places().items()}
    remote, spanning, advice = run(f"select from t where k = {keys[addresses['2']]}", 20)
    assert (remote, advice) == (0, None)
    assert run(f"update t set v = 1 where k = {keys[NAMED]}", 3)[:2] == (3, spanning)
    assert "rustdb_node_of" in run(f"select from t where k = {keys[NAMED]}", 120)[2]
    assert "distribution key" in run("select count(*) from t", 130)[2]
    assert run(f"select from t where k = {keys[addresses['2']]}", 260)[2] is None


def agreed_version(sessions, but=None):
    def look():
        versions = {s.query("select") and s.parameters["rustdb_map_version"] for s in sessions}
        return len(versions) == 1 and but not in versions and versions.pop()
    return wait_until(look, "one version")


def the_version_follows_shards_and_leaders():
    first = agreed_version(everywhere)
    c.leader().rows("create table unrelated ()")
    assert agreed_version(everywhere) == first == c.leader().connect().parameters["rustdb_map_version"]
    c.leader().rows("select rustdb_move_shard(min(shard), 2) from rustdb_shards where group_id = 1")
    c.settle()
    second = agreed_version(everywhere, but=first)
    assert c.nodes[2].stop() == 0
    agreed_version(everywhere[:4], but=second)
    wait_until(lambda: set(places(everywhere[0]).values()) == {addresses["1"], addresses["2"]}, "new addresses")


with Cluster(sys.argv[1], "--set", "buffer_pool_size=16MB", "--set", "cluster_election_timeout=5s", size=2) as c:
    c.add_node("--set", f"cluster_client_address={NAMED}")
    addresses = {"1": f"127.0.0.1:{c.nodes[0].port}", "2": f"127.0.0.1:{c.nodes[1].port}", "3": NAMED}
    c.leader().rows("""create table t (k int primary key, v int) with (distributed_by = 'k', shards = 6);
                       insert into t select generate_series(1, 30); create role ada login; grant select on t to ada""")
    c.settle()
    wait_until(lambda: set(true_places().values()) == set(addresses.values()), "even leads")
    everywhere = [node.connect(user="ada", cluster_route=route) for node in c.nodes for route in ("local", "any")]
    tap.run(work_that_crosses_groups_gets_advice, any_role_finds_the_node_of_a_key_from_anywhere,
            the_version_follows_shards_and_leaders)
