"""Frames in and out of the Python package. `make clients` has the libraries that most of the cases need.

    tests/lib/test_python_frames.py BUILD
"""
import datetime
import math
import uuid
from decimal import Decimal
from unittest import mock

from python_package import ENGINE, FOLDER, one, optional, raises, run, rustdb


def a_result_loads_as_it_came():
    sql = ("select n, n::int2 s, n::oid o, n > 9 b, n / 4::real f, repeat('ü', n % 20) t, int4send(n) y,"
           " date '1960-01-01' + n d, time '1:00' + n * interval '1 s' m, to_timestamp(n) z, n * interval '1:00' i,"
           " n * interval '1 mon' months, -n / 7.0 q, -n::numeric whole, -n * 1e50 wide, n::numeric(9, 2) fixed,"
           " array[n * 0.5, null] a from generate_series(1, 5000) g, nullif(g, g / 9 * 9) n")
    with ENGINE.connect() as c:
        assert c.load("t", rustdb.frames.read(c._session, sql, None, "pandas"), schema="pg_temp") == 5000
        assert c.execute("table t").fetchall() == c.execute(sql).fetchall()


def numbers_are_exact_or_refused():
    optional("pandas"), optional("polars")
    sql = "select unnest(%s::numeric[]) n"
    with ENGINE.connect() as c:
        for texts in ["9.50", "-10.255", None], ["1e30", "-1e-7"], ["1"] * 70000 + ["0.5"], ["1." + "0" * 90], []:
            numbers = [text and Decimal(text) for text in texts]
            assert c.arrow(sql, [texts])["n"].to_pylist() == numbers == c.polars(sql, [texts])["n"].to_list()
        assert c.polars(sql, [["9e17"] * 20])["n"].sum() == 18 * 10**18
        assert (c.pandas(sql, [["9.50", "10.25"]])["n"] * 2).sum() == 39.5
        assert c.polars("select -1.25::numeric(60, 2), (-0.05)::numeric(60, 3)").row(0) == (-1.25, Decimal("-0.05"))
        for texts in ["-Infinity", "-0.001"], ["1e100", "0", "12.5"]:
            assert c.polars(sql, [texts])["n"].to_list() == list(map(float, texts))
            with raises(rustdb.DataError, '"n"'):
                c.arrow(sql, [[*texts, "9007199254740993"]])
        assert math.isnan(c.polars(sql, [["NaN"]]).item())
        keys = "values (12345678901234567891::numeric(20)), (12345678901234567892::numeric(20))"
        assert c.df(keys)["column1"].nunique() == 2 == c.pl(keys)["column1"].n_unique()
        assert optional("pyarrow.ipc").open_stream(c.arrow_stream(sql, [["1.5"]])).read_all()[0][0].as_py() == "1.5"


def names_are_distinct_and_intervals_are_durations():
    optional("pandas"), optional("polars")
    with ENGINE.connect() as c:
        for read in c.pandas, c.polars:
            assert list(read("select 1 a, 'x' a, 3 a_1").columns) == ["a", "a_2", "a_1"]
            assert read("select interval '1 day -90 s' i")["i"].mean() == datetime.timedelta(1, -90)
        assert c.pandas("select interval '1 mon' i")["i"][0].months == 1
        assert c.df("select interval '1 mon' i")["i"][0].months == 1
        for read in c.polars, c.pl:
            with raises(rustdb.DataError, "months"):
                read("select interval '1 mon'")


def every_layout_loads_from_any_offset():
    pa = optional("pyarrow")
    now, texts = datetime.datetime(1969, 2, 3, 4, 5, 6), ["a", 'a "long" \\ text, with ü']
    kinds = [(pa.bool_(), [True, False]), (pa.int8(), [-128, 1]), (pa.uint8(), [255, 1]), (pa.uint64(), [2**64 - 1, 1]),
             (pa.float32(), [0.5, math.inf]), (pa.decimal128(30, 2), [Decimal("-0.01"), Decimal("1e20")]),
             (pa.large_string(), texts), (pa.string_view(), texts), (pa.dictionary(pa.int8(), pa.string()), texts),
             (pa.binary(2), [b"\0a", b"bc"]), (pa.date64(), [now.date()] * 2), (pa.time32("s"), [now.time()] * 2),
             (pa.timestamp("ns"), [now] * 2), (pa.timestamp("s", "Asia/Tokyo"), [now.astimezone()] * 2),
             (pa.duration("ms"), [datetime.timedelta(-1, 5)] * 2), (pa.list_(pa.string()), [texts, [None]]),
             (pa.list_(pa.int32(), 2), [[1, 2], [3, None]]), (pa.null(), [None] * 2),
             (pa.uuid(), [uuid.uuid4().bytes] * 2)]
    whole = pa.table({str(kind): pa.array([*values, None] * 9, kind) for kind, values in kinds})
    table = pa.concat_tables([whole.slice(11, 7), whole.slice(0, 0), whole])
    with ENGINE.connect() as c:
        assert c.load('a "%s"', table, schema="pg_temp") == 34
        assert c.execute('table "a ""%s"""').fetchall() == [tuple(row.values()) for row in table.to_pylist()]


def columns_go_by_name_into_the_types_of_a_table():
    pd, pl = optional("pandas"), optional("polars")
    with ENGINE.connect() as c:
        c.execute("create extension vector; create type size as enum ('big');"
                  "create table t(id serial, n int, s size, v vector(2), j jsonb, k text)")
        data = {"k": ["a", "b"], "j": [[1], []], "v": [[1.0, 2.0], None], "s": ["big", None], "n": [2.0, None]}
        for frame in (pd.DataFrame(data, index=[7, 3]), pd.DataFrame(data).astype({"s": "category"}).set_index("k"),
                      pl.DataFrame(data).cast({"s": pl.Categorical})):
            c.execute("truncate t restart identity")
            c.load("t", frame)
            assert c.execute("table t").fetchall() == [(1, 2, "big", "[1,2]", [1], "a"), (2, None, None, None, [], "b")]
        assert c.execute("select %s::date, %s::int", [pd.NaT, pd.NA]).fetchone() == (None, None)
        c.rollback()


def a_numeric_becomes_a_float_that_keeps_its_digits():
    def through_frame(sql):
        c.load("t", rustdb.analysis.read(c._session, sql, None).stream, schema="pg_temp", replace=True)
        return c.execute("table t").fetchall()

    with ENGINE.connect() as c:
        for kind in "numeric", "numeric(38, 2)", "numeric(38, 19)", "numeric(70, 30)":
            sql = (f"select v::{kind}, array[-v::{kind}] a from generate_series(-1500, 1500) n,"
                   " nullif(round(n * 7.3 ^ (n % 6), 1 + abs(n) % 6), 0) v")
            floats = [(None, [None]) if v is None else (float(v), [-float(v)]) for v, _ in c.execute(sql)]
            assert through_frame(sql) == floats
        for value in ("9007199254740991.0", "0.30000000000000004::numeric(38, 18)", "1e30", "1 / 3.0",
                      "0::numeric(38, 18)"):
            assert through_frame(f"select {value} v") == [(float(one(c, f"select {value}::numeric")),)], value
            assert isinstance(one(c, "table t"), float), value
        for value in ("9007199254740993::numeric", "12345678901234567891::numeric(20)", "123456789012345678.91",
                      "1.000000000000000001::numeric(38, 18)", "0.10000000000000001::numeric(38, 18)"):
            assert through_frame(f"select {value} v") == [(one(c, f"select {value}"),)], value
            assert not isinstance(one(c, "table t"), float), value
        with raises(rustdb.DataError, "digits"):
            through_frame("select 1e400 v")


def frames_for_analyses_keep_their_types_and_show_notices():
    optional("pandas"), optional("polars")
    (FOLDER / "r.csv").write_text("name,mass\na,3750\nb,NA\n")
    with ENGINE.connect() as c:
        c.execute("create type pg_temp.size as enum ('small', 'big'); set timezone = 'UTC+3';"
                  "set compatibility_level = '0.3'")
        sql = "select 'NaN'::numeric a, date '0001-01-01' a, now(), null::size, interval '1 s' limit %s"
        for rows in 0, 1:
            assert list(map(str, c.df(sql, [rows]).dtypes)) == [
                "float64", "datetime64[us]", "datetime64[us, UTC]", "category", "timedelta64[us]"]
            assert [str(kind.base_type()) for kind in c.pl(sql, [rows]).dtypes] == [
                "Float64", "Date", "Datetime", "Enum", "Duration"]
        for read in c.df, c.pl, c.df:
            with raises(rustdb.Warning, '{"null": "NA"}'):
                read("select * from read_csv(%s)", [FOLDER / "r.csv"])
            assert read("select 4.5 / 100 n")["n"][0] == 0.045


def whole_floats_fill_integers():
    with ENGINE.connect() as c:
        c.execute("create domain pg_temp.key as int8; create temp table t(a int8, b int, c key)")
        c.load("t", rustdb.frames.read(c._session, "select -(2 ^ 63) a, 1e7::real b, 1e15::float8 c", None, "pandas"))
        assert c.execute("table t").fetchall() == [(-2**63, 10**7, 10**15)]
        with raises(rustdb.DataError):
            c.load("t", rustdb.frames.read(c._session, "select 2 ^ 63 a", None, "pandas"))
        c.rollback()


def loaded(frame, kind):
    with ENGINE.connect() as c:
        c.execute(f"create temp table t(a {kind})" if kind else "")
        c.load("t", frame, schema="pg_temp")
        return [value for value, in c.execute("table t")]


def a_date_takes_no_time_from_the_values_below_it():
    noon = datetime.datetime(2024, 1, 2, 12)
    frame = optional("pandas").DataFrame({"a": [noon.date(), None, noon]})
    assert loaded(frame, "") == [noon.replace(hour=0), None, noon]


def strings_among_other_values_make_text():
    pd = optional("pandas")
    frame = pd.DataFrame({"a": [1776, "Up", math.nan, 0.5, None, datetime.date(2024, 1, 2), True]})
    assert loaded(frame, "") == loaded(frame, "text") == ["1776", "Up", None, "0.5", None, "2024-01-02", "True"]
    assert loaded(frame[:2], "jsonb") == [1776, "Up"]
    assert loaded(pd.DataFrame({"a": ["1", 2]}), "int") == [1, 2]


def the_distinct_values_of_a_column_are_a_parameter():
    pd, pl = optional("pandas"), optional("polars")
    with ENGINE.connect() as c:
        for items, dtype, kind in ((["a", None], "string", "text"), (["a", None], "category", "text"),
                                   ([1, None], "Int64", "int"), ([], "string", "text"),
                                   ([datetime.datetime(2024, 1, 2), None], "datetime64[ns]", "timestamp")):
            for column in pd.Series(items, dtype=dtype).unique(), pl.Series(items):
                assert one(c, f"select %s::{kind}[]", column) == items


def uuids_load_as_what_they_are():
    pa, pd, pl = optional("pyarrow"), optional("pandas"), optional("polars")
    key = uuid.uuid4()
    keys = pa.array([key.bytes, None], pa.uuid())
    for frame in pa.table({"a": keys}), pd.DataFrame({"a": [key, math.nan]}), pl.DataFrame({"a": [key, None]}):
        for kind, value in ("", key), ("uuid", key), ("varchar(36)", str(key)), ("jsonb", str(key)):
            assert loaded(frame, kind) == [value, None]
    assert loaded(pa.table({"a": keys}), "bytea") == [key.bytes, None]
    for frame in pa.table({"a": pa.ListArray.from_arrays([0, 2], keys)}), pd.DataFrame({"a": [[key, None]]}):
        assert loaded(frame, "") == [[key, None]] and loaded(frame, "text[]") == [[str(key), None]]


def dictionaries_and_lists_load_unchanged():
    pa, pd, pl, np = map(optional, ("pyarrow", "pandas", "polars", "numpy"))
    for items in ([{"a": 2**70}, {"b": {"ü\"": [1, None]}}, {"a": "x"}, {}], [[{"a": 1}], []], [[1, "a", True]],
                  [[[1], [2, 3]]], [[1], 2, "three"], [[[]]], [[], [1, None]], [[[1, 2], [3, 4]]], [["a"], []]):
        frame = pd.DataFrame({"a": [*items, None]}, index=[7] * (len(items) + 1))
        for kind in "", "json", "jsonb":
            assert loaded(frame, kind) == [*items, None] == list(frame["a"]), (kind, items)
    odd = {1: np.int64(1), "n": math.nan, "t": pd.Timestamp(0), "v": np.array([True]), "d": Decimal("0.10")}
    assert loaded(pd.DataFrame({"a": [odd]}), "text") == [
        '{"1": 1, "n": null, "t": "1970-01-01T00:00:00", "v": [true], "d": 0.10}']
    for make in pa.table, pl.DataFrame, pd.DataFrame:
        for kind, items in (("", [{"a": 1, "b": ["x"]}, None] * 3000), ("jsonb[]", [[{"a": 'x"'}, None], []]),
                            ("jsonb", [[[1], [2, 3]]])):
            assert loaded(make({"a": items}), kind) == items
    assert loaded(pa.table({"a": pa.array([[("k", 1)]], pa.map_(pa.string(), pa.int8()))}), "") == [{"k": 1}]
    with raises(rustdb.DataError, 'column "a"'):
        loaded(pd.DataFrame({"a": [{"k": object()}]}), "")


def categories_keep_the_type_of_their_values():
    pd, key = optional("pandas"), uuid.uuid4()
    assert loaded(pd.DataFrame({"a": [key, None]}, dtype="category"), "") == [key, None]
    with raises(rustdb.NotSupportedError, "pandas.period"):
        loaded(pd.DataFrame({"a": [pd.Period("2024-01")]}, dtype="category"), "")


def lists_keep_their_nulls_and_zones():
    pd, np = optional("pandas"), optional("numpy")
    for value, kind in ("x", "text[]"), (True, "bool[]"), (uuid.uuid4(), "uuid[]"):
        assert loaded(pd.DataFrame({"a": [[value, math.nan], [math.nan]]}), kind) == [[value, None], [None]]
    masked = np.ma.array([1, 7], "int32", mask=[False, True])
    assert loaded(pd.DataFrame({"a": [masked, np.array([2], "int32")]}), "") == [[1, None], [2]]
    with ENGINE.connect() as c:
        c.execute("set timezone = 'Asia/Tokyo';"
                  "create temp table t as select array[9007199254740993, null] a, array[now()] b")
        assert c.load("t", c.df("table t")) == 1 == len(c.execute("select distinct * from t").fetchall())


def a_column_rounds_no_value():
    with ENGINE.connect(autocommit=True) as c:
        def load(value):
            return c.load("t", rustdb.frames.read(c._session, f"values ({value}), (null)", None, "pandas"))

        c.execute("create domain pg_temp.price as numeric(5, 2)")
        for kind, good, bad in (("numeric(5, 2)", "9.99::float8", "1.005"), ("price", "1.500", "0.001::float8"),
                                ("real", "0.1::float8", "pi()"), ("float8", "1e15::int8", 2**53 + 1),
                                ("real", "float8 'NaN'", 2**24 + 1), ("interval(0)", "'1 s'", "interval '1 ms'"),
                                ("date", "timestamp '2020-01-01'", "timestamp '2020-01-01 1:00'"),
                                ("money", "1.25", "1.005"), ("money", "'$1.25'", "0.001::float8"),
                                ("timestamptz(0)", "to_timestamp(1)", "to_timestamp(1.5)")):
            c.execute(f"drop table if exists pg_temp.t; create temp table t(column1 {kind})")
            assert load(good) == 2
            with raises(rustdb.DataError, '"column1" would round'):
                load(bad)
            assert c.execute(f"select column1 = ({good})::{kind} from t").fetchall() == [(True,), (None,)]


def a_load_that_fails_leaves_nothing():
    pa = optional("pyarrow")

    def batches():
        yield pa.record_batch({"n": range(3000)})
        c.execute("select 1")

    with ENGINE.connect(autocommit=True) as c:
        c.execute("create temp table old(n int)")
        for name, values, cause in (("old", [1.0] * 3000 + [1.5], 'column "n"'), ("old", [2**31], "out of range"),
                                    ("new", ["\0"], "0x00"),
                                    ("new", pa.array([b"\xff"]).view(pa.string()), "0xff"),
                                    ("old", [2.0**31], "out of range"), ("old", [{"a": 1}], 'column "n"')):
            with raises(rustdb.DatabaseError, cause):
                c.load(name, pa.table({"n": values}))
        with raises(rustdb.DataError, "middle"):
            c.load("old", pa.RecordBatchReader.from_batches(pa.schema({"n": pa.int64()}), batches()))
        assert one(c, "select count(*) from old") == 0 and one(c, "select to_regclass('new')") is None


def older_libraries_get_the_ipc_stream():
    optional("pyarrow"), optional("pandas"), optional("polars")
    with ENGINE.connect() as c, mock.patch.object(rustdb.frames, "has_c_stream", return_value=False):
        for read in (c.arrow, c.pandas, c.polars):
            assert [str(value) for value in read("select %s::numeric n", ["1.50"])["n"]] == ["1.50"]


def level_0_3_has_the_types_of_the_ipc_stream():
    with ENGINE.connect() as c:
        for level, kinds in ("0.4", ["d:", "tD"]), ("0.3", ["u", "ti"]):
            c.execute(f"set compatibility_level = '{level}'")
            frame = rustdb.frames.read(c._session, "select '1.5'::numeric a, interval '1 s' a", None, "pandas")
            fields = rustdb.native.core().stream_schema(frame.__arrow_c_stream__())[3]
            assert [field[1][:2] for field in fields] == kinds and (fields[1][0] == "a") == (level == "0.3"), fields


run(a_result_loads_as_it_came, numbers_are_exact_or_refused, names_are_distinct_and_intervals_are_durations,
    every_layout_loads_from_any_offset, columns_go_by_name_into_the_types_of_a_table, a_load_that_fails_leaves_nothing,
    a_numeric_becomes_a_float_that_keeps_its_digits, frames_for_analyses_keep_their_types_and_show_notices,
    whole_floats_fill_integers, uuids_load_as_what_they_are, dictionaries_and_lists_load_unchanged,
    categories_keep_the_type_of_their_values, lists_keep_their_nulls_and_zones,
    a_date_takes_no_time_from_the_values_below_it, strings_among_other_values_make_text,
    the_distinct_values_of_a_column_are_a_parameter,
    a_column_rounds_no_value, older_libraries_get_the_ipc_stream, level_0_3_has_the_types_of_the_ipc_stream)
