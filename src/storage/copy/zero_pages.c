/*
 * storage/copy/zero_pages.c: proves that the pages which a copy has read as zeros need no content.
 *
 * Key idea: a page may be zero on disk if it is free, reserved but unused, frozen, or first written after the copy's
 * checkpoint. Only the objects' maps tell which pages are used. So the copy notes zero pages and object headers as they pass,
 * and asks those objects at the end. The store runs meanwhile, so a page counts as lost only after several looks agree.
 */
#include "base/minmax.h"
#include "base/try.h"
#include "storage/copy/copy_int.h"
#include "storage/pool/damage.h"
#include "storage/frozen/frozen_int.h"
#include "storage/object/page_owner.h"
#include "storage/object/unlogged.h"

enum { LOOKS = 3, LOOK_PAUSE_US = 20 * 1000 };

static uint64_t bit_of(PageId id)
{
    return UINT64_C(1) << page_number(id) % EXTENT_PAGES;
}

static ExtentNotes *notes_of(const StoreCopy *copy, PageId id)
{
    return extent_of(id) < copy->n_notes ? &copy->notes[extent_of(id)] : NULL;
}

void zero_pages_note(StoreCopy *copy, const uint8_t *page, PageId id)
{
    ExtentNotes *notes = notes_of(copy, id);
    const PageHeader *header = page_header_const(page);
    if (notes != NULL && page_number(id) != PAGE_OF_MARK) {
        notes->zero |= header->id == 0 && header->type == 0 ? bit_of(id) : 0;
        notes->headers |= header->type == PAGE_OBJECT_HEADER ? bit_of(id) : 0;
    }
}

static Status refuse(Ctx *cx, Store *s, PageId id, ObjId object)
{
    atomic_fetch_add(&s->damaged_reads, 1);
    return page_damaged(cx, s, id, object, "it is all zeros on disk, and cannot be backed up");
}

static Status read_entry(Ctx *cx, Store *s, uint32_t extent, ExtentEntry *out_entry, Lsn *out_changed)
{
    BufFrame *map = NULL;
    TRY(buf_fix(cx, s, extent_map_page(extent), OBJ_NONE, LATCH_SHARED, &map));
    *out_entry = extent_entry(buf_page(map), extent);
    *out_changed = buf_page_lsn(map);
    buf_unfix(map);
    return ST_OK;
}

/* Of a page that was read as zeros: is it unreadable, or was its content in the file at the checkpoint (I5)? */
static Status lacks_content(Ctx *cx, const StoreCopy *copy, PageId id, bool *out_lacks)
{
    BufFrame *f = NULL;
    const Status st = buf_fix(cx, copy->store, id, OBJ_NONE, LATCH_SHARED, &f);
    *out_lacks = true;
    if (status_is_damage(st)) {
        err_clear(cx->err);
        return ST_OK;
    }
    TRY(st);
    *out_lacks = !buf_is_frozen(f) && lsn_le(buf_page_lsn(f), copy->start);
    buf_unfix(f);
    return ST_OK;
}

/* ---- the pages of objects ---- */

/* The handle of a dropped object still lists its pages, so the extent map is asked too. */
static Status is_lost(Ctx *cx, const StoreCopy *copy, StoreObject *o, PageId id, bool *out_is_lost)
{
    ExtentEntry e;
    Lsn changed;
    TRY(lacks_content(cx, copy, id, out_is_lost));
    if (*out_is_lost) {
        TRY(read_entry(cx, copy->store, extent_of(id), &e, &changed));
        const bool has_bit = (e.used & bit_of(id)) != 0; /* frozen, or a single page in use */
        const bool is_owned = e.state == EXTENT_OWNED && e.owner == o->ref.id.v && !has_bit;
        *out_is_lost = (is_owned || (e.state == EXTENT_SHARED && has_bit)) && object_has_page(o, id);
    }
    return ST_OK;
}

static Status find_lost_page(Ctx *cx, const StoreCopy *copy, StoreObject *o, PageId *out_lost)
{
    for (uint32_t ordinal = 0; ordinal < object_page_count(o) && out_lost->v == PAGE_NONE.v; ordinal++) {
        PageId id;
        bool lost = false;
        const ExtentNotes *notes = object_page_at(o, ordinal, &id) ? notes_of(copy, id) : NULL;
        if (notes != NULL && (notes->zero & bit_of(id)) != 0 &&
            (frozen_get(copy->store, extent_of(id)).frozen & bit_of(id)) == 0) {
            TRY(is_lost(cx, copy, o, id, &lost));
            TRY(ctx_poll(cx));
        }
        *out_lost = lost ? id : PAGE_NONE;
    }
    return ST_OK;
}

/* Takes the single pages of the object off `unclaimed`. out_ref->id is OBJ_NONE if the page is no header in use. */
static Status read_header(Ctx *cx, StoreCopy *copy, PageId id, ObjectRef *out_ref)
{
    BufFrame *f = NULL;
    ExtentEntry e;
    Lsn changed;
    *out_ref = (ObjectRef){OBJ_NONE, id};
    TRY(read_entry(cx, copy->store, extent_of(id), &e, &changed));
    if (e.state != EXTENT_SHARED || (e.used & bit_of(id)) == 0) {
        return ST_OK;
    }
    const Status st = buf_fix(cx, copy->store, id, OBJ_NONE, LATCH_SHARED, &f);
    if (status_is_damage(st)) { /* reserved and never written */
        err_clear(cx->err);
        return ST_OK;
    }
    TRY(st);
    const ObjectHeaderPage *h = (const ObjectHeaderPage *)(const void *)buf_page(f);
    if (h->head.type == PAGE_OBJECT_HEADER && h->n_singles <= SINGLES_MAX) {
        *out_ref = ref_of_header(h);
        for (uint32_t i = 0; i < h->n_singles; i++) {
            ExtentNotes *notes = notes_of(copy, (PageId){h->singles[i]});
            if (notes != NULL) {
                notes->unclaimed &= ~bit_of((PageId){h->singles[i]});
            }
        }
    }
    buf_unfix(f);
    return ctx_poll(cx);
}

/* An object that cannot be opened has been dropped, or has lost a page of its map, which stays unclaimed. */
static Status check_object(Ctx *cx, StoreCopy *copy, PageId header)
{
    ObjectRef ref = {OBJ_NONE, header};
    PageId lost = PAGE_NONE;
    for (unsigned look = 1;; look++) {
        StoreObject *o = NULL;
        lost = PAGE_NONE;
        TRY(read_header(cx, copy, header, &ref));
        Status st = ref.id.v != OBJ_NONE.v ? object_open(cx, copy->store, ref, &o) : ST_CORRUPTED;
        if (status_is_damage(st)) {
            err_clear(cx->err);
            return ST_OK;
        }
        st = st == ST_OK && !object_is_unlogged(ref.id) ? find_lost_page(cx, copy, o, &lost) : st;
        st = st == ST_OK && lost.v != PAGE_NONE.v && look == LOOKS ? refuse(cx, copy->store, lost, ref.id) : st;
        object_close(o);
        if (st != ST_OK || lost.v == PAGE_NONE.v) {
            return st;
        }
        os_sleep_us(LOOK_PAUSE_US);
    }
}

/* ---- headers and maps: the pages of shared extents that are no object's single pages ---- */

/* Leaves in `unclaimed` the pages that are taken and have no content. */
static Status narrow_unclaimed(Ctx *cx, StoreCopy *copy, uint32_t extent)
{
    ExtentNotes *notes = &copy->notes[extent];
    ExtentEntry e;
    TRY(read_entry(cx, copy->store, extent, &e, &notes->map_changed));
    notes->unclaimed &= e.state == EXTENT_SHARED || e.state == EXTENT_SYSTEM ? e.used : 0;
    for (uint64_t bits = notes->unclaimed; bits != 0; bits &= bits - 1) {
        const PageId id = extent_page(extent, (unsigned)__builtin_ctzll(bits));
        bool lacks = false;
        TRY(lacks_content(cx, copy, id, &lacks));
        notes->unclaimed &= lacks ? UINT64_MAX : ~bit_of(id);
    }
    return ST_OK;
}

uint32_t store_copy_extents_now(Store *s)
{
    spin_lock(&s->space.lock);
    const uint32_t n = s->space.n_extents;
    spin_unlock(&s->space.lock);
    return n;
}

/* The copy has not seen the headers of objects that were made since its checkpoint. */
static Status read_all_headers(Ctx *cx, StoreCopy *copy)
{
    for (uint32_t extent = 0, n = store_copy_extents_now(copy->store); extent < n; extent++) {
        ExtentEntry e;
        ObjectRef ref;
        Lsn changed;
        TRY(read_entry(cx, copy->store, extent, &e, &changed));
        for (uint64_t bits = e.state == EXTENT_SHARED ? e.used : 0; bits != 0; bits &= bits - 1) {
            TRY(read_header(cx, copy, extent_page(extent, (unsigned)__builtin_ctzll(bits)), &ref));
        }
    }
    return ST_OK;
}

/* A page changes its owner together with its extent map. So if that is as it was, no header has claimed the page. */
static Status refuse_unclaimed(Ctx *cx, StoreCopy *copy, uint32_t extent)
{
    const ExtentNotes *notes = &copy->notes[extent];
    const Lsn before = notes->map_changed;
    TRY(narrow_unclaimed(cx, copy, extent));
    return notes->unclaimed != 0 && notes->map_changed.v == before.v
               ? refuse(cx, copy->store, extent_page(extent, (unsigned)__builtin_ctzll(notes->unclaimed)), OBJ_NONE)
               : ST_OK;
}

Status zero_pages_check(Ctx *cx, StoreCopy *copy)
{
    const uint32_t known = store_copy_extents_now(copy->store), n = MIN(copy->n_notes, known);
    bool has_unclaimed = false;
    for (uint32_t extent = 0; extent < n; extent++) {
        copy->notes[extent].unclaimed = copy->notes[extent].zero;
    }
    for (uint32_t extent = 0; extent < n; extent++) {
        for (uint64_t bits = copy->notes[extent].headers; bits != 0; bits &= bits - 1) {
            TRY(check_object(cx, copy, extent_page(extent, (unsigned)__builtin_ctzll(bits))));
        }
    }
    for (uint32_t extent = 0; extent < n; extent++) {
        TRY(copy->notes[extent].unclaimed != 0 ? narrow_unclaimed(cx, copy, extent) : ST_OK);
        has_unclaimed |= copy->notes[extent].unclaimed != 0;
    }
    TRY(has_unclaimed ? read_all_headers(cx, copy) : ST_OK);
    for (uint32_t extent = 0; extent < n; extent++) {
        TRY(copy->notes[extent].unclaimed != 0 ? refuse_unclaimed(cx, copy, extent) : ST_OK);
    }
    return ST_OK;
}
