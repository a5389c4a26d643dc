#!/usr/bin/python3
"""Measures a cluster of three nodes, and writes bench/reports/REPLICAS.md.

    bench/replicas.py BUILD_FOLDER [--only TEXT]

With --only, the cases whose function names contain the text are printed, and the report stays as it is.
"""
import contextlib
import functools
import pathlib
import re
import shutil
import statistics
import subprocess
import threading
import time
from collections.abc import Callable, Iterator, Sequence

from harness.figures import Figure, main, medians
from harness.systems import BIN, PostgreSQL, RustDB, System, pgbench, run_as
from cluster import wait_until
from pgwire import PgError
from replicas_soak import read_section, write_section
from server import free_port

TURNS, SECONDS, SCALE = 3, 4, 10
FAILOVERS = 20
SMALL_POOL_MB, LARGE_SCALE = 32, 25


class Node(RustDB):
    def __init__(self, build: pathlib.Path, **more: str) -> None:
        super().__init__(build / "rustdb")
        self.address, self.more = f"127.0.0.1:{free_port()}", more
        self.joining: list[str] = []

    def settings(self) -> dict[str, str]:
        return {**super().settings(), **self.more}

    def command(self) -> list[str]:
        return [*super().command(), "--cluster", self.address, *self.joining]

    def invited_by(self, member: "Node") -> "Node":
        token = pathlib.Path(self.folder, "token")
        token.write_text(value(member, f"select rustdb_add_node('{self.address}')"), encoding="ascii")
        self.joining = ["--join", str(token)]
        return self


class Primary(PostgreSQL):
    def settings(self) -> dict[str, str]:
        return {**super().settings(), "synchronous_standby_names": "ANY 1 (*)"}


class Standby(PostgreSQL):
    def __init__(self, primary: System) -> None:
        super().__init__()
        shutil.rmtree(f"{self.folder}/data")
        subprocess.run(run_as("postgres", BIN + "pg_basebackup", "-h", primary.host, "-p", str(primary.port), "-R",
                              "-c", "fast", "-D", f"{self.folder}/data"), check=True, cwd="/")


def value(db: System, sql: str) -> str:
    with contextlib.closing(db.connect()) as c:
        return (c.query(sql)[-1].rows[0][0] or b"").decode()


def fill(db: System, scale: int) -> None:
    pgbench(db, "-i", "-q", "-I", "dtGvp", "-s", str(scale))
    db.settle()


@contextlib.contextmanager
def three_nodes(build: pathlib.Path) -> Iterator[list[Node]]:
    """The first one leads."""
    with contextlib.ExitStack() as stack:
        first = stack.enter_context(Node(build))
        nodes = [first, *(stack.enter_context(Node(build).invited_by(first)) for _ in range(2))]
        value(first, "select rustdb_cluster_wait()")
        yield nodes


@contextlib.contextmanager
def three_postgres() -> Iterator[list[System]]:
    with contextlib.ExitStack() as stack:
        primary = stack.enter_context(Primary())
        yield [primary, *(stack.enter_context(Standby(primary)) for _ in range(2))]


# ---- throughput and processor time ----

class Load:
    """Runs TPC-B at the first of the servers, and keeps the processor time that each took for a transaction."""

    def __init__(self, servers: Sequence[System], clients: int) -> None:
        self.servers, self.clients = servers, clients
        self.costs: list[list[float]] = []

    def tps(self) -> float:
        before = [db.cpu_seconds() for db in self.servers]
        output = pgbench(self.servers[0], "-n", "-M", "prepared", "-c", str(self.clients), "-T", str(SECONDS))
        count = int(re.findall(r"actually processed: (\d+)", output)[0])
        time.sleep(0.2)  # for the replicas to replay the rest
        self.costs.append([(db.cpu_seconds() - was) / count for db, was in zip(self.servers, before)])
        return float(re.findall(r"tps = ([\d.]+)", output)[0])

    def microseconds(self, rank: int) -> float:
        """Rank 0 is the first server. The others follow by their cost in each turn, the highest first."""
        return 1e6 * statistics.median([first, *sorted(others, reverse=True)][rank]
                                       for first, *others in self.costs[1:])


def throughput(build: pathlib.Path) -> Iterator[Figure]:
    with three_nodes(build) as nodes, three_postgres() as postgres, RustDB(build / "rustdb") as single:
        for db in nodes[0], postgres[0], single:
            fill(db, SCALE)
        for clients in 8, 32:
            loads = [Load(nodes, clients), Load(postgres, clients), Load([single], clients)]
            ours, theirs, alone = medians([load.tps for load in loads], TURNS)
            yield Figure(f"TPC-B, {clients} clients, beside PostgreSQL with two synchronous standbys (`ANY 1`)",
                         f"{ours / theirs:.2f} x ({ours:,.0f} and {theirs:,.0f} tps; a single server {alone:,.0f})",
                         "at least 1.3 x", ours >= 1.3 * theirs)
            base = loads[2].microseconds(0)
            for who, rank, most in (("the leader's", 0, 1.3), ("the busier follower's", 1, 0.3),
                                    ("the other follower's", 2, 0.3)):
                cost = loads[0].microseconds(rank)
                yield Figure(f"{who} CPU time for a transaction, beside a single server's",
                             f"{cost / base:.2f} x ({cost:.0f} and {base:.0f} us; "
                             f"PostgreSQL's {loads[1].microseconds(rank):.0f})",
                             f"at most {most} x", cost <= most * base)


# ---- failover ----

class Writer(threading.Thread):
    """Inserts rows one at a time through a node, connects again when it must, and notes the time of each commit."""

    def __init__(self, through: Node) -> None:
        super().__init__()
        self.through, self.done = through, threading.Event()
        self.times: list[float] = []

    def run(self) -> None:
        while not self.done.wait(0.005):
            with contextlib.suppress(OSError, PgError), contextlib.closing(self.through.connect()) as c:
                while not self.done.wait(0.001):
                    c.query("insert into beat values (now())")
                    self.times.append(time.monotonic())

    def await_commits(self) -> None:
        enough = len(self.times) + 50
        wait_until(lambda: len(self.times) >= enough, "commits")


def leader_of(nodes: list[Node]) -> Node:
    address = value(nodes[0], "select address from rustdb_nodes n join rustdb_replicas r on r.node = n.id "
                              "where role = 'leader'")
    return next(node for node in nodes if node.address == address)


def longest_pause(nodes: list[Node], event: Callable[[Node, Node], None]) -> float:
    """Between two commits of a client at a follower, around event(leader, that follower)."""
    leader = leader_of(nodes)
    writer = Writer(next(node for node in nodes if node is not leader))
    writer.start()
    try:
        writer.await_commits()
        event(leader, writer.through)
        writer.await_commits()
    finally:
        writer.done.set()
        writer.join()
    if not leader.is_running():
        leader.start()
    wait_until(lambda: value(leader, "select count(*) from rustdb_nodes where status = 'up'") == "3", "all nodes")
    return max(b - a for a, b in zip(writer.times, writer.times[1:]))


def failover(build: pathlib.Path) -> Iterator[Figure]:
    def kill(leader: Node, _: Node) -> None:
        leader.crash()

    def switch_over(leader: Node, follower: Node) -> None:
        with contextlib.suppress(ConnectionError, PgError):  # the old leader closes its connections
            value(leader, f"select rustdb_switchover(id) from rustdb_nodes where address = '{follower.address}'")
        wait_until(lambda: leader_of(nodes) is follower, "the switchover")
    with three_nodes(build) as nodes:
        nodes[0].do("create table beat (at timestamptz)")
        for what, event, most in ("a kill of the leader", kill, 3), ("a switchover", switch_over, 0.5):
            pauses = [longest_pause(nodes, event) for _ in range(FAILOVERS)]
            yield Figure(f"writes resume after {what}: median and worst of {FAILOVERS}",
                         f"{statistics.median(pauses):.2f} and {max(pauses):.2f} s",
                         f"at most {most} s", max(pauses) <= most)


# ---- joining ----

def resident_mb(db: System, field: str) -> float:
    status = pathlib.Path(f"/proc/{db.pid()}/status").read_text(encoding="ascii")
    return int(re.findall(rf"{field}:\s+(\d+)", status)[0]) / 1024


def join(build: pathlib.Path) -> Iterator[Figure]:
    """Extra memory is a process's peak beyond what it holds under the same load without a join."""
    small = functools.partial(Node, build, buffer_pool_size=f"{SMALL_POOL_MB}MB")
    with small() as first:
        fill(first, LARGE_SCALE)
        data_mb = pathlib.Path(first.folder, "data/data").stat().st_size >> 20
        command = ["pgbench", "-h", first.host, "-p", str(first.port), "-U", "postgres", "-n", "-c", "4", "-T", "600",
                   "postgres"]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL) as load:
            try:
                time.sleep(SECONDS)
                pathlib.Path(f"/proc/{first.pid()}/clear_refs").write_text("5", encoding="ascii")  # resets the peak
                before, begin = resident_mb(first, "VmRSS"), time.monotonic()
                with small().invited_by(first) as second:
                    value(first, "select rustdb_cluster_wait()")
                    seconds = time.monotonic() - begin
                    sender = resident_mb(first, "VmHWM") - before
                    time.sleep(SECONDS)
                    receiver = resident_mb(second, "VmHWM") - resident_mb(second, "VmRSS")
                    if load.poll() is not None:
                        raise RuntimeError("pgbench has failed during the join")
                    load.kill()
            finally:
                load.kill()
    yield Figure(f"a node joins under TPC-B, with {data_mb} MB of data and pools of {SMALL_POOL_MB} MB: extra memory",
                 f"sender {sender:.0f} MB, receiver {receiver:.0f} MB; {seconds:.1f} s", "at most 64 MB",
                 max(sender, receiver) <= 64)


if __name__ == "__main__":
    of_the_soak = read_section()
    main([throughput, failover, join], "A cluster of three nodes", "replicas",
         "All nodes share them too, and one disk. They talk over the loopback interface, with the default timeouts.")
    write_section(of_the_soak)
