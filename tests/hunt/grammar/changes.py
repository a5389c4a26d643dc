"""Statements that change rows or definitions. No outcome depends on the order in which rows are met."""
from hunt.grammar import dependent, lookups
from hunt.grammar.columns import COLUMNS, KIND_OF, NAMES, SORTABLE, Scope, values
from hunt.grammar.queries import Queries
from hunt.grammar.tables import Table
from hunt.markup import opt

FUNCTIONS = [
    "create function note() returns trigger language plpgsql as "
    "$$begin insert into notes values (tg_op, coalesce(new.id, old.id)); return null; end$$",
    "create function note_all() returns trigger language plpgsql as "
    "$$begin insert into notes select tg_op, sum(id) from changed; return null; end$$",
    "create function bump() returns trigger language plpgsql as "
    "$$begin if new.id % 13 = 0 then return null; end if; new.b = new.b + 1; return new; end$$",
    "create function for_each_row(query text, change text) returns void language plpgsql as "
    "$$declare c refcursor = 'each_row'; begin open c for execute query; loop move c; exit when not found; "
    "execute change || ' where current of each_row'; end loop; close c; end$$"]
# These make any value fit its column.
FITTED = {"int": "({})%3000", "numeric": "round(({})::numeric%9999, 2)", "text": "left({}, 30)",
          "float": "least({}, 9999)", "array": "({})[1:4]"}


def target(q: Queries) -> Table:
    return q.dice.choice([table for table in q.tables if table.cover != "parquet" and table.rows < 5000] or q.tables)


def assignments(q: Queries, table: Table, scope: Scope, moves: bool = True) -> str:
    names = [name for name in [*KIND_OF, *(keys[0] for keys in table.keys * 3)]
             if name != "id" and (moves or name not in table.unique)]
    return ", ".join(f"{name} = " + FITTED.get(KIND_OF[name], "{}").format(q.value(scope, KIND_OF[name], 1, .6))
                     for name in dict.fromkeys(q.dice.sample(names, 2)))


def change(q: Queries, table: Table) -> str:
    dice, name, partner = q.dice, table.name, q.table()
    own, other, rows = q.scope_of(table, "x"), q.scope_of(partner, "y"), dice.choice([1, 1, 3, 30, 120])
    few = dice.one(f"x.id = ‹{dice.number()}›", f"x.k = ‹{dice.number()}›", f"x.id < ‹{dice.number()}›",
                   lambda: f"x.id%5 = ‹{dice.randrange(5)}› and {q.condition(own, 1)}",
                   lambda: f"(x.id = ‹{dice.number()}› or {q.sublink(lookups.keys_of(q, table)[:1], 1)})",
                   lambda: lookups.condition(q, table), lambda: f"x.id < ‹40› and {dependent.test(q, own)}")
    source = f"(select distinct on (id) * from {partner.name} order by {SORTABLE} limit 150) y"
    returning = opt(dice.maybe(.5, lambda: f" returning x.id, x.t::text, {q.value(own, 'int', 1)}::int8 c2"))

    def insert(into: str, offset: int) -> str:
        return (f"insert into {into} as x ({NAMES}) select i+‹{offset}›, {values(dice, rows)} "
                f"from generate_series(1, {rows}) i")

    def upsert() -> str:
        action = assignments(q, table, own + q.scope_of(table, "excluded"), False)
        return insert(table.base, dice.number()) + (
            f" on conflict ({', '.join(table.unique)}) do update set {action}{q.where(own, 0, [])}{returning}"
            if table.has_key and dice.chance(.7) else " on conflict do nothing")

    def update() -> str:
        return f"update {name} x set {assignments(q, table, own)} where {few}"

    def move() -> str:
        into = target(q)
        second = "insert into notes select 'gone', id from gone" if into is table or dice.chance(.5) else (
            f"insert into {into.name} ({NAMES}) select distinct on (id) * from gone order by {SORTABLE} "
            "on conflict do nothing")
        reader = dice.one("digits", "digits", "digits", "put", f"gone join {name} using (id)", "(table gone limit 1) q")
        return (f"with gone as (delete from {name} x where {few} returning {NAMES})" +
                (dice.maybe(.3, f" {second}") or f", put as ({second} returning id) select count(*) from {reader}"))

    def matched() -> str:
        action = dice.maybe(.3, "delete", "delete", "do nothing") or f"update set {assignments(q, table, own + other)}"
        return opt(f" when matched and {dice.one(few, q.condition(own + other, 1))} then {action}")

    def merge() -> str:
        return (f"merge into {table.base} x using {source} on x.id = y.id" +
                "".join(matched() for _ in range(dice.randint(1, 4))) +
                opt(f" when not matched and {q.condition(other)} then insert ({NAMES}) "
                    f"values ({', '.join('y.' + column for column in COLUMNS)})"))

    return dice.one(
        lambda: insert(name, dice.randrange(50_000, 999_000)) + returning, upsert, upsert, move, move, merge, merge,
        lambda: update() + returning, lambda: update() + returning, f"delete from {name} x where {few}{returning}",
        lambda: f"with w as ({update()} returning x.*) select count(*), sum(g), min(t) from w",
        lambda: f"update {name} x set {assignments(q, table, own + other)} from {source} "
                f"where y.id = x.{dice.one('k', 'id')}{opt(' and ' + q.condition(own + other))}{returning}",
        lambda: f"update {name} x set b = x.b+1 from {partner.name} y where {q.tie(own, other)}{returning}",
        lambda: f"delete from {name} x using {partner.name} y where {opt(few, 'true')} and {q.tie(own, other)}")


def reaction(q: Queries, table: Table) -> str:
    """A trigger, a rule or a constraint."""
    dice, base, event = q.dice, table.base, q.dice.one("insert", "update", "delete")
    row, trigger = "old" if event == "delete" else "new", f"create or replace trigger t{dice.randrange(3)}"
    if table.cover in ("view", "barrier") and event == "insert":
        return f"{trigger} instead of insert on {table.name} for each row execute function note()"
    # For a row that MERGE moves to another partition, transition tables differ (docs/sql/TRIGGERS.md).
    whole = "execute function note()" if table.partitions else (
        f"referencing {row} table changed execute function note_all()")
    return dice.one(
        f"{trigger} after {event} on {base} for each row when ({row}.id%3 = 0) execute function note()",
        f"{trigger} after {event} on {base} {whole}",
        f"{trigger} before insert or update on {base} for each row execute function bump()",
        f"create or replace rule r as on {event} to {base} where {row}.g > 1 do {dice.one('also', 'instead')} "
        f"insert into notes values ('rule', {row}.id)",
        f"alter table {base} add check (g <> 33) not valid")


def definition(q: Queries) -> str:
    dice, table = q.dice, target(q)
    base, number = table.base, dice.randrange(3)
    if table.partitions and dice.chance(.4):
        name, bound = dice.choice(list(table.partitions.items()))
        return dice.one(f"alter table {base} detach partition {name}", f"truncate {name}",
                        f"alter table {base} attach partition {name} {bound}",
                        f"drop table {name}; {table.create(name)} partition of {base} {bound}")
    return dice.one(
        table.index, table.index, lambda: reaction(q, table), lambda: reaction(q, table), f"analyze {base}",
        f"drop index if exists ix{dice.randint(1, 15)}", f"reindex table {base}",
        f"alter table {base} add if not exists e{number} " + dice.one("int default 7", "text default 'a long default'"),
        f"alter table {base} drop if exists e{number}", f"drop trigger if exists t{number} on {base}",
        f"alter table {base} alter " + dice.one("v type text", "b type int8 using b+1", "n type numeric(22,2)",
                                                "k type int8", "g type int4"),
        f"alter table {base} rename b to swap; alter table {base} rename g to b; alter table {base} rename swap to g",
        f"drop rule if exists r on {base}")
