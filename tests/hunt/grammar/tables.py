"""Tables as combinations of a layout, a placement, a cover, indexes and a history."""
from collections.abc import Iterator

from hunt.grammar.columns import COLUMNS, KEYS, NAMES, values
from hunt.grammar.dice import Dice
from hunt.markup import opt, sides
from hunt.steps import Action, Step

EXPRESSION_KEYS = ["(k%7)", "upper(t)", "((j->>'a')::int)", "left(v, 2)", "t text_pattern_ops"]
PREDICATES = ["o", "k is not null", "g > 2", "d is null", "id < 40"]
METHODS = {
    "hash": ["k", "t", "n", "b"], "brin": ["id", "d, k", "r"], "spgist": ["t", "r", "p"],
    "gin": ["a", "j", "j jsonb_path_ops", "a, j", "to_tsvector('simple', t)", "t gin_trgm_ops"],
    "gist": ["r", "p", "k, r", "t gist_trgm_ops"], "hnsw": ["e vector_l2_ops"], "ivfflat": ["e vector_l2_ops"],
}
EXTENSIONS = {"t gin_trgm_ops": "pg_trgm", "t gist_trgm_ops": "pg_trgm", "k, r": "btree_gist"}
LIMITS = {
    "id": ["5", "20", "60", "200", "3000"], "k": ["1", "3", "8", "30", "200"],
    "d": [f"'2024-{day}'" for day in ("01-02", "01-05", "01-20", "03-01", "09-01")],
    "z": [f"'2024-01-0{day} 00:00Z'" for day in (1, 2, 3, 5)], "n": ["0.25", "1", "2.5", "20"],
    "t": ["'b'", "'w1'", "'w2'", "'w4'", "'x'"],
}


class Table:
    """Statements use `name`. Under a cover that is a view, and `base` has the rows.

    A `permanent` table is for rounds that change its rows and its definition from two sessions."""

    def __init__(self, dice: Dice, name: str, rows: int, shards: bool, permanent: bool) -> None:
        self.dice, self.name, self.rows, self.permanent = dice, name, rows, permanent
        self.layout = dice.one("plain", "plain", "plain", "partitioned", "partitioned", "inherited")
        self.placement = dice.maybe(0 if permanent else .15, "temporary", "unlogged")
        if self.layout != "inherited" and dice.chance(.8 if shards else .05):
            self.placement = "reference" if self.layout == "plain" and dice.chance(.25) else "distributed"
        self.cover = dice.maybe(.3, "view", "barrier", "policy", "view" if permanent else "parquet")
        if self.cover == "policy" and self.placement == "temporary":
            self.cover = "view"
        if self.cover == "parquet" and shards:  # The other groups refuse a permanent view of a file.
            self.placement = "temporary"
        self.base = f"{name}_base" if self.cover else name
        self.traits = [self.layout, self.placement, self.cover]
        self.unique = ["id"]  # grows by the columns that a unique key must contain
        self.has_key = dice.chance(.65)
        self.keys = [["id"]]  # lists of columns that an index or a partitioning serves
        self.methods: list[str] = []  # the keys of other indexes than B+trees
        self.partitions: dict[str, str] = {}  # their bounds by their names

    def create(self, name: str) -> str:
        return f"create {self.placement + ' ' if self.placement in ('temporary', 'unlogged') else ''}table {name}"

    def partitioning(self) -> tuple[str, list[str]]:
        """The clause, and bounds that take every row."""
        dice = self.dice
        key, method = dice.one("id", "k", "z", *LIMITS), dice.one("range", "range", "range", "list", "hash")
        self.unique.append(key)
        self.keys.append([key])
        limits = [limit for limit in LIMITS[key] if dice.chance(.7)]
        count = dice.choice([2, 3, 6])
        bounds = {
            "hash": [f"for values with (modulus {count}, remainder {i})" for i in range(count)],
            "list": [f"for values in ({limit})" for limit in limits + ["null"] * dice.chance(.5)] + ["default"],
            "range": [f"for values from ({low}) to ({high})"
                      for low, high in zip(["minvalue", *limits], [*limits, "maxvalue"])] + ["default"] * (key != "id")}
        return f" partition by {method} ({key})", bounds[method]

    def definition(self) -> Iterator[str]:
        dice, base = self.dice, self.base
        types = COLUMNS | {"id": dice.one("int", "int not null"), "k": dice.one("int", "int", "bigint"),
                           "n": dice.one("numeric(12,2)", "numeric(12,2)", "numeric(24,2)")}
        columns = [f"{name} {type_name}" for name, type_name in types.items()]
        options = sides(" with (reference)") if self.placement == "reference" else ""
        if self.placement == "distributed":
            self.unique.append(dice.one("id", "id", "k", "k", "t"))
            self.keys.append(self.unique[-1:])
            options = sides(f" with (distributed_by = '{self.unique[-1]}')")
        clause, bounds = self.partitioning() if self.layout == "partitioned" else ("", [])
        dropped = dice.maybe(.2, "gone text, ")
        yield f"{self.create(base)} ({dropped}{', '.join(columns)}){opt(clause)}{opt(options)}"
        if dropped:
            yield f"alter table {base} drop gone"
        self.partitions = {f"{base}_{i}": bound for i, bound in enumerate(bounds)}
        for name, bound in self.partitions.items():
            if dice.chance(.15):
                yield (f"{self.create(name)} ({', '.join(dice.sample(columns, len(columns)))}){options}; "
                       f"alter table {base} attach partition {name} {bound}")
                continue
            # After a DETACH, PostgreSQL 15 still checks the old bounds in the partitions of a default partition.
            divided = dice.chance(.08) and not (self.permanent and bound == "default")
            clause, below = self.partitioning() if divided else ("", [])
            yield "; ".join([f"{self.create(name)} partition of {base} {bound}{clause}",
                             *(f"{self.create(f'{name}_{i}')} partition of {name} {b}" for i, b in enumerate(below))])
        if self.layout == "inherited":
            yield f"{self.create(base + '_0')} (extra int) inherits ({base})"
            yield f"{self.create(base + '_1')} () inherits ({base}{dice.maybe(.5, '_0')})"
        self.unique = list(dict.fromkeys(self.unique))
        if self.has_key:
            yield f"alter table {base} add {'unique' if self.unique[1:] else 'primary key'} ({', '.join(self.unique)})"

    def members(self) -> list[str]:
        return [self.base] + [f"{self.base}_{i}" for i in range(2) if self.layout == "inherited"]

    def index(self) -> str:
        dice = self.dice
        method = dice.maybe(.35, "gin", "gin", "gist", *METHODS) or "btree"
        included = ""
        if method == "btree":
            columns = list(dict.fromkeys(dice.sample(KEYS, dice.choice([1, 1, 2, 2, 3]))))
            columns += ["v"] * ("v" not in columns and dice.chance(.25))
            self.keys.append(columns)
            if dice.chance(.2):
                columns = [columns[0], *columns]
            if dice.chance(.2):
                columns = [dice.choice(EXPRESSION_KEYS), *columns[1:]]
                self.traits.append("expression index")
            keys = ", ".join(column + dice.direction() for column in columns)
            if dice.chance(.35):
                included = opt(f" include ({', '.join(dict.fromkeys(['id', *dice.sample(KEYS, 14)]))})")
                self.traits.append("covering index")
        else:
            keys = dice.choice(METHODS[method])
            self.methods.append(keys)
        predicate = dice.maybe(.2, *PREDICATES)
        self.traits += [method, predicate and "partial index"]
        targets = [dice.one(*self.partitions)] if self.partitions and dice.chance(.15) else self.members()
        text = "; ".join(f"create index i{dice.name()} on {target} using {method} ({keys}){included}"
                         f"{predicate and opt(' where ' + predicate)}" for target in targets)
        if keys in EXTENSIONS:
            text = f"create extension if not exists {EXTENSIONS[keys]}; {text}"
        return sides(text) if "vector_" in keys else text

    def contents(self) -> Iterator[str]:
        members, row = self.members(), values(self.dice, self.rows)
        last = opt(str(self.rows), opt(str(self.rows // 4), str(self.rows // 16)))
        for i, member in enumerate(members):
            yield (f"insert into {member} ({NAMES}) select i, {row} "
                   f"from generate_series({i + 1}, {last}, {len(members)}) i")

    def covering(self) -> Iterator[str]:
        name, base = self.name, self.base
        visible = self.dice.one("id % 7 <> 3", "k is distinct from 2", "id > 2 or o")
        if self.cover == "parquet":
            stored = ", ".join(f"{c}::text" if c in "n u d s j a r p e".split() else c for c in COLUMNS)
            typed = ", ".join(f"{c}::{'vector(2)' if c == 'e' else t}" for c, t in COLUMNS.items())
            temporary = "temporary " * (self.placement == "temporary")
            yield sides(f"copy (select {stored} from {base}) to '$FOLDER/{name}.parquet' (format parquet); "
                        f"create {temporary}view {name} as select {typed} from read_parquet('$FOLDER/{name}.parquet')",
                        f"create {temporary}table {name} as select {typed.replace('vector(2)', 'point')} "
                        f"from {base}; analyze {name}")
        elif self.cover == "policy":  # The policies that count are those of the view's owner.
            yield f"create view {name} as select {NAMES} from {base}"
            yield (f"alter table {base} enable row level security; grant all on {base} to tenant; create policy "
                   f"visible on {base} using ({visible}) with check (true); alter view {name} owner to tenant")
        elif self.cover:
            barrier = opt(" with (security_barrier)") if self.cover == "barrier" else ""
            yield f"create view {name}{barrier} as select {NAMES} from {base}{opt(' where ' + visible)}"

    def steps(self) -> Iterator[Step]:
        dice, base = self.dice, self.base
        texts = list(self.definition())
        indexes = [self.index() for _ in range(dice.choice([0, 2, 3, 4, 6]))]
        early = self.rows < 1000 and dice.chance(.3)
        texts += [*indexes, *self.contents()] if early else [*self.contents(), *indexes]
        if dice.chance(.1):
            texts.append(f"create statistics {base}_together on k, g, t from {base}")
        if dice.chance(.15) and not self.cover:
            texts.append(f"alter table {base} drop l; alter table {base} add l text default 'w1'")
        analyze = f"analyze {', '.join(self.members())}"
        texts.append(analyze if dice.chance(.8) else sides("", analyze))
        yield from (Step(Action.APPLY, text, table=self.name) for text in texts)
        if dice.chance(.7 if self.rows > 2000 else .3):
            self.traits.append("frozen")
            yield Step(Action.CONTROL, sides(f"vacuum freeze {', '.join(self.members())}"), table=self.name)
        yield from (Step(Action.APPLY, text, table=self.name) for text in self.covering())

    def changes(self) -> Step:
        self.traits.append("changed")
        gap = 997 if self.rows > 2000 else 13
        return Step(Action.APPLY, f"update {self.base} set n = n+1, g = g+1, v = v||'1' where id%{gap} = 3; "
                                  f"delete from {self.base} where id%{gap + 10} = 5", table=self.name)
