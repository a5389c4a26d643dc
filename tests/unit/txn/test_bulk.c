/*
 * Large changes: index entries in sorted batches, rollbacks in the background, and scans that skip dead entries.
 */
#include "base/rng.h"
#include "test_txn_fixture.h"
#include "txn/purge/dead_ranges.h"
#include "txn/deferred.h"
#include "txn/give_up.h"
#include "txn/txn_int.h"

enum { ROWS = 3000 };

static Tid tids[ROWS];

static void fill(Fixture *f, Txn *t, unsigned from, unsigned to)
{
    for (unsigned i = from; i < to; i++) {
        tids[i] = insert(f, t, mix64(i) >> 1, 1, "x");
    }
}

static void delete_row(Fixture *f, Txn *t, Tid tid)
{
    TxnRowResult result;
    OK(f, txn_delete(&f->cx, t, f->table, tid, (TxnSeen){TS_NONE}, &result, &tid));
    assert_int_equal(result, TXN_ROW_OK);
}

static TxnStats purge(Fixture *f)
{
    uint64_t left;
    TxnStats stats;
    OK(f, txn_purge(&f->cx, f->ts, &left));
    txn_stats(f->ts, &stats);
    return stats;
}

static void report(void *arg, const char *text)
{
    (void)arg;
    fail_msg("%s", text);
}

/* The index is sound, and has as many entries as the table has rows. Returns its leaves. */
static uint64_t holds(Fixture *f, unsigned expected)
{
    BTreeCheck check = {.report = report, .quiescent = true};
    unsigned rows;
    OK(f, btree_check(&f->cx, f->index, &check));
    assert_int_equal(check.entries, expected);
    Txn *t = begin(f, TXN_READ_COMMITTED);
    assert_int_equal(scan_sum(f, t, &rows), expected);
    commit(f, t);
    return check.leaf_pages;
}

static void cut_and_open(Fixture *f)
{
    SimDisk *after;
    simdisk_cut_now(f->disk);
    close_system(f, false);
    OK(f, simdisk_survivor(f->disk, 5, &f->err, &after));
    simdisk_free(f->disk);
    f->disk = after;
    open_system(f, false);
}

static void with_hook(const char *point, void (*fn)(void *arg), void (*story)(Fixture *f), Fixture *f)
{
    SyncHooks *hooks = sync_hooks_new();
    sync_hooks_set(hooks, point, fn, f);
    sync_hooks_enter(hooks);
    story(f);
    sync_hooks_enter(NULL);
    sync_hooks_free(hooks);
}

/* ---- purge ---- */

static void purge_goes_by_keys_or_by_addresses_and_logs_little(void **state)
{
    Fixture *f = *state;
    for (unsigned by_addresses = 0; by_addresses < 2; by_addresses++) {
        Txn *t = begin(f, TXN_READ_COMMITTED);
        fill(f, t, 0, ROWS);
        commit(f, t);
        f->ts->sweep_rows = by_addresses ? 1 : UINT32_MAX;
        f->forgets_keys = by_addresses; /* nobody asks for them */
        for (unsigned part = 0; part < 2; part++) {
            t = begin(f, TXN_READ_COMMITTED);
            for (unsigned i = part; i < ROWS; i += 2) {
                delete_row(f, t, tids[i]);
            }
            commit(f, t);
            const Lsn before = wal_end(txn_store(f->ts));
            const TxnStats stats = purge(f);
            assert_in_range(wal_end(txn_store(f->ts)).v - before.v, 1, ROWS * 24);
            assert_int_equal(stats.version_tables + stats.missing_entries + stats.index_sweeps, 0);
            assert_int_equal(holds(f, part == 0 ? ROWS / 2 : 0) == 1, part == 1);
        }
    }
}

/* ---- rollback ---- */

static void cut_power(void *arg)
{
    Fixture *f = arg;
    if (wal_wait(&f->cx, txn_store(f->ts), wal_end(txn_store(f->ts))) == ST_OK) {
        simdisk_cut_now(f->disk);
    }
}

static void roll_back_many(Fixture *f)
{
    Txn *t = begin(f, TXN_READ_COMMITTED);
    fill(f, t, 100, ROWS);
    (void)txn_abort(&f->cx, t);
    err_clear(&f->err);
}

static void a_crash_after_entries_were_removed_ahead_loses_nothing(void **state)
{
    Fixture *f = *state;
    Txn *t = begin(f, TXN_READ_COMMITTED);
    fill(f, t, 0, 100);
    commit(f, t);
    f->ts->config.version_table_bytes = 512 << 10; /* several batches */
    with_hook("txn.entries_removed", cut_power, roll_back_many, f);
    cut_and_open(f);
    (void)holds(f, 100);
}

static void keys_that_were_rolled_back_to_a_savepoint_come_again(void **state)
{
    Fixture *f = *state;
    TxnSavepoint savepoint;
    Txn *t = begin(f, TXN_READ_COMMITTED);
    f->ts->config.version_table_bytes = 512 << 10;
    fill(f, t, 0, 100);
    txn_savepoint(t, &savepoint);
    fill(f, t, 100, ROWS);
    OK(f, txn_rollback_to(&f->cx, t, &savepoint));
    fill(f, t, 100, 200);
    commit(f, t);
    (void)holds(f, 200);
    cut_and_open(f);
    (void)holds(f, 200);
}

static void defer_rows(Fixture *f, Txn *t, unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        const HeapValue row[3] = {heap_i64(i % 7), heap_i64(1), heap_null()};
        uint8_t key[8];
        OK(f, txn_insert(&f->cx, t, f->table, &shape, row, &tids[i]));
        OK(f, txn_index_defer(&f->cx, t, f->index, f->table, &(BTreeEntry){.key = key_of(i % 7, key), .tid = tids[i]}));
    }
}

static void deferred_entries_go_with_their_rows(void **state)
{
    Fixture *f = *state;
    TxnSavepoint savepoint;
    Txn *t = begin(f, TXN_READ_COMMITTED);
    f->ts->config.version_table_bytes = 512 << 10;
    txn_savepoint(t, &savepoint);
    defer_rows(f, t, ROWS);
    OK(f, txn_rollback_to(&f->cx, t, &savepoint));
    defer_rows(f, t, ROWS / 2);
    OK(f, txn_write_deferred(&f->cx, t));
    commit(f, t);
    t = begin(f, TXN_READ_COMMITTED);
    defer_rows(f, t, 10);
    OK(f, txn_abort(&f->cx, t));
    (void)holds(f, ROWS / 2);
}

static _Atomic bool may_undo;

static void hold_rollback(void *arg)
{
    (void)arg;
    while (!atomic_load(&may_undo)) {
        os_sleep_us(100);
    }
}

static TxnId give_up_deletes(Fixture *f)
{
    Txn *t = begin(f, TXN_READ_COMMITTED);
    for (unsigned i = 0; i < 100; i++) {
        delete_row(f, t, tids[i]);
    }
    fill(f, t, 100, 200);
    const TxnId id = txn_id(t);
    f->ts->config.background = true;
    f->ts->give_up_bytes = 1;
    atomic_store(&may_undo, false);
    OK(f, txn_give_up(&f->cx, t));
    return id;
}

static void look_beside_a_rollback(Fixture *f)
{
    const TxnId id = give_up_deletes(f);
    TxnRowResult result;
    Tid now;
    unsigned rows;
    Txn *t = begin(f, TXN_READ_COMMITTED);
    assert_true(undoers_are_busy(f->ts));
    assert_int_equal(txn_outcome(t, id), OUTCOME_ABORTED);
    assert_int_equal(scan_sum(f, t, &rows), 100);
    atomic_store(&may_undo, true);
    OK(f, txn_lock_row(&f->cx, t, f->table, tids[0], TXN_UPDATE, LOCK_NOWAIT, (TxnSeen){TS_NONE}, &result, &now));
    assert_int_equal(result, TXN_ROW_OK);
    fill(f, t, 100, 101);
    commit(f, t);
    assert_int_equal(purge(f).version_tables, 0);
    t = begin(f, TXN_READ_COMMITTED);
    assert_int_equal(txn_outcome(t, (TxnId){id.v - 1}), OUTCOME_COMMITTED);
    commit(f, t);
    (void)holds(f, 101);
}

static void a_transaction_that_was_given_up_has_ended_for_others(void **state)
{
    Fixture *f = *state;
    Txn *t = begin(f, TXN_READ_COMMITTED);
    fill(f, t, 0, 100);
    commit(f, t);
    with_hook("txn.undo_one", hold_rollback, look_beside_a_rollback, f);
}

/* ---- dead ranges ---- */

/* The first row of a scan, TID_NONE if there is none. *out_read: the pages that it took. */
static Tid head_of_queue(Fixture *f, Txn *t, bool backward, uint64_t *out_read)
{
    Tally tally = {0};
    BTreeCursor *cursor;
    Tid tid;
    BTreeBatch b = {.tids = &tid, .max = 1};
    bool visible = false;
    f->cx.tally = &tally;
    OK(f, btree_cursor_open(&f->cx, f->index, &(BTreeRange){.backward = backward}, &cursor));
    do {
        OK(f, btree_cursor_next(&f->cx, cursor, &b));
        OK(f, b.n > 0 ? txn_visible(&f->cx, t, f->table, tid, &visible) : ST_OK);
        OK(f, visible ? ST_OK : txn_skip_dead(&f->cx, t, f->table, f->index, cursor));
    } while (b.n > 0 && !visible);
    btree_cursor_close(cursor);
    f->cx.tally = NULL;
    *out_read = tally.counts[COUNT_PAGES_HIT];
    return visible ? tid : TID_NONE;
}

static uint64_t head_is(Fixture *f, Txn *t, bool backward, Tid expected)
{
    uint64_t pages;
    assert_int_equal(head_of_queue(f, t, backward, &pages).v, expected.v);
    return pages;
}

static uint64_t key_at(unsigned position, bool backward)
{
    return backward ? 2 * (ROWS - position) : 2 * position;
}

/* Returns a snapshot from before all rows but the last were deleted. */
static Txn *work_off_queue(Fixture *f, bool backward)
{
    Txn *t = begin(f, TXN_READ_COMMITTED);
    for (unsigned i = 0; i < ROWS; i++) {
        tids[i] = insert(f, t, key_at(i, backward), 1, "job");
    }
    commit(f, t);
    Txn *old = begin(f, TXN_REPEATABLE_READ);
    for (unsigned i = 0; i + 1 < ROWS; i++) {
        t = begin(f, TXN_READ_COMMITTED);
        assert_in_range(head_is(f, t, backward, tids[i]), 1, 60);
        delete_row(f, t, tids[i]);
        commit(f, t);
    }
    return old;
}

static void take_from_queue(Fixture *f, bool backward)
{
    Txn *old = work_off_queue(f, backward);
    (void)head_is(f, old, backward, tids[0]);
    Txn *t = begin(f, TXN_READ_COMMITTED);
    const Tid urgent = insert(f, t, key_at(ROWS / 2, backward) + 1, 1, "among the dead");
    Txn *other = begin(f, TXN_READ_COMMITTED);
    assert_in_range(head_is(f, other, backward, tids[ROWS - 1]), 1, 60);
    commit(f, t);
    txn_statement(other);
    assert_in_range(head_is(f, other, backward, urgent), 1, 60);
    delete_row(f, other, urgent);
    txn_statement(other);
    (void)head_is(f, other, backward, tids[ROWS - 1]);
    OK(f, txn_abort(&f->cx, other));
    t = begin(f, TXN_READ_COMMITTED);
    (void)head_is(f, t, backward, urgent);
    commit(f, t);
    commit(f, old);
    (void)purge(f);
    assert_int_equal(atomic_load(&f->ts->ranges.taken), 0);
}

static void a_queue_stays_flat_under_an_old_snapshot(void **state)
{
    take_from_queue(*state, false);
}

static void so_does_one_that_is_read_backward(void **state)
{
    take_from_queue(*state, true);
}

static Tid late;

static void insert_among_the_dead(void *arg)
{
    Fixture *f = arg;
    if (late.v == 0) {
        Txn *t = begin(f, TXN_READ_COMMITTED);
        late = insert(f, t, 101, 1, "late");
        commit(f, t);
    }
}

static void learn_and_look_again(Fixture *f)
{
    Txn *t = begin(f, TXN_READ_COMMITTED);
    (void)head_is(f, t, false, TID_NONE);
    txn_statement(t);
    assert_int_not_equal(late.v, 0);
    (void)head_is(f, t, false, late);
    commit(f, t);
}

static void an_entry_that_comes_while_a_range_is_learned_is_found(void **state)
{
    Fixture *f = *state;
    Txn *t = begin(f, TXN_READ_COMMITTED);
    for (unsigned i = 0; i < 100; i++) {
        tids[i] = insert(f, t, key_at(i, false), 1, "job");
    }
    txn_statement(t);
    for (unsigned i = 0; i < 100; i++) {
        delete_row(f, t, tids[i]);
    }
    commit(f, t);
    with_hook("dead_ranges.before_adding", insert_among_the_dead, learn_and_look_again, f);
    (void)purge(f);
    (void)holds(f, 1);
}

#define STORY(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(purge_goes_by_keys_or_by_addresses_and_logs_little),
        STORY(a_crash_after_entries_were_removed_ahead_loses_nothing),
        STORY(keys_that_were_rolled_back_to_a_savepoint_come_again),
        STORY(deferred_entries_go_with_their_rows),
        STORY(a_transaction_that_was_given_up_has_ended_for_others),
        STORY(a_queue_stays_flat_under_an_old_snapshot),
        STORY(so_does_one_that_is_read_backward),
        STORY(an_entry_that_comes_while_a_range_is_learned_is_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
