"""Statements made at random to meet the rules by which they are cut (src/plan/shard), for random_shards.py.

Every query gives the columns a, b and c, as the tables of random_joins.py do, so any of them can stand in any other.
Keys are often compared with few values, so that parts are pinned to the same group or to different ones.
"""
import random

from random_joins import Joins

SET_OPERATIONS = ["union all", "union all", "union", "except", "except all", "intersect", "intersect all"]
AGGREGATES = ["count(*)", "count({})", "count(distinct {})", "count(distinct {})", "sum({})", "sum(distinct {})",
              "min({})", "max(distinct {})", "avg({})", "avg(distinct {})", "bit_xor({})", "count(distinct 1)",
              "percentile_disc(0.5) within group (order by {})"]
# The first can be computed only by the coordinator.
FUNCTIONS = ["create function stays(bigint) returns bigint stable language plpgsql as 'begin return $1; end'",
             "create function goes(bigint) returns bigint immutable language plpgsql as 'begin return $1; end'"]
Scope = list[str]


class Cuts(Joins):
    def __init__(self, rng: random.Random) -> None:
        super().__init__(rng)
        self.ctes: list[str] = []
        self.parameters = 0  # how many the statement may name

    def tables(self, n: int = 5) -> list[str]:
        r = self.rng
        out = list(FUNCTIONS)
        for i in range(n):
            nulls, keys = r.choice([0, .1]), r.choice([6, 6, 14])
            key = r.choice(["int", "bigint"]) + ("" if nulls else " not null")
            out.append(f"create table t{i} (a {key}, b int, c text)")
            rows = [f"({r.randrange(keys) if r.random() >= nulls else 'null'}, "
                    f"{self.maybe(.9, str(r.randrange(6))) or 'null'}, "
                    f"{self.maybe(.9, repr(f'c{r.randrange(4)}')) or 'null'})"
                    for _ in range(r.choice([2, 5, 12, 25, 60]))]
            out.append(f"insert into t{i} values {', '.join(rows)}")
        return out

    def maybe(self, chance: float, text: str) -> str:
        return text if self.rng.random() < chance else ""

    def table(self) -> str:
        return self.rng.choice([f"t{self.rng.randrange(5)}", *self.ctes])

    # ---- expressions ----

    def value(self) -> str:
        r = self.rng
        n = r.randrange(6)
        if self.parameters and r.random() < .6:
            return f"${r.randint(1, self.parameters)}"
        return r.choice([str(n)] * 8 + ["null::int", f"stays({n})", f"(select {n})",
                                        f"(select min(b) from {self.table()})"])

    def operand(self, scope: Scope) -> str:
        form = self.rng.choice(["{}"] * 12 + ["{}::bigint", "({} + 1)", "coalesce({}, 2)", "stays({})", "goes({})"])
        return form.format(self.column(scope))

    def pin(self, scope: Scope) -> str:
        c, v, w = self.column(scope), self.value(), self.value()
        return self.rng.choice([f"{c} = {v}"] * 6 + [
            f"{c} in ({v}, {w})", f"({c} = {v} or {c} = {w})", f"{c} = {v} and {c} = {w}", f"{c} is null", f"{c} < {v}",
            f"({c} = {v} and {self.column(scope)} > 1 or {self.column(scope)} = {w})"])

    def subquery(self, scope: Scope, depth: int, column: str) -> str:
        x = self.name()
        return f"(select {column.format(x)} from ({self.select(depth - 1, scope)}) {x})"

    def scalar(self, scope: Scope, depth: int) -> str:
        if depth <= 0 or self.rng.random() < .75:
            return self.operand(scope)
        one = self.subquery(scope, depth, self.rng.choice(["count(*)", "max({}.a)", "min({}.b)"]))
        return self.rng.choice([one, one, f"case when {self.pin(scope)} then {one} end",
                                f"({self.test(scope, depth)})::int"])

    def test(self, scope: Scope, depth: int) -> str:
        r = self.rng
        kind, names = r.randrange(5), r.choice([scope, []])
        if kind == 0:
            return f"{self.maybe(.4, 'not ')}exists ({self.select(depth - 1, scope)})"
        if kind == 1:
            return f"{self.operand(scope)} = {self.subquery(names, depth, 'max({}.a)')}"
        if kind == 2:
            pair = self.subquery(names, depth, "{0}.a, {0}.b")
            return f"({self.column(scope)}, {self.column(scope)}) {self.maybe(.3, 'not ')}in {pair}"
        how = r.choice(["in", "in", "in", "not in", "< all"])
        return f"{self.operand(scope)} {how} {self.subquery(names, depth, '{}.' + r.choice('aab'))}"

    def where(self, scope: Scope, outer: Scope, depth: int) -> str:
        r = self.rng
        tests = [self.pin(scope)] if r.random() < .4 else []
        if outer and r.random() < .8:
            tests.append(f"{self.column(scope)} = {self.operand(outer)}" if r.random() < .85 else self.pin(outer))
        if len(scope) > 1 and r.random() < .2:
            tests.append(self.condition(scope, scope))
        if depth > 0 and r.random() < .3:
            tests.append(f"({self.test(scope, depth)}{self.maybe(.2, ' or ' + self.pin(scope))})")
        r.shuffle(tests)
        return f" where {' and '.join(tests)}" if tests else ""

    def aggregate(self, scope: Scope) -> str:
        call = self.rng.choice(AGGREGATES).format(self.operand(scope))
        return f"({call}{self.maybe(.15, f' filter (where {self.pin(scope)})')})::bigint"

    # ---- queries ----

    def item(self, depth: int, outer: Scope) -> tuple[str, Scope]:
        r = self.rng
        x, kind = self.name(), r.random()
        if depth <= 0 or kind < .3:
            values = f"(values (1, 2, 'c1'), (3, 1, null)) {x} (a, b, c)"
            return (f"{self.table()} {x}" if r.random() < .93 else values), [x]
        if kind < .65:
            looks = bool(outer) and r.random() < .6
            return f"{'lateral ' * looks}({self.select(depth - 1, outer if looks else [])}) {x}", [x]
        how = r.choice(["join", "join", "left join", "left join", "right join", "full join"])
        left, names = self.item(depth - 1, outer)
        right, more = self.item(depth - 1, outer + names if how in ("join", "left join") else [])
        on = f"{self.column(names)} = {self.column(more)}"
        if how != "full join":
            on = r.choice([on, on, on, "true", self.condition(names, more), f"{on} and {self.pin(names + more)}",
                           self.pin(more), f"{on} and {self.test(names + more, 1)}"])
        return f"({left} {how} {right} on {on})", names + more

    def grouped(self, scope: Scope, rest: str, depth: int) -> str:
        r = self.rng
        a, b, c = self.column(scope), self.column(scope), f"min({r.choice(scope)}.c) as c"
        if r.random() < .35:
            second = self.subquery([], depth, "count(*)") if depth > 0 and r.random() < .4 else self.aggregate(scope)
            return f"select {self.aggregate(scope)} as a, {second} as b, {c} {rest}"
        keys = r.choice([a, a, a, f"{a}, {b}", f"rollup ({a})", f"cube ({a}, {b})", f"{a}, rollup ({b})"])
        having = self.maybe(.25, f" having {r.choice([a, self.aggregate(scope)])} = {self.value()}")
        return f"select {a} as a, {self.aggregate(scope)} as b, {c} {rest} group by {keys}{having}"

    def select(self, depth: int, outer: Scope) -> str:
        r = self.rng
        if depth > 0 and r.random() < .15:
            return f"({self.select(depth - 1, outer)}) {r.choice(SET_OPERATIONS)} ({self.select(depth - 1, outer)})"
        source, scope = self.item(depth, outer)
        rest = f"from {source}{self.where(scope, outer, depth)}"
        a, b, kind = self.operand(scope), self.scalar(scope, depth), r.random()
        if kind < .1:
            call, partition = r.choice(["count(*)", "rank()"]), self.maybe(.8, f"partition by {self.column(scope)}")
            b = f"{call} over ({partition} order by {self.column(scope)})"
        elif kind < .13:
            b = f"generate_series(1, {self.column(scope)} % 3)"
        columns = f"{a} as a, {b} as b, {r.choice(scope)}.c {rest}"
        if kind > .94:
            return f"select distinct on (1) {columns} order by 1, 2 desc, 3{self.maybe(.3, ' limit 3')}"
        text = self.grouped(scope, rest, depth) if kind > .65 else f"select {self.maybe(.12, 'distinct ')}{columns}"
        order = ", ".join(key + self.maybe(.3, " desc") for key in r.sample("123", 3))
        return text + r.choice([""] * 12 + [
            f" order by {order}", f" order by {order} limit {r.randrange(5)}", f" order by {order} limit 3 offset 2",
            f" order by {order} offset 1", f" order by {r.choice('12')} fetch first 2 rows with ties"])

    def with_queries(self) -> str:
        self.ctes = []
        if self.rng.random() > .15:
            return ""
        body, x = self.select(1, []), self.name()
        if self.rng.random() < .3:
            step, names = self.item(1, [])
            body = (f"select a::bigint, b::bigint, c from ({body}) s union "
                    f"select {self.column(names)}::bigint, {x}.a, {x}.c "
                    f"from w {x}, {step} where {self.condition([x], names)}")
        self.ctes = ["w"]
        return f"with recursive w (a, b, c) as materialized ({body}) "

    def query(self) -> str:
        return self.with_queries() + self.select(self.rng.choice([1, 2, 2, 3]), [])

    def locking_query(self) -> str:
        self.ctes = []
        x = self.name()
        source, scope = self.item(1, [x])
        joined = self.maybe(.5, f" {self.rng.choice(['join', 'left join'])} {source} on {self.condition([x], scope)}")
        limit = self.maybe(.6, f" order by 1, 2, 3{self.maybe(.7, ' limit 4')}")
        where = self.where([x, *scope] if joined else [x], [], 2)
        rest = f"from {self.table()} {x}{joined}{where}{limit}"
        return f"select {x}.a, {self.scalar([x], 1)}, {x}.c {rest} for update of {x}"

    # ---- changes ----

    def change(self) -> tuple[str, str]:
        """A statement and its table. Where several rows of a source match, all of them give the same values."""
        r = self.rng
        table, x, prefix, kind = f"t{r.randrange(5)}", self.name(), self.with_queries(), r.random()
        returning = self.maybe(.5, f" returning {x}.a, {self.scalar([x], 1)}")
        if kind < .25:
            source = f"select * from ({self.select(2, [])}) s where a is not null"
            return f"{prefix}insert into {table} as {x} {source}{returning}", table
        if kind < .45 and not prefix:
            y = self.name()
            source = f"select distinct on (a) * from ({self.select(1, [])}) s where a is not null order by a, b, c"
            whens = [f"when matched and {self.test([x, y], 1)} then delete",
                     f"when matched then update set b = {self.scalar([x, y], 1)}",
                     f"when not matched then insert values ({y}.a, {self.scalar([y], 1)}, {y}.c)"]
            on = f"{x}.a = {y}.a{self.maybe(.3, ' and ' + self.pin([x, y]))}"
            actions = " ".join(self.maybe(.7, w) for w in whens).strip() or whens[1]
            return f"merge into {table} {x} using ({source}) {y} on {on} {actions}", table
        source, scope = self.item(2, []) if r.random() < .5 else ("", [])
        where = self.where([x], scope, 2)
        if kind < .8:
            rest = f"{source and ' from ' + source}{where}{returning}"
            return f"{prefix}update {table} {x} set b = {self.scalar([x], 2)}{rest}", table
        return f"{prefix}delete from {table} {x}{source and ' using ' + source}{where}{returning}", table
