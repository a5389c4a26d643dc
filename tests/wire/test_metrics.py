"""GET /metrics, /health and /ready.

    tests/wire/test_metrics.py PROGRAM
"""
import os
import pathlib
import signal
import ssl
import sys

import tap
import web
from answers import wait_until
from server import Server
from pgwire import PgError


def get(of, path, user=None, **more):
    return web.request(of, "GET", path, user=user, **more)


def scrape():
    answer = get(server, "/metrics")
    assert answer.status == 200 and answer.headers["content-type"].startswith("text/plain; version=0.0.4"), answer
    samples = (line.rsplit(" ", 1) for line in answer.body.decode().splitlines() if not line.startswith("#"))
    return {name: float(value) for name, value in samples}


def growth(before):
    return {name: value - before[name] for name, value in scrape().items()}


def fails(connection, sql):
    try:
        connection.query(sql)
    except PgError:
        return
    raise AssertionError(f"{sql} succeeded")


def statements_transactions_and_errors_are_counted_exactly():
    admin.query("create table t (a int primary key)")
    before = scrape()
    admin.query("insert into t values (1), (2); select * from t")
    assert web.query(server, "select pg_sleep(0.05)").status == 200
    fails(admin, "insert into t values (1)")
    fails(admin, "selec")
    fails(admin, "select 1 / 0")
    more = growth(before)
    assert more["rustdb_queries_total"] == more["rustdb_query_duration_seconds_count"] == 6, more
    assert more['rustdb_query_duration_seconds_bucket{le="+Inf"}'] == 6
    assert more['rustdb_query_duration_seconds_bucket{le="0.032768"}'] <= 5
    assert more["rustdb_query_duration_seconds_sum"] >= 0.05
    errors = {name: n for name, n in more.items() if name.startswith("rustdb_errors_total") and n}
    assert errors == {f'rustdb_errors_total{{class="{c}"}}': 1 for c in ("22", "23", "42")}, errors
    assert more["rustdb_wal_bytes_total"] > 0 and more['rustdb_rows_total{operation="insert"}'] >= 2
    before = scrape()
    admin.query("begin; insert into t values (3); rollback")
    admin.query("checkpoint")
    more = growth(before)
    assert (more["rustdb_transactions_total"], more["rustdb_rollbacks_total"]) == (2, 1), more
    assert more['rustdb_checkpoints_total{cause="requested"}'] == 1


def counters_do_not_fall_with_a_dropped_database():
    admin.query("create database gone")
    other = server.connect(database="gone")
    for _ in range(20):
        other.query("select 1")
    other.close()
    before = scrape()
    admin.query("drop database gone with (force)")
    assert all(n >= 0 for name, n in growth(before).items() if "_total" in name)


def gauges_show_the_present():
    holder, waiter = server.connect(), server.connect()
    holder.query("begin; lock table t")
    waiter.send_query("select * from t")
    wait_until(lambda: scrape()["rustdb_lock_waiting_sessions"] == 1)
    now = scrape()
    assert (now["rustdb_active_connections"], now["rustdb_max_connections"]) == (3, 4), now
    assert now['rustdb_sessions{state="idle_in_transaction"}'] == 1 and now["rustdb_oldest_transaction_seconds"] > 0
    assert 0 < now["rustdb_buffer_hit_ratio"] <= 1
    assert 0 < now["rustdb_memory_used_bytes"] < now["rustdb_memory_limit_bytes"], now
    assert now["process_open_fds"] >= 6 and now["process_resident_memory_bytes"] > 1e6
    last = server.connect()
    assert scrape()["rustdb_active_connections"] == 4, "the metrics need no free connection"
    for connection in (holder, waiter, last):
        connection.close()
    wait_until(lambda: scrape()["rustdb_active_connections"] == 1)


def logins_are_counted():
    before = scrape()
    server.connect().close()
    assert web.query(server, "select 1", user="nobody").status == 401
    more = growth(before)
    assert more['rustdb_logins_total{protocol="postgres",outcome="accepted"}'] == 1, more
    assert more['rustdb_logins_total{protocol="http",outcome="refused"}'] == 1, more
    assert more["rustdb_rollbacks_total"] == 0


def others_need_pg_monitor():
    admin.query("create role plain login password 'p'; create role watcher login password 'w' in role pg_monitor")
    for headers in ({"Host": "example.com"}, {"X-Forwarded-For": "192.0.2.1"}, {"Forwarded": "for=192.0.2.1"}):
        assert get(server, "/metrics", headers=headers).status == 401
    assert get(server, "/metrics", headers={"Origin": "http://example.com"}).status == 403
    proxied = {"Host": "example.com"}
    assert get(server, "/metrics", headers=proxied, user="plain", password="p").status == 403
    assert get(server, "/metrics", headers=proxied, user="watcher", password="w").status == 200
    assert get(server, "/health", headers=proxied).body == get(server, "/ready", headers=proxied).body == b"ok\n"
    with Server(sys.argv[1], "--set", "metrics_allow=192.0.2.0/24") as closed:
        assert get(closed, "/metrics").status == 401
        assert get(closed, "/metrics", user="postgres").status == 200


def status(of, path, context=None):
    """0 without an answer: a server that begins to stop closes the connections that have not asked anything yet."""
    try:
        return get(of, path, connection=web.connect(of, context)).status
    except ConnectionError:
        return 0


def a_server_that_stops_or_starts_is_alive_but_not_ready():
    with Server(sys.argv[1], "--tls") as s:
        context = ssl.create_default_context(cafile=f"{s.data}/server.crt")
        holder, waiter = s.connect(), s.connect()
        waiter.send_query("select pg_sleep(600)")
        wait_until(lambda: holder.query("select 1 from pg_stat_activity where wait_event = 'PgSleep'")[0].rows)
        s.process.send_signal(signal.SIGTERM)
        wait_until(lambda: status(s, "/ready") == 503)
        wait_until(lambda: status(s, "/health") == 200)
        assert status(s, "/ready") == 503
        s.kill()

        secret = pathlib.Path(s.data, "rustdb.secret")
        secret.unlink()
        os.mkfifo(secret)  # nobody writes it: the engine never opens
        try:
            s.start(seconds=0)
        except RuntimeError:
            wait_until(lambda: status(s, "/health") == 200)
        for tls in (None, context):
            assert status(s, "/health", tls) == 200
            for path, body in (("/ready", None), ("/healthy", None), ("/query", "x" * 99999)):
                answer = web.request(s, "POST" if body else "GET", path, body, connection=web.connect(s, tls))
                assert (answer.status, answer.sqlstate) == (503, "57P03"), answer
            again = web.request(s, "GET", "/live", headers={"Last-Event-ID": "0/1"}, connection=web.connect(s, tls))
            assert again.status == 200 and again.body.startswith(b"event: error\n"), "an EventSource must try again"
            assert web.request(s, "HEAD", "/health?a", connection=web.connect(s, tls)).status == 200


with Server(sys.argv[1], "--set", "max_connections=4", "--set", "superuser_reserved_connections=0",
            "--set", "autovacuum=off") as server:
    admin = server.connect()
    tap.run(
        statements_transactions_and_errors_are_counted_exactly,
        counters_do_not_fall_with_a_dropped_database,
        gauges_show_the_present,
        logins_are_counted,
        others_need_pg_monitor,
        a_server_that_stops_or_starts_is_alive_but_not_ready,
    )
