"""TPC-C on shards, beside the leader of three nodes without shards and PostgreSQL's primary with quorum standbys.

Each group has four small warehouses and eight clients. The other two systems have all warehouses and clients. The
clients stay connected, and are stopped and continued so that the systems take turns.
"""
import collections
import contextlib
import os
import pathlib
import signal
import statistics
import subprocess
import tempfile
import time
from collections.abc import Iterator, Sequence
from typing import NamedTuple

os.environ["RDB_SMALL_WAREHOUSES"] = "1"
from harness.figures import Figure  # noqa: E402
from harness.growing import Growing  # noqa: E402
from harness.systems import System  # noqa: E402
from cluster import wait_until  # noqa: E402
from pgwire import Connection  # noqa: E402
from replicas import Node, three_nodes, three_postgres, value  # noqa: E402
from workloads import tpcc, tpcc_procedures  # noqa: E402

WAREHOUSES, CLIENTS = 4, 2  # of each group; of each warehouse
TURNS, SECONDS, WARM_TRANSACTIONS = 5, 1.5, 120  # the last for each client
COMMITTED_ORDERS = 0.45 * 0.99  # of all transactions
KEYS = {"warehouse": "w_id", "district": "d_w_id", "customer": "c_w_id", "history": "h_w_id", "orders": "o_w_id",
        "new_order": "no_w_id", "order_line": "ol_w_id", "stock": "s_w_id", "item": None}


class Kind(NamedTuple):
    work: str
    route: str  # "key", "recipe", or a cluster_route
    sizes: tuple[int, ...] = (3, 5)  # the numbers of nodes
    beside_postgres: bool = True
    as_procedures: bool = False


KINDS = (Kind("TPC-C, clients name their warehouse", "key"),
         Kind("TPC-C as procedures, any node", "any", as_procedures=True),
         Kind("TPC-C as statements, any node", "any", beside_postgres=False),
         Kind("TPC-C as statements, default route", "leader", sizes=(3,), beside_postgres=False),
         Kind("TPC-C, a pool for each node by `rustdb_node_of`, after a rolling restart", "recipe"))


class Cost(NamedTuple):
    """For a transaction. The counts are those of the whole machine, with the clients."""
    busiest_ms: float
    all_ms: float
    switches: float
    flushes: float
    segments: float

    def __str__(self) -> str:
        return (f"{self.busiest_ms:.2f} ms, {self.all_ms:.2f} in all; "
                f"{self.switches:.0f}, {self.flushes:.2f}, {self.segments:.0f}")


def machine_counts() -> list[int]:
    def lines(name: str) -> list[list[str]]:
        return [line.split() for line in pathlib.Path("/proc", name).read_text(encoding="ascii").splitlines()]
    names, counts = (line for line in lines("net/snmp") if line[0] == "Tcp:")
    return [next(int(line[1]) for line in lines("stat") if line[0] == "ctxt"),
            sum(int(line[18]) for line in lines("diskstats")), int(counts[names.index("OutSegs")])]


class Clients(contextlib.ExitStack):
    """The pgbench processes of one system. They run only during a turn."""

    def __init__(self, servers: Sequence[System], kind: Kind, warehouses: int) -> None:
        super().__init__()
        self.servers, self.kind, self.warehouses = servers, kind, warehouses
        self.processes: list[subprocess.Popen[bytes]] = []
        self.costs: list[Cost] = []

    def add(self, db: System, homes: Sequence[int], clients: int, option: str = "") -> None:
        """Each of their transactions is for one of the warehouses `homes`."""
        folder = self.enter_context(tempfile.TemporaryDirectory())
        arguments = (tpcc_procedures if self.kind.as_procedures else tpcc).arguments(folder, self.warehouses)
        cases = " ".join(f"when :home = {i} then {w}" for i, w in enumerate(homes, 1))
        for script in pathlib.Path(folder).iterdir():
            script.write_text(script.read_text().replace(
                "set w random(1, :warehouses)", f"set home random(1, {len(homes)})\n\\set w case {cases} end"))
        self.processes.append(self.enter_context(subprocess.Popen(
            ["pgbench", "-h", db.host, "-p", str(db.port), "-U", "postgres", "-n", "-M", "prepared", "-T", "3600",
             "-c", str(clients), *arguments, f"dbname=postgres options='{option}'"], stdout=subprocess.DEVNULL)))
        self.callback(self.processes[-1].kill)

    def transactions(self) -> float:
        return int(value(self.servers[0], "select sum(d_next_o_id) from district")) / COMMITTED_ORDERS

    def signal(self, number: int) -> None:
        for process in self.processes:
            if process.poll() is not None:
                raise RuntimeError("pgbench has failed")
            process.send_signal(number)

    def warm_up(self) -> None:
        """Statements are prepared, and a session ships a procedure only after up to four calls."""
        enough = self.transactions() + WARM_TRANSACTIONS * CLIENTS * self.warehouses
        while self.transactions() < enough:
            self.signal(signal.SIGCONT)
            time.sleep(0.5)
        self.signal(signal.SIGSTOP)

    def take_turn(self) -> None:
        def readings() -> list[float]:
            return [*(1e3 * db.cpu_seconds() for db in self.servers), *machine_counts()]
        begun, before = self.transactions(), readings()
        self.signal(signal.SIGCONT)
        time.sleep(SECONDS)
        self.signal(signal.SIGSTOP)
        time.sleep(0.15)  # for the replicas to replay the rest
        after, count = readings(), self.transactions() - begun
        *times, switches, flushes, segments = ((b - a) / count for a, b in zip(before, after))
        self.costs.append(Cost(max(times), sum(times), switches, flushes, segments))

    def cost(self) -> Cost:
        return Cost(*(statistics.median(column) for column in zip(*self.costs)))


def load(cluster: Growing, warehouses: int) -> None:
    """So few keys do not spread evenly by their hashes, so their shards are placed by hand."""
    cluster.first.do(*(f"create table {name} ({columns})" for name, columns in tpcc.TABLES.items()))
    cluster.distribute(KEYS, shards=256)
    value(cluster.first, "select rustdb_cluster_wait()")
    groups = dict.fromkeys(
        value(cluster.first, "select string_agg(distinct group_id::text, ' ') from rustdb_shards").split(), 0)
    shards = (value(cluster.first, f"select rustdb_shard_of('warehouse', {w + 1})") for w in range(warehouses))
    for shard, count in collections.Counter(shards).most_common():
        group = min(groups, key=groups.__getitem__)
        groups[group] += count
        cluster.first.do(f"select rustdb_move_shard({shard}, {group})", "select rustdb_cluster_wait()")
    cluster.first.do(*tpcc.data(warehouses), *("create index on " + index for index in tpcc.INDEXES))
    cluster.rest()


def homes_by_node(cluster: Growing) -> dict[Node, list[int]]:
    addresses = value(cluster.first, "select string_agg(coalesce(rustdb_node_of('warehouse', w), '-'), ' ' order by w) "
                                     f"from generate_series(1, {WAREHOUSES * len(cluster.nodes)}) w").split()
    return {node: [w for w, address in enumerate(addresses, 1) if address.endswith(f":{node.port}")]
            for node in cluster.nodes}


def restart_under_a_pool(cluster: Growing) -> Figure:
    with contextlib.ExitStack() as pool:
        for restarted in cluster.nodes:
            for node in cluster.nodes:
                pool.callback(Connection(node.host, node.port, cluster_route="any").close)
            restarted.stop()
            restarted.start()
            time.sleep(2)
        begin = time.monotonic() - 2
        wait_until(lambda: all(homes_by_node(cluster).values()), "each node leads a group", 120)
    seconds = time.monotonic() - begin
    return Figure(f"after a rolling restart of {len(cluster.nodes)} nodes under a pool: until each leads a group",
                  f"{seconds:.0f} s", "under 60 s", seconds < 60)


def connect(clients: Clients, cluster: Growing, is_sharded: bool) -> None:
    route = clients.kind.route
    for node, homes in homes_by_node(cluster).items():
        db = node if is_sharded and route != "leader" else clients.servers[0]
        if route == "key":
            for w in homes:
                clients.add(db, [w], CLIENTS, f"-ccluster_key=warehouse:{w}" if is_sharded else "")
        else:
            clients.add(db, homes if route == "recipe" else range(1, clients.warehouses + 1), CLIENTS * WAREHOUSES,
                        "-ccluster_route=any" if is_sharded and route != "leader" else "")


def compare(cluster: Growing, peers: Sequence[Sequence[System]], kind: Kind) -> Iterator[Figure]:
    size = len(cluster.nodes)
    with contextlib.ExitStack() as stack:
        systems = [stack.enter_context(Clients(servers, kind, size * WAREHOUSES))
                   for servers in (cluster.nodes, *(peers if kind.beside_postgres else peers[:1]))]
        for clients in systems:
            connect(clients, cluster, is_sharded=clients is systems[0])
            clients.warm_up()
        for turn in range(TURNS):
            for clients in systems[::-1 if turn % 2 else 1]:
                clients.take_turn()
    sharded, *others = (clients.cost() for clients in systems)
    ratio = sharded.busiest_ms / others[0].busiest_ms
    yield Figure(f"{kind.work}, {size} nodes", f"{ratio:.2f} x ({sharded})")
    for name, cost in zip(("three nodes without shards", "PostgreSQL 15 with two standbys, `ANY 1`"), others):
        yield Figure(f"the same on {name}", f"{cost.busiest_ms / others[0].busiest_ms:.2f} x ({cost})")


def measure(build: pathlib.Path, size: int) -> Iterator[Figure]:
    with Growing(build) as cluster, three_nodes(build) as replicas, three_postgres() as postgres:
        cluster.grow_to(size)
        load(cluster, size * WAREHOUSES)
        for db in replicas[0], postgres[0]:
            tpcc.load(db, size * WAREHOUSES)
        for db in cluster.first, replicas[0], postgres[0]:
            tpcc_procedures.create(db)
        for kind in (kind for kind in KINDS if size in kind.sizes):
            if kind.route == "recipe":
                yield restart_under_a_pool(cluster)
            yield from compare(cluster, (replicas, postgres), kind)
