"""gRPC with grpcio, and with raw HTTP/2 for what no client sends.

    tests/wire/test_grpc.py PROGRAM
"""
import collections
import itertools
import pathlib
import queue
import re
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import time

import grpc
import h2.connection
import h2.events
from google.protobuf import descriptor_pb2

import tap
from answers import wait_for_value
import web
from grpc_client import (Client, Code, Failure, QueryRequest, QueryResponse, message_type, request,
                         result_of)
from server import Server

ROOT = pathlib.Path(__file__).resolve().parents[2]
EXECUTE, QUERY = "rustdb.v1.Database.Execute", "rustdb.v1.Database.Query"
CHECK, WATCH = "grpc.health.v1.Health.Check", "grpc.health.v1.Health.Watch"
HealthRequest = message_type("grpc.health.v1.HealthCheckRequest")
ReflectionRequest = message_type("grpc.reflection.v1.ServerReflectionRequest")
SERVING, NOT_SERVING, SERVICE_UNKNOWN = 1, 2, 3
ENDLESS = "select repeat('x', 1000) from generate_series(1, 1000000000)"
RUNNING = "select count(*) from pg_stat_activity where application_name = 'grpc' and state = 'active'"
WAITING = RUNNING + " and wait_event_type = 'Lock'"
MIB = 1 << 20


def failure(function, *args, **more):
    try:
        function(*args, **more)
    except Failure as failed:
        return failed
    except grpc.RpcError as error:
        return Failure(error)
    raise AssertionError(f"{args!r:.200} succeeds")


def outcome(function, *args, **more):
    failed = failure(function, *args, **more)
    return failed.code, failed.sqlstate


def one(sql):
    return admin.query(sql)[-1].rows[0][0].decode()


def until(sql, expected):
    wait_for_value(lambda: one(sql), expected)


def resident_mb():
    status = pathlib.Path(f"/proc/{server.process.pid}/status").read_text(encoding="ascii")
    return int(re.search(r"VmRSS:\s*(\d+)", status)[1]) / 1024


def framed(message, flags=0):
    return struct.pack("!BI", flags, len(message)) + message


def field(number, content):
    n, length = len(content), b""
    while n >= 0x80:
        n, length = n >> 7, length + bytes([n & 0x7F | 0x80])
    return bytes([number << 3 | 2]) + length + bytes([n]) + content


RawAnswer = collections.namedtuple("RawAnswer", "fields body")


def raw(*pieces, path="/rustdb.v1.Database/Execute", end=True, headers=None):
    """One call whose DATA frames are at most these pieces. Gives the headers and trailers together."""
    fields, body, pieces = {}, b"", collections.deque(pieces)
    http = h2.connection.H2Connection(h2.config.H2Configuration(header_encoding="ascii"))
    http.initiate_connection()
    http.send_headers(1, list({":method": "POST", ":scheme": "http", ":authority": "localhost", ":path": path,
                               "content-type": "application/grpc",
                               "authorization": web.authorization()["Authorization"], **(headers or {})}.items()))
    with socket.create_connection((server.host, server.port), 60) as sock:
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while True:
            while pieces and (room := min(http.local_flow_control_window(1), 16384)) > 0:
                piece = memoryview(pieces.popleft())
                pieces.extendleft([piece[room:]] if len(piece) > room else [])
                http.send_data(1, bytes(piece[:room]))
            if end and not pieces:
                end = http.end_stream(1)
            sock.sendall(http.data_to_send())
            data = sock.recv(65536)
            assert data, "the server has closed the connection"
            for event in http.receive_data(data):
                fields.update(getattr(event, "headers", ()))
                if isinstance(event, h2.events.DataReceived):
                    body += event.data
                elif isinstance(event, h2.events.StreamEnded):
                    return RawAnswer(fields, body)


def raw_outcome(*pieces, **more):
    fields = raw(*pieces, **more).fields
    assert fields["content-type"] == "application/grpc"
    return next(code for code in Code if code.value[0] == int(fields["grpc-status"])), fields.get("sqlstate")


# ---- results ----

def values_are_text_or_null():
    sql = "select 1 as \"<a>\n\", null::date, '' e, 'é\"' || $1 t, array[1.50] v, '\\x00ff'::bytea b"
    columns = [("<a>\n", "integer"), ("date", "date"), ("e", "text"), ("t", "text"), ("v", "numeric[]"), ("b", "bytea")]
    for run in (client.execute, client.query):
        assert run(sql, ["🦀"]) == (columns, [["1", None, "", 'é"🦀', "{1.50}", "\\x00ff"]], "SELECT 1")
        assert run("select 1 n where false") == ([("n", "integer")], [], "SELECT 0")
        assert run("select") == ([], [[]], "SELECT 1")
        assert run("") == ([], [], "")
        assert run("create temp table t (a int); insert into t values (1), (2)") == ([], [], "INSERT 0 2")
        lengths = [*range(118, 130), *range(16370, 16386)]  # where a length takes another byte
        assert run("select repeat('x', unnest($1::int[]))", ["{%s}" % ",".join(map(str, lengths))]).rows == [
            ["x" * n] for n in lengths]


def parameters_are_strings_numbers_booleans_or_null():
    assert client.execute("select $1::int8, $2::float8, $3::bool, $4::text, $5::numeric, $6::int, $7::float8, $8::text",
                          [2 ** 53 - 1, 0.1, True, None, 1e20, -7, float("-inf"), ""]).rows == [
        ["9007199254740991", "0.1", "t", None, "100000000000000000000", "-7", "-Infinity", ""]]
    assert client.sqlstate("select $1::int8", [2 ** 53 + 1]) == "22P02"  # the client has rounded it
    assert client.sqlstate("select $1::text, $2::text", ["a"]) == "08P01"
    assert client.sqlstate("select $1::text; select 2", ["a"]) == "42601"
    for value in ({"list_value": {}}, {"struct_value": {}}, {}):
        argument = QueryRequest(query="select $1", params=[value])
        assert outcome(client.call, EXECUTE, argument) == (Code.INVALID_ARGUMENT, "22023")
    assert client.execute("select length($1)", ["x" * 5 * MIB]).rows == [[str(5 * MIB)]]


def a_call_is_one_transaction_and_leaves_nothing():
    assert client.sqlstate("insert into items values (1); select 1 / 0") == "22012"
    assert outcome(client.execute, "begin; insert into items values (2)") == (Code.FAILED_PRECONDITION, "25001")
    assert one("select count(*) from items") == "0"
    client.execute("set work_mem = '77kB'; create temp table left_over (); select pg_advisory_lock(1)")
    assert client.execute("select current_setting('work_mem') = '77kB', to_regclass('left_over'), "
                          "(select count(*) from pg_locks where locktype = 'advisory')").rows == [["f", None, "0"]]
    admin.query("create database other")
    with Client(server, database="other") as other:
        assert other.execute("select current_database()").rows == [["other"]]
    with Client(server, database="missing") as missing:
        assert outcome(missing.execute, "select 1") == (Code.NOT_FOUND, "3D000")


def execute_refuses_a_large_result_before_the_commit():
    failed = failure(client.execute, "insert into items select generate_series(1, 50) returning repeat('x', 100000)")
    assert (failed.code, failed.sqlstate) == (Code.RESOURCE_EXHAUSTED, "54000")
    assert "Query" in failed.trailers["rustdb-hint"] and one("select count(*) from items") == "0"
    states = [client.sqlstate("select repeat('x', $1)", [4 * MIB - less]) for less in (200, 160, 100, 30, 0)]
    assert states[0] == "" and states[-1] == "54000" and set(states) == {"", "54000"}  # never the client's own refusal


def query_streams_messages_that_clients_accept():
    messages = client.call(QUERY, request("select i, repeat('x', i % 200) from generate_series(1, 20000) i"))
    assert result_of(messages).rows == [[str(i), "x" * (i % 200)] for i in range(1, 20001)]
    assert len(messages) > 5 and messages[-1].tag == "SELECT 20000"
    assert not any(m.columns for m in messages[1:]) and not any(m.tag for m in messages[:-1])
    sizes = [100000, 4 * MIB - 20, 10, 3 * MIB, 3 * MIB]
    assert client.query(f"select repeat('x', unnest(array{sizes}))").rows == [["x" * n] for n in sizes]
    with Client(server, options=[("grpc.max_receive_message_length", -1)]) as generous:
        assert generous.query("select repeat('x', 6000000)").rows == [["x" * 6000000]]
    wide = ", ".join(f"{i} as {'c' * 60}" for i in range(1600))
    assert client.query(f"select {wide} from generate_series(1, 20)").rows == [[str(i) for i in range(1600)]] * 20


def an_error_ends_a_stream_that_has_begun():
    stream = client.start(QUERY, request("select repeat('x', 100), 1 / (20000 - i) from generate_series(1, 30000) i"))
    assert next(stream).rows
    assert outcome(list, stream) == (Code.INVALID_ARGUMENT, "22012")


def errors_have_a_code_and_their_fields():
    failed = failure(client.execute, "insert into items values (7), (7)")
    assert failed.code == Code.ALREADY_EXISTS and failed.trailers == {
        "sqlstate": "23505", "rustdb-detail": "Key (id)=(7) already exists.", "rustdb-schema": "public",
        "rustdb-table": "items", "rustdb-constraint": "items_pkey"}
    failed = failure(client.query, 'select * from "100% é\r\nx: y"')
    assert (failed.code, failed.message) == (Code.NOT_FOUND, 'relation "100% é\r\nx: y" does not exist')
    assert failed.trailers["rustdb-position"] == "15"
    assert outcome(client.execute, "insert into items values (null)") == (Code.FAILED_PRECONDITION, "23502")
    assert outcome(client.execute, "selec") == (Code.INVALID_ARGUMENT, "42601")
    assert outcome(client.execute, "create table items ()") == (Code.ALREADY_EXISTS, "42P07")
    holder = server.connect()
    holder.query("begin; lock items")
    assert outcome(client.execute, "begin; lock items nowait; commit") == (Code.ABORTED, "55P03")
    holder.query("rollback")
    holder.close()


def long_errors_fit_the_metadata_of_clients():
    failed = failure(client.execute, "select repeat('é', 1700)::int")
    assert failed.sqlstate == "22P02" and failed.message.endswith("é" * 300)
    failed = failure(client.execute, "create temp table \" a \" (t text unique); "
                                     "insert into \" a \" select repeat('é', 900) from generate_series(1, 2)")
    assert failed.trailers["rustdb-table"] == " a " and failed.trailers["rustdb-detail"].endswith("é" * 100)


def what_is_not_built_says_so():
    assert outcome(client.execute, "copy items from stdin") == (Code.UNIMPLEMENTED, "0A000")
    for path in ("/rustdb.v1.Database/Missing", "/missing/Execute", "/rustdb.v1.Database", "//", "/"):
        assert raw_outcome(path=path) == (Code.UNIMPLEMENTED, "0A000")


# ---- time and streams ----

def a_slow_reader_costs_no_memory():
    before = resident_mb()
    stream = client.start(QUERY, request(ENDLESS))
    assert sum(m.ByteSize() for m in itertools.islice(stream, 100)) > 10 * MIB
    time.sleep(1)
    assert resident_mb() - before < 40 and one(RUNNING) == "1"
    assert client.execute("select 1").rows == [["1"]]
    stream.cancel()
    until(RUNNING, "0")


def deadlines_and_cancellation_end_statements():
    holder = server.connect()
    holder.query("begin; insert into items values (100)")
    blocked = "insert into items values (101), (100)"
    for sql, state in (("select count(*) from generate_series(1, 1000000000000)", RUNNING), (blocked, WAITING)):
        call = client.start(EXECUTE, request(sql))
        until(state, "1")
        assert call.cancel()
        until(RUNNING, "0")
        assert failure(client.execute, sql, timeout=0.2).code == Code.DEADLINE_EXCEEDED
        until(RUNNING, "0")
        for timeout in ("200m", "1n", "0S"):  # the server keeps the time itself
            assert raw_outcome(framed(field(1, sql.encode())), headers={"grpc-timeout": timeout}) == (
                Code.DEADLINE_EXCEEDED, "57014")
    holder.query("rollback")
    holder.close()
    assert one("select count(*) from items") == "0"
    assert raw_outcome(end=False, headers={"grpc-timeout": "50000u"}) == (Code.DEADLINE_EXCEEDED, "57014")
    assert raw_outcome(framed(b""), headers={"grpc-timeout": "99999999H"}) == (Code.OK, None)
    call = client.start(EXECUTE, request("select pg_sleep(1000)"))
    until(RUNNING, "1")
    admin.query("select pg_cancel_backend(pid) from pg_stat_activity where application_name = 'grpc'")
    assert outcome(call.result) == (Code.CANCELLED, "57014")


def streams_do_not_wait_for_each_other():
    admin.query("select pg_advisory_lock(5)")
    blocked = client.start(EXECUTE, request("select 'through' from pg_advisory_xact_lock(5)"))
    until(WAITING, "1")
    calls = [client.start(EXECUTE, request("select repeat('x', $1)", [i * 500])) for i in range(99)]
    assert [result_of([c.result()]).rows for c in calls] == [[["x" * i * 500]] for i in range(99)]
    assert not blocked.done()
    admin.query("select pg_advisory_unlock(5)")
    assert result_of([blocked.result()]).rows == [["through"]]


# ---- access ----

def tls_serves_it_by_alpn():
    encrypted = "select ssl from pg_stat_ssl where pid = pg_backend_pid()"
    with Client(server, tls=True) as secure:
        assert secure.execute(encrypted).rows == [["t"]] and client.execute(encrypted).rows == [["f"]]
        assert len(secure.query("select repeat('x', 1000) from generate_series(1, 3000)").rows) == 3000


def a_call_has_the_rights_of_its_login():
    admin.query("create user ann")
    with Client(server, user="ann") as ann:
        assert outcome(ann.execute, "table items") == (Code.PERMISSION_DENIED, "42501")
    for login in ({"user": None}, {"user": "nobody"}, {"token": "forged"},
                  {"metadata": [("forwarded", "for=x")]}):
        with Client(server, **login) as stranger:
            assert failure(stranger.execute, "select 1").code == Code.UNAUTHENTICATED, login
    with Client(server, metadata=[("origin", "http://elsewhere.example")]) as page:
        assert outcome(page.execute, "select 1") == (Code.PERMISSION_DENIED, "42501")


def a_token_serves_until_it_is_revoked():
    admin.query("create user bob")
    with Client(server, token=one("select rustdb_create_token('bob', '1 hour')")) as bob:
        assert bob.execute("select current_user").rows == [["bob"]]
        stream, sleeping = bob.start(QUERY, request(ENDLESS)), bob.start(EXECUTE, request("select pg_sleep(1000)"))
        assert next(stream).rows
        until(RUNNING, "2")
        admin.query("select rustdb_revoke_token(id) from rustdb_tokens where role = 'bob'")
        until(RUNNING, "0")
        assert outcome(sleeping.result) == outcome(list, stream) == (Code.UNAVAILABLE, "57P01")
        assert failure(bob.execute, "select 1").code == Code.UNAUTHENTICATED


def the_setting_protocols_turns_it_off():
    with Server(sys.argv[1], "--set", "protocols=postgres,http") as without, Client(without) as refused:
        assert outcome(refused.execute, "select 1") == (Code.UNIMPLEMENTED, "0A000")
        assert outcome(refused.call, CHECK, HealthRequest()) == (Code.UNIMPLEMENTED, "0A000")


# ---- bad input ----

def messages_may_arrive_in_any_pieces():
    whole = framed(field(1, b"select 42") + field(9, b"unknown") + b"\x50\x01")
    answer = raw(*(bytes([byte]) for byte in whole), headers={"content-type": "application/grpc+proto"})
    assert answer.fields["grpc-status"] == "0"
    assert result_of([QueryResponse.FromString(answer.body[5:])]).rows == [["42"]]


def malformed_requests_get_a_status():
    insert = field(1, b"insert into items values (1)")
    for body in (b"", b"\0\0", framed(insert)[:-1], framed(insert) * 2, framed(insert) + b"\0", framed(insert, flags=2),
                 framed(b"\xff" * 20), framed(insert[:-1]), framed(b"\x08\x01"), framed(insert + b"\x0b"),
                 framed(insert + field(2, b"\x11abc"))):
        assert raw_outcome(body) == (Code.INVALID_ARGUMENT, "08P01"), body
    for text in (field(1, b"insert into items values (1)\0, (1)"), field(1, b"select '\xff'"),
                 field(1, b"select $1") + field(2, field(3, b"a\0b"))):
        assert raw_outcome(framed(text)) == (Code.INVALID_ARGUMENT, "22021"), text
    for timeout in ("", "1", "S", "-1S", "1s", "123456789S"):
        assert raw_outcome(framed(insert), headers={"grpc-timeout": timeout}) == (Code.INVALID_ARGUMENT, "08P01")
    assert raw(framed(insert), headers={":method": "GET"}).fields[":status"] == "405"
    assert raw(framed(insert), headers={"content-type": "application/grpc+json"}).fields[":status"] == "415"
    assert outcome(client.execute, "select 1" + " " * 1000, compression=grpc.Compression.Gzip) == (
        Code.UNIMPLEMENTED, "0A000")
    assert one("select count(*) from items") == "0"


def oversized_requests_are_refused_in_bounded_memory():
    too_large = (Code.RESOURCE_EXHAUSTED, "54000")
    assert raw_outcome(b"\0\xff\xff\xff\xff", end=False) == too_large
    assert outcome(client.execute, "select $1", ["x" * 16 * MIB]) == too_large
    assert outcome(client.call, CHECK, HealthRequest(service="x" * 9000)) == too_large
    assert raw_outcome(framed(field(2, b"\x08\x00") * 65536)) == too_large
    assert raw_outcome(framed(field(2, b"") * MIB)) == too_large
    heads, size = [], 0
    for number in (6, 1) * 50000:  # Value.list_value and ListValue.values, from the inside
        heads.append(bytes([number << 3 | 2, size & 0x7F | 0x80, size >> 7 & 0x7F | 0x80, size >> 14]))
        size += 4
    assert raw_outcome(framed(field(2, b"".join(reversed(heads[:-1]))))) == (Code.RESOURCE_EXHAUSTED, "54001")
    assert client.execute("select 1").rows == [["1"]]


# ---- health and reflection ----

def health_needs_no_login():
    with Client(server, user=None) as stranger:
        for service in ("", "rustdb.v1.Database"):
            assert stranger.call(CHECK, HealthRequest(service=service))[0].status == SERVING
        assert failure(stranger.call, CHECK, HealthRequest(service="missing")).code == Code.NOT_FOUND
        watch = stranger.start(WATCH, HealthRequest(service="missing"))
        assert next(watch).status == SERVICE_UNKNOWN and not watch.done()


def watches_are_bounded():
    strangers = [Client(server, user=None) for _ in range(3)]
    watches, served = [stranger.start(WATCH, HealthRequest()) for stranger in strangers for _ in range(90)], 0
    for watch in watches:
        try:
            served += next(watch).status == SERVING
        except grpc.RpcError as error:
            assert error.code() == Code.RESOURCE_EXHAUSTED
    assert 250 <= served <= 256
    for stranger in strangers:
        stranger.close()


def reflection_describes_every_service():
    def ask(**question):
        questions.put(ReflectionRequest(host="h", **question))
        answer = next(answers)
        assert answer.original_request == ReflectionRequest(host="h", **question)
        return answer

    def files(**question):
        found = ask(**question).file_descriptor_response.file_descriptor_proto
        return [descriptor_pb2.FileDescriptorProto.FromString(file).name for file in found]

    for version in ("v1", "v1alpha"):
        with Client(server, user=None) as stranger:
            questions, name = queue.Queue(), f"grpc.reflection.{version}.ServerReflection"
            answers = stranger.start(f"{name}.ServerReflectionInfo", iter(questions.get, None))
            services = [service.name for service in ask(list_services="").list_services_response.service]
            assert {"rustdb.v1.Database", "grpc.health.v1.Health", name} <= set(services)
            assert all(files(file_containing_symbol=service) for service in services)
            for symbol in (QUERY, "rustdb.v1.Column", "rustdb.v1.Column.name"):
                assert files(file_containing_symbol=symbol) == ["rustdb/v1/database.proto",
                                                                "google/protobuf/struct.proto"]
            assert files(file_containing_symbol="grpc.health.v1.HealthCheckResponse.ServingStatus")
            assert files(file_by_filename="google/protobuf/struct.proto") == ["google/protobuf/struct.proto"]
            assert ask(all_extension_numbers_of_type="rustdb.v1.Column").all_extension_numbers_response.base_type_name
            for question in ({"file_containing_symbol": "rustdb.v1.Databas"}, {"file_containing_symbol": ""},
                             {"file_by_filename": "missing.proto"}, {"file_containing_extension": {}}):
                assert ask(**question).error_response.error_code == Code.NOT_FOUND.value[0]
            questions.put(None)
            assert not list(answers)


def the_python_example_of_the_manual_runs():
    page = (ROOT / "docs/connect/GRPC.md").read_text(encoding="utf-8")
    example = re.search(r"^```python\n(.*?)^```", page, re.MULTILINE | re.DOTALL)[1].replace("5432", str(server.port))
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["protoc", f"-I{ROOT / 'proto'}", "--python_out=.", "rustdb/v1/database.proto"], cwd=folder,
                       check=True)
        output = subprocess.check_output([sys.executable, "-c", example], cwd=folder, env={}, text=True)
    assert output == "['1', '1']\n['2', '4']\n['3', '9']\n"


def a_stop_finishes_calls_and_ends_watches():
    watch, questions = client.start(WATCH, HealthRequest()), queue.Queue()
    reflection = client.start("grpc.reflection.v1.ServerReflection.ServerReflectionInfo", iter(questions.get, None))
    questions.put(ReflectionRequest(list_services=""))
    assert next(watch).status == SERVING and next(reflection).HasField("list_services_response")
    admin.query("select pg_advisory_lock(6)")  # the stop ends this idle session
    running = client.start(EXECUTE, request("insert into items select 9 from pg_advisory_xact_lock(6)"))
    until(WAITING, "1")
    server.process.send_signal(signal.SIGTERM)
    assert next(watch).status == NOT_SERVING
    assert outcome(next, watch) == outcome(next, reflection) == (Code.UNAVAILABLE, "57P03")
    assert running.result().tag == "INSERT 0 1"
    questions.put(None)
    assert server.process.wait(60) == 0 and not server.sanitizer_report(), server.log()[-2000:]


with Server(sys.argv[1], "--tls") as server, Client(server) as client:
    admin = server.connect()
    admin.query("create table items (id int primary key)")
    tap.run(
        values_are_text_or_null,
        parameters_are_strings_numbers_booleans_or_null,
        a_call_is_one_transaction_and_leaves_nothing,
        execute_refuses_a_large_result_before_the_commit,
        query_streams_messages_that_clients_accept,
        an_error_ends_a_stream_that_has_begun,
        errors_have_a_code_and_their_fields,
        long_errors_fit_the_metadata_of_clients,
        what_is_not_built_says_so,
        a_slow_reader_costs_no_memory,
        deadlines_and_cancellation_end_statements,
        streams_do_not_wait_for_each_other,
        tls_serves_it_by_alpn,
        a_call_has_the_rights_of_its_login,
        a_token_serves_until_it_is_revoked,
        the_setting_protocols_turns_it_off,
        messages_may_arrive_in_any_pieces,
        malformed_requests_get_a_status,
        oversized_requests_are_refused_in_bounded_memory,
        health_needs_no_login,
        watches_are_bounded,
        reflection_describes_every_service,
        the_python_example_of_the_manual_runs,
        a_stop_finishes_calls_and_ends_watches,
    )
