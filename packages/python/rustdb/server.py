"""Throw-away servers. Each is a child process that stops when its input ends, so it never outlives this process.

The package needs no driver: it runs its own statements over HTTP.
"""
import base64
import collections
import http.client
import itertools
import json
import os
import re
import secrets
import subprocess
import tempfile
import threading
import urllib.parse
import weakref
from decimal import Decimal
from typing import IO, Any, Self

from . import errors, native
from .engine import Settings, setting_texts
from .statement import quoted

HOST = "127.0.0.1"
USER = "postgres"
LOG_LINES_MAX = 1000
READY = re.compile(r"ready for connections on .*, port (\d+)")
# The password is random and long, so Argon2 would only slow the start down.
DEFAULTS = {"password_verifiers": "scram-sha-256"}

running: set["Server"] = set()  # so that `start().url` outlasts the garbage collector


def unchanged_number(text: str) -> float | Decimal:
    number, exact = float(text), Decimal(text)
    return number if Decimal(repr(number)) == exact else exact


def as_floats(value: Any) -> Any:
    if isinstance(value, list):
        return list(map(as_floats, value))
    return float(value) if isinstance(value, Decimal) else value


class Database:
    """A database of a throw-away server. A `with` block drops it."""

    def __init__(self, server: "Server", name: str) -> None:
        self.server, self.name = server, name
        user, path = (urllib.parse.quote(text, safe="") for text in (server.user, name))
        self.url = f"postgresql://{user}:{server.password}@{HOST}:{server.port}/{path}"

    def execute(self, sql: str) -> list[list[Any]]:
        """Runs a text as one transaction, and gives the rows of its last statement, as JSON has them."""
        login = base64.b64encode(f"{self.server.user}:{self.server.password}".encode()).decode()
        client = http.client.HTTPConnection(HOST, self.server.port)
        try:
            client.request("POST", "/query?database=" + urllib.parse.quote(self.name, safe=""), sql.encode(),
                           {"Authorization": f"Basic {login}", "Content-Type": "application/sql"})
            try:
                body = client.getresponse().read()
            except http.client.IncompleteRead as aborted:  # After a late error, whole JSON precedes the abort.
                body = aborted.partial
            answer = json.loads(body, parse_float=unchanged_number)
        except (OSError, http.client.HTTPException, json.JSONDecodeError) as error:
            raise errors.OperationalError(f"the server does not answer: {error}") from error
        finally:
            client.close()
        failure = answer.get("error", answer)
        if "code" in failure:
            raise errors.from_fields(*(failure.get(field, "") for field in ("code", "message", "detail", "hint")))
        rows: list[list[Any]] = answer["rows"]
        # The server prints a few doubles with other digits than Python does, such as 1e23.
        for number, column in enumerate(answer["columns"]):
            if column["type"].startswith("double precision"):
                for row in rows:
                    row[number] = as_floats(row[number])
        return rows

    def copy(self) -> "Database":
        """Makes a new database with the same contents."""
        return self.server.create_database(template=self.name)

    def drop(self) -> None:
        """Also ends the sessions that are still connected to it."""
        Database(self.server, "postgres").execute(f"DROP DATABASE IF EXISTS {quoted(self.name)} WITH (FORCE)")

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.drop()


def end_process(process: "subprocess.Popen[bytes]", parent: int) -> None:
    if parent == os.getpid():
        assert process.stdin is not None
        process.kill()  # It has nothing to save.
        process.wait()
        process.stdin.close()


class Server:
    """See start(). `log` has the last lines of the server's log."""

    host, user = HOST, USER

    def __init__(self, settings: Settings | None, locale: str | None, timeout: float,
                 base: str | os.PathLike[str] | None = None, user: str = USER) -> None:
        self.user = user
        self.password = secrets.token_hex(16)
        self.log: collections.deque[str] = collections.deque(maxlen=LOG_LINES_MAX)
        self._numbers = itertools.count(1)
        options = [f"--set={name}={value}" for name, value in (DEFAULTS | setting_texts(settings)).items()]
        options += [f"--locale={locale}"] if locale else []
        options += [f"--user={user}" if base is None else f"--from={os.fspath(base)}"]
        with tempfile.TemporaryFile() as password:
            os.write(password.fileno(), self.password.encode())
            # A session of its own keeps Ctrl-C away from it, so that fixtures can still clean up.
            process = subprocess.Popen(
                [native.PROGRAM, "serve", "--temporary", "--until-eof", "--port=0", *options,
                 f"--password-file=/proc/self/fd/{password.fileno()}"], pass_fds=[password.fileno()],
                stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, start_new_session=True)
        self.pid = process.pid
        self._stop = weakref.finalize(self, end_process, process, os.getpid())
        assert process.stderr is not None
        self.port = self._wait_for_port(process.stderr, timeout)
        self.url = Database(self, "postgres").url

    def _wait_for_port(self, output: IO[bytes], timeout: float) -> int:
        log, decided = self.log, threading.Event()
        ports: list[int] = []

        def read_log() -> None:
            with output:
                for line in output:
                    log.append(line.decode(errors="replace").rstrip())
                    if not ports and (ready := READY.search(log[-1])):
                        ports.append(int(ready[1]))
                        decided.set()
            decided.set()

        threading.Thread(target=read_log, name="rustdb log", daemon=True).start()
        decided.wait(timeout)
        if not ports:
            self.stop()
            raise errors.OperationalError("the server did not start:\n" + "\n".join(log))
        return ports[0]

    def execute(self, sql: str) -> list[list[Any]]:
        """As Database.execute, in the database of `url`."""
        return Database(self, "postgres").execute(sql)

    def database(self, name: str) -> Database:
        """One that exists, as those of a branch do."""
        return Database(self, name)

    def create_database(self, name: str | None = None, *, template: str = "template1") -> Database:
        name = name or f"test_{next(self._numbers)}"
        self.execute(f"CREATE DATABASE {quoted(name)} TEMPLATE {quoted(template)}")
        return Database(self, name)

    def stop(self) -> None:
        running.discard(self)
        self._stop()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()


def start(*, settings: Settings | None = None, locale: str | None = None, timeout: float = 60,
          base: str | os.PathLike[str] | None = None, user: str = USER) -> Server:
    """Starts a server on a free port of 127.0.0.1, with a random password. Its `url` is for any driver.

    It is empty, or a branch of `base`: a stopped data directory or a backup, whose administrator is `user`.
    It runs until stop(), the end of its `with` block, or the end of this process, and leaves nothing behind.
    """
    server = Server(settings, locale, timeout, base, user)
    running.add(server)
    return server
