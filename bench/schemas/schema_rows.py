"""Seeded rows as applications have them, in the text format of COPY. A column's type and name choose its values."""
import datetime
import functools
import hashlib
import itertools
import json
import pathlib
import random
from collections.abc import Callable

from schema_tables import TEXTS, TIMES, Column, Table

NULL = r"\N"
FILLED_SHARES = (0, 0.01, 0.05, 0.1, 0.3, 0.3, 0.5, 0.8, 0.95, 1)  # each optional column draws one
# The least and the most bytes of a document, and the share of the columns that have this range.
DOCUMENT_SIZES = {(10, 2_000): 0.7, (40, 50_000): 0.22, (100, 1_000_000): 0.08}
INDEXED_DOCUMENT_SIZES = (10, 1_000)
DOCUMENT = ("(body|content|descr.*|message|data|payload|readme|text|comment|notes?|error|reason|xml|report|output|"
            "input)$")
CATEGORY = "status|state$|type|kind|encoding|level|priority|role|method|language|country|version|attempts|retry"
FIRST_TIME, PERIOD = datetime.datetime(2022, 1, 2), datetime.timedelta(days=200)  # within pagila's partitions

Maker = Callable[[int], str]  # gives different values for different numbers, as far as the type has them


class UnknownType(Exception):
    pass


@functools.cache
def zipf_weights(count: int) -> list[float]:
    return list(itertools.accumulate(1 / rank for rank in range(1, count + 1)))


def skewed(rng: random.Random, values: list[str], count: int) -> list[str]:
    return rng.choices(values, cum_weights=zipf_weights(len(values)), k=count)


@functools.cache
def vocabulary() -> list[str]:
    rng = random.Random(0)
    return ["".join(rng.choices("eeettaaooiinnsshrdlcumwfgypb", k=rng.randint(3, 9))) for _ in range(5000)]


def word(n: int) -> str:
    return vocabulary()[n % 5000]


@functools.cache
def all_prose() -> str:
    return " ".join(skewed(random.Random(0), vocabulary(), 600_000))


def prose(rng: random.Random, size: int) -> str:
    text = all_prose()
    start = text.index(" ", int(rng.random() * (len(text) - size - 20))) + 1
    return text[start:start + size]


@functools.cache
def json_items() -> list[str]:
    """Objects of about 100 bytes."""
    rng = random.Random(0)
    return [json.dumps({"id": rng.randrange(10 ** 6), "state": word(rng.randrange(5)), "done": rng.random() < 0.8,
                        "note": prose(rng, rng.randint(10, 70))}) for _ in range(30_000)]


def json_document(rng: random.Random, n: int, size: int) -> str:
    if size < 20:
        return f'{{"id": {n}}}'
    if size < 200:
        return f'{{"id": {n}, "{word(n % 7)}": "{prose(rng, size - 19)}"}}'
    start = rng.randrange(len(json_items()) - size // 100)
    return f'{{"id": {n}, "items": [{", ".join(json_items()[start:start + size // 100])}]}}'


def documents(rng: random.Random, c: Column, count: int) -> list[str]:
    """Sizes follow Pareto's law: a tenth of the values are over ten times the least size. One has the most."""
    [(least, most)] = rng.choices(list(DOCUMENT_SIZES), list(DOCUMENT_SIZES.values()))
    if c.is_indexed:
        least, most = INDEXED_DOCUMENT_SIZES
    elif c.is_named("^(body|readme|response)$"):
        least, most = max(DOCUMENT_SIZES)
    sizes = [min(most, int(least * rng.paretovariate(1))) for _ in range(count)]
    sizes[count // 2] = most
    if c.type in TEXTS:
        return [prose(rng, size) for size in sizes]
    if c.type == "bytea":
        return [r"\\x" + (rng.randbytes(size // 2) + prose(rng, size // 2).encode()).hex() for size in sizes]
    return [json_document(rng, n, size) for n, size in enumerate(sizes)]


def text_maker(rng: random.Random, c: Column) -> Maker:
    if 0 < c.modifier < 28 and c.is_distinct:
        return lambda n: f"{n:x}"
    if c.is_named("id$|token|hash|key|secret|digest|signature|password"):
        return lambda n: rng.randbytes(16).hex()
    if c.is_named("mail"):
        return lambda n: f"{word(n)}{n}@{word(n % 30)}.example"
    if c.is_named("ur[li]|path"):
        return lambda n: f"https://{word(n % 30)}.example/{n}/{word(n)}"
    if c.is_distinct:
        return lambda n: f"{word(n)} {n}"
    return word if c.is_named(CATEGORY) else lambda n: prose(rng, 10 + n % 30)


def maker(rng: random.Random, c: Column, count: int) -> Maker:
    if c.labels:
        return lambda n: c.labels[n % len(c.labels)]
    if c.type in TEXTS:
        return text_maker(rng, c)
    step = PERIOD / count
    numeric_bound = 10 ** ((c.modifier - 4 >> 16) - (c.modifier - 4 & 0xFFFF)) if c.modifier > 0xFFFF else 10 ** 9
    makers: dict[tuple[str, ...], Maker] = {
        ("int4", "int8"): lambda n: str(2020 - n % 100 if c.name.endswith("year") else n),
        ("int2",): lambda n: str(n % 32768),
        ("bool",): lambda n: "ft"[n % 2],
        ("numeric",): lambda n: f"{n % numeric_bound}.{n % 50:02}",
        ("float4", "float8"): lambda n: f"{rng.random() * 1000:.3f}",
        ("uuid",): lambda n: rng.randbytes(16).hex(),
        ("uuidrange",): lambda n: f"[{n:016x}{0:016x},{n + 1:016x}{0:016x})",
        ("bytea",): lambda n: r"\\x" + rng.randbytes(16).hex(),
        TIMES: lambda n: str(FIRST_TIME + step * (n + rng.random() / 2)),
        ("date",): lambda n: str(FIRST_TIME.date() + datetime.timedelta(n)),
        ("time",): lambda n: f"{n % 24}:{n % 60}",
        ("interval",): lambda n: f"{n} min",
        ("inet", "cidr"): lambda n: f"10.{n >> 16 & 255}.{n >> 8 & 255}.{n & 255}",
        ("tsvector",): lambda n: prose(rng, 20 + n % 200),
        ("ltree",): lambda n: f"{word(n % 20)}.{word(n)}",
        ("json", "jsonb"): lambda n: json_document(rng, n, 50),
    }
    for types, make in makers.items():
        if c.type in types:
            return make
    raise UnknownType(f"there is no generator for the type {c.type}")


def filled_values(rng: random.Random, c: Column, count: int) -> list[str]:
    is_document = c.type in ("json", "jsonb") or c.type in (*TEXTS, "bytea") and c.is_named(DOCUMENT)
    if is_document and not c.is_distinct and not c.is_array:
        return documents(rng, c, count)
    make = maker(rng, c, count)
    if c.is_array:
        elements = [json.dumps(make(n)).replace("\\", "\\\\") for n in range(200)]
        return ["{" + ",".join(skewed(rng, elements, rng.randrange(5))) + "}" for _ in range(count)]
    if c.is_distinct or c.type in TIMES:
        return [make(n) for n in range(count)]
    if c.labels or c.type == "bool" or c.is_named(CATEGORY):
        different = len(c.labels) or 5
    elif c.type in (*TEXTS, "bytea", "tsvector") and not c.is_named("id$"):
        return [make(n) for n in range(count)]
    else:
        different = 20 if c.is_named("tenant|shard|^nid$") else count // 10 + 1
    return skewed(rng, [make(n) for n in range(different)], count)


def column_values(table: Table, c: Column, count: int, kinds: list[str]) -> list[str]:
    """`kinds` has each row's subclass. A third of the optional columns belong to one subclass."""
    rng = random.Random(f"{table.title}.{c.name}")
    share, kind = rng.choice(FILLED_SHARES), rng.choice("abcdef") if rng.random() < 1 / 3 else None
    values = filled_values(rng, c, count)
    if c.type in TEXTS and c.modifier > 0 and not c.is_array:
        values = [v[:c.modifier - 4] for v in values]
    if c.is_required:
        return values
    if kind is not None:
        return [v if k == kind else NULL for v, k in zip(values, kinds)]
    return [v if rng.random() < share else NULL for v in values]


def rows_of(table: Table, count: int, cache: pathlib.Path) -> list[str]:
    """Lines with their ends. They are generated once for each definition, count and version of this file."""
    digest = hashlib.sha256(pathlib.Path(__file__).read_bytes() + repr((table, count)).encode()).hexdigest()
    path = cache / f"{table.title}-{digest[:16]}.tsv"
    if not path.exists():
        kinds = skewed(random.Random(table.title), list("abcdef"), count)
        columns = [column_values(table, c, count, kinds) for c in table.columns]
        unfinished = path.with_suffix(f".{random.getrandbits(32):x}")
        unfinished.write_text("".join("\t".join(row) + "\n" for row in zip(*columns)), encoding="utf-8")
        unfinished.rename(path)
    return path.read_text(encoding="utf-8").splitlines(keepends=True)
