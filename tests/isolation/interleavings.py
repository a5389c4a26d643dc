#!/usr/bin/python3
"""Runs a few serializable transactions in a seeded random interleaving, and searches for their serial order.

    tests/isolation/interleavings.py PROGRAM [--rounds N] [--seed N] [--set NAME=VALUE]
    tools/oracle.sh tests/isolation/interleavings.py postgres

The order must give the committed transactions their answers and leave the same rows, and must agree with real time.
One thread drives all sessions, so a statement that would wait fails by lock_timeout and its transaction rolls back.
"""
import argparse
import collections
import contextlib
import functools
import itertools
import os
import random
import sys

from server import Server
from pgwire import Connection, PgError

SESSIONS, KEYS = 5, 7
SCHEMA = """drop table if exists child, item;
    create table item (k int primary key, v int, tag int); create index on item (tag);
    create table child (id int primary key, k int references item); create index on child (k)"""
ITEMS, CHILDREN = {k: (k, k) for k in range(KEYS - 2)}, {0: 0, 1: 1}
RESET = f"""delete from child; delete from item; insert into item select k, k, k from generate_series(0, {KEYS - 3}) k;
    insert into child values (0, 0), (1, 1)"""


# A statement is its SQL and its model: a function of the two tables that returns the rows, or None for an error.
def reading(r):
    k = r.randrange(KEYS)
    sql, model = r.choice([
        (f"select v from item where k = {k}", lambda t, c: [t[k][0]] if k in t else []),
        (f"select tag from item where k = {k}", lambda t, c: [t[k][1]] if k in t else []),
        (f"select k from item where v = {k}", lambda t, c: [i for i in t if t[i][0] == k]),
        (f"select v from item where tag between {k} and {k + 1}",
         lambda t, c: [v for v, tag in t.values() if k <= tag <= k + 1]),
        ("select v from item", lambda t, c: [v for v, _ in t.values()]),
        (f"select id from child where k = {k}", lambda t, c: [i for i in c if c[i] == k])])
    return (f"savepoint s; {sql}; rollback to s" if r.random() < 0.1 else sql), model


def writing(r):
    k, n = r.randrange(KEYS), r.randrange(KEYS)

    def update(t, keys, change):
        t.update({i: change(*t[i]) for i in keys})
        return keys

    def insert(table, key, row, is_allowed=True):
        if key in table or not is_allowed:
            return None
        table[key] = row
        return []

    def delete(table, keys, referenced=()):
        for key in keys:
            del table[key]
        return None if set(keys) & set(referenced) else keys

    return r.choice(2 * [
        (f"update item set v = {n} where k = {k} returning k",
         lambda t, c: update(t, t.keys() & {k}, lambda v, tag: (n, tag)))] + [
        (f"update item set tag = {n} where k = {k} returning k",
         lambda t, c: update(t, t.keys() & {k}, lambda v, tag: (v, n))),
        (f"insert into item values ({k}, {n}, {n})", lambda t, c: insert(t, k, (n, n))),
        (f"delete from item where tag = {k} returning k",
         lambda t, c: delete(t, [i for i in t if t[i][1] == k], c.values())),
        (f"insert into child values ({n}, {k})", lambda t, c: insert(c, n, k, k in t)),
        (f"delete from child where id = {n % 3} returning id", lambda t, c: delete(c, c.keys() & {n % 3}))])


class Transaction:
    def __init__(self, r, number, prepares, defers):
        writes = r.random() < 0.75
        body = [reading(r) for _ in range(r.randint(1, 2))] + [writing(r) for _ in range(r.randint(1, 2) * writes)]
        r.shuffle(body)
        mode = "" if writes else r.choice(["", "read only", "read only deferrable" if defers else "read only"])
        body[0] = (f"begin isolation level serializable {mode}; {body[0][0]}", body[0][1])
        two_phases = [f"prepare transaction '{number}'", f"commit prepared '{number}'"]
        end = two_phases if prepares and r.random() < 0.6 else ["commit"]
        self.steps = body + [(sql, lambda t, c: []) for sql in end]
        self.number, self.pace, self.answers, self.times, self.outcome = number, r.choice([1, 3, 9]), [], [], None

    def step(self, connection, log):
        sql = self.steps[len(self.answers)][0]
        self.times.append(len(log))
        try:
            self.answers.append(sorted(int(row[0]) for result in connection.query(sql) for row in result.rows))
            self.outcome = "committed" if len(self.answers) == len(self.steps) else None
        except PgError as e:
            assert e.sqlstate in ("40001", "55P03", "23505", "23503") and "commit prepared" not in sql, (sql, e)
            self.outcome = "dependency" if "read/write" in str(e) else e.sqlstate
            connection.query("rollback")
        log.append(f"{self.number}: {sql} -> {self.outcome or self.answers[-1]}")


def explains(order, final):
    tables = dict(ITEMS), dict(CHILDREN)
    if any(later.times[-1] < earlier.times[0] for earlier, later in itertools.combinations(order, 2)):
        return False
    for t in order:
        for (_, model), answer in zip(t.steps, t.answers):
            rows = model(*tables)
            if rows is None or sorted(rows) != answer:
                return False
    return tables == final


def run_round(connections, seed, counts, is_postgres):
    """The log, if no serial order explains it."""
    r, log = random.Random(seed), []
    connections[0].query(RESET)
    prepares = seed % 3 == 0
    defers = not prepares and not is_postgres  # otherwise DEFERRABLE may wait, and no lock_timeout ends that
    transactions = [Transaction(r, number, prepares, defers) for number in range(SESSIONS)]
    moves = [(start + sum(r.random() for _ in range(2)) / 2 / t.pace + i / t.pace, t.number)
             for t in transactions for start in [r.random() * (3 - 2 / t.pace)] for i in range(len(t.steps))]
    for _, number in sorted(moves):
        if transactions[number].outcome is None:
            transactions[number].step(connections[number], log)
    items, children = connections[0].query("table item; table child")
    final = {int(k): (int(v), int(tag)) for k, v, tag in items.rows}, {int(i): int(k) for i, k in children.rows}
    committed = sorted((t for t in transactions if t.outcome == "committed"), key=lambda t: t.times[-1])
    counts.update(t.outcome for t in transactions)
    return None if any(explains(order, final) for order in itertools.permutations(committed)) else log


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", help="the program rustdb, or 'postgres' for the server of tools/oracle.sh")
    parser.add_argument("--rounds", type=int, default=400)
    parser.add_argument("--seed", type=int, default=0, help="of the first round")
    parser.add_argument("--set", action="append", default=[], metavar="NAME=VALUE", help="a setting of RustDB")
    options = parser.parse_args()
    counts = collections.Counter()
    with contextlib.ExitStack() as stack:
        if options.program == "postgres":
            connect = functools.partial(Connection, host=os.environ["PGHOST"], port=int(os.environ["PGPORT"]))
        else:
            settings = [word for setting in ["fsync=off", *options.set] for word in ("--set", setting)]
            connect = stack.enter_context(Server(options.program, *settings)).connect
        connections = [connect() for _ in range(SESSIONS)]
        connections[0].query(SCHEMA)
        for connection in connections:
            connection.query("set lock_timeout = 1")
        for seed in range(options.seed, options.seed + options.rounds):
            if log := run_round(connections, seed, counts, options.program == "postgres"):
                counts["anomalies"] += 1
                print(f"# seed {seed}", *log, sep="\n#   ")
    failed = counts["anomalies"] > 0 or counts["committed"] < 2 * options.rounds
    print(f"1..1\n{'not ok' if failed else 'ok'} 1 - serializable\n# {dict(counts)}")
    sys.exit(failed)


if __name__ == "__main__":
    main()
