"""Values of all types, as parameters and results, in text and binary."""
import datetime as dt
import ipaddress
import itertools
import struct
import uuid
from decimal import Decimal

from psycopg import sql
from psycopg.types import TypeInfo, composite, enum, hstore, multirange
from psycopg.types.json import Json, Jsonb
from psycopg.types.multirange import Multirange
from psycopg.types.range import Range, RangeInfo, register_range

CHARACTERS = "".join(map(chr, range(1, 300))) + "\U0001f994"
ZONE = dt.timezone(-dt.timedelta(hours=9, minutes=8, seconds=7))
# Inputs of each type, parted by "|". Some are invalid. No coordinate exceeds 1, or its bytes could pass for an OID.
TEXTS = {
    "bool": "t|off|maybe", "int2": "-32768|+32767|32768", "int4": "-2147483648| 7 |", "oid": "0|4294967295|-1",
    "int8": "-9223372036854775808|9223372036854775808", "float4": "-0|1e-45|3.4028235e38|nan|-inf|1e39",
    "float8": "5e-324|1.7976931348623157e308|0.1|1e15|nan|inf", "money": "-92233720368547758.08|$1,000.005",
    "numeric": "-0.00|9999.9999|10000|1e-900|1e900|1e131071|1e131072|1e-16383|1e-16384|0e140000|nan",
    "decimal": "inf|-inf", "numeric(5,-2)": "149|1e7", "numeric(18,4)": "0|-0.00005|nan|inf", "numeric(2,5)": "0.00012",
    "text": "|NULL| a\\\"{,}", "varchar(2)": "äöü", "char(3)": "|ä", "bpchar": " |a ", "name": "|" + "ä" * 40,
    '"char"': "|a|ä|\\377", "bytea": "|\\x00ff|a\\000\\\\|\\x0", "bit(3)": "101|1", "varbit": "|x1f1|2",
    "date": "4714-11-24 BC|5874897-12-31|-infinity|epoch|2023-02-29", "time": "24:00|23:59:60|0:0:0.0000005",
    "timetz": "24:00-15:59:59|1:02Z|1:02+16", "timestamp": "294276-12-31 23:59:59.999999|0099-1-2 3:4 BC|infinity",
    "timestamptz": "1850-06-01 Europe/Oslo|0001-01-01+14|-infinity", "timestamp(1)": "1999-12-31 23:59:59.96",
    "interval": "0|-178000000 years|2147483647 days|2562047788:00:54.775807|1 mon -1 day 1 us|P1Y2W",
    "interval day to minute": "1 2:03:04", "uuid": "{0123456789ABCDEF0123456789abcdef}|1",
    "json": ' {"a":1, "a" :2}|"\\u0000"|{', "jsonb": '{"bb":1e3,"a":[null,"\\ud83e\\udd94"]}|"\\u0000"|-0.0',
    "jsonpath": "strict $.a[*] ? (@ > 1)", "xml": "<a b='ä'/>|text|<a>", "inet": "::|192.0.2.9/25|::ffff:c000:201/120",
    "cidr": "0/0|2001:db8::/33|192.0.2.1/8", "macaddr": "0a0b.0c0d.0e0f", "macaddr8": "0a:0b:0c:0d:0e:0f",
    "point": "(nan,-0)", "line": "{1,-2,-3}", "lseg": "0,0,1,1", "box": "0,1,1,-9", "path": "[(0,0),(1,1)]|(1,-2)",
    "polygon": "0,0,1,1,-2,0", "circle": "-2,-3,1", "tsvector": "|b:2A,1 'ä c'", "tsquery": "a:*B & !(b <2> c)",
    "pg_lsn": "FFFFFFFF/1", "tid": "(4294967295,65535)", "xid": "4294967295", "xid8": "18446744073709551615",
    "cid": "7", "pg_snapshot": "3:9:4,5", "txid_snapshot": "3:3:", "int2vector": "|1 2", "oidvector": "|1 2",
    "regtype": "int[]|-", "regclass": "pg_class|absent", "regproc": "now", "regprocedure": "abs(int)",
    "regoperator": "+(int,int)", "regnamespace": "pg_catalog", "regcollation": '"C"', "regconfig": "simple",
    "refcursor": "c", "int4[]": "{}|[-1:0][3:3]={{1},{NULL}}|{{{{{{1}}}}}}|{{{{{{{1}}}}}}}|{{1},{2,3}}",
    "text[]": '{null,"null","",\\ }', "box[]": "{1,1,0,0;0,0,1,1}", "int4range": "empty|(,)|(1,2]|[1,2147483647]|[2,1]",
    "int8range": "(,0]", "numrange": "(1.0,nan]", "daterange": "[-infinity,infinity]", "tsrange": "(epoch,)",
    "tstzrange": "[epoch,epoch]", "int4multirange": "{}|{empty}|{[5,6],[1,5),(9,)}", "int8multirange": "{(,)}",
    "nummultirange": "{(1,2),(2,3)}", "datemultirange": "{(epoch,)}", "tsmultirange": "{(,epoch)}",
    "tstzmultirange": "{[epoch,)}", "wordrange": '["",")"]|empty', "wordmultirange": '{[a,"b c"),[x,)}',
    "other.realrange": "[-inf,0.5)", "mood": "|müde|a,b|glad", "pair": '(,)|("",1)|(a)', "nothing": "()",
    "nest": '("(a,1)",empty,"{calm,NULL}")', "hstore": '|bb=>NULL,""=>"\\"",a=>1,a=>2', "citext": "Ä",
    "positive": "1|0", "code": "abc|abcd",
}
OBJECTS = [
    None, True, "", CHARACTERS, bytes(range(256)), -0.0, 1e300, float("nan"), float("-inf"), uuid.UUID(int=5),
    *(sign * 2 ** bits for sign in (1, -1) for bits in (15, 31, 63, 200)),
    *map(Decimal, ("-0", "0E-30", "1E+30", "-12345.678900", "7E-41", "NaN", "Infinity")),
    *(limit for kind in (dt.date, dt.time, dt.datetime, dt.timedelta) for limit in (kind.min, kind.max)),
    dt.time(1, tzinfo=ZONE), dt.datetime(777, 7, 7, tzinfo=ZONE), dt.timedelta(microseconds=-1),
    ipaddress.ip_address("::1"), ipaddress.ip_interface("192.0.2.1/24"), ipaddress.ip_network("2001:db8::/32"),
    Json({"ä": [1.5]}), Jsonb(CHARACTERS), [], list(CHARACTERS), [[1, None], [3, 2 ** 40]], Range(empty=True),
    Range(Decimal(1), None), Range(dt.date.min, dt.date.max, "()"), Multirange([Range(dt.datetime.min, None)]),
]


def input_and_output(c):
    for name, texts in TEXTS.items():
        for text, binary in itertools.product(texts.split("|"), (False, True)):
            yield (name, text, binary), c.answer(f"select %s::{name}", [text], binary=binary)
            yield (name, text, binary, "array"), c.answer(f"select array[%s::{name}]", [text], binary=binary)
            yield (name, text, binary, "row"), c.answer(f"select row(%s::{name}, 1)", [text], binary=binary)


def binary_input(c):
    """What the server has sent is sent back: whole, cut short, and with a byte too many. Then with other OIDs."""
    for name, texts in TEXTS.items():
        query = f"select $1::{name}".encode()
        for text in texts.split("|"):
            sent = c.pgconn.exec_params(query, [text.encode()], result_format=1)
            if sent.ntuples:
                data = sent.get_value(0, 0)
                for form, value in ("whole", data), ("short", data[:-1]), ("long", data + b"1"):
                    yield (name, text, form), c.shown(c.pgconn.exec_params(query, [value], param_formats=[1]))
    for name, oid in itertools.product(("text", "mood", "citext"), (25, 23, 99999)):
        array = struct.pack("!6i", 1, 0, oid, 1, 1, 4) + b"calm"
        yield (name, oid), c.shown(c.pgconn.exec_params(f"select $1::{name}[]".encode(), [array], param_formats=[1]))


def stored_and_copied(c):
    for name, texts in TEXTS.items():
        c.execute(f"create temp table kept (n serial, v {name})")
        yield name, [c.copy_in("copy kept (v) from stdin", (text,)) for text in [*texts.split("|"), None]]
        for form in "text", "csv", "binary":
            source = f"copy (select v from kept order by n) to stdout (format {form})"
            with c.cursor().copy(source) as copy:
                data = b"".join(copy)
            c.execute("delete from kept")
            yield (name, form), (c.copy_in(f"copy kept (v) from stdin (format {form})", data), c.copy_out(source))
        c.execute("drop table kept")


def python_objects(c):
    for value, mark, binary in itertools.product(OBJECTS, "tb", (False, True)):
        yield (value, mark, binary), c.rows(f"select %{mark}, %{mark}", [value, [value]], binary=binary)
    for conforming in "on", "off":
        c.execute(f"set standard_conforming_strings = {conforming}")
        for value in OBJECTS:
            yield (value, conforming), c.answer(sql.SQL("select {}").format(value))


def records(c):
    for members in "", "null", "1, 'untyped', null", "row(row(), '')", ", ".join(f"chr({i})" for i in range(1, 300)):
        for binary in False, True:
            yield (members, binary), c.answer(f"select row({members})", binary=binary)


def registered_types(c):
    for info in TypeInfo, enum.EnumInfo, composite.CompositeInfo, RangeInfo, multirange.MultirangeInfo:
        for name in "mood", 'other."Odd Name"', "nest", "nothing", "other.realrange", "wordmultirange", "box", "absent":
            found = info.fetch(c, name)
            yield (info.__name__, name), found and (found.name, found.regtype, c.type_name(found.array_oid))
    mood, pair = enum.EnumInfo.fetch(c, "mood"), composite.CompositeInfo.fetch(c, "pair")
    yield "members", (mood.labels, pair.field_names, pair.field_types)
    enum.register_enum(mood, c)
    composite.register_composite(pair, c)
    hstore.register_hstore(TypeInfo.fetch(c, "hstore"), c)
    register_range(RangeInfo.fetch(c, "wordrange"), c)
    multirange.register_multirange(multirange.MultirangeInfo.fetch(c, "wordmultirange"), c)
    words = [Range(low, high) for low, high in zip(CHARACTERS[::2], CHARACTERS[1::2])]
    samples = {"mood[]": list(mood.enum), "pair[]": [pair.python_type(one, None) for one in CHARACTERS],
               "pair": pair.python_type("a", None), "hstore": dict(zip(CHARACTERS, [None, *CHARACTERS])),
               "wordrange[]": words, "wordrange": words[0], "wordmultirange": Multirange(words)}
    for (name, value), mark, binary in itertools.product(samples.items(), "tb", (False, True)):
        yield (name, mark, binary), c.rows(f"select %{mark}::{name}, %t::{name} = %{mark}", [value] * 3, binary=binary)
    yield "row", c.rows("select row('a', null)::pair = %s, row('a', 1.0)::pair = %s::pair", [samples["pair"], ("a", 1)])


def styles(c):
    moments = "select v::date, v::timestamp, v::timestamptz from unnest(%s::text[]) v"
    inputs = ["0001-01-01", "0900-03-04 5:06 BC", "12000-11-30 1:2:3.04", "1890-07-01", "03/04/05", "infinity"]
    for setting, choices, query, parameters in [
        ("DateStyle", map(",".join, itertools.product(("German", "SQL", "Postgres", "ISO"), ("YMD", "DMY", "MDY"))),
         moments, [inputs]),
        ("TimeZone", ("asia/kathmandu", "-03:30", "+5:06", "11:00", "0", "-2.5", "MADEUP3", "abc8", "Mars/Base", "utc"),
         moments, [inputs]),
        ("IntervalStyle", ("sql_standard", "iso_8601", "postgres_verbose", "postgres"), "select %t, %s::interval[]",
         [[dt.timedelta.min, dt.timedelta.max, dt.timedelta(seconds=-1)], ["-1 2:03", "1-2", "0", "-1 year 1.5 s"]]),
        ("extra_float_digits", ("-3", "0", "3"), "select %s, 1.1::float4", [0.1 + 0.2]),
        ("bytea_output", ("escape", "hex"), "select %s", [bytes(range(256))]),
    ]:
        for choice in choices:
            yield (setting, choice), (c.rows("select set_config(%s, %s, false)", [setting, choice]),
                                      c.info.parameter_status(setting), c.answer(query, parameters))


def encodings(c):
    for name, word in ("latin-1", "é"), ("latin9", "œ"), ("win1251", "ж"), ("eucjp", "表"), ("sjis", "表"), \
                      ("gb18030", "ß"), ("utf_8", "€"), ("sql_ascii", "a"):
        c.execute(f"set client_encoding = '{name}'")
        yield name, c.info.parameter_status("client_encoding")
        yield (name, "notice"), c.answer(f"do $$ begin raise notice '{word}' using hint = '{word}'; end $$")
        for value in ("%t::name", "%b::varchar", "array[%b]", "row(%b)", "to_json(%b)", "to_jsonb(%b)", "%b::tsvector",
                      "hstore(%b, null)", "wordrange(%b, null)", "%b || chr(1488)", "%b, enum_range(null::mood)"):
            for binary in False, True:
                yield (name, value, binary), c.answer(f'select {value} as "{word}"', [word], binary=binary)
        for form, value in itertools.product(("text", "binary"), (f"'{word}'", "chr(1488)")):
            yield (name, form, value), c.copy_out(f"copy (select {value}) to stdout (format {form})")
        for data in b"a\0b", b"\xff":
            yield (name, data), c.shown(c.pgconn.exec_params(b"select $1::text", [data], param_formats=[1]))
    for name in b"euc_tw", b"mule_internal", b"absent", b"unicode":
        yield name, (c.shown(c.pgconn.exec_(b"set names '%s'" % name)), c.pgconn.parameter_status(b"client_encoding"))


CHECKS = [input_and_output, binary_input, stored_and_copied, python_objects, records, registered_types, styles,
          encodings]
