/*
 * exec/scan/index_range.c: conditions on index columns as ranges of keys (see index_range.h).
 */
#include "exec/scan/index_range.h"

#include <stdlib.h>

#include "base/testing/code_paths.h"
#include "base/sort.h"
#include "base/try.h"
#include "base/work.h"
#include "catalog/method/long_key.h"
#include "catalog/narrow_key.h"
#include "types/array/array.h"
#include "types/place.h"

typedef struct IndexSpan IndexSpan;

Status ranges_open(Op *op, const PhysicalScan *scan, IndexRanges *out)
{
    *out = (IndexRanges){
        .scan = scan, .index = &scan->relation->indexes[scan->index], .timezone = op->exec->env->facts->timezone};
    out->given = &out->bounds;
    strbuf_init(&out->bytes, &op->exec->budget);
    return op_exprs_open(op, &scan->bounds, 1, &out->bounds);
}

void ranges_open_later(const IndexRanges *scan, const PhysicalScan *test, IndexRanges *out)
{
    *out = (IndexRanges){.scan = test, .index = scan->index, .timezone = scan->timezone, .given = &scan->bounds};
    strbuf_init(&out->bytes, scan->bytes.budget);
}

void ranges_end(IndexRanges *r)
{
    op_exprs_end(&r->bounds);
    if (r->bytes.budget != NULL) {
        mem_free(r->bytes.budget, r->spans, r->max * sizeof *r->spans);
        strbuf_done(&r->bytes);
    }
}

static Status reserve(Op *op, IndexRanges *r, uint32_t n)
{
    size_t max = r->max;
    if (n > max && !vec_grow(r->bytes.budget, (void **)&r->spans, &max, n, sizeof *r->spans)) {
        return ctx_nomem(op->exec->cx, n * sizeof *r->spans);
    }
    r->max = (uint32_t)max;
    return ST_OK;
}

/* ---- keys ---- */

static bool bound_is_null(const IndexRanges *r, int32_t number)
{
    return vec_is_null(r->given->values[number], 0);
}

/*
 * The part of a key for a value of type t, or for the least value of the column not less than it; nothing when that is above all. t may
 * be another type with the same keys, or another representation.
 */
static TypePlace append_value(IndexRanges *r, uint32_t column, const ValueType *t, const void *value, TypeSide side)
{
    CatKeyColumn c = r->index->columns[column];
    HeapValue v = {.state = HEAP_PRESENT};
    TypePlace place = PLACE_EQUAL;
    if (type_has_place(t->oid, c.type.oid)) {
        place = type_place(r->timezone, t, value, c.type.oid, side, v.bytes);
    } else {
        c.type = *t;
        type_copy_collation(&c.type, &r->index->columns[column].type);
        memcpy(v.bytes, value, phys_bytes((PhysType)t->phys));
    }
    if (place != PLACE_ABOVE_ALL) {
        cat_key_append(&c, &v, &r->bytes);
    }
    return place;
}

static TypePlace append_bound(IndexRanges *r, uint32_t column, int32_t number, TypeSide side)
{
    const ValueType *t = &r->given->exprs->exprs[number]->type;
    return append_value(r, column, t, vec_at(r->given->values[number], 0), side);
}

/* A column that equals one value, or is NULL. false: no row does. */
static bool append_equal(IndexRanges *r, uint32_t column)
{
    const int32_t number = r->scan->equal[column];
    if (number < 0) {
        HeapValue null = heap_null();
        cat_key_append(&r->index->columns[column], &null, &r->bytes);
        return true;
    }
    return !bound_is_null(r, number) && append_bound(r, column, number, SIDE_BOTH) == PLACE_EQUAL;
}

/* The part of a key that the equal columns so far make: offsets into the buffer. */
typedef struct Head {
    uint32_t at, len;
} Head;

/* Copies the head behind the buffer: the beginning of another key. */
static uint32_t begin_key(IndexRanges *r, Head head)
{
    uint32_t at = (uint32_t)r->bytes.len;
    if (strbuf_reserve(&r->bytes, head.len) && head.len > 0) {
        strbuf_append(&r->bytes, r->bytes.p + head.at, head.len);
    }
    return at;
}

/* ---- kinds of conditions ---- */

static Status add_span(Op *op, IndexRanges *r, const IndexSpan *span)
{
    Status st = reserve(op, r, r->n + 1);
    if (st == ST_OK) {
        r->spans[r->n++] = *span;
    }
    return st;
}

/* Everything that begins with the key from `at` to the end of the buffer. */
static Status add_prefix(Op *op, IndexRanges *r, uint32_t at)
{
    uint32_t len = (uint32_t)r->bytes.len - at;
    IndexSpan s = {.low = at, .low_len = len, .high = at, .high_len = len};
    return add_span(op, r, &s);
}

/* The same where the key ends with a whole value. */
static Status add_equal(Op *op, IndexRanges *r, uint32_t at)
{
    TRY(add_prefix(op, r, at));
    if (UNLIKELY(index_has_narrow_keys(r->index))) {
        strbuf_putc(&r->bytes, KEY_NEXT_MAX);
        r->spans[r->n - 1].high_len += r->spans[r->n - 1].high_len > 0;
    }
    return ST_OK;
}

/* One end of a range of values. */
typedef struct Side {
    uint32_t at, len;
    bool exclusive;
} Side;

/* The further values of a row comparison, as far as the key columns can hold them exactly. */
static void append_more(IndexRanges *r, int32_t first, uint32_t n, TypeSide side)
{
    for (uint32_t i = 1; i <= n && !bound_is_null(r, first + (int32_t)i); i++) {
        const size_t len = r->bytes.len;
        if (append_bound(r, r->scan->n_equal + i, first + (int32_t)i, side) != PLACE_EQUAL) {
            r->bytes.len = len;
            return;
        }
    }
}

/* false: no value is beyond the bound. */
static bool add_side(IndexRanges *r, Head head, TypeSide side, Side *out)
{
    const PhysicalScan *p = r->scan;
    const int32_t number = side == SIDE_LOWER ? p->low : p->high; /* less than 0: the end is open */
    const bool inclusive = side == SIDE_LOWER ? p->low_inclusive : p->high_inclusive;
    TypePlace place = PLACE_ABOVE_ALL;
    uint32_t at = begin_key(r, head);
    if (number >= 0) {
        place = bound_is_null(r, number) ? PLACE_ABOVE_ALL : append_bound(r, r->scan->n_equal, number, side);
        if (place == PLACE_ABOVE_ALL && (side == SIDE_LOWER || bound_is_null(r, number))) {
            return false;
        }
    }
    const CatKeyColumn *column = &r->index->columns[p->n_equal];
    const bool is_last = (side == SIDE_UPPER) != column->desc; /* in the order of the keys */
    if (place == PLACE_ABOVE_ALL && column->narrow_bytes != 0 && !is_last) {
        narrow_key_append_start(&r->bytes);
    } else if (place == PLACE_ABOVE_ALL) {
        strbuf_putc(&r->bytes, 1); /* begins all values */
    } else if (place == PLACE_EQUAL) {
        append_more(r, number, side == SIDE_LOWER ? p->n_more_low : p->n_more_high, side);
    }
    /* Between two values: the upper one is beyond a lower bound, whatever the operator, and not within an upper one. */
    bool exclusive = place == PLACE_BELOW ? side == SIDE_UPPER : place == PLACE_EQUAL && !inclusive;
    if (place != PLACE_ABOVE_ALL && is_last != exclusive && index_has_narrow_keys(r->index)) {
        strbuf_putc(&r->bytes, KEY_NEXT_MAX);
    }
    *out = (Side){at, (uint32_t)r->bytes.len - at, exclusive};
    return true;
}

static Status add_between(Op *op, IndexRanges *r, Head head)
{
    const PhysicalScan *p = r->scan;
    Side low;
    Side high;
    if (!add_side(r, head, SIDE_LOWER, &low) || !add_side(r, head, SIDE_UPPER, &high)) {
        return ST_OK;
    }
    if (r->index->columns[p->n_equal].desc) {
        Side t = low;
        low = high;
        high = t;
    }
    IndexSpan s = {low.at, low.len, high.at, high.len, low.exclusive, high.exclusive, 0};
    return add_span(op, r, &s);
}

static int compare_spans(const void *a, const void *b, void *bytes)
{
    const IndexSpan *x = a;
    const IndexSpan *y = b;
    const char *p = bytes;
    int c = memcmp(p + x->low, p + y->low, x->low_len < y->low_len ? x->low_len : y->low_len);
    return c != 0 ? c : (x->low_len > y->low_len) - (x->low_len < y->low_len);
}

/* Lists may have their values in any order, and twice. */
static Status sort_spans(Op *op, IndexRanges *r)
{
    TRY(sort_array(op->exec->cx, r->spans, r->n, sizeof *r->spans, compare_spans, r->bytes.p));
    uint32_t k = 1;
    for (uint32_t i = 1; i < r->n; i++) {
        TRY(ctx_work(op->exec->cx, WORK_CACHE_MISS));
        if (compare_spans(&r->spans[k - 1], &r->spans[i], r->bytes.p) != 0) {
            r->spans[k++] = r->spans[i];
        }
    }
    r->n = k;
    return ST_OK;
}

static Status add_text_prefix(Op *op, IndexRanges *r, uint32_t at)
{
    COUNT_PATH(index_text_prefix);
    if (bound_is_null(r, r->scan->prefix)) {
        return ST_OK;
    }
    (void)append_bound(r, r->scan->n_equal, r->scan->prefix, SIDE_BOTH); /* a text */
    if (!r->bytes.failed) {
        r->bytes.len--; /* the byte that ends a text */
    }
    return add_prefix(op, r, at);
}

static Status add_from(Op *op, IndexRanges *r, uint32_t column, uint32_t at);

static Status add_list(Op *op, IndexRanges *r, uint32_t column, Head head)
{
    COUNT_PATH(index_list);
    const int32_t number = r->scan->equal[column];
    if (bound_is_null(r, number)) {
        return ST_OK;
    }
    ArrayView a;
    array_view(vec_at(r->given->values[number], 0), &a);
    ValueType t = value_type_of(a.elem);
    for (uint32_t i = 0; i < a.n; i++) {
        TRY(ctx_work(op->exec->cx, WORK_CACHE_MISS));
        if (array_is_null(&a, i)) {
            continue;
        }
        uint64_t value[2] VALUE_ALIGNED;
        array_element(&a, i, value);
        const uint32_t at = begin_key(r, head);
        if (append_value(r, column, &t, value, SIDE_BOTH) == PLACE_EQUAL) {
            TRY(add_from(op, r, column + 1, at));
        }
    }
    return ST_OK;
}

/* The ranges of all keys that begin as the buffer does from `at` to its end, with the columns before `column`. */
static Status add_from(Op *op, IndexRanges *r, uint32_t column, uint32_t at)
{
    const PhysicalScan *p = r->scan;
    for (; column < p->n_equal && !(p->lists >> column & 1); column++) {
        if (!append_equal(r, column)) {
            return ST_OK;
        }
    }
    if (r->bytes.failed || r->bytes.len > UINT32_MAX / 2) {
        return ctx_nomem(op->exec->cx, r->bytes.len);
    }
    const Head head = {at, (uint32_t)r->bytes.len - at};
    if (column < p->n_equal) {
        return add_list(op, r, column, head);
    }
    if (p->prefix >= 0) {
        return add_text_prefix(op, r, at);
    }
    return p->low >= 0 || p->high >= 0 || p->not_null ? add_between(op, r, head) : add_equal(op, r, at);
}

static Status note_long_bounds(Op *op, IndexRanges *r)
{
    for (uint32_t i = 0; i < r->n && !r->bytes.failed; i++) {
        IndexSpan *s = &r->spans[i];
        r->is_inexact |= s->low_len >= KEY_HEAD_BYTES || s->high_len >= KEY_HEAD_BYTES;
        if (r->whole_keys && s->low_len >= KEY_HEAD_BYTES) {
            TRY(ctx_poll(op->exec->cx));
            s->stored = begin_key(r, (Head){s->low, s->low_len});
            long_key_cut(&r->bytes, s->stored);
        }
    }
    return ST_OK;
}

Status ranges_compute(Op *op, IndexRanges *r)
{
    r->n = 0;
    r->is_inexact = false;
    r->window = (ReadWindow){0};
    r->whole_keys = r->scan->n_equal == r->index->n_keys;
    strbuf_reset(&r->bytes);
    TRY(op_exprs_eval(&r->bounds, NULL, NULL, 1));
    TRY(add_from(op, r, 0, 0));
    TRY(r->bytes.len >= KEY_HEAD_BYTES ? note_long_bounds(op, r) : ST_OK);
    if (r->bytes.failed) {
        return ctx_nomem(op->exec->cx, r->bytes.len);
    }
    return r->n > 1 ? sort_spans(op, r) : ST_OK;
}

/* A join may start the scan for each of its rows, with the same long list. */
Status ranges_compute_later(Op *op, IndexRanges *r, uint32_t column)
{
    const bool has_list = r->scan->lists != 0 && !bound_is_null(r, r->scan->equal[column]);
    const Str list = has_list ? strview_str(vec_at(r->given->values[r->scan->equal[column]], 0)) : STR_LIT("");
    if (r->list_len > 0 && str_eq(list, (Str){r->bytes.p, r->list_len})) {
        return ST_OK;
    }
    r->n = r->list_len = 0;
    strbuf_reset(&r->bytes);
    strbuf_append(&r->bytes, list.p, list.len);
    TRY(add_from(op, r, column, (uint32_t)r->bytes.len));
    if (r->bytes.failed) {
        return ctx_nomem(op->exec->cx, r->bytes.len);
    }
    if (r->n > 1) {
        TRY(sort_spans(op, r));
    }
    r->list_len = (uint32_t)list.len;
    return ST_OK;
}

/* ---- use ---- */

static BTreeBound bound(const IndexRanges *r, uint32_t at, uint32_t len, bool exclusive)
{
    if (len == 0) {
        return (BTreeBound){.edge = BTREE_UNBOUNDED};
    }
    return (BTreeBound){
        .edge = exclusive ? BTREE_EXCLUSIVE : BTREE_INCLUSIVE,
        .prefix = true,
        .key = {(const uint8_t *)r->bytes.p + at, len},
    };
}

static void widen_to_head(BTreeBound *io)
{
    if (io->key.len > KEY_HEAD_BYTES) {
        io->key.len = KEY_HEAD_BYTES;
        io->edge = BTREE_INCLUSIVE;
    }
}

void ranges_get(const IndexRanges *r, uint32_t i, BTreeRange *out)
{
    const IndexSpan *s = &r->spans[i];
    *out = (BTreeRange){
        .lower = bound(r, s->low, s->low_len, s->low_exclusive),
        .upper = bound(r, s->high, s->high_len, s->high_exclusive),
        .backward = r->scan->backward,
    };
    if (LIKELY(!r->is_inexact)) {
        return;
    }
    if (r->whole_keys && s->low_len >= KEY_HEAD_BYTES) {
        out->lower = out->upper = bound(r, s->stored, s->low_len < BTREE_ENTRY_MAX ? s->low_len : BTREE_ENTRY_MAX, false);
    } else {
        widen_to_head(&out->lower);
        widen_to_head(&out->upper);
    }
}

/* 0: the key begins with the bound. */
static int compare_with_bound(const IndexRanges *r, Str key, uint32_t at, uint32_t len)
{
    return len == 0 ? 0 : str_cmp((Str){key.p, key.len < len ? key.len : len}, (Str){r->bytes.p + at, len});
}

bool ranges_contain(const IndexRanges *r, uint32_t i, Str key)
{
    const IndexSpan *s = &r->spans[i];
    const int low = compare_with_bound(r, key, s->low, s->low_len);
    const int high = compare_with_bound(r, key, s->high, s->high_len);
    return (s->low_exclusive ? low > 0 : low >= 0) && (s->high_exclusive ? high < 0 : high <= 0);
}

void ranges_list_keys(const IndexRanges *r, uint32_t first, uint32_t n, EntryList *io_keys)
{
    for (uint32_t i = first; i < first + n; i++) {
        ahead_list_add(io_keys, bound(r, r->spans[i].low, r->spans[i].low_len, false).key);
    }
}

void ranges_read_ahead(Op *op, IndexRanges *r, uint32_t done, RelationCounts *counts, const RowsWanted *rows)
{
    EntryList keys;
    const uint32_t n = read_window_next(op->exec->cx, object_store(btree_object(r->index->tree)), &r->window, done, r->n);
    if (n > 0) {
        entry_list_init(&keys, &op->exec->budget);
        ranges_list_keys(r, r->scan->backward ? r->n - done - n : done, n, &keys);
        rows_read_ahead_by_keys(op->exec->cx, r->index->tree, counts, &keys, rows);
        entry_list_done(&keys);
    }
}
