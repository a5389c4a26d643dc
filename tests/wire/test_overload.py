"""A server without room: probes are answered, and every client that is refused gets an error.

    tests/wire/test_overload.py PROGRAM
"""
import collections
import contextlib
import socket
import struct
import sys
import time

import grpc_client
import tap
import web
from answers import wait_until
from pgwire import PgError
from server import Server

CONNECTIONS, TASKS = 2 * 5 + 64, 2 * 5 + 1024  # at max_connections = 5
HEADERS, SETTINGS, PING = 1, 4, 6


@contextlib.contextmanager
def small_server(*options):
    with Server(sys.argv[1], "--set", "max_connections=5", "--set", "connection_queue_timeout=1h", *options) as s, \
            contextlib.ExitStack() as stack:
        s.dial = lambda: stack.enter_context(socket.create_connection((s.host, s.port), 60))
        yield s


def frame(kind, flags, stream, payload=b""):
    return struct.pack(">I", len(payload))[1:] + struct.pack(">BBI", kind, flags, stream) + payload


def begin_requests(s, path, is_complete, **fields):
    """100 requests on each of so many HTTP/2 connections that they would take all tasks."""
    fields = {":method": "POST", ":scheme": "http", ":authority": "localhost", ":path": path, **fields}
    head = b"".join(bytes([0, len(k)]) + k.encode() + bytes([len(v)]) + v.encode() for k, v in fields.items())
    for _ in range(TASKS // 100 + 8):
        sock, seen = s.dial(), b""
        sock.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0)
                     + b"".join(frame(HEADERS, 4 | is_complete, 2 * i + 1, head) for i in range(100))
                     + frame(PING, 0, 0, b"finished"))
        while b"finished" not in seen:
            seen += sock.recv(65536)


def probes_answer(s):
    for path in ("/health", "/ready", "/metrics"):
        assert web.request(s, "GET", path, user=None).status == 200, path
    with grpc_client.Client(s, user=None) as c:
        asked = grpc_client.message_type("grpc.health.v1.HealthCheckRequest")()
        assert c.call("grpc.health.v1.Health.Check", asked)[0].status == 1


def login_state(s):
    try:
        s.connect().close()
        return ""
    except PgError as e:
        return e.sqlstate


def calls_without_a_login_have_a_small_share():
    with small_server() as s:
        begin_requests(s, "/grpc.health.v1.Health/Check", False, **{"content-type": "application/grpc"})
        wait_until(lambda: web.query(s, "select 1").status == 200)
        probes_answer(s)


def a_refused_login_waits_without_a_task():
    with small_server() as s:
        begin_requests(s, "/query", True)
        assert web.query(s, "select 1").status == 200
        began = time.monotonic()
        assert web.query(s, "select 1", user="nobody").status == 401 and time.monotonic() - began >= 0.25


def probes_pass_a_backlog_of_requests():
    with small_server() as s:
        held = [s.connect() for _ in range(4)]
        wait_until(lambda: login_state(s) == "")
        wait_until(lambda: "rustdb_active_connections 4" in web.request(s, "GET", "/metrics").body.decode())
        held.append(s.connect())
        begin_requests(s, "/query", True, authorization=web.authorization()["Authorization"])
        assert web.query(s, "select 1").sqlstate == "53300"
        probes_answer(s)


def probes_and_cancel_requests_pass_silent_clients():
    with small_server() as s:
        busy = s.connect()
        busy.send_query("select pg_sleep(600)")
        silent = [s.dial() for _ in range(CONNECTIONS + 300)]
        assert b"53300" in silent[CONNECTIONS + 5].recv(100)  # it has given way to a newer one
        probes_answer(s)
        assert login_state(s) == web.query(s, "select 1").sqlstate == "53300"
        busy.cancel()
        with contextlib.suppress(PgError):
            busy.read_results()
        waiting = web.connect(s)
        assert web.query(s, "select 1", connection=waiting).sqlstate == "53300"
        for sock in silent:
            sock.close()
        wait_until(lambda: web.query(s, "select 1", connection=waiting).status == 200)


def without_memory_every_client_gets_an_error():
    with Server(sys.argv[1], "--set", "buffer_pool_size=16MB", "--set", "memory_limit=64MB") as s:
        outcomes, kept = collections.Counter(), []
        for _ in range(250):
            try:
                kept.append(s.connect())
                kept[-1].sock.sendall(b"Q" + struct.pack("!i", 2 << 20) + b"select '" + b"x" * (1 << 20))
            except PgError as e:
                outcomes[e.sqlstate] += 1
        for _ in range(300):  # these take the memory that is left for telling clients
            kept.append(socket.create_connection((s.host, s.port), 60))
            kept[-1].sendall(struct.pack("!ii", 9000, 196608))
        for _ in range(20):
            outcomes[login_state(s)] += 1
        assert set(outcomes) <= {"", "53200"} and outcomes["53200"] > 20, outcomes
        for c in kept:
            c.close()
        wait_until(lambda: login_state(s) == "")


tap.run(calls_without_a_login_have_a_small_share, a_refused_login_waits_without_a_task,
        probes_pass_a_backlog_of_requests, probes_and_cancel_requests_pass_silent_clients,
        without_memory_every_client_gets_an_error)
