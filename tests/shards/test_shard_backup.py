"""Backups and archives of several groups: taken under transfers and moves, verified, restored, and refused.

    tests/shards/test_shard_backup.py PROGRAM [all | CASE...]

`all` takes more backups: at each step of a commit, beside moves, while groups come and go, and of encrypted real nodes.
"""
import concurrent.futures
import contextlib
import itertools
import os
import pathlib
import random
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import urllib.request

import tap
from answers import expect, one, rows, wait_until
from cluster import Cluster
from commit_steps import Steps
from pgwire import PgError
from server import Server
from shards import Shards, three_groups

PROGRAM, CHOSEN = os.path.abspath(sys.argv[1]), sys.argv[2:]
ALL = CHOSEN == ["all"]
HOME, ACCOUNTS, HOUR_MS = 1, 300, 3_600_000
SCHEMA = f"""
create table account (id int primary key, balance int not null, turn int not null default 0);
create table transfer (id serial primary key, amount int);
create table rate (n int);
insert into account select generate_series(1, {ACCOUNTS}), 100;
insert into rate values (1);
select rustdb_distribute('account', 'id', 6), rustdb_replicate_table('rate')"""
# Each transfer also takes a fee, which a table in home notes. `+ 0` keeps the index from hiding a doubled row.
STATE = """select count(*), count(distinct id + 0), sum(balance) + (select count(*) from transfer),
           (select sum(n) from rate) from account"""
BALANCED = f"{ACCOUNTS}|{ACCOUNTS}|{100 * ACCOUNTS}|1"
KEYS = """select min(id) from account join rustdb_shards s on s.table_name = 'account'::regclass
          and shard = rustdb_shard_of('account', id) group by group_id order by group_id"""


def run(status, *words):
    done = subprocess.run([str(word) for word in words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=400, check=False)
    assert done.returncode == status, (words, done.returncode, done.stdout)
    return done.stdout


def back_up(s, to, *options, status=0):
    return run(status, PROGRAM, "backup", "--host", s.host, "--port", s.port, "-U", "postgres", "--to", to, *options)


def transfer(source, target):
    return (f"update account set balance = balance - 8 where id = {source};"
            f"update account set balance = balance + 7 where id = {target}; insert into transfer (amount) values (7)")


def random_transfers():
    while True:
        yield transfer(*sorted(random.sample(range(1, ACCOUNTS + 1), 2)))


def random_moves():
    while True:
        yield f"select rustdb_move_shard({random.randint(1, 6)}, {random.randint(1, 3)})"
        yield "select rustdb_cluster_wait()"


@contextlib.contextmanager
def running(*clients):
    """Each client is a connection and its statements."""
    def work(c, statements):
        for statement in itertools.takewhile(lambda _: not done.is_set(), statements):
            try:
                c.query(statement)
            except PgError as e:
                if e.sqlstate not in ("40001", "40P01"):
                    raise

    done = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
        futures = [pool.submit(work, *client) for client in clients]
        try:
            yield
        finally:
            done.set()
    for future in futures:
        future.result()


def transfers(s, n=2, **more):
    return [(s.connect(timeout=300, **more), random_transfers()) for _ in range(n)]


def count_transfers(s):
    with contextlib.closing(s.connect()) as c:
        return int(one(c, "select count(*) from transfer"))


def await_transfer(s):
    before = count_transfers(s)
    wait_until(lambda: count_transfers(s) > before, "a transfer")


def now(c):
    return one(c, "select clock_timestamp()")


@contextlib.contextmanager
def restored(backup, *options, serving=()):
    """A connection to the result, which is one balanced server that passes `rustdb check`."""
    copy = Server(PROGRAM, *serving)
    assert "have not moved" not in run(0, PROGRAM, "restore", "--backup", backup, "--data", copy.data, *options)
    assert not pathlib.Path(copy.data, "groups").exists()
    with copy:
        c = copy.connect()
        expect(c, "set statement_timeout = '60s';" + STATE, BALANCED)
        expect(c, "table rustdb_distributed_transactions")
        c.query("begin; lock account, transfer, rate nowait; insert into transfer default values; rollback")
        yield c
        copy.stop()
        run(0, PROGRAM, "check", copy.data, *(options[-2:] if "--key-file" in options else ()))


def refusal(backup, *options):
    new = backup.parent / "refused"
    text = run(1, PROGRAM, "restore", "--backup", backup, "--data", new, *options)
    assert not new.exists()
    return text


@contextlib.contextmanager
def temporary_folder():
    with tempfile.TemporaryDirectory() as folder:
        yield pathlib.Path(folder)


def need_steps(steps, c):
    with steps.doing("fail", ("marked", HOME)), contextlib.suppress(PgError):
        c.query("update account set balance = balance")
        raise tap.Skip("needs a build with slow checks")


# ---- backups ----

def a_backup_under_transfers_is_one_moment():
    """One client gives the groups their turns, last to first, by transactions that write in one group each."""
    with Shards(PROGRAM, "--set", "max_prepared_transactions=1") as s, temporary_folder() as folder:
        c = s.connect()
        c.query(SCHEMA + "; create table pending (n int)")
        c.query("begin; insert into pending values (1); prepare transaction 'does not hold up the restore'")
        keys, backups = rows(c, KEYS), {}
        turns = (f"update account set turn = {turn} where id = {key}"
                 for turn in itertools.count(1) for key in keys[::-1])
        with running(*transfers(s), (s.connect(), turns)):
            await_transfer(s)
            for n in range(8 if ALL else 1):
                backup = folder / str(n)
                backups[backup] = count_transfers(s)
                back_up(s, backup)
        for backup, least in backups.items():
            with restored(backup) as copy:
                assert int(one(copy, "select count(*) from transfer")) >= least
                first, second, third = (int(one(copy, f"select turn from account where id = {key}")) for key in keys)
                assert first <= second <= third <= first + 1, (first, second, third)

        assert "several groups" in refusal(backup, "--to-lsn", "1/0")
        for stray in "groups/3/wal/stray", "groups/4":
            (backup / stray).touch()
            assert stray in run(1, PROGRAM, "backup", "verify", backup)
            (backup / stray).unlink()
        with open(backup / "groups/2/data", "r+b") as data:
            data.write(b"damage")
        assert "groups/2/data" in run(1, PROGRAM, "backup", "verify", backup)
        shutil.rmtree(backup / "groups/3")
        assert re.search('"groups/3/.*" of the backup is missing', refusal(backup))


def commits_in_flight_are_restored_wholly_or_not_at_all():
    cases = {("prepare", 3): 0, ("prepared", HOME): 0, ("decided", HOME): 1, ("finish", 3): 1}
    s = Shards(PROGRAM)
    steps = Steps(s, HOUR_MS)
    with s, temporary_folder() as folder, concurrent.futures.ThreadPoolExecutor() as pool:
        c = s.connect(timeout=300)
        c.query(SCHEMA)
        need_steps(steps, c)
        for n, (place, is_decided) in enumerate(cases.items()):
            keys = rows(c, KEYS)
            with steps.doing("hold", place):
                committing = pool.submit(c.query, transfer(*keys[1:]))
                steps.await_held(*place)
                back_up(s, folder / str(n))
            committing.result()
            with restored(folder / str(n)) as copy:
                expect(copy, "select count(*) from transfer", str(n + is_decided))


def shards_may_move_during_a_backup():
    with Shards(PROGRAM) as s, temporary_folder() as folder:
        s.connect().query(SCHEMA)
        backups = [folder / str(n) for n in range(4)]
        with running(*transfers(s), (s.connect(timeout=300), random_moves())):
            for backup in backups:
                back_up(s, backup)
        for backup in backups:
            with restored(backup):
                pass


def a_backup_starts_in_place_and_needs_every_group():
    with Shards(PROGRAM) as s, temporary_folder() as folder:
        s.connect().query(SCHEMA)
        copy = Server(PROGRAM)
        run(0, "/usr/lib/postgresql/15/bin/pg_basebackup", "-h", s.host, "-p", s.port, "-U", "postgres",
            "-D", copy.data)
        run(0, PROGRAM, "backup", "verify", copy.data)
        with subprocess.Popen([PROGRAM, "backup", "--host", s.host, "--port", str(s.port), "-U", "postgres", "--quiet",
                               "--to", folder / "slow", "--max-rate", "1"], stderr=subprocess.DEVNULL) as slow:
            c = s.connect()
            estimate = "select total_bytes from rustdb_backups where state = 'running' and sent_bytes > 0"
            wait_until(lambda: bool(rows(c, estimate)), "the first bytes")
            total = int(one(c, estimate))
            slow.terminate()
        assert total >= sum(file.stat().st_size for file in pathlib.Path(copy.data).rglob("data"))
        s.restart(down=[3])
        assert "group 3" in back_up(s, folder / "partial", status=1)
        assert not (folder / "partial/rustdb.version").exists()
    with copy:
        c = copy.connect(timeout=300)
        expect(c, STATE, BALANCED)
        c.query("select rustdb_cluster_wait()")
        expect(c, "select distinct group_id from rustdb_shards", "1")
        expect(c, STATE, BALANCED)


# ---- the archive ----

def a_time_between_the_steps_of_a_commit_has_none_of_it():
    """The clocks of the participants are hours behind, and would date their parts before the decision."""
    with temporary_folder() as folder, concurrent.futures.ThreadPoolExecutor() as pool:
        archive, backup = folder / "archive", folder / "backup"
        archive.mkdir()
        s = Shards(PROGRAM, "--set", f"archive_directory={archive}")
        steps = Steps(s, -HOUR_MS)
        with s:
            c, other = s.connect(), s.connect()
            c.query(SCHEMA)
            need_steps(steps, c)
            back_up(s, backup)
            keys = rows(c, KEYS)[1:]
            c.query(transfer(*keys))
            with steps.doing("hold", ("raised", HOME)):
                committing = pool.submit(c.query, transfer(*keys))
                steps.await_held("raised", HOME)
                between = now(other)
            committing.result()
            expect(c, STATE, BALANCED)
            c.query("select pg_switch_wal()")
            s.kill()
        with restored(backup, "--archive", archive, "--to-time", between) as copy:
            expect(copy, "select count(*) from transfer", "1")
        assert "group 3:" in run(0, PROGRAM, "archive", "verify", archive)
        for file in (archive / "group-3").glob("*.wal"):
            file.write_bytes(file.read_bytes()[:-1])
        assert "rustdb archive: group 3:" in run(1, PROGRAM, "archive", "verify", archive)
        shutil.rmtree(archive / "group-2")
        assert "group 2: archive" in refusal(backup, "--archive", archive)


def turn_all_accounts(c):
    """Its transaction id. Transfers lock their rows in another order, so it can deadlock with them."""
    for _ in range(30):
        try:
            return one(c, "update account set turn = 1; insert into transfer select where false; select txid_current()")
        except PgError as e:
            if e.sqlstate != "40P01":
                raise
    raise AssertionError("every attempt has deadlocked")


def every_time_under_transfers_and_moves_is_consistent():
    for skew_ms in 0, -40:
        with temporary_folder() as folder:
            archive, backup = folder / "archive", folder / "backup"
            archive.mkdir()
            s = Shards(PROGRAM, "--set", f"archive_directory={archive}")
            Steps(s, skew_ms)
            with s:
                c, times = s.connect(), []
                c.query(SCHEMA)
                with running(*transfers(s), (s.connect(timeout=300), random_moves())):
                    back_up(s, backup)
                    for _ in range(4):
                        await_transfer(s)
                        times.append((count_transfers(s), now(c), count_transfers(s)))
                    xid = turn_all_accounts(c)
                    await_transfer(s)
                total = count_transfers(s)
                c.query("select pg_switch_wal()")
                s.kill()
            for least, time, most in times:
                with restored(backup, "--archive", archive, "--to-time", time) as copy:
                    assert least <= int(one(copy, "select count(*) from transfer")) <= most
            with restored(backup, "--archive", archive, "--before-xid", xid) as copy:
                expect(copy, "select sum(turn) from account", "0")
            for file in list(archive.glob("group-*/*")):  # as an archive_command may leave them
                file.rename(archive / file.name)
            for empty in archive.glob("group-*"):
                empty.rmdir()
            with restored(backup, "--archive", archive) as copy:
                expect(copy, "select sum(turn), (select count(*) from transfer) from account", f"{ACCOUNTS}|{total}")


def idle_groups_do_not_hold_back_what_a_command_has_copied():
    """Each node has a directory of its own. Group 2 writes nothing after the backup."""
    for is_real in False, True:
        with temporary_folder() as folder:
            backup, vault = folder / "backup", folder / "vault"
            vault.mkdir()
            settings = ("archive_directory=spool", f"archive_command=mv %p {vault}", "archive_timeout=1s")
            options = [word for setting in settings for word in ("--set", setting)]
            with three_groups(PROGRAM, *options, nodes=is_real) as s:
                c = s.connect(timeout=400)
                c.query(SCHEMA)
                c.query("select rustdb_cluster_wait()")
                back_up(s, backup)
                wait_until(lambda: not rows(c, "table rustdb_distributed_transactions"), "the last decision to go")
                for key in rows(c, KEYS)[::-2]:
                    c.query(f"update account set turn = 1 where id = {key}")
                time, time_us = one(c, "select now(), (extract(epoch from now()) * 1e6)::bigint").split("|")
                wait_until(lambda: len({mark.name.split("-")[0] for mark in vault.glob("*.complete")
                                        if int(mark.stem.rsplit("-", 1)[1], 16) > int(time_us)}) == 3, "later marks")
            run(0, PROGRAM, "archive", "verify", vault)
            run(0, PROGRAM, "archive", "prune", vault, "--backup", backup)
            assert len(list(vault.glob("*.complete"))) == 3
            with restored(backup, "--archive", vault, "--to-time", time) as copy:
                expect(copy, "select sum(turn) from account", "2")


def groups_come_and_go_after_the_backup():
    def change(groups):
        s.groups = groups
        c = s.restart().connect(timeout=300)
        c.query("select rustdb_cluster_wait()")
        c.query("select pg_sleep(1)")  # right after a start, commits are dated ahead of the clock
        c.query(transfer(1, 2))
        time = now(c)
        c.query("select pg_switch_wal()")
        return time

    with temporary_folder() as folder:
        archive, backup = folder / "archive", folder / "backup"
        archive.mkdir()
        with Shards(PROGRAM, "--set", f"archive_directory={archive}") as s:
            s.connect().query(SCHEMA)
            back_up(s, backup)
            shrunk, grown, shrunk_again = change(2), change(3), change(2)
            back_up(s, folder / "later")
            assert "group 4 is in no backup" in s.log()
        assert "had group 4 at the target" in refusal(backup, "--archive", archive, "--to-time", grown)
        for time, n_transfers in (shrunk, "1"), (shrunk_again, "3"):
            with restored(backup, "--archive", archive, "--to-time", time) as copy:
                expect(copy, "select count(*) from transfer", n_transfers)
        [mark] = (archive / "group-2").glob("*.complete")
        start, time = mark.stem.rsplit("-", 1)
        later = mark.rename(mark.with_stem(f"{start}-{int(time, 16) + 1000 * HOUR_MS:0{len(time)}x}"))
        assert "Give --to-time" in refusal(backup, "--archive", archive)
        later.rename(mark)
        pruned = run(0, PROGRAM, "archive", "prune", archive, "--backup", folder / "later")
        assert re.search("group 2: removed [1-9]", pruned)
        with restored(folder / "later", "--archive", archive):
            pass


# ---- real nodes ----

def archive_lag(node):
    with urllib.request.urlopen(f"http://{node.host}:{node.port}/metrics") as answer:
        return float(re.search(r"^rustdb_archive_lag_seconds (\S+)", answer.read().decode(), re.M)[1])


def real_nodes_are_restored_and_grow_again():
    def archive_on(node):
        c = node.local()
        c.query(f"alter system set archive_directory = '{archive}'")
        c.query("select pg_reload_conf()")

    def switch_wal():
        return run(0, "psql", "-X", "-h", home.host, "-p", home.port, "-U", "postgres", "-c", "select pg_switch_wal()")

    with temporary_folder() as folder:
        archive, backup, key = folder / "archive", folder / "backup", folder / "key"
        key.touch(0o600)
        key.write_text(os.urandom(32).hex(), encoding="ascii")
        with_key = ("--set", f"encryption_key_file={key}")
        options = (*with_key, "--set", "cluster_election_timeout=5s", "--set", "buffer_pool_size=16MB")
        with Cluster(PROGRAM, *options) as cluster:
            home, others = cluster.leader(), cluster.followers()
            home.rows(SCHEMA)
            cluster.settle(400)
            assert home.rows("select count(distinct group_id) from rustdb_shards") == [("3",)]
            local = ("-d", "options=-ccluster_route=local")
            assert "leader of home" in back_up(others[0], backup, *local, status=1)

            archive_on(home)
            wait_until(lambda: "its leader has no archive_directory" in switch_wal(), "a warning")
            assert "is not archived" in back_up(home, folder / "early")
            age = float(one(home.connect(), "select extract(epoch from now() - pg_postmaster_start_time())"))
            assert archive_lag(home) >= age
            for node in others:
                archive_on(node)
            wait_until(lambda: "WARNING" not in switch_wal(), "the archives of all groups")

            coordinators = transfers(home, 1) + transfers(others[0], 1, cluster_route="any")
            with running(*coordinators, (home.connect(timeout=400), random_moves())):
                await_transfer(home)
                assert "WARNING" not in back_up(others[1], backup)
                await_transfer(home)
                time = now(home.connect())
                home.rows("select rustdb_encrypt()")
                await_transfer(home)
            home.kill()
            home = cluster.leader()
            with running(*transfers(home, 1)):
                await_transfer(home)
            total = count_transfers(home)
            wait_until(lambda: "WARNING" not in switch_wal(), "the archives after a failover")

        assert (backup / "groups/2/keyring").exists()
        no_archive = ("--set", "archive_directory=")
        with restored(backup, "--archive", archive, "--to-time", time, "--key-file", key,
                      serving=with_key + no_archive):
            pass
        first = folder / "first"
        first.mkdir()
        run(0, PROGRAM, "restore", "--backup", backup, "--archive", archive, "--data", first / "data",
            "--key-file", key)
        with Cluster(PROGRAM, *options, *no_archive, size=2, first=str(first)) as cluster:
            assert cluster.leader().rows("select count(distinct group_id) from rustdb_shards") == [("2",)]
            expect(cluster.leader().connect(), STATE, BALANCED)
            assert count_transfers(cluster.leader()) == total

        in_place = folder / "in place"
        in_place.mkdir()
        backup.rename(in_place / "data")
        with Cluster(PROGRAM, *options, *no_archive, size=1, first=str(in_place)) as cluster:
            expect(cluster.leader().connect(), STATE, BALANCED)


def restore_group(node, backup, *options):
    return run(0, PROGRAM, "restore", "--backup", backup, "--data", node.data, *options)


def each_group_is_restored_on_a_node_of_its_own():
    with temporary_folder() as folder:
        backup, archive = folder / "backup", folder / "archive"
        with Shards(PROGRAM, "--set", f"archive_directory={archive}") as s:
            c = s.connect()
            c.query(SCHEMA)
            with running(*transfers(s)):
                back_up(s, backup)
                back_up(s, folder / "other")
                await_transfer(s)
                time = now(c)
                await_transfer(s)
            c.query("select pg_switch_wal()")
        cluster = Cluster(PROGRAM, "--set", "buffer_pool_size=16MB", "--set", "cluster_election_timeout=3s", size=0)
        with contextlib.ExitStack() as stack:
            stack.push(cluster)
            home = cluster.new_node()
            told = restore_group(home, backup, "--group", 1, "--archive", archive, "--to-time", time)
            moments = dict(re.findall(r"--group (\d+) --moment (\S+)", told))
            assert list(moments) == ["2", "3"] and not pathlib.Path(home.data, "groups").exists(), told
            second = ("--group", 2, "--moment", moments["2"])
            assert "another backup" in refusal(folder / "other", "--archive", archive, *second)
            assert "needs --archive" in refusal(backup, *second)
            assert "no group 4" in refusal(backup, "--group", 4, "--moment", moments["2"])
            for wrong in (second[:2], (*second, "--to-time", time), (*second[:3], "f" + moments["2"][1:-1] + "x")):
                assert "--moment" in run(2, PROGRAM, "restore", "--backup", backup, "--data", folder / "new", *wrong)
            home.start()

            def join(group):
                node = cluster.invite()
                restore_group(node, backup, "--archive", archive, "--group", group, "--moment", moments[group])
                assert os.listdir(pathlib.Path(node.data, "groups")) == [group]
                return node.start()
            join("2")
            join("3")
            cluster.settle()
            c = cluster.leader().connect()
            expect(c, STATE, BALANCED)
            expect(c, "select count(distinct group_id), max(group_id) from rustdb_shards", "3|3")
            wait_until(lambda: rows(c, "table rustdb_distributed_transactions") == [], "the transactions in doubt")
            c.query(transfer(*rows(c, KEYS)[1:]))
            expect(c, STATE, BALANCED)
            twice = join("2")
            wait_until(lambda: "has group 2 too" in twice.log() or "group 2: deleted the replica" in twice.log(),
                       "the refusal")
            assert "group 2: founded" not in twice.log()
            expect(c, STATE, BALANCED)


SHORT = (a_backup_under_transfers_is_one_moment, a_time_between_the_steps_of_a_commit_has_none_of_it)
CASES = (*SHORT, commits_in_flight_are_restored_wholly_or_not_at_all, shards_may_move_during_a_backup,
         a_backup_starts_in_place_and_needs_every_group, every_time_under_transfers_and_moves_is_consistent,
         idle_groups_do_not_hold_back_what_a_command_has_copied, groups_come_and_go_after_the_backup,
         real_nodes_are_restored_and_grow_again, each_group_is_restored_on_a_node_of_its_own)
tap.run(*(CASES if ALL else [case for case in CASES if case.__name__ in CHOSEN] if CHOSEN else SHORT))
