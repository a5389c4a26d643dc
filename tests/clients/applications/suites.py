"""The test suites of pgTAP, pg_partman and asyncpg, and our own checks through psycopg 3.

    suites.py NAME SOURCE

Runs against the server that PGHOST and PGPORT name.
Prints one line for each result, as "script or class: text". run.py compares these lines with PostgreSQL's.
"""
import importlib
import os
import pathlib
import re
import subprocess
import sys
import unittest

import psycopg_checks

# These set up servers of their own, connect to the default port, or check the style of the source.
ASYNCPG_LEFT_OUT = {"test_connect", "test_adversity", "test__sourcecode", "test__environment"}


def psql(*arguments, **options):
    return subprocess.run(["psql", "-XAtq", *arguments], stdout=subprocess.PIPE, text=True, check=True,
                          **options).stdout


def run_scripts(scripts, folder):
    """A statement that fails is rolled back alone, so that the rest of its script counts."""
    for script in sorted(scripts):
        text = script.read_text(encoding="utf-8").replace("\\set ON_ERROR_STOP true", "")
        output = psql("-v", "ON_ERROR_ROLLBACK=1", input=text.replace("\\i test/setup.sql", "BEGIN;"), cwd=folder)
        # The names of partitions have the time, and the other server runs later.
        output = re.sub(r"_p20\d{6}(_\d{6})?", "_pTIME", output)
        for verdict, description in re.findall(r"^ *(ok|not ok) \d+(.*)", output, re.MULTILINE):
            print(f"{script.stem}: {verdict}{description}")


def pgtap(source):
    psql("-c", "create extension pgtap")
    # The performs_ scripts assert wall times.
    run_scripts((script for script in source.glob("test/sql/*.sql") if not script.stem.startswith("performs_")), source)


def pg_partman(source):
    psql("-c", "create extension pgtap; create schema partman; create extension pg_partman schema partman")
    run_scripts(source.glob("test/test-*.sql"), source)


def asyncpg(source):
    class Result(unittest.TextTestResult):
        def addSuccess(self, test):  # noqa: N802
            print(f"{type(test).__name__}: ok - {test.id().rpartition('.')[2]}")

        def addSubTest(self, test, subtest, err):  # noqa: N802
            super().addSubTest(test, subtest, err)
            if err is None:
                print(f"{type(test).__name__}: ok - a case of {test.id().rpartition('.')[2]}")
    sys.path.insert(0, str(source))
    # It waits for ever unless a notice names a line of PostgreSQL's source.
    del importlib.import_module("tests.test_listeners").TestLogListeners.test_log_listener_01
    names = [f"tests.{file.stem}" for file in sorted(source.glob("tests/test_*.py"))
             if file.stem not in ASYNCPG_LEFT_OUT]
    unittest.TextTestRunner(resultclass=Result).run(unittest.defaultTestLoader.loadTestsFromNames(names))


def psycopg(_):
    psycopg_checks.run()


if __name__ == "__main__":
    assert os.environ["PGHOST"] and os.environ["PGPORT"]
    os.environ.update(PGDATABASE="postgres", PGTZ="UTC")
    suites = {suite.__name__: suite for suite in (pgtap, pg_partman, asyncpg, psycopg)}
    suites[sys.argv[1]](pathlib.Path(sys.argv[2]))
