"""Generates queries as ORMs and GraphQL servers write them. A seed and a number decide a query and its values."""
import random
import re
from collections.abc import Callable
from dataclasses import dataclass, field

from plans.filters import (NUMBERS, Filter, Writer, any_filter, between, bound_of, columns_for, equality, in_array,
                           in_document, in_range, inequality, is_scalar, optional_filter, some_of, text_search)
from plans.load import policy
from plans.schemas import Reference, Relation, Schema
from schema_tables import TIMES

RUNS = 10
ORMS = ("Rails", "Django", "Prisma", "Hibernate")
SERVERS = ("Hasura", "PostGraphile", "PostgREST")
UNNAMED = ("Django", "PostGraphile")  # Their drivers send each statement anew. The others prepare it once.
ROOT_ROWS_MIN = 4000

Values = list[str | None]


@dataclass
class Query:
    id: int
    family: str
    style: str
    database: str
    sql: str  # The first table has the alias t0.
    numbers: list[bool]  # whether each parameter is written without quotes
    values: list[Values]  # of each run
    tenants: list[str]  # of each run, if policies apply

    def literals(self, run: int) -> list[str]:
        return ["null" if value is None else value if is_number else "'" + value.replace("'", "''") + "'"
                for value, is_number in zip(self.values[run], self.numbers)]

    def with_literals(self, run: int) -> str:
        literals = self.literals(run)
        return re.sub(r"\$(\d+)", lambda match: literals[int(match[1]) - 1], self.sql)


@dataclass
class Select:
    """The rows of one table that a request asks for."""
    relation: Relation
    alias: str
    joins: list[str] = field(default_factory=list)
    conditions: list[str] = field(default_factory=list)
    joined: list[tuple[Relation, str]] = field(default_factory=list)
    has_duplicates: bool = False
    rows: str = ""  # a subquery that stands for the table

    @property
    def source(self) -> str:
        where = [f"where {' and '.join(self.conditions)}"] if self.conditions else []
        return " ".join([f"from {self.rows or self.relation.name} {self.alias}", *self.joins, *where])

    @property
    def key(self) -> list[str]:
        return [f"{self.alias}.{name}" for name in self.relation.key]


@dataclass
class Step:
    """A reference, followed from the child or from the parent."""
    reference: Reference
    is_to_many: bool

    @property
    def target(self) -> Relation:
        return self.reference.child if self.is_to_many else self.reference.parent

    def columns(self, origin: str, target: str) -> tuple[str, str]:
        ends = self.reference.column.name, self.reference.key
        own, other = ends[::-1] if self.is_to_many else ends
        return f"{origin}.{own}", f"{target}.{other}"

    def condition(self, origin: str, target: str) -> str:
        return "{1} = {0}".format(*self.columns(origin, target))


def steps(relation: Relation, previous: Step | None = None) -> list[Step]:
    """Leaves out the way back, references without an index, and the siblings of a row."""
    found = [Step(r, False) for r in relation.parents if previous is None or r is not previous.reference]
    if previous is None or previous.is_to_many:
        found += [Step(r, True) for r in relation.children if r.is_indexed]
    return found


def filtered(w: Writer, relation: Relation, *counts: int) -> Select:
    """Starts a selection with one of these numbers of conditions."""
    select = Select(relation, w.alias())
    select.conditions = [any_filter(w, relation, select.alias) for _ in range(w.rng.choice(counts))]
    return select


# ---- Conditions on related tables ----

def add_join(w: Writer, select: Select, make: Callable[[Writer, Relation, str], str] = any_filter) -> None:
    """Joins a chain of one or two tables, and filters the last."""
    relation, alias, step = select.relation, select.alias, None
    for _ in range(w.rng.choice([1, 1, 2])):
        choices = [s for s in steps(relation, step) if not (s.is_to_many and select.has_duplicates)]
        if not choices:
            break
        step, origin, alias = w.rng.choice(choices), alias, w.alias()
        relation, is_outer = step.target, w.style == "Prisma" or w.rng.random() < 0.15
        select.joins.append(f"{'left' if is_outer else 'inner'} join {relation.name} {alias} "
                            f"on {step.condition(origin, alias)}")
        select.has_duplicates |= step.is_to_many
        if not select.has_duplicates:
            select.joined.append((relation, alias))
    select.conditions.append(make(w, relation, alias))


def shared_parent(outer: Select, inner: Select) -> list[str]:
    """The conditions that two rows have the same parent, such as the same owner."""
    return [f"{inner.alias}.{b.column.name} = {outer.alias}.{a.column.name}"
            for a in outer.relation.parents for b in inner.relation.parents if a.parent is b.parent]


def related(w: Writer, outer: list[Select], depth: int, previous: Step | None = None) -> str:
    """A condition that the last of the outer rows has a related row, or has none."""
    step = w.rng.choice(steps(outer[-1].relation, previous))
    goes_on = depth > 1 and bool(steps(step.target, step))
    inner = filtered(w, step.target, *((0, 0, 1) if goes_on else (1, 1, 1, 2)))
    if goes_on and w.style in ORMS and w.rng.random() < 0.3:
        onward, alias = w.rng.choice(steps(step.target, step)), w.alias()
        same = shared_parent(outer[0], Select(onward.target, alias))[:1]
        inner.joins.append(f"inner join {onward.target.name} {alias} on "
                           + " and ".join([onward.condition(inner.alias, alias), *same]))
        inner.conditions.append(any_filter(w, onward.target, alias))
    elif goes_on:
        nested = related(w, [*outer, inner], depth - 1, step)
        if w.rng.random() < 0.3:
            nested = f"({any_filter(w, step.target, inner.alias)} or {nested})"
        inner.conditions.append(nested)
    if len(outer) > 1 and w.rng.random() < 0.5:
        inner.conditions += shared_parent(outer[0], inner)[:1]
    own, other = step.columns(outer[-1].alias, inner.alias)
    negation = "not " if w.rng.random() < 0.25 else ""
    if w.style in ORMS and not negation and w.rng.random() < 0.5:
        inner.conditions += [f"{other} is not null"] if w.style == "Prisma" else []
        return f"{own} in (select {other} {inner.source})"
    inner.conditions.insert(0, f"{other} = {own}")
    return f"{negation}exists (select 1 {inner.source}{' limit 1' if w.style == 'Django' else ''})"


def is_newest(w: Writer, select: Select) -> str:
    """A condition that no later row, or no earlier one, has the same parent."""
    column = w.rng.choice([r.column.name for r in select.relation.parents if r.is_indexed])
    other, age = w.alias(), select.relation.table.order[0].name
    return (f"not exists (select 1 from {select.relation.name} {other} "
            f"where {other}.{column} = {select.alias}.{column} "
            f"and {other}.{age} {w.rng.choice('>><')} {select.alias}.{age})")


# ---- Pages and their results ----

def sort_keys(w: Writer, select: Select) -> list[str]:
    """The keys end with the table's own, so that both servers return the same page."""
    relation, alias = select.relation, select.alias
    if select.joined and not select.has_duplicates and w.rng.random() < 0.15:
        relation, alias = w.rng.choice(select.joined)
    columns = [c for c in relation.table.columns if is_scalar(c) and c.type != "bool"
               for _ in range((1 + 5 * relation.has_index_on(c.name)) * (1 + 3 * (c.type in TIMES)))]
    first = [f"{alias}.{w.rng.choice(columns).name}"] if w.rng.random() < 0.55 else []
    return list(dict.fromkeys(first + select.key))


def after_cursor(w: Writer, select: Select, keys: list[str], is_descending: bool) -> list[str]:
    """The condition of keyset pagination, if the keys allow one."""
    columns = [c for key in keys for c in select.relation.table.columns if f"{select.alias}.{c.name}" == key]
    if len(columns) < len(keys) or len(keys) > 2 or not all(c.is_required for c in columns):
        return []
    values = [w.parameter(bound_of(select.relation.sample[c.name], c.type), c.type) for c in columns]
    beyond = "<" if is_descending else ">"
    if len(keys) == 1 or w.rng.random() < 0.5:
        return [f"({', '.join(keys)}) {beyond} ({', '.join(values)})"]
    return [f"({keys[0]} {beyond} {values[0]} or ({keys[0]} = {values[0]} and {keys[1]} {beyond} {values[1]}))"]


def limit_clause(w: Writer, has_offset: bool) -> str:
    size = w.rng.choice([1, 10, 20, 20, 25, 50, 100])
    if w.style in ("Django", "Hasura", "PostGraphile"):
        return f"limit {size}" + (f" offset {size * w.rng.choice([1, 2, 10])}" if has_offset else "")
    limit = w.parameter(lambda _: str(size), "int8")
    if not has_offset and w.style in ("Rails", "Hibernate"):
        return f"limit {limit}" if w.style == "Rails" else f"fetch first {limit} rows only"
    offset = w.parameter(lambda rng: str(size * rng.choice([0, 1, 2, 10]) * has_offset), "int8")
    return f"offset {offset} rows fetch first {limit} rows only" if w.style == "Hibernate" else \
        f"limit {limit} offset {offset}"


def ordering(w: Writer, select: Select) -> tuple[str, str]:
    """Returns the clauses ORDER BY and LIMIT, and may add a cursor's condition."""
    keys, is_descending, paging = sort_keys(w, select), w.rng.random() < 0.65, w.rng.random()
    if paging < 0.2:
        select.conditions += after_cursor(w, select, keys, is_descending)
    return "order by " + ", ".join(key + " desc" * is_descending for key in keys), limit_clause(w, paging > 0.8)


def shown(select: Select, count: int) -> list[str]:
    names = [c.name for c in select.relation.table.columns if is_scalar(c)]
    return [f"{select.alias}.{name}" for name in dict.fromkeys(select.relation.key + names[:count])]


def as_response(w: Writer, rows: str) -> str:
    """Wraps a query as the style does. An ORM takes the rows as they are."""
    if w.style == "PostgREST":
        return (f"with pgrst_source as ({rows}) select count(page) as page_total, "
                "coalesce(json_agg(page), '[]') as body from (select * from pgrst_source) page")
    if w.style == "Hasura":
        return f"select coalesce(json_agg(row_to_json(root)), '[]') as root from ({rows}) root"
    return f"select to_json(nodes) from ({rows}) nodes" if w.style == "PostGraphile" else rows


def page(w: Writer, select: Select) -> str:
    """Mostly a page of rows. Otherwise their number, or whether there is any."""
    kind = w.rng.random()
    if kind < 0.08:
        return f"select count(*) {select.source}"
    if kind < 0.12:
        return f"select 1 as one {select.source} limit 1"
    order, limit = ordering(w, select)
    if select.has_duplicates and w.rng.random() < 0.5:
        return as_response(w, f"select distinct {', '.join(shown(select, 99))} {select.source} {order} {limit}")
    columns = [f"{select.alias}.*"] if w.style == "Rails" else shown(select, 8)
    columns += [f"{alias}.{relation.table.status.name} as {alias}_status" for relation, alias in select.joined]
    return as_response(w, f"select {', '.join(columns)} {select.source} {order} {limit}")


def nested_field(w: Writer, outer: Select, depth: int, previous: Step | None = None) -> str:
    """A subquery of one row and column: a related object, a list of them, or an aggregate."""
    step = w.rng.choice(steps(outer.relation, previous))
    if not step.is_to_many and step.reference.is_indexed and previous is None and w.rng.random() < 0.25:
        alias, column = w.alias(), step.reference.column.name
        return f"select count(*) from {outer.relation.name} {alias} where {alias}.{column} = {outer.alias}.{column}"
    inner = filtered(w, step.target, *((0, 0, 1) if step.is_to_many else (0,)))
    inner.conditions.insert(0, step.condition(outer.alias, inner.alias))
    if step.is_to_many and w.rng.random() < 0.4:
        maxima = [f"max({inner.alias}.{c.name})" for c in step.target.table.columns
                  if c.type in (*NUMBERS, *TIMES) and not c.is_array]
        return f"select {w.rng.choice(['count(*)', w.rng.choice(maxima or ['count(*)'])])} {inner.source}"
    columns = shown(inner, 4)
    if depth > 1 and steps(step.target, step):
        columns.append(attached(w, inner, nested_field(w, inner, depth - 1, step)))
    rows, to_json = f"select {', '.join(columns)} {inner.source}", "to_jsonb" if w.style == "Prisma" else "row_to_json"
    if not step.is_to_many:
        return f"select {to_json}(node) from ({rows}{' limit 1' * (w.style != 'PostGraphile')}) node"
    order = ", ".join(f"{key} desc" for key in sort_keys(w, inner))
    return (f"select coalesce(json_agg({to_json}(node)), '[]') "
            f"from ({rows} order by {order} limit {w.rng.choice([1, 3, 10])}) node")


def attached(w: Writer, select: Select, subquery: str) -> str:
    """Returns an output column with the subquery's value, which most styles get by a lateral join."""
    alias = w.alias()
    if w.style in ("PostGraphile", "Django"):
        return f"({subquery}) as {alias}"
    select.joins.append(f"left join lateral ({subquery}) {alias} (data) on true")
    return f"{alias}.data as {alias}"


def page_with_fields(w: Writer, select: Select) -> str:
    """Hasura cuts the page before it attaches the fields. The others leave that to the planner."""
    order, limit = ordering(w, select)
    if w.style == "Hasura":
        rows = f"(select {select.alias}.* {select.source} {order} {limit})"
        select, limit = Select(select.relation, select.alias, rows=rows), ""
    fields = [attached(w, select, nested_field(w, select, w.rng.choice([1, 1, 2])))
              for _ in range(w.rng.choice([1, 2]))]
    return as_response(w, f"select {', '.join(shown(select, 4) + fields)} {select.source} {order} {limit}".rstrip())


# ---- The families ----

def pages_of_joins(w: Writer, relation: Relation) -> str:
    select = filtered(w, relation, 0, 0, 1)
    for _ in range(w.rng.choice([1, 1, 1, 2])):
        add_join(w, select)
    return page(w, select)


def optional_filters(w: Writer, relation: Relation) -> str:
    select = filtered(w, relation, 0, 0, 1)
    select.conditions += [optional_filter(w, relation, select.alias) for _ in range(w.rng.choice([1, 2, 3]))]
    if w.rng.random() < 0.3:
        add_join(w, select, optional_filter)
    return page(w, select)


def nested_exists(w: Writer, relation: Relation) -> str:
    select = filtered(w, relation, 0, 1, 1)
    if any(r.is_indexed for r in relation.parents) and w.rng.random() < 0.1:
        select.conditions.append(is_newest(w, select))
    else:
        condition = related(w, [select], w.rng.choice([1, 2, 2, 3]))
        is_alternative = w.rng.random() < 0.15
        select.conditions.append(f"({any_filter(w, relation, select.alias)} or {condition})"
                                 if is_alternative else condition)
    return page(w, select)


def lateral_fields(w: Writer, relation: Relation) -> str:
    return page_with_fields(w, filtered(w, relation, 0, 1, 1))


def any_request(w: Writer, select: Select) -> str:
    """Completes a selection in the way of any other family."""
    kind = w.rng.random()
    if kind < 0.15:
        return page_with_fields(w, select)
    if kind < 0.4:
        add_join(w, select)
    elif kind < 0.5:
        select.conditions.append(related(w, [select], 1))
    return page(w, select)


def under_policies(w: Writer, relation: Relation) -> str:
    return any_request(w, filtered(w, relation, 0, 1, 1))


def over_partitions(w: Writer, relation: Relation) -> str:
    """Pages of a partitioned table, or the newest of its rows for each parent."""
    indexed = [r for r in relation.parents if r.is_indexed]
    if indexed and w.rng.random() < 0.25:
        step = Step(w.rng.choice(indexed), True)
        select, inner = filtered(w, step.reference.parent, 0, 1), filtered(w, relation, 0, 0, 1)
        inner.conditions.insert(0, step.condition(select.alias, inner.alias))
        age = f"{inner.alias}.{relation.table.order[0].name}"
        newest = attached(w, select, f"select {age} {inner.source} order by {age} desc limit 1")
        order, limit = ordering(w, select)
        return as_response(w, f"select {', '.join(shown(select, 4))}, {newest} {select.source} {order} {limit}")
    select = filtered(w, relation, 0, 1)
    if w.rng.random() < 0.7:
        make = w.rng.choice([between, inequality])
        select.conditions.append(make(w, relation, select.alias, relation.table.order[0]))
    return any_request(w, select)


@dataclass
class Family:
    name: str
    weight: int
    styles: tuple[str, ...]
    write: Callable[[Writer, Relation], str]
    suits: Callable[[Schema, Relation], bool] = lambda *_: True


def family_of_filter(name: str, weight: int, make: Filter) -> Family:
    def write(w: Writer, relation: Relation) -> str:
        select = filtered(w, relation, 0)
        select.conditions.append(make(w, relation, select.alias, w.rng.choice(columns_for(relation, make))))
        if w.rng.random() < 0.4:
            select.conditions.append(equality(w, relation, select.alias, w.rng.choice(columns_for(relation, equality))))
        return any_request(w, select)
    return Family(name, weight, ORMS + SERVERS, write, lambda _, relation: bool(columns_for(relation, make)))


FAMILIES = [
    Family("joins", 9, ORMS, pages_of_joins),
    Family("optional", 4, ("Hibernate", "Rails", "PostgREST"), optional_filters),
    Family("exists", 7, ORMS + SERVERS, nested_exists),
    Family("policies", 4, SERVERS, under_policies, lambda schema, relation: bool(policy(schema, relation))),
    Family("lateral", 6, (*SERVERS, "Prisma", "Django"), lateral_fields),
    Family("partitions", 3, ORMS + SERVERS, over_partitions, lambda _, relation: relation.is_partitioned),
    family_of_filter("jsonb", 2, in_document),
    family_of_filter("arrays", 2, in_array),
    family_of_filter("ranges", 2, in_range),
    family_of_filter("search", 1, text_search),
]


def family_of(number: int) -> Family:
    turns = [family for family in FAMILIES for _ in range(family.weight)]
    return turns[number % len(turns)]


def generate(schemas: list[Schema], seed: int, number: int) -> Query:
    """A third of the queries have the same values in all runs. The others draw them anew for each."""
    rng, family = random.Random(f"{seed}.{number}"), family_of(number)
    tables = [(s, r) for s in schemas for r in s.relations.values() if r.rows >= ROOT_ROWS_MIN and steps(r)]
    schema, relation = next(table for table in rng.sample(tables, len(tables)) if family.suits(*table))
    w = Writer(rng, rng.choice(family.styles))
    sql = family.write(w, relation)
    values = [[p.draw(rng) for p in w.parameters] for _ in range(RUNS)]
    tenants = []
    if family.write is under_policies:
        owners = [v for r in schema.tenant.children for v in r.child.sample[r.column.name]]
        tenants = [some_of(owners)(rng) for _ in range(RUNS)]
    if rng.random() < 1 / 3:
        values, tenants = values[:1] * RUNS, tenants[:1] * RUNS
    return Query(number, family.name, w.style, schema.application.name, sql, [p.is_number for p in w.parameters],
                 values, tenants)
