"""Engines. The library opens a directory only once, so all connections of a process to it share one handle."""
import collections
import dataclasses
import functools
import os
import threading
import weakref
from collections.abc import Mapping
from typing import Any, Self

from . import native
from .connection import Connection
from .errors import InterfaceError, ProgrammingError

NOTICES_MAX = 100

Directory = str | os.PathLike[str] | None
Settings = Mapping[str, object]


@dataclasses.dataclass
class Opened:
    handle: Any  # The engine closes when this is dropped.
    path: str | None  # None: temporary
    settings: dict[str, str]
    users: int = 0  # engines and connections
    pid: int = dataclasses.field(default_factory=os.getpid)


lock = threading.RLock()  # guards `by_path` and `users`; a finalizer may run while it is held
by_path: dict[str, Opened] = {}


def forget_parent() -> None:
    global lock
    lock = threading.RLock()
    by_path.clear()


os.register_at_fork(after_in_child=forget_parent)


def setting_texts(settings: Settings | None) -> dict[str, str]:
    return {name: ("on" if value else "off") if isinstance(value, bool) else str(value)
            for name, value in (settings or {}).items()}


def open_handle(path: str | None, settings: dict[str, str], must_exist: bool) -> Any:
    words = tuple(word for pair in settings.items() for word in pair)
    return native.core().open(os.fsencode(path or ""), words, must_exist)


def acquire(directory: Directory, settings: dict[str, str], must_exist: bool) -> Opened:
    if directory is not None and os.fspath(directory) in ("", ":memory:"):
        raise ProgrammingError("name a directory, or None for a temporary database")
    path = None if directory is None else os.path.realpath(directory)
    with lock:
        opened = by_path.get(path or "") or Opened(open_handle(path, settings, must_exist), path, settings)
        if not settings.items() <= opened.settings.items():
            raise ProgrammingError(f"{path} is open already, with other settings")
        opened.users += 1
        if path is not None:
            by_path[path] = opened
    return opened


def release(opened: Opened) -> None:
    with lock:
        opened.users -= 1
        if opened.users == 0 and opened.pid == os.getpid():
            by_path.pop(opened.path or "", None)
            opened.handle = None


class Engine:
    """A data directory that is open in this process, or a temporary database. It ends with its last connection."""

    def __init__(self, directory: Directory = None, *, settings: Settings | None = None,
                 must_exist: bool = False) -> None:
        self._opened = acquire(directory, setting_texts(settings), must_exist)
        self._close = weakref.finalize(self, release, self._opened)

    def connect(self, *, user: str = "postgres", database: str = "postgres", autocommit: bool = False) -> Connection:
        notices: collections.deque[str] = collections.deque(maxlen=NOTICES_MAX)
        with lock:
            if not self._close.alive:
                raise InterfaceError("the engine is closed")
            self._opened.users += 1
        try:
            session = native.core().connect(self._opened.handle, user, database, notices)
        except BaseException:
            release(self._opened)
            raise
        return Connection(session, notices, functools.partial(release, self._opened), autocommit)

    def close(self) -> None:
        self._close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def connect(directory: Directory = None, *, user: str = "postgres", database: str = "postgres",
            autocommit: bool = False, settings: Settings | None = None, must_exist: bool = False) -> Connection:
    """Opens a data directory, which is made if it is missing. Without one the database is new and temporary."""
    with Engine(directory, settings=settings, must_exist=must_exist) as engine:
        return engine.connect(user=user, database=database, autocommit=autocommit)
