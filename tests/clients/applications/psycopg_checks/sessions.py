"""Transactions, and what connections do to each other."""
import concurrent.futures
import contextlib
import itertools

import psycopg

from .client import Client, attempt


def startup(_):
    for options in ({"application_name": "zoë " * 20}, {"client_encoding": "euc-kr"}, {"dbname": "absent"},
                    {"options": "-c datestyle=sql,\\ dmy --default-transaction-read-only=on"}, {"options": "-c no=1"},
                    {"target_session_attrs": "read-write"}, {"target_session_attrs": "standby"}):
        def reported():
            with Client.open(**options) as c:
                return [c.info.parameter_status(name) for name in (
                    "application_name", "client_encoding", "DateStyle", "default_transaction_read_only", "TimeZone",
                    "in_hot_standby", "integer_datetimes", "is_superuser", "server_encoding", "session_authorization")]
        yield options, attempt(reported)


def transactions(c):
    for query in ("begin", "begin", "set timezone = 'Asia/Seoul'", 'savepoint "a;b"', "set local timezone = 3", "oops",
                  "select 1", "", 'rollback to "a;b"; release "a;b"', "release absent", "commit", "rollback"):
        yield query, (c.answer(query), c.info.parameter_status("TimeZone"))
    for modes in itertools.product(psycopg.IsolationLevel, (True, False), (True, False)):
        c.isolation_level, c.read_only, c.deferrable = modes
        with c.transaction(force_rollback=True), c.transaction(force_rollback=True):
            yield modes, ([c.rows(f"show transaction_{name}") for name in ("isolation", "read_only", "deferrable")],
                          c.answer("insert into item values (1)"))


def two_phase_commit(c):
    for xid in "", "it's ä", "g" * 199, "g" * 200, c.xid(2 ** 31 - 1, "g" * 64, "b" * 64):
        for finish in c.tpc_commit, c.tpc_rollback:
            with contextlib.closing(Client.open(autocommit=False)) as other:
                other.tpc_begin(xid)
                other.execute("insert into item values (1)")
                prepared = attempt(other.tpc_prepare), other.info.transaction_status.name
            waiting = [(str(one), one.owner, one.database) for one in c.tpc_recover()]
            yield (str(xid), finish.__name__), (prepared, waiting, c.rows("table item"), attempt(finish, xid),
                                                attempt(finish, xid), c.rows("delete from item returning id"))


def notifications(c):
    received = []
    c.add_notify_handler(received.append)
    c.execute('set client_encoding = latin1; listen "Tür"; listen done')
    with Client.open() as other:
        for sender in c, other:
            for query in ('notify "Tür"', "select pg_notify('Tür', v) from unnest('{ä,b,ä}'::text[]) v", "notify tür",
                          'begin; notify "Tür"; rollback', "select pg_notify('Tür', repeat('a', 7999))",
                          "select pg_notify('Tür', repeat('a', 8000))"):
                answer = sender.answer(query)
                sender.execute("notify done")
                c.wait_until(lambda: received and received[-1].channel == "done")
                yield query, (answer, [(n.channel, n.payload, n.pid == sender.info.backend_pid) for n in received])
                received.clear()


def interrupts(c):
    sleeps = "select from pg_stat_activity where pid = %s and wait_event = 'PgSleep'"
    for way in "request", "pg_cancel_backend", "pg_terminate_backend":
        with Client.open() as other, concurrent.futures.ThreadPoolExecutor() as pool:
            pid = other.info.backend_pid
            answer = pool.submit(other.answer, "begin; select pg_sleep(120)")
            c.wait_until(lambda: c.rows(sleeps, [pid]))
            other.cancel() if way == "request" else c.execute(f"select {way}(%s)", [pid])
            yield way, (answer.result()[-1], other.broken or answer.result(), other.answer("rollback"))
    with c.cursor().copy("copy (select generate_series(1, 1000000000)) to stdout") as copy:
        copy.read()
        c.cancel()
        yield "COPY", attempt(all, copy)
    yield "timeout", c.answer("set statement_timeout = 50; select pg_sleep(120)")
    c.rows("select pg_terminate_backend(pg_backend_pid())")
    yield "its own end", c.broken


CHECKS = [startup, transactions, two_phase_commit, notifications, interrupts]
