"""`rustdb migrate` spares its source, proves the two databases equal, follows what is new, and returns.

    tests/wire/test_migrate_guarantees.py PROGRAM
"""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import subprocess
import tempfile
import threading

os.environ["LOCPATH"] = "."  # PostgreSQL then finds a locale in its data directory
import certificates  # noqa: E402
import oracle  # noqa: E402
import server  # noqa: E402
import tap  # noqa: E402
from answers import cells, value, wait_until  # noqa: E402
from moves import PROGRAM, Move, facts, findings, migrate, ours  # noqa: E402

ORACLE = pathlib.Path(oracle.HOST)
VERSION = int(value(oracle.connect(), "show server_version_num")) // 10000


def configure(name, setting):
    """None resets it."""
    with contextlib.closing(oracle.connect()) as c:
        before = value(c, "select pg_conf_load_time()")
        c.query(f"alter system set {name} = '{setting}'" if setting else f"alter system reset {name}")
        c.query("select pg_reload_conf()")
        wait_until(lambda: value(c, "select pg_conf_load_time()") != before, "the setting is read")


@contextlib.contextmanager
def configured(name, setting):
    configure(name, setting)
    try:
        yield
    finally:
        configure(name, None)


# ---- the source comes first ----

def the_target_is_no_synchronous_standby():
    started, new = Move("create table t (a int)"), Move()
    started.run("start")
    with configured("synchronous_standby_names", "*"):
        for x, step in (new, "check"), (new, "start"), (started, "status"), (started, "verify"):
            assert list(findings(x.run(step, ok=False))) == ["SETTING synchronous_standby_names"], step
        started.run("abort")
    assert started.traces() == new.traces() == []


def no_commit_counts_on_the_target():
    x = Move("create table t (a int)")
    x.run("start")
    x.there.query("set synchronous_commit = local")
    slot = f"select from pg_replication_slots, pg_stat_replication where pid = active_pid and database = '{x.name}'"
    with configured("synchronous_standby_names", "*"):
        lsn = value(x.there, "insert into t values (1) returning pg_current_wal_insert_lsn()")
        wait_until(lambda: x.is_equal("table t"), "the row arrives")
        applied = value(x.there, "select now()")
        wait_until(lambda: cells(x.there, f"{slot} and reply_time - '{applied}' > '2 s'"), "the target reports")
        assert cells(x.there, f"{slot} and (sync_state = 'sync' or confirmed_flush_lsn > '{lsn}')") == []
    wait_until(lambda: cells(x.there, f"{slot} and confirmed_flush_lsn > '{lsn}'"), "the slot advances")
    assert "TARGET" in findings(migrate("abort", "--from", x.source, "--to", x.target + "?dbname=postgres"), "warning")
    assert x.traces() == [], "abort needs no record"
    x.run("abort")


def names_its_blocker(x, step, pid):
    with subprocess.Popen([PROGRAM, "migrate", *x.arguments(step), "--json", "--wait", "300"],
                          stdout=subprocess.PIPE) as p:
        is_named = any(json.loads(line).get("object") == f"SESSION {pid}" for line in p.stdout)
        p.kill()
    return is_named


def waits_are_bounded_and_name_their_cause():
    x = Move("create table keyless (a int)")
    for holds in "lock keyless", "table keyless":
        x.there.query(f"begin; {holds}")
        x.run("start", "--wait", "1", ok=False)
        assert names_its_blocker(x, "start", x.there.pid), holds
        x.there.query("rollback")
    x.run("start")
    x.there.query("begin; insert into keyless values (1)")
    assert "--wait" in x.run("verify", "--wait", "1", ok=False)[-1]["advice"]
    x.run("abort", "--wait", "1", ok=False)
    x.there.query("rollback")
    assert len(x.traces()) == 1, "the slot is gone, and the publication waits for the lock"
    x.run("abort")
    assert x.traces() == []


def abort_needs_no_target_and_waits_for_no_step():
    x = Move("create table t (a int primary key)")
    x.run("start")
    assert "TARGET" in findings(migrate("abort", "--from", x.source, "--to", x.target + "_gone"), "warning")
    assert x.traces() == []
    step = x.here(application_name="rustdb migrate")
    step.query("select pg_advisory_lock(hashtext('rustdb_migrate'), 0)")
    x.run("abort")
    assert cells(x.here(), "table rustdb_subscriptions") == []


def no_code_runs_as_the_sources_superuser():
    x = Move("""create extension pg_stat_statements; create role author; grant create on schema public to author;
        set role author; create function seen(int) returns int immutable language plpgsql as
            $$begin raise log 'seen by %', current_user; return $1; end$$;
        create domain amount as int check (public.seen(value) > 0); create temp table scratch ();
        create table calls (a text check (set_config('app.a', a, true) <> ''));
        create table t (a int); create index on t ((a + seen(1))); insert into t values (1);
        create unlogged table u (like t including all); insert into u values (1)""")
    x.there.query("explain select '{1}'::amount[], (select 1 from scratch)")
    for step in "check", "start", "verify":
        x.run(step)
    if VERSION < 16:
        assert list(findings(x.run("finish", "--way-back", ok=False))) == [
            "CODE of public.seen(integer)", "CODE of the check calls_a_check of public.calls"]
    x.run("finish")
    log = (ORACLE / "server.log").read_text()
    assert "seen by author" in log and "seen by postgres" not in log and x.is_equal("table t union all table u")


def later_code_on_the_way_back_is_named():
    x = Move("create role late; create table t (a text); alter table t owner to late, enable row level security,"
             " force row level security")
    x.run("start")
    x.run("finish", "--way-back")
    for c in x.there, x.here():
        c.query("alter table t add constraint c check (set_config('app.a', a, true) <> '')")
    for step in "status", "verify":
        assert list(findings(x.run(step, "--wait", "300", ok=False))) == ["CODE of the check c of public.t"]
    x.run("abort")


def names_stay_names():
    ours.connect().query("create role ops password 'of the target'")
    password = "select rolpassword from pg_authid where rolname = 'ops'"
    before = value(ours.connect(), password)
    names = ['"ops; Type: ROLE; Schema: -; Owner: x"', '"i; Type: INDEX; Schema: "', '"a.b".c', 'a."b.c"',
             '"new\nline %s"']
    x = Move("create role ops password 'of the source'; create schema a; create schema \"a.b\";" + "".join(
        f"create table {t} (id serial primary key, up int references {t}); insert into {t} default values;"
        for t in names))
    x.run("start")
    x.run("finish")
    assert value(ours.connect(), password) == before and all(x.is_equal(f"table {t}") for t in names)


def passwords_come_from_a_file_for_each_side():
    x = Move("create role filed superuser login password 'one'; create table t as select 1 as a")
    ours.connect().query("create role filed_here superuser login password 'two'")
    rules = ORACLE / "data/pg_hba.conf"
    rules.write_text("local all filed md5\n" + rules.read_text())
    configure("work_mem", None)
    with tempfile.NamedTemporaryFile("w") as one, tempfile.NamedTemporaryFile("w") as two:
        print("*:*:*:filed:one", file=one, flush=True)
        print("*:*:*:filed_here:two", file=two, flush=True)
        x.source += f" user=filed passfile={one.name}"
        x.target += f"?user=filed_here&passfile={two.name}"
        x.run("start")
        assert "passfile" not in value(x.here(), "select string_agg(subconninfo, '') from pg_subscription")
        for step in ["finish", "--way-back"], ["back"]:
            x.run(*step)


def a_passphrase_is_no_argument_of_pg_dump():
    x = Move()
    authority = certificates.Authority(ours.folder, "root")
    certificate, key = authority.sign("server", "db.invalid", "DNS:db.invalid")
    shown, locked = authority.sign("client", "postgres", passphrase="open $sesame")
    wrapper = pathlib.Path(ours.folder, "pg_dump")
    wrapper.write_text('#!/bin/sh\necho "$@" >>"$0.log"\nexec pg_dump "$@"\n')
    wrapper.chmod(0o700)
    with server.Server(PROGRAM, "--set", "ssl=on", "--set", f"ssl_cert_file={certificate}",
                       "--set", f"ssl_key_file={key}") as s:
        x.target = (f"host=127.0.0.1 port={s.port} user=postgres dbname=postgres sslmode=require sslcert={shown}"
                    f" sslkey={locked} sslpassword='open $sesame'")
        x.run("start", "--offline")
        x.run("verify", "--pg-dump", str(wrapper))
    arguments = wrapper.with_suffix(".log").read_text()
    assert "sslkey" in arguments and "sesame" not in arguments, arguments


# ---- success means equal ----

PLANTS = {
    "ROW (1) of public.t": "update t set n = 2",
    "TABLE public.t": "alter table t alter n set default 5",
    "TABLE public.worded": "alter table worded drop constraint c, add constraint c check (v in ('a', 'c'))",
    "TABLE public.extra": "create table extra ()",
    "TABLE public.owned": "alter table owned owner to reader",
    "VIEW public.v": "create or replace view v as select n + 1 as n from t",
    "FUNCTION public.f()": "alter function f security definer",
    "TRIGGER public.t g": "alter table t disable trigger g",
    "INDEX public.one": "drop index one",
    "FK CONSTRAINT public.owned k": "alter table owned drop constraint k",
    "POLICY public.t p": "alter policy p on t using (true)",
    "ROW SECURITY public.t": "alter table t disable row level security",
    "ACL public: TABLE t": "grant delete on t to reader",
    "ROLE reader": "alter role reader bypassrls",
    "MEMBERSHIP of reader in pg_monitor": "grant pg_monitor to reader",
    "RIGHT to SET log_statement of reader": "grant set on parameter log_statement to reader",
    "DATABASE": "revoke connect on database {database} from public",
    "SETTING app.region": "alter database {database} set app.region = 'south'",
    "SETTING work_mem of reader": "alter role reader in database {database} set work_mem = '9MB'",
    "SEQUENCE public.s": "alter sequence s cycle",
    "VALUE of public.t_id_seq": "select setval('t_id_seq', 99)"}


def verify_finds_a_planted_difference_of_each_kind():
    x = Move("""create role reader; create table t (id serial primary key, n int); insert into t (n) values (1);
        create table worded (v varchar constraint c check (v in ('a', 'b')));
        create table kept (like worded including all);
        create table owned (t int constraint k references t); create view v as select n from t; create sequence s;
        create function f() returns trigger language plpgsql as 'begin return new; end';
        create trigger g before insert on t execute function f(); create unique index one on t (n);
        alter table t enable row level security; create policy p on t using (n > 0); grant select on t to reader""")
    x.there.query(f"alter database {x.name} set app.region = 'north'")
    x.run("start")
    x.run("verify")
    x.here().query(";".join(PLANTS.values()).format(database=f"new_{x.name}"))
    assert set(findings(x.run("verify", ok=False))) == set(PLANTS)
    accepts = [f"--accept={name}" for name in PLANTS]
    assert set(PLANTS) <= set(findings(x.run("verify", *accepts), "warning"))
    but_one = [option for option in accepts if "POLICY" not in option]
    assert list(findings(x.run("finish", "--no-verify", *but_one, ok=False))) == ["POLICY public.t p"]
    x.run("finish", *accepts)
    x.here().query("drop owned by reader; alter role reader nobypassrls; revoke pg_monitor from reader")


def what_rustdb_does_not_keep_is_named():
    x = Move("""create table t (a varchar check (a in ('x', 'y'))) with (toast.autovacuum_enabled = off);
        create extension pg_stat_statements; create role resetter;
        grant execute on function pg_stat_statements_reset to resetter""")
    x.run("start", "--offline")
    wrapper = pathlib.Path(ours.folder, "other_dump")  # with a dropped clause that is not known to be harmless
    wrapper.write_text('#!/bin/sh\npg_dump "$@" | sed "s/WITH (toast.*)/WITHOUT OIDS/"\n')
    wrapper.chmod(0o700)
    for step in "verify", "finish", "check":
        assert list(findings(x.run(step, "--pg-dump", str(wrapper), ok=False))) == ["CLAUSE of TABLE public.t"]
        warnings = findings(x.run(step), "warning")
        assert warnings["CLAUSE of TABLE public.t"].endswith(": WITH autovacuum_enabled off"), warnings
    x.here().query("set role resetter; select pg_stat_statements_reset(), public.pg_stat_statements_reset()")


def check_loads_every_row():
    x = Move("""create function fits(int) returns bool language sql as 'select true';
        create table t (a int check (fits(a)), b text); insert into t select generate_series(1, 4000), repeat('x', 900);
        create or replace function fits(int) returns bool language sql as 'select $1 <> 2000';
        create domain d int; create table old (a d); create table heir () inherits (old); insert into heir values (0);
        alter table old add check (a > 0) not valid; alter domain d add check (value > 0) not valid""",
             "template template0 locale 'C.utf8@other'")
    assert list(findings(x.run("check", ok=False))) == ["ROWS of public.t"]
    assert "invalid locale name" in findings(x.run("check", "--no-verify"), "warning")["DATABASE"]


def two_starts_create_one_target():
    x = Move()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(lambda _: x.run("start", "--offline", "--wait", "300"), range(2)))
    assert cells(x.here(), "select stage from rustdb_migrate.state") == [["started"]]


def an_interrupted_switch_advances_sequences():
    x = Move("create sequence up; create sequence down increment -1; create sequence used")
    x.run("start", "--offline")
    here = x.here()
    here.query("update rustdb_migrate.state set stage = 'finishing'; select setval('used', 9), nextval('down')")
    x.there.query("select setval('up', 5), setval('down', -5), setval('used', 5)")
    x.run("finish")
    assert cells(here, "select nextval('up'), nextval('down'), nextval('used')") == [["6", "-6", "10"]]


def writes_after_a_failed_switch_go_back():
    x = Move("create table keyless (a int)")
    x.run("start")
    here = x.here()
    here.query("select pg_create_logical_replication_slot('taken_' || i, 'pgoutput', true) from generate_series(1,"
               " current_setting('max_replication_slots')::int - (select count(*) from pg_replication_slots)) i")
    x.run("finish", "--way-back", ok=False)
    assert value(here, "select stage from rustdb_migrate.state") == "started", "the way back has no slot yet"
    here.query("select pg_drop_replication_slot(slot_name) from pg_replication_slots where slot_name ~ '^taken_'")
    x.there.query("begin; table keyless")
    x.run("finish", "--way-back", "--wait", "2", ok=False)
    x.there.query("commit")
    x.here().query("insert into keyless values (1)")
    x.run("finish", "--way-back", "--no-verify")
    x.run("verify")


def a_dropped_role_and_a_new_member_are_differences():
    x = Move("create role leaver superuser login; create role team")
    x.run("start", "--offline")
    x.there.query("drop role leaver")
    x.here().query("create user joiner in role team; create user unrelated")
    assert set(findings(x.run("finish", ok=False))) == {"ROLE leaver", "ROLE joiner", "MEMBERSHIP of joiner in team"}
    x.here().query("drop role leaver, joiner")
    x.run("finish")


def jobs_are_compared_and_active_on_one_side():
    """The source has only pg_cron's table, through a setting of Debian's PostgreSQL."""
    x = Move()
    if not cells(x.there, "select from pg_settings where name = 'extension_destdir'"):
        raise tap.Skip("PostgreSQL is not Debian's")
    shared = value(x.there, "select setting from pg_config where name = 'SHAREDIR'")
    folder = pathlib.Path(f"{ORACLE}{shared}/extension")
    folder.mkdir(parents=True)
    (folder / "pg_cron.control").write_text("default_version = '1.6'\nschema = pg_catalog\n")
    (folder / "pg_cron--1.6.sql").write_text("""create schema cron; create table cron.job (jobid bigint primary key,
        schedule text, command text, nodename text, nodeport int, database text default current_database(),
        username text, active bool, jobname text); select pg_extension_config_dump('cron.job', '');
        create table cron.job_run_details (jobid bigint, runid bigint, job_pid int, database text, username text,
        command text, status text, return_message text, start_time timestamptz, end_time timestamptz);
        select pg_extension_config_dump('cron.job_run_details', '')""")
    x.there.query(f"set extension_destdir = '{ORACLE}'; create extension pg_cron; insert into cron.job select i,"
                  f" '0 0 30 2 *', 'select 1', 'localhost', {oracle.PORT}, current_database(), user, i = 1"
                  " from generate_series(1, 2) i")
    x.run("start")
    here = x.here()

    def active():
        return [cells(c, "select jobid from cron.job where active and database = current_database()")
                for c in (x.there, here)]
    here.query("update cron.job set command = 'select 2' where jobid = 2")
    assert list(findings(x.run("verify", ok=False))) == ["ROW (2) of cron.job"] and active() == [[["1"]], []]
    for step in "start", "finish":
        assert "cron.job" in x.run(step, ok=False)[-1]["error"], "the target's own job would be lost"
    here.query("insert into cron.job_run_details (runid) values (1)")
    x.run("start", "--copy-again", "cron.job")
    assert "cron.job_run_details" in x.run("finish", ok=False)[-1]["error"]
    here.query("delete from cron.job_run_details")
    x.run("finish", "--way-back")
    assert active() == [[], [["1"]]]
    x.run("back")
    assert active() == [[["1"]], []]


def rows_are_loaded_under_the_databases_settings():
    x = Move("""create schema lib; set search_path = public, lib; set timezone = 'Asia/Tokyo';
        create function lib.inner_day(timestamptz) returns date immutable language sql as 'select $1::date';
        create function day_of(timestamptz) returns date immutable language plpgsql as
            'begin return inner_day($1); end';
        create table t (at timestamptz, day date generated always as (day_of(at)) stored);
        create index on t (day_of(at));
        create function inlined(timestamptz) returns date immutable language sql as 'select inner_day($1)';
        alter table t add check (inlined(at) = '2024-03-01');
        insert into t values ('2024-03-01 01:00'); create publication everything for all tables""")
    assert list(findings(x.run("check", ok=False))) == ["ROWS of public.t"]
    x.there.query(f"alter database {x.name} set search_path from current;"
                  f"alter database {x.name} set timezone from current;"
                  f"alter role postgres in database {x.name} set timezone = 'America/Lima'")
    x.run("check")
    x.run("start")
    x.there.query("insert into t values ('2024-03-01 02:00')")
    x.run("finish")
    assert value(x.here(), "set enable_seqscan = off; select count(*) from t where day_of(at) = '2024-03-01'") == "2"


def keyless_rows_that_print_alike_stay_apart():
    """Moscow's zone kept its name through the repeated hour, and this DateStyle prints the name."""
    shapes = ["array[at]", "tstzrange(at, null)", "at::moment", "array[('{}', tstzrange(at, null))::note]"]
    x = Move("create domain moment as timestamptz; create type note as (body json, during tstzrange);" + "".join(
        f"""create table t{i} as select {shape} as v
                from generate_series(timestamptz '2014-10-25 21:30Z', '2014-10-25 22:30Z', '1 hour') at;"""
        for i, shape in enumerate(shapes)))
    x.there.query(f"alter database {x.name} set timezone = 'Europe/Moscow';"
                  f"alter database {x.name} set datestyle = sql")
    x.run("start")
    for i in range(len(shapes)):
        x.there.query(f"delete from t{i} where ctid = '(0,2)'")
    x.run("finish")
    for i in range(len(shapes)):
        assert "21:30" in value(x.here(), f"set timezone = utc; select v from t{i}")


def settings_and_grantors_arrive_or_are_named():
    x = Move("create role hider superuser login; alter role hider set timezone = 'UTC'; create role giver;"
             "create table t (); grant select on t to giver with grant option; set role giver;"
             "grant select on t to hider; reset role", "encoding 'LATIN2' template template0")
    x.source += " user=hider"
    with configured("timezone", "America/Chicago"), configured("transform_null_equals", "on"):
        for step in "start", "finish":
            assert "SETTING transform_null_equals" in findings(x.run(step), "warning")
    stored = value(x.here(), "select setconfig from pg_db_role_setting join pg_database d on d.oid = setdatabase"
                             " where datname = current_database()")
    assert "TimeZone=America/Chicago" in stored and "client_encoding=LATIN2" in stored
    assert x.is_equal("select grantor::regrole, grantee::regrole, is_grantable from pg_class, aclexplode(relacl)"
                      " where relname = 't' and privilege_type = 'SELECT'")


def make_locale(name):
    if subprocess.run(f"localedef -f UTF-8 -i {name} {ORACLE}/data/{name}.UTF-8", shell=True, capture_output=True,
                      check=False).returncode != 0:
        raise tap.Skip("the package locales is missing")


def the_way_back_refuses_settings_that_misread_values():
    make_locale("es_AR")  # it reads $12.50 as 1250
    x = Move("create table t (m money, a text[])")
    x.there.query(f"alter database {x.name} set lc_monetary = 'es_AR.UTF-8';"
                  f"alter database {x.name} set array_nulls = off")
    x.run("start")
    assert set(findings(x.run("finish", "--way-back", ok=False))) == {"WAY BACK under lc_monetary",
                                                                      "WAY BACK under array_nulls"}
    for c, name in (x.there, x.name), (x.here(), f"new_{x.name}"):
        for setting in "lc_monetary = 'C'", "array_nulls = on":
            c.query(f"alter role postgres in database {name} set {setting}")
    x.run("finish", "--way-back")
    x.here().query("insert into t values (12.5, '{NULL}')")
    x.run("back")

    x = Move()
    x.there.query(f"alter database {x.name} set lc_monetary = 'es_AR.UTF-8'")
    x.run("start")
    x.run("finish", "--way-back")
    x.here().query("create table later as select 12.5::money")
    for _ in range(2):
        assert list(findings(x.run("start", ok=False))) == ["WAY BACK under lc_monetary"]
    x.run("abort", "--wait", "1")


def money_with_other_decimals_is_refused():
    make_locale("ja_JP")
    x = Move("create domain price as money; create table t (p price[]); insert into t values ('{1500}');"
             "create publication p for table t")
    x.there.query(f"alter database {x.name} set lc_monetary = 'ja_JP.UTF-8'")
    assert list(findings(x.run("start", ok=False))) == ["COLUMN public.t.p"]
    here = x.here()
    here.query("create table t (p money[])")
    here.query(f"create subscription yen connection '{x.source}' publication p")
    wait_until(lambda: cells(here, "select from rustdb_subscriptions where error ~ 'money with 0 decimals'"),
               "it fails")
    here.query("drop subscription yen")
    assert cells(here, "table t") == []


def check_refuses_partitions_by_the_hash_of_an_enum():
    x = Move("create type e as enum ('a'); create table t (k e) partition by hash (k)")
    events = x.run("check", ok=False)
    assert list(findings(events)) == ["PARTITION KEY of public.t"]


def createrole_keeps_the_limits_of_the_source():
    x = Move("create table t (id int primary key); create role maker createrole")
    x.run("start")
    x.run("status")
    marks = value(x.here(), "select rolconfig from pg_roles where rolname = 'maker'")
    assert VERSION < 16 or marks == "{rustdb.createrole_limits=on}", marks
    x.run("finish")
    x.there.query("drop role maker")


# ---- life goes on, in both directions ----

PARTITIONED = """create table kind (id int primary key); insert into kind values (1);
    create table job (id serial, month int, kind int references kind, primary key (id, month))
        partition by list (month);
    create index on job (kind); create table job_1 partition of job for values in (1);
    insert into job (month, kind) select 1, 1 from generate_series(1, 10); create unlogged table scratch (a int);
    alter default privileges in schema public grant all on tables to pg_monitor with grant option;
    alter default privileges grant usage on sequences to public;
    alter default privileges revoke usage on types from public"""
NEW_TABLES = """create table job_2 partition of job for values in (2); update job set month = 2 where id <= 4;
    create type size as enum ('s'); create table tenant (id serial, size size, kind int references kind);
    create table month (id int primary key); insert into month values (1), (2);
    alter table job add foreign key (month) references month; alter table month add check (id > 1) not valid;
    alter table tenant add plan varchar(9) check (plan in ('free', 'paid'));
    revoke all on month from pg_monitor; revoke all on tenant_id_seq from public; grant usage on type size to public;
    insert into kind values (2); insert into tenant (size, kind) values ('s', 2)"""
if VERSION >= 18:
    NEW_TABLES += "; alter table month add name text; alter table month add not null name not valid"


def new_tables_are_followed_and_one_is_copied_again():
    x = Move(PARTITIONED)
    x.run("start")
    x.there.query(NEW_TABLES)
    assert "TABLE public.job_2" in findings(x.run("status", ok=False))
    x.run("verify")
    x.there.query("update tenant set kind = 1; insert into job (month) values (2)")
    wait_until(lambda: x.is_equal("table job") and x.is_equal("table tenant"), "the new tables follow")
    x.here().query("delete from job where id in (1, 9)")
    x.run("start", "--copy-again", "job")
    assert x.is_equal("table job")
    ddl = "alter table tenant rename to client; alter table kind add created timestamptz default now()"
    x.there.query(ddl)
    assert "renamed" in x.run("verify", ok=False)[-1]["error"]
    x.here().query(ddl)
    x.run("finish")
    assert x.is_equal("table kind") and x.traces() == []


def a_record_of_an_earlier_release_is_finished():
    x = Move("create table t as select 1 as a", "encoding 'LATIN2' template template0")
    x.run("start")
    here = x.here(client_encoding="UTF8")
    version = value(x.there, "select attrelid || ' ' || sum(xmin::text::int8) from pg_attribute"
                             " where attrelid = 't'::regclass group by attrelid")
    here.query(f"""set search_path = rustdb_migrate; alter database new_{x.name} reset client_encoding;
        delete from entries where object = 'SETTING client_encoding';
        update entries set sql = '-- version {version}' || chr(10) || sql where object = 'TABLE public.t';
        drop table accepted; alter table copied drop version; alter table state drop equal_scripts""")
    copied_at = value(here, "select lsn from copied")
    assert "SETTING client_encoding" in findings(x.run("finish"), "note")
    assert value(here, "select lsn from copied") == copied_at


@contextlib.contextmanager
def repeating(c, sql):
    stop = threading.Event()

    def write():
        while not stop.wait(0.01):
            c.query(sql)
    thread = threading.Thread(target=write)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


def the_way_back_is_verified_and_taken():
    x = Move(PARTITIONED + "; create materialized view total as select count(*) from job")
    x.run("start")
    x.run("finish", "--way-back")
    here = x.here()
    here.query(NEW_TABLES + "; insert into scratch values (1); select lo_from_bytea(5000, 'x');"
               "revoke update on large object 5000 from postgres")
    assert "ROWS of public.job_2" in findings(x.run("status", ok=False))
    with repeating(here, "insert into job (month) values (1), (2)"):
        x.run("start")
        x.there.query("delete from job where id = 7")
        assert findings(x.run("verify", ok=False)) == {"ROW (7,1) of public.job_1": "it is only in the target"}
    x.run("back", ok=False)
    if VERSION >= 14:  # as after a crash at the end of a table's copy
        x.there.query("update pg_subscription_rel set srsubstate = 'f' where srrelid = 'tenant'::regclass")
    x.run("start", "--copy-again", "job_1")
    here.query("refresh materialized view total")
    for _ in range(2):
        x.run("back")
    for sql in "table job", "table tenant", "table scratch", "table total":
        assert x.is_equal(sql), sql
    assert x.is_equal("select lo_get(5000), lomacl, nextval('job_id_seq') from pg_largeobject_metadata")
    assert cells(here, "select from pg_replication_slots where database = current_database()") == []
    assert facts(x.run("status"))["stage"] == "returned"


def a_table_goes_back_anew_with_each_row_once():
    """The source's worker is held up in a transaction that has written to t."""
    x = Move("create table t (a int); create table held (a int); create table replaced (a float8); create role keeper;"
             "alter table held owner to keeper; revoke insert on held from keeper")
    x.there.query(f"alter database {x.name} set extra_float_digits = 0")
    x.run("start")
    x.run("finish", "--way-back")
    here, holder = x.here(), oracle.connect(x.name)
    holder.query("begin; lock held in share mode")
    here.query("insert into t values (1); insert into held values (1); insert into t values (2)")
    waiting = "select pid from pg_locks where not granted and relation = 'held'::regclass"
    wait_until(lambda: cells(x.there, waiting), "the worker waits")
    worker = value(x.there, waiting)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        copying = pool.submit(x.run, "start", "--copy-again", "t")
        wait_until(lambda: copying.done() or not cells(x.there, f"select from pg_locks where pid = {worker}"),
                   "the worker has been ended")
        holder.query("commit")
        copying.result()
    here.query("drop table replaced; create table replaced (a float8); insert into replaced values (0.1::float8 + 0.2)")
    x.run("back")


def an_upgrade_that_ran_on_both_sides_is_survived():
    """Its changes have names of tables and columns that exist neither before nor after it."""
    x = Move("create table t0 (id int primary key, c0 int); insert into t0 values (0, 0); create table kept (a int);"
             "create table gone0 (a int); create table gone1 (a int)")
    x.run("start")
    for i, (sender, receiver) in enumerate([(x.there, x.here()), (x.here(), x.there)]):
        upgrade = f"""alter table t{i} add spare int; update t{i} set spare = 1; alter table t{i} drop spare;
            alter table t{i} rename c{i} to c{i + 1}; alter table t{i} rename to t{i + 1};
            insert into t{i + 1} values ({i + 1}); truncate gone{i}; insert into gone{i} values (1);
            drop table gone{i}"""
        receiver.query(upgrade)
        sender.query(f"{upgrade}; insert into kept values ({i}); insert into t{i + 1} values ({i + 10})")
        if sender is x.there:
            sender.query("alter table kept rename to away; insert into away values (5);"
                         "alter table away rename to kept")
            x.run("finish", "--way-back", "--no-verify")
        else:
            x.run("start", "--copy-again", "t2")
            x.run("back", "--no-verify")
        assert x.is_equal(f"table t{i + 1}") and x.is_equal("table kept")


def changes_under_a_temporary_name_are_not_lost():
    tables = ["s.filled", "s.emptied", "hidden", "one", "two", "s.idle"]
    x = Move("create schema s;" + "".join(f"create table {t} as select 0 as a;" for t in tables))
    x.run("start")
    here, idle = x.here(), "select lsn from rustdb_migrate.copied where name = 's.idle'"
    copied_at = value(here, idle)
    swap = "alter table one rename to away; alter table two rename to one; alter table away rename to two"
    here.query("alter table hidden rename to away")
    x.there.query("alter schema s rename to away")
    x.there.query(f"""insert into away.filled values (1); truncate away.emptied; insert into hidden values (1);
        {swap}; insert into one values (1); {swap}""")
    x.there.query("alter schema away rename to s")
    wait_until(lambda: cells(here, "select from one where a = 1"), "the transaction is applied")
    here.query("alter table away rename to hidden")
    x.run("finish", "--no-verify")
    assert [t for t in tables if not x.is_equal(f"table {t}")] == []
    assert value(here, idle) == copied_at


def versions_of_columns_in_a_dump_are_no_difference():
    """The script writes pg_attver as a pg_dump does that is older than the server. Its value differs in each run."""
    x = Move("create table t (a int, b int, c int); alter table t alter a set (n_distinct = 1),"
             " alter b set (n_distinct = 2), alter c set statistics 3")
    with tempfile.TemporaryDirectory() as folder:
        program = pathlib.Path(folder, "pg_dump")
        program.write_text("""#!/bin/sh
            pg_dump "$@" | sed "s/(n_distinct=1/(pg_attver=$$, n_distinct=1/; s/n_distinct=2/&, pg_attver=$$/
                                s/STATISTICS 3/(pg_attver=$$)/"
            """, encoding="utf-8")
        program.chmod(0o700)
        x.run("start", "--offline", "--pg-dump", str(program))
        x.run("status", "--pg-dump", str(program))
    options = "select attoptions from pg_attribute where attrelid = 't'::regclass and attnum > 0 order by attnum"
    assert cells(x.here(), options) == [["{n_distinct=1}"], ["{n_distinct=2}"], [None]]
    x.here().query("alter table only t alter column c set (pg_attver=5000000000)")  # as psql restores such a dump


def a_backlog_is_not_dropped_in_silence():
    x = Move("create table t (id int primary key); create table deferred (id int primary key deferrable, j json);"
             "create table computed (a int, id int generated always as (a) stored primary key)")
    x.run("start")
    subscription = f"SUBSCRIPTION {facts(x.run('status'))['name']}_back"
    warnings = findings(x.run("finish", "--way-back"), "warning")
    assert {name for name in warnings if "TABLE" in name} == {"TABLE public.computed", "TABLE public.deferred"}
    for c in x.there, x.here():
        c.query("insert into t values (1)")
    assert subscription in findings(x.run("status", "--wait", "2", ok=False))
    x.run("back", "--wait", "2", ok=False)
    assert subscription in findings(x.run("abort"), "warning")


configure("wal_retrieve_retry_interval", "200ms")
with ours:
    tap.run(the_target_is_no_synchronous_standby, waits_are_bounded_and_name_their_cause,
            abort_needs_no_target_and_waits_for_no_step, no_code_runs_as_the_sources_superuser, names_stay_names,
            passwords_come_from_a_file_for_each_side, verify_finds_a_planted_difference_of_each_kind,
            a_passphrase_is_no_argument_of_pg_dump, a_dropped_role_and_a_new_member_are_differences,
            jobs_are_compared_and_active_on_one_side, rows_are_loaded_under_the_databases_settings,
            settings_and_grantors_arrive_or_are_named, check_refuses_partitions_by_the_hash_of_an_enum,
            createrole_keeps_the_limits_of_the_source,
            new_tables_are_followed_and_one_is_copied_again, the_way_back_is_verified_and_taken,
            a_backlog_is_not_dropped_in_silence, money_with_other_decimals_is_refused,
            a_record_of_an_earlier_release_is_finished, no_commit_counts_on_the_target, check_loads_every_row,
            later_code_on_the_way_back_is_named, what_rustdb_does_not_keep_is_named,
            an_interrupted_switch_advances_sequences, two_starts_create_one_target,
            a_table_goes_back_anew_with_each_row_once, the_way_back_refuses_settings_that_misread_values,
            writes_after_a_failed_switch_go_back, keyless_rows_that_print_alike_stay_apart,
            an_upgrade_that_ran_on_both_sides_is_survived, versions_of_columns_in_a_dump_are_no_difference,
            changes_under_a_temporary_name_are_not_lost)
