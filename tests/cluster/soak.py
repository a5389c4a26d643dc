#!/usr/bin/python3
"""Three real nodes with shards lose packets, change their addresses and get sick disks, under a pool. Speaks TAP.

No acknowledged commit may be lost. Ten seconds after a majority can talk, each of its clients must have ended its
statement, and committed a new transaction.
"""
import argparse
import collections
import contextlib
import itertools
import pathlib
import random
import struct
import threading
import time

import tap
from cluster import Node, reports_holding_replay, wait_until
from lossy import LossyCluster, enter_own_network
from pgwire import Connection, PgError

ACCOUNTS, PAUSE_SECONDS = 30, 0.3
SCHEMA = f"""CREATE TABLE accounts (id int PRIMARY KEY, balance int) WITH (distributed_by = 'id', shards = 6);
             CREATE TABLE receipts (id int, payer int, payee int) WITH (distributed_by = 'id', shards = 6);
             CREATE TABLE rates (rate int);
             INSERT INTO accounts SELECT generate_series(0, {ACCOUNTS - 1}), 0"""
EXCUSED = "08", "40", "57", "53100"  # the SQLSTATEs, or their classes, that these faults explain
DISK_TAKES_NO_WRITES = 2  # of machine_faults.c


class Client(threading.Thread):
    """A connection of a pool. It has no timeout, and is made anew only when it breaks."""
    numbers = itertools.count()

    def __init__(self, node: Node, route: str) -> None:
        super().__init__(name=f"the client of {node} with the route {route}", daemon=True)
        self.node, self.route, self.ended = node, route, threading.Event()
        self.acknowledged: set[int] = set()
        self.unknown: set[int] = set()
        self.problems: list[str] = []
        self.doing = (time.monotonic(), "")
        self.last_success = 0.0  # when that transaction began
        self.last_error = ""

    def query(self, connection: Connection, sql: str) -> list:
        self.doing = time.monotonic(), sql
        return connection.query(sql)[-1].rows

    def transfer(self, connection: Connection) -> None:
        began, number = time.monotonic(), next(self.numbers)
        payer, payee = sorted(random.sample(range(ACCOUNTS), 2))
        if (total := self.query(connection, "SELECT sum(balance) FROM accounts")) != [[b"0"]]:
            self.problems.append(f"the balances add up to {total}")
        self.query(connection, f"""BEGIN; INSERT INTO receipts VALUES ({number}, {payer}, {payee});
                                   UPDATE accounts SET balance = balance - 1 WHERE id = {payer};
                                   UPDATE accounts SET balance = balance + 1 WHERE id = {payee}""")
        time.sleep(random.uniform(0, PAUSE_SECONDS))  # so that faults meet open transactions
        self.unknown.add(number)
        try:
            self.query(connection, "COMMIT")
        except PgError as error:
            if error.sqlstate != "08007":
                self.unknown.remove(number)
            raise
        self.acknowledged.add(number)
        self.unknown.remove(number)
        self.last_success = began

    def use(self, connection: Connection) -> None:
        while not self.ended.wait(PAUSE_SECONDS):
            try:
                self.transfer(connection)
            except PgError as error:
                self.last_error = str(error)
                if not error.sqlstate.startswith(EXCUSED):
                    self.problems.append(str(error))
                self.query(connection, "ROLLBACK")

    def run(self) -> None:
        while not self.ended.wait(0.1):
            self.doing = time.monotonic(), "its login"
            with (contextlib.suppress(OSError, PgError),
                  contextlib.closing(self.node.connect(cluster_route=self.route)) as connection):
                self.use(connection)


class Soak(LossyCluster):
    def __init__(self, options: argparse.Namespace) -> None:
        super().__init__(options.program, "--set", "buffer_pool_size=64MB", "--set", "max_standby_streaming_delay=1min")
        self.preload = options.program.resolve().parent / "tests/isolation/machine_faults.so"
        assert self.preload.exists(), f"{self.preload} is not built"
        self.patience, self.random = options.patience, random.Random(options.seed)
        self.clients: list[Client] = []
        self.waits: dict[str, list[float]] = collections.defaultdict(list)

    def new_node(self, *options: str, data: str | None = None) -> Node:
        node = super().new_node(*options, data=data)
        node.environment = {"LD_PRELOAD": str(self.preload), "MACHINE_FAULTS": f"{node.folder}/machine"}
        pathlib.Path(node.folder, "machine").write_bytes(bytes(24))
        return node

    def await_progress(self, after: str, cut_off: Node | None = None) -> None:
        """A stall is noted, and the soak goes on if it ends."""
        since = time.monotonic()

        def stalled() -> list[Client]:
            for node in self.nodes:
                node.check_alive()
            return [c for c in self.clients if c.node is not cut_off and c.last_success < since]
        with contextlib.suppress(TimeoutError):
            wait_until(lambda: not stalled(), "progress", self.patience)
        for c in stalled():
            print(f"# {c.name} is {time.monotonic() - c.doing[0]:.1f} s into {c.doing[1][:40]}, after: {c.last_error}")
        wait_until(lambda: not stalled(), f"progress after {after}")
        self.waits[after].append(time.monotonic() - since)
        print(f"#   progress {self.waits[after][-1]:.1f} s after {after}", flush=True)
        if self.waits[after][-1] > self.patience:
            print(*(f"# {line}" for line in self.logs()), sep="\n")
        time.sleep(self.random.uniform(0, 4))

    def check_receipts(self) -> None:
        """The receipts have no key, so that a repeated request would show."""
        def read(table: str) -> list[list[int]]:
            return [list(map(int, row)) for row in wait_until(lambda: self.leader().rows(f"TABLE {table}"), table)]
        receipts = read("receipts")
        found = {number for number, _, _ in receipts}
        acknowledged = {number for client in self.clients for number in client.acknowledged}
        unknown = {number for client in self.clients for number in client.unknown}
        print(f"# {len(acknowledged)} commits were acknowledged, and {len(unknown)} had an unknown outcome")
        assert acknowledged <= found, f"lost: {acknowledged - found}"
        assert found <= acknowledged | unknown, f"refused, but there: {found - acknowledged - unknown}"
        assert len(found) == len(receipts), "a receipt is there twice"
        for account, balance in read("accounts"):
            assert balance == sum((payee == account) - (payer == account) for _, payer, payee in receipts), account


# ---- faults, each of the first node ----

def silence(soak: Soak, node: Node, others: list[Node]) -> None:
    for other in others[:soak.random.randint(1, 2)]:
        for source, target in soak.random.sample([(node, other), (other, node)], soak.random.randint(1, 2)):
            soak.silence(source, target)
    soak.await_progress("silent connections")


def one_way_loss(soak: Soak, node: Node, others: list[Node]) -> None:
    is_deaf = soak.random.random() < 0.5
    for other in others:
        soak.block(*((other, node) if is_deaf else (node, other)))
    soak.await_progress("the start of one-way loss", cut_off=node)
    soak.unblock()
    soak.await_progress("the end of one-way loss")


def loss_between_two(soak: Soak, node: Node, others: list[Node]) -> None:
    """Both may go on leading their groups, and no node passes on requests for another."""
    soak.block(node, others[0])
    time.sleep(soak.random.uniform(0, 8))
    soak.unblock()
    soak.await_progress("the end of loss between two")


def cut_link(soak: Soak, node: Node, others: list[Node]) -> None:
    """A follower loses only its link to home's leader, and must hand over the groups that it leads."""
    leader = soak.leader()
    follower = others[0] if node is leader else node
    soak.cut(leader, follower)
    soak.await_progress("the cut of one link", cut_off=follower)
    soak.unblock()
    soak.await_progress("the repair of one link")


def new_address(soak: Soak, node: Node, _: list[Node]) -> None:
    soak.move(node)
    soak.await_progress("a change of address")


def set_disk(node: Node, sync_ms: int = 0, room: int = 0) -> None:
    with pathlib.Path(node.folder, "machine").open("r+b") as file:
        file.write(struct.pack("qqq", 0, room, 1000 * sync_ms))  # the Faults of machine_faults.c


def slow_disk(soak: Soak, node: Node, _: list[Node]) -> None:
    set_disk(node, sync_ms=soak.random.choice((20, 100, 240)))
    soak.await_progress("the start of slow syncs")
    set_disk(node)


def await_other_leader(soak: Soak, node: Node) -> None:
    wait_until(lambda: not node.is_ready("?role=leader"), f"{node} to give up the lead", soak.patience)


def very_slow_disk(soak: Soak, node: Node, _: list[Node]) -> None:
    """Its syncs are too short for an election, so the node must give up the lead by itself."""
    set_disk(node, sync_ms=600)
    await_other_leader(soak, node)
    soak.await_progress("the start of very slow syncs", cut_off=node)
    set_disk(node)
    soak.await_progress("the end of very slow syncs")


def stalled_disk(soak: Soak, node: Node, _: list[Node]) -> None:
    set_disk(node, sync_ms=1_000_000)
    time.sleep(1)  # until a sync has begun
    soak.await_progress("the start of a disk's stall", cut_off=node)
    await_other_leader(soak, node)
    set_disk(node)
    soak.await_progress("the end of a disk's stall")


def full_disk(soak: Soak, node: Node, _: list[Node]) -> None:
    set_disk(node, room=DISK_TAKES_NO_WRITES)
    time.sleep(1)  # until a write has failed
    soak.await_progress("the start of a full disk", cut_off=node)
    await_other_leader(soak, node)
    set_disk(node)
    wait_until(node.role, f"{node} to open its files again")
    soak.await_progress("the end of a full disk")


def long_report(soak: Soak, node: Node, others: list[Node]) -> None:
    """Home's leader is killed and started again, while a report holds up the replay of a follower."""
    leader = soak.leader()
    follower = others[0] if node is leader else node
    with reports_holding_replay(leader, [follower], "rates"):
        time.sleep(soak.random.uniform(0, 5))
        leader.kill()
        leader.launch()
        soak.await_progress("a failover during a report", cut_off=follower)
    soak.await_progress("the end of a report")


FAULTS = {f.__name__: f for f in (silence, one_way_loss, loss_between_two, cut_link, new_address, slow_disk,
                                  very_slow_disk, stalled_disk, full_disk, long_report)}


def no_commit_is_lost_and_nothing_stalls() -> None:
    print(f"# seed {OPTIONS.seed}")
    with Soak(OPTIONS) as soak:
        soak.leader().rows(SCHEMA)
        soak.settle()
        soak.clients = [Client(node, route) for node in soak.nodes for route in ("leader", "any")]
        for client in soak.clients:
            client.start()
        soak.await_progress("the start")
        deadline = time.monotonic() + 60 * OPTIONS.minutes
        while time.monotonic() < deadline:
            for name in soak.random.sample(OPTIONS.faults, len(OPTIONS.faults)):
                node, *others = soak.random.sample(soak.nodes, len(soak.nodes))
                print(f"# {time.strftime('%T')} {name} of {node}", flush=True)
                FAULTS[name](soak, node, others)
        for client in soak.clients:
            client.ended.set()
        wait_until(lambda: not any(client.is_alive() for client in soak.clients), "the end of the clients")
        for after, waits in sorted(soak.waits.items()):
            print(f"# after {after}: {len(waits)} times, at most {max(waits):.1f} s")
        soak.check_receipts()
        problems = [problem for client in soak.clients for problem in client.problems]
        assert not problems, problems
    assert max(map(max, soak.waits.values())) <= OPTIONS.patience, "clients have stalled"


parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("program", type=pathlib.Path)
parser.add_argument("--minutes", type=float, default=1, help="after which no further round of all faults begins")
parser.add_argument("--faults", nargs="+", choices=FAULTS, default=list(FAULTS))
parser.add_argument("--patience", type=float, default=10, help="seconds without progress that are a stall")
parser.add_argument("--seed", type=int, default=random.randrange(1 << 30), help="of the faults")
OPTIONS = parser.parse_args()
enter_own_network()
tap.run(no_commit_is_lost_and_nothing_stalls)
