/*
 * Transactions over one table with one index, on the simulated disk: what each snapshot sees, what waits, what rollback
 * restores, what purge takes away, what recovery finds.
 */
#include "os/sim/sched.h"
#include "storage/store_feature.h"
#include "test_txn_fixture.h"
#include "txn/shrink/shrink.h"
#include "txn/table_versions.h"

static void snapshots_see_what_was_committed(void **state)
{
    Fixture *f = *state;
    Txn *a = begin(f, TXN_READ_COMMITTED);
    Tid tid = insert(f, a, 1, 100, "one");
    Txn *early = begin(f, TXN_REPEATABLE_READ);
    assert_int_equal(amount_of(f, early, tid), -1);
    commit(f, a);
    assert_int_equal(amount_of(f, early, tid), -1);
    Txn *b = begin(f, TXN_READ_COMMITTED);
    Txn *late = begin(f, TXN_REPEATABLE_READ);
    assert_int_equal(amount_of(f, late, tid), 100);
    assert_int_equal(update(f, b, tid, 200, "a note that is longer than twelve bytes"), TXN_ROW_OK);
    assert_int_equal(amount_of(f, b, tid), 100); /* its own command does not see it */
    txn_next_command(b);
    assert_int_equal(amount_of(f, b, tid), 200);
    assert_int_equal(amount_of(f, late, tid), 100);
    commit(f, b);
    assert_int_equal(amount_of(f, late, tid), 100);
    unsigned rows;
    assert_int_equal(scan_sum(f, late, &rows), 100);
    assert_int_equal(rows, 1);
    assert_int_equal(scan_sum(f, early, &rows), 0);
    assert_int_equal(rows, 0);
    commit(f, early);
    commit(f, late);
}

static void rollback_restores(void **state)
{
    Fixture *f = *state;
    Txn *a = begin(f, TXN_READ_COMMITTED);
    Tid t1 = insert(f, a, 1, 10, "first note, longer than twelve");
    Tid t2 = insert(f, a, 2, 20, "second");
    commit(f, a);
    Txn *b = begin(f, TXN_READ_COMMITTED);
    TxnSavepoint sp;
    update(f, b, t1, 11, "changed");
    txn_statement(b);
    txn_savepoint(b, &sp);
    update(f, b, t1, 12, "changed again, and longer than before, much longer than that");
    txn_statement(b);
    TxnRowResult r;
    Tid now;
    OK(f, txn_delete(&f->cx, b, f->table, t2, (TxnSeen){TS_NONE}, &r, &now));
    assert_int_equal(r, TXN_ROW_OK);
    insert(f, b, 3, 30, "third");
    txn_statement(b);
    assert_int_equal(amount_of(f, b, t2), -1);
    OK(f, txn_rollback_to(&f->cx, b, &sp));
    assert_int_equal(amount_of(f, b, t1), 11);
    assert_int_equal(amount_of(f, b, t2), 20);
    unsigned rows;
    assert_int_equal(scan_sum(f, b, &rows), 31);
    OK(f, txn_abort(&f->cx, b));
    Txn *c = begin(f, TXN_READ_COMMITTED);
    assert_int_equal(scan_sum(f, c, &rows), 30);
    assert_int_equal(rows, 2);
    commit(f, c);
}

/* Transactions made of one another keep nothing of what the last did: no snapshot, id, change or lock. */
static void one_follows_another(void **state)
{
    Fixture *f = *state;
    Txn *home = NULL, *t, *first = NULL;
    const LockTag tag = lock_tag_table(1, 7);
    for (int i = 0; i < 6; i++) {
        OK(f, txn_begin_next(&f->cx, f->ts, TXN_READ_COMMITTED, i % 3 == 2, 1, &home, &t));
        assert_null(home);
        assert_true(i == 0 || t == first);
        first = t;
        assert_int_equal(txn_id(t).v, 0);
        assert_int_equal(txn_snapshot_ts(t).v, 0);
        assert_false(lock_held(txn_lock_owner(t), &tag, LOCK_ACCESS_SHARE));
        txn_statement(t);
        unsigned rows;
        scan_sum(f, t, &rows);
        assert_int_equal(rows,
                         (i + 2) / 3); /* of the first of three: the second is rolled back, the third only reads */
        OK(f, lock_acquire(&f->cx, txn_lock_owner(t), &tag, LOCK_ACCESS_EXCLUSIVE, LOCK_TRY, -1));
        if (i % 3 != 2) {
            insert(f, t, (uint64_t)i, 1, "a note");
        }
        if (i % 3 == 1) {
            OK(f, txn_abort(&f->cx, t));
        } else {
            commit(f, t);
        }
        assert_ptr_equal(home, first);
    }
    txn_forget_home(&home);
    assert_null(home);
}

static void purge_empties_everything(void **state)
{
    Fixture *f = *state;
    Txn *a = begin(f, TXN_READ_COMMITTED);
    Tid tids[50];
    for (uint64_t i = 0; i < 50; i++) {
        tids[i] = insert(f, a, i, (int64_t)i, "row");
    }
    commit(f, a);
    Txn *old = begin(f, TXN_REPEATABLE_READ);
    Txn *b = begin(f, TXN_READ_COMMITTED);
    for (int i = 0; i < 50; i += 2) {
        TxnRowResult r;
        Tid now;
        OK(f, txn_delete(&f->cx, b, f->table, tids[i], (TxnSeen){TS_NONE}, &r, &now));
    }
    commit(f, b);
    uint64_t left;
    unsigned rows;
    OK(f, txn_purge(&f->cx, f->ts, &left));
    assert_int_equal(left, 1); /* `old` may need it */
    scan_sum(f, old, &rows);
    assert_int_equal(rows, 50);
    commit(f, old);
    OK(f, txn_purge(&f->cx, f->ts, &left));
    assert_int_equal(left, 0);
    TxnStats st;
    txn_stats(f->ts, &st);
    assert_int_equal(st.version_tables, 0);
    Txn *c = begin(f, TXN_READ_COMMITTED);
    scan_sum(f, c, &rows);
    assert_int_equal(rows, 25);
    commit(f, c);
}

static void a_crash_keeps_commits_and_undoes_the_rest(void **state)
{
    Fixture *f = *state;
    Txn *a = begin(f, TXN_READ_COMMITTED);
    Tid t1 = insert(f, a, 1, 10, "first");
    Tid t2 = insert(f, a, 2, 20, "second");
    commit(f, a);
    Txn *b = begin(f, TXN_READ_COMMITTED);
    update(f, b, t1, 99, "never to be seen");
    insert(f, b, 7, 70, "nor this");
    txn_statement(b);
    OK(f, store_checkpoint(&f->cx, txn_store(f->ts))); /* with b's undo in it */
    TxnRowResult r;
    Tid now;
    OK(f, txn_delete(&f->cx, b, f->table, t2, (TxnSeen){TS_NONE}, &r, &now));
    OK(f, wal_wait(&f->cx, txn_store(f->ts), wal_end(txn_store(f->ts))));
    simdisk_cut_now(f->disk);
    (void)txn_abort(&f->cx, b);
    err_clear(&f->err);
    close_system(f, false);
    SimDisk *after;
    OK(f, simdisk_survivor(f->disk, 5, &f->err, &after));
    simdisk_free(f->disk);
    f->disk = after;
    open_system(f, false);
    unsigned rows;
    Txn *c = begin(f, TXN_READ_COMMITTED);
    assert_int_equal(scan_sum(f, c, &rows), 30);
    assert_int_equal(rows, 2);
    assert_int_equal(amount_of(f, c, t1), 10);
    commit(f, c);
}

/* Checkpoints do not write the undo of a transaction again and again while it grows, and a crash still finds all of it. */
static void checkpoints_leave_a_growing_transaction_alone(void **state)
{
    enum { ROUNDS = 30, ROWS = 50 };
    Fixture *f = *state;
    Txn *kept = begin(f, TXN_READ_COMMITTED);
    Tid first = insert(f, kept, 1000000, 10, "kept");
    commit(f, kept);
    uint64_t start = wal_end(txn_store(f->ts)).v;
    uint64_t round_bytes = 0;
    Txn *t = begin(f, TXN_READ_COMMITTED);
    update(f, t, first, 11, "never to be seen");
    for (unsigned i = 0; i < ROUNDS; i++) {
        for (unsigned k = 0; k < ROWS; k++) {
            insert(f, t, i * ROWS + k, 1, "nor this");
        }
        round_bytes = i == 0 ? wal_end(txn_store(f->ts)).v - start : round_bytes;
        OK(f, store_checkpoint(&f->cx, txn_store(f->ts)));
    }
    assert_true(wal_end(txn_store(f->ts)).v - start < 2 * ROUNDS * round_bytes);
    simdisk_cut_now(f->disk);
    (void)txn_abort(&f->cx, t);
    err_clear(&f->err);
    close_system(f, false);
    SimDisk *after;
    OK(f, simdisk_survivor(f->disk, 5, &f->err, &after));
    simdisk_free(f->disk);
    f->disk = after;
    open_system(f, false);
    unsigned rows;
    Txn *c = begin(f, TXN_READ_COMMITTED);
    assert_int_equal(scan_sum(f, c, &rows), 10);
    assert_int_equal(rows, 1);
    commit(f, c);
}

/* One checkpoint that writes the undo of a transaction again, cut off at an I/O; false: it was over before. */
static bool cut_off_checkpoint(uint64_t io)
{
    enum { ROWS = 2500, OTHERS = 12, LONG = 200000 };
    void *state;
    setup(&state);
    Fixture *f = state;
    Txn *t = begin(f, TXN_READ_COMMITTED);
    for (unsigned i = 0; i < ROWS; i++) {
        insert(f, t, i, 1, "never to be seen");
    }
    char *text = malloc(LONG + 1);
    memset(text, 'x', LONG);
    text[LONG] = 0;
    for (unsigned i = 0; i < OTHERS; i++) { /* so much log that the undo does not stay where it is */
        Txn *other = begin(f, TXN_READ_COMMITTED);
        insert(f, other, ROWS + i, 10, text);
        commit(f, other);
    }
    free(text);
    simdisk_cut_at(f->disk, io);
    Status st = store_checkpoint(&f->cx, txn_store(f->ts));
    bool cut = simdisk_is_cut(f->disk);
    assert_true(cut || st == ST_OK);
    simdisk_cut_now(f->disk);
    err_clear(&f->err);
    (void)txn_abort(&f->cx, t);
    err_clear(&f->err);
    close_system(f, false);
    SimDisk *after;
    OK(f, simdisk_survivor(f->disk, UINT64_MAX, &f->err, &after));
    simdisk_free(f->disk);
    f->disk = after;
    open_system(f, false);
    unsigned rows;
    Txn *c = begin(f, TXN_READ_COMMITTED);
    assert_int_equal(scan_sum(f, c, &rows), 10 * OTHERS);
    assert_int_equal(rows, OTHERS);
    commit(f, c);
    teardown(&state);
    return cut;
}

/* The undo of a transaction takes several records in a checkpoint. A crash that finds only some of them still undoes everything. */
static void a_checkpoint_cut_off_loses_no_undo(void **state)
{
    (void)state;
    for (uint64_t io = 50; cut_off_checkpoint(io); io++) { /* the pages go before */
    }
}

static void long_values_come_and_go(void **state)
{
    Fixture *f = *state;
    size_t n = 300000;
    char *big = malloc(n + 1);
    memset(big, 'x', n);
    big[n] = 0;
    Txn *a = begin(f, TXN_READ_COMMITTED);
    Tid t1 = insert(f, a, 1, 10, big);
    commit(f, a);
    Txn *b = begin(f, TXN_READ_COMMITTED);
    uint16_t col = 2;
    HeapValue v;
    bool found;
    OK(f, txn_fetch(&f->cx, b, f->table, &shape, t1, &col, 1, &v, &found));
    assert_int_equal(v.state, HEAP_OVERFLOW);
    OK(f, txn_fetch_overflow(&f->cx, b, f->table, &v, &f->arena));
    assert_int_equal(v.view.len, n);
    assert_memory_equal(heap_view_ptr(&v.view), big, n);
    update(f, b, t1, 11, big);
    OK(f, txn_abort(&f->cx, b));
    b = begin(f, TXN_READ_COMMITTED);
    update(f, b, t1, 11, "short");
    commit(f, b);
    uint64_t left;
    OK(f, txn_purge(&f->cx, f->ts, &left));
    assert_int_equal(left, 0);
    free(big);
}

static Status count_entry(void *arg, Ctx *cx, const BTreeEntry *e)
{
    (void)cx;
    (void)e;
    ++*(unsigned *)arg;
    return ST_OK;
}

static unsigned entries(Fixture *f)
{
    unsigned n = 0;
    OK(f, btree_sweep(&f->cx, f->index, TID_NONE, count_entry, &n));
    return n;
}

/* Not even when nobody has its table and index open any more. */
static void a_rollback_needs_no_memory(void **state)
{
    Fixture *f = *state;
    char big[40000] = {0};
    memset(big, 'x', sizeof big - 1);
    Txn *t = begin(f, TXN_READ_COMMITTED);
    for (uint64_t id = 0; id < 1000; id++) {
        (void)insert(f, t, id, 1, id % 500 == 0 ? big : "");
    }
    btree_close(f->index);
    txn_table_close(f->table);
    OK(f, store_checkpoint(
              &f->cx, txn_store(f->ts))); /* The simulated disk has the same budget: it is to have nothing to write. */
    MemFault fault = {.countdown = 1, .persistent = true};
    f->root.fault = &fault;
    OK(f, txn_abort(&f->cx, t));
    f->root.fault = NULL;
    assert_true(atomic_load(&fault.fired) > 0); /* It would have liked to merge index pages. */
    OK(f, txn_table_open(&f->cx, f->ts, f->table_ref, &f->table));
    OK(f, btree_open(&f->cx, txn_store(f->ts), f->index_ref, &f->index));
    assert_int_equal(entries(f), 0);
}

static void delete_some(Fixture *f, const Tid *tids, unsigned n)
{
    Txn *t = begin(f, TXN_READ_COMMITTED);
    for (unsigned i = 0; i < n; i++) {
        TxnRowResult r;
        Tid now;
        OK(f, txn_delete(&f->cx, t, f->table, tids[i], (TxnSeen){TS_NONE}, &r, &now));
    }
    commit(f, t);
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

static void unreadable_table_is_swept_at_a_later_start(void **state)
{
    enum { ROWS = 10, DELETED = 4 };
    Fixture *f = *state;
    Tid tids[ROWS];
    Txn *t = begin(f, TXN_READ_COMMITTED);
    for (unsigned i = 0; i < ROWS; i++) {
        tids[i] = insert(f, t, i, 1, "x");
    }
    commit(f, t);
    delete_some(f, tids, DELETED);
    f->unreadable = true;
    cut_and_open(f);
    assert_int_equal(entries(f), ROWS);
    close_system(f, true);
    f->unreadable = false;
    open_system(f, false);
    assert_int_equal(entries(f), ROWS - DELETED);
}

static bool is_seen_by_all(const Fixture *f, Tid tid)
{
    return txn_seen_by_all(f->table, txn_versions_mark(f->table), &tid, 1) == 1;
}

/* V5. The addresses stand for entries that were read after the mark. */
static void an_entry_alone_shows_a_row_only_if_its_page_has_had_no_versions(void **state)
{
    Fixture *f = *state;
    uint64_t left;
    Txn *t = begin(f, TXN_READ_COMMITTED);
    const Tid stays = insert(f, t, 1, 1, "x"), purged = insert(f, t, 2, 1, "x"), swept = insert(f, t, 3, 1, "x");
    assert_false(is_seen_by_all(f, stays));
    commit(f, t);
    OK(f, txn_purge(&f->cx, f->ts, &left));
    assert_true(is_seen_by_all(f, stays));

    t = begin(f, TXN_READ_COMMITTED);
    const Tid undone = insert(f, t, 4, 1, "x");
    VersionsMark mark = txn_versions_mark(f->table);
    OK(f, txn_abort(&f->cx, t));
    assert_int_equal(txn_seen_by_all(f->table, mark, &undone, 1), 0);

    delete_some(f, &purged, 1);
    assert_false(is_seen_by_all(f, purged));
    mark = txn_versions_mark(f->table);
    OK(f, txn_purge(&f->cx, f->ts, &left));
    assert_int_equal(txn_seen_by_all(f->table, mark, &purged, 1), 0);
    assert_true(is_seen_by_all(f, stays));

    delete_some(f, &swept, 1);
    f->unreadable = true;
    cut_and_open(f);
    assert_int_equal(entries(f), 2);
    assert_false(is_seen_by_all(f, swept));
    close_system(f, true);
    f->unreadable = false;
    open_system(f, false);
    assert_true(is_seen_by_all(f, stays));
}

/* Entries whose keys cannot be made again are found by address, all with one look through the index; after a crash too. */
static void forgotten_keys_leave_no_entries(void **state)
{
    enum { ROWS = 300, FIRST = 100, SECOND = 100 };
    Fixture *f = *state;
    Tid tids[ROWS];
    uint64_t left;
    TxnStats stats;
    Txn *t = begin(f, TXN_READ_COMMITTED);
    for (unsigned i = 0; i < ROWS; i++) {
        tids[i] = insert(f, t, i, 1, "x");
    }
    commit(f, t);
    delete_some(f, tids, FIRST);
    f->forgets_keys = true;
    OK(f, txn_purge(&f->cx, f->ts, &left));
    txn_stats(f->ts, &stats);
    assert_int_equal(left, 0);
    assert_int_equal(stats.version_tables, 0);
    assert_int_equal(stats.index_sweeps, 1);
    assert_int_equal(entries(f), ROWS - FIRST);
    delete_some(f, tids + FIRST, SECOND);
    cut_and_open(f);
    txn_stats(f->ts, &stats);
    assert_int_equal(stats.index_sweeps, 1);
    assert_int_equal(entries(f), ROWS - FIRST - SECOND);
    Txn *c = begin(f, TXN_READ_COMMITTED);
    unsigned rows;
    assert_int_equal(scan_sum(f, c, &rows), ROWS - FIRST - SECOND);
    commit(f, c);
    txn_stats(f->ts, &stats);
    assert_int_equal(stats.stale_tids, 0);
}

/* A KEY SHARE lock and a move of its row, with `between` run when the lock is half-way. */
typedef struct Race {
    Fixture *f;
    Txn *mover, *locker;
    Tid first, now;
    void (*between)(struct Race *r);
    Status locked;
    TxnRowResult result;
} Race;

static void race_move(Race *r)
{
    const HeapValue row[3] = {heap_i64(1), heap_i64(0), heap_null()};
    TxnRowResult result;
    txn_statement(r->mover);
    OK(r->f, txn_move(&r->f->cx, r->mover, r->f->table, &shape, r->now, row, TXN_NO_KEY_UPDATE, (TxnSeen){TS_NONE},
                      &result, &r->now));
    assert_int_equal(result, TXN_ROW_OK);
}

static void race_lock(Race *r)
{
    Tid now;
    r->locked = txn_lock_row(&r->f->cx, r->locker, r->f->table, r->first, TXN_KEY_SHARE, LOCK_TRY, (TxnSeen){TS_NONE},
                             &r->result, &now);
}

static void race_roll_back(Race *r)
{
    OK(r->f, txn_abort(&r->f->cx, r->mover));
    r->mover = begin(r->f, TXN_READ_COMMITTED);
    r->now = r->first;
}

static void race_commit(Race *r)
{
    commit(r->f, r->mover);
    r->mover = begin(r->f, TXN_READ_COMMITTED);
}

static void race_move_elsewhere(Race *r)
{
    race_roll_back(r);
    race_move(r);
}

static Status race_lock_for_update(Race *r)
{
    TxnRowResult result = TXN_ROW_OK;
    Tid now;
    txn_statement(r->mover);
    Status st =
        txn_lock_row(&r->f->cx, r->mover, r->f->table, r->now, TXN_UPDATE, LOCK_TRY, (TxnSeen){TS_NONE}, &result, &now);
    assert_int_equal(result, TXN_ROW_OK);
    return st;
}

static void race_upgrade(Race *r)
{
    OK(r->f, race_lock_for_update(r));
}

static void race_interrupt(void *arg)
{
    Race *r = arg;
    void (*between)(Race *) = r->between;
    r->between = NULL;
    if (between != NULL) {
        between(r);
    }
}

static uint64_t version_tables_after_purge(Fixture *f)
{
    uint64_t left;
    TxnStats stats;
    OK(f, txn_purge(&f->cx, f->ts, &left));
    txn_stats(f->ts, &stats);
    return stats.version_tables;
}

static void a_lock_follows_a_row_that_is_moving(void **state)
{
    void (*const betweens[])(Race *) = {race_move, race_roll_back, race_commit, race_move_elsewhere, race_upgrade};
    Fixture *f = *state;
    SyncHooks *hooks = sync_hooks_new();
    Race r = {.f = f, .mover = begin(f, TXN_READ_COMMITTED)};
    r.now = insert(f, r.mover, 1, 0, "x");
    commit(f, r.mover);
    sync_hooks_set(hooks, "txn.row.follow", race_interrupt, &r);
    sync_hooks_enter(hooks);
    for (size_t i = 0; i < ARRAY_LEN(betweens); i++) {
        const bool refused = betweens[i] == race_upgrade;
        r.first = r.now;
        r.between = betweens[i];
        r.mover = begin(f, TXN_READ_COMMITTED);
        r.locker = begin(f, TXN_READ_COMMITTED);
        race_move(&r);
        race_lock(&r);
        assert_true(r.between == NULL);
        assert_true(refused ? r.locked == ST_WOULD_BLOCK : r.locked == ST_OK && r.result == TXN_ROW_OK);
        if (refused) {
            race_roll_back(&r); /* to where the lock was for a moment */
        }
        txn_statement_end(r.locker);
        commit(f, r.mover);
        assert_int_not_equal(version_tables_after_purge(f), 0);
        r.mover = begin(f, TXN_READ_COMMITTED);
        assert_int_equal(race_lock_for_update(&r), refused ? ST_OK : ST_WOULD_BLOCK);
        commit(f, r.locker);
        race_upgrade(&r);
        commit(f, r.mover);
        assert_int_equal(version_tables_after_purge(f), 0);
    }
    sync_hooks_enter(NULL);
    sync_hooks_free(hooks);
}

/* The address to which the row had moved gets another row, which is then deleted. */
static void race_reuse_address(Race *r)
{
    Fixture *f = r->f;
    const Tid address = r->now;
    TxnRowResult result;
    race_roll_back(r);
    (void)version_tables_after_purge(f);
    store_allow(txn_store(f->ts), STORE_FREED_PAGES);
    OK(f, txn_shrink_object(&f->cx, f->ts, txn_table_object(f->table), LSN_MAX));
    for (uint64_t id = 10000; insert(f, r->mover, id, 0, "x").v != address.v; id++) {
        assert_true(id < 20000);
    }
    txn_statement(r->mover);
    OK(f, txn_delete(&f->cx, r->mover, f->table, address, (TxnSeen){TS_NONE}, &result, &(Tid){0}));
    commit(f, r->mover);
}

static void a_lock_does_not_follow_an_undone_move_to_another_row(void **state)
{
    Fixture *f = *state;
    SyncHooks *hooks = sync_hooks_new();
    Race r = {.f = f, .mover = begin(f, TXN_READ_COMMITTED), .between = race_reuse_address};
    r.first = r.now = insert(f, r.mover, 1, 0, "x");
    commit(f, r.mover);
    r.mover = begin(f, TXN_READ_COMMITTED);
    for (uint64_t id = 2; tid_page(insert(f, r.mover, id, 0, "x")).v == tid_page(r.first).v; id++) {
    }
    race_move(&r);
    r.locker = begin(f, TXN_READ_COMMITTED);
    sync_hooks_set(hooks, "txn.row.follow", race_interrupt, &r);
    sync_hooks_enter(hooks);
    race_lock(&r);
    sync_hooks_enter(NULL);
    sync_hooks_free(hooks);
    assert_true(r.between == NULL && r.locked == ST_OK);
    assert_int_equal(r.result, TXN_ROW_OK);
    r.mover = begin(f, TXN_READ_COMMITTED);
    assert_int_equal(race_lock_for_update(&r), ST_WOULD_BLOCK);
    commit(f, r.locker);
    commit(f, r.mover);
    assert_int_equal(version_tables_after_purge(f), 0);
}

/* The locker has given back its lock on the table too, but is still running when the pages are freed. */
static void a_table_goes_with_a_carried_lock_that_was_rolled_back(void **state)
{
    Fixture *f = *state;
    TxnSavepoint before;
    Race r = {.f = f, .mover = begin(f, TXN_READ_COMMITTED)};
    r.first = r.now = insert(f, r.mover, 1, 0, "x");
    commit(f, r.mover);
    r.locker = begin(f, TXN_READ_COMMITTED);
    txn_savepoint(r.locker, &before);
    race_lock(&r);
    r.mover = begin(f, TXN_READ_COMMITTED);
    race_move(&r);
    commit(f, r.mover);
    OK(f, txn_rollback_to(&f->cx, r.locker, &before));
    txn_statement_end(r.locker);

    Txn *dropper = begin(f, TXN_READ_COMMITTED);
    OK(f, txn_drop_object(&f->cx, dropper, f->table_ref));
    txn_table_close(f->table);
    f->table = NULL;
    commit(f, dropper);
    assert_int_equal(version_tables_after_purge(f), 0);
    commit(f, r.locker);
}

/* One transaction takes over a row or a key from another, which has been preempted between its commit and the publication of that. */
typedef struct Handover {
    void (*hold)(Fixture *f, Txn *t, Tid tid);
    void (*take)(Fixture *f, Txn *t, Tid tid);
    bool saw_commit; /* the taker, in its next statement */
    Fixture *f;
    Txn *holder;
} Handover;

static void share_key(Fixture *f, Txn *t, Tid tid)
{
    TxnRowResult result;
    OK(f, txn_lock_row(&f->cx, t, f->table, tid, TXN_KEY_SHARE, LOCK_WAIT, (TxnSeen){TS_NONE}, &result, &tid));
}

static void delete_row(Fixture *f, Txn *t, Tid tid)
{
    TxnRowResult result;
    OK(f, txn_delete(&f->cx, t, f->table, tid, (TxnSeen){TS_NONE}, &result, &tid));
}

static void reuse_key(Fixture *f, Txn *t, Tid tid)
{
    (void)tid;
    insert(f, t, 1, 0, "again");
}

enum { PREEMPTED_US = 1000000 }; /* of the scheduler's time */

static void preempt(void *arg)
{
    (void)arg;
    os_sleep_us(PREEMPTED_US);
}

static void commit_holder(void *arg)
{
    Handover *h = arg;
    commit(h->f, h->holder);
}

static void hand_over(void *arg)
{
    Handover *h = arg;
    void *state;
    OsThread *thread;
    SyncHooks *hooks = sync_hooks_new();
    sync_hooks_set(hooks, "txn.before_publication", preempt, NULL);
    sync_hooks_enter(hooks);
    setup(&state);
    Fixture *f = h->f = state;
    Txn *t = begin(f, TXN_READ_COMMITTED);
    const Tid parent = insert(f, t, 1, 0, "parent");
    commit(f, t);

    h->holder = begin(f, TXN_READ_COMMITTED);
    h->hold(f, h->holder, parent);
    const Tid child = insert(f, h->holder, 2, 0, "child");
    OK(f, os_thread_start("holder", commit_holder, h, &f->err, &thread));
    os_sleep_us(PREEMPTED_US / 2);
    t = begin(f, TXN_READ_COMMITTED);
    h->take(f, t, parent);
    txn_statement(t);
    h->saw_commit = amount_of(f, t, child) == 0;

    os_thread_join(thread);
    commit(f, t);
    (void)version_tables_after_purge(f); /* while the index is open */
    teardown(&state);
    sync_hooks_enter(NULL);
    sync_hooks_free(hooks);
}

/* T4. Without it: a parent deleted under a new child, a deleted row that is back, a unique key seen twice. */
static void who_acts_on_a_commit_sees_it_afterwards(void **state)
{
    (void)state;
    Handover cases[] = {{.hold = share_key, .take = delete_row},
                        {.hold = delete_row, .take = delete_row},
                        {.hold = delete_row, .take = reuse_key}};
    size_t seen = 0;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        Error err;
        err_clear(&err);
        assert_int_equal(sched_run(1, 1, hand_over, &cases[i], &err, NULL), ST_OK);
        seen += cases[i].saw_commit;
    }
    assert_int_equal(seen, ARRAY_LEN(cases));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(snapshots_see_what_was_committed, setup, teardown),
        cmocka_unit_test_setup_teardown(rollback_restores, setup, teardown),
        cmocka_unit_test_setup_teardown(a_rollback_needs_no_memory, setup, teardown),
        cmocka_unit_test_setup_teardown(one_follows_another, setup, teardown),
        cmocka_unit_test_setup_teardown(purge_empties_everything, setup, teardown),
        cmocka_unit_test_setup_teardown(a_crash_keeps_commits_and_undoes_the_rest, setup, teardown),
        cmocka_unit_test_setup_teardown(checkpoints_leave_a_growing_transaction_alone, setup, teardown),
        cmocka_unit_test(a_checkpoint_cut_off_loses_no_undo),
        cmocka_unit_test_setup_teardown(long_values_come_and_go, setup, teardown),
        cmocka_unit_test_setup_teardown(forgotten_keys_leave_no_entries, setup, teardown),
        cmocka_unit_test_setup_teardown(unreadable_table_is_swept_at_a_later_start, setup, teardown),
        cmocka_unit_test_setup_teardown(an_entry_alone_shows_a_row_only_if_its_page_has_had_no_versions, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_lock_follows_a_row_that_is_moving, setup, teardown),
        cmocka_unit_test_setup_teardown(a_lock_does_not_follow_an_undone_move_to_another_row, setup, teardown),
        cmocka_unit_test_setup_teardown(a_table_goes_with_a_carried_lock_that_was_rolled_back, setup, teardown),
        cmocka_unit_test(who_acts_on_a_commit_sees_it_afterwards),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
