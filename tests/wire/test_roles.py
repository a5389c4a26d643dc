"""The four built-in roles: role against action on every protocol, what none of them can gain, and rustdb_users.

    tests/wire/test_roles.py PROGRAM
"""
import subprocess
import sys

import manual
import tap
import web
import protocols
import subscribers
from answers import cells
from pgwire import PgError
from protocols import sqlstate
from server import Server

USERS = ("plain", "reader", "writer", "dev", "admin")
ALL, READER, WRITER, DEV, ADMIN, NOBODY = range(6)  # the first of USERS who may

SETUP = """
create user plain; create user reader in role pg_readonly; create user writer in role pg_regular;
create user dev in role pg_developer; create user admin in role pg_administrator;
create user dev2 in role pg_developer; create user admin2 in role pg_administrator; create user app;
create user boss superuser; create user deputy in role boss; create user filer in role pg_read_server_files;
create user maker createrole; create user streamer replication; create role files in role pg_write_server_files;
create schema s; create table s.t (id int); create sequence s.q; create view s.v as select 1 as one;
create materialized view s.m as select 1 as one; create type s.mood as enum ('ok');
create view secrets as select rolname, rolpassword from pg_authid;
create view shadow as select usename from pg_shadow; create view nested as select * from shadow;
create materialized view copied as select rolname from pg_authid;
create view role_names as select rolname from pg_roles;
create table of_dev (id int); alter table of_dev owner to dev2;
create view view_of_dev as select 1 as one; alter view view_of_dev owner to dev2;
create table of_admin (id int); alter table of_admin owner to admin2;
create table of_app (id int); alter table of_app owner to app;
"""

# Who may, the statement, and what the superuser runs to undo it.
ACTIONS = [
    (ALL, "select count(*) from pg_roles, rustdb_users", None),
    (READER, "select * from s.t, s.v, s.m, s.q, role_names", None),
    (WRITER, "insert into s.t values (1)", None),
    (WRITER, "update s.t set id = 2", None),
    (WRITER, "delete from s.t", None),
    (WRITER, "select nextval('s.q')", None),
    (DEV, "create table made (id serial primary key)", "drop table made"),
    (DEV, "create view s.made as select * from s.t", "drop view s.made"),
    (DEV, "create schema made", "drop schema made"),
    (DEV, "create database made", "drop database made"),
    (DEV, "alter table of_dev add c int", "alter table of_dev drop c"),
    (DEV, "create index made on of_dev (id)", "drop index made"),
    (DEV, "truncate of_dev", None),
    (DEV, "create or replace view view_of_dev as select 2 as one", None),
    (DEV, "drop table of_dev", "create table of_dev (id int); alter table of_dev owner to dev2"),
    (DEV, "show data_directory", None),
    (ADMIN, "alter table s.t add c int default 0", "alter table s.t drop c"),
    (ADMIN, "truncate s.t", None),
    (ADMIN, "comment on table of_admin is 'x'", None),
    (ADMIN, "drop table of_app", "create table of_app (id int); alter table of_app owner to app"),
    (ADMIN, "alter table of_dev owner to app", "alter table of_dev owner to dev2"),
    (ADMIN, "alter type s.mood rename to made", "alter type s.made rename to mood"),
    (ADMIN, "create user made in role pg_developer", "drop user made"),
    (ADMIN, "alter user app connection limit 5", None),
    (ADMIN, "grant pg_regular to app", "revoke pg_regular from app"),
    (ADMIN, "alter role app set statement_firewall = learn", "alter role app reset all"),
    (ADMIN, "select rustdb_forget_statements('app')", None),
    (ADMIN, "select rustdb_create_token('app', '1 h')", None),
    (ADMIN, "set log_duration = off", None),
    (ADMIN, "alter system set work_mem = '5MB'", "alter system reset all"),
    (ADMIN, "select pg_reload_conf()", None),
    (ADMIN, "select count(*) from rustdb_audit_tail(1)", None),
    (NOBODY, "select * from pg_authid", None),
    (NOBODY, "select * from secrets", None),
    (NOBODY, "create user made superuser", None),
    (NOBODY, "alter user postgres password 'x'", None),
    (NOBODY, "grant pg_read_server_files to app", None),
    (NOBODY, "set role postgres", None),
    (NOBODY, "set statement_firewall = off", None),
    (NOBODY, "copy s.t to '{folder}/out'", None),
]

# Each fails with 42501 for each of the roles.
NEVER = """
grant pg_read_server_files to current_user
grant pg_write_server_files to app
grant pg_execute_server_program to app
grant pg_read_all_data to app
grant pg_write_all_data to app
grant boss to app
grant deputy to app
grant files to app
grant maker to app
grant app to pg_readonly
revoke pg_regular from pg_developer
revoke boss from deputy
create user puppet in role pg_read_server_files
create user puppet in role deputy
create user puppet createrole
create user puppet replication
create user puppet bypassrls
alter user app createrole
alter user current_user superuser
alter group files add user app
alter user boss password 'x'
alter user deputy password 'x'
alter user filer password 'x'
alter user maker password 'x'
alter user streamer password 'x'
alter user files login
alter user boss rename to other
alter user deputy rename to other
alter user boss set work_mem = '1MB'
alter user deputy reset all
alter role all set work_mem = '1MB'
drop user boss
drop user deputy
drop owned by boss
reassign owned by dev2 to boss
reassign owned by boss to app
set session authorization postgres
select rustdb_forget_statements('boss')
select rustdb_create_token('boss', '1 h')
select rustdb_create_token('deputy', '1 h')
select rustdb_create_token('filer', '1 h')
select * from pg_shadow
select * from nested
select * from copied
select * from pg_hba_file_rules
update pg_authid set rolsuper = true
delete from secrets
grant select on pg_authid to app
grant select on secrets to app
grant select (rolpassword) on secrets to app
alter view secrets owner to app
alter view pg_roles rename to other
alter table pg_authid owner to app
alter index pg_authid_oid_index rename to other
alter schema pg_catalog rename to other
alter schema information_schema owner to app
create table information_schema.made ()
alter database template1 connection limit 0
create or replace view s.v as select length(rolpassword) as one from pg_authid
refresh materialized view s.m
alter view view_of_dev owner to boss
alter view view_of_dev owner to deputy
create schema made authorization boss
alter default privileges for role boss grant all on tables to app
create database made owner boss
alter role app set dynamic_library_path = 'x'
alter role app set session_preload_libraries = 'plpgsql'
alter database postgres set zero_damaged_pages = on
alter system set audit = ''
alter system reset audit_retention
alter system set hba_file = 'x'
alter system set ssl_key_file = 'x'
alter system set ssl = on
alter system set ssl_ciphers = 'x'
alter system set ssl_max_protocol_version = 'TLSv1'
alter system set listen_addresses = 'x'
alter system set log_file = 'x'
alter system set archive_command = 'true'
alter system set unix_socket_permissions = 511
alter system reset all
set dynamic_library_path = 'x'
reset statement_firewall
set role_memory_limit = 0
select set_config('role_max_statements', '0', false)
set temp_file_limit = -1
alter role current_user reset statement_firewall
alter role current_user set role_memory_limit = 0
alter role current_user in database postgres set temp_file_limit = -1
set role pg_administrator; alter role session_user reset role_max_statements
copy s.t from '{folder}/out'
copy s.t to program 'true'
""".strip().splitlines()


def role_against_action(protocol):
    def check():
        wrong = []
        for level, user in enumerate(USERS):
            with protocols.client(server, protocol, user) as run:
                for first, sql, undo in ACTIONS:
                    state = run(sql.format(folder=server.folder))
                    if state != ("" if level >= first else "42501"):
                        wrong.append((user, sql, state))
                    if state == "" and undo:
                        root.query(undo)
        assert not wrong, wrong
    check.__name__ = f"role_against_action_on_{protocol}"
    return check


def role_against_subscription():
    root.query("create table s.kept (id int) with (history = '1 h')")
    actions = [(ALL, subscribers.live, "select 1"), (READER, subscribers.live, "select * from s.t, s.v"),
               (READER, subscribers.changes, "s.kept"), (NOBODY, subscribers.live, "select * from secrets"),
               (NOBODY, subscribers.changes, "pg_authid")]
    wrong = []
    for transport in subscribers.TRANSPORTS:
        for level, user in enumerate(USERS):
            for first, subscribe, what in actions:
                with subscribe(server, transport, what, user=user) as subscriber:
                    if (state := subscriber.next().get("code", "")) != ("" if level >= first else "42501"):
                        wrong.append((transport, user, what, state))
    assert not wrong, wrong
    root.query("drop table s.kept")


def no_role_gains_more_than_an_administrator_has():
    wrong = []
    for user in USERS:
        with protocols.client(server, "postgres", user) as run:
            wrong += [(user, sql, state) for sql in NEVER
                      if (state := run(sql.format(folder=server.folder))) != "42501"]
    assert not wrong, wrong
    admin = server.connect("admin")
    assert sqlstate(admin, "create view mine as select * from pg_authid; select * from mine") == "42501"
    assert sqlstate(admin, "select * from rdb_allowed") == "42P01"
    assert sqlstate(admin, "select * from rdb_token_key") == "42P01"
    assert sqlstate(admin, f"select pg_terminate_backend({root.pid})") == "42501"
    assert sqlstate(server.connect("admin", "template1"), "create table made ()") == "42501"


def a_foreign_key_action_lends_no_rights_to_a_planted_call():
    root.query("create table parent (id int primary key); insert into parent values (1), (2);"
               "create table child (id int references parent on update cascade); insert into child values (1)")
    admin = server.connect("admin")
    admin.query("alter table child add check (id = 3 or rustdb_create_token('boss', '1 h') <> '') not valid")
    admin.query("update parent set id = 3 where id = 1")
    assert sqlstate(admin, "update parent set id = 4 where id = 3") == "42501"
    assert cells(root, "select id from child") == [["3"]]
    root.query("drop table child, parent")


def routines_lend_an_administrator_no_rights():
    root.query("create table parent (id int primary key); insert into parent values (1);"
               "create table child (id int references parent on update cascade); insert into child values (1);"
               "create function secret() returns bigint security definer return (select count(*) from pg_authid);"
               "revoke execute on function secret from public; create function plain() returns int return 1")
    admin = server.connect("admin")
    admin.query("create function peek(int) returns bool language sql immutable as 'select count(*) > 0 from pg_authid'")
    for sql in ["select secret()", "grant execute on function secret to admin", "alter function secret owner to admin",
                "create or replace function plain() returns int return 2", "alter function plain security definer",
                "alter function plain rename to other", "alter function plain set schema s",
                "create function len(text) returns int language internal strict as 'textlen'",
                "create index on child (peek(id))",
                "alter table child add check (peek(id)) not valid; update parent set id = 2",
                "alter table child add check (secret() > 0) not valid; update parent set id = 2"]:
        assert sqlstate(admin, sql) == "42501", sql
    root.query("drop table child, parent; drop function secret, plain, peek")


def temporary_objects_stay_with_their_session():
    owner, admin = server.connect("dev2"), server.connect("admin")
    owner.query("create temp table mine ()")
    [[schema]] = cells(owner, "select relnamespace::regnamespace from pg_class where oid = 'mine'::regclass")
    for sql in (f"select * from {schema}.mine", f"drop table {schema}.mine", f"drop schema {schema} cascade"):
        assert sqlstate(admin, sql) in ("42501", "0A000"), sql
    owner.query("drop table mine")


def an_administrator_manages_the_life_of_a_user():
    admin = server.connect("admin")
    admin.query("create user temp1 password 'a'; alter user temp1 password null; alter user temp1 rename to temp2;"
                "comment on role temp2 is 'x'; grant select on s.t to temp2; grant update (id) on s.t to temp2;"
                "grant usage on schema s to temp2; create schema home authorization temp2 create table notes ()")
    user = server.connect("temp2")
    user.query("update s.t set id = 1; select * from s.t, home.notes")
    assert cells(root, "select distinct grantor from information_schema.column_privileges where grantee = 'temp2' "
                       "and table_name = 't'") == [["postgres"]]
    admin.query("revoke select on s.t from temp2")
    assert sqlstate(user, "select * from s.t") == "42501"
    assert cells(admin, f"select pg_terminate_backend({user.pid}, 60000)") == [["t"]]
    admin.query("checkpoint; reassign owned by temp2 to app; drop owned by temp2; drop user temp2;"
                "drop schema home cascade")


def only_an_owner_or_administrator_grants():
    for user, table, granted in (("writer", "of_dev", "f"), ("dev", "of_app", "f"), ("dev", "of_dev", "t")):
        server.connect(user).query(f"grant select on {table} to plain")
        assert cells(root, f"select has_table_privilege('plain', '{table}', 'select')") == [[granted]]
    assert cells(root, "select has_table_privilege('reader', 's.t', 'select'), has_table_privilege('reader', 's.t', "
                       "'insert'), has_schema_privilege('dev', 's', 'create')") == [["t", "f", "t"]]


def a_revoked_role_ends_at_once():
    root.query("create user brief in role pg_regular")
    user = server.connect("brief")
    user.query("prepare p as select * from s.t; execute p")
    assert web.query(server, "select * from s.t", user="brief").sqlstate == ""
    root.query("revoke pg_regular from brief")
    assert sqlstate(user, "execute p") == web.query(server, "select * from s.t", user="brief").sqlstate == "42501"


def a_role_keeps_its_own_limits():
    for user in ("writer", "admin"):
        root.query(f"alter role {user} set temp_file_limit = '1GB'; alter role {user} set work_mem = '1MB'")
        server.connect(user).query("alter role current_user reset all")
        assert cells(root, f"select rolconfig from pg_roles where rolname = '{user}'") == [["{temp_file_limit=1GB}"]]
        assert cells(server.connect(user), "set role pg_regular; reset all; show temp_file_limit") == [["1GB"]]
        for packet in ({"temp_file_limit": "-1"}, {"options": "-c statement_firewall=off"}):
            try:
                server.connect(user, **packet)
                raise AssertionError(packet)
            except PgError as error:
                assert error.sqlstate == "42501", error
        root.query(f"alter role {user} reset all")
    assert cells(server.connect("admin", log_duration="on"), "show log_duration") == [["on"]]


def a_dump_restores_memberships_and_grants():
    def tool(name, to, *arguments, **more):
        return subprocess.run([name, "-h", to.folder, "-p", str(to.port), "-U",
                               "postgres", *arguments], check=True, capture_output=True, text=True, **more).stdout
    root.query("grant truncate on s.t to pg_regular; alter sequence s.q owner to pg_developer")
    dump = tool("pg_dumpall", server).replace("CREATE ROLE postgres;", "")
    with Server(sys.argv[1]) as other:
        tool("psql", other, "-X", "-v", "ON_ERROR_STOP=1", input=dump)
        for sql in ("select name, role from rustdb_users", "select relacl, relowner::regrole from pg_class "
                    "where relnamespace = 's'::regnamespace order by relname"):
            assert cells(other.connect(), sql) == cells(root, sql)
        other.connect("writer").query("truncate s.t")
    root.query("revoke truncate on s.t from pg_regular")


def rustdb_users_shows_roles_and_times_across_a_restart():
    with Server(sys.argv[1]) as own:
        c = own.connect()
        c.query("create role team in role pg_regular; create user ann in role team, pg_readonly; create user bob;"
                "create user cy in role pg_administrator")
        own.connect("ann").close()
        assert web.query(own, "select 1", user="cy").status == 200
        assert cells(c, "select name, role, created_at <= now(), last_login >= created_at from rustdb_users") == [
            ["ann", "pg_regular", "t", "t"], ["bob", None, "t", None], ["cy", "pg_administrator", "t", "t"],
            ["postgres", "superuser", "t", "t"]]
        assert cells(own.connect("ann"), "select name from rustdb_users where last_login is not null") == [["ann"]]
        times = "select * from rustdb_users where name <> 'postgres'"
        before = cells(c, times)
        c.close()
        own.stop()
        assert cells(own.start().connect(), times) == before


def the_examples_of_the_manual_run():
    with Server(sys.argv[1]) as own:
        manual.run("ROLES.md", own)


with Server(sys.argv[1]) as server:
    root = server.connect()
    root.query(SETUP)
    tap.run(*map(role_against_action, protocols.NAMES), role_against_subscription,
            no_role_gains_more_than_an_administrator_has,
            a_foreign_key_action_lends_no_rights_to_a_planted_call, routines_lend_an_administrator_no_rights,
            temporary_objects_stay_with_their_session,
            an_administrator_manages_the_life_of_a_user, only_an_owner_or_administrator_grants,
            a_revoked_role_ends_at_once, a_role_keeps_its_own_limits, a_dump_restores_memberships_and_grants,
            rustdb_users_shows_roles_and_times_across_a_restart, the_examples_of_the_manual_run)
