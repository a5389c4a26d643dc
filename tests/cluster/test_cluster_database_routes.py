"""Every protocol and every route reaches the group that owns a database, from any node.

    tests/cluster/test_cluster_database_routes.py PROGRAM [all]

`all` adds a leader that stops, one that freezes, and a fourth node, which lacks replicas.
"""
import concurrent.futures
import contextlib
import json
import pathlib
import re
import sys
import tempfile
import threading
import urllib.parse

import psycopg2
import psycopg2.extras

import grpc_client
import subscribers
import tap
import web
from answers import one, sqlstate
from cluster import PATIENCE_SECONDS, reports_holding_replay, wait_until
from database_moves import move
from flight_client import Flight
from placement import create_databases, node_of, spread_cluster

PROGRAM = sys.argv[1]
WHERE = "select rustdb_node_id()::int"
REPLICA = {"rustdb-cluster-route": "replica"}


def connect(node, database="shop", **more):
    return stack.enter_context(contextlib.closing(node.connect(database=database, timeout=PATIENCE_SECONDS, **more)))


def metric(node, name):
    return int(re.findall(rf"\n{name} (\d+)", web.request(node, "GET", "/metrics").body.decode())[0])


def probe(node, role, database="shop"):
    return node.is_ready("?" + urllib.parse.urlencode({"role": role, "database": database}))


def libpq(nodes, wanted, database="shop", route="direct"):
    connection = psycopg2.connect(
        host=",".join(node.host for node in nodes), port=",".join(str(node.port) for node in nodes), user="postgres",
        dbname=database, options=f"-ccluster_route={route}", target_session_attrs=wanted)
    connection.autocommit = True
    return stack.enter_context(contextlib.closing(connection))


def place_of(connection):
    with connection.cursor() as cursor:
        cursor.execute(WHERE)
        return cursor.fetchone()[0]


def await_readers(database="shop"):
    wait_until(lambda: sum(probe(node, "replica", database) for node in c.nodes) == 2, "two followers")


def await_spread_leads():
    leaders = "select count(distinct node) from rustdb_replicas where role = 'leader'"
    wait_until(lambda: c.leader().rows(leaders) == [(str(len(c.nodes)),)], "a group on each node")
    c.settle()


def answers_by_protocol(node, sql, database="shop", headers=None):
    """The first value of the query's result, as an integer, by each protocol that has requests."""
    metadata = (headers or {}).items()
    with (grpc_client.Client(node, database, metadata=metadata) as grpc,
          Flight(node, database, metadata=metadata) as flight):
        return [web.query(node, sql, database=database, headers=headers).rows[0][0],
                int(web.neon(node, sql, database=database, headers=headers).rows[0][0]),
                int(grpc.execute(sql).rows[0][0]), flight.column(sql)[0]]


def every_protocol_reaches_the_owner():
    for database in "shop", "blog":
        owner = node_of(c, database)
        assert owner is not c.leader()
        owner.rows(f"create table marks as select {len(database) * 7} as n", database=database)
        for node in c.nodes:
            sql = "select n * 100 + rustdb_node_id()::int from marks"
            expected = len(database) * 700 + owner.node_id()
            assert answers_by_protocol(node, sql, database) == [expected] * 4
            with contextlib.closing(web.websocket(node, database=database)) as tunnel:
                assert one(tunnel, sql) == str(expected)
            assert web.query(node, "table marks").sqlstate == "42P01"
            assert web.query(node, "select", database="absent").sqlstate == "3D000"


def requests_at_the_owner_need_no_handshake():
    owner, name = node_of(c, "shop"), "rustdb_cluster_relay_handshakes_total"
    owner.rows("create table bulk (line text)", database="shop")
    before, lines = metric(owner, name), "x" * 99 + "\n"
    answer = web.request(owner, "POST", "/query?database=shop&query=copy+bulk+from+stdin", lines * 30000)
    assert answer.status == 200, answer
    assert web.query(owner, "table bulk", database="shop").rows == [[lines.strip()]] * 30000
    assert web.request(owner, "POST", "/import?database=shop&table=imported", "a,b\n1,2\n").status == 200
    assert owner.rows("table imported", database="shop") == [("1", "2")]
    assert metric(owner, name) == before


def a_node_whose_catalog_lags_finds_a_new_database():
    """A reader holds the node's replay back, so the node first takes its clients to the home group."""
    def select(connection):
        with contextlib.closing(connection):
            return one(connection, sql)

    leader, front, sql = c.leader(), c.followers()[0], "select current_database()"
    leader.rows("create table obstacle (); create role proved login password 'secret'")
    create_databases(leader, "filler")  # The next one goes to a further group.
    clients = [lambda: web.query(front, sql, database="fresh").rows[0][0],
               lambda: select(front.connect("proved", "fresh", password="secret")),
               lambda: select(web.websocket(front, database="fresh"))]
    with concurrent.futures.ThreadPoolExecutor() as threads:
        with reports_holding_replay(leader, [front], "obstacle"):
            create_databases(leader, "fresh")
            assert leader.rows(WHERE, database="fresh") != leader.rows(WHERE)
            answers = [threads.submit(client) for client in clients]
            assert not concurrent.futures.wait(answers, timeout=0.5).done
        assert [answer.result() for answer in answers] == ["fresh"] * 3


def logins_and_rights_hold_in_the_owner():
    c.leader().rows("create role guest login")
    token = web.request(node_of(c, "shop"), "POST", "/login?database=shop", user="guest").json()["token"]
    for node in c.nodes:
        assert web.query(node, "table marks", database="shop", user="guest").sqlstate == "42501"
        assert web.query(node, "select", database="shop", user="nobody").status == 401
        assert web.query(node, "select current_user", database="shop", token=token).rows == [["guest"]]
    assert web.request(node, "POST", "/logout?database=shop", token=token).status == 204
    wait_until(lambda: web.query(node, "select", database="shop", token=token).status == 401, "the revocation")


def flight_keeps_its_handles_in_the_owner():
    first, second, third = c.nodes
    with Flight(first, "shop") as a, Flight(second, "shop") as b:
        a.update("create table flown (n int)")
        transaction = a.begin()
        assert b.update("insert into flown values (5)", transaction) == 1 and b.column("table flown") == []
        a.end(transaction, "END_TRANSACTION_COMMIT")
        assert b.query_prepared(a.prepare("table flown")) == [5]
    with Flight(third, "shop", metadata=[("rustdb-endpoints", "groups")]) as located:
        assert located.column("table flown") == [5] and located.handshake()


def feeds_and_live_queries_run_in_the_owner():
    c.leader().rows("create table news (id int primary key) with (history = '1 day')", database="shop")
    for number, transport in enumerate(subscribers.TRANSPORTS):
        node = c.nodes[number % len(c.nodes)]
        with subscribers.changes(node, transport, "news", database="shop") as feed:
            assert feed.next()["event"] == "position"
            node.rows(f"insert into news values ({number})", database="shop")
            assert [change["new"] for change in feed.commit()[0]] == [{"id": number}]
    parameters = {"query": "select count(*) from news", "database": "shop"}
    with subscribers.over_http(c.leader(), "websocket", "/live", parameters, {}) as live:
        live.reaches([{"count": 4}])
        c.leader().rows("delete from news where id > 0", database="shop")
        live.reaches([{"count": 1}])


def logical_replication_reaches_the_owner():
    for number, node in enumerate(c.nodes):
        with contextlib.closing(psycopg2.connect(
                host=node.host, port=node.port, user="postgres", dbname="shop",
                connection_factory=psycopg2.extras.LogicalReplicationConnection)) as connection:
            cursor = connection.cursor()
            cursor.execute(f"CREATE_REPLICATION_SLOT slot{number} TEMPORARY LOGICAL wal2json")
            node.rows(f"insert into news values ({10 + number})", database="shop")
            cursor.start_replication(f"slot{number}", decode=True)
            (change,) = json.loads(wait_until(cursor.read_message, "a change").payload)["change"]
            assert change["columnvalues"] == [10 + number]


def direct_finds_the_leader_of_the_database():
    owner, name = node_of(c, "shop"), "rustdb_cluster_relay_handshakes_total"
    ids = {node: node.node_id() for node in c.nodes}
    await_readers()
    before = [metric(node, name) for node in c.nodes]
    for route in "direct", "local":
        for nodes in c.nodes, c.nodes[::-1]:
            primary, standby = libpq(nodes, "primary", route=route), libpq(nodes, "standby", route=route)
            follower = next(node for node in nodes if node is not owner)
            assert (primary.info.port, place_of(primary)) == (owner.port, ids[owner])
            assert (standby.info.port, place_of(standby)) == (follower.port, ids[follower])
            primary.close()
            standby.close()
    assert [metric(node, name) for node in c.nodes] == before
    for node in c.nodes:
        assert (probe(node, "leader"), probe(node, "replica")) == (node is owner, node is not owner)
        assert probe(node, "leader", "postgres") == probe(node, "leader", "absent") == (node is c.leader())
        assert node.is_ready("?database=shop") and web.request(node, "GET", "/ready?database=%zz").status == 400
        assert web.query(node, WHERE, database="shop", headers={"rustdb-cluster-route": "local"}).rows == [[ids[node]]]


def replicas_of_the_owner_read_every_commit():
    owner = node_of(c, "shop")
    followers = {node.node_id() for node in c.nodes if node is not owner}
    writer = connect(owner)
    writer.query("create table counter as select 0 as n")
    await_readers()
    for node in c.nodes:
        wait_until(lambda n=node: int(n.rows(WHERE, database="shop", cluster_route="replica")[0][0]) in followers, "it")
        with contextlib.closing(connect(node, cluster_route="replica")) as reader:
            for _ in range(10):
                assert one(writer, "update counter set n = n + 1 returning n") == one(reader, "table counter")
            assert sqlstate(reader.query, "delete from counter") == "25006"
        assert set(answers_by_protocol(node, WHERE, headers=REPLICA)) <= followers
        assert web.query(node, "delete from counter", database="shop", headers=REPLICA).sqlstate == "25006"
    writer.close()


def costly_queries_run_on_a_follower_of_the_owner():
    owner, name = node_of(c, "shop"), "rustdb_cluster_offloaded_statements_total"
    with contextlib.closing(connect(owner)) as s:
        s.query("create table costly as select generate_series(1, 1000) as id")
        s.query("set cluster_offload_cost = 0")
        before = metric(owner, name)
        wait_until(lambda: one(s, "select sum(id) from costly") == "500500" and metric(owner, name) > before,
                   "an offloaded query")


def a_cancel_request_works_at_every_node():
    for front, route in zip(c.nodes * 3, ["leader"] * 3 + ["replica"] * 3 + ["direct"] * 3):
        node = c.nodes[(c.nodes.index(front) + len(route)) % 3]
        with (contextlib.closing(connect(front, cluster_route=route)) as s,
              contextlib.closing(node.connect()) as canceller, concurrent.futures.ThreadPoolExecutor() as threads):
            canceller.cancel_key = s.cancel_key
            sleep = threads.submit(sqlstate, s.query, "select pg_sleep(600)")
            wait_until(lambda canceller=canceller, sleep=sleep: canceller.cancel() or sleep.done(), "the cancel")
            assert sleep.result() == "57014"


@contextlib.contextmanager
def writers(database, *statements):
    """Each function inserts a row into `written`, again and again. None may fail, and no row may be missing."""
    def repeat(insert):
        while not stop.is_set():
            insert()
            counts[insert] += 1

    def go_on():
        goals = {insert: count + 2 for insert, count in counts.items()}
        wait_until(lambda: any(f.done() for f in futures) or all(counts[i] >= goals[i] for i in goals), "more commits")

    stop, counts = threading.Event(), dict.fromkeys(statements, 0)
    c.leader().rows("drop table if exists written; create table written (body text)", database=database)
    with concurrent.futures.ThreadPoolExecutor(len(statements)) as threads:
        futures = [threads.submit(repeat, insert) for insert in statements]
        try:
            go_on()
            yield
            go_on()
        finally:
            stop.set()
    for future in futures:
        future.result()
    assert c.leader().rows("select count(*) from written", database=database) == [(str(sum(counts.values())),)]


def relays_outlast_a_switchover_of_home():
    old = c.leader()
    (target,) = (node for node in c.followers() if node is not node_of(c, "shop"))
    busy, in_block, sleeping = connect(old), connect(old), connect(old)
    in_block.query("create temp table mine as select 1; begin; select pg_advisory_xact_lock(1)")
    sleeping.send_query("select pg_advisory_xact_lock(1), 7")
    with writers("shop", lambda: busy.query("insert into written select '' returning repeat('x', 200000)")):
        wait_until(lambda: target.rows(f"select rustdb_switchover({target.node_id()})"), "a job")
        wait_until(lambda: [node for node in c.nodes if node.role() == "leader"] == [target], "the switchover")
    in_block.query("table mine; commit")
    assert sleeping.read_results()[0].rows[0][1] == b"7"
    for s in busy, in_block, sleeping:
        s.close()
    await_spread_leads()


INSERT = "insert into written values ('')"


def by_http(node):
    def insert():
        answer = web.query(node, INSERT, database="blog")
        assert answer.status == 200, answer
    return insert


def by_grpc(node):
    client = stack.enter_context(grpc_client.Client(node, "blog"))
    return lambda: client.execute(INSERT)


def by_logins(node):
    return lambda: node.rows(INSERT, user="proved", password="secret", database="blog")


def read_on_followers(writer, *readers):
    def insert():
        number = one(writer, "insert into written select nextval('numbers') returning body")
        for reader in readers:
            assert one(reader, f"select count(*) from written where body = '{number}'") == "1"
    return insert


@contextlib.contextmanager
def request_under_way(node):
    """The old owner gets all but the end of a long body before the block, and the end after it."""
    start, end = b"select n /*" + b"x" * (3 << 20), b"*/ from marks"
    with contextlib.closing(web.connect(node)) as connection:
        headers = {**web.authorization(), "Content-Length": str(len(start + end))}
        connection.request("POST", "/query?database=blog", start, headers)
        yield
        connection.send(end)
        assert web.Answer(connection.getresponse()).rows == [[28]]


def no_client_fails_while_its_database_moves():
    leader, admin, direct = c.leader(), connect(c.leader(), "postgres"), libpq(c.nodes, "primary", "blog")
    leader.rows("create sequence numbers; alter default privileges grant all on tables to proved", database="blog")
    readers = [connect(leader, "blog", cluster_route=route) for route in ("replica", "direct")]
    tunnel = stack.enter_context(contextlib.closing(web.websocket(leader, database="blog")))
    parameters = {"query": "select n from marks", "database": "blog"}
    with (subscribers.over_http(leader, "http/1.1", "/live", parameters, {}) as live,
          writers("blog", lambda: direct.cursor().execute(INSERT), lambda: tunnel.query(INSERT), by_http(leader),
                  by_http(c.followers()[0]), by_grpc(c.followers()[1]), *map(by_logins, c.nodes),
                  read_on_followers(connect(leader, "blog"), *readers))):
        live.reaches([{"n": 28}])
        for group in 1, 2:
            with contextlib.ExitStack() as requests:
                for node in c.nodes:
                    requests.enter_context(request_under_way(node))
                move(admin, "blog", group)
        assert live.failure() == "57P01"
    assert place_of(direct) == node_of(c, "blog").node_id()


def clients_of_other_nodes_outlast_the_stop_of_the_leader():
    database, old = "blog", node_of(c, "blog")
    first, second = (node for node in c.nodes if node is not old)
    relayed = connect(first, database)
    with writers(database, lambda: relayed.query(INSERT), by_http(first), by_grpc(second), by_logins(second)):
        assert old.stop() == 0
        old.start()
    await_spread_leads()


def a_relay_leaves_a_frozen_leader():
    database = next(name for name in ("shop", "blog", "fresh", "filler") if node_of(c, name) is not c.leader())
    frozen = node_of(c, database)
    others = [node for node in c.nodes if node is not frozen]
    s = connect(others[0], database)
    frozen.pause()
    try:
        assert sqlstate(s.query, "select") == "08007"
        wait_until(lambda: web.query(others[0], WHERE, database=database).status == 200, "a request")
        assert place_of(libpq(others, "primary", database)) in {node.node_id() for node in others}
    finally:
        frozen.resume()
    await_spread_leads()


def a_node_without_a_replica_is_a_standby():
    def lacking():
        return [(node, database) for node in c.nodes for database in ("shop", "blog", "fresh", "filler")
                if not probe(node, "leader", database) and not probe(node, "replica", database)
                and sum(probe(other, "replica", database) for other in c.nodes) == 2]

    c.add_node()
    await_spread_leads()
    node, database = wait_until(lacking, "a node that lacks a replica")[0]
    assert node.is_ready(f"?database={database}")
    assert libpq([node, *c.nodes], "primary", database).info.port == node_of(c, database).port
    standby = libpq([node], "standby", database)
    assert place_of(standby) not in (node.node_id(), node_of(c, database).node_id())
    assert answers_by_protocol(node, WHERE, database) == [node_of(c, database).node_id()] * 4


CASES = (every_protocol_reaches_the_owner, requests_at_the_owner_need_no_handshake,
         a_node_whose_catalog_lags_finds_a_new_database, logins_and_rights_hold_in_the_owner,
         flight_keeps_its_handles_in_the_owner, feeds_and_live_queries_run_in_the_owner,
         logical_replication_reaches_the_owner, direct_finds_the_leader_of_the_database,
         replicas_of_the_owner_read_every_commit, costly_queries_run_on_a_follower_of_the_owner,
         a_cancel_request_works_at_every_node, relays_outlast_a_switchover_of_home,
         no_client_fails_while_its_database_moves)
LONG_CASES = (clients_of_other_nodes_outlast_the_stop_of_the_leader, a_relay_leaves_a_frozen_leader,
              a_node_without_a_replica_is_a_standby)

with contextlib.ExitStack() as stack:
    rules = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="rustdb-test-")), "rules")
    rules.write_text("host all proved all scram-sha-256\nhost all all all trust\n", encoding="ascii")
    settings = "fsync=off", f"hba_file={rules}", "max_standby_streaming_delay=-1"
    c = stack.enter_context(spread_cluster(PROGRAM, *(word for setting in settings for word in ("--set", setting))))
    create_databases(c.leader(), "shop", "blog")
    tap.run(*CASES, *(LONG_CASES if "all" in sys.argv[2:] else ()))
