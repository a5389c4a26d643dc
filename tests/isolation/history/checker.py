"""Infers the dependencies between the transactions of a history, and names what is wrong with it. README.md has the reasoning."""
import bisect
import collections
import itertools
import math
from typing import NamedTuple, Optional

from cycles import RW, WR, WW, Dependency, classify, find_cycle
from model import Outcome, Read, Row, Savepoint, Transaction, Write


class Violation(NamedTuple):
    name: str
    explanation: list
    transactions: list

    def describe(self):
        return [f"{self.name}:", *(f"    {line}" for line in self.explanation), *(line for t in self.transactions for line in t.describe())]


class Version(NamedTuple):
    writer: Transaction
    row: Optional[Row]  # None before the insert and after the delete


def replay(transaction):
    """Returns its reads, each with the writes in effect at that time, and the writes in effect at the end. Writes are {row id: Write}."""
    reads, writes, saved = [], {}, []
    for operation in transaction.operations:
        if isinstance(operation, Read):
            reads.append((operation, dict(writes)))
        elif isinstance(operation, Write):
            writes[operation.id] = operation
        elif operation is Savepoint.SET:
            saved.append(dict(writes))
        elif operation is Savepoint.RELEASE:
            saved.pop()
        else:
            writes = saved.pop()
    return reads, writes


def explains(state, read, seen):
    """Would the read have returned `seen` (None: nothing) for a row in this state?"""
    if seen is None:
        return read.predicate is None or not read.predicate.matches(state)
    return state is not None and seen == (state._replace(value=None) if seen.value is None else state)


class Lifetimes:
    """Intervals (since, until, row), searchable for those that overlap a transaction."""

    def __init__(self, intervals):
        self.intervals = sorted(intervals)
        self.latest = list(itertools.accumulate((until for _, until, _ in self.intervals), max))

    def during(self, t):
        first, last = bisect.bisect(self.latest, t.began), bisect.bisect(self.intervals, (t.ended,))
        return (row for _, until, row in self.intervals[first:last] if until > t.began)


class Analysis:
    def __init__(self, history):
        self.violations, self.dependencies = [], []
        self.committed = [t for t in history.transactions if self.has_committed(t, history.receipts)]
        for stray in history.receipts - {t.id for t in history.transactions}:
            self.complain("phantom commit", f"there is a receipt of T{stray}, which never ran")
        self.writers = {w.row: t for t in history.transactions for w in t.operations if isinstance(w, Write)}
        self.chains = self.order_versions(history.initial)
        self.positions = {version.row: i for chain in self.chains.values() for i, version in enumerate(chain)}
        self.by_key, self.by_tag = self.index("key"), self.index("tag")
        for t in history.transactions:
            for read, own in replay(t)[0]:
                self.trace_read(t, read, own)

    def complain(self, name, text, *transactions):
        self.violations.append(Violation(name, [text], list(dict.fromkeys(transactions))))

    def depend(self, source, target, *how):
        if source is not target:
            self.dependencies.append(Dependency(source, target, *how))

    def has_committed(self, t, receipts):
        if t.outcome is Outcome.ABORTED and t.id in receipts:
            self.complain("phantom commit", f"{t} was aborted, but its receipt is there", t)
        if t.outcome is Outcome.COMMITTED and t.has_receipt and t.id not in receipts:
            self.complain("lost commit", f"{t} was acknowledged, but its receipt is gone", t)
        return t.id in receipts or (t.outcome is Outcome.COMMITTED and not t.has_receipt)

    def order_versions(self, initial):
        """{row id: its committed Versions}. A writer holds the row's lock when its answer comes, so the order of the answers is that of the versions."""
        origin = Transaction(0, began=0, outcome=Outcome.COMMITTED)
        chains = collections.defaultdict(lambda: [Version(origin, None)], {row.id: [Version(origin, row)] for row in initial})
        for write, t in sorted(((w, t) for t in self.committed for w in replay(t)[1].values()), key=lambda pair: pair[0].at):
            self.depend(chains[write.id][-1].writer, t, WW, write.id)
            chains[write.id].append(Version(t, write.row))
        return chains

    def index(self, column):
        """{value of the column: Lifetimes}. A version concerns readers from the beginning of its writer to the end of the next one."""
        intervals = collections.defaultdict(list)
        for chain in self.chains.values():
            for version, successor in itertools.zip_longest(chain, chain[1:]):
                if version.row:
                    intervals[getattr(version.row, column)].append((version.writer.began, successor.writer.ended if successor else math.inf, version.row))
        return {value: Lifetimes(found) for value, found in intervals.items()}

    def rows_that_matter(self, t, predicate):
        """The ids of the rows that satisfied the predicate in some version while the transaction ran."""
        if predicate is None:
            return set()
        index, values = min((self.by_key, predicate.keys), (self.by_tag, predicate.tags), key=lambda pair: len(pair[1]))
        return {row.id for value in min(values, index, key=len) if value in index for row in index[value].during(t) if predicate.matches(row)}

    def trace_read(self, t, read, own):
        returned = {row.id: row for row in read.rows}
        if len(returned) < len(read.rows) or (read.predicate and not all(map(read.predicate.matches, read.rows))):
            self.complain("wrong result", f"{t} got a row twice, or one that it did not ask for: {read}", t)
        # A transaction can insert a key that its snapshot still shows, if another has deleted that. But no snapshot has a key twice.
        foreign = [row.key for row in returned.values() if row.id not in own]
        if len(set(foreign)) < len(foreign):
            self.complain("duplicate key", f"{t}: {read}", t)
        for row_id in returned.keys() | own.keys() | self.rows_that_matter(t, read.predicate):
            seen = returned.get(row_id)
            if row_id in own:
                if not explains(own[row_id].row, read, seen):
                    self.complain("own write not seen", f"{t}: {own[row_id]}, then {read}", t)
            elif seen and seen.value is not None:
                self.trace_version(t, seen)
            else:
                self.trace_unknown_version(t, read, row_id, seen)

    def trace_version(self, t, row):
        writer = self.writers.get(row)
        if row in self.positions:
            chain, position = self.chains[row.id], self.positions[row]
            if chain[position].writer.committing > t.ended or writer is t:
                self.complain("dirty read", f"{t} saw {row} before {writer} asked to commit it", t, writer)
            self.depend(chain[position].writer, t, WR, row.id)
            if position + 1 < len(chain):
                self.depend(t, chain[position + 1].writer, RW, row.id)
        elif writer is None:
            self.complain("garbage read", f"{t} saw {row}, which nobody wrote", t)
        elif any(version.writer is writer for version in self.chains[row.id]):
            self.complain("G1b", f"{t} saw {row}, which is not the version that {writer} committed", t, writer)
        else:
            self.complain("G1a", f"{t} saw {row}, which {writer} rolled back", t, writer)

    def trace_unknown_version(self, t, read, row_id, seen):
        """The read left the row out, or did not ask for its value. Adds the dependencies that hold whichever of the possible versions it looked at."""
        chain = self.chains[row_id]
        fits = [explains(version.row, read, seen) for version in chain]
        oldest = max(i for i, version in enumerate(chain) if version.writer.ended < t.began)
        visible = list(itertools.takewhile(lambda i: chain[i].writer is not t and chain[i].writer.committing < t.ended, range(oldest, len(chain))))
        possible = [i for i in visible if fits[i]]
        if not possible:
            self.complain("impossible read", f"{t}: {read}, but row {row_id} was one of {[chain[i].row for i in visible]}", t, *(chain[i].writer for i in visible))
            return
        if before := [i for i in range(possible[0]) if not fits[i]]:
            self.depend(chain[before[-1] + 1].writer, t, WR, row_id, True)
        if after := [i for i in range(possible[-1], len(chain)) if not fits[i]]:
            self.depend(t, chain[after[0]].writer, RW, row_id, True)


def check(history, serializable):
    """The Violations of snapshot isolation, which aborted transactions must get too, and if asked those of serializability. At most one is a cycle."""
    analysis = Analysis(history)
    cycle = find_cycle(history.transactions, analysis.dependencies, split=True)
    if serializable and not cycle:
        cycle = find_cycle(analysis.committed, analysis.dependencies, split=False)
    return analysis.violations + ([Violation(classify(cycle), cycle, [d.source for d in cycle])] if cycle else [])
