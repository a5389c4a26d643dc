"""A LIMIT costs about what the better of its two plans does, whatever the estimates say (src/exec/switch/README.md).

    tests/wire/test_limit_switch.py PROGRAM
"""
import json
import sys

import server
import tap
from pgwire import PgError

# The rows of kind 'old' are the first 300 by id, and those of kind 'new' the last 300. Kind 'split' has 3 at each end.
SCHEMA = """
set max_parallel_workers_per_gather = 0;
create table post (id int primary key, author int, day int, kind text, score int, body text);
insert into post select i, 1 + i / 60, i / 500, case when i <= 3 or i > 59997 then 'split' when i <= 300 then 'old'
  when i > 59700 then 'new' else 'usual' end, i % 97, 'post ' || i from generate_series(1, 60000) i;
create index on post (author); create index on post (kind); create index on post (day);
create table author (id int primary key, joined int); insert into author select i, i from generate_series(1, 1001) i;
create table label (tag int, post int, primary key (tag, post));
insert into label select 1 + i % 50, i from generate_series(1, 10000) i;
insert into label select 0, i * 2 from generate_series(1, 2000) i;
create table ranged (like post including indexes) partition by range (id);
create table ranged_0 partition of ranged for values from (0) to (30000);
create table ranged_1 partition of ranged for values from (30000) to (70000);
create table hashed (like post including indexes) partition by hash (id);
create table hashed_0 partition of hashed for values with (modulus 2, remainder 0);
create table hashed_1 partition of hashed for values with (modulus 2, remainder 1);
insert into ranged table post; insert into hashed table post;
create sequence numbers;
analyze"""
# With estimates that are too high, the planner expects the wanted rows among the first in any order.
HOPEFUL = "set local debug_estimate_scale = 100"
FEW_ROWS = 12000  # a fifth of the table, which costs about as much by an index as all of it by a scan
SWITCHED = "Changes to Fallback"


def rows(sql, settings=""):
    try:
        return c.query(f"begin; {settings}; {sql}")[-1].rows
    finally:
        c.query("rollback")


def ids(sql, settings=""):
    return [int(row[0]) for row in rows(sql, settings)]


def nodes_of(node):
    yield node
    for child in node.get("Plans", []):
        yield from nodes_of(child)


def run_of(sql, settings=""):
    return list(nodes_of(json.loads(rows(f"explain (analyze, format json) {sql}", settings)[0][0])[0]["Plan"]))


def fetched(nodes):
    """Rows that index scans have read."""
    return sum((n["Actual Rows"] + n.get("Rows Removed by Filter", 0)) * n["Actual Loops"]
               for n in nodes if n["Node Type"] == "Index Scan")


def switches(sql, expected, settings=HOPEFUL, most=FEW_ROWS):
    nodes = run_of(sql, settings)
    assert sum(n.get(SWITCHED, 0) for n in nodes) > 0 and fetched(nodes) < most, (sql, fetched(nodes), nodes)
    assert ids(sql, settings) == list(expected)


def an_ordered_scan_that_finds_nothing_early_switches():
    for table in "post", "ranged", "hashed":
        switches(f"select id from {table} where kind = 'old' order by id desc limit 5", range(300, 295, -1))
        switches(f"select id from {table} where kind = 'old' order by id desc limit 2 offset 100", [200, 199])
        switches(f"select max(id) from {table} where kind = 'old'", [300])


def an_ordered_join_switches():
    joined = "from post p join author a on a.id = p.author where a.joined < 3"
    switches(f"select p.id {joined} order by p.id desc limit 3", [119, 118, 117])
    switches(f"select distinct p.id {joined} order by p.id desc limit 3", [119, 118, 117])
    switches(f"select p.id, count(*) {joined} group by p.id order by p.id desc limit 3", [119, 118, 117])
    switches("select id from post where author in (select id from author where joined < 3) order by id desc limit 1",
             [119])


def rows_that_were_found_before_the_switch_come_once():
    switches("select id from post where kind = 'split' order by id limit 5", [1, 2, 3, 59998, 59999],
             "set local debug_estimate_scale = 5000")
    tied = "select id from post where kind = 'split' order by day limit 5"
    found = ids(tied, "set local debug_estimate_scale = 5000")
    assert sorted(found[:3]) == [1, 2, 3] and len(set(found)) == 5, found


def a_plan_that_is_nearly_done_is_not_given_up():
    """The fallback is estimated to read few rows and would read all. The ordered scan needs a fiftieth of the table."""
    nodes = run_of("select id from post where id % 1200 = 0 and kind >= 'a' order by id limit 1",
                   "set local enable_seqscan = off")
    assert fetched(nodes) < FEW_ROWS and not any(SWITCHED in n for n in nodes), nodes


def a_sort_of_far_more_rows_than_estimated_switches():
    switches("select id from post where kind = 'usual' order by id limit 3", [301, 302, 303],
             "set local debug_estimate_scale = 0.0001")


def an_ordered_plan_goes_first_where_the_estimate_is_a_guess():
    nodes = run_of("select id from post where score + day = day + score order by id limit 1",
                   "set local debug_estimate_scale = 0.001")
    assert [n["Node Type"] for n in nodes] == ["Limit", "Index Scan"] and fetched(nodes) < 10, nodes


def each_rescan_chooses_again():
    sql = ("select p.id from (values ('old'), ('new'), ('old'), ('usual')) v (kind), lateral "
           "(select id from post where kind = v.kind and score >= 0 order by id desc limit 1) p")
    switches(sql, [300, 59997, 300, 59700], "set local enable_memoize = off")


def side_effects_happen_once():
    c.query("select setval('numbers', 100)")
    sql = "select nextval('numbers') from post where kind = 'split' order by id limit 5"
    assert ids(sql, "set local debug_estimate_scale = 5000") == [101, 102, 103, 104, 105]
    assert any(SWITCHED in n for n in run_of(sql, "set local debug_estimate_scale = 5000"))
    volatile = "select id from post where kind = 'old' and nextval('numbers') > 0 order by id desc limit 1"
    assert not any(SWITCHED in n for n in run_of(volatile, HOPEFUL))


def only_the_returned_rows_are_locked():
    take = "select id from post where kind = 'split' order by id limit 4 for update skip locked"
    assert any(SWITCHED in n for n in run_of(take, "set local debug_estimate_scale = 5000"))
    other = node.connect()
    c.query("begin; set local debug_estimate_scale = 5000")
    assert [int(row[0]) for row in c.query(take)[-1].rows] == [1, 2, 3, 59998]
    free = other.query(f"set debug_estimate_scale = 5000; {take}")[-1].rows
    c.query("rollback")
    assert [int(row[0]) for row in free] == [59999, 60000]


def an_error_that_one_plan_avoids_is_not_raised():
    """The fallback scans from the first row, for which the condition fails. The ordered scan ends before it."""
    settings = "set local debug_threshold_divisor = 100"
    sql = "select id from post where 50000 / (id - 1) > {} order by id desc limit {}"
    assert ids(sql.format(0, 2), settings) == [50001, 50000]
    try:
        rows(sql.format(20000, 5), settings)
        raise AssertionError("both plans meet the row")
    except PgError as error:
        assert error.sqlstate == "22012"
    c.query(f"begin; {settings}; declare k cursor for {sql.format(20000, 5)}")
    assert c.query("fetch 1 from k")[-1].rows == [[b"3"]]
    c.query("rollback")


def a_cancel_ends_both_plans():
    try:
        rows("select id from post where (select count(*) from generate_series(1, id + 99999)) = 0 order by id limit 1",
             "set local statement_timeout = 100")
        raise AssertionError("it was not cancelled")
    except PgError as error:
        assert error.sqlstate == "57014"


def a_cached_executor_starts_afresh():
    c.query("prepare page(text) as select id from post where kind = $1 order by id desc limit 1;"
            "set plan_cache_mode = force_generic_plan")
    assert [ids(f"execute page('{kind}')") for kind in ["old", "new", "none", "old"]] == [[300], [59997], [], [300]]
    c.query("reset plan_cache_mode")


def an_equal_column_gives_the_order():
    for source in ("post p join label l on l.post = p.id where l.tag = 0",
                   "post p, label m, label l where l.post = m.post and m.post = p.id and l.tag = 0 and m.tag = 0",
                   "post p where exists (select from label l where l.post = p.id and l.tag = 0)",
                   "post p where p.id in (select post from label where tag = 0)"):
        sql = f"select p.id, p.body from {source} order by p.id desc limit 3"
        nodes = run_of(sql)
        assert fetched(nodes) < 50 and not any(n["Node Type"] in ("Sort", "Seq Scan") for n in nodes), (sql, nodes)
        assert ids(sql) == [4000, 3998, 3996]
        later_page = f"select p.id from {source} and 1000 > p.id and p.id >= 996::bigint - 2 order by p.id desc limit 9"
        assert ids(later_page) == [998, 996, 994]
        later_page = f"select p.id from {source} and p.id > 3000 order by p.id limit 3"
        assert fetched(run_of(later_page)) < 50 and ids(later_page) == [3002, 3004, 3006]
    outer = "select l.post from post p left join label l on l.post = p.id and l.tag = 0 order by l.post desc limit 2"
    assert rows(outer) == [[None], [None]]


def a_table_without_an_index_for_the_order_is_sorted_before_its_joins():
    latest = "lateral (select max(id) as id from post where author = a.id) p"
    for join, settings in ("left join", ""), ("join", ""), ("left join", "set local work_mem = '64kB'"):
        sql = f"select p.id from author a {join} {latest} on p.id > 0 order by a.joined desc limit 3 offset 1"
        nodes = run_of(sql, settings)
        assert max(n["Actual Loops"] for n in nodes) < 50, (sql, nodes)
        assert ids(sql, settings) == [59999, 59939, 59879]
    few_pass = f"select a.id from author a left join {latest} on true where p.id < 150 order by a.joined desc limit 3"
    assert ids(few_pass) == [2, 1]
    fails_for_one = f"select a.id from author a join {latest} on p.id > 59 order by 100 / (a.joined - 1) desc limit 1"
    assert ids(fails_for_one) == [2]


def a_sorted_table_whose_rows_find_few_partners_has_a_way_out():
    c.query("""create table sale as select i id, i * 7 % 20011 total from generate_series(1, 20000) i;
        create table line as select i / 4 sale, 1 + (i = 40)::int * 100 amount from generate_series(4, 80003) i;
        create index on line (sale); analyze sale, line""")
    large = "id in (select sale from line group by sale having sum(amount) > 100)"
    for scale in 1, 0.01, 100:
        for condition in large, f"id % 2 = 0 and {large}":
            sql = f"select id from sale where {condition} order by total desc limit 5"
            settings = f"set local debug_estimate_scale = {scale}"
            nodes = run_of(sql, settings)
            assert max(n["Actual Loops"] for n in nodes) < 3000 and ids(sql, settings) == [10], (sql, scale, nodes)


def nulls_in_an_equal_column_do_not_hide_the_maximum():
    c.query("""create table mention (n int, post int) partition by list (n); create index on mention (post);
        create table mention_0 partition of mention for values in (0);
        create table mention_1 partition of mention for values in (1);
        insert into mention select i % 2, i from generate_series(1, 2000) i;
        insert into mention values (0, null); analyze mention""")
    for source in "post p join mention m on m.post = p.id", "post p where id in (select post from mention)":
        sql = f"select max(p.id) from {source}"
        assert ids(sql) == [2000] and fetched(run_of(sql)) < 500, sql


def an_order_that_a_parameter_chooses_uses_its_index():
    c.query("""prepare chosen (text) as select id from post
        order by case when $1 = 'score' then score end, case $1 when 'newest' then id end desc, id limit 2""")
    for choice, expected in [("newest", [60000, 59999]), ("score", [97, 194]), ("oldest", [1, 2])] * 2:
        sql = f"execute chosen ('{choice}')"
        reads_all = any(n["Node Type"] == "Seq Scan" and n["Actual Loops"] > 0 for n in run_of(sql))
        assert ids(sql) == expected and reads_all == (choice == "score"), (choice, run_of(sql))
    one_for_each = "select distinct on (case when true then day end) id from post order by case when true then day end"
    assert ids(f"{one_for_each}, id desc limit 2") == [499, 999]
    assert len(ids("select id from post order by case when true then day end fetch first 1 row with ties")) == 499
    collated = """select n from (values (1, 'a'), (2, 'B')) v(n, s)
        order by case when true then s else s collate "en-x-icu" end limit 1"""
    assert ids(collated) == [1]


with server.Server(sys.argv[1]) as node:
    c = node.connect()
    c.query(SCHEMA)
    tap.run(an_ordered_scan_that_finds_nothing_early_switches, an_ordered_join_switches,
            rows_that_were_found_before_the_switch_come_once, a_plan_that_is_nearly_done_is_not_given_up,
            a_sort_of_far_more_rows_than_estimated_switches, an_ordered_plan_goes_first_where_the_estimate_is_a_guess,
            each_rescan_chooses_again, side_effects_happen_once, only_the_returned_rows_are_locked,
            an_error_that_one_plan_avoids_is_not_raised, a_cancel_ends_both_plans, a_cached_executor_starts_afresh,
            an_equal_column_gives_the_order, a_table_without_an_index_for_the_order_is_sorted_before_its_joins,
            a_sorted_table_whose_rows_find_few_partners_has_a_way_out, nulls_in_an_equal_column_do_not_hide_the_maximum,
            an_order_that_a_parameter_chooses_uses_its_index)
