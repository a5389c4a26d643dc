/*
 * feed/store.c: the life of the event store, and its own short transactions.
 */
#include "base/guard.h"
#include "feed/retention.h"
#include "storage/pool/damage.h"

enum { TRANSACTION_ARENA_BYTES = 64 * 1024 };
enum { QUEUE_WITHOUT_THREAD = 256 };

/* ---- small things ---- */

Status feed_transact(Ctx *cx, Feed *f, FeedWork *work, void *arg)
{
    CatView view;
    Txn *txn = NULL;
    Arena arena, *outer = cx->arena;
    Lsn gate;
    TRY(catalog_view_init(cx, f->catalog, 0, OID_ADMIN, &view));
    Status st = txn_begin(cx, f->txns, TXN_READ_COMMITTED, false, 0, &txn);
    if (st != ST_OK) {
        catalog_view_done(&view);
        return st;
    }
    guard_hold(); /* no session would roll this transaction back */
    arena_init(&arena, f->budget, TRANSACTION_ARENA_BYTES);
    cx->arena = &arena;
    txn_statement(txn);
    txn_set_async_commit(txn, true);
    catalog_view_begin(&view, txn);
    st = work(arg, cx, &view);
    st = st == ST_OK ? catalog_commit(cx, &view, &gate) : st;
    if (st != ST_OK) {
        /* Relaxed, both: only this thread reads it. */
        const uint32_t masked = atomic_exchange_explicit(&cx->intr_masked, UINT32_MAX, memory_order_relaxed);
        (void)catalog_abort(cx, &view); /* st says what failed first */
        atomic_store_explicit(&cx->intr_masked, masked, memory_order_relaxed);
    }
    catalog_view_done(&view);
    cx->arena = outer;
    arena_done(&arena);
    guard_release();
    return st;
}

Status feed_damaged(Ctx *cx, const char *what)
{
    return err_set(cx->err, ST_CORRUPTED, "%s in the event store is corrupted", what);
}

Status feed_gone(Ctx *cx, Lsn after)
{
    const Status st = err_set(cx->err, ST_SNAPSHOT_TOO_OLD, "the changes after position %X/%X are no longer kept",
                              (unsigned)(after.v >> 32), (unsigned)after.v);
    err_hint(cx->err, "Read the tables again. A longer history, or a larger max_event_store_size, keeps more.");
    return st;
}

uint64_t feed_new_id(Feed *f)
{
    mutex_lock(&f->mutex);
    const uint64_t id = f->next_id++;
    mutex_unlock(&f->mutex);
    return id;
}

CommitPoint feed_kept(Feed *f)
{
    mutex_lock(&f->mutex);
    const CommitPoint kept = f->kept;
    mutex_unlock(&f->mutex);
    return kept;
}

Status feed_kept_for(Ctx *cx, Feed *f, CatView *v, Lsn *out_position)
{
    Lsn stored = LSN_NONE;
    TRY(atomic_load(&f->follows) ? horizon_get(cx, v, 0, HORIZON_KEPT, &stored.v) : ST_OK);
    *out_position = lsn_max(stored, feed_kept(f).position);
    return ST_OK;
}

/* A follower's log position is ahead of what replay has queued, and all that it has queued is committed. */
Lsn feed_durable(Feed *f)
{
    return atomic_load(&f->follows) ? feed_last_position(f) : wal_durable(feed_store(f));
}

void feed_set_describer(Feed *f, FeedDescriber *describe)
{
    f->describe = describe;
}

void feed_set_max_bytes(Feed *f, uint64_t max_bytes)
{
    atomic_store(&f->max_bytes, max_bytes);
}

FeedStats feed_stats(Feed *f)
{
    FeedStats stats = {.bytes = atomic_load(&f->bytes),
                       .max_bytes = atomic_load(&f->max_bytes),
                       .queued = commit_queue_length(f->txns),
                       .commits = atomic_load(&f->commits),
                       .written_bytes = atomic_load(&f->written_bytes),
                       .consumers_lost = atomic_load(&f->consumers_lost)};
    mutex_lock(&f->mutex);
    stats.kept_after = f->kept.position;
    stats.consumers = f->consumers.count;
    mutex_unlock(&f->mutex);
    stats.last = feed_last_position(f);
    return stats;
}

void feed_wanted_changed(Feed *f)
{
    atomic_fetch_add(&f->capture_serial, 1);
}

static Status start_maintenance(Ctx *cx, Feed *f)
{
    mutex_lock(&f->mutex);
    const bool starts = f->background && f->thread == NULL;
    const Status st = starts ? os_thread_start("events", maintenance_main, f, cx->err, &f->thread) : ST_OK;
    mutex_unlock(&f->mutex);
    return st;
}

Status feed_activate(Ctx *cx, Feed *f)
{
    if (atomic_load(&f->follows)) {
        return err_set(cx->err, ST_READ_ONLY_SQL_TRANSACTION, "cannot capture changes during recovery");
    }
    TRY(start_maintenance(cx, f));
    feed_wanted_changed(f);
    return ST_OK;
}

void feed_replayed(Feed *f)
{
    if (atomic_load(&f->n_watches) > 0) {
        watches_poke(f);
    }
}

void feed_committed(Feed *f)
{
    if (atomic_load(&f->n_watches) > 0 && !atomic_load(&f->is_armed)) {
        watches_poke(f);
    }
    if (!f->background && commit_queue_length(f->txns) >= QUEUE_WITHOUT_THREAD) {
        maintenance_round_alone(f, false);
    }
}

/* ---- opening and closing ---- */

typedef struct Opening {
    Feed *feed;
    bool is_in_use;
} Opening;

/* Finds the last stored commit, so that the commit queue can drop the stored commits that replay has queued again. */
static Status find_last_stored(Ctx *cx, Feed *f, CatView *v)
{
    CommitPoint stored = commits_stored(f);
    stored = lsn_lt(stored.position, f->kept.position) ? f->kept : stored;
    Commits *commits = ARENA_NEW(cx->arena, Commits);
    uint64_t low = stored.position.v, high = wal_end(feed_store(f)).v;
    TRY(commits != NULL ? ST_OK : ctx_nomem(cx, sizeof *commits));
    while (low < high) { /* a bisection of positions, because the index is only read forward */
        const uint64_t middle = low + (high - low) / 2;
        const ArenaMark mark = arena_mark(cx->arena);
        KeyedRow row;
        const Status st = commits_row(cx, v, (Lsn){middle}, &row, commits);
        if (status_is_damage(st)) {
            err_clear(cx->err);
        }
        TRY(status_is_damage(st) ? commits_row_past_damage(cx, f, v, (Lsn){middle}, commits) : st);
        arena_rewind(cx->arena, mark);
        if (commits->n > 0) {
            stored = commits->v[commits->n - 1].at;
            low = stored.position.v;
        } else {
            high = middle;
        }
    }
    commit_queue_trim(f->txns, stored);
    return ST_OK;
}

static Status read_horizons(Ctx *cx, Feed *f, CatView *v)
{
    CommitPoint kept = {0};
    Lsn held = LSN_NONE;
    uint64_t bytes = 0;
    TRY(horizon_get(cx, v, 0, HORIZON_KEPT, &kept.position.v));
    TRY(horizon_get(cx, v, 0, HORIZON_KEPT_TS, &kept.ts.v));
    TRY(horizon_get(cx, v, 0, HORIZON_HELD, &held.v));
    TRY(horizon_get(cx, v, 0, HORIZON_BYTES, &bytes));
    atomic_store(&f->bytes, bytes);
    kept.position = lsn_max(kept.position, (Lsn){1}); /* LSN_NONE is no position */
    mutex_lock(&f->mutex);
    f->kept = kept;
    f->held = held;
    mutex_unlock(&f->mutex);
    return ST_OK;
}

static Status load_positions(void *arg, Ctx *cx, CatView *v)
{
    TRY(read_horizons(cx, arg, v));
    return find_last_stored(cx, arg, v);
}

Status feed_catch_up(Ctx *cx, Feed *f)
{
    const bool is_in_use = commit_queue_length(f->txns) > 0 || atomic_load(&f->bytes) > 0;
    return is_in_use ? feed_transact(cx, f, load_positions, f) : ST_OK;
}

static Status load(void *arg, Ctx *cx, CatView *v)
{
    Opening *o = arg;
    Feed *f = o->feed;
    CatRowSet windows;
    TRY(load_positions(f, cx, v));
    TRY(descriptions_load(cx, f, v));
    TRY(consumers_load(cx, f, v));
    TRY(cat_find(cx, v, rdb_history_relation_index, NULL, 0, &windows));
    /* A prepared transaction that sets a table's first `history` has left a description. */
    o->is_in_use = windows.n > 0 || f->consumers.count > 0 || f->next_id > 1 || commit_queue_length(f->txns) > 0;
    return ST_OK;
}

static Status begin_leading(Ctx *cx, Feed *f)
{
    Opening o = {.feed = f};
    TRY(feed_transact(cx, f, load, &o));
    atomic_store(&f->follows, false);
    return o.is_in_use ? feed_activate(cx, f) : ST_OK;
}

Status feed_open(Ctx *cx, const FeedConfig *config, Feed **out_feed)
{
    Feed *f = mem_alloc0(config->budget, sizeof *f);
    if (f == NULL) {
        return ctx_nomem(cx, sizeof *f);
    }
    f->budget = config->budget;
    f->log = config->log;
    f->catalog = config->catalog;
    f->txns = catalog_txns(config->catalog);
    f->background = config->background;
    f->next_id = 1;
    feed_set_max_bytes(f, config->max_bytes);
    mutex_init(&f->round_mutex, RANK_SERVER);
    mutex_init(&f->write_mutex, RANK_SESSION);
    mutex_init(&f->mutex, RANK_ENGINE);
    u64map_init(&f->descriptions, f->budget);
    u64map_init(&f->descriptions_by_hash, f->budget);
    u64map_init(&f->consumers, f->budget);
    u64map_init(&f->consumers_by_name, f->budget);
    u64map_init(&f->wanted, f->budget);
    u64map_init(&f->demand.keys, f->budget);
    f->retention = retention_new(f->budget);
    *out_feed = f;
    TRY(f->retention != NULL ? ST_OK : ctx_nomem(cx, sizeof *f));
    if (!config->follows) {
        return begin_leading(cx, f);
    }
    atomic_store(&f->follows, true);
    TRY(feed_transact(cx, f, load_positions, f));
    return start_maintenance(cx, f);
}

static void stop_maintenance(Feed *f)
{
    atomic_store(&f->stop, 1);
    if (f->thread != NULL) {
        os_unpark(&f->stop, 1);
        os_thread_join(f->thread);
        f->thread = NULL;
    }
}

Status feed_lead(Ctx *cx, Feed *f)
{
    ASSERT(atomic_load(&f->follows));
    stop_maintenance(f);
    atomic_store(&f->stop, 0);
    return begin_leading(cx, f);
}

/* A consumer lies above `held` if its row is newer than a log that was cut. */
static Status lose_consumers(Ctx *cx, Feed *f, CatView *v, Lsn held)
{
    Holders consumers = {.budget = cx->budget};
    Status st = consumers_list_locked(cx, f, &consumers);
    for (size_t i = 0; st == ST_OK && i < consumers.n; i++) {
        st = consumer_write_lost_locked(cx, v, f, consumers.v[i].consumer, held);
    }
    VEC_DONE(&consumers);
    return st;
}

static Status write_new_start(void *arg, Ctx *cx, CatView *v)
{
    Feed *f = arg;
    TRY(horizon_set(cx, v, 0, HORIZON_KEPT_TS, txn_snapshot_ts(v->txn).v));
    const Lsn end = {wal_end(feed_store(f)).v + 1}; /* above every consumer, and below this transaction's commit */
    TRY(horizon_set(cx, v, 0, HORIZON_KEPT, end.v));
    TRY(lose_consumers(cx, f, v, end));
    TRY(horizon_set(cx, v, 0, HORIZON_CUT, end.v));
    return horizon_set(cx, v, 0, HORIZON_HELD, end.v);
}

/* The queue is stored first, for the log that it would keep may have been cut off. */
Status feed_start_over(Ctx *cx, Feed *f, bool *out_was_in_use)
{
    *out_was_in_use = atomic_load(&f->capture_serial) != 0;
    if (!*out_was_in_use) {
        return ST_OK;
    }
    TRY(commits_store(cx, f));
    mutex_lock(&f->write_mutex);
    const Status st = feed_transact(cx, f, write_new_start, f);
    mutex_unlock(&f->write_mutex);
    return st;
}

void feed_stop(Feed *f, bool clean)
{
    if (f == NULL) {
        return;
    }
    stop_maintenance(f);
    if (clean && atomic_load(&f->capture_serial) != 0) {
        maintenance_round_alone(f, true);
    }
}

void feed_free(Feed *f)
{
    if (f == NULL) {
        return;
    }
    consumers_done(f);
    descriptions_done(f);
    u64map_done(&f->demand.keys);
    retention_free(f->retention, f->budget);
    mutex_done(&f->round_mutex);
    mutex_done(&f->write_mutex);
    mutex_done(&f->mutex);
    mem_free(f->budget, f, sizeof *f);
}
