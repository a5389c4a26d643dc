"""Queries that workers share give the answers, errors and figures of one thread."""
import contextlib
import json
import sys
import threading

import server
import tap
from pgwire import PgError

SCHEMA = """
create type mood as enum ('sad', 'fine');
create table t as select i, i % 7 as few, nullif(i * 7919 % 15000, 7) as many, 'a rather long text ' || i % 9000 as s,
  (i % 1000 / 8.0)::numeric(8, 3) as n, (i % 64)::float8 as f, (enum_range(null::mood))[1 + i % 2] as m
  from generate_series(1, 40000) i;
create table d as select i as id, i % 10 as kind, 'name ' || i as name from generate_series(10000, 19999) i;
create unique index on d (id);
create table parts (i int, s text) partition by range (i);
create table part0 partition of parts for values from (0) to (15000);
create table part1 partition of parts for values from (15000) to (15001);
create table empty partition of parts for values from (-5) to (0);
create table part2 partition of parts for values from (15001) to (50000);
insert into parts select i, s from t;
analyze"""
ALONE, SHARED = "set max_parallel_workers_per_gather = 0", "set parallel_setup_cost = 0"
FORCED = "set force_parallel_mode = on"
IN_ANY_ORDER = [
    "select count(*), sum(i), avg(n), min(s), max(s), sum(f), stddev(i), bool_and(few < 7) from t where i % 3 > 0",
    "select count(*), sum(i), count(distinct s) from t where i + 0 < 0",
    "select few, count(*), sum(n) filter (where i % 2 = 0), max(m) from t group by few",
    "select many, s, count(*), min(s || i), sum(n::numeric / 3) from t group by many, s",
    "select count(distinct many), count(distinct s), sum(distinct few), count(*) from t",
    "select few, count(distinct s), count(distinct many) filter (where i > 9), sum(i) from t group by few",
    "select many, count(distinct few) from t group by many",
    "select few, many, grouping(few, many), sum(i) from t group by cube (few, many)",
    "select kind, count(*), sum(n) from t join d on id = many group by kind",
    "select id, count(i) from d left join t on id = many and few = 1 group by id",
    "select count(*), count(id), count(i) from t full join d on id = many",
    "select count(*) from d where not exists (select from t where many = id and few = 3)",
    "select sum((select kind from d where id = many)) from t where i % 20 = 0",
    "select right(s, 1), count(*) from parts where i >= (select 14000) group by 1",
    "select k, (select count(distinct many) from t where few < k) from generate_series(1, 3) k",
    "select count(*), sum(a.i), max(b.s) from t a join t b on b.i = a.many and b.few = a.few",
    "select k, (select count(*) from t a join t b on b.i = a.many + k and b.few < k) from generate_series(1, 3) k",
    "select count(*), count(x.i), count(t.i) from t full join "
    "(select i, id from t right join d on id = many and few = 1) x on x.id = t.many",
    "select many, s from t where few < 3 except select many, s from t where i > 9000",
    "select few from t where i < 900 except all select few from t where i % 50 < 1 or few = 2",
    "select many from t intersect all select id from t right join d on id = i and few = 1",
    "select m::text, few from t where i < 5 intersect select m::text, few from t",
    "select count(*) from t where n > (select avg(n) from t) and s < (select max(s) from t where few = 1)",
    "select count(*) from t where case when i > 39000 then n > (select avg(n) from t) end",
    "select count(*) from t where i > 0 or i = (select i from t)",
    # Groups that have both matched and unmatched rows of the right side.
    "select id / 2, count(i), count(*), min(name), max(s) from d left join t on id = many and few = 1 group by 1",
    "select id / 2, kind, count(*), sum(n) from d left join t on id = many and few = 1 group by rollup (1, 2)",
    "select id / 2, count(distinct few), count(distinct kind) from d left join t on id = many and few < 2 group by 1",
    "select i / 2, sum(many), min(s) from t group by 1 having sum(many) % 50 = 0",
    "select i / 2, avg(n) from t group by 1 having avg(n) > 1",
]
IN_ORDER = [
    "select i, s from t where i % 100 = 3",
    "select i, name from t join d on id = many where kind = 4 and few = 2",
    "select i, many from t order by many desc limit 30 offset 5",
    "select s, i from t order by s, i desc limit 20",
    "select distinct few, m from t",
    "select few, string_agg(i::text, ',') from t where i % 50 = 0 group by few order by few",
    "select i, s from parts where i % 500 = 0",
    "select i from (select i, rank() over (partition by few order by many desc) from t) r where rank <= 3 order by i",
    "select a.i, b.i, b.s from t a join t b on b.many = a.i where a.i % 40 = 0 and b.few < 5",
    "select i / 2, sum(many), min(s) from t group by 1 order by 2 desc, 1 limit 20 offset 3",
    "select s, few, avg(n) from t group by 1, 2 order by 3, 1 desc, 2 limit 700",
]


def run(sql, *settings):
    with contextlib.closing(db.connect()) as c:
        return c.query(";".join([*settings, sql]))[-1].rows


def nodes_of(node):
    yield node
    for child in node.get("Plans", []):
        yield from nodes_of(child)


def plan_of(sql, *settings):
    return list(nodes_of(json.loads(run(f"explain (analyze, format json) {sql}", *settings)[0][0])[0]["Plan"]))


def is_shared(sql, *settings):
    return any("Workers Launched" in node for node in plan_of(sql, SHARED, *settings))


def needs_two_processors():
    if int(run("select current_limit from rustdb_resources where name = 'run_tokens'")[0][0]) < 2:
        raise tap.Skip("there is one processor")


def answers_are_those_of_one_thread():
    for sql in IN_ANY_ORDER + IN_ORDER:
        order = list if sql in IN_ORDER else lambda rows: sorted(rows, key=repr)
        expected = order(run(sql, ALONE))
        for settings in [SHARED], [FORCED], [FORCED, "set work_mem = '256kB'"]:
            assert order(run(sql, *settings)) == expected, (sql, settings)


def explain_shows_the_workers_and_all_rows():
    needs_two_processors()

    def figures(node, is_sampled):
        """Each worker gives some rows before it trusts a runtime filter."""
        rows = None if is_sampled else (node["Actual Rows"], node.get("Rows Removed by Filter"))
        return node["Node Type"], node["Actual Loops"], rows
    for sql in IN_ANY_ORDER + IN_ORDER:
        assert is_shared(sql), sql
    repeated = "select (select count(*) from parts where i % 500 < k) from generate_series(1, 3) k"
    for sql in IN_ANY_ORDER[8], IN_ORDER[1], IN_ORDER[6], repeated:
        for shared, alone in zip(plan_of(sql, SHARED), plan_of(sql, ALONE), strict=True):
            is_sampled = "Runtime Filters" in shared or "Runtime Filters" in alone
            assert figures(shared, is_sampled) == figures(alone, is_sampled), sql


def groups_that_workers_drop_are_counted():
    needs_two_processors()
    for sql in IN_ANY_ORDER[-2], IN_ORDER[-2]:
        shared, alone = ([(node["Actual Rows"], node.get("Rows Removed by Filter")) for node in plan_of(sql, setting)]
                         for setting in (SHARED, ALONE))
        assert shared == alone, sql


def workers_fill_a_hash_table_from_a_plain_scan():
    """Its rows cost too little to be kept for the leader."""
    needs_two_processors()
    plan = plan_of("select count(*) from t a join t b on b.i = a.many", SHARED)
    assert ["Workers Launched" in node for node in plan if node["Node Type"] == "Seq Scan"] == [True, True]


def a_hash_table_that_outgrows_its_estimate_spills():
    sql = "select count(*), max(b.s || a.s) from t a join t b on b.i = a.many where b.i % 1 = 0"
    settings = [SHARED, "set work_mem = '256kB'"]
    assert run(sql, *settings) == run(sql, ALONE)
    scans = [node for node in plan_of(sql, *settings) if node.get("Alias") == "b"]
    assert [node["Actual Rows"] for node in scans] == [40000]


def a_subquery_of_one_value_runs_once():
    needs_two_processors()
    plan = plan_of("select count(*) from t where n > (select avg(n) from t)", SHARED)
    scans = [("Workers Launched" in node, node["Actual Loops"]) for node in plan if node["Node Type"] == "Seq Scan"]
    assert scans == [(True, 1), (True, 1)]


def workers_look_up_the_right_side_of_a_set_operation():
    needs_two_processors()
    assert is_shared("select 1 except select i from t")


def a_large_sort_is_shared():
    needs_two_processors()
    sql = ("select i from (select i, i % 3 as few, 'a long common prefix ' || i * 7 % 9000 as s "
           "from generate_series(1, 70000) i) numbers order by few desc, s")
    assert is_shared(sql) and not is_shared(sql, ALONE)
    assert run(sql) == run(sql, ALONE)


def what_needs_the_session_runs_alone():
    run("create function twice(x int) returns int language plpgsql immutable as 'begin return 2 * x; end'; "
        "create sequence numbers")
    for sql in ("select sum(twice(i)) from t", "select count(*) from t where nextval('numbers') > 0",
                "select count(*) from t where s = current_setting('application_name') || i",
                "select i from t where i % 1000 = 0 for update"):
        assert not is_shared(sql), sql
    assert run("select last_value from numbers") == [[b"40000"]]
    for sql in ("select m::text, count(*) from t group by 1 order by 1",
                "select i, array[(1259 + i % 1)::regclass]::text[], row(m, i)::text from t where i % 9000 = 0"):
        assert run(sql, FORCED) == run(sql, ALONE), sql


def errors_come_as_they_would_alone():
    for sql in ("select sum(case when i > 20000 then s::int end) from t", "select i from t where 1 / (i - 30000) > 5",
                "select count(*) from t a join t b on a.i = 1 / (b.i - 30000) where b.few < 7 and b.i % 2 = 0",
                "select count(*) from t where i + 0 = (select i from t where few = 1)",
                "select few from t except select 1 / (i - 30000) from t",
                "select i / 2 from t group by 1 having 1 / (min(i) - 30000) > 5",
                "select i / 2, avg(i), sum(case i / 2 when 9000 then 9e16::money end) from t group by 1"):
        errors = []
        for setting in ALONE, FORCED:
            try:
                run(sql, setting)
            except PgError as e:
                errors.append(str(e))
        assert len(errors) == 2 and errors[0] == errors[1], errors
    assert run("select i from t where 1 / (i - 30000) < 5 limit 2", FORCED) == [[b"1"], [b"2"]]


def workers_see_the_statements_snapshot():
    total = "select count(*), sum(i) from t where few < 9"
    with contextlib.closing(db.connect()) as c, contextlib.closing(db.connect()) as other:
        before = c.query(f"{FORCED}; begin isolation level repeatable read; {total}")[-1].rows
        other.query("update t set i = -i where few = 1")
        assert c.query(total)[-1].rows == before
        c.query("delete from t where few = 2; insert into t (i, few) select i, few from t where few = 3")
        assert c.query(total)[-1].rows == c.query(f"{ALONE}; {total}")[-1].rows != before
        c.query("rollback")
        other.query("update t set i = -i where few = 1")


def a_serializable_reader_conflicts_as_usual():
    with contextlib.closing(db.connect()) as a, contextlib.closing(db.connect()) as b:
        for c, kind in (a, 1), (b, 2):
            c.query(f"{FORCED}; begin isolation level serializable; select count(*) from d where kind = {kind}")
        a.query("insert into d values (1, 2)")
        b.query("insert into d values (2, 1)")
        a.query("commit")
        try:
            b.query("commit")
            raise AssertionError("both have committed")
        except PgError as e:
            assert e.sqlstate == "40001", e
        a.query("delete from d where id = 1")


def a_correlated_scan_is_shared_under_serializable():
    sql = ("select (select count(*) from t join part1 p on p.i - 15000 = t.i % 2 where few = k) "
           "from generate_series(1, 2) k")
    assert run(sql, FORCED, "begin isolation level serializable") == run(sql, ALONE)


def workers_leave_scarce_memory_to_the_query():
    run("create role modest login; alter role modest set role_memory_limit = '4MB'; grant select on t to modest")
    sql = "select max(x) from (select s || s || s || i as x from t order by 1 offset 1) q"
    with contextlib.closing(db.connect(user="modest")) as c:
        assert c.query(f"{FORCED}; {sql}")[-1].rows == run(sql, ALONE)


def workers_answer_to_cancel():
    endless = "select count(*) from t a join t b on a.few = b.few join t c on a.few = c.few where a.i + b.i + c.i > 0"
    with contextlib.closing(db.connect()) as c:
        done = threading.Event()

        def cancel():
            while not done.wait(0.2):
                c.cancel()
        c.query(FORCED)
        threading.Thread(target=cancel).start()
        try:
            c.query(endless)
            raise AssertionError("it has ended")
        except PgError as e:
            assert e.sqlstate == "57014", e
        finally:
            done.set()
    assert run("select count(*) from t", FORCED) == [[b"40000"]]


with server.Server(sys.argv[1], "--set", "autovacuum=off") as db:
    run(SCHEMA)
    tap.run(answers_are_those_of_one_thread, explain_shows_the_workers_and_all_rows, a_large_sort_is_shared,
            groups_that_workers_drop_are_counted, workers_fill_a_hash_table_from_a_plain_scan,
            a_hash_table_that_outgrows_its_estimate_spills, a_subquery_of_one_value_runs_once,
            workers_look_up_the_right_side_of_a_set_operation,
            what_needs_the_session_runs_alone,
            errors_come_as_they_would_alone, workers_see_the_statements_snapshot,
            a_serializable_reader_conflicts_as_usual, a_correlated_scan_is_shared_under_serializable,
            workers_leave_scarce_memory_to_the_query, workers_answer_to_cancel)
