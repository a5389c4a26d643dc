"""Conditions on one table, and the values that their parameters get: common and rare, old and new."""
import collections
import json
import random
import re
from collections.abc import Callable
from dataclasses import dataclass, field

from plans.rows import RANGES
from plans.schemas import Relation
from schema_rows import CATEGORY
from schema_tables import TEXTS, TIMES, Column

NUMBERS = ("int2", "int4", "int8", "numeric", "float4", "float8")
SHARES = (0, 0.002, 0.02, 0.1, 0.5, 0.9, 0.98, 0.998, 1)  # of the values that lie below a bound

Draw = Callable[[random.Random], str | None]


@dataclass
class Parameter:
    draw: Draw
    is_number: bool


@dataclass
class Writer:
    """The state of one query while it is written."""
    rng: random.Random
    style: str
    parameters: list[Parameter] = field(default_factory=list)
    aliases: int = 0

    def parameter(self, draw: Draw, type_name: str = "") -> str:
        self.parameters.append(Parameter(draw, type_name in NUMBERS))
        return f"${len(self.parameters)}"

    def alias(self) -> str:
        self.aliases += 1
        return f"t{self.aliases - 1}"


Filter = Callable[[Writer, Relation, str, Column], str]


def some_of(values: list[str]) -> Callable[[random.Random], str]:
    """Draws the commonest value, a rare one, that of an old or a new row, or that of any row."""
    ranked = [value for value, _ in collections.Counter(values).most_common()]
    groups = [ranked[:1], ranked[len(ranked) // 2:], ranked, values[:10], values[-10:], values, values]
    return lambda rng: rng.choice(rng.choice(groups))


def in_order(values: list[str], type_name: str) -> list[str]:
    return sorted(values, key=float) if type_name in NUMBERS else sorted(values)


def bound_of(values: list[str], type_name: str) -> Draw:
    ordered = in_order(values, type_name)
    return lambda rng: ordered[round(rng.choice(SHARES) * (len(ordered) - 1))]


def period(w: Writer, values: list[str], type_name: str) -> tuple[str, str]:
    """Returns two parameters, of which the second is drawn at some distance above the first."""
    ordered, place = in_order(values, type_name), [0]

    def start(rng: random.Random) -> str:
        place[0] = round(rng.choice(SHARES) * (len(ordered) - 1))
        return ordered[place[0]]

    def end(rng: random.Random) -> str:
        return ordered[min(place[0] + rng.choice([1, 5, 20, 200]), len(ordered) - 1)]

    return w.parameter(start, type_name), w.parameter(end, type_name)


def equality(w: Writer, relation: Relation, alias: str, c: Column) -> str:
    return f"{alias}.{c.name} = {w.parameter(some_of(relation.sample[c.name]), c.type)}"


def one_of(w: Writer, relation: Relation, alias: str, c: Column) -> str:
    draw, count = some_of(relation.sample[c.name]), w.rng.choice([2, 3, 10])
    if w.style in ("Hasura", "PostGraphile", "PostgREST"):
        array = w.parameter(lambda rng: "{" + ",".join(json.dumps(draw(rng)) for _ in range(count)) + "}")
        return f"{alias}.{c.name} = any ({array})"
    return f"{alias}.{c.name} in ({', '.join(w.parameter(draw, c.type) for _ in range(count))})"


def inequality(w: Writer, relation: Relation, alias: str, c: Column) -> str:
    operator = w.rng.choice(["<", "<=", ">", ">="])
    return f"{alias}.{c.name} {operator} {w.parameter(bound_of(relation.sample[c.name], c.type), c.type)}"


def between(w: Writer, relation: Relation, alias: str, c: Column) -> str:
    start, end = period(w, relation.sample[c.name], c.type)
    return w.rng.choice(["{0} between {1} and {2}", "{0} >= {1} and {0} < {2}"]).format(f"{alias}.{c.name}", start, end)


def other_than(w: Writer, relation: Relation, alias: str, c: Column) -> str:
    return f"{alias}.{c.name} <> {w.parameter(some_of(relation.sample[c.name]), c.type)}"


def null_test(w: Writer, _: Relation, alias: str, c: Column) -> str:
    return f"{alias}.{c.name} is {w.rng.choice(['null', 'not null'])}"


def pattern(w: Writer, relation: Relation, alias: str, c: Column) -> str:
    draw, form = some_of(relation.sample[c.name]), w.rng.choice(["{}%", "{}%", "%{}%"])
    value = w.parameter(lambda rng: form.format(draw(rng)[:rng.choice([3, 5, 8])]))
    if w.rng.random() < 0.7:
        return f"{alias}.{c.name} like {value}"
    if w.style == "Django":
        return f"upper({alias}.{c.name}::text) like upper({value})"
    return f"{alias}.{c.name} ilike {value}"


def in_document(w: Writer, relation: Relation, alias: str, c: Column) -> str:
    documents, column = [json.loads(text) for text in relation.sample[c.name]], f"{alias}.{c.name}"
    key, kind = w.rng.choice(["ref", "state"]), w.rng.randrange(6)
    draw = some_of([d[key] for d in documents])
    if kind < 2:
        return f"{column} @> {w.parameter(lambda rng: json.dumps({key: draw(rng)}))}"
    if kind == 2:
        return f"{column} ? {w.parameter(some_of([k for d in documents for k, v in d.items() if v is True]))}"
    if kind == 3:
        size = w.parameter(bound_of([str(d["size"]) for d in documents], "int4"), "int4")
        return f"({column} ->> 'size')::int > {size}"
    if w.style in ("Django", "Prisma"):
        return f"({column} -> '{key}') = {w.parameter(lambda rng: json.dumps(draw(rng)))}"
    return f"{column} ->> '{key}' = {w.parameter(draw)}"


def in_array(w: Writer, relation: Relation, alias: str, c: Column) -> str:
    draw = some_of([element for text in relation.sample[c.name] for element in text[1:-1].split(",")])
    if w.rng.random() < 0.2:
        return f"{w.parameter(draw, c.type)} = any ({alias}.{c.name})"
    count = w.rng.choice([1, 1, 2, 3])
    array = w.parameter(lambda rng: "{" + ",".join(draw(rng) for _ in range(count)) + "}")
    return f"{alias}.{c.name} {w.rng.choice(['@>', '&&'])} {array}"


def in_range(w: Writer, relation: Relation, alias: str, c: Column) -> str:
    starts = [text[1:].split(",")[0].strip('"') for text in relation.sample[c.name]]
    column, bound, kind = f"{alias}.{c.name}", RANGES[c.type], w.rng.randrange(4)
    if kind == 0:
        return f"{column} @> {w.parameter(bound_of(starts, bound), bound)}::{bound}"
    if kind == 1:
        ends = [f"{w.parameter(bound_of(starts, bound), bound)}::{bound}", "null"]
        return f"{column} && {c.type}({', '.join(w.rng.sample(ends, 2))})"
    start, end = period(w, starts, bound)
    return f"{column} {w.rng.choice(['&&', '&&', '<@'])} {c.type}({start}, {end}, '[]')"


def text_search(w: Writer, relation: Relation, alias: str, c: Column) -> str:
    draw = some_of(re.findall(r"'(\w{3,})'", " ".join(relation.sample[c.name])))
    form = w.rng.choice(["{}", "{}", "{} & {}", "{} | {}", "{:.3}:*"])
    return f"{alias}.{c.name} @@ to_tsquery('simple', {w.parameter(lambda rng: form.format(draw(rng), draw(rng)))})"


def on_expression(w: Writer, relation: Relation, alias: str) -> str:
    index = w.rng.choice([i for i in relation.expressions if relation.sample[i.keys[0]]])
    return f"({relation.qualified(index.keys[0], alias)}) = {w.parameter(some_of(relation.sample[index.keys[0]]))}"


def is_scalar(c: Column) -> bool:
    return not c.is_array and (c.type in (*NUMBERS, *TEXTS, *TIMES, "date", "uuid", "bool") or bool(c.labels))


def filters_of(relation: Relation, c: Column) -> list[Filter]:
    """The conditions that an application would put on the column, the likelier ones several times."""
    if not relation.sample[c.name]:
        return []
    if c.is_array:
        return [in_array] if c.type in (*TEXTS, "int4") else []
    if not is_scalar(c):
        special: dict[str, Filter] = {"jsonb": in_document, "tsvector": text_search, **dict.fromkeys(RANGES, in_range)}
        return [special[c.type]] if c.type in special else []
    found: list[Filter] = [] if c.is_required else [null_test]
    if any(r.column is c for r in relation.parents):
        return found + [equality] * 8 + [one_of] * 2
    if c.type == "bool":
        return found + [equality]
    if c.labels or c.is_named(CATEGORY):
        return found + [equality] * 3 + [one_of, other_than]
    if c.type in (*TIMES, "date"):
        return found + [inequality, inequality, between]
    if c.type in NUMBERS:
        return found + [inequality, equality]
    return found + ([equality, pattern] if c.type in TEXTS else [equality])


def columns_for(relation: Relation, wanted: Filter) -> list[Column]:
    return [c for c in relation.table.columns if wanted in filters_of(relation, c)]


def any_filter(w: Writer, relation: Relation, alias: str) -> str:
    """Indexed columns are chosen three times as often as others."""
    if w.rng.random() < 0.15 and any(relation.sample[i.keys[0]] for i in relation.expressions):
        return on_expression(w, relation, alias)
    choices = [(make, c) for c in relation.table.columns for make in filters_of(relation, c) * (1 + 2 * c.is_indexed)]
    make, c = w.rng.choice(choices)
    return make(w, relation, alias, c)


def optional_filter(w: Writer, relation: Relation, alias: str) -> str:
    """A condition that is off while its parameter is NULL."""
    choices = [(c, operator) for make, operator in ((equality, "="), (inequality, ">="))
               for c in columns_for(relation, make) for _ in range(1 + 3 * c.is_indexed)]
    c, operator = w.rng.choice(choices)
    values = relation.sample[c.name]
    draw = some_of(values) if operator == "=" else bound_of(values, c.type)
    value = w.parameter(lambda rng: draw(rng) if rng.random() < 0.4 else None, c.type) + f"::{c.type}"
    return w.rng.choice(["({1} is null or {0} {2} {1})", "({0} {2} {1} or {1} is null)", "{0} {2} coalesce({1}, {0})",
                         "case when {1} is null then true else {0} {2} {1} end"]).format(
                             f"{alias}.{c.name}", value, operator)
