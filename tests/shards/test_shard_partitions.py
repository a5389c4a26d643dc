"""Partitioned distributed tables give what partitioned plain tables do.

    tests/shards/test_shard_partitions.py PROGRAM
"""
import concurrent.futures
import contextlib
import itertools
import subprocess
import sys

import tap
from answers import expect, one, rows
from shard_twins import SMALL, twins
from shards import Shards

EVENTS = """create table owners (k int primary key) with (distributed_by = 'k'); insert into owners table probe;
    create table ev (k int references owners on delete cascade, day int, v text, primary key (k, day))
        partition by range (day) with (distributed_by = 'k');
    create table ev1 partition of ev for values from (10) to (20);
    create table ev2 partition of ev for values from (20) to (30) partition by hash (day);
    create table ev2a partition of ev2 for values with (modulus 2, remainder 0);
    create table ev2b partition of ev2 for values with (modulus 2, remainder 1);
    create table ev3 (gone int, v text, day int not null, k int not null) with (distributed_by = 'k');
    alter table ev3 drop gone; alter table ev attach partition ev3 for values from (30) to (40);
    insert into ev select k, day, 'v' || k from probe, generate_series(10, 39, 5) day;"""


def same_events(t):
    t.run("select tableoid::regclass, * from ev order by k, day")
    t.run(" union all ".join(f"(select {k}, count(*) from ev where k = {k})" for k in range(1, 25)) + " order by 1")


def statements_find_shard_and_partition():
    with twins(db, "changes") as t:
        t.run(EVENTS)
        for _ in range(3):
            for k in range(1, 7):
                t.run(f"insert into ev values ({k}, 31, 'one') on conflict (k, day) do update set v = ev.v || '+' "
                      "returning tableoid::regclass, *")
        t.run("insert into ev select k, 12 + k % 3 * 10 from probe order by k desc returning *")
        t.run("insert into ev3 (k, day) values (1, 33), (2, 33), (3, 33) returning *")
        t.run(SMALL + "; copy ev from stdin", b"1\t14\ta\n2\t24\tb\n3\t34\tc\n4\t14\td\n")
        for k in range(1, 7):
            t.fails("23514", f"insert into ev values ({k}, 99)")
            t.fails("23514", f"insert into ev2 values ({k}, 11)")
            t.fails("23503", f"insert into ev values (-{k}, 11)")
        t.run("update ev set day = 36, k = k where day = 10; update ev set k = k + 10 where day = 33")
        t.refuses("update ev set k = k + 1, day = 19 where day = 33", "both its key and its partition")
        t.run("merge into ev using probe p on ev.k = p.k and day = 31 when matched then update set day = 17 "
              "when not matched then insert values (p.k, 27)")
        t.run("select * from ev where day > 20 order by day, k limit 9 for update")
        t.run("delete from ev where (tableoid, ctid) in (select tableoid, ctid from ev order by day desc, k limit 7)")
        t.run("delete from owners where k % 5 = 0")
        t.run("select day, count(*), max(v) from ev join owners using (k) where day < 30 group by 1 order by 1")
        plan = "\n".join(rows(t.spread, "explain select * from ev where k = 3 and day = 15"))
        assert "the group of" in plan and "ev1" in plan and "ev3" not in plan, plan
        same_events(t)


def a_ctid_from_a_parent_names_one_row():
    with twins(db, "ctids") as t:
        t.run(EVENTS + "create table up (k int); create table down () inherits (up); insert into down values (3)")
        assert t.run("select count(*) from ev where ctid >= '(0,1)' and ctid < '(9,0)'") == t.run("select 144")
        t.run("""do $$ declare r record; place tid := (select ctid from up); begin
                 for r in select ctid, k from ev where day = 15 and k < 7 loop
                     update ev set v = '+' where ctid = r.ctid and k = r.k;
                     update ev1 set v = 'stale+' where ctid = r.ctid and k = r.k;
                     r.ctid := (select ctid from ev where day = 15 and k = r.k);
                     update ev1 set v = v || '+' where ctid = r.ctid and k = r.k;
                 end loop;
                 delete from ev where k = (select k from up where ctid = place);
                 insert into ev values (9, 11, (select '++' from up where ctid = place))
                     returning (select k from down where ctid = place) into r;
                 assert r.k = 3; end $$""")
        assert t.run("select v, count(*) from ev where v like '%+' group by v") == t.run("select '++', 6")
        t.refuses("select from (select ctid from ev limit 9) s where ctid < '(9,0)'", "cannot mix a ctid")
        one = "where k = 4 and day = 15"
        for table, source in itertools.product(("ev", "ev1"), repeat=2):
            fetched = (f"with f as materialized (select ctid c, ctid::text s from {table} {one}) "
                       "select count(*) from f, down")
            (place,) = rows(t.spread, f"select ctid from {source} {one}")
            for condition in (f"c = '{place}'", f"s = '{place}'", f"c in ('{place}', null)", f"tideq(c, '{place}')",
                              f"exists (select c intersect select '{place}')"):
                if table == source:
                    assert rows(t.spread, f"{fetched} where {condition}") == ["1"], condition
                else:
                    t.refuses(f"{fetched} where {condition}", "cannot mix a ctid")
        t.refuses(f"select from (select coalesce(ctid, '(0,1)') c from ev limit 9) g where c = '{place}'",
                  "cannot mix a ctid")


def a_statement_may_also_name_tables_that_only_home_has() -> None:
    with twins(db, "beside") as t:
        t.run("""create table p (k int, n int) partition by range (n) with (distributed_by = 'k');
                 create table p0 partition of p default; insert into p select g, g from generate_series(1, 30) g;
                 create temp table wanted as select k from p where n % 2 = 0;
                 create materialized view m as select k, n from p""")
        t.run("insert into wanted select k from p where n = 1")
        assert len(t.run("select * from p join wanted using (k) join m using (k, n) order by 1")) == 16
        t.run("update p set n = -n from wanted w where w.k = p.k")
        t.run("insert into p0 select k, 99 from wanted")
        t.run("create table copied as table p")
        t.same("copied")


def definitions_reach_all_partitions_in_all_groups():
    with twins(db, "definitions") as t:
        t.run(EVENTS + """create table rest partition of ev default; create table audit (k int);
            create table marks (k int, day int, foreign key (k, day) references ev) with (distributed_by = 'k');
            create function note() returns trigger language plpgsql as
                $$ begin insert into audit values (new.k); return null; end $$;
            create trigger note after insert on ev for each row execute function note();
            insert into ev select k, 50 + k from probe; create index on ev (v)""")
        for k in range(1, 7):
            t.fails("23514", f"create table x partition of ev for values from ({50 + k}) to ({51 + k})")
            t.fails("23503", f"insert into marks values ({k}, 15); alter table ev detach partition ev1")
        t.run("alter table ev add n serial; select count(distinct n), max(n) from ev")
        t.run("alter table ev drop n, alter v type varchar(9); drop table marks, rest; truncate ev2a")
        t.run("alter table ev detach partition ev1 concurrently")
        t.run("analyze ev; select reltuples from pg_class where oid in ('ev'::regclass, 'ev3'::regclass) order by 1")
        for sql in ("create table x (like ev); alter table ev attach partition x default",
                    "create table x partition of ev default with (distributed_by = 'day')",
                    "create table x partition of ev default with (reference)", "select rustdb_undistribute('ev3')"):
            t.refuses(sql, "must be distributed as")
        t.refuses("create unique index on ev (day, v)", "distribution key")
        t.same("ev1")
        t.same("audit")
        same_events(t)


def a_partition_may_come_while_a_statement_is_underway():
    """The groups get the statement when its rows are fetched, and number the partitions otherwise by then."""
    with twins(db, "underway") as t:
        t.run(EVENTS + "create table ev0 (like ev) with (distributed_by = 'k')")
        assert t.behind("alter table ev attach partition ev0 for values from (0) to (10)",
                        "select * from ev where day = 15 order by k")


def a_tree_is_converted_and_dumped_whole():
    with twins(db, "converted") as t:
        t.run(EVENTS)
        placed = "select count(*) from pg_class where relnamespace = 'converted'::regnamespace and reloptions > '{}'"
        for call, count in (("rustdb_undistribute('ev')", "1"), ("rustdb_distribute('owners', 'k', 5)", "8")):
            expect(t.spread, f"select {call}; {placed}", count)
            same_events(t)
        where = ["-h", db.host, "-p", str(db.port), "-U", "postgres"]
        dump = subprocess.run(["pg_dump", *where, "-n", "converted"], check=True, capture_output=True).stdout
        t.spread.query("drop schema converted cascade")
        subprocess.run(["psql", "-Xqv", "ON_ERROR_STOP=1", *where], input=dump, check=True, stdout=subprocess.DEVNULL)
        expect(t.spread, placed, "8")
        same_events(t)


def shards_move_under_changes_and_calls():
    with twins(db, "moves") as t, contextlib.closing(t.another()) as c, concurrent.futures.ThreadPoolExecutor() as pool:
        t.run(EVENTS.replace("'k'", "'k', shards = 3") + """create procedure turn(t int) language sql as
            $$ update ev set day = 59 - day, v = md5(v) where k = t and day >= 20 $$""")
        shard = one(c, "select rustdb_shard_of('ev', 1)")
        for group in (2, 3, 1):
            c.query(f"select rustdb_move_shard({shard}, {group})")
            move = pool.submit(c.query, "select rustdb_cluster_wait()")
            while not move.done():
                for k in range(1, 7):
                    t.run(f"call turn({k})")
            move.result()
            same_events(t)


with Shards(sys.argv[1], "--set", "autovacuum=off") as db:
    tap.run(statements_find_shard_and_partition, a_statement_may_also_name_tables_that_only_home_has,
            a_ctid_from_a_parent_names_one_row, definitions_reach_all_partitions_in_all_groups,
            a_partition_may_come_while_a_statement_is_underway, a_tree_is_converted_and_dumped_whole,
            shards_move_under_changes_and_calls)
