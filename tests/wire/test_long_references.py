#!/usr/bin/python3
"""A statement reads and writes only the long values that it uses, and holds few of them at a time. Speaks TAP.

    tests/wire/test_long_references.py PROGRAM

tests/sql/random_long.py compares the answers with PostgreSQL's.
"""
import json
import sys
import threading
import time

import server
import tap
from answers import value
from pgwire import PgError

ROWS, VALUE_BYTES, PAGE_BYTES = 48, 1000000, 16384  # The values together exceed what memory_limit leaves to queries.
VALUE_PAGES = VALUE_BYTES // PAGE_BYTES
SCHEMA = """
create schema {name}; set search_path = {name};
create table owner (id int primary key); insert into owner values (0), (1), (2);
create table doc (id int primary key, owner int references owner, n int check (n >= 0), at timestamptz default now(),
  twice int generated always as (2 * n) stored, body text not null);
create table part (id int, n int, body text) partition by hash (id);
alter table doc alter body set storage external; alter table part alter body set storage external;
create table part0 partition of part for values with (modulus 2, remainder 0);
create table part1 partition of part for values with (modulus 2, remainder 1);
do $$ begin for i in 1..{rows} loop
  insert into doc (id, owner, n, body) values (i, i % 3, i * 7 % 53, repeat(repeat(lpad(i::text, 10, '0'), {k}), {m}));
end loop; end $$;
insert into part select id, n, body from doc where id <= 8;
create table note as select i as id, 1 + i % {rows} as doc, i * 7919 % 1009 as at from generate_series(1, 1000) i;
create table log (id int);
analyze doc, part, note"""
FUNCTIONS = """
create extension moddatetime;
create role reader;
create function touch() returns trigger language plpgsql as $$ begin
  if new.body is null or octet_length(old.body) = 0 then raise 'empty'; end if;
  new.at := now(); return new; end $$;
create function look() returns trigger language plpgsql as $$ begin new.n := ascii(new.body); return new; end $$;
create function log_row() returns trigger language plpgsql as $$ begin
  insert into log values (old.id); return old; end $$;
create function log_rows() returns trigger language plpgsql as $$ begin
  insert into log select id from rows; return null; end $$;
create function log_body() returns trigger language plpgsql as $$ begin
  insert into log values (right(old.body, 10)::int); return null; end $$"""
JOINS = [f"set enable_{a} = off; set enable_{b} = off"
         for a, b in (("nestloop", "mergejoin"), ("hashjoin", "mergejoin"), ("nestloop", "hashjoin"))]


def connect(schema="long"):
    c = db.connect(timeout=120)
    c.query(f"set search_path = {schema}, public")
    return c


def cost(schema, setup, sql):
    """Pages used and WAL bytes, with those of the triggers that fire when the statement ends."""
    c = connect(schema)
    if sql.startswith(("select", "with")) or "returning" in sql:
        sql = f"for r in {sql} loop if false then perform r; end if; end loop"  # So all columns count as used.
    c.query(f"begin; {setup}")
    c.query(f"create function {schema}.measured() returns void language plpgsql as $$ "
            "declare r record; d_row doc; begin "
            f"{sql}; set constraints all immediate; end $$")
    plan = json.loads(value(c, "explain (analyze, buffers, wal, format json) select measured()"))[0]["Plan"]
    c.query("rollback")
    c.close()
    return plan["Shared Hit Blocks"] + plan["Shared Read Blocks"], plan["WAL Bytes"]


def assert_reads(n_values, *statements, setup=""):
    """Beside the same tables with short values, each statement reads so many values, and writes none."""
    for sql in statements:
        (short_pages, short_wal), (pages, wal) = cost("short", setup, sql), cost("long", setup, sql)
        read = (pages - short_pages) / VALUE_PAGES
        # A scan always visits the first 32 pages of a table.
        assert abs(read - n_values) < 1.5 and wal - short_wal < VALUE_BYTES / 2, (setup, sql, read, wal)


def a_page_reads_its_own_values():
    for setup in ("", "set force_parallel_mode = on", "set debug_execution = files"):
        assert_reads(2, "select * from doc order by n limit 2 offset 9",
                     "select distinct on (n / 2) * from doc order by n / 2, id limit 2",
                     "select *, count(*) over () from doc order by n limit 2",
                     "select * from part order by n limit 2", setup=setup)
    assert_reads(2, "select * from doc limit 2", "select * from doc order by id desc limit 2 offset 20",
                 "select * from (select *, rank() over (order by n) k from doc) x where k in (5, 9)",
                 "select * from doc order by n limit 2 for update skip locked",
                 "with d as materialized (select * from doc) select * from d order by n limit 2",
                 "select n, body from doc union all select -n, body from doc order by n limit 2",
                 "select coalesce(body, '') from doc order by n limit 2",
                 "select right(body, 5) from doc order by n limit 2",
                 "select d.*, count(*) from doc d join owner o on o.id <= owner group by d.id order by n limit 2",
                 "select (select body from doc where owner = o.id order by n limit 1) from owner o where id > 0")


def joins_carry_references():
    for setup in JOINS:
        assert_reads(2, "select * from note left join doc d on d.id = doc order by note.at limit 2",
                     "select sum(ascii(body)) from note join doc d on d.id = doc where doc + 0 < 3", setup=setup)


def rejected_rows_and_tests_for_null_read_nothing():
    assert_reads(0, "select count(body), sum(octet_length(body)) from doc where body is not null",
                 "select id, body is null from doc where octet_length(body) > 5", "select * from doc where id % 99 = 0",
                 "select count(*) from (select body, generate_series(1, 99) from doc) x where body is not null")
    assert cost("long", "", "analyze doc")[0] - cost("short", "", "analyze doc")[0] < ROWS * VALUE_PAGES / 5
    assert_reads(2, "select body, ascii(body) from doc where id % 24 = 0 and ascii(body) > 0",
                 "select case when id < 3 then ascii(body) end from doc")


def changes_leave_other_columns_alone():
    assert_reads(0, "update doc set n = n + 1, owner = 1 returning id", "delete from doc returning id",
                 "update doc set body = body", "update doc set body = case when n < 0 then '' else body end, n = 1",
                 "update part set n = 1, body = body returning id",
                 "insert into doc (id, body) select id, '' from doc on conflict (id) do update set n = doc.n + 1",
                 "merge into doc using owner o on o.id = owner "
                 "when matched and n > 9 then update set n = 1, body = body "
                 "when matched then delete")
    assert_reads(2, "with d as (delete from doc returning *) select * from d order by n limit 2")
    assert_reads(0, "update doc set n = 1", setup="""grant all on schema long, short to reader;
        grant all on doc to reader;
        alter table doc enable row level security; create policy p on doc using (owner < 5); set role reader""")


def triggers_read_what_they_name():
    each = "on doc for each row execute function"
    for trigger in (f"trigger t before update {each} touch()", f"trigger t before update {each} moddatetime(at)",
                    f"trigger t before update {each} suppress_redundant_updates_trigger()",
                    "trigger t after update on doc for each row when (new.body is not null) execute function log_row()",
                    "constraint trigger t after update on doc initially deferred "
                    "for each row execute function log_row()",
                    "trigger t after update on doc referencing new table rows execute function log_rows()"):
        assert_reads(0, "update doc set n = n + 1", setup=f"create {trigger}")
    assert_reads(0, "delete from doc", setup=f"create trigger t before delete {each} log_row()")
    assert_reads(2, "update doc set n = 1 where id < 3", setup=f"create trigger t before update {each} look()")


def triggers_hand_on_whole_rows_unread():
    for body in ("return coalesce(new, old)", "return case tg_op when 'DELETE' then old else new end",
                 "r := coalesce(old, new); r.n := 1; return r", "r := new; new := r; return new",
                 "if row(new.*) is distinct from row(old.*) or new.body > '' then new.n := 1; end if; return new"):
        assert_reads(0, "update doc set n = n + 1", setup=f"""
            create function f() returns trigger language plpgsql as $$ declare r record; begin {body}; end $$;
            create trigger t before update on doc for each row execute function f()""")


def records_take_the_fields_that_their_routine_names():
    assert_reads(0, "for r in table doc loop perform r.n; end loop", "perform * from doc for update",
                 "for d_row in execute 'table doc' loop perform d_row.n; end loop",
                 "for i in 1..9 loop select * into d_row from doc where id = i; perform d_row.n; end loop")
    assert_reads(2, "for r in select * from doc where id < 3 loop perform r.body; end loop")


def sets_have_the_fields_that_their_caller_names():
    for body in ("sql as 'table doc'", "plpgsql as 'begin return query table doc; end'",
                 "plpgsql as 'declare r doc; begin for r in table doc loop return next r; end loop; end'"):
        assert_reads(0, "select json_agg(x) from (select id from f() where n > 1 order by at limit 5) x",
                     "select count(*), max(f.n) from f() join owner o on o.id = owner",
                     setup=f"create function f() returns setof doc language {body}")


def a_field_that_was_not_read_does_not_pass_for_null():
    block = ("begin; do $$ declare r doc; begin select * into r from doc; {}; alter table doc add x int;"
             "assert r.{} is not null; end $$; rollback")
    c = connect()
    c.query(block.format("alter table doc rename body to content", "content"))
    try:
        outcome = c.query(block.format("alter table doc drop at; alter table doc rename body to at", "at"))
    except PgError as e:
        outcome = e.sqlstate
    c.close()
    assert outcome == "42804"


def previews_read_a_prefix():
    assert_reads(0, "select left(body, 200), substr(body, id, 50) from doc where id < 9")
    c = connect()
    c.query("begin; create table wide (t text, b bytea)")
    for storage in ("extended", "external"):
        c.query(f"alter table wide alter t set storage {storage}, alter b set storage {storage};"
                "insert into wide select t, convert_to(t, 'utf8') from generate_series(0, 3) i,"
                "concat(repeat('x', i), repeat(chr(128512) || chr(128513), 9000)) t")
    for n in (0, 1, 3997, 3999, 4000, 4001, 17000):
        parts = f"(left({{0}}, {n}), left({{0}}, -{n}), substr({{0}}, {n}, 2), substr({{1}}, -2, {n}))"
        whole = parts.format("t || ''", "b || ''")
        assert value(c, f"select count(*) from wide where {parts.format('t', 'b')} = {whole}") == "8", n
    c.query("rollback")


def memory_is_bounded_where_all_values_are_read():
    c, total = connect(), str(ROWS * (VALUE_BYTES + 1))
    size = "octet_length(body || 'x')"
    for sql in (f"select sum({size}) from (select body from doc order by n offset 0) x",
                f"set enable_seqscan = off; select sum({size}) from doc where id > 0 and {size} > 0",
                f"select sum({size}) over (order by n rows between current row and unbounded following) from doc",
                f"select sum({size}) from (select body || '' as body from doc order by n offset 0) x",
                f"select sum(octet_length(b)) from (select body || generate_series(1, {ROWS}) % 2 as b "
                "from doc where id = 1) x",
                f"select sum({size}) from (select body from (select body || '' as body "
                "from doc where id = 1 offset 0) d, "
                f"generate_series(1, {ROWS}) g order by -g offset 0) x",
                *(f"{join}; select sum({size}) from doc d join note on note.id = d.id and body || note.at <> ''"
                  for join in JOINS),
                "with x as materialized (select (select body from doc where id = note.id) from note) "
                f"select sum({size}) from x",
                f"select count(distinct body) * {VALUE_BYTES + 1} from doc",
                f"with d as (update doc set n = 1 returning {size} s) select sum(s) from d",
                f"alter table doc add check ({size} > 0); merge into doc using note on note.id = doc.id "
                "when matched and n > 40 then update set n = 1 when matched then update set n = 1; "
                f"select sum(n) * {VALUE_BYTES + 1} from doc"):
        assert value(c, f"begin; {sql}") == total, sql
        c.query("rollback")


def copy_of_three_rows(c):
    c.query("drop table if exists few; create table few as select id, n, body from doc where id <= 3")


def a_cursor_reads_values_that_were_replaced_since():
    c, other = connect(), connect()
    copy_of_three_rows(c)
    c.query("begin; declare k cursor for select body from few order by n")
    assert value(c, "fetch k").endswith("01")
    other.query("update few set body = body || 'x' where id = 2; delete from few where id = 3")
    c.query("savepoint s; update few set body = ''; rollback to s")
    other.query("vacuum few")
    other.query("insert into few select id, n, body from doc where id > 45")
    assert [row[0][-2:] for row in c.query("fetch all k")[0].rows] == [b"02", b"03"]
    c.query("commit")


def a_deferred_trigger_reads_values_that_were_replaced_since():
    c = connect()
    copy_of_three_rows(c)
    c.query("create constraint trigger t after update or delete on few initially deferred "
            "for each row execute function log_body()")
    c.query("begin; update few set body = body || '0'; savepoint s; delete from few; rollback to s; delete from few")
    connect().query("vacuum few")
    assert value(c, "commit; select array_agg(id order by id) from log") == "{1,2,3,10,20,30}"


def a_second_look_keeps_the_newer_value():
    c, other = connect(), connect()
    copy_of_three_rows(c)
    for mark, sql in enumerate(("update few set body = body, n = ascii(body)",
                                "merge into few using owner o on o.id = few.id "
                                "when matched then update set body = body")):
        other.query(f"begin; update few set body = body || {mark} where id = 2")
        waiter = threading.Thread(target=c.query, args=(f"{sql}; update few set n = -{mark}",))
        waiter.start()
        while value(other, "select count(*) from pg_locks where not granted") == "0":
            time.sleep(0.01)
        other.query("commit")
        waiter.join()
        c.query("vacuum few")
        assert value(c, f"select right(body, 1) from few where id = 2 and n = -{mark}") == str(mark)


def scans_learn_the_pages_of_long_values_again_after_a_restart():
    db.stop()
    db.start()
    cost("long", "", "select sum(n) from doc")
    assert_reads(0, "select sum(n) from doc")


def scans_find_rows_in_pages_that_held_long_values():
    c = connect()
    c.query("create table reused (body text); alter table reused alter body set storage external")
    c.query("insert into reused select body from doc where id <= 3; select count(*) from reused; delete from reused")
    size = int(value(c, "select pg_relation_size('reused')"))
    for sql in ("vacuum reused", "checkpoint", "vacuum reused"):  # The rows go first, and then their values.
        c.query(sql)
    c.query("insert into reused select repeat('x', 1000) from generate_series(1, 2000)")
    assert value(c, "select count(*) from reused") == "2000"
    assert int(value(c, "select pg_relation_size('reused')")) <= size


def a_value_that_resembles_a_reference_stays_a_value():
    fake = "\\xff004c00" + "01" * 40
    sql = f"select v from (select '{fake}'::bytea v, body from doc order by n limit 1) x where ascii(body) > 0"
    assert value(connect(), sql) == fake


def an_equal_value_is_not_written_again():
    assert cost("long", "", "update doc set n = 1, body = body || '' where id = 1")[1] < 1000


def other_groups_get_the_bytes():
    with server.Server(sys.argv[1], "--set", "debug_groups=3") as shards:
        c = shards.connect(timeout=120)
        c.query("create table local as select i as id, repeat(md5(i::text), 99) as body from generate_series(1, 6) i")
        c.query("create table spread (id int primary key, body text) with (distributed_by = 'id')")
        c.query("insert into spread select i, '' from generate_series(1, 4000) i; analyze local, spread")
        for sql in ("update spread s set body = l.body from local l where l.id = s.id",
                    "merge into spread s using local l on l.id = s.id when matched then update set body = l.body",
                    "with l as materialized (table local) update spread s set body = l.body from l where l.id = s.id"):
            assert value(c, f"begin; {sql}; select count(*) from spread join local using (id, body)") == "6", sql
            c.query("rollback")


with server.Server(sys.argv[1], "--set", "autovacuum=off", "--set", "memory_limit=72MB", "--set", "work_mem=4MB") as db:
    db.connect().query(FUNCTIONS)
    db.connect().query(SCHEMA.format(name="short", rows=ROWS, k=1, m=1))
    db.connect(timeout=120).query(SCHEMA.format(name="long", rows=ROWS, k=100, m=VALUE_BYTES // 1000))
    db.connect(timeout=120).query("vacuum")  # Until then, a lookup in a new index also visits the table.
    for name in ("short", "long"):  # This fills the catalog's cache, and the scans learn which pages have no rows.
        connect(name).query("select count(*) from doc, part")
    tap.run(a_page_reads_its_own_values, joins_carry_references, rejected_rows_and_tests_for_null_read_nothing,
            changes_leave_other_columns_alone, triggers_read_what_they_name, triggers_hand_on_whole_rows_unread,
            records_take_the_fields_that_their_routine_names, sets_have_the_fields_that_their_caller_names,
            a_field_that_was_not_read_does_not_pass_for_null, previews_read_a_prefix,
            memory_is_bounded_where_all_values_are_read, a_cursor_reads_values_that_were_replaced_since,
            a_deferred_trigger_reads_values_that_were_replaced_since, a_second_look_keeps_the_newer_value,
            a_value_that_resembles_a_reference_stays_a_value, scans_find_rows_in_pages_that_held_long_values,
            scans_learn_the_pages_of_long_values_again_after_a_restart, an_equal_value_is_not_written_again,
            other_groups_get_the_bytes)
