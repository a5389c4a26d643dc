#!/usr/bin/python3
"""A server obeys its configuration or does not start, unless an earlier release has stored it. Speaks TAP.

    tests/wire/test_configuration.py build/rustdb
"""
import contextlib
import os
import pathlib
import signal
import subprocess
import sys

import tap
from answers import wait_until
from logins import sqlstate_of
from server import Server

PROGRAM = os.path.abspath(sys.argv[1])
REFUSED = {"timezone": "Europe/Berln", "log_timezone": "Mars", "archive_mode": "on", "backup_retention": "14",
           "audit_retention": "30", "backup_full_interval": "7", "transaction_isolation": "serializable",
           "lc_time": "de_DE", "cron.timezone": "Mars"}
STRAY_FILES = {"pg_hba.conf": "# rules\nhost all all all reject\n", "postgresql.conf": "\nwork_mem = 1MB\n",
               "postgresql.auto.conf": "\nwork_mem = 1MB\n", "standby.signal": ""}


def answer(server, sql):
    with contextlib.closing(server.connect()) as c:
        rows = c.query(sql)[-1].rows
        return rows[0][0].decode() if rows else None


def refusal(server, *options):
    done = subprocess.run([PROGRAM, "serve", "--data", server.data, "--port", str(server.port), *options],
                          capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode != 0
    return done.stderr


@contextlib.contextmanager
def stopped_server():
    with Server(PROGRAM) as server:
        server.stop()
        yield server, pathlib.Path(server.data)


def files_flags_and_statements_refuse_the_same_values():
    with stopped_server() as (s, data):
        for name, value in REFUSED.items():
            for file in "rustdb.conf", "rustdb.auto.conf":
                (data / file).write_text(f"work_mem = 5MB\n{name} = '{value}'\n")
                assert f'line 2 of configuration file "{file}"' in refusal(s), (name, file)
                (data / file).write_text("")
            assert name in refusal(s, "--set", f"{name}={value}").lower()
        s.start()
        for name, value in REFUSED.items():
            assert sqlstate_of(answer, s, f"ALTER SYSTEM SET {name} = '{value}'") in ("22023", "0A000", "55P02")
        answer(s, "ALTER SYSTEM SET backup_retention = 86400")


def a_zone_means_what_it_means_in_set():
    with stopped_server() as (s, data):
        (data / "rustdb.conf").write_text("timezone = 'INTERVAL ''2 hours'''\n")
        assert answer(s.start(), "SELECT timestamptz '2030-01-15 12:00' AT TIME ZONE 'UTC'") == "2030-01-15 10:00:00"


def a_reload_keeps_the_old_value():
    with stopped_server() as (s, data):
        (data / "rustdb.conf").write_text("timezone = 'europe/berlin'\nbackup_retention = 14d\n")
        s.start()
        (data / "rustdb.conf").write_text("timezone = 'Europe/Berln'\nbackup_retention = 7\nwork_mem = 7MB\n")
        (data / "pg_hba.conf").write_text("host all all all reject\n")
        s.process.send_signal(signal.SIGHUP)
        wait_until(lambda: "settings were read again" in s.log(), "the reload")
        assert [answer(s, f"SHOW {name}") for name in ("timezone", "backup_retention", "work_mem")] == [
            "Europe/Berlin", "14d", "7MB"]
        assert answer(s, "SELECT array_agg(applied ORDER BY seqno) FROM pg_file_settings") == "{f,f,t}"
        assert "line 1 of" in s.log() and "pg_hba.conf has no effect" in s.log()


def an_archive_command_needs_a_local_archive():
    with stopped_server() as (s, data):
        assert "archive_directory is not set" in refusal(s, "--set", "archive_command=true")
        (data / "rustdb.conf").write_text("\narchive_command = 'true'\n")
        assert "line 2 of" in refusal(s)
        assert "is a bucket" in refusal(s, "--set", "archive_directory=s3://bucket/archive")
        s.options = "--set", "archive_directory="  # as for a copy
        s.start()


def alter_system_leaves_no_archive_command_without_an_archive():
    with Server(PROGRAM) as s:
        def outcome(change):
            return sqlstate_of(lambda: answer(s, f"alter system {change}"))

        assert outcome("set archive_command = 'true'") == "F0000"
        answer(s, f"alter system set archive_directory = '{s.data}/archive'")
        answer(s, "alter system set archive_command = 'true'")
        assert outcome("reset archive_directory") == "F0000"
        assert outcome("set archive_directory = 's3://bucket/archive'") == "F0000"
        answer(s, "alter system set archive_directory = ''")
        s.stop()
        s.start()
        answer(s, "alter system reset all")


def the_files_of_postgresql_are_not_ignored():
    with stopped_server() as (s, data):
        for name, text in STRAY_FILES.items():
            (data / name).write_text(text)
            message = refusal(s)
            assert f'"{name}"' in message and (not text or "line 2 of" in message), message
            (data / name).unlink()
        (data / "postgresql.auto.conf").write_text("# only a comment\n")
        (data / "pg_hba.conf").write_text("host all ann all reject\nhost all all all trust\n")
        s.options = "--set", "hba_file=pg_hba.conf"
        assert sqlstate_of(s.start().connect, "ann") == "28000"


def back_up(server, target, *options):
    subprocess.run(["pg_basebackup", "-h", server.folder, "-p", str(server.port), "-U", "postgres", "-c", "fast",
                    "-D", target.data, *options], check=True)


@contextlib.contextmanager
def unstarted_server():
    server = Server(PROGRAM)
    with contextlib.ExitStack() as stack:
        stack.push(server)
        yield server


def a_standby_does_not_become_a_primary():
    with Server(PROGRAM) as s, unstarted_server() as copy:
        back_up(s, copy, "-R")
        for format_version in "8", "7":
            pathlib.Path(copy.data, "rustdb.version").write_text(format_version + "\n")
            assert "second primary" in refusal(copy)


def what_an_earlier_release_has_stored_is_logged_and_stays_harmless():
    def check(server):
        assert [answer(server, f"SHOW {name}") for name in ("backup_retention", "audit_retention", "timezone")] == [
            "0", "0", "UTC"]
        assert "backup_retention is taken as 0" in server.log() and "pg_hba.conf has no effect" in server.log()

    with stopped_server() as (s, data), unstarted_server() as copy:
        (data / "rustdb.version").write_text("7\n")
        (data / "rustdb.conf").write_text("backup_retention = 1d\narchive_command = 'true'\n")
        (data / "rustdb.auto.conf").write_text("".join(f"{name} = '{value}'\n" for name, value in REFUSED.items()))
        for name, text in STRAY_FILES.items():
            (data / name).write_text(text)
        subprocess.run([PROGRAM, "shell", "--data", data, "-c", "SELECT"], check=True, capture_output=True)
        assert (data / "rustdb.version").read_text() != "7\n"
        check(s.start())
        back_up(s, copy)
        assert answer(copy.start(), "SHOW backup_retention") == "0"
        s.stop()
        check(s.start())
        s.stop()

        (data / "pg_hba.conf").write_text("host all ann all reject\n")  # whoever edits it expects an effect
        assert "pg_hba.conf" in refusal(s)
        (data / "pg_hba.conf").unlink()
        (data / "rustdb.auto.conf").write_text("")
        s.start().stop()
        (data / "rustdb.auto.conf").write_text("backup_retention = 14\n")
        assert "needs a unit" in refusal(s)


tap.run(files_flags_and_statements_refuse_the_same_values, a_zone_means_what_it_means_in_set,
        a_reload_keeps_the_old_value, an_archive_command_needs_a_local_archive,
        alter_system_leaves_no_archive_command_without_an_archive, the_files_of_postgresql_are_not_ignored,
        a_standby_does_not_become_a_primary, what_an_earlier_release_has_stored_is_logged_and_stays_harmless)
