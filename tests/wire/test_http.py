"""POST /query and /sql: formats, parameters, errors, COPY, and what a pooled session keeps.

    tests/wire/test_http.py PROGRAM
"""
import csv
import http.client
import io
import json
import sys
import urllib.parse

import manual
import tap
from answers import wait_for_value
import web
from server import Server

NASTY = 'a,"b"\r\n<script>\\ é\x01'
FAILS_LATE = "select repeat('x', 100), 1 / (50000 - i) from generate_series(1, 50000) i"


def query(sql, params=None, **more):
    return web.query(server, sql, params, **more)


def accepting(media_type, sql, params=None):
    return query(sql, params, headers={"Accept": media_type})


def value(sql):
    return admin.query(sql)[-1].rows[0][0].decode()


def until(sql, expected):
    wait_for_value(lambda: value(sql), expected)


def in_url(sql):
    return "/query?" + urllib.parse.urlencode({"query": sql})


def values_are_those_of_to_json():
    admin.query("create type mood as enum ('ok'); create type pair as (a int, b text)")
    values = ["1::int2", "-9223372036854775807", "1.50", "'NaN'::float8", "true", "null::int", "'ok'::mood",
              "row(1, 'x')::pair", "array[[1, 2], [3, null]]", "'{\"a\": [1]}'::json", "'\\x01'::bytea",
              "timestamptz '2020-01-02 03:04:05+01'", "'a'::char(3)", "'pg_class'::regclass", "interval '1 day'"]
    answer = query("select " + ", ".join(values)).json()
    assert answer["tag"] == "SELECT 1" and set(answer) == {"columns", "rows", "tag"}
    assert answer["rows"] == [[json.loads(value(f"select coalesce(to_json({v})::text, 'null')")) for v in values]]
    assert [c["type"] for c in answer["columns"]] == [value(f"select pg_typeof({v})") for v in values]


def a_geometry_arrives_whole():
    admin.query("create extension postgis")
    point = "'POINT(0.30000000000000004 0.000000012345678901234567)'::geometry"
    coordinates = {"type": "Point", "coordinates": [0.30000000000000004, 0.000000012345678901234567]}
    assert query(f"select {point}, array[{point}]").json()["rows"] == [[coordinates, [coordinates]]]
    assert query(f"select to_json({point})").json()["rows"][0][0]["coordinates"][0] == 0.3
    for shape in ["'POINT M (1 2 3)'::geometry", "ST_Multi(ST_MakeLine(ST_Point(0, 0), ST_Point(1, 'Infinity')))"]:
        text = value(f"select {shape}")
        assert query(f"select {shape}, row({shape})").json()["rows"] == [[text, {"f1": text}]]
    admin.query("create table track (g geometry) with (history = '1 hour')")
    admin.query("insert into track values ('POINT M (1 2 3)')")
    recorded = value("select new ->> 'g' from rustdb_changes('{track}') where op = 'insert'")
    assert recorded == value("select g from track")


def the_last_statement_gives_the_result_and_all_are_one_transaction():
    assert query("create table one (a int); insert into one values (1); select 2; select a from one").rows == [[1]]
    assert query("insert into one values (2); select 1 / 0").sqlstate == "22012"
    assert query("insert into one values (3)").json() == {"columns": [], "rows": [], "tag": "INSERT 0 1"}
    assert query("begin; insert into one values (4)").sqlstate == "25001"
    assert query("begin; insert into one values (5); commit").json()["tag"] == "COMMIT"
    assert query("\ufeffselect array_agg(a order by a) from one").rows == [[[1, 3, 5]]]
    assert query("").json() == {"columns": [], "rows": [], "tag": ""}
    assert query("show work_mem").json()["columns"] == [{"name": "work_mem", "type": "text"}]


def text_stays_text_in_every_format():
    name = NASTY.replace('"', '""')
    sql, params = f"select $1::text as \"{name}\", '' as e, null as n, '[1,\n2]'::json as j", [NASTY]
    answer = query(sql, params).json()
    assert answer["columns"][0]["name"] == NASTY and answer["rows"] == [[NASTY, "", None, [1, 2]]]
    lines = accepting("application/x-ndjson", sql, params).body.split(b"\n")
    assert len(lines) == 2 and json.loads(lines[0]) == {NASTY: NASTY, "e": "", "n": None, "j": [1, 2]}
    body = accepting("text/csv", sql, params).body
    assert list(csv.reader(io.StringIO(body.decode(), newline="")))[1] == [NASTY, "", "", "[1,\n2]"]
    assert body == query(f"copy ({sql.replace('$1', f'$${NASTY}$$')}) to stdout (format csv, header)").body
    notice = query(f'drop table if exists "{name}"').headers.get_all("Rustdb-Notice")
    assert [urllib.parse.unquote(n) for n in notice] == [f'NOTICE: table "{NASTY}" does not exist, skipping']


def accept_chooses_the_format():
    for accept, expected in (("*/*", "application/json"), ("text/*", "text/csv"), ("*/*, text/csv", "text/csv"),
                             ("text/csv;q=0.5, application/x-ndjson", "application/x-ndjson"),
                             ("application/json;q=0, */*;q=0.1", "application/x-ndjson")):
        assert accepting(accept, "select 1").headers.get_content_type() == expected, accept
    assert accepting("image/png", "select 1").status == 406


def parameters_take_the_types_of_their_places():
    for _ in range(3):  # the plan is kept from the first time on
        assert query("select $1::int8, $2::bool, $3::text, $4::numeric::text, $5::json, $6::json", [
            2**62 + 1, True, None, 1.25, {"a": [1]}, [1, "x"]]).rows == [
                [2**62 + 1, True, None, "1.25", {"a": [1]}, [1, "x"]]]
    assert query("select $1::text[], 2 = any($2)", [[[NASTY, None]], [1, 2]]).rows == [[[[NASTY, None]], True]]
    assert query("create table made as select $1::int a", [7]).json()["tag"] == "SELECT 1"
    assert query("select * from made where a = $1", [7]).rows == [[7]]
    admin.query("alter table made add b int default 8")
    assert query("select * from made where a = $1", [7]).rows == [[7, 8]]
    assert query("select $1::int, $2::int", [1]).sqlstate == "08P01"
    assert query("select $1::int; select 2", [1]).sqlstate == "42601"
    assert query("select $1::int", ["x"]).sqlstate == "22P02"
    assert query("select $1::text", ["\0"]).sqlstate == "22P05"
    assert query("select $1::text", ["\\ud83d \U0001f600"]).rows == [["\\ud83d \U0001f600"]]
    for half in ("a\ud83d", "\ud83d\u00e9", "\ude00", "\ud83d\ud83d\ude00"):
        assert query("select $1::text", [half]).sqlstate == "22P02", ascii(half)
    times = {query("select 'now'::timestamptz, $1::int", [1]).rows[0][0] for _ in range(3)}
    assert len(times) == 3, times


def errors_are_problems():
    admin.query("create table keyed (k int primary key); insert into keyed values (1); create role ann login")
    answer = query("insert into keyed values (1)")
    assert answer.headers["Content-Type"] == "application/problem+json"
    problem = answer.json()
    assert (answer.status, problem["status"], problem["code"]) == (409, 409, "23505")
    assert (problem["table"], problem["constraint"]) == ("keyed", "keyed_pkey") and "(k)=(1)" in problem["detail"]
    assert query("select é, nothing from").json()["position"] == 23
    assert query("table keyed", user="ann").status == 403
    assert query("select 1", database="nowhere").sqlstate == "3D000"
    assert query(b"select '\xff'").sqlstate == query("select 1\0; drop table keyed").sqlstate == "22021"
    refused = query("select 1", user=None)
    assert (refused.status, refused.headers["WWW-Authenticate"]) == (401, "Bearer")
    assert web.request(server, "GET", "/nothing").status == 404
    wrong = web.request(server, "GET", in_url("drop table keyed"))
    assert (wrong.status, wrong.headers["Allow"]) == (405, "POST")
    admin.query("create table late (k int references keyed deferrable initially deferred)")
    assert query("insert into late values (2) returning k").sqlstate == "23503"  # the commit fails after the rows


def bad_bodies_are_named():
    for body, code in (("{", "22P02"), ("[]", "22023"), ('{"query": 1}', "22023"), (b'{"query": "\xff"}', "22021"),
                       ('{"query": "select 1", "parameters": []}', "22023"), ("[" * 1000000, "54001"),
                       ('{"query": "select 1", "params": 1}', "22023"),
                       ('{"query": "select $1::int[]", "params": [[[[[[[[1]]]]]]]]}', "54000")):
        answer = web.request(server, "POST", "/query", body, {"Content-Type": "application/json; charset=utf-8"})
        assert (answer.status, answer.sqlstate) == (400, code), (body[:50], answer)
    assert query(" " * (2 << 20)).status == 413
    assert web.request(server, "POST", "/query", iter([b" " * 65536] * 32)).status == 413
    assert web.request(server, "POST", "/query?database=%zz", "select 1").sqlstate == "08P01"
    assert query("select 1", headers={"Content-Encoding": "gzip"}).status == 415


def a_late_error_cannot_be_taken_for_the_end():
    assert query(FAILS_LATE.replace("50000", "5000")).status == 400  # within the first MiB
    for media_type in "application/json", "application/x-ndjson":
        try:
            raise AssertionError(accepting(media_type, FAILS_LATE).status)
        except http.client.IncompleteRead as cut:
            last = json.loads(cut.partial if media_type.endswith("/json") else cut.partial.splitlines()[-1])
            assert last["error"]["code"] == "22012" and "tag" not in last
    for attempt in (lambda: accepting("text/csv", FAILS_LATE), lambda: web.neon(server, FAILS_LATE)):
        try:
            raise AssertionError(attempt())
        except (http.client.IncompleteRead, ConnectionError):
            pass


def a_file_without_its_line_ends_is_refused():
    form = {"Content-Type": "application/x-www-form-urlencoded"}
    assert query("select 1 -- a notewhere false", headers=form).sqlstate == "42601"
    for text in "select 1 -- a note\nwhere true", "select '--' /* -- */", "select 1 -- a note\n":
        assert query(text, headers=form).status == 200, text
    assert query("select 1 -- a note", headers={"Content-Type": "application/sql"}).status == 200


def copy_takes_a_body_of_any_size():
    admin.query("create table loaded (a int, b text)")
    data = b"".join(b"%d,%s\n" % (i, b"x" * 50) for i in range(60000))
    pieces = (data[i:i + 70001] for i in range(0, len(data), 70001))
    assert web.request(server, "POST", in_url("copy loaded from stdin csv"), pieces).json()["tag"] == "COPY 60000"
    assert query("copy (select * from loaded order by a) to stdout csv").body == data
    bad = web.request(server, "POST", in_url("copy loaded from stdin csv"), b"1,a\nx,b\n" + data)
    assert bad.sqlstate == "22P02" and "line 2" in bad.json()["where"]
    assert query("copy loaded from stdin").sqlstate == "0A000"
    c = web.connect(server)
    c.request("POST", in_url("copy loaded from stdin csv"), b"1,a\n", {**web.authorization(), "Content-Length": "99"})
    until("select count(*) from pg_stat_activity where query like 'copy loaded%' and state = 'active'", "1")
    c.close()
    until("select count(*) from pg_stat_activity where query like 'copy loaded%' and state = 'active'", "0")
    assert value("select count(*) from loaded") == "60000"


def nothing_remains_in_a_pooled_session():
    admin.query("create sequence numbers; create role bob")
    look = """select current_user, current_setting('work_mem'), current_setting('app.x', true), to_regclass('scrap'),
        (select count(*) from pg_locks where locktype = 'advisory'), (select count(*) from pg_cursors where name <> ''),
        (select count(*) from pg_prepared_statements), (select count(*) from pg_listening_channels())"""
    clean = query(look).rows
    for sql in ("set role bob", "set session authorization bob", "set work_mem = '77kB'", "listen channel",
                "select set_config('app.x', 'secret', true)", "create temp table scrap (a int)", "prepare p as select",
                "select pg_advisory_lock(1)", "select pg_advisory_lock(1); select 1 / 0", "begin; select 1 / 0",
                "declare c cursor with hold for select 1"):
        query(sql)
        assert query(look).rows == clean, sql
    query("select nextval('numbers')")
    assert query("select lastval()").sqlstate == "55000"
    assert len({query("select random()").rows[0][0] for _ in range(2) if query("select setseed(0.5)")}) == 2
    assert len({query("select pg_backend_pid()").rows[0][0] for _ in range(20)}) < 10  # they are reused


def a_pooled_session_follows_its_role_and_database():
    admin.query("create role cal login connection limit 1")
    admin.query("create database passing")
    assert query("select 1", user="cal").rows == query("select 1", user="cal", database="passing").rows
    admin.query("alter role cal set app.x = 'new'")
    assert query("show app.x", user="cal", database="passing").rows == [["new"]]
    admin.query("select pg_terminate_backend(pid) from pg_stat_activity where usename = 'cal'")
    assert query("select 1", user="cal", database="passing").rows == [[1]]
    admin.query("drop database passing")
    admin.query("alter role cal nologin")
    assert query("select 1", user="cal").status == 401


def a_client_that_leaves_cancels_its_request():
    admin.query("create table held (a int)")
    locker = server.connect()
    locker.query("begin; lock keyed")
    running = "select count(*) from pg_stat_activity where application_name = 'http' and state = 'active'"
    for sql in ("select pg_sleep(1000)", "table keyed", "select generate_series(1, 1000000000)"):
        c = web.connect(server)
        c.request("POST", "/query", f"insert into held values (1); {sql}", web.authorization())
        until(running, "1")
        c.close()
        until(running, "0")
    locker.close()
    assert value("select count(*) from held") == "0"


def a_request_with_an_id_runs_once():
    admin.query("create table once (a int)")
    answers = [query("insert into once values (1)", headers={"Rustdb-Request-Id": id_}) for id_ in "aba"]
    assert [answer.status for answer in answers] == [200, 200, 409]
    assert b"08007" in answers[-1].body
    assert value("select count(*) from once") == "2"


def foreign_pages_and_proxies_are_not_trusted():
    own = f"http://{server.host}:{server.port}"
    assert query("select 1", headers={"Origin": own}).status == 200
    assert query("select 1", headers={"Host": "localhost:1"}).status == 200
    assert query("select 1", headers={"Host": "[::1]"}).status == 200
    for origin in ("null", "http://127.0.0.1:1", own + ".example", "https://other.example", ""):
        assert query("select 1", headers={"Origin": origin}, user=None).status == 403, origin
    for headers in ({"Host": "rebound.example"}, {"Host": "localhost.example"}, {"X-Forwarded-For": "10.0.0.1"},
                    {"Host": "rebound.example", "Origin": "http://rebound.example"}, {"Forwarded": "for=10.0.0.1"},
                    {"Origin": "https://app.example"}):
        assert query("select 1", headers=headers).status == 401, headers
    admin.query("create role dee login password 'pass word'")
    allowed = query("select 1", headers={"Origin": "https://app.example"}, user="dee", password="pass word")
    assert allowed.rows == [[1]] and allowed.headers["Access-Control-Allow-Origin"] == "https://app.example"
    assert "Set-Cookie" not in allowed.headers
    asking = {"Origin": "https://app.example", "Access-Control-Request-Headers": "authorization"}
    preflight = web.request(server, "OPTIONS", "/query", headers=asking, user=None)
    assert (preflight.status, preflight.headers["Access-Control-Allow-Headers"]) == (204, "authorization")


def neon_has_texts_batches_and_one_status():
    answer = web.neon(server, "select $1::int8 as a, true, null::text", ["12"]).json()
    assert (answer["command"], answer["rowCount"], answer["rows"]) == ("SELECT", 1, [["12", "t", None]])
    assert [(f["name"], f["dataTypeID"]) for f in answer["fields"]][0] == ("a", 20)
    modes = {"Neon-Batch-Isolation-Level": "RepeatableRead", "Neon-Batch-Read-Only": "true",
             "Neon-Batch-Deferrable": "true"}
    shown = web.neon(server, [f"show transaction_{m}" for m in ("isolation", "read_only", "deferrable")], headers=modes)
    assert [r["rows"][0][0] for r in shown.json()["results"]] == ["repeatable read", "on", "on"]
    assert web.neon(server, []).json() == {"results": []}
    assert web.neon(server, ["select 1"], headers={"Neon-Batch-Read-Only": "true; drop"}).sqlstate == "22023"
    for batch, code in ((["insert into keyed values (5)", "insert into keyed values (1)"], "23505"),
                        (["insert into keyed values (5)", "insert into late values (2)"], "23503")):
        failed = web.neon(server, batch)
        assert (failed.status, failed.sqlstate) == (400, code)
    assert value("select count(*) from keyed") == "1"
    proxied = {"Forwarded": "for=10.0.0.1"}
    assert web.neon(server, "select current_user", (), "dee", "pass word", headers=proxied).rows == [["dee"]]
    assert web.neon(server, "select 1", (), "dee", "mistyped-secret", headers=proxied).sqlstate == "28P01"
    assert "mistyped-secret" not in server.log()


def the_description_names_every_route():
    paths = web.request(server, "GET", "/openapi.json", user=None).json()["paths"]
    assert {"/query", "/sql", "/v2", "/login", "/logout", "/health", "/ready", "/metrics", "/"} <= set(paths)
    for path, methods in paths.items():
        allowed = web.request(server, "OPTIONS", path, user=None).headers["Allow"]
        assert [allowed] == [method.upper() for method in methods], path


def the_examples_of_the_manual_run():
    assert len(manual.run("HTTP.md", server)) > 5


OPTIONS = ("--set", "http_max_body=1MB", "--set", "http_allowed_origins=https://app.example")
with Server(sys.argv[1], *OPTIONS) as server:
    admin = server.connect()
    tap.run(
        values_are_those_of_to_json,
        a_geometry_arrives_whole,
        the_last_statement_gives_the_result_and_all_are_one_transaction,
        text_stays_text_in_every_format,
        accept_chooses_the_format,
        parameters_take_the_types_of_their_places,
        errors_are_problems,
        bad_bodies_are_named,
        a_late_error_cannot_be_taken_for_the_end,
        a_file_without_its_line_ends_is_refused,
        copy_takes_a_body_of_any_size,
        nothing_remains_in_a_pooled_session,
        a_pooled_session_follows_its_role_and_database,
        a_client_that_leaves_cancels_its_request,
        a_request_with_an_id_runs_once,
        foreign_pages_and_proxies_are_not_trusted,
        neon_has_texts_batches_and_one_status,
        the_description_names_every_route,
        the_examples_of_the_manual_run,
    )
