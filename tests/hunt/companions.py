"""The generators of tests/sql that know one subject each. A hunt runs them in turn, with its own seeds."""
import os
import pathlib
import subprocess
import sys
import tempfile

from hunt.steps import Failure

ROOT = pathlib.Path(__file__).resolve().parents[2]
SECONDS_MAX = 900
COMPANIONS = {
    "statements": "--rounds=1", "values": "--values-only", "partitions": "--rounds=2", "routines": "--rounds=5",
    "shards": "--rounds=1", "json": "--queries=1000", "ranges": "--queries=1000", "search": "--queries=1000",
    "small_types": "--queries=1000", "extensions": "--queries=300", "wide": "--rounds=1", "long": "--rounds=2",
    "computed": "--queries=12", "foreign": "--statements=300", "foreign_unlike": "--statements=600",
}


def run(name: str, program: str, seed: int) -> Failure | None:
    command = ["tools/oracle.sh", sys.executable, f"tests/sql/random_{name}.py", program, f"--seed={seed}",
               COMPANIONS[name]]
    with tempfile.TemporaryDirectory(prefix="rustdb-hunt-") as folder:
        logs = {key: f"{os.environ.get(key, '')}:log_path={folder}/report" for key in ("ASAN_OPTIONS", "UBSAN_OPTIONS")}
        done = subprocess.run(["timeout", str(SECONDS_MAX), *command], cwd=ROOT, env=os.environ | logs, check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace")
        reports = "".join(path.read_text(errors="replace")[:3000] for path in pathlib.Path(folder).iterdir())
    if done.returncode or reports or "\nnot ok" in done.stdout:
        return Failure("crash" if reports else "differs", f"{' '.join(command)}\n{done.stdout[-6000:]}{reports}")
    return None
