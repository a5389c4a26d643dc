"""Which timeline a restore follows, copies of a data directory, and an archive whose mount is missing.

    tests/wire/test_timelines.py PROGRAM
"""
import os
import pathlib
import re
import shutil
import sys

import tap
from answers import wait_until
from restoring import RARELY, Archiving, listed, restored, rustdb

PROGRAM = os.path.abspath(sys.argv[1])
ROWS = "select string_agg(i::text, ' ' order by i) from t"
SEVERAL = "several histories that could be meant"
CONFIRMATION = ".rustdb-archive"


def rows_of(s, backup, *words):
    with restored(PROGRAM, backup, "--archive", s.archive, *words) as copy:
        return copy.value(ROWS)


def refusal(s, backup, *words):
    with Archiving(PROGRAM) as copy:
        return copy.refuses(backup, "--archive", s.archive, *words)


def insert(s, i):
    """Returns a time after the commit."""
    return s.value(f"insert into t values ({i})", "select clock_timestamp()")


def history_of(text):
    return "".join(re.findall(r"begins history (\w+)|history (\w+) begins", text)[-1])


def start_with_backup(s):
    s.start_archiving().run("create table t as select 1 as i")
    s.flush()
    return s.backup("first")


def own_history(backup):
    return re.search("HISTORY: (.*)", (backup / "backup_label").read_text())[1]


def a_successor_that_has_all_commits_is_followed():
    with Archiving(PROGRAM) as s, Archiving(PROGRAM) as successor:
        backup = start_with_backup(s)
        early = insert(s, 2)
        insert(s, 3)
        assert s.stop() == 0
        successor.restore(backup, "--archive", s.archive)
        xid = successor.start().value("insert into t values (4) returning xmin")
        assert successor.stop() == 0
        assert rows_of(s, backup) == "1 2 3 4"
        assert rows_of(s, backup, "--before-xid", xid) == "1 2 3"
        assert rows_of(s, backup, "--to-time", early) == "1 2"


def an_abandoned_timeline_is_not_taken_unasked():
    with Archiving(PROGRAM) as s, Archiving(PROGRAM) as rescued:
        series = pathlib.Path(s.folder, "series")
        series.mkdir()
        s.start_archiving().run("create table t as select 1 as i")
        s.backup("series/before")
        good, abandoned = insert(s, 2), insert(s, 3)
        xid = s.value("insert into t values (4) returning xmin")
        late = s.backup("series/late")
        assert s.stop() == 0
        history = history_of(rescued.restore(series, "--archive", s.archive, "--to-time", good))
        moment = insert(rescued.start(), 10)
        insert(rescued, 11)
        rescued.flush()
        for words in (series,), (late,), (series / "before", "--before-xid", xid):
            said = refusal(s, *words)
            assert SEVERAL in said and history in said and own_history(late) in said, said
        assert SEVERAL in rustdb(PROGRAM, "restore", "--backup", series, "--archive", s.archive, "--table", "t",
                                 *rescued.login(), status=1)
        assert rows_of(s, series, "--history", history) == "1 2 10 11"
        assert rows_of(s, series, "--history", own_history(late)) == "1 2 3 4"
        assert rows_of(s, series, "--to-time", moment) == "1 2 10"
        assert rows_of(s, series, "--to-time", abandoned) == "1 2 3"


def groups_are_not_restored_past_a_later_timeline():
    with Archiving(PROGRAM) as s, Archiving(PROGRAM) as successor:
        successor.options += ("--set", f"archive_directory={s.archive}")
        s.options = (*successor.options, "--set", "debug_groups=2")
        s.start()
        s.run("create table t (i int) with (distributed_by = 'i', shards = 2)", "insert into t values (1), (2)")
        s.flush()
        backup = s.backup("first")
        s.flush()
        assert s.stop() == 0
        successor.restore(backup, "--archive", s.archive)
        insert(successor.start(), 3)
        assert successor.stop() == 0
        assert "--history" in refusal(s, backup)
        assert rows_of(s, backup, "--history", own_history(backup)) == "1 2"


def a_copy_archives_on_its_own_timeline():
    with Archiving(PROGRAM) as s, Archiving(PROGRAM) as copy:
        backup = start_with_backup(s)
        s.run("select pg_create_logical_replication_slot('slot', 'test_decoding')")
        insert(s, 2)
        s.kill()  # so the copy has WAL that is not archived
        shutil.copytree(s.data, copy.data)
        insert(copy.start(), 10)
        assert copy.stop() == 0
        history = history_of(copy.log())
        assert SEVERAL in refusal(s, backup)
        insert(s.start(), 3)
        s.flush()
        assert s.value("select failed_count from pg_stat_archiver") == "0" and "begins at" not in s.log()
        assert rows_of(s, backup, "--history", own_history(backup)) == "1 2 3"
        assert rows_of(s, backup, "--history", history) == "1 2 10"
        changes = copy.start().run("select data from pg_logical_slot_get_changes('slot', null, null)")
        assert "i[integer]:10" in str(changes) and history_of(copy.log()) == history


def a_snapshot_that_looks_like_its_original_gives_way():
    with Archiving(PROGRAM) as s, Archiving(PROGRAM) as twin:
        backup, series = start_with_backup(s), pathlib.Path(s.folder, "series")
        s.checked(backup_directory=series, backup_schedule=RARELY, archive_timeout=0)
        s.flush()
        s.kill()
        shutil.copytree(s.data, twin.data)
        twin.path("archive.owner").unlink()  # as a copy from an earlier release
        s.start().await_check("state = 'ok'")
        twin.start()  # Either of the two may find the other's WAL.
        for i in 2, 3:
            for server, value in (twin, 10 + i), (s, i):
                insert(server, value)
                server.flush()
        loser, = (server for server in (s, twin) if "another copy of this data directory has written" in server.log())
        history, rows = history_of(loser.log()), {s: "1 2 3", twin: "1 12 13"}
        assert SEVERAL in refusal(s, backup)
        assert rows_of(s, backup, "--history", history) == rows.pop(loser)
        assert [rows_of(s, backup, "--history", own_history(backup))] == list(rows.values())
        loser.configure()
        wait_until(lambda: any(name.endswith(history) and kind == "full" for name, kind in listed(PROGRAM, series)))


def fails_while_unmounted(s, value):
    failures = "select failed_count from pg_stat_archiver"
    before = s.value(failures)
    insert(s, value)
    s.run("checkpoint", "select pg_switch_wal()")
    assert s.value(failures) != before and not os.listdir(s.archive) and CONFIRMATION in s.log()


def the_log_waits_for_a_missing_mount():
    for command in "", "true":
        with Archiving(PROGRAM, "--set", "archive_timeout=0") as s:
            backup, volume = start_with_backup(s), s.archive.with_name("volume")
            s.configure(archive_command=command)
            s.flush()
            s.archive.rename(volume)
            s.archive.mkdir()
            fails_while_unmounted(s, 2)
            assert s.stop() == 0
            fails_while_unmounted(s.start(), 3)
            volume.rename(s.archive)
            s.flush()
            assert rows_of(s, backup) == "1 2 3"


def an_emptied_archive_begins_again_once_that_is_confirmed():
    with Archiving(PROGRAM, "--set", "archive_timeout=0") as s:
        start_with_backup(s)
        for value in 2, 3:
            s.flush()
            shutil.rmtree(s.archive)
            s.archive.mkdir()
            fails_while_unmounted(s, value)
            (s.archive / CONFIRMATION).touch()
            s.flush()
            assert not (s.archive / CONFIRMATION).exists()
        backup = s.backup("second")
        insert(s, 4)
        s.flush()
        assert rows_of(s, backup) == "1 2 3 4"


tap.run(a_successor_that_has_all_commits_is_followed, an_abandoned_timeline_is_not_taken_unasked,
        groups_are_not_restored_past_a_later_timeline, a_copy_archives_on_its_own_timeline,
        a_snapshot_that_looks_like_its_original_gives_way, the_log_waits_for_a_missing_mount,
        an_emptied_archive_begins_again_once_that_is_confirmed)
