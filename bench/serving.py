#!/usr/bin/python3
"""Measures the server's protocols, monitoring and resources, and writes bench/reports/SERVING.md.

    bench/serving.py BUILD_FOLDER [--only TEXT]

With --only, the cases whose function names contain the text are printed, and the report stays as it is.
"""
import concurrent.futures
import contextlib
import json
import math
import os
import pathlib
import re
import resource
import statistics
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator

import tpch
from harness.figures import Figure, main, medians
from harness.systems import RustDB, pgbench, thread_seconds, timed_query

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "tools"), str(HERE.parent / "tests/support")]
from web import websocket  # noqa: E402

SECONDS, CLIENTS = 2, 8
PAIRS = 150  # of short turns, where a difference of a percent matters
POINT = "select abalance from pgbench_accounts where aid = "
BASIC = "authorization: Basic cG9zdGdyZXM6"


class Server(RustDB):
    """One that has only the given settings."""

    def __init__(self, build: pathlib.Path, given: dict[str, str]) -> None:
        super().__init__(build / "rustdb")
        self.given = given

    def settings(self) -> dict[str, str]:
        return self.given

    def url(self, path: str) -> str:
        return f"http://{self.host}:{self.port}{path}"

    def number(self, sql: str) -> int:
        with contextlib.closing(self.connect()) as c:
            return int(c.query(sql)[-1].rows[0][0])


@contextlib.contextmanager
def with_accounts(build: pathlib.Path, scale: int, given: dict[str, str]) -> Iterator[Server]:
    with Server(build, given) as db:
        pgbench(db, "-i", "-q", "-s", str(scale))
        db.settle()
        yield db


def count_in(pattern: str, output: str) -> int:
    found = re.search(pattern, output)
    if found is None:
        raise RuntimeError(f"no match of {pattern} in:\n{output}")
    return int(found[1])


def transact(db: Server, *arguments: str, seconds: int = SECONDS) -> int:
    output = pgbench(db, "-n", "-c", str(CLIENTS), "-T", str(seconds), *arguments)
    return count_in(r"actually processed: (\d+)", output)


def cpu_us(db: Server, load: Callable[[], int]) -> float:
    """The server's CPU time for each unit of work that `load` counts."""
    before = db.cpu_seconds()
    done = load()
    return float(db.cpu_seconds() - before) * 1e6 / done


# ---- the cases ----

def h2load(db: Server, path: str, body: bytes, *options: str) -> int:
    """Counts the rows that were selected, because a failed gRPC call has the status 200 too."""
    rows = "select coalesce(sum(rows), 0) from pg_stat_statements where query like 'select abalance%'"
    before = db.number(rows)
    with tempfile.NamedTemporaryFile() as file:
        file.write(body)
        file.flush()
        subprocess.run(["h2load", "-c", str(CLIENTS), "-D", str(SECONDS), "-d", file.name, "-H", BASIC, *options,
                        db.url(path)], check=True, stdout=subprocess.DEVNULL)
    return db.number(rows) - before


def point_selects(build: pathlib.Path) -> Iterator[Figure]:
    as_json = json.dumps({"query": POINT + "$1", "params": [4711]}).encode()
    text = (POINT + "$1").encode()
    message = b"\x0a" + bytes([len(text)]) + text + b"\x12\x06\x1a\x044711"
    as_grpc = struct.pack("!BI", 0, len(message)) + message
    with with_accounts(build, 1, {}) as db, tempfile.NamedTemporaryFile("w") as script:
        print(f"\\set aid 4711\n{POINT}:aid", file=script, flush=True)
        loads: dict[str, Callable[[], int]] = {
            "PostgreSQL's protocol, prepared": lambda: transact(db, "-M", "prepared", "-f", script.name),
            "HTTP/1.1": lambda: h2load(db, "/query", as_json, "--h1", "-H", "content-type: application/json"),
            "HTTP/2": lambda: h2load(db, "/query", as_json, "-H", "content-type: application/json"),
            "gRPC": lambda: h2load(db, "/rustdb.v1.Database/Execute", as_grpc, "-H", "content-type: application/grpc",
                                   "-H", "te: trailers"),
        }

        def measuring(load: Callable[[], int]) -> Callable[[], float]:
            return lambda: cpu_us(db, load)
        costs = medians([measuring(load) for load in loads.values()])
    for name, us in list(zip(loads, costs))[1:]:
        yield Figure(f"point select over {name}: server CPU beside a prepared statement of PostgreSQL's protocol",
                     f"{us / costs[0]:.2f} x ({us:.1f} and {costs[0]:.1f} us)", "at most 2 x", us <= 2 * costs[0])


def arrow_stream(build: pathlib.Path) -> Iterator[Figure]:
    with Server(build, {}) as db:
        db.do("create table events as select i::int8 as id, i % 1000 as kind, i * 0.5::float8 as amount, "
              "timestamptz '2026-01-01' + i * interval '1 second' as at, md5(i::text) as tag "
              "from generate_series(1, 4000000) i", "checkpoint")

        def megabytes_a_second() -> float:
            done = subprocess.run(["curl", "-sSf", "--noproxy", "*", "-o", os.devnull, "-w", "%{speed_download}",
                                   "-H", BASIC, "-H", "accept: application/vnd.apache.arrow.stream",
                                   "-d", "table events", db.url("/query")], check=True, capture_output=True)
            return float(done.stdout) / 1e6
        speed = medians([megabytes_a_second])[0]
    yield Figure("Arrow over HTTP/1.1 to curl: 4 million rows of two integers, a float, a time and 32 characters",
                 f"{speed:.0f} MB/s", "at least 500", speed >= 500)


def median_with_interval(ratios: list[float]) -> tuple[float, float, float]:
    """The median, and its 95 % confidence interval from order statistics."""
    ordered = sorted(ratios)
    low = max(0, math.floor(len(ordered) / 2 - 0.98 * math.sqrt(len(ordered))) - 1)
    return statistics.median(ordered), ordered[low], ordered[-1 - low]


def monitoring_cost(build: pathlib.Path) -> Iterator[Figure]:
    """A few percent are less than two equal servers differ, or one server from minute to minute. So one server is
    switched back and forth, in many short turns of a fixed number of transactions, and neighbouring turns are compared.
    """
    turn_off = ("alter system set pg_stat_statements.track = 'none'", "alter system set audit = ''")
    counted = "select coalesce(sum(calls), 0) from pg_stat_statements"
    with with_accounts(build, CLIENTS, {}) as db:
        def cost(script: str, transactions: int, monitored: bool) -> float:
            db.do(*(("alter system reset all",) if monitored else turn_off), "select pg_reload_conf()")
            applied = "select count(*) from pg_settings where name = 'audit' and setting <> ''"
            while db.number(applied) != monitored:
                time.sleep(0.01)
            calls, before = db.number(counted), thread_seconds(db.statement_process(None))
            pgbench(db, "-n", "-c", str(CLIENTS), "-t", str(transactions), "-M", "prepared", "-b", script)
            seconds = float(thread_seconds(db.statement_process(None)) - before)
            if (db.number(counted) - calls >= CLIENTS * transactions) != monitored:
                raise RuntimeError("pg_stat_statements.track had no effect")
            return seconds

        for name, script, transactions in (("select-only", "select-only", 1000), ("TPC-B", "tpcb-like", 100)):
            ratios = []
            for pair in range(PAIRS):
                costs = {on: cost(script, transactions, on) for on in (pair % 2 == 0, pair % 2 == 1)}
                ratios.append(costs[True] / costs[False])
            percent, low, high = (100 * (ratio - 1) for ratio in median_with_interval(ratios))
            yield Figure(f"pgbench {name}: server CPU with the default statistics and audit, beside both turned off",
                         f"{percent:+.1f} % (95 % interval: {low:+.1f} to {high:+.1f})", "under 3 %", percent < 3)


def idle_websockets(build: pathlib.Path) -> Iterator[Figure]:
    count = 10000
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    with Server(build, {"max_connections": str(count + 10)}) as db, contextlib.ExitStack() as stack:
        before = db.memory_mb()
        clients = [websocket(db) for _ in range(count)]
        for c in clients:
            stack.callback(c.sock.close)
            c.query("select 1")
        time.sleep(4)  # idle connections give their buffers back
        kb = (db.memory_mb() - before) * 1024 / count
        sessions = db.number("select count(*) from pg_stat_activity where state = 'idle'")
        if sessions < count:
            raise RuntimeError(f"only {sessions} sessions were open")
    yield Figure(f"{count:,} idle WebSockets, each with a session: resident memory for one", f"{kb:.0f} kB",
                 "under 64", kb < 64)


def resized_pool(build: pathlib.Path) -> Iterator[Figure]:
    """pgbench fails, and so does this, if any transaction meets an error."""
    sizes_mb = (128, 64, 128, 256, 128, 256)
    limit = "select current_limit from rustdb_resources where name = 'buffer_pool_size'"
    with with_accounts(build, 20, {}) as db, concurrent.futures.ThreadPoolExecutor() as pool:
        load = pool.submit(transact, db, "-M", "prepared", seconds=2 * len(sizes_mb) + 4)
        for mb in sizes_mb:
            db.do(f"alter system set buffer_pool_size = '{mb}MB'", "select pg_reload_conf()")
            time.sleep(2)
            while db.number(limit) != mb << 20 and not load.done():
                time.sleep(0.1)
        in_time = not load.done()
        done = load.result()
    yield Figure(f"the pool halved and doubled {len(sizes_mb)} times under TPC-B at scale 20",
                 f"{done:,} transactions, no error", "no error", in_time)


def untuned_tpch(build: pathlib.Path) -> Iterator[Figure]:
    with tempfile.TemporaryDirectory(prefix="rustdb-tpch-") as folder, Server(build, {}) as plain, \
            RustDB(build / "rustdb") as tuned:
        subprocess.run([build / "bench/tpch_data", "1", folder], check=True)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(tpch.load, (plain, tuned), (folder, folder)))
        plain.stop()  # so that the load has not grown its pool
        plain.start()

        def seconds(db: RustDB) -> float:
            return float(sum(timed_query(db, sql)[1] for sql in tpch.queries().values()))
        first = seconds(plain)
        default_s, tuned_s = medians([lambda: seconds(plain), lambda: seconds(tuned)], 3)
    yield Figure("TPC-H at scale 1, all queries: time with no settings beside that with the settings of REPORT.md",
                 f"{default_s / tuned_s:.2f} x ({default_s:.1f} and {tuned_s:.1f} s; {first:.1f} s after a start)",
                 "at most 1.3 x", default_s <= 1.3 * tuned_s)


CASES = (point_selects, arrow_stream, monitoring_cost, idle_websockets, resized_pool, untuned_tpch)


if __name__ == "__main__":
    main(CASES, "Protocols, monitoring and resources", "serving",
         f"Loads have {CLIENTS} clients, and figures are medians of turns of {SECONDS} s;")
