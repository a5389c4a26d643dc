#!/usr/bin/python3
"""Measures distributed tables on 1, 3 and 5 nodes, and writes bench/SHARDS.md.

    bench/shards.py BUILD_FOLDER [--only TEXT]

All nodes share the machine, so throughput says nothing. The figures are processor time and messages.
"""
import contextlib
import pathlib
import re
import subprocess
import tempfile
import threading
import time
import urllib.request
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

import tpcc
import tpch
from figures import Figure, main, medians
from replicas import Node, fill, value
from systems import RustDB, pgbench

SIZES, TURNS, SECONDS, CLIENTS, KEY_CLIENTS = (1, 3, 5), 3, 3, 4, 16
SCALE, WAREHOUSES, TPCH_SCALE = 2, 5, "0.2"
RESTING_LOAD, REST_SECONDS_MAX = 0.3, 20  # the load is in processors
TPCC_KEYS = {"warehouse": "w_id", "district": "d_w_id", "customer": "c_w_id", "history": "h_w_id", "orders": "o_w_id",
             "new_order": "no_w_id", "order_line": "ol_w_id", "stock": "s_w_id", "item": None}
TPCH_KEYS = {"lineitem": "l_orderkey", "orders": "o_orderkey", "part": "p_partkey", "partsupp": "ps_partkey",
             "customer": "c_custkey", "supplier": None, "nation": None, "region": None}


class Growing(contextlib.ExitStack):
    """A cluster that begins with one node, which leads home."""

    def __init__(self, build: pathlib.Path) -> None:
        super().__init__()
        self.build = build
        self.nodes = [self.enter_context(self.new_node())]
        self.first = self.nodes[0]

    def new_node(self) -> Node:
        return Node(self.build, buffer_pool_size="512MB", memory_limit="512MB")

    def distribute(self, keys: dict[str, str | None]) -> None:
        for table, key in keys.items():
            self.first.do(f"select rustdb_distribute('{table}', '{key}')" if key
                          else f"select rustdb_replicate_table('{table}')")

    def grow_to(self, size: int) -> None:
        invited = [self.new_node().invited_by(self.first) for _ in range(size - len(self.nodes))]
        self.nodes += [self.enter_context(node) for node in invited]
        value(self.first, "select rustdb_cluster_wait()")

    def rest(self) -> None:
        """After moves, the old owners purge the rows that have left, and the new ones analyze theirs."""
        self.first.settle()
        for _ in range(REST_SECONDS_MAX):
            before = sum(node.cpu_seconds() for node in self.nodes)
            time.sleep(1)
            if sum(node.cpu_seconds() for node in self.nodes) - before < RESTING_LOAD:
                return


def messages(node: Node) -> float:
    with urllib.request.urlopen(f"http://{node.host}:{node.port}/metrics") as answer:
        text = answer.read().decode()
    return sum(map(float, re.findall(r"^rustdb_shard_messages_total\S* (\S+)", text, re.MULTILINE)))


@dataclass(order=True)
class Cost:
    """For one unit of work."""
    busiest_seconds: float
    all_seconds: float
    requests: float


def cost_of(nodes: list[Node], work: Callable[[], int]) -> Cost:
    """The median turn, after one that is not counted. `work` returns its number of units."""
    turns = []
    for _ in range(TURNS + 1):
        sent, before = messages(nodes[0]), [node.cpu_seconds() for node in nodes]
        units = work()
        used = [(node.cpu_seconds() - was) / units for node, was in zip(nodes, before)]
        turns.append(Cost(max(used), sum(used), (messages(nodes[0]) - sent) / units))
    return sorted(turns[1:])[TURNS // 2]


def transactions(db: RustDB, *arguments: str, clients: int = CLIENTS, settings: str = "") -> int:
    output = pgbench(db, "-n", "-M", "prepared", "-c", str(clients), "-T", str(SECONDS), *arguments,
                     database=f"dbname=postgres options='{settings}'")
    return int(re.findall(r"actually processed: (\d+)", output)[0])


def growth(work: str, size: int, cost: Cost, alone: Cost, unit: str) -> Figure:
    scale = {"us": 1e6, "ms": 1e3}[unit]
    return Figure(f"{work}, {size} node{'s' * (size > 1)}: CPU time of the busiest node and of all; home's requests",
                  f"{cost.busiest_seconds * scale:,.0f} {unit} "
                  f"({cost.busiest_seconds / alone.busiest_seconds:.2f} x one node), "
                  f"{cost.all_seconds * scale:,.0f} {unit}; {cost.requests:.1f}")


# ---- one shard, and moves ----

class Writer(threading.Thread):
    """Updates one account after the other, and notes the time of each commit."""

    def __init__(self, db: RustDB) -> None:
        super().__init__()
        self.db, self.done = db, threading.Event()
        self.times = [time.monotonic()]

    def run(self) -> None:
        with contextlib.closing(self.db.connect()) as c:
            while not self.done.wait(0.001):
                account = len(self.times) * 7919 % (SCALE * 100000) + 1
                c.query(f"update pgbench_accounts set abalance = abalance + 1 where aid = {account}")
                self.times.append(time.monotonic())


def owners(db: RustDB) -> list[str]:
    return value(db, "select string_agg(group_id::text, ' ' order by shard) from rustdb_shards "
                     "where table_name = 'pgbench_accounts'::regclass").split()


def grow_under_load(cluster: Growing, size: int) -> Iterator[Figure]:
    before, writer = owners(cluster.first), Writer(cluster.first)
    writer.start()
    try:
        cluster.grow_to(size)
        if not writer.is_alive():
            raise RuntimeError("a write has failed during the moves")
    finally:
        writer.done.set()
        writer.join()
    pause = max(b - a for a, b in zip(writer.times, writer.times[1:]))
    moved = sum(a != b for a, b in zip(before, owners(cluster.first), strict=True))
    old_groups, (each, more) = len(set(before)), divmod(len(before), size)
    needed = len(before) - old_groups * each - min(more, old_groups)
    work = f"growing from {old_groups} to {size} nodes under updates"
    yield Figure(f"{work}: the longest pause between two commits",
                 f"{pause:.2f} s, in {writer.times[-1] - writer.times[0]:.0f} s", "under 1 s", pause < 1)
    yield Figure(f"{work}: shards moved", f"{moved} of {len(before)}", f"{needed}", moved <= needed)


def by_key(statement: str, servers: Sequence[RustDB], settings: str = "") -> Callable[[], float]:
    """Measures the processor time of all servers for the statement, on random accounts."""
    script = pathlib.Path(tempfile.mkdtemp(dir=servers[0].folder), "statement.sql")
    script.write_text(f"\\set aid random(1, {SCALE * 100000})\n{statement} where aid = :aid;\n", encoding="ascii")

    def run() -> float:
        before = sum(db.cpu_seconds() for db in servers)
        count = transactions(servers[0], "-f", str(script), clients=KEY_CLIENTS, settings=settings)
        return float(sum(db.cpu_seconds() for db in servers) - before) / count
    return run


def statements(cluster: Growing, single: RustDB) -> Iterator[Figure]:
    """A third of the accounts are in the coordinator's own group. The table in home shows what replication costs."""
    select, update = "select abalance from {}", "update {} set abalance = abalance + 1"
    for work, statement, settings in (("a SELECT by key", select, ""), ("an UPDATE by key", update, ""),
                                      ("a SELECT that may be 1 s stale", select, "-ccluster_max_staleness=1s")):
        spread, home, alone = medians([by_key(statement.format("pgbench_accounts"), cluster.nodes, settings),
                                       by_key(statement.format("in_home"), cluster.nodes, settings),
                                       by_key(statement.format("pgbench_accounts"), [single])], TURNS)
        for other, cost in ("a single server's", alone), ("that for a table in home", home):
            yield Figure(f"{work}, {KEY_CLIENTS} clients: CPU time of all 3 nodes, beside {other}",
                         f"{spread / cost:.2f} x ({spread * 1e6:.0f} and {cost * 1e6:.0f} us)", "at most 2 x",
                         spread <= 2 * cost)


def fan_out(cluster: Growing) -> Figure:
    script = pathlib.Path(cluster.first.folder, "fan_out.sql")
    script.write_text("select count(*) from pgbench_tellers;\n", encoding="ascii")
    cost = cost_of(cluster.nodes, lambda: transactions(cluster.first, "-f", str(script)))
    return Figure(f"a count of a few rows in all groups, {len(cluster.nodes)} nodes: CPU time of the busiest node and "
                  "of all; home's requests",
                  f"{cost.busiest_seconds * 1e6:,.0f} us, {cost.all_seconds * 1e6:,.0f} us; {cost.requests:.1f}")


def idle(cluster: Growing) -> Figure:
    def rest() -> int:
        time.sleep(1)
        return 1
    cost = cost_of(cluster.nodes, rest)
    return Figure(f"a second without clients, {len(cluster.nodes)} nodes: CPU time of the busiest node and of all",
                  f"{cost.busiest_seconds * 1e3:.0f} ms, {cost.all_seconds * 1e3:.0f} ms")


def one_shard(build: pathlib.Path) -> Iterator[Figure]:
    with Growing(build) as cluster, RustDB(build / "rustdb") as single:
        fill(cluster.first, SCALE)
        fill(single, SCALE)
        cluster.first.do("create table in_home as table pgbench_accounts", "alter table in_home add primary key (aid)")
        cluster.distribute({"pgbench_accounts": "aid", "pgbench_tellers": "tid"})
        yield from grow_under_load(cluster, 3)
        cluster.rest()
        yield from (idle(cluster), fan_out(cluster))
        yield from statements(cluster, single)
        yield from grow_under_load(cluster, 5)
        cluster.rest()
        yield from (idle(cluster), fan_out(cluster))


# ---- what limits growth ----

def tpcc_mix(build: pathlib.Path) -> Iterator[Figure]:
    with Growing(build) as cluster:
        tpcc.load(cluster.first, WAREHOUSES)
        cluster.distribute(TPCC_KEYS)
        arguments = tpcc.arguments(cluster.first.folder, WAREHOUSES)
        costs = []
        for size in SIZES:
            cluster.grow_to(size)
            cluster.rest()
            costs.append(cost_of(cluster.nodes, lambda: transactions(cluster.first, *arguments)))
            yield growth("a transaction of the TPC-C mix", size, costs[-1], costs[0], "us")


def same_rows(ours: list[list[bytes]], theirs: list[list[bytes]]) -> bool:
    return sorted(ours, key=repr) == sorted(theirs, key=repr)


def tpch_queries(build: pathlib.Path) -> Iterator[Figure]:
    """Each answer must be that of one node."""
    texts = tpch.queries()
    expected: dict[int, list[list[bytes]]] = {}

    def run_all() -> int:
        with contextlib.closing(cluster.first.session()) as c:
            for number, text in texts.items():
                rows = c.query(text)[-1].rows
                if not same_rows(rows, expected.setdefault(number, rows)):
                    raise RuntimeError(f"Q{number} has another answer on {len(cluster.nodes)} nodes")
        return len(texts)
    with Growing(build) as cluster, tempfile.TemporaryDirectory(prefix="rustdb-tpch-") as folder:
        subprocess.run([build / "bench/tpch_data", TPCH_SCALE, folder], check=True)
        tpch.load(cluster.first, folder)
        cluster.distribute(TPCH_KEYS)
        costs = []
        for size in SIZES:
            cluster.grow_to(size)
            cluster.rest()
            costs.append(cost_of(cluster.nodes, run_all))
            yield growth(f"the mean TPC-H query at scale {TPCH_SCALE}", size, costs[-1], costs[0], "ms")


if __name__ == "__main__":
    main([one_shard, tpcc_mix, tpch_queries], "Shards", "shards",
         "All nodes share them too, and one disk. Clients connect to home's leader. "
         "From 3 nodes on, each group has three replicas.")
