/*
 * txn/checkpoint.c: what a checkpoint keeps of transactions. recover.c reads it.
 *
 * It writes the undo of running and prepared transactions into the log again, each as of one LSN (under its undo_mutex), so
 * that replay needs nothing from before the checkpoint. If that undo is a good part of what was logged since the transaction
 * began or was last written, the log stays that long instead. Replay begins there for a small transaction. A large one becomes
 * a *late* loser, whose records are replayed in a pass of their own (losers/README.md).
 */
#include "base/minmax.h"
#include "base/try.h"
#include "storage/wal/kept_log.h"
#include "txn/ctid/watch_int.h"
#include "txn/prepared/prepared_int.h"
#include "txn/replay/replay_int.h"
#include "txn/writers.h"

enum { PIECE_BYTES = 32768, PIECE_MAX = PIECE_BYTES + UNDO_CHUNK_BYTES, STATE_ENTRIES = 256 };

/* ---- the undo of running transactions ---- */

Status log_record(Ctx *cx, TxnSystem *ts, bool is_undo, uint8_t type, uint8_t flags, TxnId txn, const void *body,
                  uint32_t len)
{
    OpNeed need = {.wal_bytes = wal_record_bytes(0, len), .is_undo = is_undo};
    StoreOp op;
    Status st = op_begin(cx, ts->store, &need, &op);
    if (st == ST_OK) {
        (void)store_log(&op, type, flags, txn, NULL, 0, body, len);
        op_end(&op);
    }
    return st;
}

/* As a rollback: a checkpoint must go through on a full disk. */
static Status log_plain(Ctx *cx, TxnSystem *ts, uint8_t type, uint8_t flags, TxnId txn, const void *body, uint32_t len)
{
    return log_record(cx, ts, true, type, flags, txn, body, len);
}

typedef struct Dump {
    TxnSystem *ts;
    Txn *t;
    uint8_t *body;
    uint32_t len;
    bool first;
    bool only_locks; /* for PREPARE, which adds them to what the log has */
} Dump;

/* A checkpoint's last piece is written even if empty: with it they count. */
static Status dump_flush(Ctx *cx, Dump *d, uint8_t last)
{
    Status st = ST_OK;
    if (!d->only_locks) {
        st = log_plain(cx, d->ts, WAL_TXN_UNDO, last | (d->first ? UNDO_PIECE_FIRST : 0), d->t->id, d->body, d->len);
    } else if (d->len > 0) {
        st = log_record(cx, d->ts, false, WAL_TXN_LOCKS, 0, d->t->id, d->body, d->len);
    }
    d->len = 0;
    d->first = false;
    return st;
}

/* The live records of the transaction, oldest first. Row locks outlive a crash only if it is prepared. undo_mutex is held. */
static Status dump_txn(Ctx *cx, Dump *d)
{
    const bool with_locks = d->only_locks || prepared_in_log(d->t);
    UndoWalk walk = undo_walk(d->t);
    Status st = ST_OK;
    while (st == ST_OK) {
        UndoRec *r = (UndoRec *)(void *)(d->body + d->len);
        st = undo_walk_next(cx, &walk, r);
        if (st == ST_OK && !undo_is_unlogged(r) && (r->type == UNDO_LOCK ? with_locks : !d->only_locks)) {
            r->moved_to = r->type == UNDO_LOCK ? row_lock_name(r, walk.ptr) : r->moved_to;
            d->len += r->len;
            st = d->len >= PIECE_BYTES ? dump_flush(cx, d, 0) : ST_OK;
        }
    }
    undo_walk_done(&walk);
    return st == ST_END ? dump_flush(cx, d, UNDO_PIECE_LAST) : st;
}

Status log_row_locks(Ctx *cx, Txn *t)
{
    Dump d = {.ts = t->ts, .t = t, .body = mem_alloc(t->ts->budget, PIECE_MAX), .only_locks = true};
    if (d.body == NULL) {
        return ctx_nomem(cx, PIECE_MAX);
    }
    Status st = dump_txn(cx, &d);
    mem_free(t->ts->budget, d.body, PIECE_MAX);
    return st;
}

/* The next running writer above `after` and below `end`, its undo_mutex held; *out_busy: one is there but busy. */
static Txn *next_running(TxnSystem *ts, uint64_t after, uint64_t end, bool *out_busy)
{
    Txn *best = NULL;
    *out_busy = false;
    Writers writers = writers_open(ts);
    for (Txn *t; (t = writers_next(&writers)) != NULL;) {
        if (t->id.v > after && t->id.v < end && (best == NULL || t->id.v < best->id.v)) {
            best = t;
        }
    }
    if (best != NULL && !mutex_try_lock(&best->undo_mutex)) {
        *out_busy = true;
        best = NULL;
    }
    writers_close(&writers);
    return best;
}

/*
 * Does the undo stay where it is in the log? A transaction that changes much would have it written again with every checkpoint, more each time:
 * so all that is ever written again is less than half of the log, and the log that is kept longer at most twice the undo.
 */
static bool undo_stays(const Txn *t, Lsn now)
{
    uint64_t bytes = t->undo_bytes + t->notes.n + (prepared_in_log(t) ? t->prepared->state.len : 0);
    return t->undo_from.v != 0 && (t->is_late || (now.v - t->undo_from.v) / t->ts->kept_log_ratio < bytes);
}

/* May a start leave the log with this undo to be read later? */
static bool may_be_late(const Txn *t)
{
    return t->ts->replayer == NULL && t->prepared == NULL &&
           (t->is_late || t->undo_bytes >= t->ts->config.large_undo_bytes);
}

/*
 * Preserves a running transaction across the checkpoint: either logs its undo and its other state again, or has the WAL
 * kept from where they are. The caller holds undo_mutex.
 */
static Status dump_one(Ctx *cx, TxnSystem *ts, Txn *t, uint8_t *body, Lsn *io_needed)
{
    Dump d = {.ts = ts, .t = t, .body = body, .first = true};
    Lsn now = wal_end(ts->store);
    t->log_kept = undo_stays(t, now) ? now.v - t->undo_from.v : 0;
    if (undo_stays(t, now) && may_be_late(t)) {
        checkpoint_keep_log(ts->store, t->undo_from);
        TRY(t->pending_logged ? log_pending(cx, t, true) : ST_OK); /* its commit may not log them again */
        return changed_tables_log(cx, t, body);
    }
    if (undo_stays(t, now)) {
        *io_needed = lsn_min(*io_needed, t->undo_from);
        return ST_OK;
    }
    Status st = dump_txn(cx, &d);
    if (st == ST_OK) {
        st = log_pending(cx, t, true);
    }
    if (st == ST_OK) {
        st = notes_log_again(cx, t);
    }
    if (st == ST_OK && prepared_in_log(t)) {
        st = prepared_state_log(cx, t, true);
    }
    if (st == ST_OK) {
        t->undo_from = now;
    }
    return st;
}

/* Calls dump_one for each running writer that got its id before this call. */
static Status dump_running(Ctx *cx, TxnSystem *ts, uint8_t *body, Lsn *io_needed)
{
    /* Later writers have all their records behind the checkpoint's begin, and under load there is always another. */
    const uint64_t end = atomic_load(&ts->next_txn);
    uint64_t after = 0;
    for (;;) {
        bool busy;
        Txn *t = next_running(ts, after, end, &busy);
        if (busy) {
            /* Its owner may be waiting for clean frames or log room, which this thread may have to provide. */
            Status st = store_help(cx, ts->store);
            if (st != ST_OK) {
                return st;
            }
            continue;
        }
        if (t == NULL) {
            return ST_OK;
        }
        after = t->id.v;
        Status st = ST_OK;
        if (!t->ended) {
            st = dump_one(cx, ts, t, body, io_needed);
        }
        mutex_unlock(&t->undo_mutex);
        if (st != ST_OK) {
            return st;
        }
    }
}

/* ---- the state record ---- */

typedef VEC(PendingFree) PendingVec;
typedef VEC(SweepPage) SweepVec;

static Status copy_marks(Ctx *cx, TxnSystem *ts, SweepVec *pages)
{
    for (;;) {
        size_t want = 0;
        spin_lock(&ts->marks_lock);
        for (const PageVersions *v = ts->marks; v != NULL; v = v->mark_next) {
            if (pages->n < pages->cap) {
                pages->v[pages->n++] = (SweepPage){v->object, v->base.page};
            }
            want++;
        }
        spin_unlock(&ts->marks_lock);
        if (want <= pages->n) {
            return ST_OK;
        }
        pages->n = 0;
        if (!VEC_RESERVE(pages, want + want / 8 + 64)) {
            return ctx_nomem(cx, want * sizeof(SweepPage));
        }
    }
}

/* Both locks are kept until the state is logged: what joins or leaves the lists later is in the log later. */
static Status lock_lists(Ctx *cx, TxnSystem *ts)
{
    while (!mutex_try_lock(&ts->free_mutex)) {
        Status st = store_help(cx, ts->store);
        if (st != ST_OK) {
            return st;
        }
    }
    mutex_lock(&ts->pending_mutex);
    return ST_OK;
}

static Status copy_lists(Ctx *cx, TxnSystem *ts, PendingVec *pending, SweepVec *pages)
{
    Status st = copy_marks(cx, ts, pages);
    if (st != ST_OK) {
        return st;
    }
    bool ok = VEC_RESERVE(pending, pending_count(ts)) && VEC_RESERVE(pages, ts->sweep.n);
    for (size_t i = ts->pending_head; ok && i < ts->pending.n; i++) {
        if (ts->pending.v[i].object.id.v != 0) {
            pending->v[pending->n++] = ts->pending.v[i];
        }
    }
    for (size_t i = ts->sweep_done; ok && i < ts->sweep.n; i++) {
        pages->v[pages->n++] = ts->sweep.v[i];
    }
    return ok ? ST_OK : ctx_nomem(cx, ts->pending.n * sizeof(PendingFree));
}

/* Logs the counters, the pending frees and the sweep list in one or more WAL_TXN_STATE records. */
static Status log_state(Ctx *cx, TxnSystem *ts, const PendingVec *pending, const SweepVec *pages, uint8_t *body)
{
    size_t p = 0;
    size_t g = 0;
    uint8_t flags = UNDO_PIECE_FIRST;
    do {
        uint32_t np = (uint32_t)MIN(pending->n - p, STATE_ENTRIES);
        uint32_t ng = (uint32_t)MIN(pages->n - g, STATE_ENTRIES);
        store_u64(body, atomic_load_explicit(&ts->next_txn, memory_order_relaxed));
        store_u64(body + 8, atomic_load_explicit(&ts->published, memory_order_acquire));
        store_u32(body + 16, np);
        store_u32(body + 20, ng);
        uint8_t *at = body + STATE_HEAD_BYTES;
        for (uint32_t i = 0; i < np; i++, p++, at += 32) {
            put_object(at, pending->v[p].object);
            store_u64(at + 16, pending->v[p].chain.v);
            store_u64(at + 24, pending->v[p].ts);
        }
        for (uint32_t i = 0; i < ng; i++, g++, at += 24) {
            put_object(at, pages->v[g].object);
            store_u64(at + 16, pages->v[g].page.v);
        }
        flags |= p == pending->n && g == pages->n ? UNDO_PIECE_LAST : 0;
        Status st = log_plain(cx, ts, WAL_TXN_STATE, flags, TXN_NONE, body, (uint32_t)(at - body));
        if (st != ST_OK) {
            return st;
        }
        flags = 0;
    } while (p < pending->n || g < pages->n);
    return ST_OK;
}

Status recover_checkpoint(void *arg, Ctx *cx, Lsn begin, Lsn *out_needed)
{
    TxnSystem *ts = arg;
    PendingVec pending = {.budget = ts->budget};
    SweepVec pages = {.budget = ts->budget};
    (void)begin;
    *out_needed = commit_queue_needs(ts);
    uint8_t *body = mem_alloc(ts->budget, PIECE_MAX);
    if (body == NULL) {
        return ctx_nomem(cx, PIECE_MAX);
    }
    Status st = dump_running(cx, ts, body, out_needed);
    st = st == ST_OK ? ceiling_checkpoint(cx, ts) : st;
    st = st == ST_OK ? watches_checkpoint(cx, ts) : st;
    if (st == ST_OK) {
        st = lock_lists(cx, ts);
        if (st == ST_OK) {
            st = copy_lists(cx, ts, &pending, &pages);
            if (st == ST_OK) {
                st = log_state(cx, ts, &pending, &pages, body);
            }
            mutex_unlock(&ts->pending_mutex);
            if (st == ST_OK) {
                st = places_checkpoint(cx, ts);
            }
            mutex_unlock(&ts->free_mutex);
        }
    }
    VEC_DONE(&pending);
    VEC_DONE(&pages);
    mem_free(ts->budget, body, PIECE_MAX);
    return st;
}
