"""The balancer: databases follow the nodes that join and leave, and rustdb_databases shows where they are.

    tests/cluster/test_cluster_balancer.py PROGRAM [all]

The groups are those of debug_groups. `all` adds the slower cases, in one of which real nodes join and leave.
"""
import collections
import contextlib
import os
import sys
import threading

import tap
from answers import expect, fails, one, rows, wait_until
from placement import create_databases, spread_cluster, spread_server
from server import Server
from shards import Shards

PROGRAM = os.path.abspath(sys.argv[1])
MOVES = "SELECT count(*) FROM rustdb_cluster_jobs WHERE kind = 'move database'"
WORK = "SELECT count(*) FROM generate_series(1, 2000000)"


def connect(server, database="postgres", **more):
    return contextlib.closing(server.connect(database=database, **more))


def groups_of(admin):
    return dict(row.split("|") for row in rows(admin, "SELECT name, group_id FROM rustdb_databases WHERE name ~ '^d'"))


def counts(admin):
    return sorted(collections.Counter(groups_of(admin).values()).values())


def load_of(admin, name):
    return float(one(admin, f"SELECT coalesce(load, 0) FROM rustdb_databases WHERE name = '{name}'"))


def rebalance(admin):
    """Returns how many moves it has ordered."""
    before = int(one(admin, MOVES))
    admin.query("SELECT rustdb_rebalance()")
    admin.query("SELECT rustdb_cluster_wait()")
    return int(one(admin, MOVES)) - before


def gather_in_home(admin):
    admin.query("SELECT rustdb_move_database(name, 1) FROM rustdb_databases WHERE group_id <> 1")
    admin.query("SELECT rustdb_cluster_wait()")


@contextlib.contextmanager
def repeating(server, statements):
    """Runs a statement again and again in each of the databases, and yields how often it has succeeded in each."""
    def run(name, connection):
        while not is_over.is_set():
            connection.query(statements[name])
            done[name] += 1

    is_over, done = threading.Event(), collections.Counter()
    with contextlib.ExitStack() as stack:
        threads = [threading.Thread(target=run, args=(name, stack.enter_context(connect(server, name))))
                   for name in statements]
        for thread in threads:
            thread.start()
        try:
            yield done
            assert all(thread.is_alive() for thread in threads), "a statement has failed"
        finally:
            is_over.set()
            for thread in threads:
                thread.join()


def a_single_server_lists_its_databases():
    with Server(PROGRAM) as server, connect(server) as c:
        c.query("CREATE DATABASE shop")
        c.query("CREATE TABLE t AS SELECT generate_series(1, 9999)")
        expect(c, "SELECT name, group_id, node, load FROM rustdb_databases WHERE name !~ 'template' ORDER BY bytes",
               "shop|1||", "postgres|1||")


def existing_databases_spread_and_then_stay():
    with Shards(PROGRAM) as server, connect(server) as admin:
        create_databases(server, *(f"d{i}" for i in range(6)))
        with connect(server, "d0") as c:
            c.query("CREATE TABLE t AS SELECT generate_series(1, 9999)")
            assert rebalance(admin) == 0
            c.query("BEGIN; SELECT 1")
            admin.query("ALTER SYSTEM SET cluster_spread_databases = on")
            admin.query("SELECT pg_reload_conf()")
            wait_until(lambda: one(admin, "SHOW cluster_spread_databases") == "on")
            fails(c, "SELECT rustdb_cluster_wait()", "55006", "has yet to follow")
        assert rebalance(admin) == 4 and counts(admin) == [2, 2, 2]
        assert groups_of(admin)["d0"] == "1"  # The largest stays.
        assert rebalance(admin) == 0
        expect(admin, "SELECT DISTINCT state FROM rustdb_cluster_jobs", "done")
        expect(admin, "SELECT bytes > 0, stays_because FROM rustdb_databases WHERE name = 'd0'", "t|")


def work_counts_as_load_and_waiting_does_not():
    with spread_server(PROGRAM) as server, connect(server) as admin:
        create_databases(server, "d0", "d1", "d2", "d3")
        gather_in_home(admin)
        with connect(server, "d0") as pinned:
            pinned.query("CREATE TABLE kept (k int PRIMARY KEY) WITH (history = '1 day')")
        expect(admin, "SELECT stays_because FROM rustdb_databases WHERE name = 'd0'", "one of its tables has a history")
        with repeating(server, {"d0": WORK}):  # Until the end, since a short burst would vanish in the average.
            with repeating(server, {"d1": "SELECT pg_sleep(1)"}) as done:
                wait_until(lambda: done["d1"] >= 2 and load_of(admin, "d0") > 0.2, "the load")
                assert load_of(admin, "d1") < 0.05
            assert rebalance(admin) == 3
        assert [name for name, group in groups_of(admin).items() if group == "1"] == ["d0"]


def a_database_that_keeps_running_ddl_is_left_where_it_is():
    with spread_server(PROGRAM, groups=2) as server, connect(server) as admin:
        create_databases(server, "d0", "d1")
        gather_in_home(admin)
        for name in "d0", "d1":
            with connect(server, name) as c:
                c.query("CREATE TABLE t AS SELECT generate_series(1, 30000)")
        with repeating(server, dict.fromkeys(("d0", "d1"), "GRANT SELECT ON t TO PUBLIC; REVOKE ALL ON t FROM PUBLIC")):
            assert rebalance(admin) > 0
        assert counts(admin) == [2] and rows(admin, "SELECT FROM rustdb_cluster_jobs WHERE detail ~ '^given up: a def'")


def databases_follow_the_nodes():
    names = [f"d{i}" for i in range(12)]
    with spread_cluster(PROGRAM) as cluster, connect(cluster.nodes[0]) as admin:
        create_databases(cluster.leader(), *names)
        for name in names:
            cluster.leader().rows("CREATE TABLE t (k serial)", database=name)
        with repeating(cluster.nodes[1], dict.fromkeys(names, "INSERT INTO t SELECT FROM pg_sleep(0.2)")) as done:
            cluster.add_node()
            assert len(counts(admin)) == 4 and max(counts(admin)) <= 4, groups_of(admin)
            expect(admin, "SELECT count(DISTINCT node) FROM rustdb_databases", "4")
            pinned = one(admin, "SELECT min(name) FROM rustdb_databases WHERE node = 4")
            with connect(cluster.nodes[0], pinned) as c:
                assert rows(c, f"SELECT node FROM rustdb_databases WHERE name = '{pinned}'") == ["4"]
                c.query("SELECT pg_create_logical_replication_slot('s', 'pgoutput')")
                admin.query("SELECT rustdb_drain_node(4)")
                waiting = f"SELECT FROM rustdb_cluster_jobs WHERE detail ~ '\"{pinned}\" to leave.*replication slot'"
                wait_until(lambda: rows(admin, waiting), "the reason")
                c.query("SELECT pg_drop_replication_slot('s')")
                fails(c, "SELECT rustdb_cluster_wait()", "55006", "is to move")
            cluster.settle()
            assert len(counts(admin)) == 3 and min(counts(admin)) >= 2, groups_of(admin)
        expect(admin, "SELECT DISTINCT state FROM rustdb_cluster_jobs", "done")
        for name in names:
            assert cluster.leader().rows("SELECT count(*) FROM t", database=name) == [(str(done[name]),)]


def the_sizes_of_many_databases_are_not_measured_for_each_query():
    def grows_at_once():
        before = int(one(admin, size))
        admin.query("INSERT INTO filler SELECT generate_series(1, 50000)")
        return int(one(admin, size)) > before

    size = "SELECT bytes FROM rustdb_databases WHERE name = 'postgres'"
    with spread_server(PROGRAM) as server, connect(server) as admin:
        admin.query("CREATE TABLE filler (k int)")
        create_databases(server, *(f"d{n}" for n in range(101)))
        assert not grows_at_once()
        expect(admin, "SELECT count(bytes) FROM rustdb_databases WHERE name ~ '^d'", "101")
        for n in range(5):
            admin.query(f"DROP DATABASE d{n}")
        assert grows_at_once()


SLOW_CASES = (a_database_that_keeps_running_ddl_is_left_where_it_is, databases_follow_the_nodes,
              the_sizes_of_many_databases_are_not_measured_for_each_query)
tap.run(a_single_server_lists_its_databases, existing_databases_spread_and_then_stay,
        work_counts_as_load_and_waiting_does_not, *(SLOW_CASES if sys.argv[2:] == ["all"] else ()))
