"""The columns that every table has, and their values. Expressions of one kind can stand for each other."""
from typing import NamedTuple

from hunt.grammar.dice import Dice
from hunt.markup import opt, sides


class Column(NamedTuple):
    text: str
    kind: str


Scope = list[Column]

# PostgreSQL has no vectors, but points have the same distances.
COLUMNS = {
    "id": "int", "k": "int", "g": "smallint", "b": "bigint", "h": "bigint", "n": "numeric(12,2)", "u": "numeric",
    "f": "float8", "t": "text", "v": "varchar(40)", "l": "text", "c": "char(4)", "d": "date", "s": "timestamp",
    "z": "timestamptz", "o": "bool", "j": "jsonb", "a": "int[]", "r": "int4range", "m": "text", "p": "point",
    "e": sides("vector(2)", "point"),
}
NAMES = ", ".join(COLUMNS)
KIND_OF = {
    "id": "int", "k": "int", "g": "int", "b": "int", "h": "huge", "n": "numeric", "u": "numeric", "f": "float",
    "t": "text", "v": "text", "l": "text", "c": "char", "d": "date", "s": "time", "z": "time", "o": "bool",
    "j": "json", "a": "array", "r": "range",
}
TYPE_OF = {
    "int": "int", "huge": "int8", "numeric": "numeric", "float": "float8", "text": "text", "char": "char(4)",
    "date": "date", "time": "timestamp", "bool": "bool", "json": "jsonb", "array": "int[]", "range": "int4range",
}
SORTABLE = ", ".join(KIND_OF)
KEYS = "id k k k g g b h n u f t t v c d s z o a".split()
HUGE = [-2**63, -2**63 + 1, -2**31 - 1, -2**31, -1, 2**15, 2**31 - 1, 2**31, 2**32, 2**53 + 1, 2**63 - 2, 2**63 - 1]
PREFIX = "a long common prefix "


def spread(dice: Dice, rows: int) -> str:
    """An integer for each i: scattered, rising, falling or skewed, and often with NULLs."""
    n, prime = dice.choice([5, 12, 40, 40, 300, rows + 1, rows + 1]), dice.choice([31, 7919, 10007])
    value = dice.one(f"i*{prime}%{n}", f"i*{prime}%{n}", f"i*{n}/{rows + 1}", f"({rows}-i)*{n}/{rows + 1}", f"i%{n}-3",
                     f"case when i%3=0 then 1 else i*31%{n} end", f"i%{n}/(1+i%13)")
    return dice.one(f"({value})", f"({value})", f"case when i%{dice.choice([3, 17, 97])}>0 then {value} end",
                    f"case when i{dice.one('>', '>', '<2*')}{rows // 3} then {value} end")


def values(dice: Dice, rows: int) -> str:
    """A select list over i for all columns but id. Sums of the floats are exact in any order.

    Some tables are sparse: many of their columns are mostly NULL. Some have long values in l and j.
    Where i%3 is 1, m and j->>'v' hold a number and j->>'s' is 'w1'. Elsewhere they mostly hold a word."""
    def x() -> str:
        return spread(dice, rows)

    def text() -> str:
        return dice.one("'w'||", "'w'||", f"'{PREFIX}'||", f"(array['w','{PREFIX}','é',''])[1+i%4]||") + x()

    def special(usual: str, *rare: str) -> str:
        cases = "".join(f" when {i + 2} then '{value}'" for i, value in enumerate(rare))
        return f"case i%{dice.choice([11, 211])}{cases} else {usual} end" if dice.chance(.5) else usual

    def optional(value: str, name: str) -> str:
        if not is_sparse or name in "jmpe" or dice.chance(.4):
            return value
        number = f"i*{dice.choice([1, 5, 13])}+{dice.randrange(6)}"
        return f"case when ({number})%{dice.choice([2, 6, 23])}=0 then {value} end"

    is_sparse, has_documents = dice.chance(.3), dice.chance(.25)
    is_long = f"i%{dice.choice([2, 7])}=0 and i<200"
    document = (f"||case when {is_long} then jsonb_build_object('body', repeat(md5(i::text), 100)) else '{{}}' end"
                if has_documents else "")
    mixed, place = "case when i%3=1 then (i%50)::text else 'n/a' end", "i*37%101, i*i%103"
    lists = [
        x(), f"{x()}%50", x() + dice.maybe(.3, "+i%7/6*5000000000"),
        f"case when i%5=0 then '{dice.choice(HUGE)}' when i%7=0 then '{dice.choice(HUGE)}' else {x()}::int8 end",
        special(f"{x()}*0.25", "NaN"), special(f"round({x()}*0.5, 1+i%2)", "NaN", "1e20", "0.000001"),
        special(f"{x()}*0.25::float8", "NaN", "-0", "Infinity", "-Infinity"), text(), text(),
        f"repeat('w'||{x()}, case when {is_long} then 1100+i else 1 end)" if has_documents else
        dice.one(text, text, f"repeat('w'||{x()}, case when i%41=7 and i<500 then 1500 else 1+i%9 end)"),
        f"'c'||{x()}%300", special(f"date '2024-01-01'+{x()}", "infinity", "-infinity", "1999-12-31"),
        special(f"timestamp '2024-01-01'+{x()}*interval '6h'", "infinity", "-infinity", "1969-12-31 23:59:59.5"),
        f"timestamptz '2024-01-01Z'+{x()}*interval '3h'", f"{x()}%2=0",
        f"jsonb_build_object('a', {x()}, 's', 'w'||i%3, 'v', {mixed}){document}",
        special(f"array[i%7, {x()}]", "{}", "{-1,1}", "[0:1]={-1,1}", "[2:3]={-1,1}"),
        f"int4range(i%40, i%40+abs({x()})%9)", mixed, f"point({place})",
        sides(f"array[{place}]::vector", f"point({place})")]
    return ", ".join(opt(f"{optional(value, name)} as {name}", "null")
                     for value, name in zip(lists, list(COLUMNS)[1:], strict=True))


def digest(table: str) -> str:
    """A query for one row that stands for a table's contents."""
    row = ", ".join({"u": "trim_scale(u)", "f": "f+0"}.get(name, name) for name in KIND_OF)
    return f"select '{table}', count(*), sum(('x'||left(md5(row({row})::text), 8))::bit(32)::int) from {table}"
