#!/usr/bin/python3
"""Runs the 22 queries of TPC-H on RustDB and on PostgreSQL 15, compares the answers and the CPU time: bench/tpch.py BUILD_FOLDER [--scale 0.1]

Data come from tpch_data.c (the folder's `ninja bench/tpch_data`), queries from tpch.sql. Both servers have the same pool and work_mem, and one
process for each query: neither has parallel workers. Figures are CPU time, the least of all rounds, because the
machine may be shared. `make bench` runs the same queries among others; this is for work on one of them.
"""
import argparse
import contextlib
import math
import pathlib
import re
import subprocess
import sys
import tempfile

from harness.systems import PostgreSQL, RustDB, timed_query

HERE = pathlib.Path(__file__).resolve().parent
MONEY = "numeric(15, 2) not null"
TABLES = {
    "region": "r_regionkey int primary key, r_name char(25) not null, r_comment varchar(152)",
    "nation": "n_nationkey int primary key, n_name char(25) not null, n_regionkey int not null, n_comment varchar(152)",
    "part": "p_partkey int primary key, p_name varchar(55) not null, p_mfgr char(25) not null, p_brand char(10) not null, p_type varchar(25) not null, "
            f"p_size int not null, p_container char(10) not null, p_retailprice {MONEY}, p_comment varchar(23) not null",
    "supplier": "s_suppkey int primary key, s_name char(25) not null, s_address varchar(40) not null, s_nationkey int not null, s_phone char(15) not null, "
                f"s_acctbal {MONEY}, s_comment varchar(101) not null",
    "partsupp": f"ps_partkey int not null, ps_suppkey int not null, ps_availqty int not null, ps_supplycost {MONEY}, ps_comment varchar(199) not null, "
                "primary key (ps_partkey, ps_suppkey)",
    "customer": "c_custkey int primary key, c_name varchar(25) not null, c_address varchar(40) not null, c_nationkey int not null, c_phone char(15) not null, "
                f"c_acctbal {MONEY}, c_mktsegment char(10) not null, c_comment varchar(117) not null",
    "orders": f"o_orderkey int primary key, o_custkey int not null, o_orderstatus char(1) not null, o_totalprice {MONEY}, o_orderdate date not null, "
              "o_orderpriority char(15) not null, o_clerk char(15) not null, o_shippriority int not null, o_comment varchar(79) not null",
    "lineitem": f"l_orderkey int not null, l_partkey int not null, l_suppkey int not null, l_linenumber int not null, l_quantity {MONEY}, "
                f"l_extendedprice {MONEY}, l_discount {MONEY}, l_tax {MONEY}, l_returnflag char(1) not null, l_linestatus char(1) not null, "
                "l_shipdate date not null, l_commitdate date not null, l_receiptdate date not null, l_shipinstruct char(25) not null, "
                "l_shipmode char(10) not null, l_comment varchar(44) not null, primary key (l_orderkey, l_linenumber)",
}
INDEXES = ["lineitem (l_partkey, l_suppkey)", "orders (o_custkey)", "partsupp (ps_suppkey)"]


def queries():
    """{1: text, ...}"""
    text = (HERE / "workloads/tpch.sql").read_text(encoding="utf-8")
    parts = re.split(r"^-- Q(\d+)\n", text, flags=re.M)
    return {int(parts[i]): parts[i + 1].strip() for i in range(1, len(parts), 2)}


def copy(db, table, folder):
    subprocess.run(["psql", "-X", "-q", "-v", "ON_ERROR_STOP=1", "-h", db.host, "-p", str(db.port), "-U", "postgres",
                    "-c", f"\\copy {table} from '{folder}/{table}.txt'", "postgres"], check=True)


def generate(scale: str, folder: str) -> None:
    generator = f"{folder}/tpch_data"
    subprocess.run(["cc", "-O2", HERE / "workloads/tpch_data.c", "-o", generator], check=True)
    subprocess.run([generator, scale, folder], check=True)


def load(db, folder):
    for table, columns in TABLES.items():
        db.do(f"create table {table} ({columns})")
        copy(db, table, folder)
    db.do(*("create index on " + index for index in INDEXES))
    db.settle()


def run(db, sql):
    """(rows in no particular order, CPU seconds)"""
    rows, _, cpu = timed_query(db, sql)
    return sorted(rows, key=repr), cpu


def compare(systems, numbers, rounds):
    """Prints a line of a table for each query; returns how many answers differ."""
    wrong, ratios = 0, []
    print("| query | RustDB, ms | PostgreSQL 15, ms | times faster | |\n| --- | ---: | ---: | ---: | --- |")
    texts = queries()
    for number in numbers:
        results = {db.name: [run(db, texts[number]) for _ in range(rounds)] for db in systems}
        ours, theirs = (results[db.name] for db in systems)
        times = [max(min(seconds for _, seconds in r), 0.0001) for r in (ours, theirs)]
        same = ours[0][0] == theirs[0][0]
        wrong += not same
        ratios.append(times[1] / times[0])
        print(f"| Q{number} | {times[0] * 1000:.1f} | {times[1] * 1000:.1f} | {ratios[-1]:.1f} | {'' if same else 'differs'} |", flush=True)
    print(f"\nGeometric mean {math.exp(sum(map(math.log, ratios)) / len(ratios)):.2f}; {wrong} answers differ.")
    return wrong


def main():
    p = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    p.add_argument("build")
    p.add_argument("--scale", default="0.1")
    p.add_argument("--rounds", type=int, default=3)
    p.add_argument("--queries", default="", help="numbers with commas; all when empty")
    options = p.parse_args()
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="rustdb-tpch-"))
        subprocess.run([f"{options.build}/bench/tpch_data", options.scale, folder], check=True)
        systems = [stack.enter_context(make()) for make in (lambda: RustDB(f"{options.build}/rustdb"), PostgreSQL)]
        for db in systems:
            load(db, folder)
        numbers = [int(n) for n in options.queries.split(",")] if options.queries else list(queries())
        sys.exit(compare(systems, numbers, options.rounds) > 0)


if __name__ == "__main__":
    main()
