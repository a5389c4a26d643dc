/*
 * txn/recover.c: rebuilding transactions from the log, and from what checkpoint.c has written into it.
 *
 * A first pass finds the losers: transactions that the log does not end (Mohan et al., ARIES, 1992). Of the others only delete marks and frees matter.
 * Replay pushes the undo of every record of a loser into a lane, as the first execution did, and pops it at each
 * compensation; so when the log ends the unfinished transactions stand there as if they were running, and are rolled back by
 * the code that ROLLBACK uses.
 * Prepared transactions are replayed in the same way, with their row locks, but are not rolled back (prepared_recover.c).
 *
 * Y1  After the pieces of a transaction were replayed its list equals what it was when they were written.
 * Y2  Every delete mark in a page is known to somebody: a running transaction, an unpurged one in a lane, or the sweep list.
 */
#include "base/try.h"
#include "storage/wal/kept_log.h"
#include "txn/repair/damaged.h"
#include "txn/ctid/watch_int.h"
#include "txn/prepared/prepared_int.h"
#include "txn/replay/replay_int.h"

static Status replay_purge(Ctx *cx, TxnSystem *ts, const WalRecord *rec);
static Status pieces_end(Ctx *cx, Txn *t, bool whole);

/* ---- analysis ---- */

/* StoreHooks.analyse. The set never has more members than transactions ran at a time. */
static Status analyse(void *arg, Ctx *cx, TxnId txn, uint8_t type)
{
    TxnSystem *ts = arg;
    if (type == WAL_TXN_COMMIT || type == WAL_TXN_ABORT) {
        (void)u64map_remove(&ts->unfinished, txn.v, NULL);
        (void)u64map_remove(&ts->losers.late, txn.v, NULL);
        return ST_OK;
    }
    const bool is_late = type == WAL_TXN_TABLES && store_has_skipped_log(ts->store);
    const bool noted = u64map_put(&ts->unfinished, txn.v, 0) && (!is_late || u64map_put(&ts->losers.late, txn.v, 0));
    return noted ? ST_OK : ctx_nomem(cx, sizeof(struct U64Slot));
}

bool recover_may_lose(const TxnSystem *ts, TxnId id)
{
    uint64_t unused;
    return replay_is_live(ts) ? id.v != 0 : u64map_get(&ts->unfinished, id.v, &unused);
}

/* Is the record's undo left to the pass for late losers? */
static bool is_put_off(const TxnSystem *ts, const WalRecord *rec)
{
    uint64_t unused;
    return !ts->losers.is_rebuilding && u64map_get(&ts->losers.late, rec->txn.v, &unused);
}

/* Will the record have to be undone, or does it undo one that would? */
static bool of_loser(const TxnSystem *ts, const WalRecord *rec)
{
    return ts->losers.is_rebuilding || (recover_may_lose(ts, rec->txn) && !is_put_off(ts, rec));
}

/* ---- transactions during replay ---- */

void recover_note_id(TxnSystem *ts, TxnId id)
{
    if (id.v >= atomic_load_explicit(&ts->next_txn, memory_order_relaxed)) { /* relaxed: only replay changes it */
        atomic_store_explicit(&ts->next_txn, id.v + 1, memory_order_release); /* release: as in txn_start_writing */
    }
}

static Status find_txn(Ctx *cx, TxnSystem *ts, TxnId id, Txn **out_txn)
{
    uint64_t p;
    if (u64map_get(ts->losers.is_rebuilding ? &ts->losers.late : &ts->replay, id.v, &p)) {
        *out_txn = (Txn *)(uintptr_t)p;
        return ST_OK;
    }
    Txn *t;
    Status st = txn_new_replayed(cx, ts, &t);
    if (st != ST_OK) {
        return st;
    }
    st = txn_start_writing(cx, t, id);
    if (st == ST_OK && !u64map_put(&ts->replay, id.v, (uintptr_t)t)) {
        st = ctx_nomem(cx, sizeof(uint64_t));
        txn_end_writing(t, COMMIT_ABORTED, LSN_NONE);
    }
    if (st != ST_OK) {
        txn_free(t);
        return st;
    }
    t->replay_whole = replay_is_live(ts);
    recover_note_id(ts, id);
    *out_txn = t;
    return ST_OK;
}

/* For all records but the pieces of a checkpoint. */
Status recover_txn(Ctx *cx, TxnSystem *ts, TxnId id, Txn **out_txn)
{
    Status st = find_txn(cx, ts, id, out_txn);
    return st == ST_OK ? pieces_end(cx, *out_txn, false) : st;
}

static Status push(Ctx *cx, Txn *t, UndoNew *n)
{
    Status st = undo_reserve(cx, &t->ts->undo, t->lane, n->payload_len);
    if (st == ST_OK) {
        t->replay_touched = undo_push(t, n);
    }
    return st;
}

Status recover_bad_record(Ctx *cx, const WalRecord *rec)
{
    return err_set(cx->err, ST_CORRUPTED, "the log record at %llu (type %u) is corrupted",
                   (unsigned long long)rec->lsn.v, rec->type);
}

static Status bad(Ctx *cx, const WalRecord *rec)
{
    return recover_bad_record(cx, rec);
}

/* The newest record of the list, copied into the transaction's buffer. */
static Status top(Ctx *cx, Txn *t, UndoRec *out)
{
    const UndoRec *r;
    undo_load(cx, &t->ts->undo, t->last);
    epoch_enter(t->ts->epoch);
    Status st = undo_get(cx, &t->ts->undo, &t->reader, t->last, &r);
    ASSERT(st != ST_OK || r != NULL);
    if (st == ST_OK) {
        memcpy((void *)out, (const void *)r, sizeof *out);
    }
    epoch_leave(t->ts->epoch);
    return st;
}

static Status pop_top(Ctx *cx, Txn *t, const UndoRec *rec)
{
    Status st = undo_mark_dead(cx, &t->ts->undo, t->last);
    if (st == ST_OK) {
        t->replay_touched = t->last;
        t->last = rec->prev_txn;
        t->undo_bytes -= rec->len;
    }
    return st;
}

/*
 * Pops down to and including the record that the compensation undoes; those above it had nothing to undo. Between a
 * checkpoint's begin and its pieces of this transaction, what is undone may be from before the begin: replay has not met it.
 */
static Status pop_lsn(Ctx *cx, Txn *t, uint64_t lsn, const WalRecord *rec)
{
    bool found = false;
    while (!found) {
        UndoRec r;
        if (t->last == t->header) {
            return t->replay_whole ? bad(cx, rec) : ST_OK;
        }
        Status st = top(cx, t, &r);
        if (st == ST_OK) {
            found = r.lsn == lsn;
            st = pop_top(cx, t, &r);
        }
        if (st != ST_OK) {
            return st;
        }
    }
    return ST_OK;
}

static Status compensation(Ctx *cx, Txn *t, const WalRecord *rec)
{
    return rec->body_len == 8 ? pop_lsn(cx, t, load_u64(rec->body), rec) : bad(cx, rec);
}

static Status sweep_note(Ctx *cx, TxnSystem *ts, ObjectRef object, PageId page)
{
    bool failed = false;
    if (!ts->losers.is_rebuilding) { /* The checkpoint and the first replay have listed these pages. */
        sweep_add(ts, object, page, &failed);
    }
    return failed ? ctx_nomem(cx, sizeof(SweepPage)) : ST_OK;
}

/* ---- table rows ---- */

static Status replay_insert(Ctx *cx, Txn *t, const WalRecord *rec)
{
    uint16_t slots[HEAP_SLOTS_MAX];
    HeapChange c;
    HeapChangeRow row;
    unsigned n = 0;
    if (rec->n_pages == 0 || rec->body_len != OBJECT_BODY_BYTES) {
        return bad(cx, rec);
    }
    Status st = heap_change_begin(&c, &rec->pages[0], cx->err);
    while (st == ST_OK && (st = heap_change_row(&c, cx->err, &row)) == ST_OK) {
        if (n == HEAP_SLOTS_MAX) {
            return bad(cx, rec);
        }
        slots[n++] = row.slot;
    }
    if (st != ST_END) {
        return st;
    }
    UndoNew u = {.type = UNDO_INSERT,
                 .n = (uint16_t)n,
                 .flags = rec->flags & UNDO_LOGGED_FLAGS,
                 .payload = slots,
                 .payload_len = n * 2,
                 .lsn = rec->end,
                 .tid = rec->pages[0].id.v,
                 .object = get_object(rec->body)};
    return n > 0 ? push(cx, t, &u) : ST_OK;
}

static Status one_slot(Ctx *cx, const WalRecord *rec, Tid *out_tid)
{
    HeapChange c;
    HeapChangeRow row;
    if (rec->n_pages == 0) {
        return bad(cx, rec);
    }
    Status st = heap_change_begin(&c, &rec->pages[0], cx->err);
    if (st == ST_OK) {
        st = heap_change_row(&c, cx->err, &row);
    }
    if (st == ST_OK) {
        /* Undo and purge go by page and slot; the generation is the page's business. */
        *out_tid = tid_make(rec->pages[0].id, row.slot, 0);
    }
    return st == ST_END ? bad(cx, rec) : st;
}

static Status replay_update(Ctx *cx, Txn *t, const WalRecord *rec)
{
    Tid tid;
    if (rec->body_len < OBJECT_BODY_BYTES + 8) {
        return bad(cx, rec);
    }
    Status st = one_slot(cx, rec, &tid);
    if (st != ST_OK) {
        return st;
    }
    UndoNew u = {.type = UNDO_UPDATE,
                 .flags = rec->flags & UNDO_LOGGED_FLAGS,
                 .aux = load_u32(rec->body + 20),
                 .tid = tid.v,
                 .object = get_object(rec->body),
                 .old_stamp = load_u32(rec->body + 16),
                 .payload = rec->body + OBJECT_BODY_BYTES + 8,
                 .payload_len = rec->body_len - OBJECT_BODY_BYTES - 8,
                 .lsn = rec->end};
    return push(cx, t, &u);
}

/* Y2 */
static Status note_delete_mark(Ctx *cx, TxnSystem *ts, const WalRecord *rec)
{
    if (rec->n_pages == 0 || rec->body_len != OBJECT_BODY_BYTES + 12) {
        return bad(cx, rec);
    }
    return sweep_note(cx, ts, get_object(rec->body), rec->pages[0].id);
}

static Status replay_delete(Ctx *cx, Txn *t, const WalRecord *rec)
{
    Tid tid;
    Status st = note_delete_mark(cx, t->ts, rec);
    if (st == ST_OK) {
        st = one_slot(cx, rec, &tid);
    }
    if (st != ST_OK) {
        return st;
    }
    UndoNew u = {.type = UNDO_DELETE,
                 .flags = rec->flags & UNDO_LOGGED_FLAGS,
                 .tid = tid.v,
                 .object = get_object(rec->body),
                 .old_stamp = load_u32(rec->body + 16),
                 .moved_to = load_u64(rec->body + 20),
                 .lsn = rec->end};
    return push(cx, t, &u);
}

static Status note_table(Ctx *cx, TxnSystem *ts, const WalRecord *rec)
{
    Txn *t = NULL;
    TRY(rec->body_len >= OBJECT_BODY_BYTES ? find_txn(cx, ts, rec->txn, &t) : bad(cx, rec));
    changed_tables_add(&t->tables, ts->budget, get_object(rec->body).id);
    return ST_OK;
}

static Status replay_heap(void *arg, Ctx *cx, const WalRecord *rec)
{
    TxnSystem *ts = arg;
    Txn *t;
    if (rec->txn.v == 0) {
        return rec->type == HEAP_WAL_FREE && (rec->flags & REC_PURGE) != 0 ? replay_purge(cx, ts, rec) : ST_OK;
    }
    if (!of_loser(ts, rec)) {
        TRY(is_put_off(ts, rec) && (rec->flags & REC_CLR) == 0 ? note_table(cx, ts, rec) : ST_OK);
        return rec->type == HEAP_WAL_DELETE && (rec->flags & REC_CLR) == 0 ? note_delete_mark(cx, ts, rec) : ST_OK;
    }
    Status st = recover_txn(cx, ts, rec->txn, &t);
    if (st != ST_OK) {
        return st;
    }
    if ((rec->flags & REC_CLR) != 0) {
        return compensation(cx, t, rec);
    }
    switch (rec->type) {
    case HEAP_WAL_INSERT: return replay_insert(cx, t, rec);
    case HEAP_WAL_UPDATE: return replay_update(cx, t, rec);
    case HEAP_WAL_DELETE: return replay_delete(cx, t, rec);
    default: return bad(cx, rec);
    }
}

static Status replay_free(void *arg, Ctx *cx, const WalRecord *rec)
{
    Status st = places_replay_free(cx, arg, rec);
    return st == ST_OK ? replay_heap(arg, cx, rec) : st;
}

static Status replay_carried(void *arg, Ctx *cx, const WalRecord *rec)
{
    return rec->body_len % sizeof(LockPlace) == 0 ? places_replay(cx, arg, rec) : bad(cx, rec);
}

/* ---- frees ---- */

/* A purged row's chains become due with the record that frees its slot. */
static Status replay_purge(Ctx *cx, TxnSystem *ts, const WalRecord *rec)
{
    if (rec->body_len < 8 + OBJECT_BODY_BYTES || rec->body_len % 8 != 0) {
        return bad(cx, rec);
    }
    Status st = pending_replay_reserve(cx, ts, (rec->body_len - 8 - OBJECT_BODY_BYTES) / 8);
    for (uint32_t at = 8 + OBJECT_BODY_BYTES; at < rec->body_len && st == ST_OK; at += 8) {
        PendingFree f = {get_object(rec->body + 8), {load_u64(rec->body + at)}, 0, 0};
        st = pending_replay(cx, ts, f);
    }
    return st;
}

static Status pop_chain(Ctx *cx, Txn *t, uint64_t number)
{
    while (t->last != t->header) {
        UndoRec r;
        Status st = top(cx, t, &r);
        if (st != ST_OK) {
            return st;
        }
        /* Row locks, which a prepared transaction has in its list, are undone without a compensation. */
        if (r.type != UNDO_LOCK && (r.type != UNDO_OVERFLOW || r.moved_to != number)) {
            break;
        }
        st = pop_top(cx, t, &r);
        if (st != ST_OK) {
            return st;
        }
    }
    return ST_OK;
}

static Status replay_overflow(void *arg, Ctx *cx, const WalRecord *rec)
{
    TxnSystem *ts = arg;
    OverflowRecord o;
    Txn *t;
    Status st = overflow_record(rec, cx->err, &o);
    if (st != ST_OK) {
        return st;
    }
    if (rec->txn.v == 0) {
        if (rec->type == HEAP_WAL_OVERFLOW_FREE && o.gone) {
            pending_chain_gone(ts, o.page);
        }
        return ST_OK;
    }
    if (!of_loser(ts, rec)) {
        return ST_OK;
    }
    if (o.body_len != 8) {
        return bad(cx, rec);
    }
    st = recover_txn(cx, ts, rec->txn, &t);
    if (st != ST_OK) {
        return st;
    }
    if (rec->type == HEAP_WAL_OVERFLOW_FREE) {
        return o.gone ? pop_chain(cx, t, load_u64(o.body)) : ST_OK;
    }
    UndoNew u = {
        .type = UNDO_OVERFLOW, .tid = o.page.v, .moved_to = load_u64(o.body), .object = o.object, .lsn = rec->end};
    return push(cx, t, &u);
}

/* ---- indexes and objects ---- */

static Status replay_index(void *arg, Ctx *cx, const WalRecord *rec)
{
    TxnSystem *ts = arg;
    BTreeRecord b;
    Txn *t;
    if (!of_loser(ts, rec)) {
        return ST_OK;
    }
    Status st = btree_record_read(rec, &b, cx->err);
    if (st == ST_OK) {
        st = recover_txn(cx, ts, rec->txn, &t);
    }
    if (st != ST_OK) {
        return st;
    }
    if (!b.is_insert) {
        return b.how.kind == BTREE_UNDO && !b.how.more ? pop_lsn(cx, t, b.how.undoes.v, rec) : ST_OK;
    }
    UndoNew u = {.type = UNDO_INDEX_INSERT,
                 .payload = b.entries.p,
                 .payload_len = b.entries.len,
                 .moved_to = b.root.v,
                 .lsn = rec->end};
    return push(cx, t, &u);
}

static Status replay_create(void *arg, Ctx *cx, const WalRecord *rec)
{
    TxnSystem *ts = arg;
    Txn *t;
    if (!of_loser(ts, rec)) {
        return ST_OK;
    }
    Status st = recover_txn(cx, ts, rec->txn, &t);
    if (st != ST_OK) {
        return st;
    }
    if ((rec->flags & REC_CLR) != 0) {
        return compensation(cx, t, rec);
    }
    if (rec->body_len < OBJECT_BODY_BYTES) {
        return bad(cx, rec);
    }
    UndoNew u = {.type = UNDO_CREATE, .object = get_object(rec->body), .lsn = rec->end};
    return push(cx, t, &u);
}

static Status replay_skipped(void *arg, Ctx *cx, const WalRecord *rec)
{
    Txn *t;
    if (!of_loser(arg, rec)) {
        return ST_OK;
    }
    if (rec->body_len != 8) {
        return bad(cx, rec);
    }
    Status st = recover_txn(cx, arg, rec->txn, &t);
    if (st != ST_OK) {
        return st;
    }
    return (rec->flags & SKIPPED_CHAIN) != 0 ? pop_chain(cx, t, load_u64(rec->body)) : compensation(cx, t, rec);
}

/* ---- commit, abort ---- */

static void published_at_least(TxnSystem *ts, uint64_t v)
{
    if (v != COMMIT_ABORTED && v > atomic_load_explicit(&ts->published, memory_order_relaxed)) {
        /* Release: a follower's snapshot at this timestamp finds all that was replayed before. */
        atomic_store_explicit(&ts->published, v, memory_order_release);
    }
}

static Status replay_end(void *arg, Ctx *cx, const WalRecord *rec)
{
    TxnSystem *ts = arg;
    uint64_t p;
    bool commit = rec->type == WAL_TXN_COMMIT;
    if (commit && rec->body_len != 8) {
        return bad(cx, rec);
    }
    uint64_t commit_ts = commit ? load_u64(rec->body) : COMMIT_ABORTED;
    published_at_least(ts, commit_ts);
    recover_note_id(ts, rec->txn);
    const QueuedCommit queued = {.at = {rec->end, {commit_ts}}, .xid = rec->txn};
    Status st = commit && (rec->flags & COMMIT_HAS_EVENTS) != 0 ? commit_queue_replay(cx, ts, &queued) : ST_OK;
    if (st != ST_OK || !u64map_remove(&ts->replay, rec->txn.v, &p)) {
        return st;
    }
    Txn *t = (Txn *)(uintptr_t)p;
    for (size_t i = 0; commit && st == ST_OK && i < t->pending.n; i++) {
        PendingFree f = t->pending.v[i];
        f.ts = commit_ts;
        st = pending_replay(cx, ts, f);
    }
    txn_end_replayed(t); /* what its deletes have left to purge is swept with all other delete marks (Y2) */
    txn_free(t);
    return st;
}

static Status replay_pending(void *arg, Ctx *cx, const WalRecord *rec)
{
    TxnSystem *ts = arg;
    Txn *t;
    Status st = recover_txn(cx, ts, rec->txn, &t);
    if (st == ST_OK && rec->body_len % 24 != 0) {
        st = bad(cx, rec);
    }
    if (st == ST_OK && (rec->flags & UNDO_PIECE_FIRST) != 0) {
        t->pending.n = 0;
    }
    if (st == ST_OK && !VEC_RESERVE(&t->pending, rec->body_len / 24)) { /* all or nothing: a follower tries again */
        st = ctx_nomem(cx, rec->body_len);
    }
    for (uint32_t at = 0; st == ST_OK && at < rec->body_len; at += 24) {
        PendingFree f = {get_object(rec->body + at), {load_u64(rec->body + at + 16)}, 0, 0};
        st = VEC_PUSH(&t->pending, f) ? ST_OK : ctx_nomem(cx, sizeof f);
    }
    return st;
}

/* ---- checkpoint pieces ---- */

/*
 * The pieces take the place of the transaction's list when the last of them is there, not before: a checkpoint may be cut off, or fail, between
 * two. Then what they brought goes, and the list is what it was.
 */
static Status pieces_end(Ctx *cx, Txn *t, bool whole)
{
    Status st = ST_OK;
    if (t->replaced == 0) {
        return ST_OK;
    }
    const UndoPtr keep = whole ? t->last : t->replaced;
    t->last = whole ? t->replaced : t->last;
    while (st == ST_OK && t->last != t->header) {
        UndoRec r;
        st = top(cx, t, &r);
        if (st == ST_OK) {
            st = pop_top(cx, t, &r);
        }
    }
    if (st == ST_OK) {
        t->last = keep;
        t->replaced = 0;
        t->replay_whole |= whole;
    }
    return st;
}

static Status pieces_begin(Ctx *cx, Txn *t)
{
    Status st = pieces_end(cx, t, false);
    if (st == ST_OK) {
        t->replaced = t->last;
        t->last = t->header;
    }
    return st;
}

/* Appends the undo records in the body to the transaction's list. */
static Status push_records(Ctx *cx, Txn *t, const WalRecord *rec)
{
    TxnSystem *ts = t->ts;
    Status st = ST_OK;
    for (uint32_t at = 0; st == ST_OK && at < rec->body_len;) {
        UndoRec r;
        if (rec->body_len - at < sizeof r) {
            return bad(cx, rec);
        }
        memcpy((void *)&r, rec->body + at, sizeof r);
        if (r.len < sizeof r || r.len > rec->body_len - at || r.payload_len > r.len - sizeof r ||
            r.len > UNDO_CHUNK_BYTES - 16) {
            return bad(cx, rec);
        }
        UndoNew u = {.type = r.type,
                     .payload = rec->body + at + sizeof r,
                     .payload_len = r.payload_len,
                     .old_stamp = r.old_stamp,
                     .n = r.n,
                     .aux = r.aux,
                     .flags = atomic_load(&r.flags) & UNDO_LOGGED_FLAGS,
                     .tid = r.tid,
                     .moved_to = r.moved_to,
                     .object = {{r.object}, {r.object_header}},
                     .lsn = {r.lsn}};
        if (r.type == UNDO_DELETE) {
            st = sweep_note(cx, ts, u.object, tid_page((Tid){r.tid}));
        }
        if (st == ST_OK) {
            st = push(cx, t, &u);
        }
        at += r.len;
    }
    return st;
}

static Status replay_piece(void *arg, Ctx *cx, const WalRecord *rec)
{
    Txn *t;
    if (is_put_off(arg, rec)) {
        return ST_OK;
    }
    Status st = find_txn(cx, arg, rec->txn, &t);
    if (st == ST_OK && (rec->flags & UNDO_PIECE_FIRST) != 0) {
        st = pieces_begin(cx, t);
    }
    if (st == ST_OK) {
        st = push_records(cx, t, rec);
    }
    return st == ST_OK && (rec->flags & UNDO_PIECE_LAST) != 0 ? pieces_end(cx, t, true) : st;
}

static Status replay_tables(void *arg, Ctx *cx, const WalRecord *rec)
{
    TxnSystem *ts = arg;
    Txn *t;
    if (!is_put_off(ts, rec)) {
        return ST_OK;
    }
    TRY(find_txn(cx, ts, rec->txn, &t));
    t->is_late = true;
    TRY(u64map_put(&ts->losers.late, t->id.v, (uintptr_t)t) ? ST_OK : ctx_nomem(cx, sizeof(struct U64Slot)));
    return changed_tables_replay(cx, t, rec);
}

/* The records of two-phase commit. That a transaction was prepared is of no interest once it has ended. */
static Status replay_prepared(void *arg, Ctx *cx, const WalRecord *rec)
{
    TxnSystem *ts = arg;
    Txn *t;
    if (rec->type == WAL_TXN_LOCKS ? !of_loser(ts, rec) : !recover_may_lose(ts, rec->txn)) {
        return ST_OK;
    }
    Status st = recover_txn(cx, ts, rec->txn, &t);
    if (st != ST_OK) {
        return st;
    }
    return rec->type == WAL_TXN_LOCKS ? push_records(cx, t, rec) : prepared_replay(cx, ts, rec);
}

/* The list of frees as a whole; what was replayed before is part of it or gone. */
static Status take_stated(Ctx *cx, TxnSystem *ts)
{
    Status st = ST_OK;
    pending_clear(ts);
    for (size_t i = 0; i < ts->stated.n && st == ST_OK; i++) {
        st = pending_replay(cx, ts, ts->stated.v[i]);
    }
    VEC_DONE(&ts->stated);
    return st;
}

static Status replay_state(void *arg, Ctx *cx, const WalRecord *rec)
{
    TxnSystem *ts = arg;
    if (rec->body_len < STATE_HEAD_BYTES) {
        return bad(cx, rec);
    }
    uint32_t n_pending = load_u32(rec->body + 16);
    uint32_t n_pages = load_u32(rec->body + 20);
    if (rec->body_len != STATE_HEAD_BYTES + (uint64_t)n_pending * 32 + (uint64_t)n_pages * 24) {
        return bad(cx, rec);
    }
    if ((rec->flags & UNDO_PIECE_FIRST) != 0) {
        ts->stated.n = 0; /* it counts when its last record is there */
    }
    if (load_u64(rec->body) > atomic_load_explicit(&ts->next_txn, memory_order_relaxed)) {
        atomic_store_explicit(&ts->next_txn, load_u64(rec->body), memory_order_relaxed);
    }
    published_at_least(ts, load_u64(rec->body + 8));
    const uint8_t *at = rec->body + STATE_HEAD_BYTES;
    Status st = ST_OK;
    for (uint32_t i = 0; i < n_pending && st == ST_OK; i++, at += 32) {
        PendingFree f = {get_object(at), {load_u64(at + 16)}, load_u64(at + 24), 0};
        st = VEC_PUSH(&ts->stated, f) ? ST_OK : ctx_nomem(cx, sizeof f);
    }
    for (uint32_t i = 0; i < n_pages && st == ST_OK; i++, at += 24) {
        st = sweep_note(cx, ts, get_object(at), (PageId){load_u64(at + 16)});
    }
    return st == ST_OK && (rec->flags & UNDO_PIECE_LAST) != 0 ? take_stated(cx, ts) : st;
}

/* ---- late losers ---- */

/* The records that push or pop undo. */
static const ReplayFn undo_replays[WAL_TYPES] = {
    [HEAP_WAL_INSERT] = replay_heap,
    [HEAP_WAL_UPDATE] = replay_heap,
    [HEAP_WAL_DELETE] = replay_heap,
    [HEAP_WAL_UNDELETE] = replay_heap,
    [HEAP_WAL_FREE] = replay_heap,
    [HEAP_WAL_OVERFLOW_WRITE] = replay_overflow,
    [HEAP_WAL_OVERFLOW_FREE] = replay_overflow,
    [WAL_BTREE_INSERT] = replay_index,
    [WAL_BTREE_DELETE] = replay_index,
    [WAL_TXN_UNDO] = replay_piece,
    [WAL_TXN_CREATE] = replay_create,
    [WAL_TXN_LOCKS] = replay_prepared,
    [WAL_TXN_SKIPPED] = replay_skipped,
};

static Status replay_late(void *arg, Ctx *cx, const WalRecord *rec)
{
    TxnSystem *ts = arg;
    uint64_t found;
    TRY(ctx_interrupted(cx));
    if (undo_replays[rec->type] == NULL || !u64map_get(&ts->losers.late, rec->txn.v, &found)) {
        return ST_OK;
    }
    Txn *t = (Txn *)(uintptr_t)found;
    mutex_lock(&t->undo_mutex);
    const Status st = undo_replays[rec->type](ts, cx, rec);
    mutex_unlock(&t->undo_mutex);
    return st;
}

/* Drops what an attempt that has failed has left. */
static Status begin_late(Ctx *cx, Txn *t)
{
    t->replay_whole = false;
    TRY(pieces_end(cx, t, false));
    return pop_lsn(cx, t, UINT64_MAX, NULL);
}

static Status drop_cut_pieces(Ctx *cx, Txn *t)
{
    return pieces_end(cx, t, false);
}

static Status end_late(Ctx *cx, Txn *t)
{
    (void)cx;
    t->is_late = false;
    return ST_OK;
}

static Status each_late(Ctx *cx, TxnSystem *ts, Status (*fn)(Ctx *cx, Txn *t))
{
    uint64_t id, found;
    for (size_t cursor = 0; u64map_next(&ts->losers.late, &cursor, &id, &found);) {
        Txn *t = (Txn *)(uintptr_t)found;
        mutex_lock(&t->undo_mutex);
        const Status st = fn(cx, t);
        mutex_unlock(&t->undo_mutex);
        TRY(st);
    }
    return ST_OK;
}

Status recover_rebuild_late(Ctx *cx, TxnSystem *ts)
{
    if (ts->losers.late.count == 0) {
        return ST_OK;
    }
    ts->losers.is_rebuilding = true;
    TRY(each_late(cx, ts, begin_late));
    TRY(store_scan_recovered(cx, ts->store, replay_late, ts));
    TRY(each_late(cx, ts, drop_cut_pieces));
    TRY(each_late(cx, ts, end_late));
    u64map_clear(&ts->losers.late);
    return ST_OK;
}

/* ---- the end of redo ---- */

void recover_drop_lists(TxnSystem *ts)
{
    u64map_done(&ts->unfinished);
    VEC_DONE(&ts->stated);
    u64map_done(&ts->pending_chains);
    u64map_init(&ts->pending_chains, ts->budget);
}

/* Until the losers are linked, sessions can take the disk space that their undo files and their rollback need. */
static bool has_disk_to_share(const TxnSystem *ts)
{
    enum { FREE_PER_LOG_BYTE = 4 };
    uint64_t free_bytes = 0;
    return vfs_free_bytes(ts->vfs, NULL, &free_bytes) == ST_OK &&
           free_bytes / FREE_PER_LOG_BYTE >= wal_end(ts->store).v - store_redo_at_open(ts->store).v;
}

/* A prepared transaction needs its undo now, and its carried locks need to know which rows are committed. */
static bool may_defer(const TxnSystem *ts)
{
    uint64_t id, unused;
    bool may =
        ts->config.defers_losers && has_disk_to_share(ts) && (ts->prepared.by_id.count == 0 || ts->places.n == 0);
    for (size_t cursor = 0; may && u64map_next(&ts->losers.late, &cursor, &id, &unused);) {
        may = !u64map_get(&ts->prepared.by_id, id, &unused);
    }
    return may;
}

static Status defer(Ctx *cx, Txn *t)
{
    const Status st = changed_tables_complete(cx, t, t->buf);
    t->undo_from = store_redo_at_open(t->ts->store);
    t->log_kept = wal_end(t->ts->store).v - t->undo_from.v;
    t->unlinked_from = t->header;
    losers_add(t->ts, t, &t->tables);
    return st;
}

/* Rolls back what was unfinished and not prepared, in any order (they never touch the same row). No page has a version table yet. */
Status recover_redo_done(void *arg, Ctx *cx)
{
    TxnSystem *ts = arg;
    size_t cursor = 0;
    uint64_t id;
    uint64_t p;
    Status st = places_replay_done(cx, ts);
    const bool defers = may_defer(ts);
    if (st == ST_OK && !defers) {
        st = recover_rebuild_late(cx, ts);
    } else if (st == ST_OK && !VEC_RESERVE(&ts->losers.all, ts->replay.count)) {
        st = ctx_nomem(cx, ts->replay.count * sizeof(Loser));
    }
    size_t n = ts->replay.count - ts->prepared.by_id.count;
    if (n > 0) {
        log_line(ts->log, LOG_INFO, "recovery: rolling back %zu unfinished transactions", n);
    }
    while (st == ST_OK && u64map_next(&ts->replay, &cursor, &id, &p)) {
        Txn *t = (Txn *)(uintptr_t)p;
        st = pieces_end(cx, t, false);
        if (st == ST_OK) {
            const bool is_large = t->is_late || t->undo_bytes >= ts->config.large_undo_bytes;
            st = prepared_adopt(t) ? ST_OK : defers && is_large ? defer(cx, t) : txn_abort(cx, t);
        } else {
            txn_abandon(t);
            txn_free(t);
        }
    }
    if (st != ST_OK) {
        /* The rest of the transactions is freed by txn_close. */
        while (u64map_next(&ts->replay, &cursor, &id, &p)) {
            txn_abandon((Txn *)(uintptr_t)p);
            txn_free((Txn *)(uintptr_t)p);
        }
    }
    u64map_clear(&ts->replay);
    recover_drop_lists(ts);
    ts->recovering = false;
    return st;
}

void recover_register(TxnSystem *ts, StoreRegistry *r)
{
    static const struct {
        uint8_t type;
        ReplayFn fn;
        const char *name;
    } replays[] = {
        {HEAP_WAL_INSERT, replay_heap, NULL},
        {HEAP_WAL_UPDATE, replay_heap, NULL},
        {HEAP_WAL_DELETE, replay_heap, NULL},
        {HEAP_WAL_UNDELETE, replay_heap, NULL},
        {HEAP_WAL_FREE, replay_free, NULL},
        {HEAP_WAL_OVERFLOW_WRITE, replay_overflow, NULL},
        {HEAP_WAL_OVERFLOW_FREE, replay_overflow, NULL},
        {WAL_BTREE_INSERT, replay_index, NULL},
        {WAL_BTREE_DELETE, replay_index, NULL},
        {WAL_TXN_COMMIT, replay_end, "TXN_COMMIT"},
        {WAL_TXN_ABORT, replay_end, "TXN_ABORT"},
        {WAL_TXN_UNDO, replay_piece, "TXN_UNDO"},
        {WAL_TXN_STATE, replay_state, "TXN_STATE"},
        {WAL_TXN_PENDING, replay_pending, "TXN_PENDING"},
        {WAL_TXN_CREATE, replay_create, "TXN_CREATE"},
        {WAL_TXN_LOCKS, replay_prepared, "TXN_LOCKS"},
        {WAL_TXN_PREPARE, replay_prepared, "TXN_PREPARE"},
        {WAL_TXN_REVOKE, replay_prepared, "TXN_REVOKE"},
        {WAL_TXN_CARRIED, replay_carried, "TXN_CARRIED"},
        {WAL_TXN_HORIZON, NULL, "TXN_HORIZON"},
        {WAL_TXN_NOTE, NULL, "TXN_NOTE"},
        {WAL_TXN_CEILING, ceiling_replay, "TXN_CEILING"},
        {WAL_TXN_TABLES, replay_tables, "TXN_TABLES"},
        {WAL_TXN_WATCH, watch_replay, "TXN_WATCH"},
        {WAL_TXN_SKIPPED, replay_skipped, "TXN_SKIPPED"},
    };
    for (size_t i = 0; i < ARRAY_LEN(replays); i++) {
        r->replay[replays[i].type] = replays[i].fn;
        r->replay_arg[replays[i].type] = ts;
        if (replays[i].name != NULL) {
            r->type_name[replays[i].type] = replays[i].name;
        }
    }
    r->hooks.arg = ts;
    r->hooks.checkpoint = recover_checkpoint;
    r->hooks.analyse = analyse;
    r->hooks.redo_done = recover_redo_done;
}
