/*
 * txn/purge/purge.c: taking away what no snapshot needs: version table entries, delete-marked rows with their index entries, dropped
 * objects, replaced overflow chains, and the undo records themselves.
 *
 * Each lane is a stream of transactions in order; purge walks it from its start and stops at the first that is running, not
 * durable, or newer than the horizon.
 *
 * Deleted rows are only listed on the way, and freed together (dead_rows.c).
 *
 * G2  An entry is removed from a version table only when its transaction is visible to every snapshot and durable; locks of running
 *     transactions below it are linked past it first.
 */
#include "base/try.h"
#include "storage/pool/damage.h"
#include "txn/carry.h"
#include "txn/purge/purge.h"
#include "txn/replay/replay_int.h"
#include "txn/undo/versions_spill.h"

enum { TURN_WAIT_US = 2000 };

static Status purge_begin(Ctx *cx, TxnSystem *ts, Purge *p)
{
    *p = (Purge){.ts = ts, .reader = {.budget = ts->budget}, .second = {.budget = ts->budget}};
    arena_init(&p->arena, ts->budget, 64 * 1024);
    census_take(ts, &p->census);
    p->only_forgets = txn_is_follower(ts);
    p->durable = wal_durable(ts->store);
    p->buf = mem_alloc(ts->budget, HEAP_DATA_MAX);
    p->rec = p->buf != NULL ? mem_alloc(ts->budget, UNDO_CHUNK_BYTES) : NULL;
    return p->rec != NULL ? ST_OK : ctx_nomem(cx, UNDO_CHUNK_BYTES);
}

static void purge_end(Purge *p)
{
    VEC_DONE(&p->census.old);
    undo_reader_done(&p->reader);
    undo_reader_done(&p->second);
    arena_done(&p->arena);
    mem_free(p->ts->budget, p->buf, p->buf != NULL ? HEAP_DATA_MAX : 0);
    mem_free(p->ts->budget, p->rec, p->rec != NULL ? UNDO_CHUNK_BYTES : 0);
}

/* ---- version table entries ---- */

/* A delete whose row stays, in a table that is dropped or damaged: only the version table lets go. */
Status drop_entry(Ctx *cx, TxnSystem *ts, ObjectRef table, PageId page, unsigned slot, UndoPtr ptr)
{
    BufFrame *f;
    TRY(table_page_fix_versions(cx, ts, page, &f));
    PageVersions *v = page_versions(f);
    /* No table, or another object's: the pages were freed already. */
    if (ptr != 0 && v != NULL && v->object.id.v == table.id.v && versions_head(v, slot) == ptr) {
        versions_remove(v, slot);
        versions_sub_delete(ts, v);
        versions_trim(ts, f);
    }
    buf_unfix_versions(f);
    return ST_OK;
}

static Status forget_row(Ctx *cx, Purge *pg, BufFrame *f, unsigned slot, UndoPtr ptr, const UndoRec *r)
{
    PageVersions *v = page_versions(f);
    bool below = (atomic_load_explicit(&r->flags, memory_order_relaxed) & UNDO_LOCKS_BELOW) != 0;
    if (r->type == UNDO_LOCK || below) {
        bool needed = true;
        UndoPtr prev;
        TRY(chain_below(cx, pg->ts, ptr, &prev));
        if (versions_head(v, slot) != ptr) {
            /* Finding what points here is a walk over all newer versions: only for what is wanted below (K2). */
            Status st = chain_needed(cx, pg->ts, &pg->second, prev, pg->census.horizon, pg->durable, &needed);
            if (st != ST_OK || !needed) {
                return st;
            }
        }
        return chain_unlink(cx, pg->ts, &pg->second, f, slot, ptr, prev);
    }
    if (versions_head(v, slot) == ptr) {
        versions_remove(v, slot);
    }
    return ST_OK;
}

/* The page itself is not needed, and not read: after a bulk load most have left the pool by now. */
static Status forget(Ctx *cx, Purge *pg, UndoPtr ptr, const UndoRec *r, bool linked)
{
    BufFrame *f;
    Status st = table_page_fix_versions(cx, pg->ts, undo_page(r), &f);
    if (st != ST_OK) {
        return st;
    }
    PageVersions *v = page_versions(f);
    /* No table, or another object's: the object was dropped and its pages freed. */
    if (v != NULL && v->object.id.v == r->object) {
        for (unsigned i = 0, n = linked ? undo_n_slots(r) : 0; i < n && st == ST_OK; i++) {
            st = forget_row(cx, pg, f, undo_slot(r, i), ptr, r);
        }
        if (st == ST_OK && r->type == UNDO_UPDATE) {
            ASSERT(v->reserved >= r->aux);
            v->reserved -= r->aux;
        }
        versions_trim(pg->ts, f);
    }
    buf_unfix_versions(f);
    return st;
}

static Status purge_record(Ctx *cx, Purge *pg, UndoPtr ptr, uint64_t commit_ts)
{
    const UndoRec *r = pg->rec;
    if ((atomic_load_explicit(&r->flags, memory_order_relaxed) & UNDO_DEAD) != 0) {
        return ST_OK;
    }
    ObjectRef object = {{r->object}, {r->object_header}};
    Tid tid = {r->tid};
    Status st;
    switch (r->type) {
    case UNDO_DELETE: /* locks of running transactions below it have followed the row */
        return purge_deleted(cx, pg, (DeadRow){.table = object, .tid = tid, .ptr = ptr, .deleted_at = {commit_ts}});
    case UNDO_INSERT:
    case UNDO_UPDATE:
    case UNDO_LOCK:
        epoch_enter(pg->ts->epoch);
        st = forget(cx, pg, ptr, r, true);
        epoch_leave(pg->ts->epoch);
        return st;
    default: return ST_OK;
    }
}

/* Of a record that pruning has taken out of its chain only the string bytes that it reserves are left. */
static Status purge_pruned(Ctx *cx, Purge *pg, UndoPtr ptr)
{
    const UndoRec *r = pg->rec;
    return r->type == UNDO_UPDATE && r->aux > 0 && !undo_has(r, UNDO_DEAD) ? forget(cx, pg, ptr, r, false) : ST_OK;
}

/* ---- lanes ---- */

/* May the transaction whose header stands here be purged (or skipped)? */
static LaneState judge_header(const Purge *pg, const UndoHeader *h)
{
    uint64_t ts = atomic_load_explicit(&h->commit_ts, memory_order_acquire);
    if (ts == COMMIT_ABORTED) {
        return LANE_SKIP;
    }
    if (ts != 0 && ts <= pg->unlinked_to) {
        return LANE_PRUNED;
    }
    return ts != 0 && ts <= pg->census.horizon && h->commit_lsn <= pg->durable.v ? LANE_PURGE : LANE_STOP;
}

/* The mutable fields by atomic loads, the commit timestamp before its LSN. */
static void copy_record(UndoRec *to, const UndoRec *r)
{
    uint64_t commit_ts = 0;
    bool header = r->type == UNDO_BEGIN;
    if (header) {
        commit_ts = atomic_load_explicit(&((const UndoHeader *)(const void *)r)->commit_ts, memory_order_acquire);
    }
    if (!header || commit_ts != 0) {
        memcpy((void *)to, (const void *)r, r->len);
    } else {
        to->len = r->len;
        to->type = r->type;
    }
    if (header) {
        atomic_init(&((UndoHeader *)(void *)to)->commit_ts, commit_ts);
    }
}

Status purge_read(Ctx *cx, Purge *pg, UndoPtr ptr)
{
    const UndoRec *r;
    undo_load(cx, &pg->ts->undo, ptr);
    epoch_enter(pg->ts->epoch);
    Status st = undo_get(cx, &pg->ts->undo, &pg->reader, ptr, &r);
    if (st == ST_OK) {
        ASSERT(r != NULL);
        copy_record(pg->rec, r);
    }
    epoch_leave(pg->ts->epoch);
    return st;
}

/* One record of the lane; *out_more false: nothing (more) to do now. */
static Status lane_step(Ctx *cx, Purge *pg, UndoLane *lane, bool *out_more)
{
    UndoCursor at = undo_lane_start(lane);
    const UndoPtr ptr = undo_cursor_record(&at);
    *out_more = false;
    while (at.chunk != NULL && lane->first != at.chunk) {
        undo_free_first(&pg->ts->undo, lane);
    }
    if (ptr == 0) {
        return ST_OK;
    }
    TRY(purge_read(cx, pg, ptr));
    Status st = ST_OK;
    uint32_t len = pg->rec->len;
    if (pg->rec->type == UNDO_BEGIN) {
        LaneState state = judge_header(pg, (const UndoHeader *)(const void *)pg->rec);
        if (state == LANE_STOP) {
            return ST_OK;
        }
        lane->purge_state = (uint8_t)state;
        lane->purge_ts =
            atomic_load_explicit(&((const UndoHeader *)(const void *)pg->rec)->commit_ts, memory_order_relaxed);
        if (state != LANE_SKIP) {
            atomic_fetch_add_explicit(&pg->ts->purged, 1, memory_order_relaxed);
            atomic_fetch_sub_explicit(&pg->ts->unpurged, 1, memory_order_relaxed);
        }
    } else if (lane->purge_state == LANE_PURGE) {
        /* Relaxed: see undo_is_purged. */
        atomic_store_explicit(&lane->first->purged, lane->purge_at + len, memory_order_relaxed);
        st = purge_record(cx, pg, ptr, lane->purge_ts);
    } else if (lane->purge_state == LANE_PRUNED) {
        st = purge_pruned(cx, pg, ptr);
    }
    if (st == ST_OK) {
        lane->purge_at += len;
        *out_more = true;
    }
    return st;
}

UndoLane *purge_lanes(TxnSystem *ts)
{
    mutex_lock(&ts->mutex);
    UndoLane *first = ts->all_lanes;
    mutex_unlock(&ts->mutex);
    return first;
}

Status purge_lane(Ctx *cx, Purge *pg, UndoLane *lane)
{
    bool more = true;
    Status st = ST_OK;
    while (st == ST_OK && more) {
        st = lane_step(cx, pg, lane, &more);
        if (st == ST_OK) {
            st = ctx_poll(cx);
        }
    }
    return st;
}

/* ---- pending frees ---- */

/* Whole objects may be freed again after a crash; a chain may not: its last record and its leaving the list are one for checkpoints. */
static Status free_pending(Ctx *cx, Purge *pg, const PendingFree *f)
{
    TxnSystem *ts = pg->ts;
    bool done = false;
    Status st = ST_OK;
    StoreObject *o = NULL;
    ASSERT(ts->dead.n == 0 && ts->cold.rows.n == 0); /* G6 */
    TRY(horizon_announce(cx, ts, pg->census.horizon));
    if (f->chain.v != 0) {
        mutex_lock(&ts->pending_mutex);
        bool dropped = object_pending(ts, f->object) || object_is_abandoned(ts->store, f->object.id);
        mutex_unlock(&ts->pending_mutex);
        st = dropped ? ST_CORRUPTED : object_open(cx, ts->store, f->object, &o);
        if (st == ST_CORRUPTED) {
            err_clear(cx->err); /* the object itself is gone, or goes: the chain with it */
            pending_pop(ts);
            return ST_OK;
        }
    } else { /* no version table may outlive its object */
        TRY(waiting_rows_forget(cx, ts, f->object.id));
        st = pg->carried_purged ? ST_OK : carried_purge(cx, ts, true);
        pg->carried_purged = true;
    }
    while (st == ST_OK && !done) {
        mutex_lock(&ts->free_mutex);
        st = f->chain.v != 0 ? long_value_free_step(cx, o, f->chain, TXN_NONE, REC_PURGE, true, NULL, 0, &done)
                             : object_free_step(cx, ts->store, f->object, &done);
        if (status_is_damage(st)) {
            log_error(ts->log, LOG_WARNING, cx->err, "purging; some pages are not freed");
            err_clear(cx->err);
            st = ST_OK;
            done = true;
        }
        if (st == ST_OK && done) {
            pending_pop(ts);
        }
        mutex_unlock(&ts->free_mutex);
        st = st == ST_OK ? ctx_poll(cx) : st;
    }
    object_close(o);
    return st;
}

static Status free_object_early(Ctx *cx, TxnSystem *ts, const PendingFree *f)
{
    TRY(horizon_announce(cx, ts, f->ts));
    TRY(waiting_rows_forget(cx, ts, f->object.id));
    TRY(versions_discard(cx, ts, f->object));
    for (bool done = false; !done;) {
        TRY(ctx_poll(cx));
        TRY(object_free_step(cx, ts->store, f->object, &done));
    }
    return ST_OK;
}

/* Frees the objects that were dropped under an exclusive lock (F4). One that is damaged waits for its turn. */
static Status free_early(Ctx *cx, const Purge *pg)
{
    TxnSystem *ts = pg->ts;
    for (PendingFree f; pending_due_early(ts, pg->census.unlocked, pg->durable, &f) && !undoers_are_busy(ts);) {
        const Status st = free_object_early(cx, ts, &f);
        TRY(status_is_damage(st) ? ST_OK : st);
        err_clear(cx->err);
        pending_set_rule(ts, f.object, st == ST_OK ? FREE_DONE : FREE_AT_HORIZON);
    }
    return ST_OK;
}

/* ---- passes ---- */

static Status run_pass(Ctx *cx, Purge *pg, SweepExtent sweep)
{
    TxnSystem *ts = pg->ts;
    const bool prunes = prune_due(pg);
    if (prunes && !pg->only_forgets) { /* a kept record stands for many commits, and raises nobody's gate */
        pg->durable = wal_end(ts->store);
        TRY(wal_wait(cx, ts->store, pg->durable));
    }
    TRY(pg->only_forgets ? ST_OK : free_early(cx, pg));
    for (UndoLane *lane = purge_lanes(ts); lane != NULL; lane = lane->next_all) {
        TRY(purge_lane(cx, pg, lane));
    }
    TRY(cold_rows_exchange(cx, pg, sweep));
    TRY(dead_rows_free(cx, pg));
    dead_ranges_expire(ts, pg->census.horizon);
    TRY(carried_purge(cx, ts, false));
    const bool frees = !pg->only_forgets && ts->cold.rows.n == 0;
    for (PendingFree f; frees && pending_due(ts, pg->census.horizon, pg->durable, &f);) {
        if (f.chain.v == 0 && undoers_are_busy(ts)) { /* A1 of give_up.c */
            break;
        }
        TRY(free_pending(cx, pg, &f));
    }
    TRY(prunes ? prune(cx, pg) : undo_trim_file(cx, &ts->undo));
    TRY(waiting_rows_free(cx, pg, sweep));
    if (ts->replayer != NULL && pg->census.horizon < ts->replayer->forgotten_to) {
        return ST_OK; /* a follower may still see rows of the sweep list */
    }
    return sweep_some(cx, pg, sweep); /* last: on a full disk it fails, and the other steps make room */
}

/* The pass before may take minutes, so the wait answers to interrupts. */
static Status wait_for_turn(Ctx *cx, TxnSystem *ts)
{
    while (!mutex_try_lock(&ts->purge_mutex)) {
        TRY(ctx_poll(cx));
        os_sleep_us(TURN_WAIT_US);
    }
    return ST_OK;
}

bool purge_may_run(const TxnSystem *ts)
{
    return atomic_load_explicit(&ts->purge_ready, memory_order_acquire) || txn_is_follower(ts); /* acquire: the hooks */
}

Status purge_forget_locked(Ctx *cx, TxnSystem *ts, uint64_t *out_horizon)
{
    Purge pg;
    Status st = purge_begin(cx, ts, &pg);
    ASSERT(pg.only_forgets);
    st = st == ST_OK ? run_pass(cx, &pg, SWEEP_SLICE) : st;
    *out_horizon = pg.census.horizon;
    purge_end(&pg);
    return st;
}

Status purge_pass(Ctx *cx, TxnSystem *ts, SweepExtent sweep, uint64_t *out_left)
{
    Purge pg;
    *out_left = atomic_load_explicit(&ts->unpurged, memory_order_relaxed);
    TRY(wait_for_turn(cx, ts));
    if (!purge_may_run(ts)) { /* under the mutex: a promotion may have come between */
        mutex_unlock(&ts->purge_mutex);
        return ST_OK;
    }
    pace_pass_begin(&ts->pace, os_monotonic_us());
    Status st = purge_begin(cx, ts, &pg);
    st = st == ST_OK ? run_pass(cx, &pg, sweep) : st;
    pace_pass_end(&ts->pace, os_monotonic_us(), ts->cold.rows.n > 0);
    const size_t pages_left = sweep_pages_left(ts);
    horizon_enforce_limits(ts, &pg.census, st == ST_DISK_FULL);
    purge_end(&pg);
    mutex_unlock(&ts->purge_mutex);
    epoch_poll(ts->epoch);
    *out_left = atomic_load_explicit(&ts->unpurged, memory_order_relaxed) + pages_left;
    return st;
}

Status txn_purge(Ctx *cx, TxnSystem *ts, uint64_t *out_left)
{
    TRY(undoers_wait(cx, ts));
    return purge_pass(cx, ts, SWEEP_ALL, out_left);
}

int64_t txn_purge_lag_us(const TxnSystem *ts)
{
    return pace_lag_us(&ts->pace, os_monotonic_us());
}
