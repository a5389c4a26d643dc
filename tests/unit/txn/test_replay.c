/*
 * A leader and one follower (txn/replay/replay.h), as stories. Each has the table and the index of the fixture.
 *
 * A thread commits what the leader logs. The follower gets entries only when a story ships them.
 */
#include "base/rng.h"
#include "storage/entries/entry_log.h"
#include "storage/frozen/frozen.h"
#include "storage/storage_int.h"
#include "test_txn_fixture.h"
#include "txn/distributed.h"
#include "txn/freeze/freeze.h"
#include "txn/losers/losers.h"
#include "txn/outcome.h"
#include "txn/prepared/prepared.h"
#include "txn/repair/damaged.h"
#include "txn/replay/replay_int.h"

enum { PATIENCE_US = 60000000, MOMENT_US = 20000, NOTE_KIND = 7 };

typedef struct Node {
    Fixture f;
    EntryLog *log;
    uint64_t term; /* in which it leads; 0 = it follows */
    OsThread *pump;
    _Atomic bool stop;
    _Atomic unsigned notes, recovered, ends;
    _Atomic int failure;
} Node;

typedef struct Pair {
    Node leader, follower;
} Pair;

/* ---- the two nodes ---- */

static Status count_note(void *arg, Ctx *cx, const ReplayNote *note)
{
    (void)cx;
    ((Node *)arg)->notes += note->kind == NOTE_KIND && str_eq(note->body, STR_LIT("note"));
    return ST_OK;
}

static Status count_recovered(void *arg, Ctx *cx, const ReplayNote *note)
{
    (void)cx;
    ((Node *)arg)->recovered += note->kind == NOTE_KIND && note->txn.v == 0;
    return ST_OK;
}

static void count_end(void *arg, const ReplayEnd *end)
{
    (void)end;
    ((Node *)arg)->ends++;
}

static void note_failure(void *arg, const Error *err)
{
    ((Node *)arg)->failure = (int)err->status;
}

static void open_node(Node *n)
{
    Fixture *f = &n->f;
    const TxnHooks hooks = {.arg = f, .shape = hook_shape, .purge_keys = hook_keys, .indexes = hook_indexes};
    const ReplayHooks replay = {
        .arg = n, .recovered = count_recovered, .note = count_note, .ended = count_end, .failed = note_failure};
    StoreConfig store;
    TxnConfig config;
    store_config_default(&store);
    txn_config_default(&config);
    store.pool_bytes = 128 * PAGE_BYTES;
    store.direct_io = store.background = config.background = false;
    store.entry_log = n->log;
    store.recovery_end = entry_log_bounds(n->log).readable.end;
    config.max_transactions = 4;
    OK(f, txn_open_follower(&f->cx, f->vfs, &f->root, NULL, &store, &config, &hooks, &replay, &f->ts));
    OK(f, txn_table_open(&f->cx, f->ts, f->table_ref, &f->table));
    OK(f, btree_open(&f->cx, txn_store(f->ts), f->index_ref, &f->index));
    OK(f, txn_sweep(&f->cx, f->ts));
    OK(f, txn_replay_start(&f->cx, f->ts));
}

static void close_node(Node *n)
{
    btree_close(n->f.index);
    txn_table_close(n->f.table);
    txn_close(&n->f.cx, n->f.ts, true);
    if (n->pump != NULL) {
        n->stop = true;
        os_thread_join(n->pump);
        n->pump = NULL;
    }
}

static void append(Ctx *cx, Node *n, uint64_t term, Str data)
{
    const Entry entry = {.index = entry_log_bounds(n->log).last.index + 1, .term = term, .data = data};
    const bool stored = entry_log_append(cx, n->log, &entry, 1, entry.index - 1) == ST_OK;
    ASSERT(stored && entry_log_sync(cx, n->log) == ST_OK);
    entry_log_commit(n->log, entry.index);
}

static Mutex raft; /* one thread at a time makes Raft's calls */

static void pump_main(void *arg)
{
    Node *n = arg;
    Error err;
    Ctx cx;
    err_clear(&err);
    ctx_init(&cx, &err, &n->f.root, NULL);
    while (!n->stop) {
        mutex_lock(&raft);
        const Str data = entry_log_peek(n->log, n->term);
        if (data.len > 0) {
            entry_log_taken(n->log);
            append(&cx, n, n->term, data);
        }
        mutex_unlock(&raft);
        os_sleep_us(data.len > 0 ? 0 : 100);
    }
}

static void promote(Node *n)
{
    Fixture *f = &n->f;
    n->term = entry_log_vote(n->log).term + 1;
    OK(f, entry_log_set_vote(&f->cx, n->log, (EntryVote){.term = n->term}));
    append(&f->cx, n, n->term, STR_LIT(""));
    OK(f, entry_log_lead(n->log, n->term, &f->err));
    n->stop = false;
    OK(f, os_thread_start("pump", pump_main, n, &f->err, &n->pump));
    OK(f, txn_promote(&f->cx, f->ts, entry_log_bounds(n->log).readable.end, NULL, NULL));
}

/* Gives the follower all that the leader has logged, and returns its end. */
static Lsn ship(Pair *p)
{
    Fixture *f = &p->leader.f;
    const Lsn end = wal_end(txn_store(f->ts));
    Entry entry;
    OK(f, wal_wait(&f->cx, txn_store(f->ts), end));
    OK(f, entry_log_set_vote(&f->cx, p->follower.log, (EntryVote){.term = p->leader.term}));
    mutex_lock(&raft);
    while (entry_log_read(&f->cx, p->leader.log, entry_log_bounds(p->follower.log).last.index + 1, &entry) == ST_OK) {
        append(&f->cx, &p->follower, entry.term, entry.data);
    }
    mutex_unlock(&raft);
    return end;
}

static void replay(Pair *p)
{
    Fixture *f = &p->follower.f;
    OK(f, txn_wait_replayed(&f->cx, f->ts, ship(p), PATIENCE_US));
}

static void make_node(Node *n, const Fixture *single)
{
    static const EntryMembers members = {.n = 1, .v = {{.id = 1, .is_voter = 1, .address = "node:1"}}};
    Fixture *f = &n->f;
    EntryLogConfig config;
    entry_log_config_default(&config);
    config.ring_bytes = 2 << 20;
    config.direct_io = false;
    *f = (Fixture){.table_ref = single->table_ref, .index_ref = single->index_ref};
    budget_init(&f->root, "node", NULL, 0, 0);
    err_clear(&f->err);
    arena_init(&f->arena, &f->root, 65536);
    ctx_init(&f->cx, &f->err, &f->root, &f->arena);
    OK(f, simdisk_survivor(single->disk, UINT64_MAX, &f->err, &f->disk));
    OK(f, simdisk_vfs(f->disk, &f->err, &f->vfs));
    OK(f, entry_log_convert(&f->cx, f->vfs, &f->root, NULL, &config, &members));
    OK(f, entry_log_open(&f->cx, f->vfs, &f->root, NULL, &config, &n->log));
    open_node(n);
}

static void free_node(Node *n)
{
    close_node(n);
    entry_log_close(n->log);
    vfs_free(n->f.vfs);
    simdisk_free(n->f.disk);
    arena_done(&n->f.arena);
    budget_done(&n->f.root);
}

typedef struct Story {
    Fixture *single; /* its budget holds the disks */
    Pair pair;
} Story;

static int setup_pair(void **state)
{
    Story *story = calloc(1, sizeof *story);
    (void)setup((void **)&story->single);
    close_system(story->single, true);
    simdisk_cut_now(story->single->disk);
    make_node(&story->pair.leader, story->single);
    make_node(&story->pair.follower, story->single);
    promote(&story->pair.leader);
    *state = story;
    return 0;
}

static int teardown_pair(void **state)
{
    Story *story = *state;
    free_node(&story->pair.leader);
    free_node(&story->pair.follower);
    simdisk_free(story->single->disk);
    arena_done(&story->single->arena);
    budget_done(&story->single->root);
    free(story->single);
    free(story);
    return 0;
}

#define PAIR(state)                                                                                                    \
    Pair *p = &((Story *)*(state))->pair;                                                                              \
    Fixture *leader = &p->leader.f, *follower = &p->follower.f

/* ---- steps ---- */

static Tid insert_rows(Fixture *f, Txn *t, uint64_t first, unsigned n)
{
    Tid tid = TID_NONE;
    for (unsigned i = 0; i < n; i++) {
        tid = insert(f, t, first + i, 1, "row");
    }
    return tid;
}

static Tid commit_row(Fixture *f, uint64_t id, int64_t amount)
{
    Txn *t = begin(f, TXN_READ_COMMITTED);
    const Tid tid = insert(f, t, id, amount, "row");
    commit(f, t);
    return tid;
}

static void delete_and_purge(Fixture *f, const Tid *tids, size_t n)
{
    Txn *t = begin(f, TXN_READ_COMMITTED);
    TxnRowResult result;
    Tid now;
    uint64_t left;
    for (size_t i = 0; i < n; i++) {
        OK(f, txn_delete(&f->cx, t, f->table, tids[i], (TxnSeen){TS_NONE}, &result, &now));
    }
    commit(f, t);
    OK(f, txn_purge(&f->cx, f->ts, &left));
}

static unsigned count_rows(Fixture *f)
{
    Txn *t = begin(f, TXN_READ_COMMITTED);
    unsigned rows;
    (void)scan_sum(f, t, &rows);
    commit(f, t);
    return rows;
}

static void refused(Fixture *f, Status st, Status expected)
{
    assert_int_equal(st, expected);
    err_clear(&f->err);
}

static void assert_sound(Fixture *f)
{
    TxnCheck check = {0};
    OK(f, txn_check_store(&f->cx, f->ts, &check));
    assert_int_equal(check.problems, 0);
}

/* ---- stories ---- */

static void a_follower_reads_snapshots_and_writes_nothing(void **state)
{
    PAIR(state);
    const Tid tid = commit_row(leader, 1, 10);
    Txn *writer = begin(leader, TXN_READ_COMMITTED);
    StoreOp op;
    (void)update(leader, writer, tid, 20, "changed");
    replay(p);
    Txn *reader = begin(follower, TXN_REPEATABLE_READ);
    assert_int_equal(amount_of(follower, reader, tid), 10);
    commit(leader, writer);
    replay(p);
    assert_int_equal(amount_of(follower, reader, tid), 10);
    refused(follower, txn_assign_id(&follower->cx, reader), ST_READ_ONLY_SQL_TRANSACTION);
    refused(follower, op_begin(&follower->cx, txn_store(follower->ts), &(OpNeed){.is_undo = true}, &op),
            ST_READ_ONLY_SQL_TRANSACTION);
    commit(follower, reader);
    reader = begin(follower, TXN_READ_COMMITTED);
    assert_int_equal(amount_of(follower, reader, tid), 20);
    commit(follower, reader);
    assert_int_equal(wal_end(txn_store(follower->ts)).v, wal_end(txn_store(leader->ts)).v);
}

static void replay_waits_for_a_snapshot_and_then_cancels_it(void **state)
{
    PAIR(state);
    const Tid tid = commit_row(leader, 1, 10);
    bool visible;
    replay(p);
    Txn *reader = begin(follower, TXN_REPEATABLE_READ);
    txn_set_replay_delay(follower->ts, -1);
    delete_and_purge(leader, &tid, 1);
    assert_int_equal(txn_wait_replayed(&follower->cx, follower->ts, ship(p), MOMENT_US), ST_WOULD_BLOCK);
    assert_int_equal(amount_of(follower, reader, tid), 10);
    txn_set_replay_delay(follower->ts, 0);
    replay(p);
    refused(follower, txn_visible(&follower->cx, reader, follower->table, tid, &visible), ST_SERIALIZATION_FAILURE);
    commit(follower, reader);
    assert_int_equal(count_rows(follower), 0);
}

static void the_floor_of_the_followers_holds_back_purge(void **state)
{
    PAIR(state);
    const Tid tid = commit_row(leader, 1, 10);
    replay(p);
    Txn *reader = begin(follower, TXN_REPEATABLE_READ);
    txn_set_replay_delay(follower->ts, 0);
    txn_set_follower_floor(leader->ts, txn_oldest_snapshot(follower->ts));
    delete_and_purge(leader, &tid, 1);
    replay(p);
    assert_int_equal(amount_of(follower, reader, tid), 10);
    commit(follower, reader);
    assert_int_equal(txn_oldest_snapshot(follower->ts).v, leader->ts->published);
}

static void notes_outlast_checkpoints_and_restarts(void **state)
{
    PAIR(state);
    Txn *t = begin(leader, TXN_READ_COMMITTED);
    OK(leader, txn_log_note(&leader->cx, t, NOTE_KIND, "note", 4));
    (void)commit_row(leader, 1, 10); /* so much log that the checkpoint does not keep it for the note */
    OK(leader, store_checkpoint(&leader->cx, txn_store(leader->ts)));
    OK(leader, txn_log_free_note(&leader->cx, leader->ts, NOTE_KIND, "note", 4, false, NULL));
    replay(p);
    assert_int_equal(p->follower.notes, 2);
    OK(follower, store_checkpoint(&follower->cx, txn_store(follower->ts)));
    assert_int_equal(txn_store(follower->ts)->control.redo_lsn, txn_store(leader->ts)->control.redo_lsn);
    close_node(&p->follower);
    open_node(&p->follower);
    assert_int_equal(p->follower.notes, 3);
    assert_int_equal(p->follower.recovered, 1);
    p->follower.ends = 0;
    OK(leader, txn_abort(&leader->cx, t));
    replay(p);
    assert_int_equal(p->follower.ends, 1);
}

static void checkpoint_now(void *fixture)
{
    Fixture *f = fixture;
    OK(f, store_checkpoint(&f->cx, txn_store(f->ts)));
}

static void a_checkpoint_does_not_revive_what_was_rolled_back(void **state)
{
    PAIR(state);
    SyncHooks *hooks = sync_hooks_new();
    Txn *t = begin(leader, TXN_READ_COMMITTED);
    OK(leader, txn_log_note(&leader->cx, t, NOTE_KIND, "note", 4));
    (void)commit_row(leader, 1, 10); /* so much log that the checkpoint would log the note again */
    sync_hooks_set(hooks, "txn.abort_logged", checkpoint_now, leader);
    sync_hooks_enter(hooks);
    OK(leader, txn_abort(&leader->cx, t));
    sync_hooks_enter(NULL);
    sync_hooks_free(hooks);
    replay(p);
    assert_int_equal(p->follower.notes, 1);
    assert_int_equal(follower->ts->replay.count, 0);
}

static void an_idle_leader_sends_the_ends_that_followers_wait_for(void **state)
{
    PAIR(state);
    Store *store = txn_store(leader->ts);
    for (int has_note = 0; has_note <= 1; has_note++) {
        Txn *t = begin(leader, TXN_READ_COMMITTED);
        OK(leader, txn_assign_id(&leader->cx, t));
        OK(leader, has_note ? txn_log_note(&leader->cx, t, NOTE_KIND, "note", 4) : txn_show_id(&leader->cx, t));
        replay(p);
        OK(leader, txn_abort(&leader->cx, t));
        assert_int_equal(store->wal->requested, wal_end(store).v);
    }
    Txn *unawaited = begin(leader, TXN_READ_COMMITTED);
    Lsn gate;
    OK(leader, txn_log_note(&leader->cx, unawaited, NOTE_KIND, "note", 4));
    OK(leader, txn_commit(&leader->cx, unawaited, &gate));
    assert_int_equal(store->wal->requested, wal_end(store).v);
    replay(p);
    assert_int_equal(follower->ts->replay.count, 0);
}

/* Past the first group of extents, and past what an object's header describes. */
static void the_file_and_open_handles_grow(void **state)
{
    PAIR(state);
    StoreObject *grown = txn_table_object(leader->table), *followed = txn_table_object(follower->table);
    while (grown->n_extents <= MAP_EXTENTS) {
        OK(leader, object_grow(&leader->cx, grown));
    }
    (void)commit_row(leader, 1, 10);
    replay(p);
    assert_int_equal(object_page_count(followed), object_page_count(grown));
    assert_int_equal(followed->n_free, grown->n_free);
    assert_int_equal(followed->dirs_made, grown->dirs_made);
    assert_int_equal(followed->maps.n, 2);
    assert_memory_equal(followed->maps.v, grown->maps.v, 2 * sizeof(PageId));
    promote(&p->follower);
    OK(follower, object_grow(&follower->cx, followed));
    assert_sound(follower);
}

static void recovery_grows_the_file(void **state)
{
    PAIR(state);
    StoreObject *grown = txn_table_object(leader->table);
    close_node(&p->follower);
    while (grown->n_extents < 40) {
        OK(leader, object_grow(&leader->cx, grown));
    }
    (void)ship(p);
    open_node(&p->follower);
    promote(&p->follower);
    OK(follower, object_grow(&follower->cx, txn_table_object(follower->table)));
    assert_sound(follower);
}

static void the_next_leader_knows_of_free_space(void **state)
{
    PAIR(state);
    enum { ROWS = 3000 };
    static Tid tids[ROWS];
    Txn *t = begin(leader, TXN_READ_COMMITTED);
    for (unsigned i = 0; i < ROWS; i++) {
        tids[i] = insert(leader, t, i, 1, "row");
    }
    commit(leader, t);
    delete_and_purge(leader, tids, ROWS);
    replay(p);
    promote(&p->follower);
    const uint32_t pages = object_page_count(txn_table_object(follower->table));
    t = begin(follower, TXN_READ_COMMITTED);
    (void)insert_rows(follower, t, 0, ROWS / 2);
    commit(follower, t);
    assert_int_equal(object_page_count(txn_table_object(follower->table)), pages);
}

static void promotion_ends_losers_and_keeps_prepared_ones(void **state)
{
    PAIR(state);
    Txn *large = begin(leader, TXN_READ_COMMITTED), *prepared = begin(leader, TXN_READ_COMMITTED), *claimed;
    Txn *committed = begin(leader, TXN_READ_COMMITTED);
    StrBuf none;
    strbuf_init(&none, &leader->root);
    (void)insert(leader, committed, 1, 1, "row");
    const TxnId committed_id = txn_id(committed);
    commit(leader, committed);
    (void)insert_rows(leader, large, 100, 2000);
    (void)insert(leader, prepared, 2, 1, "row");
    OK(leader, txn_prepare(&leader->cx, &prepared, STR_LIT("gid"), 1, 1, &none));
    replay(p);
    refused(follower, prepared_claim(&follower->cx, follower->ts, STR_LIT("gid"), NULL, NULL, &claimed),
            ST_READ_ONLY_SQL_TRANSACTION);
    promote(&p->follower);
    assert_non_null(follower->ts->losers.thread);
    (void)commit_row(follower, 100, 1); /* waits for the key */
    OK(follower, txn_wait_losers(&follower->cx, follower->ts));
    assert_int_equal(count_rows(follower), 2);
    OK(follower, prepared_claim(&follower->cx, follower->ts, STR_LIT("gid"), NULL, NULL, &claimed));
    commit(follower, claimed);
    assert_int_equal(count_rows(follower), 3);
    Txn *asker = begin(follower, TXN_READ_COMMITTED);
    assert_int_equal(txn_outcome(asker, committed_id), OUTCOME_COMMITTED);
    assert_int_equal(txn_outcome(asker, txn_id(large)), OUTCOME_ABORTED);
    commit(follower, asker);
    OK(leader, txn_abort(&leader->cx, large));
}

static void the_next_leader_begins_above_the_ceiling_with_the_marks(void **state)
{
    static const _Atomic uint32_t cancelled = INTR_CANCEL;
    PAIR(state);
    Txn *t = begin(leader, TXN_READ_COMMITTED);
    const Tid tid = insert(leader, t, 1, 10, "row");
    StrBuf none;
    Ts mark;
    Lsn gate;
    bool visible;
    strbuf_init(&none, &leader->root);
    OK(leader, txn_mark(&leader->cx, t, &(TxnMarking){.least = TS_NONE}, &mark));
    OK(leader, txn_prepare(&leader->cx, &t, STR_LIT(SHARED_GID_PREFIX "1"), 1, 1, &none));
    const Ts shared = {mark.v + (UINT64_C(1) << 50)};
    OK(leader, txn_reach(&leader->cx, leader->ts, shared, &gate));
    (void)commit_row(leader, 2, 20); /* below the ceiling */
    OK(leader, txn_reach(&leader->cx, leader->ts, (Ts){shared.v + 1000}, &gate));
    replay(p);
    assert_int_equal(count_rows(follower), 1);
    promote(&p->follower);
    assert_true(txn_published(follower->ts).v >= shared.v + 1000);
    Txn *reader = begin(follower, TXN_REPEATABLE_READ);
    follower->cx.intr = &cancelled;
    refused(follower, txn_visible(&follower->cx, reader, follower->table, tid, &visible), ST_QUERY_CANCELED);
    follower->cx.intr = NULL;
    OK(follower, prepared_claim(&follower->cx, follower->ts, STR_LIT(SHARED_GID_PREFIX "1"), NULL, NULL, &t));
    OK(follower, txn_commit_at(&follower->cx, t, shared));
    commit(follower, t);
    assert_int_equal(amount_of(follower, reader, tid), 10);
    commit(follower, reader);
}

static void an_id_that_was_shown_is_not_given_out_again(void **state)
{
    PAIR(state);
    Txn *shown = begin(leader, TXN_READ_COMMITTED);
    OK(leader, txn_assign_id(&leader->cx, shown));
    OK(leader, txn_show_id(&leader->cx, shown));
    assert_int_equal(txn_gate(shown).v, wal_end(txn_store(leader->ts)).v);
    replay(p);
    promote(&p->follower);
    (void)commit_row(follower, 1, 1);
    Txn *asker = begin(follower, TXN_READ_COMMITTED);
    assert_int_equal(txn_outcome(asker, txn_id(shown)), OUTCOME_ABORTED);
    commit(follower, asker);
    OK(leader, txn_abort(&leader->cx, shown));
}

static void a_stop_leaves_losers_to_the_next_leader(void **state)
{
    PAIR(state);
    Txn *large = begin(leader, TXN_READ_COMMITTED);
    (void)insert_rows(leader, large, 0, 2000);
    replay(p);
    follower->ts->losers.stop = true; /* as if the stop came at once */
    promote(&p->follower);
    close_node(&p->follower);
    open_node(&p->follower);
    assert_int_equal(count_rows(follower), 0);
    promote(&p->follower);
    OK(follower, txn_wait_losers(&follower->cx, follower->ts));
    (void)commit_row(follower, 0, 1);
    assert_int_equal(count_rows(follower), 1);
    OK(leader, txn_abort(&leader->cx, large));
}

static void a_dropped_table_outlives_its_losers(void **state)
{
    PAIR(state);
    Txn *large = begin(leader, TXN_READ_COMMITTED), *dropper = begin(leader, TXN_READ_COMMITTED);
    uint64_t left = 0;
    (void)insert_rows(leader, large, 0, 2000);
    OK(leader, txn_drop_object(&leader->cx, dropper, leader->table->ref));
    commit(leader, dropper);
    replay(p);
    follower->ts->losers.stop = true; /* so the rollback is still to come */
    promote(&p->follower);
    OK(follower, txn_purge(&follower->cx, follower->ts, &left));
    assert_int_equal(pending_count(follower->ts), 1);
    OK(leader, txn_abort(&leader->cx, large));
}

static void a_damaged_page_stops_the_follower(void **state)
{
    PAIR(state);
    const Tid tid = commit_row(leader, 1, 10);
    OK(leader, store_checkpoint(&leader->cx, txn_store(leader->ts)));
    replay(p);
    OK(follower, store_checkpoint(&follower->cx, txn_store(follower->ts)));
    close_node(&p->follower);
    OK(follower, simdisk_corrupt(follower->disk, "doublewrite", 0, 512, &follower->err));
    OK(follower, simdisk_corrupt(follower->disk, "data", page_number(tid_page(tid)) * PAGE_BYTES, 512, &follower->err));
    open_node(&p->follower);
    Txn *t = begin(leader, TXN_READ_COMMITTED);
    (void)update(leader, t, tid, 20, "row");
    commit(leader, t);
    refused(follower, txn_wait_replayed(&follower->cx, follower->ts, ship(p), PATIENCE_US), ST_CRASH_SHUTDOWN);
    txn_replay_stop(follower->ts);
    assert_int_equal(p->follower.failure, ST_CORRUPTED);
}

static void count_wait(void *waits)
{
    ++*(unsigned *)waits;
}

static void a_throttled_leader_delays_operations(void **state)
{
    PAIR(state);
    Store *store = txn_store(leader->ts);
    unsigned waits = 0;
    Ctx cx;
    StoreOp op;
    (void)follower;
    ctx_init(&cx, &leader->err, &leader->root, NULL);
    cx.owner = &waits;
    cx.wait_begin = count_wait;
    store_set_throttle(store, true);
    for (int is_undo = 0; is_undo <= 1; is_undo++) {
        OK(leader, op_begin(&cx, store, &(OpNeed){.is_undo = is_undo}, &op));
        op_end(&op);
    }
    assert_int_equal(waits, 1);
    txn_set_followers_replayed(leader->ts, wal_end(store));
    OK(leader, op_begin(&cx, store, &(OpNeed){0}, &op));
    op_end(&op);
    assert_int_equal(waits, 1);
}

static void a_follower_reads_and_replays_changes_of_frozen_pages(void **state)
{
    enum { ROWS = 1200 };
    PAIR(state);
    char note[1500];
    Tid tid = TID_NONE;
    unsigned rows;
    for (size_t i = 0; i < sizeof note; i++) { /* it must not be compressed */
        note[i] = (char)(i + 1 < sizeof note ? mix64(i) | 1 : 0);
    }
    Txn *t = begin(leader, TXN_READ_COMMITTED);
    for (unsigned i = 0; i < ROWS; i++) {
        const Tid inserted = insert(leader, t, i, 1, note);
        tid = i == ROWS / 2 ? inserted : tid;
    }
    commit(leader, t);
    replay(p);
    txn_set_freeze_delay(leader->ts, FREEZE_EVERYTHING);
    txn_table_allow_freezing(leader->table);
    txn_freeze_for_tests(leader->ts);
    replay(p);
    assert_true(page_is_frozen(txn_store(follower->ts), tid_page(tid)));
    Txn *reader = begin(follower, TXN_REPEATABLE_READ);
    t = begin(leader, TXN_READ_COMMITTED);
    (void)update(leader, t, tid, 2, "row");
    commit(leader, t);
    replay(p);
    assert_int_equal(scan_sum(follower, reader, &rows), ROWS);
    commit(follower, reader);
    for (int start = 0; start < 2; start++) {
        reader = begin(follower, TXN_READ_COMMITTED);
        assert_int_equal(scan_sum(follower, reader, &rows), ROWS + 1);
        commit(follower, reader);
        close_node(&p->follower);
        open_node(&p->follower);
    }
    assert_sound(follower);
}

static void a_follower_gives_up_no_page_by_itself(void **state)
{
    PAIR(state);
    const Tid tid = commit_row(leader, 1, 10);
    replay(p);
    (void)err_set(&follower->err, ST_CORRUPTED, "damage");
    assert_int_equal(damaged_give_up_page(&follower->cx, follower->ts, tid_page(tid), follower->table_ref.id),
                     ST_CORRUPTED);
    assert_string_equal(follower->err.message, "damage");
    err_clear(&follower->err);
    assert_int_equal(count_rows(follower), 1);
}

int main(void)
{
#define STORY(name) cmocka_unit_test_setup_teardown(name, setup_pair, teardown_pair)
    const struct CMUnitTest tests[] = {
        STORY(a_follower_reads_snapshots_and_writes_nothing),
        STORY(replay_waits_for_a_snapshot_and_then_cancels_it),
        STORY(the_floor_of_the_followers_holds_back_purge),
        STORY(notes_outlast_checkpoints_and_restarts),
        STORY(a_checkpoint_does_not_revive_what_was_rolled_back),
        STORY(an_idle_leader_sends_the_ends_that_followers_wait_for),
        STORY(the_file_and_open_handles_grow),
        STORY(recovery_grows_the_file),
        STORY(the_next_leader_knows_of_free_space),
        STORY(promotion_ends_losers_and_keeps_prepared_ones),
        STORY(the_next_leader_begins_above_the_ceiling_with_the_marks),
        STORY(an_id_that_was_shown_is_not_given_out_again),
        STORY(a_stop_leaves_losers_to_the_next_leader),
        STORY(a_dropped_table_outlives_its_losers),
        STORY(a_damaged_page_stops_the_follower),
        STORY(a_throttled_leader_delays_operations),
        STORY(a_follower_reads_and_replays_changes_of_frozen_pages),
        STORY(a_follower_gives_up_no_page_by_itself),
    };
    mutex_init(&raft, RANK_NONE);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
