#!/usr/bin/python3
"""Applies each patch of plants/ to a copy of the tree, builds that, and hunts until a failure shows."""
import argparse
import filecmp
import pathlib
import re
import shutil
import subprocess
import sys
import time

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
SETUP = ["-Doptimization=1", "-Dc_args=-g1", "-Dslow_checks=enabled", "-Dc_link_args=-fuse-ld=mold"]
SEEDS_FOR_EACH = 1000
FOUND_SHARE_MIN = .9


class Copy:
    """The files that git tracks, as they are now. A copy that is there already is updated, and keeps its build."""

    def __init__(self, folder: pathlib.Path, jobs: int) -> None:
        self.folder, self.jobs = folder, jobs
        for name in subprocess.check_output(["git", "ls-files", "-z"], cwd=ROOT, text=True).split("\0"):
            source, target = ROOT / name, folder / name
            if source.is_file() and not (target.exists() and filecmp.cmp(source, target, shallow=False)):
                target.parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(source, target)
        self.run("tools/configure.sh", "build-test", *SETUP)

    def run(self, *command: str) -> None:
        subprocess.run(command, cwd=self.folder, check=True, text=True,
                       stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def build(self, name: str) -> pathlib.Path:
        self.run("ninja", "--quiet", f"-j{self.jobs}", "-C", "build-test", "rustdb")
        shutil.copy(self.folder / "build-test/rustdb", self.folder / name)
        return self.folder / name

    def build_with(self, patch: pathlib.Path) -> pathlib.Path:
        command = "patch", "-p1", "--force", "--no-backup-if-mismatch", f"--input={patch}"
        self.run(*command, "--dry-run")
        self.run(*command)
        try:
            return self.build("planted")
        finally:
            self.run(*command, "--reverse")


def is_found(patch: pathlib.Path, copy: Copy, baseline: pathlib.Path, seed: int, seconds: float) -> bool:
    try:
        program = copy.build_with(patch)
    except subprocess.CalledProcessError as error:
        print(f"{patch.stem}: cannot be built\n{error.output}", flush=True)
        return False
    start = time.monotonic()
    output = subprocess.run(
        [sys.executable, HERE / "run.py", program, f"--baseline={baseline}", f"--seed={seed}",
         f"--seconds={seconds}", "--stop", "--minimise=0", f"--out={copy.folder / 'failures' / patch.stem}"],
        check=False, text=True, stdout=subprocess.PIPE).stdout
    failure = re.search(r"^# -- (.*)", output, re.MULTILINE)
    count = "".join(re.findall(r"^# (\d+ statements) compared", output, re.MULTILINE)) or "an error of the hunt"
    verdict = f"found by {failure[1]}" if failure else "missed"
    print(f"{patch.stem}: {verdict}, after {time.monotonic() - start:.0f} s and {count}", flush=True)
    for path in re.findall(r"--replay (.*/baseline-.*)", output):
        print(f"  a failure without the patch too: {path}", flush=True)
    return bool(failure)


def main() -> int:
    patches = {path.stem: path for path in sorted(HERE.glob("plants/*.patch"))}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=pathlib.Path, help="for the copy")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--seconds", type=float, default=300, help="for each fault")
    parser.add_argument("--jobs", type=int, default=2)
    parser.add_argument("--only", action="append", choices=patches, metavar="NAME")
    options = parser.parse_args()
    try:
        copy = Copy(options.folder.resolve(), options.jobs)
        baseline = copy.build("unplanted")
    except subprocess.CalledProcessError as error:
        sys.exit(f"{error}\n{error.output}")
    names = options.only or list(patches)
    seeds = {name: options.seed + SEEDS_FOR_EACH * i for i, name in enumerate(patches)}
    found = sum(is_found(patches[name], copy, baseline, seeds[name], options.seconds) for name in names)
    print(f"{found} of {len(names)} planted faults found")
    return 0 if found and found >= FOUND_SHARE_MIN * len(names) else 1


if __name__ == "__main__":
    sys.exit(main())
