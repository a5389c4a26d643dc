#!/usr/bin/python3
"""A busy server with data ten times its pool, on a slow disk, beside PostgreSQL 18: into PRODUCTION.md."""
import argparse
import contextlib
import os
import pathlib
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from harness import REPORTS
from harness.production_report import Interval, Result, Total, plot, speed_row, tables
from harness.production_servers import READ_US, SYNC_US, Gauges, Own, Peer, Server, Sizes
from transactions import BUSY_SHARE, BUSY_WARNING, seconds_of_others
from workloads.production_loads import CLIENTS, DATA_SETS, DataSet, Work

DATA_OVER_POOL, POOL_MB_LEAST, WAL_MB_LEAST = 10, 16, 256
INTERVALS_MOST, INTERVAL_SECONDS_LEAST, READ_SECONDS_MOST = 60, 2, 16


def watch(db: Server, client: "subprocess.Popen[str]", ends: list[float]) -> list[Gauges]:
    samples = []
    with contextlib.closing(db.connect()) as c:
        for end in ends:
            time.sleep(max(0.0, end - time.time()))
            if client.poll():
                break
            samples.append(db.gauges(float(c.query("select sum(n_dead_tup) from pg_stat_user_tables")[-1].rows[0][0])))
    return samples


def latencies_by_interval(folder: str, begin: float, step: float, count: int) -> list[list[int]]:
    """In microseconds, from pgbench's logs. A transaction belongs to the interval in which it ended."""
    found: list[list[int]] = [[] for _ in range(count)]
    for path in pathlib.Path(folder).glob("latencies.*"):
        with open(path, encoding="ascii") as lines:
            for fields in map(str.split, lines):
                number = int((int(fields[4]) + int(fields[5]) / 1e6 - begin) / step)
                if number < count and fields[2].isdigit():
                    found[number].append(int(fields[2]))
        path.unlink()
    return found


def run(db: Server, work: Work, options: argparse.Namespace) -> tuple[list[Interval], Total]:
    seconds = options.seconds if work.writes else min(options.seconds, READ_SECONDS_MOST)
    count = min(INTERVALS_MOST, seconds // INTERVAL_SECONDS_LEAST)
    step = seconds / count
    command = ["pgbench", "-h", db.host, "-p", str(db.port), "-U", "postgres", "-n", "-M", "prepared", "--max-tries=0",
               "-c", str(work.clients), "-j", str(min(work.clients, 2)), "-T", str(seconds),
               "-l", f"--log-prefix={db.folder}/latencies", *work.arguments(db.folder, options.scale), "postgres"]
    output = pathlib.Path(db.folder, "pgbench.log")
    with open(output, "w", encoding="utf-8") as log, \
            subprocess.Popen(command, stdout=log, stderr=log, text=True) as client:
        begin = time.time()
        gauges = watch(db, client, [begin + step * (i + 0.5) for i in range(count)])
    if client.returncode != 0:
        raise RuntimeError(f"pgbench on {db.name}: {output.read_text(encoding='utf-8')[-1000:]}")
    cleanup_seconds = db.clean_up() if work.cleans_up else 0.0
    latencies = latencies_by_interval(db.folder, begin, step, count)
    intervals = []
    for i, taken in enumerate(latencies):
        # One client ends too few transactions in an interval to count them.
        rate = 1e6 * len(taken) / sum(taken) if taken and work.clients == 1 else len(taken) / step
        p99_ms = sorted(taken)[len(taken) * 99 // 100] / 1e3 if taken else step * 1e3
        intervals.append(Interval(step * (i + 0.5), rate, p99_ms, gauges[i]))
    return intervals, Total(sum(map(len, latencies)), seconds, cleanup_seconds)


def measure(data: DataSet, works: list[Work], options: argparse.Namespace) -> list[Result]:
    def load(db: Server) -> None:
        data.load(db, options.scale)
        db.do("checkpoint")
        db.stop()

    with Own(options.build / "rustdb") as own, Peer(options.pg18) as peer:
        with ThreadPoolExecutor() as threads:
            list(threads.map(load, (own, peer)))
        pool_mb = max(POOL_MB_LEAST, round(peer.data_mb() / DATA_OVER_POOL))
        sizes = Sizes(pool_mb, max(WAL_MB_LEAST, 4 * pool_mb))
        sides = []
        for db in (own, peer):
            with db.on_slow_disk(options.build / "bench/slow_disk", sizes):
                sides.append([run(db, work, options) for work in works])
    return [Result(work, sizes, ours, theirs, (our_total, their_total))
            for work, (ours, our_total), (theirs, their_total) in zip(works, *sides)]


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=pathlib.Path)
    parser.add_argument("--pg18", metavar="FOLDER", help="its installation; default BUILD/postgresql-18")
    parser.add_argument("--scale", type=float, default=1,
                        help="1 is about 200 MB of accounts and 400 MB of TPC-C; other scales write no report")
    parser.add_argument("--seconds", type=int, default=40, help="of each workload that writes, on each system")
    parser.add_argument("--only", help="print the workloads whose names begin with this; write no report")
    options = parser.parse_args()
    options.pg18 = pathlib.Path(options.pg18 or options.build / "postgresql-18").resolve()
    if not Peer.is_in(options.pg18):
        parser.error(f"{options.pg18}/bin/postgres is no PostgreSQL 18 that the server's user can run")
    if options.seconds < 4 * INTERVAL_SECONDS_LEAST or options.scale <= 0:
        parser.error(f"--seconds must be at least {4 * INTERVAL_SECONDS_LEAST}, and --scale positive")
    return options


def write_report(results: list[Result], options: argparse.Namespace, busy: float) -> None:
    plot(results, REPORTS / "PRODUCTION.svg")
    (REPORTS / "PRODUCTION.md").write_text("\n".join([
        f"# Data beyond memory, on a slow disk (scale {options.scale:g})", "",
        f"Written by `make bench-production` on {time.strftime('%F')}. {CLIENTS} clients use a disk that takes "
        f"{READ_US / 1000:g} ms for a read and {SYNC_US / 1000:g} ms for a sync.",
        f"Workloads that write ran for {options.seconds} s. Other processes took {100 * busy:.0f} % of the machine.",
        "See [the method](../../docs/internals/BENCHMARK_METHODS.md#a-slow-disk)."
        + (BUSY_WARNING if busy > BUSY_SHARE else ""), "",
        tables(results), "## Over time", "", "![Both systems over time](PRODUCTION.svg)", ""]), encoding="utf-8")


def main() -> None:
    options = parse_options()
    begin, others = time.monotonic(), seconds_of_others()
    results: list[Result] = []
    for data in DATA_SETS:
        if works := [work for work in data.works if work.name.startswith(options.only or "")]:
            results += measure(data, works, options)
            print(*map(speed_row, results[-len(works):]), sep="\n", flush=True)
    if options.only is None and options.scale == 1:
        others = max(0.0, seconds_of_others() - others)
        write_report(results, options, others / (time.monotonic() - begin) / (os.cpu_count() or 1))
    else:
        print("", tables(results), sep="\n")


if __name__ == "__main__":
    main()
