#!/usr/bin/python3
"""Counts the server's instructions for pgbench and TPC-H under callgrind, beside those of an earlier build.

    bench/instructions.py PROGRAM EARLIER_PROGRAM [--profiles FOLDER]

Both need the same compiler options. The counts include all threads, but not the kernel. Unlike the times of before.py,
they show a difference of one percent, also on a busy machine.
"""
import argparse
import pathlib
import re
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor

import tpch
from harness.systems import RustDB, pgbench
from replicas import fill

TPCH_SCALE, TRANSACTIONS = "0.05", 3000
SCRIPTS = ("select-only", "prepared"), ("select-only", "simple"), ("tpcb-like", "prepared")


class Counted(RustDB):
    """Runs under callgrind once `profile` is set, which begins the names of its files."""
    profile = ""
    dumps = 0

    def command(self) -> list[str]:
        counter = ["valgrind", "--tool=callgrind", f"--callgrind-out-file={self.profile}"] if self.profile else []
        return [*counter, *super().command(), "--set", "io_uring=off", "--set", "freeze_after=-1",
                "--set", "autovacuum=off", "--set", "synchronous_commit=off"]

    def instructions(self) -> int:
        """Since the last call."""
        subprocess.run(["vgdb", f"--pid={self.pid()}", "dump"], check=True, capture_output=True)
        self.dumps += 1
        text = pathlib.Path(f"{self.profile}.{self.dumps}").read_text(encoding="utf-8")
        return int(re.findall(r"(?m)^summary: (\d+)", text)[0])


def count(program: str, data: str, profile: str) -> dict[str, int]:
    """Each work runs twice, and the second run counts."""
    counts = {}
    with Counted(program) as db:
        tpch.load(db, data)
        fill(db, 1)
        db.stop()
        db.profile = profile
        db.start()
        for script, protocol in SCRIPTS:
            for _ in range(2):
                pgbench(db, "-n", "-b", script, "-M", protocol, "-t", str(TRANSACTIONS), "--random-seed=1")
                counts[f"{script}, {protocol}"] = db.instructions() // TRANSACTIONS
        session = db.session()
        for number, sql in 2 * list(tpch.queries().items()):
            session.query(sql)
            counts[f"TPC-H Q{number}"] = db.instructions()
        session.close()
    return counts | {"TPC-H, all": sum(n for name, n in counts.items() if name.startswith("TPC-H"))}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", nargs=2, metavar="PROGRAM")
    parser.add_argument("--profiles", help="an existing folder that keeps callgrind's files")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="rustdb-bench-") as folder, ThreadPoolExecutor(2) as pool:
        tpch.generate(TPCH_SCALE, folder)
        profiles = [str(pathlib.Path(options.profiles or folder, name).resolve()) for name in ("now", "earlier")]
        now, earlier = pool.map(count, options.programs, [folder, folder], profiles)
    for name, n in now.items():
        print(f"{name}: {n / earlier[name]:.3f} x ({n:,} and {earlier[name]:,})")


if __name__ == "__main__":
    main()
