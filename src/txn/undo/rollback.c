/*
 * txn/undo/rollback.c: undoing a transaction's records, newest first, each with a compensation record in the log.
 *
 * Needs no catalog: undo records name object, page, root and key. Needs no space: the log for it was reserved when the change was
 * made, string bytes too. The same code runs for ROLLBACK, ROLLBACK TO and after a crash.
 *
 * B1  Compensations are logged in the exact reverse order of the records they undo, each naming it (body: its LSN): replay pops
 *     them off in the same order. A record whose index entries were removed ahead (rollback_entries.c) has none, and is popped by
 *     the next one.
 */
#include "access/encoded/deletes.h"
#include "storage/pool/page_stream.h"
#include "txn/carry.h"
#include "txn/prepared/prepared_int.h"
#include "txn/repair/damaged.h"
#include "txn/serial/read_set.h"
#include "txn/undo/rollback_entries.h"
#include "txn/undo/versions_spill.h"

enum { CLR_BODY_BYTES = 8 };

/* ---- the reserve of log ---- */

uint32_t rollback_insert_bytes(uint32_t n)
{
    return wal_record_bytes(1, heap_slots_bytes(n) + CLR_BODY_BYTES);
}

uint32_t rollback_update_bytes(uint32_t image_bytes)
{
    return wal_record_bytes(1, heap_restore_bytes(image_bytes) + CLR_BODY_BYTES);
}

uint32_t rollback_delete_bytes(void)
{
    return wal_record_bytes(1, heap_mark_bytes(1) + CLR_BODY_BYTES) + patch_wal_bytes(1);
}

void rollback_keep_reserve(Txn *t, uint32_t admitted, uint32_t needed)
{
    ASSERT(needed <= admitted);
    t->undo_wal += needed;
    if (needed < admitted) {
        op_release_undo(t->ts->store, admitted - needed);
    }
}

uint32_t rollback_reserve_of(const UndoRec *r)
{
    switch (r->type) {
    case UNDO_INSERT: return rollback_insert_bytes(r->n);
    case UNDO_UPDATE: return rollback_update_bytes(r->payload_len);
    case UNDO_DELETE: return rollback_delete_bytes();
    case UNDO_INDEX_INSERT:
    case UNDO_OVERFLOW: return r->aux;
    case UNDO_CREATE: return OBJECT_CREATE_UNDO_BYTES;
    default: return 0;
    }
}

/* The record is undone. A transaction that recovery rolls back has reserved nothing. */
static void release_reserve(Txn *t, const UndoRec *r)
{
    uint64_t bytes = rollback_reserve_of(r);
    bytes = bytes < t->undo_wal ? bytes : t->undo_wal;
    t->undo_wal -= bytes;
    op_release_undo(t->ts->store, bytes);
}

/* ---- undoing records ---- */

typedef struct Undoing {
    Txn *t;
    TxnSystem *ts;
    UndoRec rec;      /* a copy: the record may move to the file */
    uint8_t *payload; /* a copy in the buffer */
    UndoPtr ptr;
    uint8_t body[CLR_BODY_BYTES];
    EntriesAhead ahead;
    StoreObject *offered; /* the table whose free slots were told of last; NULL = none */
} Undoing;

/* Without prev_row, which the rollback of another transaction's lock may be changing: unlink_row reads it under the latch. */
static void copy_record(const UndoRec *from, UndoRec *to)
{
    const size_t rest = offsetof(UndoRec, prev_txn);
    memcpy((void *)to, (const void *)from, offsetof(UndoRec, prev_row));
    memcpy((char *)to + rest, (const char *)from + rest, sizeof *to - rest);
}

static Status load(Ctx *cx, Undoing *u, UndoPtr ptr)
{
    const UndoRec *r;
    STATIC_ASSERT(2 * HEAP_DATA_MAX >= UNDO_CHUNK_BYTES, "the buffer takes a record that was spilled");
    UndoReader rd = {.buf = u->t->buf};
    undo_load(cx, &u->ts->undo, ptr);
    epoch_enter(u->ts->epoch);
    Status st = undo_get(cx, &u->ts->undo, &rd, ptr, &r);
    ASSERT(st != ST_OK || r != NULL); /* not purged: the transaction is running */
    if (st == ST_OK) {
        copy_record(r, &u->rec);
        u->payload = u->t->buf + HEAP_DATA_MAX;
        if (r->payload_len > 0) {
            ASSERT(r->payload_len <= HEAP_DATA_MAX);
            memmove(u->payload, undo_payload(r), r->payload_len); /* a spilled record stands in the same buffer */
        }
        u->ptr = ptr;
        store_u64(u->body, u->rec.lsn);
    }
    epoch_leave(u->ts->epoch);
    return st;
}

static ObjectRef object_of(const Undoing *u)
{
    return (ObjectRef){{u->rec.object}, {u->rec.object_header}};
}

/* Latches the page of a row of the record under an operation of the rollback. */
static Status open_page(Ctx *cx, Undoing *u, PageId page, uint32_t wal_bytes, StoreOp *op, BufFrame **out_frame,
                        HeapPage *out_page)
{
    OpNeed need = {.wal_bytes = wal_bytes, .frames = 3, .is_undo = true};
    Status st = op_begin(cx, u->ts->store, &need, op);
    if (st != ST_OK) {
        return st;
    }
    st = table_page_fix(cx, u->ts, page, object_of(u).id, LATCH_EXCLUSIVE, out_frame);
    if (st == ST_OK) {
        st = heap_open(buf_page(*out_frame), NULL, cx->err, out_page);
        if (st != ST_OK) {
            buf_unfix(*out_frame);
        }
    }
    if (st != ST_OK) {
        op_end(op);
    }
    return st;
}

/* After a crash a record may stand in no version chain. */
static bool is_linked(const Undoing *u, const BufFrame *f)
{
    return page_versions(f) != NULL && (u->t->unlinked_from == 0 || (u->ptr < u->t->unlinked_from && undo_is_change(&u->rec)));
}

static Status unlink_row(Ctx *cx, Undoing *u, BufFrame *f, unsigned slot)
{
    if (!is_linked(u, f)) {
        return ST_OK;
    }
    UndoPtr prev;
    epoch_enter(u->ts->epoch);
    Status st = chain_below(cx, u->ts, u->ptr, &prev);
    if (st == ST_OK) {
        st = chain_unlink(cx, u->ts, &u->t->reader, f, slot, u->ptr, prev);
    }
    epoch_leave(u->ts->epoch);
    return st;
}

static Status undo_insert(Ctx *cx, Undoing *u)
{
    StoreOp op;
    BufFrame *f;
    HeapPage p;
    HeapData data;
    const uint16_t *slots = (const uint16_t *)(const void *)u->payload;
    Status st = open_page(cx, u, (PageId){u->rec.tid}, rollback_reserve_of(&u->rec), &op, &f, &p);
    if (st != ST_OK) {
        return st;
    }
    for (unsigned i = 0; i < u->rec.n && is_linked(u, f); i++) {
        versions_remove(page_versions(f), slots[i]);
        carried_forget(u->ts, page_versions(f), slots[i]);
    }
    heap_free_build(&p, slots, u->rec.n, u->t->buf, &data);
    (void)heap_log(&op, f, &data, REC_CLR, u->t->id, u->body, sizeof u->body);
    versions_trim(u->ts, f);
    const HeapSpace space = space_after_free(f);
    buf_unfix(f);
    op_end(&op);
    space_offer(cx, u->ts, object_of(u), space, &u->offered);
    return ST_OK;
}

static Status undo_update(Ctx *cx, Undoing *u)
{
    StoreOp op;
    BufFrame *f;
    HeapPage p;
    HeapData data;
    Tid tid = {u->rec.tid};
    Status st = open_page(cx, u, tid_page(tid), rollback_reserve_of(&u->rec), &op, &f, &p);
    if (st != ST_OK) {
        return st;
    }
    st = heap_restore_build(&p, tid_slot(tid), u->payload, u->rec.payload_len, u->rec.old_stamp, u->t->buf, cx->err,
                            &data);
    if (st == ST_OK) {
        st = unlink_row(cx, u, f, tid_slot(tid));
    }
    if (st == ST_OK) {
        (void)heap_log(&op, f, &data, REC_CLR, u->t->id, u->body, sizeof u->body);
        if (is_linked(u, f)) {
            page_versions(f)->reserved -= u->rec.aux;
            versions_trim(u->ts, f);
        }
    }
    buf_unfix(f);
    op_end(&op);
    return st;
}

static Status undo_delete(Ctx *cx, Undoing *u)
{
    StoreOp op;
    BufFrame *f;
    HeapPage p;
    HeapData data;
    Tid tid = {u->rec.tid};
    uint16_t slot = (uint16_t)tid_slot(tid);
    Status st = open_page(cx, u, tid_page(tid), rollback_reserve_of(&u->rec), &op, &f, &p);
    if (st != ST_OK) {
        return st;
    }
    HeapDelete unmarking;
    st = heap_delete_resume(cx, f, slot, &unmarking);
    if (st == ST_OK) {
        st = unlink_row(cx, u, f, slot);
        if (st == ST_OK) {
            heap_mark_build(&p, HEAP_REDO_UNMARK, &slot, &u->rec.old_stamp, 1, u->t->buf, &data);
            (void)heap_delete_log(&op, &unmarking, &data, REC_CLR, u->t->id, u->body, sizeof u->body);
        }
        heap_delete_end(&unmarking);
    }
    if (st == ST_OK && is_linked(u, f)) {
        versions_sub_delete(u->ts, page_versions(f));
        versions_trim(u->ts, f);
    }
    buf_unfix(f);
    op_end(&op);
    return st;
}

static Status undo_lock(Ctx *cx, Undoing *u)
{
    BufFrame *f;
    Tid tid = {u->rec.tid};
    Status st = table_page_fix_versions(cx, u->ts, tid_page(tid), &f); /* the row may have moved, and its page gone */
    if (st == ST_OK) {
        st = unlink_row(cx, u, f, tid_slot(tid));
        versions_trim(u->ts, f);
        buf_unfix_versions(f);
    }
    return st;
}

static Status undo_index_insert(Ctx *cx, Undoing *u)
{
    BTreeRef ref = {object_of(u), {u->rec.moved_to}};
    BTreeBytes entries = {u->payload, u->rec.payload_len};
    if (entries_are_gone(&u->ahead, u->ptr)) {
        return ST_OK;
    }
    return btree_undo_insert(cx, u->ts->store, ref, u->t->id, entries, (Lsn){u->rec.lsn});
}

static Status undo_create(Ctx *cx, Undoing *u)
{
    bool done = false;
    Status st = ST_OK;
    object_close(u->offered); /* it may be this one */
    u->offered = NULL;
    if (u->t->reads != NULL && u->t->state == TXN_ACTIVE) {
        read_set_lose_object(u->t, object_of(u));
    }
    while (st == ST_OK && !done) {
        st = object_free_step(cx, u->ts->store, object_of(u), &done);
    }
    if (st != ST_OK) {
        return st;
    }
    /* One record for the replay to pop; object_free_step's own records belong to no transaction. */
    OpNeed need = {.wal_bytes = wal_record_bytes(0, CLR_BODY_BYTES), .is_undo = true};
    StoreOp op;
    st = op_begin(cx, u->ts->store, &need, &op);
    if (st == ST_OK) {
        (void)store_log(&op, WAL_TXN_CREATE, REC_CLR, u->t->id, NULL, 0, u->body, sizeof u->body);
        op_end(&op);
    }
    return st;
}

static Status undo_overflow(Ctx *cx, Undoing *u)
{
    StoreObject *o;
    uint8_t body[8];
    bool done = false;
    store_u64(body, u->rec.moved_to);
    Status st = object_open(cx, u->ts->store, object_of(u), &o);
    if (st != ST_OK) {
        return st;
    }
    while (st == ST_OK && !done) {
        st = long_value_free_step(cx, o, (PageId){u->rec.tid}, u->t->id, REC_CLR, true, body, sizeof body, &done);
    }
    object_close(o);
    return st;
}

static Status undo_one(Ctx *cx, Undoing *u)
{
    SYNC_POINT("txn.undo_one");
    switch (u->rec.type) {
    case UNDO_INSERT: return undo_insert(cx, u);
    case UNDO_UPDATE: return undo_update(cx, u);
    case UNDO_DELETE: return undo_delete(cx, u);
    case UNDO_LOCK: return undo_lock(cx, u);
    case UNDO_INDEX_INSERT: return undo_index_insert(cx, u);
    case UNDO_CREATE: return undo_create(cx, u);
    case UNDO_OVERFLOW: return undo_overflow(cx, u);
    default: UNREACHABLE();
    }
}

/* The record is undone: it does not count any more for checkpoints, and the transaction's list ends before it. */
static Status pop(Ctx *cx, Undoing *u)
{
    Status st = undo_mark_dead(cx, &u->ts->undo, u->ptr);
    u->t->last = u->rec.prev_txn;
    u->t->undo_bytes -= u->rec.len;
    release_reserve(u->t, &u->rec);
    return st;
}

/* The chain that was freed has a record for each step of its writing: they go with it. */
static Status pop_chain(Ctx *cx, Undoing *u, UndoPtr until)
{
    uint64_t number = u->rec.moved_to;
    Status st = pop(cx, u);
    while (st == ST_OK && u->t->last != until) {
        st = load(cx, u, u->t->last);
        if (st != ST_OK || u->rec.type != UNDO_OVERFLOW || u->rec.moved_to != number) {
            break;
        }
        st = pop(cx, u);
    }
    return st;
}

/*
 * A rollback is not interrupted, whatever it was that made it necessary, and its errors are its own: the statement's stays. It needs
 * no memory, except that a transaction rebuilt from the log may have to open a table to free an overflow chain: then it waits until others have given some back.
 */
typedef struct RollbackCtx {
    Ctx cx;
    Error err;
} RollbackCtx;

static void ctx_rollback(RollbackCtx *rc, const Ctx *cx)
{
    err_clear(&rc->err);
    ctx_init(&rc->cx, &rc->err, cx->budget, NULL);
    rc->cx.tally = cx->tally;
    rc->cx.owner = cx->owner;
    rc->cx.wait_begin = cx->wait_begin;
    rc->cx.wait_end = cx->wait_end;
    rc->cx.poll_hook = cx->poll_hook;
}

static Status rollback_done(Status st, const RollbackCtx *rc, Ctx *cx)
{
    if (st != ST_OK && cx->err->status == ST_OK) {
        err_copy(cx->err, &rc->err);
    }
    return st;
}

enum { MEMORY_WAIT_US = 2000, MEMORY_TRIES = 5000 };

/* The record is as it was before the attempt, so a checkpoint may see it meanwhile. */
static Status skip_damaged_locked(Ctx *cx, Undoing *u)
{
    Txn *t = u->t;
    mutex_unlock(&t->undo_mutex);
    const Status st = undo_is_of_rows(&u->rec) ? damaged_list_deletes(cx, t->ts, undo_page(&u->rec)) : ST_OK;
    mutex_lock(&t->undo_mutex);
    return st == ST_OK ? damaged_skip_undo(cx, t, &u->rec) : st;
}

static Status undo_last(RollbackCtx *rc, Undoing *u, UndoPtr until)
{
    Txn *t = u->t;
    Status st = load(&rc->cx, u, t->last);
    if (st == ST_OK && u->rec.type == UNDO_INDEX_INSERT) {
        entries_remove_ahead(&rc->cx, t, until, &u->ahead); /* takes long, and does not keep checkpoints waiting */
    }
    mutex_lock(&t->undo_mutex);
    if (st == ST_OK) {
        st = undo_one(&rc->cx, u);
        st = status_is_damage(st) ? skip_damaged_locked(&rc->cx, u) : st;
    }
    if (st == ST_OK) {
        st = u->rec.type == UNDO_OVERFLOW ? pop_chain(&rc->cx, u, until) : pop(&rc->cx, u);
    }
    mutex_unlock(&t->undo_mutex);
    return st;
}

/* Reads the table pages of the next records, up to `pages` of them. Returns the number of records that it has passed. */
static __attribute__((noinline)) uint32_t read_ahead(Ctx *cx, Txn *t, UndoPtr until, uint32_t pages)
{
    enum { RECORDS_MAX = 16384 }; /* their chunks should stay in memory until they are undone */
    Undoing ahead = {.t = t, .ts = t->ts};
    PageStream stream;
    QuietCtx quiet;
    Ctx *own = quiet_ctx(&quiet, cx);
    uint32_t n = 0;
    page_stream_init(&stream, cx, t->ts->store, BUF_AHEAD);
    stream.room = pages;
    for (UndoPtr at = t->last; at != until && n < RECORDS_MAX && stream.room > 0 && load(own, &ahead, at) == ST_OK; n++) {
        if (undo_is_of_rows(&ahead.rec)) {
            page_stream_add(&stream, undo_page(&ahead.rec));
        }
        at = ahead.rec.prev_txn;
    }
    page_stream_finish(&stream);
    return n;
}

enum { SAY_EVERY_US = 5000000, LOOK_AT_CLOCK = 1024, WAKE_EVERY = 1024 /* records */ };

/* Where a long one stands, for the log. */
typedef struct Progress {
    uint64_t all_bytes;
    uint64_t steps;
    int64_t said_us; /* 0: the clock was not looked at yet */
} Progress;

static void progress(Progress *p, const Txn *t)
{
    if (++p->steps % LOOK_AT_CLOCK != 0) {
        return;
    }
    int64_t now = os_monotonic_us();
    if (p->said_us == 0) {
        p->said_us = now;
    } else if (now - p->said_us >= SAY_EVERY_US) {
        p->said_us = now;
        log_line(t->ts->log, LOG_INFO, "rolling back transaction %llu: %llu of %llu KiB of undo are left",
                 (unsigned long long)t->id.v, (unsigned long long)t->undo_bytes / 1024,
                 (unsigned long long)p->all_bytes / 1024);
    }
}

/* `stop` is NULL unless the rollback runs in the background; once it is set, records may be left. */
static Status rollback(RollbackCtx *rc, Txn *t, UndoPtr until, const _Atomic bool *stop)
{
    Undoing u = {.t = t, .ts = t->ts};
    Progress p = {.all_bytes = t->undo_bytes};
    Status st = ST_OK;
    unsigned tries = 0;
    ReadWindow window = {0};
    while (st == ST_OK && t->last != until) {
        ASSERT(t->last != t->header);
        progress(&p, t);
        if (stop != NULL && p.steps % WAKE_EVERY == 1) {
            lock_txn_ended(t->ts->locks, t->id); /* who waits for a row that is free again goes on */
            if (atomic_load(stop)) {
                break;
            }
        }
        const uint32_t pages = read_window_next(&rc->cx, t->ts->store, &window, p.steps, UINT64_MAX);
        if (pages > 0) {
            window.end = p.steps + read_ahead(&rc->cx, t, until, pages);
        }
        st = undo_last(rc, &u, until);
        if (st == ST_OK) {
            tries = 0;
        } else if (st == ST_OUT_OF_MEMORY && tries++ < MEMORY_TRIES) {
            err_clear(&rc->err);
            os_sleep_us(MEMORY_WAIT_US);
            st = ST_OK;
        }
    }
    object_close(u.offered);
    return st;
}

Status rollback_to(Ctx *cx, Txn *t, UndoPtr until)
{
    RollbackCtx rc;
    ctx_rollback(&rc, cx);
    return rollback_done(rollback(&rc, t, until, NULL), &rc, cx);
}

/* One step for checkpoints. If one named the transaction after its end, followers would keep it, and its locks, for ever. */
static Status log_abort(Ctx *cx, Txn *t)
{
    mutex_lock(&t->undo_mutex);
    const Status st = log_record(cx, t->ts, true, WAL_TXN_ABORT, 0, t->id, NULL, 0);
    t->ended = st == ST_OK;
    mutex_unlock(&t->undo_mutex);
    /* Followers hold its locks, and show it as running, until they get the record. No commit may come to take it along. */
    if (st == ST_OK && (t->notes.n > 0 || t->id_logged.v != 0)) {
        wal_request(t->ts->store, wal_end(t->ts->store));
    }
    return st;
}

Status rollback_all(Ctx *cx, Txn *t)
{
    RollbackCtx rc;
    ctx_rollback(&rc, cx);
    Status st = t->prepared != NULL ? prepared_revoke(&rc.cx, t) : ST_OK;
    if (st == ST_OK) {
        st = rollback(&rc, t, t->header, NULL);
    }
    if (st == ST_OK) {
        st = log_abort(&rc.cx, t);
    }
    SYNC_POINT("txn.abort_logged");
    return rollback_done(st, &rc, cx);
}

/* After a failure txn_abort meets it again, and stops the engine. */
bool abort_unless_stopped(Ctx *cx, Txn *t, const _Atomic bool *stop)
{
    RollbackCtx rc;
    ASSERT(t->prepared == NULL);
    ctx_rollback(&rc, cx);
    if (rollback(&rc, t, t->header, stop) == ST_OK && t->last != t->header) {
        return false;
    }
    (void)txn_abort(cx, t);
    err_clear(cx->err);
    return true;
}
