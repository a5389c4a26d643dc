#!/usr/bin/python3
"""Measures RustDB beside PostgreSQL 15 and 18 and SQLite and writes one report: bench/bench.py BUILD_FOLDER [--only TEXT] [--quick | --brief | --headlines]

All systems run on the same machine, processors and memory (systems.py) and take turns: each case is measured five times on each of them, and the
report (report.py) gives medians and spread. What is measured is kept after every turn, in BUILD_FOLDER/bench.json: a run that was broken off goes on
where it stood, and measures anew what another build of the program left there. --only measures the cases anew whose names contain the text, and
keeps the others. --quick takes a minute or two on small data, to try the benchmark itself; its report is BUILD_FOLDER/bench-quick.md.
--brief with --only measures one kind of work in about a minute, on less data, and prints its figures. --headlines does so for one case of each kind, and
prints their aims and results.
"""
import argparse
import contextlib
import functools
import hashlib
import json
import os
import pathlib
import re
import subprocess
import tempfile
import time
import zlib
from dataclasses import dataclass, field
from typing import Callable

import tpch
from harness import REPORTS, report
from harness.systems import PostgreSQL, PostgreSQL18, RustDB, pgbench, timed_query
from workloads import cancel, conflicts, mixed, pools, scaling, tpcc, tpcc_procedures

HERE = pathlib.Path(__file__).resolve().parent


@dataclass
class Size:
    """How much is done of everything."""
    rounds: int = 5
    seconds: int = 5
    accounts: int = 50  # scale of pgbench's own tables
    warehouses: int = 4
    tpch: str = "1"
    log_mb: int = 1024
    connections: int = 1000
    cancels: int = 1000  # in each state, all rounds together
    rows: int = 1000000  # of the library's table
    pool_accounts: int = 16  # scale, turns and their length for each combination in pools.py
    pool_rounds: int = 3
    pool_seconds: int = 2


QUICK = Size(rounds=1, seconds=1, accounts=2, warehouses=1, tpch="0.02", log_mb=64, connections=100, cancels=20, rows=20000,
             pool_accounts=2, pool_rounds=1, pool_seconds=1)
BRIEF = Size(rounds=2, seconds=3, accounts=10, warehouses=2, tpch="0.2", rows=400000)
HEADLINES = re.compile(r"TPC-C mix.*procedures$|COPY|TPC-H Q|library")


@dataclass
class Case:
    """run(system) gives {figure: value}. Aims: {figure: how many times better than the other system, "< limit" or "> limit"}."""
    name: str
    run: Callable
    aims: dict = field(default_factory=dict)


@dataclass
class Suite:
    """Cases on the same data."""
    title: str
    load: Callable
    cases: list


# ---- small statements ----

SERIALIZABLE = "dbname=postgres options='-c default_transaction_isolation=serializable'"
RETRY = "--max-tries=0"  # until the transaction commits


def load_pgbench(db, scale):
    pgbench(db, "-i", "-q", "-s", str(scale))
    db.settle()


def transactions(db, seconds, clients, mode, arguments, database="postgres"):
    """Throughput, latencies (of a sample where there are very many) and the server's CPU time a transaction.

    Only transactions that succeed count, so they bear the cost of the aborted attempts. At SERIALIZABLE the share of those is a figure too."""
    with tempfile.TemporaryDirectory(prefix="rustdb-bench-log-") as folder:
        cpu = db.cpu_seconds()
        out = pgbench(db, "-n", "-c", str(clients), "-j", "2", "-T", str(seconds), "-M", mode, "-l", "--log-prefix", folder + "/l", *arguments,
                      database=database)
        cpu = db.cpu_seconds() - cpu
        logged = (line.split()[2] for p in pathlib.Path(folder).iterdir() for line in p.read_text(encoding="ascii").splitlines())
        latencies = sorted(int(latency) for latency in logged if latency != "failed")
    lines = out.splitlines()
    done = next(int(line.split()[-1]) for line in lines if line.startswith("number of transactions actually processed"))
    figures = {"tps": next(float(line.split()[2]) for line in lines if line.startswith("tps")), "CPU us": cpu * 1e6 / done}
    if database == SERIALIZABLE:
        aborted = sum(int(line.partition(":")[2].split()[0]) for line in lines if line.startswith(("number of failed transactions", "total number of retries")))
        figures["aborted %"] = 100 * aborted / (aborted + done)
    return figures | {f"p{p} ms": latencies[len(latencies) * p // 100] / 1000 for p in (50, 95, 99)}


def pgbench_suite(size):
    cases = []
    for mode, aim in (("prepared", 1 / 0.35), ("simple", 2.5)):
        for clients in (32,) if mode == "prepared" else (8, 32):
            aims = {"CPU us": aim} | ({"p99 ms": 1.0} if (mode, clients) == ("prepared", 32) else {})
            cases.append(Case(f"pgbench select-only, {mode}, {clients} clients",
                              lambda db, m=mode, c=clients: transactions(db, size.seconds, c, m, ["-S", "--sampling-rate=0.05"]), aims))
    for mode, clients in (("prepared", 32), ("simple", 8)):
        cases.append(Case(f"pgbench TPC-B, {mode}, {clients} clients", lambda db, m=mode, c=clients: transactions(db, size.seconds, c, m, []),
                          {"CPU us": 1 / 0.4, "tps": 1.5}))
    for clients in (8, 32):
        cases.append(Case(f"pgbench TPC-B, prepared, {clients} clients, SERIALIZABLE",
                          lambda db, c=clients: transactions(db, size.seconds, c, "prepared", [RETRY], SERIALIZABLE), {"CPU us": 1 / 0.6, "tps": 1.5}))
    return Suite("Small statements", lambda db: load_pgbench(db, size.accounts), cases)


def tpcc_suite(size):
    def load(db):
        tpcc.load(db, size.warehouses)
        tpcc_procedures.create(db)

    def run(db, database="postgres", scripts=tpcc):
        with tempfile.TemporaryDirectory(prefix="rustdb-bench-") as folder:
            return transactions(db, size.seconds, 8, "prepared", [RETRY, *scripts.arguments(folder, size.warehouses)], database)
    name, aims = f"TPC-C mix, {size.warehouses} warehouses, 8 clients", {"CPU us": 1 / 0.6, "tps": 1.5}
    return Suite("A mix like TPC-C's", load,
                 [Case(f"{name}, SERIALIZABLE", lambda db: run(db, SERIALIZABLE), aims),
                  Case(f"{name}, stored procedures", lambda db: run(db, scripts=tpcc_procedures), {"tps": 2.0})])


def abort_suite(size):
    def run(script, db):
        with tempfile.NamedTemporaryFile("w", prefix="rustdb-bench-", encoding="ascii") as file:
            print(script, file=file, flush=True)
            return transactions(db, size.seconds, 8, "prepared", ["-f", file.name], SERIALIZABLE)
    return Suite("How often SERIALIZABLE aborts, without retries", conflicts.load,
                 [Case(f"{name}, 8 clients, SERIALIZABLE", functools.partial(run, script)) for name, script in conflicts.SCRIPTS.items()])


def scaling_suite(size):
    scale, crowd = 2 * size.accounts, size.connections // 2
    hot = size.connections // 5
    cases = [Case(f"many clients: one hot row, {name}, {hot} beside 8", lambda db, s=script: scaling.compare(db, size.seconds, 8, hot, s),
                  {scaling.SHARE: "> 0.5"}) for name, script in scaling.HOT_ROW.items()]
    cases.append(Case(f"many clients: TPC-B at scale {scale}, {crowd} beside 32", lambda db: scaling.compare(db, size.seconds, 32, crowd),
                      {scaling.SHARE: "> 0.8"}))
    return Suite("Many clients", lambda db: load_pgbench(db, scale), cases)


# ---- TPC-H's data ----

class Files:
    """TPC-H's tables as files for COPY, made when first asked for."""

    def __init__(self, build, scale, stack):
        self.build, self.scale, self.stack = build, scale, stack

    @functools.cached_property
    def folder(self):
        folder = self.stack.enter_context(tempfile.TemporaryDirectory(prefix="rustdb-tpch-"))
        subprocess.run([f"{self.build}/bench/tpch_data", self.scale, folder], check=True)
        return folder


def copy_suite(size, files):
    loaded = set()

    def run(db):
        loaded.add(db.name)
        db.do("drop table if exists lineitem", f"create table lineitem ({tpch.TABLES['lineitem']})", "checkpoint")
        files.folder  # pylint: disable=pointless-statement
        cpu, begin = db.cpu_seconds(), time.monotonic()
        tpch.copy(db, "lineitem", files.folder)
        return {"s": time.monotonic() - begin, "CPU s": db.cpu_seconds() - cpu}

    def index(db):
        if db.name not in loaded:
            run(db)
        db.do("drop index if exists by_part", "checkpoint")
        cpu, begin = db.cpu_seconds(), time.monotonic()
        db.do("create index by_part on lineitem (l_partkey, l_suppkey)")
        return {"s": time.monotonic() - begin, "CPU s": db.cpu_seconds() - cpu}
    return Suite("Loading", lambda db: None, [Case(f"COPY of lineitem with its primary key, scale {size.tpch}", run, {"s": 4.0, "CPU s": 2.0}),
                                              Case(f"CREATE INDEX on two integers of lineitem, scale {size.tpch}", index)])


def mixed_suite(size, files):
    def load(db):
        pgbench(db, "-i", "-q", "-s", str(size.accounts))
        tpch.load(db, files.folder)

    def run(db):
        return mixed.compare(db, lambda db: transactions(db, size.seconds, 8, "prepared", []))
    return Suite("Transactions beside queries", load,
                 [Case(f"TPC-B with 8 clients beside TPC-H, scale {size.tpch}", run, {mixed.RATE_KEPT: "> 0.5", mixed.P99_TIMES: "< 3"})])


SCANS = {
    "sum with a filter": (10, "select sum(l_extendedprice), count(*) from lineitem where l_quantity < 25"),
    "group by few": (10, "select l_returnflag, l_linestatus, sum(l_quantity), count(*) from lineitem group by l_returnflag, l_linestatus"),
    "group by many": (4, "select count(*), max(n) from (select l_partkey, sum(l_quantity) as n from lineitem group by l_partkey) as parts"),
    "top 10": (4, "select l_orderkey, l_linenumber, l_extendedprice from lineitem order by l_extendedprice desc, l_orderkey, l_linenumber limit 10"),
    "count distinct": (4, "select count(distinct l_suppkey) from lineitem"),
    "LIKE": (4, "select count(*) from lineitem where l_comment like '%special%requests%'"),
}


def query(db, sql):
    """Time, CPU time, and a number that is the same when the answers are."""
    rows, took, cpu = timed_query(db, sql)
    return {"ms": took * 1000, "CPU ms": cpu * 1000, report.ANSWER: zlib.crc32(repr(sorted(rows, key=repr)).encode())}


def query_suite(size, files):
    cases = [Case(f"lineitem: {name}", lambda db, s=sql: query(db, s), {"CPU ms": aim}) for name, (aim, sql) in SCANS.items()]
    cases += [Case(f"{report.TPCH} Q{number}", lambda db, s=sql: query(db, s)) for number, sql in tpch.queries().items()]

    def load(db):
        tpch.load(db, files.folder)
        for name in tpch.TABLES:  # both read everything once, so that no case pays for the load
            timed_query(db, f"select count(*) from {name} x where x is null")
    return Suite(f"{report.QUERIES}, scale {size.tpch}, one thread", load, cases)


# ---- a server's life ----

def write_log(db, megabytes):
    c = db.connect()
    c.query("drop table if exists written")
    c.query("create table written (id int primary key, v int, t text)")
    c.query("checkpoint")
    first, rows = c.query("select pg_current_wal_lsn()")[-1].rows[0][0].decode(), 0
    while float(c.query(f"select pg_wal_lsn_diff(pg_current_wal_lsn(), '{first}')")[-1].rows[0][0]) < megabytes << 20:
        c.query(f"insert into written select i, i, repeat('x', 100) from generate_series({rows + 1}, {rows + 50000}) i")
        c.query(f"update written set v = v + 1 where id > {rows} and id % 2 = 0")
        rows += 50000
    c.close()


def life_suite(size):
    def start(db):
        db.stop()
        return {"s": db.start()}

    def restart(db):
        write_log(db, size.log_mb)
        db.crash()
        return {"s": db.start()}

    def memory(db):
        db.restart_cold()
        time.sleep(3)
        figures = {"MB, no connection": db.memory_mb()}
        with contextlib.ExitStack() as stack:
            for _ in range(size.connections):
                c = db.connect()
                stack.callback(c.drop)
                c.query("select 1")
            time.sleep(3)  # idle connections give back what they can
            return figures | {f"MB, {size.connections} idle connections": db.memory_mb()}
    return Suite("Start and memory", lambda db: None, [
        Case("start to the first answer", start, {"s": "< 0.1"}),
        Case(f"restart after kill -9 with {size.log_mb} MB of log", restart, {"s": "< 2"}),
        Case("resident memory when idle", memory)])


# ---- cancelling ----

def cancel_suite(size):
    def run(db, state):
        count = size.cancels // size.rounds
        return {report.SAMPLES: cancel.latencies_ms(db, state, count if db.name == RustDB.name else count // 10)}
    return Suite(f"Cancelling, {size.cancels:,} times in each state (PostgreSQL: a tenth of that)", cancel.load,
                 [Case(f"cancel while {name}", lambda db, s=state: run(db, s), {"p99 ms": "< 50"}) for name, state in cancel.STATES.items()])


# ---- the library ----

EMBEDDED = "Small statements in one's own process"


def embedded(build, size, results, again):
    """One program takes the turns of both systems itself."""
    old = [name for name, case in results.cases.items() if case["suite"] == EMBEDDED]
    if old and not again and all(results.turns(name, RustDB.name) for name in old):
        return
    for name in old:
        results.forget(name)
    with tempfile.TemporaryDirectory(prefix="rustdb-bench-") as folder:
        out = subprocess.run([f"{build}/bench/embedded", folder, str(size.rows), str(size.seconds * size.rounds)], check=True, capture_output=True, text=True)
    for line in out.stdout.splitlines():
        name, system, _, _, turns = line.split("\t")
        figures = [dict(zip(("us", "CPU us"), map(float, turn.split("/")))) for turn in turns.split()]
        results.put(EMBEDDED, f"library: {name}", {"us": 1.0}, system, figures)


# ---- all of it ----

class Results:
    """{case: {suite, aims, program, systems: {name: [figures, ...]}}}, kept in a file."""

    def __init__(self, path, program, size):
        self.path = path
        self.program = hashlib.sha256(pathlib.Path(program).read_bytes()).hexdigest()[:12]
        self.commit = subprocess.run(["git", "-C", HERE, "describe", "--always"], capture_output=True, text=True, check=False).stdout.strip()
        changed = subprocess.run(["git", "-C", HERE, "diff", "--name-only", "HEAD", "--", ":/", ":!*.md", ":!*.svg"],
                                 capture_output=True, check=False).stdout  # the reports of this run do not count
        self.commit += "-dirty" if changed else ""
        kept = json.loads(path.read_text(encoding="utf-8")) if path.exists() else {}
        self.size = vars(size)
        self.cases = kept["cases"] if kept.get("size") == self.size else {}

    def turns(self, case, system):
        """How many there are of this program."""
        found = self.cases.get(case, {})
        return len(found["systems"].get(system, [])) if found.get("program") == self.program else 0

    def forget(self, case):
        self.cases.pop(case, None)

    def put(self, suite, case, aims, system, turns):
        if self.cases.get(case, {}).get("program") != self.program:
            self.cases[case] = {"systems": {}}
        self.cases[case].update(suite=suite, aims=aims, program=self.program, commit=self.commit)
        self.cases[case]["systems"].setdefault(system, []).extend(turns)
        whole = self.path.with_suffix(".new")
        whole.write_text(json.dumps({"size": self.size, "cases": self.cases}, indent=1), encoding="utf-8")
        whole.replace(self.path)


def run_suite(suite, cases, makers, results, rounds):
    with contextlib.ExitStack() as stack:
        systems = [stack.enter_context(make()) for make in makers]
        for db in systems:
            begin = time.monotonic()
            suite.load(db)
            print(f"{suite.title}: {db.name} is ready after {time.monotonic() - begin:.0f} s", flush=True)
        for case in cases:
            for number in range(rounds):
                for db in systems if number % 2 == 0 else systems[::-1]:
                    if results.turns(case.name, db.name) <= number:
                        results.put(suite.title, case.name, case.aims, db.name, [case.run(db)])
            print(case.name, flush=True)


def main():
    p = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    p.add_argument("build")
    p.add_argument("--only", help="measure only the cases whose names contain this, anew")
    p.add_argument("--quick", action="store_true", help="little of everything, to try the benchmark")
    p.add_argument("--brief", action="store_true", help="with --only: fewer turns on less data, printed")
    p.add_argument("--headlines", action="store_true", help="one case of each kind, as with --brief")
    p.add_argument("--pg18", metavar="FOLDER", help="where PostgreSQL 18 is installed, or none; the default is BUILD_FOLDER/postgresql-18")
    p.add_argument("--turns", type=int, help="of each case on each system; the default is 5")
    options = p.parse_args()
    if options.brief and (options.quick or options.only is None):
        p.error("--brief needs --only, and excludes --quick")
    if options.headlines and (options.brief or options.only is not None):
        p.error("--headlines excludes --brief and --only")
    printed = options.brief or options.headlines
    size, kept = (QUICK, "bench-quick.json") if options.quick else (BRIEF, "bench-brief.json") if printed else (Size(), "bench.json")
    if options.turns is not None:
        if options.turns < 1:
            p.error("--turns must be at least 1")
        size.rounds = options.turns
    build = pathlib.Path(options.build).resolve()
    os.sched_setaffinity(0, sorted(os.sched_getaffinity(0))[:2])  # for all that is started here: servers and clients
    results = Results(build / kept, build / "rustdb", size)

    makers = {RustDB.name: lambda: RustDB(build / "rustdb"), PostgreSQL.name: PostgreSQL}
    if options.pg18 != "none":
        folder = pathlib.Path(options.pg18 or build / "postgresql-18").resolve()
        if not PostgreSQL18.is_in(folder):
            p.error(f"{folder}/bin/postgres is no PostgreSQL 18 that the server's user can run. Install it with "
                    f"`micromamba create -p {folder} -c conda-forge postgresql=18`, or set PG18 (--pg18) to another folder or to none")
        makers[PostgreSQL18.name] = lambda: PostgreSQL18(folder)
    anew = options.headlines or options.only is not None

    def is_chosen(name):
        return HEADLINES.match(name) is not None if options.headlines else (options.only or "") in name

    def wanted(name):
        if is_chosen(name) and anew:
            results.forget(name)
        return is_chosen(name) and min(results.turns(name, system) for system in makers) < size.rounds

    with contextlib.ExitStack() as stack:
        files = Files(build, size.tpch, stack)
        for suite in (pgbench_suite(size), tpcc_suite(size), scaling_suite(size), abort_suite(size), copy_suite(size, files), query_suite(size, files),
                      mixed_suite(size, files), life_suite(size), cancel_suite(size)):
            cases = [case for case in suite.cases if wanted(case.name)]
            if cases:
                run_suite(suite, cases, makers.values(), results, size.rounds)
    if options.only is None or options.only.startswith("library"):
        embedded(build, size, results, anew)
    pools.measure(build / "rustdb", size, results, [name for name in pools.WORKLOADS if wanted(name)])
    cases = {name: case for name, case in results.cases.items() if is_chosen(name)}
    if options.headlines:
        print(*report.table_of_aims(report.verdicts(cases)), sep="\n")
        print(*(f"{name}: the answers differ" for name, case in cases.items() if report.answers_differ(case)), sep="\n")
    elif options.brief:
        of_pools = {name: cases.pop(name) for name in pools.WORKLOADS if name in cases}
        lines = [*(report.table_of_figures(cases) if cases else []), *(report.tables_of_pools(of_pools) if of_pools else [])]
        print(*lines or ["no case has that in its name"], sep="\n")
    else:
        report.write(results, build / "bench-quick.md" if options.quick else REPORTS / "REPORT.md")


if __name__ == "__main__":
    main()
