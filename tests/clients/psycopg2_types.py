#!/usr/bin/python3
"""psycopg2 against a running server: a round trip of every type, errors, transactions, COPY. Speaks TAP."""
import datetime
import decimal
import io
import os
import sys

import psycopg2
import psycopg2.errorcodes
import psycopg2.extras

UTC = datetime.timezone.utc
VALUES = [
    ("boolean", True), ("boolean", False), ("smallint", -32768), ("integer", 2147483647), ("bigint", -9223372036854775808),
    ("double precision", 1.5e300), ("double precision", float("inf")), ("numeric", decimal.Decimal("12345678901234567890.000123")),
    ("numeric(10,2)", decimal.Decimal("-99.90")), ("text", "häß 'quoted' \\ \n %s"), ("varchar(10)", "zehn"), ("char(4)", "ab  "),
    ("text", "x" * 100000), ("timestamp", datetime.datetime(2024, 2, 29, 12, 34, 56, 789012)),
    ("timestamptz", datetime.datetime(1999, 12, 31, 23, 59, 59, 1, UTC)), ("integer[]", [1, 2, None, -4]), ("text[]", ["a", "b c", '"', None, ""]),
    ("oid", 4294967295), ("name", "a_name"), ("text", None),
]


def connect():
    return psycopg2.connect(host=os.environ["PGHOST"], port=os.environ["PGPORT"], user="postgres",
                            dbname=os.environ.get("PGDATABASE", "postgres"))


def types_come_back_as_they_went(db):
    with db.cursor() as c:
        c.execute("set timezone = 'UTC'")
        for number, (kind, value) in enumerate(VALUES):
            c.execute(f"create table rt{number} (v {kind})")
            c.execute(f"insert into rt{number} values (%s) returning v", (value,))
            got = c.fetchone()[0]
            assert got == value, (kind, value, got)
            c.execute(f"select v, v is null from rt{number} where v = %s or v is null", (value,))
            assert c.fetchone() == (value, value is None), (kind, value)
    db.rollback()


def errors_have_their_fields(db):
    with db.cursor() as c:
        c.execute("create table e (id int primary key)")
        c.execute("insert into e values (1)")
        try:
            c.execute("insert into e values (1)")
            raise AssertionError("no error")
        except psycopg2.errors.UniqueViolation as e:
            assert e.diag.constraint_name == "e_pkey" and e.diag.table_name == "e", e.diag.constraint_name
            assert e.diag.message_detail == "Key (id)=(1) already exists.", e.diag.message_detail
        try:
            c.execute("select 1")
            raise AssertionError("no error")
        except psycopg2.errors.InFailedSqlTransaction:
            pass
    db.rollback()


def copy_moves_rows_both_ways(db):
    with db.cursor() as c:
        c.execute("create table k (a int, b text)")
        c.copy_expert("copy k from stdin", io.StringIO("".join(f"{i}\trow {i}\n" for i in range(5000))))
        c.execute("select count(*), sum(a) from k")
        assert c.fetchone() == (5000, 12497500)
        out = io.StringIO()
        c.copy_expert("copy (select * from k where a < 3 order by a) to stdout with csv header", out)
        assert out.getvalue() == "a,b\n0,row 0\n1,row 1\n2,row 2\n", out.getvalue()
    db.rollback()


def cursors_with_names_fetch_in_parts(db):
    with db.cursor(name="parts") as c:
        c.itersize = 100
        c.execute("select i from generate_series(1, 1000) i")
        assert sum(row[0] for row in c) == 500500
    db.rollback()


def many_rows_at_once(db):
    with db.cursor() as c:
        c.execute("create table m (a int, b text)")
        psycopg2.extras.execute_values(c, "insert into m values %s", [(i, str(i)) for i in range(2000)], page_size=500)
        c.execute("select count(*), count(distinct b) from m")
        assert c.fetchone() == (2000, 2000)
    db.rollback()


def main():
    tests = [types_come_back_as_they_went, errors_have_their_fields, copy_moves_rows_both_ways, cursors_with_names_fetch_in_parts, many_rows_at_once]
    print(f"1..{len(tests)}")
    failed = 0
    for number, test in enumerate(tests, 1):
        db = connect()
        try:
            test(db)
            print(f"ok {number} - {test.__name__}")
        except Exception as e:  # noqa: BLE001: a test's failure, whatever it is
            failed += 1
            print(f"# {type(e).__name__}: {str(e)[:500]}\nnot ok {number} - {test.__name__}")
        db.close()
    return failed > 0


if __name__ == "__main__":
    sys.exit(main())
