#!/usr/bin/python3
"""Measures distributed tables on 1, 3 and 5 nodes, and writes bench/reports/SHARDS.md.

    bench/shards.py BUILD_FOLDER [--only TEXT]

All nodes share the machine, so throughput says nothing. The figures are processor time and messages.
A part that fails or overruns its time leaves a row that says so, and the others still run.
"""
import collections
import contextlib
import functools
import pathlib
import re
import signal
import subprocess
import tempfile
import threading
import time
import traceback
import urllib.request
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

import tpch
from harness.figures import Case, Figure, main, medians
from harness.growing import Growing
from harness.systems import RustDB, pgbench
from pgwire import Connection
from replicas import Node, fill, value
from workloads import shard_tpcc

TURNS, SECONDS, CLIENTS, KEY_CLIENTS = 3, 2, 4, 16
TRANSACTIONS_MIN = 2000  # of a turn that runs for a time
SCALE, TPCH_SCALE = 2, "1"
TPCH_SIZES = 3, 5
CALLS, IDLE_SECONDS = 200, 4
TIDY_SECONDS = 65
SELECT = "select abalance from pgbench_accounts"
TPCH_KEYS = {"lineitem": "l_orderkey", "orders": "o_orderkey", "part": "p_partkey", "partsupp": "ps_partkey",
             "customer": "c_custkey", "supplier": None, "nation": None, "region": None}


def messages(node: RustDB) -> float:
    with urllib.request.urlopen(f"http://{node.host}:{node.port}/metrics") as answer:
        text = answer.read().decode()
    return sum(map(float, re.findall(r"^rustdb_shard_messages_total\S* (\S+)", text, re.MULTILINE)))


@dataclass(order=True)
class Cost:
    """For one unit of work."""
    busiest_seconds: float
    all_seconds: float
    requests: float  # of home


def cost_of(nodes: Sequence[RustDB], work: Callable[[], int], uncounted: int = 1) -> Cost:
    """The median turn, after those that are not counted. `work` returns its number of units."""
    turns = []
    for _ in range(uncounted + TURNS):
        sent, before = messages(nodes[0]), [node.cpu_seconds() for node in nodes]
        units = work()
        used = [(node.cpu_seconds() - was) / units for node, was in zip(nodes, before)]
        turns.append(Cost(max(used), sum(used), (messages(nodes[0]) - sent) / units))
    return sorted(turns[uncounted:])[TURNS // 2]


def transactions(db: RustDB, *arguments: str, clients: int = CLIENTS, settings: str = "") -> int:
    """On a slow machine, connecting may take all of a short run. Longer runs then follow."""
    count, seconds = 0, SECONDS
    while count < TRANSACTIONS_MIN:
        output = pgbench(db, "-n", "-M", "prepared", "-c", str(clients), "-T", str(seconds), *arguments,
                         database=f"dbname=postgres options='{settings}'")
        count += int(re.findall(r"actually processed: (\d+)", output)[0])
        seconds *= 2
    return count


def growth(work: str, size: int, cost: Cost, alone: Cost) -> Figure:
    ratio = cost.busiest_seconds / alone.busiest_seconds
    return Figure(f"{work}, {size} nodes: CPU time of the busiest node beside one server's; of all",
                  f"{ratio:.2f} x ({cost.busiest_seconds * 1e3:.2f} and {alone.busiest_seconds * 1e3:.2f} ms); "
                  f"{cost.all_seconds * 1e3:.2f} ms")


def within(seconds: int, work: str) -> Callable[[Case], Case]:
    """The time counts from the start of the case. What earlier cases have left of theirs is added."""
    def overrun(*_: object) -> None:
        raise RuntimeError("its time was up")

    def limited(case: Case) -> Case:
        @functools.wraps(case)
        def run(build: pathlib.Path) -> Iterator[Figure]:
            signal.signal(signal.SIGALRM, overrun)
            signal.alarm(signal.alarm(0) + seconds)
            try:
                yield from case(build)
            except Exception:  # The report keeps the rows of the other cases, whatever has failed.
                traceback.print_exc()
                yield Figure(f"{work}: the remaining rows", "not measured: the run failed or took too long")
            signal.signal(signal.SIGALRM, signal.SIG_IGN)
        return run
    return limited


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


def by_key(statement: str, servers: Sequence[RustDB], settings: str = "",
           key: str = f"random(1, {SCALE * 100000})") -> Callable[[], float]:
    """Measures the processor time of all servers for the statement. Clients connect to the first."""
    script = pathlib.Path(tempfile.mkdtemp(dir=servers[0].folder), "statement.sql")
    script.write_text(f"\\set aid {key}\n{statement} where aid = :aid;\n", encoding="ascii")

    def run() -> float:
        before = sum(db.cpu_seconds() for db in servers)
        count = transactions(servers[0], "-f", str(script), clients=KEY_CLIENTS, settings=settings)
        return float(sum(db.cpu_seconds() for db in servers) - before) / count
    return run


def statements(cluster: Growing, single: RustDB) -> Iterator[Figure]:
    """Sessions in home find a third of the accounts in their own group."""
    for work, statement in ("a SELECT", SELECT), ("an UPDATE", "update pgbench_accounts set abalance = abalance + 1"):
        yield beside(f"{work} by key, from the home group",
                     by_key(statement, cluster.nodes), by_key(statement, [single]))


def beside(work: str, *runs: Callable[[], float]) -> Figure:
    spread, alone = medians(runs, TURNS)
    return Figure(f"{work}, {KEY_CLIENTS} clients: CPU time of all 3 nodes, beside a single server's",
                  f"{spread / alone:.2f} x ({spread * 1e6:.0f} and {alone * 1e6:.0f} us)")


def reads_at_own_node(cluster: Growing, single: RustDB) -> Iterator[Figure]:
    """All clients read one account, at the node that leads its group, which is not home."""
    node = cluster.nodes[1]
    key = cluster.key_of(node)
    servers = [node, *(other for other in cluster.nodes if other is not node)]
    for leases in "on", "off":
        for server in servers:
            with contextlib.closing(Connection(server.host, server.port, cluster_route="local")) as c:
                c.query(f"alter system set cluster_read_leases = {leases}")
                c.query("select pg_reload_conf()")
        yield beside(f"a SELECT by key at its own node, leases {leases}",
                     by_key(SELECT, servers, f"-ccluster_key=pgbench_accounts:{key}", key),
                     by_key(SELECT, [single], key=key))


def fan_out(cluster: Growing) -> Figure:
    script = pathlib.Path(cluster.first.folder, "fan_out.sql")
    script.write_text("select count(*) from pgbench_tellers;\n", encoding="ascii")
    cost = cost_of(cluster.nodes, lambda: transactions(cluster.first, "-f", str(script)))
    return Figure(f"a count of a few rows in all groups, {len(cluster.nodes)} nodes: CPU time of the busiest node and "
                  "of all; the home group's requests",
                  f"{cost.busiest_seconds * 1e6:,.0f} us, {cost.all_seconds * 1e6:,.0f} us; {cost.requests:.1f}")


def call_messages(cluster: Growing) -> Figure:
    """The session is in home, whose metric counts the requests. Each has at most one answer."""
    call = f"call deposit({cluster.key_of(cluster.nodes[1])})"
    with contextlib.closing(cluster.first.connect()) as c:
        c.query("""create procedure deposit(account int) language plpgsql as $$ begin for i in 1..20 loop
                   update pgbench_accounts set abalance = abalance + 1 where aid = account; end loop; end $$""")

        def run() -> int:
            for _ in range(CALLS):
                c.query(call)
            return CALLS
        each = 2 * cost_of(cluster.nodes, run).requests
    return Figure("a call of 20 statements for another group: requests and answers", f"{each:.1f}", "at most 3",
                  each <= 3)


def wake_ups(nodes: Sequence[Node]) -> collections.Counter[pathlib.Path]:
    counts: collections.Counter[pathlib.Path] = collections.Counter()
    for path in (path for node in nodes for path in pathlib.Path(f"/proc/{node.pid()}/task").glob("*/status")):
        with contextlib.suppress(OSError):
            counts[path] = int(re.findall(r"\nvoluntary_ctxt_switches:\s+(\d+)", path.read_text())[0])
    return counts


def idle(cluster: Growing) -> Figure:
    """After the last work that moves and clients leave behind: the event store deletes the descriptions of a move
    within 15 seconds, and logins are saved within autovacuum_naptime. A group rests 5 seconds after such a commit."""
    time.sleep(TIDY_SECONDS)
    before = wake_ups(cluster.nodes)
    time.sleep(IDLE_SECONDS)
    each = (wake_ups(cluster.nodes) - before).total() / IDLE_SECONDS / len(cluster.nodes)
    return Figure(f"a second without clients, {len(cluster.nodes)} nodes: wake-ups of a node", f"{each:.0f}",
                  "at most 100", each <= 100)


@within(180 + 2 * TIDY_SECONDS, "statements by key, and growing")
def one_shard(build: pathlib.Path) -> Iterator[Figure]:
    with Growing(build) as cluster, RustDB(build / "rustdb") as single:
        fill(cluster.first, SCALE)
        fill(single, SCALE)
        cluster.distribute({"pgbench_accounts": "aid", "pgbench_tellers": "tid"})
        yield from grow_under_load(cluster, 3)
        cluster.rest()
        yield from (idle(cluster), fan_out(cluster))
        yield from statements(cluster, single)
        yield from reads_at_own_node(cluster, single)
        yield call_messages(cluster)
        yield from grow_under_load(cluster, 5)
        cluster.rest()
        yield from (idle(cluster), fan_out(cluster))


# ---- what limits growth ----

@within(700, "TPC-C, 3 nodes")
def tpcc_on_three(build: pathlib.Path) -> Iterator[Figure]:
    return shard_tpcc.measure(build, 3)


@within(900, "TPC-C, 5 nodes")
def tpcc_on_five(build: pathlib.Path) -> Iterator[Figure]:
    return shard_tpcc.measure(build, 5)


def same_rows(ours: list[list[bytes]], theirs: list[list[bytes]]) -> bool:
    return sorted(ours, key=repr) == sorted(theirs, key=repr)


def load_tpch(cluster: Growing, folder: str) -> None:
    cluster.first.do(*(f"create table {table} ({columns})" for table, columns in tpch.TABLES.items()))
    cluster.distribute(TPCH_KEYS)
    value(cluster.first, "select rustdb_cluster_wait()")
    for table in tpch.TABLES:
        tpch.copy(cluster.first, table, folder)
    cluster.first.do(*("create index on " + index for index in tpch.INDEXES))
    cluster.rest()


@within(800, "TPC-H")
def tpch_queries(build: pathlib.Path) -> Iterator[Figure]:
    """One client of home runs the queries, and then one of each node. Each answer must be that of the single server."""
    texts = tpch.queries()
    expected: dict[int, list[list[bytes]]] = {}

    def run_all(db: RustDB, **startup: str) -> int:
        with contextlib.closing(Connection(db.host, db.port, timeout=3600, **startup)) as c:
            c.query("set max_parallel_workers_per_gather = 0")
            for number, text in texts.items():
                rows = c.query(text)[-1].rows
                if not same_rows(rows, expected.setdefault(number, rows)):
                    raise RuntimeError(f"Q{number} has another answer than on a single server")
        return len(texts)

    def run_at_each(nodes: Sequence[Node]) -> int:
        return sum(run_all(node, cluster_route="any") for node in nodes)
    with tempfile.TemporaryDirectory(prefix="rustdb-tpch-") as folder:
        subprocess.run([build / "bench/tpch_data", TPCH_SCALE, folder], check=True)
        with RustDB(build / "rustdb") as single:
            tpch.load(single, folder)
            alone = cost_of([single], functools.partial(run_all, single))
        for size in TPCH_SIZES:
            with Growing(build) as cluster:
                cluster.grow_to(size)
                load_tpch(cluster, folder)
                cost = cost_of(cluster.nodes, functools.partial(run_all, cluster.first))
                work = f"the mean TPC-H query at scale {TPCH_SCALE}"
                yield growth(work, size, cost, alone)
                cost = cost_of(cluster.nodes, functools.partial(run_at_each, cluster.nodes), uncounted=0)
                yield growth(f"{work}, any node", size, cost, alone)


if __name__ == "__main__":
    main([one_shard, tpcc_on_three, tpcc_on_five, tpch_queries], "Shards", "shards",
         "All nodes share them too, and one disk. Leases are off unless a row names them. "
         "From 3 nodes on, each group has three replicas.\n"
         "TPC-C ([shard_tpcc.py](../workloads/shard_tpcc.py)) gives the busiest node's CPU time "
         "over that of the leader of three "
         "nodes without shards.\nIn parentheses, for a transaction: that time and the time of all nodes; the machine's "
         "context switches, disk flushes and TCP segments.")
