"""Transactions across three groups in one process, whose clocks are hours apart.

    tests/shards/test_shard_commit.py PROGRAM [all | plants | CASE...]

`all` kills at every step, and makes more transfers. `plants` checks that a case fails for each planted bug.
"""
import concurrent.futures
import contextlib
import random
import sys
import time

import tap
from answers import tuples
from cluster import wait_until
from commit_steps import Steps
from pgwire import PgError
from shards import Shards

PROGRAM, CHOSEN = sys.argv[1], sys.argv[2:]
ALL = CHOSEN == ["all"]
HOME, ACCOUNTS, BALANCE, CLIENTS = 1, 24, 100, 4
SETTINGS = ("deadlock_timeout=100ms", "max_prepared_transactions=0")
SERVER = Shards(PROGRAM, *(word for setting in SETTINGS for word in ("--set", setting)))
STEPS = Steps(SERVER, skew_ms=3_600_000)
KEYS = {}  # group: two of its accounts


def number(c, sql):
    return int(tuples(c, sql)[0][0])


def connect(**more):
    return contextlib.closing(SERVER.connect(timeout=90, **more))


def sqlstate(call, *arguments):
    try:
        call(*arguments)
    except PgError as e:
        return e.sqlstate
    return None


def need_steps():
    with connect() as c, STEPS.doing("fail", ("marked", HOME)):
        if sqlstate(c.query, transfer(KEYS[2][0], KEYS[3][0], 0)) is None:
            raise tap.Skip("needs a build with slow checks")


def balance(key):
    return f"select balance from accounts where id = {key}"


def add(key, amount):
    return f"update accounts set balance = balance + {amount} where id = {key}"


def transfer(source, target, amount):
    return f"{add(source, -amount)}; {add(target, amount)}"


def reset():
    """The balances of a transfer between the groups 2 and 3 are then returned by balances()."""
    with connect() as c:
        c.query(f"update accounts set balance = {BALANCE}")
    return KEYS[2][0], KEYS[3][0]


def let_group_3_get_ahead():
    """After a start all groups are at a logged ceiling, which its clock passes within half a second."""
    time.sleep(1)


def balances(c):
    return number(c, balance(KEYS[2][0])), number(c, balance(KEYS[3][0]))


def listed(c, state):
    return tuples(c, f"select group_id from rustdb_distributed_transactions where state = '{state}' order by 1")


def await_blocked(c, other):
    waits = f"select 1 from pg_stat_activity where pid = {other.pid} and wait_event_type in ('Lock', 'IPC')"
    wait_until(lambda: tuples(c, waits), "a wait")


def open_accounts():
    with connect() as c:
        c.query("create table accounts (id int primary key, balance int) with (distributed_by = 'id', shards = 6)")
        c.query("select rustdb_cluster_wait()")
        c.query(f"insert into accounts select i, {BALANCE} from generate_series(1, {ACCOUNTS}) i")
        c.query("create table log (n int)")
        for key, group in tuples(c, f"select i, group_id from generate_series(1, {ACCOUNTS}) i, rustdb_shards "
                                    "where table_name = 'accounts'::regclass "
                                    "and shard = rustdb_shard_of('accounts', i)"):
            KEYS.setdefault(int(group), []).append(int(key))
    assert sorted(KEYS) == [1, 2, 3] and min(map(len, KEYS.values())) >= 2, KEYS


# ---- without faults ----

def move_money(seed):
    rng = random.Random(seed)
    with connect() as c:
        for _ in range(400 if ALL else 25):
            source, target = sorted(rng.sample(range(1, ACCOUNTS + 1), 2))
            level = rng.choice(("read committed", "repeatable read", "serializable"))
            total = "select sum(balance) from accounts"
            try:
                c.query(f"begin isolation level {level}; {transfer(source, target, rng.randint(-9, 9))}")
                assert rng.random() < 0.7 or number(c, total) == ACCOUNTS * BALANCE
                c.query(rng.choice(("commit", "commit", "commit", "rollback")))
            except PgError as e:
                assert e.sqlstate == "40001" and level != "read committed", e
                c.query("rollback")
            assert number(c, total) == ACCOUNTS * BALANCE


def every_snapshot_has_the_same_sum():
    reset()
    with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
        list(pool.map(move_money, range(CLIENTS)))


def a_snapshot_stays_in_a_group_whose_clock_is_behind():
    """The arrival of the transfer in group 3 is a timestamp of which the other groups have not heard."""
    x, y = reset()
    with connect() as reader, connect() as writer:
        writer.query(transfer(x, y, 0))
        writer.query(balance(y))
        assert number(reader, f"begin isolation level repeatable read; {balance(KEYS[2][1])}") == BALANCE
        for group in (2, HOME):
            writer.query(add(KEYS[group][0], 1))
            assert number(reader, balance(KEYS[group][0])) == BALANCE


def write_skew_across_groups_is_refused():
    for first, second in ((2, 3), (HOME, 3), (2, HOME)):
        reset()
        x, y = KEYS[first][0], KEYS[second][0]
        with connect() as a, connect() as b:
            a.query(f"begin isolation level serializable; {balance(x)}; {add(y, -1)}")
            b.query(f"begin isolation level serializable; {balance(y)}; {add(x, -1)}")
            a.query("commit")
            assert sqlstate(b.query, "commit") == "40001"
            assert (number(b, balance(x)), number(b, balance(y))) == (BALANCE, BALANCE - 1)


def a_deferred_constraint_fails_in_all_groups():
    x, y = reset()
    with connect() as c:
        c.query("create table cards (id int references accounts deferrable initially deferred) "
                "with (distributed_by = 'id', shards = 6)")
        c.query(f"begin; {add(x, 1)}; insert into log values (1); insert into cards values ({y})")
        c.query(f"delete from accounts where id = {y}")
        assert sqlstate(c.query, "commit") == "23503"
        assert balances(c) == (BALANCE, BALANCE) and tuples(c, "table log") == []
        c.query("drop table cards")


def deadlock(first, second):
    """Each argument takes one lock. The younger transaction is the victim, although the older one closes the cycle."""
    with connect() as older, connect() as younger, connect() as c:
        older.query(f"begin; {first}")
        younger.query(f"begin; {second}")
        younger.send_query(first)
        await_blocked(c, younger)
        older.send_query(second)
        assert sqlstate(younger.read_results) == "40P01"
        older.read_results()
        assert older.query("commit")[0].tag == "COMMIT"


def deadlocks_across_groups_are_found():
    x, y = reset()
    deadlock(add(x, 1), add(y, -1))
    deadlock("lock table log", add(y, 0))
    with connect() as c:
        assert balances(c) == (BALANCE + 1, BALANCE - 1)


# ---- with faults ----

def readers_wait_for_the_outcome():
    """Group 2 does not learn of a commit that is acknowledged. No reader may see the old row."""
    need_steps()
    x, y = reset()
    with connect() as writer, connect() as reader, connect() as c:
        reader.query(balance(x))
        with STEPS.doing("fail", ("finish", 2), ("resolve", 2)):
            writer.query(transfer(x, y, 5))
            assert number(c, balance(y)) == BALANCE + 5 and number(c, balance(KEYS[2][1])) == BALANCE
            assert sqlstate(reader.query, f"set statement_timeout = 200; {balance(x)}") == "57014"
            assert listed(c, "prepared") == [("2",)] and ("1",) in listed(c, "committed")
            reader.send_query(f"set statement_timeout = 0; {balance(x)}")
            await_blocked(c, reader)
        assert reader.read_results()[-1].rows == [[b"%d" % (BALANCE - 5)]]
        wait_until(lambda: not listed(c, "committed"), "the deletion of the decision")


def validation_takes_a_marked_transaction_for_committed():
    need_steps()
    x, y = reset()
    with connect() as marked, connect() as late:
        late.query(f"begin isolation level serializable; {balance(x)}; {add(KEYS[2][1], 1)}")
        with STEPS.doing("hold", ("raised", HOME)):
            marked.send_query(f"begin isolation level serializable; {transfer(x, y, 5)}; commit")
            STEPS.await_held("raised", HOME)
            assert sqlstate(late.query, "commit") == "40001"
        marked.read_results()


def failures_tell_the_truth():
    need_steps()
    for step, group, error, commits in (("marked", HOME, "08006", False), ("prepare", 3, "08006", False),
                                        ("prepared", HOME, "08006", False), ("raise", 2, "08006", False),
                                        ("raised", HOME, "08006", False), ("decided", HOME, "08007", True),
                                        ("finish", 3, None, True)):
        x, y = reset()
        with connect() as c:
            with STEPS.doing("fail", (step, group)):
                assert sqlstate(c.query, transfer(x, y, 5)) == error, step
                assert balances(c) == (BALANCE - 5 * commits, BALANCE + 5 * commits), step
            c.query(transfer(x, y, 1))
    with connect() as c, STEPS.doing("fail", ("committed", 2)):
        assert sqlstate(c.query, f"begin; update accounts set balance = 7 where id = {x}; commit") == "08007"
        assert number(c, balance(x)) == 7


def a_commit_of_unknown_outcome_is_announced():
    need_steps()
    x, y = reset()
    with connect() as c, connect(search_path="unsure, public") as other:
        assert tuples(other, "select current_schema") == [("public",)]
        with STEPS.doing("fail", ("decided", HOME)):
            assert sqlstate(c.query, f"create schema unsure; {transfer(x, y, 5)}") == "08007"
        assert tuples(other, "select current_schema") == [("unsure",)] and balances(other) == (BALANCE - 5, BALANCE + 5)


def a_cancel_request_ends_a_commit_only_before_its_decision():
    need_steps()
    for step, commits in (("prepared", False), ("decided", True)):
        x, y = reset()
        with connect() as c:
            with STEPS.doing("hold", (step, HOME)):
                c.send_query(transfer(x, y, 5))
                STEPS.await_held(step, HOME)
                c.cancel()
                assert commits or sqlstate(c.read_results) == "57014"
            assert not commits or sqlstate(c.read_results) is None
            assert balances(c) == (BALANCE - 5 * commits, BALANCE + 5 * commits)


def a_kill_leaves_all_or_nothing():
    need_steps()
    steps = [("decided", HOME, {False, True})]
    if ALL:
        steps += [("marked", HOME, {False}), ("prepare", 2, {False}), ("prepare", 3, {False}), ("raise", 2, {False}),
                  ("raised", HOME, {False}), ("durable", HOME, {True}), ("finish", 2, {True}), ("finished", 2, {True}),
                  ("prepared", HOME, {False}), ("finished", 3, {True}), ("forget", HOME, {True})]
    for step, group, outcomes in steps:
        x, y = reset()
        with connect() as c:
            c.query("truncate log")
            assert balances(c) == (BALANCE, BALANCE)
            if step == "raise":
                let_group_3_get_ahead()
            if step == "forget":
                wait_until(lambda: not listed(c, "committed"), "the deletion of earlier decisions")
            with STEPS.doing("kill", (step, group)):
                with contextlib.suppress(ConnectionError):
                    c.query(f"{transfer(x, y, 5)}; insert into log values (1)")
                SERVER.process.wait(60)
        SERVER.start()
        with connect() as c:
            committed = number(c, "select count(*) from log") == 1
            assert committed in outcomes, step
            assert balances(c) == (BALANCE - 5 * committed, BALANCE + 5 * committed), step


def definitions_in_doubt_outlast_a_restart():
    need_steps()
    with connect() as c, STEPS.doing("kill", ("durable", HOME)):
        with contextlib.suppress(ConnectionError):
            c.query("create schema late; create function late.twice(n int) returns int immutable language plpgsql "
                    "as 'begin return 2 * n; end'; alter table accounts add column note text default 'new'")
        SERVER.process.wait(60)
    SERVER.start()
    with connect() as c:
        assert number(c, "select count(*) from accounts where note = 'new' and late.twice(id) > id") == ACCOUNTS


def users_cannot_touch_the_parts():
    need_steps()
    x, y = reset()
    with connect() as writer, connect() as c, STEPS.doing("hold", ("raised", HOME)):
        writer.send_query(transfer(x, y, 5))
        STEPS.await_held("raised", HOME)
        (name,), = tuples(c, "select distinct transaction from rustdb_distributed_transactions "
                             "where state = 'prepared'")
        assert tuples(c, "table pg_prepared_xacts") == []
        assert sqlstate(c.query, f"rollback prepared '{name}'") == "55000"
        assert sqlstate(c.query, f"commit prepared '{name}0'") == "42704"
        c.query("set role pg_monitor")
        assert sqlstate(c.query, f"commit prepared '{name}'") == "42501"
        c.query("reset role")
        assert sqlstate(c.query, r"rollback prepared E'\xff1-1-1'") == "22021"
        assert sqlstate(c.query, f"begin; {transfer(KEYS[2][1], KEYS[3][1], 1)}; prepare transaction 'p'") == "0A000"


CASES = (every_snapshot_has_the_same_sum, a_snapshot_stays_in_a_group_whose_clock_is_behind,
         write_skew_across_groups_is_refused, a_deferred_constraint_fails_in_all_groups,
         deadlocks_across_groups_are_found, readers_wait_for_the_outcome,
         validation_takes_a_marked_transaction_for_committed, failures_tell_the_truth,
         a_commit_of_unknown_outcome_is_announced,
         a_cancel_request_ends_a_commit_only_before_its_decision, users_cannot_touch_the_parts,
         a_kill_leaves_all_or_nothing, definitions_in_doubt_outlast_a_restart)

PLANTS = {"no_raise_for_reads": a_snapshot_stays_in_a_group_whose_clock_is_behind,
          "no_wait_at_marks": readers_wait_for_the_outcome,
          "no_validation_at_marks": validation_takes_a_marked_transaction_for_committed,
          "no_raise_for_commit": readers_wait_for_the_outcome,
          "tell_before_durable": a_kill_leaves_all_or_nothing}


def finding(plant, case):
    def is_found():
        SERVER.environment["RDB_PLANT"] = plant
        SERVER.restart(kill=True)
        let_group_3_get_ahead()
        try:
            case()
        except AssertionError:
            return
        raise AssertionError(f"{case.__name__} has passed")
    is_found.__name__ = f"{plant} is found"
    return is_found


with SERVER:
    open_accounts()
    if CHOSEN == ["plants"]:
        tap.run(*(finding(plant, case) for plant, case in PLANTS.items()))
    tap.run(*(case for case in CASES if ALL or not CHOSEN or case.__name__ in CHOSEN))
