/*
 * storage/object/release.c: releasing an object's unused extents to the store (shrink.h).
 *
 * The file may have older states of their pages, with rows that have been deleted since. Those pages still name a live
 * table, so a late reader or a repair would believe them. Hence they are erased before their frames are discarded (Q3).
 */
#include "base/try.h"
#include "storage/follow/follow_int.h"
#include "storage/frozen/frozen_int.h"
#include "storage/object/shrink_int.h"

enum { EXTENT_BYTES = EXTENT_PAGES * PAGE_BYTES, GAP_CHANGE_BYTES = 8 };
STATIC_ASSERT((int)DW_PAGES_LEAST >= (int)EXTENT_PAGES, "the page writer's buffer takes an extent");

/* ---- erasing, under writer.mutex ---- */

/* It may fail or do nothing: zero_pages_locked makes sure. */
static void punch_locked(Store *s, uint32_t extent)
{
    const Status st = file_punch(s->data, (uint64_t)extent * EXTENT_BYTES, EXTENT_BYTES, NULL);
    (void)st;
}

/* Overwrites the pages that are not newer than `lsn`. */
static Status zero_pages_locked(Ctx *cx, Store *s, uint32_t extent, Lsn lsn)
{
    const uint64_t offset = (uint64_t)extent * EXTENT_BYTES;
    TRY(file_read(s->data, writer_copies(s), EXTENT_BYTES, offset, cx->err));
    for (size_t at = 0; at < EXTENT_BYTES; at += PAGE_BYTES) {
        uint8_t *page = writer_copies(s) + at;
        if (page_header(page)->lsn <= lsn.v && !page_all_zero(page)) {
            memset(page, 0, PAGE_BYTES);
            TRY(file_write(s->data, page, PAGE_BYTES, offset + at, cx->err));
        }
    }
    return ST_OK;
}

static Status erase_locked(Ctx *cx, Store *s, const WalPage *change, Lsn lsn)
{
    TRY(holes_raise_page_mark_locked(cx, s, lsn_min(lsn, wal_durable(s))));
    for (uint32_t i = 0; i < extent_change_count(change); i++) {
        punch_locked(s, extent_change_at(change, i).extent);
        TRY(zero_pages_locked(cx, s, extent_change_at(change, i).extent, LSN_MAX));
    }
    return file_sync(s->data, cx->err);
}

static void erasure_begin(Store *s)
{
    writer_lock(s);
    atomic_fetch_add(&s->space.erasures, 1);
}

static void erasure_end(Store *s)
{
    atomic_fetch_add(&s->space.erasures, 1);
    writer_end_batch(s);
}

Status extents_erase(Ctx *cx, Store *s, const WalPage *change, Lsn lsn)
{
    SYNC_POINT("shrink.before_erase");
    erasure_begin(s);
    const Status st = erase_locked(cx, s, change, lsn);
    if (st != ST_OK) {
        store_set_read_only(s, cx->err);
    }
    erasure_end(s);
    TRY(st);
    for (uint32_t i = 0; i < extent_change_count(change) * EXTENT_PAGES; i++) {
        buf_discard(s, extent_page(extent_change_at(change, i / EXTENT_PAGES).extent, i % EXTENT_PAGES));
    }
    erasure_begin(s); /* the page writer may have written some free pages meanwhile */
    for (uint32_t i = 0; i < extent_change_count(change); i++) {
        punch_locked(s, extent_change_at(change, i).extent);
    }
    erasure_end(s);
    return ST_OK;
}

Status extent_erase_again(Ctx *cx, Store *s, uint32_t extent, Lsn lsn, bool stays_free)
{
    uint64_t file_bytes = 0;
    TRY(file_size(s->data, cx->err, &file_bytes));
    if (extent >= file_bytes / EXTENT_BYTES) {
        return ST_OK;
    }
    erasure_begin(s);
    if (stays_free) {
        punch_locked(s, extent);
    }
    const Status st = zero_pages_locked(cx, s, extent, lsn);
    erasure_end(s);
    return st;
}

/* ---- the record ---- */

/* Extents of one unit and one extent map. All their pages are reserved for the release. */
typedef struct Release {
    StoreObject *object;
    uint32_t n;
    uint32_t indexes[RELEASE_EXTENTS_MAX];
    uint32_t extents[RELEASE_EXTENTS_MAX];
    uint8_t changes[RELEASE_EXTENTS_MAX * EXTENT_CHANGE_BYTES];
    Lsn lsn;
} Release;

/* Returns the index at which the next record begins. */
static uint32_t reserve_unused(Release *r, uint32_t index, uint32_t to, bool at_once)
{
    StoreObject *o = r->object;
    spin_lock(&o->lock);
    for (; index < to; index++) {
        struct ObjectExtent *e = &o->extents[index];
        if (e->busy == 0 && (e->is_idle || at_once) && frozen_get(o->store, e->extent).group.v == 0) {
            if (r->n > 0 && !page_eq(extent_map_page(e->extent), extent_map_page(r->extents[0]))) {
                break;
            }
            e->busy = UINT64_MAX;
            o->n_free -= EXTENT_PAGES;
            r->indexes[r->n] = index;
            r->extents[r->n++] = e->extent;
        } else if (e->used == 0 && e->extent != EXTENT_GAP && !e->is_idle) {
            atomic_store(&o->is_due, true);
        }
        e->is_idle = e->busy == e->used;
    }
    spin_unlock(&o->lock);
    return index;
}

static void unreserve(const Release *r)
{
    for (uint32_t i = 0; i < r->n * EXTENT_PAGES; i++) {
        const uint32_t ordinal = extent_start(r->indexes[i / EXTENT_PAGES]) + i % EXTENT_PAGES;
        object_unreserve(r->object, &ordinal, 1);
    }
}

/* Q2 */
static Status log_latched(Ctx *cx, StoreOp *op, Release *r, BufFrame *unit, BufFrame *map)
{
    uint8_t gaps[RELEASE_EXTENTS_MAX * GAP_CHANGE_BYTES];
    for (size_t i = 0; i < r->n; i++) {
        const ExtentEntry entry = extent_entry(buf_page(map), r->extents[i]);
        if (entry.state != EXTENT_OWNED || entry.owner != r->object->ref.id.v || entry.group_pages != 0) {
            return page_damaged(cx, op->store, buf_page_id(map), OBJ_NONE, "it contradicts the map of an object");
        }
        (void)map_op(gaps + i * GAP_CHANGE_BYTES, MAP_SET_EXTENT, 0, extent_in_unit(r->indexes[i]), 0, EXTENT_GAP);
        extent_change(r->changes + i * EXTENT_CHANGE_BYTES, r->extents[i], EXTENT_FREE, 0, 0);
    }
    const LogPage pages[] = {
        {.frame = unit, .redo = REDO_OBJECT_MAP, .data = gaps, .len = r->n * GAP_CHANGE_BYTES},
        {.frame = map, .redo = REDO_EXTENT_MAP, .data = r->changes, .len = r->n * EXTENT_CHANGE_BYTES}};
    r->lsn = store_log(op, WAL_RELEASE, 0, TXN_NONE, pages, ARRAY_LEN(pages), NULL, 0);
    for (uint32_t i = 0; i < r->n; i++) {
        object_set_extent(r->object, r->indexes[i], EXTENT_GAP);
    }
    return ST_OK;
}

static Status log_admitted(Ctx *cx, StoreOp *op, Release *r)
{
    StoreObject *o = r->object;
    BufFrame *unit = NULL, *map = NULL;
    uint16_t unused = 0;
    TRY(buf_fix(cx, o->store, object_map_of(o, extent_start(r->indexes[0]), &unused), o->ref.id, LATCH_EXCLUSIVE,
                &unit));
    Status st = buf_fix(cx, o->store, extent_map_page(r->extents[0]), OBJ_NONE, LATCH_EXCLUSIVE, &map);
    if (st == ST_OK) {
        st = log_latched(cx, op, r, unit, map);
        buf_unfix(map);
    }
    buf_unfix(unit);
    return st;
}

static Status log_release(Ctx *cx, Release *r)
{
    const OpNeed need = {.wal_bytes = wal_record_bytes(2, r->n * (GAP_CHANGE_BYTES + EXTENT_CHANGE_BYTES)),
                         .frames = 2};
    StoreOp op;
    mutex_lock(&r->object->grow_mutex);
    Status st = op_begin(cx, r->object->store, &need, &op);
    if (st == ST_OK) {
        st = log_admitted(cx, &op, r);
        op_end(&op);
    }
    if (st != ST_OK) {
        unreserve(r);
    }
    mutex_unlock(&r->object->grow_mutex);
    return st;
}

/* A failure stops the store or makes it read-only, and the next start finishes the work. */
static Status hand_over(Ctx *cx, const Release *r)
{
    Store *s = r->object->store;
    const WalPage change = {.id = extent_map_page(r->extents[0]),
                            .redo = REDO_EXTENT_MAP,
                            .data = r->changes,
                            .len = r->n * EXTENT_CHANGE_BYTES};
    TRY(wal_wait(cx, s, r->lsn));
    TRY(extents_erase(cx, s, &change, r->lsn));
    for (uint32_t i = 0; i < r->n; i++) {
        frozen_forget(s, r->extents[i]);
        space_untake_extent(s, r->extents[i]);
    }
    return ST_OK;
}

Status extents_release(Ctx *cx, StoreObject *o, uint32_t from, uint32_t to, bool at_once)
{
    ASSERT(to - from <= RELEASE_EXTENTS_MAX);
    while (from < to && object_freezing_begin(o)) {
        Release r = {.object = o};
        from = reserve_unused(&r, from, to, at_once);
        const Status st = r.n > 0 ? log_release(cx, &r) : ST_OK;
        object_freezing_end(o);
        TRY(st);
        if (r.n > 0) {
            TRY(hand_over(cx, &r));
        }
    }
    return ST_OK;
}
