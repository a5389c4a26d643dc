"""A finished reply is never held behind a later statement of its connection, and fast statements are answered together.

    tests/wire/test_pipelining.py PROGRAM

In each case the later statement would last for hours. The client ends it only when it has the earlier reply.
"""
import contextlib
import http.client
import socket
import ssl
import struct
import sys

import cluster
import grpc_client
import shards
import tap
import web
from pgwire import Connection, PgError
from server import Server

PROGRAM = sys.argv[1]
PATIENCE_SECONDS = 60
SCHEMA = """create table account as select 1 as balance; create table entry (n int); create table migrated (n int);
    create table checked (n int);
    create function wait() returns trigger language plpgsql as $$ begin perform pg_sleep(36000); end $$;
    create constraint trigger late after insert on checked initially deferred for each row execute function wait()"""
WAITS_FOR_ROW = "update account set balance = 3"
COMPUTES = "do $$ begin loop end loop; end $$"
SLOW = [WAITS_FOR_ROW, "select from migrated", "select pg_advisory_lock(1)", "select pg_sleep(36000)", COMPUTES,
        "insert into checked values (1)"]  # the second waits in Parse, and the last in Sync


def message(kind, body=b""):
    return kind + struct.pack("!i", len(body) + 4) + body


def simple(sql):
    return message(b"Q", sql.encode() + b"\0")


def unsynced(sql):
    return (message(b"P", b"\0" + sql.encode() + bytes(3)) + message(b"B", bytes(8)) + message(b"D", b"P\0") +
            message(b"E", bytes(5)))


def extended(sql):
    return unsynced(sql) + message(b"S")


def patient(c):
    (c.sock if isinstance(c.sock, socket.socket) else c.sock.sock).settimeout(PATIENCE_SECONDS)
    return c


class Encrypted(Connection):
    def __init__(self, node):
        plain = socket.create_connection((node.host, node.port))
        plain.sendall(struct.pack("!ii", 8, 80877103))
        assert plain.recv(1) == b"S"
        context = ssl.create_default_context(cafile=f"{node.data}/server.crt")
        self.sock = context.wrap_socket(plain, server_hostname="localhost")
        self.buffer, self.parameters = self.sock.makefile("rb"), {}
        self.on_notice = self.on_notification = None
        self.sock.sendall(message(b"", struct.pack("!i", 196608) + b"user\0postgres\0\0"))
        self._startup()


@contextlib.contextmanager
def locks_held(node):
    """Gives a connection for cancelling."""
    holder = node.connect()
    holder.query("begin; update account set balance = 2; lock migrated; select pg_advisory_lock(1)")
    try:
        yield holder
    finally:
        holder.query("rollback; select pg_advisory_unlock(1)")
        holder.close()


def state_of(c):
    try:
        c.read_results()
    except PgError as e:
        return e.sqlstate
    return ""


def cancel(c, through=None):
    """The statement has begun, because the reply before it was sent only for that reason."""
    if through is None:
        c.cancel()
    else:
        through.query(f"select pg_cancel_backend({c.pid})")
    assert state_of(c) == "57014"


def gets_replies(c, slow, form=extended, through=None):
    """Of a query, of a commit, which waits for the WAL, and of an error."""
    for first, state in ("select 1", ""), ("insert into entry values (1)", ""), ("select 1 / 0", "22012"):
        patient(c).sock.sendall(form(first) + form(slow))
        assert state_of(c) == state, (first, slow)
        cancel(c, through)


def behind_every_kind_of_slow_statement():
    with locks_held(server):
        for form in simple, extended:
            for slow in SLOW:
                gets_replies(server.connect(), slow, form)


def behind_values_that_are_computed_without_a_pause():
    with Server(PROGRAM) as own:
        c = patient(own.connect())
        c.query("create extension pgcrypto")
        c.sock.sendall(extended("create table t ()") +
                       extended("select max(crypt('a', gen_salt('bf', 16))) from generate_series(1, 100000)"))
        assert state_of(c) == ""
        assert own.connect().query(f"select state from pg_stat_activity where pid = {c.pid}")[0].rows == [[b"active"]]
        own.kill()


def after_flush_and_after_the_login():
    with locks_held(server):
        c = patient(server.connect())
        c.sock.sendall(unsynced("select 1") + message(b"H") + extended(WAITS_FOR_ROW))
        assert [c._receive()[0] for _ in range(5)] == [b"1", b"2", b"T", b"D", b"C"]
        cancel(c)
        c.drop()
        c.sock = socket.create_connection((server.host, server.port), PATIENCE_SECONDS)
        c.buffer = c.sock.makefile("rb")
        c.sock.sendall(message(b"", struct.pack("!i", 196608) + b"user\0postgres\0\0") + simple(WAITS_FOR_ROW))
        c._startup()
        cancel(c)


def a_tag_does_not_leave_before_its_commit():
    c = patient(server.connect())
    c.sock.sendall(extended("select 1") + extended("insert into checked values (1)"))
    assert state_of(c) == ""
    c.sock.settimeout(0)
    assert not c.buffer.peek(1)
    cancel(patient(c))


def a_reply_that_arrives_while_the_next_statement_runs():
    """The first statement ends while its client waits, and when the server has long been without other work."""
    c = patient(server.connect())
    c.sock.sendall(extended("select pg_sleep(2)") + extended("select pg_sleep(36000)"))
    assert state_of(c) == ""
    cancel(c)


def with_notices_between():
    c, notices = patient(server.connect()), []
    c.on_notice = notices.append
    loud = "do $$ begin for i in 1 .. 50 loop raise notice '%', i; perform pg_sleep(0.001); end loop; end $$"
    c.sock.sendall(extended("insert into entry values (1)") + extended(loud) + extended(COMPUTES))
    assert state_of(c) == "" and not notices
    assert state_of(c) == "" and len(notices) == 50
    cancel(c)


def over_tls_and_a_websocket():
    with locks_held(server) as holder:
        for slow in WAITS_FOR_ROW, COMPUTES:
            gets_replies(Encrypted(server), slow, through=holder)
            gets_replies(web.websocket(server), slow, through=holder)


def a_reply_that_has_filled_the_socket():
    """The client reads nothing until the later statement waits. The sizes lie around that of the sockets' buffers."""
    local = Connection(host=server.folder, port=server.port)
    with locks_held(server) as holder:
        over_tcp = range(600, 9000, 700)
        for c, sizes in (local, [600]), (Encrypted(server), over_tcp), (web.websocket(server), over_tcp):
            waits = f"select wait_event from pg_stat_activity where pid = {c.pid} and state = 'active'"
            for kilobytes in sizes:
                query = f"select repeat(chr(65 + n % 26), 100000) from generate_series(1, {kilobytes // 100}) n"
                patient(c).sock.sendall(extended(query) + extended(WAITS_FOR_ROW))
                cluster.wait_until(lambda waits=waits: any(row[0] for row in admin.query(waits)[0].rows), "a wait")
                rows = c.read_results()[0].rows
                assert rows == [[bytes([65 + n % 26]) * 100000] for n in range(1, kilobytes // 100 + 1)]
                cluster.wait_until(lambda: admin.query("select from pg_locks where not granted")[0].rows, "the lock")
                cancel(c, holder)


def the_error_of_a_copy_does_not_wait_for_more_rows():
    admin.query("create table strict (n int primary key)")
    rows = b"".join(b"%d\n" % n for n in range(1, 50000))  # enough for several threads
    binary = b"PGCOPY\n\xff\r\n" + bytes(9) + struct.pack("!hi", 1, -1)
    for options, data, state in ("", b"\\N\n", "23502"), ("", rows + b"1\n2", "23505"), ("binary", binary, "23502"):
        c = patient(server.connect())
        c.sock.sendall(simple(f"copy strict from stdin {options}") + message(b"d", data))
        assert c._receive()[0] == b"G" and state_of(c) == state
    c.sock.sendall(simple("copy strict from stdin") + message(b"d", rows + b"5000"))
    progress = "select from pg_stat_progress_copy where tuples_processed = 49999"
    cluster.wait_until(lambda: admin.query(progress)[0].rows, "the rows before the incomplete line")
    c.sock.sendall(message(b"d", b"0\n" + b"".join(b"%d\n" % n for n in range(50001, 100001))) + message(b"c"))
    assert c._receive()[0] == b"G" and c.read_results()[0].tag == "COPY 100000"


def fast_statements_share_their_writes():
    """A pipeline of many statements comes back in far fewer segments, however slow the machine is."""
    count, segments_in = 2000, struct.Struct("=140xI")  # tcpi_segs_in of struct tcp_info
    c = patient(server.connect())
    c.sock.sendall(message(b"P", b"s\0select 1" + bytes(3)) +
                   count * (message(b"B", b"\0s" + bytes(7)) + message(b"E", bytes(5)) + message(b"S")))
    for _ in range(count):
        while c._receive()[0] != b"Z":
            pass
    assert segments_in.unpack(c.sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, segments_in.size))[0] < count // 4


def commits_and_slow_statements_in_turn_lose_nothing():
    clients = [patient(c) for c in (server.connect(), Encrypted(server), web.websocket(server))]
    for c in clients:
        c.sock.sendall(b"".join(extended(f"insert into entry values ({n}) returning n") +
                                extended("select pg_sleep(0.002)") for n in range(150)))
    for c in clients:
        for n in range(150):
            assert c.read_results()[0].rows == [[b"%d" % n]]
            assert state_of(c) == ""


def over_http_1():
    def request(sql):
        login = web.authorization()["Authorization"]
        return (f"POST /query HTTP/1.1\r\nhost: localhost\r\nauthorization: {login}\r\n"
                f"content-length: {len(sql)}\r\n\r\n{sql}").encode()

    with locks_held(server):
        for slow in WAITS_FOR_ROW, COMPUTES:
            with socket.create_connection((server.host, server.port), PATIENCE_SECONDS) as s:
                s.sendall(request("insert into entry values (1) returning 'first'") + request(slow))
                answer = http.client.HTTPResponse(s)
                answer.begin()
                assert answer.status == 200 and b"first" in answer.read()
                answer.close()


def over_http_2_and_grpc():
    with locks_held(server), grpc_client.Client(server) as client:
        for slow in WAITS_FOR_ROW, COMPUTES:
            before, fast, after = (client.start("rustdb.v1.Database.Execute", grpc_client.request(sql))
                                   for sql in (slow, "insert into entry values (1)", slow))
            fast.result()
            assert before.cancel() and after.cancel()


def behind_a_wait_for_another_group():
    with shards.Shards(PROGRAM) as own:
        holder = own.connect()
        holder.query(SCHEMA + "; create table spread (k int primary key) with (distributed_by = 'k')")
        holder.query("insert into spread select generate_series(1, 30)")
        holder.query("begin; select from spread for update")
        for key in range(1, 9):
            gets_replies(own.connect(), f"delete from spread where k = {key}")
        holder.close()


def on_every_node_of_a_cluster():
    with cluster.Cluster(PROGRAM, size=2) as nodes:
        leader, follower = nodes.leader(), nodes.followers()[0]
        leader.connect().query(SCHEMA)
        with locks_held(leader) as holder:
            for slow in WAITS_FOR_ROW, COMPUTES:
                gets_replies(leader.connect(), slow)
                gets_replies(follower.connect(), slow, through=holder)
        c = patient(follower.connect(cluster_route="replica"))
        c.sock.sendall(extended("select 1") + extended(COMPUTES))
        assert state_of(c) == ""
        cancel(c)


with Server(PROGRAM, "--tls", "--set", "run_tokens=1") as server:
    admin = server.connect()
    admin.query(SCHEMA)
    tap.run(behind_every_kind_of_slow_statement, behind_values_that_are_computed_without_a_pause,
            after_flush_and_after_the_login, a_tag_does_not_leave_before_its_commit,
            a_reply_that_arrives_while_the_next_statement_runs, with_notices_between, over_tls_and_a_websocket,
            a_reply_that_has_filled_the_socket, the_error_of_a_copy_does_not_wait_for_more_rows,
            fast_statements_share_their_writes,
            commits_and_slow_statements_in_turn_lose_nothing, over_http_1, over_http_2_and_grpc,
            behind_a_wait_for_another_group, on_every_node_of_a_cluster)
