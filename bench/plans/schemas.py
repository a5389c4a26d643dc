"""The applications whose tables are queried, and what PostgreSQL's catalog and rows say about those tables."""
import functools
import json
import pathlib
import re
from dataclasses import dataclass, field

from pgwire import Connection
from schema_tables import Column, Table, read_tables

HERE = pathlib.Path(__file__).resolve().parent
CORPUS = HERE.parents[2] / "shared/corpus/schemas"
SAMPLE_ROWS = 600
EDGE_ROWS = 10  # The sample also has so many of the oldest and of the newest rows.


@dataclass
class Application:
    name: str
    path: pathlib.Path
    tenant: str  # the table whose key the policies compare with
    rows: dict[str, int]  # A table comes after those that it refers to. Other tables stay empty.
    is_frozen: bool = False


APPLICATIONS = [
    Application("tracker", HERE / "own/tracker.sql", "person", {
        "account": 300, "person": 8000, "team": 1500, "membership": 20_000, "project": 10_000, "task": 80_000,
        "label": 400, "task_label": 100_000, "remark": 60_000, "hook": 15_000, "activity": 60_000}),
    Application("lodging", HERE / "own/lodging.sql", "guest", {
        "host": 4000, "room": 15_000, "guest": 20_000, "booking": 100_000, "rate": 50_000, "sensor": 400,
        "reading": 80_000}),
    Application("danbooru", CORPUS / "danbooru.sql.zst", "users", {
        "users": 5000, "posts": 25_000, "favorites": 100_000, "post_votes": 50_000, "comments": 20_000,
        "comment_votes": 30_000, "forum_topics": 1000, "forum_posts": 10_000}),
    Application("crates", CORPUS / "crates-io.sql", "users", {
        "users": 5000, "crates": 8000, "versions": 30_000, "dependencies": 100_000, "keywords": 1000,
        "crates_keywords": 25_000, "follows": 20_000, "version_downloads": 100_000}, is_frozen=True),
    Application("miniflux", CORPUS / "miniflux.sql", "users", {
        "users": 200, "categories": 1000, "feeds": 4000, "entries": 50_000, "enclosures": 15_000}),
    Application("pagila", CORPUS / "pagila.sql", "customer", {
        "country": 100, "city": 600, "address": 10_000, "customer": 10_000, "actor": 2000, "film": 5000,
        "film_actor": 30_000, "category": 16, "film_category": 8000, "inventory": 20_000, "rental": 80_000,
        "payment": 80_000}, is_frozen=True),
    Application("kratos", CORPUS / "kratos.sql", "identities", {
        "networks": 20, "identities": 15_000, "identity_verifiable_addresses": 15_000, "sessions": 40_000,
        "session_devices": 40_000}),
]

PARTITIONED = "select partrelid::regclass from pg_partitioned_table"

FOREIGN_KEYS = """
    select distinct coalesce(pg_partition_root(conrelid), conrelid)::regclass::text, quote_ident(a.attname),
           confrelid::regclass::text, quote_ident(b.attname)
    from pg_constraint join pg_attribute a on (a.attrelid, a.attnum) = (conrelid, conkey[1])
         join pg_attribute b on (b.attrelid, b.attnum) = (confrelid, confkey[1])
    where contype = 'f' and cardinality(conkey) = 1 and conrelid <> confrelid order by 1, 2, 3"""

INDEXES = """
    select json_build_array(indrelid::regclass, amname, indisunique, indpred is not null,
               array(select pg_get_indexdef(indexrelid, n, true) from generate_series(1, indnkeyatts) n),
               (select format_type(atttypid, null) from pg_attribute where attrelid = indexrelid and attnum = 1))
    from pg_index join pg_class c on c.oid = indexrelid join pg_am m on m.oid = relam
    where indrelid >= 16384 order by relname"""


@dataclass
class Index:
    method: str
    is_unique: bool
    is_partial: bool
    keys: list[str]  # columns and expressions
    first_type: str


@dataclass(eq=False)
class Reference:
    """A foreign key of one column."""
    child: "Relation"
    column: Column
    parent: "Relation"
    key: str

    @property
    def is_indexed(self) -> bool:
        return self.child.has_index_on(self.column.name)


@dataclass(eq=False)
class Relation:
    table: Table
    rows: int
    peer: Connection
    is_partitioned: bool
    indexes: list[Index] = field(default_factory=list)
    parents: list[Reference] = field(default_factory=list)
    children: list[Reference] = field(default_factory=list)

    @property
    def name(self) -> str:
        return self.table.name

    @property
    def key(self) -> list[str]:
        return [c.name for c in self.table.key]

    @property
    def expressions(self) -> list[Index]:
        """The B+tree indexes that begin with an expression."""
        names = {c.name for c in self.table.columns}
        return [i for i in self.indexes if i.method == "btree" and "(" in i.keys[0] and i.keys[0] not in names]

    def has_index_on(self, column: str) -> bool:
        return any(i.keys[0] == column and i.method == "btree" and not i.is_partial for i in self.indexes)

    def qualified(self, expression: str, alias: str) -> str:
        names = {c.name for c in self.table.columns}
        return re.sub(r"""'[^']*'|::\w+|"[^"]+"|\w+\(?""", lambda m: f"{alias}.{m[0]}" if m[0] in names else m[0],
                      expression)

    @functools.cached_property
    def sample(self) -> dict[str, list[str]]:
        """Values of each column and indexed expression, from old rows to new ones and without NULLs."""
        expressions = [c.name for c in self.table.columns] + [i.keys[0] for i in self.expressions]
        order = ", ".join(c.name for c in self.table.order)
        key = ", ".join(self.key)
        rows = self.peer.query(f"""
            select {", ".join(expressions)} from {self.name} where ({key}) in (
                select {key} from (select {key}, row_number() over (order by {order}) n, count(*) over () total
                                   from {self.name}) numbered
                where n % (total / {SAMPLE_ROWS} + 1) = 0 or n <= {EDGE_ROWS} or n > total - {EDGE_ROWS})
            order by {order}""")[0].rows
        return {e: [v.decode() for v in values if v is not None] for e, values in zip(expressions, zip(*rows))}


@dataclass
class Schema:
    application: Application
    relations: dict[str, Relation]

    @property
    def tenant(self) -> Relation:
        return self.relations[self.application.tenant]


def present_applications() -> list[Application]:
    return [a for a in APPLICATIONS if a.path.exists()]


def read_schema(peer: Connection, application: Application) -> Schema:
    tables = {t.name: t for t in read_tables(peer, application.name)}
    partitioned = {row[0].decode() for row in peer.query(PARTITIONED)[0].rows}
    relations = {name: Relation(tables[name], rows, peer, name in partitioned)
                 for name, rows in application.rows.items()}
    for row in peer.query(INDEXES)[0].rows:
        name, *index = json.loads(row[0])
        if name in relations:
            relations[name].indexes.append(Index(*index))
    for row in peer.query(FOREIGN_KEYS)[0].rows:
        child, column, parent, key = (value.decode() for value in row)
        if child in relations and parent in relations:
            [referring] = [c for c in tables[child].columns if c.name == column]
            reference = Reference(relations[child], referring, relations[parent], key)
            reference.child.parents.append(reference)
            reference.parent.children.append(reference)
    return Schema(application, relations)
