"""Many partitions: what a new one and a short statement cost, and that the lists kept for that stay right.

    tests/wire/test_partitions.py PROGRAM
"""
import random
import re
import sys

import server
import tap
import web
from pgwire import PgError

WORD = "a text that is too long to be inline "


def answer(c, sql):
    try:
        return c.query(sql)[-1].rows
    except PgError as e:
        return e.sqlstate


def number(c, sql):
    return int(c.query(sql)[-1].rows[0][0])


def a_new_partition_does_not_read_its_siblings():
    def pages_for(first, end):
        for k in range(first, end):
            a.query(f"select pg_stat_statements_reset(); create table many{k} partition of many for values from "
                    f"({k}0) to ({k + 1}0)")
            yield number(a, "select shared_blks_hit from pg_stat_statements where query like 'create table many%'")
    a.query("create table many (k int primary key, v text) partition by range (k)")
    early = min(pages_for(1, 6))
    a.query("begin")
    in_one_transaction = min(list(pages_for(6, 120))[-5:])
    a.query("commit")
    late = min(pages_for(120, 125))
    assert early > 0 and max(in_one_transaction, late) < early + 120, (early, in_one_transaction, late)


def a_new_referenced_partition_does_not_read_the_keys_to_its_siblings():
    def pages_for(first, end):
        for k in range(first, end):
            a.query(f"select pg_stat_statements_reset(); create table day{k} partition of day for values in ({k})")
            yield number(a, "select shared_blks_hit from pg_stat_statements where query like 'create table day%'")
    a.query("create table day (k int primary key) partition by list (k); create table entry (gone int, of_day int); "
            "alter table entry drop gone, add foreign key (of_day) references day on delete cascade")
    early, late = min(list(pages_for(1, 40))[-5:]), min(list(pages_for(40, 140))[-5:])
    assert 0 < late < early + 200, (early, late)
    assert number(b, "select count(*) from pg_constraint where conname ~ '^entry_of_day_fkey[0-9]+$'") == 139
    b.query("insert into day values (1), (139); insert into entry values (1), (139); delete from day139")
    assert answer(a, "table entry") == [[b"1"]] and answer(a, "insert into entry values (139)") == "23503"


def between_and_in_keep_their_plan():
    a.query("insert into many select k, 'v' || k from generate_series(10, 1249) k; create table plain as table many")
    for test in ("k between {0} and {0}5", "k in ({0}, 77, '{0}0')", "k not in ({0}, -5) and k between 30 and 50",
                 "v in ('v{0}', 'x')"):
        a.query("select pg_stat_statements_reset()")
        for k in (*range(11, 120, 9), -3):
            sql = "select sum(k) from {} where " + test.format(k)
            assert answer(a, sql.format("many")) == answer(a, sql.format("plain")), sql
        assert 0 < number(a, "select sum(plans) from pg_stat_statements where query like '%from many%'") <= 5, test
    for k in ("1", "2", "3", "4", "x", "5", "99999999999", "15"):
        sql = "delete from {} where k in ('" + k + "', 20) returning v"
        assert answer(a, sql.format("many")) == answer(a, sql.format("plain")), sql


def rows_find_their_partitions_whatever_was_attached_or_undone():
    kinds = {"list (t)": lambda k: f"in ('{WORD}{k}', {'null' if k == 7 else repr(str(99 - k))})",
             "range (t, k)": lambda k: f"from ('{WORD}{k}', minvalue) to ('{WORD}{k}', 100)"}
    rng = random.Random(35)
    for n, (key, bound) in enumerate(kinds.items()):
        a.query(f"create table t{n} (t text, k int) partition by {key}")
        present, order = set(), [*rng.sample(range(12), 12)]
        for step, k in enumerate(order):
            c = (a, b)[step % 2]
            c.query(f"begin; savepoint s; create table gone partition of t{n} for values {bound(k)}; table t{n}; "
                    f"rollback to s")
            c.query(f"create table t{n}_{k} (like t{n}); alter table t{n} attach partition t{n}_{k} for values "
                    f"{bound(k)}")
            present.add(k)
            if step == 4:
                c.query(f"create table t{n}_rest partition of t{n} default")
            if step in (6, 9):
                c.query(f"drop table t{n}_{order[step - 3]}" if step == 6 else f"alter table t{n} detach partition "
                        f"t{n}_{k}")
                present.remove(order[step - 3] if step == 6 else k)
            c.query("prepare transaction 'x'" if step == 10 else "commit")
            if step == 10:
                c.query("commit prepared 'x'")
            for i in range(12):
                table = f"t{n}_{i}" if i in present else f"t{n}_rest" if step >= 4 else None
                for value in [f"'{WORD}{i}'"] + (["null" if i == 7 else f"'{99 - i}'"] if n == 0 else []):
                    b.query("begin")
                    got = answer(b, f"insert into t{n} values ({value}, 1) returning tableoid::regclass")
                    b.query("rollback")
                    assert got == ([[table.encode()]] if table else "23514"), (key, step, value, got)
        assert answer(a, f"create table again partition of t{n} for values {bound(order[0])}") == "42P17"


def a_table_with_children_knows_who_references_it():
    a.query("create table pair (x int, y int, primary key (y, x)) partition by hash (y);"
            "create table pair1 partition of pair for values with (modulus 2, remainder 1);"
            "create table child (x int, y int, foreign key (y, x) references pair on delete cascade);"
            "create table pair0 partition of pair for values with (modulus 2, remainder 0);"
            "insert into pair select k, k from generate_series(1, 9) k; insert into child table pair; delete from "
            "pair where x > 2")
    assert number(b, "select count(*) from child") == 2 and answer(b, "truncate pair") == "0A000"


def a_foreign_key_goes_to_the_partition_of_its_key():
    a.query(f"""create table site (zone text, k int, primary key (k, zone)) partition by list (zone);
        create table far (gone int, k int not null, zone text not null) partition by hash (k);
        alter table far drop gone; alter table site attach partition far for values in ('{WORD}');
        create table far0 partition of far for values with (modulus 2, remainder 0);
        create table far1 partition of far for values with (modulus 2, remainder 1);
        create table near partition of site default;
        insert into site values ('{WORD}', 1), ('{WORD}', 3), ('here', 2);
        create table visit (k int, zone text, foreign key (zone, k) references site (zone, k));
        create table wider (k bigint, zone varchar, foreign key (k, zone) references site)""")
    a.query(f"begin; insert into visit values (3, '{WORD}')")
    locked = "select relname from pg_locks join pg_class on oid = relation where relname in ('far0', 'far1', 'near')"
    assert answer(b, locked) == answer(b, "select tableoid::regclass from site where k = 3")
    assert answer(b, "select from site where k = 3 for update nowait") == "55P03"
    a.query("commit")
    for table in ("visit", "wider"):
        assert answer(a, f"insert into {table} values (1, '{WORD}'), (2, 'here') returning k") == [[b"1"], [b"2"]]
        for missing in (f"2, '{WORD}'", "1, 'here'"):
            assert answer(a, f"insert into {table} values ({missing})") == "23503"
    assert [answer(b, f"delete from site where k = {k}") for k in (1, 2, 3)] == ["23503"] * 3


def a_running_copy_takes_partitions_as_they_are_when_their_rows_come():
    a.query("""create table loaded (k int, v int, g int generated always as (v + 1) stored) partition by list (k);
        create table loaded1 partition of loaded for values in (1);
        create table loaded2 partition of loaded for values in (2);
        create table loaded3 partition of loaded for values in (3); insert into loaded values (2, 0)""")
    a._send(b"Q", b"copy loaded (k, v) from stdin\0")
    assert a._receive()[0] == b"G"
    a._send(b"d", b"1\t1\n" * 3000)
    b.query("set lock_timeout = '20s'; truncate loaded2; create index on loaded2 (g)")
    b.query("alter table loaded2 add check (v >= 0)")
    b.query("vacuum full loaded2")
    b.query("begin; lock loaded3")
    a._send(b"d", b"".join(b"2\t%d\n" % v for v in range(3000)))
    a._send(b"c", b"")
    assert a.read_results()[0].tag == "COPY 6000"
    assert number(b, "set local enable_seqscan = off; select count(*) from loaded2 where g > 0") == 3000
    b.query("commit; reset lock_timeout")


def make_days():
    a.query("""create table days (day int, sensor int, note text) partition by range (day);
               do $$ begin for d in 0..11 loop
               execute format('create table days%s partition of days for values from (%s) to (%s)', d, d, d + 1);
               end loop; end $$;
               insert into days select g / 40, g % 40, 'note ' || g from generate_series(0, 479) g;
               create index on days (sensor, day); analyze days""")


def a_limit_reads_only_the_first_partitions_of_the_order():
    make_days()
    for order, first, expected in ("day desc, note", "days11", [11, 11, 10]), ("day, note", "days0", [0, 0, 1]):
        sql = f"select day from days where sensor in (3, 23) order by {order} limit 3"
        assert [int(day) for (day,) in answer(a, sql)] == expected
        assert [int(day) for (day,) in answer(a, f"{sql} offset 1")][:2] == expected[1:]
        read = [line for (line,) in answer(a, f"explain (analyze) {sql}") if b" on days" in line and b"loops=" in line]
        assert len(read) == 2 and any(f" on {first} ".encode() in line for line in read), read


def repeated_scans_of_partitions_need_no_more_memory():
    """With the divisor, no partition's scan is kept from one loop to the next."""
    def used_after(subquery, loops):
        a.query(f"begin; declare c cursor for select ({subquery}) from generate_series(1, 1000) g; move {loops} c")
        metrics = web.request(s, "GET", "/metrics", user=None).body.decode()
        a.query("rollback")
        return float(re.findall(r"^rustdb_memory_used_bytes (.*)", metrics, re.MULTILINE)[0])
    a.query("set debug_threshold_divisor = 1000000; set max_parallel_workers_per_gather = 0")
    for switches, subquery in (
            ("indexscan bitmapscan", "select max(note) from days where upper(note) ~ ('1' || g + random()::int)"),
            ("indexscan bitmapscan", "select day from days where sensor + random() > 40 + g order by day desc limit 1"),
            ("seqscan indexscan", "select max(note) from days where sensor in (1, g) and random() < 2"),
            ("seqscan bitmapscan", "select max(lower(note)) from days where sensor < g % 3 and random() < 2"),
            ("", "select count(*) from days where sensor = (select g + random()::int) or note in (select 'x')")):
        for switch in "seqscan", "indexscan", "bitmapscan":
            a.query(f"set enable_{switch} = {switch not in switches}")
        few, many = used_after(subquery, 10), used_after(subquery, 300)
        assert many < few + (2 << 20), (subquery, few, many)
    a.query("reset all")


with server.Server(sys.argv[1], "--set", "max_prepared_transactions=1", "--set",
                   "pg_stat_statements.track_planning=on") as s:
    a, b = s.connect(), s.connect()
    a.query("create extension if not exists pg_stat_statements")
    tap.run(a_new_partition_does_not_read_its_siblings,
            a_new_referenced_partition_does_not_read_the_keys_to_its_siblings, between_and_in_keep_their_plan,
            rows_find_their_partitions_whatever_was_attached_or_undone, a_table_with_children_knows_who_references_it,
            a_foreign_key_goes_to_the_partition_of_its_key,
            a_running_copy_takes_partitions_as_they_are_when_their_rows_come,
            a_limit_reads_only_the_first_partitions_of_the_order, repeated_scans_of_partitions_need_no_more_memory)
