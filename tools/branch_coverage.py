#!/usr/bin/python3
"""Prints which share of each module's lines and branches has run in a build with counters. `make coverage` calls this.

    tools/branch_coverage.py BUILD_DIR

BUILD_DIR/coverage.txt gets the same for each file, and BUILD_DIR/never_run.txt the functions that have not run. The
last column leaves out the branches of assertions, of failed allocations, and of TRY, which only passes an error on.
"""
import collections
import json
import pathlib
import re
import subprocess
import sys
from collections.abc import Iterator

KINDS = ("functions", "lines", "branches", "without error paths")
# Matches a line together with the next one.
ERROR_PATH = re.compile(r"\s*(TRY|ASSERT|ASSERT_SLOW)\(|(\s*if \(.*\n)?.*(nomem|no_memory)\(")
Counts = collections.Counter[tuple[str, bool]]  # by kind, and by whether it ran


def count_sources(build: pathlib.Path, notes: pathlib.Path) -> Iterator[tuple[str, Counts, list[str]]]:
    """The C files of one object, named from src/ on, with the functions that have not run. Headers do not count."""
    done = subprocess.run(["gcov", "--branch-probabilities", "--json-format", "--stdout", notes], capture_output=True,
                          check=True)
    for file in json.loads(done.stdout)["files"]:
        if name := re.fullmatch(r".*/src/(.*\.c)", file["file"]):
            text = (build / file["file"]).read_text(encoding="utf-8").split("\n")
            counts = Counts(("functions", function["execution_count"] > 0) for function in file["functions"])
            for line in file["lines"]:
                counts["lines", line["count"] > 0] += 1
                at = line["line_number"] - 1
                kinds = KINDS[2:3] if ERROR_PATH.match("\n".join(text[at:at + 2])) else KINDS[2:]
                counts.update((kind, branch["count"] > 0) for kind in kinds for branch in line["branches"])
            yield name[1], counts, [f"src/{name[1]}:{function['start_line']}: {function['name']}\n"
                                    for function in file["functions"] if function["execution_count"] == 0]


def share(counts: Counts, kind: str) -> str:
    total = counts[kind, True] + counts[kind, False]
    return f"{counts[kind, True] / total:.1%} of {total:6}" if total else "-"


def table(parts: dict[str, Counts]) -> str:
    rows = [["", *KINDS]] + [[name, *(share(parts[name], kind) for kind in KINDS)] for name in sorted(parts)]
    width = max(map(len, parts))
    return "".join(name.ljust(width) + "".join(cell.rjust(22) for cell in cells) + "\n" for name, *cells in rows)


def main(build: pathlib.Path) -> None:
    # A module without any counts has notes only from an earlier choice of modules.
    libraries = {path.parent for path in build.glob("src/librdb_*/*.gcda")}
    sources = [found for path in libraries for notes in path.glob("*.gcno") for found in count_sources(build, notes)]
    files = {name: counts for name, counts, _ in sources}
    if not files:
        sys.exit(f"No program of {build} has written counts.")
    modules: dict[str, Counts] = collections.defaultdict(Counts)
    for name, counts in files.items():
        modules[name.split("/")[0]] += counts
    (build / "coverage.txt").write_text(table(files), encoding="utf-8")
    never_run = sorted(place for _, _, places in sources for place in places)
    (build / "never_run.txt").write_text("".join(never_run), encoding="utf-8")
    print(table(modules), end="")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(pathlib.Path(sys.argv[1]))
