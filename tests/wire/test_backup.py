"""Base backups: by `rustdb backup`, by pg_basebackup and by hand; what they hold, and what is refused.

    tests/wire/test_backup.py PROGRAM [ROUNDS]

ROUNDS is the number of backups that are taken under load.
"""
import contextlib
import io
import os
import pathlib
import re
import subprocess
import sys
import tarfile
import tempfile
import threading
from typing import Any, Iterator

import manual
import tap
from answers import wait_until
from damage import OBJECT_HEADER, PAGE, TABLE, Directory
from pgwire import PgError

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROGRAM = os.path.abspath(sys.argv[1])
ROUNDS = int(sys.argv[2]) if len(sys.argv) > 2 else 1
POSTGRES = pathlib.Path("/usr/lib/postgresql/15/bin")
DIGEST = "select count(*), sum(hashtext(t::text)) from t"


def run(*words: Any) -> tuple[int, str]:
    done = subprocess.run([str(word) for word in words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=300, check=False)
    return done.returncode, done.stdout


def succeeds(*words: Any) -> str:
    status, output = run(*words)
    assert status == 0, (words, output)
    return output


def fails(*words: Any) -> str:
    status, output = run(*words)
    assert status == 1, (words, status, output)
    return output


def backup_words(s: Directory, to: Any, *more: str) -> list[str]:
    return [PROGRAM, "backup", "--host", s.host, "--port", str(s.port), "-U", "postgres", "--to", str(to), *more]


def fill(s: Directory, table: str, rows: int) -> None:
    s.run(f"create table {table} as select i, md5(i::text) || repeat(' ', 400) as v from generate_series(1, {rows}) i")


@contextlib.contextmanager
def started(copy: Directory) -> Iterator[Directory]:
    """Runs a server on a backup, which must pass `rustdb check` afterwards."""
    yield copy.start()
    assert copy.stop() == 0 and not copy.has_warned(), copy.log()
    status, output = copy.command("check")
    assert status == 0, output


class Stalled:
    """A backup whose client reads nothing after the first pages, so the server stops in the middle."""

    def __init__(self, s: Directory, options: str = "MANIFEST 'yes'") -> None:
        self.connection = s.connect(replication="true")
        self.connection.send_query(f"BASE_BACKUP ({options})")
        while self.connection._receive()[0] != b"H":
            pass

    def finish(self, to: str) -> None:
        parts = {b"n": io.BytesIO(), b"m": io.BytesIO()}
        part = parts[b"n"]
        for message in self.messages():
            part = parts.get(message[:1], part)
            part.write(message[1:] if message[:1] == b"d" else b"")
        parts[b"n"].seek(0)
        with tarfile.open(fileobj=parts[b"n"]) as archive:
            archive.extractall(to)
        pathlib.Path(to, "backup_manifest").write_bytes(parts[b"m"].getvalue())

    def messages(self) -> Iterator[bytes]:
        while (message := self.connection._receive())[0] != b"c":
            if message[0] == b"E":
                raise PgError(self.connection._fields(message[1]))
            yield message[1]
        assert self.connection.read_results()[-1].tag == "BASE_BACKUP"


def a_backup_starts_as_it_is() -> None:
    pathlib.Path(origin.data, "secret.csv").write_text("not part of the database")
    origin.run("alter system set work_mem = '7MB'")
    with Directory(PROGRAM) as copy:
        assert "the backup is complete" in succeeds(*backup_words(origin, copy.data, "--label", "it's\nnightly"))
        assert "the backup is intact" in succeeds(PROGRAM, "backup", "verify", copy.data)
        assert "LABEL: it's nightly\n" in copy.path("backup_label").read_text()
        assert not copy.path("secret.csv").exists() and os.stat(copy.data).st_mode & 0o077 == 0
        assert "not empty" in fails(*backup_words(origin, copy.data))
        for words in (["check"], ["repair", "--yes"], ["shell", "--data"]):
            status, output = copy.command(*words)
            assert status != 0 and "is a backup" in output, (words, output)
        succeeds(PROGRAM, "backup", "verify", copy.data)
        with started(copy):
            assert copy.run(DIGEST) == origin.run(DIGEST) and copy.value("show work_mem") == "7MB"
        assert "no longer a backup" in fails(PROGRAM, "backup", "verify", copy.data)


def the_file_may_grow_and_tables_may_go_meanwhile() -> None:
    fill(origin, "doomed", 5000)
    stalled = Stalled(origin, "MANIFEST 'force-encode', MANIFEST_CHECKSUMS 'sha256', LABEL 'slow'")
    progress = "select phase, backup_streamed < backup_total from pg_stat_progress_basebackup"
    wait_until(lambda: origin.run(progress) == [("streaming database files", "t")])
    size = origin.path("data").stat().st_size
    origin.run("drop table doomed", "update t set v = 'changed' where i % 100 = 0")
    origin.run("create table grown (v text)", "alter table grown alter v set storage plain")
    while origin.path("data").stat().st_size == size:
        origin.run("insert into grown select repeat('x', 5000) from generate_series(1, 1000)", "checkpoint")
    origin.run("insert into grown select repeat('x', 5000) from generate_series(1, 1000)", "checkpoint", "checkpoint")
    unfinished = origin.connect()
    unfinished.query("begin; delete from t where i < 1000")
    with Directory(PROGRAM) as copy:
        stalled.finish(copy.data)
        unfinished.query("rollback")
        assert copy.path("data").stat().st_size <= size
        succeeds(PROGRAM, "backup", "verify", copy.data)
        with started(copy):
            for query in (DIGEST, "select count(*), sum(length(v)) from grown", "select to_regclass('doomed')"):
                assert copy.run(query) == origin.run(query), query
    assert origin.run(progress) == []
    origin.run("drop table grown")


def backups_under_load_hold_a_committed_state() -> None:
    origin.run("create table ledger (n int primary key)", "create table total as select 0 as n")
    acknowledged, stop, failures = [0], threading.Event(), []

    def work() -> None:
        try:
            c = origin.connect()
            while not stop.is_set():
                n = acknowledged[0] + 1
                c.query(f"insert into ledger values ({n}); update total set n = {n}; drop table if exists side; "
                        f"create table side as select {n} n, repeat('x', 500) from generate_series(1, {n % 7 * 300});"
                        f"update t set i = i where i % 997 = {n % 997}")
                acknowledged[0] = n
                if n % 5 == 0:
                    c.query("checkpoint")
        except (PgError, OSError) as e:
            failures.append(e)

    worker = threading.Thread(target=work)
    worker.start()
    try:
        wait_until(lambda: acknowledged[0] > 0 or failures)
        for number in range(ROUNDS):
            with Directory(PROGRAM) as copy:
                before = acknowledged[0]
                checkpoint = ("last", "new")[number % 2]
                succeeds(*backup_words(origin, copy.data, "--max-rate", "64", "--checkpoint", checkpoint))
                after = acknowledged[0]
                with started(copy):
                    n = int(copy.value("select n from total"))
                    assert before <= n <= after + 1
                    assert copy.run("select count(*), max(n) from ledger") == [(str(n), str(n))]
                    assert copy.value(f"select count(*) from side where n = {n}") == str(n % 7 * 300)
    finally:
        stop.set()
        worker.join()
    assert not failures, failures


def a_backup_has_all_commits_up_to_its_stop_time() -> None:
    origin.run("create table ticks (at timestamptz)")
    stop, ticking = threading.Event(), threading.Event()

    def tick() -> None:
        """Each time is taken after the commit of the row before."""
        c = origin.connect()
        c.query("set synchronous_commit = off")
        while not stop.is_set():
            c.query("insert into ticks values (clock_timestamp())")
            ticking.set()

    worker = threading.Thread(target=tick)
    worker.start()
    with Directory(PROGRAM) as copy:
        try:
            wait_until(ticking.is_set)
            succeeds(*backup_words(origin, copy.data))
        finally:
            stop.set()
            worker.join()
        stop_time = copy.path("backup_label").read_text().partition("STOP TIME: ")[2].splitlines()[0]
        begun = f"select count(*) from ticks where at <= '{stop_time}'"
        assert int(copy.start().value(begun)) >= int(origin.value(begun)) - 1
        copy.kill()
    origin.run("drop table ticks")


def a_checkpoint_runs_only_after_much_log() -> None:
    def makes_a_checkpoint(s: Directory) -> bool:
        before = s.log().count("checkpoint complete")
        with tempfile.TemporaryDirectory() as folder:
            succeeds(*backup_words(s, f"{folder}/copy"))
        return s.log().count("checkpoint complete") > before
    with Directory(PROGRAM, "--set", "log_checkpoints=on") as s:
        fill(s.start(), "t", 20000)
        s.run(*(f"update t set v = repeat(md5((i + {n})::text), 12)" for n in range(3)))
        assert makes_a_checkpoint(s)
        s.run("delete from t where i = 1")
        assert not makes_a_checkpoint(s)


def a_backup_rests_for_writers_unless_it_has_a_rate() -> None:
    def rests(*more: str) -> bool:
        with tempfile.TemporaryDirectory() as folder:
            sent = origin.log().count("s of rest")
            succeeds(*backup_words(origin, f"{folder}/copy", *more))
        wait_until(lambda: origin.log().count("s of rest") > sent)
        return re.findall(r"with ([\d.]+) s of rest", origin.log())[-1] != "0.0"

    def write() -> None:
        c = origin.connect(synchronous_commit="off")
        while not done.wait(0.002):
            c.query("delete from noise; insert into noise select md5(i::text) from generate_series(1, 50) i")
    origin.run("create table noise (v text)")
    done, writer = threading.Event(), threading.Thread(target=write)
    writer.start()
    try:
        wait_until(rests)
        assert not rests("--max-rate", "1024")
    finally:
        done.set()
        writer.join()


def pg_basebackup_and_pg_verifybackup_work() -> None:
    words = [POSTGRES / "pg_basebackup", "-h", origin.host, "-p", origin.port, "-U", "postgres", "--no-sync"]
    for more in (["-P", "-v"], ["-X", "fetch", "--manifest-checksums=sha224"], ["-Ft", "-c", "fast"]):
        with Directory(PROGRAM) as copy:
            succeeds(*words, "-D", copy.data, *more)
            if "-Ft" in more:
                succeeds("tar", "-xf", copy.path("base.tar"), "-C", copy.data)
                copy.path("base.tar").unlink()
                copy.path("pg_wal.tar").unlink()
            succeeds(POSTGRES / "pg_verifybackup", "-n", copy.data)
            succeeds(PROGRAM, "backup", "verify", copy.data)
            assert copy.start().run(DIGEST) == origin.run(DIGEST)
            copy.kill()
    succeeds(*words, "--target", "blackhole", "-X", "none")
    assert origin.value("select state from rustdb_backups order by id desc") == "discarded"


def zeros_are_not_sent() -> None:
    def sent_bytes(options: str) -> int:
        return sum(len(message) for message in Stalled(origin, options).messages())
    assert sent_bytes("SPARSE") < sent_bytes("SPARSE false") - 4e6
    with Directory(PROGRAM) as copy:
        succeeds(*backup_words(origin, copy.data))
        succeeds(POSTGRES / "pg_verifybackup", "-n", copy.data)


def pages_in_use_get_their_blocks_back() -> None:
    """Without blocks, a write of a page could fail on a full disk. Frozen pages need none."""
    extent = 1 << 20

    def restored_bytes(source: Directory) -> tuple[int, int]:
        """Of the extents that hold anything, and of all blocks."""
        with Directory(PROGRAM, "--set", "freeze_after=-1") as copy:
            succeeds(*backup_words(source, copy.data, "--checkpoint", "new"))
            with started(copy):
                assert copy.run(DIGEST) == source.run(DIGEST)
            with copy.path("data").open("rb") as data:
                in_use = sum(any(pages) for pages in iter(lambda: data.read(extent), b""))
            return in_use * extent, copy.path("data").stat().st_blocks * 512

    with Directory(PROGRAM, "--set", "freeze_after=-1") as source:
        fill(source.start(), "t", 40000)
        for i in range(12):
            fill(source, f"t{i}", 1500)  # which leaves most of an extent empty
        in_use, allocated = restored_bytes(source)
        assert allocated >= in_use, (in_use, allocated)
        source.run("vacuum freeze t")
        assert restored_bytes(source)[1] < allocated - 5 * extent


def damage_is_refused_by_name() -> None:
    with Directory(PROGRAM) as copy:
        succeeds(*backup_words(origin, copy.data))
        segment = "wal/" + os.listdir(copy.path("wal"))[0]
        for name, offset in (("data", 70 * PAGE + 9), (segment, 5000), ("control", 20), ("backup_manifest", 90)):
            with copy.path(name).open("r+b", buffering=0) as file:
                byte = os.pread(file.fileno(), 1, offset)
                os.pwrite(file.fileno(), bytes([byte[0] ^ 1]), offset)
                assert f'file "{name}" of the backup is damaged' in fails(PROGRAM, "backup", "verify", copy.data)
                os.pwrite(file.fileno(), byte, offset)
        for name in (segment, "catalog.root", "backup_manifest"):
            copy.path(name).rename(f"{copy.folder}/away")
            output = fails(PROGRAM, "backup", "verify", copy.data)
            assert f'"{name}"' in output and "is missing" in output, output
            os.rename(f"{copy.folder}/away", copy.path(name))
        copy.path("wal/stray").touch()
        assert '"wal/stray" is in the backup, but not' in fails(PROGRAM, "backup", "verify", copy.data)
        copy.path("wal/stray").unlink()
        os.truncate(copy.path("data"), PAGE)
        assert f'"data" of the backup has {PAGE} bytes' in fails(PROGRAM, "backup", "verify", copy.data)


def an_interrupted_backup_does_not_look_whole() -> None:
    running = "from pg_stat_progress_basebackup where backup_streamed > 100000"
    for how in ("cancel", "terminate", "kill"):
        with Directory(PROGRAM) as copy, \
                subprocess.Popen(backup_words(origin, copy.data, "--max-rate", "1"), stderr=subprocess.PIPE) as client:
            wait_until(lambda: origin.run(f"select 1 {running}") and copy.path("data").exists())
            if how == "kill":
                client.kill()
                client.wait()
                assert "is not a complete backup" in fails(PROGRAM, "backup", "verify", copy.data)
                assert copy.refusal() is not None
            else:
                origin.run(f"select pg_{how}_backend(pid) {running}")
                assert client.wait(60) == 1 and not os.path.exists(copy.data)
            wait_until(lambda: origin.value("select state from rustdb_backups order by id desc") == "failed")


def options_are_checked() -> None:
    c = origin.connect(replication="true")
    for text, sqlstate in (("BASE_BACKUP (LABEL)", "42601"), ("BASE_BACKUP (WAL, WAL)", "42601"),
                           ("BASE_BACKUP (FAST)", "42601"), ("BASE_BACKUP (CHECKPOINT 'soon')", "42601"),
                           ("BASE_BACKUP (MAX_RATE 1)", "22003"), ("BASE_BACKUP (MANIFEST_CHECKSUMS none)", "42601"),
                           ("BASE_BACKUP (COMPRESSION 'gzip')", "0A000"), ("BASE_BACKUP (TARGET 'server')", "0A000"),
                           ("CREATE_REPLICATION_SLOT s PHYSICAL", "0A000"), ("START_REPLICATION 7/0", "0A000")):
        try:
            c.query(text)
            raise AssertionError(text)
        except PgError as e:
            assert e.sqlstate == sqlstate, (text, e)
    for words in (["backup"], ["backup", "verify"], ["backup", "--to", "x", "--checkpoint", "soon"]):
        assert run(PROGRAM, *words)[0] == 2


def a_client_that_does_not_read_loses_its_backup() -> None:
    origin.run("alter system set max_slot_wal_keep_size = '16MB'", "select pg_reload_conf()")
    stalled = Stalled(origin)
    origin.run("create table churn (v text)", "alter table churn alter v set storage plain")
    failed = "select state = 'failed' and error ~ 'max_slot_wal_keep_size' from rustdb_backups order by id desc"
    for _ in range(4):
        origin.run("insert into churn select repeat('x', 5000) from generate_series(1, 2500)", "truncate churn")
    wait_until(lambda: origin.value("checkpoint", failed) == "t")
    try:
        stalled.finish(origin.folder)
        raise AssertionError("the backup has ended well")
    except PgError as e:
        assert e.sqlstate == "53400", e
    origin.run("alter system reset max_slot_wal_keep_size", "select pg_reload_conf()", "drop table churn")


def backups_are_on_record() -> None:
    listed = origin.run("select * from rustdb_backups order by id")
    first = "select state, label, role, stop_lsn >= start_lsn, sent_bytes = total_bytes from rustdb_backups order by id"
    assert origin.run(first)[0] == ("done", "it's\nnightly", "postgres", "t", "t")
    audited = "select count(*) from rustdb_audit where class = 'admin' and statement ~* 'base_backup'"
    assert int(origin.value(audited)) >= len(listed)
    metrics = succeeds("curl", "-sf", "-u", "postgres:", f"http://{origin.host}:{origin.port}/metrics")
    assert f'rustdb_backups_total{{outcome="failed"}} {sum(row[1] == "failed" for row in listed)}\n' in metrics
    origin.run("create role stranger login")
    assert origin.run("set role stranger", "select * from rustdb_backups") == []
    stalled = Stalled(origin, "MAX_RATE 32")
    assert origin.stop() == 0
    stalled.connection.drop()
    assert origin.start().run("select * from rustdb_backups order by id")[:-1] == listed
    assert origin.value("select state from rustdb_backups order by id desc") == "failed"


def the_manual_is_right() -> None:
    manual.run("BACKUP.md", origin)


def a_damaged_page_fails_the_backup() -> None:
    origin.run("create table victim as select 'planted' || 'marker' as v", "checkpoint")
    with origin.path("data").open("r+b", buffering=0) as file:
        os.pwrite(file.fileno(), b"P", file.readall().index(b"plantedmarker"))
    with Directory(PROGRAM) as copy:
        output = fails(*backup_words(origin, copy.data))
        assert "page 0:" in output and "cannot be backed up" in output and not os.path.exists(copy.data), output
        succeeds(*backup_words(origin, copy.data, "--no-verify-checksums"))


def a_zeroed_page_fails_the_backup() -> None:
    with Directory(PROGRAM, "--set", "freeze_after=-1") as source:
        fill(source.start(), "t", 3000)
        source.stop()
        rows = [page for page in source.pages() if page.kind == TABLE and b" " * 400 in page.content]
        header = next(p for p in source.pages() if p.kind == OBJECT_HEADER and p.object == rows[-1].object)
        rows = sorted((page for page in rows if page.object == header.object), key=lambda page: page.ordinal)
        source.start()
        for is_in_pool in False, True:
            for page in rows[0], rows[-1], header:
                source.overwrite("data", page.offset, bytes(PAGE))
                with Directory(PROGRAM) as copy:
                    output = fails(*backup_words(source, copy.data))
                    assert f"page 0:{page.offset // PAGE} " in output and "all zeros" in output, (is_in_pool, output)
                source.overwrite("data", page.offset, page.content)
            assert source.value("select count(*) from t") == "3000"
        with Directory(PROGRAM) as copy:
            succeeds(*backup_words(source, copy.data))


def a_zeroed_page_that_has_changed_is_taken_from_the_pool() -> None:
    with Directory(PROGRAM, "--set", "freeze_after=-1") as source, Directory(PROGRAM) as copy:
        source.start().run("create table t as select 1 as n, 'planted' || 'marker' as v")
        source.stop()
        page = next(p for p in source.pages() if p.kind == TABLE and b"plantedmarker" in p.content)
        source.start().run("update t set n = 2")
        source.overwrite("data", page.offset, bytes(PAGE))
        succeeds(*backup_words(source, copy.data, "--checkpoint", "last"))
        assert copy.start().run("table t") == [("2", "plantedmarker")]


def keys_may_change_meanwhile() -> None:
    with Directory(PROGRAM) as sealed, Directory(PROGRAM, "--set", "encryption_key_file=../keys") as copy:
        keys, old, new = sealed.path("master.key"), "5a" * 32, "c3" * 32
        sealed.start().run("create table t as select i, repeat('plantedmarker', 40) from generate_series(1, 30000) i")
        keys.touch(0o600)
        keys.write_text(f"{old}\n")
        sealed.run(f"alter system set encryption_key_file = '{keys}'", "select pg_reload_conf()",
                   "select rustdb_encrypt('aes-256-gcm')")
        wait_until(lambda: sealed.value("select state from rustdb_encryption") == "on")
        stalled = Stalled(sealed)
        keys.write_text(f"{new}\n{old}\n")
        sealed.run("select pg_reload_conf()", "select rustdb_encrypt('chacha20-poly1305')",
                   "update t set i = -i where i < 99")
        wait_until(lambda: sealed.value("select pages_left from rustdb_encryption") == "0")
        stalled.finish(copy.data)
        succeeds(PROGRAM, "backup", "verify", copy.data)
        for path in pathlib.Path(copy.data).rglob("*"):
            content = path.read_bytes() if path.is_file() else b""
            assert b"plantedmarker" not in content and new.encode() not in content, path
        pathlib.Path(copy.folder, "keys").touch(0o600)
        pathlib.Path(copy.folder, "keys").write_text(f"{new}\n")
        assert copy.start().run(DIGEST) == sealed.run(DIGEST)
        for s in (sealed, copy):
            wait_until(lambda: s.run("select state, cipher from rustdb_encryption") == [("on", "chacha20-poly1305")])
        assert copy.run(DIGEST) == sealed.run(DIGEST)


def a_directory_of_an_earlier_release_is_backed_up() -> None:
    archives = sorted((ROOT.parent / "shared/compat").glob("*/killed.tar.zst"))
    if not archives:
        raise tap.Skip("there is no ../shared/compat")
    for archive in archives:
        with Directory(PROGRAM) as old, Directory(PROGRAM, "--set", "buffer_pool_size=32MB") as copy:
            succeeds("tar", "--zstd", "--no-same-owner", "-xf", archive, "-C", old.folder)
            with old.path("hba.conf").open("a") as rules:
                rules.write("host replication postgres 127.0.0.1/32 trust\n")
            succeeds(*backup_words(old.start(), copy.data, "--checkpoint", "last"))
            old.kill()
            with started(copy):
                psql = ["psql", "-X", "-q", "-A", "-h", copy.host, "-p", str(copy.port), "-U", "postgres", "-f", "-"]
                answers = subprocess.run(psql, input=(archive.parent / "queries.sql").read_bytes(), timeout=300,
                                         stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False).stdout
                expected = (archive.parent / "killed.expected").read_bytes()
                assert answers == expected, set(answers.splitlines()) ^ set(expected.splitlines())


with Directory(PROGRAM) as origin:
    fill(origin.start(), "t", 40000)
    tap.run(a_backup_starts_as_it_is, the_file_may_grow_and_tables_may_go_meanwhile,
            backups_under_load_hold_a_committed_state, a_backup_has_all_commits_up_to_its_stop_time,
            a_checkpoint_runs_only_after_much_log, zeros_are_not_sent, pages_in_use_get_their_blocks_back,
            a_backup_rests_for_writers_unless_it_has_a_rate, pg_basebackup_and_pg_verifybackup_work,
            damage_is_refused_by_name, an_interrupted_backup_does_not_look_whole, options_are_checked,
            a_client_that_does_not_read_loses_its_backup, backups_are_on_record, the_manual_is_right,
            a_damaged_page_fails_the_backup, a_zeroed_page_fails_the_backup,
            a_zeroed_page_that_has_changed_is_taken_from_the_pool, keys_may_change_meanwhile,
            a_directory_of_an_earlier_release_is_backed_up)
