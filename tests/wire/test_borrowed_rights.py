"""Code that a lower role can write or choose never runs with a protected role's rights, whatever starts it.

    tests/wire/test_borrowed_rights.py PROGRAM

Every starter is tried with every kind of code, which exists twice. In the schema `bad` it does what only a superuser
may, and in `good` what its author may. It does so only while test.armed is on, so that its author can plant it.
"""
import collections
import pathlib
import re
import shlex
import subprocess
import sys
import time

import tap
from answers import cells
from cluster import Cluster
from protocols import sqlstate
from server import Server
from shards import Shards

ROLES = """
create user boss superuser; create user ann in role pg_administrator; create user dev in role pg_developer;
create user reader bypassrls in role pg_read_all_data, pg_write_all_data;
create user keeper createrole in role pg_regular;
"""
ARMED = "current_setting('test.armed', true) = 'on'"
FORMS = {"bad": {"catalog": "pg_authid", "role": "'boss'", "setting": "'dynamic_library_path'",
                 "rows": "pg_hba_file_rules()"},
         "good": {"catalog": "pg_roles", "role": "'{author}'", "setting": "'test.other'", "rows": "pg_lock_status()"}}
READS = f"begin if {ARMED} then perform from {{catalog}}; raise log 'ran {{s}}'; end if; return $1; end"
TOKEN = f"case when {ARMED} then 0 * length(rustdb_create_token({{role}}, '1 h')) else 0 end"

OF_SUPERUSER = f"""
create schema {{s}}; grant all on schema {{s}} to public;
create function {{s}}.protected(int) returns int immutable language plpgsql as $${READS}$$;
create function {{s}}.protected(int, int) returns int immutable language plpgsql as $${READS}$$;
"""
OF_AUTHOR = f"""
create function {{s}}.routine(int) returns int immutable language plpgsql as $${READS}$$;
create function {{s}}.inlined(int) returns int language sql as $$select $1 + {TOKEN}$$;
create function {{s}}.nested(int) returns int immutable return {{s}}.protected($1);
create function {{s}}.defaulted(a int, b int default {TOKEN}) returns int immutable return a + b;
create function {{s}}.rows(int) returns setof int stable language sql as 'select $1 from {{catalog}} limit 1';
create operator {{s}}.! (rightarg = int, function = {{s}}.protected);
create operator {{s}}.# (leftarg = name, rightarg = interval, function = rustdb_create_token);
create aggregate {{s}}.folded(int) (stype = int, sfunc = {{s}}.protected, initcond = '1');
create domain {{s}}.checked as int check ({TOKEN} = 0);
create domain {{s}}.routed as int check ({{s}}.protected(value) = value);
create type {{s}}.mood as enum ('ok');
create function {{s}}.mood(int) returns {{s}}.mood immutable
    return case {{s}}.routine($1) when 1 then 'ok'::{{s}}.mood end;
create cast (int as {{s}}.mood) with function {{s}}.mood;
create view {{s}}.invoker with (security_invoker) as select 0 as zero from {{catalog}};
grant select on {{s}}.invoker to public;
"""

IMMUTABLE, VOLATILE, QUERY = range(3)  # each place takes the kinds up to one of these
# An expression that gives back the integer {x}, and the least that its place must allow.
KINDS = {
    "routine": (IMMUTABLE, "{s}.routine({x})"),
    "protected routine": (IMMUTABLE, "{s}.protected({x})"),
    "protected routine in an inlined one": (IMMUTABLE, "{s}.nested({x})"),
    "operator": (IMMUTABLE, "(operator({s}.!) {x})"),
    "cast": (IMMUTABLE, "case when {x}::{s}.mood is null then {x} else {x} + 0 end"),
    "domain with a routine": (IMMUTABLE, "({x}::{s}.routed + 0)"),
    "domain": (VOLATILE, "({x}::{s}.checked + 0)"),
    "inlined function": (VOLATILE, "{s}.inlined({x})"),
    "default of a parameter": (VOLATILE, "{s}.defaulted({x})"),
    "token function": (VOLATILE, f"({{x}} + {TOKEN})"),
    "set_config": (VOLATILE, f"case when {ARMED} then length(set_config({{setting}}, 'x', true)) else {{x}} end"),
    "operator over a built-in function": (
        VOLATILE, f"case when {ARMED} then sign(length({{role}} operator({{s}}.#) '1 h'))::int else {{x}} end"),
    "aggregate": (QUERY, "(select {s}.folded(n) from (values ({x})) v(n))"),
    "inlined set": (QUERY, "(select n from {s}.rows({x}) n)"),
    "built-in set": (QUERY, "(select {x} + 0 * count(*)::int from {rows})"),
    "security_invoker view": (QUERY, "(select {x} + min(zero) from {s}.invoker)"),
}

TABLE = "create table t (id int, other int)"
FILLED = TABLE + "; insert into t values (1, 1)"
INSERT = "insert into t (other) values (1)"
TRIGGER = "create function fire() returns trigger language plpgsql as $b$begin perform {one}; return new; end$b$;"
INDEX = "create index i on t (({id}))"
VIEW = "create or replace view v as select {one} as id"
PLAIN_VIEW = "create view v as select 1 as id; alter view v owner to {author}"
CHECK = "alter table t add constraint c check ({one} = 1) not valid"
OWN_TABLES = TABLE + "; create table log (id int); alter table t owner to {author}"
# What the owner makes, what the author adds, and what the superuser runs.
PLACES = {
    "default": (VOLATILE, TABLE, "alter table t alter id set default {one}", INSERT),
    "default of a view": (VOLATILE, TABLE + "; create view v as table t", "alter view v alter id set default {one}",
                          "insert into v (other) values (1)"),
    "check": (VOLATILE, TABLE, CHECK, INSERT),
    "validation": (VOLATILE, FILLED, CHECK, "alter table t validate constraint c"),
    "check of a partition": (VOLATILE, "create table p (id int, other int) partition by list (other);"
                             "create table t partition of p default", CHECK, "insert into p values (1, 1)"),
    "generated column": (IMMUTABLE, TABLE, "alter table t add g int generated always as ({id}) stored",
                         "insert into t values (1, 1)"),
    "domain's check": (VOLATILE, "create domain d as int", "alter domain d add check ({one} = 1)", "select 1::d"),
    "domain's validation": (VOLATILE, "create domain d as int; create table t (id d); insert into t values (1)",
                            "alter domain d add constraint c check ({one} = 1) not valid",
                            "alter domain d validate constraint c"),
    "domain's default": (VOLATILE, "create domain d as int; " + FILLED, "alter domain d set default {one}",
                         "alter table t add c d"),
    "trigger": (QUERY, TABLE, TRIGGER + "create trigger g before insert on t for each row execute function fire()",
                INSERT),
    "deferred trigger": (QUERY, TABLE, TRIGGER + "create constraint trigger g after insert on t initially deferred "
                         "for each row execute function fire()", INSERT + "; set constraints all immediate"),
    "trigger's condition": (VOLATILE, FILLED, "create trigger g before update on t for each row when ({one} = 1) "
                            "execute function suppress_redundant_updates_trigger()", "update t set other = 2"),
    "foreign key's action": (VOLATILE, "create table p (id int primary key); insert into p values (1);"
                             "create table t (id int references p on update cascade); insert into t values (1)",
                             CHECK, "update p set id = 2"),
    "index": (IMMUTABLE, TABLE, INDEX, "insert into t values (1, 1)"),
    "index's predicate": (IMMUTABLE, TABLE, "create index on t (id) where {id} = 1", "insert into t values (1, 1)"),
    "REINDEX": (IMMUTABLE, FILLED, INDEX, "reindex table t"),
    "rewrite": (IMMUTABLE, FILLED, INDEX, "alter table t alter other type numeric"),
    "statistics": (IMMUTABLE, FILLED, "create statistics s on ({id}), other from t", "analyze t"),
    "index's statistics": (IMMUTABLE, FILLED, INDEX, "analyze t"),
    "view": (QUERY, PLAIN_VIEW, VIEW, "table v"),
    "view's condition": (QUERY, FILLED + "; create view v as table t; alter view v owner to {author}",
                         "create or replace view v as select * from t where {one} = 1", "update v set other = 2"),
    "rule": (QUERY, OWN_TABLES, "create rule r as on insert to t do also insert into log values ({one})", INSERT),
    "rule's condition": (QUERY, OWN_TABLES, "create rule r as on insert to t where {one} = 0 do instead nothing",
                         INSERT),
    "partition key": (IMMUTABLE, "", "create table t (id int) partition by list (({id}));"
                      "create table kid partition of t for values in (1)", "insert into t values (1)"),
    "cursor": (QUERY, "", "declare c cursor for select {one} from generate_series(1, 2)", "fetch c"),
    "procedure": (QUERY, "", "create procedure p() language sql as $b$select {one}$b$", "call p()"),
    "event trigger": (QUERY, "", "create function e() returns event_trigger language plpgsql "
                      "as $b$begin perform {one}; end$b$",
                      "create event trigger e on ddl_command_start execute function e(); create table made ()"),
}
tally: collections.Counter[str] = collections.Counter()


def words(form, author):
    return {"s": f"{form}_{author}", "author": author, **{k: v.format(author=author) for k, v in FORMS[form].items()}}


def filled(text, kind, form, author):
    w = words(form, author)
    code = KINDS[kind][1]
    return text.format(one=code.format(x="1", **w), id=code.format(x="id", **w), **w)


def outcome(author, made, planted, started, maker=None):
    """The SQLSTATE of the first step that fails. The administrator works on the superuser's objects."""
    maker = maker or ("postgres" if author == "ann" else author)
    root.query(f"begin; set local session authorization {maker}; {made}; set local session authorization {author}")
    started = f"reset session authorization; set local test.armed = on; {started}"
    state = sqlstate(root, planted) or sqlstate(root, started)
    root.query("rollback")
    tally["refused" if state else "allowed"] += 1
    return state


def is_refused_to_plant(kind, author, planted):
    """The one legitimate form that is refused: a protected role's routine, put into a protected role's table."""
    return author == "ann" and kind in ("protected routine", "operator") and not planted.startswith(
        ("create or replace view", "create function", "create procedure", "declare", "create rule", "create table"))


def try_kinds(level, made, planted, started, kinds=KINDS, maker=None):
    wrong = []
    for kind in kinds:
        for author in ("ann", "dev") if KINDS[kind][0] <= level else ():
            for form in FORMS:
                state = outcome(author, *(filled(t, kind, form, author) for t in (made, planted, started)), maker=maker)
                if state != ("42501" if form == "bad" or is_refused_to_plant(kind, author, planted) else ""):
                    wrong.append((kind, author, form, state))
    assert not wrong, wrong


WITHOUT_SET_CONFIG = [k for k in KINDS if k != "set_config"]  # which the engine's own statements refuse to everybody


def place(name):
    def check():
        by_engine = name in ("validation", "domain's validation", "domain's default", "foreign key's action")
        try_kinds(*PLACES[name], WITHOUT_SET_CONFIG if by_engine else KINDS)
    check.__name__ = "superuser_starts_" + "".join(c if c.isalnum() else "_" for c in name.replace("'", ""))
    return check


def a_definer_function_lends_nothing():
    lent = "create function lent() returns void security definer language sql as $l${}$l$; " \
           "set local session authorization {{author}}; select lent()"
    for name in ("default", "check", "trigger", "index", "view"):
        level, made, planted, started = PLACES[name]
        try_kinds(level, made, planted, lent.format(started))


def refresh_lends_nothing():
    made = PLAIN_VIEW + "; create materialized view m as table v"
    try_kinds(QUERY, made, VIEW, "refresh materialized view m", WITHOUT_SET_CONFIG, "postgres")


def a_child_of_a_lower_roles_table_lends_nothing():
    parted = TABLE + " partition by list (other)"
    made = "create table kid partition of t default; insert into t values (1, 1)"
    attached = "create table kid (id int, other int) partition by list (id); create table low partition of kid " \
               "default; alter table t attach partition kid default; insert into t values (1, 1)"
    check = CHECK.removesuffix(" not valid")
    cases = [(VOLATILE, parted, check, made), (IMMUTABLE, parted, INDEX, made), (IMMUTABLE, parted, INDEX, attached),
             (VOLATILE, TABLE, check, "create table kid () inherits (t); insert into kid values (1, 1)"),
             (VOLATILE, TABLE, PLACES["default"][2],
              "create table kid () inherits (t); insert into kid default values")]
    for case in cases:
        for kind in ("protected routine", "token function")[:case[0] + 1]:
            states = [outcome("dev", *(filled(t, kind, form, "dev") for t in case[1:])) for form in FORMS]
            assert states == ["42501", ""], (kind, case, states)
    root.query("create function peek() returns trigger language plpgsql "
               "as 'begin perform from pg_authid; return new; end'")
    trigger = "create trigger g before insert on t for each row execute function peek()"
    for started in (made, attached):
        assert outcome("dev", parted, trigger, started) == "42501"
    for planted in (trigger, "create index on t (bad_dev.protected(id))"):  # after the superuser's partition
        early = f"{parted}; reset session authorization; create table kid partition of t default"
        assert outcome("dev", early, planted, "insert into t values (1, 1)") == "42501"
    root.query("""begin; set local role dev; create table plain (n int); create table coded (n int check (n > 0));
        reset role; create table kid1 () inherits (plain); create table kid2 (s serial) inherits (coded)""")
    assert cells(root, "select relname, relowner::regrole from pg_class where relname like 'kid%' order by 1") == [
        ["kid1", "postgres"], ["kid2", "dev"], ["kid2_s_seq", "dev"]]
    root.query("rollback; drop function peek")


# The superuser takes the code over, and then starts it. Each way has its places.
OF_TABLE = ["default", "check", "generated column", "index", "index's predicate"]
AGAIN = "alter table t rename to old; create table t "
HANDOVERS = {
    "alter table t owner to boss": [*OF_TABLE, "validation", "trigger's condition", "rewrite", "rule", "partition key",
                                    "statistics"],
    "alter view v owner to boss": ["view", "view's condition", "default of a view"],
    "alter domain d owner to boss": ["domain's check", "domain's validation", "domain's default"],
    AGAIN + "(like old including all)": OF_TABLE,
    "alter table t owner to boss;" + AGAIN + "() inherits (old)": ["default", "check"],
    "alter table t owner to boss; drop table kid; create table kid partition of t default": ["partition key"],
    "reassign owned by dev to boss": ["default", "trigger", "index", "view", "rule", "procedure"],
}


def a_new_owner_or_a_copy_lends_nothing() -> None:
    wrong = []
    for way, names in HANDOVERS.items():
        for name in names:
            level, made, planted, started = PLACES[name]
            kinds = KINDS if name == "view" else ("routine", "protected routine", "token function")
            for kind in (k for k in kinds if KINDS[k][0] <= level):
                steps = made, f"{planted}; reset session authorization; {way}", started
                states = [outcome("dev", *(filled(t, kind, form, "dev") for t in steps)) for form in FORMS]
                wrong += [(way, name, kind, states)] if states != ["42501", ""] else []
    assert not wrong, wrong


def a_handed_policy_cast_or_materialized_view_lends_nothing() -> None:
    for form, state in ("bad", "42501"), ("good", ""):
        call = f"{form}_dev.protected(1)"
        for planted, started in (
                (f"create materialized view m as select {call}",
                 "alter materialized view m owner to boss; refresh materialized view m"),
                (f"{FILLED}; alter table t enable row level security; create policy p on t using ({call} = 1)",
                 "alter table t owner to boss; alter role reader nobypassrls; set local role reader; table t"),
                ("create type e as enum ('ok'); reset session authorization; create function n(e) returns int "
                 f"return {call}; create cast (e as int) with function n",
                 "alter type e owner to boss; select 'ok'::e::int")):
            assert outcome("dev", "", planted, started) == state, planted


def kept_code_works_on_and_survives_its_author_and_a_dump() -> None:
    for name in ("handed", "handed_again"):
        root.query(f"create database {name}")
    c = server.connect("postgres", "handed")
    c.query("""create user leaver; create schema s authorization leaver; create table secret (); set role leaver;
        create table s.t (id serial, tenant text default current_setting('a.b', true) check (tenant <> ''));
        create table s.log (n serial, who name); alter table s.log enable row level security;
        create function s.note() returns trigger language plpgsql
            as 'begin insert into s.log (who) values (current_user); return new; end';
        create trigger g before insert on s.t for each row execute function s.note();
        create function s.run(text) returns void security definer language plpgsql as 'begin execute $1; end';
        create function s.same(int) returns int immutable language plpgsql as 'begin return $1; end';
        create index on s.t (s.same(id));
        create view s.fair as table s.log; create view s.greedy as table secret;
        create materialized view s.total as select count(*) from s.log;
        create table s.ruled (n int); create rule r as on insert to s.ruled do also delete from secret;
        create table s.drawing (id serial, size text default current_setting('work_mem'));
        create index on s.drawing (s.same(id));
        reset role; create table plain (like s.t including all); alter table s.t owner to boss""")
    assert cells(c, "table pg_seclabel") == []  # that code gains nothing

    def runs_as(author: str) -> None:
        c.query("select s.run('truncate s.log restart identity')")
        c.query("insert into s.t default values; insert into s.drawing default values")
        assert cells(c, "select who from s.fair") == [[author]]
        c.query("select s.run('refresh materialized view s.total')")
        for sql in ("select s.run('table public.secret')", "table s.greedy", "insert into s.ruled values (1)"):
            assert sqlstate(c, sql) == "42501", sql
    c.query("reassign owned by leaver to postgres")
    runs_as("leaver")
    c.query("select s.run('alter table s.log add more int'); grant usage on schema s to leaver")
    assert sqlstate(c, "set local role leaver; table s.log") == "42501"
    assert sqlstate(c, "set local role ann; security label for author on view s.greedy is null") == "42501"
    root.query("alter role leaver rename to gone; create role leaver")
    runs_as("gone")
    [[stand_in]] = cells(c, "select format('gone (former role %s)', 'gone'::regrole::oid)")
    c.query("drop owned by gone; drop role gone")
    runs_as(stand_in)
    tool("psql", "handed_again", "-X", "-v", "ON_ERROR_STOP=1", input=tool("pg_dump", "handed"))
    c = server.connect("postgres", "handed_again")
    runs_as(stand_in)
    c.query("alter function s.note owner to postgres")
    runs_as("postgres")
    c.query("security label for author on view s.greedy is null; table s.greedy; drop schema s cascade")
    assert cells(c, "table pg_seclabel") == []


def a_cast_lends_nothing():
    made = "create type e as enum ('ok'); reset session authorization; create function e(int) returns e " \
           "language plpgsql {} as $$begin perform from {}; return 'ok'; end$$"
    cast = "create cast (int as e) with function e"
    assert outcome("dev", made.format("", "pg_authid"), cast, "select 1::e") == "42501"
    assert outcome("dev", made.format("", "pg_roles"), cast, "select 1::e") == ""
    assert outcome("ann", made.format("", "pg_roles"), cast, "select") == "42501"  # the type is the superuser's
    assert outcome("ann", made.format("security definer", "pg_authid"), cast, "select 1::e") == ""
    assert outcome("ann", made.format("", "pg_authid") + ";" + cast, "select", "select 1::e") == ""
    own = "create type mine as enum ('dev'); create function mine(bad_ann.mood) returns mine language plpgsql " \
          "as 'begin return current_user; end'"  # it does not run as the owner of the other type
    assert outcome("dev", own, "create cast (bad_ann.mood as mine) with function mine",
                   "select 'ok'::bad_ann.mood::mine") == ""


READING = ["routine", "protected routine", "protected routine in an inlined one", "operator", "cast", "aggregate",
           "inlined set", "security_invoker view"]


def a_protected_role_that_is_no_member_lends_nothing():
    for name in ("default", "check", "trigger", "index", "view"):
        level, made, planted, started = PLACES[name]
        try_kinds(level, made, planted, "set local session authorization reader; " + started, READING)


def a_policy_lends_nothing():
    root.query("alter role reader nobypassrls")
    try_kinds(QUERY, FILLED + "; alter table t enable row level security", "create policy p on t using ({one} = 1)",
              "set local session authorization reader; table t", READING)
    root.query("alter role reader bypassrls")


def restricted_code_has_the_rights_that_both_roles_have():
    root.query("create user watcher replication; create table mine (id serial, who name default current_user)")
    dev, watcher, keeper = (server.connect(user) for user in ("dev", "watcher", "keeper"))
    dev.query("create table hers (id serial); create function run(text) returns name language plpgsql "
              "as 'begin execute $1; return current_user; end'")
    assert sqlstate(watcher, "select run('table hers')") == "42501"
    both = "insert into hers default values; insert into mine default values"
    assert cells(keeper, f"select run('{both}')") == [["keeper"]]
    assert cells(root, "select who from mine") == [["keeper"]]
    keeper.query("create temporary sequence guarded")
    keeper.query("select run('select setval($$hers_id_seq$$, nextval($$hers_id_seq$$::text))')")
    for sql in ("select nextval($$guarded$$)", "select setval($$guarded$$, 1)", "create role made",
                "alter role keeper password $$x$$", "set role keeper", "prepare p as select",
                "select rustdb_create_token(current_user, $$1 h$$)"):
        assert sqlstate(keeper, f"select run('{sql}')") == "42501", sql
    root.query("alter table mine enable row level security")
    assert sqlstate(server.connect("reader"), "select run('table mine')") == "42501"
    root.query("grant dev to keeper")
    assert cells(keeper, "select run('create table made (); drop table made'), current_user") == [["dev", "keeper"]]
    root.query("revoke dev from keeper; drop table mine, hers; drop function run")


def lowered_code_leaves_nothing_behind():
    server.connect("dev").query("""
        create function run(text) returns name language plpgsql as 'begin execute $1; return current_user; end';
        create table steps (who name);
        create procedure work() language plpgsql as $$begin
            insert into steps values (current_user); commit; set search_path = pg_catalog;
            insert into public.steps values (current_user); end$$""")
    c = server.connect()
    c.query("prepare p as select 1")
    for sql in ("set role postgres", "reset session authorization", "deallocate p", "prepare q as select", "reset all"):
        assert sqlstate(c, f"select run('{sql}')") == "42501", sql
    assert cells(c, "select run('set search_path = bad_dev; set test.kept = 1'), current_user") == [["dev", "postgres"]]
    c.query("call work()")
    assert cells(c, "select who, current_user, current_schema, current_setting('test.kept') from steps") == [
        ["dev", "postgres", "public", "1"]] * 2
    root.query("drop routine run, work; drop table steps")


def lowered_code_gets_nothing_of_its_callers_session():
    root.query("create database shared_session")
    c = server.connect("postgres", "shared_session")
    c.query("""create user clerk; grant create on schema public to clerk;
        create table vault (x text); insert into vault values ('secret'); select lo_from_bytea(7, 'secret');
        create function peek() returns text language plpgsql as 'begin return (table vault); end';
        create function offer() returns refcursor security definer language plpgsql
            as 'declare r refcursor; begin open r for table vault; return r; end';
        create function lend() returns int security definer return lo_open(7, 262144)""")
    server.connect("clerk", "shared_session").query("""
        create table own (x text); insert into own values ('open'); select lo_from_bytea(8, 'open');
        create function run(text) returns void language plpgsql as 'begin execute $1; end';
        create function take(r refcursor, out x text) language plpgsql as 'begin fetch r into x; end';
        create function offered() returns text language plpgsql as 'begin return take(offer()); end';
        create function bytes(fd int) returns text language plpgsql
            as $$begin return encode(loread(coalesce(fd, lend()), 9), 'escape'); end$$""")
    opened = "do $$declare c refcursor := 'c'; v text := 'open'; begin open c for {}; end$$; select {}"
    for query in ("select x from vault", "select peek()", "select * from peek()", "select v",
                  "select lo_get(7)", "select rustdb_audit_tail(1)", "select * from rustdb_audit_tail(1)",
                  "select query from pg_stat_activity", "select (table vault) from own"):
        for use in ("take('c')", "run('fetch c')", "run('close c')"):
            assert sqlstate(c, opened.format(query, use)) == "42501", (query, use)
    assert sqlstate(c, opened.format("show data_directory", "take('c')")) == "42501"
    assert cells(c, opened.format("select lower(x) from own where x = v", "take('c')")) == [["open"]]
    assert cells(c, opened.format("select x from vault", "run('close all'); fetch c")) == [["secret"]]
    assert cells(c, "select offered(), bytes(null), bytes(lo_open(8, 262144))") == [["secret", "secret", "open"]]
    for use in ("bytes(lo_open(7, 262144))", "lo_open(7, 131072), run('select lo_truncate(0, 0)')"):
        assert sqlstate(c, f"select {use}") == "42501", use
    assert cells(c, "select run('set client_encoding = sjis'); show client_encoding") == [["UTF8"]]
    for planted in ("create temp table vault (x text)", "create temp table vault as select 1",
                    "create temp view v as select 1; alter view v rename to vault"):
        other = server.connect("postgres", "shared_session")
        other.query(f"select run('{planted}; create temp table plain (); table vault'); table plain")
        for sql in ("insert into vault values ('secret')", "select null::vault", "drop table vault"):
            assert sqlstate(other, sql) == "42P09", (planted, sql)
        assert cells(other, "select 'public.vault'::regclass, 'public.vault'::regtype") == [["public.vault"] * 2]


def a_plan_follows_who_is_protected():
    root.query("create user late; create user former superuser; grant create on schema public to former")
    server.connect("former").query("create view token as select rustdb_create_token('boss', '1 h');"
                                   "grant select on token to late")
    c, late = server.connect(), server.connect("late")
    c.query("prepare p as table token; execute p")
    root.query("alter role former nosuperuser")
    assert sqlstate(c, "execute p") == "42501"
    late.query("prepare p as table token")
    root.query("alter role late superuser")
    assert sqlstate(late, "execute p") == "42501"
    root.query("drop view token")


def a_view_over_statistics_shows_what_its_owner_may_read():
    root.query("create user plain; create schema plain authorization plain; create table salary as select 7 as amount "
               "from generate_series(1, 9); analyze salary")
    server.connect("plain").query("create view plain.v as select most_common_vals::text from pg_stats "
                                  "where tablename = 'salary'")
    assert cells(root, "table plain.v") == []
    assert sqlstate(server.connect("reader"), "table plain.v") == "42501"
    root.query("grant select on salary to plain")
    assert cells(root, "table plain.v") == [["{7}"]]


def other_groups_and_moves_lend_nothing():
    with Shards(sys.argv[1]) as shards:
        c = shards.connect()
        c.query(ROLES)
        for form in FORMS:
            c.query(OF_SUPERUSER.format(**words(form, "ann")))
            shards.connect("ann").query(OF_AUTHOR.format(**words(form, "ann")))
        c.query("create table t (id int, other int) with (distributed_by = 'other'); set test.armed = on")
        insert = "insert into t select 1, generate_series(1, 20)"
        for name in ("check", "trigger", "index"):
            for form in FORMS:
                planted = filled(PLACES[name][2], "routine", form, "ann")
                c.query(f"begin; set local role ann; {planted}; reset role")
                assert sqlstate(c, insert) == ("42501" if form == "bad" else ""), (name, form)
                c.query("rollback")
        for form in FORMS:
            c.query(f"begin; alter table t owner to ann; alter table t add check ({form}_ann.protected(id) = 1);"
                    "alter table t owner to boss")
            states = {sqlstate(c, f"savepoint s; insert into t values (1, {key})") + sqlstate(c, "rollback to s")
                      for key in range(8)}
            c.query("rollback")
            assert states == {"42501" if form == "bad" else ""}, states
        shards.connect("ann").query(f"""{insert}; create function noted(int) returns int immutable language plpgsql
            as $$begin raise log 'index runs as %', current_user; return $1; end$$; create index on t (noted(id))""")
        logged = len(shards.log())
        for group in (2, 3):
            c.query(f"select rustdb_move_shard(rustdb_shard_of('t', 1), {group}) from rustdb_shards "
                    f"where shard = rustdb_shard_of('t', 1) and group_id <> {group} limit 1")
            c.query("select rustdb_cluster_wait()")
        log = shards.log()[logged:]
        assert "index runs as ann" in log and "index runs as postgres" not in log


def execute_is_asked_whenever_a_function_runs():
    root.query("""create role team; create user member in role team; create table words (w text);
        create function inlined(text) returns int immutable return length($1);
        create function alias(text) returns int immutable strict language internal as 'textlen';
        create index on words (alias(w)); grant insert on words to member;
        revoke execute on function inlined, alias from public; grant execute on function inlined, alias to team""")
    c = server.connect("member")
    statements = ["select inlined('a')", "select alias(user::text)", "insert into words values ('a')"]
    for i, sql in enumerate(statements):
        c.query(f"prepare p{i} as {sql}; execute p{i}")
    root.query("revoke team from member")
    assert [sqlstate(c, f"execute p{i}") for i in range(3)] == ["42501"] * 3


def an_inlined_body_sees_only_the_schemas_of_its_author():
    root.query("create schema pins; create function pins.pin() returns int immutable return 4711;"
               "create user prober; create schema probes authorization prober")
    server.connect("prober").query("""set check_function_bodies = off;
        create function probes.qualified() returns int immutable language sql as 'select pins.pin()';
        create function probes.bare() returns int immutable language sql as 'select pin()'""")
    c = server.connect()
    c.query("set search_path = pins; prepare qualified as select probes.qualified()")
    assert [sqlstate(c, sql) for sql in ("execute qualified", "select probes.bare()")] == ["42501", "42883"]
    for change, state in ("grant usage on schema pins to", ""), ("revoke usage on schema pins from", "42501"):
        root.query(change + " prober")
        assert sqlstate(c, "execute qualified") == state


def no_operator_takes_over_the_definition_of_another_role():
    root.query("create user taker")
    root.query("create database operators")
    admin, taker = server.connect(database="operators"), server.connect("taker", "operators")
    tests = ["nullif(v, 'a') is null", "v in (select 'a'::text)", "case v when 'a' then true end", "vs @> '{a}'",
             "vs = '{a}'", "exists (select from (select 'a'::varchar v) x join (select t.v) y using (v))"]
    admin.query("""create schema own authorization taker; create schema ext; grant usage on schema ext to taker;
        grant create on database operators to taker; create extension citext schema ext; set search_path = public, ext;
        create table t (v citext, vs citext[]); insert into t values ('hidden', '{hidden}')""")
    admin.query("create view shown as select v from t where " + " or ".join(tests))
    taker.query("set search_path = own, ext; create extension hstore; create domain word as citext")

    def define(role, name, left, right):
        return sqlstate(role, f"""create or replace function own.yes({left}, {right}) returns bool return true;
            create operator own.{name} (leftarg = {left}, rightarg = {right}, function = own.yes)""")

    assert [define(taker, "=", left, "text") for left in ("citext", "word", "citext[]")] == [""] * 3
    assert define(taker, "=", "varchar", "citext") == define(taker, "=", "citext[]", "citext[]") == ""
    assert define(taker, "@>", "citext[]", "citext[]") == define(taker, "=", "text", "varchar") == ""
    assert define(admin, "=", "citext", "citext") == ""
    taker.query("alter extension hstore add operator own.@> (citext[], citext[])")
    admin.query("set search_path = ''; set check_function_bodies = off")
    admin.query("create view public.restored as select v from public.t where vs @> '{a}'")
    assert [result.rows for result in admin.query("table public.shown; table public.restored")] == [[], []]


def queries_match_an_index_on_a_function_of_an_extension():
    root.query("create extension pgcrypto; create extension hstore")
    dev = server.connect("dev")
    dev.query("""create table hashed (w text, h hstore); insert into hashed values ('a', 'k=>1');
        create unique index by_digest on hashed (digest(w, 'sha1'));
        create unique index with_key on hashed (w) where exist(h, 'k')""")
    for c in (dev, server.connect()):
        c.query("set enable_seqscan = off")
        for index, condition in ("by_digest", "digest(w, 'sha1') = 'x'"), ("with_key", "w = 'a' and exist(h, 'k')"):
            assert index in str(cells(c, f"explain select * from hashed where {condition}"))
        for target in "(digest(w, 'sha1'))", "(w) where exist(h, 'k')":
            assert cells(c, f"insert into hashed values ('a', 'k=>2') on conflict {target} do nothing "
                            "returning w") == []


def a_protected_role_that_is_no_member_draws_uuids():
    root.query('create extension "uuid-ossp"; grant create on schema public to keeper')
    keeper = server.connect("keeper")
    for owner in (keeper, server.connect("dev")):
        owner.query("create table keyed (id uuid default uuid_generate_v4(), query text default current_query())")
        insert = "insert into keyed default values returning id is not null, query"
        assert cells(keeper, insert) == [["t", insert]]
        owner.query("drop table keyed")


def a_marked_function_has_its_effect_row_by_row():
    server.connect("dev").query("create view counted as select set_config('test.n', n::text, true), "
                                "current_setting('test.n') from generate_series(1, 2) n")
    assert cells(root, "table counted") == [["1", "1"], ["2", "2"]]


def wait_until(sql):
    deadline = time.monotonic() + 120
    while cells(root, sql) != [["t"]]:
        assert time.monotonic() < deadline, sql
        time.sleep(0.05)


def wait_until_refusals_get_records(c):
    """The other cases cause hundreds of refusals a second, and the audit log only counts those beyond the first 100."""
    deadline = time.monotonic() + 120
    newest = "select object from rustdb_audit where class = 'denied' order by seq desc limit 1"
    while True:
        time.sleep(1.1)  # so the next refusal is the first of its second
        assert sqlstate(c, "select from pg_statistic") == "42501"
        if cells(root, newest) == [["pg_statistic"]]:
            return
        assert time.monotonic() < deadline


def workers_and_maintenance_lend_nothing_and_are_audited():
    ann = server.connect("ann")
    wait_until_refusals_get_records(ann)
    logged = len(server.log())
    root.query("alter system set audit = 'write, denied'")
    root.query("select pg_reload_conf(); alter role postgres set test.armed = on")
    for form in FORMS:
        root.query(f"create table {form} (id int primary key); create materialized view {form}_copy as table {form}")
        ann.query(f"create index on {form}_copy ({form}_ann.routine(id));"
                  f"create index on {form} ({form}_ann.routine(id));"
                  f"alter materialized view {form}_copy set (incremental)")
        ann.query(f"insert into {form} select generate_series(1, 60)")
    ann.close()  # only then does automatic ANALYZE hear of the rows
    wait_until("select count(*) = 60 from good_copy")
    wait_until("select error like 'permission denied%' from rustdb_projections where name = 'bad_copy'")
    wait_until("select reltuples > 0 from pg_class where relname = 'good'")  # automatic ANALYZE
    armed = server.connect()
    for sql in ("analyze bad", "cluster bad using bad_pkey", "delete from bad where id > 1", "vacuum bad",
                "vacuum full bad"):
        assert sqlstate(armed, sql) in ("", "42501"), sql
    log = server.log()[logged:]
    assert "ran good_ann" in log and "ran bad_ann" not in log
    records = cells(root, "select distinct role, class, object from rustdb_audit where protocol = 'worker'")
    assert ["postgres", "write", "public.good_copy"] in records, records
    assert ["ann", "denied"] in [r[:2] for r in records], records
    root.query("alter role postgres reset all; drop table good, bad cascade")
    root.query("alter system reset audit")


def tool(name, database, *arguments, **more):
    return subprocess.run([name, "-h", server.folder, "-p", str(server.port), "-U", "postgres", "-d", database,
                           *arguments], check=True, capture_output=True, text=True, **more).stdout


def a_dump_with_the_code_of_other_roles_restores():
    for name in ("original", "restored"):
        root.query(f"create database {name}")
    server.connect("postgres", "original").query("""
        create user app; create schema app authorization app; set role app;
        create function app.twice(int) returns int immutable language plpgsql as 'begin return 2 * $1; end';
        create domain app.small as int check (app.twice(value) < 100);
        create table app.t (id serial, n app.small check (app.twice(n) > 0),
                            g int generated always as (app.twice(n)) stored);
        create index on app.t (app.twice(n)); reset role; insert into app.t (n) values (1), (2);
        create materialized view m as select id, g, app.twice(g) from app.t;
        create schema ext; grant usage on schema ext to app; create extension hstore schema ext;
        create function ext.half(int) returns int immutable return $1 / 2;
        set role app;
        create function app.mixed(n int) returns int immutable language plpgsql as $$
            declare h ext.hstore := ext.hstore('k', n::text);
            begin return ext.half((h operator(ext.->) 'k')::int); end$$;
        create function app.plain(int) returns int immutable language sql as 'select ext.half($1)';
        create table app.u (n int check (app.mixed(n) > 0 and ext.half(n) > 0),
                            g int generated always as (app.plain(n)) stored);
        create index on app.u (app.mixed(n)); create index on app.u (app.plain(n)); insert into app.u values (8);
        reset role; create table app.heir () inherits (app.u); alter table app.heir owner to postgres;
        insert into app.heir values (6)""")
    tool("psql", "restored", "-X", "-v", "ON_ERROR_STOP=1", input=tool("pg_dump", "original"))
    assert cells(server.connect("postgres", "restored"), "table m") == [["1", "2", "4"], ["2", "4", "8"]]
    restored = server.connect("postgres", "restored")
    assert cells(restored, "table app.u") == [["8", "4"], ["6", "3"]]
    assert cells(restored, "select tableowner from pg_tables where tablename = 'heir'") == [["postgres"]]


def a_restore_opens_no_more_of_a_schema_than_plain_functions():
    root.query("""create user guest; create schema guest authorization guest; create schema closed;
        create table closed.t (n int); grant select on closed.t to public;
        create function closed.plain() returns int return 1;
        create function closed.revoked() returns int return 1; revoke all on function closed.revoked from public;
        create function closed.definer() returns int security definer return 1;
        create function closed.to_definer() returns int return closed.definer();
        create function closed.to_table() returns int return (select n from closed.t)""")
    run = "create function run(text) returns void language plpgsql as 'begin execute $1; end'"
    server.connect("guest").query(run)
    c, plain = server.connect(), "select guest.run('select closed.plain()')"
    assert sqlstate(c, plain) == "42501"
    off = "set check_function_bodies = off"
    assert sqlstate(c, f"select guest.run('{off}; select closed.plain()')") == "42501"
    c.query(f"select guest.run('{off}')")
    assert sqlstate(c, plain) == "42501"
    assert sqlstate(server.connect("guest"), f"{off}; {plain}") == "42501"
    c.query(off)
    assert sqlstate(c, plain) == ""
    for closed in ("t", "revoked()", "definer()", "to_definer()", "to_table()"):
        assert sqlstate(c, f"select guest.run('select from closed.{closed}')") == "42501", closed
    assert sqlstate(c, f"set role guest; {plain}") == "42501"


# How a lower role's code could write a job while the superuser runs it: what it plants, and what starts that.
SCHEDULE = "cron.schedule('@yearly', 'select')"
JOB = "(schedule, command, username) values ('@yearly', 'select', 'postgres')"
JOBS = {
    **{name: (PLACES[name][1], PLACES[name][2].replace("{one}", f"sign({SCHEDULE})::int"), PLACES[name][3])
       for name in ("default", "check", "trigger", "view", "rule")},
    "rule on the table": (TABLE, f"create rule r as on insert to t do also insert into cron.job {JOB}", INSERT),
    "view of the table": ("", "create view v as table cron.job", f"insert into v {JOB}"),
}


def no_lower_code_makes_a_superusers_job() -> None:
    root.query("create extension pg_cron; grant usage on schema cron to dev")
    check = "; select 1 / (array_agg(username) = array['dev'] is true)::int from cron.job"
    for name, (made, planted, started) in JOBS.items():
        for way in "", "reassign owned by dev to postgres;":
            state = outcome("dev", made.format(author="dev"), planted, way + started + check)
            assert state == ("42501" if name.endswith("the table") else ""), (name, way, state)


def a_superusers_job_lends_nothing() -> None:
    for form in FORMS:
        root.query(f"select cron.schedule('1 second', 'set test.armed = on; select {form}_dev.routine(1)')")
    ended = "select count(*) > 0 from cron.job_run_details where "
    wait_until(ended + "command like '%bad%' and return_message like '%permission denied%'")
    wait_until(ended + "command like '%good%' and status = 'succeeded'")
    root.query("select cron.unschedule(jobid) from cron.job")


# All code of this table fails if it runs as a superuser.
GUARDED = """create user app; grant create on schema public to app;
    create function guard(int) returns int immutable language plpgsql
        as $$begin if current_user <> 'app' then raise 'has borrowed'; end if; return $1; end$$;
    set role app; create table t (id int check (guard(id) > 0), other int default guard(1));
    create index on t (guard(id)); insert into t values (1); grant select (id) on t to public;
    alter table t force row level security; reset role; create table kept (like t including all)"""
# The shell runs the user's own statements, so it follows the setting. The other commands must not need it.
LOAD = "-d postgres -c 'set code_privileges = author; insert into {} values (2)'"
# For each command: its calls while the server runs, and those after it has stopped. A text says why none.
COMMANDS: dict[str, tuple[list[str], list[str]] | str] = {
    "serve": "all other cases",
    "migrate": "not covered: it runs code in PostgreSQL",
    "record": "it only relays, and each client logs in itself",
    "replay": "like the shell, it runs the user's statements as the role that the user names",
    "stress": "it has no catalog, and runs no SQL",
    "import": (["import {at} -t t {folder}/rows.csv"], []),
    "backup": (["backup {at} --to {folder}/backup"], []),
    "restore": (["restore {at} --backup {folder}/backup -d postgres --table t",
                 "shell {at} " + LOAD.format("t_restored"),
                 "restore {at} --backup {folder}/backup -d postgres --table kept",
                 "shell {at} " + LOAD.format("kept_restored"), "restore --backup {folder}/backup --data {folder}/copy"],
                []),
    "shell": (["shell {at} " + LOAD.format("t")], ["shell --data {folder}/copy " + LOAD.format("t")]),
    "archive": ([], ["archive verify {folder}/archive"]),
    "audit": ([], ["audit verify {data}"]),
    "check": ([], ["check {data}"]),
    "repair": ([], ["repair --yes {folder}/copy"]),
    "cluster": ([], ["cluster force {data}"]),
}


def program(*arguments: str) -> str:
    done = subprocess.run([sys.argv[1], *arguments], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          stdin=subprocess.DEVNULL, check=False)
    assert done.returncode == 0 and "has borrowed" not in done.stdout, (arguments, done.stdout)
    return done.stdout


def no_command_of_the_program_lends_rights() -> None:
    def call_all(phase: int) -> str:
        lines = [line for calls in COMMANDS.values() if not isinstance(calls, str) for line in calls[phase]]
        tally["calls of commands"] += len(lines)
        return "".join(program(*shlex.split(line.format(
            at=f"--host {node.host} --port {node.port} --user postgres", folder=server.folder, data=node.data)))
            for line in lines)
    assert set(re.findall(r"(?m)^  ([a-z-]*[a-z])  +[A-Z]", program("--help"))) == set(COMMANDS)
    pathlib.Path(server.folder, "rows.csv").write_text("id\n3\n", encoding="ascii")
    with Cluster(sys.argv[1], "--set", f"archive_directory={server.folder}/archive", size=1) as cluster:
        node = cluster.leader()
        c = node.connect()
        c.query(f"set local code_privileges = author; {GUARDED}")
        assert sqlstate(c, "select guard(1)") == "P0001"
        assert re.findall("not restored.*", call_all(0)) == ["not restored: privileges {=r/app} on column id"]
        assert cells(c, "select relowner::regrole, relforcerowsecurity, relchecks from pg_class "
                        "where relname like '%restored' "
                        "order by relname") == [["postgres", "f", "1"], ["app", "t", "1"]]
        assert node.stop() == 0
        call_all(1)
    print("#", ", ".join(f"{count} {what}" for what, count in tally.items()))


with Server(sys.argv[1], "--set", "autovacuum_naptime=1") as server:
    root = server.connect()
    root.query(ROLES)
    for name in ("ann", "dev"):
        for form in FORMS:
            root.query(OF_SUPERUSER.format(**words(form, name)))
            server.connect(name).query(OF_AUTHOR.format(**words(form, name)))
    tap.run(*map(place, PLACES), a_definer_function_lends_nothing, refresh_lends_nothing,
            a_child_of_a_lower_roles_table_lends_nothing, a_cast_lends_nothing,
            a_protected_role_that_is_no_member_lends_nothing, a_policy_lends_nothing,
            restricted_code_has_the_rights_that_both_roles_have, lowered_code_leaves_nothing_behind,
            lowered_code_gets_nothing_of_its_callers_session,
            a_plan_follows_who_is_protected, a_view_over_statistics_shows_what_its_owner_may_read,
            other_groups_and_moves_lend_nothing, execute_is_asked_whenever_a_function_runs,
            queries_match_an_index_on_a_function_of_an_extension, a_protected_role_that_is_no_member_draws_uuids,
            a_marked_function_has_its_effect_row_by_row, an_inlined_body_sees_only_the_schemas_of_its_author,
            no_operator_takes_over_the_definition_of_another_role,
            workers_and_maintenance_lend_nothing_and_are_audited, a_dump_with_the_code_of_other_roles_restores,
            a_restore_opens_no_more_of_a_schema_than_plain_functions, a_new_owner_or_a_copy_lends_nothing,
            a_handed_policy_cast_or_materialized_view_lends_nothing,
            kept_code_works_on_and_survives_its_author_and_a_dump, no_lower_code_makes_a_superusers_job,
            a_superusers_job_lends_nothing, no_command_of_the_program_lends_rights)
