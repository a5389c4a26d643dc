"""Values, conditions, aggregates and window calls. None can fail, or depends on rounding or on the order of rows."""
import abc
import datetime

from hunt.grammar.columns import HUGE, PREFIX, TYPE_OF, Scope
from hunt.grammar.dice import Dice
from hunt.markup import fixed, opt

# In a template, {int} is an expression of that kind, and {#int} a constant.
VALUES = {
    "int": ["({int}::int8+{#int})", "({int}%7)", "({int}%2)", "({int}/10)", "({int}::int8-{int})", "length({text})",
            "({json}->>'a')::int", "{int}::int8", "(-{int})", "abs({int})", "({int}%100*3)", "({array})[2]",
            "extract(dow from {time})::int", "extract(hour from {time})::int", "extract(month from {date})::int",
            "lower({range})", "{bool}::int", "twice({int})", "halved({int})", "(100/nullif({int}, 0))",
            "case {int} when 1 then {int} when 2 then 0 else {int} end"],
    "huge": ["{int}::int8", "({huge}/2)"],
    "numeric": ["({numeric}*1.5)", "(-{numeric})", "({numeric}+{int})", "floor({numeric}*0.125)", "round({numeric}, 1)",
                "{int}::numeric", "{huge}::numeric", "({numeric}*(1-{numeric}))", "extract(year from {date})"],
    "float": ["({float}*2)", "({int}%1000)::float8", "(-{float})"],
    "text": ["left({text}, 2)", "('w'||{int}::text)", "upper({text})", "({json}->>'s')", "{char}::text",
             "substr({text}, 2, 20)", "({text}||{text})"],
    "date": ["({date}+1)", "{time}::date"],
    "time": ["date_trunc('day', {time})", "date_trunc('week', {time})", "date_trunc('month', {time})",
             "({time}+interval '1 day')", "({time}+interval '1 month')", "{date}::timestamp"],
    "array": ["array[({int}%9)::int, {#int}]", "({array}||{#int})"],
    "range": ["({range}*{#range})"],
}
TESTS = {
    "int": ["{int}%7 = {#int}", "{int}%3 = ‹1›", "{int}%1 = 0", "{int} = any ({array})", "{int} <> all ({#array})",
            "{int} = any ({#array})", "{#int} is null or {int} = {#int}", "{#int} > {#int}"],
    "text": ["{text} like ‹'w1%'::text›", "{text} not like '%1'", "{text} ilike 'A long%2'", "{text} like 'w_'",
             "{text} like 'w%2'", "{text} like 'a long%1'",
             "{text} like '%fix 1%'", "{text} ^@ {#text}", "{text} ~ '^w1?'", "{text} ~ '^w2|w3'", "{text} ~ '^w1*$'",
             "{text} ~ '^(w1)?w?[0-3]'", "{text} similar to 'w1(1|2)*'", "{text} similar to 'w1|w3_'",
             "upper({text}) = upper({#text})", "to_tsvector('simple', {text}) @@ 'w1:* & !w12 | 3'"],
    "bool": ["{bool}", "not {bool}", "{bool} is false", "{bool} is not true"],
    "json": ["{json} @> {#json}", "{json} ? 'a'", "{json} @@ '$.a == 2'", "{json}->>'s' = {#text}",
             "({json}->>'a')::int = {#int}"],
    "array": ["{array} && {#array}", "{array} @> array[{#int}]", "{array} <@ {#array}"],
    "range": ["{range} && {#range}", "{range} @> {#int}", "{range} <@ {#range}", "{range} << {#range}",
              "{range} -|- {#range}"],
}
COMPARABLE = {"int": ["numeric", "huge", "float"], "huge": ["int", "numeric"], "numeric": ["int"], "float": ["int"],
              "date": ["time"], "time": ["date"], "char": ["text"]}
STEPS = {"int": "+2", "numeric": "+0.5", "float": "+1", "date": "+1", "time": "+interval '7h'", "text": "||'1'"}
FUNCTIONS = [
    "create function twice(int8) returns int8 immutable parallel safe language sql as 'select $1 + $1'",
    "create function halved(x int8) returns int8 immutable parallel safe language plpgsql as 'begin return x/2; end'"]


class Expressions(abc.ABC):
    def __init__(self, dice: Dice, incremental: bool) -> None:
        """`incremental` keeps to what a projection allows."""
        self.dice, self.incremental = dice, incremental

    @abc.abstractmethod
    def scalar(self, outer: Scope, kind: str, depth: int) -> str:
        """A subquery with one value."""

    @abc.abstractmethod
    def sublink(self, scope: Scope, depth: int) -> str:
        """A condition with a subquery."""

    def advanced(self, feature: str, probability: float) -> bool:
        return not self.incremental and self.dice.wants(feature, probability)

    def kind(self, scope: Scope) -> str:
        return self.dice.choice(scope).kind if scope else "int"

    def comparable(self, kind: str) -> str:
        return self.dice.maybe(.12, *COMPARABLE.get(kind, [kind])) or kind

    def constant(self, kind: str) -> str:
        dice, x = self.dice, self.dice.number()
        if dice.chance(.02):
            return f"‹null::{TYPE_OF[kind]}›"
        if kind == "int":
            return f"‹{x}›"
        start = datetime.datetime(2024, 1, 1)
        text = {"huge": dice.choice([x, *HUGE]), "numeric": dice.choice([x / 4, x / 4, x + .125]), "float": x / 4,
                "text": f"{dice.one('w', 'w', PREFIX)}{x}", "char": f"c{x % 30}", "bool": x % 2 == 0,
                "date": start.date() + datetime.timedelta(x), "time": start + datetime.timedelta(x / 4),
                "json": f'{{"a": {x}}}', "array": f"{{{x % 7},{x},1}}", "range": f"[{x % 40},{x % 40 + x % 7})"}[kind]
        return f"‹'{text}'::{TYPE_OF[kind]}›"

    def column(self, scope: Scope, kind: str) -> str:
        columns = [column.text for column in scope if column.kind == kind]
        return self.dice.choice(columns) if columns else f"({self.constant(kind)}::{TYPE_OF[kind]})"

    def fill(self, template: str, scope: Scope) -> str:
        text, *rest = template.split("{")
        for part in rest:
            kind, tail = part.split("}")
            text += (self.constant(kind[1:]) if kind[0] == "#" else self.value(scope, kind, 0, .12)) + tail
        return text

    def value(self, scope: Scope, kind: str, depth: int = 0, computed: float = .3) -> str:
        dice, column = self.dice, self.column(scope, kind)
        if not dice.chance(computed):
            return column
        if depth > 0 and self.advanced("scalar", .45):
            return opt(self.scalar(scope, kind, depth - 1), column)
        if kind == "bool":
            return opt(self.condition(scope, depth), column)
        if kind in VALUES and dice.chance(.6):
            return opt(self.fill(dice.choice(VALUES[kind]), scope), column)
        other, constant = self.value(scope, kind, depth, .15), self.column([], kind)
        return opt(dice.one(
            f"coalesce({column}, {other})", f"coalesce({column}, {constant})", constant,
            f"{dice.one('nullif', 'least', 'greatest')}({column}, {other})",
            lambda: f"case when {self.condition(scope, depth)} then {other}{dice.maybe(.6, ' else ' + column)} end"),
            column)

    def comparison(self, scope: Scope, depth: int = 0) -> str:
        dice, kind = self.dice, self.kind(scope)
        if kind in TESTS and dice.chance({"int": .3, "text": .5}.get(kind, .85)):
            return f"({self.fill(dice.choice(TESTS[kind]), scope)})"
        value, other = self.value(scope, kind, depth, .2), self.comparable(kind)
        sign, constant = dice.one("<", "<=", ">", ">=", ">=", "<>", "=", "="), self.constant(other)
        return "(" + dice.one(
            f"{value} {sign} {constant}", f"{value} {sign} {constant}", f"{constant} {sign} {value}",
            f"{value} is {dice.maybe(.6, 'not ')}null", f"{value} is {dice.maybe(.3, 'not ')}distinct from {constant}",
            lambda: f"{value} between {dice.maybe(.5, 'symmetric ')}{constant} and {self.constant(other)}",
            lambda: f"{value} {dice.maybe(.3, 'not ')}in "
                    f"({', '.join(self.constant(other) for _ in range(dice.choice([2, 3, 3, 12])))})",
            lambda: f"{value} {sign} {self.column(scope, other)}",
            lambda: f"({value}, {self.column(scope, 'int')}) {sign} ({constant}, {self.constant('int')})") + ")"

    def around(self, test: str, scope: Scope) -> str:
        """Uses a condition as an operand. IN and BETWEEN repeat their first operand when they are expanded."""
        dice = self.dice
        a, b = dice.sample([self.comparison(scope), dice.one("true", "false")], 2)
        return "(" + dice.one(*[f"{test} or {self.condition(scope)}"] * 4, f"{test} in ({a}, {b})",
                              f"{test} not in ({a}, {b})", f"{test} between {a} and {b}", f"{test} = {a}",
                              f"{test} is not {dice.one('true', 'false', 'null')}") + ")"

    def condition(self, scope: Scope, depth: int = 0) -> str:
        dice = self.dice
        if depth > 0 and self.advanced("sublink", .5):
            test = self.sublink(scope, depth - 1)
            return opt(self.around(test, scope), test) if dice.chance(.4) else test
        if not dice.chance(.2):
            return self.comparison(scope, depth)
        a, b = self.condition(scope), self.condition(scope)
        return opt(opt(dice.one(
            f"({a} or {b})", f"({a} or {b})", f"({a} and {b})", f"(not {a})", f"({a} is not true)",
            lambda: f"({a} and {b} or {dice.one(a, self.comparison(scope))} and {self.comparison(scope)})"), a), b)

    def tie(self, left: Scope, right: Scope, equality: bool = False) -> str:
        """A condition between two scopes."""
        dice, kinds = self.dice, {column.kind for column in right} - {"bool", "json"}
        kind = "int" if dice.chance(.4) else self.kind([column for column in left if column.kind in kinds])
        other = kind if equality else self.comparable(kind)
        a, b = self.value(left, kind, 0, .12), self.value(right, other, 0, .12)
        if not equality and self.advanced("volatile", .03):
            b = opt(f"case when {dice.one('random() < 2', 'random() < 2', 'now() is not null')} then {b} end", b)
        test = dice.one(f"{a} = {b}", f"{b} = {a}")
        if not equality and kind in ("array", "range"):
            test = f"{a} {dice.one('&&', '@>', '=')} {b}"
        elif not equality and dice.wants("inequality", .22):
            after_a, after_b = a + STEPS.get(kind, ""), b + STEPS.get(other, "")
            test = dice.one(f"{a} between {b} and {after_b}", f"{b} > {a} and {b} <= {after_a}", f"{a} < {b}",
                            f"{a} >= {b} and {a} < {after_b}", f"{a} is not distinct from {b}",
                            f"({test} or {b} is null)", lambda: f"({test} or {self.tie(left, right)})")
        if dice.wants("residual", .3):
            kind = self.kind(left)
            test += opt(" and " + dice.one(
                lambda: self.condition(dice.choice([left, right, left + right])),
                f"{self.column(left, kind)} {dice.one('=', '=', '<>', '<', '>=')} {self.column(right, kind)}"))
        return test

    def aggregate(self, scope: Scope, kind: str, window: bool = False) -> str:
        """Empty if the kind has none."""
        dice, value, number = self.dice, self.value(scope, kind), self.column(scope, "int")
        distinct = opt("distinct ") if not window and dice.wants("distinct aggregate", .2) else ""
        calls = [] if kind in ("bool", "json", "range") else [f"min({value})", f"max({value})"]
        calls += {"int": ["count(*)", "count(*)", f"count({distinct}{self.value(scope, self.kind(scope))})",
                          f"sum({distinct}({value}%1000)::int)"],
                  "numeric": [f"sum({distinct}{value})", f"sum({number}::int8)", f"sum({self.column(scope, 'huge')})",
                              f"avg({distinct}{number})"],
                  "float": [f"sum({value})"]}.get(kind, [])
        if kind == "bool" and not self.incremental:
            calls = [f"bool_or({value})", f"bool_and({value})"]
        if not window and self.advanced("ordered aggregate", .12):
            short, small = fixed(f"left({self.column(scope, 'text')}, 3)"), fixed(f"({number}%9)::int")
            calls = [{"text": f"string_agg({distinct}{short}, ',' order by {short}{dice.direction()})",
                      "array": f"array_agg({distinct}{small} order by {small}{dice.direction()})",
                      }.get(kind, f"percentile_disc(0.5) within group (order by {value})")]
        only = opt(f" filter (where {self.condition(scope)})") if dice.wants("filter", .15) else ""
        return dice.choice(calls) + only if calls else ""

    def frame(self) -> str:
        dice = self.dice
        near, far = sorted(dice.choice([0, 1, 3, 15, 17, 40]) for _ in range(2))
        return "between " + dice.one(
            f"{far} preceding and current row", f"{near} preceding and {far} following",
            f"{far} preceding and {near} preceding", f"{near} following and {far} following",
            f"unbounded preceding and {near} preceding", "current row and unbounded following"
        ) + opt(dice.maybe(.3, " exclude current row", " exclude ties", " exclude group"))

    def window_call(self, scope: Scope, kind: str) -> str:
        """Its value does not depend on the order among peers."""
        dice = self.dice
        partition = opt(dice.maybe(.6, f"partition by {self.value(scope, self.kind(scope))} "))
        order = f"order by {self.column(scope, self.kind(scope))}{dice.direction()}"
        if kind == "int" and dice.chance(.4):
            return f"{dice.one('rank', 'dense_rank')}() over ({partition}{order})"
        by_number = f"order by {self.column(scope, dice.one('int', 'int', 'numeric', 'huge'))}{dice.direction()}"
        window = dice.one("", "", order, f"{order} groups {self.frame()}", f"{by_number} range {self.frame()}")
        call = self.aggregate(scope, kind, True)
        return f"{call} over ({partition}{opt(window)})" if call else self.column(scope, kind)
