/*
 * storage/frozen/objects.c: frozen pages as an object's users see them: by ordinal, in counts, and as work that is left.
 */
#include "storage/frozen/frozen_int.h"

#include "base/try.h"
#include "storage/follow/follow_int.h"

static struct ObjectExtent extent_at(StoreObject *o, uint32_t start)
{
    const uint32_t index = (start - SINGLES_MAX) / EXTENT_PAGES;
    spin_lock(&o->lock);
    ASSERT(start >= SINGLES_MAX && index < o->n_extents);
    const struct ObjectExtent e = o->extents[index];
    spin_unlock(&o->lock);
    return e;
}

uint32_t object_extent_at(StoreObject *o, uint32_t start)
{
    return extent_at(o, start).extent;
}

ExtentView object_extent_view(StoreObject *o, uint32_t start)
{
    const struct ObjectExtent e = extent_at(o, start);
    const FrozenExtent state = frozen_get(o->store, e.extent);
    return (ExtentView){.first_page = extent_page(e.extent, 0),
                        .scannable = state.scannable | state.unsurveyed,
                        .rowless = ~e.used | e.in_groups};
}

/* ---- counts ---- */

static void count_some(StoreObject *o, uint32_t from, uint32_t to, FrozenCounts *io_counts)
{
    Space *sp = &o->store->space;
    spin_lock(&o->lock);
    spin_lock(&sp->lock);
    for (uint32_t i = from; i < to && i < o->n_extents; i++) {
        if (o->extents[i].extent < sp->frozen.n) {
            const FrozenExtent *e = &sp->frozen.extents[o->extents[i].extent];
            io_counts->frozen_pages += (uint32_t)__builtin_popcountll(e->frozen);
            io_counts->group_pages += e->group_pages;
        }
    }
    spin_unlock(&sp->lock);
    spin_unlock(&o->lock);
}

FrozenCounts object_frozen_counts(StoreObject *o)
{
    enum { STEP_EXTENTS = 256 }; /* under one hold of the locks, which each read from disk needs */
    FrozenCounts counts = {0};
    for (uint32_t from = 0; from < o->n_extents; from += STEP_EXTENTS) {
        count_some(o, from, from + STEP_EXTENTS, &counts);
    }
    return counts;
}

/*
 * Pages that have thawed may still be counted. An object is counted again when the store has frozen a thousandth as many pages as
 * it has. So counting costs a constant for each frozen page, and mostly nothing shared is written here.
 */
static FrozenCounts recent_counts(StoreObject *o)
{
    enum { EXTENTS_PER_CHANGE = 16 };
    const uint64_t as_of = o->group_pages_as_of, changes = o->store->space.frozen.group_changes + 1;
    if (as_of == 0 || changes - as_of > o->n_extents / EXTENTS_PER_CHANGE) {
        const FrozenCounts counts = object_frozen_counts(o);
        spin_lock(&o->lock);
        if (o->group_pages_as_of < changes) {
            o->group_pages = counts.group_pages;
            o->frozen_pages = counts.frozen_pages;
            o->group_pages_as_of = changes;
        }
        spin_unlock(&o->lock);
    }
    return (FrozenCounts){.frozen_pages = o->frozen_pages, .group_pages = o->group_pages};
}

uint32_t object_plain_pages(StoreObject *o)
{
    const uint32_t pages = o->n_extents > 0 ? SINGLES_MAX + o->n_extents * EXTENT_PAGES : o->n_singles;
    if (pages <= SINGLES_MAX) {
        return pages;
    }
    /* With few extents, what is not used yet would count for much. */
    const uint32_t unused = o->starts_with_extent ? SINGLES_MAX - o->n_singles + o->n_free : 0;
    const uint32_t others = recent_counts(o).group_pages + unused;
    return pages > others ? pages - others : 0;
}

double object_frozen_share(StoreObject *o)
{
    const double pages = object_plain_pages(o);
    const double frozen = recent_counts(o).frozen_pages;
    return frozen == 0 ? 0 : frozen < pages ? frozen / pages : 1;
}

double object_cold_share(StoreObject *o)
{
    const double pages = object_plain_pages(o);
    const double frames = pool_frames(&o->store->pool);
    return pages <= frames ? 0 : 1 - frames / pages;
}

/* ---- which objects ---- */

void object_allow_freezing(StoreObject *o, bool at_once)
{
    spin_lock(&o->lock);
    o->may_freeze = true;
    o->starts_with_extent = o->starts_with_extent || at_once;
    spin_unlock(&o->lock);
}

static bool is_freezable(StoreObject *o, uint32_t extents)
{
    spin_lock(&o->lock);
    const bool is = o->may_freeze && o->n_extents >= extents;
    spin_unlock(&o->lock);
    return is;
}

/* The next one after `from` in the registry, with a reference. `from` has one, so it is still in its bucket. */
static StoreObject *next_freezable(Store *s, const StoreObject *from, uint32_t extents)
{
    mutex_lock(&s->objects_mutex);
    StoreObject *o = object_next_locked(s, from);
    while (o != NULL && !is_freezable(o, extents)) {
        o = object_next_locked(s, o);
    }
    if (o != NULL) {
        o->refs++;
    }
    mutex_unlock(&s->objects_mutex);
    return o;
}

Status store_each_freezable(Ctx *cx, Store *s, uint32_t extents, Status (*fn)(void *arg, Ctx *cx, StoreObject *o),
                            void *arg)
{
    Status st = ST_OK;
    for (StoreObject *o = next_freezable(s, NULL, extents); o != NULL;) {
        st = fn(arg, cx, o);
        StoreObject *next = st == ST_OK ? next_freezable(s, o, extents) : NULL;
        object_close(o);
        o = next;
    }
    return st;
}

bool object_freezing_begin(StoreObject *o)
{
    mutex_lock(&o->freeze_mutex);
    if (atomic_load(&o->is_dropped)) {
        mutex_unlock(&o->freeze_mutex);
        return false;
    }
    return true;
}

void object_freezing_end(StoreObject *o)
{
    mutex_unlock(&o->freeze_mutex);
}

void object_stop_freezing(Store *s, ObjId id)
{
    StoreObject *o = object_if_open(s, id);
    if (o != NULL) {
        atomic_store(&o->is_dropped, true);
        mutex_lock(&o->freeze_mutex);
        mutex_unlock(&o->freeze_mutex);
        object_close(o);
    }
}

/* ---- which extents ---- */

ExtentAge object_extent_age(StoreObject *o, uint32_t start)
{
    const uint32_t extent = object_extent_at(o, start);
    const FrozenExtent e = extent != EXTENT_GAP ? frozen_get(o->store, extent) : (FrozenExtent){.is_settled = true};
    return (ExtentAge){.changed = e.changed,
                       .is_settled = e.is_settled,
                       .is_mixed = e.is_mixed,
                       .has_group = e.group.v != 0,
                       .frozen = e.frozen,
                       .patched = e.patched};
}

void object_note_age(StoreObject *o, uint32_t start, Lsn changed, bool is_mixed)
{
    Space *sp = &o->store->space;
    const uint32_t extent = object_extent_at(o, start);
    spin_lock(&sp->lock);
    FrozenExtent *e = &sp->frozen.extents[extent];
    e->changed = lsn_max(e->changed, changed);
    e->is_mixed = is_mixed;
    spin_unlock(&sp->lock);
}

/* So that no later run reads the extent again. */
static Status log_settled(Ctx *cx, StoreObject *o, uint32_t extent)
{
    const OpNeed need = {.wal_bytes = wal_record_bytes(1, sizeof(GroupChange)), .frames = 1};
    StoreOp op;
    EntryEdit edit;
    LogPage pages[1];
    TRY(op_begin(cx, o->store, &need, &op));
    const Status st = entry_edit_begin(cx, o, extent, &edit);
    if (st == ST_OK && (extent_entry(buf_page(edit.map), extent).flags & EXTENT_SETTLED) != 0) {
        buf_unfix(edit.map);
    } else if (st == ST_OK) {
        edit.change.entry.flags |= EXTENT_SETTLED;
        (void)entry_edit_log(&op, &edit, pages, 0);
    }
    op_end(&op);
    return st;
}

Status extent_settle(Ctx *cx, StoreObject *o, uint32_t start, Lsn as_of)
{
    Space *sp = &o->store->space;
    const struct ObjectExtent at = extent_at(o, start);
    spin_lock(&sp->lock);
    FrozenExtent *e = &sp->frozen.extents[at.extent];
    const bool settles = lsn_le(e->changed, as_of);
    e->is_settled = settles;
    spin_unlock(&sp->lock);
    return settles && at.used == UINT64_MAX ? log_settled(cx, o, at.extent) : ST_OK;
}
