/*
 * access/long/long_value.c: writing, reading and freeing a long value as a chain and a piece. The bytes of the piece:
 *
 *   [value length 4][flags 1], with CHAINED then [bytes in the chain 4][its first page 8], with TAGGED then
 *   [its tag 4], then the last stored bytes
 */
#include "access/long/long_value.h"

#include "access/copy/long_copy.h"
#include "access/heap/heap_int.h"
#include "access/long/long_borrowed.h"
#include "access/long/overflow_int.h"
#include "access/long/piece.h"
#include "base/minmax.h"
#include "base/try.h"

enum { COMPRESSED = 1, CHAINED = 2, TAGGED = 4 };
enum { HEAD_BYTES = 5, CHAINED_HEAD_BYTES = 17, TAGGED_HEAD_BYTES = 21 };
enum { PLACE_TRIES = 3 }; /* pages tried before a new one is taken */
STATIC_ASSERT(TAGGED_HEAD_BYTES + OVERFLOW_PAGE_BYTES <= PIECE_BYTES_MAX, "every tail fits an empty page");
STATIC_ASSERT(PIECE_NUMBER_MAX >> (HEAP_REF_BITS - HEAP_REF_PAGE_BITS) == 0, "a reference holds every number");

/* What a piece says. */
typedef struct LongValue {
    uint32_t len;
    bool is_compressed;
    ChainRef chain; /* of 0 bytes: there is none. Only fix_value sets its owner and lsn_max. */
    Str tail;
} LongValue;

static uint32_t number_of(PageId ref)
{
    return (uint32_t)(ref.v >> HEAP_REF_PAGE_BITS);
}

static uint32_t head_bytes_of(uint8_t flags)
{
    return (flags & TAGGED) != 0 ? TAGGED_HEAD_BYTES : (flags & CHAINED) != 0 ? CHAINED_HEAD_BYTES : HEAD_BYTES;
}

static uint32_t piece_encode(const LongValue *v, uint8_t *out)
{
    store_u32(out, v->len);
    out[4] = (uint8_t)((v->is_compressed ? COMPRESSED : 0) | (v->chain.bytes != 0 ? CHAINED : 0));
    if (v->chain.bytes != 0) {
        store_u32(out + 5, v->chain.bytes);
        store_u64(out + 9, v->chain.head.v);
    }
    if (v->chain.tag != CHAIN_TAG_NONE) {
        out[4] |= TAGGED;
        store_u32(out + CHAINED_HEAD_BYTES, v->chain.tag);
    }
    const uint32_t head_bytes = head_bytes_of(out[4]);
    memcpy(out + head_bytes, v->tail.p, v->tail.len);
    return head_bytes + (uint32_t)v->tail.len;
}

/* The tail points into the piece. */
static bool piece_decode(Str piece, LongValue *out)
{
    const uint8_t *p = (const uint8_t *)piece.p;
    if (piece.len < HEAD_BYTES || p[4] > (COMPRESSED | CHAINED | TAGGED)) {
        return false;
    }
    const bool is_chained = (p[4] & CHAINED) != 0;
    const uint32_t head_bytes = head_bytes_of(p[4]);
    if (piece.len < head_bytes) {
        return false;
    }
    *out = (LongValue){.len = load_u32(p),
                       .is_compressed = (p[4] & COMPRESSED) != 0,
                       .chain.head = {is_chained ? load_u64(p + 9) : 0},
                       .chain.bytes = is_chained ? load_u32(p + 5) : 0,
                       .chain.tag = (p[4] & TAGGED) != 0 ? load_u32(p + CHAINED_HEAD_BYTES) : CHAIN_TAG_NONE,
                       .tail = {piece.p + head_bytes, piece.len - head_bytes}};
    const uint64_t stored = out->chain.bytes + out->tail.len;
    return out->is_compressed ? stored < out->len : stored == out->len;
}

/* ---- write ---- */

static Str stored_bytes(const LongValueWriter *w)
{
    return w->compressed.bytes != NULL ? (Str){w->compressed.bytes, w->compressed.len} : w->value;
}

static Status begin_chain(Ctx *cx, LongValueWriter *w)
{
    const Str stored = stored_bytes(w);
    const size_t chain_bytes = stored.len - stored.len % OVERFLOW_PAGE_BYTES;
    return chain_bytes != 0 ? overflow_write_begin(cx, &w->chain, w->table->object, stored.p, chain_bytes) : ST_OK;
}

Status long_value_write_begin(Ctx *cx, LongValueWriter *w, HeapTable *table, uint32_t hint, Str value, bool compresses)
{
    ASSERT(value.len > HEAP_VIEW_INLINE);
    *w = (LongValueWriter){.table = table, .hint = hint, .value = value, .head = PAGE_NONE};
    TRY(overflow_may_store(cx, value.len));
    TRY(compresses ? long_compress(cx, value, &w->compressed) : ST_OK);
    return begin_chain(cx, w);
}

void long_value_write_done(LongValueWriter *w)
{
    overflow_write_done(&w->chain);
    long_compressed_done(&w->compressed);
}

HeapValue long_value_written(const LongValueWriter *w)
{
    ASSERT(number_of(w->head) != 0);
    HeapValue v = heap_string(w->value.p, (uint32_t)w->value.len);
    v.view.ref = w->head.v;
    v.state = HEAP_OVERFLOW;
    return v;
}

/* Latches the page if it is a shared one with room for the piece. Otherwise corrects the map and returns ST_NOT_FOUND. */
static Status try_page(Ctx *cx, StoreObject *o, uint32_t ordinal, uint32_t bytes, BufFrame **out_frame)
{
    BufFrame *frame = NULL;
    TRY(heap_fix_ordinal(cx, o, ordinal, &frame));
    const uint8_t *page = buf_page(frame);
    if (piece_page_ok(page) && piece_next_number(page, bytes) != 0) {
        *out_frame = frame;
        return ST_OK;
    }
    if (piece_page_ok(page)) {
        object_note_space(cx, o, ordinal, piece_space(page).space_class);
    }
    buf_unfix(frame);
    return ST_NOT_FOUND;
}

/* The page that the writer used last, or one from the free-space map. ST_NOT_FOUND: it takes a new page. */
static Status find_page(Ctx *cx, const LongValueWriter *w, uint32_t last, uint32_t bytes, BufFrame **out_frame)
{
    StoreObject *o = w->table->object;
    const SpaceWanted want = {.min_class = piece_class_for(bytes), .hint = w->hint};
    Status st = last != ORDINAL_NONE ? try_page(cx, o, last, bytes, out_frame) : ST_NOT_FOUND;
    for (unsigned i = 0; st == ST_NOT_FOUND && want.min_class != 0 && i < PLACE_TRIES; i++) {
        uint32_t ordinal = ORDINAL_NONE;
        TRY(object_find_space(cx, o, &want, &ordinal));
        st = try_page(cx, o, ordinal, bytes, out_frame);
    }
    return st;
}

/*
 * Latches a page for a piece of `bytes`, which stands at data + PIECE_INIT_BYTES, and completes the redo data before it.
 */
static Status place_piece(Ctx *cx, const LongValueWriter *w, StoreOp *op, uint8_t *data, uint32_t bytes,
                          LogPage *out_page)
{
    /* Relaxed: a hint. */
    _Atomic uint32_t *last = &w->table->piece_ordinal[w->hint % HEAP_INSERT_PAGES];
    uint8_t *number = data + PIECE_INIT_BYTES - PIECE_ADD_BYTES;
    BufFrame *frame = NULL;
    uint32_t ordinal = ORDINAL_NONE;
    Status st = find_page(cx, w, atomic_load_explicit(last, memory_order_relaxed), bytes, &frame);
    if (st == ST_OK) {
        ordinal = page_header_const(buf_page(frame))->ordinal;
        store_u32(number, piece_next_number(buf_page(frame), bytes));
        *out_page = (LogPage){frame, HEAP_REDO_PIECE_ADD, 0, number, PIECE_ADD_BYTES + bytes};
    } else {
        TRY(st == ST_NOT_FOUND ? op_take_page(cx, op, &frame, &ordinal) : st);
        store_u64(data, object_ref(w->table->object).id.v);
        store_u32(data + 8, ordinal);
        /* Each life of a page begins at another number, so a reference from an earlier one hardly ever finds a piece. */
        store_u32(number, 1 + (uint32_t)(wal_end(op->store).v % (PIECE_NUMBER_MAX / 2)));
        *out_page = (LogPage){frame, HEAP_REDO_PIECE_INIT, WAL_PAGE_INIT, data, PIECE_INIT_BYTES + bytes};
    }
    atomic_store_explicit(last, ordinal, memory_order_relaxed);
    return ST_OK;
}

/* Writes the value's piece into a shared page with one WAL record, and sets w->head to the final reference. */
static Status write_piece(Ctx *cx, LongValueWriter *w, TxnId txn, const void *body, uint32_t body_len)
{
    StoreObject *o = w->table->object;
    const Str stored = stored_bytes(w);
    const LongValue v = {.len = (uint32_t)w->value.len,
                         .is_compressed = w->compressed.bytes != NULL,
                         .chain.head = w->chain.head,
                         .chain.bytes = w->chain.len,
                         .chain.tag = w->chain.len != 0 ? w->chain.tag : CHAIN_TAG_NONE,
                         .tail = {stored.p + w->chain.len, stored.len - w->chain.len}};
    uint8_t data[PIECE_INIT_BYTES + PIECE_BYTES_MAX];
    uint8_t full_body[OVERFLOW_FULL_BODY_MAX];
    const uint32_t bytes = piece_encode(&v, data + PIECE_INIT_BYTES);
    const uint32_t full_len = OVERFLOW_RECORD_BYTES + body_len;
    const OpNeed need = {.wal_bytes = wal_record_bytes(2, PIECE_INIT_BYTES + bytes + full_len + 64),
                         .undo_wal_bytes = overflow_free_wal_bytes(body_len),
                         .frames = 3,
                         .new_pages = 1,
                         .object = o};
    StoreOp op;
    LogPage page = {0};
    overflow_body_make(body, body_len, full_body);
    TRY(op_begin(cx, object_store(o), &need, &op));
    w->undo_reserved += need.undo_wal_bytes;
    const Status st = place_piece(cx, w, &op, data, bytes, &page);
    if (st == ST_OK) {
        const uint64_t number = load_u32(data + PIECE_INIT_BYTES - PIECE_ADD_BYTES);
        const unsigned class_before =
            page.redo == HEAP_REDO_PIECE_ADD ? piece_space(buf_page(page.frame)).space_class : 0;
        w->head.v = number << HEAP_REF_PAGE_BITS | buf_page_id(page.frame).v;
        overflow_body_head(full_body, o, w->head, false);
        store_log(&op, HEAP_WAL_OVERFLOW_WRITE, 0, txn, &page, 1, full_body, full_len);
        const HeapSpace space = piece_space(buf_page(page.frame));
        if (space.space_class != class_before) {
            object_note_space(cx, o, space.ordinal, space.space_class);
        }
        buf_unfix(page.frame);
    }
    op_end(&op);
    return st;
}

Status long_value_write_step(Ctx *cx, LongValueWriter *w, TxnId txn, const void *body, uint32_t body_len,
                             bool *out_done)
{
    *out_done = false;
    if (w->chain.left > 0) {
        bool chain_done = false;
        const Status st = overflow_write_step(cx, &w->chain, txn, body, body_len, &chain_done);
        w->head = w->chain.head;
        w->undo_reserved = w->chain.undo_reserved;
        return st;
    }
    TRY(write_piece(cx, w, txn, body, body_len));
    *out_done = true;
    return ST_OK;
}

/* ---- read ---- */

static Status broken(Ctx *cx, OverflowOwner o, PageId ref)
{
    return err_set(cx->err, ST_CORRUPTED, "overflow page %llu of object %llu does not hold the value that it should",
                   (unsigned long long)long_ref_page(ref).v, (unsigned long long)o.id.v);
}

/* Latches the shared page that the reference names. */
static Status fix_shared_page(Ctx *cx, OverflowOwner o, PageId ref, LatchMode mode, BufFrame **out_frame)
{
    BufFrame *frame = NULL;
    TRY(long_ref_page(ref).v != PAGE_NONE.v ? buf_fix(cx, o.store, long_ref_page(ref), o.id, mode, &frame)
                                            : broken(cx, o, ref));
    if (!piece_page_ok(buf_page(frame))) {
        buf_unfix(frame);
        return broken(cx, o, ref);
    }
    *out_frame = frame;
    return ST_OK;
}

/* Reads the value's piece. Its tail is valid until the caller unlatches *out_frame. */
static Status fix_value(Ctx *cx, OverflowOwner o, PageId ref, BufFrame **out_frame, LongValue *out)
{
    Str piece;
    TRY(fix_shared_page(cx, o, ref, LATCH_SHARED, out_frame));
    if (!piece_find(buf_page(*out_frame), number_of(ref), &piece) || !piece_decode(piece, out)) {
        buf_unfix(*out_frame);
        return broken(cx, o, ref);
    }
    out->chain.owner = o;
    out->chain.lsn_max.v = page_header_const(buf_page(*out_frame))->lsn; /* O3 */
    return ST_OK;
}

typedef struct Reader {
    OverflowOwner owner;
    LongValue value;
    uint32_t wanted; /* bytes, from its start */
    char *block;     /* LONG_BLOCK_BYTES, if the value is compressed and has a chain */
} Reader;

static Status copy_stored(Ctx *cx, const Reader *r, uint32_t offset, uint32_t len, char *out)
{
    const LongValue *v = &r->value;
    if (offset < v->chain.bytes) {
        const uint32_t n = MIN(len, v->chain.bytes - offset);
        TRY(overflow_read_chain(cx, &v->chain, offset, n, out));
        offset += n;
        out += n;
        len -= n;
    }
    if (len > 0) {
        memcpy(out, v->tail.p + (offset - v->chain.bytes), len);
    }
    return ST_OK;
}

static Status stored_source(Ctx *cx, void *arg, uint32_t offset, uint32_t len, const char **out_bytes)
{
    const Reader *r = arg;
    if (offset >= r->value.chain.bytes) {
        *out_bytes = r->value.tail.p + (offset - r->value.chain.bytes);
        return ST_OK;
    }
    *out_bytes = r->block;
    return copy_stored(cx, r, offset, len, r->block);
}

static Status restore(Ctx *cx, Reader *r, PageId ref, char *out)
{
    const LongValue *v = &r->value;
    if (!v->is_compressed) {
        return copy_stored(cx, r, 0, r->wanted, out);
    }
    const Status st =
        long_decompress(cx, stored_source, r, v->chain.bytes + (uint32_t)v->tail.len, v->len, r->wanted, out);
    return st == ST_NOT_FOUND ? broken(cx, r->owner, ref) : st;
}

/* Reading a chain takes long and polls, so the shared page is unlatched first. */
static Status read_chained(Ctx *cx, Reader *r, BufFrame *frame, PageId ref, char *out)
{
    const size_t tail_len = r->value.tail.len;
    const size_t bytes = tail_len + (r->value.is_compressed ? LONG_BLOCK_BYTES : 1);
    char *buffer = mem_alloc(cx->budget, bytes);
    if (buffer != NULL) {
        r->value.tail.p = memcpy(buffer, r->value.tail.p, tail_len);
        r->block = buffer + tail_len;
    }
    buf_unfix(frame);
    if (buffer == NULL) {
        return ctx_nomem(cx, bytes);
    }
    const Status st = restore(cx, r, ref, out);
    mem_free(cx->budget, buffer, bytes);
    return st;
}

Status long_value_read(Ctx *cx, OverflowOwner o, PageId ref, uint32_t value_len, char *out)
{
    return long_value_read_prefix(cx, o, ref, value_len, value_len, out);
}

Status long_value_read_prefix(Ctx *cx, OverflowOwner o, PageId ref, uint32_t value_len, uint32_t wanted, char *out)
{
    ASSERT(wanted <= value_len);
    if (number_of(ref) == 0) {
        return overflow_read_of(cx, o, long_ref_page(ref), value_len, 0, wanted, out);
    }
    Reader r = {.owner = o, .wanted = wanted};
    BufFrame *frame = NULL;
    TRY(fix_value(cx, o, ref, &frame, &r.value));
    if (r.value.len == value_len && r.value.chain.bytes != 0) {
        return read_chained(cx, &r, frame, ref, out);
    }
    const Status st = r.value.len == value_len ? restore(cx, &r, ref, out) : broken(cx, o, ref);
    buf_unfix(frame);
    return st;
}

/* The piece without its tail. */
static Status describe(Ctx *cx, StoreObject *o, PageId ref, LongValue *out)
{
    BufFrame *frame = NULL;
    TRY(fix_value(cx, overflow_owner(o), ref, &frame, out));
    buf_unfix(frame);
    out->tail.p = NULL;
    return ST_OK;
}

Status long_value_length(Ctx *cx, StoreObject *o, PageId ref, uint32_t *out_len)
{
    LongValue v = {0};
    if (number_of(ref) == 0) {
        return overflow_length(cx, o, ref, out_len);
    }
    TRY(describe(cx, o, ref, &v));
    *out_len = v.len;
    return ST_OK;
}

Status long_value_check(Ctx *cx, StoreObject *o, PageId ref, uint32_t value_len, uint64_t *io_parts)
{
    LongValue v = {0};
    if (long_ref_is_borrowed(ref)) { /* The value counts with its owner, or is gone. */
        return ST_OK;
    }
    if (number_of(ref) == 0) {
        return overflow_check(cx, o, ref, value_len, io_parts);
    }
    TRY(describe(cx, o, ref, &v));
    if (v.len != value_len) {
        return broken(cx, overflow_owner(o), ref);
    }
    ++*io_parts;
    return overflow_check_chain(cx, &v.chain, io_parts);
}

/* ---- free ---- */

/* Adds the next step to f->log: the last pages of the chain, and with its head the piece. `number` has 4 bytes. */
static Status prepare_free(Ctx *cx, StoreObject *o, FreeStep *f, BufFrame *frame, PageId ref, uint8_t *number,
                           bool *out_done)
{
    Str piece;
    LongValue v;
    *out_done = true;
    if (!piece_find(buf_page(frame), number_of(ref), &piece)) {
        return ST_OK; /* a repeated call */
    }
    if (!piece_decode(piece, &v)) {
        return broken(cx, overflow_owner(o), ref);
    }
    TRY(v.chain.bytes != 0 ? overflow_free_prepare(cx, o, f, v.chain.head, v.chain.tag, out_done) : ST_OK);
    if (!*out_done) {
        return ST_OK;
    }
    if (piece_count(buf_page(frame)) == 1) {
        f->freed[f->n_freed++] = frame;
    }
    store_u32(number, number_of(ref));
    f->log[f->n_log++] = (LogPage){.frame = frame, .redo = HEAP_REDO_PIECE_REMOVE, .data = number, .len = 4};
    return ST_OK;
}

Status long_value_free_step(Ctx *cx, StoreObject *o, PageId ref, TxnId txn, uint8_t flags, bool is_undo,
                            const void *body, uint32_t body_len, bool *out_done)
{
    if (long_ref_is_borrowed(ref)) { /* Only a damaged row brings one here. */
        return broken(cx, overflow_owner(o), ref);
    }
    if (number_of(ref) == 0) {
        return overflow_free_step(cx, o, ref, txn, flags, is_undo, body, body_len, out_done);
    }
    uint8_t full_body[OVERFLOW_FULL_BODY_MAX];
    uint8_t number[4];
    FreeStep f;
    BufFrame *frame = NULL;
    HeapSpace freed = {0};
    bool done = false;
    overflow_body_make(body, body_len, full_body);
    TRY(overflow_free_begin(cx, o, is_undo, body_len, &f));
    Status st = fix_shared_page(cx, overflow_owner(o), ref, LATCH_EXCLUSIVE, &frame);
    if (st == ST_OK) {
        st = prepare_free(cx, o, &f, frame, ref, number, &done);
        st = st == ST_OK ? overflow_free_give(cx, &f) : st;
        if (st == ST_OK && f.n_log > 0) {
            overflow_body_head(full_body, o, ref, done);
            store_log(&f.op, HEAP_WAL_OVERFLOW_FREE, flags, txn, f.log, f.n_log, full_body,
                      OVERFLOW_RECORD_BYTES + body_len);
            freed = piece_space(buf_page(frame));
        }
        /* Under the latch: later the page could be freed and hold rows, and the class would hide them from inserts. */
        if (freed.space_class != 0) {
            object_note_freed(cx, o, freed.ordinal, freed.space_class);
        }
        buf_unfix(frame);
    }
    overflow_free_end(&f);
    *out_done = st == ST_OK && done;
    return st;
}

/* ---- copy ---- */

/* Leaves *out alone if the value is not compressed. The caller frees it also after a failure. */
static Status read_compressed(Ctx *cx, OverflowOwner o, PageId ref, uint32_t value_len, LongCompressed *out)
{
    BufFrame *frame = NULL;
    LongValue v = {0};
    TRY(fix_value(cx, o, ref, &frame, &v));
    if (!v.is_compressed || v.len != value_len) {
        buf_unfix(frame);
        return ST_OK;
    }
    const uint32_t len = v.chain.bytes + (uint32_t)v.tail.len;
    *out = (LongCompressed){.bytes = mem_alloc(cx->budget, len), .len = len, .capacity = len, .budget = cx->budget};
    if (out->bytes == NULL) {
        buf_unfix(frame);
        return ctx_nomem(cx, len);
    }
    memcpy(out->bytes + v.chain.bytes, v.tail.p, v.tail.len);
    buf_unfix(frame);
    return v.chain.bytes != 0 ? overflow_read_chain(cx, &v.chain, 0, v.chain.bytes, out->bytes) : ST_OK;
}

Status long_value_copy_begin(Ctx *cx, LongValueWriter *w, HeapTable *table, OverflowOwner from, PageId ref,
                             uint32_t value_len)
{
    *w = (LongValueWriter){.table = table, .value.len = value_len, .head = PAGE_NONE};
    if (number_of(ref) != 0) {
        TRY(read_compressed(cx, from, ref, value_len, &w->compressed));
    }
    if (w->compressed.bytes == NULL) {
        char *plain = arena_alloc(cx->arena, value_len);
        if (plain == NULL) {
            return ctx_nomem(cx, value_len);
        }
        TRY(long_value_read(cx, from, ref, value_len, plain));
        w->value.p = plain;
    }
    return begin_chain(cx, w);
}
