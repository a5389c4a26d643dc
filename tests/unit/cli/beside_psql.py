"""Runs psql 15 and the shell with the same arguments, and compares what they do."""
import difflib
import os
import re
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

PSQL = ["psql"]
SHELL = [os.path.abspath(sys.argv[1]), "shell"]


def skip_without_psql() -> None:
    if shutil.which("psql") is None or b" 15." not in subprocess.check_output(["psql", "--version"]):
        print("1..0 # SKIP no psql 15")
        sys.exit(0)


def use_server(host: str, port: int) -> None:
    os.environ.update(PGHOST=host, PGPORT=str(port), PGUSER="postgres", PGDATABASE="postgres", LC_ALL="C.UTF-8")


def run(client: list[str], *arguments: str, script: str = "") -> subprocess.CompletedProcess[str]:
    """In a session without a terminal, a password is read from the script."""
    return subprocess.run([*client, *arguments], input=script, capture_output=True, encoding="utf-8", timeout=900,
                          check=False, start_new_session=True)


def transcript(done: subprocess.CompletedProcess[str]) -> list[str]:
    """Only psql puts its name and a severity before its own messages."""
    messages = re.sub(r"(?m)^psql:(<stdin>:\d+:)? ?|\berror: ", "", done.stderr)
    return [*done.stdout.split("\n"), *messages.split("\n"), f"exit status {done.returncode}"]


def compare(*arguments: str, script: str = "") -> subprocess.CompletedProcess[str]:
    with ThreadPoolExecutor() as threads:
        theirs, ours = threads.map(lambda client: run(client, "-X", *arguments, script=script), (PSQL, SHELL))
    differences = list(difflib.unified_diff(transcript(theirs), transcript(ours), "psql", "shell", lineterm=""))
    assert not differences, "\n".join([repr(arguments), *differences[:300]])
    return ours
