#!/usr/bin/python3
"""Runs the tools of operators against RustDB and against PostgreSQL, and compares what they report. Speaks TAP.

    tests/clients/operators/run.py PROGRAM [NAME ...]

Each NAME is a script of this folder. It finds its server in PGHOST and PGPORT, and prints one line for each finding.
`tools/install-deps.sh operators` installs the tools.
"""
import difflib
import os
import pathlib
import re
import subprocess
import sys

from server import Server

HERE = pathlib.Path(__file__).resolve().parent
SETTINGS = ["logging_collector=on", "log_destination=stderr,csvlog,jsonlog",
            "log_rotation_size=0", "log_rotation_age=0"]
# For each script, patterns for the findings that differ, each of which must occur.
DIFFERENCES: dict[str, list[str]] = {
    "badger": [],
    "activity": [],
    "nagios": ["^txn_wraparound: 0 OK"],  # it names no database, because every age is 0
    "playbook": [],
    "odbc": [],
}


def findings(name: str, *wrapper: str, **environment: str) -> list[str]:
    done = subprocess.run([*wrapper, sys.executable, str(HERE / f"{name}.py")], text=True, capture_output=True,
                          check=False, env={**os.environ, **environment})
    assert done.returncode == 0 and done.stdout, done.stdout + done.stderr
    return done.stdout.splitlines()


def compare(name: str) -> str:
    theirs = findings(name, str(HERE.parents[2] / "tools/oracle.sh"),
                      RDB_ORACLE_OPTIONS=" ".join(f"-c {setting}" for setting in SETTINGS))
    with Server(sys.argv[1], *(word for setting in SETTINGS for word in ("--set", setting))) as s:
        ours = findings(name, PGHOST=s.folder, PGPORT=str(s.port), PGUSER="postgres")
    changed = [line for line in difflib.ndiff(theirs, ours) if line[0] in "+-"]
    unknown = [line for line in changed if not any(re.search(known, line[2:]) for known in DIFFERENCES[name])]
    mended = [known for known in DIFFERENCES[name] if not any(re.search(known, line[2:]) for line in changed)]
    assert not unknown and not mended, "\n".join(["- PostgreSQL, + RustDB", *unknown, *mended])
    return f"{len(theirs) - sum(line[0] == '-' for line in changed)} of PostgreSQL's {len(theirs)} findings"


def main() -> bool:
    names = sys.argv[2:] or list(DIFFERENCES)
    print(f"1..{len(names)}")
    failed = False
    for number, name in enumerate(names, 1):
        try:
            verdict, text = "ok", compare(name)
        except AssertionError as error:
            verdict, text, failed = "not ok", str(error), True
        print("".join(f"# {line}\n" for line in text.splitlines()) + f"{verdict} {number} - {name}", flush=True)
    return failed


if __name__ == "__main__":
    sys.exit(main())
