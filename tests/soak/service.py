#!/usr/bin/python3
"""Three nodes serve an application for hours, under one fault at a time. README.md has the method and the aims.

SIGTERM to this process ends the current event, and goes on to the final checks."""
import argparse
import collections
import contextlib
import itertools
import json
import os
import pathlib
import random
import shutil
import signal
import sys
import tempfile
import time
from collections.abc import Iterator
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "tests/clients"), str(ROOT / "bench")]
import backups  # noqa: E402
import seaweed  # noqa: E402
from deployment import MAX_WAL_MB, MEMORY_LIMIT_MB, Deployment, balancer, files_of, haproxy_command  # noqa: E402
from events import EVENTS  # noqa: E402
from harness.production_servers import disk_mb  # noqa: E402
from installs import node_modules  # noqa: E402
from load import Load  # noqa: E402
from lossy import enter_own_network  # noqa: E402
from monitor import Monitor  # noqa: E402

FAULT_PAUSE_SECONDS, PLANNED_PAUSE_SECONDS, TWO_LEADERS_SECONDS, ARCHIVE_AGE_SECONDS = 10, 1, 5, 60
BALANCER_SECONDS = 7  # in which HAProxy's checks notice any change
DATA_PER_POOL, COMMITS_PER_JOB, PROGRAM_MB = 10, 3, 100
# The beginnings of the errors that a fault explains: SQLSTATEs, and those of the socket and the driver.
EXCUSED = "08", "40001", "53100", "57P", "ECONN", "EPIPE", "client"


def say(text: str) -> None:
    print(time.strftime("%T", time.gmtime()), text, flush=True)


class Soak:
    def __init__(self, options: argparse.Namespace, cluster: Deployment) -> None:
        self.options, self.cluster, self.random = options, cluster, random.Random(options.seed)
        self.load, self.monitor = Load(cluster), Monitor(cluster.nodes)
        self.backup_minutes = 5 if options.minutes >= 30 else 1
        self.is_ending = False
        self.periods: list[dict[str, Any]] = []
        self.problems: list[str] = []
        self.period_begin, self.errors_seen = 0.0, 0
        self.late_share: float | None = None  # of the load's rate, in the part of a fault after FAULT_PAUSE_SECONDS

    def end(self, *_: object) -> None:
        self.is_ending = True

    def sleep(self, seconds: float) -> None:
        deadline = time.monotonic() + seconds
        while not self.is_ending and time.monotonic() < deadline:
            time.sleep(0.1)

    def expect(self, holds: object, problem: str) -> None:
        if not holds:
            self.problems.append(problem)
            say(f"  FAILED {problem}")

    @contextlib.contextmanager
    def step(self, name: str) -> Iterator[None]:
        """The soak goes on after a step that fails."""
        try:
            yield
        except Exception as error:
            self.expect(False, f"{name}: {type(error).__name__}: {error}")

    # ---- periods: events and calm ones alternate, and leave no time unjudged ----

    def close_period(self, name: str, is_planned: bool) -> None:
        begin, end, samples = self.period_begin, time.monotonic(), self.monitor.take()
        errors = collections.Counter(self.load.pool.errors[self.errors_seen:])
        self.period_begin, self.errors_seen = end, self.errors_seen + errors.total()
        pause, own_pause = (ledger.longest_pause(begin, end) for ledger in (self.load.pool, self.load.direct))
        node_mb, all_mb = max(disk_mb(files_of(node)) for node in self.cluster.nodes), self.disk_used_mb()
        share, self.late_share = self.late_share, None
        say(f"  {name}: {end - begin:.0f} s, {len(self.load.pool.commits(begin, end))} commits, "
            f"{errors.total()} failed, pause {pause:.2f} s (cluster {own_pause:.2f}), "
            f"two leaders {samples.two_leaders_seconds:.1f} s, lag {max(samples.lag_seconds, default=0):.1f} s, "
            f"memory {samples.memory_mb:.0f} MB, disk {node_mb:.0f} MB (all {all_mb:.0f})")
        earlier = len(self.problems)
        for error, count in errors.most_common():
            say(f"    {count} x {error}")
            self.expect(error.startswith(EXCUSED), f"{name}: no fault explains {error}")
        aim = PLANNED_PAUSE_SECONDS if is_planned else FAULT_PAUSE_SECONDS
        self.expect(pause < aim, f"{name}: commits paused for {pause:.2f} s")
        self.expect(not (is_planned and errors), f"{name}: {errors.total()} transactions failed")
        if share is not None:
            self.expect(share >= 0.5, f"{name}: commits went on at {share:.0%} of their rate")
        self.expect(samples.two_leaders_seconds < TWO_LEADERS_SECONDS,
                    f"{name}: two nodes claimed to lead for {samples.two_leaders_seconds:.1f} s")
        self.expect(samples.memory_mb < self.options.pool_mb + MEMORY_LIMIT_MB + PROGRAM_MB,
                    f"{name}: a node took {samples.memory_mb:.0f} MB of memory")
        if all_mb > self.options.disk_mb:
            self.expect(False, f"{name}: the files take {all_mb:.0f} MB, so the soak ends")
            self.end()
        self.periods.append({"name": name, "seconds": end - begin, "pause": pause, "own_pause": own_pause, "aim": aim,
                             "failed": errors.total(), "disk_mb": node_mb, "met": len(self.problems) == earlier,
                             **vars(samples)})
        self.save(is_finished=False)

    def disk_used_mb(self) -> float:
        """Of the nodes and the bucket. It does not enter the mounts."""
        return sum(map(disk_mb, [*map(files_of, self.cluster.nodes), *self.cluster.work.glob("rustdb-s3-*")]))

    def hold(self) -> None:
        late = time.monotonic() + FAULT_PAUSE_SECONDS
        self.sleep(self.options.fault_seconds)
        if (seconds := time.monotonic() - late) > 2:
            commits = len(self.load.pool.commits(late, late + seconds))
            self.late_share = commits / (seconds * self.options.rate * COMMITS_PER_JOB)

    def recover(self) -> None:
        self.cluster.repair()
        for node in self.cluster.nodes:
            if not node.is_running():
                self.expect(False, f"{node} has ended with status {node.process.returncode}")
                node.launch()
        self.cluster.await_health()

    def run_event(self, name: str) -> None:
        event, direction = EVENTS[name], self.random.choice((1, -1))
        with self.step(name):
            leader = self.cluster.leader()
            followers = [node for node in self.cluster.nodes if node is not leader][::direction]
            nodes = [leader, *followers] if event.hits_leader else [*followers, leader]
            say(f"{name}: {' '.join(node.peer_host for node in nodes)}; {leader.peer_host} leads")
            event.run(self.cluster, nodes, self.hold)
        with self.step(f"the recovery from {name}"):
            self.recover()
        time.sleep(BALANCER_SECONDS)
        self.close_period(name, event.is_planned)

    def stay_calm(self) -> None:
        self.sleep(self.options.calm_seconds)
        with self.step("the bucket"):
            age = backups.archive_age_seconds(self.cluster)
            self.expect(age < ARCHIVE_AGE_SECONDS, f"the archive is {age:.0f} s behind")
            age = backups.backup_age_seconds(self.cluster)
            self.expect(age < 3 * 60 * self.backup_minutes, f"the newest backup is {age:.0f} s old")
        self.close_period("calm", is_planned=True)

    def schedule(self) -> Iterator[str]:
        """Each round has every event once."""
        names, deadline = self.options.events, time.monotonic() + 60 * self.options.minutes
        for _ in itertools.count() if self.options.minutes else range(1):
            for name in self.random.sample(names, len(names)):
                if self.is_ending or (self.options.minutes and time.monotonic() > deadline):
                    return
                yield name

    def serve(self, modules: pathlib.Path, haproxy: list[str], endpoint: str) -> None:
        self.load.fill(DATA_PER_POOL * self.options.pool_mb)
        configured = self.cluster.leader()
        backups.turn_on(self.cluster, endpoint, self.backup_minutes)
        self.cluster.await_health()
        say(f"{self.load.accounts} accounts are loaded and backed up")
        signal.signal(signal.SIGTERM, self.end)
        with (balancer(haproxy, self.cluster) as port, self.load.started(modules, port, self.options.rate),
              self.monitor.started(), self.step("the schedule")):
            self.period_begin = time.monotonic()
            self.stay_calm()
            for name in self.schedule():
                self.run_event(name)
                self.stay_calm()
            if self.cluster.leader() is configured:  # the last commits must depend on another node's archiver
                self.run_event("switchover")

    # ---- the end ----

    def compare(self, name: str, db: Any) -> None:
        differences = self.load.compare(db)
        for difference in differences:
            self.expect(False, f"{name}: {difference}")
        if not differences:
            say(f"{name} has all {self.commits()} acknowledged commits")

    def check(self) -> None:
        cluster, reports = self.cluster, self.load.reports
        say(f"reports: {dict(reports)}")
        self.expect(not reports["wrong"], "reports have read inconsistent data")
        self.expect(reports["on a follower"], "no report has finished on a follower")
        with self.step("the last WAL"):
            cluster.leader().rows("SELECT pg_switch_wal()")
        for node in cluster.nodes:
            with self.step(node.peer_host):
                self.compare(node.peer_host, node.local())
        for node in sorted(cluster.nodes, key=lambda node: node.is_ready("?role=leader")):
            with self.step(f"the check of {node.peer_host}"):
                self.expect(node.stop() == 0, f"{node} has not stopped cleanly")
                say(f"{node.peer_host}: {backups.rustdb(cluster, 'check', str(files_of(node))).splitlines()[-1]}")
        for which in "newest", "oldest":
            with self.step(name := f"the restore of the {which} backup"):
                backup = backups.BACKUPS if which == "newest" else backups.oldest_backup(cluster)
                with backups.restored(cluster, which, backup) as server:
                    self.compare(name, server.connect())
                if not self.options.keep:
                    shutil.rmtree(server.folder)

    def commits(self) -> int:
        return len(self.load.pool.commit_times) + len(self.load.direct.commit_times)

    def save(self, is_finished: bool) -> None:
        (self.cluster.results / "results.json").write_text(json.dumps({
            "date": time.strftime("%F"), "seed": self.options.seed, "processors": len(os.sched_getaffinity(0)),
            "pool_mb": self.options.pool_mb, "data_mb": DATA_PER_POOL * self.options.pool_mb, "max_wal_mb": MAX_WAL_MB,
            "commits": self.commits(), "is_finished": is_finished, "problems": self.problems, "events": list(EVENTS),
            "periods": self.periods}), encoding="utf-8")


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=pathlib.Path, help="has rustdb and bench/slow_disk; tools are installed there")
    parser.add_argument("--minutes", type=float, default=120, help="after which no event begins; 0 is one round")
    parser.add_argument("--events", nargs="+", choices=EVENTS, default=list(EVENTS))
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 30), help="of the schedule")
    parser.add_argument("--pool-mb", type=int, default=32, help="the buffer pool; the data is ten times that")
    parser.add_argument("--rate", type=int, default=15, help="jobs a second, each of three transactions")
    parser.add_argument("--fault-seconds", type=float, default=20)
    parser.add_argument("--calm-seconds", type=float, default=20)
    parser.add_argument("--disk-mb", type=int, default=5000, help="of nodes and bucket, beyond which the soak ends")
    parser.add_argument("--results", type=pathlib.Path, help="for results.json and the logs (BUILD/service-soak)")
    parser.add_argument("--keep", action="store_true", help="leave the data directories in $TMPDIR")
    return parser.parse_args()


def main() -> int:
    options = parse_options()
    build = options.build.resolve()
    weed, modules = seaweed.program(build / "seaweedfs"), node_modules(build / "applications/node")
    haproxy = haproxy_command(build / "applications/haproxy")
    enter_own_network()
    results = (options.results or build / "service-soak").resolve()
    results.mkdir(parents=True, exist_ok=True)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("stopped before the load began"))
    with contextlib.ExitStack() as stack:
        tempfile.tempdir = os.environ["TMPDIR"] = work = tempfile.mkdtemp(prefix="rustdb-soak-")
        if not options.keep:
            stack.callback(shutil.rmtree, work)
        say(f"process {os.getpid()}, seed {options.seed}, data in {work}, logs in {results}")
        bucket = stack.enter_context(seaweed.Service(weed))
        bucket.use()
        soak = Soak(options, stack.enter_context(Deployment(build, pathlib.Path(work), results, options.pool_mb)))
        soak.serve(modules, haproxy, bucket.endpoint)
        soak.check()
        soak.save(is_finished=True)
    if left_out := EVENTS.keys() - {period["name"] for period in soak.periods}:
        say(f"not tried: {' '.join(sorted(left_out))}")
    print(*soak.problems, f"{len(soak.problems)} checks failed" if soak.problems else "the soak is clean", sep="\n")
    return 1 if soak.problems else 0


if __name__ == "__main__":
    sys.exit(main())
