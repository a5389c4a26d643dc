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

/* Prepared transactions belong to their table from here on. One with notes may have changed definitions, under locks that nobody holds any more. */
static Status end_unfinished(Ctx *cx, TxnSystem *ts)
{
    uint64_t id = 0, found = 0;
    Status st = ST_OK;
    size_t n_losers = 0;
    for (size_t cursor = 0; u64map_next(&ts->replay, &cursor, &id, &found);) {
        Txn *t = (Txn *)(uintptr_t)found;
        if (t->prepared != NULL) {
            continue;
        }
        n_losers++;
        prepared_replay_forget(t); /* a PREPARE that was cut off */
        if (st == ST_OK && (t->undo_bytes < ts->config.large_undo_bytes || t->notes.n > 0)) {
            st = txn_abort(cx, t);
        } else {
            losers_add(ts, t, &(ChangedTables){0});
        }
    }
    u64map_clear(&ts->replay);
    if (n_losers > 0) {
        log_line(ts->log, LOG_INFO, "promotion: rolling back %zu unfinished transactions", n_losers);
    }
    return st;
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
    if (!VEC_RESERVE(&ts->losers.all, ts->replay.count)) {
        return ctx_nomem(cx, ts->replay.count * sizeof(Loser));
    }
    recover_drop_lists(ts);
    r->live = false;
    atomic_store(&r->led_from, atomic_load(&ts->next_txn));
    ceiling_take_over(ts);
    store_end_following(ts->store);
    TRY(end_unfinished(cx, ts));
    TRY(prepared_restore_promoted(cx, ts));
    if (atomic_load(&ts->purge_ready)) {
        (void)sweep_begin_locked(ts);
    }
    return losers_start(cx, ts, LOSERS_LINKED, true); /* before purge can free their tables */
}

static Status replay_to(Ctx *cx, TxnSystem *ts, Lsn end)
{
    Replayer *r = ts->replayer;
    txn_hurry_replay(ts, true);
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
    ASSERT(txn_is_follower(ts));
    TRY(replay_to(cx, ts, end));
    TRY(replayed != NULL ? replayed(arg, cx) : ST_OK);
    mutex_lock(&ts->purge_mutex);
    const Status st = take_over_locked(cx, ts);
    mutex_unlock(&ts->purge_mutex);
    if (st != ST_OK) { /* a checkpoint would lack what the prepared transactions have not got back */
        Error stopped;
        err_copy(&stopped, cx->err);
        (void)store_stop(ts->store, "taking over as the leader; the engine stops", &stopped);
    }
    return st;
}
