/*
 * storage/frozen/patch.c: where patches lie, and reading and changing them (patch.h).
 *
 * They follow the row group's bytes in its last page, as many as fit. The others are in further parts. None spans two pages.
 */
#include "storage/frozen/patch.h"

#include "base/try.h"
#include "storage/frozen/frozen_int.h"
#include "storage/pool/damage.h"
#include "storage/store_feature.h"

typedef struct PatchPlace {
    uint32_t page; /* of the row group: 0 is the first, and i + 1 is part i */
    uint32_t offset;
} PatchPlace;

static PatchPlace place_of(const GroupHead *h, uint32_t len, unsigned index)
{
    const uint32_t last = group_parts_for(h->bytes);
    const uint32_t room = GROUP_HEAD_ROOM + last * PAGE_BODY_BYTES - h->bytes;
    const uint32_t in_last = room / len, per_page = PAGE_BODY_BYTES / len;
    if (index < in_last) {
        return (PatchPlace){last, PAGE_BODY_END - room + index * len};
    }
    index -= in_last;
    return (PatchPlace){last + 1 + index / per_page, PAGE_HEADER_BYTES + index % per_page * len};
}

/* The data are the page's flags 0/2, an offset in it 2/2, and the bytes that stand there afterwards. */
Status redo_group_patch(const WalPage *ref, uint8_t *page, Error *err)
{
    const uint32_t at = ref->len >= PATCH_CHANGE_BYTES ? load_u16(ref->data + 2) : 0;
    if (page_header(page)->type != PAGE_GROUP || at < PAGE_HEADER_BYTES ||
        (size_t)at + (ref->len - PATCH_CHANGE_BYTES) > PAGE_BODY_END) {
        return err_set(err, ST_CORRUPTED, "log record for page %llu: bad patch", (unsigned long long)ref->id.v);
    }
    page_header(page)->flags = load_u16(ref->data);
    memcpy(page + at, ref->data + PATCH_CHANGE_BYTES, ref->len - PATCH_CHANGE_BYTES);
    return ST_OK;
}

/* ---- reading ---- */

/* Fills the rest of *io_edit, whose head is latched and has patches. */
static Status fix_holder(Ctx *cx, unsigned index, LatchMode mode, PatchEdit *io_edit)
{
    const GroupHead *h = group_head(io_edit->head->page);
    const ObjId owner = {h->head.object};
    const PatchPlace place = place_of(h, group_patch_bytes(h), index);
    Store *s = io_edit->head->pool->store;
    BufFrame *f = io_edit->head;
    if (place.page > h->n_parts) {
        return page_damaged(cx, s, buf_page_id(f), owner, "its row group lacks a page of patches");
    }
    TRY(place.page > 0 ? buf_fix(cx, s, (PageId){h->parts[place.page - 1]}, owner, mode, &f) : ST_OK);
    if (place.page > 0 && (!group_has_part(h, f->page) || buf_page_lsn(f).v < h->as_of)) {
        buf_unfix(f);
        return page_damaged(cx, s, buf_page_id(io_edit->head), owner, "its row group has lost a page");
    }
    io_edit->holder = f;
    io_edit->offset = place.offset;
    io_edit->patch.len = group_patch_bytes(h);
    memcpy(io_edit->patch.bytes, f->page + place.offset, io_edit->patch.len);
    return ST_OK;
}

static void unfix_holder(const PatchEdit *edit)
{
    if (edit->holder != edit->head) {
        buf_unfix(edit->holder);
    }
}

Status group_read_patch(Ctx *cx, const GroupReader *r, unsigned index, Patch *out_patch)
{
    PatchEdit edit = {.head = r->head};
    if (group_patch_bytes(group_head(r->head->page)) > 0) {
        TRY(fix_holder(cx, index, LATCH_SHARED, &edit));
        unfix_holder(&edit);
    }
    *out_patch = edit.patch;
    return ST_OK;
}

Status group_survey_patches(Ctx *cx, const GroupReader *r)
{
    static const uint8_t zeros[PATCH_BYTES_MAX];
    uint64_t patched = 0;
    for (unsigned i = 0; i < GROUP_PAGES; i++) {
        Patch patch;
        TRY(group_read_patch(cx, r, i, &patch));
        patched |= (uint64_t)(memcmp(patch.bytes, zeros, patch.len) != 0) << i;
    }
    frozen_note_survey(r->store, extent_of(r->first_page), patched);
    return ST_OK;
}

bool page_may_be_patched(Store *s, PageId id)
{
    const FrozenExtent e = frozen_get(s, extent_of(id));
    return ((e.patched | e.unsurveyed) & page_bit(id)) != 0;
}

Lsn page_patched_at(Store *s, PageId id)
{
    return frozen_get(s, extent_of(id)).patched_at;
}

/* ---- giving patches to a row group ---- */

static Status log_patch_bytes(Ctx *cx, StoreOp *op, StoreObject *o, uint32_t extent, uint32_t len)
{
    const uint16_t data[] = {(uint16_t)(GROUP_FIRST_PAGE | len << 1), PAGE_BODY_END};
    LogPage pages[2] = {{.redo = REDO_GROUP_PATCH, .data = data, .len = sizeof data}};
    EntryEdit edit;
    TRY(group_fix_head(cx, o->store, frozen_get(o->store, extent).group, o->ref.id, extent, LATCH_EXCLUSIVE,
                       &pages[0].frame));
    const Status st = entry_edit_begin(cx, o, extent, &edit);
    if (st == ST_OK) {
        edit.change.entry.flags |= EXTENT_PATCHES;
        (void)entry_edit_log(op, &edit, pages, 1);
    }
    buf_unfix(pages[0].frame);
    return st;
}

/* ST_NOT_FOUND: the row group cannot have more pages. */
static Status add_patches(Ctx *cx, StoreObject *o, const GroupHead *h, uint32_t len)
{
    const OpNeed need = {.wal_bytes = wal_record_bytes(2, PATCH_CHANGE_BYTES + sizeof(GroupChange)), .frames = 2};
    StoreOp op;
    ASSERT(len > 0 && len <= PATCH_BYTES_MAX);
    const uint32_t n_parts = place_of(h, len, GROUP_PAGES - 1).page;
    if (n_parts > ARRAY_LEN(h->parts)) {
        return ST_NOT_FOUND;
    }
    for (uint32_t n = h->n_parts; n < n_parts; n++) {
        TRY(group_add_empty_part(cx, o, h->extent));
    }
    TRY(n_parts > group_parts_for(h->bytes) ? extent_write_pages(cx, o->store, h->extent) : ST_OK); /* N7 */
    TRY(op_begin(cx, o->store, &need, &op));
    const Status st = log_patch_bytes(cx, &op, o, h->extent, len);
    op_end(&op);
    return st;
}

static Status provide_locked(Ctx *cx, StoreObject *o, uint32_t extent, PatchSizeFn *size)
{
    GroupReader group;
    uint64_t scannable = 0;
    uint32_t len = 0;
    TRY(group_open_in_extent(cx, o, extent, &(GroupIdentity){0}, &group, &scannable));
    const GroupHead head = *group_head(group.head->page);
    const Status st = group_patch_bytes(&head) == 0 ? size(cx, &group, &len) : ST_OK;
    group_close(&group);
    return st == ST_OK && len > 0 ? add_patches(cx, o, &head, len) : st;
}

Status page_provide_patch(Ctx *cx, StoreObject *o, PageId id, PatchSizeFn *size)
{
    Status st = ST_NOT_FOUND;
    if (store_allows(o->store, STORE_PATCHES) && object_freezing_begin(o)) {
        st = provide_locked(cx, o, extent_of(id), size);
        object_freezing_end(o);
    }
    return st == ST_NOT_FOUND ? page_thaw(cx, o, id) : st;
}

/* ---- changing ---- */

/* A row group that has just been replaced is kept by the latch of the frozen page (N8), and its successor has no patches. */
Status patch_begin(Ctx *cx, const BufFrame *frozen, PatchEdit *out_edit)
{
    Store *s = frozen->pool->store;
    const PageId id = buf_page_id(frozen), head = frozen_get(s, extent_of(id)).group;
    const ObjId owner = {page_header_const(frozen->page)->object};
    ASSERT(frozen->frozen && buf_latch_mode(frozen) == LATCH_EXCLUSIVE);
    TRY(group_fix_head(cx, s, head, owner, extent_of(id), LATCH_EXCLUSIVE, &out_edit->head));
    const bool has_patch =
        group_patch_bytes(group_head(out_edit->head->page)) > 0 && page_eq(frozen_get(s, extent_of(id)).group, head);
    const Status st =
        has_patch ? fix_holder(cx, page_number(id) % GROUP_PAGES, LATCH_EXCLUSIVE, out_edit) : ST_NOT_FOUND;
    if (st != ST_OK) {
        buf_unfix(out_edit->head);
    }
    return st;
}

Lsn patch_log(StoreOp *op, const PatchEdit *edit, uint8_t type, uint8_t flags, TxnId txn, const LogPage *change,
              Str body)
{
    const uint8_t *was = edit->holder->page + edit->offset, *now = edit->patch.bytes;
    uint8_t data[PATCH_CHANGE_BYTES + PATCH_BYTES_MAX];
    uint32_t from = 0, to = edit->patch.len;
    while (from + 1 < to && was[from] == now[from]) {
        from++;
    }
    while (from + 1 < to && was[to - 1] == now[to - 1]) {
        to--;
    }
    const GroupHead *h = group_head(edit->head->page);
    store_u16(data, edit->holder == edit->head ? h->head.flags : group_part_tag(h));
    store_u16(data + 2, (uint16_t)(edit->offset + from));
    memcpy(data + PATCH_CHANGE_BYTES, now + from, to - from);
    LogPage pages[] = {
        *change,
        {.frame = edit->holder, .redo = REDO_GROUP_PATCH, .data = data, .len = PATCH_CHANGE_BYTES + to - from}};
    pages[0].flags |= WAL_PAGE_FROZEN;
    const Lsn lsn = store_log(op, type, flags, txn, pages, ARRAY_LEN(pages), body.p, (uint32_t)body.len);
    frozen_note_patch(op->store, buf_page_id(change->frame), lsn);
    return lsn;
}

void patch_end(const PatchEdit *edit)
{
    unfix_holder(edit);
    buf_unfix(edit->head);
}
