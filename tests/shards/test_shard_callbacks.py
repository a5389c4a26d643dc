"""Triggers, policies and functions that run in one group reach the rows of all.

    tests/shards/test_shard_callbacks.py PROGRAM

Most cases run in two schemas, one with placements and one without, and compare all that a client sees.
"""
import contextlib
import os
import pathlib
import sys
import threading
import time
from unittest import mock

import tap
from shard_twins import SMALL, outcome, twins
from shards import Shards

SHOP = """create table orders (k int primary key, sku int, total int) with (distributed_by = 'k');
    create table stock (sku int primary key, amount int check (amount >= 0)) with (distributed_by = 'sku');
    create table rates (id int primary key, rate int) with (reference);
    create table audit (k int, what text);
    insert into stock select k, 100 from probe; insert into rates values (1, 0);"""


def trigger(name, when, body, declare=""):
    return f"""create function {name}() returns trigger language plpgsql as $$ declare {declare} begin {body};
                   return coalesce(new, old); end $$;
               create {'constraint' if 'deferred' in when else ''} trigger {name} {when}
                   for each row execute function {name}();"""


def same_shop(t):
    for table in ("orders", "stock", "rates", "audit"):
        t.same(table)
    t.same_copies("rates")


def triggers_use_every_kind_of_table():
    with twins(db, "kinds") as t:
        t.run(SHOP + trigger("take", "before insert or update on orders",
                             "update stock set amount = amount - 1 where sku = new.sku returning amount into strict n;"
                             "new.total := (select count(*) from stock where amount is not null) + 0 * n", "n int;")
              + trigger("note", "after insert or update or delete on orders",
                        "insert into audit values (coalesce(new.k, old.k), tg_op); update rates set rate = rate + 1;"
                        "get diagnostics n = row_count; assert n = 1 and found", "n int;")
              + trigger("moved", "after update on stock", "insert into audit values (new.sku, 'stock')"))
        for k in range(1, 7):
            t.run(f"insert into orders values ({k}, {7 - k})")
        t.run("insert into orders select k, 25 - k from probe where k > 6")
        t.run("copy orders (k, sku) from stdin", b"31\t1\n32\t2\n33\t3\n34\t4\n")
        t.run(SMALL + "; insert into orders select k + 20, k from probe on conflict (k) do update set sku = 5")
        t.run("update orders set sku = 1 + k % 3 returning 1")
        t.run("merge into orders o using probe p on o.k = p.k when matched and p.k < 9 then delete "
              "when matched then update set sku = 9")
        for level in ("repeatable read", "serializable"):
            t.run(f"begin isolation level {level}; update orders set sku = 2;"
                  "delete from orders where k % 5 = 0; commit")
        same_shop(t)


def after_triggers_see_the_whole_statement():
    with twins(db, "whole") as t:
        t.run(SHOP + trigger("total", "after insert or update on orders",
                             "insert into audit select new.k, sum(total) from orders"))
        t.run("insert into orders select k, k, 1 from probe; update orders set total = 2")
        t.same("audit")


def a_nested_statement_fires_only_its_own_triggers():
    """Those of the outer statement wait in the other groups meanwhile."""
    with twins(db, "nested") as t:
        t.run(SHOP + """insert into orders select k, k, 0 from probe where k < 9;
            create table lines (k int, rate int references rates on update cascade) with (distributed_by = 'k');
            insert into lines select k, 1 from probe;"""
              + trigger("next", "after update of total on orders", "update rates set id = id + 1")
              + trigger("take", "before update of sku on orders", "update stock set amount = amount - 1")
              + trigger("idle", "after update on stock", "null")
              + trigger("seen", "after update of sku on orders",
                        "insert into audit select new.k, sum(sku) || ' ' || pg_trigger_depth() from orders"))
        t.run("update orders set total = 1; update orders set sku = 1")
        t.same("lines")
        same_shop(t)


def a_released_savepoint_hides_no_trigger():
    with twins(db, "released") as t:
        t.run(SHOP + "insert into orders select k, k, 0 from probe;"
              + trigger("take", "before update on orders",
                        "begin update stock set amount = amount - 1; exception when others then null; end")
              + trigger("note", "after update on orders", "insert into audit values (new.k)"))
        t.run("update orders set total = 1")
        same_shop(t)


def an_exception_block_spares_the_outer_statements_copies():
    with twins(db, "spared") as t:
        t.run(SHOP + "insert into orders select k, k, 0 from probe;" + trigger(
            "try", "before update on orders",
            "begin insert into audit values (1); perform 1 / 0; exception when others then null; end"))
        for k in range(1, 9):
            t.run(f"with r as (update rates set rate = rate + 1 returning rate) update orders set total = rate from r "
                  f"where k = {k}")
            t.same_copies("rates")


def a_trigger_keeps_what_its_statement_has_set():
    with twins(db, "kept") as t:
        t.run(SHOP + trigger("remember", "before insert on orders", """
            perform set_config('app.n', (count(*) + new.k)::text, true) from stock;
            new.total := current_setting('app.n')"""))
        t.run("insert into orders select k, k from probe")
        same_shop(t)


def an_error_takes_everything_back():
    with twins(db, "errors") as t:
        t.run(SHOP + trigger("take", "after insert on orders", "insert into audit values (new.k);"
                             "update stock set amount = amount - new.total where sku = new.sku"))
        for k in range(1, 5):
            for sku in range(1, 5):
                t.fails("23514", f"insert into orders values ({k}, {sku}, 101)")
                t.run(f"begin; insert into orders values ({k}, {sku}, 1); savepoint s")
                t.fails("23514", f"insert into orders values ({k + 10}, {sku}, 100)")
                t.run(f"rollback to s; delete from orders where k = {k}; commit")
        same_shop(t)


CAUGHT = trigger("try", "before insert on orders", """
    insert into audit values (new.k, 'outside');
    begin
        insert into audit values (new.k, 'outer'); update stock set amount = amount - 1;
        begin insert into audit values (new.k, 'released'); exception when others then null; end;
        begin update rates set rate = rate + 1; update stock set amount = amount - 99 where sku <= 6;
              update stock set amount = -1 where sku = new.sku;
        exception when check_violation then insert into audit values (new.k, sqlstate); end;
        perform 1 / (new.k % 2);
    exception when division_by_zero then null; end""")


def exception_blocks_undo_the_work_of_other_groups():
    with twins(db, "caught") as t:
        t.run(SHOP + CAUGHT)
        t.run("insert into orders select k, 25 - k from probe where k <= 12")
        same_shop(t)


def the_planted_forgotten_undo_is_found():
    if b"callback_forgets_undo" not in pathlib.Path(sys.argv[1]).read_bytes():
        raise tap.Skip("needs a build with slow checks")
    with mock.patch.dict(os.environ, RDB_PLANT="callback_forgets_undo"), Shards(sys.argv[1]) as planted:
        with twins(planted, "caught") as t:
            t.run(SHOP + CAUGHT)
            sql = "insert into orders select k, 25 - k from probe where k <= 12; select count(*) from audit"
            assert outcome(t.spread, sql) != outcome(t.plain, sql)


def triggers_call_each_other_across_groups():
    with twins(db, "chain") as t:
        t.run(SHOP + trigger("next", "after insert on orders", """
            insert into audit values (new.k, pg_trigger_depth());
            if new.total > 0 then
                begin insert into orders values (new.k + 1, 1, new.total - 1); perform 1 / (new.total - 3);
                exception when division_by_zero then null; end;
            end if"""))
        t.run("insert into orders values (1, 1, 30), (101, 1, 9), (201, 1, 2)")
        same_shop(t)
        assert outcome(t.spread, "insert into orders values (1000, 1, 1000000)")["C"] == "54001"
        same_shop(t)


def deferred_triggers_and_cascades_reach_all_groups():
    with twins(db, "late") as t:
        t.run(SHOP + "create table lines (k int, rate int references rates on delete cascade) "
              "with (distributed_by = 'k'); insert into lines select k, 1 from probe;"
              + trigger("take", "after insert on orders initially deferred",
                        "update stock set amount = amount - 1 where sku = new.sku")
              + trigger("moved", "after update on stock initially deferred",
                        "insert into audit values (new.sku, new.amount); assert new.sku <> 24")
              + trigger("gone", "after delete on lines", "insert into audit select old.k, count(*) from rates"))
        for k in range(1, 7):
            t.run(f"insert into orders values ({k}, {7 - k})")
            t.fails("P0004", f"insert into orders values ({k + 50}, 24)")
        t.run("begin; insert into orders select k + 100, k from probe where k < 24; commit")
        t.run("begin; insert into orders select k + 200, k from probe where k < 24; set constraints all immediate")
        t.same("audit")
        t.run("commit; delete from rates")
        same_shop(t)


def functions_keep_their_role_settings_and_snapshot():
    with twins(db, "rights") as t:
        t.run("do $$ begin create role clerk; exception when duplicate_object then null; end $$;" + SHOP + """
            insert into orders select k, k, 0 from probe; create table allowed (k int); insert into allowed select
                k from probe where k % 2 = 0;
            create function may(n int) returns bool language plpgsql stable as
                $$ begin return exists (select from allowed where k = n); end $$;
            create function total() returns int language plpgsql stable as
                $$ begin return (select sum(total) from orders); end $$;
            alter table orders enable row level security; create policy p on orders using (may(k));
            do $$ begin execute format('grant usage on schema %I to clerk', current_schema); end $$;
            grant all on orders, allowed to clerk;"""
              + trigger("note", "after update on orders", "insert into audit values (new.k)")
              + trigger("who", "before insert on audit", "new.what := current_user || current_setting('app.x', true)")
              + "set role clerk; set app.x = 'session'")
        t.fails("42501", "update orders set total = 1")
        t.run("reset role; alter function note() security definer set app.x = 'note'; set role clerk")
        t.run("update orders set total = 1; update orders set total = total() + 0 * k * (may(k))::int")
        t.run("select current_user, current_setting('app.x')")
        t.run("reset role; update orders set total = (may(k))::int")
        same_shop(t)


def sql_functions_loops_and_sequences_work_in_a_trigger():
    with twins(db, "forms") as t:
        t.run(SHOP + """create table tickets (id serial, k int); create sequence own;
            create function restock(n int) returns int language sql as
                'update stock set amount = amount + 1 where sku = n returning amount';"""
              + trigger("note", "after insert on orders", """
            insert into tickets (k) values (new.k); insert into audit values (new.k, currval('tickets_id_seq'));
            n := nextval('own'); insert into audit values (new.k, currval('own') - n);
            for r in select * from stock order by sku limit 3 loop n := restock(r.sku); end loop;
            execute 'insert into audit values ($1, $2)' using new.k, n;
            select sku into n from stock where sku > 3 for update""", "r record; n int;"))
        for k in range(1, 7):
            t.run(f"begin; insert into orders values ({k}, 1)")
            with contextlib.closing(t.another()) as other:
                assert len(other.query("select from stock for update skip locked")[0].rows) == 20
            t.run("commit")
        same_shop(t)


def a_wait_in_a_callback_can_be_cancelled():
    with twins(db, "waits") as t, contextlib.closing(t.another()) as holder:
        t.run(SHOP + trigger("take", "after insert on orders", "update stock set amount = 1 where sku = new.sku"))
        holder.query("begin; update stock set amount = 2")
        for k in range(1, 5):
            for sku in range(1, 5):
                sql = f"set statement_timeout = 30; insert into orders values ({k}, {sku})"
                assert outcome(t.spread, sql)["C"] == "57014"
        holder.query("rollback")
        t.run("insert into orders select k, k from probe")
        same_shop(t)


def opposite_callbacks_are_found_to_deadlock():
    with twins(db, "deadlock") as t, contextlib.closing(t.another()) as other:
        t.run(SHOP + trigger("take", "after insert on orders", "update stock set amount = 1 where sku = new.sku"))
        key = dict(t.spread.query("select group_id, min(k) from probe join rustdb_shards on shard = rustdb_shard_of("
                                  "'probe', k) and table_name = 'probe'::regclass group by 1")[0].rows)
        a, b = int(key[b"2"]), int(key[b"3"])
        t.spread.query(f"begin; insert into orders values ({a}, {a})")
        other.query(f"begin; insert into orders values ({b}, {b})")
        results = []
        sql = "set statement_timeout = '60s'; insert into orders values ({}, {})"
        threads = [threading.Thread(target=lambda c=c, s=s: results.append(outcome(c, s)))
                   for c, s in ((t.spread, sql.format(b + 100, b)), (other, sql.format(a + 100, a)))]
        for thread in threads:
            thread.start()
            time.sleep(0.05)
        for thread in threads:
            thread.join()
        assert [r["C"] for r in results if isinstance(r, dict)] == ["40P01"], results


with Shards(sys.argv[1], "--set", "autovacuum=off", "--set", "deadlock_timeout=200ms") as db:
    tap.run(triggers_use_every_kind_of_table, after_triggers_see_the_whole_statement, an_error_takes_everything_back,
            a_nested_statement_fires_only_its_own_triggers, a_released_savepoint_hides_no_trigger,
            an_exception_block_spares_the_outer_statements_copies, a_trigger_keeps_what_its_statement_has_set,
            exception_blocks_undo_the_work_of_other_groups, the_planted_forgotten_undo_is_found,
            triggers_call_each_other_across_groups, deferred_triggers_and_cascades_reach_all_groups,
            functions_keep_their_role_settings_and_snapshot, sql_functions_loops_and_sequences_work_in_a_trigger,
            a_wait_in_a_callback_can_be_cancelled, opposite_callbacks_are_found_to_deadlock)
