"""The values at the ends of each type's range, and the ordinary ones that push them over."""


def integers(*bits: int) -> list[str]:
    return ["0", "1", "-1", "2", "13"] + [str(n) for b in bits for n in (2 ** b - 1, 2 ** b - 2, -2 ** b, 1 - 2 ** b)]


def ranges(low: str, high: str) -> list[str]:
    return ["empty", "(,)", f"[{low},{high})", f"(,{low}]", f"[{high},)"]


FRACTIONS = ["0", "1", "-1", "0.5", "0.9999999999", "1.0000000001", "-1.5", "2147483647.5", "-2147483648.5",
             "9223372036854775807", "-9223372036854775808", "NaN", "infinity", "-infinity"]
TIMESTAMPS = ["2000-01-01", "1969-12-31 23:59:59.999999", "4714-11-24 BC", "294276-12-31 23:59:59.999999",
              "0001-12-31 BC", "infinity", "-infinity"]
POINTS = ["(0,0)", "(1e308,-1e308)", "(5e-324,1)", "(NaN,infinity)"]
POINT_PAIRS = [f"({a},{b})" for a, b in zip(POINTS, POINTS[1:] + POINTS[:1])]
NETWORKS = ["0.0.0.0/0", "255.255.255.255", "::", ":".join(["ffff"] * 8), "8000::/1"]

# By pg_type.typname.
EXTREMES = {
    "bool": ["t", "f"],
    "int2": integers(15),
    "int4": integers(31),
    "int8": integers(31, 63),
    "oid": ["0", "2147483648", "4294967295"],
    "xid": ["0", "2147483648", "4294967295"],
    "xid8": ["0", "18446744073709551615"],
    "float4": FRACTIONS + ["3.4028235e38", "-3.4028235e38", "1e-45"],
    "float8": FRACTIONS + ["1.7976931348623157e308", "-1.7976931348623157e308", "5e-324"],
    "numeric": FRACTIONS + [str(2 ** 127 - 1), str(-2 ** 127), "1e400", "-1e-400"],
    "money": ["0", "0.01", "-0.01", "92233720368547758.07", "-92233720368547758.08"],
    "pg_lsn": ["0/0", "80000000/0", "FFFFFFFF/FFFFFFFF"],
    "date": ["2000-01-01", "4714-11-24 BC", "294276-12-31", "5874897-12-31", "infinity", "-infinity"],
    "time": ["00:00", "23:59:59.999999", "24:00"],
    "timetz": ["00:00+15:59:59", "00:00-15:59:59", "24:00+15:59:59", "24:00-15:59:59"],
    "timestamp": TIMESTAMPS,
    "timestamptz": TIMESTAMPS,
    "interval": [f"{months} mons {days} days {us} us" for months, days, us in [(0, 0, 0), (1, -30, 0)] + [
        fields for one, most, longest in ((1, 2 ** 31 - 1, 2 ** 63 - 1), (-1, -2 ** 31, -2 ** 63))
        for fields in ((0, 0, one), (0, one, 0), (most, 0, 0), (0, most, 0), (0, 0, longest), (one, most, 0),
                       (most, most, longest - one), (most, ~most, longest))]],
    "text": ["", "a", "é日本 a,b", "-2147483648"],
    "bpchar": ["", "é "],
    "varchar": ["", "é "],
    "bytea": ["", "\\x00ff80"],
    "bit": ["", "1", "1" * 32, "1" + "0" * 63],
    "varbit": ["", "1" * 65],
    "inet": NETWORKS,
    "cidr": NETWORKS,
    "point": POINTS,
    "lseg": POINT_PAIRS,
    "box": POINT_PAIRS,
    "path": POINT_PAIRS,
    "polygon": POINT_PAIRS,
    "line": ["{1,0,0}", "{1e308,5e-324,-1e308}", "{NaN,1,infinity}"],
    "circle": ["<(0,0),0>", "<(1e308,-1e308),1e308>", "<(NaN,1),infinity>"],
    "json": ["[]", "[1,[2]]"],
    "jsonb": ["[]", "[1,[2]]", "1e400", "-9223372036854775808"],
    "tsquery": ["a", "a <16384> b"],
    "tsvector": ["a:1 b:16383"],
    "_int4": ["{}", "{1,NULL}", "{2147483647}", "{-2147483648}", "{65536,65536}", "[2147483646:2147483646]={1}",
              "[-2147483648:-2147483647]={1,2}", "[-2147483648:-2147483648][2147483646:2147483646]={{1}}"],
    "_int8": ["{}", "{9223372036854775807,9223372036854775807}", "{-1,-9223372036854775808}"],
    "_text": ["{}", "{2147483647}", "{-2147483648}", "{1,-2147483648}"],
    "int4range": ranges("-2147483648", "2147483647"),
    "int8range": ranges("-9223372036854775808", "9223372036854775807"),
    "daterange": ranges("4714-11-24 BC", "5874897-12-31"),
    "int4multirange": ["{}", "{(,-2147483648],[2147483647,)}"],
}

# The types that stand in for polymorphic ones.
STAND_INS = {"anyelement": "int4", "anycompatible": "int4", "anynonarray": "int4", "any": "int4", "anyarray": "_int4",
             "anycompatiblearray": "_int4", "anyrange": "int4range", "anymultirange": "int4multirange"}

FIELDS = """microseconds milliseconds second minute hour day week month quarter year decade century millennium epoch
            julian isoyear dow doy timezone""".split()
ZONES = ["UTC", "America/New_York", "XXX-167", "XXX+167"]
PATTERNS = "YYYY Y,YYY IYYY-IW IYYY-IDDD ID D CC J DDD WW W MM RM Q DDth HH12 HH24 MI SSSS MS US TZH".split()
DIGITS = ["2147483647", "-2147483648", "999999999", "2147483647,999", "2147483647-2147483647"]

# What the first text arguments of these functions take instead.
WORDS = {
    "date_part": [FIELDS],
    "extract": [FIELDS],
    "date_trunc": [FIELDS, ZONES],
    "timezone": [ZONES],
    "make_timestamptz": [ZONES],
    "to_char": [PATTERNS + ["S999G999D99", "9V999999999999", "9.9EEEE", "RN", "FM999th"]],
    "to_date": [DIGITS, PATTERNS],
    "to_timestamp": [DIGITS, PATTERNS],
    "format": [["%2147483647$s", "%*1$s", "%-*1$s", "%-2147483648s"]],
}

# Syntax that is no function call, with the types of its operands.
SYNTAX = [
    ("({0})[{1}], ({0})[{1}:{2}], ({0})[{1}:][:{2}]", ["_int4", "int4", "int4"]),
    ("({0})[{1}]", ["jsonb", "int4"]),
    ("jsonb_path_query('[1]', format('$[%s to last - %s]', {0}, {1})::jsonpath)", ["int8", "int8"]),
    ("from (select from generate_series(1, 3) g order by g limit {0} offset {1}) s", ["int8", "int8"]),
    ("lag(g, {0}) over (), lead(g, {0}) over () from generate_series(1, 3) g", ["int4"]),
    ("nth_value(g, {0}) over (), ntile({0}) over () from generate_series(1, 3) g", ["int4"]),
    *((f"{{0}}::{to}", [t]) for t in ("time", "timetz", "timestamp", "timestamptz", "interval")
      for to in (f"{t}(0)", "text")),
    *((f"({{0}} || ' {unit} ' || {{1}} || ' {rest}')::interval", ["numeric", "int8"])
      for unit, rest in (("millennium", "mons"), ("weeks", "days ago"), ("hours", "us ago"))),
    *((f"count(*) over (order by x {frame} between {{2}} {start} and {{2}} {end}) from (values ({{0}}), ({{1}})) v (x)",
       [t, t, offset])
      for start, end in (("preceding", "preceding"), ("following", "following"))
      for frame, t, offset in [("rows", "bool", "int8"), ("groups", "bool", "int8"), ("range", "int4", "int8"),
                               ("desc range", "int8", "int8")]
      + [("range", t, "interval") for t in ("date", "time", "timetz", "timestamp", "timestamptz", "interval")]),
]
