/*
 * storage/frozen/pages.c: freezing and thawing pages, and freeing the row groups that they leave.
 */
#include "storage/frozen/frozen_int.h"

#include <lz4.h>

#include "base/try.h"
#include "storage/object/shrink.h"

/* The data of REDO_PAGE_IMAGE are the page from its owner to the end of its body, as one block of LZ4. */
enum {
    IMAGE_AT = offsetof(PageHeader, object),
    IMAGE_BYTES = PAGE_BODY_END - IMAGE_AT,
    PACKED_BYTES_MAX = LZ4_COMPRESSBOUND(IMAGE_BYTES),
    LZ4_ACCELERATION = 4, /* the first writer of a page waits for this */
};

/* ---- thawing ---- */

Status redo_page_image(const WalPage *ref, uint8_t *page, Error *err)
{
    if ((ref->flags & WAL_PAGE_INIT) != 0 && ref->len <= PACKED_BYTES_MAX) {
        if (LZ4_decompress_safe((const char *)ref->data, (char *)page + IMAGE_AT, (int)ref->len, IMAGE_BYTES) ==
            IMAGE_BYTES) {
            page_header(page)->id = ref->id.v;
            return ST_OK;
        }
        memset(page, 0, PAGE_BYTES);
    }
    return err_set(err, ST_CORRUPTED, "log record for page %llu: bad image", (unsigned long long)ref->id.v);
}

static Status thaw_as(Ctx *cx, StoreOp *op, StoreObject *o, BufFrame *f, const uint8_t *page, char *packed, int room)
{
    const PageId id = buf_page_id(f);
    EntryEdit edit;
    const int len = LZ4_compress_fast((const char *)page + IMAGE_AT, packed, IMAGE_BYTES, room, LZ4_ACCELERATION);
    ASSERT(len > 0);
    TRY(entry_edit_begin(cx, o, extent_of(id), &edit));
    edit.change.entry.used &= ~page_bit(id);
    f->frozen = false;
    LogPage pages[2] = {
        {.frame = f, .redo = REDO_PAGE_IMAGE, .flags = WAL_PAGE_INIT, .data = packed, .len = (uint32_t)len}};
    (void)entry_edit_log(op, &edit, pages, 1);
    return ST_OK;
}

static Status thaw_with(Ctx *cx, StoreObject *o, PageId id, char *packed)
{
    const OpNeed need = {.wal_bytes = wal_record_bytes(2, PACKED_BYTES_MAX + sizeof(GroupChange)), .frames = 3};
    StoreOp op;
    BufFrame *f = NULL;
    TRY(op_begin(cx, o->store, &need, &op));
    Status st = object_fix_page(cx, o, id, LATCH_EXCLUSIVE, &f);
    if (st == ST_OK) {
        st = f->frozen ? thaw_as(cx, &op, o, f, f->page, packed, PACKED_BYTES_MAX) : ST_OK;
        buf_unfix(f);
    }
    op_end(&op);
    return st == ST_NOT_FOUND ? ST_OK : st;
}

Status page_thaw(Ctx *cx, StoreObject *o, PageId id)
{
    if (!page_is_frozen(o->store, id)) {
        return ST_OK;
    }
    TRY(page_allocate(cx, o->store, id));
    char *packed = mem_alloc(cx->budget, PACKED_BYTES_MAX);
    if (packed == NULL) {
        return ctx_nomem(cx, PACKED_BYTES_MAX);
    }
    SYNC_POINT("frozen.before_thaw");
    const Status st = thaw_with(cx, o, id, packed);
    mem_free(cx->budget, packed, PACKED_BYTES_MAX);
    return st;
}

Status page_free_frozen(Ctx *cx, StoreOp *op, BufFrame *f)
{
    alignas(PageHeader) uint8_t blank[PAGE_BYTES];
    char packed[BLANK_IMAGE_MAX];
    page_init(blank, buf_page_id(f), op->object->ref.id, ORDINAL_NONE, PAGE_BLANK, 1);
    TRY(op_give_page(cx, op, f));
    const Status st = thaw_as(cx, op, op->object, f, blank, packed, sizeof packed);
    if (st != ST_OK) {
        op_abandon(op, NULL, 0);
    }
    return st;
}

/* ---- row groups that are left ---- */

/* N8. A page that has thawed meanwhile was latched for that. */
static Status await_rebuilds(Ctx *cx, Store *s, uint32_t extent)
{
    for (uint64_t left = frozen_get(s, extent).frozen; left != 0; left &= left - 1) {
        BufFrame *f = NULL;
        TRY(buf_fix_versions(cx, s, extent_page(extent, (unsigned)__builtin_ctzll(left)), &f));
        if (f->versions == NULL) {
            buf_note_unversioned(f); /* it may have been patched */
        }
        buf_unfix_versions(f);
    }
    return ST_OK;
}

static Status free_unused(Ctx *cx, StoreObject *o, uint32_t extent, PageId head)
{
    if (head.v == 0) {
        return ST_OK;
    }
    TRY(await_rebuilds(cx, o->store, extent));
    TRY(extent_write_pages(cx, o->store, extent));
    return group_free(cx, o, extent, head);
}

Status groups_free_unused(Ctx *cx, StoreObject *o, uint32_t start)
{
    const uint32_t extent = object_extent_at(o, start);
    PageId spare = PAGE_NONE;
    TRY(group_find_spare(cx, o, extent, &spare));
    TRY(free_unused(cx, o, extent, spare));
    const FrozenExtent e = frozen_get(o->store, extent);
    return e.frozen == 0 ? free_unused(cx, o, extent, e.group) : ST_OK;
}

/* ---- freezing ---- */

static Status freeze_latched(Ctx *cx, StoreOp *op, StoreObject *o, BufFrame *f)
{
    const PageId id = buf_page_id(f);
    EntryEdit edit;
    LogPage pages[1];
    TRY(entry_edit_begin(cx, o, extent_of(id), &edit));
    edit.change.entry.used |= page_bit(id);
    edit.change.newly_frozen = page_bit(id);
    frozen_mark(f, entry_edit_log(op, &edit, pages, 0));
    return ST_OK;
}

static Status freeze_page(Ctx *cx, StoreObject *o, PageId id, Lsn as_of)
{
    const OpNeed need = {.wal_bytes = wal_record_bytes(1, sizeof(GroupChange)), .frames = 2};
    StoreOp op;
    BufFrame *f = NULL;
    SYNC_POINT("frozen.before_freeze");
    TRY(op_begin(cx, o->store, &need, &op));
    Status st = buf_fix(cx, o->store, id, o->ref.id, LATCH_EXCLUSIVE, &f);
    if (st == ST_OK) {
        const bool is_as_described = lsn_le(buf_page_lsn(f), as_of) && f->versions == NULL;
        st = is_as_described ? freeze_latched(cx, &op, o, f) : ST_OK;
        buf_unfix(f);
    }
    op_end(&op);
    return st;
}

/* A repair goes by the newest row group, so the pages that this one lacks are written before it (N7). */
static Status keep_plain(Ctx *cx, StoreObject *o, uint32_t extent, uint64_t pages)
{
    BufFrame *head = NULL;
    const FrozenExtent e = frozen_get(o->store, extent);
    if (e.group.v == 0) {
        return ST_OK;
    }
    TRY(buf_fix(cx, o->store, e.group, o->ref.id, LATCH_SHARED, &head));
    const bool loses_pages = (group_head(buf_page(head))->pages & pages) != 0;
    buf_unfix(head);
    for (uint64_t left = e.frozen & pages; left != 0; left &= left - 1) {
        TRY(page_thaw(cx, o, extent_page(extent, (unsigned)__builtin_ctzll(left))));
    }
    return loses_pages ? extent_write_pages(cx, o->store, extent) : ST_OK;
}

Status group_freeze(Ctx *cx, StoreObject *o, uint32_t start, uint64_t pages, Lsn as_of, Str bytes)
{
    const uint32_t extent = object_extent_at(o, start);
    TRY(groups_free_unused(cx, o, start));
    TRY(keep_plain(cx, o, extent, ~pages));
    const Status st = group_write(cx, o, start, pages, as_of, bytes);
    TRY(st == ST_RETRY ? ST_OK : st);
    for (pages &= ~frozen_get(o->store, extent).frozen; st == ST_OK && pages != 0; pages &= pages - 1) {
        TRY(freeze_page(cx, o, extent_page(extent, (unsigned)__builtin_ctzll(pages)), as_of));
    }
    return groups_free_unused(cx, o, start);
}
