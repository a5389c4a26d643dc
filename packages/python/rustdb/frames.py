"""Frames of pyarrow, pandas and polars. They pass through Arrow's C stream interface in both directions."""
import contextlib
import importlib
import itertools
import re
import warnings
from collections.abc import Iterator
from typing import Any, NamedTuple

from . import errors, native, values
from .statement import Parameters, quoted

NUMERICS, INTERVALS = (1700, 1231), (1186, 1187)


def has_c_stream(kind: type) -> bool:
    """pyarrow has the interface from release 14 on, and polars from 1.3."""
    return hasattr(kind, "__arrow_c_stream__")


# ---- out ----


def distinct(names: tuple[str, ...]) -> Iterator[str]:
    """The second `max` becomes `max_1`."""
    taken, seen = set(names), set()
    for name in names:
        if name in seen:
            name = next(new for n in itertools.count(1) if (new := f"{name}_{n}") not in taken)
            taken.add(name)
        seen.add(name)
        yield name


def read(session: Any, sql: str, parameters: Parameters | None, library: str) -> Any:
    """Gives an Arrow stream with the names and types that the library can work with."""
    frame, columns = session.frame(sql, parameters)
    if not session.has_native_frames():
        return frame
    is_polars = library == "polars"  # It has neither intervals nor decimals of 256 bits.
    for number, (name, oid) in enumerate(zip(distinct(columns[::2]), columns[1::2])):
        if oid in NUMERICS and not frame.to_numbers(number, 38 if is_polars else 76):
            warnings.warn(f'column "{name}" is rounded to float64, since no decimal type holds all its values',
                          errors.Warning, 3)
        if library != "pyarrow":
            frame.rename(number, name)
            if oid in INTERVALS and not frame.to_durations(number, is_polars):
                warnings.warn(f'column "{name}" has months, which count as 30 days', errors.Warning, 3)
    return frame


# ---- in ----

# By the beginning of Arrow's format string.
SQL_TYPES = {"n": "text", "b": "boolean", "c": "smallint", "C": "smallint", "s": "smallint", "S": "integer",
             "i": "integer", "I": "bigint", "l": "bigint", "L": "numeric(20)", "f": "real", "g": "double precision",
             "u": "text", "U": "text", "vu": "text", "z": "bytea", "Z": "bytea", "vz": "bytea", "w:": "bytea",
             "td": "date", "tt": "time", "tD": "interval", "ti": "interval"}
EXTENSION_TYPES = {"arrow.uuid": "uuid", "arrow.json": "jsonb"}
# By the OID of a type that can round: the one that holds such a value whole, then the types that need no check.
UNROUNDED = {700: ("numeric", "smallint"), 701: ("numeric", "smallint", "integer", "real"), 1700: ("numeric",),
             1082: ("timestamp without time zone",), 1083: ("time without time zone",), 1186: ("interval",),
             1114: ("timestamp without time zone",), 1184: ("timestamp with time zone",), 790: ("numeric", "text")}
DECLARED_TYPES = ("SELECT attname, pg_catalog.format_type(atttypid, atttypmod) FROM pg_catalog.pg_attribute"
                  " WHERE attrelid = pg_catalog.to_regclass(%s)")


class Field(NamedTuple):
    name: str
    format: str
    extension: str
    children: list[Any]


def sql_type(field: Field, column: str) -> str:
    start, (_, _, arguments) = field.format[:2], field.format.partition(":")
    if field.extension:
        found = EXTENSION_TYPES.get(field.extension)
    elif start in ("+l", "+L", "+w"):
        found = sql_type(Field(*field.children[0]), column) + "[]"
    elif start == "d:":
        found = "numeric({},{})".format(*map(int, arguments.split(",")))
    elif start == "ts":
        found = "timestamptz" if arguments else "timestamp"
    else:
        found = SQL_TYPES.get(start)
    if found is None:
        kind = field.extension or {"+s": "struct", "+m": "map", "e": "float16"}.get(start, field.format)
        raise errors.NotSupportedError(f'column "{column}" has the type {kind}, which cannot be loaded')
    return found


def stream_of(frame: Any) -> Any:
    if values.is_of(frame, "pandas", "DataFrame"):  # Its own stream would add an index without a name as a column.
        levels = [name for name in frame.index.names if name is not None and name not in frame.columns]
        frame = importlib.import_module("pyarrow").Table.from_pandas(frame.reset_index(levels) if levels else frame,
                                                                     preserve_index=False)
    elif values.is_of(frame, "polars", "DataFrame") and importlib.import_module("polars").Object in frame.dtypes:
        raise errors.NotSupportedError("a column of Python objects cannot be loaded")  # Arrow would get addresses.
    if not hasattr(frame, "__arrow_c_stream__"):
        raise errors.ProgrammingError(f"a {type(frame).__name__} is no frame: it lacks __arrow_c_stream__")
    return frame.__arrow_c_stream__()


def cell(number: int, type_name: str, target: int, declared: str | None) -> str:
    """A parameter has the type of its column, and reads the value's text. But that of a list is an array's."""
    whole, *exact = UNROUNDED.get(target, (None,))
    if whole and declared not in (None, whole, type_name) and type_name not in exact:
        value, shown = f"${number}::{whole}", "::text::numeric" if target in (700, 701) else f"::{whole}"
        # SQL has no expression that raises, so a cast fails in its place. refusing_to_round explains it.
        failure = f"('rounded {number}: ' || {value})::boolean::text::{whole}"
        return f"CASE WHEN {value}::{declared}{shown} <> {value} THEN {failure} ELSE {value} END"
    if target in values.JSON_TYPES and type_name not in ("text", "jsonb"):
        return f"pg_catalog.to_jsonb(${number}::{type_name})"
    return f"${number}::real[]" if target in values.VECTOR_TYPES and type_name.endswith("[]") else f"${number}"


@contextlib.contextmanager
def refusing_to_round(names: list[str]) -> Iterator[None]:
    try:
        yield
    except errors.DataError as error:
        if not error.hint and (found := re.search(r'"rounded (\d+): (.*)"', error.message)):
            raise errors.from_fields("22000", f"column {names[int(found[1]) - 1]} would round the value {found[2]}",
                                     hint="Round or cast the frame's column first.") from None
        raise


@contextlib.contextmanager
def transaction(session: Any) -> Iterator[None]:
    """For several statements of a connection with autocommit."""
    try:
        session.execute("BEGIN", None)
        yield
        session.end(True)
    finally:
        if not session.is_closed():
            session.end(False)


def load(session: Any, table: str, frame: Any, schema: str | None) -> int:
    stream = stream_of(frame)
    root = Field(*native.core().stream_schema(stream))
    if root.format != "+s" or not root.children:
        raise errors.ProgrammingError("a frame must have columns")
    fields = [Field(*child) for child in root.children]
    names, types = [quoted(field.name) for field in fields], [sql_type(field, field.name) for field in fields]
    target = quoted(table) if schema is None else f"{quoted(schema)}.{quoted(table)}"
    declared = {quoted(name): type_name for name, type_name in session.execute(DECLARED_TYPES, [target])}

    def insert(targets: Any) -> str:
        cells = map(cell, itertools.count(1), types, targets or itertools.repeat(0), map(declared.get, names))
        return f"INSERT INTO {target} ({', '.join(names)}) VALUES ({', '.join(cells)})"

    with transaction(session) if not declared and session.state() == "I" else contextlib.nullcontext():
        if not declared:
            session.execute(f"CREATE TABLE {target} ({', '.join(map(' '.join, zip(names, types)))})", None)
        with refusing_to_round(names):
            return int(session.load(lambda: insert(session.parameter_types(insert(None))), stream))
