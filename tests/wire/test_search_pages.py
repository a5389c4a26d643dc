"""Pages of vector searches that miss many rows: each form gives every row once, on one table, partitions and shards."""
import sys

import tap
from answers import cells
from nearest import fill, queries
from shards import Shards

ROWS, PAGE = 3000, 7
SCHEMA = f"""
create extension vector;
create table whole (id int primary key, v vector(12)); {fill(1, ROWS, 'whole')};
create table parts (like whole) partition by hash (id);
create table part0 partition of parts for values with (modulus 2, remainder 0);
create table part1 partition of parts for values with (modulus 2, remainder 1);
create table spread (id int primary key, v vector(12), shop int default 1) with (distributed_by = 'id', shards = 6);
create table pinned (id int, v vector(12), shop int default 1) with (distributed_by = 'shop', shards = 6);
create table near (id int primary key); create table far (id int primary key) with (distributed_by = 'id', shards = 6);
insert into near select id from whole; insert into far table near; create sequence calls;
""" + "".join(f"insert into {table} (id, v) table whole;" for table in ("parts", "spread", "pinned")) + "".join(
    f"create index on {table} using hnsw (v vector_cosine_ops);" for table in ("whole", "parts", "spread", "pinned"))

SOURCES = {"whole": "true", "parts": "true", "whole join near using (id)": "true", "spread": "true",
           "spread join far using (id)": "true", "pinned": "shop = 1",
           "pinned join (select 1 as shop) given using (shop)": "shop = 1"}
LIMIT = "limit {count} offset {offset}"
# Each gives id and distance. The first page leaves out its OFFSET, as applications do.
PLAIN = {"plain": "select id, {d} from {rows} order by 2 " + LIMIT}
APPROXIMATE = PLAIN | {
    "a second key": "select id, {d} from {rows} order by 2, id " + LIMIT,
    "a similarity": "select id, {d} from {rows} order by 1 - {d} desc " + LIMIT,
    "a subquery": "select * from (select id, {d} as d from {rows}) s order by d " + LIMIT,
    "a call in the coordinator": "select id, {d}, nextval('calls') from {rows} order by 2 " + LIMIT,
}
RANKS = {
    "a rank": "select id, {d}, rank() over (order by {d}) from {rows} order by 2 " + LIMIT,
    "by the rank": "select id, {d}, row_number() over (order by {d}) from {rows} order by 3 " + LIMIT,
    "a rank by two keys": "select id, {d}, dense_rank() over (order by {d}, id) from {rows} order by 2, id " + LIMIT,
    "a rank above a project": "select id, d, rank() over (order by d) from (select id, {d} as d from {rows}) s "
                              "order by d " + LIMIT,
}
OTHERS = RANKS | {
    "bounds on a rank": "select * from (select id, {d}, row_number() over (order by {d}) n from {rows}) s "
                        "where n > {offset} and n <= {offset} + {count}",
    "another window": "select id, {d}, lag(id) over (order by {d}) from {rows} order by 2 " + LIMIT,
    "ties": "select id, {d} from {rows} order by 2 offset {offset} fetch first {count} rows with ties",
    "locks": "select id, {d} from {rows} order by 2 " + LIMIT + " for share",
    "distinct": "select distinct id, {d} from {rows} order by 2 " + LIMIT,
    "distinct on": "select distinct on (2) id, {d} from {rows} order by 2 " + LIMIT,
    "a correlated subquery": "select id, {d}, (select count(*) from near n where n.id = s.id + 1) "
                             "from (select id, v from {rows}) s order by 2 " + LIMIT,
}


def page(form, source, condition, key, offset, count=PAGE):
    sql = form.format(d=key, rows=f"{source} where {SOURCES[source]} and {condition}", count=count, offset=offset)
    return [(row[0], float(row[1])) for row in cells(c, sql.replace(" offset 0", ""))]


def is_sound(form, source, condition, key, total, count=PAGE):
    """Are the pages full and sorted, with `total` different rows?"""
    pages = [page(form, source, condition, key, offset, count) for offset in range(0, total, count)]
    found = [row for one in pages for row in one]
    return len(found) == len(dict(found)) == total and all(one == sorted(one, key=lambda r: r[1]) for one in pages)


def assert_sound(forms, condition, total, keys, count=PAGE):
    failed = [(name, source) for name, form in forms.items() for source in SOURCES
              if not all(is_sound(form, source, condition, key, total, count) for key in keys)]
    assert not failed, failed


def the_first_pages_have_each_row_once():
    assert_sound(APPROXIMATE | OTHERS, "true", 3 * PAGE, KEYS[:3])
    assert_sound(PLAIN, "true", 10 * PAGE, KEYS)


def pages_up_to_the_last_have_each_row_once():
    assert_sound(APPROXIMATE | OTHERS, "id % 60 = 0", ROWS // 60, KEYS[:1])
    assert_sound(PLAIN, "id % 20 = 0", ROWS // 20, KEYS[:4], count=25)


def far_pages_keep_the_plan_of_the_first():
    c.query("reset enable_seqscan")
    assert_sound(PLAIN | {"by the rank": RANKS["by the rank"]}, "true", ROWS, KEYS[:1], count=150)
    c.query("set enable_seqscan = off")


def workers_change_nothing():
    c.query("set parallel_setup_cost = 0; set parallel_tuple_cost = 0; set min_parallel_table_scan_size = 0")
    assert_sound(PLAIN, "id % 60 = 0", ROWS // 60, KEYS[:1])
    c.query("reset parallel_setup_cost; reset parallel_tuple_cost; reset min_parallel_table_scan_size")


def exact_among(forms, sources):
    return [(name, source) for name, form in forms.items() for source in sources
            if all(page(form, source, "true", key, 0, 30) == page(form, source, "true", f"({key} + 0)", 0, 30)
                   for key in KEYS)]


def the_usual_forms_stay_approximate():
    exact = exact_among(APPROXIMATE, SOURCES) + exact_among(RANKS, [s for s in SOURCES if not s.startswith("spread")])
    assert not exact, exact


def ranks_go_on_from_page_to_page():
    for form in RANKS.values():
        for count, offset in (7, 0), (7, 7), (1, 31), (32, 32), (5, 2100), (0, 3), ("null", 2990), (20, 2990):
            sql = form.format(d=KEYS[0], rows="parts join near using (id)", count=count, offset=offset)
            end = ROWS if count == "null" else min(ROWS, offset + count)
            assert [int(row[2]) for row in cells(c, sql)] == list(range(offset + 1, end + 1)), sql


with Shards(sys.argv[1], "--set", "autovacuum=off") as server:
    c = server.connect()
    c.query(f"{SCHEMA}; analyze; set hnsw.ef_search = 1; set enable_seqscan = off")
    KEYS = [f"(v <=> {value})" for value in queries(c)]
    tap.run(the_first_pages_have_each_row_once, pages_up_to_the_last_have_each_row_once,
            far_pages_keep_the_plan_of_the_first, workers_change_nothing, the_usual_forms_stay_approximate,
            ranks_go_on_from_page_to_page)
