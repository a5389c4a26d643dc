"""Scans by distance on one server: vector indexes, points and trigrams."""
import re
import subprocess
import sys

import tap
from answers import cells, fails, one
from nearest import assert_sound, fill, plan, queries, recall, vector
from server import Server

AIM = 0.95


def table(name, count, dimensions=12):
    c.query(f"create table {name} (id int, v vector({dimensions})); {fill(1, count, name, dimensions=dimensions)};"
            f"create index {name}_near on {name} using hnsw (v vector_l2_ops)")


def pages_read(sql):
    return int(re.search(r"hit=(\d+)", str(cells(c, f"explain (analyze, buffers) {sql}")))[1])


def same(sql, key):
    """With the index, and without."""
    assert "Order By" in plan(c, sql.format(key)), plan(c, sql.format(key))
    assert cells(c, sql.format(key)) == cells(c, sql.format(f"({key}) + 0")), (sql, key)


def every_operator_class_finds_the_nearest():
    operators = {"l2": "<->", "ip": "<#>", "cosine": "<=>", "l1": "<+>", "hamming": "<~>", "jaccard": "<%>"}
    classes = cells(c, "select amname, opcname from pg_opclass join pg_am a on a.oid = opcmethod "
                       "where amname in ('hnsw', 'ivfflat')")
    assert len(classes) == 21
    c.query(f"create table kinds (id int, v vector(40)); {fill(1, 1500, 'kinds', dimensions=40)}")
    for method, name in classes:
        kind, metric, _ = name.split("_")
        cast = "binary_quantize({})::bit(40)" if kind == "bit" else f"{{}}::{kind}(40)"
        c.query(f"create index kind on kinds using {method} (({cast.format('v')}) {name})")
        distance = f"{cast.format('v')} {operators[metric]} {{}}"
        assert recall(c, queries(c, 6, cast, dimensions=40), "kinds", distance) >= AIM, name
        c.query("drop index kind")


def the_greatest_products_are_found_among_vectors_of_uneven_length():
    c.query("select setseed(0); create table uneven as select id, (select array_agg(random_normal(0 * d, size))"
            " from generate_series(1, 32) d)::vector(32) as v"
            " from (select id, exp(random_normal()) as size from generate_series(1, 20000) id) sizes;"
            "create index on uneven using hnsw (v vector_ip_ops)")
    assert recall(c, queries(c, 20, dimensions=32), "uneven", "v <#> {}") >= AIM


def long_and_hashed_vectors_are_found():
    c.query("create table wide (id int, v vector(4096), s sparsevec(1000000));"
            "create index on wide using hnsw (v vector_cosine_ops); "
            "create index on wide using hnsw (s sparsevec_ip_ops);"
            "insert into wide select id, v || (select array_fill(0, '{4084}')::vector), "
            "format('{%s:1,%s:2,%s:%s}/1000000',"
            " 1 + id % 7, 5000 + id % 31, 900000 + id % 3, id / 100.0)::sparsevec from t where id <= 300")
    assert recall(c, ["(select v from wide where id = 5)"], "wide", "v <=> {}") >= AIM
    assert recall(c, ["'{3:1,5007:1,900001:1}/1000000'"], "wide", "s <#> {}") >= AIM


def an_index_on_an_empty_table_follows_the_data():
    table("moving", 0)
    c.query(fill(1, 8000, "moving", shift="i / 1000.0"))
    for shift in 1, 7:
        assert recall(c, queries(c, shift=shift), "moving") >= AIM
    search = f"select id from moving order by v <-> {Q[0]} limit 10"
    assert pages_read(search) < 600
    c.query("delete from moving where id < 7000; begin;" + fill(1, 1000, "moving") + "; rollback")
    assert recall(c, Q, "moving") >= AIM
    c.query("checkpoint")
    c.query("vacuum moving")
    assert pages_read(search) < 1000


def filters_neither_shorten_nor_spoil_the_answer():
    for condition in "id % 2 = 0", "id % 100 = 0", "id % 2000 = 0", "id < 4", "(v::real[])[1] > 0.95":
        assert recall(c, Q, f"t where {condition}") >= AIM, condition
    c.query("create role reader; grant select on t to reader; alter table t enable row level security;"
            "create policy few on t using (id % 50 = 0); set role reader")
    try:
        assert recall(c, Q) >= AIM and recall(c, Q, "t where md5(id::text) < '8'") >= AIM
    finally:
        c.query("reset role")


def rows_that_are_found_late_are_not_lost():
    c.query("create table other as select id from t; alter table other add primary key (id); analyze other;"
            "set hnsw.ef_search = 1; set enable_hashjoin = off; set enable_mergejoin = off")
    try:
        for value in Q:
            few = ",".join(row[0] for row in cells(c, f"select id from t order by l2_distance(v, {value}) limit 9"))
            assert recall(c, [value], f"t left join other using (id) where coalesce(other.id, 0) in ({few})") == 1
            assert len(cells(c, f"select rank() over (order by v <-> {value}) from t left join other using (id) "
                                f"where coalesce(other.id, 0) in ({few}) order by v <-> {value} limit 9")) == 9
        assert recall(c, Q[:1], tail="limit (select 100000)") == 1
        assert recall(c, Q[:1], tail="limit (select null::int)") == 1
        same("select {}, count(*) from t group by 1 order by 1 limit (select 500)", f"v <-> {Q[0]}")
        assert recall(c, Q) < AIM
        c.query("set hnsw.ef_search = 1000")
        assert recall(c, Q) == 1
    finally:
        c.query("reset hnsw.ef_search; reset enable_hashjoin; reset enable_mergejoin")


def the_usual_shapes_of_queries_use_the_index():
    key = f"v <-> {Q[0]}"
    c.query("set hnsw.ef_search = 400")
    same("select * from t order by {}, id limit 5 offset 20", key)
    same("select id from t order by {} fetch first 3 rows with ties", f"{Q[0]} <-> v")
    same("select id from t order by {} limit 3 for update skip locked", key)
    same("select id, rank() over (order by {0}) from t order by {0} limit 20", key)
    same("select id from t where id <> 7 order by {} limit 5", "v <-> (select v from t where id = 7)")
    same("select a.id, b.id from t a, lateral (select id from t order by {} limit 2) b where a.id < 9 order by 1, 2",
         "v <-> a.v")
    for condition in f"{key} < 1.2", f"2 - ({key}) > 0.8", f"{key} <= 0":
        same(f"select id from t where {condition} order by {{}} limit 50", key)
        assert pages_read(f"select id from t where {condition} order by {key} limit 50") < 1500
    c.query("reset hnsw.ef_search")
    for sql in f"select min({key}) from t", f"table t order by {key} desc limit 1", f"table t order by {key}":
        assert "Order By" not in plan(c, sql)


def the_planner_takes_an_exact_scan_for_few_rows():
    c.query("begin; set local enable_seqscan = on; create index on t (id)")
    plans = [plan(c, f"select id from t where id < {end} order by v <-> {Q[0]} limit 10") for end in (20, 5000)]
    c.query("rollback")
    assert ["Order By" in p for p in plans] == [False, True]


def special_values_come_where_a_sort_puts_them():
    c.query("create table odd (id serial, v vector(2)); create index on odd using hnsw (v vector_cosine_ops);"
            "create index on odd using ivfflat (v); create index on odd using hnsw (v vector_ip_ops);"
            "insert into odd (v) values (null), ('[0,0]'), ('[3e38,-3e38]'), ('[1e-20,0]'), ('[2,1]'), ('[-1,5]');"
            "insert into odd (v) select '[1,1]' from generate_series(1, 700)")
    for operator in "<->", "<=>", "<#>":
        for value in "'[1,2]'", "'[0,0]'", "'[3e38,1]'", "(select null::vector)":
            for count in 3, 1000:
                same(f"select v {operator} {value} from odd order by {{}} limit {count}", f"v {operator} {value}")
    fails(c, "select * from odd order by v <-> '[1]' limit 1", "22000")


def definitions_and_settings_are_checked():
    c.query("create table bad (free vector, long vector(4097), v vector(3), b varbit(3));"
            "insert into bad (free) values ('[1]'); create index on bad using ivfflat (v);"
            "create function mine(vector) returns vector immutable language plpgsql as 'begin return $1; end'")
    for definition, state in {
            "hnsw (free vector_l2_ops)": "22023", "hnsw (long vector_l2_ops)": "54000", "hnsw (v)": "42704",
            "hnsw (b bit_hamming_ops)": "0A000", "ivfflat (v vector_l1_ops)": "42704", "ivfflat (v, v)": "0A000",
            "hnsw (v halfvec_l2_ops)": "42804", "ivfflat ((free::vector(3)))": "22000",
            "ivfflat (v) with (lists = 0)": "22023", "ivfflat (v) with (m = 4)": "22023",
            "hnsw (v vector_l2_ops) with (m = 40)": "22023", "ivfflat ((mine(v)::vector(3)))": "0A000",
            "ivfflat (v) where mine(v) is null": "0A000"}.items():
        fails(c, f"create index on bad using {definition}", state)
    for sql in ("alter table bad alter v type vector", "set hnsw.ef_search = 1001",
                "set ivfflat.iterative_scan = strict_order"):
        fails(c, sql, "22023")
    c.query(f"alter table bad alter v type vector(100); insert into bad (v) select {vector(100, 1)}")


def partitions_are_merged():
    c.query("create table parts (id int, v vector(12)) partition by hash (id);"
            + "".join(f"create table part{i} partition of parts for values with (modulus 3, remainder {i});"
                      for i in range(3))
            + "create index on parts using ivfflat (v) with (lists = 5); insert into parts table t")
    assert recall(c, Q, "parts") >= AIM and recall(c, Q, "parts where id % 40 = 1", tail=", id limit 10") >= AIM
    c.query("set ivfflat.probes = 5")
    assert recall(c, ["(select v from t where id = 3)"], "parts", tail="limit 100") == 1
    c.query("reset ivfflat.probes")


def the_index_outlives_changes_of_its_table():
    table("changed", 1500)
    for sql in ("update changed set v = v + v where id % 2 = 0", "vacuum full changed", "vacuum freeze changed",
                "alter table changed add n int default 1", fill(2001, 2500, "changed"),
                "reindex index concurrently changed_near",
                "set force_parallel_mode = on; reindex index changed_near; reset force_parallel_mode",
                f"truncate changed; {fill(1, 500, 'changed')}"):
        c.query(sql)
        assert recall(c, Q[:4], "changed") >= AIM, sql
    c.query("drop index changed_near; create index on changed using ivfflat (v) where id > 300;"
            + fill(501, 900, "changed"))
    assert recall(c, Q, "changed where id > 300") >= AIM


def dumps_and_copies_of_a_database_have_the_index():
    c.query("create database original")
    with_index = server.connect(database="original")
    with_index.query(f"create extension vector; create table t (id int, v vector(12)); {fill(1, 900)};"
                     "create index on t using hnsw (v vector_l2_ops) with (m = 8); delete from t where id < 99")
    with_index.close()
    c.query("create database copied template original")
    c.query("create database restored")
    login = ["-h", server.host, "-p", str(server.port), "-U", "postgres"]
    dump = subprocess.check_output(["pg_dump", *login, "original"], text=True)
    assert "USING hnsw (v public.vector_l2_ops) WITH (m='8')" in dump and "ACCESS METHOD" not in dump
    subprocess.check_output(["psql", "-X", "-vON_ERROR_STOP=1", *login, "restored"], input=dump, text=True)
    for name in "copied", "restored":
        assert recall(server.connect(database=name), Q) >= AIM
    assert one(server.connect(database="restored"),
               "drop extension vector cascade; select count(*) from pg_am where amname = 'hnsw'") == "0"


def points_and_texts_come_in_exact_order():
    c.query("create extension pg_trgm; create table place as select id, left(md5(id::text), 6) || ' ' || id as name,"
            " point(200 * sin(id), 2 * sin(id * id)) as spot from t;"
            "insert into place select -i, '', '(1,1)' from generate_series(1, 100) i;"
            "insert into place values (-200, null, null), (-201, 'x', '(NaN,1)'), "
            "(-202, 'y', '(-Infinity,0)'), (-203, 'z', '(1e300,0)');"
            "create index on place using gist (name gist_trgm_ops, spot)")
    keys = [f"spot <-> point '{p}'" for p in ("(0,0)", "(1,1)", "(-150,2)", "(1e9,-1e9)", "(NaN,0)")]
    for key in *keys, "name <-> 'c4ca42 1'", "'123' <<-> name", "name <->>> '77'", "name <-> ''":
        same("select id from place order by {}, id limit 7", key)
        same("select id from place where id % 500 = 0 or id < -199 order by {}, id limit 15", key)
    assert pages_read(f"select id from place order by {keys[2]} limit 5") < 400


def the_verifier_agrees():
    server.stop()
    assert_sound(server)


with Server(sys.argv[1], "--set", "enable_seqscan=off", "--set", "autovacuum=off") as server:
    c = server.connect()
    c.query("create extension vector")
    table("t", 6000)
    c.query("analyze t")
    Q = queries(c)
    tap.run(every_operator_class_finds_the_nearest, long_and_hashed_vectors_are_found,
            the_greatest_products_are_found_among_vectors_of_uneven_length,
            an_index_on_an_empty_table_follows_the_data, filters_neither_shorten_nor_spoil_the_answer,
            rows_that_are_found_late_are_not_lost, the_usual_shapes_of_queries_use_the_index,
            the_planner_takes_an_exact_scan_for_few_rows, special_values_come_where_a_sort_puts_them,
            definitions_and_settings_are_checked, partitions_are_merged, the_index_outlives_changes_of_its_table,
            dumps_and_copies_of_a_database_have_the_index, points_and_texts_come_in_exact_order, the_verifier_agrees)
