/*
 * exec/scan/key_tests.c: see key_tests.h.
 */
#include "exec/scan/key_tests.h"

#include "access/btree/btree_place.h"
#include "base/minmax.h"
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "catalog/method/long_key.h"
#include "catalog/narrow_key.h"
#include "plan/scan/key_test.h"
#include "types/key_extent.h"

enum { BATCH_MIN = 8 };

typedef struct KeyTest {
    uint32_t key;
    IndexRanges ranges;
} KeyTest;

struct KeyTests {
    const CatIndex *index;
    uint32_t n;
    uint32_t batch_entries; /* to read next: few while skipping pays */
    uint64_t n_failed;
    KeyExtent extents[CAT_INDEX_COLUMNS_MAX];
    BTreeItem items[KEY_TESTS_BATCH]; /* with `bytes`, for a caller that wants only TIDs */
    uint8_t bytes[BTREE_ENTRY_MAX];
    KeyTest v[];
};

Status key_tests_open(Op *op, const IndexRanges *ranges, KeyTests **out)
{
    size_t bytes = sizeof(KeyTests);
    if (ranges->scan->key_tests == NULL) {
        return ST_OK;
    }
    for (const PhysicalKeyTest *test = ranges->scan->key_tests; test != NULL; test = test->next) {
        bytes += sizeof(KeyTest);
    }
    KeyTests *t = arena_alloc(op_arena(op), bytes);
    if (t == NULL) {
        return ctx_nomem(op->exec->cx, bytes);
    }
    t->index = ranges->index;
    t->n_failed = t->n = 0;
    uint32_t k = 0;
    for (const PhysicalKeyTest *test = ranges->scan->key_tests; test != NULL; test = test->next) {
        ASSERT(k < test->key && test->key < t->index->n_keys); /* K1 */
        for (; k < test->key; k++) {
            t->extents[k] = type_key_extent(&t->index->columns[k].type);
            ASSERT(t->extents[k].end != KEY_END_UNKNOWN);
        }
        t->v[t->n].key = k;
        ranges_open_later(ranges, &test->ranges, &t->v[t->n++].ranges);
    }
    *out = t;
    return ST_OK;
}

Status key_tests_compute(Op *op, KeyTests *t, IndexRanges *io_ranges)
{
    COUNT_PATH(index_key_test);
    t->batch_entries = BATCH_MIN;
    for (KeyTest *test = t->v; test < t->v + t->n && io_ranges->n > 0; test++) {
        TRY(ranges_compute_later(op, &test->ranges, test->key));
        if (test->ranges.n == 0) {
            io_ranges->n = 0;
        }
    }
    return ST_OK;
}

void key_tests_end(KeyTests *t)
{
    for (uint32_t i = 0; t != NULL && i < t->n; i++) {
        ranges_end(&t->v[i].ranges);
    }
}

/* ---- one entry ---- */

/* Where an entry that fails lies. */
typedef struct Gap {
    const IndexRanges *ranges; /* of the test that it fails */
    uint32_t n_before;         /* of those, that lie before the entry */
    BTreeBytes leading;        /* its key before the tested column */
} Gap;

/* Returns the encoded length of key column `k`, with which `rest` begins (cat_key_append), or 0 if it is malformed. */
static inline size_t column_length(const KeyTests *t, uint32_t k, BTreeBytes rest)
{
    const CatKeyColumn *column = &t->index->columns[k];
    if (UNLIKELY(column->narrow_bytes != 0)) {
        return narrow_key_decode(column, rest.p, rest.len, &(HeapValue){0});
    }
    if (rest.p[0] != 1) {
        return 1;
    }
    if (t->extents[k].end == KEY_END_FIXED) {
        return 1U + t->extents[k].count;
    }
    const size_t len = type_key_length(t->extents[k], (Str){(const char *)rest.p + 1, rest.len - 1}, column->desc);
    return len > 0 ? 1 + len : 0;
}

/* 0: `rest` begins with the bound. Most comparisons end within a few bytes, sooner than a call of memcmp. */
static inline int compare(BTreeBytes rest, const char *bound, uint32_t len)
{
    const uint32_t both = MIN(rest.len, len);
    for (uint32_t i = 0; i < both; i++) {
        if (rest.p[i] != (uint8_t)bound[i]) {
            return rest.p[i] - (uint8_t)bound[i];
        }
    }
    return both < len ? -1 : 0;
}

static inline bool is_in_ranges(const IndexRanges *r, BTreeBytes rest, uint32_t *out_n_before)
{
    uint32_t low = 0, high = r->n;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        const struct IndexSpan *span = &r->spans[middle];
        if (compare(rest, r->bytes.p + span->high, span->high_len) >= (span->high_exclusive ? 0 : 1)) {
            low = middle + 1;
        } else if (compare(rest, r->bytes.p + span->low, span->low_len) < (span->low_exclusive ? 1 : 0)) {
            high = middle;
        } else {
            return true;
        }
    }
    *out_n_before = low;
    return false;
}

static bool fails(const KeyTests *t, BTreeBytes key, Gap *out)
{
    uint32_t k = 0, at = 0;
    if (key.len == 0 || key.len >= KEY_HEAD_BYTES) {
        return false;
    }
    for (const KeyTest *test = t->v; test < t->v + t->n; test++) {
        for (; k < test->key; k++) {
            const size_t len = column_length(t, k, (BTreeBytes){key.p + at, key.len - at});
            if (len == 0 || len >= key.len - at) {
                return false; /* The row of a damaged entry decides (K2). */
            }
            at += (uint32_t)len;
        }
        if (!is_in_ranges(&test->ranges, (BTreeBytes){key.p + at, key.len - at}, &out->n_before)) {
            out->ranges = &test->ranges;
            out->leading = (BTreeBytes){key.p, at};
            return true;
        }
    }
    return false;
}

/* ---- skipping ---- */

/* Writes the key at which the gap ends in the scan's direction, and returns its length; 0: it would be a long one. */
static uint32_t end_of_gap(const Gap *gap, bool is_backward, uint8_t out[KEY_HEAD_BYTES])
{
    uint32_t len = gap->leading.len;
    ASSERT(len > 0 && len < KEY_HEAD_BYTES);
    memcpy(out, gap->leading.p, len);
    if (gap->n_before == (is_backward ? 0 : gap->ranges->n)) {
        out[len] = KEY_NEXT_MAX + 1;
        return is_backward ? len : len + 1;
    }
    const struct IndexSpan *span = &gap->ranges->spans[gap->n_before - is_backward];
    const uint32_t bound_len = is_backward ? span->high_len : span->low_len;
    if (bound_len >= KEY_HEAD_BYTES - len) {
        return 0;
    }
    memcpy(out + len, gap->ranges->bytes.p + (is_backward ? span->high : span->low), bound_len);
    len += bound_len;
    if (is_backward ? !span->high_exclusive : span->low_exclusive) { /* behind all keys that begin with the bound */
        while (out[len - 1] == 0xff) {                               /* The bound's first byte is less. */
            len--;
        }
        out[len - 1]++;
    }
    return len;
}

static void skip_gap(const Gap *gap, BTreeCursor *cursor)
{
    uint8_t key[KEY_HEAD_BYTES];
    const bool is_backward = btree_cursor_is_backward(cursor);
    const BTreePlace to = {.key = {key, end_of_gap(gap, is_backward, key)}};
    BTreePlace now;
    if (to.key.len > 0 && btree_cursor_place(cursor, &now) &&
        (is_backward ? btree_place_cmp(to, now) : btree_place_cmp(now, to)) < 0) {
        COUNT_PATH(index_skip);
        btree_cursor_move(cursor, to);
    }
}

static bool is_in_gap(const KeyTests *t, BTreeBytes key, const Gap *gap)
{
    Gap own;
    return fails(t, key, &own) && own.ranges == gap->ranges && own.n_before == gap->n_before &&
           own.leading.len == gap->leading.len && memcmp(own.leading.p, gap->leading.p, own.leading.len) == 0;
}

/*
 * Keeps up to `wanted` entries that pass, and leaves the cursor where the next one may be. Returns whether a batch of
 * half the size would have done as well.
 */
static bool filter_batch(KeyTests *t, BTreeCursor *cursor, uint32_t wanted, BTreeBatch *io_batch)
{
    const uint32_t n = io_batch->n;
    const BTreeBytes middle = btree_batch_entry(io_batch, n / 2).key;
    bool has_failed = false;
    Gap gap = {0};
    io_batch->n = 0;
    for (uint32_t i = 0; i < n; i++) {
        const BTreeEntry e = btree_batch_entry(io_batch, i);
        has_failed = fails(t, e.key, &gap);
        if (has_failed) {
            t->n_failed++;
        } else if (io_batch->n < wanted) {
            io_batch->items[io_batch->n] = io_batch->items[i];
            io_batch->tids[io_batch->n++] = e.tid;
        } else { /* It is put back. */
            btree_cursor_move(cursor, (BTreePlace){e.key, e.tid.v + btree_cursor_is_backward(cursor)});
            return i < n / 2;
        }
    }
    if (has_failed) {
        skip_gap(&gap, cursor);
    }
    return has_failed && is_in_gap(t, middle, &gap);
}

Status key_tests_next(Ctx *cx, KeyTests *t, BTreeCursor *cursor, uint32_t stop_len, BTreeBatch *io_batch)
{
    BTreeBatch b = *io_batch;
    if (b.items == NULL) {
        b = (BTreeBatch){.tids = b.tids, .items = t->items, .bytes = t->bytes, .bytes_max = sizeof t->bytes};
    }
    do { /* Each round moves the cursor on. */
        b.max = t->batch_entries;
        TRY(btree_cursor_next_shorter(cx, cursor, stop_len, &b));
        if (b.n == 0) {
            break;
        }
        const uint32_t next = filter_batch(t, cursor, io_batch->max, &b) ? b.max / 2 : b.max * 2;
        t->batch_entries = next >= BATCH_MIN && next <= KEY_TESTS_BATCH ? next : b.max;
    } while (b.n == 0);
    io_batch->n = b.n;
    io_batch->bytes_used = io_batch->items != NULL ? b.bytes_used : 0;
    return ST_OK;
}

uint64_t key_tests_take_failed(KeyTests *t)
{
    const uint64_t n = t->n_failed;
    t->n_failed = 0;
    return n;
}
