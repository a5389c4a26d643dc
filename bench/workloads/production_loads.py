"""The data sets and workloads of production.py."""
import pathlib
from collections.abc import Callable
from dataclasses import dataclass

from harness.systems import System
from workloads import tpcc

CLIENTS, LISTED_KEYS = 64, 500
ACCOUNTS, WAREHOUSES = 500_000, 4  # at scale 1


@dataclass
class Work:
    name: str
    arguments: Callable[[str, float], list[str]]  # pgbench's, for a folder of scripts and a scale
    clients: int = CLIENTS
    writes: bool = False
    cleans_up: bool = False  # is also measured until its dead rows are gone
    rate_least: float | None = None  # the targets, as ratios to PostgreSQL
    p99_most: float | None = None


@dataclass
class DataSet:
    load: Callable[[System, float], None]
    works: list[Work]


def load_accounts(db: System, scale: float) -> None:
    """Half of a note is random, so that frozen rows shrink about as ordinary text does."""
    hashes = " || ' and some more words ' || ".join(f"md5((g + {i}e9)::text)" for i in range(6))
    db.do("create table account (id int not null, token bigint not null, balance int not null, note text)",
          f"insert into account select g, hashint8extended(g, 0), hashint4(g) % 100000, {hashes} "
          f"from generate_series(1, {round(ACCOUNTS * scale)}) g",
          "alter table account add primary key (id)", "create index on account (token)", "vacuum (analyze) account")


def load_plain_accounts(db: System, scale: float) -> None:
    if db.name == "RustDB":
        db.do("alter system set freeze_after = -1", "select pg_reload_conf()")
    load_accounts(db, scale)


def load_frozen_accounts(db: System, scale: float) -> None:
    load_accounts(db, scale)
    db.settle()


def script(statement: str) -> Callable[[str, float], list[str]]:
    def arguments(folder: str, scale: float) -> list[str]:
        rows, path = round(ACCOUNTS * scale), pathlib.Path(folder, "script.sql")
        path.write_text(f"\\set id random(1, {rows})\n{statement.format(rows=rows)};\n", encoding="ascii")
        return ["-f", str(path)]
    return arguments


def warehouses(scale: float) -> int:
    return max(1, round(WAREHOUSES * scale))


def load_tpcc(db: System, scale: float) -> None:
    """Its filler text would freeze to almost nothing, and the data would then fit the pool."""
    if db.name == "RustDB":
        db.do("alter system set freeze_after = -1", "select pg_reload_conf()")
    db.do(*(f"create table {name} ({columns})" for name, columns in tpcc.TABLES.items()),
          *tpcc.data(warehouses(scale)), *("create index on " + index for index in tpcc.INDEXES), "vacuum (analyze)")


POINT = script("select balance, note from account where id = :id")
KEYS = script("select sum(balance) from account where id = any (array("
              f"select 1 + (hashint4(:id::int + g * 7919) & 2147483647) % {{rows}} "
              f"from generate_series(1, {LISTED_KEYS}) g))")
UPDATE = script("update account set token = hashint8extended(token, 1) where id = :id")

DATA_SETS = [
    DataSet(load_plain_accounts, [Work("point reads", POINT, rate_least=1.2, p99_most=1),
                                  Work(f"{LISTED_KEYS} keys, one client", KEYS, clients=1, rate_least=4),
                                  Work("updates of an indexed column", UPDATE, writes=True, cleans_up=True)]),
    DataSet(load_frozen_accounts, [Work("frozen: point reads", POINT, rate_least=1.2, p99_most=1),
                                   Work(f"frozen: {LISTED_KEYS} keys, one client", KEYS, clients=1, rate_least=4)]),
    DataSet(load_tpcc, [Work("TPC-C mix", lambda folder, scale: list(tpcc.arguments(folder, warehouses(scale))),
                             writes=True, rate_least=1.2, p99_most=1)]),
]
