#!/usr/bin/python3
"""Counts the serialization failures of SERIALIZABLE beside PostgreSQL, and prints a table.

    tools/oracle.sh bench/aborts.py PROGRAM [EARLIER_PROGRAM ...] [--transactions N]

One thread runs the statements of eight sessions in a seeded order, so the figures do not depend on the machine or the
build. A session that would wait for a row is passed over until the row is free. Failed transactions are not retried.
"""
import argparse
import collections
import functools
import os
import pathlib
import random
import sys
from collections.abc import Callable

sys.path += [str(pathlib.Path(__file__).resolve().parents[1] / folder) for folder in ("tests/support", "tools")]
from server import Server  # noqa: E402
from pgwire import Connection, PgError  # noqa: E402

SESSIONS, ROWS = 8, 5000
SCHEMA = f"""drop table if exists purchase, booking, account, product;
    create table account (id int primary key, balance int, seen int); create index on account (seen);
    create table product (id int primary key, price int);
    create table purchase (account int references account, product int references product, price int);
    create table booking (room int, hour int); create index on booking (room, hour); create index on purchase (account);
    insert into account select i, 100, 0 from generate_series(0, {ROWS}) i;
    insert into product select i, 10 from generate_series(0, {ROWS}) i;
    insert into purchase select i, i, 10 from generate_series(0, {ROWS}) i;
    insert into booking select i % 50, -i from generate_series(1, {ROWS}) i;
    analyze account, product, purchase, booking"""

Step = tuple[str, str | None]  # a statement, and the row that it locks
Workload = Callable[[random.Random], list[Step]]


def popular(r: random.Random) -> int:
    """A key whose frequency falls about as 1 / rank. The ranks are scattered over the table."""
    return int(ROWS ** r.random()) * 1237 % ROWS


def read(key: int) -> Step:
    return f"select balance from account where id = {key}", None


def update(table: str, column: str, key: int) -> Step:
    return f"update {table} set {column} = {column} + 1 where id = {key}", f"{table} {key}"


def read_two_write_one(r: random.Random) -> list[Step]:
    return [read(popular(r)), read(popular(r)), update("account", "balance", popular(r))]


def transfers_and_reports(r: random.Random) -> list[Step]:
    if r.random() < 0.3:
        return [("set transaction read only", None), *(read(popular(r)) for _ in range(3)),
                ("select sum(balance) from account where id < 500", None)]
    keys = sorted([popular(r), r.randrange(ROWS)])
    return [read(popular(r)), *(update("account", "balance", key) for key in keys)]


def shop(r: random.Random) -> list[Step]:
    account, product, kind = popular(r), popular(r), r.random()
    if kind < 0.4:
        return [update("account", "seen", account) if kind < 0.25 else update("product", "price", product)]
    if kind < 0.6:
        return [read(account), (f"select count(*) from purchase where account = {account}", None)]
    return [(f"select price from product where id = {product}", None),
            (f"insert into purchase values ({account}, {product}, 10)", None)]


def bookings(r: random.Random) -> list[Step]:
    room, hour = r.randrange(50), r.randrange(40)
    return [(f"select count(*) from booking where room = {room} and hour between {hour - 3} and {hour + 3}", None),
            (f"insert into booking values ({room}, {hour})", None)]


def shared_rate(r: random.Random) -> list[Step]:
    if r.random() < 0.05:
        return [update("product", "price", 0)]
    return [("select price from product where id = 0", None), update("account", "balance", r.randrange(ROWS))]


def write_skew(r: random.Random) -> list[Step]:
    first = 2 * r.randrange(20)
    return [read(first), read(first + 1), update("account", "balance", first + r.randrange(2))]


def two_phases(r: random.Random) -> list[Step]:
    name = r.getrandbits(64)
    return [*read_two_write_one(r), (f"prepare transaction '{name}'", None), (f"commit prepared '{name}'", None)]


WORKLOADS: dict[str, Workload] = {
    "read two popular rows, write a third": read_two_write_one,
    "the same with two-phase commit": two_phases,
    "transfers beside READ ONLY reports": transfers_and_reports,
    "orders with foreign keys, logins, new prices": shop,
    "check a range, then book it": bookings,
    "all read one rate, which sometimes changes": shared_rate,
    "write skew on 20 pairs": write_skew,
}


def count_failures(sessions: list[Connection], workload: Workload, transactions: int) -> str:
    """All failures, and in parentheses those for read-write conflicts."""
    content, order = random.Random(1), random.Random(2)
    sessions[0].query(SCHEMA)
    steps: list[list[Step]] = [[] for _ in sessions]
    holders: dict[str, int] = {}
    failures: collections.Counter[bool] = collections.Counter()
    while transactions > 0 or any(steps):
        i = order.randrange(len(sessions))
        if not steps[i] and transactions > 0:
            transactions -= 1
            steps[i] = [("begin isolation level serializable", None), *workload(content)]
            steps[i] += [] if steps[i][-1][0].startswith("commit") else [("commit", None)]
        if not steps[i] or ((row := steps[i][0][1]) and holders.setdefault(row, i) != i):
            continue
        try:
            sessions[i].query(steps[i].pop(0)[0])
        except PgError as e:
            if e.sqlstate != "40001":
                raise
            failures["read/write" in str(e)] += 1
            sessions[i].query("rollback")
            steps[i] = []
        if not steps[i]:
            holders = {key: holder for key, holder in holders.items() if holder != i}
    return f"{failures.total()} ({failures[True]})"


def measure(connect: Callable[[], Connection], transactions: int) -> list[str]:
    sessions = [connect() for _ in range(SESSIONS)]
    return [count_failures(sessions, workload, transactions) for workload in WORKLOADS.values()]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", nargs="+")
    parser.add_argument("--transactions", type=int, default=2000, help="of each workload")
    options = parser.parse_args()
    postgres = functools.partial(Connection, host=os.environ["PGHOST"], port=int(os.environ["PGPORT"]))
    columns = [measure(postgres, options.transactions)]
    for program in options.programs:
        with Server(program, "--set", "fsync=off") as server:
            columns.append(measure(server.connect, options.transactions))
    for row in [["workload", "PostgreSQL", *options.programs], ["---"] * (len(columns) + 1), *zip(WORKLOADS, *columns)]:
        print("|", " | ".join(row), "|")


if __name__ == "__main__":
    main()
