"""The server of the SQL, isolation and client suites: a single one, or a follower of a cluster.

RDB_VIA_FOLLOWER=on in the environment chooses the follower, which relays its clients to the leader. With
RDB_VIA_FOLLOWER=offload the leader also has a follower compute every query that it may. With
RDB_VIA_FOLLOWER=placed databases are spread, so a new one is in group 2, and the follower is not that group's leader.
"""
import contextlib
import os
from collections.abc import Iterator

from cluster import Cluster
from placement import spread_cluster
from server import Server

PATIENT = ("--set", "cluster_election_timeout=20s")  # a busy machine must not cause a failover


@contextlib.contextmanager
def suite_server(program: str, *options: str) -> Iterator[Server]:
    how = os.environ.get("RDB_VIA_FOLLOWER", "")
    if how not in ("", "on", "offload", "placed"):
        raise ValueError(f"RDB_VIA_FOLLOWER must be on, offload or placed, not {how}")
    if not how:
        with Server(program, *options) as server:
            yield server
        return
    if how == "placed":
        with spread_cluster(program, *PATIENT, *options) as cluster:
            query = "SELECT node FROM rustdb_replicas WHERE group_id = 2 AND role = 'leader'"
            [(leader,)] = cluster.leader().rows(query)
            yield next(node for node in cluster.followers() if node.node_id() != int(leader))
        return
    offload = ("--set", "cluster_offload_cost=0") if how == "offload" else ()
    with Cluster(program, *PATIENT, *offload, *options) as cluster:
        yield cluster.followers()[0]
