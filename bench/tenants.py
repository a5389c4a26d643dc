#!/usr/bin/python3
"""What many schemas and roles cost, and how long a primary key's change to bigint locks its table.

    bench/tenants.py PROGRAM [--pg18 FOLDER] [--schemas 5000] [--tables 20] [--rows 10000000]

Prints one line for each figure. Times are the server's CPU time, unless they say otherwise.
"""
import argparse
import subprocess
import time
from collections.abc import Callable
from typing import Any

from harness import systems

FEW_TABLES = 1000
STATEMENTS = 50000
FEW_ROLES = 20
REQUESTS = 10000


class PostgreSQL(systems.PostgreSQL18):
    def settings(self) -> dict[str, Any]:
        return {**super().settings(), "max_locks_per_transaction": 4096,  # pg_dump locks all tables
                "fsync": "off"}  # a stop would sync 400,000 files


def cpu(db: systems.System, work: Callable[[], object]) -> float:
    before = db.cpu_seconds()
    work()
    return float(db.cpu_seconds() - before)


def look_up_us(db: systems.System, schemas: int, tables: int) -> float:
    c = db.connect()

    def look(rounds: int) -> None:
        for i in range(rounds):
            c.query("".join(f"select * from s{i % schemas}.t{j} where id = 1;" for j in range(tables)))

    look(schemas)
    rounds = max(schemas, STATEMENTS // tables)
    seconds = cpu(db, lambda: look(rounds))
    c.close()
    return seconds / rounds / tables * 1e6


def statement_us(db: systems.System, role: str, statements: list[str]) -> float:
    c = db.connect()
    c.query(f"set session authorization {role}")
    c.query(statements[0])
    seconds = cpu(db, lambda: [c.query(sql) for sql in statements])
    c.close()
    return seconds / len(statements) * 1e6


def measure_roles(db: systems.System, schemas: int, show: Callable[[str, float, str], None]) -> None:
    """Gives each schema a function and an owner, from which the application's role inherits."""
    db.do("create role app")
    few = min(FEW_ROLES, schemas)
    for first, end in (0, few), (few, schemas):
        db.do("set synchronous_commit = off", *(
            f"""create role owner{i} role app; alter schema s{i} owner to owner{i};
                alter table s{i}.t0 owner to owner{i};
                create function s{i}.vat(net int) returns numeric language sql as 'select net * 0.2'"""
            for i in range(first, end)))
        tenants = [i % end for i in range(REQUESTS)]
        for what, role, statements in (
                ("a look-up by a member", "app",
                 [f"set search_path = s{i}; select * from t0 where id = 1" for i in tenants]),
                ("SET ROLE", "app", [f"set role owner{i}" for i in tenants]),
                ("a call", "postgres", [f"set search_path = s{i}; select vat(100)" for i in tenants]),
                ("CREATE and DROP ROLE", "postgres", ["create role guest; drop role guest"] * (REQUESTS // 20))):
            show(f"{what} among {end} tenants", statement_us(db, role, statements), "us")


def measure(db: systems.System, options: argparse.Namespace) -> None:
    def show(what: str, figure: float, unit: str) -> None:
        print(f"{db.name:14} {what:48} {figure:9.3f} {unit}", flush=True)

    few = min(FEW_TABLES // options.tables, options.schemas)
    for first, end in (0, few), (few, options.schemas):
        db.do("set synchronous_commit = off", *(
            f"create schema s{i};" + "".join(f"create table s{i}.t{j} (id int primary key, name text, day date);"
                                             for j in range(options.tables)) for i in range(first, end)))
        show(f"a look-up among {end * options.tables} tables", look_up_us(db, end, options.tables), "us")
    db.stop()
    db.start()
    show("pg_database_size after a start", cpu(db, lambda: db.do("select pg_database_size('postgres')")), "s")
    dump = [f"{options.pg18}/bin/pg_dump" if options.pg18 else "pg_dump", "-h", db.host, "-p", str(db.port), "-U",
            "postgres", "-f", "/dev/null", "--no-sync", "postgres"]
    show(f"pg_dump of {options.schemas} schemas", cpu(db, lambda: subprocess.run(dump, check=True)), "s")
    measure_roles(db, options.schemas, show)
    db.do(f"create table big as select generate_series(1, {options.rows}) id", "alter table big add primary key (id)")
    start = time.monotonic()
    db.do("alter table big alter id type bigint")
    show(f"integer to bigint, {options.rows} rows, elapsed", time.monotonic() - start, "s")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("--pg18", help="the folder of a PostgreSQL 18 to measure too")
    parser.add_argument("--schemas", type=int, default=5000)
    parser.add_argument("--tables", type=int, default=20, help="in each schema")
    parser.add_argument("--rows", type=int, default=10_000_000)
    options = parser.parse_args()
    with systems.RustDB(options.program) as db:
        measure(db, options)
    if options.pg18:
        with PostgreSQL(options.pg18) as peer:
            measure(peer, options)


if __name__ == "__main__":
    main()
