"""ANALYZE describes indexed expressions, elements, ranges and bounding boxes, and the planner estimates by them.

    tests/wire/test_content_statistics.py PROGRAM
"""
import json
import sys
import time

import server
import tap
from pgwire import PgError

ROWS = 6000
SCHEMA = f"""
create function kind_of(text) returns text immutable language plpgsql as 'begin return left($1, 1); end';
create table doc (id int primary key, body jsonb, a int, b int, name varchar(20), tags varchar[], amounts numeric[],
                  words tsvector);
insert into doc select g, jsonb_build_object('ref', 'r' || g, 'state', case when g % 10 = 0 then g % 7 else 9 end,
                                             'size', nullif(g % 100, 0), 'text', repeat('x', 1100)),
    g % 50, g % 30, case when g % 3 = 0 then 'Common' else 'N' || g end,
    case when g % 5 > 0 then array['t' || g % 2, 'u' || g % 40, 'only' || g] end, array[round(g % 4, g % 3)],
    ('w' || g % 3 || ' pre' || g % 7 || ' x' || g || ' ' || repeat('y', 1100))::tsvector
    from generate_series(1, {ROWS}) g;
create index on doc ((body ->> 'ref')); create index on doc (a, ((body -> 'size')::text), ((body ->> 'state')::int));
create index on doc ((a + b)); create index on doc (lower(name)); create index on doc (kind_of(name));
create index on doc (((body ->> 'size')::int)); create index on doc using gin (string_to_array(name, 'o'));
create index partial on doc ((a * b)) where id <= 100;
create table stay (id int primary key, during tstzrange, days daterange, price numrange, parts int4multirange);
insert into stay select g, tstzrange(t, t + interval '10 hours'),
    case when g % 10 = 0 then 'empty' when g % 10 = 1 then daterange(t::date, null)
         else daterange(t::date, t::date + 2) end,
    numrange(g / 10.0, g / 10.0 + g % 50 + 1), int4multirange(int4range(g, g + 5), int4range(g + 6, g + 90))
    from generate_series(1, {ROWS}) g, lateral (select timestamptz '2025-01-01 00:00Z' + g * interval '1 hour') s (t);
create index on stay using gist (during);
analyze"""


def value(sql, session=None):
    return (session or c).query(sql)[-1].rows[0][0].decode()


def plan_of(sql, session=None):
    return json.loads(value(f"explain (analyze, timing off, format json) {sql}", session))[0]["Plan"]


def rows_read(node):
    own = node["Actual Rows"] + node.get("Rows Removed by Filter", 0) if "Relation Name" in node else 0
    return own * node["Actual Loops"] + sum(map(rows_read, node.get("Plans", [])))


def estimates(table, *conditions, factor=1.5):
    for condition in conditions:
        plan = plan_of(f"select 1 from {table} where {condition}")
        guess, actual = plan["Plan Rows"], plan["Actual Rows"]
        assert guess <= factor * actual + 5 and actual <= factor * guess + 5, f"{condition}: {guess}, not {actual}"


def refuses(sql, sqlstate):
    try:
        c.query(sql)
    except PgError as e:
        assert e.sqlstate == sqlstate, e
    else:
        raise AssertionError(sql)


def indexed_expressions_are_estimated():
    estimates("doc", "body ->> 'ref' = 'r500'", "(body ->> 'state')::int = 9", "(body ->> 'state')::int in (1, 2)",
              "3 > (body ->> 'state')::int", "(body ->> 'state')::int <> 9", "(body ->> 'size')::int is null",
              "(body ->> 'size')::int between 10 and 40", "a + b = 2", "a + b > 70", "lower(name) = 'common'",
              "lower(name) = 'n7'", "lower(name) like 'n1%'", "kind_of(name) = 'C'", "kind_of(name) = 'Z'",
              "string_to_array(name, 'o') @> '{mm}'")
    sums = int(value("select count(distinct a + b) from doc"))
    assert plan_of("select a + b from doc group by 1")["Plan Rows"] == sums
    assert rows_read(plan_of("select id from doc where body ->> 'ref' = 'r500' order by id desc limit 1")) == 1


def a_partial_index_describes_only_its_rows():
    assert value("select n_distinct from pg_stats where tablename = 'partial'") == "-0.89"
    assert plan_of("select 1 from doc where a * b = 0")["Plan Rows"] < 100


def elements_are_estimated():
    estimates("doc", "tags @> '{t1}'", "tags @> '{u7}'", "tags && '{u7,u8,u9,u9}'",
              "'{t0}' <@ tags", "'t1' = any (tags)",
              "not tags @> '{t1}'", "tags @> '{}'", "tags @> '{t1,null}'",
              "tags::text[] @> '{t1}'", "amounts @> '{2.000}'",
              "amounts <@ '{1,2}'", "3 = any (amounts)", "words @@ 'w1'", "words @@ 'w1 & pre3'", "words @@ 'w1 | w2'",
              "words @@ '!w1'", "to_tsquery('simple', 'w1') @@ words")
    estimates("doc", "words @@ 'pre:*'", factor=2)
    assert plan_of("select 1 from doc where tags @> '{only7}'")["Plan Rows"] <= 30


def frequent_elements_survive_many_rare_ones():
    c.query("""create table many (v text[]); alter table many alter v set statistics 2;
               insert into many select array(select md5(g || ' ' || i) from generate_series(1, 10) i) ||
                   case when g > 300 then 'a late but frequent element' end
               from generate_series(1, 600) g; analyze many""")
    estimates("many", "v @> '{a late but frequent element}'", factor=1.1)


def ranges_are_estimated():
    at = "timestamptz '2025-02-01 00:00Z'"
    estimates("stay", f"during @> {at}", f"{at} <@ during", f"during && tstzrange({at}, null)",
              f"during && tstzrange(null, {at})", f"during <@ tstzrange({at}, '2025-02-05')",
              f"during @> tstzrange({at}, {at} + '3 h')", f"during << tstzrange({at}, null)",
              f"during >> tstzrange(null, {at})", f"during &< tstzrange(null, {at})",
              f"during &> tstzrange({at}, null)",
              "during @> now() - interval '100 years'",
              "days @> date '2025-08-01'", "days <@ '[2025-02-01,2025-02-03)'",
              "days @> 'empty'::daterange", "days && 'empty'", "price @> 300.5", "price <@ '[100,130]'", "parts @> 500",
              "parts && '{[100,200),[201,900)}'::int4multirange")
    assert rows_read(plan_of(f"select id from stay where during @> {at} order by id desc limit 5")) <= 20


def boxes_are_estimated():
    c.query("""create extension postgis; create table place (p point, b box, g geometry, globe geography);
               insert into place select point(x, y), box(point(x, y), point(x + 1, y + 1)),
                   st_makepoint(x, y), st_makepoint(x, y)::geography
               from (select g * 7919 % 1009 / s, g * 104729 % 997 / s from generate_series(1, 6000) g,
                     lateral (select case when g % 4 = 0 then 20.0 else 1000.0 end) scale (s)) at (x, y);
               insert into place values (null, null, 'point empty', null),
                   ('(inf,nan)', '(-inf,-inf),(inf,inf)', null, null);
               analyze place""")
    estimates("place", "p <@ box '(0,0),(0.5,0.5)'", "p <@ box '(10,10),(40,40)'", "b && box '(5,5),(20,20)'",
              "g && st_makeenvelope(0, 0, 0.3, 1)", "st_intersects(st_makeenvelope(2, 2, 60, 60), g)",
              "g && st_makeenvelope(100, 100, 101, 101)", "st_dwithin(g, 'point(25 25)', 10)",
              "st_dwithin(globe, 'point(0.5 0.5)', 30000)")
    assert plan_of("select 1 from place where st_dwithin(g::geography, 'point(25 25)', 100)")["Plan Rows"] < 100


def a_prepared_search_fits_the_width_of_its_value():
    c.query("""create table visit as select id, id % 30 as guest, during from stay; create index on visit (guest);
               create index on visit using gist (during); analyze visit;
               prepare visits (tstzrange) as select count(*) from visit where guest = 7 and during && $1;
               prepare any_visit (tstzrange) as select 1 from visit where during && $1 limit 1""")

    def entries(node):
        own = node["Actual Rows"] if node["Node Type"] == "Bitmap Index Scan" else 0
        return own + sum(map(entries, node.get("Plans", [])))

    for statement in "visits", "any_visit":
        for span in ["[2025-02-01,2025-02-02)"] * 8 + ["[2025-01-01,)"] * 2:
            assert value(f"execute {statement} ('{span}')") in ("0", "1", "2", "200")
        assert entries(plan_of(f"execute {statement} ('[2025-01-01,)')")) < 100, statement


def optional_filters_that_are_off_keep_all_rows():
    estimates("doc", "id = coalesce(null, id)", "name = name", "a >= a", "a < a", "a + b = a + b", "tags = tags")
    c.query("prepare next (int) as select id from stay where id = coalesce($1, id) order by id limit 1")
    for _ in range(3):
        assert rows_read(plan_of("execute next (null)")) <= 16 and value("execute next (77)") == "77"


def partitions_have_the_statistics_of_their_indexes():
    c.query("""create table parted (k int, a int, b int) partition by list (k); create index on parted ((a - b));
               create table part1 (b int, a int, k int); alter table parted attach partition part1 for values in (1);
               create table part2 partition of parted for values in (2);
               insert into parted select 1 + (g % 3 = 0)::int, g, g - g % 5 from generate_series(1, 900) g;
               analyze parted""")
    estimates("parted", "a - b = 1", "a - b = 8", "k = 1 and a - b < 2")
    assert plan_of("select a - b from parted group by 1")["Plan Rows"] == 5


def statistics_follow_their_index():
    described = "select count(*) from pg_stats where tablename = 'of_sum'"
    c.query("""create table moving (a int, b int) with (autovacuum_enabled = off);
               insert into moving select g, -g from generate_series(1, 500) g;
               create index of_sum on moving ((a + b)); analyze moving (a)""")
    assert value(described) == "0"
    c.query("alter index of_sum alter column 1 set statistics 0; analyze moving")
    assert value(described) == "0"
    c.query("alter index of_sum alter column 1 set statistics 5; analyze moving; reindex index of_sum")
    estimates("moving", "a + b = 0")
    for change in "bigint", "numeric":
        c.query(f"alter table moving alter a type {change}")
        assert value("select count(*) from moving where a + b = 0") == "500"
        c.query("analyze moving")
        estimates("moving", "a + b = 0")
    c.query("drop index of_sum")
    assert value("select count(*) from pg_statistic where starelid not in (select oid from pg_class)") == "0"


def cached_statistics_follow_commits_and_rollbacks():
    other = s.connect()

    def guesses():
        return [plan_of("select 1 from turned where a = 1 and a + b = 1", session)["Plan Rows"]
                for session in (c, other)]

    c.query("""create table turned (a int, b int) with (autovacuum_enabled = off); create index on turned ((a + b));
               insert into turned select 1, 0 from generate_series(1, 300); analyze turned""")
    assert guesses() == [300, 300]
    c.query("begin; savepoint s; update turned set b = 1; analyze turned")
    assert guesses() == [1, 300]
    c.query("rollback to s")
    assert guesses() == [300, 300]
    c.query("update turned set a = 2, b = -1; analyze turned; commit")
    assert guesses() == [1, 1]


def an_expression_that_fails_or_is_canceled_fails_analyze():
    body = "create or replace function fickle(int) returns int immutable language plpgsql as 'begin {}; return $1; end'"
    c.query(f"""{body.format("null")}; create table frail (a int) with (autovacuum_enabled = off);
                insert into frail select generate_series(1, 100); create index on frail (fickle(a))""")
    c.query(body.format("perform 1 / ($1 - 50)"))
    refuses("analyze frail", "22012")
    c.query(body.format("perform pg_sleep(60)"))
    refuses("set local statement_timeout = 50; analyze frail", "57014")
    assert value("select count(*) from pg_stats where tablename like 'frail%'") == "0"
    c.query("analyze frail (a)")


def an_invalid_index_is_left_out():
    c.query("create table broken (a int); insert into broken values (1), (0)")
    refuses("create index concurrently on broken ((1 / a))", "22012")
    c.query("analyze broken")


def automatic_analyze_runs_routines_too():
    c.query("""create table grown (name text); create index of_grown on grown (kind_of(name));
               insert into grown select 'n' || g from generate_series(1, 3000) g""")
    deadline = time.monotonic() + 100
    while value("select count(*) from pg_stats where tablename = 'of_grown'") == "0":
        assert time.monotonic() < deadline
        time.sleep(0.1)


def hidden_rows_tell_nothing():
    c.query("""create role reader login; grant select on doc, stay to reader;
               alter table doc enable row level security; alter table stay enable row level security;
               create policy few on doc using (id > 100); create policy few on stay using (id > 100)""")
    reader = s.connect(user="reader")
    for table, condition, common, rare in (
            ("doc", "lower(name) = '{}'", "common", "other"), ("doc", "a + b > {}", 1, 70),
            ("doc", "tags @> '{{{}}}'", "t1", "t9"),
            ("doc", "words @@ '{}'", "w1", "w9"), ("stay", "parts && int4range(null, {})", 5000, 1)):
        before, hidden, after = (plan_of(f"select 1 from {table} where {condition.format(v)}", reader)["Plan Rows"]
                                 for v in (common, rare, common))
        assert hidden in (before, after), condition  # Background work can change the table's size in between.
    assert value("select count(*) from pg_stats where tablename ~ '^(doc|stay|partial)'", reader) == "0"


def restored_statistics_give_the_same_estimates():
    c.query("""set postgres_version = 18; create table copied (v int[], r int4range) with (autovacuum_enabled = off);
               create index of_copied on copied ((v[1]));
               insert into copied select array[g % 3], int4range(g, g + 50) from generate_series(1, 900) g;
               analyze copied;
               grant select on copied to reader""")
    figures = ("null_frac", "n_distinct", "most_common_vals", "most_common_freqs", "most_common_elems",
               "most_common_elem_freqs", "elem_count_histogram", "range_length_histogram", "range_empty_frac",
               "range_bounds_histogram")
    pairs = ", ".join(f"'{name}', {name}" for name in figures)
    c.query(f"""create temp table saved as select tablename, attname, {", ".join(f"{name}::text" for name in figures)}
                from pg_stats where tablename like '%copied';
                select pg_clear_attribute_stats('public', tablename, attname, false) from saved""")
    assert value("select count(*) from pg_stats where tablename like '%copied'") == "0"
    assert value(f"""select bool_and(pg_restore_attribute_stats('schemaname', 'public', 'relname', tablename,
                         'attname', attname, 'inherited', false, {pairs})) from saved""") == "t"
    estimates("copied", "v @> '{1}'", "v[1] = 2", "r @> 400", "r <@ '[1,500)'")
    assert value("""set postgres_version = 18; select range_empty_frac || left(range_bounds_histogram::text, 9) ||
                        left(range_length_histogram::text, 4) from pg_stats where attname = 'r'""",
                 s.connect(user="reader")) == '0{"[1,51)"{50,'


with server.Server(sys.argv[1], "--set", "autovacuum_naptime=1") as s:
    c = s.connect()
    c.query(SCHEMA)
    tap.run(indexed_expressions_are_estimated, a_partial_index_describes_only_its_rows, elements_are_estimated,
            frequent_elements_survive_many_rare_ones, ranges_are_estimated, boxes_are_estimated,
            a_prepared_search_fits_the_width_of_its_value,
            optional_filters_that_are_off_keep_all_rows, partitions_have_the_statistics_of_their_indexes,
            statistics_follow_their_index, an_expression_that_fails_or_is_canceled_fails_analyze,
            an_invalid_index_is_left_out, automatic_analyze_runs_routines_too, hidden_rows_tell_nothing,
            cached_statistics_follow_commits_and_rollbacks, restored_statistics_give_the_same_estimates)
