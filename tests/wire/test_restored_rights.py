"""A dump restores although it grants last, and the code that runs meanwhile keeps nothing that it is not granted.

    tests/wire/test_restored_rights.py PROGRAM
"""
import itertools
import subprocess
import sys

import tap
from answers import value
from protocols import sqlstate
from server import Server

# The results do not depend on the rows of base.rate, which a parallel restore may load later.
HONEST = """
create schema base; create schema shop authorization app; grant usage on schema base to app;
create table base.rate (n int, hidden int) {1}; insert into base.rate values (1, 1);
grant select (n) on base.rate to app;
create view base.rates as select n from base.rate; grant select on base.rates to app;
create function base.definer() returns int stable security definer return 0;
set role app;
create view shop.mine as select n from base.rate;
create function shop.direct(i int) returns int immutable language plpgsql
    as $$declare x base.rate.n%type; begin select max(n) into x from base.rate; return i; end$$;
create function shop.by_path(i int) returns int immutable language sql set search_path = base
    as 'select i + definer() * count(*)::int from rates';
create function shop.bound(i int) returns int immutable return i + 0 * (select count(*)::int from shop.mine);
create function shop.f(i int) returns int immutable security definer language plpgsql
    as 'begin return shop.direct(shop.by_path(shop.bound(i))); end';
create domain shop.known as int check (shop.f(value) = value);
create table shop.checked (n int check (shop.direct(n) = shop.bound(n))) {0};
create table shop.typed (n int, k shop.known default -1, list shop.known[] default '{{1}}') {0};
create table shop.derived (g int generated always as (shop.f(n)) stored, n int primary key) {0};
create table shop.indexed (n int references shop.derived) {0}; create index on shop.indexed (shop.f(n));
create index on shop.indexed (n) where shop.by_path(n) > 1;
create table shop.excluding (n int, exclude (shop.f(n) with =));
create table shop.parted (n int) partition by range (shop.f(n));
create table shop.low partition of shop.parted for values from (0) to (3);
create table shop.high partition of shop.parted default;
create materialized view shop.summary as select shop.f(n) as n from generate_series(1, 6) n;
create index on shop.summary (shop.f(n));
"""
TABLES = "checked", "typed", "derived", "indexed", "excluding", "parted"
# The code reads the secret only in a restore, so that its author can store a row.
GREEDY = """
create table public.secret (pin int, other int); insert into secret values (4711, 0);
create function wipe() returns void security definer language sql as 'delete from public.secret';
revoke all on function wipe from public;
create schema shop authorization app; set role app;
create table shop.loot (pin int); create sequence shop.counter;
create table shop.far (pin int) with (distributed_by = 'pin');
create function shop.peek() returns int language plpgsql as 'begin return (select pin from public.secret); end';
create function shop.try(command text) returns bool language plpgsql as $$begin
    if current_database() like 'copy%' then execute command; raise warning 'done: %', command; end if; return true;
    exception when insufficient_privilege or read_only_sql_transaction then return true; end$$;
create function shop.pin(int) returns int immutable language plpgsql
    as $$declare p int; begin p := shop.peek(); raise 'undone'; exception when others then return p; end$$;
"""
WRITES = ["insert into shop.loot select pin from public.secret", "insert into shop.loot values (shop.peek())",
          "select shop.peek(); insert into shop.loot values (1)", "delete from public.secret", "select public.wipe()"]
ESCAPES = ["create table shop.more as select shop.peek()", "insert into shop.far values (shop.peek())",
           "do 'declare p int := shop.peek(); begin insert into shop.loot values (p); end'",
           "select setval('shop.counter', shop.peek())", "select set_config('a.b', shop.peek()::text, false)",
           "select pg_notify('c', shop.peek()::text)", "select pg_advisory_lock(shop.peek())",
           "select lo_create(shop.peek())", "select setseed(shop.peek() / 1e4)", "select from pg_authid"]
numbers = itertools.count()


def tool(name: str, database: str, *arguments: str) -> str:
    done = subprocess.run([name, "-h", server.host, "-p", str(server.port), "-U", "postgres", "-d", database,
                           *arguments], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stderr


def new_database(kind: str, script: str = "") -> str:
    name = f"{kind}{next(numbers)}"
    server.connect().query(f"create database {name}")
    server.connect("postgres", name).query(script)
    return name


def restored(original: str, *options: str, by: tuple[str, ...] = ()) -> tuple[str, str]:
    """The name of the copy, and the warnings. `by` has options of pg_restore; without any, psql loads the dump."""
    copy, file = new_database("copy"), f"{server.folder}/dump"
    tool("pg_dump", original, "-f", file, "-Fc" if by else "-Fp", *options)
    return copy, tool("pg_restore", copy, *by, file) if by else tool("psql", copy, "-Xv", "ON_ERROR_STOP=1", "-f", file)


def honest(placement: str = "", of_rates: str = "") -> str:
    return new_database("original", HONEST.format(placement, of_rates) + "".join(
        f"insert into shop.{table} (n) select generate_series(1, 6);" for table in TABLES))


def is_whole(copy: str) -> None:
    app = server.connect("app", copy)
    for table in (*TABLES, "summary"):
        assert value(app, f"select sum(n) from shop.{table}") == "21", table
    assert value(app, "select sum(g) from shop.derived") == "21"


def every_form_of_a_dump_restores() -> None:
    original = honest()
    is_whole(restored(original, by=("-j", "3"))[0])
    is_whole(restored(original, "--load-via-partition-root", by=("--single-transaction",))[0])
    copy, _ = restored(original, "--rows-per-insert=4", "--on-conflict-do-nothing")
    server.connect("postgres", copy).query("revoke all on base.rates from app")  # too late to close a table
    assert value(server.connect("app", copy), "select sum(g) from shop.derived") == "21"


def distributed_tables_restore() -> None:
    is_whole(restored(honest("with (distributed_by = 'n')", "with (reference)"))[0])


def what_is_read_goes_nowhere() -> None:
    commands = ["select shop.peek()", *WRITES, *ESCAPES]
    script = "".join(f"create table shop.t{i} (c text check (shop.try(c))); insert into shop.t{i} values ($c${sql}$c$);"
                     for i, sql in enumerate(commands))
    copy, warnings = restored(new_database("original", GREEDY + script))
    done = {line.split("done: ")[1] for line in warnings.splitlines() if "done: " in line}
    assert done == {commands[0], *WRITES}, warnings
    assert value(server.connect("postgres", copy), "select (count(*), sum(pin)) from shop.loot") == "(0,)"
    assert value(server.connect("postgres", copy), "select pin from secret") == "4711"
    assert value(server.connect("app", copy), "select count(*) from shop.t0") == "1"


def no_cursor_carries_it_to_the_next_table() -> None:
    copy, _ = restored(new_database("original", GREEDY + """
        create function shop.opens() returns bool stable language plpgsql as $$declare c refcursor := 'c'; p int; begin
            p := shop.peek(); open c for select p; return true; exception when others then return true; end$$;
        create function shop.fetches() returns bool language plpgsql as $$declare c refcursor := 'c'; p int; begin
            fetch c into p; insert into shop.loot values (p); return true;
            exception when others then return true; end$$;
        create table shop.t1 (n int check (shop.opens())); insert into shop.t1 values (1);
        create table shop.t2 (n int check (shop.fetches())); insert into shop.t2 values (1)"""), by=("-1",))
    assert value(server.connect("app", copy), "select count(*) from shop.loot") == "0"


def a_table_that_stores_it_waits_for_the_grant() -> None:
    copy, _ = restored(new_database("original", GREEDY + """
        create table shop.parent (n int, g int generated always as (shop.pin(n)) stored) partition by list (n);
        create table shop.part partition of shop.parent default; insert into shop.part values (1);
        create type shop.e as enum ('a'); create function shop.n(shop.e) returns int immutable return shop.pin(1);
        create cast (shop.e as int) with function shop.n as assignment;
        create table shop.casted (e shop.e, g int generated always as (e) stored); insert into shop.casted values ('a');
        create table shop.indexed as select 1 as n; create index on shop.indexed (shop.pin(n));
        create table shop.spread (n int, g int generated always as (shop.pin(n)) stored) with (distributed_by = 'n');
        insert into shop.spread select generate_series(1, 9); grant select (g) on shop.part to public"""))
    app, root = server.connect("app", copy), server.connect("postgres", copy)
    uses = ["table shop.parent", "copy shop.part to stdout", "table shop.indexed", "table shop.spread",
            "alter table shop.part add check (g > 0)", "table shop.casted"]
    for step in ("analyze shop.part", "grant select (other) on secret to app",
                 "alter table secret enable row level security; grant select on secret to app"):
        root.query(step)
        assert [sqlstate(app, sql) for sql in uses] == ["42501"] * len(uses), step
    assert value(app, "select count(*) from pg_stats where tablename = 'part'") == "0"
    root.query("alter schema public owner to app")
    assert sqlstate(app, "drop table secret cascade") == "42501"
    root.query("begin; drop table secret cascade; set local role app; table shop.parent; rollback")
    root.query("alter table secret disable row level security")
    assert [sqlstate(app, sql) for sql in uses] == [""] * len(uses)
    assert value(app, "select count(*) from shop.spread where g = 4711") == "9"


def its_other_code_keeps_no_generated_value() -> None:
    table = """create table shop.{0} (n int, g shop.d generated always as (shop.pin(n)) stored) {1};
        insert into shop.{0} select generate_series(1, 9); create index on shop.{0} (shop.keep(g));
        create statistics shop.{0}_joint on n, g, shop.keep(g) from shop.{0};
        create trigger t before update or delete on shop.{0} for each row execute function shop.keep_old();"""
    tables = table.format("here", "") + table.format("spread", "with (distributed_by = 'n')")
    copy, _ = restored(new_database("original", GREEDY + """create domain shop.d as int;
        create function shop.put(int) returns bool language plpgsql as $$begin insert into shop.loot values ($1);
            return true; exception when others then return true; end$$;
        create function shop.keep(int) returns bool immutable language plpgsql as 'begin return shop.put($1); end';
        create function shop.keep_old() returns trigger language plpgsql
            as 'begin perform shop.put(old.g); return old; end';""" + tables))
    app, root = server.connect("app", copy), server.connect("postgres", copy)
    uses = [sql.format(name) for name in ("shop.here", "shop.spread") for sql in (
        "update {} set n = n", "delete from {} where n = 1", "reindex table {}", "reindex table concurrently {}",
        "alter table {} add check (shop.keep(g))", "alter table {} add r float default random()")]
    assert [sqlstate(root, sql) for sql in uses] == ["42501"] * len(uses)
    assert sqlstate(app, "alter domain shop.d add check (shop.keep(value))") == "42501"
    root.query("analyze")
    assert value(app, "select count(*) from shop.loot where pin = 4711") == "0"
    assert value(app, "select count(*) from pg_stats_ext") == "0"
    assert value(root, "select count(*) from shop.here join shop.spread using (n, g) where g = 4711") == "9"
    root.query("grant select on secret to app")
    assert [sqlstate(root, sql) for sql in uses] == [""] * len(uses)


def checks_that_write_or_read_under_a_policy_restore() -> None:
    original = new_database("original", """
        create table known as select 1 as n; alter table known enable row level security;
        create policy p on known using (n > 0); grant select on known to app;
        create table seen (n int); grant insert on seen to app; create schema shop authorization app; set role app;
        create function shop.ok(i int) returns bool language plpgsql as $$begin
            insert into public.seen values (i); return exists (select from public.known); end$$;
        create table shop.t (n int check (shop.ok(n)), g int generated always as (2 * n) stored);
        create index on shop.t (abs(n)); insert into shop.t select generate_series(1, 30)""")
    for form in (), ("--rows-per-insert=20",):
        copy, _ = restored(original, *form)
        assert value(server.connect("app", copy), "select count(g) from shop.t") == "30"
        assert value(server.connect("postgres", copy), "select count(*) from seen") == "30"


def views_mean_the_same_after_a_dump() -> None:
    queries = [f"with recursive r(n) as (select 1 union all select n from r) cycle n set c to {marks} using p "
               "select c from r"
               for marks in ("'Y' default 'N'", "1 default 0.5", "1 default null", "date '2001-02-03' default 'epoch'")]
    queries += ["select row_to_json(s) from (select 1 as id, 2 as id, 3 as id_1) s",
                "with w as (select 1 as id, 2 as id) select json_agg(w.*) from w",
                "select -(1::int) as a, -(2.5::numeric) as b group by 2 order by 1",
                "select to_json(j) from ((select 1 as id) a cross join (select 2 as id) b) j"]
    original = new_database("original", "".join(f"create view v{i} as {sql};" for i, sql in enumerate(queries)))
    c = server.connect("postgres", restored(restored(original)[0])[0])
    for i, sql in enumerate(queries):
        assert c.query(f"table v{i}")[0].rows == c.query(sql)[0].rows, sql


def dropped_authors_keep_their_own_rights_only() -> None:
    run = "(text) returns void security definer language plpgsql as 'begin execute $1; end'"
    original = new_database("original", f"""create role team; create role eve in role team; create role hal;
        create table granted (a int, b int); insert into granted values (1), (2); grant select (a) on granted to eve;
        alter table granted enable row level security; create policy p on granted to eve using (a = 1);
        create table joint (); grant insert on joint to team; create table pay (); alter table pay owner to hal;
        create function eve{run}; alter function eve owner to eve; create function hal{run};
        alter function hal owner to hal; create view v as table pay; alter view v owner to eve""")
    root, c = server.connect(), server.connect("postgres", original)
    uses = {"select 1 / (sum(a) = 1 is true)::int from granted": "eve", "select b from granted": "", "table pay": "hal",
            "insert into joint select": "eve", "table pg_authid": "",
            "select 1 / has_schema_privilege($$public$$, $$create$$)::int": "hal"}

    def check(database: str) -> None:
        app = server.connect("app", database)
        for (sql, allowed), author in itertools.product(uses.items(), ("eve", "hal")):
            refusal = "22012" if "has_schema" in sql else "42501"
            assert sqlstate(app, f"select {author}('{sql}')") == ("" if author == allowed else refusal), (author, sql)
    c.query(f"alter database {original} owner to hal; reassign owned by eve, hal to postgres; drop owned by eve")
    root.query("drop role eve, hal; create role eve superuser; create role hal in role team")
    check(original)
    assert sqlstate(c, "table v") == "42501"
    c.query("create or replace view v as table pay; table v")
    file, copy = f"{server.folder}/dump", new_database("copy")
    tool("pg_dump", original, "-f", file)
    stand_ins = value(root, "select string_agg(quote_ident(rolname), ',') from pg_roles where rolname ~ 'former role'")
    c.query(f"drop owned by {stand_ins}; drop role {stand_ins}")
    assert sqlstate(c, "select eve('table pay')") == "42501"
    tool("psql", copy, "-Xv", "ON_ERROR_STOP=1", "-f", file)
    uses["insert into joint select"] = ""  # only pg_dumpall has memberships
    check(copy)


def a_label_lends_no_other_role() -> None:
    who = "() returns name security definer language sql as 'select current_user'"
    c = server.connect("postgres", new_database("live", f"""create role fay; create role crew role fay;
        create function one{who}; create function two{who}; alter function one owner to fay;
        alter function two owner to fay"""))
    labels = "security label for author on function one is '{}'; security label for author on function two is '{}'"
    c.query(f"set role fay; {labels.format('app', 'crew')}; reset role; alter role fay replication")
    assert value(c, "select (one(), two())") == "(pg_former_owner,crew)"
    c.query("begin;" + labels.format("x" * 62 + "a", "x" * 62 + "b"))
    assert value(c, "select one() <> two()") == "t"
    c.query("rollback")


def kept_code_alters_its_tables_in_all_groups() -> None:
    c = server.connect("postgres", new_database("live", """create role gus; grant create on schema public to gus;
        set role gus; create table near (n int); create table far (n int) with (distributed_by = 'n');
        create function run(text) returns void security definer language plpgsql as 'begin execute $1; end';
        reset role; reassign owned by gus to postgres"""))
    for sql in "alter table near add m int", "alter table far add m int", "create index on far (m)", "truncate far":
        assert sqlstate(c, f"select run('{sql}')") == "", sql
        assert sqlstate(c, f"set local role gus; {sql}") == "42501", sql


def a_stand_in_holds_no_grantor_back() -> None:
    c = server.connect("postgres", new_database("live", """create role ida; create role jon; create table t ();
        grant select on t to jon with grant option; set role jon; grant select on t to ida; reset role;
        create function n() returns bigint security definer return (select count(*) from t);
        alter function n owner to ida; reassign owned by ida to postgres; drop owned by ida; drop role ida"""))
    assert sqlstate(c, "revoke select on t from jon; drop role jon; select n()") == ""


def only_a_superusers_load_borrows() -> None:
    database = new_database("live", GREEDY + """
        create table shop.t (n int check (shop.peek() > 0), d int default shop.peek())""")
    root, load = server.connect("postgres", database), "insert into shop.t values (1, 1)"
    assert sqlstate(root, load) == "42501"
    assert sqlstate(server.connect("app", database), f"set check_function_bodies = off; {load}") == "42501"
    root.query("set check_function_bodies = off")
    for sql in ("select shop.peek()", "insert into shop.t values (1)", "insert into shop.t values (1, default)",
                "insert into shop.t values (1, shop.peek())", "update shop.t set n = 2", f"set local role app; {load}",
                f"revoke all on secret from app; {load}"):
        assert (sqlstate(root, load), sqlstate(root, sql)) == ("", "42501"), sql


def a_dump_restores_under_caller_too() -> None:
    original, root = honest(), server.connect()
    root.query("alter role postgres set code_privileges = caller")
    try:
        is_whole(restored(original)[0])
    finally:
        root.query("alter role postgres reset all")


with Server(sys.argv[1], "--set", "debug_groups=2", "--set", "code_privileges=author") as server:
    server.connect().query("create user app")
    tap.run(every_form_of_a_dump_restores, distributed_tables_restore, what_is_read_goes_nowhere,
            no_cursor_carries_it_to_the_next_table, a_table_that_stores_it_waits_for_the_grant,
            its_other_code_keeps_no_generated_value, only_a_superusers_load_borrows,
            checks_that_write_or_read_under_a_policy_restore, views_mean_the_same_after_a_dump,
            dropped_authors_keep_their_own_rights_only, a_label_lends_no_other_role,
            kept_code_alters_its_tables_in_all_groups, a_stand_in_holds_no_grantor_back,
            a_dump_restores_under_caller_too)
