#!/usr/bin/python3
"""Records real programs on PostgreSQL 18, replays them there and on RustDB, and writes bench/reports/APPS.md.

With --only, --clients or --control it prints the report instead. It fails if the servers' answers differ.
"""
import argparse
import json
import os
import pathlib
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path[:1] = [str(ROOT / folder) for folder in ("bench", "tests", "tests/support", "tools")]
from apps.programs import PROGRAMS  # noqa: E402
from apps.recording import Recording  # noqa: E402
from apps.report import Measured, Replay, report  # noqa: E402
from apps.servers import Ours, Theirs, address, restore  # noqa: E402
from apps.user import USERS  # noqa: E402


def measured_server(options: argparse.Namespace, port: int) -> Ours | Theirs:
    return Theirs(options.pg18, port) if options.control else Ours(options.build / "rustdb", port)


def replay(options: argparse.Namespace, recording: Recording, clients: int) -> Replay:
    """A replay changes the data, so each one gets new servers."""
    output = options.reports / f"{recording.folder.name}-{clients}{'-control' if options.control else ''}.json"
    with Theirs(options.pg18, options.port) as theirs, measured_server(options, options.port + 1) as ours:
        with ThreadPoolExecutor() as threads:
            list(threads.map(lambda db: restore(db, recording.program, options.pg18 / "bin/psql", recording.dump),
                             (theirs, ours)))
        done = subprocess.run([options.replayer, "replay", recording.traffic, "--from", address(theirs),
                               "--to", address(ours), "--allow-writes", "--json", "--html", output.with_suffix(".html"),
                               *(["--clients", str(clients)] if clients > 1 else [])],
                              stdout=subprocess.PIPE, check=False)
    if done.returncode not in (0, 1):
        sys.exit(f"the replay of {recording.traffic} failed")
    output.write_bytes(done.stdout)
    result: Replay = json.loads(done.stdout)
    if result["cut_off"] or None in (result["from"]["cpu_ms"], result["to"]["cpu_ms"]):
        sys.exit(f"{output} is incomplete: the recording is cut off, or a server's CPU time is unknown")
    return result


def measure(options: argparse.Namespace, recording: Recording) -> Measured:
    recording.provide()
    print(f"replaying {recording.program.name}", file=sys.stderr)
    return Measured(recording.program, recording.requests(), recording.dump.stat().st_size,
                    {clients: replay(options, recording, clients) for clients in options.clients or (1, USERS)})


def absolute(path: str) -> pathlib.Path:
    return pathlib.Path(path).resolve()


def command_line() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=absolute, help="the folder with the program")
    parser.add_argument("--pg18", type=absolute, required=True, help="an installation of PostgreSQL 18")
    parser.add_argument("--only", nargs="+", choices=[program.name.lower() for program in PROGRAMS])
    parser.add_argument("--clients", type=int, nargs="+", help=f"of the replays (default: 1 {USERS})")
    parser.add_argument("--control", action="store_true", help="measure a second PostgreSQL in place of RustDB")
    parser.add_argument("--record", action="store_true", help="fill and record anew")
    parser.add_argument("--keep", type=absolute, help="for installs, dumps and recordings (default: BUILD/bench/apps)")
    parser.add_argument("--reports", type=absolute, help="for the full reports (default: BUILD/bench/apps)")
    parser.add_argument("--replayer", type=absolute, help="the rustdb that records and replays (default: BUILD's)")
    parser.add_argument("--port", type=int, default=27650, help="the first of four ports (default: %(default)s)")
    options = parser.parse_args()
    if not Theirs.is_in(options.pg18):
        parser.error(f"{options.pg18} has no PostgreSQL 18 that the user postgres can run")
    options.keep = options.keep or options.build / "bench/apps"
    options.reports = options.reports or options.build / "bench/apps"
    options.replayer = options.replayer or options.build / "rustdb"
    return options


def main() -> None:
    options = command_line()
    os.sched_setaffinity(0, sorted(os.sched_getaffinity(0))[:2])
    options.reports.mkdir(parents=True, exist_ok=True)
    results = [measure(options, Recording(options, program)) for program in PROGRAMS
               if not options.only or program.name.lower() in options.only]
    text = report(results, "a second PostgreSQL 18" if options.control else "RustDB")
    if options.only or options.clients or options.control:
        print(text)
    else:
        (ROOT / "bench/reports/APPS.md").write_text(text, encoding="utf-8")
    print(f"the statements and plans are in {options.reports}", file=sys.stderr)
    if any(result.differences for result in results):
        sys.exit("the servers' answers differ")


if __name__ == "__main__":
    main()
