"""Short ways for a test to ask a connection for rows, one value or an error, and to wait for a condition."""
import concurrent.futures
import pathlib
import sys
import time
from typing import Callable

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tools"))
from pgwire import Connection, PgError, Result  # noqa: E402


def rows(c: Connection, query: str) -> list[str]:
    """The rows of the last statement, with | between values; NULL is empty."""
    return ["|".join((value or b"").decode() for value in row) for row in c.query(query)[-1].rows]


def one(c: Connection, query: str) -> str:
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


def wait_until(condition: Callable[[], bool], what: str) -> None:
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline, f"timed out: {what}"
        time.sleep(0.01)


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
