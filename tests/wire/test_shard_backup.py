"""Backups of several groups: taken under transfers and moves, verified, restored as one server, and refused.

    tests/wire/test_shard_backup.py PROGRAM [all]

With `all` it takes more backups, also beside moves and of an encrypted cluster of real nodes.
"""
import contextlib
import os
import pathlib
import random
import subprocess
import sys
import tempfile
import threading
from typing import Any, Iterator

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "tests"), str(ROOT / "tests/unit/build")]
import tap  # noqa: E402
from answers import expect, one, wait_until  # noqa: E402
from cluster import Cluster  # noqa: E402
from pgwire import PgError  # noqa: E402
from server import Server  # noqa: E402
from shards import Shards  # noqa: E402

PROGRAM = os.path.abspath(sys.argv[1])
IS_LONG = "all" in sys.argv[2:]
del sys.argv[2:]
ACCOUNTS = 300
SCHEMA = f"""
create table account (id int primary key, balance int not null);
create table transfer (id serial primary key, amount int);
create table rate (n int);
insert into account select generate_series(1, {ACCOUNTS}), 100;
insert into rate values (1);
select rustdb_distribute('account', 'id', 6), rustdb_replicate_table('rate')"""
# Each transfer also takes a fee, which a table in home notes.
STATE = "select count(*), sum(balance) + (select count(*) from transfer), (select sum(n) from rate) from account"
BALANCED = f"{ACCOUNTS}|{100 * ACCOUNTS}|1"


def run(status: int, *words: Any) -> str:
    done = subprocess.run([str(word) for word in words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=300, check=False)
    assert done.returncode == status, (words, done.returncode, done.stdout)
    return done.stdout


def back_up(s: Server, to: pathlib.Path, status: int = 0) -> str:
    return run(status, PROGRAM, "backup", "--host", s.host, "--port", s.port, "-U", "postgres", "--to", to)


@contextlib.contextmanager
def transfers(s: Server) -> Iterator[None]:
    def work() -> None:
        c = s.connect()
        while not done.is_set():
            low, high = sorted(random.sample(range(1, ACCOUNTS + 1), 2))
            try:
                c.query(f"update account set balance = balance - 8 where id = {low};"
                        f"update account set balance = balance + 7 where id = {high};"
                        "insert into transfer (amount) values (7)")
            except PgError as e:
                if e.sqlstate not in ("40001", "40P01"):
                    errors.append(e)
                    return

    done, errors = threading.Event(), []
    threads = [threading.Thread(target=work) for _ in range(3)]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        done.set()
        for thread in threads:
            thread.join()
    assert not errors, errors


def count_transfers(s: Server) -> int:
    return int(one(s.connect(), "select count(*) from transfer"))


def restored(backup: pathlib.Path) -> Server:
    """A server that has not been started."""
    copy = Server(PROGRAM)
    run(0, PROGRAM, "restore", "--backup", backup, "--data", copy.data)
    assert not pathlib.Path(copy.data, "groups").exists()
    return copy


def check_restore(backup: pathlib.Path, least_transfers: int) -> None:
    with restored(backup) as copy:
        expect(copy.connect(), STATE, BALANCED)
        assert count_transfers(copy) >= least_transfers
        expect(copy.connect(), "select count(*) from pg_prepared_xacts", "0")
        copy.stop()
        run(0, PROGRAM, "check", copy.data)


def a_backup_under_transfers_is_one_moment() -> None:
    with Shards(PROGRAM) as s, tempfile.TemporaryDirectory() as folder:
        s.connect().query(SCHEMA)
        backups = {}
        with transfers(s):
            wait_until(lambda: count_transfers(s) > 0, "a transfer")
            for n in range(6 if IS_LONG else 1):
                backup = pathlib.Path(folder, str(n))
                backups[backup] = count_transfers(s)
                back_up(s, backup)
        for backup, least in backups.items():
            check_restore(backup, least)

        for target in ("--archive", folder), ("--to-lsn", "1/0"):
            assert "several groups" in run(1, PROGRAM, "restore", "--backup", backup, "--data", backup / "new", *target)
        (backup / "groups/3/wal/stray").touch()
        assert "groups/3/wal/stray" in run(1, PROGRAM, "backup", "verify", backup)
        (backup / "groups/3/wal/stray").unlink()
        (backup / "groups/2/control").write_bytes(b"")
        assert "groups/2/control" in run(1, PROGRAM, "backup", "verify", backup)

        s.restart(down=[3])
        assert "group 3" in back_up(s, pathlib.Path(folder, "partial"), status=1)
        assert not pathlib.Path(folder, "partial/rustdb.version").exists()


def pg_basebackup_is_whole_and_starts_in_place() -> None:
    with Shards(PROGRAM) as s:
        s.connect().query(SCHEMA)
        copy = Server(PROGRAM)
        run(0, "/usr/lib/postgresql/15/bin/pg_basebackup", "-h", s.host, "-p", s.port, "-U", "postgres",
            "-D", copy.data)
        run(0, PROGRAM, "backup", "verify", copy.data)
    with copy:
        expect(copy.connect(), STATE, BALANCED)


def shards_may_move_during_a_backup() -> None:
    def move() -> None:
        c = s.connect()
        while not done.is_set():
            c.query(f"select rustdb_move_shard({random.randint(1, 6)}, {random.randint(1, 3)})")
            c.query("select rustdb_cluster_wait()")

    with Shards(PROGRAM) as s, tempfile.TemporaryDirectory() as folder:
        s.connect().query(SCHEMA)
        done, backups = threading.Event(), [pathlib.Path(folder, str(n)) for n in range(4)]
        mover = threading.Thread(target=move)
        mover.start()
        try:
            with transfers(s):
                for backup in backups:
                    back_up(s, backup)
        finally:
            done.set()
            mover.join()
        for backup in backups:
            check_restore(backup, 0)


def real_nodes_restore_as_the_first_node_of_a_new_cluster() -> None:
    with tempfile.TemporaryDirectory() as folder:
        backup, key = pathlib.Path(folder, "backup"), pathlib.Path(folder, "key")
        key.touch(0o600)
        key.write_text(os.urandom(32).hex(), encoding="ascii")
        with_key = ("--set", f"encryption_key_file={key}")
        with Cluster(PROGRAM, *with_key) as cluster:
            cluster.leader().rows(SCHEMA)
            cluster.settle()
            assert cluster.leader().rows("select count(distinct group_id) from rustdb_shards") == [("3",)]
            with transfers(cluster.leader()):
                back_up(cluster.leader(), backup)
        assert (backup / "groups/2/keyring").exists()
        first = pathlib.Path(folder, "first")
        first.mkdir()
        run(0, PROGRAM, "restore", "--backup", backup, "--data", first / "data", "--key-file", key)
        with Cluster(PROGRAM, *with_key, size=2, first=str(first)) as cluster:
            assert cluster.leader().rows("select count(distinct group_id) from rustdb_shards") == [("2",)]
            expect(cluster.leader().connect(), STATE, BALANCED)


LONG = (pg_basebackup_is_whole_and_starts_in_place, shards_may_move_during_a_backup,
        real_nodes_restore_as_the_first_node_of_a_new_cluster)
tap.run(a_backup_under_transfers_is_one_moment, *(LONG if IS_LONG else ()))
