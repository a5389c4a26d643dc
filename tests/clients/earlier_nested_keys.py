#!/usr/bin/python3
"""Keys of records and jsonb that a release before format 8 has stored stay right after the upgrade. Speaks TAP.

    tests/clients/earlier_nested_keys.py OLD_PROGRAM NEW_PROGRAM

OLD_PROGRAM is release 0.6, which `make clients` builds.
"""
import contextlib
import os
import subprocess
import sys

import tap
from cluster import wait_until
from pgwire import PgError
from server import Server

OLD, NEW = map(os.path.abspath, sys.argv[1:3])
# The name of an index, its definition, and a condition that it serves, which holds for all rows but that of 'a'.
REBUILT = [("of_jsonb", "(j)", """j > '"a"'"""), ("of_record", "(r)", "r > ('a', 1)::pair"),
           ("of_array", "(js)", """js > ARRAY['"a"'::jsonb]"""), ("of_member", "((o -> 'k'))", """o -> 'k' > '"a"'"""),
           ("of_call", "(is_late(t))", "is_late(t)"),
           ("partial", """(t) WHERE o > '{"k": "a"}'""", """o > '{"k": "a"}'""")]
KEPT = [("by_gin", "USING gin (o)"), ("by_hash", "USING hash (j)"), ("of_text", "((o ->> 'k'), tidy(t))"),
        ("of_numbers", "(p)")]
SCHEMA = f"""
    CREATE COLLATION ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
    CREATE TYPE pair AS (name text, n int); CREATE TYPE spot AS (x int, y int); CREATE TYPE code AS (c text COLLATE ci);
    CREATE FUNCTION is_late(t text) RETURNS bool IMMUTABLE LANGUAGE plpgsql
        AS $$BEGIN RETURN to_jsonb(t) > '"a"'; END$$;
    CREATE FUNCTION tidy(t text) RETURNS text IMMUTABLE LANGUAGE plpgsql AS $$BEGIN RETURN lower(t); END$$;
    CREATE TABLE item AS SELECT t, to_jsonb(t) j, (t, 1)::pair r, ARRAY[to_jsonb(t)] js, jsonb_build_object('k', t) o,
        (1, 2)::spot p FROM unnest('{{a,B,c,D}}'::text[]) t;
    {' '.join(f'CREATE INDEX {name} ON item {key};' for name, key, *_ in REBUILT + KEPT)}
    CREATE TABLE twins (c code CONSTRAINT once UNIQUE); INSERT INTO twins VALUES (ROW('a')), (ROW('A'));"""
PARTITIONS = "".join(f"""
    CREATE TABLE {table} (j jsonb) PARTITION BY RANGE (j);
    CREATE TABLE {table}_low PARTITION OF {table} FOR VALUES FROM ('"{low}"') TO ('"m"');
    CREATE TABLE {table}_high PARTITION OF {table} FOR VALUES FROM ('"m"') TO (MAXVALUE);
    INSERT INTO {table} VALUES ('"{row}"');
    """ for table, low, row in (("placed", "A", "c"), ("misplaced", "A", "Z"), ("inverted", "X", "z")))


def answer(sql, database="shop"):
    with contextlib.closing(server.connect(database=database)) as connection:
        connection.query("SET enable_seqscan = off")
        try:
            return " ".join(v.decode() for row in connection.query(sql)[-1].rows for v in row)
        except PgError as error:
            return error.sqlstate


def expect(sql, wanted="", database="shop"):
    got = answer(sql, database)
    assert got == wanted, (sql, got)


def finds(query, wanted, relation, is_used=True):
    expect(query, wanted)
    assert (f" {relation} " in answer("EXPLAIN " + query)) == is_used, query


def only_indexes_that_may_differ_are_rebuilt():
    for name, _, condition in REBUILT:
        finds(f"SELECT string_agg(t, '' ORDER BY t) FROM item WHERE {condition}", "BcD", name)
    finds("""SELECT t FROM item WHERE o @> '{"k": "B"}'""", "B", "by_gin")
    assert not [name for name, _ in KEPT if f'index "{name}"' in server.log()], server.log()


def an_incremental_view_is_computed_again():
    wait_until(lambda: answer("SELECT count(*) FROM late") == "3", "the corrected view")


def an_index_with_new_duplicates_works_as_before():
    assert 'queries do not use index "once"' in server.log()
    finds("SELECT count(*) FROM twins WHERE c = ROW('a')::code", "2", "once", is_used=False)
    expect("INSERT INTO twins VALUES (ROW('a'))", "23505")
    expect("""DELETE FROM twins WHERE (c).c = 'A' COLLATE "C"; REINDEX INDEX once""")
    finds("SELECT count(*) FROM twins WHERE c = ROW('A')::code", "1", "once")
    expect("INSERT INTO twins VALUES (ROW('A'))", "23505")


def a_partition_key_prunes_only_if_its_rows_and_bounds_hold():
    expect("""INSERT INTO placed VALUES ('"Z"')""")
    finds("""SELECT j FROM placed WHERE j > '"n"'""", '"Z"', "placed_low", is_used=False)
    for table, row in ("misplaced", "Z"), ("inverted", "z"):
        assert f'queries do not use the partition key of "{table}"' in server.log()
        expect(f"""INSERT INTO {table} VALUES ('"Y"')""")
        finds(f"""SELECT j FROM {table} WHERE j > '"n"' ORDER BY j""", f'"Y" "{row}"', f"{table}_low")


def the_directory_is_sound_and_nothing_is_rebuilt_twice():
    server.kill()
    server.start()
    assert server.log().count('rebuilding index "of_jsonb"') == 1
    server.stop()
    done = subprocess.run([NEW, "check", server.data], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


with Server(OLD) as server:
    expect("CREATE DATABASE shop TEMPLATE template0 LOCALE 'en_US.UTF-8'", database="postgres")
    expect(SCHEMA + PARTITIONS)
    expect("""CREATE MATERIALIZED VIEW late WITH (incremental) AS SELECT t FROM item WHERE j > '"a"'""")
    wait_until(lambda: answer("SELECT count(*) FROM late") == "1", "the view")
    server.kill()
    server.program = NEW
    server.start()
    tap.run(only_indexes_that_may_differ_are_rebuilt, an_incremental_view_is_computed_again,
            an_index_with_new_duplicates_works_as_before, a_partition_key_prunes_only_if_its_rows_and_bounds_hold,
            the_directory_is_sound_and_nothing_is_rebuilt_twice)
