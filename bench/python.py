#!/usr/bin/python3
"""The Python package beside sqlite3 and DuckDB, into reports/PYTHON.md: bench/python.py BUILD_FOLDER [--only TEXT]

It runs itself in an environment from conda-forge, unless its interpreter has DuckDB, pandas, polars and pyarrow.
"""
import contextlib
import functools
import importlib
import importlib.util
import os
import pathlib
import random
import sqlite3
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from typing import Any

from harness.figures import Figure, main, medians

ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.path += [str(ROOT / "packages/python"), str(ROOT / "tests/clients")]
TURNS = 3
ROWS, FRAME_ROWS = 100_000, 1_000_000
TABLE = "create table t(id integer primary key, name text, price float8, kind int)"
INSERT = "insert into t values (?, ?, ?, ?)"
LOAD_CAUSE = ("Most of the time is the path of every insert: one thread makes rows for the WAL and spreads them over "
              "pages, also in a temporary database. In memory, DuckDB writes no log. Loading without the WAL saves "
              "an eighth of the time, and loading on two threads a fifth.")
use = importlib.import_module


@contextlib.contextmanager
def both(build: pathlib.Path, connect: Callable[[str], Any], is_stored: bool = False) -> Iterator[tuple[Any, Any]]:
    """Ours and theirs: temporary and in memory, or both in files."""
    with tempfile.TemporaryDirectory(prefix="rustdb-bench-") as folder:
        pathlib.Path(folder, "lib").symlink_to(build)
        use("rustdb").native.FOLDER = pathlib.Path(folder)
        with (use("rustdb").connect(f"{folder}/ours" if is_stored else None) as ours,
              contextlib.closing(connect(f"{folder}/theirs" if is_stored else ":memory:")) as theirs):
            yield ours, theirs


def seconds(work: Callable[[], object]) -> float:
    start = time.perf_counter()
    work()
    return time.perf_counter() - start


def beside(work: str, run: Callable[[Any], float], pair: tuple[Any, Any], unit: str, aim: float = 0,
           cause: str = "") -> Figure:
    ours, theirs = medians([functools.partial(run, db) for db in pair], TURNS)
    return Figure(work, f"{ours / theirs:.2f} x of {theirs:,.1f} {unit}", f"at most {aim} x" if aim else "",
                  not aim or ours <= aim * theirs, cause)


def rows_beside_sqlite(build: pathlib.Path) -> Iterator[Figure]:
    rows = [(n, f"name {n}", n / 2, n % 7 or None) for n in range(ROWS)]
    keys = random.Random(1).sample(range(ROWS), ROWS // 2)

    def spelled(db: Any, sql: str) -> str:
        return sql if isinstance(db, sqlite3.Connection) else sql.replace("?", "%s")

    def many_us(db: Any, sql: str, sets: list[Any]) -> float:
        return seconds(lambda: (db.cursor().executemany(spelled(db, sql), sets), db.commit())) / len(sets) * 1e6

    def insert(db: Any) -> float:
        db.execute("drop table if exists t")
        db.execute(TABLE)
        db.commit()
        return many_us(db, INSERT, rows)

    def update(db: Any) -> float:
        return many_us(db, "update t set kind = ? where id = ?", [(1, key) for key in keys])

    def look_up(db: Any) -> float:
        sql, start = spelled(db, "select name, price from t where id = ?"), time.perf_counter()
        for key in keys:
            row = db.execute(sql, (key,)).fetchone()
        assert row == rows[keys[-1]][1:3]
        return (time.perf_counter() - start) / len(keys) * 1e6

    with both(build, sqlite3.connect) as pair:
        yield beside("`executemany` of an INSERT, for each row", insert, pair, "us", 3)
        yield beside("a look-up by key", look_up, pair, "us", 5)
        yield beside("`executemany` of an UPDATE by key", update, pair, "us")
        pair[0].autocommit = True
        yield beside("a look-up by key, with `autocommit`", look_up, pair, "us", 5)


@functools.cache
def frames() -> dict[str, Any]:
    n = use("numpy").arange(FRAME_ROWS)
    table = use("pyarrow").table({"id": n, "name": [f"name {i}" for i in range(FRAME_ROWS)], "price": n / 2,
                                  "sold": (n * 1_000_000).astype("datetime64[us]")})
    return {"pyarrow": table, "pandas": table.to_pandas(), "polars": use("polars").DataFrame(table)}


def frames_beside_duckdb(build: pathlib.Path) -> Iterator[Figure]:
    readers = {"pyarrow": ("arrow", "to_arrow_table"), "pandas": ("pandas", "df"), "polars": ("polars", "pl")}

    def load(frame: Any, db: Any) -> float:
        db.execute("drop table if exists t")
        if db is pair[0]:
            return seconds(lambda: db.load("t", frame)) * 1000
        db.register("frame", frame)
        return seconds(lambda: db.execute("create table t as select * from frame")) * 1000

    def read(library: str, db: Any) -> float:
        (ours, theirs), sql, start = readers[library], "select * from t", time.perf_counter()
        frame = getattr(db, ours)(sql) if db is pair[0] else getattr(db.sql(sql), theirs)()
        assert frame.shape == (FRAME_ROWS, 4)
        return (time.perf_counter() - start) * 1000

    for is_stored, place in (True, "in files"), (False, "temporary"):
        with both(build, lambda path: use("duckdb").connect(path, config={"threads": 2}), is_stored) as pair:
            pair[0].autocommit = True
            for library, frame in frames().items():
                yield beside(f"a million rows from {library}, {place}", functools.partial(load, frame), pair, "ms", 1.5,
                             LOAD_CAUSE)
                yield beside(f"a million rows to {library}, {place}", functools.partial(read, library), pair, "ms", 1.5)
            assert pair[0].arrow("select * from t order by id").equals(frames()["pyarrow"])


if __name__ == "__main__":
    if len(sys.argv) > 1 and not all(map(importlib.util.find_spec, ("duckdb", "pandas", "polars", "pyarrow"))):
        programs = use("conda").for_python_package(pathlib.Path(sys.argv[1])) or sys.exit("micromamba is missing")
        os.execv(programs / "python", [programs / "python", *sys.argv])
    main([rows_beside_sqlite, frames_beside_duckdb], "The Python package beside sqlite3 and DuckDB", "python",
         f"Rows have four columns. Times are elapsed time, as medians of {TURNS} turns, in multiples of SQLite "
         f"{sqlite3.sqlite_version}'s for single rows and of DuckDB {use('duckdb').__version__}'s for frames. Beside "
         "a temporary database, which the single rows use, those two run in memory. "
         f"The load average was {os.getloadavg()[0]:.0f} before.")
