/*
 * txn/ctid/watch.c: how a watch begins, is extended, is logged and ends (see watch.h).
 */
#include "base/minmax.h"
#include "base/try.h"
#include "storage/object/unlogged.h"
#include "storage/pool/health.h"
#include "txn/ctid/watch_int.h"
#include "txn/replay/replay.h"

constexpr int64_t WATCH_US = CTID_WATCH_HOURS * INT64_C(3600000000);
enum { LEADER_WAIT_US = 10000000, LEADER_POLL_US = 20000 };
enum { CLOCK_SKEW_US = 600000000 }; /* a follower is content with a watch that is so much shorter */

/* ---- the set of watches ---- */

CtidWatches *watches_new(Budget *budget)
{
    CtidWatches *all = mem_alloc0(budget, sizeof *all);
    if (all != NULL) {
        spin_init(&all->lock, RANK_VERSION_TABLE);
        u64map_init(&all->by_object, budget);
    }
    return all;
}

static void free_watch(Budget *budget, Watch *w)
{
    u64map_done(&w->aliases);
    mem_free(budget, w, sizeof *w);
}

static Watch *next_locked(const CtidWatches *all, size_t *io_cursor)
{
    uint64_t object, w;
    return u64map_next(&all->by_object, io_cursor, &object, &w) ? (Watch *)(uintptr_t)w : NULL;
}

void watches_free(Budget *budget, CtidWatches *all)
{
    if (all == NULL) {
        return;
    }
    size_t cursor = 0;
    for (Watch *w; (w = next_locked(all, &cursor)) != NULL;) {
        free_watch(budget, w);
    }
    u64map_done(&all->by_object);
    moves_free(budget, all);
    mem_free(budget, all, sizeof *all);
}

static Watch *find_locked(const CtidWatches *all, uint64_t object)
{
    uint64_t w;
    return u64map_get(&all->by_object, object, &w) ? (Watch *)(uintptr_t)w : NULL;
}

/* A new watch has ended already. Returns NULL without memory. */
static Watch *find_or_add_locked(TxnSystem *ts, uint64_t object)
{
    Watch *w = find_locked(ts->watches, object);
    if (w != NULL || (w = mem_alloc0(ts->budget, sizeof *w)) == NULL) {
        return w;
    }
    w->term.object = object;
    u64map_init(&w->aliases, ts->budget);
    if (!u64map_put(&ts->watches->by_object, object, (uintptr_t)w)) {
        free_watch(ts->budget, w);
        return NULL;
    }
    ts->watches->counts[object % WATCH_BUCKETS]++;
    return w;
}

Watch *watch_lock(TxnSystem *ts, uint64_t object)
{
    if (LIKELY(ts->watches->counts[object % WATCH_BUCKETS] == 0)) {
        return NULL;
    }
    const int64_t now_us = os_wall_us();
    spin_lock(&ts->watches->lock);
    Watch *w = find_locked(ts->watches, object);
    if (w == NULL || w->term.until_us <= now_us) {
        watch_unlock(ts);
        return NULL;
    }
    return w;
}

bool table_is_watched(const TxnTable *tb)
{
    if (watch_lock(tb->ts, tb->ref.id.v) == NULL) {
        return false;
    }
    watch_unlock(tb->ts);
    return true;
}

void watches_forget_ended(TxnSystem *ts, int64_t now_us)
{
    CtidWatches *all = ts->watches;
    VEC(Watch *) ended = {.budget = ts->budget};
    size_t cursor = 0;
    spin_lock(&all->lock);
    for (Watch *w; (w = next_locked(all, &cursor)) != NULL;) {
        if (w->term.until_us <= now_us && !VEC_PUSH(&ended, w)) {
            break; /* The others wait for the next call. */
        }
    }
    for (size_t i = 0; i < ended.n; i++) {
        (void)u64map_remove(&all->by_object, ended.v[i]->term.object, NULL);
        all->counts[ended.v[i]->term.object % WATCH_BUCKETS]--;
        free_watch(ts->budget, ended.v[i]);
    }
    spin_unlock(&all->lock);
    VEC_DONE(&ended);
}

/* ---- the log ---- */

/* As a rollback: a query that shows ctids must work on a full disk, and so must a checkpoint. */
static Status log_term(Ctx *cx, TxnSystem *ts, const WatchTerm *term, Lsn *out_end)
{
    StoreOp op;
    TRY(op_begin(cx, ts->store, &(OpNeed){.wal_bytes = wal_record_bytes(0, sizeof *term), .is_undo = true}, &op));
    *out_end = store_log(&op, WAL_TXN_WATCH, 0, TXN_NONE, NULL, 0, term, sizeof *term);
    op_end(&op);
    return ST_OK;
}

Status watches_checkpoint(Ctx *cx, TxnSystem *ts)
{
    VEC(WatchTerm) terms = {.budget = ts->budget};
    const int64_t now_us = os_wall_us();
    size_t cursor = 0;
    bool fits = true;
    spin_lock(&ts->watches->lock);
    for (const Watch *w; fits && (w = next_locked(ts->watches, &cursor)) != NULL;) {
        fits = !w->is_logged || w->term.until_us <= now_us || VEC_PUSH(&terms, w->term);
    }
    watch_unlock(ts);
    Status st = fits ? ST_OK : ctx_nomem(cx, terms.n * sizeof *terms.v);
    for (size_t i = 0; i < terms.n && st == ST_OK; i++) {
        st = log_term(cx, ts, &terms.v[i], &(Lsn){0});
    }
    VEC_DONE(&terms);
    return st;
}

Status watch_replay(void *arg, Ctx *cx, const WalRecord *rec)
{
    TxnSystem *ts = arg;
    WatchTerm term;
    if (rec->body_len != sizeof term) {
        return recover_bad_record(cx, rec);
    }
    memcpy(&term, rec->body, sizeof term);
    spin_lock(&ts->watches->lock);
    Watch *w = find_or_add_locked(ts, term.object);
    if (w != NULL && term.until_us >= w->logged_until_us) {
        w->term = term;
        w->is_logged = true;
        w->logged_until_us = term.until_us;
        w->n_pages = UINT32_MAX;
        w->replayed_to = LSN_MAX;
        w->has_space_to_offer = false;
    }
    watch_unlock(ts);
    return w != NULL ? ST_OK : ctx_nomem(cx, sizeof *w);
}

/* ---- beginning and extending ---- */

/* An extension comes at least WATCH_US after the last, so the slots that were freed before that one may be used again. */
static void extend_locked(TxnSystem *ts, Watch *w, int64_t now_us)
{
    const Lsn end = wal_end(ts->store);
    const bool goes_on = w->term.until_us > now_us;
    if (!goes_on) {
        w->n_pages = 0;
        w->replayed_to = LSN_NONE;
        u64map_done(&w->aliases);
        u64map_init(&w->aliases, ts->budget);
    }
    w->has_space_to_offer = w->term.until_us != 0;
    w->term.cold = goes_on ? lsn_max(w->term.cold, w->term.begun) : end;
    w->term.begun = end;
    w->term.until_us = now_us + 2 * WATCH_US;
}

/* *out_end is the end of the record that covers the watch, if there is one. */
static Status watch_object(Ctx *cx, TxnSystem *ts, uint64_t object, uint32_t n_pages, bool is_logged, Lsn *out_end)
{
    const int64_t now_us = os_wall_us();
    spin_lock(&ts->watches->lock);
    Watch *w = find_or_add_locked(ts, object);
    if (w == NULL) {
        watch_unlock(ts);
        return ctx_nomem(cx, sizeof *w);
    }
    if (w->term.until_us - now_us < WATCH_US) {
        extend_locked(ts, w, now_us);
    }
    w->n_pages = MAX(w->n_pages, n_pages);
    w->is_logged |= is_logged; /* before the record, so that a checkpoint that begins after it has the watch too */
    const WatchTerm term = w->term;
    const bool needs_record = is_logged && w->logged_until_us < term.until_us;
    *out_end = w->logged_end;
    watch_unlock(ts);
    if (!needs_record) {
        return ST_OK;
    }
    TRY(log_term(cx, ts, &term, out_end));
    wal_request(ts->store, *out_end);
    if ((w = watch_lock(ts, object)) != NULL) {
        w->logged_until_us = MAX(w->logged_until_us, term.until_us);
        w->logged_end = lsn_max(w->logged_end, *out_end);
        watch_unlock(ts);
    }
    return ST_OK;
}

static bool leader_watches(TxnSystem *ts, uint64_t object)
{
    const int64_t needed_us = os_wall_us() + WATCH_US - CLOCK_SKEW_US;
    const Watch *w = watch_lock(ts, object);
    if (w == NULL) {
        return false;
    }
    const bool suffices = w->logged_until_us >= needed_us;
    watch_unlock(ts);
    return suffices;
}

/* Waits until the watch has been replayed, or this node leads. Readers take turns at CtidWatches.wanted. */
static Status await_leader(Ctx *cx, TxnSystem *ts, uint64_t object)
{
    const int64_t end_us = os_monotonic_us() + LEADER_WAIT_US;
    Status st = ST_OK;
    while (st == ST_OK && txn_is_follower(ts) && !leader_watches(ts, object)) {
        (void)atomic_compare_exchange_strong(&ts->watches->wanted, &(uint64_t){0}, object);
        st = txn_wait_replayed(cx, ts, (Lsn){txn_replayed_lsn(ts).v + 1}, LEADER_POLL_US);
        st = st == ST_WOULD_BLOCK ? ST_OK : st;
        if (st == ST_OK && os_monotonic_us() > end_us) {
            st = err_set(cx->err, ST_SERIALIZATION_FAILURE, "could not tell the leader that a ctid is being read");
            err_hint(cx->err, "Retry the statement, or run it on the leader.");
        }
    }
    (void)atomic_compare_exchange_strong(&ts->watches->wanted, &(uint64_t){object}, 0);
    return st;
}

Status ctid_watch_table(Ctx *cx, Txn *t, TxnTable *tb, bool is_logged)
{
    TxnSystem *ts = t->ts;
    const uint64_t object = tb->ref.id.v;
    is_logged = is_logged && !object_is_unlogged(tb->ref.id); /* whose rows outlast no restart */
    if (is_logged && txn_is_follower(ts)) {
        TRY(await_leader(cx, ts, object));
    }
    if (txn_is_follower(ts)) {
        return ST_OK;
    }
    /* A leader does not learn which pages its followers have shown. */
    const uint32_t n_pages = ts->replayer != NULL ? UINT32_MAX : object_page_count(tb->object);
    Lsn end = LSN_NONE;
    TRY(watch_object(cx, ts, object, n_pages, is_logged && !store_health(ts->store).is_read_only, &end));
    txn_raise_gate(t, end);
    return ST_OK;
}

uint64_t ctid_watch_wanted(TxnSystem *ts)
{
    return atomic_load(&ts->watches->wanted);
}

void ctid_watch_request(TxnSystem *ts, uint64_t object)
{
    ASSERT(object != 0);
    atomic_store(&ts->watches->requested[object % WATCH_REQUESTS], object);
    mutex_lock(&ts->job_mutex);
    cond_broadcast(&ts->job_cond);
    mutex_unlock(&ts->job_mutex);
}

void watches_grant_requests(Ctx *cx, TxnSystem *ts)
{
    for (unsigned i = 0; i < WATCH_REQUESTS; i++) {
        const uint64_t object = atomic_exchange(&ts->watches->requested[i], 0);
        if (object != 0 && !txn_is_follower(ts) && watch_object(cx, ts, object, UINT32_MAX, true, &(Lsn){0}) != ST_OK) {
            err_clear(cx->err); /* The follower asks again, and its reader fails in the end. */
        }
    }
}
