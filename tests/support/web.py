"""Small clients of the server's HTTP side, on the standard library.

    answer = web.query(server, "select $1::int", [1]); answer.status, answer.json(), answer.sqlstate
    web.websocket(server, user="ann", password="secret").query("select 1")      # a pgwire.Connection through /v2
"""
import base64
import http.client
import io
import json
import os
import socket
import struct
import urllib.parse

import pgwire


class Answer:
    def __init__(self, response):
        self.status, self.headers, self.body = response.status, response.headers, response.read()

    def json(self):
        return json.loads(self.body)

    @property
    def rows(self):
        assert self.status == 200, self
        return self.json()["rows"]

    @property
    def sqlstate(self):
        """Empty after a success."""
        return self.json()["code"] if self.status >= 400 else ""

    def __repr__(self):
        return f"<{self.status} {self.body[:500]!r}>"


def authorization(user="postgres", password="", token=None):
    if token is not None:
        return {"Authorization": f"Bearer {token}"}
    if user is None:
        return {}
    return {"Authorization": "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()}


def connect(server, context=None):
    """With an ssl.SSLContext the connection speaks TLS."""
    if context is not None:
        return http.client.HTTPSConnection(server.host, server.port, timeout=120, context=context)
    return http.client.HTTPConnection(server.host, server.port, timeout=120)


def request(server, method, path, body=None, headers=None, connection=None, **login):
    """`login`: user (None sends no credentials), password or token."""
    c = connection or connect(server)
    try:
        c.request(method, path, body.encode() if isinstance(body, str) else body,
                  {**authorization(**login), **(headers or {})})
        return Answer(c.getresponse())
    finally:
        if connection is None:
            c.close()


def query(server, sql, params=None, database=None, headers=None, **more):
    path = "/query" + ("" if database is None else "?" + urllib.parse.urlencode({"database": database}))
    if params is None:
        return request(server, "POST", path, sql, headers, **more)
    body = json.dumps({"query": sql, "params": params})
    return request(server, "POST", path, body, {"Content-Type": "application/json", **(headers or {})}, **more)


def neon(server, sql, params=(), user="postgres", password="", database="postgres", headers=None):
    """POST /sql. A list of texts is a batch."""
    body = {"queries": [{"query": q} for q in sql]} if isinstance(sql, list) else {"query": sql, "params": params}
    user, password, database = (urllib.parse.quote(part, safe="") for part in (user, password, database))
    url = f"postgresql://{user}:{password}@example/{database}"
    return request(server, "POST", "/sql", json.dumps(body), {"Neon-Connection-String": url, **(headers or {})},
                   user=None)


class Refused(Exception):
    """The server has answered the upgrade with this status."""


class WebSocket(io.RawIOBase):
    """Reads and writes the payload of binary messages."""

    def __init__(self, server, headers=None, path="/v2?address=ignored"):
        self.sock = socket.create_connection((server.host, server.port), 120)
        self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        fields = {"Host": f"{server.host}:{server.port}", "Upgrade": "websocket", "Connection": "Upgrade",
                  "Sec-WebSocket-Key": base64.b64encode(os.urandom(16)).decode(), "Sec-WebSocket-Version": "13",
                  **(headers or {})}
        head = "".join(f"{name}: {value}\r\n" for name, value in fields.items())
        self.sock.sendall(f"GET {path} HTTP/1.1\r\n{head}\r\n".encode())
        self.stream, self.left = self.sock.makefile("rb"), b""
        status = int(self.stream.readline().split()[1])
        self.headers = http.client.parse_headers(self.stream)
        if status != 101:
            self.close()
            raise Refused(status)

    def send_frame(self, opcode, payload, final=True):
        n, mask = len(payload), os.urandom(4)
        length = bytes([0x80 | n]) if n < 126 else struct.pack("!BH", 0xFE, n) if n < 65536 else \
            struct.pack("!BQ", 0xFF, n)
        masked = int.from_bytes(payload, "big") ^ int.from_bytes((mask * (n // 4 + 1))[:n], "big")
        self.sock.sendall(bytes([0x80 * final | opcode]) + length + mask + masked.to_bytes(n, "big"))

    def next_frame(self):
        """Opcode and payload; (None, b"") at the end of the stream."""
        head = self.stream.read(2)
        if len(head) < 2:
            return None, b""
        n = head[1] if head[1] < 126 else int.from_bytes(self.stream.read(2 if head[1] == 126 else 8), "big")
        self.is_final = head[0] >= 0x80
        return head[0] & 15, self.stream.read(n)

    def sendall(self, data):
        self.send_frame(2, data)

    def readable(self):
        return True

    def readinto(self, buffer):
        if not self.left:
            opcode, payload = self.next_frame()
            self.left = payload if opcode == 2 else b""
        n = min(len(buffer), len(self.left))
        buffer[:n], self.left = self.left[:n], self.left[n:]
        return n

    def close(self):
        if hasattr(self, "stream"):
            self.stream.close()
            self.sock.close()
        super().close()


class Tunneled(pgwire.Connection):
    def __init__(self, server, user, database, password, headers):
        self.sock = WebSocket(server, headers)
        self.buffer = io.BufferedReader(self.sock)
        self.parameters, self.pid, self.cancel_key, self.status = {}, 0, b"", "I"
        self.on_notice = self.on_notification = None
        self.user, self.password = user, password
        body = struct.pack("!i", 196608) + f"user\0{user}\0database\0{database}\0\0".encode()
        self.sock.sendall(struct.pack("!i", len(body) + 4) + body)
        self._startup()

    def _authenticate(self, body):
        if body[:4] == struct.pack("!i", 3):
            self._send(b"p", (self.password or "").encode() + b"\0")
        else:
            super()._authenticate(body)


def websocket(server, user="postgres", database="postgres", password=None, headers=None):
    return Tunneled(server, user, database, password, headers)
