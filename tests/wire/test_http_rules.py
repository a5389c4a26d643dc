"""What the RFCs ask of an HTTP server, equal names in JSON rows, and the manual's nginx block before a real nginx.

    tests/wire/test_http_rules.py PROGRAM
"""
import base64
import contextlib
import http.client
import json
import pathlib
import re
import shutil
import socket
import ssl
import subprocess
import sys
import time
import types

import h2.connection
import h2.events

import tap
import web
from server import Server, free_port

ROOT = pathlib.Path(__file__).resolve().parents[2]
BASIC = web.authorization()["Authorization"]
FIELDS = f"Host: localhost\r\nAuthorization: {BASIC}\r\nConnection: close\r\n"


def raw(text):
    with socket.create_connection((server.host, server.port), 60) as sock, sock.makefile("rb") as stream:
        sock.sendall(text.encode())
        return stream.read().decode()


def status(text):
    return int(raw(text)[9:12])


def post(target, fields=FIELDS):
    return f"POST {target} HTTP/1.1\r\n{fields}Content-Length: 8\r\n\r\nselect 1"


def faults_of_the_server_are_5xx():
    for code, expected in (("XX001", 500), ("XX000", 500), ("58030", 500), ("08006", 503), ("57P02", 503),
                           ("08P01", 400), ("57014", 400), ("22012", 400)):
        assert web.query(server, f"do $$ begin raise sqlstate '{code}'; end $$").status == expected, code
    assert web.query(server, "select pg_terminate_backend(pg_backend_pid()), pg_sleep(60)").status == 503


def only_chunked_is_a_transfer_coding():
    def copy(codings, version="1.1"):
        lines = "".join(f"Transfer-Encoding: {coding}\r\n" for coding in codings)
        return status(f"POST /query?query=COPY+t+FROM+STDIN HTTP/{version}\r\n{FIELDS}{lines}\r\n2\r\na\n\r\n0\r\n\r\n")

    assert copy(["gzip, chunked"]) == copy(["gzip", "chunked"]) == 501
    assert copy(["gzip"]) == copy(["chunked"], "1.0") == copy(["chunked, chunked"]) == 400
    assert copy(["Chunked"]) == 200 and web.query(server, "table t").rows == [["a"]]
    assert status(post("/query", FIELDS + ": nameless\r\n")) == 400
    assert status(post("/query", FIELDS + "Content-Encoding: identity\r\nContent-Encoding: gzip\r\n")) == 415


def a_target_has_several_forms():
    for target in ("http://127.0.0.1/health", "HTTPS://db:1/%68ealth?a=b", "/%68%65alth"):
        assert status(f"GET {target} HTTP/1.1\r\n{FIELDS}\r\n") == 200, target
    for target in ("/%2Fhealth", "/%2568ealth"):
        assert status(f"GET {target} HTTP/1.1\r\n{FIELDS}\r\n") == 404, target
    assert status(post("http://localhost/%71uery?database=%70ostgres")) == 200
    assert status(post("http://example.com/query")) == 401  # the authority replaces Host, and is not trusted
    assert status(post("http://localhost/query", FIELDS.replace("localhost", "example.com"))) == 200
    assert status(post("http://localhost@example.com/query")) == 400


def the_lines_of_a_list_are_joined():
    assert "text/csv" in raw(post("/query", FIELDS + "Accept: text/html\r\nX: y\r\naccept: text/csv\r\n"))
    assert "x-ndjson" in raw(post("/query", FIELDS + "Accept: */*\r\nAccept: application/json;q=0\r\n"))
    fields = {"Connection": "keep-alive\r\nConnection: Upgrade"}
    assert web.websocket(server, headers=fields).query("select 1")[0].rows == [[b"1"]]


def http2_asks_for_the_body():
    client = h2.connection.H2Connection()
    client.initiate_connection()
    client.send_headers(1, [(":method", "POST"), (":scheme", "http"), (":authority", "localhost"),
                            (":path", "/%71uery"), ("authorization", BASIC), ("expect", "100-continue")])
    statuses = []
    with socket.create_connection((server.host, server.port), 60) as sock:
        while len(statuses) < 2:
            sock.sendall(client.data_to_send())
            for event in client.receive_data(sock.recv(65536)):
                if isinstance(event, (h2.events.InformationalResponseReceived, h2.events.ResponseReceived)):
                    statuses.append(dict(event.headers)[b":status"])
                if isinstance(event, h2.events.InformationalResponseReceived):
                    client.send_data(1, b"select 1", end_stream=True)
    assert statuses == [b"100", b"200"]


def basic_is_offered_except_to_browsers():
    done = subprocess.run(["curl", "-s", "--noproxy", "*", "--anyauth", "-u", "ann:secret", "-d", "select 1",
                           f"http://{server.host}:{server.port}/query"], capture_output=True, check=True, timeout=60)
    assert json.loads(done.stdout)["rows"] == [[1]]
    for fields in ({"Sec-Fetch-Mode": "navigate"}, {"Origin": f"http://{server.host}:{server.port}"},
                   {"User-Agent": "Mozilla/5.0"}):
        refused = web.query(server, "select 1", user=None, headers=fields)
        assert refused.headers.get_all("WWW-Authenticate") == ["Bearer"], fields


def a_json_row_keeps_every_column():
    sql = "select 1 a, 2 a, 3 a_2, 4 a, 5, 6"
    row = {"a": 1, "a_3": 2, "a_2": 3, "a_4": 4, "?column?": 5, "?column?_2": 6}
    assert web.query(server, sql, headers={"Accept": "application/x-ndjson"}).json() == row
    shell = subprocess.run([server.program, "shell", "-h", server.host, "-p", str(server.port), "-U", "postgres"],
                           input=f"\\pset format json\n{sql};\n", capture_output=True, check=True, text=True)
    assert json.loads(shell.stdout[shell.stdout.index("["):]) == [row]
    admin.query("create table l (id int primary key, r int); create table r (id int primary key);"
                "insert into l values (1, 2); insert into r values (2)")
    with contextlib.closing(web.WebSocket(server, web.authorization(),
                                          "/live?query=select+*+from+l+join+r+on+r.id+%3D+l.r")) as live:
        assert json.loads(live.next_frame()[1])["rows"] == [{"id": 1, "r": 2, "id_2": 2}]
        admin.query("insert into l values (3, 2)")
        while "add" not in (event := json.loads(live.next_frame()[1] or "{}")):
            pass
        assert event["add"] == [{"id": 3, "r": 2, "id_2": 2}]


def a_login_takes_the_place_of_an_idle_session():
    admin.query("create user single connection limit 1")
    assert web.query(server, "select 1", user="single").status == 200
    c = server.connect("single")
    assert web.query(server, "select 1", user="single").sqlstate == "53300"
    c.close()
    refusals = admin.query("select count(*) from rustdb_audit a where a::text like '%single%53300%'")
    assert refusals[0].rows == [[b"1"]]


def a_request_through_a_proxy_is_not_trusted():
    for mark in ("Via", "X-Real-IP", "Forwarded", "X-Forwarded-For", "x-forwarded-host", "X-Forwarded-Proto",
                 "CF-Connecting-IP"):
        assert web.query(server, "select 1", headers={mark: "x"}).status == 401, mark
        assert web.request(server, "GET", "/metrics", headers={mark: "x"}, user=None).status == 401, mark
    assert web.query(server, "select 1", headers={"Viaduct": "x", "X-Request-Id": "1"}).status == 200


@contextlib.contextmanager
def nginx():
    folder, port = pathlib.Path(server.folder), free_port()
    page = (ROOT / "docs/connect/HTTP_PROXY.md").read_text(encoding="utf-8")
    block = re.search(r"```nginx\n(.*?)```", page, re.DOTALL)[1]
    block = block.replace("listen 443", f"listen 127.0.0.1:{port}").replace(":5432", f":{server.port}")
    block = block.replace("/etc/ssl/db.", f"{server.data}/server.")
    paths = "".join(f"{kind}_temp_path {folder};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    (folder / "nginx.conf").write_text(f"daemon off; master_process off; pid {folder}/nginx.pid; events {{}}\n"
                                       f"http {{ access_log off; {paths}\n{block} }}", encoding="utf-8")
    program = shutil.which("nginx") or "/usr/sbin/nginx"
    with subprocess.Popen([program, "-e", "stderr", "-p", folder, "-c", folder / "nginx.conf"]) as process:
        try:
            while process.poll() is None:
                with contextlib.suppress(ConnectionError), socket.create_connection(("127.0.0.1", port)):
                    break
                time.sleep(0.02)
            yield types.SimpleNamespace(host="localhost", port=port)
        finally:
            process.terminate()


def the_nginx_block_of_the_manual_works():
    context = ssl.create_default_context(cafile=f"{server.data}/server.crt")
    ann = {"user": "ann", "password": "secret"}
    with nginx() as proxy:
        def request(method, path, body=None, headers=None, **login):
            with contextlib.closing(web.connect(proxy, context)) as c:
                return web.request(proxy, method, path, body, headers, c, **login)

        assert request("POST", "/query", "select 1").status == request("GET", "/metrics", user=None).status == 401
        assert request("GET", "/health", user=None).status == 200
        own_page = {"Origin": f"https://localhost:{proxy.port}"}
        assert request("POST", "/query", "select current_user", own_page, **ann).rows == [["ann"]]
        rows = ("x" * 999 + "\n") * 2000
        assert request("POST", "/query?query=COPY+t+FROM+STDIN", rows, **ann).json()["tag"] == "COPY 2000"
        with contextlib.closing(web.connect(proxy, context)) as c:
            c.request("GET", "/live?query=select+1", headers=web.authorization(**ann))
            events = c.getresponse()
            assert any(events.readline() == b"event: snapshot\n" for _ in range(5))
        with contextlib.closing(web.connect(proxy, context)) as c:
            c.request("GET", "/v2", headers={"Upgrade": "websocket", "Connection": "Upgrade",
                                             "Sec-WebSocket-Version": "13",
                                             "Sec-WebSocket-Key": base64.b64encode(bytes(16)).decode()})
            assert c.getresponse().status == http.client.SWITCHING_PROTOCOLS


with Server(sys.argv[1], "--tls") as server:
    admin = server.connect()
    admin.query("create table t (v text); create user ann password 'secret' in role pg_regular")
    tap.run(faults_of_the_server_are_5xx, only_chunked_is_a_transfer_coding, a_target_has_several_forms,
            the_lines_of_a_list_are_joined, http2_asks_for_the_body, basic_is_offered_except_to_browsers,
            a_json_row_keeps_every_column, a_login_takes_the_place_of_an_idle_session,
            a_request_through_a_proxy_is_not_trusted, the_nginx_block_of_the_manual_works)
