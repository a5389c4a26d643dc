#!/usr/bin/python3
"""Fills the schemas of applications on RustDB and PostgreSQL 18, measures each table, and writes reports/SCHEMAS.md.

With --scale, --only or --sizes it prints the report instead. It fails if the servers' answers differ.
"""
import argparse
import fnmatch
import os
import pathlib
import sys
from concurrent.futures import ThreadPoolExecutor
from itertools import repeat

HERE = pathlib.Path(__file__).resolve().parent
sys.path += [str(HERE.parent), str(HERE.parents[1] / "tools")]
from harness import REPORTS  # noqa: E402
from harness.systems import PostgreSQL18, RustDB, System  # noqa: E402
from pgwire import PgError  # noqa: E402
from schema_costs import CHANGED_PART, Meter, works  # noqa: E402
from schema_report import Measured, Run, all_figures, report  # noqa: E402
from schema_rows import UnknownType, rows_of  # noqa: E402
from schema_tables import Table, load_schema, preparation, read_tables  # noqa: E402

CORPUS = HERE.parents[2] / "shared/corpus/schemas"
ROWS = 1000  # of each table at scale 1
# No table's deferred work may fall into the time of the next.
SETTINGS = {"autovacuum": "off", "synchronous_commit": "off", "max_connections": "20"}


class Ours(RustDB):
    def settings(self) -> dict[str, str]:
        return {**super().settings(), **SETTINGS, "freeze_after": "-1"}

    def command(self) -> list[str]:
        return [*super().command(), "--locale", "C"]


class Theirs(PostgreSQL18):
    initdb_options = ("--auth=trust",)

    def settings(self) -> dict[str, str]:
        return {**super().settings(), **SETTINGS, "max_parallel_maintenance_workers": "0"}


def schema_name(path: pathlib.Path) -> str:
    return path.name.partition(".")[0]


def is_chosen(options: argparse.Namespace, *parts: str) -> bool:
    """The parts are a schema's name, and perhaps a table's."""
    return any(all(map(fnmatch.fnmatch, parts, pattern.split("."))) for pattern in (options.only or "*").split(","))


def measure_table(options: argparse.Namespace, meters: list[Meter], table: Table, run: Run) -> None:
    """What is not timed runs on both servers at once."""
    lines = rows_of(table, run.rows + 2 * max(1, run.rows // CHANGED_PART), options.keep)
    data = "".join(lines[:run.rows]).encode()
    with ThreadPoolExecutor() as threads:
        ours, theirs = costs = list(threads.map(Meter.load, meters, repeat(table), repeat(data)))
        for work in [] if options.sizes else works(table, lines[:run.rows], lines[run.rows:]):
            for meter, cost in zip(meters, costs):
                meter.run(table, work, cost)
        list(threads.map(Meter.finish, meters, repeat(table), costs))
    run.tables.append(Measured(table.title, ours.figures, theirs.figures))
    run.differences += [f"`{table.title}`: {what}" for what, a in ours.answers.items() if a != theirs.answers[what]]


def measure_schema(options: argparse.Namespace, systems: list[System], path: pathlib.Path, run: Run) -> None:
    name = schema_name(path)
    with ThreadPoolExecutor() as threads:
        our_errors, their_errors = threads.map(lambda db: load_schema(db, name, path), systems)
    run.differences += [f"`{name}`: only one server says: {error}" for error in sorted(our_errors ^ their_errors)]
    meters = [Meter(db, name) for db in systems]
    for sql in [*preparation(meters[1].connection), "vacuum"]:  # Or the first table would pay for the catalogs.
        for meter in meters:
            meter.connection.query(sql)
    for table in read_tables(meters[1].connection, name):
        try:
            if is_chosen(options, *table.title.split(".")):
                measure_table(options, meters, table, run)
        except (PgError, UnknownType) as e:
            run.failures.append(f"`{table.title}`: {e}")
            for meter in meters:  # Answers to the rest of a pipeline may be under way.
                meter.connection.close()
            meters = [Meter(db, name) for db in systems]
    for db, meter in zip(systems, meters):
        meter.connection.close()
        db.do(f'drop database "{name}"', "checkpoint")
    print(f"{name}: {len(run.tables)} tables of {run.rows} rows so far", file=sys.stderr)


def measure(options: argparse.Namespace, paths: list[pathlib.Path], scale: float) -> Run:
    run, ours, theirs = Run(int(ROWS * scale)), Ours(options.build / "rustdb"), Theirs(options.pg18.resolve())
    if options.port:
        ours.port, theirs.port = options.port, options.port + 1
    with ours, theirs:
        for path in paths:
            measure_schema(options, [ours, theirs], path, run)
    return run


def command_line() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=pathlib.Path, help="the folder with the program")
    parser.add_argument("--pg18", type=pathlib.Path, required=True, help="an installation of PostgreSQL 18")
    parser.add_argument("--schemas", type=pathlib.Path, default=CORPUS if CORPUS.is_dir() else HERE / "own",
                        help="a folder of NAME.sql and NAME.sql.zst (default: %(default)s)")
    parser.add_argument("--scale", type=float, nargs="+", help=f"times {ROWS} rows in each table (default: 1 10)")
    parser.add_argument("--only", help="schemas or tables, such as 'umami,danbooru.post*'")
    parser.add_argument("--sizes", action="store_true", help="measure no statements")
    parser.add_argument("--keep", type=pathlib.Path, help="the cache of rows (default: BUILD/bench/schemas)")
    parser.add_argument("--figures", type=pathlib.Path, help="gets every table's figures (default: KEEP/figures.tsv)")
    parser.add_argument("--port", type=int, help="RustDB takes this port, and PostgreSQL the next")
    options = parser.parse_args()
    if not PostgreSQL18.is_in(options.pg18.resolve()):
        parser.error(f"{options.pg18} has no PostgreSQL 18 that the user postgres can run")
    options.keep = options.keep or options.build / "bench/schemas"
    options.figures = options.figures or options.keep / "figures.tsv"
    return options


def main() -> None:
    options = command_line()
    os.sched_setaffinity(0, sorted(os.sched_getaffinity(0))[:2])
    paths = [path for path in sorted(options.schemas.glob("*.sql*")) if is_chosen(options, schema_name(path))]
    if not paths:
        sys.exit(f"{options.schemas} has no such schema")
    options.keep.mkdir(parents=True, exist_ok=True)
    runs = [measure(options, paths, scale) for scale in options.scale or (1, 10)]
    options.figures.write_text(all_figures(runs), encoding="utf-8")
    text = report([schema_name(path) for path in paths], runs)
    if options.scale or options.only or options.sizes:
        print(text)
    else:
        (REPORTS / "SCHEMAS.md").write_text(text, encoding="utf-8")
    if any(run.differences for run in runs):
        sys.exit("the servers' answers differ")


if __name__ == "__main__":
    main()
