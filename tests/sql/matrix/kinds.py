"""The types of the matrix, each with its special values.

A *kind* is a type as a column declares it, with modifier and collation.
"""
import dataclasses
import random
import string

EXTENSIONS = ["citext", "hstore", "ltree", "pg_trgm", "btree_gin", "btree_gist", "bloom"]
DEFINITIONS = [
    *(f"create extension {name}" for name in EXTENSIONS),
    "create collation swedish (provider = icu, locale = 'sv')",
    "create collation caseless (provider = icu, locale = 'und-u-ks-level1', deterministic = false)",
    "create type mood as enum ('sad', 'fine', '')",
    "alter type mood add value 'a label between two others' before 'fine'",
    "create domain price as numeric(10, 2)",
    "create domain word as text collate caseless",
    "create type pair as (n numeric(6, 1), s text)",
    "create type measure as (f float8, i interval, m mood)",
    "create type floatrange as range (subtype = float8)",
    "create type spanrange as range (subtype = interval)",
]

# Types whose values only the server makes.
WITHOUT_INPUT = {"pg_node_tree", "pg_ndistinct", "pg_dependencies", "pg_mcv_list", "pg_brin_bloom_summary",
                 "pg_brin_minmax_multi_summary", "gtsvector", "ghstore", "gtrgm", "ltree_gist", "gbtreekey2",
                 "gbtreekey4",
                 "gbtreekey8", "gbtreekey16", "gbtreekey32", "gbtreekey_var"}

LONG = "long" * 50
# It does not compress, and is stored outside its row.
HUGE = "".join(random.Random(0).choices(string.ascii_lowercase, k=9000))
HUGE_BYTES = 1000


def integers(bits):
    return ["0", "1", "-1", "2", "255", "256", "-256", str(2 ** (bits - 1) - 1), str(2 ** (bits - 1) - 2),
            str(-2 ** (bits - 1))]


def decimals(precision, scale):
    greatest, step = f"{'9' * precision}e{-scale}", f"1e{-scale}"
    return ["0", "-0", step, f"-{step}", f"2e{-scale}", f"5e{precision - scale - 1}", greatest, f"-{greatest}", "NaN"]


def ranges(low, middle, high, *more):
    return ["empty", "(,)", f"[{low},{middle})", f"[{low},{middle}]", f"({low},{high}]", f"[{middle},)", f"(,{middle})",
            f"[{middle},{middle}]", f"[{middle},{middle})", *more]


def multiranges(of):
    return ["{}", *(f"{{{r}}}" for r in of), f"{{{of[2]},{of[5]}}}", f"{{{of[6]},{of[7]}}}"]


FLOATS = ["0", "-0", "1", "-1", "0.1", "1.5", "16777216", "NaN", "-NaN", "Infinity", "-Infinity"]
TEXTS = ["", " ", "a", "a ", "a\t", "A", "ä", "z", "ab", "ß", "ss", "😀", "twelve bytes", "twelve bytes!",
         "twelve bytes and a",
         "twelve bytes and b"]
LONG_TEXTS = [*TEXTS, LONG + "a", LONG + "b", HUGE]
SHORT_TEXTS = [t for t in TEXTS if len(t) < 5]
MOMENTS = ["-infinity", "infinity", "4713-01-01 BC", "294276-12-30 23:59:59", "2000-01-01",
           "1999-12-31 23:59:59.999999",
           "2000-01-01 00:00:00.000001", "2021-03-28 02:30", "2021-10-31 02:30"]
SPANS = ["0", "1 mon", "30 days", "720 hours", "1 mon -30 days", "-1 day", "-24 hours", "0.000001", "1 year"]
NETWORKS = ["0.0.0.0/0", "10.0.0.0/8", "10.0.0.0/16", "10.0.0.0", "255.255.255.255", "::/0", "::1", "::ffff:10.0.0.0",
            "ffff::/16"]
OIDS = ["0", "1", "2147483647", "2147483648", "4294967295"]
JSONS = ["null", "true", "false", "0", "-0.0", "1", "1.00", "1e40", '""', '"a"', "[]", "{}", "[1]", "[1.0]", "[[]]",
         "[null]",
         '{"a": 1, "b": null}', '{"b": null, "a": 1.0}', f'"{LONG}"', f'["{HUGE}"]']
SNAPSHOTS = ["1:1:", "10:20:10,15", "10:20:"]
RANGES = {
    "int4": ranges(-2147483648, 1, 2147483646),
    "int8": ranges(-2 ** 63, 1, 2 ** 63 - 2),
    "num": ranges("-Infinity", "1.0", "NaN", "[1.00,1]", "[1,Infinity]"),
    "float": ranges("-Infinity", "0", "NaN", "[-0,0]", "[0,Infinity]"),
    "date": ranges("-infinity", "2000-01-01", "infinity"),
    "ts": ranges("-infinity", "2000-01-01", "infinity"),
    "tstz": ranges("-infinity", "2000-01-01", "infinity"),
    "span": ranges("-1 day", "1 mon", "1 year", "[30 days,720:00:00]"),
}

# Values whose sums overflow, which depends on the order of rows.
UNSUMMABLE = {
    "float4": ["3.4028235e38", "-3.4028235e38", "1e-45"],
    "float8": ["1.7976931348623157e308", "-1.7976931348623157e308", "5e-324"],
    "interval": ["178000000 years", "-178000000 years", "2147483647 days", "2562047788 hours"],
    "money": ["92233720368547758.07", "-92233720368547758.08"],
}

VALUES = {
    "bool": ["true", "false"],
    "int2": integers(16),
    "int4": integers(32),
    "int8": integers(64),
    "float4": FLOATS,
    "float8": [*FLOATS, "16777217"],
    "numeric": ["0", "-0.00", "1", "1.0", "1.00", "-1", "0.1", "1e9", "999999999.999999999", "9223372036854775808",
                "1e-40", "-1e40",
                "1" * 700, "NaN", "Infinity", "-Infinity"],
    **{f"numeric({p},{s})": decimals(p, s) for p,
       s in [(1, 0), (10, 2), (18, 0), (18, 18), (19, 2), (38, 10), (39, 1), (4, -2), (3, 5)]},
    "price": decimals(10, 2),
    "money": ["0", "0.01", "-0.01", "1000"],
    "text": LONG_TEXTS,
    "text collate swedish": LONG_TEXTS,
    "text collate caseless": LONG_TEXTS,
    "word": TEXTS,
    "varchar": LONG_TEXTS,
    "varchar(4)": SHORT_TEXTS,
    "bpchar": LONG_TEXTS,
    "char(4)": SHORT_TEXTS,
    "char(20)": TEXTS,
    "char(4) collate swedish": SHORT_TEXTS,
    "char(4) collate caseless": SHORT_TEXTS,
    "name": [*TEXTS, LONG],
    "citext": LONG_TEXTS,
    '"char"': ["", "a", "A", "\\177", "\\200", "\\377"],
    "refcursor": ["", "a", LONG],
    "bytea": ["", "\\x00", "\\x0000", "\\x0001", "\\x7f", "\\x80", "\\xff", "\\x" + "ff" * 12, "\\x" + "ff" * 16,
              "\\x" + "00" * 13, LONG, HUGE],
    "bit": ["0", "1"],
    "bit(9)": ["000000000", "000000001", "100000000", "111111111"],
    "varbit": ["", "0", "00", "1", "10", "00000000", "000000000", "1" * 200],
    "date": ["-infinity", "infinity", "4713-01-01 BC", "5874897-12-31", "294277-01-01", "2000-01-01", "1999-12-31",
             "2021-03-28"],
    "timestamp": MOMENTS,
    "timestamp(0)": MOMENTS,
    "timestamptz": [*MOMENTS, "2000-01-01 05:00+06", "2021-10-31 02:30+02"],
    "time": ["00:00", "00:00:00.000001", "12:00", "23:59:59.999999", "24:00"],
    "timetz": ["00:00+15:59", "00:00+0", "12:00+0", "13:00+1", "11:00-1", "24:00+0", "24:00-15:59"],
    "interval": SPANS,
    "interval day to second(0)": SPANS,
    "uuid": ["0" * 32, "0" * 31 + "1", "0" * 16 + "8" + "0" * 15, "7" + "f" * 31, "8" + "0" * 31, "f" * 32],
    "inet": [*NETWORKS, "10.0.0.1/8"],
    "cidr": NETWORKS,
    "macaddr": ["000000000000", "000000000001", "7fffffffffff", "800000000000", "ffffffffffff"],
    "macaddr8": ["0" * 16, "000000000000", "8" + "0" * 15, "f" * 16],
    "oid": OIDS,
    "xid": OIDS,
    "cid": OIDS,
    "xid8": ["0", "1", str(2 ** 63 - 1), str(2 ** 63), str(2 ** 64 - 1)],
    "tid": ["(0,0)", "(0,1)", "(0,65535)", "(1,0)", "(2147483648,1)", "(4294967295,65535)"],
    "pg_lsn": ["0/0", "0/FFFFFFFF", "1/0", "80000000/0", "FFFFFFFF/FFFFFFFF"],
    **{name: ["0", known, "2147483648", "4294967295"] for name, known in [
        ("regproc", "now"), ("regprocedure", "abs(int4)"), ("regoper", "||/"), ("regoperator", "+(int4,int4)"),
        ("regclass", "pg_class"),
        ("regtype", "int4"), ("regconfig", "simple"), ("regdictionary", "simple"), ("regnamespace", "pg_catalog"),
        ("regrole", "pg_monitor"), ("regcollation", '"C"')]},
    "int2vector": ["", "0", "1", "-1", "1 2", "2", "32767 -32768"],
    "oidvector": ["", "0", "1 2", "2", "4294967295"],
    "aclitem": ["=r/postgres", "postgres=arw/postgres"],
    "txid_snapshot": SNAPSHOTS,
    "pg_snapshot": SNAPSHOTS,
    "json": JSONS,
    "jsonb": JSONS,
    "jsonpath": ["$", "$.a", "$.a == 1", "strict $[*] ? (@ > 0)"],
    "xml": ["", "<a/>", "<a></a>", f"<a>{HUGE}</a>"],
    "tsvector": ["", "a", "a:1", "a:1A", "a b", "b a", "ab", "a:1 b:2", "ä:16383", LONG],
    "tsquery": ["", "a", "!a", "a:*", "a:A", "a & b", "b & a", "a | b", "a <-> b", "!a & !b"],
    "point": ["(0,0)", "(-0,0)", "(1,1)", "(1,-1)", "(1e100,-1e100)", "(Infinity,1)", "(NaN,NaN)"],
    "line": ["{1,-1,0}", "{0,1,-0}", "{1,0,1e100}", "{NaN,1,Infinity}"],
    "lseg": ["[(0,0),(0,0)]", "[(0,0),(1,1)]", "[(1,1),(-0,0)]", "[(-1e100,0),(Infinity,NaN)]"],
    "path": ["[(0,0)]", "[(0,0),(1,1)]", "((0,0),(1,1))", "((0,0),(1e100,NaN),(1,-0))"],
    "polygon": ["((0,0))", "((0,0),(0,1),(1,1))", "((-1,-1),(-1,2),(2,2),(2,-1))", "((0,0),(1e100,0),(0,5))"],
    "circle": ["<(0,0),0>", "<(0,0),1>", "<(1,1),1>", "<(1e100,-0),2>"],
    "box": ["(0,0),(0,0)", "(0,0),(1,1)", "(1,1),(0,0)", "(-1,-1),(2,2)", "(1,1),(2,2)", "(-1e100,0),(1e100,1)"],
    **{f"{name}range": values for name, values in RANGES.items()},
    **{f"{name}multirange": multiranges(values) for name, values in RANGES.items()},
    "hstore": ["", "a=>1", "a=>NULL", 'a=>""', "a=>1,b=>2", "b=>2,a=>1", '""=>1', f"a=>{LONG}"],
    "ltree": ["", "a", "a.b", "a.b.c", "ab", "A", "b", LONG],
    "lquery": ["a", "*", "a.*{1,}", "*.b|c"],
    "ltxtquery": ["a", "a & !b"],
    "mood": ["sad", "fine", "", "a label between two others"],
    "pair": ["(,)", "(1,)", "(1.0,)", '(1,"")', "(1,a)", "(,a)", "(NaN,a)", "(-1,a)", f"(0,{LONG})"],
    "measure": ["(,,)", "(0,1 mon,sad)", "(-0,30 days,sad)", "(0,1 mon,fine)", "(NaN,,)", "(Infinity,0,)"],
}

# Kinds that are compared with each other.
FAMILIES = [
    ["int2", "int4", "int8", "float4", "float8", "numeric", "numeric(10,2)", "numeric(18,0)", "numeric(19,2)",
     "numeric(3,5)", "price"],
    ["date", "timestamp", "timestamptz"],
    ["text", "varchar(4)", "bpchar", "char(4)", "char(20)", "name", "citext", "text collate caseless"],
    ["time", "timetz", "interval"],
    ["inet", "cidr"],
    ["bit(9)", "varbit"],
    ["oid", "regclass", "int2"],
]


def quoted(text):
    return "null" if text is None else "'" + text.replace("'", "''") + "'"


@dataclasses.dataclass
class Kind:
    number: int
    name: str
    values: list  # texts, in the seed's order, and None
    unsummable: list

    @property
    def type(self):
        return self.name.partition(" collate ")[0]

    @property
    def modest(self):
        """The values that fit into rows, keys and statements."""
        return [v for v in self.values if v is None or len(v) < HUGE_BYTES]

    def literal(self, value):
        return f"{quoted(value)}::{self.type}"


def arrays_of(name, values, rng):
    texts = ['"' + v.replace("\\", "\\\\").replace('"', '\\"') + '"' for v in values if len(v) < HUGE_BYTES]
    first, second = rng.sample(texts, 2)
    shapes = ["{}", "{NULL}", "{A|NULL}", "{NULL|A}", "{A|B}", "{B|A}", "{{A}|{B}}", "[0:1]={A|B}"]
    if name == "ltree":  # the operators of its arrays refuse NULL and a second dimension
        shapes = [shape for shape in shapes if "NULL" not in shape and "{{" not in shape]
    fill = str.maketrans({"A": first, "B": second, "|": ";" if name == "box" else ","})
    return [shape.translate(fill) for shape in shapes] + [f"{{{text}}}" for text in texts]


def all_kinds(rng):
    """Those of VALUES, then their arrays."""
    named = [(name, values + UNSUMMABLE.get(name, [])) for name, values in VALUES.items()]
    for name, values in named[:]:
        plain, collate, collation = name.partition(" collate ")
        named.append((f"{plain}[]{collate}{collation}", arrays_of(name, values, rng)))
    return [Kind(number, name, rng.sample([*values, None], len(values) + 1), UNSUMMABLE.get(name, []))
            for number, (name, values) in enumerate(named)]
