/*
 * txn/replay/promote.c: a follower becomes the leader.
 *
 * Key idea: promotion first brings the system into the state in which recovery leaves a single server. No committed transaction has
 * versions, and every delete mark of one is on the sweep list. The only difference is that unfinished transactions stand in
 * the version chains already, so readers and writers can work beside their rollback.
 */
#include "txn/prepared/prepared_int.h"
#include "txn/purge/purge.h"
#include "txn/replay/replay_int.h"

enum { INTERRUPT_LOOK_US = 10000 };

/* ---- large losers ---- */

static void losers_main(void *arg)
{
    Replayer *r = arg;
    Error err;
    Ctx cx;
    err_clear(&err);
    ctx_init(&cx, &err, r->ts->budget, NULL);
    while (r->losers.n > 0 && abort_unless_stopped(&cx, r->losers.v[r->losers.n - 1], &r->losers_stop)) {
        r->losers.n--;
    }
    if (r->losers.n == 0 && store_state(r->ts->store, NULL) == ST_OK) {
        log_line(r->ts->log, LOG_INFO, "promotion: all unfinished transactions are rolled back");
        mutex_lock(&r->mutex);
        atomic_store(&r->has_losers, false);
        cond_broadcast(&r->losers_gone);
        mutex_unlock(&r->mutex);
    }
}

/* Those that are left stay running writers. The last checkpoint keeps their undo for the next leader. */
void losers_stop(Replayer *r)
{
    if (r->losers_thread != NULL) {
        atomic_store(&r->losers_stop, true);
        os_thread_join(r->losers_thread);
        r->losers_thread = NULL;
    }
}

static Status wait_for_losers(Ctx *cx, Replayer *r)
{
    while (atomic_load(&r->has_losers)) {
        TRY(store_state(r->ts->store, cx->err));
        TRY(ctx_interrupted(cx));
        mutex_lock(&r->mutex);
        if (atomic_load(&r->has_losers)) {
            (void)cond_wait_for(&r->losers_gone, &r->mutex, INTERRUPT_LOOK_US);
        }
        mutex_unlock(&r->mutex);
    }
    return ST_OK;
}

Status txn_wait_losers(Ctx *cx, TxnSystem *ts)
{
    if (ts->replayer == NULL || !atomic_load(&ts->replayer->has_losers)) {
        return ST_OK;
    }
    ctx_wait_begin(cx, WAIT_LOCK_TRANSACTION);
    const Status st = wait_for_losers(cx, ts->replayer);
    ctx_wait_end(cx);
    return st;
}

/* ---- promotion ---- */

/* Prepared transactions belong to their table from here on, and all others to Replayer.losers. */
static Status sort_unfinished(Ctx *cx, TxnSystem *ts)
{
    Replayer *r = ts->replayer;
    uint64_t id, found;
    if (!VEC_RESERVE(&r->losers, ts->replay.count)) {
        return ctx_nomem(cx, ts->replay.count * sizeof(Txn *));
    }
    for (size_t cursor = 0; u64map_next(&ts->replay, &cursor, &id, &found);) {
        Txn *t = (Txn *)(uintptr_t)found;
        if (t->prepared == NULL) {
            prepared_replay_forget(t); /* a PREPARE that was cut off */
            r->losers.v[r->losers.n++] = t;
        }
    }
    u64map_clear(&ts->replay);
    return ST_OK;
}

/* One with notes may have changed definitions, under locks that nobody holds any more. */
static Status roll_back_small_losers(Ctx *cx, Replayer *r)
{
    if (r->losers.n > 0) {
        log_line(r->ts->log, LOG_INFO, "promotion: rolling back %zu unfinished transactions", r->losers.n);
    }
    for (size_t i = r->losers.n; i-- > 0;) {
        Txn *t = r->losers.v[i];
        if (t->undo_bytes <= r->small_loser_bytes || t->notes.n > 0) {
            r->losers.v[i] = r->losers.v[--r->losers.n];
            TRY(txn_abort(cx, t));
        }
    }
    return ST_OK;
}

/* The caller holds purge_mutex, so no pass works under the one role and ends under the other. */
static Status take_over_locked(Ctx *cx, TxnSystem *ts)
{
    Replayer *r = ts->replayer;
    const uint64_t published = atomic_load(&ts->published);
    uint64_t forgotten_to = 0;
    while (forgotten_to < published) { /* again only after a reader has stored a floor that it read long ago (T2) */
        TRY(replay_horizon(cx, ts, published));
        TRY(purge_forget_locked(cx, ts, &forgotten_to));
    }
    r->forgotten_to = published;
    TRY(places_replay_done(cx, ts));
    TRY(sort_unfinished(cx, ts));
    recover_drop_lists(ts);
    r->live = false;
    atomic_store(&r->led_from, atomic_load(&ts->next_txn));
    ceiling_take_over(ts);
    store_end_following(ts->store);
    TRY(roll_back_small_losers(cx, r));
    TRY(prepared_restore_promoted(cx, ts));
    if (atomic_load(&ts->purge_ready)) {
        (void)sweep_begin_locked(ts);
    }
    return ST_OK;
}

static Status replay_to(Ctx *cx, TxnSystem *ts, Lsn end)
{
    Replayer *r = ts->replayer;
    atomic_store(&r->promoting, true);
    TRY(r->started ? ST_OK : txn_replay_start(cx, ts));
    TRY(txn_wait_replayed(cx, ts, end, -1));
    replay_join(ts);
    TRY(store_state(ts->store, cx->err));
    if (txn_replayed_lsn(ts).v != end.v) {
        return err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "cannot take over at log position %llu, which replay has passed", (unsigned long long)end.v);
    }
    return ST_OK;
}

Status txn_promote(Ctx *cx, TxnSystem *ts, Lsn end, Status (*replayed)(void *arg, Ctx *cx), void *arg)
{
    Replayer *r = ts->replayer;
    ASSERT(txn_is_follower(ts));
    TRY(replay_to(cx, ts, end));
    TRY(replayed != NULL ? replayed(arg, cx) : ST_OK);
    mutex_lock(&ts->purge_mutex);
    Status st = take_over_locked(cx, ts);
    atomic_store(&r->has_losers, st == ST_OK && r->losers.n > 0); /* before purge can free their tables */
    mutex_unlock(&ts->purge_mutex);
    if (atomic_load(&r->has_losers)) {
        st = os_thread_start("losers", losers_main, r, cx->err, &r->losers_thread);
    }
    if (st != ST_OK) { /* a checkpoint would lack what the prepared transactions have not got back */
        Error stopped;
        err_copy(&stopped, cx->err);
        (void)store_stop(ts->store, "taking over as the leader; the engine stops", &stopped);
        return st;
    }
    wal_start_trimming(ts->store);
    return ST_OK;
}
