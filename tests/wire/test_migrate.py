"""`rustdb migrate` moves databases of PostgreSQL.

    tests/wire/test_migrate.py PROGRAM

RDB_KILLS, RDB_SCALE and RDB_RATE size the test under pgbench.
"""
import concurrent.futures
import contextlib
import itertools
import os
import pathlib
import random
import shutil
import signal
import subprocess
import tempfile
import threading

import manual
import oracle
import server
import tap
from answers import cells, value, wait_until
from moves import PROGRAM, Move, dump, facts, findings, interrupt, migrate, ours

TESTS = pathlib.Path(__file__).resolve().parents[1]
SCALE, KILLS = os.environ.get("RDB_SCALE", "1"), int(os.environ.get("RDB_KILLS", "8"))
RATE = os.environ.get("RDB_RATE", "100")
IS_VERSION_18 = int(value(oracle.connect(), "show server_version_num")) >= 180000  # by RDB_ORACLE_BIN

EVERYTHING = r"""
    set password_encryption = 'scram-sha-256';
    create role app login password 'open-sesame' connection limit 9; create role "odd "" role";
    grant "odd "" role" to app;
    create schema "odd schema" authorization app; create extension citext; create type mood as enum ('sad', 'fine');
    create type pair as (a int, b text); create domain positive as int check (value > 0);
    create table kinds (id int generated always as identity primary key, b bool, n numeric, f float8, r real, t text,
    c citext,
        y bytea, d date, s timestamptz, z timetz, i interval, u uuid, j json, jb jsonb, x xml, a int[], m mood,
        p pair, o positive,
        e inet, g int4range, v tsvector, w money, k bit(3), pt point, twice numeric generated always as (n * 2) stored);
    insert into kinds values (default, true, 1.50, 0.1, 'NaN', e'tab\there\n\\ é', 'Ab', '\x00ff', 'infinity',
    '2020-01-01 01:02:03.4+05',
        '01:02+03', '1 mon -2 days 3 s', gen_random_uuid(), '{"a":  1}', '{"b": [1.0]}', 'a<b/>', '[0:1]={1,NULL}',
        'sad', (1, 'x,y'), 1,
        '::1/64', '[1,5)', 'a:1 b', 1.25, '101', '(1,2)');
    insert into kinds (t) select string_agg(md5(i::text), '') from generate_series(1, 5000) i;
    create table keyless (a int, b text); insert into keyless values (1, 'x'), (1, 'x'), (2, null);
    create table nothing (a int primary key); alter table nothing replica identity nothing;
    insert into nothing values (1);
    create table deferred (a int primary key deferrable); insert into deferred values (1), (2);
    create table "odd schema"."odd ' table" ("a b" serial primary key, kind int references kinds);
    alter table "odd schema"."odd ' table" owner to app; insert into "odd schema"."odd ' table" (kind) values (1);
    comment on constraint "odd ' table_kind_fkey" on "odd schema"."odd ' table" is 'a comment';
    alter table kinds owner to app, enable row level security, force row level security;
    create table parts (k int primary key, v text) partition by range (k);
    create table parts1 partition of parts for values from (0) to (10); create table parts2 partition of parts default;
    insert into parts values (1, 'a'), (20, 'b'); create index on parts (v);
    create table parent (a int); create table child (b int) inherits (parent); insert into child values (1, 2);
    create unlogged table scratch (a int); insert into scratch values (1); create table no_columns ();
    insert into no_columns default values;
    create sequence unused; select setval('unused', 50, false);
    create materialized view z_counts as select count(*) from keyless;
    create materialized view a_more as select count + 1 as n from z_counts;
    create materialized view unfilled as select 1 with no data;
    create function note() returns trigger language plpgsql as $$ begin
--
-- Name: no header; Type: INDEX; Schema: public; Owner: app
--
        insert into public.keyless values (new.k, 'noted'); return new; end $$;
    create trigger note after insert on parts for each row execute function note();
    alter table keyless enable row level security; create policy own on keyless using (a = 2);
    grant select on keyless to app;
    select lo_from_bytea(5000, convert_to(repeat('ab', 600000), 'UTF8')), lo_from_bytea(5001, 'x'), lo_create(5002);
    grant select on large object 5001 to app;
    alter role app set search_path = "odd schema", public;
    do $$ begin execute format('alter database %I set work_mem = ''7MB'';
    revoke temporary on database %1$I from public', current_database()); end $$"""

WRITES = """
    update kinds set n = 7; update keyless set b = 'y' where a = 2;
    delete from keyless where ctid = (select min(ctid) from keyless);
    update nothing set a = a + 1; update deferred set a = a + 1; insert into parts select max(k) + 1 from parts;
    update parts set k = 5 where k = 20; update parent set a = a + 1; insert into kinds (b) values (false);
    insert into scratch values (2)"""
TABLES = ("kinds", "keyless", "nothing", "deferred", "parts", "child", '"odd schema"."odd \' table"', "no_columns")


def everything_moves_and_the_source_follows_back():
    x = Move(EVERYTHING)
    version = int(value(x.there, "show server_version_num")) // 10000
    if version >= 14:
        x.there.query("create function atomic() returns int begin atomic select 1; select 2; end")
    before = dump(x.source, "--schema-only")
    assert "TABLE public.keyless" in findings(x.run("check"), "note")
    x.run("start")
    x.there.query(WRITES + "; select lo_put(5000, 1100000, 'new'), lo_unlink(5002), lo_from_bytea(5003, 'y')")
    x.run("start")
    assert facts(x.run("status"))["subscription"] == "following"
    assert facts(x.run("verify"))["tables_compared"] == 10
    x.run("finish", "--way-back")
    x.run("finish", "--way-back")
    assert x.traces() == [] and dump(x.source, "--schema-only", "--no-subscriptions") == before
    for table in (*TABLES, "scratch"):
        assert x.is_equal(f"select t::text from {table} t"), table
    assert x.is_equal("select oid, md5(lo_get(oid)), lomacl::text from pg_largeobject_metadata")
    assert x.is_equal("select rolpassword, rolconnlimit from pg_authid where rolname = 'app'")
    assert x.is_equal("select matviewname, ispopulated from pg_matviews")
    here, app = x.here(), x.here(user="app", password="open-sesame")
    assert cells(here, "select nextval('unused'), n = (select count(*) + 1 from keyless) from a_more") == [["50", "t"]]
    assert value(here, "show postgres_version") == str(min(18, max(15, version)))
    assert cells(app, "select current_setting('search_path'), current_setting('work_mem'),"
                      " has_database_privilege(current_database(), 'temp'),"
                      " pg_has_role('odd \" role', 'member'), b from keyless") == [['"odd schema", public', "7MB", "f",
                                                                                   "t", "y"]]
    here.query(WRITES.replace("update deferred set a = a + 1;", ""))
    for table in TABLES:
        wait_until(lambda table=table: x.is_equal(f"select t::text from {table} t"), f"{table} has gone back")
    assert facts(x.run("status"))["way_back"] == "following"
    x.run("abort")
    assert dump(x.source, "--schema-only") == before
    assert cells(here, "select slot_name from pg_replication_slots union all select pubname from pg_publication") == []
    assert "sesame" not in ours.log() and "SCRAM-SHA-256$" not in ours.log()


def verify_names_the_rows_that_differ():
    x = Move("create table t (v text, id int primary key); insert into t select 'v', generate_series(1, 3000);"
             "create table keyless (a int, b int); insert into keyless values (1, 2), (1, 2)")
    x.run("start")
    here = x.here()
    here.query("update t set v = 'w' where id = 7; delete from t where id = 8; insert into t values ('v', 0);"
               " insert into keyless values (1, 2)")
    expected = {"ROW (7) of public.t": "it differs", "ROW (8) of public.t": "it is missing in the target",
                "ROW (0) of public.t": "it is only in the target",
                "ROW (1,2) of public.keyless": "it is only in the target"}
    assert findings(x.run("verify", ok=False)) == expected
    assert findings(x.run("finish", ok=False)) == expected
    here.query("update t set v = null")
    assert "more rows differ" in findings(x.run("verify", ok=False))["TABLE public.t"]
    x.run("abort")


def changed_definitions_are_named():
    x = Move("create table t (id int primary key); create view v as select 1")
    x.run("start")
    ddl = "alter table t add c int; drop view v; create index i on t (c)"
    x.there.query(ddl + "; insert into t values (1, 1)")
    assert "missing replicated column" in x.run("verify", ok=False)[-1]["error"]
    assert {"TABLE public.t", "VIEW public.v", "INDEX public.i"} < set(findings(x.run("status", ok=False)))
    x.here().query(ddl.replace("drop view v;", ""))
    events = x.run("finish", ok=False)
    assert findings(events) == {"VIEW public.v": "it is only in the target"}
    assert "VIEW public.v" in findings(x.run("finish", "--accept", "VIEW public.v"), "warning")
    assert x.is_equal("table t") and x.traces() == []


def a_schema_of_version_18_moves():
    x = Move((TESTS / "clients/versions_18.sql").read_text(encoding="utf-8"))
    x.run("check")
    x.run("start")
    x.there.query("update eighteen.parent set a = 9, c = 'x'; update eighteen.whole set n = 1")
    x.run("finish", "--way-back")
    assert x.is_equal("table eighteen.parent")
    x.here().query("update eighteen.parent set a = 10")
    x.run("back")
    assert x.is_equal("table eighteen.parent") and dump(x.source, "-n", "eighteen") == dump(x.target, "-n", "eighteen")


def only_text_search_gets_the_stemmers_of_version_18():
    has_stemmers = "select count(*) from pg_extension where extname = 'stemmers_18'"
    plain = Move("create table t (id int primary key)")
    plain.run("start")
    assert value(plain.here(), has_stemmers) == "0"
    plain.here().query("create extension stemmers_18")  # as release 0.5 did
    plain.run("finish", "--way-back")
    plain.run("back")
    searched = Move("create table t (id int primary key, v tsvector);"
                    "insert into t values (1, to_tsvector('english', 'added'))")
    searched.run("start")
    searched.run("finish")
    assert value(searched.here(), "select count(*) from t where v @@ to_tsquery('english', 'added')") == "1"


def generated_columns_in_an_identity_break_no_writes():
    generated = "(a int not null, b int, g int not null generated always as (b + 1) stored"
    x = Move(f"create table keyless {generated}); create table keyed {generated}, primary key (a, g));"
             f"create table chosen {generated}, constraint i unique (a, g));"
             "alter table chosen replica identity using index i")
    tables, before = ("keyless", "keyed", "chosen"), dump(x.source, "--schema-only")
    x.there.query("".join(f"insert into {t} values (1, 1), (1, 2), (1, 3);" for t in tables))
    x.run("start")
    x.there.query("".join(f"update {t} set b = 5 where b = 1; delete from {t} where b = 2;" for t in tables))
    x.run("finish")
    assert all(x.is_equal(f"table {t}") for t in tables) and dump(x.source, "--schema-only") == before


def a_finish_that_is_run_again_sees_what_has_changed():
    x = Move("create extension pg_stat_statements; create table t (id int primary key); create unlogged table u ()")
    x.run("start")
    x.target += "?password=back-sesame"
    x.there.query("create view v as select 1")
    assert "TABLE public.u" in findings(x.run("finish", "--way-back", ok=False), "warning")
    here = x.here()
    x.there.query("create table new (a int)")
    x.run("finish", "--way-back")
    here.query("insert into new values (1)")
    wait_until(lambda: x.is_equal("table new"), "the new table has gone back")
    assert cells(x.there, "select from pg_stat_statements where query ~ 'back-sesame'") == []
    x.run("abort")

    x = Move("create table t (id int primary key)")
    x.run("start")
    x.here().query(f"alter subscription {facts(x.run('status'))['name']} disable;"
                   "update rustdb_migrate.state set stage = 'finishing'")
    x.there.query("insert into t values (1)")
    assert findings(x.run("finish", ok=False)) == {"ROW (1) of public.t": "it is missing in the target"}
    x.there.query("delete from t")
    x.run("finish")
    assert x.traces() == []


def finish_notices_every_late_write():
    """It is held up at the materialized view, after it has copied all that is not followed."""
    x = Move("create table t (a int); create unlogged table u (a int); insert into u values (1), (2);"
             "create materialized view v as select 1; select lo_create(5000)")
    x.run("start")
    here = x.here()
    for write, place in (("update u set a = 3 where a = 1", "public.u"), ("delete from u where a = 2", "public.u"),
                         ("insert into t values (1)", "a followed table"),
                         ("select lo_put(5000, 0, 'x')", "pg_largeobject"), ("create table new as select 1", "pg_")):
        here.query("begin; table v")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            finish = pool.submit(x.run, "finish", "--no-verify", ok=False)
            wait_until(lambda: cells(here, "select from pg_locks where not granted"), "finish waits")
            x.there.query(write)
            here.query("commit")
            assert place in finish.result()[-1]["detail"], write
    x.there.query("drop table new")
    x.run("finish", "--no-verify")
    assert all(x.is_equal(sql) for sql in ("table t", "table u", "select lo_get(5000)"))


def rows_that_a_definition_has_changed_are_noticed():
    x = Move("".join(f"create table {t} (n int); insert into {t} values ({n});" for n, t in enumerate("abcde")))
    x.run("start")
    x.there.query("alter table a alter n type int using n + 1; alter table b drop n, add n int; truncate e;"
                  "alter table c rename to x; alter table d rename to c; alter table x rename to d")
    x.there.query("vacuum full analyze e")
    assert {o for o in findings(x.run("status"), "warning") if "ROWS" in o} == {f"ROWS of public.{t}" for t in "abcd"}
    x.run("finish", "--no-verify")
    assert all(x.is_equal(f"table {t}") for t in "abcde")


def no_trigger_fires_twice():
    x = Move("""create table t (a int) partition by list (a); create table t1 partition of t default;
        create unlogged table u (a int); create table log (a int, j json);
        create function note() returns trigger language plpgsql as
            'begin insert into public.log values (new.a); return new; end';
        create trigger note after insert on t for each row execute function note();
        create trigger note after insert on u for each row execute function note();
        alter table t enable always trigger note; alter table u enable replica trigger note""")
    x.run("start")
    x.there.query("insert into t values (1); insert into u values (2)")
    firings = set(findings(x.run("finish", "--way-back", ok=False)))
    assert firings == {f"FIRING of TRIGGER public.{t} note" for t in ("t", "t1", "u")}
    events = x.run("finish", "--way-back", *(f"--accept={name}" for name in firings))
    assert firings | {"TABLE public.log"} <= set(findings(events, "warning"))
    assert x.is_equal("table log") and x.is_equal("select tgrelid::regclass, tgenabled from pg_trigger")
    x.run("abort")


def the_servers_defaults_for_clients_are_copied():
    x = Move()
    x.there.query("alter system set timezone = 'Asia/Tokyo'")
    try:
        x.there.query("select pg_reload_conf()")
        wait_until(lambda: "Tokyo" in subprocess.check_output(["psql", "-Xc", "show timezone", x.source], text=True,
                                                              env=os.environ | {"PGTZ": "default"}), "it is read")
        x.run("start", "--offline")
    finally:
        x.there.query("alter system reset timezone")
        x.there.query("select pg_reload_conf()")
    assert value(x.here(), "show timezone") == "Asia/Tokyo"


def abort_leaves_the_source_as_it_was():
    for with_target in (True, False):
        x = Move("create table a (n int); create table b (n int primary key); alter table b replica identity nothing")
        before = dump(x.source)
        x.run("start")
        other = migrate("start", "--from", x.source, "--to", x.target + "_too", ok=False)
        assert "another migration" in str(findings(other))
        for _ in range(2):
            migrate(*x.arguments("abort")[:None if with_target else 3])
        assert dump(x.source) == before and x.traces() == []
        x.run("start", ok=False)
        x.run("abort")
        assert cells(x.here(), "table rustdb_subscriptions") == []


def what_is_refused_is_listed_and_can_be_left_out():
    x = Move("create table t (id int primary key); insert into t values (1);"
             "create access method c type index handler bthandler;"
             "create table odd (g gtsvector); insert into odd values (null);"
             " alter table t owner to pg_monitor")
    refused = {"ACCESS METHOD c", "TABLE public.odd"}
    assert set(findings(x.run("check", ok=False))) == refused
    with tempfile.NamedTemporaryFile("w", encoding="utf-8") as file:
        file.write("\n".join(dump(x.source, "--schema-only")).replace("pg_monitor", "unknown"))
        file.flush()
        assert set(findings(migrate("check", "--dump", file.name, ok=False))) == refused
    assert set(findings(x.run("start", ok=False))) == refused and x.traces() == []
    assert refused <= set(findings(x.run("start", "--skip-refused"), "warning"))
    for step in "status", "verify", "finish":
        assert refused <= set(findings(x.run(step), "warning")), step
    assert x.is_equal("table t")


def foreign_tables_move_without_their_rows():
    x = Move("""
        create extension postgres_fdw; create extension dblink; create extension pg_buffercache;
        grant execute on all functions in schema public to pg_read_all_data;
        create server s foreign data wrapper postgres_fdw options (host '/nowhere', fetch_size '7');
        create user mapping for public server s options (user 'u', password 'open-sesame');
        create table t (id int not null, v text) partition by range (id); create index on t (v);
        create table near partition of t for values from (0) to (10); insert into t values (1, 'x');
        create foreign table far partition of t for values from (10) to (20) server s options (table_name 'r');
        alter foreign table far alter v options (column_name 'w'); grant usage on foreign server s to public""")
    mappings = "select srvname, usename, umoptions from pg_user_mappings order by 1, 2"
    assert not findings(x.run("check"))
    x.run("start")
    assert x.is_equal(mappings) and x.is_equal("table near")
    assert cells(x.here(), "select from rustdb_migrate.entries where sql ~ 'sesame'") == []
    x.there.query("alter user mapping for public server s options (drop user, set password 'it''s new')")
    x.run("finish", "--way-back")
    assert x.is_equal(mappings) and x.is_equal("select ftoptions from pg_foreign_table")
    x.here().query("create user mapping for postgres server s options (password 'later');"
                   "create foreign table other (a int) server s")
    x.run("start")
    x.run("back")
    assert x.is_equal(mappings) and x.is_equal("select count(*) from pg_foreign_table")


def check_analyzes_the_applications_statements():
    x = Move("create extension pg_stat_statements; create table t (id int primary key); create table gone ()")
    x.there.query("select * from t where id = 1; select interval '1 day'; table gone; drop table gone;"
                  " select date '2020-01-01', ts_debug('a')")
    events = x.run("check", ok=False)
    (refused,), notes = findings(events), findings(events, "note")
    assert "does not exist" in notes["STATEMENT table gone"] and "syntax" in notes["STATEMENT drop table gone"]
    assert sum(name.startswith("STATEMENT") for name in notes) == facts(events)["statements_not_checked"], notes
    assert refused.startswith("STATEMENT select $1::date, ts_debug"), refused


def offline_changes_nothing_in_the_source():
    x = Move("create table t (id serial, v text); insert into t (v) values ('é')",
             "encoding 'LATIN2' template template0")
    assert "LATIN2" in findings(x.run("start", "--offline"), "warning")["DATABASE"]
    assert x.traces() == [] and value(x.there, "select relreplident from pg_class where relname = 't'") == "d"
    x.there.query("update t set v = 'late'")
    x.run("finish", ok=False)
    x.there.query("update t set v = 'é'")
    x.run("finish")
    assert cells(x.here(), "select nextval('t_id_seq'), v from t") == [["2", "é"]]


def an_owner_with_replication_suffices():
    x = Move("create role mover login; create table t (id int); insert into t values (1); select lo_create(5000)")
    x.source += " user=mover"
    assert {"ROLE mover", "TABLE public.t", "LARGE OBJECT 5000"} == set(findings(x.run("start", ok=False)))
    x.there.query(f"alter role mover replication; alter table t owner to mover;"
                  f" grant create on database {x.name} to mover;"
                  "grant select on large object 5000 to mover")
    assert "--link" in x.run("start", "--link", f"host={oracle.HOST}/missing port={oracle.PORT}",
                             ok=False)[-1]["advice"]
    x.run("start")
    x.there.query("update t set id = 2")
    x.run("finish")
    assert x.is_equal("table t") and x.traces() == []


def bad_requests_name_their_cause():
    x = Move()
    ours.connect().query(f"create database new_{x.name}")
    x.here().query("create table precious ()")
    for cause, arguments in (("not empty", x.arguments("start")), ("not been completed", x.arguments("finish")),
                             ("pg_dump is needed", [*x.arguments("check"), "--pg-dump", "/nonexistent"]),
                             ("it is RustDB", ["start", "--from", x.target, "--to", x.source]),
                             ("no valid URI", ["check", "--from", x.source + " password=open sesame"])):
        events = migrate(*arguments, ok=False)
        assert cause in events[-1]["error"] and "sesame" not in str(events), events
    for arguments in (["go"], ["check"], ["start", "--from", x.source], [*x.arguments("status"), "--offline"]):
        assert subprocess.run([PROGRAM, "migrate", *arguments], capture_output=True, check=False).returncode == 2


@contextlib.contextmanager
def pgbench_writing(address):
    stop = threading.Event()

    def write():
        while not stop.is_set():
            subprocess.run(["pgbench", "-n", "-T", "1", "-c", "2", "-R", RATE, address], capture_output=True,
                           check=False)
            stop.wait(0.05)
    thread = threading.Thread(target=write)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


def pgbench_moves_while_it_writes_and_all_are_killed():
    x, seed = Move(), random.randrange(10 ** 6)
    rng, victims = random.Random(seed), itertools.cycle(("command", "target", "source"))
    print(f"# seed {seed}")
    subprocess.run(["pgbench", "-i", "-q", "--foreign-keys", "-s", SCALE, x.source],
                   capture_output=True, check=True)
    with pgbench_writing(x.source):
        stages = (None, "copying rows", "building indexes", "checking foreign keys")
        for activity in (stages[i * len(stages) // (KILLS // 2)] for i in range(KILLS // 2)):
            interrupt(x, "start", rng, next(victims), activity)
        x.run("start")
        for _ in range(KILLS // 4):
            interrupt(x, "verify", rng, next(victims))
        x.here().query("insert into pgbench_tellers (tid) values (0)")
        assert findings(x.run("verify", ok=False)) == {"ROW (0) of public.pgbench_tellers": "it is only in the target"}
        x.here().query("delete from pgbench_tellers where tid = 0")
    for _ in range(KILLS // 4):
        interrupt(x, "finish", rng, next(victims))
    x.run("finish")
    x.there = oracle.connect(x.name)
    assert x.is_equal("table pgbench_history") and x.is_equal("select count(*), sum(abalance) from"
                                                              " pgbench_accounts") and x.traces() == []
    assert x.is_equal("select conname from pg_constraint where contype in ('p', 'f') and conname ~ 'pgbench'")


def pgcopydb_clones_and_follows():
    if not shutil.which("pgcopydb") or not os.path.exists(f"{oracle.BIN}/../lib/wal2json.so"):
        raise tap.Skip("pgcopydb or wal2json is missing")
    x = Move("create table t (id serial primary key, v text); insert into t (v) values ('a');"
             " create table u (t int references t)")
    ours.connect().query(f"create database new_{x.name}")
    if cells(x.there, "select from pg_settings where name = 'output_plugin_libraries'"):
        x.there.query("alter system set output_plugin_libraries = pgoutput, wal2json")
        x.there.query("select pg_reload_conf()")
    with tempfile.TemporaryDirectory() as folder:
        source = f"postgresql://postgres@/{x.name}?host={oracle.HOST}&port={oracle.PORT}"
        env = os.environ | {"PGCOPYDB_SOURCE_PGURI": source,
                            "PGCOPYDB_TARGET_PGURI": x.target, "XDG_DATA_HOME": folder, "TMPDIR": folder}
        clone = subprocess.Popen(["pgcopydb", "clone", "--follow", "--dir", f"{folder}/work"], env=env,
                                 stdout=subprocess.DEVNULL,
                                 stderr=subprocess.DEVNULL, start_new_session=True)
        try:
            wait_until(lambda: cells(x.here(), "select from pg_constraint where conname = 'u_t_fkey'"),
                       "the copy is complete")
            x.there.query("insert into t (v) values ('b'); update t set v = 'c' where id = 1")
            subprocess.run(["pgcopydb", "stream", "sentinel", "set", "endpos", "--current"], env=env,
                           capture_output=True, check=True)
            x.there.query("insert into u values (1)")  # it ends when it sees a change beyond the position
            assert clone.wait(120) == 0
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(clone.pid, signal.SIGKILL)
    assert cells(x.here(), "table t order by 1") == [["1", "c"], ["2", "b"]]


def the_manuals_examples_run():
    x = Move("create table orders (id serial primary key, total numeric); insert into orders (total) values (20), (22);"
             "create table visits (at timestamptz); insert into visits values (now())")
    x.there.query(f"alter database {x.name} connection limit 50")
    with server.Server(PROGRAM, "--set", "wal_retrieve_retry_interval=200ms") as s:  # it has no host rules
        manual.run("COMING_FROM_POSTGRESQL.md", s, {"SOURCE": x.source})
        target = f"postgresql://postgres:secret@127.0.0.1:{s.port}/shop"
        s.connect(database="shop", password="secret").query("alter table visits add page text")
        manual.run("MIGRATION_SCHEMA_CHANGES.md", s, {"SOURCE": x.source, "TARGET": target})
        manual.run("MIGRATION_FAILBACK.md", s, {"SOURCE": x.source, "TARGET": target})
    assert value(x.there, "select nextval('orders_id_seq')") == "4"


def check_warns_of_the_differences_that_the_schema_shows():
    x = Move("""create unlogged table cache (a int); create table tuned (a int) with (fillfactor = 70);
        create table plain (id serial primary key) with (autovacuum_analyze_threshold = 9); create sequence s cache 9;
        create view sampled as select * from plain tablesample system (1); create type pair as (a int);
        create view checked as table plain with check option; create table nested (p pair[]);
        create function is_new() returns bool language sql as 'select xmax = 0 from public.plain';
        create role analyst; alter function is_new owner to analyst;
        create materialized view report as select is_new()""")
    assert set(findings(x.run("check"), "warning")) == {
        "TABLE public.cache", "TABLE public.tuned", "SEQUENCE public.s", "VIEW public.sampled", "VIEW public.checked",
        "COLUMN public.nested.p", "FUNCTION public.is_new()", "MATERIALIZED VIEW public.report"}


def event_triggers_may_rely_on_the_search_path():
    x = Move("""create table ddl (id serial primary key, tag text); create table keyless (a int);
        create materialized view m as table keyless;
        create function note() returns event_trigger language plpgsql
            as 'begin insert into ddl (tag) values (tg_tag); end';
        create function look() returns event_trigger language plpgsql as 'begin perform from ddl; end';
        create event trigger note on ddl_command_end execute function note();
        create event trigger look on ddl_command_start execute function look();
        alter event trigger look enable always""")
    assert "EVENT TRIGGER note" in findings(x.run("start"), "note")
    x.run("finish", "--way-back")
    x.here().query("comment on table keyless is null")
    x.run("back")
    assert cells(x.there, "select tag from ddl") == [["COMMENT"]] and x.traces() == []


def an_earlier_level_compares_everything():
    x = Move("create table t (id int primary key, a int)")
    x.target += "?options=-ccompatibility_level%3D0.3%20-ccode_privileges%3Dauthor"
    assert "SETTING code_privileges" in findings(x.run("start", "--offline"), "warning")
    x.here().query("create index extra on t (a)")
    for step in "status", "verify", "finish":
        assert list(findings(x.run(step, ok=False))) == ["INDEX public.extra"], step


with ours:
    tap.run(the_manuals_examples_run, everything_moves_and_the_source_follows_back, verify_names_the_rows_that_differ,
            changed_definitions_are_named, abort_leaves_the_source_as_it_was,
            generated_columns_in_an_identity_break_no_writes, a_finish_that_is_run_again_sees_what_has_changed,
            the_servers_defaults_for_clients_are_copied, what_is_refused_is_listed_and_can_be_left_out,
            foreign_tables_move_without_their_rows,
            check_analyzes_the_applications_statements, offline_changes_nothing_in_the_source,
            an_owner_with_replication_suffices, finish_notices_every_late_write,
            rows_that_a_definition_has_changed_are_noticed, no_trigger_fires_twice, bad_requests_name_their_cause,
            pgbench_moves_while_it_writes_and_all_are_killed, pgcopydb_clones_and_follows,
            check_warns_of_the_differences_that_the_schema_shows, event_triggers_may_rely_on_the_search_path,
            an_earlier_level_compares_everything,
            *([a_schema_of_version_18_moves, only_text_search_gets_the_stemmers_of_version_18]
              if IS_VERSION_18 else []))
