/*
 * What saves disk space, through SQL on the simulated disk: that it does, and what a power cut leaves.
 *
 * A story is a list of steps. After a cut within a step, the table t is as before that step or as after it, and the
 * verifier finds nothing. The engines have no threads. RDB_CRASH_FULL cuts each step more often.
 */
#include "base/rng.h"
#include "boot/boot.h"
#include "session/replica/replica.h"
#include "storage/follow/follow_int.h"
#include "storage/object/page_owner.h"
#include "storage/storage_int.h"
#include "unit/session/sql_fixture.h"

enum { MB = 1 << 20, DIGEST_BYTES = 128, PURGE_PASSES = 3, FULL_CUTS = 12 };

#define DIGEST "SELECT count(*), sum(id), sum(length(note)) FROM t"
#define ROWS "SELECT i AS id, i || repeat('x', 900) AS note FROM generate_series(1, 2800) i"
#define LONG_VALUE "(SELECT string_agg(md5(i::text), '') FROM generate_series(1, 900) i)"

typedef struct Story {
    Sql made; /* the disks are on its budget */
    Sql q;
    Session *other;
    Rng rng;
} Story;

static void run(Sql *q, Session *s, const char *text)
{
    if (sql_run(s, text, &q->answer) != ST_OK) {
        sql_fail(text, session_error(s));
    }
}

/* Takes the disk over. */
static void start(Sql *q, SimDisk *disk)
{
    const char *const settings[] = {"buffer_pool_size",          "2MB", "max_connections", "20",
                                    "max_prepared_transactions", "1"};
    sql_prepare(q);
    simdisk_free(q->disk);
    q->disk = disk;
    assert_int_equal(simdisk_vfs(disk, &q->err, &q->vfs), ST_OK);
    const EngineOptions o = {.vfs = q->vfs,
                             .budget = &q->root,
                             .settings = settings,
                             .n_settings = ARRAY_LEN(settings) / 2,
                             .no_threads = true};
    if (engine_open(&o, &q->err, &q->engine) != ST_OK) {
        sql_fail("engine_open", &q->err);
    }
    q->session = sql_session(q);
}

static void print_problem(void *arg, const char *text)
{
    (void)arg;
    print_error("%s\n", text);
}

static void verify_and_stop(Sql *q)
{
    CatalogCheck check = {.report = print_problem};
    session_close(q->session);
    if (engine_check(q->engine, &check, &q->err) != ST_OK) {
        sql_fail("engine_check", &q->err);
    }
    assert_int_equal(check.problems, 0);
    sql_close_engine(q, false);
    sql_done(q);
}

/* Does the work of the background threads. */
static void settle(Sql *q)
{
    uint64_t left = 0;
    for (unsigned i = 0; i < PURGE_PASSES; i++) {
        assert_int_equal(txn_purge(&q->cx, engine_txns(q->engine), &left), ST_OK);
        assert_int_equal(store_tick(&q->cx, engine_store(q->engine)), ST_OK);
    }
}

static void begin_story(Story *s, const char *setup)
{
    SimDisk *disk = NULL;
    sql_open(&s->made);
    run(&s->made, s->made.session, setup);
    session_close(s->made.session);
    sql_close_engine(&s->made, true);
    assert_int_equal(simdisk_survivor(s->made.disk, 0, &s->made.err, &disk), ST_OK);
    assert_int_equal(simdisk_record(disk, true, &s->made.err), ST_OK);
    start(&s->q, disk);
    s->other = sql_session(&s->q);
    rng_seed(&s->rng, 1);
}

static void end_story(Story *s)
{
    session_close(s->other);
    verify_and_stop(&s->q);
    sql_done(&s->made);
}

static void take_digest(Sql *q, char out[DIGEST_BYTES])
{
    Session *reader = sql_session(q);
    strbuf_reset(&q->answer);
    run(q, reader, DIGEST);
    (void)snprintf(out, DIGEST_BYTES, "%.*s", (int)q->answer.len, q->answer.p);
    session_close(reader);
}

/* Recovery must not leave the rows of a released extent in the file, where a repair would find them. */
static void assert_no_stray_rows(Sql *q)
{
    static alignas(FILE_ALIGN_MAX) uint8_t page[PAGE_BYTES];
    Store *store = engine_store(q->engine);
    const PageHeader *h = page_header_const(page);
    for (uint64_t i = 0; i < (uint64_t)store->space.n_extents * EXTENT_PAGES; i++) {
        assert_int_equal(file_read(store->data, page, FILE_ALIGN_MAX, i * PAGE_BYTES, &q->err), ST_OK);
        StoreObject *o = h->type == PAGE_TABLE ? object_if_open(store, (ObjId){h->object}) : NULL;
        assert_true(o == NULL || object_page_ordinal(o, (PageId){i}) != ORDINAL_NONE);
        object_close(o);
    }
}

static void cut(Story *s, uint64_t io, const char *before, const char *after)
{
    char found[DIGEST_BYTES];
    Sql q;
    SimDisk *survivor = NULL;
    assert_int_equal(simdisk_survivor_at(s->q.disk, io, rng_next(&s->rng), &s->q.err, &survivor), ST_OK);
    start(&q, survivor);
    take_digest(&q, found);
    assert_string_equal(found, strcmp(found, before) == 0 ? before : after);
    assert_no_stray_rows(&q);
    verify_and_stop(&q);
}

/* Cuts the power within the step and at its end. */
static void step(Story *s, const char *text)
{
    char before[DIGEST_BYTES], after[DIGEST_BYTES];
    settle(&s->q);
    take_digest(&s->q, before);
    const uint64_t first = simdisk_io_count(s->q.disk);
    run(&s->q, s->q.session, text);
    settle(&s->q);
    const uint64_t last = simdisk_io_count(s->q.disk);
    take_digest(&s->q, after);
    for (unsigned i = getenv("RDB_CRASH_FULL") != NULL ? FULL_CUTS : 1; i > 0; i--) {
        cut(s, first + rng_below(&s->rng, last - first + 1), before, after);
    }
    cut(s, last, after, after);
}

static uint64_t used_bytes(Story *s)
{
    settle(&s->q);
    return simdisk_used_bytes(s->q.disk);
}

static int64_t number(Story *s, const char *query)
{
    return strtoll(sql_answer(&s->q, query), NULL, 10);
}

/* ---- dropped storage ---- */

static void an_old_snapshot_keeps_no_dropped_storage(void **state)
{
    static const char *const drops[] = {"TRUNCATE u", "ALTER TABLE u ALTER note TYPE int USING 1", "DROP TABLE u"};
    Story s;
    (void)state;
    begin_story(&s, "CREATE TABLE t AS SELECT 1 AS id, 'a' AS note");
    run(&s.q, s.other, "BEGIN ISOLATION LEVEL REPEATABLE READ; DECLARE c CURSOR FOR TABLE t");
    for (size_t i = 0; i < ARRAY_LEN(drops); i++) {
        run(&s.q, s.q.session,
            "DROP TABLE IF EXISTS u; CREATE TABLE u AS " ROWS "; UPDATE u SET note = " LONG_VALUE " WHERE id < 4");
        run(&s.q, s.q.session, "UPDATE u SET note = '' WHERE id = 1; DELETE FROM u WHERE id % 50 = 2");
        const uint64_t used = used_bytes(&s);
        step(&s, drops[i]);
        assert_true(used_bytes(&s) + MB <= used);
    }
    /* These rows get pages that undo records and pending frees of u still name. */
    step(&s, "INSERT INTO t " ROWS "; INSERT INTO t SELECT 0, " LONG_VALUE "; CHECKPOINT");
    SQL_AS(&s.q, s.other, "TABLE t", "1|a\nSELECT 1\n");
    end_story(&s);
}

/* ---- deletes of frozen rows ---- */

static void frozen_rows_are_deleted_in_place(void **state)
{
    Story s;
    (void)state;
    begin_story(&s, "CREATE TABLE t AS " ROWS "; ALTER TABLE t ADD PRIMARY KEY (id); CREATE EXTENSION pgstattuple");
    run(&s.q, s.q.session, "VACUUM FREEZE t");
    const int64_t frozen = number(&s, "SELECT rustdb_disk_size('t')");
    step(&s, "BEGIN; DELETE FROM t WHERE id % 9 = 0; CHECKPOINT; DELETE FROM t WHERE id % 9 = 1");
    run(&s.q, s.q.session, "ROLLBACK");
    run(&s.q, s.other, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1");
    step(&s, "DELETE FROM t WHERE id % 10 = 3");
    SQL_AS(&s.q, s.other, "SELECT count(*), count(DISTINCT xmin::text) FROM t; COMMIT", "2800|1\nSELECT 1\nCOMMIT\n");
    step(&s, "VACUUM FREEZE t");
    step(&s, "DELETE FROM t WHERE id > 1000");
    run(&s.q, s.q.session, "VACUUM FREEZE t");
    assert_int_equal(number(&s, "SELECT count(*) FROM t"), 900);
    assert_true(number(&s, "SELECT rustdb_disk_size('t')") <= frozen + frozen / 10);

    /* The pages that have become empty take new rows. */
    const int64_t length = number(&s, "SELECT table_len FROM pgstattuple('t')");
    step(&s, "INSERT INTO t " ROWS " WHERE i > 1000");
    assert_in_range(number(&s, "SELECT table_len FROM pgstattuple('t')"), 0, length + MB / 2); /* its last extent */
    end_story(&s);
}

static void delete_meanwhile(void *arg)
{
    Story *s = arg;
    run(&s->q, s->other, "DELETE FROM t WHERE id = 1001");
}

static void delete_in_a_thread(void *arg)
{
    OsThread *thread = NULL;
    assert_int_equal(os_thread_start("delete", delete_meanwhile, arg, NULL, &thread), ST_OK);
    os_thread_join(thread);
}

static void a_new_row_group_misses_no_delete(void **state)
{
    Story s;
    SyncHooks *hooks = sync_hooks_new();
    (void)state;
    begin_story(&s, "CREATE TABLE t AS " ROWS);
    run(&s.q, s.q.session, "VACUUM FREEZE t");
    run(&s.q, s.q.session, "DELETE FROM t WHERE id % 10 = 0");
    settle(&s.q);
    sync_hooks_set(hooks, "frozen.before_switch", delete_in_a_thread, &s);
    sync_hooks_enter(hooks);
    step(&s, "VACUUM FREEZE t");
    sync_hooks_enter(NULL);
    sync_hooks_free(hooks);
    assert_int_equal(number(&s, "SELECT count(*) FROM t"), 2800 - 280 - 1);
    end_story(&s);
}

static void patches_of_narrow_rows_get_pages_of_their_own(void **state)
{
    Story s;
    (void)state;
    begin_story(&s, "CREATE TABLE t AS SELECT i AS id, NULL::text AS note FROM generate_series(1, 160000) i");
    run(&s.q, s.q.session, "VACUUM FREEZE t");
    const int64_t frozen = number(&s, "SELECT rustdb_disk_size('t')");
    step(&s, "DELETE FROM t WHERE id % 1000 = 0");
    assert_int_equal(number(&s, "SELECT count(*) FROM t"), 160000 - 160);
    assert_true(number(&s, "SELECT rustdb_disk_size('t')") <= frozen + frozen / 10);
    run(&s.q, s.q.session, "VACUUM FREEZE t");
    end_story(&s);
}

/* ---- empty pages ---- */

static void empty_pages_go_to_other_tables(void **state)
{
    Story s;
    (void)state;
    begin_story(&s, "CREATE TABLE t AS " ROWS "; CREATE INDEX by_note ON t (note)");
    run(&s.q, s.q.session, "DELETE FROM t WHERE id < 2800");
    step(&s, "VACUUM t");
    assert_true(number(&s, "SELECT rustdb_disk_size('t')") < 2 * MB);
    assert_true(number(&s, "SELECT pg_relation_size('by_note')") < MB);

    const uint32_t extents = engine_store(s.q.engine)->space.n_extents;
    run(&s.q, s.q.session, "CREATE TABLE u AS " ROWS);
    assert_int_equal(engine_store(s.q.engine)->space.n_extents, extents);
    step(&s, "INSERT INTO t " ROWS " LIMIT 900");
    run(&s.q, s.q.session, "DROP TABLE t; ALTER TABLE u RENAME TO t");
    run(&s.q, s.q.session, "VACUUM FREEZE t");
    run(&s.q, s.q.session, "DELETE FROM t");
    step(&s, "VACUUM t");
    assert_true(number(&s, "SELECT pg_table_size('t')") < MB);
    end_story(&s);
}

static void a_lock_outlives_the_page_where_it_was_taken(void **state)
{
    Story s;
    (void)state;
    begin_story(&s, "CREATE TABLE t AS " ROWS " LIMIT 1800; CREATE INDEX ON t (length(note))");
    run(&s.q, s.q.session, "BEGIN; SELECT FROM t WHERE id = 1800 FOR KEY SHARE; PREPARE TRANSACTION 'p'");
    run(&s.q, s.other, "BEGIN; SAVEPOINT a; SELECT FROM t WHERE id = 1800 FOR KEY SHARE");
    run(&s.q, s.q.session, "DELETE FROM t WHERE id < 1800");
    settle(&s.q);
    run(&s.q, s.q.session, "VACUUM t");
    run(&s.q, s.q.session, "UPDATE t SET note = ''");
    step(&s, "VACUUM t");
    assert_true(number(&s, "SELECT pg_table_size('t')") < MB);
    run(&s.q, s.other, "ROLLBACK TO a; COMMIT");
    assert_int_equal(sql_run(s.other, "SELECT FROM t FOR UPDATE NOWAIT", &s.q.answer), ST_LOCK_NOT_AVAILABLE);
    run(&s.q, s.q.session, "ROLLBACK PREPARED 'p'");
    end_story(&s);
}

/* ---- repeated keys ---- */

static void repeated_keys_are_stored_once(void **state)
{
    Story s;
    (void)state;
    begin_story(&s, "CREATE TABLE t (id int, note text); CREATE INDEX grown ON t (note)");
    step(&s, "INSERT INTO t SELECT i, 'state ' || nullif(i % 3, 0) FROM generate_series(1, 16000) i");
    run(&s.q, s.q.session, "CREATE INDEX built ON t USING gin ((ARRAY[id / 8]))");
    assert_true(number(&s, "SELECT greatest(pg_relation_size('grown'), pg_relation_size('built'))") < 16000L * 8);
    step(&s, "DELETE FROM t WHERE id % 7 > 1; COMMIT; BEGIN; UPDATE t SET note = NULL; CHECKPOINT; ROLLBACK");
    end_story(&s);
}

/* ---- long keys ---- */

static void cut_keys_are_undone_and_purged(void **state)
{
    Story s;
    (void)state;
    begin_story(&s, "CREATE TABLE t (id int, note text PRIMARY KEY)");
    step(&s, "INSERT INTO t SELECT i, repeat('x', 4000 + i) FROM generate_series(1, 80) i");
    step(&s, "CREATE INDEX ON t (upper(note) DESC, id); UPDATE t SET note = id || note WHERE id % 2 = 0");
    step(&s, "DELETE FROM t WHERE note > repeat('x', 4050)");
    assert_int_equal(number(&s, "SELECT count(*) FROM t"), 65);
    end_story(&s);
}

/* ---- temporary tables ---- */

static void temporary_rows_are_not_logged(void **state)
{
    Story s;
    (void)state;
    begin_story(&s, "CREATE TABLE t (id int PRIMARY KEY, note text)");
    Store *store = engine_store(s.q.engine);
    const Lsn before = wal_end(store);
    step(&s, "CREATE TEMP TABLE work AS " ROWS "; ALTER TABLE work ADD PRIMARY KEY (id); CREATE INDEX ON work (note)");
    assert_true(wal_end(store).v - before.v < MB / 8);

    /* The checkpoint lists deleted rows and long values that wait for purge. */
    run(&s.q, s.other, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1");
    run(&s.q, s.q.session, "DROP INDEX work_note_idx; UPDATE work SET note = " LONG_VALUE " WHERE id < 4");
    step(&s, "UPDATE work SET note = '' WHERE id < 4; DELETE FROM work WHERE id > 2700; COMMIT; CHECKPOINT");
    run(&s.q, s.other, "COMMIT");

    /* The checkpoint writes the undo of a transaction that has changed both kinds of tables. */
    run(&s.q, s.q.session,
        "BEGIN; INSERT INTO t VALUES (1, " LONG_VALUE "); DELETE FROM work WHERE id = 2000; SAVEPOINT a;"
        "INSERT INTO t VALUES (2, " LONG_VALUE "); INSERT INTO work VALUES (0, " LONG_VALUE "); CHECKPOINT");
    step(&s, "UPDATE work SET id = -id WHERE id = 2500; ROLLBACK TO a; INSERT INTO t VALUES (3)");
    step(&s, "COMMIT");
    assert_int_equal(number(&s, "SELECT count(*) FROM work WHERE id >= 0"), 2699);
    end_story(&s);
}

static void checkpoints_write_no_temporary_rows(void **state)
{
    Story s;
    BufStats before, after;
    (void)state;
    begin_story(&s, "SELECT 1");
    run(&s.q, s.q.session, "CREATE TEMP TABLE work AS " ROWS " LIMIT 400; COMMIT; CHECKPOINT");
    buf_stats(engine_store(s.q.engine), &before);
    run(&s.q, s.q.session, "UPDATE work SET id = -id; COMMIT; CHECKPOINT");
    buf_stats(engine_store(s.q.engine), &after);
    assert_int_equal(after.writes, before.writes);
    end_story(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_old_snapshot_keeps_no_dropped_storage),
        cmocka_unit_test(frozen_rows_are_deleted_in_place),
        cmocka_unit_test(a_new_row_group_misses_no_delete),
        cmocka_unit_test(patches_of_narrow_rows_get_pages_of_their_own),
        cmocka_unit_test(empty_pages_go_to_other_tables),
        cmocka_unit_test(a_lock_outlives_the_page_where_it_was_taken),
        cmocka_unit_test(repeated_keys_are_stored_once),
        cmocka_unit_test(cut_keys_are_undone_and_purged),
        cmocka_unit_test(temporary_rows_are_not_logged),
        cmocka_unit_test(checkpoints_write_no_temporary_rows),
    };
    cmocka_set_test_filter(getenv("RDB_CASE"));
    return cmocka_run_group_tests(tests, NULL, NULL);
}
