/*
 * CREATE DATABASE on the simulated disk, from a template that changes after the copy's snapshot, with power cuts.
 */
#include "base/rng.h"
#include "os/thread.h"
#include "session/engine/engine_int.h"
#include "unit/session/sql_fixture.h"

#define OK(q, call) ((call) == ST_OK ? (void)0 : sql_fail(#call, &(q)->err))

enum { CUTS = 8 };

static void run(Sql *q, Session *s, const char *text)
{
    if (sql_run(s, text, &q->answer) != ST_OK) {
        sql_fail(text, session_error(s));
    }
}

static void report(void *arg, const char *text)
{
    (void)arg;
    print_error("%s\n", text);
}

static void start_on(Sql *q, SimDisk *disk)
{
    sql_prepare(q);
    simdisk_free(q->disk);
    q->disk = disk;
    OK(q, sql_try_open_engine(q, NULL));
    q->session = sql_session(q);
}

static void change_template(void *arg)
{
    Sql *q = arg;
    Session *s = sql_session(q);
    run(q, s,
        "UPDATE t SET s = NULL WHERE id % 2 = 0; UPDATE t SET k = 9 WHERE id % 3 = 0; DELETE FROM t WHERE id > 900");
    run(q, s, "INSERT INTO t (k) VALUES (1); CREATE INDEX later ON t (length(s)); CREATE TABLE unborn ()");
    run(q, s, "CHECKPOINT");
    session_close(s);
}

static void change_meanwhile(void *arg)
{
    Sql *q = arg;
    OsThread *thread = NULL;
    OK(q, os_thread_start("writer", change_template, q, &q->err, &thread));
    os_thread_join(thread);
}

/* Asserts that the store is sound, and that the copy is whole if it exists. */
static bool has_copy_after_cut(Sql *before, uint64_t io, uint64_t survive_seed)
{
    Sql q;
    SimDisk *survivor = NULL;
    CatalogCheck check = {.report = report};
    OK(before, simdisk_survivor_at(before->disk, io, survive_seed, &before->err, &survivor));
    start_on(&q, survivor);
    run(&q, q.session, "SELECT count(*) FROM pg_database WHERE datname = 'twin'");
    const bool exists = q.answer.p[0] == '1';
    if (exists) {
        Session *s = sql_session_as(&q, "postgres", "twin");
        SQL_AS(&q, s, "SELECT count(*), max(k), sum(length(s)), to_regclass('later'), to_regclass('unborn') FROM t",
               "1000|4|550000|~|~\nSELECT 1\n");
        run(&q, s, "INSERT INTO t DEFAULT VALUES");
        session_close(s);
    }
    session_close(q.session);
    sql_close_engine(&q, true);
    q.no_threads = true;
    OK(&q, sql_try_open_engine(&q, NULL));
    OK(&q, engine_check(q.engine, &check, &q.err));
    assert_int_equal(check.problems, 0);
    sql_close_engine(&q, false);
    sql_done(&q);
    return exists;
}

static void a_copy_is_whole_or_absent_after_a_power_cut(void **state)
{
    Sql q;
    StrBuf answer;
    SyncHooks *hooks = sync_hooks_new();
    (void)state;
    sql_prepare(&q);
    strbuf_init(&answer, &q.disk_budget);
    OK(&q, simdisk_record(q.disk, true, &q.err));
    OK(&q, sql_try_open_engine(&q, NULL));
    q.session = sql_session(&q);
    run(&q, q.session,
        "CREATE TABLE t (id serial PRIMARY KEY, k int, s text); ALTER TABLE t ALTER s SET STORAGE EXTERNAL;"
        "CREATE INDEX ON t (k); INSERT INTO t (k) SELECT g % 5 FROM generate_series(1, 1000) g;"
        "UPDATE t SET s = repeat('x', id * 100) WHERE id % 100 = 0");
    const uint64_t first = simdisk_io_count(q.disk);
    sync_hooks_set(hooks, "template.held", change_meanwhile, &q);
    sync_hooks_enter(hooks);
    assert_int_equal(sql_run(q.session, "CREATE DATABASE twin TEMPLATE postgres", &answer), ST_OK);
    sync_hooks_enter(NULL);
    sync_hooks_free(hooks);
    OK(&q, wal_wait(&q.cx, engine_store(q.engine), session_gate(q.session)));
    const uint64_t last = simdisk_io_count(q.disk);
    SQL(&q, "TABLE unborn", "SELECT 0\n");

    assert_true(has_copy_after_cut(&q, last, 0));
    assert_false(has_copy_after_cut(&q, first, UINT64_MAX));
    for (uint64_t i = 1; i <= CUTS; i++) { /* They are densest at the end, where the rows are copied. */
        (void)has_copy_after_cut(&q, last - 1 - (last - first) * i * i * i / (CUTS * CUTS * CUTS), mix64(i));
    }
    strbuf_done(&answer);
    sql_close(&q);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_copy_is_whole_or_absent_after_a_power_cut)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
