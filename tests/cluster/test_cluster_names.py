"""Nodes whose host names come late, or are stale. It needs root, for its namespaces.

    tests/cluster/test_cluster_names.py PROGRAM
"""
import contextlib
import os
import pathlib
import sys

import names
import tap
from cluster import Node, wait_until

PROGRAM = os.path.abspath(sys.argv[1])
OPTIONS = "--set", "cluster_election_timeout=3s", "--set", "buffer_pool_size=32MB"
REFUSED, WAITS = "refused a connection from", "to resolve to this machine"


@contextlib.contextmanager
def named(name, plant=""):
    if plant.encode() not in pathlib.Path(PROGRAM).read_bytes():
        raise tap.Skip("the build has no planted bugs")
    node = Node(PROGRAM, *OPTIONS, peer_host=name)
    node.environment["RDB_PLANT"] = plant
    with contextlib.ExitStack() as stack:
        stack.push(node)
        stack.callback(lambda: node.is_running() and node.kill())
        yield node


def outlasts(node, words):
    """Starts the node. Does it get as far as to log these words?"""
    seen = node.log().count(words) if node.process else 0
    node.launch()
    wait_until(lambda: not node.is_running() or node.log().count(words) > seen, words)
    return node.is_running()


def a_node_waits_for_its_name_and_heeds_a_stop_meanwhile():
    with named("late") as node:
        assert outlasts(node, WAITS)
        node.process.terminate()
        node.process.wait(90)
        names.publish({"late": "192.0.2.1"})
        assert outlasts(node, WAITS)
        names.publish({"late": "127.0.0.5"})
        wait_until(node.role, "the start")


def the_planted_impatience_is_found():
    with named("never", "name_not_awaited") as node:
        assert not outlasts(node, WAITS)


def survives_calls_for_another_node(plant):
    """A lone server listens where a cluster's second node did: first as it founds its cluster, then with its data."""
    names.publish({"db1": "127.0.0.11", "db2": "127.0.0.12", "shop": "127.0.0.12"})
    with named("shop", plant) as shop, named("db1") as first, named("db2") as second:
        first.start()
        second.join_with(wait_until(lambda: first.rows(f"SELECT rustdb_add_node('{second.address}')"), "a token")[0][0])
        second.start().kill()
        shop.options = "--cluster", second.address.replace("db2", "shop"), *OPTIONS
        for _ in range(2):
            outlasts(shop, REFUSED)
            wait_until(lambda: not shop.is_running() or shop.rows("SELECT pg_sleep(2)"), "an answer")
            if not shop.is_running():
                return False
            shop.kill()
        return True


def a_call_under_a_stale_name_stops_no_lone_server():
    assert survives_calls_for_another_node("")


def the_planted_answer_to_any_name_is_found():
    assert not survives_calls_for_another_node("any_name_counts")


if not names.enter():
    print("1..0 # SKIP it needs ip and the right to make namespaces")
    sys.exit()
tap.run(a_node_waits_for_its_name_and_heeds_a_stop_meanwhile, the_planted_impatience_is_found,
        a_call_under_a_stale_name_stops_no_lone_server, the_planted_answer_to_any_name_is_found)
