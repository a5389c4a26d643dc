/*
 * txn/system.c: opening and closing the transaction system over a store.
 */
#include "base/try.h"
#include "os/vmem.h"
#include "storage/archive/clock_log.h"
#include "txn/commit_record.h"
#include "txn/ctid/watch_int.h"
#include "txn/freeze/freeze.h"
#include "txn/prepared/prepared_int.h"
#include "txn/replay/replay_int.h"
#include "txn/undo/versions_spill.h"
#include "txn/writers.h"

enum {
    SWEEP_ROWS = 16, /* so many entries by their keys cost about as much as reading a leaf through */
    SORTED_UNDO_BYTES = 4096,
    GIVE_UP_BYTES = 16 << 20, /* about a tenth of a second's work */
};

void txn_config_default(TxnConfig *c)
{
    *c = (TxnConfig){.undo_memory_bytes = 64u << 20,
                     .undo_file_bytes = UINT64_C(64) << 30,
                     .version_table_bytes = 512u << 20,
                     .old_snapshot_us = 1000000,
                     .read_set_bytes = 1u << 20,
                     .max_transactions = 4096,
                     .max_prepared = 1000,
                     .deadlock_timeout_us = 1000000,
                     .purge_every_us = 20000,
                     .last_purge_us = 250000,
                     .background = true,
                     .large_undo_bytes = 256 << 10};
}

Status txn_raise_limit(Ctx *cx, TxnSystem *ts, uint32_t max_transactions)
{
    const uint32_t had = ts->n_slots;
    ASSERT(max_transactions <= ts->config.transactions_capacity);
    if (max_transactions <= had) {
        return ST_OK;
    }
    const size_t bytes = (max_transactions - had) * sizeof *ts->slots;
    if (!vmem_commit(ts->slots, max_transactions * sizeof *ts->slots) || !budget_charge(ts->budget, bytes)) {
        return ctx_nomem(cx, bytes);
    }
    for (uint32_t i = had; i < max_transactions; i++) {
        ts->slots[i].next_free = i + 1 < max_transactions ? i + 1 : UINT32_MAX;
    }
    /* At the end of the free list: low slots are used first, because purge looks at all up to the highest. */
    mutex_lock(&ts->mutex);
    uint32_t *link = &ts->free_slot;
    while (*link != UINT32_MAX) {
        link = &ts->slots[*link].next_free;
    }
    *link = had;
    ts->n_slots = max_transactions;
    mutex_unlock(&ts->mutex);
    return ST_OK;
}

static Status open_slots(Ctx *cx, TxnSystem *ts)
{
    TxnConfig *c = &ts->config;
    if (c->transactions_capacity < c->max_transactions) {
        c->transactions_capacity = c->max_transactions;
    }
    ts->free_slot = UINT32_MAX;
    ts->slots = vmem_reserve(c->transactions_capacity * sizeof *ts->slots);
    return ts->slots != NULL ? txn_raise_limit(cx, ts, c->max_transactions)
                             : ctx_nomem(cx, c->transactions_capacity * sizeof *ts->slots);
}

static Status open_parts(Ctx *cx, TxnSystem *ts, const StoreConfig *store, const ReplayHooks *replay, bool create)
{
    StoreRegistry reg;
    TRY(versions_spill_open(cx, ts));
    if ((ts->watches = watches_new(ts->budget)) == NULL) {
        return ctx_nomem(cx, sizeof *ts->watches);
    }
    memset(&reg, 0, sizeof reg);
    heap_register(&reg);
    btree_register(&reg);
    recover_register(ts, &reg);
    TRY(store->entry_log != NULL ? replayer_new(cx, ts, replay, &reg) : ST_OK);
    TRY(open_slots(cx, ts));
    LockConfig lc = {
        .log = ts->log, .deadlock_timeout_us = ts->config.deadlock_timeout_us, .poll_us = 1000000, .log_waits = true};
    Status st = lockmgr_new(cx, ts->budget, &lc, &ts->locks);
    if (st == ST_OK) {
        /* Before the store: replay needs the arena, and the arena only the epoch, which it makes its own. */
        st = epoch_new(ts->budget, cx->err, &ts->epoch);
    }
    if (st == ST_OK) {
        st = undo_open(cx, &ts->undo, ts->vfs, ts->budget, ts->epoch, ts->config.undo_memory_bytes);
    }
    if (st == ST_OK) {
        st = store_open(cx, ts->vfs, ts->budget, ts->log, store, &reg, create, &ts->store);
    }
    if (st != ST_OK || ts->replayer != NULL) {
        return st;
    }
    ceiling_take_over(ts);
    return prepared_restore_all(cx, ts);
}

static void init_fields(TxnSystem *ts, Vfs *vfs, Budget *budget, Log *log, const TxnConfig *config,
                        const TxnHooks *hooks)
{
    ts->budget = budget;
    ts->vfs = vfs;
    ts->log = log;
    ts->config = *config;
    ts->hooks = *hooks;
    ts->recovering = true;
    ts->pending.budget = ts->sweep.budget = ts->dead.budget = budget;
    u64map_init(&ts->sweep_index, budget);
    ts->cold = (ColdRows){.rows = {.budget = budget}, .wait_us = COLD_WAIT_US};
    u64map_init(&ts->cold.misses, budget);
    waiting_rows_init(&ts->waiting, budget);
    u64map_init(&ts->replay, budget);
    u64map_init(&ts->unfinished, budget);
    u64map_init(&ts->losers.late, budget);
    ts->losers.all.budget = budget;
    u64map_init(&ts->pending_objects, budget);
    u64map_init(&ts->deleted_rows, budget);
    u64map_init(&ts->pending_chains, budget);
    ts->stated.budget = budget;
    prepared_table_init(ts);
    budget_init(&ts->versions_budget, "version tables", budget, 0, BUDGET_QUANTUM);
    mutex_init(&ts->mutex, RANK_TXN_LIST);
    u64map_init(&ts->exports, budget);
    mutex_init(&ts->export_mutex, RANK_LEAF);
    mutex_init(&ts->serial_mutex, RANK_VALIDATION);
    mutex_init(&ts->free_mutex, RANK_FREE);
    mutex_init(&ts->pending_mutex, RANK_PENDING);
    mutex_init(&ts->purge_mutex, RANK_PURGE);
    mutex_init(&ts->job_mutex, RANK_TASK);
    cond_init(&ts->job_cond);
    spin_init(&ts->commit_lock, RANK_COMMIT);
    spin_init(&ts->marks_lock, RANK_VERSION_TABLE);
    dead_ranges_init(ts);
    ts->sweep_rows = SWEEP_ROWS;
    ts->kept_log_ratio = 2;
    ts->sorted_undo_bytes = SORTED_UNDO_BYTES;
    ts->give_up_bytes = GIVE_UP_BYTES;
    atomic_init(&ts->next_txn, 2);
    atomic_init(&ts->published, 1);
    atomic_init(&ts->freeze_delay_us, FREEZE_NEVER);
}

Status txn_open_tuned(Ctx *cx, Vfs *vfs, Budget *budget, Log *log, const StoreConfig *store, const TxnConfig *config,
                      const TxnHooks *hooks, const TxnOpening *how, TxnSystem **out_system)
{
    TxnSystem *ts = mem_alloc_aligned(budget, sizeof *ts, _Alignof(TxnSystem));
    if (ts == NULL) {
        return ctx_nomem(cx, sizeof *ts);
    }
    memset(ts, 0, sizeof *ts);
    init_fields(ts, vfs, budget, log, config, hooks);
    Status st = open_parts(cx, ts, store, how->replay, how->create);
    ts->outcomes.known_from = atomic_load_explicit(&ts->next_txn, memory_order_relaxed);
    if (st == ST_OK) {
        clock_log_seed(ts->store, commit_ts_time((Ts){atomic_load(&ts->published)}));
    }
    if (st == ST_OK && how->tune != NULL) {
        how->tune(how->arg, ts);
    }
    if (st == ST_OK && ts->replayer == NULL) {
        st = losers_start(cx, ts, LOSERS_UNLINKED, config->background);
    }
    st = st == ST_OK ? freezer_start(cx, ts, config->background) : st;
    if (st == ST_OK && config->background) {
        st = os_thread_start("purge", purge_main, ts, cx->err, &ts->purge_thread);
    }
    if (st != ST_OK) {
        txn_close(cx, ts, false);
        return st;
    }
    *out_system = ts;
    return ST_OK;
}

Status txn_open(Ctx *cx, Vfs *vfs, Budget *budget, Log *log, const StoreConfig *store, const TxnConfig *config,
                const TxnHooks *hooks, bool create, TxnSystem **out_system)
{
    return txn_open_tuned(cx, vfs, budget, log, store, config, hooks, &(TxnOpening){.create = create}, out_system);
}

Status txn_open_follower(Ctx *cx, Vfs *vfs, Budget *budget, Log *log, const StoreConfig *store, const TxnConfig *config,
                         const TxnHooks *hooks, const ReplayHooks *replay, TxnSystem **out_system)
{
    ASSERT(store->entry_log != NULL);
    return txn_open_tuned(cx, vfs, budget, log, store, config, hooks, &(TxnOpening){.replay = replay}, out_system);
}

typedef struct Leaving {
    TxnSystem *ts;
    bool failed;
} Leaving;

/*
 * Version tables that are still there are freed with their pages. What they say about deletes that nobody purged goes to the sweep list, which
 * the last checkpoint writes for the next start.
 */
static void free_versions(void *arg, BufVersions *base)
{
    Leaving *l = arg;
    PageVersions *v = (PageVersions *)(void *)base;
    if (v->n_deletes > 0) {
        sweep_add(l->ts, v->object, v->base.page, &l->failed);
    }
    versions_free(l->ts, v);
}

static void tell_rows_left(const TxnSystem *ts)
{
    const size_t pages = ts->sweep.n - ts->sweep_done;
    if (pages > 0) {
        log_line(ts->log, LOG_INFO, "stopping: deleted rows on %zu pages are left to purge after the next start",
                 pages);
    }
}

static void free_replayed(TxnSystem *ts)
{
    size_t cursor = 0;
    uint64_t id;
    uint64_t p;
    while (u64map_next(&ts->replay, &cursor, &id, &p)) {
        Txn *t = (Txn *)(uintptr_t)p;
        if (t->prepared == NULL) { /* otherwise it goes with the table of prepared ones */
            txn_abandon(t);
            txn_free(t);
        }
    }
    u64map_clear(&ts->replay);
    losers_free(ts);
    for (Undoer *u = ts->undoers; u < ts->undoers + UNDOERS_MAX; u++) {
        if (u->txn != NULL) {
            txn_abandon(u->txn);
            txn_free(u->txn);
        }
    }
}

/* While losers are left the stop is not clean: a repair would take the log for dispensable. */
static void close_store(Ctx *cx, TxnSystem *ts, bool checkpoint)
{
    const bool needs_log = ts->replayer == NULL && txn_has_losers(ts);
    if (checkpoint && needs_log && store_checkpoint(cx, ts->store) != ST_OK) {
        err_clear(cx->err); /* the next start replays more */
    }
    store_close(cx, ts->store, checkpoint && !needs_log);
}

void txn_close(Ctx *cx, TxnSystem *ts, bool checkpoint)
{
    if (ts == NULL) {
        return;
    }
    freezer_free(ts);
    replayer_stop(ts);
    losers_stop(ts);
    undoers_stop(ts, checkpoint);
    checkpoint = checkpoint && !(ts->store != NULL && txn_is_follower(ts)); /* a follower has nothing to log */
    purge_stop(ts, checkpoint);
    if (ts->store != NULL) {
        Leaving l = {.ts = ts};
        if (ts->hooks.closing != NULL) {
            ts->hooks.closing(ts->hooks.arg);
        }
        store_stop_threads(ts->store); /* a checkpoint reads the lists that change now */
        if (checkpoint && places_set_aside(cx, ts) != ST_OK) {
            l.failed = true; /* without a last checkpoint the log keeps them */
            err_clear(cx->err);
        }
        store_each_versions(ts->store, free_versions, &l);
        ts->marks = NULL;
        if (checkpoint) {
            tell_rows_left(ts);
        }
        Writers writers = {ts, ts->all_lanes}; /* No other thread is left. */
        for (Txn *t; (t = writers_next(&writers)) != NULL;) {
            overflow_release_tables(t); /* A transaction that is left to the next start is freed after the store. */
        }
        close_store(cx, ts, checkpoint && !ts->abandoned && !l.failed);
    }
    free_replayed(ts);
    dead_ranges_done(ts);
    commit_queue_done(ts);
    prepared_table_done(ts);
    while (ts->all_lanes != NULL) {
        UndoLane *next = ts->all_lanes->next_all;
        mem_free(ts->budget, ts->all_lanes, sizeof *next);
        ts->all_lanes = next;
    }
    if (ts->epoch != NULL) {
        epoch_free(ts->epoch); /* runs what was retired, which gives back to the arena */
        undo_close(&ts->undo);
    }
    replayer_free(ts); /* after the epoch, in which it may have a node */
    if (ts->locks != NULL) {
        lockmgr_free(ts->locks);
    }
    vmem_unreserve(ts->slots, ts->config.transactions_capacity * sizeof *ts->slots);
    budget_release(ts->budget, ts->n_slots * sizeof *ts->slots);
    VEC_DONE(&ts->pending);
    VEC_DONE(&ts->sweep);
    VEC_DONE(&ts->dead);
    VEC_DONE(&ts->cold.rows);
    u64map_done(&ts->cold.misses);
    waiting_rows_done(&ts->waiting, ts->budget);
    u64map_done(&ts->sweep_index);
    u64map_done(&ts->replay);
    u64map_done(&ts->unfinished);
    u64map_done(&ts->pending_objects);
    u64map_done(&ts->deleted_rows);
    u64map_done(&ts->pending_chains);
    VEC_DONE(&ts->stated);
    watches_free(ts->budget, ts->watches);
    versions_spill_close(ts);
    versioned_pages_done(&ts->versioned, ts->budget);
    budget_done(&ts->versions_budget);
    mutex_done(&ts->mutex);
    u64map_done(&ts->exports);
    mutex_done(&ts->export_mutex);
    mutex_done(&ts->serial_mutex);
    mutex_done(&ts->free_mutex);
    mutex_done(&ts->pending_mutex);
    mutex_done(&ts->purge_mutex);
    mutex_done(&ts->job_mutex);
    cond_done(&ts->job_cond);
    mem_free(ts->budget, ts, sizeof *ts);
}

Store *txn_store(TxnSystem *ts)
{
    return ts->store;
}
LockManager *txn_locks(TxnSystem *ts)
{
    return ts->locks;
}

void txn_stats(TxnSystem *ts, TxnStats *out)
{
    *out = (TxnStats){
        .commits = atomic_load_explicit(&ts->commits, memory_order_relaxed),
        .aborts = atomic_load_explicit(&ts->aborts, memory_order_relaxed),
        .purged = atomic_load_explicit(&ts->purged, memory_order_relaxed),
        .stale_tids = atomic_load_explicit(&ts->stale_tids, memory_order_relaxed),
        .spilled_chunks = atomic_load_explicit(&ts->undo.spilled, memory_order_relaxed),
        .spilled_version_tables = versions_spill_count(ts),
        .undo_bytes = budget_used(&ts->undo.budget),
        .undo_file_bytes = undo_file_used(&ts->undo) + versions_file_used(ts),
        .version_table_bytes = budget_used(&ts->versions_budget),
        .version_tables = atomic_load_explicit(&ts->version_tables, memory_order_relaxed),
        .unpurged = atomic_load_explicit(&ts->unpurged, memory_order_relaxed),
        .missing_entries = atomic_load_explicit(&ts->missing_entries, memory_order_relaxed),
        .index_sweeps = atomic_load_explicit(&ts->index_sweeps, memory_order_relaxed),
    };
}

Status txn_check_store(Ctx *cx, TxnSystem *ts, TxnCheck *check)
{
    StoreCheck sc = {.arg = check->arg, .report = check->report, .known = check->known};
    Status st = store_check(cx, ts->store, &sc);
    check->problems = sc.problems;
    return st;
}
