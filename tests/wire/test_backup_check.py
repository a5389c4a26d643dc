"""The check after each scheduled backup, the trial restore, and the secrets in a backup.

    tests/wire/test_backup_check.py PROGRAM
"""
import datetime
import os
import pathlib
import shutil
import sys
import threading
from unittest import mock

import tap
from answers import sqlstate, wait_until
from damage import PAGE
from restoring import RARELY, Archiving, clock_of, inverted, listed, restored, rustdb

PROGRAM = os.path.abspath(sys.argv[1])


def flip(file, offset=None):
    content = file.read_bytes()
    file.write_bytes(inverted(content, offset or len(content) // 2))


def trial(s, backup, *words, status=0):
    scratch = pathlib.Path(s.folder, "scratch")
    scratch.mkdir()
    with mock.patch.dict(os.environ, TMPDIR=str(scratch)):
        output = rustdb(PROGRAM, "restore", "--check", "--backup", backup, *words, status=status)
    scratch.rmdir()  # it is empty again
    assert ("all is well" in output) == (status == 0), output
    return output


def restores_both_ends(s, check, *words):
    for end in "restorable_from", "restorable_until":
        trial(s, s.path("series"), "--archive", s.archive, "--to-time", check[end], *words)


def write_log(s, folder):
    """Returns a new file of the archive that is neither the first nor the last of the new ones."""
    for _ in range(3):
        s.run("insert into t select generate_series(1, 100)")
        s.flush()
    return sorted(folder.glob("*.wal"))[-2]


def the_span_follows_damage_and_its_repair():
    with Archiving(PROGRAM).start_archiving() as s:
        assert s.run("create table t (i int)", "create role plain", "table rustdb_backup_check") == []
        start = s.checked(backup_directory="series", backup_schedule=RARELY)["restorable_from"]
        file = write_log(s, s.archive)
        check = s.back_up_by_schedule()
        assert check["state"] == "ok" and check["restorable_from"] == start < check["restorable_until"], check
        shown = s.metric("rustdb_backup_restorable_from_timestamp_seconds")
        assert abs(shown - datetime.datetime.fromisoformat(start).timestamp()) < 1
        assert s.run("set role plain", "table rustdb_backup_check") == []
        restores_both_ends(s, check)

        content = file.read_bytes()
        for harm, message in (flip, file.name), (os.unlink, "log is missing"):
            harm(file)
            s.configure()
            check = s.await_check("state = 'damaged'")
            assert message in check["error"] and check["restorable_from"] > start, check
            assert s.metric("rustdb_backup_check_failing") == 1
            file.write_bytes(content)
            s.configure()
            assert s.await_check("state = 'ok'")["restorable_from"] == start

        s.kill()
        assert s.start().await_check("state = 'ok'")["restorable_from"] == start
        chain = sorted(s.path("series").glob("2*"))
        flip(chain[0] / "blocks.0")
        assert "blocks.0" in trial(s, chain[0], status=1)
        s.configure()
        assert "blocks.0" in s.await_check("state = 'damaged' and intact_backups = 1")["error"]
        assert [kind for _, kind in listed(PROGRAM, s.path("series"))[len(chain):]] == ["full"]
        shutil.rmtree(chain[0])
        s.configure()
        s.await_check("error ~ 'base that is missing'")
        s.configure(backup_check="off")
        wait_until(lambda: not s.run("table rustdb_backup_check"))


def an_archive_that_takes_no_log_and_damaged_hashes_are_shown():
    with Archiving(PROGRAM, "--set", "debug_groups=2", "--set", "archive_directory=archive",
                   "--set", "archive_command=test ! -e refuse").start() as s:
        s.run("create table t (i int)", "select rustdb_distribute('t', 'i')", "create table home (i int)")
        s.flush()
        check = s.checked(backup_directory="series", backup_schedule=RARELY, client_min_messages="error")
        for folder, table, whose in ("archive", "home", "the log"), ("archive/group-2", "t", "the log of group 2"):
            s.path(f"{folder}/refuse").touch()
            s.run(f"insert into {table} select generate_series(1, 100)", "select pg_switch_wal()")
            if table != "home":  # the failure of home's archive starts a check by itself
                s.configure()
            failed = s.await_check(f"state = 'failed' and error ~ '{whose} is not archived'")
            assert failed["restorable_from"] == check["restorable_from"], failed
            assert s.metric("rustdb_backup_check_failing") == 1
            s.path(f"{folder}/refuse").unlink()
            assert s.checked()["state"] == "ok"

        hashes, = s.path("series").glob("*/hashes.0")
        flip(hashes)
        s.configure()
        assert "hashes.0" in s.await_check("state = 'damaged'")["error"]


def the_log_of_each_group_counts():
    key = f"echo {os.urandom(32).hex()}"
    with Archiving(PROGRAM, "--set", "debug_groups=2", "--set", "archive_directory=archive",
                   "--set", f"encryption_key_command={key}").start() as s:
        s.archive = s.path("archive")
        s.run("create table t (i int)", "select rustdb_distribute('t', 'i')")
        s.path("key").write_text(key.removeprefix("echo "))
        assert s.path("groups/2/rustdb.secret").read_bytes() != (s.backup("b") / "groups/2/rustdb.secret").read_bytes()
        start = s.checked(backup_directory="series", backup_schedule=RARELY)["restorable_from"]
        file = write_log(s, s.archive / "group-2")
        check = s.checked()
        assert check["state"] == "ok" and check["restorable_from"] == start < check["restorable_until"], check
        restores_both_ends(s, check, "--key-file", s.path("key"))
        pipe = pathlib.Path(s.folder, "pipe")
        os.mkfifo(pipe)
        threading.Thread(target=pipe.write_text, args=[key.removeprefix("echo ")], daemon=True).start()
        trial(s, s.path("series"), "--key-file", pipe)
        file.unlink()
        s.configure()
        assert s.await_check(f"restorable_from > '{start}'")["error"].startswith("group 2:")


def a_trial_changes_nothing_and_finds_a_bad_page():
    with Archiving(PROGRAM).start_archiving() as s:
        ran = pathlib.Path(s.folder, "ran")
        s.run("create table t as select repeat('needle', 3)", "create extension pg_cron",
              f"select cron.schedule('1 second', $$copy (select) to '{ran}'$$)")
        backup = s.backup("good")
        wait_until(ran.exists)
        s.run("select cron.unschedule(1)")
        assert s.stop() == 0
        ran.unlink()
        files = sorted(s.archive.iterdir())
        trial(s, backup)
        trial(s, backup, "--archive", s.archive)
        assert sorted(s.archive.iterdir()) == files and not ran.exists()
        flip(s.path("data"), s.path("data").read_bytes().index(b"needle" * 3) // PAGE * PAGE + PAGE // 2)
        trial(s, s.start().backup("bad", "--no-verify-checksums"), status=1)


def secrets_are_sealed_and_come_back():
    with Archiving(PROGRAM, "--tls").start() as s:
        s.encrypt()
        s.path("tls").mkdir()
        s.path("tls/both").write_bytes(s.path("server.crt").read_bytes() + s.path("server.key").read_bytes())
        s.configure(ssl_cert_file="tls/both")
        secrets = {name: s.path(name).read_bytes() for name in ("server.key", "tls/both", "rustdb.secret")}
        backup = s.backup("b")
        for file in filter(pathlib.Path.is_file, backup.rglob("*")):
            assert not any(secret in file.read_bytes() for secret in secrets.values()), file
        for install in Archiving.restore, lambda copy, backup: backup.rename(copy.data):
            with Archiving(PROGRAM, "--set", "ssl=on") as copy:
                install(copy, backup)
                assert copy.start().value("show ssl") == "on" and not copy.path("sealed_files").exists()
                assert {name: copy.path(name).read_bytes() for name in secrets} == secrets


def a_wrong_clock_fails_a_restore_of_groups():
    """The wrong time has passed when the restore runs."""
    with Archiving(PROGRAM, "--set", "debug_groups=2", "--set", "archive_directory=archive") as s:
        set_clock, notices = clock_of(s), []
        set_clock(-2)
        s.start().run("create table t (i int) with (distributed_by = 'i', shards = 2)")
        before = s.backup("before")
        set_clock(-1)
        ahead = s.backup("ahead")
        s.run("insert into t select generate_series(1, 9)")
        set_clock(-2)
        s.run("insert into t select generate_series(1, 9)")
        s.connect(on_notice=notices.append).query("select pg_switch_wal()")
        assert any("ahead of the clock" in notice["M"] for notice in notices), notices
        archive = "--archive", s.path("archive"), "--quiet"
        assert "would be left out" in trial(s, ahead, *archive, status=1)
        trial(s, ahead)
        for target in (), ("--to-time", s.value("select now() - interval '1 ms'")):
            s.run("select pg_switch_wal()")
            assert "ahead of the clock" in trial(s, before, *archive, *target, status=1)


def an_archive_file_with_a_wrong_time_proves_nothing():
    """No commit gets the wrong time. So the table keeps no history, which the server would commit in the background."""
    with Archiving(PROGRAM) as s, Archiving(PROGRAM) as copy:
        set_clock = clock_of(s)
        s.start_archiving().run("create table t (i int)")
        before = s.backup("before", "--compress")
        set_clock(30)
        s.run("begin; insert into t values (0); rollback")
        s.flush()
        set_clock(0)
        s.run("insert into t values (0)")
        s.flush()
        refusal = copy.refuses(before, "--archive", s.archive, "--to-time", s.value("select now() + '1 day'"))
        assert "complete only up to" in refusal, refusal


def backups_outlast_a_clock_that_was_ahead():
    with Archiving(PROGRAM) as s:
        set_clock, series = clock_of(s), pathlib.Path(s.folder, "series")
        s.start_archiving().run("create table t (i int) with (history = '1 year')")
        before = s.backup("before", "--compress")
        early = s.value("select clock_timestamp()")
        s.run("insert into t values (0); delete from t")  # A later commit with the right time bounds that moment.
        set_clock(30)
        s.run("insert into t values (1)")
        s.checked(backup_directory=series, backup_schedule=RARELY, backup_full_interval=0)
        ahead, = series.glob("2*")
        set_clock(0)
        s.run("insert into t values (2)")
        after = s.backup("series/manual", "--compress", "--checkpoint", "new")
        moment = s.value("select clock_timestamp()")
        s.flush()
        assert s.run(f"set as_of = '{early}'", "table t") == []
        assert sqlstate(s.run, f"set as_of = '{moment}'", "table t") == "55000"
        with restored(PROGRAM, series) as copy:
            assert copy.value("select count(*) from t") == "2"
        with Archiving(PROGRAM) as copy:
            for backup in before, after:
                assert "ahead of the clock" in copy.refuses(backup, "--archive", s.archive, "--to-time", moment)

        s.configure(backup_schedule="1 second", backup_retention="1s")
        wait_until(lambda: not ahead.exists())
        assert "damaged" not in s.log() and "log is missing" not in s.log()


tap.run(backups_outlast_a_clock_that_was_ahead, a_wrong_clock_fails_a_restore_of_groups,
        the_span_follows_damage_and_its_repair, an_archive_that_takes_no_log_and_damaged_hashes_are_shown,
        the_log_of_each_group_counts, a_trial_changes_nothing_and_finds_a_bad_page, secrets_are_sealed_and_come_back,
        an_archive_file_with_a_wrong_time_proves_nothing)
