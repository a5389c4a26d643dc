"""An UPDATE that sets the distribution key takes its rows to their new shards.

    tests/shards/test_shard_key_updates.py PROGRAM

Most cases run in two schemas, one with placements and one without, and compare all that a client sees.
"""
import concurrent.futures
import contextlib
import itertools
import sys
import threading

import tap
from answers import expect, one, rows, wait_until
from server import Server
from shard_twins import SMALL, outcome, twins
from shards import Shards

BY_K = "with (distributed_by = 'k')"
A = f"create table a (k int primary key, v int) {BY_K}; insert into a select k, k from probe;"


def same_by_key(t, table="a"):
    """A look-up by key finds only a row that lies in its own shard."""
    t.same(table)
    for (key,) in t.run(f"select distinct k from {table} where k is not null order by 1 limit 30"):
        t.run(f"select count(*) from {table} where k = '{key.decode()}'")


def rows_go_to_their_shards():
    with twins(db, "forms") as t:
        t.run(f"""create table a (gone int, k int unique, v int, long text,
                      twice int generated always as (k * 2) stored) {BY_K};
                  alter table a drop gone; create index on a (lower(left(long, 9)));
                  insert into a select k, k, (select string_agg(md5(k || '.' || g), '') from generate_series(1, 2000) g)
                      from probe""")
        for k in range(1, 9):
            t.run(f"update a set k = k + 100 where k = {k} returning k, twice, length(long)")
        for change in ("update a set k = k + 1000", SMALL + "; update a set k = -k where v % 2 = 0",
                       "update a set k = null where v < 5", "update a set k = p.k from probe p where p.k = v",
                       "merge into a using probe p on a.k = p.k when matched and v < 4 then delete "
                       "when matched then update set k = a.k + 50",
                       "begin isolation level serializable; update a set k = k + 100; update a set v = k; commit",
                       "begin; update a set k = -k; savepoint s; update a set k = k - 999; rollback to s; commit"):
            t.run(change)
            t.run("select k, v, twice, md5(long) from a order by v")
            t.run("select count(*) from a x where exists (select from a where k = x.k offset 0)")
        t.refuses("update a set k = k + 5000 returning ctid", "system columns")
        t.run("alter table a drop long")
        same_by_key(t)


def text_keys_and_many_rows_move():
    with twins(db, "many") as t:
        t.run(f"""create table a (k text, pad text) {BY_K}; create index on a (k);
                  insert into a select g, repeat('x', 1500) from generate_series(1, 4000) g""")
        t.run("update a set k = k || 'a'")
        t.run("select count(*), count(distinct k), sum(hashtext(k)), max(length(k)) from a join a b using (k)")
        t.run("update a set pad = ''")
        same_by_key(t)


def returning_and_policies_read_beside_the_new_key():
    with twins(db, "beside") as t:
        t.run(A + """do $$ begin create role clerk; exception when duplicate_object then null; end $$;
            do $$ begin execute format('grant usage on schema %I to clerk', current_schema); end $$;
            delete from a where k > 12; alter table a enable row level security;
            grant select, update on a, probe to clerk;
            create policy p on a using (true) with check (exists (select from probe p where p.k = a.k))""")
        t.run("with u as (update a set k = k + 12 returning k, (select count(*) from probe p where p.k = a.k)) "
              "select * from u join probe using (k) order by 1")
        t.run("set role clerk; update a set k = k - 12")
        t.fails("42501", "update a set k = 99 where k = 4")
        same_by_key(t)


def constraints_hold_in_the_new_group():
    with twins(db, "keys") as t:
        t.run(A + f"""create table b (k int references a on delete cascade, n int) {BY_K};
            create table late (k int references a initially deferred) {BY_K};
            create table turns (k int primary key deferrable) {BY_K}; insert into turns table probe;
            insert into b select k, k from probe where k < 9; insert into late values (1), (4), (6)""")
        for k in range(1, 9):
            t.fails("23505", f"update a set k = {k + 16} where k = {k + 8}")
            t.fails("23503", f"update a set k = k + 100 where k = {k}")
            t.fails("23503", f"update b set k = k + 100 where k = {k}")
            t.fails("23505", f"update turns set k = k + 1 where k = {k}")
            t.fails("23503", f"update late set k = {k + 100} where k = 4")
        t.run("update b set k = k + 1; update turns set k = k + 1; update turns set k = 27 - k")
        t.run("with p as (update a set k = k + 100 returning 1), l as (update late set k = k + 100) "
              "update b set k = k + 100")
        t.run("begin; update late set k = k + 100; insert into a values (201), (204), (206); commit")
        for table in ("a", "b", "late", "turns"):
            same_by_key(t, table)


def triggers_see_an_update():
    with twins(db, "seen") as t:
        t.run(A + """create table heard (what text);
            create function hear() returns trigger language plpgsql as $$ begin
                begin insert into heard values ('undone'); perform 1 / 0;
                exception when division_by_zero then null; end;
                insert into heard select concat_ws(' ', tg_when, tg_op, old, new,
                    case when tg_when = 'AFTER' then (select sum(k) from a) end);
                return new; end $$;
            create trigger b before insert or update or delete on a for each row execute function hear();
            create trigger c after insert or update or delete on a for each row execute function hear()""")
        for k in range(1, 7):
            t.run(f"update a set k = k + 100 where k = {k}")
        t.run("update a set k = -k")
        t.same("heard")
        same_by_key(t)


def a_trigger_may_set_a_key():
    with twins(db, "within") as t:
        t.run(A + f"""create table b (k int references a) {BY_K}; insert into b table probe;
            create function shift() returns trigger language plpgsql as $$ begin
                begin update b set k = k + 100 where k = new.k; assert false;
                exception when foreign_key_violation then end;
                begin update b set k = 1 where k = new.k; perform 1 / 0; exception when division_by_zero then end;
                update b set k = 25 - k where k = new.k; return new; end $$;
            create constraint trigger s after update on a deferrable for each row execute function shift()""")
        t.run("update a set v = 0 where k < 7")
        t.run("begin; set constraints all deferred; update a set v = 0 where k between 7 and 12; commit")
        same_by_key(t, "b")


def a_waiting_writer_is_told_to_retry():
    with twins(db, "waits") as t, contextlib.closing(t.another()) as other, \
            concurrent.futures.ThreadPoolExecutor(1) as pool:
        t.run(A)
        for k in rows(t.spread, "select k from a where k < 7 and rustdb_shard_of('a', k) <> rustdb_shard_of('a', -k)"):
            t.spread.query(f"begin; update a set k = -k where k = {k}")
            waiting = pool.submit(outcome, other, f"update a set v = 0 where v = {k}")
            wait_until(lambda: rows(t.changer, "select from pg_locks where not granted"), "the wait")
            t.spread.query("commit")
            assert waiting.result()["C"] == "40001"


def no_row_is_lost_while_shards_move():
    with twins(db, "moving") as t, contextlib.closing(t.another()) as c, \
            concurrent.futures.ThreadPoolExecutor(1) as pool:
        t.spread.query("create table a (k int primary key, v int) with (distributed_by = 'k', shards = 6);"
                       "insert into a select k, k from probe")
        done = threading.Event()

        def shift():
            for k in itertools.takewhile(lambda _: not done.is_set(), itertools.count(1)):
                while (result := outcome(t.spread, f"update a set k = k + 24 where k = {k}")) != ("UPDATE 1", []):
                    assert isinstance(result, dict) and result["C"] in ("40001", "40P01"), (k, result)
        shifting = pool.submit(shift)
        try:
            for shard in rows(c, "select shard from rustdb_shards where table_name = 'a'::regclass limit 4"):
                owner = int(one(c, f"select group_id from rustdb_shards where shard = {shard}"))
                c.query(f"select rustdb_move_shard({shard}, {owner % 3 + 1})")
                c.query("select rustdb_cluster_wait()")
        finally:
            done.set()
        shifting.result()
        expect(c, "select count(*), count(distinct v), max(k) - min(k), min(k) > 1 from a", "24|24|23|t")


def a_single_server_updates_in_place():
    with Server(sys.argv[1]) as single, twins(single, "single") as t:
        t.run(A + "update a set k = k + 100")
        same_by_key(t)


with Shards(sys.argv[1], "--set", "autovacuum=off") as db:
    tap.run(rows_go_to_their_shards, text_keys_and_many_rows_move, returning_and_policies_read_beside_the_new_key,
            constraints_hold_in_the_new_group, triggers_see_an_update, a_trigger_may_set_a_key,
            a_waiting_writer_is_told_to_retry, no_row_is_lost_while_shards_move, a_single_server_updates_in_place)
