"""One way to subscribe to /changes and /live over each transport.

    for transport in subscribers.TRANSPORTS:
        with subscribers.changes(server, transport, "t", user="ann") as feed:
            feed.next()         # {"event": "position", "id": ..., "lsn": ...}
            feed.commit()       # the changes of the next transaction, and its commit event

Events have the form of the WebSocket's messages. A refusal is an event "error" too, with the SQLSTATE as "code". After
the last event comes {"event": "end"}. `login` is user (None sends no credentials), password or token.
"""
import collections
import http.client
import json
import subprocess
import urllib.parse
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import grpc

import grpc_client
import web

TRANSPORTS = ("http/1.1", "http/2", "websocket", "grpc")
Event = dict[str, Any]
Opened = tuple[Iterator[Event], Callable[[], object]]  # the events, and what closes the connection


class Subscriber:
    def __init__(self, opened: Opened) -> None:
        self.events, self.close = opened
        self.cursor = ""
        self.rows: collections.Counter[str] = collections.Counter()  # of a live query

    def next(self) -> Event:
        event = next(self.events, {"event": "end"})
        self.cursor = event.get("id", self.cursor)
        if event["event"] == "snapshot":
            self.rows.clear()
        self.rows.update(json.dumps(row) for row in event.get("rows", []) + event.get("add", []))
        for row in event.get("remove", []):
            assert self.rows[json.dumps(row)] > 0, f"{row} was never added"
            self.rows[json.dumps(row)] -= 1
        return event

    def news(self) -> Event:
        """The next event that is no position."""
        while (event := self.next())["event"] == "position":
            pass
        return event

    def commit(self) -> tuple[list[Event], Event]:
        found = []
        while (event := self.news())["event"] == "change":
            found.append(event)
        assert event["event"] == "commit", event
        return found, event

    def failure(self) -> str:
        """Reads to the end, and gives the SQLSTATE."""
        while (event := self.next())["event"] not in ("error", "end"):
            pass
        assert event["event"] == "error" and self.next()["event"] == "end", event
        return str(event["code"])

    def result(self) -> list[str]:
        return sorted(self.rows.elements())

    def reaches(self, rows: Iterable[dict[str, Any]]) -> None:
        """Reads until the snapshot and the deltas add up to these rows."""
        expected = sorted(json.dumps(row) for row in rows)
        for _ in range(10000):
            if self.result() == expected and self.cursor:
                return
            event = self.next()
            assert event["event"] not in ("error", "end"), (event, self.result(), expected)
        raise AssertionError((self.result(), expected))

    def __enter__(self) -> "Subscriber":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def read_stream(lines: Iterable[bytes]) -> Iterator[Event]:
    """Server-sent events, or the problem that stands in their place."""
    fields: dict[str, str] = {}
    for line in lines:
        if line.startswith(b"{"):
            yield {"event": "error", **json.loads(line)}
        elif line == b"\n":
            data = json.loads(fields["data"])
            assert fields.get("id") == data.get("id"), fields
            yield {"event": fields["event"], **data}
            fields = {}
        elif line.endswith(b"\n"):
            name, _, value = line.decode().rstrip("\n").partition(": ")
            assert name in ("event", "id", "data") and name not in fields, line
            fields[name] = value


def over_http1(server: Any, path: str, headers: dict[str, str]) -> Opened:
    connection = web.connect(server)
    connection.request("GET", path, headers=headers)
    response = connection.getresponse()

    def lines() -> Iterator[bytes]:
        try:
            yield from response
        except (ConnectionError, http.client.IncompleteRead):
            pass
    return read_stream(lines()), lambda: (response.close(), connection.close())


def over_http2(server: Any, path: str, headers: dict[str, str]) -> Opened:
    fields = [word for name, value in headers.items() for word in ("-H", f"{name}: {value}")]
    curl = subprocess.Popen(["curl", "-sN", "--noproxy", "*", "--max-time", "300", "--http2-prior-knowledge", *fields,
                             f"http://{server.host}:{server.port}{path}"], stdout=subprocess.PIPE)
    assert curl.stdout is not None
    return read_stream(curl.stdout), lambda: (curl.kill(), curl.communicate())


def read_messages(socket: Any) -> Iterator[Event]:
    message = b""
    try:
        while (frame := socket.next_frame())[0] in (0, 1):
            message += frame[1]
            if socket.is_final:
                yield json.loads(message)
                message = b""
    except (ConnectionError, json.JSONDecodeError):  # a killed server may leave a part of a frame
        pass


def over_websocket(server: Any, path: str, headers: dict[str, str]) -> Opened:
    first = {"authorization": headers.pop("Authorization", "")}
    socket = web.WebSocket(server, headers, path)
    socket.send_frame(1, json.dumps(first).encode())
    return read_messages(socket), socket.close


def read_responses(call: Any) -> Iterator[Event]:
    lists: dict[str, list[Any]] = collections.defaultdict(list)
    try:
        for response in call:
            name = response.WhichOneof("event")
            body = getattr(response, name)
            event = {field.name: getattr(body, field.name) for field in body.DESCRIPTOR.fields}
            for member in event.keys() & {"old", "new"}:
                event[member] = json.loads(event[member] or "null")
            for member in event.keys() & {"rows", "add", "remove"}:
                lists[member] += map(json.loads, event[member])
            if not event.pop("more", False):
                yield {"event": name, **event, **lists}
                lists.clear()
    except grpc.RpcError as error:
        failure = grpc_client.Failure(error)
        if failure.sqlstate is not None:
            yield {"event": "error", "code": failure.sqlstate, "message": failure.message}


def over_grpc(server: Any, method: str, request: Any, metadata: dict[str, str], login: dict[str, Any]) -> Opened:
    client = grpc_client.Client(server, metadata=list(metadata.items()), **login)
    call = client.start(f"rustdb.v1.Database.{method}", request, timeout=300)
    return read_responses(call), lambda: (call.cancel(), client.close())


def over_http(server: Any, transport: str, route: str, parameters: dict[str, str], login: dict[str, Any]) -> Subscriber:
    path = f"{route}?{urllib.parse.urlencode({name: value for name, value in parameters.items() if value})}"
    opener = {"http/1.1": over_http1, "http/2": over_http2, "websocket": over_websocket}[transport]
    return Subscriber(opener(server, path, web.authorization(**login)))


def changes(server: Any, transport: str, *tables: str, after: str = "", database: str = "", **login: Any) -> Subscriber:
    if transport == "grpc":
        request = grpc_client.message_type("rustdb.v1.ChangesRequest")(tables=tables, after=after)
        return Subscriber(over_grpc(server, "Changes", request, {"database": database}, login))
    parameters = {"tables": ",".join(tables), "after": after, "database": database}
    return over_http(server, transport, "/changes", parameters, login)


def live(server: Any, transport: str, query: str, *params: Any, after: str = "", **login: Any) -> Subscriber:
    if transport == "grpc":
        request = grpc_client.request(query, params)
        return Subscriber(over_grpc(server, "Live", request, {"last-event-id": after}, login))
    parameters = {"query": query, "params": json.dumps(params) if params else "", "after": after}
    return over_http(server, transport, "/live", parameters, login)
