/*
 * While a cluster has nodes of an earlier release, it keeps their format, and nothing is stored that they cannot read.
 */
#include "catalog/catalog_int.h"
#include "catalog/upgrade/functions.h"
#include "catalog/upgrade/upgrade_int.h"
#include "session/core.h"
#include "session/engine/engine_int.h"
#include "sql_fixture.h"
#include "types/srf.h"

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
    "SELECT any_value(a) FROM t",
    "CREATE INDEX ON t (hashint4(a))",
    "CREATE MATERIALIZED VIEW m AS SELECT hashint4(1)",
    "CREATE POLICY p ON t USING (hashint4(a) > 0)",
    BODY("UPDATE t SET a = hashint4(a)"),
    "CREATE INDEX ON t (area(circle(point(0, 0), a)))",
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
    SQL_AS(&q, s, "DELETE FROM t WHERE NOT EXISTS (SELECT FROM pg_control_system(), ts_token_type('default'))",
           "DELETE 0\n");
    run_all(&q, s, true);
    atomic_store(&q.engine->catalog->active_format, format);
    run_all(&q, s, false);
    session_close(s);
    sql_close(&q);
}

static Status note_earlier_format(void *unused, Ctx *cx, CatView *v)
{
    HeapValue row[CAT_COLUMNS_MAX];
    (void)unused;
    history_row(4, HISTORY_CREATED, row);
    return cat_insert(cx, v, CAT_rdb_upgrade, row);
}

static void expect(Sql *q, const char *sql, const char *part)
{
    const char *answer = sql_answer(q, sql);
    if (strstr(answer, part) == NULL) {
        fail_msg("%s: %s", sql, answer);
    }
}

#define CYCLE_QUERY                                                                                                    \
    "WITH RECURSIVE r (i) AS (SELECT 1 UNION ALL SELECT i FROM r) "                                                    \
    "CYCLE i SET c TO mood 'high' DEFAULT 'low' USING p SELECT c FROM r"
#define BOUNDS_QUERY "SELECT '[0:0]={(1)}'::one[]::text"

static void views_wait_for_forms_that_changes_store_by_names(void **state)
{
    Sql q;
    (void)state;
    sql_open(&q);
    atomic_store(&q.engine->catalog->active_format, 4);
    expect(&q,
           "CREATE TYPE mood AS ENUM ('low', 'high'); CREATE TYPE one AS (i int); CREATE TABLE t (v text);"
           "CREATE PROCEDURE p() BEGIN ATOMIC INSERT INTO t " CYCLE_QUERY "; INSERT INTO t " BOUNDS_QUERY "; END;"
           "CALL p(); TABLE t",
           "low\nhigh\n[0:0]={(1)}\n");
    expect(&q, "CREATE VIEW v AS " CYCLE_QUERY, "ERROR 55000");
    expect(&q, "CREATE VIEW v AS " BOUNDS_QUERY, "ERROR 55000");
    sql_close(&q);
}

/* The view's text has no operator, as any that format 4 stored for such a join. */
static void only_an_older_operator_is_found_without_its_name(void **state)
{
    Sql q;
    (void)state;
    sql_open(&q);
    expect(&q,
           "CREATE EXTENSION citext; CREATE FUNCTION yes(citext, text) RETURNS bool RETURN true;"
           "CREATE VIEW v AS SELECT count(*) FROM (SELECT 'a'::citext AS n) a JOIN (SELECT 'b' AS n) b USING (n)",
           "CREATE VIEW");
    for (int format = 4; format <= 5; format++) {
        atomic_store(&q.engine->catalog->active_format, format);
        expect(&q, "CREATE OPERATOR = (leftarg = citext, rightarg = text, function = yes)", "CREATE OPERATOR");
        atomic_store(&q.engine->catalog->active_format, 5);
        expect(&q, "SELECT 'rows: ' || count FROM v", format == 4 ? "rows: 1" : "rows: 0");
        expect(&q, "DROP OPERATOR = (citext, text)", "DROP OPERATOR");
    }
    sql_close(&q);
}

static void named_text_is_bound_by_the_upgrade(void **state)
{
    static const char *const renames[] = {"ALTER TABLE t RENAME n TO k",
                                          "ALTER SEQUENCE s RENAME TO z",
                                          "ALTER TYPE mood RENAME VALUE 'low' TO 'down'",
                                          "ALTER TABLE t RENAME CONSTRAINT t_key TO other_key",
                                          "ALTER TABLE fired RENAME i TO j",
                                          "ALTER TABLE t RENAME TO u"};
    Sql q;
    Ctx cx;
    Error err;
    Lsn gate;
    (void)state;
    sql_open(&q);
    err_clear(&err);
    ctx_init(&cx, &err, &q.engine->budget, NULL);
    assert_int_equal(engine_transact(&cx, q.engine, note_earlier_format, NULL, &gate), ST_OK);
    atomic_store(&q.engine->catalog->active_format, 4);
    expect(
        &q,
        "CREATE SEQUENCE s; CREATE TYPE mood AS ENUM ('low'); CREATE TABLE fired (i int); CREATE TABLE kept (k text);"
        "CREATE TABLE t (n int CONSTRAINT t_key UNIQUE, day date, m mood);"
        "CREATE PROCEDURE p(a int) BEGIN ATOMIC SELECT a; INSERT INTO t VALUES (nextval('s') + a, '01/02/2024')"
        "  ON CONFLICT ON CONSTRAINT t_key DO NOTHING; END;"
        "CREATE PROCEDURE stays() BEGIN ATOMIC INSERT INTO kept VALUES ('now'); END;"
        "CREATE RULE r AS ON INSERT TO fired WHERE i > 0 DO UPDATE t SET m = 'low' WHERE n = new.i",
        "CREATE RULE");
    expect(&q,
           "SET search_path = ''; SET DateStyle = DMY; CALL public.p(10); INSERT INTO public.fired VALUES (11);"
           "RESET ALL; TABLE t",
           "11|2024-01-02|low\n");
    for (size_t i = 0; i < ARRAY_LEN(renames); i++) {
        expect(&q, renames[i], "ERROR 0A000");
    }
    session_close(q.session);
    q.session = NULL;
    sql_close_engine(&q, true);
    assert_int_equal(sql_try_open_engine(&q, NULL), ST_OK);
    q.session = sql_session(&q);
    for (size_t i = 0; i < ARRAY_LEN(renames); i++) {
        assert_null(strstr(sql_answer(&q, renames[i]), "ERROR"));
    }
    expect(&q, "SELECT setval('z', 1); CALL p(20); INSERT INTO fired VALUES (22); TABLE u", "22|2024-01-02|down\n");
    expect(&q, "ALTER TABLE kept RENAME TO other", "ERROR 0A000");
    expect(&q, "CALL stays(); TABLE kept", "now\n");
    sql_close(&q);
}

/* `arg` has the OIDs of a table and of its key. */
static Status lose_index(void *arg, Ctx *cx, CatView *v)
{
    const Oid *oids = arg;
    return catalog_set_constraint(cx, v, oids[0], oids[1], pg_constraint_conindid, cat_oid(oids[1]));
}

static void a_key_without_its_index_admits_no_row(void **state)
{
    Sql q;
    Ctx cx;
    Error err;
    char *rest;
    (void)state;
    sql_open(&q);
    err_clear(&err);
    ctx_init(&cx, &err, &q.engine->budget, NULL);
    expect(&q, "CREATE TABLE t (k int CONSTRAINT t_key UNIQUE); INSERT INTO t VALUES (1), (2)", "INSERT");
    Oid oids[2] = {
        (Oid)strtoul(sql_answer(&q, "SELECT conrelid, oid FROM pg_constraint WHERE conname = 't_key'"), &rest, 10)};
    oids[1] = (Oid)strtoul(rest + 1, NULL, 10);
    assert_int_equal(engine_transact_in(&cx, q.engine, q.session->view.database, lose_index, oids), ST_OK);
    expect(&q, "INSERT INTO t VALUES (3)", "ERROR 55000");
    expect(&q, "UPDATE t SET k = k + 2", "ERROR 55000");
    expect(&q, "DELETE FROM t WHERE k = 2", "DELETE 1");
    expect(&q, "ALTER TABLE t DROP CONSTRAINT t_key, ADD UNIQUE (k); INSERT INTO t VALUES (3)", "INSERT");
    sql_close(&q);
}

static const Oid KERNELS_OF_3[][2] = {
#include "kernels_of_format_3.inc"
};
static const Oid KERNELS_OF_4[][2] = {
#include "kernels_of_format_4.inc"
};
static const Oid KERNELS_OF_5[][2] = {
#include "kernels_of_format_5.inc"
};
static const Oid KERNELS_OF_6[][2] = {
#include "kernels_of_format_6.inc"
};
static const Oid KERNELS_OF_7[][2] = {
#include "kernels_of_format_7.inc"
};

static void compare_with_release(const Registry *r, int format, const Oid (*ranges)[2], size_t n)
{
    size_t at = 0;
    for (const FnRow *fn = fn_rows; fn < fn_rows + fn_row_count; fn++) {
        while (at < n && ranges[at][1] < fn->oid) {
            at++;
        }
        const bool had_code = at < n && ranges[at][0] <= fn->oid;
        const bool has_code = registry_kernel(r, fn) != NULL || srf_find(r, fn->oid) != NULL;
        if (had_code != (has_code && catalog_format_of_function(r, fn) <= format)) {
            fail_msg("%s (%u) %s code in format %d: see its since_format", fn->name, fn->oid,
                     had_code ? "had" : "had no", format);
        }
    }
}

static void since_format_agrees_with_the_releases(void **state)
{
    Sql q;
    (void)state;
    STATIC_ASSERT(CATALOG_FORMAT == 8, "record the kernels of the release that has the format before");
    sql_open(&q);
    compare_with_release(&q.engine->registry, 3, KERNELS_OF_3, ARRAY_LEN(KERNELS_OF_3));
    compare_with_release(&q.engine->registry, 4, KERNELS_OF_4, ARRAY_LEN(KERNELS_OF_4));
    compare_with_release(&q.engine->registry, 5, KERNELS_OF_5, ARRAY_LEN(KERNELS_OF_5));
    compare_with_release(&q.engine->registry, 6, KERNELS_OF_6, ARRAY_LEN(KERNELS_OF_6));
    compare_with_release(&q.engine->registry, 7, KERNELS_OF_7, ARRAY_LEN(KERNELS_OF_7));
    sql_close(&q);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(newer_sql_waits_for_the_format),
                                       cmocka_unit_test(a_key_without_its_index_admits_no_row),
                                       cmocka_unit_test(since_format_agrees_with_the_releases),
                                       cmocka_unit_test(views_wait_for_forms_that_changes_store_by_names),
                                       cmocka_unit_test(only_an_older_operator_is_found_without_its_name),
                                       cmocka_unit_test(named_text_is_bound_by_the_upgrade)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
