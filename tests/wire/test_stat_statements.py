"""pg_stat_statements: what it counts, who sees it, its bounds and settings, and the extension.

    tests/wire/test_stat_statements.py PROGRAM
"""
import pathlib
import struct
import subprocess
import sys
import threading

import tap
import web
from server import Server
from pgwire import PgError


def rows(sql, connection=None):
    return [tuple(v and v.decode() for v in row) for row in (connection or admin).query(sql)[-1].rows]


def entries(columns="calls", connection=None):
    """By text, without the statements that look at the statistics."""
    found = rows(f"select query, {columns} from pg_stat_statements where query !~ 'pg_stat_'", connection)
    return {row[0]: " ".join(row[1:]) for row in found}


def reset():
    admin.query("select pg_stat_statements_reset()")


def sqlstate(connection, sql):
    try:
        connection.query(sql)
    except PgError as e:
        return e.sqlstate
    return ""


def client(program, *arguments, text=None):
    return subprocess.run([program, "-h", server.folder, "-p", str(server.port), "-U", "postgres", *arguments],
                          input=text, check=True, capture_output=True, text=True).stdout


def literals_and_parameters_share_an_entry():
    admin.query("create table t (a int primary key, b text)")
    reset()
    for i in range(-2, 3):
        admin.query(f"insert into t values ({i}, 'secret {i}')")
    admin.query("INSERT  INTO T VALUES (7, null); select * from t where a > 0")
    assert web.query(server, "insert into t values ($1, $2)", [8, "x"]).status == 200
    assert sqlstate(admin, "insert into t values (8, 'again')") == "23505"
    admin.query("create role ann login password 'secret'")
    admin.query("copy t to stdout")
    admin.query("prepare p as select a from t limit $1; execute p(1); execute p(2); deallocate p")
    assert entries("calls, rows") == {
        "insert into t values ($1, $2)": "7 7", "select * from t where a > $1": "1 3", "copy t to stdout": "1 7",
        "create role ann login password $1": "1 0", "prepare p as select a from t limit $1": "2 3"}
    assert entries("wal_records > 0, wal_bytes > 0, shared_blks_hit > 0")["insert into t values ($1, $2)"] == "t t t"
    assert rows("select key from pg_stat_statements s, jsonb_each(to_jsonb(s)) where value = 'null'") == []


def queries_keep_their_comments():
    reset()
    admin.query("/* page:cart */ select 'secret', /* second */ 2 -- by:shop")
    admin.query("/* page:other */ select 'secret', 3")
    admin.query("select 1 as linked /* postgres://ann:secret@host/shop */")
    admin.query("create role bob password 'secret' /* secret */")
    older = server.connect()
    older.query("set compatibility_level = '0.5'")
    older.query("/* secret */ select 1 as older")
    found = entries()
    assert found["/* page:cart */ select $1, /* second */ $2 -- by:shop"] == "2"
    assert len(found) == 5 and not any("secret" in text for text in found), found
    assert rows("select rustdb_statement_plan(userid, queryid) from pg_stat_statements where query ~ '^/. page:cart'")


def times_add_up():
    reset()
    admin.query("select pg_sleep(0.06); select pg_sleep(0); select 1")
    found = entries("calls, total_exec_time, min_exec_time, max_exec_time, mean_exec_time, stddev_exec_time")
    calls, total, least, most, mean, deviation = map(float, found["select pg_sleep($1)"].split())
    assert calls == 2 and most >= 60 and least < most, found
    assert all(abs(x) < 1e-6 for x in (total - least - most, mean - total / 2, deviation - (most - least) / 2)), found


def a_portal_counts_once_however_it_is_read():
    reset()
    c = server.connect()
    for runs in (1, 4):
        c._send(b"P", b"\0select a from t\0\0\0")
        c._send(b"B", b"\0\0" + bytes(6))
        for _ in range(runs):
            c._send(b"E", b"\0" + struct.pack("!i", 2))
        c._send(b"S", b"")
        while c._receive()[0] != b"Z":
            pass
    assert entries("calls, rows") == {"select a from t": "2 9"}, entries("calls, rows")


def counts_are_exact_beside_readers_and_evictions():
    reset()
    connections = [server.connect() for _ in range(4)]
    for c in connections * 3:
        c.query("select a from t where a = 0")

    def work(c, number):
        for i in range(150):
            c.query(f"select a from t where a = {i}; select 1 as c{number}_{i}")

    threads = [threading.Thread(target=work, args=(c, number)) for number, c in enumerate(connections)]
    for thread in threads:
        thread.start()
    while any(thread.is_alive() for thread in threads):
        assert int(rows("select count(*) from pg_stat_statements(false)")[0][0]) <= 100
    assert entries()["select a from t where a = $1"] == "612"
    assert rows("select dealloc > 0 from pg_stat_statements_info") == [("t",)]
    for i in range(40):
        admin.query(f"select 1 as long{i}" + ", 1 as é" * 1500)
    longest, together = rows("select max(octet_length(query)), sum(octet_length(query)) from pg_stat_statements")[0]
    assert 8190 <= int(longest) <= 8192 and int(together) <= 100 * 2048
    reset()
    assert rows("select dealloc, now() - stats_reset < '1 min' from pg_stat_statements_info") == [("0", "t")]


def the_texts_of_other_roles_are_hidden():
    reset()
    admin.query("create role watcher login in role pg_read_all_stats")
    ann, watcher = server.connect("ann"), server.connect("watcher")
    ann.query("select 1 as mine")
    assert entries("queryid is null", ann) == {"select $1 as mine": "f", "<insufficient privilege>": "t"}
    assert set(entries(connection=watcher)) == {
        "select $1 as mine", "create role watcher login in role pg_read_all_stats"}
    assert rows("select count(query) from pg_stat_statements(false)") == [("0",)]
    assert sqlstate(watcher, "select pg_stat_statements_reset()") == "42501"
    admin.query("create role resetter; grant execute on function pg_stat_statements_reset to resetter")
    admin.query("set local role resetter; select pg_stat_statements_reset(dbid => 1)")
    assert sqlstate(watcher, "select pg_stat_statements_reset()") == "42501"
    assert sqlstate(ann, "set pg_stat_statements.track = none") == "42501"


def reset_takes_a_role_a_database_or_a_statement():
    reset()
    ann = server.connect("ann")
    for i in range(30):
        ann.query(f"select 1 as a{i}")
        admin.query(f"select 1 as b{i}")
    admin.query("select pg_stat_statements_reset(dbid => 1)")
    assert len(entries()) == 60
    admin.query("select pg_stat_statements_reset('ann'::regrole)")
    admin.query("select pg_stat_statements_reset(0, dbid, queryid) from pg_stat_statements where query like '% b0'")
    assert set(entries()) == {f"select $1 as b{i}" for i in range(1, 30)}


def the_settings_choose_what_is_counted():
    block, inner = "do $$ begin delete from t where a = $1; end $$", "delete from t where a = $1"
    for settings, expected in (
        ("pg_stat_statements.track = top", {block: "t 1 0", "table t": "t 1 0"}),
        ("pg_stat_statements.track = 'all'", {block: "t 1 0", inner: "f 1 0", "table t": "t 1 0"}),
        ("pg_stat_statements.track = none", {}),
        ("compute_query_id = off", {}),
        ("pg_stat_statements.track_utility = off", {"table t": "t 1 0"}),
        ("pg_stat_statements.track_planning = on", {block: "t 1 0", "table t": "t 1 1"}),
    ):
        c = server.connect()
        c.query(f"set {settings}")
        reset()
        c.query("do $$ begin delete from t where a = 99; end $$; table t")
        assert entries("toplevel, calls, plans") == expected, (settings, entries("toplevel, calls, plans"))
        c.close()


def pg_stat_activity_has_the_query_id():
    c = server.connect()
    c.query("select 5 as five")
    assert rows(f"select s.query from pg_stat_activity a join pg_stat_statements s on queryid = query_id "
                f"where pid = {c.pid}") == [("select $1 as five",)]


def the_extension_is_created_dumped_and_dropped():
    installed = "select installed_version from pg_available_extensions where name = 'pg_stat_statements'"
    assert sqlstate(server.connect("ann"), "create extension pg_stat_statements") == "42501"
    assert sqlstate(admin, "create extension pg_stat_statements version '1.3'") == "22023"
    admin.query("create extension pg_stat_statements with schema public")
    assert sqlstate(admin, "create extension pg_stat_statements") == "42710"
    called, viewed = (admin.query(f"select * from {source} limit 1")[-1] for source in
                      ("public.pg_stat_statements(showtext => false)", "pg_catalog.pg_stat_statements(false)"))
    assert called.columns == viewed.columns and len(called.rows) == 1
    assert rows("select dealloc >= 0 from public.pg_stat_statements_info()") == [("t",)]
    admin.query("create view slowest as select query from pg_stat_statements order by max_exec_time desc limit 3")
    admin.query("create database copy")
    client("psql", "-v", "ON_ERROR_STOP=1", "copy", text=client("pg_dump", "postgres"))
    copy = server.connect(database="copy")
    assert rows(installed, copy) == [("1.10",)] and rows("select count(*) from slowest", copy) == [("3",)]
    admin.query("drop extension pg_stat_statements")
    assert rows(installed) == [(None,)]
    assert rows("select count(*) from pg_description where classoid = 'pg_extension'::regclass") == [("1",)]


def a_clean_stop_saves_the_entries_if_asked():
    with Server(sys.argv[1], "--set", "pg_stat_statements.save=on") as s:
        saved = pathlib.Path(s.data, "rustdb.statements")
        s.connect().query("select 1, $$a$$; select 2, ''")
        s.stop()
        whole = saved.read_bytes()
        c = s.start().connect()
        c.query("select 3, 4")
        assert entries(connection=c) == {"select $1, $2": "3"} and not saved.exists()
        s.stop()
        saved.write_bytes(whole[:-1])
        assert entries(connection=s.start().connect()) == {} and "ignoring invalid data" in s.log()


with Server(sys.argv[1], "--set", "pg_stat_statements.max=100") as server:
    admin = server.connect()
    tap.run(
        literals_and_parameters_share_an_entry,
        queries_keep_their_comments,
        times_add_up,
        a_portal_counts_once_however_it_is_read,
        counts_are_exact_beside_readers_and_evictions,
        the_texts_of_other_roles_are_hidden,
        reset_takes_a_role_a_database_or_a_statement,
        the_settings_choose_what_is_counted,
        pg_stat_activity_has_the_query_id,
        the_extension_is_created_dumped_and_dropped,
        a_clean_stop_saves_the_entries_if_asked,
    )
