"""The consumers of a distributed table's changes miss nothing where other features meet them.

    tests/shards/test_shard_consumers.py PROGRAM

After each statement, a table's feed, its slot and its projection must each add up to its rows.
"""
import collections
import contextlib
import json
import subprocess
import sys

import subscribers
import tap
from answers import cells, value
from shards import Shards
from streams import Pgoutput, refusal

PROGRAM = sys.argv[1]
SPREAD = "with (distributed_by = k)"
TABLE = f"create table a (k int, n int default 0, v text) {SPREAD}; alter table a replica identity full"
PARTITIONED = f"""create table a (k int, n int default 0, v text) partition by range (n) {SPREAD};
    create table a0 partition of a for values from (0) to (10);
    create table a1 partition of a for values from (10) to (20);
    alter table a replica identity full; alter table a0 replica identity full; alter table a1 replica identity full"""
FILL = "insert into a (k) select generate_series(1, 24)"
LONG = "(select string_agg(md5(i::text), '') from generate_series(1, 2000) i)"
SUMS = "select k, n, count(*) from a group by 1, 2"


def connect(server=None, **more):
    return contextlib.closing((server or DB).connect(timeout=60, **more))


def counted(pairs):
    return collections.Counter((int(k), int(n)) for k, n in pairs)


def by_feed(c):
    copy = collections.Counter()
    for op, old, new in cells(c, "select op, old, new from rustdb_changes('{a}')"):
        if op == "truncate":
            copy.clear()
        for row, sign in ((old, -1), (new, 1)) if op in ("insert", "update", "delete") else ():
            if row is not None:
                key = json.loads(row)["k"], json.loads(row)["n"]
                copy[key] += sign
                assert copy[key] >= 0, (op, old, new)
    return +copy


def by_slot(c):
    copy, decoder = collections.Counter(), Pgoutput()
    for data, in cells(c, "select data from pg_logical_slot_peek_binary_changes('s', null, null, "
                          "'proto_version', '1', 'publication_names', 'p')"):
        m = decoder.decode(bytes.fromhex(data[2:]))
        if m[0] == "T":
            copy.clear()
        if m[0] in "UD":
            copy.subtract(counted([m[3][:2]]))
        if m[0] in "IU":
            copy.update(counted([m[-1][:2]]))
        assert min(copy.values(), default=0) >= 0, m
    return +copy


def by_projection(c):
    c.query("select rustdb_wait('m')")
    return collections.Counter({(int(k), int(n)): int(count) for k, n, count in cells(c, "table m")})


CONSUMERS = {
    by_feed: ["alter table a set (history = '1 hour')"],
    by_slot: ["create publication p for table a with (publish_via_partition_root)",
              "select pg_create_logical_replication_slot('s', 'pgoutput', true)"],
    by_projection: [f"create materialized view m with (incremental) as {SUMS}"],
}


@contextlib.contextmanager
def fresh(sql):
    with connect() as c:
        c.query("drop publication if exists p; drop schema public cascade; create schema public; "
                "grant all on schema public to public")
        try:
            c.query(sql)
            yield c
        finally:
            c.query("rollback; reset role")
            c.query("select pg_drop_replication_slot(slot_name) from pg_replication_slots")


def each_consumer_follows(schema, *statements):
    """One at a time, because any of them has the table captured for all."""
    for consumer, setup in CONSUMERS.items():
        with fresh(schema) as c:
            for sql in setup:
                c.query(sql)
            for sql in FILL, *statements:
                c.query(sql)
                assert consumer(c) == counted(cells(c, "select k, n from a")), (consumer.__name__, sql)


def move(key, group):
    return f"select rustdb_move_shard(rustdb_shard_of('a', {key}), {group})", "select rustdb_cluster_wait()"


def keys_change_and_shards_move():
    each_consumer_follows(
        TABLE, "update a set k = k + 1", f"update a set v = {LONG} where k < 9", "update a set k = 30 - k, n = 1",
        "begin; update a set k = k + 1; savepoint s; update a set k = k * 2; rollback to s; update a set n = 2; commit",
        *move(7, 1), "update a set n = 3", *move(7, 2), "update a set k = k + 7", *move(7, 3),
        "merge into a using generate_series(1, 40) g on k = g when matched and k % 2 = 0 then delete "
        "when matched then update set k = k + 100 when not matched then insert (k) values (g)",
        "delete from a where ctid in (select ctid from a limit 9)",
        "with gone as (delete from a returning k) insert into a (k) select k + 1 from gone")


def partitions_come_and_rows_change_them():
    each_consumer_follows(
        PARTITIONED, "update a set n = 11 where k % 2 = 0", "update a set k = k + 1", "update a1 set n = 12",
        "create table a2 partition of a for values from (20) to (30); alter table a2 replica identity full; "
        "insert into a select generate_series(1, 9), 21",
        f"create table a3 (like a) {SPREAD}; alter table a3 replica identity full; "
        "insert into a3 select generate_series(1, 9), 31; delete from a3",
        "alter table a attach partition a3 for values from (30) to (40)",
        "insert into a3 select generate_series(1, 9), 31", *move(3, 1), "update a set n = 35", "truncate a", FILL)


def routines_and_triggers_write_for_tables_that_nobody_follows():
    schema = f"""{TABLE}; create table b (k int primary key, n int) {SPREAD}; create table r (k int) with (reference);
        create function own() returns trigger language plpgsql as
            'begin insert into a values (new.k, 1); return new; end';
        create function far() returns trigger language plpgsql as $$ begin
            begin update a set n = 9; raise 'no'; exception when raise_exception then end;
            update a set n = n + 1 where k = new.k + 1; return new; end $$;
        create constraint trigger late after insert on b initially deferred for each row execute function own();
        create trigger far before update on b for each row execute function far();
        create trigger own after insert on r for each row execute function own();
        create procedure add(t int) language plpgsql as
            'begin insert into b values (t); perform from b where k = t; end';
        create procedure twice(t int) language plpgsql as $$ begin update a set n = n + 1 where k = t; commit;
            delete from a where k = t; rollback; update a set n = n + 1 where k = t; end $$;
        create function noted(t int) returns int language plpgsql as
            'begin insert into a values (t, 5); return t; end'"""
    each_consumer_follows(
        schema, *(f"insert into b values ({k})" for k in range(1, 5)), *(f"call add({k})" for k in range(5, 13)),
        *(f"call twice({k})" for k in range(1, 7)), "update b set n = 1", "insert into r select generate_series(1, 9)",
        *(f"select noted({k})" for k in range(1, 7)), "update b set n = noted(k)",
        "declare held cursor with hold for select noted(g) from generate_series(1, 9) g",
        "alter table b alter n type bigint using noted(k)",
        "begin isolation level serializable; update a set n = 0; create temp table x (); "
        "delete from a where k = 3; commit",
        "do $$ begin update a set n = 1; begin truncate a; raise 'no'; exception when others then end; end $$")


def a_published_table_comes_with_its_rows():
    with fresh(f"{TABLE}; {FILL}; create publication p for all tables") as c:
        c.query("select pg_create_logical_replication_slot('s', 'pgoutput', true)")
        c.query(f"create table b {SPREAD} as select k, 1 n from a")
        assert by_slot(c) == counted(cells(c, "table b"))


def a_prepared_statement_notices_its_table_being_published():
    for how in "alter publication p add table a", "alter publication p add tables in schema public":
        with fresh(f"{TABLE}; create publication p") as c, connect() as writer:
            c.query("select pg_create_logical_replication_slot('s', 'pgoutput', true)")
            writer.query("prepare add as insert into a values ($1, $2)")
            for n in 0, 1:
                for k in range(24):
                    writer.query(f"execute add({k}, {n})")
                c.query(how if n == 0 else "")
            assert by_slot(c) == counted(cells(c, "select k, n from a where n = 1"))


def consumers_see_only_what_their_role_may():
    with fresh(f"""{TABLE}; alter table a set (history = '1 hour'), enable row level security;
            create role ann login; create role bob login; grant select, insert, update on a to ann;
            create table allowed (k int, who name) {SPREAD}; grant select on allowed to ann;
            insert into allowed select g, case g % 3 when 0 then 'ann' end from generate_series(1, 24) g;
            create policy own on a using (v = current_user)""") as c, connect(user="ann") as ann, \
            connect(user="bob") as bob, subscribers.live(DB, "http/1.1", "select k, n from a", user="ann") as live:
        c.query("insert into a select g, 0, case g % 2 when 0 then 'ann' end from generate_series(1, 24) g")
        ann.query("update a set n = 1")
        c.query("update a set v = case when v is null then 'ann' end where k <= 12")
        own = counted(cells(ann, "select k, n from a"))
        assert len(own) == 12 and by_feed(ann) == own
        live.reaches({"k": k, "n": n} for k, n in own)
        assert "permission denied" in refusal(by_feed, bob)
        assert cells(c, "select count(*) from rustdb_changes('{a}') where role::text = 'ann'") == [["12"]]
        c.query("alter policy own on a using (exists (select from allowed w where w.k = a.k and who = current_user))")
        c.query("update a set n = 2")
        live.reaches({"k": k, "n": 2} for k in range(3, 25, 3))
        c.query("revoke select on a from ann")
        assert live.failure() == "42501"


def a_dump_brings_its_consumers_along():
    with fresh("; ".join([TABLE, *(setup[0] for setup in CONSUMERS.values()), FILL])) as c:
        c.query("create database restored")
        login = "-h", DB.host, "-p", str(DB.port), "-U", "postgres"
        dump = subprocess.run(["pg_dump", *login, "postgres"], capture_output=True, check=True).stdout
        subprocess.run(["psql", "-qX", "-v", "ON_ERROR_STOP=1", *login, "restored"], input=dump,
                       stdout=subprocess.DEVNULL, check=True)
        with connect(database="restored") as copy:
            copy.query("update a set n = k")
            assert by_feed(copy) == by_projection(copy) == counted((k, k) for k in range(1, 25))
            assert value(copy, "select tablename from pg_publication_tables") == "a"


def consumers_go_on_after_a_crash():
    with fresh(f"{TABLE}; {CONSUMERS[by_slot][0]}; {CONSUMERS[by_projection][0]}"):
        pass
    with connect() as c:
        c.query("select pg_create_logical_replication_slot('s', 'pgoutput')")
        c.query(FILL)
    DB.restart(kill=True)
    with connect() as c:
        c.query("update a set n = 1")
        assert by_slot(c) == by_projection(c) == counted((k, 1) for k in range(1, 25))
        c.query("select pg_drop_replication_slot('s')")


def a_rewrite_is_no_change_also_as_a_groups_first_write():
    with Shards(PROGRAM) as server, connect(server) as c:
        c.query(f"{TABLE}; {FILL}; {CONSUMERS[by_slot][0]}")
        c.query("select pg_create_logical_replication_slot('s', 'pgoutput')")
        for change in "alter n type bigint using n + 0", "add z serial":
            server.restart()
            with connect(server) as again:
                again.query(f"alter table a {change}")
                assert not by_slot(again)


with Shards(PROGRAM) as DB:
    tap.run(keys_change_and_shards_move, partitions_come_and_rows_change_them,
            routines_and_triggers_write_for_tables_that_nobody_follows, a_published_table_comes_with_its_rows,
            a_prepared_statement_notices_its_table_being_published, consumers_see_only_what_their_role_may,
            a_dump_brings_its_consumers_along, consumers_go_on_after_a_crash,
            a_rewrite_is_no_change_also_as_a_groups_first_write)
