/*
 * storage/frozen/group.c: the pages that hold a row group: writing, reading and freeing them.
 *
 * Each record takes or gives one page, and changes the list in the first page and the count in the extent's entry with it. So at any
 * cut the entry names all pages of the row group and of its spare (N3).
 */
#include "storage/frozen/frozen_int.h"

#include "base/cache.h"
#include "base/minmax.h"
#include "base/rng.h"
#include "base/try.h"
#include "storage/frozen/patch.h"
#include "storage/object/shrink.h"
#include "storage/pool/damage.h"
#include "storage/prefetch.h"

/* The data of REDO_GROUP_PAGE are the page from its owner on, without the zeros at its end. */
enum { IMAGE_AT = offsetof(PageHeader, object) };

/* The data of REDO_GROUP_PARTS. */
typedef struct PartChange {
    uint32_t n_parts; /* afterwards: one more, or one less; the same if `ordinal` is that of a new spare */
    uint32_t ordinal;
    uint64_t id;
} PartChange;
STATIC_ASSERT(sizeof(PartChange) == 16, "on-disk format");

uint32_t group_parts_for(uint32_t bytes)
{
    return bytes <= GROUP_HEAD_ROOM ? 0 : (bytes - (uint32_t)GROUP_HEAD_ROOM + PAGE_BODY_BYTES - 1) / PAGE_BODY_BYTES;
}

bool group_head_ok(const uint8_t *page)
{
    const GroupHead *h = group_head(page);
    return h->head.type == PAGE_GROUP && h->head.format == GROUP_FORMAT && (h->head.flags & GROUP_FIRST_PAGE) != 0 &&
           group_patch_bytes(h) <= PATCH_BYTES_MAX && h->bytes <= GROUP_BYTES_MAX && h->n_parts <= ARRAY_LEN(h->parts);
}

bool group_is_whole(const GroupHead *head)
{
    return head->n_parts >= group_parts_for(head->bytes);
}

uint16_t group_part_tag(const GroupHead *head)
{
    return (uint16_t)((mix64(head->as_of) % INT16_MAX + 1) << 1);
}

bool group_has_part(const GroupHead *head, const uint8_t *page)
{
    const PageHeader *h = page_header_const(page);
    return h->type == PAGE_GROUP && (h->flags == 0 ? h->lsn <= head->head.lsn : h->flags == group_part_tag(head));
}

/* ---- redo ---- */

static Status bad_record(Error *err, const WalPage *ref)
{
    return err_set(err, ST_CORRUPTED, "log record for page %llu: bad page of a row group",
                   (unsigned long long)ref->id.v);
}

Status redo_group_page(const WalPage *ref, uint8_t *page, Error *err)
{
    if ((ref->flags & WAL_PAGE_INIT) == 0 || ref->len < PAGE_HEADER_BYTES - IMAGE_AT ||
        ref->len > PAGE_BODY_END - IMAGE_AT || ref->data[offsetof(PageHeader, type) - IMAGE_AT] != PAGE_GROUP) {
        return bad_record(err, ref);
    }
    page_header(page)->id = ref->id.v;
    memcpy(page + IMAGE_AT, ref->data, ref->len);
    return ST_OK;
}

Status redo_group_parts(const WalPage *ref, uint8_t *page, Error *err)
{
    GroupHead *h = (GroupHead *)(void *)page;
    PartChange change;
    if (ref->len != sizeof change || !group_head_ok(page)) {
        return bad_record(err, ref);
    }
    memcpy(&change, ref->data, sizeof change);
    if (change.n_parts == h->n_parts && group_is_whole(h)) {
        h->spare = change.ordinal;
        return ST_OK;
    }
    const bool adds = change.n_parts == h->n_parts + 1 && h->n_parts < ARRAY_LEN(h->parts);
    if (!adds && (h->n_parts == 0 || change.n_parts != h->n_parts - 1)) {
        return bad_record(err, ref);
    }
    const uint32_t at = adds ? h->n_parts : change.n_parts;
    h->parts[at] = change.id;
    h->part_ordinals[at] = change.ordinal;
    h->n_parts = change.n_parts;
    return ST_OK;
}

/* ---- writing ---- */

Status group_fix_head(Ctx *cx, Store *s, PageId id, ObjId object, uint32_t extent, LatchMode mode, BufFrame **out_frame)
{
    TRY(buf_fix(cx, s, id, object, mode, out_frame));
    if (!group_head_ok(buf_page(*out_frame)) || group_head(buf_page(*out_frame))->extent != extent) {
        buf_unfix(*out_frame);
        return page_damaged(cx, s, id, object, "it is not the first page of a row group");
    }
    return ST_OK;
}

typedef struct Writing {
    StoreObject *object;
    uint32_t extent;
    uint8_t *image; /* of the next page */
    uint32_t image_end;
    PageId head; /* PAGE_NONE until it is written */
} Writing;

/* `head` will name the new page. For a first page it is that of the extent's present row group, or NULL. */
static Status log_new_page(Ctx *cx, StoreOp *op, Writing *w, BufFrame *head)
{
    BufFrame *fresh = NULL;
    EntryEdit edit;
    PartChange part = {0};
    TRY(op_take_page(cx, op, &fresh, &part.ordinal));
    const Status st = entry_edit_begin(cx, w->object, w->extent, &edit);
    if (st != ST_OK) {
        op_abandon(op, &fresh, 1);
        return st;
    }
    page_header(w->image)->ordinal = part.ordinal;
    LogPage pages[3] = {{.frame = fresh,
                         .redo = REDO_GROUP_PAGE,
                         .flags = WAL_PAGE_INIT,
                         .data = w->image + IMAGE_AT,
                         .len = w->image_end - IMAGE_AT}};
    if (head == NULL) {
        ASSERT(edit.change.entry.group_pages == 0 && edit.change.entry.used == 0);
        entry_set_group(&edit.change.entry, buf_page_id(fresh));
    } else {
        const GroupHead *h = group_head(buf_page(head));
        if (w->head.v == 0) { /* each names the other, so that the entry alone decides which is the spare */
            ASSERT(edit.change.entry.group_pages == h->n_parts + 1);
            store_u32(w->image + offsetof(GroupHead, spare), h->head.ordinal);
        }
        part.n_parts = h->n_parts + (w->head.v != 0);
        part.id = buf_page_id(fresh).v;
        pages[1] = (LogPage){.frame = head, .redo = REDO_GROUP_PARTS, .data = &part, .len = sizeof part};
    }
    edit.change.entry.group_pages++;
    (void)entry_edit_log(op, &edit, pages, head == NULL ? 1 : 2);
    w->head = w->head.v != 0 ? w->head : buf_page_id(fresh);
    buf_unfix(fresh);
    return ST_OK;
}

static Status write_page(Ctx *cx, Writing *w)
{
    StoreObject *o = w->object;
    const OpNeed need = {.wal_bytes = wal_record_bytes(3, PAGE_BYTES + sizeof(PartChange) + sizeof(GroupChange)),
                         .frames = 4,
                         .new_pages = 1,
                         .object = o};
    const PageId head_id = w->head.v != 0 ? w->head : frozen_get(o->store, w->extent).group;
    BufFrame *head = NULL;
    StoreOp op;
    TRY(op_begin(cx, o->store, &need, &op));
    Status st =
        head_id.v != 0 ? group_fix_head(cx, o->store, head_id, o->ref.id, w->extent, LATCH_EXCLUSIVE, &head) : ST_OK;
    if (st == ST_OK) {
        st = log_new_page(cx, &op, w, head);
        if (head != NULL) {
            buf_unfix(head);
        }
    }
    op_end(&op);
    return st;
}

/* Puts as many bytes as fit behind the first `at` of the image, and takes them from *io_rest. */
static void fill_image(Writing *w, uint32_t at, Str *io_rest)
{
    const uint32_t n = io_rest->len < PAGE_BODY_END - at ? (uint32_t)io_rest->len : PAGE_BODY_END - at;
    memcpy(w->image + at, io_rest->p, n);
    w->image_end = at + n;
    *io_rest = (Str){io_rest->p + n, io_rest->len - n};
}

/* The record freezes the frozen pages once more, so that a follower waits for those that it is rebuilding (N8). */
static Status log_switch(Ctx *cx, StoreOp *op, const Writing *w, uint64_t described)
{
    EntryEdit edit;
    LogPage pages[1];
    TRY(entry_edit_begin(cx, w->object, w->extent, &edit));
    ASSERT((edit.change.entry.used & ~described) == 0);
    entry_set_group(&edit.change.entry, w->head);
    edit.change.entry.flags = 0;
    edit.change.newly_frozen = edit.change.entry.used;
    (void)entry_edit_log(op, &edit, pages, 0);
    return ST_OK;
}

/* N10 */
static Status switch_group(Ctx *cx, const Writing *w, uint64_t described, Lsn as_of)
{
    const OpNeed need = {.wal_bytes = wal_record_bytes(1, sizeof(GroupChange)), .frames = 2};
    Store *s = w->object->store;
    StoreOp op;
    BufFrame *old = NULL;
    SYNC_POINT("frozen.before_switch");
    TRY(op_begin(cx, s, &need, &op));
    Status st = group_fix_head(cx, s, frozen_get(s, w->extent).group, w->object->ref.id, w->extent, LATCH_SHARED, &old);
    if (st == ST_OK) {
        st = lsn_le(frozen_get(s, w->extent).patched_at, as_of) ? log_switch(cx, &op, w, described) : ST_RETRY;
        buf_unfix(old);
    }
    op_end(&op);
    return st;
}

Status group_add_empty_part(Ctx *cx, StoreObject *o, uint32_t extent)
{
    GroupHead image = {.head = {.object = o->ref.id.v, .type = PAGE_GROUP, .format = GROUP_FORMAT}};
    return write_page(cx,
                      &(Writing){o, extent, (uint8_t *)&image, PAGE_HEADER_BYTES, frozen_get(o->store, extent).group});
}

Status group_write(Ctx *cx, StoreObject *o, uint32_t start, uint64_t pages, Lsn as_of, Str bytes)
{
    Writing w = {.object = o, .extent = object_extent_at(o, start), .image = mem_alloc(cx->budget, PAGE_BYTES)};
    const bool replaces = frozen_get(o->store, w.extent).group.v != 0;
    ASSERT(bytes.len <= GROUP_BYTES_MAX);
    if (w.image == NULL) {
        return ctx_nomem(cx, PAGE_BYTES);
    }
    const PageHeader header = {.object = o->ref.id.v, .type = PAGE_GROUP, .format = GROUP_FORMAT};
    GroupHead head = {.head = header,
                      .pages = pages,
                      .as_of = as_of.v,
                      .extent = w.extent,
                      .start = start,
                      .bytes = (uint32_t)bytes.len};
    head.head.flags = GROUP_FIRST_PAGE;
    memcpy(w.image, &head, sizeof head);
    fill_image(&w, sizeof head, &bytes);
    Status st = write_page(cx, &w);
    while (st == ST_OK && bytes.len > 0) {
        memcpy(w.image, &header, sizeof header);
        fill_image(&w, sizeof header, &bytes);
        st = write_page(cx, &w);
    }
    mem_free(cx->budget, w.image, PAGE_BYTES);
    return st == ST_OK && replaces ? switch_group(cx, &w, pages, as_of) : st;
}

/* ---- freeing ---- */

Status group_find_spare(Ctx *cx, StoreObject *o, uint32_t extent, PageId *out_head)
{
    const FrozenExtent e = frozen_get(o->store, extent);
    BufFrame *head = NULL;
    *out_head = PAGE_NONE;
    if (e.group.v == 0) {
        return ST_OK;
    }
    TRY(group_fix_head(cx, o->store, e.group, o->ref.id, extent, LATCH_SHARED, &head));
    const GroupHead *h = group_head(buf_page(head));
    const bool is_sound =
        (e.frozen == 0 || group_is_whole(h)) &&
        (e.group_pages == h->n_parts + 1 ||
         (e.group_pages > h->n_parts && object_page_at(o, h->spare, out_head) && !page_eq(*out_head, e.group)));
    buf_unfix(head);
    return is_sound ? ST_OK : page_damaged(cx, o->store, e.group, o->ref.id, "its row group's pages are miscounted");
}

/* `last` is the last page of the row group, which may be `head`. */
static Status log_freed_page(Ctx *cx, StoreOp *op, uint32_t extent, BufFrame *head, BufFrame *last)
{
    EntryEdit edit;
    uint8_t blank[16];
    const PartChange part = {.n_parts = group_head(buf_page(head))->n_parts - 1};
    TRY(op_give_page(cx, op, last));
    const Status st = entry_edit_begin(cx, op->object, extent, &edit);
    if (st != ST_OK) {
        op_abandon(op, NULL, 0);
        return st;
    }
    const bool is_spare = !page_eq(entry_group(&edit.change.entry), buf_page_id(head));
    ASSERT(is_spare || edit.change.entry.used == 0);
    const uint16_t len = map_op(blank, MAP_INIT_BLANK, 0, 0, op->object->ref.id.v, 0);
    LogPage pages[3] = {{.frame = last, .redo = REDO_OBJECT_MAP, .flags = WAL_PAGE_INIT, .data = blank, .len = len},
                        {.frame = head, .redo = REDO_GROUP_PARTS, .data = &part, .len = sizeof part}};
    edit.change.entry.group_pages--;
    if (last == head && !is_spare) {
        entry_set_group(&edit.change.entry, PAGE_NONE);
        edit.change.entry.flags = 0;
    }
    (void)entry_edit_log(op, &edit, pages, last == head ? 1 : 2);
    return ST_OK;
}

static Status free_last_page(Ctx *cx, StoreOp *op, uint32_t extent, PageId head_id, bool *out_has_more)
{
    const ObjId object = op->object->ref.id;
    BufFrame *head = NULL;
    TRY(group_fix_head(cx, op->store, head_id, object, extent, LATCH_EXCLUSIVE, &head));
    const GroupHead *h = group_head(buf_page(head));
    BufFrame *last = head;
    Status st = ST_OK;
    *out_has_more = h->n_parts > 0;
    if (h->n_parts > 0) {
        st = buf_fix(cx, op->store, (PageId){h->parts[h->n_parts - 1]}, object, LATCH_EXCLUSIVE, &last);
    }
    if (st == ST_OK) {
        st = log_freed_page(cx, op, extent, head, last);
        if (last != head) {
            buf_unfix(last);
        }
    }
    buf_unfix(head);
    return st;
}

Status group_free(Ctx *cx, StoreObject *o, uint32_t extent, PageId head)
{
    const OpNeed need = {
        .wal_bytes = wal_record_bytes(3, 16 + sizeof(PartChange) + sizeof(GroupChange)), .frames = 4, .object = o};
    for (bool has_more = true; has_more;) {
        StoreOp op;
        TRY(op_begin(cx, o->store, &need, &op));
        const Status st = free_last_page(cx, &op, extent, head, &has_more);
        op_end(&op);
        TRY(st);
    }
    return ST_OK;
}

/* ---- reading ---- */

Status group_damaged(Ctx *cx, const GroupReader *r, const char *what)
{
    return page_damaged(cx, r->store, buf_page_id(r->head), (ObjId){page_header_const(r->head->page)->object}, what);
}

static Status reader_on(Ctx *cx, BufFrame *head, uint32_t extent, GroupReader *out_reader)
{
    const GroupHead *h = group_head(head->page);
    *out_reader = (GroupReader){head->pool->store, head, extent_page(extent, 0), h->bytes, NULL};
    if (!group_head_ok(head->page) || h->extent != extent || !group_is_whole(h)) {
        const Status st = group_damaged(cx, out_reader, "it is not the first page of a row group");
        buf_unfix(head);
        return st;
    }
    return ST_OK;
}

static void note_in_group_locked(StoreObject *o, uint32_t ordinal)
{
    const uint32_t index = (ordinal - SINGLES_MAX) / EXTENT_PAGES;
    if (ordinal >= SINGLES_MAX && index < o->n_extents) {
        o->extents[index].in_groups |= UINT64_C(1) << (ordinal - SINGLES_MAX) % EXTENT_PAGES;
    }
}

/* Under the latch of the first page, so that none of them is given back meanwhile. That clears its bit. */
static void note_pages_in_group(StoreObject *o, const GroupHead *h)
{
    spin_lock(&o->lock);
    note_in_group_locked(o, h->head.ordinal);
    for (uint32_t i = 0; i < h->n_parts; i++) {
        note_in_group_locked(o, h->part_ordinals[i]);
    }
    spin_unlock(&o->lock);
}

/* A count reads nothing else of a row group, so its time is that of these cache misses. */
static void prefetch_directory(const uint8_t *page)
{
    enum { DIRECTORY_BYTES = 384 };
    cache_prefetch(group_head(page)->part_ordinals);
    for (size_t at = 0; at < DIRECTORY_BYTES; at += CACHE_PREFETCH_BYTES) {
        cache_prefetch(page + sizeof(GroupHead) + at);
    }
}

/* Closes the reader if it fails. */
static Status survey_opened(Ctx *cx, GroupReader *r, FrozenExtent *io_state)
{
    const Status st = group_survey_patches(cx, r);
    const FrozenExtent now = frozen_get(r->store, extent_of(r->first_page));
    if (st != ST_OK) {
        group_close(r);
    } else if (page_eq(now.group, io_state->group)) {
        *io_state = now;
    }
    return st;
}

Status group_open_in_extent(Ctx *cx, StoreObject *o, uint32_t extent, GroupIdentity *io_identity,
                            GroupReader *out_reader, uint64_t *out_scannable)
{
    const PageId id = frozen_get(o->store, extent).group;
    const bool is_known = io_identity->head.v != 0;
    BufFrame *head = NULL;
    if (id.v == 0 || (is_known && !page_eq(id, io_identity->head))) {
        return ST_NOT_FOUND;
    }
    Status st = buf_fix(cx, o->store, id, o->ref.id, LATCH_SHARED, &head);
    if (st == ST_CORRUPTED) { /* the extent or its row group may have left the object */
        err_clear(cx->err);
        st = object_fix_page(cx, o, id, LATCH_SHARED, &head);
    }
    TRY(st);
    prefetch_directory(head->page);
    FrozenExtent now = frozen_get(o->store, extent); /* the page may have been freed since the first look */
    if (!page_eq(now.group, id) || now.frozen == 0 || (is_known && buf_page_lsn(head).v != io_identity->lsn.v)) {
        buf_unfix(head);
        return ST_NOT_FOUND;
    }
    TRY(reader_on(cx, head, extent, out_reader));
    TRY(now.unsurveyed != 0 ? survey_opened(cx, out_reader, &now) : ST_OK);
    *io_identity = (GroupIdentity){id, buf_page_lsn(head)};
    *out_scannable = now.scannable;
    return ST_OK;
}

Status group_open(Ctx *cx, StoreObject *o, uint32_t start, GroupIdentity *io_identity, GroupReader *out_reader,
                  uint64_t *out_scannable)
{
    const bool is_known = io_identity->head.v != 0;
    TRY(group_open_in_extent(cx, o, object_extent_at(o, start), io_identity, out_reader, out_scannable));
    if (!is_known) {
        note_pages_in_group(o, group_head(out_reader->head->page));
    }
    return ST_OK;
}

Status group_open_for_page(Ctx *cx, StoreObject *o, PageId id, GroupReader *out_reader)
{
    uint64_t scannable = 0;
    TRY(group_open_in_extent(cx, o, extent_of(id), &(GroupIdentity){0}, out_reader, &scannable));
    if ((scannable & page_bit(id)) == 0) {
        group_close(out_reader);
        return ST_NOT_FOUND;
    }
    return ST_OK;
}

void groups_prefetch(StoreObject *o, uint32_t start)
{
    enum { GROUPS = 8 };
    const uint32_t n_pages = object_page_count(o);
    PageId heads[GROUPS];
    unsigned n = 0;
    if (start / GROUP_PAGES % GROUPS != 0) {
        return;
    }
    for (uint32_t i = 0; i < GROUPS && start + i * GROUP_PAGES < n_pages; i++) {
        heads[n] = frozen_get(o->store, object_extent_at(o, start + i * GROUP_PAGES)).group;
        n += heads[n].v != 0;
    }
    buf_prefetch(o->store, heads, n);
}

void group_read_head_ahead(PageStream *stream, StoreObject *o, uint32_t start)
{
    const FrozenExtent e = frozen_get(o->store, object_extent_at(o, start));
    if ((e.scannable | e.unsurveyed) != 0) {
        page_stream_add(stream, e.group);
    }
}

void group_close(GroupReader *r)
{
    buf_unfix(r->head);
    r->head = NULL;
}

Str group_first_bytes(const GroupReader *r)
{
    return (Str){(const char *)r->head->page + sizeof(GroupHead),
                 r->bytes < GROUP_HEAD_ROOM ? r->bytes : (uint32_t)GROUP_HEAD_ROOM};
}

static Status read_part(Ctx *cx, const GroupReader *r, uint32_t part, uint32_t at, uint32_t len, uint8_t *out_bytes)
{
    const GroupHead *h = group_head(r->head->page);
    BufFrame *f = NULL;
    TRY(buf_fix(cx, r->store, (PageId){h->parts[part]}, (ObjId){h->head.object}, LATCH_SHARED, &f));
    const bool is_part = group_has_part(h, f->page);
    memcpy(out_bytes, f->page + PAGE_HEADER_BYTES + at, len);
    buf_unfix(f);
    return is_part ? ST_OK : group_damaged(cx, r, "its row group has lost a page");
}

bool group_read_ahead(PageStream *stream, const GroupReader *r, uint32_t from, uint32_t to)
{
    const uint32_t first = from > GROUP_HEAD_ROOM ? (from - (uint32_t)GROUP_HEAD_ROOM) / PAGE_BODY_BYTES : 0;
    const uint32_t end = group_parts_for(MIN(to, r->bytes));
    bool is_missing = false;
    for (uint32_t part = first; part < end; part++) {
        const PageId id = {group_head(r->head->page)->parts[part]};
        if (!buf_resident(r->store, id)) {
            page_stream_add(stream, id);
            is_missing = true;
        }
    }
    return is_missing;
}

uint64_t group_pages_of(uint32_t from, uint32_t to)
{
    const uint32_t first = group_parts_for(from + 1), last = to > from ? group_parts_for(to) : first;
    return last < GROUP_PAGES ? UINT64_MAX << first & UINT64_MAX >> (GROUP_PAGES - 1 - last) : 0;
}

void group_read_pages_ahead(PageStream *stream, const GroupReader *r, uint64_t pages)
{
    for (uint64_t parts = (pages & group_pages_of(0, r->bytes)) >> 1; parts != 0; parts &= parts - 1) {
        page_stream_add(stream, (PageId){group_head(r->head->page)->parts[__builtin_ctzll(parts)]});
    }
}

static Status bring_parts(Ctx *cx, const GroupReader *r, uint32_t from, uint32_t to)
{
    PageStream stream;
    if (r->missing != NULL) {
        return group_read_ahead(r->missing, r, from, to) ? ST_WOULD_BLOCK : ST_OK;
    }
    page_stream_init(&stream, cx, r->store, BUF_AHEAD);
    (void)group_read_ahead(&stream, r, from, to);
    page_stream_finish(&stream);
    return ST_OK;
}

Status group_read(Ctx *cx, const GroupReader *r, uint32_t offset, uint32_t len, void *out_bytes)
{
    const Str first = group_first_bytes(r);
    uint8_t *to = out_bytes;
    if (offset > r->bytes || len > r->bytes - offset) {
        return group_damaged(cx, r, "its row group is too short");
    }
    if (offset < first.len) {
        const uint32_t n = len < first.len - offset ? len : (uint32_t)first.len - offset;
        memcpy(to, first.p + offset, n);
        to += n, offset += n, len -= n;
    }
    if (len == 0) {
        return ST_OK;
    }
    uint32_t part = (offset - (uint32_t)GROUP_HEAD_ROOM) / PAGE_BODY_BYTES;
    uint32_t at = (offset - (uint32_t)GROUP_HEAD_ROOM) % PAGE_BODY_BYTES;
    TRY(bring_parts(cx, r, offset, offset + len));
    for (; len > 0; part++, at = 0) {
        const uint32_t n = MIN(len, PAGE_BODY_BYTES - at);
        TRY(read_part(cx, r, part, at, n, to));
        to += n, len -= n;
    }
    return ST_OK;
}

/* The latch of the frozen page keeps its row group (N3, N8). */
Status group_rebuild(Ctx *cx, Store *s, BufFrame *f, PageId id, ObjId object)
{
    BufFrame *head = NULL;
    GroupReader r = {0};
    FrozenExtent state = frozen_get(s, extent_of(id));
    const PageId head_id = state.group;
    if (s->registry.rebuild_page == NULL || extent_of(head_id) == 0 || page_is_frozen(s, head_id)) {
        return page_damaged(cx, s, id, object, "it is frozen, and has no row group");
    }
    TRY(buf_fix(cx, s, head_id, object, LATCH_SHARED, &head));
    TRY(reader_on(cx, head, extent_of(id), &r));
    TRY(state.unsurveyed != 0 ? survey_opened(cx, &r, &state) : ST_OK);
    const GroupHead *h = group_head(head->page);
    const unsigned index = (unsigned)(page_number(id) % EXTENT_PAGES);
    page_init(f->page, id, (ObjId){h->head.object}, h->start + index, PAGE_TABLE, 0);
    page_header(f->page)->lsn = h->as_of;
    const Status st = (h->pages & page_bit(id)) != 0 ? s->registry.rebuild_page(cx, &r, index, f->page)
                                                     : group_damaged(cx, &r, "its row group lacks a frozen page");
    group_close(&r);
    return st;
}
