"""rustdb.h for ctypes. Calls release the GIL. The library is loaded at its first use: a server needs none."""
import ctypes
import functools
import pathlib
from ctypes import (CFUNCTYPE, POINTER, Structure, c_char, c_char_p, c_int, c_int16, c_int32, c_int64, c_size_t,
                    c_ssize_t, c_uint8, c_uint16, c_uint32, c_uint64, c_void_p)
from typing import Any

from . import errors

FOLDER = pathlib.Path(__file__).resolve().parent / "native"
PROGRAM = FOLDER / "bin/rustdb"
ERROR, OK, ROW, DONE, COPY_IN, COPY_OUT = range(-1, 5)


class Report(Structure):
    """rdb_error: an error or a notice."""

    _fields_ = [("sqlstate", c_char * 8), ("position", c_int32), ("message", c_char * 2048), ("detail", c_char * 2048),
                ("hint", c_char * 1024), ("schema_name", c_char * 64), ("table_name", c_char * 64),
                ("column_name", c_char * 64), ("constraint_name", c_char * 64)]

    def exception(self) -> errors.DatabaseError:
        texts = {field[0]: getattr(self, field[0]).decode(errors="replace")
                 for field in self._fields_ if field[0] != "position"}
        return errors.from_fields(position=self.position, **texts)


class Options(Structure):
    _fields_ = [("must_exist", c_int), ("settings", POINTER(c_char_p)), ("log", c_void_p), ("log_arg", c_void_p),
                ("reserved", c_void_p * 8)]


class Vector(Structure):
    _fields_ = [("values", c_void_p), ("nulls", POINTER(c_uint64)), ("type", c_uint32), ("format", c_int),
                ("scale", c_int16), ("constant", c_uint8)]


class Chunk(Structure):
    _fields_ = [("row_count", c_uint32), ("column_count", c_uint32), ("rows", POINTER(c_uint16)),
                ("columns", POINTER(Vector))]


class Notification(Structure):
    _fields_ = [("pid", c_int32), ("channel", c_char * 64), ("payload", c_char * 8000)]


OnNotice = CFUNCTYPE(None, c_void_p, c_char_p, POINTER(Report))
OnStatement = CFUNCTYPE(c_int, c_void_p, c_void_p)
OnBytes = CFUNCTYPE(c_int, c_void_p, c_void_p, c_size_t)

# The result, then the parameters.
PROTOTYPES: dict[str, tuple[Any, ...]] = {
    "open": (c_void_p, c_char_p, POINTER(Options), POINTER(Report)),
    "close": (None, c_void_p),
    "connect": (c_void_p, c_void_p, c_char_p, c_char_p, POINTER(Report)),
    "disconnect": (None, c_void_p),
    "last_error": (POINTER(Report), c_void_p),
    "transaction_state": (c_char, c_void_p),
    "interrupt": (None, c_void_p),
    "on_notice": (None, c_void_p, OnNotice, c_void_p),
    "exec": (c_int, c_void_p, c_char_p),
    "exec_each": (c_int, c_void_p, c_char_p, c_size_t, OnStatement, c_void_p),
    "prepare": (c_void_p, c_void_p, c_char_p),
    "free": (None, c_void_p),
    "bind_null": (c_int, c_void_p, c_int),
    "bind_text": (c_int, c_void_p, c_int, c_char_p, c_ssize_t),
    "bind_binary": (c_int, c_void_p, c_int, c_char_p, c_size_t),
    "step": (c_int, c_void_p),
    "reset": (None, c_void_p),
    "tag": (c_char_p, c_void_p),
    "row_count": (c_int64, c_void_p),
    "column_count": (c_int, c_void_p),
    "column_name": (c_char_p, c_void_p, c_int),
    "column_type": (c_uint32, c_void_p, c_int),
    "next_chunk": (c_int, c_void_p, POINTER(Chunk)),
    "chunk_text": (c_char_p, c_void_p, c_int, c_uint32, c_void_p),
    "write_arrow": (c_int, c_void_p, OnBytes, c_void_p),
    "next_notification": (c_int, c_void_p, c_int, POINTER(Notification)),
    "copy_write": (c_int, c_void_p, c_char_p, c_size_t),
    "copy_end": (c_int, c_void_p, c_char_p),
    "copy_read": (c_int, c_void_p, POINTER(c_void_p), POINTER(c_size_t)),
}


@functools.cache
def library() -> ctypes.CDLL:
    loaded = ctypes.CDLL(str(FOLDER / "lib/librustdb.so.0"))
    for name, (result, *parameters) in PROTOTYPES.items():
        function = getattr(loaded, f"rdb_{name}")
        function.restype, function.argtypes = result, parameters
    return loaded


def c_string(text: str) -> bytes:
    """C would read only up to a NUL, and so run another statement than the one that was given."""
    if "\0" in text:
        raise errors.ProgrammingError("SQL, names and settings cannot contain the character NUL")
    return text.encode()
