"""What the SQL tests of PostgreSQL 18's definitions and of tablespaces cannot show: dumps, streams and locks.

tests/wire/test_definitions_of_18.py PROGRAM
"""
import os
import pathlib
import subprocess
import sys
import tempfile

import tap
from pgwire import Connection, PgError
from server import Server

PROGRAMS = pathlib.Path("/usr/lib/postgresql/15/bin")
DEFINITIONS = "SELECT conname, pg_get_constraintdef(oid) FROM pg_constraint WHERE oid >= 16384 ORDER BY 1"
PLACES = """SELECT relname, spcname, pg_tablespace_location(t.oid) FROM pg_class JOIN pg_tablespace t
            ON t.oid = reltablespace WHERE spcname <> 'pg_global' ORDER BY 1"""


def connect(server, database="postgres"):
    return Connection(host=server.host, port=server.port, user="postgres", database=database)


def rows(connection, sql):
    return connection.query(sql)[-1].rows


def sqlstate(connection, sql):
    try:
        connection.query(sql)
    except PgError as e:
        return e.sqlstate
    return None


def run(server, program, *arguments, script=""):
    env = {**os.environ, "PGHOST": server.host, "PGPORT": str(server.port), "PGUSER": "postgres",
           "PGAPPNAME": "nightly"}  # The server must recognise pg_dump without its name.
    return subprocess.run([PROGRAMS / program, *arguments], input=script, env=env, check=True, capture_output=True,
                          encoding="utf-8").stdout


def a_dump_of_version_15_keeps_constraints_and_tablespaces():
    with Server(sys.argv[1]) as source, Server(sys.argv[1]) as target, tempfile.TemporaryDirectory() as location:
        c = connect(source)
        c.query(f"""CREATE TABLESPACE fast LOCATION '{location}';
            CREATE TABLE price (sku int4range, valid daterange, cents int PRIMARY KEY CHECK (cents > 0) NOT ENFORCED,
                                UNIQUE (sku, valid WITHOUT OVERLAPS) USING INDEX TABLESPACE fast) TABLESPACE fast;
            CREATE TABLE offer (sku int4range, valid daterange, cents int REFERENCES price NOT ENFORCED,
                                PRIMARY KEY (sku, valid WITHOUT OVERLAPS),
                                FOREIGN KEY (sku, PERIOD valid) REFERENCES price (sku, PERIOD valid))
                                PARTITION BY LIST (sku);
            CREATE TABLE other_offer PARTITION OF offer DEFAULT;
            CREATE TABLE doubled (a int, b int GENERATED ALWAYS AS (a * 2)); INSERT INTO doubled VALUES (1);
            ALTER DEFAULT PRIVILEGES GRANT SELECT ON LARGE OBJECTS TO PUBLIC;
            INSERT INTO price VALUES ('[1,2)', '[2030-01-01,)', -1);
            INSERT INTO offer VALUES ('[1,2)', '[2031-01-01,)', 7)""")
        run(target, "psql", "-Xq", script=run(source, "pg_dumpall"))
        for query in DEFINITIONS, PLACES, "TABLE offer", "TABLE doubled":
            assert rows(connect(target), query) == rows(c, query) != [], query
        assert os.listdir(location) == []
        assert rows(c, "SELECT defaclobjtype FROM pg_default_acl") == [[b"L"]]


def a_subscriber_of_version_16_finds_each_table_once():
    with Server(sys.argv[1]) as server:
        c = connect(server)
        c.query("""CREATE TABLE t (a int, b int) PARTITION BY LIST (a); CREATE TABLE leaf PARTITION OF t DEFAULT;
                   CREATE PUBLICATION leaves FOR TABLE leaf (b); CREATE PUBLICATION everything FOR ALL TABLES;
                   CREATE PUBLICATION root FOR TABLE t WITH (publish_via_partition_root)""")
        for names, wanted in (("'leaves', 'everything'", b"everything leaf, leaves leaf 2"),
                              ("'leaves', 'root'", b"root t")):
            assert rows(c, f"""SELECT string_agg(concat_ws(' ', pubname, relid::regclass, attrs), ', ' ORDER BY pubname)
                FROM (SELECT (pg_get_publication_tables(VARIADIC array_agg(pubname::text))).* FROM pg_publication
                      WHERE pubname IN ({names})) g JOIN pg_publication p ON p.oid = pubid""") == [[wanted]]
        assert sqlstate(c, "SELECT pg_get_publication_tables('root', 'missing')") == "42704"


def a_tablespace_can_be_emptied_after_it_was_the_default():
    with Server(sys.argv[1]) as server:
        c = connect(server)
        c.query("""CREATE TABLESPACE fast LOCATION '/nowhere'; CREATE TABLE t (a int) TABLESPACE fast;
            CREATE FOREIGN DATA WRAPPER w; CREATE SERVER s FOREIGN DATA WRAPPER w;
            SET default_tablespace = fast; CREATE FOREIGN TABLE f (a int) SERVER s;
            SET default_tablespace = 'PG_DEFAULT'; ALTER DATABASE postgres SET TABLESPACE fast;
            ALTER TABLE ALL IN TABLESPACE fast SET TABLESPACE pg_default;
            ALTER DATABASE postgres SET TABLESPACE pg_default""")
        assert sqlstate(c, "DROP TABLESPACE fast") is None


def generated_columns_are_sent_if_the_publication_asks():
    with Server(sys.argv[1]) as server:
        c = connect(server)
        c.query("""CREATE TABLE t (id int PRIMARY KEY, kept text GENERATED ALWAYS AS ('stored' || id::text) STORED,
                                   computed text GENERATED ALWAYS AS ('virtual' || id::text));
                   CREATE PUBLICATION plain FOR TABLE t; CREATE PUBLICATION listed FOR TABLE t (id, kept);
                   CREATE PUBLICATION whole FOR ALL TABLES WITH (publish_generated_columns = stored)""")
        c.query("SELECT pg_create_logical_replication_slot('s', 'pgoutput')")
        c.query("INSERT INTO t VALUES (1)")
        for publication, has_stored in ("plain", False), ("listed", True), ("whole", True):
            [[sent]] = rows(c, f"""SELECT string_agg(encode(data, 'escape'), '')
                FROM pg_logical_slot_peek_binary_changes(
                    's', NULL, NULL, 'proto_version', '1', 'publication_names', '{publication}')""")
            assert (b"stored1" in sent, b"virtual1" in sent) == (has_stored, False), (publication, sent)


def a_tablespace_that_another_database_is_about_to_use_stays():
    with Server(sys.argv[1]) as server:
        c = connect(server)
        c.query("CREATE TABLESPACE fast LOCATION '/nowhere'")
        c.query("CREATE DATABASE other")
        other = connect(server, "other")
        other.query("BEGIN; CREATE TABLE t (a int) TABLESPACE fast")
        assert sqlstate(c, "SET LOCAL lock_timeout = 1; DROP TABLESPACE fast") == "55P03"
        other.query("COMMIT")
        assert sqlstate(c, "DROP TABLESPACE fast") == "55000"
        other.query("DROP TABLE t")
        assert sqlstate(c, "DROP TABLESPACE fast") is None


def policies_hide_no_row_from_a_foreign_key_with_a_period():
    with Server(sys.argv[1]) as server:
        c = connect(server)
        c.query("""CREATE ROLE pricing; CREATE ROLE sales;
            CREATE TABLE price (sku int4range, valid int4range, PRIMARY KEY (sku, valid WITHOUT OVERLAPS));
            CREATE TABLE offer (sku int4range, valid int4range, FOREIGN KEY (sku, PERIOD valid) REFERENCES price);
            ALTER TABLE price OWNER TO pricing, ENABLE ROW LEVEL SECURITY;
            ALTER TABLE offer OWNER TO sales, ENABLE ROW LEVEL SECURITY;
            INSERT INTO price VALUES ('[1,2)', '[0,10)')""")
        c.query("SET ROLE sales; INSERT INTO offer VALUES ('[1,2)', '[2,4)')")
        c.query("SET ROLE pricing; UPDATE price SET valid = '[1,5)'")
        assert sqlstate(c, "UPDATE price SET valid = '[3,5)'") == "23503"


tap.run(a_dump_of_version_15_keeps_constraints_and_tablespaces, generated_columns_are_sent_if_the_publication_asks,
        a_subscriber_of_version_16_finds_each_table_once, a_tablespace_can_be_emptied_after_it_was_the_default,
        a_tablespace_that_another_database_is_about_to_use_stays, policies_hide_no_row_from_a_foreign_key_with_a_period)
