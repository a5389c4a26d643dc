"""Short ways for a test to ask a connection for rows, one value or an error, and to wait for a condition."""
import concurrent.futures
import time
from typing import Any, Callable

from pgwire import Connection, PgError, Result

PATIENCE_SECONDS = 240  # only a test that fails waits so long, so it can allow for a busy machine


def rows(c: Connection, query: str) -> list[str]:
    """The rows of the last statement, with | between values; NULL is empty."""
    return ["|".join((cell or b"").decode() for cell in row) for row in c.query(query)[-1].rows]


def cells(c: Connection, query: str) -> list[list[str | None]]:
    """The rows of the last statement as lists of texts; NULL is None."""
    return [[None if cell is None else cell.decode() for cell in row] for row in c.query(query)[-1].rows]


def tuples(c: Connection, query: str) -> list[tuple[str | None, ...]]:
    """The same as tuples, which can go into sets."""
    return [tuple(row) for row in cells(c, query)]


def raw_value(c: Connection, query: str) -> Any:
    """The first value of the last statement's first row, as bytes; NULL is None."""
    return c.query(query)[-1].rows[0][0]


def value(c: Connection, query: str) -> Any:
    """The same as a text."""
    cell = raw_value(c, query)
    return None if cell is None else cell.decode()


def one(c: Connection, query: str) -> str:
    """The only row of the last statement, as `rows` writes it."""
    [row] = rows(c, query)
    return row


def expect(c: Connection, query: str, *wanted: str) -> None:
    got = rows(c, query)
    assert got == list(wanted), (query, got)


def fails(c: Connection, query: str, sqlstate: str, words: str = "") -> None:
    try:
        got = rows(c, query)
    except PgError as e:
        assert e.sqlstate == sqlstate and words in e.fields["M"], (query, e.fields)
        return
    raise AssertionError(f"no error: {query}: {got}")


class WaitError(AssertionError):
    """A condition has not come true in time."""


def wait_until(condition: Callable[[], Any], what: str = "the condition", seconds: float = PATIENCE_SECONDS,
               ignoring: tuple[type[Exception], ...] = ()) -> Any:
    """Calls `condition` until it returns a true value, and returns that. The exceptions in `ignoring` count as false.

    Raises WaitError if a call that began after `seconds` is still false."""
    deadline, last_error = time.monotonic() + seconds, None
    pause = 0.004
    while True:
        is_last = time.monotonic() >= deadline
        try:
            if result := condition():
                return result
        except ignoring as error:
            last_error = error
        if is_last:
            cause = f"; last error: {last_error!r}" if last_error else ""
            raise WaitError(f"waited {seconds} s for {what}{cause}")
        time.sleep(pause)
        pause = min(2 * pause, 0.02)


def wait_for_value(read: Callable[[], Any], expected: Any) -> None:
    """Waits until `read` returns the expected value. A failure shows the last other one."""
    found = None

    def is_expected() -> bool:
        nonlocal found
        found = read()
        return bool(found == expected)
    try:
        wait_until(is_expected, repr(expected))
    except WaitError as error:
        raise WaitError(f"{error}; last value: {found!r}") from None


def wait_for_session(observer: Connection, condition: str) -> None:
    """Waits until the row of another session in pg_stat_activity meets the condition."""
    query = f"select from pg_stat_activity where pid <> pg_backend_pid() and ({condition})"
    wait_until(lambda: rows(observer, query), condition)


def start_blocked(pool: concurrent.futures.Executor, waiter: Connection, query: str,
                  holder: Connection) -> "concurrent.futures.Future[list[Result]]":
    """Returns when the query waits for a lock of the holder."""
    running = pool.submit(waiter.query, query)
    wait_until(lambda: running.done() or one(holder, f"select pg_blocking_pids({waiter.pid})") != "{}", query)
    assert not running.done(), (query, running.result())
    return running


def sqlstate(action: Callable[..., object], *arguments: object) -> str | None:
    """That of the error which the call raises; None if it raises none."""
    try:
        action(*arguments)
    except PgError as e:
        return e.sqlstate
    return None
