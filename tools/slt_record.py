#!/usr/bin/python3
"""Writes the expected results of sqllogictest files: what the server answers now. Meant for PostgreSQL 15:

    tools/oracle.sh tools/slt_record.py tests/sql/*/*.slt

A record may be just its SQL: `statement` and `query` lines are added, with an SQLSTATE where it fails. Comments, `connection` and the
like stay. Queries without ORDER BY are compared as sets of rows. The files of tests/sql/newer are recorded from PostgreSQL 18, which
PGHOST, PGPORT and PGUSER must name.
"""
import os
import re
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from pgwire import Connection, PgError  # noqa: E402
from slt import Waiting, show  # noqa: E402

DATABASE = "slt_record"


def connect(database):
    return Connection(host=os.environ["PGHOST"], port=int(os.environ["PGPORT"]), user=os.environ["PGUSER"], database=database)


def record(lines, connection):
    """The lines of a block of SQL with what the server says to it."""
    sql = "\n".join(lines)
    try:
        result = connection.query(sql)[-1]
    except PgError as e:
        return [f"statement error {e.sqlstate}", *lines]
    if not result.columns:
        count = re.fullmatch(r"(UPDATE|DELETE|MERGE|INSERT 0) (\d+)", result.tag or "")
        return [f"statement count {count[2]}" if count else "statement ok", *lines]
    rows = [[show(v, "U") for v in row] for row in result.rows]
    ordered = re.search(r"order\s+by", sql, re.IGNORECASE) or len(rows) < 2
    if not ordered:
        rows.sort()
    values = [v for row in rows for v in row]
    return [f"query {'U' * len(result.columns)}{'' if ordered else ' rowsort'}", *lines, "----", *values]


def rewrite(path):
    admin = connect("postgres")
    admin.query(f"DROP DATABASE IF EXISTS {DATABASE}")
    admin.query(f"CREATE DATABASE {DATABASE}")
    connections, waiting = {}, {}
    out = []

    def end_waiting(name):
        if name in waiting:
            at, statement = waiting.pop(name)
            out[at] = "\n".join(out[at:at + 1] + statement.result())

    with open(path, encoding="utf-8") as f:
        blocks = f.read().strip("\n").split("\n\n")
    for block in blocks:
        if {"onlyif rustdb", "halt"} & set(block.split("\n")):
            out.append(block)
            continue
        lines, name, head, waits = block.split("\n"), "", [], False
        while lines and re.match(r"#|connection |skipif |onlyif |statement |query ", lines[0]):
            if lines[0].startswith("connection "):
                name, waits = lines[0].split()[1], lines[0].endswith(" waits")
            if not lines[0].startswith(("statement ", "query ")):
                head.append(lines[0])
            lines.pop(0)
        if "----" in lines:
            lines = lines[:lines.index("----")]
        if lines:
            if name not in connections:
                connections[name] = connect(DATABASE)
            end_waiting(name)
            c = connections[name]
            if waits:
                waiting[name] = len(out), Waiting(c, admin, lambda lines=lines, c=c: record(lines, c))
                if not waiting[name][1].has_waited:
                    print(f"{path}: does not wait: {' '.join(lines)}")
            else:
                head += record(lines, c)
        out.append("\n".join(head))
    for name in connections.keys() - waiting.keys():
        connections.pop(name).close()  # gives back what others wait for
    for name in list(waiting):
        end_waiting(name)
    for c in connections.values():
        c.close()
    with open(path, "w", encoding="utf-8") as f:
        f.write("\n\n".join(out) + "\n")


for file in sys.argv[1:]:
    rewrite(file)
    print(file)
