"""RustDB in a Python process, or as a throw-away server.

    with rustdb.connect("dir") as connection:    # DB-API 2
        connection.execute("select %s + 1", [1]).fetchone()

    with rustdb.start() as server:               # for any PostgreSQL driver
        psycopg.connect(server.url)
"""
from .connection import Connection, Notification
from .cursor import Column, Cursor
from .engine import Engine, connect
from .errors import (DatabaseError, DataError, Error, IntegrityError, InterfaceError, InternalError, NotSupportedError,
                     OperationalError, ProgrammingError, Warning)
from .server import Database, Server, start
from .values import (BINARY, DATETIME, NUMBER, ROWID, STRING, Binary, Date, DateFromTicks, Time, TimeFromTicks,
                     Timestamp, TimestampFromTicks)

__version__ = "0.6.0"
apilevel = "2.0"
threadsafety = 2  # Threads may share a connection, but not a cursor.
paramstyle = "pyformat"

__all__ = [
    "BINARY", "Binary", "Column", "Connection", "Cursor", "DATETIME", "DataError", "Database", "DatabaseError", "Date",
    "DateFromTicks", "Engine", "Error", "IntegrityError", "InterfaceError", "InternalError", "NUMBER",
    "NotSupportedError", "Notification", "OperationalError", "ProgrammingError", "ROWID", "STRING", "Server", "Time",
    "TimeFromTicks", "Timestamp", "TimestampFromTicks", "Warning", "apilevel", "connect", "paramstyle", "start",
    "threadsafety",
]
