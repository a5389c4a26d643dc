#!/usr/bin/python3
"""Keys of each type, compared with values of each type: whatever is equal must be found in one group.

    tests/shards/test_shard_keys.py PROGRAM [all]

Without `all`, a sample of the types of one kind meet.
"""
import itertools
import sys

import tap
from shards import Shards
from shard_copies import Copies, answer

ALL = sys.argv[2:] == ["all"]
NUMBERS = ["0", "1", "-1", "2", "3", "10", "100", "32767"]
FRACTIONS = [*NUMBERS, "1.0", "1.50", "1.5", "-0.0", "1e2", "0.004", "NaN"]
TEXTS = ["", " ", "a", "a ", "a  ", "A", "ab", "ab ", "abc", "b", "b ", "1"]
DAYS = ["2000-01-01", "2000-01-02", "1999-12-31", "2024-02-29", "infinity"]
MOMENTS = [*DAYS, "2000-01-01 00:00:00.4", "2000-01-01 05:00", "2000-01-01 00:00+05"]
KINDS = {
    "numbers": {"int2": NUMBERS, "int4": [*NUMBERS, "65537"], "int8": [*NUMBERS, "4294967297"], "whole": NUMBERS,
                "oid": NUMBERS, "numeric": [*FRACTIONS, "1e30", "Infinity"], "numeric(9, 2)": FRACTIONS,
                "numeric(30, 8)": FRACTIONS, "numeric(7, -1)": FRACTIONS},
    "texts": {"text": TEXTS, "varchar(3)": TEXTS, "char(3)": TEXTS, "bpchar": TEXTS, "name": TEXTS, "word": TEXTS},
    "moments": {"date": DAYS, "timestamp": MOMENTS, "timestamp(0)": MOMENTS, "timestamptz": MOMENTS},
    "others": {"bool": ["t", "f"], "bytea": TEXTS, "time": ["00:00", "24:00", "12:00:00.5"], "mood": ["sad", "ok"],
               "uuid": [f"{i:032}" for i in range(6)]},
}
VALUES = {name: values for kind in KINDS.values() for name, values in kind.items()}
TABLES = {name: f"t{i}" for i, name in enumerate(VALUES)}
TYPES = "CREATE DOMAIN whole AS int; CREATE DOMAIN word AS varchar(5); CREATE TYPE mood AS ENUM ('sad', 'ok')"


def script():
    yield TYPES
    for name, table in TABLES.items():
        rows = ", ".join(f"('{value}', {i})" for i, value in enumerate(VALUES[name]))
        yield f"CREATE TABLE {table} (k {name}, i int); INSERT INTO {table} VALUES (NULL, -1), {rows}"


def queries(key, other):
    a, b = TABLES[key], TABLES[other]
    values = [f"'{value}'::{other}" for value in VALUES[other]]
    yield " UNION ALL ".join(f"SELECT {n}, i FROM {a} WHERE k = {value}" for n, value in enumerate(values))
    yield " UNION ALL ".join(f"SELECT {n}, i FROM {a} WHERE k = ANY (ARRAY[{v}, NULL])" for n, v in enumerate(values))
    yield f"SELECT a.i, b.i FROM {a} a FULL JOIN {b} b ON a.k = b.k"
    yield f"SELECT a.i, b.i FROM {a} a JOIN {b} b ON a.k::{other} = b.k WHERE a.i < 7"
    yield f"SELECT a.i, b.i FROM {a} a JOIN {b} b ON a.k = b.k WHERE b.k = {values[-1]}"
    yield f"SELECT i FROM {a} WHERE k IN (SELECT k FROM {b})"
    yield f"SELECT count(*) FROM (SELECT k FROM {a} UNION SELECT k FROM {b}) u"
    yield f"SELECT array_agg(i ORDER BY i) FROM {a} WHERE i < 7 GROUP BY k::{other}"
    yield f"UPDATE {a} SET i = i FROM (VALUES ({'), ('.join(values)})) v (x) WHERE k = x RETURNING i"
    yield f"INSERT INTO {a} SELECT k, 99 FROM {b} WHERE i < 7; SELECT count(*) FROM {a} a JOIN {a} b USING (k)"


def compare(pairs):
    answered = 0
    for sql in (sql for key, other in pairs for sql in queries(key, other)):
        wanted, got = (answer(connection, f"BEGIN; {sql}") for connection in (db.plain, db.spread))
        db.both("ROLLBACK")
        answered += len(wanted) == 3
        # Of several rows that fail, any may be the first.
        assert wanted[0] == got[0] and wanted[2:] == got[2:], (sql, wanted, got)
    assert answered > 0


def types_of_one_kind_meet():
    for kind in KINDS.values():
        compare(list(itertools.product(kind, repeat=2))[::1 if ALL else 7])


def types_of_different_kinds_meet():
    compare((a, b) for x, y in itertools.permutations(KINDS.values(), 2) for a in x for b in y)


with Shards(sys.argv[1]) as server:
    db = Copies(server, "; ".join(script()), dict.fromkeys(TABLES.values(), "k"))
    db.both("SET timezone = 'America/New_York'")
    tap.run(types_of_one_kind_meet, *([types_of_different_kinds_meet] if ALL else []))
