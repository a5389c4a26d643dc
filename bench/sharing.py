#!/usr/bin/python3
"""What would limit many cores, into SHARING.md: writes to shared cache lines, and the work of single threads."""
import argparse
import os
import pathlib
import re
import subprocess
import time
from collections import Counter
from collections.abc import Iterator

from harness import REPORTS
from harness.systems import RustDB, pgbench

SESSIONS, ROUNDS, ROWS_APART = 4, 40, 40  # a page has fewer rows than that
SCALE, CLIENTS, SECONDS = 10, 8, 10
SETUP = f"""
    create table item (id int8 primary key, n int8, filler text);
    insert into item select i, 0, repeat('x', 500) from generate_series(0, {SESSIONS * 2 * ROUNDS * ROWS_APART}) i;
    create table event (id int8 primary key)"""
UPDATE = f"update item set n = n + 1 where id = $1::int8 * {ROWS_APART}"
STEPS = (  # name, target, statement
    ("read by key", "0", f"select n from item where id = $1::int8 * {ROWS_APART}"),
    ("read by key, all of one row", "0", "select n from item where id = 0"),
    ("BEGIN", "", "begin"),
    ("first UPDATE of a transaction and page", "", UPDATE),
    ("log record: a second UPDATE", "1", UPDATE),
    ("INSERT into one table and index leaf", "", "insert into event values ($1)"),
    ("COMMIT", "3", "commit"),
)
PRIMITIVE = re.compile(r"_|pthread_|mutex_|spin_|mem|budget_|charge_|draw|give_back|raise_|frame_|buf_(un)?fix|fix_|"
                       r"lock_real|fix$|malloc|calloc|free$")


def shared_writes(build: pathlib.Path) -> Iterator[str]:
    folder = build.resolve() / "bench/sharing"
    done = subprocess.run(["valgrind", "-q", "--tool=counter", "--log-fd=1", str(folder / "sessions"), str(SESSIONS),
                           str(ROUNDS), SETUP, *(sql for _, _, sql in STEPS)], stdout=subprocess.PIPE, text=True,
                          env={**os.environ, "VALGRIND_LIB": str(folder)}, check=True)
    writes = [line.split()[1:] for line in done.stdout.splitlines() if line.startswith("write ")]
    runs = SESSIONS * ROUNDS
    for number, (name, target, _) in enumerate(STEPS, 1):
        moved: Counter[str] = Counter()
        locked = 0
        for step, has_moved, is_locked, *frames in writes:
            if int(step) == number:
                moved[next((f for f in frames if not PRIMITIVE.match(f)), frames[-1]).split(".")[0]] += int(has_moved)
                locked += int(is_locked)
        where = ", ".join(f"`{function}` {n / runs:.1f}" for function, n in moved.most_common() if n >= runs / 4)
        yield f"| {name} | {moved.total() / runs:.1f} | {target} | {locked / runs:.1f} | {where} |"


def cpu_ns_by_name(pid: int) -> Counter[str]:
    spent: Counter[str] = Counter()
    for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
        try:
            spent[(task / "comm").read_text().strip()] += int((task / "schedstat").read_text().split()[0])
        except OSError:
            continue  # the thread has ended
    return spent


def thread_shares(build: pathlib.Path) -> Iterator[str]:
    with RustDB(build / "rustdb") as db:
        pgbench(db, "-i", "-q", "-s", str(SCALE))
        db.do("checkpoint")
        before, seconds = cpu_ns_by_name(db.pid()), db.cpu_seconds()
        pgbench(db, "-n", "-M", "prepared", "-c", str(CLIENTS), "-T", str(SECONDS))
        db.do("checkpoint")
        spent, seconds = cpu_ns_by_name(db.pid()) - before, db.cpu_seconds() - seconds
    del spent["net worker"]
    workers = seconds * 1e9 - spent.total()  # with those that have ended
    return (f"| {name} | {100 * ns / workers:.1f} % |" for name, ns in spent.most_common() if ns >= workers / 1000)


def report(build: pathlib.Path) -> Iterator[str]:
    yield f"""# What cores share

Written by `make bench-sharing` on {time.strftime("%Y-%m-%d")}. These are counts and shares, not throughput.
[Many cores](../../docs/internals/BENCHMARK_LIMITS.md#many-cores) lists what threads still share.

## Writes to shared cache lines, for one statement

{SESSIONS} sessions of the library, each on its own thread, take turns after every statement under a
[Valgrind tool](../sharing/counter.c). A line *moves* when a session writes it and another wrote it last. *Locked*
counts atomic instructions on lines that have ever moved. Commits are asynchronous. Reads, background threads and the
server's network layer are not counted.

| statement | lines moved | target | locked | moved in |
| --- | ---: | ---: | ---: | --- |"""
    yield from shared_writes(build)
    yield f"""
## CPU time of background threads

Prepared TPC-B at scale {SCALE} with {CLIENTS} clients for {SECONDS} seconds, and one checkpoint. A single thread whose
work grows with the load, and which has a share of 1/n, keeps up with n busy workers. The flusher's work grows with
the number of flushes, each of which serves all waiting commits.

| thread | share of the workers' time |
| --- | ---: |"""
    yield from thread_shares(build)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=pathlib.Path)
    text = "\n".join(report(parser.parse_args().build)) + "\n"
    (REPORTS / "SHARING.md").write_text(text, encoding="utf-8")
    print(text)


if __name__ == "__main__":
    main()
