#!/usr/bin/env python3
"""Backups under a workload with DDL and crashes, restored to random moments, equal the model and pass `rustdb check`.

    tests/crash/restore_moments.py PROGRAM [RESTORES [SEED]]

It runs three times: clear, encrypted from the start with rotations of data and master key, and encrypted on the way.
Each worker has tables of its own, and counts its commits in the table `progress`. So the counts in a restored directory
say what all tables must hold, and what a worker noted around each COMMIT says which counts the target allows.
"""
import contextlib
import dataclasses
import os
import pathlib
import random
import secrets
import sys
import threading
from typing import Any, Iterator, Optional

import tap
from answers import wait_until
from pgwire import PgError
from restoring import Archiving, rustdb

os.environ.pop("RDB_ENCRYPTION", None)  # the cases bring their own keys
PROGRAM = os.path.abspath(sys.argv[1])
RESTORES = int(sys.argv[2]) if len(sys.argv) > 2 else 1
SEED = int(sys.argv[3]) if len(sys.argv) > 3 else random.randrange(10**9)
WORKERS, ACCOUNTS, COMMITS_PER_STEP = 3, 8, min(4 * RESTORES, 12)
MARKER = "PLANTED-MARKER"
MOMENT = "select pg_wal_lsn_diff(pg_current_wal_lsn(), '0/0'), (extract(epoch from clock_timestamp()) * 1e6)::bigint"


@dataclasses.dataclass
class State:
    """What one worker has done: its tables, as id -> (n, length of v), and its part of each balance."""
    tables: dict[str, dict[int, tuple[int, int]]]
    balances: list[int]

    def copy(self) -> "State":
        return State({name: dict(rows) for name, rows in self.tables.items()}, list(self.balances))


@dataclasses.dataclass
class Commit:
    state: State
    xid: int
    before: tuple[int, ...]  # LSN and time
    after: Optional[tuple[int, ...]] = None  # None: the answer was lost in a crash


def change(rng: random.Random, prefix: str, state: State) -> str:
    """Makes one change in the state, and returns its statement."""
    name = f"{prefix}_{rng.randrange(3)}"
    rows, kind, k = state.tables.get(name), rng.random(), rng.randrange(2, 6)
    if rows is None:
        state.tables[name] = {}
        return (f"create table {name} (id int primary key, n bigint, v text); "
                f"alter table {name} alter v set storage external")
    if kind < 0.45:
        length, count = rng.choice([(20, 5), (300, 300), (30000, 20)])
        ids = range(max(rows, default=0) + 1, max(rows, default=0) + 1 + count)
        rows.update({i: (k, length) for i in ids})
        return (f"insert into {name} select i, {k}, rpad('{MARKER}', {length}, md5(i::text)) "
                f"from generate_series({ids[0]}, {ids[-1]}) i")
    if kind < 0.65:
        rows.update({i: (n + i, length) for i, (n, length) in rows.items() if i % k == 0})
        return f"update {name} set n = n + id where id % {k} = 0"
    if kind < 0.78:
        state.tables[name] = {i: row for i, row in rows.items() if i % k != 1}
        return f"delete from {name} where id % {k} = 1"
    if kind < 0.84:
        return f"drop index if exists {name}_n; create index {name}_n on {name} (n)"
    if kind < 0.89:
        rows.update({i: (n + 1, length) for i, (n, length) in rows.items()})
        return f"alter table {name} alter n type bigint using n + 1"
    if kind < 0.94:
        rows.clear()
        return f"truncate {name}"
    del state.tables[name]
    return f"drop table {name}"


class Worker:
    def __init__(self, number: int, seed: int) -> None:
        self.number, self.rng = number, random.Random(seed)
        self.commits = [Commit(State({}, [0] * ACCOUNTS), 0, (0, 0), (0, 0))]
        self.failure: Optional[BaseException] = None

    def transaction(self, connection: Any) -> None:
        def numbers(sql: str) -> tuple[int, ...]:
            return tuple(int(value) for value in connection.query(sql)[-1].rows[0])

        state = self.commits[-1].state.copy()
        statements = [change(self.rng, f"w{self.number}", state) for _ in range(self.rng.randint(1, 3))]
        for account, amount in zip(sorted(self.rng.sample(range(ACCOUNTS), 2)), (7, -7)):
            state.balances[account] += amount
            statements.append(f"update account set balance = balance + {amount} where id = {account}")
        statements.append(f"update progress set n = {len(self.commits)} where worker = {self.number}")
        xid, *before = numbers(f"begin; {'; '.join(statements)}; select txid_current(), * from ({MOMENT}) m")
        if self.rng.random() < 0.15:
            connection.query("rollback")
            return
        self.commits.append(Commit(state, xid, tuple(before)))
        self.commits[-1].after = numbers(f"commit; {MOMENT}")

    def run(self, server: Archiving, stop: threading.Event) -> None:
        try:
            with contextlib.closing(server.connect()) as connection:
                while not stop.is_set():
                    self.transaction(connection)
        except (OSError, PgError) as error:
            self.failure = error if isinstance(error, PgError) or not stop.is_set() else None

    def settle(self, server: Archiving) -> None:
        """After a crash: forgets a commit that is lost."""
        count = int(server.value(f"select n from progress where worker = {self.number}"))
        assert count == len(self.commits) - 1 or (count == len(self.commits) - 2 and self.commits[-1].after is None)
        del self.commits[count + 1:]
        self.commits[-1].after = self.commits[-1].after or tuple(map(int, server.run(MOMENT)[0]))


class Site:
    def __init__(self, server: Archiving, rng: random.Random, key_file: Optional[pathlib.Path]) -> None:
        self.server, self.rng = server, rng
        self.keys = ["--key-file", str(key_file)] if key_file else []
        self.workers = [Worker(number, rng.randrange(10**9)) for number in range(WORKERS)]
        self.backups: list[tuple[pathlib.Path, tuple[int, ...]]] = []
        server.configure(archive_timeout=1, max_wal_size="4MB")
        server.run(f"create table account as select i as id, 0 as balance from generate_series(0, {ACCOUNTS - 1}) i",
                   f"create table progress as select i as worker, 0 as n from generate_series(0, {WORKERS - 1}) i")

    @contextlib.contextmanager
    def working(self, crash: bool = False) -> Iterator[None]:
        stop = threading.Event()
        threads = [threading.Thread(target=worker.run, args=(self.server, stop)) for worker in self.workers]
        for thread in threads:
            thread.start()
        try:
            self.let_work()
            yield
            self.let_work()
        finally:
            stop.set()
            if crash:
                self.server.kill()
            for thread in threads:
                thread.join()
        assert not any(worker.failure for worker in self.workers), [worker.failure for worker in self.workers]
        if crash:
            self.server.start()
            for worker in self.workers:
                worker.settle(self.server)

    def let_work(self) -> None:
        goals = [len(worker.commits) + COMMITS_PER_STEP for worker in self.workers]
        wait_until(lambda: all(len(worker.commits) >= goal or worker.failure
                               for worker, goal in zip(self.workers, goals)))

    def backup(self) -> None:
        path = self.server.backup(f"backup{len(self.backups)}")
        self.backups.append((path, tuple(map(int, self.server.run(MOMENT)[0]))))

    def choose_target(self, since: tuple[int, ...]) -> tuple[list[Any], int, int, int, Optional[Commit]]:
        """Options; whether they bound the LSN (0) or the time (1); the bounds; and a commit that must be left out."""
        commit = self.rng.choice([c for worker in self.workers for c in worker.commits
                                  if c.before[0] > since[0] and c.before[1] > since[1]])
        assert commit.after is not None
        kind = self.rng.randrange(3)
        if kind == 2:
            return ["--before-xid", commit.xid], 0, commit.before[0], commit.after[0], commit
        at = self.rng.randint(commit.before[kind], commit.after[kind])
        time = self.server.value(f"select timestamptz 'epoch' + interval '{at} microseconds'") if kind else ""
        return ["--to-time", time] if kind else ["--to-lsn", f"{at >> 32:X}/{at & 0xffffffff:X}"], kind, at, at, None

    def restore_and_compare(self, backup: pathlib.Path, since: tuple[int, ...]) -> None:
        words, axis, low, high, left_out = self.choose_target(since)
        with Archiving(PROGRAM, "--set", "archive_directory=", *self.keys) as copy:
            copy.restore(backup, "--archive", self.server.archive, *self.keys, *words)
            counts = [int(n) for n, in copy.start().run("select n from progress order by worker")]
            states = [worker.commits[count].state for worker, count in zip(self.workers, counts)]
            for worker, count in zip(self.workers, counts):
                kept, cut = worker.commits[:count + 1], worker.commits[count + 1:]
                assert all(c is not left_out and c.before[axis] <= high for c in kept), (words, "too much")
                assert all(c.after and c.after[axis] > low for c in cut), (words, "too little")
            tables = {name: rows for state in states for name, rows in state.tables.items()}
            names = copy.run("select tablename from pg_tables where tablename ~ '^w[0-9]'")
            assert {name for name, in names} == set(tables), words
            for name, rows in tables.items():
                found = copy.run(f"select id, n, length(v) from {name} "
                                 f"where v = rpad('{MARKER}', length(v), md5(id::text))")
                assert {int(i): (int(n), int(length)) for i, n, length in found} == rows, (words, name)
            balances = [int(balance) for balance, in copy.run("select balance from account order by id")]
            assert balances == [sum(parts) for parts in zip(*(state.balances for state in states))], words
            copy.stop_and_check(*self.keys)

    def finish(self) -> None:
        self.server.flush()
        rustdb(PROGRAM, "archive", "verify", self.server.archive)
        for i in range(RESTORES):
            self.restore_and_compare(*self.backups[(SEED + i) % len(self.backups)])

    def encrypt(self, cipher: str) -> None:
        self.server.run(f"select rustdb_encrypt('{cipher}')")

    def await_encryption(self) -> None:
        wait_until(lambda: self.server.value("select state from rustdb_encryption") == "on")


@contextlib.contextmanager
def site(encrypted: bool, born_with_key: bool = False) -> Iterator[tuple[Site, pathlib.Path]]:
    print(f"# seed {SEED}")
    with Archiving(PROGRAM) as server:
        key_file = pathlib.Path(server.folder, "keys")
        key_file.touch(0o600)
        key_file.write_text(secrets.token_hex(32) + "\n")
        server.options += ("--key-file", str(key_file)) if born_with_key else ()
        yield Site(server.start_archiving(), random.Random(SEED), key_file if encrypted else None), key_file


def more_rounds(s: Site) -> None:
    for _ in range(RESTORES // 10):
        with s.working(crash=s.rng.random() < 0.5):
            s.backup()


def has_marker(folder: pathlib.Path) -> bool:
    return any(MARKER.encode() in file.read_bytes() for file in folder.rglob("*") if file.is_file())


def clear() -> None:
    with site(False) as (s, _):
        with s.working(crash=True):
            s.backup()
        with s.working():
            s.backup()
        more_rounds(s)
        s.finish()
        assert has_marker(s.backups[-1][0]), "the scan finds nothing"


def encrypted_with_rotations() -> None:
    with site(True, born_with_key=True) as (s, key_file):
        with s.working(crash=True):
            s.backup()
            s.encrypt("chacha20-poly1305")
            s.backup()
        with s.working():
            new = secrets.token_hex(32) + "\n"
            key_file.write_text(new + key_file.read_text())
            s.server.run("select pg_reload_conf()")
            key_file.write_text(new)
        s.await_encryption()
        more_rounds(s)
        s.finish()
        assert s.server.stop() == 0  # it renames a file of the archive every second
        assert not any(has_marker(folder) for folder in (s.server.archive, *(path for path, _ in s.backups)))
        compressed = [file for file in s.server.archive.glob("*.wal") if file.read_bytes()[12]]
        assert not compressed, "they could hide the marker"
        assert len(list(s.server.archive.glob("*.keyring"))) == 1
        with Archiving(PROGRAM) as copy:
            assert "master key" in copy.refuses(s.backups[0][0], "--archive", s.server.archive)


def encrypted_on_the_way() -> None:
    with site(True) as (s, key_file):
        with s.working():
            s.backup()
            s.server.configure(encryption_key_file=key_file)
            s.encrypt("aes-256-gcm")
            s.backup()
        s.await_encryption()
        more_rounds(s)
        s.finish()
        with Archiving(PROGRAM, "--set", "archive_directory=", *s.keys) as copy:  # a restore converts again
            copy.restore(s.backups[0][0], "--archive", s.server.archive, *s.keys)
            copy.start()
            wait_until(lambda: copy.value("select state from rustdb_encryption") == "on")
            assert copy.stop() == 0 and not has_marker(pathlib.Path(copy.data))


tap.run(clear, encrypted_with_rotations, encrypted_on_the_way)
