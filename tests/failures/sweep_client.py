"""The connection of the sweep: runs statements as a plain role and notes every crash, hang and internal error."""
import collections
import re
import socket
import struct
import subprocess

from pgwire import PgError

STATEMENT_TIMEOUT_MS = 300
HANG_SECONDS = 30
UNBUILT = "0A000"


class Client:
    def __init__(self, server):
        self.server = server
        self.outcomes = collections.Counter()
        self.finds = collections.defaultdict(list)  # what went wrong -> the statements
        self.sqlstate = ""  # of the last statement; empty if it succeeded
        self.connection = self.connect()

    def connect(self):
        return self.server.connect(user="plain", timeout=HANG_SECONDS, statement_timeout=STATEMENT_TIMEOUT_MS)

    def run(self, sql, data=None):
        """The rows of a simple query; None if it fails."""
        return self.attempt(sql, lambda: self.connection.query(sql, data))

    def execute(self, sql, types, values, binary_in=False, binary_out=False):
        """The same through Parse, Bind and Execute. A type 0 is left to the server; a value is bytes or None."""
        def exchange():
            parse = b"\0" + sql.encode() + b"\0" + struct.pack(f"!h{len(types)}I", len(types), *types)
            bind = b"\0\0" + struct.pack("!hhh", 1, binary_in, len(values))
            for value in values:
                bind += struct.pack("!i", -1) if value is None else struct.pack("!i", len(value)) + value
            messages = ((b"P", parse), (b"B", bind + struct.pack("!hh", 1, binary_out)), (b"D", b"P\0"),
                        (b"E", b"\0\0\0\0\0"), (b"S", b""))
            self.connection.sock.sendall(b"".join(k + struct.pack("!i", len(b) + 4) + b for k, b in messages))
            return self.connection.read_results()
        return self.attempt(f"{sql} -- types {types}, {'binary' if binary_in else 'text'} {values}", exchange)

    def attempt(self, description, call):
        self.sqlstate = "lost"
        try:
            results = call()
            self.sqlstate = ""
            self.outcomes["succeeded"] += 1
            return results[-1].rows
        except PgError as e:
            self.sqlstate = e.sqlstate
            self.outcomes[{UNBUILT: "not built", "57014": "cancelled"}.get(e.sqlstate, "refused")] += 1
            if e.sqlstate.startswith("XX"):
                self.finds[f"{e} {e.fields.get('D', '')}"].append(description)
            if e.fields.get("S") == "FATAL":  # as after pg_terminate_backend of itself
                self.reconnect()
            elif self.connection.status != "I":
                self.connection.query("rollback")
        except socket.timeout:
            self.finds[f"no answer within {HANG_SECONDS} s"].append(description)
            self.restart()
        except OSError:
            self.finds[self.cause_of_death()].append(description)
            self.restart()
        return None

    def cause_of_death(self):
        try:
            status = self.server.process.wait(HANG_SECONDS)
        except subprocess.TimeoutExpired:
            return "the connection was closed without an error"
        log = self.server.log()
        last_run = log[log.rfind("ready for connections"):]
        cause = re.search(r"ASSERT failed.*|SUMMARY: .*|\S+ runtime error: .*", last_run)
        return cause[0] if cause else f"the server ended with status {status}"

    def reconnect(self):
        self.connection.drop()
        self.connection = self.connect()

    def restart(self):
        self.outcomes["lost"] += 1
        self.server.kill()
        self.server.start()
        self.reconnect()
