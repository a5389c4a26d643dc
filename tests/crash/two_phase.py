"""Prepared transactions under the real program: kill -9, clean stops, the verifier, limits, and psycopg2's two-phase interface.

    tests/crash/two_phase.py PROGRAM
"""
import concurrent.futures
import itertools
import os
import subprocess
import sys
import threading

import psycopg2

import server
import tap
from pgwire import PgError

PROGRAM = os.path.abspath(sys.argv[1])
SMALL = ("--set", "buffer_pool_size=16MB", "--set", "autovacuum=off")
LONG_TEXT = "(select string_agg(md5(g::text), '') from generate_series(1, 1500) g)"


def rows(c, query):
    return [b" ".join(row).decode() for row in c.query(query)[-1].rows]


def fails(c, query, sqlstate, text=""):
    try:
        c.query(query)
    except PgError as e:
        assert e.sqlstate == sqlstate and text in str(e), (query, e)
        c.query("rollback")
        return
    raise AssertionError(f"{query} succeeded")


def is_blocked(c, query):
    """Nothing releases the lock, so the length of the timeout does not matter."""
    fails(c, f"begin; set local lock_timeout = 1; {query}", "55P03")


def prepare(c, gid, query):
    c.query(f"begin; {query}; prepare transaction '{gid}'")


def verify(s):
    assert s.stop() == 0
    done = subprocess.run([PROGRAM, "check", s.data], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done


def crash(s):
    s.kill()
    return s.start().connect()


def restarts(s):
    """Connections after each way in which a state comes back: from PREPARE's records, from a checkpoint's, from a clean stop's."""
    yield crash(s)
    s.connect().query("checkpoint")
    yield crash(s)
    verify(s)
    yield s.start().connect()


def rows_and_locks_survive():
    with server.Server(PROGRAM, *SMALL) as s:
        c = s.connect()
        c.query(f"""create table t (k int primary key, n int, v text); create index on t (n); create table locked (); create sequence q;
                    insert into t select g, 0, repeat('x', 500) from generate_series(1, 20) g; update t set v = {LONG_TEXT} where k % 10 = 1""")
        before = rows(c, "select k, n, md5(v) from t order by k")
        c.query("set synchronous_commit = off")
        for gid, k in ("yes", 0), ("no", 10):
            prepare(c, gid, f"""update t set v = '' where k - {k} in (1, 2); delete from t where k = {k} + 3; update t set n = 1 where k = {k} + 4;
                                insert into t values ({k} + 100, nextval('q'), {LONG_TEXT}); select from t where k = 5 for share;
                                lock locked in share mode; select pg_advisory_xact_lock({k});
                                savepoint s; select from t where k = 6 for update; rollback to s""")
        listed = rows(c, "table pg_prepared_xacts")
        for c in restarts(s):
            assert rows(c, "table pg_prepared_xacts") == listed
            assert rows(c, "select k, n, md5(v) from t order by k") == before
            assert rows(c, "select k from t where k < 7 order by k for share skip locked") == ["5", "6"]
            assert rows(c, "select k from t where k < 7 order by k for key share skip locked") == ["1", "2", "4", "5", "6"]
            assert rows(c, "select k from t where k < 7 for update skip locked") == ["6"]
            assert rows(c, "select nextval('q') > 2, pg_try_advisory_lock(10)") == ["t f"]
            for query in "insert into t values (3)", "insert into t values (110)", "insert into locked default values", "truncate t":
                is_blocked(c, query)
        c.query("set synchronous_commit = off")
        c.query("commit prepared 'yes'")
        c = crash(s)
        c.query("set synchronous_commit = off")
        c.query("rollback prepared 'no'")
        c = crash(s)
        assert rows(c, "table pg_prepared_xacts") == []
        assert rows(c, "select k, n, length(v) from t where k not between 5 and 20 order by k") == ["1 0 0", "2 0 0", "4 1 500", "100 1 48000"]
        assert rows(c, "select k, n, md5(v) from t where k between 5 and 20 order by k for update nowait") == before[4:]
        prepare(c, "at the stop", f"insert into t values (200, 0, {LONG_TEXT})")  # keeps its table's handle open
        verify(s)


def a_foreign_key_holds_a_parent_that_moves():
    with server.Server(PROGRAM, *SMALL) as s:
        c, other = s.connect(), s.connect()
        c.query("""create table parent (k int primary key, n int); create index on parent (n); create table child (k int references parent);
                   insert into parent select g, 0 from generate_series(1, 6) g""")
        prepare(other, "moved first", "update parent set n = 1 where k = 1")
        c.query("begin; insert into child select generate_series(1, 5); savepoint s; insert into child values (6)")
        other.query("update parent set n = 1 where k in (2, 6)")
        c.query("rollback to s; prepare transaction 'children'")
        prepare(c, "moved later", "update parent set n = 1 where k = 3")
        other.query("begin; update parent set n = 1 where k = 4")  # until the crash
        c.query("update parent set n = 1 where k = 5")
        for c in restarts(s):
            assert rows(c, "select k from parent for update skip locked") == ["6"]
            c.query("update parent set n = n + 1 where k in (5, 6)")
        c.query("commit prepared 'moved first'")
        c.query("rollback prepared 'moved later'")
        assert rows(c, "select k from parent for update skip locked") == ["6"]
        c.query("commit prepared 'children'")
        assert len(rows(c, "select k from parent for update nowait")) == 6
        verify(s)


def a_moved_transaction_stays_before_the_writer():
    begin = "begin isolation level serializable"
    with server.Server(PROGRAM, *SMALL) as s:
        c = s.connect()
        c.query("create table rate as select 1 v; create table sums (v int)")
        c.query(f"{begin}; insert into sums table rate; prepare transaction 'p'")
        c.query(f"{begin}; update rate set v = 2; commit")
        for c in restarts(s):
            fails(c, f"{begin} read only; table rate; table sums; commit", "40001")
            c.query(f"{begin}; update rate set v = v + 1; commit")
        c.query("commit prepared 'p'")
        c.query(f"{begin} read only; table rate; table sums; commit")


def serializable_reads_survive():
    """A deferrable transaction does not move when it is prepared, so it protects its reads."""
    serializable = "set transaction isolation level serializable, deferrable; set local enable_seqscan = off"
    with server.Server(PROGRAM, *SMALL) as s:
        c = s.connect()
        c.query("create table t (k int primary key, v int); insert into t values (1, 1), (5, 1); create table u (v int); create table sums (v int)")
        prepare(c, "p", f"{serializable}; select from u where v = 1; insert into sums select sum(v) from t where k < 3")
        for c in restarts(s):
            for query in "update t set v = 2 where k = 1", "insert into t values (2)", "insert into u values (1)":
                fails(c, f"begin; {serializable}; {query}; commit", "40001")
            c.query(f"begin; {serializable}; update t set v = v + 1 where k = 5; commit")
        c.query(f"begin; {serializable}; insert into t select 2, count(*) from sums")
        s.connect().query("commit prepared 'p'")
        fails(c, "commit", "40001")


def a_recovered_change_of_a_reused_slot_conflicts():
    serializable = "set transaction isolation level serializable; set local enable_seqscan = off"
    with server.Server(PROGRAM, *SMALL) as s:
        c = s.connect()
        c.query("create table t (k int primary key, v int); create table sums (v int)")
        c.query("begin; insert into t values (1, 1); rollback; insert into t values (1, 1)")
        prepare(c, "p", f"{serializable}; update t set v = 2 where not exists (table sums)")
        c = crash(s)
        c.query(f"begin; {serializable}; insert into sums select v from t where k = 1")
        s.connect().query("commit prepared 'p'")
        fails(c, "commit", "40001")


def definitions_survive():
    with server.Server(PROGRAM, *SMALL) as s:
        c = s.connect()
        for gid in "yes", "no":
            c.query(f"""create schema "{gid}"; set search_path = "{gid}"; create table dropped as select 1 a; create table emptied as select 1 a;
                        create table altered as select 1 a; create index old on altered (a); create type mood as enum ('sad');
                        create materialized view counted as select count(*) from altered""")
            prepare(c, gid, f"""drop table dropped; truncate emptied; drop index old; alter table altered add b text, add primary key (a);
                                insert into altered values (2, {LONG_TEXT}); create unlogged table made (a serial primary key);
                                insert into made default values; alter type mood add value 'glad'; refresh materialized view counted""")
        for c in restarts(s):
            fails(c, "table yes.made", "42P01")
            fails(c, "select 'glad'::yes.mood", "22P02")
            is_blocked(c, "table yes.dropped")
        old = s.connect()
        old.query("begin isolation level repeatable read; select 1")
        s.connect().query("commit prepared 'yes'")
        s.connect().query("rollback prepared 'no'")
        assert rows(old, "table yes.counted") == ["2"]
        assert rows(c, "select a, length(b), 'glad'::yes.mood from yes.altered where a = 2") == ["2 48000 glad"]
        assert rows(c, "table yes.made") == ["1"] and rows(c, "table yes.emptied") == []
        assert rows(c, "select * from no.dropped, no.emptied, no.altered, no.counted") == ["1 1 1 1"]
        fails(c, "table yes.dropped", "42P01")
        fails(c, "table no.made", "42P01")
        crash(s)
        verify(s)  # neither what was dropped nor what was made in vain is leaked


def databases_and_limits():
    with server.Server(PROGRAM, *SMALL, "--set", "max_prepared_transactions=2") as s:
        c = s.connect()
        c.query("create database other")
        there = s.connect(database="other")
        prepare(there, "there", "create table t ()")
        there.close()
        fails(c, "commit prepared 'there'", "0A000", "belongs to another database")
        fails(c, "drop database other", "55006", "is being accessed by other users")
        fails(c, "drop database other (force)", "55006", "is being used by prepared transactions")
        # The start cannot drop the temporary table that the crash leaves, and must not wait for ever.
        c.query("create temp table left_over ()")
        prepare(s.connect(), "here", "select from pg_class where relname = 'left_over' for update")
        fails(c, "begin; prepare transaction 'third'", "53200", "maximum number of prepared transactions reached")
        s.options = (*SMALL, "--set", "max_prepared_transactions=0")
        c = crash(s)
        fails(c, "begin; prepare transaction 'third'", "55000", "prepared transactions are disabled")
        c.query("commit prepared 'here'")
        s.connect(database="other").query("commit prepared 'there'")
        c.query("drop database other (force)")


def transfer_until_killed(s, numbers, decided, enough):
    """Is the coordinator too: what it has put into `decided` must commit, and nothing else."""
    try:
        first, second = s.connect(), s.connect()
        for n in numbers:
            prepare(first, n, f"""insert into transfer values ({n}, {n % 8}); update account set v = v - 1 where k = {n % 3};
                                  update account set v = v + 1 where k = {3 + n % 5}""")
            if n % 4 != 0:
                decided.add(str(n))
            if n % 37 == 0:
                second.query("checkpoint")
            if n % 150 == 0:
                enough.set()
            second.query(f"{'commit' if str(n) in decided else 'rollback'} prepared '{n}'")
    except OSError:
        pass
    finally:
        enough.set()


def kills_under_load():
    numbers, decided = itertools.count(1), set()
    with server.Server(PROGRAM, *SMALL) as s, concurrent.futures.ThreadPoolExecutor(6) as pool:
        s.connect().query("""create table account (k int primary key, v int); create index on account (v);
                             insert into account select generate_series(0, 7), 0; create table transfer (n int, k int references account)""")
        for _ in range(3):
            enough = threading.Event()
            clients = [pool.submit(transfer_until_killed, s, numbers, decided, enough) for _ in range(6)]
            enough.wait()
            s.kill()
            for client in clients:
                client.result()
            c = s.start().connect()
            for gid in rows(c, "select gid from pg_prepared_xacts"):
                c.query(f"{'commit' if gid in decided else 'rollback'} prepared '{gid}'")
            assert set(rows(c, "select n from transfer")) == decided
            assert rows(c, "select sum(v), sum(v) filter (where k >= 3) from account") == [f"0 {len(decided)}"]
        verify(s)


def psycopg2_recovers_and_commits():
    with server.Server(PROGRAM, *SMALL) as s:
        c = psycopg2.connect(host=s.host, port=s.port, user="postgres")
        c.tpc_begin(c.xid(42, "global", "branch"))
        c.cursor().execute("create table t as select 7")
        c.tpc_prepare()
        watcher = crash(s)
        c = psycopg2.connect(host=s.host, port=s.port, user="postgres")
        (xid,) = c.tpc_recover()
        assert (*xid, xid.owner, xid.database) == (42, "global", "branch", "postgres", "postgres")
        c.tpc_commit(xid)
        assert rows(watcher, "table t") == ["7"]


tap.run(rows_and_locks_survive, a_foreign_key_holds_a_parent_that_moves, definitions_survive, databases_and_limits, kills_under_load,
        a_moved_transaction_stays_before_the_writer, serializable_reads_survive,
        a_recovered_change_of_a_reused_slot_conflicts, psycopg2_recovers_and_commits)
