"""What all test scripts share: the report of a failed case, polling, and the path to both."""
import os
import pathlib
import re
import subprocess
import sys
import tempfile

import tap
from answers import WaitError, wait_until

ROOT = pathlib.Path(__file__).resolve().parents[3]
FAILING = """
import os, tap
LIMIT, UNRELATED = 7, 8

class Unprintable:
    def __repr__(self):
        raise ValueError

def check(found):
    assert found < LIMIT

def fails():
    long, odd = "a" + "x" * 10000 + "z", Unprintable()
    env = os.environ | {"ADDED": "1"}
    check(6 * 7)

def passes():
    pass

tap.run(fails, passes)
"""


def a_failed_assert_shows_its_values():
    with tempfile.NamedTemporaryFile("w", suffix=".py") as script:
        print(FAILING, file=script, flush=True)
        done = subprocess.run([sys.executable, script.name], capture_output=True, text=True, check=False,
                              env=os.environ | {"RDB_CASE": ""})
    lines = done.stdout.splitlines()
    assert done.returncode == 1
    assert [line for line in lines if not line.startswith("#")] == ["1..2", "not ok 1 - fails", "ok 2 - passes"]
    assert lines[-4:-1] == ["# Variables of check, line 10:", "#   LIMIT = 7", "#   found = 42"]
    assert re.search(r"long = 'ax{200,300} \.\.\. x{200,300}z'", done.stdout)
    assert "#   env = {'ADDED': '1'}" in lines
    assert "#   odd = <repr raised ValueError>" in lines


def polling_returns_the_first_true_value():
    results = iter([0, None, "found", "later"])
    assert wait_until(lambda: next(results)) == "found"
    assert wait_until(lambda: "at once", seconds=0) == "at once"


def polling_ignores_only_the_named_errors():
    divisors = iter([0, 0, 2])
    assert wait_until(lambda: 6 // next(divisors), ignoring=(ZeroDivisionError,)) == 3
    for ignoring, expected in ((), "division by zero"), ((ZeroDivisionError,), "for a quotient; last error: Zero"):
        try:
            wait_until(lambda: 1 / 0, "a quotient", 0.01, ignoring)
        except (ZeroDivisionError, WaitError) as error:
            assert expected in str(error)
        else:
            raise AssertionError("the wait has succeeded")


def scripts_leave_the_shared_folders_to_the_runners():
    runners = {ROOT / "tests" / suite / "run.py" for suite in ("sql", "isolation", "hunt")}
    edit = re.compile(r'^sys\.path.*(support"|"tools"|unit/build")', re.MULTILINE)
    editing = {path for path in ROOT.glob("tests/**/*.py") if edit.search(path.read_text(encoding="utf-8"))}
    assert editing == runners


tap.run(
    a_failed_assert_shows_its_values,
    polling_returns_the_first_true_value,
    polling_ignores_only_the_named_errors,
    scripts_leave_the_shared_folders_to_the_runners,
)
