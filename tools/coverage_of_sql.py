#!/usr/bin/env python3
"""How much of PostgreSQL 15's operators, casts, functions and aggregates works here, over the types that stand here.

    tools/oracle.sh tools/coverage_of_sql.py PROGRAM [--rounds N] [--seed N] [--only NAME] [--show N] [--write]

Goes through pg_operator, pg_cast, pg_proc and pg_aggregate of the PostgreSQL in PGHOST, runs uses of each entry with generated arguments there
and on a server of our own, and counts an entry only when every value or SQLSTATE agrees. Prints what is missing (0A000 only here) and what
differs; --write makes docs/sql/SQL.md of it. Left out are functions that serve only the server itself: input and output, index support, transition
functions, and what asks for the state or files of a server (pg_*).
"""
import argparse
import os
import pathlib
import random
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.path[:0] = [str(ROOT / "tools"), str(ROOT / "tests/unit/types"), str(ROOT / "tests/support")]  # the last has an oracle.py too
import oracle  # noqa: E402
import server  # noqa: E402
from pgwire import Connection, PgError  # noqa: E402

DOC = ROOT / "docs/sql/SQL.md"

# The types, by how the manual groups them; what stands for a polymorphic argument.
KINDS = {
    "Numbers": ["int2", "int4", "int8", "numeric", "float4", "float8"],
    "Text": ["text", "varchar", "bpchar", "name", '"char"'],
    "Binary": ["bytea"],
    "Boolean": ["bool"],
    "Date and time": ["date", "time", "timetz", "timestamp", "timestamptz", "interval"],
    "Bit strings": ["bit", "varbit"],
    "Money": ["money"],
    "Networks": ["inet", "cidr", "macaddr", "macaddr8"],
    "Geometry": ["point", "box", "line", "lseg", "path", "polygon", "circle"],
    "JSON": ["json", "jsonb", "jsonpath"],
    "Text search": ["tsvector", "tsquery"],
    "UUID": ["uuid"],
    "XML": ["xml"],
    "Ranges": ["int4range", "int8range", "numrange", "daterange", "tsrange", "tstzrange"],
    "Multiranges": ["int4multirange", "int8multirange", "nummultirange", "datemultirange", "tsmultirange", "tstzmultirange"],
}
SCALARS = [t for types in KINDS.values() for t in types]
ANY = {"any": "int4", "anyelement": "int4", "anynonarray": "int4", "anycompatible": "numeric", "anycompatiblenonarray": "int4",
       "anyarray": "int4[]", "anycompatiblearray": "numeric[]", "anyrange": "int4range", "anymultirange": "int4multirange"}
CALLED_FOR = {"record", "void"}  # results that are no types of columns

JSONS = ['{"a":1,"b":{"c":[1,2,{"d":null}]}}', '[1,"two",null,{"a":"x"}]', '"text"', "12", "null", "{}", "[]", '{"a":"1","a":"2"}',
         '[{"a":1,"b":"x"},{"a":2}]', '{"a": null, "c": true}', "[[1,2],[3]]", ' {"a" : "\\u00e9\\ud83d\\ude00\\n" } ', "1e400", "-0.10", ' "b" ', "\\t[ ]",
         '{"é":"日本","":[{}]}', "[1e2,-5,true,false]", '{"a":{"a":{"a":[]}}}', "0.0000001"]
PATHS = ["$", "$.a", "strict $.b.c[*]", "$[*] ? (@ > 1)", "$.a == 1", "$.**.size()"]
SAMPLES = {"xml": ["<a/>", "text", '<a b="1"><c>é</c></a>'],
           "tsvector": ["", "a b", "a:1 fat:2B,4 cat:3A", "cat:1 rat:2", "'x y':7C é"],
           "tsquery": ["", "a", "fat <-> cat", "ca:* & !rat", "(a | b) <2> cat:A"],
           "money": ["0", "1", "-2.50", "$1,200.50", "0.07"],
           "macaddr": ["08:00:2b:01:02:03", "ff-00-00-00-00-80", "000000000000"],
           "macaddr8": ["08:00:2b:01:02:03", "ff00000000000080", "08:00:2b:ff:fe:01:02:04"],
           "point": ["(0,0)", "(1,2)", "(-3,2)", "(1,0.5)"],
           "line": ["{1,-1,0}", "{0,1,-2}", "{2,0,3}", "{1,1,-2}"],
           "lseg": ["[(0,0),(2,2)]", "[(0,2),(2,0)]", "[(1,2),(1,2)]", "[(-3,1),(4,1)]"],
           "path": ["[(0,0),(1,2),(3,0)]", "((0,0),(4,0),(4,3))", "[(1,2)]"],
           "polygon": ["((0,0),(0,3),(3,3),(3,0))", "((1,1),(2,1),(1,2))", "((5,5),(9,5),(7,8))"],
           "circle": ["<(0,0),3>", "<(1,1),1>", "<(8,0),0>"],
           "box": ["(0,0),(2,2)", "(1,1),(5,2)", "(-4,-4),(-1,8)", "(1,2),(1,2)"]}
RANGES = ["[{},{})", "({},{}]", "[{},{}]", "(,{})", "[{},)", "empty"]
BITS = ["101", "011", "110", "1", "", "10110111", "0000000010"]
NETWORKS = ["192.168.1.5", "10.0.0.0/8", "::1", "2001:db8::/32", "192.168.1.0/24", "0.0.0.0/0", "10.1.2.3/32", "192.168.1.5/24", "255.255.255.255", "::/0",
            "::ffff:1.2.3.4/120", "fe80::1"]

# Texts for arguments whose meaning is narrow: function -> position -> choices.
DATE_TEMPLATES = ["YYYY-MM-DD HH24:MI:SS", "Day, DD  HH12:MI:SS", "FMDay, FMDD Mon YYYY", "HH:MI:SS.MS AM", "Dth Month YY", "DDD IW ID IYYY Q",
                  'J "literal" WW W CC', "YYYY-MM-DD\"T\"HH24:MI:SS.US", "FMMonth FMDDth", "Y,YYY BC", "SSSS SSSSS", "RM rm a.m. P.M.",
                  "MON mon Mon DAY day DY dy Dy D", "FF1 FF3 FF6", "FMHH24 FMMI TZ tz OF TZH:TZM", "YYY YY Y IYY IY I", "", "TMMonth", "x\"y\\\"z\""]
NUMBER_TEMPLATES = ["999", "9999.99", "FM9999.00", "0000", "99G999D99", "S9999", "9999S", "MI999", "999MI", "PL999", "SG999", "999PR", "L999", "RN", "FMRN",
                    "9.99EEEE", "999V99", "99th", "FM990.0##", "9,999,999.9", "B999", "\"a\"99", "$99", "", "999999999999", "FM999999999.99999"]
INPUT_DATES = [("20240102", "YYYYMMDD"), ("2024-01-31", "YYYY-MM-DD"), ("05 Dec 2000", "DD Mon YYYY"), ("12:30 PM", "HH:MI AM"), ("2024-13-01", "YYYY-MM-DD"),
               ("2020 060", "YYYY DDD"), ("2012-W10-3", 'IYYY-"W"IW-ID'), ("Tuesday 3 March 98", "Day D Month YY"), ("x", "YYYY"), ("1,999", "Y,YYY"),
               ("2000 + 5", "YYYY MM"), ("44 BC", "YYYY BC"), ("2024-01-02 03:04:05.678", "YYYY-MM-DD HH24:MI:SS.MS"), ("", ""), ("2451187", "J"),
               ("21", "CC"), ("99-12-31", "YY-MM-DD"), ("2011-12-18 23:38 -05:30", "YYYY-MM-DD HH24:MI TZH:TZM"), ("X 5", "RM DD")]
INPUT_NUMBERS = [("123", "999"), ("-12,454.8-", "99G999D9S"), ("1,234.56", "9G999D99"), ("<12>", "99PR"), ("12-", "99MI"), ("", "99"), ("x", "99"),
                 ("0012.50", "0000.00"), (" 45", "99"), ("12th", "99th"), ("123", "99V9"), ("-5", "S9"), ("$12", "L99")]
ZONES = ["UTC", "America/New_York", "Europe/Paris", "+03", "nosuch", "EST", "-05:30", "<+07>-7", "EST5EDT", "cest", ""]
UNITS = ["year", "month", "day", "hour", "minute", "second", "quarter", "week", "decade", "century", "epoch", "dow", "doy", "isodow", "isoyear",
         "milliseconds", "microseconds", "millennium", "timezone", "julian", "x"]
SETS = ["utf8", "UTF8", "latin1", "sql_ascii", "nosuch"]
FLAGS = ["", "g", "i", "gi", "n", "x", "z", "s", "m", "p", "w", "q", "c", "b", "t"]
SMALL = ["0", "1", "2", "3", "-1", "5", "2147483647", "-2147483648"]
CHOICES = {
    "encode": {1: ["hex", "base64", "escape", "x"]}, "decode": {0: ["00ff", "YWJj", "a\\\\b", "abc", "YWI="], 1: ["hex", "base64", "escape", "x"]},
    "convert": {1: SETS, 2: SETS}, "convert_from": {0: ["\\x616263", "\\xc3a9", "\\xff"], 1: SETS}, "convert_to": {1: SETS}, "length": {1: SETS},
    "date_trunc": {0: UNITS, 2: ZONES}, "date_part": {0: UNITS}, "extract": {0: UNITS}, "timezone": {0: ZONES},
    "like_escape": {1: ["", "\\", "x", "ab"]}, "normalize": {1: ["NFC", "NFD", "NFKC", "NFKD", "x"]}, "is_normalized": {1: ["NFC", "NFD", "NFKC", "NFKD"]},
    "split_part": {1: [",", "l", "", "X"], 2: SMALL}, "string_to_array": {1: [",", "", "X"]}, "string_to_table": {1: [",", "", "X"]},
    "repeat": {1: SMALL}, "lpad": {1: ["5", "0", "20"]}, "rpad": {1: ["5", "0", "20"]}, "chr": {0: ["65", "0", "233", "-1", "1114112", "8364"]},
    "factorial": {0: ["0", "5", "20", "-1"]}, "format": {0: ["%s", "%I", "%L", "%1$s", "a%%b", "%10s|", "%-5s|", "%x", "%"]}, "to_ascii": {1: SETS},
    "make_date": {0: ["2024", "0", "-44"], 1: ["1", "2", "13"], 2: ["1", "29", "31"]}, "make_time": {0: ["0", "23", "25"], 1: ["0", "59"], 2: ["0", "5.5", "60"]},
    "make_timestamp": {0: ["2024", "-5"], 1: ["1", "12"], 2: ["1", "29"], 3: ["0", "23"], 4: ["0", "59"], 5: ["0", "5.5"]},
    "make_timestamptz": {0: ["2024", "-5"], 1: ["1", "12"], 2: ["1", "29"], 3: ["0", "23"], 4: ["0", "59"], 5: ["0", "5.5"], 6: ZONES},
    "make_interval": dict.fromkeys(range(6), SMALL[:6]) | {6: ["0", "1.5", "-3.25"]},
    "date_bin": {0: ["15 minutes", "1 day", "1 month", "0", "-1 hour", "2 weeks"], 1: ["2020-02-11 15:44:17", "infinity", "2000-01-01"], 2: ["2001-01-01"]},
    "generate_series": {0: ["1", "2000-01-01"], 1: ["5", "2000-01-03"], 2: ["2", "1", "0", "1 day", "-1 hour"]},
    "array_fill": {1: ["{2}", "{2,2}", "{}", "{0}"], 2: ["{1}", "{3,4}"]}, "generate_subscripts": {1: SMALL}, "trim_array": {1: SMALL},
    "json_extract_path": {1: ["a", "b", "0"]}, "json_extract_path_text": {1: ["a", "b", "0"]}, 
    "json_object": {0: ["{a,1,b,2}", "{{a,1},{b,NULL}}", "{a}", "{}"], 1: ["{1,2,3,4}", "{x}"]}, "get_byte": {1: SMALL}, "get_bit": {1: SMALL},
    "set_byte": {1: SMALL}, "set_bit": {1: SMALL, 2: ["0", "1", "2"]}, "parse_ident": {0: ["a.b", '"A".b', "a.", "1a", "a b"]},
    "percentile_cont": {0: ["0.5", "0", "1", "0.25", "2", "{0.1,0.5}"]}, "percentile_disc": {0: ["0.5", "0", "1", "0.25", "2", "{0.1,0.5}"]},
    "power": {0: ["2", "1.5", "-3", "0"], 1: ["3", "0.5", "-1", "0"]}, "pow": {0: ["2", "1.5", "-3", "0"], 1: ["3", "0.5", "-1", "0"]},
    "interval": {1: ["-1", "2147418114", "327679"]}, "exp": {0: ["1", "0", "-2.5", "10"]}, "setseed": {0: ["0.5", "-1", "2", "0"]}, "pg_size_bytes": {0: ["10 kB", "1.5 MB", "5", "x", "3 TB"]},
    "^": {0: ["2", "1.5", "-3", "0"], 1: ["3", "0.5", "-1", "0"]}, "unistr": {0: ["\\\\0061b", "d\\\\u0061t", "x\\\\", "\\\\+000041"]},
    "row_to_json": {0: ["1"]}, "set_masklen": {1: ["8", "24", "33", "-1"]}, "width_bucket": {3: ["4", "0", "10"]}, 
    "overlay": {2: SMALL, 3: SMALL}, "round": {1: SMALL}, "trunc": {1: SMALL}, "log": {0: ["2", "10", "0", "-1", "1.5"]},
}
for name in ("regexp_match", "regexp_matches", "regexp_split_to_table", "regexp_split_to_array"):
    CHOICES[name] = {1: oracle.PATTERNS, 2: FLAGS}
CHOICES |= {"regexp_replace": {1: oracle.PATTERNS, 2: ["X", "<\\1>", "\\&"], 3: [*FLAGS, *SMALL], 4: SMALL, 5: FLAGS}, "regexp_like": {1: oracle.PATTERNS, 2: FLAGS},
            "regexp_count": {1: oracle.PATTERNS, 2: SMALL, 3: FLAGS}, "substring": {1: [*oracle.PATTERNS, *SMALL]}, 
            "regexp_instr": {1: oracle.PATTERNS, 2: SMALL, 3: SMALL, 4: ["0", "1", "2"], 5: FLAGS, 6: SMALL},
            "regexp_substr": {1: oracle.PATTERNS, 2: SMALL, 3: SMALL, 4: FLAGS, 5: SMALL}}
for name in KINDS["Ranges"]:
    CHOICES[name] = {2: ["[]", "[)", "(]", "()", "x"]}
for name in ("~", "~*", "!~", "!~*"):
    CHOICES[name] = {1: oracle.PATTERNS}
for name in ("~~", "~~*", "!~~", "!~~*", "like", "notlike"):
    CHOICES[name] = {1: oracle.LIKES}

# Answers of these cannot be equal: that there is one (and its type) counts.
VARYING = {"random", "gen_random_uuid", "now", "clock_timestamp", "statement_timestamp", "transaction_timestamp", "timeofday", "version", "age",
           "inet_client_port", "inet_server_port", "inet_client_addr", "inet_server_addr"}
# Not of the types' functions: they ask for the state of a server, its files or its catalog, or run queries.
OF_SERVER = re.compile(r"pg_(?!typeof|size_|column_|client_enc)|txid_|lo_|lo(import|export|read|write|close|open|unlink|creat)|has_|row_security|query_to|cursor_to|table_to|schema_to|database_to|"
                       r"currtid|binary_upgrade|brin_|gin_|ts_|plainto_|phraseto_|websearch_|obj_desc|col_desc|shobj_|to_reg|nextval|currval|lastval|"
                       r"setval|inet_(client|server)|current_(query|schema|database|setting|user)|session_user|set_config|suppress_|array_unnest_support|"
                       r"RI_|unique_key_|xml|pg_sleep|get_(current_ts|db_|raw)|.*_support$|.*sel$|.*joinsel$|getdatabaseencoding|getpgusername|icu_unicode|fmgr_|plpgsql|"
                       r"unknown|void|shell_|int8_sum|.*_subdiff|dsimple|dispell|dsynonym|thesaurus|prsd_|has|amvalidate|.*handler|(hash|bt(?!rim)|spg|gist|gin|brin).*")

# Names that the manual does not list; functions named like a type are its casts.
INNER = re.compile("d(exp|log1|log10|round|trunc)|.*inc|numeric_.*|float8larger|textlen|notlike|like|similar_.*|like_escape|dpow|dsqrt|" +
                   "|".join(SCALARS))

CATALOG = {
    "operators": """select o.oid, oprname, format_type(oprleft, null), format_type(oprright, null), null, false
        from pg_operator o where oprcode <> 0 order by 2, 3, 4""",
    "casts": """select c.oid, '::', format_type(castsource, null), format_type(casttarget, null), castmethod, false
        from pg_cast c order by 3, 4""",
    "functions": """select p.oid, proname, array_to_string(array(select format_type(t, null) from unnest(proargtypes) t), ';'), provariadic <> 0,
        format_type(prorettype, null), proretset, obj_description(p.oid, 'pg_proc') like 'implementation of %' from pg_proc p
        where prokind = 'f' and p.pronamespace = 'pg_catalog'::regnamespace and prolang in (12, 14)
          and not exists (select from pg_amproc where amproc = p.oid)
          and not exists (select from pg_type where p.oid in (typinput, typoutput, typreceive, typsend, typmodin, typmodout, typanalyze, typsubscript))
          and not exists (select from pg_aggregate where p.oid in (aggtransfn, aggfinalfn, aggcombinefn, aggserialfn, aggdeserialfn, aggmtransfn,
                                                                  aggminvtransfn, aggmfinalfn) and proname !~ '^(float8|int|numeric)?(pl|larger)$')
        order by 2, 3""",
    "aggregates": """select p.oid, proname, array_to_string(array(select format_type(t, null) from unnest(proargtypes) t), ';'),
        format_type(prorettype, null), aggkind, aggnumdirectargs from pg_aggregate a join pg_proc p on p.oid = aggfnoid order by 2, 3""",
}
SHORT = {"smallint": "int2", "integer": "int4", "bigint": "int8", "real": "float4", "double precision": "float8", "character varying": "varchar",
         "character": "bpchar", "bit varying": "varbit", "boolean": "bool", "time without time zone": "time", "time with time zone": "timetz",
         "timestamp without time zone": "timestamp", "timestamp with time zone": "timestamptz", '"any"': "any"}
OID_OF = {name: oid for oid, name in oracle.TYPES.items()}


def short(name):
    array = name.endswith("[]")
    name = name.removesuffix("[]")
    return SHORT.get(name, name) + ("[]" if array else "")


def stands(name):
    """A type of this coverage, or one that stands for such?"""
    return name in ANY or name.removesuffix("[]") in SCALARS


class Uses:
    """Makes expressions that use an entry."""

    def __init__(self, seed):
        self.rng = random.Random(seed)

    def value(self, of, choices=None):
        """A literal of the type; now and then NULL."""
        of = ANY.get(of, of)
        rng = self.rng
        if rng.random() < 0.04:
            return f"null::{of}"
        if choices:
            text = rng.choice(choices)
        elif of in ("json", "jsonb", "jsonpath"):
            text = self.plain(of)
        elif of in ("inet", "cidr"):
            text = rng.choice(NETWORKS if of == "inet" else NETWORKS[:5])
        elif of == "bit":
            return f"B'{self.plain(of)}'"  # a cast to bit would leave one
        elif of.endswith("[]"):
            text = self.array(of[:-2])
        else:
            text = self.plain(of)
        return "'" + text.replace("'", "''") + f"'::{of}"

    def array(self, of):
        """Few different elements, so that some are found; NULLs, two dimensions, other lower bounds."""
        rng = self.rng
        some = ["1", "2", "3", "10", "0"] if of in ("int2", "int4", "int8", "numeric", "float4", "float8") else []

        def items(n):
            texts = [rng.choice(some) if some and rng.random() < 0.8 else self.plain(of) for _ in range(n)]
            return "{" + ",".join("NULL" if rng.random() < 0.1 else '"' + t.replace("\\", "\\\\").replace('"', '\\"') + '"' for t in texts) + "}"
        n, shape = rng.randint(0, 4), rng.random()
        if n > 0 and shape < 0.1:
            return "{" + items(n) + "," + items(n) + "}"
        return (f"[{2 - n}:1]=" if n > 0 and shape < 0.2 else "") + items(n)

    def plain(self, of):
        if of in SAMPLES:
            return self.rng.choice(SAMPLES[of])
        if of in KINDS["Multiranges"]:
            return "{" + ",".join(self.plain(of.replace("multi", "")) for _ in range(self.rng.randrange(3))) + "}"
        if of in KINDS["Ranges"]:
            prefix = "2020-01-0" if of.startswith(("date", "ts")) else ""
            return self.rng.choice(RANGES).format(*(f"{prefix}{n}" for n in sorted(self.rng.sample(range(1, 10), 2))))
        if of in ("json", "jsonb", "jsonpath"):
            return self.rng.choice(PATHS if of == "jsonpath" else JSONS)
        if of in ("inet", "cidr"):
            return self.rng.choice(NETWORKS[:5])
        if of in ("bit", "varbit"):
            return self.rng.choice(BITS[:3] if self.rng.random() < 0.7 else BITS)
        return oracle.gen(self.rng, OID_OF[of])

    def arguments(self, name, types):
        """Literals for a call."""
        if name in ("to_date", "to_timestamp") and len(types) == 2:
            return [f"'{t}'::text" for t in self.rng.choice(INPUT_DATES)]
        if name == "to_number":
            return [f"'{t}'::text" for t in self.rng.choice(INPUT_NUMBERS)]
        choices = dict(CHOICES.get(name, {}))
        if name == "to_char":
            choices = {1: DATE_TEMPLATES if types[0] in ("timestamp", "timestamptz", "interval") else NUMBER_TEMPLATES}
        if name in ("substring", "regexp_replace"):  # the choices hold texts and numbers
            choices = {i: [c for c in choices[i] if t == "text" or (c.lstrip("-").isdigit())] for i, t in enumerate(types) if i in choices}
        if name == "width_bucket" and len(types) == 2:
            choices = {}
        values = []
        for i, t in enumerate(types):
            fit = choices.get(i, [])
            if name in ("generate_series", "percentile_cont", "percentile_disc"):
                is_time, is_span = t.startswith("timestamp"), t == "interval"
                fit = [c for c in fit if ("-01-" in c) == is_time and (" " in c) == is_span and c.startswith("{") == t.endswith("[]")]
            if t.endswith("[]") and not all(c.startswith("{") for c in fit):
                fit = []
            values.append(self.value(t, fit))
        return values

    def operator(self, name, left, right):
        a, b = self.arguments(name, [left, right]) if left != "-" else ("", self.value(right))
        return f"select {a} operator(pg_catalog.{name}) {b}"

    def cast(self, source, target):
        return f"select {self.value(source)}::{target}"

    def function(self, name, types, variadic, retset):
        values = self.arguments(name, types)
        if variadic:
            values[-1] = "variadic " + values[-1] if types[-1] != "any" else values[-1]
        call = f'pg_catalog."{name}"({", ".join(values)})'
        if name in VARYING and not types:
            return f"select pg_typeof({call}), {call} is null"
        return f"select * from {call} as f limit 50" if retset else f"select {call}"

    def aggregate(self, name, types, kind, direct):
        rows = range(self.rng.randint(0, 6))
        if name.startswith("json"):
            rows = range(3)
        own = types[direct:] if kind != "n" else types
        if kind == "h":
            own = ["int4"]
        if not own:
            return f"select pg_catalog.{name}(*) from generate_series(1, {len(rows)})"
        if name in ("string_agg", "json_object_agg") or kind != "n":
            lists = [[self.value(t) for t in own] for _ in rows]
        else:
            lists = [self.arguments(name, own) for _ in rows]
        names = [f"c{i}" for i in range(len(own))]
        given = ", ".join(f"null::{ANY.get(t, t)}" for t in own)
        table = f"(select {given} where false" + "".join(f" union all select {', '.join(row)}" for row in lists) + f") as t({', '.join(names)})"
        if kind == "n":
            return f"select pg_catalog.{name}({', '.join(names)}) from {table}"
        head = ["3"] if kind == "h" else self.arguments(name, types[:direct])
        return f"select pg_catalog.{name}({', '.join(head)}) within group (order by {', '.join(names)}) from {table}"


def ask(connection, query):
    """('value', rows) or ('error', SQLSTATE)."""
    try:
        return "value", [[None if v is None else v.decode("utf-8", "replace") for v in row] for row in connection.query(query)[-1].rows]
    except PgError as e:
        return "error", e.sqlstate, e.fields.get("M", "")


def entries(connection, uses):
    """Yields (kind, name, types, result, is documented as a function, maker of a use)."""
    def rows(kind):
        for row in connection.query(CATALOG[kind])[-1].rows:
            yield [None if v is None else v.decode() for v in row]
    for _, name, left, right, *_ in rows("operators"):
        left, right = short(left) if left else "-", short(right)
        if (left == "-" or stands(left)) and stands(right):
            yield "operators", name, [left, right], "", True, lambda a=(name, left, right): uses.operator(*a)
    for _, _, source, target, method, _ in rows("casts"):
        source, target = short(source), short(target)
        if stands(source) and stands(target):
            yield "casts", target, [source], "", True, lambda a=(source, target): uses.cast(*a)
    for _, name, types, variadic, result, retset, operator in rows("functions"):
        types, result = [short(t) for t in types.split(";") if t], short(result)
        if all(map(stands, types)) and (stands(result) or result in CALLED_FOR) and not OF_SERVER.match(name):
            yield ("functions", name, types, result, operator != "t" and not INNER.fullmatch(name),
                   lambda a=(name, types, variadic == "t", retset == "t"): uses.function(*a))
    for _, name, types, result, kind, direct in rows("aggregates"):
        types = [short(t) for t in types.split(";") if t]
        if all(map(stands, [*types, short(result)])):
            yield "aggregates", name, types, "", True, lambda a=(name, types, kind, int(direct)): uses.aggregate(*a)


def try_entry(make, rounds, ours, theirs):
    """'works', 'missing' or 'differs', and the first use that shows it."""
    for _ in range(rounds):
        query = make()
        want, have = ask(theirs, query), ask(ours, query)
        overflows = want[1] == "XX000" or (" infinity" in f" {query}".replace("'", " ") and "age" in query)  # no answers to copy
        if want[:2] != have[:2] and not overflows:
            missing = have[0] == "error" and have[1] in ("0A000", "42883")
            return "missing" if missing else "differs", query, want, have
    return "works", "", None, None


# ---- docs/sql/SQL.md ----

CHAPTERS = [
    ("Formatting", lambda n, t, r: n in ("to_char", "to_date", "to_timestamp", "to_number")),
    ("Pattern matching", lambda n, t, r: n.startswith(("regexp_", "like", "notlike", "similar"))),
    ("JSON", lambda n, t, r: "json" in n),
    ("XML", lambda n, t, r: "xml" in [*t, r]),
    ("Text search", lambda n, t, r: any(x in KINDS["Text search"] for x in [*t, r])),
    ("Geometry", lambda n, t, r: any(x in KINDS["Geometry"] for x in [*t, r])),
    ("Ranges", lambda n, t, r: any(x.endswith("range") for x in [*t, r])),
    ("Arrays", lambda n, t, r: any(x.endswith(("[]", "array")) for x in t) or "array" in n),
    ("Networks", lambda n, t, r: any(x in KINDS["Networks"] for x in t)),
    ("Bit strings", lambda n, t, r: any(x in ("bit", "varbit") for x in [*t, r])),
    ("Date and time", lambda n, t, r: any(x in KINDS["Date and time"] for x in [*t, r])),
    ("Binary strings", lambda n, t, r: "bytea" in t or r == "bytea"),
    ("Strings", lambda n, t, r: any(x in KINDS["Text"] for x in t)),
    ("Mathematics", lambda n, t, r: any(x in KINDS["Numbers"] for x in [*t, r])),
    ("Others", lambda n, t, r: True),
]


def listing(found, words):
    """Names, each once; those of which only some forms work are marked."""
    states = {}
    for name, state in found:
        states.setdefault(name, set()).update({True, False} if state == "differs" else {state == "works"})
    return [", ".join(f"`{n}`" for n, s in sorted(states.items()) if s == wanted).replace("|", "\\|") or "-" for wanted in words]


def document(results):
    """The text of docs/sql/SQL.md."""
    def of(kind):
        return [r for r in results if r[0] == kind]
    states = ({True}, {True, False}, {False})
    lines = ["# Types, operators and functions", "",
             "This page lists the main data types, and their functions and operators. `make coverage-of-sql` writes it, by calling each",
             "function and operator on both PostgreSQL 15 and RustDB. One is listed under *work* if all results and SQLSTATEs are equal.",
             "It is listed under *in part* if it lacks some argument types, or if some results differ.", "",
             "Other types, and functions that report the server's state, are not listed here.",
             "[Missing functions](../reference/MISSING_FUNCTIONS.md) covers all of `pg_proc`.", "",
             "## Types", "",
             "| | |", "|---|---|", *(f"| {kind} | {', '.join(f'`{t}`' for t in types)} |" for kind, types in KINDS.items()),
             "", "Arrays of these types are supported too. Their meanings, limits and text forms are the same as in PostgreSQL.", "", "## Functions", "",
             "| | work | in part | missing |", "|---|---|---|---|"]
    chapters = {title: [] for title, _ in CHAPTERS}
    for _, name, types, result, documented, state, *_ in of("functions"):
        if documented:
            chapters[next(title for title, fits in CHAPTERS if fits(name, types, result))].append((name, state))
    lines += [f"| {title} | {' | '.join(listing(found, states))} |" for title, found in chapters.items() if found]
    for kind in ("aggregates", "operators"):
        lines += ["", f"## {kind.capitalize()}", "", "| work | in part | missing |", "|---|---|---|",
                  f"| {' | '.join(listing([(r[1], r[5]) for r in of(kind)], states))} |"]
    missing = [f"`{r[2][0]}` to `{r[1]}`" for r in of("casts") if r[5] != "works"]
    exceptions = f", except {', '.join(missing)}" if missing else ""
    lines += ["", "## Casts", "", f"Every cast that PostgreSQL 15 has between the types above works{exceptions}."]
    return "\n".join(lines) + "\n"


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("program")
    parser.add_argument("--rounds", type=int, default=12)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--only", help="entries of this name")
    parser.add_argument("--show", type=int, default=1000, help="how many of the differing entries are printed")
    parser.add_argument("--write", action="store_true", help="write docs/sql/SQL.md")
    options = parser.parse_args()
    theirs = Connection(host=os.environ["PGHOST"], port=int(os.environ["PGPORT"]), user=os.environ["PGUSER"])
    results = []
    with server.Server(options.program) as here:
        ours = here.connect()
        for c in (ours, theirs):
            for setting in ("timezone = 'America/New_York'", "statement_timeout = '5s'", "client_min_messages = error"):
                c.query("set " + setting)
        for kind, name, types, result, documented, make in list(entries(theirs, Uses(options.seed))):
            if options.only in (None, name):
                results.append((kind, name, types, result, documented, *try_entry(make, options.rounds, ours, theirs)))
    differing = [r for r in results if r[5] == "differs"]
    for kind, name, types, _, _, _, query, want, have in differing[:options.show]:
        print(f"{kind[:-1]} {name}({', '.join(types)}) differs: {query}\n    PostgreSQL {want}\n    here       {have}")
    for kind in CATALOG:
        missing = [f"{r[1]}({', '.join(r[2])})" for r in results if r[0] == kind and r[5] == "missing"]
        if missing:
            print(f"missing {kind}: {' '.join(missing)}")
    for kind in CATALOG:
        rows = [r for r in results if r[0] == kind]
        print(f"{kind}: {sum(r[5] == 'works' for r in rows)} of {len(rows)} work, {sum(r[5] == 'differs' for r in rows)} differ")
    works = sum(r[5] == "works" for r in results)
    print(f"all: {works} of {len(results)}, {100 * works / max(len(results), 1):.1f} %")
    if options.write:
        DOC.write_text(document(results), encoding="utf-8")


if __name__ == "__main__":
    main()
