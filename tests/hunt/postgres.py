"""The oracle: a new database on the PostgreSQL server of tools/oracle.sh."""
import os
import re

from hunt import judge
from hunt.client import TIMED_OUT, Answer, Client

COST_MAX = 12_000
ROWS_MAX = 30_000
# Memoize repeats the value of a volatile call in a lateral subquery.
SETTINGS = ["jit=off", "max_parallel_workers_per_gather=0", "enable_memoize=off"]
NO_INDEXES = ("enable_indexscan=off", "enable_bitmapscan=off", "enable_partition_pruning=off")
OTHER_PLANS = [
    NO_INDEXES,
    ("enable_seqscan=off", "enable_hashagg=off"),
    ("enable_hashjoin=off", "enable_mergejoin=off", "join_collapse_limit=1"),
    ("enable_nestloop=off", "enable_mergejoin=off", "enable_sort=off", *NO_INDEXES),
    ("enable_nestloop=off", "enable_hashjoin=off", *NO_INDEXES),
]


class Postgres:
    def __init__(self) -> None:
        address = os.environ["PGHOST"], int(os.environ["PGPORT"])
        admin = Client(*address, "postgres")
        made = admin.run_all([
            "drop database if exists hunt with (force)", "drop role if exists tenant", "create database hunt",
            *(f"alter database hunt set {setting}" for setting in SETTINGS), "select oid, typname from pg_type"])
        admin.close()
        if made.error:
            raise RuntimeError(f"PostgreSQL: {made.message}")
        self.type_names = {row[0]: row[1] for row in made.rows}
        self.sessions = [Client(*address, "hunt") for _ in range(2)]

    def cost(self, session: int, text: str) -> float:
        """The planner's estimate, or 0 for what has no plan."""
        if ";" in text:
            return 0
        client = self.sessions[session]
        plan = client.attempt([], [f"explain {text}"]) if client.in_block() else client.run(f"explain {text}")
        total = re.search(r"\.\.([\d.]+) rows", str(plan.rows[:1]))
        return float(total[1]) if total else 0

    def answer(self, session: int, text: str, probe: str) -> Answer:
        """A statement that is too expensive counts as timed out."""
        if self.cost(session, text) > COST_MAX:
            return Answer(error=TIMED_OUT)
        answer = self.sessions[session].attempt(["statement_timeout='500ms'"], [text], probe)
        return answer if len(answer.rows) <= ROWS_MAX else Answer(error=TIMED_OUT)

    def depends_on_plan(self, session: int, text: str, probe: str, first: Answer) -> bool:
        """Does PostgreSQL itself answer otherwise under another plan?"""
        others = (self.sessions[session].attempt(["statement_timeout='5s'", *plan], [text], probe)
                  for plan in OTHER_PLANS)
        return any(other.error != TIMED_OUT and judge.difference(text, other, first) for other in others)

    def columns(self, answer: Answer) -> str:
        return ", ".join(f"r{i} {self.type_names[str(oid)]}" for i, oid in enumerate(answer.types))

    def close(self) -> None:
        for session in self.sessions:
            session.close()
