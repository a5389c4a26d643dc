"""HTTP/1.1, HTTP/2 and the WebSocket as transports: TLS, malformed and slow clients, floods, bounds, and the stop.

    tests/wire/test_http_transport.py PROGRAM
"""
import concurrent.futures
import json
import pathlib
import re
import signal
import socket
import ssl
import struct
import subprocess
import sys
import time

import h2.connection
import h2.events

import tap
from answers import wait_for_value
import web
from server import Server
from pgwire import PgError

BASIC = web.authorization()["Authorization"]
POST = f"POST /query HTTP/1.1\r\nHost: localhost\r\nAuthorization: {BASIC}\r\n"
ENDLESS = "select repeat('x', 1000) from generate_series(1, 1000000000)"
RUNNING = "select count(*) from pg_stat_activity where application_name = 'http' and state = 'active'"


def dial(to=None):
    return socket.create_connection(((to or server).host, (to or server).port), 60)


def post(sql, more=""):
    return f"{POST}{more}Content-Length: {len(sql)}\r\n\r\n{sql}"


def read_all(sock):
    with sock, sock.makefile("rb") as stream:
        return stream.read()


def statuses(text, to=None):
    sock = dial(to)
    sock.sendall(text.encode())
    return [int(status) for status in re.findall(rb"HTTP/1.1 (\d+)", read_all(sock))]


def until(sql, expected, to=None):
    c = (to or server).connect()
    wait_for_value(lambda: c.query(sql)[0].rows[0][0].decode(), expected)
    c.close()


def resident_mb():
    status = pathlib.Path(f"/proc/{server.process.pid}/status").read_text(encoding="ascii")
    return int(re.search(r"VmRSS:\s*(\d+)", status)[1]) / 1024


def curl(*args, data=None):
    done = subprocess.run(["curl", "-sS", "--noproxy", "*", "-u", "postgres:", *args], input=data, capture_output=True,
                          check=False, timeout=120)
    return done.stdout.decode() if done.returncode == 0 else done.returncode


class Http2:
    def __init__(self, to=None):
        self.sock, self.h2 = dial(to), h2.connection.H2Connection()
        self.bodies, self.statuses, self.ended = {}, {}, set()
        self.h2.initiate_connection()

    def start(self, sql, *more):
        stream = self.h2.get_next_available_stream_id()
        self.h2.send_headers(stream, [(":method", "POST"), (":scheme", "http"), (":authority", "localhost"),
                                      (":path", "/query"), ("authorization", BASIC), *more])
        self.h2.send_data(stream, sql.encode(), end_stream=True)
        return stream

    def send(self):
        self.sock.sendall(self.h2.data_to_send())

    def answer(self, stream, slow_until=0):
        while stream not in self.ended:
            if time.monotonic() < slow_until:
                time.sleep(0.04)
            self.send()
            data = self.sock.recv(65536)
            assert data, "the server has closed the connection"
            for e in self.h2.receive_data(data):
                if isinstance(e, h2.events.ResponseReceived):
                    self.statuses[e.stream_id] = int(dict(e.headers)[b":status"])
                elif isinstance(e, h2.events.DataReceived):
                    self.bodies[e.stream_id] = self.bodies.get(e.stream_id, b"") + e.data
                    self.h2.acknowledge_received_data(e.flow_controlled_length, e.stream_id)
                elif isinstance(e, h2.events.StreamEnded):
                    self.ended.add(e.stream_id)
        return json.loads(self.bodies[stream])


# ---- HTTP/1.1 ----

def requests_follow_each_other_on_a_connection():
    last = post("select 3", "Connection: close\r\n")
    assert statuses(post("select 1") + post("select 1 / 0") + "HEAD /openapi.json HTTP/1.1\r\nHost: x\r\n\r\n"
                    + post("select 2") * 50 + last) == [200, 400] + [200] * 52
    chunked = f"{POST}Transfer-Encoding: chunked\r\n\r\n3;x=y\r\nsel\r\n5\r\nect 1\r\n0\r\nOrigin: null\r\n\r\n"
    sock = dial()
    for byte in (chunked + last).encode():
        sock.sendall(bytes([byte]))
    assert re.findall(rb'"rows":(.*),"tag', read_all(sock)) == [b"[[1]]", b"[[3]]"]
    sock = dial()
    sock.sendall(post("select generate_series(1, 200000)").replace("HTTP/1.1", "HTTP/1.0").encode())
    assert len(json.loads(read_all(sock).split(b"\r\n\r\n")[1])["rows"]) == 200000
    sock = dial()
    sock.sendall(b"GET /openapi.json HTTP/1.0\r\n\r\n")
    sock.shutdown(socket.SHUT_WR)
    assert read_all(sock).startswith(b"HTTP/1.1 200")


def a_cut_answer_without_chunks_ends_with_a_reset():
    late = "select repeat('x', 100), 1 / (50000 - i) from generate_series(1, 50000) i"
    for scheme in ("http", "https"):
        common = ("--http1.0", "--no-alpn", "--cacert", f"{server.data}/server.crt", "-H", "Accept: text/csv",
                  f"{scheme}://localhost:{server.port}/query", "-d")
        assert curl(*common, late) == 56, scheme  # a failure to receive
        assert curl(*common, late.replace("50000 -", "50001 -")).count("\n") == 50001


def a_body_is_asked_for_only_if_it_will_be_read():
    sock = dial()
    sock.sendall(f"{POST}Expect: 100-continue\r\nConnection: close\r\nContent-Length: 8\r\n\r\n".encode())
    assert sock.recv(100) == b"HTTP/1.1 100 Continue\r\n\r\n"
    sock.sendall(b"select 1")
    assert b"[[1]]" in read_all(sock)
    assert statuses(f"{POST}Expect: 100-continue\r\nContent-Length: 99999999999\r\n\r\n") == [413]


def malformed_requests_get_one_answer():
    smuggled = post("select 1")
    for text, status in (("NONSENSE\r\n\r\n", 400), ("GET / HTTP/1.1\r\n\r\n", 400), (f"{POST}A : b\r\n\r\n", 400),
                         (f"{POST}A: b\r\n c\r\n\r\n", 400), (f"{POST}A: b\rc\r\n\r\n", 400),
                         (f"{POST}Content-Length: 1\r\nContent-Length: 2\r\n\r\nab", 400),
                         (f"{POST}Content-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", 400),
                         (f"{POST}Transfer-Encoding: chunked\r\n\r\nzz\r\n", 400),
                         (f"{POST}Host: other\r\nConnection: close\r\n\r\n", 400),
                         (f"{POST}A: {'b' * 1000000}\r\n\r\n", 431), (f"GET /{'a' * 100000} HTTP/1.1\r\n\r\n", 431),
                         (POST + "A: b\r\n" * 20000 + "\r\n", 431)):
        assert statuses(text + smuggled) == [status], text[:120]


def a_request_that_has_begun_to_run_is_not_called_malformed():
    sock = dial()
    sock.sendall(POST.replace("/query", "/query?query=select+pg_sleep(1000)").encode()
                 + b"Transfer-Encoding: chunked\r\n\r\n")
    until(RUNNING, "1")
    sock.sendall(b"zz\r\n")
    assert read_all(sock) == b""  # it might have committed
    until(RUNNING, "0")


def tls_serves_each_protocol_by_alpn():
    url, trusted = f"https://localhost:{server.port}/query", ("--cacert", f"{server.data}/server.crt")
    sql = "select ssl, repeat('x', 3000000) from pg_stat_ssl where pid = pg_backend_pid()"
    for option, version in (("--http2", "2"), ("--http1.1", "1.1"), ("--no-alpn", "1.1")):
        body, used = curl(option, *trusted, "-w", "%{http_version}", "-d", sql, url).split("\n")
        assert used == version and json.loads(body)["rows"] == [[True, "x" * 3000000]]
    context = ssl.create_default_context(cafile=trusted[1])
    assert web.query(server, "select 1", connection=web.connect(server, context)).rows == [[1]]
    assert "[[1]]" in curl("--http2", "-d", "select 1", f"{server.host}:{server.port}/query")  # h2c is passed over
    assert "[[1]]" in curl("--unix-socket", f"{server.folder}/.s.PGSQL.{server.port}", "-d", "select 1",
                           "http://localhost/query")


def a_slow_reader_costs_no_memory():
    before = resident_mb()
    sock, h = dial(), Http2()
    sock.sendall(post(ENDLESS).encode())
    h.start(ENDLESS)
    h.send()
    until(RUNNING, "2")
    received = 0
    while received < 100 << 20:
        received += len(sock.recv(1 << 20))
    assert resident_mb() - before < 60
    server.connect().query("select pg_cancel_backend(pid) from pg_stat_activity where application_name = 'http'")
    until(RUNNING, "0")


# ---- HTTP/2 ----

def streams_do_not_wait_for_each_other():
    h = Http2()
    blocked = h.start("select pg_sleep(1000)")
    streams = [h.start(f"select {i}, repeat('x', {i} * 500)") for i in range(99)]
    assert [h.answer(s)["rows"] for s in streams] == [[[i, "x" * i * 500]] for i in range(99)]
    until(RUNNING, "1")
    h.h2.reset_stream(blocked)
    h.send()
    until(RUNNING, "0")
    assert h.answer(h.start("select 1", ("a", "b" * 40000)))["status"] == 431
    assert h.answer(h.start("select 1"))["rows"] == [[1]]


def http2_carries_large_bodies_and_aborts():
    server.connect().query("create table loaded (a text)")
    url, option = f"{server.host}:{server.port}/query", "--http2-prior-knowledge"
    data = (b"x" * 99 + b"\n") * 50000
    assert "COPY 50000" in curl(option, "--data-binary", "@-", url + "?query=copy+loaded+from+stdin", data=data)
    assert curl(option, "-d", "copy loaded to stdout", url) == data.decode()
    late = "select a, 1 / (50000 - row_number() over ()) from loaded"
    assert curl(option, "-H", "Accept: text/csv", "-d", late, url) == 92  # a stream error


def a_flood_of_resets_ends_only_its_connection():
    h, before = Http2(), resident_mb()
    try:
        for _ in range(300):
            for _ in range(50):
                h.h2.reset_stream(h.start("select pg_sleep(1000)"))
            h.send()
        read_all(h.sock)
    except ConnectionError:
        pass
    until(RUNNING, "0")
    assert resident_mb() - before < 60 and web.query(server, "select 1").rows == [[1]]
    sock = dial()
    sock.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + b"\0\0\0\4\0\0\0\0\0" + b"\xff\xff\xff\1\4\0\0\0\1")
    assert b"\7\0\0\0\0\0\0\0\0\0\0\0\0\6" in read_all(sock)  # GOAWAY with FRAME_SIZE_ERROR


# ---- WebSocket ----

def close_code(ws):
    opcode, payload = ws.next_frame()
    assert opcode == 8 and ws.next_frame()[0] is None
    return struct.unpack("!H", payload[:2])[0]


def a_websocket_is_a_whole_session():
    c = web.websocket(server)
    c.query("listen news; create temp table mine (a text)")
    c.query(f"insert into mine values ('{'y' * 3000000}')")
    assert c.query("select a, generate_series(1, 5) from mine")[0].rows[4] == [b"y" * 3000000, b"5"]
    server.connect().query("notify news, 'hello'")
    kind, body = c._receive()
    assert kind == b"A" and b"hello" in body
    message = b"Q" + struct.pack("!i", 13) + b"select 7\0"
    c.sock.send_frame(2, message[:3], final=False)
    c.sock.send_frame(9, b"ping")
    assert c.sock.next_frame() == (10, b"ping")
    c.sock.send_frame(0, message[3:])
    assert [c._receive()[0] for _ in range(4)] == [b"T", b"D", b"C", b"Z"]
    c.sock.send_frame(8, struct.pack("!H", 1000))
    assert close_code(c.sock) == 1000


def answers_leave_before_a_terminate_that_came_with_them():
    start, sql = b"\0\3\0\0user\0postgres\0\0", b"create table farewell as select 1\0"
    ws = web.WebSocket(server)
    ws.sendall(struct.pack("!i", len(start) + 4) + start + b"Q" + struct.pack("!i", len(sql) + 4) + sql + b"X\0\0\0\4")
    assert b"SELECT 1" in ws.readall()


def bad_frames_and_upgrades_are_refused():
    for frame, code in ((b"\x81\x81\0\0\0\0a", 1003), (b"\x82\x01a", 1002), (b"\x83\x80\0\0\0\0", 1002),
                        (b"\x82\xff" + struct.pack("!Q", 1 << 40) + b"\0" * 5, 1009)):
        ws = web.WebSocket(server)
        ws.sock.sendall(frame)
        assert close_code(ws) == code, frame
    for headers, status in (({"Origin": "http://127.0.0.1:1"}, 403), ({"Sec-WebSocket-Version": "8"}, 426),
                            ({"Sec-WebSocket-Key": "short"}, 400)):
        try:
            raise AssertionError(web.WebSocket(server, headers))
        except web.Refused as refused:
            assert refused.args == (status,)
    try:
        raise AssertionError(web.websocket(server, headers={"Host": "rebound.example"}))
    except PgError as e:
        assert e.sqlstate.startswith("28")


# ---- limits and the stop ----

def silent_clients_are_dropped():
    with Server(sys.argv[1], "--set", "authentication_timeout=1", "--set", "protocols=postgres,http") as s:
        reader, h = dial(s), Http2(s)
        reader.sendall(post(ENDLESS).encode())
        h.send()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            slow = [pool.submit(statuses, text, s) for text in (POST, post("select 1")[:-3], post("select 1"))]
            assert web.query(s, "select pg_sleep(2.5)").status == 200
            assert [f.result() for f in slow] == [[408], [408], [200]]
        until(RUNNING, "0", s)
        assert read_all(h.sock)
        try:
            raise AssertionError(web.WebSocket(s))
        except web.Refused as refused:
            assert refused.args == (403,)


def a_long_row_may_take_longer_than_the_timeout():
    with Server(sys.argv[1], "--set", "authentication_timeout=2") as s:
        h = Http2(s)
        answer = h.answer(h.start("select repeat('x', case i when 1 then 6000000 else 200000 end) "
                                  "from generate_series(1, 4) i"), slow_until=time.monotonic() + 3)
        assert answer.get("tag") == "SELECT 4", answer.get("error")


def a_stop_lets_running_requests_finish():
    idle, h, ws = web.connect(server), Http2(), web.websocket(server)
    assert web.query(server, "select 1", connection=idle).status == 200
    holder = server.connect()  # the stop ends this idle session, and only then can the request finish
    holder.query("select pg_advisory_lock(1)")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        running = pool.submit(web.query, server, "insert into loaded select 'last' from pg_advisory_xact_lock(1)")
        until(RUNNING, "1")
        server.process.send_signal(signal.SIGTERM)
        assert running.result().json()["tag"] == "INSERT 0 1"
    assert server.stop() == 0, server.log()[-2000:]
    h.sock.close()
    ws.sock.close()


with Server(sys.argv[1], "--tls") as server:
    tap.run(
        requests_follow_each_other_on_a_connection,
        a_cut_answer_without_chunks_ends_with_a_reset,
        a_body_is_asked_for_only_if_it_will_be_read,
        malformed_requests_get_one_answer,
        a_request_that_has_begun_to_run_is_not_called_malformed,
        tls_serves_each_protocol_by_alpn,
        a_slow_reader_costs_no_memory,
        streams_do_not_wait_for_each_other,
        http2_carries_large_bodies_and_aborts,
        a_flood_of_resets_ends_only_its_connection,
        a_websocket_is_a_whole_session,
        answers_leave_before_a_terminate_that_came_with_them,
        bad_frames_and_upgrades_are_refused,
        silent_clients_are_dropped,
        a_long_row_may_take_longer_than_the_timeout,
        a_stop_lets_running_requests_finish,
    )
