"""Moving databases between the groups of debug_groups: what arrives, orders, writes and DDL in each stage, kills.

    tests/cluster/test_database_moves.py PROGRAM [all]

`all` adds the slower cases. Only the home group serves clients here, so a database makes a round trip before it is
read. A build without slow checks skips the cases that need planted code. test_database_move_nodes.py has real nodes.
"""
import contextlib
import os
import pathlib
import subprocess
import sys

import tap
from answers import expect, fails, one, rows, wait_until
from database_moves import (CATALOG, CAUGHT_UP, COPIED, COPYING, CREATED, MARKED, SCHEMA, STAGES, Writer, await_job,
                            await_stage, job_of, long_value, move, order, stopping_at, waits_in)
from placement import SPREAD
from server import Server
from shards import Shards

PROGRAM = os.path.abspath(sys.argv[1])
IS_LONG = sys.argv[2:] == ["all"]
HAS_PLANTS = b"move_stages" in pathlib.Path(PROGRAM).read_bytes()

EVERYTHING = f"""
    create extension vector; create extension btree_gist; create extension pg_trgm;
    create type mood as enum ('low', 'high'); create type pair as (a int, m mood);
    create domain positive as int check (value > 0);
    create collation numbers (provider = icu, locale = 'en-u-kn');
    create function twice(int) returns int language sql immutable return 2 * $1;
    create table wide (id serial primary key, gone int, m mood, p pair, d positive, word text collate numbers,
                       long text, tags int[], during int4range, at point, e vector(3), doc jsonb,
                       exclude using gist (during with &&));
    insert into wide (m, p, d, word, long, tags, during, at, e, doc)
        select (array['low', 'high'])[g % 2 + 1]::mood, (g, 'low')::pair, g, 'w' || g,
               case when g % 100 = 0 then {long_value(3000)} end, array[g, g % 7], int4range(g, g + 1), point(g, g),
               array[g, g % 5, 1]::vector, jsonb_build_object('k', g % 9)
        from generate_series(1, 300) g;
    alter table wide drop column gone, add column added int default 7;
    create index on wide (word) include (d); create index on wide (twice(d)) where m = 'high';
    create index on wide using hash (word); create index on wide using gin (tags); create index on wide using gin (doc);
    create index on wide using gin (word gin_trgm_ops); create index on wide using spgist (at);
    create index on wide using brin (d); create index on wide using hnsw (e vector_l2_ops);
    create table words (n int); insert into words values (3);
    create function is_listed(int) returns bool language plpgsql immutable
        as $$ begin return exists (select from public.words where n = $1); end $$;
    create index on wide (id) where is_listed(id);
    create table parts (k int references wide, v numeric) partition by range (k);
    create table low partition of parts for values from (1) to (100); create table rest partition of parts default;
    insert into parts select g, g / 3.0 from generate_series(1, 300) g;
    alter table parts add constraint unchecked check (k > 5) not valid;
    create table cold as select g, g % 10 as r from generate_series(1, 20000) g;
    create unlogged table fleeting as select 1 as k from generate_series(1, 3);
    create materialized view counted as select m, count(*) from wide group by m;
    create materialized view live with (incremental) as select r, count(*) from cold group by r;
    create view seen as select id from wide; comment on table wide is 'has everything';
    create statistics joint on g, r from cold;
    create sequence unused start 5; create sequence down increment -2; select nextval('down');
    select lo_from_bytea(4711, {long_value(500)}::bytea);
    create role reader; grant select (id) on wide to reader; grant select on large object 4711 to reader;
    alter table low owner to reader; create policy mine on wide to reader using (id < 3);
    create function refuse() returns trigger language plpgsql as $$ begin raise 'fired'; end $$;
    create trigger refuses before insert on fleeting for each row execute function refuse()"""
INDEXED = ["word = 'w17'", "word < 'w3'", "twice(d) = 6 and m = 'high'", "tags @> array[3]", "doc @> '{\"k\": 2}'",
           "word like '%w12%'", "at <@ box '(1,1),(9,9)'", "d between 5 and 9", "during @> 7", "is_listed(id)",
           "true order by e <-> '[7,2,1]' limit 1"]


def groups(plant="move_stages", *options):
    server = Shards(PROGRAM, *SPREAD, "--set", "max_prepared_transactions=2", *options)
    server.environment["RDB_PLANT"] = plant
    return server


def connect(database="postgres", server=None, **more):
    return contextlib.closing((server or SERVER).connect(database=database, **more))


@contextlib.contextmanager
def database(name, schema=SCHEMA, server=None):
    """Yields a connection to postgres. The new database is in the home group."""
    with connect(server=server) as admin:
        admin.query(f"create database {name}")
        move(admin, name, 1)
        with connect(name, server) as c:
            c.query(schema)
        yield admin


def content_of(name):
    """All rows of all tables, materialized views and catalogs of the database."""
    with connect(name) as c:
        tables = rows(c, """select oid::regclass from pg_class where relkind in ('r', 'm', 'S') and not relisshared
                            and relname <> 'pg_statistic' order by oid""")
        digest = "select count(*), md5(string_agg(t::text, '' order by t::text collate \"C\")) from {} t"
        sources = [*tables, "pg_stats", "(select * from pg_shdepend where dbid = "
                                        "(select oid from pg_database where datname = current_database()))"]
        content = {source: one(c, digest.format(f"(select * from {source} s)")) for source in sources}
        c.query("set enable_seqscan = off")
        return content | {test: sorted(rows(c, f"select id from wide where {test}")) for test in INDEXED}


def check_directories(server):
    server.stop()
    done = subprocess.run([PROGRAM, "check", server.data], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    server.start()


def everything_arrives():
    with database("whole", EVERYTHING) as admin:
        with connect("whole") as c:
            c.query("vacuum (freeze, analyze)")
        before = content_of("whole")
        move(admin, "whole", 2, 3, 1)
        after = content_of("whole")
        differences = {key: (before[key], after.get(key)) for key in before if before[key] != after.get(key)}
        assert not differences
        with connect("whole") as c:
            expect(c, "select nextval('unused'), nextval('down'), nextval('wide_id_seq')", "5|-3|301")
            expect(c, "select n_tup_ins from pg_stat_user_tables where relname = 'cold'", "20000")
            fails(c, "insert into wide (during) values ('[7,9)')", "23P01")
            fails(c, "drop role reader", "2BP01")
            c.query("insert into cold values (0, 10)")
            wait_until(lambda: rows(c, "select count from live where r = 10") == ["1"], "the projection")
    check_directories(SERVER)


def orders_are_checked():
    with database("orders") as admin:
        admin.query("create role ann login in role pg_administrator; create role bob login")
        with connect(user="bob") as bob:
            fails(bob, "select rustdb_move_database('orders', 2)", "42501")
            fails(bob, "select rustdb_cancel_move('orders')", "42501")
        with connect(user="ann") as ann, connect("orders") as c:
            fails(ann, "select rustdb_move_database('nowhere', 2)", "3D000", "nowhere")
            fails(ann, "select rustdb_move_database('orders', 4)", "42704", "group 4")
            fails(ann, "select rustdb_move_database('postgres', 2)", "55000", "every group needs it")
            fails(ann, "begin read only; select rustdb_move_database('orders', 2)", "25006")
            ann.query("rollback")
            expect(ann, "select rustdb_cancel_move('orders'), rustdb_move_database(null, 2)", "f|")
            for make, drop, words in [
                    ("select pg_create_logical_replication_slot('s', 'pgoutput')",
                     "select pg_drop_replication_slot('s')", "slot"),
                    ("alter table keyed set (history = '1 hour')", "alter table keyed reset (history)", "history"),
                    ("begin; table keyed; prepare transaction 'p'", "rollback prepared 'p'", "prepared")]:
                c.query(make)
                fails(ann, "select rustdb_move_database('orders', 2)", "55000", words)
                c.query(drop)
            fails(c, "select rustdb_move_database('orders', 2), rustdb_cluster_wait()", "55006", "cannot wait")
            admin.query("select rustdb_cluster_wait()")
            expect(ann, "select kind, state, group_id, shard, detail from rustdb_cluster_jobs order by id desc limit 1",
                   "move database|done|2||the database is in group 2")


def a_long_transaction_delays_the_move_and_nobody_else():
    with database("patient") as admin, connect("patient") as long, connect("patient") as other:
        long.query("begin; insert into keyed values (1, 1)")
        job = order(admin, "patient", 2)
        wait_until(lambda: "long transactions" in job_of(admin, job, "detail"))
        other.query("insert into keyed values (2, 2); create table defined (k int)")
        expect(admin, "select rustdb_cancel_move('patient')", "t")
        admin.query("select rustdb_cluster_wait()")
        assert job_of(admin, job) == "cancelled"
        job = order(admin, "patient", 2)
        long.query("commit")
        await_job(admin, job)
        move(admin, "patient", 1)
        with connect("patient") as c:
            expect(c, "select count(*) from keyed natural full join defined", "2")


def writes_in_each_stage_arrive():
    writer, stages = Writer(1), (CREATED, MARKED, CATALOG, COPYING, COPIED, CAUGHT_UP)
    with database("written") as admin:
        with connect("written") as c:
            writer.transact(c, 40)
            admin.query("; ".join(f"select pg_advisory_lock({stage})" for stage in stages))
            job = order(admin, "written", 2)
            for stage in stages:
                await_stage(admin, stage)
                for n in (20, 3, 3, 3):
                    writer.transact(c, n)
                admin.query(f"select pg_advisory_unlock({stage})")
        await_job(admin, job)
        move(admin, "written", 1)
        with connect("written") as c:
            writer.check(c)


def meanwhile(admin, name, statements):
    """Runs the statements just before the switch, and moves the database back. Returns whether it began anew."""
    with connect(name) as c, connect() as watcher:
        with stopping_at(admin, CAUGHT_UP):
            job = order(admin, name, 2)
            await_stage(admin, CAUGHT_UP)
            for statement in statements:
                c.query(statement)
            watcher.query(f"select pg_advisory_lock({CREATED})")
        wait_until(lambda: waits_in(admin, CREATED) or job_of(admin, job) != "running", "the end of the attempt")
        has_begun_anew = job_of(admin, job) == "running"
    await_job(admin, job)
    move(admin, name, 1)
    return has_begun_anew


def temporary_tables_and_analyze_do_not_disturb():
    with database("busy", SCHEMA + "; insert into keyed select g, g % 3 from generate_series(1, 99) g") as admin:
        assert not meanwhile(admin, "busy", [
            "create temp table t (id serial primary key, v text default 'x' check (v <> '')); create index on t (v)",
            "insert into t default values; analyze t; truncate t; create temp view v as table t; drop table t cascade",
            "create temp table stays as select 1 as k; analyze stays", "vacuum analyze keyed",
            "create role bystander; select lo_from_bytea(77, 'x'); alter large object 77 owner to bystander"])
        with connect("busy") as c:
            expect(c, "select n_distinct, reltuples from pg_stats, pg_class where (tablename, attname, relname) = "
                      "('keyed', 'v', 'keyed')", "3|99")
            expect(c, "select count(*) from pg_statistic where starelid not in (select oid from pg_class)", "0")
            expect(c, "select lomowner::regrole from pg_largeobject_metadata", "bystander")


DEFINITIONS = [
    ("create role late; grant select on keyed to late", "select has_table_privilege('late', 'keyed', 'select')"),
    ("truncate keyed", "select count(*) = 0 from keyed"),
    ("alter table keyed add w int default 3; insert into keyed values (1)", "select w = 3 from keyed"),
    ("alter sequence numbers owned by keyed.v", "select pg_get_serial_sequence('keyed', 'v') is not null"),
    ("alter sequence numbers restart 70", "select nextval('numbers') = 70"),
    ("select lo_create(5); comment on large object 5 is 'c'", "select obj_description(5, 'pg_largeobject') = 'c'"),
    ("drop owned by late; drop role late", "select to_regrole('late') is null"),
    ("vacuum full keyed", "select count(*) = 1 from keyed"),
    ("refresh materialized view counted", "select count = 1 from counted"),
    ("alter type mood add value 'high'", "select 'high'::mood > 'low'")]


def a_definition_makes_the_move_begin_anew():
    with database("defined", SCHEMA + """; create materialized view counted as select count(*) from keyed;
                  insert into keyed values (1); create type mood as enum ('low')""") as admin:
        for statement, test in DEFINITIONS if IS_LONG else DEFINITIONS[:1]:
            assert meanwhile(admin, "defined", [statement]), statement
            with connect("defined") as c:
                expect(c, test, "t")


def jobs_follow_a_role_that_is_renamed_meanwhile():
    """The session that renames the role is in another database, so the feed does not record its change of cron.job."""
    with database("timed", """create extension pg_cron; create role nightly login;
                  select cron.schedule_in_database('j', '0 0 1 1 *', 'select 1', 'timed', 'nightly')""") as admin:
        with stopping_at(admin, CAUGHT_UP):
            job = order(admin, "timed", 2)
            await_stage(admin, CAUGHT_UP)
            admin.query("alter role nightly rename to yearly")
        await_job(admin, job)
        move(admin, "timed", 1)
        with connect("timed") as c:
            expect(c, "select username from cron.job", "yearly")


def a_concurrent_refresh_arrives():
    with database("fresh", """create table t as select 1 as k; create materialized view v as table t;
                              create unique index on v (k)""") as admin:
        meanwhile(admin, "fresh", ["update t set k = 2", "refresh materialized view concurrently v"])
        with connect("fresh") as c:
            expect(c, "table v", "2")


def an_obstacle_that_appears_late_is_heeded():
    with database("late") as admin, connect("late") as c:
        with stopping_at(admin, CAUGHT_UP):
            job = order(admin, "late", 2)
            await_stage(admin, CAUGHT_UP)
            c.query("begin; insert into keyed values (1); prepare transaction 'late'")
        wait_until(lambda: "prepared transactions" in job_of(admin, job, "detail"))
        with stopping_at(admin, CAUGHT_UP):
            await_stage(admin, CAUGHT_UP)
            c.query("commit prepared 'late'")
            c.query("select pg_create_logical_replication_slot('late', 'pgoutput')")
        await_job(admin, job, "failed")
        assert "replication slot" in job_of(admin, job, "detail")
        expect(c, "select id, pg_drop_replication_slot('late') from keyed", "1|")


def a_large_table_without_a_key_is_changed():
    """The target first declines the last changes, because it must scan the table for them."""
    table = "create table heap as select g % 5000 as k, 0 as v from generate_series(1, 60000) g"
    with database("heap", table) as admin:
        assert not meanwhile(admin, "heap", ["delete from heap where k = 0", "update heap set v = 1 where k % 3 = 0",
                                             "delete from heap where k % 2 = 0", "update heap set v = v + 1"])
        with connect("heap") as c:
            expect(c, "select v, count(*) from heap group by 1 order by 1", "1|20004", "2|9996")


def a_move_is_cancelled_and_a_database_dropped():
    with database("fickle") as admin:
        with stopping_at(admin, COPYING):
            job = order(admin, "fickle", 2)
            await_stage(admin, COPYING)
            assert "copying" in job_of(admin, job, "detail") and order(admin, "fickle", 2) == job
            expect(admin, "select rustdb_cancel_move('fickle')", "t")
        admin.query("select rustdb_cluster_wait()")
        expect(admin, f"select state, detail from rustdb_cluster_jobs where id = {job}",
               "cancelled|cancelled; the database stays in group 1")
        with stopping_at(admin, COPYING):
            job = order(admin, "fickle", 3)
            await_stage(admin, COPYING)
            admin.query("drop database fickle")
        await_job(admin, job, "failed")
        expect(admin, "table rustdb_event_holders")


def a_move_resumes_after_a_kill_in_each_stage():
    with groups() as server:
        with database("killed", server=server), connect("killed", server) as c:
            writer = Writer(1)
            writer.transact(c, 40)
        for number, stage in enumerate(STAGES):
            with connect(server=server) as admin:
                admin.query(f"select pg_advisory_lock({stage})")
                job = order(admin, "killed", (2, 3, 1)[number % 3])
                await_stage(admin, stage)
                server.restart(kill=True)
            with connect(server=server) as admin:
                await_job(admin, job)
        with connect(server=server) as admin:
            move(admin, "killed", 1)
        with connect("killed", server) as c:
            writer.check(c)
        check_directories(server)


def a_subscription_goes_on():
    table = "create table fed (k int primary key)"
    with Server(PROGRAM) as publisher, connect(server=publisher) as p:
        p.query(f"{table}; create publication everything for all tables; insert into fed values (0)")
        with database("fed", table) as admin:
            with connect("fed") as c:
                c.query(f"""create subscription feeds connection 'host={publisher.host} port={publisher.port}
                            user=postgres dbname=postgres' publication everything""")
            for group in (2, 3, 1):
                p.query(f"insert into fed values ({group})")
                end = one(p, "select pg_current_wal_lsn()")
                confirmed = f"select from pg_replication_slots where confirmed_flush_lsn >= '{end}'"
                wait_until(lambda query=confirmed: rows(p, query), "the subscriber")
                move(admin, "fed", group)
            p.query("insert into fed values (4)")
            with connect("fed") as c:
                wait_until(lambda: rows(c, "select k from fed order by 1") == list("01234"), "the rows")
                expect(c, "select count(*) from pg_replication_origin", "1")
                c.query("drop subscription feeds")


def a_closed_database_with_many_tables_and_another_encoding_moves():
    with connect() as admin:
        admin.query("create database odd encoding 'LATIN1' locale 'C' template template0")
        move(admin, "odd", 1)
        with connect("odd", client_encoding="UTF8") as c:
            c.query("""do $$ begin for i in 1..600 loop
                       execute format('create table t%s (id serial primary key, word text)', i);
                       execute format('insert into t%s (word) values (''é'')', i); end loop; end $$;
                       create index on t600 (octet_length(word))""")
        admin.query("alter database odd allow_connections false")
        admin.query("alter database odd set default_transaction_read_only = on")
        move(admin, "odd", 2, 1)
        admin.query("alter database odd allow_connections true")
        with connect("odd", client_encoding="UTF8") as c:
            expect(c, "set enable_seqscan = off; select word from t600 where octet_length(word) = 1", "é")
            expect(c, "select count(*) from pg_sequences where last_value = 1", "600")


def the_function_of_an_index_cannot_change_the_copy():
    schema = """create table calls (k int); create table t (k int); insert into t values (1);
                create function note(k int) returns void language sql as 'insert into public.calls values (k)';
                create function noted(k int) returns int language plpgsql immutable
                    as $$ begin perform public.note(k); return k; end $$;
                create index noting on t (noted(k)); delete from calls"""
    with database("noisy", schema) as admin:
        job = order(admin, "noisy", 2)
        await_job(admin, job, "failed")
        assert "the function of an index changes the database" in job_of(admin, job, "detail")
        with connect("noisy") as c:
            c.query("drop index noting")
        move(admin, "noisy", 2, 1)
        with connect("noisy") as c:
            expect(c, "select count(*) from calls", "0")


def no_oid_of_an_arrived_database_is_given_again():
    """The home group finds out which OIDs are free while the database is away."""
    def tables(prefix):
        return "; ".join(f"create table {prefix}{n} (k int); select lo_create(0)" for n in range(20))

    with groups() as server:
        with database("old", tables("early"), server) as admin:
            move(admin, "old", 2)
        server.environment["RDB_PLANT"] = "oids_wrap_round"
        server.restart()
        with connect(server=server) as admin:
            assert int(one(admin, "select lo_create(0)")) < 16400
            move(admin, "old", 1)
        with connect("old", server) as c:
            c.query(tables("late"))
            expect(c, "select count(distinct oid) from pg_class where relname ~ '^(early|late)'", "40")


def a_group_without_space_refuses():
    with groups("move_lacks_space") as server, connect(server=server) as admin:
        admin.query("create database large")
        fails(admin, "select rustdb_move_database('large', g) from generate_series(1, 3) g", "53100", "disk space")


CASES = [everything_arrives, orders_are_checked, a_long_transaction_delays_the_move_and_nobody_else]
if HAS_PLANTS:
    CASES += [writes_in_each_stage_arrive, temporary_tables_and_analyze_do_not_disturb,
              a_definition_makes_the_move_begin_anew, jobs_follow_a_role_that_is_renamed_meanwhile,
              a_move_is_cancelled_and_a_database_dropped]
if IS_LONG:
    CASES += [a_subscription_goes_on, a_closed_database_with_many_tables_and_another_encoding_moves,
              the_function_of_an_index_cannot_change_the_copy]
if IS_LONG and HAS_PLANTS:
    CASES += [a_concurrent_refresh_arrives, an_obstacle_that_appears_late_is_heeded,
              a_large_table_without_a_key_is_changed, a_move_resumes_after_a_kill_in_each_stage,
              no_oid_of_an_arrived_database_is_given_again, a_group_without_space_refuses]
with groups() as SERVER:
    tap.run(*CASES)
