"""pyarrow reads /query and Flight, and sends parameters. PostgreSQL says what each value must be.

    tools/oracle.sh PYTHON tests/clients/arrow_pyarrow.py PROGRAM
"""
import datetime
import decimal
import os
import pathlib
import re
import sys
import uuid

import pyarrow as pa
from pyarrow import flight

import tap
import web
from server import Server
from pgwire import Connection

ROOT = pathlib.Path(__file__).resolve().parents[2]
SETUP = """CREATE TYPE mood AS ENUM ('sad', 'häppy'); CREATE TYPE pair AS (a int, b text);
           CREATE DOMAIN price AS numeric(6, 2); CREATE DOMAIN own_price AS price"""
TEXT = pa.string()
TYPES = [
    ("bool", pa.bool_(), ["t", "f"]),
    ("int2", pa.int16(), ["-32768", "32767"]),
    ("int4", pa.int32(), ["-2147483648", "2147483647", "0"]),
    ("int8", pa.int64(), ["-9223372036854775808", "9223372036854775807"]),
    ("oid", pa.uint32(), ["4294967295"]),
    ("float4", pa.float32(), ["0.1", "-0", "NaN", "-Infinity", "3.4028235e38", "1e-45"]),
    ("float8", pa.float64(), ["0.1", "-0", "NaN", "Infinity", "1.7976931348623157e308", "5e-324"]),
    ("numeric(5,2)", pa.decimal128(5, 2), ["-999.99", "0", "0.01"]),
    ("numeric(18,0)", pa.decimal128(18, 0), ["9" * 18, "-" + "9" * 18]),
    ("numeric(38,10)", pa.decimal128(38, 10), ["9" * 28 + "." + "9" * 10, "-1e-10"]),
    ("numeric(76,30)", pa.decimal256(76, 30), ["-" + "9" * 46 + "." + "9" * 30, "1e-30", "0", "1e45"]),
    ("numeric(3,-2)", pa.decimal128(5, 0), ["-99900", "0"]),
    ("numeric(2,5)", pa.decimal128(5, 5), ["0.00099"]),
    ("own_price", pa.decimal128(6, 2), ["12.5"]),
    ("numeric(77,0)", TEXT, ["1e76"]),
    ("numeric", TEXT, ["1.50", "NaN", "-Infinity", "1e200"]),
    ("text", TEXT, ["", "twelve bytes", "thirteen byte", "ä😀\n\"\\", "x" * 500]),
    ("varchar(3)", TEXT, ["abc"]),
    ("char(3)", TEXT, ["a"]),
    ("name", TEXT, ["näme"]),
    ('"char"', TEXT, ["a", "\\377", ""]),
    ("bytea", pa.binary(), ["", "\\x00ff", "\\x" + "80" * 40]),
    ("date", pa.date32(), ["1970-01-01", "1969-12-31", "2024-02-29", "4714-11-24 BC", "5874897-12-31"]),
    ("time", pa.time64("us"), ["00:00", "23:59:59.999999"]),
    ("timestamp", pa.timestamp("us"), ["1969-12-31 23:59:59.999999", "4714-11-24 BC", "294247-01-10 04:00:54.775807"]),
    ("timestamptz", pa.timestamp("us", "UTC"), ["2024-03-31 02:30:00.5+05:45", "0001-01-01 00:00+00"]),
    ("interval", pa.month_day_nano_interval(), ["-178000000 years", "1 mon -2 days 3 us", "-2562047:47:16.854775"]),
    ("timetz", TEXT, ["12:00+01"]),
    ("uuid", TEXT, ["a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"]),
    ("json", TEXT, ['{"a":  1}']),
    ("inet", TEXT, ["::1", "10.0.0.1/8"]),
    ("varbit", TEXT, ["101", ""]),
    ("regclass", TEXT, ["pg_class"]),
    ("mood", TEXT, ["häppy"]),
    ("pair", TEXT, ['(1,"a b")']),
    ("bool[]", pa.list_(pa.bool_()), ["{t,NULL,f}", "{}"]),
    ("int8[]", pa.list_(pa.int64()), ["{1}", "{" + "7,NULL,-8," * 50 + "9}"]),
    ("numeric(4,1)[]", pa.list_(pa.decimal128(4, 1)), ["{-999.9,NULL,0}"]),
    ("numeric[]", pa.list_(TEXT), ["{NaN,1.50}"]),
    ("text[]", pa.list_(TEXT), ['{"",NULL,"NULL","a\\"b\\\\","more than twelve bytes"}']),
    ("bytea[]", pa.list_(pa.binary()), ['{"\\\\x00",NULL}']),
    ("timestamptz[]", pa.list_(pa.timestamp("us", "UTC")), ['{"2000-01-01 00:00+02",NULL}']),
    ("interval[]", pa.list_(pa.month_day_nano_interval()), ['{"1 day"}']),
    ("mood[]", pa.list_(TEXT), ["{sad}"]),
    ("own_price[]", pa.list_(pa.decimal128(6, 2)), ["{1.25}"]),
]


def quoted(text):
    return "NULL" if text is None else "'" + text.replace("'", "''") + "'"


def expression(v):
    """SQL for an Arrow scalar, made from its bare numbers."""
    if not v.is_valid:
        return "NULL"
    if pa.types.is_list(v.type):
        return "ARRAY[" + ", ".join(map(expression, v.values)) + "]"
    if pa.types.is_date(v.type):
        return f"date '1970-01-01' + {v.value}"
    if pa.types.is_time(v.type):
        return f"time '00:00' + interval '{v.value} us'"
    if pa.types.is_timestamp(v.type):
        return "timestamp '1970-01-01' + interval '%+d days %+d us'" % divmod(v.value, 86400 * 10 ** 6)
    if pa.types.is_interval(v.type):
        months, days, ns = v.as_py()
        assert ns % 1000 == 0
        return f"interval '{months:+} months {days:+} days {ns // 1000:+} us'"
    return quoted("\\x" + v.as_py().hex() if pa.types.is_binary(v.type) else str(v.as_py()))


def field(number, value):
    """Of Protocol Buffers, for a text or bytes."""
    data, head = value.encode() if isinstance(value, str) else value, bytes([number << 3 | 2])
    n = len(data)
    while n > 127:
        head, n = head + bytes([n & 127 | 128]), n >> 7
    return head + bytes([n]) + data


def sealed(name, body):
    return field(1, "type.googleapis.com/arrow.flight.protocol.sql." + name) + field(2, body)


def fetch(descriptor):
    info = client.get_flight_info(descriptor, options)
    table = client.do_get(info.endpoints[0].ticket, options).read_all()
    assert table.schema == info.schema == client.get_schema(descriptor, options).schema
    table.validate(full=True)
    return table


def by_flight(sql):
    return fetch(flight.FlightDescriptor.for_command(sealed("CommandStatementQuery", field(1, sql))))


def answer_of(sql):
    return web.query(server, sql, headers={"Accept": "application/vnd.apache.arrow.stream"})


def by_http(sql):
    answer = answer_of(sql)
    assert answer.status == 200, answer
    table = pa.ipc.open_stream(answer.body).read_all()
    table.validate(full=True)
    return table


def with_parameters(sql, table, **write_options):
    action = flight.Action("CreatePreparedStatement", sealed("ActionCreatePreparedStatementRequest", field(1, sql)))
    body = next(client.do_action(action, options)).body.to_pybytes()
    handle = re.search(rb"Result\x12[\x80-\xff]*.(\x0a\x10.{16})", body, re.DOTALL)[1]
    descriptor = flight.FlightDescriptor.for_command(sealed("CommandPreparedStatementQuery", handle))
    writer, _ = client.do_put(descriptor, table.schema, flight.FlightCallOptions(
        headers=[bearer], write_options=pa.ipc.IpcWriteOptions(**write_options)))
    with writer:
        writer.write_table(table)
    return fetch(descriptor)


def texts(connection, sql):
    return [None if row[0] is None else row[0].decode() for row in connection.query(sql)[0].rows]


def every_type_has_postgresql_s_values():
    for number, (name, arrow_type, values) in enumerate(TYPES):
        rows = ", ".join(f"({i}, {quoted(v)})" for i, v in enumerate([None, *values]))
        for connection in (ours, oracle):
            connection.query(f"CREATE TABLE t{number} (i int, v {name}); INSERT INTO t{number} VALUES {rows}")
        sql = f"SELECT v FROM t{number} ORDER BY i"
        expected = texts(oracle, sql)
        for table in (by_http(sql), by_flight(sql)):
            assert table.schema.types == [arrow_type], (name, table.schema)
            got = table["v"].to_pylist() if arrow_type == TEXT else [
                texts(oracle, f"SELECT CAST({expression(v)} AS {name})")[0] for v in table["v"]]
            assert got == expected, (name, got, expected)
    assert by_http("SELECT ARRAY[(1, 'x')::pair, NULL]")[0].to_pylist() == [["(1,x)", None]]  # no table stores these


def every_type_goes_back_as_a_parameter():
    for number, (name, _, _) in enumerate(TYPES):
        sql = f"SELECT v FROM t{number} ORDER BY i"
        before = by_http(sql)
        after = with_parameters(f"SELECT $1::{name} AS v", before)
        assert list(map(expression, after["v"])) == list(map(expression, before["v"])), name


def the_schemas_of_tables_are_those_of_their_rows():
    tables = fetch(flight.FlightDescriptor.for_command(sealed("CommandGetTables", b"\x28\x01"))).to_pylist()
    schemas = {(t["db_schema_name"], t["table_name"]): pa.ipc.read_schema(pa.py_buffer(t["table_schema"]))
               for t in tables}
    for number, (name, arrow_type, _) in enumerate(TYPES):
        assert schemas["public", f"t{number}"].field("v").type == arrow_type, name
    assert schemas["pg_catalog", "pg_class"].types == by_http("SELECT * FROM pg_class").schema.types


def many_batches_keep_every_row():
    ours.query("""CREATE TABLE big AS SELECT g, nullif(g % 3, 0) = 1 AS b, repeat('x', nullif(g % 40, 7)) AS t,
                  CASE WHEN g % 5 > 0 THEN ARRAY[g, NULL] END AS a, g / 8::numeric AS n
                  FROM generate_series(1, 150000) g""")
    expected = [{"g": g, "b": g % 3 == 1 if g % 3 else None, "t": None if g % 40 == 7 else "x" * (g % 40),
                 "a": [g, None] if g % 5 else None, "n": decimal.Decimal(g) / 8, "k": "constant"}
                for g in range(1, 150001) if g % 11]
    for read in (by_http, by_flight):
        table = read("SELECT g, b, t, a, n::numeric(10, 3), 'constant' AS k FROM big WHERE g % 11 > 0")
        assert 5 < len(table.to_batches()) < 40 and table.sort_by("g").to_pylist() == expected


def results_without_rows_or_columns_are_streams():
    assert by_http("SELECT 1 AS a WHERE false").schema == pa.schema([("a", pa.int32())])
    assert by_http("CREATE TABLE nothing ()").shape == (0, 0)
    assert by_http("SELECT FROM generate_series(1, 70000)").num_rows == 70000
    assert by_flight('SELECT 1 AS "<ä\n>", 2 AS "<ä\n>"').column_names == ["<ä\n>"] * 2


def values_beyond_their_type_are_errors():
    for value, state in (("'NaN'::numeric(3, 1)", "22003"), ("'infinity'::date", "22008"), ("'24:00'::time", "22008"),
                         ("'294247-01-10 04:00:54.775808'::timestamp", "22008"), ("'{{1}}'::int[]", "0A000")):
        assert answer_of(f"SELECT {value}").sqlstate == state, value


def parameters_of_other_arrow_types_are_understood():
    moment = datetime.datetime(2020, 1, 2, 3, 4, 5)
    long = "more than twelve bytes"
    for array, name, expected in [
        (pa.array([None]), "int", None),
        (pa.array([200], pa.uint8()), "int", "200"),
        (pa.array([3.0]), "int", "3"),
        (pa.array([decimal.Decimal("-0.05")], pa.decimal32(4, 2)), "numeric", "-0.05"),
        (pa.array(["a", long], pa.large_string())[1:], "text", long),
        (pa.array(["a"], pa.string_view()), "text", "a"),
        (pa.array(["x" * 20, long], pa.string_view())[1:], "text", long),
        (pa.array([b"\0\1"], pa.binary(2)), "bytea", "\\x0001"),
        (pa.array([uuid.UUID(int=1).bytes], pa.uuid()), "uuid", str(uuid.UUID(int=1))),
        (pa.array([moment.date()], pa.date64()), "date", "2020-01-02"),
        (pa.array([moment.time()], pa.time32("s")), "time", "03:04:05"),
        (pa.array([moment], pa.timestamp("ns")), "timestamp", "2020-01-02 03:04:05"),
        (pa.array([0], pa.timestamp("ms", "Asia/Tokyo")), "timestamptz", "1970-01-01 00:00:00+00"),
        (pa.array([-90], pa.duration("s")), "interval", "-00:01:30"),
        (pa.array([[[1, 2], [3, None]]], pa.large_list(pa.list_(pa.int8(), 2))), "int[]", "{{1,2},{3,NULL}}"),
    ]:
        assert with_parameters(f"SELECT $1::{name}::text", pa.table({"p": array}))[0].to_pylist() == [expected], array


def parameters_that_are_not_understood_are_refused():
    for array, write_options in ((pa.array(["a"]).dictionary_encode(), {}), (pa.array([{"a": 1}]), {}),
                                 (pa.array(["a"]), {"compression": "lz4"})):
        try:
            with_parameters("SELECT $1", pa.table({"p": array}), **write_options)
            raise AssertionError(array)
        except pa.ArrowNotImplementedError:
            pass


def the_example_of_the_manual_runs():
    page = (ROOT / "docs/connect/ARROW.md").read_text(encoding="utf-8")
    example = re.search(r"```python\n(.*?)```", page, re.DOTALL)[1]
    names = {}
    exec(example.replace("5432", str(server.port)), names)
    assert names["table"].to_pydict() == {"n": [1, 2, 3]}


os.environ["no_proxy"] = "*"
oracle = Connection(host=os.environ["PGHOST"], port=int(os.environ["PGPORT"]), TimeZone="UTC")
with Server(sys.argv[1], "--set", "TimeZone=UTC") as server, \
        flight.connect(f"grpc://127.0.0.1:{server.port}") as client:
    ours = server.connect()
    ours.query(SETUP)
    oracle.query(SETUP)
    bearer = client.authenticate_basic_token("postgres", "")
    assert bearer[1].startswith(b"Bearer ")
    options = flight.FlightCallOptions(headers=[bearer])
    print(f"# pyarrow {pa.__version__}")
    tap.run(every_type_has_postgresql_s_values, every_type_goes_back_as_a_parameter,
            the_schemas_of_tables_are_those_of_their_rows, many_batches_keep_every_row,
            results_without_rows_or_columns_are_streams, values_beyond_their_type_are_errors,
            parameters_of_other_arrow_types_are_understood, parameters_that_are_not_understood_are_refused,
            the_example_of_the_manual_runs)
