"""A clock that jumps: times that cannot be resolved are refused, and nothing expires early.

    tests/wire/test_wrong_clock.py PROGRAM
"""
import os
import re
import sys

import tap
from answers import sqlstate, wait_until
from restoring import RARELY, Archiving, clock_of, listed, restored

PROGRAM = os.path.abspath(sys.argv[1])
TABLE = "create table t (i int) with (history = '1 week')"
MINUTE = 1 / 1440


def insert(s, i):
    """Returns a time after the commit."""
    return s.value(f"insert into t values ({i})", "select clock_timestamp()")


def count_as_of(s, moment):
    return s.value(f"set as_of = '{moment}'", "select count(*) from t")


def finds(s, backup, moment, count):
    assert count_as_of(s, moment) == count
    with restored(PROGRAM, backup, "--archive", s.archive, "--to-time", moment) as copy:
        assert copy.value("select count(*) from t") == count


def refuses(s, backup, moment):
    assert sqlstate(count_as_of, s, moment) == "55000"
    with Archiving(PROGRAM) as copy:
        said = copy.refuses(backup, "--archive", s.archive, "--to-time", moment)
    assert "ahead of the clock" in said, said
    return said


def a_time_is_refused_long_after_the_clock_was_ahead():
    """All wrong times have passed when the restore runs."""
    with Archiving(PROGRAM) as s:
        set_clock = clock_of(s)
        set_clock(-1)
        s.start_archiving().run(TABLE)
        backup = s.backup("first")
        early, before_jump = insert(s, 1), insert(s, 2)
        set_clock(-1 + 10 * MINUTE)
        insert(s, 3)
        set_clock(-1 + MINUTE)
        within = insert(s, 4)
        set_clock(0)
        late = insert(s, 5)
        insert(s, 6)
        s.run("checkpoint")
        s.kill()
        s.start().flush()
        finds(s, backup, early, "1")
        finds(s, backup, late, "5")
        refuses(s, backup, before_jump)  # The third commit may have come at once.
        position = re.search(r"end at LSN ([0-9A-F/]+)", refuses(s, backup, within))[1]
        assert count_as_of(s, position) == "2"


def a_small_step_back_counts_without_a_commit():
    with Archiving(PROGRAM) as s:
        set_clock = clock_of(s)
        set_clock(-1)
        s.start_archiving().run(TABLE)
        backup = s.backup("first")
        set_clock(-1 + 0.75 * MINUTE)
        insert(s, 1)
        set_clock(-1)
        moment = s.value("select clock_timestamp()")
        s.flush()
        set_clock(0)
        s.flush()
        refuses(s, backup, moment)


def commits_under_a_clock_that_is_behind_are_not_dated_early():
    with Archiving(PROGRAM) as s:
        set_clock = clock_of(s)
        set_clock(-1)
        s.start_archiving().run(TABLE)
        backup = s.backup("first")
        moment = s.value("insert into t values (1)", "select clock_timestamp() + '1 hour'")
        set_clock(-2)
        s.run("delete from t")  # hours after that moment, for all that the server knows
        set_clock(0)
        s.flush()
        refuses(s, backup, moment)


def a_jump_expires_nothing():
    def keeps_all():
        s.back_up_by_schedule()
        assert set(backups) <= set(listed(PROGRAM, series)) and all(file.exists() for file in files)

    for first_days, later_days in (0, 400), (-400, 0):
        with Archiving(PROGRAM) as s:
            set_clock, series = clock_of(s), s.path("series")
            set_clock(first_days)
            s.start_archiving().run(TABLE)
            moment = s.value("insert into t values (1)", "select pg_current_wal_lsn()")
            s.run("delete from t")
            s.checked(backup_directory=series, backup_schedule=RARELY, backup_full_interval=0, backup_retention="14d")
            s.back_up_by_schedule()
            backups, files = listed(PROGRAM, series), [*s.archive.glob("*.wal"), *s.path("audit").glob("*")]
            set_clock(later_days)
            keeps_all()
            s.kill()
            set_clock(later_days + 100)
            s.start()
            keeps_all()
            assert count_as_of(s, moment) == "1" and "past audit_retention" not in s.log()
            s.configure(backup_schedule="1 second", backup_retention="1s")
            wait_until(lambda: not set(backups) & set(listed(PROGRAM, series)))


tap.run(a_time_is_refused_long_after_the_clock_was_ahead, a_small_step_back_counts_without_a_commit,
        commits_under_a_clock_that_is_behind_are_not_dated_early, a_jump_expires_nothing)
