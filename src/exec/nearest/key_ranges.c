/*
 * exec/nearest/key_ranges.c: the search in a class that knows the least distance of a range of keys.
 *
 * Key idea (Hjaltason and Samet: Distance Browsing in Spatial Databases, TODS 1999): ranges wait in a heap by their least
 * distance. The first is read if it has few entries, and else is halved at the first bit in which its keys differ. For
 * points, whose keys are in Z-order, the ranges are the cells of a quadtree. All keys of the class have one length.
 */
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "catalog/method/method.h"
#include "exec/nearest/nearest.h"

enum { HEAD_BYTES = 2, KEY_BYTES_MAX = 32, FEW_ENTRIES = 32 };

/* Both ends are included, and stand for all keys that begin with them. */
typedef struct Range {
    uint8_t low[KEY_BYTES_MAX], high[KEY_BYTES_MAX];
    uint32_t len;
} Range;

typedef struct Browser {
    Measured *m;
    Ctx *cx;
    VEC(Range) ranges;
    MinHeap heap; /* places in `ranges` */
    BTreeCursor *cursor;
    BTreeBatch batch;
} Browser;

static double least_distance(const Browser *b, const uint8_t *low, const uint8_t *high, uint32_t len)
{
    const IndexClass *class = b->m->index->sections->classes[b->m->plan->column];
    return class->least_distance(b->m->query, (Str){(const char *)low + HEAD_BYTES, len - HEAD_BYTES},
                                 (Str){(const char *)high + HEAD_BYTES, len - HEAD_BYTES});
}

static Status add_range(Browser *b, const Range *r)
{
    const MinItem item = {least_distance(b, r->low, r->high, r->len), b->ranges.n};
    return VEC_PUSH(&b->ranges, *r) && min_heap_push(&b->heap, item) ? ST_OK
                                                                     : ctx_nomem(b->cx, b->ranges.n * sizeof *r);
}

/* Reads the first entries of the range, or its last one. */
static Status begin_range(Browser *b, const Range *r, bool backward)
{
    const BTreeRange keys = {.lower = {BTREE_INCLUSIVE, true, {r->low, r->len}},
                             .upper = {BTREE_INCLUSIVE, true, {r->high, r->len}},
                             .backward = backward};
    btree_cursor_close(b->cursor);
    b->cursor = NULL;
    b->batch.max = backward ? 1 : FEW_ENTRIES;
    TRY(btree_cursor_open(b->cx, b->m->index->tree, &keys, &b->cursor));
    return btree_cursor_next(b->cx, b->cursor, &b->batch);
}

static Status measure_range(Browser *b)
{
    while (b->batch.n > 0) {
        uint32_t n = 0;
        for (uint32_t i = 0; i < b->batch.n; i++) {
            const BTreeEntry e = btree_batch_entry(&b->batch, i);
            b->batch.tids[n] = e.tid;
            n += least_distance(b, e.key.p, e.key.p, e.key.len) <= b->m->bound;
        }
        TRY(measured_add(b->m, b->batch.tids, n, NULL));
        TRY(btree_cursor_next(b->cx, b->cursor, &b->batch));
    }
    return ST_OK;
}

/* r->low is below r->high. */
static Status halve(Browser *b, const Range *r)
{
    Range lower = *r, upper = *r;
    size_t at = 0;
    while (r->low[at] == r->high[at]) {
        at++;
    }
    const unsigned rest = (1U << (31 - __builtin_clz((unsigned)(r->low[at] ^ r->high[at])))) - 1;
    memset(lower.high + at, 0xff, r->len - at);
    memset(upper.low + at, 0, r->len - at);
    lower.high[at] = (uint8_t)(r->low[at] | rest);
    upper.low[at] = (uint8_t)(r->high[at] & ~rest);
    TRY(add_range(b, &lower));
    return add_range(b, &upper);
}

/* Entries that come or go between the two reads are of rows that the snapshot does not see. */
static Status visit(Browser *b, Range r)
{
    TRY(begin_range(b, &r, false));
    if (b->batch.n < FEW_ENTRIES || b->batch.items[0].key_len > KEY_BYTES_MAX) {
        return measure_range(b);
    }
    Range used = {.len = b->batch.items[0].key_len};
    memcpy(used.low, b->batch.bytes, used.len);
    TRY(begin_range(b, &r, true));
    memcpy(used.high, b->batch.bytes, used.len);
    if (b->batch.n > 0 && memcmp(used.low, used.high, used.len) < 0) {
        return halve(b, &used);
    }
    TRY(begin_range(b, &r, false));
    return measure_range(b);
}

Status nearest_by_key_ranges(Measured *m)
{
    COUNT_PATH(nearest_key_ranges);
    const uint8_t section = (uint8_t)m->plan->column;
    Exec *e = m->op->exec;
    Tid tids[FEW_ENTRIES];
    BTreeItem items[FEW_ENTRIES];
    uint8_t bytes[BTREE_ENTRY_MAX];
    Browser b = {.m = m,
                 .cx = e->cx,
                 .ranges = {.budget = &e->budget},
                 .heap = {.budget = &e->budget},
                 .batch = {.tids = tids, .items = items, .bytes = bytes, .bytes_max = sizeof bytes}};
    Status st = visit(&b, (Range){{section, KEY_MARK}, {section, KEY_MARK}, HEAD_BYTES});
    while (st == ST_OK && b.heap.n > 0 && b.heap.v[0].priority <= m->bound) {
        st = visit(&b, b.ranges.v[min_heap_pop(&b.heap).value]);
    }
    btree_cursor_close(b.cursor);
    VEC_DONE(&b.heap);
    VEC_DONE(&b.ranges);
    return st;
}
