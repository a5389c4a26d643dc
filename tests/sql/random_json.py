#!/usr/bin/python3
"""Random documents and paths through the functions of jsonb, on RustDB and on PostgreSQL 15: the answers must be equal.

    tools/oracle.sh tests/sql/random_json.py PROGRAM [--seed N] [--queries N]
"""
import argparse
import json
import os
import random
import re
import sys

from server import Server
from pgwire import Connection, PgError

KEYS = ["a", "b", "ab", "", "é", "0", "type"]
SCALARS = ["null", "true", "false", "0", "1", "-1", "2", "1.0", "1.50", "-0.0", "128", "-129", "1e2", "1e-3", "1e30",
           "9223372036854775807", "-9223372036854775808", "9223372036854775808", "1000000000", '""', '"a"', '"ab"',
           '"1"', '"1e1"', '"A\\n\\""', '"\\ud83d\\ude00"', '"2020-01-02"', '"2020-01-02 03:04:05"', '"12:00:00"',
           '"2020-01-02 00:00:00+01"', '"12:00:00+05:30"']
STEPS = [*KEYS, "0", "1", "-1", "3", "-9"]
rng = random.Random()


def quoted(text):
    return "'" + text.replace("'", "''") + "'"


def document(depth=3):
    kind = rng.randrange(5 if depth else 1)
    if kind == 0:
        return rng.choice(SCALARS)
    members = [document(rng.randrange(depth)) for _ in range(rng.randrange(4))]
    if kind < 3:
        return "[" + " , ".join(members) + "]"
    return "{ " + ",".join(f"{json.dumps(rng.choice(KEYS))} :{m}" for m in members) + "}"


def predicate(depth, names):
    def operand():
        return value(depth, names)
    forms = [lambda: f"{operand()} {rng.choice(['==', '!=', '<>', '<', '<=', '>', '>='])} {operand()}"] * 4 + [
        lambda: f"exists({operand()})", lambda: f"{operand()} starts with {rng.choice(['$s', json.dumps('a')])}",
        lambda: f"{operand()} like_regex \"{rng.choice(['^a', 'a.', '$', 'b*'])}\" flag \"{rng.choice('ismq')}\""]
    if depth:
        forms += [lambda: f"{predicate(depth - 1, names)} {rng.choice(['&&', '||'])} {predicate(depth - 1, names)}",
                  lambda: f"!({predicate(depth - 1, names)})", lambda: f"({predicate(depth - 1, names)}) is unknown"]
    return rng.choice(forms)()


def accessor(depth, names):
    forms = [lambda: "." + json.dumps(rng.choice(KEYS)), lambda: rng.choice([".a", ".b", ".type", ".*", "[*]", "[*]"]),
             lambda: rng.choice(["[0]", "[last]", "[1 to last]", "[0,2]", "[-1 to 0.9]", ".**", ".**{1}", ".**{last}",
                                 ".**{0 to 1}", ".keyvalue().value", ".keyvalue().key"]),
             lambda: f".{rng.choice(['type', 'size', 'abs', 'floor', 'ceiling', 'double', 'datetime'])}()"]
    if depth:
        forms += [lambda: f" ? ({predicate(depth - 1, [*names, '@', '@', '@'])})"] * 2
    return rng.choice(forms)()


def value(depth, names):
    kind = rng.randrange(10)
    if kind < 2:
        return rng.choice(SCALARS)
    if kind == 2 and depth:
        return f"({value(depth - 1, names)} {rng.choice('+-*/%')} {value(depth - 1, names)})"
    if kind == 3 and depth:
        return f"-{value(depth - 1, names)}"
    return rng.choice(names) + "".join(accessor(depth, names) for _ in range(rng.randrange(3)))


def query():
    a, b, c = (f"{quoted(document())}::jsonb" for _ in range(3))
    steps = [rng.choice(STEPS) for _ in range(rng.randrange(1, 4))]
    path, key, flag = f"array[{', '.join(map(quoted, steps))}]", quoted(steps[0]), rng.choice(["true", "false"])
    subscripts = "".join(f"[{s if s.lstrip('-').isdigit() and rng.random() < 0.7 else quoted(s)}]" for s in steps)
    language = quoted(rng.choice(["", "", "strict "]) + rng.choice([value, value, predicate])(2, ["$", "$", "$v"]))
    call = f"({a}, {language}, jsonb_build_object('v', {b}, 's', 'a'), {flag})"
    rows = f"unnest(array[{', '.join(quoted(document(rng.randrange(3))) for _ in range(8))}]::jsonb[]) with ordinality"
    return rng.choice([
        f"select {a}, jsonb_pretty({a}), jsonb_typeof({a}), jsonb_strip_nulls({a}), {a}::json, to_json(array[{a}])",
        f"select {a} -> {key}, {a} ->> {key}, {a} -> {rng.randrange(-3, 3)}, {a} #> {path}, {a} #>> {path}",
        f"select {a} ? {key}, {a} ?| {path}, {a} ?& {path}, {a} || {b}, ({a}){subscripts}",
        f"select {a} @> {b}, {a} <@ {a} || {b}, {a} @> ({a} #> {path}), jsonb_cmp({a}, {b}) < 0, {a} = {b}",
        f"select {a} - {rng.choice([key, path, rng.randrange(-3, 3)])}", f"select {a} #- {path}",
        f"select {rng.choice(['jsonb_set', 'jsonb_insert'])}({a}, {path}, {b}, {flag})",
        f"update doc set j = {rng.choice([a, a, 'null'])}; update doc set j{subscripts} = {c} returning j",
        f"select {a}::{rng.choice(['int2', 'int4', 'int8', 'float4', 'float8', 'numeric', 'bool'])}",
        f"select * from jsonb_{rng.choice(['each', 'each_text', 'object_keys', 'array_elements_text'])}({a})",
        f"select n, rank() over (order by j), count(*) over (partition by j) from {rows} t(j, n) order by n",
        f"select count(distinct j), jsonb_agg(j order by n), jsonb_object_agg(n % 3, j) from {rows} t(j, n)",
        f"select jsonb_build_array({a}, 1.50, null, 'x', row(1, {b})), to_jsonb({a}::json)",
        f"select jsonb_object({path}, {path})",
        f"select * from jsonb_to_record({a}) t(a jsonb, b text, ab json)",
        f"select {language}::jsonpath", f"select {a} @? {language}, {a} @@ {language}",
        *[f"select jsonb_path_{f}{call}" for f in ("query", "query", "query_tz", "query_array", "query_first", "exists",
                                                   "match")]])


def answer(c, sql):
    try:
        return c.query(sql)[-1].rows
    except PgError as e:
        return e.sqlstate


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("program")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--queries", type=int, default=3000)
    options = parser.parse_args()
    rng.seed(options.seed)
    differences = []
    with Server(options.program) as server:
        ours, theirs = server.connect(), Connection(host=os.environ["PGHOST"], port=int(os.environ["PGPORT"]))
        for c in (ours, theirs):
            c.query("set timezone = 'Asia/Tokyo'; create temp table doc as select null::jsonb as j")
        # PostgreSQL up to 15.18 takes a variable of the operators @? and @@ for null. Later releases refuse it.
        is_older = answer(theirs, "select '1'::jsonb @? '$v'") != "42704"
        for _ in range(options.queries):
            sql = query()
            if is_older and " @? " in sql and re.search(r"\$[vs]", sql):
                continue
            got, expected = answer(ours, sql), answer(theirs, sql)
            if got != expected:
                differences.append(f"# {sql}\n#   gives {got}\n#   and not {expected}")
    print("1..1", *sorted(differences, key=len)[:12], sep="\n")
    print(f"{'not ok' if differences else 'ok'} 1 - {len(differences)} of {options.queries} answers differ")
    return bool(differences)


if __name__ == "__main__":
    sys.exit(main())
