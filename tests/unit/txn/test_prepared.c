/*
 * Prepared transactions: what they reserve, what they do not hold back, and how they end (P3 to P5 of prepared/README.md).
 */
#include "test_txn_fixture.h"
#include "txn/prepared/prepared.h"
#include "txn/txn_int.h"

static void prepare(Fixture *f, Txn *t)
{
    StrBuf none;
    strbuf_init(&none, &f->root);
    OK(f, txn_prepare(&f->cx, &t, STR_LIT("p"), 1, 1, &none));
    OK(f, wal_wait(&f->cx, txn_store(f->ts), prepared_gate(f->ts)));
}

static Txn *claim(Fixture *f)
{
    Txn *t;
    OK(f, prepared_claim(&f->cx, f->ts, STR_LIT("p"), NULL, NULL, &t));
    return t;
}

static void restart_without_checkpoint(Fixture *f)
{
    close_system(f, false);
    open_system(f, false);
}

/* Valid until the next call. */
static const char *note_of(size_t len)
{
    static char note[1001];
    memset(note, 'n', len);
    note[len] = '\0';
    return note;
}

/* Commits about a megabyte of log and half as much undo, purges and takes a checkpoint. */
static void churn(Fixture *f, Tid row)
{
    uint64_t left;
    for (int i = 0; i < 50; i++) {
        Txn *t = begin(f, TXN_READ_COMMITTED);
        for (int k = 0; k < 8; k++) {
            update(f, t, row, k, note_of(1000));
            txn_statement(t);
        }
        commit(f, t);
        OK(f, txn_purge(&f->cx, f->ts, &left));
        assert_int_equal(left, 0);
    }
    OK(f, store_checkpoint(&f->cx, txn_store(f->ts)));
}

static void a_forgotten_one_pins_neither_log_nor_undo(void **state)
{
    Fixture *f = *state;
    TxnRowResult result;
    TxnStats stats;
    Tid now;
    Txn *t = begin(f, TXN_READ_COMMITTED);
    Tid own = insert(f, t, 1, 10, "own"), hot = insert(f, t, 2, 0, note_of(1000));
    commit(f, t);
    t = begin(f, TXN_REPEATABLE_READ);
    update(f, t, own, 11, "own");
    OK(f, txn_lock_row(&f->cx, t, f->table, hot, TXN_KEY_SHARE, LOCK_WAIT, (TxnSeen){TS_NONE}, &result, &now));
    prepare(f, t);
    const uint64_t disk_before = simdisk_used_bytes(f->disk);
    for (int round = 1; round <= 24; round++) {
        churn(f, hot);
        txn_stats(f->ts, &stats);
        assert_in_range(stats.undo_bytes, 0, 1 << 20);
        assert_in_range(simdisk_used_bytes(f->disk), 0, disk_before + (6 << 20));
        if (round % 12 == 0) {
            restart_without_checkpoint(f);
        }
    }
    t = begin(f, TXN_READ_COMMITTED);
    assert_int_equal(amount_of(f, t, own), 10);
    assert_int_equal(txn_lock_row(&f->cx, t, f->table, hot, TXN_UPDATE, LOCK_TRY, (TxnSeen){TS_NONE}, &result, &now),
                     ST_WOULD_BLOCK);
    commit(f, claim(f));
    txn_statement(t);
    assert_int_equal(amount_of(f, t, own), 11);
    commit(f, t);
}

static void room_for_the_rollback_is_reserved_after_a_restart(void **state)
{
    Fixture *f = *state;
    Tid rows[10];
    Txn *t = begin(f, TXN_READ_COMMITTED);
    for (unsigned i = 0; i < ARRAY_LEN(rows); i++) {
        rows[i] = insert(f, t, i, 1, note_of(i < 5 ? 1000 : 20));
    }
    commit(f, t);
    t = begin(f, TXN_READ_COMMITTED);
    for (unsigned i = 0; i < 5; i++) {
        update(f, t, rows[i], 2, "");
    }
    prepare(f, t);
    const uint64_t log_reserved = op_undo_reserved(txn_store(f->ts));
    restart_without_checkpoint(f);
    assert_int_equal(op_undo_reserved(txn_store(f->ts)), log_reserved);
    t = begin(f, TXN_READ_COMMITTED);
    for (unsigned i = 5; i < ARRAY_LEN(rows); i++) {
        update(f, t, rows[i], 1, note_of(1000));
    }
    for (uint64_t id = 100; id < 140; id++) { /* they take all that the page offers */
        insert(f, t, id, 0, note_of(1000));
    }
    commit(f, t);
    OK(f, txn_abort(&f->cx, claim(f)));
    assert_int_equal(op_undo_reserved(txn_store(f->ts)), 0);
    t = begin(f, TXN_READ_COMMITTED);
    assert_int_equal(scan_sum(f, t, &(unsigned){0}), ARRAY_LEN(rows));
    commit(f, t);
}

static void a_prepared_one_commits_on_a_full_disk(void **state)
{
    Fixture *f = *state;
    Status st = ST_OK;
    Lsn gate;
    Txn *t = begin(f, TXN_READ_COMMITTED);
    insert(f, t, 1, 1, "one");
    prepare(f, t);
    simdisk_set_capacity(f->disk, simdisk_used_bytes(f->disk));
    while (st == ST_OK) { /* until not even a commit record is admitted */
        t = begin(f, TXN_READ_COMMITTED);
        OK(f, txn_assign_id(&f->cx, t));
        st = txn_commit(&f->cx, t, &gate);
        OK(f, st == ST_OK ? wal_wait(&f->cx, txn_store(f->ts), gate) : txn_abort(&f->cx, t));
    }
    assert_int_equal(st, ST_DISK_FULL);
    err_clear(&f->err);
    commit(f, claim(f));
    simdisk_set_capacity(f->disk, 0);
}

/* The compensations are more than the log buffer holds: the first of them reach the disk, the last and the abort record do not. */
static void half_a_rollback_is_not_prepared(void **state)
{
    Fixture *f = *state;
    Tid rows[1500];
    Txn *t = begin(f, TXN_READ_COMMITTED);
    for (unsigned i = 0; i < ARRAY_LEN(rows); i++) {
        rows[i] = insert(f, t, i, 1, note_of(1000));
    }
    commit(f, t);
    t = begin(f, TXN_READ_COMMITTED);
    for (unsigned i = 0; i < ARRAY_LEN(rows); i++) {
        update(f, t, rows[i], 2, "");
    }
    prepare(f, t);
    const Lsn prepared = prepared_gate(f->ts);
    OK(f, txn_abort(&f->cx, claim(f)));
    assert_in_range(wal_durable(txn_store(f->ts)).v, prepared.v + 1, prepared_gate(f->ts).v - 1);
    restart_without_checkpoint(f);
    assert_int_equal(prepared_claim(&f->cx, f->ts, STR_LIT("p"), NULL, NULL, &t), ST_UNDEFINED_OBJECT);
    err_clear(&f->err);
    t = begin(f, TXN_READ_COMMITTED);
    assert_int_equal(scan_sum(f, t, &(unsigned){0}), ARRAY_LEN(rows));
    commit(f, t);
}

static void only_one_at_a_time_may_end_it(void **state)
{
    Fixture *f = *state;
    Txn *second;
    prepare(f, begin(f, TXN_READ_COMMITTED));
    Txn *first = claim(f);
    assert_int_equal(prepared_claim(&f->cx, f->ts, STR_LIT("p"), NULL, NULL, &second),
                     ST_OBJECT_NOT_IN_PREREQUISITE_STATE);
    err_clear(&f->err);
    prepared_unclaim(first);
    OK(f, txn_abort(&f->cx, claim(f)));
    assert_int_equal(prepared_claim(&f->cx, f->ts, STR_LIT("p"), NULL, NULL, &second), ST_UNDEFINED_OBJECT);
    err_clear(&f->err);
    assert_false(lsn_le(prepared_gate(f->ts), wal_durable(txn_store(f->ts)))); /* that answer has to wait */
}

static void an_abort_gives_back_its_place_in_the_commit_queue(void **state)
{
    Fixture *f = *state;
    Txn *t = begin(f, TXN_READ_COMMITTED);
    const Tid row = insert(f, t, 1, 1, "one");
    txn_mark_events(t, &(CommitNote){0});
    OK(f, txn_commit_begin(&f->cx, t));
    assert_int_equal(atomic_load(&f->ts->commit_queue.promised), 1);
    OK(f, txn_abort(&f->cx, t));
    assert_int_equal(atomic_load(&f->ts->commit_queue.promised), 0);
    t = begin(f, TXN_READ_COMMITTED);
    assert_int_equal(amount_of(f, t, row), -1);
    commit(f, t);
}

static Status try_to_open(Fixture *f)
{
    const TxnHooks hooks = {.arg = f, .shape = hook_shape, .purge_keys = hook_keys, .indexes = hook_indexes};
    StoreConfig store;
    TxnConfig config;
    store_config_default(&store);
    txn_config_default(&config);
    store.pool_bytes = 128 * PAGE_BYTES;
    store.wal_ring_bytes = store.wal_segment_bytes = 1 << 20;
    store.direct_io = store.background = config.background = config.defers_losers = false;
    OK(f, simdisk_vfs(f->disk, &f->err, &f->vfs));
    return txn_open(&f->cx, f->vfs, &f->root, NULL, &store, &config, &hooks, false, &f->ts);
}

static void a_malformed_record_fails_recovery(void **state)
{
    enum { WHOLE = UNDO_PIECE_FIRST | UNDO_PIECE_LAST, IDENTITY = PREPARED_IDENTITY | 24 << 8 };
    static const char *const record = "the log record at", *const prepared = "the state of prepared transaction";
    const struct {
        uint8_t type, flags;
        uint32_t len;
        uint64_t body[9];
        const char *message;
    } cases[] = {
        {WAL_TXN_SKIPPED, 0, 4, {0}, record},
        {WAL_TXN_CREATE, 0, 8, {0}, record},
        {WAL_TXN_CARRIED, 0, 1, {0}, record},
        {HEAP_WAL_INSERT, 0, 16, {0}, record},
        {HEAP_WAL_UPDATE, 0, 24, {0}, record},
        {HEAP_WAL_DELETE, 0, 28, {0}, record},
        {HEAP_WAL_DELETE, REC_CLR, 4, {0}, record},
        {WAL_TXN_PREPARE, WHOLE, 24, {IDENTITY}, prepared},
        {WAL_TXN_PREPARE, WHOLE, 48, {IDENTITY, [4] = PREPARED_LOCKS | 8 << 8}, prepared},
        {WAL_TXN_PREPARE, WHOLE, 72, {IDENTITY, [4] = PREPARED_LOCKS | 32 << 8}, prepared},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        setup(state);
        Fixture *f = *state;
        Txn *t = begin(f, TXN_READ_COMMITTED);
        insert(f, t, 1, 1, "one");
        OK(f, log_record(&f->cx, f->ts, false, cases[i].type, cases[i].flags, t->id, cases[i].body, cases[i].len));
        OK(f, wal_wait(&f->cx, txn_store(f->ts), wal_end(txn_store(f->ts))));
        simdisk_cut_now(f->disk);
        (void)!txn_abort(&f->cx, t);
        close_system(f, false);
        err_clear(&f->err);
        SimDisk *found = NULL;
        OK(f, simdisk_survivor(f->disk, 0, &f->err, &found));
        simdisk_free(f->disk);
        f->disk = found;
        assert_int_equal(try_to_open(f), ST_CORRUPTED);
        assert_memory_equal(f->err.message, cases[i].message, strlen(cases[i].message));
        vfs_free(f->vfs);
        simdisk_free(f->disk);
        arena_done(&f->arena);
        budget_done(&f->root);
        free(f);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_forgotten_one_pins_neither_log_nor_undo, setup, teardown),
        cmocka_unit_test_setup_teardown(room_for_the_rollback_is_reserved_after_a_restart, setup, teardown),
        cmocka_unit_test_setup_teardown(a_prepared_one_commits_on_a_full_disk, setup, teardown),
        cmocka_unit_test_setup_teardown(half_a_rollback_is_not_prepared, setup, teardown),
        cmocka_unit_test_setup_teardown(only_one_at_a_time_may_end_it, setup, teardown),
        cmocka_unit_test_setup_teardown(an_abort_gives_back_its_place_in_the_commit_queue, setup, teardown),
        cmocka_unit_test(a_malformed_record_fails_recovery),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
