"""Finds the cycles of dependencies that an isolation level forbids.

A history is serializable if its graph of dependencies has no cycle (Adya, 1999). It satisfies snapshot isolation if each cycle has two adjacent
anti-dependencies (Cerone and Gotsman, 2016). That becomes a plain search for a cycle when each transaction is split into two nodes, its snapshot and its commit:
an anti-dependency leads from a snapshot to a commit, every other dependency from a commit to a snapshot.
"""
import collections
import graphlib
import itertools
import math
from typing import NamedTuple

from model import Transaction

WW, WR, RW, REAL_TIME = "ww", "wr", "rw", "real time"
STAGES = ({WW}, {WW, WR}, {WW, WR, RW}, {WW, WR, RW, REAL_TIME})
SEARCHES_MAX = 30  # for a shorter cycle; each may visit the whole graph


class Dependency(NamedTuple):
    source: Transaction
    target: Transaction
    kind: str
    row_id: int = 0
    by_predicate: bool = False

    def __str__(self):
        why = {WW: "{1} replaced {0}'s version of row {2}", WR: "{1} saw {0}'s write of row {2}", RW: "{0} did not see {1}'s write of row {2}",
               REAL_TIME: "{0} ended before {1} began"}[self.kind].format(self.source, self.target, self.row_id)
        return f"{self.source} -{self.kind}-> {self.target}: {why}" + (", as the result for a predicate shows" if self.by_predicate else "")


def build_graph(transactions, dependencies, kinds, split):
    """{node: {successor: Dependency or None}}. A node is (transaction, "snapshot" or "commit"), or a moment.

    Real time would take a quadratic number of edges. Instead the moments at which transactions end form a chain, which each transaction enters at its end
    and which leads to all that begin later. The edge into the chain does not know its target."""
    graph = collections.defaultdict(dict)
    commit = {t: (t, "commit") for t in transactions}
    snapshot = {t: (t, "snapshot") for t in transactions} if split else commit
    if split:
        for t in transactions:
            graph[snapshot[t]][commit[t]] = None
    for d in dependencies:
        if d.kind in kinds and d.source in commit and d.target in commit:
            source, target = (snapshot, commit) if d.kind == RW else (commit, snapshot)
            graph[source[d.source]].setdefault(target[d.target], d)
    if REAL_TIME in kinds:
        last = -math.inf
        for moment, t in sorted(((moment, t) for t in transactions for moment in (t.began, t.ended)), key=lambda event: event[0]):
            if moment == t.began:
                graph[last][snapshot[t]] = None
            else:
                graph[commit[t]][moment] = Dependency(t, None, REAL_TIME)
                graph[last][moment] = None
                last = moment
    return graph


def nodes_of_a_cycle(graph):
    try:
        graphlib.TopologicalSorter(graph).prepare()
    except graphlib.CycleError as e:
        return e.args[1]
    return []


def shortest_cycle_through(graph, start):
    """Its dependencies. A breadth-first search in which the edges that stand for no dependency are free."""
    queue, reached_by = collections.deque(), {}
    node = start
    while start not in reached_by:
        for successor, dependency in graph.get(node, {}).items():
            (queue.append if dependency else queue.appendleft)((successor, node))
        node, predecessor = queue.popleft()
        while node in reached_by:
            node, predecessor = queue.popleft()
        reached_by[node] = predecessor
    path = [start, reached_by[start]]
    while path[-1] != start:
        path.append(reached_by[path[-1]])
    cycle = [graph[a][b] for a, b in itertools.pairwise(reversed(path)) if graph[a][b]]
    return [d._replace(target=following.source) for d, following in zip(cycle, cycle[1:] + cycle[:1])]


def find_cycle(transactions, dependencies, split):
    """A minimal cycle among the transactions, made of as few kinds of dependency as possible; or None."""
    if nodes_of_a_cycle(build_graph(transactions, dependencies, STAGES[-1], split)):
        for kinds in STAGES:
            graph = build_graph(transactions, dependencies, kinds, split)
            if starts := [node for node in nodes_of_a_cycle(graph) if isinstance(node, tuple)]:
                return min((shortest_cycle_through(graph, start) for start in starts[:SEARCHES_MAX]), key=len)
    return None


def classify(cycle):
    """The name of the anomaly, as Adya and Elle have it."""
    kinds = [d.kind for d in cycle]
    if RW not in kinds:
        name = "G1c" if WR in kinds else "G0"
    elif kinds.count(RW) == 1:
        name = "G-single"
    elif (RW, RW) not in itertools.pairwise(kinds + kinds[:1]):
        name = "G-nonadjacent"
    else:
        name = "G2" if any(d.kind == RW and d.by_predicate for d in cycle) else "G2-item"
    return name + "-realtime" if REAL_TIME in kinds else name
