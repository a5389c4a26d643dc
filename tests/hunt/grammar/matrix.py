"""Every type meets every operator, on narrow tables. Independent draws would leave most of these pairs out.

Equal values may be written differently, so the statements show ids and counts in the place of values.
"""
from collections.abc import Iterator
from typing import NamedTuple

from hunt.grammar.columns import PREFIX
from hunt.grammar.dice import Dice
from hunt.markup import opt, sides
from hunt.steps import Action, Step


class Type(NamedTuple):
    name: str
    usual: str  # an expression that rises with the digit in the place of #
    special: str  # texts of values, with | between them
    peers: str = ""  # the other types that it can be compared with
    aggregates: str = ""
    hashes: bool = True


NUMBERS, MOMENTS = "int2 int8 numeric float8", "date timestamp timestamptz"
ORDERED, SUMMED = "min max", "min max sum avg"
TYPES = [
    Type("int2", "#", "-32768|32767|-1", NUMBERS, f"{SUMMED} bit_or"),
    Type("int4", "#", "-2147483648|2147483647|-1", NUMBERS, f"{SUMMED} var_pop"),
    Type("int8", "#", "-9223372036854775808|9223372036854775807|9007199254740993", NUMBERS, SUMMED),
    Type("numeric(8,2)", "#*0.5", "999999.99|-0.01", NUMBERS, SUMMED),
    Type("numeric(30,4)", "#*0.5", "NaN|1e25|-1e25", NUMBERS, SUMMED),
    Type("numeric", "#*0.5", "NaN|Infinity|-Infinity|1|1.000|1e-30|1e50", NUMBERS, SUMMED),
    Type("float4", "#*0.5", "NaN|Infinity|-0|0.1", NUMBERS),
    Type("float8", "#*0.5", "NaN|-Infinity|-0|5e-324", NUMBERS, ORDERED),
    Type("money", "#", "-0.01|9000000", "", "min max sum", hashes=False),
    Type("oid", "#", "2147483648|4294967295", "", ORDERED),
    Type("text", "'w'||#", f"|w1 |W1|é|{PREFIX}1|{PREFIX}2", "name varchar bpchar", ORDERED),
    Type("char(4)", "'w'||#", "| w1|w1\t|é", "text varchar", ORDERED),
    Type("bpchar", "'w'||#", "| |w1 |w1  ", "text"),
    Type("name", "'w'||#", f"|{PREFIX}", "text"),
    Type("citext", "'w'||#", "|W1|W3|X", "text"),
    Type("bytea", "'w'||#", r"|\x00|\x0000|\xff|\x773100"),
    Type("varbit", "#::bit(12)", "|0|00|1|10", hashes=False),
    Type("uuid", "lpad(#::text, 32, '0')", f"{'f' * 32}|{'8' * 32}"),
    Type("inet", "'10.0.0.0'::inet+#", "10.0.0.1/8|10.0.0.0/8|::1|0.0.0.0/0", "cidr", ORDERED),
    Type("date", "date '2024-01-01'+#", "infinity|-infinity|0001-01-01 BC|300000-01-01", MOMENTS, ORDERED),
    Type("timestamp", "timestamp '2024-01-01'+#*interval '5h'", "infinity|1999-12-31 23:59:59.5", MOMENTS, ORDERED),
    Type("timestamptz", "timestamptz '2024-01-01Z'+#*interval '5h'", "-infinity|1969-12-31Z", MOMENTS, ORDERED),
    Type("time", "#*interval '1min'", "24:00|23:59:59.999999", "", ORDERED),
    Type("timetz", "time '1:00'+#*interval '1min'", "12:00+0|13:00+1|24:00-15", "", ORDERED),
    Type("interval", "#*interval '8h'", "1 day|1 mon|30 days|-1 day 24h|-178000 years"),
    Type("jsonb", "to_jsonb(#)", 'null|1.0|"a"|true|[1]|[1.00]|{}|{"b": 1, "aa": 2}'),
    Type("int4[]", "array[#, 2]", "{}|{null}|{1,2}|[0:1]={1,2}|{{1},{2}}|{1}", "", ORDERED),
    Type("numeric[]", "array[#]", "{}|{1.0}|[2:2]={1}|{NaN}|{1,null}"),
    Type("numrange", "numrange(#, #+2)", "empty|(,)|[1.0,3.00)|[1,3]|(1,3)"),
    Type("int4multirange", "int4range(#, #+2)", "{}|{[1,3),[5,6)}|{(,1)}"),
    Type("tsvector", "'w'||#", "|w1:1|w1:1A|a b", hashes=False),
    Type("weekday", "(enum_range(null::weekday))[1+#%8]", "mon|sun", hashes=False),  # by OID, which differs
    Type("pair", "row(#, 'a')", "(,)|(1,)|(1.0,a)|(,a)"),
    Type("amount", "#*0.5", "99999999.99", NUMBERS, SUMMED),
]
DEFINITIONS = [
    "create extension citext", "create type pair as (n numeric, t text)",
    "create domain amount as numeric(10,2) check (value >= 0)",
    "create type weekday as enum ('mon', 'tue', 'thu', 'fri', 'sat', 'sun', 'none')",
    "alter type weekday add value 'wed' after 'tue'"]

# Each statement runs with the methods of one entry turned off.
SCANS = ["", "seqscan indexscan", "seqscan bitmapscan"]
JOINS = ["hashjoin nestloop", "hashjoin nestloop seqscan sort", "hashjoin mergejoin seqscan", "nestloop mergejoin"]
GROUPS = ["hashagg", "hashagg seqscan sort", "sort"]


class Pair:
    """A plain and a partitioned table (id, a, b), where a and b have one type."""

    def __init__(self, dice: Dice, number: int, shards: bool) -> None:
        self.dice, self.type, self.shards = dice, TYPES[number], shards
        self.names = [f"plain{number}", f"parted{number}"]

    def usual(self, number: object) -> str:
        return f"({self.type.usual.replace('#', f'({number})')})::{self.type.name}"

    def constant(self) -> str:
        dice = self.dice
        special = f"'{dice.choice(self.type.special.split('|'))}'::{self.type.name}"
        return dice.maybe(.3, special) or self.usual(f"‹{dice.randrange(9)}›")

    def contents(self, step: int) -> str:
        special = self.type.special.split("|")
        cases = "".join(f" when {i + 1} then '{text}'" for i, text in enumerate(special))
        usual = self.usual(f"i*{step}%{self.dice.choice([10, 10, 40, 200])}")
        return f"case i*{step}%23 when 0 then null{cases} else {usual} end"

    def steps(self) -> Iterator[Step]:
        dice, (plain, parted), name = self.dice, self.names, self.type.name
        low, high = self.usual(3), self.usual(6)
        method = dice.one("range", "range", "range", "list", "hash" if self.type.hashes else "list")
        bounds = {"range": [f"from (minvalue) to ({low})", f"from ({low}) to ({high})"],
                  "list": [f"in ({low}, null)", f"in ({high})"],
                  "hash": [f"with (modulus 2, remainder {i})" for i in range(2)]}[method]
        bounds = [f"for values {bound}" for bound in bounds] + ["default"] * (method != "hash")
        partitions = "".join(f"; create table {parted}_{i} partition of {parted} {b}" for i, b in enumerate(bounds))
        head = f"(id int not null, a {name}, b {name})"
        key = dice.maybe(.8 * self.shards, "id", "a", "a")
        placed = opt(key and sides(f" with (distributed_by = '{key}')"))
        # Some types are refused as keys of partitions or shards.
        texts = [f"create table {parted} {head} partition by {method} (a){partitions}",
                 f"create table {plain} {head}{placed}",
                 f"create table if not exists {parted} {head}; create table if not exists {plain} {head}"]
        for table in self.names:
            texts += [f"insert into {table} select i, {self.contents(1)}, {self.contents(7)} "
                      f"from generate_series(1, {dice.choice([50, 50, 120])}) i",
                      f"create index on {table} (a{dice.maybe(.3, dice.direction, ', b')})"
                      f"{dice.maybe(.5, ' include (id)', ' include (id, b)')}"]
        second = dice.one("btree", "hash" if self.type.hashes else "btree")
        texts += [f"create index on {plain} using {second} (b)", f"analyze {plain}, {parted}"]
        texts += [f"alter table {plain} add primary key (id)"] * (key != "a")
        yield from (Step(Action.APPLY, text, table=plain) for text in texts)
        if dice.chance(.4):
            yield Step(Action.CONTROL, sides(f"vacuum freeze {plain}, {parted}"), table=plain)

    def test(self, column: str) -> str:
        dice, a, b = self.dice, self.constant(), self.constant()
        return column + dice.deal(
            "tests", *(f" {sign} {a}" for sign in ("<", "<=", "=", "<>", ">=", ">")), f" in ({a}, {b}, null)",
            f" not in ({a}, {b})", f" between symmetric {a} and {b}", f" is not distinct from {a}", " is null",
            " is not null", f" = (select {a})")

    def sublink(self, y: str) -> str:
        """A condition on x."""
        dice, no = self.dice, self.dice.maybe(.5, "not ")
        return dice.deal(
            "sublinks", f"x.b {no}in (select a from {y} where id between 1 and ‹{dice.number()}›)",
            f"{no}exists (select from {y} z where z.a = x.b and z.id > x.id)",
            f"x.b {dice.one('> all', '<= any', '<> all')} (select z.a from {y} z where z.id - x.id in (1, 2))",
            f"x.b >= (select z.b from {y} z where z.a < x.a order by z.a desc, z.id limit 1)",
            f"(x.a, x.b) {no}in (select b, a from {y} where id%23 > 0)")

    def searches(self) -> Iterator[str]:
        for table in self.names:
            tests = [self.test("a"), self.test("a"), f"{self.test('a')} or {self.test('b')}",
                     f"{self.test('a')} and {self.test('b')}", f"(a, b) > ({self.constant()}, {self.constant()})"]
            tests += [f"a {sign} {self.usual(self.dice.choice([2, 3, 5, 6]))}::{peer}"
                      for peer in self.type.peers.split() for sign in ("<", "=", ">=")]
            yield "select " + ", ".join(opt(f"(select sum(id) from {table} where {test})", "0") + f" c{i}"
                                        for i, test in enumerate(tests))

    def joins(self, x: str, y: str) -> Iterator[str]:
        dice, how = self.dice, self.dice.one("", "left ", "left ", "right ", "full ")
        head = f"select count(*), sum(x.id*1000 + coalesce(y.id, 0)) from {x} x {how}join {y} y on"
        yield f"{head} x.a = y.a{opt(' where ' + self.sublink(y))}"
        yield head + dice.deal("joins", " x.a = y.b and x.b = y.a", f" x.a = y.a where {self.test('x.a')}",
                               f" x.b = y.a and {self.test('y.b')}", " x.a = y.a and x.b < y.b")
        yield dice.deal(
            "subqueries", f"select id from {x} x where {self.sublink(y)}", f"select id, {self.sublink(y)} from {x} x",
            f"select x.id, count(*) from {x} x join {y} y on y.a between x.a and x.b group by 1",
            f"select id, (select count(*) from {y} y where y.a is not distinct from x.b) from {x} x",
            f"with v as materialized (table {y}) select id, (with w as materialized (select * from v where a = x.b) "
            f"select sum(id) from w) from {x} x",
            f"select x.id, q.a is null from {x} x left join lateral (select x.a from {y} y where y.a = x.b and y.id < 9"
            f"{dice.maybe(.7, ' offset 0', ' limit 1')}) q on true")
        if self.type.hashes:
            last = dice.deal("recursions", "w", "(select distinct * from w)",
                             "(with v as materialized (table w) table v)")
            yield (f"with recursive w as (select b from {x} where id < 9 union "
                   f"select y.b from {last} w join {y} y on y.a = w.b) select count(*) from w")

    def groups(self, x: str, y: str) -> Iterator[str]:
        dice, by = self.dice, "a" + self.dice.direction()
        end = opt(dice.maybe(.7, " limit ‹9›", " limit ‹30›")) + " /* sorted 1 */"
        operation = dice.one("union", "except", "intersect", "except all", "intersect all")
        for table in self.names:
            yield f"select min(id), count(*) from {table} group by a order by {by}{end}"
        yield dice.deal("sorts", f"select id from {x} order by {by}, id{end}",
                        f"select distinct on (a) id from {x} order by {by}, b desc, id{end}",
                        f"select id from {x} order by {by} fetch first 7 rows with ties",
                        f"select id from (table {x} union all table {y}) q order by {by}, id{end}")
        yield dice.deal("sets", f"select count(*) from (select a from {x} {operation} select b from {y}) q",
                        f"select min(id), count(distinct b) from {x} group by rollup (a)",
                        f"select min(id), grouping(a, b) from {x} group by cube (a, b)",
                        f"select count(distinct (a, b)) from {x}")
        yield f"select count(distinct a) c0, count(distinct b) c1 from {x}"
        yield f"select id, dense_rank() over (order by {by}), count(*) over (partition by b) from {x}"
        for name in self.type.aggregates.split():
            yield dice.deal(
                name, f"select (select {name}(a) from {x} where id > 1), {name}(distinct b) c1 from {y}",
                f"select id, (select {name}(a) from {y} y where y.id <= x.id) from {x} x",
                f"select id, {name}(a) over (order by id rows 3 preceding) from {x}",
                f"select id%5, {name}(a) filter (where {self.test('b')}) from {x} group by 1")

    def reads(self) -> Iterator[tuple[str, list[str]]]:
        """Queries, and the methods that can answer them."""
        x, y = self.dice.choices(self.names, [2, 1], k=2)
        for texts, methods in (self.searches(), SCANS), (self.joins(x, y), JOINS), (self.groups(x, y), GROUPS):
            yield from ((text, methods) for text in texts)

    def changes(self) -> Iterator[tuple[str, str]]:
        """Statements, and the queries that show their effects."""
        dice = self.dice
        for x, y in self.names, self.names[::-1]:
            actions = dice.sample(["update set a = y.b", "update set b = y.a", "update set id = -x.id", "delete"], 3)
            clauses = "".join(opt(f" when matched and x.id%4 = {i} then {action}") for i, action in enumerate(actions))
            yield dice.deal(
                "changes", f"update {x} x set a = b, b = a where {self.test('a')}",
                f"delete from {x} x where {self.sublink(y)}",
                f"merge into {x} x using {y} y on x.id = y.id{clauses} "
                "when not matched then insert values (y.id, y.b, y.a)",
                f"insert into {x} select id + 30, b, a from {y} on conflict do nothing",
                f"select for_each_row('select from {x} where a < b for update', 'update {x} set b = a')"
            ), f"select tableoid::regclass::text ~ '_0', id, a::text, b::text from {x}"
