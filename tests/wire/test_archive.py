"""The archive of the log and `rustdb restore`: targets, histories, and what is refused.

    tests/wire/test_archive.py PROGRAM
"""
import contextlib
import os
import pathlib
import re
import shutil
import sys
from typing import Any, Iterator

import manual
import tap
import web
from answers import wait_until
from pgwire import PgError
from restoring import Archiving, rustdb

PROGRAM = os.path.abspath(sys.argv[1])
ROWS = "select string_agg(i::text, ' ' order by i) from t"


@contextlib.contextmanager
def restored(*words: Any, backup: Any = None) -> Iterator[Archiving]:
    with Archiving(PROGRAM, "--set", "archive_directory=") as copy:
        copy.restore(backup or first, "--archive", origin.archive, *words)
        yield copy.start()
        copy.stop_and_check()


def refusal(*words: Any, archive: Any = None, backup: Any = None, status: int = 1) -> str:
    with Archiving(PROGRAM) as copy:
        return copy.refuses(backup or first, "--archive", archive or origin.archive, *words, status=status)


@contextlib.contextmanager
def copy_of(folder: pathlib.Path) -> Iterator[pathlib.Path]:
    copy = pathlib.Path(origin.folder, "copy")
    shutil.copytree(folder, copy)
    yield copy
    shutil.rmtree(copy)


def a_dropped_table_comes_back_by_its_xid() -> None:
    xid = origin.value("select xid from rustdb_audit where statement ilike 'drop table%'")
    with restored("--before-xid", xid) as copy:
        assert copy.value(ROWS) == "0 1 2 3"
        assert copy.value("select count(*) from rustdb_changes(array['t'::regclass]) where op = 'insert'") == "4"
        assert copy.value("commit prepared 'open'", "select count(*) from later") == "1"
        assert copy.value("select count(*) from pg_replication_slots where wal_status <> 'lost'") == "0"
        assert not copy.path("backup_label").exists() and not copy.has_warned(), copy.log()
        for server, status in (origin, 200), (copy, 401):
            headers = {"Authorization": f"Bearer {token}"}
            assert web.request(server, "POST", "/query", "select 1", headers, user=None).status == status


def a_time_or_a_position_is_reached_exactly() -> None:
    with restored("--to-time", times[1]) as copy:
        assert copy.value(ROWS) == "0 1"
    with restored("--to-lsn", positions[2]) as copy:
        assert copy.value(ROWS) == "0 1 2"


def an_idle_archive_says_how_far_it_is_complete() -> None:
    now = origin.value("select clock_timestamp()")
    assert "is complete only up to" in refusal("--to-time", now)
    origin.flush()
    with restored("--to-time", now) as copy:
        assert copy.value("select to_regclass('t')") is None


def a_target_that_cannot_be_reached_is_refused() -> None:
    assert "before the end of the backup" in refusal("--to-time", "2001-01-01 00:00 Europe/Berlin")
    assert "before the end of the backup" in refusal("--to-lsn", "0/10")
    assert "before the target FF/0" in refusal("--to-lsn", "FF/0")
    assert "transaction 99999999 does not commit" in refusal("--before-xid", "99999999")
    assert "has no history 00000000000000ab" in refusal("--history", "00000000000000ab")
    assert "has no history" in refusal(archive=first)
    assert "only one of" in refusal("--to-lsn", "0/10", "--before-xid", "7", status=2)
    assert "invalid input syntax" in refusal("--to-time", "soon", status=2)
    assert "not empty" in rustdb(PROGRAM, "restore", "--backup", first, "--data", origin.data, status=1)
    assert origin.value("select 1") == "1"


def damage_is_refused_by_name() -> None:
    with copy_of(first) as backup:
        with open(backup / "data", "r+b") as file:
            file.seek(1024 * 1024 + 9000)
            file.write(b"torn")
        assert 'file "data"' in refusal(backup=backup)
    with copy_of(origin.archive) as archive:
        newest = max(archive.glob("*.wal"))
        victim = archive / files[2]
        after = min(file for file in archive.glob("*.wal") if file > victim)
        content = victim.read_bytes()
        victim.write_bytes(content[:-1] + bytes([content[-1] ^ 1]))
        assert f'"{victim.name}" is damaged' in refusal(archive=archive)
        assert victim.name in rustdb(PROGRAM, "archive", "verify", archive, status=1)
        with Archiving(PROGRAM) as copy:  # what lies before the damage is of use
            copy.restore(first, "--archive", archive, "--to-lsn", positions[1])
        victim.unlink()
        assert re.search(f"incomplete.*{after.name}", refusal(archive=archive))
        assert "incomplete" in rustdb(PROGRAM, "archive", "verify", archive, status=1)
        victim.write_bytes(content)
        assert "the archive is intact" in rustdb(PROGRAM, "archive", "verify", archive)
        newest.unlink()
        assert re.search(r"incomplete.*\.complete", refusal(archive=archive))


def an_unfinished_restore_does_not_start() -> None:
    with Archiving(PROGRAM) as copy:
        shutil.copytree(first, copy.data)
        copy.path("restore.unfinished").touch()
        assert "is not finished" in copy.refusal()
        assert "is not finished" in copy.command("repair", "--yes")[1]
        copy.restore(first)
        assert not copy.path("restore.unfinished").exists()


def a_backup_without_its_log_does_not_start() -> None:
    with Archiving(PROGRAM) as copy:
        shutil.copytree(first, copy.data)
        label = copy.path("backup_label")
        label.write_text(re.sub("STOP WAL LOCATION: .*", "STOP WAL LOCATION: 1/0", label.read_text()))
        assert "the backup is incomplete" in copy.refusal()
        copy.path("recovery.signal").touch()
        assert "recovery.signal" in copy.refusal()


def a_restored_server_has_a_history_of_its_own() -> None:
    with Archiving(PROGRAM) as child:
        report = child.restore(first, "--archive", origin.archive, "--to-lsn", positions[1])
        history = re.findall(r"begins history (\w+)", report)[0]
        child.start().run("insert into t values (10)")
        assert child.stop() == 0  # which archives the rest
    assert re.search(f"history {history}\n  left history", rustdb(PROGRAM, "archive", "list", origin.archive))
    with restored("--history", history) as copy:
        assert copy.value(ROWS) == "0 1 10"
    assert "several histories" in refusal("--to-lsn", positions[2])
    own = re.findall("HISTORY: (.*)", (first / "backup_label").read_text())[0]
    with restored("--history", own, "--to-lsn", positions[3]) as copy:
        assert copy.value(ROWS) == "0 1 2 3"
    assert "before the backup ends" in refusal("--history", history, backup=origin.backup("late"))


def pruning_keeps_what_a_backup_needs() -> None:
    origin.run("create table u as select 1 as i", "checkpoint")  # the backup starts there
    origin.flush()
    second = origin.backup("second")
    origin.run("insert into u values (2)")
    origin.flush()
    before = set(origin.archive.iterdir())
    prune = PROGRAM, "archive", "prune", origin.archive, "--backup"
    assert "would remove" in rustdb(*prune, second, "--dry-run")
    assert "not a complete backup" in rustdb(*prune, origin.data, status=1)
    assert set(origin.archive.iterdir()) == before
    rustdb(*prune, second)
    assert not (origin.archive / files[3]).exists()
    with restored(backup=second) as copy:
        assert copy.value("select sum(i) from u") == "3"
    assert "incomplete" in refusal("--history", re.findall("HISTORY: (.*)", (first / "backup_label").read_text())[0])


def only_administrators_switch_and_only_superusers_choose_the_place() -> None:
    origin.run("create role plain", "create role admin in role pg_administrator")
    assert origin.value("set role admin", "select pg_switch_wal() is not null") == "t"
    assert origin.value("select class from rustdb_audit where statement like '%pg_switch_wal() is%'") == "admin"
    for role, statement in ("plain", "select pg_switch_wal()"), ("admin", "alter system set archive_directory = '/'"):
        try:
            origin.run(f"set role {role}", statement)
        except PgError as error:
            assert error.sqlstate == "42501", error
        else:
            raise AssertionError(statement)


def a_failing_command_holds_the_log_across_restarts() -> None:
    with Archiving(PROGRAM, "--set", "max_wal_size=2MB").start_archiving() as s:
        remote, gate = pathlib.Path(s.folder, "remote"), pathlib.Path(s.folder, "gate")
        remote.mkdir()
        s.flush()
        assert s.stop() == 0
        shutil.rmtree(s.archive)
        s.start()
        wait_until(lambda: s.value("select failed_count from pg_stat_archiver") != "0")  # it is not made anew
        s.archive = s.archive.with_name("second $(archive)")
        gate.touch()
        s.configure(archive_directory=s.archive,
                    archive_command=f'test -e {gate} && test ! -e {remote}/%f && mv "%p" {remote}/%f')
        s.flush()
        backup = s.backup("backup")
        gate.unlink()
        s.run("create table t (i int, v text)", "alter table t alter v set storage external",
              "insert into t select i, repeat(md5(i::text), 3000) from generate_series(1, 400) i", "checkpoint")
        wait_until(lambda: s.run("select from pg_stat_archiver "
                                 "where last_failed_wal like '%.wal' and last_failed_time > last_archived_time"))
        assert s.metric("rustdb_archive_failures_total") > 0 and s.metric("rustdb_archive_pending_bytes") >= 2**24
        s.kill()
        rustdb(PROGRAM, "check", s.data)
        gate.touch()
        s.start().flush()
        assert s.metric("rustdb_archive_pending_bytes") == 0
        assert sum(file.stat().st_size for file in remote.iterdir()) < 2**23, "the log is not compressed"
        with Archiving(PROGRAM, "--set", "archive_directory=") as copy:
            copy.restore(backup, "--archive", remote)
            assert copy.start().value("select count(*) from t where v = repeat(md5(i::text), 3000)") == "400"
        s.configure(archive_command=f"touch {gate}.hangs; sleep 600")
        s.run("drop table t")
        s.configure(archive_timeout=1)
        wait_until(pathlib.Path(f"{gate}.hangs").exists)
        assert s.stop() == 0


def the_manual_is_right() -> None:
    with Archiving(PROGRAM).start() as s:
        manual.run("ARCHIVE.md", s)


with Archiving(PROGRAM).start_archiving() as origin:
    origin.configure(archive_timeout=0)
    origin.run("create table t (i int primary key) with (history = '1 day')", "insert into t values (0)",
               "create role app login")
    token = origin.value("select rustdb_create_token('app', '1 day')")
    origin.run("select pg_create_logical_replication_slot('slot', 'test_decoding')", "create table later (i int)")
    first = origin.backup("first")
    origin.run("begin; insert into later values (1); prepare transaction 'open'")
    origin.flush()
    times, positions, files = {}, {}, {}
    for i in 1, 2, 3:
        origin.run(f"insert into t values ({i})")
        times[i], positions[i] = origin.run("select clock_timestamp(), pg_current_wal_lsn()")[0]
        origin.flush()
        files[i] = origin.value("select last_archived_wal from pg_stat_archiver")
    origin.run("drop table t")
    origin.flush()
    tap.run(a_dropped_table_comes_back_by_its_xid, a_time_or_a_position_is_reached_exactly,
            an_idle_archive_says_how_far_it_is_complete, a_target_that_cannot_be_reached_is_refused,
            damage_is_refused_by_name, an_unfinished_restore_does_not_start, a_backup_without_its_log_does_not_start,
            a_restored_server_has_a_history_of_its_own, pruning_keeps_what_a_backup_needs,
            only_administrators_switch_and_only_superusers_choose_the_place,
            a_failing_command_holds_the_log_across_restarts,
            the_manual_is_right)
