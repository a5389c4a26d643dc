#!/usr/bin/python3
"""Random statements on RustDB and on PostgreSQL 15: the answers must be the same rows, types and SQLSTATEs.

    tools/oracle.sh tests/sql/random_statements.py build/rustdb [--seed N] [--rounds N | --seconds N] [--set NAME=VALUE] [--strict] [--shards groups|nodes]

A round is one seed: a schema with rows (random_schema.py), then statements over it (random_sql.py). Functions, operators and casts are taken from
PostgreSQL's own catalog, so whatever both know between the types here is called; what answers 0A000 or is unknown to RustDB is
left out (and counted). What differs is made smaller before it is shown: every piece that can go without the difference going.
Speaks TAP, one test a round. With --shards, RustDB's tables are placed at random over three groups: in one process, or on three nodes.

Not compared: which of several run-time errors (class 22) comes first, and whether a part that nobody needs is computed. So a run-time error that
only one server raises is counted, not reported. --strict reports those of RustDB: most come from another order of evaluation, but a guard that
does not work shows nowhere else. Never generated: volatile functions, and texts that come again with other literals.
"""
import argparse
import collections
import os
import random
import re
import sys
import time

import server
from pgwire import Connection, PgError
from random_schema import Schema
from random_script import Script
from random_sql import STORED, Calls, Generator, Node
from shards import three_groups

STATEMENTS = 150  # of a round
WAYS = ["RESET enable_hashjoin; RESET enable_nestloop; RESET enable_seqscan; RESET work_mem; RESET plan_cache_mode",  # to plan and run; of RustDB only
        "SET work_mem = '64kB'", "SET plan_cache_mode = force_generic_plan", "SET enable_hashjoin = off", "SET enable_hashjoin = off; SET enable_nestloop = off", "SET enable_seqscan = off"]
BPCHAR = 1042
FIRST_USER_OID = 16384  # from here on the servers number types in their own ways
SESSION = "SET timezone = 'America/New_York'; SET statement_timeout = '5s'"


class Pair:
    """The same statement to both servers."""

    def __init__(self, program, oracle, strict, spreads=False):
        self.server, self.oracle, self.strict, self.spreads = program, oracle, strict, spreads
        self.counts = collections.Counter()
        self.unbuilt = collections.Counter()  # messages
        self.states = collections.Counter()  # of PostgreSQL's errors
        self.worked = False  # the last statement, on both
        self.apart = False  # it worked on one of them, for a reason that counts
        self.rustdb = self.connect()
        oracle.query(SESSION)

    def connect(self):
        connection = self.server.connect(timeout=60)
        connection.query(SESSION)
        return connection

    def restart(self, why):
        """After a crash or a hang: what was committed is still there. Returns the end of the log."""
        self.server.kill()
        end = "\n".join([str(why), *self.server.log().splitlines()[-3:]])
        self.server.start()
        self.rustdb = self.connect()
        self.rustdb.query("SET search_path = random")
        return end

    def both(self, sql):
        for connection in (self.rustdb, self.oracle):
            connection.query(sql)

    def spread(self, rng, table):
        """Places a new table of RustDB. A definition that it then refuses is made on neither server. Returns the statement."""
        key = rng.choice(["c0", "c0", "c0", "c1", "c1", "reference", "home"])
        sql = f"SELECT rustdb_replicate_table('{table}')" if key == "reference" else f"SELECT rustdb_distribute('{table}', '{key}', {rng.choice([32, 32, 32, 8])})"
        try:
            if key != "home":
                self.rustdb.query(sql)
        except PgError as e:
            if e.sqlstate != "0A000":
                raise
            return self.spread(rng, table)  # no key has the type of c1
        self.counts[f"{'distributed' if key[0] == 'c' else key} tables"] += 1
        return "" if key == "home" else sql

    @staticmethod
    def answer(connection, sql, data):
        try:
            return connection.query(sql, data)[-1]
        except PgError as e:
            return e

    def compare(self, sql, data=None):
        """None when the answers agree; else (what differs, how each answered)."""
        try:
            ours = self.answer(self.rustdb, sql, data)
        except OSError as e:
            return ("crash",), [self.restart(e), ""]
        theirs = self.answer(self.oracle, sql, data)
        self.worked = not isinstance(ours, PgError) and not isinstance(theirs, PgError)
        self.apart = isinstance(ours, PgError) != isinstance(theirs, PgError)
        if isinstance(ours, PgError) or isinstance(theirs, PgError):
            states = [r.sqlstate if isinstance(r, PgError) else "" for r in (ours, theirs)]
            messages = [str(r) if isinstance(r, PgError) else f"{len(r.rows)} rows" for r in (ours, theirs)]
            self.counts["errors"] += 1
            self.states[states[1]] += 1
            if states[0] == states[1]:
                return None
            if states[0] == "0A000":
                self.unbuilt[messages[0]] += 1
            if states[0] == "0A000" or "57014" in states:
                self.counts["not built" if states[0] == "0A000" else "too slow"] += 1
                return None
            if "23505" in states and sql.startswith("UPDATE"):
                return None  # keys are compared row by row: a key that moves on may still be there, or not any more
            if all(s[:2] in ("22", "23", "44") for s in states):
                return None  # which of a row's faults is seen first
            if states[1] in ("XX000", "42P21", "42P22") or "42601" in states and "to_char" in sql:
                return None  # a gigabyte; collations of names; the pictures of numbers are looked at when they are used
            if states[0] == "22008" and "make_interval" in sql:
                return None  # PostgreSQL 15 lets months and days wrap round; 17 refuses them as we do
            if states == ["22023", ""] and re.search(r"\(-\d+\) precision must", messages[0]):
                return None  # PostgreSQL's function refuses that too, but its planner drops the call unless the value is a constant
            if all(s[:2] == "42" for s in states) or "42P17" in states and "NULL" in sql:
                return None  # which of a statement's mistakes is seen first; what is folded before it is asked for being immutable
            if any(s[:2] in ("22", "21", "54") or s in ("0A000", "23514") for s in states) and (
                    " FROM " in sql or not sql.startswith("SELECT") or any(n in sql for n in ("NULL", "CASE", "nullif", ")[", "json", "substr", " AND ", " OR ", ")."))):
                self.counts[f"run-time errors of {'both' if all(states) else 'RustDB' if states[0] else 'PostgreSQL'}"] += 1
                if states[1] or not self.strict:
                    return None
            return ("states", *states), messages
        columns = [[(name, oid if oid < FIRST_USER_OID else 0) for name, oid in r.columns] for r in (ours, theirs)]
        if columns[0] != columns[1]:
            return ("columns",), [str(c) for c in columns]
        if ours.tag != theirs.tag:
            return ("tag",), [ours.tag, theirs.tag]
        if "pg_get_viewdef" in sql:  # the implicit cast of an array of a domain is not shown: docs/reference/DIFFERENCES.md
            for r in (ours, theirs):
                r.rows[:] = [[re.sub(rb"\((ARRAY\[[^]]*::small[^]]*\])\)::integer\[\]", rb"\1", v) for v in row] for row in r.rows]
        rows = [r.rows if re.search(r"ORDER BY [^()]*$|^FETCH|^COPY \(", sql) else sorted(r.rows, key=self.order) for r in (ours, theirs)]
        if rows[0] != rows[1] and collections.Counter(map(tuple, rows[0])) == collections.Counter(map(tuple, rows[1])):
            # 'b' and 'b ' are equal as bpchar, so either may come first.
            rows = [[[v.rstrip(b" ") if v and oid == BPCHAR else v for v, (_, oid) in zip(row, columns[0])] for row in r] for r in rows]
        if rows[0] != rows[1] and [[self.value(v) for v in r] for r in rows[0]] != [[self.value(v) for v in r] for r in rows[1]]:
            first = next((i for i, (a, b) in enumerate(zip(*rows)) if a != b), min(map(len, rows)))
            shown = [str(r[first]) if first < len(r) else "none" for r in rows]
            start = max(0, len(os.path.commonprefix(shown)) - 150)  # of long ones what differs
            return ("rows",), [f"{len(r)} rows, number {first + 1}: {'...' if start else ''}{s[start:]}" for r, s in zip(rows, shown)]
        return None

    @staticmethod
    def value(value):
        """Equal values may be written in several ways, and any of a group's may stand for it: 1.0 and 1.00, -0 and 0."""
        if value is not None:
            value = re.sub(rb"(?<![\w.])-(?=0(\.0+)?(?![\w.]))", b"", re.sub(rb"(\d\.\d*?)0+(?![\w.])", rb"\1", value))
            value = re.sub(rb"(\d)\.(?!\d)", rb"\1", value)
        return value

    @classmethod
    def order(cls, row):
        return [(v is None, cls.value(v) or b"") for v in row]

    def unit(self, statements, tables):
        """Runs statements in one transaction, each under a savepoint, and compares the tables at the end. Leaves the transaction open."""
        self.both("BEGIN")
        for statement in statements:
            self.both("SAVEPOINT a")
            difference = self.compare(str(statement), getattr(statement, "data", None))
            self.counts["statements"] += 1
            if difference:
                return difference
            if not self.worked and re.match("DECLARE|PREPARE|FETCH|MOVE", str(statement)):  # the others need it
                self.both("ROLLBACK TO a")
                break
            if self.rustdb.status != "T" or self.oracle.status != "T" or getattr(statement, "undone", False):
                self.both("ROLLBACK TO a")
        if any(s.kind == "change" for s in statements):
            difference = self.compare("SET CONSTRAINTS ALL IMMEDIATE")
            if difference:
                return difference
            if self.rustdb.status != "T":
                self.both("ROLLBACK")
            for table in tables:
                difference = self.compare(f"TABLE {table}")
                if difference:
                    return ("table", *difference[0]), [f"{table}: {m}" for m in difference[1]]
        return None

    def shrink(self, statements, tables, what, seconds=30):
        """Makes the statements smaller as long as the same thing differs."""
        holder, until = Node("list", *statements, by=";\n"), time.monotonic() + seconds

        def still():
            self.both("ROLLBACK; CLOSE ALL; DEALLOCATE ALL")
            difference = self.unit(holder.parts, tables)
            return difference is not None and difference[0] == what

        progress = True
        while progress and time.monotonic() < until:
            progress = False
            for _ in holder.smaller():
                if time.monotonic() > until:
                    break
                if still():
                    progress = True
                    break  # the change stays: the generator that would undo it is dropped
        return holder


def round_of(seed, pair, calls):
    """Runs one seed; returns the differences as text, or None."""
    rng = random.Random(seed)
    generator = Generator(rng, calls)
    pair.both("CLOSE ALL; DEALLOCATE ALL; DISCARD TEMPORARY; DROP SCHEMA IF EXISTS random CASCADE; CREATE SCHEMA random; SET search_path = random")
    setup, found = [], []

    def run(sql):
        """What only one of them can do is undone."""
        pair.both("BEGIN")
        difference = pair.compare(sql)
        if pair.worked:
            difference = difference or pair.compare("SET CONSTRAINTS ALL IMMEDIATE")
        pair.both("COMMIT" if pair.worked else "ROLLBACK")
        if difference:
            found.append(f"{sql}\n-- RustDB:     {difference[1][0]}\n-- PostgreSQL: {difference[1][1]}\n-- after {'; '.join(setup)[-1500:]}")
        elif pair.worked:
            setup.append(sql)
            if pair.spreads and sql.startswith("CREATE TABLE"):
                setup.append(pair.spread(rng, sql.split()[2]))
        return pair.worked

    Schema(generator, run).make()
    if found:
        return "\n".join(found)
    script = Script(generator)
    tables = [t for t in generator.tables if t[0] == "t"]  # views may fail when they are read, on one server only
    done = 0
    while done < STATEMENTS:
        if rng.random() < .25:
            statements = script.make()
            for statement in statements:
                statement.undone = rng.random() < .2
        elif rng.random() < .3:
            generator.wild = True
            statements = [Node("query", "SELECT ", Node("list", generator.expression(rng.choice(STORED), [], 2), by=", "))]
            generator.wild = False
        else:
            statements = [generator.query([], rng.randint(0, 3))[0]]
        done += len(statements)
        if rng.random() < .12:
            pair.rustdb.query(rng.choice(WAYS))
        difference = pair.unit(statements, tables)
        difference = difference or pair.compare("COMMIT")
        if difference is None:
            continue
        small = pair.shrink(statements, tables, difference[0])
        pair.both("ROLLBACK; CLOSE ALL; DEALLOCATE ALL")
        difference = pair.unit(small.parts, tables) or difference
        pair.both("ROLLBACK")
        shown = [str(small), f"-- RustDB:     {difference[1][0]}", f"-- PostgreSQL: {difference[1][1]}"]
        for table in tables:
            if re.search(rf"\b{table}\b", str(small)):
                shown += [f"--   {s[:600]}" for s in setup if re.search(rf"\b{table}\b", s) and not s.startswith("INSERT")]
                shown.append(f"--   {table} has {[[v and v.decode() for v in r] for r in pair.oracle.query(f'TABLE {table}')[0].rows]}"[:2000])
        found.append("\n".join(shown))
        if len(found) >= 5 or difference[0] == ("crash",):  # temporary tables are gone after a crash
            break
    return "\n".join(found) or None


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("program")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=10)
    parser.add_argument("--seconds", type=int, help="as many rounds as fit")
    parser.add_argument("--set", action="append", default=[], help="a setting of the server")
    parser.add_argument("--strict", action="store_true", help="report run-time errors that only RustDB raises")
    parser.add_argument("--shards", choices=["groups", "nodes"])
    options = parser.parse_args()
    if "PGHOST" not in os.environ:
        print("1..0 # SKIP no PostgreSQL: run under tools/oracle.sh")
        return 0
    failed, until = 0, time.monotonic() + (options.seconds or 1e9)
    how = [options.program, *(a for s in options.set for a in ("--set", s))]
    with three_groups(*how, nodes=options.shards == "nodes") if options.shards else server.Server(*how) as s:
        oracle = Connection(host=os.environ["PGHOST"], port=int(os.environ["PGPORT"]), user=os.environ["PGUSER"])
        pair = Pair(s, oracle, options.strict, options.shards is not None)
        calls = Calls(oracle, pair.rustdb)
        print(f"# {sum(map(len, calls.functions.values()))} functions, {sum(map(len, calls.aggregates.values()))} aggregates; left out:",
              {k: len(v) for k, v in calls.left_out.items()}, flush=True)
        seed = options.seed
        while seed < options.seed + options.rounds if options.seconds is None else time.monotonic() < until:
            try:
                difference = round_of(seed, pair, calls)
            except PgError as e:  # a COMMIT that took too long
                difference = None if e.sqlstate == "57014" else str(e)
                pair.counts["rounds left"] += 1
                pair.both("ROLLBACK")
            failed += difference is not None
            print(f"{'ok' if difference is None else 'not ok'} {seed - options.seed + 1} - seed {seed}")
            if difference:
                print("\n".join(f"# {line}" for line in difference.splitlines()))
            sys.stdout.flush()
            seed += 1
        print(f"1..{seed - options.seed}\n# {dict(pair.counts)}\n# errors: {dict(pair.states.most_common(12))}")
        print("\n".join(f"# {n} times: {message}" for message, n in pair.unbuilt.most_common(20)))
    return failed != 0


if __name__ == "__main__":
    sys.exit(main())
