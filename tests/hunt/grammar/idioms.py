"""Statements of reports and applications that have a rewrite or a fast path of their own, with random parts."""
from hunt.grammar.columns import KIND_OF, Scope
from hunt.grammar.queries import Queries, outputs_of, select_list
from hunt.markup import fixed, opt


def calls(q: Queries, scope: Scope) -> list[str]:
    if q.dice.chance(.2):
        return [f"count(distinct {q.dice.choice(scope).text})" for _ in range(q.dice.randint(1, 4))]
    return [opt(q.aggregate(scope, q.kind(scope)) or q.fill("sum({numeric}*{numeric})", scope), "count(*)")
            for _ in range(q.dice.choice([1, 1, 2, 4]))]


def totals(q: Queries) -> str:
    dice, (source, scope) = q.dice, q.source(0, [], q.dice.choice([0, 0, 1]))
    value = q.column(scope, dice.one("int", "huge", "date", "time"))
    outputs = dice.choice([calls(q, scope), ["count(*)"], [f"min({value})", f"max({value})"],
                           [q.fill("sum({numeric}*(1-{numeric}))", scope), f"count(distinct {value})"]])
    rest = f"from {source}{q.where(scope, 0, [])}"
    if dice.chance(.4):
        outputs.append(q.aggregate(scope, "numeric"))
        return "select " + select_list([f"(select {output} {rest})" for output in outputs])
    return f"select {select_list(outputs)} {rest}"


def walk(q: Queries) -> str:
    return f"with recursive w as ({q.recursion('w', [])}) select * from w"


def filtered_join(q: Queries) -> str:
    """A join by indexed keys, with a subquery in the condition of one side."""
    dice, table = q.dice, q.table()
    key = dice.choice(table.keys)[0]
    scope = q.scope_of(table, "x")
    test = dice.one(q.sublink(scope, 0),
                    f"(x.g {dice.one('<> all', '> all', '< any')} (select x.k + half from digits))")
    return (f"select x.id, y.g from {table.name} x {dice.maybe(.6, 'left ', 'left ', 'right ')}join {q.table().name} y "
            f"on y.{key} = x.{key} where {opt(dice.one(test, q.around(test, scope)), test)}")


def groups(q: Queries) -> str:
    dice, (source, scope) = q.dice, q.source(0, [], q.dice.choice([0, 0, 1]))
    sets = dice.maybe(.25, "rollup", "cube", "grouping sets")
    keys = [fixed(q.value(scope, q.kind(scope), 0, 0 if sets else .25)) for _ in range(dice.choice([1, 1, 2, 3]))]
    shown = [f"coalesce({key}, {key})" if sets else key for key in keys]  # see Queries.grouped
    outputs = shown + calls(q, scope) + [f"grouping({keys[0]})"] * bool(sets)
    having = opt(dice.maybe(.3, f" having {q.aggregate(scope, 'int')} > ‹{dice.randrange(4)}›"))
    return q.finished(f"select {select_list(outputs)} from {source}{q.where(scope, 0, [])} "
                      f"group by {sets} ({', '.join(keys)}){having}", len(outputs))


def values(q: Queries) -> str:
    """The different values of any column, in order."""
    dice, table, column = q.dice, q.table().name, q.dice.choice(list(KIND_OF))
    return dice.one(f"select distinct {column} from {table}",
                    *[f"select {column}, count(*) from {table} group by 1"] * 2
                    ) + q.final_order([f"1{dice.direction()}"], .9)


def key_counts(q: Queries) -> str:
    """Aggregates of the keys that place rows in partitions and shards."""
    dice, table = q.dice, q.table()
    columns = [*table.unique, *dice.sample(list(KIND_OF), 2)]
    counts = [opt(f"count({dice.maybe(.7, 'distinct ')}{column})", "0") for column in columns]
    key = dice.choice(columns)
    return f"select {select_list(counts)} from {table.name} group by {dice.one('()', key, f'rollup ({key})')}"


def windows(q: Queries) -> str:
    """Several windows in one query, and a condition above them."""
    (source, scope), kinds = q.scan(), q.kinds()
    key = q.dice.choice(scope)
    outputs = [key.text, *(q.window_call(scope + [key] * 30, kind) for kind in kinds)]
    return q.finished(f"select * from (select {select_list(outputs)} from {source}{q.where(scope, 0, [])}) x"
                      f"{q.where(outputs_of('x', [key.kind, *kinds]), 0, [])}", len(outputs))


def top(q: Queries) -> str:
    """The first rows by a key that is not among the results."""
    dice, (source, scope), kinds = q.dice, q.source(0, []), q.kinds()
    keys = [q.value(scope, q.kind(scope), 0, .15) + dice.direction() for _ in range(dice.choice([1, 1, 2]))]
    positions = ",".join(str(i + 1) for i in range(len(kinds)))
    return (f"select {select_list([q.value(scope, kind, 1) for kind in kinds])} from {source}{q.where(scope, 0, [])} "
            f"order by {', '.join(keys)}, {positions}{opt(dice.maybe(.8, q.limit))} /* sorted {positions} */")


def shared(q: Queries) -> str:
    """Each reader of a WITH query wants other rows."""
    dice, kinds = q.dice, ["int", *q.kinds()]
    x, y = outputs_of("x", kinds), outputs_of("y", kinds)
    first, second = (dice.one(f"{s[0].text} = ‹{dice.randrange(5)}›", q.comparison(s[:1])) for s in (x, y))
    return f"with w as ({q.select(kinds, 0, [])}) " + dice.one(
        f"select x.*, y.c1 c9 from w x {dice.maybe(.5, 'left ')}join w y on {q.tie(x, y)} and {second} where {first}",
        f"select * from w x where {first} union all select * from w y where {second}",
        f"select (with v as materialized (select * from w y where {q.tie(x[:1], y)}) select count(*) from v) "
        "from generate_series(0, 4) x(c0)",
        f"select x.*, (select count(*) from w y where {second} and {q.tie(x, y)}) from w x where {first}")


def correlated(q: Queries) -> str:
    """A subquery for every row of a table."""
    dice, (source, scope), (inner, right) = q.dice, q.scan(), q.source(0, [], q.dice.randrange(2))
    if dice.chance(.3):
        source, scope = "generate_series(0, 6) x(c0)", outputs_of("x", ["int"])
    rest, key = f"from {inner}{q.where(right, dice.chance(.3), scope)}", dice.choice(scope).text
    return dice.one(
        lambda: f"select {key} c0, (select {calls(q, right)[0]} {rest}) c1 from {source}",
        lambda: f"select {key} c0, {q.sublink(scope, 0)} c1 from {source}",
        lambda: f"select {key} from {source} where {q.sublink(scope, 0)}",
        lambda: f"select {key} c1, q.c0 from {source} {dice.maybe(.5, 'left ')}join lateral "
                f"(select {q.value(right + scope, q.kind(right))} c0 {rest}) q on true")


def star(q: Queries) -> str:
    """Joins by key, which may be too many to try in all orders, and of which some are needless."""
    dice, (source, scope) = q.dice, q.scan()
    for _ in range(dice.choice([2, 3, 5, 13])):
        item, right = q.scan()
        source += opt(f" {dice.maybe(.4, 'left ')}join {item} on {right[0].text} = "
                      f"{dice.one(scope[0].text, q.column(scope, 'int'))}")
        scope = scope + right
    kinds = q.kinds()
    return q.finished(f"select {select_list([q.value(scope, kind) for kind in kinds])} from {source}"
                      f"{q.where(scope, 0, [])}", len(kinds))


def similar(q: Queries) -> str:
    tables = [table for table in q.tables if "t gist_trgm_ops" in table.methods]
    if not tables:
        return top(q)
    source, scope = q.scan(q.dice.choice(tables))
    # Under the locale C, PostgreSQL takes no trigrams from letters beyond ASCII.
    return (f"select t <-> {q.constant('text')} c0 from {source} where t not like '%é%'"
            f"{opt(q.dice.maybe(.5, ' and ' + q.condition(scope)))}{q.final_order(['1'], 1)}")


def idioms(q: Queries) -> str:
    usual = [totals, groups, correlated, filtered_join, values]
    return q.dice.choice([*usual, *usual, windows, top, shared, star, similar, walk, key_counts])(q)
