"""postgres_fdw, connected to the server that runs it: what is sent, writes, transactions and partitions.

    tests/wire/test_postgres_fdw.py PROGRAM

tests/sql/random_foreign.py compares answers, also of PostgreSQL,
and test_postgres_fdw_failures.py has the servers that fail.
"""
import concurrent.futures
import itertools
import sys

import tap
from answers import cells, expect, fails, one, rows, wait_for_session, wait_until
from logins import Server

NUMBERS = itertools.count()


def tables(columns="id int, s text", remote=None, options=""):
    """Returns a session with a table `t` and a foreign table `f` for it, in a schema of their own."""
    c, schema = SERVER.connect(), f"s{next(NUMBERS)}"
    c.query(f"create schema {schema}; set search_path = {schema}, public; create table t ({remote or columns})")
    c.query(f"create foreign table f ({columns}) server self options (table_name 't' {options})")
    c.schema = schema
    return c


def plan(c, sql, options="verbose"):
    return [line.strip().replace(c.schema + ".", "") for line in rows(c, f"explain ({options}, costs off) {sql}")]


def sent(c, sql):
    return [line.removeprefix("Remote SQL: ") for line in plan(c, sql) if line.startswith("Remote SQL")]


def transferred(c, sql):
    """The rows that the first foreign scan has got."""
    line = next(line for line in plan(c, sql, "analyze, timing off") if "Foreign Scan" in line)
    return int(line.partition("rows=")[2].split()[0])


# ---- what is sent ----

def clauses_go_to_the_server():
    c = tables()
    for sql, wanted in [
            ("select s from f where id > 3 and random() < 2", "SELECT s FROM t WHERE (id > 3)"),
            ("select 1 from f where s = current_setting('port')", "SELECT NULL FROM t WHERE (s = $1)"),
            ("select s from f order by id desc limit 2 offset 1 for update nowait",
             "SELECT s FROM t ORDER BY id DESC NULLS FIRST LIMIT '2'::bigint OFFSET '1'::bigint FOR UPDATE NOWAIT"),
            ("select min(id), max(id) from f", "SELECT min(id), max(id) FROM t"),
            ("select s from f group by s having count(*) > 1", "SELECT s FROM t GROUP BY s HAVING (count(*) > 1)"),
            ("select s from f where random() < 2 limit 1", "SELECT s FROM t"),
            ('select id from f where s < \'b\' collate "POSIX"', "SELECT id, s FROM t"),
            ("update f set id = id + 1 where s = 'x' returning s",
             "UPDATE t SET id = (id + 1) WHERE (s = 'x') RETURNING s"),
            ("delete from f", "DELETE FROM t"),
            ("delete from f where random() < 2", "SELECT ctid, tableoid FROM t FOR UPDATE")]:
        assert sent(c, sql) == [wanted], (sql, sent(c, sql))


def only_listed_extensions_are_sent():
    c = tables("id int, h hstore")
    c.query("insert into f values (1, 'a=>1'), (2, 'b=>2')")
    query = "select id from f where h ? 'b'"
    assert "WHERE" not in sent(c, query)[0]
    c.query("begin; alter server self options (extensions 'hstore')")
    assert sent(c, query) == ["SELECT id FROM t WHERE (h OPERATOR(public.?) 'b'::text)"]
    expect(c, query, "2")
    expect(c, "select id from f where h @> (select 'a=>1'::hstore)", "1")
    c.query("rollback")


def a_join_sends_its_keys():
    c = tables()
    c.query("insert into t select i, 'k\"\\' || i from generate_series(1, 5000) i")
    for n in 3, 300:
        c.query("drop table if exists near;"
                f" create table near as select * from t where id <= {n} union select null, null")
        c.query("analyze near")
        for query in ("select from near join f using (id)", "select f.id from near left join f using (s)",
                      "select from f where id::bigint in (select id::bigint from near)"):
            assert transferred(c, query) == n, query


def a_join_finds_values_that_their_local_type_changes():
    for local, remote, value in [("numeric(10,2)", "numeric", "1 / 3.0"), ("numeric", "real", "0.1"),
                                 ("text", "char(5)", "'a'"), ("text", "bool", "true"), ("text", "inet", "'10.0.0.1'"),
                                 ("int", "text", "'7'"), ("timestamp(0)", "timestamp", "'2020-01-01 00:00:00.4'"),
                                 ("date", "timestamp", "'2020-01-01 10:00'")]:
        c = tables(f"k {local}", f"k {remote}")
        c.query(f"insert into t values ({value})")
        c.query("create table near as table f; analyze near")
        assert one(c, "select count(*) from near join f using (k)") == "1", (local, remote)


def names_and_values_stay_text():
    c = SERVER.connect()
    c.query(r'''create schema "a""; --"; create table "a""; --"."b'\" ("select" text, "c"")" text);
                create foreign table odd (x text options (column_name 'select'), y text options (column_name 'c")'))
                    server self options (schema_name 'a"; --', table_name 'b''\')''')
    value = r"$v$\'); drop table odd; --$v$"
    c.query(f"insert into odd values ({value}, 'a'); update odd set y = {value} where x = {value}; analyze odd")
    expect(c, f"select count(*) from odd where y = {value} and x = (select {value})", "1")
    c.query("truncate odd")


def a_text_column_may_be_an_enum_there():
    c = SERVER.connect()
    c.query("create type mood as enum ('up', 'down')")
    c = tables("id int, s text", "id int, s mood")
    c.query("insert into f values (1, 'up'), (2, 'up'); update f set s = 'down' where id = 2")
    expect(c, "select id from f where s = 'down'", "2")
    expect(c, "select id from f join (values ('down'), ('other')) v (s) using (s)", "2")
    c.query("set plan_cache_mode = force_generic_plan; prepare q (text) as select id from f where $1 = s or s = $1")
    expect(c, "execute q ('up')", "1")
    for _ in range(8):  # The literal becomes a parameter.
        expect(c, "select id from f where 'down' = s", "2")


def a_percentile_may_decide_about_groups():
    c = tables()
    c.query("insert into t select i, i % 2 from generate_series(1, 5) i")
    expect(c, "select s, percentile_disc(length(s) / 1.0) within group (order by id) p from f group by s"
              " having percentile_cont(length(s) / 2.0) within group (order by id) > 1 order by p", "0|4", "1|5")


def values_must_satisfy_their_domains():
    c = SERVER.connect()
    c.query("create function is_small(n int) returns bool language plpgsql as 'begin return n < 10; end';"
            " create domain small as int not null check (is_small(value)); create type pair as (a small, b text)")
    c = tables("id int, n small, list small[], p pair", "id int, n int, list int[], p text")
    c.query("insert into t values (1, 1, '{1}', '(1,x)'), (2, 10, '{1,10}', '(10,x)'), (3, null, null, null);"
            " prepare q as select n, list, p from f where id = 1")
    expect(c, "execute q", "1|{1}|(1,x)")
    expect(c, "select id from f order by 1", "1", "2", "3")
    for column in "n", "list", "p":
        fails(c, f"select {column} from f where id = 2", "23514")
        fails(c, f"update f set id = 4 where id = 2 returning {column}", "23514")
        fails(c, f"delete from f where id = 2 and random() < 2 returning {column}", "23514")
    fails(c, "select n from f where id = 3", "23502")
    expect(c, "insert into f values (5, 5), (6, 6) returning n, list", "5|", "6|")
    c.query("alter domain small add check (value > 1) not valid")
    fails(c, "execute q", "23514")


def a_value_that_does_not_fit_names_its_column():
    c = tables("id int, s int", "id int, s text")
    c.query("insert into t values (1, 'x')")
    c.query("do $$ declare place text; begin perform s from f; exception when invalid_text_representation then"
            " get stacked diagnostics place = pg_exception_context;"
            " assert place like 'column \"s\" of foreign table \"f\"%'; end $$")
    fails(c, "select s from f", "22P02")


def long_rows_wait_in_a_file():
    c = tables(options=", fetch_size '40'")
    c.query("insert into t select i, repeat(chr(64 + i), 200000) from generate_series(1, 50) i")
    digest = "select md5(string_agg(md5(s), '' order by id)) from {} where random() < 2"
    assert one(c, digest.format("f")) == one(c, digest.format("t"))
    c.query("set temp_file_limit = 0")
    fails(c, digest.format("f"), "53400")


def cursors_share_a_connection():
    c = tables(options=", fetch_size '2'")
    c.query("insert into t select generate_series(1, 9)")
    c.query("begin; declare a cursor for select id from f order by 1;"
            " declare b cursor with hold for select id from f order by 1 desc")
    for i in range(1, 5):
        expect(c, "fetch a", str(i))
        expect(c, "insert into f values (0); fetch b", str(10 - i))
    fails(c, "delete from f where current of a", "0A000")
    c.query("rollback; begin; declare b cursor with hold for select id from f order by 1; commit")
    expect(c, "fetch last b", "9")


def a_cursor_survives_the_rollback_of_its_first_fetch():
    c = tables(options=", fetch_size '2'")
    c.query("insert into t select generate_series(1, 9)")
    c.query("begin; declare a cursor for select id from f order by 1;"
            " savepoint s; insert into f values (10); fetch a; rollback to s")
    expect(c, "fetch 8 a", *map(str, range(2, 10)))
    c.query("""commit; do $$ declare a cursor for select id from f order by 1; n int; begin
        open a;
        for i in 1..9 loop
            begin fetch a into n; perform 1 / 0; exception when division_by_zero then end;
            assert n = i;
        end loop; end $$""")


def an_idle_connection_keeps_no_long_row():
    c = tables()
    c.query("insert into t values (1, repeat('x', 16000000))")
    used = "select used from rustdb_resources where name = 'memory_limit'"
    before = int(one(c, used))
    expect(c, "select length(s || left(random()::text, 0)) from f", "16000000")
    assert int(one(c, used)) < before + 8000000


def analyze_takes_a_sample():
    c = tables()
    c.query("insert into t select i, (i % 4)::text from generate_series(1, 20000) i; analyze t;"
            " set default_statistics_target = 10")
    for method in "off", "auto", "random":
        c.query(f"alter foreign table f options (analyze_sampling '{method}'); analyze f")
        assert abs(float(one(c, "select reltuples from pg_class where oid = 'f'::regclass")) - 20000) < 4000
        expect(c, "select n_distinct from pg_stats where schemaname = current_schema and tablename = 'f'"
               " and attname = 's'", "4")
        c.query("alter foreign table f options (drop analyze_sampling)")
    c.query("create foreign table g (id int) server self options (table_name 't', use_remote_estimate 'on')")
    assert "rows=20000 " in one(c, "explain select * from g")


def analyze_of_version_18_includes_foreign_children():
    c = tables()
    c.query("create table parent (id int); alter table f inherit parent; insert into t values (1), (2)")
    c.query("set postgres_version = 18; analyze parent")
    expect(c, "select reltuples from pg_class where oid = 'f'::regclass", "2")


# ---- writes ----

def inserts_go_in_batches():
    c = tables(options=", batch_size '10'")
    c.query(f"""create table log (n int); create function count_rows() returns trigger language plpgsql
                as $$ begin insert into {c.schema}.log select count(*) from added; return null; end $$;
                create trigger counts after insert on t referencing new table as added execute function count_rows()""")
    assert c.query("insert into f select generate_series(1, 25)")[0].tag == "INSERT 0 25"
    assert c.query("copy f from stdin", b"1\ta\n2\tb\n")[0].tag == "COPY 2"
    expect(c, "select n from log order by 1", "2", "5", "10", "10")
    fails(c, "copy f to stdout", "42809")


def batches_of_two_tables_share_a_connection():
    c = tables(options=", batch_size '100'")
    c.query("""create table u (id int, s text); create table p (id int, s text) partition by hash (id);
               alter table p attach partition f for values with (modulus 2, remainder 0);
               create foreign table g partition of p for values with (modulus 2, remainder 1)
                   server self options (table_name 'u', batch_size '70')""")
    c.query("insert into p select generate_series(1, 9000); insert into f select generate_series(-5000, -1)")
    expect(c, "select (select count(*) from t where id < 0), count(*), count(distinct id) from (table t"
           " union all table u) x",
           "5000|14000|14000")
    expect(c, "select count(*) from u where satisfies_hash_partition('p'::regclass, 2, 0, id)", "0")


def the_server_decides_what_is_stored():
    c = tables("id int, s text, twice int generated always as (id) stored",
               "id int primary key, s char(3), twice int generated always as (2 * id) stored")
    expect(c, "insert into f values (1, 'a'), (2, 'b') returning s, twice", "a  |2", "b  |4")
    expect(c, "insert into f values (2), (3) on conflict do nothing returning id", "3")
    expect(c, "update f set id = 7 where id = 3 returning old.id, new.twice", "3|14")
    fails(c, "insert into f values (1)", "23505")
    fails(c, "insert into f values (1) on conflict (id) do nothing", "42P10")
    fails(c, "merge into f using t on false when not matched then do nothing", "0A000")
    c.query("create view small as select * from f where twice < 20 with check option")
    fails(c, "insert into small values (10)", "44000")
    fails(c, "update small set id = 11 where id = 1", "44000")
    c.query("alter foreign table f options (updatable 'false', truncatable 'false')")
    for statement in ("insert into f values (9)", "update f set s = ''", "delete from f where random() < 0",
                      "truncate f"):
        fails(c, statement, "55000")


def triggers_see_the_rows():
    c = tables()
    c.query("""create table log (n serial, what text);
               create function note() returns trigger language plpgsql as $$ begin
                   insert into log (what) values (concat_ws(' ', tg_when, tg_op, old, new));
                   if tg_level = 'STATEMENT' or new.id = 0 then return null; end if;
                   if tg_op = 'DELETE' then return old; end if;
                   new.s = new.s || '!'; return new; end $$;
               create trigger a before insert or update or delete on f for each row execute function note();
               create trigger b after insert or update or delete on f for each row execute function note();
               insert into f values (0, 'skipped'), (1, 'a'); update f set id = 2; delete from f;
               drop trigger a on f; drop trigger b on f;
               create trigger c after update of s on f execute function note(); update f set s = '';
               update f set id = 1""")
    expect(c, "select what from log order by n", "BEFORE INSERT (0,skipped)", "BEFORE INSERT (1,a)",
           "AFTER INSERT (1,a!)",
           "BEFORE UPDATE (1,a!) (2,a!)", "AFTER UPDATE (1,a!) (2,a!!)", "BEFORE DELETE (2,a!!)",
           "AFTER DELETE (2,a!!)",
           "AFTER UPDATE")


def a_row_is_changed_once_and_in_its_own_table():
    c = tables()
    c.query("create table child () inherits (t); insert into t values (1, 'a'); insert into child values (2, 'b')")
    done = c.query("update f set s = s || '+' from (values (1), (1)) v (id) where v.id = f.id")
    assert done[0].tag == "UPDATE 1"
    expect(c, "select * from t order by 1", "1|a+", "2|b")


def a_foreign_partition_keeps_the_ctids_of_its_server():
    c = tables()
    c.query("""create table p (id int, s text) partition by range (id);
               create table low partition of p for values from (0) to (10);
               alter table p attach partition f for values from (10) to (20);
               insert into p (id) values (1), (2), (11), (12);
               create table saved as select id, ctid as at from p""")
    for number, table, ctid in cells(c, "select id, tableoid, ctid from p"):
        for given in f"'{ctid}'", f"'{ctid}'::text::tid":
            row = f"tableoid = {table} and ctid = {given}"
            expect(c, f"select id from p where {row}", number)
            c.query("begin")
            expect(c, f"update p set s = 'x' where {row} returning id", number)
            c.query("rollback")
    expect(c, "select id from p where ctid = '(0,1)' order by id", "1", "11")
    expect(c, "select id from p where ctid = any ('{\"(0,2)\"}') order by id", "2", "12")
    expect(c, "select id from p where ctid > (select at from saved where id = 1)", "2")
    expect(c, "select id from p where (select at from saved where id = 2) > ctid order by id", "1", "11", "12")
    fails(c, "delete from p where ctid = '(0,1)'", "0A000", "several partitions")
    fails(c, "select p.id from p join saved on p.ctid = saved.at where saved.id = 11", "0A000", "several partitions")
    expect(c, "delete from p where ctid = '(0,1)' and id = 11 returning id", "11")


def partitions_may_be_foreign():
    c = tables()
    c.query("""create table p (s text, id int) partition by range (id);
               create table low partition of p for values from (0) to (10);
               alter table p attach partition f for values from (10) to (20);
               insert into p (id) values (1), (2), (11), (12)""")
    expect(c, "select tableoid::regclass, id from p order by id desc limit 3 for update", "f|12", "f|11", "low|2")
    assert sent(c, "update p set s = 'x' where id = 11") == ["UPDATE t SET s = 'x' WHERE (id = 11)"]
    expect(c, "update p set id = 13 where id = 1 returning tableoid::regclass", "f")
    fails(c, "update p set id = id + 10", "0A000", "cannot route")
    c.query("begin; set local plan_cache_mode = force_generic_plan;"
            " prepare move (int) as update p set id = 14 where id = $1 returning tableoid::regclass")
    expect(c, "execute move (2)", "f")
    c.query("rollback")
    fails(c, "merge into p using (values (11)) v (id) on p.id = v.id when matched then delete", "0A000")
    c.query("""create role tenant; grant all on schema SCHEMA to tenant; grant all on p to tenant;
               alter table p enable row level security; create policy odd on p using (id % 2 = 1);
               set role tenant""".replace("SCHEMA", c.schema))
    expect(c, "select id from p order by 1", "11", "13")
    fails(c, "insert into p (id) values (14)", "42501")
    fails(c, "update p set id = 14 where id = 11", "42501")
    c.query("reset role; analyze p; truncate p")
    expect(c, "select count(*) from t", "0")


def a_projection_does_not_read_foreign_rows():
    c = tables()
    c.query("create table p (id int, s text) partition by range (id); alter table p attach partition f default")
    for table in "f", "p":
        fails(c, f"create materialized view v with (incremental) as select * from {table}", "0A000",
              'foreign table "f"')


def options_and_settings_may_forbid_changes():
    c = tables(options=", updatable 'false'")
    c.query("create view v as table f; create foreign table g (id int) server self")
    expect(c, "select table_name, is_insertable_into from information_schema.tables where table_schema = current_schema"
              " order by 1", "f|NO", "g|YES", "t|YES", "v|NO")
    c.query("set restrict_nonsystem_relation_kind = 'foreign-table'")
    fails(c, "truncate f", "55000", "restricted")


# ---- transactions ----

def a_changed_row_is_rechecked_against_a_foreign_table():
    c, other = tables(), SERVER.connect()
    c.query("insert into t values (2); create table account as select generate_series(1, 2) as id, 0 as n")
    other.query(f"begin; update {c.schema}.account set n = n + 1")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(rows, c, "update account set n = n + 10 where id not in (select id from f) returning *")
        wait_for_session(SERVER.connect(), "wait_event_type = 'Lock'")
        other.query("commit")
        assert waiting.result() == ["1|11"]


def savepoints_undo_remote_work():
    c = tables()
    c.query("""begin; savepoint a; savepoint b; insert into f values (1); release b; insert into f values (2);
               rollback to a;
               insert into f values (3); savepoint c; insert into f values (4); savepoint d; savepoint e;
               insert into f values (5); rollback to d; insert into f values (6); release c; savepoint g""")
    fails(c, "insert into f values (7); select id / 0 from f", "22012")
    expect(c, "rollback to g; select id from f order by 1", "3", "4", "6")
    expect(c, "select count(*) from t", "0")
    expect(c, "commit; select count(*) from t", "3")
    c.query("""do $$ begin for i in 10..40 loop begin insert into f values (i); perform 1 / (i % 2);
               exception when division_by_zero then end; end loop; commit; insert into f values (0); rollback;
               end $$""")
    expect(c, "select count(*), min(id) from t where id not between 1 and 9", "15|11")


def the_remote_transaction_follows_the_local_one():
    c = tables(remote="id int unique deferrable initially deferred, s text")
    c.query("create view level as select current_setting('transaction_isolation') as name; create table near (id int);"
            " create foreign table far_level (name text) server self options (table_name 'level')")
    expect(c, "table far_level", "repeatable read")
    expect(c, "begin isolation level serializable; table far_level", "serializable")
    fails(c, "prepare transaction 'x'", "0A000", "postgres_fdw")
    c.query("begin; insert into near values (1); insert into f values (1), (1)")
    fails(c, "commit", "23505")
    expect(c, "select count(*) from near", "0")
    fails(c, "begin read only; insert into f values (1)", "25006")
    c.query("rollback")


def row_locks_are_taken_there():
    c, other = tables(), SERVER.connect()
    c.query("insert into t values (1, 'a'), (2, 'b'); create table near as select 1 as id, 0 as n")
    other.query(f"set search_path = {c.schema}; begin; select from t where id = 1 for update; update near set n = 5")
    expect(c, "select id from f order by id limit 1 for update skip locked", "2")
    fails(c, "select from f for share nowait", "55P03")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(rows, c, "update near set n = n + f.id from f where f.id = near.id returning n")
        wait_for_session(SERVER.connect(), f"pid = {c.pid} and wait_event_type = 'Lock'")
        other.query("commit")
        assert waiting.result() == ["6"]


def connections_are_kept_until_something_changes():
    c = tables()
    c.query("create server extra foreign data wrapper postgres_fdw"
            f" options (port '{SERVER.port}', application_name 'one');"
            " create user mapping for public server extra;"
            " create view me as select current_setting('application_name') as name;"
            " create foreign table far_me (name text) server extra options (table_name 'me');"
            f" alter server extra options (host '{SERVER.folder}', parallel_commit 'on', parallel_abort 'on');"
            " prepare q as table far_me")
    listed = "select * from postgres_fdw_get_connections() order by 1"
    expect(c, "table f; execute q", "one")
    expect(c, listed, "extra|t", "self|t")
    expect(c, "begin; execute q; alter server extra options (set application_name 'two'); execute q", "one")
    expect(c, listed, "extra|f", "self|t")
    expect(c, "select postgres_fdw_disconnect('extra'), postgres_fdw_disconnect_all()", "f|t")
    expect(c, "commit; execute q", "two")
    c.query("alter server extra options (keep_connections 'off'); execute q")
    expect(c, listed)
    c.query("alter server extra options (drop keep_connections)")
    c.query("execute q")
    c.query("drop server extra cascade")
    expect(c, listed)


def a_connection_has_a_name_and_can_be_checked():
    c = tables()
    c.query("set application_name = 'shop'; set postgres_fdw.application_name = '%a %u@%d %p%%%'; table f")
    remote = one(c, "select remote_backend_pid from postgres_fdw_get_connections(false) where closed is null")
    expect(c, f"select application_name from pg_stat_activity where pid = {remote}",
           f"shop postgres@postgres {one(c, 'select pg_backend_pid()')}%")
    checked = "select server_name, user_name, valid, used_in_xact, closed from postgres_fdw_get_connections(true)"
    expect(c, f"table f; {checked}", "self|public|t|t|f")
    c.query(f"select pg_terminate_backend({remote})")
    wait_until(lambda: rows(c, checked) == ["self|public|t|f|t"])
    expect(c, "select count(*) from f", "0")


def a_single_byte_database_sends_its_bytes():
    SERVER.sql("create database bytes encoding 'SQL_ASCII' template template0")
    c = SERVER.connect(database="bytes", client_encoding="SQL_ASCII")
    c.query("create extension postgres_fdw;"
            " create server self foreign data wrapper postgres_fdw options (dbname 'bytes');"
            " create user mapping for public server self; create table t (s text);"
            " create foreign table f (s text) server self options (table_name 't')")
    c.query(r"insert into f values (E'\351\200'), ('é')")
    expect(c, r"select s::bytea from f where s = E'\351\200' or length(s) = 2 order by 1", r"\xc3a9", r"\xe980")
    expect(c, "select s::bytea from t order by 1", r"\xc3a9", r"\xe980")


if __name__ == "__main__":
    with Server(sys.argv[1]) as SERVER:
        SERVER.sql("create extension postgres_fdw; create extension hstore;"
                   " create server self foreign data wrapper postgres_fdw;"
                   " create user mapping for public server self options (password_required 'false')")
        tap.run(analyze_of_version_18_includes_foreign_children,
                clauses_go_to_the_server, only_listed_extensions_are_sent, a_join_sends_its_keys,
                a_join_finds_values_that_their_local_type_changes, a_cursor_survives_the_rollback_of_its_first_fetch,
                an_idle_connection_keeps_no_long_row, names_and_values_stay_text, a_text_column_may_be_an_enum_there,
                a_value_that_does_not_fit_names_its_column, long_rows_wait_in_a_file, cursors_share_a_connection,
                analyze_takes_a_sample, inserts_go_in_batches, the_server_decides_what_is_stored, triggers_see_the_rows,
                a_row_is_changed_once_and_in_its_own_table, partitions_may_be_foreign,
                a_foreign_partition_keeps_the_ctids_of_its_server,
                a_projection_does_not_read_foreign_rows, batches_of_two_tables_share_a_connection,
                a_changed_row_is_rechecked_against_a_foreign_table,
                savepoints_undo_remote_work, the_remote_transaction_follows_the_local_one, row_locks_are_taken_there,
                connections_are_kept_until_something_changes, a_single_byte_database_sends_its_bytes,
                a_connection_has_a_name_and_can_be_checked, a_percentile_may_decide_about_groups,
                values_must_satisfy_their_domains, options_and_settings_may_forbid_changes)
