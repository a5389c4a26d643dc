"""A ctid that has left its statement stops matching when its row changes, and names no other row for hours."""
import sys

import tap
from answers import fails, rows, value, wait_until
from restoring import clock_of
from server import Server


def fill(name, n=3, definition=""):
    a.query(f"create table {name} (id int primary key, v int, body text) {definition}")
    if definition:
        a.query(f"create table {name}_all partition of {name} default")
    a.query(f"insert into {name} select i, 0 from generate_series(1, {n}) i")


def place(c, table, row=1):
    return value(c, f"select ctid from {table} where id = {row}")


def found(c, table, ctid):
    """Returns the ids of the rows that have the ctid. A look-up and a scan must agree."""
    query = f"select id from {table} where ctid = '{ctid}'"
    ids = rows(c, query)
    c.query("set enable_tidscan = off")
    assert rows(c, query) == ids
    c.query("reset enable_tidscan")
    return ids


def moves(c, table):
    """Returns whether an update moves a row, without showing a ctid."""
    return value(c, f"""with changed as (update {table} set v = v + 1 where id = 3 returning ctid)
                        select changed.ctid <> old.ctid from changed, {table} old where id = 3""") == "t"


def purge(c, table):
    """Returns when the slots of all deleted rows are free, which the same row of an unwatched table shows."""
    c.query(f"create table probe (i int); insert into probe values (0); delete from probe; select from {table} limit 1")
    wait_until(lambda: value(c, "with new as (insert into probe values (1) returning ctid) "
                                "select ctid = '(0,1)' from new") == "t", "purge")
    c.query("drop table probe")


def an_update_ends_a_ctid():
    for table, definition in ("plain", ""), ("parted", "partition by range (id)"):
        fill(table, definition=definition)
        for update in (f"update {table} set v = v where id = 1",
                       f"insert into {table} values (1) on conflict (id) do update set v = 7",
                       f"merge into {table} using (values (1)) s (k) on k = id when matched then update set v = 8",
                       f"update {table} set body = (select string_agg(md5(i::text), '') from generate_series(1, 99) i)",
                       f"update {table} set v = 9"):
            ctid = place(a, table)
            b.query(f"begin; {update}")
            assert found(b, table, ctid) == [] and found(a, table, ctid) == ["1"] and place(a, table) == ctid, update
            b.query("rollback")
            assert found(b, table, ctid) == ["1"], update
            b.query(update)
            assert found(a, table, ctid) == [] and found(a, table, place(a, table)) == ["1"], update


def every_way_out_of_a_statement_counts():
    a.query("create table kept (at tid); create table noted (at text)")
    a.query("create function keep(tid) returns bool language sql as 'insert into kept values ($1) returning true'")
    a.query("create function note() returns trigger language plpgsql as "
            "'begin insert into noted values (new.ctid); return null; end'")
    for sql in ("select ctid from t", "select ctid::text from t", "select array_agg(ctid) from t",
                "select max(ctid) from t",
                "select to_json(s) from (select ctid from t) s", "insert into kept select ctid from t",
                "insert into noted select ctid from t", "select from t where keep(ctid)",
                "insert into t values (4) returning ctid", "update t set v = 1 returning ctid",
                "copy (select ctid from t) to stdout",
                "begin; declare c cursor for select ctid from t; fetch c; commit",
                "do 'declare at tid; begin select ctid into at from t; end'",
                "create trigger note after insert on t for each row execute function note(); insert into t values (4)"):
        fill("t")
        a.query(sql)
        assert moves(b, "t"), sql
        a.query("drop table t")


def a_ctid_that_stays_in_its_statement_costs_nothing():
    fill("t", 9)
    for sql in ("delete from t where ctid in (select ctid from t where id > 7 limit 1) returning id",
                "delete from t where ctid = any (array(select ctid from t where id > 7 limit 1))",
                "delete from t where ctid not in (select min(ctid) from t group by id)",
                "select * from t where ctid >= '(0,0)' and ctid < '(9,0)' order by ctid",
                "select * from t tablesample bernoulli (50)", "analyze t",
                "create extension tsm_system_rows; select * from t tablesample system_rows (1)",
                "select count(distinct ctid) from t", "update t set v = 1 where ctid = '(0,1)'"):
        a.query(sql)
        assert not moves(b, "t"), sql
    a.query("drop table t")


def an_update_that_was_underway_at_the_first_read():
    for definition in "", "partition by range (id)":
        for end, ids in ("commit", []), ("rollback", ["1"]):
            fill("t", definition=definition)
            b.query("begin; update t set v = 1 where id = 1")
            ctid = place(a, "t")
            assert found(a, "t", ctid) == ["1"] and found(b, "t", ctid) == [] and place(b, "t") != ctid
            b.query(end)
            assert found(a, "t", ctid) == ids and (place(a, "t") == ctid) == bool(ids)
            assert rows(a, f"update t set v = 2 where ctid = '{ctid}' returning id") == ids
            a.query("drop table t")


def an_old_snapshot_reads_first():
    fill("t")
    a.query("begin isolation level repeatable read; select from t")
    b.query("update t set v = 1 where id = 1")
    ctid = place(a, "t")
    assert found(a, "t", ctid) == ["1"] and found(b, "t", ctid) == []
    fails(a, f"update t set v = 2 where ctid = '{ctid}'", "40001")
    a.query("rollback; drop table t")


def no_other_row_gets_the_ctid_until_vacuum():
    fill("t", 2000)
    a.query("create table seen as select ctid as at from t; delete from t where id % 2 = 0 or id > 500")
    taken = "select count(*) from t, seen where t.ctid = at"
    purge(a, "t")
    a.query("insert into t select generate_series(2001, 5000)")
    assert value(a, taken) == "250"
    a.query("vacuum t")
    for row in range(5001, 5004):
        a.query(f"insert into t select generate_series({row}000, {row}999)")
    assert int(value(a, taken)) > 1000
    a.query("drop table t, seen")


def emptied_pages_stay_also_if_they_are_frozen():
    """The pages of an unwatched table show when the background has given back all that it may."""
    for table in "t", "unwatched":
        a.query(f"create table {table} as select i, repeat('x', 900) from generate_series(1, 4000) i")
    a.query("vacuum freeze t")
    a.query("create table seen as select ctid as at from t; delete from t; delete from unwatched")
    wait_until(lambda: value(a, "select pg_relation_size('unwatched') < 1000000") == "t", "shrinking")
    a.query("insert into t select generate_series(1, 4000), repeat('y', 900)")
    assert value(a, "select count(*) from t, seen where t.ctid = at") == "0"
    a.query("drop table t, unwatched, seen")


def currtid2_follows_a_row_after_purge():
    fill("t")
    ctid = place(a, "t")
    for _ in range(3):
        b.query("update t set v = v + 1")
        purge(b, "t")
    assert value(a, f"select currtid2('t', '{ctid}')") == place(a, "t")
    b.query("delete from t where id = 1")
    assert value(a, f"select currtid2('t', '{ctid}')") == ctid
    a.query("drop table t")


def assert_protected(c, updated, deleted):
    c.query("update t set v = v + 1 where id = 1")
    purge(c, "t")
    c.query("insert into t select max(id) + 10 from t")
    assert found(c, "t", updated) == found(c, "t", deleted) == []


def read_and_delete(c):
    c.query("create table t (id int primary key, v int); insert into t values (1, 0), (2, 0), (3, 0)")
    places = place(c, "t"), place(c, "t", 2)
    c.query("delete from t where id = 2")
    return places


def restarts_change_nothing():
    with Server(sys.argv[1]) as s:
        places = read_and_delete(s.connect())
        for end in s.kill, s.stop, s.kill:
            end()
            c = s.start().connect()
            assert_protected(c, *places)
            assert moves(c, "t")
            c.query("checkpoint")


def the_watch_ends_after_some_hours():
    s = Server(sys.argv[1])
    set_clock = clock_of(s)
    with s:
        c = s.connect()
        places = read_and_delete(c)
        purge(c, "t")
        set_clock(3.9 / 24)
        assert_protected(c, *places)
        set_clock(8.1 / 24)
        assert not moves(c, "t")
        c.query("insert into t values (2, 0), (4, 0)")
        assert found(c, "t", places[1]) != []


def a_table_that_is_read_all_day_reuses_old_slots():
    s = Server(sys.argv[1])
    set_clock = clock_of(s)
    with s:
        c = s.connect()
        _, deleted = read_and_delete(c)
        purge(c, "t")
        for hours in 5, 10:
            set_clock(hours / 24)
            place(c, "t")
        c.query("insert into t values (4, 0)")
        assert found(c, "t", deleted) == ["4"] and moves(c, "t")


with Server(sys.argv[1]) as server:
    a, b = server.connect(), server.connect()
    tap.run(an_update_ends_a_ctid, every_way_out_of_a_statement_counts,
            a_ctid_that_stays_in_its_statement_costs_nothing,
            an_update_that_was_underway_at_the_first_read, an_old_snapshot_reads_first,
            no_other_row_gets_the_ctid_until_vacuum, emptied_pages_stay_also_if_they_are_frozen,
            currtid2_follows_a_row_after_purge, restarts_change_nothing,
            the_watch_ends_after_some_hours, a_table_that_is_read_all_day_reuses_old_slots)
