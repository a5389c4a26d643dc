/*
 * txn/chain.c: walking the versions of a row, newest first.
 *
 * K1  Two running transactions never have changes in one chain: whoever changes a row first waits for the other. Lock entries
 *     of several running transactions may stand in a chain, over and under changes they do not conflict with.
 * K2  A pointer to a purged record ends the walk: everything from there on is committed before every snapshot. What is
 *     purged but still needed below it (locks of running transactions) was linked past it before (purge.c).
 */
#include "base/testing/planted.h"
#include "base/try.h"
#include "txn/carry.h"
#include "txn/row_holders.h"

static Status read_end(Ctx *cx, TxnSystem *ts, UndoReader *rd, UndoPtr header, WriterEnd *out)
{
    const UndoRec *r;
    *out = (WriterEnd){.ts = 1};
    SYNC_POINT("chain.before_header");
    Status st = undo_head(cx, &ts->undo, rd, header, &r);
    if (st == ST_OK && r != NULL) {
        const UndoHeader *h = (const UndoHeader *)(const void *)r;
        /* Acquire: with the timestamp comes the LSN. seq_cst for the waiter's protocol of lock_wait_txn, and of marks. */
        out->ts = atomic_load_explicit(&h->commit_ts, memory_order_seq_cst);
        out->shared_ts = atomic_load_explicit(&h->shared_ts, memory_order_seq_cst);
        if (out->ts != 0) {
            out->lsn.v = h->commit_lsn;
            out->gate.v = h->gate_lsn;
        }
    }
    return st;
}

Status chain_writer_end(Ctx *cx, TxnSystem *ts, UndoReader *rd, UndoPtr header, WriterEnd *out_end)
{
    TRY(read_end(cx, ts, rd, header, out_end));
    /* T4. Acquire: the caller's next snapshot is not older than this. */
    if (out_end->ts != COMMIT_ABORTED && out_end->ts > atomic_load_explicit(&ts->published, memory_order_acquire)) {
        spin_lock(&ts->commit_lock);
        spin_unlock(&ts->commit_lock);
    }
    return ST_OK;
}

Status chain_commit_ts(Ctx *cx, TxnSystem *ts, UndoReader *rd, UndoPtr header, uint64_t *out_ts, Lsn *out_lsn)
{
    WriterEnd end;
    const Status st = chain_writer_end(cx, ts, rd, header, &end);
    *out_ts = end.ts;
    *out_lsn = end.gate;
    return st;
}

/* A row of a table that nobody could reach before it was committed (txn_insert_for_all). */
static bool is_for_all(const UndoRec *r, uint64_t ts)
{
    return ts != COMMIT_ABORTED && (atomic_load_explicit(&r->flags, memory_order_relaxed) & UNDO_FOR_ALL) != 0;
}

Status chain_writer(Ctx *cx, Txn *t, const UndoRec *rec, uint64_t snapshot, Seen *out_seen)
{
    if (rec->txn == t->id.v) {
        *out_seen = rec->command < t->command ? SEEN_VISIBLE : SEEN_INVISIBLE;
        return ST_OK;
    }
    if (UNLIKELY(undo_has(rec, UNDO_KEPT)) && !reads_in_log_order(t)) { /* its header would be one more read of the file */
        *out_seen = rec->kept_ts <= snapshot ? SEEN_VISIBLE : SEEN_INVISIBLE;
        return ST_OK;
    }
    WriterEnd end = {.ts = t->met_ts, .shared_ts = t->met_shared_ts, .gate = t->met_lsn};
    if (rec->header != t->met_header) {
        UndoReader second; /* rec itself may stand in the first one's buffer */
        TRY(read_end(cx, t->ts, &second, rec->header, &end));
        if (end.ts != 0) { /* an end is final */
            t->met_header = rec->header;
            t->met_ts = end.ts;
            t->met_shared_ts = end.shared_ts;
            t->met_lsn = end.gate;
        }
    }
    uint64_t ts = end.ts;
    if (UNLIKELY(end.shared_ts != 0) && !reads_in_log_order(t)) {
        if (ts == 0 && end.shared_ts <= snapshot && !PLANTED("no_wait_at_marks")) {
            t->awaited = rec->header;
            return ST_RETRY;
        }
        ts = ts != 0 ? end.shared_ts : 0;
    }
    *out_seen = ts != 0 && (ts <= snapshot || is_for_all(rec, ts)) ? SEEN_VISIBLE : SEEN_INVISIBLE;
    if (*out_seen == SEEN_VISIBLE) {
        txn_raise_gate(t, end.gate);
        if (UNLIKELY(ts > t->first_snapshot) && !reads_in_log_order(t)) {
            note_commit_seen(t, ts);
        }
    }
    return ST_OK;
}

/* PostgreSQL's table of row lock conflicts (documentation 13.3.2). */
static bool conflicts(TxnRowLock a, TxnRowLock b)
{
    static const uint8_t against[4] = {
        [TXN_KEY_SHARE] = 1u << TXN_UPDATE,
        [TXN_SHARE] = 1u << TXN_UPDATE | 1u << TXN_NO_KEY_UPDATE,
        [TXN_NO_KEY_UPDATE] = 1u << TXN_UPDATE | 1u << TXN_NO_KEY_UPDATE | 1u << TXN_SHARE,
        [TXN_UPDATE] = 0xf,
    };
    return (against[a] >> b & 1) != 0;
}

static TxnRowLock strength_of(const UndoRec *r)
{
    switch (r->type) {
    case UNDO_LOCK: return (TxnRowLock)r->aux;
    case UNDO_DELETE: return undo_has(r, UNDO_KEEPS_KEY) ? TXN_NO_KEY_UPDATE : TXN_UPDATE;
    /* Also an insert: a KEY SHARE request that does not see it has come by way of a move, and has judged that. */
    default: return undo_has(r, UNDO_FOR_UPDATE) ? TXN_UPDATE : TXN_NO_KEY_UPDATE;
    }
}

/* Own records: locks say what is held, changes of this very command are not to be made twice. */
static void own_record(const Txn *t, const UndoRec *r, ChainCheck *out)
{
    out->held |= (uint8_t)(1u << strength_of(r));
    if (r->type != UNDO_LOCK && out->verdict == CHAIN_FREE) {
        if (r->command >= t->command) {
            out->verdict = CHAIN_SELF;
            out->by_later = r->command > t->command;
        } else if (r->type == UNDO_DELETE) {
            out->verdict = CHAIN_GONE;
            out->moved_to.v = r->moved_to == MOVED_TO_OTHER_TABLE ? 0 : r->moved_to;
        }
    }
}

/* A change that committed: does this statement know of it, and does it matter? */
static void committed_change(const UndoRec *r, uint64_t ts, TxnRowLock strength, uint64_t seen, ChainCheck *out)
{
    const bool matters = conflicts(strength_of(r), strength);
    if (r->type == UNDO_DELETE) {
        out->left_table = r->moved_to == MOVED_TO_OTHER_TABLE;
        out->moved_to.v = out->left_table ? 0 : r->moved_to;
        out->verdict = out->moved_to.v == 0 || ts <= seen ? CHAIN_GONE : matters ? CHAIN_MOVED : CHAIN_PASSED;
        out->deleted_after = ts > seen;
    } else if (ts > seen && matters && !is_for_all(r, ts)) {
        out->verdict = CHAIN_CHANGED;
    }
}

/* Of several that are in the way the oldest is waited for first. */
static void running_record(const UndoRec *r, UndoPtr ptr, TxnRowLock strength, ChainCheck *out)
{
    out->foreign_locks |= r->type == UNDO_LOCK;
    if (conflicts(strength_of(r), strength)) {
        out->wait_for.v = r->txn;
        out->wait_record = ptr;
    } else if (r->type == UNDO_DELETE) {
        out->leaving = true;
        out->moved_to.v = r->moved_to;
    }
}

/* Does nothing below this committed change matter? A request for KEY SHARE passes over the changes that keep the key. */
static bool ends_check(const UndoRec *r, uint64_t ts, uint64_t seen, const ChainCheck *c)
{
    return r->type == UNDO_DELETE || (!undo_has(r, UNDO_LOCKS_BELOW) && (ts <= seen || c->verdict != CHAIN_FREE));
}

static Status check_records(Ctx *cx, Txn *t, UndoPtr ptr, TxnRowLock strength, uint64_t seen, ChainCheck *out)
{
    UndoReader header;
    while (ptr != 0) {
        const UndoRec *r;
        WriterEnd end = {.ts = 0};
        TRY(undo_head(cx, &t->ts->undo, &t->reader, ptr, &r));
        if (r == NULL) {
            break;
        }
        TRY(r->txn == t->id.v ? ST_OK : chain_writer_end(cx, t->ts, &header, r->header, &end));
        const uint64_t ts = reads_in_log_order(t) ? end.ts : chain_seen_from(r, &end);
        /* Locks of ended transactions at the top need not be kept under a new entry. */
        if (out->keep == 0 && (r->type != UNDO_LOCK || ts == 0)) {
            out->keep = ptr;
        }
        if (r->txn == t->id.v) {
            own_record(t, r, out);
            /* An own update has judged all below it and has the strongest lock then held: n updates of a row do not cost n * n. */
            if (r->type == UNDO_UPDATE && !undo_has(r, UNDO_LOCKS_BELOW)) {
                break;
            }
        } else if (ts == 0) {
            running_record(r, ptr, strength, out);
        } else if (ts != COMMIT_ABORTED && r->type != UNDO_LOCK) {
            txn_raise_gate(t, end.gate);
            if (out->verdict == CHAIN_FREE) {
                committed_change(r, ts, strength, seen, out);
            }
            if (ends_check(r, ts, seen, out)) {
                break;
            }
        }
        ptr = atomic_load_explicit(&r->prev_row, memory_order_acquire);
    }
    return ST_OK;
}

static Status check_carried(Ctx *cx, Txn *t, const PageVersions *v, unsigned slot, TxnRowLock strength, ChainCheck *out)
{
    const CarriedLock *locks;
    for (size_t i = carried_at(v, slot, &locks); i-- > 0;) {
        const bool own = locks[i].header == t->header;
        TxnId holder = TXN_NONE;
        TRY(own || conflicts(TXN_KEY_SHARE, strength) ? chain_holder(cx, t->ts, locks[i].record, &holder) : ST_OK);
        if (holder.v != 0 && own) {
            out->held |= 1u << TXN_KEY_SHARE;
        } else if (holder.v != 0) {
            out->wait_for = holder;
            out->wait_record = locks[i].record;
        }
    }
    return ST_OK;
}

Status chain_check(Ctx *cx, Txn *t, const BufFrame *f, const HeapPage *p, unsigned slot, TxnRowLock strength,
                   uint64_t seen, ChainCheck *out)
{
    const PageVersions *v = page_versions(f);
    *out = (ChainCheck){.verdict = CHAIN_FREE};
    const UndoPtr head = versions_head(v, slot);
    if (snapshot_sees_kept(t->ts, seen, head) && !heap_row(p, slot).deleted) {
        out->keep = head;
    } else {
        TRY(check_records(cx, t, head, strength, seen, out));
    }
    TRY(check_carried(cx, t, v, slot, strength, out));
    /* Nobody waits for a row that it could not have afterwards. */
    bool wanted = out->verdict == CHAIN_FREE || (out->verdict == CHAIN_CHANGED && t->isolation == TXN_READ_COMMITTED);
    if (wanted && out->wait_record != 0) {
        out->verdict = CHAIN_WAIT;
    } else if (out->verdict == CHAIN_FREE && !out->leaving && heap_row(p, slot).deleted) {
        out->verdict = CHAIN_GONE; /* deleted before every snapshot, not purged yet */
    }
    return ST_OK;
}

Status chain_below(Ctx *cx, TxnSystem *ts, UndoPtr ptr, UndoPtr *out_prev)
{
    UndoReader reader;
    const UndoRec *r;
    TRY(undo_head(cx, &ts->undo, &reader, ptr, &r));
    ASSERT(r != NULL);
    *out_prev = atomic_load_explicit(&r->prev_row, memory_order_acquire);
    return ST_OK;
}

/*
 * What a chain goes on with below an entry that leaves it: purge does not look for what points to a record that it takes away
 * (the walk would be long for rows changed often), so a pointer may lead to what is gone.
 */
static Status skip_purged(Ctx *cx, TxnSystem *ts, UndoReader *rd, UndoPtr *io_ptr)
{
    while (*io_ptr != 0 && undo_is_purged(&ts->undo, *io_ptr)) {
        const UndoRec *r;
        Status st = undo_head(cx, &ts->undo, rd, *io_ptr, &r);
        if (st != ST_OK) {
            return st;
        }
        bool below = r != NULL && (atomic_load_explicit(&r->flags, memory_order_relaxed) & UNDO_LOCKS_BELOW) != 0;
        *io_ptr = below ? atomic_load_explicit(&r->prev_row, memory_order_acquire) : 0;
    }
    return ST_OK;
}

/*
 * Is anything from `ptr` on still wanted: a change that some snapshot does not see or that is not durable, or a lock of a running
 * transaction? Looks at as many records as transactions held locks on the row at a time, at most: chains do not keep ended ones on top.
 */
Status chain_needed(Ctx *cx, TxnSystem *ts, UndoReader *rd, UndoPtr ptr, uint64_t horizon, Lsn durable,
                    bool *out_needed)
{
    *out_needed = false;
    while (ptr != 0) {
        const UndoRec *r;
        UndoReader header;
        WriterEnd end = {.ts = 1};
        Status st = undo_head(cx, &ts->undo, rd, ptr, &r);
        if (st != ST_OK || r == NULL) {
            return st;
        }
        if (!undo_is_purged(&ts->undo, ptr)) {
            st = read_end(cx, ts, &header, r->header, &end);
        }
        if (st != ST_OK) {
            return st;
        }
        bool aborted = end.ts == COMMIT_ABORTED;
        if (end.ts == 0 || (!aborted && (end.ts > horizon || end.lsn.v > durable.v))) {
            *out_needed = true;
            return ST_OK;
        }
        bool below = (atomic_load_explicit(&r->flags, memory_order_relaxed) & UNDO_LOCKS_BELOW) != 0;
        if (r->type != UNDO_LOCK && !aborted && !below) {
            return ST_OK;
        }
        ptr = atomic_load_explicit(&r->prev_row, memory_order_acquire);
    }
    return ST_OK;
}

/*
 * Makes whatever points to `ptr` in the row's chain point to `prev` instead. Not there: nothing to do (it was dropped
 * from under a newer entry).
 */
Status chain_unlink(Ctx *cx, TxnSystem *ts, UndoReader *rd, BufFrame *f, unsigned slot, UndoPtr ptr, UndoPtr prev)
{
    PageVersions *v = page_versions(f);
    UndoPtr at = versions_head(v, slot);
    if (at == ptr && at != 0) {
        Status st = skip_purged(cx, ts, rd, &prev);
        if (st != ST_OK) {
            return st;
        }
        if (prev != 0) {
            versions_set(v, slot, prev);
        } else {
            versions_remove(v, slot);
        }
        return ST_OK;
    }
    while (at != 0) {
        const UndoRec *r;
        Status st = undo_head(cx, &ts->undo, rd, at, &r);
        if (st != ST_OK || r == NULL) {
            return st;
        }
        UndoPtr next = atomic_load_explicit(&r->prev_row, memory_order_acquire);
        if (next == ptr) {
            return undo_set_prev(cx, &ts->undo, at, prev);
        }
        at = next;
    }
    return ST_OK;
}

/* ---- waiting for a writer's end ---- */

Status chain_holder(Ctx *cx, TxnSystem *ts, UndoPtr record, TxnId *out_holder)
{
    UndoReader reader, header;
    const UndoRec *r;
    uint64_t commit_ts = COMMIT_ABORTED;
    Lsn lsn;
    TRY(undo_head(cx, &ts->undo, &reader, record, &r));
    /* seq_cst: for the waiter's protocol of lock_wait_txn, as the commit timestamp. */
    if (r != NULL && (atomic_load_explicit(&r->flags, memory_order_seq_cst) & UNDO_DEAD) == 0) {
        TRY(chain_commit_ts(cx, ts, &header, r->header, &commit_ts, &lsn));
    }
    *out_holder = commit_ts == 0 ? (TxnId){r->txn} : TXN_NONE;
    return ST_OK;
}

static Status add_holder(Ctx *cx, TxnSystem *ts, UndoPtr record, RowHolder holder, RowHolders *io_holders)
{
    TRY(chain_holder(cx, ts, record, &holder.txn));
    return holder.txn.v == 0 || VEC_PUSH(io_holders, holder) ? ST_OK : ctx_nomem(cx, sizeof holder);
}

Status chain_holders(Ctx *cx, Txn *t, const BufFrame *f, Tid tid, RowHolders *io_holders)
{
    const PageVersions *v = page_versions(f);
    const CarriedLock *locks = NULL;
    UndoReader reader;
    for (size_t i = carried_at(v, tid_slot(tid), &locks); i-- > 0;) {
        TRY(add_holder(cx, t->ts, locks[i].record, (RowHolder){.tid = tid, .strength = TXN_KEY_SHARE}, io_holders));
    }
    for (UndoPtr ptr = versions_head(v, tid_slot(tid)); ptr != 0;) {
        const UndoRec *r = NULL;
        const size_t before = io_holders->n;
        TRY(undo_head(cx, &t->ts->undo, &reader, ptr, &r));
        if (r == NULL || r->type == UNDO_INSERT) {
            break;
        }
        const RowHolder holder = {.tid = tid, .strength = strength_of(r), .has_changed = r->type != UNDO_LOCK};
        TRY(add_holder(cx, t->ts, ptr, holder, io_holders));
        const bool has_ended = io_holders->n == before && !undo_has(r, UNDO_DEAD);
        if (holder.has_changed && has_ended && !undo_has(r, UNDO_LOCKS_BELOW)) { /* nothing below it is in force */
            break;
        }
        ptr = atomic_load_explicit(&r->prev_row, memory_order_acquire); /* acquire: as in check_records */
    }
    return ST_OK;
}

typedef struct Running {
    Txn *t;
    UndoPtr record;
} Running;

static bool still_running(void *arg)
{
    Running *r = arg;
    Error err;
    Ctx cx;
    err_clear(&err);
    ctx_init(&cx, &err, r->t->ts->budget, NULL);
    TxnId holder;
    epoch_enter(r->t->ts->epoch);
    Status st = chain_holder(&cx, r->t->ts, r->record, &holder);
    epoch_leave(r->t->ts->epoch);
    return st == ST_OK && holder.v != 0 && store_state(r->t->ts->store, NULL) == ST_OK;
}

Status wait_for_writer(Ctx *cx, Txn *t, TxnId id, UndoPtr record)
{
    Running r = {t, record};
    TRY(lock_wait_txn(cx, &t->locks, id, still_running, &r, -1));
    return store_state(t->ts->store, cx->err); /* a writer whose rollback has failed never ends */
}
