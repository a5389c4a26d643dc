#!/usr/bin/python3
"""Builds what one test needs, and runs it. `make check T=NAME` calls this.

    tools/check.py BUILD_DIR NAME

NAME is a test (wire/test_http), its last part (test_http), its source file, an .slt file or a .spec file.
RDB_CASE in the environment picks the cases whose names contain it. JOBS bounds the parallel work.
"""
import difflib
import os
import pathlib
import subprocess
import sys

import run_tests

ROOT = pathlib.Path(__file__).resolve().parents[1]
RUNNERS = {".slt": ROOT / "tests/sql", ".spec": ROOT / "tests/isolation"}


def build(build_dir: pathlib.Path, targets: list[str]) -> None:
    jobs = os.environ.get("JOBS", str(os.cpu_count()))
    if subprocess.run(["ninja", "-j", jobs, "-C", build_dir, *targets], check=False).returncode != 0:
        sys.exit(1)


def run_file(build_dir: pathlib.Path, name: str) -> int:
    """The file is named by its path, or by the end of its path below the suite's folder."""
    folder = RUNNERS[pathlib.Path(name).suffix]
    files = [pathlib.Path(name)] if os.path.isfile(name) else sorted(folder.rglob(name.lstrip("/")))
    if not files:
        sys.exit(f"There is no file {name}, nor one of that name below {folder.relative_to(ROOT)}.")
    if os.environ.get("RDB_CASE"):
        sys.exit(f"{name} runs only as a whole: leave CASE out.")
    build(build_dir, ["rustdb"])
    return subprocess.run([sys.executable, folder / "run.py", build_dir / "rustdb", *files], check=False).returncode


def matching(names: list[str], wanted: str) -> list[str]:
    path = pathlib.PurePath(wanted).with_suffix("")
    exact = [name for name in names if name == "/".join(path.parts[-2:])]
    return exact or [name for name in names if name.split("/")[-1] == path.name]


def run_registered(build_dir: pathlib.Path, wanted: str) -> int:
    build(build_dir, ["build.ninja"])  # a new test is then in Meson's list
    names = [test["name"] for test in run_tests.registered(str(build_dir))]
    found = matching(names, wanted)
    if not found:
        close = difflib.get_close_matches(wanted, names, cutoff=0.5)
        sys.exit(f"There is no test {wanted}." + (f" Similar names: {', '.join(close)}." if close else ""))
    return int(run_tests.main(str(build_dir), ["--verbose", *found]))


def main() -> int:
    if len(sys.argv) != 3 or not sys.argv[2].strip("./"):
        sys.exit("Name a test: make check T=NAME [CASE=TEXT]. NAME is a test, an .slt file or a .spec file.")
    run = run_file if pathlib.Path(sys.argv[2]).suffix in RUNNERS else run_registered
    return run(pathlib.Path(sys.argv[1]), sys.argv[2])


if __name__ == "__main__":
    sys.exit(main())
