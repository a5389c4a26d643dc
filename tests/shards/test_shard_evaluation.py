"""Triggers, volatile calls and errors come with shards when they come on a single server.

    tests/shards/test_shard_evaluation.py PROGRAM
"""
import itertools
import sys

import tap
from shards import Shards
from shard_twins import twins

TABLE = """create table a (k int, v int) with (distributed_by = 'k');
insert into a select i, i from generate_series(1, 30) i; analyze a"""


def triggers_see_each_level_of_a_cascade_done() -> None:
    with twins(db, "levels") as t:
        t.run("""create table shop (id int primary key) with (reference);
            create table sale (k int primary key, shop int references shop on delete cascade on update set null)
                with (distributed_by = 'k');
            create table line (k int references sale on delete cascade) with (distributed_by = 'k');
            create table diary (n serial, what text) with (distributed_by = 'n');
            create function count_left() returns trigger language plpgsql as $$ declare n int; begin
                execute format('select count(%s) from %I', tg_argv[0], tg_table_name) into n;
                insert into diary (what) values (tg_table_name || n);
                begin insert into diary (what) values ('undone'); raise 'no'; exception when others then null; end;
                return null; end $$;
            create trigger t after delete or update on sale for each row execute function count_left('shop');
            create trigger t after delete on line for each row execute function count_left('k');
            insert into shop values (1), (2); insert into sale select i, 1 + i % 2 from generate_series(1, 12) i;
            insert into line select k from sale""")
        for change in ("delete from sale", "delete from shop", "update shop set id = -id",
                       "do $$ begin delete from shop where id = 1; exception when others then raise; end $$"):
            assert t.run(f"begin; {change}; select what, count(*) from diary group by 1 order by 1")
            t.run("rollback")


def an_unread_outer_column_repeats_a_volatile_subquery() -> None:
    with twins(db, "repeated") as t:
        t.run(TABLE)
        for subquery in ("select random() r, a.k", "select random() r, a.v + k from probe where k = 1",
                         "select random() r, max(k + a.v) from probe", "select random() r",
                         "select random() r from (select a.v from probe limit 1) p",
                         "select random() r, a.k union all select random(), 1"):
            for join in ("join", "left join"):
                t.run(f"select count(distinct r) from a {join} lateral ({subquery}) x on true")


def a_value_fails_only_if_a_row_needs_it() -> None:
    with twins(db, "late") as t:
        t.run(f"""{TABLE}; create function broken() returns int stable language plpgsql as
            $$ begin raise 'broken' using detail = 'on purpose', errcode = 'U0001'; end $$""")
        failing = (("21000", "= (select k from probe)"), ("22012", "= (select max(1 / (k - 5))::numeric from probe)"),
                   ("U0001", "= broken()"), ("U0001", "= (select max(k) + broken() from probe)"),
                   ("42704", "= current_setting('no.such')::int"),
                   ("22012", "not in (select 1 / (k - 5) from probe)"))
        statements = ("select count(*) from a where v = {} and v {}", "select count(*) from a where v = {} and k {}",
                      "update a set v = v where v = {} and k {}", "delete from a where v = {} and v {}",
                      "select k from a where v <> {} or v {} order by k",
                      "update a set v = case when v = {} then (v {})::int else v end")
        for (sqlstate, test), statement in itertools.product(failing, statements):
            t.run(statement.format(0, test))
            for needing in (1, 2, 3):
                t.fails(sqlstate, statement.format(needing, test))
        t.same("a")


def a_subquery_guards_a_condition_on_a_view() -> None:
    with twins(db, "guarded") as t:
        t.run(f"""{TABLE}; create table plain as select 5 as k; create view one as select * from a where k > 1;
            create view two as table one union all table one""")
        for view, keys in itertools.product(("one", "two"), ("table plain", "select k from probe where k = 5")):
            test = f"x.v not in ({keys}) and 100 / (x.v - 5) > 9"
            t.run(f"select count(*) from {view} x where {test}")
            t.run(f"select x.k, y.k from {view} x left join a y on y.v = x.k where {test} order by 1 limit 3")
            t.run(f"select k from one x where {test} order by 1 for update")
            t.run(f"update a set v = a.v from {view} x where a.k = x.k and {test}")


def a_volatile_call_runs_for_the_rows_that_offset_skips() -> None:
    with twins(db, "skipped") as t:
        t.run(f"""{TABLE}; insert into a select 3, generate_series(4, 9); create sequence s;
            create function drawn() returns int language plpgsql as $$ begin return nextval('s'); end $$""")
        for where, limit, lock in itertools.product(("k = 3", "true"), ("2", "all"), ("", "for update")):
            t.run(f"select v, drawn() from a where {where} order by v limit {limit} offset 2 {lock}")
        for offset in ("1", "(select 1)"):
            t.run(f"""select v, drawn() > 0 from a where k = 3 order by v
                offset {offset} fetch first 2 rows with ties for update""")


with Shards(sys.argv[1], "--set", "autovacuum=off") as db:
    tap.run(triggers_see_each_level_of_a_cascade_done, an_unread_outer_column_repeats_a_volatile_subquery,
            a_value_fails_only_if_a_row_needs_it, a_subquery_guards_a_condition_on_a_view,
            a_volatile_call_runs_for_the_rows_that_offset_skips)
