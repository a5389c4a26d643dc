"""Moving shards between the groups of debug_groups: orders, writes and kills in each stage, old snapshots.

    tests/shards/test_shard_moves.py PROGRAM [all | PART OF THE NAMES OF CASES]

`all` adds load, kills and growth. A build without slow checks skips the cases that need planted code.
tests/shards/test_shard_growth.py has real nodes.
"""
import collections
import concurrent.futures
import contextlib
import os
import pathlib
import random
import subprocess
import sys
import threading
from typing import Iterator

import tap
import web
from answers import expect, fails, one, rows, wait_until
from pgwire import Connection, PgError
from shards import Shards

PROGRAM = os.path.abspath(sys.argv[1])
IS_LONG = sys.argv[2:] == ["all"]
HAS_PLANTS = b"move_stages" in pathlib.Path(PROGRAM).read_bytes()
MARKED, COPYING, COPIED, SWITCHING, SWITCHED, SWEEPING, CLEARING = STAGES = range(1, 8)
MARKING = 8
SPREAD = "select string_agg(n::text, ' ' order by g) from (select group_id, count(*) from rustdb_shards " \
         "where table_name = 'keyed'::regclass group by 1) s(g, n)"
SCHEMA = """
    create table keyed (k int, id int, v int, long text, primary key (k, id)) with (distributed_by = 'k', shards = 6);
    create index on keyed (v);
    create table loose (gone text, k bigint, v int) with (distributed_by = 'k', shards = 6);
    alter table loose drop column gone"""


def groups(plant: str = "move_stages", n: int = 3) -> Shards:
    s = Shards(PROGRAM, groups=n)
    s.environment["RDB_PLANT"] = plant
    return s


class Writer:
    """Changes the rows whose `id`, or without a key whose `v`, ends in its number, and knows them."""

    def __init__(self, number: int) -> None:
        self.number, self.random = number, random.Random(number)
        self.keyed: dict[tuple[int, int], tuple[int, int]] = {}
        self.loose: collections.Counter[tuple[int, int]] = collections.Counter()

    def change_keyed(self, keyed: dict[tuple[int, int], tuple[int, int]]) -> str:
        key = k, i = self.random.randrange(24), self.random.randrange(3) * 10 + self.number
        if key not in keyed:
            keyed[key] = 0, self.random.choice((1, 1, 1, 200))
            return f"insert into keyed values ({k}, {i}, 0, {long_value(keyed[key][1])})"
        if self.random.random() < 0.2:
            del keyed[key]
            return f"delete from keyed where k = {k} and id = {i}"
        keyed[key] = keyed[key][0] + 1, keyed[key][1]
        return f"update keyed set v = v + 1 where k = {k} and id = {i}"

    def change_loose(self, loose: collections.Counter[tuple[int, int]]) -> str:
        key = k, v = self.random.randrange(12), self.random.randrange(2) * 10 + self.number
        choice = self.random.random()
        if choice < 0.6:
            loose[key] += 2
            return f"insert into loose values ({k}, {v}), ({k}, {v})"
        n = loose.pop(key, 0)
        if choice < 0.8:
            return f"delete from loose where k = {k} and v = {v}"
        loose[k, (v + 10) % 20] += n
        return f"update loose set v = {(v + 10) % 20} where k = {k} and v = {v}"

    def transact(self, c: Connection, n: int) -> None:
        """Takes the tables in any order. At READ COMMITTED no move may make it fail."""
        keyed, loose = dict(self.keyed), collections.Counter(self.loose)
        c.query("begin")
        for _ in range(n):
            c.query(self.change_keyed(keyed) if self.random.random() < 0.5 else self.change_loose(loose))
        commits = self.random.random() < 0.9 or n > 10
        c.query("commit" if commits else "rollback")
        if commits:
            self.keyed, self.loose = keyed, loose

    def check(self, c: Connection) -> None:
        expect(c, f"""select k, id, v, length(long) / 32, long = {long_value('length(long) / 32')} from keyed
                      where id % 10 = {self.number} order by 1, 2""",
               *(f"{k}|{i}|{v}|{size}|t" for (k, i), (v, size) in sorted(self.keyed.items())))
        expect(c, f"select k, v, count(*) from loose where v % 10 = {self.number} group by 1, 2 order by 1, 2",
               *(f"{k}|{v}|{n}" for (k, v), n in sorted(self.loose.items()) if n > 0))


def long_value(size: object) -> str:
    return f"(select string_agg(md5(g::text), '' order by g) from generate_series(1, {size}) g)"


def move_all(c: Connection, source: int, target: int) -> None:
    c.query(f"""select rustdb_move_shard(shard, {target}) from rustdb_shards
                where table_name = 'keyed'::regclass and group_id = {source}""")


def settle(c: Connection) -> None:
    c.query("select rustdb_cluster_wait()")
    expect(c, "select * from rustdb_cluster_jobs where state not in ('done', 'cancelled')")
    expect(c, "table rustdb_event_holders")


def metrics() -> bytes:
    return bytes(web.request(SERVER, "GET", "/metrics", user=None).body)


def await_rows(c: Connection, source: str) -> None:
    wait_until(lambda: bool(rows(c, f"select from {source}")), source)


def await_stage(c: Connection, stage: int) -> None:
    await_rows(c, f"pg_locks where locktype = 'advisory' and objid = {stage} and not granted")


@contextlib.contextmanager
def database(name: str) -> Iterator[Connection]:
    with contextlib.closing(SERVER.connect()) as c:
        c.query(f"create database {name}")
    with contextlib.closing(SERVER.connect(database=name)) as c:
        c.query(SCHEMA)
        yield c


def orders_are_checked_shown_and_audited() -> None:
    with database("orders") as c:
        c.query("""create role ann login in role pg_administrator; create role bob login;
                   create table plain (k int); create table small (k int) with (reference);
                   create table words (k varchar(9)) with (distributed_by = 'k', shards = 2);
                   insert into keyed select g, 0, 0, '' from generate_series(1, 60) g""")
        ann, bob = SERVER.connect(user="ann", database="orders"), SERVER.connect(user="bob", database="orders")
        for call in ("rebalance()", "move_shard(1, 2)"):
            fails(bob, f"select rustdb_{call}", "42501")
        fails(ann, "select rustdb_move_shard(9, 2)", "42704", "shard 9")
        fails(ann, "select rustdb_move_shard(-1, 2)", "42704", "shard -1")
        fails(ann, "select rustdb_move_shard(1, 4)", "42704", "group 4")
        fails(ann, "begin read only; select rustdb_rebalance()", "25006")
        ann.query("rollback")
        fails(bob, "select rustdb_shard_of('plain', 1)", "42809")
        fails(bob, "select rustdb_shard_of('keyed', 'x')", "22P02")
        expect(bob, """select rustdb_shard_of('keyed', 7) = all (array[rustdb_shard_of('loose', 7::int2),
                       rustdb_shard_of('keyed', '7'), rustdb_shard_of('keyed', 7::numeric)]),
                       rustdb_shard_of('loose', null), rustdb_shard_of('words', 'a') between 7 and 8,
                       rustdb_shard_of(null, 1)""", "t|1|t|")
        expect(bob, """select table_name, shard, group_id, state, distributed_by, colocation from rustdb_shards
                       where table_name in ('words', 'small') order by 2, 3""",
               "words|7|1|active|k|2", "words|8|2|active|k|2", "small||1|reference||", "small||2|reference||",
               "small||3|reference||")

        job = one(ann, "select rustdb_move_shard(1, 2)")
        settle(c)
        n = one(c, "select count(*) from keyed where rustdb_shard_of('keyed', k) = 1")
        expect(ann, f"""select kind, node, state, shard, group_id, shards_done, shards_total, rows_copied
                        from rustdb_cluster_jobs where id = {job}""", f"move||done|1|2|1|1|{n}")
        c.query("create table later (k int) with (distributed_by = 'k', shards = 6)")
        settle(c)
        expect(c, SPREAD, "1 3 2")
        job = one(ann, "select rustdb_rebalance()")
        settle(c)
        expect(c, SPREAD, "2 2 2")
        expect(ann, f"select kind, state, shards_done, shards_total from rustdb_cluster_jobs where id = {job}",
               "rebalance|done|1|1")
        expect(c, "select count(*), sum(k) from keyed", "60|1830")
        expect(c, """select role, object from rustdb_audit
                     where class = 'admin' and role in ('ann', 'partition manager')""",
               "ann|shard 1 to group 2", "partition manager|colocation 1 of database orders", "ann|all shards",
               "partition manager|colocation 1 of database orders")
    text = metrics()
    subprocess.run(["promtool", "check", "metrics"], input=text, check=True)
    assert b"\nrustdb_shards_groups 3\n" in text and b"\nrustdb_shards_moved_total 0\n" not in text


def a_long_reader_holds_up_the_move_and_nobody_else() -> None:
    with database("reader") as c, contextlib.closing(SERVER.connect(database="reader")) as reader:
        reader.query("begin; select from keyed")
        job = one(c, "select rustdb_move_shard(1, 3)")
        wait_until(lambda: "long transactions" in one(c, f"select detail from rustdb_cluster_jobs where id = {job}"),
                   "the job to say what it waits for")
        expect(c, "select distinct state, target_group from rustdb_shards where shard = 1", "moving|3")
        c.query("set lock_timeout = 1")
        Writer(0).transact(c, 20)
        c.query("reset lock_timeout")
        fails(reader, "select rustdb_cluster_wait()", "25001")
        reader.query("rollback")
        settle(c)
        expect(c, SPREAD, "1 2 3")


def key_in(c: Connection, shard: int) -> str:
    return one(c, f"select min(k) from generate_series(1, 99) k where rustdb_shard_of('keyed', k) = {shard}")


def owner(c: Connection, shard: int) -> str:
    return one(c, f"select distinct group_id from rustdb_shards where shard = {shard}")


def a_move_waits_only_for_the_users_of_its_shards() -> None:
    """Transactions in the source and in the target stay open through a whole move, and then use the new map."""
    with database("others") as c, contextlib.closing(SERVER.connect(database="others")) as writer, \
            contextlib.closing(SERVER.connect(database="others")) as reader:
        c.query("insert into keyed select g, 0, 0, '' from generate_series(1, 99) g")
        for source, target in ((1, 2), (2, 3), (3, 1)):
            owned = rows(c, f"select distinct shard from rustdb_shards where group_id = {source} order by 1")
            moving, stays = owned[:2]
            there = one(c, f"select min(shard) from rustdb_shards where group_id = {target}")
            moved, others = key_in(c, int(moving)), [key_in(c, int(stays)), key_in(c, int(there))]
            reader.query("begin isolation level repeatable read; select 1")
            c.query(f"update keyed set v = 2 where k = {moved}")
            writer.query("begin; " + "; ".join(f"update keyed set v = 3 where k = {k}" for k in others))
            writer.query(f"insert into loose values ({others[0]}, 1)")
            expect(reader, f"select v from keyed where k = {others[0]}", "0")
            c.query(f"select rustdb_move_shard({moving}, {target})")
            settle(c)
            for k in others:
                expect(reader, f"select v from keyed where k = {k}", "0")
            fails(reader, f"select v from keyed where k = {moved}", "40001")
            reader.query("rollback")
            expect(writer, f"update keyed set v = v + 1 where k = {moved} returning v", "3")
            expect(writer, "select count(*), sum(v) from keyed", "99|9")
            writer.query("update keyed set v = 0; commit")


def a_write_during_a_move(c: Connection, writer: Connection) -> list[str]:
    """What is left of a row that is inserted before its shard is to move, and committed when the move ends or waits."""
    k, target = key_in(c, 2), 1 + int(owner(c, 2)) % 3
    writer.query(f"begin; insert into keyed values ({k}, 0, 0, '')")
    job = one(c, f"select rustdb_move_shard(2, {target})")
    await_rows(c, f"rustdb_cluster_jobs where id = {job} and (state = 'done' or detail like '%long transactions%')")
    writer.query("commit")
    settle(c)
    return rows(c, f"select id from keyed where k = {k}")


def a_move_waits_for_a_writer_of_its_shard() -> None:
    with database("writer") as c, contextlib.closing(SERVER.connect(database="writer")) as writer:
        assert a_write_during_a_move(c, writer) == ["0"]


def the_planted_move_that_misses_a_writer_is_found() -> None:
    with groups("move_misses_writer") as s, contextlib.closing(s.connect()) as c:
        c.query(SCHEMA)
        assert a_write_during_a_move(c, s.connect()) == []


def a_move_ends_among_overlapping_transactions() -> None:
    with database("overlap") as c, concurrent.futures.ThreadPoolExecutor(3) as pool:
        k, is_over = key_in(c, 2), threading.Event()

        def add_rows(seconds: float) -> int:
            with contextlib.closing(SERVER.connect(database="overlap")) as client:
                n = 0
                while not is_over.is_set():
                    client.query(f"insert into loose values ({k}, 1); select pg_sleep({seconds})")
                    n += 1
                return n
        loads = [pool.submit(add_rows, seconds) for seconds in (0.8, 0.9, 1.0)]
        try:
            await_rows(c, "loose")
            c.query(f"select rustdb_move_shard(2, {1 + int(owner(c, 2)) % 3})")
            settle(c)
        finally:
            is_over.set()
        total = sum(load.result() for load in loads)
        expect(c, "select count(*) from loose", str(total))


def rows_arrive_as_they_are() -> None:
    """No trigger fires, no check is made again, and no default is computed."""
    with database("exact") as c:
        c.query("""create table child (k int, id int, n int generated always as identity,
                       twice int generated always as (id * 2) stored, place int, unique (k, place) deferrable,
                       foreign key (k, id) references keyed on delete cascade)
                       with (distributed_by = 'k', shards = 6);
                   insert into keyed select g, g, 0, repeat(md5(g::text), 1000) from generate_series(1, 40) g;
                   insert into child (k, id, place) select k, id, 1 from keyed;
                   insert into loose values (null, null), (null, null);
                   alter table child add column late text default 'late', add check (k < 0) not valid;
                   create function refuse() returns trigger language plpgsql as 'begin raise ''fired''; end';
                   create trigger refuse before insert or delete on child for each row execute function refuse();
                   alter table child enable row level security, force row level security""")
        everything = "select c::text from child c union all select md5(k::text) || md5(k.*::text) from keyed k " \
                     "union all select l::text from loose l order by 1"
        before = rows(c, everything)
        move_all(c, 1, 2)
        move_all(c, 3, 2)
        settle(c)
        expect(c, SPREAD, "6")
        expect(c, everything, *before)
        c.query("select rustdb_rebalance()")
        settle(c)
        expect(c, everything, *before)
        expect(c, "select id from keyed where k = 7 and id = 7", "7")


def writes_in_each_stage_arrive() -> None:
    with database("stages") as c, concurrent.futures.ThreadPoolExecutor() as pool:
        writer = Writer(0)
        writer.transact(c, 60)
        c.query("select pg_advisory_lock(g) from generate_series(1, 7) g; select rustdb_move_shard(2, 3)")
        for stage in STAGES:
            await_stage(c, stage)
            if stage not in (SWITCHING, CLEARING):
                writer.transact(c, 30)
                writer.check(c)
            if stage == COPYING:
                definition = pool.submit(SERVER.connect(database="stages").query, "create index on loose (k)")
            c.query(f"select pg_advisory_unlock({stage})")
        definition.result()
        settle(c)
        writer.check(c)
        expect(c, SPREAD, "2 1 3")


def vacuum_full_waits_for_a_move() -> None:
    """Its copy would lack the rows that the target has received and does not own yet."""
    with database("compact") as c, concurrent.futures.ThreadPoolExecutor() as pool:
        c.query("insert into keyed select g, 0, 0, '' from generate_series(1, 60) g")
        c.query(f"select pg_advisory_lock({COPIED}); select rustdb_move_shard(2, 3)")
        await_stage(c, COPIED)
        c.query("vacuum (full, skip_locked) keyed")
        vacuum = pool.submit(SERVER.connect(database="compact").query, "vacuum full keyed")
        waiting = "select from pg_stat_activity where query = 'vacuum full keyed' and wait_event_type = 'Lock'"
        wait_until(lambda: vacuum.done() or bool(rows(c, waiting)), "VACUUM to wait")
        c.query(f"select pg_advisory_unlock({COPIED})")
        vacuum.result()
        settle(c)
        expect(c, SPREAD, "2 1 3")
        expect(c, "select count(*), sum(k) from keyed", "60|1830")


def a_move_that_fails_leaves_nothing_and_is_repeated() -> None:
    with database("failure") as c:
        writer = Writer(0)
        writer.transact(c, 60)
        c.query(f"select pg_advisory_lock({COPIED}); select rustdb_move_shard(2, 3)")
        await_stage(c, COPIED)
        c.query("select pg_cancel_backend(pid) from pg_locks where locktype = 'advisory' and not granted")
        wait_until(lambda: b"\nrustdb_shards_retries_total 0\n" not in metrics(), "the move to fail")
        writer.transact(c, 30)
        c.query(f"select pg_advisory_unlock({COPIED})")
        settle(c)
        writer.check(c)
        expect(c, SPREAD, "2 1 3")


def a_writer_behind_a_repeated_move_is_captured() -> None:
    """The first attempt has left its marks, so the second does not change the map that the writer has planned with."""
    with database("repeated") as c, contextlib.closing(SERVER.connect(database="repeated")) as writer, \
            contextlib.closing(SERVER.connect(database="repeated")) as user, \
            concurrent.futures.ThreadPoolExecutor() as pool:
        for group in (2, 3):
            move_all(c, group, 1)
        settle(c)
        k = one(c, "select min(k) from generate_series(1, 99) k where rustdb_shard_of('keyed', k) = 1")
        c.query(f"insert into keyed values ({k}, 0, 0); select pg_advisory_lock({MARKED})")
        c.query("select rustdb_move_shard(1, 2)")
        await_stage(c, MARKED)
        user.query("begin; select from keyed")
        c.query(f"select pg_terminate_backend(pid, 60000) from pg_locks where objid = {MARKED} and not granted")
        c.query(f"select pg_advisory_unlock({MARKED}), pg_advisory_lock({MARKING}), pg_advisory_lock({COPIED})")
        update = "update keyed set v = v + 1"
        for _ in range(10):
            writer.query(update)
        user.query("commit")
        await_stage(c, MARKING)
        waiting = pool.submit(writer.query, update)
        await_rows(c, f"pg_locks where pid = {writer.pid} and not granted")
        c.query(f"select pg_advisory_unlock({MARKING})")
        waiting.result()
        c.query(f"select pg_advisory_unlock({COPIED})")
        settle(c)
        expect(c, "select v from keyed", "11")


def a_database_is_dropped_during_a_move() -> None:
    with contextlib.closing(SERVER.connect()) as outside:
        with database("dropped") as c:
            c.query("begin; select from keyed; select rustdb_move_shard(1, 3)")
            await_rows(outside, "rustdb_cluster_jobs where detail ~ 'long transactions'")
            outside.query("drop database dropped with (force)")
        wait_until(lambda: rows(outside, "select detail from rustdb_cluster_jobs where state = 'failed'") ==
                   ["shard 1 has been dropped"], "the job to fail")


def shards_move_under_load() -> None:
    def write(writer: Writer) -> None:
        with contextlib.closing(SERVER.connect(database="load")) as own:
            while not done.is_set():
                writer.transact(own, 4)
                if writer.random.random() < 0.1:
                    writer.check(own)

    done, writers = threading.Event(), [Writer(number) for number in range(3)]
    with database("load") as c, concurrent.futures.ThreadPoolExecutor() as pool:
        running = [pool.submit(write, writer) for writer in writers]
        try:
            for turn in range(60 if IS_LONG else 2):
                move_all(c, turn % 3 + 1, (turn + 1) % 3 + 1)
                settle(c)
                c.query("select rustdb_rebalance()")
                settle(c)
        finally:
            done.set()
        for future, writer in zip(running, writers):
            future.result()
            writer.check(c)
        expect(c, SPREAD, "2 2 2")


def a_move_resumes_after_a_kill_in_each_stage() -> None:
    with groups() as s:
        c, writer = s.connect(), Writer(0)
        c.query(SCHEMA)
        writer.transact(c, 60)
        for stage in STAGES if IS_LONG else (COPIED, SWEEPING):
            target = stage % 2 + 2
            c.query(f"select pg_advisory_lock({stage}); select rustdb_move_shard(1, {target})")
            await_stage(c, stage)
            if stage not in (SWITCHING, CLEARING):
                writer.transact(c, 20)
            s.kill()
            c = s.start().connect()
            writer.check(c)
            settle(c)
            writer.check(c)
            expect(c, "select distinct group_id from rustdb_shards where shard = 1", str(target))
        assert not s.has_warned(), s.log()


def groups_come_and_go_with_the_nodes() -> None:
    with groups(n=1) as s:
        c, writer = s.connect(), Writer(0)
        c.query(SCHEMA + "; create table small (k int) with (reference); insert into small values (1), (2)")
        writer.transact(c, 60)
        for s.groups, spread, n_moved in ((3, "2 2 2", 4), (2, "3 3", 2)):
            c = s.restart().connect()
            settle(c)
            expect(c, SPREAD, spread)
            expect(c, "select shards_done from rustdb_cluster_jobs order by id desc limit 1", str(n_moved))
            expect(c, "select count(*) from keyed, small", str(2 * len(writer.keyed)))
            writer.transact(c, 20)
            writer.check(c)
        fails(c, "select rustdb_move_shard(1, 3)", "42704")
        c = s.restart(down=[2]).connect()
        c.query("select rustdb_move_shard(1, 2)")
        await_rows(c, "rustdb_cluster_jobs where state = 'running' and detail ~ 'waiting.*group 2'")
        c = s.restart().connect()
        settle(c)
        expect(c, SPREAD, "2 4")
        writer.check(c)


def reads_of_an_old_snapshot(c: Connection, reader: Connection) -> list[str]:
    """What a transaction gets that has its snapshot from before a move, into and out of its own group."""
    answers = []
    c.query("insert into keyed select g, 0, 0, '' from generate_series(1, 60) g")
    k = one(c, "select min(k) from keyed where rustdb_shard_of('keyed', k) = 2")
    for target in (1, 3):
        reader.query("begin isolation level repeatable read; select 1")
        c.query(f"select rustdb_move_shard(2, {target})")
        settle(c)
        try:
            answers.append(one(reader, f"select count(*) from keyed where k = {k}"))
        except PgError as e:
            answers.append(e.sqlstate)
        reader.query("rollback")
    return answers


def an_old_snapshot_is_refused() -> None:
    with database("old") as c:
        assert reads_of_an_old_snapshot(c, SERVER.connect(database="old")) == ["40001", "40001"]


def the_planted_stale_map_is_found() -> None:
    with groups("stale_map") as s, contextlib.closing(s.connect()) as c:
        c.query(SCHEMA)
        assert reads_of_an_old_snapshot(c, s.connect()) == ["0", "0"]


CASES = [orders_are_checked_shown_and_audited, a_long_reader_holds_up_the_move_and_nobody_else, rows_arrive_as_they_are,
         a_move_waits_only_for_the_users_of_its_shards, a_move_waits_for_a_writer_of_its_shard,
         a_move_ends_among_overlapping_transactions, shards_move_under_load, an_old_snapshot_is_refused]
if IS_LONG:
    CASES.append(groups_come_and_go_with_the_nodes)
if HAS_PLANTS:
    CASES += [writes_in_each_stage_arrive, a_move_that_fails_leaves_nothing_and_is_repeated,
              vacuum_full_waits_for_a_move, a_move_resumes_after_a_kill_in_each_stage, the_planted_stale_map_is_found,
              the_planted_move_that_misses_a_writer_is_found, a_writer_behind_a_repeated_move_is_captured]
CASES.append(a_database_is_dropped_during_a_move)  # last, as it leaves a job that has failed
with groups() as SERVER:
    tap.run(*(case for case in CASES if IS_LONG or "".join(sys.argv[2:]) in case.__name__))
