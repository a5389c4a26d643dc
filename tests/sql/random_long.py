#!/usr/bin/python3
"""Random queries and changes over long values on RustDB and on PostgreSQL 15: no reference may be taken for its value.

    tools/oracle.sh tests/sql/random_long.py build/rustdb [--seed N] [--rounds N] [--set NAME=VALUE ...]

A round has its own tables, indexes and triggers. Each statement runs under random settings, and must give the same rows
or SQLSTATE. At the end `rustdb check` must find one owner for each value. Speaks TAP, one test a round.
"""
import argparse
import os
import random
import subprocess
import sys

import server
from pgwire import Connection, PgError

STEPS = 60
SCHEMA = """
drop schema if exists long cascade; create schema long; set search_path = long;
create function made(i int) returns text immutable language sql as $$
  select repeat(md5((i % 11)::text),
    case when i = 3 then {longest} else (array[null, 1, 70, 90, 130])[1 + i % 5] end) $$;
create table t (id int primary key, k int, a text, b text, j jsonb {extra});
create table p (id int, k int, a text, gone int, b text, j jsonb) partition by hash ({key});
create table p0 partition of p for values with (modulus 2, remainder 0);
alter table p drop gone;
create table p1 partition of p for values with (modulus 2, remainder 1);
create table log (v text);
insert into t select i, i % 4, made(i), made(i * 2), to_jsonb(array[made(i + 30)]) from generate_series(1, 20) i;
insert into p select id, k, b, a, j from t;
create function by_sql() returns setof p language sql as 'table p';
create function by_query() returns setof p language plpgsql as 'begin return query table p; end';
create function by_loop() returns setof p language plpgsql as $$ declare r record; begin
  for r in table p loop r.k := length(r.b) % 4; return next r; end loop; end $$;
create function changes() returns trigger language plpgsql as $$ declare r record; begin {before}; return new; end $$;
create function logs() returns trigger language plpgsql as $$ begin {after}; return null; end $$;
create function logs_all() returns trigger language plpgsql as $$ begin
  insert into log select md5(a) from (select * from rows order by id limit 5) x; return null; end $$"""
EXTRAS = ["", ", check (length(a) <> 44)", ", g text generated always as (a) stored",
          ", g text generated always as (md5(b)) stored"]
BEFORE = ["new.k := new.k + 1", "new.a := old.b", "new.a := old.a", "return old", "old.k := 1; return old",
          "r := new; return r", "return coalesce(new, old)", "return case new.k when 1 then old when 2 then new end",
          "r := coalesce(old, new); r.a := r.b; select length(r.b) % 3 into r.k; return r",
          "new := old", "new.k := length(new.a) % 5", "new.k := octet_length(coalesce(new.a, old.b)) % 7",
          "new.j[1] := '1'",
          "select new.b, new.a into new.a, new.b", "if new.a is not distinct from old.a then new.k := 2; end if",
          "for i in 1..2 loop new.k := ascii(new.b) % 3; end loop", "execute 'select ($1).b' into new.a using old"]
AFTER = ["insert into log values (md5(old.a) || md5(new.b))", "insert into log values (md5(to_jsonb(old)::text))",
         "if old.j = new.j then insert into log values (old.id); end if"]
OBJECTS = ["index on {t} (k)", "index on {t} (md5(a))", "index on {t} using hash (b)", "index on {t} (id)",
           "trigger a before update on {t} for each row execute function changes()",
           "trigger b before update on {t} for each row when (old.a > new.b) execute function changes()",
           "trigger c after update or delete on {t} for each row execute function logs()",
           "constraint trigger d after update on {t} initially deferred for each row execute function logs()",
           "trigger e after update on {t} referencing old table rows execute function logs_all()"]
SETTINGS = [*(f"enable_{name} = off"
              for name in ("hashjoin", "nestloop", "mergejoin", "seqscan", "indexscan", "hashagg")),
            "force_parallel_mode = on", "debug_execution = files", "debug_execution = small_vectors",
            "debug_threshold_divisor = 1000", "debug_threshold_divisor = 100"]

# A placeholder stands for a random line of its list. Each "rows" has the columns id, k, a and b.
GRAMMAR = {
    "t": ["t", "p"],
    "c": ["a", "b"],
    "n": list("012357"),
    "value": ["x.{c}", "x.{c}", "x.{c}", "x.{c}::varchar", "coalesce(x.{c}, {value})",
              "case when {test} then x.{c} else {value} end",
              "case x.a when x.b then x.a else x.b end", "substr({value}, 2)", "greatest(x.a, {value})",
              "nullif(x.a, x.b)", "left(x.{c}, x.id * 900 - 1000)", "long.made(x.k + 5)",
              "(select {c} from t z where z.id = x.id)",
              "(select max(z.a || (select b from t u where u.id = x.k)) from t z where id < 5)"],
    "test": ["x.k > {n}", "x.id % 3 = 1", "x.id > {n}", "{value} is null", "x.{c} is not null",
             "octet_length({value}) > 2500",
             "x.{c} like '%c4%'", "x.{c} > '8'", "x.a = x.b", "x.{c} = long.made({n})", "({test} or {test})",
             "({test} and {test})"],
    "join": ["join", "left join", "full join"],
    "on": ["x.id = y.id", "x.k = y.id", "x.{c} = y.{c}", "x.k = y.k and x.{c} < y.{c}"],
    "rows": ["(select id, k, a, b from {t})"] * 3 + ["({query})"] * 2 + ["(select id, k, a, b from {routine}())"],
    "routine": ["by_sql", "by_query", "by_loop"],
    "query": [
        "select id, k, {value} as a, {value} as b from {rows} x where {test}",
        "select id, k, a, j ->> 0 as b from {t} x order by k, id limit 9 offset {n}",
        "select * from {rows} x order by {value}, a, b, id, k limit 9",
        "select x.id, y.k, x.a, y.b from {rows} x {join} {t} y on {on}",
        "select x.id, y.k, y.a, x.b from {t} x join {rows} y on y.{c} between x.a and x.b and x.id < 6",
        "select x.id, y.k, x.a, y.b from {rows} x, lateral (select * from {t} y where {on} order by id limit 2) y",
        "select id, k, a, (select {c} from {t} y where {on} order by id limit 1) as b from {rows} x",
        "with w as materialized {rows} select id, k, a, (select max(b) from w y where {on}) as b from w x",
        "select * from {rows} x where not exists (select from {rows} y where {on})",
        "select * from {rows} x where k = 1 or {c} in (select {c} from {rows} x where {test})",
        "select * from {rows} x where {c} >= all (select {c} from {t} y where {on})",
        "select distinct on (k) id, k, a, b from {t} order by k, id",
        "select count({c})::int as id, count(distinct {c})::int as k, min({value}) as a, b from {rows} x group by b",
        "select x.id, count(y.a)::int as k, x.a, x.b from t x left join {rows} y on {on} group by x.id",
        "select x.id, max(y.k) as k, x.a, y.b from {rows} x {join} t y on {on} group by y.b, x.a, x.id, y.id",
        "select id, k, a, b from t x group by b, id having {test} order by {c}, id limit 9",
        "select id, rank() over (order by {c})::int as k, a, max(b) over (partition by k) as b from {rows} x",
        "select id, k, lag({c}) over (order by id) as a, b from {t}",
        "select id, generate_series(1, k % 3) as k, a, {value} as b from {rows} x",
        "{rows} union all {rows}", "{rows} union {rows}", "{rows} except all {rows}",
        "with recursive r as ({rows} union select id, k, b, a from r) select * from r",
        "with recursive r as ({rows} union all select id, k + 1, b, a from r where k < 2) select * from r",
    ],
    "set": ["k = x.k + 1", "a = {value}", "a = x.a, b = x.b, j = x.j", "a = x.b, b = x.a", "k = {n}, b = {value}"],
    "returning": ["", "returning x.id", "returning x.*", "returning {value}, length(x.a)"],
    "change": [
        "update {t} x set {set} where {test} {returning}", "update {t} x set {set} {returning}",
        "update {t} x set id = -id, {set} where {test} {returning}",
        "update {t} x set a = y.{c} from {t} y where y.id = x.id + {n} {returning}",
        "delete from {t} x where {test} and k = {n} {returning}",
        "insert into t as x select id, k, a, b, j from p on conflict (id) do update set {set} where {test} {returning}",
        "merge into t x using p y on x.id = y.id when matched and {test} then update set {set} "
        "when matched then update set b = y.a when not matched then insert values (y.id, y.k, y.a, y.b, y.j)",
        "select * from {t} x where {test} order by k, id limit 3 for update",
    ],
}
CONTENTS = "select md5(t::text) from t union all select md5(p::text) from p union all select v from log"


class Expansion:
    def __init__(self, rng):
        self.rng = rng

    def __getitem__(self, name):
        return self.rng.choice(GRAMMAR[name]).format_map(self)


def answer(connection, sql):
    try:
        return sorted(connection.query(sql)[-1].rows or [], key=lambda row: [(v is None, v) for v in row])
    except PgError as e:
        return e.sqlstate


def run_round(rng, postgres, rustdb, is_distributed):
    def on_both(sql):
        got = answer(rustdb, sql)
        if not (is_distributed and got == "0A000"):
            expected = answer(postgres, sql)
            assert got == expected, f"{str(got)[:200]} in place of {str(expected)[:200]}, under {settings}: {sql}"

    words, settings = Expansion(rng), []
    schema = SCHEMA.format(longest=rng.choice([600, 600, 600, 34000]), extra=rng.choice(EXTRAS),
                           key=rng.choice(["id", "k", "a"]),
                           before=rng.choice(BEFORE), after=rng.choice(AFTER))
    for connection in (postgres, rustdb):
        connection.query(schema)
    for definition in rng.sample(OBJECTS, 5):
        on_both("create " + definition.format_map(words))
    for step in range(STEPS):
        if step == STEPS // 3:
            rustdb.query("analyze t, p")
        settings = rng.sample(SETTINGS, rng.randrange(4))
        rustdb.query("; set ".join(["reset all", "search_path = long", *settings]))
        on_both(words["query" if step % 3 else "change"])
        if step % 3 == 0:
            on_both(CONTENTS)
    rustdb.query("vacuum t, p")
    on_both(CONTENTS)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("program")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=4)
    parser.add_argument("--set", action="append", default=[])
    options = parser.parse_args()
    if "PGHOST" not in os.environ:
        print("1..0 # SKIP no PostgreSQL: run under tools/oracle.sh")
        return 0
    print(f"1..{options.rounds}")
    postgres = Connection(host=os.environ["PGHOST"], port=int(os.environ["PGPORT"]), user=os.environ["PGUSER"])
    with server.Server(options.program, *(word for setting in options.set for word in ("--set", setting))) as s:
        for number, seed in enumerate(range(options.seed, options.seed + options.rounds), 1):
            try:
                run_round(random.Random(seed), postgres, s.connect(timeout=120), "debug_distribute=on" in options.set)
                print(f"ok {number} - seed {seed}", flush=True)
            except (AssertionError, OSError, PgError) as e:
                print(f"not ok {number} - seed {seed}\n# {e}\n# {s.log().splitlines()[-1][:300]}", flush=True)
        s.stop()
        return subprocess.run([s.program, "check", s.data], stdout=sys.stderr, check=False).returncode


if __name__ == "__main__":
    sys.exit(main())
