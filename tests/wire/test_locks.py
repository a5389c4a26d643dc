"""What the isolation specifications cannot show of locks: CONTEXT, the server's log, and connections that end.

    tests/wire/test_locks.py PROGRAM
"""
import concurrent.futures
import os
import sys
import time

import server
import tap
from answers import value
from pgwire import PgError

PROGRAM = os.path.abspath(sys.argv[1])


def error_of(c, query):
    try:
        c.query(query)
    except PgError as e:
        return e
    raise AssertionError(f"no error: {query}")


def start_blocked(pool, waiter, query, holder):
    running = pool.submit(waiter.query, query)
    while value(holder, f"select pg_blocking_pids({waiter.pid})") != f"{{{holder.pid}}}":
        assert not running.done(), query
        time.sleep(0.002)
    return running


def a_failed_wait_names_its_row():
    with server.Server(PROGRAM) as s:
        a, b = s.connect(), s.connect()
        ctid = value(a, "create table t (k int primary key, v int); insert into t values (1, 0) returning ctid")
        a.query("begin; update t set v = 1; insert into t values (2, 0)")
        b.query("set lock_timeout = 10")
        for query, doing in (("update t set v = 2", "updating"), ("update t set k = 3", "updating"), ("delete from t", "deleting"),
                             ("select from t for share", "locking")):
            context = error_of(b, query).fields.get("W")
            assert context == f'while {doing} tuple {ctid} in relation "t"', (query, context)
        context = error_of(b, "insert into t values (2, 0)").fields.get("W", "")
        assert context.startswith("while inserting index tuple (") and context.endswith(') in relation "t_pkey"'), context
        assert "W" not in error_of(b, "select from t for share nowait").fields


def the_log_has_the_statements_of_a_deadlock():
    with concurrent.futures.ThreadPoolExecutor() as pool, server.Server(PROGRAM) as s:
        a, b = s.connect(), s.connect()
        a.query("set deadlock_timeout = 1; begin; select pg_advisory_xact_lock(1), pg_advisory_xact_lock_shared(1)")
        b.query("set deadlock_timeout = '1h'; select pg_advisory_lock(2)")
        waiting = start_blocked(pool, b, "select pg_advisory_lock(1)", a)
        assert error_of(a, "select pg_advisory_lock(2)").sqlstate == "40P01"
        waiting.result()
        for c, key in ((a, 2), (b, 1)):
            assert f"Process {c.pid}: select pg_advisory_lock({key})" in s.log(), s.log()


def advisory_locks_belong_to_a_connection_and_a_database():
    with concurrent.futures.ThreadPoolExecutor() as pool, server.Server(PROGRAM) as s:
        a, b = s.connect(), s.connect()
        a.query("create database other")
        a.query("select pg_advisory_lock(1)")
        assert value(s.connect(database="other"), "select pg_try_advisory_lock(1)") == "t"
        waiting = start_blocked(pool, b, "select pg_advisory_lock(1)", a)
        a.drop()
        waiting.result()


def a_crowd_on_one_row_loses_nothing():
    """Load control holds back answers to BEGIN here. Each client leaves without reading its last one."""
    clients, transactions = 90, 10

    def work(c):
        for _ in range(transactions):
            for query in ("begin", "update t set v = v + 1", "commit"):
                c.query(query)
        c.send_query("begin")
        c.drop()

    with concurrent.futures.ThreadPoolExecutor(clients) as pool, server.Server(PROGRAM) as s:
        a = s.connect()
        a.query("create table t as select 0 as v")
        list(pool.map(work, [s.connect() for _ in range(clients)]))
        assert value(a, "table t") == str(clients * transactions)
        while value(a, "select count(*) from pg_stat_activity where backend_type = 'client backend'") != "1":
            time.sleep(0.002)


def a_plan_that_is_used_again_locks_and_checks_its_partitions():
    read, write = "execute reading (1)", "execute writing (2)"
    held = "select count(*) from pg_locks where pid = pg_backend_pid() and relation::regclass::text ~ '^t[0-9]*$'"
    with concurrent.futures.ThreadPoolExecutor(1) as pool, server.Server(PROGRAM, "--set", "max_prepared_transactions=1") as s:
        a, b = s.connect(), s.connect()
        a.query("create table t (k int, v int) partition by list (k);" + "".join(f"create table t{k} partition of t for values in ({k});" for k in range(8)))
        a.query("prepare reading as select count(*) from t where k + 0 = $1; prepare writing as insert into t values ($1, -1)")
        for query in (read, write) * 2:
            a.query(query)
        assert value(a, f"begin; {read}; {read}; {held}") == "9"
        dropping = start_blocked(pool, b, "truncate t5", a)
        a.query(f"{read}; {write}; table t5; commit")  # it goes before the waiter
        dropping.result()

        a.query(f"begin; savepoint p; {write}; rollback to p")
        b.query("begin; lock t6 nowait")
        reading = start_blocked(pool, a, f"{read}; commit", b)
        b.query("commit")
        reading.result()

        a.query(f"begin; {write}; prepare transaction 'x'")
        b.query("begin; lock t7 in share mode nowait")
        assert error_of(b, "lock t2 in share mode nowait").sqlstate == "55P03"
        b.query("rollback")
        b.query("commit prepared 'x'")

        b.query("truncate t2; alter table t2 add check (v > 0)")
        assert error_of(a, write).sqlstate == "23514" and value(a, "execute reading (2)") == "0"
        a.query(f"begin; {read}; {read}")
        b.query("create table t8 as select 8 as k, 0 as v; alter table t attach partition t8 for values in (8)")
        assert value(a, "execute reading (8)") == "1"
        assert value(a, "truncate t8; execute reading (8)") == "0" and value(a, "rollback; execute reading (8)") == "1"


def below_level_0_5_the_writer_fails_in_place_of_a_reader():
    with server.Server(sys.argv[1], "--set", "compatibility_level=0.4",
                       "--set", "default_transaction_isolation=serializable") as s:
        writer, other, reader = s.connect(), s.connect(), s.connect()
        other.query("create table rate as select 1 as v; create table t as select 0 as v")
        writer.query("begin; table rate")
        other.query("update rate set v = 2")
        reader.query("begin; table rate")
        assert error_of(writer, "update t set v = 1; commit").sqlstate == "40001"
        reader.query("table t; commit")


def a_partition_is_dropped_beside_the_users_of_the_table_that_it_references():
    with server.Server(PROGRAM, "--set", "lock_timeout=30s") as s:
        a, b = s.connect(), s.connect()
        a.query("create table u (id int primary key); create table e (u int references u on delete cascade)"
                " partition by list (u); create table e1 partition of e for values in (1);"
                "create table e2 partition of e default; insert into u values (1), (2); insert into e table u")
        a.query("begin; insert into u values (3)")
        b.query("drop table e1")
        assert value(a, "insert into e values (3); delete from u where id < 3; commit; select sum(u) from e") == "3"


tap.run(a_plan_that_is_used_again_locks_and_checks_its_partitions, a_failed_wait_names_its_row,
        the_log_has_the_statements_of_a_deadlock, advisory_locks_belong_to_a_connection_and_a_database,
        a_crowd_on_one_row_loses_nothing, below_level_0_5_the_writer_fails_in_place_of_a_reader,
        a_partition_is_dropped_beside_the_users_of_the_table_that_it_references)
