"""The forms of vector searches, each against the same statement without the index."""
import sys

import tap
from answers import cells, one
from nearest import assert_pages, assert_sound, fill, plan, queries
from search_forms import EXACT_FORMS, FORMS, LIKE_SEVEN, POLICY_FORMS, ROLES, SCHEMA, THRESHOLDS, TOP, D
from server import Server

ROWS = 6000
ZEROS = "array_fill(0, '{12}')::vector"
SCANS = "select pg_stat_get_xact_numscans('near'::regclass), pg_stat_get_xact_numscans('item'::regclass)"


def exact(sql):
    """With all its lists probed, an index of ivfflat is not read, whatever plan a function has kept."""
    c.query("set enable_indexscan = off; set ivfflat.probes = 32768")
    try:
        return cells(c, sql)
    finally:
        c.query("reset enable_indexscan; reset ivfflat.probes")


def same(sql):
    found, right = cells(c, sql), exact(sql)
    assert found == right, (sql, found, right)


def served(form, probes=999):
    """With a literal and with a parameter, the index gives the exact answer, and the table is not scanned."""
    form = form.format(near=0.13, far=0.4)
    c.query(f"deallocate all; prepare form(vector) as {form}")
    for value, sql in (Q[0], form.replace("$1", Q[0])), (Q[1], f"execute form({Q[1]})"):
        c.query(f"begin; set local ivfflat.probes = {probes}")
        try:
            (before,), found, (after,) = cells(c, SCANS), cells(c, sql), cells(c, SCANS)
        finally:
            c.query("rollback")
        assert before[0] != after[0] and before[1] == after[1], (form, before, after, plan(c, sql))
        assert found == exact(form.replace("$1", value)), (form, found)


def the_index_serves_each_form():
    for form in FORMS.values():
        served(form)
    for form in EXACT_FORMS.values():
        served(form, probes=1)
    assert "Seq Scan" in plan(c, f"select count(*) from item where v <=> {Q[0]} < 1")


def level_0_3_approximates_only_plain_searches():
    c.query("set compatibility_level = '0.3'")
    for name in "the nearest 10", "the third page, with a second key":
        served(FORMS[name])
    ranked = f"select id, row_number() over (order by {D}) from plain"
    for form in (f"select id from item order by 1 - {D} desc", f"select id from plain order by {LIKE_SEVEN}",
                 "select id from item, (values ($1::vector)) given(q) order by v <=> q", f"{ranked} order by {D}",
                 f"{ranked} order by 2", f"select id from (table item union all table item) u order by {D}",
                 f"select id from item where {D} < 0.2 order by {D}"):
        c.query("set enable_seqscan = off; set ivfflat.probes = 1")
        same(form.replace("$1", Q[0]) + " limit 200")
    c.query("reset compatibility_level; reset enable_seqscan")


def thresholds_pass_policies_and_see_no_hidden_row():
    hidden = one(c, "select quote_literal(v) from item where id = 10")
    for role in ROLES:
        c.query(f"set role {role}")
        try:
            for form in POLICY_FORMS.values():
                served(form)
            same(f"select id from item where 1 / round({D}::numeric, 4) > 9 {TOP}".replace("$1", hidden))
        finally:
            c.query("reset role")


def a_row_at_the_threshold_passes():
    for key in f"1 - {D}", f"(1 - {D})::real::numeric", f"1e9 - {D}", f"floor(-10 * {D})", f"{D} / (select -3)":
        edge = one(c, f"select {key} from item order by {D} + 0 offset 4 limit 1".replace("$1", Q[0]))
        for comparison in ">=", ">", "=":
            same(f"select id from item where {key} {comparison} '{edge}' order by id".replace("$1", Q[0]))


def other_conditions_set_no_ceiling():
    c.query("set enable_seqscan = off")
    for condition in (f"v <=> {Q[1]} < 0.2", "v <-> $1 < 1", f"{D} * (select -1) < -1.8", f"{D} < id / 9000.0",
                      f"{D} * 0 < 1", f"{D} < 'NaN'", f"{D} < (select null::float)", f"1 / ({D} - 0.3) < 0.6",
                      f"abs(1 - {D}) > 0.8", f"{D} < 0.1 or id = 5", f"{D} < '-Infinity'",
                      f"coalesce({D}, 0) < 0.1", f"{D}::numeric < 1e400", f"{D} < 0.1 or (select true)",
                      "(select true) or v <=> (select '')::vector < 0.1",
                      f"(select true) or {D} * (1 / (select 0)) < 1"):
        same(f"select count(*) from (select from item where {condition} order by {D} limit 300) s".replace("$1", Q[0]))
    c.query("reset enable_seqscan")


def other_orders_stay_exact():
    for key in (f"{D} + 0", f"{D} * 2", f"1 - {D} + 0 desc", f"(1 - {D}) * 1 desc", "1 - cosine_distance(v, $1) desc",
                f"1 - {D}", f"{D} - 1 desc", f"id - {D} desc", f"1 / ({D} - 0.3) desc", f"(1 - {D}) ^ 2 desc"):
        assert "Order By" not in plan(c, f"select id from item order by {key} limit 5".replace("$1", Q[0])), key
    c.query("create table pair as select null::int as k, v as q from item where id in (1, 2);"
            "create unique index on pair (k)")
    for given in f"(values ({Q[0]}::vector), ({Q[1]})) given(q)", "pair where k is null":
        assert "Order By" not in plan(c, f"select id from item, {given} order by v <=> q limit 5")


def a_radius_and_a_cursor_miss_no_row():
    c.query("create table uneven as select id, (v * array_fill(10 ^ (id % 7 - 3), '{12}')::vector)::vector(12) as v"
            " from item where id < 2500; insert into uneven values (-3, array_fill(3e38, '{12}'));"
            "set hnsw.ef_search = 1; set enable_seqscan = off")
    for metric, operator in ("l2", "<->"), ("ip", "<#>"), ("cosine", "<=>"):
        c.query(f"create index on uneven using hnsw (v vector_{metric}_ops)")
        for key in (f"v {operator} {value}" for value in Q[:3]):
            search = f"select {key} from uneven order by 1"
            right = exact(search)
            assert cells(c, f"declare c cursor for {search}; fetch all from c") == right
            radius = f"select count(*) from uneven where {key} <= {right[60][0]}"
            assert "Order By" in plan(c, radius)
            same(radius)
    for condition in THRESHOLDS:
        same(f"select id from item where {condition} order by id".format(near=0.2, far=1.5).replace("$1", Q[2]))
    c.query(f"delete from uneven where v <=> {Q[0]} < 0.5; reset hnsw.ef_search; reset enable_seqscan")
    assert exact(f"select count(*) from uneven where v <=> {Q[0]} < 0.5") == [["0"]]


def a_tiny_vector_finds_its_products():
    c.query("create table shifted as select (v + array_fill(99, '{12}')::vector)::vector(12) as v from item limit 500;"
            "create index on shifted using hnsw (v vector_ip_ops); set enable_seqscan = off")
    for element in 3e-23, 4.5e-23, 5.8e-23:
        key = f"v <#> '{[element] * 12}'"
        same(f"select count(*) from shifted where {key} <= {one(c, f'select min({key}) from shifted')}")
    c.query("reset enable_seqscan")


def a_null_limit_gives_all_rows():
    c.query("create table wide as select * from item where id < 4000; analyze wide;"
            "create index on wide using hnsw (v vector_cosine_ops); set hnsw.ef_search = 1; set enable_seqscan = off")
    for key in (f"v <=> {value}" for value in queries(c, 20)):
        search = f"select id from wide join source using (id) where {key} < 0.3 order by {key} limit (select null::int)"
        assert "Order By" in plan(c, search)
        same(search)
    c.query("reset hnsw.ef_search; reset enable_seqscan")


def nulls_and_zeros_come_first_among_similarities():
    refill = f"{fill(1, 40, 'odd')}; insert into odd values (-1, null), (-2, {ZEROS}), (-3, array_fill(3e38, '{{12}}'))"
    search = f"select id from odd order by 1 - (v <=> {Q[0]}) desc, id limit 8"
    c.query("create database original")
    d = server.connect(database="original")
    d.query("create extension vector; create table odd (id int, v vector(12)); set enable_seqscan = off;"
            "create index on odd using hnsw (v vector_cosine_ops); set hnsw.ef_search = 1000")
    for sql in (refill, "update odd set v = null where id = 3", "delete from odd where id = -1", "checkpoint",
                "vacuum odd", "vacuum full odd", "reindex table concurrently odd", f"truncate odd; {refill}"):
        d.query(sql)
        assert "Order By" in plan(d, search)
        assert cells(d, search) == cells(d, search.replace("desc", "+ 0 desc")), sql
    right = cells(d, search)
    d.close()
    c.query("create database copied template original")
    assert cells(server.connect(database="copied"), f"set enable_seqscan = off; {search}")[:3] == right[:3]


def pages_have_each_row_once():
    c.query("create table whole as select * from item where id between 1 and 3000;"
            "create table parts (like item) partition by hash (id);"
            + "".join(f"create table part{i} partition of parts for values with (modulus 2, remainder {i});"
                      for i in range(2))
            + "insert into parts table whole; create index on whole using hnsw (v vector_cosine_ops);"
            "create index on parts using hnsw (v vector_cosine_ops); analyze whole, parts;"
            "set hnsw.ef_search = 1; set enable_seqscan = off")
    for value in Q[:3]:
        key = f"(v <=> {value})"
        for source in "whole", "parts", "whole join source using (id)":
            for order in key, f"{key}, id", f"1 - {key} desc":
                assert_pages(c, f"select id, {key} from {source} order by {order}")
        assert_pages(c, f"select id, {key}, rank() over (order by {key}) from whole order by 2")
        assert_pages(c, f"select id, {key}, rank() over (order by {key}) from whole where id % 50 = 0 order by 3")
        assert_pages(c, f"select id, {key} from whole where id % 50 = 0 order by 2")
    for key in (f"(v <=> {value})" for value in Q):
        search = f"select id, row_number() over (order by {key}) from whole where {key} < 0.35 order by 2 limit 7"
        ids, numbers = zip(*(row for offset in range(0, 70, 7) for row in cells(c, f"{search} offset {offset}")))
        assert list(map(int, numbers)) == list(range(1, len(set(ids)) + 1)), (search, ids, numbers)
    c.query("reset hnsw.ef_search; reset enable_seqscan")


def the_verifier_agrees():
    server.stop()
    assert_sound(server)


with Server(sys.argv[1], "--set", "autovacuum=off") as server:
    c = server.connect()
    c.query(f"create extension vector; create table item (id int primary key, v vector(12)); {fill(1, ROWS, 'item')};"
            f"insert into item values (-1, null), (-2, {ZEROS}); analyze item;"
            f"create index near on item using ivfflat (v vector_cosine_ops) with (lists = 1000); {SCHEMA}")
    Q = queries(c)
    tap.run(the_index_serves_each_form, level_0_3_approximates_only_plain_searches,
            thresholds_pass_policies_and_see_no_hidden_row, a_row_at_the_threshold_passes,
            other_conditions_set_no_ceiling, other_orders_stay_exact, a_radius_and_a_cursor_miss_no_row,
            a_tiny_vector_finds_its_products, a_null_limit_gives_all_rows,
            nulls_and_zeros_come_first_among_similarities, pages_have_each_row_once, the_verifier_agrees)
