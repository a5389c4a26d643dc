"""Estimates that are near the truth, and joins that do bounded work when they are not (src/exec/join/README.md).

    tests/wire/test_wrong_estimates.py PROGRAM
"""
import itertools
import json
import sys

import server
import tap

SCHEMA = """
set max_parallel_workers_per_gather = 0;
create table sale (id int primary key, item int, shop int, amount numeric(8, 2), day date, note text);
insert into sale select i, nullif(i * 7 % 4100, 5), i % 40, i % 997 / 4.0, date '2020-01-01' + i % 1461,
    'note number ' || i
  from generate_series(1, 40000) i;
create index on sale (item);
create table item (id int primary key, kind int, code varchar(12), body jsonb);
insert into item select i, i % 10, 'c' || i, jsonb_build_object('live', i % 10 > 0, 'ref', 'r' || i) from
    generate_series(0, 3999) i;
create table span (id int, since int, till int, name text);
insert into span select i, nullif(i * 13 % 3000, 26), nullif(i * 13 % 3000 + i % 7 + (i % 400 = 0)::int * 2000, 40),
    'span number ' || i * 13 % 3000
  from generate_series(1, 1200) i;
create table event (id int primary key, body jsonb);
insert into event select i, jsonb_build_object('live', true, 'word', 'common', 'ref', 'r' || i) from
    generate_series(1, 12000) i;
create index on event using gin (body); create index on event using gin (to_tsvector('simple', body));
create index on event ((body ->> 'ref'));
create table parts (id int, shop int) partition by hash (id); create index on parts (id);
create table part0 partition of parts for values with (modulus 2, remainder 0);
create table part1 partition of parts for values with (modulus 2, remainder 1);
insert into parts select id, shop from sale where id <= 6000;
analyze"""
LOW, HIGH = "set local debug_estimate_scale = 0.001", "set local debug_estimate_scale = 1000"
NO_LOOPS = "set local enable_nestloop = off"
PARALLEL = "set local max_parallel_workers_per_gather = 2; set local force_parallel_mode = on"
FILES = "set local work_mem = '64kB'"
HASHED, SORTED, SWAPPED = "Changes to Hash Join", "Changes to Sorted Search", "Swaps of Sides"


def rows_of(sql, settings=""):
    try:
        return c.query(f"begin; {settings}; {sql}")[-1].rows
    finally:
        c.query("rollback")


def nodes_of(node):
    yield node
    for child in node.get("Plans", []):
        yield from nodes_of(child)


def plan_of(sql, settings=""):
    return list(nodes_of(json.loads(rows_of(f"explain (analyze, timing off, format json) {sql}",
                                            settings)[0][0])[0]["Plan"]))


def work_of(nodes):
    """Rows that were given or removed; starting a node counts as 20 of them, and a pair that a loop only compares as
    a quarter."""
    return sum((20 + n["Actual Rows"] + n.get("Rows Removed by Filter", 0) +
                n.get("Rows Removed by Join Filter", 0) / 4) *
               n["Actual Loops"] for n in nodes)


def digest(sql):
    return f"select count(*), sum(hashtext(q::text)) from ({sql}) q"


def changes(how, sql, settings, reference=None, reference_settings=NO_LOOPS):
    """The join changes its method in that way, and gives the rows of a plan that need not."""
    nodes = plan_of(digest(sql), settings)
    assert any(how in n for n in nodes), f"{sql}: no {how} in {[n['Node Type'] for n in nodes]}"
    got, wanted = rows_of(digest(sql), settings), rows_of(digest(reference or sql), reference_settings)
    assert got == wanted and got[0][0] != b"0", f"{sql}: {got}, not {wanted}"
    return nodes


def estimates(sql, factor=2):
    top = plan_of(sql)[0]
    assert top["Actual Rows"] / factor <= top["Plan Rows"] <= top["Actual Rows"] * factor, \
        f"{sql}: {top['Plan Rows']} for {top['Actual Rows']}"


def expressions_are_estimated_by_a_sample():
    estimates("select from item where body ->> 'live' = 'true'")
    estimates("""select from item where body @> '{"live": true}'""")
    estimates("select from item where body ->> 'ref' = 'r77'")
    estimates("select from sale where extract(year from day) = 2021")
    estimates("select from sale where note ilike '%%'")
    estimates("select from sale where note ~ 'number [1-3]'")
    estimates("select from sale where amount * 2 > 100")
    estimates("select extract(month from day) from sale group by 1")
    assert rows_of("select count(*) from sale where id > 40000 and note::int = 1") == [[b"0"]]


def estimates_pass_through_with_queries_and_unions():
    estimates("select from (select id, 'a' as k from item union all select id, 'b' from item) u where k in ('a', 'b')")
    estimates("select from (select id, 'a' as k from item) u where k in ('a', 'b')")
    total = ("with total as materialized (select id, shop, 'a' as k from sale where id < 9000 group by 1, 2 union all "
             "select id, shop, 'b' from sale where id < 9000) ")
    estimates(total + "select from total where k = 'a' and shop = 3")
    nodes = plan_of("with s as (select shop, id from sale group by 1, 2) select from s a, s b where a.shop = 1 + 1 "
                    "and b.shop = 3 and a.id = b.id")
    assert max(n["Actual Rows"] for n in nodes) <= 2000, nodes


def first_rows_take_the_right_index():
    assert work_of(plan_of("""select id from event where body @> '{"live": true}' limit 10""")) < 3000
    assert work_of(plan_of("select id from event where to_tsvector('simple', body) @@ 'common' limit 10")) < 3000
    c.query("prepare by_body(jsonb) as select id from event where body @> $1 limit 10")
    assert all(work_of(plan_of(f"execute by_body('{{{v}}}')")) < 3000 for v in ('"live": true', '"ref": "r11990"'))
    assert work_of(plan_of("""select id from event where body @> '{"ref": "r11990"}' limit 10""")) < 200
    assert work_of(plan_of("select id from event where body ->> 'ref' = 'r11990' order by id limit 1")) < 200


def subqueries_become_joins():
    lateral = ("select s.id, i.code from sale s {} join lateral (select * from item where id = s.item and code = "
               "'c7') i on true")
    assert max(n["Actual Loops"] for n in plan_of(lateral.format(""))) == 1
    for kind in ("", "left"):
        assert rows_of(digest(lateral.format(kind))) == \
            rows_of(digest(f"select s.id, i.code from sale s {kind} join item i on i.id = s.item and code = 'c7'"))
    each_row = "select count(distinct r) from span s, lateral (select random() as r from item where id = s.id % 2) i"
    assert rows_of(each_row) == [[b"1200"]]
    either = "select id from item i where exists (select from sale where item = i.id and id < 50) or code = 'c9'"
    assert max(n["Actual Loops"] for n in plan_of(either)) == 1
    assert len(rows_of(either)) == 50
    nodes = plan_of("select from item a join item b on a.code = b.code where a.code = 'c5'")
    assert [n["Actual Rows"] for n in nodes if n["Node Type"] == "Seq Scan"] == [1, 1], nodes


def cheap_subqueries_remember_values_that_repeat():
    sql = "select id, (select code from item where id = s.{}) from sale s where id <= 3000"
    assert max(n["Actual Loops"] for n in plan_of(sql.format("shop"))) < 60
    for column in ("shop", "item"):
        joined = f"select s.id, code from sale s left join item i on i.id = s.{column} where s.id <= 3000"
        assert rows_of(digest(sql.format(column))) == rows_of(digest(joined))
    assert rows_of("select count(distinct (select random() from item where id = s.shop)) from sale s where id <= "
                   "300") == [[b"300"]]


def look_ups_become_a_hash_join():
    for sql in ("select s.id, note, code from sale s join item i on i.id = s.item and i.kind < s.shop where shop < 9",
                "select s.id, note, code from sale s left join item i on i.id = s.item and i.kind < 5 and shop > 2 "
                "where shop < 9",
                "select id, note from sale s where shop < 9 and exists (select from item i where i.id = s.item and "
                "kind <> shop)",
                "select id, note from sale s where shop < 9 and not exists (select from item i where i.id = s.item "
                "and kind <> shop)",
                "select i.id, s.id from item i left join sale s on s.item = i.id where kind < 9",
                "select i.id, total from item i left join (select item, sum(amount) as total from sale group by 1) t "
                "on t.item = i.id where kind < 9",
                "select s.id, code from sale s left join item i on i.id = s.item and kind < (select max(id) from "
                "span) / 200 where shop < 9",
                "select s.id, code from sale s left join (select * from item where kind not in (select id from span "
                "where id < 4)) i on i.id = s.item where shop < 9",
                "select s.id, code from sale s left join item i on i.id = s.item and (kind = 1 or shop in (select id "
                "from span where id < 4)) where shop < 9",
                "select s.id, code from sale s left join item i on i.id = s.item and kind < (select count(*) from "
                "span where id < s.shop) where shop < 9",
                "select s.id, code from sale s left join item i on i.id = s.item and 8 / (kind + 1) = "
                "shop where shop < 9",
                "select s.id, p.shop from sale s left join parts p on p.id = s.id where s.shop < 9"):
        nodes = changes(HASHED, sql, LOW)
        assert any(n.get("Parent Relationship") == "Fallback" for n in nodes) and \
            max(n["Actual Loops"] for n in nodes) < 1500, nodes
        assert not any(HASHED in n for n in plan_of(digest(sql))), sql
        changes(HASHED, sql, f"{LOW}; {FILES}")
        assert rows_of(digest(sql), f"{LOW}; {PARALLEL}") == rows_of(digest(sql), NO_LOOPS), sql
    changes(HASHED, "select k, (select sum(i.id) from sale s left join item i on i.id = s.item and kind < 7 where "
            "shop < k) from generate_series(3, 6) k", LOW)
    changes(HASHED, "select k, (select sum(i.id) from sale s left join item i on i.id = s.item and kind < k where "
            "shop < 5) from generate_series(3, 6) k", LOW)


def large_look_ups_become_a_hash_join():
    """The look-ups take less work in all than was planned, but each finds far more rows than the statistics say."""
    c.query("create table skewed with (autovacuum_enabled = off) as select g as id, g as k "
            "from generate_series(1, 30000) g; create index on skewed (k);"
            "create table wanted as select g % 3 as k from generate_series(1, 6000) g; analyze skewed, wanted")
    sql = "select w.k, s.id from (select k from wanted limit (select 40)) w left join skewed s on s.k = w.k"
    by_index = "set local random_page_cost = 0; set local enable_mergejoin = off"
    nodes = plan_of(digest(sql), by_index)
    assert any(n["Node Type"] == "Index Scan" for n in nodes) and not any(HASHED in n for n in nodes), nodes
    grown = "insert into skewed select g, g % 3 from generate_series(1, 1200) g"
    changes(HASHED, sql, f"{grown}; {by_index}", reference_settings=f"{grown}; {NO_LOOPS}")


def look_ups_stay_if_the_hash_join_would_have_a_weak_key():
    for on in ("i.id = s.item + 1", "i.id between s.item and s.item + 1"):
        sql = f"select s.id, i.code from sale s left join item i on {on} and i.kind = s.shop where s.id > 9"
        nodes = plan_of(sql, LOW)
        assert any(n["Node Type"] == "Nested Loop" for n in nodes) and not any(HASHED in n for n in nodes), nodes


def an_exists_that_runs_often_becomes_hashed():
    def has_changed(nodes):
        return any(n.get("Parent Relationship") == "Fallback" and n.get("Alias") == "x" for n in nodes)
    sql = "select s.id, exists (select from sale x where {}) from sale s join item i on i.id = s.item where kind < {}"
    for on in ("x.id = s.id * 2 and x.shop > 9", "x.item = nullif(s.id, 77)::bigint",
               "x.id = s.id + i.kind and x.shop = s.shop"):
        query = digest(sql.format(on, 9))
        nodes = plan_of(query, LOW)
        assert has_changed(nodes) and max(n["Actual Loops"] for n in nodes if n.get("Alias") == "x") < 9000, nodes
        expected = rows_of(digest(sql.format(f"{on} and x.id + s.id > 0", 9)))
        for settings in (LOW, f"{LOW}; {FILES}", f"{LOW}; {PARALLEL}"):
            assert rows_of(query, settings) == expected, query
        assert not has_changed(plan_of(digest(sql.format(on, "9 and s.id < 50")), LOW))
        assert not has_changed(plan_of(query, f"set transaction isolation level serializable; {LOW}"))
    c.query("prepare often(int) as " + digest(sql.format("x.id = s.id * 2 and x.shop > $1", 9)))
    assert rows_of("execute often(9)", f"{LOW}; set local plan_cache_mode = force_generic_plan") == rows_of(
        digest(sql.format("x.id = s.id * 2 and x.shop > 9", 9)))
    for fails_for_an_odd_id in ("1 / (x.id - 1) < 9", "1 / (x.id - 1) = i.kind"):
        rows_of(digest(sql.format(f"x.id = s.id * 2 and {fails_for_an_odd_id}", 9)), LOW)


def order_locks_and_effects_stay_as_planned():
    ordered = "select s.id, i.id from sale s left join item i on i.id = s.item where shop < 9 order by s.id limit 3000"
    assert rows_of(ordered, LOW) == rows_of(ordered, NO_LOOPS)
    joined = "select s.id from sale s join item i on i.id = s.item where shop < 5"
    for sql, settings in ((joined + " for share of s", LOW), (joined + " and i.kind + s.shop + random() >= 0", LOW +
                                                              "; set local enable_hashjoin = off"),
                          (joined, "set transaction isolation level serializable; " + LOW)):
        assert not any(HASHED in n or SWAPPED in n for n in plan_of(sql, settings)), sql
    counted = ("create sequence n; select count(*) from span a join span b on a.since <= b.id and a.till >= b.id and "
               "nextval('n') > 0 "
               "where a.id < 300 and b.id < 300; select currval('n')")
    assert rows_of(counted, LOW) == rows_of(counted)


def kept_rows_are_hashed_or_sorted():
    both = ("with a as materialized (select * from span where id > 300), b as materialized (select * from span where "
            "id > 250) ")
    for join in ("join", "left join"):
        changes(HASHED, both + f"select a.id, b.name from a {join} b on a.since = b.since and a.name = b.name and "
                f"a.till = b.till and a.id <= b.id", LOW)
    changes(SORTED, "select a.id, b.id from span a join span b on a.name = b.name", "set local enable_hashjoin = off; "
            "set local enable_mergejoin = off")


def ranges_are_joined_by_sorting():
    for sql, on in (("select i.id, name from item i left join span s on {}", "i.id >= since and i.id < till"),
                    ("select i.id, name from span s left join item i on {}", "i.id + 0::bigint between since and till"),
                    ("select a.id, b.id from span a join span b on {}", "a.since <= b.till and b.since <= a.till"),
                    ("select a.id, b.id from span a join span b on {}", "a.name > b.name and a.name < b.name || '5'"),
                    ("select a.id from span a where not exists (select from span b where {})",
                     "b.till > a.since + 3000"),
                    ("select a.id from span a where exists (select from span b where {})",
                     "b.since / 2.0 between a.till and a.till + 0.4"),
                    ("select a.id, b.id from span a left join span b on {}", "a.id <> 700 and b.since between 9000 / "
                     "(a.id - 700) and 9000 / (a.id - 700) + 1")):
        for settings in ("", FILES):
            nodes = changes(SORTED, sql.format(on), settings, sql.format(f"coalesce({on}, false)"), "")
        loop = next(n for n in nodes if SORTED in n)
        pairs = loop["Plans"][0]["Actual Rows"] * loop["Plans"][1]["Actual Rows"]
        assert "9000" in on or loop["Rows Removed by Join Filter"] < pairs / 2, loop
    update = "with u as (update item i set kind = -1 from span where {} returning i.id) select count(*), sum(id) from u"
    on = "i.id + 0 between since and since + 1"
    assert rows_of(update.format(on)) == rows_of(update.format(f"coalesce({on}, false)"))


def the_sides_of_a_hash_join_swap():
    # The first side is taken for a million rows, and has 300.
    few = ("(select nullif(g * 3, 30) as k, 'a long name ' || g as name from generate_series(1, 1000000) g limit "
           "(select 300)) f")
    on = "f.k = s.item and s.shop <> f.k % 7"
    for sql in (f"select k, name, note from {few} join sale s on {on}", f"select k, name, note from {few} left join "
                f"sale s on {on}",
                f"select k, name, note from {few} right join sale s on {on}", f"select k, name, note from {few} full "
                f"join sale s on {on}",
                f"select k, name, note from {few} join sale s on f.k is not distinct from s.item",
                f"select k, name from {few} where exists (select from sale s where {on})",
                f"select k, name from {few} where not exists (select from sale s where {on})",
                f"select id, note from sale s where exists (select from {few} where {on})",
                f"select id, note from sale s where not exists (select from {few} where {on})"):
        by_sorting = f"{NO_LOOPS}; set local enable_hashjoin = off"
        plain = f"{NO_LOOPS}; set local enable_mergejoin = off"
        for settings in (plain, f"{plain}; {FILES}; {PARALLEL}"):
            changes(SWAPPED, sql, settings, reference_settings=by_sorting)
    again = (f"select n, (select count(*) from {few.replace('300', 'n')} join sale s on {on} and s.id > n) from "
             f"(values (50), (9000), (70)) v (n)")
    changes(SWAPPED, again, plain, reference_settings=by_sorting)


def not_in_beyond_work_mem_is_a_join():
    for sql in ("select id from sale where item not in (select id from sale where id % 2 = 0)",
                "select id from sale where note not in (select note from sale where shop > 3) union all select id "
                "from sale where id not in (select item from sale)"):
        assert not any("Null Aware" in n for n in plan_of(sql)), sql
        for settings in (FILES, f"{FILES}; {PARALLEL}", f"set local work_mem = '1MB'; {PARALLEL}; {HIGH}"):
            assert any("Null Aware" in n for n in plan_of(sql, settings)), sql
            assert rows_of(digest(sql), settings) == rows_of(digest(sql)), sql


def the_nearest_texts_come_from_the_index():
    c.query("create extension pg_trgm; create table place as select md5(id::text) as name from item; create index on "
            "place using gist (name gist_trgm_ops); analyze place")
    assert work_of(plan_of("select name from place order by name <-> md5('7') limit 1")) < 500


def scaled_estimates_bound_the_work():
    assert plan_of("select from sale where shop = 1", LOW)[0]["Plan Rows"] == 1
    assert plan_of("select from sale where shop = 1", HIGH)[0]["Plan Rows"] == 40000
    for sql in ("select kind, sum(amount) from sale s join item i on i.id = s.item where day < '2023-01-01' group by 1",
                "select kind, count(*) from sale s, item i, span p where i.id = s.item and p.since = i.id and p.id < "
                "900 and shop < 30 group by 1",
                "select a.shop, count(*) from sale a join sale b on a.item = b.item and a.day < b.day where a.shop < "
                "10 and b.shop < 20 group by 1",
                "select id from item i where kind < 8 and not exists (select from sale where item = i.id and amount > "
                "200)",
                "with t as (select item, extract(year from day) as year, sum(amount) as total from sale group by 1, 2) "
                "select a.item from t a, t b, t c where a.item = b.item and b.item = c.item and a.year = 2020 and "
                "b.year = 2021 and c.year = 2022 "
                "and a.total + b.total > c.total and a.total < b.total"):
        rows, work = rows_of(digest(sql)), work_of(plan_of(sql))
        for settings in (LOW, HIGH):
            assert rows_of(digest(sql), settings) == rows, sql
            assert work_of(plan_of(sql, settings)) <= 5 * work, \
                f"{sql}: {work_of(plan_of(sql, settings))} for {work} with {settings}"


def unique_keys_bound_the_estimates():
    chain = "select from sale s, item a, item b, event e where a.id = s.item and b.id = s.shop and e.id = a.kind"
    grouped = "select from sale s join (select item from sale group by 1) t on t.item = s.shop"
    for sql in (chain, grouped):
        assert plan_of(sql, HIGH)[0]["Plan Rows"] <= 40000, sql
    each = "select (select sum(amount) from sale where item = i.id) from item i where code = 'c7'"
    assert work_of(plan_of(each, HIGH)) <= 2 * work_of(plan_of(each))


def filters_come_before_joins_that_multiply_rows():
    for tables in itertools.permutations(("sale a", "sale b", "event e")):
        sql = (f"select a.id, b.id from span p, {', '.join(tables)} where a.item = p.since and b.item = a.shop and "
               "e.id = a.id and e.id % 50 = 1 and p.id > 5")
        most = max(n["Actual Rows"] * n["Actual Loops"] for n in plan_of(sql, LOW))
        assert most <= 40000, f"{sql}: {most}"
    assert rows_of(digest(sql), LOW) == rows_of(digest(sql)), sql


def a_subquery_waits_for_a_join_that_filters():
    sql = ("select s.id from sale s join item i on i.code = 'c7' and i.id = s.item + 0 where amount >= "
           "(select min(amount) from sale where id = s.id)")
    assert max(n["Actual Loops"] for n in plan_of(sql, HIGH)) < 50


def a_fallback_takes_the_filters_of_joins_above():
    c.query("create table wide as select g as id, g % 4000 as item, g % 1000 as shop from "
            "generate_series(1, 110000) g; create index on wide (item); analyze wide")
    sql = ("select w.id from item i join wide w on w.item = i.id where kind < 9 and "
           "w.shop in (select since from span where id < {} offset 0)")
    nodes = changes(HASHED, sql.format(30), LOW)
    assert next(n["Actual Rows"] for n in nodes if n.get("Parent Relationship") == "Fallback") < 10000, nodes
    again = f"select k, (select sum(id) from ({sql.format('k')}) x) from (values (20), (60), (5)) v (k)"
    for query in (sql.format(30), again):
        for settings in (LOW, f"{LOW}; {FILES}", f"{LOW}; {PARALLEL}"):
            assert rows_of(digest(query), settings) == rows_of(digest(query), NO_LOOPS), query


def repeated_scans_are_hashed_by_expressions():
    sql = ("with m as materialized (select * from span) "
           "select (select sum(id) from {} p where {}) from item where id < 200")
    for on in ("p.since + 1 = item.id", "nullif(item.id, 13) * 2 = p.till", "'c' || p.since::text = lower(code)",
               "p.since / 2.0 = item.id::numeric(8, 2)", "coalesce(p.since, 7) = item.id and p.id % 2 = kind % 2"):
        for table in ("span", "m"):
            query = sql.format(table, on)
            assert work_of(plan_of(query)) < 40000, query
            for settings in ("", FILES, PARALLEL):
                assert rows_of(query, settings) == rows_of(sql.format(table, f"coalesce({on}, false)")), query
    guarded = "p.id % 100 <> 0 and 100 / (p.id % 100) = item.id"
    assert rows_of(sql.format("span", guarded)) == rows_of(sql.format("span", f"coalesce({guarded}, false)"))


def a_merge_of_partitions_starts_over_for_each_outer_row():
    sql = "select g, array(select id from parts where id > g order by id limit 3) from generate_series(0, 4000, 2000) g"
    assert any(n["Node Type"] == "Merge Append" and n["Actual Loops"] == 3 for n in plan_of(sql))
    assert [row[1] for row in rows_of(sql)] == [b"{1,2,3}", b"{2001,2002,2003}", b"{4001,4002,4003}"]


def many_rows_of_whole_partitions_are_not_sorted():
    sql = "select id, sum(amount) over (partition by id % 4000), note from sale"
    plan = str(rows_of(f"explain {sql}", LOW))
    assert "HashWindowAgg" in plan and "Sort" not in plan, plan
    assert sorted(rows_of(sql, f"{LOW}; {FILES}")) == sorted(rows_of(sql, "set local enable_hashagg = off"))


def series_are_estimated_by_their_arguments():
    for arguments in ("1, 70", "70, 1, -7", "0.5, 9.5, 0.25", "5, 1", "now() - interval '2 days', now(), '1 hour'",
                      "timestamp '2020-01-01', '2020-01-31', '6 hours'",
                      "current_date - 7, current_date + interval '12 hours', '1 day'"):
        (scan,) = plan_of(f"select * from generate_series({arguments})")
        assert scan["Plan Rows"] == max(1, scan["Actual Rows"]), arguments
    for arguments in ("1, 5, 0", "1, 'infinity'::numeric", "1, (select 5)"):
        assert b"rows=1000 " in rows_of(f"explain select * from generate_series({arguments})")[0][0], arguments


def narrow_ranges_are_looked_up():
    c.query("""create table tick as
                 select timestamptz '2020-01-01' + i * interval '20 min' as at, date '1970-01-01' + i as day,
                        (i / 4.0)::numeric(9, 2) as n from generate_series(1, 20000) i;
               insert into tick values ('infinity', '9999-12-31', 9999999), (null, null, null);
               create index on tick (at); create index on tick (day); create index on tick (n); analyze tick""")
    hours = "generate_series(timestamptz '2020-03-01', '2020-03-11', '1 hour') d"
    days = "(select date '1990-01-01' + i from generate_series(1, 240) i offset 0) s (d)"
    numbers = "generate_series(1.0, 240.0) d"
    sql = "select d, sum(n) from {} left join tick on {} group by d order by d"
    for series, on in ((hours, "at >= d and at < d + interval '1 hour'"),
                       (hours, "d >= at and d - interval '1 hour' < at"),
                       (hours, "at between d - interval '10 min' and interval '1 hour' + d - interval '11 min'"),
                       (days, "day >= d and day < d + 3"), (numbers, "n >= d and n < d + 0.75")):
        (scan,) = (n for n in plan_of(sql.format(series, on)) if n.get("Relation Name") == "tick")
        assert scan["Plan Rows"] == scan["Actual Rows"] == 3, (on, scan)
        assert rows_of(sql.format(series, on)) == rows_of(sql.format(series, on), "set local enable_indexscan = off")
    months = "generate_series(timestamptz '2020-01-01', '2020-09-01', '1 month') d"
    assert "Index Scan" not in str(plan_of(sql.format(months, "at >= d and at < d + interval '3 months'")))
    steps = "(select d, d + $1 as till from generate_series(timestamptz '2020-03-01', $2, $1) d limit 500) s"
    c.query("prepare steps (interval, timestamptz) as " + sql.format(steps, "at >= d and at < till"))
    for _ in range(8):
        assert work_of(plan_of("execute steps ('1 hour', '2020-03-11')")) < 15000
    for width, rows in (("'5 days'", 3), ("'-1 hour'", 0), ("null", 0)):
        assert len(rows_of(f"execute steps ({width}, '2020-03-11')")) == rows, width


with server.Server(sys.argv[1]) as s:
    c = s.connect()
    c.query(SCHEMA)
    tap.run(expressions_are_estimated_by_a_sample, estimates_pass_through_with_queries_and_unions,
            first_rows_take_the_right_index,
            subqueries_become_joins, cheap_subqueries_remember_values_that_repeat,
            look_ups_become_a_hash_join, large_look_ups_become_a_hash_join,
            look_ups_stay_if_the_hash_join_would_have_a_weak_key, an_exists_that_runs_often_becomes_hashed,
            order_locks_and_effects_stay_as_planned,
            kept_rows_are_hashed_or_sorted, ranges_are_joined_by_sorting, the_sides_of_a_hash_join_swap,
            not_in_beyond_work_mem_is_a_join, the_nearest_texts_come_from_the_index, scaled_estimates_bound_the_work,
            unique_keys_bound_the_estimates, filters_come_before_joins_that_multiply_rows,
            a_subquery_waits_for_a_join_that_filters, a_fallback_takes_the_filters_of_joins_above,
            repeated_scans_are_hashed_by_expressions, many_rows_of_whole_partitions_are_not_sorted,
            a_merge_of_partitions_starts_over_for_each_outer_row, series_are_estimated_by_their_arguments,
            narrow_ranges_are_looked_up)
