#!/usr/bin/python3
"""A running cluster of the previous release is upgraded node by node under pgbench. Speaks TAP.

    tests/clients/rolling_upgrade.py OLD_PROGRAM NEW_PROGRAM [short]

tools/build_release.sh makes the old program. Each program needs its rustdb-raft.so. `short` runs the first case only.
"""
import contextlib
import dataclasses
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import threading

import tap
from cluster import Cluster, Node, restart_steps, wait_until
from cluster_ledger import Ledger
from pgwire import PgError
from server import Server

ROOT = pathlib.Path(__file__).resolve().parents[2]
OLD, NEW = map(os.path.abspath, sys.argv[1:3])
OPTIONS = "--set", "cluster_election_timeout=3s", "--set", "buffer_pool_size=64MB"
FUNCTIONS = "SELECT oid, proname, pronargs - pronargdefaults FROM pg_proc WHERE oid < 16384"
BUILTINS = [f"SELECT count(*), md5(string_agg(t::text, '' ORDER BY t::text)) FROM {table} t WHERE {column} < 16384"
            for table, column in (("pg_proc", "oid"), ("pg_attribute", "attrelid"), ("pg_type", "oid"))]
VIEWS = "SELECT oid::regclass FROM pg_class WHERE relkind = 'v' AND relnamespace = 'pg_catalog'::regnamespace"

SHARDED = """CREATE TABLE account (id int PRIMARY KEY, balance int) WITH (distributed_by = 'id', shards = 8);
             CREATE TABLE transfer (account int, amount int) WITH (distributed_by = 'account', shards = 8);
             CREATE TABLE fee (n int) WITH (reference)"""
TRANSFER = """\\set a random(1, 100)
\\set b random(101, 200)
\\set amount random(1, 50)
BEGIN;
UPDATE account SET balance = balance - :amount WHERE id = :a;
UPDATE account SET balance = balance + :amount WHERE id = :b;
INSERT INTO transfer VALUES (:b, :amount);
END;
"""


@dataclasses.dataclass
class Trial:
    """Of one row of features.def. {0} is a schema, of which each program fills one. {1} may distribute a table."""
    prepare: str  # works under the old format
    use: str  # answers true under both formats, with either program
    change: str  # after it, `use` needs the new format
    refusal: str | None  # the SQLSTATE of `change` until then; None: it is not refused, and waits for the format
    old_misreads: bool = False  # the old program takes `change`, and stores it wrongly
    old_refusal: str = "0A000"  # what the old program may answer instead of `refusal`
    least_format: int = 4  # that `prepare` needs


TRIALS = {
    "BOUND_WRITES": Trial(
        """SET LOCAL search_path = {0}; CREATE TYPE mood AS ENUM ('low'); CREATE SEQUENCE s;
           CREATE FUNCTION twice(int) RETURNS int RETURN 2 * $1;
           CREATE TABLE t (id int PRIMARY KEY, m mood, n bigint); CREATE TABLE fired (i int);
           CREATE RULE r AS ON INSERT TO fired WHERE i > 0 DO INSTEAD DELETE FROM t WHERE id <> twice(new.i);
           CREATE FUNCTION put(i int) RETURNS bigint BEGIN ATOMIC
               INSERT INTO t VALUES (twice(i), 'low', 1), (0, NULL, 1)
                   ON CONFLICT (id) DO UPDATE SET n = nextval('{0}.s');
               INSERT INTO fired VALUES (i); SELECT count(*) FROM t;
           END""",
        "SELECT {0}.put(3) = 1",
        "ALTER TABLE {0}.t RENAME id TO key; ALTER TABLE {0}.t RENAME TO u; ALTER SEQUENCE {0}.s RENAME TO z", "0A000"),
    "ROLE_CREATOR_LIMITS": None,  # it needs another postgres_version, and stores only a setting of a role
    "CLOCK_RECORDS": None,  # it needs a wrong clock
    "DROPPED_TABLE_GRANTS": None,  # only a slot reads them
    "SOCKET_OWNERS": None,  # it stores nothing
    "MOVING_SESSIONS": None,  # SQL does not show it: see the session that an old node relays
    "LOCALITY": None,  # it stores nothing, and the old program lacks the functions
    "CHAIN_TAGS": Trial(
        """CREATE TABLE {0}.long (id int, body text) {1}; ALTER TABLE {0}.long ALTER body SET STORAGE EXTERNAL;
           INSERT INTO {0}.long SELECT i, repeat(i::text, 40000) FROM generate_series(1, 4) i""",
        "SELECT count(*) = 4 FROM {0}.long WHERE body = repeat(id::text, length(body))",
        "UPDATE {0}.long SET body = body || id WHERE id > 2", None),
    "SHARED_VALUES": Trial(
        """CREATE TABLE {0}.letter (id int, state int, body text) {1}; CREATE INDEX ON {0}.letter (state);
           INSERT INTO {0}.letter SELECT i, 0, repeat(i::text, 40000) FROM generate_series(1, 4) i""",
        "SELECT count(*) = 4 FROM {0}.letter WHERE body = repeat(id::text, 40000)",
        "UPDATE {0}.letter SET state = state + 1", None),
    "FROZEN_DELETES": Trial(
        "CREATE TABLE {0}.cold AS SELECT i AS id, repeat('x', 1000) AS body FROM generate_series(1, 6000) i",
        "SELECT count(*) = 3000 FROM {0}.cold WHERE id % 2 = 1",
        "DELETE FROM {0}.cold WHERE id % 20 = 0", None),
    "SHARED_KEYS": Trial(
        """CREATE TABLE {0}.states AS SELECT i % 3 AS state FROM generate_series(1, 3000) i;
           CREATE INDEX ON {0}.states (state); INSERT INTO {0}.states TABLE {0}.states""",
        "SET LOCAL enable_seqscan = off; SELECT count(*) = 2000 FROM {0}.states WHERE state = 1",
        "INSERT INTO {0}.states SELECT * FROM {0}.states WHERE state <> 1", None),
    "FREED_PAGES": Trial(
        """CREATE TABLE {0}.drained AS SELECT i AS id, repeat('x', 1000) AS body FROM generate_series(1, 3000) i;
           DELETE FROM {0}.drained WHERE id BETWEEN 2 AND 2999""",
        "SELECT count(*) = 2 FROM {0}.drained",
        "VACUUM {0}.drained", None),
    "UNLOGGED_TEMPORARIES": Trial(
        "CREATE TABLE {0}.staged AS SELECT 1 AS id",
        "SELECT count(*) > 0 FROM {0}.staged",
        """CREATE TEMP TABLE staging (id int PRIMARY KEY); INSERT INTO staging SELECT generate_series(2, 5000);
           INSERT INTO {0}.staged TABLE staging; DROP TABLE staging""", None),
    "MOVING_STATISTICS": None,  # it stores nothing: see try_drain
    "DIRECT_ROUTE": Trial("SELECT", "SELECT true", "SET cluster_route = direct", "55000", old_refusal="22023"),
    "PLACED_DATABASES": None,  # databases_spread_after_the_upgrade
    "REUSED_RELAYS": None,  # SQL does not show it, and it stores nothing
    "NOTIFICATION_PARTS": None,  # SQL does not show it, and it stores nothing
    "SAVED_MOVES": Trial(
        "CREATE TABLE {0}.moved (id int, n int) {1}; CREATE INDEX ON {0}.moved (n)",
        """SET LOCAL postgres_version = 17;
           SELECT n_tup_newpage_upd <= n_tup_upd FROM pg_stat_all_tables WHERE relid = '{0}.moved'::regclass""",
        "INSERT INTO {0}.moved SELECT generate_series(1, 20), 0; UPDATE {0}.moved SET n = 1", None),
    "PARTIAL_READS": None,  # SQL does not show it, and it stores nothing
    "SEALED_SECRETS": None,  # SQL does not show it: see try_backup
    "EVENT_GENERATIONS": Trial(
        """CREATE TABLE {0}.parent (id int PRIMARY KEY) {1};
           CREATE TABLE {0}.child (id int REFERENCES {0}.parent ON DELETE CASCADE) {1}""",
        """INSERT INTO {0}.parent SELECT generate_series(1, 20); INSERT INTO {0}.child TABLE {0}.parent;
           DELETE FROM {0}.parent; SELECT count(*) = 0 FROM {0}.child""",
        """CREATE FUNCTION {0}.sees_none() RETURNS trigger LANGUAGE plpgsql
               AS 'BEGIN ASSERT NOT EXISTS (TABLE {0}.child); RETURN NULL; END';
           CREATE TRIGGER sees_none AFTER DELETE ON {0}.child FOR EACH ROW EXECUTE FUNCTION {0}.sees_none()""", None),
    "RETYPING_IN_PLACE": Trial(
        """CREATE TABLE {0}.narrow (id int, n int) {1}; CREATE INDEX ON {0}.narrow (n);
           INSERT INTO {0}.narrow SELECT i, -i FROM generate_series(1, 20) i""",
        "SET LOCAL enable_seqscan = off; SELECT sum(n) = -210 FROM {0}.narrow WHERE n < 0",
        "ALTER TABLE {0}.narrow ALTER n TYPE bigint; INSERT INTO {0}.narrow VALUES (0, 1e10)", None),
    "UNLIMITED_NUMERICS": Trial(
        """CREATE TABLE {0}.amount (id int, n numeric(14, 2)) {1};
           INSERT INTO {0}.amount SELECT i, i * 1e9 + 0.25 FROM generate_series(1, 20) i""",
        "SELECT sum(n) = 210000000005 FROM {0}.amount WHERE id > 0",
        "ALTER TABLE {0}.amount ALTER n TYPE numeric; INSERT INTO {0}.amount VALUES (0, 1e50)", None),
    "BUILTIN_RIGHTS": Trial(
        "CREATE ROLE {0}_caller", "SET LOCAL ROLE {0}_caller; SELECT cbrt(8) = 2",
        "REVOKE EXECUTE ON FUNCTION cbrt FROM PUBLIC; GRANT EXECUTE ON FUNCTION cbrt TO {0}_caller", "55000"),
    "NAMED_OPERATORS": Trial(
        """SET LOCAL search_path = {0}; CREATE VIEW joined AS SELECT 1 AS n;
           CREATE TABLE pair (a int, b int) PARTITION BY LIST (a); CREATE TABLE swapped (b int, a int);
           CREATE FUNCTION skip() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
           CREATE TRIGGER skip BEFORE INSERT ON pair FOR EACH ROW WHEN (new.a = 1) EXECUTE FUNCTION skip();
           ALTER TABLE pair ATTACH PARTITION swapped DEFAULT""",
        "INSERT INTO {0}.pair VALUES (1, 2); SELECT n = 1 AND NOT EXISTS (TABLE {0}.pair) FROM {0}.joined",
        """SET LOCAL search_path = {0}; CREATE FUNCTION near(int, numeric) RETURNS bool RETURN $1 < $2;
           CREATE OPERATOR = (leftarg = int, rightarg = numeric, function = near);
           CREATE OR REPLACE VIEW joined AS SELECT a.n FROM (SELECT 1 AS n) a JOIN (SELECT 1.5 AS n) b USING (n)""",
        "55000", old_misreads=True),
    "NESTED_JSON_CASTS": Trial(
        """CREATE TYPE {0}.grade AS ENUM ('a'); CREATE TABLE {0}.graded (id int, marks {0}.grade[]) {1};
           INSERT INTO {0}.graded SELECT generate_series(1, 20), ARRAY['a'::{0}.grade];
           CREATE FUNCTION {0}.as_json({0}.grade) RETURNS json IMMUTABLE RETURN to_json($1::text)""",
        """SELECT count(*) = 20 FROM {0}.graded WHERE to_jsonb(marks) = '["a"]'""",
        "CREATE CAST ({0}.grade AS json) WITH FUNCTION {0}.as_json", None),
    "MORE_EXTENSIONS": Trial(
        "CREATE TABLE {0}.warm AS SELECT 1 AS id", "SELECT count(*) = 1 FROM {0}.warm",
        "CREATE EXTENSION IF NOT EXISTS pg_prewarm; SELECT pg_prewarm('{0}.warm')", "55000"),
    "FOREIGN_DATA": Trial(
        "CREATE VIEW {0}.wrappers AS SELECT * FROM pg_foreign_data_wrapper", "SELECT count(*) >= 0 FROM {0}.wrappers",
        "CREATE FOREIGN DATA WRAPPER {0}_wrapper", "55000"),
    "ZONES": Trial(
        "CREATE VIEW {0}.nodes AS SELECT * FROM rustdb_nodes", "SELECT count(*) >= 3 FROM {0}.nodes",
        "SELECT zone FROM rustdb_zones", "42P01"),
    "VIRTUAL_COLUMNS": Trial(
        "CREATE TABLE {0}.derived (id int) {1}; INSERT INTO {0}.derived SELECT generate_series(1, 20)",
        "SELECT count(*) = 20 FROM {0}.derived d WHERE d IS NOT NULL",
        "ALTER TABLE {0}.derived ADD twice int GENERATED ALWAYS AS (2 * id)", "55000"),
    "NAMED_NOT_NULL": Trial(
        "CREATE TABLE {0}.required (id int NOT NULL, n int CONSTRAINT needs_n NOT NULL) {1}",
        "SELECT count(*) = 0 FROM pg_constraint WHERE conrelid = '{0}.required'::regclass",
        "ALTER TABLE {0}.required RENAME CONSTRAINT required_id_not_null TO needs_id", "55000", old_refusal="42704"),
    "POSTGRES_18": Trial(
        "CREATE VIEW {0}.enforced AS SELECT true AS yes", "SELECT yes FROM {0}.enforced",
        """SET LOCAL postgres_version = 18;
           CREATE OR REPLACE VIEW {0}.enforced AS SELECT bool_and(conenforced) AS yes FROM pg_constraint""",
        "55000", old_refusal="22023"),
    "DROPPED_TABLE_GRANTS": None,  # no statement is refused: until it is active, a DROP records no grants
    "WAL2JSON": Trial(
        "CREATE VIEW {0}.slots AS SELECT plugin FROM pg_replication_slots",
        "SELECT count(*) = 0 FROM {0}.slots WHERE plugin = 'wal2json'",
        "SELECT pg_drop_replication_slot(slot_name) FROM pg_create_logical_replication_slot('as_json', 'wal2json')",
        "55000"),
    "WHEN_SYSTEM_COLUMNS": Trial(
        "CREATE TABLE {0}.versioned (id int); INSERT INTO {0}.versioned VALUES (1)",
        "UPDATE {0}.versioned SET id = id; SELECT count(*) = 1 FROM {0}.versioned",
        """CREATE TRIGGER same BEFORE UPDATE ON {0}.versioned FOR EACH ROW WHEN (old.tableoid <> 0)
           EXECUTE FUNCTION suppress_redundant_updates_trigger()""", "55000"),
    "DDL_OF_18": Trial(
        "CREATE TABLE {0}.advisory (id int) {1}; INSERT INTO {0}.advisory VALUES (-1)",
        "UPDATE {0}.advisory SET id = id; SELECT count(*) = 1 FROM {0}.advisory",
        "ALTER TABLE {0}.advisory ADD CHECK (id > 0) NOT ENFORCED", "55000"),
    "TABLESPACES": Trial(
        "CREATE TABLE {0}.spaced (id int) {1} TABLESPACE pg_default",
        "SELECT count(*) = 0 FROM {0}.spaced", "CREATE TABLESPACE space_{0} LOCATION '/nowhere'", "55000"),
    "VIEW_ROW_COLUMNS": Trial(
        "CREATE VIEW {0}.single AS SELECT 1 AS one; CREATE TABLE {0}.singles (id int) {1}",
        "SELECT count(*) = 0 FROM {0}.singles", "ALTER TABLE {0}.singles ADD r {0}.single", "55000"),
    "CSTRING_CASTS": Trial(
        "CREATE VIEW {0}.parsed AS SELECT int4in('1') AS one", "SELECT one = 1 FROM {0}.parsed",
        "CREATE VIEW {0}.converted AS SELECT int4in(current_schema::cstring)", "55000", old_refusal="42846"),
    "REWRITE_TRIGGERS": Trial(
        "CREATE FUNCTION {0}.rewritten() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END'",
        "SELECT to_regproc('{0}.rewritten') IS NOT NULL",
        "CREATE EVENT TRIGGER rewrites_{0} ON table_rewrite EXECUTE FUNCTION {0}.rewritten()", "55000"),
    "SUPPORT_OBJECTS": Trial(
        "CREATE FUNCTION {0}.dependent() RETURNS bool RETURN true", "SELECT {0}.dependent()",
        "ALTER FUNCTION {0}.dependent() DEPENDS ON EXTENSION plpgsql", "55000"),
    "HEALTH": Trial(
        "CREATE VIEW {0}.replicas AS SELECT * FROM rustdb_replicas", "SELECT count(*) >= 3 FROM {0}.replicas",
        "SELECT health FROM rustdb_health", "42P01"),
    "BACKUP_STATUS": None,  # SQL does not show it
    "CLOCK_RECORDS": None,  # likewise
    "WATCHED_CTIDS": Trial(
        "CREATE TABLE {0}.watched (id int, v int); INSERT INTO {0}.watched VALUES (1, 0)",
        "SELECT count(ctid::text) = 1 FROM {0}.watched",
        "UPDATE {0}.watched SET v = v + 1 RETURNING ctid", None),
    "VACANCIES": None,  # SQL does not show it. Each pass of the manager would read its table.
    "DUE_JOBS": Trial(
        "CREATE EXTENSION IF NOT EXISTS pg_cron; SELECT cron.schedule('{0}', '1 seconds', 'SELECT 1')",
        """DO $$ BEGIN FOR i IN 1..900 LOOP
               EXIT WHEN EXISTS (SELECT FROM cron.job_run_details WHERE status = 'succeeded' AND start_time > now());
               PERFORM pg_sleep(0.1);
           END LOOP; END $$;
           SELECT max(start_time) > now() FROM cron.job_run_details WHERE status = 'succeeded'""",
        "SELECT cron.schedule('{0}', '2 seconds', 'SELECT 2')", None),
    "LONG_KEYS": Trial(
        """CREATE TABLE {0}.link (id int, url text) {1}; CREATE INDEX ON {0}.link (url);
           INSERT INTO {0}.link SELECT i, repeat('a', 4029) || i FROM generate_series(1, 9) i""",
        "SET LOCAL enable_seqscan = off; SELECT sum(id) = 24 FROM {0}.link WHERE url > repeat('a', 4029) || 6",
        "INSERT INTO {0}.link VALUES (0, repeat('a', 9000))", "54000"),
    "SHARD_LENGTHS": Trial(
        "CREATE TABLE {0}.sized (id int) {1}; INSERT INTO {0}.sized SELECT generate_series(1, 20)",
        "SELECT pg_relation_size('{0}.sized') >= pg_table_size('{0}.sized')",
        "INSERT INTO {0}.sized VALUES (0)", None),
    "DATABASE_LENGTHS": Trial(
        "CREATE TABLE {0}.part (id int) {1}; INSERT INTO {0}.part SELECT generate_series(1, 20)",
        "SELECT pg_database_size(current_database()) > pg_total_relation_size('{0}.part')",
        "INSERT INTO {0}.part VALUES (0)", None),
    "IRREGULAR_VECTORS": Trial(
        """CREATE EXTENSION IF NOT EXISTS vector; CREATE TABLE {0}.embedded (id int, v vector(2)) {1};
           CREATE INDEX ON {0}.embedded USING hnsw (v vector_cosine_ops);
           INSERT INTO {0}.embedded VALUES (1, '[1,1]'), (2, NULL)""",
        "SET LOCAL enable_seqscan = off; SELECT id = 2 FROM {0}.embedded ORDER BY 1 - (v <=> '[1,2]') DESC LIMIT 1",
        "CREATE INDEX ON {0}.embedded USING hnsw (v vector_cosine_ops); INSERT INTO {0}.embedded VALUES (3, '[0,0]')",
        None),
    "INDEX_PAYLOADS": Trial(
        """CREATE TABLE {0}.covered (id int, k int, n int) {1};
           INSERT INTO {0}.covered SELECT i, i, i FROM generate_series(1, 20) i""",
        "SET LOCAL enable_seqscan = off; SELECT sum(n) = 210 FROM {0}.covered WHERE k > 0",
        "CREATE INDEX ON {0}.covered (k) INCLUDE (n); UPDATE {0}.covered SET n = 21 - n", None),
    "AUTHORS": Trial(
        "CREATE FUNCTION {0}.who() RETURNS name LANGUAGE plpgsql AS 'BEGIN RETURN current_user; END'",
        """SELECT {0}.who() = coalesce((SELECT label FROM pg_seclabel WHERE objoid = '{0}.who'::regproc), user)""",
        """SET LOCAL compatibility_level = '0.4';
           CREATE ROLE author_{0}; ALTER FUNCTION {0}.who OWNER TO author_{0}; REASSIGN OWNED BY author_{0} TO postgres;
           SELECT 1 / ({0}.who() = 'author_{0}')::int""", None),
    "STORED_DEFAULTS": Trial(  # the old program lacks the settings
        "SELECT", """SELECT coalesce(current_setting('compatibility_level', true) < '0.5'
                                     AND current_setting('code_privileges', true) = 'author', true)""", "SELECT", None),
    "CODE_PRIVILEGES": Trial(  # a trigger in another group knows that its caller is exempt
        """CREATE ROLE app_{0}; GRANT ALL ON SCHEMA {0} TO app_{0}; SET LOCAL ROLE app_{0};
           CREATE TABLE {0}.guarded (id int) {1}; CREATE TABLE {0}.counts (id int, n int) {1};
           INSERT INTO {0}.guarded VALUES (1);
           ALTER TABLE {0}.guarded ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
           CREATE FUNCTION {0}.note() RETURNS trigger LANGUAGE plpgsql
               AS 'BEGIN new.n := count(*) FROM {0}.guarded; RETURN new; END';
           CREATE TRIGGER g BEFORE INSERT ON {0}.counts FOR EACH ROW EXECUTE FUNCTION {0}.note();
           CREATE FUNCTION {0}.least_seen() RETURNS int LANGUAGE sql AS
               'WITH i AS (INSERT INTO {0}.counts SELECT generate_series(1, 8) RETURNING n) SELECT min(n) FROM i'""",
        "SELECT {0}.least_seen() <= 1", "SELECT 1 / {0}.least_seen()", None),
    "SHARED_CONFIG": None,  # see settings_are_shared_after_the_upgrade
    "DEFINED_FORMAT": None,  # see definitions_wait_for_the_format_of_all_groups
    "GROUP_MEMORY_LIMITS": None,  # see an_old_coordinator_keeps_a_superuser_exempt
    "EXACT_DEPENDENCIES": Trial(
        """CREATE TABLE {0}.crew (spare int, id int); INSERT INTO {0}.crew VALUES (1, 2);
           CREATE TYPE {0}.leg AS (wind int, miles int);
           CREATE FUNCTION {0}.aboard() RETURNS SETOF {0}.crew LANGUAGE sql AS 'TABLE {0}.crew';
           CREATE VIEW {0}.roster AS SELECT id, miles, (SELECT to_json(c) FROM {0}.crew c)
               FROM ROWS FROM ({0}.aboard(), unnest(ARRAY[(3, 4)::{0}.leg]));
           CREATE VIEW {0}.many AS SELECT miles
               FROM ROWS FROM ({0}.aboard(), """ + "abs(1), " * 30 + """unnest(ARRAY[(3, 4)::{0}.leg]));
           CREATE POLICY p ON {0}.crew USING (id IN (SELECT id FROM {0}.aboard()));
           CREATE RULE r AS ON DELETE TO {0}.crew WHERE old.id IN (SELECT id FROM {0}.aboard())
               DO SELECT id FROM {0}.aboard();
           CREATE FUNCTION {0}.first_id() RETURNS int RETURN (SELECT id FROM {0}.aboard());
           ALTER TABLE {0}.crew ADD later int""",
        "SELECT (id, r.miles, m.miles, {0}.first_id()) = (2, 4, 4, 2) FROM {0}.roster r, {0}.many m",
        "ALTER TABLE {0}.crew DROP spare; ALTER TYPE {0}.leg DROP ATTRIBUTE wind", "2BP01", least_format=5),
    "INDEXED_RECORDS": Trial(
        """CREATE TYPE {0}.extent AS (width int); CREATE TABLE {0}.crate (id int, e {0}.extent) {1};
           INSERT INTO {0}.crate VALUES (1, ROW(2))""",
        "SET LOCAL enable_seqscan = off; SELECT id = 1 FROM {0}.crate WHERE (e).width = 2",
        "CREATE INDEX ON {0}.crate (((e).width))", "55000"),
    "SETS_OF_RECORDS": Trial(
        "CREATE VIEW {0}.json_keys AS SELECT (json_each(json_build_object('a', 1))).key",
        "SELECT key = 'a' FROM {0}.json_keys",
        "CREATE OR REPLACE VIEW {0}.json_keys AS SELECT (json_each(json_build_object('a', 1))).key GROUP BY 1",
        "55000"),
    "SELECT_LIST_RECORDS": Trial(
        """CREATE TABLE {0}.report (id int, body jsonb) {1};
           INSERT INTO {0}.report SELECT i, jsonb_build_object('a', i) FROM generate_series(1, 20) i""",
        "SELECT count(key) = 20 FROM (SELECT (jsonb_each(body)).* FROM {0}.report) fields",
        "SELECT (jsonb_each('7')).* FROM {0}.report WHERE id < 0", None),
    "RECORD_FIELDS": Trial(
        "CREATE VIEW {0}.identified AS SELECT (pg_identify_object(1247, 23, 0)).name",
        "SELECT name = 'int4' FROM {0}.identified",
        """CREATE OR REPLACE VIEW {0}.identified AS SELECT (pg_identify_object(1247, 23, 0)).name
           WHERE (pg_identify_object(1247, 23, 0)).type = 'type'""", "55000", old_refusal="0A000"),
    "SHARED_DEPENDENCIES": Trial(  # the role cannot be dropped, and has its row once the format is active
        """CREATE ROLE reader_{0}; CREATE TABLE {0}.brochure (id int) {1}; GRANT SELECT ON {0}.brochure TO reader_{0};
           CREATE ROLE gone_{0}; GRANT SELECT ON {0}.brochure TO gone_{0};
           DROP OWNED BY gone_{0}; DROP ROLE gone_{0}""",
        """DO $$ BEGIN DROP ROLE reader_{0}; RAISE 'dropped'; EXCEPTION WHEN dependent_objects_still_exist THEN END $$;
           SELECT count(*) = (rustdb_format_version() >= 7)::int
           FROM pg_shdepend WHERE objid = '{0}.brochure'::regclass""",
        "GRANT INSERT ON {0}.brochure TO reader_{0}", None),
    "SYSTEM_ROW_TYPES": Trial(
        """CREATE FUNCTION {0}.first_schema() RETURNS name LANGUAGE plpgsql AS
           'DECLARE n pg_namespace; BEGIN SELECT * INTO n FROM pg_namespace ORDER BY oid; RETURN n.nspname; END'""",
        "SELECT {0}.first_schema() = 'pg_catalog'",
        "CREATE FUNCTION {0}.all_schemas() RETURNS SETOF pg_namespace LANGUAGE sql AS 'TABLE pg_namespace'", "55000"),
    "COMPACT_PAGES": Trial(
        """CREATE TABLE {0}.optional (id int, note text, done date) {1};
           INSERT INTO {0}.optional SELECT i, nullif(i % 3, 0) || 'n' FROM generate_series(1, 3000) i""",
        "SELECT count(note) = 2000 FROM {0}.optional WHERE done IS NULL",
        "INSERT INTO {0}.optional SELECT id, note, current_date FROM {0}.optional", None),
    "GLIBC_ORDER": Trial(
        """CREATE COLLATION {0}.english (locale = 'en_US.UTF-8');
           CREATE TABLE {0}.town (id int, name text COLLATE {0}.english) {1}; CREATE INDEX ON {0}.town (name);
           INSERT INTO {0}.town SELECT generate_series(1, 20), 'La Paz'""",
        "SET LOCAL enable_seqscan = off; SELECT count(*) = 20 FROM {0}.town WHERE name < 'Lagos'",
        "CREATE DATABASE {0}_english LOCALE 'en_US.UTF-8'", None),
    "GLIBC_CLASSES": Trial(
        r"""CREATE TABLE {0}.unit (id int, name text COLLATE "C.utf8" CHECK (name ~ '^\w+$')) {1};
            CREATE INDEX ON {0}.unit (substring(name, '\w+'))""",
        r"""INSERT INTO {0}.unit SELECT generate_series(1, 20), 'm²'; SET LOCAL enable_seqscan = off;
            SELECT count(*) = (SELECT count(*) FROM {0}.unit) AND (current_setting('compatibility_level', true) < '0.6')
                IS NOT FALSE FROM {0}.unit WHERE substring(name, '\w+') = 'm²'""",
        "CREATE DATABASE {0}_classes COLLATION_VERSION 'classes and order of glibc 2.36'", None),
    "SINGLE_BYTE_DATABASES": Trial(
        "CREATE TABLE {0}.word (name text); INSERT INTO {0}.word VALUES ('é')",
        "SELECT octet_length(name) = 2 FROM {0}.word",
        "CREATE DATABASE {0}_latin ENCODING 'LATIN1' LOCALE 'C' TEMPLATE template0", "55000"),
    "CONTENT_STATISTICS": Trial(
        """CREATE TABLE {0}.tagged (id int, tags int[], span int4range) {1};
           CREATE INDEX by_rest ON {0}.tagged ((id % 4));
           INSERT INTO {0}.tagged SELECT i, ARRAY[i % 2], int4range(i, i + 5) FROM generate_series(1, 40) i""",
        """ANALYZE {0}.tagged;
           SELECT count(*) = 10 FROM {0}.tagged WHERE id % 4 = 1 AND tags @> ARRAY[1] AND span && '[0,)' """,
        """ANALYZE {0}.tagged; DO $$ BEGIN ASSERT (SELECT count(*) = 2 FROM pg_stats WHERE schemaname = '{0}'
               AND (tablename = 'by_rest' OR tablename = 'tagged' AND most_common_elems IS NOT NULL)); END $$""", None),
    "CORRECTED_KEYS": Trial(
        """CREATE TABLE {0}.dose (id int, t text) {1}; CREATE INDEX ON {0}.dose (substring(t, '(m|mg).*'))""",
        """INSERT INTO {0}.dose SELECT generate_series(1, 20), '5 mg'; SET LOCAL enable_seqscan = off;
           SELECT count(*) = (SELECT count(*) FROM {0}.dose WHERE substring(t || '', '(m|mg).*') = 'mg')
           FROM {0}.dose WHERE substring(t, '(m|mg).*') = 'mg'""",
        """DO $$ DECLARE line text; BEGIN SET LOCAL enable_seqscan = off; FOR i IN 1..900 LOOP
               FOR line IN EXECUTE 'EXPLAIN SELECT FROM {0}.dose WHERE substring(t, ''(m|mg).*'') = ''mg'' ' LOOP
                   IF line LIKE '%dose_substring_idx%' THEN RETURN; END IF;
               END LOOP;
               COMMIT; SET LOCAL enable_seqscan = off; PERFORM pg_sleep(0.1);
           END LOOP; RAISE 'the index is not rebuilt'; END $$""", None),
    "NESTED_COLLATIONS": Trial(
        """CREATE TYPE {0}.label AS (name text COLLATE "en-x-icu"); CREATE TABLE {0}.tag (id int, l {0}.label) {1};
           CREATE INDEX ON {0}.tag (l)""",
        """INSERT INTO {0}.tag SELECT i, ROW(chr(65 + i % 2 * 32 + i))::{0}.label FROM generate_series(1, 20) i;
           SET LOCAL enable_seqscan = off;
           SELECT count(*) = (SELECT count(*) FILTER (WHERE l > ROW('h')::{0}.label) FROM {0}.tag)
           FROM {0}.tag WHERE l > ROW('h')::{0}.label""",
        """DO $$ DECLARE line text; BEGIN SET LOCAL enable_seqscan = off; FOR i IN 1..900 LOOP
               FOR line IN EXECUTE 'EXPLAIN SELECT FROM {0}.tag WHERE l > ROW(''h'')::{0}.label' LOOP
                   IF line LIKE '%tag_l_idx%' THEN ASSERT ROW('a')::{0}.label < ROW('B')::{0}.label; RETURN; END IF;
               END LOOP;
               COMMIT; SET LOCAL enable_seqscan = off; PERFORM pg_sleep(0.1);
           END LOOP; RAISE 'the index is not rebuilt'; END $$""", None),
}
DISTRIBUTED = "WITH (distributed_by = 'id', shards = 8)"


def newer_trials() -> list[Trial]:
    """A feature without a trial fails the test. The trials begin with format 5, and need format 4."""
    table = (ROOT / "src/catalog/upgrade/features.def").read_text(encoding="utf-8")
    features = re.findall(r"(?m)^FEATURE\((\w+), (\d+),", table)
    trials = [TRIALS[name] for name, since in features if int(since) > OLD_FORMAT > 3]
    return [trial for trial in trials if trial and trial.least_format <= OLD_FORMAT]


def prepare_features(leader: Node, schema: str, placement: str = "") -> None:
    leader.rows(f"CREATE SCHEMA {schema}")
    for trial in newer_trials():
        leader.rows(trial.prepare.format(schema, placement))


def try_features(leader: Node, are_active: bool) -> None:
    for trial in newer_trials():
        for schema in "by_old", "by_new":
            if are_active:
                leader.rows(trial.change.format(schema))
            elif trial.refusal and not (trial.old_misreads and leader.program == OLD):
                refusals = (trial.refusal, trial.old_refusal) if leader.program == OLD else (trial.refusal,)
                assert failure(leader, trial.change.format(schema)) in refusals, trial
            assert value(leader, trial.use.format(schema)) == "t", trial


def try_backup(leader: Node, program: str, key_file: str) -> None:
    """The oldest program that reads the active format restores the secrets. They are sealed from format 5 on."""
    with tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder:
        backup, restored = pathlib.Path(folder, "backup"), pathlib.Path(folder, "restored")
        subprocess.run([NEW, "backup", "-q", "--host", leader.host, "--port", str(leader.port), "-U", "postgres",
                        "--max-rate", "1024", "--to", backup], check=True)
        subprocess.run([program, "restore", "-q", "--backup", backup, "--data", restored, "--key-file", key_file],
                       check=True)
        secret = pathlib.Path(leader.data, "rustdb.secret").read_bytes()
        assert (restored / "rustdb.secret").read_bytes() == secret
        is_sealed = (backup / "rustdb.secret").read_bytes() != secret
        assert is_sealed == ((OLD_FORMAT if program == OLD else NEW_FORMAT) >= 5)


def value(node, sql, **more):
    return wait_until(lambda: node.check_alive() or node.rows(sql, **more), sql)[0][0]


def builtins(node, **more):
    return [node.rows(query, **more) for query in BUILTINS]


def stored_formats(node):
    def read():  # fails if the node deletes a replica meanwhile
        return {int(file.read_text(encoding="ascii")) for file in pathlib.Path(node.data).rglob("rustdb.version")}
    return wait_until(read, f"the formats of {node}")


class Pgbench:
    """Runs pgbench again and again, since a change of the leader ends it, and counts the acknowledged transactions."""

    def __init__(self, cluster, *options):
        self.cluster, self.options = cluster, options
        self.acknowledged, self.last_output, self.ended = 0, "", threading.Event()
        self.thread = threading.Thread(target=self.work, daemon=True)

    def run(self, *options):
        nodes = self.cluster.running()
        where = f"host={','.join(n.host for n in nodes)} port={','.join(str(n.port) for n in nodes)} user=postgres"
        return subprocess.run(["pgbench", *options, where], capture_output=True, text=True, timeout=300, check=False)

    def work(self):
        while not self.ended.wait(0.05):
            # A count, since a time would include the logins, which can use it up on a busy machine.
            done = self.run("-n", "-c", "2", "-t", "10", "-R", "40", *self.options)
            self.last_output = done.stdout + done.stderr
            self.acknowledged += sum(map(int, re.findall(r"actually processed: (\d+)", done.stdout)))

    def goes_on(self):
        goal = self.acknowledged + 5
        wait_until(lambda: self.acknowledged >= goal, "transactions of pgbench")

    def __enter__(self):
        self.thread.start()
        self.goes_on()
        return self

    def __exit__(self, kind, *_):
        self.ended.set()
        self.thread.join()
        print(f"# pgbench: {self.acknowledged} transactions acknowledged")
        if kind:
            print(f"# its last output: {self.last_output!r}")


def restart(node, program, load):
    assert node.stop() == 0
    node.program = program
    node.start()
    load.goes_on()


def make_leader(cluster, node):
    def leads():
        if node.role() != "leader":
            node.rows(f"SELECT rustdb_switchover({node.node_id()})")
            cluster.settle()
        return node.role() == "leader"
    wait_until(leads, f"the lead of {node}")


def failure(node, sql):
    try:
        node.rows(sql, cluster_route="local")
    except PgError as error:
        return error.sqlstate
    return None


def unreadable_views(node):
    return {view for view, in node.rows(VIEWS) if failure(node, f"TABLE {view}")}


def keeps_old_format(cluster):
    for node in cluster.running():
        assert value(node, "SELECT rustdb_format_version()", cluster_route="local") == str(OLD_FORMAT)
        assert stored_formats(node) == {OLD_FORMAT}
    assert builtins(cluster.leader()) == OLD_BUILTINS


def has_new_format(cluster):
    cluster.settle()
    assert value(cluster.leader(), "SELECT rustdb_format_version()") == str(NEW_FORMAT)
    for node in cluster.running():
        wait_until(lambda: stored_formats(node) == {NEW_FORMAT}, f"the format of all groups of {node}")
        wait_until(lambda: value(node, "SELECT rustdb_format_version()", cluster_route="local") == str(NEW_FORMAT),
                   f"the active format at {node}")
        assert builtins(node, cluster_route="local") == NEW_BUILTINS
        assert not [line for line in node.log().splitlines() if "upgrad" in line and "stay as they were" in line]


def refuses_old_program(node):
    assert node.stop() == 0
    done = subprocess.run([OLD, "check", node.data], capture_output=True, text=True, check=False)
    assert done.returncode != 0 and f"has format version {NEW_FORMAT}" in done.stderr, done
    node.program = OLD
    node.launch()
    refusal = f"has format version {NEW_FORMAT}" if OLD_FORMAT > 3 else "disagree on the version of the catalog format"
    wait_until(lambda: refusal in node.log(), "the refusal of the old program")
    node.kill()
    node.program = NEW
    node.start()


def try_drain(cluster, leader):
    """Under format 5 or below, a drained leader keeps its clients and its statistics."""
    number = leader.node_id()
    leader.rows(f"CREATE TABLE counted (); INSERT INTO counted DEFAULT VALUES; SELECT rustdb_drain_node({number})")
    cluster.settle()
    inserted = "SELECT pg_stat_get_tuples_inserted('counted'::regclass)"
    assert (value(leader, inserted, cluster_route="local"), value(leader, inserted)) == ("1", "0")
    assert "sending the statistics" not in leader.log()
    leader.rows(f"SELECT rustdb_drain_node({number}, false)")
    make_leader(cluster, leader)


def try_memberships(cluster, follower):
    """An old leader does not know that the follower caches memberships and ACLs."""
    make_leader(cluster, cluster.nodes[0])
    cluster.leader().rows("CREATE ROLE staff; CREATE ROLE guest; CREATE TABLE rota (); GRANT ALL ON rota TO staff")
    for change, refusal in (("SELECT", "42501"), ("GRANT staff TO guest", None), ("REVOKE staff FROM guest", "42501"),
                            ("GRANT SELECT ON rota TO guest", None), ("REVOKE ALL ON rota FROM guest", "42501")):
        cluster.leader().rows(change)
        wait_until(lambda wanted=refusal: failure(follower, "SET ROLE guest; TABLE rota") == wanted, change)


def an_encrypted_cluster_is_upgraded():
    with tempfile.NamedTemporaryFile("w") as key:
        print(os.urandom(32).hex(), file=key, flush=True)
        with Cluster(OLD, *OPTIONS, "--key-file", key.name) as cluster:
            first, second, third = cluster.nodes
            load = Pgbench(cluster)
            assert load.run("-i", "-I", "dtGp").returncode == 0
            unreadable = unreadable_views(cluster.leader())
            prepare_features(cluster.leader(), "by_old")
            with Ledger(cluster, clients=1), load:
                restart(second, NEW, load)
                try_memberships(cluster, second)
                make_leader(cluster, second)
                load.goes_on()
                keeps_old_format(cluster)
                assert unreadable_views(second) <= unreadable
                for _, name, arguments in NEW_FUNCTIONS:
                    assert arguments != "0" or failure(second, f"SELECT {name}()") == "55000", name
                prepare_features(second, "by_new")
                try_features(second, are_active=False)
                try_backup(second, OLD, key.name)
                if OLD_FORMAT < 6:
                    try_drain(cluster, second)
                with contextlib.closing(first.connect()) as relayed:  # an old relay would pass its state to the client
                    restart(second, OLD, load)  # the way back is open
                    assert OLD_FORMAT >= 5 or relayed.buffer.read(1) == b"E"
                try_features(cluster.leader(), are_active=False)
                restart(second, NEW, load)
                wait_until(lambda: value(first, restart_steps()[2]) == "t", "the manual's check before a restart")
                restart(first, NEW, load)
                assert third.stop() == 0
                load.goes_on()
                cluster.settle()
                keeps_old_format(cluster)  # a node that is down may return with either program
                with contextlib.ExitStack() as stack:
                    sessions = [stack.enter_context(contextlib.closing(node.local())) for node in (first, second)]
                    for session in sessions:
                        for view in NEW_VIEWS:
                            assert session.query(f"SELECT to_regclass('{view}')")[0].rows[0][0] is None
                    restart(third, NEW, load)
                    has_new_format(cluster)
                    try_features(cluster.leader(), are_active=True)
                    for session in sessions:  # they go on, and see the new objects
                        for view in NEW_VIEWS:
                            session.query(f"TABLE {view} LIMIT 0")
                        (newest,), = session.query("SELECT max(format) FROM rustdb_upgrades")[0].rows
                        assert int(newest) == NEW_FORMAT
                load.goes_on()
            try_backup(cluster.leader(), NEW, key.name)
            sums = [value(first, f"SELECT sum({column}) FROM pgbench_{table}") for table, column in (
                ("accounts", "abalance"), ("tellers", "tbalance"), ("branches", "bbalance"), ("history", "delta"))]
            assert len(set(sums)) == 1, sums
            assert int(value(first, "SELECT count(*) FROM pgbench_history")) >= load.acknowledged
            for node in cluster.nodes:
                assert pathlib.Path(node.data, "rustdb.node").read_bytes().startswith(b"RDBNODE2")


def a_cluster_with_distributed_tables_is_upgraded_and_grows():
    with Cluster(OLD, *OPTIONS) as cluster, tempfile.NamedTemporaryFile("w") as script:
        print(TRANSFER, file=script, flush=True)
        first, second, third = cluster.nodes
        first.rows(SHARDED)
        prepare_features(first, "by_old", DISTRIBUTED)
        cluster.settle()
        first.rows("INSERT INTO account SELECT i, 0 FROM generate_series(1, 200) i; INSERT INTO fee VALUES (1)")
        with Ledger(cluster, clients=1), Pgbench(cluster, "-f", script.name) as load:
            restart(second, NEW, load)
            cluster.program = NEW
            fourth = cluster.add_node()  # it founds a group, of which old nodes get replicas
            assert "founded the group" in fourth.log()
            keeps_old_format(cluster)
            restart(fourth, OLD, load)
            restart(fourth, NEW, load)
            make_leader(cluster, second)
            value(second, "CREATE INDEX IF NOT EXISTS mixed ON transfer (amount); SELECT 1")
            prepare_features(second, "by_new", DISTRIBUTED)
            try_features(second, are_active=False)
            restart(first, NEW, load)
            keeps_old_format(cluster)
            restart(third, NEW, load)
            cluster.settle()  # also waits for a group whose lead is just returning to that node
            upgraded = set(re.findall(rf"(group \d+: )?upgrade: step to format {NEW_FORMAT}",
                                      "".join(node.log() for node in cluster.nodes)))
            groups = value(first, "SELECT count(DISTINCT group_id) FROM rustdb_replicas")
            assert len(upgraded) == int(groups) == 4, upgraded
            has_new_format(cluster)
            try_features(cluster.leader(), are_active=True)
            for number, view in enumerate(NEW_VIEWS):  # a definition runs in all groups
                first.rows(f"CREATE VIEW v{number} AS TABLE {view}")
            refuses_old_program(cluster.followers()[0])
            load.goes_on()
        received = value(first, "SELECT sum(balance) FROM account WHERE id > 100")
        assert value(first, "SELECT sum(balance) FROM account") == "0"
        assert value(first, "SELECT sum(amount) FROM transfer") == received
        assert int(value(first, "SELECT count(*) FROM transfer")) >= load.acknowledged
        cluster.program = OLD
        late = cluster.invite()
        late.launch()
        assert late.process.wait(90) != 0 and "disagree on the version of the catalog format" in late.log()


def definitions_wait_for_the_format_of_all_groups():
    """A group that replayed them in the earlier format would keep no author, and then could not drop the role."""
    with Cluster(OLD, *OPTIONS, size=2) as cluster:
        first, second = cluster.nodes
        first.rows(f"""CREATE TABLE t (id int) {DISTRIBUTED}; CREATE ROLE dev;
            CREATE FUNCTION f() RETURNS int RETURN 1; ALTER FUNCTION f OWNER TO dev""")
        cluster.settle()
        for node in cluster.nodes:
            assert node.stop() == 0
            node.program = NEW
        first.launch()
        second.launch()
        wait_until(lambda: first.rows("SELECT rustdb_format_version()") == [(str(NEW_FORMAT),)], "the format of home")
        wait_until(lambda: first.rows("REASSIGN OWNED BY dev TO postgres; SELECT 1"), "all groups")
        cluster.settle()
        first.rows("DROP ROLE dev")


def databases_spread_after_the_upgrade():
    """The setting waits for the format. Then the databases of the old program move, with their frozen rows."""
    names = "before", "meanwhile"
    digest = "SELECT md5(string_agg(t::text, '' ORDER BY id)), (SELECT last_value FROM t_id_seq) FROM t WHERE id > 0"

    def create(name):
        cluster.leader().rows(f"CREATE DATABASE {name}")
        for sql in ("CREATE TABLE t (id serial PRIMARY KEY, v text)",
                    "INSERT INTO t (v) SELECT generate_series(1, 9999)", "VACUUM FREEZE t"):
            cluster.leader().rows(sql, database=name)
        return cluster.leader().rows(digest, database=name)
    with Cluster(OLD, *OPTIONS, size=1) as cluster:
        old, = cluster.nodes
        rows = [create("before")]
        cluster.program = NEW
        new = cluster.add_node("--set", "cluster_spread_databases=on")
        make_leader(cluster, new)
        rows.append(create("meanwhile"))
        assert new.rows("SELECT DISTINCT group_id FROM rustdb_replicas") == [("1",)]
        assert old.stop() == 0
        old.program = NEW
        old.options += ("--set", "cluster_spread_databases=on")
        old.start()
        groups = f"SELECT count(DISTINCT node) FROM rustdb_databases WHERE name IN {names}"
        wait_until(lambda: new.rows(groups) == [("2",)], "a database on each node")
        assert [old.rows(digest, database=name) for name in names] == rows


def settings_are_shared_after_the_upgrade():
    """Until then ALTER SYSTEM changes one node. The upgrade leaves each node its values and its host rules."""
    def alter(node, value, **more):
        notices = []
        for sql in f"ALTER SYSTEM SET lock_timeout = '{value}'", "SELECT pg_reload_conf()":
            node.rows(sql, on_notice=notices.append, **more)
        return notices

    def await_values(*values, name="lock_timeout"):
        query = f"SELECT setting FROM rustdb_node_settings WHERE name = '{name}' ORDER BY node"
        wait_until(lambda: new.rows(query) == [(value,) for value in values], f"the values {values}")
    with Cluster(OLD, *OPTIONS, size=1) as cluster:
        old, = cluster.nodes
        alter(old, "71s")
        cluster.program = NEW
        new = cluster.add_node()
        make_leader(cluster, new)
        assert alter(new, "72s")
        assert old.stop() == 0
        old.program = NEW
        rules = pathlib.Path(old.data, "rules")
        rules.write_text("host all all all trust\n")
        old.options += ("--set", "hba_file=rules", "--set", "cluster_drain_clients=on")
        old.start()
        await_values("on", "off", name="cluster_drain_clients")
        await_values("71s", "72s")
        assert not alter(new, "73s")
        await_values("73s", "73s")
        rules.write_text("host all postgres all trust\n")
        new.rows("SELECT pg_reload_conf()")
        wait_until(lambda: "changed on this node only" in old.log(), "the edit of the host rules")
        assert not new.rows("TABLE pg_hba_file_rules", cluster_route="local")


def an_old_coordinator_keeps_a_superuser_exempt():
    """It sends the database's role_memory_limit to the other groups, although that does not apply to the session."""
    with Cluster(OLD, *OPTIONS, size=1) as cluster:
        first, = cluster.nodes
        first.rows(f"""CREATE TABLE t (id int) {DISTRIBUTED}; INSERT INTO t SELECT generate_series(1, 20);
                       ALTER DATABASE postgres SET role_memory_limit = '2MB'""")
        cluster.program = NEW
        cluster.add_node()
        wait_until(lambda: first.rows("SELECT FROM rustdb_shards WHERE node = 2"), "a group at the new node")
        assert first.rows("SELECT max(length(md5(repeat('x', 5000000 + id)))) FROM t") == [("32",)]


def an_old_node_does_not_take_an_author_for_the_owner_of_an_index():
    """It would run the call as the author, and read-only."""
    with Cluster(OLD, *OPTIONS) as cluster:
        first, second, third = cluster.nodes
        first.rows("CREATE ROLE dev IN ROLE pg_developer")
        first.rows("""SET ROLE dev;
            CREATE FUNCTION noted(int) RETURNS bool LANGUAGE plpgsql
                AS $$BEGIN RAISE LOG 'noted by %', current_user; RETURN true; END$$;
            CREATE TABLE t (id int CHECK (noted(id))) WITH (distributed_by = 'id', shards = 8)""")
        cluster.settle()
        assert second.stop() == 0
        second.program = NEW
        second.start()
        make_leader(cluster, second)
        cluster.settle()
        second.rows("SET code_privileges = author; INSERT INTO t SELECT generate_series(1, 40)")
        new, old = (re.findall(r"noted by (\w+)", log) for log in (second.log(), first.log() + third.log()))
        print(f"# {len(old)} of the calls ran on old nodes")
        assert set(new) <= {"dev"} and set(old) <= {"postgres"} and len(new + old) >= 40, (new, old)


def describe(program):
    with Server(program) as server:
        def rows(sql):
            return [tuple(v.decode() for v in row) for row in connection.query(sql)[0].rows]
        connection = server.connect()
        return (int(rows("SELECT rustdb_format_version()")[0][0]), [rows(query) for query in BUILTINS],
                set(rows(FUNCTIONS)), {view for view, in rows(VIEWS)})


IS_SHORT = sys.argv[3:] == ["short"]
if IS_SHORT and not os.path.exists(OLD):
    print("1..0 # SKIP the previous release is not built: `make previous-release` needs the git history")
    sys.exit(0)
OLD_FORMAT, OLD_BUILTINS, old_functions, old_views = describe(OLD)
NEW_FORMAT, NEW_BUILTINS, new_functions, new_views = describe(NEW)
NEW_FUNCTIONS = [row for row in new_functions if row[0] not in {oid for oid, _, _ in old_functions}]
NEW_VIEWS = sorted(new_views - old_views)
print(f"# format {OLD_FORMAT} to {NEW_FORMAT}, with {len(NEW_FUNCTIONS)} new functions and {len(NEW_VIEWS)} new views")
CASES = [an_encrypted_cluster_is_upgraded, a_cluster_with_distributed_tables_is_upgraded_and_grows,
         definitions_wait_for_the_format_of_all_groups]
if OLD_FORMAT < 7:
    CASES.append(databases_spread_after_the_upgrade)
if OLD_FORMAT < 6:
    CASES.append(settings_are_shared_after_the_upgrade)
if OLD_FORMAT == 3:  # later releases know authors
    CASES.append(an_old_node_does_not_take_an_author_for_the_owner_of_an_index)
else:  # 0.2 applies the limit to a superuser too
    CASES.append(an_old_coordinator_keeps_a_superuser_exempt)
tap.run(*(CASES[:1] if IS_SHORT or NEW_FORMAT == OLD_FORMAT else CASES))  # the others are about a new format
