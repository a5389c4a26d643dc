#!/usr/bin/python3
"""Measures large changes of an indexed table, a queue under an old snapshot and a cold index scan beside PostgreSQL,
and writes bench/reports/BULK.md.

    bench/bulk.py BUILD_FOLDER [--only TEXT]

BULK_ROWS (1,000,000) and BULK_SECONDS (600, of the queue) in the environment make a shorter run. The small pool
shrinks with the rows.
"""
import os
import pathlib
import time
from collections.abc import Iterator
from typing import Any

from harness.figures import Figure, main
from harness.systems import POOL_MB, PostgreSQL, RustDB, System

ROWS = int(os.environ.get("BULK_ROWS", "1000000"))
SECONDS = int(os.environ.get("BULK_SECONDS", "600"))
SMALL_POOL_MB = max(64 * ROWS // 1000000, 8)

TABLE = ("drop table if exists t",
         "create table t (id int not null, customer int not null, token text not null, state int not null, note text)",
         """insert into t select i, abs(hashtext(i::text)) % ({rows} / 10), md5(i::text), i % 7, repeat('x', 40)
             from generate_series(1, {rows}) i""",
         "alter table t add primary key (id)", "create index on t (customer)", "create unique index on t (token)",
         "create index on t (state, customer)")

# In a procedure, since round trips would hide the work, and leave fewer dead rows behind.
JOBS = """
create procedure jobs(n int) language plpgsql as $$
begin
    for i in 1..n loop
        insert into job (payload) values ('work');
        delete from job where id = (select id from job order by id limit 1 for update skip locked);
        commit;
    end loop;
end $$"""


class Ours(RustDB):
    def __init__(self, build: pathlib.Path, pool_mb: int) -> None:
        super().__init__(build / "rustdb")
        self.pool_mb = pool_mb

    def settings(self) -> dict[str, str]:
        return {**super().settings(), "buffer_pool_size": f"{self.pool_mb}MB"}


class Theirs(PostgreSQL):
    def __init__(self, pool_mb: int) -> None:
        super().__init__()
        self.pool_mb = pool_mb

    def settings(self) -> dict[str, str]:
        return {**super().settings(), "shared_buffers": f"{self.pool_mb}MB", "autovacuum": "off"}


def fill(db: System, rows: int) -> None:
    db.do(*(sql.format(rows=rows) for sql in TABLE))


def cost(db: System, *statements: str, rows: int = ROWS) -> tuple[float, float]:
    """CPU seconds of the statements on a new table with a VACUUM after them, and the seconds that the last one took."""
    fill(db, rows)
    db.settle()
    c = db.session()
    cpu, took = db.cpu_seconds(), 0.0
    for sql in statements:
        begin = time.monotonic()
        c.query(sql)
        took = time.monotonic() - begin
    c.query("vacuum t")
    cpu = db.cpu_seconds() - cpu
    c.close()
    return cpu, took


def ratio(work: str, ours: float, theirs: float, aim: float) -> Figure:
    return Figure(work, f"{ours / theirs:.2f} x ({ours:.2f} and {theirs:.2f} s)", f"at most {aim} x",
                  ours <= aim * theirs)


def changes(build: pathlib.Path, pool_mb: int, delete_aim: float, update_aim: float) -> Iterator[Figure]:
    size = f"{ROWS:,} rows, four indexes, pool of {pool_mb} MB"
    with Ours(build, pool_mb) as ours, Theirs(pool_mb) as theirs:
        deleted = [cost(db, "delete from t")[0] for db in (ours, theirs)]
        yield ratio(f"DELETE with its clean-up: {size}", deleted[0], deleted[1], delete_aim)
        undone = [cost(db, "begin", "update t set customer = customer + 1", "rollback") for db in (ours, theirs)]
        yield ratio(f"UPDATE of a key, ROLLBACK and clean-up: {size}", undone[0][0], undone[1][0], update_aim)
        yield Figure("that ROLLBACK answers after", f"{undone[0][1] * 1000:.0f} ms", "100 ms", undone[0][1] <= 0.1)


def changes_in_memory(build: pathlib.Path) -> Iterator[Figure]:
    return changes(build, POOL_MB, 1.5, 1)


def changes_in_small_pool(build: pathlib.Path) -> Iterator[Figure]:
    return changes(build, SMALL_POOL_MB, 2, 2)


def job_us(db: System, c: Any, seconds: float) -> float:
    """Adds and takes jobs for so long; returns the server's CPU time for one."""
    jobs, cpu, end = 0, db.cpu_seconds(), time.monotonic() + seconds
    while time.monotonic() < end:
        c.query("call jobs(1000)")
        jobs += 1000
    return float(db.cpu_seconds() - cpu) / jobs * 1e6


def queue(build: pathlib.Path) -> Iterator[Figure]:
    with Ours(build, POOL_MB) as db:
        db.do("create table job (id bigserial primary key, payload text)",
              "insert into job (payload) select 'work' from generate_series(1, 1000)", "analyze", JOBS)
        worker, reader = db.session(), db.session()
        worker.query("set synchronous_commit = off")
        alone = job_us(db, worker, SECONDS / 10)
        reader.query("begin isolation level repeatable read")
        before = reader.query("select min(id), count(*) from job")[-1].rows
        tenths = [job_us(db, worker, SECONDS / 10) for _ in range(10)]
        assert reader.query("select min(id), count(*) from job")[-1].rows == before
        yield Figure(f"a job of a queue under an old snapshot: the last tenth of {SECONDS} s against the first",
                     f"{tenths[-1] / tenths[0]:.2f} x ({tenths[-1]:.0f} and {tenths[0]:.0f} us; {alone:.0f} without)",
                     "at most 1.3 x", tenths[-1] <= 1.3 * tenths[0])
        worker.close()
        reader.close()


def cold_scan_seconds(db: System, sql: str) -> float:
    db.restart_cold()
    c = db.session()
    c.query("set enable_seqscan = off; set enable_bitmapscan = off")
    begin = time.monotonic()
    c.query(sql)
    took = time.monotonic() - begin
    c.close()
    return took


def cold_index_scan(build: pathlib.Path) -> Iterator[Figure]:
    with Ours(build, POOL_MB) as db:
        fill(db, ROWS)
        db.settle()
        whole = cold_scan_seconds(db, "set enable_seqscan = on; select max(note) from t")
        for order, condition in (("in the table's order", "id > 0"), ("scattered", f"customer < {ROWS // 200}")):
            took = cold_scan_seconds(db, f"select max(note) from t where {condition}")
            yield Figure(f"wall time of an index scan from disk, {order}, against a scan of the table",
                         f"{took / whole:.2f} x ({took:.2f} and {whole:.2f} s)")


if __name__ == "__main__":
    main((changes_in_memory, changes_in_small_pool, queue, cold_index_scan), "Large changes and old snapshots", "bulk",
         "Ratios are of the server's CPU time to PostgreSQL 15's with VACUUM, unless a row says otherwise;")
