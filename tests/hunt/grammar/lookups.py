"""Queries that a table's indexes or partition bounds can answer."""
from collections.abc import Iterator

from hunt.grammar.columns import KEYS, KIND_OF, SORTABLE, Column, Scope
from hunt.grammar.queries import Queries, select_list
from hunt.grammar.tables import LIMITS, PREDICATES, Table
from hunt.markup import opt

MOMENTS = ["date", "timestamp", "timestamptz"]


def keys_of(q: Queries, table: Table) -> Scope:
    """Mostly those of an index. The table's alias is x."""
    names = q.dice.choice(table.keys) + q.dice.sample(KEYS, q.dice.choice([0, 0, 1]))
    return [Column(f"x.{name}", KIND_OF[name]) for name in dict.fromkeys(names)]


def with_gaps(q: Queries, keys: Scope) -> Scope:
    """Sometimes leaves out keys before the last, so that the scan tests index entries or skips."""
    return [key for key in keys[:-1] if q.dice.chance(.7)] + keys[-1:]


def keyset(q: Queries, table: Table, keys: Scope) -> str:
    """The rows behind one row, as a comparison of rows or spelled out."""
    dice, sign = q.dice, q.dice.one("<", ">")
    listed, values = ", ".join(key.text for key in keys), [q.constant(q.comparable(key.kind)) for key in keys]
    arms = [" and ".join([f"{key.text} {dice.one('=', '=', '=', sign + '=')} {value}"
                          for key, value in zip(keys[:i], values)] +
                         [f"{keys[i].text} {dice.maybe(.2, *'<>=') or sign} {values[i]}"]) for i in range(len(keys))]
    sign += dice.maybe(.4, "=")
    row = f"select {listed} from {table.name} x where id = ‹{dice.number()}› order by {listed} limit 1"
    return dice.one(f"({listed}) {sign} ({', '.join(values)})", f"({', '.join(values)}) {sign} ({listed})",
                    f"({listed}) {dice.one(sign, '=', '<>')} ({row})", " or ".join(dice.sample(arms, len(arms))))


def at_bound(q: Queries, table: Table) -> str:
    """Compares a partition key with a bound, as any type that it can be compared with."""
    dice, key = q.dice, q.dice.choice([key for key in table.unique[1:] if key in LIMITS] or ["id"])
    types = {"t": ["text"], "d": MOMENTS, "z": MOMENTS}.get(key, ["int2", "int8", "numeric", "float8"])
    return f"x.{key} {dice.one('<', '<=', '=', '>=', '>')} ‹{dice.choice(LIMITS[key])}::{dice.choice(types)}›"


def like_a_row(q: Queries, table: Table, keys: Scope) -> str:
    """Takes the leading keys from a row, so that the search finds something."""
    *equal, last = with_gaps(q, keys)
    rest = f"from {table.name} x where id = ‹{1 + q.dice.number()}› order by 1 limit 1"
    inexact = q.dice.maybe(.5 * (last.kind == "text"), *(f"{last.text} like '{start}%7'" for start in "wa"))
    return " and ".join([*(f"{key.text} = (select {key.text} {rest})" for key in equal),
                         inexact or q.comparison([last])])


def condition(q: Queries, table: Table, depth: int = 2) -> str:
    dice, keys = q.dice, keys_of(q, table)
    if depth > 0 and dice.chance(.35):
        a, b = (condition(q, table, depth - 1) for _ in range(2))
        return opt(opt(f"({a} {dice.one('or', 'or', 'and')} {b})", a), b)
    if table.methods and dice.chance(.3):
        words = dice.choice(table.methods).replace(",", " ").replace(")", "").split()
        scope = [Column(f"x.{word}", KIND_OF[word]) for word in words if word in KIND_OF]
        return q.comparison(scope) if scope else f"x.p <@ box '(9,9),({dice.number()},60)'"
    if table.partitions and dice.chance(.3):
        return at_bound(q, table)

    def prefix() -> str:
        *equal, last = with_gaps(q, keys[:dice.randint(1, 4)])
        tests = [dice.maybe(.3, q.comparison([key])) or f"{key.text} = {q.constant(key.kind)}" for key in equal]
        tests += [q.condition([last], dice.chance(.3)) for _ in range(dice.choice([1, 1, 2]))]
        return " and ".join(opt(test, "true") for test in tests + [f"x.{dice.choice(PREDICATES)}"] * dice.chance(.2))

    def row_list() -> str:
        rows = ("(" + ", ".join(q.constant(key.kind) for key in keys) + ")" for _ in range(dice.randint(1, 5)))
        return f"({', '.join(key.text for key in keys)}) in ({', '.join(rows)})"

    return f"({dice.one(prefix, prefix, prefix, row_list, like_a_row(q, table, keys), keyset(q, table, keys))})"


def each_key(q: Queries) -> Iterator[str]:
    """Plain searches by the partitioning and some indexes of every table."""
    for table in q.tables:
        tests = [at_bound(q, table) for _ in range(4) if table.partitions]
        tests += [like_a_row(q, table, keys_of(q, table)) for _ in range(3)]
        yield "select " + select_list([opt(f"(select count(*) from {table.name} x where {test})", "0")
                                       for test in tests])


def each_index(q: Queries) -> Iterator[str]:
    """Exact and inexact bounds on the last key of every index with several keys."""
    for table, names in ((table, names) for table in q.tables for names in table.keys if names[1:] and table.rows > 1):
        keys = [Column(f"x.{name}", KIND_OF[name]) for name in names]
        tests = [like_a_row(q, table, keys[:q.dice.randint(2, 3)]) for _ in range(8)]
        yield "select " + select_list([opt(f"(select count(*) from {table.name} x where {test})", "0")
                                       for test in tests])


def source(q: Queries, table: Table) -> str:
    """Has the table's columns as x."""
    dice, name, other = q.dice, table.name, q.table().name
    join, key = f"{name} x {dice.maybe(.5, 'left ')}join", dice.choice(table.keys)[0]
    on = dice.one("y.id = x.k", f"y.{key} = x.{key} and y.id < 30", "y.id = x.id", "(y.id = x.k or y.id = x.id)")
    return opt(dice.maybe(
        .55, f"{join} {other} y on {on}", f"{join} {other} y on {on} left join {name} w on w.id = y.g",
        f"(select {SORTABLE} from {name} union {dice.maybe(.7, 'all ')}select {SORTABLE} from {other}) x",
        f"(select * from {name} where g > 2 union all select * from {name} where o) x",
        f"(select * from {name} w where {dice.maybe(.5, 'not ')}exists (select from {other} where id = w.k)) x",
        f"(select distinct on ({key}) * from {name} order by {key}, {SORTABLE}) x",
        f"(select * from {name} order by {key}{dice.direction()}) x",
        f"{join} (select distinct on (k) k, g from {other} order by k, g) y on y.k = x.id and y.g > 1",
        f"{join} (select {key}, count(*) from {other} group by 1) y on y.{key} = x.{key}",
        f"{join} (select id from {other} union all select id from {name}) y on y.id = x.k") or f"{name} x", f"{name} x")


def lookups(q: Queries) -> str:
    dice, table = q.dice, q.table()
    keys, where = keys_of(q, table), opt(f" where {condition(q, table)}")
    if dice.chance(.55):
        if table.layout == "plain" and not table.cover and not table.placement and dice.chance(.15):
            where = f" where ctid {dice.one('in (', '= any (array')}(select ctid from {table.name} x{where}))"
        lock = dice.maybe(.2 * (table.cover != "parquet"), " for update", " for share skip locked")
        return dice.one(f"select count(*) from {table.name} x{where}",
                        *[f"select x.id, x.l from {table.name} x{where}{opt(lock)}"] * 2)
    rest = f"from {source(q, table)}{dice.maybe(.6, where)}"
    alike = dice.choice(["", " desc", None])
    directions = [dice.direction() if alike is None else alike for _ in keys]
    names = [key.text for key in keys]
    listed, order = select_list(names), ", ".join(map(str.__add__, names, directions))
    positions = [f"{i + 1}{direction}" for i, direction in enumerate(directions)]
    end, whole = q.final_order(positions, .85), q.final_order([*positions, str(len(keys) + 1)], .85)
    extremes = [f"{dice.one('min', 'max')}({key.text})" for key in keys[:1] * 2 + keys[2:] if key.kind != "bool"]
    return dice.one(
        f"select {listed} {rest}{end}", f"select {listed}, x.id {rest}{whole}", f"select distinct {listed} {rest}{end}",
        f"select {listed}, count({dice.one('*', 'distinct x.g')}) {rest} group by {', '.join(names)}"
        f"{dice.maybe(.2, ' having count(*) > 1')}{dice.one(end, whole)}",
        f"select {listed}, {dice.one('rank()', 'count(*)', 'cume_dist()')} over (order by {order}) {rest}"
        f"{dice.one(end, whole)}",
        f"select * from (select {listed}, row_number() over (order by {order}) n {rest}) q where n between 3 and ‹9›",
        f"select count(*) from (select 1 {rest}{q.limit()}) q",
        f"select {select_list(extremes or ['count(*)'])} {rest}")
