/*
 * access/long/overflow.c: chains of overflow pages: writing, reading, freeing, their redo. Format of a page:
 *
 *   offset size  field
 *       48    4  value_bytes  of the value from here on, as written; 0 = this page was freed. Freeing keeps the first
 *                          page's up to date: what of the chain still exists
 *       52    4  index        place in the chain, 0 = first
 *       56    4  bytes        of the value in this page; all but the last are full
 *       60    4  tag          the same in all pages of a chain and in its piece; 0 = none
 *       64   64  ahead        page ids 1, 2, 4, 8, 64, 512, 4096, 32768 pages further on; 0 = beyond the end
 *      128       the bytes
 *
 * Redo data. OVERFLOW_INIT: [object 8][ordinal 4][value_bytes 4][index 4][bytes 4][ahead 64][the bytes], then [tag 4]
 * unless that is 0.
 * OVERFLOW_TRIM: [value_bytes 4]: the chain's pages beyond are freed by the same record; 0 = the first page too.
 */
#include "access/long/overflow.h"

#include <stdlib.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "access/heap/heap_int.h"
#include "access/long/overflow_int.h"
#include "base/try.h"
#include "storage/object/rowless.h"
#include "storage/pool/page_stream.h"
#include "storage/store_feature.h"

enum { AHEAD = 8, STEP_PAGES = 8, FREE_PAGES = OVERFLOW_FREE_PAGES, RECORD_BODY = OVERFLOW_RECORD_BYTES };
static const uint32_t distance[AHEAD] = {1, 2, 4, 8, 64, 512, 4096, 32768};

typedef struct OverflowHead {
    uint32_t value_bytes;
    uint32_t index;
    uint32_t bytes;
    uint32_t tag;
    uint64_t ahead[AHEAD];
} OverflowHead;
STATIC_ASSERT(sizeof(OverflowHead) == 80, "on-disk format");

enum { DATA_AT = PAGE_HEADER_BYTES + sizeof(OverflowHead), DATA_BYTES = PAGE_BODY_END - DATA_AT };
STATIC_ASSERT((int)DATA_BYTES == (int)OVERFLOW_PAGE_BYTES, "on-disk format");
enum { INIT_BYTES = 24 + 8 * AHEAD, TAG_BYTES = 4, OVERFLOW_FORMAT = 1 };

static uint32_t pages_of(uint32_t value_bytes)
{
    return (value_bytes + DATA_BYTES - 1) / DATA_BYTES;
}

static const OverflowHead *head_of(const uint8_t *page)
{
    return (const OverflowHead *)(const void *)(page + PAGE_HEADER_BYTES);
}

/* ---- redo ---- */

Status heap_redo_overflow_init(const WalPage *ref, uint8_t *page, Error *err)
{
    const uint8_t *p = ref->data;
    const uint32_t bytes = ref->len >= INIT_BYTES ? load_u32(p + 20) : 0;
    const bool has_tag = ref->len == INIT_BYTES + bytes + TAG_BYTES;
    if (bytes > DATA_BYTES || (!has_tag && ref->len != INIT_BYTES + bytes)) {
        return err_set(err, ST_CORRUPTED, "malformed log record of overflow page %llu", (unsigned long long)ref->id.v);
    }
    page_init(page, ref->id, (ObjId){load_u64(p)}, load_u32(p + 8), PAGE_OVERFLOW, OVERFLOW_FORMAT);
    OverflowHead h = {.value_bytes = load_u32(p + 12), .index = load_u32(p + 16), .bytes = bytes};
    h.tag = has_tag ? load_u32(p + INIT_BYTES + bytes) : CHAIN_TAG_NONE;
    for (unsigned i = 0; i < AHEAD; i++) {
        h.ahead[i] = load_u64(p + 24 + 8 * i);
    }
    memcpy(page + PAGE_HEADER_BYTES, &h, sizeof h);
    memcpy(page + DATA_AT, p + INIT_BYTES, h.bytes);
    return ST_OK;
}

Status heap_redo_overflow_trim(const WalPage *ref, uint8_t *page, Error *err)
{
    OverflowHead h;
    memcpy(&h, page + PAGE_HEADER_BYTES, sizeof h);
    if (page_header_const(page)->type != PAGE_OVERFLOW || ref->len != 4 || load_u32(ref->data) >= h.value_bytes) {
        return err_set(err, ST_CORRUPTED, "overflow page %llu: a logged trim does not fit it",
                       (unsigned long long)ref->id.v);
    }
    h.value_bytes = load_u32(ref->data);
    memcpy(page + PAGE_HEADER_BYTES, &h, sizeof h);
    return ST_OK;
}

/* ---- records ---- */

void overflow_body_head(uint8_t *out, StoreObject *o, PageId page, bool gone)
{
    ObjectRef ref = object_ref(o);
    store_u64(out, ref.id.v);
    store_u64(out + 8, ref.header.v);
    store_u64(out + 16, page.v);
    out[24] = gone;
}

Status overflow_record(const WalRecord *rec, Error *err, OverflowRecord *out)
{
    ASSERT(rec->type == HEAP_WAL_OVERFLOW_WRITE || rec->type == HEAP_WAL_OVERFLOW_FREE);
    if (rec->body_len < RECORD_BODY) {
        return err_set(err, ST_CORRUPTED, "malformed log record of an overflow chain");
    }
    *out = (OverflowRecord){
        .object = {.id = {load_u64(rec->body)}, .header = {load_u64(rec->body + 8)}},
        .page = {load_u64(rec->body + 16)},
        .gone = rec->body[24] != 0,
        .body = rec->body + RECORD_BODY,
        .body_len = rec->body_len - RECORD_BODY,
    };
    return ST_OK;
}

/* A record names its own pages and the space maps that change with them. */
uint32_t overflow_write_wal_bytes(uint32_t body_len)
{
    return wal_record_bytes(2, INIT_BYTES + DATA_BYTES + TAG_BYTES + RECORD_BODY + body_len + 64);
}

uint32_t overflow_free_wal_bytes(uint32_t body_len)
{
    return wal_record_bytes(6, RECORD_BODY + body_len + 8 + 256);
}

/* ---- write ---- */

Status overflow_may_store(Ctx *cx, size_t len)
{
    if (len > OVERFLOW_VALUE_MAX) {
        return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "value of %zu bytes is too long, at most %u are possible",
                       len, OVERFLOW_VALUE_MAX);
    }
    return ST_OK;
}

/* The LSN tells equal values apart, and the bytes tell apart what two copies of a directory wrote at one LSN. */
static uint32_t new_tag(Store *s, const char *value, size_t len)
{
    if (!store_allows(s, STORE_CHAIN_TAGS)) {
        return CHAIN_TAG_NONE;
    }
    return 1 + (uint32_t)((XXH3_64bits(value, len) + wal_end(s).v) % (CHAIN_TAG_ANY - 1));
}

Status overflow_write_begin(Ctx *cx, OverflowWriter *w, StoreObject *o, const char *value, size_t len)
{
    ASSERT(len > HEAP_VIEW_INLINE);
    TRY(overflow_may_store(cx, len));
    uint32_t n = pages_of((uint32_t)len);
    PageId *ids = mem_alloc(cx->budget, n * sizeof *ids);
    if (ids == NULL) {
        return ctx_nomem(cx, n * sizeof *ids);
    }
    *w = (OverflowWriter){.object = o,
                          .value = value,
                          .len = (uint32_t)len,
                          .left = n,
                          .head = PAGE_NONE,
                          .ids = ids,
                          .tag = new_tag(object_store(o), value, len),
                          .n_pages = n,
                          .budget = cx->budget};
    return ST_OK;
}

void overflow_write_done(OverflowWriter *w)
{
    if (w->ids != NULL) {
        mem_free(w->budget, w->ids, w->n_pages * sizeof *w->ids);
    }
    w->ids = NULL;
}

/*
 * Writes page `index`, the pages behind it being there already. `body` begins with room for the record's own part.
 */
static Status write_page(Ctx *cx, OverflowWriter *w, StoreOp *op, uint32_t index, TxnId txn, uint8_t *body,
                         uint32_t body_len)
{
    uint8_t data[INIT_BYTES + DATA_BYTES + TAG_BYTES];
    const uint32_t tag = w->tag;
    BufFrame *frame;
    uint32_t ordinal;
    uint32_t at = index * DATA_BYTES;
    uint32_t bytes = w->len - at < DATA_BYTES ? w->len - at : DATA_BYTES;
    Status st = op_take_page(cx, op, &frame, &ordinal);
    if (st != ST_OK) {
        return st;
    }
    store_u64(data, object_ref(w->object).id.v);
    store_u32(data + 8, ordinal);
    store_u32(data + 12, w->len - at);
    store_u32(data + 16, index);
    store_u32(data + 20, bytes);
    for (unsigned i = 0; i < AHEAD; i++) {
        uint64_t to = (uint64_t)index + distance[i];
        store_u64(data + 24 + 8 * i, to < w->n_pages ? w->ids[to].v : 0);
    }
    memcpy(data + INIT_BYTES, w->value + at, bytes);
    store_u32(data + INIT_BYTES + bytes, tag);
    w->ids[index] = buf_page_id(frame);
    w->head = buf_page_id(frame);
    overflow_body_head(body, w->object, w->head, false);
    LogPage page = {.frame = frame,
                    .redo = HEAP_REDO_OVERFLOW_INIT,
                    .flags = WAL_PAGE_INIT,
                    .data = data,
                    .len = INIT_BYTES + bytes + (tag != CHAIN_TAG_NONE ? TAG_BYTES : 0)};
    store_log(op, HEAP_WAL_OVERFLOW_WRITE, 0, txn, &page, 1, body, body_len);
    object_note_overflow_page(w->object, frame);
    buf_unfix(frame);
    return ST_OK;
}

void overflow_body_make(const void *body, uint32_t body_len, uint8_t out[static OVERFLOW_FULL_BODY_MAX])
{
    ASSERT(body_len <= OVERFLOW_BODY_MAX);
    if (body_len != 0) {
        memcpy(out + RECORD_BODY, body, body_len);
    }
}

Status overflow_write_step(Ctx *cx, OverflowWriter *w, TxnId txn, const void *body, uint32_t body_len, bool *out_done)
{
    uint8_t full_body[OVERFLOW_BODY_MAX + RECORD_BODY];
    overflow_body_make(body, body_len, full_body);
    uint32_t n = w->left < STEP_PAGES ? w->left : STEP_PAGES;
    StoreOp op;
    OpNeed need = {.wal_bytes = n * overflow_write_wal_bytes(body_len),
                   .undo_wal_bytes = n * overflow_free_wal_bytes(body_len),
                   .frames = 3,
                   .new_pages = (uint16_t)n,
                   .object = w->object};
    Status st = ctx_poll(cx);
    if (st == ST_OK) {
        st = op_begin(cx, object_store(w->object), &need, &op);
    }
    if (st != ST_OK) {
        return st;
    }
    w->undo_reserved += need.undo_wal_bytes;
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        st = write_page(cx, w, &op, w->left - 1, txn, full_body, RECORD_BODY + body_len);
        if (st == ST_OK) {
            w->left--;
        }
    }
    op_end(&op);
    *out_done = st == ST_OK && w->left == 0;
    return st;
}

HeapValue overflow_value(const OverflowWriter *w)
{
    ASSERT(w->left == 0 && w->len > HEAP_VIEW_INLINE);
    HeapValue v = heap_string(w->value, w->len);
    v.view.ref = w->head.v;
    v.state = HEAP_OVERFLOW;
    return v;
}

/* ---- read ---- */

OverflowOwner overflow_owner(StoreObject *o)
{
    return (OverflowOwner){object_store(o), object_ref(o).id};
}

/* A chain that a row names directly, without a piece. */
static ChainRef plain_chain(OverflowOwner o, PageId head, uint32_t bytes)
{
    return (ChainRef){o, head, bytes, CHAIN_TAG_NONE, LSN_MAX};
}

static Status broken(Ctx *cx, const ChainRef *chain, PageId page)
{
    return err_set(cx->err, ST_CORRUPTED,
                   "overflow page %llu of object %llu is not the part of a chain that it should be",
                   (unsigned long long)page.v, (unsigned long long)chain->owner.id.v);
}

/* Latches a page of a chain; with index ANY_INDEX wherever it stands. */
#define ANY_INDEX UINT32_MAX
static Status fix_part(Ctx *cx, const ChainRef *chain, PageId page, uint32_t index, LatchMode mode,
                       BufFrame **out_frame)
{
    BufFrame *frame;
    if (page_eq(page, PAGE_NONE) || page.v >> HEAP_REF_PAGE_BITS != 0) {
        return broken(cx, chain, page);
    }
    Status st = buf_fix(cx, chain->owner.store, page, chain->owner.id, mode, &frame);
    if (st != ST_OK) {
        return st;
    }
    const PageHeader *ph = page_header_const(buf_page(frame));
    const OverflowHead *h = head_of(buf_page(frame));
    const bool is_foreign = (chain->tag != CHAIN_TAG_ANY && h->tag != chain->tag) || ph->lsn > chain->lsn_max.v;
    if (is_foreign || ph->type != PAGE_OVERFLOW || ph->format != OVERFLOW_FORMAT || h->bytes > DATA_BYTES ||
        (index != ANY_INDEX && h->index != index)) {
        buf_unfix(frame);
        return broken(cx, chain, page);
    }
    *out_frame = frame;
    return ST_OK;
}

Status overflow_length(Ctx *cx, StoreObject *o, PageId head, uint32_t *out_len)
{
    BufFrame *frame;
    const ChainRef chain = plain_chain(overflow_owner(o), head, 0);
    Status st = fix_part(cx, &chain, head, 0, LATCH_SHARED, &frame);
    if (st == ST_OK) {
        *out_len = head_of(buf_page(frame))->value_bytes;
        buf_unfix(frame);
    }
    return st;
}

/* The longest step ahead that does not pass the target. */
static PageId leap(const OverflowHead *h, uint32_t target)
{
    unsigned i = AHEAD - 1;
    while (i > 0 && distance[i] > target - h->index) {
        i--;
    }
    return (PageId){h->ahead[i]};
}

/* Latches the page of a chain that holds `target`, coming from a page latched shared (which is let go). */
static Status seek(Ctx *cx, const ChainRef *chain, BufFrame *from, uint32_t target, BufFrame **out_frame)
{
    while (head_of(buf_page(from))->index < target) {
        const OverflowHead *h = head_of(buf_page(from));
        PageId next = leap(h, target);
        uint32_t index = h->index;
        buf_unfix(from);
        Status st = ctx_poll(cx);
        if (st == ST_OK) {
            st = fix_part(cx, chain, next, ANY_INDEX, LATCH_SHARED, &from);
        }
        if (st != ST_OK) {
            return st;
        }
        if (head_of(buf_page(from))->index <= index || head_of(buf_page(from))->index > target) {
            buf_unfix(from);
            return broken(cx, chain, next);
        }
    }
    *out_frame = from;
    return ST_OK;
}

/*
 * Reads up to `most` of the pages behind this one, and returns how far that reaches. The page names only some of them. But if
 * one lies about as far away in the file as in the chain, those in between mostly belong to the chain too.
 */
static uint32_t read_ahead(Ctx *cx, Store *s, PageId page, const OverflowHead *h, uint32_t most)
{
    PageStream stream;
    uint32_t reach = 1;
    page_stream_init(&stream, cx, s, BUF_AHEAD);
    for (unsigned i = 0; i < AHEAD && distance[i] <= most && h->ahead[i] != 0; i++) {
        const uint64_t low = page.v < h->ahead[i] ? page.v : h->ahead[i], high = page.v + h->ahead[i] - low;
        const bool is_dense = high - low <= distance[i] + 2u * STEP_PAGES;
        page_stream_add(&stream, (PageId){h->ahead[i]});
        for (uint64_t between = low; is_dense && between < high; between++) {
            page_stream_add(&stream, (PageId){between});
        }
        reach = is_dense ? distance[i] : reach;
    }
    page_stream_finish(&stream);
    return reach;
}

Status overflow_read_chain(Ctx *cx, const ChainRef *chain, uint32_t offset, uint32_t len, char *out)
{
    ASSERT(offset <= chain->bytes && len <= chain->bytes - offset);
    BufFrame *frame;
    if (len == 0) {
        return ST_OK;
    }
    Status st = fix_part(cx, chain, chain->head, 0, LATCH_SHARED, &frame);
    if (st != ST_OK) {
        return st;
    }
    if (head_of(buf_page(frame))->value_bytes != chain->bytes) {
        buf_unfix(frame);
        return broken(cx, chain, chain->head);
    }
    st = seek(cx, chain, frame, offset / DATA_BYTES, &frame);
    const uint32_t last = (offset + len - 1) / DATA_BYTES;
    for (ReadWindow window = {0}; st == ST_OK;) {
        const OverflowHead *h = head_of(buf_page(frame));
        const uint32_t ahead = read_window_next(cx, chain->owner.store, &window, h->index, last);
        if (ahead > 0) {
            window.end = h->index + read_ahead(cx, chain->owner.store, buf_page_id(frame), h, ahead);
        }
        uint32_t skip = offset % DATA_BYTES;
        uint32_t take = h->bytes <= skip ? 0 : h->bytes - skip < len ? h->bytes - skip : len;
        uint32_t index = h->index;
        PageId next = {h->ahead[0]};
        memcpy(out, buf_page(frame) + DATA_AT + skip, take);
        buf_unfix(frame);
        out += take;
        offset += take;
        len -= take;
        if (len == 0) {
            return ST_OK;
        }
        if (offset % DATA_BYTES != 0 || take == 0) {
            return broken(cx, chain, next);
        }
        st = ctx_poll(cx);
        if (st == ST_OK) {
            st = fix_part(cx, chain, next, index + 1, LATCH_SHARED, &frame);
        }
    }
    return st;
}

Status overflow_read_of(Ctx *cx, OverflowOwner o, PageId head, uint32_t value_len, uint32_t offset, uint32_t len,
                        char *out)
{
    const ChainRef chain = plain_chain(o, head, value_len);
    return overflow_read_chain(cx, &chain, offset, len, out);
}

Status overflow_read(Ctx *cx, StoreObject *o, PageId head, uint32_t value_len, uint32_t offset, uint32_t len, char *out)
{
    return overflow_read_of(cx, overflow_owner(o), head, value_len, offset, len, out);
}

/* ---- free ---- */

void overflow_free_end(FreeStep *f)
{
    while (f->n > 0) {
        buf_unfix(f->frames[--f->n]);
    }
    op_end(&f->op);
}

/* Latches the last pages of the chain behind its head (frames[0], exclusive): those with index >= first. */
static Status fix_tail(Ctx *cx, const ChainRef *chain, FreeStep *f, uint32_t first, uint32_t end)
{
    const OverflowHead *h = head_of(buf_page(f->frames[0]));
    uint32_t index = h->index;
    BufFrame *at = f->frames[0];
    Status st = ST_OK;
    if (first > index + 1) {
        PageId next = leap(h, first - 1);
        st = fix_part(cx, chain, next, ANY_INDEX, LATCH_SHARED, &at);
        if (st == ST_OK && (head_of(buf_page(at))->index <= index || head_of(buf_page(at))->index >= first)) {
            buf_unfix(at);
            st = broken(cx, chain, next);
        }
        if (st == ST_OK) {
            st = seek(cx, chain, at, first - 1, &at);
        }
    }
    for (uint32_t i = first; i < end && st == ST_OK; i++) {
        PageId next = {head_of(buf_page(at))->ahead[0]};
        if (at != f->frames[0] && i == first) {
            buf_unfix(at);
        }
        st = fix_part(cx, chain, next, i, LATCH_EXCLUSIVE, &at);
        if (st == ST_OK) {
            f->frames[f->n++] = at;
        }
    }
    return st;
}

Status overflow_free_prepare(Ctx *cx, StoreObject *o, FreeStep *f, PageId head, uint32_t tag, bool *out_done)
{
    /* Each step changes the head and not the piece, so the LSNs tell nothing here. */
    const ChainRef chain = {.owner = overflow_owner(o), .head = head, .tag = tag, .lsn_max = LSN_MAX};
    TRY(fix_part(cx, &chain, head, ANY_INDEX, LATCH_EXCLUSIVE, &f->frames[0]));
    f->n = 1;
    const OverflowHead *h = head_of(buf_page(f->frames[0]));
    if (h->value_bytes == 0) { /* a repeated call after the chain was freed */
        *out_done = true;
        return ST_OK;
    }
    uint32_t n = pages_of(h->value_bytes);
    uint32_t keep = n - 1 <= FREE_PAGES ? 1 : n - FREE_PAGES;
    bool gone = n - 1 <= FREE_PAGES;
    store_u32(f->left, gone ? 0 : keep * DATA_BYTES);
    TRY(fix_tail(cx, &chain, f, h->index + keep, h->index + n));
    for (unsigned i = gone ? 0 : 1; i < f->n; i++) {
        f->freed[f->n_freed++] = f->frames[i];
    }
    f->log[f->n_log++] =
        (LogPage){.frame = f->frames[0], .redo = HEAP_REDO_OVERFLOW_TRIM, .data = f->left, .len = sizeof f->left};
    *out_done = gone;
    return ST_OK;
}

static int by_ordinal(const void *a, const void *b)
{
    const uint32_t x = page_header_const(buf_page(*(BufFrame *const *)a))->ordinal;
    const uint32_t y = page_header_const(buf_page(*(BufFrame *const *)b))->ordinal;
    return (x > y) - (x < y);
}

/* The pages of a large table belong to several space maps. Purge and a rollback must latch those in the same order. */
Status overflow_free_give(Ctx *cx, FreeStep *f)
{
    Status st = ST_OK;
    qsort(f->freed, f->n_freed, sizeof(BufFrame *), by_ordinal);
    for (unsigned i = 0; i < f->n_freed && st == ST_OK; i++) {
        st = op_give_page(cx, &f->op, f->freed[i]);
    }
    if (st != ST_OK) {
        op_abandon(&f->op, NULL, 0);
    }
    return st;
}

Status overflow_free_begin(Ctx *cx, StoreObject *o, bool is_undo, uint32_t body_len, FreeStep *f)
{
    OpNeed need = {.wal_bytes = overflow_free_wal_bytes(body_len),
                   .frames = 2 + FREE_PAGES + 4 + 1,
                   .object = o,
                   .is_undo = is_undo};
    f->n = f->n_freed = f->n_log = 0;
    return op_begin(cx, object_store(o), &need, &f->op);
}

Status overflow_free_step(Ctx *cx, StoreObject *o, PageId head, TxnId txn, uint8_t flags, bool is_undo,
                          const void *body, uint32_t body_len, bool *out_done)
{
    uint8_t full_body[OVERFLOW_BODY_MAX + RECORD_BODY];
    overflow_body_make(body, body_len, full_body);
    FreeStep f;
    Status st = overflow_free_begin(cx, o, is_undo, body_len, &f);
    if (st != ST_OK) {
        return st;
    }
    st = overflow_free_prepare(cx, o, &f, head, CHAIN_TAG_ANY, out_done); /* a rollback may come before the piece */
    st = st == ST_OK ? overflow_free_give(cx, &f) : st;
    if (st == ST_OK && f.n_log > 0) {
        overflow_body_head(full_body, o, head, *out_done);
        store_log(&f.op, HEAP_WAL_OVERFLOW_FREE, flags, txn, f.log, f.n_log, full_body, RECORD_BODY + body_len);
    }
    overflow_free_end(&f);
    return st;
}

Status overflow_undo_step(Ctx *cx, StoreObject *o, PageId page, Lsn written, TxnId txn, uint8_t flags, const void *body,
                          uint32_t body_len, PageId *out_next)
{
    static const uint8_t nothing[4];
    uint8_t full_body[OVERFLOW_BODY_MAX + RECORD_BODY];
    overflow_body_make(body, body_len, full_body);
    FreeStep f;
    Status st = overflow_free_begin(cx, o, true, body_len, &f);
    if (st != ST_OK) {
        return st;
    }
    BufFrame *frame;
    st = buf_fix(cx, object_store(o), page, OBJ_NONE, LATCH_EXCLUSIVE, &frame);
    if (st != ST_OK) {
        op_end(&f.op);
        return st;
    }
    const OverflowHead *h = head_of(buf_page(frame));
    const PageHeader *ph = page_header_const(buf_page(frame));
    PageId next = PAGE_NONE;
    if (ph->type == PAGE_OVERFLOW && ph->object == object_ref(o).id.v && h->value_bytes != 0 &&
        (written.v == LSN_NONE.v || ph->lsn == written.v)) {
        next = (PageId){h->ahead[0]};
        st = op_give_page(cx, &f.op, frame);
        if (st == ST_OK) {
            LogPage log = {.frame = frame, .redo = HEAP_REDO_OVERFLOW_TRIM, .data = nothing, .len = sizeof nothing};
            overflow_body_head(full_body, o, page, true);
            store_log(&f.op, HEAP_WAL_OVERFLOW_FREE, flags, txn, &log, 1, full_body, RECORD_BODY + body_len);
        }
    }
    buf_unfix(frame);
    op_end(&f.op);
    if (st == ST_OK) {
        *out_next = next;
    }
    return st;
}

/* ---- verification ---- */

Status overflow_check_chain(Ctx *cx, const ChainRef *chain, uint64_t *io_pages)
{
    BufFrame *frame;
    PageId page = chain->head;
    uint32_t n = pages_of(chain->bytes);
    for (uint32_t i = 0; i < n; i++) {
        Status st = ctx_poll(cx);
        if (st == ST_OK) {
            st = fix_part(cx, chain, page, i, LATCH_SHARED, &frame);
        }
        if (st != ST_OK) {
            return st;
        }
        const OverflowHead *h = head_of(buf_page(frame));
        uint32_t left = chain->bytes - i * DATA_BYTES;
        bool ok = h->value_bytes == left && h->bytes == (left < DATA_BYTES ? left : DATA_BYTES) &&
                  (h->ahead[0] != 0) == (i + 1 < n);
        PageId next = {h->ahead[0]};
        buf_unfix(frame);
        if (!ok) {
            return broken(cx, chain, page);
        }
        page = next;
        (*io_pages)++;
    }
    return ST_OK;
}

Status overflow_check(Ctx *cx, StoreObject *o, PageId head, uint32_t value_len, uint64_t *io_pages)
{
    const ChainRef chain = plain_chain(overflow_owner(o), head, value_len);
    return overflow_check_chain(cx, &chain, io_pages);
}
