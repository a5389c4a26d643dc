/*
 * What sessions show of each other: waits, transactions, what they have done.
 */
#include "os/thread.h"
#include "sql_fixture.h"

static Sql fixture;

static int setup(void **state)
{
    sql_open(&fixture);
    SQL(&fixture, "CREATE TABLE t (a int PRIMARY KEY, b int); INSERT INTO t VALUES (1, 0), (2, 0)",
        "CREATE TABLE\nINSERT 0 2\n");
    *state = &fixture;
    return 0;
}

static int teardown(void **state)
{
    sql_close(*state);
    return 0;
}

/* ---- pg_stat_activity ---- */

typedef struct Other {
    Session *s;
    const char *text;
    StrBuf out;
    OsThread *thread;
} Other;

static void other_main(void *arg)
{
    Other *o = arg;
    (void)!sql_run(o->s, o->text, &o->out);
}

/* The text waits for something of the first session; what for is what the others see. */
static void waits_as(Sql *q, const char *text, const char *shown, const char *end, const char *expected)
{
    Other o = {.s = sql_session(q), .text = text};
    char sql[200], wanted[100];
    strbuf_init(&o.out, &q->disk_budget);
    snprintf(sql, sizeof sql, "SELECT state, wait_event_type, wait_event FROM pg_stat_activity WHERE pid = %d",
             session_pid(o.s));
    SQL(q, sql, "idle|Client|ClientRead\nSELECT 1\n");
    assert_int_equal(os_thread_start("other", other_main, &o, &q->err, &o.thread), ST_OK);
    snprintf(wanted, sizeof wanted, "active|%s\nSELECT 1\n", shown);
    while (strcmp(sql_answer(q, sql), wanted) != 0) {
        os_yield();
    }
    SQL(q, end, "COMMIT\n");
    os_thread_join(o.thread);
    assert_string_equal(o.out.p, expected);
    strbuf_done(&o.out);
    session_close(o.s);
}

static void waits_are_shown(void **state)
{
    Sql *q = *state;
    SQL(q, "BEGIN; UPDATE t SET b = 1 WHERE a = 1", "BEGIN\nUPDATE 1\n");
    waits_as(q, "UPDATE t SET b = 2 WHERE a = 1", "Lock|transactionid", "COMMIT", "UPDATE 1\n");
    SQL(q, "BEGIN; LOCK TABLE t", "BEGIN\nLOCK TABLE\n");
    waits_as(q, "SELECT count(*) FROM t", "Lock|relation", "COMMIT", "2\nSELECT 1\n");
}

static void transactions_are_shown(void **state)
{
    Sql *q = *state;
    Session *s = sql_session(q);
    char sql[200];
    snprintf(sql, sizeof sql,
             "SELECT state, backend_xid IS NOT NULL, backend_xmin IS NOT NULL FROM pg_stat_activity WHERE pid = %d",
             session_pid(s));
    SQL(q, sql, "idle|f|f\nSELECT 1\n");
    SQL_AS(q, s, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM t", "BEGIN\n2\nSELECT 1\n");
    SQL(q, sql, "idle in transaction|f|t\nSELECT 1\n");
    SQL_AS(q, s, "UPDATE t SET b = 3 WHERE a = 2", "UPDATE 1\n");
    SQL(q, sql, "idle in transaction|t|t\nSELECT 1\n");
    SQL_AS(q, s,
           "SELECT backend_xid::text = txid_current()::text, backend_xmin = backend_xid FROM pg_stat_activity"
           " WHERE pid = pg_backend_pid()",
           "t|t\nSELECT 1\n");
    SQL_AS(q, s, "COMMIT", "COMMIT\n");
    SQL(q, sql, "idle|f|f\nSELECT 1\n");
    session_close(s);
}

/* ---- counters ---- */

/* Of another database, so that nothing counts but what the test does. */
static void databases_are_counted(void **state)
{
    Sql *q = *state;
    SQL(q, "CREATE DATABASE counted", "CREATE DATABASE\n");
    Session *s = sql_session_as(q, "postgres", "counted");
    SQL_AS(q, s, "BEGIN; CREATE TABLE c (a int, b int); COMMIT", "BEGIN\nCREATE TABLE\nCOMMIT\n");
    const char *before = "SELECT tup_inserted FROM pg_stat_database WHERE datname = 'counted'";
    long long inserted = atoll(sql_answer(q, before));
    SQL_AS(q, s, "INSERT INTO c SELECT i, i FROM generate_series(1, 1000) i", "INSERT 0 1000\n");
    assert_int_equal(atoll(sql_answer(q, before)), inserted + 1000); /* while the session lives */
    session_close(s);
    assert_int_equal(atoll(sql_answer(q, before)), inserted + 1000); /* and after it */
    s = sql_session_as(q, "postgres", "counted");
    SQL_AS(q, s, "UPDATE c SET b = 0 WHERE a <= 10", "UPDATE 10\n");
    SQL_AS(q, s, "DELETE FROM c WHERE a <= 5", "DELETE 5\n");
    SQL_AS(q, s, "BEGIN; SELECT count(*) FROM c; ROLLBACK", "BEGIN\n995\nSELECT 1\nROLLBACK\n");
    session_close(s);
    SQL(q,
        "SELECT tup_updated >= 10, tup_deleted >= 5, xact_rollback >= 1, xact_commit >= 4, sessions, blks_hit > 0, "
        "tup_returned > "
        "900,"
        " deadlocks, temp_files FROM pg_stat_database WHERE datname = 'counted'",
        "t|t|t|t|2|t|t|0|0\nSELECT 1\n");
    SQL(q, "DROP DATABASE counted", "DROP DATABASE\n");
}

/* Counting only the latched descents, which follow a miss, would make a worse pool show a better hit rate. */
static void index_pages_are_hits_without_a_latch(void **state)
{
    Sql *q = *state;
    SQL(q, "CREATE TABLE keyed (a int PRIMARY KEY); INSERT INTO keyed SELECT generate_series(1, 5000)",
        "CREATE TABLE\nINSERT 0 5000\n");
    const char *plan = sql_answer(q, "EXPLAIN (ANALYZE, BUFFERS) SELECT FROM keyed WHERE a = 0");
    assert_non_null(strstr(plan, "Buffers: shared hit=2\n")); /* the root and a leaf */
}

static void changes_of_tables_are_counted(void **state)
{
    Sql *q = *state;
    const char *counts =
        "SELECT n_tup_ins, n_tup_upd, n_tup_del, n_mod_since_analyze, analyze_count, last_analyze IS NULL, "
        "last_autoanalyze IS NULL FROM pg_stat_all_tables WHERE relname = 'changed'";
    SQL(q, "CREATE TABLE changed (a int, b int); INSERT INTO changed SELECT i, i FROM generate_series(1, 100) i",
        "CREATE TABLE\nINSERT 0 100\n");
    SQL(q, "UPDATE changed SET b = 0 WHERE a <= 20; DELETE FROM changed WHERE a <= 5", "UPDATE 20\nDELETE 5\n");
    SQL(q, "BEGIN; DELETE FROM changed; ROLLBACK", "BEGIN\nDELETE 95\nROLLBACK\n");
    SQL(q, counts, "100|20|100|125|0|t|t\nSELECT 1\n");
    SQL(q, "ANALYZE changed; INSERT INTO changed VALUES (1)", "ANALYZE\nINSERT 0 1\n");
    SQL(q, counts, "101|20|100|1|1|f|t\nSELECT 1\n");
}

static void wait_for(Sql *q, const char *sql, const char *answer)
{
    for (int i = 0; strcmp(sql_answer(q, sql), answer) != 0; i++) {
        assert_true(i < 12000);
        os_sleep_us(10 * 1000);
    }
}

static void busy_tables_are_analysed(void **state)
{
    static const char *const settings[] = {"buffer_pool_size", "16MB", "undo_memory",        "4MB",
                                           "direct_io",        "off",  "autovacuum_naptime", "1"};
    const char *rows = "SELECT reltuples FROM pg_class WHERE relname = 'busy'";
    Sql own, *q = &own;
    (void)state;
    sql_open(q);
    session_close(q->session);
    sql_close_engine(q, true);
    assert_int_equal(simdisk_vfs(q->disk, &q->err, &q->vfs), ST_OK);
    const EngineOptions o = {.vfs = q->vfs, .budget = &q->root, .settings = settings, .n_settings = 4};
    assert_int_equal(engine_open(&o, &q->err, &q->engine), ST_OK);
    q->session = sql_session(q);
    SQL(q, "CREATE TABLE busy (a int PRIMARY KEY); CREATE TABLE idle (a int); INSERT INTO idle VALUES (1)",
        "CREATE TABLE\nCREATE TABLE\nINSERT 0 1\n");
    SQL(q, "PREPARE find AS SELECT * FROM busy WHERE a > 3", "PREPARE\n");
    SQL(q, "INSERT INTO busy SELECT * FROM generate_series(1, 1000)", "INSERT 0 1000\n");
    wait_for(q, rows, "1000\nSELECT 1\n");
    SQL(q,
        "SELECT relname, n_mod_since_analyze, autoanalyze_count, last_autoanalyze <= now() FROM pg_stat_user_tables "
        "ORDER BY 1",
        "busy|0|1|t\nidle|1|0|~\nSELECT 2\n");
    /* What is not committed does not count. */
    SQL(q,
        "BEGIN; LOCK TABLE busy IN SHARE ROW EXCLUSIVE MODE; INSERT INTO busy SELECT * FROM generate_series(1001, "
        "3000)",
        "BEGIN\nLOCK TABLE\nINSERT 0 2000\n");
    SQL(q, "COMMIT", "COMMIT\n");
    wait_for(q, rows, "3000\nSELECT 1\n");
    sql_close(q);
}

static void log_and_checkpoints_are_counted(void **state)
{
    Sql *q = *state;
    const char *asked = "SELECT checkpoints_req FROM pg_stat_bgwriter";
    long long before = atoll(sql_answer(q, asked));
    SQL(q, "CHECKPOINT", "CHECKPOINT\n");
    assert_true(atoll(sql_answer(q, asked)) > before);
    SQL(q,
        "SELECT wal_records > 100, wal_bytes > 10000, wal_write > 0, wal_sync > 0, stats_reset <= now() FROM "
        "pg_stat_wal",
        "t|t|t|t|t\nSELECT 1\n");
    SQL(q, "SELECT buffers_checkpoint > 0, checkpoint_write_time >= 0 FROM pg_stat_bgwriter", "t|t\nSELECT 1\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(waits_are_shown),
        cmocka_unit_test(transactions_are_shown),
        cmocka_unit_test(databases_are_counted),
        cmocka_unit_test(changes_of_tables_are_counted),
        cmocka_unit_test(busy_tables_are_analysed),
        cmocka_unit_test(log_and_checkpoints_are_counted),
        cmocka_unit_test(index_pages_are_hits_without_a_latch),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
