/*
 * txn/purge/prune.c: taking the versions that nobody sees out from under old snapshots (SNAPSHOTS.md).
 *
 * Key idea (Böttcher, Leis, Neumann, Kemper: Scalable Garbage Collection for In-Memory MVCC Systems, VLDB 2019): the commits between two
 * neighbouring snapshots are seen all together or not at all, so of all their changes to one column of one row only the oldest before image
 * matters. Those records are copied to a lane of *kept* records, under one header with the timestamp of the interval's end, and the chains are
 * linked to the copies. The lanes of the writers can then be freed from their start, as if they had been purged.
 *
 * P1  Nobody reads at a timestamp inside an interval that is pruned: the census lists all that are in use (T2).
 * P2  No chain points to a pruned record when its chunk is freed, so K2 still holds: what is not found is visible to all.
 * P3  Kept records are at the end of their chains, with no lock below them, and their timestamps are not above pruned_to.
 *
 * Intervals go by arrival. A distributed transaction whose shared timestamp is not above the start of its interval is the exception to
 * "all together": each of its changes is kept, with that timestamp, and the newer ones restore what it has written.
 */
#include "base/try.h"
#include "txn/purge/purge.h"
#include "txn/undo/versions_spill.h"

enum {
    LONG_CHAIN =
        8, /* a row with so many records above the interval is remembered, not walked for each of its changes */
    COMPACT_CHUNKS_MIN = 4 /* less is not worth copying again */
};

typedef struct ChainLink {
    UndoPtr ptr, prev;
    uint64_t seen_from;
    bool stays; /* its transaction is running, or has committed after the interval */
} ChainLink;

/* The pruning of the commits in (lower, upper]. */
typedef struct Interval {
    Purge *pg;
    UndoLane *lane; /* for the copies */
    uint64_t lower, upper;
    UndoPtr header; /* of the copies; 0: there is none yet */
    uint64_t copied_bytes;
    VEC(ChainLink) chain; /* of the row at hand, newest first, down to what is kept already */
    U64Map long_rows;
    UndoRec *rec;       /* room for one record of a chain */
    PageId insert_page; /* all inserts into one page share a copy: the last that was used */
    UndoPtr insert;
} Interval;

/* What the records kept for a row in this interval restore. A newer one is needed only if it adds to that. */
typedef struct Restored {
    bool inserted, updated, for_update;
    uint64_t columns[HEAP_COLUMNS_MAX / 64 + 1];
} Restored;

/* ---- which records are needed ---- */

/* Into iv->rec, of a transaction that has ended. Outside the epoch, which would keep a spill from making room. */
static Status load(Ctx *cx, Interval *iv, UndoPtr ptr)
{
    TxnSystem *ts = iv->pg->ts;
    const UndoRec *r;
    epoch_enter(ts->epoch);
    Status st = undo_get(cx, &ts->undo, &iv->pg->second, ptr, &r);
    if (st == ST_OK) {
        ASSERT(r != NULL); /* only this thread frees records */
        memcpy((void *)iv->rec, (const void *)r, r->len);
    }
    epoch_leave(ts->epoch);
    return st;
}

static Status restore_columns(Ctx *cx, const UndoRec *r, Restored *restored, bool *io_adds)
{
    HeapList list;
    HeapValue value;
    uint16_t column;
    uint8_t width;
    Status st = heap_list_begin(&list, undo_payload(r), r->payload_len, cx->err);
    while (st == ST_OK && (st = heap_list_next(&list, cx->err, &column, &width, &value)) == ST_OK) {
        const uint64_t bit = UINT64_C(1) << (column % 64);
        ASSERT(column < HEAP_COLUMNS_MAX);
        *io_adds |= (restored->columns[column / 64] & bit) == 0;
        restored->columns[column / 64] |= bit;
    }
    return st == ST_END ? ST_OK : st;
}

static Status restore(Ctx *cx, const UndoRec *r, Restored *restored, bool *out_adds)
{
    if (r->type == UNDO_INSERT) {
        restored->inserted = *out_adds = !undo_has(r, UNDO_FOR_ALL);
        return ST_OK;
    }
    if (r->type != UNDO_UPDATE) {
        *out_adds = r->type == UNDO_DELETE;
        return ST_OK;
    }
    /* The strength of a change decides for an old snapshot that asks for KEY SHARE. */
    *out_adds = undo_has(r, UNDO_FOR_UPDATE) && !restored->for_update;
    restored->for_update |= *out_adds;
    if (restored->inserted) {
        return ST_OK;
    }
    *out_adds |= !restored->updated;
    restored->updated = true;
    return restore_columns(cx, r, restored, out_adds);
}

static bool is_gone(const Interval *iv, UndoPtr ptr)
{
    return ptr == 0 || undo_is_purged(&iv->pg->ts->undo, ptr);
}

static bool is_in_lane(const Interval *iv, UndoPtr ptr)
{
    return (ptr & UNDO_PTR_TAGS) == iv->lane->tag;
}

/* An earlier pass may have pruned the start of this interval: at most a record for each column. */
static Status restore_kept(Ctx *cx, Interval *iv, UndoPtr ptr, Restored *restored)
{
    for (; !is_gone(iv, ptr); ptr = atomic_load_explicit(&iv->rec->prev_row, memory_order_relaxed)) {
        bool adds;
        TRY(load(cx, iv, ptr));
        if (iv->rec->kept_ts <= iv->lower) {
            break;
        }
        TRY(restore(cx, iv->rec, restored, &adds));
    }
    return ST_OK;
}

/* ---- copies ---- */

static Status begin_copies(Ctx *cx, Interval *iv)
{
    TxnSystem *ts = iv->pg->ts;
    TRY(undo_reserve(cx, &ts->undo, iv->lane, sizeof(UndoHeader)));
    iv->header = undo_append_header(iv->lane, TXN_NONE, iv->upper);
    atomic_fetch_add_explicit(&ts->unpurged, 1, memory_order_relaxed);
    return ST_OK;
}

/* Puts a copy of iv->rec on top of *io_top. That of an insert names no slots: it serves any row of its page. */
static Status copy(Ctx *cx, Interval *iv, uint64_t seen_from, UndoPtr *io_top)
{
    const UndoRec *from = iv->rec;
    const uint32_t payload = from->type == UNDO_UPDATE ? from->payload_len : 0;
    const UndoPtr below = *io_top;
    TRY(iv->header == 0 ? begin_copies(cx, iv) : ST_OK);
    TRY(undo_reserve(cx, &iv->pg->ts->undo, iv->lane, payload));
    UndoRec *r = undo_begin_append(iv->lane, payload, io_top);
    const unsigned flags = atomic_load_explicit(&from->flags, memory_order_relaxed);
    r->type = from->type;
    atomic_init(&r->flags, (uint8_t)((flags & ~(unsigned)UNDO_LOCKS_BELOW) | UNDO_KEPT));
    r->old_stamp = from->old_stamp;
    r->txn = from->txn;
    r->header = iv->header;
    atomic_init(&r->prev_row, below);
    r->tid = from->tid;
    r->moved_to = from->moved_to;
    r->object = from->object;
    r->object_header = from->object_header;
    r->kept_ts = seen_from;
    memcpy(r + 1, undo_payload(from), payload);
    undo_publish(iv->lane, r);
    iv->copied_bytes += r->len;
    return ST_OK;
}

static Status keep_insert(Ctx *cx, Interval *iv, const PageVersions *v, UndoPtr original, UndoPtr *out_top)
{
    if (iv->insert_page.v != v->base.page.v) {
        UndoPtr kept = v->shared != NULL ? v->shared->head : 0;
        const bool candidate = kept != 0 && is_in_lane(iv, kept);
        TRY(candidate ? load(cx, iv, kept) : ST_OK);
        if (!candidate || iv->rec->kept_ts <= iv->lower) {
            kept = 0;
            TRY(load(cx, iv, original));
            TRY(copy(cx, iv, iv->upper, &kept));
        }
        iv->insert_page = v->base.page;
        iv->insert = kept;
    }
    *out_top = iv->insert;
    return ST_OK;
}

/* From the oldest record of iv->chain up. *io_top: what is kept of the row. */
static Status copy_needed(Ctx *cx, Interval *iv, const PageVersions *v, UndoPtr *io_top)
{
    Restored restored = {.inserted = false};
    TRY(restore_kept(cx, iv, *io_top, &restored));
    for (size_t i = iv->chain.n; i-- > 0;) {
        const ChainLink *link = &iv->chain.v[i];
        const bool is_early = link->seen_from <= iv->lower;
        bool adds = false;
        if (!link->stays) {
            TRY(load(cx, iv, link->ptr));
            TRY(restore(cx, iv->rec, is_early ? &(Restored){.inserted = false} : &restored, &adds));
        }
        if (adds) {
            TRY(iv->rec->type == UNDO_INSERT && !is_early ? keep_insert(cx, iv, v, link->ptr, io_top)
                                                          : copy(cx, iv, is_early ? link->seen_from : iv->upper, io_top));
        }
    }
    return ST_OK;
}

/* ---- one row ---- */

/* Fills iv->chain from *io_ptr down, which then is the first kept record, or 0. Inside an epoch. */
static Status list_chain(Ctx *cx, Interval *iv, UndoPtr *io_ptr, size_t *out_staying)
{
    TxnSystem *ts = iv->pg->ts;
    bool deleted = false;
    iv->chain.n = *out_staying = 0;
    while (!is_gone(iv, *io_ptr) && !is_in_lane(iv, *io_ptr)) {
        UndoReader header;
        const UndoRec *r;
        WriterEnd end;
        TRY(undo_head(cx, &ts->undo, &iv->pg->second, *io_ptr, &r));
        TRY(chain_writer_end(cx, ts, &header, r->header, &end));
        const ChainLink link = {*io_ptr, atomic_load_explicit(&r->prev_row, memory_order_acquire),
                                chain_seen_from(r, &end), end.ts == 0 || end.ts > iv->upper};
        ASSERT(link.stays || r->type == UNDO_LOCK || end.ts > iv->lower);
        *io_ptr = link.prev;
        deleted |= r->type == UNDO_DELETE && !link.stays;
        if (deleted && link.stays) {
            continue; /* this lock has followed the row, and purge looks for the delete at the head */
        }
        if (!VEC_PUSH(&iv->chain, link)) {
            return ctx_nomem(cx, iv->chain.n * sizeof link);
        }
        *out_staying += link.stays;
    }
    *io_ptr = is_gone(iv, *io_ptr) ? 0 : *io_ptr;
    return ST_OK;
}

/* From the bottom up: if a write to the file fails, a before image stands in the chain twice, which changes no version. */
static Status relink(Ctx *cx, Interval *iv, BufFrame *f, unsigned slot, UndoPtr top)
{
    TxnSystem *ts = iv->pg->ts;
    PageVersions *v = page_versions(f);
    for (size_t i = iv->chain.n; i-- > 0;) {
        const ChainLink *link = &iv->chain.v[i];
        if (link->stays) {
            TRY(link->prev != top ? undo_set_prev(cx, &ts->undo, link->ptr, top) : ST_OK);
            top = link->ptr;
        }
    }
    if (top == 0) {
        versions_remove(v, slot);
        return ST_OK;
    }
    TRY(versions_is_shared(v, slot) ? versions_reserve(cx, ts, f, v->object, 1) : ST_OK);
    versions_set(v, slot, top);
    return ST_OK;
}

/* All changes of the row in the interval at once; for the others of them nothing is left to do. */
static Status prune_row(Ctx *cx, Interval *iv, BufFrame *f, unsigned slot)
{
    const PageVersions *v = page_versions(f);
    const Tid place = tid_make(v->base.page, slot, 0);
    UndoPtr top = versions_head(v, slot);
    size_t staying;
    uint64_t unused;
    if (top == 0 || u64map_get(&iv->long_rows, place.v, &unused)) {
        return ST_OK;
    }
    epoch_enter(iv->pg->ts->epoch);
    Status st = list_chain(cx, iv, &top, &staying);
    epoch_leave(iv->pg->ts->epoch);
    TRY(st);
    if (staying < iv->chain.n) {
        TRY(copy_needed(cx, iv, v, &top));
        TRY(relink(cx, iv, f, slot, top));
    }
    return staying < LONG_CHAIN || u64map_put(&iv->long_rows, place.v, 0) ? ST_OK : ctx_nomem(cx, sizeof place);
}

/* ---- the lanes ---- */

static Status prune_rows(Ctx *cx, Interval *iv, BufFrame *f, const UndoRec *r)
{
    PageVersions *v = page_versions(f);
    for (unsigned i = 0; i < undo_n_slots(r); i++) {
        TRY(prune_row(cx, iv, f, undo_slot(r, i)));
    }
    for (unsigned i = 0; i < undo_n_slots(r) && iv->insert != 0; i++) {
        if (versions_head(v, undo_slot(r, i)) == iv->insert) {
            versions_share(iv->pg->ts, v, undo_slot(r, i));
        }
    }
    return ST_OK;
}

static Status prune_record(Ctx *cx, Interval *iv, const UndoRec *r)
{
    BufFrame *f;
    if (!undo_is_of_rows(r) || undo_has(r, UNDO_DEAD)) {
        return ST_OK;
    }
    TRY(table_page_fix_versions(cx, iv->pg->ts, undo_page(r), &f));
    const PageVersions *v = page_versions(f); /* another object's, if the record's table was dropped */
    Status st = v != NULL && v->object.id.v == r->object ? prune_rows(cx, iv, f, r) : ST_OK;
    versions_trim(iv->pg->ts, f);
    buf_unfix_versions(f);
    SYNC_POINT("prune.record");
    return st;
}

/* The commits of a lane ascend, so those of the interval are at its start. */
static Status unlink_lane(Ctx *cx, Interval *iv, const UndoLane *lane)
{
    const UndoRec *r = iv->pg->rec;
    uint64_t commit_ts = COMMIT_ABORTED;
    UndoCursor at = undo_lane_start(lane);
    for (UndoPtr ptr; (ptr = undo_cursor_record(&at)) != 0; at.offset += r->len) {
        TRY(ctx_poll(cx));
        TRY(purge_read(cx, iv->pg, ptr));
        if (r->type == UNDO_BEGIN) {
            commit_ts = atomic_load_explicit(&((const UndoHeader *)(const void *)r)->commit_ts, memory_order_relaxed);
        }
        if (commit_ts == COMMIT_ABORTED) {
            continue;
        }
        if (commit_ts == 0 || commit_ts > iv->upper) {
            break;
        }
        TRY(prune_record(cx, iv, r));
    }
    return ST_OK;
}

static Status prune_interval(Ctx *cx, Interval *iv)
{
    Purge *pg = iv->pg;
    UndoLane *const lanes = purge_lanes(pg->ts);
    iv->header = iv->insert = iv->copied_bytes = 0;
    iv->insert_page = PAGE_NONE;
    u64map_clear(&iv->long_rows);
    for (const UndoLane *lane = lanes; lane != NULL; lane = lane->next_all) {
        TRY(lane != iv->lane ? unlink_lane(cx, iv, lane) : ST_OK);
    }
    pg->unlinked_to = iv->upper; /* P2 */
    for (UndoLane *lane = lanes; lane != NULL; lane = lane->next_all) {
        TRY(lane != iv->lane ? purge_lane(cx, pg, lane) : ST_OK);
    }
    return ST_OK;
}

static Status prune_intervals(Ctx *cx, Interval *iv, bool compacts)
{
    const Census *c = &iv->pg->census;
    Pruning *p = &iv->pg->ts->pruning;
    for (size_t i = 0; i < c->old.n && c->old.v[i] < c->young; i++) {
        iv->lower = c->old.v[i];
        iv->upper = i + 1 < c->old.n && c->old.v[i + 1] < c->young ? c->old.v[i + 1] : c->young;
        if (iv->upper > iv->lower && iv->upper > p->complete_to) {
            TRY(prune_interval(cx, iv));
            p->complete_to = iv->upper;
            *(compacts || iv->lower == c->horizon ? &p->lasting_bytes : &p->passing_bytes) += iv->copied_bytes;
        }
    }
    return ST_OK;
}

/* ---- a pass ---- */

bool prune_due(const Purge *pg)
{
    return pg->census.young > pg->census.horizon && pg->census.young > pg->ts->pruning.complete_to;
}

/*
 * What was kept for a snapshot other than the oldest is garbage once that snapshot has ended. When such records may be the greater part, the
 * lane of kept records is itself pruned, into the other one. So each byte is copied a constant number of times on average.
 */
static bool begin_compaction(TxnSystem *ts, uint64_t horizon)
{
    Pruning *p = &ts->pruning;
    const uint64_t pruned_to = atomic_load_explicit(&ts->pruned_to, memory_order_relaxed); /* relaxed: purge's own */
    if (horizon >= pruned_to) {
        p->lasting_bytes = p->passing_bytes = 0; /* all that was kept has been purged */
    }
    if (p->complete_to < pruned_to || p->passing_bytes <= p->lasting_bytes + COMPACT_CHUNKS_MIN * ts->undo.fill) {
        return false;
    }
    p->current = !p->current;
    p->complete_to = p->lasting_bytes = p->passing_bytes = 0;
    return true;
}

Status prune(Ctx *cx, Purge *pg)
{
    TxnSystem *ts = pg->ts;
    Pruning *p = &ts->pruning;
    const bool compacts = begin_compaction(ts, pg->census.horizon);
    if (p->lanes[p->current] == NULL) {
        TRY(lane_new(cx, ts, &p->lanes[p->current]));
        p->lanes[p->current]->tag = p->current ? UNDO_PTR_TAGS : UNDO_PTR_KEPT;
    }
    Interval iv = {.pg = pg, .lane = p->lanes[p->current], .chain = {.budget = ts->budget}};
    iv.rec = mem_alloc(ts->budget, UNDO_CHUNK_BYTES);
    if (iv.rec == NULL) {
        return ctx_nomem(cx, UNDO_CHUNK_BYTES);
    }
    u64map_init(&iv.long_rows, ts->budget);
    /* Relaxed: a reader comes to a kept record only by way of a latch that this thread has held since (P3). */
    atomic_store_explicit(&ts->pruned_to, pg->census.young, memory_order_relaxed);
    Status st = prune_intervals(cx, &iv, compacts);
    u64map_done(&iv.long_rows);
    VEC_DONE(&iv.chain);
    mem_free(ts->budget, iv.rec, UNDO_CHUNK_BYTES);
    return st;
}
