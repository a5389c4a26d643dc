/*
 * txn/replay/apply.c: replaying one record beside readers.
 *
 * The functions of recovery build each record's undo, as if its transaction were a loser. What is added here is what recovery can
 * do without: commits become visible one by one, and the lists that grow with the log are cut back at each checkpoint.
 */
#include "txn/ctid/watch_int.h"
#include "txn/prepared/prepared_int.h"
#include "txn/replay/replay_int.h"

static Status decode(Ctx *cx, TxnSystem *ts, const WalRecord *rec)
{
    const ReplayFn fn = ts->replayer->decode[rec->type];
    return fn != NULL ? fn(ts, cx, rec) : ST_OK;
}

/* ---- ends of transactions ---- */

static Status publish_commit(Ctx *cx, TxnSystem *ts, Txn *t, const ReplayEnd *end)
{
    Replayer *r = ts->replayer;
    for (size_t i = 0; t != NULL && i < t->pending.n; i++) {
        PendingFree due = t->pending.v[i];
        due.ts = end->commit_ts.v;
        PERSIST(cx, r, pending_replay(cx, ts, due));
    }
    PERSIST(cx, r, end->has_events ? commit_queue_promise(cx, ts) : ST_OK);
    if (r->hooks.committing != NULL) {
        r->hooks.committing(r->hooks.arg, end);
    }
    txn_publish_replayed(ts, t, &(QueuedCommit){.at = {end->end, end->commit_ts}, .xid = end->id}, end->has_events);
    return ST_OK;
}

/* Applies a commit or abort record: publishes the outcome, calls the `ended` hook and frees the transaction. */
static Status replay_end(Ctx *cx, TxnSystem *ts, const WalRecord *rec)
{
    const bool commits = rec->type == WAL_TXN_COMMIT;
    uint64_t found = 0;
    if (commits && (rec->body_len != COMMIT_BODY_BYTES || load_u64(rec->body) == COMMIT_ABORTED ||
                    load_u64(rec->body) <= atomic_load_explicit(&ts->published, memory_order_relaxed))) {
        return recover_bad_record(cx, rec);
    }
    Txn *t = u64map_get(&ts->replay, rec->txn.v, &found) ? (Txn *)(uintptr_t)found : NULL;
    const ReplayEnd end = {.txn = t,
                           .id = rec->txn,
                           .commit_ts = commits ? (Ts){load_u64(rec->body)} : TS_NONE,
                           .end = rec->end,
                           .prepared = t != NULL && t->prepared != NULL,
                           .has_events = commits && (rec->flags & COMMIT_HAS_EVENTS) != 0};
    recover_note_id(ts, rec->txn);
    if (commits) {
        TRY(publish_commit(cx, ts, t, &end));
    } else {
        txn_abort_replayed(ts, t, rec->txn);
    }
    store_replay_pass(ts->store, rec->end); /* after the commit has entered the queue (Q1 of commit_queue.h) */
    if (ts->replayer->hooks.ended != NULL) {
        ts->replayer->hooks.ended(ts->replayer->hooks.arg, &end);
    }
    if (t != NULL) {
        prepared_replay_forget(t);
        (void)u64map_remove(&ts->replay, rec->txn.v, NULL);
        txn_free(t);
    }
    return ST_OK;
}

/* ---- checkpoints ---- */

static void begin_checkpoint(TxnSystem *ts, const WalRecord *rec)
{
    ts->replayer->checkpoint_begin = (Lsn){rec->body_len == sizeof(uint64_t) ? load_u64(rec->body) : 0};
    ts->replayer->sweep_before = ts->sweep.n;
    u64map_clear(&ts->sweep_index); /* a page that is named again is listed again */
}

/* The checkpoint has named again all pages with delete marks, and all places of locks, that are still there. */
static void end_checkpoint(TxnSystem *ts, Lsn begin)
{
    Replayer *r = ts->replayer;
    if (r->checkpoint_begin.v == begin.v && r->sweep_before > 0) {
        ts->sweep.n -= r->sweep_before;
        memmove(ts->sweep.v, ts->sweep.v + r->sweep_before, ts->sweep.n * sizeof *ts->sweep.v);
        u64map_clear(&ts->sweep_index);
    }
    r->checkpoint_begin = LSN_NONE;
    places_expire(ts, begin);
    watches_forget_ended(ts, os_wall_us());
    replay_close_tables(r); /* some may have been dropped */
}

/* ---- records without pages ---- */

static Status replay_note(Ctx *cx, TxnSystem *ts, const WalRecord *rec)
{
    const ReplayHooks *hooks = &ts->replayer->hooks;
    ReplayNote note = {0};
    bool is_new = false;
    PERSIST(cx, ts->replayer, note_replay(cx, ts, rec, &note, &is_new));
    return is_new && hooks->note != NULL ? hooks->note(hooks->arg, cx, &note) : ST_OK;
}

static Status replay_two_phase(Ctx *cx, TxnSystem *ts, const WalRecord *rec)
{
    Txn *t = NULL;
    PERSIST(cx, ts->replayer, recover_txn(cx, ts, rec->txn, &t));
    if (rec->type == WAL_TXN_REVOKE) {
        prepared_replay_forget(t);
        return ST_OK;
    }
    TRY(prepared_replay(cx, ts, rec));
    return prepared_replay_publish(cx, t);
}

static Status replay_other(Ctx *cx, TxnSystem *ts, const WalRecord *rec)
{
    Replayer *r = ts->replayer;
    Txn *t;
    Lsn begin;
    switch (rec->type) {
    case WAL_TXN_NOTE: return replay_note(cx, ts, rec);
    case WAL_TXN_HORIZON:
        return rec->body_len == sizeof(uint64_t) ? replay_horizon(cx, ts, load_u64(rec->body))
                                                 : recover_bad_record(cx, rec);
    case WAL_TXN_PREPARE:
    case WAL_TXN_REVOKE: return replay_two_phase(cx, ts, rec);
    case WAL_TXN_UNDO: /* Its list is whole already. But every replica must know the transaction, in order to end it. */
        PERSIST(cx, r, recover_txn(cx, ts, rec->txn, &t));
        return ST_OK;
    case WAL_TXN_STATE:
    case WAL_TXN_LOCKS: return decode(cx, ts, rec); /* these cannot be repeated */
    default: break;
    }
    if (record_begins_checkpoint(rec)) {
        begin_checkpoint(ts, rec);
    } else if (record_ends_checkpoint(rec, &begin)) {
        end_checkpoint(ts, begin);
    }
    PERSIST(cx, r, decode(cx, ts, rec));
    return ST_OK;
}

Status replay_record(Ctx *cx, TxnSystem *ts, const WalRecord *rec)
{
    PERSIST(cx, ts->replayer, store_replay_prepare(cx, ts->store, rec));
    switch (rec->type) {
    case WAL_TXN_COMMIT:
    case WAL_TXN_ABORT: return replay_end(cx, ts, rec);
    case HEAP_WAL_INSERT:
    case HEAP_WAL_UPDATE:
    case HEAP_WAL_DELETE:
    case HEAP_WAL_UNDELETE:
    case HEAP_WAL_FREE: return replay_rows(cx, ts, rec);
    default: break;
    }
    TRY(replay_other(cx, ts, rec));
    return replay_pages(cx, ts, rec);
}
