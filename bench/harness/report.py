"""The report of bench.py: what was aimed at and what was reached, a plot of it, and all figures."""
import math
import os
import pathlib
import platform
import statistics
import time

from harness import systems
from workloads import mixed, pools, scaling

TPCH = "TPC-H"
QUERIES = "Queries on TPC-H's data"  # how the title of that suite begins
ANSWER = "answer"  # a figure that must be the same on both systems
SAMPLES = "samples"  # latencies in ms, whose percentiles are taken over all turns together
MORE_IS_BETTER = {"tps", scaling.FEW, scaling.MANY, scaling.SHARE} | mixed.MORE_IS_BETTER
# The cases whose throughput and CPU time TRANSACTIONS.md has. This report keeps only their latencies.
IN_TRANSACTIONS_REPORT = {"pgbench select-only, prepared, 32 clients", "pgbench TPC-B, prepared, 32 clients"}
ABORTS = "How often SERIALIZABLE aborts"  # how the title of the suite begins whose subject ABORTS.md has
OURS = systems.RustDB.name


def spread(values):
    """median (least - most)"""
    texts = [f"{v:,.3f}" if v < 1 else f"{v:,.2f}" if v < 100 else f"{v:,.0f}" for v in (statistics.median(values), min(values), max(values))]
    return f"{texts[0]} ({texts[1]} - {texts[2]})" if len(values) > 1 else texts[0]


def ratio_text(ratio):
    """Formats a ratio with two decimals, or with two significant digits if it is below 0.1."""
    return f"{ratio:.2g}" if 0 < ratio < 0.1 else f"{ratio:.2f}"


class Figure:
    """One figure of a case on all systems. `other` is the peer that does best in it.

    `ratio` is RustDB's figure divided by that peer's. `times` is how many times better RustDB is, as aims are given."""

    def __init__(self, name, case):
        self.name = name
        self.values = {system: [turn[name] for turn in turns] for system, turns in case["systems"].items()}
        self.peers = [system for system in self.values if system != OURS]
        self.other = (max if name in MORE_IS_BETTER else min)(self.peers, key=lambda system: statistics.median(self.values[system]))
        ours, theirs = (statistics.median(self.values[system]) for system in (OURS, self.other))
        self.ours = ours
        self.ratio = ours / theirs if theirs else math.nan
        self.times = (ours / theirs if name in MORE_IS_BETTER else theirs / ours) if ours and theirs else math.nan


def percentiles(turns):
    samples = sorted(sample for turn in turns for sample in turn[SAMPLES])
    return {f"p{p} ms": samples[len(samples) * p // 100] for p in (50, 99)} | {"most ms": samples[-1]}


def figures(case):
    if SAMPLES in case["systems"][OURS][0]:
        case = {"systems": {system: [percentiles(turns)] for system, turns in case["systems"].items()}}
    names = [n for n in case["systems"][OURS][0] if n != ANSWER]
    return [Figure(name, case) for name in names]


def answers_differ(case):
    return len({turn.get(ANSWER) for turns in case["systems"].values() for turn in turns}) > 1


class Verdict:
    """An aim and what came of it. `reached` is how often the result is as good as the aim."""

    def __init__(self, work, aim, result, reached):
        self.work, self.aim, self.result, self.reached = work, aim, result, reached


def verdict(name, figure, aim):
    if isinstance(aim, str):  # "< limit" or "> limit"
        limit = float(aim[1:])
        if aim[0] == ">":
            return Verdict(f"{name}, {figure.name}", f"at least {limit:g}", f"{figure.ours:.2f}", figure.ours / limit)
        return Verdict(f"{name}, {figure.name}", f"below {limit:g}", f"{figure.ours:.3f}", limit / figure.ours)
    target = f"at least {aim:.2g}" if figure.name in MORE_IS_BETTER else f"at most {1 / aim:.2g}"
    return Verdict(f"{name}, {figure.name}", f"{target} x {figure.other}", f"{ratio_text(figure.ratio)} x", figure.times / aim)


def geometric_mean(values):
    return math.exp(sum(map(math.log, values)) / len(values))


def verdicts(cases):
    found, queries = [], []
    for name, case in cases.items():
        of = {f.name: f for f in figures(case)}
        found += [verdict(name, of[figure], aim) for figure, aim in case["aims"].items()]
        if name.startswith(TPCH + " Q"):
            queries.append(of["CPU ms"].times)
    if queries:
        mean = geometric_mean(queries)
        found.append(Verdict(f"{TPCH}, geometric mean of {len(queries)} queries, CPU ms", "at most 0.33 x the better PostgreSQL", f"{ratio_text(1 / mean)} x", mean / 3))
    return found


def plot(found, path):
    """Bars from 1 = as good as the aim, on a logarithmic scale."""
    import matplotlib  # pylint: disable=import-outside-toplevel
    matplotlib.use("Agg")
    matplotlib.rcParams["svg.hashsalt"] = "rustdb"  # the same figures give the same file
    from matplotlib import pyplot  # pylint: disable=import-outside-toplevel
    figure, axes = pyplot.subplots(figsize=(11, 0.3 * len(found) + 1.2))
    logs = [math.log10(v.reached) for v in found]
    axes.barh(range(len(found)), logs, color=["#2a7f62" if v.reached >= 1 else "#c8553d" for v in found], height=0.7)
    axes.set_yticks(range(len(found)), [v.work for v in found], fontsize=8)
    for i, v in enumerate(found):
        axes.annotate(f"{v.result} (target: {v.aim})", (max(logs[i], 0), i), xytext=(4, 0), textcoords="offset points", va="center", fontsize=7)
    axes.axvline(0, color="black", linewidth=1)
    ticks = [t for t in (0.1, 0.2, 0.5, 1, 2, 5, 10, 20, 50, 100) if min(logs + [-0.3]) - 0.1 <= math.log10(t) <= max(logs + [0.3]) + 0.3]
    axes.set_xticks([math.log10(t) for t in ticks], [f"{t:g}" for t in ticks])
    axes.set_xlim(min(logs + [-0.3]) - 0.05, max(logs + [0.3]) + 0.9)
    axes.set_ylim(len(found) - 0.4, -0.6)
    axes.set_xlabel("times as good as the target")
    for side in ("top", "right"):
        axes.spines[side].set_visible(False)
    figure.tight_layout()
    figure.savefig(path, metadata={"Date": None})


def table_of_aims(found):
    yield from ("| work and figure | target | result | met |", "| --- | ---: | ---: | --- |")
    for v in found:
        yield f"| {v.work} | {v.aim} | {v.result} | {'yes' if v.reached >= 1 else '**no**'} |"


def table_of_figures(cases):
    columns = [OURS, *sorted({system for case in cases.values() for system in case["systems"]} - {OURS})]
    yield from (f"| case | figure | {' | '.join(columns)} | ratio |", "| --- | --- |" + " ---: |" * (len(columns) + 1))
    for name, case in cases.items():
        for f in figures(case):
            ratio = "" if math.isnan(f.ratio) else ratio_text(f.ratio)
            yield f"| {name} | {f.name} | {' | '.join(spread(f.values[s]) if s in f.values else '' for s in columns)} | {ratio} |"
        if answers_differ(case):
            yield f"| {name} | **the answers differ** |" + " |" * (len(columns) + 1)


def tables_of_pools(cases):
    yield pools.ABOUT
    for name, case in cases.items():
        names = list(next(iter(case["systems"].values()))[0])
        yield from ("", f"| {name} | {' | '.join(names)} |", "| --- |" + " ---: |" * len(names))
        for combination, turns in case["systems"].items():
            yield f"| {combination} | {' | '.join(spread([turn[n] for turn in turns]) for n in names)} |"


def summary_of_queries(cases):
    yield "The first table has the ratios to PostgreSQL. [ANALYTICS.md](ANALYTICS.md) has the time of each query."
    for name, case in cases.items():
        if answers_differ(case):
            yield from ("", f"{name}: **the answers differ**")


def processor():
    for line in pathlib.Path("/proc/cpuinfo").read_text(encoding="ascii", errors="replace").splitlines():
        if line.startswith("model name"):
            return line.partition(":")[2].strip()
    return platform.machine()


def configuration():
    yield from ("## Configuration", "",
                f"{processor()}, processors {', '.join(map(str, sorted(os.sched_getaffinity(0))))} for servers and clients together; "
                f"{systems.total_memory_mb():,} MB of memory, of which {systems.MEMORY_MB:,} MB are the limit that all are configured for: a quarter of it is the pool. "
                "PostgreSQL can also use the operating system's page cache, which RustDB bypasses.", "",
                "All servers run all the time and take turns, with every commit on disk before it is answered. Before each group of cases: VACUUM ANALYZE and "
                "CHECKPOINT. CPU is user and system time of all processes of a server; for queries that of the process that runs them.", "")
    for name, system in ((OURS, systems.RustDB), ("PostgreSQL", systems.PostgreSQL)):
        settings = ", ".join(f"`{setting} = {value}`" for setting, value in system.settings(None).items())
        yield f"- **{name}**: {settings}" + "".join(f", `{s}`" for s in system.session_settings)
    yield from ("- PostgreSQL has data checksums; all have locale C, and their defaults otherwise.",
                "- **SQLite**: `journal_mode = WAL`, `synchronous = FULL`, `cache_size` of 512 MB as the library's pool; one connection, prepared statements.")


def only_latencies(case):
    """Returns a copy of the case without its throughput and CPU time."""
    def reduced(figures_by_name):
        return {name: value for name, value in figures_by_name.items() if name not in ("tps", "CPU us")}
    turns = {system: [reduced(turn) for turn in turns] for system, turns in case["systems"].items()}
    return case | {"aims": reduced(case["aims"]), "systems": turns}


def not_in_other_reports(cases):
    """Returns the cases without the figures that TRANSACTIONS.md and ABORTS.md have."""
    return {name: only_latencies(case) if name in IN_TRANSACTIONS_REPORT else case
            for name, case in cases.items() if not case["suite"].startswith(ABORTS)}


def write(results, path):
    reported = not_in_other_reports(results.cases)
    suites = {}
    for name, case in reported.items():
        suites.setdefault(case["suite"], {})[name] = case
    found = verdicts({name: case for name, case in reported.items() if case["suite"] != pools.TITLE})
    picture = path.with_suffix(".svg")
    plot(found, picture)
    commits = sorted({case["commit"] for case in results.cases.values()})
    lines = ["# RustDB beside PostgreSQL and SQLite", "",
             f"Written by `make bench` on {time.strftime('%F')}, commit {', '.join(commits)}. Medians of {results.size['rounds']} turns, least and most in "
             "parentheses. A ratio is RustDB's figure divided by that of the best other system. So RustDB is better where a ratio of times is below 1, or a ratio "
             "of throughput (tps) is above 1.", "",
             *table_of_aims(found), "", f"![Results beside their targets]({picture.name})", ""]
    for title, cases in suites.items():
        section = tables_of_pools if title == pools.TITLE else summary_of_queries if title.startswith(QUERIES) else table_of_figures
        lines += [f"## {title}", "", *section(cases), ""]
    text = "\n".join([*lines, *configuration()]) + "\n"
    path.write_text(text, encoding="utf-8")
    print(f"{sum(v.reached >= 1 for v in found)} of {len(found)} targets are met: {path}")
