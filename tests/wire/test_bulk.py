#!/usr/bin/python3
"""Large changes of indexed tables: deferred entries, rollbacks in the background, and dead entries that scans skip.

    tests/wire/test_bulk.py PROGRAM
"""
import subprocess
import sys

import server
import tap
from pgwire import Connection, PgError


def answer(c: Connection, sql: str) -> str:
    """The last value of the last statement, its tag if it has no rows, or the SQLSTATE."""
    try:
        result = c.query(sql)[-1]
    except PgError as e:
        return str(e.sqlstate)
    return str(result.rows[-1][-1].decode() if result.rows else result.tag)


def every_kind_of_index_gets_the_entries_of_a_large_update() -> None:
    a.query("""create table t (id int primary key, k int, u int unique, tags int[]);
               create index on t (k); create index on t ((k * 2)) where id % 2 = 0; create index on t using gin (tags);
               insert into t select i, i, i, array[i % 10, 10] from generate_series(1, 1000) i""")
    assert answer(a, "update t set k = k + 1000") == "UPDATE 1000"
    assert len(a.query("update t set k = k + 1000 returning id")[-1].rows) == 1000
    for condition, rows in (("id > 0", 1000), ("k > 2000", 1000), ("u > 0", 1000), ("tags @> '{3}'", 100),
                            ("k * 2 > 4000 and id % 2 = 0", 500)):
        assert answer(a, f"select count(*) from t where {condition}") == str(rows), condition


def unique_keys_are_checked_as_before() -> None:
    assert answer(a, "update t set k = 0, u = case id when 900 then 1100 else u + 1000 end") == "23505"
    assert answer(a, """with late as (insert into t values (500, 0, 0))
                        update t set k = 0""") == "23505"
    assert answer(a, "select count(*) from t where k > 2000") == "1000"


def a_routine_finds_the_rows_that_its_statement_has_changed() -> None:
    a.query("""create function moved() returns bigint language plpgsql as $$
               begin
                   begin perform count(*) from t where k < 0; raise exception 'undone'; exception when others then end;
                   return (select count(*) from t where k < 0);
               end $$""")
    a.query("begin; update t set k = -1 - case when id % 300 = 0 then moved() else 0 end where id > 0")
    assert answer(a, "select string_agg(k::text, ' ' order by id) from t where k < -1") == "-300 -600 -900"
    assert answer(a, "select count(*) from t where k < 0") == "1000"
    a.query("rollback")


def a_failed_update_leaves_no_entries() -> None:
    a.query("begin; savepoint s")
    assert answer(a, "update t set k = -1 + 0 / (id - 900)") == "22012"
    a.query("rollback to s; update t set k = -1 where id <= 100; commit")
    assert answer(a, "select count(*) from t where k < 0") == "100"


def foreign_keys_find_the_rows_that_have_moved() -> None:
    a.query("""create table tree (id int primary key, parent int references tree, k int);
               create index on tree (parent); create index on tree (k);
               insert into tree select i, case i when 400 then 500 end, i from generate_series(1, 500) i""")
    assert answer(a, "update tree set k = -k, id = case id when 500 then 501 else id end") == "23503"
    assert answer(a, "update tree set parent = id - 1 where id > 1") == "UPDATE 499"
    assert answer(a, "update tree set parent = id + 1") == "23503"


def partitions_get_their_entries() -> None:
    a.query("""create table p (id int primary key, k int) partition by hash (id); create index on p (k);
               create table p0 partition of p for values with (modulus 2, remainder 0);
               create table p1 partition of p for values with (modulus 2, remainder 1);
               insert into p select i, i from generate_series(1, 500) i;
               update p set k = -k""")
    assert answer(a, "select count(*) from p where k < 0") == "500"
    assert answer(a, "insert into p values (500, 0)") == "23505"


def new_snapshots_skip_dead_entries_and_old_ones_do_not() -> None:
    b.query("begin isolation level repeatable read; select 1")
    a.query("delete from t where id between 2 and 800")
    for _ in range(2):
        assert answer(a, "select id from t where id > 1 order by id limit 1") == "801"
        assert answer(a, "select id from t where id < 801 order by id desc limit 1") == "1"
    a.query("insert into t values (400)")
    assert answer(a, "select id from t where id > 1 order by id limit 1") == "400"
    assert answer(a, "select id from t where id < 801 order by id desc limit 1") == "400"
    assert answer(b, "select count(*) from (select id from t order by id) x") == "1000"
    b.query("rollback")


def a_large_rollback_has_ended_for_its_client() -> None:
    a.query("""create table big (id int primary key, k int, wide text); create index on big (k);
               alter table big alter wide set storage external;
               insert into big select i, i, repeat('x', 1900) from generate_series(1, 100) i""")
    a.query("begin; update big set k = -k")
    a.query("update big set wide = translate(wide, 'xy', 'yx');" * 100)  # 20 MB of undo
    xid = answer(a, "select pg_current_xact_id()")
    a.query("rollback")
    assert answer(b, f"select pg_xact_status('{xid}')") == "aborted"
    assert answer(b, "select count(*) from big where k < 0") == "0"
    assert answer(b, "select k from big where id = 1 for update skip locked") == "1"
    assert answer(b, "insert into big values (2)") == "23505"
    b.query("alter table big drop column wide")
    assert answer(b, "select count(*) from big where id > 0") == "100"


def scans_from_disk_find_every_row() -> None:
    a.query("""create table cold (id int, k int, wide text); alter table cold alter wide set storage external;
               insert into cold select i, i * 389 % 1000, repeat('x', 1500) from generate_series(1, 1000) i;
               create index on cold (id); create index on cold (k)""")
    for condition, left_out in (("id > 0", "bitmapscan"), ("k >= 0", "bitmapscan"), ("k >= 0", "indexscan")):
        assert not s.has_warned(), s.log()
        s.stop()
        s.start()
        sql = f"set enable_{left_out} = off; select sum(id + length(wide)) from cold where {condition}"
        assert answer(s.connect(), sql) == "2000500", condition


def the_directory_is_sound() -> None:
    assert not s.has_warned(), s.log()
    s.stop()
    subprocess.run([sys.argv[1], "check", s.data], check=True, stdout=subprocess.DEVNULL)


with server.Server(sys.argv[1], "--set", "enable_seqscan=off") as s:
    a, b = s.connect(), s.connect()
    tap.run(every_kind_of_index_gets_the_entries_of_a_large_update, unique_keys_are_checked_as_before,
            a_routine_finds_the_rows_that_its_statement_has_changed, a_failed_update_leaves_no_entries,
            foreign_keys_find_the_rows_that_have_moved, partitions_get_their_entries,
            new_snapshots_skip_dead_entries_and_old_ones_do_not, a_large_rollback_has_ended_for_its_client,
            scans_from_disk_find_every_row, the_directory_is_sound)
