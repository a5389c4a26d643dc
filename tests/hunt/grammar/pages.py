"""The first rows of a filtered table or join in the order of an index, for which a LIMIT has two plans."""
from hunt.grammar import changes, lookups
from hunt.grammar.columns import Column, Scope
from hunt.grammar.queries import Queries, select_list
from hunt.grammar.tables import Table
from hunt.markup import opt


def rare(q: Queries, table: Table, scope: Scope) -> str:
    """A condition on x that few rows may satisfy, or only the last ones in some order."""
    dice = q.dice
    return dice.one(f"x.id % ‹{dice.choice([7, 50, 400])}› = 3", f"x.id + 0 > ‹{table.rows * 9 // 10}›",
                    f"x.id + 0 < ‹{table.rows // 20}› or x.id + 0 > ‹{table.rows - 5}›", lookups.condition(q, table, 1),
                    q.condition(scope, 0), q.sublink(scope, 0))


def joined(q: Queries, keys: Scope) -> tuple[str, list[str], Scope]:
    """A join of x on its first sort key: what follows x in FROM, conditions, and columns that equal that key."""
    dice, key, other = q.dice, keys[0], q.table()
    scope = q.scope_of(other, "y")
    leading = [column for column in scope if column.kind == key.kind and column.text[2:] in (k[0] for k in other.keys)]
    partner = dice.choice(leading or [column for column in scope if column.kind == key.kind])
    tie = dice.one(f"{key.text} = {partner.text}", f"{partner.text} = {key.text}")
    test = opt(q.condition(scope), "true")
    if dice.chance(.5):
        return "", [dice.one(f"{key.text} in (select {partner.text} from {other.name} y where {test})",
                             f"{dice.maybe(.3, 'not ')}exists (select from {other.name} y where {tie} and {test})")], []
    return f" {dice.maybe(.25, 'left ')}join {other.name} y on {tie} and {test} and y.id % 8 = 1", [], [partner]


def pages(q: Queries) -> str:
    dice = q.dice
    locks = dice.chance(.15)
    table = changes.target(q) if locks else q.table()
    scope, keys = q.scope_of(table, "x"), lookups.keys_of(q, table)
    join, tests, equal = joined(q, keys) if dice.chance(.5) else ("", [], [])
    tests += [f"({rare(q, table, scope)})" for _ in range(dice.choice([0, 1, 1, 1, 2]) if join or tests else 1)]
    if equal and dice.chance(.5):
        keys = equal + keys[1:]
    where = " and ".join(opt(test, "true") for test in tests)
    source = f"from {table.name} x{join}" + opt(f" where {where}" if tests else "")
    direction = dice.direction()
    keys = keys[:dice.randint(1, len(keys))] + [Column("x.id", "int")] * dice.chance(.4)
    listed, order = select_list([key.text for key in keys]), ", ".join(key.text + direction for key in keys)
    page = f"{source} order by {order}{q.limit()}"
    if locks:
        return f"select {listed} {page} for update of x{dice.maybe(.5, ' skip locked')}"
    if keys[0].kind in ("int", "text", "date") and dice.chance(.1):
        return f"select {dice.one('min', 'max')}({keys[0].text}) c0 {source}"
    if not join and dice.chance(.2):  # Whichever rows tie, none may come twice.
        return f"select count(*) c0, count(distinct id) c1, count(l) >= 0 c2 from (select x.id, x.l {page}) q"
    if dice.chance(.2):
        return (f"select o.id, q.* from (select id from {q.table().name} order by 1 limit 6) o, lateral "
                f"(select {listed} from {table.name} x{join} where {' and '.join([*tests, 'x.id % 6 <= o.id % 6'])} "
                f"order by {order}{q.limit()}) q")
    positions = ",".join(str(i + 1) for i in range(len(keys)))
    return f"select {dice.maybe(.15, 'distinct ')}{listed} {page} /* sorted {positions} */"
