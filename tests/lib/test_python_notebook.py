"""What a notebook needs of the Python package: failures that cost nothing, frames by name, and ordinary values.

    tests/lib/test_python_notebook.py BUILD

`make clients` has the libraries that most of the cases need.
"""
import signal
import threading
from unittest import mock

from python_package import ENGINE, one, optional, raises, run, rustdb


def read(c, sql):
    return rustdb.analysis.read(c._session, sql, None).stream


def a_failure_undoes_only_its_own_call():
    with ENGINE.connect() as c:
        with raises(rustdb.ProgrammingError, "shpo"):
            read(c, "select shpo")
        assert not c.in_transaction
        c.load("sale", read(c, "select 1 n"), schema="pg_temp")
        c.execute("savepoint mine; insert into sale values (2)")
        for sql in ("select shpo from sale", "insert into sale values (3); select 1 / 0", "select '24:00'::time",
                    "selec"):
            with raises(rustdb.DatabaseError):
                read(c, sql)
        for table, sql in ("sale", "select 1.5 n"), ("sale", "select 1 other"), ("pg_catalog", "select 1 xmin"):
            with raises(rustdb.DatabaseError):
                c.load(table, read(c, sql))
        assert one(c, "select sum(n) from sale") == 3
        c.execute("rollback to mine")
        assert one(c, "select sum(n) from sale") == 1
        with raises(rustdb.ProgrammingError):
            c.execute("select shpo")
        with raises(rustdb.DatabaseError, "aborted"):
            read(c, "select 1")
        c.rollback()


def an_interrupt_undoes_only_its_own_call():
    signal.signal(signal.SIGALRM, signal.default_int_handler)
    with ENGINE.connect() as c:
        c.execute("create temp table t as select 1 n")
        with raises(KeyboardInterrupt):
            signal.setitimer(signal.ITIMER_REAL, 1)
            read(c, "select pg_sleep(600)::text")
        assert one(c, "table t") == 1


def a_text_may_still_control_its_transaction():
    with ENGINE.connect() as c:
        c.execute("begin")
        read(c, "/* first */ SET TRANSACTION ISOLATION LEVEL serializable; select 1")
        read(c, "savepoint a; select 1")
        c.execute("rollback to a")
        read(c, "commit; begin; select 1")
        with raises(rustdb.ProgrammingError):
            read(c, "select case when true then '; commit' end, shpo -- ; commit")
        assert one(c, "select 1") == 1


def a_failure_undoes_nothing_of_another_thread():
    def insert():
        for _ in range(300):
            c.execute("insert into t values (1)")

    with ENGINE.connect() as c:
        c.execute("create temp table t (n int)")
        writer = threading.Thread(target=insert)
        writer.start()
        while writer.is_alive():
            with raises(rustdb.DataError):
                read(c, "select 1 / (random() * 0)::int from pg_sleep(0.001)")
        assert one(c, "select count(*) from t") == 300


def a_load_replaces_a_table_where_it_lies():
    for autocommit in False, True:
        with ENGINE.connect(autocommit=autocommit) as c:
            c.execute("create temp table t as select 1 n")
            assert c.load("t", read(c, "select 'a' s"), replace=True) == 1
            with raises(rustdb.DatabaseError, "xmin"):
                c.load("t", read(c, "select 1 xmin"), replace=True)
            c.execute("create temp view v as table t")
            with raises(rustdb.DatabaseError, "depend"):
                c.load("t", read(c, "select 2 n"), replace=True)
            c.load("new", read(c, "select 2 n"), schema="pg_temp", replace=True)
            assert c.execute("select * from pg_temp.t, new").fetchall() == [("a", 2)]
            assert c.in_transaction != autocommit


def a_query_names_frames_in_variables():
    pa, pd, pl = optional("pyarrow"), optional("pandas"), optional("polars")
    Sale, shop = pd.DataFrame({"id": [1, 1, 2], "n": [9, 4, 5]}), pl.DataFrame({"id": [1], "name": ["a"]})
    pg_am = extra = pa.table({"more": [100]})
    sql = "select name, sum(n) + more from Sale join shop using (id), extra where n > %s group by name, more"
    for autocommit in False, True:
        with ENGINE.connect(autocommit=autocommit) as c:
            assert c.pl(sql, [0]).rows() == [("a", 100 + Sale["n"][:2].sum())]
            assert list(c.df("select * from extra a, extra b").iloc[0]) == [extra["more"][0].as_py()] * 2
            assert list(c.df("table pg_am").columns) != pg_am.column_names
            for typo in "select shpo from shop", "table sql", "table public.shop", "select * from shop, slae":
                with raises(rustdb.ProgrammingError, "does not exist"):
                    c.df(typo)
            assert one(c, "select count(*) from pg_class where relnamespace = pg_my_temp_schema()") == 0
            c.register("kept", shop)
            c.register("kept", Sale)
            assert one(c, "select sum(n) from kept") == 18 and c.in_transaction != autocommit


def an_earlier_level_names_no_frames():
    with ENGINE.connect() as c, mock.patch.object(rustdb.variables, "is_frame", return_value=True):
        scope = {"sale": read(c, "select 1 n")}
        c.execute("set compatibility_level = '0.5'")
        with raises(rustdb.ProgrammingError, "does not exist"):
            rustdb.analysis.read(c._session, "table sale", None, scope)
        c.rollback()
        assert list(rustdb.analysis.read(c._session, "table sale", None, scope).types) == ["n"]


def at_an_earlier_level_a_failure_aborts_the_transaction():
    with ENGINE.connect() as c:
        c.execute("set compatibility_level = '0.5'; create temp table sale (n int)")
        c.commit()
        frame = read(c, "select 1 other")
        for call in lambda: read(c, "select shpo"), lambda: c.load("sale", frame):
            c.execute("insert into sale values (1)")
            with raises(rustdb.ProgrammingError):
                call()
            with raises(rustdb.DatabaseError):
                c.commit()
            assert one(c, "select count(*) from sale") == 0


def no_time_is_changed():
    with ENGINE.connect(autocommit=True) as c:
        for kind in "date", "timestamp", "timestamptz", "interval":
            with raises(rustdb.DataError, "infinity"):
                read(c, f"select 'infinity'::{kind}")
        pa = optional("pyarrow")
        with raises(rustdb.DataError, "nanoseconds"):
            c.load("t", pa.table({"at": pa.array([1], pa.timestamp("ns"))}), schema="pg_temp")
        assert one(c, "select to_regclass('pg_temp.t')") is None


def money_and_vectors_are_numbers_on_request():
    optional("pandas"), optional("polars")
    sql = "values ('-1234567.25'::money, '[1,-2.5e-8]'::vector, '[0.5]'::halfvec, '$1'), (null, null, null, null)"
    with ENGINE.connect() as c:
        c.execute("create extension vector")
        assert c.pl(sql).row(0) == tuple(c.df(sql).iloc[0]) == ("-$1,234,567.25", "[1,-2.5e-08]", "[0.5]", "$1")
        for price, vector, half, text in c.pl(sql, numbers=True).row(0), c.df(sql, numbers=True).iloc[0]:
            assert (price, list(half), text) == (-1234567.25, [0.5], "$1") and abs(vector[1] + 2.5e-8) < 1e-14
        assert c.pl(sql, numbers=True).row(1) == (None,) * 4 and c.df(sql, numbers=True).iloc[1].isna().all()
        c.rollback()


run(a_failure_undoes_only_its_own_call, an_interrupt_undoes_only_its_own_call, a_text_may_still_control_its_transaction,
    a_failure_undoes_nothing_of_another_thread, a_load_replaces_a_table_where_it_lies,
    a_query_names_frames_in_variables, an_earlier_level_names_no_frames,
    at_an_earlier_level_a_failure_aborts_the_transaction, no_time_is_changed,
    money_and_vectors_are_numbers_on_request)
