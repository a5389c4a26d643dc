#!/usr/bin/python3
"""Runs a build directory's tests and counts their single cases.

    tools/run_tests.py BUILD_DIR [--short | --long | --longest] [--threaded] [--part K/N] [arguments of meson test...]

--longest runs the tests that tests/longest.txt names, --long the others that tests/long.txt names, and --short all the
rest. --threaded leaves out those of tests/single_threaded.txt. --part runs the K-th of every N tests that remain.

Meson runs the programs and keeps their TAP output; this adds up the cases in it. The last line is
`N passed, N failed[, N skipped]`. Exit status 1 when a case or a program failed, or when nothing ran.
With RDB_TEST_TALLY in the environment the three numbers are also appended to that file, and with RDB_TEST_FAILURES
the failed cases and their reasons to that one. With RDB_LISTED_SKIPS_ONLY a skip fails unless tests/skips.txt lists it.
"""

import argparse
import fnmatch
import json
import os
import pathlib
import re
import subprocess
import sys

MESON = "/usr/bin/meson" if os.path.exists("/usr/bin/meson") else "meson"
ROOT = pathlib.Path(__file__).resolve().parents[1]
LONG_TESTS = ROOT / "tests/long.txt"
LONGEST_TESTS = LONG_TESTS.with_name("longest.txt")
SINGLE_THREADED = LONG_TESTS.with_name("single_threaded.txt")
LISTED_SKIPS = LONG_TESTS.with_name("skips.txt")
SKIP = re.compile(r"^(?:(?:ok|1\.\.0)\b[^#\n]*# *skip|not ok\b[^#\n]*# *(?:skip|todo))\b *(.*)", re.I | re.M)
PLAN = re.compile(r"1\.\.(\d+)")
CASE = re.compile(r"(not )?ok\b[^#]*(?:#\s*(skip|todo)\b)?", re.IGNORECASE)


def count_tap(text):
    """(passed, failed, skipped, planned) of one program's TAP output. A failing `# TODO` case counts as skipped."""
    passed = failed = skipped = planned = 0
    for line in text.splitlines():
        if plan := PLAN.match(line):
            planned += int(plan[1])
        elif case := CASE.match(line):
            directive = (case[2] or "").lower()
            if directive == "skip" or (directive == "todo" and case[1]):
                skipped += 1
            elif case[1]:
                failed += 1
            else:
                passed += 1
    return passed, failed, skipped, planned


def count_program(output, result, returncode):
    """(passed, failed, skipped) of one program. Planned cases that a crash or a time-out swallowed have failed."""
    passed, failed, skipped, planned = count_tap(output)
    failed += max(0, planned - passed - failed - skipped)
    if result == "SKIP" and passed + failed + skipped == 0:
        skipped = 1
    elif result == "FAIL" and returncode == 0 and skipped > 0:
        pass  # cmocka writes "not ok 1 # SKIP", which meson takes for a failure
    elif result not in ("OK", "SKIP", "EXPECTEDFAIL") and failed == 0:
        failed = 1  # such as a sanitizer's report at exit, or a program that printed nothing
    return passed, failed, skipped


def failed_cases(output: str, most: int = 5, lines_each: int = 8) -> list[str]:
    """The first cases that failed, each with the start, the exceptions and the end of its diagnostics."""
    found = []
    for case in re.findall(r"^not ok\b[^#\n]*(?:\n#.*)*$", output, re.MULTILINE)[:most]:
        lines = [line[:300] for line in case.splitlines()]
        raised = [line for line in lines[lines_each:-lines_each] if re.match(r"# [\w.]+(Error|Expired)\b", line)]
        found += lines[:lines_each] + raised[:lines_each] + lines[lines_each:][-lines_each:]
    return found


def unlisted_skips(name: str, output: str, skipped: int, listed_text: str) -> list[str]:
    """Those of a program's `skipped` cases that match no pattern of skips.txt, each as "TEST: REASON"."""
    patterns = [line for line in listed_text.splitlines() if not line.startswith("#")]
    reasons = (SKIP.findall(output) + ["no reason is given"] * skipped)[:skipped]
    skips = [f"{name}: {reason}" for reason in reasons]
    return [skip for skip in skips if not any(fnmatch.fnmatchcase(skip, pattern) for pattern in patterns)]


def summary(passed, failed, skipped):
    return f"{passed} passed, {failed} failed" + (f", {skipped} skipped" if skipped else "")


def registered(build_dir: str) -> list[dict]:
    """Meson's descriptions of all tests."""
    return json.loads(pathlib.Path(build_dir, "meson-info/intro-tests.json").read_text(encoding="utf-8"))


def pick(names: list[str], listing: pathlib.Path, listed: bool) -> list[str]:
    """The names that match a pattern of the file, or all others."""
    patterns = re.sub("#.*", "", listing.read_text(encoding="utf-8")).split()
    return [name for name in names if any(fnmatch.fnmatchcase(name, pattern) for pattern in patterns) == listed]


def with_chosen_names(tests: list[dict], arguments: list[str]) -> list[str]:
    """The arguments for Meson, with the names of the tests in place of our own options."""
    parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
    for flag in "--short", "--long", "--longest", "--threaded":
        parser.add_argument(flag, action="store_true")
    parser.add_argument("--part", default="1/1")
    options, rest = parser.parse_known_args(arguments)
    if rest == arguments:
        return rest
    suites = {f"rustdb:{value}" for flag, value in zip(rest, rest[1:]) if flag == "--suite"}
    names = [test["name"] for test in tests if not suites or suites.intersection(test["suite"])]
    if options.short or options.long or options.longest:
        names = pick(names, LONGEST_TESTS, options.longest)
    if options.short or options.long:
        names = pick(names, LONG_TESTS, options.long)
    if options.threaded:
        names = pick(names, SINGLE_THREADED, False)
    part, parts = map(int, options.part.split("/"))
    return rest + (names[part - 1::parts] or sys.exit("No test is chosen."))


def test_environment() -> dict[str, str]:
    """Our environment, with the modules that test scripts share at the front of PYTHONPATH."""
    folders = [str(ROOT / "tests/support"), str(ROOT / "tools"), os.environ.get("PYTHONPATH")]
    return os.environ | {"PYTHONPATH": os.pathsep.join(filter(None, folders))}


def main(build_dir, meson_args):
    meson_args = with_chosen_names(registered(build_dir), meson_args)
    log = os.path.join(build_dir, "meson-logs", "testlog.json")
    if os.path.exists(log):
        os.unlink(log)  # never count an earlier run
    status = subprocess.run([MESON, "test", "-C", build_dir, "--print-errorlogs", *meson_args],
                            env=test_environment()).returncode

    totals = [0, 0, 0]
    times = []
    listed = LISTED_SKIPS.read_text(encoding="utf-8") if os.environ.get("RDB_LISTED_SKIPS_ONLY") else "*"
    explained = False  # why meson's own status is not 0
    if os.path.exists(log):
        with open(log, encoding="utf-8") as lines:
            for line in lines:
                run = json.loads(line)
                name = run["name"].split(" / ")[-1]
                times.append((run["duration"], name))
                counts = count_program(run.get("stdout", ""), run["result"], run["returncode"])
                unlisted = unlisted_skips(name, run.get("stdout", ""), counts[2], listed)
                counts = counts[0], counts[1] + len(unlisted), counts[2] - len(unlisted)
                totals = [total + count for total, count in zip(totals, counts)]
                if counts[1]:
                    reasons = failed_cases(run.get("stdout", "")) or run.get("stderr", "").splitlines()[-8:]
                    reasons += [f"tests/skips.txt does not list the skip {skip}" for skip in unlisted]
                    report = "\n".join([f"FAILED {run['name']}: {summary(*counts)} ({run['result']})", *reasons])
                    print(report)
                    if failures := os.environ.get("RDB_TEST_FAILURES"):
                        with open(failures, "a", encoding="utf-8") as out:
                            print(report, file=out)
                elif run["result"] == "FAIL":
                    explained = True
                    print(f"Not a failure, only skipped cases: {run['name']}: {summary(*counts)}")
    if len(times) > 10:
        print("Slowest:", ", ".join(f"{name} {seconds:.0f} s" for seconds, name in sorted(times, reverse=True)[:10]))
    passed, failed, skipped = totals
    if status != 0 and failed == 0 and not explained:
        failed = 1  # the build broke, or meson itself failed
    if passed + failed == 0:
        print("No test ran.")

    if tally := os.environ.get("RDB_TEST_TALLY"):
        with open(tally, "a", encoding="utf-8") as out:
            out.write(f"{passed} {failed} {skipped}\n")
    print(summary(passed, failed, skipped), flush=True)
    return 0 if passed > 0 and failed == 0 else 1


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    sys.exit(main(sys.argv[1], sys.argv[2:]))
