"""The connection of DB-API 2: a session on an engine in this process."""
import collections
import contextlib
import importlib
import io
import sys
import time
import weakref
from collections.abc import Callable, Iterable
from typing import IO, Any, NamedTuple, Self

from . import analysis, atomic, frames, loading, variables
from .cursor import Cursor
from .errors import DatabaseError, OperationalError, ProgrammingError
from .statement import Parameters

WAIT_STEP_SECONDS = 0.1  # Other threads can use the connection between two steps.


class Notification(NamedTuple):
    channel: str
    payload: str
    pid: int


def close_session(session: Any, release_engine: Callable[[], None]) -> None:
    try:
        session.close()
    finally:
        release_engine()


class Connection:
    """Unless `autocommit` is set, the first statement begins a transaction, which lasts until commit() or rollback().

    A `with` block commits, or rolls back after an exception, and closes the connection.
    """

    def __init__(self, session: Any, notices: collections.deque[str], release_engine: Callable[[], None],
                 autocommit: bool) -> None:
        self._session, self._autocommit, self.notices = session, autocommit, notices
        self._close = weakref.finalize(self, close_session, session, release_engine)
        self._long_cursors: weakref.WeakValueDictionary[int, Cursor] = weakref.WeakValueDictionary()
        session.set_autocommit(bool(autocommit))

    # ---- DB-API 2 ----

    def cursor(self) -> Cursor:
        self._session.check_open()
        return Cursor(self)

    def commit(self) -> None:
        """Raises if an earlier error has left the transaction no end but a rollback."""
        if self._session.end(True) == "E":
            raise OperationalError("the transaction had failed, and was rolled back")

    def rollback(self) -> None:
        self._session.end(False)

    def close(self) -> None:
        """Rolls back what was not committed. A statement that another thread is running is cancelled.

        Open cursors keep their rows. A long result goes to a temporary file first, unless an exception interrupted it.
        """
        try:
            for cursor in [] if self.closed else list(self._long_cursors.values()):
                if sys.exception() is None or id(sys.exception()) == cursor._id_of_handled_exception:
                    self.cancel()  # or the read would wait for the other thread
                    with contextlib.suppress(DatabaseError):  # Its fetch raises.
                        cursor._spool_rest()
        finally:
            self._close()

    # ---- more ----

    @property
    def closed(self) -> bool:
        return bool(self._session.is_closed())

    @property
    def in_transaction(self) -> bool:
        return bool(self._session.state() != "I")

    @property
    def autocommit(self) -> bool:
        return self._autocommit

    @autocommit.setter
    def autocommit(self, value: bool) -> None:
        if value != self._autocommit and self.in_transaction:
            raise ProgrammingError("autocommit cannot change inside a transaction")
        self._autocommit = value
        self._session.set_autocommit(bool(value))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        try:
            if kind is None and not self.closed:
                self.commit()
        finally:
            self.close()

    def execute(self, sql: str, parameters: Parameters | None = None) -> Cursor:
        return Cursor(self).execute(sql, parameters)

    def executemany(self, sql: str, sets_of_parameters: Iterable[Parameters]) -> Cursor:
        return Cursor(self).executemany(sql, sets_of_parameters)

    def cancel(self) -> None:
        """From another thread: the statement that is running fails with 57014."""
        self._session.cancel()

    def df(self, sql: str, parameters: Parameters | None = None, *, numbers: bool = False) -> Any:
        """Gives a pandas.DataFrame for analyses: a numeric is float64, and a date is datetime64.

        The query can name a frame in a variable of the caller. A failure undoes only this call. With `numbers`, money
        and vectors are floats instead of strings.
        """
        with analysis.showing(self.notices):
            return analysis.to_pandas(self._session, sql, parameters, variables.of_caller(), numbers)

    def pl(self, sql: str, parameters: Parameters | None = None, *, numbers: bool = False) -> Any:
        """Gives a polars.DataFrame for analyses, in which a numeric is Float64. Otherwise it is like `df`."""
        with analysis.showing(self.notices):
            return analysis.to_polars(self._session, sql, parameters, variables.of_caller(), numbers)

    def arrow_stream(self, sql: str, parameters: Parameters | None = None) -> bytes:
        """Gives the rows of a statement in Arrow's IPC stream format. It needs no other package."""
        stream = io.BytesIO()
        self._session.write_ipc(sql, parameters, stream)
        return stream.getvalue()

    def arrow(self, sql: str, parameters: Parameters | None = None) -> Any:
        """Gives a pyarrow.Table."""
        return self._table(sql, parameters, "pyarrow")

    def _table(self, sql: str, parameters: Parameters | None, library: str) -> Any:
        pyarrow = importlib.import_module("pyarrow")
        if not frames.has_c_stream(pyarrow.Table):
            return importlib.import_module("pyarrow.ipc").open_stream(self.arrow_stream(sql, parameters)).read_all()
        return pyarrow.table(frames.read(self._session, sql, parameters, library))

    def pandas(self, sql: str, parameters: Parameters | None = None) -> Any:
        """Gives a pandas.DataFrame. Its columns keep Arrow's types, so an integer beside a NULL stays exact."""
        arrow_type = importlib.import_module("pandas").ArrowDtype
        return self._table(sql, parameters, "pandas").to_pandas(types_mapper=arrow_type)

    def polars(self, sql: str, parameters: Parameters | None = None) -> Any:
        """Gives a polars.DataFrame in which a numeric is an exact decimal."""
        polars = importlib.import_module("polars")
        if not frames.has_c_stream(polars.DataFrame):
            return polars.read_ipc_stream(self.arrow_stream(sql, parameters))
        return polars.DataFrame(frames.read(self._session, sql, parameters, "polars"))

    def load(self, table: str, frame: Any, *, schema: str | None = None, replace: bool = False) -> int:
        """Inserts a frame, or any other Arrow stream, by the names of its columns, and gives the number of rows.

        A missing table is created, and with `replace` an existing one is dropped first. Names count as they are
        written, with their case. A failure undoes only this call.
        """
        return loading.load(self._session, table, frame, schema, replace)

    def register(self, name: str, frame: Any) -> None:
        """Copies a frame into a temporary table, or replaces that, for all later statements of the connection."""
        atomic.run(self._session, lambda: variables.load_temporary(self._session, name, frame), needs_block=True)

    def copy(self, sql: str, file: IO[bytes]) -> int:
        """Runs COPY FROM STDIN or COPY TO STDOUT with a binary file, and gives the number of rows."""
        return int(self._session.copy(sql, None, file))

    def next_notification(self, timeout: float | None = None) -> Notification | None:
        """Waits for a NOTIFY after LISTEN. Gives None after `timeout` seconds, and at once inside a transaction."""
        deadline = time.monotonic() + (float("inf") if timeout is None else timeout)
        while True:
            wait = min(max(deadline - time.monotonic(), 0), WAIT_STEP_SECONDS)
            if found := self._session.next_notification(int(wait * 1000)):
                return Notification(*found)
            if time.monotonic() >= deadline or self.in_transaction:
                return None
