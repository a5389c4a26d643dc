"""The cursor of DB-API 2."""
import sys
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Any, NamedTuple, Self

from .errors import InterfaceError, ProgrammingError
from .statement import Parameters

if TYPE_CHECKING:
    from .connection import Connection

Row = tuple[Any, ...]


class Column(NamedTuple):
    name: str
    type_code: int
    display_size: None = None
    internal_size: None = None
    precision: None = None
    scale: None = None
    null_ok: None = None


class Cursor:
    lastrowid = None  # There is RETURNING.
    arraysize = 1
    closed = False
    _result: Any = None
    _description: list[Column] | None = None  # made when it is asked for
    _tag, _count = "", -1  # where there is no result

    def __init__(self, connection: "Connection") -> None:
        self.connection = connection

    @property
    def description(self) -> list[Column] | None:
        if self._description is None and self._result is not None:
            columns = self._result.columns()
            self._description = list(map(Column, columns[::2], columns[1::2])) or None
        return self._description

    @property
    def statusmessage(self) -> str:
        """Reads the rest of a long result into memory, as rowcount does."""
        return self._tag if self._result is None else str(self._result.tag(not self.connection.closed))

    @property
    def rowcount(self) -> int:
        number = self.statusmessage.rpartition(" ")[2]
        return int(number) if number.isdigit() else self._count

    def _clear(self) -> None:
        if self.closed:
            raise InterfaceError("the cursor is closed")
        self._result = self._description = None
        self._count = -1

    def _rows(self) -> Any:
        result = self._result
        if result is not None and (result.columns() or result.tag(True).startswith("SELECT")):
            return result
        if self.closed:
            raise InterfaceError("the cursor is closed")
        raise ProgrammingError("the last statement has given no rows to fetch")

    def execute(self, sql: str, parameters: Parameters | None = None) -> Self:
        """Without parameters the text may have several statements. The last one gives the result."""
        self._clear()
        self._result = self.connection._session.execute(sql, parameters)
        return self

    def executemany(self, sql: str, sets_of_parameters: Iterable[Parameters]) -> Self:
        """Runs the statement once for each set, and keeps no rows."""
        self._clear()
        count = self.connection._session.execute_many(sql, sets_of_parameters)
        self._clear()  # The iterator may have used this cursor.
        self._count = count
        return self

    def __iter__(self) -> Iterator[Row]:
        rows: Iterator[Row] = self._rows().keep_alive(self.connection)
        return rows

    def fetchone(self) -> Row | None:
        return next(self._rows(), None)

    def fetchmany(self, size: int | None = None) -> list[Row]:
        rows: list[Row] = self._rows().fetch(self.arraysize if size is None else size)
        return rows

    def fetchall(self) -> list[Row]:
        return self.fetchmany(sys.maxsize)

    def setinputsizes(self, sizes: Any) -> None:
        """Does nothing, as DB-API 2 allows."""

    def setoutputsize(self, size: int, column: int | None = None) -> None:
        """Does nothing, as DB-API 2 allows."""

    def close(self) -> None:
        if self._result is not None:
            self._description, self._tag = self.description, self._result.tag(False)
        self.closed, self._result = True, None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
