"""The server reads the Parquet files of pyarrow and DuckDB, and they read the server's, value for value.

    PYTHON tests/clients/parquet_peers.py PROGRAM [--samples]

--samples writes the small files of tests/wire/parquet anew, for the tests that run without these libraries.
"""
import datetime
import decimal
import json
import math
import pathlib
import random
import sys
import uuid

import duckdb
import pyarrow as pa
import pyarrow.parquet as pq

import tap
from server import Server
from pgwire import PgError

ROOT = pathlib.Path(__file__).resolve().parents[2]
D = decimal.Decimal
DAYS = [datetime.date(1, 1, 1), datetime.date(1969, 12, 31), datetime.date(2024, 2, 29), datetime.date(9999, 12, 31)]
MOMENTS = [datetime.datetime(1969, 12, 31, 23, 59, 59, 999000), datetime.datetime(2024, 2, 29, 12),
           datetime.datetime(1700, 1, 1)]
TIMES = [datetime.time(0), datetime.time(23, 59, 59, 999000)]
TEXTS = ["", "twelve bytes", "twelve bytes!", "ä😀\n\"\\", "x" * 130]
FLOATS = [0.5, -0.0, -65504.0, 2.0 ** -24, math.inf, math.nan]
POINT = pa.struct([("x", pa.int32()), ("tags", pa.list_(pa.string()))])
COLUMNS = [  # Arrow's type, the SQL type that it becomes, values
    (pa.bool_(), "boolean", [True, False]),
    (pa.int8(), "smallint", [-128, 127]),
    (pa.int16(), "smallint", [-32768, 32767]),
    (pa.int32(), "integer", [-2**31, 2**31 - 1, *range(300)]),
    (pa.int64(), "bigint", [-2**63, 2**63 - 1, 0, 7]),
    (pa.uint8(), "smallint", [0, 255]),
    (pa.uint16(), "integer", [0, 65535]),
    (pa.uint32(), "bigint", [1, 2**32 - 1]),
    (pa.uint64(), "numeric(20,0)", [1, 2**64 - 1]),
    (pa.float16(), "real", FLOATS),
    (pa.float32(), "real", FLOATS),
    (pa.float64(), "double precision", [*FLOATS, 0.1, 5e-324]),
    (pa.decimal128(5, 2), "numeric(5,2)", [D("-999.99"), D("0.00"), D("0.01")]),
    (pa.decimal128(18, 0), "numeric(18,0)", [D("9" * 18), D("-" + "9" * 18)]),
    (pa.decimal128(38, 10), "numeric(38,10)", [D("9" * 28 + "." + "9" * 10), D("-1e-10")]),
    (pa.decimal256(76, 30), "numeric(76,30)", [D("-" + "9" * 46 + "." + "9" * 30), D("1e-30"), D(0)]),
    (pa.string(), "text", TEXTS),
    (pa.large_string(), "text", ["", *(f"prefix {i}" for i in range(999))]),
    (pa.binary(), "bytea", [b"", b"\0\xff", b"\x80" * 40]),
    (pa.binary(3), "bytea", [b"abc", b"ab\0"]),
    (pa.uuid(), "uuid", [uuid.UUID(int=1).bytes, b"\xff" * 16]),
    (pa.date32(), "date", DAYS),
    (pa.time32("ms"), "time without time zone", TIMES),
    (pa.time64("ns"), "time without time zone", TIMES),
    (pa.timestamp("ms"), "timestamp without time zone", MOMENTS),
    (pa.timestamp("ns"), "timestamp without time zone", MOMENTS),
    (pa.timestamp("us", "UTC"), "timestamp with time zone", MOMENTS),
    (pa.null(), "text", [None]),
    (pa.list_(pa.int32()), "integer[]", [[], [None], [1, None, 3], list(range(12))]),
    (pa.list_(pa.string()), "text[]", [[], TEXTS]),
    (pa.list_(pa.field("element", pa.decimal128(5, 2), False)), "numeric(5,2)[]", [[], [D("1.50"), D("-2.00")]]),
    (pa.list_(pa.list_(pa.bool_())), "jsonb", [[], [[]], [None, [True, None], [False]]]),
    (POINT, "jsonb", [{"x": 1, "tags": ["a", None]}, {"x": None, "tags": None}]),
    (pa.list_(POINT), "jsonb", [[None, {"x": 2, "tags": []}, {"x": 3, "tags": ["b", "c"]}]]),
    (pa.map_(pa.int32(), POINT), "jsonb", [{}, {1: None, 22: {"x": 4, "tags": ["d"]}}]),
]
DELTAS = {"BOOLEAN": "RLE", "INT32": "DELTA_BINARY_PACKED", "INT64": "DELTA_BINARY_PACKED",
          "BYTE_ARRAY": "DELTA_BYTE_ARRAY", "FIXED_LEN_BYTE_ARRAY": "DELTA_BYTE_ARRAY"}
SPLITS = {"BYTE_ARRAY": "DELTA_LENGTH_BYTE_ARRAY",
          **dict.fromkeys(("INT32", "INT64", "FLOAT", "DOUBLE", "FIXED_LEN_BYTE_ARRAY"), "BYTE_STREAM_SPLIT")}
VARIANTS = ["1", "-300", "1.25::decimal(30,2)", "2.5::double", "'a'", "repeat('b', 99)", "true", "date '2024-02-29'",
            "[1, null]", "{'a': 1, 'b': {'c': ['x']}}", "{'a': 'other'}", "{'a': 2, 'z': false}"]


def table_of(rows):
    rng = random.Random(rows)
    return pa.table({"id": range(rows), **{
        f"c{i}": pa.array([None if row // 700 == 1 or (row < 2100 and rng.random() < 0.2) else rng.choice(values)
                           for row in range(rows)], kind) for i, (kind, _, values) in enumerate(COLUMNS)}})


def encoded(table, encodings):
    pq.write_table(table[:0], FILE)
    leaves = pq.ParquetFile(FILE).schema
    return {"use_dictionary": False, "column_encoding": {
        leaf.path: encodings.get(leaf.physical_type, "PLAIN") for leaf in map(leaves.column, range(len(leaves)))}}


def agrees(ours, theirs):
    """`ours` is of to_json."""
    if ours is None or theirs is None:
        return ours is theirs
    if isinstance(ours, dict):
        theirs = {str(key): value for key, value in dict(theirs).items()}
        return ours.keys() == theirs.keys() and all(agrees(ours[key], theirs[key]) for key in ours)
    if isinstance(theirs, list):
        return len(ours) == len(theirs) and all(map(agrees, ours, theirs))
    if isinstance(theirs, float):
        return repr(theirs) in (repr(float(ours)), repr(pa.scalar(float(ours), pa.float32()).as_py()))
    if isinstance(theirs, (datetime.date, datetime.time)):
        return type(theirs).fromisoformat(ours) == theirs
    return ours == ("\\x" + theirs.hex() if isinstance(theirs, bytes) else
                    str(theirs) if isinstance(theirs, uuid.UUID) else theirs)


def values_of(sql):
    return [row[0] and row[0].decode() for row in db.query(sql)[-1].rows]


def check(source, expected):
    for text, row in zip(values_of(f"SELECT to_json(t) FROM (SELECT * FROM {source}) t"), expected, strict=True):
        ours = json.loads(text, parse_float=D, parse_int=D)
        assert agrees(ours, row), [(name, ours[name], row[name]) for name in row if not agrees(ours[name], row[name])]


def same_rows(a, b):
    return values_of(f"SELECT t::text FROM {a} t") == values_of(f"SELECT t::text FROM {b} t")


def each_type_of_pyarrow_arrives():
    pq.write_table(TABLE, FILE)
    db.query(f"CREATE TABLE whole AS SELECT * FROM {READ}")
    assert values_of("SELECT format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid = 'whole'::regclass "
                     "AND attnum > 1 ORDER BY attnum") == [column[1] for column in COLUMNS]
    check(READ, TABLE.to_pylist())


def each_encoding_codec_and_page_version_gives_the_same():
    small = {"data_page_size": 300, "write_batch_size": 37, "row_group_size": 2900}
    for i, options in enumerate([
            {"use_dictionary": False}, encoded(TABLE, DELTAS), encoded(TABLE, SPLITS), small,
            {**small, "dictionary_pagesize_limit": 200, "write_page_checksum": True, "write_page_index": True},
            {"store_decimal_as_integer": True, "use_compliant_nested_type": False, "write_statistics": False}]):
        for version in 1, 2:
            codec = ("none", "snappy", "gzip", "brotli", "zstd", "lz4")[(i + version) % 6]
            pq.write_table(TABLE, FILE, compression=codec, data_page_version=f"{version}.0", **options)
            for where in "true", "id IN (2500, 4400)":
                assert same_rows(f"(SELECT * FROM {READ} WHERE {where})",
                                 f"(SELECT * FROM whole WHERE {where} ORDER BY id)"), (i, version)
    old = pa.table({"moment": MOMENTS})
    pq.write_table(old, FILE, use_deprecated_int96_timestamps=True)
    check(READ, old.to_pylist())


def statistics_rule_out_no_row_that_passes():
    for i, (kind, name, _) in enumerate(COLUMNS):
        pq.write_table(TABLE.select(["id", f"c{i}"])[:60], FILE, row_group_size=2)
        constants = values_of(f"SELECT DISTINCT quote_nullable(c{i}) FROM {READ} LIMIT 7")
        for test in ["IS NULL", "IS NOT NULL", *(f"{op} {c}::{name}" for op in ("=", "<>", "<", ">=")
                                                 for c in constants if not pa.types.is_nested(kind))]:
            assert (values_of(f"SELECT id FROM {READ} WHERE c{i} {test}") ==
                    values_of(f"SELECT id FROM (SELECT * FROM {READ} LIMIT 99) t WHERE c{i} {test}")), (kind, test)


def files_of_duckdb_arrive():
    kept = ", ".join(f"c{i}" for i, c in enumerate(COLUMNS) if c[1] != "numeric(76,30)")
    pq.write_table(TABLE, f"{FILE}.in")
    for options in "parquet_version v1", "parquet_version v2, compression zstd, dictionary_size_limit 1":
        duck.sql(f"COPY (SELECT {kept} FROM read_parquet('{FILE}.in')) TO '{FILE}' ({options})")
        assert same_rows(READ, f"(SELECT {kept} FROM whole ORDER BY id)"), options
    duck.sql("COPY (SELECT interval '14 months 3 days 4.5 seconds', 'infinity'::date, '-infinity'::timestamp, "
             f"'b'::enum('a', 'b'), '[1,  2]'::json) TO '{FILE}'")
    assert values_of(f"SELECT t FROM {READ} t") == [
        '("1 year 2 mons 3 days 00:00:04.5",infinity,-infinity,b,"[1,  2]")']


def write_variants(values, path):
    rows = " UNION ALL ".join(f"SELECT ({value})::variant AS v" for value in values)
    duck.sql(f"COPY ({rows}) TO '{path}' (compression uncompressed)")
    return [json.loads(duck.sql(f"SELECT to_json({value})").fetchone()[0]) for value in values]


def variants_become_jsonb():
    for values in VARIANTS, VARIANTS[:2], VARIANTS[8:9], VARIANTS[9:]:  # DuckDB shreds what most of them have
        expected = write_variants(values, FILE)
        assert [json.loads(text) for text in values_of(f"SELECT v FROM {READ}")] == expected


def both_read_numerics_as_decimals():
    for values in ["9.5", "-10.25", "0"], ["1", "-1e-17", "9" * 21]:
        db.query(f"COPY (SELECT unnest(ARRAY{values}::numeric[]) AS v) TO '{FILE}' (FORMAT parquet, ROW_GROUP_SIZE 2)")
        for table in pq.read_table(FILE), duck.sql(f"FROM {READ}").to_arrow_table():
            assert table["v"].to_pylist() == list(map(D, values))


def both_read_what_the_server_writes():
    as_text = ", ".join(f"c{i}::text" if c[1] in ("jsonb", "numeric(76,30)") else f"c{i}"
                        for i, c in enumerate(COLUMNS))
    for codec, rows in ("snappy", 4500), ("zstd", 9), ("gzip", 1), ("brotli", 50), ("lz4", 50), ("none", 0):
        db.query(f"COPY (SELECT * FROM whole ORDER BY id LIMIT {rows}) TO '{FILE}' "
                 f"(FORMAT parquet, COMPRESSION '{codec}', ROW_GROUP_SIZE 3000, NUMERIC_AS text)")
        for table in pq.read_table(FILE, page_checksum_verification=True), duck.sql(f"FROM {READ}").to_arrow_table():
            check(f"(SELECT id, {as_text} FROM whole ORDER BY id LIMIT {rows}) w", table.to_pylist())


def the_statistics_of_the_server_are_those_of_pyarrow():
    db.query(f"COPY (SELECT * FROM whole ORDER BY id LIMIT 40) TO '{FILE}' (FORMAT parquet, ROW_GROUP_SIZE 4)")
    pq.write_table(pq.read_table(FILE), f"{FILE}.again", row_group_size=4)
    ours, theirs = pq.read_metadata(FILE), pq.read_metadata(f"{FILE}.again")
    for group in range(10):
        for column in range(ours.num_columns):
            a, b = (file.row_group(group).column(column).statistics for file in (ours, theirs))
            assert a.null_count == b.null_count
            if a.has_min_max or a.physical_type not in ("FLOAT", "DOUBLE"):
                assert repr((a.min, a.max)) == repr((b.min, b.max)), (column, a, b)


def their_partitioned_folders_arrive():
    sales = pa.table({"id": [1, 2, 3], "year": [2023, 2024, None], "place": ["a/b=c", "ä %", None]})
    pq.write_to_dataset(sales, f"{FILE}.a", ["year", "place"])
    duck.sql(f"COPY sales TO '{FILE}.d' (FORMAT parquet, PARTITION_BY (year, place))")
    for folder in "ad":
        check(f"read_parquet('{FILE}.{folder}') ORDER BY id", sales.to_pylist())


def values_and_shapes_beyond_the_limits_are_refused():
    deep = pa.int32()
    for _ in range(101):
        deep = pa.struct([("a", deep)])
    for columns, sqlstate in [({"t": ["a\0b"]}, "22021"), ({"t": pa.array([b"\xff"]).view(pa.string())}, "22021"),
                              ({"d": pa.array([-3000000], pa.date32())}, "22008"),
                              ({"t": pa.array([2**62], pa.timestamp("ms"))}, "22008"),
                              ({"j": pa.array(["{"], pa.json_())}, "22P02"), ({"s": pa.nulls(1, deep)}, "54000"),
                              ({f"c{i}": [1] for i in range(1601)}, "54000")]:
        pq.write_table(pa.table(columns), FILE, store_schema=False, use_dictionary=False)
        try:
            assert not db.query(f"SELECT * FROM {READ}")
        except PgError as e:
            assert e.sqlstate == sqlstate and FILE in str(e), e
    pq.write_table(pa.table([[1]] * 5, ["", "a", "a", "ä" * 40, "ä" * 41]), FILE)
    names = [name for name, _ in db.query(f"SELECT * FROM {READ}")[0].columns]
    assert len(set(names)) == 5 and all(0 < len(name.encode()) <= 63 for name in names), names


def write_with_metadata(path):
    """The index is described as pandas does it."""
    table = pa.table({
        "took": pa.array([-5, None, 90], pa.duration("s")),
        "laps": pa.array([[], None, [90]], pa.list_(pa.duration("ms"))),
        "pair": pa.array([None, None, (1, 90000)], pa.struct([("a", pa.int64()), ("b", pa.duration("ns"))])),
        "at": pa.array([0, None, 90], pa.timestamp("s", "Europe/Paris"))})
    index = {"kind": "range", "name": "id", "start": 103, "stop": 94, "step": -3}
    pq.write_table(table.replace_schema_metadata({"pandas": json.dumps({"index_columns": [index]})}), path,
                   compression="none", row_group_size=2, use_deprecated_int96_timestamps=True)


def write_samples():
    folder, table = ROOT / "tests/wire/parquet", table_of(12)
    folder.mkdir(exist_ok=True)
    for name, options in [("dictionary", {}), ("split", {**encoded(table, SPLITS), "write_statistics": False}),
                          ("delta", {**encoded(table, DELTAS), "data_page_version": "2.0", "write_statistics": False})]:
        pq.write_table(table, folder / f"{name}.parquet", compression="none", store_schema=False, **options)
    check(f"read_parquet('{folder}/delta.parquet')", table.to_pylist())
    rows = values_of(f"SELECT to_json(t) FROM read_parquet('{folder}/delta.parquet') t")
    (folder / "rows.jsonl").write_text("\n".join(rows) + "\n", encoding="utf-8")
    write_variants(VARIANTS, folder / "variant.parquet")
    write_with_metadata(folder / "metadata.parquet")


with Server(sys.argv[1]) as server:
    db = server.connect(timezone="UTC")
    duck = duckdb.connect(config={"autoinstall_known_extensions": False, "threads": 1})
    FILE = f"{server.folder}/t.parquet"
    READ = f"read_parquet('{FILE}')"
    TABLE = table_of(4500)
    tap.run(*[write_samples] if "--samples" in sys.argv else [
        each_type_of_pyarrow_arrives, each_encoding_codec_and_page_version_gives_the_same,
        statistics_rule_out_no_row_that_passes, files_of_duckdb_arrive, variants_become_jsonb,
        both_read_what_the_server_writes, the_statistics_of_the_server_are_those_of_pyarrow,
        both_read_numerics_as_decimals, their_partitioned_folders_arrive,
        values_and_shapes_beyond_the_limits_are_refused])
