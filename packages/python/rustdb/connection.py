"""The connection of DB-API 2: a session on an engine in this process."""
import collections
import contextlib
import ctypes
import importlib
import io
import os
import threading
import time
import weakref
from collections.abc import Callable, Iterator
from typing import IO, Any, NamedTuple, Self

from . import native, statement
from .cursor import Cursor
from .errors import DatabaseError, InterfaceError, OperationalError, ProgrammingError
from .statement import Parameters, Result, check

NOTICES_MAX = 100
COPY_PIECE_BYTES = 1 << 16
WAIT_STEP_SECONDS = 0.1  # Python handles signals only between calls.


class Notification(NamedTuple):
    channel: str
    payload: str
    pid: int


class Session:
    """What a connection owns in the library. It is an object of its own so that a finalizer can close it."""

    def __init__(self, conn: int, release_engine: Callable[[], None]) -> None:
        self.conn, self.release_engine, self.pid = conn, release_engine, os.getpid()
        self.lock = threading.RLock()  # held during every call but rdb_interrupt
        self.life = threading.RLock()  # held during rdb_interrupt, and to clear `conn`
        self.notices: collections.deque[str] = collections.deque(maxlen=NOTICES_MAX)
        notices = self.notices
        self.on_notice = native.OnNotice(
            lambda _, severity, notice: notices.append(f"{severity.decode()}:  {notice.contents.exception()}"))
        native.library().rdb_on_notice(conn, self.on_notice, None)

    def interrupt(self) -> None:
        with self.life:
            if self.conn:
                native.library().rdb_interrupt(self.conn)

    def close(self) -> None:
        if self.pid != os.getpid():  # The parent goes on with it.
            return
        while not self.lock.acquire(timeout=WAIT_STEP_SECONDS):
            self.interrupt()
        with self.life:
            conn, self.conn = self.conn, 0
        native.library().rdb_disconnect(conn)
        self.lock.release()
        self.release_engine()


class Connection:
    """Unless `autocommit` is set, the first statement begins a transaction, which lasts until commit() or rollback().

    A `with` block commits, or rolls back after an exception, and closes the connection.
    """

    def __init__(self, session: Session, autocommit: bool) -> None:
        self._session, self._autocommit = session, autocommit
        self._close = weakref.finalize(self, session.close)
        self.notices = session.notices

    @contextlib.contextmanager
    def _turn(self) -> Iterator[int]:
        if self._session.pid != os.getpid():
            raise InterfaceError("the connection was opened before fork(), and belongs to the parent")
        with self._session.lock:
            if not self._session.conn:
                raise InterfaceError("the connection is closed")
            yield self._session.conn

    @contextlib.contextmanager
    def _turn_in_transaction(self) -> Iterator[int]:
        with self._turn() as conn:
            if not self._autocommit and native.library().rdb_transaction_state(conn) == b"I":
                check(conn, native.library().rdb_exec(conn, b"BEGIN"))
            yield conn

    @contextlib.contextmanager
    def _bound(self, sql: str, parameters: Parameters | None) -> Iterator[tuple[int, int]]:
        """Gives the connection, and the prepared statement with its parameters.

        The statement is not kept: after another session's DDL, the types that it has inferred would be wrong.
        """
        lib = native.library()
        text, values = statement.translate(sql, parameters)
        with self._turn_in_transaction() as conn:
            stmt = lib.rdb_prepare(conn, native.c_string(text))
            check(conn, native.OK if stmt else native.ERROR)
            try:
                statement.bind(conn, stmt, values)
                yield conn, stmt
            finally:
                lib.rdb_free(stmt)

    def _execute_text(self, sql: str) -> list[Result]:
        text = native.c_string(sql)
        results: list[Result] = []
        raised: list[BaseException] = []

        def each(_: object, stmt: int) -> int:
            try:
                results.append(statement.run(conn, stmt))
                return native.OK
            except BaseException as error:  # ctypes would swallow it
                raised.append(error)
                return native.ERROR

        with self._turn_in_transaction() as conn:
            answer = native.library().rdb_exec_each(conn, text, len(text), native.OnStatement(each), None)
            if raised:
                raise raised.pop()
            check(conn, answer)
        return results or [Result()]

    def _execute(self, sql: str, parameters: Parameters | None) -> Result:
        if parameters is not None:
            text, keys = statement.parse(sql)
            if not keys:
                statement.pick(keys, parameters)
                sql, parameters = text.format(), None
        if parameters is None:
            return self._execute_text(sql)[-1]
        with self._bound(sql, parameters) as (conn, stmt):
            return statement.run(conn, stmt)

    # ---- DB-API 2 ----

    def cursor(self) -> Cursor:
        with self._turn():
            return Cursor(self)

    def commit(self) -> None:
        """Raises if an earlier error has left the transaction no end but a rollback."""
        with self._turn() as conn:
            state = native.library().rdb_transaction_state(conn)
            if state == b"E":
                self.rollback()
                raise OperationalError("the transaction had failed, and was rolled back")
            if state == b"T":
                check(conn, native.library().rdb_exec(conn, b"COMMIT"))

    def rollback(self) -> None:
        with self._turn() as conn:
            if native.library().rdb_transaction_state(conn) != b"I":
                check(conn, native.library().rdb_exec(conn, b"ROLLBACK"))

    def close(self) -> None:
        """Rolls back what was not committed. A statement that another thread is running is cancelled."""
        self._close()

    # ---- more ----

    @property
    def closed(self) -> bool:
        return not self._close.alive or self._session.pid != os.getpid()

    @property
    def in_transaction(self) -> bool:
        with self._turn() as conn:
            return bool(native.library().rdb_transaction_state(conn) != b"I")

    @property
    def autocommit(self) -> bool:
        return self._autocommit

    @autocommit.setter
    def autocommit(self, value: bool) -> None:
        if value != self._autocommit and self.in_transaction:
            raise ProgrammingError("autocommit cannot change inside a transaction")
        self._autocommit = value

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        with contextlib.closing(self):
            if kind is None and not self.closed:
                self.commit()

    def execute(self, sql: str, parameters: Parameters | None = None) -> Cursor:
        return self.cursor().execute(sql, parameters)

    def cancel(self) -> None:
        """From another thread: the statement that is running fails with 57014."""
        self._session.interrupt()

    def arrow_stream(self, sql: str, parameters: Parameters | None = None) -> bytes:
        """Gives the rows of a statement in Arrow's IPC stream format. It needs no other package."""
        stream = io.BytesIO()
        raised: list[BaseException] = []

        def write(_: object, start: int, length: int) -> int:
            try:
                stream.write((ctypes.c_char * length).from_address(start))
                return native.OK
            except BaseException as error:  # ctypes would swallow it
                raised.append(error)
                return native.ERROR

        with self._bound(sql, parameters) as (conn, stmt):
            answer = native.library().rdb_write_arrow(stmt, native.OnBytes(write), None)
            if raised:
                raise raised.pop()
            check(conn, answer)
        return stream.getvalue()

    def arrow(self, sql: str, parameters: Parameters | None = None) -> Any:
        """Gives a pyarrow.Table."""
        return importlib.import_module("pyarrow.ipc").open_stream(self.arrow_stream(sql, parameters)).read_all()

    def pandas(self, sql: str, parameters: Parameters | None = None) -> Any:
        """Gives a pandas.DataFrame. Its columns keep Arrow's types, so an integer beside a NULL stays exact."""
        arrow_type = importlib.import_module("pandas").ArrowDtype
        return self.arrow(sql, parameters).to_pandas(types_mapper=arrow_type)

    def polars(self, sql: str, parameters: Parameters | None = None) -> Any:
        """Gives a polars.DataFrame."""
        return importlib.import_module("polars").read_ipc_stream(self.arrow_stream(sql, parameters))

    def copy(self, sql: str, file: IO[bytes]) -> int:
        """Runs COPY FROM STDIN or COPY TO STDOUT with a binary file, and gives the number of rows."""
        lib, start, length = native.library(), ctypes.c_void_p(), ctypes.c_size_t()
        with self._bound(sql, None) as (conn, stmt):
            answer = check(conn, lib.rdb_step(stmt))
            if answer == native.COPY_IN:
                while piece := file.read(COPY_PIECE_BYTES):
                    check(conn, lib.rdb_copy_write(stmt, bytes(memoryview(piece)), len(piece)))
                check(conn, lib.rdb_copy_end(stmt, None))
            elif answer == native.COPY_OUT:
                while check(conn, lib.rdb_copy_read(stmt, start, length)) == native.ROW:
                    file.write(ctypes.string_at(start, length.value))
            else:
                raise ProgrammingError("the statement was no COPY with STDIN or STDOUT")
            if check(conn, lib.rdb_step(stmt)) != native.DONE:
                raise DatabaseError("COPY has not ended")
            return int(lib.rdb_row_count(stmt))

    def next_notification(self, timeout: float | None = None) -> Notification | None:
        """Waits for a NOTIFY after LISTEN. Gives None after `timeout` seconds, and at once inside a transaction."""
        deadline = time.monotonic() + (float("inf") if timeout is None else timeout)
        found = native.Notification()
        while True:
            wait = min(max(deadline - time.monotonic(), 0), WAIT_STEP_SECONDS)
            with self._turn() as conn:
                if check(conn, native.library().rdb_next_notification(conn, int(wait * 1000), found)) == native.ROW:
                    return Notification(found.channel.decode(), found.payload.decode(), found.pid)
            if time.monotonic() >= deadline or self.in_transaction:
                return None
