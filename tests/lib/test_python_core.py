"""The Python package's core: signals, threads, streams, cached statements and batches.

    tests/lib/test_python_core.py BUILD
"""
import contextlib
import gc
import io
import itertools
import os
import random
import signal
import subprocess
import sys
import threading
import time
import tracemalloc
import weakref
from unittest import mock

from python_package import BUILD, ENGINE, one, raises, run, rustdb

ENDLESS = "select generate_series(1, 1e15::int8) n"
LONG = 15000  # rows: more than are read ahead


class Stop(BaseException):
    pass


def _stop():
    raise Stop


def _await(condition):
    with ENGINE.connect(autocommit=True) as c:
        for _ in range(10000):
            if one(c, f"select count(*) from pg_stat_activity where pid <> pg_backend_pid() and {condition}"):
                return
            time.sleep(0.01)
    os._exit(1)


@contextlib.contextmanager
def _signalled(handler, condition="state = 'active' and backend_type = 'client backend'"):
    signal.signal(signal.SIGUSR1, lambda *_: handler())
    thread = threading.Thread(target=lambda: (_await(condition), os.kill(os.getpid(), signal.SIGUSR1)))
    thread.start()
    try:
        yield
    finally:
        thread.join()


def a_handler_that_raises_cancels_any_call():
    with ENGINE.connect(autocommit=True) as c, ENGINE.connect() as holder:
        c.execute("create table s as select generate_series(1, 60000) n; analyze s")
        holder.execute("select from s where n = 2 for update")
        count = f"select count(*) from ({ENDLESS}) s"
        for call in (lambda: c.execute(count), lambda: c.arrow_stream(count),
                     lambda: c.execute("delete from s where n < %s", [3]),
                     lambda: c.execute("delete from s where n = 1; select pg_sleep(1000)"),
                     lambda: c.execute("select count(*) from s a, s b, s c where a.n + b.n + c.n < 0"),
                     lambda: c.copy(f"copy ({count}) to stdout", io.BytesIO()),
                     lambda: c.cursor().executemany("select pg_sleep(%s)", itertools.repeat([0.001]))):
            with raises(Stop), _signalled(_stop):
                call()
            assert one(c, "select count(*) from s") == 60000


def a_handler_that_returns_cancels_nothing_and_may_use_connections():
    with ENGINE.connect(autocommit=True) as c, ENGINE.connect() as holder:
        for handler, outcome in ((holder.rollback, contextlib.nullcontext()),
                                 (c.rollback, raises(rustdb.ProgrammingError, "middle")),
                                 (c.cancel, raises(rustdb.OperationalError, "cancel")),
                                 (c.close, raises(rustdb.OperationalError, "cancel"))):
            holder.execute("select pg_advisory_xact_lock(1)")
            with outcome, _signalled(handler, "wait_event_type = 'Lock'"):
                assert one(c, "select 1, pg_advisory_xact_lock(1)") == 1
        assert c.closed


def a_long_result_streams_and_outlasts_other_statements():
    for autocommit, parameters in itertools.product((False, True), (None, [1])):
        first = "%s" if parameters else "1"
        with ENGINE.connect(autocommit=autocommit) as c:
            assert c.execute(f"{ENDLESS}, {first}", parameters).fetchmany(LONG)[-1] == (LONG, 1)
            sql = f"select generate_series({first}, {LONG})"
            for between in c.commit, c.rollback, lambda: c.execute(sql, parameters).fetchall():
                cursor = c.execute(sql, parameters)
                assert cursor.fetchone() == (1,)
                between()
                assert cursor.rowcount == LONG and list(cursor) == [(n,) for n in range(2, LONG + 1)]
            for between in rustdb.Cursor.fetchall, lambda _: c.execute("select 1"):
                cursor = c.execute(f"select 1 / (n - {LONG}) from ({sql} n) s", parameters)
                with raises(rustdb.DataError):
                    between(cursor)
                c.rollback()
                with raises(rustdb.DatabaseError):
                    cursor.fetchall()


def changes_are_whole_though_no_row_is_fetched():
    with ENGINE.connect(autocommit=True) as c, ENGINE.connect(autocommit=True) as other:
        c.execute("create table w(n serial)")
        c.execute("select nextval('w_n_seq') from generate_series(1, %s)", [LONG])
        assert one(c, "select lastval()") == LONG
        cursors = [c.execute(f"insert into w select generate_series(1, {LONG}) returning n"),
                   c.execute("insert into w values (0); table w")]
        assert one(other, "select count(*) from w") == LONG + 1
        with raises(rustdb.DataError):
            c.execute("delete from w returning date 'infinity'")
        cursors.append(c.execute("table w"))
        other.execute("set lock_timeout = '100s'; drop table w")
        assert [len(cursor.fetchall()) for cursor in cursors] == [LONG, LONG + 1, LONG + 1]


def a_cached_statement_means_what_a_new_one_would():
    with ENGINE.connect() as c:
        for change, expected in (("create table m as select 1 a", (1,)), ("alter table m add b int", (1, None)),
                                 ("savepoint s; create temp table m as select '01'::text a", ("01",)),
                                 ("rollback to s; create schema x; create table x.m as select 1.0 a, 2", (1, None)),
                                 ("set search_path = x", (1, 2)), ("reset search_path", (1, None))):
            c.execute(change)
            assert [c.execute("select * from m where a = %s", ["01"]).fetchone() for _ in range(3)] == [expected] * 3
        for hours in 0, 0, 1:
            c.execute(f"set time zone {hours}")
            assert one(c, "select extract(epoch from timestamptz '1970-01-01') / %s", 3600) == -hours
        for _ in range(3):
            c.rollback()
            assert one(c, "select timestamptz 'now' = now() and %s", True)
        assert [one(c, "select %s / 2", value) for value in (3, 3.0, 2**40, "5", None)] == [1, 1.5, 2**39, 2, None]
        assert [one(c, f"select %s + {n % 150}", 0) for n in range(300)] == [*range(150)] * 2


def a_cached_statement_follows_the_change_that_it_has_waited_for():
    with ENGINE.connect(autocommit=True) as c, ENGINE.connect() as other:
        c.execute("create table z(v int)")
        assert [one(c, "insert into z values (%s) returning v", "01") for _ in range(2)] == [1, 1]
        other.execute("alter table z alter v type text")
        with _signalled(other.commit, "wait_event_type = 'Lock'"):
            assert one(c, "insert into z values (%s) returning v", "01") == "01"


def executemany_equals_a_loop_of_execute():
    plain, good = "insert into t values (%s, %s)", [(n, [1, 1, None, 2**40, 1, 1.5, "7"][n % 7]) for n in range(30)]
    counter = "create function pg_temp.f() returns int8 stable language sql as 'select count(*) from t';"
    cases = [("", plain, good), ("", plain, [(n, n) for n in range(2100)]),
             *(("", plain, [(1, "1"), (2, "2"), bad, (9, "9")]) for bad in ((1, "1"), (3, "x"), (3,), (3, object()))),
             ("", plain + " on conflict (k) do update set v = t.v + 1", [(1, 1)] * 3),
             ("alter table t alter v type text, add unique (v)", plain,
              [(1, "a"), (2, random.Random(1).randbytes(20000).hex())]),
             ("", plain + " on conflict do nothing", [(1, 1), (1, 2)]),
             ("", "insert into t values (%s, (select count(*) from t))", [[1], [2]]),
             (counter + "alter table t alter v set default pg_temp.f()", "insert into t values (%s)", [[1], [2]]),
             ("alter table t add foreign key (v) references t", plain, [(1, 2), (2, 2)]),
             ("create rule r as on insert to t do instead nothing", plain, good)]

    def outcome(autocommit, setup, work):
        with ENGINE.connect(autocommit=autocommit) as c:
            c.execute("create temp table t(k numeric primary key, v numeric);" + setup)
            c.commit()
            try:
                count = work(c)
            except rustdb.Error as error:
                count = str(error)
            with contextlib.suppress(rustdb.OperationalError):
                c.commit()
            return count, c.execute("table t order by k").fetchall()

    for (setup, sql, sets), autocommit in itertools.product(cases, (False, True)):
        assert (outcome(autocommit, setup, lambda c: c.cursor().executemany(sql, sets).rowcount) ==
                outcome(autocommit, setup, lambda c: sum(c.execute(sql, row).rowcount for row in sets))), (sql, sets)


def a_batch_is_repeated_only_for_an_error_of_its_rows():
    def handler():
        holder.rollback()
        raise rustdb.DataError("of the handler")

    class LetsAnotherThreadRun(int):
        def __int__(self):
            thread = threading.Thread(target=lambda: answers.append(one(c, "select 7")))
            thread.start()
            thread.join()
            return 9

    sql, answers = "insert into b values (%s)", []
    with ENGINE.connect(autocommit=True) as c, ENGINE.connect() as holder:
        c.execute("create table b(n int unique)")
        with raises(rustdb.IntegrityError):
            c.cursor().executemany(sql, [[1], [1], [LetsAnotherThreadRun()]])
        assert answers == [7] and c.execute("table b").fetchall() == [(1,)]
        holder.execute(sql, [3])
        with raises(rustdb.DataError, "of the handler"), _signalled(handler, "wait_event_type = 'Lock'"):
            c.cursor().executemany(sql, [[2], [3]])


def rows_outlast_their_connection():
    for ending in (lambda c: c, contextlib.closing):
        with ending(ENGINE.connect()) as c:
            short, long = (c.execute("select generate_series(1, %s)", [n]) for n in (2, LONG))
        assert c.closed and short.fetchall() == [(1,), (2,)]
        assert len(long.fetchall()) == LONG
        try:
            raise KeyError
        except KeyError:
            with ending(ENGINE.connect()) as c:
                fallback = c.execute("select generate_series(1, %s)", [LONG])
        assert len(fallback.fetchall()) == LONG
        with raises(KeyError), ending(ENGINE.connect()) as c:
            endless = c.execute("select generate_series(1, 1e15::int8)")
            raise KeyError
        with raises(rustdb.InterfaceError, "connection is closed"):
            endless.fetchall()


def unread_rows_wait_in_an_encrypted_file():
    c, count = ENGINE.connect(), 100000
    cursor = c.execute("select n, repeat('secret', 30) from generate_series(1, %s) n", [count])
    rows, descriptors = iter(cursor), set(os.listdir("/proc/self/fd"))
    tracemalloc.start()
    c.close()
    assert tracemalloc.get_traced_memory()[1] < 50 * count
    tracemalloc.stop()
    (spool,) = (found for found in gc.get_objects() if isinstance(found, rustdb.spool.Spool) and found._end > 1e7)
    assert b"secret" not in os.pread(spool._descriptor, spool._end, 0)
    assert cursor.rowcount == count and [n for n, _ in rows] == list(range(1, count + 1))
    del cursor, rows, spool
    assert len(os.listdir("/proc/self/fd")) <= len(descriptors)
    with mock.patch("tempfile.tempdir", "/nonexistent"), ENGINE.connect() as c:
        cursor = c.execute("select generate_series(1, %s)", [LONG])
    assert len(cursor.fetchall()) == LONG


def a_cursor_can_be_subclassed_and_kept_in_its_connection():
    class Scalars(rustdb.Cursor):
        def __iter__(self):
            return (row[0] for row in super().__iter__())

    c = ENGINE.connect()
    cursor = c.kept = Scalars(c).execute("select generate_series(1, 3)")
    cursor.description, cursor.rowcount, cursor.statusmessage = ["a"], 9, "b"
    assert (cursor.fetchone(), cursor.fetchmany(), cursor.fetchall()) == (1, [2], [3])
    assert (cursor.description, cursor.rowcount, cursor.statusmessage) == (["a"], 9, "b")
    assert list(cursor.execute("select 5")) == [5] and cursor.rowcount == 1
    connection = weakref.ref(c)
    del c, cursor
    gc.collect()
    assert connection() is None


def the_iterator_of_executemany_may_use_the_connection():
    with ENGINE.connect() as c:
        c.execute("create temp table t(n int)")
        c.cursor().executemany("insert into t values (%s)", ([one(c, "select count(*) from t")] for _ in range(3)))
        assert c.execute("table t").fetchall() == [(0,), (1,), (2,)]
        rows = c.execute("select generate_series(1, %s)", [LONG])
        assert c.cursor().executemany("insert into t values (%s)", rows).rowcount == LONG
        assert one(c, "select count(distinct cmin::text) from t") < 100
        with raises(rustdb.InterfaceError):
            c.cursor().executemany("insert into t values (%s)", ([n or c.close()] for n in (1, 0)))


def threads_share_a_connection():
    def work():
        c.cursor().executemany("insert into t values (%s)", ([time.sleep(0) or n] for n in range(200)))
        c.execute("select generate_series(1, %s)", [LONG])
        counts.append(sum(1 for _ in c.execute("select generate_series(1, %s)", [LONG])))

    with ENGINE.connect() as c:
        c.execute("create temp table t(n int)")
        counts, threads = [], [threading.Thread(target=work) for _ in range(4)]
        for step, thread in itertools.product(("start", "join"), threads):
            getattr(thread, step)()
        assert counts == [LONG] * 4 and one(c, "select count(*) from t") == 800


def the_interpreter_ends_with_calls_under_way():
    script = ("import threading; from python_package import ENGINE\n"
              f"rows = ENGINE.connect().execute('{ENDLESS}')\n"
              "threading.excepthook = id\n"
              "threading.Thread(target=ENGINE.connect().execute, args=['select pg_sleep(1000)'], daemon=True).start()")
    subprocess.run([sys.executable, "-c", script, BUILD], cwd=os.path.dirname(__file__), check=True, timeout=200)


def a_long_result_keeps_its_count_and_its_settings():
    for parameters in None, [LONG]:
        series = f"generate_series(1, {'%s' if parameters else LONG})"
        with ENGINE.connect() as c:
            c.execute("create temp table counted (n int); set local timezone = 'Asia/Tokyo'")
            with c.execute(f"insert into counted select {series} returning n", parameters) as inserted:
                inserted.fetchmany(LONG - 3000)
            unread = c.execute(f"select {series}", parameters)
            zoned = c.execute(f"select timestamptz '2020-01-01 20:00Z', interval '1 day' from {series}", parameters)
            c.commit()
            c.execute("set datestyle = sql; set intervalstyle = iso_8601")
            unread.close()
            assert inserted.rowcount == unread.rowcount == LONG
            assert {(at.day, span.days) for at, span in zoned} == {(2, 1)}


def level_0_3_reads_all_rows_and_commits_each():
    with ENGINE.connect(autocommit=True) as c, ENGINE.connect() as other:
        c.execute(f"set compatibility_level = '0.3'; create table whole as select generate_series(1, {LONG}) n")
        with raises(rustdb.DataError):
            c.execute(f"select 1 / (n - {LONG}) from whole")
        c.cursor().executemany("insert into whole values (%s)", [(0,), (0,)])
        assert one(c, "select count(distinct xmin::text) from whole where n = 0") == 2
        cursor = c.execute("table whole")
        other.execute("lock whole nowait")
        c.execute("discard all")
        assert len(cursor.fetchall()) == LONG + 2


run(a_handler_that_raises_cancels_any_call, a_handler_that_returns_cancels_nothing_and_may_use_connections,
    a_long_result_streams_and_outlasts_other_statements, changes_are_whole_though_no_row_is_fetched,
    a_cached_statement_means_what_a_new_one_would, a_cached_statement_follows_the_change_that_it_has_waited_for,
    executemany_equals_a_loop_of_execute, the_iterator_of_executemany_may_use_the_connection,
    a_batch_is_repeated_only_for_an_error_of_its_rows, rows_outlast_their_connection,
    a_cursor_can_be_subclassed_and_kept_in_its_connection, threads_share_a_connection,
    the_interpreter_ends_with_calls_under_way, a_long_result_keeps_its_count_and_its_settings,
    level_0_3_reads_all_rows_and_commits_each, unread_rows_wait_in_an_encrypted_file)
