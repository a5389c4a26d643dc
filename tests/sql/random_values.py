#!/usr/bin/python3
"""Expressions over values of mixed types, under all settings of output, compared with a PostgreSQL 15.

    tools/oracle.sh tests/sql/random_values.py PROGRAM [--seed 1] [--queries 2000] [--kind NAME]

What tools/coverage_of_sql.py does not see, which gives each function arguments of its own types: which operator or function is chosen for mixed types
and literals without one, and what the results' types are; how values look under each DateStyle, IntervalStyle, extra_float_digits and TimeZone; moments
beside changes of the clock; overflows; templates of to_char put together at random. Texts of errors are not compared, SQLSTATEs are.
"""
import argparse
import os
import random
import sys

import server
from pgwire import Connection, PgError
from random_sql import VALUES

TYPES = [t for t in VALUES if t not in ("mood", "small", "pair")] + ["inet", "json"]
HOSTILE = {
    "int2": ["32766"], "int4": ["2147483646"], "int8": ["-9223372036854775808", "9223372036854775806"],
    "numeric": ["-Infinity", "1e-20", "99999999999999999999999999999", "0.5", "-0.00", "1e300"], "float4": ["3.4028235e38", "1e-45", "-0", "Infinity", "0.1"],
    "float8": ["1.7976931348623157e308", "5e-324", "-0", "Infinity", "0.1", "1e15", "1e16", "123456789012345678"],
    "date": ["-infinity", "4713-01-01 BC", "5874897-12-31", "0001-01-01"], "time": ["00:00:00.000001"],
    "timestamp": ["infinity", "294276-12-31 23:59:59.999999", "4713-01-01 00:00:00 BC", "0001-01-01", "2021-03-28 02:30:00", "2021-10-31 02:30:00"],
    "timestamptz": ["infinity", "4713-01-02 00:00:00+00 BC", "0044-03-15 12:00:00+00 BC", "2021-03-28 01:00:00+00", "2021-10-31 01:00:00+00",
                    "1883-11-18 17:00:00+00", "2100-07-01 00:00:00+00"],
    "interval": ["-1 day 02:03:04", "178000000 years", "-0.5 sec", "1 mon -1 day 00:00:01", "-1 year -2 mons 3 days", "2147483647 days", "1 day -00:00:00.000001",
                 "2562047788 hours", "-14 mons 5 days -1:02:03.4"],
    "text": ["-5", "é" * 20, "NaN", "\t", "1e3", "12:00", "1 day", "t"], "inet": ["10.0.0.1", "::1/64", "10.0.0.0/8"], "json": ['{"a": 1}', "null", "[1]"]}
OPERATORS = ["+", "-", "*", "/", "%", "=", "<>", "<", ">=", "||", "^", "&", "|", "#", "<<", ">>", "~", "~~", "@>", "&&", "->", "->>", "is distinct from"]
FUNCTIONS = {  # by how many arguments they take
    1: ["abs", "length", "lower", "round", "sign", "sqrt", "ceil", "floor", "trunc", "sum", "avg", "min", "max", "stddev", "ln", "exp", "to_json", "quote_literal",
        "quote_nullable", "md5", "bool_and", "array_agg", "pg_typeof", "upper", "initcap", "btrim", "reverse", "char_length", "octet_length", "isfinite",
        "justify_interval", "justify_hours", "justify_days", "factorial", "chr", "ascii", "to_hex", "count", "bit_and", "concat", "cardinality", "age", "sin"],
    2: ["round", "mod", "power", "trunc", "left", "right", "repeat", "concat", "greatest", "least", "coalesce", "nullif", "date_trunc", "date_part", "div", "gcd",
        "atan2", "log", "position", "strpos", "substr", "age", "to_char", "to_number", "to_timestamp", "to_date", "timezone", "array_append", "array_prepend",
        "array_cat", "array_position", "array_remove", "array_to_string", "string_to_array", "lpad", "starts_with", "encode", "trim_array", "corr", "string_agg"],
    3: ["substr", "substring", "overlay", "replace", "translate", "split_part", "lpad", "rpad", "width_bucket", "make_date", "make_time", "coalesce", "greatest",
        "array_replace", "date_trunc", "regexp_replace", "concat_ws", "format"]}
STYLES = {
    "datestyle": ["ISO, MDY", "ISO, DMY", "SQL, MDY", "SQL, DMY", "Postgres, MDY", "Postgres, DMY", "German, YMD"],
    "intervalstyle": ["postgres", "postgres_verbose", "sql_standard", "iso_8601"], "extra_float_digits": [str(i) for i in range(-15, 4)],
    "timezone": ["UTC", "America/New_York", "Europe/Paris", "Asia/Kolkata", "Australia/Lord_Howe", "<+0330>-3:30", "EST5EDT", "Africa/Monrovia", "Pacific/Apia"],
    "bytea_output": ["hex", "escape"]}
DATE_PARTS = ("HH HH12 HH24 MI SS MS US FF1 FF2 FF3 FF4 FF5 FF6 SSSS SSSSS AM A.M. PM P.M. am a.m. pm p.m. Y,YYY YYYY YYY YY Y IYYY IYY IY I BC B.C. AD A.D. bc ad "
              "MONTH Month month MON Mon mon MM DAY Day day DY Dy dy DDD IDDD DD D ID W WW IW CC J Q RM rm TZ tz TZH TZM OF").split()
NUMBER_PARTS = ["9", "9", "9", "99", "999", "0", "0", "00", ".", "D", ",", "G", "PR", "S", "L", "PL", "MI", "SG", "RN", "rn", "TH", "th", "V", "EEEE", "B", "$", " ", '"x"', "FM"]


class Values:
    def __init__(self, rng):
        self.rng = rng

    def literal(self, of=None, untyped=0.2):
        r = self.rng
        of = of or r.choice(TYPES)
        text = r.choice(VALUES.get(of, []) + 2 * HOSTILE.get(of, []))
        if r.random() < 0.04:
            return "null" if r.random() < untyped else f"null::{of}"
        if r.random() < untyped:
            plain = text.replace(".", "", 1).replace("-", "", 1)
            return text if of in ("int4", "int8", "numeric") and plain.isascii() and plain.isdigit() else "'" + text.replace("'", "''") + "'"
        return "'" + text.replace("'", "''") + f"'::{of}"

    def mixed(self):
        """An operator between any two types."""
        a, b, op = self.literal(), self.literal(), self.rng.choice(OPERATORS)
        return f"select pg_typeof(x), x from (select {a} {op} {b} as x) y"

    def call(self):
        """A function with arguments of any types."""
        n = self.rng.choice(list(FUNCTIONS))
        name = self.rng.choice(FUNCTIONS[n])
        return f"select pg_typeof(x), x from (select {name}({', '.join(self.literal() for _ in range(n))}) as x) y"

    def choice(self):
        """Types that have to agree."""
        a, b, c = (self.literal() for _ in range(3))
        form = self.rng.choice(["case when true then {0} else {1} end", "coalesce({0}, {1}, {2})", "array[{0}, {1}]", "greatest({0}, {1}, {2})",
                                "{0} in ({1}, {2})", "{0} between {1} and {2}", "nullif({0}, {1})"])
        return f"select pg_typeof(x), x from (select {form.format(a, b, c)} as x) y"

    def output(self):
        """How a value looks, and whether it can be read again so."""
        of = self.rng.choice(["float4", "float8", "numeric", "date", "time", "timestamp", "timestamptz", "interval", "bytea"])
        value = self.literal(of, 0)
        return f"select x, x::text, array[x], to_json(x), row(x), x::text::{of} = x, x::text::{of} from (select {value} as x) y"

    def moment(self):
        """Beside changes of the clock, and at both ends of what there is."""
        r = self.rng
        zone, span = r.choice(STYLES["timezone"]), self.literal("interval", 0)
        a, b = self.literal(r.choice(["timestamp", "timestamptz", "date"]), 0), self.literal(r.choice(["timestamp", "timestamptz", "date"]), 0)
        unit = r.choice(["hour", "day", "week", "month", "quarter", "year", "decade", "century", "millennium", "minute"])
        form = r.choice(["{a} at time zone '{z}'", "{a} + {s}", "{a} - {s}", "{a} - {b}", "age({a}, {b})", "date_trunc('{u}', {a})", "extract({u} from {a})", "{a}::date",
                         "{a}::timestamptz", "{a}::timestamp", "date_trunc('{u}', {a}::timestamptz, '{z}')", "({a}, {s}) overlaps ({b}, {s})", "{a}::time",
                         "{a}::timetz", "{s} * 1.5", "{s} / 3", "{s} + {s}", "-{s}", "extract(epoch from {a})", "extract(julian from {a})", "date_trunc('{u}', {s})",
                         "extract({u} from {s})", "{a}::timestamptz at time zone {s}", "justify_interval({s})", "{s}::time", "{s} * 1e10", "{a} = {b}", "{a}::timestamp(2)",
                         "{s}::interval day to minute", "{s}::interval(1)", "{s}::interval year"])
        return "select " + form.format(a=a, b=b, s=span, z=zone, u=unit)

    def cast(self):
        """From any type to any other, with lengths."""
        to = self.rng.choice(["varchar(3)", "char(4)", "numeric(5,2)", "numeric(3,-1)", "numeric(2,4)", "timestamp(1)", "timestamptz(0)", "time(3)", "interval(2)", "interval day to hour",
                              "interval month", "bpchar", "name", "\"char\"", "oid", "regtype", "cidr", "int4[]", "text[]", "numeric(4,1)[]", "varchar(2)[]", *TYPES])
        return f"select x, pg_typeof(x) from (select {self.literal()}::{to} as x) y"

    def reading(self):
        """Dates, times and spans as people write them."""
        r = self.rng
        day, month, year = str(r.randint(1, 32)), str(r.randint(1, 13)), str(r.choice([r.randint(0, 99), r.randint(1000, 3000), 12345, 1]))
        day, month = (x.zfill(2) if r.random() < 0.6 else x for x in (day, month))
        year = year.zfill(4) if r.random() < 0.5 else year
        name = r.choice(["jan", "February", "MAR", "Sept", "december", "Apri", "June"])
        sep = r.choice(["-", "/", ".", " "])
        date = r.choice([sep.join(r.sample([day, month, year], 3)), f"{day}{sep}{name}{sep}{year}", f"{name} {day}, {year}", f"{year}{sep}{name}{sep}{day}", f"{year}{month}{day}",
                         f"J{r.randint(2000000, 2600000)}", f"{year}.{r.randint(1, 366):03}", f"{name} {day} {year}", f"{day} {name} {year}", year + month.zfill(2) + day.zfill(2)])
        time = r.choice([f"{r.randint(0, 24)}:{r.randint(0, 60):02}", f"{r.randint(0, 23):02}:{r.randint(0, 59):02}:{r.randint(0, 60):02}", f"{r.randint(0, 13)}:30 pm", "101112", "1:2:3.456789012",
                         "T10:11", "t1011", "12 am", "23:59:59.9999999", "allballs", "0:0", "10.5", "04:05:06,789"])
        zone = r.choice(["", "", "", "z", "+05", "-05:30", " EST", " PST8PDT", "+0530", " Europe/Rome", " -3", " utc+3", "+15:59:59", " gmt", " dst", " mesz", " +24", " America/new_york"])
        tail = r.choice(["", "", "", " BC", " AD", " Mon", " ad bc", " x"])
        text = r.choice([date, date + " " + time, date + " " + time + zone, time + zone + " " + date, date + zone, time + zone, date + "T" + time + zone, time]) + tail
        of = r.choice(["date", "timestamp", "timestamptz", "time", "timetz"])
        if r.random() < 0.25:
            unit = ["s", "sec", "m", "min", "h", "hrs", "d", "days", "w", "mon", "y", "yrs", "decades", "c", "us", "msecs", "", "x", "ago"]
            text = r.choice(["", "@ ", "-"]) + " ".join(r.choice(["", "-", "+"]) + str(r.choice([1, 2, 30, 0.5, 1.75, "1:30", "1-2", "100000000000"])) + r.choice(["", " "]) + r.choice(unit)
                                                       for _ in range(r.randint(1, 4)))
            of = "interval"
        return f"select '{text}'::{of}"

    def template(self):
        r = self.rng
        if r.random() < 0.5:
            text = "".join(r.choice(["", "", "FM"]) + r.choice(DATE_PARTS) + r.choice(["", "", "TH", "th"]) + r.choice(["", " ", "-", ":", '"T"']) for _ in range(r.randint(1, 5)))
            return f"select '[' || to_char({self.literal(r.choice(['timestamp', 'timestamptz', 'interval', 'date']), 0)}, '{text}') || ']'"
        text = "".join(r.choice(NUMBER_PARTS) for _ in range(r.randint(1, 7)))
        return f"select '[' || to_char({self.literal(r.choice(['int4', 'int8', 'numeric', 'float4', 'float8']), 0)}, '{text}') || ']'"


KINDS = ["mixed", "call", "choice", "output", "moment", "template", "cast", "reading"]


def ask(connection, query):
    try:
        return "value", [[None if v is None else v.decode("utf-8", "replace") for v in row] for row in connection.query(query)[-1].rows]
    except PgError as e:
        return "error", e.sqlstate, e.fields.get("M", "")


def is_known(query, want, have):
    """What need not be equal: what PostgreSQL computes by overflowing integers."""
    return ("infinity'" in query and "age(" in query) or ("at time zone '2562047788" in query)


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("program")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--queries", type=int, default=2000)
    parser.add_argument("--kind", choices=KINDS)
    parser.add_argument("--values-only", action="store_true", help="of errors, only crashes and XX000 count: the servers accept different odd spellings of times")
    options = parser.parse_args()
    rng = random.Random(options.seed)
    values = Values(rng)
    theirs = Connection(host=os.environ["PGHOST"], port=int(os.environ["PGPORT"]), user=os.environ["PGUSER"])
    differing = 0
    with server.Server(options.program) as here:
        ours = here.connect()
        for c in (ours, theirs):
            c.query("set statement_timeout = '5s'; set client_min_messages = error")
        for i in range(options.queries):
            if i % 10 == 0:
                styles = "; ".join(f"set {name} = '{rng.choice(choices)}'" for name, choices in STYLES.items())
                ours.query(styles), theirs.query(styles)
            query = getattr(values, options.kind or rng.choice(KINDS))()
            want = ask(theirs, query)
            try:
                have = ask(ours, query)
            except ConnectionError:
                have = "error", "crash", here.log()[-2000:]
                here.process.wait()
                here.start()
                ours = here.connect()
                ours.query("set statement_timeout = '5s'; set client_min_messages = error")
                ours.query(styles)
            if options.values_only and "error" in (want[0], have[0]) and have[1] not in ("crash", "XX000"):
                continue
            if want[:2] != have[:2] and not is_known(query, want, have):
                differing += 1
                print(f"{styles};\n{query}\n    PostgreSQL {want}\n    here       {have}", flush=True)
    print(f"seed {options.seed}: {options.queries} queries, {differing} differ")
    sys.exit(differing > 0)


if __name__ == "__main__":
    main()
