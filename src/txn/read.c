/*
 * txn/read.c: reading rows through snapshots: one by TID, or a page at a time.
 *
 * A slot without an entry in the page's version table (nearly all, nearly always) costs nothing beyond used and deleted bits. For
 * one with an entry the chain is walked from the newest version back to the first whose writer the snapshot sees, and
 * the before images met on the way are laid over the values read from the page.
 *
 * While a page is latched: no waiting but for undo records that were spilled to the file, and for the tails of packed rows. A read that
 * meets a marked transaction (shared/README.md) lets go of the page, waits, and begins again.
 */
#include "access/copy/private_page.h"
#include "access/heap/heap_packed.h"
#include "access/long/long_borrowed.h"
#include "base/try.h"
#include "storage/frozen/frozen.h"
#include "storage/object/shrink.h"
#include "txn/copy_table.h"
#include "txn/ctid/watch_int.h"
#include "txn/fetch_run.h"
#include "txn/rival.h"
#include "txn/shrink/row_page.h"
#include "txn/txn_int.h"
#include "txn/undo/versions_spill.h"

/* What the walk found out about the visible version. */
typedef struct Version {
    bool exists;
    bool by_newest;   /* the newest record decided alone: it is seen, or it is an insert that is not */
    bool changed;     /* differs from the page: `lists` must be laid over */
    unsigned n_lists; /* before images, newest first */
    struct {
        const uint8_t *p;
        uint32_t len;
    } * lists;
    unsigned cap;
    bool restamped; /* the page's stamp is that of a later change: */
    uint32_t stamp; /* this is the version's */
} Version;

static Status add_list(Ctx *cx, Version *v, const UndoRec *r)
{
    if (v->n_lists == v->cap) {
        unsigned cap = v->cap == 0 ? 8 : v->cap * 2;
        void *p = arena_alloc(cx->arena, cap * sizeof *v->lists);
        if (p == NULL) {
            return ctx_nomem(cx, cap * sizeof *v->lists);
        }
        if (v->n_lists > 0) {
            memcpy(p, v->lists, v->n_lists * sizeof *v->lists);
        }
        v->lists = p;
        v->cap = cap;
    }
    /* Copied: values will point into it after the epoch is left. */
    uint8_t *copy = arena_copy(cx->arena, undo_payload(r), r->payload_len);
    if (copy == NULL) {
        return ctx_nomem(cx, r->payload_len);
    }
    v->lists[v->n_lists].p = copy;
    v->lists[v->n_lists++].len = r->payload_len;
    v->changed = true;
    return ST_OK;
}

/* Takes one invisible record back; *out_end: the row did not exist before it. */
static Status take_back(Ctx *cx, Version *v, const UndoRec *r, bool want_values, bool *out_end)
{
    *out_end = false;
    if (r->type == UNDO_UPDATE || r->type == UNDO_DELETE) {
        v->restamped = true;
        v->stamp = r->old_stamp;
    }
    switch (r->type) {
    case UNDO_INSERT:
        v->exists = false;
        *out_end = true;
        return ST_OK;
    case UNDO_DELETE: v->exists = true; return ST_OK;
    case UNDO_UPDATE: return want_values ? add_list(cx, v, r) : ST_OK;
    default: return ST_OK;
    }
}

/* Walks the chain of a slot that has one. Inside an epoch, page latched. */
static Status resolve(Ctx *cx, Txn *t, UndoPtr ptr, uint64_t snapshot, bool deleted, bool want_values, Version *v)
{
    *v = (Version){.exists = !deleted};
    const UndoPtr head = ptr;
    while (ptr != 0) {
        const UndoRec *r;
        Seen seen = SEEN_INVISIBLE;
        bool end = false;
        if (snapshot_sees_kept(t->ts, snapshot, ptr)) {
            v->by_newest = ptr == head;
            return ST_OK;
        }
        Status st = undo_get(cx, &t->ts->undo, &t->reader, ptr, &r);
        if (st != ST_OK || r == NULL) {
            return st;
        }
        if (r->type != UNDO_LOCK) {
            st = chain_writer(cx, t, r, snapshot, &seen);
            if (st == ST_OK && seen == SEEN_VISIBLE) {
                v->by_newest = ptr == head;
                return ST_OK;
            }
            if (st == ST_OK) {
                st = take_back(cx, v, r, want_values, &end);
            }
        }
        if (st != ST_OK || end) {
            v->by_newest = ptr == head;
            return st;
        }
        ptr = atomic_load_explicit(&r->prev_row, memory_order_acquire);
    }
    return ST_OK;
}

/* After a read has unlatched: did it stop at a mark, and has that transaction been decided since? */
static bool reads_again(Ctx *cx, Txn *t, Status *io_status)
{
    if (LIKELY(*io_status != ST_RETRY) || t->awaited == 0) {
        return false;
    }
    *io_status = mark_wait(cx, t);
    return *io_status == ST_OK;
}

/* ---- one row ---- */

/* Bytes up to the end of the last value that heap_read put into `strings`. */
static size_t string_bytes(const HeapPage *p, const uint16_t *columns, unsigned n, const char *strings, size_t room,
                           const HeapValue *values)
{
    size_t end = 0;
    for (unsigned i = 0; i < n; i++) {
        const HeapView *v = &values[i].view;
        if (p->layout->columns[columns[i]].width != HEAP_STRING || values[i].state != HEAP_PRESENT ||
            v->len <= HEAP_VIEW_INLINE || (uintptr_t)v->ptr - (uintptr_t)strings >= room) {
            continue;
        }
        size_t at = (size_t)(v->ptr - strings) + v->len;
        end = at > end ? at : end;
    }
    return end;
}

static Status read_values(Ctx *cx, const HeapPage *p, unsigned slot, const Version *v, const uint16_t *columns,
                          unsigned n, HeapValue *out_values)
{
    char none[1];
    char *strings = none;
    size_t room = 0;
    for (unsigned i = 0; i < n && room == 0; i++) {
        room = p->layout->columns[columns[i]].width == HEAP_STRING ? PAGE_BYTES : 0;
    }
    if (room > 0 && (strings = arena_alloc(cx->arena, room)) == NULL) {
        return ctx_nomem(cx, room);
    }
    Status st = heap_read(p, slot, columns, n, strings, cx->err, out_values);
    if (room > 0) {
        arena_shrink(cx->arena, strings, room,
                     st == ST_OK ? string_bytes(p, columns, n, strings, room, out_values) : 0);
    }
    for (unsigned i = 0; st == ST_OK && i < v->n_lists; i++) {
        st = heap_list_apply(p->layout, v->lists[i].p, v->lists[i].len, columns, n, cx->err, out_values);
    }
    return st;
}

static Status fetch_latched(Ctx *cx, Txn *t, const BufFrame *f, const HeapPage *p, unsigned slot, uint64_t snapshot,
                            const uint16_t *columns, unsigned n, HeapValue *out_values, uint32_t *out_stamp,
                            bool *out_found)
{
    UndoPtr head = versions_head(page_versions(f), slot);
    HeapRow row = heap_row(p, slot);
    bool deleted = row.deleted;
    Version v = {.exists = !deleted};
    Status st = ST_OK;
    if (head != 0) {
        st = resolve(cx, t, head, snapshot, deleted, n > 0, &v);
    }
    *out_found = v.exists;
    *out_stamp = v.restamped ? v.stamp : row.stamp;
    if (st != ST_OK || !v.exists || n == 0) {
        return st;
    }
    return UNLIKELY(p->packed) ? heap_packed_read(cx, t->ts->store, p, slot, columns, n, out_values)
                               : read_values(cx, p, slot, &v, columns, n, out_values);
}

static Status try_fetch(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, Tid tid, uint64_t snapshot,
                       const uint16_t *columns, unsigned n, HeapValue *out_values, uint32_t *out_stamp, bool *out_found)
{
    BufFrame *f;
    HeapPage p;
    unsigned slot;
    *out_found = false;
    Status st = row_page_fix(cx, tb, tid_page(tid), LATCH_SHARED, &f);
    if (st != ST_OK) {
        return row_page_missed(cx, t, snapshot, st);
    }
    st = heap_open(buf_page(f), shape, cx->err, &p);
    epoch_enter(t->ts->epoch);
    st = st == ST_OK ? snapshot_valid(cx, t->ts, snapshot) : st;
    if (st == ST_OK && heap_find(&p, tid, &slot)) {
        st = fetch_latched(cx, t, f, &p, slot, snapshot, columns, n, out_values, out_stamp, out_found);
    }
    epoch_leave(t->ts->epoch);
    buf_unfix(f);
    return st;
}

static Status fetch_at(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, Tid tid, uint64_t snapshot,
                       const uint16_t *columns, unsigned n, HeapValue *out_values, uint32_t *out_stamp, bool *out_found)
{
    Status st;
    do {
        st = try_fetch(cx, t, tb, shape, tid, snapshot, columns, n, out_values, out_stamp, out_found);
    } while (reads_again(cx, t, &st));
    return st;
}

Status txn_fetch(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, Tid tid, const uint16_t *columns, unsigned n,
                 HeapValue *out_values, bool *out_found)
{
    uint32_t stamp;
    return txn_fetch_stamped(cx, t, tb, shape, tid, columns, n, out_values, &stamp, out_found);
}

Status txn_fetch_stamped(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, Tid tid, const uint16_t *columns,
                         unsigned n, HeapValue *out_values, uint32_t *out_stamp, bool *out_found)
{
    ASSERT(t->snapshot != 0);
    Status st = fetch_at(cx, t, tb, shape, tid, t->snapshot, columns, n, out_values, out_stamp, out_found);
    ctx_count(cx, COUNT_ROWS_FETCHED, st == ST_OK && *out_found);
    return st;
}

static Status try_fetch_run(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, const Tid *tids, uint32_t n_tids,
                     const uint16_t *columns, unsigned n, FetchedRun *out)
{
    BufFrame *f;
    HeapPage p;
    ASSERT(t->snapshot != 0 && n_tids > 0 && n_tids <= FETCH_RUN_ROWS && n_tids * n <= FETCH_RUN_VALUES);
    out->n = 0;
    Status st = row_page_fix(cx, tb, tid_page(tids[0]), LATCH_SHARED, &f);
    if (st != ST_OK) {
        return row_page_missed(cx, t, t->snapshot, st);
    }
    st = heap_open(buf_page(f), shape, cx->err, &p);
    epoch_enter(t->ts->epoch);
    st = st == ST_OK ? snapshot_valid(cx, t->ts, t->snapshot) : st;
    for (uint32_t i = 0; st == ST_OK && i < n_tids; i++) {
        unsigned slot;
        bool found = false;
        if (heap_find(&p, tids[i], &slot)) {
            st = fetch_latched(cx, t, f, &p, slot, t->snapshot, columns, n, &out->values[(size_t)out->n * n],
                               &out->stamps[out->n], &found);
        }
        out->tids[out->n] = tids[i];
        out->n += st == ST_OK && found;
    }
    epoch_leave(t->ts->epoch);
    buf_unfix(f);
    return st;
}

Status txn_fetch_run(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, const Tid *tids, uint32_t n_tids,
                     const uint16_t *columns, unsigned n, FetchedRun *out)
{
    Status st;
    do {
        st = try_fetch_run(cx, t, tb, shape, tids, n_tids, columns, n, out);
    } while (reads_again(cx, t, &st));
    ctx_count(cx, COUNT_ROWS_FETCHED, out->n);
    return st;
}

Status txn_visible(Ctx *cx, Txn *t, TxnTable *tb, Tid tid, bool *out_visible)
{
    uint32_t stamp;
    return fetch_at(cx, t, tb, NULL, tid, t->snapshot, NULL, 0, NULL, &stamp, out_visible);
}

Status txn_fetch_seen(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, Tid tid, const uint16_t *columns,
                      unsigned n, TxnSeen seen, HeapValue *out_values, bool *out_found)
{
    uint32_t stamp;
    ASSERT(seen.ts.v >= t->snapshot); /* older versions may have been purged */
    return fetch_at(cx, t, tb, shape, tid, seen.ts.v, columns, n, out_values, &stamp, out_found);
}

Status txn_stamp_seen(Ctx *cx, Txn *t, TxnTable *tb, Tid tid, TxnSeen seen, uint32_t *out_stamp)
{
    bool found;
    ASSERT(seen.ts.v >= t->snapshot);
    Status st = fetch_at(cx, t, tb, NULL, tid, seen.ts.v, NULL, 0, NULL, out_stamp, &found);
    ASSERT(st != ST_OK || found);
    return st;
}

/*
 * The newest committed version is what a snapshot of now would see; `published` is read before the page is looked at, so whatever
 * the caller's next try finds newer is newer than what it has seen.
 */
Status txn_fetch_newest(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, Tid tid, const uint16_t *columns,
                        unsigned n, HeapValue *out_values, bool *out_found, TxnSeen *out_seen)
{
    uint64_t now = snapshot_now(t);
    uint32_t stamp;
    Status st = fetch_at(cx, t, tb, shape, tid, now, columns, n, out_values, &stamp, out_found);
    if (st == ST_OK) {
        out_seen->ts.v = now;
    }
    return st;
}

/* The row's page is latched. Rollback and purge free a row's slot before its long values, so those are there. */
static Status read_long_value(Ctx *cx, TxnTable *tb, HeapValue *io_value)
{
    const uint32_t len = io_value->view.len;
    const PageId ref = {io_value->view.ref};
    char *bytes = arena_alloc(cx->arena, len);
    const Status st = bytes != NULL ? long_value_read(cx, overflow_owner(tb->object), ref, len, bytes) : ctx_nomem(cx, len);
    if (st == ST_OK) {
        *io_value = heap_string(bytes, len);
    }
    return st;
}

/* G6. Purge latches the page between coming to the row's delete and freeing any value, so the answer holds under the latch. */
static bool has_lost_values(TxnSystem *ts, const BufFrame *f, unsigned slot, const HeapValue *values, unsigned n)
{
    bool borrows = false;
    for (unsigned i = 0; i < n; i++) {
        borrows |= long_value_is_borrowed(&values[i]);
    }
    if (!borrows) {
        return false;
    }
    epoch_enter(ts->epoch);
    const UndoPtr head = versions_head(page_versions(f), slot);
    const bool is_dead = head == 0 || undo_is_purged(&ts->undo, head);
    epoch_leave(ts->epoch);
    return is_dead;
}

static Status fetch_rival(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, Tid tid, const uint16_t *columns,
                          unsigned n, bool whole, HeapValue *out_values, bool *out_found)
{
    BufFrame *f;
    HeapPage p;
    unsigned slot = 0;
    *out_found = false;
    Status st = row_page_fix(cx, tb, tid_page(tid), LATCH_SHARED, &f);
    if (st != ST_OK) {
        return st == ST_NOT_FOUND ? ST_OK : st;
    }
    st = heap_open(buf_page(f), shape, cx->err, &p);
    *out_found = st == ST_OK && heap_find(&p, tid, &slot);
    if (*out_found && n > 0) {
        st = p.packed ? heap_packed_read(cx, t->ts->store, &p, slot, columns, n, out_values)
                      : read_values(cx, &p, slot, &(Version){.exists = true}, columns, n, out_values);
    }
    *out_found = *out_found && !(st == ST_OK && has_lost_values(t->ts, f, slot, out_values, n));
    for (unsigned i = 0; whole && st == ST_OK && *out_found && i < n; i++) {
        st = out_values[i].state == HEAP_OVERFLOW ? read_long_value(cx, tb, &out_values[i]) : ST_OK;
    }
    buf_unfix(f);
    return st;
}

Status txn_fetch_rival(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, Tid tid, const uint16_t *columns,
                       unsigned n, HeapValue *out_values, bool *out_found)
{
    return fetch_rival(cx, t, tb, shape, tid, columns, n, false, out_values, out_found);
}

Status txn_fetch_rival_whole(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, Tid tid, const uint16_t *columns,
                             unsigned n, HeapValue *out_values, bool *out_found)
{
    return fetch_rival(cx, t, tb, shape, tid, columns, n, true, out_values, out_found);
}

static Status check_place(Ctx *cx, Txn *t, TxnTable *tb, Tid tid, ChainCheck *out)
{
    BufFrame *f;
    HeapPage p;
    unsigned slot;
    *out = (ChainCheck){.verdict = CHAIN_GONE};
    Status st = row_page_fix(cx, tb, tid_page(tid), LATCH_SHARED, &f);
    if (st != ST_OK) {
        return row_page_missed(cx, t, atomic_load(&t->ts->slots[t->slot].ts), st);
    }
    st = heap_open(buf_page(f), NULL, cx->err, &p);
    epoch_enter(t->ts->epoch);
    /* The address may be a cursor's: its moves are known as long as the oldest snapshot of the transaction is. Relaxed: its own. */
    st = st == ST_OK ? snapshot_valid(cx, t->ts, atomic_load_explicit(&t->ts->slots[t->slot].ts, memory_order_relaxed))
                     : st;
    if (st == ST_OK && heap_find(&p, tid, &slot)) {
        st = chain_check(cx, t, f, &p, slot, TXN_SHARE, t->snapshot, out);
    }
    epoch_leave(t->ts->epoch);
    buf_unfix(f);
    return st;
}

Status txn_moved_to(Ctx *cx, Txn *t, TxnTable *tb, Tid tid, Tid *out_tid)
{
    ChainCheck check;
    Status st = check_place(cx, t, tb, tid, &check);
    if (st == ST_OK) {
        *out_tid = check.verdict == CHAIN_MOVED ? check.moved_to : TID_NONE;
    }
    return st;
}

Status txn_went_to(Ctx *cx, Txn *t, TxnTable *tb, Tid tid, Tid *out_tid)
{
    ChainCheck check;
    Status st = check_place(cx, t, tb, tid, &check);
    if (st == ST_OK) {
        *out_tid = check.verdict == CHAIN_GONE ? check.moved_to : TID_NONE;
    }
    return st;
}

Status txn_object_of(Ctx *cx, Txn *t, Tid tid, ObjId *out_object)
{
    BufFrame *f;
    Status st = buf_fix(cx, t->ts->store, tid_page(tid), OBJ_NONE, LATCH_SHARED, &f);
    if (st == ST_OK) {
        out_object->v = page_header_const(buf_page(f))->object;
        buf_unfix(f);
    }
    return st;
}

/* ---- versions that share a slot ---- */

/* G5: a move first updates the old version, only to make its references borrowed ones. That writes no new version. */
static Status is_hand_over(Ctx *cx, const HeapPage *p, unsigned slot, const Version *v, bool *out)
{
    HeapList it;
    uint16_t column;
    uint8_t width;
    HeapValue before, now = heap_null();
    TRY(heap_list_begin(&it, v->lists[0].p, v->lists[0].len, cx->err));
    const Status st = heap_list_next(&it, cx->err, &column, &width, &before);
    if (st == ST_OK && before.state == HEAP_OVERFLOW && column < p->layout->n_columns) {
        TRY(read_values(cx, p, slot, &(Version){.exists = true}, &column, 1, &now));
    }
    *out = long_value_is_borrowed(&now);
    return st == ST_END ? ST_OK : st;
}

static Status visit_slot(Ctx *cx, Txn *t, const BufFrame *f, const HeapPage *p, unsigned slot, uint32_t i, VersionFn fn,
                         void *arg)
{
    const HeapRow row = heap_row(p, slot);
    Version v;
    bool is_same_version = false;
    TRY(resolve(cx, t, versions_head(page_versions(f), slot), t->snapshot, row.deleted, true, &v));
    if (v.exists && v.n_lists == 1) {
        TRY(is_hand_over(cx, p, slot, &v, &is_same_version));
    }
    return v.exists ? fn(arg, cx, i, v.restamped ? v.stamp : row.stamp, v.changed && !is_same_version) : ST_OK;
}

static Status try_visit_versions(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, const Tid *tids, uint32_t n,
                                 VersionFn fn, void *arg)
{
    BufFrame *f;
    HeapPage p;
    Status st = row_page_fix(cx, tb, tid_page(tids[0]), LATCH_SHARED, &f);
    if (st != ST_OK) {
        return row_page_missed(cx, t, t->snapshot, st);
    }
    const ArenaMark mark = arena_mark(cx->arena);
    st = heap_open(buf_page(f), shape, cx->err, &p);
    epoch_enter(t->ts->epoch);
    st = st == ST_OK ? snapshot_valid(cx, t->ts, t->snapshot) : st;
    for (uint32_t i = 0; st == ST_OK && i < n; i++) {
        unsigned slot;
        st = heap_find(&p, tids[i], &slot) ? visit_slot(cx, t, f, &p, slot, i, fn, arg) : ST_OK;
        arena_rewind(cx->arena, mark);
    }
    epoch_leave(t->ts->epoch);
    buf_unfix(f);
    return st;
}

Status visit_versions(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, const Tid *tids, uint32_t n, VersionFn fn,
                      void *arg)
{
    Status st;
    ASSERT(t->snapshot != 0 && n > 0);
    do {
        st = try_visit_versions(cx, t, tb, shape, tids, n, fn, arg);
    } while (reads_again(cx, t, &st));
    return st;
}

/* ---- a page ---- */

typedef struct PageScan {
    Txn *t;
    const HeapPage *p;
    const BufFrame *f;
    const HeapPredicate *preds;
    unsigned n_preds;
    HeapColumnOut *columns;
    unsigned n_columns;
    HeapBatch *out;
    Tid *tids;
    uint64_t *recheck;
} PageScan;

/* The slots with a chain leave the selection; those whose page version is the visible one come back, others are listed. */
typedef struct OldRows {
    unsigned n;
    uint16_t slots[HEAP_SLOTS_MAX];
    /* What the newest record said about the row looked at last goes for all that have it: a bulk insert has one for a page. */
    UndoPtr as_page; /* the page has the visible version, or none */
    UndoPtr absent;  /* there is none, whatever the page has */
} OldRows;

static Status judge_slot(Ctx *cx, PageScan *s, unsigned slot, UndoPtr head, HeapSelection *sel, OldRows *old)
{
    Version v;
    HeapRow row = heap_row(s->p, slot);
    if (!row.used) {
        return ST_OK;
    }
    if (head == old->absent) {
        heap_unselect(sel, slot);
        return ST_OK;
    }
    Status st = resolve(cx, s->t, head, s->t->snapshot, row.deleted, true, &v);
    if (st != ST_OK) {
        return st;
    }
    if (v.by_newest) {
        old->as_page = v.exists || row.deleted ? head : old->as_page;
        old->absent = v.exists || row.deleted ? old->absent : head;
    }
    /* A delete that is not seen yet has left its stamp. */
    v.changed |= v.restamped && s->out->stamps != NULL;
    bool as_is = v.exists && !v.changed;
    if (!as_is && heap_selected(sel, slot)) {
        heap_unselect(sel, slot);
    } else if (as_is) {
        sel->bits[slot / 64] |= UINT64_C(1) << (slot % 64);
    }
    if (v.exists && v.changed) {
        old->slots[old->n++] = (uint16_t)slot;
    }
    return ST_OK;
}

static Status judge_versions(Ctx *cx, PageScan *s, HeapSelection *sel, OldRows *old)
{
    const PageVersions *v = page_versions(s->f);
    Status st = ST_OK;
    const UndoPtr shared = v->shared != NULL ? v->shared->head : 0;
    for (unsigned slot = 0; shared != old->as_page && slot < s->p->n_slots && st == ST_OK; slot++) {
        st = versions_is_shared(v, slot) ? judge_slot(cx, s, slot, shared, sel, old) : ST_OK;
    }
    if (v->dense != NULL) {
        for (unsigned slot = 0; slot < s->p->n_slots && st == ST_OK; slot++) {
            if (v->dense[slot] != 0 && v->dense[slot] != old->as_page) {
                st = judge_slot(cx, s, slot, v->dense[slot], sel, old);
            }
        }
        return st;
    }
    for (unsigned i = 0; i < v->n && st == ST_OK; i++) {
        if (v->heads[i] != old->as_page && v->slots[i] < s->p->n_slots) {
            st = judge_slot(cx, s, v->slots[i], v->heads[i], sel, old);
        }
    }
    return st;
}

/* Puts one reconstructed row behind the rows copied from the page. */
static void emit_value(HeapColumnOut *c, const HeapValue *v, unsigned width, uint32_t row)
{
    unsigned bytes = width == HEAP_STRING ? 16 : heap_width_bytes(width);
    uint64_t bit = UINT64_C(1) << (row % 64);
    if (row % 64 == 0) {
        c->nulls[row / 64] = 0;
    }
    c->nulls[row / 64] &= ~bit;
    memset((uint8_t *)c->data + (size_t)row * bytes, 0, bytes);
    if (v->state == HEAP_NULL) {
        c->nulls[row / 64] |= bit;
        c->any_null = true;
        return;
    }
    memcpy((uint8_t *)c->data + (size_t)row * bytes, v->bytes, bytes);
    if (width == HEAP_STRING && v->state == HEAP_OVERFLOW) {
        if (!c->any_overflow) {
            /* heap_copy leaves the bits alone until there is one. */
            memset(c->overflow, 0, HEAP_WORDS_MAX * sizeof *c->overflow);
            c->any_overflow = true;
        }
        c->overflow[row / 64] |= bit;
    }
}

static Status emit_old(Ctx *cx, PageScan *s, const OldRows *old)
{
    uint16_t *cols = arena_alloc(cx->arena, (s->n_columns + 1u) * sizeof *cols);
    HeapValue *values = arena_alloc(cx->arena, (s->n_columns + 1u) * sizeof *values);
    if (cols == NULL || values == NULL) {
        return ctx_nomem(cx, s->n_columns * sizeof *values);
    }
    for (unsigned c = 0; c < s->n_columns; c++) {
        cols[c] = s->columns[c].column;
    }
    for (unsigned i = 0; i < old->n; i++) {
        bool found;
        uint32_t stamp;
        unsigned slot = old->slots[i];
        Status st =
            fetch_latched(cx, s->t, s->f, s->p, slot, s->t->snapshot, cols, s->n_columns, values, &stamp, &found);
        if (st != ST_OK) {
            return st;
        }
        ASSERT(found);
        uint32_t row = s->out->n_rows++;
        for (unsigned c = 0; c < s->n_columns; c++) {
            s->columns[c].constant = false;
            emit_value(&s->columns[c], &values[c], s->p->layout->columns[cols[c]].width, row);
        }
        if (s->tids != NULL) {
            s->tids[row] = heap_tid(s->p, slot);
        }
        if (s->out->stamps != NULL) {
            s->out->stamps[row] = stamp;
        }
        /* The predicates were not applied to it: the caller evaluates its filter. */
        if (row % 64 == 0) {
            s->recheck[row / 64] = 0;
        }
        s->recheck[row / 64] |= UINT64_C(1) << (row % 64);
    }
    return ST_OK;
}

/* Addresses of the rows that were copied, and marks for those that a predicate left undecided. */
static void name_rows(PageScan *s, const HeapSelection *sel, const HeapSelection *undecided)
{
    uint32_t row = 0;
    uint64_t any = 0;
    for (unsigned w = 0; w < sel->n_words; w++) {
        any |= undecided->bits[w];
    }
    for (unsigned w = 0; w < sel->n_words && (any != 0 || s->tids != NULL); w++) {
        for (uint64_t bits = sel->bits[w]; bits != 0; bits &= bits - 1, row++) {
            unsigned slot = w * 64 + (unsigned)__builtin_ctzll(bits);
            if (s->tids != NULL) {
                s->tids[row] = heap_tid(s->p, slot);
            }
            if (heap_selected(undecided, slot)) {
                s->recheck[row / 64] |= UINT64_C(1) << (row % 64);
            }
        }
    }
}

/*
 * Reconstructed rows follow the copied ones. A writer that took them in that order would lock the free rows of a page first and then wait for
 * the busy ones, and deadlock with another that goes the same way. So all rows after the first reconstructed one join the list, in slot order.
 * Of a packed page all rows do: they are read one by one.
 */
static void keep_slot_order(const HeapPage *p, HeapSelection *sel, OldRows *old)
{
    unsigned first = p->packed ? 0 : p->n_slots;
    for (unsigned i = 0; i < old->n; i++) {
        const unsigned slot = old->slots[i];
        sel->bits[slot / 64] |= UINT64_C(1) << (slot % 64);
        first = slot < first ? slot : first;
    }
    old->n = 0;
    for (unsigned slot = first; slot < p->n_slots; slot++) {
        if (heap_selected(sel, slot)) {
            heap_unselect(sel, slot);
            old->slots[old->n++] = (uint16_t)slot;
        }
    }
}

static Status scan_latched(Ctx *cx, PageScan *s)
{
    HeapSelection sel;
    HeapSelection undecided = {0};
    OldRows old;
    old.n = 0;
    old.as_page = old.absent = 0;
    Status st = ST_OK;
    (void)heap_select_live(s->p, &sel);
    if (page_versions(s->f) != NULL) {
        st = judge_versions(cx, s, &sel, &old);
    }
    if (st != ST_OK) {
        return st;
    }
    undecided.n_words = sel.n_words;
    if (s->n_preds > 0 && !s->p->packed) {
        const unsigned visible = heap_selection_count(&sel);
        s->out->n_rejected = visible - heap_filter(s->p, s->preds, s->n_preds, &sel, &undecided);
    }
    if (s->tids != NULL || s->p->packed) {
        keep_slot_order(s->p, &sel, &old);
    }
    st = heap_copy(s->p, &sel, s->columns, s->n_columns, cx->err, s->out);
    if (st != ST_OK) {
        return st;
    }
    const uint32_t row = s->out->n_rows;
    memset(s->recheck, 0, HEAP_WORDS_MAX * sizeof *s->recheck);
    name_rows(s, &sel, &undecided);
    for (unsigned c = 0; c < s->n_columns && old.n > 0; c++) {
        /* Room for old rows behind: whole words beyond those copied begin empty. */
        HeapColumnOut *o = &s->columns[c];
        if (o->any_overflow) {
            memset(o->overflow + (row + 63) / 64, 0, (HEAP_WORDS_MAX - (row + 63) / 64) * sizeof *o->overflow);
        }
    }
    return old.n > 0 ? emit_old(cx, s, &old) : ST_OK;
}

static Status try_scan_page(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, uint32_t ordinal,
                     const HeapPredicate *preds, unsigned n_preds, HeapColumnOut *columns, unsigned n_columns,
                     HeapBatch *out_batch, Tid *out_tids, uint64_t *recheck, bool *out_more)
{
    PageId id;
    BufFrame *f;
    HeapPage p;
    ASSERT(t->snapshot != 0);
    out_batch->n_rows = out_batch->n_rejected = 0;
    out_batch->strings_used = 0;
    *out_more = ordinal < object_page_count(tb->object);
    if (!*out_more || !object_page_at(tb->object, ordinal, &id)) {
        return row_page_missed(cx, t, t->snapshot, ST_NOT_FOUND);
    }
    Status st = table_page_fix(cx, t->ts, id, tb->ref.id, LATCH_SHARED, &f);
    if (UNLIKELY(st == ST_CORRUPTED)) {
        err_clear(cx->err);
        st = row_page_find(cx, t->ts, tb->object, id, LATCH_SHARED, &f);
    }
    if (st != ST_OK) {
        return row_page_missed(cx, t, t->snapshot, st);
    }
    if (page_header_const(buf_page(f))->type == PAGE_TABLE) {
        st = heap_open(buf_page(f), shape, cx->err, &p);
        if (st == ST_OK) {
            PageScan s = {.t = t,
                          .p = &p,
                          .f = f,
                          .preds = preds,
                          .n_preds = n_preds,
                          .columns = columns,
                          .n_columns = n_columns,
                          .out = out_batch,
                          .tids = out_tids,
                          .recheck = recheck};
            epoch_enter(t->ts->epoch);
            st = snapshot_valid(cx, t->ts, t->snapshot);
            st = st == ST_OK ? scan_latched(cx, &s) : st;
            epoch_leave(t->ts->epoch);
        }
        /* A crash loses space classes, and an earlier release did not note this one. */
        if (st == ST_OK && p.n_used == 0) {
            object_note_empty(cx, tb->object, f);
        }
    } else {
        st = row_page_missed(cx, t, t->snapshot, ST_NOT_FOUND);
    }
    if (buf_is_frozen(f) && page_versions(f) == NULL) {
        buf_note_unversioned(f);
    }
    buf_unfix(f);
    return st;
}

Status txn_scan_page(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, uint32_t ordinal,
                     const HeapPredicate *preds, unsigned n_preds, HeapColumnOut *columns, unsigned n_columns,
                     HeapBatch *out_batch, Tid *out_tids, uint64_t *recheck, bool *out_more)
{
    Status st;
    do {
        st = try_scan_page(cx, t, tb, shape, ordinal, preds, n_preds, columns, n_columns, out_batch, out_tids, recheck,
                           out_more);
    } while (reads_again(cx, t, &st));
    ctx_count(cx, COUNT_ROWS_SCANNED, out_batch->n_rows + out_batch->n_rejected);
    return st;
}

/* ---- the image of a page ---- */

static Status restore_version(PageImage *image, uint16_t slot, bool deleted, const Version *v)
{
    if (deleted) {
        TRY(private_page_undelete(image->page, slot, v->stamp, image->scratch, NULL));
    }
    for (unsigned i = 0; i < v->n_lists; i++) {
        const Str list = {(const char *)v->lists[i].p, v->lists[i].len};
        TRY(private_page_restore(image->page, slot, list, v->stamp, image->scratch, NULL));
    }
    return ST_OK;
}

static Status roll_back_slot(Ctx *cx, Txn *t, const BufFrame *f, const HeapPage *p, uint16_t slot, PageImage *image)
{
    const HeapRow row = heap_row(p, slot);
    Version v;
    if (!row.used) {
        return ST_OK;
    }
    TRY(resolve(cx, t, versions_head(page_versions(f), slot), t->snapshot, row.deleted, true, &v));
    if (v.exists && !p->packed && restore_version(image, slot, row.deleted, &v) == ST_OK) {
        return ST_OK;
    }
    if (v.exists) {
        image->left_out[image->n_left_out++] = heap_tid(p, slot);
    }
    return private_page_free(image->page, slot, image->scratch, cx->err);
}

static Status image_latched(Ctx *cx, Txn *t, BufFrame *f, PageImage *out)
{
    const ArenaMark mark = arena_mark(cx->arena);
    HeapPage p;
    TRY(snapshot_valid(cx, t->ts, t->snapshot));
    TRY(heap_open(buf_page(f), NULL, cx->err, &p));
    memcpy(out->page, p.page, PAGE_BYTES);
    out->n_left_out = 0;
    const bool is_as_seen = page_versions(f) == NULL && p.n_deleted == 0 && !p.packed;
    for (uint16_t slot = 0; !is_as_seen && slot < p.n_slots; slot++) {
        TRY(roll_back_slot(cx, t, f, &p, slot, out));
        arena_rewind(cx->arena, mark);
    }
    return ST_OK;
}

Status page_image_read(Ctx *cx, Txn *t, TxnTable *tb, PageId id, PageImage *out)
{
    Status st;
    ASSERT(t->snapshot != 0);
    do {
        BufFrame *f;
        TRY(row_page_fix(cx, tb, id, LATCH_SHARED, &f));
        epoch_enter(t->ts->epoch);
        st = image_latched(cx, t, f, out);
        epoch_leave(t->ts->epoch);
        buf_unfix(f);
    } while (reads_again(cx, t, &st));
    return st;
}
