"""Queries of any shape. The columns of each are named c0, c1 and so on, and its text decides its rows."""
import re

from hunt.grammar.columns import KIND_OF, TYPE_OF, Column, Scope
from hunt.grammar.dice import Dice
from hunt.grammar.expressions import Expressions
from hunt.grammar.tables import Table
from hunt.markup import fixed, opt


def outputs_of(alias: str, kinds: list[str]) -> Scope:
    return [Column(f"{alias}.c{i}", kind) for i, kind in enumerate(kinds)]


def select_list(outputs: list[str]) -> str:
    return ", ".join(f"{output} c{i}" for i, output in enumerate(outputs))


class Queries(Expressions):
    def __init__(self, dice: Dice, tables: list[Table], incremental: bool = False) -> None:
        super().__init__(dice, incremental)
        self.tables = tables
        self.ctes: list[tuple[str, list[str]]] = []

    def table(self) -> Table:
        return self.dice.choices(self.tables, [1 if t.rows < 2 else 12 if t.rows > 2000 else 6 for t in self.tables])[0]

    def scope_of(self, table: Table, alias: str) -> Scope:
        """Keys are listed several times. Half of the scopes have few columns, so that clauses meet in the same ones."""
        names = [*KIND_OF, "id", "k", "k", *(keys[0] for keys in table.keys * 3)]
        if self.dice.chance(.5):
            names = list(KIND_OF) + self.dice.sample(names, 2) * 15
        return [Column(f"{alias}.{name}", KIND_OF[name]) for name in names if name != "z" or not self.incremental]

    def scan(self, table: Table | None = None) -> tuple[str, Scope]:
        table, alias = table or self.table(), self.dice.name()
        only = self.dice.maybe(.1 * (table.layout == "inherited"), "only ")
        return f"{only}{table.name} {alias}", self.scope_of(table, alias)

    def kinds(self) -> list[str]:
        usual = ["int"] * 5 + ["numeric", "text", "text"]
        return ["int"] + [self.dice.one(*usual, *TYPE_OF) for _ in range(self.dice.randint(0, 3))]

    def item(self, depth: int, outer: Scope) -> tuple[str, Scope]:
        dice = self.dice
        if self.ctes and dice.chance(.6):
            text, kinds = dice.choice(self.ctes)
        elif depth > 0 and dice.wants("derived", .4):
            kinds = self.kinds()
            text = f"({self.select(kinds, depth - 1, outer)})"
        elif self.advanced("function", .05):
            text, kinds = dice.choice([
                (self.fill("(values ({int}, {text}), ({#int}, {#text}), (1, null), (null, 'w1'))", outer),
                 ["int", "text"]),
                (self.fill("(select {int}, {int})", outer), ["int", "int"]),
                (self.fill("generate_series(0, {int}%40)", outer), ["int"]),
                (self.fill("unnest({array}) with ordinality", outer), ["int", "int"])])
        else:
            return self.scan()
        alias = dice.name()
        return f"{text} {alias}({', '.join(f'c{i}' for i in range(len(kinds)))})", outputs_of(alias, kinds)

    def source(self, depth: int, outer: Scope, joins: int | None = None) -> tuple[str, Scope]:
        dice = self.dice
        text, scope = self.item(depth, outer if dice.chance(.3) else [])
        for _ in range(dice.choice([0, 0, 0, 0, 1, 1, 1, 2]) if joins is None else joins):
            if depth > 0 and self.advanced("lateral", .2):
                alias, kinds = dice.name(), self.kinds()
                right = outputs_of(alias, kinds)
                text += opt(f" {dice.maybe(.5, 'left ')}join lateral ({self.select(kinds, depth - 1, scope + outer)}) "
                            f"{alias} on {dice.one('true', 'true', opt(self.condition(scope + right), 'true'))}")
            else:
                how = dice.one("left ", "left ", "left ", "right ", "full ") if dice.wants("outer join", .5) else ""
                nested = dice.chance(.1)
                item, right = self.source(0, [], 1) if nested else self.item(depth, outer if dice.chance(.2) else [])
                on = self.tie(scope, right, how == "full ")
                if dice.chance(.12):
                    on += opt(" and " + self.condition(scope + right + outer, depth))
                text += opt(f" {opt(how)}join {f'({item})' if nested else item} on {on}")
            scope = scope + right
        return text, scope

    def where(self, scope: Scope, depth: int, outer: Scope) -> str:
        dice = self.dice
        tests = [self.tie(outer, scope)] if outer and dice.chance(.9) else []
        tests += [self.condition(dice.choice([scope] * 8 + [scope + outer, outer or scope]), depth)
                  for _ in range(dice.choice([0, 0, 1, 1, 1, 2]))]
        return opt(" where " + " and ".join(opt(test, "true") for test in tests)) if tests else ""

    def order(self, width: int) -> list[str]:
        return [f"{i + 1}{self.dice.direction()}" for i in self.dice.sample(range(width), width)]

    def limit(self) -> str:
        count = self.dice.choice([0, 1, 1, 1, 2, 3, 3, 10, 20, 70, 500, 3000])
        return f" limit ‹{count}›" + opt(self.dice.maybe(.25, " offset ‹2›", " offset ‹17›"))

    def ending(self, width: int) -> str:
        """What may follow any subquery."""
        if not self.advanced("limit", .22):
            return ""
        order = self.order(width)
        return opt(self.dice.one(*[f" order by {', '.join(order)}{self.limit()}"] * 4, " offset 0",
                                 f" order by {order[0]}", f" order by {order[0]} fetch first 3 rows with ties"))

    def final_order(self, keys: list[str], limited: float = .5) -> str:
        """The ORDER BY of a whole statement, with the comment that judge.py reads."""
        positions = ",".join(key.split()[0] for key in keys)
        whole = f" /* sorted {positions} */"
        tail = opt(f"{self.limit()} /* only sorted {positions} */", whole) if self.dice.chance(limited) else whole
        return opt(f" order by {', '.join(keys)}{tail}")

    def windowed(self, kinds: list[str], depth: int, outer: Scope) -> str:
        """The window is ordered by all columns. Rows that tie are then equal, and any function has one answer."""
        dice, alias = self.dice, self.dice.name()
        scope, inner = outputs_of(alias, kinds), self.select(kinds, depth - 1, outer)
        outputs = [column.text for column in scope]
        window = opt(dice.maybe(.7, f"partition by {self.value(scope, self.kind(scope))} "))
        window += "order by " + ", ".join(c + dice.direction() for c in dice.sample(outputs, len(outputs)))
        if dice.chance(.4):
            rank = dice.one("row_number()", "row_number()", "rank()", "dense_rank()", "ntile(4)", "count(*)")
            wanted = dice.one("= 1", "<= ‹3›", "< 2", "= ‹2›", "between 2 and 20", "> 2")
            return (f"select {select_list(outputs)} from (select *, {rank} over ({window}) place from ({inner}) "
                    f"{alias}) {alias} where place {wanted}{opt(dice.maybe(.3, ' and ' + self.condition(scope)))}")
        at = dice.randrange(len(kinds))
        value = outputs[at]
        call = dice.maybe(.6, self.aggregate(scope, kinds[at], True)) or dice.one(
            f"lag({value})", f"lead({value}, ‹3›, {value})", f"first_value({value})", f"last_value({value})",
            f"nth_value({value}, 2)")
        outputs[at] = opt(f"{call} over ({window} rows {self.frame()})", value)
        return f"select {select_list(outputs)} from ({inner}) {alias}"

    def recursion(self, name: str, outer: Scope) -> str:
        """The body of a recursive query with two integer columns, of which the second counts its steps."""
        dice, (item, scope) = self.dice, self.scan()
        how = dice.maybe(.6, "materialized ")
        last = dice.one(name, f"(select distinct * from {name})", f"(with v as {how}(table {name}) table v)")
        return (f"select c0::int8 c0, 0 c1 from ({self.select(['int'], -1, outer)}) {dice.name()} union "
                f"{dice.one('select', 'select', 'all select distinct')} {self.column(scope, 'int')}, c1+1 "
                f"from {opt(last, name)} {name} "
                f"join {item} on {self.tie(outputs_of(name, ['int']), scope)} where c1 < 3")

    def with_query(self, kinds: list[str], depth: int, outer: Scope) -> str:
        dice, name, own = self.dice, self.dice.name(), self.kinds()
        if dice.chance(.3):
            own, head = ["int", "int"], f"with recursive {name} as ({self.recursion(name, outer)}) "
        else:
            how = opt(dice.maybe(.5, "materialized ", "materialized ", "not materialized "))
            head = f"with {name} as {how}({self.select(own, depth - 1, outer)}) "
        self.ctes.append((name, own))
        text = opt(head) + self.block(kinds, depth, outer)
        self.ctes.pop()
        return text

    def grouped(self, kinds: list[str], scope: Scope, depth: int) -> tuple[list[str], str]:
        dice, outputs = self.dice, []
        keys = [dice.choice(scope)] if dice.chance(.2) else []
        for kind in kinds:
            call = dice.maybe(.55, lambda: self.aggregate(scope, kind))
            outputs.append(call or fixed(self.value(scope, kind)))
            if not call and re.search(r"x\d", outputs[-1]):
                keys.append(Column(outputs[-1], kind))
        listed = ", ".join(key.text for key in keys)
        # PostgreSQL 15 confuses an expression in a grouping set with its parts.
        plain_keys = [key for key in keys if re.fullmatch(r"[\w.]+", key.text)]
        if keys and keys == plain_keys and self.advanced("grouping sets", .2):
            listed = opt(dice.one(f"rollup ({listed})", f"cube ({listed})", f"grouping sets ({listed}, ())"), listed)
            # It also omits a sort by a key that WHERE fixes, though other sets make that key NULL.
            outputs = [f"coalesce({o}, {o})" if any(o == key.text for key in keys) else o for o in outputs]
        having = dice.maybe(.25, lambda: f" having {self.aggregate(scope, 'int')} > ‹1›",
                            lambda: f" having {self.condition(plain_keys, depth)}")
        return outputs, (f" group by {listed}" if keys else "") + opt(having)

    def block(self, kinds: list[str], depth: int, outer: Scope, joins: int | None = None) -> str:
        """One SELECT, without ORDER BY."""
        dice = self.dice
        source, scope = self.source(depth, outer, 0 if depth < 0 else joins)
        if dice.wants("group", .28):
            outputs, tail = self.grouped(kinds, scope, depth)
        else:
            tail, windows = "", self.advanced("window", .1)
            outputs = [self.window_call(scope + outer, kind) if windows and dice.chance(.6) else
                       self.value(scope + (outer if dice.chance(.25) else []), kind, depth) for kind in kinds]
            if kinds[0] == "int" and self.advanced("set function", .03):
                outputs[0] = self.fill(dice.one("unnest({array})", "generate_series(1, {int}%3)"), scope)
        items = select_list([opt(output, f"null::{TYPE_OF[kind]}") for output, kind in zip(outputs, kinds)])
        distinct = opt("distinct ") if dice.wants("distinct", .1) else ""
        return f"select {distinct}{items} from {source}{self.where(scope, depth, outer)}{tail}"

    def body(self, kinds: list[str], depth: int, outer: Scope) -> str:
        """A query without ORDER BY."""
        dice = self.dice
        if depth >= 0 and dice.wants("set operation", .1):
            a, b = (self.select(kinds, depth - 1, outer) for _ in range(2))
            how = dice.maybe(.5 * (not self.incremental), "union", "union", "except", "intersect", "except all",
                             "intersect all") or "union all"
            return opt(f"({a}) {how} ({b})", "(" + opt(a, b) + ")")
        if depth >= 0 and self.advanced("ordered window", .1):
            return self.windowed(kinds, depth, outer)
        if depth >= 0 and self.advanced("with", .3 if self.ctes else .07):
            return self.with_query(kinds, depth, outer)
        return self.block(kinds, depth, outer)

    def select(self, kinds: list[str], depth: int, outer: Scope) -> str:
        if self.advanced("distinct on", .06):
            (source, scope), order = self.source(depth, outer), self.order(len(kinds))
            return (f"select distinct on ({order[0][0]}) {select_list([self.value(scope, kind) for kind in kinds])} "
                    f"from {source}{self.where(scope, depth, outer)} order by {', '.join(order)}")
        return self.body(kinds, depth, outer) + self.ending(len(kinds))

    def scalar(self, outer: Scope, kind: str, depth: int) -> str:
        dice, outer = self.dice, outer if self.dice.chance(.8) else []
        if kind == "array":
            return f"array(select (c0%99)::int from ({self.select(['int'], depth, outer)}) q order by 1 limit 9)"
        source, scope = self.source(depth, outer)
        if call := dice.maybe(.6, self.aggregate(scope, kind)):
            return f"(select {call} from {source}{self.where(scope, depth, outer)})"
        return f"({self.block([kind], depth, outer)} order by 1{dice.direction()} limit 1)"

    def sublink(self, scope: Scope, depth: int) -> str:
        dice, kind = self.dice, self.kind(scope)
        outer, no, value = scope if dice.chance(.3) else [], dice.maybe(.4, "not "), self.value(scope, kind)
        pair = f"({value}, {self.column(scope, 'int')})"
        item, inner = self.scan()
        return "(" + dice.one(
            lambda: f"{no}exists (select from {item} where {self.tie(scope, inner)})",
            lambda: f"{no}exists (select from {item}{self.where(inner, depth, scope)})",
            lambda: f"{no}exists ({self.select(['int'], depth, scope)})",
            lambda: f"{value} {no}in ({self.select([kind], depth, outer)})",
            lambda: f"{value} {no}in (select {self.value(inner, self.comparable(kind))} from {item}"
                    f"{self.where(inner, 0, outer)})",
            lambda: f"{pair} {no}in ({self.select([kind, 'int'], depth, outer)})",
            lambda: f"{value} {dice.one('> all', '<= any', '<> all', '= all')} ({self.select([kind], depth, outer)})",
            lambda: f"{value} {dice.one('<', '=', '>=')} {self.scalar(scope, kind, depth)}") + ")"

    def finished(self, body: str, width: int) -> str:
        """A statement of a query without ORDER BY."""
        keys = self.order(width)[:self.dice.choice([1, 2, width, width])]
        return body + self.dice.maybe(.4, self.final_order(keys))
