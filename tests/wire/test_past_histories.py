#!/usr/bin/python3
"""Random histories with restarts: each table at each position equals a model, and so does the undo of a transaction.

    tests/wire/test_past_histories.py PROGRAM [--seed N] [--rounds N] [--transactions N]
"""
import argparse
import collections
import copy
import dataclasses
import random
from typing import Optional

import server
import tap
from answers import fails, one, rows

Row = dict[str, Optional[int]]
State = dict[str, list[Row]]
KEYS = 60
TABLES = ("keyed", "parted", "bag")  # bag has no key, and many equal rows
SCHEMA = """
create table keyed (k int primary key, v int) with (history = '1 day');
create index on keyed (v);
create table parted (k int primary key, v int) partition by range (k) with (history = '1 day');
create table parted_low partition of parted for values from (0) to (20);
create table parted_high partition of parted default;
create table bag (k int, v int) with (history = '1 day');
create index on bag (k)"""
SETTINGS = ("", "set enable_seqscan = off", "set enable_hashjoin = off; set enable_mergejoin = off; "
                                            "set enable_seqscan = off",
            "set debug_execution = 'all'", "set debug_execution = files; set enable_seqscan = off",
            "set debug_execution = small_vectors")


@dataclasses.dataclass
class Commit:
    xid: str
    position: str
    before: State
    after: State
    touched: set[tuple[str, Optional[int]]]  # table and key
    is_ddl: bool


def text(values: list[Optional[int]]) -> str:
    return "|".join("" if value is None else str(value) for value in values)


class History:
    def __init__(self, seed: int, instance: server.Server) -> None:
        self.random, self.server, self.c = random.Random(seed), instance, instance.connect()
        self.columns = {table: ["k", "v"] for table in TABLES}
        self.state: State = {table: [] for table in TABLES}
        self.commits: list[Commit] = []
        self.touched: set[tuple[str, Optional[int]]] = set()
        self.counts: collections.Counter[str] = collections.Counter()
        self.c.query(SCHEMA)

    # ---- statements, each on the server and on the model ----

    def insert(self, table: str) -> None:
        taken = {row["k"] for row in self.state[table]}
        free = [k for k in self.random.sample(range(KEYS), 5) if k not in taken]
        keys = self.random.choices(range(6), k=4) if table == "bag" else free
        for k in keys:
            row: Row = {name: self.random.choice((None, 0, 1, 2)) for name in self.columns[table]} | {"k": k}
            values = ", ".join("null" if v is None else str(v) for v in row.values())
            self.c.query(f"insert into {table} values ({values})")
            self.state[table].append(row)
            self.touched.add((table, k))

    def some_rows(self, table: str) -> tuple[str, list[Row]]:
        low = self.random.randrange(6 if table == "bag" else KEYS)
        high = low + self.random.choice((0, 1, 6))
        chosen = [row for row in self.state[table] if row["k"] in range(low, high + 1)]
        self.touched |= {(table, row["k"]) for row in chosen}
        return f"k between {low} and {high}", chosen

    def update(self, table: str) -> None:
        condition, chosen = self.some_rows(table)
        name, value = self.random.choice(self.columns[table][1:]), self.random.randrange(4)
        self.c.query(f"update {table} set {name} = {value} where {condition}")
        for row in chosen:
            row[name] = value

    def move(self, table: str) -> None:
        old, new = self.random.sample(range(KEYS), 2)
        found = {row["k"]: row for row in self.state[table]}
        if table != "bag" and old in found and new not in found:
            self.c.query(f"update {table} set k = {new} where k = {old}")
            found[old]["k"] = new
            self.touched |= {(table, old), (table, new)}

    def delete(self, table: str) -> None:
        condition, chosen = self.some_rows(table)
        self.c.query(f"delete from {table} where {condition}")
        self.state[table] = [row for row in self.state[table] if row not in chosen]

    def truncate(self, table: str) -> None:
        self.c.query(f"truncate {table}")
        self.touched |= {(table, row["k"]) for row in self.state[table]}
        self.state[table] = []

    def alter(self, table: str) -> None:
        """The past has the present columns, so all states of the model change."""
        states = [self.state] + [state for commit in self.commits for state in (commit.before, commit.after)]
        everywhere = [row for state in states for row in state[table]]
        if len(self.columns[table]) > 2 and self.random.random() < 0.5:
            name = self.columns[table].pop(2)
            self.c.query(f"alter table {table} drop {name}")
            for row in everywhere:
                del row[name]
        else:
            name, fill = f"c{len(self.commits)}", self.random.choice((None, 9))
            self.c.query(f"alter table {table} add {name} int {'' if fill is None else f'default {fill}'}")
            self.columns[table].append(name)
            for row in everywhere:
                row[name] = fill

    def statements(self, tables: tuple[str, ...]) -> None:
        for _ in range(self.random.randint(1, 3)):
            kinds = (self.insert, self.update, self.move, self.delete, self.truncate)
            [statement] = self.random.choices(kinds, (30, 25, 25, 12, 1))
            statement(self.random.choice(tables))

    # ---- transactions ----

    def commit(self, before: State, is_ddl: bool = False) -> None:
        xid = one(self.c, "select txid_current()")
        self.c.query(self.random.choice(("commit", "commit", "prepare transaction 'p'")))
        if rows(self.c, "select from pg_prepared_xacts"):
            self.c.query("commit prepared 'p'")
        # Not the end of the log, which a kill may set back: later commits would then lie below it.
        position = one(self.c, "select last_lsn from rustdb_event_store")
        self.commits.append(Commit(xid, position, before, copy.deepcopy(self.state), self.touched, is_ddl))

    def transaction(self) -> None:
        before, self.touched = copy.deepcopy(self.state), set()
        tables = TABLES if self.random.random() < 0.4 else TABLES[:2]
        self.c.query("begin")
        self.statements(tables)
        if self.random.random() < 0.3:
            saved = copy.deepcopy(self.state), set(self.touched)
            self.c.query("savepoint s")
            self.statements(TABLES[:2])
            self.c.query("rollback to s")
            self.state, self.touched = saved
        if self.random.random() < 0.1:
            self.c.query("rollback")
            self.state = before
        else:
            self.commit(before)

    def definition(self) -> None:
        self.touched = set()
        self.c.query("begin")
        self.alter(self.random.choice(TABLES))
        self.commit(copy.deepcopy(self.state), is_ddl=True)

    def undo(self) -> None:
        at = max(0, len(self.commits) - self.random.choice((1, 1, 2, 3, 5, 20)))
        undone = self.commits[at]
        if undone.is_ddl or any(table == "bag" for table, _ in undone.touched):
            fails(self.c, f"select rustdb_undo({undone.xid})", "55000")
        if undone.is_ddl or not undone.touched or any(table == "bag" for table, _ in undone.touched):
            return
        first = {key: commit.xid for commit in reversed(self.commits[at + 1:])
                 for key in commit.touched & undone.touched}
        listed = set(rows(self.c, f"select conflict_xid from rustdb_undo({undone.xid}, true) where conflict_xid is "
                                  f"not null"))
        assert listed <= set(first.values()) and bool(listed) == bool(first), (undone.xid, listed, first)
        self.counts["refused" if first else "undone"] += 1
        if first:
            fails(self.c, f"select rustdb_undo({undone.xid})", "55000", "has changed")
            return
        before, self.touched = copy.deepcopy(self.state), set(undone.touched)
        self.c.query(f"begin; set local debug_execution = {self.random.choice(('normal', 'files'))}")
        self.c.query(f"select rustdb_undo({undone.xid})")
        for table in TABLES:
            self.state[table] = [row for row in self.state[table] if (table, row["k"]) not in undone.touched]
            self.state[table] += [dict(row) for row in undone.before[table] if (table, row["k"]) in undone.touched]
        self.commit(before)
        self.compare("", self.state)
        # It leaves out the updates that change no value, so later undos do not conflict with those.
        written = rows(self.c, f"""select named, image ->> 'k' from unnest('{{keyed, parted}}'::regclass[]) named,
                                   rustdb_changes(array[named], '{self.commits[-2].position}'),
                                   unnest(array[old, new]) image where image is not null""")
        self.commits[-1].touched = {(line.split("|")[0], int(line.split("|")[1])) for line in written}
        assert self.commits[-1].touched <= undone.touched

    def restart(self) -> None:
        self.random.choice((self.server.kill, self.server.stop))()
        self.c = self.server.start().connect()

    # ---- comparing ----

    def compare(self, moment: str, state: State) -> None:
        k, v, table = self.random.randrange(KEYS), self.random.randrange(3), self.random.choice(TABLES)
        whole = {f"table {name}": [text([row[column] for column in self.columns[name]]) for row in state[name]]
                 for name in TABLES}
        wanted = whole | {
            f"select count(*) from {table}": [str(len(state[table]))],
            f"select v from {table} where k = {k}": [text([row["v"]]) for row in state[table] if row["k"] == k],
            f"select k from {table} where v = {v} or k < 3":
                [text([row["k"]]) for row in state[table] if row["v"] == v or row["k"] in (0, 1, 2)],
            f"select k from {table} where k >= {k} order by k limit 2":
                [str(n) for n in range(k, KEYS) for row in state[table] if row["k"] == n][:2],
            f"select a.v, b.v from keyed a join {table} b using (k)":
                [text([a["v"], b["v"]]) for a in state["keyed"] for b in state[table] if a["k"] == b["k"]],
            f"select (select count(*) from {table} b where b.k = a.v) from keyed a":
                [str(sum(b["k"] == a["v"] for b in state[table])) for a in state["keyed"]]}
        settings = self.random.choice(SETTINGS)
        self.c.query(f"set as_of = '{moment}'; {settings}")
        for query, answer in wanted.items():
            got = rows(self.c, query)
            assert sorted(got) == sorted(answer), (moment, settings, query, sorted(got), sorted(answer))
        self.c.query("reset all")

    def run(self, transactions: int) -> None:
        for number in range(1, transactions + 1):
            weights = (70, 25, 5) if self.commits else (1, 0, 0)
            [step] = self.random.choices((self.transaction, self.undo, self.definition), weights)
            step()
            if self.commits and self.random.random() < 0.2:
                commit = self.random.choice(self.commits)
                self.compare(commit.position, commit.after)
            if number % 40 == 0:
                self.restart()
        for commit in self.commits:
            self.compare(commit.position, commit.after)


def random_histories_equal_their_model() -> None:
    counts: collections.Counter[str] = collections.Counter()
    for seed in range(OPTIONS.seed, OPTIONS.seed + OPTIONS.rounds):
        print(f"# seed {seed}", flush=True)
        with server.Server(OPTIONS.program, "--set", "max_prepared_transactions=2") as instance:
            history = History(seed, instance)
            history.run(OPTIONS.transactions)
            counts += history.counts
    print(f"# {dict(counts)}")
    assert counts["undone"] > 0 and counts["refused"] > 0, counts


parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("program")
parser.add_argument("--seed", type=int, default=1)
parser.add_argument("--rounds", type=int, default=1)
parser.add_argument("--transactions", type=int, default=100)
OPTIONS = parser.parse_args()
tap.run(random_histories_equal_their_model)
