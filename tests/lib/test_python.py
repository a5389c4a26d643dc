"""The Python package, from its source, on the library and the program of a build.

    tests/lib/test_python.py BUILD
"""
import datetime
import decimal
import io
import locale
import math
import os
import signal
import subprocess
import sys
import threading
import time
import uuid

from python_package import BUILD, ENGINE, FOLDER, one, optional, raises, run, rustdb, tap


def values_come_back_as_they_went():
    zone = datetime.timezone(datetime.timedelta(hours=5, minutes=45))
    values = [True, False, 0, -2**31, 2**31, -2**63, 2**63, 0.1, 1e300, -math.inf, decimal.Decimal("-1.500"), "",
              "NULL", "a,\"b\\ {c}' %s $1 \n\U0001f600", b"", bytes(range(256)), uuid.uuid4(), datetime.date.min,
              datetime.datetime.max, datetime.datetime(1900, 1, 1, 0, 0, 0, 5, zone), datetime.time(1, 2, 3, 400),
              datetime.time(1, 2, tzinfo=zone), datetime.timedelta(microseconds=-1), datetime.timedelta(400, 86399, 10)]
    with ENGINE.connect() as c:
        c.execute("set timezone = 'Europe/Amsterdam'")
        for _ in range(2):
            for value in values:
                back = one(c, "select %s", value)
                assert back == value and isinstance(back, (type(value), decimal.Decimal)), (value, back)
                cast = "::text[]" if isinstance(value, str) else ""
                array = [[value, None], [None, value]]
                assert one(c, f"select %s{cast}", array) == array, value
            c.execute("set bytea_output = escape")
        assert math.isnan(one(c, "select %s", math.nan)) and one(c, "select %s::int", None) is None
        assert one(c, "select %s::jsonb", {"a": [1, None]}) == {"a": [1, None]}
        assert one(c, "select '[0:1]={1,2}'::int[]") == [1, 2] and one(c, "select %s::int[]", []) == []
        assert one(c, "select interval '-1 year 2 mons -3 days 4:00'") == datetime.timedelta(-303, 4 * 3600)
        assert one(c, "select point(1, 2)") == "(1,2)"
        for sql in "select date 'infinity'", "select date '1-1-1 BC'", "select time '24:00'":
            with raises(rustdb.DataError, "cast its column to text"):
                one(c, sql)
            c.rollback()


def chunks_with_filters_nulls_and_constants_are_read_whole():
    with ENGINE.connect() as c:
        c.execute("create temp table t as select n, nullif(n % 3, 0)::int8 m, nullif(n % 5, 0)::text s"
                  " from generate_series(1, 5000) n")
        cursor = c.execute("select n, m, s, 7, null::int, n / 2::float8, m = 1 from t where n %% 7 <> %s", [0])
        assert [column.name for column in cursor.description[:3]] == ["n", "m", "s"]
        assert cursor.description[0].type_code == rustdb.NUMBER != cursor.description[2].type_code
        rows = [cursor.fetchone(), *cursor.fetchmany(3), *cursor.fetchall()]
        assert cursor.fetchone() is None and cursor.rowcount == len(rows)
        assert rows == [(n, n % 3 or None, str(n % 5) if n % 5 else None, 7, None, n / 2, n % 3 == 1 if n % 3 else None)
                        for n in range(1, 5001) if n % 7]


def a_list_is_an_array_or_json_or_a_vector_as_its_place_needs():
    with ENGINE.connect() as c:
        c.execute("create extension vector; create temp table t(j jsonb, a int[], v vector, h halfvec)")
        for value in [], [1, 2], ["a"], [1, "a", None], [{"k": [1.5]}], [[1], [2, 3]]:
            row = c.execute("insert into t values (%s, %s, %s, %s) returning *", [value, [1], [0.5], [2]]).fetchone()
            assert row == (value, [1], "[0.5]", "[2]") and one(c, "select %s::json", value) == value
        assert one(c, "select (v <-> %s) + (h <-> %s) from t", [1.5], [4]) == 3
        assert one(c, "select %s::jsonb - %s::text[]", {"a": 1, "b": 2}, ["a"]) == {"b": 2}
        with raises(rustdb.ProgrammingError, "integer[]"):
            one(c, "select 1 + %s", [1])
        c.rollback()


def values_of_numpy_and_paths_are_parameters():
    np = optional("numpy")
    path = FOLDER / "it's 100% $$ ü.csv"
    path.write_text("name;n\na;1\nb;2\n")
    with ENGINE.connect() as c:
        for value, back in ((np.bool_(True), True), (np.uint64(2**64 - 1), 2**64 - 1), (np.float32(0.5), 0.5),
                            (np.str_("a"), "a"), (np.eye(2, dtype="i1"), [[1, 0], [0, 1]]), (np.array(3), 3),
                            (np.datetime64("NaT", "s"), None),
                            (np.timedelta64(10**9, "ns"), datetime.timedelta(seconds=1)),
                            (np.array(["2020-01-02", "NaT"], "M8[ns]"), [datetime.datetime(2020, 1, 2), None]),
                            (path, str(path))):
            assert one(c, "select %s", value) == back, value
        assert one(c, "select %s::jsonb", {"a": np.arange(2), "b": np.int8(1)}) == {"a": [0, 1], "b": 1}
        with raises(rustdb.DataError, "nanoseconds"):
            one(c, "select %s", np.datetime64(1, "ns"))
        assert one(c, "select count(*) from read_csv(%s)", str(path)) == 2
        assert one(c, "select %s || name || '{0}' from READ_CSV (%s, %s) where n > %s",
                   ">", path, {"header": True}, 1) == ">b{0}"


def a_result_may_have_no_columns_and_ends_with_its_cursor():
    with ENGINE.connect() as c:
        assert c.execute("select").fetchall() == [()] and c.execute("select where %s", [False]).fetchall() == []
        cursor = c.execute("select 1 as n")
    cursor.close()
    with raises(rustdb.InterfaceError):
        cursor.fetchone()
    assert (cursor.rowcount, cursor.statusmessage, cursor.description[0].name) == (1, "SELECT 1", "n")
    assert [row for row in ENGINE.connect().execute("select 1")] == [(1,)]


def wrong_parameters_are_refused_before_the_statement_runs():
    with ENGINE.connect(autocommit=True) as c:
        assert c.execute("select %(a)s + %(a)s, '{%%}'", {"a": 2, "b": object()}).fetchone() == (4, "{%}")
        for sql, parameters in (("select %s", []), ("select 1", [1]), ("select %s", "a"), ("select %d", [1]),
                                ("select %(a)s", [1]), ("select %s", {}), ("select %s", [object()]),
                                ("select %s", [[1, "a"]]), ("select 1\0 where false", None), ("select %s, %", [1])):
            with raises(rustdb.ProgrammingError):
                c.execute(sql, parameters)
        with raises(rustdb.DataError):
            c.execute("select %s", ["a\0b"])


def transactions_errors_and_changed_tables():
    with ENGINE.connect() as a, ENGINE.connect(autocommit=True) as b:
        a.execute("create table k(id int primary key, v int); do $$ begin raise notice 'made'; end $$")
        assert list(a.notices) == ["NOTICE:  made"]
        a.commit()
        assert a.cursor().executemany("insert into k values (%s, %s)", [(1, "1"), (2, None)]).rowcount == 2
        assert one(b, "select count(*) from k") == 0
        a.commit()
        a.execute("insert into k values (3)")
        try:
            a.execute("insert into k values (%s)", [1])
        except rustdb.IntegrityError as error:
            assert (error.sqlstate, error.constraint_name) == ("23505", "k_pkey")
        with raises(rustdb.OperationalError, "rolled back"):
            a.commit()
        assert one(b, "select count(*) from k") == 2
        for turn, text in (("int", "01"), ("text", "01"), ("numeric", "1.5")):
            b.execute(f"alter table k alter v type {turn} using null")
            assert str(one(a, "update k set v = %s where id = 1 returning v", text)) == ("1" if turn == "int" else text)
            a.commit()
        with raises(rustdb.ProgrammingError, "no rows"):
            a.execute("delete from k").fetchall()
    with raises(rustdb.InterfaceError):
        a.cursor()


def a_parameter_may_have_a_composite_type():
    with ENGINE.connect() as c:
        c.execute("create type pair as (n int, t text); create domain small as int check (value < 5);"
                  "create table t(p pair, ps pair[], s small[])")
        row = '(1,"a b")', '{"(2,c)"}', "{4}"
        c.execute("insert into t values (%s, %s, %s)", row)
        c.executemany("insert into t values (%s, %s, %s)", [row] * 2)
        c.load("t", rustdb.frames.read(c._session, "table t", None, "pandas"))
        found = c.execute("select (p).t, ps[1].n, s[1] from t where p = %s::pair", row[:1])
        assert found.fetchall() == [("a b", 2, 4)] * 6
        with raises(rustdb.IntegrityError):
            c.execute("insert into t(s) values (%s)", ["{5}"])
        c.rollback()


def the_names_of_other_drivers_work():
    assert subprocess.check_output([rustdb.native.PROGRAM, "--version"], text=True).split()[1] == rustdb.__version__
    with ENGINE.connect(autocommit=True) as c:
        c.execute("create temp table t(n int primary key)")
        assert c.executemany("insert into t values (%s)", [[1], [2]]).rowcount == 2
        try:
            c.execute("insert into t values (1)")
        except rustdb.IntegrityError as error:
            diag = error.diag
        assert (diag.sqlstate, diag.constraint_name, diag.message_hint) == ("23505", "t_pkey", None)


def a_directory_is_shared_in_the_process_and_free_afterwards():
    with rustdb.connect(FOLDER / "d", settings={"work_mem": "5MB"}) as a:
        a.execute("create table t as select 1")
    shell = [BUILD / "rustdb", "shell", "--data", FOLDER / "d", "-Atc", "table t"]
    assert subprocess.check_output(shell, timeout=100) == b"1\n"
    with raises(ZeroDivisionError), rustdb.connect(FOLDER / "d") as a, rustdb.connect(f"{FOLDER}/./d") as b:
        b.execute("delete from t")
        with raises(rustdb.ProgrammingError, "other settings"):
            rustdb.connect(FOLDER / "d", settings={"work_mem": "6MB"})
        if os.fork() == 0:
            os._exit(0 if a.closed else 1)
        assert os.wait()[1] == 0
        raise ZeroDivisionError
    assert one(rustdb.connect(FOLDER / "d"), "table t") == 1 and not rustdb.engine.by_path
    with raises(rustdb.OperationalError):
        rustdb.connect(FOLDER / "none", must_exist=True)


def the_locale_of_the_program_changes_no_answer():
    made = subprocess.run(f"localedef -f ISO-8859-9 -i tr_TR {FOLDER}/xx_TR", shell=True, capture_output=True)
    if made.returncode != 0:
        raise tap.Skip("the package locales is missing")
    as_text = "to_char(1.5::float8, '0.9')"

    def answers():
        with rustdb.connect() as c:
            c.execute("set time zone 5.5; set random_page_cost = 1.5; set extra_float_digits = 0;"
                      f"create table t (f float8, n numeric check ({as_text} <> ''), at time)"
                      " with (autovacuum_analyze_scale_factor = 0.5)")
            c.copy("copy t from stdin", io.BytesIO(b"0.5\t0.25\t1:02:03.1234567\n"))
            c.cursor().executemany("insert into t values (%s, %s, %s)", [[1.5, 2.5, "1:02:03.7654321"]] * 2)
            c.copy("copy t to stdout", out := io.BytesIO())
            found = [out.getvalue(), c.arrow_stream("select point(f, f) from t")]
            c.execute("insert into t select n / 8.0 from generate_series(1, 30000) n; analyze t;"
                      "set parallel_setup_cost = 0; set parallel_tuple_cost = 0; set min_parallel_table_scan_size = 0")
            return found + [c.execute(sql).fetchall() for sql in (
                "show timezone", "show cpu_tuple_cost", f"select {as_text}, point(0.5, 1)",
                "explain (format json) select", "select sum(f::numeric) from t", "select f::numeric from t order by f")]

    expected, before = answers(), locale.setlocale(locale.LC_ALL)
    os.environ["LOCPATH"] = str(FOLDER)
    try:
        locale.setlocale(locale.LC_ALL, "xx_TR")
        assert answers() == expected and locale.str(1.5) == "1,5"
        seen = []
        before_alarm = signal.signal(signal.SIGALRM, lambda *_: seen.append(locale.str(1.5)))
        with ENGINE.connect() as c:
            signal.setitimer(signal.ITIMER_REAL, 0.05)
            c.execute("select pg_sleep(0.3)")
        signal.signal(signal.SIGALRM, before_alarm)
        assert seen == ["1,5"]
    finally:
        del os.environ["LOCPATH"]
        locale.setlocale(locale.LC_ALL, before)


def a_forked_child_holds_no_lock():
    """The directory's user ends without closing it, while its own child waits for the end of a pipe."""
    script = ("import os; from python_package import rustdb, TOP\n"
              f"c = rustdb.connect({str(FOLDER / 'f')!r}); TOP.cleanup()\n"
              "if os.fork() == 0: os.write(1, b'x'); os.read(0, 1)\nos._exit(0)")
    with subprocess.Popen([sys.executable, "-c", script, BUILD], cwd=os.path.dirname(__file__), stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as user:
        assert user.stdout.read(1) == b"x" and user.wait(100) == 0
        rustdb.connect(FOLDER / "f", must_exist=True).close()


def copy_notifications_and_cancel():
    with ENGINE.connect(autocommit=True) as c, ENGINE.connect(autocommit=True) as other:
        c.execute("create temp table t(n int); listen here")
        lines, out = b"".join(b"%d\n" % n for n in range(20000)), io.BytesIO()
        assert c.copy("copy t from stdin", io.BytesIO(lines)) == 20000
        with raises(rustdb.DataError):
            c.copy("copy t from stdin", io.BytesIO(lines + b"x\n"))
        with raises(rustdb.NotSupportedError):
            c.execute("copy t from stdin")
        assert c.copy("copy t to stdout", out) == 20000 and out.getvalue() == lines
        assert c.next_notification(0) is None
        other.execute("notify here, 'now'")
        assert c.next_notification(60)[:2] == ("here", "now")
        for end in c.cancel, c.close:
            def end_the_sleep():
                while not one(other, "select count(*) from pg_stat_activity where wait_event = 'PgSleep'"):
                    time.sleep(0.01)
                end()
            thread = threading.Thread(target=end_the_sleep, daemon=True)
            thread.start()
            with raises(rustdb.OperationalError, "cancel"):
                c.execute("select pg_sleep(100)")
            thread.join(100)


def arrow_streams_end_or_fail():
    with ENGINE.connect(autocommit=True) as c:
        stream = c.arrow_stream("select %s || n as title from generate_series(1, 3) n", ["row"])
        assert b"title" in stream and b"row1row2row3" in stream and stream.endswith(b"\xff" * 4 + bytes(4))
        with raises(rustdb.DataError, "division"):
            c.arrow_stream("select 1 / (9000 - n) from generate_series(1, 9000) n")
        with raises(rustdb.NotSupportedError):
            c.arrow_stream("set work_mem = '1MB'")
        assert one(c, "select 1") == 1


def pyarrow_reads_the_rows_that_a_cursor_gives():
    optional("pyarrow")
    sql = ("select n, nullif(n %% 3, 0) m, repeat('x', n %% 40) s, date '2000-01-01' + n d, (n / 8.0)::numeric(12, 3) q"
           " from generate_series(1, %s) n where n %% 11 <> 0")
    with ENGINE.connect() as c:
        for count in 0, 150000:
            table = c.arrow(sql, [count])
            table.validate(full=True)
            assert [tuple(row.values()) for row in table.to_pylist()] == c.execute(sql, [count]).fetchall()


def sqlalchemy_maps_and_reflects():
    sa, orm = optional("sqlalchemy"), optional("sqlalchemy.orm")
    pg = optional("sqlalchemy.dialects.postgresql")
    sa.dialects.registry.register("rustdb", "rustdb.sqlalchemy", "Dialect")
    row = {"name": "100%", "price": decimal.Decimal("1.50"), "weight": 0.5, "more": {"a": ["b"]}, "tags": ["x", "y z"],
           "size": "big", "key": uuid.uuid4(), "photo": b"\0", "lasts": datetime.timedelta(2)}
    types = [sa.String(9), sa.Numeric(5, 2), sa.Float, pg.JSONB, pg.ARRAY(sa.Text), sa.Enum("big", name="size"),
             pg.UUID(as_uuid=True), sa.LargeBinary, sa.Interval]
    columns = {"id": sa.Column(sa.Integer, primary_key=True), **dict(zip(row, map(sa.Column, types)))}
    item = type("Item", (orm.declarative_base(),), {"__tablename__": "item", **columns})
    engine = sa.create_engine("rustdb://?work_mem=3MB", isolation_level="SERIALIZABLE", pool_pre_ping=True)
    item.metadata.create_all(engine)
    with orm.Session(engine) as session:
        session.add_all([item(**row), item(**row)])
        session.commit()
        found = session.query(item).filter(item.more["a"][0].astext == "b", item.size == "big").limit(1).one()
        assert {name: getattr(found, name) for name in row} == row
        assert session.execute(sa.text("show transaction_isolation")).scalar() == "serializable"
        with engine.connect() as second:
            assert [column["name"] for column in sa.inspect(second).get_columns("item")] == ["id", *row]
            assert second.execute(sa.text("show work_mem")).scalar() == "3MB"
        session.add(item(id=1))
        session.expunge(found)
        with raises(sa.exc.IntegrityError):
            session.commit()
    with engine.connect().execution_options(stream_results=True) as c:
        assert c.execute(sa.text("select generate_series(1, 1e15::int8)")).first() == (1,)
        c.exec_driver_sql("set timezone = 'Europe/Berlin'")
        twice = datetime.datetime(2024, 10, 27, 0, 30, tzinfo=datetime.timezone.utc)  # Berlin's clocks repeat it.
        own = type("Own", (sa.DateTime,), {"bind_processor": lambda *_: lambda _: twice})
        for kind, value, wanted in [(sa.DateTime, twice, twice), (sa.Date, twice, twice), (own, 0, twice),
                                    (sa.Time, twice.timetz(), twice.timetz())]:
            assert c.scalar(sa.select(sa.literal(value, kind))) == wanted, kind
        for kind in sa.Date, sa.DateTime(timezone=True), sa.Time:
            assert c.scalar(sa.select(sa.bindparam("a (b)", None, kind).is_(None))), kind
    with engine.connect().execution_options(postgresql_readonly=True, postgresql_deferrable=True) as c:
        assert c.scalar(sa.text("show transaction_deferrable")) == "on"
        with raises(sa.exc.InternalError, "read-only"):
            c.exec_driver_sql("delete from item")
    with engine.connect() as c, engine.connect() as second:
        assert {each.scalar(sa.text("show transaction_read_only")) for each in (c, second)} == {"off"}
    with sa.create_engine("rustdb://", paramstyle="format").connect() as c:
        assert c.scalar(sa.select(sa.literal(1))) == 1
    if hasattr(pg, "CITEXT"):
        with engine.begin() as c:
            c.exec_driver_sql("create extension citext")
            assert c.scalar(sa.select(sa.literal_column("'A'::citext", pg.CITEXT) == "a"))
        with raises(sa.exc.DataError), engine.connect() as c:
            try:
                c.exec_driver_sql("select 1 / 0")
            finally:
                c.commit()


def a_server_has_a_password_and_copies_its_databases():
    psycopg2 = optional("psycopg2")
    with rustdb.start(settings={"enable_seqscan": False}) as server:
        with raises(psycopg2.OperationalError, "password"):
            psycopg2.connect(server.url.replace(server.password, "wrong"))
        template = server.create_database('a "b"/?%')
        template.execute("create table t as select 1")
        with template.copy() as copy:
            cursor = psycopg2.connect(copy.url).cursor()
            cursor.execute("delete from t; show enable_seqscan")
            assert cursor.fetchone() == ("off",)
        assert template.execute("table t") == [[1]]
        with raises(rustdb.ProgrammingError, "does not exist"):
            copy.execute("table t")
        (row,) = server.execute("select 1.000000000000000001, 1.50, array[1e23::float8], '[1e400]'::json")
        assert list(map(repr, row)) == ["Decimal('1.000000000000000001')", "1.5", "[1e+23]", "[Decimal('1E+400')]"]
        with raises(rustdb.DataError, "division"):
            server.execute("select 1 / (90000 - n) from generate_series(1, 90000) n")
    assert not os.path.exists(f"/proc/{server.pid}")
    with raises(rustdb.OperationalError, "no_such"):
        rustdb.start(settings={"no_such": 1})


def a_server_branches_from_a_directory():
    with rustdb.connect(FOLDER / "base") as c:
        c.execute("create table t as select 1 as n; alter role postgres password 'of the base'")
    for _ in range(2):
        with rustdb.start(base=FOLDER / "base") as branch:
            assert branch.database("postgres").execute("update t set n = n + 1 returning n") == [[2]]


run(values_come_back_as_they_went, a_server_branches_from_a_directory, the_names_of_other_drivers_work,
    a_parameter_may_have_a_composite_type,
    chunks_with_filters_nulls_and_constants_are_read_whole,
    a_list_is_an_array_or_json_or_a_vector_as_its_place_needs, values_of_numpy_and_paths_are_parameters,
    a_result_may_have_no_columns_and_ends_with_its_cursor, wrong_parameters_are_refused_before_the_statement_runs,
    transactions_errors_and_changed_tables, a_directory_is_shared_in_the_process_and_free_afterwards,
    a_forked_child_holds_no_lock, copy_notifications_and_cancel, arrow_streams_end_or_fail,
    pyarrow_reads_the_rows_that_a_cursor_gives, sqlalchemy_maps_and_reflects,
    a_server_has_a_password_and_copies_its_databases, the_locale_of_the_program_changes_no_answer)
