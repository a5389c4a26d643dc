/*
 * txn/replay/replayer.c: what a transaction system has when its log is a cluster's, and the end of a follower's recovery.
 */
#include "txn/prepared/prepared_int.h"
#include "txn/replay/replay_int.h"

enum { DELAY_US = 1000000 };

bool txn_is_replicated(const TxnSystem *ts)
{
    return ts->replayer != NULL;
}

bool txn_is_follower(const TxnSystem *ts)
{
    return ts->replayer != NULL && store_is_follower(ts->store);
}

/* ---- the store's hooks ---- */

/* Makes an unfinished transaction a running writer. The rest of a checkpoint's pieces will be passed over. */
static Status keep_unfinished(Ctx *cx, TxnSystem *ts, TxnId id)
{
    Txn *t;
    TRY(recover_txn(cx, ts, id, &t));
    t->replay_whole = true;
    TRY(link_changes(cx, t));
    return prepared_replay_publish(cx, t);
}

static Status redo_done(void *arg, Ctx *cx)
{
    TxnSystem *ts = arg;
    uint64_t id, unused;
    for (size_t cursor = 0; u64map_next(&ts->replay, &cursor, &id, &unused);) {
        TRY(keep_unfinished(cx, ts, (TxnId){id}));
    }
    u64map_done(&ts->unfinished);
    ts->recovering = false;
    ts->replayer->live = true;
    atomic_store(&ts->replayer->replayed, wal_end(ts->store).v);
    return ST_OK;
}

static Status checkpoint(void *arg, Ctx *cx, Lsn begin, Lsn *out_needed)
{
    const ReplayHooks *hooks = &((TxnSystem *)arg)->replayer->hooks;
    TRY(recover_checkpoint(arg, cx, begin, out_needed));
    return hooks->checkpoint != NULL ? hooks->checkpoint(hooks->arg, cx) : ST_OK;
}

/* ---- opening and closing ---- */

Status replayer_new(Ctx *cx, TxnSystem *ts, const ReplayHooks *hooks, StoreRegistry *registry)
{
    Replayer *r = mem_alloc0(ts->budget, sizeof *r);
    if (r == NULL) {
        return ctx_nomem(cx, sizeof *r);
    }
    r->ts = ts;
    r->hooks = hooks != NULL ? *hooks : (ReplayHooks){0};
    atomic_init(&r->awaited, UINT64_MAX);
    atomic_init(&r->led_from, UINT64_MAX);
    atomic_init(&r->delay_us, DELAY_US);
    u64map_init(&r->tables, ts->budget);
    mutex_init(&r->mutex, RANK_TASK);
    cond_init(&r->progress);
    cond_init(&r->urged);
    memcpy(r->decode, registry->replay, sizeof r->decode);
    registry->replay[WAL_TXN_NOTE] = note_recover;
    registry->replay_arg[WAL_TXN_NOTE] = ts;
    registry->hooks.redo_done = redo_done;
    registry->hooks.checkpoint = checkpoint;
    ts->replayer = r;
    return ST_OK;
}

void replayer_stop(TxnSystem *ts)
{
    if (ts->replayer != NULL) {
        txn_replay_stop(ts);
    }
}

void replayer_free(TxnSystem *ts)
{
    Replayer *r = ts->replayer;
    if (r == NULL) {
        return;
    }
    u64map_done(&r->tables);
    cond_done(&r->urged);
    cond_done(&r->progress);
    mutex_done(&r->mutex);
    mem_free(ts->budget, r, sizeof *r);
}
