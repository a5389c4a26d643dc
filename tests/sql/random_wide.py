#!/usr/bin/python3
"""Random changes of wide tables on RustDB and on PostgreSQL 15: rows near the size of a page, and values near the lengths at which they are stored otherwise.

    tools/oracle.sh tests/sql/random_wide.py build/rustdb [--seed N] [--rounds N]

A round is one table of up to 1,500 columns, which is filled, updated and altered, in transactions and savepoints that are often rolled back, and under
an old snapshot of a second connection. After each step both must have the same rows. At the end the server is killed, and must have them still;
`rustdb check` must find all in order, and the log no warning. A row that is too big for PostgreSQL (54000), or too many columns, end the round; RustDB stores rows of any size. Speaks TAP, one test a round.
"""
import argparse
import os
import random
import subprocess
import sys

import server
from pgwire import Connection, PgError

STEPS = 25
CONTENTS = "SELECT id, md5(w::text) FROM w ORDER BY id"
VALUES = {  # of about `bytes` bytes, other ones for each `n`
    "text": "repeat(chr(97 + {n} % 26), {bytes})",
    "int": "{n}",
    "bool": "{n} % 2 = 0",
    "uuid": "md5({n}::text)::uuid",
    "numeric": "{n} * 10::numeric ^ least({bytes}, 90)",
    "int[]": "array_fill({n}, ARRAY[{bytes} / 4])",
}


class Differs(Exception):
    pass


class TooBig(Exception):
    pass


def on_both(pair, sql):
    answers = []
    for connection, limits in zip(pair, (("54000", "54011"), ("54011",))):
        try:
            answers.append(connection.query(sql)[-1].rows)
        except PgError as e:
            raise (TooBig() if e.sqlstate in limits else Differs(f"{e} at {sql[:300]}")) from e
    if answers[0] != answers[1]:
        raise Differs(f"other rows at {sql[:300]}")


class Table:
    """Makes the statements of one round."""

    def __init__(self, rng):
        self.rng, self.made, self.last_id = rng, 0, 0
        width = rng.choice([3, 8, 20, 70, 160, 250, 380, 420, 700, 1000, 1500])
        mixes = [["text"], ["text", "int", "bool"], list(VALUES)] if width < 400 else [["int"], ["text", "int", "bool"], ["text", "bool"]]
        self.types = rng.choice(mixes)
        self.columns = self.new_columns(width)

    def new_columns(self, n):
        self.made += n
        return {f"c{i}": self.rng.choice(self.types) for i in range(self.made - n, self.made)}

    def some_columns(self):
        return self.rng.sample(list(self.columns), max(1, int(len(self.columns) * self.rng.choice([0.02, 0.3, 1, 1]))))

    def values(self, types, n="id"):
        rng = self.rng
        of_a_page = rng.choice([4000, 8000, 14000, 16000, 20000, 32000]) // len(self.columns) + rng.randint(-40, 5)
        size = max(0, rng.choice([12, 13, rng.randint(0, 200), rng.randint(200, 2100), 2048, of_a_page, of_a_page, of_a_page]))
        if len(self.columns) > 400:  # PostgreSQL has 8 KB for the row
            size = rng.randint(0, 6000 // len(self.columns))
        size = rng.choice([size, f"({n} * 7919 % {size + 1})"])
        long_share, one_in = rng.choice([0.002, 1 / len(self.columns)]), rng.choice([1, 1, 3, 20])
        values = [VALUES[t].format(n=n, bytes=5000 if rng.random() < long_share else size) for t in types]
        return [f"CASE WHEN {n} % {one_in} = {rng.randrange(one_in)} THEN {v} END" if rng.random() < 0.95 else "NULL" for v in values]

    def create(self):
        return f"CREATE TABLE w (id int PRIMARY KEY, {', '.join(f'{c} {t}' for c, t in self.columns.items())})"

    def insert(self):
        names, first = self.some_columns(), self.last_id + 1
        self.last_id += self.rng.choice([1, 5, 40])
        values = self.values(self.columns[c] for c in names)
        return f"INSERT INTO w (id, {', '.join(names)}) SELECT id, {', '.join(values)} FROM generate_series({first}, {self.last_id}) id"

    def update(self):
        names = self.some_columns()
        values = names if self.rng.random() < 0.1 else self.values((self.columns[c] for c in names), "abs(id)")
        moves = self.rng.choice(["", "", ", id = -id"])
        return f"UPDATE w SET {', '.join(f'{c} = {v}' for c, v in zip(names, values))}{moves} WHERE id % {self.rng.choice([1, 3])} = 0"

    def delete(self):
        return f"DELETE FROM w WHERE id % 4 = {self.rng.randrange(4)}"

    def add(self):
        new = self.new_columns(self.rng.choice([1, 3, 20]))
        self.columns.update(new)
        return "ALTER TABLE w " + ", ".join(f"ADD {c} {t} DEFAULT ({v})" for (c, t), v in zip(new.items(), self.values(new.values(), "7")))

    def drop(self):
        gone = self.some_columns()[:len(self.columns) // 2]
        for c in gone:
            del self.columns[c]
        return "ALTER TABLE w " + ", ".join(f"DROP {c}" for c in gone) if gone else self.update()


def change(rng, table, writers, readers):
    """One step: a few statements in a transaction."""
    kinds = [table.insert, table.update, table.update, table.update, table.delete]
    old_snapshot = rng.random() < 0.3
    if old_snapshot:
        on_both(readers, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM w")
    else:  # they would wait for the readers
        kinds += [table.add, table.drop]
    columns = dict(table.columns)
    on_both(writers, "BEGIN")
    for _ in range(rng.randint(1, 3)):
        on_both(writers, rng.choice(kinds)())
        if rng.random() < 0.3:
            on_both(writers, f"SAVEPOINT s; {table.update()}; ROLLBACK TO s")
    on_both(writers, CONTENTS)
    commits = rng.random() < 0.6
    table.columns = table.columns if commits else columns
    on_both(writers, f"{'COMMIT' if commits else 'ROLLBACK'}; {CONTENTS}")
    if old_snapshot:
        on_both(readers, CONTENTS)
        on_both(readers, "COMMIT")


def check_stopped(rustdb):
    rustdb.stop()
    check = subprocess.run([rustdb.program, "check", rustdb.data], capture_output=True, text=True)
    rustdb.start()
    if check.returncode != 0 or rustdb.has_warned():
        raise Differs(check.stdout + check.stderr)


def round_of(seed, rustdb):
    def connect():
        return [Connection(host=os.environ["PGHOST"], port=int(os.environ["PGPORT"]), user=os.environ["PGUSER"]), rustdb.connect(timeout=120)]

    rng = random.Random(seed)
    table, writers, readers = Table(rng), connect(), connect()
    try:
        on_both(writers, f"DROP TABLE IF EXISTS w; {table.create()}; {table.insert()}")
        for _ in range(STEPS):
            change(rng, table, writers, readers)
        rustdb.kill()
        rustdb.start()
        writers[1] = rustdb.connect()
        on_both(writers, CONTENTS)
        check_stopped(rustdb)
    finally:
        for connection in writers + readers:
            connection.drop()


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("program")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=10)
    options = parser.parse_args()
    if "PGHOST" not in os.environ:
        print("1..0 # SKIP no PostgreSQL: run under tools/oracle.sh")
        return 0
    print(f"1..{options.rounds}")
    with server.Server(options.program) as rustdb:
        for number, seed in enumerate(range(options.seed, options.seed + options.rounds), 1):
            try:
                round_of(seed, rustdb)
                print(f"ok {number} - seed {seed}", flush=True)
            except TooBig:
                print(f"ok {number} - seed {seed}, until a row was too big", flush=True)
            except (Differs, OSError, RuntimeError) as e:
                print(f"not ok {number} - seed {seed}\n# {e}\n# {rustdb.log().splitlines()[-1]}", flush=True)
                return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
