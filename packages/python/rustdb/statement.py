"""One statement: its placeholders, its parameters and its result. The caller holds the connection's lock."""
import ctypes
import dataclasses
import functools
import re
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from . import native, values
from .errors import NotSupportedError, OperationalError, ProgrammingError

Parameters = Sequence[Any] | Mapping[str, Any]
Row = tuple[Any, ...]
PLACEHOLDER = re.compile(r"%(?:\(([^)]+)\))?(.?)", re.DOTALL)
# Vectors of these types are read as they lie. The others need a call for each value.
PLAIN_TYPES: dict[int, Any] = {16: ctypes.c_bool, 20: ctypes.c_int64, 21: ctypes.c_int16, 23: ctypes.c_int32,
                               701: ctypes.c_double}


class Column(NamedTuple):
    name: str
    type_code: int
    display_size: None = None
    internal_size: None = None
    precision: None = None
    scale: None = None
    null_ok: None = None


@dataclasses.dataclass
class Result:
    columns: list[Column] | None = None
    rows: list[Row] = dataclasses.field(default_factory=list)
    tag: str = ""
    count: int = -1


@functools.lru_cache(256)
def parse(sql: str) -> tuple[str, tuple[int | str, ...]]:
    """Gives a template for str.format with a field for each parameter, and the index or name of each parameter."""
    keys: dict[int | str, int] = {}
    parts = PLACEHOLDER.split(sql)
    texts = [text.replace("{", "{{").replace("}", "}}") for text in parts[::3]]
    template = texts[:1]
    for name, letter, text in zip(parts[1::3], parts[2::3], texts[1:]):
        if letter == "s":
            template.append(f"{{{keys.setdefault(name or len(keys), len(keys))}}}{text}")
        elif letter == "%" and name is None:
            template.append(f"%{text}")
        else:
            raise ProgrammingError("a placeholder is %s or %(name)s; write %% for a percent sign")
    return "".join(template), tuple(keys)


def pick(keys: tuple[int | str, ...], parameters: Parameters) -> Sequence[Any]:
    if isinstance(parameters, Mapping):
        for key in keys:
            if not isinstance(key, str) or key not in parameters:
                raise ProgrammingError(f"no value is given for the parameter {key!r}")
        return [parameters[str(key)] for key in keys]
    if isinstance(parameters, (str, bytes)) or not isinstance(parameters, Sequence):
        raise ProgrammingError("the parameters must be a list, a tuple or a mapping")
    if any(isinstance(key, str) for key in keys):
        raise ProgrammingError("placeholders with names need a mapping")
    if len(keys) != len(parameters):
        raise ProgrammingError(f"the statement has {len(keys)} placeholders, but {len(parameters)} values are given")
    return parameters


def translate(sql: str, parameters: Parameters | None) -> tuple[str, list[str | bytes | None]]:
    """Gives the SQL with $1, $2, ..., each cast to the type of its value, and the values for bind()."""
    if parameters is None:
        return sql, []
    template, keys = parse(sql)
    fields, bound = [], []
    for number, value in enumerate(pick(keys, parameters), 1):
        typed: tuple[str, str | bytes | None] = "", None
        if isinstance(value, values.BYTES):
            typed = "bytea", bytes(value)
        elif value is not None:
            typed = values.dump(value)
        fields.append(f"(${number}::pg_catalog.{typed[0]})" if typed[0] else f"${number} ")
        bound.append(typed[1])
    return template.format(*fields), bound


def check(conn: int, answer: int) -> int:
    if answer == native.ERROR:
        raise native.library().rdb_last_error(conn).contents.exception()
    return answer


def bind(conn: int, stmt: int, bound: list[str | bytes | None]) -> None:
    lib = native.library()
    for number, value in enumerate(bound, 1):
        if value is None:
            check(conn, lib.rdb_bind_null(stmt, number))
        elif isinstance(value, bytes):
            check(conn, lib.rdb_bind_binary(stmt, number, value, len(value)))
        else:
            text = value.encode()
            check(conn, lib.rdb_bind_text(stmt, number, text, len(text)))


def read_column(stmt: int, chunk: native.Chunk, column: int) -> list[Any]:
    vector, count = chunk.columns[column], chunk.row_count
    places = [0] * count if vector.constant else chunk.rows[:count] if chunk.rows else range(count)
    words = vector.nulls[:places[-1] // 64 + 1] if vector.nulls else None
    is_null = [words[at // 64] >> at % 64 & 1 for at in places] if words else [0] * count
    if vector.type in PLAIN_TYPES and not all(is_null):
        stored = (PLAIN_TYPES[vector.type] * (places[-1] + 1)).from_address(vector.values)[:]
        return [None if null else stored[at] for at, null in zip(places, is_null)]
    text_at = native.library().rdb_chunk_text
    texts = [None if null else text_at(stmt, column, row, None) for row, null in enumerate(is_null)]
    if texts.count(None) != sum(is_null):
        raise OperationalError("out of memory for the text of a value")
    return values.load(vector.type, texts)


def describe(stmt: int) -> list[Column] | None:
    lib = native.library()
    return [Column(lib.rdb_column_name(stmt, column).decode(), lib.rdb_column_type(stmt, column))
            for column in range(lib.rdb_column_count(stmt))] or None


def run(conn: int, stmt: int) -> Result:
    lib, chunk = native.library(), native.Chunk()
    rows: list[Row] = []
    while (answer := check(conn, lib.rdb_next_chunk(stmt, chunk))) == native.ROW:
        columns = [read_column(stmt, chunk, column) for column in range(chunk.column_count)]
        rows += zip(*columns) if columns else [()] * chunk.row_count
    if answer != native.DONE:
        raise NotSupportedError("COPY with STDIN or STDOUT needs Connection.copy()")
    tag = lib.rdb_tag(stmt).decode()
    return Result(describe(stmt), rows, tag, lib.rdb_row_count(stmt) if tag[-1:].isdigit() else -1)
