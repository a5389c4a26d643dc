"""Calls whose failure undoes only their own statements, and leaves the transaction usable, from level 0.6 on."""
import re
from collections.abc import Callable
from typing import Any, TypeVar

from .statement import TOKEN

T = TypeVar("T")
SAVEPOINT = "rustdb_call"
TRANSACTION_CONTROL = re.compile(
    r"(^|; )(abort|begin|commit|end|release|rollback|savepoint|start|prepare transaction"
    r"|set (local |session )?transaction\w*)\b")


def controls_transaction(sql: str) -> bool:
    """Such a text could end the savepoint of `run`, or needs to run outside of one."""
    tokens = (match[0] for match in TOKEN.finditer(sql.lower()) if not match[0].startswith(("--", "/*")))
    return TRANSACTION_CONTROL.search(" ".join("?" if token[-1] in "'\"$" else token for token in tokens)) is not None


def in_savepoint(session: Any, work: Callable[[], T]) -> T:
    session.execute(f"SAVEPOINT {SAVEPOINT}", None)
    try:
        result = work()
        session.execute(f"RELEASE {SAVEPOINT}", None)
    except BaseException:
        if not session.is_closed() and session.state() != "I":
            session.execute(f"ROLLBACK TO {SAVEPOINT}; RELEASE {SAVEPOINT}", None)
        raise
    return result


def as_first(session: Any, work: Callable[[], T], needs_block: bool) -> T:
    """Without autocommit, the work begins a transaction that stays open."""
    has_own_block = needs_block and session.has_autocommit()
    try:
        if has_own_block:
            session.execute("BEGIN", None)
        result = work()
        if has_own_block:
            session.end(True)
    except BaseException:
        if not session.is_closed():
            session.end(False)
        raise
    return result


def run(session: Any, work: Callable[[], T], needs_block: bool = False) -> T:
    """With `needs_block`, several statements take effect together also under autocommit."""
    def alone() -> T:
        is_first = session.state() == "I"
        if not session.has_behavior("undone_calls") and not (is_first and needs_block):
            return work()
        return as_first(session, work, needs_block) if is_first else in_savepoint(session, work)

    result: T = session.call_alone(alone)
    return result
