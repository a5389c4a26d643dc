"""Sessions on the followers of real nodes: beside DDL, in the way of replay, and across a failover.

    tests/cluster/test_cluster_replicas.py PROGRAM [ROUNDS OF DDL]
"""
import concurrent.futures
import contextlib
import random
import subprocess
import sys
import threading

import tap
import web
from answers import value
from cluster import Cluster, Node, wait_until
from pgwire import Connection, PgError
from subscribers import changes, live

ROUNDS = int(sys.argv[2]) if len(sys.argv) > 2 else 1

# Each step leaves 200 rows whose amounts add up to 0.
MOVE = "update ledger set amount = amount + case when id % 2 = 0 then 7 else -7 end"
DDL = [
    f"alter table ledger add extra int default 5; {MOVE}; update ledger set extra = id",
    "create index concurrently by_amount on ledger (amount)",
    "alter table ledger alter amount type numeric",
    "reindex index concurrently by_amount",
    f"begin; alter table ledger add undone text; update ledger set undone = 'x'; {MOVE}; rollback",
    "create temp table saved as table ledger; truncate ledger; insert into ledger table saved; drop table saved",
    f"alter table ledger drop extra; {MOVE}",
    "drop index concurrently by_amount",
    "cluster ledger using ledger_pkey",
    "begin; alter table ledger alter amount type int; prepare transaction 'retype'",
    "commit prepared 'retype'",
    "create table copied (like ledger including all); insert into copied table ledger; drop table ledger;"
    "alter table copied rename to ledger; alter index copied_pkey rename to ledger_pkey",
]
READS = [
    "select count(*), sum(amount) from ledger",
    "set local enable_seqscan = off; select count(*), sum(amount) from ledger where id > 0",
    "set local enable_seqscan = off; select count(*), sum(amount) from ledger where amount > -1000000",
    "select count(*), sum((to_jsonb(l) ->> 'amount')::int) from ledger l",
    "select 1 from ledger limit 1; select count(*), sum(amount) from ledger",
]


def failure(c: Connection, sql: str) -> str:
    try:
        c.query(sql)
        return ""
    except PgError as e:
        return f"{e.fields['S']} {e.sqlstate}"


def read_ledger(node: Node, done: threading.Event) -> int:
    answered = 0
    c = node.local()
    while not done.is_set() or answered == 0:
        try:
            found = c.query(random.choice(READS))[-1].rows
            assert found == [[b"200", b"0"]], found
            answered += 1
        except PgError as e:
            assert e.sqlstate in ("40001", "40P01"), e
            c.close()
            c = node.local()
    c.close()
    return answered


def ddl_never_breaks_a_reader() -> None:
    c = cluster.leader().local()
    c.query("create table ledger (id int primary key, amount int)")
    c.query("insert into ledger select generate_series(1, 200), 0")
    done = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        readers = [pool.submit(read_ledger, node, done) for node in cluster.followers() * 2]
        try:
            for step in DDL * ROUNDS:
                c.query(step)
                c.query(MOVE if "prepare transaction" not in step else "select")
        finally:
            done.set()
        assert all(reader.result() > 0 for reader in readers)


def a_reader_in_the_way_is_ended() -> None:
    leader, follower = cluster.leader(), cluster.followers()[0]
    leader.rows("create table busy (a int)")
    idle = follower.local()
    idle.query("begin; select * from busy")
    leader.rows("alter table busy add b int")
    assert follower.rows("select count(b) from busy") == [("0",)]
    assert failure(idle, "select 1") == "FATAL 40001"
    assert "\nrustdb_replay_conflicts_total 0" not in web.request(follower, "GET", "/metrics").body.decode()


def a_reader_that_waits_for_replay_yields() -> None:
    leader, follower = cluster.leader(), cluster.followers()[0]
    follower.rows("alter system set max_standby_streaming_delay = -1")
    follower.rows("select pg_reload_conf()")
    wait_until(lambda: follower.rows("show max_standby_streaming_delay", cluster_route="local") == [("-1",)],
               "the value")
    reader = follower.local()
    reader.query("begin; select * from busy")
    leader.rows("alter table busy add c int")
    assert [failure(reader, "select * from busy") for _ in range(2)] == ["ERROR 40001", "ERROR 25P02"]
    assert value(reader, "rollback; select count(c) from busy") == "0"


def a_follower_dumps_what_the_leader_does() -> None:
    def dump(node: Node) -> list[bytes]:
        login = ["-h", node.host, "-p", str(node.port), "-U", "postgres", "dumped"]
        text = subprocess.run(["pg_dump", *login], capture_output=True, check=True).stdout
        return [line for line in text.splitlines() if b"restrict " not in line]  # those have a random key

    leader = cluster.leader()
    leader.rows("create database dumped")
    leader.rows("create table t (id serial primary key, v text); insert into t (v) values ('a'), ('b');"
                "create view v as table t; select setval('t_id_seq', 9), lo_from_bytea(0, 'large')", database="dumped")
    assert dump(cluster.followers()[0]) == dump(leader)


def a_revoked_token_ends_on_followers() -> None:
    leader, follower = cluster.leader(), cluster.followers()[0]
    leader.rows("create role ann login password 'secret'")
    token = web.request(leader, "POST", "/login", user="ann", password="secret").json()["token"]
    wait_until(lambda: web.query(follower, "select user", token=token).status == 200, "the token")
    assert web.request(leader, "POST", "/logout", token=token).status == 204
    wait_until(lambda: web.query(follower, "select user", token=token).status == 401, "its end")


def a_ctid_from_a_follower_stops_matching() -> None:
    leader, follower = cluster.leader(), cluster.followers()[0]
    leader.rows("create table edited (id int, v int); insert into edited values (1, 0), (2, 0)")
    first, second = wait_until(lambda: follower.rows("select ctid from edited order by id"), "the rows")
    assert leader.rows(f"update edited set v = 1 where ctid = '{first[0]}' returning id") == [("1",)]
    assert leader.rows(f"select id from edited where ctid = '{first[0]}'") == []
    leader.kill()
    assert cluster.leader().rows(f"update edited set v = 1; select id from edited where ctid = '{second[0]}'") == []
    leader.start()
    cluster.settle()


def subscribers_go_on_after_a_failover() -> None:
    old, followers = cluster.leader(), cluster.followers()
    old.rows("create table item (id serial primary key) with (history = '1 h')")
    old.rows("create materialized view items with (incremental) as select count(*) from item")
    old.rows("select pg_create_logical_replication_slot('s', 'test_decoding')")
    idle = [node.local() for node in followers]
    assert [c.parameters["in_hot_standby"] for c in idle] == ["on", "on"]
    with contextlib.ExitStack() as stack:
        feeds = [stack.enter_context(changes(node, "http/1.1", "item")) for node in (old, followers[0])]
        counter = stack.enter_context(live(old, "http/1.1", "select count(*) from item"))
        assert [feed.next()["event"] for feed in feeds] == ["position", "position"]
        assert live(followers[0], "http/1.1", "select count(*) from item").failure() == "25006"
        old.rows("insert into item default values")
        first, again = (feed.commit() for feed in feeds)
        assert first == again and first[0][0]["new"] == {"id": 1}, (first, again)
        counter.reaches([{"count": 1}])
        old.rows("insert into item default values")
        old.kill()
        new = cluster.leader()
        (third,), = new.rows("insert into item default values returning id")
        assert int(third) > 2
        resumed = stack.enter_context(changes(new, "http/1.1", "item", after=feeds[0].cursor))
        for feed in (resumed, feeds[1]):
            assert [feed.commit()[0][0]["new"]["id"] for _ in range(2)] == [2, int(third)]
        again_live = stack.enter_context(live(new, "http/1.1", "select count(*) from item", after=counter.cursor))
        again_live.rows = counter.rows
        again_live.reaches([{"count": 3}])
    decoded = new.rows("select data from pg_logical_slot_get_changes('s', null, null)")
    assert sum(data.startswith("table public.item:") for data, in decoded) == 3, decoded
    for node, c in zip(followers, idle):
        assert failure(c, "insert into item default values") == ("" if node is new else "ERROR 25006")
        assert c.parameters["in_hot_standby"] == ("off" if node is new else "on")
        is_current = "select items.count = (select count(*) from item) from items"
        wait_until(lambda: value(c, is_current) == "t", "the projection")


# The cases keep their connections, so a busy machine must not cause an election.
with Cluster(sys.argv[1], "--set", "cluster_route=local", "--set", "cluster_election_timeout=5s") as cluster:
    tap.run(ddl_never_breaks_a_reader, a_reader_in_the_way_is_ended, a_reader_that_waits_for_replay_yields,
            a_follower_dumps_what_the_leader_does, a_revoked_token_ends_on_followers,
            a_ctid_from_a_follower_stops_matching, subscribers_go_on_after_a_failover)
