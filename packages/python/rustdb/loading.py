"""Connection.load: a frame of pyarrow, pandas or polars as the rows of one INSERT."""
import contextlib
import datetime
import importlib
import itertools
import re
from collections.abc import Iterator
from typing import Any, NamedTuple

from . import atomic, errors, native, objects, values
from .statement import quoted

# By the beginning of Arrow's format string.
SQL_TYPES = {"n": "text", "b": "boolean", "c": "smallint", "C": "smallint", "s": "smallint", "S": "integer",
             "i": "integer", "I": "bigint", "l": "bigint", "L": "numeric(20)", "f": "real", "g": "double precision",
             "u": "text", "U": "text", "vu": "text", "z": "bytea", "Z": "bytea", "vz": "bytea", "w:": "bytea",
             "td": "date", "tt": "time", "tD": "interval", "ti": "interval"}
PART_ROWS = 4096  # whose structs are Python objects at one time
EXTENSION_TYPES = {"arrow.uuid": "uuid", "arrow.json": "jsonb"}
# By the OID of a type that can round: the one that holds such a value whole, then the types that need no check.
UNROUNDED = {700: ("numeric", "smallint"), 701: ("numeric", "smallint", "integer", "real"), 1700: ("numeric",),
             1082: ("timestamp without time zone",), 1083: ("time without time zone",), 1186: ("interval",),
             1114: ("timestamp without time zone",), 1184: ("timestamp with time zone",), 790: ("numeric", "text")}
DECLARED_TYPES = ("SELECT attname, pg_catalog.format_type(atttypid, atttypmod) FROM pg_catalog.pg_attribute"
                  " WHERE attrelid = pg_catalog.to_regclass(%s)")
PLACE = ("SELECT nspname, relname FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = relnamespace"
         " WHERE c.oid = pg_catalog.to_regclass(%s)")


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
        kind = field.extension or {"+u": "union", "e": "float16"}.get(start, field.format)
        advice = "; astype(str) makes text of it" if kind.startswith("pandas.") else ""
        raise errors.NotSupportedError(f'column "{column}" has the type {kind}, which cannot be loaded{advice}')
    return found


def fields_of(stream: Any) -> list[Field]:
    root = Field(*native.core().stream_schema(stream))
    if root.format != "+s" or not root.children:
        raise errors.ProgrammingError("a frame must have columns; to_frame() makes one of a Series")
    return [Field(*child) for child in root.children]


def is_document(field: Field, declared: str | None) -> bool:
    """Lists in a list may differ in length, which JSON allows and an array does not."""
    if field.extension or field.format in ("+s", "+m"):
        return not field.extension
    return any(is_document(child, None) or (child.children and declared in objects.JSON_NAMES)
               for child in itertools.starmap(Field, field.children))


def with_dictionaries(field: Field, value: Any) -> Any:
    """pyarrow gives a map as a list of pairs."""
    if value is None or not field.children:
        return value
    children = [Field(*child) for child in field.children]
    if field.format == "+m":
        return {key: with_dictionaries(Field(*children[0].children[1]), item) for key, item in value}
    if field.format == "+s":
        return {child.name: with_dictionaries(child, value[child.name]) for child in children}
    return [with_dictionaries(children[0], item) for item in value]


class Source:
    """A frame as an Arrow stream, in which the columns that objects.py is for have become texts."""

    def __init__(self, frame: Any, declared: dict[str, str]) -> None:
        self.declared = declared
        self.types: dict[str, str] = {}  # in SQL, of those columns
        if values.is_of(frame, "pandas", "DataFrame"):
            frame = self.from_pandas(frame)
        elif values.is_of(frame, "polars", "DataFrame") and hasattr(frame, "__arrow_c_stream__"):
            frame = self.from_polars(frame)
        if not hasattr(frame, "__arrow_c_stream__"):
            raise errors.ProgrammingError(f"a {type(frame).__name__} is no frame: it lacks __arrow_c_stream__")
        self.stream = frame.__arrow_c_stream__()
        if documents := self.documents(self.stream):
            self.stream = self.from_arrow(documents).__arrow_c_stream__()

    def __arrow_c_stream__(self, requested_schema: object = None) -> Any:
        return self.stream

    def documents(self, stream: Any) -> dict[str, Field]:
        found = {field.name: field for field in fields_of(stream) if is_document(field, self.declared.get(field.name))}
        self.types |= dict.fromkeys(found, "jsonb")
        return found

    def encode(self, name: str, items: list[Any]) -> objects.Texts | None:
        if (found := objects.encode(name, items, self.declared.get(name))) is None:
            return None
        self.types[name], texts = found
        return texts

    def from_pandas(self, frame: Any) -> Any:
        """Its own stream would add an index without a name as a column."""
        pandas = importlib.import_module("pandas")
        masked = importlib.import_module("numpy.ma").MaskedArray
        levels = [name for name in frame.index.names if name is not None and name not in frame.columns]
        frame = frame.reset_index(levels) if levels else frame.copy(deep=False)
        for name, column in list(frame.items()):
            kind = pandas.api.types.infer_dtype(column) if column.dtype == object else None
            if kind == "date" and any(isinstance(item, datetime.datetime) for item in column.dropna()):
                frame[name] = pandas.to_datetime(column)  # After a date, Arrow would drop the times.
            elif kind in ("mixed", "mixed-integer"):
                items = [None if is_missing else item for item, is_missing in zip(column, column.isna())]
                if texts := self.encode(str(name), items):
                    frame[name] = texts
                elif any(isinstance(item, masked) for item in items):  # Arrow would ignore the masks of DuckDB's lists.
                    frame[name] = list(map(values.plain, items))
        return importlib.import_module("pyarrow").Table.from_pandas(frame, preserve_index=False)

    def from_polars(self, frame: Any) -> Any:
        """It does without pyarrow."""
        polars = importlib.import_module("polars")
        for name in [name for name, kind in frame.schema.items() if kind == polars.Object]:
            if (texts := self.encode(name, frame[name].to_list())) is None:  # Arrow would get addresses.
                raise errors.NotSupportedError(f'column "{name}" has Python objects, which cannot be loaded')
            frame = frame.with_columns(polars.Series(name, texts, polars.String))
        for name in self.documents(frame.clear().__arrow_c_stream__()):
            texts = objects.json_texts(name, frame[name].to_list(), self.declared.get(name))
            frame = frame.with_columns(polars.Series(name, texts, polars.String))
        return frame

    def from_arrow(self, documents: dict[str, Field]) -> Any:
        def converted(name: str, column: Any) -> Any:
            if name not in documents:
                return column
            items = (with_dictionaries(documents[name], item) for item in column.to_pylist())
            return pyarrow.array(objects.json_texts(name, items, self.declared.get(name)), text)

        pyarrow = importlib.import_module("pyarrow")
        reader, text = pyarrow.RecordBatchReader.from_stream(self), pyarrow.large_string()
        schema = pyarrow.schema(field.with_type(text) if field.name in documents else field for field in reader.schema)
        parts = (batch.slice(at, PART_ROWS) for batch in reader for at in range(0, batch.num_rows, PART_ROWS))
        return pyarrow.RecordBatchReader.from_batches(schema, (
            pyarrow.record_batch(list(map(converted, schema.names, part.columns)), schema=schema) for part in parts))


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


def drop(session: Any, target: str) -> str:
    """Gives the name under which the table's successor lies in the same schema."""
    for schema, table in list(session.execute(PLACE, [target])):
        target = f"{quoted(schema)}.{quoted(table)}"
        session.execute(f"DROP TABLE {target}", None)
    return target


def load(session: Any, table: str, frame: Any, schema: str | None, replaces: bool) -> int:
    target = quoted(table) if schema is None else f"{quoted(schema)}.{quoted(table)}"
    declared: dict[str, str] = {}
    if not replaces:
        declared = atomic.run(session, lambda: dict(session.execute(DECLARED_TYPES, [target])))
    source = Source(frame, declared)
    fields = fields_of(source.stream)
    names = [quoted(field.name) for field in fields]
    types = [source.types.get(field.name) or sql_type(field, field.name) for field in fields]

    def insert(into: str, targets: Any) -> str:
        cells = map(cell, itertools.count(1), types, targets or itertools.repeat(0),
                    (declared.get(field.name) for field in fields))
        return f"INSERT INTO {into} ({', '.join(names)}) VALUES ({', '.join(cells)})"

    def write() -> Any:
        into = drop(session, target) if replaces else target
        if not declared:
            session.execute(f"CREATE TABLE {into} ({', '.join(map(' '.join, zip(names, types)))})", None)
        with refusing_to_round(names):
            return session.load(lambda: insert(into, session.parameter_types(insert(into, None))), source.stream)

    return int(atomic.run(session, write, needs_block=not declared))
