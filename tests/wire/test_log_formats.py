"""PostgreSQL's formats of the server log, the files of logging_collector, and the functions about them.

    tests/wire/test_log_formats.py PROGRAM
"""
import concurrent.futures
import contextlib
import csv
import io
import json
import os
import pathlib
import re
import resource
import sys

import tap
from answers import expect, fails, one, start_blocked, value, wait_until
from pgwire import PgError
from server import Server

PREFIX = "%m [%p] %q%u@%d "
TIME = r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d"
FORGED = '2026-01-01 00:00:00.000 UTC [1] LOG:  forged "line"'


def configure(**settings):
    """Changes settings of the server. None resets one."""
    for name, text in settings.items():
        admin.query(f"alter system reset {name}" if text is None else f"alter system set {name} = '{text}'")
    admin.query("select pg_reload_conf()")


def log_path(destination="stderr"):
    return pathlib.Path(server.data, value(admin, f"select pg_current_logfile('{destination}')"))


def read(destination="stderr"):
    """The whole lines of the file, to which another thread may be writing."""
    data = log_path(destination).read_bytes()
    return data[:data.rfind(b"\n") + 1].decode()


def logged(c, *statements, destination="stderr"):
    """What the statements add to the log under the session's pid."""
    before = len(read(destination))
    for sql in statements:
        with contextlib.suppress(PgError):
            c.query(sql)
    messages = re.split(rf"(?<=\n)(?={TIME}|{{|[^\t].*\|)", read(destination)[before:])
    return "".join(message for message in messages if re.search(rf'(\[|\||",|"pid":){c.pid}[\]|,]', message))


def run_extended(c, sql, parameter):
    """Sends Parse, Bind with one value, Describe, Execute and Sync."""
    bind = b"\0\0\0\0\0\1" + len(parameter).to_bytes(4) + parameter + b"\0\0"
    messages = (b"P", b"\0" + sql + b"\0\0\0"), (b"B", bind), (b"D", b"P\0"), (b"E", bytes(5)), (b"S", b"")
    c.sock.sendall(b"".join(kind + (len(body) + 4).to_bytes(4) + body for kind, body in messages))
    with contextlib.suppress(PgError):
        c.read_results()


def the_settings_select_the_format():
    own = TIME + r"\.\d{6} UTC ERROR    \[\d+ postgres@postgres\] 22012: division by zero\n"
    theirs = TIME + r"\.\d{3} UTC \[\d+\] ERROR:  division by zero\n"

    def error_line(s):
        fails(s.connect(), "select 1 / 0", "22012")
        return [line for line in s.log().splitlines(True) if "division" in line][-1]
    with Server(sys.argv[1]) as s:
        c = s.connect()
        assert re.fullmatch(own, error_line(s))
        for name, text in ("log_line_prefix", "%m [%p] "), ("log_destination", "csvlog"), ("log_destination", "syslog"):
            c.query(f"alter system set {name} = '{text}'")
            c.query("select pg_reload_conf()")
            assert re.fullmatch(theirs, error_line(s)), name
            c.query(f"alter system reset {name}")
            c.query("select pg_reload_conf()")
            assert re.fullmatch(own, error_line(s)), name
        assert '"syslog" is not supported' in s.log()
        expect(c, "select pg_current_logfile() is null, pg_rotate_logfile(), (select count(*) from pg_ls_logdir())",
               "t|f|0")
        for word, prefix, form in ("text", "%p ", own), ("postgresql", "%m [%p] ", theirs):
            s.stop()
            s.options = ("--set", f"log_format={word}", "--set", f"log_line_prefix={prefix}")
            assert re.fullmatch(form, error_line(s.start())), word


def a_new_directory_has_the_format_from_its_first_line():
    with Server(sys.argv[1], "--set", "log_line_prefix=%t|", "--set", 'log_timezone=<a"/b>3') as s:
        assert all(re.match(TIME + r" \w+\|[A-Z]+:  ", line) for line in s.log().splitlines())


def every_escape_of_the_prefix():
    configure(log_line_prefix="%a|%u|%d|%r|%h|%L|%b|%p|%P|%t|%m|%n|%i|%e|%c|%l|%s|%v|%x|%Q|%%|%z|%5u|%-5u|%q|%",
              log_timezone="Asia/Tokyo")
    try:
        c = server.connect(user="app", application_name="till")
        c.query("begin; insert into t values (0)")
        xid = value(c, "select txid_current()")
        vxid = value(c, "select virtualtransaction from pg_locks where pid = pg_backend_pid() limit 1")
        line = logged(c, "do 'begin raise warning ''w''; end'").splitlines()[0]
        wanted = ["till", "app", "postgres", rf"127\.0\.0\.1\({c.sock.getsockname()[1]}\)", r"127\.0\.0\.1",
                  r"127\.0\.0\.1", "client backend", str(c.pid), "", TIME + " JST", TIME + r"\.\d{3} JST",
                  r"\d+\.\d{3}", "DO", "01000", rf"[0-9a-f]{{8}}\.{c.pid:x}", "3", TIME + " JST", vxid, xid,
                  r"-?\d+", "%", "", "  app", "app  ", "", "WARNING:  w"]
        assert re.fullmatch(r"\|".join(wanted), line)
        fields = logged(c, "insert into t values (0)").split("|")
        assert (fields[12], fields[13], fields[18]) == ("INSERT", "23505", xid)
        admin.query("checkpoint")
        assert re.search(r"^\|{5}\[none\]\|checkpointer\|.*\|     \|LOG:  checkpoint starting: immediate",
                         read(), re.MULTILINE)
    finally:
        configure(log_line_prefix=PREFIX, log_timezone=None)


def parts_have_lines_of_their_own():
    c = server.connect(user="app")
    lines = [line.split("app@postgres ")[-1] for line in
             logged(c, "insert into t values (1),\n(1)", "select missing", "commit").splitlines()]
    assert lines == ['ERROR:  duplicate key value violates unique constraint "t_pkey"',
                     "DETAIL:  Key (id)=(1) already exists.", "STATEMENT:  insert into t values (1),", "\t(1)",
                     'ERROR:  column "missing" does not exist at character 8', "STATEMENT:  select missing",
                     "WARNING:  there is no transaction in progress"]


def statements_have_postgresqls_words():
    c = server.connect()
    c.query("set log_min_duration_statement = 0")
    assert re.search(r" LOG:  duration: \d+\.\d{3} ms  statement: select 1\n$", logged(c, "select 1"))
    text = logged(c, "select 1; select 2")
    assert re.fullmatch(r".* LOG:  duration: [\d.]+ ms  statement: select 1; select 2\n", text), text
    run_extended(c, b"select $1::text", b"it's")
    step, values = r".* LOG:  duration: [\d.]+ ms  {} <unnamed>: select \$1::text\n", r".* parameters: \$1 = 'it''s'\n"
    own_lines = "".join(line for line in read().splitlines(True) if f"[{c.pid}]" in line)
    assert re.search(step.format("parse") + step.format("bind") + values + step.format("execute") + values, own_lines)
    c.query("set log_statement = 'all'")
    assert re.fullmatch(r".* LOG:  statement: select 2\n.* LOG:  duration: [\d.]+ ms\n", logged(c, "select 2"))
    for _ in range(2):
        text = logged(c, "select 2; select 3")
        assert re.fullmatch(r".* LOG:  statement: select 2; select 3\n.* LOG:  duration: [\d.]+ ms\n", text), text
    c.query("reset all; set work_mem = '64kB'; set log_temp_files = 0")
    text = logged(c, "select md5(i::text) from generate_series(1, 50000) i order by 1 offset 49999")
    assert re.search(r' LOG:  temporary file: path "temp/\d+", size \d+\n.* STATEMENT:  select md5', text)
    c.query("checkpoint")
    assert re.search(r"checkpoint complete: wrote \d+ buffers \([\d.]+%\); \d+ WAL file\(s\) added, \d+ removed, "
                     r"\d+ recycled; write=[\d.]+ s, sync=[\d.]+ s, total=[\d.]+ s; sync files=\d+, longest=[\d.]+ s, "
                     r"average=[\d.]+ s; distance=\d+ kB, estimate=\d+ kB\n", read())


def an_error_shows_a_long_statement():
    c, comment = server.connect(), "/*" + " long" * 1000 + "*/"
    for sql in f"select {comment} 1 / 0", f"select {comment} missing", f"select {comment} from from", "select 1 / 0":
        assert f" STATEMENT:  {sql}\n" in logged(c, sql)
        assert json.loads(logged(c, sql, destination="jsonlog"))["statement"] == sql
    for parameter in b"0", b"no number":
        run_extended(c, f"select {comment} 1 / $1".encode(), parameter)
    assert read().count(f" STATEMENT:  select {comment} 1 / $1\n") == 2
    assert logged(c, f"alter user nobody {comment} password 'hunter2'").endswith("*/ password ***\n")
    for mistake in "'hunter2", "hunter2":
        assert "hunter2" not in logged(c, f"alter user app {comment} password {mistake}")
        run_extended(c, f"alter user app {comment} password {mistake}".encode(), b"")
        assert "hunter2" not in read()
    assert logged(c, f"select 1 / 0 {comment * 20}").endswith("...\n")


def a_connection_keeps_its_pid():
    c = server.connect(user="app", application_name="till")
    admin.query(f"select pg_terminate_backend({c.pid})")
    wait_until(lambda: f"[{c.pid}] app@postgres LOG:  disconnection" in read())
    port = c.sock.getsockname()[1]
    lines = re.findall(rf"\[{c.pid}\] (\S+) (?!STATEMENT)(.*)", read())
    assert lines[:3] == [("[unknown]@[unknown]", f"LOG:  connection received: host=127.0.0.1 port={port}"),
                         ("app@postgres",
                          "LOG:  connection authorized: user=app database=postgres application_name=till"),
                         ("app@postgres", "FATAL:  terminating connection due to administrator command")]
    assert len(lines) == 4 and re.fullmatch(r"LOG:  disconnection: session time: 0:\d\d:\d\d\.\d{3} user=app "
                                            rf"database=postgres host=127.0.0.1 port={port}", lines[3][1])
    with contextlib.suppress(PgError):
        server.connect(database="nowhere")
    assert 'postgres@nowhere FATAL:  database "nowhere" does not exist\n' in read()


def a_lock_wait_names_its_statement():
    holder, waiter = server.connect(), server.connect()
    holder.query("begin; lock table t")
    waiter.query("set log_lock_waits = on; set deadlock_timeout = 1")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        start_blocked(pool, waiter, "table t", holder)
        try:
            wait_until(lambda: "still waiting" in read())
        finally:
            holder.query("commit")
    prefix = rf".*\[{waiter.pid}\] postgres@postgres "
    assert re.search(rf"{prefix}LOG:  process {waiter.pid} still waiting for AccessShareLock on .* ms\n"
                     rf"{prefix}DETAIL:  Process holding the lock: {holder.pid}\. Wait queue: {waiter.pid}\.\n"
                     rf"{prefix}STATEMENT:  table t\n", read())


def csv_and_json_have_postgresqls_fields():
    c = server.connect(user="app", application_name="till")
    sql = 'select 1,\n"no ""such"" column"'
    [row] = csv.reader(io.StringIO(logged(c, sql, destination="csvlog")))
    message = 'column "no "such" column" does not exist'
    assert len(row) == 26 and row[1:4] == ["app", "postgres", str(c.pid)]
    assert row[11:14] == ["ERROR", "42703", message] and row[19:24] == [sql, "11", "", "till", "client backend"]
    entry = json.loads(logged(c, sql, destination="jsonlog"))
    assert entry.items() >= {"user": "app", "dbname": "postgres", "pid": c.pid, "remote_host": "127.0.0.1",
                             "remote_port": c.sock.getsockname()[1], "session_id": row[5], "line_num": int(row[6]) + 1,
                             "error_severity": "ERROR", "state_code": "42703", "message": message, "statement": sql,
                             "cursor_position": 11, "application_name": "till"}.items()


def no_text_forges_a_message_and_no_password_shows():
    c = server.connect()
    c.query("set log_statement = 'all'")
    for gap in "\n", "\r", "\r\n", "\x1b[1G", '"\n':
        logged(c, f"select '{gap}{FORGED}'::int", f"select '{(gap + FORGED) * 3000}'",
               f"do $$begin raise warning 'w' using detail = '{gap}{FORGED}'; end$$")
        with contextlib.suppress(PgError):
            server.connect(user=gap + FORGED, database=gap + FORGED, application_name=gap + FORGED)
    logged(c, "alter user app password 'hunter2'", "alter user nobody password 'hunter2'",
           "select 'password=hunter2'::int",
           "do $$begin raise warning 'w' using detail = 'postgres://u:' || 'hunter' || '2@h/d'; end$$",
           "alter user app password null")
    assert all(re.match(rf"{TIME}|\t|.*\|", line) and not line.startswith(FORGED[:30]) for line in read().splitlines())
    csv.field_size_limit(1 << 20)
    assert all(len(row) == 26 and row[0] != FORGED[:27] for row in csv.reader(io.StringIO(read("csvlog"), newline="")))
    assert all(json.loads(line)["timestamp"] != FORGED[:27] for line in read("jsonlog").splitlines())
    assert not any("hunter2" in read(destination) for destination in ("stderr", "csvlog", "jsonlog"))


def a_full_disk_leaves_no_part_of_a_message():
    room = 1 << 30
    with Server(sys.argv[1], "--set", "logging_collector=on", "--set", "log_destination=csvlog",
                "--set", "log_rotation_size=0", "--set", "log_rotation_age=0", "--set", "log_checkpoints=off") as s:
        c = s.connect()
        path = pathlib.Path(s.data, value(c, "select pg_current_logfile()"))
        os.truncate(path, room - 100)
        limits = resource.prlimit(s.process.pid, resource.RLIMIT_FSIZE)
        resource.prlimit(s.process.pid, resource.RLIMIT_FSIZE, (room, limits[1]))
        fails(c, "select 1 / 0", "22012")
        assert path.stat().st_size == room - 100 and "ERROR:  division by zero" in s.log()


def the_log_stays_out_of_the_files_of_the_database():
    os.symlink("wal", f"{server.data}/link")
    places = ((".", "rustdb.version"), ("log", "../rustdb.version"), (server.data, "control"), ("link", "x.log"),
              ("temp/logs/", "x.log"), ("groups", "x.log"))
    version = pathlib.Path(server.data, "rustdb.version").read_bytes()
    for directory, name in places:
        configure(log_directory=directory, log_filename=name)
        expect(admin, "select pg_current_logfile()", "log/server.log")
        assert f'could not open log file "{directory}/{name}"' in read()
    configure(log_directory=None, log_filename="server.log")
    assert pathlib.Path(server.data, "rustdb.version").read_bytes() == version
    assert not any(os.path.exists(f"{server.data}/{folder}") for folder in ("temp/logs", "groups"))


def files_are_named_and_rotated():
    expect(admin, "select pg_current_logfile(), pg_current_logfile('csvlog'), pg_current_logfile('jsonlog')",
           "log/server.log|log/server.csv|log/server.json")
    assert log_path().stat().st_mode & 0o777 == 0o600
    log_path().rename(log_path().with_name("moved"))
    expect(admin, "select pg_rotate_logfile()", "t")
    assert "division by zero" in logged(admin, "select 1 / 0")
    expect(admin, "select name, size > 0 from pg_ls_logdir() where name not like 'postgresql-%' order by 1",
           "moved|t", "server.csv|t", "server.json|t", "server.log|t")
    configure(log_directory=f"{server.folder}/other", log_filename="%s.log", log_rotation_size="1kB",
              log_destination="jsonlog")
    first = log_path("jsonlog")
    assert first.parent.name == "other" and one(admin, "select pg_current_logfile('stderr') is null") == "t"
    wait_until(lambda: fails(admin, "select 1 / 0", "22012") or log_path("jsonlog") != first)
    assert first.stat().st_size >= 1024
    configure(log_directory=f"{server.folder}/log/no directory")
    assert "could not open log file" in read("jsonlog") and log_path("jsonlog").parent.name == "other"
    fails(admin, "select pg_current_logfile('syslog')", "22023")
    for call in "pg_current_logfile()", "pg_rotate_logfile()", "pg_ls_logdir()":
        fails(server.connect(user="app"), f"select {call}", "42501")
    configure(log_directory=None)
    admin.query("grant execute on function pg_ls_logdir() to app")
    expect(server.connect(user="app"), "select name from pg_ls_logdir() where name = 'moved'", "moved")


with Server(sys.argv[1], "--set", "logging_collector=on", "--set", "log_connections=on",
            "--set", "log_disconnections=on", "--set", "log_rotation_age=0") as server:
    admin = server.connect()
    admin.query("create table t (id int primary key); create user app; grant all on t to app")
    configure(log_line_prefix=PREFIX, log_destination="stderr, csvlog, jsonlog", log_filename="server.log")
    tap.run(the_settings_select_the_format, a_new_directory_has_the_format_from_its_first_line,
            every_escape_of_the_prefix, parts_have_lines_of_their_own,
            statements_have_postgresqls_words, an_error_shows_a_long_statement, a_connection_keeps_its_pid,
            a_lock_wait_names_its_statement,
            csv_and_json_have_postgresqls_fields, no_text_forges_a_message_and_no_password_shows,
            a_full_disk_leaves_no_part_of_a_message, the_log_stays_out_of_the_files_of_the_database,
            files_are_named_and_rotated)
