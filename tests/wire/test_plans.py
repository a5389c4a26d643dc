"""Queries that an index can answer in a few rows read few rows, by the nodes that PostgreSQL would name.

    tests/wire/test_plans.py PROGRAM
"""
import json
import sys
from collections.abc import Iterator
from typing import Any

import server
import tap

SCHEMA = """
create table t (id int primary key, a int, b int, c text, owner int, rare bool, code varchar(20));
insert into t select i, i / 20, i * 7919 % 10000, 'c' || i, i * 31 % 2000, i % 4000 = 0,
  case when i % 5000 = 0 then 'x' end from generate_series(1, 20000) i;
create index on t (a, id); create index on t (b); create index on t (c); create index on t (owner);
create index on t (rare); create index on t (code); create index on t (upper(c));
create table u (id int primary key, name text);
insert into u select i, 'u' || i from generate_series(0, 9999) i;
create table old as select -id as id, b, owner from t;
create unique index on old (id); create index on old (owner);
create table parts (id int, b int) partition by hash (id); create index on parts (b);
create table part0 partition of parts for values with (modulus 2, remainder 0);
create table part1 partition of parts for values with (modulus 2, remainder 1);
insert into parts select id, b from t where id <= 8000;
create view whole as select id, b, owner from t union all select * from old;
create view totals as select owner, count(*) as n from t group by owner;
analyze"""
SCANS = {"Seq Scan", "Index Scan", "Bitmap Heap Scan", "Tid Scan"}
NO_INDEXES = "set local enable_indexscan = off; set local enable_bitmapscan = off; set local enable_tidscan = off"


def rows_of(sql: str) -> Any:
    try:
        return c.query(f"begin; {sql}")[-1].rows
    finally:
        c.query("rollback")


def nodes_of(node: dict[str, Any]) -> Iterator[dict[str, Any]]:
    yield node
    for child in node.get("Plans", []):
        yield from nodes_of(child)


def plan_of(sql: str, settings: str = "") -> list[dict[str, Any]]:
    text = rows_of(f"{settings}; explain (analyze, timing off, format json) {sql}")[0][0]
    return list(nodes_of(json.loads(text)[0]["Plan"]))


def rows_read(nodes: list[dict[str, Any]]) -> int:
    return sum((n["Actual Rows"] + n.get("Rows Removed by Filter", 0) + n.get("Rows Removed by Index Recheck", 0)) *
               n["Actual Loops"] for n in nodes if n["Node Type"] in SCANS)


def reads(most: int, sql: str, node: str = "Index Scan", plain: str = "") -> None:
    """The plan has that node and reads at most so many rows, and gives what `plain` does without indexes."""
    nodes = plan_of(sql)
    names = [n["Node Type"] for n in nodes]
    assert node in names and rows_read(nodes) <= most, f"{sql}: {rows_read(nodes)} rows by {names}"
    got, wanted = rows_of(sql), rows_of(f"{NO_INDEXES}; {plain or sql}")
    assert got and sorted(got, key=repr) == sorted(wanted, key=repr), f"{sql}: {got}, not {wanted}"


def ors_and_lists_use_indexes() -> None:
    reads(3, "select id from t where b = 17 or c = 'c17'", "BitmapOr")
    reads(2, "select id from t where (a, id) in ((0, 5), (7, 150), (7, 5))", "BitmapOr")
    reads(2, "select id from t where a in (0, 7) and id + 0 > 0 and id in (5, 150)")
    reads(20, "select t.id from u join t on t.b = u.id or t.owner = u.id where u.id in (5, 6000)", "BitmapOr")
    reads(20, "select id from t where b in (select id from u where id < 3) or c = 'c9'", "BitmapOr")
    reads(3, "update t set b = b + 1 where b = 17 or c = 'c17' returning id", "BitmapOr")
    reads(30, "select id from t where b < 200 and owner < 40", "BitmapAnd")


def a_set_of_tids_keeps_to_work_mem() -> None:
    sql = "select count(*), sum(id) from t where b < 4000 or owner = 1"
    small = "set local enable_seqscan = off; set local work_mem = '64kB'"
    scan = next(n for n in plan_of(sql, small) if n["Node Type"] == "Bitmap Heap Scan")
    assert scan["Rows Removed by Index Recheck"] > 0, scan
    assert rows_of(f"{small}; {sql}") == rows_of(f"{NO_INDEXES}; {sql}")


def rows_are_found_by_ctid() -> None:
    reads(10, "delete from t where ctid = any (array(select ctid from t where id < 6)) returning id", "Tid Scan")
    reads(10, "delete from t where ctid in (select ctid from t where id < 6) returning id", "Tid Scan")
    assert rows_of("select * from t where ctid = '(9999,1)'") == []
    assert rows_of("select count(*) from u, generate_series(0, 1500) p where ctid = format('(%s,1)', p)::tid and "
                   "name is distinct from 'u' || id") == [[b"0"]]


def a_page_behind_a_key_reads_that_page() -> None:
    reads(8, "select id from t where (a, id) > (900, 18015) order by a, id limit 3")
    reads(8, "select id from t where (a, id) < (9::bigint, 182) order by a desc, id desc limit 3")
    reads(8, "select id from t where a > 900 or (a = 900 and id > 18015) order by a, id limit 3")
    reads(10, "select id from t where (a, id) > (select a, id from t where id = 18015) order by a, id limit 3")
    reads(12, "select id from t where id > (select max(id) - 5 from t)")


def other_conditions_bound_indexes() -> None:
    reads(5, "select id from t where rare")
    reads(4, "select id from t where code is not null")
    reads(11, "select id from t where c ~ '^c1234[0-4]'")
    reads(11, "select id from t where c similar to 'c1234%'")
    reads(11, "select id from t where starts_with(c, 'c1234')")
    reads(2, "select t.id from u join t on upper(t.c) = 'C' || u.id where u.id = 77")


def bytes_and_computed_patterns_bound_indexes() -> None:
    c.query("""create table words (v varchar(9) collate "und-x-icu", padded char(9));
               insert into words select c, c from t where id <= 5000;
               insert into words values ('c12%', null), ('C123', '');
               create index on words (v varchar_pattern_ops); create index on words (padded bpchar_pattern_ops);
               create function same(text) returns text immutable language plpgsql as 'begin return $1; end';
               analyze words""")
    reads(11, "select v from words where v ~>=~ 'c123' and v ~<~ 'c124'")
    reads(11, "select v from words where 'c123' ~<~ v and 'c124' ~>=~ v")
    reads(11, "select v from words where padded ~>~ 'c123  ' and padded ~<=~ 'c124'")
    reads(11, "select v from words where v like same('c123%')")
    reads(120, "select v from words where v like same('c12') || '_4'")
    reads(120, r"select v from words where v like same('c12\%')")
    reads(5002, "select v from words where v like same('%123')", "Seq Scan")
    assert rows_of("select v from words where v like same(null)") == []


def alternatives_of_a_regular_expression_use_trigrams() -> None:
    c.query("""create extension pg_trgm; create table hashes as select md5(c) as v from t where id <= 3000;
               create index on hashes using gin (v gin_trgm_ops); analyze hashes""")
    for pattern in "abc|def", "^(000|111).|fff$", "(?:abc|d(123|456)+)(ab)?.", "a(?!bcd)(bcd|bce)|(123|x)456":
        reads(120, f"select v from hashes where v ~ '{pattern}'", "Bitmap Heap Scan")
    for pattern in "abc|e", "abc|", "(abc|def)*12", "[|(]abc|\\(?1", "(?<!abc|def)12":
        reads(3000, f"select v from hashes where v ~ '{pattern}'", "Seq Scan")


def a_common_key_under_a_limit_is_not_collected() -> None:
    c.query("""create table docs as select id, jsonb_build_object('odd', id % 2, 'id', id) as body,
                   to_tsvector('simple', 'word' || id % 500) as words, int4range(id, id + 9) as span
               from t where id <= 11000;
               create unique index on docs (id); create index on docs using gin (body);
               create index on docs using gin (words); create index on docs using gist (span); analyze docs""")
    reads(40, """select id from docs where body @> '{"odd": 1}' order by id limit 5""")
    reads(40, "select id from docs where words @@ 'word:*' order by id desc limit 5")
    reads(1, """select id from docs where body @> '{"id": 1}' order by id desc limit 5""", "Bitmap Heap Scan")
    reads(1100, "select true from docs where span && '[5,)' limit 1", "Seq Scan")


def a_cursor_is_priced_by_the_keys_that_it_bounds() -> None:
    c.query("""create table skewed as select id, greatest(id - 5000, 0) as tenant from t where id <= 6000;
               create unique index on skewed (id); create index on skewed (tenant); analyze skewed""")
    reads(20, """select id from skewed where tenant < 0 or (tenant = 0 and id < 5)
                 order by tenant desc, id desc limit 9""", "BitmapOr")


def an_equality_decides_the_other_conditions_on_its_column() -> None:
    c.query("""create table twice as select id::int8, a % 4 as k, c::varchar from t where id <= 6000; analyze twice;
               prepare twice (int, int) as select count(*) from twice where k = $1 and (k > $2 or k = $2 and id > 5)""")
    for test in ("k = 1 and k = 2", "id = 3 and id in (4, null)", "c = 'c1' and 'c2' = c",
                 "k = 1 and k = pg_backend_pid() * 0"):
        assert rows_read(plan_of(f"select * from twice where {test}")) == 0, test
    generic = "set local plan_cache_mode = force_generic_plan"
    assert rows_read(plan_of("execute twice (1, 2)", generic)) == 0
    assert [rows_of(f"{generic}; execute twice ({k}, 1)")[0][0] for k in (2, 1, "null")] == [b"1500", b"1500", b"0"]
    for test in "k = 1 and k = 1", "k = 1 and k >= 1 and k < 2", "k = 1 and k = pg_backend_pid() * 0 + 1":
        top = plan_of(f"select * from twice where {test}")[0]
        assert top["Actual Rows"] == 1500 and abs(top["Plan Rows"] - 1500) < 10, top


def small_partitions_are_merged_in_order() -> None:
    c.query("create table spread (id int primary key, b int) partition by hash (id);" + "".join(
        f"create table spread{i} partition of spread for values with (modulus 16, remainder {i});" for i in range(16)) +
        "insert into spread select id, b from t where id <= 8000; analyze spread")
    reads(4000, "select * from spread where b % 5 = 0 or b < 2000 order by id desc limit 100", "Merge Append")


def a_limit_ends_joins_unions_and_groups() -> None:
    reads(3000, "select count(*) from (select t.id from t join u on u.id = t.b limit 500) s", "Merge Join")
    reads(10, "select t.id, name from t join u on u.id = t.b order by t.id desc limit 3", "Nested Loop")
    reads(10, "select t.id, name from t left join u on u.id = t.b order by t.id limit 3 for update of t")
    reads(40, "select u.id from u left join t on t.id = u.id * 3 where t.id is null order by u.id desc limit 3")
    reads(40, "select id from t order by b desc, id desc limit 3", "Incremental Sort")
    reads(80, "select id from parts order by b desc, id limit 3", "Incremental Sort")
    reads(10, "select * from whole order by id desc limit 3", "Merge Append")
    reads(100, "select * from totals order by owner limit 3")
    reads(60, "select u.*, count(distinct t.a) from u left join t on t.b = u.id group by u.id order by u.id limit 3")
    reads(40, "select distinct u.* from u join t on t.b = u.id order by u.id limit 3")
    reads(5, "select id from (select * from t order by a, id) s order by a, id limit 3")
    reads(80, "select t.id, lag(name) over (order by t.id) from t join u on u.id = t.b order by t.id limit 3")
    reads(80, "select * from (select t.id, row_number() over (order by t.id) as n from t join u on u.id = t.b) s "
              "where n between 3 and 5")


def min_and_max_read_the_ends() -> None:
    reads(4, "select min(c), max(c), max(b), min(upper(c)) from t")
    reads(1, "select max(id) from t where a = 3")
    reads(4, "select min(id), max(id) from whole", "Merge Append")


def joins_look_into_views() -> None:
    reads(50, "select w.* from u join whole w on w.owner = u.id where u.id in (5, 6)", "Append")
    reads(25, "select n from u join totals on owner = u.id where u.id in (5, 6)")
    reads(10, "select * from (select distinct on (owner) * from t order by owner, id) s where owner = 5")
    reads(1, "select t.c from t left join u on u.id = t.b left join totals using (owner) where t.id = 5")


def exists_without_an_index_reads_its_table_once() -> None:
    sql = "select count(*) from u where id = 1 or exists (select from old where old.b = u.id and old.id + 0 > -50)"
    assert rows_read(plan_of(sql)) <= 30000
    assert rows_of(sql) == [[b"50"]]


def correlated_subqueries_read_their_tables_a_few_times() -> None:
    for sql, joined in [
        ("select sum((select max(id) from old where old.b = u.id)) from u",
         "select sum(m) from u left join (select b, max(id) as m from old group by b) o on o.b = u.id"),
        ("select count(*) from u, lateral (select from old where b = u.id and id % 2 = 0 limit 1) o",
         "select count(distinct b) from old where id % 2 = 0"),
        ("with w as materialized (select c, a from t) select sum((select a from w where c = t.c)) from t",
         "select sum(a) from t"),
        ("select sum((select count(*) from old join u on u.name = 'u' || old.owner where old.b = t.a)) from t",
         "select count(*) from t join old on old.b = t.a"),
    ]:
        lookups = [n["Actual Loops"] - n["Loops by Hash Lookup"] for n in plan_of(sql) if "Loops by Hash Lookup" in n]
        assert len(lookups) == 1 and lookups[0] < 20 and rows_of(sql) == rows_of(joined), (sql, lookups)
    nodes = plan_of("select sum((select count(*) from u where (id > 3) = rare)) from t")
    assert [n["Actual Loops"] for n in nodes if n.get("Relation Name") == "u"] == [2], nodes


def joins_and_sorts_filter_the_scans_below_them() -> None:
    for sql, is_useful in [
        ("select count(*) from t join u on u.id = t.b where u.name like '%77'", True),
        ("select count(*) from parts t join u on u.id = t.b where u.name like '%77'", True),
        ("select count(*) from t join u o on o.id = t.a join u on u.id = t.b where u.name like '%77'", True),
        ("select * from t order by b desc, c limit 5", True),
        ("select count(*) from t join u on u.id = t.b", False),
        ("select count(name) from t left join u on u.id = t.b and u.name like '%77'", False),
    ]:
        nodes = plan_of(sql, f"{NO_INDEXES}; set local max_parallel_workers_per_gather = 0")
        scans = [n for n in nodes if n.get("Relation Name") in ("t", "part0", "part1")]
        assert all(("Runtime Filters" in n) == is_useful for n in scans), (sql, scans)
        assert (rows_read(scans) < 6000) == is_useful, (sql, scans)
    sql = "select count(*), max(name) from t join u on u.id = t.b where u.name < 'u4'"
    small = f"{NO_INDEXES}; set local work_mem = '64kB'; set local enable_mergejoin = off"
    assert any("Runtime Filters" in n for n in plan_of(sql, small)) and rows_of(f"{small}; {sql}") == rows_of(sql)


def rows_that_rank_too_low_are_not_sorted_in_either_direction() -> None:
    for direction, total in ("asc", 10010001), ("desc", 10029000):
        sql = f"""select sum(id) from (select id, row_number() over (partition by a order by id {direction}) as n
                                       from t) r where n = 1"""
        assert rows_of(f"{NO_INDEXES}; {sql}") == [[str(total).encode()]]
        assert [n["Actual Rows"] < 1500 for n in plan_of(sql, NO_INDEXES) if n["Node Type"] == "Sort"] == [True]


def a_frozen_table_is_scanned_for_many_keys_and_searched_for_few() -> None:
    c.query("create table cold as select i as id, i % 7 as n from generate_series(1, 200000) i")
    for sql in "alter table cold add primary key (id)", "vacuum freeze cold", "analyze cold":
        c.query(sql)
    for keys, node in (20, "Index Scan"), (1500, "Seq Scan"):
        nodes = plan_of(f"select sum(n) from u join cold on cold.id = u.id where u.id < {keys}")
        assert [n["Node Type"] for n in nodes if n.get("Relation Name") == "cold"] == [node], nodes


def a_filtered_side_is_built_to_spare_a_subquery_its_work() -> None:
    """Its rows are wide, so the table of the subquery's few keys would be the smaller one."""
    tables = """
        create table seller as select id, id % 25 as area, 'a'::char(200) as a, 'b'::char(100) as b from u;
        create table area as select id, name from u where id < 25;
        create table offer as select i % 10000 as seller, i / 4 as part, i % 7 as n from generate_series(0, 39999) i;
        create table part as select id, id % 10 as kind from u;
        alter table area add primary key (id); alter table seller add primary key (id);
        analyze seller, area, offer, part"""
    nodes = plan_of("""
        select a, b from seller, area where area = area.id and name = 'u3' and seller.id in
          (select seller from offer where part in (select id from part where kind < 3)
             and n > (select min(kind) from part where id = offer.part))""", tables)
    assert nodes[0]["Actual Rows"] == 100
    assert [n["Actual Loops"] < 1000 for n in nodes if n["Node Type"] == "Aggregate"] == [True], nodes


def with_queries_compute_what_their_readers_want() -> None:
    reads(41, "with w as (select a, rare, count(*) as n from t group by 1, 2) "
              "select x.n, y.n from w x join w y using (rare) where x.a = 3 and y.a = 4")


def a_correlated_aggregate_joins_once() -> None:
    sql = "select sum((select count(*) from old join u on u.id = old.owner where old.b = t.a)) from t"
    nodes = plan_of(sql, "set local max_parallel_workers_per_gather = 0")
    assert [n["Actual Loops"] for n in nodes if n.get("Relation Name") in ("old", "u")] == [1, 1], nodes


def a_dimension_is_filtered_within_the_keys_in_use() -> None:
    nodes = plan_of("select t.id from t join u on u.id = t.a where u.id + 0 < 3000", NO_INDEXES)
    assert nodes[0]["Plan Rows"] > nodes[0]["Actual Rows"] / 2, nodes[0]


def several_keys_of_two_tables_belong_together() -> None:
    nodes = plan_of("select t.id from t join old using (b, owner)", NO_INDEXES)
    assert nodes[0]["Plan Rows"] >= nodes[0]["Actual Rows"] / 2, nodes[0]


def parameters_are_planned_for_where_they_matter() -> None:
    c.query("prepare pattern(text) as select id from t where c like $1;"
            "prepare optional(int) as select id from t where $1 is null or b = $1;"
            "prepare recent(int) as select id from t where b > $1;"
            "prepare point(int) as select c from t where id = $1")
    reads(11, "execute pattern('c1234%')", plain="select id from t where c like 'c1234%'")
    reads(2, "execute optional(17)", plain="select id from t where b = 17")
    reads(8, "execute recent(9995)", plain="select id from t where b > 9995")
    assert len(rows_of("execute optional(null)")) == 20000
    assert [plan_of("execute point(5)")[0]["Index Cond"] for _ in range(3)] == ["(id = 5)", "(id = $1)", "(id = $1)"]
    assert plan_of("execute point(5)", "set local plan_cache_mode = force_custom_plan")[0]["Index Cond"] == "(id = 5)"
    generic = plan_of("execute optional(17)", "set local plan_cache_mode = force_generic_plan")
    assert generic[0]["Node Type"] == "Seq Scan"
    assert generic[0]["Actual Rows"] == 2 and rows_read(generic) == 20000


def conditions_follow_the_cost_of_functions() -> None:
    for cost, calls in ((10, 6), (1000, 12)):
        assert len(rows_of(f"""create table called (id int);
            create function note(i int) returns bool language plpgsql
                as 'begin insert into called values (i); return true; end';
            create function is_even(i int) returns bool stable cost {cost} language plpgsql
                as 'begin return i % 2 = 0; end';
            select from u where id < 12 and note(id) and is_even(id); table called""")) == calls


def a_page_reads_other_columns_only_for_its_own_rows() -> None:
    def scans_read(sql: str, before: str = "") -> set[str]:
        plan = json.loads(rows_of(f"{before}; explain (verbose, format json) {sql}")[0][0])[0]["Plan"]
        return {name.split(".")[-1] for n in nodes_of(plan) if n["Node Type"] in SCANS for name in n["Output"]}

    assert scans_read("select * from t order by id limit 20 offset 5000") == {"ctid"}
    assert scans_read("select * from t order by code desc, b limit 20") == {"code", "b", "ctid"}
    assert scans_read("select * from t where a > 9 order by -b limit 20") == {"a", "b", "ctid"}
    assert "c" not in scans_read("select * from t join u on u.id = owner order by name, -b limit 20")
    assert scans_read("execute page(20, 40)", "prepare page as table t order by -b limit $1 offset $2") == {"b", "ctid"}
    assert scans_read("table parts order by -b limit 20", "alter table parts add x int, add y int") == {"b", "ctid"}
    for rest in "id limit 20", "-b limit 15000", "-b limit 20 for update":
        assert "c" in scans_read(f"select * from t order by {rest}"), rest


def an_offset_counts_in_the_cost_of_its_limit() -> None:
    limit, scan = plan_of("select id from t order by id limit 9000 offset 15000")
    assert limit["Plan Rows"] == 5000 and limit["Startup Cost"] > 0.7 * scan["Total Cost"], limit


def a_value_passes_between_integers_of_any_width() -> None:
    for key, value in ("int8", "5"), ("int2", "5::int8"), ("int4", "5::int2"), ("int8", "5000000000"):
        before = f"create table k as select i::{key} as id, 0 as n from generate_series(4, 6) i"
        sql = f"update k set n = v.n from totals v where owner = id and {value} = id returning k.n"
        assert rows_read(plan_of(sql, before)) <= 13, (key, value)
        assert rows_of(f"{before}; {sql}") == ([] if value.endswith("0") else [[b"10"]])


def a_join_does_not_repeat_costly_calls() -> None:
    before = """create sequence calls;
        create function f(int8) returns int8 language plpgsql stable
        as $$begin return $1 + 0 * nextval('calls'); end$$"""
    for rows in ("id, f(id) from u order by id limit 5", "id, f(id) from u order by id + 0 limit 5",
                 "id, f(id) from u where id < 5 offset 0", "* from (select id, f(id) from u) v order by id limit 5",
                 "owner as id, f(count(*)) from t where owner < 5 group by 1"):
        sql = f"select sum(f) from (select {rows}) s join t on t.owner = s.id"
        assert rows_of(f"{before}; {sql}; select currval('calls')") == [[b"5"]], rows
    unmatched = "select f from (select id, f(id) from u order by id limit 5) s join t on t.owner = s.id + 1000000"
    for level, next_call in ("0.5", b"6"), ("0.4", b"1"):
        plain = f"set local compatibility_level = '{level}'"
        assert rows_of(f"{before}; {plain}; {unmatched}; select nextval('calls')") == [[next_call]], level


def large_columns_of_rows_that_a_join_removes_do_not_fail_at_an_earlier_level() -> None:
    before = "create table digits (id, hex) as values (1, '11'), (2, '22'), (-1, 'xx')"
    for rows in ("id, decode(string_agg(hex, ''), 'hex') as b from digits group by id",
                 "id, decode(hex, 'hex') as b from digits limit 5"):
        sql = f"select b from (select {rows}) s join (values (1), (2)) v (id) using (id) order by 1"
        assert rows_of(f"{before}; set local compatibility_level = '0.5'; {sql}") == [[b"\\x11"], [b"\\x22"]], rows


def any_stops_soon_after_the_deciding_element_of_a_subquerys_array() -> None:
    before = """create sequence calls;
        create function same(a int, b int) returns bool language plpgsql stable
        as $$begin return a = b + 0 * nextval('calls'); end$$;
        create operator === (function = same, leftarg = int, rightarg = int)"""
    sql = "select count(*) from generate_series(1, 20) g where g === any (array(select generate_series(1, 1000)))"
    assert rows_of(f"{before}; {sql}") == [[b"20"]]
    assert int(rows_of(f"{before}; {sql}; select currval('calls')")[0][0]) <= 20 * 100


def a_cursor_is_planned_for_its_first_rows() -> None:
    def rows_scanned(sql: str) -> int:
        count = "select sum(seq_tup_read + idx_tup_fetch) from pg_stat_xact_user_tables"
        results = c.query(f"begin; {count}; {sql}; {count}; rollback")
        return int(results[-2].rows[0][0]) - int(results[1].rows[0][0])

    for sql in "select c, name from t join u on u.id = t.b order by t.id", "select * from t order by a, c":
        declared = f"declare k cursor for {sql}; fetch 3 k; close k"
        opened = f"do 'declare k cursor for {sql}; r record; begin open k; fetch k into r; close k; end'"
        for use in declared, opened:
            assert rows_scanned(use) < 3000, use
            assert rows_scanned(f"set local cursor_tuple_fraction = 1; {use}") >= 20000, use
        assert rows_of(f"declare k cursor for {sql}; fetch all k") == rows_of(sql)


def a_cursor_that_is_read_to_its_end_changes_to_a_hash_join_in_order() -> None:
    scans = "select idx_scan from pg_stat_xact_user_tables where relname = 'k'"
    before = """create table k as select id, 'c' || id as c, nullif(name, 'u3') as name from u where id % 3 = 0;
        create unique index on k (id); create unique index on k (c); analyze k"""
    for rest in (", name from t join k on k.id = t.owner", ", name, k.id from t left join k on k.id = t.b",
                 ", name from t left join k on k.c = t.c", " from t where not exists (select from k where id = t.b)"):
        sql = f"select t.id{rest} order by t.id desc"
        for memory in "4MB", "64kB":
            *_, got, lookups, wanted, _ = c.query(
                f"begin; {before}; set local work_mem = '{memory}'; set local cursor_tuple_fraction = 0.001;"
                f"declare r cursor for {sql}; fetch all r; {scans}; {sql}; rollback")
            assert got.rows == wanted.rows, (sql, memory)
            assert 0 < int(lookups.rows[0][0]) <= (1000 if memory == "4MB" else 20000), (sql, memory, lookups.rows)


def a_list_is_estimated_by_the_common_values_in_it() -> None:
    before = "create table k as select floor(sqrt(i))::int as v from generate_series(1, 2500) i; analyze k"
    for test in "in (49, 3, null, 20)", "in (2::int8, 30, 5000000000)", "not in (49, 48)":
        scan, = plan_of(f"select * from k where v {test}", before)
        assert abs(scan["Plan Rows"] - scan["Actual Rows"]) <= 2, scan


def an_index_that_stores_the_results_of_a_routine_spares_its_calls() -> None:
    c.query("""create function prefix_of(name text) returns text language plpgsql immutable as $$
          begin return split_part(name, '-', 1); end $$;
        create table event (id int primary key, stream text, cause text, body text default repeat('x', 200));
        insert into event select i, 's' || (i % 10 = 0)::int || '-' || i, 'c' || i % 4 || '-' || i
          from generate_series(1, 10000) i;
        create index event_prefixes on event (prefix_of(stream), id, prefix_of(cause)); analyze event""")
    plan = str(rows_of("""explain select * from event
        where prefix_of(stream) = 's0' and id >= 300 and prefix_of(cause) = 'c2' order by id limit 100"""))
    c.query("drop table event; drop function prefix_of")
    assert "event_prefixes" in plan and "event_pkey" not in plan and "Seq Scan" not in plan, plan


with server.Server(sys.argv[1]) as s:
    c = s.connect()
    c.query(SCHEMA)
    tap.run(ors_and_lists_use_indexes, a_set_of_tids_keeps_to_work_mem, rows_are_found_by_ctid,
            an_offset_counts_in_the_cost_of_its_limit, a_value_passes_between_integers_of_any_width,
            a_join_does_not_repeat_costly_calls, a_cursor_is_planned_for_its_first_rows,
            any_stops_soon_after_the_deciding_element_of_a_subquerys_array,
            large_columns_of_rows_that_a_join_removes_do_not_fail_at_an_earlier_level,
            a_cursor_that_is_read_to_its_end_changes_to_a_hash_join_in_order,
            a_list_is_estimated_by_the_common_values_in_it, bytes_and_computed_patterns_bound_indexes,
            alternatives_of_a_regular_expression_use_trigrams, a_common_key_under_a_limit_is_not_collected,
            a_cursor_is_priced_by_the_keys_that_it_bounds, small_partitions_are_merged_in_order,
            an_equality_decides_the_other_conditions_on_its_column,
            conditions_follow_the_cost_of_functions, a_page_reads_other_columns_only_for_its_own_rows,
            a_page_behind_a_key_reads_that_page, other_conditions_bound_indexes, a_limit_ends_joins_unions_and_groups,
            min_and_max_read_the_ends, joins_look_into_views, exists_without_an_index_reads_its_table_once,
            correlated_subqueries_read_their_tables_a_few_times,
            with_queries_compute_what_their_readers_want, a_correlated_aggregate_joins_once,
            a_dimension_is_filtered_within_the_keys_in_use, several_keys_of_two_tables_belong_together,
            joins_and_sorts_filter_the_scans_below_them, a_filtered_side_is_built_to_spare_a_subquery_its_work,
            rows_that_rank_too_low_are_not_sorted_in_either_direction,
            a_frozen_table_is_scanned_for_many_keys_and_searched_for_few, parameters_are_planned_for_where_they_matter,
            an_index_that_stores_the_results_of_a_routine_spares_its_calls)
