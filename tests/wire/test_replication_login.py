"""Replication connections: who may open one, and the commands that need no stream.

    tests/wire/test_replication_login.py PROGRAM
"""
import re
import sys
import tempfile
from typing import Any, Callable

import server
import tap
from pgwire import PgError

PROGRAM = sys.argv[1]


def refusal(call: Callable[..., Any], *arguments: Any, **more: Any) -> str:
    try:
        call(*arguments, **more)
    except PgError as e:
        return str(e)
    raise AssertionError(f"{arguments} {more} was not refused")


def a_physical_connection_has_no_database() -> None:
    c = shared.connect(database="nowhere", replication="true")
    system, timeline, position, database = c.query("IDENTIFY_SYSTEM;")[0].rows[0]
    assert int(system) > 0 and timeline == b"1" and re.fullmatch(rb"\w+/\w+", position) and database is None
    assert c.query("SHOW wal_segment_size")[0].rows == [[b"16MB"]]
    assert c.query("SHOW data_directory_mode")[0].rows == [[b"0700"]]
    assert "42704" in refusal(c.query, "SHOW no.such_thing")
    for text in ("select 1", "identify_system", "", "BEGIN"):
        assert "0A000: cannot execute SQL commands" in refusal(c.query, text)
    assert "42601" in refusal(c.query, "SHOW work_mem; select 1")
    rows = shared.connect().query(f"select backend_type, datname from pg_stat_activity where pid = {c.pid}")[0].rows
    assert rows == [[b"walsender", None]], rows


def a_logical_connection_runs_sql_too() -> None:
    c = shared.connect(replication="database")
    assert c.query("IDENTIFY_SYSTEM")[0].rows[0][3] == b"postgres"
    assert c.query("select 1 + 1")[0].rows == [[b"2"]]
    assert "received replication command" not in shared.log()
    c.query("set log_replication_commands = on")
    c.query("IDENTIFY_SYSTEM")
    assert "received replication command: IDENTIFY_SYSTEM" in shared.log()
    assert "22012" in refusal(c.query, "begin; select 1 / 0")
    assert "25P02" in refusal(c.query, "IDENTIFY_SYSTEM")
    c.query("rollback")
    c._send(b"P", b"\0select 1\0\0\0")
    c._send(b"S", b"")
    assert "08P01: extended query protocol" in refusal(c.read_results)
    assert "55000: BASE_BACKUP requires a physical" in refusal(c.query, "BASE_BACKUP (TARGET 'blackhole')")
    assert "3D000" in refusal(shared.connect, database="nowhere", replication="database")
    assert "42601" in refusal(shared.connect().query, "IDENTIFY_SYSTEM")


def bad_commands_are_syntax_errors() -> None:
    c = shared.connect(replication="true")
    for text in ("IDENTIFY_SYSTEM x", "BASE_BACKUP ()", "BASE_BACKUP (LABEL 'x)", "BASE_BACKUP (a, )", "SHOW",
                 "START_REPLICATION", "START_REPLICATION 100000000/0", "START_REPLICATION 0/0 TIMELINE 0",
                 "START_REPLICATION LOGICAL 0/0", "CREATE_REPLICATION_SLOT s", "CREATE_REPLICATION_SLOT s LOGICAL",
                 "DROP_REPLICATION_SLOT 's'", "TIMELINE_HISTORY x"):
        assert "42601" in refusal(c.query, text), text
    assert "54000" in refusal(c.query, "BASE_BACKUP (" + "a, " * 100 + "a)")
    assert "22021" in refusal(c.query, b"BASE_BACKUP (LABEL '\xff')")
    assert c.query("IDENTIFY_SYSTEM")[0].tag == "IDENTIFY_SYSTEM"


def it_takes_the_replication_attribute() -> None:
    shared.connect().query("create role plain login; create role copier login replication")
    for mode in ("true", "database"):
        assert "42501: must be superuser or replication role" in refusal(shared.connect, "plain", replication=mode)
        assert shared.connect("copier", replication=mode).query("IDENTIFY_SYSTEM")[0].rows
    assert "42501" in refusal(shared.connect("copier", replication="true").query, "SHOW data_directory")
    shared.connect().query("alter role copier connection limit 0")
    assert "53300" in refusal(shared.connect, "copier", replication="true")
    refused = "select count(*) from rustdb_audit where role = 'plain' and sqlstate = '42501'"
    assert shared.connect().query(refused)[0].rows == [[b"2"]]


def host_rules_name_replication() -> None:
    with tempfile.NamedTemporaryFile("w") as rules:
        rules.write("host replication copier 127.0.0.1/32 trust\nhost all postgres 127.0.0.1/32 trust\n")
        rules.flush()
        with server.Server(PROGRAM, "--set", f"hba_file={rules.name}") as s:
            s.connect().query("create role copier login replication")
            assert s.connect("copier", replication="true").query("IDENTIFY_SYSTEM")[0].rows
            assert "28000" in refusal(s.connect, "copier", replication="database")
            assert "no pg_hba.conf entry for replication connection" in refusal(s.connect, replication="true")


with server.Server(PROGRAM) as shared:
    tap.run(a_physical_connection_has_no_database, a_logical_connection_runs_sql_too, bad_commands_are_syntax_errors,
            it_takes_the_replication_attribute, host_rules_name_replication)
