"""Functions that count their calls, in the places where a plan could repeat a call or make it too early.

Each call adds a row to the table `notes`, which the judge compares. PostgreSQL's join order can multiply the calls of
a lateral function, so there it gets a query that calls the function once for each row that the arguments name.
"""
from hunt.grammar.guards import guarded
from hunt.grammar.queries import Queries
from hunt.markup import opt, sides

FUNCTIONS = [
    "create function noted_rows(x int8) returns setof int8 language plpgsql as "
    "$$begin insert into notes values ('rows', x); return query select i::int8 from generate_series(1, x % 4) i; end$$",
    "create function noted_pairs(x int8, out a int8, out b int8) returns setof record language plpgsql as "
    "$$begin insert into notes values ('pairs', x); a = x; b = 1; return next; b = 2; return next; end$$",
    "create function looped(query text, stop int) returns int language plpgsql as $$declare r record; n int = 0; "
    "begin for r in execute query loop n = n + 1; exit when n >= stop; end loop; return n; end$$",
    "create domain below_nine as numeric check (value < 9)"]


def lateral(q: Queries, rows: str, guard: str) -> str:
    """Another lateral function, or an unrelated relation, stands beside the function. Neither is ever empty."""
    dice = q.dice
    other = dice.one("generate_series(1, 1 + abs(x.id)%3) p(n)", "unnest(array[x.id, 1, 2]) with ordinality p(v, n)",
                     "(select digit from digits where digit < 4) p(n)", "(values (1), (2)) p(n)",
                     "(select digit from digits where digit <= 1 + abs(x.id)%3 offset 0) p(n)")
    argument = dice.one("x.id", "x.g", "x.id%2")
    call = dice.one(f"noted_rows({argument}) f(a)", f"noted_rows({argument}) with ordinality f(v, a)",
                    f"(select noted_rows({argument})) f(a)", f"(select sum(a) from noted_rows({argument}) a) f(a)")
    join = dice.one("join", "left join")
    on = dice.one("true", "f.a = p.n", "f.a > p.n")
    source = f"(select * from {rows} where {guard}) x"
    ours = f"select x.id, p.n, f.a from {source} cross join lateral {other} {join} lateral {call} on {on}"
    theirs = (f"with x as materialized (select x.id, array(select f.a from {call}) results from {source}) "
              f"select x.id, p.n, f.a from x cross join lateral {other} {join} lateral unnest(results) f(a) on {on}")
    return sides(ours, theirs)


def calls(q: Queries) -> str:
    dice, small = q.dice, [table for table in q.tables if table.rows <= 500]
    rows, (guard, risk) = f"{dice.choice(small).name} x", guarded(q)
    plain_guard = dice.one(f"x.k {dice.one('<', '=', '>')} {dice.number()}", "x.o", "true")
    document = f"(case when {plain_guard} then jsonb_build_object('a', x.id) else '7' end)"
    fields = f"select (jsonb_each({document})).key where jsonb_typeof({document}) = 'object'"
    good_first = f"(select * from {rows} order by ({guard}) is not true, id offset 0) x"
    empty = dice.one("select digit from digits where digit < 0", "select half from digits where half > digit")
    fetch = dice.one("lag(noted(x.id))", "lead(noted(x.id), 2)", "first_value(noted(x.id))",
                     "nth_value(noted(x.id), 3)", "lag(x.o, 1, noted(x.id))", "lag((select noted(x.id)))")
    return dice.deal(
        "calls",
        *[lambda: lateral(q, rows, plain_guard)] * 6,
        f"select x.id, y.* from {rows}, lateral (select count(noted(digit)) from digits where digit < x.g%3) y",
        f"select x.id, y.n from (select x.id, x.g, set_config('hunt.value', (x.id%7)::text, true) from {rows}) x, "
        "lateral (select count(*) n from digits where digit < setting() + x.g%2) y",
        f"select x.id, (select count(*) from noted_rows(3) a where a > x.g) from {rows}",
        # PostgreSQL would call the function once for each partition.
        f"select x.id from (select * from {rows} {sides('', 'offset 0')}) x "
        "where x.o or exists (select from noted_rows(3) a where a = x.g)",
        f"select x.id, (noted_pairs(x.id)).* from {rows} where {guard}",
        f"select noted_rows(x.id), noted_rows(x.id) c1 from {rows} where {guard}",
        f"select x.id, y.* from {rows} {dice.one('join', 'left join')} lateral ({fields}) y on true",
        f"select x.id, (select count(*) from ({fields}) y) from {rows}",
        f"select x.id, y.* from {rows}, lateral (select (noted_pairs(x.id)).b where {plain_guard}) y",
        f"select x.id, {fetch} over ({opt('partition by x.o')} order by x.id) from {rows}",
        f"select x.id, count(noted(x.id)) over (order by x.id) from {rows} limit {dice.randrange(4)}",
        f"select x.id, sum({risk}) over (order by ({guard}) is not true, x.id) from {rows} "
        f"limit (select count(*) from {rows} where {guard})",
        f"select x.id, {risk} {dice.maybe(.5, 'not ')}in ({empty}) from {rows}",
        f"select x.id from {rows} where {risk} not in ({empty})",
        f"select x.id, noted(x.id)::int in ({empty}) from {rows}",
        f"select x.id from {good_first} where (case when {guard} then 1 else 9 end)::below_nine > 0 "
        f"limit (select count(*) from {rows} where {guard})",
        f"select looped('select noted(x.id) from {rows} order by x.id', {dice.one('1', '10', '11', '60', '61')})")
