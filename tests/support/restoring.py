"""What the tests of archive and restore share."""
import contextlib
import json
import os
import pathlib
import re
import struct
import subprocess
import time
from typing import Any, Callable, Iterator

import tap
import web
from answers import wait_until
from damage import Directory

RARELY = "0 0 29 2 *"


def rustdb(program: str, *words: Any, status: int = 0) -> str:
    done = subprocess.run([program, *map(str, words)], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=600, check=False)
    assert done.returncode == status, (words, done.returncode, done.stdout)
    return done.stdout


def inverted(content: bytes, offset: int) -> bytes:
    """Damages 16 bytes. After a change of one bit, about one zstd frame in a hundred still has the same content."""
    return content[:offset] + bytes(byte ^ 0xFF for byte in content[offset:offset + 16]) + content[offset + 16:]


class Archiving(Directory):
    """A server, not started on entry, whose archive and backups lie beside its data directory."""

    def __init__(self, program: str, *options: str) -> None:
        super().__init__(program, *options)
        self.archive = pathlib.Path(self.folder, "it's the $(archive)")

    def configure(self, **settings: Any) -> None:
        quoted = {name: str(value).replace("'", "''") for name, value in settings.items()}
        self.run(*(f"alter system set {name} = '{value}'" for name, value in quoted.items()), "select pg_reload_conf()")

    def start_archiving(self) -> "Archiving":
        self.start()
        self.configure(archive_directory=self.archive)
        return self

    def flush(self) -> str:
        """Returns a position up to which the log is archived."""
        answers: list[str] = []

        def is_archived() -> bool:
            warnings: list[Any] = []
            connection = self.connect()
            connection.on_notice = warnings.append
            answers.append(connection.query("select pg_switch_wal()")[0].rows[0][0].decode())
            connection.close()
            return not warnings

        wait_until(is_archived)
        return answers[-1]

    def encrypt(self) -> None:
        self.configure(encryption_key_command=f"echo {os.urandom(32).hex()}")
        self.run("select rustdb_encrypt()")
        wait_until(lambda: self.value("select pages_left from rustdb_encryption") == "0")

    def metric(self, name: str) -> float:
        text = web.request(self, "GET", "/metrics", user=None).body.decode()
        return float(re.findall(f"^{name} (.*)", text, re.MULTILINE)[0])

    def checked(self, **settings: Any) -> dict[str, Any]:
        """Reloads, and returns the row of rustdb_backup_check after the next check."""
        since = self.value("select clock_timestamp()")
        self.configure(**settings)
        return self.await_check(f"checked_at > '{since}' and state <> 'failed'")

    def await_check(self, condition: str) -> dict[str, Any]:
        query = f"select to_json(c) from rustdb_backup_check c where {condition}"
        wait_until(lambda: self.run(query))
        return dict(json.loads(self.value("select to_json(c) from rustdb_backup_check c")))

    def back_up_by_schedule(self, **settings: Any) -> dict[str, Any]:
        """Takes at least one backup, and returns the check of all that were taken."""
        done = "select count(*) from rustdb_backups where state = 'done'"
        before = self.value(done)
        self.configure(backup_schedule="1 second", **settings)
        wait_until(lambda: self.value(done) != before)
        self.configure(backup_schedule=RARELY)
        wait_until(lambda: self.metric("rustdb_backup_next_timestamp_seconds") > time.time() + 5)
        return self.checked()

    def login(self) -> list[str]:
        return ["--host", self.host, "--port", str(self.port), "-U", "postgres"]

    def backup(self, name: str, *words: Any, status: int = 0) -> pathlib.Path:
        to = pathlib.Path(self.folder, name)
        rustdb(self.program, "backup", *self.login(), "--to", to, *words, status=status)
        return to

    def restore(self, backup: pathlib.Path, *words: Any) -> str:
        """Makes this server's data directory."""
        return rustdb(self.program, "restore", "--backup", backup, "--data", self.data, *words)

    def refuses(self, backup: pathlib.Path, *words: Any, status: int = 1) -> str:
        output = rustdb(self.program, "restore", "-q", "--backup", backup, "--data", self.data, *words, status=status)
        assert not os.path.exists(self.data), os.listdir(self.data)
        return output

    def stop_and_check(self, *words: Any) -> None:
        assert self.stop() == 0, self.log()
        rustdb(self.program, "check", self.data, *words)


@contextlib.contextmanager
def restored(program: str, backup: Any, *words: Any) -> Iterator[Archiving]:
    """A running copy, which is checked at the end."""
    with Archiving(program, "--set", "archive_directory=", "--set", "backup_schedule=") as copy:
        copy.restore(backup, *words)
        yield copy.start()
        copy.stop_and_check()


def clock_of(s: Archiving) -> Callable[[float], None]:
    """Returns a function that puts the server's clock so many days ahead. To be called before it starts."""
    preload = pathlib.Path(s.program).resolve().parent / "tests/isolation/machine_faults.so"
    if not preload.exists():
        raise tap.Skip(f"{preload} is not built")
    machine = pathlib.Path(s.folder, "machine")
    machine.write_bytes(bytes(24))
    s.environment = {"LD_PRELOAD": str(preload), "MACHINE_FAULTS": str(machine)}

    def set_clock(days: float) -> None:
        with machine.open("r+b") as file:
            file.write(struct.pack("q", round(days * 86400)))
    return set_clock


def listed(program: str, series: Any) -> list[tuple[str, ...]]:
    """Name and kind of each backup."""
    return [tuple(line.split()[:2]) for line in rustdb(program, "backup", "list", series).splitlines()]
