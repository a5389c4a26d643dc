"""Interrupts that find a session parked in the server: idle, waiting for COPY data, or sending to a client that does not read.

    tests/wire/test_interrupts.py PROGRAM

No case depends on how long anything takes: each waits for a state in pg_stat_activity or pg_locks, and a timeout that comes before the session
is parked has the same outcome. tests/unit/session/test_interrupt_states.c has the states inside the engine.
"""
import os
import pathlib
import struct
import sys

import server
import tap
from answers import wait_until
from pgwire import Connection, PgError

ENDLESS = "select repeat('x', 1000) from generate_series(1, 2000) a, generate_series(1, 2000) b"


def message(kind, body=b""):
    return kind + struct.pack("!i", len(body) + 4) + body


def query(sql):
    return message(b"Q", sql.encode() + b"\0")


def bound(sql):
    return message(b"P", b"\0" + sql.encode() + b"\0\0\0") + message(b"B", bytes(8)) + message(b"D", b"P\0")


def execute(rows=0):
    return message(b"E", b"\0" + struct.pack("!i", rows))


SYNC, FLUSH = message(b"S"), message(b"H")
# What is sent, and the wait event that it leads to.
IN_A_STATEMENT = [
    (query(ENDLESS), "ClientWrite"),
    (query(f"copy ({ENDLESS}) to stdout"), "ClientWrite"),
    (query(f"declare c cursor for {ENDLESS}; fetch 5000 from c"), "ClientWrite"),
    (query("select repeat('x', 1000), i from generate_series(1, 5000) i order by i desc"), "ClientWrite"),  # from spill files
    (bound(ENDLESS) + execute(1) + execute() + SYNC, "ClientWrite"),
    (query("copy t from stdin") + message(b"d", b"1\n2"), "ClientRead"),
]
AMONG_STATEMENTS = [
    (query("select repeat('x', 100000);" * 50), "ClientWrite"),
    ((bound("select repeat('x', 100000)") + execute()) * 50 + SYNC, "ClientWrite"),
]
BETWEEN_REQUESTS = [(b"", "ClientRead"), (bound(ENDLESS) + execute(1) + FLUSH, "ClientRead")]


def one(sql):
    return admin.query(sql)[0].rows[0][0]


def until(sql):
    wait_until(lambda: one(sql) == b"t", sql)


def spill_files():
    found = []
    for fd in pathlib.Path(f"/proc/{s.process.pid}/fd").iterdir():
        try:
            found.append(os.readlink(fd))
        except FileNotFoundError:
            pass
    return [name for name in found if name.startswith(f"{s.data}/temp/")]


def writer():
    """On the Unix socket, whose buffer is small and does not grow."""
    c = Connection(host=s.folder, port=s.port, timeout=60, work_mem="64kB")
    c.query("begin; insert into t values (0)")
    return c


def parked(messages, event, state="active"):
    c = writer()
    c.sock.sendall(messages)
    until(f"select wait_event = '{event}' and state = '{state}' from pg_stat_activity where pid = {c.pid}")
    return c


def timed(setting, messages):
    c = writer()
    c.sock.sendall(query(f"set local {setting} = 100") + messages)
    return c


def lets_go(c):
    """Before its client reads anything."""
    until(f"select count(*) = 0 from pg_locks where pid = {c.pid}")
    assert one("select count(*) from t") == b"0"
    assert not spill_files()


def error_of(c):
    try:
        while True:
            c.read_results()
    except PgError as e:
        return str(e)
    except ConnectionError:
        return "closed"


def goes_on(c, error):
    lets_go(c)
    got = error_of(c)
    assert (got, c.status) == (error, "E"), (got, c.status)
    assert c.query("rollback; select 1")[1].rows == [[b"1"]]
    c.close()


def is_gone(c, error, last_word_is_sure):
    lets_go(c)
    until(f"select count(*) = 0 from pg_stat_activity where pid = {c.pid}")
    got = error_of(c)
    assert got == error or (got == "closed" and not last_word_is_sure), got
    c.drop()


def cancel_requests():
    for state in IN_A_STATEMENT + AMONG_STATEMENTS:
        for cancel in (Connection.cancel, lambda c: one(f"select pg_cancel_backend({c.pid})")):
            c = parked(*state)
            assert b"order by" not in state[0] or spill_files()
            cancel(c)
            goes_on(c, "ERROR 57014: canceling statement due to user request")


def statement_timeout():
    for messages, _ in IN_A_STATEMENT:
        goes_on(timed("statement_timeout", messages), "ERROR 57014: canceling statement due to statement timeout")


def transaction_timeout():
    for messages, _ in IN_A_STATEMENT + AMONG_STATEMENTS + BETWEEN_REQUESTS:
        is_gone(timed("transaction_timeout", messages), "FATAL 25P04: terminating connection due to transaction timeout", not messages)


def termination():
    for state in IN_A_STATEMENT + AMONG_STATEMENTS + [(*state, "idle in transaction") for state in BETWEEN_REQUESTS]:
        c = parked(*state)
        assert one(f"select pg_terminate_backend({c.pid}, 60000)") == b"t"
        admin.query("begin; lock t nowait; commit")
        is_gone(c, "FATAL 57P01: terminating connection due to administrator command", not state[0])


def cancel_requests_do_not_put_off_idle_timeouts():
    for sql, error in (("set idle_in_transaction_session_timeout = 100", "25P03: terminating connection due to idle-in-transaction timeout"),
                       ("rollback; set idle_session_timeout = 100", "57P05: terminating connection due to idle-session timeout")):
        c = writer()
        c.query(sql)
        until(f"select not pg_cancel_backend({c.pid})")
        is_gone(c, "FATAL " + error, True)


def nothing_is_cancelled_between_requests():
    c = writer()
    c.sock.sendall(bound("select 1") + FLUSH)
    c.buffer.peek(1)
    c.cancel()
    c.sock.sendall(execute() + SYNC)
    assert c.read_results()[0].rows == [[b"1"]]
    c.cancel()
    c.query("select 1; rollback")
    c.close()


def the_statement_timeout_ends_before_the_deferred_checks():
    admin.query("create table slow (a int); create function nap() returns trigger language plpgsql as"
                " 'begin perform pg_sleep(2.1); return null; end';"
                "create constraint trigger nap after insert on slow initially deferred for each row execute function nap()")
    c = s.connect()
    c.query("begin; insert into slow values (1); set statement_timeout = '2s'")
    c.query("commit")
    assert one("select count(*) from slow") == b"1"
    c.close()


with server.Server(sys.argv[1]) as s:
    admin = s.connect()
    admin.query("create table t (a int)")
    tap.run(cancel_requests, statement_timeout, transaction_timeout, termination, cancel_requests_do_not_put_off_idle_timeouts,
            nothing_is_cancelled_between_requests, the_statement_timeout_ends_before_the_deferred_checks)
