"""Samples who claims to lead, the replay lag and the memory. Each node has a thread, as any of them may hang."""
import contextlib
import dataclasses
import re
import threading
import time
from collections.abc import Iterator

from cluster import Node

PROBE_SECONDS, PROBES_PER_SCRAPE = 0.25, 4


@dataclasses.dataclass
class Samples:
    two_leaders_seconds: float = 0
    memory_mb: float = 0  # the most of any node
    lag_seconds: list[float] = dataclasses.field(default_factory=list)  # of the follower that is further behind


def metric(text: str, name: str) -> list[float]:
    return [float(value) for value in re.findall(rf"^{name}(?:{{.*}})? (\S+)", text, re.MULTILINE)]


class Monitor:
    def __init__(self, nodes: list[Node]) -> None:
        self.nodes, self.ended, self.lock = nodes, threading.Event(), threading.Lock()
        self.samples = Samples()
        self.claims: dict[Node, tuple[float, float]] = {}  # a node's first and last 200 without another answer between

    def take(self) -> Samples:
        """The samples since the last call."""
        with self.lock:
            taken, self.samples = self.samples, Samples()
        return taken

    def probe(self, node: Node) -> None:
        leads, now = node.is_ready("?role=leader"), time.monotonic()
        with self.lock:
            since, _ = self.claims.pop(node, (now, now))
            if leads:
                for first, last in self.claims.values():
                    self.samples.two_leaders_seconds = max(self.samples.two_leaders_seconds, last - max(first, since))
                self.claims[node] = since, now

    def scrape(self, node: Node) -> None:
        text = node.page("/metrics") or ""
        with self.lock:
            for resident in metric(text, "process_resident_memory_bytes"):
                self.samples.memory_mb = max(self.samples.memory_mb, resident / 2**20)
            if node in self.claims and (lags := metric(text, "rustdb_cluster_replay_lag_seconds")):
                self.samples.lag_seconds.append(max(lags))

    def watch(self, node: Node) -> None:
        while not self.ended.is_set():
            for _ in range(PROBES_PER_SCRAPE):
                self.ended.wait(PROBE_SECONDS)
                self.probe(node)
            self.scrape(node)

    @contextlib.contextmanager
    def started(self) -> Iterator[None]:
        for node in self.nodes:
            threading.Thread(target=self.watch, args=[node], daemon=True).start()
        try:
            yield
        finally:
            self.ended.set()
