"""Definitions in several groups: equal catalogs, checks and rewrites of rows, conversions, and refusals.

    tests/wire/test_shard_definitions.py PROGRAM
"""
import os
import pathlib
import shutil
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "tests"), str(ROOT / "tests/unit/build")]
import tap  # noqa: E402
from answers import expect, fails, rows  # noqa: E402
from pgwire import Connection, PgError  # noqa: E402
from server import Server  # noqa: E402
from shards import Shards  # noqa: E402

PROGRAM = os.path.abspath(sys.argv[1])
OWN_TO_EACH_GROUP = {"pg_statistic", "pg_statistic_ext_data", "pg_largeobject", "pg_largeobject_metadata"}


def refused(c: Connection, query: str, words: str) -> None:
    try:
        c.query(query)
    except PgError as e:
        assert e.sqlstate == "0A000" and words in e.fields["M"] and e.fields.get("H"), (query, e.fields)
        return
    raise AssertionError(f"no error: {query}")


def catalogs(c: Connection) -> dict[str, set[str]]:
    """Without statistics, and without the rows that no statement changes."""
    tables = rows(c, "select relname from pg_class where relnamespace = 11 and relkind = 'r'")
    first = {"pg_attribute": "attrelid", "pg_proc": "oid", "pg_type": "oid", "pg_description": "objoid",
             "pg_depend": "objid", "pg_operator": "oid", "pg_collation": "oid", "pg_amop": "oid", "pg_class": "oid"}
    return {table: set(rows(c, f"select to_jsonb(t) - '{{relpages, reltuples}}'::text[] from {table} t "
                               f"where {first.get(table, 'tableoid')} >= {16384 if table in first else 0}"))
            for table in tables if table not in OWN_TO_EACH_GROUP}


def catalogs_of_all_groups(server: Shards, database: str) -> list[dict[str, set[str]]]:
    """Of a server that has stopped. A group's directory opens as a single server."""
    found = []
    for data in [server.data, *sorted(pathlib.Path(server.data, "groups").iterdir())]:
        with tempfile.TemporaryDirectory() as folder:
            shutil.copytree(data, os.path.join(folder, "data"), ignore=shutil.ignore_patterns("groups"))
            with Server(PROGRAM, "--set", "buffer_pool_size=16MB", data=folder) as alone:
                found.append(catalogs(alone.connect(database=database)))
    return found


def assert_equal_catalogs(server: Shards, database: str = "postgres") -> None:
    home, *others = catalogs_of_all_groups(server, database)
    assert len(others) == server.groups - 1
    for other in others:
        differences = {table: home[table] ^ other[table] for table in home if home[table] != other[table]}
        assert not differences, differences


def all_kinds_of_definitions_run() -> None:
    c = SERVER.connect()
    for line in (ROOT / "tests/wire/shard_definitions.sql").read_text(encoding="utf-8").splitlines():
        try:
            c.query(line)
        except PgError as e:
            raise AssertionError((line, e.fields)) from e
    expect(c, "table public.fired", "ALTER TABLE")
    expect(c, "select tableowner from pg_tables where tablename = 'by_definer'", "owner")
    refused(c, "create table from_temporary (like scratch)", "temporary and permanent")
    refused(c, "create temp table child () inherits (kept)", "temporary and permanent")
    refused(c, "create table of_temporary (s scratch)", "temporary and permanent")
    notices: list[dict[str, str]] = []
    c.on_notice = notices.append
    c.query("drop table if exists absent, kept")
    assert len(notices) == 1, notices
    c.close()


def without_one_group_nothing_is_defined() -> None:
    SERVER.restart(down=[3])
    c = SERVER.connect()
    fails(c, "create table public.nowhere (k int)", "08001")
    expect(c, "create temp table here (k int); select to_regclass('public.nowhere')", "")


def all_groups_have_the_same_catalogs() -> None:
    assert SERVER.stop() == 0
    assert_equal_catalogs(SERVER)


if __name__ == "__main__":
    with Shards(PROGRAM) as SERVER:
        tap.run(all_kinds_of_definitions_run, without_one_group_nothing_is_defined, all_groups_have_the_same_catalogs)
