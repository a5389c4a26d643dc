/*
 * exec/index_range.c: conditions on index columns as ranges of keys (see index_range.h).
 */
#include "exec/index_range.h"

#include <stdlib.h>

#include "base/sort.h"
#include "base/try.h"
#include "base/work.h"
#include "types/array/array.h"
#include "types/place.h"

typedef struct IndexSpan IndexSpan;

Status ranges_open(Op *op, const PhysicalScan *scan, IndexRanges *out)
{
    *out = (IndexRanges){
        .scan = scan, .index = &scan->relation->indexes[scan->index], .timezone = op->exec->env->facts->timezone};
    strbuf_init(&out->bytes, &op->exec->budget);
    return op_exprs_open(op, &scan->bounds, 1, &out->bounds);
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
    return vec_is_null(r->bounds.values[number], 0);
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
        memcpy(v.bytes, value, phys_bytes((PhysType)t->phys));
    }
    if (place != PLACE_ABOVE_ALL) {
        cat_key_append(&c, &v, &r->bytes);
    }
    return place;
}

static TypePlace append_bound(IndexRanges *r, uint32_t column, int32_t number, TypeSide side)
{
    const ValueType *t = &r->bounds.exprs->exprs[number]->type;
    return append_value(r, column, t, vec_at(r->bounds.values[number], 0), side);
}

/* The columns that are equal to something; the same bytes begin every key. false: no row is. */
static bool append_equal(IndexRanges *r)
{
    for (uint32_t i = 0; i < r->scan->n_equal; i++) {
        int32_t number = r->scan->equal[i];
        if (number < 0) {
            HeapValue null = heap_null();
            cat_key_append(&r->index->columns[i], &null, &r->bytes);
        } else if (bound_is_null(r, number) || append_bound(r, i, number, SIDE_BOTH) != PLACE_EQUAL) {
            return false;
        }
    }
    return true;
}

/* Copies the first `len` bytes of the buffer behind it: the beginning of another key. */
static uint32_t begin_key(IndexRanges *r, uint32_t len)
{
    uint32_t at = (uint32_t)r->bytes.len;
    if (strbuf_reserve(&r->bytes, len) && len > 0) {
        strbuf_append(&r->bytes, r->bytes.p, len);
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

/* One end of a range of values. */
typedef struct Side {
    uint32_t at, len;
    bool exclusive;
} Side;

/* `number` less than 0: the end is open. false: no value is beyond the bound. */
static bool add_side(IndexRanges *r, uint32_t equal_len, int32_t number, bool inclusive, TypeSide side, Side *out)
{
    TypePlace place = PLACE_ABOVE_ALL;
    uint32_t at = begin_key(r, equal_len);
    if (number >= 0) {
        place = bound_is_null(r, number) ? PLACE_ABOVE_ALL : append_bound(r, r->scan->n_equal, number, side);
        if (place == PLACE_ABOVE_ALL && (side == SIDE_LOWER || bound_is_null(r, number))) {
            return false;
        }
    }
    if (place == PLACE_ABOVE_ALL) {
        strbuf_putc(&r->bytes, 1); /* begins all values */
    }
    /* Between two values: the upper one is beyond a lower bound, whatever the operator, and not within an upper one. */
    bool exclusive = place == PLACE_BELOW ? side == SIDE_UPPER : place == PLACE_EQUAL && !inclusive;
    *out = (Side){at, (uint32_t)r->bytes.len - at, exclusive};
    return true;
}

static Status add_between(Op *op, IndexRanges *r, uint32_t equal_len)
{
    const PhysicalScan *p = r->scan;
    Side low;
    Side high;
    if (!add_side(r, equal_len, p->low, p->low_inclusive, SIDE_LOWER, &low) ||
        !add_side(r, equal_len, p->high, p->high_inclusive, SIDE_UPPER, &high)) {
        return ST_OK;
    }
    if (r->index->columns[p->n_equal].desc) {
        Side t = low;
        low = high;
        high = t;
    }
    IndexSpan s = {low.at, low.len, high.at, high.len, low.exclusive, high.exclusive};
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

static Status add_any(Op *op, IndexRanges *r, uint32_t equal_len)
{
    int32_t number = r->scan->any;
    if (bound_is_null(r, number)) {
        return ST_OK;
    }
    ArrayView a;
    array_view(vec_at(r->bounds.values[number], 0), &a);
    ValueType t = value_type_of(a.elem);
    t.collation = r->index->columns[r->scan->n_equal].type.collation;
    for (uint32_t i = 0; i < a.n; i++) {
        TRY(ctx_work(op->exec->cx, WORK_CACHE_MISS));
        if (array_is_null(&a, i)) {
            continue;
        }
        uint64_t value[2] VALUE_ALIGNED;
        array_element(&a, i, value);
        uint32_t at = begin_key(r, equal_len);
        if (append_value(r, r->scan->n_equal, &t, value, SIDE_BOTH) != PLACE_EQUAL) {
            continue;
        }
        Status st = add_prefix(op, r, at);
        if (st != ST_OK) {
            return st;
        }
    }
    if (r->bytes.failed || r->n == 0) {
        return ST_OK;
    }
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

static Status add_text_prefix(Op *op, IndexRanges *r, uint32_t equal_len)
{
    if (bound_is_null(r, r->scan->prefix)) {
        return ST_OK;
    }
    uint32_t at = begin_key(r, equal_len);
    (void)append_bound(r, r->scan->n_equal, r->scan->prefix, SIDE_BOTH); /* a text */
    if (!r->bytes.failed) {
        r->bytes.len--; /* the byte that ends a text */
    }
    return add_prefix(op, r, at);
}

Status ranges_compute(Op *op, IndexRanges *r)
{
    const PhysicalScan *p = r->scan;
    r->n = 0;
    r->whole_keys = p->n_equal + (p->any >= 0) == r->index->n_keys;
    strbuf_reset(&r->bytes);
    Status st = op_exprs_eval(&r->bounds, NULL, NULL, 1);
    if (st != ST_OK || !append_equal(r)) {
        return st;
    }
    uint32_t equal_len = (uint32_t)r->bytes.len;
    if (p->any >= 0) {
        st = add_any(op, r, equal_len);
    } else if (p->prefix >= 0) {
        st = add_text_prefix(op, r, equal_len);
    } else if (p->low >= 0 || p->high >= 0) {
        st = add_between(op, r, equal_len);
    } else {
        st = add_prefix(op, r, 0);
    }
    return st == ST_OK && r->bytes.failed ? ctx_nomem(op->exec->cx, r->bytes.len) : st;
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

void ranges_get(const IndexRanges *r, uint32_t i, BTreeRange *out)
{
    const IndexSpan *s = &r->spans[i];
    *out = (BTreeRange){
        .lower = bound(r, s->low, s->low_len, s->low_exclusive),
        .upper = bound(r, s->high, s->high_len, s->high_exclusive),
        .backward = r->scan->backward,
    };
}
