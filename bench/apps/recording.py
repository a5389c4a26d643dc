"""Runs a program on PostgreSQL, and keeps a dump of its data with a recording of the requests that followed."""
import argparse
import contextlib
import fcntl
import hashlib
import inspect
import json
import pathlib
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from harness.systems import System

from apps.program import DATABASE, Command, Program
from apps.servers import Theirs, address, create_database
from apps.user import HOST, USERS, User

START_SECONDS_MAX = 300
STOP_SECONDS_MAX = 20
Process = subprocess.Popen[bytes]


def is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex((HOST, port)) == 0


@contextlib.contextmanager
def serving(command: Command, port: int, log: pathlib.Path, **options: Any) -> Iterator[Process]:
    if is_listening(port):
        raise RuntimeError(f"port {port} is taken")
    with log.open("ab") as output, subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                                                    **options) as process:
        try:
            deadline = time.monotonic() + START_SECONDS_MAX
            while not is_listening(port):
                if process.poll() is not None or time.monotonic() > deadline:
                    raise RuntimeError(f"{command[0]} did not start: see {log}")
                time.sleep(0.1)
            yield process
        finally:
            process.terminate()
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(STOP_SECONDS_MAX)
            process.kill()


def warm_up(program: Program) -> list[User]:
    users = [User(program.port, number) for number in range(1, USERS + 1)]
    for user in users:
        program.log_in(user)
        user.connection.close()
    program.visit(users[0])
    users[0].connection.close()
    return users


def drive(program: Program, users: list[User]) -> int:
    """Returns the number of requests."""
    def visits(user: User) -> int:
        user.requests = 0
        with contextlib.closing(user.connection):
            for _ in range(program.visits):
                program.visit(user)
        return user.requests
    with ThreadPoolExecutor(len(users)) as threads:
        return sum(threads.map(visits, users))


class Recording:
    def __init__(self, options: argparse.Namespace, program: type[Program]) -> None:
        self.options, self.program = options, program
        self.folder: pathlib.Path = options.keep / "recordings" / program.name.lower()
        self.dump, self.traffic, self.stamp = (self.folder / name for name in ("dump.sql", "traffic", "stamp.json"))

    def source_hash(self) -> str:
        source = pathlib.Path(inspect.getfile(self.program))
        files = sorted(source.parent.glob(f"{source.stem}.*"))
        return hashlib.sha256(b"".join(file.read_bytes() for file in files)).hexdigest()

    def is_current(self) -> bool:
        return self.stamp.exists() and json.loads(self.stamp.read_bytes())["source"] == self.source_hash()

    def requests(self) -> int:
        return int(json.loads(self.stamp.read_bytes())["requests"])

    def provide(self) -> None:
        """Of two runs that share the cache, the second waits for the recording of the first."""
        self.folder.mkdir(parents=True, exist_ok=True)
        with (self.folder / "lock").open("wb") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if self.options.record or not self.is_current():
                print(f"recording {self.program.name} into {self.folder}", file=sys.stderr)
                self.make()

    def make(self) -> None:
        options = self.options
        self.stamp.unlink(missing_ok=True)
        with Theirs(options.pg18, options.port) as db, tempfile.TemporaryDirectory(prefix="rustdb-app-") as work:
            create_database(db, self.program)
            with contextlib.closing(db.connect(DATABASE)) as connection:
                requests = self.record(db, self.program(options.keep / "programs", pathlib.Path(work), connection,
                                                        options.port + 1, options.port + 2))
        self.stamp.write_text(json.dumps({"source": self.source_hash(), "requests": requests}), encoding="utf-8")

    def proxy(self, db: System, port: int) -> contextlib.AbstractContextManager[Process]:
        self.traffic.unlink(missing_ok=True)
        command = [self.options.replayer, "record", "--port", str(port), "--to", address(db), self.traffic]
        return serving(command, port, self.folder / "record.log")

    def record(self, db: System, program: Program) -> int:
        """The program has no connection between the two proxies, so the recording begins exactly at the dump."""
        with contextlib.ExitStack() as running:
            with self.proxy(db, program.db_port):
                command = program.prepare()
                running.callback(program.close)
                running.enter_context(serving(command, program.port, self.folder / "program.log",
                                              cwd=program.work, env=program.environment))
                program.fill(User(program.port, 0))
                program.db.query("vacuum analyze")
                users = warm_up(program)
            subprocess.run([self.options.pg18 / "bin/pg_dump", "--exclude-schema=skew", "--file", self.dump,
                            address(db)], check=True)
            with self.proxy(db, program.db_port):
                requests = drive(program, users)
        return requests
