"""Python's values as parameters, and results as Python's values.

The core converts the most common types itself. The others pass as PostgreSQL's texts, through dump and LOADERS.
"""
import datetime
import decimal
import functools
import json
import numbers
import os
import re
import sys
import uuid
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from .errors import DataError, ProgrammingError

# ---- the constructors and type objects of DB-API 2 ----

Binary = bytes
Date = datetime.date
Time = datetime.time
Timestamp = datetime.datetime
DateFromTicks = datetime.date.fromtimestamp
TimestampFromTicks = datetime.datetime.fromtimestamp


def TimeFromTicks(ticks: float) -> datetime.time:
    return TimestampFromTicks(ticks).time()


class TypeGroup:
    """Equals the type_code of each of its types."""

    def __init__(self, *oids: int) -> None:
        self.oids = frozenset(oids)

    def __eq__(self, other: object) -> bool:
        return other is self or (isinstance(other, int) and other in self.oids)

    def __hash__(self) -> int:
        return hash(self.oids)


BINARY = TypeGroup(17)
DATETIME = TypeGroup(1082, 1083, 1114, 1184, 1186, 1266)
NUMBER = TypeGroup(20, 21, 23, 700, 701, 1700)
ROWID = TypeGroup(26, 27)
STRING = TypeGroup(18, 19, 25, 1042, 1043)

# ---- parameters ----

NUMBERS_BY_WIDTH = ("int4", "int8", "numeric", "float8")
# The types to which parameters are cast. The core knows the first six by their numbers.
KINDS = ["", "bool", "int4", "int8", "float8", "bytea", "numeric", "date", "time", "timetz", "timestamp", "timestamptz",
         "interval", "uuid"]
KINDS += [f"{name}[]" for name in KINDS if name]
KIND_OF = {name: kind for kind, name in enumerate(KINDS)}
JSON_TYPES, VECTOR_TYPES = (114, 3802), (1073020000, 1073020002)  # vector and halfvec have fixed OIDs
WRITTEN_AS_JSON = JSON_TYPES + VECTOR_TYPES

Typed = tuple[str, str | None]  # an SQL type and a text. Without a type, the value's place decides.


class Null(NamedTuple):
    """A parameter like None, but with a type."""

    type_name: str


def is_of(value: Any, library: str, *classes: str) -> bool:
    """isinstance, for a library that need not be installed."""
    return isinstance(value, tuple(getattr(sys.modules.get(library), name, ()) for name in classes))


def refuse_nanoseconds() -> None:
    raise DataError("a parameter has nanoseconds, and a time in SQL has only microseconds: round it first")


def from_numpy_time(value: Any) -> Any:
    if isinstance(value.item(), int):  # Python's classes lack its unit or its year.
        coarse = value.astype(f"{value.dtype.kind}8[us]")
        if isinstance(coarse.item(), int) or not value.dtype.name.endswith("s]"):
            raise ProgrammingError(f"{value!r} cannot be a parameter")
        if coarse != value:
            refuse_nanoseconds()
        return coarse.item()
    return value.item()


def plain(value: Any) -> Any:
    """Gives Python's own value for a path, or for a value of numpy, pandas or polars. Any other one stays."""
    if type(value) in WRITERS:
        return value
    if is_of(value, "numpy", "datetime64", "timedelta64"):
        return from_numpy_time(value)
    if is_of(value, "numpy", "ndarray") and value.dtype.kind in "mM":
        return list(value) if value.ndim else plain(value[()])
    if is_of(value, "numpy", "ndarray", "generic") or is_of(value, "pandas", "Series", "Index"):
        return value.tolist()
    if is_of(value, "pandas.api.extensions", "ExtensionArray"):  # from unique(); it may write NULL as NaN
        return [None if is_missing else item for item, is_missing in zip(value, value.isna())]
    if is_of(value, "polars", "Series"):
        return value.to_list()
    if any(value is getattr(sys.modules.get("pandas"), name, None) for name in ("NaT", "NA")):
        return None
    if getattr(value, "nanosecond", 0) or getattr(value, "nanoseconds", 0):
        refuse_nanoseconds()
    return os.fsdecode(value) if isinstance(value, os.PathLike) else value


def json_text(value: Any) -> str:
    def other(part: Any) -> Any:
        return json.JSONEncoder().default(part) if type(found := plain(part)) is type(part) else found
    return json.dumps(value, default=other)


def typed_integer(value: Any) -> Typed:
    n = int(value)
    return "int4" if -2**31 <= n < 2**31 else "int8" if -2**63 <= n < 2**63 else "numeric", str(n)


def typed_list(value: list[Any]) -> Typed:
    types: set[str] = set()
    text = array_text(value, types)
    return array_type(types), text


# A subclass has the first one that fits.
WRITERS: dict[type, Callable[[Any], Typed]] = {
    type(None): lambda _: ("", None),
    Null: lambda value: (value.type_name, None),
    str: lambda value: ("", value),
    bool: lambda value: ("bool", "t" if value else "f"),
    **dict.fromkeys((int, numbers.Integral), typed_integer),
    decimal.Decimal: lambda value: ("numeric", str(value)),
    **dict.fromkeys((float, numbers.Real), lambda value: ("float8", repr(float(value)))),
    datetime.datetime: lambda value: ("timestamp" if value.utcoffset() is None else "timestamptz", value.isoformat()),
    datetime.date: lambda value: ("date", value.isoformat()),
    datetime.time: lambda value: ("time" if value.utcoffset() is None else "timetz", value.isoformat()),
    # With every sign given, IntervalStyle does not matter.
    datetime.timedelta: lambda d: ("interval", f"{d.days:+} days {d.seconds:+}.{d.microseconds:06} seconds"),
    uuid.UUID: lambda value: ("uuid", str(value)),
    **dict.fromkeys((bytes, bytearray, memoryview), lambda value: ("bytea", "\\x" + value.hex())),
    dict: lambda value: ("", json_text(value)),
    list: typed_list,
}


@functools.lru_cache(256)
def writer_of(kind: type) -> Callable[[Any], Typed]:
    for base, writer in WRITERS.items():
        if issubclass(kind, base):
            return writer
    raise ProgrammingError(f"a value of type {kind.__name__} cannot be a parameter")


def typed(value: Any) -> Typed:
    """For a value that is plain."""
    kind: type = type(value)
    return writer_of(kind)(value)


def dump_list(value: list[Any]) -> tuple[int, Callable[[int], str | None]]:
    """Its text depends on the type that its place takes. One that can be no array may still be JSON."""
    try:
        name, text = typed_list(value)
    except ProgrammingError:
        name, text = "", None
    return KIND_OF[name], lambda oid: json_text(value) if oid in WRITTEN_AS_JSON else text or typed_list(value)[1]


def dump(value: Any) -> tuple[int, Any]:
    """For the core: the kind of a parameter, and None, its text, its bytes, or what dump_list gives."""
    value = plain(value)
    if isinstance(value, list):
        return dump_list(value)
    if isinstance(value, (bytes, bytearray, memoryview)):
        return KIND_OF["bytea"], bytes(value)
    name, text = typed(value)
    return KIND_OF[name], text


def array_text(values: list[Any], out_types: set[str]) -> str:
    def element(value: Any) -> str:
        if isinstance(value, list):
            return array_text(value, out_types)
        name, text = typed(value)
        if text is None:
            return "NULL"
        out_types.add(name)
        return '"' + text.replace("\\", "\\\\").replace('"', '\\"') + '"'

    if set(map(type, values)) == {float}:  # an embedding
        out_types.add("float8")
        return "{" + ",".join(map(repr, values)) + "}"
    return "{" + ",".join(map(element, map(plain, values))) + "}"


def array_type(types: set[str]) -> str:
    if types <= {""}:
        return ""
    if types <= set(NUMBERS_BY_WIDTH):
        return max(types, key=NUMBERS_BY_WIDTH.index) + "[]"
    if len(types) > 1:
        raise ProgrammingError("the elements of a list must be of one type")
    return types.pop() + "[]"


# ---- results ----

Loader = Callable[[str], Any]
INTERVAL = re.compile(r"(?:([-+]?\d+) years? ?)?(?:([-+]?\d+) mons? ?)?(?:([-+]?\d+) days? ?)?"
                      r"(?:([-+]?)(\d+):(\d\d):(\d\d)(?:\.(\d+))?)?")
ARRAY_TOKEN = re.compile(r'[{}]|"(?:[^"\\]|\\.)*"|[^{},]+', re.DOTALL)


def load_bytea(text: str) -> bytes:
    if text.startswith("\\x"):
        return bytes.fromhex(text[2:])
    return text.encode().decode("unicode_escape").encode("latin1")


def load_time(text: str) -> datetime.time:
    if text.startswith("24"):  # Python 3.14 would make it the day's beginning.
        raise ValueError("hour must be in 0..23")
    return datetime.time.fromisoformat(text)


def load_interval(text: str) -> datetime.timedelta:
    """A year has 365 days and a month 30, as in psycopg."""
    found = INTERVAL.fullmatch(text)
    if found is None:
        raise ValueError("IntervalStyle is not postgres")
    years, months, days, sign, hours, minutes, seconds, fraction = found.groups("0")
    time = datetime.timedelta(hours=int(hours), minutes=int(minutes), seconds=int(seconds),
                              microseconds=int(fraction.ljust(6, "0")))
    return datetime.timedelta(days=365 * int(years) + 30 * int(months) + int(days)) + (-time if sign == "-" else time)


def load_array(load_element: Loader, text: str) -> list[Any]:
    def elements(tokens: Iterator[str]) -> Iterator[Any]:
        while (token := next(tokens)) != "}":
            if token == "{":
                yield list(elements(tokens))
            elif token[0] == '"':
                yield load_element(re.sub(r"(?s)\\(.)", r"\1", token[1:-1]))
            else:
                yield None if token == "NULL" else load_element(token)
    return list(elements(iter(ARRAY_TOKEN.findall(text, text.index("{") + 1))))


# The OID of a type, that of its array, and how a value is read. Values of other types stay texts.
TYPES: tuple[tuple[int, int, Loader], ...] = (
    (16, 1000, "t".__eq__), (17, 1001, load_bytea), (18, 1002, str), (19, 1003, str), (20, 1016, int), (21, 1005, int),
    (23, 1007, int), (25, 1009, str), (26, 1028, int), (114, 199, json.loads), (650, 651, str), (700, 1021, float),
    (701, 1022, float), (829, 1040, str), (869, 1041, str), (1042, 1014, str), (1043, 1015, str),
    (1082, 1182, datetime.date.fromisoformat), (1083, 1183, load_time),
    (1114, 1115, datetime.datetime.fromisoformat), (1184, 1185, datetime.datetime.fromisoformat),
    (1186, 1187, load_interval), (1266, 1270, load_time), (1700, 1231, decimal.Decimal),
    (2950, 2951, uuid.UUID), (3802, 3807, json.loads))


def loaders(load_json: Loader) -> dict[int, Loader]:
    scalars = {oid: load_json if oid in JSON_TYPES else loader for oid, _, loader in TYPES}
    return scalars | {array: functools.partial(load_array, scalars[oid]) for oid, array, _ in TYPES}


LOADERS = loaders(json.loads)
