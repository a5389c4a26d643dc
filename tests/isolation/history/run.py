#!/usr/bin/python3
"""Runs random transactions from many clients under faults, and checks their history (README.md). Speaks TAP, a test for each round.

    tests/isolation/history/run.py build/rustdb --level "repeatable read" --rounds 90 --log history.log
    tools/oracle.sh tests/isolation/history/run.py postgres --rounds 3
"""
import argparse
import collections
import concurrent.futures
import contextlib
import hashlib
import itertools
import math
import os
import pathlib
import pickle
import random
import sys
import tempfile
import threading
import time

import checker
import commit_steps
import workload
from model import History, Outcome
from pgwire import Connection, PgError
from server import Server

LEVELS = ("repeatable read", "serializable")
KEYS_PER_CLIENT = (3, 1, 12)  # by turns, round after round
TRANSACTIONS_PER_CLIENT_AFTER_CRASH = 10
TRANSACTIONS_PER_FAULT = 25
DEADLOCK_TIMEOUT = "20ms"
VIOLATIONS_SHOWN_MAX = 3


class RustDB(Server):
    def __init__(self, options):
        settings = [f"deadlock_timeout={DEADLOCK_TIMEOUT}", f"max_prepared_transactions={options.clients}", f"max_connections={3 * options.clients + 10}",
                    "read_set_memory=16kB"]  # which the largest reads of the workload exceed
        settings += ["debug_groups=3", "buffer_pool_size=32MB"] if options.shards else []
        super().__init__(options.program, *(word for setting in settings + options.set for word in ("--set", setting)))
        self.version = hashlib.sha256(pathlib.Path(self.program).read_bytes()).hexdigest()[:12]
        self.steps = commit_steps.Steps(self) if options.shards else None

    def check_alive(self):
        if self.process.poll() is not None:
            raise RuntimeError(f"the server ended by itself with status {self.process.returncode}:\n{self.log()[-3000:]}")

    def crash(self):
        self.check_alive()
        if self.steps:
            self.steps.kill_at_random(random)
        self.kill()
        self.start()


class Oracle(contextlib.AbstractContextManager):
    """The PostgreSQL of tools/oracle.sh."""
    version = "PostgreSQL"

    def __init__(self):
        if "rustdb-oracle" not in os.environ.get("PGHOST", ""):
            sys.exit("This crashes the server, so it runs only under tools/oracle.sh.")

    def __exit__(self, *_):
        with contextlib.closing(self.connect()) as connection:
            connection.query("DROP TABLE items, receipts")

    def connect(self, **more):
        return Connection(host=os.environ["PGHOST"], port=int(os.environ["PGPORT"]), deadlock_timeout=DEADLOCK_TIMEOUT, **more)

    def check_alive(self):
        pass

    def sanitizer_report(self):
        return []

    def crash(self):
        """When one backend is killed, the postmaster ends all others and recovers."""
        with contextlib.closing(self.connect()) as victim, contextlib.closing(self.connect()) as witness:
            os.kill(victim.pid, 9)
            with contextlib.suppress(ConnectionError, PgError):
                witness.query(f"SELECT pg_sleep({workload.PATIENCE_SECONDS})")
        for _ in workload.attempts("recovery"):
            with contextlib.suppress(ConnectionError):
                self.connect().close()
                return


class Round:
    """Load with faults, a crash under load, a little more load, and a last look at all rows."""

    def __init__(self, server, options, number, tick):
        self.server, self.options, self.tick = server, options, tick
        self.random = random.Random(f"{options.seed} {number}")
        key_count = options.clients * KEYS_PER_CLIENT[number % len(KEYS_PER_CLIENT)]
        self.clients = [workload.Client(self.connect, tick, options, key_count, self.random.random()) for _ in range(options.clients)]
        self.transactions, self.faults = [], 0
        self.restarting, self.over = threading.Lock(), threading.Event()

    def connect(self, **more):
        with self.restarting:
            self.server.check_alive()
        return self.server.connect(**more)

    def work(self, client):
        try:
            client.reconnect()
            while not self.over.is_set():
                self.transactions.append(client.transact())
        except Exception as e:
            raise RuntimeError("\n".join([repr(e), *client.log])) from e
        finally:
            self.over.set()
            if client.connection:
                client.connection.close()

    def inject_fault(self, admin):
        victim = self.random.choice(self.clients).connection
        if victim is None:
            return
        statements = {f"SELECT pg_cancel_backend({victim.pid})": 70, f"SELECT pg_terminate_backend({victim.pid})": 12, None: 15, "VACUUM items": 2, "CHECKPOINT": 1}
        if sql := self.random.choices(list(statements), statements.values())[0]:
            admin.query(sql)
        else:
            victim.interrupt()
        self.faults += 1

    def disturb(self):
        deadline = time.monotonic() + (math.inf if self.options.transactions else self.options.seconds)
        with contextlib.closing(self.server.connect()) as admin:
            while time.monotonic() < deadline and len(self.transactions) < (self.options.transactions or math.inf) and not self.over.wait(0.005):
                if self.faults * TRANSACTIONS_PER_FAULT < len(self.transactions):
                    self.inject_fault(admin)
        with self.restarting:
            self.server.crash()
        enough = len(self.transactions) + TRANSACTIONS_PER_CLIENT_AFTER_CRASH * len(self.clients)
        while len(self.transactions) < enough and not self.over.wait(0.005):
            pass

    def run(self, initial):
        """Returns the History, and the rows that it leaves."""
        with concurrent.futures.ThreadPoolExecutor(len(self.clients)) as threads:
            workers = [threads.submit(self.work, client) for client in self.clients]
            try:
                self.disturb()
            finally:
                self.over.set()
                concurrent.futures.wait(workers)
                self.server.check_alive()
        for worker in workers:
            worker.result()
        for t in self.transactions:
            if self.options.shards and t.outcome is Outcome.UNKNOWN:  # a participant may have outlived its coordinator
                t.ended = self.tick()
        with contextlib.closing(self.server.connect()) as connection:
            if left := connection.query("SELECT gid FROM pg_prepared_xacts")[0].rows:
                raise RuntimeError(f"transactions that were finished or refused are still prepared: {left}")
            if self.options.shards:  # a session in another group than the client's next one may still commit
                connection.query("BEGIN; LOCK TABLE receipts IN SHARE MODE; COMMIT")
            last, rows, receipts = workload.read_everything(connection, self.tick)
        if not receipts:
            raise RuntimeError("no write was committed")
        if report := self.server.sanitizer_report():
            raise RuntimeError("\n".join(report))
        return History(initial, [*self.transactions, last], receipts), rows


def checked_rounds(server, options, first):
    """(number, History, Violations) of each round. A round needs nothing of the one before but its rows, so memory does not grow."""
    with contextlib.closing(server.connect()) as connection:
        connection.query(workload.SHARDED_SCHEMA if options.shards else workload.SCHEMA)
    rows, tick = [], itertools.count(1).__next__  # which is atomic
    for number in range(first, options.rounds):
        with contextlib.closing(server.connect()) as connection:
            connection.query(workload.TAG_INDEX[number % 2])
        history, rows = Round(server, options, number, tick).run(rows)
        yield number, history, checker.check(history, serializable=options.level == "serializable" or options.expect_cycle)


def show(violations):
    for violation in violations[:VIOLATIONS_SHOWN_MAX]:
        print(*(f"# {line}" for line in violation.describe()), sep="\n")


def expect_cycle(server, options):
    print("1..1")
    violations = next((found for _, _, found in checked_rounds(server, options, 0) if found), [])
    show(violations)
    ok = len(violations) == 1 and violations[0].name.startswith("G2")
    print(f"{'ok' if ok else 'not ok'} 1 - the checker finds a cycle where reads are not validated")
    return ok


def expect_violation(server, options):
    print("1..1")
    violations = next((found for _, _, found in checked_rounds(server, options, 0) if found), [])
    show(violations)
    print(f"{'ok' if violations else 'not ok'} 1 - the checker finds the planted bug")
    return bool(violations)


def expect_no_violation(server, options):
    title = f"{server.version}, {options.level}, {options.clients} clients{', two-phase' if options.two_phase else ''}{', shards' if options.shards else ''}"
    logged = options.log.read_text(encoding="utf-8").count(f" ok {title}:") if options.log and options.log.exists() else 0
    print(f"1..{options.rounds - logged}" if logged < options.rounds else f"1..0 # SKIP {logged} rounds stand in {options.log}")
    for number, history, violations in checked_rounds(server, options, logged):
        outcomes = collections.Counter(t.outcome for t in history.transactions)
        summary = f"{title}: round {number + 1}, seed {options.seed}, " + ", ".join(f"{outcomes[o]} {o.value}" for o in Outcome)
        show(violations)
        print(f"{'not ok' if violations else 'ok'} {number + 1 - logged} - {summary}", flush=True)
        if options.log:
            with options.log.open("a", encoding="utf-8") as log:
                print(time.strftime("%F %T"), f"FAILED ({violations[0].name})" if violations else "ok", summary, file=log)
        if violations:
            with tempfile.NamedTemporaryFile(prefix="rustdb-history-", suffix=".pickle", delete=False) as kept:
                pickle.dump(history, kept)
            print(f"# {dict(collections.Counter(v.name for v in violations))}; the history is kept in {kept.name}")
            return False
    return True


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", help="the program rustdb, or 'postgres' for the server of tools/oracle.sh")
    parser.add_argument("--level", choices=LEVELS, default="serializable")
    parser.add_argument("--clients", type=int, default=16)
    parser.add_argument("--rounds", type=int, default=3)
    length = parser.add_mutually_exclusive_group()
    length.add_argument("--seconds", type=float, default=20, help="from the start of a round to its crash")
    length.add_argument("--transactions", type=int, help="the same as a count")
    commits = parser.add_mutually_exclusive_group()
    commits.add_argument("--two-phase", action="store_true", help="end some transactions with PREPARE TRANSACTION")
    commits.add_argument("--shards", action="store_true", help="distribute the tables over three groups")
    parser.add_argument("--expect-violation", action="store_true", help="pass only if one is found, for RDB_PLANT")
    parser.add_argument("--skip-validation", action="store_true", help="plant a bug; needs a build with slow checks")
    parser.add_argument("--expect-cycle", action="store_true", help="pass only if a round is snapshot isolated but not serializable")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 30), help="of the statements; their interleaving is up to the machine")
    parser.add_argument("--set", action="append", default=[], metavar="NAME=VALUE", help="a setting of the RustDB server")
    parser.add_argument("--log", type=pathlib.Path, help="gets a line for each round; the good rounds of the same program and options there count")
    options = parser.parse_args()
    if options.shards:
        workload.DISCONNECTS.add(workload.OUTCOME_UNKNOWN)
    expect = expect_cycle if options.expect_cycle else expect_violation if options.expect_violation else expect_no_violation
    with Oracle() if options.program == "postgres" else RustDB(options) as server:
        return 0 if expect(server, options) else 1


if __name__ == "__main__":
    sys.exit(main())
