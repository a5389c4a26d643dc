#!/usr/bin/python3
"""Random ranges and multiranges through their functions, on RustDB and on PostgreSQL 15: the answers must be equal.

    tools/oracle.sh tests/sql/random_ranges.py PROGRAM [--seed N] [--queries N]
"""
import argparse
import os
import random
import re
import struct
import sys

from server import Server
from pgwire import Connection, PgError

SMALL = [str(n) for n in range(-2, 8)]
LONG = "7" * 700  # more limbs than are read on the stack
TIMES = ["-infinity", "0044-03-15 BC", "2020-01-01", "2020-01-01 00:00:00.000001", "2020-01-02 03:04", "2020-07-01",
         "2021-01-01", "infinity"]
# The prefix of the types' names: their subtype, and values of it in ascending order.
KINDS = {
    "int4": ("int4", ["-2147483648", *SMALL, "2147483646", "2147483647"]),
    "int8": ("int8", ["-9223372036854775808", *SMALL, "2147483647", "9223372036854775807"]),
    "num": ("numeric", ["-Infinity", "-1e30", "0", "0.0", "1", "1.00", "1.5", "2", "2.0", LONG, LONG + ".0",
                        LONG + ".1", "Infinity", "NaN"]),
    "date": ("date", ["-infinity", "0044-03-15 BC", *(f"2020-01-0{n}" for n in range(1, 8)), "5874897-12-31",
                      "infinity"]),
    "ts": ("timestamp", TIMES),
    "tstz": ("timestamptz", TIMES),
}
PREDICATES = ["@>", "<@", "&&", "<<", ">>", "&<", "&>", "-|-"]
PARTS = ["lower", "upper", "isempty", "lower_inc", "upper_inc", "lower_inf", "upper_inf"]
COPY_HEAD, COPY_END = b"PGCOPY\n\xff\r\n\0" + bytes(8), b"\xff\xff"
rng = random.Random()


def bounds(kind):
    values = KINDS[kind][1]
    places = sorted(rng.choices(range(len(values)), k=2), reverse=rng.random() < 0.01)
    if rng.random() < 0.5:
        places[1] = min(places[1], places[0] + 2)
    return [values[i] if rng.random() < 0.93 else "" for i in places]


def brackets():
    return rng.choice("[(") + rng.choice("])")


def text(kind, shape):
    if shape == "multirange":
        return "{" + ",".join(text(kind, "range") for _ in range(rng.randrange(4))) + "}"
    return "empty" if rng.random() < 0.08 else ",".join(bounds(kind)).join(brackets())


def damaged(whole, pieces):
    for _ in range(rng.randrange(3)):
        at = rng.randrange(len(whole) + 1)
        whole = whole[:at] + rng.choice(pieces) + whole[at + rng.randrange(2):]
    return whole


def query(kind, shape):
    def value(of=shape):
        return f"'{text(kind, of)}'::{kind}{of}"

    def argument(bound):
        return f"'{bound}'::{subtype}" if bound else "null"
    subtype, values = KINDS[kind]
    a, b, other, multi = value(), value(), value(rng.choice(["range", "multirange"])), value("multirange")
    element, ends = argument(rng.choice(values)), ", ".join(map(argument, bounds(kind)))
    some = ", ".join(value() for _ in range(rng.randrange(1, 5)))
    rows = f"unnest(array[{some}, {a}, {a}, null]) with ordinality t(r, n)"
    noise = ["", '""', "EMPTY", *'  "\\,()[]{}'] if kind.startswith("int") else [""]
    return rng.choice([
        f"select {a}, to_json({a}), array[{a}], row({a}), " + ", ".join(f"{f}({a})" for f in PARTS),
        *["select " + ", ".join(f"{a} {op} {other}" for op in PREDICATES)] * 4,
        "select " + ", ".join(f"{a} {op} {b}" for op in ("=", "<>", "<", "<=", ">", ">=")) + f", {shape}_cmp({a}, {b})",
        f"select {a} @> {element}, {element} <@ {a}, {a} && '{text(kind, shape)}', {a} @> null::{subtype}",
        *[f"select {a} {op} {b}" for op in "+-*"],
        f"select range_merge({value('range')}, {value('range')}), range_merge({multi}), unnest({multi})",
        f"select {kind}range({ends}), {kind}range({ends}, {rng.choice([*[repr(brackets())] * 9, 'null', repr('[x')])})",
        f"select {kind}multirange({', '.join(value('range') for _ in range(rng.randrange(4)))})",
        f"select multirange({value('range')}), {value('range')}::{kind}multirange",
        f"select {kind}range_subdiff({element}, {argument(rng.choice(values))})",
        f"select n, rank() over (order by r), count(*) over (partition by r) from {rows} order by n",
        f"select min(n), count(*) from {rows} group by r order by 1",
        f"select range_agg(r), range_intersect_agg(r order by n) from {rows} group by n % 2 order by n % 2",
        f"select range_agg(r) over w, range_intersect_agg(r) over w from {rows} "
        "window w as (order by n rows 1 preceding)",
        *[f"select '{damaged(text(kind, shape), noise)}'::{kind}{shape}"] * 3,
        f"copy (select {a}) to stdout (format binary)"])


def answer(c, sql, data=None):
    try:
        rows = c.query(sql, data)[-1].rows
    except PgError as e:
        return e.sqlstate, e.fields.get("D")
    if not sql.startswith("copy"):
        return rows
    # PostgreSQL sends an infinite numeric with a display scale of 32, which no receiver reads.
    return re.sub(b"([\xd0\xf0]\0\0) ", b"\\1\0", b"".join(row[0] for row in rows))


def binary_input(theirs, kind, shape):
    """A COPY of what PostgreSQL sends for a value, at times with other flags or cut short."""
    try:
        sent = theirs.query(f"select {shape}_send('{text(kind, shape)}'::{kind}{shape})")[-1].rows[0][0]
    except PgError:
        sent = b"\\x01"
    field = bytes.fromhex(sent[2:].decode())
    field = rng.choice([field, field, field[:-1], field + b"\0", bytes([rng.randrange(256)]) + field[1:]
                        if shape == "range" else field])
    return (f"delete from t; copy t ({kind}{shape}) from stdin (format binary); select {kind}{shape} from t",
            COPY_HEAD + struct.pack("!hi", 1, len(field)) + field + COPY_END)


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("program")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--queries", type=int, default=3000)
    options = parser.parse_args()
    rng.seed(options.seed)
    differences = []
    columns = ", ".join(f"{kind}{shape} {kind}{shape}" for kind in KINDS for shape in ("range", "multirange"))
    with Server(options.program) as server:
        ours, theirs = server.connect(), Connection(host=os.environ["PGHOST"], port=int(os.environ["PGPORT"]))
        for c in (ours, theirs):
            c.query(f"set timezone = 'Europe/Paris'; create temp table t ({columns})")
        for _ in range(options.queries):
            of = rng.choice(list(KINDS)), rng.choice(["range", "multirange"])
            sql, data = binary_input(theirs, *of) if rng.random() < 0.08 else (query(*of), None)
            got, expected = answer(ours, sql, data), answer(theirs, sql, data)
            # PostgreSQL up to 15.18 refuses a difference that no float8 holds. Later releases give an infinity.
            is_older = "numrange_subdiff" in sql and expected == ("22003", None) and "Infinity" in str(got)
            if got != expected and not is_older:
                differences.append(f"# {sql} {data or ''}\n#   gives {got}\n#   and not {expected}")
    print("1..1", *sorted(differences, key=len)[:12], sep="\n")
    print(f"{'not ok' if differences else 'ok'} 1 - {len(differences)} of {options.queries} answers differ")
    return bool(differences)


if __name__ == "__main__":
    sys.exit(main())
