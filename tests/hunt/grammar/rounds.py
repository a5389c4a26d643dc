"""Whole rounds: a server's settings, tables, statements under random conditions, and the closing checks."""
import re
from collections.abc import Callable, Iterator

from hunt.grammar import (calls, changes, collated, dependent, expressions, extremes, guards, idioms, lookups, matrix,
                          pages, records, shapes, uneven)
from hunt.grammar.columns import digest
from hunt.grammar.dice import Dice
from hunt.grammar.queries import Queries
from hunt.grammar.tables import Table
from hunt.markup import fixed, opt, parametrised, sides, type_of
from hunt.steps import Action, Script, Step

READS: dict[str, Callable[[Queries], str]] = {
    "general": shapes.general, "scans": shapes.scans, "joins": shapes.joins, "rescans": shapes.rescans,
    "surprises": shapes.surprises, "orders": shapes.orders, "nearest": shapes.nearest, "lookups": lookups.lookups,
    "guards": guards.guards, "effects": guards.effects, "extremes": extremes.extremes, "locks": shapes.locks,
    "idioms": idioms.idioms, "nullable": shapes.nullable, "uneven": uneven.uneven, "calls": calls.calls,
    "pages": pages.pages, "dependent": dependent.dependent, "collated": collated.collated,
    "records": records.records,
}
FAMILIES = {"general": 14, "scans": 6, "joins": 8, "rescans": 8, "surprises": 8, "orders": 10, "nearest": 3,
            "lookups": 22, "guards": 16, "effects": 5, "extremes": 2, "locks": 2, "idioms": 32,
            "changes": 10, "nullable": 7, "uneven": 2, "calls": 7, "pages": 10, "dependent": 12, "collated": 6,
            "records": 6}
# Each setting has its probability and its values.
SERVER_SETTINGS = {"buffer_pool_size": (.3, ["2MB", "8MB"]), "freeze_after": (.2, ["0"])}
SETTINGS = {
    "debug_threshold_divisor": (.6, ["10", "100", "1000", "100000"]),
    "debug_estimate_scale": (.4, ["0.00001", "0.001", "0.02", "1000"]),
    "debug_execution": (.2, ["small_vectors", "small_vectors", "files", "files", "equal_hashes", "'all'"]),
    "work_mem": (.3, ["'64kB'", "'64kB'", "'256kB'", "'1MB'"]),
    "parallel_setup_cost": (.2, ["0"]), "force_parallel_mode": (.2, ["on"]), "random_page_cost": (.15, ["0.1"]),
    "plan_cache_mode": (.3, ["force_generic_plan"]), "cursor_tuple_fraction": (.3, ["0"]),
}
# Ways to scan, to join and to group. Each choice names the methods that it turns off.
DISABLED = [["seqscan", "seqscan indexscan", "seqscan indexscan", "seqscan bitmapscan", "indexscan bitmapscan"],
            ["hashjoin nestloop", "hashjoin nestloop", "hashjoin mergejoin", "nestloop mergejoin", "hashjoin"],
            ["hashagg", "sort", "hashagg sort", "incremental_sort"]]
# A short statement is cheap. If it has one of these words, it also runs by the method that the planner seldom takes.
SHORT_CHARACTERS = 220
RARE_METHODS = {" join ": "hashjoin nestloop seqscan", " group by ": "hashagg", " and ": "seqscan indexscan"}
# Joins and subqueries also run as if they were planned for few rows of a large table. They then change their method,
# which they do only between two vectors.
UNDERESTIMATED = ("debug_estimate_scale=0.00001", "debug_threshold_divisor=1000", "random_page_cost=0.1",
                  "debug_execution=small_vectors")
# With these a LIMIT gives its fallback turns after a few rows, and either plan may win.
SWITCHING = ("random_page_cost=0.1", "debug_execution=small_vectors")
SWITCHING_MORE = [(f"debug_threshold_divisor={divisor}", f"debug_estimate_scale={scale}")
                  for divisor in (10, 30, 100, 1000) for scale in (0.001, 1, 1000)]
CHANGE_FORMS = ["plain"] * 5 + ["prepared"] * 2
READ_FORMS = CHANGE_FORMS * 3 + "cursor cursor scroll explained view insert plpgsql sql atomic".split()
PRELUDE = [sides("create extension vector"), "create role tenant", *expressions.FUNCTIONS, *guards.FUNCTIONS,
           *extremes.FUNCTIONS, *changes.FUNCTIONS, *calls.FUNCTIONS, *records.TYPES]


def turned_off(methods: str) -> tuple[str, ...]:
    return tuple(f"enable_{method}=off" for method in methods.split())


class Round:
    def __init__(self, seed: int, families: list[str] | None) -> None:
        self.dice = Dice(seed)
        self.families = families or list(FAMILIES)
        self.has_shards = seed % 3 == 0  # Not left to chance, so that a short hunt meets them.
        self.server_settings = ("debug_groups=3",) * self.has_shards + self.settings(SERVER_SETTINGS)
        self.tables: list[Table] = []
        self.q = Queries(self.dice, self.tables)

    def settings(self, table: dict[str, tuple[float, list[str]]]) -> tuple[str, ...]:
        return tuple(f"{name}={self.dice.choice(values)}" for name, (probability, values) in table.items()
                     if self.dice.chance(probability))

    def conditions(self) -> tuple[str, ...]:
        methods = " ".join(self.dice.maybe(.4, *choices) for choices in DISABLED)
        settings = *self.settings(SETTINGS), *turned_off(methods)
        if max(table.rows for table in self.tables) > 2000:  # Equal hashes take quadratic time.
            return tuple(s for s in settings if not s.endswith(("=equal_hashes", "='all'")))
        return settings

    def environment(self) -> Step:
        """In these zones the clocks do not change, so a local time is one moment."""
        zone = self.dice.one("UTC", "Asia/Kolkata", "Etc/GMT+7")
        level = self.dice.one("read committed", "read committed", "repeatable read", "serializable")
        return Step(Action.CONTROL, f"set timezone = '{zone}'; set default_transaction_isolation = '{level}'")

    def schema(self, sizes: list[int], permanent: bool = False) -> Iterator[Step]:
        yield Step(Action.CONTROL, "set synchronous_commit = off; set hunt.value = 0")
        yield from (Step(Action.APPLY, text) for text in PRELUDE)
        yield Step(Action.CONTROL, sides("set debug_threshold_divisor = 1000"))
        for number, rows in enumerate(sizes):
            self.tables.append(Table(self.dice, f"t{number}", rows, self.has_shards, permanent))
            yield from self.tables[-1].steps()
        yield Step(Action.CONTROL, sides("reset debug_threshold_divisor"))

    def varied(self, text: str) -> str:
        """The same statement with other integers, for which a server may use the same plan."""
        return re.sub(r"‹\d+›", lambda match: self.dice.one(match[0], f"‹{self.dice.number()}›"), text)

    def trials(self, families: list[str]) -> Iterator[Step]:
        """One statement under random conditions."""
        dice = self.dice
        if dice.chance(.05):
            dice.biases.clear()
        family = dice.choices(families, [FAMILIES[name] for name in families])[0]
        if family == "changes":
            table = changes.target(self.q)
            text, probe = changes.change(self.q, table), f"{digest(table.base)} union all {guards.NOTES}"
        else:
            text, probe = READS[family](self.q), guards.NOTES if family in ("effects", "calls") else ""
        for _ in range(dice.choice([1, 1, 1, 2])):
            settings = self.conditions() if dice.chance(.85) else ()
            if family == "guards":  # With such estimates PostgreSQL too would hash a subquery, and fail.
                settings = tuple(s for s in settings if s != "debug_estimate_scale=1000")
            form = dice.choice(CHANGE_FORMS if probe or re.search(" for (update|share)", text) else READ_FORMS)
            yield Step(Action.TRIAL, text, family, settings, form, probe)
        written = fixed(text)
        for word, methods in RARE_METHODS.items():
            if word in written and len(written) < SHORT_CHARACTERS:
                yield Step(Action.TRIAL, text, family, turned_off(methods), probe=probe)
        if family in ("surprises", "dependent") or "exists (" in written and len(written) < SHORT_CHARACTERS:
            yield Step(Action.TRIAL, text, family, UNDERESTIMATED, probe=probe)
        if family == "pages":
            settings = (*SWITCHING, *dice.choice(SWITCHING_MORE))
            yield Step(Action.TRIAL, text, family, settings, dice.choice(CHANGE_FORMS))
        if family not in ("guards", "extremes") and dice.chance(.03):
            yield from (Step(Action.TRIAL, self.varied(text), family, probe=probe) for _ in range(3))

    def statements(self, sizes: list[int], count: int) -> Iterator[Step]:
        """A second session may hold a snapshot, so that the changed rows keep their old versions."""
        dice = self.dice
        yield from self.schema(sizes)
        yield from (Step(Action.APPLY, text) for text in collated.definitions(dice, self.has_shards))
        for table in dice.sample(self.tables, 2):
            yield Step(Action.APPLY, changes.reaction(self.q, table), table=table.name)
        if dice.chance(.5):
            yield Step(Action.CONTROL, "begin isolation level repeatable read; table digits", session=1)
        yield from (table.changes() for table in self.tables if dice.chance(.5))
        for text in lookups.each_index(self.q):
            for method in "indexscan", "bitmapscan":
                yield Step(Action.TRIAL, text, "keys", turned_off(f"seqscan {method}"))
        for number in range(count):
            if number % 60 == 0:
                yield self.environment()
                yield from (Step(Action.TRIAL, text, "keys", self.conditions()) for text in lookups.each_key(self.q))
                if text := guards.adaptive(self.q):
                    yield Step(Action.TRIAL, text, "guards", UNDERESTIMATED)
            yield from self.trials(self.families)
        yield Step(Action.CONTROL, "rollback", session=1)

    def queries(self) -> Iterator[Step]:
        return self.statements([self.dice.randrange(2), 12, 30, 60, 150, self.dice.choice([100, 300, 1200])], 800)

    def large(self) -> Iterator[Step]:
        """Reaches the sizes that no setting scales down: many chunks, pages and frozen groups."""
        return self.statements([12, 200, 1500, self.dice.choice([5000, 9000, 22000])], 200)

    def types(self) -> Iterator[Step]:
        """Most of its tables are dropped again, to keep the dump short."""
        dice = self.dice
        yield from self.schema([12])
        yield from (Step(Action.APPLY, text) for text in matrix.DEFINITIONS)
        for number in dice.sample(range(len(matrix.TYPES)), len(matrix.TYPES)):
            pair = matrix.Pair(dice, number, self.has_shards)
            yield from pair.steps()
            yield self.environment()
            for text, methods in pair.reads():
                first, second = map(turned_off, dice.sample(methods, 2))
                yield Step(Action.TRIAL, text, "types", first)
                yield Step(Action.TRIAL, text, "types", second + self.settings(SETTINGS), dice.choice(READ_FORMS))
            for text, probe in pair.changes():
                yield Step(Action.TRIAL, text, "types", self.conditions(), dice.choice(CHANGE_FORMS), probe)
            if dice.chance(.85):
                yield Step(Action.APPLY, f"drop table {', '.join(pair.names)}", table=pair.names[0])

    def contents(self, session: int = 0) -> Step:
        text = "".join(opt(f"{digest(table.base)} union all ") for table in self.tables) + guards.NOTES
        return Step(Action.TRIAL, text, "contents", session=session)

    def change(self) -> str:
        return changes.change(self.q, changes.target(self.q))

    def read(self) -> str:
        """All its rows are certain, so it needs no comment for the judge."""
        return self.q.select(self.q.kinds(), self.dice.choice([-1, -1, 0, 1]), [])

    def transaction(self, executions: list[str]) -> Iterator[Step]:
        dice = self.dice
        watched, block = dice.chance(.4), dice.chance(.7)
        if watched:  # Its locks would keep a definition waiting.
            yield Step(Action.CONTROL, "begin isolation level repeatable read; table digits", "state", session=1)
        elif dice.chance(.4):
            yield Step(Action.APPLY, changes.definition(self.q), "definitions", session=1)
        if block:
            level = dice.one("read committed", "read committed", "repeatable read", "serializable")
            yield Step(Action.CONTROL, f"begin isolation level {level}; savepoint a", "state")
        if block and watched:
            yield Step(Action.APPLY, f"declare early no scroll cursor for {self.read()}", "state")
            yield Step(Action.CONTROL, "savepoint a", "state")
        for _ in range(dice.randrange(3, 14)):
            yield Step(Action.APPLY, dice.one(self.change, *[self.varied(dice.choice(executions))] * 3), "state")
            if dice.chance(.2):
                yield from self.trials(["lookups", "scans", "general"])
            if block and dice.chance(.2):
                yield Step(Action.CONTROL, dice.one("savepoint a", "rollback to a"), "state")
            if dice.chance(.25):
                yield (Step(Action.TRIAL, self.read(), "state", self.conditions(), session=1) if watched else
                       Step(Action.APPLY, changes.definition(self.q), "definitions"))
        if block and watched:
            yield Step(Action.APPLY, "fetch all early", "state")
        yield Step(Action.CONTROL, dice.one("commit", "commit", "rollback"), "state")
        if dice.chance(.2):
            how = "freeze" if watched else dice.one("freeze", "full")
            yield Step(Action.CONTROL, sides(f"vacuum {how} {self.q.table().base}"), "state")
        yield self.contents(int(watched))
        yield Step(Action.CONTROL, "rollback", "state", session=1)

    def state(self) -> Iterator[Step]:
        """Prepared statements, functions and cursors outlive changes of rows and definitions."""
        yield from self.schema([0, 12, 100, 300], permanent=True)
        executions = []
        for i in range(20):
            text, values = parametrised(self.change() if i < 7 else self.read())
            arguments = ", ".join(f"‹{value}›" for value in values)
            if i < 16:
                yield Step(Action.APPLY, f"prepare p{i} as {text}", "state")
                executions.append(f"execute p{i}({arguments})" if values else f"execute p{i}")
            else:
                yield Step(Action.APPLY, f"create function f{i}({', '.join(map(type_of, values))}) returns setof int8 "
                           f"language plpgsql as $$begin return query select c0::int8 from ({text}) q; end$$", "state")
                executions.append(f"select * from f{i}({arguments})")
        for _ in range(20):
            yield from self.transaction(executions)

    def projections(self) -> Iterator[Step]:
        """PostgreSQL has a plain view in the place of each projection."""
        dice, maker = self.dice, Queries(self.dice, self.tables, incremental=True)
        yield from self.schema([1, 12, 30, 60], permanent=True)
        yield Step(Action.CONTROL, "reset synchronous_commit")
        names = [f"m{i}" for i in range(8)]
        for name in names:
            head = sides(f"materialized view {name} with (incremental)", f"view {name}")
            query = maker.select(maker.kinds(), dice.choice([0, 1, 1]), [])
            yield Step(Action.APPLY, f"create {head} as {query}", "projections")
        for _ in range(12):
            yield Step(Action.CONTROL, "begin", "projections")
            for _ in range(dice.choice([1, 2, 4])):
                text = changes.definition(self.q) if dice.chance(.08) else self.change()
                yield Step(Action.APPLY, text, "projections")
            yield Step(Action.CONTROL, dice.maybe(.1, "rollback") or "commit", "projections")
            for name in names:
                yield Step(Action.APPLY, sides(f"select rustdb_wait('{name}'); ") + f"table {name}", "projections")

    def closing(self) -> Iterator[Step]:
        """Views are there for the dump to print, and for the restore to read."""
        yield self.contents()
        lasting = [table for table in self.tables if table.placement != "temporary"]
        for number in range(5):
            yield Step(Action.APPLY, f"create view v{number} as {shapes.general(self.q)}", "restore")
        text = "".join(opt(f"{digest(table.name)} union all ") for table in lasting) + guards.NOTES
        yield Step(Action.RESTORE, text, "restore")
        yield Step(Action.CHECK, family="check")


KINDS = {"queries": Round.queries, "large": Round.large, "state": Round.state, "projections": Round.projections,
         "types": Round.types}


def draw(kind: str, seed: int, families: list[str] | None = None) -> tuple[Script, list[str]]:
    """A round, and the names of what it combines."""
    this = Round(seed, families)
    script = Script(this.server_settings, (*KINDS[kind](this), *this.closing()))
    traits = [trait for table in this.tables for trait in table.traits if trait]
    return script, traits + [setting.split("=")[0] for setting in script.settings]
