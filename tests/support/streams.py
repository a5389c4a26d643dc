"""A client of logical replication for tests: START_REPLICATION, acknowledgements, and the messages of pgoutput."""
import struct
from dataclasses import dataclass
from typing import Any, Callable

from pgwire import Connection, PgError

UNCHANGED = "unchanged"


def lsn(text: str | bytes) -> int:
    high, low = (text if isinstance(text, str) else text.decode()).split("/")
    return int(high, 16) << 32 | int(low, 16)


def lsn_text(position: int) -> str:
    return f"{position >> 32:X}/{position & 0xFFFFFFFF:X}"


def refusal(call: Callable[..., Any], *arguments: Any, **more: Any) -> str:
    try:
        call(*arguments, **more)
    except PgError as e:
        return str(e)
    raise AssertionError(f"{arguments} {more} was not refused")


class Fields:
    def __init__(self, data: bytes) -> None:
        self.data, self.at = data, 0

    def take(self, count: int) -> bytes:
        self.at += count
        assert self.at <= len(self.data)
        return self.data[self.at - count:self.at]

    def number(self, size: int) -> int:
        return int.from_bytes(self.take(size), "big")

    def text(self) -> str:
        return self.take(self.data.index(b"\0", self.at) + 1 - self.at)[:-1].decode()

    def row(self) -> list[bytes | str | None]:
        kinds = (self.take(1) for _ in range(self.number(2)))
        return [None if k == b"n" else UNCHANGED if k == b"u" else self.take(self.number(4)) for k in kinds]


class Pgoutput:
    """Decodes messages into tuples that have names instead of OIDs, and no positions or times."""

    def __init__(self) -> None:
        self.tables: dict[int, str] = {}
        self.types: dict[int, str] = {}

    def relation(self, f: Fields) -> tuple[Any, ...]:
        oid, name, identity = f.number(4), f"{f.text()}.{f.text()}", f.take(1)
        columns = [(f.number(1), f.text(), f.number(4), f.number(4)) for _ in range(f.number(2))]
        self.tables[oid] = name
        return name, identity, [(key, column, self.types.get(t, t), typmod) for key, column, t, typmod in columns]

    def fields(self, kind: str, f: Fields) -> tuple[Any, ...]:
        if kind in "BC":
            f.take(20 if kind == "B" else 25)
            return ()
        if kind == "R":
            return self.relation(f)
        if kind == "Y":
            oid = f.number(4)
            self.types[oid] = f"{f.text()}.{f.text()}"
            return (self.types[oid],)
        if kind == "T":
            count, flags = f.number(4), f.number(1)
            return flags, [self.tables[f.number(4)] for _ in range(count)]
        if kind == "M":
            transactional, _ = f.number(1), f.number(8)
            return transactional, f.text(), f.take(f.number(4))
        parts: list[Any] = [self.tables[f.number(4)]]
        while f.at < len(f.data):
            parts += [f.take(1).decode(), f.row()]
        return tuple(parts)

    def decode(self, data: bytes) -> tuple[Any, ...]:
        f = Fields(data)
        kind = f.take(1).decode()
        message = (kind, *self.fields(kind, f))
        assert f.at == len(data), data
        return message


@dataclass
class Message:
    position: int
    data: bytes | None  # None: a keepalive
    wants_reply: bool = False


class Stream:
    """START_REPLICATION on a connection that was opened with replication="database"."""

    def __init__(self, c: Connection, slot: str, options: str = "", after: int = 0) -> None:
        self.c = c
        c.sock.settimeout(60)
        c._send(b"Q", f"START_REPLICATION SLOT {slot} LOGICAL {lsn_text(after)} {options}\0".encode())
        kind, _ = self.receive()
        assert kind == b"W", kind

    def receive(self) -> tuple[bytes, bytes]:
        while True:
            kind, body = self.c._receive()
            if kind == b"E":
                error = PgError(self.c._fields(body))
                if error.fields["S"] != "FATAL":
                    self.c.read_results()
                raise error
            if kind != b"N":
                return kind, body
            if self.c.on_notice:
                self.c.on_notice(self.c._fields(body))

    def next(self) -> Message:
        kind, body = self.receive()
        assert kind == b"d" and body[:1] in b"wk", (kind, body)
        position = int.from_bytes(body[1:9], "big")
        return Message(position, body[25:]) if body[:1] == b"w" else Message(position, None, body[17] != 0)

    def until(self, position: int) -> list[Message]:
        """The messages up to a keepalive that names at least this position."""
        messages = []
        self.acknowledge(0, reply=True)
        while (m := self.next()).data is not None or m.position < position:
            if m.data is not None:
                messages.append(m)
            if m.data is not None and m.position >= position:
                self.acknowledge(0, reply=True)
        return messages

    def acknowledge(self, position: int, reply: bool = False) -> None:
        self.c._send(b"d", b"r" + struct.pack("!QQQq?", position, position, position, 1, reply))

    def end(self) -> list[str]:
        self.c._send(b"c", b"")
        return [result.tag for result in self.c.read_results()]
