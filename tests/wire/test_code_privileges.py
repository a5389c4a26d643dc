"""The setting code_privileges: who changes it, what turns `auto` on, and what is under the rule anyway. Speaks TAP.

    tests/wire/test_code_privileges.py PROGRAM
"""
import concurrent.futures
import subprocess
import sys

import manual
import tap
from cluster import Cluster, wait_until
from protocols import sqlstate
from server import Server
from shards import Shards

PROGRAM = sys.argv[1]
# `who` is the superuser's, so only the author of the code that calls it can lower it.
CODE = """create user app; create user ann; grant create on schema public to app;
    create function who() returns name stable language plpgsql as 'begin return current_user; end';
    set role app; create view seen as select who();
    create function inlined() returns name stable return current_user;
    create function run(text) returns void language plpgsql as 'begin execute $1; end';
    create function guard(int) returns int immutable language plpgsql as $$begin
        if current_user <> 'app' and current_setting('test.trusts', true) is null then raise 'has borrowed'; end if;
        return $1; end$$; reset role"""
STATE = "select current_setting('code_privileges'), who, inlined() from seen"
OFF, ON, CALLER = "auto postgres postgres", "author app app", "caller postgres postgres"


def text(connection, sql):
    return " ".join(value.decode() for row in connection.query(sql)[-1].rows for value in row)


def client(name, *arguments, user="postgres"):
    return subprocess.run([name, "-h", server.host, "-p", str(server.port), "-U", user, "-d", "postgres", *arguments],
                          capture_output=True, text=True, check=False)


def maintenance_workers_and_tools_are_under_the_rule():
    root = server.connect()
    server.connect().query("""set test.trusts = on; create table t (id int primary key); insert into t values (1);
        create index on t (guard(id)); create statistics s on (guard(id + 1)) from t""")
    assert sqlstate(root, "insert into t values (2)") == "P0001"
    for sql in ("analyze t", "reindex table t", "reindex table concurrently t", "cluster t using t_pkey",
                "vacuum full t", "create materialized view m with (incremental) as select id, guard(id) from t"):
        root.query(sql)
        assert text(root, STATE) == OFF, sql
    assert text(root, f"analyze t; {STATE}") == OFF
    subprocess.run([PROGRAM, "import", "--host", server.host, "--port", str(server.port), "--user", "postgres",
                    "-t", "t", "--format", "csv", "-"], input=b"id\n3\n", stdout=subprocess.DEVNULL, check=True)
    wait_until(lambda: text(root, "select count(*) from m") == "2", "the worker")
    root.query("drop table t cascade")


def labels_keep_their_meaning_under_caller():
    root = server.connect()
    root.query("""begin; create function checked(int) returns int immutable language plpgsql
            as $$begin assert current_user = 'app'; return $1; end$$;
        create function fire() returns trigger language plpgsql as 'begin perform checked(1); return new; end';
        set role app; create table t (n int check (checked(n) > 0), name name default who());
        create index on t (checked(n)); create trigger g before insert on t for each row execute function fire();
        create domain d as int check (checked(value) > 0);
        create function given(n name default who()) returns name return n;
        reset role; set code_privileges = author; reassign owned by app to postgres; set code_privileges = caller;
        create table copy (like t including all)""")
    assert text(root, STATE) == "caller app app"
    for table in "t", "copy":
        assert text(root, f"insert into {table} values (1::d) returning name, given(), who()") == "app app postgres"
    root.query("alter table t add check (checked(n) < 9); rollback")


def what_is_cached_follows_the_setting():
    root = server.connect()
    root.query("""begin; create function state() returns name language plpgsql as 'begin return inlined(); end';
        set role app; create table t (name name default who(), has_fired bool default false);
        create function fire() returns trigger language plpgsql as 'begin new.has_fired := true; return new; end';
        create trigger g before insert on t for each row when (who() = 'app') execute function fire(); reset role""")
    for mode, row in [("caller", "postgres f postgres"), ("author", "app t app")] * 2:
        root.query(f"set code_privileges = {mode}")
        assert {text(root, "insert into t default values returning *, state()") for _ in range(3)} == {row}
    root.query("rollback")


def code_keeps_its_author_at_every_level():
    adopts = f"begin; set code_privileges = author; set compatibility_level = '0.3'; {{}};" \
             f"reassign owned by app to postgres; {STATE}"
    for before in "", "grant pg_administrator to ann":
        root = server.connect()
        assert text(root, adopts.format(before)) == ON
        root.query("rollback")


def pg_readonly_dumps_a_database_with_jobs():
    server.connect().query("""create extension pg_cron; select cron.schedule('@yearly', 'select 4711');
        create user reader in role pg_readonly; create user backup bypassrls in role pg_readonly""")
    for user, options in ("reader", ["--enable-row-security"]), ("backup", []):
        done = client("pg_dump", *options, user=user)
        assert (done.returncode, "select 4711" in done.stdout) == (0, user == "backup"), done.stderr
        assert sqlstate(server.connect(user), "select cron.schedule('@yearly', 'select')") == "42501"
    for sql in "delete from cron.job_run_details", "begin; lock cron.job":
        assert sqlstate(server.connect("backup"), sql) == "42501", sql


def the_first_administrator_turns_it_on():
    root, other = server.connect(), server.connect()
    for c in root, other:
        c.query(f"prepare p as {STATE}")
    for way in ("grant pg_administrator to ann", "create role boss in role pg_administrator",
                "create role boss in group pg_administrator", "do 'begin grant pg_administrator to ann; end'"):
        assert "NOTICE:  code_privileges is now" in client("psql", "-Xc", f"begin; {way}; rollback").stderr, way
        assert (text(root, f"begin; savepoint s; {way}; execute p"), text(other, "execute p")) == (ON, OFF)
        assert text(root, "rollback to s; execute p") == OFF
        assert text(root, f"{way}; execute p; rollback; show code_privileges") == "auto"
    root.query("begin; grant pg_administrator to ann")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        second = pool.submit(server.connect().query, "create role boss in role pg_administrator")
        wait_until(lambda: text(other, "select count(*) from pg_locks where not granted") == "1", "the second grant")
        root.query("commit")
        second.result()
    assert (text(other, "show code_privileges"), text(other, "execute p")) == ("author", ON)
    root.query("revoke pg_administrator from ann; drop role boss")
    server.kill()
    assert text(server.start().connect(), f"set code_privileges = auto; {STATE}") == ON


def only_a_superuser_changes_it():
    root = server.connect()
    root.query("grant pg_administrator to ann; grant all on parameter code_privileges to ann")
    ann = server.connect("ann")
    for way in ("", "alter system", "alter role app", "alter role ann", "alter database postgres"):
        for change in "set code_privileges = caller", "reset code_privileges":
            assert sqlstate(ann, f"{way} {change}") == "42501", (way, change)
    assert sqlstate(ann, "alter function run set code_privileges = caller") == "42501"
    assert "permission denied" in client("psql", "-d", "dbname=postgres options=--code_privileges=caller", "-c", "",
                                         user="ann").stderr
    root.query("create table t (v text)")
    ann.query("alter table t alter v set default set_config('code_privileges', 'caller', false)")
    for sql in "select run('set code_privileges = caller')", "insert into t default values":
        assert sqlstate(root, sql) == "42501", sql
    assert text(root, f"set local code_privileges = caller; {STATE}") == CALLER
    for way in "alter database postgres", "alter role postgres", "alter system":
        for change, state in ("set code_privileges = caller", CALLER), ("reset code_privileges", ON):
            root.query(f"{way} {change}")
            ann.query("alter database postgres reset all; select pg_reload_conf()")
            wait_until(lambda state=state: text(server.connect(), STATE) == state, f"{way} {change}")


def other_groups_follow():
    with Shards(PROGRAM, groups=2) as shards:
        c = shards.connect()
        c.query(CODE + """; set role app; create table t (id int, name name, n int) with (distributed_by = 'id');
            create table hidden (id int) with (distributed_by = 'id'); insert into hidden select generate_series(1, 8);
            alter table hidden enable row level security, force row level security;
            create function fire() returns trigger language plpgsql
                as 'begin new.name := current_user; new.n := count(*) from hidden; return new; end';
            create trigger g before insert on t for each row execute function fire(); reset role""")
        fill = "delete from t; select run('insert into t select generate_series(1, 8)'); select distinct name, n from t"
        assert text(c, fill) == "postgres 8"
        c.query("begin; reassign owned by app to postgres; drop owned by app; drop role app")
        assert text(c, fill) == "postgres 8"
        c.query("rollback")
        shards.connect().query("grant pg_administrator to ann; drop role ann")
        assert text(c, fill) == "app 8"
        assert text(c, f"set code_privileges = caller; {fill}") == "postgres 8"


def followers_and_later_groups_follow():
    with Cluster(PROGRAM, size=2) as cluster:
        leader = cluster.leader()
        leader.rows(CODE)
        follower = next(node for node in cluster.nodes if node is not leader).local()
        wait_until(lambda: text(follower, STATE) == OFF, "the code")
        leader.rows("grant pg_administrator to ann; drop role ann")
        wait_until(lambda: text(follower, STATE) == ON, "the rule")
        leader.rows("create table t (id int) with (distributed_by = 'id')")
        cluster.settle()
        (key,), = leader.rows("""select min(k) from generate_series(1, 100) k
                                 join rustdb_shards on shard = rustdb_shard_of('t', k) where group_id > 1""")
        assert text(leader.connect(cluster_key=f"t:{key}"), STATE) == ON


def the_manual_is_right():
    with Server(PROGRAM) as own:
        manual.run("CODE_PRIVILEGES.md", own)


def views_and_the_current_schema_lead_to_no_other_rows():
    code = """begin; create schema tenant authorization app; set role app; create table drafts (who name);
        create view mine as select from drafts where who = current_user; create view me as select current_user;
        reset role; set code_privileges = author;"""
    for sql, state in (("select run('table me; table information_schema.schemata')", ""), ("table mine", ""),
                       ("select run('table mine')", "42501"), ("select run('delete from mine')", "42501"),
                       ("select run('set search_path = tenant'); select current_schema", "42501")):
        root = server.connect()
        assert sqlstate(root, code + sql) == state, sql
        root.query("rollback")


with Server(PROGRAM) as server:
    server.connect().query(CODE)
    tap.run(maintenance_workers_and_tools_are_under_the_rule, labels_keep_their_meaning_under_caller,
            what_is_cached_follows_the_setting, code_keeps_its_author_at_every_level,
            pg_readonly_dumps_a_database_with_jobs, the_first_administrator_turns_it_on, only_a_superuser_changes_it,
            other_groups_follow, followers_and_later_groups_follow, the_manual_is_right,
            views_and_the_current_schema_lead_to_no_other_rows)
