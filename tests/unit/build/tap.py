"""The least of TAP: run(case, ...) calls each function, which raises to fail, and exits accordingly.

RDB_CASE in the environment picks the cases whose names contain it."""

import os
import subprocess
import sys
import traceback


class Skip(Exception):
    """Raised by a case that cannot run here; the text says why."""


def need_pgbench():
    if subprocess.run("pgbench --version", shell=True, capture_output=True, check=False).returncode != 0:
        raise Skip("pgbench comes with PostgreSQL's server")


def run(*cases):
    cases = [case for case in cases if os.environ.get("RDB_CASE", "") in case.__name__]
    print(f"1..{len(cases)}")
    failed = False
    for number, case in enumerate(cases, 1):
        try:
            case()
            print(f"ok {number} - {case.__name__}")
        except Skip as why:
            print(f"ok {number} - {case.__name__} # SKIP {why}")
        except Exception:
            failed = True
            print(f"not ok {number} - {case.__name__}")
            for line in traceback.format_exc().splitlines():
                print("# " + line)
    sys.exit(failed)
