/*
 * Concurrent index builds against writers, purge, interrupts and power cuts. Most tests run a second session from
 * a sync point of the builder, on the builder's own thread: a writer that had to wait for the build would hang them. All end with the verifier.
 */
#include "base/rng.h"
#include "catalog/catalog.h"
#include "os/thread.h"
#include "session/services.h"
#include "sql_fixture.h"
#include "txn/txn_int.h"

static const char table[] = "CREATE TABLE t (k int PRIMARY KEY, v int, s text) WITH (autovacuum_enabled = off); "
                            "INSERT INTO t SELECT i, 301 - i, 'row ' || i FROM generate_series(1, 300) i";
static const char state_of_i[] = "SELECT indisready, indisvalid FROM pg_index WHERE indexrelid = 'i'::regclass";
static const char *const life_of_i[] = {"CREATE UNIQUE INDEX CONCURRENTLY i ON t ((v + 1)) INCLUDE (s) WHERE k % 5 > 0",
                                        "REINDEX TABLE CONCURRENTLY t", "DROP INDEX CONCURRENTLY i"};

typedef struct Fixture {
    Sql q; /* its session builds */
    Session *writer;
    SyncHooks *hooks;
    const char *text; /* what the writer runs at a sync point */
    unsigned calls, chosen;
    atomic_uint writes; /* transactions of the free-running writers */
} Fixture;

/* ---- helpers, for any thread ---- */

/* `expected` NULL: anything but an error. */
static void expect(Sql *q, Session *s, const char *text, const char *expected)
{
    StrBuf out;
    strbuf_init(&out, &q->disk_budget);
    Status st = sql_run(s, text, &out);
    if (expected != NULL ? strstr(out.p, expected) == NULL : st != ST_OK) {
        fprintf(stderr, "%s\nanswered\n%s", text, out.p);
        abort();
    }
    strbuf_done(&out);
}

static void make_durable(Sql *q)
{
    Store *store = engine_store(q->engine);
    assert_int_equal(wal_wait(&q->cx, store, wal_end(store)), ST_OK);
}

static TxnStats stats_of(Sql *q)
{
    TxnStats stats;
    txn_stats(catalog_txns(q->session->view.catalog), &stats);
    return stats;
}

static void print_problem(void *arg, const char *text)
{
    (void)arg;
    fprintf(stderr, "%s\n", text);
}

static void verify(Sql *q)
{
    CatalogCheck check = {.report = print_problem};
    make_durable(q);
    assert_int_equal(engine_check(q->engine, &check, &q->err), ST_OK);
    assert_int_equal(check.problems, 0);
    assert_int_equal(stats_of(q).stale_tids, 0);
}

static int setup(void **state)
{
    Fixture *f = calloc(1, sizeof *f);
    sql_open(&f->q);
    expect(&f->q, f->q.session, table, NULL);
    f->writer = sql_session(&f->q);
    f->hooks = sync_hooks_new();
    sync_hooks_enter(f->hooks);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    Fixture *f = *state;
    sync_hooks_enter(NULL);
    session_close(f->writer);
    verify(&f->q);
    sql_close(&f->q);
    sync_hooks_free(f->hooks);
    free(f);
    return 0;
}

static void at_every_point(Fixture *f, void (*fn)(void *arg))
{
    sync_hooks_set(f->hooks, "index.step_committed", fn, f);
    sync_hooks_set(f->hooks, "index.snapshot_taken", fn, f);
    sync_hooks_set(f->hooks, "index.before_merge", fn, f);
}

/* ---- writers, rollback and purge in every phase ---- */

/* Purge frees what it may, and the next call's rows take the slots. The last change is left for a later phase to purge. */
static void churn(void *arg)
{
    Fixture *f = arg;
    char text[512];
    unsigned n = ++f->calls;
    snprintf(text, sizeof text,
             "BEGIN; INSERT INTO t VALUES (-1, -1); UPDATE t SET v = -v WHERE k BETWEEN 200 AND 210; ROLLBACK; "
             "INSERT INTO t VALUES (1000 + %u, 1000 + %u); DELETE FROM t WHERE k = %u",
             n, n, n);
    expect(&f->q, f->writer, text, NULL);
    make_durable(&f->q);
    expect(&f->q, f->writer, "VACUUM", NULL);
    expect(&f->q, f->writer, "UPDATE t SET v = v + 10000 WHERE k > 290; UPDATE t SET v = v + 10000 WHERE k > 295",
           NULL);
}

static void writers_in_every_phase(void **state)
{
    Fixture *f = *state;
    at_every_point(f, churn);
    for (unsigned i = 0; i < ARRAY_LEN(life_of_i); i++) {
        expect(&f->q, f->q.session, life_of_i[i], NULL);
        verify(&f->q);
    }
    assert_int_equal(stats_of(&f->q).index_sweeps, 0);
}

/* Rows that got their entries from writers and died before the build's snapshot are purged only once the index is valid. */
static void purge_comes_late(void **state)
{
    Fixture *f = *state;
    Session *reader = sql_session(&f->q);
    expect(&f->q, reader, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1", NULL);
    at_every_point(f, churn);
    expect(&f->q, f->q.session, life_of_i[0], NULL);
    expect(&f->q, reader, "SET enable_seqscan = off; SELECT k FROM t WHERE v + 1 = 301 AND k % 5 > 0", "1\nSELECT 1\n");
    session_close(reader);
}

/* ---- uniqueness ---- */

static void write_once(void *arg)
{
    Fixture *f = arg;
    if (f->calls++ == 0) {
        expect(&f->q, f->writer, f->text, NULL);
    }
}

static void commit_writer(void *arg)
{
    Fixture *f = arg;
    expect(&f->q, f->writer, "COMMIT", NULL);
}

static void roll_back_writer(void *arg)
{
    Fixture *f = arg;
    expect(&f->q, f->writer, "ROLLBACK", NULL);
}

/* Row 300 has v = 1. The writer takes this key when the build has read the row but not yet inserted its entry. */
static void writer_takes_an_unmerged_key(void **state)
{
    static const struct {
        const char *text;
        void (*when_awaited)(void *arg);
        bool unique;
    } cases[] = {
        {"INSERT INTO t VALUES (301, 1)", NULL, false},
        {"INSERT INTO t VALUES (301, 1); DELETE FROM t WHERE k = 300", NULL, true},
        {"INSERT INTO t VALUES (301, 1); DELETE FROM t WHERE k = 301", NULL, true},
        {"UPDATE t SET k = 301 WHERE k = 300", NULL, true},
        {"BEGIN; INSERT INTO t VALUES (301, 1)", commit_writer, false},
        {"BEGIN; INSERT INTO t VALUES (301, 1)", roll_back_writer, true},
        {"BEGIN; INSERT INTO t VALUES (301, 1); COMMIT; BEGIN; DELETE FROM t WHERE k = 300", commit_writer, true},
        {"BEGIN; INSERT INTO t VALUES (301, 1); COMMIT; BEGIN; DELETE FROM t WHERE k = 300", roll_back_writer, false},
    };
    Fixture *f = *state;
    sync_hooks_set(f->hooks, "index.before_merge", write_once, f);
    for (unsigned i = 0; i < ARRAY_LEN(cases); i++) {
        f->text = cases[i].text;
        f->calls = 0;
        sync_hooks_set(f->hooks, "lock.txn_wait.queued", cases[i].when_awaited, f);
        SQL(&f->q, "CREATE UNIQUE INDEX CONCURRENTLY i ON t (v)",
            cases[i].unique ? "CREATE INDEX\n" : "ERROR 23505: could not create unique index \"i\"\n");
        SQL(&f->q, state_of_i, cases[i].unique ? "t|t\nSELECT 1\n" : "f|f\nSELECT 1\n");
        expect(&f->q, f->writer, "DROP INDEX i; DELETE FROM t WHERE k >= 300; INSERT INTO t VALUES (300, 1)", NULL);
    }
}

static void try_constraints(void *arg)
{
    Fixture *f = arg;
    expect(&f->q, f->writer, "UPDATE t SET v = 301 - v WHERE k IN (1, 300)", "UPDATE 2");
    expect(&f->q, f->writer, "INSERT INTO t VALUES (301, 1)", "unique constraint \"t_v_key\"");
    expect(&f->q, f->writer, "INSERT INTO t VALUES (1, 0)", "unique constraint \"t_pkey\"");
    expect(&f->q, f->writer, "INSERT INTO t VALUES (1, 0) ON CONFLICT (k) DO NOTHING", "INSERT 0 0");
}

static void constraints_hold_during_a_rebuild(void **state)
{
    Fixture *f = *state;
    SQL(&f->q, "ALTER TABLE t ADD UNIQUE (v) DEFERRABLE", "ALTER TABLE\n");
    at_every_point(f, try_constraints);
    SQL(&f->q, "REINDEX TABLE CONCURRENTLY t", "REINDEX\n");
}

/* ---- progress and size ---- */

static void look_at_progress(void *arg)
{
    Fixture *f = arg;
    f->calls++;
    expect(&f->q, f->writer,
           "SELECT phase, blocks_done = blocks_total, tuples_total, tuples_done FROM pg_stat_progress_create_index",
           "building index: loading tuples in tree|t|300|0\n");
}

static void progress_is_shown(void **state)
{
    Fixture *f = *state;
    sync_hooks_set(f->hooks, "index.before_merge", look_at_progress, f);
    SQL(&f->q, "CREATE INDEX CONCURRENTLY ON t (v)", "CREATE INDEX\n");
    assert_int_equal(f->calls, 1);
    SQL(&f->q, "SELECT * FROM pg_stat_progress_create_index", "SELECT 0\n");
}

/* A writer's entry at the end of the tree makes every entry of the build one in the middle. */
static void leaves_are_well_filled(void **state)
{
    Fixture *f = *state;
    SQL(&f->q, "INSERT INTO t SELECT i, i, repeat(md5(i::text), 6) FROM generate_series(301, 4000) i",
        "INSERT 0 3700\n");
    f->text = "INSERT INTO t VALUES (0, 0, 'zzz')";
    sync_hooks_set(f->hooks, "index.before_merge", write_once, f);
    SQL(&f->q, "SET work_mem = '256kB'", "SET\n");
    SQL(&f->q, "CREATE INDEX CONCURRENTLY i ON t (s)", "CREATE INDEX\n");
    SQL(&f->q, "CREATE INDEX j ON t (s); SELECT pg_relation_size('i') < 1.1 * pg_relation_size('j')",
        "CREATE INDEX\nt\nSELECT 1\n");
}

/* ---- failures ---- */

/* Removes what a failed statement of life_of_i may have left; this needs the table's lock. */
static void clean_up(Sql *q, Session *s)
{
    expect(q, s, "DROP INDEX IF EXISTS i, i_ccnew, i_ccold, t_pkey_ccnew, t_pkey_ccold", NULL);
    expect(q, s, "SELECT indexrelid::regclass, indisvalid FROM pg_index WHERE indrelid = 't'::regclass",
           "t_pkey|t\nSELECT 1\n");
}

/* The answer of the first statement that fails; NULL if none does. */
static const char *live_until_failure(Fixture *f)
{
    for (unsigned i = 0; i < ARRAY_LEN(life_of_i); i++) {
        const char *answer = sql_answer(&f->q, life_of_i[i]);
        if (strstr(answer, "ERROR") != NULL) {
            return answer;
        }
    }
    return NULL;
}

static void cancel_at_chosen(void *arg)
{
    Fixture *f = arg;
    if (f->calls++ == f->chosen) {
        session_interrupt(f->q.session, INTR_CANCEL);
    }
}

static void cancel_in_every_phase(void **state)
{
    Fixture *f = *state;
    at_every_point(f, cancel_at_chosen);
    for (const char *error; (error = live_until_failure(f)) != NULL; f->chosen++, f->calls = 0) {
        assert_string_equal(error, "ERROR 57014: canceling statement due to user request\n");
        expect(&f->q, f->writer, "UPDATE t SET v = v + 1000 WHERE k < 20", NULL);
        clean_up(&f->q, f->writer);
    }
    assert_int_equal(f->chosen, f->calls); /* none was overlooked */
}

/* What purge does at the limit of undo, without the wait for it. */
static void cancel_snapshot_and_purge(void *arg)
{
    Fixture *f = arg;
    TxnSystem *ts = catalog_txns(f->writer->view.catalog);
    expect(&f->q, f->writer, "DELETE FROM t WHERE k < 100", NULL);
    uint64_t now = atomic_load(&ts->published);
    atomic_store(&ts->oldest_valid, now);
    atomic_store(&ts->cancelling.revoked, now);
    make_durable(&f->q);
    expect(&f->q, f->writer, "VACUUM", NULL);
}

static void snapshot_is_cancelled(void **state)
{
    Fixture *f = *state;
    sync_hooks_set(f->hooks, "index.merge.snapshot_checked", cancel_snapshot_and_purge, f);
    SQL(&f->q, "CREATE INDEX CONCURRENTLY i ON t (v)", "ERROR 72000: snapshot too old\n");
    SQL(&f->q, state_of_i, "f|f\nSELECT 1\n");
}

/* Recovers a copy of the disk as it is now, with a writer under way. Every other copy loses some of what was not yet synchronized. */
static void cut_power(void *arg)
{
    Fixture *f = arg;
    Sql found = {0};
    sync_hooks_enter(NULL);
    churn(f);
    expect(&f->q, f->writer, "BEGIN; UPDATE t SET v = -v WHERE k BETWEEN 100 AND 120", NULL);
    if (f->calls % 3 != 0) {
        make_durable(&f->q);
    }
    sql_prepare(&found);
    simdisk_free(found.disk);
    assert_int_equal(simdisk_survivor(f->q.disk, f->calls % 2 == 0 ? UINT64_MAX : f->calls, &found.err, &found.disk),
                     ST_OK);
    roll_back_writer(f);
    assert_int_equal(sql_try_open_engine(&found, NULL), ST_OK);
    found.session = sql_session(&found);
    SQL(&found, "UPDATE t SET v = -v WHERE v > 0", "UPDATE 300\n");
    verify(&found);
    clean_up(&found, found.session);
    sql_close(&found);
    sync_hooks_enter(f->hooks);
}

static void power_cut_in_every_phase(void **state)
{
    Fixture *f = *state;
    at_every_point(f, cut_power);
    assert_null(live_until_failure(f));
}

/* ---- free-running writers ---- */

enum { WRITERS = 3, KEYS = 40, WRITES_PER_ROUND = 150 };

typedef struct Worker {
    Sql *q;
    Session *session;
    Rng rng;
    OsThread *thread;
    const atomic_bool *stop;
    atomic_uint *writes;
} Worker;

/* Each transaction touches one key, so none deadlocks; v % 1000 determines the key, so v stays unique. */
static void write_randomly(void *arg)
{
    static const char *const statements[] = {"put", "put", "raise", "grow", "remove"};
    Worker *w = arg;
    for (unsigned i = 0; i < WRITES_PER_ROUND && !atomic_load(w->stop); i++) {
        char text[128];
        unsigned key = 1 + (unsigned)rng_below(&w->rng, KEYS);
        const char *first = statements[rng_below(&w->rng, ARRAY_LEN(statements))];
        const char *second = statements[rng_below(&w->rng, ARRAY_LEN(statements))];
        snprintf(text, sizeof text, "BEGIN; EXECUTE %s (%u); EXECUTE %s (%u)", first, key, second, key);
        expect(w->q, w->session, text, NULL);
        os_yield();
        expect(w->q, w->session, "EXECUTE compare", "t\nSELECT 1\n");
        expect(w->q, w->session, rng_below(&w->rng, 4) == 0 ? "ROLLBACK" : "COMMIT", NULL);
        atomic_fetch_add(w->writes, 1);
    }
}

/* However the threads are scheduled, some writes fall into every phase. */
static void let_writers_run(void *arg)
{
    Fixture *f = arg;
    unsigned goal = atomic_load(&f->writes) + WRITERS;
    while (atomic_load(&f->writes) < goal && goal <= WRITERS * WRITES_PER_ROUND) {
        os_sleep_us(100);
    }
}

static void run_beside_writers(Fixture *f, Worker *workers, const char *text)
{
    atomic_bool stop = false;
    atomic_store(&f->writes, 0);
    for (Worker *w = workers; w < workers + WRITERS; w++) {
        w->stop = &stop;
        w->writes = &f->writes;
        assert_int_equal(os_thread_start("writer", write_randomly, w, &f->q.err, &w->thread), ST_OK);
    }
    let_writers_run(f);
    expect(&f->q, f->q.session, text, NULL);
    atomic_store(&stop, true);
    for (Worker *w = workers; w < workers + WRITERS; w++) {
        os_thread_join(w->thread);
    }
}

/* INDEX_STRESS_ROUNDS in the environment makes a longer run of it. */
static void definitions_beside_writers(void **state)
{
    static const char prepare[] =
        "SET enable_seqscan = off; "
        "PREPARE put (int) AS INSERT INTO t (k, v, s) VALUES ($1, 301 - $1, 'new') ON CONFLICT (k) DO UPDATE SET v = "
        "t.v + 1000; "
        "PREPARE raise (int) AS UPDATE t SET v = v + 1000 WHERE k = $1; "
        "PREPARE grow (int) AS UPDATE t SET s = repeat('x', v % 700) WHERE k = $1; "
        "PREPARE remove (int) AS DELETE FROM t WHERE k = $1; "
        "PREPARE compare AS SELECT sum(v) FILTER (WHERE v > 250) = (SELECT sum(v) FROM t WHERE v > 250) "
        "AND sum(v) FILTER (WHERE k < 50) = (SELECT sum(v) FROM t WHERE k < 50) FROM t";
    static const char *const definitions[] = {
        "CREATE UNIQUE INDEX CONCURRENTLY i ON t (v)",
        "ALTER TABLE t ADD w int DEFAULT 7",
        "CREATE INDEX CONCURRENTLY j ON t (length(s), w) WHERE v % 3 > 0",
        "REINDEX TABLE CONCURRENTLY t",
        "DROP INDEX CONCURRENTLY i",
        "REINDEX INDEX CONCURRENTLY t_pkey",
        "ALTER TABLE t DROP w",
    };
    Fixture *f = *state;
    Worker workers[WRITERS];
    const char *asked = getenv("INDEX_STRESS_ROUNDS");
    unsigned long rounds = asked != NULL ? strtoul(asked, NULL, 10) : 4;
    at_every_point(f, let_writers_run);
    for (unsigned i = 0; i < WRITERS; i++) {
        workers[i] = (Worker){.q = &f->q, .session = sql_session(&f->q)};
        rng_seed(&workers[i].rng, i);
        expect(&f->q, workers[i].session, prepare, NULL);
    }
    for (unsigned long round = 0; round < rounds; round++) {
        for (unsigned i = 0; i < ARRAY_LEN(definitions); i++) {
            run_beside_writers(f, workers, definitions[i]);
            if (i == 2 + round % 2) { /* after the builds or after the rebuild */
                verify(&f->q);
            }
        }
    }
    for (unsigned i = 0; i < WRITERS; i++) {
        session_close(workers[i].session);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(writers_in_every_phase, setup, teardown),
        cmocka_unit_test_setup_teardown(purge_comes_late, setup, teardown),
        cmocka_unit_test_setup_teardown(writer_takes_an_unmerged_key, setup, teardown),
        cmocka_unit_test_setup_teardown(constraints_hold_during_a_rebuild, setup, teardown),
        cmocka_unit_test_setup_teardown(progress_is_shown, setup, teardown),
        cmocka_unit_test_setup_teardown(leaves_are_well_filled, setup, teardown),
        cmocka_unit_test_setup_teardown(cancel_in_every_phase, setup, teardown),
        cmocka_unit_test_setup_teardown(snapshot_is_cancelled, setup, teardown),
        cmocka_unit_test_setup_teardown(power_cut_in_every_phase, setup, teardown),
        cmocka_unit_test_setup_teardown(definitions_beside_writers, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
