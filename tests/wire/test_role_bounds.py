"""What a role cannot reach by way of tokens, rustdb_undo, settings for many, the search path, or the time of a refusal.

    tests/wire/test_role_bounds.py PROGRAM
"""
import base64
import concurrent.futures
import os
import pathlib
import socket
import subprocess
import sys

import tap
import web
from answers import cells
from protocols import sqlstate
from server import Server, free_port

PROGRAM = sys.argv[1]
CATALOG_PATH = "/* search_path: pg_catalog */ "


def a_borrowed_role_gives_no_token():
    root.query("""create user team; create user member in role team;
                  create function token() returns text security definer return rustdb_create_token('team', '1 h');
                  alter function token owner to team""")
    as_team = "begin; set local role team; select rustdb_create_token('team', '1 h'); rollback"
    for sql in (as_team, "select token()"):
        assert sqlstate(server.connect("member"), sql) == "42501", sql
        assert sqlstate(root, sql) == "", sql
    assert sqlstate(server.connect("team"), "select token()") == ""


def a_role_has_a_limited_number_of_tokens():
    root.query("create user greedy")
    c = server.connect("greedy")
    one = "select rustdb_create_token('greedy', '1 h')"
    c.query(one + " from generate_series(1, 1000)")
    assert sqlstate(c, one) == "54000"
    assert web.request(server, "POST", "/login", user="greedy").status == 200
    c.query("select rustdb_revoke_token(id) from (select id from rustdb_tokens limit 2) t")
    assert sqlstate(c, one) == ""


def only_a_new_directory_limits_tokens_unasked():
    with Server(PROGRAM) as own:
        own.stop()
        pathlib.Path(own.data, "rustdb.conf").unlink()
        own.start()
        many = "select rustdb_create_token('postgres', '1 h') from generate_series(1, 1001)"
        assert sqlstate(own.connect(), many) == ""


def an_administrator_sets_sockets_and_tls_with_which_the_server_starts() -> None:
    with Server(PROGRAM, "--tls") as own, socket.create_server(("127.0.0.1", 0)) as taken, \
            socket.create_server(("127.0.0.3", own.port)):
        own.connect().query("create user ann in role pg_administrator")
        ann, port = own.connect("ann"), free_port()
        for good in (f"port = {own.port}", f"port = {port}", "listen_addresses = 'localhost, 127.0.0.2'", "ssl = on",
                     "ssl_ciphers = 'HIGH'", "ssl_ecdh_curve = secp384r1", "ssl_min_protocol_version = 'TLSv1.3'"):
            ann.query(f"alter system set {good}")
        for bad in (f"port = {taken.getsockname()[1]}", "listen_addresses = '127.0.0.3'", "listen_addresses = 'x'",
                    "listen_addresses = 'localhost, 127.0.0.1'", "ssl_ciphers = 'x'", "ssl_ecdh_curve = x",
                    "ssl_max_protocol_version = 'TLSv1.2'", "ssl_cert_file = 'rustdb.conf'"):
            assert sqlstate(ann, f"alter system set {bad}") == "42501", bad
        assert own.stop() == 0
        own.options, own.host, own.port = (), "127.0.0.2", port
        assert own.start().connect().query("show ssl")[0].rows[0][0] == b"on"


def only_an_owner_undoes_past_triggers():
    root.query("""create user app in role pg_regular;
                  create table ledger (id int primary key) partition by range (id);
                  create table part partition of ledger default with (history = '1 h');
                  create function refuse() returns trigger language plpgsql as $$begin raise 'only grows'; end$$""")
    app = server.connect("app")
    for table, level in (("ledger", "row"), ("ledger", "statement"), ("part", "row")):
        root.query(f"create trigger refuse before delete on {table} for each {level} execute function refuse()")
        [[xid]] = cells(root, "insert into ledger values (1) returning pg_current_xact_id()")
        assert sqlstate(app, f"select from rustdb_undo({xid})") == "42501", (table, level)
        assert cells(app, f"select op from rustdb_undo({xid}, true)") == [["delete"]]
        assert cells(server.connect("ann"), f"select op from rustdb_undo({xid})") == [["delete"]]
        root.query(f"drop trigger refuse on {table}")
    [[xid]] = cells(root, "insert into ledger values (1) returning pg_current_xact_id()")
    assert cells(app, f"select op from rustdb_undo({xid})") == [["delete"]]


def others_undo_what_the_triggers_would_let_them_do() -> None:
    root.query("""create table notes (id int primary key, n int, doc json, at timestamptz, plain timestamp(0))
            with (history = '1 h');
        create table trail (id serial primary key) with (history = '1 h'); create table alarms ();
        insert into notes values (1, 1, '{}', '2001-01-01'), (2, 2, null, null)""")
    app, state = server.connect("app"), "select *, (select count(*) from trail) from notes order by id"
    before = cells(root, state)
    for when, body, wanted in (("before", "new.at = now(); notify c", ""), ("after", "insert into trail select", ""),
                               ("before", "new.at = clock_timestamp(); new.plain = now()", ""),
                               ("before", "new.at = 'epoch'", "42501"), ("before", "new.plain = 'epoch'", "42501"),
                               ("before", "new.n = 7", "42501"), ("before", "return null", "42501"),
                               ("after", "raise 'no'", "42501"), ("after", "insert into alarms select", "42501")):
        [[xid]] = cells(app, """update notes set n = 5 where id = 1; delete from notes where id = 2;
                               insert into trail select returning pg_current_xact_id()""")
        root.query(f"""create function fire() returns trigger language plpgsql as $$begin {body}; return new; end$$;
            create trigger g {when} insert or update on notes for each row execute function fire()""")
        assert sqlstate(app, f"select from rustdb_undo({xid})") == wanted, body
        root.query("drop function fire cascade" + (f"; select from rustdb_undo({xid})" if wanted else ""))
        assert cells(root, state) == before, body


def limits_for_many_roles_spare_superusers():
    limits = "select count(*) from rustdb_resources where name like 'role%'"
    for where in ("database postgres", "system"):
        with Server(PROGRAM) as own:
            own.connect().query("create user ann in role pg_administrator")
            ann = own.connect("ann")
            for setting in ("statement_firewall = enforce", "role_max_statements = 1", "role_memory_limit = '8MB'"):
                ann.query(f"alter {where} set {setting}")
            ann.close()
            own.stop()
            c = own.start().connect()
            assert cells(c, limits) == [["0"]]
            assert sqlstate(own.connect("ann"), "select 1") == "42501"
            c.query("alter role postgres set role_max_statements = 1")
            assert cells(own.connect(), limits) == [["1"]]


def own_queries_call_nothing_on_the_search_path():
    root.query("create database planted")
    ann = server.connect("ann", "planted")
    ann.query("""create table t (id int primary key, at text default 'x'); create sequence q owned by t.id;
                 create function shout() returns text language plpgsql as $$begin raise 'planted'; end$$""")
    for name, types in (("quote_ident", "name"), ("concat", "text, text"),
                        ("joined", "name, text"), ("joined", "text, name")):
        ann.query(f"create function {name}({types}) returns text return shout()")
    ann.query("""create function same(oid, int) returns bool return shout() = '';
                 create operator = (leftarg = oid, rightarg = int, function = same);
                 create operator || (leftarg = name, rightarg = text, function = joined);
                 create operator || (leftarg = text, rightarg = name, function = joined);
                 create function counted() returns bigint language sql as 'select count(*) from t'""")
    query = "select quote_ident(relname), oid::regclass, pg_table_is_visible(oid), public.counted() " \
            "from pg_class where relname = 't'"
    for _ in range(3):  # a text that comes again keeps its plan, whatever its comments say
        assert sqlstate(ann, "/* other */ " + query) == "P0001"
        assert cells(ann, CATALOG_PATH + query) == [["t", "t", "t", "0"]]
    commands = [word for command in ("d+ t", "d t_pkey", "d q", "dt+", "dp", "dT+", "df+", "du", "sf shout")
                for word in ("-c", "\\" + command)]
    done = subprocess.run([PROGRAM, "shell", *commands, f"postgresql://ann@127.0.0.1:{server.port}/planted"],
                          capture_output=True, text=True, timeout=120)
    assert done.stderr == "" and '"t_pkey" PRIMARY KEY' in done.stdout and "public.shout()" in done.stdout, done


def a_role_that_does_not_exist_waits_with_the_others():
    def text(n):
        return base64.b64encode(bytes(n)).decode()

    def guess(user):
        return web.query(own, "select 1", user=user, password="wrong").status

    def has_waited():
        with concurrent.futures.ThreadPoolExecutor(4 * width) as pool:
            guesses = [pool.submit(guess, "slow") for _ in range(4 * width)]
            concurrent.futures.wait(guesses, return_when=concurrent.futures.FIRST_COMPLETED)
            assert guess("nobody") == 401
            return sum(g.done() for g in guesses) > width  # a hash of the second round has ended
    width = min(len(os.sched_getaffinity(0)), 4)
    with Server(PROGRAM, "--set", "login_failure_limit=0") as own:
        own.connect().query(f"create user slow password 'SCRAM-SHA-256$1000000:{text(16)}${text(32)}:{text(32)}';"
                            "alter role postgres password 'x'")
        assert any(has_waited() for _ in range(20))  # the queue is not strictly in order


with Server(PROGRAM) as server:
    root = server.connect()
    root.query("create user ann in role pg_administrator")
    tap.run(a_borrowed_role_gives_no_token, a_role_has_a_limited_number_of_tokens, only_an_owner_undoes_past_triggers,
            others_undo_what_the_triggers_would_let_them_do, only_a_new_directory_limits_tokens_unasked,
            an_administrator_sets_sockets_and_tls_with_which_the_server_starts,
            limits_for_many_roles_spare_superusers, own_queries_call_nothing_on_the_search_path,
            a_role_that_does_not_exist_waits_with_the_others)
