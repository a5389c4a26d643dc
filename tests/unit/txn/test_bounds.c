/*
 * What a large transaction takes of disk and memory, and that it gives it back.
 */
#include "base/rng.h"
#include "test_txn_fixture.h"
#include "storage/frozen/frozen.h"
#include "txn/freeze/freeze.h"
#include "txn/next.h"
#include "txn/txn_int.h"

enum { ROWS = 4000, MEGABYTE = 1 << 20, ENTRIES_LIMIT = 40000, LONG_NOTE = 1900 };

/* Rows without index entries, each with the amount 1. The caller frees the result. */
static Tid *fill(Fixture *f, uint32_t note_bytes)
{
    char noise[LONG_NOTE]; /* cannot be compressed, so it stays in its row */
    for (unsigned i = 0; i < LONG_NOTE; i++) {
        noise[i] = (char)mix64(i);
    }
    const HeapValue row[3] = {heap_i64(0), heap_i64(1), heap_string(noise, note_bytes)};
    const HeapValue **rows = arena_alloc(&f->arena, ROWS * sizeof(const HeapValue *));
    Tid *tids = calloc(ROWS, sizeof *tids);
    uint64_t left;
    for (unsigned i = 0; i < ROWS; i++) {
        rows[i] = row;
    }
    Txn *t = begin(f, TXN_READ_COMMITTED);
    OK(f, txn_insert_many(&f->cx, t, f->table, &shape, rows, ROWS, tids));
    assert_in_range(op_undo_reserved(txn_store(f->ts)), 2 * ROWS, 16 * ROWS);
    commit(f, t);
    OK(f, txn_purge(&f->cx, f->ts, &left));
    return tids;
}

/* Visits the pages in turn, again and again, when `step` is large. It has no factor in common with ROWS. */
static void update_all(Fixture *f, Txn *t, const Tid *tids, unsigned step, int64_t amount)
{
    for (unsigned i = 0; i < ROWS; i++) {
        assert_int_equal(update(f, t, tids[i * step % ROWS], amount, "b"), TXN_ROW_OK);
    }
    txn_statement(t);
}

static TxnStats stats_of(Fixture *f)
{
    TxnStats stats;
    txn_stats(f->ts, &stats);
    return stats;
}

static uint64_t sum_of(Fixture *f, Txn *t)
{
    unsigned rows;
    return scan_sum(f, t, &rows);
}

static uint64_t committed_sum(Fixture *f)
{
    Txn *t = begin(f, TXN_READ_COMMITTED);
    uint64_t sum = sum_of(f, t);
    commit(f, t);
    return sum;
}

static void the_reserve_follows_what_is_to_be_undone(void **state)
{
    Fixture *f = *state;
    Store *store = txn_store(f->ts);
    Tid *tids = fill(f, 1);
    char long_note[3 * PAGE_BYTES] = {0};
    TxnSavepoint updated;
    TxnRowResult result;
    Tid now;
    Txn *t = begin(f, TXN_READ_COMMITTED);
    update_all(f, t, tids, 1, 2);
    const uint64_t reserved = op_undo_reserved(store);
    assert_in_range(reserved, 64 * ROWS, 112 * ROWS);

    txn_savepoint(t, &updated);
    memset(long_note, 'x', sizeof long_note - 1);
    (void)insert(f, t, 1, 1, long_note);
    (void)update(f, t, tids[1], 3, long_note);
    OK(f, txn_delete(&f->cx, t, f->table, tids[0], (TxnSeen){TS_NONE}, &result, &now));
    assert_true(op_undo_reserved(store) > reserved);
    OK(f, txn_rollback_to(&f->cx, t, &updated));
    assert_int_equal(op_undo_reserved(store), reserved);
    commit(f, t);
    assert_int_equal(op_undo_reserved(store), 0);
    free(tids);
}

static void spare_segments_and_kept_log_go_when_the_transaction_ends(void **state)
{
    Fixture *f = *state;
    Store *store = txn_store(f->ts);
    Tid *tids = fill(f, LONG_NOTE);
    OK(f, store_tick(&f->cx, store));
    const uint64_t before = simdisk_used_bytes(f->disk);
    Txn *t = begin(f, TXN_READ_COMMITTED);
    update_all(f, t, tids, 1, 2);
    OK(f, store_checkpoint(&f->cx, store));
    assert_true(simdisk_used_bytes(f->disk) > before + 10 * MEGABYTE);
    commit(f, t);
    OK(f, store_tick(&f->cx, store));
    assert_true(simdisk_used_bytes(f->disk) <= before + 2 * MEGABYTE);
    free(tids);
}

static void spilled_version_tables_give_the_same_answers(void **state)
{
    Fixture *f = *state;
    f->ts->spill.limit_bytes = ENTRIES_LIMIT;
    Tid *tids = fill(f, 1);
    uint64_t left;
    Txn *reader = begin(f, TXN_REPEATABLE_READ);
    Txn *t = begin(f, TXN_READ_COMMITTED);
    update_all(f, t, tids, 1, 2);
    update_all(f, t, tids, 7, 3);
    assert_true(stats_of(f).spilled_version_tables > 0);
    assert_int_equal(sum_of(f, t), 3 * ROWS);
    assert_int_equal(committed_sum(f), ROWS);
    commit(f, t);
    assert_int_equal(sum_of(f, reader), ROWS);
    assert_int_equal(committed_sum(f), 3 * ROWS);
    assert_true(budget_peak(&f->ts->versions_budget) < 3 * ENTRIES_LIMIT);
    commit(f, reader);
    OK(f, txn_purge(&f->cx, f->ts, &left));
    assert_int_equal(stats_of(f).version_tables + stats_of(f).undo_file_bytes, 0);
    free(tids);
}

static void a_rollback_finishes_on_a_full_disk(void **state)
{
    Fixture *f = *state;
    f->ts->spill.limit_bytes = 1000;
    f->ts->spill.min_bytes = 1;
    Tid *tids = fill(f, LONG_NOTE);
    const uint16_t changed[2] = {1, 2};
    const HeapValue values[2] = {heap_i64(2), heap_string("b", 1)};
    Txn *t = begin(f, TXN_READ_COMMITTED);
    Status st = ST_OK;
    for (unsigned i = 0; st == ST_OK && i < ROWS; i++) {
        TxnRowResult result;
        Tid now;
        bool no_room;
        if (i == ROWS / 2) {
            simdisk_set_capacity(f->disk, simdisk_used_bytes(f->disk));
        }
        st = txn_update(&f->cx, t, f->table, &shape, tids[i * 7 % ROWS], changed, values, 2, (TxnSeen){TS_NONE},
                        &result, &now, &no_room);
    }
    assert_int_equal(st, ST_DISK_FULL);
    err_clear(&f->err);
    OK(f, txn_abort(&f->cx, t));
    OK(f, wal_wait(&f->cx, txn_store(f->ts), wal_end(txn_store(f->ts))));
    assert_int_equal(committed_sum(f), ROWS);
    free(tids);
}

static void a_rollback_loads_version_tables_when_memory_is_used_up(void **state)
{
    Fixture *f = *state;
    f->ts->spill.limit_bytes = ENTRIES_LIMIT;
    Tid *tids = fill(f, 1);
    Txn *t = begin(f, TXN_READ_COMMITTED);
    update_all(f, t, tids, 7, 2);
    budget_trim(&f->ts->versions_budget);
    budget_set_limit(&f->ts->versions_budget, 1);
    OK(f, txn_abort(&f->cx, t));
    assert_in_range(budget_peak(&f->ts->spill.overdraft), 1, ENTRIES_LIMIT);
    assert_int_equal(stats_of(f).version_tables, 0);
    assert_int_equal(committed_sum(f), ROWS);
    free(tids);
}

static void count_line(void *count, const char *line, size_t len)
{
    char text[256];
    (void)snprintf(text, sizeof text, "%.*s", (int)len, line);
    *(unsigned *)count += strstr(text, "left to purge after the next start") != NULL;
}

static int64_t no_time(void *clock)
{
    (void)clock;
    return 0;
}

static void a_stop_leaves_purge_to_the_next_start(void **state)
{
    enum { DELETED = 600 };
    Fixture *f = *state;
    Tid tids[DELETED];
    unsigned lines = 0;
    Log log = {.write_line = count_line, .sink = &lines, .now_us = no_time};
    Txn *t = begin(f, TXN_READ_COMMITTED);
    for (unsigned i = 0; i < DELETED; i++) {
        tids[i] = insert(f, t, i, 1, "");
    }
    commit(f, t);
    close_system(f, true);
    f->log = &log;
    open_system(f, false);
    t = begin(f, TXN_READ_COMMITTED);
    for (unsigned i = 0; i < DELETED; i++) {
        TxnRowResult result;
        OK(f, txn_delete(&f->cx, t, f->table, tids[i], (TxnSeen){TS_NONE}, &result, &tids[i]));
    }
    commit(f, t);
    f->ts->config.last_purge_us = 0;
    close_system(f, true);
    assert_int_equal(lines, 1);

    f->log = NULL;
    open_system(f, false);
    for (unsigned i = 0; i < DELETED; i++) {
        uint8_t key[8];
        BTreeBatch found = {.tids = tids, .max = 1};
        bool more;
        OK(f, btree_lookup(&f->cx, f->index, key_of(i, key), &found, &more));
        assert_int_equal(found.n, 0);
    }
    assert_int_equal(committed_sum(f), 0);
}

static Txn *begin_writing(Fixture *f, Txn **home)
{
    Txn *t = NULL;
    OK(f, txn_begin_next(&f->cx, f->ts, TXN_READ_COMMITTED, false, 1, home, &t));
    OK(f, txn_assign_id(&f->cx, t));
    return t;
}

static void sessions_share_as_many_lanes_as_write_at_once(void **state)
{
    enum { SESSIONS = 8, AT_ONCE = 3, ROUNDS = 300 };
    Fixture *f = *state;
    Txn *homes[SESSIONS] = {0}, *open[SESSIONS] = {0};
    unsigned n_open = 0, n_lanes = 0;
    for (unsigned round = 0; round < ROUNDS || n_open > 0; round++) {
        const uint64_t s = mix64(round) % SESSIONS;
        if (open[s] != NULL) {
            commit(f, open[s]);
            open[s] = NULL;
            n_open--;
        } else if (n_open < AT_ONCE && round < ROUNDS) {
            Txn *t = begin_writing(f, &homes[s]);
            for (unsigned i = 0; i < SESSIONS; i++) {
                assert_true(open[i] == NULL || open[i]->lane != t->lane);
            }
            open[s] = t;
            n_open++;
        }
    }
    for (const UndoLane *lane = f->ts->all_lanes; lane != NULL; lane = lane->next_all) {
        n_lanes++;
    }
    assert_int_equal(n_lanes, AT_ONCE);
    for (unsigned i = 0; i < SESSIONS; i++) {
        txn_forget_home(&homes[i]);
    }
}

static void a_session_keeps_its_buffers_only_while_memory_is_ample(void **state)
{
    Fixture *f = *state;
    Txn *home = NULL;
    Budget *budget = f->ts->budget;
    const size_t limit = atomic_load(&budget->limit);
    commit(f, begin_writing(f, &home));
    assert_true(home != NULL && home->buf != NULL);
    budget_set_limit(budget, budget_used(budget));
    commit(f, begin_writing(f, &home));
    assert_true(home != NULL && home->buf == NULL);
    budget_set_limit(budget, limit);
    txn_forget_home(&home);
}

static void freezing_passes_over_an_extent_with_a_damaged_page(void **state)
{
    Fixture *f = *state;
    HeapValue value;
    Tid *tids = fill(f, LONG_NOTE);
    const Tid damaged = tids[ROWS / 4], sound = tids[ROWS / 2];
    free(tids);
    close_system(f, true);
    OK(f, simdisk_corrupt(f->disk, "doublewrite", 0, 512, &f->err));
    OK(f, simdisk_corrupt(f->disk, "data", page_number(tid_page(damaged)) * PAGE_BYTES + 512, 512, &f->err));
    open_system(f, false);
    txn_set_freeze_delay(f->ts, FREEZE_EVERYTHING);
    txn_table_allow_freezing(f->table);
    OK(f, txn_freeze_table(&f->cx, f->table));
    assert_true(page_is_frozen(txn_store(f->ts), tid_page(sound)));
    assert_false(page_is_frozen(txn_store(f->ts), tid_page(damaged)));
    Txn *t = begin(f, TXN_READ_COMMITTED);
    assert_int_equal(txn_fetch(&f->cx, t, f->table, &shape, damaged, &(uint16_t){1}, 1, &value, &(bool){false}),
                     ST_CORRUPTED);
    assert_non_null(strstr(f->err.message, "is corrupted"));
    err_clear(&f->err);
    commit(f, t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(sessions_share_as_many_lanes_as_write_at_once, setup, teardown),
        cmocka_unit_test_setup_teardown(a_session_keeps_its_buffers_only_while_memory_is_ample, setup, teardown),
        cmocka_unit_test_setup_teardown(the_reserve_follows_what_is_to_be_undone, setup, teardown),
        cmocka_unit_test_setup_teardown(spare_segments_and_kept_log_go_when_the_transaction_ends, setup, teardown),
        cmocka_unit_test_setup_teardown(spilled_version_tables_give_the_same_answers, setup, teardown),
        cmocka_unit_test_setup_teardown(a_rollback_finishes_on_a_full_disk, setup, teardown),
        cmocka_unit_test_setup_teardown(a_rollback_loads_version_tables_when_memory_is_used_up, setup, teardown),
        cmocka_unit_test_setup_teardown(a_stop_leaves_purge_to_the_next_start, setup, teardown),
        cmocka_unit_test_setup_teardown(freezing_passes_over_an_extent_with_a_damaged_page, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
