"""Settings, passwords and the log as an administrator meets them.

    tests/wire/test_settings.py PROGRAM
"""
import json
import os
import pathlib
import re
import signal
import socket
import struct
import subprocess
import sys
import tempfile

import server
import tap
from answers import fails, raw_value, wait_until
from pgwire import PgError

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROGRAM = os.path.abspath(sys.argv[1])


def expect(what, is_so):
    assert what == is_so, f"expected {is_so!r}, got {what!r}"


def expect_error(sqlstate, call):
    try:
        call()
    except PgError as e:
        expect(e.sqlstate, sqlstate)
        return e
    raise AssertionError(f"no error, expected {sqlstate}")


def reload(s):
    seen = s.log().count("host rules were read again")  # the server reads them after the settings
    s.process.send_signal(signal.SIGHUP)
    wait_until(lambda: s.log().count("host rules were read again") > seen)


# ---- settings ----

def the_later_source_counts():
    with server.Server(PROGRAM, "--set", "work_mem=128kB") as s:
        c = s.connect()
        conf = pathlib.Path(s.data, "rustdb.conf")
        expect(raw_value(c, "show data_directory").decode(), os.path.realpath(s.data))
        expect(raw_value(c, "show config_file").decode(), os.path.realpath(conf))
        template = conf.read_text(encoding="utf-8")
        conf.write_text(template + "\nstatement_timeout = 2min\nwork_mem = 1MB\nmax_prepared_transactions = 7\nlock_timeout='3 s' # note\n", encoding="utf-8")
        c.query("set lock_timeout = 5")
        reload(s)
        expect([raw_value(c, f"show {name}") for name in ("statement_timeout", "work_mem", "max_prepared_transactions", "lock_timeout")],
               [b"2min", b"128kB", b"1000", b"5ms"])
        assert 'parameter "max_prepared_transactions" cannot be changed without restarting the server' in s.log()
        assert '"work_mem"' not in s.log()
        rows = c.query("select name, source, pending_restart from pg_settings where name in"
                       " ('statement_timeout', 'work_mem', 'max_prepared_transactions', 'lock_timeout', 'port', 'lc_collate') order by 1")[0].rows
        expect(rows, [[b"lc_collate", b"default", b"f"], [b"lock_timeout", b"session", b"f"], [b"max_prepared_transactions", b"default", b"t"],
                      [b"port", b"command line", b"f"], [b"statement_timeout", b"configuration file", b"f"], [b"work_mem", b"command line", b"f"]])
        conf.write_text(template + "\nstatement_timeout = 3min\nlock_timeout = soon\n", encoding="utf-8")
        reload(s)
        expect(raw_value(c, "show statement_timeout"), b"2min")
        last = template.count("\n") + 3
        assert f'"lock_timeout": "soon" CONTEXT: line {last} of configuration file "rustdb.conf"' in s.log(), s.log()
        s.stop()
        done = subprocess.run([PROGRAM, "serve", "--data", s.data], capture_output=True, text=True, check=False)
        assert done.returncode == 1 and done.stderr.count("\n") == 1 and f"line {last}" in done.stderr, done
        conf.write_text("max_connections = 7\nhba_file = 'rules'\n", encoding="utf-8")
        pathlib.Path(s.data, "rules").write_text("host all all 127.0.0.1/32 trust\n", encoding="utf-8")  # relative to the directory
        s.start()
        expect(raw_value(s.connect(), "show max_connections"), b"7")


def the_host_rules_are_shown():
    with server.Server(PROGRAM) as s:
        columns = "line_number, type, database, user_name, address, netmask, auth_method, options, error is not null"
        shown = f"select {columns} from pg_hba_file_rules"
        expect(s.connect().query(shown)[-1].rows, [])  # no file
        s.stop()
        rules = pathlib.Path(s.data, "rules")
        rules.write_text("# comment\nlocal all all trust\nhost a,b +c 10.0.0.0/8 scram-sha-256\n"
                         "hostssl all all all scram-sha-256 clientcert=verify-full\nhost all all 127.0.0.1/32 trust\n", encoding="utf-8")
        pathlib.Path(s.data, "rustdb.conf").write_text("hba_file = 'rules'\n", encoding="utf-8")
        s.start()
        c = s.connect()
        expect(c.query(shown)[-1].rows, [
            [b"2", b"local", b"{all}", b"{all}", None, None, b"trust", None, b"f"],
            [b"3", b"host", b"{a,b}", b"{+c}", b"10.0.0.0", b"255.0.0.0", b"scram-sha-256", None, b"f"],
            [b"4", b"hostssl", b"{all}", b"{all}", b"all", None, b"scram-sha-256", b"{clientcert=verify-full}", b"f"],
            [b"5", b"host", b"{all}", b"{all}", b"127.0.0.1", b"255.255.255.255", b"trust", None, b"f"]])
        rules.write_text("host all all 127.0.0.1/32 ident\n", encoding="utf-8")  # as it is now, in force or not
        expect(c.query(shown)[-1].rows, [[b"1", None, None, None, None, None, None, None, b"t"]])
        c.query("create role r")
        c.query("set role r")
        expect_error("42501", lambda: c.query("select * from pg_hba_file_rules()"))


def binary_cursors_give_binary_rows():
    with server.Server(PROGRAM) as s:
        c = s.connect()
        c.query("begin")
        c.query("declare b binary cursor for select 258 i, 'xy'::text t, null::int n")
        expect(raw_value(c, "select is_binary from pg_cursors where name = 'b'"), b"t")
        expect(c.query("fetch b")[-1].rows, [[b"\0\0\1\2", b"xy", None]])


def sockets_are_kept_alive():
    def probes(c):
        return [c.sock.getsockopt(socket.IPPROTO_TCP, getattr(socket, name)) for name in ("TCP_KEEPIDLE",)]
    with server.Server(PROGRAM, "--set", "tcp_keepalives_idle=77") as s:
        def timers():
            port = f":{s.port:04X}"
            lines = [line.split() for line in pathlib.Path("/proc/net/tcp").read_text(encoding="ascii").splitlines()]
            return [int(f[5].split(":")[1], 16) / os.sysconf("SC_CLK_TCK") for f in lines if f[1].endswith(port) and f[3] == "01" and f[5][:2] == "02"]
        c = s.connect()
        assert [t for t in timers() if 60 < t < 78], timers()
        c.query("set tcp_keepalives_idle = 33")
        wait_until(lambda: [t for t in timers() if 20 < t < 34])
        d = s.connect(options="-c tcp_keepalives_idle=500")
        wait_until(lambda: [t for t in timers() if 400 < t < 501])
        d.close()


# ---- passwords ----

SECRET = "hunter2sekrit"
WITH_SECRETS = [
    "create role a login password '%s'", "alter role a password '%s'", "alter user a with encrypted password '%s' valid until 'infinity'",
    "create user b password '%s'; select 1", "select 1; alter role b password '%s'", "alter role nosuch password '%s'",
    "alter role a password '%s' oops", "create role a password '%s'", "create role q1 password $$%s$$", "create role q2 password $x$%s$x$",
    "create role q3 password E'\\'%s'", "create/**/role q4 PassWord/* ' */U&'%s'", "alter role a password -- '\n'a' \n '%s'",
    "alter role a password 'a''b%s'", "explain alter role a password '%s'", "prepare p as alter role a password '%s'", "alter role a password'%s",
    "do $x$ begin alter role a password '%s'; end $x$", "do 'begin alter role a password ''%s''; end'", "alter role a password \"%s\"",
    "set password_encryption = md5; alter role a password '%s'", "alter role a password 'a\\', '%s'", "alter role a password '' '%s'",
    "alter role a password /* a /* b */ c */ '%s'", "alter role a password --\r'%s'", "alter role a password /* '%s'",
    "alter role a password = '%s'", "alter role a password %s", "create user c with password:%s valid until 'infinity'",
    "alter rol a password ('%s')", "set password = '%s'", "select 'host=h password=%s'", "select 'host=h password = %s'",
    "select $$password=%s$$", "create subscription s connection 'password=%s' publication p with (connect = false, two_phase)",
]


def passwords_stay_secret():
    options = [x for name in ("log_statement=all", "log_min_duration_statement=0", "log_min_messages=debug5") for x in ("--set", name)]
    with server.Server(PROGRAM, *options) as s:
        c, other = s.connect(), s.connect()
        for query in WITH_SECRETS:
            try:
                c.query(query % SECRET)
            except PgError as e:
                assert SECRET not in str(e.fields), (query, e.fields)
            shown = raw_value(other, "select string_agg(query, '') from pg_stat_activity where pid <> pg_backend_pid()").decode()
            assert SECRET not in shown and ("***" in shown or "select 1" in shown), (query, shown)
        c._send(b"P", b"p\0" + b"alter role a password '%s'\0\0\0" % SECRET.encode())
        c._send(b"B", b"\0p\0\0\0\0\0\0\0")
        c._send(b"E", b"\0\0\0\0\0")
        c._send(b"S", b"")
        other.query("select password from (values ('x')) as v (password) where password = 'shown'")
        other.query("create table visible (password text, note text); select 1 from visible where password is null")
        c.close()
        s.stop()
        for path in pathlib.Path(s.folder).rglob("*"):
            assert not path.is_file() or SECRET.encode() not in path.read_bytes(), path
        log = s.log()
        assert "alter role a password ***" in log and "password = 'shown'" in log, log
        assert "(password text, note text); select 1 from visible where password is null" in log, log


def a_password_ends_trust():
    with server.Server(PROGRAM) as s:
        c = s.connect()
        c.query("create role joe login")
        s.connect(user="joe").close()
        expect(os.stat(f"{s.folder}/.s.PGSQL.{s.port}").st_mode & 0o777, 0o777)
        expect(os.stat(s.data).st_mode & 0o777, 0o700)
        c.query("alter role postgres password 'secret'")
        expect_error("28P01", s.connect)
        expect_error("28P01", lambda: s.connect(user="joe"))
        s.connect(password="secret").close()
        if os.getuid() == 0:  # somebody else on the Unix socket, let in by the file system
            os.chmod(s.folder, 0o755)
            other = (f"import sys; sys.path.append({str(ROOT / 'tools')!r}); import pgwire, os; os.setuid(65534)\n"
                     f"for password in (None, 'secret'):\n"
                     f"  try: pgwire.Connection(host={s.folder!r}, port={s.port}, password=password); print('in')\n"
                     f"  except pgwire.PgError as e: print(e.sqlstate)\n")
            done = subprocess.run([sys.executable, "-c", other], capture_output=True, text=True, check=False)
            expect(done.stdout.split(), ["28P01", "in"])
        s.host, host = s.folder, s.host
        s.connect().close()
        s.connect(user="joe").close()
        s.host = host
        c.query("alter role postgres password null")
        s.connect().close()


def a_password_from_the_start():
    with tempfile.TemporaryDirectory() as folder:
        path = pathlib.Path(folder, "password")
        path.write_text(SECRET + "\n", encoding="utf-8")
        s = server.Server(PROGRAM, "--user", "boss", "--password-file", str(path))
        connect = s.connect
        s.connect = lambda: connect(user="boss", password=SECRET)
        with s:
            expect(raw_value(s.connect(), "select string_agg(rolname, ',') from pg_roles where rolsuper"), b"boss")
            expect_error("28P01", lambda: connect(user="boss"))
            assert SECRET not in s.log()


def a_first_start_that_was_cut_off():
    """The same command goes on with it, and the password counts."""
    with tempfile.TemporaryDirectory() as folder:
        path, data = pathlib.Path(folder, "password"), pathlib.Path(folder, "data")
        path.write_text(SECRET + "\n", encoding="utf-8")
        command = [PROGRAM, "serve", "--data", str(data), "--port", str(server.free_port()), "--password-file", str(path)]
        with subprocess.Popen(command, stderr=subprocess.DEVNULL) as first:
            wait_until(lambda: (data / "control").exists())
            first.kill()
        assert not (data / "rustdb.secret").exists()
        s = server.Server(PROGRAM, "--password-file", str(path), data=folder)
        connect = s.connect
        s.connect = lambda: connect(password=SECRET)
        with s:
            expect_error("28P01", connect)


# ---- the log ----

def the_log_tells():
    options = ["log_min_duration_statement=100", "log_lock_waits=on", "deadlock_timeout=50ms", "log_connections=on", "log_disconnections=on",
               "checkpoint_timeout=30"]
    with server.Server(PROGRAM, *[x for o in options for x in ("--set", o)]) as s:
        c, d = s.connect(application_name="one"), s.connect()
        c.query("create table t (a int primary key, b int); insert into t values (1, 0)")
        c.query("select pg_sleep(0.12)")
        c.query("begin; update t set b = 1")
        d._send(b"Q", b"update t set b = 2\0")
        wait_until(lambda: "still waiting" in s.log())
        c.query("commit")
        while d._receive()[0] != b"Z":
            pass
        c.query("checkpoint")
        expect_error("22012", lambda: c.query("select 1/0"))
        d.query("set idle_session_timeout = 50")
        wait_until(lambda: "idle-session" in s.log())
        c.close()
        wait_until(lambda: "session time" in s.log())
        log = s.log()
        for wanted in (r"duration: \d{3,}\.\d{3} ms  statement: select pg_sleep", r"process \d+ still waiting for .* after \d+\.\d{3} ms",
                       r"process \d+ acquired ", r"checkpoint complete: \d+ ms", r"ERROR +\[\d+ postgres@postgres\] 22012: division by zero\n",
                       r"ERROR +\[\d+ postgres@postgres\] STATEMENT: select 1/0\n",
                       r"connection received: host=127\.0\.0\.1 port=\d+", r"connection authorized: pid=\d+ user=postgres database=postgres",
                       r"disconnection: pid=\d+ ", r"terminating connection due to idle-session timeout"):
            assert re.search(wanted, log), (wanted, log)
        assert all(float(ms) >= 100 for ms in re.findall(r"duration: ([\d.]+) ms  statement", log)), log
        # a crash, and its recovery
        c = s.connect()
        for _ in range(20):
            c.query("update t set b = b + 1")
        s.kill()
        s.start()
        assert re.search(r"recovery: the store was not stopped cleanly; redo from \d+ to \d+", s.log()), s.log()


def the_log_as_json():
    with tempfile.TemporaryDirectory() as folder:
        path = pathlib.Path(folder, "log.json")
        with server.Server(PROGRAM, "--set", "log_format=json", "--set", f"log_file={path}", "--set", "log_statement=all") as s:
            c = s.connect()
            c.query("select 'a\"b\\c\n\té' as x")
            expect_error("42P01", lambda: c.query('select * from "no\x01such"'))
            path.rename(path.with_suffix(".old"))
            s.process.send_signal(signal.SIGHUP)
            wait_until(path.exists)
            wait_until(lambda: c.query("select 'in the new file'") and "in the new file" in path.read_text(encoding="utf-8"))
            expect(s.log(), "")
        old = [json.loads(line) for line in path.with_suffix(".old").read_text(encoding="utf-8").splitlines()]
        new = [json.loads(line) for line in path.read_text(encoding="utf-8").splitlines()]
        assert any("a\"b\\c\n\té" in str(line.values()) or 'a"b\\c\n\té' in "".join(map(str, line.values())) for line in old), old
        assert any("42P01" in map(str, line.values()) for line in old), old
        assert any("new file" in str(line) for line in new), new


def expect_zone(connection, name, noon):
    shown = raw_value(connection, "SHOW TimeZone"), raw_value(connection, "SELECT timestamptz '2020-01-01 12:00Z'")
    assert shown == (name, b"2020-01-01 " + noon), shown


def a_number_as_time_zone_means_hours_east_in_every_source():
    with server.Server(PROGRAM, "--set", "timezone=2") as s:
        expect_zone(s.connect(), b"<+02>-02", b"14:00:00+02")
        expect_zone(s.connect(TimeZone="-5"), b"<-05>+05", b"07:00:00-05")
        expect_zone(s.connect(TimeZone="+02:00"), b"+02:00", b"10:00:00-02")  # no number, so it has POSIX's sign
    with server.Server(PROGRAM) as s:
        c = s.connect()
        with pathlib.Path(s.data, "rustdb.conf").open("a", encoding="utf-8") as file:
            print("timezone = 5.5", file=file)
        c.query("SELECT pg_reload_conf()")
        wait_until(lambda: raw_value(c, "SHOW TimeZone") != b"UTC", "the reload")
        expect_zone(c, b"<+05:30>-05:30", b"17:30:00+05:30")
        c.query("SET TimeZone = -3")
        expect_zone(c, b"<-03>+03", b"09:00:00-03")
        c.query("RESET TimeZone")
        expect_zone(c, b"<+05:30>-05:30", b"17:30:00+05:30")


def a_time_zone_may_be_an_interval_as_postgresql_dumps_it():
    with server.Server(PROGRAM) as s:
        expect_zone(s.connect(TimeZone="interval '-90 minutes'"), b"<-01:30>+01:30", b"10:30:00-01:30")
        c = s.connect()
        c.query("""ALTER ROLE postgres SET "TimeZone" TO 'INTERVAL ''02:00:00'''""")
        expect_zone(s.connect(), b"<+02>-02", b"14:00:00+02")
        fails(c, "SET TimeZone = $$interval '1 day'$$", "22023")
        fails(c, "SET TimeZone = $$interval ''$$", "22007")


def lists_take_several_arguments():
    with server.Server(PROGRAM) as s:
        c = s.connect()
        c.query("ALTER SYSTEM SET shared_preload_libraries = pg_stat_statements, auto_explain")
        c.query("ALTER SYSTEM SET listen_addresses = '127.0.0.1', 'localhost'")
        c.query("ALTER SYSTEM SET log_destination = stderr, csvlog")
        written = pathlib.Path(s.data, "rustdb.auto.conf").read_text(encoding="utf-8")
        for value in "pg_stat_statements, auto_explain", "127.0.0.1, localhost", "stderr, csvlog":
            assert f"'{value}'" in written, written
        c.query("SET DateStyle = PostgreSQL, DMY")
        assert raw_value(c, "SHOW DateStyle") == b"Postgres, DMY"
        fails(c, "SET work_mem = 1024, 2048", "22023")


tap.run(the_later_source_counts, the_host_rules_are_shown, binary_cursors_give_binary_rows, sockets_are_kept_alive, passwords_stay_secret, a_password_ends_trust, a_password_from_the_start, a_first_start_that_was_cut_off, the_log_tells,
        the_log_as_json, a_number_as_time_zone_means_hours_east_in_every_source,
        a_time_zone_may_be_an_interval_as_postgresql_dumps_it, lists_take_several_arguments)
