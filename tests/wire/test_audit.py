"""The audit log of a running server, its view, and `rustdb audit verify`.

    tests/wire/test_audit.py PROGRAM
"""
import contextlib
import hashlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time

import grpc_client
import manual
import server
import tap
import web
from answers import cells, wait_until
from pgwire import Connection, PgError

PROGRAM = os.path.abspath(sys.argv[1])
FIELDS = "seq time class role address protocol database object statement sqlstate xid prev".split()


def files(data):
    return sorted(pathlib.Path(data, "audit").glob("*.jsonl"))


def lines(data):
    return [line for path in files(data) for line in path.read_bytes().splitlines()]


def records(s):
    return [json.loads(line) for line in lines(s.data)]


class Since:
    """Each call gives fields of the new records. A record is in its file before the client has its answer."""

    def __init__(self, s):
        self.server, self.seen = s, len(lines(s.data))

    def __call__(self, *fields):
        new = records(self.server)[self.seen:]
        self.seen += len(new)
        return [tuple(r[field] for field in fields or ("class", "statement", "sqlstate")) for r in new]


def state(c, sql, **more):
    try:
        c.query(sql, **more)
        return ""
    except PgError as e:
        return e.sqlstate


def login_state(connect):
    try:
        connect().close()
        return ""
    except PgError as e:
        return e.sqlstate


def run(*words):
    return subprocess.run([PROGRAM, *map(str, words)], capture_output=True, text=True, check=False, timeout=120)


def verified(data, *options):
    done = run("audit", "verify", data, *options)
    assert done.returncode == 0, done
    return done.stdout


def configure(s, c, **settings):
    """Returns when the connection sees the new values."""
    text = "".join(f"{name} = '{value}'\n" for name, value in settings.items())
    pathlib.Path(s.data, "rustdb.conf").write_text(text, encoding="utf-8")
    reloads = s.log().count("settings were read again")
    s.process.send_signal(signal.SIGHUP)
    wait_until(lambda: s.log().count("settings were read again") > reloads)
    c.query("")


# ---- on the shared server ----

def the_default_classes_leave_out_rows():
    c = shared.connect()
    new = Since(shared)
    c.query("create table t (a int primary key, b text); insert into t values (1, 'x'); update t set b = 'y'; table t")
    assert new("class", "object") == [("ddl", "t")]
    c.query("create role ann login password 'right'; create role boss login in role pg_administrator; begin; commit")
    assert new("class", "object") == [("role", "ann"), ("role", "boss")]
    assert all(list(r) == FIELDS for r in records(shared))
    configure(shared, c, audit="all")
    assert new() == [("admin", "reload: audit = 'all'", "00000")]


def every_class_on_every_protocol():
    def by_grpc(user, sql):
        with grpc_client.Client(shared, user=user) as client:
            return client.sqlstate(sql)

    ways = {"postgres": lambda user, sql: state(shared.connect(user), sql),
            "websocket": lambda user, sql: state(web.websocket(shared, user), sql),
            "http": lambda user, sql: web.query(shared, sql, user=user).sqlstate,
            "grpc": by_grpc}
    for protocol, send in ways.items():
        new = Since(shared)
        steps = [("role", f"create role {protocol}_user login", None),
                 ("ddl", f"create table {protocol}_t (a int)", None),
                 ("admin", f"analyze {protocol}_t", None),
                 ("write", f"insert into {protocol}_t values (41)", f"insert into {protocol}_t values ($1)"),
                 ("read", f"select a + 1 from {protocol}_t", f"select a + $1 from {protocol}_t")]
        assert [send("postgres", sql) for _, sql, _ in steps] == [""] * len(steps)
        assert send(f"{protocol}_user", f"table {protocol}_t") == "42501"
        got = new("class", "role", "statement", "sqlstate", "protocol", "address", "database")
        assert {r[4:] for r in got} == {(protocol, "127.0.0.1", "postgres")}, got
        assert [r[:4] for r in got if r[0] != "login"] == [
            *((cls, "postgres", shown or sql, "00000") for cls, sql, shown in steps),
            ("denied", f"{protocol}_user", f"table {protocol}_t", "42501")], got
        assert {r[1] for r in got if r[0] == "login" and r[3] == "00000"} == {"postgres", f"{protocol}_user"}, got


def refused_logins_are_recorded_and_pooled_ones_once():
    new = Since(shared)
    assert login_state(lambda: shared.connect("no\"body\n")).startswith("28")
    assert login_state(lambda: shared.connect(database="nowhere")) == "3D000"
    assert web.query(shared, "select", user="nobody").status == 401
    got = new("class", "role", "protocol", "sqlstate")
    assert [(*r[:3], r[3][:2]) for r in got] == [("login", "no\"body\n", "postgres", "28"),
                                                 ("login", "postgres", "postgres", "3D"),
                                                 ("login", "nobody", "http", "28")], got
    assert login_state(lambda: shared.connect(work_mem="much")) == "22023"
    assert new("class", "sqlstate") == [("login", "22023")]
    connection = web.connect(shared)
    for _ in range(20):
        assert web.query(shared, "select 1", user="ann", connection=connection).rows == [[1]]
    assert 1 <= new("class").count(("login",)) < 10


def a_token_over_http_has_one_login_for_each_database():
    tokens = [web.request(shared, "POST", "/login").json()["token"] for _ in range(2)]
    new = Since(shared)
    for _ in range(3):  # a temporary table keeps the session out of the pool
        for login in ({"token": tokens[0]}, {"token": tokens[1]}, {"token": tokens[0], "database": "template1"}, {}):
            assert web.query(shared, "create temp table once ()", **login).status == 200
    got = new("class")
    assert (got.count(("login",)), got.count(("ddl",))) == (3 + 3, 12), got


def a_flood_of_logins_is_counted_and_hides_nobody():
    with server.Server(PROGRAM) as s:
        c = s.connect()
        c.query("create role app login; create role rare login")
        for _ in range(700):
            s.connect("app").close()
        s.connect("rare").close()
        c.query("drop role rare")
        assert [(r["class"], r["role"]) for r in records(s)[-2:]] == [("login", "rare"), ("role", "postgres")]
        s.stop()
        of_app = [r["statement"] for r in records(s) if r["role"] == "app"]
        assert len(of_app) <= 604 and of_app[-1] == f"{700 - of_app.count(None)} more logins", of_app[-1]
        subprocess.run([PROGRAM, "audit", "verify", s.data], check=True, capture_output=True)


def the_firewall_tokens_and_settings_are_recorded():
    c = shared.connect()
    configure(shared, c, firewall_deny="127.0.0.1")
    new = Since(shared)
    c.query("alter system set work_mem = '7MB'")
    c.query("begin; select rustdb_create_token('ann', '1 hour'); rollback")
    assert new() == [("admin", "alter system set work_mem = $1", "00000"),
                     ("role", "select rustdb_create_token($1, $2)", "00000"), ("role", "ROLLBACK", "40000")]
    with contextlib.suppress(OSError, PgError):
        shared.connect()
    assert new("class", "role", "address", "sqlstate") == [("denied", None, "127.0.0.1", "08004")]
    configure(shared, c, audit="all")


def nested_statements_are_classified():
    c = shared.connect()
    c.query("prepare put (int) as insert into t values ($1)")
    for sql, expected in (
            ("execute put (2)", [("write", "public.t")]),
            ("explain execute put (3)", []),
            ("explain analyze execute put (3)", [("write", "public.t")]),
            ("explain analyze create table made as table t", [("ddl", "made")]),
            ("with gone as (delete from t where a = 3 returning *) select count(*) from gone", [("write", "public.t")]),
            ("copy t to stdout", [("read", "public.t")]),
            ("copy t from stdin", [("write", "public.t")]),
            ("copy (delete from t where a = 4 returning a) to stdout", [("write", "public.t")]),
            ("do $$ begin drop table made; grant select on t to ann; end $$", [("ddl", "made"), ("role", "t")]),
            ("begin; declare c cursor for table t; fetch 1 c; fetch 1 c; commit", [("read", "public.t")]),
            ("create view v as table t; table v", [("ddl", "v"), ("read", "public.v, public.t")]),
            ("create index concurrently i on t (b)", [("ddl", "t")]),
            ("alter role ann rename to anne; alter role anne rename to ann", [("role", "ann"), ("role", "anne")]),
            ("select pg_reload_conf()", [("admin", None), ("read", None)])):
        new = Since(shared)
        c.query(sql, b"4\tfour\n")
        assert new("class", "object") == expected, (sql, records(shared)[-2:])
    other = shared.connect("ann")
    new = Since(shared)
    c.query(f"select pg_terminate_backend({other.pid})")
    assert new("class", "object")[0] == ("admin", f"session {other.pid}")


def failures_and_rollbacks_are_recognisable():
    c = shared.connect()
    new = Since(shared)
    assert state(c, "create table t (a int)") == "42P07" and state(c, "insert into t values (1)") == "23505"
    assert new("class", "sqlstate") == [("ddl", "42P07"), ("write", "23505")]
    c.query("begin; create table kept (); savepoint s; drop view v; rollback to s; rollback to s; rollback")
    kept, dropped, to_savepoint, whole = new("seq", "xid", "statement", "object", "sqlstate")
    assert kept[1] is not None and kept[1] == dropped[1] == to_savepoint[1] == whole[1]
    assert to_savepoint[2:] == ("ROLLBACK TO SAVEPOINT", f"records after {kept[0]}", "40000")
    assert whole[2:] == ("ROLLBACK", f"records after {kept[0] - 1}", "40000")

    for sql in ("copy (delete from t returning a) to stdout", "with gone as (delete from t) select 1"):
        c.query(f"begin; {sql}; rollback")
        change, rollback = new("xid", "sqlstate")
        assert change[0] is not None and rollback == (change[0], "40000"), sql

    ann = shared.connect("ann")
    new()
    ann.query("do $$ begin delete from t; exception when insufficient_privilege then null; end $$")
    for n in range(3):  # From its second time on, a text runs with its literals as parameters.
        assert state(ann, f"update t set a = {n}") == "42501"
    assert new() == [("denied", "delete from t", "42501")] + [("denied", "update t set a = $1", "42501")] * 3

    for ending, sqlstate in (("COMMIT", "00000"), ("ROLLBACK", "40000")):
        c.query(f"begin; create table {ending}_t (); prepare transaction 'x'")
        c.query(f"{ending} prepared 'x'")
        got = new("class", "statement", "sqlstate", "xid")
        assert [r[:3] for r in got[1:]] == [("ddl", "PREPARE TRANSACTION $1", "00000"),
                                            ("ddl", f"{ending} PREPARED $1", sqlstate)], got
        assert len({r[3] for r in got}) == 1


def values_and_passwords_stay_out():
    c = shared.connect()
    c.query("alter role ann password 'hush1'; comment on table t is $x$hush2$x$ -- hush3")
    c.query("do $$ begin alter role ann password 'hush4'; insert into t values (987654321, E'hush5'); end $$")
    assert state(c, "alter role nobody password 'hush6'") and state(c, "insert into t values ('hush7')")
    assert state(c, "create user mapping for ann server nowhere options (password 'hush0')")
    assert web.query(shared, "select $1::text", ["hush8"]).status == 200
    assert login_state(lambda: shared.connect(work_mem="hush9"))
    text = b"".join(lines(shared.data))
    assert b"hush" not in text and b"987654321" not in text


def a_body_in_another_language_stays_out():
    new = Since(shared)
    sql = 'create function f() returns text as $$ return "key" # comment $$ language plpython3u'
    assert state(shared.connect(), sql) == "42704"
    assert new()[-1] == ("ddl", "create function f() returns text as $1", "42704")


def names_stay_text():
    name = "a\"b'\\\n},{\"seq\":1\u2028<\xe9>"
    sql = 'create table "{}" ()'.format(name.replace('"', '""'))
    c = shared.connect()
    new = Since(shared)
    c.query(sql)
    assert new("object", "statement") == [(name, sql)]
    assert cells(c, "select object, statement from rustdb_audit_tail(2) where class = 'ddl'") == [[name, sql]]


def the_view_is_for_administrators():
    boss, ann = shared.connect("boss"), shared.connect("ann")
    for what in ("rustdb_audit", "rustdb_audit_tail()", "rustdb_audit_head()", "rustdb_get_audit()"):
        assert state(ann, f"select * from {what}") == "42501"
    configure(shared, boss, audit="ddl")
    boss.query("set timezone = 'UTC'")
    shown = [json.loads(row[0]) for row in cells(boss, "select to_json(a) from rustdb_audit a")]
    stored = records(shared)
    assert [{**r, "time": r["time"][:19]} for r in shown] == [{**r, "time": r["time"][:19]} for r in stored]
    last = len(stored)
    for arguments, expected in (("3", [last - 2, last - 1, last]), ("2, before => 5", [3, 4]), ("9, 3", [1, 2]),
                                ("0", []), ("5, -1", [])):
        assert [int(row[0]) for row in cells(boss, f"select seq from rustdb_audit_tail({arguments})")] == expected
    digest = hashlib.sha256(lines(shared.data)[-1]).hexdigest()
    assert cells(boss, "select rustdb_audit_head()") == [[f"{last}:{digest}"]]


def a_flood_of_denials_is_counted():
    ann = shared.connect("ann")
    configure(shared, ann, audit="denied")
    new, sent, got = Since(shared), 0, []
    while not any(statement.endswith("more refusals") for _, statement in got):
        ann.sock.sendall(b"Q\0\0\0\x12delete from t\0" * 300)
        for _ in range(300):
            try:
                ann.read_results()
            except PgError:
                sent += 1
        time.sleep(0.2)
        got += new("role", "statement")

    def accounted():
        got.extend(new("role", "statement"))
        return sum(int(text.split()[0]) if text[0].isdigit() else 1 for _, text in got) == sent

    wait_until(accounted)
    assert {role for role, _ in got} == {"ann"} and len(got) < sent


def the_verifier_names_the_first_bad_record():
    head = cells(shared.connect(), "select rustdb_audit_head()")[0][0]
    assert f"head {head}" in verified(shared.data, "--head", head)
    good = [line + b"\n" for line in lines(shared.data)]
    last = len(good)

    def changed(line):
        return line.replace(b'"time":"20', b'"time":"21')

    def rechained(chain):
        for line, before in zip(chain[1:], range(len(chain))):
            chain[before + 1] = line[:-67] + hashlib.sha256(chain[before][:-1]).hexdigest().encode() + line[-3:]
        return chain

    def verdict(parts, *options):
        with tempfile.TemporaryDirectory() as folder:
            os.mkdir(f"{folder}/audit")
            for first, part in parts.items():
                pathlib.Path(folder, "audit", f"{first:020}.jsonl").write_bytes(b"".join(part))
            done = run("audit", "verify", folder, *options)
        assert done.returncode in (0, 1), done
        return int(done.stderr.split("record ")[1].split()[0]) if done.returncode else None

    assert verdict({1: good[:9], 10: good[9:]}, "--head", head) is None
    for bad, parts in ((5, {1: [*good[:4], changed(good[4]), *good[5:]]}),
                       (9, {1: [*good[:8], changed(good[8])], 10: good[9:]}),
                       (5, {1: good[:4] + good[5:]}),
                       (5, {1: [*good[:4], good[5], good[4], *good[6:]]}),
                       (6, {1: good[:5] + good[4:]}),
                       (5, {1: [*good[:4], good[4][:70] + b"\n", *good[5:]]}),
                       (5, {1: [*good[:4], b"x" * 200000, *good[4:]]}),
                       (9, {1: [*good[:8], good[8][:70]], 10: good[9:]}),
                       (10, {1: good[:9], 20: good[19:]}),
                       (1, {10: good[9:]})):
        assert verdict(parts) == bad, (bad, verdict(parts))
    # Only a head shows these.
    for bad, chain in ((last - 1, good[:-2]), (last, [*good[:-1], good[-1][:70]]),
                       (last, [*good[:-1], changed(good[-1])]),
                       (last, rechained([*good[:4], changed(good[4]), *good[5:]]))):
        assert verdict({1: chain}) is None and verdict({1: chain}, "--head", head) == bad
    assert run("audit", "verify", shared.data, "--head", "7:abc").returncode == run("audit", "x", "y").returncode == 2
    assert "has no audit log" in run("audit", "verify", shared.folder).stderr


def committed_definitions_survive_a_kill_with_their_records():
    def define(c, prefix):
        try:
            for n in range(10**6):
                c.query(f"create table {prefix}_{n} (); comment on table {prefix}_{n} is ''")
        except (OSError, PgError):
            pass

    configure(shared, shared.connect(), audit="ddl")
    for turn in range(2):
        before = len(lines(shared.data))
        threads = [threading.Thread(target=define, args=(shared.connect(), f"k{turn}{i}")) for i in range(3)]
        for thread in threads:
            thread.start()
        wait_until(lambda least=before + 40: len(lines(shared.data)) > least)
        shared.kill()
        for thread in threads:
            thread.join()
        with files(shared.data)[-1].open("ab") as file:
            file.write(b'{"seq":99999,"time":"20')
        assert "an incomplete line follows" in verified(shared.data)
        c = shared.start().connect()
        tables = {row[0] for row in cells(c, "select relname from pg_class where relname ~ '^k[0-9]'")}
        assert tables and tables <= {r["object"] for r in records(shared)}
        assert "incomplete" not in verified(shared.data)
    assert b'"seq":99999' in next(pathlib.Path(shared.data, "audit").glob("*.torn")).read_bytes()


def check_and_repair_leave_the_log_alone():
    assert shared.stop() == 0
    before = lines(shared.data)
    assert f"audit head {len(before)}:{hashlib.sha256(before[-1]).hexdigest()}" in shared.log()
    assert run("check", shared.data).returncode == 0
    os.unlink(f"{shared.data}/control")
    assert run("repair", "--yes", shared.data).returncode == 0
    assert lines(shared.data) == before


def without_its_log_only_a_local_superuser_works():
    def local(user):
        return Connection(host=shared.folder, port=shared.port, user=user)

    pathlib.Path(shared.data, "rustdb.conf").write_text("audit = 'ddl, admin'", encoding="ascii")
    directory = pathlib.Path(shared.data, "audit")
    directory.rename(f"{directory}.away")
    directory.touch()
    c = shared.start().connect()
    assert state(c, "create table refused ()") == state(local("boss"), "checkpoint") == "58030"
    assert web.query(shared, "create table refused ()").sqlstate == "58030"
    assert cells(c, "select to_regclass('refused') is null") == [["t"]]
    local("postgres").query("create table allowed ()")
    assert "could not write the audit log" in shared.log() and "ddl 00000 create table allowed" in shared.log()
    configure(shared, c, audit="all")
    assert state(c, "table t") == state(c, "delete from t") == login_state(shared.connect) == "58030"
    assert cells(local("postgres"), "select count(*) > 0 from t") == [["t"]]
    directory.unlink()
    os.rename(f"{directory}.away", directory)
    c.query("create table refused ()")
    assert records(shared)[-1]["object"] == "refused" and verified(shared.data)


def old_files_are_removed_and_the_rest_verifies():
    c = shared.connect()
    old_head = cells(c, "select rustdb_audit_head()")[0][0]
    oldest = files(shared.data)[0]
    configure(shared, c, audit="ddl", audit_retention="1s")
    wait_until(lambda: not oldest.exists())
    configure(shared, c, audit="ddl", audit_retention="0")
    c.query("create table late ()")
    assert "records 1 to" not in verified(shared.data) and not list(oldest.parent.glob("*.torn"))
    assert "retention has removed" in run("audit", "verify", shared.data, "--head", old_head).stderr
    assert cells(c, "select object from rustdb_audit_tail(1)") == [["late"]]


# ---- on directories of their own ----

def the_library_audits_only_if_asked():
    with tempfile.TemporaryDirectory() as folder:
        sql = "create table t (); select '<' || current_setting('audit') || '>'"
        done = run("shell", "--data", folder, "-c", sql)
        assert "<>" in done.stdout and not os.path.exists(f"{folder}/audit"), done
        conf = pathlib.Path(folder, "rustdb.conf")
        conf.write_text("audit = 'ddl, reads'", encoding="ascii")
        assert 'invalid value for parameter "audit"' in run("shell", "--data", folder, "-c", "select").stderr
        conf.write_text("audit = 'DDL, read'", encoding="ascii")
        assert run("shell", "--data", folder, "-c", "drop table t").returncode == 0
        assert [(r["class"], r["protocol"]) for r in map(json.loads, lines(folder))][-1:] == [("ddl", "library")]


def the_manual_is_right():
    if shutil.which("psql") is None:
        raise tap.Skip("needs psql")
    with server.Server(PROGRAM) as s:
        manual.run("AUDIT.md", s)


with server.Server(PROGRAM, "--set", "max_prepared_transactions=2") as shared:
    tap.run(the_default_classes_leave_out_rows, every_class_on_every_protocol,
            a_token_over_http_has_one_login_for_each_database, a_flood_of_logins_is_counted_and_hides_nobody,
            refused_logins_are_recorded_and_pooled_ones_once, the_firewall_tokens_and_settings_are_recorded,
            nested_statements_are_classified, failures_and_rollbacks_are_recognisable,
            values_and_passwords_stay_out, a_body_in_another_language_stays_out, names_stay_text,
            the_view_is_for_administrators, a_flood_of_denials_is_counted, the_verifier_names_the_first_bad_record,
            committed_definitions_survive_a_kill_with_their_records, check_and_repair_leave_the_log_alone,
            without_its_log_only_a_local_superuser_works, old_files_are_removed_and_the_rest_verifies,
            the_library_audits_only_if_asked, the_manual_is_right)
