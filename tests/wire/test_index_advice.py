"""rustdb_index_advice: what it advises, what it never does, and whose rights it has.

    tests/wire/test_index_advice.py PROGRAM
"""
import sys

import tap
from server import Server


def rows(sql, connection=None):
    return [tuple(v and v.decode() for v in row) for row in (connection or admin).query(sql)[-1].rows]


def surplus(table):
    return dict(rows(f"select index_name, kind from rustdb_index_advice where table_name::text ~ '^{table}' "
                     "and index_name is not null"))


def missing(connection=None):
    """By command, how many statements gain."""
    found = rows("select command, cardinality(statements), saved_ms > 0 and 1 < all (speedups) "
                 "from rustdb_index_advice where kind = 'missing'", connection)
    assert all(gains == "t" for _, _, gains in found)
    return {command.removeprefix("CREATE INDEX ON "): int(n) for command, n, _ in found}


def unchecked(connection=None):
    return [row[0] for row in rows("select reason from rustdb_index_advice where kind = 'unchecked'", connection)]


def run(*statements, connection=None):
    admin.query("select pg_stat_statements_reset()")
    for sql in statements:
        (connection or admin).query(sql)


def surplus_indexes_are_named():
    admin.query("""
        create table s (id int primary key, a int, b int, c text, d int, parent int references s, r int4range,
                        e int not null, exclude using gist (r with &&));
        create index s_id on s (id); create index s_a on s (a); create index s_ab on s (a, b);
        create index s_ab2 on s (a, b); create index s_b on s (b); create index s_some on s (b) where a > 0;
        create index s_c on s (c); create index s_c_pattern on s (c text_pattern_ops);
        create index s_lower on s (lower(c)); create index s_lower2 on s (lower(c), a);
        create index s_upper on s (upper(c)); create unique index s_d on s (d); create unique index s_d2 on s (d);
        create index s_parent on s (parent); create index s_r on s using gist (r); create unique index s_e on s (e);
        alter table s replica identity using index s_e""")
    admin.query("set enable_seqscan = off; select * from s where a = 1; select * from s where b = 1; "
                "reset enable_seqscan")
    assert surplus("s$") == {"s_id": "duplicate", "s_a": "redundant", "s_ab2": "duplicate", "s_r": "duplicate",
                             "s_lower": "redundant", "s_some": "unused", "s_c": "unused", "s_c_pattern": "unused",
                             "s_lower2": "unused", "s_upper": "unused"}
    for command, in rows("select command from rustdb_index_advice where table_name = 's'::regclass"):
        admin.query(command.replace("INDEX public.s_a", "INDEX CONCURRENTLY public.s_a"))
    assert surplus("s$") == {}


def the_counts_say_since_when_they_run():
    def is_since_now(then):
        return rows(f"{then}; select counted_since >= now(), index_bytes > 0, command from rustdb_index_advice "
                    "where index_name::text ~ 'Odd'")
    admin.query('create schema "a b"; create table "a b".t as select 1 as n')
    assert is_since_now('create index "Odd;" on "a b".t (n)') == [("t", "t", 'DROP INDEX "a b"."Odd;"')]
    assert is_since_now("select")[0][0] == "f" and is_since_now("select pg_stat_reset()")[0][0] == "t"


def partitions_are_judged_as_one_table():
    admin.query("create table p (k int, a int, b int, c int, pad text) partition by range (k); "
                "create table p1 partition of p for values from (0) to (4000); "
                "create table p2 (pad text, c int, b int, a int, k int); "
                "alter table p attach partition p2 for values from (4000) to (9000); "
                "create index p_a on p (a); create index p_b on p (b); "
                "insert into p select i, i, i, i, repeat('x', 50) from generate_series(1, 8000) i; analyze p")
    run("select * from p2 where a = 1", "select * from p where c = 5")
    assert surplus("p") == {"p_b": "unused"} and missing() == {"public.p (c)": 1}


def missing_indexes_are_found_by_planning():
    for sql, index in (
            ("select * from orders where customer = 7", "orders (customer)"),
            ("select * from orders where region = 3 and kind = 4", "orders (kind, region)|orders (region, kind)"),
            ("select * from orders where region = 3 order by made desc limit 10",
             "orders (region, made)|orders (made)"),
            ("select count(1) from orders where made between date '2020-01-05' and date '2020-01-05' + interval '1h'",
             "orders (made)"),
            ("update orders set note = 'a' where customer in (1, 2)", "orders (customer)"),
            ("select * from customers c join orders o on o.customer = c.id where c.id = 5", "orders (customer)"),
            ("select (select sum(region) from orders where customer = c.id) from customers c where id = 5",
             "orders (customer)"),
            ("with mine as materialized (select * from by_view where buyer = 3) table mine", "orders (customer)")):
        run(sql)
        found = list(missing())
        assert len(found) == 1 and found[0].removeprefix("public.") in index.split("|"), (sql, found, unchecked())
    run("select sum(region) from orders", "select * from orders where is_paid", "select * from orders where id = 1")
    assert missing() == {} and unchecked() == []


def one_index_serves_several_statements_and_is_then_used():
    run("select * from orders where region = 3 and kind = 4", "select * from orders where region = 3",
        "select * from orders where kind = 4")
    found = missing()
    assert sorted(found.values()) == [1, 2], found
    for index in found:
        admin.query(f"create index on {index}")
    assert missing() == {}
    assert "Index" in rows("explain select * from orders where region = 3 and kind = 4")[0][0]
    for name, in rows("select indexname from pg_indexes where tablename = 'orders' and indexname !~ 'pkey'"):
        admin.query(f"drop index {name}")


def statements_are_shown_to_those_who_may_see_them():
    admin.query("create role ann login; create role bob login; create role watcher login in role pg_monitor; "
                "grant select on orders to ann")
    ann, bob, watcher = (server.connect(name) for name in ("ann", "bob", "watcher"))
    run("select * from orders where customer = 7", connection=ann)
    assert missing(ann) == missing(watcher) == {"public.orders (customer)": 1}
    assert missing(bob) == {} and unchecked(bob) == []
    admin.query("revoke select on orders from ann")
    assert missing(ann) == {} and "permission denied" in unchecked(ann)[0], unchecked(ann)


def a_monitor_learns_no_values_of_a_table():
    def gain(condition):
        monitor.query(f"create or replace temp view orders with (security_invoker) as "
                      f"select is_paid as customer from secret where {condition}; grant select on orders to public")
        return rows("select command, speedups from rustdb_index_advice where kind in ('missing', 'unchecked')", monitor)
    admin.query("create role app login; create role monitor login in role pg_monitor; create table secret as "
                "select id, least(id, 100) as pay, is_paid, note from orders; "
                "create statistics joint on id, pay from secret; analyze secret; grant select on orders, secret to app")
    monitor = server.connect("monitor")
    run("select * from orders where customer = 7", connection=server.connect("app"))
    assert gain("pay = 100") == gain("pay = 101") != []
    assert gain("pay = 100 and id = 5") == gain("pay = 101 and id = 5")
    assert gain("id < 50") == gain("id < 19000")


def no_code_of_a_user_runs():
    admin.query("create role author login; create schema authors authorization author; "
                "grant select on orders to author")
    author = server.connect("author")
    author.query("create sequence authors.calls; grant all on authors.calls to public")
    for name, volatility in ("fixed", "immutable"), ("steady", "stable"):
        author.query(f"create function authors.{name}() returns int {volatility} language plpgsql "
                     "as $$ begin raise warning 'ran'; perform nextval('authors.calls'); return 1; end $$")
    author.query("create domain authors.checked as int check (value >= authors.fixed()); "
                 "create view authors.v as select * from orders where customer = '5'::authors.checked")
    run("select * from orders where customer = authors.fixed()", "table authors.v",
        "select * from orders where id < 9000 and id > 0 and customer = (select authors.steady())",
        "select * from orders where customer = authors.steady() limit 9", connection=author)
    before = rows("select last_value from authors.calls")
    assert sum(missing().values()) >= 3, unchecked()
    assert rows("select last_value from authors.calls") == before


def what_cannot_be_planned_is_said_and_nothing_waits():
    admin.query("create table gone as table orders")
    run("select * from gone where customer = 1", "drop table gone", "select * from orders where customer = 7")
    holder = server.connect()
    holder.query("begin; lock orders")
    assert missing() == {} and len(reasons := unchecked()) == 2
    assert any('"gone" does not exist' in r for r in reasons) and any("lock" in r for r in reasons), reasons
    holder.query("rollback")


with Server(sys.argv[1], "--set", "autovacuum=off") as server:
    admin = server.connect()
    admin.query("""
        create table customers (id int primary key); insert into customers select generate_series(1, 2000);
        create table orders (id int primary key, customer int, region int, kind int, made timestamp, is_paid bool,
                             note text, extra json);
        insert into orders select i, i % 2000, i % 199, i % 211, '2020-01-01'::date + i * interval '1 min', i % 2 = 0,
                                  repeat('x', 200) from generate_series(1, 20000) i;
        create view by_view as select customer as buyer, note from orders; analyze""")
    tap.run(
        surplus_indexes_are_named,
        the_counts_say_since_when_they_run,
        partitions_are_judged_as_one_table,
        missing_indexes_are_found_by_planning,
        one_index_serves_several_statements_and_is_then_used,
        statements_are_shown_to_those_who_may_see_them,
        a_monitor_learns_no_values_of_a_table,
        no_code_of_a_user_runs,
        what_cannot_be_planned_is_said_and_nothing_waits,
    )
