#!/usr/bin/python3
"""A user's = gets a volatile operand once, in each kind of definition and after a dump, as in PostgreSQL. Speaks TAP.

    tests/wire/test_repeated_operands.py PROGRAM
"""
import itertools
import os
import subprocess
import sys

import oracle
import tap
from pgwire import PgError
from server import Server

SCHEMA = """
CREATE SEQUENCE s;
CREATE TYPE pair AS (x bigint, y text);
CREATE DOMAIN word AS varchar(5);
CREATE FUNCTION next_int() RETURNS int LANGUAGE plpgsql AS $$BEGIN RETURN nextval('public.s'); END$$;
CREATE FUNCTION next_pair() RETURNS pair RETURN ROW(nextval('s'), NULL)::pair;
CREATE FUNCTION next_word() RETURNS word RETURN nextval('s')::word;
CREATE FUNCTION next_null() RETURNS bigint LANGUAGE plpgsql AS 'BEGIN PERFORM next_int(); RETURN NULL; END';
CREATE FUNCTION spells(bigint, text) RETURNS bool IMMUTABLE RETURN $1::text = $2;
CREATE FUNCTION alike(pair, pair) RETURNS bool IMMUTABLE STRICT RETURN ($1).x % 2 = ($2).x % 2;
CREATE FUNCTION counts(word, date) RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN $1::int = extract(day FROM $2); END';
CREATE OPERATOR = (leftarg = bigint, rightarg = text, function = spells);
CREATE OPERATOR = (leftarg = pair, rightarg = pair, function = alike);
CREATE OPERATOR = (leftarg = word, rightarg = date, function = counts);
CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE EXCEPTION USING ERRCODE = ''P0042''; END';
CREATE TABLE log (v text)
"""
OPERANDS = (("nextval('s')", "'2'::text"), ("2::bigint", "nextval('s')::text"), ("nextval('s')", "nextval('s')::text"),
            ("next_int()", "'1'::text"), ("next_null()", "next_null()::text"), ("next_null()", "nextval('s')::text"),
            ("next_pair()", "next_pair()"), ("next_pair()", "ROW(2, 'a')::pair"), ("next_word()", "date '2027-01-02'"),
            ("nextval('s')::varchar", "date '2027-01-02'"), ("nullif(nextval('s'), '1'::text)", "'2'::text"))
EXPRESSIONS = [form.format(*operands) for operands in OPERANDS
               for form in ("nullif({}, {})", "({} IS DISTINCT FROM {})", "({} IS NOT DISTINCT FROM {})")]
EXPRESSIONS += [
    "((nextval('s'), next_pair()) IS DISTINCT FROM ('1'::text, next_pair()))",
    # These only resemble the text that stands for NULLIF, and each call is made.
    "CASE WHEN nextval('s') = '2'::text THEN NULL ELSE nextval('s') END",
    "CASE WHEN coalesce(nextval('s')) = '2'::text THEN NULL ELSE coalesce(nextval('s')) END",
    "CASE WHEN coalesce(coalesce(nextval('s'))) = '2'::text THEN 0 ELSE coalesce(coalesce(nextval('s'))) END",
    "CASE WHEN coalesce(coalesce(nextval('s'))) = '2'::text THEN NULL ELSE coalesce(coalesce(next_int())) END",
    "CASE WHEN coalesce(coalesce(nextval('s'))) = '2'::text THEN NULL END",
    "CASE WHEN greatest(next_null() IS NULL, next_null() IS NULL) THEN next_null() IS NULL AND next_null() IS NULL "
    "ELSE coalesce(coalesce(next_int())) = coalesce(coalesce(1)) END",
]
# What holds an expression as text, and a statement that uses it.
HOLDERS = (
    ("CREATE VIEW {0} AS SELECT {1} AS v", "TABLE {0}"),
    ("CREATE VIEW {0} AS SELECT {1} AS v FROM generate_series(1, 1) GROUP BY {1}", "TABLE {0}"),
    ("CREATE MATERIALIZED VIEW {0} AS SELECT {1} AS v WITH NO DATA", "REFRESH MATERIALIZED VIEW {0}; TABLE {0}"),
    ("CREATE TABLE {0} (v text DEFAULT {1})", "INSERT INTO {0} DEFAULT VALUES RETURNING v"),
    ("CREATE TABLE {0} AS SELECT 1 AS i",
     "ALTER TABLE {0} ADD v text DEFAULT {1}, ADD w text DEFAULT {1}; TABLE {0}"),
    ("CREATE TABLE {0} AS SELECT 1 AS i", "ALTER TABLE {0} ALTER i TYPE text USING {1}; TABLE {0}"),
    ("CREATE TABLE {0} AS SELECT 1 AS i", "ALTER TABLE {0} ADD CHECK ({1} <> 'true')"),
    ("CREATE TABLE {0} (i int CHECK ({1} <> 'true'))", "INSERT INTO {0} VALUES (1)"),
    ("CREATE TABLE {0} (i int CHECK ({1} <> i::text))", "ALTER TABLE {0} ALTER i TYPE int8; INSERT INTO {0} SELECT 1"),
    ("CREATE DOMAIN {0} int CHECK ({1} <> 'true')", "SELECT 1::{0}"),
    ("CREATE FUNCTION {0}(v text DEFAULT {1}) RETURNS text RETURN v", "SELECT {0}()"),
    ("CREATE FUNCTION {0}() RETURNS text RETURN {1}", "SELECT {0}()"),
    ("CREATE TABLE {0} AS SELECT 1 AS i; ALTER TABLE {0} ENABLE ROW LEVEL SECURITY; GRANT SELECT ON {0} TO PUBLIC; "
     "CREATE POLICY p ON {0} USING ({1} <> i::text)", "GRANT ALL ON s TO PUBLIC; SET LOCAL ROLE pg_monitor; TABLE {0}"),
    ("CREATE TABLE {0} (i int); CREATE TRIGGER g AFTER INSERT ON {0} FOR EACH ROW WHEN ({1} = 'true') "
     "EXECUTE FUNCTION fail(); CREATE TRIGGER h AFTER INSERT ON {0} FOR EACH ROW WHEN ({1} = 'false') "
     "EXECUTE FUNCTION fail()", "INSERT INTO {0} VALUES (1)"),
    ("CREATE TABLE {0} (i int); CREATE RULE r AS ON INSERT TO {0} DO INSTEAD INSERT INTO log VALUES ({1})",
     "INSERT INTO {0} VALUES (1); TABLE log"),
)
CASES = [[text.format(f"h{i}", f"({expression})::text") for text in holder]
         for i, (holder, expression) in enumerate(itertools.product(HOLDERS, EXPRESSIONS))]
# A statement binds the checks of a domain for several values.
CASES += [
    ["CREATE FUNCTION counted(bigint) RETURNS bigint LANGUAGE plpgsql "
     "AS 'BEGIN RETURN $1 + 0 * public.next_int(); END'; "
     "CREATE DOMAIN nonzero bigint CHECK (coalesce(nullif(counted(VALUE), '0'::text), -1) = VALUE)",
     "SELECT i::nonzero, (i + 1)::nonzero FROM generate_series(1, 3) i"],
    ["CREATE DOMAIN not_two bigint CHECK (counted(VALUE) IS DISTINCT FROM '2'::text); "
     "CREATE TABLE two_values (a not_two, b not_two)",
     "INSERT INTO two_values SELECT i, i + 1 FROM generate_series(1, 1) i"],
]


def outcome(connection, sql):
    """The rows or the SQLSTATE, and the number of volatile calls."""
    connection.query("SELECT setval('s', 1, false); BEGIN")
    try:
        result = connection.query(sql)[-1].rows
    except PgError as error:
        result = error.sqlstate
    connection.query("ROLLBACK")
    return result, connection.query("SELECT nextval('s') - 1")[-1].rows


def define(system):
    system.connect().query("CREATE DATABASE operands")
    connection = system.connect(database="operands")
    connection.query(SCHEMA)
    connection.query("; ".join(create for create, _ in CASES))
    return connection


def agree(connection):
    answers = ((case, outcome(connection, case[1]), expected) for case, expected in zip(CASES, EXPECTED))
    differences = [f"{case}\n  here:  {here}\n  there: {there}" for case, here, there in answers if here != there]
    assert not differences, f"{len(differences)} differ:\n" + "\n".join(differences)


def dump(database):
    text = subprocess.run(["pg_dump", *ADDRESS, database], stdout=subprocess.PIPE, check=True).stdout
    return b"\n".join(line for line in text.split(b"\n") if not line.startswith((b"\\restrict", b"\\unrestrict")))


def in_definitions():
    agree(HERE)


def after_a_dump():
    HERE.query("CREATE DATABASE restored")
    text = dump("operands")
    subprocess.run(["psql", "-Xq1", "-v", "ON_ERROR_STOP=1", "-o", os.devnull, *ADDRESS, "restored"], input=text,
                   check=True)
    assert dump("restored").count(b"COALESCE") == text.count(b"COALESCE")
    agree(SERVER.connect(database="restored"))


THERE = define(oracle)
EXPECTED = [outcome(THERE, use) for _, use in CASES]
with Server(sys.argv[1]) as SERVER:
    ADDRESS = "-h", SERVER.host, "-p", str(SERVER.port), "-U", "postgres"
    HERE = define(SERVER)
    tap.run(in_definitions, after_a_dump)
