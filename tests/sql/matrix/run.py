#!/usr/bin/python3
"""Crosses every type and its special values with every fast path, beside PostgreSQL. Speaks TAP.

    tools/oracle.sh tests/sql/matrix/run.py PROGRAM [--seed 1] [--long] [--kinds REGEX] [--paths REGEX]

The types come from the program's catalog: one that kinds.py has no values for fails the test. A *path* is an
operation under a condition (operations.py), or a structure that keeps values (structures.py). A path counts for a
type only if EXPLAIN ANALYZE or another witness shows that it was taken.

The seed orders the values, places them in the rows, and picks what the short form leaves out. That has one array
type in 16, runs each operation of each type under one of the conditions, and tries some of the structures. --long
has all of them.
"""
import argparse
import random
import re
import sys

import kinds
import structures
from judge import Judge
from operations import CONDITIONS, OPERATIONS, PARALLEL, SHARDED, SPILLED, Draw
from pgwire import PgError
from server import Server

ROWS = 3600
LATE = 2300  # later rows have two values only, so that the bounds of their frozen group decide conditions
EARLY = 60  # huge values stand in the first rows alone, since they keep pages from being frozen
KINDS_PER_TABLE = 16
ROW_BYTES = 750
ARRAYS_IN_SHORT_FORM = 16
TYPES = """select format_type(t.oid, null), typname from pg_type t join pg_namespace n on n.oid = typnamespace
    where nspname in ('pg_catalog', 'public') and typtype in ('b', 'r', 'm', 'e', 'd')
    and not exists (select from pg_type where typarray = t.oid)"""


def types_without_values(judge):
    """Those that a column can have."""
    covered = {judge.ask(f"select {kinds.quoted(name.partition(' collate ')[0])}::regtype")[0][0]
               for name in kinds.VALUES}
    for name, short_name in judge.ask(TYPES):
        if name not in covered and short_name not in kinds.WITHOUT_INPUT:
            try:
                judge.ask(f"create temp table trial (v {name}); drop table trial")
                yield name
            except PgError as e:
                assert e.sqlstate == "0A000", e


def copied(value):
    return "\\N" if value is None else value.replace("\\", "\\\\").replace("\t", "\\t")


def value_numbers(kind, rng):
    """For each row, the place of its value among the kind's."""
    modest = [kind.values.index(v) for v in kind.modest]
    return (rng.choices(range(len(kind.values)), k=EARLY) + rng.choices(modest, k=LATE - EARLY) +
            rng.choices(rng.sample(modest, 2), k=ROWS - LATE))


def load(judge, batch, rng):
    """One table for some kinds, in each of its forms. Padding makes it large enough to have frozen groups."""
    columns = "id int" + "".join(f", k{kind.number} int2, c{kind.number} {kind.name}" for kind in batch)
    cells = []
    for kind in batch:
        texts = [f"{k}\t{copied(v)}" for k, v in enumerate(kind.values)]
        cells.append([texts[k] for k in value_numbers(kind, rng)])
    data = "".join(f"{i}\t" + "\t".join(row) + "\n" for i, row in enumerate(zip(*cells), 1)).encode()
    judge.both(f"drop table if exists plain_rows, frozen_rows, sharded_rows; create table plain_rows ({columns})")
    judge.both("copy plain_rows from stdin", data)
    judge.ask(f"create table frozen_rows ({columns}, padding text)")
    judge.ask(f"insert into frozen_rows select *, repeat('x', {ROW_BYTES}) from plain_rows")
    judge.ask(f"create table sharded_rows ({columns}) with (distributed_by = 'id', shards = 3)")
    judge.ask("insert into sharded_rows table plain_rows")
    judge.ask("analyze plain_rows, frozen_rows")
    size = "select rustdb_disk_size('frozen_rows')"
    before = int(judge.ask(size)[0][0])
    judge.ask("vacuum freeze frozen_rows")
    assert int(judge.ask(size)[0][0]) < before - 2e6, "less than two groups of rows are frozen"


def cross(judge, kind, partners, conditions, draw):
    summable = ", ".join(str(k) for k, v in enumerate(kind.values) if v not in kind.unsummable)
    names = {"v": f"c{kind.number}", "k": f"k{kind.number}", "late": LATE,
             "summable": f"k{kind.number} in ({summable})" if kind.unsummable else "true"}
    for op in (op for op in OPERATIONS if not re.match(op.without, kind.name)):
        possible = [c for c in conditions if (op.spills or c is not SPILLED) and judge.wants(f"{op.name}, {c.name}")]
        for other in partners if op.with_partner else [kind]:
            statements = op.statements(other, draw) if callable(op.statements) else op.statements

            def written(table):
                return [s.format(t=f"{table}_rows", s=judge.values_of(other), **names) for s in statements]
            for condition in draw.sample(possible, len(possible[:1])) if op.with_partner else draw.some(possible, 1):
                # The plan of another group is shown without its figures.
                own = op.shows if condition is not SHARDED else ""
                judge.compare(f"{op.name}, {condition.name}", written(condition.table), written("plain"),
                              op.settings + condition.settings, [own, condition.shows], op.is_ordered,
                              must_show=other is kind and re.match(op.only, kind.name) is not None)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("program")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--long", action="store_true")
    parser.add_argument("--kinds", default="")
    parser.add_argument("--paths", default="")
    options = parser.parse_args()
    everything = kinds.all_kinds(random.Random(options.seed))
    by_name = {kind.name: kind for kind in everything}
    chosen = [kind for kind in everything if re.search(options.kinds, kind.name) and
              (options.long or options.kinds or "[]" not in kind.name or
               (kind.number + options.seed) % ARRAYS_IN_SHORT_FORM == 0)]
    print(f"1..{len(chosen) + 2}")
    with Server(options.program, "--set", "debug_groups=3", "--set", "freeze_after=-1") as server:
        judge = Judge(server, options.paths)
        for statement in kinds.DEFINITIONS:
            judge.both(statement)
        judge.failures += [f"kinds.py has no values of {name}" for name in types_without_values(judge)]
        is_sound = judge.report(1, "every type has values")
        has_workers = int(judge.ask("select current_limit from rustdb_resources where name = 'run_tokens'")[0][0]) > 1
        conditions = [c for c in CONDITIONS if has_workers or c is not PARALLEL]
        for at, kind in enumerate(chosen):
            draw = Draw(f"{options.seed} {kind.name}", options.long)
            if at % KINDS_PER_TABLE == 0:
                load(judge, chosen[at:at + KINDS_PER_TABLE], random.Random(f"{options.seed} {at}"))
            related = [name for family in kinds.FAMILIES if kind.name in family for name in family if name != kind.name]
            partners = [by_name[name] for name in draw.some(related, 1)]
            judge.begin(kind)
            cross(judge, kind, partners, conditions, draw)
            structures.check(judge, kind, partners, by_name, draw)
            is_sound &= judge.report(at + 2, kind.name)
    if not options.kinds and not options.paths:
        taken = {path.partition(", ")[0] for path in +judge.taken}
        names = [op.name for op in OPERATIONS] + structures.PATHS
        judge.failures += [f"no type has taken the path {name}" for name in names if name not in taken]
    is_sound &= judge.report(len(chosen) + 2, "every path is taken")
    print(f"# seed {options.seed}: {len(chosen)} types, {sum(len(kind.values) for kind in chosen)} values, "
          f"{judge.summary()}")
    return not is_sound


if __name__ == "__main__":
    sys.exit(main())
