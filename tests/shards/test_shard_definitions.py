"""Definitions in several groups: equal catalogs, checks and rewrites of rows, conversions, and refusals.

    tests/shards/test_shard_definitions.py PROGRAM
"""
import concurrent.futures
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

import tap
from answers import expect, fails, one, rows, start_blocked
from pgwire import Connection, PgError
from server import Server
from shards import Shards

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROGRAM = os.path.abspath(sys.argv[1])
OWN_TO_EACH_GROUP = {"pg_statistic", "pg_statistic_ext_data", "pg_largeobject", "pg_largeobject_metadata"}


def fresh(schema: str) -> Connection:
    c = SERVER.connect()
    c.query(f"create schema {schema}; set search_path = {schema}")
    return c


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
    return {table: set(rows(c, f"select to_jsonb(t) - '{{relpages, relallvisible, reltuples}}'::text[] from {table} t "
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
    for line in (ROOT / "tests/shards/shard_definitions.sql").read_text(encoding="utf-8").splitlines():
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


def key_in(c: Connection, table: str, group: int) -> str:
    """The least positive key whose shard that group owns."""
    return one(c, f"select min(k) from generate_series(1, 100) k, rustdb_shards where table_name = '{table}'::regclass "
                  f"and group_id = {group} and shard = rustdb_shard_of('{table}', k)")


def not_null_has_its_name_in_all_groups() -> None:
    c = fresh("required")
    c.query("""set postgres_version = 18; create table t (k int not null, n int) with (distributed_by = 'k');
               insert into t select generate_series(1, 20)""")
    c.query("alter table t add not null n not valid, add twice int generated always as (2 * k)")
    fails(c, f"insert into t values ({key_in(c, 't', 2)})", "23502")
    fails(c, "alter table t validate constraint t_n_not_null", "23502")
    c.query("update t set n = twice; alter table t validate constraint t_n_not_null; alter table t rename to u")
    c.query("alter table u drop constraint t_n_not_null, validate constraint t_k_not_null")
    expect(c, "insert into u select generate_series(1, 20); select sum(n) from u", "420")


def an_event_trigger_hears_of_a_renamed_key() -> None:
    c = fresh("renamed")
    expect(c, """begin; create table t (k int) with (distributed_by = 'k'); create table heard (what text);
        create function hear() returns event_trigger language plpgsql
            as 'begin insert into heard select object_identity from pg_event_trigger_ddl_commands(); end';
        create event trigger hear on ddl_command_end execute function hear();
        alter table t rename k to j; table heard""", "renamed.t.j")
    c.query("rollback")


def each_group_checks_its_own_rows() -> None:
    c = fresh("checks")
    c.query("create table p (k int primary key) with (distributed_by = k); create domain small as int; "
            "create table t (k int, v small) with (distributed_by = k); "
            "insert into p select generate_series(1, 100); insert into t select k, k from p")
    for group in 1, 2, 3:
        k = key_in(c, "t", group)
        for statement, sqlstate in ((f"alter table t add check (v <> {k})", "23514"),
                                    (f"alter domain small add check (value <> {k})", "23514"),
                                    (f"alter table t alter v type int using 1 / (v - {k})", "22012"),
                                    (f"insert into t values ({k}); alter table t alter v set not null", "23502"),
                                    (f"insert into t values ({k}); alter table t add unique (k)", "23505"),
                                    (f"delete from p where k = {k}; alter table t add foreign key (k) references p",
                                     "23503")):
            fails(c, statement, sqlstate)
    expect(c, "select count(*) from pg_constraint where conrelid = 't'::regclass", "0")
    k = key_in(c, "t", 3)
    c.query(f"insert into t values ({k})")
    fails(c, "create unique index concurrently once on t (k)", "23505")
    expect(c, "select indisvalid, indisready from pg_index where indexrelid = 'once'::regclass", "f|f")
    c.query(f"insert into t values ({k}); delete from t where v is null")
    c.query("reindex index concurrently once")
    fails(c, f"insert into t values ({k})", "23505")


def rewrites_keep_all_rows() -> None:
    c = fresh("rewrites")
    c.query("create table t (k int primary key, v int) with (distributed_by = k); "
            "create table r (n int) with (reference); "
            "insert into t select i, i from generate_series(1, 100) i; insert into r values (1)")
    c.query("alter table t add s serial, "
            "add i int generated always as identity (start 1000 increment -2 maxvalue 1000), "
            "add u uuid default gen_random_uuid(), add pid int default pg_backend_pid(), alter v type text using v * 2")
    c.query("cluster t using t_pkey")
    expect(c, "select count(distinct s), max(s), count(distinct i), min(i), count(distinct u), count(distinct pid), "
              "sum(v::int) from t", "100|100|100|802|100|1|10100")
    expect(c, "insert into t (k) values (0) returning s, i", "101|800")
    refused(c, "alter table r alter n type float8 using random()", "volatile values")
    refused(c, "alter table r alter n type bigint using n + txid_current()", "not parallel safe")
    c.query("create domain positive as bigint check (value > 0); create domain stamp as bigint default txid_current()")
    c.query("alter table r add p positive default pg_backend_pid(), add x stamp")
    c.query("alter table r add writer bigint default txid_current(), add day date; "
            "alter table r alter day type timestamptz using now()")
    c.query("alter table r add made timestamptz default now(), alter n type text using n + 1")
    expect(c, "select count(*), count(distinct r) from t join r on t.k + r.n::int > 0", "101|1")
    c.query("create table log (n bigint); create function count_rows() returns trigger language plpgsql as "
            "$$ declare n bigint := count(*) from t; begin insert into log values (n); return null; end $$; "
            "create trigger b before truncate on t execute function count_rows(); "
            "create trigger a after truncate on t execute function count_rows()")
    expect(c, "truncate t; select n from log order by n", "0", "101")


def all_copies_of_a_reference_table_get_the_same_new_values() -> None:
    c = fresh("numbered")
    c.query("create table r (n int primary key, gone int, small int, body text) with (reference); "
            "create table t (k int, n int references r on delete cascade) with (distributed_by = k); "
            "insert into r select i, i, i, repeat(md5(i::text), i * 100) from generate_series(1, 30) i; "
            "insert into t select i, i % 30 + 1 from generate_series(1, 900) i")
    copies = "select count(*), count(distinct md5(r::text)) from t join r using (n)"
    fails(c, "alter table r add s serial check (s < 30)", "23514")
    c.query("begin; alter table r add s serial; rollback")
    expect(c, copies, "900|30")
    c.query("insert into r values (0); alter table r drop gone, add s serial unique, alter small type text, "
            "add i int generated always as identity (start 100), add u uuid default gen_random_uuid()")
    expect(c, copies, "900|30")
    expect(c, "insert into r values (31) returning s, i", "32|131")
    expect(c, "select count(*) from t join r on r.s = t.k", "32")
    expect(c, "delete from r where n = 1; " + copies, "870|29")


def locks_and_indexes_wait_for_other_groups() -> None:
    c, other = fresh("locks"), SERVER.connect()
    c.query("create table t (k int, v int) with (distributed_by = k)")
    k = key_in(c, "t", 2)
    locks = "select count(*) from pg_locks where relation = 't'::regclass"
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for statement in "create index concurrently on t (v)", "begin; lock t in share mode":
            other.query(f"begin; insert into locks.t values ({k}, 7)")
            waiting = start_blocked(pool, c, statement, other)
            other.query("commit")
            waiting.result()
    fails(other, "begin; lock locks.t nowait", "55P03")
    expect(c, f"commit; {locks}", "0")
    expect(c, "set enable_seqscan = off; select count(*) from t where v = 7", "2")


def tables_are_converted_with_their_rows() -> None:
    c, old = fresh("converted"), SERVER.connect()
    c.query("create table kind (id int primary key); insert into kind values (0), (1); "
            "create table parent (id serial primary key, kind int references kind, long text); "
            "create table child (parent int references parent on delete cascade, n int); create index on child (n); "
            "insert into parent select i, i % 2, repeat(md5(i::text), i * 10) from generate_series(1, 100) i; "
            "insert into child select id, id from parent; create view both_tables as select * from parent, child "
            "where id = parent and kind in (table kind); "
            "create function never() returns trigger language plpgsql as $$ begin raise 'fired'; end $$; "
            "create trigger never before insert or delete on child for each row execute function never()")
    digest = "select md5(string_agg(b::text, '' order by id)) from both_tables b"
    before = one(c, digest)
    refused(c, "select rustdb_distribute('parent', 'id')", 'cannot reference table "kind"')
    convert = "select rustdb_replicate_table('kind'), rustdb_distribute('parent', 'id')"
    expect(c, f"begin; {convert}; {digest}", before)
    expect(c, f"rollback; {digest}", before)
    old.query("set search_path = converted")
    old.query("begin isolation level repeatable read; select 1")
    c.query(convert)
    expect(c, "select count(distinct group_id) from rustdb_shards where table_name = 'child'::regclass", "3")
    fails(old, f"select * from child where parent = {key_in(c, 'child', 2)}", "40001")
    expect(old, f"rollback; begin isolation level repeatable read; {digest}", before)
    old.query("commit")
    for group in 1, 2, 3:
        k = key_in(c, "parent", group)
        expect(c, f"select n from both_tables where id = {k}", k)
        fails(c, f"delete from parent where id = {k}", "P0001", "fired")
    expect(c, f"select rustdb_undistribute('child'), rustdb_undistribute('kind'); {digest}", before)
    expect(c, f"{convert}; {digest}", before)


def an_older_snapshot_is_refused_after_undistribute() -> None:
    c, older = fresh("gathered"), SERVER.connect()
    c.query("create table t (k int) with (distributed_by = k); insert into t select generate_series(1, 20)")
    older.query("begin isolation level repeatable read; select 1")
    c.query("select rustdb_undistribute('t')")
    fails(older, "select count(*) from gathered.t", "40001")
    expect(older, "rollback; select count(*) from gathered.t", "20")


def a_template_is_copied_in_all_groups() -> None:
    c = SERVER.connect()
    c.query("create database origin")
    source = SERVER.connect(database="origin")
    source.query("create table r (n int primary key) with (reference); insert into r values (1); "
                 "create table t (k serial primary key, n int references r) with (distributed_by = k, shards = 6); "
                 "insert into t (n) select 1 from generate_series(1, 30)")
    source.close()
    c.query("create database copied template origin")
    c.query("create database restored")
    login = ["-h", SERVER.host, "-p", str(SERVER.port), "-U", "postgres"]
    dump = subprocess.run(["pg_dump", *login, "copied"], capture_output=True, text=True, check=True).stdout
    assert "WITH (distributed_by=k, shards='6')" in dump and "WITH (reference='true')" in dump, dump
    subprocess.run(["psql", *login, "-Xq", "-v", "ON_ERROR_STOP=1", "restored"], input=dump, text=True, check=True,
                   stdout=subprocess.DEVNULL)
    for database in "copied", "restored":
        copy = SERVER.connect(database=database)
        expect(copy, "insert into t (n) values (1); select count(*), max(k) from t join r using (n)", "31|31")
        expect(copy, "select count(distinct group_id) from rustdb_shards where table_name = 't'::regclass", "3")
        c.query(f"drop database {database} with (force)")


def nothing_takes_a_part_for_the_whole() -> None:
    c = fresh("parts")
    c.query("create extension pgstattuple; create table h (k int primary key) with (history = '1 day'); "
            "create table t (k int primary key, v bytea) with (distributed_by = k, history = '1 day')")
    here, there = key_in(c, "t", 1), key_in(c, "t", 2)
    for writes in f"insert into t values ({here})", f"insert into h values (1); insert into t values ({there})":
        refused(c, f"select rustdb_undo({one(c, writes + '; select txid_current()')})", "distributed over groups")
    refused(c, "select * from pgstattuple('t')", "pgstattuple")
    for work, words in (("create table x (k int)", "CREATE TABLE"), ("perform lo_create(0)", "large object"),
                        ("perform rustdb_seal('key', 'x')", "named key"),
                        ("perform rustdb_create_token('postgres', '1h')", "token")):
        refused(c, f"create function f() returns trigger language plpgsql as $$ begin {work}; return new; end $$; "
                   f"create trigger f before update on t for each row execute function f(); "
                   f"update t set v = 'x' where k = {there}", words)


def without_one_group_nothing_is_defined() -> None:
    SERVER.restart(down=[3])
    c = SERVER.connect()
    fails(c, "create table public.nowhere (k int)", "08001")
    expect(c, "create temp table here (k int); select to_regclass('public.nowhere')", "")


def home_alone_defines_nothing() -> None:
    assert SERVER.stop() == 0
    for query in ("select rustdb_undistribute('rewrites.t')", "truncate rewrites.r", "create table nowhere (k int)"):
        done = subprocess.run([PROGRAM, "shell", "--data", SERVER.data, "-d", "postgres", "-c", query],
                              capture_output=True, text=True, check=False)
        assert done.returncode != 0 and "group 2 is not available" in done.stderr, done


def all_groups_have_the_same_catalogs() -> None:
    assert SERVER.stop() == 0
    assert_equal_catalogs(SERVER)


if __name__ == "__main__":
    with Shards(PROGRAM) as SERVER:
        tap.run(all_kinds_of_definitions_run, an_event_trigger_hears_of_a_renamed_key,
                each_group_checks_its_own_rows, rewrites_keep_all_rows, not_null_has_its_name_in_all_groups,
                all_copies_of_a_reference_table_get_the_same_new_values,
                locks_and_indexes_wait_for_other_groups, tables_are_converted_with_their_rows,
                an_older_snapshot_is_refused_after_undistribute,
                a_template_is_copied_in_all_groups, nothing_takes_a_part_for_the_whole,
                without_one_group_nothing_is_defined, home_alone_defines_nothing, all_groups_have_the_same_catalogs)
