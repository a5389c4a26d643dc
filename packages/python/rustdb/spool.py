"""Unread rows that outlive their connection."""
import collections
import contextlib
import hashlib
import os
import pickle
import secrets
import tempfile
import weakref
from typing import Any

Rows = list[tuple[Any, ...]]


class Spool:
    """A queue of batches in a temporary file without a name.

    The rows may come from an encrypted database, so the file is encrypted with a key that stays in memory.
    """

    def __init__(self) -> None:
        self._key = secrets.token_bytes(32)
        self._batches: collections.deque[Rows | range] = collections.deque()  # a range is a part of the file
        self._descriptor: int | None = None
        self._end = 0

    def _file(self) -> int:
        if self._descriptor is None:
            with tempfile.TemporaryFile() as file:
                self._descriptor = os.dup(file.fileno())
            weakref.finalize(self, os.close, self._descriptor)
        return self._descriptor

    def _crypt(self, data: bytes, offset: int) -> bytes:
        stream = hashlib.shake_128(self._key + offset.to_bytes(8)).digest(len(data))
        return (int.from_bytes(data) ^ int.from_bytes(stream)).to_bytes(len(data))

    def put(self, rows: Rows) -> None:
        """They stay in memory if the disk is full, or if a JSON deserializer's objects cannot be pickled."""
        self._batches.append(rows)
        with contextlib.suppress(OSError, pickle.PicklingError, TypeError, AttributeError, RecursionError):
            data = pickle.dumps(rows)
            part = range(self._end, self._end + len(data))
            self._end = part.stop
            if os.pwrite(self._file(), self._crypt(data, part.start), part.start) == len(part):
                self._batches[-1] = part

    def take(self) -> Rows:
        """Gives no rows after the last batch."""
        if not self._batches:
            return []
        part = self._batches[0]
        rows: Rows = part if isinstance(part, list) else pickle.loads(
            self._crypt(os.pread(self._file(), len(part), part.start), part.start))
        self._batches.popleft()
        return rows
