"""Rows as values, which pass through subqueries, WITH queries, arrays and JSON before their fields are read."""
from hunt.grammar.columns import Column
from hunt.grammar.queries import Queries, select_list
from hunt.markup import opt

TYPES = ["create type parcel as (c0 int8, c1 text, c2 numeric)",
         "create type shipment as (first parcel, rest parcel[])"]
PARCEL_KINDS = ["int", "text", "numeric"]


def made(q: Queries, kinds: list[str], as_parcel: bool) -> tuple[str, list[str]]:
    """A query whose column r is a record, and the names of its fields."""
    rows, names = f"({q.block(kinds, 0, [])}) s", [f"c{i}" for i in range(len(kinds))]
    if as_parcel:
        return f"select row(s.*)::parcel r from {rows}", names
    if q.dice.chance(.5):
        return f"select s r from {rows}", names
    return f"select row({', '.join(names)}) r from {rows}", [f"f{i + 1}" for i in range(len(kinds))]


def passed(q: Queries, text: str, key: str) -> str:
    """The records of `text` behind one more subquery. `key` is an integer field."""
    dice, name = q.dice, q.dice.name()
    return opt(dice.one(
        f"select r from ({text}) {name}{dice.maybe(.5, ' offset 0')}",
        f"select r from ({text}) {name} where (r).{key} % 3 <> ‹1›",
        f"select r from ({text}) {name} union all select r from ({text}) {name} where (r).{key} < ‹5›",
        f"select r from generate_series(0, 3) n left join ({text}) {name} on (r).{key} = n",
        f"select r from (select r, count(*) over () from ({text}) {name}) {name}"), text)


def packed(q: Queries, text: str) -> str:
    """The parcels of `text` after they have passed through an array or JSON."""
    dice, name = q.dice, q.dice.name()
    json = dice.one("json", "jsonb")
    return opt(dice.one(
        f"select unnest(array_agg(r)) r from ({text}) {name}",
        f"select (array[null, r])[2] r from ({text}) {name}",
        f"select unnest(rest) r from {json}_to_record((select {json}_build_object('rest', {json}_agg(r)) "
        f"from ({text}) {name})) {name}(rest parcel[])",
        f"select ({json}_populate_record(row(r, null)::shipment, '{{\"first\": {{\"c1\": \"w1\"}}}}')).first r "
        f"from ({text}) {name}"), text)


def records(q: Queries) -> str:
    dice, as_parcel = q.dice, q.dice.chance(.4)
    kinds = PARCEL_KINDS if as_parcel else q.kinds()
    text, names = made(q, kinds, as_parcel)
    for _ in range(dice.randint(1, 3)):
        text = packed(q, text) if as_parcel and dice.chance(.6) else passed(q, text, names[0])
    head, source = "", f"({text}) q"
    if dice.chance(.6):  # PostgreSQL 15 does not find the fields behind a WITH query of a subquery.
        head, source = f"with q as {dice.maybe(.7, 'materialized ', 'not materialized ')}({text}) ", "q"
    fields = [Column(f"(r).{name}", kind) for name, kind in zip(names, kinds)]
    outputs = select_list([field.text for field in fields])
    return f"{head}select {outputs}, r is null missing from {source}{q.where(fields, 0, [])}"
