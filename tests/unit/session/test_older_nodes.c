/*
 * While a cluster has nodes of release 0.2, its active format is 3, and nothing is stored that they cannot read.
 */
#include "catalog/catalog_int.h"
#include "session/engine/engine_int.h"
#include "sql_fixture.h"

#define BODY(text) "CREATE OR REPLACE PROCEDURE p() LANGUAGE sql BEGIN ATOMIC " text "; END"
#define MERGE(target) "MERGE INTO " target " USING (VALUES (1)) s (i) ON a = i WHEN MATCHED THEN DELETE"

static const char *const NEWER[] = {
    "INSERT INTO t (path) VALUES ('$.a.bigint()')",
    "INSERT INTO t (path) SELECT (p || '.time_tz(2)')::jsonpath FROM (VALUES ('$')) s (p)",
    "UPDATE t SET paths = '{\"$ ? (@.date() > $d)\"}'",
    "ALTER TABLE t ALTER path SET DEFAULT '$.string()'",
    "ALTER TABLE t ADD CHECK (x::text IS JSON)",
    "CREATE VIEW v1 AS SELECT JSON_VALUE('1', '$')",
    "CREATE VIEW v2 AS SELECT XMLSERIALIZE(CONTENT x AS text INDENT) FROM t",
    "CREATE VIEW v3 AS SELECT now() AT LOCAL",
    "CREATE VIEW v4 AS SELECT SYSTEM_USER",
    "CREATE VIEW v5 AS SELECT any_value(a) FROM t",
    "CREATE INDEX ON t (hashint4(a))",
    "ALTER TABLE t ADD CHECK (int4send(a) <> '')",
    "CREATE VIEW v6 AS SELECT inet_merge('::1', '::2')",
    "CREATE VIEW v7 AS SELECT * FROM unnest(ARRAY[ROW(1)]) AS u (i int)",
    "CREATE AGGREGATE total (int) (sfunc = int4_sum, stype = bigint)",
    "CREATE OPERATOR |+| (leftarg = inet, rightarg = inet, function = inet_merge)",
    "CREATE CAST (uuid AS bytea) WITH FUNCTION uuid_send(uuid)",
    "CREATE FUNCTION hash_of(int) RETURNS int STRICT LANGUAGE internal AS 'hashint4'",
    "CREATE DOMAIN d AS int CHECK (VALUE > 0); CREATE TYPE c AS (i d); SELECT a::text::c[] FROM t",
    BODY("SELECT a(v) FROM v"),
    BODY("SELECT ROW((ROW(1)::v).*) IS NULL"),
    BODY("SELECT * FROM (SELECT 1)"),
    BODY("SELECT 0xFFFFFFFFFFFFFFFFFFFF"),
    BODY("SELECT regexp_like(string => 'a', pattern => 'b')"),
    BODY("UPDATE t SET a = 1 RETURNING old.a"),
    BODY("DELETE FROM t RETURNING new.a"),
    BODY(MERGE("t") " RETURNING a"),
    BODY(MERGE("v")),
    BODY("WITH m AS (" MERGE("t") ") SELECT 1"),
    "CREATE FUNCTION f() RETURNS int RETURN (SELECT count(*) FROM (SELECT 1))",
};

static void run_all(Sql *q, Session *s, bool is_refused)
{
    for (size_t i = 0; i < ARRAY_LEN(NEWER); i++) {
        const char *answer = sql_answer_of(q, s, NEWER[i]);
        if (is_refused ? strstr(answer, "ERROR 55000") == NULL : strstr(answer, "ERROR") != NULL) {
            fail_msg("%s: %s", NEWER[i], answer);
        }
    }
}

static void newer_sql_waits_for_the_format(void **state)
{
    Sql q;
    (void)state;
    sql_open(&q);
    SQL(&q, "CREATE TABLE t (a int, x xml, path jsonpath, paths jsonpath[]); CREATE VIEW v AS SELECT a FROM t",
        "CREATE TABLE\nCREATE VIEW\n");
    const int format = atomic_exchange(&q.engine->catalog->active_format, 3);
    Session *s = sql_session(&q);
    SQL_AS(&q, s, "INSERT INTO t (path) VALUES ('$.bigint.datetime().double()')", "INSERT 0 1\n");
    run_all(&q, s, true);
    atomic_store(&q.engine->catalog->active_format, format);
    run_all(&q, s, false);
    session_close(s);
    sql_close(&q);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(newer_sql_waits_for_the_format)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
