"""The server log: slow statements and their parameters, plans, temporary files, lock waits, and secrets.

    tests/wire/test_log.py PROGRAM
"""
import json
import pathlib
import re
import struct
import sys

import manual
import tap
from answers import wait_until
import web
from pgwire import PgError
from server import Server


def session(*settings):
    c = server.connect()
    for setting in settings:
        c.query("SET " + setting)
    return c


def logged(action):
    """What the action adds to the log."""
    before = len(server.log())
    try:
        action()
    except PgError:
        pass
    return server.log()[before:]


def bound(c, sql, *values):
    """Runs a statement by the extended protocol. A value of bytes is sent in the binary format."""
    def message(kind, body):
        return kind + struct.pack("!i", len(body) + 4) + body

    def value(v):
        data = v.encode() if isinstance(v, str) else v
        return struct.pack("!i", -1) if v is None else struct.pack("!i", len(data)) + data

    n = struct.pack("!h", len(values))
    formats = b"".join(struct.pack("!h", isinstance(v, bytes)) for v in values)
    c.sock.sendall(message(b"P", b"\0" + sql.encode() + b"\0\0\0")
                   + message(b"B", b"\0\0" + n + formats + n + b"".join(map(value, values)) + b"\0\0")
                   + message(b"D", b"P\0") + message(b"E", b"\0\0\0\0\0") + message(b"S", b""))
    return c.read_results()


def plans(text):
    return [plan.replace("\\n", "\n") for plan in re.findall(r"ms  plan:\\n(.*)", text)]


def a_slow_statement_has_its_parameters():
    c = session("log_min_duration_statement = 0")
    sql = "select $1::int, $2::text, $3::mood, $4::date"
    text = logged(lambda: bound(c, sql, struct.pack("!i", 7), "it's\nnew", "ok", None))
    assert f"statement: {sql} DETAIL: parameters: $1 = '7', $2 = 'it''s\\nnew', $3 = 'ok', $4 = NULL\n" in text, text
    long = f"select length($1), '{'x' * 9000}', 'the end'"
    assert f"'the end' DETAIL: parameters: $1 = '{'é' * 9000}'\n" in logged(lambda: bound(c, long, "é" * 9000))
    for n in range(3):  # the literals of a text that repeats are no parameters
        text = logged(lambda: c.query(f"select 1 from t where note = '{'x' * 1100}' and id = {n}"))
        assert text.endswith(f"and id = {n}\n"), text
    c.query("set log_parameter_max_length = 3")
    assert "$1 = 'é...'\n" in logged(lambda: bound(c, "select $1::text", "ééé"))
    c.query("set log_parameter_max_length = 0")
    assert "parameters" not in logged(lambda: bound(c, "select $1::text", "a"))
    c = session("log_statement = 'all'")
    assert "parameters: $1 = '5'" in logged(lambda: bound(c, "update t set note = note where id = $1", "5"))
    admin.query("alter role postgres set log_min_duration_statement = 0")
    assert "parameters: $1 = '41'" in logged(lambda: web.query(server, "select $1::int + 1", [41]))
    admin.query("alter role postgres reset log_min_duration_statement")


def an_error_has_parameters_if_asked():
    c = session()
    assert "parameters" not in logged(lambda: bound(c, "select id / $1 from t", "0"))
    c.query("set log_parameter_max_length_on_error = 64")
    assert "CONTEXT: unnamed portal with parameters: $1 = '0'" in logged(lambda: bound(c, "select id / $1 from t", "0"))


def statements_and_transactions_are_sampled():
    def count(c, sql, n=200):
        return logged(lambda: [c.query(sql) for _ in range(n)]).count("statement: ")

    assert 50 < count(session("log_min_duration_sample = 0", "log_statement_sample_rate = 0.5"), "select 1") < 150
    assert count(session("log_min_duration_sample = '1h'"), "select 1", 5) == 0
    c = session("log_transaction_sample_rate = 0.5")
    texts = (logged(lambda: [c.query(sql) for sql in ("begin", "select 1", "select 2", "commit")]) for _ in range(40))
    assert {text.count("statement: select") for text in texts} == {0, 2}


def terse_errors_hold_no_rows():
    failing = "update t set id = -id where id = 7"
    assert "note 7" in logged(lambda: session().query(failing))
    text = logged(lambda: session("log_error_verbosity = terse").query(f"do $$ begin {failing}; end $$"))
    assert "23514" in text and not re.search("note 7|DETAIL|CONTEXT", text), text


def temporary_files_are_logged():
    sort = "select count(*) from (select note from t order by md5(note) offset 1) x"
    c = session("work_mem = '64kB'")
    assert "temporary file" not in logged(lambda: c.query(sort))
    c.query("set log_temp_files = 0")
    sizes = re.findall(rf'temporary file: path "temp/\d+", size (\d+) STATEMENT: {re.escape(sort)}',
                       logged(lambda: c.query(sort)))
    assert sum(map(int, sizes)) > 100000, sizes
    c.query(f"set log_temp_files = {max(map(int, sizes)) // 1024 + 1}")
    assert "temporary file" not in logged(lambda: c.query(sort))


def slow_plans_are_logged():
    c = session()
    c.query("load 'auto_explain'; load '$libdir/plugins/auto_explain.so'")
    assert "0A000" in logged(lambda: c.query("load 'audit'"))
    c.query("set auto_explain.log_min_duration = '1h'")
    assert not plans(logged(lambda: c.query("select count(*) from t")))
    c.query("set auto_explain.log_min_duration = '50ms'")
    (plan,) = plans(logged(lambda: c.query("select pg_sleep(0.06) from t where id = 3")))
    assert plan.startswith("Query Text: select pg_sleep(0.06)") and "t_pkey" in plan and "actual" not in plan, plan
    c.query("set auto_explain.log_min_duration = 0; set auto_explain.log_analyze = on")
    c.query("set auto_explain.log_timing = off")
    for n in range(1, 5):  # the plan is kept from the second time on
        (plan,) = plans(logged(lambda: c.query(f"select * from t where id <= {n}")))
        assert f"id <= {n}\n" in plan and f"(actual rows={n} loops=1)" in plan, plan
    assert not plans(logged(lambda: c.query("select 1 / (id - 5) from t")))
    c.query("begin; declare k cursor for select id from t; fetch 2 from k")
    assert len(plans(logged(lambda: c.query("commit")))) == 1
    nested = "do $$ begin update t set note = note where id = 1; end $$"
    assert not plans(logged(lambda: c.query(nested)))
    c.query("set auto_explain.log_nested_statements = on; set auto_explain.log_format = json")
    c.query("set auto_explain.log_buffers = on; set auto_explain.log_level = notice")
    notices = []
    c.on_notice = notices.append
    (plan,) = map(json.loads, plans(logged(lambda: c.query(nested))))
    assert plan["Query Text"].startswith("update t") and plan["Plan"]["Shared Hit Blocks"] > 0, plan
    assert json.loads(notices[0]["M"].split("\n", 1)[1]) == plan
    c.query("set auto_explain.sample_rate = 0")
    assert not plans(logged(lambda: c.query(nested)))
    assert "42501" in logged(lambda: server.connect(user="app").query("set auto_explain.log_min_duration = 0"))


def secrets_stay_out():
    c = session("log_min_duration_statement = 0", "auto_explain.log_min_duration = 0", "auto_explain.log_verbose = on",
                "log_parameter_max_length_on_error = -1")
    token = admin.query("select rustdb_create_token('app', '1h')")[0].rows[0][0].decode()
    strings = ["postgres://anna:hunter2@db/shop", "https://:hunter2@db:5432", "mysql://a:x@/hunter2@db",
               "host=db password=hunter2 user=a", "Server=db;Pwd=hunter2;", "jdbc:pg://db/x?user=a&password=hunter2"]
    for secret in strings + [token]:
        for sql in (f"select note = '{secret}' from t where id = 1", f"select $${secret}$$::int", f'select "{secret}"',
                    f"insert into t values (-1, '{secret}')", f"do $$ begin raise log '%', '{secret}'; end $$",
                    f"select '{'x' * (1010 - len(secret))}', '{secret}'"):
            logged(lambda: c.query(sql))
            shown = admin.query("select string_agg(query, '') from pg_stat_activity")[0].rows[0][0].decode()
            assert "hunter" not in shown, shown
        logged(lambda: bound(c, "insert into t values (-1, $1)", secret))
        bound(c, "select $1::text", secret)
    c.query("select 1 as \"postgres://anna:hunter2@db\"; comment on table t is 'postgres://anna:hunter2@db'")
    bound(c, "select 1 from account where password_hash = $1", "hunter2")
    bound(c, "select 1 from t where id = 0 and encode(rustdb_unseal(note::bytea), 'escape') = $1", "hunter2")
    quiet = session("auto_explain.log_min_duration = 0", "log_parameter_max_length = 0",
                    "plan_cache_mode = force_custom_plan")
    assert "note = '***'" in logged(lambda: bound(quiet, "select 1 from t where note = $1", "hunter2"))
    c.query("set plan_cache_mode = force_custom_plan")
    for secret in strings + [token]:
        bound(c, "select 1 from t where note = $1", secret)
    bound(c, "select crypt($1, gen_salt('md5')), 1 / $2::int", "hunter2", "1")
    c.query("select 1 from account where password_hash = 'x'")
    assert "parameters: $1 = ***, $2 = ***" in server.log() and "postgres://anna:***@db/shop" in server.log()
    texts = [server.log(), *(admin.query(f"select string_agg({column}, '') from {view}")[0].rows[0][0].decode()
                             for column, view in (("query", "pg_stat_statements"), ("statement", "rustdb_audit")))]
    for text in texts:
        leaks = [line[-200:] for line in text.splitlines() if re.search(f"hunt|{token[-20:]}", line)]
        assert not leaks, leaks
    harmless = "select 'http://db:8080/a@b', 'https://example.com/x?y=1', 'ssh://git@host', 1::int"
    assert harmless in logged(lambda: c.query(harmless))


def a_lock_wait_names_the_holder():
    holder, first, second = (session("log_lock_waits = on", "deadlock_timeout = '10ms'") for _ in range(3))
    h, a, b = (c.query("select pg_backend_pid()")[0].rows[0][0].decode() for c in (holder, first, second))

    def waits(c, sql, line):
        c.send_query(sql)
        wait_until(lambda: re.search(line, server.log()), line)

    holder.query("begin; lock account")
    waits(first, "begin; lock account; commit",
          rf"process {a} still .* Process holding the lock: {h}. Wait queue: {a}\.")
    waits(second, "table account", rf"process {b} still .* holding the lock: {h}. Wait queue: {a}, {b}\.")
    holder.query("commit")
    first.read_results()
    second.read_results()
    holder.query("begin; update t set note = note where id = 2")
    waits(second, "update t set note = note where id = 2", rf"process {b} still .* the lock: {h}. Wait queue: {b}\.")
    holder.query("commit")
    second.read_results()


def file_settings_tell_what_a_reload_would_do():
    conf = pathlib.Path(server.data, "rustdb.conf")
    before = conf.read_bytes()

    def rows(text):
        conf.write_bytes(text)
        found = admin.query("select sourceline, name, setting, applied, error from pg_file_settings order by seqno")
        return ["|".join((v or b"").decode() for v in row) for row in found[0].rows]

    admin.query("alter system set lock_timeout = '1h'")
    assert rows(b"# comment\nlock_timeout = 5\nlog_format = json\narray_nulls = off\nwork_mem = '8MB'\n") == [
        "2|lock_timeout|5|f|", "3|log_format|json|f|setting could not be applied",
        "4|array_nulls|off|f|setting could not be applied", "5|work_mem|8MB|t|", "2|lock_timeout|1h|t|"]
    assert admin.query("select min(sourcefile) from pg_file_settings")[0].rows[0][0].endswith(b"/data/rustdb.auto.conf")
    admin.query("alter system reset all")
    assert rows(b"work_mem = '8MB'\nnone = 1\nwork_mem = much\nport 'x\n") == [
        "1|work_mem|8MB|f|", "2|none|1|f|unrecognized configuration parameter",
        "3|work_mem|much|f|setting could not be applied", "4|||f|syntax error"]
    conf.write_bytes(before)
    assert "42501" in logged(lambda: server.connect(user="app").query("select * from pg_show_all_file_settings()"))


def the_manual_is_right():
    manual.run("LOGGING.md", server)


with Server(sys.argv[1], "--set", "shared_preload_libraries=auto_explain") as server:
    admin = server.connect()
    admin.query("create table t (id int primary key check (id > 0), note text); create type mood as enum ('ok');"
                "insert into t select i, 'note ' || i from generate_series(1, 10000) i; create user app;"
                "create table account (password_hash text); create extension pgcrypto; analyze t;"
                "create extension pg_stat_statements")
    tap.run(a_slow_statement_has_its_parameters, an_error_has_parameters_if_asked,
            statements_and_transactions_are_sampled, terse_errors_hold_no_rows, temporary_files_are_logged,
            slow_plans_are_logged, secrets_stay_out, a_lock_wait_names_the_holder,
            file_settings_tell_what_a_reload_would_do, the_manual_is_right)
