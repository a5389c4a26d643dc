"""Logical replication slots and streams: positions, snapshots, crashes, limits and rights.

    tests/wire/test_logical.py PROGRAM

test_logical_postgres.py compares the messages with PostgreSQL's.
"""
import base64
import contextlib
import pathlib
import shutil
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from typing import Any

import manual
import server
import tap
import web
from answers import cells, value, wait_until
from pgwire import Connection, PgError
from streams import Pgoutput, Stream, lsn, lsn_text, refusal

PROGRAM = sys.argv[1]
PGOUTPUT = "(proto_version '1', publication_names 'p')"
PLAIN = "(\"include-xids\" 'off', \"skip-empty-xacts\")"
LONG = "(select string_agg(md5(i::text), '') from generate_series(1, 2000) i)"


def fresh(s: server.Server | None = None) -> Connection:
    """No slot, an empty table t, and the publication p of it."""
    c = (s or shared).connect()
    c.query("select pg_terminate_backend(active_pid, 60000) from pg_replication_slots")
    c.query("select pg_drop_replication_slot(slot_name) from pg_replication_slots")
    c.query("drop publication if exists p; drop table if exists t")
    c.query("create table t (id int primary key, v text); create publication p for table t")
    return c


def replication(s: server.Server | None = None, **more: Any) -> Connection:
    return (s or shared).connect(replication="database", **more)


def create(c: Connection, name: str = "s", plugin: str = "test_decoding") -> int:
    return lsn(value(c, f"select lsn from pg_create_logical_replication_slot('{name}', '{plugin}')"))


def changes(c: Connection, verb: str = "get", limits: str = "null, null") -> list[str]:
    options = "'include-xids', '0', 'skip-empty-xacts', '1'"
    sql = f"select data from pg_logical_slot_{verb}_changes('s', {limits}, {options})"
    return [line for line, in cells(c, sql) if line and line not in ("BEGIN", "COMMIT")]


def inserted(*ids: int) -> list[str]:
    return [f"table public.t: INSERT: id[integer]:{i} v[text]:null" for i in ids]


def now(c: Connection) -> int:
    return lsn(value(c, "select pg_current_wal_lsn()"))


def slot(c: Connection, column: str) -> Any:
    return value(c, f"select {column} from pg_replication_slots where slot_name = 's'")


def text_of(stream: Stream, c: Connection) -> list[str]:
    return [m.data.decode() for m in stream.until(now(c)) if m.data not in (b"BEGIN", b"COMMIT") and m.data]


def functions_peek_get_and_advance() -> None:
    c = fresh()
    assert value(c, "show wal_level") == "logical"
    c.query("insert into t values (0)")
    start = create(c)
    ends = []
    for i in range(1, 6):
        c.query(f"insert into t values ({i})")
        ends.append(lsn_text(now(c)))
    assert changes(c, "peek") == inserted(1, 2, 3, 4, 5) and lsn(slot(c, "confirmed_flush_lsn")) == start
    assert changes(c, limits="null, 1") == inserted(1)
    assert changes(c, limits=f"'{ends[1]}', null") == inserted(2)
    assert changes(c, limits="'0/1', null") == []
    assert value(c, f"select end_lsn from pg_replication_slot_advance('s', '{ends[2]}')") == ends[2]
    assert "55000: cannot advance" in refusal(c.query, f"select pg_replication_slot_advance('s', '{ends[0]}')")
    c.query("begin")
    assert changes(c) == inserted(4, 5)
    c.query("rollback; set synchronous_commit = off")
    c.query("insert into t values (6)")
    assert changes(c) == inserted(6) and changes(c) == []
    assert lsn(value(c, "select end_lsn from pg_replication_slot_advance('s', 'FF/0')")) <= now(c)
    assert value(c, "select total_txns > 5 and total_bytes > 0 from pg_stat_replication_slots") == "t"
    c.query("select pg_stat_reset_replication_slot(null)")
    assert cells(c, "select total_txns, stats_reset is null from pg_stat_replication_slots") == [["0", "f"]]


def a_function_in_the_select_list_runs_only_for_a_row() -> None:
    c = fresh()
    once = ("select pg_create_logical_replication_slot('s', 'test_decoding') "
            "where not exists (select from pg_replication_slots where slot_name = 's')")
    assert [len(cells(c, once)) for _ in range(2)] == [1, 0]
    c.query("insert into t values (1); analyze t")
    for source in "where false", "from t where id + 0 < 0", "from t a, t b, pg_class where a.id + b.id < 0":
        assert cells(c, f"select pg_logical_slot_get_changes('s', null, null) {source}") == []
    assert changes(c) == inserted(1)


def bad_requests_name_their_cause() -> None:
    c, r = fresh(), replication()
    create(c, plugin="pgoutput")
    for code, sql in (("42710", "select pg_create_logical_replication_slot('s', 'pgoutput')"),
                      ("42602", "select pg_create_logical_replication_slot('S', 'pgoutput')"),
                      ("42602", "select pg_create_logical_replication_slot('', 'pgoutput')"),
                      ("0A000", "select pg_create_logical_replication_slot('x', 'decoderbufs')"),
                      ("0A000", "select pg_create_logical_replication_slot('x', 'pgoutput', false, true)"),
                      ("25001", "insert into t values (1); select pg_create_logical_replication_slot('x', 'pgoutput')"),
                      ("42704", "select pg_drop_replication_slot('x')"),
                      ("22004", "select pg_logical_slot_get_changes(null, null, null)"),
                      ("0A000", "select pg_logical_slot_get_changes('s', null, null, 'odd')"),
                      ("0A000", "select pg_logical_slot_get_changes('s', null, null, 'proto_version', '1', "
                                "'publication_names', 'p')"),
                      ("0A000", "create subscription x connection '' publication p with (connect = false, two_phase)")):
        assert code in refusal(c.query, sql), sql
    for code, options in (("0A000", ""), ("0A000", "(proto_version '5', publication_names 'p')"),
                          ("22023", "(proto_version '4', publication_names 'p', streaming 'parallel', origin 'some')"),
                          ("22023", "(proto_version 'x')"), ("22023", "(proto_version '1')"),
                          ("42602", "(proto_version '1', publication_names 'p,')"),
                          ("42602", "(proto_version '1', publication_names '\"p')"),
                          ("42704", "(proto_version '1', publication_names 'p, \"P\"')"),
                          ("42601", "(proto_version '1', proto_version '1')"), ("22023", "(speed '1')"),
                          ("0A000", "(proto_version '1', publication_names 'p', streaming 'on')"),
                          ("0A000", "(proto_version '3', publication_names 'p', two_phase 'on')")):
        assert code in refusal(Stream, r, "s", options), options
    assert "72000" in refusal(Stream, r, "s", PGOUTPUT, after=1 << 50)
    assert "55000" in refusal(Stream, replication(database="template1"), "s", PGOUTPUT)
    assert "55000" in refusal(Stream, shared.connect(replication="true"), "s", PGOUTPUT)
    assert "25001" in refusal(r.query, "CREATE_REPLICATION_SLOT x LOGICAL pgoutput USE_SNAPSHOT")
    assert "22023" in refusal(r.query, "CREATE_REPLICATION_SLOT x LOGICAL pgoutput (SNAPSHOT 'maybe')")
    for before, command in (("begin", "EXPORT_SNAPSHOT"), ("begin", "USE_SNAPSHOT"),
                            ("begin isolation level repeatable read; select 1", "USE_SNAPSHOT")):
        r.query(before)
        assert "25001" in refusal(r.query, f"CREATE_REPLICATION_SLOT x LOGICAL pgoutput {command}")
        r.query("rollback")
    assert cells(c, "select slot_name, active from pg_replication_slots") == [["s", "f"]]
    stream = Stream(r, "s", PGOUTPUT)
    r._send(b"d", b"r short")
    assert "08P01" in refusal(stream.until, 1 << 60)


def slots_are_limited_and_temporary_ones_end() -> None:
    c, r = fresh(), replication()
    r.query("CREATE_REPLICATION_SLOT s TEMPORARY LOGICAL test_decoding NOEXPORT_SNAPSHOT")
    shown = cells(c, "select plugin, slot_type, database, temporary, active_pid, wal_status from pg_replication_slots")
    assert shown == [["test_decoding", "logical", "postgres", "t", str(r.pid), "reserved"]]
    try:
        changes(c)
        raise AssertionError("a slot in use was read")
    except PgError as e:
        assert (e.sqlstate, e.fields.get("R")) == ("55006", "ReplicationSlotAcquire")
    c.query("insert into t values (1)")
    assert changes(r) == inserted(1)
    c.query("select pg_create_logical_replication_slot('n' || i, 'pgoutput') from generate_series(1, 9) i")
    assert "53400" in refusal(create, c, "more")
    r.close()
    wait_until(lambda: value(c, "select count(*) from pg_replication_slots") == "9", "the temporary slot goes")
    request = urllib.request.Request(f"http://{shared.host}:{shared.port}/query",
                                     headers={"Authorization": "Basic " + base64.b64encode(b"postgres:").decode()},
                                     data=b"select pg_create_logical_replication_slot('pooled', 'pgoutput', true)")
    with urllib.request.urlopen(request) as answer:
        assert b"pooled" in answer.read()
    wait_until(lambda: value(c, "select count(*) from pg_replication_slots") == "9", "the request's slot goes")
    c.query("create database other template template0")
    other = shared.connect(database="other")
    create(other)
    other.close()
    c.query("drop database other with (force)")
    assert value(c, "select count(*) from pg_replication_slots") == "9"


def a_snapshot_and_its_stream_have_each_row_once() -> None:
    c, stop = fresh(), threading.Event()

    def write(first: int) -> None:
        w = shared.connect(synchronous_commit="off")
        for i in range(first, first + 1000000):
            w.query(f"insert into t values ({i})")
            if stop.is_set():
                return

    writers = [threading.Thread(target=write, args=(n * 1000000,)) for n in range(2)]
    copies = {}
    for w in writers:
        w.start()
    try:
        for n in range(3):
            r, importer = replication(), shared.connect()
            name = cells(r, f"CREATE_REPLICATION_SLOT export{n} LOGICAL pgoutput")[0][2]
            importing = f"begin isolation level repeatable read; set transaction snapshot '{name}'; select id from t"
            copies[f"export{n}"] = cells(importer, importing)
            importer.query("commit")
            r.query("begin read only isolation level repeatable read")
            assert "22023" in refusal(importer.query, importing)
            r.query(f"CREATE_REPLICATION_SLOT use{n} LOGICAL pgoutput (SNAPSHOT 'use')")
            copies[f"use{n}"] = cells(r, "select id from t")
            r.query("commit")
    finally:
        stop.set()
        for w in writers:
            w.join()
    everything = sorted(int(i or "") for i, in cells(c, "select id from t"))
    for name, copy in copies.items():
        decoder = Pgoutput()
        messages = [decoder.decode(m.data) for m in Stream(replication(), name, PGOUTPUT).until(now(c)) if m.data]
        assert sorted([int(i or "") for i, in copy] + [int(m[3][0]) for m in messages if m[0] == "I"]) == everything


def creation_waits_for_writers_and_can_be_cancelled() -> None:
    c, writer, r = fresh(), shared.connect(), replication()
    writer.query("begin; insert into t values (1); prepare transaction 'x'")
    waits = f"select wait_event_type from pg_stat_activity where pid = {r.pid}"
    r._send(b"Q", b"CREATE_REPLICATION_SLOT s LOGICAL test_decoding\0")
    wait_until(lambda: value(c, waits) == "Lock", "the creation waits")
    r.cancel()
    assert "57014" in refusal(r.read_results) and cells(c, "select from pg_replication_slots") == []
    r._send(b"Q", b"CREATE_REPLICATION_SLOT s LOGICAL test_decoding\0")
    wait_until(lambda: value(c, waits) == "Lock", "the creation waits")
    writer.query("commit prepared 'x'")
    r.read_results()
    writer.query("begin; insert into t values (2); prepare transaction 'y'")
    c.query("insert into t values (3)")
    assert changes(c) == inserted(3)
    writer.query("commit prepared 'y'")
    assert changes(c) == inserted(2)


def each_change_has_its_own_position_and_a_stream_resumes_at_any() -> None:
    c, other, r = fresh(), shared.connect(), replication()
    create(c, plugin="pgoutput")
    other.query("begin; insert into t select generate_series(1, 50)")
    c.query("insert into t select generate_series(51, 100)")
    other.query("update t set v = 'x'; delete from t where id < 30; commit")
    stream = Stream(r, "s", PGOUTPUT)
    messages = stream.until(now(c))
    assert stream.end() == ["COPY 0", "START_REPLICATION"]
    positions = [m.position for m in messages if m.data and m.data[:1] in b"IUD"]
    first, second = [m.position for m in messages if m.data and m.data[:1] == b"C"]
    assert len(set(positions)) == len(positions) == 229
    assert positions[:50] == sorted(positions[:50]) and positions[49] < first
    assert positions[50:] == sorted(positions[50:]) and positions[-1] < second
    for after, expected in ((positions[10], 229), (first, 179), (first + 1, 179),
                            (positions[-1], 179), (second + 1, 0)):
        stream = Stream(r, "s", PGOUTPUT, after)
        assert sum(m.data is not None and m.data[:1] in b"IUD" for m in stream.until(now(c))) == expected
        stream.end()


def acknowledgements_move_the_slot_only_over_what_was_sent() -> None:
    c, r = fresh(), replication(application_name="follower")
    create(c)
    stream = Stream(r, "s", PLAIN)
    c.query("insert into t values (1)")
    commit = stream.until(now(c))[-1].position
    stream.acknowledge(commit)
    wait_until(lambda: lsn(slot(c, "confirmed_flush_lsn")) == commit, "the slot moves")
    shown = "select application_name, state, flush_lsn, sync_state, sent_lsn >= flush_lsn from pg_stat_replication"
    wait_until(lambda: cells(c, shown) == [["follower", "streaming", lsn_text(commit), "async", "t"]], "it is shown")
    assert "55006" in refusal(c.query, "select pg_drop_replication_slot('s')")
    stream.acknowledge(1)
    stream.end()
    assert lsn(slot(c, "confirmed_flush_lsn")) == commit and cells(c, shown) == []
    c.query("insert into t select i, repeat('x', 100000) from generate_series(2, 400) i")
    stream = Stream(r, "s", PLAIN)  # it reads nothing, so the transaction stays unfinished
    stream.acknowledge(1 << 60)
    wait_until(lambda: value(c, "select count(flush_lsn) from pg_stat_replication") == "1", "the server has heard")
    dropper = replication()
    dropper._send(b"Q", b"DROP_REPLICATION_SLOT s WAIT\0")
    assert lsn(slot(c, "confirmed_flush_lsn")) < lsn(value(c, "select last_lsn from rustdb_event_store"))
    r.buffer.close()
    r.sock.close()
    assert dropper.read_results()[0].tag == "DROP_REPLICATION_SLOT"
    assert cells(c, "select from pg_replication_slots") == []


def acknowledging_keepalives_writes_nothing() -> None:
    c = fresh()
    create(c)
    stream = Stream(replication(), "s", PLAIN)
    c.query("insert into t values (1)")
    quiet = [0, 0]  # the position, and how often it has come in a row

    def has_settled() -> bool:
        stream.acknowledge(quiet[0], reply=True)
        while (m := stream.next()).data is not None:
            pass
        quiet[:] = m.position, quiet[1] + 1 if m.position == quiet[0] else 0
        return quiet[1] > 60

    wait_until(has_settled, "the log stops growing")


def a_client_that_does_not_read_costs_no_processor_time() -> None:
    def processor_ticks() -> int:
        fields = pathlib.Path(f"/proc/{shared.process.pid}/stat").read_text(encoding="utf-8").split()
        return int(fields[13]) + int(fields[14])

    def is_quiet() -> bool:
        before = processor_ticks()
        time.sleep(1)
        return processor_ticks() - before < 5

    c = fresh()
    create(c)
    c.query("insert into t select i, repeat('x', 1000) from generate_series(1, 20000) i")  # more than sockets hold
    stream = Stream(replication(), "s", PLAIN)
    wait_until(is_quiet)
    assert len(text_of(stream, c)) == 20000


def a_silent_client_is_asked_and_then_dropped() -> None:
    c = fresh()
    create(c)
    began = time.monotonic()
    stream = Stream(replication(wal_sender_timeout="1500ms"), "s", PLAIN)
    while not stream.next().wants_reply:
        pass
    wait_until(lambda: slot(c, "active") == "f", "the connection ends")
    assert time.monotonic() - began >= 1.5
    wait_until(lambda: "replication timeout" in shared.log(), "the log says why")


def a_stream_follows_its_publication_as_it_was() -> None:
    c = fresh()
    create(c, plugin="pgoutput")
    for sql in ("insert into t values (1, 'é')", "alter publication p set table t where (id > 5)",
                "insert into t values (2), (7)", "alter table t add w float default random()",
                "alter table t alter w type numeric", "alter publication p drop table t", "insert into t values (8)",
                "drop table t"):
        c.query(sql)
    stream = Stream(replication(client_encoding="LATIN1"), "s", PGOUTPUT)
    decoder = Pgoutput()
    messages = [decoder.decode(m.data) for m in stream.until(now(c)) if m.data]
    assert [m[3] for m in messages if m[0] in "IUD"] == [[b"1", b"\xe9"], [b"7", None]]
    c.query("drop publication p; create table t (id int); insert into t values (1)")
    assert "42704" in refusal(stream.until, now(c))


def a_table_that_returns_to_its_publication_is_described_again() -> None:
    c = fresh()
    create(c, plugin="pgoutput")
    stream = Stream(replication(), "s", PGOUTPUT)
    for key, sql in enumerate(("", "alter publication p drop table t; alter publication p add table t")):
        c.query(sql)
        c.query(f"insert into t values ({key})")
        assert [m.data[:1] for m in stream.until(now(c)) if m.data] == [b"B", b"R", b"I", b"C"], sql


def a_dropped_type_does_not_stop_a_binary_stream() -> None:
    c = fresh()
    c.query("create type pair as (a int, b int); alter table t add p pair")
    create(c, plugin="pgoutput")
    c.query("insert into t values (1, 'x', (2, 3))")
    c.query("drop type pair cascade")
    stream, decoder = Stream(replication(), "s", PGOUTPUT.replace(")", ", binary 'on')")), Pgoutput()
    messages = [decoder.decode(m.data) for m in stream.until(now(c)) if m.data]
    assert [m[3] for m in messages if m[0] == "I"] == [[b"\0\0\0\1", b"x", b"(2,3)"]]


def rights_and_policies_hold_for_each_transaction() -> None:
    c = fresh()
    c.query("drop publication if exists shop; drop table if exists orders; drop role if exists follower")
    c.query("create role nobody login; create role follower login replication")
    for sql in ("pg_create_logical_replication_slot('x', 'pgoutput')", "pg_drop_replication_slot('s')",
                "pg_logical_slot_peek_changes('s', null, null)", "pg_replication_slot_advance('s', 'F/0')"):
        assert "42501" in refusal(shared.connect("nobody").query, f"select {sql}")
    f = shared.connect("follower")
    create(f)
    c.query("insert into t values (1)")
    assert "42501: permission denied for table t" in refusal(changes, f)
    c.query("grant select on t to follower")
    assert changes(f) == inserted(1)
    c.query("alter table t enable row level security; create policy small on t using (id < 10)")
    stream = Stream(replication(user="follower", slot_row_security="on"), "s", PLAIN)
    c.query("insert into t values (2, null), (20, null), (30, (select string_agg(md5(i::text), '') "
            "from generate_series(1, 2000) i))")
    c.query("update t set id = 21 where id = 2; update t set id = 3 where id = 30; delete from t where id = 20")
    long = value(c, "select v from t where id = 3")
    assert text_of(stream, c) == [*inserted(2), "table public.t: DELETE: id[integer]:2",
                                  f"table public.t: INSERT: id[integer]:3 v[text]:'{long}'"]
    assert cells(shared.connect("nobody"), "select state, sent_lsn from pg_stat_replication") == [[None, None]]
    c.query("revoke select on t from follower")
    c.query("insert into t values (4)")
    assert "42501" in refusal(stream.until, now(c))
    c.query("drop table t; create table t (id int, v text); grant select on t to follower; insert into t values (5)")
    assert '42501: permission denied for the changes of dropped table "t"' in refusal(changes, f)
    c.query("grant pg_read_all_data to follower; alter role follower bypassrls")
    assert changes(f)[-2:] == inserted(4, 5)
    stream = Stream(replication(user="follower"), "s", PLAIN)
    c.query("alter role follower noreplication")
    c.query("insert into t values (6)")
    assert "42501" in refusal(stream.until, now(c))
    audited = "select statement from rustdb_audit where role = 'follower' and class = 'admin' and object = 's'"
    assert [(line or "").split()[0] for line, in cells(c, audited)] == ["select", *["START_REPLICATION"] * 2]


def a_hidden_row_stops_every_plugin() -> None:
    c = fresh()
    c.query("create role mirror login replication; grant select on t to mirror;"
            "alter table t enable row level security; create policy small on t using (id < 10)")
    plugins = {"test_decoding": PLAIN, "wal2json": "", "pgoutput": PGOUTPUT}
    for plugin in plugins:
        create(c, plugin, plugin)
    mirror = shared.connect("mirror")

    def peek(plugin: str) -> int:
        options = ", 'proto_version', '1', 'publication_names', 'p'" if plugin == "pgoutput" else ""
        return int(value(mirror, "select count(*) from "
                                 f"pg_logical_slot_peek_binary_changes('{plugin}', null, null{options})"))

    c.query("insert into t values (1)")
    assert all(peek(plugin) > 0 for plugin in plugins), "a policy that hides nothing stops nothing"
    c.query("update t set id = 20")
    for plugin, options in plugins.items():
        assert "42501: row-level security hides" in refusal(peek, plugin)
        assert "42501" in refusal(Stream(replication(user="mirror"), plugin, options).until, now(c))
    c.query("alter role mirror bypassrls")
    wait_until(lambda: value(c, "select bool_or(active) from pg_replication_slots") == "f")
    assert value(mirror, "select count(*) from pg_logical_slot_get_changes('test_decoding', null, null) "
                         "where data ~ 'INSERT|UPDATE'") == "2"


def a_dropped_table_keeps_its_last_privileges() -> None:
    c = fresh()
    crowd = [f"crowd{i}" for i in range(20)]  # a long ACL is read in another way
    for role in ("maker", "late", "revoked", "undone", "outsider", "reads_all", *crowd):
        c.query(f"create role {role} login replication")
    c.query("grant pg_readonly to reads_all; create schema own; create table own.t (id int, v text);"
            "alter table own.t owner to maker; grant usage on schema own to maker, late, revoked, undone;"
            f"grant select on own.t to revoked, outsider, {', '.join(crowd)}")
    create(c)
    c.query("insert into own.t values (1)")
    c.query("grant select on own.t to late; revoke select on own.t from revoked")
    c.query("begin; savepoint a; drop table own.t; rollback to a; grant select on own.t to undone; drop table own.t;"
            "rollback")
    c.query("drop schema own cascade")
    for role in ("maker", "late", "reads_all"):
        assert len(changes(shared.connect(role), "peek")) == 1, role
    for role in ("revoked", "undone", "outsider"):
        assert "42501" in refusal(changes, shared.connect(role)), role
    changes(c)
    c.query("alter table t owner to maker, enable row level security; grant select on t to late;"
            "create policy every on t using (true); insert into t values (2); drop table t")
    assert "42501" in refusal(changes, shared.connect("late", slot_row_security="on"))
    assert changes(shared.connect("maker")) == inserted(2)


def a_dropped_root_keeps_the_privileges_on_its_partitions() -> None:
    c = fresh()
    c.query("drop table t; create table t (id int primary key, v text) partition by range (id);"
            "create table t1 partition of t default; alter publication p add table t;"
            "alter publication p set (publish_via_partition_root); create role rooted login replication;"
            "grant select on t to rooted")
    create(c, plugin="pgoutput")
    c.query("insert into t values (1); drop table t")
    stream = Stream(replication(user="rooted"), "s", PGOUTPUT)
    assert [m.data[:1] for m in stream.until(now(c)) if m.data].count(b"I") == 1


def wal2json_sends_changes_without_an_identity() -> None:
    c = fresh()
    c.query("drop table t; create table t (id int, v text); insert into t values (1, 'a')")
    create(c, plugin="wal2json")
    c.query("update t set id = 2; delete from t")
    assert cells(c, "select data::jsonb->>'action', jsonb_path_query_array(data::jsonb, '$.identity[*].value') "
                    "from pg_logical_slot_get_changes('s', null, null, 'format-version', '2', "
                    "'include-transaction', 'off')") == [["U", '[1, "a"]'], ["D", '[2, "a"]']]
    c.query(f"insert into t values (1, {LONG}); delete from t")
    assert "55000" in refusal(c.query, "select pg_logical_slot_get_changes('s', null, null)")


def policies_judge_rows_of_which_values_are_missing() -> None:
    c = fresh()
    c.query("create role tenant login replication; alter table t add n int; grant select on t to tenant")
    c.query(f"insert into t values (1, {LONG}, 0), (20, {LONG}, 0)")
    create(c)
    c.query("update t set n = 1")  # without row-level security, capture leaves v out
    c.query("alter table t alter n type bigint, enable row level security; create policy small on t using (id < 10)")
    tenant = shared.connect("tenant", slot_row_security="on")
    update, = changes(tenant, "peek")
    assert update == "table public.t: UPDATE: id[integer]:1 v[text]:unchanged-toast-datum n[integer]:1"
    for condition in ("v is null", "n = 0", "t::text = ''", "exists (select from (select v) s where s.v is null)",
                      "id in (select length(x) from unnest(array[v]) x)"):
        c.query(f"alter policy small on t using ({condition})")
        assert "72000" in refusal(changes, tenant), condition
    c.query("alter table t disable row level security; alter policy small on t using (id < 10)")
    assert len(changes(tenant)) == 2
    c.query("update t set id = 2 where id = 20; alter table t enable row level security")
    assert "72000" in refusal(changes, tenant), "an insert cannot lack a value"


def the_policies_of_a_root_get_whole_rows_of_its_partitions() -> None:
    c = fresh()
    c.query("drop table t; create table t (id int primary key, v text) partition by range (id);"
            "create table t1 partition of t default; alter publication p add table t;"
            "alter publication p set (publish_via_partition_root); create role lodger login replication;"
            "grant select on t to lodger; alter table t enable row level security;"
            "create policy small on t using (id < 10)")
    c.query(f"insert into t values (20, {LONG})")
    long = value(c, "select v from t").encode()
    create(c, plugin="pgoutput")
    c.query("update t set id = 1; delete from t")
    stream, decoder = Stream(replication(user="lodger", slot_row_security="on"), "s", PGOUTPUT), Pgoutput()
    messages = [decoder.decode(m.data) for m in stream.until(now(c)) if m.data]
    assert [(m[0], m[3]) for m in messages if m[0] in "IUD"] == [("I", [b"1", long]), ("D", [b"1", None])]


def idle_streams_and_feeds_keep_no_large_row() -> None:
    def memory() -> float:
        with urllib.request.urlopen(f"http://{shared.host}:{shared.port}/metrics") as answer:
            return next(float(line.split()[1]) for line in answer if line.startswith(b"rustdb_memory_used_bytes "))
    c, size = fresh(), 16000000
    c.query("alter table t set (history = '1 h')")
    create(c)
    stream, connection = Stream(replication(), "s", PLAIN), web.connect(shared)
    with contextlib.closing(connection):
        connection.request("GET", "/changes?tables=t", headers=web.authorization())
        feed, before = connection.getresponse(), memory()
        c.query(f"insert into t values (1, repeat('x', {size}))")
        assert any(len(line) > size for line in feed) and len(text_of(stream, c)[0]) > size
        wait_until(lambda: memory() < before + size / 2, "the row is freed")
        assert slot(c, "active") == "t", "the stream has not ended by its timeout"


def a_crash_never_moves_a_slot_forward_and_a_backup_has_none() -> None:
    with server.Server(PROGRAM) as s:
        c = fresh(s)
        create(c)
        c.query("select pg_create_logical_replication_slot('passing', 'pgoutput', true)")
        c.query("insert into t values (1)")
        c.query(f"select pg_replication_slot_advance('s', '{lsn_text(now(c))}')")
        c.query("insert into t values (2)")
        s.kill()
        c = s.start().connect()
        c.query("insert into t values (3)")
        assert cells(c, "select slot_name from pg_replication_slots") == [["s"]] and changes(c) == inserted(2, 3)
        Stream(replication(s), "s", PLAIN)
        assert s.stop() == 0
        c = s.start().connect()
        assert changes(c) == []
        folder = tempfile.mkdtemp(prefix="rustdb-test-")
        try:
            subprocess.run([PROGRAM, "backup", "--host", s.host, "--port", str(s.port), "--to", f"{folder}/data"],
                           check=True, capture_output=True)
            with server.Server(PROGRAM, data=folder) as copy:
                assert cells(copy.connect(), "select from pg_replication_slots") == []
        finally:
            shutil.rmtree(folder)
        assert s.stop() == 0
        subprocess.run([PROGRAM, "check", s.data], check=True, capture_output=True)


def a_slot_that_nobody_reads_is_lost_and_says_so() -> None:
    with server.Server(PROGRAM, "--set", "max_event_store_size=1MB") as s:
        c = fresh(s)
        create(c)
        c.query("insert into t select i, (select string_agg(md5(i || '-' || k), '') from generate_series(1, 30) k) "
                "from generate_series(1, 3000) i")
        wait_until(lambda: slot(c, "wal_status") == "lost", "the slot is lost")
        assert "72000" in refusal(changes, c) and "72000" in refusal(Stream, replication(s), "s")
        with urllib.request.urlopen(f"http://{s.host}:{s.port}/metrics") as answer:
            assert b'rustdb_replication_slots{state="lost"} 1' in answer.read()
        c.query("insert into t values (0)")  # it is not captured, so the slot must stay lost
        s.kill()
        c = s.start().connect()
        assert slot(c, "wal_status") == "lost" and "72000" in refusal(changes, c)
        c.query("select pg_drop_replication_slot('s')")


def a_position_inside_a_commit_record_is_past_its_transaction() -> None:
    def commits(after: int, confirms: int = 0) -> list[int]:
        r = replication()
        stream = Stream(r, "s", PGOUTPUT, after)
        found = [int.from_bytes(m.data[2:10], "big") for m in stream.until(now(c)) if m.data and m.data[:1] == b"C"]
        stream.acknowledge(confirms)
        stream.end()
        r.close()
        return found

    c = fresh()
    create(c, plugin="pgoutput")
    create(c, "text")
    for i in range(3):
        c.query(f"insert into t values ({i})")
    first, second, third = commits(0)
    assert commits(first) == [first, second, third] and commits(first + 1, confirms=second + 1) == [second, third]
    assert commits(0) == [third]

    def ids(verb: str, upto: str) -> str:
        return str(value(c, "select string_agg(substring(data from 'integer.:(.)'), '') "
                            f"from pg_logical_slot_{verb}_changes('text', {upto}, null)"))

    assert ids("get", f"'{lsn_text(first)}'") == "None" and ids("get", f"'{lsn_text(first + 1)}'") == "0"
    assert ids("peek", "null") == "12"
    c.query(f"select pg_replication_slot_advance('text', '{lsn_text(second + 1)}')")
    assert ids("get", "null") == "2"


def a_position_is_durable_when_the_client_has_it() -> None:
    with server.Server(PROGRAM) as s:
        c = s.connect()
        c.query("create table t (i int); begin; insert into t select generate_series(1, 100)")
        position = lsn(value(c, "select pg_current_wal_insert_lsn()"))
        s.kill()
        assert lsn(value(s.start().connect(), "select pg_current_wal_flush_lsn()")) >= position


def the_manual_works() -> None:
    manual.run("LOGICAL_REPLICATION.md", shared)


with server.Server(PROGRAM) as shared:
    tap.run(the_manual_works, functions_peek_get_and_advance, bad_requests_name_their_cause,
            a_position_inside_a_commit_record_is_past_its_transaction, a_position_is_durable_when_the_client_has_it,
            slots_are_limited_and_temporary_ones_end,
            a_snapshot_and_its_stream_have_each_row_once, creation_waits_for_writers_and_can_be_cancelled,
            each_change_has_its_own_position_and_a_stream_resumes_at_any,
            acknowledgements_move_the_slot_only_over_what_was_sent, acknowledging_keepalives_writes_nothing,
            a_client_that_does_not_read_costs_no_processor_time,
            a_silent_client_is_asked_and_then_dropped, a_stream_follows_its_publication_as_it_was,
            a_dropped_type_does_not_stop_a_binary_stream, a_function_in_the_select_list_runs_only_for_a_row,
            rights_and_policies_hold_for_each_transaction, policies_judge_rows_of_which_values_are_missing,
            a_hidden_row_stops_every_plugin, a_dropped_table_keeps_its_last_privileges,
            a_dropped_root_keeps_the_privileges_on_its_partitions, wal2json_sends_changes_without_an_identity,
            the_policies_of_a_root_get_whole_rows_of_its_partitions, idle_streams_and_feeds_keep_no_large_row,
            a_crash_never_moves_a_slot_forward_and_a_backup_has_none,
            a_slot_that_nobody_reads_is_lost_and_says_so, a_table_that_returns_to_its_publication_is_described_again)
