#!/usr/bin/python3
"""Runs generated queries of ORMs and GraphQL servers on RustDB and PostgreSQL 18, and writes reports/PLANS.md.

With --queries, --family, --only or --print it prints the results instead. It fails if the servers' answers differ.
"""
import argparse
import pathlib
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:1] = [str(HERE.parent), str(HERE.parent / "schemas"), str(HERE.parents[1] / "tools")]
from harness import REPORTS  # noqa: E402
from harness.systems import PostgreSQL18, RustDB, System  # noqa: E402
from plans.costs import MEASURED_RUNS, Meter  # noqa: E402
from plans.load import load  # noqa: E402
from plans.queries import FAMILIES, Query, family_of, generate  # noqa: E402
from plans.report import SLOW, Measured, report  # noqa: E402
from plans.schemas import present_applications, read_schema  # noqa: E402

QUERIES = 2000
REPEATS = 3  # of the measurement of an outlier
CERTAIN_MS = 100  # Noise does not explain a run that takes so much more than it may.
# No deferred work may fall into the time of a query.
SETTINGS = {"autovacuum": "off", "synchronous_commit": "off", "max_connections": "40", "max_wal_size": "256MB",
            "timezone": "UTC"}


class Ours(RustDB):
    def settings(self) -> dict[str, str]:
        return {**super().settings(), **SETTINGS, "buffer_pool_size": "1GB", "memory_limit": "1GB",
                "freeze_after": "-1"}

    def command(self) -> list[str]:
        return [*super().command(), "--locale", "C"]


class Theirs(PostgreSQL18):
    initdb_options = ("--auth=trust", "--no-sync")

    def settings(self) -> dict[str, str]:
        return {**super().settings(), **SETTINGS, "shared_buffers": "1GB"}


def copy_folder(source: pathlib.Path, target: pathlib.Path) -> None:
    shutil.rmtree(target, ignore_errors=True)
    subprocess.run(["cp", "-a", source, target], check=True)


def kept_folder(keep: pathlib.Path, db: System) -> pathlib.Path:
    return keep / db.name.split()[0].lower()


def load_and_keep(systems: list[System], keep: pathlib.Path | None) -> None:
    load(systems, present_applications(), 1)
    for db in systems:
        db.do("checkpoint")
        if keep:
            keep.mkdir(parents=True, exist_ok=True)
            db.stop()
            copy_folder(pathlib.Path(db.folder, "data"), kept_folder(keep, db))
            db.start()


def warm_up(systems: list[System], queries: list[Query]) -> None:
    """Reads the tables into both pools. RustDB's statistics are those that the measured program gathers."""
    for application in present_applications():
        for db in systems if any(q.database == application.name for q in queries) else ():
            session = db.connect(application.name)
            for table in application.rows:
                session.query(f"{'analyze' if isinstance(db, RustDB) else 'select count(*) from'} {table}")
            session.close()


def confirmed(meters: list[Meter], m: Measured) -> Measured:
    """Measures an outlier again, on one server at a time. Each figure becomes the least that was seen."""
    for _ in range(REPEATS):
        excess = max((m.ours.ms[figure] - SLOW * m.theirs.ms[figure] for figure in m.ratios), default=0)
        if not 0 < excess < CERTAIN_MS:
            break
        for meter, costs in zip(meters, (m.ours, m.theirs)):
            again = meter.measure(m.query).ms
            costs.ms = {figure: min(ms, again.get(figure, ms)) for figure, ms in costs.ms.items()}
    return m


def measure(meters: list[Meter], queries: list[Query]) -> list[Measured]:
    with ThreadPoolExecutor() as threads:
        ours, theirs = threads.map(lambda meter: [meter.measure(query) for query in queries], meters)
    return [confirmed(meters, Measured(*each)) for each in zip(queries, ours, theirs)]


def describe(meters: list[Meter], m: Measured) -> None:
    query = m.query
    print(m.summary(), m.fault, query.sql, sep="\n")
    for run, values in enumerate(query.values):
        print(f"run {run + 1}: {values}", *(f"tenant {tenant}" for tenant in query.tenants[run:run + 1]))
    for run in MEASURED_RUNS if query.values[0] != query.values[-1] or query.tenants else [0]:
        for meter, mode in (meters[0], "literals"), (meters[0], "parameters"), (meters[1], "literals"):
            print(f"\n{meter.db.name}, with the values of run {run + 1} as {mode}:\n{meter.explain(query, mode, run)}")
    print()


def run(options: argparse.Namespace, systems: list[System]) -> list[Measured]:
    schemas = [read_schema(systems[1].connect(a.name), a) for a in present_applications()]
    numbers = options.only or [n for n in range(options.queries or QUERIES)
                               if not options.family or family_of(n).name in options.family]
    queries = [generate(schemas, options.seed, number) for number in numbers]
    warm_up(systems, queries)
    meters = [Meter(db, place, options.timeout) for place, db in enumerate(systems)]
    measured = measure(meters, queries)
    for m in measured if options.only else ():
        describe(meters, m)
    return measured


def command_line() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=pathlib.Path, help="the program, or the folder with it")
    parser.add_argument("--pg18", type=pathlib.Path, required=True, help="an installation of PostgreSQL 18")
    parser.add_argument("--seed", type=int, default=1, help="decides the queries and their values, but not the data")
    parser.add_argument("--queries", type=int, help=f"takes the queries with lower numbers (default: {QUERIES})")
    parser.add_argument("--family", nargs="+", choices=[f.name for f in FAMILIES], help="takes only these of them")
    parser.add_argument("--only", type=int, nargs="+", metavar="ID", help="prints these queries with values and plans")
    parser.add_argument("--print", action="store_true", help=f"prints the report, and each query over {SLOW}")
    parser.add_argument("--timeout", type=int, default=2000, help="of a run, in milliseconds (default: %(default)s)")
    parser.add_argument("--keep", type=pathlib.Path, help="keeps the loaded data, of which later runs take a copy")
    parser.add_argument("--port", type=int, help="RustDB takes this port, and PostgreSQL the next")
    options = parser.parse_args()
    if not PostgreSQL18.is_in(options.pg18.resolve()):
        parser.error(f"{options.pg18} has no PostgreSQL 18 that the user postgres can run")
    return options


def main() -> None:
    options = command_line()
    ours = Ours(options.build / "rustdb" if options.build.is_dir() else options.build)
    theirs = Theirs(options.pg18.resolve())
    if options.port:
        ours.port, theirs.port = options.port, options.port + 1
    systems: list[System] = [ours, theirs]
    is_kept = options.keep and all(kept_folder(options.keep, db).is_dir() for db in systems)
    for db in systems if is_kept else ():
        copy_folder(kept_folder(options.keep, db), pathlib.Path(db.folder, "data"))
    with ours, theirs:
        if not is_kept:
            load_and_keep(systems, options.keep)
        measured = run(options, systems)
    text = report(measured, options.seed, [a.name for a in present_applications()])
    if options.queries or options.family or options.print:
        print(text, *(m.summary() for m in sorted(measured, key=lambda m: -m.worst) if m.worst > SLOW), sep="\n")
    elif not options.only:
        (REPORTS / "PLANS.md").write_text(text, encoding="utf-8")
    if any(m.fault for m in measured):
        sys.exit("the servers' answers differ")


if __name__ == "__main__":
    main()
