"""Families of queries, each of which makes one part of the planner or the executor work hard."""
from hunt.grammar import changes
from hunt.grammar.columns import KIND_OF, Column
from hunt.grammar.queries import Queries, outputs_of, select_list
from hunt.markup import opt, sides


def general(q: Queries) -> str:
    kinds = q.kinds()
    return q.finished(q.body(kinds, q.dice.choice([0, 1, 1, 1, 2]), []), len(kinds))


def scans(q: Queries) -> str:
    """One table, where filters, aggregates and sorts have their fast paths."""
    kinds = q.kinds()[q.dice.randrange(2):] or ["text"]
    return q.finished(q.block(kinds, -1, []), len(kinds))


def joins(q: Queries) -> str:
    kinds = q.kinds()
    return q.finished(q.block(kinds, q.dice.choice([0, 0, 1]), [], q.dice.choice([1, 2, 2, 3, 4, 6])), len(kinds))


def locks(q: Queries) -> str:
    """Below FOR UPDATE, joins also deliver what identifies each row's partners, those of IN and EXISTS too."""
    dice, table, (item, right) = q.dice, changes.target(q), q.scan()
    scope = q.scope_of(table, "x")
    join = opt(dice.maybe(.4, f" {dice.maybe(.5, 'left ')}join {item} on {q.tie(scope, right)}"))
    where = " and ".join(opt(q.sublink(scope, 0), "true") for _ in range(dice.choice([1, 1, 2])))
    return (f"select x.id c0, {q.value(scope, q.kind(scope), 1)} c1 from {table.name} x{join} where {where}"
            f"{opt(dice.maybe(.3, ' order by 1, 2' + q.limit()))} for update of x")


def rescans(q: Queries) -> str:
    """Any query, run again for each of a few rows."""
    dice, kinds, table, alias = q.dice, q.kinds(), q.table(), q.dice.name()
    outer = q.scope_of(table, alias)
    inner = q.body(kinds, dice.choice([-1, 0, 0, 1]), outer)
    inner += dice.one(" offset 0", f" order by {', '.join(q.order(len(kinds)))}{q.limit()}")
    return (f"select {alias}.id, q.* from {table.name} {alias} {dice.maybe(.4, 'left ')}join lateral ({inner}) q "
            f"on true where {alias}.id < ‹{dice.choice([4, 9, 30])}›")


def surprises(q: Queries) -> str:
    """Joins and subqueries whose filters are estimated far too low, so that they change their method as they run."""
    dice, kinds = q.dice, q.kinds()

    def side() -> tuple[str, list[Column]]:
        table, alias = q.table(), dice.name()
        hidden = dice.maybe(.7, " where id%1 = 0", " where id%1 = 0 and id*0 = 0")
        return f"{opt(f'(select * from {table.name}{hidden})', table.name)} {alias}", q.scope_of(table, alias)

    (source, scope), where = side(), "true"
    outer = [Column("again", "int")] * dice.chance(.3)
    for _ in range(dice.choice([1, 1, 2])):
        item, right = side()
        tie = q.tie(scope, right) + opt(dice.maybe(.3, " and " + q.condition(right + outer * 20)))
        if dice.chance(.6):
            source += opt(f" {dice.maybe(.5, 'left ', 'left ', 'right ', 'full ')}join {item} on {tie}")
            scope = scope + right
            continue
        no = dice.maybe(.5, "not ")
        test = f"{no}exists (select from {item} where {tie})"
        where += opt(" and " + dice.one(
            test, f"({test} or {q.condition(scope)})",
            f"(select {q.aggregate(right, 'int')} from {item} where {tie}) > ‹1›",
            f"{q.column(scope, 'int')} {no}in (select {q.column(right, 'int')} from {item}{q.where(right, 0, [])})"))
    text = f"select {select_list([q.value(scope, kind) for kind in kinds])} from {source} where {where}"
    if not outer:
        return q.finished(text, len(kinds))
    text += opt(f" and {q.column(scope, 'int')}{dice.one('%3 =', ' =', ' >')} again")
    return f"select * from generate_series(0, 4) again, lateral ({text}{q.ending(len(kinds)) or ' offset 0'}) q"


def layer(q: Queries, below: str, kinds: list[str], directions: list[str]) -> str:
    """Keeps the kinds of the columns. The last is an integer that a layer may compute anew."""
    dice, alias = q.dice, q.dice.name()
    scope = outputs_of(alias, kinds)
    *keys, last = (column.text for column in scope)
    ordered = [key + (direction if dice.chance(.9) else dice.direction()) for key, direction in zip(keys, directions)]
    count = dice.randint(1, len(keys))
    prefix, whole, listed = ", ".join(ordered[:count]), ", ".join([*ordered, last]), ", ".join(keys)
    source = f"({below}) {alias}"
    if dice.chance(.25):
        item, right = q.scan()
        source += opt(f" {dice.maybe(.5, 'left ', 'left ', 'right ')}join {item} on {q.tie(scope, right)}")
    item, right = q.scan()
    test = dice.maybe(
        .55, lambda: q.condition(scope), lambda: q.sublink(scope, 0),
        f"{q.column(scope, 'int')} {dice.maybe(.7, 'not ')}in (select id*3 from {item})",
        lambda: f"{last} >= (select {q.window_call(dice.choice([scope, right]), 'int')} from {item} where id = 1)")
    source += opt(test and f" where {test}")
    window = dice.one("", f"order by {prefix}", f"order by {prefix}", f"partition by {keys[0]}",
                      f"partition by {keys[0]} order by {ordered[-1]}")
    call = dice.one("rank()", "count(*)", f"max({last})")
    return opt(dice.one(
        *[f"select {select_list([*keys, f'{last}::int8 + {call} over ({window})'])} from {source}"] * 4,
        f"select {select_list([*keys, q.aggregate(scope, 'int')])} from {source} group by {listed}",
        f"select {dice.maybe(.5, 'distinct ')}{alias}.* from {source}",
        f"(select {alias}.* from {source} order by {dice.one(prefix, whole + q.limit())})",
        f"(select distinct on ({', '.join(keys[:count])}) {alias}.* from {source} order by {whole})",
        lambda: f"select {alias}.* from {source} {dice.one('union', 'union', 'except', 'intersect')} "
                f"{dice.maybe(.6, 'all ')}({dice.one(below, q.block(kinds, -1, []))})"), below)


def orders(q: Queries) -> str:
    """Layers that want nearly the same order, so that a plan may take it from below."""
    dice, table = q.dice, q.table()
    keys = list(dict.fromkeys([*dice.choice(table.keys), dice.one("id", "k", "t")]))
    kinds, directions = [KIND_OF[key] for key in keys] + ["int"], [dice.direction() for _ in keys]
    text = f"select {select_list([*keys, 'g::int8'])} from {table.name}"
    for _ in range(dice.choice([1, 2, 2, 3])):
        text = layer(q, text, kinds, directions)
    order = [f"{i + 1}{direction}" for i, direction in enumerate(directions)]
    if text.startswith("«(select"):
        text = f"select * from ({text}) q"
    return text + q.final_order(order[:dice.randint(1, len(order))])


def nullable(q: Queries) -> str:
    """Computed columns below layers must become NULL where an outer join finds no partner."""
    dice, (left, outer), (item, scope), kinds = q.dice, q.scan(), q.scan(), [*q.kinds(), "int"]
    lateral = dice.maybe(.3, "lateral ")
    outputs = [q.value(dice.choice([scope, outer]) if lateral else scope, kind, 0, .6) for kind in kinds]
    text = f"select {select_list(outputs)} from {item}{q.where(scope, 0, outer if lateral else [])}"
    for _ in range(dice.randrange(3)):
        text = layer(q, text, kinds, [""] * len(kinds))
    right = outputs_of("q", kinds)
    if dice.chance(.3):
        text = opt(f"select *, {dice.one('count(*) over ()', q.window_call(right, 'int'))} more from ({text}) q", text)
    how = "left" if lateral else dice.one("left", "left", "full")
    return (f"select {outer[0].text}, q.* from {left} {how} join {lateral}({text}) q "
            f"on {q.tie(outer, right, how == 'full')}{dice.maybe(.3, q.where(right, 0, []))}")


def nearest(q: Queries) -> str:
    """Searches by distance. That of vectors is approximate, so only the number of its rows is certain."""
    dice, column = q.dice, q.dice.one("e", "e", "p")
    table = dice.choice([t for t in q.tables if any(m.split()[0] == column for m in t.methods)] or q.tables)
    place = f"{dice.randrange(100)},{dice.randrange(100)}"
    correlated = dice.chance(.5)
    target = f"y.{column}" if correlated else sides(f"'[{place}]'", f"point({place})") if column == "e" else (
        f"point({place})")
    scope, source = q.scope_of(table, "x"), f"{table.name} x"
    if dice.chance(.2):
        item, right = q.scan()
        source += opt(f" join {item} on {q.tie(scope, right)}")
    search = (f"select x.id, round((x.{column} <-> {target})^2) square from {source}{q.where(scope, 0, [])} "
              f"order by x.{column} <-> {target}")
    if not correlated and dice.chance(.4):  # A search that runs out of rows has found them all.
        return f"{search} limit 100000 /* sorted 2 */"
    result = "count(q.id)" if column == "e" else "count(q.id), sum(square)"
    outer = f"(select * from {q.table().name} where id%{dice.choice([3, 50])} = 1) y, lateral " * correlated
    return f"select {result} from {outer}({search} limit ‹{dice.choice([1, 5, 60])}›) q"
