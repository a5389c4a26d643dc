#!/usr/bin/python3
"""Queries that indexes can answer, made at random and compared with a PostgreSQL 15 that reads whole tables.

    tools/oracle.sh tests/sql/random_plans.py PROGRAM [--seed 1] [--rounds 2] [--queries 100] [--set NAME=VALUE]

A round has two tables with NULLs, equal keys and mixed types, and indexes in all directions. Its queries have ORs,
lists, row comparisons and prefixes, and LIMIT over joins, unions and groups. RustDB answers each under several
settings, and with parameters in the place of literals. Speaks TAP, one test a round.
"""
import argparse
import os
import pathlib
import random
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tests"), str(ROOT / "tools")]
import server  # noqa: E402
from pgwire import Connection, PgError  # noqa: E402

WAYS = ["", "set local enable_seqscan = off; set local enable_sort = off",
        "set local enable_seqscan = off; set local enable_indexscan = off; set local work_mem = '64kB'"]
COLUMNS = ["a", "b", "c", "d", "e", "id"]
LITERAL = re.compile(r"«(.*?)»")  # what may be a parameter


class Plans:
    """The statements of one round."""

    def __init__(self, seed: int) -> None:
        self.rng = random.Random(seed)
        self.rows = self.rng.choice([300, 1500, 3000])
        self.indexes: dict[str, list[list[str]]] = {"t": [["id"]], "u": [["id"]]}

    def maybe(self, chance: float, text: str) -> str:
        return text if self.rng.random() < chance else ""

    def direction(self) -> str:
        return self.maybe(.3, " desc") + self.maybe(.15, self.rng.choice([" nulls first", " nulls last"]))

    def table(self, name: str) -> list[str]:
        r = self.rng
        out = [f"create table {name} (id int primary key, a {r.choice(['int', 'smallint', 'bigint'])}, "
               f"b {r.choice(['int', 'numeric(8, 2)', 'float8'])}, c {r.choice(['text', 'varchar(20)'])}, "
               "d date, e bool, note text)",
               f"insert into {name} select i, nullif(i * {r.choice([1, 7])} % 41, 40), nullif(i * 13 % 301, 7), "
               "'k' || nullif(i * 11 % 197, 5), date '2020-01-01' + nullif(i / 20 % 97, 3), "
               f"nullif(i % 50, 1) = 0, 'n' from generate_series(1, {self.rows}) i"]
        for _ in range(r.randrange(3, 7)):
            columns = r.sample(COLUMNS, r.choice([1, 1, 2, 2, 3]))
            self.indexes[name].append(columns)
            keys = ", ".join(column + self.direction() for column in columns)
            out.append(f"create index on {name} ({keys}){self.maybe(.1, ' where a is not null')}")
        out += [f"update {name} set a = a + 1, note = repeat('x', 50) where id % 37 = 0",
                f"delete from {name} where id % 53 = 0"]
        return out + [f"analyze {name}"] * (r.random() < .8)

    def value(self, column: str) -> str:
        r = self.rng
        if r.random() < .03:
            return "null"
        if column in ("a", "b", "id"):
            n = r.randrange({"a": 42, "b": 302, "id": self.rows}[column])
            return f"«{r.choice([n, n, n, n, f'{n}::bigint', f'{n}.5', f'{n}.0', 5_000_000_000])}»"
        if column == "d":
            day = f"2020-0{r.randrange(1, 4)}-{r.randrange(1, 29):02}"
            return r.choice([f"«date '{day}'»", f"«date '{day}'»", f"«timestamp '{day} {r.choice([0, 12])}:00'»"])
        return f"«'k{r.randrange(200)}'::text»" if column == "c" else r.choice(["true", "false"])

    def keys(self, table: str) -> list[str]:
        """Mostly those of an index."""
        r = self.rng
        keys = r.choice(self.indexes[table]) if r.random() < .85 else r.sample(COLUMNS, 2)
        return keys + [c for c in r.sample(COLUMNS, r.choice([0, 0, 1])) if c not in keys]

    def simple(self, x: str, column: str) -> str:
        r = self.rng
        c, v = f"{x}.{column}", self.value(column)
        forms = [f"{c} = {v}", f"{c} = {v}", f"{c} {r.choice(['<', '<=', '>', '>='])} {v}",
                 f"{c} in ({v}, {self.value(column)}, {self.value(column)})", f"{c} is {self.maybe(.4, 'not ')}null",
                 f"{c} between {v} and {self.value(column)}", f"{c} = (select {column} from u where id = 77)"]
        if self.rng.random() < .3:
            forms += [f"{c} in (select {column} from u where id between 70 and {r.randrange(65, 80)})",
                      f"{self.maybe(.3, 'not ')}exists (select from u where u.{column} = {c} and u.id % 7 = 0"
                      f"{self.maybe(.4, f' and {x}.a = u.b')})"] * 3
        if column == "c":
            k = r.randrange(20)
            forms += [f"{c} like «'k{k}%'::text»", f"{c} like 'k{k}_'", f"{c} ^@ «'k{k}'::text»",
                      f"{c} similar to 'k{k}{r.choice(['%', '?', '*_', '|k3', '(1|2)'])}'", f"{c} ~ '^(k{k})?k?$'",
                      f"{c} ~ '^k{k}{r.choice(['', '?', '*', '+', '[0-3]', '$', '|k3', '{0}'])}'"]
        return r.choice(forms + [c, f"not {c}", f"{c} is false"] * (column == "e"))

    def keyset(self, x: str, keys: list[str]) -> str:
        """The rows behind one, written in either way."""
        r = self.rng
        columns, values = [f"{x}.{k}" for k in keys], [self.value(k) for k in keys]
        sign = r.choice("<>")
        if r.random() < .15 and len(keys) > 1:
            row = f"(select {', '.join(keys)} from u where id = {r.choice([5, 77, 200, -1])})"
            return f"({', '.join(columns)}) {r.choice([sign, sign + '=', '=', '<>'])} {row}"
        if r.random() < .5:
            sides = r.sample([", ".join(columns), ", ".join(values)], 2)
            return f"({sides[0]}) {sign}{self.maybe(.4, '=')} ({sides[1]})"
        arms = [" and ".join([f"{c} {r.choice(['=', '=', '=', sign + '='])} {v}" for c, v in zip(columns[:i], values)] +
                             [f"{columns[i]} {sign if r.random() < .8 else r.choice('<>=')} {values[i]}"])
                for i in range(len(keys))]
        return "(" + " or ".join(r.sample(arms, len(arms))) + ")"

    def condition(self, x: str, table: str, depth: int = 2) -> str:
        r = self.rng
        keys, kind = self.keys(table), r.random()
        if depth > 0 and kind < .45:
            parts = [self.condition(x, table, depth - 1) for _ in range(r.choice([2, 2, 3]))]
            return "(" + r.choice([" or ", " or ", " and "]).join(parts) + ")"
        if kind < .6:
            return self.keyset(x, keys)
        if kind < .7:
            rows = ", ".join("(" + ", ".join(map(self.value, keys)) + ")" for _ in range(r.randrange(1, 6)))
            return f"({', '.join(f'{x}.{k}' for k in keys)}) in ({rows})"
        if kind < .73:
            return f"{x}.ctid = any (array(select ctid from {table} where id % 101 = {r.randrange(101)}))"
        return "(" + " and ".join(self.simple(x, k) for k in keys[:r.randrange(1, 4)]) + ")"

    def order(self, keys: list[str]) -> str:
        alike = self.rng.choice(["", " desc", None])
        return ", ".join(k + (alike if alike is not None else self.direction()) for k in keys)

    def limit(self) -> str:
        return f"limit «{self.rng.choice([1, 3, 10, 70])}»{self.maybe(.3, f' offset {self.rng.randrange(40)}')}"

    def source(self) -> str:
        """Has the columns of t, as x."""
        r = self.rng
        join = r.choice(["y.id = x.b", "y.a = x.a and y.id < 90", "y.id = x.id", "(y.id = x.a or y.id = x.id)"])
        kind = r.choice(["join", "left join"])
        return r.choice([
            "t x", "t x", f"t x {kind} u y on {join}", f"t x {kind} u y on {join} left join t z on z.id = y.a",
            f"(select * from t {r.choice(['union all', 'union all', 'union'])} select * from u) x",
            "(select * from t union all select * from u where a > 5 union all select * from t where e) x",
            f"(select * from t where {self.maybe(.5, 'not ')}exists (select from u where u.id = t.b)) x",
            f"(select distinct on (a) * from t order by a, id{self.maybe(.5, ' desc')}) x",
            f"(select * from t order by {self.order(self.keys('t'))}) x",
            f"t x {kind} (select distinct on (a) * from u order by a, id) y on y.a = x.a and y.b > 100",
            f"t x {kind} (select a, count(*) from u group by a) y on y.a = x.a",
            f"t x {kind} (select id from u union all select id from t) y on y.id = x.b"])

    def select(self) -> str:
        """Its rows, and their order, are settled by its text."""
        r = self.rng
        source = self.source()
        condition = self.condition("x", "t")
        where = self.maybe(.6, f" where {condition}") if source == "t x" or "ctid" not in condition else ""
        keys = [f"x.{k}" for k in self.keys("t")]
        listed, order = ", ".join(keys), self.order(keys)
        calls = ", ".join(f"{r.choice(['min', 'max'])}(x.{k})" for k in [self.keys("t")[0] for _ in "123"] if k != "e")
        return r.choice([
            f"select {listed} from {source}{where} order by {order} {self.limit()}",
            f"select {listed} from {source}{where} order by {order} {self.limit()}",
            f"select distinct {listed} from {source}{where} order by {order} {self.limit()}",
            f"select {listed}, count(*), count(distinct x.a) from {source}{where} group by {listed} "
            f"{self.maybe(.2, 'having count(*) > 1')} order by {order} {self.limit()}",
            f"select {keys[0]}, count(*) from {source}{where} group by {listed} "
            f"order by {self.order(keys[:1])}, 2 {self.limit()}",
            f"select {listed}, {r.choice(['rank()', 'count(*)', 'cume_dist()'])} over (order by {order}) "
            f"from {source}{where} order by {order} {self.limit()}",
            f"select * from (select {listed}, row_number() over (order by {order}) as n from {source}{where}) s "
            "where n between 3 and «9» order by n",
            f"select count(*) from (select 1 from {source}{where} {self.limit()}) s",
            f"select {calls or 'count(*)'} from {source}{where}"])

    def statement(self) -> str:
        r = self.rng
        if r.random() < .6:
            return self.select()
        where = self.condition("x", "t")
        total = "select count(*), sum(id), sum(a)"
        return r.choice([f"{total} from t x where {where}"] * 4 + [
            f"{total} from (select * from t x where {where} for update) s",
            f"with s as (update t x set a = a + 1, c = c || 'x' where {where} returning *) {total} from s",
            f"with s as (delete from t x where {where} returning *) {total} from s"])


def with_parameters(sql: str) -> str:
    values: list[str] = []

    def number(match: re.Match[str]) -> str:
        values.append(match.group(1))
        return f"${len(values)}"

    text = LITERAL.sub(number, sql)
    types = ", ".join("date" if v.startswith("date") else "timestamp" if v.startswith("timestamp") else
                      "text" if "'" in v else "numeric" if "." in v else "int" if v.isdigit() and len(v) < 9 else
                      "bigint" for v in values)
    return f"deallocate all; prepare p({types}) as {text}; execute p({', '.join(values)})" if values else text


def answer(connection: Connection, way: str, sql: str) -> object:
    try:
        return connection.query(f"begin; {way}; {sql}")[-1].rows
    except PgError as e:
        return e.sqlstate
    finally:
        connection.query("rollback")


def run_round(ours: Connection, oracle: Connection, seed: int, queries: int) -> bool:
    plans = Plans(seed)
    schema = plans.table("t") + plans.table("u")
    same = True
    for sql in schema:
        for c in (ours, oracle) if not sql.startswith("create index") else (ours,):
            c.query(sql)
    for _ in range(queries):
        marked = plans.statement()
        sql = LITERAL.sub(r"\1", marked)
        expected = answer(oracle, "", sql)
        for way, text in [(way, sql) for way in WAYS] + [(plans.rng.choice(WAYS), with_parameters(marked))]:
            got = answer(ours, way, text)
            if got != expected:
                same = False
                print(f"# {way}; {text};\n# expected {str(expected)[:300]}\n# got      {str(got)[:300]}", flush=True)
                break
    if not same:
        print("\n".join(f"# {sql};" for sql in schema))
    for c in (ours, oracle):
        c.query("drop table t, u")
    return same


def main() -> int:
    p = argparse.ArgumentParser(description=(__doc__ or "").split("\n", maxsplit=1)[0])
    p.add_argument("program")
    p.add_argument("--seed", type=int, default=1)
    p.add_argument("--rounds", type=int, default=2)
    p.add_argument("--queries", type=int, default=100)
    p.add_argument("--set", action="append", default=[], help="a setting of RustDB's server")
    options = p.parse_args()
    failed = 0
    print(f"1..{options.rounds}")
    with server.Server(options.program, *(word for s in options.set for word in ("--set", s))) as s:
        oracle = Connection(host=os.environ["PGHOST"], port=int(os.environ["PGPORT"]))
        ours = s.connect()
        for number in range(options.rounds):
            same = run_round(ours, oracle, options.seed + number, options.queries)
            failed += not same
            print(f"{'ok' if same else 'not ok'} {number + 1} - seed {options.seed + number}", flush=True)
        if failed:
            print("\n".join(f"# {line}" for line in s.log().splitlines()[-20:]))
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main())
