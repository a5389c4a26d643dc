"""Loads a schema, reads its tables from PostgreSQL's catalog, and chooses the columns that the statements use."""
import json
import pathlib
import re
import subprocess
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

from harness.systems import BIN, System
from pgwire import Connection

TEXTS = ("text", "varchar", "bpchar", "citext")
TIMES = ("timestamp", "timestamptz")
# The types that can have a value for each row, the most usual keys first.
KEY_TYPES = ("int8", "int4", "uuid", *TEXTS, "bytea", *TIMES, "uuidrange", "numeric", "inet", "jsonb", "date", "int2")

# Generated rows satisfy neither checks nor foreign keys. An application creates its partitions while it runs.
PREPARATION = """
    select format('alter table %s drop constraint %I', conrelid::regclass, conname) from pg_constraint
    where contype = 'c' and conrelid >= 16384 and coninhcount = 0
    union all
    select format('create table %s.%I partition of %s %s', relnamespace::regnamespace, 'all_' || relname, oid::regclass,
                  case partstrat when 'h' then 'for values with (modulus 1, remainder 0)' else 'default' end)
    from pg_class join pg_partitioned_table on partrelid = oid where not relhassubclass
    union all
    select 'truncate ' || string_agg(oid::regclass::text, ', ') from pg_class
    where relkind in ('r', 'p') and oid >= 16384"""

TABLES = """
    select json_build_array(c.oid::regclass,
        (select json_agg(json_build_array(
                    quote_ident(attname), coalesce(e.typname, b.typname), e.oid is not null, atttypmod, attnotnull,
                    array(select enumlabel from pg_enum where enumtypid in (b.oid, e.oid) order by enumsortorder))
                    order by attnum)
         from pg_attribute join pg_type t on t.oid = atttypid
              join pg_type b on b.oid = coalesce(nullif(t.typbasetype, 0), t.oid)
              left join pg_type e on e.oid = b.typelem
         where attrelid = c.oid and attnum > 0 and attgenerated = ''),
        array(select json_build_array(
                  indisunique or indisexclusion, indpred is null and indexprs is null,
                  array(select pg_get_indexdef(indexrelid, n, true) from generate_series(1, indnkeyatts) n))
              from pg_index where indrelid = c.oid order by indisprimary desc, indnkeyatts, indexrelid))
    from pg_class c where relkind in ('r', 'p') and not relispartition and c.oid >= 16384 order by relname"""


@dataclass
class Column:
    name: str  # quoted for SQL
    type: str  # of an array's elements, and of a domain's base
    is_array: bool
    modifier: int
    is_required: bool
    labels: list[str]  # of an enum
    is_indexed: bool = False
    is_distinct: bool = False

    def is_named(self, pattern: str) -> bool:
        return re.search(pattern, self.name.strip('"'), re.I) is not None


@dataclass
class Table:
    schema: str
    name: str  # quoted for SQL
    columns: list[Column]
    key: list[Column]

    @property
    def title(self) -> str:
        return f"{self.schema}.{self.name.rpartition('.')[2]}".replace('"', "")

    @property
    def status(self) -> Column:
        """The column that is most like a status."""
        return max(self.columns, key=lambda c: (
            c not in self.key, not c.is_distinct, c.type not in ("json", "jsonb", "bytea") and not c.is_array,
            c.is_named("(status|state)$"), bool(c.labels), c.type == "bool", c.is_named("updated"), c.type in TIMES))

    @property
    def order(self) -> list[Column]:
        """A list shows the newest rows first."""
        times = [c for c in self.columns if c.type in TIMES and not c.is_array]
        return sorted(times, key=lambda c: (not c.is_named("creat|insert"), not c.is_required))[:1] + self.key


def best_key(columns: Iterable[Column]) -> list[Column]:
    """The column that can best tell rows apart, if any can."""
    able = [c for c in columns if c.type in KEY_TYPES and not c.is_array]
    return sorted(reversed(able), key=lambda c: (
        not c.is_distinct, not c.is_indexed, c.is_named("tenant|shard|^nid$"), KEY_TYPES.index(c.type)))[:1]


def table_of(schema: str, name: str, attributes: list[Any], indexes: list[Any]) -> Table:
    columns = [Column(*a) for a in attributes]
    key: list[Column] = []
    for is_unique, is_plain, expressions in indexes:
        words = re.findall(r'"[^"]+"|\w+', " ".join(expressions))
        used = [c for c in columns if c.name in words]
        for c in used:
            c.is_indexed = True
        for c in best_key(used) if is_unique else ():
            c.is_distinct = True
        if is_unique and is_plain and not key:
            key = used
    key = key or best_key(columns)
    for c in best_key(key):
        c.is_distinct = True
    for c in key:
        c.is_required = True
    return Table(schema, name, columns, key)


def read_tables(peer: Connection, schema: str) -> list[Table]:
    return [table_of(schema, *json.loads(row[0])) for row in peer.query(TABLES)[0].rows]


def preparation(peer: Connection) -> list[str]:
    """The statements after which the tables are empty and take generated rows."""
    return [row[0].decode() for row in peer.query(PREPARATION)[0].rows]


def load_schema(db: System, database: str, path: pathlib.Path) -> set[str]:
    """Returns the errors."""
    script = subprocess.check_output(["zstd", "-dc", path]) if path.suffix == ".zst" else path.read_bytes()
    db.do(f'create database "{database}"')
    done = subprocess.run([BIN + "psql", "-Xq", "-h", db.host, "-p", str(db.port), "-U", "postgres", database],
                          input=script, capture_output=True, check=True)
    return set(re.findall(r"ERROR: +(.*)", done.stderr.decode()))
