#!/usr/bin/python3
"""Each kind of definition keeps its meaning as it does in PostgreSQL, whatever happens around it. Speaks TAP.

    tests/wire/test_stored_definitions.py PROGRAM [EARLIER_PROGRAM]

With a second program, that one makes the definitions, and PROGRAM upgrades its directory first.
"""
import dataclasses
import os
import re
import subprocess
import sys

import oracle
import tap
from pgwire import Connection, PgError
from server import Server

SCHEMA = """
CREATE SCHEMA app; CREATE SCHEMA decoy; CREATE SCHEMA checks;
CREATE SEQUENCE s; CREATE SEQUENCE decoy.s START 900;
CREATE TYPE mood AS ENUM ('low', 'high');
CREATE TYPE pair AS (spare int, x varchar(3), y date);
CREATE DOMAIN pairs AS pair[]; CREATE TYPE nest AS (ps pairs, m mood);
CREATE DOMAIN small AS int CHECK (VALUE < 100);
CREATE COLLATION bytes FROM "C";
CREATE FUNCTION twice(bigint) RETURNS bigint IMMUTABLE RETURN 2 * $1;
CREATE OPERATOR #*# (leftarg = int, rightarg = int, function = int4mul);
CREATE TABLE t (id int CONSTRAINT t_key PRIMARY KEY, n small DEFAULT 7, word varchar(5), at timestamptz,
                day date, span interval, m mood, p pair, ps pair[], a int[], j jsonb);
CREATE UNIQUE INDEX t_word ON t (lower(word)) WHERE n > 0;
CREATE UNIQUE INDEX t_bytes ON t (word COLLATE "C" text_pattern_ops, id);
CREATE TABLE u (id int, v text, "#1" int, unused int);
CREATE TABLE u_child () INHERITS (u);
CREATE TABLE made (id int GENERATED ALWAYS AS IDENTITY, n int, g int GENERATED ALWAYS AS (n + 1) STORED, whole u);
CREATE TABLE parts (id int PRIMARY KEY, v text) PARTITION BY RANGE (id);
CREATE TABLE part_1 PARTITION OF parts FOR VALUES FROM (0) TO (10);
CREATE TABLE part_2 (v text, id int NOT NULL);
ALTER TABLE parts ATTACH PARTITION part_2 DEFAULT;
CREATE VIEW shown AS SELECT word AS w, id + 1 AS next, id AS k, n FROM t WHERE id < 50 WITH CHECK OPTION;
ALTER VIEW shown ALTER n SET DEFAULT 9;
CREATE VIEW ruled AS SELECT DISTINCT id, v FROM u;
CREATE RULE put AS ON INSERT TO ruled DO INSTEAD INSERT INTO u VALUES (new.id, upper(new.v)) RETURNING id, v;
CREATE FUNCTION log_it() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE EXCEPTION USING ERRCODE = ''P0042''; END';
CREATE VIEW triggered AS SELECT DISTINCT id FROM u;
CREATE TRIGGER log_it INSTEAD OF UPDATE ON triggered FOR EACH ROW EXECUTE FUNCTION log_it();
INSERT INTO t (id, word, at, m, p, a, j) VALUES (1, 'one', '2024-01-01 03:00Z', 'low', '(0,a,)', '{1,2,3}', '{}'),
                                                (2, 'two', '2023-12-31 22:00Z', 'high', NULL, NULL, NULL);
INSERT INTO u VALUES (1, 'u1', 11), (3, 'u3', 33); INSERT INTO u_child VALUES (1, 'child');
INSERT INTO made (n) VALUES (1); INSERT INTO parts VALUES (1, 'a'), (11, 'b');
CREATE POLICY odd ON u USING (id = 1); ALTER TABLE u ENABLE ROW LEVEL SECURITY;
CREATE FUNCTION checks.restart() RETURNS bigint RETURN setval('s', 20) + setval('made_id_seq', 30);
CREATE VIEW checks.contents (line) AS
    SELECT (id, n, word, at, day, span, m, (p).x, (p).y, ps[1].y, a, j)::text FROM t
    UNION ALL SELECT (id, v, "#1")::text FROM u UNION ALL SELECT (id, n, g, (whole).v)::text FROM made
    UNION ALL SELECT (id, v)::text FROM parts
"""

# Each becomes a procedure and, unless it is a MERGE or has WITH, a rule. {} is 1, from the argument or from NEW.
CHANGES = """
INSERT INTO t (id, at, day, span) VALUES (nextval('s'), '2024-01-01', '01/02/2024', '-1 2:00')
INSERT INTO t (id, m, n) VALUES (twice({} + 5), 'high', DEFAULT), (4 OPERATOR(app.#*#) 2, DEFAULT, 3)
INSERT INTO t (id, word) VALUES (5, 'too long')
INSERT INTO t (id, n) VALUES (5, 100)
INSERT INTO t (id, p) VALUES (5, ROW(1, 'abc', '01/02/2024'))
INSERT INTO t (id, p) VALUES (5, ROW(1, 'abcd', NULL))
INSERT INTO t (id, p) VALUES (5, '(1,ab,01/02/2024)')
INSERT INTO t (id, ps) VALUES (5, '{{"(1,ab,01/02/2024)",NULL}}')
INSERT INTO t (id, ps) VALUES (5, '[0:1]={{NULL,"(1,ab,01/02/2024)"}}')
INSERT INTO u (v) VALUES ('[-2:-2][1:2]={{{{"(1,ab,01/02/2024)",NULL}}}}'::pair[])
INSERT INTO u (v) VALUES ('("{{""(1,ab,01/02/2024)""}}",low)'::nest)
INSERT INTO u (v) SELECT concat(m, pg_typeof(n) = 'small'::regtype) FROM CAST('low' AS mood) m, CAST(1 AS small) n
INSERT INTO u SELECT * FROM ROWS FROM (unnest(ARRAY[5], ARRAY['a']), json_to_record('{{"i": 4}}') AS (i int)) f (a, b)
INSERT INTO t (a[2], a[3], p.x, p.y, id) VALUES (1, 2, 'f', '01/02/2024', 5)
INSERT INTO t (id, day, m, n, p.y) SELECT id + 10, '01/02/2024', 'low', '4', '03/04/2024' FROM ONLY u
INSERT INTO u SELECT * FROM parts WHERE id = {} ORDER BY v LIMIT 1
INSERT INTO u (id, v) SELECT id, word || v FROM t NATURAL JOIN u
INSERT INTO u (id) SELECT count(*) FROM t FULL JOIN u USING (id), unnest(ARRAY[{}, 2]) e GROUP BY e
INSERT INTO u (id) VALUES (generate_series({}, 3))
INSERT INTO u SELECT * FROM ROWS FROM (json_to_record('{{"i": 4}}') AS (i int), lower('A')) f
INSERT INTO u SELECT x.* FROM parts, LATERAL (VALUES (parts.*), (2, 'z') ORDER BY -column1 LIMIT 1) x
INSERT INTO u (v) SELECT concat(to_json(k), f) FROM t JOIN u USING (id) AS k, json_to_record('{{"i": 4}}') f (i int)
INSERT INTO u (v) SELECT ROW(parts, 1)::text FROM parts WHERE ROW(1, parts) < ROW(2, parts)
INSERT INTO u (v) SELECT 'log_it'::regproc::oid <> '#*#'::regoper::oid
INSERT INTO u (id, v) SELECT ordinality, word FROM unnest(ARRAY(SELECT t FROM t ORDER BY id)) WITH ORDINALITY f (k, l)
INSERT INTO made DEFAULT VALUES
INSERT INTO made OVERRIDING SYSTEM VALUE VALUES (8, {}, DEFAULT)
INSERT INTO made (id, n) OVERRIDING USER VALUE SELECT 8, {}
INSERT INTO made (whole) SELECT u FROM u
INSERT INTO t (id) VALUES ({}) ON CONFLICT DO NOTHING
INSERT INTO t AS x (id, n) VALUES (1, 2) ON CONFLICT (id) DO UPDATE SET n = x.n + excluded.n WHERE x.m = 'low'
INSERT INTO t (id) VALUES (1) ON CONFLICT ON CONSTRAINT t_key DO UPDATE SET (n, a[1]) = (SELECT excluded.id, 9)
INSERT INTO t (id, word) VALUES (5, 'ONE') ON CONFLICT (lower(word)) WHERE n > 0 DO UPDATE SET n = DEFAULT, id = 6
INSERT INTO t (id, word) VALUES (1, 'one') ON CONFLICT (word COLLATE "C" text_pattern_ops, id) DO NOTHING
INSERT INTO parts VALUES (11, 'c'), (2, 'd') ON CONFLICT (id) DO UPDATE SET v = parts.v || excluded.v
INSERT INTO part_2 VALUES ('e', 12)
INSERT INTO shown (k, w) VALUES (1, 'new'), (6, 'six') ON CONFLICT (k) DO UPDATE SET w = excluded.w || shown.next
INSERT INTO shown (k) VALUES (60)
INSERT INTO ruled VALUES ({}, 'ruled')
UPDATE t SET n = DEFAULT, day = '01/02/2024' WHERE at < '2024-01-01'
UPDATE t SET (n, word) = ({}, word || '!'), m = 'high'
UPDATE t SET (n, word) = (SELECT "#1", v FROM ONLY u WHERE u.id = t.id), day = NULL
UPDATE t SET j['k'] = '1', a[{}] = 5, a[2:3] = '{{8,9}}', p.y = '01/02/2024', ps[1].y = '03/04/2024'
UPDATE t SET a[:2] = ARRAY[4, 5], word = (p).x WHERE id = 1
UPDATE t AS x SET word = u.v FROM ONLY u JOIN t USING (id) WHERE x.id = u.id AND x.tableoid = 't'::regclass
UPDATE ONLY u SET "#1" = id, id = "#1" WHERE EXISTS (SELECT FROM u WHERE id = 3)
UPDATE u SET v = to_jsonb(u) ->> '#1'
UPDATE made SET id = DEFAULT, n = 5, g = DEFAULT, whole = u FROM u WHERE u.id = 3
UPDATE parts SET id = id + 20 WHERE id = {}
UPDATE shown SET w = w || next WHERE k = {}
UPDATE triggered SET id = 2 WHERE id = {}
DELETE FROM t WHERE at < '2024-01-01' AND lower(word) COLLATE bytes > 'a'
DELETE FROM t x USING u WHERE x.id = u.id AND u.id IN (SELECT {})
DELETE FROM u
DELETE FROM shown WHERE next = 2
WITH gone AS (DELETE FROM parts RETURNING *) INSERT INTO u SELECT id + 30, min(v) FROM gone GROUP BY id
WITH x AS (UPDATE t SET n = {} RETURNING id, t, 'k' AS k), y AS (INSERT INTO u SELECT id, k || (t).word FROM x) SELECT 1
WITH RECURSIVE r (i) AS (SELECT {} UNION ALL SELECT i + 1 FROM r WHERE i < 3) INSERT INTO u TABLE r UNION SELECT 9
WITH x AS (UPDATE shown SET n = 1 FROM u WHERE id = next RETURNING w, u.id) DELETE FROM u USING x WHERE x.id = u.id
MERGE INTO t USING ONLY u ON t.id = u.id WHEN MATCHED AND m = 'high' THEN DELETE \
    WHEN MATCHED THEN UPDATE SET a[1] = {}, day = '01/02/2024' WHEN NOT MATCHED THEN INSERT (id, n) VALUES (id, DEFAULT)
MERGE INTO made x USING (VALUES (1), (2), (3)) s (i) ON x.id = i WHEN MATCHED THEN DO NOTHING \
    WHEN NOT MATCHED AND i = 2 THEN INSERT DEFAULT VALUES \
    WHEN NOT MATCHED THEN INSERT OVERRIDING SYSTEM VALUE VALUES (i)
MERGE INTO parts USING t JOIN ONLY u USING (id) ON parts.id = t.id WHEN MATCHED THEN UPDATE SET id = 15, v = u.v
""".strip().splitlines()
CYCLE = ("WITH RECURSIVE r (i) AS (SELECT 1 UNION ALL SELECT i FROM r) CYCLE i SET c TO {} DEFAULT {} USING path "
         "SELECT concat(c, path) FROM r")
MARKS = (("mood 'low'", "'high'"), ("_mood '{{low}}'", "'{{}}'"), ("nest '(,low)'", "nest '(,high)'"),
         ("_pair '{{\"(1,a,)\"}}'", "'{{}}'"), ("_int4 '{{1}}'", "'{{2}}'"), ("interval '1' day", "interval '2' hour"),
         ("regclass 'u'", "regclass 's'"))
CHANGES += [f"INSERT INTO u (v) {CYCLE.format(*marks)}" for marks in MARKS]

# The definitions that hold an expression, and a statement that uses each.
TEST = "twice(1) = 2 AND 'low' < 'high'::mood AND '01/02/2024' < date '2024-01-15' AND 's'::regclass::oid > 0"
HOLDERS = (
    ("CREATE VIEW {0} AS SELECT {1} AS ok, nextval('s')", "TABLE {0}"),
    ("CREATE VIEW {0} AS " + CYCLE.format(*MARKS[0]), "TABLE {0}"),
    ("CREATE VIEW {0} AS SELECT '[0:0]={{\"(1,a,)\"}}'::pair[]::text", "TABLE {0}"),
    ("CREATE TABLE {0} (ok bool DEFAULT ({1}))", "INSERT INTO {0} DEFAULT VALUES RETURNING ok"),
    ("CREATE TABLE {0} (i int CHECK ({1}))", "INSERT INTO {0} VALUES (1)"),
    ("CREATE DOMAIN {0} int CHECK ({1})", "SELECT 1::{0}"),
    ("CREATE FUNCTION {0}() RETURNS bool RETURN {1}", "SELECT {0}()"),
    ("CREATE FUNCTION {0}() RETURNS SETOF bool BEGIN ATOMIC DELETE FROM t RETURNING {1}; END", "SELECT {0}()"),
    ("SET search_path = decoy; SET DateStyle = DMY; CREATE PROCEDURE {0}() SET search_path FROM CURRENT "
     "SET DateStyle FROM CURRENT BEGIN ATOMIC UPDATE app.t SET day = '01/02/2024', n = sign(nextval('s') - 800); END; "
     "RESET ALL", "CALL {0}()"),
    ("CREATE TABLE {0} AS SELECT 1 AS i; ALTER TABLE {0} ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON {0} USING ({1})",
     "TABLE {0}"),
    ("CREATE TABLE {0} (i int); CREATE TRIGGER g AFTER INSERT ON {0} FOR EACH ROW WHEN ({1}) EXECUTE FUNCTION log_it()",
     "INSERT INTO {0} VALUES (1)"),
    ("CREATE TABLE {0} (i int); CREATE RULE r AS ON INSERT TO {0} WHERE i IN (SELECT id FROM t) AND {1} "
     "DO INSTEAD NOTHING", "INSERT INTO {0} VALUES (1); TABLE {0}"),
    ("CREATE TABLE {0} AS TABLE parts; CREATE RULE r AS ON UPDATE TO {0} DO (NOTIFY c, 'it''s'; SELECT 1 LIMIT 0; "
     "INSERT INTO u VALUES (new.*); DELETE FROM t WHERE id = old.id AND old IS DISTINCT FROM new AND {1})",
     "UPDATE {0} SET v = 'other'"),
)

RENAMES = """
ALTER TABLE t RENAME id TO swap; ALTER TABLE t RENAME n TO id; ALTER TABLE t RENAME swap TO n;
ALTER TABLE t RENAME CONSTRAINT t_key TO other_key; ALTER TABLE t RENAME TO "T t"; CREATE TABLE t (id int);
ALTER TABLE u RENAME v TO word; ALTER TABLE u SET SCHEMA decoy; ALTER TABLE parts RENAME TO excluded;
ALTER VIEW shown RENAME k TO key; ALTER VIEW shown RENAME TO old; ALTER TABLE checks.r1 RENAME i TO renamed;
ALTER SEQUENCE s RENAME TO numbers; CREATE SEQUENCE s START 500;
ALTER TYPE mood RENAME VALUE 'low' TO 'down'; ALTER TYPE mood RENAME VALUE 'high' TO 'low';
ALTER TYPE mood RENAME TO temper; ALTER TYPE pair RENAME ATTRIBUTE y TO z; ALTER DOMAIN small RENAME TO tiny;
ALTER FUNCTION twice RENAME TO doubled; CREATE FUNCTION twice(int) RETURNS int RETURN 0;
ALTER COLLATION bytes RENAME TO octets; ALTER SCHEMA app RENAME TO moved
"""
ALTERATIONS = """
ALTER TABLE t ADD v text, ADD i int, ALTER n SET DEFAULT 8; ALTER TABLE u ADD word text, DROP unused;
ALTER TABLE parts ADD CHECK (id <> 21); CREATE FUNCTION twice(int) RETURNS int RETURN 0
"""
DROPS = ("DROP SEQUENCE s", "DROP FUNCTION twice", "DROP OPERATOR #*# (int, int)", "DROP COLLATION bytes",
         "DROP TABLE made", "DROP VIEW shown", "DROP TABLE u", "DROP TABLE part_1", "DROP INDEX t_word",
         "ALTER TABLE t DROP CONSTRAINT t_key", "ALTER TABLE u DROP v", 'ALTER TABLE u DROP "#1"',
         "ALTER TABLE made DROP whole", "ALTER TABLE made DROP g", "ALTER TYPE pair DROP ATTRIBUTE x",
         "DROP FUNCTION log_it")
OTHER_SETTINGS = ("SET LOCAL search_path = decoy; SET LOCAL TimeZone = 'America/New_York'; SET LOCAL DateStyle = DMY; "
                  "SET LOCAL IntervalStyle = sql_standard")
DEFINED = """
SELECT proname::text, pg_get_functiondef(oid) FROM pg_proc WHERE pronamespace = 'checks'::regnamespace
UNION ALL SELECT tablename, definition FROM pg_rules WHERE schemaname = 'checks'"""


@dataclasses.dataclass
class Definition:
    create: str
    use: str


def all_definitions() -> list[Definition]:
    found = [Definition(create.format(f"checks.h{i}", TEST), use.format(f"checks.h{i}"))
             for i, (create, use) in enumerate(HOLDERS)]
    for i, change in enumerate(CHANGES):
        found.append(Definition(f"CREATE PROCEDURE checks.p{i}(arg int) BEGIN ATOMIC {change.format('arg')}; END",
                                f"CALL checks.p{i}(1)"))
        if not change.startswith(("MERGE", "WITH")):
            found.append(Definition(f"CREATE TABLE checks.r{i} (i int); CREATE RULE r AS ON INSERT TO checks.r{i} "
                                    f"DO INSTEAD {change.format('new.i')}", f"INSERT INTO checks.r{i} VALUES (1)"))
    return found


def rows(connection: Connection, sql: str) -> list[list[str]]:
    return sorted([(value or b"").decode() for value in row] for row in connection.query(sql)[-1].rows)


def outcome(connection: Connection, sql: str, before: str = "") -> object:
    """What the statement returns and leaves in the tables, or its SQLSTATE. It is rolled back."""
    connection.query(f"BEGIN; SELECT checks.restart(); {before}")
    try:
        return rows(connection, sql), rows(connection, "RESET ALL; RESET ROLE; TABLE checks.contents")
    except PgError as error:
        return error.sqlstate
    finally:
        connection.query("ROLLBACK")


def agree(pair: tuple[Connection, Connection], before: str = "") -> None:
    answers = ((d.create, outcome(pair[0], d.use, before), outcome(pair[1], d.use, before)) for d in DEFINITIONS)
    differences = [f"{create}\n  here:  {here}\n  there: {there}" for create, here, there in answers if here != there]
    assert not differences, "\n".join(differences)


def create_database(name: str, template: str = "defined") -> tuple[Connection, Connection]:
    for admin in SERVER.connect(), oracle.connect():
        for sql in (f"CREATE DATABASE {name} TEMPLATE {template}", f"ALTER DATABASE {name} SET search_path = app",
                    f"ALTER DATABASE {name} SET TimeZone = 'UTC'"):
            admin.query(sql)
        admin.close()
    return SERVER.connect(database=name), oracle.connect(name)


def define() -> None:
    here, there = create_database("defined", "template1")
    for connection in here, there:
        connection.query(SCHEMA)
    for definition in all_definitions():
        try:
            here.query(definition.create)
        except PgError as error:
            assert IS_UPGRADED, f"{definition.create}: {error}"
            print(f"# the earlier program refuses {definition.create}")
            continue
        there.query(definition.create)
        DEFINITIONS.append(definition)
    for connection in here, there:
        connection.query("CREATE ROLE caller; GRANT USAGE ON SCHEMA checks TO caller; "
                         "GRANT ALL ON ALL TABLES IN SCHEMA checks TO caller; "
                         "GRANT ALL ON u, shown, s, made_id_seq TO caller; "
                         "GRANT SELECT, INSERT, UPDATE (n, day) ON t TO caller")
        connection.close()


def under_other_settings() -> None:
    agree(create_database("settings"), OTHER_SETTINGS)


def with_the_rights_and_policies_of_a_caller() -> None:
    agree(create_database("rights"), "SET LOCAL ROLE caller")


def after_new_columns_defaults_and_overloads() -> None:
    pair = create_database("altered")
    for connection in pair:
        connection.query(ALTERATIONS)
    agree(pair)


def after_renames_and_in_a_dump() -> None:
    here, there = create_database("renamed")
    for connection in here, there:
        connection.query(RENAMES)
    agree((here, there))
    ours = "-h", SERVER.host, "-p", str(SERVER.port), "-U", "postgres"
    theirs = "-h", oracle.HOST, "-p", str(oracle.PORT), "-U", "postgres"
    dump = subprocess.run(["pg_dump", *ours, "renamed"], stdout=subprocess.PIPE, check=True).stdout
    for address, restored in zip((ours, theirs), create_database("restored", "template1")):
        subprocess.run(["psql", "-Xq", "-v", "ON_ERROR_STOP=1", "-o", os.devnull, *address, "restored"], input=dump,
                       check=True)
        agree((restored, there))


def drops_take_the_same_definitions_along() -> None:
    pair = create_database("dropped")
    differences = []
    for drop in DROPS:
        here, there = ({name for name, in rows(c, f"BEGIN; {drop} CASCADE; SELECT n FROM ({DEFINED}) d (n)")}
                       for c in pair)
        for connection in pair:
            connection.query("ROLLBACK")
        if here != there:
            differences.append(f"{drop}: only here {here - there}, only there {there - here}")
    assert not differences, "\n".join(differences)


def repeated_column_names_stay_in_a_whole_row() -> None:
    sql = ("CREATE FUNCTION f() RETURNS text BEGIN ATOMIC INSERT INTO u (v) SELECT to_json(whole) "
           "FROM (SELECT q AS whole FROM (SELECT 1 AS a, 2 AS a) q) z RETURNING v; END; SELECT f()")
    for connection in create_database("repeated"):
        assert rows(connection, sql) == [['{"a":1,"a":2}']]


def they_are_shown_alike() -> None:
    here, there = (rows(connection, DEFINED) for connection in create_database("shown"))
    # Earlier minor releases leave out the AS of a target's alias.
    there = [(name, re.sub(r"((?:UPDATE|DELETE FROM|MERGE INTO) \w+) x\b", r"\1 AS x", text)) for name, text in there]
    # PostgreSQL's own text of the first five does not survive a dump. The others are just spelled differently.
    unlike = ("'01/02/2024'", "character varying(3)", "ROW(t.id)", "ROW(parts.*", " CYCLE ", "::pair[]", "whole = u.*",
              "*VALUES*")
    differences = [f"{a}\n{b}" for (_, a), (_, b) in zip(here, there, strict=True)
                   if a != b and not any(mark in b for mark in unlike)]
    assert not differences, "\n".join(differences)


DEFINITIONS: list[Definition] = []
IS_UPGRADED = len(sys.argv) > 2
with Server(sys.argv[-1]) as SERVER:
    define()
    if IS_UPGRADED:
        SERVER.stop()
        SERVER.program = os.path.abspath(sys.argv[1])
        assert "stays stored by names" not in SERVER.start().log(), SERVER.log()
    tap.run(under_other_settings, with_the_rights_and_policies_of_a_caller, after_new_columns_defaults_and_overloads,
            after_renames_and_in_a_dump, drops_take_the_same_definitions_along, they_are_shown_alike,
            repeated_column_names_stay_in_a_whole_row)
