#!/usr/bin/python3
r"""The server answers as PostgreSQL 15 does, message by message: tags, notices, types, all fields of errors. Speaks TAP.

    tests/wire/test_transcripts.py PROGRAM [FILE ...]
    tools/oracle.sh tests/wire/test_transcripts.py --record [FILE ...]

In a file of transcripts/ the indented lines are the answer, up to ReadyForQuery, to the line before them:

    > SQL           a Query message
    >> A | B        other messages (class Messages), their arguments quoted as for a shell, with \x00 and \n for bytes
    & SQL           a Query that comes to wait for a lock
    <               nothing is sent

A name before the mark chooses another connection. ReadyForQuery is shown only within a transaction block.
"""
import codecs
import difflib
import os
import pathlib
import re
import select
import shlex
import struct
import sys

from pgwire import Connection
from server import Server

HERE = pathlib.Path(__file__).resolve().parent
OWN = "differences.txt"  # our own answers, where they are known not to be PostgreSQL's: never recorded
SECONDS_MAX = 30
FIRST_USER_OID = 16384
FIELDS = {"P": "position", "D": "detail", "H": "hint", "W": "context", "s": "schema", "t": "table", "c": "column", "d": "type",
          "n": "constraint"}
# Clients act on an error that names one of these. RustDB sends no other routine.
ROUTINES = {"FetchPreparedStatement", "RevalidateCachedQuery", "transformAssignedExpr", "ReplicationSlotAcquire",
            "_bt_check_unique"}
BARE = {b"1": "ParseComplete", b"2": "BindComplete", b"3": "CloseComplete", b"n": "NoData", b"s": "PortalSuspended",
        b"I": "EmptyQueryResponse", b"G": "CopyInResponse", b"H": "CopyOutResponse", b"c": "CopyDone"}


class Messages:
    """Kind and body of what a client sends, by the names in the protocol's description."""

    def query(self, sql):
        return b"Q", sql + b"\0"

    def parse(self, sql, name=b"", *types):
        return b"P", name + b"\0" + sql + b"\0" + struct.pack(f"!h{len(types)}i", len(types), *map(int, types))

    def bind(self, statement=b"", portal=b"", form=b"text", *values):
        forms = struct.pack("!hh", 1, form == b"binary")
        parameters = struct.pack("!h", len(values)) + b"".join(struct.pack("!i", len(v)) + v for v in values)
        return b"B", portal + b"\0" + statement + b"\0" + forms + parameters + forms

    def describe(self, kind, name=b""):
        return b"D", kind + name + b"\0"

    def execute(self, portal=b"", rows=b"0"):
        return b"E", portal + b"\0" + struct.pack("!i", int(rows))

    def close(self, kind, name=b""):
        return b"C", kind + name + b"\0"

    def sync(self):
        return b"S", b""

    def copydata(self, data):
        return b"d", data

    def copydone(self):
        return b"c", b""

    def copyfail(self, why):
        return b"f", why + b"\0"


def show_value(value):
    if value is None:
        return "NULL"
    text = value.decode(errors="replace")
    return "0x" + value.hex() if re.search("[\0-\b\ufffd]", text) else repr(text)


def show_columns(body):
    """name:type, then (modifier) and @attribute where there are such."""
    for name, facts in re.findall(b"([^\0]*)\0(.{18})", body[2:], re.DOTALL):
        table, attribute, oid, _, modifier, _ = struct.unpack("!IhIhih", facts)
        yield (f"{name.decode()}:{oid if oid < FIRST_USER_OID else 'user'}" + (f"({modifier})" if modifier != -1 else "") +
               (f"@{attribute}" if table else ""))


def show_report(fields):
    yield f"{fields['S']} {fields['C']} {fields['M']}"
    for key, name in FIELDS.items():
        if key in fields:
            yield f"  {name} " + re.sub(r"([Pp]rocess|transaction|relation|database) \d+", r"\1 N", repr(fields[key]))
    if fields.get("R") in ROUTINES:
        yield f"  routine {fields['R']}"


class Client(Connection):
    def send_messages(self, text):
        for message in text.split(" | "):
            name, *arguments = shlex.split(message)
            self._send(*getattr(Messages(), name.lower())(*(codecs.escape_decode(a)[0] for a in arguments)))

    def answer(self):
        while True:
            kind, body = self._receive()
            if kind == b"Z":
                yield from [] if body == b"I" else [f"Ready {body.decode()}"]
                return
            if kind in b"EN":
                yield from show_report(self._fields(body))
                if self._fields(body)["S"] == "FATAL":
                    return
            elif kind == b"T":
                yield " ".join(["Columns", *show_columns(body)])
            elif kind == b"D":
                yield " ".join(["Row", *map(show_value, self._data_row(body))])
            elif kind == b"t":
                yield " ".join(["Parameters", *(str(oid) for oid, in struct.iter_unpack("!I", body[2:]))])
            elif kind == b"S":
                yield "ParameterStatus " + body[:-1].replace(b"\0", b"=").decode()
            elif kind == b"A":
                sender = "itself" if struct.unpack("!i", body[:4])[0] == self.pid else "another"
                yield " ".join(["Notification", *map(show_value, body[4:-1].split(b"\0")), "from", sender])
            elif kind == b"d":
                yield "CopyData " + show_value(body)
            else:
                yield body[:-1].decode() if kind == b"C" else BARE[kind]


def without_idle_columns(parts):
    """PostgreSQL finds some errors while it plans, so before it describes the rows; no client can rely on which."""
    return [part for part, behind in zip(parts, [*parts[1:], ""]) if not (part.startswith("Columns") and behind.startswith("ERROR"))]


def comes_to_wait(admin, client):
    while not admin.query(f"SELECT unnest(pg_blocking_pids({client.pid}))")[0].rows:
        if select.select([client.sock], [], [], 0.01)[0]:
            return False
    return True


def play(lines, host, port):
    """Yields the lines with the answers of this server."""
    admin = Connection(host, port)
    admin.query("CREATE DATABASE transcript")
    clients = {}
    for line in lines:
        if not line.startswith(" "):
            yield line
        step = re.fullmatch(r"(\w*)(>>|[>&<]) ?(.*)", line)
        if step is None:
            continue
        name, mark, text = step.groups()
        if name not in clients:
            clients[name] = Client(host, port, database="transcript", timeout=SECONDS_MAX, TimeZone="UTC", application_name=name)
        client = clients[name]
        if mark != "<":
            (client.send_messages if mark == ">>" else client.send_query)(text)
        if mark == "&":
            yield "    waits" if comes_to_wait(admin, client) else "    does not wait"
        else:
            yield from ("    " + part for part in without_idle_columns(list(client.answer())))
    for client in clients.values():
        client.close()
    admin.query("DROP DATABASE transcript WITH (FORCE)")
    admin.close()


def record(files):
    for path in (p for p in files if p.name != OWN):
        lines = play(path.read_text(encoding="utf-8").splitlines(), os.environ["PGHOST"], int(os.environ["PGPORT"]))
        path.write_text("\n".join(lines) + "\n", encoding="utf-8")


def compare(program, files):
    failed = False
    print(f"1..{len(files)}")
    with Server(program, "--set", "work_mem=4MB") as server:
        for number, path in enumerate(files, 1):
            wanted = path.read_text(encoding="utf-8").splitlines()
            got = list(play(wanted, server.host, server.port))
            for line in difflib.unified_diff(wanted, got, "PostgreSQL", "here", lineterm="", n=2):
                print("#", line)
            print(f"{'ok' if got == wanted else 'not ok'} {number} - {path.name}")
            failed |= got != wanted
    return failed


def main():
    files = [pathlib.Path(name) for name in sys.argv[2:]] or sorted(HERE.glob("transcripts/*.txt"))
    return record(files) if sys.argv[1] == "--record" else compare(sys.argv[1], files)


if __name__ == "__main__":
    sys.exit(main())
