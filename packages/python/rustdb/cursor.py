"""The cursor of DB-API 2. It holds the whole result of its last statement."""
import itertools
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Any, Self

from .errors import InterfaceError, ProgrammingError
from .statement import Column, Parameters, Result, Row

if TYPE_CHECKING:
    from .connection import Connection

__all__ = ["Column", "Cursor"]


class Cursor:
    lastrowid = None  # There is RETURNING.

    def __init__(self, connection: "Connection") -> None:
        self.connection = connection
        self.arraysize = 1
        self.closed = False
        self._show(Result())

    def _show(self, result: Result) -> None:
        self.description, self.rowcount, self.statusmessage = result.columns, result.count, result.tag
        self._rows = iter(result.rows)

    def _check_open(self) -> None:
        if self.closed:
            raise InterfaceError("the cursor is closed")

    def execute(self, sql: str, parameters: Parameters | None = None) -> Self:
        """Without parameters the text may have several statements. The last one gives the result."""
        self._check_open()
        self._show(Result())
        self._show(self.connection._execute(sql, parameters))
        return self

    def executemany(self, sql: str, sets_of_parameters: Iterable[Parameters]) -> Self:
        """Runs the statement once for each set, and keeps no rows."""
        self._check_open()
        self._show(Result())
        counts = [self.connection._execute(sql, parameters).count for parameters in sets_of_parameters]
        self.rowcount = -1 if -1 in counts else sum(counts)
        return self

    def __iter__(self) -> Iterator[Row]:
        self._check_open()
        if self.description is None:
            raise ProgrammingError("the last statement has given no rows to fetch")
        return self._rows

    def fetchone(self) -> Row | None:
        return next(iter(self), None)

    def fetchmany(self, size: int | None = None) -> list[Row]:
        return list(itertools.islice(self, self.arraysize if size is None else size))

    def fetchall(self) -> list[Row]:
        return list(self)

    def setinputsizes(self, sizes: Any) -> None:
        """Does nothing, as DB-API 2 allows."""

    def setoutputsize(self, size: int, column: int | None = None) -> None:
        """Does nothing, as DB-API 2 allows."""

    def close(self) -> None:
        self.closed, self._rows = True, iter(())

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
