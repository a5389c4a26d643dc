"""What clients write down about their transactions: the input of the checker."""
import dataclasses
import enum
from typing import NamedTuple, Optional

ANY = range(1 << 30)


class Row(NamedTuple):
    """One state of a row. The id never changes and is never used again, and no row has the same value twice."""
    id: int
    key: int
    tag: int
    value: Optional[str]  # None where a read did not ask for it

    def __repr__(self):
        return f"row {self.id} (key {self.key}, tag {self.tag}" + (")" if self.value is None else f", '{self.value}')")


class Predicate(NamedTuple):
    keys: range = ANY
    tags: range = ANY

    def matches(self, row):
        return row is not None and row.key in self.keys and row.tag in self.tags

    def __repr__(self):
        return ", ".join(f"{name} {r.start}..{r.stop - 1}" for name, r in zip(self._fields, self) if r != ANY) or "all"


class Read(NamedTuple):
    """The rows that a statement returned or replaced: all that satisfy the predicate, if there is one."""
    predicate: Optional[Predicate]
    rows: list


class Write(NamedTuple):
    id: int
    row: Optional[Row]  # None: deleted
    at: int  # when the answer came


class Savepoint(enum.Enum):
    SET = enum.auto()
    RELEASE = enum.auto()
    ROLL_BACK = enum.auto()  # and release


class Outcome(enum.Enum):
    COMMITTED = "committed"
    ABORTED = "aborted"
    UNKNOWN = "outcome unknown"


@dataclasses.dataclass(eq=False)
class Transaction:
    """Times are ticks of one counter that all clients share."""
    id: int
    began: int  # before anything was sent
    committing: int = 0  # before COMMIT or COMMIT PREPARED was sent
    ended: int = 0  # after the server was known to be done with it
    outcome: Outcome = Outcome.ABORTED
    has_receipt: bool = False  # it inserted its id into the table of receipts, as each does that wants to commit a write
    operations: list = dataclasses.field(default_factory=list)
    statements: list = dataclasses.field(default_factory=list)  # only for the reader of a report

    def __repr__(self):
        return f"T{self.id}"

    def describe(self):
        return [f"{self}: {self.outcome.value}; began at {self.began}, committing at {self.committing}, ended at {self.ended}",
                *(f"    {line}" for line in self.statements or self.operations)]


class History(NamedTuple):
    initial: list  # the rows before the first transaction
    transactions: list
    receipts: set  # those that the database held after the last one
