"""A job of pg_cron stays with its role and its database, runs after any load, and records its error.

    tests/wire/test_jobs.py PROGRAM [OPTION...]
"""
import concurrent.futures
import contextlib
import pathlib
import select
import socket
import subprocess
import sys

import tap
from answers import fails, rows, start_blocked, wait_until
from restoring import Archiving, rustdb
from server import Server

NEVER = "0 0 30 2 *"


def sql(query: str, database: str = "postgres", user: str = "postgres") -> list[str]:
    with contextlib.closing(SERVER.connect(user, database)) as c:
        return rows(c, query)


def comes(query: str, *wanted: str, database: str = "postgres") -> None:
    wait_until(lambda: sql(query, database) == list(wanted), query)


def jobs_that_are_loaded_without_the_trigger_run_and_tell_their_errors() -> None:
    sql("create extension pg_cron; grant usage on schema cron to public; alter table cron.job disable trigger user")
    outcomes = "select distinct return_message from cron.job_run_details where status = 'failed' order by 1"
    sql("insert into cron.job (schedule, command) values ('often', 'select')")
    comes(outcomes, "ERROR:  invalid schedule: often")
    sql("insert into cron.job (schedule, command) values ('1 second', 'table absent')")
    comes(outcomes, "ERROR:  invalid schedule: often", 'ERROR:  relation "absent" does not exist')
    assert "cron job 2 starting: table absent" in SERVER.log()
    sql("alter table cron.job enable always trigger cron_job_cache_invalidate; delete from cron.job")


def no_rule_or_view_of_a_lower_role_writes_for_a_superuser() -> None:
    values = f"(schedule, command) values ('{NEVER}', 'select')"
    sql(f"""create user low; grant create on schema public to low; create view trusted as table cron.job;
        create table relay (); create rule r as on insert to relay do insert into cron.job {values};
        grant all on trusted, relay to low""")
    sql(f"""create view plain as table cron.job; create view nested as table trusted;
        create view invoked with (security_invoker) as table cron.job; create table a (); create table b ();
        create rule r as on insert to a do insert into cron.job {values};
        create rule r as on insert to b do insert into relay select""", user="low")
    c = SERVER.connect()
    for change in (*(f"insert into {view} {values}" for view in ("plain", "nested", "invoked")),
                   "insert into a select", "insert into b select"):
        sql(f"create or replace function lend() returns void security definer language sql as $${change}$$")
        for query in change, f"do $$begin {change}; end$$", "select lend()":
            fails(c, query, "42501", "permission denied to")
        sql(change, user="low")
    sql("create view handed as table cron.job", user="low")
    fails(c, "set local code_privileges = author;"
             f"alter view handed owner to postgres; insert into handed {values}", "42501")
    sql("drop view handed")
    change = f"insert into plain {values} returning 1"
    for query in (f"explain analyze {change}", f"copy ({change}) to stdout", f"with w as ({change}) select",
                  f"create table made as with w as ({change}) select", "update invoked set username = current_user",
                  f"do $$declare i int; begin for i in {change} loop end loop; end$$",
                  f"prepare p as {change}; execute p"):
        fails(c, query, "42501", "permission denied to")
    sql(f"insert into trusted {values}; insert into relay select; insert into cron.job {values}")
    assert sql("select username, count(*) from cron.job group by 1 order by 1") == ["low|5", "postgres|3"]


def a_job_stays_with_its_role() -> None:
    sql("create database shop")
    sql("create extension pg_cron; create user kim; create user boss createrole", "shop")
    for database in "postgres", "shop":
        sql(f"select cron.schedule_in_database('k', '{NEVER}', 'select', '{database}', 'kim')", database)
    for change, wanted in (("begin; drop role kim; rollback", "kim|t"),
                           ("alter role kim rename to lee; create user kim", "lee|t"), ("drop role lee", "lee|f"),
                           ("alter role kim rename to lee", "lee (before|f")):
        sql(change, user="boss")
        for database in "postgres", "shop":
            assert sql("select left(username, 11), active from cron.job where jobname = 'k'", database) == [wanted]
    writer = SERVER.connect("lee")
    writer.query(f"begin; select cron.schedule('late', '{NEVER}', 'select')")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        renaming = start_blocked(pool, SERVER.connect(), "alter role lee rename to max", writer)
        writer.query("commit")
        renaming.result()
    assert sql("select username from cron.job where jobname = 'late'") == ["max"]


def a_session_that_works_in_another_database_shows_its_own() -> None:
    sql(f"create user ida; select cron.schedule_in_database('i', '{NEVER}', 'select', 'shop', 'ida')", "shop")
    with concurrent.futures.ThreadPoolExecutor() as pool, contextlib.closing(SERVER.connect(database="shop")) as holder:
        holder.query("begin; select from cron.job where jobname = 'i' for update")
        renaming = start_blocked(pool, SERVER.connect(), "alter role ida rename to ina", holder)
        assert sql("select datname from pg_stat_activity where query like 'alter role ida%'") == ["postgres"]
    renaming.result()


def jobs_wait_for_a_role_that_is_restored_later() -> None:
    jobs = "select left(username, 11), active from cron.job where command = 'early' order by jobid"
    sql(f"""insert into cron.job (schedule, command, username, active)
        select '{NEVER}', 'early', * from (values ('ada', true), ('ada', false), ('top', true)) v""")
    sql("create user ada; create user top in role postgres")
    assert sql(jobs) == ["ada|t", "ada|f", "top (before|f"]
    sql("drop user ada; create user ada")
    assert sql(jobs)[:2] == ["ada (before|f"] * 2


def a_rename_runs_the_routines_of_each_database() -> None:
    fold = "create or replace function fold(text) returns text immutable language plpgsql as $$begin return {}; end$$"
    sql("create database first")
    sql(f"""create extension pg_cron; create user una; create table words as select '!' as w;
        {fold.format("upper($1) || (table words)")}; alter table cron.job add check (fold(command) <> '');
        create index on cron.job (fold(username));
        insert into cron.job (schedule, command, username) values ('{NEVER}', 'select', 'una')""", "first")
    sql("create database second template first")  # its function has the same OID
    sql(fold.format("reverse($1)") + "; reindex table cron.job", "second")
    assert sql("create temp table words (); select fold('ab'); alter role una rename to eva; drop table words;"
               "select fold('ab') from words", "second") == ["ba"]
    for name, key in ("first", "EVA!"), ("second", "ave"):
        found = sql(f"set enable_seqscan = off; select username from cron.job where fold(username) = '{key}'", name)
        assert found == ["eva"]
        sql(f"drop database {name} with (force)")


def background_workers_cap_the_running_jobs() -> None:
    with Server(sys.argv[1], "--set", "cron.use_background_workers=on", "--set", "max_worker_processes=3") as capped:
        c = capped.connect()
        c.query("""create extension pg_cron; select pg_advisory_lock(1);
            select cron.schedule('1 second', 'select pg_advisory_lock_shared(1)') from generate_series(1, 3)""")
        started = "select count(distinct jobid) from cron.job_run_details"
        wait_until(lambda: int(rows(c, started)[0]) >= 2, "two runs")
        c.query("select pg_sleep(1)")
        assert rows(c, started) == ["2"]
        c.query("select pg_advisory_unlock(1)")
        wait_until(lambda: rows(c, started) == ["3"], "the third job")


def a_copy_runs_its_jobs_in_itself() -> None:
    sql(f"""delete from cron.job; create table ticks (place name);
        select cron.schedule('1 second', 'insert into ticks select current_database()');
        select cron.schedule_in_database('third', '{NEVER}', 'select', 'postgres')""", "shop")
    login = ["-h", SERVER.host, "-p", str(SERVER.port), "-U", "postgres"]
    dump = subprocess.run(["pg_dump", *login, "shop"], capture_output=True, check=True).stdout
    sql("create database cloned template shop")
    sql("alter database cloned rename to moved")
    sql("create database loaded")
    subprocess.run(["psql", "-X1", *login, "loaded"], input=dump, capture_output=True, check=True)
    SERVER.kill()
    SERVER.start()
    for name in "shop", "moved", "loaded":
        comes(f"select distinct place from ticks where place = '{name}'", name, database=name)
        assert sql("select database, active from cron.job order by jobid", name) == [
            f"{name}|t", "postgres|t" if name == "shop" else "postgres|f"]


def the_copy_of_a_removed_job_is_inactive() -> None:
    sql(f"select cron.schedule('brief', '{NEVER}', 'select')", "shop")
    login = ["-h", SERVER.host, "-p", str(SERVER.port), "-U", "postgres"]
    dump = subprocess.run(["pg_dump", *login, "shop"], capture_output=True, check=True).stdout
    sql("select cron.unschedule('brief')", "shop")
    sql("create database late")
    done = subprocess.run(["psql", "-X1", *login, "late"], input=dump, capture_output=True, check=True)
    assert b'database "shop" has removed' in done.stderr, done.stderr
    assert sql("select active from cron.job where jobname = 'brief'", "late") == ["f"]


def jobs_of_superusers_can_be_forbidden() -> None:
    sql("alter system set cron.enable_superuser_jobs = off")
    sql("select pg_reload_conf()")
    comes("select bool_or(return_message ~ 'enable_superuser_jobs') from cron.job_run_details", "t", database="shop")
    fails(SERVER.connect(), "select cron.schedule('@daily', 'select')", "42501")


def schedules_are_read_as_by_pg_cron() -> None:
    c = SERVER.connect("low")
    warnings: list[object] = []
    c.on_notice = warnings.append
    for text, warns in (("1 2 3 4 5 6", 1), ("@weekly # cleanup", 1), ("0 0 * * 5#3", 1), ("0 23-1 * * fri-sun", 0)):
        warnings.clear()
        c.query(f"select cron.schedule('{text}', 'select')")
        assert len(warnings) == warns, text
    for text in "1 2 3 4", "1/5 * * * *", "1x * * * *", "0 0 * * monday", "60 seconds", "# only":
        fails(c, f"select cron.schedule('{text}', 'select')", "22023")
    fails(SERVER.connect(), "alter system set backup_schedule = '1 2 3 4 5 6'", "22023")
    assert SERVER.stop() == 0
    rustdb(SERVER.program, "check", SERVER.data)


def a_look_at_a_backup_leaves_the_original_alone() -> None:
    look = "--safe-mode", "--set", "backup_schedule=", "--set", "archive_directory="
    with (Archiving(sys.argv[1]) as s, Archiving(sys.argv[1], *look) as copy,
          socket.create_server((s.host, 0)) as source):
        backups = pathlib.Path(s.folder, "backups")
        s.start_archiving().run(
            "create extension pg_cron; select cron.schedule('@reboot', 'select')",
            f"create subscription sub connection 'host={s.host} port={source.getsockname()[1]}' publication p"
            " with (connect = false)", "alter subscription sub enable")
        source.settimeout(60)
        source.accept()[0].close()
        s.configure(backup_directory=backups, backup_schedule="@yearly")
        wait_until(lambda: s.metric("rustdb_backups_stored") > 0, "a backup")
        s.flush()
        s.kill()
        while select.select([source], [], [], 0)[0]:
            source.accept()[0].close()
        files = {*backups.rglob("*"), *s.archive.rglob("*")}
        copy.restore(backups, "--archive", s.archive)
        copy.start()
        copy.run("create table scratch ()", "select pg_reload_conf(), pg_switch_wal()")
        assert not select.select([source], [], [], 1)[0]
        assert copy.value("select count(*) from cron.job_run_details") == "0" and copy.stop() == 0
        assert files == {*backups.rglob("*"), *s.archive.rglob("*")}


with Server(sys.argv[1], "--set", "cron.log_statement=on", *sys.argv[2:]) as SERVER:
    tap.run(jobs_that_are_loaded_without_the_trigger_run_and_tell_their_errors,
            no_rule_or_view_of_a_lower_role_writes_for_a_superuser, a_job_stays_with_its_role,
            a_session_that_works_in_another_database_shows_its_own,
            jobs_wait_for_a_role_that_is_restored_later, a_rename_runs_the_routines_of_each_database,
            background_workers_cap_the_running_jobs, a_copy_runs_its_jobs_in_itself,
            the_copy_of_a_removed_job_is_inactive,
            jobs_of_superusers_can_be_forbidden, schedules_are_read_as_by_pg_cron,
            a_look_at_a_backup_leaves_the_original_alone)
