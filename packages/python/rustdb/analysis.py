"""Frames for analyses, in the types with which pandas and polars compute. frames.py has the exact ones."""
import collections
import contextlib
import functools
import importlib
import itertools
import warnings
import zoneinfo
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from . import atomic, errors, frames, values, variables
from .statement import Parameters

MONEY, TIMESTAMPTZ, FIRST_USER_OID = 790, 1184, 16384
MONEY_SIGNS = "[$,]"  # Every value of lc_monetary writes -$1,234.50.
LABELS = "SELECT enumlabel FROM pg_catalog.pg_enum WHERE enumtypid = %s::pg_catalog.oid ORDER BY enumsortorder"


class Result(NamedTuple):
    stream: Any
    types: dict[str, int]  # the OIDs of all columns
    zones: dict[str, str]  # of the columns of timestamptz
    labels: dict[str, list[str]]  # of the columns of enums


def library(name: str, frame_class: str, release: str) -> Any:
    module = importlib.import_module(name)
    if not frames.has_c_stream(getattr(module, frame_class)):
        raise errors.NotSupportedError(f"this method needs {name} {release} or later")
    return module


def zone_of(session: Any) -> str:
    """Arrow has no zones in POSIX's notation."""
    (name,), = session.execute("SHOW TimeZone", None)
    try:
        return zoneinfo.ZoneInfo(name).key
    except (KeyError, ValueError):
        return "UTC"


@contextlib.contextmanager
def showing(notices: collections.deque[str]) -> Iterator[None]:
    """Nobody looks at Connection.notices in a notebook, and a notice may say why a column of a file is text."""
    last = notices[-1] if notices else None
    yield
    new = list(itertools.takewhile(lambda notice: notice is not last, reversed(notices.copy())))
    for notice in dict.fromkeys(reversed(new)):
        warnings.warn(notice, errors.Warning, 4)


def fetch(session: Any, sql: str, parameters: Parameters | None) -> Result:
    frame, columns = session.frame(sql, parameters)
    result = Result(frame, dict(zip(frames.distinct(columns[::2]), columns[1::2])), {}, {})
    for name, oid in result.types.items():
        if oid == TIMESTAMPTZ:
            result.zones[name] = zone_of(session)
        elif oid >= FIRST_USER_OID and (labels := [label for label, in session.execute(LABELS, [oid])]):
            result.labels[name] = labels
    return result


def read(session: Any, sql: str, parameters: Parameters | None, scope: Mapping[str, Any] | None = None,
         is_polars: bool = False) -> Result:
    """The query can name the frames in `scope`."""
    query = functools.partial(fetch, session, sql, parameters)
    result = query() if atomic.controls_transaction(sql) else variables.run(session, scope or {}, query)
    frame = result.stream
    for number, (name, oid) in enumerate(result.types.items()):
        frame.rename(number, name)
        if oid in frames.NUMERICS:
            frame.to_floats(number, frames.decimal_digits(is_polars))
        elif oid in frames.INTERVALS:
            frame.to_durations(number, is_polars)
    return result


def pyarrow_numbers(column: Any, oid: int) -> Any:
    pyarrow, compute = importlib.import_module("pyarrow"), importlib.import_module("pyarrow.compute")
    if oid == MONEY:
        return compute.replace_substring_regex(column, MONEY_SIGNS, "").cast(pyarrow.float64())
    if oid in values.VECTOR_TYPES:
        return compute.split_pattern(compute.utf8_trim(column, "[]"), ",").cast(pyarrow.list_(pyarrow.float32()))
    return column


def polars_numbers(column: Any, oid: int) -> Any:
    polars = importlib.import_module("polars")
    if oid == MONEY:
        return column.str.replace_all(MONEY_SIGNS, "").cast(polars.Float64)
    if oid in values.VECTOR_TYPES:
        return column.str.strip_chars("[]").str.split(",").cast(polars.List(polars.Float32))
    return column


def to_pandas(session: Any, sql: str, parameters: Parameters | None, scope: Mapping[str, Any], numbers: bool) -> Any:
    pandas, pyarrow = importlib.import_module("pandas"), library("pyarrow", "Table", "14")
    # numpy has no NULL for these, and a float would round a key.
    nullable = {pyarrow.bool_(): pandas.BooleanDtype(), pyarrow.int16(): pandas.Int16Dtype(),
                pyarrow.int32(): pandas.Int32Dtype(), pyarrow.int64(): pandas.Int64Dtype(),
                pyarrow.uint32(): pandas.UInt32Dtype()}
    result = read(session, sql, parameters, scope)

    def changes_in_numpy(elements: Any) -> bool:
        return bool(elements.null_count if elements.type in nullable else getattr(elements.type, "tz", None))

    def series(name: str, column: Any) -> Any:
        column = pyarrow_numbers(column, result.types[name]) if numbers else column
        if pyarrow.types.is_list(column.type) and any(changes_in_numpy(chunk.values) for chunk in column.chunks):
            return pandas.Series(column.to_pylist(), dtype=object)
        if name in result.zones or pyarrow.types.is_date(column.type):
            column = column.cast(pyarrow.timestamp("us", result.zones.get(name)))
        items = column.to_pandas(types_mapper=nullable.get if column.null_count else None)
        return items.astype(pandas.CategoricalDtype(result.labels[name], True)) if name in result.labels else items

    table = pyarrow.table(result.stream)
    # Without the copy, columns that share Arrow's memory would be read-only.
    return pandas.DataFrame({name: series(name, table[name]) for name in table.column_names}, copy=True)


def to_polars(session: Any, sql: str, parameters: Parameters | None, scope: Mapping[str, Any], numbers: bool) -> Any:
    polars = library("polars", "DataFrame", "1.3")
    result = read(session, sql, parameters, scope, True)
    frame = polars.DataFrame(result.stream)
    if numbers:
        frame = frame.with_columns(polars_numbers(frame[name], oid) for name, oid in result.types.items())
    return frame.with_columns(*(frame[name].dt.convert_time_zone(zone) for name, zone in result.zones.items()),
                              *(frame[name].cast(polars.Enum(labels)) for name, labels in result.labels.items()))
