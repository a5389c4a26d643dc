#!/usr/bin/python3
"""Random PL/pgSQL functions, on RustDB and on PostgreSQL 15: results, notices, errors and changed rows must be equal.

    tools/oracle.sh tests/sql/random_routines.py PROGRAM [--seed N] [--rounds N]
"""
import argparse
import os
import random
import sys

from server import Server
from pgwire import Connection, PgError

SETUP = """
create table t (id int primary key, n int check (n < 500), s text);
insert into t select g, nullif(g * 3 % 7, 0), 's' || g % 3 from generate_series(1, 8) g;
create function twice(x int) returns int language sql immutable as 'select x * 2';
create function stored(x int) returns int language sql stable as 'select n from t where id = x';
create function below(x int) returns setof t language sql stable as 'select * from t where id < x'"""
CONDITIONS = ["division_by_zero", "unique_violation", "no_data_found", "too_many_rows", "check_violation",
              "data_exception", "integrity_constraint_violation", "sqlstate 'P0001'", "case_not_found", "others"]
NUMBERS = ["a", "b", "c"]
FUNCTIONS = 4  # of a round; each may call the earlier ones
rng = random.Random()


def number(depth=2):
    if depth == 0 or rng.random() < 0.35:
        return rng.choice([*NUMBERS, *NUMBERS, "x", str(rng.randrange(10)), str(rng.randrange(4)), "r.n", "list[2]"])
    p, q = number(depth - 1), number(depth - 1)
    return rng.choice([f"({p} + {q})", f"({p} - {q})", f"({p} * {q} % 100)", f"({p} / {q})", f"coalesce({p}, {q})",
                       f"twice({p})", f"stored({p})", f"length(word || {p})", f"(select max(n) from t where id < {p})",
                       f"(case when {condition(0)} then {p} else {q} end)", f"least({p}, {q})", "cardinality(list)"])


def condition(depth=1):
    p, q = number(depth), number(depth)
    return rng.choice([f"{p} < {q}", f"{p} = {q}", f"{p} >= {q}", f"{p} is null", "found", "not found",
                       f"{p} = any (list)", f"exists (select from t where n = {p})",
                       f"word like '%{rng.randrange(5)}%'"])


def simple(callable_functions):
    v, p, q = rng.choice(NUMBERS), number(), number(1)
    call = f"f{rng.randrange(callable_functions)}({q})" if callable_functions else q
    return rng.choice([
        *[f"{v} := {p};"] * 4, f"{v} := {call};", f"word := left({q} || coalesce(word, ''), 6);", f"r.n := {p};",
        f"list[{rng.randint(1, 4)}] := {p};", f"list := list[1:3] || {q};", f"{v} := ({q} || '')::text;",
        f"select n into {v} from t where id = {q};", f"select * into r from t where id > {q} order by id;",
        f"select n into strict {v} from t where n = {q};", f"select count(*), max(s) into {v}, word from below({q});",
        f"insert into t values ({q} + 8, {p}, word);", f"update t set n = coalesce(n, 1) + 1 where id <= {q};",
        f"delete from t where id = {q} returning n into {v};", f"perform from t where n > {q};",
        f"insert into t values ({q}, 1) on conflict (id) do update set n = t.n + 1 returning * into r;",
        f"execute 'select $1 + count(*) from t where id > $2' into {v} using {p}, {q};",
        f"execute format('update %I set s = %L where id = $1', 't', word) using {q};",
        f"perform from t where id < {q}; get diagnostics {v} = row_count;",
        *["raise notice '% % % % % % %', a, b, c, word, list, r, found;"] * 3,
        f"if {condition()} then raise 'at %', {q}; end if;", f"if {condition()} then return {p}; end if;",
        f"assert coalesce({q}, 0) < 90;",
        f"declare rows cursor (k int) for select n from t where id > k order by id; begin open rows({q}); "
        f"move rows; fetch rows into {v}; close rows; end;"])


def statements(depth, loops, functions):
    return " ".join(statement(depth, loops, functions) for _ in range(rng.randint(1, 4)))


def loop(depth, loops, functions):
    label, v = f"l{depth}", rng.choice(NUMBERS)
    body = statements(depth - 1, [*loops, label], functions)
    count = f"n{depth}"
    return rng.choice([
        f"<<{label}>> for {v} in 1 .. least({number(1)}, 4) loop {body} end loop;",
        f"<<{label}>> for i in reverse 5 .. greatest({number(0)}, 0) by 2 loop {v} := i; {body} end loop {label};",
        f"<<{label}>> for r in select * from t where id < {number(0)} order by id limit 3 loop {body} end loop;",
        f"<<{label}>> for {v} in execute 'select n from t order by id desc limit 2' loop {body} end loop;",
        f"<<{label}>> foreach {v} in array list[1:3] loop {body} end loop;",
        f"declare {count} int := 0; begin <<{label}>> while {count} < 3 and ({condition()}) loop "
        f"{count} := {count} + 1; {body} end loop; end;"])


def statement(depth, loops, functions):
    def inner():
        return statements(depth - 1, loops, functions)
    choice = rng.random()
    if loops and choice < 0.1:
        return f"{rng.choice(['exit', 'continue'])} {rng.choice(['', *loops])} when {condition()};"
    if depth == 0 or choice < 0.55:
        return simple(functions)
    if choice < 0.65:
        return f"if {condition()} then {inner()} elsif {condition()} then {inner()} else {inner()} end if;"
    if choice < 0.7:
        otherwise = rng.choice(["", *[f"else {inner()}"] * 3])
        return f"case {number(0)} when 1, 2 then {inner()} when {number(0)} then {inner()} {otherwise} end case;"
    if choice < 0.85:
        return loop(depth, loops, functions)
    names = sorted(rng.sample(CONDITIONS, 2), key=CONDITIONS.index) + ["others"][:rng.randrange(2)]
    handlers = " ".join(f"when {name} then raise notice '%', sqlstate; {inner()} {rng.choice(['', '', '', 'raise;'])}"
                        for name in names)
    return f"declare {rng.choice(NUMBERS)} int := {rng.randrange(5)}; begin {inner()} exception {handlers} end;"


def function(n):
    return (f"create function f{n}(x int) returns int language plpgsql as $$ declare a int := x + 1; b int := 2; "
            "c int := 5; word text := 'w'; list int[] := '{3,1,4}'; r t := row(1, 2, 'r'); "
            f"begin {statements(3, [], n)} {statements(1, [], n)} return {number()}; end $$")


def outcome(c, sql):
    notices = []
    c.on_notice = lambda fields: notices.append(fields["M"])
    try:
        result = [r.rows for r in c.query(sql)]
    except PgError as e:
        result = e.sqlstate
    return result, notices


def play(systems):
    """One round. Returns the description of its first difference, or None."""
    script = [function(n) for n in range(FUNCTIONS)]
    script += [f"select f{n}({x}); select * from t order by id" for n in range(FUNCTIONS) for x in (1, 3, 6, "null")]
    for c in systems:
        c.query(f"drop schema if exists routines cascade; create schema routines; set search_path = routines; {SETUP}")
    for sql in script:
        got, expected = (outcome(c, sql) for c in systems)
        if got != expected:
            return "\n".join(f"# {line}" for line in (*script[:FUNCTIONS], sql, f"gives {got}", f"and not {expected}"))
    return None


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("program")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=60)
    options = parser.parse_args()
    rng.seed(options.seed)
    with Server(options.program, "--set", "synchronous_commit=off") as server:
        systems = server.connect(), Connection(host=os.environ["PGHOST"], port=int(os.environ["PGPORT"]))
        differences = [found for _ in range(options.rounds) if (found := play(systems))]
    print("1..1", *sorted(differences, key=len)[:3], sep="\n")
    print(f"{'not ok' if differences else 'ok'} 1 - {len(differences)} of {options.rounds} rounds differ")
    return bool(differences)


if __name__ == "__main__":
    sys.exit(main())
