"""The dialect for SQLAlchemy 1.4 and 2: PostgreSQL's, on the library in this process.

    rustdb:///relative/dir    rustdb:////absolute/dir    rustdb://    (temporary, for the life of the SQLAlchemy engine)
    rustdb://USER@/dir?database=NAME&SETTING=VALUE
"""
# mypy: allow-subclassing-any, disable-error-code="import, no-any-return, override, no-untyped-call, type-arg"
import decimal
import importlib
import sys
import threading
from collections.abc import Callable
from types import ModuleType
from typing import Any

import sqlalchemy
from sqlalchemy import exc, pool, types
from sqlalchemy.dialects import postgresql
from sqlalchemy.dialects.postgresql import base

import rustdb

IS_VERSION_1 = sqlalchemy.__version__.startswith("1.")
Processor = Callable[[Any], Any] | None
NULL_TYPES = {types.Date: ("date", "date"), types.DateTime: ("timestamp", "timestamptz"),
              types.Time: ("time", "timetz")}


class Number:
    """The driver takes both floats and decimals. It gives the column's type, and the model may want the other."""

    asdecimal: Any
    _effective_decimal_return_scale: Any

    def bind_processor(self, dialect: Any) -> Processor:
        return None

    def result_processor(self, dialect: Any, coltype: Any) -> Processor:
        if not self.asdecimal:
            return lambda value: None if value is None else float(value)
        scale = self._effective_decimal_return_scale
        return lambda value: decimal.Decimal(f"{value:.{scale}f}") if isinstance(value, float) else value


class Numeric(Number, types.Numeric):
    pass


class Float(Number, types.Float):
    pass


class Parsed:
    """The driver has parsed the JSON already."""

    def result_processor(self, dialect: Any, coltype: Any) -> Processor:
        return None


class Json(Parsed, postgresql.JSON):
    pass


class Jsonb(Parsed, postgresql.JSONB):
    pass


class NumbersWithSpaces:
    """int2vector and oidvector, which reflection reads."""

    def result_processor(self, dialect: Any, coltype: Any) -> Processor:
        return lambda value: None if value is None else list(map(int, value.split()))


def types_of_version_2() -> dict[Any, Any]:
    """A string has no type of its own as a parameter, and functions such as concat() need one."""
    catalog = importlib.import_module("sqlalchemy.dialects.postgresql.pg_catalog")
    vectors = [getattr(catalog, name) for name in ("INT2VECTOR", "OIDVECTOR") if hasattr(catalog, name)]
    citext = [postgresql.CITEXT] if hasattr(postgresql, "CITEXT") else []  # As a string it would be cast to varchar.
    return ({kind: type(kind.__name__, (kind,), {"render_bind_cast": True}) for kind in (types.String, *citext)} |
            {kind: type(kind.__name__, (NumbersWithSpaces, kind), {}) for kind in vectors})


class UuidOfVersion1(postgresql.UUID):
    def result_processor(self, dialect: Any, coltype: Any) -> Processor:
        return None if self.as_uuid else lambda value: None if value is None else str(value)


class ExecutionContext(base.PGExecutionContext):
    _is_server_side: bool

    def pre_exec(self) -> None:
        """A None for a date or time needs a type in places such as IS NULL. A cast could change the other values."""
        compiled: Any = self.compiled
        rows = [row for row in self.parameters if isinstance(row, dict)]
        for bind, name in getattr(compiled, "bind_names", {}).items():
            key = compiled.escaped_bind_names.get(name, name)
            unset = [] if bind._is_crud else [row for row in rows if row.get(key, "") is None]
            for row in unset:
                kind = bind.type.dialect_impl(self.dialect)
                if names := NULL_TYPES.get(kind._type_affinity):
                    row[key] = rustdb.values.Null(names[bool(getattr(kind, "timezone", False))])

    def create_server_side_cursor(self) -> Any:
        """Every cursor streams."""
        return self.create_default_cursor()

    def post_exec(self) -> None:
        """With stream_results, SQLAlchemy would fetch also after a statement without rows."""
        if self._is_server_side and self.cursor.description is None:
            self._is_server_side = False


def run_alone(dbapi_connection: Any, sql: str) -> Any:
    """Begins no transaction, so a later rollback does not undo the statement."""
    connection = getattr(dbapi_connection, "dbapi_connection", dbapi_connection)
    autocommit = connection.autocommit
    connection.autocommit = autocommit or not connection.in_transaction
    try:
        return connection.execute(sql)
    finally:
        connection.autocommit = autocommit


class Dialect(base.PGDialect):
    driver = "rustdb"
    default_paramstyle = "pyformat"
    supports_statement_cache = True
    supports_sane_multi_rowcount = True
    supports_native_decimal = True
    supports_server_side_cursors = True
    execution_ctx_cls = ExecutionContext
    supports_unicode_statements = True
    supports_unicode_binds = True
    supports_native_json_deserialization = True
    returns_native_bytes = True
    colspecs = {**base.PGDialect.colspecs, types.Numeric: Numeric, types.Float: Float, types.JSON: Json,
                postgresql.JSONB: Jsonb,
                **({postgresql.UUID: UuidOfVersion1} if IS_VERSION_1 else types_of_version_2())}
    if not IS_VERSION_1:
        bind_typing = sqlalchemy.engine.interfaces.BindTyping.RENDER_CASTS

    def __init__(self, **options: Any) -> None:
        super().__init__(**options)
        self._temporary: rustdb.Engine | None = None
        self._temporary_lock = threading.Lock()

    @classmethod
    def import_dbapi(cls) -> ModuleType:
        return rustdb

    if IS_VERSION_1:
        dbapi = import_dbapi

    @classmethod
    def get_pool_class(cls, url: Any) -> type:
        return pool.QueuePool

    def create_connect_args(self, url: Any) -> tuple[list[Any], dict[str, Any]]:
        if url.host or url.port or url.password:
            raise exc.ArgumentError("rustdb:///DIR opens a directory; for a server, use postgresql://")
        settings = dict(url.query)
        names = {"user": url.username or "postgres", "database": settings.pop("database", "postgres")}
        return [url.database or None], {**names, "settings": settings}

    def _open(self, directory: str | None, settings: dict[str, Any], **options: Any) -> rustdb.Connection:
        if directory is not None:
            return rustdb.connect(directory, settings=settings, **options)
        with self._temporary_lock:
            self._temporary = self._temporary or rustdb.Engine(settings=settings)
        return self._temporary.connect(**options)

    def connect(self, directory: str | None, settings: dict[str, Any], **options: Any) -> rustdb.Connection:
        connection = self._open(directory, settings, **options)
        if self._json_deserializer is not None:
            connection._session.loaders().update(rustdb.values.loaders(self._json_deserializer))
        return connection

    def detect_autocommit_setting(self, dbapi_connection: Any) -> bool:
        return bool(dbapi_connection.autocommit)

    def is_disconnect(self, e: Exception, connection: Any, cursor: Any) -> bool:
        """After XX000 the library refuses every further call on that connection."""
        return getattr(connection, "closed", False) or getattr(e, "sqlstate", "") in ("08003", "57P01", "XX000")

    def do_commit(self, dbapi_connection: Any) -> None:
        """pandas commits while the error that has failed the transaction is on its way. Ours would hide that one."""
        is_unwinding = sys.exception() is not None
        try:
            dbapi_connection.commit()
        except rustdb.OperationalError as error:
            if error.sqlstate or not is_unwinding:
                raise

    def do_ping(self, dbapi_connection: Any) -> bool:
        dbapi_connection.execute("")
        dbapi_connection.rollback()
        return True

    def get_readonly(self, connection: Any) -> bool:
        return bool(run_alone(connection, "SHOW default_transaction_read_only").fetchone() == ("on",))

    def set_readonly(self, connection: Any, value: bool) -> None:
        """SQLAlchemy resets a connection with False, which must not override the default of its role."""
        connection.rollback()
        run_alone(connection, f"SET default_transaction_read_only = {'on' if value else 'DEFAULT'}")

    def get_deferrable(self, connection: Any) -> bool:
        return bool(run_alone(connection, "SHOW default_transaction_deferrable").fetchone() == ("on",))

    def set_deferrable(self, connection: Any, value: bool) -> None:
        connection.rollback()
        run_alone(connection, f"SET default_transaction_deferrable = {'on' if value else 'DEFAULT'}")

    def get_isolation_level_values(self, dbapi_connection: Any) -> tuple[str, ...]:
        return "AUTOCOMMIT", "READ COMMITTED", "READ UNCOMMITTED", "REPEATABLE READ", "SERIALIZABLE"

    def set_isolation_level(self, dbapi_connection: Any, level: str) -> None:
        connection = getattr(dbapi_connection, "dbapi_connection", dbapi_connection)
        level = level.replace("_", " ")
        if level not in self.get_isolation_level_values(connection):
            raise exc.ArgumentError(f"{level!r} is no isolation level")
        connection.rollback()
        connection.autocommit = True
        if level != "AUTOCOMMIT":
            connection.execute(f"SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL {level}")
            connection.autocommit = False
