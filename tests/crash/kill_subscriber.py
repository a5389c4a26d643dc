#!/usr/bin/python3
"""PostgreSQL 15 subscribes to busy tables, and equals them in the end, whichever side is killed meanwhile. Speaks TAP.

    tools/oracle.sh tests/crash/kill_subscriber.py PROGRAM [--kills N] [--seed N]

The table `journal` has no key, so a lost or repeated transaction shows as a difference, and not as a conflict.
"""
import argparse
import contextlib
import os
import pathlib
import random
import signal
import sys
import threading
from collections.abc import Iterator
from typing import Any

import server
import tap
from answers import cells, value, wait_until
from pgwire import Connection, PgError

SCHEMA = """
create type mood as enum ('sad', 'fine');
create table account (id int primary key, balance numeric(12, 2), feel mood, note text, at timestamptz);
create table journal (writer int, n int, details jsonb);
create table whole (a int, b text);
create table even (id int primary key, note text, secret text);
"""
PUBLISHER = """
alter table whole replica identity full;
create table root (k int primary key, v int) partition by hash (k);
create table half0 partition of root for values with (modulus 2, remainder 0);
create table half1 partition of root for values with (modulus 2, remainder 1);
insert into account select i, 0, 'fine', 'note ' || i from generate_series(1, 300) i;
create publication changing for table account, whole, root, even (id, note) where (id % 2 = 0)
    with (publish_via_partition_root);
create publication growing with (publish = 'insert, truncate');
"""
# Holds the initial copies. If the publisher dies just as one ends, PostgreSQL can stall on that table.
HOLD_COPIES = """
create function hold() returns trigger language plpgsql
    as $$ begin perform pg_advisory_xact_lock_shared(1); return null; end $$;
""" + "".join(f"create trigger hold before insert on {name} execute function hold(); "
              f"alter table {name} enable always trigger hold; " for name in ("account", "whole", "root", "even"))
# What must be equal; the subscriber has no row that the filter leaves out.
TABLES = {"account": "select * from account", "journal": "select * from journal", "whole": "select * from whole",
          "root": "select k, v from root", "even": "select id, note from even"}
KILLS_PER_COMPARISON = 20


def statement(r: random.Random) -> str:
    a, b = r.randrange(400), r.randrange(400)
    long = f"(select string_agg(md5({a} || '-' || i), '') from generate_series(1, 600) i)"
    return r.choice([
        f"update account set balance = balance + {b / 7:.2f}, at = now() where id between {a} and {a + b % 20}",
        f"insert into account values ({a}, {b}, 'sad') on conflict (id) do update set note = {long}",
        f"update account set id = {b} where id = {a}",
        f"delete from account where id = {a}",
        f"insert into whole values ({a % 30}, {r.choice(['null', repr(str(b % 3))])})",
        f"update whole set b = '{b % 3}' where a = {a % 30}",
        f"delete from whole where a = {a % 30}" if b > 8 else "truncate whole",
        f"insert into root values ({a}, {b}) on conflict (k) do update set v = {b}",
        f"update root set k = {b} where k = {a}",
        f"insert into even values ({a % 40}, {long}, 'secret') on conflict (id) do update set secret = 'still'",
        f"update even set id = {b % 50} where id = {a % 50}",
        f"savepoint s; delete from account where id < {a}; rollback to s"])


class Writer(threading.Thread):
    def __init__(self, number: int, stop: threading.Event) -> None:
        super().__init__()
        self.number, self.stop, self.random, self.commits = number, stop, random.Random(chance.random()), 0
        self.errors: list[PgError] = []

    def run(self) -> None:
        while not self.stop.wait(0.02):
            with contextlib.suppress(OSError), contextlib.closing(ours.connect(deadlock_timeout="20ms")) as c:
                c.query(f"set synchronous_commit = {'on' if self.number % 2 else 'off'}")
                c.query("set lock_timeout = '500ms'")  # or a TRUNCATE behind a held copy stops all writers
                while not self.stop.wait(0.005):
                    self.transaction(c)

    def transaction(self, c: Connection) -> None:
        body = [statement(self.random) for _ in range(self.random.randrange(1, 5))]
        entry = f"insert into journal values ({self.number}, {self.commits}, '{{\"statements\": {len(body)}}}')"
        try:
            c.query("; ".join(["begin", *body, entry, "commit" if self.random.random() < 0.9 else "rollback"]))
            self.commits += 1
        except PgError as e:
            if e.sqlstate not in ("23505", "40P01", "40001", "55P03"):
                self.errors.append(e)
            c.query("rollback")


@contextlib.contextmanager
def load() -> Iterator[list[Writer]]:
    stop = threading.Event()
    writers = [Writer(n, stop) for n in range(3)]
    for w in writers:
        w.start()
    try:
        yield writers
    finally:
        stop.set()
        for w in writers:
            w.join()
    assert not [error for w in writers for error in w.errors]


def subscriber() -> Connection:
    connections = []

    def connected() -> bool:
        with contextlib.suppress(OSError):
            connections.append(Connection(host=os.environ["PGHOST"], port=int(os.environ["PGPORT"]), TimeZone="UTC"))
        return bool(connections)

    wait_until(connected, "PostgreSQL takes connections")
    return connections[0]


def ask(sql: str) -> Any:
    with contextlib.closing(subscriber()) as c:
        results = c.query(sql)[-1].rows
    return results[0][0].decode() if results else None


def kill_subscriber() -> None:
    """When one backend is killed, the postmaster ends all others and recovers."""
    with contextlib.closing(subscriber()) as victim, contextlib.closing(subscriber()) as witness:
        os.kill(victim.pid, signal.SIGKILL)
        with contextlib.suppress(OSError, PgError):
            witness.query("select pg_sleep(60)")


def kill_publisher() -> None:
    ours.kill()
    ours.start()


def progress(writers: list[Writer]) -> None:
    goal = sum(w.commits for w in writers) + chance.randrange(5, 40)
    wait_until(lambda: sum(w.commits for w in writers) >= goal, "the writers commit")
    with contextlib.closing(ours.connect()) as c:
        wait_until(lambda: value(c, "select count(*) from pg_stat_replication") != "0", "the subscriber connects")


def differences() -> list[str]:
    with contextlib.closing(ours.connect()) as here, contextlib.closing(subscriber()) as there:
        digest = "select count(*), md5(string_agg(t::text, ',' order by t::text)) from ({}) t"
        return [name for name, sql in TABLES.items()
                if cells(here, digest.format(sql + (" where id % 2 = 0" if name == "even" else "")))
                != cells(there, digest.format(sql))]


def compare() -> None:
    with contextlib.closing(ours.connect()) as c:
        c.query("insert into journal values (-1, pg_backend_pid())")  # when it has arrived, so has all before it
        entries = value(c, "select count(*) from journal")
    ready = "select bool_and(srsubstate = 'r') from pg_subscription_rel"
    log = pathlib.Path(os.environ["PGHOST"], "server.log")
    try:
        wait_until(lambda: ask(ready) == "t", "all tables are copied", 180)
        wait_until(lambda: int(ask("select count(*) from journal")) >= int(entries), "all has arrived", 180)
        wait_until(lambda: not differences(), "both sides are equal")
    except AssertionError as e:
        logs = f"{log.read_text()[-3000:]}\n{ours.log()[-2000:]}"
        raise AssertionError(f"seed {options.seed}: {differences()}\n{logs}") from e


def the_initial_copy_meets_the_stream() -> None:
    ours.connect().query(SCHEMA + PUBLISHER)
    ask(SCHEMA + "alter table whole replica identity full; create table root (v int, k int primary key)")
    ask("alter system set wal_retrieve_retry_interval = '50ms'")
    ask("select pg_reload_conf()")
    ask(HOLD_COPIES)
    with load() as writers, contextlib.closing(subscriber()) as holder:
        holder.query("select pg_advisory_lock(1)")
        ask(f"create subscription s connection 'host={ours.host} port={ours.port} user=postgres dbname=postgres' "
            "publication changing, growing")
        progress(writers)
        wait_until(lambda: ask("select count(*) from pg_locks where locktype = 'advisory' and not granted") != "0",
                   "a table is being copied")
        kill_publisher()
        holder.query("select pg_advisory_unlock(1)")
        progress(writers)
        ours.connect().query("alter publication growing add table journal")
        ask("alter subscription s refresh publication")
        progress(writers)
    compare()
    assert ask("select count(secret) from even") == "0"


def both_sides_stay_equal_when_either_is_killed() -> None:
    for first in range(0, options.kills, KILLS_PER_COMPARISON):
        with load() as writers:
            for n in range(first, min(first + KILLS_PER_COMPARISON, options.kills)):
                progress(writers)
                (kill_publisher if n % 2 == 0 else kill_subscriber)()
            progress(writers)
        compare()
        ours.connect().query("truncate journal")
        wait_until(lambda: ask("select count(*) from journal") == "0", "the journal is emptied")
        ask(f"alter subscription s set (binary = {chance.random() < 0.5}, streaming = {chance.random() < 0.5})")


def dropping_the_subscription_drops_its_slot() -> None:
    ask("drop subscription s")
    assert cells(ours.connect(), "select slot_name from pg_replication_slots") == []


parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
parser.add_argument("program")
parser.add_argument("--kills", type=int, default=2)
parser.add_argument("--seed", type=int, default=1)
options = parser.parse_args()
chance = random.Random(options.seed)
if "rustdb-oracle" not in os.environ.get("PGHOST", ""):
    sys.exit("This crashes PostgreSQL, so it runs only under tools/oracle.sh.")
with server.Server(options.program).trust_all_users() as ours:
    tap.run(the_initial_copy_meets_the_stream, both_sides_stay_equal_when_either_is_killed,
            dropping_the_subscription_drops_its_slot)
