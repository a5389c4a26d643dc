"""postgres_fdw with a remote server that is slow, gone or wrong, and with roles that need a password.

    tests/wire/test_postgres_fdw_failures.py PROGRAM

The server has one worker thread, and connects to itself.
"""
import concurrent.futures
import contextlib
import itertools
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time

import tap
from answers import expect, fails, one, sqlstate, wait_for_session, wait_until
from logins import Server
from server import free_port

NUMBERS = itertools.count()
SECRET = "open-sesame"


def foreign_table(c, server_options, table="t", mapping=""):
    """Returns the name of a new foreign table on a server of its own, which has the same name."""
    name = f"far{next(NUMBERS)}"
    c.query(f"create server {name} foreign data wrapper postgres_fdw"
            f" options (application_name '{name}' {server_options});"
            f" create user mapping for public server {name} {mapping};"
            f" create foreign table {name} (s text) server {name} options (table_name '{table}');"
            f" grant all on {name} to public")
    return name


def end_remote_session(name):
    SERVER.sql(f"select pg_terminate_backend(pid, 60000) from pg_stat_activity where application_name = '{name}'")


# ---- slow and gone ----

def a_cancel_ends_the_remote_statement():
    c, watcher = SERVER.connect(), SERVER.connect()
    far = foreign_table(c, "", "slow")
    for beginning in "", f"begin; insert into {foreign_table(c, '')} values ('kept'); savepoint s":
        c.query(beginning)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            running = pool.submit(sqlstate, c.query, f"table {far}")
            wait_for_session(watcher, f"application_name = '{far}' and wait_event = 'PgSleep'")
            wait_for_session(watcher, f"pid = {c.pid} and wait_event = 'RemoteServer'")
            c.cancel()
            assert running.result() == "57014"
        wait_until(lambda: one(watcher, "select count(*) from pg_stat_activity where wait_event = 'PgSleep'") == "0")
    expect(c, "rollback to s; commit; delete from t where s = 'kept' returning s", "kept")
    fails(c, f"set statement_timeout = 50; table {far}", "57014")


def a_cancelled_commit_ends_alike_on_all_servers():
    c, watcher = SERVER.connect(), SERVER.connect()
    c.query("""create table late (s text);
        create function wait() returns trigger language plpgsql as $$ begin
            perform pg_sleep(case new.s when 'second' then 0.1 else 600 end); return null;
        exception when query_canceled then
            if new.s = 'commits' then return null; end if; raise;
        end $$;
        create constraint trigger wait after insert on late initially deferred for each row execute function wait()""")
    first, second = foreign_table(c, "", "late"), foreign_table(c, "", "late")
    for outcome, state, n_rows in ("aborts", "57014", "0|0"), ("commits", None, "1|2"):
        c.query(f"begin; insert into {first} values ('{outcome}'); insert into {second} values ('second');"
                " insert into t values ('late')")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            running = pool.submit(sqlstate, c.query, "commit")
            wait_for_session(watcher, f"application_name = '{first}' and wait_event = 'PgSleep'")
            c.cancel()
            assert running.result() == state
        expect(c, "select count(*), (select count(*) from late) from t where s = 'late'", n_rows)


def a_slow_rollback_to_a_savepoint_keeps_the_transaction():
    def copy(source, target):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                time.sleep(2.5 if b"ROLLBACK TO" in data else 0)
                target.sendall(data)

    def relay():
        ends = listener.accept()[0], socket.socket(socket.AF_UNIX)
        ends[1].connect(f"{SERVER.folder}/.s.PGSQL.{SERVER.port}")
        threading.Thread(target=copy, args=ends[::-1], daemon=True).start()
        copy(*ends)

    c = SERVER.connect()
    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=relay, daemon=True).start()
        far = foreign_table(c, f", host '127.0.0.1', port '{listener.getsockname()[1]}'")
        c.query(f"begin; insert into {far} values ('before'); savepoint s; insert into {far} values ('after')")
        c.query("rollback to s; commit")
    expect(c, "delete from t where s in ('before', 'after') returning s", "before")


def an_idle_connection_is_replaced():
    c = SERVER.connect()
    far = foreign_table(c, "")
    for statement in f"table {far}", f"begin; savepoint s; update {far} set s = s; commit", f"table {far}":
        c.query(statement)
        end_remote_session(far)


def a_transaction_that_has_lost_its_work_cannot_commit():
    c = SERVER.connect()
    far, other = foreign_table(c, ""), foreign_table(c, "")
    c.query(f"begin; insert into {other} values ('lost'); insert into {far} values ('lost'); savepoint s")
    end_remote_session(far)
    fails(c, f"table {far}", "08006", far)
    fails(c, f"rollback to s; table {far}", "08000", far)
    c.query("rollback to s; insert into t values ('lost')")
    fails(c, "commit", "08000", far)
    expect(c, f"select count(*) from {far} where s = 'lost'", "0")


def a_server_that_is_not_there():
    c = SERVER.connect()
    far = foreign_table(c, f", host '127.0.0.1', port '{free_port()}'")
    fails(c, f"table {far}", "08001", far)
    c.query(f"explain table {far}; do $$ begin perform from {far}; exception when connection_exception then end $$")
    fails(c, f"table {foreign_table(c, '', 'nothing')}", "42P01")


def an_embedded_database_has_no_default_server():
    with tempfile.TemporaryDirectory() as folder:
        done = subprocess.run([sys.argv[1], "shell", "--data", f"{folder}/data", "-c", "create extension dblink",
                               "-c", "select dblink_connect('dbname=postgres')"],
                              capture_output=True, text=True, check=False)
    assert "a host or a port is required" in done.stderr, done


# ---- wrong ----

def message(kind, body=b""):
    return kind + struct.pack("!i", len(body) + 4) + body


READY = message(b"Z", b"I")
LOGIN = message(b"R", bytes(4)) + message(b"S", b"server_version\00015\0") + message(b"K", bytes(8)) + READY
BEGUN = message(b"C", b"START TRANSACTION\0")


def data_row(body):
    return BEGUN + message(b"D", body) + message(b"C", b"SELECT 1\0") + message(b"Z", b"T")


@contextlib.contextmanager
def fake_server(answers, floods=False):
    """Yields options for a server that replies to each request with the next of `answers`, and then is silent."""
    def serve(peer):
        with peer, contextlib.suppress(OSError):
            for answer in answers:
                if peer.recv(65536)[4:8] == struct.pack("!i", 80877102):  # a CancelRequest
                    return
                peer.sendall(answer)
            while floods:
                peer.sendall(message(b"N", b"Mnoise\0\0") * 1000)
            while peer.recv(65536):
                pass

    def accept():
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=serve, args=(listener.accept()[0],), daemon=True).start()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=accept, daemon=True).start()
        yield f", host '127.0.0.1', port '{listener.getsockname()[1]}', sslmode 'disable'"
        listener.shutdown(socket.SHUT_RDWR)


def wrong_answers_are_errors():
    c = SERVER.connect()
    for answers, state in [
            ([b"HTTP/1.1 400 Bad Request\r\n\r\n"], "08001"),
            ([LOGIN, READY, b"D\0\0\0\1"], "08006"),
            ([LOGIN, READY, data_row(b"\0\2" + bytes(8)), READY], "42804"),
            ([LOGIN, READY, data_row(b"\0\1\0\0\0\x09a"), READY], "08P01"),
            ([LOGIN, READY, data_row(b"\0\1\0\0\0\1\xff"), READY], "22021"),
            ([LOGIN, READY, message(b"E", b"VERROR\0C00000\0M\xff\0\0") + READY], "HV000"),
            ([LOGIN, READY, BEGUN + message(b"C", b"SELECT 0\0") + READY], "08000")]:
        with fake_server(answers) as options:
            fails(c, f"table {foreign_table(c, options)}", state)


def an_import_creates_nothing_but_its_tables():
    """The column's type opens a comment, and the table's name closes it."""
    c = SERVER.connect()
    c.query("set statement_timeout = '60s'")
    for ending in "inherits (t) server SERVER", "server SERVER; drop table t", "server another":
        answers = [LOGIN, READY, data_row(b"\0\1\0\0\0\0011")]
        with fake_server(answers) as options:
            far = foreign_table(c, options)
            fields = ["*/ --", "s", f"text) {ending} /*".replace("SERVER", far), "f", "", "", "", ""]
            body = struct.pack("!h", len(fields)) + b"".join(struct.pack("!i", len(f)) + f.encode() for f in fields)
            answers.append(data_row(body).removeprefix(BEGUN))
            fails(c, f"import foreign schema public from server {far} into public", "HV000", "invalid description")


def a_timeout_ends_every_wait():
    def times_out(answers, floods=False):
        c = SERVER.connect()
        with fake_server(answers, floods) as options:
            far = foreign_table(c, options)
            fails(c, f"set statement_timeout = 300; table {far}", "57014")
        expect(c, "select count(*) from postgres_fdw_get_connections()", "0")

    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        for done in [pool.submit(times_out, *case)
                     for case in [([],), ([LOGIN],), ([LOGIN, READY],), ([LOGIN, READY], True)]]:
            done.result()


def a_commit_without_an_answer_has_an_unknown_outcome():
    c = SERVER.connect()
    with fake_server([LOGIN, READY, data_row(b"\0\1\0\0\0\1a")]) as options:
        c.query(f"begin; table {foreign_table(c, options)}; set local statement_timeout = 300")
        fails(c, "commit", "08007")


# ---- rights ----

def a_plain_role_needs_a_password_that_the_server_asks_for():
    admin = SERVER.connect()
    tcp = f", host '127.0.0.1', port '{SERVER.port}', dbname 'postgres'"
    without = foreign_table(admin, "")
    trusted = foreign_table(admin, "", mapping="options (password 'unused')")
    right = foreign_table(admin, tcp, mapping=f"options (user 'clerk', password '{SECRET}')")
    wrong = foreign_table(admin, tcp, mapping=f"options (user 'clerk', password '{SECRET}!')")
    c = SERVER.connect()
    c.query(f"table {without}; table {trusted}")  # the superuser's connections stay open
    c.query("set role clerk")
    for far in without, trusted:
        fails(c, f"table {far}", "2F003")
        fails(c, f"begin; reset role; table {far}; set role clerk; table {far}", "2F003")
        c.query("rollback")
    c.query(f"table {right}")
    fails(c, f"table {wrong}", "08001")
    assert SECRET not in SERVER.log()


def a_view_uses_the_mapping_of_its_owner():
    c = SERVER.connect()
    far = foreign_table(c, "")
    c.query(f"drop user mapping for public server {far}; create user mapping for postgres server {far};"
            f" create view by_owner as table {far}; create view by_user with (security_invoker) as table {far};"
            " grant all on by_owner, by_user to clerk; set role clerk")
    expect(c, "insert into by_owner values ('mine');"
           " delete from by_owner where s = 'mine' and random() < 2 returning s", "mine")
    for statement in "table by_user", "insert into by_user values ('')", f"table {far}":
        fails(c, statement, "42704", "user mapping")
    fails(c, f"with unused as (delete from by_owner where false) insert into {far} values ('borrowed')",
          "0A000", "two roles")


def a_cursor_uses_the_mapping_of_the_role_that_opened_it():
    c = SERVER.connect()
    c.query(f"create role other login password '{SECRET}';"
            " create view who as select current_user::text as s; grant select on who to public")
    far = foreign_table(c, f", host '127.0.0.1', port '{SERVER.port}', dbname 'postgres'", "who",
                        f"options (user 'other', password '{SECRET}')")
    c.query(f"create user mapping for clerk server {far} options (user 'clerk', password '{SECRET}');"
            " create function opened() returns refcursor security definer language plpgsql"
            f" as $$ declare k refcursor = 'k'; begin open k for table {far}; return k; end $$")
    expect(c, "begin; set local role clerk; select opened(); fetch k", "other")
    for options, ending in ("", "fetch k"), ("with hold", "commit; fetch k"):
        expect(c, f"rollback; begin; set local role clerk; declare k cursor {options} for table {far}; reset role;"
               f" {ending}", "clerk")


def only_a_superusers_server_may_name_files():
    c = SERVER.connect()
    for option in "passfile", "sslcert", "sslkey", "sslrootcert", "sslcrl", "service":
        far = foreign_table(c, f", {option} '{SERVER.folder}/absent'")
        c.query(f"alter server {far} owner to clerk")
        fails(c, f"table {far}", "42501", option)


def the_past_and_projections_are_refused():
    c = SERVER.connect()
    far = foreign_table(c, "")
    c.query(f"prepare q as table {far}; execute q")
    fails(c, f"create materialized view kept with (incremental) as table {far}", "0A000")
    c.query(f"set as_of = '{one(c, 'select now()')}'")
    fails(c, "execute q", "0A000", "as_of")


if __name__ == "__main__":
    with Server(sys.argv[1], "--set", "run_tokens=1", "--set", "log_statement=all") as SERVER:
        SERVER.sql(f"create extension postgres_fdw; create role clerk login password '{SECRET}';"
                   " create table t (s text);"
                   " grant all on t to clerk; create view slow as select pg_sleep(600)::text as s")
        tap.run(a_cancel_ends_the_remote_statement, an_idle_connection_is_replaced,
                a_transaction_that_has_lost_its_work_cannot_commit, a_server_that_is_not_there,
                an_embedded_database_has_no_default_server, a_cancelled_commit_ends_alike_on_all_servers,
                a_commit_without_an_answer_has_an_unknown_outcome, a_cursor_uses_the_mapping_of_the_role_that_opened_it,
                a_slow_rollback_to_a_savepoint_keeps_the_transaction,
                wrong_answers_are_errors, a_timeout_ends_every_wait,
                a_plain_role_needs_a_password_that_the_server_asks_for, a_view_uses_the_mapping_of_its_owner,
                only_a_superusers_server_may_name_files, the_past_and_projections_are_refused,
                an_import_creates_nothing_but_its_tables)
