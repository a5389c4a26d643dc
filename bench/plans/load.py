"""Creates and fills the applications' databases, and gives their tables policies for row-level security."""
import random
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from itertools import repeat

from harness.systems import System
from pgwire import Connection
from plans.rows import Columns, fill
from plans.schemas import Application, Reference, Relation, Schema, read_schema
from schema_tables import load_schema, preparation

ROLE, TENANT_SETTING = "visitor", "app.tenant"
ROWS_MIN = 10


def path_to_tenant(schema: Schema, relation: Relation) -> list[Reference]:
    """The one or two references that lead to the tenant, or none."""
    paths = [[first] for first in relation.parents]
    paths += [[first, second] for first in relation.parents for second in first.parent.parents]
    return next((path for path in paths if path[-1].parent is schema.tenant), [])


def policy(schema: Schema, relation: Relation) -> str:
    """A row is visible to its owner, to its parent's owner, or to the members of its parent. Others have no policy."""
    rng = random.Random(relation.table.title)
    tenant = f"current_setting('{TENANT_SETTING}')::{schema.tenant.table.key[0].type}"
    tenant = rng.choice([tenant, f"(select {tenant})"])
    flags = [f"{c.name} or " for c in relation.table.columns if c.type == "bool"]
    public = rng.choice(["", *flags[:1]])
    path = path_to_tenant(schema, relation)
    if len(path) == 1:
        return f"{public}{path[0].column.name} = {tenant}"
    links = [(up, up.parent.name, up.key, path[1]) for up in path[:1]]
    links += [(up, down.child.name, down.column.name, owner) for up in relation.parents for down in up.parent.children
              for owner in down.child.parents if owner.parent is schema.tenant and down.child is not relation
              and owner is not down and down.is_indexed]
    if not links or relation is schema.tenant:
        return ""
    up, table, column, owner = links[0]
    source, own = f"from {table} p where p.{owner.column.name} = {tenant}", f"{relation.name}.{up.column.name}"
    return public + rng.choice([f"exists (select {source} and p.{column} = {own})",
                                f"{own} in (select p.{column} {source})"])


def security(schema: Schema) -> Iterator[str]:
    yield f"grant select on all tables in schema public to {ROLE}"
    for relation in schema.relations.values():
        if condition := policy(schema, relation):
            yield f"alter table {relation.name} enable row level security"
            yield f"create policy visible on {relation.name} using ({condition})"


def load_application(systems: list[System], application: Application, scale: float) -> None:
    """The catalog is read from the last server."""
    with ThreadPoolExecutor() as threads:
        list(threads.map(load_schema, systems, repeat(application.name), repeat(application.path)))
        sessions = [db.connect(application.name) for db in systems]

        def run(sql: str, data: bytes | None = None) -> None:
            list(threads.map(Connection.query, sessions, repeat(sql), repeat(data)))

        for sql in ["set session_replication_role = replica", *preparation(sessions[-1])]:
            run(sql)
        schema = read_schema(sessions[-1], application)
        filled: dict[str, Columns] = {}
        for relation in schema.relations.values():
            relation.rows = max(ROWS_MIN, int(relation.rows * scale))
            run(f"copy {relation.name} ({', '.join(c.name for c in relation.table.columns)}) from stdin",
                fill(relation, filled))
        for sql in [*security(schema), f"vacuum (analyze, freeze {application.is_frozen})"]:
            run(sql)
    for session in sessions:
        session.close()


def load(systems: list[System], applications: list[Application], scale: float) -> None:
    for db in systems:
        db.do(f"create role {ROLE}")
    for application in applications:
        load_application(systems, application, scale)
