#!/usr/bin/python3
"""Runs specification files (README.md) and compares the results with those expected. Speaks TAP.

    tests/isolation/run.py build/rustdb [FILE-OR-FOLDER ...]
    tools/oracle.sh tests/isolation/run.py postgres [FILE-OR-FOLDER ...]
"""
import argparse
import contextlib
import difflib
import functools
import os
import pathlib
import sys

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "support"), str(HERE.parents[1] / "tools")]
import schedule  # noqa: E402
from pgwire import Connection, PgError  # noqa: E402
from via_follower import suite_server  # noqa: E402
from spec import Spec, SpecError, read_results, write_results  # noqa: E402

POSTGRES = "postgres"
LINES_SHOWN_MAX = 120


def find_specs(places):
    return [Spec(path.resolve()) for place in map(pathlib.Path, places) for path in (sorted(place.rglob("*.spec")) if place.is_dir() else [place])]


@contextlib.contextmanager
def target(program, settings, complaints):
    """A function that connects. A server started here must stop cleanly and without a sanitizer's report, or its log joins the complaints."""
    if program == POSTGRES:
        yield functools.partial(Connection, host=os.environ["PGHOST"], port=int(os.environ["PGPORT"]))
        return
    with suite_server(program, *(word for setting in ["max_prepared_transactions=64", "fsync=off", *settings] for word in ("--set", setting))) as server:
        try:
            yield server.connect
        finally:
            status = server.stop()
            if report := server.sanitizer_report():
                complaints += report
            elif status != 0:
                complaints += [f"the server ended with status {status}", *server.log().splitlines()[-30:]]


def compare(expected, results):
    for key in {**expected, **results}:
        if expected.get(key) != results.get(key):
            yield "== {} [{}]".format(*key)
            yield from (line for line in difflib.ndiff(expected.get(key, []), results.get(key, [])) if not line.startswith("?"))


def judge_postgres(spec, results, record):
    if record:
        write_results(spec.path.with_suffix(".out"), results)
    yield from compare(read_results(spec.path.with_suffix(".out")), results)


def judge_rustdb(spec, results, record):
    """RustDB must answer as PostgreSQL, except where the specification gives a reason; and each reason must still explain something."""
    theirs, path = read_results(spec.path.with_suffix(".out")), spec.path.with_suffix(".rustdb.out")

    def deliberate(blocks):
        return {key: lines for key, lines in blocks.items() if lines != theirs.get(key) and (spec.only_rustdb or spec.differences_of(*key))}

    in_cluster = bool(os.environ.get("RDB_VIA_FOLLOWER"))
    if record and not in_cluster:
        write_results(path, deliberate(results))
    ours = deliberate(read_results(path))
    expected = {**theirs, **ours}
    if in_cluster:  # one read-write conflict fails a writer there
        stricter = spec.path.with_suffix(".cluster.out")
        if record:
            write_results(stricter, {key: lines for key, lines in results.items() if key[1] == "serializable" and lines != expected.get(key)})
        expected |= read_results(stricter)
    yield from compare(expected, results)
    for difference in spec.differences:
        if not any(difference in spec.differences_of(*key) for key in ours):
            yield f"no difference is recorded for: {difference.reason}"


def run(spec, options, shared):
    """Lines that say what is wrong."""
    complaints = []
    try:
        with contextlib.nullcontext(shared) if shared else target(options.program, options.set, complaints) as connect:
            results = schedule.play(spec, connect)
        complaints += (judge_postgres if options.program == POSTGRES else judge_rustdb)(spec, results, options.record)
    except (schedule.Stuck, PgError, OSError) as e:
        complaints += str(e).splitlines() or [repr(e)]
    return complaints


def run_all(specs, options, shared):
    print(f"1..{len(specs)}")
    failed = False
    for number, spec in enumerate(specs, 1):
        if spec.only_rustdb and options.program == POSTGRES:
            print(f"ok {number} - {spec.name} # SKIP {spec.only_rustdb}")
            continue
        complaints = run(spec, options, shared)
        failed |= bool(complaints)
        for line in complaints[:LINES_SHOWN_MAX]:
            print("#", line)
        print(f"{'not ok' if complaints else 'ok'} {number} - {spec.name}", flush=True)
    return int(failed)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", help=f"the program rustdb, or '{POSTGRES}' for the server at PGHOST and PGPORT")
    parser.add_argument("files", nargs="*", default=[HERE])
    parser.add_argument("--record", action="store_true", help="write NAME.out from PostgreSQL, or NAME.rustdb.out from RustDB")
    parser.add_argument("--set", action="append", default=[], metavar="NAME=VALUE", help="a setting of the RustDB server")
    parser.add_argument("--one-server", action="store_true", help="for all files: a new data directory takes seconds under a sanitizer")
    options = parser.parse_intermixed_args()
    try:
        specs = find_specs(options.files)
    except SpecError as e:
        return str(e)
    complaints = []
    with target(options.program, options.set, complaints) if options.one_server else contextlib.nullcontext() as shared:
        status = run_all(specs, options, shared)
    return "\n".join(complaints) or status


if __name__ == "__main__":
    sys.exit(main())
