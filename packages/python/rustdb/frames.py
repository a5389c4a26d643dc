"""Results as frames of pyarrow, pandas and polars, with exact types. They pass through Arrow's C stream interface."""
import itertools
from collections.abc import Iterator
from typing import Any

from .statement import Parameters

NUMERICS, INTERVALS = (1700, 1231), (1186, 1187)


def has_c_stream(kind: type) -> bool:
    """pyarrow has the interface from release 14 on, and polars from 1.3."""
    return hasattr(kind, "__arrow_c_stream__")


def distinct(names: tuple[str, ...]) -> Iterator[str]:
    """The second `max` becomes `max_1`."""
    taken, seen = set(names), set()
    for name in names:
        if name in seen:
            name = next(new for n in itertools.count(1) if (new := f"{name}_{n}") not in taken)
            taken.add(name)
        seen.add(name)
        yield name


def decimal_digits(is_polars: bool) -> int:
    return 38 if is_polars else 76


def read(session: Any, sql: str, parameters: Parameters | None, library: str) -> Any:
    """Gives an Arrow stream with the names and types that the library can work with."""
    frame, columns = session.frame(sql, parameters)
    if not session.has_behavior("native_frames"):
        return frame
    is_polars = library == "polars"  # It has neither intervals nor decimals of 256 bits.
    for number, (name, oid) in enumerate(zip(distinct(columns[::2]), columns[1::2])):
        if oid in NUMERICS:
            frame.to_numbers(number, decimal_digits(is_polars))
        if library != "pyarrow":
            frame.rename(number, name)
            if oid in INTERVALS:
                frame.to_durations(number, is_polars)
    return frame
