"""The exceptions of DB-API 2. The class of an SQLSTATE chooses among them, as in psycopg."""
import builtins
from typing import NamedTuple


class Warning(builtins.Warning):
    """Issued through `warnings` when a value has to be changed, and for the notices of `df` and `pl`."""


class Diagnostic(NamedTuple):
    """The attributes of an error under psycopg's names, and None where it has none."""

    sqlstate: str | None
    message_primary: str | None
    message_detail: str | None
    message_hint: str | None
    statement_position: str | None
    schema_name: str | None
    table_name: str | None
    column_name: str | None
    constraint_name: str | None


class Error(Exception):
    """The attributes are those of PostgreSQL's errors, and empty where the error has none."""

    sqlstate = ""
    message = ""
    detail = ""
    hint = ""
    position = 0
    schema_name = ""
    table_name = ""
    column_name = ""
    constraint_name = ""

    @property
    def pgcode(self) -> str:
        """psycopg2's name for the SQLSTATE, which libraries look for."""
        return self.sqlstate

    @property
    def diag(self) -> Diagnostic:
        texts = (self.sqlstate, self.message, self.detail, self.hint, str(self.position or ""), self.schema_name,
                 self.table_name, self.column_name, self.constraint_name)
        return Diagnostic(*(text or None for text in texts))


class InterfaceError(Error):
    """A connection or a cursor was used after it was closed."""


class DatabaseError(Error):
    pass


class DataError(DatabaseError):
    pass


class OperationalError(DatabaseError):
    pass


class IntegrityError(DatabaseError):
    pass


class InternalError(DatabaseError):
    pass


class ProgrammingError(DatabaseError):
    pass


class NotSupportedError(DatabaseError):
    pass


BY_CLASS: dict[str, type[DatabaseError]] = {
    "0A": NotSupportedError,
    "22": DataError,
    "23": IntegrityError,
    **dict.fromkeys(("08", "27", "28", "2F", "38", "39", "3B", "40", "53", "54", "55", "57", "58", "F0"),
                    OperationalError),
    **dict.fromkeys(("20", "21", "26", "34", "3D", "3F", "42", "44", "P0"), ProgrammingError),
    **dict.fromkeys(("24", "25", "2B", "2D", "XX"), InternalError),
}


def from_fields(sqlstate: str, message: str, detail: str = "", hint: str = "", **more: object) -> DatabaseError:
    text = message + (f"\nDETAIL:  {detail}" if detail else "") + (f"\nHINT:  {hint}" if hint else "")
    error = BY_CLASS.get(sqlstate[:2], DatabaseError)(text)
    vars(error).update(more, sqlstate=sqlstate, message=message, detail=detail, hint=hint)
    return error


def from_report(position: int, *texts: bytes) -> DatabaseError:
    """For the core: an rdb_error."""
    names = "sqlstate", "message", "detail", "hint", "schema_name", "table_name", "column_name", "constraint_name"
    return from_fields(position=position, **{name: text.decode(errors="replace") for name, text in zip(names, texts)})
