#!/usr/bin/python3
"""Queries over tables that are spread over three groups, compared with plain copies.

    tests/sql/random_shards.py PROGRAM [--seed 1] [--rounds 4] [--queries 100] [--tpch TPCH_DATA]

Each round places the tables of random_joins.py at random. With --tpch, the program that `ninja bench/tpch_data` makes,
TPC-H's queries are compared too.
"""
import argparse
import pathlib
import random
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "tests"), str(ROOT / "tools"), str(ROOT / "bench")]
import tpch  # noqa: E402
from random_joins import Joins  # noqa: E402
from shard_copies import Copies, answer  # noqa: E402
from shards import Shards  # noqa: E402

KEYS = ["a", "a", "a", "a", "b", ("a", 8), "c", "reference", "reference", None]
TPCH_KEYS = {"orders": "o_orderkey", "lineitem": "l_orderkey", "customer": "c_custkey", "part": "p_partkey"}


def compare_joins(server, seed, n_queries):
    joins = Joins(random.Random(seed))
    placements = {f"t{i}": key for i in range(5) if (key := joins.rng.choice(KEYS))}
    db = Copies(server, "; ".join(joins.tables()), placements, name=str(seed))
    db.spread.query("ANALYZE t0, t1, t2")
    db.plain.query("SET statement_timeout = '1s'")
    for _ in range(n_queries):
        locks = joins.rng.random() < .2
        sql = joins.locking_query() if locks else joins.query()
        wanted = answer(db.plain, sql)
        got = wanted if wanted[0] == "57014" else answer(db.spread, sql)
        if got != wanted and not (locks and got[0] == "0A000"):
            yield f"seed {seed}, {placements}\n{sql}\n  one group: {str(wanted)[:300]}\n  spread:    {str(got)[:300]}"


def compare_tpch(server, generator):
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run([generator, "0.003", folder], check=True)

        def load(connection):
            for table, columns in tpch.TABLES.items():
                # At this scale a part has the same supplier twice.
                columns = columns.replace(", primary key (ps_partkey, ps_suppkey)", "")
                connection.query(f"CREATE TABLE {table} ({columns})")
                connection.query(f"COPY {table} FROM STDIN", (pathlib.Path(folder) / f"{table}.txt").read_bytes())
            connection.query("; ".join(f"CREATE INDEX ON {index}" for index in tpch.INDEXES))
        db = Copies(server, load, {table: TPCH_KEYS.get(table, "reference") for table in tpch.TABLES})
    db.both("ANALYZE " + ", ".join(tpch.TABLES))
    for sql in tpch.queries().values():
        assert answer(db.plain, sql)[0][:4] in ("SELE", "DROP"), sql
        yield db.difference(sql, ordered=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("program")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=4)
    parser.add_argument("--queries", type=int, default=100)
    parser.add_argument("--tpch")
    options = parser.parse_args()
    wrong = 0
    with Shards(options.program) as server:
        runs = [compare_joins(server, options.seed + i, options.queries) for i in range(options.rounds)]
        for run in runs + ([compare_tpch(server, options.tpch)] if options.tpch else []):
            for difference in filter(None, run):
                wrong += 1
                print(difference, flush=True)
    print(f"{wrong} queries differ")
    return wrong > 0


if __name__ == "__main__":
    sys.exit(main())
