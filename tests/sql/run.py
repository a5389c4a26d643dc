#!/usr/bin/python3
"""Runs the SQL tests of this folder: tests/sql/run.py [--hostile HOW] PROGRAM-OR-LIBRARY [FILE-OR-FOLDER ...]. Speaks TAP.

With the program (rustdb) against a server that it starts. With the library (librustdb.so) each file in a process of its own that opens the data
directory: a crash fails one file, and the next one recovers from it.

--hostile makes the server work under conditions that are rare, with the same answers: small_pool, small_vectors, equal_hashes, files (in place of memory), parallel,
frozen (all rows are encoded after each commit), or crashes: kill -9 after every 50th record, as far as nothing is lost with a session;
shipped (every statement is turned into bytes and back, as for another group), or distributed (tables are spread over three groups; distributed.py says what may then differ).
It can be given several times.

--every N runs each N-th file, after leaving out the first --offset; --queries N as many queries, spread over all files, with all statements before them. Records of files from elsewhere that cannot pass yet are listed in left_out.tsv.
"""
import argparse
import contextlib
import io
import os
import pathlib
import re
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
sys.path[:0] = [str(ROOT / "tests/support"), str(ROOT / "tools")]
import slt  # noqa: E402
from distributed import DistributedRunner  # noqa: E402
from via_follower import suite_server  # noqa: E402


LEFT_OUT = HERE / "left_out.tsv"
SKIP = " # SKIP "
HOSTILE = {
    "small_pool": ["buffer_pool_size=2MB"],
    "small_vectors": ["debug_execution=small_vectors"],
    "equal_hashes": ["debug_execution=equal_hashes"],
    "files": ["debug_execution=files"],
    "parallel": ["force_parallel_mode=on"],
    "frozen": ["freeze_after=0"],
    "crashes": [],
    "shipped": [],
    "distributed": ["debug_groups=3", "debug_distribute=on"],
}


class CrashingRunner(slt.Runner):
    """Kills the server between records, while a file has one session without a transaction and without a state of its own."""

    EVERY = 50
    STATE = re.compile(r"\b(set|prepare|declare|listen|temp|temporary|set_config|setseed|currval|lastval|pg_advisory\w*|discard)\b", re.IGNORECASE)

    def __init__(self, options, crashing):
        super().__init__(options)
        self.server, self.killed_at = crashing, 0

    def run_file(self, path, known):
        self.has_state = False
        return super().run_file(path, known)

    def run_record(self, path, record, known):
        self.has_state |= any(self.STATE.search(line) for line in record.lines)
        ran = self.passed + self.failed  # not those that a sample leaves out
        main = self.connections[""]
        if ran - self.killed_at >= self.EVERY and not self.has_state and not self.waiting and len(self.connections) == 1 and main.status == "I":
            self.killed_at = ran
            self.server.kill()
            self.server.start()
            self.connections[""], self.watcher = self.connect(self.database), self.connect(self.options.database)
        return super().run_record(path, record, known)


def run_apart(options, path):
    """A file in a process of its own. Returns (passed, what was said)."""
    done = subprocess.run([sys.executable, ROOT / "tools/slt.py", "--quiet", "--known", LEFT_OUT, *options, path],
                          capture_output=True, text=True, env={**os.environ, "PYTHONDONTWRITEBYTECODE": "1"}, check=False)
    return done.returncode == 0, done.stdout + done.stderr


def options_for(server, stride):
    return argparse.Namespace(library=None, host=server.host, port=server.port, user="postgres", password=None, database="postgres", stride=stride)


def run_here(runner, path):
    said = io.StringIO()
    with contextlib.redirect_stdout(said):
        return runner.run_file(str(path), slt.find_known(str(path), LEFT_OUT)), said.getvalue()


def last_words(server):
    return server.sanitizer_report() or server.log().splitlines()[-20:]


def run_served(server, runner, path):
    """A crash fails one file, and the next one gets a new process."""
    try:
        return run_here(runner, path)
    except slt.PgError as error:
        return False, str(error)
    except OSError:
        server.kill()
        said = "\n".join(["the server has ended, or does not answer:", *last_words(server)])
        pathlib.Path(server.folder, "log").unlink()
        server.start()
        return False, said


def run_distributed(server, stride, path, pauses):
    """What a file that has passed says is why it ended early."""
    runner = DistributedRunner(options_for(server, stride), dict(pauses))
    ok, said = run_served(server, runner, path)
    if ok and len(runner.pauses) > len(pauses):
        return run_distributed(server, stride, path, runner.pauses)
    return ok, f"{SKIP}{runner.refusal}" if ok and runner.refusal else said


def count_queries(files):
    return sum(any(line.startswith("query") for line in record.lines) for path in files for record in slt.read_records(str(path)))


@contextlib.contextmanager
def target(program, hostile, stride):
    """A function that runs a file there."""
    how = ["--stride", str(stride)]
    if pathlib.Path(program).name.startswith("librustdb."):
        with tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder:
            yield lambda path: run_apart([*how, "--library", os.path.abspath(program), "--data", folder + "/data"], path)
        return
    if "shipped" in hostile:
        os.environ["RDB_SHIP_ALL"] = "1"
    with suite_server(program, *(o for name in hostile for s in HOSTILE[name] for o in ("--set", s))) as s:
        if "crashes" in hostile:
            yield lambda path: run_served(s, CrashingRunner(options_for(s, stride), s), path)
        elif "distributed" in hostile:
            yield lambda path: run_distributed(s, stride, path, {})
        else:
            yield lambda path: run_served(s, slt.Runner(options_for(s, stride)), path)
        if s.stop() != 0 or s.sanitizer_report():  # leaks are reported at the end
            sys.exit("\n".join(["the server did not stop cleanly:", *last_words(s)]))


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("program")
    parser.add_argument("files", nargs="*", default=[HERE])
    parser.add_argument("--hostile", choices=HOSTILE, action="append", default=[])
    parser.add_argument("--every", type=int, default=1)
    parser.add_argument("--offset", type=int, default=0)
    parser.add_argument("--queries", type=int)
    options = parser.parse_intermixed_args()
    for rivals in {"small_vectors", "equal_hashes", "files"}, {"crashes", "distributed"}:
        if len(rivals.intersection(options.hostile)) > 1:
            parser.error(f"{', '.join(sorted(rivals))} exclude each other")
    if not all(pathlib.Path(f).exists() for f in options.files):
        print("1..0 # SKIP there is no", *options.files)
        return 0
    files = [pathlib.Path(f) for f in slt.find_files(options.files)][options.offset::options.every]
    stride = max(1, count_queries(files) // options.queries) if options.queries else 1
    print(f"1..{len(files)}")
    failed = 0
    with target(options.program, options.hostile, stride) as run:
        for number, path in enumerate(files, 1):
            if not any(slt.read_records(str(path))):
                print(f"ok {number} - {path.parent.name}/{path.stem} # SKIP it is empty")
                continue
            ok, said = run(path)
            failed += not ok
            if not ok:
                print("\n".join(f"# {line}" for line in said.splitlines()[:25]))
            skip = said if said.startswith(SKIP) else ""
            print(f"{'ok' if ok else 'not ok'} {number} - {path.parent.name}/{path.stem}{skip}", flush=True)
    return failed != 0


if __name__ == "__main__":
    sys.exit(main())
