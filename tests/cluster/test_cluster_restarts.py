"""Switchovers, drains and stops fail no transaction of a pool (docs/cluster/CLUSTER_RESTARTS.md).

    tests/cluster/test_cluster_restarts.py PROGRAM
"""
import concurrent.futures
import contextlib
import hashlib
import pathlib
import re
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time
import unittest.mock

import psycopg2

import tap
import web
from answers import one, sqlstate
from cluster import PATIENCE_SECONDS, Cluster, prolong_hold, restart_steps, wait_until
from pgwire import Connection

SETTINGS = ("buffer_pool_size=16MB", "cluster_election_timeout=5s", "shutdown_timeout=10min")
PATIENT = {"cluster_drain_timeout": "5min", "cluster_client_wait": "1h", "cluster_drain_clients": "on"}


def configure(**changes):
    for node in c.nodes:
        with contextlib.closing(node.local()) as s:
            for name, value in (PATIENT | changes).items():
                s.query(f"alter system set {name} = '{value}'")
            s.query("select pg_reload_conf()")
            wait_until(lambda s=s: all(one(s, f"show {name}") == value for name, value in (PATIENT | changes).items()),
                       "the reload")


def framed(kind, body):
    return kind + struct.pack("!i", len(body) + 4) + body


def connect(node, sql="", **more):
    s = stack.enter_context(contextlib.closing(node.connect(timeout=PATIENCE_SECONDS, **more)))
    sqlstate(s.query, sql)
    return s


@contextlib.contextmanager
def awaiting(node, line):
    before = node.log().count(line)
    yield
    wait_until(lambda: node.log().count(line) > before, line)


def order_switch():
    target = c.followers()[0]
    wait_until(lambda: target.rows(f"select rustdb_switchover({target.node_id()})"), "a job")
    return target


def await_switch(target):
    wait_until(lambda: [node for node in c.nodes if node.role() == "leader"] == [target], "the switchover")
    c.settle()


# ---- switchovers ----

def the_former_leader_replays_little():
    old = c.leader()
    old.rows("create table bulk as select repeat(md5(g::text), 30) from generate_series(1, 8000) g")
    await_switch(order_switch())
    begin, end = re.findall(r"redo from (\d+) to (\d+)", old.log())[-1]
    assert int(end) - int(begin) < 2e6, (begin, end)


def statistics_follow_the_lead_and_count_once():
    counts = """select n_tup_ins, n_tup_del, n_live_tup, n_mod_since_analyze, analyze_count, last_analyze, idx_scan,
                       (select calls from pg_stat_statements where query like 'delete from counted%'),
                       (select stats_reset from pg_stat_statements_info),
                       (select stats_reset from pg_stat_database where datname = 'postgres')
                from pg_stat_user_tables where relname = 'counted'"""
    sums = """select seq_scan, xact_rollback from pg_stat_user_tables, pg_stat_database
              where relname = 'counted' and datname = 'postgres'"""
    pinned = connect(c.leader(), "listen news")
    for sql in ("create extension if not exists pg_stat_statements", "select pg_stat_reset()",
                "create table counted (k int primary key)", "insert into counted select generate_series(1, 20)",
                "analyze counted", "delete from counted where k = 1", *["begin; table counted; rollback"] * 50):
        pinned.query(sql)
    c.followers()[0].rows("table counted", cluster_route="local", enable_indexscan="off")
    before, ((scans, _),) = c.leader().rows(counts), c.leader().rows(sums)
    assert before[0][:5] == ("20", "1", "19", "1", "1") and before[0][7] == "1", before
    for _ in range(2):
        await_switch(order_switch())
        assert c.leader().rows(counts) == before, (before, c.leader().rows(counts))
        (scans_now, rollbacks), = c.leader().rows(sums)
        assert int(scans_now) == int(scans) + 1 and int(rollbacks) >= 50, (scans, scans_now, rollbacks)


def only_a_temporary_object_that_exists_pins():
    make = "create temp table t (k serial primary key)"
    moving = ([f"{make} on commit drop"], [make, "drop table t"], [make, "discard temp"], [make, "discard all"],
              [f"begin; {make}; rollback"], [f"begin; savepoint s; {make}; rollback to s; commit"],
              [f"do $$begin {make}; commit; drop table t; end$$"])
    pinned = ([f"{make} on commit delete rows"], [make, "begin; drop table t; rollback"],
              [make, "begin; savepoint s; discard temp; rollback to s; commit"], [f"do $$begin {make}; end$$"],
              [f"{make} on commit drop", "select 1 into temp u"], ["explain analyze create temp table t as select"],
              ["prepare p as select 1 into temp u", "execute p"], ["create temp sequence s"],
              ["create function pg_temp.f() returns int return 1"], ["create type pg_temp.e as enum ()"])
    sessions = [(steps, connect(c.nodes[i % 3])) for i, steps in enumerate(moving + pinned)]
    for steps, s in sessions:
        for sql in steps:
            s.query(sql)
    await_switch(order_switch())
    for steps, s in sessions:
        assert sqlstate(s.query, make) == (None if steps in moving else "57P01"), steps
        s.close()


def an_open_transaction_holds_nobody_up():
    for opening in ("begin isolation level repeatable read read only; table ledger", "begin", "begin; select 1 / 0"):
        old = c.leader()
        long, other = connect(old, opening), connect(old)
        with awaiting(old, "waiting for open transactions"):
            target = order_switch()
        other.query("insert into ledger values (0)")
        assert c.leader() is old
        long.query("commit")
        await_switch(target)
        assert one(long, "select rustdb_node_id()") == str(target.node_id())
        long.close()
        other.close()


def an_overdue_transaction_is_ended():
    configure(cluster_drain_timeout="500ms")
    idle, busy = connect(c.leader(), "begin; insert into ledger values (-1)"), connect(c.leader(), "begin; select")
    busy.send_query("select pg_sleep(600)")
    await_switch(order_switch())
    configure()
    assert sqlstate(idle.read_results) == sqlstate(busy.read_results) == "57P01"
    assert not c.leader().rows("select from ledger where k = -1")


def a_login_that_is_under_way_outlasts_the_hold():
    """The leader waits for the password only briefly, but here another client keeps it from handing over."""
    def hash_in_the_hold(*arguments):
        with awaiting(old, "handing the lead to"):
            order_switch()
        return pbkdf2(*arguments)

    old, (target, front), pbkdf2 = c.leader(), c.followers(), hashlib.pbkdf2_hmac
    old.rows("create user slow password 'secret'")
    with contextlib.closing(old.connect()) as obstacle, unittest.mock.patch("hashlib.pbkdf2_hmac", hash_in_the_hold):
        prolong_hold(obstacle)
        s = front.connect(user="slow", password="secret", timeout=PATIENCE_SECONDS)
    await_switch(target)
    assert one(s, "select rustdb_node_id()") == str(target.node_id())
    s.close()


def http_requests_in_the_hold_run_once_or_are_declined():
    """Each request has begun before the hold, and its body ends in it. A request waits for a leader for 10 s."""
    def begin(node):
        connection = stack.enter_context(contextlib.closing(web.connect(node)))
        connection.request("POST", "/query", start, {**web.authorization(), "Content-Length": str(len(start) + 2)})
        connection.sock.settimeout(PATIENCE_SECONDS)
        return connection

    def relayed():
        metrics = web.request(old, "GET", "/metrics").body
        return int(re.findall(rb"\nrustdb_cluster_relayed_connections (\d+)", metrics)[0])

    old, (target, front), start = c.leader(), c.followers(), b"insert into requested values ("
    old.rows("create table requested (k int)")
    wait_until(lambda: relayed() == 0, "the end of earlier clients")
    began, requests = time.monotonic(), [begin(node) for node in (old, target, front)]
    wait_until(lambda: relayed() == 2, "the relayed requests")
    with contextlib.closing(old.connect()) as obstacle, contextlib.closing(front.connect()):
        prolong_hold(obstacle)
        with awaiting(old, "handing the lead to"):
            old.rows(f"select rustdb_switchover({target.node_id()})")
        wait_until(lambda: relayed() <= 2, "the hold, which sends the idle session away")
        for k, request in enumerate(requests):
            request.send(b"%d)" % k)
        wait_until(lambda: relayed() == 0, "the return of the relayed requests")
    with contextlib.suppress(ConnectionError):  # A deposed server has only a moment for its last answers.
        assert requests[0].getresponse().status == 503
    statuses = {k: requests[k].getresponse().status for k in (1, 2)}
    assert set(statuses.values()) <= ({200} if time.monotonic() - began < 10 else {200, 503}), statuses
    await_switch(target)
    assert target.rows("select k from requested order by k") == [(str(k),) for k in statuses if statuses[k] == 200]


# ---- drains ----

@contextlib.contextmanager
def drained(node):
    number = node.node_id()
    c.leader().rows(f"select rustdb_drain_node({number})")
    c.settle()
    try:
        yield lambda: int(c.leader().rows(f"select connections from rustdb_nodes where id = {number}")[0][0])
    finally:
        node.rows(f"select rustdb_drain_node({number}, false)", cluster_route="leader")
        c.settle()


def connect_to_any(nodes, options=""):
    return psycopg2.connect(host=",".join(node.host for node in nodes), port=",".join(str(node.port) for node in nodes),
                            user="postgres", dbname="postgres", options=options)


def a_drained_node_answers_checks_and_logins_with_an_error():
    node, other = c.followers()
    checks = {text: connect(node) for text in ("", ";", " SELECT 1;", "-- ping")}
    extended, busy, local = connect(node), connect(node, "begin"), connect(node, cluster_route="local")
    with drained(node) as connections:
        wait_until(lambda: connections() == 7, "the count of all clients")
        assert sqlstate(node.connect) == "57P03"
        with contextlib.closing(connect_to_any([node, other])) as new:
            assert new.info.port == other.port
        psycopg2.connect(host=node.folder, port=node.port, user="postgres", dbname="postgres").close()
        assert web.query(node, "select 1").rows == [[1]]
        for text, s in checks.items():
            assert one(s, "select 12") == "12" and sqlstate(s.query, text) == "57P01", text
        extended.sock.sendall(framed(b"P", bytes(4)) + framed(b"S", b""))
        assert sqlstate(extended.read_results) == "57P01"
        assert one(busy, "select 1") == one(local, "select 1") == "1"
        busy.close()
        local.close()
        wait_until(lambda: connections() == 0, "the last client")
    assert node.rows("select 1")


def a_drained_node_closes_connections_only_between_transactions():
    configure(cluster_client_wait="0")
    node = c.followers()[0]
    idle, open_block, failed = (connect(node, sql) for sql in ("", "begin", "begin; select 1 / 0"))
    with drained(node):
        assert sqlstate(idle.read_results) == "57P01"
        open_block.query("insert into ledger values (-2)")
        for s in open_block, failed:
            s.query("commit")
            assert sqlstate(s.read_results) == "57P01"
    assert node.rows("select from ledger where k = -2")
    configure(cluster_client_wait="0", cluster_drain_clients="off")
    with contextlib.closing(node.connect()) as kept, drained(node):
        assert one(kept, "select 1") == "1" and node.rows("select 1")
    configure()


def a_prepared_check_that_has_passed_keeps_the_connection():
    """pgjdbc checks so. The test cannot tell anything if the machine keeps it idle for a second."""
    configure(cluster_client_wait="4s")
    node = c.followers()[0]
    s = connect(node)
    s.sock.sendall(framed(b"P", b"check" + bytes(4)) + framed(b"S", b""))
    s.read_results()
    s.query("begin")
    with drained(node):
        time.sleep(5.1)
        began = time.monotonic()
        s.sock.sendall(framed(b"Q", b"commit\0") + framed(b"B", b"\0check" + bytes(7)) + framed(b"E", bytes(5))
                       + framed(b"S", b""))
        s.read_results()
        s.read_results()
        if sqlstate(s.query, "select 2") is None:
            assert sqlstate(s.read_results) == "57P01"
        else:
            assert time.monotonic() - began >= 1
    configure()


# ---- stops ----

def is_ready(node, query=""):
    return web.request(node, "GET", f"/ready{query}", user=None).status == 200


def a_leader_behind_a_balancer_hands_over_first():
    old = c.leader()
    s, logged = connect(old), len(old.log())
    for _ in range(3):
        time.sleep(0.25)
        assert is_ready(old, "?role=leader")
    with awaiting(old, "sending clients to other nodes"):
        old.process.terminate()
    assert "handing the lead to" in old.log()[logged:] and not is_ready(old, "?role=leader") and not is_ready(old)
    s.query("insert into ledger values (-3)")
    assert sqlstate(s.query, "") == "57P01" and old.process.wait(PATIENCE_SECONDS) == 0
    old.start()


def a_dismissed_client_gets_its_last_answer():
    """The answer exceeds the buffer of a Unix socket, and waits for longer than a last error message would."""
    configure(cluster_client_wait="0")
    node = c.leader()
    with contextlib.closing(Connection(str(node.folder), node.port)) as s:
        s.send_query("insert into ledger values (-4) returning repeat('x', 800000)")
        s.sock.recv(1, socket.MSG_PEEK)
        with awaiting(node, "sending clients to other nodes"):
            node.process.terminate()
        time.sleep(7)
        assert s.read_results()[0].tag == "INSERT 0 1" and sqlstate(s.read_results) == "57P01"
    assert node.process.wait(PATIENCE_SECONDS) == 0
    node.start()
    configure()


class PooledClient:
    """Checks its connection before each transaction, and replaces it if that fails. Any other error is raised."""

    def __init__(self, nodes, options, sql):
        self.nodes, self.options, self.sql, self.commits = nodes, options, sql, 0

    def work(self, done):
        connection = connect_to_any(self.nodes, self.options)
        while not done.wait(0.05):
            try:
                connection.autocommit = True
                connection.cursor().execute("select 1")
                connection.autocommit = False
            except psycopg2.Error:
                connection = connect_to_any(self.nodes, self.options)
            connection.cursor().execute(self.sql, (self.commits,))
            time.sleep(0.02)
            connection.commit()
            self.commits += 1
        connection.close()


def restart_by_the_manual(after_each):
    def ask(sql):
        return c.leader().rows(sql)

    listing, check, _, commands = restart_steps()
    for address, in ask(listing):
        node = next(node for node in c.nodes if node.address == address)
        wait_until(lambda: ask(check) == [("t",)], "sound nodes")
        for command in re.findall(r"\$ (.*)", commands):
            if command == "systemctl restart rustdb":
                assert node.stop() == 0
                node.launch()
            else:
                words = command.replace("localhost:5432", f"{node.host}:{node.port}").split()
                assert f"http://{node.host}:{node.port}/ready" in words
                subprocess.run([*words, "--noproxy", "*"], check=True, capture_output=True)
        after_each()


def restart_under_a_pool(table, *options):
    def await_commits():
        for client, worker in zip(clients, workers):
            goal = client.commits + 2
            wait_until(lambda p=client, w=worker, n=goal: w.result() if w.done() else p.commits >= n, "commits")

    clients = [PooledClient(c.nodes[i:] + c.nodes[:i], option, f"insert into {table} values (%s), (0)")
               for i in range(3) for option in options]
    done = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(len(clients)) as threads:
        workers = [threads.submit(client.work, done) for client in clients]
        try:
            await_commits()
            restart_by_the_manual(await_commits)
        finally:
            done.set()
    for worker in workers:
        worker.result()
    assert c.leader().rows(f"select count(*) from {table}") == [(str(2 * sum(client.commits for client in clients)),)]


def a_rolling_restart_fails_no_transaction():
    c.leader().rows("create table plain (k int)")
    restart_under_a_pool("plain", "")


def a_rolling_restart_with_shards_fails_no_transaction():
    c.leader().rows("create table spread (k int) with (distributed_by = 'k', shards = 6)")
    c.settle()
    restart_under_a_pool("spread", "", "-ccluster_route=any", "-ccluster_key=spread:1")


with contextlib.ExitStack() as stack:
    rules = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="rustdb-test-")), "rules")
    rules.write_text("host all slow all scram-sha-256\nhost all all all trust\nlocal all all trust\n", encoding="ascii")
    c = stack.enter_context(Cluster(sys.argv[1], *(word for setting in (*SETTINGS, f"hba_file={rules}")
                                                   for word in ("--set", setting))))
    configure()
    c.leader().rows("create table ledger (k int)")
    tap.run(the_former_leader_replays_little, statistics_follow_the_lead_and_count_once,
            only_a_temporary_object_that_exists_pins, an_open_transaction_holds_nobody_up,
            an_overdue_transaction_is_ended, a_login_that_is_under_way_outlasts_the_hold,
            http_requests_in_the_hold_run_once_or_are_declined, a_drained_node_answers_checks_and_logins_with_an_error,
            a_drained_node_closes_connections_only_between_transactions,
            a_prepared_check_that_has_passed_keeps_the_connection, a_leader_behind_a_balancer_hands_over_first,
            a_dismissed_client_gets_its_last_answer, a_rolling_restart_fails_no_transaction,
            a_rolling_restart_with_shards_fails_no_transaction)
