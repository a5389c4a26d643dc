"""Frames in the caller's variables, which a query can name like tables."""
import collections
import re
import sys
from collections.abc import Callable, Mapping
from typing import Any, TypeVar

from . import atomic, errors, loading, values
from .statement import quoted

T = TypeVar("T")
MISSING_TABLE = re.compile(r'relation "(.*)" does not exist')


def of_caller() -> Mapping[str, Any]:
    """Gives the variables of the code that has called the function which calls this."""
    caller = sys._getframe(2)
    return collections.ChainMap(caller.f_locals, caller.f_globals)


def is_frame(value: Any) -> bool:
    return (values.is_of(value, "pandas", "DataFrame") or values.is_of(value, "polars", "DataFrame")
            or values.is_of(value, "pyarrow", "Table", "RecordBatch"))


def find(variables: Mapping[str, Any], name: str) -> Any:
    """SQL folds a name to lower case, so it also finds the only frame that has it with capitals."""
    if is_frame(variables.get(name)):
        return variables[name]
    found = [value for key, value in variables.items() if key.lower() == name and is_frame(value)]
    return found[0] if len(found) == 1 else None


def load_temporary(session: Any, name: str, frame: Any) -> None:
    loading.load(session, name, frame, "pg_temp", replaces=True)
    session.execute(f"ANALYZE pg_temp.{quoted(name)}", None)


def run(session: Any, variables: Mapping[str, Any], query: Callable[[], T], loaded: frozenset[str] = frozenset()) -> T:
    """Runs the query atomically. If it lacks a table that a frame is named after, it runs again with a copy of that."""
    # A program of an earlier release may rely on the error to learn that it has yet to load the frame of that name.
    if not session.has_behavior("named_frames"):
        return atomic.run(session, query)
    try:
        return atomic.run(session, query)
    except errors.ProgrammingError as error:
        missing = MISSING_TABLE.fullmatch(error.message)
        name = missing[1] if missing else ""
        frame = None if not name or name in loaded else find(variables, name)
        if frame is None:
            raise

    def with_copy() -> T:
        load_temporary(session, name, frame)
        result = run(session, variables, query, loaded | {name})
        session.execute(f"DROP TABLE pg_temp.{quoted(name)}", None)
        return result

    return atomic.run(session, with_copy, needs_block=True)
