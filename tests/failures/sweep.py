#!/usr/bin/python3
"""Uses every type, cast, operator, function and aggregate that the server's own catalogs list, built or not.

    tests/failures/sweep.py PROGRAM [--every N] [--seed N] [--long-calls N] [--extreme-calls N] [--only PART]

The statements run as a plain role, in many positions and with NULL and edge values. Any answer is right except a
crash, a hang, an internal error (class XX) or the report of a sanitizer. Nothing here names what is built: the values
of a type are those of TEXTS that it accepts, so a new type or function is swept as soon as the catalogs list it.
"""
import argparse
import collections
import itertools
import math
import random
import sys

import server
from sweep_client import UNBUILT, Client
from sweep_extremes import EXTREMES, STAND_INS, SYNTAX, WORDS
from sweep_positions import (AGGREGATE_CALLS, CALLS, LONG_ARRAYS, LONG_TEXTS, OPERATOR_USES, PAIRS,
                             POSITIONS, STORED, TEXTS)

SETUP = """
    create role plain login; grant create on schema public to plain; set role plain;
    create type mood as enum ('a', 'abc', '1');
    create domain positive as int check (value > 0);
    create domain numbers as int[];
    create type pair as (x int, y text);
    create table sample (a int primary key, b text); create sequence a;
    insert into sample select g, repeat('b', 20 + g) from generate_series(1, 9) g; analyze sample"""
CALLS_PER_FUNCTION = 14
CALLS_IN_SLICES = 3
# They leave a slice 256 bytes to 16 kB, so that different allocations of a call are the first to be refused.
SLICE_DIVISORS = (16384, 2048, 512, 256)
LONG_TIMEOUT_MS = 100
EXTREMES_TIMEOUT_MS = 15000
CANCELED = "57014"

Type = collections.namedtuple("Type", "oid name short kind element is_system_row length")
Function = collections.namedtuple("Function", "name kind arguments direct is_variadic")


def quoted(text):
    return "'" + text.replace("'", "''") + "'"


def as_element(text):
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"') + '"'


class Sweep:
    def __init__(self, client, every, seed, long_calls, extreme_calls):
        self.client, self.every, self.random = client, every, random.Random(seed)
        self.long_calls, self.extreme_calls = long_calls, extreme_calls
        self.counts = {}
        self.types = self.read_types()
        self.texts = {}  # OID of a type -> the texts that it accepts
        for t in sorted(self.types.values(), key=lambda t: t.element != 0):
            self.texts[t.oid] = self.accepted_texts(t)
        self.usable = [t for t in self.types.values() if self.texts[t.oid] and not t.is_system_row]

    def catalog(self, sql):
        rows = self.client.connection.query(f"set local statement_timeout = 0; {sql}")[-1].rows
        return [[(value or b"").decode() for value in row] for row in rows]

    def chosen(self):
        return self.random.randrange(self.every) == 0

    def run(self, sql):
        if self.chosen():
            self.client.run(sql)

    # ---- types and their values ----

    def read_types(self):
        rows = self.catalog("""
            select t.oid, format('%I.%I', nspname, t.typname), quote_ident(t.typname), t.typtype,
                   case when t.typinput = 'array_in'::regproc then t.typelem else 0 end,
                   nspname <> 'public' and 'c' in (t.typtype, e.typtype), t.typlen
            from pg_type t join pg_namespace n on n.oid = t.typnamespace left join pg_type e on e.oid = t.typelem
            order by 1""")
        return {int(r[0]): Type(int(r[0]), r[1], r[2], r[3], int(r[4]), r[5] == "t", int(r[6])) for r in rows}

    def accepted_texts(self, t):
        candidates = ["()", "(1)", "{}"] if t.is_system_row else TEXTS
        if t.element != 0 and self.texts.get(t.element):
            some = [as_element(text) for text in self.texts[t.element]]
            a, b = some[0], some[-1]
            candidates = [f"{{{a},{b}}}", "{}", "{NULL}", f"{{{{{a},NULL}},{{{b},{a}}}}}", f"[-2:-1]={{{b},{a}}}",
                          f"[2147483646:2147483646]={{{a}}}", "{" + ",".join(some) + "}"]
        accepted = []
        for text in candidates:
            if self.client.run(f"select {quoted(text)}::{t.name}") is not None:
                accepted.append(text)
            elif self.client.sqlstate == UNBUILT:
                break
        return accepted

    def text(self, t):
        return self.random.choice(self.texts[t.oid] or ["1"])

    def value(self, t):
        """An expression of the type; NULL at times."""
        if t.short == "record":
            return self.random.choice(["row()", "row(1, 'a')", "row(null::json)", "'(1,a)'::pair", "null::record"])
        if t.short == "anyarray":  # its values exist only in statistics, with elements of any type
            column = self.random.choice("ab")
            return f"(select histogram_bounds from pg_stats where tablename = 'sample' and attname = '{column}')"
        return f"null::{t.name}" if self.random.randrange(12) == 0 else f"{quoted(self.text(t))}::{t.name}"

    def arguments(self, declared, stand_in):
        """The types for declared ones: each polymorphic one becomes stand_in, or an array of it."""
        def resolve(t):
            if t.kind != "p" or not t.short.strip('"').startswith("any") or "range" in t.short:
                return t
            if t.short in ("anyarray", "anycompatiblearray"):
                return next((array for array in self.usable if array.element == stand_in.oid), stand_in)
            return stand_in
        return [resolve(self.types[oid]) for oid in declared]

    def signatures(self, declared, times):
        """Argument types to call with: `times` the same ones, or for a polymorphic routine one list for each type."""
        if self.arguments(declared, self.usable[0]) == [self.types[oid] for oid in declared]:
            return [[self.types[oid] for oid in declared]] * (times if declared else 1)
        stand_ins = [t for t in self.types.values() if t.short in ("record", "void", "unknown")]
        stand_ins += 4 * [t for t in self.types.values() if t.short in ("int4", "text", "pair", "mood", "anyarray")]
        stand_ins += [t for t in self.usable if t.element == 0 or self.random.randrange(8) == 0]
        return [self.arguments(declared, t) for t in stand_ins]

    def columns(self, types):
        """A FROM item whose columns c0, c1, ... are of the types: they are not folded, and have several rows."""
        rows = ", ".join("(" + ", ".join([str(i)] + [self.value(t) for t in types]) + ")" for i in range(3))
        return f"(values {rows}) v({', '.join(['n'] + [f'c{i}' for i in range(len(types))])})"

    # ---- the parts ----

    def part_types(self):
        for t in self.types.values():
            positions = POSITIONS if self.texts[t.oid] or t.kind == "p" else self.random.sample(POSITIONS, 3)
            for position in POSITIONS[:5] + (self.random.sample(POSITIONS, 4) if t.is_system_row else positions):
                self.run(position.format(t=t.name, f=t.short, a=self.value(t), b=self.value(t), v=self.columns([t]),
                                         s=quoted(self.text(t))))
        self.counts["types"] = len(self.types)

    def part_columns(self):
        for t in self.types.values():
            if self.chosen() and (not t.is_system_row or self.random.randrange(20) == 0):
                self.store(t)

    def store(self, t):
        if self.client.run(f"create table stored (n int, c0 {t.name})") is None:
            return
        for i, text in enumerate(self.texts[t.oid][:20]):
            self.client.run(f"insert into stored values ({i}, {quoted(text)})")
        for statement in STORED:
            self.client.run(statement.format(t=t.name, a=self.value(t), b=self.value(t),
                                             u=self.random.choice(self.usable).name))
        for form in ("text", "csv", "binary"):
            lines = self.client.run(f"copy stored to stdout (format {form})") or []
            self.client.run(f"copy stored from stdin (format {form})", b"".join(line[0] for line in lines))
        self.client.run("drop table stored cascade; drop type if exists holder; drop domain if exists narrow")

    def part_parameters(self):
        garbage = [b"", b"\0", b"\xff" * 4, b"\x7f\xff\xff\xff" * 2, b"\x80" + b"\0" * 15, b"\xff" * 24, None]
        uses = ["select $1", "select $1::text", "select array[$1], row($1)", "select $1 = $1 order by $1",
                "select distinct $1 from generate_series(1, 2)", "select to_json($1)"]
        for t in filter(lambda t: self.chosen(), self.types.values()):
            binary = list(garbage[:1] if t.is_system_row else garbage)
            for text in self.random.sample(self.texts[t.oid], min(5, len(self.texts[t.oid]))) or ["1"]:
                self.client.execute(self.random.choice(uses), [t.oid], [text.encode()])
                rows = self.client.execute(f"select $1::{t.name}", [0], [text.encode()], binary_out=True)
                if rows and rows[0][0]:
                    binary += [rows[0][0], rows[0][0][:-1]] + [self.damaged(rows[0][0]) for _ in range(6)]
            for value in binary:
                self.client.execute(self.random.choice(uses), [t.oid], [value], binary_in=True,
                                    binary_out=self.random.random() < 0.3)

    def damaged(self, value):
        at = self.random.randrange(min(len(value), 32))
        return value[:at] + bytes([self.random.choice([0, 1, 0x7f, 0x80, 0xff])]) + value[at + 1:]

    def part_casts(self):
        casts = self.catalog("select castsource, casttarget from pg_cast")
        for source, target in ((self.types[int(a)], self.types[int(b)]) for a, b in casts):
            for text in self.texts[source.oid][:24] or ["1"]:
                self.run(f"select {quoted(text)}::{source.name}::{target.name}")
            self.run(f"select {target.short}(c0), array[c0]::{target.name}[] from {self.columns([source])}")
        targets = [t for t in self.types.values() if not t.is_system_row]
        for source, target in itertools.product(self.usable, targets):
            plain_pair = source.element == 0 and target.element == 0 and self.texts[target.oid]
            for pair in self.random.sample(PAIRS, 3 if plain_pair else int(self.random.randrange(4) == 0)):
                self.run(pair.format(a=self.value(source), b=self.value(target), t=target.name, f=target.short))
        self.counts["casts"] = len(casts)

    def part_operators(self):
        operators = self.catalog("select oprname, oprleft, oprright from pg_operator order by oid")
        for name, left, right in operators:
            declared = [int(oid) for oid in (left, right) if oid != "0"]
            for types in self.signatures(declared, CALLS_PER_FUNCTION):
                b = self.value(types[-1])
                if len(types) == 1:
                    self.run(f"select {name} {b}, {name} c0 from {self.columns(types)}")
                    continue
                self.run(self.random.choice(OPERATOR_USES).format(
                    o=name, a=self.value(types[0]), b=b, v=self.columns(types), s=quoted(self.text(types[1]))))
                if not all(self.texts[t.oid] or t.kind == "p" for t in types):
                    self.run(f"select '1' {name} {b}")
                    self.run(f"select {self.value(types[0])} {name} any (select '1')")
                    break
        self.counts["operators"] = len(operators)

    def functions(self, kinds):
        rows = self.catalog(f"""
            select format('%I.%I', nspname, proname), prokind, proargtypes, coalesce(aggnumdirectargs, -1), aggkind,
                   provariadic
            from pg_proc p join pg_namespace n on n.oid = pronamespace left join pg_aggregate on aggfnoid = p.oid
            where prokind in ({kinds}) order by p.oid""")
        return [Function(r[0], r[1], [int(oid) for oid in r[2].split()], int(r[3]) if r[4] in ("o", "h") else None,
                         r[5] != "0") for r in rows]

    def part_functions(self):
        functions = self.functions("'f', 'p'")
        for f in functions:
            n = len(f.arguments)
            self.run(f"select {f.name}({', '.join(['null'] * n)})")
            self.run(f"select {f.name}({', '.join([quoted('1')] * n)})")
            if self.chosen():
                self.client.execute(f"select {f.name}({', '.join(f'${i + 1}' for i in range(n))})", [], [b"1"] * n)
            for number, types in enumerate(self.signatures(f.arguments, CALLS_PER_FUNCTION)):
                self.call(f, types)
                if number == 1 and self.client.sqlstate in (UNBUILT, "42501") and self.is_refused(f):
                    break
        self.counts["functions"] = len(functions)

    def is_refused(self, f):
        """Is it of no use to try more values? Only a plain call tells: a position may be what is not built."""
        nulls = ", ".join(f"null::{t.name}" for t in self.signatures(f.arguments, 1)[0])
        return self.client.run(f"select {f.name}({nulls})") is None

    def call(self, f, types):
        prefixes = [""] * len(types)
        if f.is_variadic and types[-1].element != 0:
            prefixes[-1] = "variadic "
        elif f.is_variadic:
            types = types + self.random.choices(self.usable, k=self.random.randrange(6))
            prefixes = [""] * len(types)
        constants = [prefix + self.value(t) for prefix, t in zip(prefixes, types)]
        columns = [f"{prefix}c{i}" for i, prefix in enumerate(prefixes)]
        mixed = [self.random.choice(both) for both in zip(constants, columns)]
        if len(types) > 1 and self.random.randrange(6) == 0:
            constants[-1] = mixed[-1] = quoted(self.text(types[-1]))
        self.run(self.random.choice(CALLS).format(constants=f"{f.name}({', '.join(constants)})",
                                                  mixed=f"{f.name}({', '.join(mixed)})", v=self.columns(types)))

    def part_aggregates(self):
        functions = self.functions("'a', 'w'")
        for f in functions:
            for types in self.signatures(f.arguments, 2 * CALLS_PER_FUNCTION):
                columns = [f"c{i}" for i in range(len(types))]
                if f.direct is not None:
                    direct = ", ".join(self.value(t) for t in types[:max(f.direct, 1)]) if f.direct else ""
                    self.run(f"select {f.name}({direct}) within group (order by {columns[-1]}) "
                             f"from {self.columns(types)}")
                    continue
                for call in self.random.sample(AGGREGATE_CALLS, 2):
                    self.run(call.format(f=f.name, x=", ".join(columns) or ("*" if f.kind == "a" else ""),
                                         v=self.columns(types)))
        self.counts["aggregates and window functions"] = len(functions)

    def combine(self, query, types, words=()):
        """Runs SELECT `query` for the combinations of extreme values. The server loops, which is many times faster."""
        words = iter(words)
        values = [next(words, EXTREMES[t]) if t == "text" else EXTREMES[t] for t in types]
        if math.prod(map(len, values)) <= self.extreme_calls:
            rows = list(itertools.product(*values))
        else:
            rows = [[self.random.choice(texts) for texts in values] for _ in range(self.extreme_calls)]
        columns = [quoted("{" + ",".join(map(as_element, texts)) + "}") for texts in zip(*rows)]
        operands = [f'r.c{i}::"{t}"' for i, t in enumerate(types)]
        self.run(f"""do $do$ /* {query.format(*types)} */ declare r record; begin
            for r in select {', '.join(f'unnest({texts}::text[]) c{i}' for i, texts in enumerate(columns))} loop
                begin perform {query.format(*operands)} limit 3;
                exception when internal_error then raise; when others then null; end;
            end loop; end $do$""")

    def part_extremes(self):
        """An overflow often needs two particular values, which random pairs miss. Operators are functions too."""
        self.client.run(f"set statement_timeout = {EXTREMES_TIMEOUT_MS}")
        for t, texts in EXTREMES.items():
            for text in texts:
                if self.client.run(f'select {quoted(text)}::"{t}"') is None:
                    self.client.finds[f"no value of {t}"].append(text)
        for name, kind, arguments in self.catalog("""
                select proname, prokind, proargtypes from pg_proc
                where pronamespace = 'pg_catalog'::regnamespace and prokind in ('f', 'a') and provolatile <> 'v'
                      and pronargs > 0 and not proleakproof order by oid"""):
            declared = [self.types[int(oid)].short.strip('"') for oid in arguments.split()]
            types = [STAND_INS.get(t, t) for t in declared]
            if all(t in EXTREMES for t in types):
                call = f'"{name}"({", ".join(["{}"] * len(types))})::text'
                self.combine(call + " from generate_series(1, 3)" * (kind == "a"), types, WORDS.get(name, ()))
        for query, types in SYNTAX:
            self.combine(query, types)
        self.client.run("reset statement_timeout")

    def long_values(self, t):
        """Expressions that read them from a table, so that the time of a call is not spent on making them."""
        if t.element != 0 and self.types[t.element].short not in ("int4", "text", "float8", "aclitem"):
            return []
        self.client.run("set statement_timeout = 0")
        texts = LONG_ARRAYS if t.element != 0 else LONG_TEXTS if t.short in ("text", "json") else LONG_TEXTS[:3]
        table = f"long_{t.oid}"
        return [f"(table {table}_{i})" for i, text in enumerate(texts) if t.length < 0
                and self.client.run(f"create table {table}_{i} as select ({text})::{t.name}") is not None]

    def part_long_values(self):
        """A loop that is quadratic in the length of a value and does not poll for interrupts shows as a hang."""
        long = collections.defaultdict(list, {t.oid: self.long_values(t) for t in self.usable})
        functions = self.functions("'f'")
        self.client.run(f"set statement_timeout = {LONG_TIMEOUT_MS}")
        stand_ins = [t for t in self.usable if t.short in ("int4", "text")]
        for f in functions:
            lists = [self.arguments(f.arguments, self.random.choice(stand_ins)) for _ in range(self.long_calls)]
            if any(long[t.oid] for t in lists[0]) and self.chosen() and not self.is_refused(f):
                for types in lists:
                    one = self.random.choice([i for i, t in enumerate(types) if long[t.oid]] or [0])
                    values = [self.random.choice(long[t.oid])
                              if long[t.oid] and (i == one or self.random.randrange(2)) else self.value(t)
                              for i, t in enumerate(types)]
                    self.client.run(f"select count(x) from (select {f.name}({', '.join(values)}) as x limit 20) s")
        while self.client.run("reset statement_timeout") is None and self.client.sqlstate == CANCELED:
            pass  # the reset itself runs under the timeout

    def compare_slices(self, expression, values):
        """The answer must not depend on where a slice runs out of memory and is abandoned (src/expr/slices.h)."""
        row, names = ", ".join(values), ", ".join(f"c{i}" for i in range(len(values)))
        # A projection would evaluate a failed row again, and so hide a wrong error. An aggregate does not.
        query = f"select array_agg(({expression})::text) from (values ({row}), ({row}), ({row})) v({names})"
        expected = self.client.run(query) if self.chosen() else None
        if expected is None:
            return
        for divisor in SLICE_DIVISORS:
            answer = self.client.run(f"set local debug_threshold_divisor = {divisor}; {query}")
            sqlstate = self.client.sqlstate
            # Some answers, such as the time, differ from one statement to the next.
            if answer != expected and sqlstate != CANCELED and self.client.run(query) == expected:
                self.client.finds[f"{sqlstate or 'another answer'} in small slices"].append(f"{query} -- {divisor}")

    def part_slices(self):
        for t in self.usable:
            for _ in range(CALLS_IN_SLICES):
                self.compare_slices(f"c0::{t.name}", [f"{quoted(self.text(t))}::text"])
        for name, arguments in self.catalog("""
                select format('%s.%I', pronamespace::regnamespace, proname), proargtypes from pg_proc
                where prokind = 'f' and provolatile <> 'v' and pronargs > 0 and not proretset order by oid"""):
            signatures = self.signatures([int(oid) for oid in arguments.split()], CALLS_IN_SLICES)
            for types in self.random.choices(signatures, k=CALLS_IN_SLICES):
                columns = ", ".join(f"c{i}" for i in range(len(types)))
                self.compare_slices(f"{name}({columns})", [self.value(t) for t in types])

    def part_relations(self):
        relations = self.catalog("select oid::regclass from pg_class where relkind in ('r', 'v') order by oid")
        for (name,) in relations:
            self.run(f"select r, to_json(r), * from {name} r limit 3")
        columns = self.catalog("""
            select distinct on (atttypid) attrelid::regclass, quote_ident(attname), atttypid
            from pg_attribute join pg_class c on c.oid = attrelid
            where relkind in ('r', 'v') and attnum > 0 order by atttypid, attrelid""")
        for name, column, oid in columns:  # some types, such as anyarray, have values only here
            t = self.types[int(oid)]
            values = f"(select 1, {column} from {name} limit 5) v(n, c0)"
            for position in POSITIONS:
                if "{v}" in position:
                    self.run(position.format(t=t.name, f=t.short, a="c0", b="c0", v=values, s="'1'"))
        self.counts["relations"] = len(relations)


PARTS = [name[len("part_"):] for name in vars(Sweep) if name.startswith("part_")]


def report(number, name, finds):
    print(f"{'not ok' if finds else 'ok'} {number} - {name}")
    for cause, statements in finds.items():
        print(f"# {cause} ({len(statements)} times)")
        for statement in sorted(statements, key=len)[:3]:
            print(f"#     {statement[:400]!r}")
    sys.stdout.flush()
    failed = bool(finds)
    finds.clear()
    return failed


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("program")
    parser.add_argument("--every", type=int, default=1, help="run only about every n-th statement")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--long-calls", type=int, default=2, help="calls of each function with long values")
    parser.add_argument("--extreme-calls", type=int, default=600, help="and with extreme values, at most")
    parser.add_argument("--only", choices=PARTS, action="append")
    options = parser.parse_args()
    parts = options.only or PARTS
    print(f"1..{len(parts) + 2}")
    with server.Server(options.program, "--set", "memory_limit=512MB", "--set", "synchronous_commit=off",
                       "--set", "log_min_messages=notice", "--set", "log_min_error_statement=panic") as s:
        s.connect().query(SETUP)
        client = Client(s)
        sweep = Sweep(client, options.every, options.seed, options.long_calls, options.extreme_calls)
        failed = report(1, "input", client.finds)
        for number, part in enumerate(parts, 2):
            before = client.outcomes["succeeded"]
            sweep.random.seed(f"{options.seed} {part}")
            getattr(sweep, "part_" + part)()
            if client.outcomes["succeeded"] == before:
                client.finds["no statement succeeded"].append(part)
            failed |= report(number, part, client.finds)
        client.connection.close()
        status = s.stop()
        if status != 0 or s.sanitizer_report():
            client.finds[f"exit status {status}"] += s.sanitizer_report()[:3]
        failed |= report(len(parts) + 2, "a clean stop", client.finds)
    print("# " + ", ".join(f"{n} {what}" for what, n in sweep.counts.items()))
    print(f"# {sum(client.outcomes.values())} statements: "
          + ", ".join(f"{n} {what}" for what, n in client.outcomes.most_common()))
    sys.exit(failed)


main()
