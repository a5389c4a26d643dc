#!/usr/bin/python3
"""A statement holds few of the long values that it computes, and computes each of them once. Speaks TAP.

    tests/wire/test_computed_values.py PROGRAM

The values of each statement together are about twice memory_limit. tests/sql/random_computed.py combines more forms,
and compares the answers with PostgreSQL's.
"""
import sys

import server
import tap
from answers import expect, fails, one, rows

ROWS, KILOBYTES = 1200, 100
TOTAL = str(ROWS * KILOBYTES * 1024)
SCHEMA = f"""
create table t (id int primary key, size int); insert into t select generate_series(1, {ROWS}), {KILOBYTES};
create table skewed as select i id, case when i > 5000 then 400 else 1 end size from generate_series(1, 5300) i;
create table piece as select i id, repeat(md5(i::text), 32) body from generate_series(1, 400) i;
create table sink (id int primary key, v text);
create table parts (id int, v text) partition by hash (id);
create table part0 partition of parts for values with (modulus 2, remainder 0);
create table part1 partition of parts for values with (modulus 2, remainder 1);
create sequence calls;
create function made(id int, size int) returns text language plpgsql stable
  as $$ begin perform nextval('calls'); return rpad(id::text, size * 1024, 'x'); end $$;
create function twice(v text) returns setof text language plpgsql as $$ begin return next v; return next ''; end $$;
analyze"""
VALUES = ["rpad(id::text, size * 1024, 'x')", "made(id, size)", "rpad(nextval('calls')::text, size * 1024, 'x')",
          "(select left(t.id || string_agg(body, ''), t.size * 1024) from piece where piece.id <= t.size)",
          "substr(array[id::text, repeat('x', size * 1024)]::text, 3, size * 1024)"]
# Each gives the sum of the lengths of the values {v}, which it computes once for each row of t.
USES = [
    "select sum(octet_length(v)) from (select {v} v from t offset 0) s",
    "select sum(octet_length({v})) from t",
    "select sum(size * 1024) from t where octet_length({v}) = size * 1024",
    "select sum(size * 1024) from (select size from t order by {v} offset 0) s",
    "select sum(octet_length(v)) from (select {v} v from t order by -id offset 0) s",
    "select sum(octet_length(v)) from (select first_value({v}) over (order by id rows current row) v from t) s",
    "select sum(size * 1024) from (select size, count({v}) over (partition by id % 3) n from t) s where n > 0",
    "select sum(octet_length(v)) from (select twice({v}) v from t) s",
    "select sum(octet_length(v)) from (select generate_series(1, 1), {v} v from t) s",
    "select sum(octet_length(v)) from t, lateral (select {v} v offset 0) s",
    "select sum(octet_length(v)) from piece p join (select id, {v} v from t offset 0) s on s.id % 400 + 1 = p.id",
    "select sum(size * 1024) from t left join (select md5(body) from piece) p on p.md5 = md5({v})",
    "select sum(size * 1024) from t left join (select body from piece) p on p.body = {v}",
    "select sum(size * 1024) from (select distinct on ({v}) size from t) s",
    "with changed as (update t set size = size returning {v} v) select sum(octet_length(v)) from changed",
    "with added as (insert into sink select id, {v} from t returning octet_length(v) n) select sum(n) from added",
    "with added as (insert into parts select id, {v} from t returning octet_length(v) n) select sum(n) from added",
]


def calls_of(query):
    """Returns the query's value, and how often it has advanced the sequence."""
    c.query("select setval('calls', 1); begin")
    try:
        return one(c, query), int(one(c, "select last_value - 1 from calls"))
    finally:
        c.query("rollback")


def every_use_is_bounded_and_calls_once_for_each_row():
    for number, use in enumerate(USES):
        for value in VALUES[1], VALUES[0 if "left join" in use else number % len(VALUES)]:  # A volatile key is no key.
            query = use.format(v=value)
            assert calls_of(query) == (TOTAL, ROWS * ("calls" in value or "made" in value)), query


def long_values_may_follow_many_short_ones():
    for value in VALUES:
        query = USES[0].format(v=value).replace("from t ", "from skewed t ")
        assert calls_of(query) == (str((5000 + 300 * 400) * 1024), 5300 * ("calls" in value or "made" in value)), query


def an_abandoned_slice_keeps_the_results_of_volatile_calls():
    query = """select count(*) from (select id, case when id % 3 > 0 then nextval('calls') end n,
                                            octet_length(repeat('x', size * 1024 + id)) length from t offset 0) s
               where length = 100 * 1024 + id
                 and n is not distinct from case when id % 3 > 0 then id - id / 3 + 1 end"""
    assert calls_of(query) == (str(ROWS), ROWS * 2 // 3)


def an_update_computes_its_values_in_slices():
    c.query("begin; insert into sink select id from t; select setval('calls', 1)")
    c.query("update sink set v = made(id, 200) where id <= 600")
    expect(c, "select count(*), (select last_value - 1 from calls) from sink where v = rpad(id::text, 200 * 1024, 'x')",
           "600|600")
    c.query("rollback")


def a_merge_computes_its_values_in_slices():
    c.query("begin; insert into sink select id from t where id % 3 = 0")
    c.query("""merge into sink using t on t.id = sink.id and t.id <= 600
               when matched then update set v = rpad(t.id::text, 400 * 1024, 'x')
               when not matched and t.id <= 600 then insert values (t.id, made(t.id, 400))""")
    expect(c, "select count(*) from sink where v = rpad(id::text, 400 * 1024, 'x')", "600")
    c.query("rollback")


def a_volatile_call_without_arguments_is_bounded():
    c.query("""create function made_anew() returns text language plpgsql
               as $$ begin return rpad(nextval('calls')::text, 100 * 1024, 'x'); end $$""")
    assert calls_of("select sum(octet_length(made_anew())) from t") == (TOTAL, ROWS)


def very_long_rows_are_spilled_one_at_a_time():
    values = "select id, rpad(id::text, case when id % 50 = 0 then 3000000 else 1000 end, 'x') v from t offset 0"
    expect(c, f"select count(*) from (select v from ({values}) s union select '') u", str(ROWS + 1))
    expect(c, f"select count(*) from (select id from ({values}) s order by v offset 0) s", str(ROWS))


def a_collected_value_is_converted_below_the_join():
    query = """select piece.id, j -> piece.id, ratio from piece join (
                 select id % 2 k, to_jsonb(array_agg(id)) j, 1 / (id % 2) ratio from t group by id % 2) g
               on k = least(piece.id, 1)"""
    plan = "\n".join(rows(c, f"explain (verbose) {query}"))
    assert "to_jsonb" in plan.split("Aggregate")[1], plan
    assert len(rows(c, query)) == 400  # The division fails for the group that the join removes.


def a_document_under_a_limit_is_computed_once():
    one_row = "(select array(select made(t.id, g) from generate_series(1, 2) g) v from t order by -id limit 1) m"
    for use in ("select v[1] || id from piece, {}",
                "select v[1] || g from (select v, generate_series(1, 400) g from {}) s"):
        query = use.format(one_row)
        plan = "\n".join(rows(c, f"explain (verbose) {query}"))
        assert "SubPlan" in plan.split("Limit")[1].splitlines()[1], plan  # in the output of that node
        assert calls_of(f"select count(*) from ({query} offset 0) s (v) where v <> ''") == ("400", 2)


def an_error_waits_for_its_row():
    query = "select octet_length(repeat('x', size * 1024 + id)) / (id - 100) from t"
    assert len(c.query(query + " limit 99")[0].rows) == 99
    fails(c, query, "22012")


def a_full_slice_is_no_invalid_input():
    c.query("begin; set local debug_threshold_divisor = 2000")
    expect(c, "select count(day::date) from (values ('2024-01-01'), ('2024-01-02')) v (day)", "2")
    fails(c, "select count(day::date) from (values ('2024-01-01'), ('no day')) v (day)", "22007")
    c.query("rollback")


def a_subquery_does_not_see_a_full_slice():
    c.query("""begin; create table long_numbers as
               select g, (g || '.' || repeat('123456789', 500))::numeric n from generate_series(1, 2) g""")
    numbers = "select x from generate_series(1, 30) x where random() < 2 and not pg_input_is_valid('x' || x, 'int')"
    for divisor in 256, 512, 1024, 2048:
        c.query(f"set local debug_threshold_divisor = {divisor}")
        expect(c, f"select floor(sum(n::float8 + (g in ({numbers}))::int)) from long_numbers", "5")
    c.query("rollback")


def a_restart_forgets_the_rest_of_a_slice():
    expect(c, """select (select split_part(v, 'x', 1) from (select made(id * g, size) v from t offset 0) s
                         where v not like '1x%' limit 1) from generate_series(1, 4) g""", "2", "2", "3", "4")


def a_running_list_is_returned_in_slices():
    expect(c, "select sum(octet_length(v)) from (select string_agg(body, '') over (order by id) v from piece) s",
           str(1024 * 400 * 401 // 2))


def a_joined_value_is_not_copied_for_each_row():
    """The copies would exceed temp_file_limit where they do not exceed the memory."""
    big = "with big as materialized (select repeat('ab', 1000000) v, 1 k)"
    c.query("begin; set local temp_file_limit = '20MB'")
    for source in ("skewed, big", "big, skewed", "skewed left join big on id > k - 1",
                   "skewed join big on k = id * 0 + 1",
                   "(select id, v from skewed, big where id <= 1000 order by -id offset 0) s"):
        expect(c, f"{big} select count(*) filter (where substr(v, id, 1) = 'a' and id <= 1000) from {source}", "500")
    expect(c, f"""{big} select count(*) from skewed s, big
                  where (select substr(v, s.id / 2 + g, 1) from generate_series(1, 1) g) = 'a' and id <= 1000""", "500")
    c.query("rollback")


with server.Server(sys.argv[1], "--set", "memory_limit=64MB", "--set", "synchronous_commit=off") as SERVER:
    c = SERVER.connect(timeout=300)
    c.query(SCHEMA)
    tap.run(every_use_is_bounded_and_calls_once_for_each_row, long_values_may_follow_many_short_ones,
            an_abandoned_slice_keeps_the_results_of_volatile_calls, an_update_computes_its_values_in_slices,
            a_merge_computes_its_values_in_slices, a_volatile_call_without_arguments_is_bounded,
            very_long_rows_are_spilled_one_at_a_time, a_collected_value_is_converted_below_the_join,
            a_document_under_a_limit_is_computed_once, an_error_waits_for_its_row,
            a_restart_forgets_the_rest_of_a_slice, a_running_list_is_returned_in_slices,
            a_joined_value_is_not_copied_for_each_row, a_full_slice_is_no_invalid_input,
            a_subquery_does_not_see_a_full_slice)
