#!/usr/bin/python3
"""Measures the CPU time of nodes with spread databases, and writes bench/reports/PLACEMENT.md.

    bench/placement.py BUILD_FOLDER [--only TEXT]

BUILD_FOLDER/release has the program and the plug-in of the last release, whose leader is the base of all ratios.
"""
import contextlib
import dataclasses
import pathlib
import re
import statistics
import subprocess
import time
from collections.abc import Iterator

from harness.figures import Figure, main, medians
from harness.systems import pgbench
from cluster import wait_until
from replicas import Node, value

DATABASES = [f"tenant{n}" for n in range(15)]
TURNS, SECONDS, RATE = 3, 6, 40  # transactions per second in each database
SETTINGS = {"buffer_pool_size": "256MB", "cluster_election_timeout": "5s"}


@dataclasses.dataclass
class Setup:
    """A cluster, and how its clients connect."""
    nodes: list[Node]
    route: str
    costs: list[list[float]] = dataclasses.field(default_factory=list)  # by turn and node, for a transaction

    def connection_string(self, database: str) -> str:
        hosts, ports = ",".join(n.host for n in self.nodes), ",".join(str(n.port) for n in self.nodes)
        finds_leader = "target_session_attrs=primary" if self.route == "direct" else ""
        return (f"host={hosts} port={ports} user=postgres dbname={database} options=-ccluster_route={self.route} "
                f"{finds_leader}")

    def run(self) -> float:
        """Runs TPC-B at a fixed rate in all databases. Returns the busiest node's microseconds for a transaction."""
        command = ["pgbench", "-n", "-M", "prepared", "-R", str(RATE), "-T", str(SECONDS)]
        before = [node.cpu_seconds() for node in self.nodes]
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(subprocess.Popen([*command, self.connection_string(database)], text=True,
                                                            stdout=subprocess.PIPE)) for database in DATABASES]
            outputs = [client.communicate()[0] for client in clients]
        if any(client.returncode != 0 for client in clients):
            raise RuntimeError("pgbench has failed")
        count = sum(int(re.findall(r"actually processed: (\d+)", output)[0]) for output in outputs)
        time.sleep(0.2)  # for the replicas to replay the rest
        self.costs.append([1e6 * (node.cpu_seconds() - was) / count for node, was in zip(self.nodes, before)])
        return max(self.costs[-1])

    def describe(self) -> str:
        busiest = [max(turn) for turn in self.costs[1:]]
        in_all = statistics.median(sum(turn) for turn in self.costs[1:])
        return f"{min(busiest):.0f} to {max(busiest):.0f} us; all nodes {in_all:.0f} us"


@contextlib.contextmanager
def filled_cluster(build: pathlib.Path, size: int, **settings: str) -> Iterator[list[Node]]:
    """The first node leads the home group."""
    with contextlib.ExitStack() as stack:
        first = stack.enter_context(Node(build, **SETTINGS, **settings))
        nodes = [first]
        for _ in range(size - 1):
            nodes.append(stack.enter_context(Node(build, **SETTINGS, **settings).invited_by(first)))
        if settings:
            leaders = "select count(distinct node) from rustdb_replicas where role = 'leader'"
            wait_until(lambda: value(first, leaders) == str(size), "a group on each node")
        value(first, "select rustdb_cluster_wait()")
        with contextlib.closing(first.connect()) as connection:
            for database in DATABASES:
                connection.query(f"create database {database}")
        for database in DATABASES:
            pgbench(first, "-i", "-q", "-I", "dtGvp", database=database)
        yield nodes


def compare(base: Setup, setups: list[tuple[str, Setup, float | None]]) -> Iterator[Figure]:
    base.costs.clear()
    of_base, *costs = medians([base.run, *(setup.run for _, setup, _ in setups)], TURNS)
    for (work, setup, most), cost in zip(setups, costs):
        yield Figure(work, f"{cost / of_base:.2f} x ({cost:.0f} and {of_base:.0f} us; {setup.describe()})",
                     f"at most {most} x" if most else "", most is None or cost <= most * of_base)


def busiest_node(build: pathlib.Path) -> Iterator[Figure]:
    with filled_cluster(build / "release", 3) as released:
        base = Setup(released, "leader")
        with filled_cluster(build, 3) as nodes:
            yield from compare(base, [("3 nodes, one group, direct clients", Setup(nodes, "direct"), 1.1)])
        with filled_cluster(build, 3, cluster_spread_databases="on") as nodes:
            yield from compare(base, [("3 nodes, spread, direct clients", Setup(nodes, "direct"), 0.6),
                                      ("3 nodes, spread, all clients enter at one node", Setup(nodes, "leader"), None)])
        with filled_cluster(build, 5, cluster_spread_databases="on") as nodes:
            yield from compare(base, [("5 nodes, spread, direct clients", Setup(nodes, "direct"), 0.45)])


if __name__ == "__main__":
    main([busiest_node], "Spread databases", "placement",
         "All nodes share them too, and one disk, so these figures say nothing about throughput.\n"
         f"Each of {len(DATABASES)} databases runs TPC-B at {RATE} transactions per second. A result is the busiest\n"
         "node's CPU time for a transaction, over that of the leader of three nodes of the last release.\n"
         "In parentheses: both medians, the range of the turns, and the sum over all nodes.")
