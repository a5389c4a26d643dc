"""Rows of up to 1,600 columns: stored, changed, recovered, checked, dumped and restored.

    tests/wire/test_wide_rows.py PROGRAM
"""
import os
import subprocess
import sys
import time

import server
import tap
from answers import cells
from pgwire import PgError

PROGRAM = os.path.abspath(sys.argv[1])

# Type, and the text of its value for a number. The last three need more than a page for a row.
KINDS = [
    ("int", str),
    ("boolean", lambda n: "tf"[n % 2]),
    ("text", lambda n: chr(97 + n % 26)),
    ("numeric", lambda n: f"{n}.5"),
    ("text", lambda n: f"v{n}" * (700 if n % 400 == 0 else 5)),
    ("uuid", lambda n: f"00000000-0000-0000-0000-{n:012}"),
    ("varchar", lambda n: f"{n:0100}"),
]


def literal(value):
    return "null" if value is None else f"'{value}'"


class Table:
    """A table `w` of a key and many columns of one type, and what it should hold."""

    def __init__(self, c, kind, width=1599):
        self.c, self.width, (self.type, self.text), self.rows = c, width, kind, {}
        c.query(f"create table w (id int primary key, {', '.join(f'c{i} {self.type}' for i in range(width))})")

    def values(self, seed, step=1):
        return [self.text(seed + i) if (seed + i) % step == 0 else None for i in range(self.width)]

    def insert(self, rows):
        tuples = (f"({key}, {', '.join(map(literal, values))})" for key, values in rows.items())
        self.c.query(f"insert into w values {', '.join(tuples)}")
        self.rows.update(rows)

    def update(self, key, changes):
        self.c.query(f"update w set {', '.join(f'c{i} = {literal(v)}' for i, v in changes.items())} where id = {key}")
        self.rows[key] = [changes.get(i, v) for i, v in enumerate(self.rows[key])]

    def expected(self):
        return [[str(key), *values] for key, values in sorted(self.rows.items())]

    def verify(self, c=None):
        assert cells(c or self.c, "select * from w order by id") == self.expected()


def check_offline(s):
    assert s.stop() == 0
    check = subprocess.run([PROGRAM, "check", s.data], capture_output=True, text=True, check=False)
    assert check.returncode == 0, check.stdout + check.stderr
    assert not s.has_warned(), s.log()
    s.start()


def every_type_is_stored_in_all_columns():
    with server.Server(PROGRAM) as s:
        c = s.connect()
        for kind in KINDS:
            t = Table(c, kind)
            t.insert({1: t.values(1), 2: t.values(2, step=100), 3: t.values(3), 4: t.values(4, step=2)})
            t.update(1, {1598: t.text(7)})
            t.update(2, dict(enumerate(t.values(9))))  # a sparse row becomes a full one,
            t.update(3, dict(enumerate(t.values(8, step=400))))  # and the other way round
            t.verify()
            c.query("drop table w")


def versions_survive_rollback_snapshots_and_a_crash():
    with server.Server(PROGRAM) as s:
        t = Table(s.connect(), KINDS[4], 1000)
        t.insert({key: t.values(key) for key in range(1, 5)})
        t.c.query("create index on w (c998); create index on w (length(c1))")
        old, before = s.connect(), t.expected()
        old.query("begin isolation level repeatable read; select count(*) from w")
        t.update(1, {998: "found"})
        t.c.query("delete from w where id = 2")
        del t.rows[2]
        t.c.query("begin; update w set c5 = repeat('x', 50000); delete from w where id = 3; rollback")
        t.verify()
        assert cells(old, "select * from w order by id") == before
        old.query("commit")
        for plan in ("set enable_seqscan = off", "reset enable_seqscan; set enable_indexscan = off"):
            assert cells(t.c, f"{plan}; select id, c0 from w where c998 = 'found'") == [["1", t.text(1)]]
        old.query("begin; update w set c7 = 'lost'; insert into w (id) values (9)")
        t.c.query("checkpoint; create table flushed ()")
        s.kill()
        s.start()
        t.verify(s.connect())
        check_offline(s)


def purge_frees_the_pages_of_old_versions():
    with server.Server(PROGRAM) as s:
        t = Table(s.connect(), KINDS[4])
        t.insert({1: t.values(1)})
        size = "select pg_relation_size('w')"
        one_row = int(cells(t.c, size)[0][0])
        for n in range(30):
            t.update(1, {3: str(n)})
            t.c.query("vacuum w")
            time.sleep(0.01)
        assert int(cells(t.c, size)[0][0]) < 15 * one_row
        check_offline(s)


def columns_are_added_dropped_and_retyped():
    with server.Server(PROGRAM) as s:
        t = Table(s.connect(), KINDS[0], 1500)
        t.insert({1: t.values(1), 2: t.values(2, step=50)})
        t.c.query("begin; alter table w add gone text default 'x'; update w set gone = 'y'; rollback")
        t.c.query("alter table w add extra text default 'a rather long default', drop c0")
        t.rows = {key: [*values[1:], "a rather long default"] for key, values in t.rows.items()}
        t.verify()
        t.c.query("alter table w alter c1 type text; analyze w")
        t.verify()
        fractions = "select attname, null_frac from pg_stats where tablename = 'w' and attname in ('c1498', 'c1499')"
        assert sorted(cells(t.c, fractions)) == [["c1498", "0"], ["c1499", "0.5"]]
        check_offline(s)


def serializable_tests_its_filters_on_wide_rows():
    with server.Server(PROGRAM) as s:
        t = Table(s.connect(), KINDS[0], 1500)
        reader = s.connect()
        reader.query("create table other (a int)")
        for key, wanted, state in ((1, 5, ""), (2, 1002, "40001")):
            reader.query(f"begin isolation level serializable; select id from w where c1000 = {wanted}")
            t.c.query("begin isolation level serializable; select * from other")
            t.insert({key: t.values(key)})
            t.c.query("commit")
            try:
                reader.query("insert into other values (1); commit")
                got = ""
            except PgError as e:
                got = e.sqlstate
            assert got == state, (key, got)


def a_table_widened_by_defaults_is_restored():
    with server.Server(PROGRAM) as s:
        c = s.connect()
        c.query("create table w (id int); insert into w values (1), (2)")
        c.query("alter table w " + ", ".join(f"add c{i} uuid default '{KINDS[5][1](i)}'" for i in range(1100)))
        c.query("create database restored")
        where = ["-h", s.host, "-p", str(s.port), "-U", "postgres"]
        dump = subprocess.run(["pg_dump", *where, "postgres"], capture_output=True, check=True).stdout
        subprocess.run(["psql", "-Xq", "-v", "ON_ERROR_STOP=1", *where, "restored"], input=dump, capture_output=True,
                       check=True)
        expected = [[key, *map(KINDS[5][1], range(1100))] for key in "12"]
        assert cells(s.connect(database="restored"), "select * from w order by id") == expected


tap.run(every_type_is_stored_in_all_columns, versions_survive_rollback_snapshots_and_a_crash,
        purge_frees_the_pages_of_old_versions, columns_are_added_dropped_and_retyped,
        serializable_tests_its_filters_on_wide_rows, a_table_widened_by_defaults_is_restored)
