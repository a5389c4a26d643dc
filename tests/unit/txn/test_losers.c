/*
 * After a crash a thread reads, links and rolls back large transactions. The stories hold it between these steps.
 */
#include "storage/control.h"
#include "storage/wal/kept_log.h"
#include "test_txn_fixture.h"
#include "txn/txn_int.h"

enum { ROWS = 1000 };
typedef enum Step { STEP_NONE, STEP_LINK, STEP_ROLLBACK } Step;

static Tid tids[ROWS];
static TxnId loser;
static ObjectRef untouched, touched_last;
static _Atomic Step allowed;
static _Atomic bool has_linked;
static TxnSystem *_Atomic opened;
static SyncHooks *hooks;

static void hold_until(Step step)
{
    while (opened == NULL || (allowed < step && !atomic_load(&atomic_load(&opened)->losers.stop))) {
        os_sleep_us(100);
    }
}

static void before_links(void *arg)
{
    (void)arg;
    hold_until(STEP_LINK);
}

static void before_rollback(void *arg)
{
    (void)arg;
    has_linked = true;
    hold_until(STEP_ROLLBACK);
}

static void reopen(Fixture *f)
{
    opened = NULL;
    allowed = STEP_NONE;
    has_linked = false;
    open_system(f, false);
    opened = f->ts;
}

/* `running` is a transaction to get rid of, or NULL. */
static void crash(Fixture *f, Txn *running)
{
    SimDisk *after = NULL;
    OK(f, wal_wait(&f->cx, txn_store(f->ts), wal_end(txn_store(f->ts))));
    simdisk_cut_now(f->disk);
    if (running != NULL) {
        txn_abandon(running);
        txn_free(running);
    }
    close_system(f, false);
    OK(f, simdisk_survivor(f->disk, 5, &f->err, &after));
    simdisk_free(f->disk);
    f->disk = after;
    reopen(f);
}

static void insert_into(Fixture *f, Txn *t, ObjectRef ref)
{
    const HeapValue row[3] = {heap_i64(1), heap_i64(1), heap_string("x", 1)};
    TxnTable *table = NULL;
    Tid tid;
    OK(f, txn_table_open(&f->cx, f->ts, ref, &table));
    OK(f, txn_insert(&f->cx, t, table, &shape, row, &tid));
    txn_table_close(table);
}

static void crash_in_a_large_transaction(Fixture *f)
{
    TxnRowResult result;
    Tid now;
    Txn *t = begin(f, TXN_READ_COMMITTED);
    OK(f, txn_create_table(&f->cx, t, &untouched));
    OK(f, txn_create_table(&f->cx, t, &touched_last));
    for (unsigned i = 0; i < ROWS; i++) {
        tids[i] = insert(f, t, i, 1, "x");
    }
    commit(f, t);
    t = begin(f, TXN_READ_COMMITTED);
    for (unsigned i = 1; i < ROWS; i++) {
        assert_int_equal(update(f, t, tids[i], 7, "y"), TXN_ROW_OK);
        OK(f, i % 2 == 0 ? txn_delete(&f->cx, t, f->table, tids[i], (TxnSeen){TS_NONE}, &result, &now) : ST_OK);
        (void)insert(f, t, ROWS + i, 7, "z");
    }
    loser = txn_id(t);
    OK(f, store_checkpoint(&f->cx, txn_store(f->ts)));
    insert_into(f, t, touched_last);
    crash(f, t);
    assert_true(store_has_skipped_log(txn_store(f->ts)));
}

/* A cancelled statement opens a table only if it need not wait. */
static bool opens_at_once(Fixture *f, ObjectRef ref)
{
    _Atomic uint32_t interrupts = INTR_CANCEL;
    Ctx cancelled = f->cx;
    cancelled.intr = &interrupts;
    TxnTable *table = NULL;
    const Status st = txn_table_open(&cancelled, f->ts, ref, &table);
    assert_true(st == ST_OK || st == ST_QUERY_CANCELED);
    err_clear(&f->err);
    txn_table_close(table);
    return st == ST_OK;
}

static void has_its_old_rows(Fixture *f)
{
    unsigned rows = 0;
    OK(f, f->table == NULL ? txn_table_open(&f->cx, f->ts, f->table_ref, &f->table) : ST_OK);
    Txn *t = begin(f, TXN_READ_COMMITTED);
    assert_int_equal(scan_sum(f, t, &rows), ROWS);
    assert_int_equal(rows, ROWS);
    commit(f, t);
}

static void report(void *arg, const char *text)
{
    (void)arg;
    fail_msg("%s", text);
}

static void ends_as_it_began(Fixture *f)
{
    BTreeCheck check = {.report = report, .quiescent = true};
    TxnStats stats;
    uint64_t left = 0;
    allowed = STEP_ROLLBACK;
    OK(f, txn_wait_losers(&f->cx, f->ts));
    has_its_old_rows(f);
    OK(f, txn_purge(&f->cx, f->ts, &left));
    OK(f, btree_check(&f->cx, f->index, &check));
    txn_stats(f->ts, &stats);
    assert_int_equal(check.entries, ROWS);
    assert_int_equal(stats.version_tables, 0);
}

static void only_its_tables_wait_and_then_only_its_rows(void **state)
{
    Fixture *f = *state;
    uint64_t left = 0;
    TxnRowResult result;
    Tid now;
    crash_in_a_large_transaction(f);
    assert_false(opens_at_once(f, f->table_ref));
    assert_false(opens_at_once(f, touched_last));
    Txn *t = begin(f, TXN_READ_COMMITTED);
    insert_into(f, t, untouched);
    assert_int_equal(txn_outcome(t, loser), OUTCOME_ABORTED);
    commit(f, t);
    OK(f, txn_purge(&f->cx, f->ts, &left)); /* must not take the loser's deletes for committed ones */

    allowed = STEP_LINK;
    has_its_old_rows(f);
    t = begin(f, TXN_READ_COMMITTED);
    assert_int_equal(update(f, t, tids[0], 1, "w"), TXN_ROW_OK);
    assert_int_equal(
        txn_lock_row(&f->cx, t, f->table, tids[1], TXN_UPDATE, LOCK_NOWAIT, (TxnSeen){TS_NONE}, &result, &now),
        ST_LOCK_NOT_AVAILABLE);
    err_clear(&f->err);
    commit(f, t);
    OK(f, txn_purge(&f->cx, f->ts, &left));
    assert_int_equal(txn_wait_losers_of(&f->cx, f->ts, f->table_ref.id, touched_last.id, LOCK_TRY), ST_WOULD_BLOCK);
    OK(f, txn_wait_losers_of(&f->cx, f->ts, f->table_ref.id, untouched.id, LOCK_TRY));
    ends_as_it_began(f);
}

static bool has_stopped_cleanly(Fixture *f)
{
    Vfs *vfs = NULL;
    File *file = NULL;
    Control control;
    OK(f, simdisk_vfs(f->disk, &f->err, &vfs));
    OK(f, vfs_open(vfs, "control", 0, &f->err, &file));
    OK(f, control_load(&f->cx, file, &control));
    file_close(file);
    vfs_free(vfs);
    return control.clean != 0;
}

static void it_outlasts_checkpoints_crashes_and_stops_at_each_step(void **state)
{
    Fixture *f = *state;
    crash_in_a_large_transaction(f);
    for (unsigned round = 0; round < 4; round++) {
        assert_false(opens_at_once(f, f->table_ref) || opens_at_once(f, touched_last));
        if (round >= 2) {
            allowed = STEP_LINK;
            has_its_old_rows(f);
        }
        if (round % 2 == 0) {
            OK(f, store_checkpoint(&f->cx, txn_store(f->ts)));
            crash(f, NULL);
        } else {
            close_system(f, true);
            assert_false(has_stopped_cleanly(f));
            reopen(f);
        }
    }
    ends_as_it_began(f);
}

static void without_memory_for_versions_its_tables_wait_for_the_rollback(void **state)
{
    Fixture *f = *state;
    crash_in_a_large_transaction(f);
    budget_set_limit(&f->ts->versions_budget, 20000);
    allowed = STEP_LINK;
    while (!has_linked) {
        os_sleep_us(100);
    }
    assert_false(opens_at_once(f, f->table_ref));
    ends_as_it_began(f);
}

static void a_tool_rolls_it_back_while_it_opens(void **state)
{
    Fixture *f = *state;
    f->defers_losers = false;
    crash_in_a_large_transaction(f);
    assert_false(txn_has_losers(f->ts));
    ends_as_it_began(f);
}

static int begin_story(void **state)
{
    (void)setup(state);
    ((Fixture *)*state)->defers_losers = true;
    hooks = sync_hooks_new();
    sync_hooks_set(hooks, "losers.before_links", before_links, NULL);
    sync_hooks_set(hooks, "losers.before_rollback", before_rollback, NULL);
    sync_hooks_enter(hooks);
    return 0;
}

static int end_story(void **state)
{
    (void)teardown(state);
    sync_hooks_enter(NULL);
    sync_hooks_free(hooks);
    return 0;
}

#define STORY(fn) cmocka_unit_test_setup_teardown(fn, begin_story, end_story)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(only_its_tables_wait_and_then_only_its_rows),
        STORY(it_outlasts_checkpoints_crashes_and_stops_at_each_step),
        STORY(without_memory_for_versions_its_tables_wait_for_the_rollback),
        STORY(a_tool_rolls_it_back_while_it_opens),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
