"""Correlated subqueries, lateral sides and anti joins do bounded work (src/plan/subplan, src/exec/repeat/memo.h).

    tests/wire/test_dependent_joins.py PROGRAM

Their answers are in tests/sql/query/dependent_joins.slt.
"""
import itertools
import json
import sys

import server
import tap

SCHEMA = """
set max_parallel_workers_per_gather = 0;
create table project (id int primary key, team int, is_public bool);
insert into project select g, g % 1000, g % 50 = 0 from generate_series(1, 10000) g;
create table member (team int, person int, primary key (team, person));
insert into member select g % 1000, g / 1000 + g % 1000 % 7 from generate_series(0, 7999) g;
create table task (id int primary key, project int, person int, title text);
insert into task select g, 1 + g * 7919 % 10000, g % 20, 'task ' || g from generate_series(1, 12000) g;
create table revision (id int primary key, page int, at int, tag text);
insert into revision select g, case when g % 4 = 0 then 0 else g % 901 end, g / 100, lpad(g::text, 20, '0')
  from generate_series(1, 6000) g;
create function tasks_of(who int) returns setof bigint stable language plpgsql as
  'begin return query select count(*) from task where person = who and id < 100; end';
create sequence calls;
create role reader; grant all on all tables in schema public to reader;
analyze"""
SCANS = {"Seq Scan", "Index Scan", "Bitmap Heap Scan"}
SCALES = "", "set local debug_estimate_scale = 0.001"
MEMBER = "member m where m.team = p.team and m.person = t.person"
JOINED = "project p join member m on m.team = p.team and m.person = t.person"
SUBQUERIES = {
    "on": f"select from {JOINED} where p.id = t.project",
    "or": f"select from project p where p.id = t.project and (p.is_public or exists (select from {MEMBER}))",
    "and": f"select from project p where p.id = t.project and exists (select from {MEMBER})",
    "not": f"select from project p where p.id = t.project and not exists (select from {MEMBER})",
    "three": "select from task k where k.id = t.id and exists "
             f"(select from project p where p.id = k.project and (p.is_public or exists (select from {MEMBER})))",
    "left": f"select from {JOINED.replace('join', 'left join')} where p.id = t.project and (is_public or m.team > 0)",
    "union": f"select from project p where id = t.project and is_public union all "
             f"select from {JOINED} where p.id = t.project",
    "group": f"select from {JOINED} where p.id = t.project group by p.id having count(*) > 0",
    "where": "select from project p join member m using (team) where p.id = t.project and m.person = t.person",
}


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
    text = rows_of(f"explain (analyze, timing off, format json) {sql}", settings)[0][0]
    return list(nodes_of(json.loads(text)[0]["Plan"]))


def total(nodes, key):
    return sum(n.get(key, 0) for n in nodes)


def reads(most, sql, settings=""):
    """Bounds the rows that scans read, the starts of scans and the pairs that joins reject."""
    nodes = plan_of(sql, settings)
    work = sum(((1 + n["Actual Rows"] + n.get("Rows Removed by Filter", 0)) * (n["Node Type"] in SCANS) +
                n.get("Rows Removed by Join Filter", 0)) * n["Actual Loops"] for n in nodes)
    assert work <= most, f"{settings}; {sql}: {work} by {[n['Node Type'] for n in nodes]}"
    return nodes


def few_outer_rows_take_few_look_ups():
    for subquery, no, scale in itertools.product(SUBQUERIES.values(), ("", "not"), SCALES):
        test = f"{no} exists ({subquery})"
        reads(1000, f"select id from task t where id > 11950 and {test}", scale)
        reads(1000, f"update task t set title = '' where id > 11950 and {test}", scale)
        reads(1000, f"delete from task t where id > 11950 and {test}", scale)
        reads(1500, f"select id from task t where {test} order by id desc limit 10")


def policies_take_few_look_ups():
    joined = "from revision r join task t on t.id = r.at"
    for subquery in (text for text in SUBQUERIES.values() if "from task" not in text):
        policy = (f"alter table task enable row level security; create policy p on task "
                  f"using (exists ({subquery.replace(' t.', ' task.')})); set local role reader")
        reads(1000, "select id from task where id > 11950", policy)
        reads(1500, "select id from task order by id desc limit 10", policy)
        reads(1500, "select t.id from task t join project p on p.id = t.project order by t.id desc limit 10", policy)
        reads(1000, f"select t.title {joined} where r.id between 90 and 130", policy)
        reads(1000, "update revision r set tag = title from task t where t.id = r.at and r.id < 40", policy)


def a_scan_pays_for_its_subqueries():
    """Without them, a scan of all tasks would seem cheaper than these look-ups."""
    policy = (f"alter table task enable row level security; create policy p on task "
              f"using (exists ({SUBQUERIES['group'].replace(' t.', ' task.')})); set local role reader")
    reads(6000, "select t.title from revision r join task t on t.id = r.id where r.page = 0 and r.id < 1600", policy)


def join_keys_go_into_a_dependent_side():
    for subquery in (f"select p.id from {JOINED}", f"select p.id from {JOINED} group by 1",
                     f"select p.id from project p where exists (select from {MEMBER})",
                     f"select id from project where is_public union select p.id from {JOINED}"):
        reads(1000, f"select id from task t where id > 11980 and project in ({subquery})")
        reads(1000, f"select 1 from task t join lateral ({subquery}) s on s.id = t.project where t.id > 11980")
    reads(1000, f"delete from task t where id > 11980 and project in (select p.id from {JOINED})")


def many_outer_rows_change_to_a_hash_table():
    nested = SUBQUERIES["and"].replace("p.id = t.project", "p.team = t.project")
    for subquery, scale in itertools.product((SUBQUERIES["on"], SUBQUERIES["and"], nested), SCALES):
        nodes = plan_of(f"select count(*) from task t where exists ({subquery})",
                        f"set local debug_threshold_divisor = 2; {scale}")
        assert max(n["Actual Loops"] for n in nodes) < 9000, (subquery, scale, nodes)


def a_fallback_is_hashed_only_as_far_as_the_runs_have_paid():
    """The join has 7 million rows, and is estimated far lower."""
    subquery = "select from task a join task b on b.person = a.person and b.id = t.project where a.id = t.id"
    nodes = plan_of(f"select count(*) from task t where exists ({subquery})",
                    "set local debug_estimate_scale = 0.00001")
    assert max(n["Actual Rows"] for n in nodes) < 500000, nodes


def a_lateral_side_runs_once_for_each_value():
    count = "select count(*) from task where person = t.person"
    for side, scale in itertools.product(
            (count, "select id from task where person = t.person order by title limit 2",
             "select * from tasks_of(t.person)",
             f"select n.* from task k, lateral ({count.replace('t.', 'k.')}) n where k.id = t.id limit 1"), SCALES):
        nodes = plan_of(f"select * from task t left join lateral ({side}) s on true where t.id <= 400", scale)
        assert total(nodes, "Cache Hits") >= 370, (side, scale, nodes)
    page = "select id % 20 as person from task order by id desc limit 400"
    nodes = plan_of(f"select * from ({page}) t join project p on p.id = 1, lateral ({count}) s")
    assert total(nodes, "Cache Hits") >= 370, nodes
    nodes = plan_of(f"select t.id > all ({count.replace('count(*)', '0')}) from task k, task t "
                    "where k.id < 20 and t.id < 5 order by k.id")
    assert total(nodes, "Cache Hits") >= 60, nodes
    nodes = plan_of(f"select * from task t, lateral ({count}) s where t.id <= 30", "set local enable_memoize = off")
    assert total(nodes, "Cache Hits") + total(nodes, "Cache Misses") == 0, nodes


def volatile_calls_and_locks_are_not_cached():
    for side in ("select nextval('calls') from member where team = t.person limit 1",
                 "select 1 from member where team = t.person for update",
                 "select count(*) from member where team = t.person and (select random() + team) < 2"):
        nodes = plan_of(f"select * from task t, lateral ({side}) s where t.id <= 200")
        assert total(nodes, "Cache Hits") == 0, (side, nodes)
    setter = "select person, set_config('cache.bound', (id % 9)::text, true) from task where id <= 200"
    reader = "select count(*) n from member where team = t.person and person < current_setting('cache.bound')::int"
    cached, plain = (rows_of(f"select sum(n) from ({setter}) t, lateral ({reader}) s",
                             f"set local cache.bound = 0; set local enable_memoize = {on}") for on in ("on", "off"))
    assert cached == plain != [("0",)], (cached, plain)


def an_aggregate_with_a_volatile_step_is_not_cached():
    draw = """create function draw(bigint, int) returns bigint language plpgsql as
                'begin return nextval(''calls''); end';
              create aggregate drawn(int) (sfunc = draw, stype = bigint)"""
    side = "select drawn(id) n from project where id = t.person + 1"
    assert rows_of(f"select count(distinct n) from task t, lateral ({side}) s where t.id <= 200", draw) == [[b"200"]]


def a_cache_follows_a_setting_between_two_fetches():
    bound = """create function bound(who int) returns setof int stable language plpgsql as
                 'begin return next current_setting(''cache.bound''); end'"""
    cursor = "declare c cursor for select b from task t, lateral bound(t.person) b where t.id <= 200"
    before = f"{bound}; set local cache.bound = 0; {cursor}; move 100 in c; set local cache.bound = 7"
    assert rows_of("fetch 2 from c", before) == [[b"7"], [b"7"]]


def a_lateral_join_without_a_hash_key_keeps_its_look_ups():
    for test in "p.id in (t.project, t.person)", "p.id = t.project or p.id = t.person":
        side = f"select p.id from project p join revision r on r.id = p.team where {test}"
        reads(200000, f"select count(s.id) from task t left join lateral ({side}) s on true")


def rows_that_no_outer_row_asks_for_raise_no_error():
    fields = """create table field as select g id, g % 50 kind, case when g % 50 < 20 then g::text else 'none' end v
                  from generate_series(1, 3000) g;
                create index on field (kind); analyze field;
                create function is_positive(text) returns bool stable language plpgsql as
                  'begin return $1::int > 0; end'"""
    nested = "select from project p where p.id = t.id and exists (select from field f where f.kind = t.person and {})"
    is_project = "f.v::int in (select id from project)"
    for test, expected in (
            ("t.id in (select f.v::int from field f join project p on p.id = f.id and f.kind = t.person)", b"79"),
            (f"exists ({nested.format('is_positive(f.v)')})", b"399"),
            (f"exists ({nested.format(is_project)})", b"399"),
            (f"exists (select from (select * from field where kind = t.person) f where {is_project})", b"399")):
        assert rows_of(f"select count(*) from task t where id < 400 and {test}", fields) == [[expected]], test


def a_fixed_column_keeps_the_guards_of_other_conditions():
    for test in ("(person = 0 or $2 <> '' and person = $2::int)", "$2 <> '' and person = $2::int",
                 "($2 ~ '^[0-9]+$' and person >= $2::int or $2 = 'any' and person > 0)"):
        prepare = f"prepare guarded(int, text) as select count(*) from task where person = $1 and {test}"
        generic = "set local plan_cache_mode = force_generic_plan"
        assert rows_of("execute guarded(1, '')", f"{generic}; {prepare}") == [[b"0"]], test
        c.query("deallocate guarded")


def a_look_up_ends_at_the_first_partner():
    index = "create index on task (person); analyze task"
    for no, more in ("", ""), ("not", "and k.project > 5"):
        partner = f"select from task k where k.person = p.id {more}"
        reads(2000, f"select id from project p where id < 10 and {no} exists ({partner})", index)
    reads(2000, "select id from task t where id < 60 and exists (select from task k where k.person = t.person)", index)


def a_cache_that_does_not_hit_costs_little_and_wakes_up():
    side = "lateral (select max(team) from project where id = t.key)"
    nodes = plan_of(f"select count(s) from generate_series(1, 20000) t (key), {side} s")
    assert total(nodes, "Cache Hits") == 0 < total(nodes, "Cache Misses") < 7000, nodes
    late = "select case when g < 8000 then g else -(g % 50) end from generate_series(1, 20000) g"
    nodes = plan_of(f"with t (key) as materialized ({late}) select count(s) from t, {side} s")
    assert total(nodes, "Cache Hits") > 11000, nodes


def a_full_cache_follows_the_values():
    """It holds a few dozen results. Each value is used for a while, and then no more."""
    side = "lateral (select max(repeat(title, 200)) from task where id = t.key) s"
    keys = "select g / 200 * 10 + g % 10 from generate_series(1, 12000) g"
    nodes = plan_of(f"with t (key) as materialized ({keys}) select count(s) from t, {side}",
                    "set local work_mem = '64kB'")
    assert total(nodes, "Cache Misses") > 620 and total(nodes, "Cache Hits") > 9000, nodes


def joins_on_an_inequality_take_linear_time():
    tests = [f"n.id {sign} r.id" for sign in ("<", "<=", ">", ">=", "<>")]
    tests += ["r.tag < n.tag", "n.at > r.at + 30", "n.page <> r.page", "(n.at, n.id) > (r.at, r.id)",
              "(n.at > r.at or n.at = r.at and n.id < r.id)", "n.id <> r.id and n.at >= r.at"]
    for test, scale in itertools.product(tests, (*SCALES, "set local work_mem = '64kB'")):
        on = f"n.page = r.page and {test}"
        reads(60000, f"select count(*) from revision r where not exists (select from revision n where {on})", scale)
        reads(60000, f"select count(*) from revision r left join revision n on {on} where n.id is null", scale)
    for test in tests:
        partner = f"select from revision n where n.page = r.page and {test}"
        reads(60000, f"select count(*) from revision r where id % 8 = 0 and exists ({partner})")
        if "," in test or " or " in test:
            reads(60000, f"select count(*) from revision r where page = 0 and not exists ({partner})")
        reads(60000, f"delete from revision r where id < 3000 and not exists ({partner})")


with server.Server(sys.argv[1]) as s:
    c = s.connect()
    c.query(SCHEMA)
    tap.run(few_outer_rows_take_few_look_ups, policies_take_few_look_ups, a_scan_pays_for_its_subqueries,
            join_keys_go_into_a_dependent_side,
            many_outer_rows_change_to_a_hash_table, a_fallback_is_hashed_only_as_far_as_the_runs_have_paid,
            a_lateral_side_runs_once_for_each_value, volatile_calls_and_locks_are_not_cached,
            a_cache_that_does_not_hit_costs_little_and_wakes_up, a_full_cache_follows_the_values,
            an_aggregate_with_a_volatile_step_is_not_cached, a_cache_follows_a_setting_between_two_fetches,
            a_lateral_join_without_a_hash_key_keeps_its_look_ups, rows_that_no_outer_row_asks_for_raise_no_error,
            a_fixed_column_keeps_the_guards_of_other_conditions,
            a_look_up_ends_at_the_first_partner, joins_on_an_inequality_take_linear_time)
