/*
 * types/array/array_store.c: an array with other elements at a place: UPDATE t SET a[2] = x, a[1:3] = y (array_set_element, array_set_slice).
 *
 * An element is a slice of one whose source is a value. Arrays of one dimension grow to where the place is, with nulls between; others keep their shape.
 */
#include "types/array/array.h"
#include "types/kernels.h"

typedef struct Place {
    int32_t from[ARRAY_DIMS_MAX];
    int32_t to[ARRAY_DIMS_MAX];
    int n;         /* subscripts */
    bool is_slice; /* otherwise from = to */
} Place;

typedef struct Source {
    ArrayView items;   /* of a slice, whatever their shape */
    const void *value; /* of an element; NULL = NULL */
} Source;

static Status bad_place(FnCtx *fx, const char *message)
{
    return err_set(fx->cx->err, ST_ARRAY_SUBSCRIPT_ERROR, "%s", message);
}

static Status add_item(FnCtx *fx, ArrayBuilder *b, const Place *p, const Source *s, uint32_t i)
{
    if (p->is_slice) {
        return array_builder_add_range(b, fx->cx, &s->items, i, i + 1);
    }
    return array_builder_add(b, s->value, false) ? ST_OK : ctx_nomem(fx->cx, 0);
}

/* Extra items are ignored. */
static Status enough(FnCtx *fx, const Place *p, const Source *s, uint32_t wanted)
{
    return p->is_slice && s->items.n < wanted ? bad_place(fx, "source array too small") : ST_OK;
}

/* The place is all that the array has then. */
static Status into_empty(FnCtx *fx, const Place *p, const Source *s, ArrayBuilder *b, Arena *heap, StrView *out)
{
    int32_t dims[ARRAY_DIMS_MAX];
    uint32_t n;
    for (int k = 0; k < p->n; k++) {
        if (p->is_slice && (p->from[k] == ARRAY_FIRST || p->to[k] == ARRAY_LAST)) {
            Status st = bad_place(fx, "array slice subscript must provide both boundaries");
            err_detail(fx->cx->err, "When assigning to a slice of an empty array value, "
                                    "slice boundaries must be fully specified.");
            return st;
        }
        int64_t length = (int64_t)p->to[k] - p->from[k] + 1;
        dims[k] = length < INT32_MIN || length > INT32_MAX ? -1 : (int32_t)length;
    }
    Status st = array_check_shape(fx->cx->err, p->n, dims, p->from, &n);
    st = st != ST_OK ? st : enough(fx, p, s, n);
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        st = add_item(fx, b, p, s, i);
    }
    return st != ST_OK ? st : array_builder_finish_dims(b, fx->cx, n > 0 ? p->n : 0, dims, p->from, heap, out);
}

/* Fills in what the place leaves open, and widens a->dims and a->lower to hold it. */
static Status fit(FnCtx *fx, Place *p, const ArrayView *a, int32_t *dims, int32_t *lower)
{
    if (p->is_slice ? a->ndim < p->n : a->ndim != p->n) {
        return bad_place(fx, "wrong number of array subscripts");
    }
    for (int k = 0; k < a->ndim; k++) {
        int32_t last = a->lower[k] + a->dims[k] - 1;
        bool given = k < p->n;
        p->from[k] = given && !(p->is_slice && p->from[k] == ARRAY_FIRST) ? p->from[k] : a->lower[k];
        p->to[k] = given && !(p->is_slice && p->to[k] == ARRAY_LAST) ? p->to[k] : last;
        if (p->from[k] > p->to[k]) {
            return bad_place(fx, "upper bound cannot be less than lower bound");
        }
        if (a->ndim > 1 && (p->from[k] < a->lower[k] || p->to[k] > last)) {
            return bad_place(fx, "array subscript out of range");
        }
        lower[k] = p->from[k] < a->lower[k] ? p->from[k] : a->lower[k];
        int64_t length = (int64_t)(p->to[k] > last ? p->to[k] : last) - lower[k] + 1;
        dims[k] = length > INT32_MAX ? -1 : (int32_t)length;
    }
    return ST_OK;
}

/* Is the element at[] one of the place's? */
static bool inside(const Place *p, const int32_t *at, int ndim)
{
    bool in = true;
    for (int k = 0; k < ndim; k++) {
        in &= at[k] >= p->from[k] && at[k] <= p->to[k];
    }
    return in;
}

/* Its number in the array as it was; false: it is new. */
static bool old_item(const ArrayView *a, const int32_t *at, uint32_t *out)
{
    uint32_t offset = 0;
    for (int k = 0; k < a->ndim; k++) {
        int64_t index = (int64_t)at[k] - a->lower[k];
        if (index < 0 || index >= a->dims[k]) {
            return false;
        }
        offset = offset * (uint32_t)a->dims[k] + (uint32_t)index;
    }
    *out = offset;
    return true;
}

static Status store(FnCtx *fx, Place *p, const ArrayView *a, const Source *s, Arena *heap, StrView *out)
{
    int32_t dims[ARRAY_DIMS_MAX], lower[ARRAY_DIMS_MAX], at[ARRAY_DIMS_MAX];
    uint32_t n, old, taken = 0, wanted = 1;
    ArrayBuilder b;
    array_builder_init(&b, fx->arena, a->elem);
    if (a->ndim == 0) {
        return into_empty(fx, p, s, &b, heap, out);
    }
    Status st = fit(fx, p, a, dims, lower);
    st = st != ST_OK ? st : array_check_shape(fx->cx->err, a->ndim, dims, lower, &n);
    if (st != ST_OK) {
        return st;
    }
    for (int k = 0; k < a->ndim; k++) {
        wanted *= (uint32_t)(p->to[k] - p->from[k] + 1);
    }
    st = enough(fx, p, s, wanted);
    memcpy(at, lower, sizeof at);
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        if (inside(p, at, a->ndim)) {
            st = add_item(fx, &b, p, s, taken++);
        } else if (old_item(a, at, &old)) {
            st = array_builder_add_range(&b, fx->cx, a, old, old + 1);
        } else {
            st = array_builder_add(&b, NULL, false) ? ctx_work(fx->cx, 4) : ctx_nomem(fx->cx, 0);
        }
        for (int k = a->ndim - 1; k >= 0 && ++at[k] == lower[k] + dims[k]; k--) {
            at[k] = lower[k];
        }
    }
    return st != ST_OK ? st : array_builder_finish_dims(&b, fx->cx, a->ndim, dims, lower, heap, out);
}

static Status read_place(FnCtx *fx, const Vector *const *subscripts, uint32_t row, Place *p)
{
    for (int k = 0; k < p->n; k++) {
        const Vector *from = subscripts[p->is_slice ? 2 * k : k], *to = subscripts[p->is_slice ? 2 * k + 1 : k];
        if (vec_is_null(from, row) || vec_is_null(to, row)) {
            return err_set(fx->cx->err, ST_NULL_VALUE_NOT_ALLOWED, "array subscript in assignment must not be null");
        }
        p->from[k] = *(const int32_t *)vec_at(from, row);
        p->to[k] = *(const int32_t *)vec_at(to, row);
    }
    return ST_OK;
}

static Status store_rows(FnCtx *fx, const Vector *const *args, bool is_slice, const uint16_t *sel, uint32_t n,
                         Vector *out)
{
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        Place p = {.n = (fx->call->nargs - 2) / (is_slice ? 2 : 1), .is_slice = is_slice};
        ArrayView a = {.elem = type_element(fx->call->result.oid)};
        const void *value = vec_is_null(args[1], row) ? NULL : vec_at(args[1], row);
        Source s = {.value = value};
        ArenaMark mark = arena_mark(fx->arena);
        FAIL_IF(read_place(fx, args + 2, row, &p));
        if (!vec_is_null(args[0], row)) {
            array_view(vec_at(args[0], row), &a);
        }
        if (is_slice && value == NULL) { /* changes nothing */
            ArrayBuilder b;
            array_builder_init(&b, fx->arena, a.elem);
            FAIL_IF(array_builder_add_range(&b, fx->cx, &a, 0, a.n));
            FAIL_IF(array_builder_finish_dims(&b, fx->cx, a.ndim, a.dims, a.lower, &out->heap, vec_at(out, row)));
        } else {
            if (is_slice) {
                array_view(value, &s.items);
            }
            FAIL_IF(store(fx, &p, &a, &s, &out->heap, vec_at(out, row)));
        }
        arena_rewind(fx->arena, mark);
    }
    return ST_OK;
}

Status k_array_put(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    return store_rows(fx, args, false, sel, n, out);
}

Status k_array_put_slice(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    return store_rows(fx, args, true, sel, n, out);
}
