"""Texts with linguistic and nondeterministic collations inside rows, composite types and arrays."""
from hunt.grammar.dice import Dice
from hunt.grammar.queries import Queries
from hunt.markup import opt, sides

WORDS = "apple Apple Banana banana cherry Date élan Elder zebra Öl ol a_b ab a10 a9".split()
# The orders of these columns differ, and only `ci` has equal texts with different bytes.
TEXTS = ["en", "sv", "ci", "raw"]
COLUMNS = 'en text collate "en-x-icu", sv text collate "sv-x-icu", ci text collate any_case, raw text'


def definitions(dice: Dice, has_shards: bool) -> list[str]:
    """The table `words`, whose composite columns are made of its texts."""
    def word(step: int) -> str:
        return f"('{{{','.join(dice.sample(WORDS, len(WORDS)))}}}'::text[])[i * {step} % {len(WORDS) + 1}]"

    placement = sides(" with (distributed_by = 'id')") if has_shards else ""
    return ["create collation any_case (provider = icu, locale = 'und-u-ks-level2', deterministic = false)",
            'create type label as (name text collate "en-x-icu", n int)',
            "create type mixed as (code text collate any_case, label label, raw text)",
            f"create table words (id int primary key, {COLUMNS}, l label, m mixed, ls label[]){placement}",
            f"insert into words select i, a, b, c, b, (a, i % 2)::label, (c, (b, i % 2), a)::mixed, "
            f"array[(c, 0), (a, 0)]::label[] from generate_series(1, {dice.choice([20, 90, 400])}) i, "
            f"lateral (select {word(1)}, {word(3)}, {word(5)}) w (a, b, c)",
            *(f"create index on words ({key})" for key in ("l", "m desc", "ls", "(row(sv, id)::label)")
              if dice.chance(.6))]


def value(dice: Dice) -> str:
    """A composite value of the row {0}."""
    def text() -> str:
        return "{0}." + dice.choice(TEXTS) + dice.maybe(.15, ' collate "sv-x-icu"', ' collate "C"')

    def row() -> str:
        return f"row({dice.one(text, text, '{0}.l', '{0}.id % 2')}{opt(', ' + dice.one(text, '{0}.id % 3', '{0}.ls'))})"

    return dice.one("{0}.l", "{0}.m", "{0}.ls", "({0}.m).label", "{0}.ls[1]", "row({0}.sv, {0}.id)::label", row, row,
                    lambda: f"row({row()}, {text()})", lambda: f"array[{row()}]", "greatest({0}.l, ({0}.m).label)")


def collated(q: Queries) -> str:
    """Equal values can differ in their bytes, so only the ids of rows are returned."""
    dice = q.dice
    key, test = value(dice), dice.one("=", "<", "<=", ">", ">=", "<>")
    x, y, direction = key.format("x"), key.format("y"), dice.direction()
    rows = f"words x{opt(f' where x.id % {dice.choice([2, 3, 7])} > 0')}"
    whole = f"coalesce({x})" if x.startswith("row") else x  # ROW would be compared with the subquery's columns.
    one = f"(select {y} from words y where y.id = ‹{dice.randrange(1, 20)}›)"
    return dice.deal(
        "collated",
        f"select x.id from {rows} order by {x}{direction}, x.id{dice.maybe(.5, ' limit 7')} /* sorted 1 */",
        f"select id from (select x.id, {x} k from {rows} offset 0) q order by k{direction}, id /* sorted 1 */",
        f"select x.id from words x where {whole} {test} {one}",
        f"select x.id, y.id b from words x join words y on {x} {dice.one('=', '=', test)} {y} where y.id < 9",
        f"select min(x.id), count(*) from {rows} group by {x}",
        f"select count(distinct {x}), array_agg(x.id order by {x}{direction}, x.id) from {rows}",
        f"select distinct on (k) id from (select x.id, {x} k from {rows}) q order by k{direction}, id /* sorted 1 */",
        f"select x.id, rank() over w, count(*) over w from {rows} window w as (order by {x}{direction})",
        f"select count(*) from (select {x} from {rows} {dice.one('union', 'intersect', 'except all')} "
        f"select {y} from words y where y.id % 5 = 1) q",
        f"select x.id from words x where {whole} in (select {y} from words y where y.id < 4)",
        f"select x.id from words x where x.ls = (select {dice.one('min', 'max')}(y.ls) from words y where y.id > ‹3›)")
