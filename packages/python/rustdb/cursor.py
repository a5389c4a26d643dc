"""The cursor of DB-API 2."""
import itertools
import sys
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Any, NamedTuple, Self

from .errors import InterfaceError, ProgrammingError
from .spool import Spool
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
    _id_of_handled_exception = 0  # when a long result began. A reference would keep the exception's frames alive.
    # None: the result is asked.
    _description: list[Column] | None = None
    _tag: str | None = None
    _count: int | None = None

    def __init__(self, connection: "Connection") -> None:
        self.connection = connection

    @property
    def description(self) -> list[Column] | None:
        if self._description is None and self._result is not None:
            columns = self._result.columns()
            self._description = list(map(Column, columns[::2], columns[1::2])) or None
        return self._description

    @description.setter
    def description(self, value: list[Column] | None) -> None:
        self._description = value

    @property
    def statusmessage(self) -> str:
        """Reads the rest of a long result into memory, as rowcount does."""
        if self._tag is None and self._result is not None:
            return str(self._result.tag(not self.connection.closed))
        return self._tag or ""

    @statusmessage.setter
    def statusmessage(self, value: str) -> None:
        self._tag = value

    @property
    def rowcount(self) -> int:
        if self._count is not None:
            return self._count
        number = self.statusmessage.rpartition(" ")[2]
        return int(number) if number.isdigit() else -1

    @rowcount.setter
    def rowcount(self, value: int) -> None:
        self._count = value

    def _clear(self) -> None:
        if self.closed:
            raise InterfaceError("the cursor is closed")
        self._result = self._description = self._tag = self._count = None

    def execute(self, sql: str, parameters: Parameters | None = None) -> Self:
        """Without parameters the text may have several statements. The last one gives the result."""
        self._clear()
        self._result = self.connection._session.execute(sql, parameters)
        if not self._result.tag(False):
            self.connection._long_cursors[id(self)] = self
            self._id_of_handled_exception = id(sys.exception())
        return self

    def _spool_rest(self) -> None:
        if self._result is not None:
            self._result.spool_rest(Spool())

    def executemany(self, sql: str, sets_of_parameters: Iterable[Parameters]) -> Self:
        """Runs the statement once for each set, and keeps no rows."""
        self._clear()
        count = self.connection._session.execute_many(sql, sets_of_parameters)
        self._clear()  # The iterator may have used this cursor.
        self._count = count
        return self

    def __iter__(self) -> Iterator[Row]:
        """Every fetch goes through it, so a subclass can change the form of rows here."""
        result, connection = self._result, self.connection
        if self.closed:
            raise InterfaceError("the cursor is closed")
        if result is None or not (result.columns() or result.tag(True).startswith("SELECT")):
            raise ProgrammingError("the last statement has given no rows to fetch")
        rows: Iterator[Row] = result.keep_alive(connection)
        return rows

    def fetchone(self) -> Row | None:
        return next(self.__iter__(), None)

    def fetchmany(self, size: int | None = None) -> list[Row]:
        return list(itertools.islice(self, self.arraysize if size is None else size))

    def fetchall(self) -> list[Row]:
        return list(self)

    def setinputsizes(self, sizes: Any) -> None:
        """Does nothing, as DB-API 2 allows."""

    def setoutputsize(self, size: int, column: int | None = None) -> None:
        """Does nothing, as DB-API 2 allows."""

    def close(self) -> None:
        if self._result is not None:
            self._description, self._tag = self.description, self._tag or self._result.known_tag()
        self.closed, self._result = True, None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
