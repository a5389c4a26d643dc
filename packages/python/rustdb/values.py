"""Python's values as parameters, and results as Python's values. Both pass as PostgreSQL's texts."""
import datetime
import decimal
import functools
import json
import numbers
import re
import uuid
from collections.abc import Callable, Iterator
from typing import Any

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

BYTES = (bytes, bytearray, memoryview)
NUMBERS_BY_WIDTH = ("int4", "int8", "numeric", "float8")


def integer_type(value: int) -> str:
    return "int4" if -2**31 <= value < 2**31 else "int8" if -2**63 <= value < 2**63 else "numeric"


def dump(value: Any) -> tuple[str, str]:
    """Gives the SQL type and the text of a value that is not None. Without a type, its place decides."""
    match value:
        case str():
            return "", value
        case bool():
            return "bool", "t" if value else "f"
        case int() | numbers.Integral():
            return integer_type(int(value)), str(int(value))
        case decimal.Decimal():
            return "numeric", str(value)
        case float() | numbers.Real():
            return "float8", repr(float(value))
        case datetime.datetime():
            return "timestamp" if value.utcoffset() is None else "timestamptz", value.isoformat()
        case datetime.date():
            return "date", value.isoformat()
        case datetime.time():
            return "time" if value.utcoffset() is None else "timetz", value.isoformat()
        case datetime.timedelta():  # With every sign given, IntervalStyle does not matter.
            return "interval", f"{value.days:+} days {value.seconds:+}.{value.microseconds:06} seconds"
        case uuid.UUID():
            return "uuid", str(value)
        case bytes() | bytearray() | memoryview():
            return "bytea", "\\x" + value.hex()
        case dict():
            return "", json.dumps(value)
        case list():
            types: set[str] = set()
            text = dump_array(value, types)
            return array_type(types), text
    raise ProgrammingError(f"a value of type {type(value).__name__} cannot be a parameter")


def dump_array(values: list[Any], out_types: set[str]) -> str:
    def element(value: Any) -> str:
        if value is None:
            return "NULL"
        if isinstance(value, list):
            return dump_array(value, out_types)
        name, text = dump(value)
        out_types.add(name)
        return '"' + text.replace("\\", "\\\\").replace('"', '\\"') + '"'
    return "{" + ",".join(map(element, values)) + "}"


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
    (1082, 1182, datetime.date.fromisoformat), (1083, 1183, datetime.time.fromisoformat),
    (1114, 1115, datetime.datetime.fromisoformat), (1184, 1185, datetime.datetime.fromisoformat),
    (1186, 1187, load_interval), (1266, 1270, datetime.time.fromisoformat), (1700, 1231, decimal.Decimal),
    (2950, 2951, uuid.UUID), (3802, 3807, json.loads))
LOADERS: dict[int, Loader] = {oid: loader for oid, _, loader in TYPES}
LOADERS |= {oid: functools.partial(load_array, loader) for _, oid, loader in TYPES}


def load(oid: int, texts: list[bytes | None]) -> list[Any]:
    """Reads the values of one column."""
    loader = LOADERS.get(oid, str)
    try:
        return [None if text is None else loader(text.decode()) for text in texts]
    except (ValueError, OverflowError) as error:
        raise DataError(f"a value has no counterpart in Python, so cast its column to text: {error}") from None
