/*
 * storage/object/shrink.c: visiting the objects that are due, and freeing their empty table pages (shrink.h).
 *
 * The space classes tell which pages may be empty. The page itself decides, under its exclusive latch.
 */
#include "base/minmax.h"
#include "base/try.h"
#include "storage/follow/follow.h"
#include "storage/frozen/frozen_int.h"
#include "storage/object/shrink_int.h"
#include "storage/object/unlogged.h"
#include "storage/pool/damage.h"
#include "storage/store_feature.h"

enum { SPARSE_SHARE = 4 }; /* a table is mostly empty if it uses less than one ordinal in so many */

typedef struct Visit {
    StoreObject *object;
    const ShrinkRule *rule;
    bool frees_pages;
} Visit;

/* ---- one page ---- */

/* Q1. It also corrects the page's class, or asks for another visit. */
static bool may_free(Ctx *cx, const Visit *v, uint32_t ordinal, BufFrame *f)
{
    const unsigned space_class =
        page_header_const(f->page)->type == PAGE_TABLE ? v->rule->space_class(v->rule->arg, f->page) : 0;
    if (space_class != SPACE_CLASS_EMPTY) {
        object_note_freed(cx, v->object, ordinal, space_class);
        return false;
    }
    if (f->versions != NULL || lsn_lt(v->rule->cold, buf_page_lsn(f))) {
        atomic_store(&v->object->is_due, true);
        return false;
    }
    return true;
}

static Status log_blank(Ctx *cx, StoreOp *op, BufFrame *f)
{
    uint8_t data[16];
    const uint16_t len = map_op(data, MAP_INIT_BLANK, 0, 0, op->object->ref.id.v, 0);
    const LogPage blank = {.frame = f, .redo = REDO_OBJECT_MAP, .flags = WAL_PAGE_INIT, .data = data, .len = len};
    ASSERT(f->versions == NULL);
    if (f->frozen) {
        return page_free_frozen(cx, op, f);
    }
    TRY(op_give_page(cx, op, f));
    (void)store_log(op, WAL_SPACE, 0, TXN_NONE, &blank, 1, NULL, 0);
    return ST_OK;
}

static Status free_if_empty(Ctx *cx, const Visit *v, uint32_t ordinal, PageId id)
{
    StoreObject *o = v->object;
    const OpNeed need = {
        .wal_bytes = wal_record_bytes(2, BLANK_IMAGE_MAX + sizeof(GroupChange)), .frames = 4, .object = o};
    StoreOp op;
    BufFrame *f = NULL;
    SYNC_POINT("shrink.before_free");
    if (page_is_frozen(o->store, id)) {
        TRY(page_allocate(cx, o->store, id));
    }
    TRY(op_begin(cx, o->store, &need, &op));
    Status st = object_fix_page(cx, o, id, LATCH_EXCLUSIVE, &f);
    if (st == ST_OK) {
        st = may_free(cx, v, ordinal, f) ? log_blank(cx, &op, f) : ST_OK;
        buf_unfix(f);
    }
    op_end(&op);
    if (status_is_damage(st)) { /* it may have rows: it stays, and its readers get the error */
        err_clear(cx->err);
        object_note_freed(cx, o, ordinal, 0);
        return ST_OK;
    }
    return st == ST_NOT_FOUND ? ST_OK : st;
}

/* ---- the single pages, or those of an extent: a set of them has a bit for each ordinal from `start` on ---- */

static Status free_pages(Ctx *cx, const Visit *v, uint32_t start, uint64_t pages)
{
    ReadAhead ahead = {0};
    for (; pages != 0; pages &= pages - 1) {
        const uint32_t ordinal = start + (uint32_t)__builtin_ctzll(pages);
        PageId id;
        if (__builtin_popcountll(pages) > EXTENT_PAGES / 4) {
            object_read_ahead(cx, v->object, &ahead, ordinal);
        }
        if (object_page_at(v->object, ordinal, &id)) {
            TRY(free_if_empty(cx, v, ordinal, id));
        }
    }
    return ST_OK;
}

/* A free page has disk blocks and a frozen one has none. So frozen pages are freed only if their row group goes too. */
static Status free_in_extent(Ctx *cx, const Visit *v, uint32_t start, uint64_t empty)
{
    const ExtentAge age = object_extent_age(v->object, start);
    const bool keeps_group = (age.frozen & ~empty) != 0;
    TRY(free_pages(cx, v, start, keeps_group ? empty & ~age.frozen : empty));
    return age.has_group && !keeps_group ? groups_free_unused(cx, v->object, start) : ST_OK;
}

/* The first page stays: a repair knows the catalogs by theirs. */
static Status free_empty_locked(Ctx *cx, const Visit *v, uint32_t start)
{
    uint64_t empty = 0;
    TRY(object_find_empty(cx, v->object, start, &empty));
    return start == 0 ? free_pages(cx, v, 0, empty & ~UINT64_C(1)) : free_in_extent(cx, v, start, empty);
}

static Status free_empty(Ctx *cx, const Visit *v, uint32_t start)
{
    if (!v->frees_pages || !object_freezing_begin(v->object)) {
        return ST_OK;
    }
    const Status st = free_empty_locked(cx, v, start);
    object_freezing_end(v->object);
    return st;
}

/* ---- one object ---- */

/* Otherwise a queue would go on using the last page of its backlog, and keep its length. */
static void limit_filling(StoreObject *o)
{
    spin_lock(&o->lock);
    const uint32_t used = o->n_singles + (o->n_extents - o->n_gaps) * EXTENT_PAGES - o->n_free;
    const bool is_sparse = o->extents_end > 1 && used < extent_start(o->extents_end) / SPARSE_SHARE;
    o->fill_end = !is_sparse ? ORDINAL_NONE : MAX(2 * used, SINGLES_MAX);
    spin_unlock(&o->lock);
}

/* Extents are released a few at a time, before the page writer gets to their blank pages. */
static Status visit_pages(Ctx *cx, const Visit *v)
{
    StoreObject *o = v->object;
    TRY(free_empty(cx, v, 0));
    for (uint32_t from = 0, to = 1, end = o->extents_end; to <= end; to++) {
        TRY(ctx_poll(cx));
        TRY(free_empty(cx, v, extent_start(to - 1)));
        if (to == end || extent_in_unit(to) % RELEASE_EXTENTS_MAX == 0) {
            TRY(extents_release(cx, o, from, to, v->rule->at_once));
            from = to;
        }
    }
    if (v->frees_pages) {
        limit_filling(o);
    }
    return ST_OK;
}

static bool may_shrink(const StoreObject *o)
{
    Store *s = o->store;
    return store_allows(s, STORE_FREED_PAGES) && !store_is_follower(s) && !store_is_salvaged(s) &&
           !atomic_load(&o->is_dropped) && !object_is_abandoned(s, o->ref.id);
}

static Status visit(Ctx *cx, const Visit *v)
{
    StoreObject *o = v->object;
    if (!may_shrink(o)) {
        return ST_OK;
    }
    atomic_store(&o->is_due, false);
    const Status st = visit_pages(cx, v);
    if (status_is_damage(st)) {
        log_error(o->store->log, LOG_WARNING, cx->err, "giving back empty pages");
        err_clear(cx->err);
        return ST_OK;
    }
    if (st != ST_OK) {
        atomic_store(&o->is_due, true);
    }
    return st;
}

Status object_shrink(Ctx *cx, StoreObject *o, const ShrinkRule *rule)
{
    TRY(visit(cx, &(Visit){o, rule, true}));
    /* A row group that was freed may have been in an earlier extent. */
    return rule->at_once && atomic_load(&o->is_due) ? visit(cx, &(Visit){o, rule, true}) : ST_OK;
}

/* ---- the objects that are due ---- */

void object_allow_shrinking(StoreObject *o, bool frees_pages)
{
    atomic_store(&o->frees_pages, frees_pages);
    if (o->n_extents > 0 || (frees_pages && o->n_singles > 1)) {
        atomic_store(&o->is_due, true);
    }
}

void object_note_empty(Ctx *cx, StoreObject *o, const BufFrame *f)
{
    const PageHeader *h = page_header_const(f->page);
    const Lsn cold = lsn_max(o->store->recovered.end, (Lsn){atomic_load(&o->store->space.shrunk_to)});
    if (h->ordinal > 0 && h->lsn <= cold.v && atomic_load(&o->frees_pages)) {
        object_note_space(cx, o, h->ordinal, SPACE_CLASS_EMPTY);
    }
}

bool object_awaits_shrinking(const StoreObject *o)
{
    return atomic_load(&o->is_due) && o->extents_end > 0 && may_shrink(o);
}

/* The next one after `from` in the registry, with a reference. `from` has one, so it is still in its bucket. */
static StoreObject *next_due(Store *s, const StoreObject *from)
{
    mutex_lock(&s->objects_mutex);
    StoreObject *o = object_next_locked(s, from);
    while (o != NULL && !atomic_load(&o->is_due)) {
        o = object_next_locked(s, o);
    }
    if (o != NULL) {
        o->refs++;
    }
    mutex_unlock(&s->objects_mutex);
    return o;
}

Status store_shrink(Ctx *cx, Store *s, const ShrinkRule *rule)
{
    Status st = ST_OK;
    atomic_store(&s->space.shrunk_to, rule->cold.v);
    for (StoreObject *o = next_due(s, NULL); o != NULL;) {
        st = visit(cx, &(Visit){o, rule, atomic_load(&o->frees_pages)});
        StoreObject *next = st == ST_OK ? next_due(s, o) : NULL;
        object_close(o);
        o = next;
    }
    return st;
}
