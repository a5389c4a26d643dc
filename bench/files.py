#!/usr/bin/python3
"""Parquet files beside DuckDB, into bench/reports/FILES.md: bench/files.py BUILD_FOLDER [--only TEXT]

DuckDB writes the TPC-H tables with its defaults, and both systems read those files.
SCALE in the environment sets the size.
"""
import atexit
import contextlib
import functools
import os
import pathlib
import re
import shutil
import statistics
import subprocess
import tempfile
from collections.abc import Iterator

import tpch
from analytics import TEXT_FORMAT, Ours, medians_of
from harness.duckdb_peer import Answer, DuckDB, agree
from harness.figures import TURNS, Figure, main, medians

SCALE = os.environ.get("SCALE", "0.2")


def definition(table: str) -> str:
    """Without keys, and without the padding of char(n), which DuckDB does not have."""
    columns = re.sub(r", primary key .*| primary key", "", tpch.TABLES[table]).replace(" char(", " varchar(")
    return f"drop table if exists {table}; create table {table} ({columns})"


@functools.cache
def files(build: pathlib.Path) -> pathlib.Path:
    folder = pathlib.Path(tempfile.mkdtemp(prefix="rustdb-bench-"))
    atexit.register(shutil.rmtree, folder)
    subprocess.run([build / "bench/tpch_data", SCALE, folder], check=True)
    with DuckDB(pathlib.Path(":memory:")) as duck:
        for table in tpch.TABLES:
            duck.query(f"{definition(table)}; copy {table} from '{folder}/{table}.txt' {TEXT_FORMAT}; "
                       f"copy {table} to '{folder}/{table}.parquet'")
            (folder / f"{table}.txt").unlink()
    return folder


@contextlib.contextmanager
def both(build: pathlib.Path) -> Iterator[tuple[Ours, DuckDB]]:
    with (tempfile.TemporaryDirectory(prefix="rustdb-bench-") as folder, DuckDB(pathlib.Path(folder, "duck")) as duck,
          Ours(build, pathlib.Path(folder, "data"), []) as ours):
        duck.query("set threads = 1")
        yield ours, duck


def run(db: Ours | DuckDB, sql: str) -> Answer:
    answer = db.query(sql, 1) if isinstance(db, Ours) else db.query(sql)
    assert answer is not None, f"too slow: {sql}"
    return answer


def beside(work: str, ours: float, theirs: float, aim: float | None = None) -> Figure:
    return Figure(work, f"{ours / theirs:.2f} x of {theirs * 1000:,.0f} ms", f"at most {aim} x" if aim else "",
                  aim is None or ours <= aim * theirs)


def queries(build: pathlib.Path) -> Iterator[Figure]:
    times = []
    with both(build) as pair:
        systems: tuple[Ours | DuckDB, ...] = pair
        for db in systems:
            for table in tpch.TABLES:
                run(db, f"create view {table} as select * from read_parquet('{files(build)}/{table}.parquet')")
        for number, sql in tpch.queries().items():
            ours, theirs = medians_of([functools.partial(run, db, sql) for db in systems], TURNS)
            assert agree(ours.rows, theirs.rows), f"the answers to Q{number} differ"
            times.append((ours.cpu, theirs.cpu))
            yield beside(f"Q{number}", ours.cpu, theirs.cpu)
    ours_mean, their_mean = map(statistics.geometric_mean, zip(*times))
    yield beside("TPC-H from Parquet, geometric mean", ours_mean, their_mean, 1.0)


def load_and_write(build: pathlib.Path) -> Iterator[Figure]:
    """A load ends with a checkpoint. DuckDB has then compressed all rows, and RustDB only those that are frozen."""
    def load(db: Ours | DuckDB, more: list[str]) -> float:
        run(db, definition("lineitem"))
        copy = f"copy lineitem from '{files(build)}/lineitem.parquet' (format parquet)"
        return sum(run(db, sql).cpu for sql in (copy, *more, "checkpoint"))

    def write(db: Ours | DuckDB, name: str) -> float:
        return run(db, f"copy lineitem to '{files(build)}/{name}' (format parquet)").cpu

    with both(build) as (ours, duck):
        plain, frozen, theirs = medians([lambda: load(ours, []), lambda: load(ours, ["vacuum freeze lineitem"]),
                                         lambda: load(duck, [])])
        yield beside("loading lineitem", plain, theirs, 1.0)
        yield beside("the same, with VACUUM FREEZE", frozen, theirs)
        ours.settle()
        mine, theirs = medians([lambda: write(ours, "ours"), lambda: write(duck, "theirs")])
        yield beside("writing lineitem", mine, theirs, 1.0)
        digest = f"select count(*), bit_xor(hash(t))::text from read_parquet('{files(build)}/%s') t"
        assert run(duck, digest % "ours").rows == run(duck, digest % "theirs").rows
    mine, theirs = ((files(build) / name).stat().st_size for name in ("ours", "theirs"))
    yield Figure("the size of that file", f"{mine / theirs:.2f} x of {theirs / 1e6:,.0f} MB", "at most 1.1 x",
                 mine <= 1.1 * theirs)


def memory(build: pathlib.Path) -> Iterator[Figure]:
    """The peak of a new server's resident memory, while it reads all columns and writes them to another file."""
    def peak_mb(copies: int) -> float:
        with tempfile.TemporaryDirectory(prefix="rustdb-bench-") as name:
            folder = pathlib.Path(name)
            for i in range(copies):
                (folder / f"{i}.parquet").symlink_to(files(build) / "lineitem.parquet")
            with Ours(build, folder / "data", []) as ours:
                ours.do(f"copy (select * from read_parquet('{folder}/*.parquet')) to '{folder}/out' (format parquet)")
                status = pathlib.Path(f"/proc/{ours.pid()}/status").read_text(encoding="ascii")
        return int(status.split("VmHWM:")[1].split()[0]) / 1024

    once, tenfold = peak_mb(1), peak_mb(10)
    yield Figure("peak memory when rewriting ten times lineitem", f"{tenfold / once:.2f} x of {once:.0f} MB for one",
                 "at most 1.5 x", tenfold <= 1.5 * once)


if __name__ == "__main__":
    main([queries, load_and_write, memory], "Parquet files beside DuckDB", "files",
         f"TPC-H has scale {SCALE}, in files that DuckDB has written with Snappy. Times are CPU time on one thread, "
         f"as medians of {TURNS} turns, in multiples of DuckDB's. "
         f"The load average was {os.getloadavg()[0]:.0f} before.")
