"""Sessions outside the home group: advisory locks, notifications and reference tables. Reads that are confirmed once.

    tests/shards/test_shard_sessions.py PROGRAM

The cases share one cluster, and run in order.
"""
import concurrent.futures
import contextlib
import os
import pathlib
import re
import sys
import tempfile

import tap
import web
from answers import expect, fails, one, rows, sqlstate, start_blocked
from cluster import Cluster, wait_until
from logins import coming_from
from shard_twins import SMALL, outcome, twins

POOL = concurrent.futures.ThreadPoolExecutor(2)


def connect(group, **more):
    c = LEADERS[group].connect(cluster_route="any", timeout=90, **more)
    c.heard = []
    c.on_notification = lambda *notification: c.heard.append(notification)
    return contextlib.closing(c)


def hears(c, *payloads):
    wait_until(lambda: c.query("select") and len(c.heard) >= len(payloads), "the notifications")
    assert [payload for _, _, payload in c.heard] == list(payloads), c.heard[:5]
    c.heard.clear()


@contextlib.contextmanager
def fault(name):
    path = pathlib.Path(FAULTS, name)
    path.touch()
    try:
        yield
    finally:
        path.unlink()


def advisory_locks_exclude_the_sessions_of_all_groups():
    with connect(1) as home, connect(2) as a, connect(3) as b:
        a.query("begin; select pg_advisory_lock(1), pg_advisory_lock(1), pg_advisory_lock_shared(0, 1); rollback")
        for c in (home, b):
            expect(c, "select pg_try_advisory_lock(1), pg_try_advisory_xact_lock_shared(0, 1)", "f|t")
        expect(b, "select pid, objsubid from pg_locks where locktype = 'advisory' order by 2",
               f"{a.pid}|1", f"{a.pid}|2")
        fails(b, "set local lock_timeout = 20; select pg_advisory_lock(1)", "55P03")
        waiting = start_blocked(POOL, b, "select pg_advisory_lock(1)", home)
        a.query(f"update t set v = 1 where k = {KEYS[3]}")
        expect(a, "select pg_advisory_unlock(1) from generate_series(1, 3)", "t", "t", "f")
        waiting.result()
        a.query("discard all")
        expect(home, "select pg_try_advisory_xact_lock(0, 1)", "t")
    with connect(1) as home:
        home.query("select pg_advisory_lock(1)")


def the_locks_of_a_transaction_end_with_it():
    free = "select pg_try_advisory_xact_lock(2), pg_try_advisory_xact_lock(3)"
    with connect(1) as home, connect(2) as a, connect(3) as b:
        for level in ("read committed", "serializable"):
            for end in ("commit", "rollback", f"update t set v = 2 where k = {KEYS[2]}; commit"):
                a.query(f"begin isolation level {level}; select pg_advisory_xact_lock(2); savepoint s; "
                        "select pg_advisory_xact_lock(3); rollback to s")
                expect(home, free, "f|t")
                a.query(end)
                expect(home, free, "t|t")
        update = f"update t set v = 3 where k = {KEYS[3]}"
        a.query("begin; select pg_advisory_xact_lock(2)")
        b.query("begin; " + update)
        waiting = start_blocked(POOL, a, update, home)
        fails(b, "select pg_advisory_lock(2)", "40P01")
        waiting.result()


def notifications_reach_the_listeners_of_all_groups():
    with connect(1) as home, connect(2) as a, connect(3) as b:
        for c in (home, b):
            c.query("listen news")
        a.query("listen news; notify news, 'own'; notify news, 'own'")
        assert a.heard == [(a.pid, "news", "own")]
        assert b.buffer.peek(1)[:1] == b"A", "an idle listener is woken"
        a.query("begin; notify news, 'undone'; listen other; rollback")
        a.query("begin; update t set v = 4; savepoint s; notify news, 'undone'; rollback to s; notify news, 'spread'")
        home.query("notify news, 'first'; notify other")
        a.query("commit")
        b.query("select pg_notify('news', repeat('x', 7000) || g) from generate_series(1, 30) g")
        for c in (home, a, b):
            hears(c, "own", "first", "spread", *("x" * 7000 + str(g) for g in range(1, 31)))
        b.query("unlisten *; listen other")
        expect(b, "select pg_listening_channels()", "other")
        a.query("notify news, 'unheard'; notify other, 'heard'")
        hears(b, "heard")


def many_notifications_pass_between_groups_in_parts():
    """They go from a trigger in group 3 to the coordinator in group 2, and from there to home."""
    with connect(1) as home, connect(2) as a, connect(3) as b:
        home.query("""create function flood() returns trigger language plpgsql as $$ begin
                       perform pg_notify('news', rpad((g % new.v)::text, 7000)) from generate_series(0, 499) g;
                       return null; end $$;
                   create trigger flood after update on t for each row execute function flood()""")
        b.query("listen news")
        change = f"update t set v = {{}} where k = {KEYS[3]}"
        a.query(f"begin; savepoint s; {change.format(450)}; rollback to s; {change.format(300)}; "
                f"{change.format(400)}; commit")
        hears(b, *(str(g).ljust(7000) for g in range(400)))
        home.query("drop function flood cascade")


def a_notification_shares_the_fate_of_its_commit():
    with connect(2) as a, connect(3) as b:
        b.query("listen news")
        send = f"update t set v = 5 where k = {KEYS[2]}; notify news, "
        with fault("prepared.2.fail"):
            if isinstance(outcome(a, send + "'undone'"), tuple):
                raise tap.Skip("this build has no faults")
        with fault("durable.2.fail"):  # Home is not told, and asks.
            fails(a, send + "'in doubt'", "08007")
        hears(b, "in doubt")


def reference_tables_change_from_any_group():
    with twins(LEADERS[1], "copies") as t, connect(2, search_path="copies") as far:
        t.run("""create table rates (id serial primary key, rate int check (rate >= 0)) with (reference);
            create table kinds (id int references rates on delete cascade) with (reference);
            create table uses (k int, rate int references rates on delete cascade) with (distributed_by = 'k');
            create table keeps (k int, rate int references rates deferrable) with (distributed_by = 'k');
            create table seen (n bigint);
            create function bump() returns trigger language plpgsql as
                $$ begin update rates set rate = rate + 1 where id = 9; return null; end $$;
            create function look() returns trigger language plpgsql as
                $$ begin insert into seen select count(*) from probe join rates on id = k; return null; end $$;
            create trigger bump after insert on uses for each row when (new.k < 7) execute function bump();
            create trigger look after insert on rates for each row when (new.id < 3) execute function look()""")
        t.spread = far
        t.run("insert into rates (rate) select generate_series(1, 9) returning *")
        t.run("insert into kinds values (1)")
        t.run(SMALL + "; insert into rates select id + 10, rate from rates; insert into kinds select id from rates")
        t.run("copy rates from stdin", b"31\t1\n32\t2\n33\t3\n")
        t.run("insert into uses select k, 1 + k % 2 from probe; insert into keeps select k, k + 10 from probe "
              "where k < 7")
        t.run("update rates set rate = rate + k from probe where k = id")
        t.run("insert into rates values (3, 0), (40, 0) on conflict (id) do update set rate = 77")
        t.run("merge into rates using probe on k = id when matched and k = 8 then delete "
              "when not matched then insert values (k, k)")
        t.run("with gone as (delete from rates where id = 1 returning id) select count(*) from gone, rates")
        for k in range(11, 17):
            t.fails("23503", f"delete from rates where id = {k}")
        t.run("begin; set constraints all deferred; delete from rates where id between 11 and 16")
        t.run("savepoint s; delete from rates; rollback to s; delete from keeps; commit")
        t.fails("23514", "update rates set rate = 32 - id where id in (31, 33)")
        for table in ("rates", "kinds", "uses", "seen"):
            t.same(table)
        t.same_copies("rates")
        t.same_copies("kinds")


def a_reference_row_is_locked_in_home_by_its_key():
    lock = "select k, id from t join {} on id = k % 3 order by k limit 1 for update"
    with connect(1) as home, connect(2) as far:
        home.query("""create table keyed (id int primary key) with (reference); insert into keyed values (0), (1), (2);
                      create table keyless (id int) with (reference); insert into keyless table keyed""")
        far.query("begin")
        expect(far, lock.format("keyed"), "1|1")
        expect(home, "select id from keyed order by id for update skip locked", "0", "2")
        far.query("rollback")
        fails(far, lock.format("keyless"), "0A000")


def transition_tables_need_a_session_in_the_group_of_their_table():
    with connect(1) as home, connect(2) as far:
        home.query("""create table counted (n int);
            create function counts() returns trigger language plpgsql as
                $$ begin assert (select count(*) from added) = 2; return null; end $$;
            create trigger counts after insert on counted referencing new table as added execute function counts()""")
        fails(far, "insert into counted select k from t where k < 3", "0A000")
        home.query("insert into counted select k from t where k < 3")
        expect(far, "select count(*) from counted", "2")


def a_follower_of_home_reads_the_commits_of_all_groups():
    with connect(3) as writer, contextlib.closing(LEADERS[2].connect(cluster_route="local", timeout=90)) as reader:
        for n in range(100, 110):
            writer.query(f"update t set v = {n} where k = {KEYS[3]}")
            expect(reader, "select max(v), count(*) from t", f"{n}|30")


def rounds():
    text = web.request(LEADERS[1], "GET", "/metrics", user=None).body.decode()
    return float(re.search(r"^rustdb_cluster_read_rounds_total (\S+)", text, re.M)[1])


def a_read_of_one_other_group_is_confirmed_there_alone():
    """The counter is published once in a tick. RDB_PLANT=confirmation_ignores_definitions fails the case."""
    read, write = f"select v from t where k = {KEYS[2]}", f"update t set v = 6 where k = {KEYS[2]}"
    without_rounds = [*[read, write] * 40, "begin", *[write, read] * 20, "commit"]
    with_rounds = ["grant select on t to public; revoke all on t from public", read,
                   f"select v from t where k = {KEYS[3]}", read + " and pg_get_userbyid(v) > ''"] * 10
    with connect(1) as c:
        first = rounds()
        wait_until(lambda: c.query("select pg_sleep(0.1)") and rounds() > first, "a tick")
        before = rounds()
        for statement in without_rounds + with_rounds:
            c.query(statement)
        wait_until(lambda: rounds() >= before + 30, "the rounds", 20)
        assert rounds() < before + 70


def a_session_ends_with_what_it_has_in_home():
    with connect(2) as locker, connect(2) as writer, connect(3) as listener, connect(3) as other:
        locker.query("select pg_advisory_lock(7)")
        writer.query(f"begin; select pg_advisory_xact_lock(8); update t set v = -1 where k = {KEYS[2]}")
        listener.query("listen news")
        other.query("listen news; select pg_advisory_lock(9), pg_advisory_unlock(9)")
        other.query("unlisten news")
        LEADERS[1].kill()
        assert outcome(writer, "commit")["C"].startswith("08")
        for c in (locker, listener):
            assert b"57P01" in c.buffer.read()
        expect(other, f"select v >= 0 from t where k = {KEYS[2]}", "t")


def each_group_counts_its_own_failed_logins():
    def log_in(route):
        return sqlstate(lambda: LEADERS[2].connect("nobody", cluster_route=route))

    with coming_from("127.0.0.9"):
        wait_until(lambda: log_in("any") == "08004", "a ban in group 2")
        assert log_in("local") in ("28000", "28P01")


def find_leaders(c):
    found = dict(row.split("|") for row in rows(c, "select node, group_id from rustdb_replicas where role = 'leader'"))
    return len(found) == 3 and {int(found[str(node.node_id())]): node for node in CLUSTER.nodes}


with tempfile.TemporaryDirectory() as FAULTS:
    os.environ["RDB_COMMIT_FAULTS"] = FAULTS
    with Cluster(sys.argv[1], "--set", "buffer_pool_size=16MB", "--set", "cluster_election_timeout=10s") as CLUSTER:
        with contextlib.closing(CLUSTER.leader().connect()) as admin:
            admin.query("""create table t (k int primary key, v int) with (distributed_by = 'k', shards = 3);
                           create table plain (k int); insert into t select generate_series(1, 30), 0""")
            CLUSTER.settle()
            LEADERS = wait_until(lambda: find_leaders(admin), "a lead on each node")
            KEYS = {group: one(admin, "select min(k) from t, rustdb_shards where shard = rustdb_shard_of('t', k) "
                                      f"and group_id = {group}") for group in LEADERS}
        tap.run(a_read_of_one_other_group_is_confirmed_there_alone,
                advisory_locks_exclude_the_sessions_of_all_groups, the_locks_of_a_transaction_end_with_it,
                notifications_reach_the_listeners_of_all_groups, many_notifications_pass_between_groups_in_parts,
                a_notification_shares_the_fate_of_its_commit,
                reference_tables_change_from_any_group, a_reference_row_is_locked_in_home_by_its_key,
                transition_tables_need_a_session_in_the_group_of_their_table,
                each_group_counts_its_own_failed_logins,
                a_follower_of_home_reads_the_commits_of_all_groups, a_session_ends_with_what_it_has_in_home)
