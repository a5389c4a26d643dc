"""Seeded rows that refer to each other, with skewed and correlated values, in the text format of COPY."""
import datetime
import json
import random
import re

from plans.schemas import Reference, Relation
from schema_rows import CATEGORY, DOCUMENT, FIRST_TIME, NULL, PERIOD, maker, prose, skewed, word
from schema_tables import TEXTS, TIMES, Column

Columns = dict[str, list[str]]
RANGES = {"tstzrange": "timestamptz", "daterange": "date", "int4range": "int4"}  # and the types of their bounds
FILLED_SHARES = (0.02, 0.3, 0.7, 0.95, 1)  # Each optional column draws one.


def by_age(rng: random.Random, values: list[str], count: int) -> list[str]:
    """The first value fills the table. The others occur mostly in the newest rows, or mostly in the oldest."""
    drawn = [v if n > count * 0.95 or rng.random() < 0.002 else values[0]
             for n, v in enumerate(skewed(rng, values, count))]
    return drawn if rng.random() < 0.7 else drawn[::-1]


def in_bursts(rng: random.Random, values: list[str], count: int) -> list[str]:
    """The values follow Zipf's law, and the rows of each lie in one part of the table."""
    middle = {v: rng.random() for v in values}
    return sorted(skewed(rng, values, count), key=lambda v: middle[v] + rng.gauss(0, 0.03))


def referring_values(rng: random.Random, reference: Reference, own: Columns, filled: dict[str, Columns]) -> list[str]:
    """A row has the same tenant as its parent. Other references are skewed, or follow the age of the parents."""
    count, keys = reference.child.rows, filled[reference.parent.name][reference.key]
    for other in reference.child.parents:
        for inherited in other.parent.parents if other.column.name in own else ():
            if inherited.parent is reference.parent and inherited.column.name == reference.column.name:
                theirs = filled[other.parent.name]
                of_parent = dict(zip(theirs[other.key], theirs[inherited.column.name]))
                return [of_parent.get(key, keys[0]) for key in own[other.column.name]]
    shuffled, kind = rng.sample(keys, len(keys)), rng.randrange(4)
    if kind == 0:
        return [keys[int(len(keys) * n / count * (1 - rng.random() ** 4 / 4))] for n in range(count)]
    if kind == 1:
        return in_bursts(rng, shuffled, count)
    if kind == 2:
        return [shuffled[int(len(keys) * rng.random() ** 2)] for _ in range(count)]
    return skewed(rng, shuffled, count)


def categories(rng: random.Random, values: list[str], count: int, leader: list[str]) -> list[str]:
    """The values are independent, or depend on the row's age, or on the column `leader`."""
    kind = rng.randrange(3)
    if kind == 0:
        return by_age(rng, values, count)
    if kind == 1 and leader:
        of_leader = dict(zip(leader, skewed(rng, values, count)))
        return [of_leader[v] for v in leader]
    return rng.choices(values, [4.0 ** -rank for rank in range(len(values))], k=count)


def moments(rng: random.Random, c: Column, count: int) -> list[datetime.datetime]:
    """Times rise with the row's number. Those of later changes do so only roughly."""
    if c.is_named("updated|changed|last|born|due|expire"):
        return [FIRST_TIME + PERIOD * (1 - (1 - n / count) * (1 - rng.random() ** 3)) for n in range(count)]
    return [FIRST_TIME + PERIOD * (n / count) for n in range(count)]


def ranges(rng: random.Random, c: Column, count: int) -> list[str]:
    """Most are short, and one in a hundred has no end."""
    def one(n: int, start: datetime.datetime) -> str:
        if c.type == "int4range":
            return f"[{1 + n % 3},{4 + int(rng.paretovariate(1))})"
        end = start + datetime.timedelta(days=1 if c.type == "daterange" else 0.05) * min(rng.paretovariate(1.5), 99)
        return f'["{start}",)' if rng.random() < 0.01 and n > count * 0.8 else f'["{start}","{end}")'
    return [one(n, start) for n, start in enumerate(moments(rng, c, count))]


def documents(rng: random.Random, c: Column, count: int, leader: list[str]) -> list[str]:
    states = categories(rng, [word(n) for n in range(6)], count, leader)
    extras = skewed(rng, [word(n) for n in range(10, 60)], count)
    size = 1200 if c.is_named("^long") else 10
    return [json.dumps({"ref": f"r{n}", "state": states[n], "size": int(rng.paretovariate(0.7)) % 10 ** 6,
                        extras[n]: True, "note": prose(rng, size)}) for n in range(count)]


def filled_values(rng: random.Random, c: Column, count: int, leader: list[str]) -> list[str]:
    if c.type in RANGES:
        return ranges(rng, c, count)
    if c.type in ("json", "jsonb") and not c.is_array:
        return documents(rng, c, count, leader)
    if c.type in (*TIMES, "date") and not c.is_array:
        return [str(moment.date() if c.type == "date" else moment) for moment in moments(rng, c, count)]
    make = maker(rng, c, count)
    if c.is_array:
        elements = [word(n) if c.type in TEXTS else json.dumps(make(n)).replace("\\", "\\\\") for n in range(500)]
        firsts = in_bursts(rng, elements, count)
        return ["{" + ",".join(dict.fromkeys([first, *skewed(rng, elements, n % 4)])) + "}"
                for n, first in enumerate(firsts)]
    if c.is_distinct:
        return [make(n + 1) for n in range(count)]
    if c.labels or c.type == "bool" or c.is_named(CATEGORY):
        different = len(c.labels) or (2 if c.type == "bool" else 6)
        return categories(rng, [make(n) for n in range(different)], count, leader)
    if c.type == "tsvector" or c.type in TEXTS and c.is_named(DOCUMENT):
        return [prose(rng, 20 + n % 80) for n in range(count)]
    if c.type in TEXTS and not c.is_named("id$"):
        return [make(n) for n in range(count)]
    return rng.choice([skewed, in_bursts])(rng, [make(n) for n in range(count // 20 + 2)], count)


def with_nulls(rng: random.Random, values: list[str]) -> list[str]:
    """The NULLs are spread evenly, or are the newest rows."""
    share = rng.choice(FILLED_SHARES)
    if rng.random() < 0.3:
        return [v if n < share * len(values) else NULL for n, v in enumerate(values)]
    return [v if rng.random() < share else NULL for v in values]


def without_duplicates(relation: Relation, columns: Columns) -> Columns:
    """Leaves out the rows that a unique index would refuse."""
    kept = list(range(relation.rows))
    for index in relation.indexes:
        used = [columns[name] for name in re.findall(r'"[^"]+"|\w+', " ".join(index.keys)) if name in columns]
        if index.is_unique and used:
            keys = list(zip(*used))
            kept = sorted({keys[n]: n for n in kept}.values())
    return {name: [values[n] for n in kept] for name, values in columns.items()}


def fill(relation: Relation, filled: dict[str, Columns]) -> bytes:
    """Returns the table's rows, and adds its columns to `filled`, which has those of its parents."""
    columns: Columns = {}
    for reference in sorted(relation.parents, key=lambda r: -r.parent.rows):
        rng = random.Random(f"{relation.table.title}.{reference.column.name}")
        values = referring_values(rng, reference, columns, filled)
        is_complete = reference.column.is_required or reference.column.name == "nid"
        columns[reference.column.name] = [v if is_complete or rng.random() < 0.8 else NULL for v in values]
    leader: list[str] = next(iter(columns.values()), [])
    for c in relation.table.columns:
        if c.name not in columns:
            rng = random.Random(f"{relation.table.title}.{c.name}")
            values = filled_values(rng, c, relation.rows, leader)
            if c.type in TEXTS and c.modifier > 0 and not c.is_array:
                values = [v[:c.modifier - 4] for v in values]
            columns[c.name] = values if c.is_required else with_nulls(rng, values)
    columns = filled[relation.name] = without_duplicates(relation, columns)
    return "".join("\t".join(row) + "\n" for row in zip(*(columns[c.name] for c in relation.table.columns))).encode()
