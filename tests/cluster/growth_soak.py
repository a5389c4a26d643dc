#!/usr/bin/python3
"""Applications run in fifteen databases while three nodes become five and three again, under faults. Speaks TAP.

No acknowledged commit may be lost, and restores to moments before, within and after a move must be right.
"""
import argparse
import contextlib
import math
import pathlib
import random
import tempfile
import time

import tap
from cluster import wait_until
from placement import spread_cluster
from restoring import RARELY, restored
from tenants import LATENESS_SECONDS, Tenant

ROUND_MINUTES_MAX, SETTLE_SECONDS = 15, 900


class Soak:
    def __init__(self, cluster, folder):
        self.cluster, self.folder, self.random = cluster, folder, random.Random(OPTIONS.seed)
        self.members = list(cluster.nodes)
        self.tenants = [Tenant(cluster, f"tenant_{number}") for number in range(OPTIONS.databases)]

    def ask(self, sql):
        return wait_until(lambda: [self.cluster.leader().rows(sql)], sql)[0]

    def await_commits(self):
        since = time.time()
        wait_until(lambda: all(t.has_committed_since(since) for t in self.tenants), "a commit in each database")

    def await_jobs(self):
        self.cluster.settle(SETTLE_SECONDS)

    def suffer_faults(self, seconds):
        """Each fault hits one node that is to stay, and ends before the next begins."""
        until = time.monotonic() + seconds
        while time.monotonic() < until:
            time.sleep(self.random.uniform(1, 10))
            fault, node = self.random.choice((crash, isolation, cut_link)), self.random.choice(self.members)
            say(f"{fault.__name__} of {node}")
            with fault(self, node):
                time.sleep(self.random.uniform(0, 8))
            self.await_commits()
            for member in self.members:
                member.check_alive()


def say(text):
    print(f"# {time.strftime('%T')} {text}", flush=True)


# ---- faults ----

@contextlib.contextmanager
def crash(_, node):
    node.kill()
    yield
    node.start()


@contextlib.contextmanager
def isolation(soak, node):
    soak.cluster.network.separate([node], soak.cluster.nodes)
    yield
    soak.cluster.network.heal()


@contextlib.contextmanager
def cut_link(soak, node):
    soak.cluster.network.separate([node], [soak.random.choice([n for n in soak.members if n is not node])])
    yield
    soak.cluster.network.heal()


# ---- the steps of a round ----

def grow(soak):
    for _ in range(2):
        soak.members.append(soak.cluster.invite().start())


def shrink(soak):
    for node in soak.random.sample(soak.members, 2):
        soak.ask(f"SELECT rustdb_remove_node({node.node_id()})")
        soak.members.remove(node)


def check_spread(soak):
    counts = soak.ask("""SELECT node, count(*), round(sum(load)::numeric, 2) FROM rustdb_databases WHERE name ~ 'tenant'
                         GROUP BY node ORDER BY node""")
    say("databases and load by node: " + ", ".join(f"{node}: {count} ({load})" for node, count, load in counts))
    assert sum(int(count) for _, count, _ in counts) == len(soak.tenants)
    assert {int(node) for node, _, _ in counts} == {node.node_id() for node in soak.members}


def move_one(soak):
    """Returns the times just before the order and just after the change of the owner."""
    name = soak.random.choice(soak.tenants).name
    place = f"SELECT group_id FROM rustdb_databases WHERE name = '{name}'"
    goal = soak.random.choice(soak.ask(f"SELECT group_id FROM rustdb_databases EXCEPT {place} ORDER BY 1"))
    before = time.time()
    soak.ask(f"SELECT rustdb_move_database('{name}', {goal[0]})")
    wait_until(lambda: soak.ask(place) == [goal], f"the move of {name}", SETTLE_SECONDS)
    return before, time.time()


def check_restores(soak):
    """The schedule takes a backup after each new group, and a check tells that it has."""
    since = soak.ask("SELECT now() FROM pg_reload_conf()")[0][0]
    wait_until(lambda: soak.ask(f"SELECT FROM rustdb_backup_check WHERE state = 'ok' AND checked_at > '{since}'"),
               "a backup of all groups", SETTLE_SECONDS)
    before, after = move_one(soak)
    time.sleep(LATENESS_SECONDS)
    soak.ask("SELECT pg_switch_wal()")
    for name, moment in ("before", before), ("within", soak.random.uniform(before, after)), ("after", after):
        say(f"a restore to a moment {name} a move of {after - before:.1f} s")
        (target,), = soak.ask(f"SELECT to_timestamp({moment})")
        with restored(OPTIONS.program, soak.folder / "backups", "--archive", soak.folder / "archive", "--to-time",
                      target) as copy:
            assert not copy.path("groups").exists()
            check_databases(soak, copy, moment)


def check_databases(soak, server, moment=None):
    with contextlib.closing(server.connect()) as connection:
        names = connection.query("SELECT datname FROM pg_database WHERE datname ~ 'tenant'")[-1].rows
    assert sorted(name.decode() for name, in names) == sorted(tenant.name for tenant in soak.tenants)
    counts = []
    for tenant in soak.tenants:
        with contextlib.closing(server.connect(database=tenant.name)) as connection:
            counts.append(tenant.check(connection, moment))
    entries, transfers = zip(*counts)
    assert moment or all(transfers), "pgbench has not run in each database"
    say(f"all {sum(entries)} acknowledged entries are there, and the {sum(transfers)} transfers add up")


def run_rounds(soak):
    n_rounds = math.ceil(OPTIONS.minutes / ROUND_MINUTES_MAX)
    for step in (grow, shrink) * n_rounds:
        say(step.__name__)
        step(soak)
        soak.suffer_faults(60 * OPTIONS.minutes / n_rounds / 2)
        soak.await_jobs()
        check_spread(soak)
        check_restores(soak)


def no_commit_is_lost_and_restores_are_right():
    tap.need_pgbench()
    say(f"seed {OPTIONS.seed}")
    with tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder:
        options = ("--set", f"archive_directory={folder}/archive", "--set", f"backup_directory={folder}/backups",
                   "--set", f"backup_schedule={RARELY}")
        with spread_cluster(OPTIONS.program, *options, proxied=True) as cluster:
            soak = Soak(cluster, pathlib.Path(folder))
            try:
                for tenant in soak.tenants:
                    tenant.start()
                soak.await_commits()
                run_rounds(soak)
            finally:
                for tenant in soak.tenants:
                    tenant.ended.set()
                for tenant in soak.tenants:
                    tenant.join()
            check_databases(soak, cluster.leader())
            problems = [problem for tenant in soak.tenants for problem in tenant.problems]
            assert not problems, problems


parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("program", type=lambda path: str(pathlib.Path(path).resolve()))
parser.add_argument("--minutes", type=float, default=1, help="of faults; jobs and restores take more time")
parser.add_argument("--databases", type=int, default=15)
parser.add_argument("--seed", type=int, default=random.randrange(1 << 30), help="of the faults")
OPTIONS = parser.parse_args()
tap.run(no_commit_is_lost_and_restores_are_right)
