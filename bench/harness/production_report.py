"""The tables and plots of production.py."""
import importlib
import pathlib
import statistics
from collections.abc import Callable
from typing import NamedTuple

from harness.production_servers import Gauges, Sizes
from transactions import row, verdict
from workloads.production_loads import Work

PURGE_LAG_SECONDS_MOST, WAL_RATIO_MOST, MEMORY_GROWTH_MOST = 10, 2, 1.1
NAMES = ("RustDB", "PostgreSQL 18")


class Interval(NamedTuple):
    second: float
    rate: float
    p99_ms: float
    gauges: Gauges


class Total(NamedTuple):
    transactions: int
    load_seconds: float
    cleanup_seconds: float


class Result(NamedTuple):
    work: Work
    sizes: Sizes
    own: list[Interval]
    peer: list[Interval]
    totals: tuple[Total, Total]


def warm(intervals: list[Interval]) -> list[Interval]:
    return intervals[len(intervals) // 4:]


def speed_row(result: Result) -> str:
    work, sides = result.work, (result.own, result.peer)
    rates = [statistics.median(i.rate for i in warm(side)) for side in sides]
    p99s = [statistics.median(i.p99_ms for i in warm(side)) for side in sides]
    rate_ratio, p99_ratio = rates[0] / rates[1], p99s[0] / p99s[1]
    return row(work.name, f"{result.sizes.pool_mb:,}", " / ".join(f"{side[0].gauges.data_mb:,.0f}" for side in sides),
               " / ".join(f"{rate:,.1f}" for rate in rates), f"{rate_ratio:.2f}",
               f"≥ {work.rate_least}: {verdict(rate_ratio >= work.rate_least)}" if work.rate_least else "",
               " / ".join(f"{p99:,.1f}" for p99 in p99s), f"{p99_ratio:.2f}",
               f"≤ {work.p99_most}: {verdict(p99_ratio <= work.p99_most)}" if work.p99_most else "")


def cleanup_row(result: Result) -> str:
    rates = [total.transactions / (total.load_seconds + total.cleanup_seconds) for total in result.totals]
    return row(result.work.name, " / ".join(f"{total.transactions:,}" for total in result.totals),
               " / ".join(f"{total.cleanup_seconds:.1f}" for total in result.totals),
               " / ".join(f"{rate:,.1f}" for rate in rates), f"{rates[0] / rates[1]:.2f}",
               f"≥ 1: {verdict(rates[0] >= rates[1])}")


def background_row(result: Result) -> str:
    wal = max(i.gauges.wal_mb for i in warm(result.own)) / result.sizes.max_wal_mb
    lags = [i.gauges.purge_lag_seconds for i in result.own if i.gauges.purge_lag_seconds is not None]
    half = len(result.own) // 2
    growth = max(i.gauges.memory_mb for i in result.own[half:]) / max(i.gauges.memory_mb for i in result.own[:half])
    return row(result.work.name, f"{wal:.2f}: {verdict(wal <= WAL_RATIO_MOST)}",
               f"{max(lags):.1f}: {verdict(max(lags) <= PURGE_LAG_SECONDS_MOST)}" if lags else "unknown",
               f"{growth:.2f}: {verdict(growth <= MEMORY_GROWTH_MOST)}")


def tables(results: list[Result]) -> str:
    return "\n".join([
        "## Throughput and latency", "", f"Pairs are {' / '.join(NAMES)}.", "",
        row("work", "pool, MB", "data, MB", "per second", "ratio", "target", "99th percentile, ms", "ratio", "target"),
        row("---", *["---:"] * 8), *map(speed_row, results), "", "## With purge and vacuum", "",
        row("work", "transactions", "cleanup after the load, s", "per second of both", "ratio", "target"),
        row("---", *["---:"] * 5), *(cleanup_row(r) for r in results if r.work.cleans_up), "",
        "## RustDB's background work", "",
        row("work", f"largest WAL over `max_wal_size` (≤ {WAL_RATIO_MOST})",
            f"largest purge lag, s (≤ {PURGE_LAG_SECONDS_MOST})",
            f"peak memory, second half over first (≤ {MEMORY_GROWTH_MOST})"),
        row("---", *["---:"] * 3), *(background_row(r) for r in results if r.work.writes), ""])


CURVES: dict[str, Callable[[Interval], float | None]] = {
    "transactions a second": lambda i: i.rate,
    "99th percentile, ms": lambda i: i.p99_ms,
    "WAL, MB": lambda i: i.gauges.wal_mb,
    "dead rows": lambda i: i.gauges.dead_rows,
    "purge lag, s": lambda i: i.gauges.purge_lag_seconds,
    "data on disk, MB": lambda i: i.gauges.data_mb,
    "memory, MB": lambda i: i.gauges.memory_mb,
}


def plot(results: list[Result], path: pathlib.Path) -> None:
    pyplot = importlib.import_module("matplotlib.pyplot")
    pyplot.rcParams.update({"svg.fonttype": "none", "svg.hashsalt": "production", "font.size": 8})
    shown = [r for r in results if r.work.clients > 1]
    figure, grid = pyplot.subplots(len(CURVES), len(shown), figsize=(3 * len(shown), 11), sharex="col", squeeze=False,
                                   constrained_layout=True)
    for column, result in zip(grid.T, shown):
        for axes, (label, value) in zip(column, CURVES.items()):
            for name, side in zip(NAMES, (result.own, result.peer)):
                axes.plot([i.second for i in side], [value(i) for i in side], label=name)
            axes.set(ylabel=label, ylim=(0, 1.1 * axes.get_ylim()[1]))
        column[0].set(title=result.work.name)
        column[-1].set(xlabel="seconds")
    grid[0][0].legend()
    figure.savefig(path, metadata={"Date": None})
