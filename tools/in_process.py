"""The library out of Python, as far as the test tools need it: the same interface as pgwire.Connection, in this process.

    engine = in_process.Engine("build/librustdb.so", "data")
    engine.connect(database="postgres").query("SELECT 1")[0].rows  # [[b"1"]]
"""
import ctypes
from ctypes import CFUNCTYPE, POINTER, Structure, c_char, c_char_p, c_int, c_int32, c_size_t, c_void_p

from pgwire import PgError, Result

ERROR, OK, ROW, DONE, COPY_IN, COPY_OUT = range(-1, 5)


class Error(Structure):
    """rdb_error."""
    _fields_ = [("sqlstate", c_char * 8), ("position", c_int32), ("message", c_char * 2048), ("detail", c_char * 2048),
                ("hint", c_char * 1024), *((name, c_char * 64) for name in ("schema", "table", "column", "constraint"))]

    def exception(self):
        return PgError({"S": "ERROR", "C": self.sqlstate.decode(), "M": self.message.decode("utf-8", "replace"),
                        "D": self.detail.decode("utf-8", "replace")})


class Options(Structure):
    """rdb_options."""
    _fields_ = [("must_exist", c_int), ("settings", POINTER(c_char_p)), ("log", c_void_p), ("log_arg", c_void_p),
                ("reserved", c_void_p * 8)]


EACH = CFUNCTYPE(c_int, c_void_p, c_void_p)
FUNCTIONS = {
    "rdb_open": (c_void_p, c_char_p, POINTER(Options), POINTER(Error)),
    "rdb_close": (None, c_void_p),
    "rdb_connect": (c_void_p, c_void_p, c_char_p, c_char_p, POINTER(Error)),
    "rdb_disconnect": (None, c_void_p),
    "rdb_last_error": (POINTER(Error), c_void_p),
    "rdb_exec_each": (c_int, c_void_p, c_char_p, c_size_t, EACH, c_void_p),
    "rdb_step": (c_int, c_void_p),
    "rdb_tag": (c_char_p, c_void_p),
    "rdb_copy_end": (c_int, c_void_p, c_char_p),
    "rdb_copy_read": (c_int, c_void_p, POINTER(c_char_p), POINTER(c_size_t)),
    "rdb_column_count": (c_int, c_void_p),
    "rdb_column_name": (c_char_p, c_void_p, c_int),
    "rdb_column_type": (c_int32, c_void_p, c_int),
    "rdb_text": (c_char_p, c_void_p, c_int, POINTER(c_size_t)),
}


class Engine:
    def __init__(self, library, directory, **settings):
        self.lib = ctypes.CDLL(library)
        for name, (result, *arguments) in FUNCTIONS.items():
            function = getattr(self.lib, name)
            function.restype, function.argtypes = result, arguments
        error = Error()
        words = [word.encode() for pair in settings.items() for word in pair]
        options = Options(settings=(c_char_p * (len(words) + 1))(*words, None))
        self.handle = self.lib.rdb_open(directory.encode(), options, error)
        if not self.handle:
            raise error.exception()

    def connect(self, user="postgres", database="postgres"):
        return Connection(self, user, database)

    def close(self):
        self.lib.rdb_close(self.handle)


class Connection:
    def __init__(self, engine, user, database):
        error = Error()
        self.lib = engine.lib
        self.handle = self.lib.rdb_connect(engine.handle, user.encode(), database.encode(), error)
        if not self.handle:
            raise error.exception()
        self.pid = int(self.query("SELECT pg_backend_pid()")[0].rows[0][0])

    def query(self, sql):
        """Runs a text; returns the Results of its statements."""
        results = []
        text = sql if isinstance(sql, bytes) else sql.encode()
        each = EACH(lambda _, stmt: self._statement(stmt, results))
        if self.lib.rdb_exec_each(self.handle, text, len(text), each, None) != OK:
            raise self.lib.rdb_last_error(self.handle).contents.exception()
        return results

    def _statement(self, stmt, results):
        lib, result = self.lib, Result()
        result.columns = [(lib.rdb_column_name(stmt, i).decode(), lib.rdb_column_type(stmt, i))
                          for i in range(lib.rdb_column_count(stmt))]
        columns = range(len(result.columns))
        while (answer := lib.rdb_step(stmt)) != DONE:
            if answer == ROW:
                result.rows.append([lib.rdb_text(stmt, i, None) for i in columns])
            elif answer == COPY_IN:
                answer = lib.rdb_copy_end(stmt, b"COPY is not used here")
            elif answer == COPY_OUT:
                while (answer := lib.rdb_copy_read(stmt, c_char_p(), c_size_t())) == ROW:
                    pass
            if answer == ERROR:
                return ERROR
        result.tag = lib.rdb_tag(stmt).decode()
        results.append(result)
        return OK

    def close(self):
        self.lib.rdb_disconnect(self.handle)
