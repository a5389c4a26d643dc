"""Subqueries that name the outer row at any depth, lateral sides whose outer values repeat, and anti joins on an
inequality."""
from hunt.grammar.columns import Scope
from hunt.grammar.queries import Queries
from hunt.markup import opt

ORDERED = ["int", "int", "int", "huge", "numeric", "float", "text", "text", "char", "date", "time"]


def key(q: Queries, left: Scope, right: Scope) -> str:
    """An equality that mostly finds rows."""
    kind = q.dice.one("int", "int", "int", "int", "text", "numeric")
    return opt(q.dice.maybe(.85, f"{q.column(right, kind)} = {q.column(left, kind)}") or q.tie(left, right), "true")


def correlated(q: Queries, outer: Scope, depth: int) -> tuple[str, Scope]:
    """FROM and WHERE of a subquery, and its columns. Outer columns stand in WHERE, in ON and in subqueries."""
    dice = q.dice
    source, scope = q.scan()
    tests = [key(q, outer, scope)] * dice.chance(.85)
    for _ in range(dice.choice([0, 0, 1, 1, 2])):
        item, right = q.scan()
        if dice.chance(.2):
            name, alias = item.rsplit(" ", 1)
            item = f"(select * from {name} {alias} where {key(q, outer, right)}{dice.maybe(.2, ' offset 0')}) {alias}"
        on = key(q, scope, right) + opt(dice.maybe(.7, lambda: " and " + key(q, outer, dice.choice([right, scope]))))
        source += f" {dice.maybe(.25, 'left ', 'left ', 'right ')}join {item} on {on}"
        scope = scope + right
    if depth > 0 and dice.chance(.6):
        inner = test(q, outer + scope, depth - 1)
        tests.append(opt(dice.maybe(.4, lambda: f"({q.comparison(scope)} or {inner})") or inner, "true"))
    tests += [opt(q.comparison(scope), "true")] * dice.chance(.2)
    return f"from {source} where {' and '.join(tests) or 'true'}", scope


def test(q: Queries, outer: Scope, depth: int = 1) -> str:
    """A condition with a correlated subquery."""
    dice = q.dice
    rest, scope = correlated(q, outer, depth)
    own, value = q.column(scope, "int"), q.column(outer, "int")

    def union() -> str:
        other, columns = correlated(q, outer, 0)
        return f"select {own} {rest} union {dice.maybe(.5, 'all ')}select {q.column(columns, 'int')} {other}"

    return dice.one(
        *[f"{dice.maybe(.4, 'not ')}exists (select {rest})"] * 6, *[f"{value} in (select {own} {rest})"] * 2,
        f"{value} {dice.one('not in', '< all', '> any')} (select {own} {rest})",
        f"{value} in (select {own} {rest} group by 1{dice.maybe(.5, ' having count(*) > 1')})",
        f"exists (select {rest} having count(*) > {dice.one('1', value)})", f"(select count(*) {rest}) > ‹1›",
        lambda: f"{dice.one('exists', 'not exists', f'{value} in')} ({union()})")


def lateral(q: Queries, outer: Scope, depth: int) -> str:
    """A subquery with the integer columns a and b."""
    dice = q.dice
    rest, scope = correlated(q, outer, 0)
    a, b = q.column(scope, "int"), q.column(scope, "int")
    shown = q.column(outer, "text")

    def nested() -> str:
        table = q.table()
        inner = lateral(q, dice.choice([[], outer]) + q.scope_of(table, "z"), depth - 1)
        return f"select count(*) a, sum(y.b) b from (select * from {table.name} where id < 9) z, lateral ({inner}) y"

    return dice.one(
        f"select {a} a, {b} b {rest}", f"select {a} a, count(*) b {rest} group by 1",
        f"select count(*) a, max({b}) + length({shown}) b {rest}",
        f"select count(*) a, max({b}) b {rest}", f"select distinct {a} a, {b} b {rest}",
        f"select {a} a, {b} b {rest} order by 1, 2 limit ‹{dice.choice([1, 3, 40])}›",
        *[nested] * depth)


def inequality(q: Queries, left: Scope, right: Scope) -> str:
    dice, kinds = q.dice, [q.dice.choice(ORDERED) for _ in range(2)]
    (a, b), (x, y) = ([q.column(side, kind) for kind in kinds] for side in (right, left))
    first, second = (dice.one("<", ">", "<=", ">=") for _ in range(2))
    if kinds[0] == "text" and dice.chance(.2):
        a += ' collate "C"'
    return dice.one(
        f"{a} {first} {x}", f"{x} {first} {a}", f"{a} <> {x}", f"({a}, {b}) {first} ({x}, {y})",
        f"{a} {first} {q.value(left, q.comparable(kinds[0]), 0, .6)}", f"({x}, {b}) {first} ({a}, {y})",
        f"({a} {first} {x} or {a} = {dice.one(x, x, q.column(left, kinds[0]))} and {b} {second} {y})",
        f"{a} {first} {x} and {b} {dice.one('<>', second)} {y}")


def extreme(q: Queries) -> str:
    """Rows with or without a greater or lesser one of their key."""
    dice = q.dice
    (rows, left), (partners, right) = q.scan(), q.scan()
    on = f"{key(q, left, right)} and {inequality(q, left, right)}"
    row, partner = rows.split()[-1], partners.split()[-1]
    return dice.one(
        *[f"select {row}.id from {rows} where {dice.maybe(.6, 'not ')}exists (select from {partners} where {on})"] * 2,
        f"select {row}.id, {partner}.k from {rows} left join {partners} on {on} "
        f"where {dice.one(f'{partner}.id', q.column(right, 'int'))} is null")


def dependent(q: Queries) -> str:
    dice, table, alias = q.dice, q.table(), q.dice.name()
    outer, few = q.scope_of(table, alias), f"{alias}.id < ‹{dice.choice([9, 40, 200])}›"
    rows = f"{table.name} {alias}"

    def joined() -> str:
        on = dice.one("true", "true", f"q.a = {q.column(outer, 'int')}", f"q.b > {q.column(outer, 'int')}")
        return (f"select {alias}.id, q.a::int8, q.b::int8 from {rows} {dice.maybe(.4, 'left ')}join "
                f"lateral ({lateral(q, outer, 1)}) q on {on} where {few}")

    def filtered() -> str:
        text = f"select {alias}.id from {rows} where {few} and {test(q, outer, dice.choice([0, 1, 1, 2]))}"
        return text + opt(dice.maybe(.2, lambda: f" order by 1{dice.direction()}{q.limit()}"))

    return dice.one(filtered, filtered, filtered, joined, joined, lambda: extreme(q), lambda: extreme(q))
