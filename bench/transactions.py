#!/usr/bin/python3
"""Short transactions beside PostgreSQL 15 and 18: the server's CPU time and the throughput, into TRANSACTIONS.md.

Each server has a client of its own, which stays connected and is paused while another server has its turn. So turns
can be as short as the clients' progress reports, and none of them pays for connecting or planning.
"""
import argparse
import contextlib
import functools
import os
import pathlib
import re
import signal
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import NamedTuple

from harness import REPORTS
from harness.systems import TICK, PostgreSQL, PostgreSQL18, RustDB, System, pgbench
from workloads import sysbench, tpcc, writes

CLIENTS, SCALE, SYSBENCH_ROWS, WAREHOUSES = 8, 10, 200000, 4
TURN_SECONDS_LEAST = 0.5
CLIENT_SECONDS_MOST = 3600
BUSY_SHARE = 0.2
BUSY_WARNING = ("\n\n**These figures are rough.** On so busy a machine the turns have few transactions, and a server's "
                "rate depends on how many threads it has.\n")
PROGRESS = re.compile(r"^progress: [\d.]+ s, ([\d.]+) tps|^\[ \d+s \] thds: \d+ tps: ([\d.]+)")


@dataclass
class Work:
    name: str
    load: Callable[[System], None]
    command: Callable[[System], list[str]]
    cpu_most: float  # the aims, as ratios to the better peer
    rate_least: float | None = None


class Turn(NamedTuple):
    cpu_us: float
    rate: float


def load_pgbench(db: System) -> None:
    pgbench(db, "-i", "-q", "-s", str(SCALE))
    db.settle()


def by_pgbench(arguments: Callable[[str], list[str]]) -> Callable[[System], list[str]]:
    return lambda db: ["pgbench", "-h", db.host, "-p", str(db.port), "-U", "postgres", "-n", "-M", "prepared",
                       "-c", str(CLIENTS), "-j", "2", "-P", "1", "-T", str(CLIENT_SECONDS_MOST), "--max-tries=0",
                       *arguments(db.folder), "postgres"]


def by_sysbench(workload: str) -> Callable[[System], list[str]]:
    return lambda db: sysbench.command(db, workload, SYSBENCH_ROWS, f"--threads={CLIENTS}", "--report-interval=1",
                                       f"--time={CLIENT_SECONDS_MOST}", "run")


def works() -> Iterator[Work]:
    yield Work("pgbench select-only", load_pgbench, by_pgbench(lambda _: ["-S"]), 0.35)
    yield Work("pgbench TPC-B", load_pgbench, by_pgbench(lambda _: []), 0.4, 1.5)
    load_sysbench = functools.partial(sysbench.load, rows=SYSBENCH_ROWS)
    for name in sysbench.WORKLOADS:
        yield Work(f"sysbench {name}", load_sysbench, by_sysbench(name), 0.45)
    yield Work("TPC-C mix", functools.partial(tpcc.load, warehouses=WAREHOUSES),
               by_pgbench(functools.partial(tpcc.arguments, warehouses=WAREHOUSES)), 0.5, 1.5)
    for name in writes.STATEMENTS:
        yield Work(f"one row: {name}", writes.load, by_pgbench(functools.partial(writes.arguments, name)), 0.5)


class ClientEnded(RuntimeError):
    """It has ended without reporting an error."""


class Client:
    """Runs only during its turns. The first turn starts it."""

    def __init__(self, db: System, work: Work) -> None:
        self.db, self.command = db, work.command(db)
        self.process: subprocess.Popen[str] | None = None
        self.cpu_seconds = db.cpu_seconds()
        self.reported = time.monotonic()

    def transactions_of_next_report(self) -> float:
        assert self.process is not None and self.process.stdout is not None
        other = ""
        for line in self.process.stdout:
            if found := PROGRESS.match(line):
                before, self.reported = self.reported, time.monotonic()
                return float(found[1] or found[2]) * (self.reported - before)
            other += line
            if "error:" in line or "FATAL" in line:
                break
        else:
            raise ClientEnded(f"{self.command[0]} on {self.db.name}: status {self.process.wait()} {other[-1000:]}")
        raise RuntimeError(f"{self.command[0]} on {self.db.name}: {other[-1000:]}")

    def turn(self) -> Turn:
        """The CPU time includes what the server has done in the background since the last turn."""
        if self.process is None:
            self.process = subprocess.Popen(self.command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        begin, count = time.monotonic(), 0.0
        self.process.send_signal(signal.SIGCONT)
        while self.reported - begin < TURN_SECONDS_LEAST or count == 0:
            count += self.transactions_of_next_report()
        self.process.send_signal(signal.SIGSTOP)
        before, self.cpu_seconds = self.cpu_seconds, self.db.cpu_seconds()
        return Turn((self.cpu_seconds - before) * 1e6 / count, count / (self.reported - begin))

    def close(self) -> None:
        if self.process is not None:
            self.process.kill()
            self.process.communicate()


def load_all(work: Work, systems: Sequence[System]) -> None:
    """Earlier tables go first, or their maintenance would be measured."""
    for db in systems:
        db.do("drop schema public cascade", "create schema public")
    with ThreadPoolExecutor(len(systems)) as pool:
        list(pool.map(work.load, systems))


def measure(work: Work, systems: Sequence[System], turns: int) -> list[Turn]:
    """The medians of each system, without a first turn."""
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(contextlib.closing(Client(db, work))) for db in systems]
        rounds = [[client.turn() for client in clients] for _ in range(turns + 1)]
    return [Turn(statistics.median(t.cpu_us for t in taken), statistics.median(t.rate for t in taken))
            for taken in zip(*rounds[1:])]


def measure_or_repeat(work: Work, systems: Sequence[System], turns: int) -> list[Turn]:
    try:
        return measure(work, systems, turns)
    except ClientEnded as ended:
        print(f"{ended}\nmeasuring {work.name} once more", flush=True)
        return measure(work, systems, turns)


def row(*cells: str) -> str:
    return f"| {' | '.join(cells)} |"


def verdict(met: bool) -> str:
    return "yes" if met else "**no**"


def cpu_row(work: Work, medians: list[Turn]) -> str:
    ratio = medians[0].cpu_us / min(m.cpu_us for m in medians[1:])
    return row(work.name, *(f"{m.cpu_us:,.1f}" for m in medians), f"{ratio:.2f}", f"at most {work.cpu_most}",
               verdict(ratio <= work.cpu_most))


def rate_row(work: Work, medians: list[Turn]) -> str:
    ratio = medians[0].rate / max(m.rate for m in medians[1:])
    aim = ("", "") if work.rate_least is None else (f"at least {work.rate_least}", verdict(ratio >= work.rate_least))
    return row(work.name, *(f"{m.rate:,.0f}" for m in medians), f"{ratio:.2f}", *aim)


def seconds_of_others() -> float:
    """The machine's CPU time, stolen time included, less that of this process and its children that have ended."""
    ticks = [int(n) for n in pathlib.Path("/proc/stat").read_text(encoding="ascii").split()[1:9]]
    idle = ticks[3] + ticks[4]
    return float((sum(ticks) - idle) / TICK - sum(os.times()[:4]))


def report(names: list[str], results: list[tuple[Work, list[Turn]]], method: str) -> str:
    head = [row("work", *names, "ratio", "target", "met"), row("---", *["---:"] * (len(names) + 2), "---")]
    return "\n".join([
        "# Short transactions", "", method,
        f"{CLIENTS} clients run prepared statements over TCP, and every commit is on disk before it is answered. "
        "Server and clients share two processors.",
        f"pgbench has scale {SCALE}, sysbench {SYSBENCH_ROWS:,} rows and the TPC-C mix {WAREHOUSES} warehouses. "
        "Each ratio is to the better peer.",
        "[transactions.py](../transactions.py) has the method, and "
        "[another page](../../docs/internals/BENCHMARK_LIMITS.md#transactions) "
        "tells what limits the results.",
        "", "## The server's CPU time for a transaction, in microseconds", "", *head, *(cpu_row(*r) for r in results),
        "", "## Throughput, per second", "", *head, *(rate_row(*r) for r in results), ""])


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("build", type=pathlib.Path)
    parser.add_argument("--pg18", metavar="FOLDER", help="its installation, or none; default BUILD/postgresql-18")
    parser.add_argument("--only", help="print the works whose names contain this; write no report")
    parser.add_argument("--beside", metavar="PROGRAM", help="compare with another build of RustDB; write no report")
    parser.add_argument("--turns", type=int, default=5)
    options = parser.parse_args()
    if options.turns < 1:
        parser.error("--turns must be at least 1")
    if options.beside is None and options.pg18 != "none":
        options.pg18 = pathlib.Path(options.pg18 or options.build / "postgresql-18").resolve()
        if not PostgreSQL18.is_in(options.pg18):
            parser.error(f"{options.pg18}/bin/postgres is no PostgreSQL 18 that the server's user can run")
    return options


def servers(options: argparse.Namespace) -> Iterator[System]:
    yield RustDB(options.build / "rustdb")
    yield PostgreSQL() if options.beside is None else RustDB(options.beside)
    if options.beside is None and options.pg18 != "none":
        yield PostgreSQL18(options.pg18)


def main() -> None:
    options = parse_options()
    os.sched_setaffinity(0, sorted(os.sched_getaffinity(0))[:2])
    begin, others = time.monotonic(), seconds_of_others()
    results: list[tuple[Work, list[Turn]]] = []
    with contextlib.ExitStack() as stack:
        systems = [stack.enter_context(db) for db in servers(options)]
        for work in (w for w in works() if (options.only or "") in w.name):
            if not results or results[-1][0].load is not work.load:
                load_all(work, systems)
            results.append((work, measure_or_repeat(work, systems, options.turns)))
            print(cpu_row(*results[-1]), rate_row(*results[-1]), sep="\n", flush=True)
    busy = max(0.0, seconds_of_others() - others) / (time.monotonic() - begin) / (os.cpu_count() or 1)
    if options.only is None and options.beside is None:
        method = (f"Written by `make bench-transactions` on {time.strftime('%F')}. Medians of {options.turns} turns of "
                  f"about a second. Other processes took {100 * busy:.0f} % of the machine meanwhile.")
        method += BUSY_WARNING if busy > BUSY_SHARE else ""
        (REPORTS / "TRANSACTIONS.md").write_text(
            report([db.name for db in systems], results, method), encoding="utf-8")


if __name__ == "__main__":
    main()
