"""The cluster manager on real nodes: the views, orders and their privileges, jobs across failovers, metrics and alerts.

    tests/cluster/test_cluster_manager.py PROGRAM [PART OF THE NAMES OF CASES]

tests/unit/cluster/test_plan.c has the manager's decisions one by one.
"""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import signal
import socket
import subprocess
import sys
import tempfile
from typing import Any

import tap
import web
from answers import expect, fails, one
from cluster import PATIENCE_SECONDS, Cluster, Node, wait_until
from server import Server
from pgwire import PgError

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROGRAM = os.path.abspath(sys.argv[1])
EXAMPLES = ROOT / "examples/monitoring"
MEMBERS = """select string_agg(concat_ws(' ', id, status, coalesce(regexp_replace(role, 'leader|follower', 'voter'),
                                                                   '-')), ', ' order by id)
             from rustdb_nodes left join rustdb_replicas on node = id"""


def ask(node: Node, sql: str, **more: Any) -> str:
    """The one row of a query that may be repeated, since a busy machine can cause an election at any time."""
    rows: list[tuple[str, ...]] = wait_until(lambda: node.rows(sql, **more), sql)
    return "|".join(value or "" for value in rows[0])


def becomes(node: Node, sql: str, wanted: str, **more: Any) -> None:
    try:
        wait_until(lambda: ask(node, sql, **more) == wanted, f"{wanted!r} from {sql}")
    except TimeoutError as e:
        raise AssertionError(f"{ask(node, sql, **more)!r}; jobs: {node.rows('table rustdb_cluster_jobs')}") from e


def refused(node: Node, sql: str, sqlstate: str, words: str = "", **more: Any) -> None:
    def attempt() -> bool:
        with contextlib.closing(node.connect(**more)) as c:
            try:
                got = c.query(sql)
            except PgError as e:
                if e.sqlstate != sqlstate or words not in e.fields["M"]:
                    raise
                return True
        raise AssertionError(f"no error: {sql}: {got}")
    wait_until(attempt, f"{sqlstate} from {sql}")


def order(node: Node, call: str) -> str:
    """Gives an order, waits for its job, and returns how that has ended."""
    job = ask(node, f"select rustdb_{call}")
    return ask(node, f"select state, detail from rustdb_cluster_jobs where id = {job} and state <> 'running'")


def switch_over(node: Node, to: Node) -> None:
    wait_until(lambda: order(node, f"switchover({to.node_id()})") == "done|the node leads" and to.role() == "leader",
               f"{to} to lead")


def remove(node: Node, number: int) -> None:
    """The order can be repeated, also when the first one has worked and its answer was lost."""
    ask(node, f"select count(rustdb_remove_node(id)) from rustdb_nodes where id = {number}")
    becomes(node, f"select state from rustdb_cluster_jobs where kind = 'remove' and node = {number}", "done")


def configure(cluster: Cluster, line: str) -> None:
    for node in cluster.running():
        with open(f"{node.data}/rustdb.conf", "a", encoding="utf-8") as conf:
            print(line, file=conf)
        node.process.send_signal(signal.SIGHUP)


def ends(node: Node, words: str) -> None:
    node.process.wait(PATIENCE_SECONDS)
    assert words in node.log(), node.log()[-2000:]


def metrics(node: Node) -> bytes:
    """Empty while the node has no engine."""
    answer = web.request(node, "GET", "/metrics", user=None)
    return bytes(answer.body) if answer.status == 200 else b""


def scrape(node: Node) -> dict[str, float]:
    lines = metrics(node).decode().splitlines()
    return {name: float(value) for name, value in (line.rsplit(" ", 1) for line in lines if not line.startswith("#"))}


def a_single_server_says_how_to_start_a_cluster() -> None:
    with Server(PROGRAM) as s:
        try:
            s.connect().query("select rustdb_add_node('127.0.0.1:7')")
        except PgError as e:
            assert e.sqlstate == "55000" and "--cluster HOST:PORT" in e.fields["H"], e.fields
        else:
            raise AssertionError("a single server has made a token")
        c = s.connect()
        for call in ("drain_node(1)", "drain_node(1, false)", "remove_node(1)", "switchover(1)", "cluster_wait()"):
            fails(c, f"select rustdb_{call}", "55000", "not a node of a cluster")
        for call in ("rebalance()", "move_shard(1, 1)"):
            fails(c, f"select rustdb_{call}", "55000", "not a node of a cluster")
        for view in ("nodes", "replicas", "cluster_jobs"):
            expect(c, f"table rustdb_{view}")
        assert b"rustdb_cluster" not in web.request(s, "GET", "/metrics", user=None).body


# ---- one node ----

def check_privileges_and_audit(node: Node) -> None:
    c = node.connect()
    c.query("create role ann login in role pg_administrator; create role bob login")
    ann, bob = node.connect(user="ann"), node.connect(user="bob")
    fails(ann, "select rustdb_add_node('127.0.0.1:7')", "42501")
    for call in ("drain_node(1)", "remove_node(1)", "switchover(1)", "cluster_wait()"):
        fails(bob, f"select rustdb_{call}", "42501")
    ann.query("select rustdb_switchover(1), rustdb_cluster_wait()")
    expect(ann, "select kind, node, state, ended_at >= started_at from rustdb_cluster_jobs", "switchover|1|done|t")
    expect(bob, "select id, address, status, capabilities, cpu, disk_free from rustdb_nodes",
           "1||up|{read,write,vote,lead}||")
    expect(bob, "table rustdb_cluster_jobs")
    expect(c, "select role, object from rustdb_audit where class = 'admin' and statement ~ 'switchover'", "ann|node 1")
    expect(c, "select count(*) from rustdb_audit where class = 'denied'", "5")


def check_bad_orders(node: Node) -> None:
    c = node.connect()
    for call, sqlstate, words in (
            ("add_node('nowhere')", "22023", ""), ("add_node(repeat('x', 999) || ':7')", "22023", "at most"),
            ("add_node('127.0.0.1:7', '0')", "22023", "lifetime"),
            ("add_node('127.0.0.1:7', '1 year')", "22023", "lifetime"),
            (f"add_node('{node.address}')", "42710", "node 1"), ("remove_node(9)", "42704", "node 9"),
            ("drain_node(-1)", "42704", "node -1"), ("switchover(0)", "42704", ""),
            ("remove_node(1)", "55000", "no other node"), ("drain_node(1)", "55000", "no other node")):
        fails(c, f"select rustdb_{call}", sqlstate, words)
    fails(c, "begin read only; select rustdb_add_node('127.0.0.1:7')", "25006")


def check_tokens(cluster: Cluster, first: Node) -> None:
    c = first.connect()
    late, superseded, misplaced = cluster.new_node(), cluster.new_node(), cluster.new_node()
    late.join_with(one(c, f"select rustdb_add_node('{late.address}', '1 s')"))
    superseded.join_with(one(c, f"select rustdb_add_node('{superseded.address}')"))
    c.query("begin")
    token = one(c, f"select rustdb_add_node('{superseded.address}')")
    c.query("rollback")
    misplaced.join_with(token)
    fails(c, "select rustdb_switchover(3)", "55000", "not a voter")
    fails(c, "select rustdb_drain_node(3)", "55000", "joining")
    becomes(first, "select state, detail from rustdb_cluster_jobs where node = 2", "failed|the join token has expired")
    fails(c, "set statement_timeout = 20; select rustdb_cluster_wait() from rustdb_nodes where id = 3", "57014")
    for node in (late, superseded, misplaced):
        node.launch()
    ends(late, "has expired")
    ends(superseded, "withdrawn")
    ends(misplaced, f"is for the address {superseded.address}")
    assert ask(first, MEMBERS) == "1 up voter, 3 joining -"
    assert token not in first.log()
    assert ask(first, f"select count(*) from rustdb_audit where strpos(statement, '{token}') > 0") == "0"
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiter = first.connect()
        waiting = pool.submit(fails, waiter, "select rustdb_cluster_wait()", "55000", "(add, node 3) has failed")
        becomes(first, f"select wait_event from pg_stat_activity where pid = {waiter.pid}", "PgSleep")
        c.query(f"select rustdb_add_node('{superseded.address}', '1 s')")
        waiting.result()


def check_dump_and_backup(node: Node) -> None:
    node.rows("create table kept as select 7 n; select rustdb_add_node('127.0.0.1:7')")
    where = ["--host", node.host, "--port", str(node.port), "-U", "postgres"]
    assert b"127.0.0.1:7" not in subprocess.run(["pg_dumpall", *where], check=True, capture_output=True).stdout
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run([PROGRAM, "backup", *where, "--to", f"{folder}/data"], check=True, capture_output=True)
        with Server(PROGRAM, data=folder) as s:
            expect(s.connect(), "select n, (select count(*) from rustdb_nodes), rustdb_node_id() from kept", "7|0|")
        with Cluster(PROGRAM, size=1, first=folder) as other:
            first = other.leader()
            assert ask(first, "select string_agg(address, ',') from rustdb_nodes") == first.address
            assert ask(first, "select count(*) from rustdb_cluster_jobs") == "0"
            assert first.stop() == 0
        subprocess.run([PROGRAM, "check", f"{folder}/data"], check=True, capture_output=True)


def orders_are_checked_and_tokens_end() -> None:
    with Cluster(PROGRAM, size=1) as cluster:
        first = cluster.leader()
        check_privileges_and_audit(first)
        check_bad_orders(first)
        check_tokens(cluster, first)
        check_dump_and_backup(first)


# ---- several nodes ----

def check_views(cluster: Cluster) -> None:
    lsn = ask(cluster.nodes[0], "select pg_current_wal_lsn()")
    for number, node in enumerate(cluster.nodes, 1):
        becomes(node, MEMBERS, "1 up voter, 2 up voter, 3 up voter", cluster_route="local")
        becomes(node, f"""
            select rustdb_node_id(), count(*), count(distinct term), count(*) filter (where role = 'leader')
            from rustdb_nodes join rustdb_replicas on node = id
            where cpu between 0 and 1 and memory > 1e6 and disk_free > 0 and connections >= 0
              and capabilities @> '{{read,vote,lead}}' and ('write' = any (capabilities)) = (role = 'leader')
              and least(flushed_lsn, replayed_lsn) >= '{lsn}'""", f"{number}|3|1|1", cluster_route="local")
    becomes(cluster.nodes[1], """
        select count(*) from pg_stat_replication join rustdb_nodes on application_name = 'node ' || id
        where state = 'streaming' and sync_state = 'quorum' and replay_lag < '1 min'
          and address = host(client_addr) || ':' || client_port""", "2")
    refused(cluster.followers()[0], "select rustdb_drain_node(1)", "25006", cluster_route="local")


def check_metrics(node: Node) -> None:
    wait_until(lambda: scrape(node).get("rustdb_cluster_failure_tolerance") == 1, "all voters")
    wait_until(lambda: scrape(node).get("rustdb_cluster_node_id") == node.node_id(), "the node's own metrics")
    text = wait_until(lambda: metrics(node), "the metrics")
    subprocess.run(["promtool", "check", "metrics"], input=text, check=True)
    exported = set(re.findall(r"^# TYPE (\w+)", text.decode(), re.MULTILINE))
    page = (ROOT / "docs/reference/METRICS.md").read_text(encoding="utf-8")
    undocumented = [name for name in exported if f"`{name}" not in page]
    assert not undocumented, undocumented
    panels = json.loads((EXAMPLES / "cluster_dashboard.json").read_text())["panels"]
    queries = " ".join(target["expr"] for panel in panels for target in panel["targets"])
    used = set(re.findall(r"rustdb_cluster_\w+", queries + (EXAMPLES / "cluster_alerts.yml").read_text()))
    assert used - exported == {"rustdb_cluster_jobs"}, used - exported  # the view


def check_reply_precedes_hand_over(cluster: Cluster) -> None:
    def is_answered() -> bool:
        cluster.settle()
        return bool(cluster.leader().rows("""select rustdb_switchover(min(node)), pg_sleep(0.4)
                                             from rustdb_replicas where role = 'follower' """))
    wait_until(is_answered, "the reply to a slow order")
    cluster.settle()


def nodes_are_shown_drained_and_removed() -> None:
    with Cluster(PROGRAM, "--set", "cluster_election_timeout=10s") as cluster:  # no node fails here
        first, second, third = cluster.nodes
        check_views(cluster)
        check_metrics(second)
        first.rows("create table t as select generate_series(1, 1000) n")
        check_reply_precedes_hand_over(cluster)
        switch_over(third, second)

        assert order(first, "drain_node(2)") == "done|drained; it keeps its vote, as no learner can take it"
        assert ask(first, "select rustdb_node_id() <> 2") == "t"
        wait_until(lambda: web.request(second, "GET", "/ready", user=None).status == 503, "/ready of a drained node")
        refused(first, "select rustdb_switchover(2)", "55000", "drained")
        fourth = cluster.add_node()
        becomes(fourth, MEMBERS, "1 up voter, 2 draining learner, 3 up voter, 4 up voter", cluster_route="local")
        assert order(first, "drain_node(2, false)") == "done|back in service"
        wait_until(lambda: web.request(second, "GET", "/ready", user=None).status == 200, "/ready of a resumed node")

        leader = cluster.leader()
        number = leader.node_id()
        remove(second, number)
        ends(leader, "removed")
        becomes(second, MEMBERS, ", ".join(f"{n} up voter" for n in (1, 2, 3, 4) if n != number))
        assert ask(second, "select sum(n) from t", cluster_route="local") == "500500"


def dead_nodes_are_replaced_and_jobs_outlast_their_leader() -> None:
    with Cluster(PROGRAM, "--set", "cluster_election_timeout=500ms") as cluster:
        first, second, third = cluster.nodes
        fourth = cluster.invite()
        switch_over(second, first)
        first.kill()
        becomes(second, MEMBERS, "1 down voter, 2 up voter, 3 up voter, 4 joining -", cluster_route="local")
        wait_until(lambda: scrape(third).get("rustdb_cluster_failure_tolerance") == 0, "the majority to be at risk")
        refused(second, "select rustdb_remove_node(3)", "55000", "majority")
        refused(second, "select rustdb_switchover(1)", "55000", "down")
        fourth.start()
        becomes(second, MEMBERS, "1 down voter, 2 up voter, 3 up voter, 4 up learner")
        configure(cluster, "cluster_replace_after = 1")
        becomes(second, MEMBERS, "2 up voter, 3 up voter, 4 up voter")
        becomes(second, """select string_agg(concat_ws(' ', kind, node, state), ', ' order by id)
                           from rustdb_cluster_jobs where kind <> 'switchover'""",
                "add 2 done, add 3 done, add 4 done, replace 1 done")
        first.launch()
        ends(first, "removed")
        fourth.kill()
        remove(second, 4)
        becomes(third, MEMBERS, "2 up voter, 3 up voter")


def a_broken_join_is_undone_and_the_voters_follow_their_setting() -> None:
    with Cluster(PROGRAM, size=2) as cluster:
        first = cluster.nodes[0]
        configure(cluster, "cluster_replicas = 1")
        becomes(first, "select string_agg(role, ' ' order by role) from rustdb_replicas", "leader learner")
        broken = cluster.invite()
        # The node uses its token, and then cannot listen.
        with socket.create_server((broken.peer_host, int(broken.address.split(":")[1]))):
            broken.launch()
            assert broken.process.wait(PATIENCE_SECONDS) != 0
        becomes(first, "select state, detail from rustdb_cluster_jobs where node = 3", "running|copying the data")
        configure(cluster, "cluster_replicas = 3\ncluster_replace_after = 1")
        becomes(first, MEMBERS, "1 up voter, 2 up voter")
        becomes(first, """select string_agg(kind || ' ' || state, ', ' order by id)
                          from rustdb_cluster_jobs where node = 3""", "add failed, remove done")
        broken.launch()
        ends(broken, "removed")


def alerts_fire() -> None:
    subprocess.run(["promtool", "test", "rules", ROOT / "tests/cluster/cluster_alerts_test.yml"], check=True,
                   stdout=subprocess.DEVNULL)


CASES = (a_single_server_says_how_to_start_a_cluster, orders_are_checked_and_tokens_end,
         nodes_are_shown_drained_and_removed, dead_nodes_are_replaced_and_jobs_outlast_their_leader,
         a_broken_join_is_undone_and_the_voters_follow_their_setting, alerts_fire)
tap.run(*(case for case in CASES if "".join(sys.argv[2:]) in case.__name__))
