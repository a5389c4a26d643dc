/*
 * exec/nearest/key_ranges.c: the search in a class whose keys are bounding boxes (types/opclass/box_keys.h).
 *
 * Key idea (Hjaltason and Samet: Distance Browsing in Spatial Databases, TODS 1999): ranges of keys and single entries
 * wait in a heap by their least distance. A range is read if it has few entries, and else is halved at the first bit in
 * which its keys differ. Keys are in Z-order, so the ranges are the cells of a quadtree for each size class in use.
 */
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "catalog/method/method.h"
#include "exec/nearest/nearest.h"
#include "types/opclass/box_keys.h"

enum { HEAD_BYTES = 2, END_BYTES = HEAD_BYTES + BOX_KEY_CORNER_BYTES, FEW_ENTRIES = 32 };
enum { LOW, HIGH, ENDS };
#define IS_RANGE (UINT64_C(1) << 63)

/* Both ends are included, and stand for all keys that begin with them. */
typedef struct Range {
    uint8_t ends[ENDS][END_BYTES];
    bool is_tight; /* an entry begins with the high end */
    bool is_cell;  /* it is a part of one size class */
} Range;

typedef struct Browser {
    Measured *m;
    Ctx *cx;
    const BoxClass *class;
    Rect query;
    double unit; /* of box_least_distance */
    VEC(Range) ranges;
    MinHeap heap; /* TIDs, and with IS_RANGE places in `ranges` */
    BTreeCursor *cursor;
    BTreeBatch batch;
} Browser;

static Status add(Browser *b, const uint8_t *low, const uint8_t *high, uint32_t len, uint64_t value)
{
    const Rect keys = box_keys_between((Str){(const char *)low + HEAD_BYTES, len - HEAD_BYTES},
                                       (Str){(const char *)high + HEAD_BYTES, len - HEAD_BYTES});
    const MinItem item = {b->unit * box_least_distance(b->class, &b->query, &keys), value};
    return item.priority > b->m->bound || min_heap_push(&b->heap, item) ? ST_OK
                                                                        : ctx_nomem(b->cx, b->heap.n * sizeof item);
}

static Status add_range(Browser *b, const Range *r)
{
    TRY(add(b, r->ends[LOW], r->ends[HIGH], END_BYTES, IS_RANGE | b->ranges.n));
    return VEC_PUSH(&b->ranges, *r) ? ST_OK : ctx_nomem(b->cx, b->ranges.n * sizeof *r);
}

/* Reads the entries at one end of the range. */
static Status read_from(Browser *b, const Range *r, unsigned end, BTreeBatch *io_batch)
{
    const BTreeRange keys = {.lower = {BTREE_INCLUSIVE, true, {r->ends[LOW], END_BYTES}},
                             .upper = {BTREE_INCLUSIVE, true, {r->ends[HIGH], END_BYTES}},
                             .backward = end == HIGH};
    btree_cursor_close(b->cursor);
    b->cursor = NULL;
    TRY(btree_cursor_open(b->cx, b->m->index->tree, &keys, &b->cursor));
    return btree_cursor_next(b->cx, b->cursor, io_batch);
}

static Status read_few(Browser *b, const Range *r)
{
    b->batch.max = FEW_ENTRIES;
    return read_from(b, r, LOW, &b->batch);
}

/* Those that were just read, and the rest of their range. */
static Status add_entries(Browser *b)
{
    while (b->batch.n > 0) {
        for (uint32_t i = 0; i < b->batch.n; i++) {
            const BTreeEntry e = btree_batch_entry(&b->batch, i);
            ASSERT(e.key.len >= END_BYTES && e.tid.v < IS_RANGE);
            TRY(add(b, e.key.p, e.key.p, e.key.len, e.tid.v));
        }
        TRY(btree_cursor_next(b->cx, b->cursor, &b->batch));
    }
    return ST_OK;
}

static bool is_before(const uint8_t *key, const uint8_t *other)
{
    return memcmp(key, other, END_BYTES) < 0;
}

/* Splits a range of keys in two at the first bit in which its ends differ. The ends must not be equal. */
static void halve(const Range *r, Range out[ENDS])
{
    Range lower = *r, upper = *r;
    const uint8_t *low = r->ends[LOW], *high = r->ends[HIGH];
    size_t at = 0;
    while (low[at] == high[at]) {
        at++;
    }
    const unsigned rest = (1U << (31 - __builtin_clz((unsigned)(low[at] ^ high[at])))) - 1;
    memset(lower.ends[HIGH] + at, 0xff, END_BYTES - at);
    memset(upper.ends[LOW] + at, 0, END_BYTES - at);
    lower.ends[HIGH][at] = (uint8_t)(low[at] | rest);
    upper.ends[LOW][at] = (uint8_t)(high[at] & ~rest);
    lower.is_tight = false;
    out[LOW] = lower;
    out[HIGH] = upper;
}

/* Moves the ends to the first entry, which was just read, and to the last. */
static Status tighten(Browser *b, Range *io)
{
    memcpy(io->ends[LOW], b->batch.bytes, END_BYTES);
    if (!io->is_tight) {
        b->batch.max = 1;
        TRY(read_from(b, io, HIGH, &b->batch));
        memcpy(io->ends[HIGH], b->batch.bytes, b->batch.n > 0 ? END_BYTES : 0);
        io->is_tight = true;
    }
    return ST_OK;
}

/*
 * Spares the search its way down through a whole size class. The entries that follow the query's own corner show how
 * small a cell around it has some, and the cells beside the way are left for later, unread.
 */
static Status descend_to_query(Browser *b, Range r)
{
    Range rest = r, halves[ENDS];
    uint8_t *own = rest.ends[LOW];
    box_corner_key(&b->query, (char *)own + HEAD_BYTES);
    own[HEAD_BYTES] = r.ends[LOW][HEAD_BYTES];
    b->batch.max = FEW_ENTRIES / 2;
    TRY(read_from(b, &rest, LOW, &b->batch));
    r.is_cell = true;
    while (b->batch.n > 0 && is_before(r.ends[LOW], r.ends[HIGH])) {
        halve(&r, halves);
        const bool side = is_before(halves[LOW].ends[HIGH], own);
        if (side != is_before(halves[LOW].ends[HIGH], b->batch.bytes + b->batch.items[b->batch.n - 1].key_at)) {
            break;
        }
        TRY(add_range(b, &halves[!side]));
        r = halves[side];
    }
    return add_range(b, &r);
}

/* Entries that come or go between the reads are of rows that the snapshot does not see. */
static Status visit(Browser *b, Range r)
{
    Range halves[ENDS];
    TRY(read_few(b, &r));
    if (b->batch.n < FEW_ENTRIES) {
        return add_entries(b);
    }
    TRY(tighten(b, &r));
    if (!is_before(r.ends[LOW], r.ends[HIGH])) {
        TRY(read_few(b, &r));
        return add_entries(b);
    }
    if (!r.is_cell && r.ends[LOW][HEAD_BYTES] == r.ends[HIGH][HEAD_BYTES]) {
        return descend_to_query(b, r);
    }
    halve(&r, halves);
    TRY(add_range(b, &halves[LOW]));
    return add_range(b, &halves[HIGH]);
}

static Status measure_keyless(Browser *b)
{
    const uint8_t key[HEAD_BYTES] = {(uint8_t)b->m->plan->column, KEYLESS_MARK};
    BTreeBatch batch = {.tids = b->batch.tids, .max = FEW_ENTRIES};
    Tid from = TID_NONE;
    for (bool more = true; more;) {
        TRY(btree_lookup_from(b->cx, b->m->index->tree, (BTreeBytes){key, sizeof key}, from, &batch, &more));
        from.v = more ? batch.tids[batch.n - 1].v + 1 : 0;
        TRY(measured_add(b->m, batch.tids, batch.n, NULL));
    }
    return ST_OK;
}

/* Computes the bounding box of the query value. Returns ST_END if it has none, so that the index cannot help. */
static Status take_query(Browser *b)
{
    enum { SCRATCH_BYTES = 4096 };
    const Measured *m = b->m;
    Arena scratch;
    FnCtx fx = {.cx = b->cx, .arena = &scratch, .facts = m->op->exec->env->facts};
    arena_init(&scratch, b->cx->budget, SCRATCH_BYTES);
    Status st = b->class->rect(&fx, m->plan->bounds[NEAREST_QUERY]->type.oid, m->query, &b->query);
    if (st == ST_OK && b->class->globe_radius != NULL) {
        st = b->class->globe_radius(&fx, m->query, &b->unit);
    }
    arena_done(&scratch);
    return st == ST_OK && !rect_exists(&b->query) ? ST_END : st;
}

/*
 * Runs a best-first search: takes ranges and entries from a heap by their least possible distance, visits the ranges
 * and measures the entries, until the nearest one left is beyond the bound.
 */
static Status browse(Browser *b)
{
    Measured *m = b->m;
    const uint8_t section = (uint8_t)m->plan->column;
    Tid next[NEAREST_BATCH];
    size_t n = 0;
    TRY(take_query(b));
    if (b->class->boxless_may_match) {
        TRY(measure_keyless(b));
    }
    TRY(visit(b, (Range){.ends = {{section, KEY_MARK, 0}, {section, KEY_MARK, UINT8_MAX}}}));
    while (b->heap.n > 0 && b->heap.v[0].priority <= m->bound) {
        const uint64_t value = min_heap_pop(&b->heap).value;
        if (value & IS_RANGE) {
            TRY(visit(b, b->ranges.v[value - IS_RANGE]));
            continue;
        }
        next[n++].v = value;
        if (n == m->k || n == NEAREST_BATCH) {
            TRY(measured_add(m, next, n, NULL));
            n = 0;
        }
    }
    return measured_add(m, next, n, NULL);
}

Status nearest_by_key_ranges(Measured *m)
{
    COUNT_PATH(nearest_key_ranges);
    Exec *e = m->op->exec;
    Tid tids[FEW_ENTRIES];
    BTreeItem items[FEW_ENTRIES];
    uint8_t bytes[BTREE_ENTRY_MAX];
    Browser b = {.m = m,
                 .cx = e->cx,
                 .class = m->index->sections->classes[m->plan->column]->boxes,
                 .unit = 1,
                 .ranges = {.budget = &e->budget},
                 .heap = {.budget = &e->budget},
                 .batch = {.tids = tids, .items = items, .bytes = bytes, .bytes_max = sizeof bytes}};
    const Status st = browse(&b);
    btree_cursor_close(b.cursor);
    VEC_DONE(&b.heap);
    VEC_DONE(&b.ranges);
    return st;
}
