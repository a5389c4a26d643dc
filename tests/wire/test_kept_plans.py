#!/usr/bin/python3
"""Kept plans suit the values of each execution, and a text that comes again is not planned again.

    tests/wire/test_kept_plans.py PROGRAM
"""
import json
import struct
import sys
import time

import server
import tap
from pgwire import PgError

# Team 1 has a third of the rows, and each other team about ten.
SCHEMA = """
create extension pg_stat_statements;
create table note (id int primary key, team bigint, slug varchar(20), key uuid, at int, body text);
insert into note select i, t, 'team ' || t, md5(t::text)::uuid, i, 'note ' || i
  from generate_series(1, 15000) i, lateral (select case when i % 3 = 0 then 1 else 2 + i % 1000 end t) x;
create index on note (team); create index on note (slug); create index on note (key); create index on note (at);
create table note_parts (like note including indexes) partition by hash (id);
create table note_0 partition of note_parts for values with (modulus 2, remainder 0);
create table note_1 partition of note_parts for values with (modulus 2, remainder 1);
insert into note_parts table note;
create function page(t int) returns setof int language plpgsql as $$
  begin return query select id from note where team = t order by id desc limit 5; end $$;
create role member; grant select on note to member;
alter table note enable row level security;
create policy own on note using (team = current_setting('app.team')::int);
analyze"""
PAGE = "select id from {} where {} order by id desc limit 5"
TEAMS = [7, 7, 7, 1, 8, 1, 5000, 1]


def unnamed(db, sql, *values):
    data = b"".join(struct.pack("!i", len(v)) + v for v in (str(v).encode() for v in values))
    db._send(b"P", b"\0" + sql.encode() + bytes(3))
    db._send(b"B", bytes(4) + struct.pack("!H", len(values)) + data + bytes(2))
    db._send(b"D", b"P\0")
    db._send(b"E", bytes(5))
    db._send(b"S", b"")
    return db.read_results()[-1].rows


def rows(sql):
    return c.query(sql)[-1].rows


def number(sql):
    return int(rows(sql)[0][0])


def rows_read(run):
    """A row of a sequential scan counts as a tenth of one that is fetched by an index."""
    counted = "select sum(seq_tup_read / 10 + idx_tup_fetch) from pg_stat_xact_user_tables"
    c.query("begin")
    try:
        before, answer = number(counted), run()
        return number(counted) - before, answer
    finally:
        c.query("rollback")


def is_cheap_for_all_teams(run):
    """Two runs may use a plan on trial that does not suit the team, before another one is made."""
    for teams in TEAMS, [1, 1] + TEAMS:
        c.query("discard plans")
        reads = []
        for team in teams:
            read, answer = rows_read(lambda: run(team))
            ids = [i for i in range(15000, 0, -1) if team == (2 + i % 1000 if i % 3 else 1)][:5]
            assert [int(row[0]) for row in answer] == ids and len(ids) <= read, (team, read, answer)
            reads.append(read)
        assert max(reads) < 1500 and sorted(reads)[-3] < 300, reads


def literals_are_planned_by_their_frequency():
    is_cheap_for_all_teams(lambda t: rows(PAGE.format("note", f"team = {t}")))
    is_cheap_for_all_teams(lambda t: rows(PAGE.format("note", f"slug = 'team {t}'")))
    keys = {t: rows(f"select md5('{t}')")[0][0].decode() for t in TEAMS}
    is_cheap_for_all_teams(lambda t: rows(PAGE.format("note", f"key = '{keys[t]}'::uuid")))


def so_are_parameters():
    for condition in "team = $1", "$1::int = team", "slug = 'team ' || $1", "team in ($1, -1)":
        is_cheap_for_all_teams(lambda t: unnamed(c, PAGE.format("note", condition), t))
    is_cheap_for_all_teams(lambda t: unnamed(c, PAGE.format("note", "team = any ($1)"), {t}))
    is_cheap_for_all_teams(lambda t: unnamed(c, PAGE.format("note_parts", "team = $1"), t))


def so_are_variables():
    is_cheap_for_all_teams(lambda t: rows(f"select page({t})"))


def so_are_the_settings_of_a_policy():
    def run(team):
        c.query(f"set local role member; set local app.team = {team}")
        return unnamed(c, PAGE.format("note", "true"))
    is_cheap_for_all_teams(run)


def a_wide_range_gets_another_plan_than_a_short_one():
    for low, high in (10, 20), (10, 20), (1, 15000), (30, 40), (2, 15000):
        read, answer = rows_read(lambda: unnamed(c, PAGE.format("note", "at between $1 and $2"), low, high))
        assert read < 600 and int(answer[0][0]) == high, (low, high, read)


def unindexed_and_negated_conditions_get_plans_for_their_values():
    c.query("""create table team (id int primary key, founded int, state text, name text);
        insert into team select i, i, case when i % 100 = 0 then 'new' else 'done' end, 'name ' || i
        from generate_series(2, 1001) i; analyze team""")
    page = "select n.id from note n join team t on t.id = n.team where {} order by n.id desc limit 30"
    for condition, common, rare in (("t.founded < $1", 900, 4), ("t.name like $1", "name%", "name 777"),
                                    ("(t.founded, t.id) < ($1, 0)", 900, 4), ("$1::int = 0 or t.founded = $1", 0, 7),
                                    ("t.state <> $1 and t.id < 150", "new", "done")):
        sql = page.format(condition)
        reads = [rows_read(lambda: unnamed(c, sql, value))[0] for value in [common] * 3 + [rare] * 3 + [common] * 2]
        assert max(reads) < 4000, (condition, reads)


def a_cheap_run_is_not_planned_and_a_costly_one_is():
    c.query("prepare search(text) as select id from note where $1 is null or slug = $1 order by id limit 3")

    def custom_plans_for(values):
        before = number("select custom_plans from pg_prepared_statements where name = 'search'")
        for value in values:
            read, answer = rows_read(lambda: rows(f"execute search({value})"))
            assert read < 1500 and len(answer) == 3 * (value != "'none'"), (value, read, answer)
        return number("select custom_plans from pg_prepared_statements where name = 'search'") - before
    assert custom_plans_for(["null"] * 10) == 1
    assert custom_plans_for(["'none'"] + ["null"] * 10) == 0  # one failed trial changes nothing
    assert custom_plans_for(["'none'"] * 15) == 11  # four trials fail, and 0, 1, 3 and 7 runs follow them
    assert custom_plans_for(["null"] * 10) == 0


def an_optional_filter_on_one_table_gets_its_index():
    c.query("prepare recent(int, text) as select id from note where id <= $1 and ($2 is null or slug = $2)")
    for _ in range(4):
        rows("execute recent(3000, null)")
    read, answer = rows_read(lambda: rows("execute recent(3000, 'team 7')"))
    assert read < 1500 and len(answer) == 2, (read, answer)


def an_indexed_sql_function_that_keeps_nulls_reduces_an_outer_join():
    c.query("""create table topic as select i id, 'Topic-' || i title from generate_series(1, 5000) i;
        create function canonical(text) returns text language sql as $$ select replace(lower($1), '-', '_') $$;
        create function or_none(text) returns text immutable language sql as $$ select coalesce($1, 'none') $$;
        create index on topic (canonical(title)); create index on topic (or_none(title)); analyze topic""")
    joined = "select count(*) from note left join topic on topic.id = note.at where "
    read, answer = rows_read(lambda: number(joined + "canonical(title) = 'topic_5'"))
    assert read < 10 and answer == 1, (read, answer)
    assert number(joined + "or_none(title) = 'none'") == 10000
    c.query("""create function plus(int, int) returns int immutable language sql as 'select $1 + $2';
        create unique index on topic (coalesce(plus(id, null), id))""")
    upsert = "insert into topic values (1, '') on conflict (coalesce(plus(id, null), id)) do nothing"
    assert c.query(upsert)[-1].tag == "INSERT 0 0"
    c.query("""create schema aside; create function aside.one() returns int immutable return 1;
        set search_path = public, aside;
        create function next_of(int) returns int immutable language sql as 'select $1 + one()';
        create index on topic (next_of(id)); reset search_path""")
    assert rows("select from topic where false and next_of(id) = 3") == []


def a_trial_does_not_build_a_large_bitmap():
    c.query("""create table stay as select i id, i % 2 = 0 is_paid, int4range(i, i + 3) days
        from generate_series(1, 60000) i; create index on stay using gist (days); analyze stay;
        prepare stays(int) as select id from stay where days && int4range($1, null) limit 1""")
    pages = "select pg_stat_get_xact_blocks_fetched('stay_days_idx'::regclass)"
    c.query("begin; set local plan_cache_mode = force_generic_plan")
    before = number(pages)
    rows("execute stays(0)")
    whole_index = number(pages) - before
    c.query("set local plan_cache_mode = auto")
    for _ in range(4):
        before = number(pages)
        assert len(rows("execute stays(0)")) == 1 and number(pages) - before < whole_index / 4
    c.query("commit")


def a_costly_with_query_is_not_computed_twice():
    c.query("""create table large (i int primary key, k int);
        insert into large select i, i % 7 from generate_series(1, 200000) i; analyze large;
        prepare sums(int) as
          with s as materialized (select k, sum(i) total from large where i % $1 >= 0 group by k)
          select count(*) from s a join s b using (k)""")
    for _ in range(4):
        read, answer = rows_read(lambda: number("set local max_parallel_workers_per_gather = 0; execute sums(2)"))
        assert 0 < read < 30000 and answer == 7, (read, answer)


def a_trial_gives_each_row_once_and_hides_errors_of_the_generic_plan():
    c.query("set debug_threshold_divisor = 4")
    for limit in 5, 2000:
        found = [unnamed(c, f"select id from note where at % $1 = 0 and slug like $2 limit {limit}", 7, "team%")
                 for _ in range(4)]
        assert all(len({row[0] for row in answer}) == len(answer) == limit for answer in found)
    c.query("reset debug_threshold_divisor")
    guarded = "select id from note where (100 / (id - 1) > 0 or $1::bool) and slug like $2"
    assert [len(unnamed(c, guarded, "true", "team 777")) for _ in range(4)] == [10] * 4


def an_optional_filter_causes_no_serialization_failure():
    c.query("""create table seat (id int primary key, place int, taken int);
        insert into seat select i, i, 0 from generate_series(1, 20000) i; create index on seat (place); analyze seat""")
    places = {node.connect(): 100, node.connect(): 19000}
    for db in places:
        db.query("prepare seats(int) as select taken from seat where $1 is null or place = $1 order by id limit 3")
    for _ in range(4):
        for db, place in places.items():
            db.query(f"begin isolation level serializable; execute seats({place})")
        for db, place in places.items():
            db.query(f"update seat set taken = taken + 1 where id = {place}")
        assert [db.query("commit")[-1].tag for db in places] == ["COMMIT"] * 2


def variants_are_kept_and_explained():
    sql = PAGE.format("note", "team = $1")
    c.query(f"prepare p as {sql}")
    is_cheap_for_all_teams(lambda t: rows(f"execute p({t})"))
    assert number("select custom_plans from pg_prepared_statements where name = 'p'") == 0
    for team, index in (1, "note_pkey"), (7, "note_team_idx"):
        assert index in str(rows(f"explain execute p({team})")) and index in str(unnamed(c, f"explain {sql}", team))
    c.query("set plan_cache_mode = force_generic_plan")
    assert "note_team_idx" in str(rows("explain execute p(1)"))
    c.query("reset plan_cache_mode")


def explain_shows_the_cached_plan_of_a_text():
    sql = "select id from note where at < {} and team = 1 order by id desc limit 5;"
    new = rows("explain " + sql.format(3000))
    for at in 2900, 2900, 2900, 2900, 2900:
        rows(sql.format(at))
    cached = rows("explain " + sql.format(2900))
    for options in "", "(costs) ", "/* why */ ( format text , costs on )":
        shown = rows(f"explain {options} " + sql.format(3000))
        assert shown != new and str(shown) == str(cached).replace("2900", "3000") and "$" not in str(shown), shown
    assert "rows=5 loops=1" in str(rows("explain analyze " + sql.format(3000))[0])


def more_variants_than_are_kept():
    sql = "select count(*) from (select from note where at < $1 and id > $2 limit $3) x"
    for at, first, limit in [(4 ** a, 15000 - 5 ** b, 9 ** b) for a in range(3, 8) for b in range(3, 7)] * 2:
        assert int(unnamed(c, sql, at, first, limit)[0][0]) == max(0, min(limit, min(at - 1, 15000) - max(first, 0)))


def plans_made(run):
    c.query("select pg_stat_statements_reset()")
    for i in range(6):
        run(i)
    return number("select sum(plans) from pg_stat_statements where query like 'select body%'")


def hundreds_of_texts_are_planned_twice_each():
    def many(i):
        for k in range(150):
            assert unnamed(c, f"select body as b{k} from note where id = $1", i + 1) == [[b"note %d" % (i + 1)]]
    assert 300 <= plans_made(many) <= 330
    assert plans_made(lambda i: [rows(f"select body from note where id = {i} limit {k}") for k in range(3)]) <= 7
    assert plans_made(lambda i: rows(f"select body from note where key = '{i:032}'::uuid")) == 2
    assert plans_made(lambda i: rows(f"select body, id * {i}.5 from note where id = abs({i})")) == 3


def an_unnamed_statement_means_what_a_new_one_would():
    def check(expected):
        for _ in range(3):
            try:
                answer = unnamed(c, "select * from thing where a = $1", "01")
            except PgError as e:
                answer = e.sqlstate
            assert answer == expected, answer
    other = node.connect()
    other.query("create table thing (a int); insert into thing values (1); create schema near")
    check([[b"1"]])
    other.query("alter table thing add b int default 2")
    check([[b"1", b"2"]])
    c.query("begin; alter table thing alter a type text")
    check([])
    c.query("rollback; set search_path = near, public")
    check([[b"1", b"2"]])
    other.query("create table near.thing as select '01' a")
    check([[b"01"]])
    c.query("create temp table thing as select 1.0 a")
    check([[b"1.0"]])
    c.query("drop table thing; reset search_path")
    check([[b"1", b"2"]])
    c.query("set role member")
    check("42501")
    c.query("reset role")
    times = {unnamed(c, "select 'now'::timestamp where $1", True)[0][0] for _ in range(4)}
    assert len(times) == 4
    c.query("create function moment() returns timestamptz language sql as $$select 'now'::timestamptz$$")
    for run in rows, lambda sql: unnamed(c, sql):
        assert len({run("select moment()")[0][0] for _ in range(4)}) == 4


def in_new_session(setup, sql, **login):
    """The answer to the text, both as a simple query and as an unnamed statement. The session has ended on return."""
    def answer(run):
        try:
            return run()[0][0].decode()
        except PgError as e:
            return e.sqlstate
    db = node.connect(**login)
    pid = int(db.query(setup + "; select pg_backend_pid()")[-1].rows[0][0])
    simple, extended = answer(lambda: db.query(sql)[-1].rows), answer(lambda: unnamed(db, sql))
    db.close()
    while number(f"select count(*) from pg_stat_activity where pid = {pid}"):
        time.sleep(0.002)
    assert simple == extended, (simple, extended)
    return simple


def new_sessions_take_the_plans_of_ended_ones():
    def run(_):
        assert in_new_session("", "select body from note where team = 1 order by id desc limit 1") == "note 15000"
    assert plans_made(run) == 4


def plans_stay_with_their_role_path_and_settings():
    def check(sql, *cases, **login):
        for setup, expected in cases * 3:
            assert in_new_session(setup, sql, **login) == expected, (sql, setup)
    check("select count(*) from note", ("", "15000"), ("set role member; set app.team = 1", "5000"),
          ("set role member; set app.team = 7", "10"), ("set session authorization member; set app.team = 0", "0"),
          ("set role member; set row_security = off", "42501"), ("create temp table note (a int)", "0"),
          ("begin; alter table note rename to old; create table note (a int)", "0"))
    c.query("revoke select on note from member")
    check("select count(*) from note", ("set role member; set app.team = 1", "42501"))
    c.query("create schema far; create table far.note as select 1; grant select on note to member")
    check("select count(*) from note", ("set search_path = far", "1"), ("", "15000"))
    check("select count(*) from note", ("", "42P01"), database="template1")
    check("select timestamptz '2020-01-01' at time zone 'UTC'", ("set timezone = 'UTC'", "2020-01-01 00:00:00"),
          ("set timezone = 'Asia/Tokyo'", "2019-12-31 15:00:00"))
    check("select 'a'::bytea::text", ("", r"\x61"), ("set bytea_output = escape", "a"))


def a_function_that_is_not_really_immutable_runs_for_each_text():
    for language, body in ("plpgsql", "begin return current_setting('app.team'); end"), \
            ("sql", "select current_setting('app.team')"):
        c.query(f"create function {language}_team() returns text immutable language {language} as $${body}$$")
        for team in "1234":
            setup, sql = f"set app.team = {team}", f"select {language}_team()"
            c.query(setup)
            assert in_new_session(setup, sql) == team and rows(sql) == unnamed(c, sql) == [[team.encode()]]


def short_lists_become_parameters():
    def listed(i):
        assert rows(f"select body from note where id in ({i + 1}, -{i + 1})") == [[b"note %d" % (i + 1)]]
    assert plans_made(listed) == 3


def a_partition_key_or_a_page_key_needs_no_custom_plan():
    c.query("""create table job (queue text, id int, body text, primary key (queue, id)) partition by list (queue);
        create table job_a partition of job for values in ('a');
        create table job_b partition of job for values in ('b');
        insert into job select q, id, body from note, unnest('{a,b}'::text[]) q; analyze job;
        prepare of_queue as select count(body) from job where queue = $1;
        set enable_seqscan = off; set cpu_tuple_cost = 1;
        prepare page_after as select body from note where at > $1 or at = $1 and id > $2 order by at, id limit 1""")
    assert [rows(f"execute page_after({at}, {at})") for at in (7, 8)] == [[[b"note 8"]], [[b"note 9"]]]
    c.query("reset enable_seqscan; reset cpu_tuple_cost")
    assert [number(f"execute of_queue('{queue}')") for queue in "abc"] == [15000, 15000, 0]
    assert number("select max(custom_plans) from pg_prepared_statements where name in ('of_queue', 'page_after')") == 1


def a_generic_plan_over_many_partitions_waits_until_it_pays():
    c.query("create table event (day int, body text) partition by list (day)")
    c.query(";".join(f"create table event_{day} partition of event for values in ({day})" for day in range(40)))
    c.query("insert into event select i, i from generate_series(0, 39) i")
    c.query("prepare of_day as select body from event where day = $1")
    generic = "select generic_plans from pg_prepared_statements where name = 'of_day'"
    assert [number(f"execute of_day({day})") for day in range(10)] == list(range(10)) and number(generic) == 0
    assert all(number(f"execute of_day({i % 40})") == i % 40 for i in range(200)) and number(generic) > 0


def a_bound_on_a_rank_limits_a_large_sort():
    ranked = "select count(*) from (select {} over ({} order by body) place from note where {}) x where place {}"
    for call, by, bound, answer in (("row_number()", "partition by id % 10", "<= $1", 30),
                                    ("row_number()", "", "< $1", 2), ("rank()", "partition by id % 10", "= $1", 10)):
        for kind in "int2", "int4", "int8":
            c.query(f"prepare ranks({kind}) as " + ranked.format(call, by, "true", bound))
            assert [number(f"execute ranks({n})") for n in (3, 0, -1, "null", 3)] == [answer, 0, 0, 0, answer]
            plan = json.loads(rows("explain (analyze, format json) execute ranks(3)")[0][0])[0]["Plan"]
            while plan["Node Type"] != "Sort":
                plan = plan["Plans"][0]
            assert plan["Actual Rows"] < 1500, (call, by, kind, plan)
            c.query("deallocate ranks")
    c.query("prepare few(int) as " + ranked.format("rank()", "partition by id % 10", "id <= 100", "<= $1"))
    assert [number(f"execute few({n})") for n in (1, 2, 3)] == [10, 20, 30]
    assert number("select custom_plans from pg_prepared_statements where name = 'few'") == 1  # its first run


def a_plan_for_few_rows_copes_with_many():
    c.query("""prepare grows(int) as select count(*), sum(n.id), count(distinct i % 1000)
        from generate_series(1, $1) i left join (select id from note where id <= 100) n on n.id = i""")
    for n in 3, 64, 65, 100_000, 100_000, 3:
        expected = n, sum(range(min(n, 100) + 1)), min(n, 1000)
        assert tuple(map(int, rows(f"execute grows({n})")[0])) == expected


def a_plan_follows_a_table_that_grows_within_one_statement():
    c.query("""create table entry (stream int, n int, body text, primary key (stream, n));
        insert into entry values (0, 1, ''); analyze entry;
        create function append(s int) returns void language plpgsql as $$
        declare last int;
        begin
          select max(n) into last from entry where stream = s;
          insert into entry values (s, coalesce(last, 0) + 1, repeat('x', 500));
        end $$""")
    read, calls = rows_read(lambda: number("select count(append(i % 10)) from generate_series(1, 4000) i"))
    assert calls == 4000 and read < 80_000, read  # A sequential scan for each call makes it 800,000.


def dynamic_sql_keeps_plans_that_suit_its_values():
    c.query("""create function dynamic_page(t int) returns setof int language plpgsql as $$
        begin return query execute 'select id + 0 from note where team = $1 order by id desc limit 5' using t; end $$;
        set pg_stat_statements.track = 'all'""")
    for team in TEAMS * 5:
        read, answer = rows_read(lambda: rows(f"select dynamic_page({team})"))
        assert answer == rows(PAGE.format("note", f"team = {team}")) and read < 1000, (team, read)
    counted = "select sum({}) from pg_stat_statements where query like 'select id + % from note where team%'"
    assert number(counted.format("calls")) == 40 and number(counted.format("plans")) < 10
    c.query("reset pg_stat_statements.track")


def dynamic_sql_that_runs_once_is_planned_for_its_values():
    c.query("""create function dynamic_plan(n int) returns setof int language plpgsql as $$
        declare r record;
        begin
          for r in execute 'select id from note_parts where id = $1' using n loop return next r.id; end loop;
        end $$;
        load 'auto_explain'; set auto_explain.log_min_duration = 0; set auto_explain.log_nested_statements = on;
        set auto_explain.log_level = notice""")
    notices = []
    c.on_notice = notices.append
    result = c.query("select dynamic_plan(7)")[0]
    c.on_notice, plans = None, str(notices)
    c.query("reset auto_explain.log_min_duration")
    assert result.rows == [[b"7"]] and "(id = 7)" in plans and "Append" not in plans, plans


def the_dynamic_sql_of_many_routines_takes_bounded_memory():
    terms = " ".join(f"or at + {k} = length(body)" for k in range(100))
    db = node.connect()
    db.query("create table no_notes (like note);" + "".join(f"""
        create function dynamic_{f}() returns void language plpgsql as $$ begin
          for i in 0..15 loop execute 'select from no_notes where id = ' || i / 2 || ' {terms}'; end loop;
        end $$;""" for f in range(80)))
    used = "select used from rustdb_resources where name = 'memory_limit'"
    before = number(used)
    db.query(";".join(f"select dynamic_{f}()" for f in range(80)))
    growth = number(used) - before
    db.close()
    assert growth < 96 << 20, growth  # Keeping all 640 texts takes over 500 MB.


with server.Server(sys.argv[1]) as node:
    c = node.connect()
    c.query("alter database postgres set pg_stat_statements.track_planning = on")
    c.query("set pg_stat_statements.track_planning = on;" + SCHEMA)
    tap.run(literals_are_planned_by_their_frequency, so_are_parameters, so_are_variables,
            so_are_the_settings_of_a_policy, a_wide_range_gets_another_plan_than_a_short_one,
            unindexed_and_negated_conditions_get_plans_for_their_values, a_cheap_run_is_not_planned_and_a_costly_one_is,
            an_optional_filter_on_one_table_gets_its_index,
            an_indexed_sql_function_that_keeps_nulls_reduces_an_outer_join,
            a_costly_with_query_is_not_computed_twice,
            a_trial_does_not_build_a_large_bitmap, a_trial_gives_each_row_once_and_hides_errors_of_the_generic_plan,
            explain_shows_the_cached_plan_of_a_text, an_optional_filter_causes_no_serialization_failure,
            variants_are_kept_and_explained, more_variants_than_are_kept, hundreds_of_texts_are_planned_twice_each,
            an_unnamed_statement_means_what_a_new_one_would, new_sessions_take_the_plans_of_ended_ones,
            plans_stay_with_their_role_path_and_settings, a_function_that_is_not_really_immutable_runs_for_each_text,
            short_lists_become_parameters, a_partition_key_or_a_page_key_needs_no_custom_plan,
            a_generic_plan_over_many_partitions_waits_until_it_pays,
            a_bound_on_a_rank_limits_a_large_sort, a_plan_for_few_rows_copes_with_many,
            a_plan_follows_a_table_that_grows_within_one_statement, dynamic_sql_keeps_plans_that_suit_its_values,
            dynamic_sql_that_runs_once_is_planned_for_its_values, the_dynamic_sql_of_many_routines_takes_bounded_memory)
