"""Values of very uneven length, in the operators that keep rows. Each step maps rows (id, k, p) to such rows."""
from hunt.grammar.dice import Dice
from hunt.grammar.queries import Queries
from hunt.markup import opt


def source(q: Queries) -> str:
    """Most values are short. The long ones come in a run or apart, and some are longer than a page."""
    dice = q.dice
    rows = dice.one(f"{q.table().name} x", f"generate_series(1, {dice.choice([60, 1100, 2500])}) x(id)")
    first = dice.choice([0, 2, 10, 1020])
    is_long = dice.one(f"id between {first} and {first + dice.choice([0, 3, 50])}", "id%97 = 2 and id < 3000")
    size = dice.choice([150, 2000, 5000, 20000])
    return (f"select id::int8, (id%{dice.choice([3, 40, 1000])})::int8 k, case when {is_long} then "
            f"repeat(id||'...', {size} + id::int) when id%7 > 0 then id::text end p from {rows} where id < 3000")


def step(dice: Dice, rows: str) -> str:
    """It gives at most twice as many rows, and their ids are unique."""
    w, key = dice.name(), dice.one("k", "k", "p")
    kept = f"with {w} as materialized ({rows})"
    outer = f"from generate_series(0, 1) g, lateral (with {w} as materialized (select * from ({rows}) x where id > g)"
    frame = dice.one("1 preceding and 1 following", "current row and 40 following", "1100 preceding and current row")
    return dice.one(
        f"{kept} select id*2 id, k, p from {w} union all select id*2+1, k, p from {w}",
        f"{kept} select x.id, x.k, y.p from {w} x {dice.maybe(.4, 'left ')}join {w} y on y.id = x.id + 1",
        f"{kept} select x.id, x.k, y.p from {w} x join (select * from {w} where id < 4) y on y.id = x.k%4",
        f"{kept} select x.id, x.k, y.p from {w} x join (select * from {w} where id < 4) y on y.id-x.k between 0 and 0",
        f"{kept} select id, k, (select max(p) from {w} y where y.id = x.k%5) p from {w} x",
        f"{kept} select * from {w} where p {dice.maybe(.3, 'not ')}in (select p from {w} where id%2 = 0 and p > '')",
        f"{kept} table {w} {dice.one('union', 'intersect', 'intersect all', 'except')} select * from {w} where k > 0",
        f"select x.id*2+g id, x.k, x.p {outer} select id, k, y.p from {w} join {w} y using (id, k)) x",
        f"select x.id*2+g id, x.k, x.p {outer} select id, (select min(id) from {w}) k, p from {w}) x",
        f"with recursive {w} as (select *, 0 n from ({rows}) x union {dice.maybe(.5, 'all ')}"
        f"select id, k, p, 1 from {w} where n = 0) select id*2+n id, k, p from {w}",
        f"select * from ({rows}) x order by {key}{dice.direction()}, id{dice.one('', ' limit 30', ' limit 1500')}",
        f"select distinct on ({key}) * from ({rows}) x order by {key}, id{dice.direction()}",
        f"select min(id) id, max(k) k, p from ({rows}) x group by p",
        f"select min(id) id, k, {dice.one('max(p)', 'min(p)', '(array_agg(p order by id))[2]')} p "
        f"from ({rows}) x group by k",
        f"select min(id) id, count(distinct p) k, max(p) p from ({rows}) x group by id/9",
        f"select id, k, {dice.one('lag', 'lead', 'first_value', 'last_value')}(p) over "
        f"({dice.maybe(.5, 'partition by k ')}order by id rows between {frame}) p from ({rows}) x",
        f"select id*2+n id, k, v p from ({rows}) x, unnest(array[p, 'short']) with ordinality u(v, n)")


def uneven(q: Queries) -> str:
    rows = source(q)
    for _ in range(q.dice.choice([1, 1, 2, 3])):
        rows = step(q.dice, rows)
    return f"select id, k, {opt('md5(p)', 'length(p)')} c2 from ({rows}) x"
