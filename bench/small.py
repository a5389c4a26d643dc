#!/usr/bin/python3
"""Measures small databases beside PostgreSQL and PGlite: first answer, fresh copies, size. Writes reports/SMALL.md.

    bench/small.py BUILD_FOLDER [--only TEXT]
"""
import functools
import pathlib
import subprocess
import time
from collections.abc import Callable, Iterator

from harness.figures import Figure, main, medians
from harness.systems import PostgreSQL, RustDB, System, thread_seconds

PEER = pathlib.Path(__file__).resolve().with_name("small")
TURNS = 7
START_TURNS = 5  # PGlite takes seconds for each

START = ("About half of the time goes to parsing the built-in catalog rows, inserting them and building their indexes, "
         "and a fifth to loading the program and its libraries.")
COPY = ("Two thirds of the time go to the catalogs. Their table pages are copied whole, but their indexes are built "
        "again, because each row gets a new address.")
NEW = ("The data file takes 17 MB. The built-in catalog rows of the two databases take 6, their indexes 4.5, and the "
       "header pages of those that have rows 3.4. The WAL takes 11 MB, of which 5 are allocated ahead. That space and "
       "the catalogs of `template1` are there so that transactions can end and `pg_dumpall` works on a full disk.")
TABLES = ("The data file takes 94 MB, nearly all for the catalogs: an empty table, index or sequence takes 144 bytes "
          "of a shared page. The rest is the WAL. Creating the tables writes 135 MB of it, whose segments are kept "
          "for reuse until the server stops or has been idle for ten minutes.")


class Temporary(RustDB):
    def command(self) -> list[str]:
        return [self.program, "serve", "--temporary", "--port", str(self.port), "--socket", self.folder]


class Unsynced(PostgreSQL):
    """PostgreSQL as test suites set it up."""

    initdb_options = ("--no-sync", "--auth=trust")

    def settings(self) -> dict[str, str]:
        return {"fsync": "off", "full_page_writes": "off"}


class Sized(Unsynced):
    """With the log settings that RustDB has. Syncs change no size."""

    def settings(self) -> dict[str, str]:
        return {**PostgreSQL.settings(self), "fsync": "off"}


def create_tables(db: System, count: int, database: str = "postgres") -> None:
    c = db.connect(database)
    for first in range(0, count, 100):
        c.query(";".join(f"create table t{n}(id serial primary key, name text not null, added timestamptz)"
                         for n in range(first, first + 100)))
    c.close()


def megabytes(db: System) -> float:
    return sum(path.stat().st_blocks for path in pathlib.Path(db.folder, "data").rglob("*")) * 512 / 1e6


def first_answer(build: pathlib.Path) -> Iterator[Figure]:
    def of_server(make: Callable[[], System]) -> float:
        begin = time.monotonic()
        with make():
            return time.monotonic() - begin

    def cpu_time() -> float:
        with Temporary(build / "rustdb") as db:
            return float(thread_seconds(db.pid()))

    def of_pglite() -> float:
        return float(subprocess.check_output(["node", PEER / "pglite.mjs"]))

    if not (PEER / "node_modules").exists():
        subprocess.run(["npm", "ci", "--no-audit", "--no-fund"], cwd=PEER, check=True)
    ours, *peers = medians([lambda: of_server(lambda: Temporary(build / "rustdb")), lambda: of_server(Unsynced),
                            of_pglite], START_TURNS)
    yield Figure("from nothing to the first answer", f"{ours * 1000:.0f} ms", "at most 50 ms", ours <= 0.05, START)
    yield Figure("its CPU time", f"{medians([cpu_time], TURNS)[0] * 1000:.0f} ms")
    for name, theirs in zip(("PostgreSQL", "PGlite"), peers):
        yield Figure(f"the first answer beside {name}", f"{ours / theirs:.2f} x of {theirs * 1000:,.0f} ms",
                     "at most 0.1 x", ours <= theirs / 10, START)


def fresh_copy(build: pathlib.Path) -> Iterator[Figure]:
    def copy(db: System, clock: Callable[[], float] = time.monotonic) -> float:
        c = db.connect()
        begin = clock()
        c.query("create database copy template prepared")
        took = clock() - begin
        c.query("drop database copy")
        c.close()
        return took

    with Temporary(build / "rustdb") as rustdb, Unsynced() as postgres:
        for db in rustdb, postgres:
            db.do("create database prepared")
            create_tables(db, 100, "prepared")
        ours, theirs = medians([functools.partial(copy, db) for db in (rustdb, postgres)], TURNS)
        (cpu,) = medians([lambda: copy(rustdb, lambda: float(thread_seconds(rustdb.pid())))], TURNS)
    yield Figure("a fresh copy of 100 tables", f"{ours * 1000:.0f} ms", "at most 20 ms", ours <= 0.02, COPY)
    yield Figure("its CPU time", f"{cpu * 1000:.0f} ms")
    yield Figure("the copy beside PostgreSQL", f"{ours / theirs:.2f} x of {theirs * 1000:,.0f} ms", "at most 0.33 x",
                 ours <= theirs / 3, COPY)


def size(build: pathlib.Path) -> Iterator[Figure]:
    with RustDB(build / "rustdb") as rustdb, Sized() as postgres:
        for work, count, aim, cause in ("a new directory", 0, 5, NEW), ("10,000 empty tables", 10000, 200, TABLES):
            for db in rustdb, postgres:
                create_tables(db, count)
                db.do("checkpoint")
            ours, theirs = megabytes(rustdb), megabytes(postgres)
            yield Figure(work, f"{ours:,.0f} MB (PostgreSQL: {theirs:,.0f})", f"at most {aim} MB", ours <= aim, cause)
        for db in rustdb, postgres:
            db.stop()
            db.start()
        yield Figure("the same after a restart",
                     f"{megabytes(rustdb):,.0f} MB (PostgreSQL: {megabytes(postgres):,.0f})")


if __name__ == "__main__":
    main([first_answer, fresh_copy, size], "Small databases beside PostgreSQL 15 and PGlite", "small",
         f"Times are medians of {START_TURNS} starts and {TURNS} copies, of `serve --temporary`, of PostgreSQL "
         "without syncs, and of PGlite in memory. Each table has a serial primary key. Sizes include the WAL.")
