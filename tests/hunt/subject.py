"""The RustDB server under test, in a new data directory."""
import contextlib
import os
import re
import shutil
import subprocess

import web
from hunt import judge
from hunt.client import SILENCE_SECONDS_MAX, Client
from hunt.steps import Failure
from server import Server

POSTGRES_BIN = os.environ.get("RDB_ORACLE_BIN", "/usr/lib/postgresql/15/bin")
PATH_COUNT = re.compile(r'^rustdb_code_path_runs_total{path="(\w+)"} (.*)', re.MULTILINE)
REPORT = re.compile(r"^.*(Sanitizer|runtime error:|[Aa]ssertion|PANIC)(?s:.*)", re.MULTILINE)


def command_failure(kind: str, *command: str) -> Failure | None:
    try:
        done = subprocess.run(command, capture_output=True, text=True, errors="replace", check=False,
                              timeout=3 * SILENCE_SECONDS_MAX)
    except subprocess.TimeoutExpired:
        return Failure("hang", f"{kind} does not end")
    return Failure(kind, (done.stdout + done.stderr)[-2000:]) if done.returncode else None


class Subject:
    def __init__(self, program: str, settings: tuple[str, ...]) -> None:
        self.server = Server(program, *(word for setting in settings for word in ("--set", setting)))
        self.process = self.server.__enter__().process
        self.sessions = [self.connect("postgres") for _ in range(2)]

    def connect(self, database: str) -> Client:
        return Client(self.server.host, self.server.port, database, self.server.folder)

    def is_usable(self) -> bool:
        return self.process.poll() is None and not any(s.connection.closed for s in self.sessions)

    def crash(self) -> Failure | None:
        """What the log and the exit status say, after a connection was lost or the server has stopped."""
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.process.wait(1)
        log, status = self.server.log(), self.process.poll()
        if report := REPORT.search(log):
            return Failure("crash", "\n".join(line[:200] for line in report[0].splitlines()[:16]))
        return Failure("crash", f"exit status {status}\n{log[-600:]}") if status else None

    def path_counts(self) -> dict[str, int]:
        """How often each operator and fast path has run. Only builds with slow checks count that."""
        try:
            metrics = web.request(self.server, "GET", "/metrics", user=None).body.decode()
        except OSError:  # The check that follows reports a server that has died.
            return {}
        return {name: int(float(count)) for name, count in PATH_COUNT.findall(metrics)}

    def restore(self, query: str) -> Failure | None:
        address = "-h", self.server.host, "-p", str(self.server.port), "-U", "postgres"
        dump = f"{self.server.folder}/dump"
        before = self.sessions[0].run_all(["create database restored", "set timezone = 'UTC'", query])
        if before.error:
            return judge.error_failure(before)
        failure = (command_failure("dump", f"{POSTGRES_BIN}/pg_dump", *address, "-Fc", "-Z0", "-f", dump, "postgres") or
                   command_failure("restore", f"{POSTGRES_BIN}/pg_restore", *address, "-e", "-d", "restored",
                                   "--enable-row-security", dump))
        if failure:
            return failure
        with contextlib.closing(self.connect("restored")) as restored:
            failure = judge.difference(query, restored.run(query), before)
        return failure and Failure(f"{failure.kind} after restore", failure.detail)

    def check(self) -> Failure | None:
        try:
            self.server.stop(SILENCE_SECONDS_MAX)
        except subprocess.TimeoutExpired:
            return Failure("hang", "the server does not stop")
        return self.crash() or command_failure("check", self.server.program, "check", self.server.data)

    def close(self) -> None:
        for session in self.sessions:
            session.close()
        self.server.kill()
        shutil.rmtree(self.server.folder, ignore_errors=True)
