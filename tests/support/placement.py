"""Clusters whose databases are spread over the groups (cluster_spread_databases)."""
import contextlib

from answers import wait_until
from cluster import Cluster
from shards import Shards

SPREAD = "--set", "cluster_spread_databases=on"


def create_databases(server, *names):
    """In a new cluster of three groups, the databases go to the groups 2, 3, 1, 2, ..."""
    with contextlib.closing(server.connect()) as connection:
        for name in names:
            connection.query(f"CREATE DATABASE {name}")


@contextlib.contextmanager
def spread_server(program, *options, groups=3):
    """One process with several groups (debug_groups). Only its home group serves clients."""
    with Shards(program, *SPREAD, *options, groups=groups) as server:
        yield server


@contextlib.contextmanager
def spread_cluster(program, *options, size=3, **more):
    """Real nodes, each of which leads one group."""
    settings = "--set", "buffer_pool_size=32MB", "--set", "cluster_election_timeout=4s"
    with Cluster(program, *settings, *options, size=size, **more) as cluster:
        cluster.leader().rows("ALTER SYSTEM SET cluster_spread_databases = on")
        cluster.leader().rows("SELECT pg_reload_conf()")
        leaders = "SELECT count(DISTINCT node) FROM rustdb_replicas WHERE role = 'leader'"
        wait_until(lambda: cluster.leader().rows(leaders) == [(str(size),)], "a group on each node", 300)
        cluster.settle()
        yield cluster


def node_of(cluster, database):
    """The node that runs the database's sessions."""
    served_by = cluster.leader().rows("SELECT rustdb_node_id()", database=database)[0][0]
    return next(node for node in cluster.running() if str(node.node_id()) == served_by)
