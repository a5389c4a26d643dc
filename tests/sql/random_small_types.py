#!/usr/bin/python3
"""Random values of money, macaddr, macaddr8, point and box through their functions, on RustDB and on PostgreSQL 15.

    tools/oracle.sh tests/sql/random_small_types.py PROGRAM [--seed N] [--queries N]
"""
import argparse
import os
import random
import struct
import sys

from server import Server
from pgwire import Connection, PgError

TYPES = "'{money,macaddr,macaddr8,point,box}'::regtype[]::oid[]"
OTHERS = "'{int2,int4,int8,float4,float8,numeric,text,bool}'::regtype[]::oid[]"
FUNCTIONS = f"""select quote_ident(proname), proargtypes::regtype[]::text from pg_proc
    where prokind = 'f' and (proargtypes::oid[] || prorettype) && {TYPES}
    and (proargtypes::oid[] || prorettype) <@ ({TYPES} || {OTHERS}) order by oid"""
OPERATORS = f"""select oprname, oprleft::regtype, oprright::regtype from pg_operator
    where oprkind = 'b' and array[oprleft, oprright] && {TYPES}
    and array[oprleft, oprright, oprresult] <@ ({TYPES} || {OTHERS}) order by oid"""
# The nearest point of a box is compared only where no rounding is involved (docs/reference/DIFFERENCES.md).
NEAREST = {"dist_pb", "dist_bp", "close_pb", "##", "<->"}
PLAIN = ["0", "1", "2", "-1", "3", "2.5", "-7", "100"]
FLOATS = [*PLAIN * 4, "-0", "1.0000005", "1.000002", "0.1", "1e-200", "1e200", "1.7e308", "NaN", "Infinity", "-inf"]
AMOUNTS = ["0", "1", "-1", "0.01", "$1,200.50", "(3.505)", "-$ 7", "12.994-", "$+.5", "", "92233720368547758.07",
           "-92233720368547758.08", "92233720368547758.075", "1000000", "115.20"]
rng = random.Random()


def address(octets):
    pairs = [rng.choice(["00", "ff", "08", "2B", "80", "7f"]) for _ in range(octets)]
    if octets == 8 and rng.random() < 0.4:
        pairs[3:5] = "ff", "fe"
    size = rng.choice([1, 1, 2, 3, 8])
    return rng.choice("::--.").join("".join(pairs[i:i + size]) for i in range(0, octets, size))


def text(of, floats=FLOATS):
    x, y, z, w = rng.choices(floats, k=4)
    if of == "money":
        return rng.choice([*AMOUNTS, *[str(rng.randrange(10 ** rng.randrange(1, 17)))] * 8])
    if of.startswith("macaddr"):
        return address(6 if of == "macaddr" else rng.choice([6, 8, 8]))
    if of == "point":
        return rng.choice([f"({x},{y})", f" {x} , {y} ", f"( {x}, {y} )"])
    if of == "box":
        return rng.choice([f"({x},{y}),({z},{w})", f"( ({x},{y}) , ({z},{w}) )", f"{x},{y},{z},{w}",
                           f"({x},{y},{z},{w})"])
    if "int" in of:
        return rng.choice(["0", "1", "-1", "7", "32767", "-2147483648", "92233720368547759"])
    return rng.choice([x, x, "0.005", "-1.015"])


def value(of, floats=FLOATS):
    return f"null::{of}" if rng.random() < 0.03 else f"'{text(of, floats)}'::{of}"


def damaged(good):
    """A comma between two numbers stays: PostgreSQL may do without it (docs/reference/DIFFERENCES.md)."""
    at = rng.randrange(len(good) + 1)
    stays = good[at:at + 1] == "," and good[at + 1:at + 2].isalnum() and good[at - 1].isalnum()
    return good[:at] + rng.choice(["", "", *" ,().:$x9["]) + good[at + rng.randrange(2) * (not stays):]


def query(functions, operators):
    name, arguments = rng.choice(functions)
    operator, left, right = rng.choice(operators)
    of, ordered = rng.choice(["money", "macaddr", "macaddr8", "point", "box"]), rng.choice(["money", "macaddr8"])
    arguments = [value(t.strip('"'), PLAIN if name in NEAREST else FLOATS)
                 for t in arguments.split("{")[1][:-1].split(",")]
    floats = PLAIN if operator in NEAREST and left != right else FLOATS
    shape = rng.choice([("point", "float8"), ("box", "point")])
    index = rng.choice(["0", "1", "0", "1", "2", "null", "0][0"])

    def rows(of):
        return f"unnest(array[{', '.join(value(of) for _ in range(5))}]) with ordinality t(v, n)"
    return rng.choice([
        *[f"select {name}({', '.join(arguments)})", f"select {value(left, floats)} {operator} {value(right, floats)}",
          f"select '{damaged(text(of))}'::{of}"] * 4,
        f"select array[{value(of)}, {value(of)}]::text::{of}[], to_json({value(of)}), row({value(of)})",
        f"select n, rank() over (order by v), count(*) over (partition by v) from {rows(ordered)} order by n",
        f"select min(v), max(v), count(distinct v), sum(v / 8) from {rows('money')}",
        f"select ({value(shape[0])})[{index}]",
        f"update shapes set {shape[0]} = {value(shape[0])}; "
        f"update shapes set {shape[0]}[{index}] = {value(shape[1])} returning {shape[0]}"])


def answer(c, sql):
    try:
        return c.query(sql)[-1].rows
    except PgError as e:
        return e.sqlstate


def binary_forms(c, of, raw):
    """What the bytes are read as: in text, and in binary again."""
    stream = b"PGCOPY\n\xff\r\n\0" + struct.pack("!iihi", 0, 0, 1, len(raw)) + raw + b"\xff\xff"
    try:
        c.query(f"begin; create temp table received (v {of})")
        c.query("copy received from stdin (format binary)", stream)
        return answer(c, "declare c binary cursor for select v::text, v from received; fetch c")
    except PgError as e:
        return e.sqlstate
    finally:
        c.query("rollback")


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("program")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--queries", type=int, default=4000)
    options = parser.parse_args()
    rng.seed(options.seed)
    differences = []
    with Server(options.program) as server:
        ours, theirs = server.connect(), Connection(host=os.environ["PGHOST"], port=int(os.environ["PGPORT"]))
        functions, operators = ([[v.decode() for v in row] for row in theirs.query(sql)[-1].rows]
                                for sql in (FUNCTIONS, OPERATORS))
        for c in (ours, theirs):
            c.query("set lc_monetary = 'C'; create temp table shapes as select null::point, null::box")
        for _ in range(options.queries):
            sql = query(functions, operators)
            got, expected = answer(ours, sql), answer(theirs, sql)
            if got != expected:
                differences.append(f"# {sql}\n#   gives {got}\n#   and not {expected}")
        for of, size in [("money", 8), ("macaddr", 6), ("macaddr8", 6), ("macaddr8", 8), ("point", 16), ("box", 32)]:
            for length in (size - 1, size, size, size, size + 1):
                raw = rng.randbytes(length)
                got, expected = binary_forms(ours, of, raw), binary_forms(theirs, of, raw)
                if got != expected:
                    differences.append(f"# {raw.hex()} as {of}\n#   gives {got}\n#   and not {expected}")
    print("1..1", *sorted(differences, key=len)[:20], sep="\n")
    print(f"{'not ok' if differences else 'ok'} 1 - {len(differences)} of {options.queries} answers differ")
    return bool(differences)


if __name__ == "__main__":
    sys.exit(main())
