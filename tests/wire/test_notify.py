"""Notifications between connections: idle ones, stalled ones, many at once, and the shell.

    tests/wire/test_notify.py PROGRAM
"""
import concurrent.futures
import re
import subprocess
import sys

import tap
from server import Server


def listener(*channels, **options):
    c = server.connect(timeout=60, **options)
    c.query("; ".join(f"LISTEN {name}" for name in channels))
    return c


def next_payload(c):
    """Sends nothing."""
    kind, body = c._receive()
    assert kind == b"A", (kind, body)
    return body[4:].split(b"\0")[1].decode()


def usage(c):
    return float(c.query("SELECT pg_notification_queue_usage()")[0].rows[0][0])


def databases_do_not_hear_each_other():
    server.connect().query("CREATE DATABASE other")
    here, there = listener("d"), listener("d", database="other")
    server.connect().query("NOTIFY d, 'here'")
    server.connect(database="other").query("NOTIFY d, 'there'")
    assert (next_payload(here), next_payload(there)) == ("here", "there")


def all_listeners_hear_the_order_of_the_commits():
    """A counter's row lock tells the order of those who count; others write nothing, and listeners come and go."""
    senders, rounds = 6, 100
    server.connect().query("CREATE TABLE counter AS SELECT 0 AS n")

    def send(k):
        c = server.connect()
        for i in range(rounds):
            c.query(f"UPDATE counter SET n = n + 1 RETURNING pg_notify('c{k % 3}', n::text)")
            c.query(f"NOTIFY c{i % 3}, '{k}/{i}'; {'UN' * (i % 2)}LISTEN c0")

    def hear(c):
        heard, reader = [], server.connect()
        while len(heard) < 2 * senders * rounds:
            heard.append(next_payload(c))
            assert not heard[-1].isdigit() or int(reader.query("TABLE counter")[0].rows[0][0]) >= int(heard[-1])
        return heard

    with concurrent.futures.ThreadPoolExecutor(senders + 2) as pool:
        hearing = [pool.submit(hear, listener("c0", "c1", "c2")) for _ in range(2)]
        list(pool.map(send, range(senders)))
        first, second = (h.result() for h in hearing)
    assert first == second
    assert [int(p) for p in first if p.isdigit()] == list(range(1, senders * rounds + 1))


def a_listener_that_does_not_read_loses_nothing():
    stalled, sender, sent = listener("big"), server.connect(), 0
    flood = "SELECT pg_notify('big', rpad(i::text, 7000)) FROM generate_series({0}, {0} + 19) i"
    while usage(sender) * 8 * 1024 < 4:  # megabytes
        sender.query(flood.format(sent))
        sent += 20
        assert sent < 20000, "more than the socket can hold"
    assert [int(next_payload(stalled)) for _ in range(sent)] == list(range(sent))
    assert usage(sender) == 0


def a_listener_in_a_transaction_holds_only_its_own_channels():
    busy, sender = listener("rare"), listener("frequent")
    busy.query("BEGIN")
    sender.query("NOTIFY rare")
    for _ in range(10):
        sender.query("SELECT pg_notify('frequent', rpad(i::text, 7000)) FROM generate_series(1, 50) i")
    assert 0 < usage(sender) < 1e-7
    busy.query("UNLISTEN rare; COMMIT")
    assert usage(sender) == 0


def notifications_do_not_keep_an_idle_session_alive():
    idle, sender = listener("tick"), server.connect()
    idle.query("SET idle_session_timeout = 200")
    kind = b"A"
    while kind == b"A":
        sender.query("NOTIFY tick; SELECT pg_sleep(0.01)")
        kind, body = idle._receive()
    assert b"57P05" in body


def the_shell_prints_them_as_psql_does():
    for place in (["-h", server.host, "-p", str(server.port), "-U", "postgres"], ["--data", server.folder + "/own"]):
        shown = subprocess.run([server.program, "shell", *place], input="LISTEN s;\nNOTIFY s;\nNOTIFY s, 'x';\n",
                               capture_output=True, text=True, check=True).stdout
        assert re.sub(r"\d+", "N", shown).splitlines() == [
            "LISTEN", "NOTIFY", 'Asynchronous notification "s" received from server process with PID N.',
            "NOTIFY", 'Asynchronous notification "s" with payload "x" received from server process with PID N.'], shown


with Server(sys.argv[1], "--set", "notify_queue_memory=1MB") as server:
    tap.run(databases_do_not_hear_each_other, all_listeners_hear_the_order_of_the_commits,
            a_listener_that_does_not_read_loses_nothing, a_listener_in_a_transaction_holds_only_its_own_channels,
            notifications_do_not_keep_an_idle_session_alive, the_shell_prints_them_as_psql_does)
