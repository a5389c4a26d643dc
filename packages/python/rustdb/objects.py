"""Columns that Arrow cannot carry into SQL unchanged: dictionaries, structs, irregular lists, UUIDs and mixed types.

They are loaded as texts. Arrow would give each dictionary the keys of all others, and one type for each key.
"""
import datetime
import json
import math
import numbers
import uuid
from collections.abc import Iterable, Mapping
from typing import Any

from . import errors, values

JSON_NAMES = "json", "jsonb"
LISTS = list, tuple, set, frozenset
CELLS = str, numbers.Number, datetime.date, datetime.time  # what a column of a spreadsheet may mix
NOT_FINITE = {"nan": "null", "inf": '"Infinity"', "-in": '"-Infinity"'}  # by the first three letters
Texts = list[str | None]


def json_of(value: Any) -> str:
    """A decimal keeps its digits, and NaN is null. Values that JSON has no type for are strings."""
    try:
        return json.dumps(value, ensure_ascii=False, allow_nan=False)
    except (TypeError, ValueError):
        value = values.plain(value)
    if isinstance(value, Mapping):
        return "{" + ", ".join(f"{key_of(key)}: {json_of(item)}" for key, item in value.items()) + "}"
    if isinstance(value, LISTS):
        return "[" + ", ".join(map(json_of, value)) + "]"
    type_name, text = values.typed(value)
    if text and type_name in values.NUMBERS_BY_WIDTH:
        return NOT_FINITE.get(text[:3].lower(), text)
    return json.dumps(value if type_name == "bool" else text, ensure_ascii=False)


def key_of(key: Any) -> str:
    text = json_of(key)
    return text if text[0] == '"' else json.dumps(text)


def json_texts(column: str, items: Iterable[Any], declared: str | None) -> Texts:
    def text(item: Any) -> str | None:
        return None if item is None else json_of(item)

    def array(item: Any) -> str | None:
        item = values.plain(item)
        return values.array_text(list(map(text, item)), set()) if isinstance(item, LISTS) else text(item)

    try:
        return list(map(array if declared in ("json[]", "jsonb[]") else text, items))
    except (errors.ProgrammingError, RecursionError) as error:
        raise errors.DataError(f'a value of column "{column}" has no form in JSON: {error}') from None


def is_missing(value: Any) -> bool:
    """pandas writes NaN also among strings and UUIDs."""
    return value is None or (isinstance(value, float) and math.isnan(value))


def with_nulls(value: Any) -> Any:
    if isinstance(value := values.plain(value), LISTS):
        return list(map(with_nulls, value))
    return None if is_missing(value) else value


def dimensions(value: Any, out_types: set[type]) -> tuple[int, ...]:
    """Notes the types of the elements. What an array of SQL cannot hold counts as a dictionary."""
    if getattr(value, "ndim", 0) == 1 and value.dtype != object:  # an embedding
        return (len(value),)
    if not isinstance(value := values.plain(value), LISTS):
        if isinstance(value, Mapping):
            out_types.add(dict)
        elif not is_missing(value):
            out_types.add(type(value))
        return ()
    if (types := set(map(type, value))) <= {int, str} or (types <= {int, float} and not all(map(is_missing, value))):
        out_types |= types
        return (len(value),)
    inner = {dimensions(item, out_types) for item in value}
    if len(inner) > 1 or (0,) in inner:
        out_types.add(dict)
    return len(value), *inner.pop()


def encode(column: str, items: list[Any], declared: str | None) -> tuple[str, Texts] | None:
    """Gives the SQL type and the texts of a column of Python objects, or None if it is left to Arrow."""
    types: set[type] = set()
    shapes = {dimensions(item, types) for item in items if item is not None}
    depths = {len(shape) for shape in shapes - {(0,)}} or {1}
    if uuid.UUID in types and types <= {uuid.UUID, str} and len(depths) == 1 and declared != "bytea":
        def text(item: Any) -> str:
            return str(item) if depths == {0} else values.array_text(with_nulls(item), set())

        element = "text" if str in types else "uuid"
        return element + "[]" * max(depths), [None if item is None else text(item) for item in items]
    is_mixed = len(depths) > 1 or {(), (0,)} <= shapes or (len(types) > 1 and not types.isdisjoint({str, bool}))
    if dict in types or (is_mixed and (shapes != {()} or declared in JSON_NAMES)):
        return "jsonb", json_texts(column, items, declared)
    if is_mixed and str in types and all(issubclass(kind, CELLS) for kind in types):
        return "text", [None if is_missing(item) else str(item) for item in items]
    return None
