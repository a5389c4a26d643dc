#!/usr/bin/python3
"""Applications run in fifteen databases while three nodes become five and three again, under faults. Speaks TAP.

No acknowledged commit may be lost, and restores to moments before, within and after a move must be right.
The applications are pgbench, or with --programs those of bench/apps. A problem fails the soak only at its end.
"""
import argparse
import collections
import contextlib
import math
import pathlib
import random
import tempfile
import time
import traceback
from concurrent.futures import ThreadPoolExecutor

import tap
from cluster import wait_until
from placement import spread_cluster
from program_tenants import BY_NAME, program_tenants
from restoring import RARELY, restored
from tenants import LATENESS_SECONDS, PgbenchTenant, say

MOVE_SECONDS, SETTLE_SECONDS = 300, 900


class Soak:
    def __init__(self, cluster, folder, resources):
        self.cluster, self.folder, self.resources = cluster, folder, resources
        self.random, self.members = random.Random(OPTIONS.seed), list(cluster.nodes)
        self.tenants, self.problems, self.faults = [], [], collections.Counter()

    def report(self, problem):
        say(f"PROBLEM: {problem}")
        self.problems.append(problem)

    @contextlib.contextmanager
    def reporting(self, what):
        try:
            yield
        except Exception as error:
            self.report(f"{what}: {error!r:.200}")
            print(*(f"# {line}" for line in traceback.format_exc().splitlines()), sep="\n", flush=True)

    def ask(self, sql):
        return wait_until(lambda: [self.cluster.leader().rows(sql)], sql)[0]

    def await_service(self):
        since = time.time()
        with contextlib.suppress(TimeoutError):
            wait_until(lambda: all(tenant.has_served_since(since) for tenant in self.tenants), "all tenants")
        for tenant in self.tenants:
            if not tenant.has_served_since(since):
                self.report(f"{tenant.name} does not serve")

    def move(self, name):
        """To any other group. Returns the times just before the order and just after the change of the owner."""
        place = f"SELECT group_id FROM rustdb_databases WHERE name = '{name}'"
        goal = random.choice(self.ask(f"SELECT group_id FROM rustdb_replicas EXCEPT {place}"))
        before = time.time()
        self.ask(f"SELECT rustdb_move_database('{name}', {goal[0]})")
        wait_until(lambda: time.sleep(0.2) or self.ask(place) == [goal], f"the move of {name}", MOVE_SECONDS)
        return before, time.time()

    def suffer_fault(self):
        """It hits one node that is to stay. Afterwards all tenants must serve again."""
        time.sleep(self.random.uniform(1, 10))
        fault, node = self.random.choice((crash, isolation, cut_link)), self.random.choice(self.members)
        say(f"{fault.__name__} of {node}")
        self.faults[fault.__name__] += 1
        with self.reporting(fault.__name__), fault(self, node):
            time.sleep(self.random.uniform(0, 8))
        self.restart_ended_members()
        self.await_service()

    def restart_ended_members(self):
        for member in self.members:
            if not member.is_running():
                self.report(f"{member} has ended with the status {member.process.returncode}:\n{member.log()[-3000:]}")
                member.start()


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


def check_restores(soak):
    """The schedule takes a backup after each new group, and a check tells that it has."""
    since = soak.ask("SELECT now() FROM pg_reload_conf()")[0][0]
    wait_until(lambda: soak.ask(f"SELECT FROM rustdb_backup_check WHERE state = 'ok' AND checked_at > '{since}'"),
               "a backup of all groups", SETTLE_SECONDS)
    moved = soak.random.choice(soak.tenants).name
    before, after = soak.move(moved)
    time.sleep(LATENESS_SECONDS)
    soak.ask("SELECT pg_switch_wal()")
    for name, moment in ("before", before), ("within", soak.random.uniform(before, after)), ("after", after):
        say(f"a restore to a moment {name} a move of {moved} that took {after - before:.1f} s")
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
        with soak.reporting(tenant.name), contextlib.closing(server.connect(database=tenant.name)) as connection:
            counts.append(tenant.check(connection, moment))
    entries, changes = map(sum, zip(*counts))
    say(f"{len(counts)} databases have all {entries} acknowledged entries, and {changes} changes of their applications")


def create_tenants(soak):
    """A tenant whose set-up fails is left out."""
    def create(tenant):
        with soak.reporting(f"the set-up of {tenant.name}"):
            tenant.create()
            soak.tenants.append(tenant)
        if tenant not in soak.tenants:
            soak.ask(f"DROP DATABASE IF EXISTS {tenant.name} WITH (FORCE)")

    if OPTIONS.programs is None:
        tap.need_pgbench()
        tenants = [PgbenchTenant(soak, f"tenant_{number}") for number in range(OPTIONS.databases)]
    else:
        tenants = program_tenants(soak, OPTIONS)
    with ThreadPoolExecutor(2) as threads:
        list(threads.map(create, tenants))


def run_rounds(soak):
    steps, start = (grow, shrink) * math.ceil(OPTIONS.minutes / OPTIONS.round_minutes), time.monotonic()
    for number, step in enumerate(steps, 1):
        say(step.__name__)
        with soak.reporting(step.__name__):
            step(soak)
            soak.suffer_fault()
            while time.monotonic() < start + 60 * OPTIONS.minutes * number / len(steps):
                soak.suffer_fault()
            soak.cluster.settle(SETTLE_SECONDS)
            check_spread(soak)
        with soak.reporting("the restores"):
            check_restores(soak)


@contextlib.contextmanager
def running(tenants):
    try:
        for tenant in tenants:
            tenant.start()
        yield
    finally:
        for tenant in tenants:
            tenant.ended.set()
        for tenant in tenants:
            tenant.join()


def no_commit_is_lost_and_restores_are_right():
    say(f"seed {OPTIONS.seed}")
    with tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder:
        options = ("--set", f"archive_directory={folder}/archive", "--set", f"backup_directory={folder}/backups",
                   "--set", f"backup_schedule={RARELY}")
        with spread_cluster(OPTIONS.program, *options, proxied=True) as cluster, contextlib.ExitStack() as resources:
            soak = Soak(cluster, pathlib.Path(folder), resources)
            create_tenants(soak)
            with running(soak.tenants):
                soak.await_service()
                run_rounds(soak)
            say(f"faults: {dict(soak.faults)}")
            check_databases(soak, cluster.leader())
            assert not soak.problems, soak.problems


def absolute(path):
    return pathlib.Path(path).resolve()


parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("program", type=absolute)
parser.add_argument("--minutes", type=float, default=1, help="from the first step to the last fault")
parser.add_argument("--round-minutes", type=float, default=15, help="for growing and shrinking once")
parser.add_argument("--databases", type=int, default=15)
parser.add_argument("--seed", type=int, default=random.randrange(1 << 30), help="of the faults")
parser.add_argument("--programs", nargs="*", choices=BY_NAME, help="to run in place of pgbench (default: all)")
parser.add_argument("--keep", type=absolute, help="for the programs' installs (default: bench/apps beside the program)")
parser.add_argument("--port", type=int, default=27700, help="the first of the programs' ports (default: %(default)s)")
OPTIONS = parser.parse_args()
OPTIONS.keep = OPTIONS.keep or OPTIONS.program.parent / "bench/apps"
tap.run(no_commit_is_lost_and_restores_are_right)
