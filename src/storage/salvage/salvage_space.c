/*
 * storage/salvage/salvage_space.c: the extent maps during a salvage. They are not trusted: they are cleared at its start, and at
 * its end they are made anew from the maps of the objects that are kept. So are the pages of those objects' slots.
 */
#include "base/minmax.h"
#include "base/try.h"
#include "storage/frozen/frozen_int.h"
#include "storage/salvage/salvage_int.h"
#include "storage/object/slots_int.h"

enum { EXTENT_BYTES = EXTENT_PAGES * PAGE_BYTES };

/* Makes the map of the n extents from `first` on anew. `entries` NULL: all free. */
static Status log_map(Ctx *cx, Store *s, uint32_t first, const ExtentEntry *entries, uint32_t n)
{
    uint8_t data[MAP_EXTENTS * EXTENT_CHANGE_BYTES];
    uint32_t len = EXTENT_CHANGE_BYTES;
    StoreOp op;
    BufFrame *f;
    extent_change(data, first, EXTENT_SYSTEM, 0, 1);
    for (uint32_t i = 1; entries != NULL && i < n; i++, len += EXTENT_CHANGE_BYTES) {
        const ExtentEntry *e = &entries[first + i];
        extent_change(data + len, first + i, (ExtentState)e->state, e->owner, e->used);
    }
    TRY(op_begin(cx, s, &(OpNeed){.wal_bytes = wal_record_bytes(1, len), .frames = 1}, &op));
    Status st = buf_fix_new(cx, s, extent_map_page(first), &f);
    if (st == ST_OK) {
        const LogPage map = {.frame = f, .redo = REDO_EXTENT_MAP, .flags = WAL_PAGE_INIT, .data = data, .len = len};
        (void)store_log(&op, WAL_SPACE, 0, TXN_NONE, &map, 1, NULL, 0);
        buf_unfix(f);
    }
    op_end(&op);
    return st;
}

static Status log_maps(Ctx *cx, Store *s, const ExtentEntry *entries)
{
    const uint32_t total = s->space.n_extents;
    for (uint32_t first = 0; first < total; first += MAP_EXTENTS) {
        TRY(log_map(cx, s, first, entries, MIN(total - first, MAP_EXTENTS)));
    }
    return ST_OK;
}

/* The bitmaps in memory stay empty, so none of the extents that the maps now call free is handed out. */
Status salvage_clear_space(Ctx *cx, Store *s)
{
    TRY(space_load_as_full(cx, s, s->survey->n_extents));
    frozen_load_surveyed(s);
    return log_maps(cx, s, NULL);
}

typedef struct Claims {
    ExtentEntry *entries;
    uint32_t n;
    bool conflict;     /* something is claimed twice, or does not exist */
    U64Map slot_pages; /* page -> its SlotsPage, with the objects that are kept */
} Claims;

static void claim_page(Claims *c, PageId page)
{
    const uint64_t extent = page_number(page) / EXTENT_PAGES;
    const uint64_t bit = UINT64_C(1) << (page_number(page) % EXTENT_PAGES);
    if (extent >= c->n || c->entries[extent].state == EXTENT_OWNED || (c->entries[extent].used & bit) != 0) {
        c->conflict = true;
        return;
    }
    c->entries[extent].state = EXTENT_SHARED;
    c->entries[extent].used |= bit;
}

static void claim_extent(Claims *c, uint32_t extent, ObjId owner)
{
    if (extent >= c->n || c->entries[extent].state != EXTENT_FREE) {
        c->conflict = true;
        return;
    }
    c->entries[extent] = (ExtentEntry){.owner = owner.v, .state = EXTENT_OWNED};
}

static Status claim_header(Ctx *cx, Claims *c, const StoreObject *o)
{
    BufFrame *f;
    TRY(buf_fix(cx, o->store, object_header(o), o->ref.id, LATCH_SHARED, &f));
    const ObjectHeaderPage *h = (const ObjectHeaderPage *)(const void *)buf_page(f);
    for (uint32_t i = 0; i < o->dirs_made; i++) {
        claim_page(c, (PageId){h->dirs[i]});
    }
    buf_unfix(f);
    claim_page(c, object_header(o));
    return ST_OK;
}

/* The old page is read only for an object without a header: it may be damaged. */
static Status claim_slot(Ctx *cx, Claims *c, StoreObject *o)
{
    Budget *budget = o->store->budget;
    uint64_t at = 0;
    if (!u64map_get(&c->slot_pages, object_home(o->ref).v, &at)) {
        SlotsPage *fresh = mem_alloc0(budget, sizeof *fresh);
        at = (uintptr_t)fresh;
        if (fresh == NULL || !u64map_put(&c->slot_pages, object_home(o->ref).v, at)) {
            mem_free(budget, fresh, fresh != NULL ? sizeof *fresh : 0);
            return ctx_nomem(cx, sizeof *fresh);
        }
        claim_page(c, object_home(o->ref));
    }
    SlotsPage *page = (SlotsPage *)(uintptr_t)at;
    if (slot_number(o->ref) >= PAGE_SLOTS || page->slots[slot_number(o->ref)].object != 0) {
        c->conflict = true;
        return ST_OK;
    }
    Slot *slot = &page->slots[slot_number(o->ref)];
    *slot = (Slot){.object = o->ref.id.v, .header = object_header(o).v};
    return slot->header == 0 ? object_read_user(cx, o, slot->user) : ST_OK;
}

static Status claim_all_of(Ctx *cx, Claims *c, StoreObject *o)
{
    TRY(object_has_slot(o->ref) ? claim_slot(cx, c, o) : ST_OK);
    TRY(object_header(o).v != 0 ? claim_header(cx, c, o) : ST_OK);
    for (uint32_t i = 0; i < o->n_singles; i++) {
        claim_page(c, o->singles[i]);
    }
    for (size_t i = 0; i < o->maps.n; i++) {
        claim_page(c, o->maps.v[i]);
    }
    for (uint32_t i = 0; i < o->n_extents; i++) {
        if (o->extents[i].extent != EXTENT_GAP) {
            claim_extent(c, o->extents[i].extent, o->ref.id);
        }
    }
    return c->conflict || o->mapless ? err_set(cx->err, ST_CORRUPTED, "object %llu claims pages that are not its own",
                                               (unsigned long long)o->ref.id.v)
                                     : ST_OK;
}

static Status claim_objects(Ctx *cx, Store *s, const U64Map *objects, Claims *c)
{
    size_t cursor = 0;
    ObjectRef ref;
    while (u64map_next(objects, &cursor, &ref.id.v, &ref.header.v)) {
        StoreObject *o;
        TRY(object_open(cx, s, ref, &o));
        Status st = claim_all_of(cx, c, o);
        object_close(o);
        TRY(st);
    }
    return ST_OK;
}

/* One record for each slot; the first clears the page. */
static Status log_slots(Ctx *cx, Store *s, PageId id, const SlotsPage *page)
{
    uint8_t data[SLOT_DATA_MAX];
    StoreOp op;
    BufFrame *f = NULL;
    TRY(op_begin(cx, s, &(OpNeed){.wal_bytes = PAGE_SLOTS * wal_record_bytes(1, sizeof data), .frames = 1}, &op));
    const Status st = buf_fix_new(cx, s, id, &f);
    for (unsigned i = 0; st == ST_OK && i < PAGE_SLOTS; i++) {
        LogPage change = slot_change(f, i, &page->slots[i], data);
        change.flags = i == 0 ? WAL_PAGE_INIT : 0;
        (void)store_log(&op, WAL_SPACE, 0, TXN_NONE, &change, 1, NULL, 0);
    }
    if (st == ST_OK) {
        buf_unfix(f);
    }
    op_end(&op);
    return st;
}

static Status log_slot_pages(Ctx *cx, Store *s, const Claims *c)
{
    size_t cursor = 0;
    uint64_t id, at;
    while (u64map_next(&c->slot_pages, &cursor, &id, &at)) {
        TRY(log_slots(cx, s, (PageId){id}, (const SlotsPage *)(uintptr_t)at));
    }
    return ST_OK;
}

static void slot_pages_done(Store *s, Claims *c)
{
    size_t cursor = 0;
    uint64_t id, at;
    while (u64map_next(&c->slot_pages, &cursor, &id, &at)) {
        mem_free(s->budget, (SlotsPage *)(uintptr_t)at, sizeof(SlotsPage));
    }
    u64map_done(&c->slot_pages);
}

/* Extents in use have their blocks (E2), also where the copy of the file was sparse; the others give them back. */
static Status settle_blocks(Ctx *cx, Store *s, const Claims *c)
{
    TRY(salvage_write_all_pages(cx, s));
    for (uint32_t i = 0; i < c->n; i++) {
        const bool in_use = c->entries[i].state != EXTENT_FREE || i % MAP_EXTENTS == 0;
        TRY((in_use ? file_allocate : file_punch)(s->data, (uint64_t)i * EXTENT_BYTES, EXTENT_BYTES, cx->err));
    }
    return file_sync(s->data, cx->err);
}

Status salvage_rebuild_space(Ctx *cx, Store *s, const U64Map *objects)
{
    ASSERT(!s->threads_running);
    TRY(space_reclaim(cx, s, true));
    const size_t bytes = ((size_t)s->space.n_extents + 1) * sizeof(ExtentEntry);
    Claims c = {.entries = mem_alloc0(s->budget, bytes), .n = s->space.n_extents};
    if (c.entries == NULL) {
        return ctx_nomem(cx, bytes);
    }
    u64map_init(&c.slot_pages, s->budget);
    Status st = claim_objects(cx, s, objects, &c);
    if (st == ST_OK) {
        st = log_slot_pages(cx, s, &c);
    }
    if (st == ST_OK) {
        st = log_maps(cx, s, c.entries);
    }
    if (st == ST_OK) {
        st = frozen_restore_entries(cx, s, c.entries);
    }
    if (st == ST_OK) {
        st = settle_blocks(cx, s, &c);
    }
    slot_pages_done(s, &c);
    mem_free(s->budget, c.entries, bytes);
    return st;
}
