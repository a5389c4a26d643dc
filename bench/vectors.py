#!/usr/bin/python3
"""Measures vector indexes beside pgvector's HNSW and Faiss. Writes reports/VECTORS.md and reports/VECTORS.svg.

    bench/vectors.py BUILD_FOLDER --pgvector FOLDER [--keep FOLDER] [--only TEXT] [--rows N]

Without --pgvector it measures RustDB alone. Then, and with --only or --rows, it prints the figures and writes nothing.
"""
import argparse
import contextlib
import dataclasses
import functools
import importlib
import os
import pathlib
import shutil
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from harness.figures import Figure, medians
from harness.systems import PostgreSQL18, RustDB, System, thread_seconds
from harness.vector_report import RECALL_AIM, Curve, time_at_aim, write_report
from workloads.vector_sets import NEAREST, SETS, Floats, Ids, VectorSet, binary, copy_blocks, drift, exact

psycopg = importlib.import_module("psycopg")

QUERIES, INSERTS, TURNS = 200, 100, 3
EFFORTS = (10, 20, 40, 80, 160, 320, 640, 1000)
OPERATORS = {"l2": "<->", "cosine": "<=>"}

Search = Callable[[int], tuple[list[list[int]], float]]  # from an effort to the rows found and the CPU time of a query


class Pgvector(PostgreSQL18):
    name = "pgvector"

    def __init__(self, programs: str, kept: pathlib.Path | None) -> None:
        super().__init__(programs)
        if kept is not None:
            data = pathlib.Path(self.folder, "data")
            if kept.exists():
                shutil.rmtree(data)
            else:
                kept.parent.mkdir(parents=True, exist_ok=True)
                data.rename(kept)
            data.symlink_to(kept.resolve())

    def settings(self) -> dict[str, str]:
        return {**super().settings(), "max_parallel_maintenance_workers": "0", "autovacuum": "off"}


class Table:
    """The table of one set in one server. Statements are prepared, and vectors are sent in binary."""

    def __init__(self, db: System, data: VectorSet) -> None:
        self.db, self.data = db, data
        self.connection = psycopg.connect(host=db.host, port=db.port, user="postgres", dbname="postgres",
                                          autocommit=True)
        self.link = self.connection.pgconn
        for sql in *db.session_settings, "set maintenance_work_mem = '2GB'", "create extension if not exists vector":
            self.do(sql)
        self.pid = db.pid() if isinstance(db, RustDB) else self.do("select pg_backend_pid()")

    def do(self, sql: str) -> Any:
        cursor = self.connection.execute(sql, prepare=False)
        return cursor.fetchone()[0] if cursor.description else None

    def load(self, ids: range, vectors: Floats) -> None:
        for block in copy_blocks(ids, vectors):
            with self.connection.cursor().copy("copy item from stdin (format binary)") as copy:
                copy.write(block)
        self.do("analyze item")

    def create(self) -> None:
        self.do(f"drop table if exists item; create table item(id int primary key, v vector({self.data.dimensions}))")

    def create_index(self) -> None:
        self.do(f"create index near on item using hnsw (v vector_{self.data.metric}_ops)")

    def build(self, vectors: Floats) -> tuple[float, float]:
        """CPU seconds and bytes of the index. A kept directory remembers them."""
        if self.do("select to_regclass('built') is null"):
            self.create()
            self.load(range(len(vectors)), vectors)
            self.db.settle()
            before = self.db.cpu_seconds()
            self.create_index()
            seconds = self.db.cpu_seconds() - before
            self.do(f"create table built as select {seconds} as seconds, pg_relation_size('near') as bytes")
            self.do("checkpoint")
        return float(self.do("select seconds from built")), float(self.do("select bytes from built"))

    def run(self, sql: str, vectors: Floats) -> tuple[list[list[int]], float]:
        """Once for each vector. Gives the rows of each run, and the mean CPU time."""
        values = [binary(vector) for vector in vectors]
        self.link.prepare(b"s", sql.encode())
        before = thread_seconds(self.pid)
        results = [self.link.exec_prepared(b"s", [value], [1]) for value in values]
        seconds = thread_seconds(self.pid) - before
        for result in results:
            if result.error_message:
                raise RuntimeError(f"{self.db.name}: {result.error_message.decode()}")
        self.do("deallocate s")
        return [[int(r.get_value(i, 0)) for i in range(r.ntuples)] for r in results], seconds / len(values)

    def search(self, queries: Floats, effort: int | None = None, every: int = 1) -> tuple[list[list[int]], float]:
        self.do(f"set hnsw.ef_search = {effort or 'default'}")
        condition = f"where id % {every} = 0" if every > 1 else ""
        order = f"order by v {OPERATORS[self.data.metric]} $1"
        return self.run(f"select id from item {condition} {order} limit {NEAREST}", queries)

    def insert(self) -> float:
        self.do("create sequence if not exists further")
        seconds = self.run("insert into item values (-nextval('further'), $1)", self.data.draw(INSERTS, None))[1]
        self.do("delete from item where id < 0")
        return seconds


def faiss_search(vectors: Floats, queries: Floats) -> Search:
    """Inverted lists of up to 128 principal components, with an exact re-ranking."""
    faiss = importlib.import_module("faiss")
    faiss.omp_set_num_threads(1)
    lists, dimensions = int(len(vectors) ** 0.5), vectors.shape[1]
    index = faiss.index_factory(dimensions, f"{'PCA128,' if dimensions > 128 else ''}IVF{lists},Flat,RFlat")
    index.train(vectors[::max(1, lists // 40)].copy())
    index.add(vectors)

    def search(effort: int) -> tuple[list[list[int]], float]:
        faiss.extract_index_ivf(index.base_index).nprobe = effort // 5
        index.k_factor = 2
        before = time.process_time()
        found = [index.search(query[None], NEAREST)[1][0].tolist() for query in queries]
        return found, (time.process_time() - before) / len(queries)
    return search


def recall(found: Sequence[Sequence[int]], truth: Ids) -> float:
    return sum(len(set(rows) & set(right)) for rows, right in zip(found, truth)) / truth.size


def curves_of(searches: dict[str, Search], truth: Ids) -> dict[str, Curve]:
    curves: dict[str, Curve] = {name: [] for name in searches}
    recalls = dict.fromkeys(searches, 0.0)

    def turn(name: str, effort: int) -> float:
        found, seconds = searches[name](effort)
        recalls[name] = recall(found, truth)
        return seconds

    for effort in EFFORTS:
        names = [name for name in searches if recalls[name] < 0.985 or effort <= 40]
        for name, seconds in zip(names, medians([functools.partial(turn, name, effort) for name in names], TURNS)):
            curves[name].append((recalls[name], seconds))
            print(f"{name}, effort {effort}: recall {recalls[name]:.3f} in {seconds * 1e6:,.0f} us", flush=True)
    return curves


def ratio(work: str, values: Sequence[float], unit: str, scale: float, aim: float) -> Figure:
    if len(values) == 1:
        return Figure(work, f"{values[0] * scale:,.1f} {unit}")
    ours, theirs = values
    return Figure(work, f"{ours / theirs:.2f} x of {theirs * scale:,.0f} {unit}", f"at most {aim:.2f} x",
                  ours <= aim * theirs)


def default_recall(work: str, tables: Sequence[Table], vectors: Floats, queries: Floats, every: int = 1) -> Figure:
    truth = exact(vectors, queries, every)
    (found, seconds), *peers = [table.search(queries, every=every) for table in tables]
    beside = "".join(f" (pgvector: {recall(theirs, truth):.2f} in {took * 1e3:.2f} ms)" for theirs, took in peers)
    return Figure(work, f"{recall(found, truth):.3f} in {seconds * 1e3:.2f} ms{beside}", f"at least {RECALL_AIM}",
                  recall(found, truth) >= RECALL_AIM)


def changes(ours: Table, vectors: Floats, queries: Floats) -> Iterator[Figure]:
    replaced = range(1, len(vectors), 2)
    vectors[replaced] = ours.data.draw(len(replaced), 3)
    ours.do("delete from item where id % 2 = 1")
    ours.load(replaced, vectors)
    yield default_recall("recall after half the rows are replaced", [ours], vectors, queries)
    if ours.data.generator is drift:
        ours.create()
        ours.create_index()
        ours.load(range(len(vectors)), vectors)
        yield default_recall("recall of an index made on the empty table", [ours], vectors, queries)


def measure(tables: Sequence[Table], out_curves: dict[str, Curve]) -> Iterator[Figure]:
    data = tables[0].data
    vectors, queries = data.draw(data.rows, 1), data.draw(QUERIES, 2)
    seconds, sizes = zip(*(table.build(vectors) for table in tables))
    yield ratio("build", seconds, "s", 1, 1 / 10)
    yield ratio("size of the index", sizes, "MB", 2 ** -20, 1 / 4)
    searches: dict[str, Search] = {table.db.name: functools.partial(table.search, queries) for table in tables}
    if len(tables) > 1:
        searches["Faiss"] = faiss_search(vectors, queries)
    out_curves.update(curves_of(searches, exact(vectors, queries)))
    times = [time_at_aim(curve) for curve in out_curves.values()]
    yield ratio(f"search at a recall of {RECALL_AIM}", times[:2], "us", 1e6, 1 / 3)
    for limit in times[2:]:
        yield Figure("the same, beside Faiss", f"{times[0] / limit:.2f} x of {limit * 1e6:,.0f} us")
    yield default_recall("recall by default", tables, vectors, queries)
    for every, step in (2, 4), (100, 1), (10000, 10):
        yield default_recall(f"recall under a filter that keeps {100 / every:g} %", tables, vectors,
                             queries[::step], every)
    yield ratio("insert", medians([table.insert for table in tables], TURNS), "us", 1e6, 1 / 3)
    yield from changes(tables[0], vectors, queries)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=pathlib.Path)
    parser.add_argument("--pgvector", help="an installation of PostgreSQL 18 with pgvector")
    parser.add_argument("--keep", type=pathlib.Path, help="keeps pgvector's indexes and their build times")
    parser.add_argument("--only", default="", help="the sets whose names contain this")
    parser.add_argument("--rows", type=int, help="in place of each set's own number")
    options = parser.parse_args()
    os.sched_setaffinity(0, sorted(os.sched_getaffinity(0))[:2])
    figures: dict[str, list[Figure]] = {}
    curves: dict[str, dict[str, Curve]] = {}
    for data in (dataclasses.replace(s, rows=options.rows or s.rows) for s in SETS if options.only in s.name):
        with contextlib.ExitStack() as stack:
            servers = [stack.enter_context(RustDB(options.build / "rustdb"))]
            if options.pgvector:
                kept = options.keep and options.keep / data.name
                servers.append(stack.enter_context(Pgvector(options.pgvector, kept)))
            for f in measure([Table(db, data) for db in servers], curves.setdefault(data.name, {})):
                figures.setdefault(data.name, []).append(f)
                print(f"{data.name}: {f.work}: {f.result} {f.verdict}", flush=True)
    if options.pgvector and not options.only and not options.rows:
        write_report(figures, curves, options.keep is not None)


if __name__ == "__main__":
    main()
