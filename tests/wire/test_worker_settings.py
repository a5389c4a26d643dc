"""Background workers do their work whatever ALTER DATABASE, ALTER ROLE and ALTER SYSTEM have set.

    tests/wire/test_worker_settings.py PROGRAM
"""
import contextlib
import sys

import tap
from answers import expect, one, rows, wait_until
from pgwire import Connection
from shards import Shards

# For each setting: the value that is stored, and the one with which the test itself connects.
SETTINGS = {
    "statement_timeout": ("1", "0"), "lock_timeout": ("1", "0"), "transaction_timeout": ("1", "0"),
    "idle_in_transaction_session_timeout": ("1", "0"), "idle_session_timeout": ("1", "0"),
    "default_transaction_read_only": ("on", "off"), "default_transaction_isolation": ("serializable", "read committed"),
    "DateStyle": ("German", "ISO"), "search_path": ("elsewhere", "public"), "row_security": ("off", "on"),
    "cluster_single_group": ("on", "off"), "restrict_nonsystem_relation_kind": ("view", "")}


class Hostile(Shards):
    def connect(self, user: str = "postgres", database: str = "postgres", **more: str) -> Connection:
        usual = {name: value for name, (_, value) in SETTINGS.items()}
        c: Connection = super().connect(user, database, role="none", **usual, **more)
        return c


def becomes(query: str, *wanted: str) -> None:
    with contextlib.closing(connect()) as c:
        wait_until(lambda: rows(c, query) == list(wanted), query)


def prepare() -> None:
    """Ann's sessions are a client's, so she gets the usual settings."""
    c = connect()
    c.query("create role nobody; create role ann login replication; grant all on schema public to ann;"
            "create extension pg_cron; grant usage on schema cron to ann;"
            "create table spread (k int primary key) with (distributed_by = 'k');"
            "insert into spread select generate_series(1, 50);"
            "create table copied with (reference) as select date '2024-02-01' d; create temp table leftover ()")
    for name, (stored, usual) in SETTINGS.items():
        c.query(f"alter role ann set {name} = '{usual}'")
        for target in "system", "database postgres", "role postgres":
            c.query(f"alter {target} set {name} = '{stored}'")
    c.query("alter role postgres set role = nobody")
    server.groups = 2
    server.restart(kill=True)


def temporary_tables_are_swept() -> None:
    becomes("select count(*) from pg_class where relname = 'leftover'", "0")


def a_group_is_seeded_and_gets_shards() -> None:
    becomes("select count(distinct group_id) from rustdb_shards", "2")
    expect(connect(), "select count(*) from spread, copied where d + k > '2024-02-01'", "50")


def tables_are_analyzed() -> None:
    connect().query("create table filled (k int); insert into filled select generate_series(1, 500)")
    becomes("select count(*) from pg_stats where tablename = 'filled'", "1")


def a_projection_runs_as_its_owner() -> None:
    with contextlib.closing(connect(user="ann")) as c:
        c.query("create table source (k int primary key);"
                "create function who(int) returns text immutable language plpgsql as 'begin return current_user; end';"
                "create materialized view projected with (incremental) as select k, who(k) from source")
        c.query("insert into source values (1)")
    becomes("select who from projected", "ann")


def a_job_runs_with_its_owners_settings() -> None:
    with contextlib.closing(connect(user="ann")) as c:
        c.query("alter role ann set timezone = 'Asia/Tokyo'; create table ran (who text)")
        job = one(c, "select cron.schedule('1 second', "
                     "$$insert into ran select current_user || ' ' || current_setting('timezone')$$)")
        becomes("select distinct who from ran", "ann Asia/Tokyo")
        becomes("select distinct status from cron.job_run_details where status = 'succeeded'", "succeeded")
        c.query(f"select cron.unschedule({job})")


def a_slot_exports_its_snapshot() -> None:
    with contextlib.closing(connect()) as c, contextlib.closing(connect(replication="database")) as sender:
        created = sender.query("CREATE_REPLICATION_SLOT s TEMPORARY LOGICAL pgoutput (SNAPSHOT 'export')")
        c.query("insert into spread values (51); select pg_sleep(0.05)")
        c.query(f"begin isolation level repeatable read; set transaction snapshot '{created[0].rows[0][2].decode()}'")
        expect(c, "select count(*) from spread", "50")


def a_subscription_applies_changes() -> None:
    table = "create table dates (d date primary key)"
    with Shards(sys.argv[1], groups=1) as publisher, contextlib.closing(connect()) as c:
        publisher.connect().query(f"{table}; insert into dates values ('2024-02-01');"
                                  "create publication p for table dates")
        c.query(table)
        c.query(f"create subscription s connection 'host={publisher.host} port={publisher.port} user=postgres "
                "dbname=postgres' publication p")
        becomes("table dates", "2024-02-01")
        publisher.connect().query("update dates set d = '2024-03-04'")
        becomes("table dates", "2024-03-04")
        c.query("drop subscription s")


def a_scheduled_backup_is_taken() -> None:
    with contextlib.closing(connect()) as c:
        for setting in f"backup_directory='{server.folder}/b'", "backup_check=off", "backup_schedule='0 0 29 2 *'":
            c.query(f"alter system set {setting}")
        c.query("select pg_reload_conf()")
    becomes("select count(*) from rustdb_backups where state = 'done'", "1")


with Hostile(sys.argv[1], "--set", "autovacuum_naptime=1", groups=1) as server:
    connect = server.connect
    prepare()
    tap.run(temporary_tables_are_swept, a_group_is_seeded_and_gets_shards, tables_are_analyzed,
            a_projection_runs_as_its_owner, a_job_runs_with_its_owners_settings, a_slot_exports_its_snapshot,
            a_subscription_applies_changes, a_scheduled_backup_is_taken)
