/*
 * storage/frozen/state.c: which pages are frozen: the entries of the extent maps, and their copy in memory.
 */
#include "storage/frozen/frozen_int.h"

#include "base/try.h"
#include "storage/pool/damage.h"
#include "storage/follow/follow_int.h"

/* ---- the copy in memory ---- */

static size_t state_bytes(size_t n)
{
    return n * sizeof(FrozenExtent) + n / 8;
}

Status frozen_reserve(Ctx *cx, Store *s, size_t n)
{
    Frozen *fr = &s->space.frozen;
    ASSERT(n % 64 == 0);
    if (n <= fr->n) {
        return ST_OK;
    }
    FrozenExtent *extents = mem_alloc0(s->budget, state_bytes(n));
    if (extents == NULL) {
        return ctx_nomem(cx, state_bytes(n));
    }
    uint64_t *unpunched = (uint64_t *)(void *)(extents + n);
    spin_lock(&s->space.lock);
    const Frozen old = *fr;
    if (old.n > 0) {
        memcpy(extents, old.extents, old.n * sizeof *extents);
        memcpy(unpunched, old.unpunched, old.n / 8);
    }
    fr->extents = extents;
    fr->unpunched = unpunched;
    fr->n = n;
    spin_unlock(&s->space.lock);
    mem_free(s->budget, old.extents, state_bytes(old.n));
    return ST_OK;
}

void frozen_done(Store *s)
{
    mem_free(s->budget, s->space.frozen.extents, state_bytes(s->space.frozen.n));
}

FrozenExtent frozen_get(Store *s, uint32_t extent)
{
    const Frozen *fr = &s->space.frozen;
    spin_lock(&s->space.lock);
    const FrozenExtent e = extent < fr->n ? fr->extents[extent] : (FrozenExtent){0};
    spin_unlock(&s->space.lock);
    return e;
}

static void want_punch_locked(Frozen *fr, uint32_t extent, Lsn after)
{
    fr->extents[extent].punch_after = after;
    fr->unpunched[extent / 64] |= UINT64_C(1) << extent % 64;
    fr->may_have_unpunched = true;
}

void frozen_load(Store *s, uint32_t extent, const ExtentEntry *e, bool may_have_blocks)
{
    Frozen *fr = &s->space.frozen;
    const uint64_t unsurveyed = (e->flags & EXTENT_PATCHES) != 0 ? e->used : 0;
    fr->extents[extent] = (FrozenExtent){.frozen = e->used,
                                         .scannable = e->used & ~unsurveyed,
                                         .unsurveyed = unsurveyed,
                                         .group = entry_group(e),
                                         .group_pages = e->group_pages,
                                         .is_settled = (e->flags & EXTENT_SETTLED) != 0};
    if (e->used != 0 && may_have_blocks) {
        want_punch_locked(fr, extent, LSN_NONE);
    }
}

void frozen_load_unknown(Store *s, uint32_t first, uint32_t n)
{
    for (uint32_t extent = first; extent < first + n; extent++) {
        s->space.frozen.extents[extent].is_unknown = true;
    }
}

void frozen_forget(Store *s, uint32_t extent)
{
    spin_lock(&s->space.lock);
    s->space.frozen.extents[extent] = (FrozenExtent){0};
    spin_unlock(&s->space.lock);
}

void frozen_note_change(Store *s, PageId id, Lsn lsn)
{
    Frozen *fr = &s->space.frozen;
    spin_lock(&s->space.lock);
    if (extent_of(id) < fr->n && lsn_lt(lsn, DIRTY_UNLOGGED)) {
        FrozenExtent *e = &fr->extents[extent_of(id)];
        e->changed = lsn_max(e->changed, (Lsn){lsn.v + 1}); /* the record ends beyond its start */
        e->is_settled = false;
    }
    spin_unlock(&s->space.lock);
}

void frozen_apply(Store *s, uint32_t extent, const GroupChange *change)
{
    Frozen *fr = &s->space.frozen;
    spin_lock(&s->space.lock);
    ASSERT(extent < fr->n);
    FrozenExtent *e = &fr->extents[extent];
    e->frozen &= change->entry.used;
    e->scannable &= change->entry.used;
    e->patched &= change->entry.used;
    e->unsurveyed &= change->entry.used;
    if (!page_eq(e->group, entry_group(&change->entry))) { /* the new row group has what the patches had */
        e->patched = e->unsurveyed = 0;
        e->frozen_at = ++fr->group_changes;
    }
    e->group = entry_group(&change->entry);
    fr->group_changes += e->group_pages != change->entry.group_pages;
    e->group_pages = change->entry.group_pages;
    spin_unlock(&s->space.lock);
}

void frozen_mark(BufFrame *f, Lsn lsn)
{
    Store *s = f->pool->store;
    const PageId id = buf_page_id(f);
    ASSERT(buf_latch_mode(f) == LATCH_EXCLUSIVE);
    f->frozen = true;
    /* N4. A batch that fails makes its pages dirty again, without a latch; writing a frozen page does no harm. */
    if (atomic_load(&f->writing) == 0 && atomic_exchange(&f->rec_lsn, 0) != 0) {
        dirty_remove(f);
    }
    spin_lock(&s->space.lock);
    FrozenExtent *e = &s->space.frozen.extents[extent_of(id)];
    e->frozen |= page_bit(id);
    e->frozen_at = ++s->space.frozen.group_changes;
    e->scannable |= f->versions == NULL ? page_bit(id) : 0;
    want_punch_locked(&s->space.frozen, extent_of(id), lsn);
    spin_unlock(&s->space.lock);
}

void frozen_note_patch(Store *s, PageId id, Lsn lsn)
{
    spin_lock(&s->space.lock);
    FrozenExtent *e = &s->space.frozen.extents[extent_of(id)];
    e->patched |= page_bit(id);
    e->scannable &= ~page_bit(id);
    e->unsurveyed &= ~page_bit(id);
    e->patched_at = lsn;
    e->changed = lsn_max(e->changed, lsn);
    e->is_settled = false;
    spin_unlock(&s->space.lock);
}

/* A page that has been patched since its patch was read is not unsurveyed any more. */
void frozen_note_survey(Store *s, uint32_t extent, uint64_t patched)
{
    spin_lock(&s->space.lock);
    FrozenExtent *e = &s->space.frozen.extents[extent];
    e->patched |= e->unsurveyed & patched;
    e->scannable |= e->unsurveyed & ~patched;
    e->unsurveyed = 0;
    e->is_settled = e->is_settled && e->patched == 0;
    spin_unlock(&s->space.lock);
}

bool buf_is_frozen(const BufFrame *f)
{
    return f->frozen;
}

bool page_is_frozen(Store *s, PageId id)
{
    return page_space(id) == SPACE_MAIN && (frozen_get(s, extent_of(id)).frozen & page_bit(id)) != 0;
}

void buf_note_unversioned(const BufFrame *f)
{
    Store *s = f->pool->store;
    const PageId id = buf_page_id(f);
    spin_lock(&s->space.lock);
    FrozenExtent *e = &s->space.frozen.extents[extent_of(id)];
    e->scannable |= e->frozen & ~(e->patched | e->unsurveyed) & page_bit(id);
    spin_unlock(&s->space.lock);
}

uint64_t store_freeze_clock(Store *s)
{
    spin_lock(&s->space.lock);
    const uint64_t next = s->space.frozen.group_changes + 1;
    spin_unlock(&s->space.lock);
    return next;
}

static bool pool_is_full(const BufPool *p)
{
    return atomic_load_explicit(&p->n_free, memory_order_relaxed) <= pool_frames(p) / 32; /* relaxed: a hint */
}

/* Now and then a read rebuilds its page all the same, so a page that is read often soon is in the pool. */
RowSource page_row_source(Store *s, PageId id, uint64_t since)
{
    enum { READS_PER_REBUILD = 64 };
    Frozen *fr = &s->space.frozen;
    RowSource source = ROW_FROM_PAGE;
    if ((since == 0 && !pool_is_full(&s->pool)) || page_space(id) != SPACE_MAIN || buf_resident(s, id)) {
        return source;
    }
    spin_lock(&s->space.lock);
    FrozenExtent *e = extent_of(id) < fr->n ? &fr->extents[extent_of(id)] : NULL;
    if (e != NULL && (e->scannable & page_bit(id)) != 0) {
        source = e->frozen_at < since                      ? ROW_UNCHANGED
                 : ++e->row_reads % READS_PER_REBUILD != 0 ? ROW_FROM_GROUP
                                                           : ROW_FROM_PAGE;
    }
    spin_unlock(&s->space.lock);
    return source;
}

/* ---- entries ---- */

bool group_change_read(const WalPage *change, uint32_t *out_extent, GroupChange *out_change)
{
    if (change->redo != REDO_EXTENT_GROUP || change->len != sizeof *out_change) {
        return false;
    }
    memcpy(out_change, change->data, sizeof *out_change);
    *out_extent = extent_of(change->id) + out_change->index;
    return out_change->index < MAP_EXTENTS;
}

Status redo_extent_group(const WalPage *ref, uint8_t *page, Error *err)
{
    GroupChange change;
    uint32_t extent;
    if (group_change_read(ref, &extent, &change) && page_header_const(page)->type == PAGE_EXTENT_MAP) {
        const ExtentEntry old = extent_entry(page, change.index);
        if (old.state == EXTENT_OWNED && change.entry.state == EXTENT_OWNED && old.owner == change.entry.owner) {
            memcpy(page + PAGE_HEADER_BYTES + change.index * sizeof old, &change.entry, sizeof old);
            return ST_OK;
        }
    }
    return err_set(err, ST_CORRUPTED, "log record for page %llu: bad change of a row group",
                   (unsigned long long)ref->id.v);
}

Status entry_edit_begin(Ctx *cx, StoreObject *o, uint32_t extent, EntryEdit *out_edit)
{
    BufFrame *map = NULL;
    TRY(buf_fix(cx, o->store, extent_map_page(extent), OBJ_NONE, LATCH_EXCLUSIVE, &map));
    const ExtentEntry entry = extent_entry(buf_page(map), extent);
    if (page_header_const(buf_page(map))->type != PAGE_EXTENT_MAP || entry.state != EXTENT_OWNED ||
        entry.owner != o->ref.id.v) {
        buf_unfix(map);
        return page_damaged(cx, o->store, extent_map_page(extent), OBJ_NONE, "it gives an extent to the wrong owner");
    }
    *out_edit = (EntryEdit){.map = map, .extent = extent, .change = {.index = extent % MAP_EXTENTS, .entry = entry}};
    out_edit->change.entry.flags &= EXTENT_PATCHES;
    return ST_OK;
}

Lsn entry_edit_log(StoreOp *op, EntryEdit *edit, LogPage *pages, unsigned n)
{
    pages[n] =
        (LogPage){.frame = edit->map, .redo = REDO_EXTENT_GROUP, .data = &edit->change, .len = sizeof edit->change};
    const Lsn lsn = store_log(op, WAL_SPACE, 0, TXN_NONE, pages, n + 1, NULL, 0);
    frozen_apply(op->store, edit->extent, &edit->change);
    buf_unfix(edit->map);
    return lsn;
}
