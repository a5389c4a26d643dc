/*
 * Data directories: made, opened again, refused, recovered; and statements whose every allocation fails once.
 */
#include <sys/resource.h>

#include "base/map.h"
#include "session/cluster/links.h"
#include "session/engine/engine_int.h"
#include "sql_fixture.h"

static void put_file(Sql *q, const char *name, const char *text)
{
    Vfs *v;
    File *f;
    assert_int_equal(simdisk_vfs(q->disk, &q->err, &v), ST_OK);
    assert_int_equal(vfs_open(v, name, FILE_CREATE, &q->err, &f), ST_OK);
    assert_int_equal(file_truncate(f, 0, &q->err), ST_OK);
    assert_int_equal(file_write(f, text, strlen(text), 0, &q->err), ST_OK);
    file_close(f);
    vfs_free(v);
}

static void login_facts(void **state)
{
    Sql q = {0};
    EngineLogin login;
    (void)state;
    sql_prepare(&q);
    assert_int_equal(sql_try_open_engine(&q, "secret"), ST_OK);
    assert_int_equal(engine_login(&q.cx, q.engine, STR_LIT("postgres"), STR_LIT("postgres"), &login), ST_OK);
    assert_true(login.role_exists && login.may_login && login.superuser && !login.expired && login.admin_has_password);
    assert_true(login.database_exists && login.database_allows);
    assert_int_equal(strncmp(login.record, "SCRAM-SHA-256$4096:", 19), 0);
    assert_int_equal(engine_login(&q.cx, q.engine, STR_LIT("nobody"), STR_LIT("nowhere"), &login), ST_OK);
    assert_true(!login.role_exists && !login.database_exists && login.record[0] == '\0');
    q.session = sql_session(&q);
    SQL(&q, "CREATE ROLE a; CREATE ROLE b; CREATE ROLE c; GRANT a TO b; GRANT b TO c",
        "CREATE ROLE\nCREATE ROLE\nCREATE ROLE\nGRANT ROLE\nGRANT ROLE\n");
    assert_true(engine_is_member(&q.cx, q.engine, STR_LIT("a"), STR_LIT("c")));
    assert_false(engine_is_member(&q.cx, q.engine, STR_LIT("c"), STR_LIT("a")));
    assert_int_equal(engine_session_count(q.engine), 1);
    sql_close(&q);
}

static void opened_again(void **state)
{
    Sql q = {0};
    uint8_t secret[32];
    (void)state;
    sql_open(&q);
    memcpy(secret, engine_mock_secret(q.engine), sizeof secret);
    SQL(&q, "CREATE TABLE t (a int PRIMARY KEY); INSERT INTO t VALUES (1), (2); DELETE FROM t WHERE a = 1",
        "CREATE TABLE\nINSERT 0 2\nDELETE 1\n");
    session_close(q.session);
    sql_close_engine(&q, true);
    assert_int_equal(sql_try_open_engine(&q, NULL), ST_OK);
    assert_memory_equal(secret, engine_mock_secret(q.engine), sizeof secret);
    q.session = sql_session(&q);
    SQL(&q, "SELECT * FROM t", "2\nSELECT 1\n");
    sql_close(&q);
}

static void survives_a_cut(void **state)
{
    Sql q = {0}, after = {0};
    (void)state;
    sql_open(&q);
    SQL(&q, "CREATE TABLE t (a int); INSERT INTO t VALUES (1)", "CREATE TABLE\nINSERT 0 1\n");
    assert_int_equal(wal_wait(&q.cx, engine_store(q.engine), session_gate(q.session)), ST_OK);
    SQL(&q, "BEGIN; INSERT INTO t VALUES (2)", "BEGIN\nINSERT 0 1\n");
    simdisk_cut_now(q.disk);
    sql_prepare(&after);
    simdisk_free(after.disk);
    assert_int_equal(simdisk_survivor(q.disk, 7, &after.err, &after.disk), ST_OK);
    session_close(q.session);
    sql_close_engine(&q, false);
    assert_int_equal(sql_try_open_engine(&after, NULL), ST_OK);
    after.session = sql_session(&after);
    SQL(&after, "SELECT * FROM t", "1\nSELECT 1\n");
    sql_close(&after); /* its disk shares memory with the other */
    sql_done(&q);
}

static void refusals(void **state)
{
    Sql q = {0};
    Engine *second;
    (void)state;
    sql_prepare(&q);
    put_file(&q, "notes.txt", "mine");
    assert_int_equal(sql_try_open_engine(&q, NULL), ST_FILE_EXISTS);
    assert_non_null(strstr(q.err.message, "is not empty"));
    sql_done(&q);

    memset(&q, 0, sizeof q);
    sql_open(&q);
    const EngineOptions o = {.vfs = q.vfs};
    assert_int_equal(engine_open(&o, &q.err, &second), ST_OBJECT_IN_USE);
    assert_non_null(strstr(q.err.message, "in use by another server"));
    err_clear(&q.err);
    session_close(q.session);
    sql_close_engine(&q, true);

    put_file(&q, "rustdb.version", "99\n");
    assert_int_equal(sql_try_open_engine(&q, NULL), ST_FEATURE_NOT_SUPPORTED);
    assert_non_null(strstr(q.err.message, "format version 99, this program reads versions 2 to"));
    err_clear(&q.err);
    put_file(&q, "rustdb.version", "2\n");
    put_file(&q, "rustdb.conf", "work_mem = 'much'\n");
    assert_int_not_equal(sql_try_open_engine(&q, NULL), ST_OK);
    err_clear(&q.err);
    put_file(&q, "rustdb.conf", "work_mem = '3MB'\n");
    assert_int_equal(sql_try_open_engine(&q, NULL), ST_OK);
    q.session = sql_session(&q);
    SQL(&q, "SHOW work_mem", "3MB\nSHOW\n");
    sql_close(&q);
}

/* ---- every allocation fails once ---- */

typedef struct Step {
    const char *text;
    const char *undo; /* brings back the state before; NULL = nothing to undo */
} Step;

static void each_allocation_fails(void **state)
{
    static const Step steps[] = {
        {"CREATE TABLE t (a int PRIMARY KEY, b text DEFAULT 'x')", "DROP TABLE IF EXISTS t"},
        {"SELECT relname FROM pg_class WHERE oid = 1259", NULL},
        {"SELECT count(*), max(relname) FROM pg_class GROUP BY relkind ORDER BY 1", NULL},
        {"INSERT INTO t VALUES (1), (2)", "DELETE FROM t"},
        {"ANALYZE t; SELECT a FROM t WHERE b > 'a'", "ROLLBACK"},
        {"BEGIN; SAVEPOINT a; INSERT INTO t VALUES (3); ROLLBACK TO a; SET LOCAL work_mem = '1MB'; COMMIT", "ROLLBACK"},
        {"PREPARE p (int) AS SELECT $1 + 1; EXECUTE p (2); DEALLOCATE p", "DEALLOCATE ALL"},
        {"BEGIN; ALTER TABLE t ALTER b TYPE char(3) USING a::text; ROLLBACK", "ROLLBACK"},
        {"EXPLAIN SELECT * FROM t ORDER BY b", NULL},
        {"CREATE VIEW v AS SELECT x.a, upper(b) AS u FROM t x WHERE a IN (SELECT a FROM t)", "DROP VIEW IF EXISTS v"},
        {"SELECT pg_get_viewdef('v'), count(*) FROM v", NULL},
        {"INSERT INTO v (a) VALUES (5); UPDATE v SET a = 6 WHERE a = 5", "DELETE FROM t WHERE a IN (5, 6)"},
        {"BEGIN; DECLARE c CURSOR FOR SELECT b FROM v JOIN t USING (a) FOR UPDATE OF t; MOVE c; "
         "UPDATE t SET a = 9 WHERE CURRENT OF c; "
         "DECLARE d SCROLL CURSOR FOR SELECT b FROM t; MOVE LAST d; DELETE FROM t WHERE CURRENT OF d; ROLLBACK",
         "ROLLBACK"},
        {"CREATE MATERIALIZED VIEW m AS SELECT a FROM v; CREATE UNIQUE INDEX ON m (a)",
         "DROP MATERIALIZED VIEW IF EXISTS m"},
        {"REFRESH MATERIALIZED VIEW CONCURRENTLY m", NULL},
        {"CREATE UNIQUE INDEX CONCURRENTLY i ON t ((-a))", "DROP INDEX IF EXISTS i"},
        {"REINDEX INDEX CONCURRENTLY i", "DROP INDEX IF EXISTS i_ccnew, i_ccold"},
        {"DROP INDEX CONCURRENTLY IF EXISTS i", NULL},
        {"SET search_path = pg_catalog; RESET ALL", "RESET ALL"},
        {"CREATE TABLE d (k int UNIQUE DEFERRABLE)", "DROP TABLE IF EXISTS d"},
        {"BEGIN; SET LOCAL debug_execution = files; SET CONSTRAINTS ALL DEFERRED; INSERT INTO d VALUES (1), (1), (1), "
         "(1); "
         "SAVEPOINT s; DELETE FROM d; SET CONSTRAINTS d_k_key IMMEDIATE; ROLLBACK TO s; DELETE FROM d; COMMIT",
         "ROLLBACK"},
        {"CREATE FUNCTION f(x t, OUT n numeric, OUT s text) RETURNS SETOF record LANGUAGE plpgsql AS $$ "
         "DECLARE r record; l text[]; c CURSOR FOR SELECT * FROM t; BEGIN "
         "FOR q IN c LOOP l := l || repeat(q.b, 20); r := q; n := r.a; s := x; RETURN NEXT; END LOOP; "
         "BEGIN EXECUTE 'SELECT 1 / $1' INTO r USING 0; EXCEPTION WHEN division_by_zero THEN RAISE DEBUG '%', l; END; "
         "RETURN QUERY SELECT 1.5, l[1]; END $$",
         "DROP FUNCTION IF EXISTS f"},
        {"DO $$ DECLARE k int; BEGIN FOR k IN SELECT n FROM t, f(t) LIMIT 2 LOOP COMMIT; END LOOP; END $$", NULL},
        {"CREATE TYPE e AS ENUM ('x'); CREATE FUNCTION j(e) RETURNS json RETURN '1'::json; "
         "CREATE CAST (e AS json) WITH FUNCTION j; SELECT to_json(ARRAY[ROW(repeat('x', 9000), ARRAY['x'::e])])",
         "DROP TYPE IF EXISTS e CASCADE"},
        {"CREATE TABLE whole (a int PRIMARY KEY, b text) PARTITION BY LIST (a); "
         "CREATE TABLE part (b text CHECK (b <> ''), a int NOT NULL); ALTER TABLE whole ATTACH PARTITION part DEFAULT",
         "DROP TABLE IF EXISTS whole, part"},
        {"INSERT INTO whole VALUES (1, 'x') ON CONFLICT (a) DO UPDATE SET b = excluded.b || 'y' RETURNING *", NULL},
        {"SHOW ALL", NULL},
    };
    Sql q = {0};
    MemFault fault = {.countdown = -1};
    (void)state;
    sql_prepare(&q);
    q.root.fault = &fault;
    assert_int_equal(simdisk_vfs(q.disk, &q.err, &q.vfs), ST_OK);
    const EngineOptions o = {
        .vfs = q.vfs, .budget = &q.root, .settings = sql_small, .n_settings = SQL_SMALL, .no_threads = true};
    assert_int_equal(engine_open(&o, &q.err, &q.engine), ST_OK);
    q.session = sql_session(&q);
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        for (int64_t n = 1;; n++) {
            uint64_t before = atomic_load(&fault.fired);
            strbuf_reset(&q.answer);
            atomic_store(&fault.countdown, n);
            (void)!sql_run(q.session, steps[i].text, &q.answer);
            atomic_store(&fault.countdown, -1);
            if (atomic_load(&fault.fired) == before) {
                if (strstr(q.answer.p, "ERROR") != NULL) {
                    fail_msg("%s: %s", steps[i].text, q.answer.p);
                }
                break;
            }
            if (steps[i].undo != NULL) {
                (void)sql_answer(&q, steps[i].undo);
            }
            assert_int_equal(session_status(q.session), 'I');
        }
    }
    sql_close(&q); /* asserts that nothing is left allocated */
}

static void a_login_survives_every_lack_of_memory(void **state)
{
    Sql q = {0};
    MemFault fault = {.countdown = -1};
    (void)state;
    sql_prepare(&q);
    q.root.fault = &fault;
    assert_int_equal(simdisk_vfs(q.disk, &q.err, &q.vfs), ST_OK);
    const EngineOptions o = {
        .vfs = q.vfs, .budget = &q.root, .settings = sql_small, .n_settings = SQL_SMALL, .no_threads = true};
    assert_int_equal(engine_open(&o, &q.err, &q.engine), ST_OK);
    for (int persists = 0; persists < 2; persists++) {
        fault.persistent = persists != 0;
        for (int64_t n = 1;; n++) {
            const SessionOptions who = {.user = "postgres", .database = "postgres", .pid = engine_new_pid(q.engine)};
            const uint64_t before = atomic_load(&fault.fired);
            Session *s = NULL;
            err_clear(&q.err);
            atomic_store(&fault.countdown, n);
            const Status st = session_open(&q.cx, q.engine, &who, &s);
            atomic_store(&fault.countdown, -1);
            assert_true(st == ST_OK || (st == ST_OUT_OF_MEMORY && q.err.status == st));
            session_close(s);
            if (atomic_load(&fault.fired) == before) {
                assert_true(st == ST_OK && n > 4);
                break;
            }
        }
    }
    sql_close(&q);
}

static void library_spares_limited_addresses(void **state)
{
    Sql q = {0};
    BufStats pool;
    struct rlimit before;
    (void)state;
    assert_int_equal(getrlimit(RLIMIT_AS, &before), 0);
    /* Finite, but with room for a sanitizer. */
    const struct rlimit limit = {before.rlim_cur == RLIM_INFINITY ? (rlim_t)1 << 60 : before.rlim_cur, before.rlim_max};
    assert_int_equal(setrlimit(RLIMIT_AS, &limit), 0);
    struct rlimit now;
    if (getrlimit(RLIMIT_AS, &now) == 0 && now.rlim_cur == RLIM_INFINITY) {
        skip(); /* qemu ignores this limit */
    }
    sql_open(&q);
    assert_int_equal(setrlimit(RLIMIT_AS, &before), 0);
    buf_stats(engine_store(q.engine), &pool);
    assert_int_equal(store_pool_capacity(engine_store(q.engine)), (size_t)pool.frames * PAGE_BYTES);
    sql_close(&q);
}

static void groups_of_one_node_share_no_pid(void **state)
{
    Sql q = {0};
    U64Map given;
    uint64_t unused;
    ShardLinks links = {0};
    (void)state;
    sql_open(&q);
    u64map_init(&given, &q.root);
    q.engine->links = &links;
    for (links.here = GROUP_HOME; links.here < 100; links.here++) {
        q.engine->last_pid = 0; /* as in a new engine */
        const int32_t pid = engine_new_pid(q.engine);
        assert_true(pid > 0 && !u64map_get(&given, (uint64_t)pid, &unused) && u64map_put(&given, (uint64_t)pid, 0));
    }
    q.engine->links = NULL;
    u64map_done(&given);
    sql_close(&q);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(login_facts),           cmocka_unit_test(opened_again),
        cmocka_unit_test(survives_a_cut),        cmocka_unit_test(refusals),
        cmocka_unit_test(each_allocation_fails), cmocka_unit_test(a_login_survives_every_lack_of_memory),
        cmocka_unit_test(library_spares_limited_addresses), cmocka_unit_test(groups_of_one_node_share_no_pid),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
