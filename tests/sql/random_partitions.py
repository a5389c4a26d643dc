#!/usr/bin/python3
"""Random trees of partitions with random triggers, on RustDB and on PostgreSQL 15: answers, the place of each row and
what the triggers have seen must be equal.

    tools/oracle.sh tests/sql/random_partitions.py PROGRAM [--seed N] [--rounds N]
"""
import argparse
import os
import random
import sys

from server import Server
from pgwire import Connection, PgError

COLUMNS = ["id int not null", "a int", "b int", "c text", "v int default 7"]
SETUP = """
create table seen (what text);
create function note() returns trigger language plpgsql as $$ begin
  insert into seen values (concat_ws(' ', tg_name, tg_table_name, tg_op, tg_when,
                                     old.id, old.a, old.v, new.id, new.a, new.v));
  if tg_op = 'DELETE' then return case when tg_argv[0] = 'skip' and old.id % 3 = 0 then null else old end; end if;
  if tg_argv[0] = 'skip' and new.id % 3 = 0 then return null; end if;
  if tg_argv[0] = 'change' then new.v := new.v + 100; end if;
  return new;
end $$;
create function note_old() returns trigger language plpgsql as $$ begin
  insert into seen select concat_ws(' ', tg_name, tg_op, r) from gone r; return null; end $$;
create function note_new() returns trigger language plpgsql as $$ begin
  insert into seen select concat_ws(' ', tg_name, tg_op, r) from come r; return null; end $$"""
STATE = "select tableoid::regclass, * from p; select * from seen; delete from seen"
KEYS = {"a": "int", "b": "int", "c": "text", "(a + b)": "int", "lower(c)": "text"}
STATEMENTS = 50  # of a round
rng = random.Random()


def value(kind, nulls=0.08):
    if rng.random() < nulls:
        return f"null::{kind}"
    return str(rng.randrange(12)) if kind == "int" else repr(rng.choice("abcdefgB"))


def domain(kind):
    return [str(n) for n in range(12)] if kind == "int" else [repr(letter) for letter in "abcdefg"]


def range_bounds(keys):
    first = domain(KEYS[keys[0]])
    cuts = sorted(rng.sample(range(len(first)), 3))
    ends = [", ".join([first[i], *(rng.choice([value(KEYS[k], 0), "minvalue", "maxvalue"]) for k in keys[1:])])
            for i in cuts]
    ends = [", ".join(["minvalue"] * len(keys)), *ends, ", ".join(["maxvalue"] * len(keys))]
    return [f"for values from ({low}) to ({high})" for low, high in zip(ends, ends[1:]) if rng.random() < 0.85]


def partitioning():
    """The PARTITION BY clause, and bounds for it."""
    strategy = rng.choice(["range", "range", "list", "hash"])
    keys = rng.sample(list(KEYS), 1 if strategy == "list" else rng.choice([1, 1, 2]))
    if strategy == "hash":
        bounds = [f"for values with (modulus {m}, remainder {r})" for m, r in ((2, 0), (4, 1), (4, 3))]
    elif strategy == "list":
        values = rng.sample([*domain(KEYS[keys[0]]), "null"], 6)
        bounds = [f"for values in ({', '.join(values[i:i + 2])})" for i in (0, 2, 4)]
    else:
        bounds = range_bounds(keys)
    if strategy != "hash" and rng.random() < 0.9:
        bounds.append("default")
    return f" partition by {strategy} ({', '.join(keys)})", bounds


class Tree:
    def __init__(self):
        self.script, self.tables, self.links, self.next_id = [], ["p"], [], 0
        clause, bounds = partitioning()
        self.script.append(f"create table p ({', '.join(COLUMNS)}){clause}")
        self.add_partitions("p", bounds, 2)
        for column in rng.sample("abc", rng.randrange(3)):
            self.script.append(f"create index on {rng.choice(self.tables[:2])} ({column})")
        self.script += [self.insert("p") for _ in range(6)]
        self.script += [self.trigger(n) for n in range(rng.randrange(7))]

    def add_partitions(self, parent, bounds, depth):
        for i, bound in enumerate(bounds):
            name = f"{parent}{i}"
            clause, below = partitioning() if depth > 0 and rng.random() < 0.25 else ("", [])
            if rng.random() < 0.6:
                self.script.append(f"create table {name} partition of {parent} {bound}{clause}")
            else:  # with its columns in another order, and one that is dropped
                self.script.append(f"create table {name} (gap int, {', '.join(rng.sample(COLUMNS, 5))}){clause}; "
                                   f"alter table {name} drop gap; alter table {parent} attach partition {name} {bound}")
            self.tables.append(name)
            self.links.append((parent, name, bound))
            self.add_partitions(name, below, depth - 1)

    def table(self):
        return "p" if rng.random() < 0.7 else rng.choice(self.tables)

    def trigger(self, n):
        event, when = rng.choice(["insert", "update", "delete"]), rng.choice(["before", "after"])
        row = {"insert": "new", "delete": "old", "update": rng.choice(["old", "new"])}[event]
        head = f"create trigger t{n}"
        columns = " of a, v" if event == "update" and rng.random() < 0.3 else ""
        only_if = rng.choice(["", "", f"when ({row}.b > 4)"])
        return rng.choice([
            *[f"{head} {when} {event}{columns} on {self.table()} for each row {only_if} "
              f"execute function note({rng.choice(['skip', 'change', 'plain'])})"] * 3,
            f"{head} {when} {event}{columns} on {self.table()} execute function note()",
            f"{head} after {event} on p referencing {row} table {'gone' if row == 'old' else 'come'} "
            f"execute function note_{row}()"])

    def row(self):
        self.next_id += 1
        return f"({self.next_id}, {value('int')}, {value('int')}, {value('text')})"

    def insert(self, table):
        rows = ", ".join(self.row() for _ in range(rng.randint(1, 5)))
        return f"insert into {table} (id, a, b, c) values {rows} returning tableoid::regclass, *"

    def statement(self):
        table, where = self.table(), condition(2)
        parent, name, bound = rng.choice(self.links or [("p", "p", "default")])
        change = rng.choice(["v = v + 1", "a = b, b = a", f"a = {value('int')}", "b = (b + 5) % 12",
                             f"c = {value('text')}"])
        # PostgreSQL 15 puts a row that MERGE moves into the wrong transition table.
        merged = "v = v + 1" if any("referencing" in line for line in self.script) else change
        source = f"(values ({rng.randint(1, self.next_id)}, 0, 0, 'a'), {self.row()}) s (k, x, y, z)"
        return rng.choice([
            self.insert(table), self.insert(table), *[f"select id from {table} where {where}"] * 5,
            *[f"update {table} set {change} where {where} returning tableoid::regclass, *"] * 3,
            f"delete from {table} where id % 2 = 0 and {where} returning *",
            f"update {table} set v = x from (values ({value('int')}), (20)) s (x) where a = x returning id",
            f"merge into {table} using {source} on id = k when matched and b > 8 then delete when matched then update "
            f"set {merged} when not matched and x > 0 then insert (id, a, b, c) values (k, x, y, z)",
            f"select x, id from generate_series(0, 5) x join {table} on {rng.choice('ab')} {rng.choice('=<')} x",
            f"select a, count(*), min(c) from {table} where {where} group by a",
            f"select id from {table} where {where} order by {rng.choice(['a', 'b desc', 'c'])}, id limit 3",
            f"deallocate all; prepare s (int, text) as select id from {table} "
            f"where a {rng.choice(['=', '<', '>='])} $1 {rng.choice(['and', 'or'])} c = $2; "
            + "; ".join(f"execute s({value('int')}, {value('text')})" for _ in range(7)),
            f"alter table {parent} detach partition {name}; {self.insert(parent)}; "
            f"alter table {parent} attach partition {name} {bound}"])


def condition(depth):
    if depth > 0 and rng.random() < 0.5:
        return rng.choice([f"({condition(depth - 1)} {word} {condition(depth - 1)})" for word in ("and", "and", "or")]
                          + [f"not ({condition(depth - 1)})"])
    key, kind = rng.choice(list(KEYS.items()))
    x, y, operator = value(kind), value(kind), rng.choice(["=", "=", "<", "<=", ">", ">=", "<>"])
    other = rng.choice([f"{x}::int8", f"{x} + 0.5", f"{x}::int2"]) if kind == "int" else f"{x}::varchar"
    return rng.choice([f"{key} {operator} {x}", f"{x} {operator} {key}", f"{key} {operator} (select {x})",
                       f"{key} {operator} {other}", f"{key} between {x} and {y}", f"{key} in ({x}, {y})",
                       f"{key} not in ({x}, {y})", f"{key} {operator} {rng.choice(['any', 'all'])} (array[{x}, {y}])",
                       f"{key} is null", f"{key} is not null", f"{key} is distinct from {x}"])


def outcome(c, sql):
    try:
        return [(r.tag, sorted(r.rows, key=repr)) for r in c.query(sql)]
    except PgError as e:
        # A row that belongs elsewhere has another code there once a BEFORE trigger has changed any of its columns.
        return "23514" if e.fields["M"].startswith("moving row to another partition") else e.sqlstate


def play(systems):
    """One round. Returns the description of its first difference, or None."""
    tree = Tree()
    for c in systems:
        c.query(f"drop schema if exists trees cascade; create schema trees; set search_path = trees; {SETUP}")
    for sql in tree.script + [tree.statement() for _ in range(STATEMENTS)]:
        for step in [sql] if sql.startswith(("select", "create")) else [sql, STATE]:
            got, expected = (outcome(c, step) for c in systems)
            if got != expected:
                made = [line for line in tree.script if line.startswith("create")]
                return "\n".join(f"# {line}" for line in (*made, sql, f"gives {got}", f"and not {expected}"))
    return None


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("program")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=20)
    options = parser.parse_args()
    rng.seed(options.seed)
    with Server(options.program, "--set", "synchronous_commit=off") as server:
        systems = server.connect(), Connection(host=os.environ["PGHOST"], port=int(os.environ["PGPORT"]))
        differences = [found for _ in range(options.rounds) if (found := play(systems))]
    print("1..1", *sorted(differences, key=len)[:3], sep="\n")
    print(f"{'not ok' if differences else 'ok'} 1 - {len(differences)} of {options.rounds} rounds differ")
    return bool(differences)


if __name__ == "__main__":
    sys.exit(main())
