#!/usr/bin/python3
"""Keys and orders that a release before format 6 has stored stay right after the upgrade. Speaks TAP.

    tests/clients/earlier_keys.py OLD_PROGRAM NEW_PROGRAM

OLD_PROGRAM is release 0.4, which `make clients` builds.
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
UNIT = "substring(t, '(m|mg).*')"  # of '5 mg' it was m, and is mg
REST = "substring(t, '(?:m|mg)(.*)')"
# The name of an index, its key, and the corrected value for the row '5 mg'.
CORRECTED = [("direct", UNIT, "'mg'"), ("nested", "outer_unit(t)", "'mg'"), ("stored_body", "stored_unit(t)", "'mg'"),
             ("by_operator", "operated(t)", "'mg'"), ("parameter", "is_five(c)", "true"),
             ("merged", "((t = upper(t))::int + (t = upper(t) COLLATE ci)::int)", "1"),
             ("stored_call", "own_unit(t)", "'mg'"), ("of_set", "first_unit(t)", "'mg'"),
             ("by_similar", """substring(t SIMILAR '5 #"(m|mg)#"%' ESCAPE '#')""", "'mg'"),
             ("stored_similar", "like_unit(t)", "'mg'"), ("no_group", "regexp_substr(t, 'mg', 1, 1, '', 1)", "'mg'"),
             ("lookahead", "(t ~ '(?=g)x?g')", "true"),
             ("brackets", "(t || '_' SIMILAR TO '%g[[:digit:]_]')", "true"),
             ("of_citext", "(regexp_match(t::citext, '(M|MG).*'::citext))[1]", "'mg'")]
SCHEMA = f"""
    CREATE EXTENSION citext; CREATE USER app; GRANT ALL ON SCHEMA public TO app; SET ROLE app;
    CREATE COLLATION ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
    CREATE FUNCTION "The unit"(t text) RETURNS text IMMUTABLE LANGUAGE plpgsql
        AS $$BEGIN ASSERT current_user = 'app'; RETURN {UNIT}; END$$;
    CREATE FUNCTION outer_unit(text) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT "The unit"($1)';
    CREATE FUNCTION stored_unit(text) RETURNS text IMMUTABLE RETURN "The unit"($1);
    CREATE FUNCTION own_unit(t text) RETURNS text IMMUTABLE RETURN {UNIT};
    CREATE FUNCTION like_unit(t text) RETURNS text IMMUTABLE RETURN substring(t SIMILAR '5 #"(m|mg)#"%' ESCAPE '#');
    CREATE FUNCTION first_unit(t text) RETURNS text IMMUTABLE RETURN (SELECT m[1] FROM regexp_matches(t, '(m|mg).*') m);
    CREATE OPERATOR @# (rightarg = text, function = outer_unit);
    CREATE FUNCTION operated(text) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT @# $1';
    CREATE FUNCTION is_five(text) RETURNS bool IMMUTABLE LANGUAGE sql AS $$SELECT $1 = '5 MG'$$;
    CREATE FUNCTION tidy(text) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT lower(btrim($1))';
    CREATE FUNCTION rest(t text) RETURNS text IMMUTABLE LANGUAGE plpgsql AS $$BEGIN RETURN {REST}; END$$;
    CREATE TABLE dose (t text, c text COLLATE ci); INSERT INTO dose VALUES ('5 mg', '5 mg'), (NULL, NULL);
    {' '.join(f'CREATE INDEX {name} ON dose (({key}));' for name, key, _ in CORRECTED)}
    CREATE INDEX partial ON dose (t) WHERE {UNIT} = 'mg';
    CREATE INDEX unchanged ON dose (tidy(t), substring(t, '([0-9]+) '), substring(t, 1, 2), (t ~ 'm|mg'));
    CREATE TABLE twins (t text); INSERT INTO twins VALUES ('mg1'), ('m1');
    CREATE UNIQUE INDEX once ON twins (rest(t));
    CREATE TABLE held (t text); CREATE INDEX of_held ON held ({UNIT});
    CREATE TABLE town (name text PRIMARY KEY, other text COLLATE "en_US" UNIQUE);
    INSERT INTO town VALUES ('La Paz', 'La Paz'), ('Lagos', 'Lagos');""" + "".join(f"""
    CREATE TABLE {table} (t text) PARTITION BY LIST ({UNIT});
    CREATE TABLE {table}_m PARTITION OF {table} FOR VALUES IN ('m');
    CREATE TABLE {table}_mg PARTITION OF {table} FOR VALUES IN ('mg');
    INSERT INTO {table} VALUES ('{row}');""" for table, row in (("placed", "5 m"), ("misplaced", "5 mg")))
ORDERS = "SELECT 'La Paz' < 'Lagos', 'La Paz' < 'Lagos' COLLATE \"en_US\""


def answer(sql, database="shop", user="app"):
    with contextlib.closing(server.connect(user=user, database=database)) as connection:
        connection.query("SET enable_seqscan = off")
        try:
            return " ".join(v.decode() for row in connection.query(sql)[-1].rows for v in row)
        except PgError as error:
            return f"{error.sqlstate} {error}"


def expect(sql, wanted="", database="shop", user="app"):
    got = answer(sql, database, user)
    assert got == wanted or (wanted.isdigit() and got[:5] == wanted), (sql, got)


def administer(sql):
    expect(sql, "", "postgres", "postgres")


def finds(query, wanted, index, is_used=True, database="shop"):
    expect(query, wanted, database)
    assert (f" {index} " in answer("EXPLAIN " + query, database)) == is_used, query


def only_indexes_that_may_differ_are_rebuilt():
    for name, key, value in CORRECTED:
        finds(f"SELECT t FROM dose WHERE {key} = {value} AND t || '' > ''", "5 mg", name)
    expect("DROP INDEX direct")
    finds(f"SELECT t FROM dose WHERE {UNIT} = 'mg'", "5 mg", "partial")
    finds("SELECT t FROM dose WHERE tidy(t) = '5 mg'", "5 mg", "unchanged")
    assert 'index "partial"' in server.log() and 'index "unchanged"' not in server.log()


def an_incremental_view_is_computed_again():
    wait_until(lambda: answer("SELECT unit FROM units WHERE unit > ''", user="postgres") == "mg", "the corrected view")
    expect("DROP MATERIALIZED VIEW units", user="postgres")


def an_index_of_a_prepared_transaction_waits_for_the_next_start():
    expect("COMMIT PREPARED 'held'")
    finds(f"SELECT t FROM held WHERE {UNIT} = 'mg'", "5 mg", "of_held", is_used=False)
    server.kill()
    server.start()
    finds(f"SELECT t FROM held WHERE {UNIT} = 'mg'", "5 mg", "of_held")
    assert server.log().count('rebuilding index "partial"') == 1


def an_index_with_new_duplicates_works_as_before():
    assert 'queries do not use index "once"' in server.log()
    administer("CREATE DATABASE copy TEMPLATE shop")
    for database, how in ("shop", ""), ("copy", "CONCURRENTLY"):
        expect("VACUUM FULL twins", "", database)
        finds("SELECT count(*) FROM twins WHERE rest(t) = '1'", "2", "once", False, database)
        expect("INSERT INTO twins VALUES ('mg1')", "23505", database)
        expect("INSERT INTO twins VALUES ('mg1'), ('mg2'), ('m2') ON CONFLICT (rest(t)) DO NOTHING RETURNING rest(t)",
               "2 2", database)
        expect("DELETE FROM twins WHERE t IN ('m1', 'm2')", "", database)
        expect(f"REINDEX INDEX {how} once", "", database)
        finds("SELECT t FROM twins WHERE rest(t) = '1'", "mg1", "once", True, database)


def a_partition_key_prunes_only_if_its_rows_are_in_place():
    assert 'queries do not use the partition key of "misplaced"' in server.log()
    for database in "shop", "copy":
        expect("INSERT INTO placed VALUES ('6 mg'); INSERT INTO misplaced_m VALUES ('6 mg')", "", database)
        finds(f"SELECT t FROM placed WHERE {UNIT} = 'mg'", "6 mg", "placed_m", False, database)
        finds(f"SELECT count(*) FROM misplaced WHERE {UNIT} = 'mg'", "2", "misplaced_m", True, database)


def only_databases_of_a_later_level_sort_as_glibc():
    administer("ALTER DATABASE shop REFRESH COLLATION VERSION")
    administer("CREATE DATABASE early")
    administer("ALTER SYSTEM SET compatibility_level = '0.5'")
    server.stop()
    server.start()
    administer("CREATE DATABASE fresh")
    server.stop()
    server.start()
    expect(ORDERS, "f f", "fresh")
    for database in "early", "postgres", "shop", "copy":
        expect(ORDERS, "t t", database)
    for column in "name", "other":
        expect(f"SELECT name FROM town WHERE {column} >= 'La Paz' ORDER BY {column}", "La Paz Lagos", "copy")


def the_directory_is_sound():
    server.stop()
    done = subprocess.run([NEW, "check", server.data], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


with Server(OLD, "--set", "max_prepared_transactions=2", locale="en_US.UTF-8") as server:
    administer("CREATE DATABASE shop")
    expect(SCHEMA, user="postgres")
    expect(f"SELECT {UNIT} FROM misplaced", "m")
    expect(f"CREATE MATERIALIZED VIEW units WITH (incremental) AS SELECT {UNIT} AS unit FROM dose", user="postgres")
    expect("INSERT INTO dose VALUES ('7', '7')")
    wait_until(lambda: answer("SELECT count(*) FROM units", user="postgres") == "3", "the view")
    expect("BEGIN; INSERT INTO held VALUES ('5 mg'); PREPARE TRANSACTION 'held'")
    server.kill()
    server.program = NEW
    server.start()
    tap.run(only_indexes_that_may_differ_are_rebuilt, an_incremental_view_is_computed_again,
            an_index_of_a_prepared_transaction_waits_for_the_next_start, an_index_with_new_duplicates_works_as_before,
            a_partition_key_prunes_only_if_its_rows_are_in_place, only_databases_of_a_later_level_sort_as_glibc,
            the_directory_is_sound)
