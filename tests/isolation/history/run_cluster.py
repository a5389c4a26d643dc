#!/usr/bin/python3
"""Runs random transactions at all nodes of a cluster under faults, and checks their history (README.md). Speaks TAP.

    tests/isolation/history/run_cluster.py build/rustdb --level "repeatable read" --minutes 60
"""
import argparse
import collections
import contextlib
import itertools
import pathlib
import random
import re
import sys
import time

import run
import checker
import faults
import workload
from cluster import wait_until
from model import Outcome, Write

TRANSACTIONS_BETWEEN_FAULTS = 60
READERS_ONE_IN = 4  # clients that only read, at whatever node they reach
READERS_ROUTES = ("local", "replica")
SHARDS_ROUTES = ("leader", "any")  # with the second, further groups coordinate too


class Target:
    """The cluster as run.Round sees a server."""

    def __init__(self, cluster):
        self.cluster = cluster

    def connect(self, **more):
        return random.choice(self.cluster.members()).connect(**more)

    def check_alive(self):
        """Faults end processes on purpose; FaultyCluster.recover finds those that end by themselves."""

    def sanitizer_report(self):
        return [line for node in self.cluster.members() for line in node.sanitizer_report()]

    def query(self, sql):
        def attempt():
            with contextlib.closing(self.connect()) as connection:
                return connection.query(sql)
        wait_until(attempt, sql)


class Round(run.Round):
    """Load through the faults named, with a whole cluster and some progress between them."""

    def __init__(self, target, options, number, tick, names):
        super().__init__(target, options, number, tick)
        self.names = names
        routes = SHARDS_ROUTES if options.shards else ()
        for client in self.clients if routes else ():
            client.connect = lambda **more: target.connect(cluster_route=random.choice(routes), **more)
        for client in self.clients[::READERS_ONE_IN]:
            client.only_reads = True
            client.connect = lambda **more: target.connect(cluster_route=random.choice(READERS_ROUTES + routes), **more)

    def work(self, client):
        transact, most = client.transact, 2 * self.options.rest_ms / 1000

        def rest_and_transact():
            time.sleep(random.uniform(0, most + self.server.cluster.lull_seconds()))
            return transact()
        client.transact = rest_and_transact
        super().work(client)

    def await_progress(self):
        """Only a long time without any commit is a stall. A busy machine may take as long as it needs."""
        begun, seen = len(self.transactions), 0

        def count():
            return sum(t.has_receipt and t.outcome is Outcome.COMMITTED for t in self.transactions[begun:])
        while seen < TRANSACTIONS_BETWEEN_FAULTS and not self.over.is_set():
            wait_until(lambda: self.over.wait(0.2) or count() > seen, "a commit")
            seen = count()

    def disturb(self):
        cluster = self.server.cluster
        self.await_progress()
        for name in self.names:
            if self.over.is_set():
                return
            try:
                getattr(faults.Faults(cluster, self.random), name)()
                cluster.recover()
                self.await_progress()
            except BaseException:
                print(f"# during the fault {name}")
                for node in cluster.running():  # or the clients wait in vain
                    node.resume()
                cluster.network.heal()
                raise


def count_shared_commits(target, history):
    """Those that have written in several groups, by the shard map of now."""
    def groups(table, values):
        sql = (f"SELECT v, group_id FROM unnest(ARRAY{sorted(values)}::int[]) v, rustdb_shards "
               f"WHERE table_name = '{table}'::regclass AND shard = rustdb_shard_of('{table}', v)")
        return {int(v): group for v, group in wait_until(lambda: target.cluster.leader().rows(sql), sql)}
    keys = {t.id: {o.row.key for o in t.operations if isinstance(o, Write) and o.row}
            for t in history.transactions if t.id in history.receipts}
    of_key, of_receipt = groups("items", set().union(*keys.values())), groups("receipts", keys)
    return sum(len({of_receipt[t], *map(of_key.get, written)}) > 1 for t, written in keys.items())


def show_coverage(cluster, shared_commits):
    log = "".join(node.log() for node in cluster.nodes if node.process)
    print(f"# so far: {shared_commits} commits in several groups, {log.count('was in doubt')} parts in doubt,",
          f"{len(re.findall('shards: .*: moved ', log))} moves; kills at steps: {dict(cluster.kills_at_steps)};",
          f"faults at stages of moves: {dict(sorted(cluster.faults_at_stages.items()))}", flush=True)


def check_rounds(target, options):
    target.query(workload.SHARDED_SCHEMA if options.shards else workload.SCHEMA)
    if options.shards:
        target.cluster.settle()
        count = "SELECT count(DISTINCT group_id) FROM rustdb_shards"
        wait_until(lambda: target.cluster.leader().rows(count) == [("3",)], "shards in three groups")
    rows, tick, names = [], itertools.count(1).__next__, itertools.cycle(options.faults)
    deadline, shared_commits = time.monotonic() + 60 * options.minutes, 0
    for number in itertools.count():
        if number >= options.rounds and time.monotonic() >= deadline:
            print(f"1..{number}")
            return not options.expect_violation
        target.query(workload.TAG_INDEX[number % 2])
        chosen = list(itertools.islice(names, options.faults_per_round))
        history, rows = Round(target, options, number, tick, chosen).run(rows)
        violations = checker.check(history, serializable=options.level == "serializable")
        run.show(violations)
        outcomes = collections.Counter(t.outcome for t in history.transactions)
        verdict = "not ok" if violations and not options.expect_violation else "ok"
        print(f"{verdict} {number + 1} - {options.level}, seed {options.seed}, {', '.join(chosen)}:",
              ", ".join(f"{outcomes[o]} {o.value}" for o in Outcome), flush=True)
        if options.shards:
            shared_commits += count_shared_commits(target, history)
            show_coverage(target.cluster, shared_commits)
        if violations:
            print(*(f"# {line}" for line in target.cluster.logs()), f"1..{number + 1}", sep="\n")
            return options.expect_violation
    return False


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=pathlib.Path)
    parser.add_argument("--level", choices=run.LEVELS, default="serializable")
    parser.add_argument("--clients", type=int, default=8)
    parser.add_argument("--rounds", type=int, default=1, help="at least so many")
    parser.add_argument("--minutes", type=float, default=0, help="at least so long")
    parser.add_argument("--faults", nargs="+", choices=faults.NAMES + faults.NEED_SHARDS, help="in turns")
    parser.add_argument("--shards", action="store_true", help="distribute the tables over the nodes")
    parser.add_argument("--faults-per-round", type=int, default=3)
    parser.add_argument("--rest-ms", type=float, default=0, help="of a client between transactions, on average")
    parser.add_argument("--election-seconds", type=float, default=0.5)
    parser.add_argument("--expect-violation", action="store_true", help="pass only if one is found, for RDB_PLANT")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 30))
    parser.add_argument("--set", action="append", default=[], metavar="NAME=VALUE", help="a setting of all nodes")
    parser.set_defaults(skip_validation=False)
    options = parser.parse_args()
    options.two_phase = not options.shards
    options.faults = options.faults or (faults.NAMES_WITH_SHARDS if options.shards else faults.NAMES)
    if set(options.faults) & set(faults.NEED_SHARDS) and not options.shards:
        parser.error(f"the faults {', '.join(faults.NEED_SHARDS)} need --shards")
    preload = None
    if set(options.faults) & set(faults.NEED_PRELOAD):
        preload = options.program.resolve().parent / "tests/isolation/machine_faults.so"
        if not preload.exists():
            parser.error(f"the faults {' and '.join(faults.NEED_PRELOAD)} need {preload}")
    settings = [f"deadlock_timeout={run.DEADLOCK_TIMEOUT}", "read_set_memory=16kB", "buffer_pool_size=32MB",
                "max_wal_size=32MB", *options.set]
    words = [word for setting in settings for word in ("--set", setting)]
    workload.DISCONNECTS.add(workload.OUTCOME_UNKNOWN)
    if options.shards:
        workload.CONFLICTS.update(workload.GROUP_IS_DOWN)
    if "full_disk" in options.faults:
        workload.CONFLICTS.add(workload.DISK_FULL)
        workload.DISCONNECTS.add(workload.IO_ERROR)  # a login that cannot be audited
    with faults.FaultyCluster(options.program, *words, preload=preload, shards=options.shards,
                              election_seconds=options.election_seconds) as cluster:
        return 0 if check_rounds(Target(cluster), options) else 1


if __name__ == "__main__":
    sys.exit(main())
