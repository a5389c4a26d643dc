"""PREPARE TRANSACTION in a session outside home, after writes whose changes home records.

    tests/shards/test_shard_prepared.py PROGRAM

The cases share one cluster of real nodes, and run in order. RDB_PLANT=void_decision_counts makes them fail.
"""
import contextlib
import os
import pathlib
import sys
import tempfile

import tap
from answers import expect, fails, one, rows
from cluster import Cluster, wait_until
from pgwire import PgError

HOME, GROUP = 1, 2
IN_GROUP = ("from generate_series(1, 600) k, rustdb_shards where table_name = 't'::regclass "
            f"and shard = rustdb_shard_of('t', k) and group_id = {GROUP}")


def at_home():
    return contextlib.closing(CLUSTER.leader().connect(timeout=90))


def leader_of_group():
    with at_home() as c:
        ids = rows(c, f"select node from rustdb_replicas where role = 'leader' and group_id = {GROUP}")
    return next((node for node in CLUSTER.running() if [str(node.node_id())] == ids), None)


def await_even_leads():
    """No lead moves afterwards, and placed sessions run in the group.

    The manager may begin to move this group's lead and then move another one. The group refuses sessions for ten more
    seconds then. They run in home, where they cannot prepare a change of the group's rows."""
    def are_even():
        with at_home() as c:
            return one(c, "select count(distinct node) from rustdb_replicas where role = 'leader'") == "3"

    def takes_sessions():
        with placed() as c:
            prepare(c, KEYS[0], "probe")
            c.query("rollback prepared 'probe'")
        return True
    wait_until(are_even, "a lead on each node")
    wait_until(takes_sessions, "a session in the group")


def placed(**more):
    return contextlib.closing(CLUSTER.leader().connect(cluster_key=f"t:{KEYS[0]}", timeout=90, **more))


@contextlib.contextmanager
def faults(*names):
    paths = [pathlib.Path(FAULTS, name) for name in names]
    for path in paths:
        path.touch()
    try:
        yield
    finally:
        for path in paths:
            path.unlink(missing_ok=True)


@contextlib.contextmanager
def held_commit(c, step):
    held = pathlib.Path(FAULTS, f"{step}.{GROUP}.held")
    held.unlink(missing_ok=True)
    with faults(f"{step}.{GROUP}.hold"):
        c.send_query("commit prepared 'x'")
        wait_until(held.exists, f"the step {step}")
        yield


def prepare(c, key, gid="x", isolation="read committed"):
    c.query(f"begin isolation level {isolation}; update t set n = n + 1 where k = {key}; prepare transaction '{gid}'")


def has_been_added_to(key, times):
    """By the row, the feed, the projection and the slot."""
    def is_settled():
        with at_home() as c:
            return not rows(c, "select from rustdb_distributed_transactions where state = 'prepared'") and \
                rows(c, f"select n from t where k = {key}")

    assert wait_until(is_settled, "the end of the parts") == [str(times)]
    with at_home() as c:
        expect(c, f"select new -> 'n' from rustdb_changes('{{t}}') where op = 'update' and new -> 'k' = '{key}'",
               *map(str, range(1, times + 1)))
        c.query("select rustdb_wait('m')")
        assert rows(c, "table m") == rows(c, "select sum(n) from t")
        expect(c, """select count(*) from pg_logical_slot_peek_binary_changes('s', null, null, 'proto_version', '1',
                         'publication_names', 'p') where chr(get_byte(data, 0)) = 'U' and length(data) < 100""",
               one(c, "table m"))


def needs_faults():
    with placed() as c, faults(f"marked.{GROUP}.fail"), contextlib.suppress(PgError):
        c.query(f"update t set n = 0 where k = {KEYS[0]}")
        raise tap.Skip("needs a build with slow checks")


def changes_are_recorded_at_the_commit():
    first, second, other = KEYS[1:4]
    with placed() as c:
        prepare(c, first)
        prepare(c, second, "y", "serializable")
        c.query(f"update t set n = 1 where k = {other}")
        for key, times in (first, 0), (second, 0), (other, 1):
            has_been_added_to(key, times)
    with placed(options="-c default_transaction_isolation=serializable") as c:
        c.query("commit prepared 'y'")
        c.query("rollback prepared 'x'")
        fails(c, "commit prepared 'y'", "42704")
    has_been_added_to(first, 0)
    has_been_added_to(second, 1)


def many_changes_keep_their_order_and_their_role():
    keys = KEYS[20:]
    with placed() as c, at_home() as home:
        c.query("begin; set local role clerk; set local work_mem = '64kB'")
        for key in keys:
            c.query(f"update t set note = repeat(md5(k::text), 1000) where k = {key}; savepoint a; "
                    f"delete from t where k = {key}; rollback to a")
        c.query("prepare transaction 'x'")
        c.query("commit prepared 'x'")
        wait_until(lambda: rows(home, "select from rustdb_changes('{t}') where role = 'clerk'"), "the changes")
        expect(home, "select op, new -> 'k', length(new ->> 'note') from rustdb_changes('{t}') where role = 'clerk'",
               *(f"update|{key}|32000" for key in keys))
        expect(home, "select count(distinct lsn) from rustdb_changes('{t}') where role = 'clerk'", "1")


def a_failed_attempt_leaves_it_prepared():
    needs_faults()
    key = KEYS[4]
    with placed() as c:
        prepare(c, key)
        for step in f"marked.{GROUP}", f"prepare.{HOME}", f"prepared.{GROUP}", f"void.{GROUP}":
            with faults(f"{step}.fail", f"finish.{HOME}.fail"):  # Home has to ask for the outcome.
                fails(c, "commit prepared 'x'", "08006")
                has_been_added_to(key, 0)
            expect(c, "select gid from pg_prepared_xacts", "x")
        with faults(f"finish.{HOME}.fail"):
            c.query("commit prepared 'x'")
            has_been_added_to(key, 1)
    with at_home() as home:
        wait_until(lambda: not rows(home, "table rustdb_distributed_transactions"), "the deletion of the decision")


def a_rollback_does_not_revive_a_void_decision():
    needs_faults()
    with placed() as c:
        prepare(c, KEYS[5])
        with faults(f"void.{GROUP}.fail", f"finish.{HOME}.fail", f"resolve.{HOME}.fail"):
            fails(c, "commit prepared 'x'", "08006")
            c.query("rollback prepared 'x'")
    has_been_added_to(KEYS[5], 0)


def others_meet_it_as_a_distributed_commit():
    needs_faults()
    key = KEYS[6]
    skewed = f"begin isolation level serializable; select n from t where k = {key}; insert into u values ({key})"
    with placed() as c, placed() as other:
        prepare(c, key, isolation="serializable")
        with faults(f"prepared.{GROUP}.fail"):
            fails(c, "commit prepared 'x'", "08006")
        other.query(f"{skewed}; commit")
        other.query(skewed)
        with held_commit(c, "void"):
            fails(other, "commit", "40001")
            fails(other, "rollback prepared 'x'", "55000")
            fails(other, f"set local statement_timeout = 200; select n from t where k = {key}", "57014")
        c.read_results()
    has_been_added_to(key, 1)


def fail_over(victim):
    victim.kill()
    wait_until(leader_of_group, "a new leader")
    victim.start()
    CLUSTER.settle()


def commit_at_the_new_leader(key):
    """The lead may move once more meanwhile."""
    def has_ended():
        with placed() as c:
            if rows(c, "table pg_prepared_xacts"):
                c.query("commit prepared 'x'")
            return rows(c, f"select from t where k = {key} and n > 0")
    wait_until(has_ended, "the commit")


def a_failover_loses_and_repeats_nothing():
    needs_faults()
    for key, step, times in (KEYS[7], "void", 0), (KEYS[8], "durable", 1):
        await_even_leads()
        with placed() as c, placed() as other:
            prepare(c, key)
            with held_commit(c, step):
                other.query(f"insert into u values ({key})")  # Now the decision is durable.
                fail_over(leader_of_group())
        has_been_added_to(key, times)
        commit_at_the_new_leader(key)
        has_been_added_to(key, 1)


def a_restart_of_all_nodes_keeps_the_changes():
    await_even_leads()
    with placed() as c:
        prepare(c, KEYS[9])
    for node in CLUSTER.nodes:
        node.kill()
    for node in CLUSTER.nodes:
        node.launch()
    CLUSTER.settle()
    commit_at_the_new_leader(KEYS[9])
    has_been_added_to(KEYS[9], 1)


def home_ends_those_of_a_draining_group():
    """It comes last, because the group is retired."""
    committed, rolled_back, uncaptured = KEYS[10:13]
    await_even_leads()
    with at_home() as home:
        home.query("alter role clerk login")
    with placed(user="clerk") as clerk, placed() as c, at_home() as home:
        prepare(clerk, committed)
        prepare(c, rolled_back, "y")
        c.query(f"begin; insert into u values ({uncaptured}); prepare transaction 'z'")
        c.query("begin; prepare transaction 'no shard'")
        expect(home, "table pg_prepared_xacts")
        home.query(f"select rustdb_drain_node({leader_of_group().node_id()})")
    wait_until(lambda: len(CLUSTER.leader().rows("table pg_prepared_xacts")) == 4, "the list in home")
    with placed(user="clerk") as clerk, placed() as c:
        expect(c, "select gid, owner from pg_prepared_xacts order by 1",
               "no shard|postgres", "x|clerk", "y|postgres", "z|postgres")
        fails(clerk, "commit prepared 'y'", "42501")
        fails(clerk, "commit prepared 'w'", "42704")
        clerk.query("commit prepared 'x'")
        fails(clerk, "commit prepared 'x'", "42704")
        c.query("rollback prepared 'y'")
        c.query("commit prepared 'z'")
        wait_until(lambda: rows(c, "select 1 from rustdb_cluster_jobs where detail like '%\"no shard\"%'"), "the wait")
        c.query("commit prepared 'no shard'")
    CLUSTER.settle()
    has_been_added_to(committed, 1)
    has_been_added_to(rolled_back, 0)
    with at_home() as home:
        expect(home, f"select count(*) from u where k = {uncaptured}", "1")
        expect(home, f"select from rustdb_shards where group_id = {GROUP}")


with tempfile.TemporaryDirectory() as FAULTS:
    os.environ["RDB_COMMIT_FAULTS"] = FAULTS
    with Cluster(sys.argv[1], "--set", "buffer_pool_size=16MB", "--set", "cluster_election_timeout=6s") as CLUSTER:
        with at_home() as admin:
            admin.query("""create table t (k int primary key, n int, note text)
                               with (distributed_by = 'k', shards = 3, history = '1 hour');
                           create table u (k int) with (distributed_by = 'k', shards = 3); create role clerk;
                           grant all on t to clerk; insert into t select generate_series(1, 600), 0;
                           create publication p for table t;
                           create materialized view m with (incremental) as select sum(n) from t""")
            CLUSTER.settle()
            one(admin, "select pg_create_logical_replication_slot('s', 'pgoutput')")
            KEYS = rows(admin, f"select k {IN_GROUP} order by k")
        await_even_leads()
        tap.run(changes_are_recorded_at_the_commit, many_changes_keep_their_order_and_their_role,
                a_failed_attempt_leaves_it_prepared, a_rollback_does_not_revive_a_void_decision,
                others_meet_it_as_a_distributed_commit, a_failover_loses_and_repeats_nothing,
                a_restart_of_all_nodes_keeps_the_changes, home_ends_those_of_a_draining_group)
