/*
 * storage/op.c: operations: admission, and the one function that changes pages.
 *
 * O1  Between op_begin and op_end an operation appends at most the bytes it was admitted with and latches at most its
 *     frames: so appends never wait for the ring and the pool always keeps frames that nobody has latched.
 * O2  A page's content changes only by the redo function of a record that store_log appends (hints excepted). Of an
 *     unlogged object it appends only the changes of space.
 * O3  Disk space for the log of every admitted operation and of the undoing of every running transaction is allocated.
 * O4  Ring, rollback reserve and frames come from the thread's leases where they can (wal/lease.h). No operation waits,
 *     allocates disk space or is refused before it has recalled all leases.
 */
#include "base/guard.h"
#include "storage/archive/archive_int.h"
#include "storage/pool/health.h"
#include "storage/wal/checkpointer.h"
#include "storage/follow/follow_int.h"
#include "storage/object/unlogged.h"
#include "storage/wal_format.h"

enum { ADMIT_WAIT_US = 20000, RECORD_HEADER_BYTES = 24, LEASE_FRAMES = 32 };

/* What op_take_page and op_give_page may add to an operation's records, on top of what its caller counts. */
enum { SPACE_PAGES_BYTES = OP_PAGES_MAX * (16 + 8) };

/* ---- admission ---- */

static bool ring_admit(Wal *w, uint32_t bytes)
{
    uint64_t admitted = atomic_load_explicit(&w->admitted, memory_order_relaxed);
    do {
        uint64_t written = atomic_load_explicit(&w->written, memory_order_acquire);
        if (admitted + bytes > written + w->ring_bytes) {
            return false;
        }
    } while (!atomic_compare_exchange_weak_explicit(&w->admitted, &admitted, admitted + bytes, memory_order_acq_rel,
                                                    memory_order_relaxed));
    return true;
}

/* Is there disk for what is in the ring, what is admitted, what rollbacks were promised, and `bytes` more? */
static bool disk_covers(Store *s, uint64_t bytes)
{
    Wal *w = s->wal;
    /* In this order: a flush in between makes us count its bytes twice, never not at all. */
    uint64_t written = atomic_load_explicit(&w->written, memory_order_acquire);
    uint64_t all = atomic_load_explicit(&w->admitted, memory_order_acquire) - written + bytes +
                   atomic_load_explicit(&w->undo_reserved, memory_order_acquire);
    return wal_disk_needed(s->wal, all) <= atomic_load_explicit(&w->disk_bytes, memory_order_acquire);
}

/*
 * Prepares segments until there is disk for the operation. An I/O error stops the engine, as it would in the flusher: the log
 * cannot go on, and while admission refuses every operation no flush would ever meet the error.
 */
static Status admit_disk(Ctx *cx, Store *s, uint64_t bytes)
{
    for (unsigned ahead = 1; !disk_covers(s, bytes);) {
        Status st = wal_has_hole(s->wal) ? wal_grow(cx, s->wal, wal_allocated_end(s->wal) + 1)
                                         : wal_prepare_segments(cx, s->wal, ahead++);
        if (st == ST_IO_ERROR) {
            return store_stop(s, WAL_WRITE_FAILED, cx->err);
        }
        if (st != ST_OK) {
            if (st == ST_DISK_FULL) {
                atomic_store_explicit(&s->wal->space_wanted, true, memory_order_release);
                writer_kick(s);
                archive_hint_if_stuck(s, cx->err);
                err_hint(cx->err, "Free disk space; running transactions can still be rolled back.");
            }
            return st;
        }
    }
    return ST_OK;
}

static bool frames_admit(BufPool *p, int32_t n)
{
    int32_t have = atomic_load_explicit(&p->permits, memory_order_relaxed);
    do {
        if (have < n) {
            return false;
        }
    } while (!atomic_compare_exchange_weak_explicit(&p->permits, &have, have - n, memory_order_acquire,
                                                    memory_order_relaxed));
    return true;
}

/* All leases together hold at most half of the ring. */
static uint32_t lease_bytes(const Wal *w)
{
    return (uint32_t)(w->ring_bytes / LEASES / 4);
}

static void frames_give(BufPool *p, uint16_t n)
{
    const uint64_t surplus = lease_give(&p->permit_leases, n, LEASE_FRAMES);
    if (surplus > 0) {
        atomic_fetch_add(&p->permits, (int32_t)surplus);
    }
}

/* A pool that waits to shrink has fewer permits than none, and busy threads must not keep theirs from it. */
static bool frames_take(BufPool *p, uint16_t n)
{
    return (atomic_load(&p->permits) >= 0 && lease_take(&p->permit_leases, n)) || frames_admit(p, n);
}

static void ring_give(Wal *w, uint32_t bytes)
{
    const uint64_t surplus = lease_give(&w->ring_leases, bytes, lease_bytes(w));
    if (surplus > 0) {
        atomic_fetch_sub(&w->admitted, surplus);
    }
}

static bool ring_take(Wal *w, uint32_t bytes, uint32_t refill_bytes)
{
    if (lease_take(&w->ring_leases, bytes)) {
        return true;
    }
    if (!ring_admit(w, bytes + refill_bytes)) {
        return false;
    }
    ring_give(w, refill_bytes);
    return true;
}

static void undo_take(Store *s, uint32_t bytes, uint32_t refill_bytes)
{
    if (!lease_take(&s->wal->undo_leases, bytes)) {
        op_reserve_undo(s, (uint64_t)bytes + refill_bytes);
        op_release_undo(s, refill_bytes);
    }
}

/* Too much of the pool waits for the log: pages that cannot be written are pages that cannot be replaced. */
static bool pool_admits(Store *s)
{
    BufPool *p = &s->pool;
    const uint32_t n_frames = pool_frames(p);
    const uint32_t clean = n_frames / 8, being_written = clean < DW_PAGES ? clean : DW_PAGES;
    return atomic_load_explicit(&p->n_dirty, memory_order_relaxed) <= n_frames - clean - being_written;
}

/* Waits until something may have changed. */
static Status admission_wait(Ctx *cx, Store *s)
{
    Status st = store_state(s, cx->err);
    if (st == ST_OK) {
        st = ctx_poll(cx);
    }
    if (st != ST_OK) {
        return st;
    }
    if (!pool_admits(s) && atomic_load_explicit(&s->read_only, memory_order_acquire)) {
        return store_failed_error(s, cx->err); /* the pool is full of pages that nobody will write */
    }
    if (writer_is_caller(cx, s)) {
        uint32_t written;
        st = wal_wait(cx, s, wal_complete(s->wal));
        if (st == ST_OK && !pool_admits(s)) {
            st = writer_batch(cx, s, LSN_MAX, &written);
        }
        os_yield();
        return st;
    }
    wal_request(s, wal_complete(s->wal));
    if (!pool_admits(s)) {
        writer_kick(s);
    }
    SYNC_POINT("op.no_room");
    ctx_wait_begin(cx, WAIT_ROOM);
    mutex_lock(&s->wal->wait_mutex);
    atomic_fetch_add_explicit(&s->wal->room_waiters, 1, memory_order_relaxed);
    (void)cond_wait_for(&s->wal->room_cond, &s->wal->wait_mutex, ADMIT_WAIT_US);
    atomic_fetch_sub_explicit(&s->wal->room_waiters, 1, memory_order_relaxed);
    mutex_unlock(&s->wal->wait_mutex);
    ctx_wait_end(cx);
    return ST_OK;
}

bool store_awaits_writes(Store *s)
{
    if (!mutex_try_lock(&s->space.grow_mutex)) {
        return true;
    }
    mutex_unlock(&s->space.grow_mutex);
    return throttle_holds(s) || (atomic_load(&s->wal->room_waiters) > 0 && !pool_admits(s));
}

typedef enum Admitted { ADMITTED, NO_DISK, NO_ROOM } Admitted;

/* Takes all or nothing: two operations that each hold half would wait for each other. */
static Admitted try_admit(Store *s, const OpNeed *need, uint32_t wal_bytes, uint32_t refill_bytes)
{
    Wal *w = s->wal;
    BufPool *p = &s->pool;
    Admitted how = NO_ROOM;
    if (!frames_take(p, need->frames)) {
        return NO_ROOM;
    }
    if ((need->frames == 0 || pool_admits(s)) && ring_take(w, wal_bytes, refill_bytes)) {
        undo_take(s, need->undo_wal_bytes, refill_bytes);
        /* Asked with our own bytes counted: operations admitted at the same time must not all rely on the same space. */
        if (need->is_undo || disk_covers(s, 0)) {
            return ADMITTED;
        }
        how = NO_DISK;
        op_release_undo(s, need->undo_wal_bytes);
        ring_give(w, wal_bytes);
    }
    frames_give(p, need->frames);
    return how;
}

static Status admit(Ctx *cx, Store *s, const OpNeed *need, uint32_t wal_bytes)
{
    if (LIKELY(try_admit(s, need, wal_bytes, lease_bytes(s->wal)) == ADMITTED)) {
        return ST_OK;
    }
    for (;;) {
        wal_recall_leases(s->wal); /* O4 */
        (void)pool_recall_permits(&s->pool);
        Status st = need->is_undo ? ST_OK : admit_disk(cx, s, (uint64_t)wal_bytes + need->undo_wal_bytes);
        if (st != ST_OK) {
            return st;
        }
        Admitted how = try_admit(s, need, wal_bytes, 0);
        if (how == ADMITTED) {
            return ST_OK;
        }
        st = how == NO_ROOM ? admission_wait(cx, s) : ctx_poll(cx);
        if (st != ST_OK) {
            return st;
        }
    }
}

static Status note_refusal(Store *s, Status st)
{
    if (st == ST_DISK_FULL) {
        atomic_fetch_add(&s->refused_for_space, 1);
    }
    return st;
}

Status op_begin(Ctx *cx, Store *s, const OpNeed *need, StoreOp *op)
{
    uint32_t wal_bytes = need->wal_bytes + (need->object != NULL ? (uint32_t)SPACE_PAGES_BYTES : 0);
    uint32_t ready[OP_PAGES_MAX];
    ASSERT(wal_bytes <= s->wal->ring_bytes / 2 && need->new_pages <= OP_PAGES_MAX);
    ASSERT(need->frames <= pool_frames(&s->pool) / 2);
    SYNC_POINT("op.begin");
    Status st = store_state(s, cx->err);
    if (st == ST_OK && s->config.entry_log != NULL) {
        st = following_admit(cx, s, need);
    }
    if (UNLIKELY(throttle_is_on(s)) && st == ST_OK && !need->is_undo) {
        st = throttle_wait(cx, s);
    }
    if (st == ST_OK && !need->is_undo && atomic_load_explicit(&s->read_only, memory_order_acquire)) {
        st = store_failed_error(s, cx->err);
    }
    if (st == ST_OK && need->new_pages > 0) {
        st = object_reserve(cx, need->object, need->new_pages, ready);
    }
    if (st != ST_OK) {
        return note_refusal(s, st);
    }
    st = admit(cx, s, need, wal_bytes);
    if (st != ST_OK) {
        if (need->new_pages > 0) {
            object_unreserve(need->object, ready, need->new_pages);
        }
        return note_refusal(s, st);
    }
    if (UNLIKELY(pool_needs_cleaning(&s->pool))) {
        writer_wake_if_asleep(s);
    }
    guard_hold();
    op->store = s;
    op->object = need->object;
    op->tally = cx->tally;
    op->wal_left = wal_bytes;
    op->undo_reserved = need->undo_wal_bytes;
    op->frames = need->frames;
    op->n_ready = (uint8_t)need->new_pages;
    op->n_space = 0;
    op->n_changes = 0;
    op->is_undo = need->is_undo;
    if (need->new_pages > 0) {
        memcpy(op->ready, ready, need->new_pages * sizeof ready[0]);
    }
    return ST_OK;
}

void op_end(StoreOp *op)
{
    Store *s = op->store;
    ASSERT(op->n_space == 0 && op->n_changes == 0);
    if (op->n_ready > 0) {
        object_unreserve(op->object, op->ready, op->n_ready);
    }
    ring_give(s->wal, op->wal_left);
    frames_give(&s->pool, op->frames);
    if (UNLIKELY(atomic_load_explicit(&s->wal->room_waiters, memory_order_relaxed) > 0)) {
        /* One that starts waiting just now may miss it: it looks again by itself after ADMIT_WAIT_US. */
        mutex_lock(&s->wal->wait_mutex);
        cond_broadcast(&s->wal->room_cond);
        mutex_unlock(&s->wal->wait_mutex);
    }
    op->store = NULL;
    guard_release();
    SYNC_POINT("op.end");
}

void op_reserve_undo(Store *s, uint64_t bytes)
{
    atomic_fetch_add_explicit(&s->wal->undo_reserved, bytes, memory_order_acq_rel); /* see promises_leave */
}

void op_release_undo(Store *s, uint64_t bytes)
{
    const uint64_t surplus = lease_give(&s->wal->undo_leases, bytes, lease_bytes(s->wal));
    if (surplus > 0) {
        const uint64_t before = atomic_fetch_sub(&s->wal->undo_reserved, surplus);
        ASSERT(before >= surplus);
    }
}

uint64_t op_undo_reserved(Store *s)
{
    wal_recall_leases(s->wal);
    return atomic_load_explicit(&s->wal->undo_reserved, memory_order_relaxed);
}

/* ---- new pages and freed pages ---- */

/* The space page that holds the ordinal's class, latched for the next record; the one already held when it is the same. */
static Status space_frame(Ctx *cx, StoreOp *op, uint32_t ordinal, struct OpSpace **out_space, uint16_t *out_index)
{
    PageId page = object_map_of(op->object, ordinal, out_index);
    for (unsigned i = 0; i < op->n_space; i++) {
        if (page_eq(buf_page_id(op->space[i].frame), page)) {
            *out_space = &op->space[i];
            return ST_OK;
        }
    }
    struct OpSpace *sp = &op->space[op->n_space];
    Status st = buf_fix(cx, op->store, page, op->object->ref.id, LATCH_EXCLUSIVE, &sp->frame);
    if (st == ST_OK) {
        sp->len = 0;
        op->n_space++;
        *out_space = sp;
    }
    return st;
}

/* One entry of REDO_OBJECT_MAP: set the class byte of a page. */
static void add_class(struct OpSpace *sp, uint16_t index, uint8_t value)
{
    sp->len = (uint16_t)(sp->len + map_op(sp->data + sp->len, MAP_CLASS, value, index, 0, 0));
    ASSERT(sp->len <= sizeof sp->data);
}

Status op_take_page(Ctx *cx, StoreOp *op, BufFrame **out_frame, uint32_t *out_ordinal)
{
    ASSERT(op->n_ready > 0 && op->n_changes < OP_PAGES_MAX);
    uint32_t ordinal = op->ready[op->n_ready - 1];
    struct OpSpace *sp;
    uint16_t index;
    PageId id;
    object_reserved_page(op->object, ordinal, &id);
    BufFrame *frame;
    Status st = buf_fix_new(cx, op->store, id, &frame);
    if (st != ST_OK) {
        return st;
    }
    st = space_frame(cx, op, ordinal, &sp, &index);
    if (st != ST_OK) {
        buf_unfix(frame);
        return st;
    }
    add_class(sp, index, 0);
    op->n_ready--;
    op->changes[op->n_changes++] = (struct OpChange){ordinal, false};
    *out_frame = frame;
    *out_ordinal = ordinal;
    return ST_OK;
}

Status op_give_page(Ctx *cx, StoreOp *op, BufFrame *frame)
{
    ASSERT(op->n_changes < OP_PAGES_MAX && op->object != NULL);
    uint32_t ordinal = page_header_const(frame->page)->ordinal;
    struct OpSpace *sp;
    uint16_t index;
    PageId id;
    if (!object_page_at(op->object, ordinal, &id) || !page_eq(id, buf_page_id(frame))) {
        /* The ordinal comes from the disk. */
        return err_set(cx->err, ST_CORRUPTED, "page %llu says it is page %u of object %llu, the object's map does not",
                       (unsigned long long)buf_page_id(frame).v, ordinal, (unsigned long long)op->object->ref.id.v);
    }
    Status st = space_frame(cx, op, ordinal, &sp, &index);
    if (st == ST_OK) {
        add_class(sp, index, CLASS_FREE);
        op->changes[op->n_changes++] = (struct OpChange){ordinal, true};
    }
    return st;
}

static void release_space(StoreOp *op)
{
    for (unsigned i = 0; i < op->n_space; i++) {
        buf_unfix(op->space[i].frame);
    }
    op->n_space = 0;
    op->n_changes = 0;
}

void op_abandon(StoreOp *op, BufFrame **new_frames, unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        buf_unfix(new_frames[i]);
    }
    for (unsigned i = 0; i < op->n_changes; i++) {
        if (!op->changes[i].given) {
            op->ready[op->n_ready++] = op->changes[i].ordinal;
        }
    }
    release_space(op);
}

/* ---- the change ---- */

typedef struct RecordWriter {
    Wal *w;
    uint64_t at;
} RecordWriter;

static uint32_t padded(uint32_t n)
{
    return (n + 7u) & ~7u;
}

/* Records and the ring are multiples of a word, so none lies across the ring's end. */
static inline void store_word(const RecordWriter *r, uint64_t at, uint64_t word)
{
    store_u64(r->w->ring + (at & (r->w->ring_bytes - 1)), word);
}

static inline void put_word(RecordWriter *r, uint64_t word)
{
    store_word(r, r->at, word);
    r->at += sizeof word;
}

static inline void put(RecordWriter *r, const void *p, uint32_t len)
{
    if (len % 8 != 0) {
        store_word(r, r->at + len / 8 * 8, 0); /* the padding */
    }
    wal_copy_in(r->w, r->at, p, len);
    r->at += padded(len);
}

static void apply(const StoreRegistry *reg, const LogPage *lp)
{
    Error err;
    err.status = ST_OK;
    err.used = 0;
    WalPage ref = {
        .id = buf_page_id(lp->frame), .redo = lp->redo, .flags = lp->flags, .data = lp->data, .len = lp->len};
    ASSERT(lp->redo < REDO_KINDS && reg->redo[lp->redo] != NULL);
    ASSERT(buf_latch_mode(lp->frame) == LATCH_EXCLUSIVE && lp->frame->frozen == ((lp->flags & WAL_PAGE_FROZEN) != 0));
    Status st = reg->redo[lp->redo](&ref, lp->frame->page, &err);
    ASSERT(st == ST_OK);
}

/* All pages of the record: the caller's, then the space pages. */
static const LogPage *gather(StoreOp *op, const LogPage *pages, unsigned n, LogPage all[WAL_PAGES_MAX])
{
    ASSERT(n + op->n_space <= WAL_PAGES_MAX);
    if (op->n_space == 0) {
        return pages;
    }
    if (n > 0) {
        memcpy(all, pages, n * sizeof *pages);
    }
    for (unsigned i = 0; i < op->n_space; i++) {
        struct OpSpace *sp = &op->space[i];
        all[n + i] = (LogPage){.frame = sp->frame, .redo = REDO_OBJECT_MAP, .data = sp->data, .len = sp->len};
    }
    return all;
}

static Lsn log_changes(StoreOp *op, uint8_t type, uint8_t flags, TxnId txn, const LogPage *pages, unsigned n_pages,
              const void *body, uint32_t body_len)
{
    Store *s = op->store;
    LogPage room[WAL_PAGES_MAX];
    const LogPage *all = gather(op, pages, n_pages, room);
    unsigned n = n_pages + op->n_space;
    uint32_t total = RECORD_HEADER_BYTES + 16 * n + padded(body_len);
    for (unsigned i = 0; i < n; i++) {
        total += padded(all[i].len);
        if (LIKELY(!all[i].frame->frozen)) {
            buf_mark_dirty(all[i].frame);
        }
        apply(&s->registry, &all[i]);
    }
    WalSpace space = wal_take(op, total);
    RecordWriter r = {s->wal, space.start.v};
    put_word(&r, total | (uint64_t)type << 32 | (uint64_t)flags << 40 | (uint64_t)n << 48);
    put_word(&r, txn.v);
    put_word(&r, body_len);
    for (unsigned i = 0; i < n; i++) {
        put_word(&r, buf_page_id(all[i].frame).v | (uint64_t)all[i].redo << 40 | (uint64_t)all[i].flags << 48);
        put_word(&r, all[i].len);
    }
    for (unsigned i = 0; i < n; i++) {
        put(&r, all[i].data, all[i].len);
        if (LIKELY(!all[i].frame->frozen)) {
            page_header(all[i].frame->page)->lsn = space.end.v;
        }
    }
    put(&r, body, body_len);
    ASSERT(r.at == space.end.v);
    wal_done(s->wal, &space);
    if (op->tally != NULL) {
        count_own(&op->tally->counts[COUNT_WAL_RECORDS], 1);
        count_own(&op->tally->counts[COUNT_WAL_BYTES], total);
    }
    for (unsigned i = 0; i < op->n_changes; i++) {
        object_apply_change(op->object, op->changes[i].ordinal, op->changes[i].given);
    }
    release_space(op);
    return space.end;
}

/* The record gives the pages a new LSN, by which their readers notice a change. */
static Lsn change_unlogged(StoreOp *op, const LogPage *pages, unsigned n_pages)
{
    for (unsigned i = 0; i < n_pages; i++) {
        buf_mark_dirty_at(pages[i].frame, DIRTY_UNLOGGED);
        apply(&op->store->registry, &pages[i]);
    }
    const Lsn lsn = log_changes(op, WAL_SPACE, 0, TXN_NONE, NULL, 0, NULL, 0);
    for (unsigned i = 0; i < n_pages; i++) {
        page_header(pages[i].frame->page)->lsn = lsn.v;
    }
    return lsn;
}

/* The object whose rows or entries a record changes, or OBJ_NONE. A new page has no header yet. */
static ObjId content_owner(const StoreOp *op, uint8_t type, const LogPage *pages, unsigned n_pages)
{
    enum { WAL_CONTENT_LAST = 47 }; /* see StoreRegistry */
    if (type <= WAL_STORAGE_LAST || type > WAL_CONTENT_LAST) {
        return OBJ_NONE;
    }
    if (op->object != NULL) {
        return op->object->ref.id;
    }
    return n_pages > 0 ? (ObjId){page_header_const(pages[0].frame->page)->object} : OBJ_NONE;
}

Lsn store_log(StoreOp *op, uint8_t type, uint8_t flags, TxnId txn, const LogPage *pages, unsigned n_pages, const void *body, uint32_t body_len)
{
    if (UNLIKELY(object_is_unlogged(content_owner(op, type, pages, n_pages)))) {
        return change_unlogged(op, pages, n_pages);
    }
    return log_changes(op, type, flags, txn, pages, n_pages, body, body_len);
}
