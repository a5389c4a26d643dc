#!/usr/bin/python3
"""Times the searches of tests/support/search_forms.py beside pgvector. Writes bench/reports/VECTOR_FORMS.md.

    bench/vector_forms.py BUILD_FOLDER --pgvector FOLDER [--keep FOLDER] [--only TEXT]

With --only it prints the figures of the sets whose names contain the text, and writes nothing.
"""
import argparse
import functools
import importlib
import os
import pathlib
import time
from collections.abc import Iterator, Sequence

import numpy as np
from harness import REPORTS
from harness.figures import Figure, medians
from harness.systems import RustDB
from vectors import Pgvector, Table, ratio
from workloads.vector_sets import Floats, VectorSet, manifold

forms = importlib.import_module("search_forms")

SETS = [VectorSet(manifold, 40_000, 128, "cosine"), VectorSet(manifold, 10_000, 1536, "cosine")]
QUERIES, SLOW_QUERIES, SLOW_SECONDS, TURNS, AIM = 12, 1, 0.008, 3, 2

METHOD = """\
Written by `make bench-vector-forms` on {date}, on two processors with a load average of {load:.0f}.
Times are the server's CPU time, as medians of three turns, and ratios are RustDB's to pgvector's. Both get `USING hnsw`
with its defaults, prepared statements and no parallel workers. Where pgvector takes several milliseconds, it reads the
table. [search_forms.py](../../tests/support/search_forms.py) has the statements. About 3 rows are within the distance
`near`, and 300 within `far`. A radius and a cursor are exact in RustDB, while pgvector's index ends after about
40 rows.
"""


def compare(work: str, tables: Sequence[Table], sql: str, queries: Floats) -> Figure:
    def seconds(table: Table, count: int) -> float:
        return table.run(f"with unused as (select $1::vector) select 1 from ({sql}) rows" if "$1" not in sql else sql,
                         queries[:count])[1]

    count = SLOW_QUERIES if max(seconds(table, 1) for table in tables) > SLOW_SECONDS else QUERIES
    return ratio(work, medians([functools.partial(seconds, table, count) for table in tables], TURNS), "us", 1e6, AIM)


def measure(tables: Sequence[Table]) -> Iterator[Figure]:
    data = tables[0].data
    vectors, queries = data.draw(data.rows, 1), data.draw(QUERIES, 2)
    near, far = (f"{d:.4f}" for d in np.median(np.sort(1 - queries @ vectors.T), axis=0)[[2, 299]])
    for table in tables:
        table.build(vectors)
        table.do("set max_parallel_workers_per_gather = 0")
        if table.do("select to_regclass('source') is null"):
            table.do(forms.SCHEMA)
    for work, sql in (forms.FORMS | forms.EXACT_FORMS).items():
        yield compare(work.format(near="near", far="far"), tables, sql.format(near=near, far=far), queries)
    for role, policy in forms.ROLES.items():
        for table in tables:
            table.do(f"set role {role}")
        for work, sql in forms.POLICY_FORMS.items():
            yield compare(f"{work}, under {policy}", tables, sql.format(near=near, far=far), queries)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=pathlib.Path)
    parser.add_argument("--pgvector", required=True, help="an installation of PostgreSQL 18 with pgvector")
    parser.add_argument("--keep", type=pathlib.Path, help="keeps pgvector's indexes")
    parser.add_argument("--only", default="", help="the sets whose names contain this")
    options = parser.parse_args()
    os.sched_setaffinity(0, sorted(os.sched_getaffinity(0))[:2])
    lines = ["# Forms of vector searches beside pgvector", "",
             METHOD.format(date=time.strftime("%F"), load=os.getloadavg()[1])]
    for data in (s for s in SETS if options.only in s.name):
        lines += [f"## {data.name}", "", "| form | target | result | met |", "| --- | ---: | ---: | --- |"]
        with (RustDB(options.build / "rustdb") as ours,
              Pgvector(options.pgvector, options.keep and options.keep / data.name) as theirs):
            for f in measure([Table(ours, data), Table(theirs, data)]):
                lines.append(f"| {f.work} | {f.aim} | {f.result} | {f.verdict} |")
                print(lines[-1], flush=True)
        lines.append("")
    if not options.only:
        (REPORTS / "VECTOR_FORMS.md").write_text("\n".join(lines), encoding="utf-8")


if __name__ == "__main__":
    main()
