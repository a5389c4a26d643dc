"""The usual set-ups of roles, with their dumps and restores, beside PostgreSQL. Speaks TAP.

    tools/oracle.sh tests/wire/test_role_setups.py PROGRAM

Every caller runs every probe. Under code_privileges = caller the outcome is PostgreSQL's. Under author a protected
caller may get an error that names the setting instead, where the table allows it.
"""
import os
import subprocess
import sys

import tap
from pgwire import Connection, PgError
from server import Server

PLAIN = {"owner": "", "other": "", "app": "", "teammate": "in role owner"}
PROTECTED = {"dba": "superuser", "migrator": "createrole in role owner", "service": "bypassrls in role owner",
             "deployer": "createrole noinherit in role owner", "worker": "bypassrls", "cdc": "replication",
             "analyst": "in role pg_read_all_data", "backup": "bypassrls in role pg_read_all_data"}
CALLERS = PLAIN | PROTECTED
FORCED = "enable row level security, force row level security"
TENANT = "using (tenant = current_setting('app.tenant', true))"
SCHEMA = f"""
grant all on schema public to public; create schema a authorization owner; create schema b authorization owner;
grant usage on schema a, b to public; grant create on database postgres to public;
alter default privileges for role owner, other grant all on tables to public;
alter default privileges for role owner grant all on sequences to public;
create schema private create table item (id int); create table rate as select 2 as n;
grant select on rate to owner, deployer; create table secret as select 7 as n;

set role other;
create table ledger as select unnest(array['a', 'b']) as tenant; create policy own on ledger {TENANT};
create table news as table ledger; create policy everybody on news using (true);
create table trail (tenant text); create policy adds on trail for insert with check (true);
alter table ledger {FORCED}; alter table news {FORCED}; alter table trail {FORCED};

set role owner;
create function value_of(query text, out v text) language plpgsql as 'begin execute query into v; end';
create function run(text) returns void language plpgsql as 'begin execute $1; end';
create function me() returns name stable language plpgsql as 'begin return current_user; end';
create function gross(int) returns int stable language sql as 'select $1 * n from public.rate';
create function peek() returns int stable language sql as 'select n from public.secret';
create table item (id serial primary key, n int check (gross(n) is distinct from 0)); insert into item (n) values (1);
create table invoice (id int primary key, tenant text, total int);
insert into invoice values (1, 'a', 10), (2, 'b', 20);
create table line (invoice int references invoice on delete cascade, amount int); insert into line values (2, 1);
create table event (tenant text) partition by list (tenant); create table event_rest partition of event default;
insert into event values ('a'), ('b');
create table note as select unnest(array['owner', 'migrator', 'migrator', 'dba']) as who;
create table memo as table note; create table draft as table note; create table unforced as table note;
create policy own on invoice {TENANT}; create policy own on event {TENANT};
create policy own on note using (who = current_user); create policy own on memo using (who = me());
create table shared as table note; create policy own on shared using (pg_has_role(who, 'member'));
create policy few on draft using (who = 'dba'); create policy more on draft to migrator using (true);
alter table invoice {FORCED}; alter table event {FORCED}; alter table note {FORCED}; alter table memo {FORCED};
alter table draft {FORCED}; alter table shared {FORCED}; alter table unforced enable row level security;
create function add_up() returns trigger language plpgsql
    as 'begin update invoice set total = total + new.amount where id = new.invoice; return null; end';
create constraint trigger add_up after insert on line deferrable for each row execute function add_up();
create function revenue() returns bigint stable language sql as 'select sum(total) from public.invoice';
create function own_revenue() returns bigint security definer return revenue();
create function invoices() returns setof invoice stable begin atomic table invoice; end;
create function opened() returns refcursor language plpgsql
    as $$declare c refcursor := 'c'; begin open c for select id, revenue() from invoice order by 1; return c; end$$;
create procedure clean() language sql as 'delete from line where invoice not in (select id from invoice)';
create view plain_view as table invoice; create view invoker_view with (security_invoker) as table invoice;
create view calling_view as select revenue(); create view memos as table memo;
create view invoker_ledger with (security_invoker) as table ledger;
create table a.doc as select 'of a'; create table b.doc as select 'of b'; create table a.only_here ();
create function a.name() returns text return 'a'; create function b.name() returns text return 'b';
create function use(text, bool) returns text language plpgsql
    as $$begin return set_config('search_path', $1 || ', public', $2); end$$;
create function in_b() returns text set search_path = b language sql as 'table doc';
create function stamp() returns trigger language plpgsql as 'begin new.who := current_user; return new; end';
create table stamped (who name, since name default me());
create trigger stamp before insert on stamped for each row execute function stamp();
create function key(int) returns int immutable language plpgsql as $$begin
    assert current_user = coalesce(nullif(current_setting('app.user', true), ''), current_user); return $1; end$$;
create table indexed as select 1 as n; create index on indexed (key(n));
create table routed (n int) partition by list (key(n)); create table routed_rest partition of routed default;
create domain known as int check (value < peek());

reset role;
create materialized view report as select revenue();
create table parent (id int primary key); create table child (id int references parent on update cascade, who name);
insert into parent values (1); insert into child values (1); grant all on parent, child to public;
create function note_revenue() returns trigger language plpgsql as 'begin new.who := revenue(); return new; end';
create trigger g before update on child for each row execute function note_revenue();
create function lent() returns bigint security definer return revenue();
"""
EXPECT_CALLER = "select set_config('app.user', current_user, true);"
IN_A = "set search_path = a, public;"

SAME = [
    "select revenue(), own_revenue(), lent(), revenue()", "select id from invoices() order by 1",
    "call clean(); table line", "insert into line values (2, 5); reset session authorization; table invoice order by 1",
    "set constraints all deferred; insert into line values (2, 5); set constraints all immediate;"
    "select sum(total) from invoice",
    "select opened(); fetch all c", "select count(*) from plain_view", "select count(*) from invoker_view",
    "update invoker_view set total = 0 where id = 2 returning id", "table calling_view",
    "select value_of('select count(*) from event')", "select value_of('select count(*) from plain_view')",
    "select run($$insert into invoice values (3, 'b', 1)$$)",
    "select value_of('select row_security_active($$event$$)')",
    "select run('merge into invoice using (values (2)) v (n) on id = n when matched then delete'); table line",
    "set row_security = off; select revenue()", "select is_called from item_id_seq", "select gross(3)",
    IN_A + "select in_b(), * from doc", IN_A + "select use('b', false), use('a', false); table doc",
    IN_A + "select use('b', false); select n from item", IN_A + "select use('b', false);" + IN_A + "table doc",
    IN_A + "savepoint s; select use('b', false); rollback to s; table doc",
    "set app.user = owner; reindex table indexed", "set app.user = owner; create index on indexed (key(n))",
]
MAY_BE_REFUSED = [
    *(f"select value_of('select count(*) from {table}')"
      for table in ("ledger", "news", "note", "memo", "shared", "draft", "unforced", "memos")),
    "select count(*) from memo", "select count(*) from memos", "select count(*) from invoker_ledger",
    "select run('delete from ledger'); reset session authorization; table ledger",
    "select run($$insert into trail values ('a')$$)", "select peek()", "select 1::known",
    "select run('create temporary table part as table item'); select count(*) from part",
    "select run('truncate line')", "select run('prepare p as select; deallocate p')",
    "select run('set local role app'); select current_user",
    "select value_of('select is_called from item_id_seq')", "alter table item add check (n < peek())",
    "set search_path = private, public; select value_of('select count(*) from item')",
    *(f"{IN_A} {use}; select use('b', {is_local}); select in_b(); {use}" for is_local in (False, True)
      for use in ("table doc", "select name()", "select value_of('table doc')", "table only_here")),
    IN_A + "select use('b', false); create table made (); table b.made",
]
# The rule also bears on a plain role that reaches a superuser's code or table.
MAY_BE_REFUSED_TO_ALL = [
    "update parent set id = 2; table child",
    "create trigger h before insert on child for each row execute function note_revenue()",
]
# These show current_user, an owner or a label.
ONLY_AS_CALLER = [
    "select me()", "insert into stamped default values returning *", EXPECT_CALLER + "insert into indexed values (2)",
    EXPECT_CALLER + "update indexed set n = 3", EXPECT_CALLER + "insert into routed values (2)",
    "set role owner; declare c cursor for select me(); reset role; fetch c",
    "select run('create table made ()'); select tableowner from pg_tables where tablename = 'made'",
    "create table made () inherits (stamped); select tableowner from pg_tables where tablename = 'made'",
    "create table made (like stamped including all); insert into made default values returning *",
    "alter table stamped owner to current_user; select count(*) from pg_seclabel",
    "reassign owned by owner to current_user; select me(), count(*) from pg_seclabel",
]
ORACLE = os.environ["PGHOST"], int(os.environ["PGPORT"])


def connect(address, database="postgres"):
    return Connection(host=address[0], port=address[1], user="postgres", database=database)


def set_up(address):
    connect(address).query(";".join(f"create user {name} {options}" for name, options in CALLERS.items()))
    connect(address).query(SCHEMA)


def outcome(connection, caller, probe):
    """The rows or the SQLSTATE, and whether the error names the setting."""
    connection.query(f"begin; set session authorization {caller}; set app.tenant = a")
    try:
        return connection.query(probe)[-1].rows, False
    except PgError as error:
        return error.sqlstate, "code_privileges" in error.fields["M"] + error.fields.get("H", "")
    finally:
        connection.query("rollback")


def compare(connection, probes, callers=CALLERS, may_be_refused=()):
    wrong = []
    for probe in probes:
        for caller in callers:
            got, is_refused = outcome(connection, caller, probe)
            wanted, _ = outcome(oracle, caller, probe)
            if got != wanted and not (is_refused and caller in may_be_refused):
                wrong.append(f"{caller}: {probe} gives {got}, not {wanted}")
    assert not wrong, "\n".join(wrong)


def use_mode(mode):
    server.connect().query(f"alter role all set code_privileges = {mode}")
    return server.connect()


def tool(name, address, user, database, *arguments, data=None):
    done = subprocess.run([name, "-h", address[0], "-p", str(address[1]), "-U", user, "-d", database, *arguments],
                          input=data, capture_output=True, check=False)
    assert done.returncode == 0, (name, user, done.stderr)
    return done.stdout


def restored(address, database, dump, *options):
    connect(address).query(f"create database {database}")
    tool("pg_restore", address, "postgres", database, "--exit-on-error", *options, data=dump)
    return connect(address, database)


def a_new_directory_answers_as_postgresql():
    compare(server.connect(), SAME + MAY_BE_REFUSED + MAY_BE_REFUSED_TO_ALL + ONLY_AS_CALLER)


def author_answers_as_postgresql_or_names_the_setting():
    connection = use_mode("author")
    compare(connection, SAME)
    compare(connection, MAY_BE_REFUSED, may_be_refused=PROTECTED)
    compare(connection, MAY_BE_REFUSED_TO_ALL, may_be_refused=CALLERS)
    compare(connection, [probe for probe in MAY_BE_REFUSED if "news" in probe or "trail" in probe], ["dba", "service"])


def dumps_of_backup_roles_restore_in_both_modes():
    for mode in "caller", "author":
        use_mode(mode)
        tool("pg_dump", HERE, "analyst", "postgres", "--enable-row-security", "--inserts")
        dump = tool("pg_dump", HERE, "backup", "postgres", "-Fc")
        for address in HERE, ORACLE:
            compare(restored(address, mode, dump), [*SAME, "table report"], ["dba", "app"])


def a_copy_works_after_its_owner_has_left():
    for database in "caller", "author":
        server.connect().query(f"drop database if exists {database} (force)")
    use_mode("caller").query("reassign owned by owner to postgres; drop owned by owner; drop role owner")
    assert server.connect().query("select from pg_roles where rolname like 'owner%'")[0].rows == []
    dump = tool("pg_dump", HERE, "postgres", "postgres", "-Fc")
    for address in HERE, ORACLE:
        compare(restored(address, "staging", dump, "--no-owner", "--no-privileges"),
                ["select gross(3), peek(), revenue(), me()", "table report"], ["dba"])


set_up(ORACLE)
oracle = connect(ORACLE)
with Server(sys.argv[1]) as server:
    HERE = server.host, server.port
    set_up(HERE)
    tap.run(a_new_directory_answers_as_postgresql, author_answers_as_postgresql_or_names_the_setting,
            dumps_of_backup_roles_restore_in_both_modes, a_copy_works_after_its_owner_has_left)
