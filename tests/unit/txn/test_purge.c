/*
 * Dead rows that purge puts off, and the long values that moved rows have handed over.
 */
#include "base/rng.h"
#include "storage/store_feature.h"
#include "test_txn_fixture.h"
#include "txn/purge/purge.h"
#include "txn/rival.h"

enum { ROWS = 4000, LONG_BYTES = 40000 };

static const uint16_t all_columns[] = {0, 1, 2};
static Tid tids[ROWS];

static const char *note_of(size_t len)
{
    static char note[LONG_BYTES + 1];
    for (size_t i = 0; i < len; i++) {
        note[i] = (char)(1 + mix64(i) % 255);
    }
    note[len] = '\0';
    return note;
}

static TxnStats pass(Fixture *f, SweepExtent extent)
{
    uint64_t left;
    TxnStats stats;
    OK(f, wal_wait(&f->cx, txn_store(f->ts), wal_end(txn_store(f->ts))));
    OK(f, purge_pass(&f->cx, f->ts, extent, &left));
    txn_stats(f->ts, &stats);
    return stats;
}

static void fill(Fixture *f, unsigned rows, size_t note_bytes)
{
    const char *note = note_of(note_bytes);
    Txn *t = begin(f, TXN_READ_COMMITTED);
    for (unsigned i = 0; i < rows; i++) {
        tids[i] = insert(f, t, i, 1, note);
    }
    commit(f, t);
    (void)pass(f, SWEEP_ALL);
}

static void delete_rows(Fixture *f, unsigned from, unsigned to, unsigned step)
{
    Txn *t = begin(f, TXN_READ_COMMITTED);
    for (unsigned i = from; i < to; i += step) {
        TxnRowResult result;
        OK(f, txn_delete(&f->cx, t, f->table, tids[i], (TxnSeen){TS_NONE}, &result, &(Tid){0}));
    }
    commit(f, t);
}

static void report(void *arg, const char *text)
{
    (void)arg;
    fail_msg("%s", text);
}

/* After purge nothing is left but so many rows, with their entries and values. */
static void holds(Fixture *f, unsigned rows)
{
    BTreeCheck index = {.report = report};
    HeapCheck table = {.report = report};
    (void)pass(f, SWEEP_ALL);
    assert_int_equal(pass(f, SWEEP_ALL).version_tables, 0);
    OK(f, btree_check(&f->cx, f->index, &index));
    OK(f, heap_check(&f->cx, txn_table_object(f->table), &shape, &table));
    assert_int_equal(index.entries, rows);
    assert_int_equal(table.rows, rows);
    assert_int_equal(table.overflow_pages, table.chain_pages);
}

static void crash(Fixture *f)
{
    SimDisk *after;
    simdisk_cut_now(f->disk);
    close_system(f, false);
    OK(f, simdisk_survivor(f->disk, 5, &f->err, &after));
    simdisk_free(f->disk);
    f->disk = after;
    open_system(f, false);
}

/* ---- handed over ---- */

static Status move_row(Fixture *f, Txn *t, Tid *io_tid)
{
    HeapValue row[3];
    TxnRowResult result;
    uint8_t key[8];
    bool found;
    store_allow(txn_store(f->ts), STORE_SHARED_VALUES);
    OK(f, txn_fetch(&f->cx, t, f->table, &shape, *io_tid, all_columns, 3, row, &found));
    const Status st =
        txn_move(&f->cx, t, f->table, &shape, *io_tid, row, TXN_UPDATE, (TxnSeen){TS_NONE}, &result, io_tid);
    return st != ST_OK ? st
                       : txn_index_insert(&f->cx, t, f->index, f->table, key_of(row[0].u64, key), *io_tid,
                                          (BTreeBytes){NULL, 0}, true, &(Tid){0});
}

static bool is_found_whole(Fixture *f, Tid tid)
{
    HeapValue row[3];
    bool found;
    Txn *t = begin(f, TXN_READ_COMMITTED);
    OK(f, txn_fetch_rival_whole(&f->cx, t, f->table, &shape, tid, all_columns, 3, row, &found));
    commit(f, t);
    assert_true(!found || memcmp(row[2].view.ptr, note_of(LONG_BYTES), LONG_BYTES) == 0);
    return found;
}

static void cut_power(void *arg)
{
    Fixture *f = arg;
    OK(f, wal_wait(&f->cx, txn_store(f->ts), wal_end(txn_store(f->ts))));
    simdisk_cut_now(f->disk);
}

static void a_crash_while_no_row_owns_a_value_gives_it_back(void **state)
{
    Fixture *f = *state;
    fill(f, 1, LONG_BYTES);
    Tid moved = tids[0];
    SyncHooks *hooks = sync_hooks_new();
    sync_hooks_set(hooks, "txn.row.handed_over", cut_power, f);
    sync_hooks_enter(hooks);
    Txn *t = begin(f, TXN_READ_COMMITTED);
    (void)move_row(f, t, &moved);
    (void)txn_abort(&f->cx, t);
    sync_hooks_enter(NULL);
    sync_hooks_free(hooks);
    err_clear(&f->err);
    crash(f);
    holds(f, 1);
    assert_true(is_found_whole(f, tids[0]));
}

static void a_value_outlives_a_cold_row_but_not_a_waiting_one(void **state)
{
    Fixture *f = *state;
    fill(f, 1, LONG_BYTES);
    const Tid old = tids[0];
    Txn *t = begin(f, TXN_READ_COMMITTED);
    OK(f, move_row(f, t, &tids[0]));
    txn_statement(t);
    (void)update(f, t, tids[0], 2, "short");
    commit(f, t);
    assert_true(is_found_whole(f, old));
    f->ts->cold.ignores_pool = true;
    f->ts->cold.wait_us = INT64_MAX;
    (void)pass(f, SWEEP_SLICE);
    assert_int_equal(pending_count(f->ts), 1);
    f->ts->cold.wait_us = 0;
    f->ts->waiting.pages_per_row = 0;
    f->forgets_keys = true;
    (void)pass(f, SWEEP_SLICE);
    assert_int_equal(pending_count(f->ts), 0);
    assert_false(is_found_whole(f, old));
    holds(f, 1);
}

/* ---- waiting ---- */

static void leave_one_row_waiting(Fixture *f)
{
    fill(f, ROWS, 1);
    f->forgets_keys = true;
    f->ts->waiting.pages_per_row = 1;
    delete_rows(f, 0, 1, 1);
    assert_int_equal(pass(f, SWEEP_SLICE).index_sweeps, 0);
    assert_int_equal(f->ts->waiting.n_rows, 1);
}

static void an_index_is_read_once_enough_rows_wait(void **state)
{
    Fixture *f = *state;
    leave_one_row_waiting(f);
    delete_rows(f, 1, 20, 1);
    const TxnStats stats = pass(f, SWEEP_SLICE);
    assert_int_equal(stats.index_sweeps, 1);
    assert_int_equal(stats.version_tables, 0);
    holds(f, ROWS - 20);
}

static void a_checkpoint_knows_the_rows_that_wait(void **state)
{
    Fixture *f = *state;
    leave_one_row_waiting(f);
    OK(f, store_checkpoint(&f->cx, txn_store(f->ts)));
    crash(f);
    holds(f, ROWS - 1);
}

static void waiting_rows_go_with_their_table(void **state)
{
    Fixture *f = *state;
    leave_one_row_waiting(f);
    txn_table_close(f->table);
    f->table = NULL;
    Txn *t = begin(f, TXN_READ_COMMITTED);
    OK(f, txn_drop_object(&f->cx, t, f->table_ref));
    commit(f, t);
    assert_int_equal(pass(f, SWEEP_SLICE).version_tables, 0);
    assert_int_equal(f->ts->waiting.n_rows, 0);
}

/* ---- cold ---- */

static uint64_t pages_read_by_pass(Fixture *f)
{
    BufStats before, after;
    buf_stats(txn_store(f->ts), &before);
    (void)pass(f, SWEEP_SLICE);
    buf_stats(txn_store(f->ts), &after);
    return after.misses - before.misses;
}

static void cold_rows_wait_and_their_pages_are_read_once(void **state)
{
    enum { STEP = 8, PAGES = ROWS / STEP };
    Fixture *f = *state;
    fill(f, ROWS, 1900);
    for (unsigned by_keys = 0; by_keys < 2; by_keys++) {
        f->ts->hooks.indexes = by_keys ? NULL : hook_indexes;
        f->ts->cold.wait_us = INT64_MAX;
        delete_rows(f, by_keys, ROWS, STEP);
        assert_in_range(pages_read_by_pass(f), 0, PAGES / 3);
        assert_in_range(f->ts->cold.rows.n, PAGES * 9 / 10, PAGES); /* most of those in the pool too */
        assert_true(txn_purge_lag_us(f->ts) > 0);
        f->ts->cold.wait_us = 0;
        assert_in_range(pages_read_by_pass(f), PAGES / 2, PAGES * 11 / 10); /* with the index */
        assert_int_equal(txn_purge_lag_us(f->ts), 0);
    }
    holds(f, ROWS - 2 * PAGES);
}

#define STORY(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(a_crash_while_no_row_owns_a_value_gives_it_back),
        STORY(a_value_outlives_a_cold_row_but_not_a_waiting_one),
        STORY(an_index_is_read_once_enough_rows_wait),
        STORY(a_checkpoint_knows_the_rows_that_wait),
        STORY(waiting_rows_go_with_their_table),
        STORY(cold_rows_wait_and_their_pages_are_read_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
