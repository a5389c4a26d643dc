"""GET /changes and GET /live over HTTP/1.1, HTTP/2 and WebSocket, and gRPC's Changes and Live.

    tests/wire/test_subscriptions.py PROGRAM [PART OF THE NAMES OF CASES]
"""
import base64
import contextlib
import json
import re
import socket
import struct
import subprocess
import sys
import tempfile
import urllib.parse
from collections.abc import Callable, Iterator
from typing import Any

import manual
import tap
import web
from answers import wait_until
from server import Server
from subscribers import TRANSPORTS, Event, Subscriber, changes, live, over_http1, read_messages

SUBSCRIBERS = "from pg_stat_activity where query like 'SELECT * FROM rustdb_changes%' or query like '%-- followed'"
ODD = 'é🦀 "a"\\\r\n\ndata: x'


def server_with(*settings: str) -> Server:
    return Server(sys.argv[1], *(word for setting in settings for word in ("--set", setting)))


def value(sql: str) -> str:
    return str(root.query(sql)[-1].rows[0][0].decode())


def metric(name: str, on: Server | None = None) -> float:
    lines = web.request(on or server, "GET", "/metrics").body.decode().splitlines()
    return sum(float(line.split()[-1]) for line in lines if re.match(rf"{name}\b", line))


def table(name: str, columns: str = "id int primary key, v text", history: bool = True) -> None:
    root.query(f"drop table if exists {name}; create table {name} ({columns})" + " with (history = '1 h')" * history)


@contextlib.contextmanager
def on_each_transport(subscribe: Callable[[str], Subscriber]) -> Iterator[list[Subscriber]]:
    """Each has had its first event, so it is open."""
    with contextlib.ExitStack() as stack:
        opened = [stack.enter_context(subscribe(transport)) for transport in TRANSPORTS]
        for subscriber in opened:
            first = subscriber.next()
            assert first["event"] in ("position", "snapshot"), first
        yield opened


def brief(events: list[Event]) -> list[tuple[Any, ...]]:
    return [(e["op"], e["old"], e["new"]) for e in events]


def outcome(subscriber: Subscriber) -> str:
    """The SQLSTATE of a refusal; empty if the subscription opens."""
    with subscriber:
        return str(subscriber.next().get("code", ""))


# ---- changes ----

def a_feed_equals_rustdb_changes() -> None:
    table("t", "id int primary key, v text, j json")
    table('"a,b"')
    table("other")
    root.query("insert into t values (0, 'before')")
    start = value("select max(lsn) from rustdb_changes('{t}')")
    with on_each_transport(lambda transport: changes(server, transport, "t", '"a,b"')) as feeds:
        root.query("insert into other values (1); begin; insert into t values (9); rollback")
        web.query(server, "insert into t values (1, $1, $2)", [ODD, '{"a":\n1}']).rows
        root.query('update t set v = null where id = 1; insert into "a,b" values (2); delete from t where id = 0')
        root.query("truncate t")
        root.query("alter table t add c int")
        expected = [row for [row] in web.query(server, f"""
            select to_json(c) from rustdb_changes(array['t', '"a,b"']::regclass[], '{start}') c""").rows]
        assert [e["op"] for e in expected] == ["insert", "update", "insert", "delete", "truncate", "schema"]
        assert expected[0]["new"] == {"id": 1, "v": ODD, "j": {"a": 1}}
        for feed in feeds:
            sent = []
            for _ in range(4):
                events, commit = feed.commit()
                assert all(e[name] == commit[name] for e in events for name in ("lsn", "xid", "time"))
                assert re.fullmatch(commit["lsn"] + "@[0-9a-f]{16}", commit["id"])
                sent += [{name: e[name] for name in e if name != "event"} for e in events]
            assert sent == expected, (sent, expected)


def a_cursor_resumes_behind_its_transaction() -> None:
    table("t")
    with changes(server, "http/1.1", "t") as feed:
        cursors = [feed.next()["id"]]
        for i in range(3):
            root.query(f"insert into t values ({i})")
            cursors.append(feed.commit()[1]["id"])
    for transport in TRANSPORTS:
        for after, first in (cursors[0], 0), (cursors[2], 2), (cursors[1].split("@")[0], 1), ("oldest", 0):
            with changes(server, transport, "t", after=after) as feed:
                while (event := feed.commit()[0][0])["op"] == "schema" and after == "oldest":
                    pass
                assert event["new"]["id"] == first, (transport, after, event)
    headers = {**web.authorization(), "Last-Event-ID": cursors[2]}
    with Subscriber(over_http1(server, f"/changes?tables=t&after={cursors[0]}", headers)) as feed:
        assert feed.commit()[1]["id"] == cursors[3]


def a_lost_place_is_told() -> None:
    table("t")
    with changes(server, "http/1.1", "t") as feed:
        lsn, history = feed.next()["id"].split("@")
    lost = metric("rustdb_subscriptions_lost_total")
    root.query("alter table t reset (history)")
    root.query("insert into t values (1)")
    root.query("alter table t set (history = '1 h')")
    for after in "0/0", f"{lsn}@{history}", f"{lsn}@{int(history, 16) ^ 1:016x}", f"FF/0@{history}":
        assert [outcome(changes(server, t, "t", after=after)) for t in TRANSPORTS] == ["72000"] * 4, after
        assert web.request(server, "GET", f"/changes?tables=t&after={after}").status == 410
    wait_until(lambda: metric("rustdb_subscriptions_lost_total") == lost + 20)
    with on_each_transport(lambda transport: changes(server, transport, "t")) as feeds:
        start = feeds[0].cursor.split("@")[0]
        root.query("insert into t values (2)")
        assert value(f"begin; set local as_of = '{start}'; select max(id) from t") == "1"  # how to start over
        root.query("commit; alter table t reset (history)")
        assert [feed.failure() for feed in feeds] == ["55000"] * 4


def bad_requests_are_refused() -> None:
    table("t")
    table("plain", history=False)
    for transport in TRANSPORTS:
        assert outcome(changes(server, transport)) == "22023"
        assert outcome(changes(server, transport, "t", "missing")) == "42P01"
        assert outcome(changes(server, transport, "t", "plain")) == "55000"
        assert outcome(changes(server, transport, "t", "a b")) == "42602"
        assert outcome(changes(server, transport, *["t"] * 1001)) == "54000"
        assert outcome(changes(server, transport, "t", database="missing")) == "3D000"
        assert outcome(changes(server, transport, "t", after="0/1@x")) == "22023"
        assert outcome(live(server, transport, "")) == "22023"
        assert outcome(live(server, transport, "select 1 / 0")) == "22012"
        assert outcome(live(server, transport, "select $2", 1)) == "42P02"
        assert outcome(live(server, transport, "select 1", 1)) == "08P01"
        assert outcome(live(server, transport, "with d as (delete from t returning *) table d")) == "25006"
    for after in "1", "/", "0/", "123456789/0", "0/1@", "0/1x":
        assert outcome(changes(server, "http/1.1", "t", after=after)) == "22023", after
    assert web.request(server, "GET", "/changes?tables=t", headers={"Accept": "text/csv"}).status == 406
    assert web.request(server, "GET", "/live?query=select+1&params={}").sqlstate == "22023"
    assert "EventSource" in web.request(server, "GET", "/changes?tables=t", user=None).json()["hint"]
    assert web.request(server, "HEAD", "/changes?tables=t").headers["Content-Type"] == "text/event-stream"


def a_commit_is_sent_although_nobody_waits_for_the_log() -> None:
    table("t")
    root.query("set synchronous_commit = off; insert into t values (1)")
    with on_each_transport(lambda transport: changes(server, transport, "t")) as feeds:
        root.query("insert into t values (2)")
        root.query("reset synchronous_commit")
        assert all(brief(feed.commit()[0]) == [("insert", None, {"id": 2, "v": None})] for feed in feeds)


def a_slow_subscriber_holds_nothing() -> None:
    rows, pad = 1000, 20000  # more than the buffers of sockets and clients take
    table("t")
    with on_each_transport(lambda transport: changes(server, transport, "t")) as feeds:
        before = metric("rustdb_subscription_rows_total")
        root.query(f"insert into t select i, repeat('x', {pad}) from generate_series(1, {rows}) i")
        wait_until(lambda: metric("rustdb_subscription_rows_total") > before)
        wait_until(lambda: value(f"select count(*) from (select * {SUBSCRIBERS}) s where xact_start is null "
                                 "and state_change < now() - interval '0.2 s'") == "4")
        assert metric("rustdb_subscription_rows_total") - before < 3 * rows, "rows wait in the store"
        root.query("alter table t add c int")  # no lock is held
        for feed in feeds:
            assert [e["new"]["id"] for e in feed.commit()[0]] == list(range(1, rows + 1))
    root.query("drop table t")


def a_subscriber_that_leaves_frees_its_session() -> None:
    table("t")
    wait_until(lambda: metric("rustdb_subscriptions") == 0)
    with on_each_transport(lambda transport: changes(server, transport, "t")), \
            on_each_transport(lambda transport: live(server, transport, "table t")):
        assert metric("rustdb_subscriptions") == 8
    wait_until(lambda: metric("rustdb_subscriptions") == 0 and value(f"select count(*) {SUBSCRIBERS}") == "0")


# ---- live queries ----

def snapshot_and_deltas_equal_the_query() -> None:
    table("t", history=False)
    root.query("insert into t select i, 'v' || i % 3 from generate_series(1, 9) i")
    for query in ("select v, count(*) from t where id > $1 and v <> $2 group by v",
                  "select v, '$1' as \"$2\" from t where id > $1 and v <> $2 order by id desc limit 4"):
        params = [2, "\\' or true --"]

        def rows() -> Any:
            return [r for [r] in web.query(server, f"select to_json(q) from ({query}) q", params).rows]
        with on_each_transport(lambda transport: live(server, transport, query, *params)) as lives:
            for change in ("select", "insert into t select max(id) + 1, e'a\\nb' from t", "update t set v = v || 'x'",
                           "delete from t where id = (select max(id) from t)"):
                root.query(change)
                for subscriber in lives:
                    subscriber.reaches(rows())


def a_live_query_follows_a_replaced_function() -> None:
    define = "create or replace function {}(int) returns int immutable language plpgsql as 'begin return {}; end';"
    table("t", history=False)
    root.query(define.format("inner_step", "$1") + define.format("step", "inner_step($1)") + "insert into t values (1)")
    with live(server, "http/1.1", "select step(id) as n from t") as subscriber:
        subscriber.reaches([{"n": 1}])
        root.query(define.format("step", "inner_step($1) + 10"))
        subscriber.reaches([{"n": 11}])
        root.query(define.format("inner_step", "$1 + 100"))
        subscriber.reaches([{"n": 111}])


def a_large_result_comes_whole() -> None:
    table("t", history=False)
    root.query("insert into t select i, repeat('é', 1500) from generate_series(1, 2000) i")
    with on_each_transport(lambda transport: live(server, transport, "table t")) as lives:
        assert [len(subscriber.result()) for subscriber in lives] == [2000] * 4
        root.query("update t set v = 'short' where id > 1000")
        for subscriber in lives:
            delta = subscriber.news()
            assert (delta["event"], len(delta["add"]), len(delta["remove"])) == ("delta", 1000, 1000)


def a_live_query_resumes_only_with_history() -> None:
    for history in True, False:
        table("t", history=history)
        root.query("insert into t values (1)")
        with live(server, "http/1.1", "select id from t") as first:
            cursor = first.next()["id"]
        root.query("insert into t values (2)")
        for transport in TRANSPORTS:
            with live(server, transport, "select id from t", after=cursor) as again:
                event = again.news()
                if history:
                    assert (event["event"], event["add"], event["remove"]) == ("delta", [{"id": 2}], []), event
                else:
                    assert (event["event"], len(event["rows"])) == ("snapshot", 2), event
    with live(server, "http/1.1", "select id from t", after=cursor.split("@")[0] + "@0000000000000001") as foreign:
        assert foreign.next()["event"] == "snapshot"


def a_live_query_resumes_only_if_its_rows_read_the_same() -> None:
    root.query("create type mood as enum ('sad'); create type pair as (a int, b int); create user eve;"
               "create function twice(int) returns int immutable return $1 * 2")
    table("t", "id int, at timestamptz default now(), m mood[] default '{sad}', p pair default (1, 2)")
    root.query("grant select on t to eve; insert into t values (1)")

    def after_change(query: str, change: str, then: str = "") -> str:
        with live(server, "http/1.1", query, user="eve") as first:
            cursor = first.next()["id"]
        root.query(change)
        root.query("insert into t values (2)")
        with live(server, "http/1.1", then or query, after=cursor, user="eve") as again:
            return str(again.news()["event"])

    assert after_change("table t", "create type unrelated as enum ()") == "delta"
    assert after_change("table t", "alter role eve set timezone = 'Asia/Tokyo'") == "snapshot"
    assert after_change("table t", "alter type mood rename value 'sad' to 'glad'") == "snapshot"
    assert after_change("table t", "alter type pair rename attribute a to z") == "snapshot"
    assert after_change("select twice(id) from t",
                        "create or replace function twice(int) returns int immutable return $1 * 3") == "snapshot"
    assert after_change("select id from t where id > 0", "select", "select id from t where id > 1") == "snapshot"
    # NOT IN makes the server run the query again. The order of rows decides a sum of floats, and whether 0 or -0 shows.
    for columns, keys, resumption in (("count(*)", "at", "delta"), ("sum(id)", "at", "delta"),
                                      ("sum(id::float8)", "at", "snapshot"), ("1", "at, id::float8", "snapshot")):
        query = f"select {columns} from t where id not in (select -id from t) group by {keys}"
        assert after_change(query, "select") == resumption, query
    root.query("drop table t; drop role eve")


def a_live_query_leaves_nothing_behind() -> None:
    root.query("create function tell() returns int language plpgsql as $$ begin notify c; return 1; end $$")
    for call in "pg_advisory_lock(1)", "pg_notify('c', '')", "pg_logical_emit_message(false, 'p', '')", "tell()":
        assert outcome(live(server, "http/1.1", f"select {call}::text")) == "25006", call


# ---- rights, and the end ----

def a_revoked_right_ends_a_snapshot_that_is_being_sent() -> None:
    rows, pad = 1000, 20000  # more than the buffers of sockets take
    table("t")
    root.query(f"create user dan; grant select on t to dan; insert into t select generate_series(1, {rows})")
    query = urllib.parse.quote(f"select id, repeat('x', {pad}) from t")

    def arrives_whole(definition: str) -> bool:
        before, received = metric("rustdb_subscription_rows_total"), 0
        with socket.create_connection((server.host, server.port), timeout=60) as client:
            client.sendall(f"GET /live?query={query} HTTP/1.1\r\nHost: localhost\r\n"
                           f"Authorization: Basic {base64.b64encode(b'dan:').decode()}\r\n\r\n".encode())
            wait_until(lambda: metric("rustdb_subscription_rows_total") > before)
            root.query(definition)
            while received < rows * pad and (more := client.recv(1 << 20)):  # within an event the connection just ends
                received += len(more)
        return received >= rows * pad

    assert arrives_whole("alter table t add c int")
    assert not arrives_whole("revoke select on t from dan")


def ends_with(sqlstates: str, action: str, **login: Any) -> None:
    """Both routes on each transport end when `action` has run."""
    with on_each_transport(lambda transport: changes(server, transport, "t", **login)) as feeds, \
            on_each_transport(lambda transport: live(server, transport, "table t -- followed", **login)) as lives:
        root.query(action)
        found = [subscriber.failure() for subscriber in feeds + lives]
        assert set(found) <= set(sqlstates.split()), (action, found)


def a_subscription_ends_with_its_session_or_its_rights() -> None:
    table("t")
    root.query("create user ann; grant select on t to ann")
    ends_with("57014", f"select pg_cancel_backend(pid) {SUBSCRIBERS}")
    ends_with("57P01", f"select pg_terminate_backend(pid) {SUBSCRIBERS}")
    ends_with("57P01", "select rustdb_revoke_token(id) from rustdb_tokens",
              token=value("select rustdb_create_token('ann', '1 h')"))
    ends_with("28000", "alter role ann nologin", user="ann")
    root.query("alter role ann login")
    ends_with("42501", "revoke connect on database postgres from public", user="ann")
    root.query("grant connect on database postgres to public")
    ends_with("42501", "revoke select on t from ann; insert into t values (1)", user="ann")
    root.query("grant select on t to public")
    ends_with("28000 42704", "drop role ann", user="ann")
    ends_with("42P01 55000", "drop table t")  # a feed may first notice that the history is gone


def an_expired_token_ends_a_subscription() -> None:
    table("t")
    with changes(server, "http/1.1", "t", token=value("select rustdb_create_token('postgres', '1 s')")) as feed:
        assert feed.failure() in ("57P01", "28000", "28P01")  # on a slow machine it has expired before the login


def a_revoked_right_holds_for_its_own_transaction() -> None:
    table("t")
    root.query("create user bob")
    for i in range(5):
        root.query("grant select on t to bob")
        with on_each_transport(lambda transport: changes(server, transport, "t", user="bob")) as feeds:
            root.query(f"revoke select on t from bob; insert into t values ({i}, 'secret')")
            assert [feed.news().get("code") for feed in feeds] == ["42501"] * 4


def policies_filter_the_events() -> None:
    table("t")
    root.query("create user cy; grant select on t to cy; alter table t enable row level security;"
               "create policy own on t using (v = current_user)")
    mine = {"id": 1, "v": "cy"}
    with on_each_transport(lambda transport: changes(server, transport, "t", user="cy")) as feeds, \
            on_each_transport(lambda transport: live(server, transport, "table t", user="cy")) as lives:
        root.query("insert into t select i, 'other' from generate_series(1, 5000) i")
        root.query("update t set v = 'cy' where id = 1")
        for subscriber in lives:
            subscriber.reaches([mine])
        root.query("update t set v = 'gone' where id = 1")
        for feed in feeds:
            assert brief(feed.commit()[0] + feed.commit()[0]) == [("insert", None, mine), ("delete", mine, None)]


def the_limits_of_a_role_apply_to_each_step() -> None:
    table("t")
    root.query("create user dee; grant select on t to dee; alter role dee set role_max_statements = 1")
    with on_each_transport(lambda transport: changes(server, transport, "t", user="dee")) as feeds:
        web.query(server, "table t", user="dee").rows  # idle subscriptions leave the role its turn
        root.query("insert into t values (1)")
        assert all(len(feed.commit()[0]) == 1 for feed in feeds)
    root.query("alter role dee set statement_timeout = '100ms'; alter table t enable row level security;"
               "create policy slow on t using (pg_sleep(600)::text = '')")
    with changes(server, "http/1.1", "t", after="oldest", user="dee") as feed:
        assert feed.failure() == "57014"


def the_statement_firewall_and_the_audit_apply() -> None:
    table("t")
    root.query("create user app in role pg_readonly; alter role app set statement_firewall = enforce")
    for transport in TRANSPORTS:
        assert outcome(changes(server, transport, "t", user="app")) == "42501"
        assert outcome(live(server, transport, "select id from t where id = 1", user="app")) == "42501"
    root.query("alter role app set statement_firewall = learn")
    assert outcome(changes(server, "grpc", "t", user="app")) == ""
    assert outcome(live(server, "grpc", "select id from t where id = $1", 1, user="app")) == ""
    root.query("alter role app set statement_firewall = enforce")
    assert outcome(changes(server, "websocket", "t", user="app")) == ""
    assert outcome(live(server, "websocket", "select id from t where id = $1", 2, user="app")) == ""
    assert outcome(live(server, "websocket", "select v from t where id = $1", 2, user="app")) == "42501"
    records = web.query(server, "select class, protocol, statement ~ 'rustdb_changes' from rustdb_audit "
                                "where role = 'app' and object ~ '(^|\\.)t$'").rows
    for record in ["denied", "http", True], ["read", "websocket", True], ["read", "grpc", False]:
        assert record in records, (record, records)


# ---- the WebSocket ----

def close_code(client: Any) -> int:
    with contextlib.closing(client):
        while (frame := client.next_frame())[0] != 8:
            assert frame[0] is not None, "no close frame"
        assert client.next_frame()[0] is None
    return int(struct.unpack("!H", frame[1][:2])[0])


def a_websocket_logs_in_by_its_first_message() -> None:
    table("t")
    path, login = "/changes?tables=t", json.dumps({"authorization": web.authorization()["Authorization"]}).encode()
    client = web.WebSocket(server, path=path)
    for part in login[:5], login[5:]:
        client.send_frame(9, part)
        assert client.next_frame() == (10, part)
        client.send_frame(int(part == login[:5]), part, final=part != login[:5])
    assert next(read_messages(client))["event"] == "position"
    client.send_frame(1, b"ignored")
    client.send_frame(9, b"still there")
    assert client.next_frame() == (10, b"still there")
    client.send_frame(8, struct.pack("!H", 1000))
    assert close_code(client) == 1000
    with contextlib.closing(web.WebSocket(server, web.authorization(), path)) as by_header:
        assert next(read_messages(by_header))["event"] == "position"
    for opcode, first, code in ((1, b"", 4400), (1, b"[]", 4400), (1, b'{"authorization": 1}', 4400), (2, login, 4400),
                                (1, b'{"authorization": "Bearer x"}', 4401), (1, b" " * 9000, 1009), (1, b"\xff", 1007),
                                (3, b"", 1002)):
        client = web.WebSocket(server, path=path)
        client.send_frame(opcode, first)
        assert close_code(client) == code, first


def foreign_pages_get_nothing() -> None:
    table("t")
    for headers, status in ({"Origin": "https://other.example"}, 403), ({"Origin": "https://app.example"}, 401):
        for path in "/changes?tables=t", "/live?query=table+t":
            assert web.request(server, "GET", path, headers=headers).status == status  # 401: it is not trusted
            try:
                web.WebSocket(server, {**headers, **web.authorization()}, path)
                raise AssertionError(headers)
            except web.Refused as refused:
                assert refused.args == (status,)
    client = web.WebSocket(server, {"Origin": "https://app.example"}, "/changes?tables=t")
    client.send_frame(1, json.dumps({"authorization": web.authorization()["Authorization"]}).encode())
    assert close_code(client) == 4401


# ---- a server of their own ----

def limits_and_keepalives() -> None:
    with server_with("authentication_timeout=2", "max_connections=5", "superuser_reserved_connections=0",
                     "connection_queue_timeout=10ms") as own:
        c = own.connect()
        c.query("create table t (id int) with (history = '1 h'); create table other (id int)")
        silent = web.WebSocket(own, path="/changes?tables=t")
        wait_until(lambda: metric("rustdb_active_connections", own) == 1)
        with on_each_transport(lambda transport: changes(own, transport, "t")) as feeds:
            assert [outcome(changes(own, transport, "t")) for transport in TRANSPORTS] == ["53300"] * 4
            again = web.request(own, "GET", "/changes?tables=t", headers={"Last-Event-ID": feeds[0].cursor})
            assert again.status == 200 and b'"53300"' in again.body, "an EventSource must try again"
            assert close_code(silent) == 4400
            c.query("insert into other values (1)")
            for feed in feeds:  # they have outlived the timeout, and their cursors follow the log
                start = feed.cursor
                while feed.cursor == start:
                    assert feed.next()["event"] == "position"
            c.query("insert into t values (1)")
            assert all(len(feed.commit()[0]) == 1 for feed in feeds)
            c.close()
            assert own.stop() == 0
            assert [feed.failure() for feed in feeds] == ["57P01"] * 4
        assert not own.has_warned(), own.log()


def a_feed_that_falls_behind_the_store_is_told() -> None:
    with server_with("max_event_store_size=1MB") as own:
        c = own.connect()
        c.query("create table t (id int, v text) with (history = '1 h'); create table gate ();"
                "create user ann; grant select on t, gate to ann; alter table t enable row level security;"
                "create policy late on t using (not exists (table gate))")
        with on_each_transport(lambda transport: changes(own, transport, "t", user="ann")) as feeds:
            gate = own.connect()
            gate.query("begin; lock gate")  # the feeds wait at their first row
            c.query("insert into t values (0)")
            lsn = c.query("select max(lsn) from rustdb_changes('{t}')")[0].rows[0][0].decode()
            wait_until(lambda: metric("rustdb_lock_waiting_sessions", own) == 4)
            for i in range(1, 5):
                c.query(f"insert into t select {i}, md5(n::text) from generate_series(1, 15000) n")
            wait_until(lambda: outcome(changes(own, "http/1.1", "t", after=lsn)) == "72000")
            gate.query("commit")
            for feed in feeds:  # what is still sent has no gap
                ids = []
                while (event := feed.news())["event"] != "error":
                    ids += [event["new"]["id"]] if event["event"] == "change" else []
                assert event["code"] == "72000" and sorted(set(ids)) == list(range(len(set(ids)))), event


def a_cursor_holds_in_a_backup_up_to_the_fork() -> None:
    def insert(on: Server, n: int) -> str:
        with changes(on, "http/1.1", "t") as feed:
            feed.next()
            web.query(on, f"insert into t values ({n})").rows
            return str(feed.commit()[1]["id"])
    with server_with() as own, tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder:
        web.query(own, "create table t (id int) with (history = '1 h')").rows
        before = insert(own, 1)
        subprocess.run([own.program, "backup", "--host", own.host, "--port", str(own.port), "--to", f"{folder}/data"],
                       check=True, capture_output=True)
        beyond = insert(own, 2)
        with Server(own.program, data=folder) as copy:
            other = [insert(copy, n) for n in range(3, 9)]  # its log passes the position of `beyond`
            assert outcome(changes(copy, "grpc", "t", after=beyond)) == "72000"
            assert outcome(changes(own, "grpc", "t", after=other[0])) == "72000"
            with changes(copy, "grpc", "t", after=before) as feed:
                assert feed.commit()[1]["id"] == other[0]


def a_client_that_never_reads_is_dropped() -> None:
    with server_with("authentication_timeout=2") as own, socket.create_connection((own.host, own.port)) as deaf:
        query = "select+repeat('x',100000)+from+generate_series(1,300)"
        deaf.sendall(f"GET /live?query={query} HTTP/1.1\r\nHost: localhost\r\n"
                     f"Authorization: {web.authorization()['Authorization']}\r\n\r\n".encode())
        wait_until(lambda: metric("rustdb_subscription_rows_total", own) > 0 and
                   metric("rustdb_subscriptions", own) == 0)
        assert metric("rustdb_subscription_rows_total", own) < 300


def the_examples_of_the_manual_run() -> None:
    assert len(manual.run("LIVE.md", server)) > 2


def the_server_stops_cleanly() -> None:
    query = "select repeat('x', 100000) from generate_series(1, 300)"
    with live(server, "http/1.1", query), live(server, "http/2", query):  # nobody reads them
        wait_until(lambda: value("select count(*) from pg_stat_activity where query like 'select repeat%' and "
                                 "xact_start is null and state_change < now() - interval '0.2 s'") == "2")
        assert server.stop() == 0 and not server.sanitizer_report(), server.log()[-2000:]


CASES = (
    a_feed_equals_rustdb_changes,
    a_cursor_resumes_behind_its_transaction,
    a_lost_place_is_told,
    bad_requests_are_refused,
    a_commit_is_sent_although_nobody_waits_for_the_log,
    a_slow_subscriber_holds_nothing,
    a_subscriber_that_leaves_frees_its_session,
    snapshot_and_deltas_equal_the_query,
    a_live_query_follows_a_replaced_function,
    a_large_result_comes_whole,
    a_live_query_resumes_only_with_history,
    a_live_query_resumes_only_if_its_rows_read_the_same,
    a_live_query_leaves_nothing_behind,
    a_revoked_right_ends_a_snapshot_that_is_being_sent,
    a_subscription_ends_with_its_session_or_its_rights,
    an_expired_token_ends_a_subscription,
    a_revoked_right_holds_for_its_own_transaction,
    policies_filter_the_events,
    the_limits_of_a_role_apply_to_each_step,
    the_statement_firewall_and_the_audit_apply,
    a_websocket_logs_in_by_its_first_message,
    foreign_pages_get_nothing,
    limits_and_keepalives,
    a_feed_that_falls_behind_the_store_is_told,
    a_cursor_holds_in_a_backup_up_to_the_fork,
    a_client_that_never_reads_is_dropped,
    the_examples_of_the_manual_run,
    the_server_stops_cleanly,
)

SETTINGS = ("http_allowed_origins=https://app.example", "audit=denied,read", "authentication_timeout=600",
            "shutdown_timeout=600")
with server_with(*SETTINGS) as server:
    root = server.connect()
    tap.run(*(case for case in CASES if "".join(sys.argv[2:]) in case.__name__))
