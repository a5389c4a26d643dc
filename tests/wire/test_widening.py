"""Integer and numeric columns are widened in place, and then behave as if they had always been wide.

    tests/wire/test_widening.py PROGRAM [SEED]

The table t is compared with its twin, which was created with the wide types and has no index.
"""
import random
import sys
from unittest import mock

import tap
from answers import cells, value, wait_until
from cluster import Cluster
from damage import INDEX, Directory
from pgwire import Connection
from streams import refusal

PROGRAM = sys.argv[1]
dice = random.Random(int(sys.argv[2]) if len(sys.argv) > 2 else 1)
INTS = [-2**31, -2**31 + 1, -1, 0, 7, 2**31 - 2, 2**31 - 1, "null"]
BIGINTS = INTS + [-2**63 + 1, -2**31 - 1, 2**31, 2**32 + 7, 2**63 - 1]
SMALLINTS = [-2**15, -1, 0, 2**15 - 1, "null"]
NUMERICS = ["'NaN'", -1.5, 0, "9999999999.99", "null"]
Values = dict[str, list[object]]
NARROW: Values = {"a": INTS, "b": SMALLINTS, "c": INTS, "n": NUMERICS}
WIDE: Values = {"a": BIGINTS, "b": SMALLINTS + [-2**15 - 1, 2**15, 2**40], "c": BIGINTS,
                "n": NUMERICS + ["1e25", "-1e25", "-92233720368547758.08"]}
WIDE_NUMERIC = "numeric(30, 2)"
WIDEN = ("alter table t alter b type int; alter table t alter a type bigint, alter b type bigint, alter c type bigint,"
         f" alter n type {WIDE_NUMERIC}, alter filled type bigint, alter nan type {WIDE_NUMERIC}")
DIGEST = "select count(*), sum(hashtext(row(id, a, b, c, n, filled, nan)::text)) from {}"
FILES = "select array_agg(relfilenode order by oid) from pg_class where relname ~ '^t(_|$)'"


def both(c: Connection, sql: str) -> None:
    c.query(f"{sql.format('t')}; {sql.format('twin')}")


def insert(c: Connection, values: Values, count: int) -> None:
    made = (", ".join(str(dice.choice(choices)) for choices in values.values()) for _ in range(count))
    both(c, "insert into {} values " + ", ".join(f"({dice.randrange(1000)}, {row})" for row in made))


def create(c: Connection, options: str = "", more: str = "", count: int = 300) -> None:
    c.query(f"""drop table if exists t, twin;
        create table t (id int, a int, b smallint, c int, n numeric(12, 2) {more}) {options};
        create table twin (id int, a bigint, b bigint, c bigint, n numeric(30, 2),
                           filled bigint default -5, nan numeric(30, 2) default 'NaN');
        create index on t (a, b desc) include (c); create index on t (b desc nulls last, a nulls first);
        create index on t (n)""")
    insert(c, NARROW, count)
    c.query("alter table t add filled int default -5, add nan numeric(5, 2) default 'NaN'")


def change(c: Connection, values: Values) -> None:
    for column, choices in [*values.items(), ("c", INTS), ("c", INTS), ("filled", values["c"])]:
        both(c, f"update {{}} set {column} = {dice.choice(choices)} where id % 17 = {dice.randrange(17)}")
        insert(c, values, 8)
    both(c, f"delete from {{}} where id % 17 = {dice.randrange(17)}")


def condition(column: str) -> str:
    x, y = dice.choices(WIDE[column], k=2)
    return column + dice.choice([f" {op} {x}" for op in ("=", "=", "<", "<=", ">", ">=", "<>")] +
                                [" is null", " is not null", f" in ({x}, {y})", f" between {x} and {y}"])


def compare(c: Connection, count: int = 12) -> None:
    queries = [DIGEST, "select min(a), max(a), min(b), max(b), min(c), max(c), max(n) from {}",
               "select a, b, c from {} order by a, b desc, c", "select b, a from {} order by b nulls first, a desc",
               "select a, count(*) from {} group by a order by a", "select distinct b from {} order by b",
               "select count(*) from {} join (values (-1), (4294967303)) v (c) using (c)"]
    for _ in range(count):
        test = dice.choice([condition(dice.choice("aabbcn")), f"{condition('a')} and {condition('b')}",
                            f"(a, b) > ({dice.choice(BIGINTS)}, 0)"])
        queries.append(dice.choice([DIGEST, "select count(*), sum(a), sum(b) from {}"]) + f" where {test}")
    for query in queries:
        expected = cells(c, query.format("twin"))
        for scans, indexes in ("off", "on"), ("on", "off"):
            found = cells(c, f"set local enable_seqscan = {scans}; set local enable_indexscan = {indexes};"
                             f"set local enable_bitmapscan = {indexes}; {query.format('t')}")
            assert found == expected, (query, indexes, found[:3], expected[:3])


def widen(c: Connection) -> None:
    files = value(c, FILES)
    c.query(WIDEN)
    assert value(c, FILES) == files


def crash_and_check() -> Connection:
    server.kill()
    status, output = server.command("check")
    assert status == 0, output
    return server.start().connect()


def rows_and_indexes() -> None:
    c = server.connect()
    create(c)
    widen(c)
    change(c, WIDE)
    compare(c, 150)
    c.query("analyze t")
    assert value(c, "select most_common_vals::text ~ '-2147483648' from pg_stats where attname = 'c'") == "t"
    for sql in "vacuum t", "reindex index concurrently t_b_a_idx", "vacuum full t", "truncate t, twin":
        c.query(sql)
        change(c, WIDE)
        compare(c)


def old_pages_take_values_that_fit() -> None:
    c = server.connect()
    c.query("create table fit as select 1 a, 1 b; alter table fit alter a type bigint")
    for change_of_rows, a_in_first_page in (("update fit set a = -2", "-2"), ("insert into fit values (-3)", "-2,-3"),
                                            ("update fit set a = 1e10 where b = 1", "-3")):
        c.query(change_of_rows)
        assert value(c, "select string_agg(a::text, ',') from fit where ctid <= '(0,2)'") == a_in_first_page
    assert value(c, "select sum(a) from fit") == "9999999997"


def old_snapshots() -> None:
    c, old = server.connect(), server.connect()
    create(c)
    old.query("begin isolation level repeatable read; select 1")
    change(c, NARROW)
    widen(c)
    change(c, WIDE)
    compare(old)
    assert value(old, "select count(*) from t") == "300"
    old.query("commit")


def rollbacks_and_crashes() -> None:
    c = server.connect()
    for end in "rollback", "checkpoint", "prepare transaction 'p'":
        create(c)
        c.query("begin; update t set filled = filled, c = c")
        widen(c)
        both(c, "insert into {} (id, filled) values (1, 1e10)")
        change(c, WIDE)
        c.query(end)
        c = c if end == "rollback" else crash_and_check()
        c.query("rollback prepared 'p'" if "prepare" in end else "")
        change(c, NARROW)
        compare(c)
    widen(c)
    change(c, WIDE)
    compare(crash_and_check())


def frozen_and_packed_rows() -> None:
    c = server.connect()
    create(c, more="".join(f", p{i} text default repeat('p', 200)" for i in range(8)), count=900)
    size = "select rustdb_disk_size('t')"
    plain = int(value(c, size))
    c.query("vacuum freeze t")
    assert int(value(c, size)) < plain - (256 << 10)
    widen(c)
    compare(c, 60)
    change(c, WIDE)
    c.query("vacuum freeze t")
    compare(c)
    create(c, more="".join(f", p{i} bigint default 1" for i in range(800)), count=15)
    widen(c)
    compare(c, 3)


def keys_that_have_run_out() -> None:
    c = server.connect()
    c.query("""create table k (id int generated by default as identity (start 2147483646) primary key);
        create table f (id int references k on update cascade, part int default 1) partition by list (part);
        create table f1 partition of f default; create index on f (id, part);
        insert into k values (default), (default); insert into f values (2147483646)""")
    assert "2200H" in refusal(c.query, "insert into k default values")
    c.query("alter table k alter id type bigint; insert into k default values; insert into f values (2147483646)")
    c.query("alter table f alter id type bigint; insert into f values (2147483648)")
    for key in 2147483647, 2147483648:
        assert "23505" in refusal(c.query, f"insert into k values ({key})")
    assert "23503" in refusal(c.query, "delete from k where id = 2147483648")
    c.query("delete from k where id = 2147483647; update k set id = -id * 2")
    assert "23503" in refusal(c.query, "insert into f values (2147483647)")
    assert value(c, "select sum(id) from f join k using (id)") == "-12884901880"


def serializable_sees_conflicts() -> None:
    c, other = server.connect(), server.connect()
    c.query("create table duty as select id, -1 a from generate_series(1, 2) id; alter table duty alter a type bigint")
    for number, session in enumerate((c, other), 1):
        session.query(f"begin isolation level serializable; select from duty where a < 0;"
                      f"update duty set a = 1 where id = {number}")
    c.query("commit")
    assert "40001" in refusal(other.query, "commit")


def copies_and_repair() -> None:
    server.run("create database original")
    c = server.connect(database="original")
    create(c)
    widen(c)
    change(c, WIDE)
    c.close()
    server.run("create database copied template original")
    compare(server.connect(database="copied"))
    server.stop()
    newest = max(page.object for page in server.pages() if page.kind == INDEX)
    server.break_pages(lambda page: page.kind == INDEX and page.object >= newest - 2)
    report = server.repair()
    assert "rebuilt" in report and "t_a_b_c_idx" in report and "t_b_a_idx" in report, report
    c = server.connect(database="copied")
    compare(c)
    change(c, WIDE)
    compare(c)


def history_and_slots() -> None:
    c = server.connect()
    c.query("create table h (k int primary key, v int) with (history = '1 day'); insert into h values (-1, -1)")
    c.query("select pg_create_logical_replication_slot('s', 'test_decoding')")
    first = value(c, "select pg_current_wal_lsn()")
    c.query("update h set v = -2; alter table h alter k type bigint, alter v type bigint; update h set v = -3")
    second = value(c, "select pg_current_wal_lsn()")
    c.query("update h set v = 1e10")
    assert cells(c, f"select coalesce(new ->> 'v', new ->> 'rewritten') from rustdb_changes('{{h}}', '{first}')") == [
        ["-2"], ["true"], ["-3"], ["10000000000"]]
    assert cells(c, "select substring(data from 'k.*') from pg_logical_slot_get_changes('s', null, null)"
                    " where data ~ '^table'") == [
        ["k[integer]:-1 v[integer]:-2"], ["k[bigint]:-1 v[bigint]:-3"], ["k[bigint]:-1 v[bigint]:10000000000"]]
    c.query(f"select pg_drop_replication_slot('s'); set as_of = '{second}'")
    assert cells(c, "table h") == [["-1", "-3"]]
    c.query(f"set as_of = '{first}'")
    assert "72000" in refusal(c.query, "table h")


def on_shards() -> None:
    with Directory(PROGRAM, "--set", "debug_groups=3") as d:
        c = d.start().connect()
        for options in "with (distributed_by = 'id')", "with (reference)":
            create(c, options)
            widen(c)
            change(c, WIDE)
            compare(c)
        c.query("create table by_n (n numeric) with (distributed_by = 'n'); insert into by_n select n from t")
        count = "select count(*) from {} where n = 9999999999.99"
        assert value(c, count.format("by_n")) == value(c, count.format("twin")) != "0"


def on_a_follower() -> None:
    with Cluster(PROGRAM) as cluster:
        c, reader = cluster.leader().connect(), cluster.followers()[0].local()
        create(c)
        for step, values in enumerate((NARROW, WIDE)):
            change(c, values)
            c.query(f"create table step{step} ()")
            wait_until(lambda: value(reader, f"select to_regclass('step{step}')"), "the follower has the rows")
            compare(reader)
            c.query(WIDEN if values is NARROW else "")


def numerics_of_variable_width() -> None:
    with mock.patch.dict(globals(), WIDEN=WIDEN.replace(WIDE_NUMERIC, "numeric(50, 2)")):
        for case in rows_and_indexes, old_snapshots, rollbacks_and_crashes, frozen_and_packed_rows, on_shards:
            case()


with Directory(PROGRAM, "--set", "max_prepared_transactions=2") as server:
    server.start()
    tap.run(rows_and_indexes, old_pages_take_values_that_fit, old_snapshots, rollbacks_and_crashes,
            frozen_and_packed_rows, keys_that_have_run_out, serializable_sees_conflicts, copies_and_repair,
            history_and_slots, on_shards, on_a_follower, numerics_of_variable_width)
