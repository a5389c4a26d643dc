"""Clients at any node of a cluster: the relay, linearizable reads, offloaded queries, and what a failover tells them.

    tests/cluster/test_cluster_routing.py PROGRAM [all | CASE ...]

The short cases share one cluster, and the last of them kills its leader. `all` adds those that wait for time limits.
"""
import concurrent.futures
import contextlib
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from typing import Any

import grpc_client
import protocols
import answers
import tap
import web
from certificates import Authority
from cluster import Cluster, Node, wait_until
from pgwire import Connection, PgError
from subscribers import changes

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROGRAM = sys.argv[1]
SMALL = ("--set", "buffer_pool_size=16MB", "--set", "fsync=off")
RULES = """
local   all all  trust
hostssl all cert all cert
hostssl all ann  all scram-sha-256
host    all ann  all reject
host    all cert all reject
host    all all  127.0.0.1/32 trust
"""
LOCAL = {"rustdb-cluster-route": "local"}
REPLICA = {"rustdb-cluster-route": "replica"}
WHERE = "select rustdb_node_id()"
STACK = contextlib.ExitStack()


class Shared:
    """The cluster of the short cases. Its election timeout is long, so that a busy machine causes no failover."""

    def __init__(self) -> None:
        folder = pathlib.Path(STACK.enter_context(tempfile.TemporaryDirectory()))
        self.authority = Authority(folder, "ca")
        crt, key = self.authority.sign("server", "localhost", "DNS:localhost,IP:127.0.0.1")
        (folder / "rules").write_text(RULES, encoding="ascii")
        settings = {"ssl": "on", "ssl_cert_file": crt, "ssl_key_file": key, "ssl_ca_file": self.authority.root,
                    "hba_file": folder / "rules", "cluster_election_timeout": "10s"}
        options = [word for name, value in settings.items() for word in ("--set", f"{name}={value}")]
        self.cluster = STACK.enter_context(Cluster(PROGRAM, *SMALL, *options))
        self.leader = self.cluster.leader()
        self.follower, self.other = self.cluster.followers()
        self.ids = {node: str(node.node_id()) for node in self.cluster.nodes}
        self.leader.rows("create table t (id int primary key, v text); create table counter (n int);"
                         "insert into counter values (0);"
                         "create role ann login password 'secret'; create role cert login")
        for node in (self.follower, self.other):
            wait_until(lambda n=node: ready(n, "replica") == 200, "a follower that takes readers")


MADE: list[Shared] = []


def shared() -> Shared:
    if not MADE:
        MADE.append(Shared())
    return MADE[0]


def ready(node: Node, role: str = "") -> int:
    return int(web.request(node, "GET", "/ready" + (f"?role={role}" if role else ""), user=None).status)


def metric(node: Node, name: str) -> float:
    found = re.search(rf"^{name} (\S+)$", web.request(node, "GET", "/metrics").body.decode(), re.MULTILINE)
    assert found, name
    return float(found[1])


def psql(conninfo: str, sql: str) -> str:
    env = {name: text for name, text in os.environ.items() if not name.startswith("PG")} | {"HOME": "/nonexistent"}
    done = subprocess.run(["psql", "-XAtw", f"dbname=postgres {conninfo}", "-c", sql], env=env, capture_output=True,
                          text=True, timeout=120, check=False)
    return (done.stdout + done.stderr).strip()


def refusal(call: Callable[..., Any], *arguments: Any, **more: Any) -> str:
    try:
        call(*arguments, **more)
    except PgError as error:
        return str(error.sqlstate)
    return ""


def await_sleepers(node: Node, count: int) -> None:
    sql = "select count(*) from pg_stat_activity where state = 'active' and query like 'select pg_sleep%'"
    wait_until(lambda: node.rows(sql, cluster_route="local") == [(str(count),)], f"{count} running statements")


def every_protocol_writes_through_a_follower() -> None:
    s = shared()
    for number, name in enumerate(protocols.NAMES):
        with protocols.client(s.follower, name, "postgres") as run:
            assert run(f"insert into t values ({number}, rustdb_node_id())") == "", name
            assert run(f"insert into t values ({number})") == "23505", name
    assert s.other.rows("select v, count(*) from t group by v") == [(s.ids[s.leader], str(len(protocols.NAMES)))]


def large_requests_and_answers_pass() -> None:
    s = shared()
    data = b"".join(b"%d\t%s\n" % (i, b"x" * 1000) for i in range(3000))
    with contextlib.closing(s.follower.connect()) as c:
        c.query("create table big (id int, v text)")
        assert c.query("copy big from stdin", data)[0].tag == "COPY 3000"
        assert b"".join(row[0] for row in c.query("copy (select * from big order by id) to stdout")[0].rows) == data
    assert web.request(s.follower, "POST", "/query?query=copy+big+from+stdin", data).status == 200
    assert len(web.query(s.follower, "table big").rows) == 6000
    with grpc_client.Client(s.follower) as client:
        assert len(client.query("table big").rows) == 6000
    with contextlib.closing(web.connect(s.follower)) as connection:  # a refusal leaves the rest of the body behind
        assert web.query(s.follower, "select 1", connection=connection, user="nobody").status == 401
    assert "content-length" in web.query(s.follower, "select 1").headers


def notifications_and_streams_pass() -> None:
    s = shared()
    heard: list[str] = []
    with contextlib.closing(s.follower.connect()) as c:
        c.on_notification = lambda pid, channel, payload: heard.append(payload)
        c.query("listen news")
        s.other.rows("notify news, 'hello'")
        wait_until(lambda: c.query("select 1") and heard == ["hello"], "the notification")
    with contextlib.closing(s.follower.connect(replication="database")) as c:
        assert answers.cells(c, "IDENTIFY_SYSTEM")[0][3] == "postgres"
    s.leader.rows("create table fed (id int primary key) with (history = '1 h')")
    for number, transport in enumerate(("http/1.1", "http/2", "websocket", "grpc")):
        with changes(s.follower, transport, "fed") as subscriber:
            subscriber.next()
            s.leader.rows(f"insert into fed values ({number})")
            assert len(subscriber.commit()[0]) == 1, transport


def the_facts_of_a_client_reach_the_leader() -> None:
    s = shared()
    facts = "select client_addr, ssl, client_dn, rustdb_node_id() from pg_stat_activity join pg_stat_ssl using (pid) " \
            "where pid = pg_backend_pid()"
    at, leader = f"host=127.0.0.1 port={s.follower.port}", s.ids[s.leader]
    assert psql(f"{at} user=ann password=secret channel_binding=require", facts) == f"127.0.0.1|t||{leader}"
    assert "password authentication failed" in psql(f"{at} user=ann password=wrong sslmode=require", facts)
    assert "rejects connection" in psql(f"{at} user=ann password=secret sslmode=disable", facts)
    crt, key = s.authority.sign("client", "cert")
    assert psql(f"{at} user=cert sslcert={crt} sslkey={key}", facts) == f"127.0.0.1|t|/O=Tests/CN=cert|{leader}"
    assert "valid client certificate" in psql(f"{at} user=cert sslmode=require", facts)
    assert psql(f"host={s.follower.folder} port={s.follower.port} user=postgres", facts) == f"|f||{leader}"
    with contextlib.closing(s.follower.connect()) as c:
        assert answers.value(c, "select inet_client_port()") == str(c.sock.getsockname()[1])
    assert web.query(s.follower, "select 1", user="ann", password="secret").status == 401
    assert web.query(s.follower, "select host(inet_client_addr())").rows == [["127.0.0.1"]]


def a_cancel_request_works_at_every_node() -> None:
    s = shared()
    for node in s.cluster.nodes:
        with contextlib.closing(s.follower.connect()) as c, contextlib.closing(node.connect()) as canceller:
            c.send_query("select pg_sleep(600)")
            await_sleepers(s.leader, 1)
            canceller.cancel_key = c.cancel_key
            canceller.cancel()
            assert refusal(c.read_results) == "57014", node


def a_client_that_leaves_ends_its_request() -> None:
    s = shared()
    with grpc_client.Client(s.follower) as client:
        call = client.start("rustdb.v1.Database.Execute", grpc_client.request("select pg_sleep(600)"))
        await_sleepers(s.leader, 1)
        call.cancel()
        await_sleepers(s.leader, 0)


def cluster_route_chooses_the_node() -> None:
    s = shared()
    followers = {s.ids[s.follower], s.ids[s.other]}
    for node in s.cluster.nodes:
        assert node.rows(WHERE, cluster_route="local") == [(s.ids[node],)]
        assert node.rows(WHERE, options="-c cluster_route=replica")[0][0] in followers
        assert refusal(node.rows, "insert into counter values (1)", cluster_route="replica") == "25006"
        assert str(web.query(node, WHERE, headers=LOCAL).rows[0][0]) == s.ids[node]
        assert str(web.query(node, WHERE, headers=REPLICA).rows[0][0]) in followers
        with grpc_client.Client(node, metadata=REPLICA.items()) as client:
            assert client.execute(WHERE).rows[0][0] in followers
        assert web.request(node, "POST", "/login", headers=LOCAL).status == 200
    assert refusal(s.follower.connect, cluster_route="nowhere") == "22023"
    assert web.query(s.follower, WHERE, headers={"rustdb-cluster-route": "nowhere"}).sqlstate == "22023"
    s.leader.rows("create role reader login; alter role reader set cluster_route = replica")
    assert s.leader.rows(WHERE, user="reader")[0][0] in followers
    assert s.leader.rows(WHERE, user="reader", cluster_route="leader") == [(s.ids[s.leader],)]


def readers_go_to_the_less_loaded_replica() -> None:
    s = shared()
    with contextlib.ExitStack() as open_sessions:
        seen = set()

        def has_used_both() -> bool:
            c = open_sessions.enter_context(contextlib.closing(s.leader.connect(cluster_route="replica")))
            seen.add(answers.value(c, WHERE))
            return seen >= {s.ids[s.follower], s.ids[s.other]}
        wait_until(has_used_both, "a session on each follower")


def target_session_attrs_find_their_node() -> None:
    s = shared()
    for first, second in ((s.follower, s.leader), (s.leader, s.follower)):
        hosts = f"host=127.0.0.1,127.0.0.1 port={first.port},{second.port} user=postgres sslmode=disable"
        wanted = {"any": first, "read-write": s.leader, "primary": s.leader, "read-only": s.follower,
                  "standby": s.follower, "prefer-standby": s.follower}
        for attrs, node in wanted.items():
            found = psql(f"{hosts} options=-ccluster_route=local target_session_attrs={attrs}", WHERE)
            assert found == s.ids[node], attrs
        assert psql(f"{hosts} target_session_attrs=read-write", WHERE) == s.ids[s.leader]
        replica = f"{hosts} options=-ccluster_route=replica target_session_attrs=standby"
        assert psql(replica, "select pg_is_in_recovery()") == "t"


def probes_are_answered_by_the_node_that_is_asked() -> None:
    s = shared()
    assert [ready(s.leader, role) for role in ("", "leader", "replica", "king")] == [200, 200, 503, 400]
    with contextlib.closing(web.connect(s.follower)) as c:  # between relayed requests of the same connection
        probes = {"/ready": 200, "/ready?role=leader": 503, "/ready?role=replica": 200, "/health": 200}
        for path, status in probes.items():
            assert str(web.query(s.follower, WHERE, connection=c).rows[0][0]) == s.ids[s.leader]
            assert web.request(s.follower, "GET", path, connection=c, user=None).status == status, path
        assert metric(s.leader, "rustdb_cluster_relayed_connections") > 0


def a_follower_reads_what_has_just_been_committed() -> None:
    s = shared()
    with contextlib.closing(s.leader.connect()) as writer, contextlib.closing(s.follower.local()) as reader:
        for n in range(1, 101):
            writer.query(f"update counter set n = {n}")
            if n % 5 == 0:
                assert web.query(s.other, "table counter", headers=LOCAL).rows == [[n]]
            else:
                assert answers.value(reader, "table counter") == str(n)


def costly_queries_run_on_a_follower() -> None:
    s = shared()
    name = "rustdb_cluster_offloaded_statements_total"
    going = ["select id % 7, sum(id / 3.0), max(v), array_agg(id order by id) from costly group by 1 order by 1"]
    going += ["select id, nullif(v, 'v3'), at, at::date::text, now() = statement_timestamp() from costly "
              f"where id > {least} order by id" for least in (2, 5, 9)]  # the later ones come from the cache of texts
    staying = ["select count(*) from costly where random() < 2", "select count(*), pg_backend_pid() from costly",
               "begin; select count(*) from costly; commit", "select count(*) from costly, pg_class where oid = 1259",
               "select count(*) from (select from costly for share) locked",
               "select count(*) from costly where own(id) > 0"]
    staying.append(f"select count(*) from costly, read_parquet('{ROOT}/tests/wire/parquet/delta.parquet')")
    with contextlib.closing(s.leader.connect(TimeZone="Asia/Tokyo")) as c:
        c.query("create table costly as select g id, 'v' || g v, "
                "timestamptz '2020-01-01 20:00+00' + g * interval '1h' as at "
                "from generate_series(1, 1000) g;"
                "create function own(int) returns int stable language plpgsql as 'begin return $1; end'")
        for sql in going + staying:
            c.query("set cluster_offload_cost = -1")
            here = [r.rows for r in c.query(sql)]
            c.query("set cluster_offload_cost = 0")
            before = metric(s.leader, name)
            assert [r.rows for r in c.query(sql)] == here, sql
            if sql in going:  # a follower that is slow on a busy machine is passed over
                wait_until(lambda q=sql, b=before: c.query(q) and metric(s.leader, name) > b, sql)
            else:
                assert metric(s.leader, name) == before, sql
        assert refusal(c.query, "select sum(1 / (id - 900)) from costly") == "22012"
        c.query("insert into costly values (0)")
        assert answers.value(c, "select count(*) from costly") == "1001"
        endless = "select count(*) from costly a, costly b, costly c, costly d where a.id + b.id + c.id + d.id < 0"
        running = "select count(*) from pg_stat_activity " \
                  "where application_name = 'offloaded statement' and state = 'active'"

        def offloaded() -> int:
            return sum(int(node.rows(running, cluster_route="local")[0][0]) for node in (s.follower, s.other))

        def is_cancelled_on_a_follower() -> bool:
            failures = "rustdb_cluster_failed_offloads_total"
            failed = metric(s.leader, failures)
            c.send_query(endless)
            wait_until(lambda: offloaded() > 0 or metric(s.leader, failures) > failed, "the statement on some node")
            has_gone = metric(s.leader, failures) == failed
            c.cancel()
            assert refusal(c.read_results) == "57014"
            return has_gone
        wait_until(lambda: offloaded() == 0, "idle followers")
        wait_until(is_cancelled_on_a_follower, "the statement on a follower")
        wait_until(lambda: offloaded() == 0, "its end on the follower")
    s.leader.rows("alter role postgres set cluster_offload_cost = 0")
    before = metric(s.leader, name)
    sql = "select count(*) from costly where id > $1 and v <> $2"
    wait_until(lambda: web.query(s.follower, sql, [990, "v995"]).rows == [[9]] and metric(s.leader, name) > before,
               "an offloaded query with parameters")
    s.leader.rows("alter role postgres reset cluster_offload_cost")


def exchange(c: Connection, *messages: tuple[bytes, bytes]) -> list[bytes]:
    """The rows that messages of the extended protocol bring."""
    for kind, body in (*messages, (b"S", b"")):
        c._send(kind, body)
    answers = list(iter(c._receive, (b"Z", b"I")))
    assert all(kind != b"E" for kind, _ in answers), answers
    return [body for kind, body in answers if kind == b"D"]


def a_prepared_statement_keeps_its_meaning_when_offloaded() -> None:
    s = shared()
    name = "rustdb_cluster_offloaded_statements_total"
    literals = {"'now'::timestamptz": False, "date '01/02/2020' - date '2020-01-01'": False,
                "timestamptz '2020-01-01 00:00'": False,
                "date '2020-01-02', interval '1 day', 1.50, '{1,NULL}'::int[], '{\"a\": [1]}'::jsonb": True}
    s.leader.rows("create table one as select 1 n")
    with contextlib.closing(s.leader.connect()) as c:
        for number, (literal, goes) in enumerate(literals.items()):
            statement = b"s%d\0" % number
            run = (b"B", b"\0" + statement + bytes(6)), (b"E", bytes(5))
            c.query("set datestyle = mdy; set timezone = 'UTC'; set cluster_offload_cost = -1")
            exchange(c, (b"P", statement + f"select {literal} from one".encode() + bytes(3)))
            c.query("set datestyle = dmy; set timezone = 'Asia/Tokyo'")
            here, before = exchange(c, *run), metric(s.leader, name)
            c.query("set cluster_offload_cost = 0")
            assert exchange(c, *run) == here, literal
            if goes:
                wait_until(lambda r=run, b=before: exchange(c, *r) and metric(s.leader, name) > b, literal)


def open_requests(node: Node, sql: str, pool: concurrent.futures.Executor) -> list[concurrent.futures.Future[Any]]:
    """One for each protocol. Their results are SQLSTATEs, with the status of HTTP and gRPC."""
    def over(connection: Connection) -> str:
        with contextlib.closing(connection):
            return refusal(connection.query, sql)

    def over_http() -> tuple[str, int]:
        answer = web.query(node, sql)
        return answer.sqlstate, answer.status

    def over_grpc() -> tuple[str, Any]:
        with grpc_client.Client(node) as client:
            try:
                client.execute(sql)
            except grpc_client.Failure as failure:
                return failure.sqlstate, failure.code
        return "", None
    return [pool.submit(over, node.connect()), pool.submit(over, web.websocket(node)),
            pool.submit(over_http), pool.submit(over_grpc)]


UNKNOWN = ["08007", "08007", ("08007", 500), ("08007", grpc_client.Code.UNKNOWN)]


def the_loss_of_the_leader_leaves_open_requests_unknown() -> None:
    s = shared()
    with concurrent.futures.ThreadPoolExecutor() as pool, contextlib.closing(s.follower.connect()) as idle, \
            contextlib.closing(s.follower.local()) as local:
        requests = open_requests(s.follower, "select pg_sleep(600)", pool)
        await_sleepers(s.leader, len(requests))
        s.leader.kill()
        assert [r.result() for r in requests] == UNKNOWN
        assert refusal(idle.read_results) == "57P01"
        wait_until(lambda: s.other.rows("update counter set n = -1 returning n"), "a write after the election")
        assert answers.value(local, "table counter") == "-1"
    MADE.clear()


def stale_read(plant: str) -> set[str]:
    """What a leader answers that was paused and replaced, and hears of that no more. Its requests form a batch."""
    with contextlib.ExitStack() as stack:
        cluster = Cluster(PROGRAM, *SMALL, proxied=True)
        os.environ["RDB_PLANT"] = plant
        try:
            stack.enter_context(cluster)
        finally:
            del os.environ["RDB_PLANT"]
        old, others = cluster.leader(), cluster.followers()
        readers = [stack.enter_context(contextlib.closing(old.connect())) for _ in range(8)]
        relayed = stack.enter_context(contextlib.closing(others[0].connect()))
        readers[0].query("create table t as select 'old' v")
        old.pause()
        cluster.network.separate([old], others)
        relayed.send_query("table t")
        assert refusal(relayed.read_results) == "08007"
        cluster.leader(others).rows("update t set v = 'new'")
        for c in readers:
            c.send_query("table t")
        old.resume()
        answers = set()
        for c in readers:
            try:
                answers.add(str(c.read_results()[0].rows[0][0].decode()))
            except PgError as error:
                answers.add(str(error.sqlstate))
        return answers


def a_paused_leader_answers_no_stale_read() -> None:
    assert stale_read("") <= {"08007", "57P01"}


def the_planted_no_read_index_is_found() -> None:
    if b"no_read_index" not in pathlib.Path(PROGRAM).read_bytes():
        raise tap.Skip("the build has no planted bugs")
    assert any("old" in stale_read("no_read_index") for _ in range(5))  # the leader may step down before it reads


def without_a_majority_every_request_ends() -> None:
    with Cluster(PROGRAM, *SMALL, "--set", "cluster_election_timeout=3s", proxied=True) as cluster, \
            concurrent.futures.ThreadPoolExecutor(16) as pool:
        leader, (follower, _) = cluster.leader(), cluster.followers()
        leader.rows("create table t (n int)")
        with contextlib.closing(leader.connect()) as gate, contextlib.closing(follower.local()) as strict:
            gate.query("select pg_advisory_lock(1)")
            strict.query("table t")
            sql = "select pg_sleep(0), pg_advisory_xact_lock_shared(1); insert into t values (1)"
            writes = open_requests(leader, sql, pool)
            await_sleepers(leader, len(writes))
            cluster.network.separate(cluster.nodes, cluster.nodes)
            gate.send_query("select pg_advisory_unlock(1)")
            assert [w.result() for w in writes] == UNKNOWN
            assert refusal(gate.read_results) == "08007"
            assert follower.rows("table t", cluster_route="local", cluster_max_staleness="1h") == []
            refused = [pool.submit(refusal, strict.query, "table t")]
            for node in (leader, follower):
                refused += [pool.submit(refusal, node.connect),
                            pool.submit(lambda n=node: web.query(n, "table t").sqlstate)]
                wait_until(lambda n=node: ready(n) == 503, "a node that is not ready")
                assert web.request(node, "GET", "/health").status == 200
            assert [r.result() for r in refused] == ["57P03"] * len(refused)
        cluster.network.heal()
        assert wait_until(lambda: follower.rows("select count(*) from t"), "a leader")[0][0] in "01234"


def logins_wait_for_a_switchover() -> None:
    with Cluster(PROGRAM, *SMALL) as cluster:
        for _ in range(3):
            old, new = cluster.leader(), cluster.followers()[0]
            wanted = str(new.node_id())
            with contextlib.closing(old.connect(cluster_move_sessions="off")) as idle:
                with contextlib.suppress(PgError):
                    old.rows(f"select rustdb_switchover({wanted})")
                assert refusal(idle.read_results) == "57P01"
            assert old.rows(WHERE) == [(wanted,)]
            assert str(web.query(old, WHERE).rows[0][0]) == wanted


def a_cancel_request_waits_for_a_slow_node() -> None:
    with Cluster(PROGRAM, *SMALL, "--set", "cluster_election_timeout=10s", size=2) as cluster, \
            concurrent.futures.ThreadPoolExecutor() as pool:
        leader, (follower,) = cluster.leader(), cluster.followers()
        with contextlib.closing(follower.connect()) as c:
            c.send_query("select pg_sleep(60)")
            await_sleepers(leader, 1)
            leader.pause()
            cancelling = pool.submit(c.cancel)
            time.sleep(1.2)  # longer than the first dial of a login may take
            leader.resume()
            cancelling.result()
            assert refusal(c.read_results) == "57014"


def a_lone_leader_stands_in_for_a_replica() -> None:
    with Cluster(PROGRAM, *SMALL, size=1) as cluster:
        node = cluster.leader()
        assert refusal(node.rows, "create table t ()", cluster_route="replica") == "25006"
        assert web.query(node, "create table t ()", headers=REPLICA).sqlstate == "25006"
        assert web.query(node, "create table t ()").sqlstate == ""
        assert node.rows("select count(*) from t", cluster_offload_cost=0) == [("0",)]


SHORT = (every_protocol_writes_through_a_follower, large_requests_and_answers_pass, notifications_and_streams_pass,
         the_facts_of_a_client_reach_the_leader, a_cancel_request_works_at_every_node,
         a_client_that_leaves_ends_its_request, cluster_route_chooses_the_node, readers_go_to_the_less_loaded_replica,
         target_session_attrs_find_their_node, probes_are_answered_by_the_node_that_is_asked,
         a_follower_reads_what_has_just_been_committed, costly_queries_run_on_a_follower,
         a_prepared_statement_keeps_its_meaning_when_offloaded, the_loss_of_the_leader_leaves_open_requests_unknown)
LONG = (a_paused_leader_answers_no_stale_read, the_planted_no_read_index_is_found,
        without_a_majority_every_request_ends, logins_wait_for_a_switchover, a_cancel_request_waits_for_a_slow_node,
        a_lone_leader_stands_in_for_a_replica)

if __name__ == "__main__":
    CASES = {case.__name__: case for case in SHORT + LONG}
    with STACK:
        try:
            tap.run(*(SHORT + LONG if sys.argv[2:] == ["all"] else [CASES[name] for name in sys.argv[2:]] or SHORT))
        except SystemExit as end:  # the cluster prints its logs for any exception
            if end.code:
                raise
