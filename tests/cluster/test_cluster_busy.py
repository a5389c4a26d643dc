"""A busy cluster of three groups: what the operator sees of it, changes of leaders under load, and leases.

    tests/cluster/test_cluster_busy.py PROGRAM

The cases share one cluster, and run in order. tests/shards/test_shard_moves.py has moves under load.
"""
import concurrent.futures
import contextlib
import os
import pathlib
import re
import sys
import threading

import tap
import web
from answers import expect, fails, one, rows
from cluster import Cluster, wait_until
from pgwire import PgError

PROGRAM = os.path.abspath(sys.argv[1])
SETTINGS = ("buffer_pool_size=16MB", "cluster_election_timeout=3s", "cluster_read_leases=on")
POOL = concurrent.futures.ThreadPoolExecutor(4)


def connect(node=None, **more):
    return contextlib.closing((node or CLUSTER.leader()).connect(**more))


def keys_in(c, group):
    return rows(c, f"""select k from generate_series(1, 100) k join rustdb_shards on table_name = 't'::regclass
                       and shard = rustdb_shard_of('t', k) where group_id = {group} order by 1""")


def leaders(c):
    found = rows(c, "select group_id, node from rustdb_replicas where role = 'leader'")
    return dict(map(int, row.split("|")) for row in found)


def leader_of(c, group):
    return next(node for node in CLUSTER.running() if node.node_id() == leaders(c)[group])


def sqlstate_of(c, sql):
    try:
        c.query(sql)
    except PgError as e:
        return e.sqlstate
    return None


def metric(node, name):
    text = web.request(node, "GET", "/metrics", user=None).body.decode()
    return float(re.search(rf"^{name} (\S+)", text, re.M)[1])


def sessions_and_locks_of_all_groups_are_shown_and_signalled():
    with connect() as c, connect(leader_of(c, 3), cluster_route="any", application_name="far") as far, \
            connect() as waiter, connect(user="bob") as bob:
        update = f"update t set v = v where k = {keys_in(c, 2)[0]}"
        far.query("begin; " + update)
        waiting = POOL.submit(sqlstate_of, waiter, update)
        wait_until(lambda: one(c, f"select pg_blocking_pids({waiter.pid})") == f"{{{far.pid}}}", "the wait")
        expect(c, "select pid from pg_locks where not granted", str(waiter.pid))
        expect(c, "select pid, state, wait_event_type from pg_stat_activity where query like '%set v = v where%' "
                  "and pid <> pg_backend_pid() order by state",
               f"{waiter.pid}|active|Lock", f"{far.pid}|idle in transaction|Client")
        expect(far, f"select pg_cancel_backend({waiter.pid})", "t")
        assert waiting.result() == "57014"
        expect(bob, "select query from pg_stat_activity where application_name = 'far'", "<insufficient privilege>")
        fails(bob, f"select pg_terminate_backend({far.pid})", "42501")
        expect(c, f"select pg_terminate_backend({far.pid}, 60000)", "t")
        expect(c, "select from pg_stat_activity where application_name = 'far'")
        waiter.query(update)


def sockets_of(node):
    return sum(fd.is_socket() for fd in pathlib.Path(f"/proc/{node.process.pid}/fd").iterdir())


def a_client_of_a_group_takes_one_socket_of_its_node():
    """A relay within the node would take three."""
    with connect() as c, contextlib.ExitStack() as stack:
        node = leader_of(c, 2)
        before = sockets_of(node)
        for _ in range(20):
            client = stack.enter_context(connect(node, cluster_route="any"))
            expect(client, "select rustdb_node_id()", str(leaders(c)[2]))
        assert 10 < sockets_of(node) - before < 40


def a_key_chooses_the_group_of_a_session():
    with connect() as c:
        leads, keys = leaders(c), {group: keys_in(c, group)[0] for group in (1, 2, 3)}
        for node in CLUSTER.nodes:
            for group, key in keys.items():
                with connect(node, cluster_key=f"public.t:{key}") as client:
                    expect(client, f"select rustdb_node_id(), pg_is_in_recovery(), k from t where k = {key}",
                           f"{leads[group]}|f|{key}")
                    expect(client, "select count(*) from t", "100")
        c.query(f"alter role bob set cluster_key = 't:{keys[3]}'")
        with connect(user="bob") as stored, connect(user="bob", cluster_key="") as own:
            expect(stored, "select rustdb_node_id()", str(leads[3]))
            expect(own, "select rustdb_node_id()", str(leads[1]))
            sleep = POOL.submit(sqlstate_of, stored, "select pg_sleep(60)")
            wait_until(lambda: rows(c, f"select pg_cancel_backend({stored.pid})") and sleep.done(), "the cancel")
        c.query("alter role bob reset cluster_key")
        for key, why in (("t", "TABLE:VALUE"), ("gone:1", "does not exist"), ("plain:1", "not a distributed table"),
                         ("t:x", "invalid input syntax")):
            notices = []
            with connect(leader_of(c, 2), cluster_key=key, on_notice=notices.append) as client:
                expect(client, "select rustdb_node_id()", str(leads[1]))
            assert [why in notice["M"] for notice in notices] == [True], (key, notices)


def a_lease_spares_the_rounds():
    with connect() as c:
        before = metric(CLUSTER.leader(), "rustdb_cluster_read_rounds_total")
        for _ in range(400):
            c.query("select 1")
        assert metric(CLUSTER.leader(), "rustdb_cluster_read_rounds_total") - before < 200


def a_lead_that_nobody_asked_for_fails_no_transaction():
    with connect() as c, connect() as long, connect() as short:
        leaving, is_over = leader_of(c, 3), threading.Event()
        keys = [keys_in(c, group) for group in (2, 3)]
        leaving.stop()
        wait_until(lambda: sqlstate_of(c, "update t set v = 0") is None, "the other leaders")

        def repeat(client, statements):
            n = 0
            while not is_over.is_set():
                client.query(statements[n % len(statements)])
                n += 1
            return n
        add = "update t set v = v + 1 where k in ({})".format
        loads = [POOL.submit(repeat, long, [add(f"{keys[0][0]}, {keys[1][0]}") + "; select pg_sleep(0.7)"]),
                 POOL.submit(repeat, short, [f"update t set v = v + 1 where k = {own[1]}" for own in keys])]
        try:
            leaving.start()
            wait_until(lambda: len(set(leaders(c).values())) == 3 or any(load.done() for load in loads), "a lead")
        finally:
            is_over.set()
        expect(c, "select sum(v) from t", str(2 * loads[0].result() + loads[1].result()))


def a_planned_switchover_lets_a_transaction_end():
    old = CLUSTER.leader()
    with connect() as c, connect() as client:
        target, announced = leaders(c)[2], old.log().count("handing the lead")
        far = keys_in(c, 3)[0]
        c.query("create sequence numbers")
        client.query("begin; insert into plain values (1)")
        c.query(f"select rustdb_switchover({target})")
        wait_until(lambda: old.log().count("handing the lead") > announced, "the switchover")
        client.query(f"update t set v = nextval('numbers') where k = {far}")  # group 3 has to ask home for a range
        client.query("select pg_sleep(1); commit")
    wait_until(lambda: CLUSTER.leader() is not old, "the new leader")
    assert CLUSTER.leader().rows("table plain") == [("1",)]


with Cluster(PROGRAM, *(word for setting in SETTINGS for word in ("--set", setting))) as CLUSTER:
    CLUSTER.leader().rows("""create role bob login; create table plain (k int);
                             create table t (k int primary key, v int) with (distributed_by = 'k', shards = 6);
                             insert into t select generate_series(1, 100), 0""")
    CLUSTER.settle()
    tap.run(sessions_and_locks_of_all_groups_are_shown_and_signalled, a_lease_spares_the_rounds,
            a_client_of_a_group_takes_one_socket_of_its_node, a_key_chooses_the_group_of_a_session,
            a_lead_that_nobody_asked_for_fails_no_transaction, a_planned_switchover_lets_a_transaction_end)
