"""Clients that keep inserting into a cluster through any node, and know which of their commits were acknowledged."""
import contextlib
import itertools
import random
import threading
import time
from typing import Any

from cluster import Cluster, Node, wait_until
from pgwire import PgError

OUTCOME_UNKNOWN = "08007"


class Ledger:
    """with Ledger(cluster) as ledger: ...

    At the end, every running node must have all acknowledged rows, and no refused one."""

    def __init__(self, cluster: Cluster, clients: int = 2) -> None:
        self.cluster = cluster
        self.table = f"ledger_{random.getrandbits(32)}"
        self.acknowledged: list[int] = []
        self.refused: list[int] = []
        self.longest_gap = 0.0
        self.last_time = time.monotonic()
        self.numbers = itertools.count()
        self.ended = threading.Event()
        self.threads = [threading.Thread(target=self._work, daemon=True) for _ in range(clients)]

    def _insert(self, connection: Any) -> None:
        number = next(self.numbers)
        try:
            connection.query(f"INSERT INTO {self.table} VALUES ({number})")
        except PgError as error:
            if error.sqlstate != OUTCOME_UNKNOWN and error.fields.get("S") == "ERROR":
                self.refused.append(number)
            raise
        self.acknowledged.append(number)
        now = time.monotonic()
        self.longest_gap, self.last_time = max(self.longest_gap, now - self.last_time), now

    def _work(self) -> None:
        while not self.ended.wait(0.01):
            node = random.choice(self.cluster.running() or self.cluster.nodes)
            with contextlib.suppress(OSError, PgError), contextlib.closing(node.connect(timeout=3)) as connection:
                while not self.ended.wait(0.002):
                    self._insert(connection)

    def goes_on(self, commits: int = 20) -> None:
        goal = len(self.acknowledged) + commits
        wait_until(lambda: len(self.acknowledged) >= goal, "further commits")

    def check(self, node: Node) -> None:
        promised = set(self.acknowledged)
        rows = wait_until(lambda: node.check_alive() or node.rows(f"SELECT n FROM {self.table}", cluster_route="local"),
                          f"a read at {node}")
        found = {int(n) for n, in rows}
        assert promised <= found, f"{node} has lost {sorted(promised - found)[:10]}"
        assert not found & set(self.refused), f"{node} has refused rows: {sorted(found & set(self.refused))[:10]}"

    def __enter__(self) -> "Ledger":
        self.cluster.leader().rows(f"CREATE TABLE {self.table} (n int PRIMARY KEY)")
        for thread in self.threads:
            thread.start()
        self.goes_on()
        return self

    def __exit__(self, kind: Any, value: Any, trace: Any) -> None:
        self.ended.set()
        for thread in self.threads:
            thread.join()
        for node in [] if kind else self.cluster.running():
            self.check(node)
