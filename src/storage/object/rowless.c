/*
 * storage/object/rowless.c: see rowless.h. The pages share the hint of those that hold row groups.
 */
#include "storage/object/rowless.h"

#include "storage/pool/page_stream.h"
#include "storage/storage_int.h"

/* NULL for a single page. */
static struct ObjectExtent *extent_locked(StoreObject *o, uint32_t ordinal)
{
    const uint32_t index = (ordinal - SINGLES_MAX) / EXTENT_PAGES;
    return ordinal >= SINGLES_MAX && index < o->n_extents ? &o->extents[index] : NULL;
}

static unsigned place_in_extent(uint32_t ordinal)
{
    return (ordinal - SINGLES_MAX) % EXTENT_PAGES;
}

/* A page that was given back keeps its type until it is taken again, which happens under its exclusive latch. */
void object_note_overflow_page(StoreObject *o, const BufFrame *f)
{
    const PageHeader *head = page_header_const(f->page);
    if (head->type != PAGE_OVERFLOW) {
        return;
    }
    const unsigned place = place_in_extent(head->ordinal);
    spin_lock(&o->lock);
    struct ObjectExtent *e = extent_locked(o, head->ordinal);
    if (e != NULL && page_eq(extent_page(e->extent, place), buf_page_id(f))) {
        e->in_groups |= e->used & UINT64_C(1) << place;
    }
    spin_unlock(&o->lock);
}

void object_learn_rowless(Ctx *cx, StoreObject *o, uint32_t ordinal)
{
    PageId id;
    QuietCtx quiet;
    BufFrame *f = NULL;
    if (ordinal >= SINGLES_MAX && object_page_at(o, ordinal, &id) && buf_resident(o->store, id) &&
        buf_try_fix(quiet_ctx(&quiet, cx), o->store, id, o->ref.id, LATCH_SHARED, &f) == ST_OK) {
        object_note_overflow_page(o, f);
        buf_unfix(f);
    }
}

bool object_row_page_at(StoreObject *o, uint32_t ordinal, PageId *out_id)
{
    spin_lock(&o->lock);
    const struct ObjectExtent *e = extent_locked(o, ordinal);
    const bool is_rowless = e != NULL && (e->in_groups >> place_in_extent(ordinal) & 1) != 0;
    spin_unlock(&o->lock);
    return !is_rowless && object_page_at(o, ordinal, out_id);
}
