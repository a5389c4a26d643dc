"""What dumps of hosted servers and of PostgreSQL 18 contain, and what their tools ask.

    tests/wire/test_hosted_schemas.py PROGRAM
"""
import itertools
import subprocess
import sys

import server
import tap
from answers import cells, value, wait_until
from streams import refusal

numbers = itertools.count()
# A language, a word, and its stems in PostgreSQL 15 and 18.
STEMS = (("english", "added", "ad", "add"), ("english", "upped", "up", "up"),
         ("german", "lächeln", "lacheln", "lachel"),
         ("german", "bäuerinnen", "bauerinn", "bau"), ("german", "aktuell", "aktuell", "aktull"),
         ("german", "system", "syst", "system"), ("german", "quelle", "quell", "quell"), ("greek", "ίσα", "ίσα", "ισ"),
         ("romanian", "oraşului", "oraş", "oraș"), ("swedish", "nervöst", "nervöst", "nervös"),
         ("italian", "divano", "div", "divan"), ("french", "l'avion", "l'avion", "avion"),
         ("turkish", "abd'de", "abd'de", "abd"))


def database(schema):
    """Sessions of a superuser and of the role `app` in a new database."""
    name = f"d{next(numbers)}"
    ours.connect().query(f"create database {name}")
    root = ours.connect(database=name)
    root.query(schema)
    return root, ours.connect("app", name)


def fails(c, sql, text):
    answer = refusal(c.query, sql)
    assert text in answer, (sql, answer)


def not_null_is_a_table_constraint():
    c, _ = database("""
        create table log (id int, name text, "A b" int, add int, flags bool[] default array[true, not null]);
        create unlogged table child (not null id, x numeric(3, 1), constraint n not null name) inherits (log);
        create table by_flag (f bool, g int) partition by list (f);
        create table one partition of by_flag for values in (not true, not null);
        create table two partition of by_flag (not null g) default; create table three as (select 1, not null x);
        alter table log add check (add not in (1)), add not null "A b";
        insert into log ("A b") values (1); alter table log add constraint later not null id not valid""")
    assert value(c, "select string_agg(attname, ',' order by attname) from pg_attribute where attnotnull and attnum > 0"
                    " and attrelid in ('child'::regclass, 'two'::regclass)") == "A b,g,id,name"
    fails(c, "alter table log add not null name", "contains null values")
    fails(c, 'insert into log ("A b") values (1)', "23502")
    fails(c, "alter table log validate constraint later", "23502")
    fails(c, "create table t (not null a)", "does not exist")
    for rest in ("not null", "not null)", "not a a)", "not null 'a')", "not null a.a)", "not null a + 1)"):
        fails(c, f"create table t (a int, {rest}", "syntax error")


def earlier_versions_see_no_names_of_not_null():
    c, _ = database("""
        create table t (a int constraint same not null, b int constraint same not null, c int not null, d int,
                        e int constraint kept not null, v int generated always as (a + 1));
        alter table t add constraint same check (a > 0), drop constraint if exists t_c_not_null;
        alter table t add constraint t_c_not_null check (c is not null), add constraint later not null d not valid""")
    names = "select string_agg(conname, ' ' order by conname) from pg_constraint where conrelid = 't'::regclass"
    assert value(c, names) == "later same t_c_not_null"
    dump = subprocess.check_output(["pg_dump", "-h", ours.host, "-p", str(ours.port), "-U", "postgres",
                                    value(c, "select current_database()")], text=True)
    for text in "c integer NOT NULL", "AS ((a + 1)) STORED", "later CHECK ((d IS NOT NULL)) NOT VALID":
        assert text in dump, dump
    c.query("set postgres_version = 18")
    assert value(c, names + " and contype = 'n'") == "kept later t_a_not_null t_b_not_null t_c_not_null1"


def level_0_4_spares_a_named_not_null():
    c, _ = database("create table t (a int constraint present not null)")
    for settings, stays in (("set compatibility_level = '0.3'", "t"), ("set compatibility_level = '0.4'", "t"),
                            ("select", "f"), ("set compatibility_level = '0.4'; set postgres_version = 18", "f")):
        c.query(f"begin; {settings}; alter table t drop constraint if exists present")
        required = value(c, "select attnotnull from pg_attribute where attrelid = 't'::regclass and attnum = 1")
        assert required == stays, settings
        c.query("rollback")


def a_restricted_function_can_be_granted():
    root, app = database("grant pg_create_subscription, pg_use_reserved_connections, pg_signal_autovacuum_worker"
                         " to app")
    for function in ("pg_stat_reset()", "pg_reload_conf()", "pg_ls_waldir()", "pg_switch_wal()",
                     "pg_replication_origin_session_is_setup()"):
        fails(app, f"select * from {function}", "permission denied")
        fails(app, f"grant execute on function {function} to app", "permission denied")
        root.query(f"grant execute on function {function} to app")
        app.query(f"select * from {function}")
        fails(ours.connect("app"), f"select * from {function}", "permission denied")
        fails(root, "drop role app", "depend")
        root.query(f"revoke execute on function {function} from app")
        fails(app, f"select * from {function}", "permission denied")


def a_built_in_function_can_be_revoked():
    root, app = database("create view v as select md5('a'::text); grant select on v to app;"
                         "create function f() returns text language sql as $$select md5('a'::text)$$")
    app.query("prepare p as select md5('a'::text); prepare q (text) as select $1")
    calls = ("execute p", "table v", "select f()", "select * from md5('a'::text)", "select sum(1)",
             "execute q (md5('a'::text))")
    answers = [value(app, call) for call in calls]
    root.query("revoke execute on function md5(text), sum(int) from public")
    for call in calls:
        fails(app, call, "permission denied")
    fails(app, "create temp table t (a text); create index on t (md5(a))", "permission denied for function")
    assert "md5" in value(app, "select pg_get_viewdef('v')")
    assert value(app, "select md5('a'::bytea)") == value(root, "table v") == answers[0]
    root.query("grant execute on function md5(text), sum(int) to app")
    assert [value(app, call) for call in calls] == answers


def grants_on_support_functions_are_skipped():
    root, _ = database("create extension pg_trgm")
    root.query("grant all on function public.gtrgm_out(public.gtrgm), gtrgm_compress(internal), show_trgm to app")
    assert "app=X" in value(root, "select proacl from pg_proc where proname = 'show_trgm'")
    fails(root, "grant all on function ghstore_compress(internal) to app", "does not exist")
    fails(root, "grant all on function other(internal) to app", "does not exist")


def each_database_has_its_stemmers():
    old, _ = database("set postgres_version = 17")
    new, _ = database("create extension stemmers_18")
    for language, word, *stems in STEMS:
        assert [value(c, f"select (ts_lexize('{language}_stem', $${word}$$))[1]") for c in (old, new)] == stems, word
    assert value(old, "select to_tsvector('greek', 'ισαισε') @@ to_tsquery('greek', 'ισαισε')") == "t"


def indexes_follow_the_stemmers():
    c, other = database("""
        create table t (body text, words tsvector generated always as (to_tsvector('english', body)) stored);
        create function f(text) returns tsvector immutable language plpgsql
            as $$begin return to_tsvector('english', $1); end$$;
        create index on t using gin (to_tsvector('english', body)); create index on t using gin (f(body));
        grant all on t to app""")
    other.query("set enable_seqscan = off")
    changes = ("", "begin; create extension stemmers_18; rollback", "create extension stemmers_18", None,
               "drop extension stemmers_18")
    for n, change in enumerate(changes, 1):
        if change is None:
            name = value(c, "select current_database()")
            ours.kill()
            c, other = ours.start().connect(database=name), ours.connect("app", name, enable_seqscan="off")
        c.query(change or "select")
        stored = value(other, "insert into t values ('added') returning words")
        assert stored == ("'add':1" if n in (3, 4) else "'ad':1"), change
        for vector in ("to_tsvector('english', body)", "f(body)"):
            assert value(other, f"select count(*) from t where {vector} @@ to_tsquery('english', 'adding')") == str(n)


def ts_stat_counts_what_its_caller_may_read():
    root, app = database("create table t (v tsvector); insert into t values ('a:1A,2 b'), (null), ('a:3B c:1A,2A')")
    assert cells(root, "select * from ts_stat('table t')") == [["c", "1", "2"], ["b", "1", "1"], ["a", "2", "3"]]
    assert cells(root, "select ts_stat('table t', 'bx')") == [["(a,1,1)"]]
    fails(root, "select ts_stat('select 1')", "one tsvector column")
    fails(root, "select ts_stat('delete from t returning v')", "not allowed")
    fails(app, "select ts_stat('table t')", "permission denied")


def system_rows_gives_so_many_rows():
    c, _ = database("create table t as select generate_series(1, 3000) n")
    fails(c, "select from t tablesample system_rows (1)", "does not exist")
    c.query("create extension tsm_system_rows; create view v as select n from t tablesample system_rows (100)")
    assert cells(c, "select count(distinct n), max(n) > 100 from v") == [["100", "t"]]
    assert value(c, "select count(*) from t where n in (select n from v where v.n = t.n)") == "100"
    assert int(value(c, "select count(*) from v where n <= 100")) < 100
    assert "TABLESAMPLE public.system_rows (100)" in value(c, "select pg_get_viewdef('v')")
    fails(c, "drop extension tsm_system_rows", "other objects depend")
    assert cells(c, "select k, count(n) from unnest('{0,2,4000}'::int[]) k, t tablesample system_rows (k)"
                    " group by 1 order by 1") == [["2", "2"], ["4000", "3000"]]
    for rest, text in (("(-1)", "negative"), ("(null)", "cannot be null"), ("(1) repeatable (1)", "REPEATABLE")):
        fails(c, f"select from t tablesample system_rows {rest}", text)


def pg_prewarm_reads_pages():
    root, app = database("create extension pg_prewarm; create table t as select generate_series(1, 9000) n;"
                         "create index i on t (n)")
    for relation in ("t", "i"):
        pages = value(root, f"select pg_relation_size('{relation}') / current_setting('block_size')::int")
        assert value(root, f"select pg_prewarm('{relation}')") == pages
        fails(root, f"select pg_prewarm('{relation}', last_block => {pages})", "ending block number")
        fails(app, f"select pg_prewarm('{relation}')", "permission denied")
    assert value(root, "select pg_prewarm('t', 'read', 'main', 1, 2)") == "2"
    fails(root, "select pg_prewarm('t', 'hot')", "invalid prewarm type")


def copy_shows_its_progress():
    root, app = database("create table t (n int); grant all on t to app; set postgres_version = 17")
    shown = ("select relid::regclass, command, type, bytes_processed, tuples_processed > 0, tuples_excluded,"
             " tuples_skipped from pg_stat_progress_copy")
    data = b"0\n0\nx\n" + b"1\n" * 5000
    app.send_query("copy t from stdin (on_error ignore) where n > 0")
    app._send(b"d", data)
    wait_until(lambda: cells(root, shown) == [["t", "COPY FROM", "PIPE", str(len(data)), "t", "2", "1"]], "it shows")
    app._send(b"f", b"enough\0")
    wait_until(lambda: cells(root, shown) == [], "it has ended")
    app.send_query("copy (select repeat('x', 100) from generate_series(1, 10000000)) to stdout")
    wait_until(lambda: cells(root, "select command, relid, bytes_processed / nullif(tuples_processed, 0)"
                                   " from pg_stat_progress_copy") == [["COPY TO", "0", "101"]], "it shows")
    app.drop()
    wait_until(lambda: cells(root, shown) == [], "it has ended")


with server.Server(sys.argv[1]) as ours:
    ours.connect().query("create user app")
    tap.run(not_null_is_a_table_constraint, a_restricted_function_can_be_granted, a_built_in_function_can_be_revoked,
            grants_on_support_functions_are_skipped, each_database_has_its_stemmers, indexes_follow_the_stemmers,
            ts_stat_counts_what_its_caller_may_read, system_rows_gives_so_many_rows, pg_prewarm_reads_pages,
            copy_shows_its_progress, level_0_4_spares_a_named_not_null,
            earlier_versions_see_no_names_of_not_null)
