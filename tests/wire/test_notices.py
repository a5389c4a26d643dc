"""Notices reach the client while their statement runs.

    tests/wire/test_notices.py PROGRAM

Each statement raises a notice and then sleeps for an hour. The client cancels it when the notice has come.
"""
import signal
import subprocess
import sys
import tempfile

import certificates
import cluster
import tap
import web
from pgwire import PgError
from server import Server

PROGRAM = sys.argv[1]
BODY = "raise notice 'halfway'; perform pg_sleep(3600);"
BLOCK = f"do $$ begin {BODY} end $$"
SCHEMA = f"""create table done (n int); create table checked (n int);
    create function slow() returns void language plpgsql as $$ begin {BODY} end $$;
    create procedure batches() language plpgsql as $$ begin insert into done values (1); commit; {BODY} end $$;
    create function slow_trigger() returns trigger language plpgsql as $$ begin {BODY} end $$;
    create constraint trigger late after insert on checked initially deferred
        for each row execute function slow_trigger()"""
PATIENCE = "set statement_timeout = '30s'"


def error_of(c, data=None):
    try:
        c.read_results(data)
    except PgError as e:
        return str(e)
    return "no error"


def shows_progress(c, sql, extended=False, data=None, cancel=None):
    c.query(PATIENCE)
    c.on_notice = lambda _: (cancel or c.cancel)()
    messages = [(b"P", b"\0" + sql.encode() + bytes(3)), (b"B", bytes(8)), (b"E", bytes(5)), (b"S", b"")]
    for kind, body in messages if extended else [(b"Q", sql.encode() + b"\0")]:
        c._send(kind, body)
    assert "user request" in (error := error_of(c, data)), (sql, error)


def prints_progress(*command):
    with subprocess.Popen([*command, "-c", f"{PATIENCE}; {BLOCK}"], stdout=subprocess.DEVNULL,
                          stderr=subprocess.PIPE) as process:
        while b"halfway" not in (line := process.stderr.readline()):
            assert line
        process.send_signal(signal.SIGINT)
        assert b"user request" in process.stderr.read()


def in_both_query_modes():
    for extended in False, True:
        for sql in (BLOCK, "select slow()", "call batches()", "copy (select slow()::text) to stdout",
                    "insert into checked values (1)"):
            shows_progress(server.connect(), sql, extended)
    shows_progress(server.connect(), "copy checked from stdin", data=b"1\n")
    shows_progress(server.connect(), "do $$ begin drop table if exists missing; perform pg_sleep(3600); end $$")


def over_a_websocket():
    c = web.websocket(server)
    shows_progress(c, BLOCK, cancel=lambda: admin.query(f"select pg_cancel_backend({c.pid})"))


def in_the_shell_with_tls_and_without_a_server():
    prints_progress(PROGRAM, "shell", f"postgresql://postgres@{server.host}:{server.port}/postgres?sslmode=require")
    prints_progress(PROGRAM, "shell", "--data", f"{folder}/embedded")


def on_every_node_of_a_cluster():
    with cluster.Cluster(PROGRAM, size=2) as nodes:
        leader, follower = nodes.leader(), nodes.followers()[0]
        leader.connect().query(SCHEMA)
        for sql in "select slow()", "call batches()":
            shows_progress(leader.connect(), sql)
            shows_progress(follower.connect(), sql)
        shows_progress(follower.connect(cluster_route="replica"), "select slow()")


def stalled(c, count):
    c.send_query(f"do $$ begin for i in 1 .. {count} loop raise notice '% %', i, repeat('x', 900); end loop; end $$")
    waits = f"select from pg_stat_activity where pid = {c.pid} and wait_event = 'ClientWrite'"
    cluster.wait_until(lambda: admin.query(waits)[0].rows, "the session waits for its client")
    return c


def a_slow_reader_loses_nothing():
    for c in server.connect(), web.websocket(server):
        numbers = []
        c.on_notice = lambda notice, numbers=numbers: numbers.append(int(notice["M"].split()[0]))
        stalled(c, 12000).read_results()
        assert numbers == list(range(1, 12001))


def an_absent_reader_holds_up_only_itself():
    cancelled, terminated = (stalled(server.connect(), 10**9) for _ in range(2))
    admin.query(f"select pg_cancel_backend({cancelled.pid}), pg_terminate_backend({terminated.pid})")
    assert "user request" in error_of(cancelled)
    assert "administrator" in error_of(terminated)


with tempfile.TemporaryDirectory() as folder:
    certificate, key = certificates.Authority(folder, "root").sign("server", "localhost")
    settings = ["run_tokens=1", "ssl=on", f"ssl_cert_file={certificate}", f"ssl_key_file={key}"]
    with Server(PROGRAM, *(word for setting in settings for word in ("--set", setting))) as server:
        admin = server.connect()
        admin.query(SCHEMA)
        tap.run(in_both_query_modes, over_a_websocket, in_the_shell_with_tls_and_without_a_server,
                on_every_node_of_a_cluster, a_slow_reader_loses_nothing, an_absent_reader_holds_up_only_itself)
