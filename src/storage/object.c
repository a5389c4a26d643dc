/*
 * storage/object.c: handles of objects: the page sequence in memory, reservations, free-space hints.
 *
 * Ordinals 0..31 are single pages out of shared extents, then 64 per extent. The handle holds extents and bitmaps (12 bytes
 * a MiB), loaded from the header and map pages; class bytes stay on the pages, with the highest class per unit
 * (header, map page) in memory so that a search reads only pages that promise something.
 *
 * J1  used is a subset of busy; a page is used exactly when its class byte is not CLASS_FREE.
 * J2  n_free = pages owned and not busy.
 * J3  A reserved page (busy, not used) belongs to one operation.
 */
#include <stdio.h>

#include "base/try.h"
#include "storage/object/shrink_int.h"
#include "storage/pool/damage.h"
#include "storage/follow/follow_int.h"
#include "storage/object/object_cache.h"
#include "storage/salvage/salvage_int.h"
#include "storage/object/slots_int.h"
#include "storage/object/unlogged.h"

enum { ID_BATCH = 256 };
enum { EXTENT_ROOM_BYTES = sizeof(struct ObjectExtent) + 2 * sizeof(uint32_t) }; /* extent_table follows the extents */

/* ---- ids ---- */

void object_ids_replay(Store *s, uint64_t below)
{
    if (below > s->promised_object) {
        s->promised_object = below;
    }
    /* What was promised may have been used. */
    s->next_object = s->usable_object = s->promised_object;
    atomic_store(&s->first_own_object, s->next_object);
}

bool object_is_abandoned(Store *s, ObjId id)
{
    return object_is_unlogged(id) && object_number(id) < atomic_load(&s->first_own_object);
}

uint64_t object_ids_promised(Store *s)
{
    spin_lock(&s->id_lock);
    uint64_t v = s->promised_object;
    spin_unlock(&s->id_lock);
    return v;
}

static bool take_id(Store *s, ObjId *out_id)
{
    spin_lock(&s->id_lock);
    bool ok = s->next_object < s->usable_object;
    if (ok) {
        out_id->v = s->next_object++;
    }
    spin_unlock(&s->id_lock);
    return ok;
}

/*
 * The promise is raised before its record, the use after it: a checkpoint that begins after the record has the promise in its
 * control file, and no id is in a record that lies before its promise.
 */
static Status promise_ids(Ctx *cx, Store *s)
{
    spin_lock(&s->id_lock);
    uint64_t below = s->usable_object + ID_BATCH;
    s->promised_object = below > s->promised_object ? below : s->promised_object;
    spin_unlock(&s->id_lock);
    OpNeed need = {.wal_bytes = wal_record_bytes(0, sizeof below)};
    StoreOp op;
    Status st = op_begin(cx, s, &need, &op);
    if (st == ST_OK) {
        (void)store_log(&op, WAL_OBJECT_IDS, 0, TXN_NONE, NULL, 0, &below, sizeof below);
        SYNC_POINT("object.ids_promised");
        op_end(&op);
        spin_lock(&s->id_lock);
        s->usable_object = below;
        spin_unlock(&s->id_lock);
    }
    return st;
}

Status object_new_id(Ctx *cx, Store *s, ObjId *out_id)
{
    if (take_id(s, out_id)) {
        return ST_OK;
    }
    Status st = ST_OK;
    mutex_lock(&s->id_mutex);
    while (st == ST_OK && !take_id(s, out_id)) {
        st = promise_ids(cx, s);
    }
    mutex_unlock(&s->id_mutex);
    return st;
}

/* ---- registry ---- */

static uint64_t hash_of(ObjId id)
{
    return id.v * UINT64_C(0x9e3779b97f4a7c15);
}

static size_t bucket_count(const Store *s)
{
    return ARRAY_LEN(s->objects.first) << s->objects.doublings;
}

static StoreObject **buckets_of(Store *s)
{
    return s->objects.buckets != NULL ? s->objects.buckets : s->objects.first;
}

static StoreObject **bucket_of(Store *s, ObjId id)
{
    return buckets_of(s) + (hash_of(id) >> (64 - OBJECT_FIRST_BITS - s->objects.doublings));
}

static void registry_link(Store *s, StoreObject *o)
{
    StoreObject **at = bucket_of(s, o->ref.id);
    while (*at != NULL && hash_of((*at)->ref.id) < hash_of(o->ref.id)) {
        at = &(*at)->next;
    }
    o->next = *at;
    *at = o;
}

/* Without memory the chains only get longer. */
static void registry_grow(Store *s)
{
    const size_t n = bucket_count(s);
    StoreObject **old = buckets_of(s), **larger = mem_alloc0(s->budget, 2 * n * sizeof(StoreObject *));
    if (larger == NULL) {
        return;
    }
    spin_lock(&s->names_lock);
    s->objects.buckets = larger;
    s->objects.doublings++;
    for (size_t i = 0; i < n; i++) {
        for (StoreObject *o = old[i]; o != NULL; o = old[i]) {
            old[i] = o->next;
            registry_link(s, o);
        }
    }
    spin_unlock(&s->names_lock);
    if (old != s->objects.first) {
        mem_free(s->budget, old, n * sizeof(StoreObject *));
    }
}

static void registry_add(Store *s, StoreObject *o)
{
    if (++s->objects.count > bucket_count(s)) {
        registry_grow(s);
    }
    spin_lock(&s->names_lock);
    registry_link(s, o);
    spin_unlock(&s->names_lock);
}

StoreObject *object_next_locked(Store *s, const StoreObject *from)
{
    StoreObject *o = from != NULL ? from->next : NULL;
    StoreObject **bucket = from != NULL ? bucket_of(s, from->ref.id) + 1 : buckets_of(s);
    while (o == NULL && bucket < buckets_of(s) + bucket_count(s)) {
        o = *bucket++;
    }
    return o;
}

static StoreObject *registry_find(Store *s, ObjId id)
{
    StoreObject *o = *bucket_of(s, id);
    while (o != NULL && o->ref.id.v != id.v) {
        o = o->next;
    }
    return o;
}

static StoreObject *object_new(Store *s, ObjectRef ref)
{
    StoreObject *o = mem_alloc0(s->budget, sizeof *o);
    if (o != NULL) {
        o->store = s;
        o->ref = ref;
        o->refs = 1;
        o->fill_end = ORDINAL_NONE;
        mutex_init(&o->load_mutex, RANK_OBJECT_LOAD);
        mutex_init(&o->grow_mutex, RANK_OBJECT_GROW);
        mutex_init(&o->freeze_mutex, RANK_OBJECT_LOAD);
        mutex_init(&o->first_mutex, RANK_OBJECT_LOAD);
        spin_init(&o->lock, RANK_OBJECT);
        o->maps.budget = o->unit_max.budget = s->budget;
    }
    return o;
}

ObjectCache *object_cache(StoreObject *o)
{
    return atomic_load(&o->cache);
}

ObjectCache *object_set_cache(StoreObject *o, ObjectCache *cache)
{
    ObjectCache *first = NULL;
    if (atomic_compare_exchange_strong(&o->cache, &first, cache)) {
        return cache;
    }
    cache->free(cache);
    return first;
}

static void object_destroy(StoreObject *o)
{
    Store *s = o->store;
    ObjectCache *cache = object_cache(o);
    if (cache != NULL) {
        cache->free(cache);
    }
    mem_free(s->budget, o->extents, (size_t)o->cap_extents * EXTENT_ROOM_BYTES);
    VEC_DONE(&o->maps);
    VEC_DONE(&o->unit_max);
    mutex_done(&o->load_mutex);
    mutex_done(&o->grow_mutex);
    mutex_done(&o->freeze_mutex);
    mutex_done(&o->first_mutex);
    mem_free(s->budget, o, sizeof *o);
}

void object_close(StoreObject *o)
{
    if (o == NULL) {
        return;
    }
    Store *s = o->store;
    mutex_lock(&s->objects_mutex);
    bool last = --o->refs == 0 && !object_awaits_shrinking(o);
    if (last) {
        StoreObject **at = bucket_of(s, o->ref.id);
        while (*at != o) {
            at = &(*at)->next;
        }
        spin_lock(&s->names_lock);
        *at = o->next;
        s->objects.count--;
        spin_unlock(&s->names_lock);
    }
    mutex_unlock(&s->objects_mutex);
    if (last) {
        object_destroy(o);
    }
}

StoreObject *object_if_open(Store *s, ObjId id)
{
    mutex_lock(&s->objects_mutex);
    StoreObject *o = registry_find(s, id);
    if (o != NULL) {
        o->refs++;
    }
    mutex_unlock(&s->objects_mutex);
    return o;
}

void object_set_name(StoreObject *o, const char *kind, const char *name)
{
    char text[OBJECT_NAME_BYTES] = {0};
    (void)snprintf(text, sizeof text, "%s \"%s\"", kind, name);
    spin_lock(&o->store->names_lock);
    memcpy(o->name, text, sizeof text);
    spin_unlock(&o->store->names_lock);
}

bool object_name(Store *s, ObjId id, char out[OBJECT_NAME_BYTES])
{
    out[0] = '\0';
    spin_lock(&s->names_lock);
    const StoreObject *o = registry_find(s, id);
    if (o != NULL) {
        memcpy(out, o->name, sizeof o->name);
    }
    spin_unlock(&s->names_lock);
    return out[0] != '\0';
}

void objects_done(Store *s)
{
    for (StoreObject *o = object_next_locked(s, NULL), *next; o != NULL; o = next) {
        next = object_next_locked(s, o);
        if (o->refs == 0) { /* it has awaited shrinking */
            o->refs = 1;
            o->is_due = false;
            object_close(o);
        }
    }
    ASSERT(s->objects.count == 0 || budget_leaks_expected(s->budget)); /* a handle was not closed */
    mem_free(s->budget, s->objects.buckets, s->objects.buckets != NULL ? bucket_count(s) * sizeof(StoreObject *) : 0);
}

/* ---- loading ---- */

static void raise_max(UnitMax *max, unsigned space_class)
{
    uint8_t *of_kind = &max->of_kind[space_class >= SPACE_SECOND_MIN];
    *of_kind = space_class > *of_kind ? (uint8_t)space_class : *of_kind;
}

static struct ObjectExtent *append_extent(StoreObject *o, uint32_t extent)
{
    ASSERT(o->n_extents < o->cap_extents);
    struct ObjectExtent *e = &o->extents[o->n_extents];
    *e = (struct ObjectExtent){.extent = extent};
    if (extent == EXTENT_GAP) {
        e->busy = UINT64_MAX;
        o->n_gaps++;
    } else {
        *extent_table_slot(o, o->extent_table, o->cap_extents, extent) = o->n_extents + 1;
        o->extents_end = o->n_extents + 1;
    }
    o->n_extents++;
    return e;
}

static void load_extent(StoreObject *o, uint32_t extent, const uint8_t *classes, UnitMax *io_max)
{
    struct ObjectExtent *e = append_extent(o, extent);
    if (extent == EXTENT_GAP) {
        return;
    }
    for (unsigned i = 0; i < EXTENT_PAGES; i++) {
        if (classes[i] != CLASS_FREE) {
            e->used |= UINT64_C(1) << i;
            raise_max(io_max, classes[i]);
        } else {
            o->n_free++;
        }
    }
    e->busy = e->used;
}

Status object_note_extent_room(Ctx *cx, StoreObject *o)
{
    if (o->n_extents < o->cap_extents) {
        return ST_OK;
    }
    /* Readers walk the array under the lock: a new one is filled outside and swapped in. */
    Store *s = o->store;
    uint32_t cap = o->cap_extents == 0 ? 8 : o->cap_extents * 2;
    struct ObjectExtent *v = mem_alloc0(s->budget, (size_t)cap * EXTENT_ROOM_BYTES);
    if (v == NULL) {
        return ctx_nomem(cx, (size_t)cap * EXTENT_ROOM_BYTES);
    }
    uint32_t *table = (void *)(v + cap);
    for (uint32_t i = 0; i < o->n_extents; i++) {
        if (o->extents[i].extent != EXTENT_GAP) {
            *extent_table_slot(o, table, cap, o->extents[i].extent) = i + 1;
        }
    }
    struct ObjectExtent *old = o->extents;
    size_t old_bytes = (size_t)o->cap_extents * EXTENT_ROOM_BYTES;
    spin_lock(&o->lock);
    if (old != NULL) {
        memcpy(v, old, (size_t)o->n_extents * sizeof *v);
    }
    o->extents = v;
    o->extent_table = table;
    o->cap_extents = cap;
    spin_unlock(&o->lock);
    mem_free(s->budget, old, old_bytes);
    return ST_OK;
}

/* The same for one more map page and unit. */
Status object_note_map_room(Ctx *cx, StoreObject *o)
{
    if (o->maps.n < o->maps.cap && o->unit_max.n < o->unit_max.cap) {
        return ST_OK;
    }
    Budget *b = o->store->budget;
    size_t cap = o->maps.n * 2 + 8;
    size_t old_maps = o->maps.cap;
    size_t old_max = o->unit_max.cap;
    PageId *maps = mem_alloc(b, cap * sizeof *maps);
    UnitMax *max = maps != NULL ? mem_alloc(b, (cap + 1) * sizeof *max) : NULL;
    if (max == NULL) {
        mem_free(b, maps, maps != NULL ? cap * sizeof *maps : 0);
        return ctx_nomem(cx, cap * sizeof *maps);
    }
    spin_lock(&o->lock);
    PageId *drop_maps = o->maps.v;
    UnitMax *drop_max = o->unit_max.v;
    if (o->maps.n > 0) {
        memcpy(maps, drop_maps, o->maps.n * sizeof *maps);
    }
    if (o->unit_max.n > 0) {
        memcpy(max, drop_max, o->unit_max.n * sizeof *max);
    }
    o->maps.v = maps;
    o->maps.cap = cap;
    o->unit_max.v = max;
    o->unit_max.cap = cap + 1;
    spin_unlock(&o->lock);
    mem_free(b, drop_maps, old_maps * sizeof *maps);
    mem_free(b, drop_max, old_max * sizeof *max);
    return ST_OK;
}

static Status bad_map(Ctx *cx, const StoreObject *o)
{
    return err_set(cx->err, ST_CORRUPTED, "the page map of object %llu is corrupted", (unsigned long long)o->ref.id.v);
}

static Status load_unit(Ctx *cx, StoreObject *o, const uint32_t *extents, const uint8_t *classes, uint32_t n,
                        UnitMax max)
{
    Status st = ST_OK;
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        st = object_note_extent_room(cx, o);
        if (st == ST_OK) {
            load_extent(o, extents[i], classes + (size_t)i * EXTENT_PAGES, &max);
        }
    }
    return st == ST_OK && !VEC_PUSH(&o->unit_max, max) ? ctx_nomem(cx, sizeof max) : st;
}

static Status load_header(Ctx *cx, StoreObject *o, const ObjectHeaderPage *h)
{
    if (h->head.type != PAGE_OBJECT_HEADER || h->n_singles > SINGLES_MAX || h->n_extents > HEADER_EXTENTS ||
        h->n_maps > DIRS_MAX * DIR_MAPS || !page_eq(ref_of_header(h).header, o->ref.header)) {
        return bad_map(cx, o);
    }
    UnitMax max = {0};
    o->n_singles = h->n_singles;
    for (uint32_t i = 0; i < h->n_singles; i++) {
        o->singles[i].v = h->singles[i];
        if (h->single_class[i] != CLASS_FREE) {
            o->singles_used |= 1u << i;
            raise_max(&max, h->single_class[i]);
        } else {
            o->n_free++;
        }
    }
    o->singles_busy = o->singles_used;
    return load_unit(cx, o, h->extents, h->classes, h->n_extents, max);
}

static Status load_map(Ctx *cx, StoreObject *o, PageId page)
{
    BufFrame *f;
    Status st = buf_fix(cx, o->store, page, o->ref.id, LATCH_SHARED, &f);
    if (st != ST_OK) {
        return st;
    }
    const ObjectMapPage *m = (const ObjectMapPage *)(const void *)buf_page(f);
    if (m->head.type != PAGE_OBJECT_MAP || m->n_extents > UNIT_EXTENTS || m->index != o->maps.n) {
        st = bad_map(cx, o);
    } else if (!VEC_PUSH(&o->maps, page)) {
        st = ctx_nomem(cx, sizeof page);
    } else {
        st = load_unit(cx, o, m->extents, m->classes, m->n_extents, (UnitMax){0});
    }
    buf_unfix(f);
    return st;
}

static Status load_directory(Ctx *cx, StoreObject *o, PageId dir, uint32_t n_maps)
{
    for (uint32_t i = 0; i < n_maps; i++) {
        BufFrame *f;
        Status st = buf_fix(cx, o->store, dir, o->ref.id, LATCH_SHARED, &f);
        if (st != ST_OK) {
            return st;
        }
        const ObjectDirectoryPage *d = (const ObjectDirectoryPage *)(const void *)buf_page(f);
        bool ok = d->head.type == PAGE_OBJECT_DIRECTORY && d->n_maps >= n_maps;
        PageId page = {ok ? d->maps[i] : 0};
        buf_unfix(f);
        st = ok ? load_map(cx, o, page) : bad_map(cx, o);
        if (st != ST_OK) {
            return st;
        }
    }
    return ST_OK;
}

/* A salvage takes the header that it has found, so that a damaged page of slots costs only the objects without one. */
static Status find_header(Ctx *cx, const StoreObject *o, PageId *out_header)
{
    BufFrame *f = NULL;
    const Slot *slot = NULL;
    *out_header = object_has_slot(o->ref) ? salvage_header_page(o->store, o->ref) : o->ref.header;
    if (object_has_slot(o->ref) && out_header->v == 0) {
        TRY(slot_fix(cx, o->store, o->ref, LATCH_SHARED, &f, &slot));
        out_header->v = slot->header;
        buf_unfix(f);
    }
    return ST_OK;
}

static Status object_load(Ctx *cx, StoreObject *o)
{
    BufFrame *f;
    uint64_t dirs[DIRS_MAX];
    PageId header = PAGE_NONE;
    TRY(find_header(cx, o, &header));
    atomic_store(&o->header, header.v);
    if (header.v == 0 && object_has_slot(o->ref)) {
        return load_unit(cx, o, NULL, NULL, 0, (UnitMax){0});
    }
    Status st = buf_fix(cx, o->store, header, o->ref.id, LATCH_SHARED, &f);
    if (st != ST_OK) {
        return st;
    }
    const ObjectHeaderPage *h = (const ObjectHeaderPage *)(const void *)buf_page(f);
    uint32_t left = h->n_maps;
    memcpy(dirs, h->dirs, sizeof dirs);
    o->dirs_made = 0;
    while (o->dirs_made < DIRS_MAX && dirs[o->dirs_made] != 0) {
        o->dirs_made++;
    }
    st = load_header(cx, o, h);
    buf_unfix(f);
    for (unsigned i = 0; st == ST_OK && left > 0; i++) {
        uint32_t n = left < DIR_MAPS ? left : DIR_MAPS;
        st = load_directory(cx, o, (PageId){dirs[i]}, n);
        left -= n;
    }
    return st;
}

static void unload(StoreObject *o)
{
    if (o->n_extents > 0) {
        memset(o->extent_table, 0, 2 * sizeof *o->extent_table * o->cap_extents);
    }
    o->n_singles = 0;
    o->n_extents = 0;
    o->extents_end = 0;
    o->n_gaps = 0;
    o->n_free = 0;
    o->singles_used = o->singles_busy = 0;
    o->maps.n = o->unit_max.n = 0;
}

Status object_open(Ctx *cx, Store *s, ObjectRef ref, StoreObject **out_object)
{
    mutex_lock(&s->objects_mutex);
    StoreObject *o = registry_find(s, ref.id);
    if (o != NULL) {
        o->refs++;
    } else {
        o = object_new(s, ref);
        if (o != NULL) {
            registry_add(s, o);
        }
    }
    mutex_unlock(&s->objects_mutex);
    if (o == NULL) {
        return ctx_nomem(cx, sizeof *o);
    }
    ASSERT(page_eq(o->ref.header, ref.header));
    Status st = ST_OK;
    mutex_lock(&o->load_mutex);
    if (!o->loaded) {
        st = object_load(cx, o);
        if (st != ST_OK) {
            unload(o);
        }
        if (st == ST_CORRUPTED && store_is_salvaged(s)) {
            err_clear(cx->err);
            o->mapless = true;
            st = ST_OK;
        }
        o->loaded = st == ST_OK;
    }
    mutex_unlock(&o->load_mutex);
    if (st != ST_OK) {
        object_close(o);
        return st;
    }
    *out_object = o;
    return ST_OK;
}

ObjectRef object_ref(const StoreObject *o)
{
    return o->ref;
}
Store *object_store(const StoreObject *o)
{
    return o->store;
}

/* ---- pages ---- */

uint32_t object_page_count(const StoreObject *o)
{
    return o->n_extents > 0 ? extent_start(o->extents_end) : o->n_singles;
}

static bool page_at_locked(const StoreObject *o, uint32_t ordinal, bool busy, PageId *out_id)
{
    if (ordinal < SINGLES_MAX) {
        *out_id = o->singles[ordinal];
        return ordinal < o->n_singles && ((busy ? o->singles_busy : o->singles_used) >> ordinal & 1) != 0;
    }
    uint32_t e = (ordinal - SINGLES_MAX) / EXTENT_PAGES;
    unsigned i = (ordinal - SINGLES_MAX) % EXTENT_PAGES;
    if (e >= o->n_extents) {
        return false;
    }
    *out_id = extent_page(o->extents[e].extent, i);
    return ((busy ? o->extents[e].busy : o->extents[e].used) >> i & 1) != 0;
}

bool object_page_at(StoreObject *o, uint32_t ordinal, PageId *out_id)
{
    PageId id;
    spin_lock(&o->lock);
    bool ok = !object_is_abandoned(o->store, o->ref.id) && page_at_locked(o, ordinal, false, &id);
    spin_unlock(&o->lock);
    if (ok) {
        *out_id = id;
    }
    return ok;
}

bool object_uses_ordinal(StoreObject *o, uint32_t ordinal)
{
    spin_lock(&o->lock);
    const bool is_used = page_at_locked(o, ordinal, false, &(PageId){0});
    spin_unlock(&o->lock);
    return is_used;
}

bool object_page_to_fill(StoreObject *o, uint32_t ordinal, PageId *out_id)
{
    return ordinal < o->fill_end && object_page_at(o, ordinal, out_id);
}

void object_reserved_page(StoreObject *o, uint32_t ordinal, PageId *out_id)
{
    spin_lock(&o->lock);
    bool ok = page_at_locked(o, ordinal, true, out_id);
    spin_unlock(&o->lock);
    ASSERT(ok);
}

/* The bitmap words of an ordinal. */
static void set_bits(StoreObject *o, uint32_t ordinal, bool used, bool busy)
{
    if (ordinal < SINGLES_MAX) {
        uint32_t b = 1u << ordinal;
        o->singles_used = used ? o->singles_used | b : o->singles_used & ~b;
        o->singles_busy = busy ? o->singles_busy | b : o->singles_busy & ~b;
        return;
    }
    uint32_t e = (ordinal - SINGLES_MAX) / EXTENT_PAGES;
    uint64_t b = UINT64_C(1) << ((ordinal - SINGLES_MAX) % EXTENT_PAGES);
    struct ObjectExtent *x = &o->extents[e];
    x->used = used ? x->used | b : x->used & ~b;
    x->busy = busy ? x->busy | b : x->busy & ~b;
    x->in_groups &= x->used;
    x->is_idle = x->is_idle && !busy;
    if (!busy && e < o->extent_hint) {
        o->extent_hint = e;
    }
}

static bool take_free_page(StoreObject *o, uint32_t *out_ordinal)
{
    if (o->n_free == 0) {
        return false;
    }
    uint32_t singles = ~o->singles_busy & (o->n_singles == 32 ? ~0u : (1u << o->n_singles) - 1);
    if (singles != 0) {
        *out_ordinal = (uint32_t)__builtin_ctz(singles);
    } else {
        uint32_t e = o->extent_hint;
        while (~o->extents[e].busy == 0) {
            e++;
            ASSERT(e < o->n_extents);
        }
        o->extent_hint = e;
        if (UNLIKELY(extent_start(e) >= o->fill_end) && object_first_gap_locked(o) < e) {
            return false;
        }
        *out_ordinal = SINGLES_MAX + e * EXTENT_PAGES + (uint32_t)__builtin_ctzll(~o->extents[e].busy);
    }
    o->n_free--;
    set_bits(o, *out_ordinal, false, true);
    return true;
}

Status object_reserve(Ctx *cx, StoreObject *o, unsigned n, uint32_t *out_ordinals)
{
    ASSERT(o != NULL);
    unsigned got = 0;
    for (;;) {
        spin_lock(&o->lock);
        while (got < n && take_free_page(o, &out_ordinals[got])) {
            got++;
        }
        spin_unlock(&o->lock);
        if (got == n) {
            return ST_OK;
        }
        mutex_lock(&o->grow_mutex);
        spin_lock(&o->lock);
        const bool grown = take_free_page(o, &out_ordinals[got]);
        spin_unlock(&o->lock);
        Status st = grown ? ST_OK : object_grow(cx, o);
        mutex_unlock(&o->grow_mutex);
        got += grown;
        if (st == ST_DISK_FULL && atomic_exchange(&o->fill_end, ORDINAL_NONE) != ORDINAL_NONE) {
            err_clear(cx->err); /* now any free page will do */
        } else if (st != ST_OK) {
            if (got > 0) {
                object_unreserve(o, out_ordinals, got);
            }
            return st;
        }
    }
}

Status object_make_first_page(Ctx *cx, StoreObject *o, Status (*make)(Ctx *cx, StoreObject *o, void *arg), void *arg)
{
    PageId first;
    mutex_lock(&o->first_mutex);
    const Status st = object_page_at(o, 0, &first) ? ST_OK : make(cx, o, arg);
    mutex_unlock(&o->first_mutex);
    return st;
}

void object_unreserve(StoreObject *o, const uint32_t *ordinals, unsigned n)
{
    spin_lock(&o->lock);
    for (unsigned i = 0; i < n; i++) {
        set_bits(o, ordinals[i], false, false);
        o->n_free++;
    }
    spin_unlock(&o->lock);
}

void object_apply_change(StoreObject *o, uint32_t ordinal, bool given)
{
    spin_lock(&o->lock);
    set_bits(o, ordinal, !given, !given);
    if (given) {
        o->n_free++;
        o->pages_freed++;
        o->is_due = true;
    } else if (ordinal >= o->fill_end) {
        o->fill_end = ORDINAL_NONE;
    }
    spin_unlock(&o->lock);
}

void object_note_single(StoreObject *o, PageId page)
{
    spin_lock(&o->lock);
    o->singles[o->n_singles++] = page;
    o->n_free++;
    spin_unlock(&o->lock);
}

void object_note_extent(StoreObject *o, uint32_t extent)
{
    spin_lock(&o->lock);
    append_extent(o, extent);
    o->n_free += EXTENT_PAGES;
    spin_unlock(&o->lock);
}

/* ---- free-space hints ---- */

static uint32_t unit_of(uint32_t ordinal)
{
    if (ordinal < SINGLES_MAX + HEADER_EXTENTS * EXTENT_PAGES) {
        return 0;
    }
    return 1 + (ordinal - SINGLES_MAX - HEADER_EXTENTS * EXTENT_PAGES) / (UNIT_EXTENTS * EXTENT_PAGES);
}

uint32_t object_unit_first(uint32_t unit)
{
    return unit == 0 ? 0 : SINGLES_MAX + (HEADER_EXTENTS + (unit - 1) * UNIT_EXTENTS) * EXTENT_PAGES;
}

PageId object_map_of(StoreObject *o, uint32_t ordinal, uint16_t *out_index)
{
    uint32_t unit = unit_of(ordinal);
    *out_index = (uint16_t)(ordinal - object_unit_first(unit));
    if (unit == 0) {
        return object_header(o);
    }
    spin_lock(&o->lock);
    PageId page = o->maps.v[unit - 1];
    spin_unlock(&o->lock);
    return page;
}

static uint8_t *class_array(uint8_t *page, uint32_t unit, uint32_t *out_n, uint32_t *out_skip)
{
    if (unit > 0) {
        ObjectMapPage *m = (ObjectMapPage *)(void *)page;
        *out_n = m->n_extents * EXTENT_PAGES;
        *out_skip = 0;
        return m->classes;
    }
    ObjectHeaderPage *h = (ObjectHeaderPage *)(void *)page;
    *out_n = h->n_extents * EXTENT_PAGES;
    *out_skip = SINGLES_MAX;
    return h->classes;
}

/* The highest class of the kind that min_class belongs to. */
static uint8_t top_class(unsigned min_class)
{
    return min_class < SPACE_SECOND_MIN ? SPACE_CLASS_MAX : SPACE_SECOND_MAX;
}

static bool class_fits(uint8_t c, unsigned min_class)
{
    return c >= min_class && c <= top_class(min_class);
}

/* One more than the highest class up to `top` of some pages, or 0. Without a branch, so that it takes many bytes at a time. */
static uint8_t above_classes(const uint8_t *classes, uint32_t n, uint8_t top)
{
    STATIC_ASSERT((int)SPACE_SECOND_MAX < (int)CLASS_FREE, "a free page has no class");
    uint8_t max = 0;
    for (uint32_t i = 0; i < n; i++) {
        uint8_t c = classes[i] <= top ? (uint8_t)(classes[i] + 1) : 0;
        max = c > max ? c : max;
    }
    return max;
}

/* The first of pages from..to-1 with a class of at least min_class, or `to`; raises *io_max to the highest it saw. */
static uint32_t search_classes(const uint8_t *classes, uint32_t from, uint32_t to, unsigned min_class, uint8_t *io_max)
{
    enum { STEP = 256 };
    for (uint32_t at = from; at < to; at += STEP) {
        uint32_t n = to - at < STEP ? to - at : STEP;
        uint8_t above = above_classes(classes + at, n, top_class(min_class));
        if (above > min_class) {
            while (!class_fits(classes[at], min_class)) {
                at++;
            }
            return at;
        }
        *io_max = above > *io_max + 1 ? (uint8_t)(above - 1) : *io_max;
    }
    return to;
}

static bool is_taken(const SpaceWanted *want, uint32_t ordinal)
{
    for (unsigned i = 0; i < want->n_taken; i++) {
        if (want->taken[i] == ordinal) {
            return true;
        }
    }
    return false;
}

/* The same, past those that are taken; classes[0] is of the ordinal `first`. */
static uint32_t search_wanted(const uint8_t *classes, uint32_t first, uint32_t from, uint32_t to,
                              const SpaceWanted *want, uint8_t *io_max)
{
    uint32_t at = search_classes(classes, from, to, want->min_class, io_max);
    while (at < to && is_taken(want, first + at)) {
        *io_max = classes[at] > *io_max ? classes[at] : *io_max;
        at = search_classes(classes, at + 1, to, want->min_class, io_max);
    }
    return at;
}

/* Looks for a class on one unit's page, from a place chosen by the hint; learns the unit's highest class on a miss. */
static bool search_unit(uint8_t *page, uint32_t unit, uint32_t fill_end, const SpaceWanted *want, uint32_t *out_index,
                        uint8_t *out_max)
{
    uint32_t n;
    uint32_t skip;
    uint8_t max = 0;
    const uint8_t *classes = class_array(page, unit, &n, &skip);
    const ObjectHeaderPage *h = (const ObjectHeaderPage *)(const void *)page;
    if (unit == 0) {
        uint32_t i = search_wanted(h->single_class, 0, 0, h->n_singles, want, &max);
        if (i < h->n_singles) {
            *out_index = i;
            return true;
        }
    }
    const uint32_t first = object_unit_first(unit) + skip;
    if (first + n > fill_end) {
        n = fill_end > first ? fill_end - first : 0;
        max = top_class(want->min_class); /* the rest is not looked at */
    }
    uint32_t start = n > 0 ? want->hint % n : 0;
    uint32_t i = search_wanted(classes, first, start, n, want, &max);
    bool found = i < n;
    if (!found) {
        i = search_wanted(classes, first, 0, start, want, &max);
        found = i < start;
    }
    *out_index = skip + i;
    *out_max = max;
    return found;
}

static uint32_t promising_unit(StoreObject *o, uint32_t from, unsigned min_class)
{
    spin_lock(&o->lock);
    uint32_t u = from;
    while (u < o->unit_max.n && o->unit_max.v[u].of_kind[min_class >= SPACE_SECOND_MIN] < min_class) {
        u++;
    }
    bool found = u < o->unit_max.n && object_unit_first(u) < o->fill_end;
    spin_unlock(&o->lock);
    return found ? u : UINT32_MAX;
}

Status object_find_space(Ctx *cx, StoreObject *o, const SpaceWanted *want, uint32_t *out_ordinal)
{
    const unsigned min_class = want->min_class;
    ASSERT(min_class <= SPACE_SECOND_MAX);
    if (object_header(o).v == 0) {
        return ST_NOT_FOUND;
    }
    for (uint32_t u = promising_unit(o, 0, min_class); u != UINT32_MAX; u = promising_unit(o, u + 1, min_class)) {
        uint16_t ignored;
        BufFrame *f;
        uint8_t max = 0;
        uint32_t index = 0;
        Status st = buf_fix(cx, o->store, object_map_of(o, object_unit_first(u), &ignored), o->ref.id, LATCH_SHARED, &f);
        if (st != ST_OK) {
            return st;
        }
        bool found = search_unit(buf_page(f), u, o->fill_end, want, &index, &max);
        if (!found) {
            spin_lock(&o->lock);
            o->unit_max.v[u].of_kind[min_class >= SPACE_SECOND_MIN] = max;
            spin_unlock(&o->lock);
        }
        buf_unfix(f);
        if (found) {
            *out_ordinal = object_unit_first(u) + index;
            return ST_OK;
        }
    }
    return ST_NOT_FOUND;
}

Status object_find_empty(Ctx *cx, StoreObject *o, uint32_t start, uint64_t *out_pages)
{
    BufFrame *f = NULL;
    uint16_t index = 0;
    uint32_t n = 0, skip = 0;
    uint64_t pages = 0;
    spin_lock(&o->lock);
    const bool may_have = o->unit_max.v[unit_of(start)].of_kind[0] == SPACE_CLASS_EMPTY;
    spin_unlock(&o->lock);
    if (may_have) {
        TRY(buf_fix(cx, o->store, object_map_of(o, start, &index), o->ref.id, LATCH_SHARED, &f));
        const ObjectHeaderPage *h = (const ObjectHeaderPage *)(const void *)buf_page(f);
        const uint8_t *classes = class_array(buf_page(f), unit_of(start), &n, &skip);
        classes = start == 0 ? h->single_class : classes + (index - skip);
        for (unsigned i = 0; i < (start == 0 ? SINGLES_MAX : EXTENT_PAGES); i++) {
            pages |= (uint64_t)(classes[i] == SPACE_CLASS_EMPTY) << i;
        }
        buf_unfix(f);
    }
    *out_pages = pages;
    return ST_OK;
}

static void note_class(Ctx *cx, StoreObject *o, uint32_t ordinal, unsigned space_class, bool waits)
{
    ASSERT(space_class <= SPACE_SECOND_MAX);
    uint16_t index;
    BufFrame *f;
    PageId ignored;
    if (!object_page_at(o, ordinal, &ignored)) {
        return;
    }
    PageId page = object_map_of(o, ordinal, &index);
    Status st = (waits ? buf_fix : buf_try_fix)(cx, o->store, page, o->ref.id, LATCH_EXCLUSIVE, &f);
    if (st != ST_OK) {
        if (st != ST_WOULD_BLOCK) {
            err_clear(cx->err);
        }
        return;
    }
    uint32_t unit = unit_of(ordinal);
    uint32_t n;
    uint32_t skip;
    uint8_t *classes = class_array(buf_page(f), unit, &n, &skip);
    ObjectHeaderPage *h = (ObjectHeaderPage *)(void *)buf_page(f);
    uint8_t *c = unit == 0 && index < SINGLES_MAX ? &h->single_class[index] : &classes[index - skip];
    if (*c != CLASS_FREE && *c != space_class) {
        buf_hint_dirty(f);
        *c = (uint8_t)space_class;
        spin_lock(&o->lock);
        raise_max(&o->unit_max.v[unit], space_class);
        spin_unlock(&o->lock);
    }
    if (space_class == SPACE_CLASS_EMPTY && ordinal > 0) {
        o->is_due = true;
    }
    buf_unfix(f);
}

void object_note_space(Ctx *cx, StoreObject *o, uint32_t ordinal, unsigned space_class)
{
    note_class(cx, o, ordinal, space_class, false);
}

void object_note_freed(Ctx *cx, StoreObject *o, uint32_t ordinal, unsigned space_class)
{
    note_class(cx, o, ordinal, space_class, true);
}

/* ---- the user area ---- */

/* Latches the page that has the user area. *out_slot is NULL if that is the header, which may just have been made (T2). */
static Status fix_user(Ctx *cx, StoreObject *o, LatchMode mode, BufFrame **out_frame, const Slot **out_slot)
{
    PageId header = object_header(o);
    if (header.v == 0 && object_has_slot(o->ref)) {
        TRY(slot_fix(cx, o->store, o->ref, mode, out_frame, out_slot));
        header.v = (*out_slot)->header;
        if (header.v == 0) {
            return ST_OK;
        }
        buf_unfix(*out_frame);
    }
    *out_slot = NULL;
    return buf_fix(cx, o->store, header, o->ref.id, mode, out_frame);
}

Status object_read_user(Ctx *cx, StoreObject *o, void *out_user)
{
    BufFrame *f = NULL;
    const Slot *slot = NULL;
    TRY(fix_user(cx, o, LATCH_SHARED, &f, &slot));
    memcpy(out_user, slot != NULL ? slot->user : ((const ObjectHeaderPage *)(const void *)buf_page(f))->user,
           OBJECT_USER_BYTES);
    buf_unfix(f);
    return ST_OK;
}

/* A sequence's state in memory outlives its object, and the file may still have the old content of a freed page. */
static Status check_allocated(Ctx *cx, StoreObject *o, BufFrame *latched)
{
    bool is_allocated = false;
    TRY(shared_page_is_allocated(cx, o->store, buf_page_id(latched), &is_allocated));
    return is_allocated ? ST_OK : page_damaged(cx, o->store, buf_page_id(latched), o->ref.id, "it is free");
}

static Status log_user(Ctx *cx, StoreOp *op, StoreObject *o, TxnId txn, const void *user)
{
    uint8_t data[SLOT_DATA_MAX];
    BufFrame *f = NULL;
    const Slot *slot = NULL;
    TRY(fix_user(cx, o, LATCH_EXCLUSIVE, &f, &slot));
    LogPage change = {.frame = f, .redo = REDO_OBJECT_USER, .data = user, .len = OBJECT_USER_BYTES};
    if (slot != NULL) {
        Slot content = {.object = o->ref.id.v};
        memcpy(content.user, user, sizeof content.user);
        change = slot_change(f, slot_number(o->ref), &content, data);
    }
    const Status st = check_allocated(cx, o, f);
    if (st == ST_OK) {
        (void)store_log(op, WAL_SPACE, 0, txn, &change, 1, NULL, 0);
    }
    buf_unfix(f);
    return st;
}

Status object_write_user(Ctx *cx, StoreObject *o, TxnId txn, const void *user)
{
    StoreOp op;
    TRY(op_begin(cx, o->store, &(OpNeed){.wal_bytes = wal_record_bytes(1, SLOT_DATA_MAX), .frames = 2}, &op));
    const Status st = log_user(cx, &op, o, txn, user);
    op_end(&op);
    return st;
}
