#!/usr/bin/python3
"""Statements over tables that are spread over three groups, compared with plain copies.

    tests/sql/random_shards.py PROGRAM [--seed 1] [--rounds 4] [--queries 100] [--nodes] [--tpch TPCH_DATA]

Each round places five tables at random. One round in four has the joins of random_joins.py, the others the queries,
prepared statements and changes of random_cuts.py. With --tpch, the program that `ninja bench/tpch_data` makes, TPC-H's
queries at scale 0.01 are compared too. --nodes starts three real nodes in place of one process.
"""
import argparse
import collections
import pathlib
import random
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "bench"))
import tpch  # noqa: E402
from random_cuts import Cuts  # noqa: E402
from random_joins import Joins  # noqa: E402
from shard_copies import Copies, answer  # noqa: E402
from shards import three_groups  # noqa: E402

KEYS = ["a", "a", "a", "a", "a", "b", ("a", 8), "c", "reference", "reference", None]
TPCH_KEYS = {"orders": "o_orderkey", "lineitem": "l_orderkey", "customer": "c_custkey", "part": "p_partkey"}
TOO_SLOW = "57014"
counts = collections.Counter()


def describe(sql, wanted, got):
    return f"{sql}\n  one group: {str(wanted)[:300]}\n  spread:    {str(got)[:300]}"


def difference(db, sql, may_be_refused):
    """Only a statement that changes or locks rows may answer 0A000."""
    wanted = answer(db.plain, f"BEGIN; {sql}")
    db.plain.query("ROLLBACK")
    if wanted[0] == TOO_SLOW:
        counts["too slow"] += 1
        return None
    got = answer(db.spread, f"BEGIN; {sql}")
    db.spread.query("ROLLBACK")
    is_refused = may_be_refused and got[0] == "0A000"
    counts["refused" if is_refused else "errors" if len(wanted) == 2 else "answers"] += 1
    if got == wanted or is_refused or len(wanted) == 2 and got[0] == wanted[0]:
        return None
    return describe(sql, wanted, got)


def statements(maker):
    """The next statements to compare, and whether they may be refused."""
    rng, kind = maker.rng, maker.rng.random()
    if kind < .1:
        return [maker.locking_query()], True
    if kind < .75 or not isinstance(maker, Cuts):
        return [maker.query()], False
    if kind < .92:
        sql, table = maker.change()
        return [sql, f"{sql}; TABLE {table}"], True
    maker.parameters = 2
    prepare = f"DEALLOCATE ALL; SET LOCAL plan_cache_mode = force_generic_plan; PREPARE p (int, int) AS {maker.query()}"
    maker.parameters = 0
    calls = [f"EXECUTE p ({rng.randrange(6)}, {rng.choice(['NULL', *range(6)])})" for _ in range(3)]
    return [f"{prepare}; {calls[0]}", f"{prepare}; {'; '.join(calls)}"], False


def compare_round(server, seed, n_queries):
    maker = (Cuts if seed % 4 else Joins)(random.Random(seed))
    placements = {f"t{i}": key for i in range(5) if (key := maker.rng.choice(KEYS))}
    db = Copies(server, "; ".join(maker.tables()), placements, name=str(seed))
    db.spread.query("ANALYZE t0, t1, t2")
    db.plain.query("SET statement_timeout = '1s'")
    for _ in range(n_queries):
        texts, may_be_refused = statements(maker)
        for sql in texts:
            if found := difference(db, sql, may_be_refused):
                yield f"seed {seed}, {placements}\n{found}"
                break
    db.plain.close()
    db.spread.close()


def compare_tpch(server, generator):
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run([generator, "0.01", folder], check=True)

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
        for statement in filter(str.strip, sql.split(";")):  # one query makes and drops a view
            wanted, got = (answer(connection, statement, ordered=True) for connection in (db.plain, db.spread))
            assert len(wanted) == 3, (statement, wanted)
            counts["TPC-H queries"] += wanted[0].startswith("SELECT")
            counts["TPC-H rows"] += len(wanted[2])
            yield None if got == wanted else describe(statement, wanted, got)


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("program")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=4)
    parser.add_argument("--queries", type=int, default=100)
    parser.add_argument("--nodes", action="store_true")
    parser.add_argument("--tpch")
    options = parser.parse_args()
    wrong = 0
    with three_groups(options.program, nodes=options.nodes) as server:
        runs = [compare_round(server, options.seed + i, options.queries) for i in range(options.rounds)]
        try:
            for run in runs + ([compare_tpch(server, options.tpch)] if options.tpch else []):
                for found in filter(None, run):
                    wrong += 1
                    print(found, flush=True)
        except ConnectionError:
            print(server.log()[-3000:])
            raise
    print(f"{wrong} statements differ; {dict(counts)}")
    return wrong > 0


if __name__ == "__main__":
    sys.exit(main())
