#!/usr/bin/python3
"""Measures encryption, backup, change capture, feeds and projections, and writes bench/reports/HISTORY.md.

    bench/history.py BUILD_FOLDER [--only TEXT]

With --only, the cases whose function names contain the text are printed, and the report stays as it is. With
BENCH_TINY=1 in the environment, all sizes are so small that the run only shows whether the cases work.
"""
import concurrent.futures
import contextlib
import functools
import os
import pathlib
import re
import secrets
import shutil
import statistics
import subprocess
import tempfile
import threading
import time
import urllib.parse
from collections.abc import Callable, Iterator, Sequence
from typing import IO, Any

from harness.figures import Figure, main, medians
from harness.systems import BIN, PostgreSQL, RustDB, System, pgbench, thread_seconds
from pgwire import Connection

TINY = "BENCH_TINY" in os.environ
TURNS, LOAD_TURNS, CLIENTS = (1, 1, 2) if TINY else (3, 15, 8)
SECONDS = 1  # of a turn of TPC-B: the disk's speed changes slowly, so short turns meet the same disk
LONG_SECONDS = 3  # beside work that takes seconds itself
SCALE, BACKUP_SCALE = (1, 1) if TINY else (10, 30)
FEED_TRANSACTIONS, ROWS_PER_TRANSACTION = (5, 100) if TINY else (1000, 1000)
SAMPLES = 20 if TINY else 1000  # of a delay
PROJECTED_ROWS = (1000, 10000) if TINY else (1000000, 10000000)
TPCB_TABLES = ("pgbench_accounts", "pgbench_branches", "pgbench_tellers", "pgbench_history")
PAGE_BYTES = 16384
HISTORY = "history = '1 day'"


class Ours(RustDB):
    def __init__(self, build: pathlib.Path, encrypted: bool = False, **more: str) -> None:
        super().__init__(build / "rustdb")
        self.more = more
        if encrypted:
            key = pathlib.Path(self.folder, "key")
            key.touch(0o600)
            key.write_text(secrets.token_hex(32) + "\n", encoding="ascii")
            self.more["encryption_key_file"] = str(key)

    def settings(self) -> dict[str, str]:
        return {**super().settings(), **self.more}


class Logical(PostgreSQL):
    def settings(self) -> dict[str, str]:
        return {**super().settings(), "wal_level": "logical"}


def value(db: System, sql: str) -> str:
    with contextlib.closing(db.connect()) as c:
        return str(c.query(sql)[-1].rows[0][0].decode())


def address(db: System) -> list[str]:
    return ["--host", db.host, "--port", str(db.port), "--username", "postgres"]


@contextlib.contextmanager
def with_accounts(scale: int, *systems: System) -> Iterator[Sequence[System]]:
    with contextlib.ExitStack() as stack:
        for db in systems:
            stack.enter_context(db)
            pgbench(db, "-i", "-q", "-I", "dtGvp", "-s", str(scale))
            db.settle()
        yield systems


@contextlib.contextmanager
def running(*command: str) -> Iterator[IO[bytes]]:
    """Gives the command's output, and ends the command afterwards."""
    with subprocess.Popen(command, stdout=subprocess.PIPE, bufsize=0) as process:
        assert process.stdout is not None
        try:
            yield process.stdout
        finally:
            process.kill()


def subscribed(db: System, route: str, **parameters: str) -> contextlib.AbstractContextManager[IO[bytes]]:
    url = f"http://{db.host}:{db.port}{route}?{urllib.parse.urlencode(parameters)}"
    return running("curl", "-sSfN", "--noproxy", "*", "-u", "postgres:", url)


def read_until(stream: IO[bytes], marker: bytes) -> None:
    tail = b""
    while marker not in (data := tail + stream.read(1 << 20)):
        if data == tail:
            raise RuntimeError(f"the stream has ended before {marker!r}")
        tail = data[-len(marker):]


def seconds_of(work: Callable[[], object]) -> float:
    begin = time.perf_counter()
    work()
    return time.perf_counter() - begin


# ---- what TPC-B loses ----

def tps(db: System, seconds: int = SECONDS) -> float:
    output = pgbench(db, "-n", "-M", "prepared", "-c", str(CLIENTS), "-T", str(seconds))
    return float(re.findall(r"tps = ([\d.]+)", output)[0])


def tps_beside(db: System, work: Callable[[], object]) -> float:
    """`work` is repeated for as long as the load lasts, and is over on return."""
    done = threading.Event()

    def repeat() -> None:
        while not done.is_set():
            work()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        repeating = pool.submit(repeat)
        try:
            return tps(db, LONG_SECONDS)
        finally:
            done.set()
            repeating.result()


def rates(*systems: System, turns: int = LOAD_TURNS) -> list[float]:
    return medians([functools.partial(tps, db) for db in systems], turns)


def loss(work: str, without: float, using: float, percent_max: float | None) -> Figure:
    least = 0 if percent_max is None else 1 - percent_max / 100
    return Figure(f"TPC-B: {work}", f"{using / without:.2f} x ({using:,.0f} and {without:,.0f} tps)",
                  f"at least {least:g} x" if least else "", using >= least * without)


def encryption(build: pathlib.Path) -> Iterator[Figure]:
    with with_accounts(SCALE, Ours(build), Ours(build, encrypted=True)) as systems:
        if value(systems[1], "select state from rustdb_encryption") != "on":
            raise RuntimeError("the directory is not encrypted")
        clear, sealed = rates(*systems)
        yield loss("encrypted, with all pages in the pool", clear, sealed, 5)
    small = {"buffer_pool_size": "64MB"}
    with with_accounts(SCALE, Ours(build, False, **small), Ours(build, True, **small)) as systems:
        clear, sealed = rates(*systems)
        yield loss("encrypted, with a pool of 64 MB", clear, sealed, 5)


def key_rotation(build: pathlib.Path) -> Iterator[Figure]:
    with with_accounts(SCALE, Ours(build, encrypted=True)) as [db]:
        def rotate() -> None:
            db.do("select rustdb_encrypt('aes-256-gcm')")
            while value(db, "select state from rustdb_encryption") != "on":
                time.sleep(0.1)
        idle, busy = medians([lambda: tps(db, LONG_SECONDS), lambda: tps_beside(db, rotate)], TURNS + 2)
    yield loss("while the data key is rotated without pause", idle, busy, 20)


def capture(build: pathlib.Path) -> Iterator[Figure]:
    with with_accounts(SCALE, Ours(build), Ours(build), Ours(build)) as systems:
        _, captured, bystander = systems
        captured.do(*(f"alter table {table} set ({HISTORY})" for table in TPCB_TABLES))
        bystander.do(f"create table other (n int) with ({HISTORY})",
                     "create materialized view total with (incremental) as select sum(n) from other")
        with subscribed(bystander, "/changes", tables="other"):
            plain, with_history, beside = rates(*systems)
    yield loss("all tables with `history`", plain, with_history, 15)
    yield loss("only another table with `history`, a projection and a subscriber; 3 % is noise", plain, beside, 3)
    with with_accounts(SCALE, PostgreSQL(), Logical()) as systems:
        systems[1].do(*(f"alter table {table} replica identity full" for table in TPCB_TABLES),
                      "select pg_create_logical_replication_slot('held', 'pgoutput')")
        plain, logical = rates(*systems, turns=TURNS + 2)
    yield loss("PostgreSQL with `wal_level = logical` and whole old rows", plain, logical, None)


# ---- backup ----

def copied(command: Callable[[str], list[str]]) -> tuple[float, float]:
    """Seconds and peak megabytes of a command that fills a new folder. The peak is at least this process's size."""
    with tempfile.TemporaryDirectory(prefix="rustdb-bench-") as folder:
        words = command(f"{folder}/copy")
        begin = time.perf_counter()
        with subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as process:
            assert process.stderr is not None
            errors = process.stderr.read()
            _, status, usage = os.wait4(process.pid, 0)
        if status != 0:
            raise RuntimeError(f"{words}: {errors.decode()}")
        return time.perf_counter() - begin, usage.ru_maxrss / 1024


def backup_command(db: System, to: str) -> list[str]:
    if isinstance(db, RustDB):
        return [db.program, "backup", "--host", db.host, "--port", str(db.port), "--to", to]
    return [BIN + "pg_basebackup", *address(db), "--checkpoint=fast", "-D", to]


def back_up(db: System) -> tuple[float, float]:
    return copied(functools.partial(backup_command, db))


def backup_under_load(build: pathlib.Path) -> Iterator[Figure]:
    with with_accounts(SCALE, Ours(build)) as [ours]:
        def beside(*options: str) -> Callable[[], float]:
            return lambda: tps_beside(ours, lambda: copied(lambda to: [*backup_command(ours, to), *options]))
        idle, auto, new = medians([lambda: tps(ours, LONG_SECONDS), beside(), beside("--checkpoint", "new")],
                                  TURNS + 2)
    yield loss("during one backup after the other", idle, auto, 20)
    yield loss("the same with `--checkpoint new`", idle, new, None)
    with with_accounts(SCALE, PostgreSQL()) as [db]:
        idle, busy = medians([lambda: tps(db, LONG_SECONDS), lambda: tps_beside(db, lambda: back_up(db))], TURNS)
    yield loss("PostgreSQL during one pg_basebackup after the other", idle, busy, None)


def backup_speed(build: pathlib.Path) -> Iterator[Figure]:
    """cp copies a backup, so both write the same bytes, and it syncs them as a backup does."""
    for system in Ours(build), PostgreSQL():
        with with_accounts(BACKUP_SCALE, system) as [db]:
            source, is_ours = f"{db.folder}/source", isinstance(db, RustDB)
            subprocess.run(backup_command(db, source), check=True, capture_output=True)
            megabytes = sum(file.stat().st_size for file in pathlib.Path(source).rglob("*") if file.is_file()) / 1e6
            script = 'cp -r --reflink=never "$0" "$1" && find "$1" -type f -exec sync {} +'
            before, peaks = db.memory_mb(), []

            def backup_seconds() -> float:
                with concurrent.futures.ThreadPoolExecutor() as pool:
                    backup, grown = pool.submit(back_up, db), 0.0
                    while is_ours and not concurrent.futures.wait([backup], 0.25).done:
                        grown = max(grown, db.memory_mb() - before)
                seconds, client_mb = backup.result()
                peaks.append(client_mb + grown)
                return seconds
            cp_s, backup_s = medians([lambda: copied(lambda to: ["sh", "-c", script, source, to])[0], backup_seconds],
                                     TURNS)
            shutil.rmtree(source)
        yield Figure(f"backup of {db.name}, {megabytes:,.0f} MB: speed beside `cp` and `sync`",
                     f"{100 * cp_s / backup_s:.0f} % ({backup_s:.2f} and {cp_s:.2f} s)", "at least 70 %" * is_ours,
                     not is_ours or cp_s >= 0.7 * backup_s)
        if is_ours:
            yield Figure("its memory: the peak of the client and the growth of the server", f"{max(peaks):.0f} MB",
                         "under 100", max(peaks) < 100)


def stored_bytes(folder: str) -> int:
    """Without holes."""
    files = (file.stat() for file in pathlib.Path(folder).rglob("*") if file.is_file())
    return sum(min(file.st_size, 512 * file.st_blocks) for file in files)


def changed_share(before: str, after: str) -> float:
    """Of the pages with content in two plain backups."""
    used, changed, zeros = 0, 0, bytes(PAGE_BYTES)
    with open(f"{before}/data", "rb") as old, open(f"{after}/data", "rb") as new:
        while page := new.read(PAGE_BYTES):
            used += page != zeros
            changed += page != (old.read(PAGE_BYTES) or zeros)
    return changed / used


def incremental_backup(build: pathlib.Path) -> Iterator[Figure]:
    """Evenly spread rows are updated, one for each hundred pages. The pages that have really changed are counted."""
    for encrypted in False, True:
        with with_accounts(SCALE, Ours(build, encrypted, freeze_after="-1")) as [db]:
            def take(name: str, *options: str) -> str:
                to = f"{db.folder}/{name}"
                subprocess.run([*backup_command(db, to), "--checkpoint", "new", "--quiet", *options], check=True)
                return to
            plain, packed = take("plain"), take("packed", "--compress")
            pages = 512 * os.stat(f"{plain}/data").st_blocks // PAGE_BYTES
            db.do(f"update pgbench_accounts set abalance = 1 where aid % {100 * 100000 * SCALE // pages} = 0")
            size, full = stored_bytes(take("next", "--incremental", packed)), stored_bytes(packed)
            yield Figure(f"incremental backup{', encrypted,' * encrypted} after "
                         f"{100 * changed_share(plain, take('after')):.1f} % of the pages have changed: "
                         f"bytes beside the compressed full one (the plain one has {stored_bytes(plain) / 1e6:.0f} MB)",
                         f"{100 * size / full:.1f} % ({size / 1e6:.2f} and {full / 1e6:.1f} MB)", "at most 3 %",
                         size <= 0.03 * full)


# ---- feeds ----

EVENT = "create table event (id int primary key, account int, amount int, note text)"
PUBLISH = "create publication all_events for table event"


def received(db: System, slot: str) -> contextlib.AbstractContextManager[IO[bytes]]:
    return running(BIN + "pg_recvlogical", *address(db), "-d", "postgres", "--start", "--no-loop", "-F", "0", "-f", "-",
                   "-S", slot, "-o", "proto_version=1", "-o", "publication_names=all_events")


@contextlib.contextmanager
def drained(db: System, slot: str) -> Iterator[IO[bytes]]:
    """The same stream as bytes from the socket. pg_recvlogical makes two writes for each message."""
    c = Connection(host=db.host, port=db.port, replication="database")
    command = f"START_REPLICATION SLOT {slot} LOGICAL 0/0 (proto_version '1', publication_names 'all_events')\0"
    with c.sock, c.buffer, open(c.sock.fileno(), "rb", 0, closefd=False) as stream:
        c.sock.setblocking(True)
        c.sock.sendall(b"Q" + (4 + len(command)).to_bytes(4, "big") + command.encode())
        yield stream


def feed_rate(build: pathlib.Path) -> Iterator[Figure]:
    """Each turn reads the same backlog, through a slot of its own."""
    count, n_slots = FEED_TRANSACTIONS * ROWS_PER_TRANSACTION, 2 * (TURNS + 1)
    with Ours(build) as ours, Logical() as theirs:
        ours.do(f"{EVENT} with ({HISTORY})", PUBLISH)
        theirs.do(EVENT, PUBLISH)
        for db in ours, theirs:
            db.do(*(f"select pg_create_logical_replication_slot('s{turn}', 'pgoutput')" for turn in range(n_slots)),
                  *(f"insert into event select i, i % 1000, i % 97, 'note ' || i "
                    f"from generate_series({first}, {first + ROWS_PER_TRANSACTION - 1}) i"
                    for first in range(0, count, ROWS_PER_TRANSACTION)),
                  "insert into event values (-1, 0, 0, 'the last one')", "checkpoint")

        def per_second(open_stream: Callable[[], contextlib.AbstractContextManager[IO[bytes]]]) -> float:
            with open_stream() as stream:
                return count / seconds_of(lambda: read_until(stream, b"the last one"))

        def by_slots(db: System, client: Callable[[System, str], contextlib.AbstractContextManager[IO[bytes]]],
                     first: int) -> Callable[[], float]:
            slots = iter(range(first, n_slots, 2))
            return lambda: per_second(lambda: client(db, f"s{next(slots)}"))
        events, raw, their_raw, logged, their_logged = medians(
            [lambda: per_second(lambda: subscribed(ours, "/changes", tables="event", after="oldest")),
             by_slots(ours, drained, 0), by_slots(theirs, drained, 0),
             by_slots(ours, received, 1), by_slots(theirs, received, 1)], TURNS)
    for how, rate, postgres in (("as server-sent events to curl", events, their_raw),
                                ("by pgoutput to a client that only reads", raw, their_raw),
                                ("by pgoutput to pg_recvlogical", logged, their_logged)):
        yield Figure(f"a backlog of {count:,} inserts {how}, beside PostgreSQL's pgoutput",
                     f"{rate / postgres:.2f} x ({rate:,.0f} and {postgres:,.0f} a second)", "at least 300,000",
                     rate >= 300000)


def p99_ms(delays: list[float]) -> float:
    return 1000 * statistics.quantiles(delays, n=100, method="inclusive")[-1]


def delay_ms(db: System, stream: IO[bytes]) -> float:
    """From the answer to a commit, which follows its durability, until the subscriber has the row."""
    with contextlib.closing(db.connect()) as c:
        def delay() -> float:
            note = secrets.token_hex(8)
            c.query(f"insert into event values (nextval('serial'), 0, 0, '{note}')")
            return seconds_of(lambda: read_until(stream, note.encode()))
        return p99_ms([delay() for _ in range(SAMPLES + 1)][1:])  # the first waits for the subscription


def feed_delay(build: pathlib.Path) -> Iterator[Figure]:
    slot = "select pg_create_logical_replication_slot('s', 'pgoutput')"
    with Logical() as theirs:
        theirs.do(EVENT, PUBLISH, "create sequence serial", slot)
        with received(theirs, "s") as stream:
            postgres = delay_ms(theirs, stream)
    with Ours(build) as db:
        db.do(f"{EVENT} with ({HISTORY})", PUBLISH, "create sequence serial", slot)
        streams = {"pgoutput": (received(db, "s"), b""),
                   "`/changes`": (subscribed(db, "/changes", tables="event"), b"position"),
                   "`/live`": (subscribed(db, "/live", query="select note from event where amount = 0"), b"snapshot")}
        for name, (opening, first) in streams.items():
            with opening as stream:
                if first:
                    read_until(stream, first)
                ms = delay_ms(db, stream)
            yield Figure(f"p99 from commit to a subscriber of {name}, beside PostgreSQL's pgoutput",
                         f"{ms / postgres:.2f} x ({ms:.2f} and {postgres:.2f} ms)", "under 10 ms", ms < 10)


# ---- projections ----

SALES = "create table sale as select id, id % 1000 as shop, id % 97 as amount from generate_series(1, {}) id"
BY_SHOP = "select shop, count(*), sum(amount) from sale group by shop"


def projection_costs(db: Any) -> tuple[float, float]:
    """Of updates of one row: the server's CPU microseconds for each, with the view's upkeep, and the p99 of the lag."""
    with contextlib.closing(db.connect()) as c:
        def lag(i: int) -> float:
            c.query(f"update sale set amount = amount + 1 where id = {1 + i * 7919 % PROJECTED_ROWS[0]}")
            return seconds_of(lambda: c.query("select rustdb_wait('by_shop')"))
        before = thread_seconds(db.process.pid)
        lags = [lag(i) for i in range(SAMPLES // 4)]
        return (thread_seconds(db.process.pid) - before) * 1e6 / len(lags), p99_ms(lags)


def projections(build: pathlib.Path) -> Iterator[Figure]:
    with Ours(build) as small, Ours(build) as large:
        for db, rows in zip((small, large), PROJECTED_ROWS):
            db.do(SALES.format(rows), "alter table sale add primary key (id)",
                  f"create materialized view by_shop with (incremental) as {BY_SHOP}")
            db.settle()
        turns = [(projection_costs(small), projection_costs(large)) for _ in range(TURNS + 1)][1:]
        if value(large, f"select count(*) from ({BY_SHOP} except table by_shop) d") != "0":
            raise RuntimeError("the projection differs from its query")
    cpu_us, lag_ms = ([statistics.median(turn[size][figure] for turn in turns) for size in (0, 1)] for figure in (0, 1))
    for rows, ms in zip(PROJECTED_ROWS, lag_ms):
        yield Figure(f"sums of {rows:,} rows in 1,000 groups: p99 of a projection's lag behind an update",
                     f"{ms:.1f} ms", "under 100", ms < 100)
    yield Figure("server CPU for such an update with its upkeep, on the larger table beside the smaller",
                 f"{cpu_us[1] / cpu_us[0]:.2f} x ({cpu_us[1]:,.0f} and {cpu_us[0]:,.0f} us)", "at most 1.5 x",
                 cpu_us[1] <= 1.5 * cpu_us[0])
    with PostgreSQL() as theirs:
        theirs.do(SALES.format(PROJECTED_ROWS[0]), f"create materialized view by_shop as {BY_SHOP}")
        theirs.settle()
        [refresh_s] = medians([lambda: seconds_of(lambda: theirs.do("refresh materialized view by_shop"))], TURNS)
    yield Figure("that lag on the smaller table beside PostgreSQL's REFRESH",
                 f"{lag_ms[0] / (1000 * refresh_s):.2f} x ({lag_ms[0]:.1f} and {1000 * refresh_s:,.0f} ms)")


if __name__ == "__main__":
    main((encryption, key_rotation, capture, backup_under_load, backup_speed, incremental_backup, feed_rate,
          feed_delay, projections),
         "Encryption, backup, feeds and projections", "history",
         f"TPC-B has scale {SCALE} and {CLIENTS} clients, and its ratios are of the medians of {LOAD_TURNS} "
         f"alternating turns of {SECONDS} s.\nBeside a backup or a rotation there are {TURNS + 2} turns of "
         f"{LONG_SECONDS} s, and the ratio is less exact;")
