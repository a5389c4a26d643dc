"""Notifications, decoded changes and recursive queries that are larger than memory.

    tests/wire/test_spilled_results.py PROGRAM
"""
import os
import pathlib
import sys

import tap
from answers import expect, fails, one
from server import Server

DECODED = "pg_logical_slot_{}_changes('s', null, {}, 'include-xids', '0', 'skip-empty-xacts', '1')"


def open_temporary_files():
    links = []
    for descriptor in pathlib.Path(f"/proc/{server.process.pid}/fd").iterdir():
        try:
            links.append(os.readlink(descriptor))
        except FileNotFoundError:
            pass
    return [link for link in links if "/temp/" in link]


def next_payload(c):
    kind, body = c._receive()
    assert kind == b"A", (kind, body)
    return body[4:].split(b"\0")[1].decode()


def flood(first, last, width=7000):
    return f"select count(pg_notify('c', rpad(g::text, {width}))) from generate_series({first}, {last}) g"


def a_transaction_sends_more_notifications_than_memory_holds():
    sender, listener = server.connect(), server.connect(timeout=120)
    sender.query(flood(1, 6000))
    assert not open_temporary_files(), "nobody listens"
    listener.query("listen c")
    sender.query(f"begin; {flood(1, 6000)}; savepoint s; {flood(20000, 21000)}; rollback to s")
    sender.query(f"{flood(5000, 6500)}; commit")
    sender.query("notify c, '0'")
    assert [int(next_payload(listener)) for _ in range(6501)] == [*range(1, 6501), 0]
    assert not open_temporary_files()
    fails(sender, f"set local temp_file_limit = '20MB'; {flood(1, 6000)}", "53400")
    listener.query("unlisten c")


def a_listener_in_a_transaction_falls_further_behind_than_memory_holds():
    sender, listener = server.connect(), server.connect(timeout=120)
    heard = []
    listener.on_notification = lambda pid, channel, payload: heard.append(int(payload))
    listener.query("listen c")
    listener.query("begin")
    for first in range(0, 6000, 20):
        sender.query(flood(first, first + 19))
    assert 0.004 < float(one(sender, "select pg_notification_queue_usage()")) < 0.006, "42 MB of 8 GB"
    listener.query("commit")
    while len(heard) < 6000:
        heard.append(int(next_payload(listener)))
    assert heard == list(range(6000))
    expect(sender, "select pg_notification_queue_usage()", "0")
    listener.query("unlisten c")


def a_slot_returns_a_transaction_that_is_larger_than_memory():
    c = server.connect()
    c.query("create table t (k int primary key, v text)")
    c.query("select pg_create_logical_replication_slot('s', 'test_decoding')")
    c.query("insert into t select g, repeat('x', case when g <= 350 then 200000 else 100 end) "
            "from generate_series(1, 3000) g")
    c.query("insert into t values (0, 'later')")
    position = "select confirmed_flush_lsn from pg_replication_slots"
    before = one(c, position)
    in_order = "select count(*), sum(length(data)) > 7e7, count(*) filter (where data like 'table public.t: INSERT: " \
               "k[integer]:' || n - 1 || ' %') from {} with ordinality c (lsn, xid, data, n)"
    expect(c, in_order.format(DECODED.format("peek", 1)), "3002|t|3000")
    expect(c, f"select count(*) from {DECODED.format('peek_binary', 'null')}", "3005")
    fails(c, f"set local temp_file_limit = '8MB'; select count(*) from {DECODED.format('get', 'null')}", "53400")
    assert one(c, position) == before
    expect(c, f"select data from {DECODED.format('get', 1)} limit 1", "BEGIN")
    expect(c, f"select count(*) from {DECODED.format('get_binary', 'null')}", "3")
    assert not open_temporary_files()
    c.query("select pg_drop_replication_slot('s')")


def a_recursive_union_finds_its_old_rows_in_files():
    c = server.connect()
    c.query("set work_mem = '64kB'")
    chain = "with recursive r (n) as (select 0 union select m from r, lateral (values (n + 1), (n / 3)) v (m) " \
            "where n < 30000) select count(*), sum(n) from r"
    expect(c, chain, "30001|450015000")
    assert not open_temporary_files()
    # The second step repeats an earlier row, with other bytes for its equal values.
    expect(c, """with recursive r (n, amount, zero, label, path) as (
                     select 1, 1.0, 0::float8, null::text, array[1]
                     union
                     select m, round(m, again), case again when 0 then 0 else '-0'::float8 end,
                            case when m % 3 <> 1 then repeat(md5(m::text), 30) end, array[m]
                     from r, lateral (values (2 * n, 0), (2 * n + 1, 0), (n / 2 + 1, 3)) v (m, again) where m <= 40000)
                 select count(*), count(distinct n), count(label) from r""", "40000|40000|26666")


def a_recursion_keeps_rows_that_grow_after_a_short_first_one():
    expect(server.connect(), """with recursive r (n, v) as (
                                    select 1, 'x' union all select n + 1, repeat('x', 1000000) from r where n < 80)
                                select (select count(*) from r), sum(length(v)) from r""", "80|79000001")


def a_crash_leaves_no_file_of_notifications():
    listener = server.connect()
    listener.query("listen c")
    listener.query("begin")
    server.connect().query(flood(1, 500))
    assert open_temporary_files()
    server.kill()
    server.start()
    assert not list(pathlib.Path(server.data, "temp").iterdir())


with Server(sys.argv[1], "--set", "buffer_pool_size=16MB", "--set", "memory_limit=64MB") as server:
    tap.run(a_transaction_sends_more_notifications_than_memory_holds,
            a_listener_in_a_transaction_falls_further_behind_than_memory_holds,
            a_slot_returns_a_transaction_that_is_larger_than_memory, a_recursive_union_finds_its_old_rows_in_files,
            a_recursion_keeps_rows_that_grow_after_a_short_first_one, a_crash_leaves_no_file_of_notifications)
