"""Short transactions while one client runs the queries of TPC-H on the same server, with its own parallelism."""
import concurrent.futures
import contextlib
import itertools
import threading
import time
from typing import Callable

import tpch
from harness.systems import System

RATE_KEPT, P99_TIMES, QUERY_RATE = "tps beside / alone", "p99 beside / alone", "queries a second"
MORE_IS_BETTER = {RATE_KEPT, QUERY_RATE, "tps alone", "tps beside"}


def run_queries(db: System, stop: threading.Event) -> float:
    """The queries in turn, until told to stop. Returns how many were answered in a second."""
    begin, answered = time.monotonic(), 0
    with contextlib.closing(db.connect()) as c:
        for sql in itertools.takewhile(lambda _: not stop.is_set(), itertools.cycle(tpch.queries().values())):
            c.query(sql)
            answered += 1
    return answered / (time.monotonic() - begin)


def compare(db: System, transactions: Callable[[System], dict[str, float]]) -> dict[str, float]:
    """Runs the transactions alone, and then beside the queries."""
    alone = transactions(db)
    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        queries = pool.submit(run_queries, db, stop)
        try:
            beside = transactions(db)
        finally:
            stop.set()
    return {"tps alone": alone["tps"], "tps beside": beside["tps"], RATE_KEPT: beside["tps"] / alone["tps"],
            "p99 ms alone": alone["p99 ms"], "p99 ms beside": beside["p99 ms"],
            P99_TIMES: beside["p99 ms"] / alone["p99 ms"], QUERY_RATE: queries.result()}
