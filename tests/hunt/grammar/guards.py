"""Expressions that fail or have effects, and what keeps the wrong rows away from them.

A guard is a condition on the same table, a CASE, or a join or filter above a view that PostgreSQL merges into the
query. These work under any plan. A join as the guard of another condition works by luck, and is not generated.
"""
from hunt.grammar.queries import Queries
from hunt.markup import opt, sides

FUNCTIONS = [
    "create table notes (what text, id int8); create function noted(x int8) returns bool language plpgsql as "
    "$$begin insert into notes values ('call', x); return x % 4 <> 0; end$$",
    "create function setting() returns int stable parallel safe language plpgsql as "
    "$$begin return current_setting('hunt.value'); end$$",
    "create function refuse(x int8, code text) returns int8 stable language plpgsql as "
    "$$begin if x % 7 = 5 then raise using errcode = code; end if; return x; end$$",
    "create function is_small(x int8) returns bool stable language plpgsql as $$begin return x < 5; end$$",
    "create function state_of(query text) returns text language plpgsql as "
    "$$begin execute query; return 'works'; exception when others then return sqlstate; end$$",
    "create table digits as select i digit, i/2 half from generate_series(1, 9) i; analyze digits"]
NOTES = "select what, id::int8, count(*) from notes group by 1, 2"


def guarded(q: Queries) -> tuple[str, str]:
    """A condition on x, and a number that can be computed only where it holds."""
    dice, column = q.dice, "x." + q.dice.one("k", "g", "b")
    one = dice.one("1", "‹1›", "(select min(digit) from digits)", "(select half from digits where digit = 2)")
    if dice.chance(.45):
        return (dice.one("x.m <> 'n/a'", "x.m ~ '^[0-9]+$'", "x.j->>'s' = 'w1'", f"x.id%3 = {one}",
                         "x.m not in (select 'n/a' from digits)", "x.m < (select 'a')", "x.m in ('1', '4', '7')",
                         """x.j @> '{"s": "w1"}'"""),
                dice.one("x.m::int", "x.m::numeric", "(x.j->>'v')::numeric", "(x.j->>'v')::int"))
    if dice.chance(.15):
        return f"abs(x.h/2) < 999*{one}", dice.one("x.h::int", "(x.h*2)", "(x.h+x.id)")
    if dice.chance(.15):
        return f"{column} > 4*{one}", f"(select digit from digits where half = {column})"
    return (dice.one(f"{column} <> 0", f"{column} >= {one}", f"{column} = {one}", f"{column} in (1, 2, 5)",
                     f"{column} not in (select half from digits)", f"{column} = any (array(select digit from digits))"),
            dice.one(f"(x.id/{column})", f"(100%{column})", f"round(x.id::numeric/{column})"))


def adaptive(q: Queries) -> str:
    """A subquery's correlation is its guard. It is planned for one run, and must stay safe if it adapts to many.

    Empty if no table suits."""
    tables = [table.base for table in q.tables if table.layout == "plain" and table.placement != "distributed"]
    if not tables:
        return ""
    table = q.dice.choice(tables)
    rest = f"from {table} x where x.id = y.id*3+1 and (x.j->>'v')::numeric > ‹{q.dice.randrange(30)}›"
    rest += sides("", " offset 0")  # PostgreSQL would hash the subquery from the start.
    subquery = q.dice.one(*[f"exists (select {rest})"] * 3, f"(select count(*) {rest})", f"y.g in (select x.g {rest})")
    return (f"select y.id, {subquery} from {table} y "
            "where (y.id + length(y.m))*0 = 0 and (y.id - length(y.m))*0 = 0")


def guards(q: Queries) -> str:
    dice, table, other = q.dice, q.table(), q.table().name
    (guard, risk), rows = guarded(q), f"{table.name} x"
    test = f"{risk} {dice.one('>', '<', '<>')} ‹{dice.randrange(9)}›"
    both = dice.one(f"{guard} and {test}", f"{guard} and {test}", f"{test} and {guard}")
    safe = dice.one(f"case when {guard} then {test} end", f"(not ({guard}) or {test})",
                    f"({guard} and {test} or x.id = 2)")
    # A subquery runs too early in a view of shards (docs/reference/SHARD_QUERY_DETAILS.md).
    plain = "x.id" if "select" in risk else risk
    view = f"(select x.*, {plain if table.placement == 'distributed' else risk} risk from {rows}) x"
    is_late = table.placement == "distributed" and "in (select" in guard  # a known fault too
    united = view if is_late else f"(select * from {view} union all select * from {view}) x"
    good = f"(select x.id from {rows} where {guard} offset 0) y"
    columns = "id, k, g, b, h, m, j"
    return dice.deal(
        "guards",
        f"select x.id from (select {columns} from {rows} except {dice.maybe(.3, 'all ')}"
        f"select {columns} from {rows} where ({guard}) is not true) x where {test}",
        f"select x.id from (select * from {rows} order by ({guard}) is not true, id limit 1) x where {test}",
        f"select x.id from {rows} where {both}", f"select count(*), sum({risk}) from {rows} where {both}",
        f"select x.id from (select * from {rows} where {guard}) x where {test}",
        f"select x.id, y.k from {rows} left join {other} y on y.id = x.id where {both}",
        f"select x.id from {rows} where {safe}",
        f"select y.id from {other} y where exists (select from {rows} where x.id = y.k and {safe})",
        f"select x.id, case when {guard} then {risk} end c1, coalesce(x.id, {risk}) c2 from {rows}",
        f"select x.o, sum({risk}) filter (where {guard}) from {rows} group by 1",
        f"select {risk} from {rows} where {guard}{q.final_order(['1'])}",
        f"select x.id, sum({risk}) over (partition by x.o) from {rows} where {guard}",
        f"select x.id, risk from {view} where {guard}", f"select count(*), max(x.id) from {view}",
        f"with w as (select x.*, {risk} risk from {rows}) select risk from w x where {guard}",
        f"select y.id, risk from {good} {dice.maybe(.5, 'left ')}join {view} on x.id = y.id",
        f"select y.id, (select max(risk) from {view} where x.id = y.id) from {good}",
        f"select risk from {united} where {guard}",
        f"select total from (select {columns}, sum({risk}) total from {rows} "
        f"group by {columns}) x where {guard}",
        f"select x.id, first_value({risk}) over (order by ({guard}) is not true, x.id) from {rows}",
        f"select x.id, y.k from (select * from {rows} where {guard} offset 0) x join {other} y on y.id = {risk}")


def effects(q: Queries) -> str:
    """How often a volatile function runs, for which rows, and what later calls see of it."""
    dice, small = q.dice, [table for table in q.tables if table.rows <= 500]
    table, other = dice.choice(small), dice.choice(small).name
    rows = f"{table.name} x"
    guard = dice.one(guarded(q)[0], f"x.k {dice.one('<', '=', '>')} ‹{dice.number()}›", "x.o")
    both = dice.one(f"{guard} and noted(x.id)", f"noted(x.id) and {guard}")
    reader = dice.one("setting()", "current_setting('hunt.value')::int",
                      "(select count(*) from digits where digit < setting() + x.id*0)")
    fresh = dice.one("gen_random_uuid()", "random()")
    refused = f"refuse(x.id, '{dice.one('22000', '23514', '3F000', '42704', 'P0001')}')"
    failing = dice.one(f"-digit not in (select {refused} from {rows}) and is_small(digit)",
                       f"-digit not in (select x.id from {rows} where {refused} > 0) and is_small(digit)",
                       f"-digit < all (select max({refused}) from {rows} group by x.g) and is_small(digit)",
                       "digit + 0 = (select refuse(5, '23505') where noted(1)) and is_small(digit + 9)")
    return dice.deal(
        "effects",
        f"select state_of($$select count(*) from digits where {failing}$$)",
        f"select x.id from {rows} where {both}", f"select count(*) from {rows} where {both}",
        f"select x.id from {rows} where {guard} or noted(x.id)",
        f"select x.id, case when {guard} then noted(x.id) end from {rows}",
        f"select x.id, noted(x.id) from {rows} where {guard} order by 1{dice.direction()}{opt(q.limit())}",
        f"select count(*) from (select x.*, noted(x.id) done from {rows}) x where {guard}",
        f"select done, not done c1 from (select noted(x.id) done from {rows} where {guard}) x where done",
        f"select noted(y.id) from {rows} left join {other} y on y.id = x.k where {guard}",
        f"select x.id, (select noted(x.g)) from {rows} where {guard}",
        f"select x.id from {rows} where exists (select from digits where digit = x.g and noted(digit))",
        f"select x.g, noted(count(*)) from {rows} group by 1 having noted(x.g + count(*))",
        f"select count(noted(x.g)) filter (where {guard}) from {rows}",
        f"with w as (select x.*, noted(x.id) from {rows}) select count(*) from w x where {guard}",
        f"select x.id, set_config('hunt.value', (x.id%7)::text, true), {reader} c2 from {rows} where {guard}",
        f"select count(distinct w) from {rows}, lateral (select {fresh} w where x.g is not null) y",
        f"select count(distinct w) from {rows}, lateral (select {fresh} w, x.g from digits where digit < 3) y")
