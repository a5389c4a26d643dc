/*
 * Old snapshots: what is kept for them and what is pruned, who is cancelled at the limit, and snapshots that are handed on.
 */
#include "test_txn_fixture.h"
#include "txn/outcome.h"
#include "txn/purge/range_set.h"
#include "txn/serial/serial.h"
#include "txn/snapshot.h"
#include "txn/txn_int.h"

enum { ROWS = 100, FEW_CHUNKS = 16 * UNDO_CHUNK_BYTES };

static int setup_pruning(void **state)
{
    setup(state);
    ((Fixture *)*state)->ts->config.old_snapshot_us = 0;
    return 0;
}

static TxnStats purge(Fixture *f)
{
    uint64_t left;
    TxnStats stats;
    OK(f, txn_purge(&f->cx, f->ts, &left));
    OK(f, store_tick(&f->cx, txn_store(f->ts)));
    txn_stats(f->ts, &stats);
    arena_reset(&f->arena);
    return stats;
}

static void set_all(Fixture *f, TxnIsolation isolation, const Tid *tids, unsigned n, int64_t amount)
{
    Txn *t = begin(f, isolation);
    for (unsigned i = 0; i < n; i++) {
        assert_int_equal(update(f, t, tids[i], amount, "changed"), TXN_ROW_OK);
    }
    commit(f, t);
}

/* With amounts of 0, which alone would get no array to be updated in. */
static void fill(Fixture *f, Tid *tids, unsigned n)
{
    Txn *t = begin(f, TXN_READ_COMMITTED);
    for (unsigned i = 0; i < n; i++) {
        tids[i] = insert(f, t, i, 1, "first");
    }
    commit(f, t);
    set_all(f, TXN_READ_COMMITTED, tids, n, 0);
    purge(f);
}

static void sees(Fixture *f, Txn *t, unsigned n, int64_t amount)
{
    unsigned rows;
    assert_int_equal(scan_sum(f, t, &rows), n * amount);
    assert_int_equal(rows, n);
}

static void nothing_is_left(Fixture *f)
{
    TxnStats stats = purge(f);
    assert_int_equal(stats.unpurged + stats.version_tables + stats.undo_file_bytes, 0);
}

static void fails(Fixture *f, Status st, Status expected)
{
    assert_int_equal(st, expected);
    err_clear(&f->err);
}

static Status try_delete(Fixture *f, Txn *t, Tid tid)
{
    TxnRowResult result;
    return txn_delete(&f->cx, t, f->table, tid, (TxnSeen){TS_NONE}, &result, &tid);
}

static void undo_grows_with_the_rows_and_not_with_the_changes(void **state)
{
    Fixture *f = *state;
    Tid tids[ROWS];
    fill(f, tids, ROWS);
    Txn *reader = begin(f, TXN_REPEATABLE_READ);
    for (int round = 1; round <= 300; round++) {
        set_all(f, TXN_READ_COMMITTED, tids, ROWS, round);
        assert_true(purge(f).undo_bytes < FEW_CHUNKS / 4);
        sees(f, reader, ROWS, 0);
    }
    fails(f, try_delete(f, reader, tids[0]), ST_SERIALIZATION_FAILURE);
    commit(f, reader);
    nothing_is_left(f);
}

static void what_was_kept_for_passing_readers_goes_again(void **state)
{
    Fixture *f = *state;
    Tid tids[ROWS];
    fill(f, tids, ROWS);
    Txn *reader = begin(f, TXN_REPEATABLE_READ);
    Txn *passing = begin(f, TXN_REPEATABLE_READ);
    for (int round = 1; round <= 300; round++) {
        set_all(f, TXN_READ_COMMITTED, tids, ROWS, round);
        assert_true(purge(f).undo_bytes < FEW_CHUNKS);
        sees(f, reader, ROWS, 0);
        sees(f, passing, ROWS, round - 1);
        commit(f, passing);
        passing = begin(f, TXN_REPEATABLE_READ);
    }
    commit(f, passing);
    commit(f, reader);
    nothing_is_left(f);
}

static void an_inserted_row_costs_a_few_bits(void **state)
{
    enum { ROUNDS = 100 };
    Fixture *f = *state;
    Txn *reader = begin(f, TXN_REPEATABLE_READ);
    for (unsigned round = 0; round < ROUNDS; round++) {
        Txn *t = begin(f, TXN_READ_COMMITTED);
        for (unsigned i = 0; i < ROWS; i++) {
            insert(f, t, round * ROWS + i, 1, "new");
        }
        commit(f, t);
        assert_true(purge(f).undo_bytes < FEW_CHUNKS / 4);
    }
    assert_true(purge(f).version_table_bytes < 2 * ROUNDS * ROWS);
    Txn *young = begin(f, TXN_REPEATABLE_READ);
    sees(f, reader, 0, 0);
    sees(f, young, ROUNDS * ROWS, 1);
    commit(f, young);
    commit(f, reader);
    nothing_is_left(f);
}

/* Two cursors, a statement, a look at the catalog and an export, all of one transaction. */
static void every_timestamp_in_use_is_served(void **state)
{
    Fixture *f = *state;
    Tid tids[ROWS];
    TxnView views[2];
    char name[TXN_SNAPSHOT_NAME_BYTES];
    fill(f, tids, ROWS);
    Txn *t = begin(f, TXN_READ_COMMITTED), *importer;
    OK(f, txn_export_snapshot(&f->cx, t, 1, name));
    for (int i = 1; i <= 3; i++) {
        txn_statement_end(t);
        set_all(f, TXN_READ_COMMITTED, tids, ROWS, i);
        purge(f);
        txn_statement(t);
        if (i < 3) {
            views[i - 1] = txn_view_keep(t);
        }
    }
    set_all(f, TXN_READ_COMMITTED, tids, ROWS, 4);
    purge(f);
    for (int i = 0; i < 2; i++) {
        TxnView own = txn_view_swap(t, views[i]);
        sees(f, t, ROWS, i + 1);
        views[i] = txn_view_swap(t, own);
        txn_view_drop(t);
    }
    purge(f);
    sees(f, t, ROWS, 3);
    OK(f, txn_begin(&f->cx, f->ts, TXN_REPEATABLE_READ, true, 2, &importer));
    OK(f, txn_import_snapshot(&f->cx, importer, 1, str_from(name)));
    commit(f, t);
    TxnFresh fresh = txn_fresh_begin(importer);
    set_all(f, TXN_READ_COMMITTED, tids, ROWS, 5);
    purge(f);
    sees(f, importer, ROWS, 4);
    txn_fresh_end(importer, fresh);
    purge(f);
    sees(f, importer, ROWS, 0);
    commit(f, importer);
    nothing_is_left(f);
}

static void nothing_is_pruned_that_a_validation_needs(void **state)
{
    Fixture *f = *state;
    Tid tids[ROWS];
    Lsn gate;
    fill(f, tids, ROWS);
    Txn *t = begin(f, TXN_SERIALIZABLE);
    txn_read_row(t, f->table, tids[0], TXN_ALL_COLUMNS);
    set_all(f, TXN_SERIALIZABLE, tids, 1, 1);
    for (int round = 0; round < 20; round++) {
        set_all(f, TXN_SERIALIZABLE, tids + 1, ROWS - 1, round);
        purge(f);
    }
    insert(f, t, ROWS, 0, "new");
    fails(f, txn_commit(&f->cx, t, &gate), ST_SERIALIZATION_FAILURE);
    OK(f, txn_abort(&f->cx, t));
    nothing_is_left(f);
}

static void at_the_limit_the_oldest_snapshot_is_cancelled(void **state)
{
    enum { MANY = 6000, PASSES = 4 };
    static Tid tids[MANY];
    Fixture *f = *state;
    bool visible;
    fill(f, tids, MANY);
    f->ts->config.undo_file_bytes = UNDO_CHUNK_BYTES;
    f->ts->undo.memory = 5 * UNDO_CHUNK_BYTES;
    budget_set_limit(&f->ts->undo.budget, f->ts->undo.memory);
    Txn *oldest = begin(f, TXN_REPEATABLE_READ);
    set_all(f, TXN_READ_COMMITTED, tids, 1, 0);
    /* A writer may pass the limit, and nobody else pays while it runs. */
    Txn *writer = begin(f, TXN_READ_COMMITTED);
    for (unsigned i = 0; i < MANY; i++) {
        update(f, writer, tids[i], 1, "changed");
    }
    for (int i = 0; i < PASSES; i++) {
        assert_true(purge(f).undo_file_bytes > f->ts->config.undo_file_bytes);
    }
    sees(f, oldest, MANY, 0);
    commit(f, writer);
    Txn *younger = begin(f, TXN_REPEATABLE_READ);
    for (int i = 0; i < PASSES; i++) {
        set_all(f, TXN_READ_COMMITTED, tids, 1, 2);
        purge(f);
    }
    assert_int_equal(purge(f).undo_file_bytes, 0);
    sees(f, younger, MANY, 1);
    fails(f, txn_snapshot_check(&f->cx, oldest), ST_SNAPSHOT_TOO_OLD);
    fails(f, txn_visible(&f->cx, oldest, f->table, tids[1], &visible), ST_SNAPSHOT_TOO_OLD);
    fails(f, try_delete(f, oldest, tids[1]), ST_SNAPSHOT_TOO_OLD);
    commit(f, younger);
    commit(f, oldest);
    nothing_is_left(f);
}

static void a_snapshot_lists_its_running_transactions_in_order(void **state)
{
    Fixture *f = *state;
    Txn *writers[4];
    SnapshotIds ids;
    for (size_t i = 0; i < ARRAY_LEN(writers); i++) {
        writers[i] = begin(f, TXN_READ_COMMITTED);
    }
    for (size_t i = ARRAY_LEN(writers); i-- > 0;) {
        OK(f, txn_assign_id(&f->cx, writers[i]));
    }
    const uint64_t running[] = {writers[3]->id.v, writers[2]->id.v, writers[1]->id.v}, last = writers[0]->id.v;
    commit(f, writers[0]);
    Txn *reader = begin(f, TXN_REPEATABLE_READ);
    commit(f, writers[2]);
    OK(f, txn_snapshot_ids(&f->cx, reader, &ids));
    assert_int_equal(ids.xmin, running[0]);
    assert_int_equal(ids.xmax, last + 1);
    assert_int_equal(ids.n_running, ARRAY_LEN(running));
    assert_memory_equal(ids.running, running, sizeof running);
    commit(f, writers[1]);
    commit(f, writers[3]);
    commit(f, reader);
}

static DeadRange dead_range(uint64_t low, uint64_t high, uint64_t ts, uint64_t entries)
{
    return (DeadRange){.low = {.tid = low}, .high = {.tid = high}, .ts = ts, .first_ts = ts, .entries = entries};
}

/* Where a scan from `from` goes on. */
static uint64_t skip_dead(const RangeSet *set, uint64_t snapshot, uint64_t from)
{
    RangeEnd place = {.tid = from};
    (void)range_set_skip(set, snapshot, false, &place, &(Lsn){0});
    return place.tid;
}

/* All ranges are too young and too large to merge by themselves. */
static void a_full_set_of_dead_ranges_joins_neighbours_or_drops_the_smallest(void **state)
{
    Fixture *f = *state;
    RangeSet *set = arena_alloc0(&f->arena, sizeof *set);
    for (uint64_t i = 1; i <= RANGES_MAX; i++) { /* only the first two adjoin */
        range_set_add(set, dead_range(10 * i, 10 * i + (i == 1 ? 10 : 5), i, i == 7 ? 50 : 100), false, 0);
    }
    assert_int_equal(skip_dead(set, 1, 10), 20);
    range_set_add(set, dead_range(9000, 9005, 1, 100), false, 0);
    assert_int_equal(skip_dead(set, 1, 10), 10);
    assert_int_equal(skip_dead(set, 2, 10), 25);
    assert_int_equal(skip_dead(set, 7, 70), 75);
    range_set_add(set, dead_range(9010, 9015, 1, 100), false, 0);
    assert_int_equal(skip_dead(set, 7, 70), 70);
    assert_int_equal(skip_dead(set, 1, 9000), 9005);
    assert_int_equal(skip_dead(set, 1, 9010), 9015);
    assert_int_equal(set->n, RANGES_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(undo_grows_with_the_rows_and_not_with_the_changes, setup_pruning, teardown),
        cmocka_unit_test_setup_teardown(what_was_kept_for_passing_readers_goes_again, setup_pruning, teardown),
        cmocka_unit_test_setup_teardown(an_inserted_row_costs_a_few_bits, setup_pruning, teardown),
        cmocka_unit_test_setup_teardown(every_timestamp_in_use_is_served, setup_pruning, teardown),
        cmocka_unit_test_setup_teardown(nothing_is_pruned_that_a_validation_needs, setup_pruning, teardown),
        cmocka_unit_test_setup_teardown(at_the_limit_the_oldest_snapshot_is_cancelled, setup_pruning, teardown),
        cmocka_unit_test_setup_teardown(a_snapshot_lists_its_running_transactions_in_order, setup, teardown),
        cmocka_unit_test_setup_teardown(a_full_set_of_dead_ranges_joins_neighbours_or_drops_the_smallest, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
