"""What clients were told about their transactions, and its comparison with a database."""
import bisect
import collections
import itertools
import threading
from collections.abc import Iterator

from pgwire import Connection

JOBS = """(SELECT id, state, started_on FROM pgboss.job
           UNION ALL SELECT id, state, started_on FROM pgboss.archive) jobs"""
# For each kind of transaction, the keys of those that have committed.
KEYS = {"sent": f"SELECT id FROM {JOBS}", "fetched": f"SELECT id FROM {JOBS} WHERE started_on IS NOT NULL",
        "paid": "SELECT id FROM payments", "beat": "SELECT id FROM beats"}
VIOLATIONS = {
    "accounts do not match their payments":
        """SELECT id FROM accounts FULL JOIN (SELECT account AS id, sum(amount) FROM payments GROUP BY 1) p USING (id)
           WHERE balance IS DISTINCT FROM coalesce(sum, 0)""",
    "jobs are not paid as often as they are completed":
        f"""SELECT id FROM {JOBS} FULL JOIN (SELECT job AS id, count(*) FROM payments WHERE amount > 0 GROUP BY 1) p
            USING (id) WHERE (state = 'completed')::int IS DISTINCT FROM coalesce(count, 0)"""}


class Ledger:
    """An outcome is "committed", "refused" or "unknown". Times are those of time.monotonic."""

    def __init__(self, *kinds: str) -> None:
        self.kinds, self.lock = kinds, threading.Lock()
        self.keys: dict[tuple[str, str], set[str]] = collections.defaultdict(set)
        self.commit_times: list[float] = []
        self.errors: list[str] = []

    def note(self, at: float, kind: str, key: str, outcome: str, error: str) -> None:
        with self.lock:
            self.keys[kind, outcome].add(key)
            if outcome == "committed":
                bisect.insort(self.commit_times, at)
            else:
                self.errors.append(error)

    def commits(self, begin: float, end: float) -> list[float]:
        with self.lock:
            return self.commit_times[bisect.bisect(self.commit_times, begin):bisect.bisect(self.commit_times, end)]

    def longest_pause(self, begin: float, end: float) -> float:
        return max(b - a for a, b in itertools.pairwise([begin, *self.commits(begin, end), end]))

    def differences(self, db: Connection) -> Iterator[str]:
        for kind in self.kinds:
            found = collections.Counter(key.decode() for key, in db.query(KEYS[kind])[-1].rows)
            committed = self.keys[kind, "committed"]
            if not committed:
                yield f"{kind}: no commit was acknowledged"
            for what, keys in ((f"of {len(committed)} acknowledged commits are lost", committed - found.keys()),
                               ("refused transactions have committed", self.keys[kind, "refused"] & found.keys()),
                               ("transactions have committed twice", {key for key, n in found.items() if n > 1})):
                if keys:
                    yield f"{kind}: {len(keys)} {what}, such as {min(keys)}"


def violations(db: Connection, accounts: int) -> Iterator[str]:
    for what, query in VIOLATIONS.items():
        if rows := db.query(query)[-1].rows:
            yield f"{len(rows)} {what}, such as {rows[0][0].decode()}"
    intact = int(db.query("SELECT count(*) FROM accounts WHERE notes = notes_of(id)")[-1].rows[0][0])
    if intact != accounts:
        yield f"{intact} of {accounts} accounts are intact"
