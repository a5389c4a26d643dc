"""Packed and incremental backups, and those that a server takes by its schedule. Buckets: clients/object_storage.py.

    tests/wire/test_incremental_backup.py PROGRAM
"""
import filecmp
import io
import os
import pathlib
import re
import shutil
import sys
import time

import tap
from answers import fails, wait_until
from damage import PAGE
from restoring import Archiving, inverted, listed, restored, rustdb

PROGRAM = os.path.abspath(sys.argv[1])
ROWS = "select count(*), md5(string_agg(t::text, '' order by i)) from t"
TABLE = "create table t as select i, md5(i::text) || md5((-i)::text) as v from generate_series(1, 30000) i"


def size(folder):
    return sum(file.stat().st_size for file in folder.iterdir())


def a_chain_follows_freezing_drops_and_encryption():
    with Archiving(PROGRAM, "--set", "freeze_after=-1").start() as s:
        s.run(TABLE, "create table gone as table t", "checkpoint")
        plain, packed = s.backup("plain"), s.backup("packed", "--compress")
        s.run("update t set v = 'changed' where i = 7")
        first = s.backup("first", "--incremental", plain, "--max-rate", 777)
        assert size(first) < size(packed) / 20 and size(s.backup("other", "-i", packed)) < size(packed) / 20
        s.run("drop table gone", "vacuum freeze t", "delete from t where i % 1000 = 0")
        second, rows = s.backup("second", "-i", first), s.run(ROWS)
        with restored(PROGRAM, second) as copy:
            assert copy.run(ROWS) == rows and copy.value("select to_regclass('gone')") is None
        s.encrypt()  # which changes every page, and no LSN
        third = s.backup("third", "-i", second)
        with restored(PROGRAM, s.folder) as copy:
            assert copy.run(ROWS) == rows and b"changed" not in copy.path("data").read_bytes()
        assert [kind for _, kind in listed(PROGRAM, s.folder)] == ["full"] * 2 + ["incremental"] * 4

        moved = pathlib.Path(s.folder, "moved")
        moved.mkdir()
        for backup in third, second, first, plain:
            backup.rename(moved / backup.name)
            assert "is intact" in rustdb(PROGRAM, "backup", "verify", moved / "third")


def damage_and_a_wrong_base_are_refused_by_name():
    with Archiving(PROGRAM).start() as s, Archiving(PROGRAM) as copy:
        full = s.backup("full", "-z")
        s.run("create table t ()")
        later = s.backup("later", "-i", full)
        for file in full / "blocks.0", later / "index.0", later / "packed_backup":
            content = file.read_bytes()
            half = len(content) // 2
            for damaged in inverted(content, half), content[:half]:
                file.write_bytes(damaged)
                assert f'file "{file.name}" of backup "{file.parent}"' in copy.refuses(later)
            file.write_bytes(content)
        shutil.copytree(full, copy.data)
        assert "rustdb restore" in copy.refusal()
        assert not filecmp.dircmp(full, copy.data).diff_files
        shutil.rmtree(copy.data)
        (full / "blocks.0").unlink()
        assert not s.backup("refused", "-i", later, status=1).exists()
        assert not s.backup("refused", "-i", s.data, status=1).exists()
        shutil.rmtree(full)
        assert "needs its base" in copy.refuses(later)
        s.backup("full", "-z")
        assert "needs its base" in copy.refuses(later)


def only_pages_that_the_client_lacks_are_sent():
    def exchange(answer):
        """The bytes of pages that were sent, and the error."""
        c, sent, is_in_pages = s.connect(replication="true"), 0, False
        c.send_query("BASE_BACKUP (DELTA, CHECKPOINT 'last')")
        while (message := c._receive())[0] not in b"cE" and b"wal/" not in message[1][:5]:
            if message[0] == b"d" and message[1][:1] == b"q":
                c._send(*answer(int.from_bytes(message[1][1:], "big") // PAGE))
                is_in_pages = True
            sent += len(message[1]) * is_in_pages
        c.drop()
        return sent, message[1] if message[0] == b"E" else b""

    with Archiving(PROGRAM).start() as s:
        s.run("checkpoint")
        plain, packed = (s.backup("plain") / "data").read_bytes(), s.backup("packed", "-z")
        stored = io.BytesIO((packed / "hashes.0").read_bytes())
        hashes = io.BytesIO(b"".join(bytes(16) if plain[at:at + PAGE] == bytes(PAGE) else stored.read(16)
                                     for at in range(0, len(plain), PAGE)))
        sent, error = exchange(lambda n: (b"d", hashes.read(16 * n)))
        assert not error and 0 < sent < len(plain) / 100, (sent, error)
        assert b"08P01" in exchange(lambda n: (b"d", bytes(16 * n - 1)))[1]
        assert b"08P01" in exchange(lambda n: (b"c", b""))[1]


def wrong_settings_are_refused_or_reported():
    with Archiving(PROGRAM).start() as s:
        c = s.connect()
        for setting in ("backup_schedule = 'often'", "backup_schedule = '0 0 30 2 *'", "backup_schedule = '@reboot'",
                        "backup_directory = 'gs://b'", "s3_endpoint = '127.0.0.1:1'"):
            fails(c, f"alter system set {setting}", "22023")
        c.query("create role admin in role pg_administrator; set role admin")
        for name in "s3_endpoint", "s3_credentials_file", "s3_region", "backup_directory", "backup_retention":
            fails(c, f"alter system reset {name}", "42501")
        s.configure(backup_schedule="@daily")
        wait_until(lambda: s.run("select from rustdb_backups where error like '%backup_directory is not'"))
        assert s.metric("rustdb_backup_schedule_failing") == 1
        s.configure(backup_directory="series")
        wait_until(lambda: s.metric("rustdb_backups_stored") > 0 and s.metric("rustdb_backup_schedule_failing") == 0)
        s.configure(archive_directory=s.archive)  # the first backup may not reach it
        wait_until(lambda: s.metric("rustdb_backups_stored") > 1)


def the_schedule_goes_on_and_keeps_what_the_retention_needs():
    def more(n, **settings):
        """Takes at least n backups, and returns the list when the scheduler rests."""
        done = "select count(*) from rustdb_backups where state = 'done'"
        wanted = int(s.value(done)) + n
        s.configure(backup_schedule="1 second", **settings)
        wait_until(lambda: int(s.value(done)) >= wanted)
        s.configure(backup_schedule="")
        wait_until(lambda: s.metric("rustdb_backup_next_timestamp_seconds") == 0)
        return listed(PROGRAM, series)

    with Archiving(PROGRAM).start_archiving() as s:
        series = pathlib.Path(s.folder, "series")
        s.run("create table t as select 1 as i")
        s.configure(backup_directory=series, backup_schedule="0 0 29 2 *", backup_retention="1d")
        wait_until(lambda: s.metric("rustdb_backups_stored") == 1)
        assert s.stop() == 0
        s.start()
        wait_until(lambda: s.metric("rustdb_backup_next_timestamp_seconds"))
        (oldest, _), = listed(PROGRAM, series)  # the restart has taken none
        assert s.metric("rustdb_backup_stored_bytes") == size(series / oldest)
        moment = s.value("insert into t values (2)", "select clock_timestamp()")
        s.run("insert into t values (3)")
        s.flush()
        leftover, stranger = series / f"20010101T000000Z{oldest[16:]}", series / "20010101T000000Z-00000000000000ab"
        leftover.mkdir()
        assert {kind for _, kind in more(1)[1:]} == {"incremental"} and not leftover.exists()
        with restored(PROGRAM, series, "--archive", s.archive, "--to-time", moment) as copy:
            assert copy.value("select sum(i) from t") == "3"
            rustdb(PROGRAM, "backup", *copy.login(), "-z", "--to", stranger)
        with Archiving(PROGRAM) as copy:
            assert "several histories" in copy.refuses(series)
            assert "from before the target" in copy.refuses(series, "--to-time", "2001-01-01")

        (series / oldest / "hashes.0").unlink()
        second_full = [name for name, kind in more(1) if kind == "full"][2]
        assert "the next one is full" in s.log() and (series / oldest).exists()
        blocks, first_log = series / second_full / "blocks.0", min(s.archive.glob("*.wal"))
        content = blocks.read_bytes()
        blocks.write_bytes(bytes(len(content)))
        s.configure(backup_schedule="1 second", backup_retention="1s", backup_check="off")  # no full one follows
        wait_until(lambda: re.search("removing old backups.*damaged|damaged.*removing old backups", s.log()))
        assert (series / oldest).exists() and first_log.exists()
        s.configure(backup_full_interval=0)
        wait_until(lambda: not blocks.exists() and not (series / oldest).exists())
        more(0)
        assert stranger.exists() and not first_log.exists()
        s.run("insert into t values (4)")
        s.flush()
        with restored(PROGRAM, series, "--archive", s.archive, "--history", oldest[17:]) as copy:
            assert copy.value("select sum(i) from t") == "10"


def a_copy_leaves_the_backups_and_log_of_its_original_alone():
    def turn(server, **settings):
        """Starts the server for one turn of its scheduler, and returns whether that has succeeded."""
        server.start()
        server.configure(**{"backup_schedule": "0 0 29 2 *", **settings})
        wait_until(lambda: server.metric("rustdb_backup_next_timestamp_seconds"))
        failing = server.metric("rustdb_backup_schedule_failing")
        server.configure(backup_schedule="")
        # A stop would cut the next one short.
        wait_until(lambda: server.metric("rustdb_backup_next_timestamp_seconds") == 0)
        assert server.stop() == 0
        return not failing

    with Archiving(PROGRAM).start_archiving() as s, Archiving(PROGRAM) as copy, Archiving(PROGRAM) as renamed:
        series = pathlib.Path(s.folder, "series")
        s.flush()
        assert s.stop() == 0 and turn(s, backup_directory=series)
        backups = listed(PROGRAM, series)
        shutil.copytree(s.data, copy.data)
        for name in "archive.owner", "archive.state":  # so the copy does not notice that it is one
            copy.path(name).unlink()
        assert turn(s)  # which archives more WAL
        time.sleep(1)  # a backup is due
        assert not turn(copy, backup_schedule="1 second", backup_retention="1s", backup_full_interval=0)
        assert "its own backup_directory" in copy.log() and listed(PROGRAM, series) == backups
        assert not turn(copy, backup_directory=pathlib.Path(copy.folder, "series"))
        assert "its own archive_directory" in copy.log()

        os.rename(s.data, renamed.data)
        snapshot = {file: file.read_bytes() for file in pathlib.Path(renamed.data).glob("claim.*")}
        assert turn(renamed, backup_schedule="1 second") and listed(PROGRAM, series)[1][1] == "incremental"
        for file, content in snapshot.items():  # the same inode, but from before the last backup
            file.write_bytes(content)
        assert not turn(renamed)
        next(series.glob("owner-of-backup.*")).unlink()
        assert turn(renamed)


tap.run(a_chain_follows_freezing_drops_and_encryption, damage_and_a_wrong_base_are_refused_by_name,
        only_pages_that_the_client_lacks_are_sent, wrong_settings_are_refused_or_reported,
        the_schedule_goes_on_and_keeps_what_the_retention_needs,
        a_copy_leaves_the_backups_and_log_of_its_original_alone)
