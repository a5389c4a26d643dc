/*
 * types/array/array_fn.c: functions on arrays: their shape, joining, searching, as text.
 */
#include "types/array/array.h"
#include "types/heap_text.h"
#include "types/kernels.h"
#include "types/array/record.h"
#include "types/text/text_format.h"

static Status elements_equal(FnCtx *fx, const ValueType *t, CompareFn *cmp, const ArrayView *a, uint32_t i,
                             const void *value, bool *out)
{
    uint64_t v[2] VALUE_ALIGNED;
    if (array_is_null(a, i) || value == NULL) {
        *out = array_is_null(a, i) && value == NULL;
        return ST_OK;
    }
    array_element(a, i, v);
    *out = cmp(t, v, value) == 0;
    return t->oid == OID_RECORD ? record_check_comparable(fx, t, v, value, true) : ST_OK;
}

static Status no_equality(FnCtx *fx, const ValueType *t)
{
    char name[TYPE_NAME_BYTES];
    type_name_text(t->oid, name);
    return err_set(fx->cx->err, ST_UNDEFINED_FUNCTION, "could not identify an equality operator for type %s", name);
}

/* ---- facts about an array ---- */

#define ARRAY1(name, TR, ...) KERNEL1(name, StrView, TR, ArrayView v; array_view(&a, &v); __VA_ARGS__)
#define ARRAY_DIM(name, ...)                                                                                           \
    KERNEL2(name, StrView, int32_t, int32_t, ArrayView v; array_view(&a, &v);                                          \
            if (b < 1 || b > v.ndim){NULL_RESULT} __VA_ARGS__)
ARRAY1(k_cardinality, int32_t, r = (int32_t)v.n;)
ARRAY1(k_array_ndims, int32_t, if (v.ndim == 0){NULL_RESULT} r = v.ndim;)
ARRAY_DIM(k_array_length, r = v.dims[b - 1];)
ARRAY_DIM(k_array_lower, r = v.lower[b - 1];)
ARRAY_DIM(k_array_upper, r = v.lower[b - 1] + v.dims[b - 1] - 1;)
ARRAY1(
    k_array_dims, StrView, if (v.ndim == 0) { NULL_RESULT } char text[ARRAY_DIMS_MAX * 26]; size_t len = 0;
    for (int k = 0; k < v.ndim; k++) {
        char number[INT_TEXT_BYTES];
        size_t w = int8_text(v.lower[k], number);
        text[len++] = '[';
        memcpy(text + len, number, w);
        len += w;
        text[len++] = ':';
        w = int8_text((int64_t)v.lower[k] + v.dims[k] - 1, number);
        memcpy(text + len, number, w);
        len += w;
        text[len++] = ']';
    } RESULT_STR(text, len);)

/* ---- append, prepend, concatenate ---- */

static Status one_dimension(FnCtx *fx, const ArrayView *a)
{
    return a->ndim <= 1 ? ST_OK
                        : err_set(fx->cx->err, ST_DATA_EXCEPTION, "argument must be empty or one-dimensional array");
}

static Status append_row(FnCtx *fx, const Vector *array, const Vector *item, uint32_t row, bool before, Vector *out)
{
    ArrayBuilder b;
    ArrayView a = {0};
    int32_t dims;
    int32_t lower = 1;
    const void *value = vec_is_null(item, row) ? NULL : vec_at(item, row);
    array_builder_init(&b, fx->arena, type_element(fx->call->result.oid));
    if (!vec_is_null(array, row)) {
        array_view(vec_at(array, row), &a);
        Status st = one_dimension(fx, &a);
        if (st != ST_OK) {
            return st;
        }
        lower = a.ndim == 1 ? a.lower[0] : 1;
    }
    bool ok = !before || array_builder_add(&b, value, false);
    Status st = ok ? array_builder_add_range(&b, fx->cx, &a, 0, a.n) : ST_OK;
    if (st != ST_OK) {
        return st;
    }
    if (!ok || (!before && !array_builder_add(&b, value, false))) {
        return ctx_nomem(fx->cx, 0);
    }
    dims = (int32_t)b.n;
    return array_builder_finish_dims(&b, fx->cx, 1, &dims, &lower, &out->heap, vec_at(out, row));
}

KERNEL_FN(k_array_append)
{
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        FAIL_IF(append_row(fx, args[0], args[1], row, false, out));
    }
    return ST_OK;
}
KERNEL_FN(k_array_prepend)
{
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        FAIL_IF(append_row(fx, args[1], args[0], row, true, out));
    }
    return ST_OK;
}

static Status cat_mismatch(FnCtx *fx, const char *detail)
{
    Status st = err_set(fx->cx->err, ST_ARRAY_SUBSCRIPT_ERROR, "cannot concatenate incompatible arrays");
    err_detail(fx->cx->err, "%s", detail);
    return st;
}

static Status array_cat(FnCtx *fx, const StrView *x, const StrView *y, Arena *heap, StrView *out)
{
    ArrayView a;
    ArrayView b;
    ArrayBuilder build;
    array_view(x, &a);
    array_view(y, &b);
    if (a.ndim == 0 || b.ndim == 0) {
        *out = a.ndim == 0 ? *y : *x;
        return ST_OK;
    }
    int diff = a.ndim - b.ndim;
    if (diff < -1 || diff > 1) {
        return cat_mismatch(fx, "Arrays of differing dimensions are not compatible for concatenation.");
    }
    const ArrayView *wide = diff >= 0 ? &a : &b;
    const ArrayView *narrow = diff >= 0 ? &b : &a;
    int shift = diff != 0;
    for (int k = 1 - shift; k < narrow->ndim; k++) {
        if (wide->dims[k + shift] != narrow->dims[k] || wide->lower[k + shift] != narrow->lower[k]) {
            return cat_mismatch(
                fx, diff == 0 ? "Arrays with differing element dimensions are not compatible for concatenation."
                              : "Arrays with differing dimensions are not compatible for concatenation.");
        }
    }
    int32_t dims[ARRAY_DIMS_MAX];
    memcpy(dims, wide->dims, sizeof dims);
    dims[0] = wide->dims[0] + (shift ? 1 : narrow->dims[0]);
    array_builder_init(&build, fx->arena, a.elem);
    Status st = array_builder_add_range(&build, fx->cx, &a, 0, a.n);
    st = st != ST_OK ? st : array_builder_add_range(&build, fx->cx, &b, 0, b.n);
    if (st != ST_OK) {
        return st;
    }
    int32_t lower[ARRAY_DIMS_MAX];
    memcpy(lower, wide->lower, sizeof lower);
    if (diff == 0) {
        lower[0] = a.lower[0];
    }
    return array_builder_finish_dims(&build, fx->cx, wide->ndim, dims, lower, heap, out);
}

KERNEL_FN(k_array_cat)
{
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        bool na = vec_is_null(args[0], row);
        bool nb = vec_is_null(args[1], row);
        if (na && nb) {
            NULL_RESULT
        }
        if (na || nb) {
            *(StrView *)vec_at(out, row) = *(const StrView *)vec_at(args[na], row);
            continue;
        }
        FAIL_IF(array_cat(fx, vec_at(args[0], row), vec_at(args[1], row), &out->heap, vec_at(out, row)));
    }
    return ST_OK;
}

/* ---- searching ---- */

static Status searchable(FnCtx *fx, const ArrayView *a, const char *what)
{
    return a->ndim <= 1
               ? ST_OK
               : err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "%s multidimensional arrays is not supported", what);
}

static Status find_rows(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out, bool all)
{
    ValueType t = type_of_elements(&fx->call->args[0], type_element(fx->call->args[0].oid));
    CompareFn *cmp = type_compare(&t);
    if (cmp == NULL) {
        return no_equality(fx, &t);
    }
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        ArrayView a;
        ArrayBuilder b;
        int64_t start = INT32_MIN;
        if (vec_is_null(args[0], row)) {
            NULL_RESULT
        }
        array_view(vec_at(args[0], row), &a);
        if (a.ndim > 1) {
            FAIL(ST_FEATURE_NOT_SUPPORTED, "searching for elements in multidimensional arrays is not supported");
        }
        if ((a.n == 0 || (vec_is_null(args[1], row) && a.nulls == NULL)) && !all) {
            NULL_RESULT
        }
        if (fx->call->nargs == 3) {
            if (vec_is_null(args[2], row)) {
                FAIL(ST_NULL_VALUE_NOT_ALLOWED, "initial position must not be null");
            }
            start = *(const int32_t *)vec_at(args[2], row);
        }
        const void *value = vec_is_null(args[1], row) ? NULL : vec_at(args[1], row);
        bool found = false;
        array_builder_init(&b, fx->arena, OID_INT4);
        for (uint32_t k = 0; k < a.n && (all || !found); k++) {
            int32_t index = a.lower[0] + (int32_t)k;
            FAIL_IF(ctx_work(fx->cx, 8));
            bool hit = false;
            FAIL_IF(index >= start ? elements_equal(fx, &t, cmp, &a, k, value, &hit) : ST_OK);
            if (hit) {
                found = true;
                if (!all) {
                    *(int32_t *)vec_at(out, row) = index;
                } else if (!array_builder_add(&b, &index, true)) {
                    NOMEM();
                }
            }
        }
        if (all) {
            FAIL_IF(array_builder_finish(&b, fx->cx, &out->heap, vec_at(out, row)));
        } else if (!found) {
            NULL_RESULT
        }
    }
    return ST_OK;
}
KERNEL_FN(k_array_position)
{
    return find_rows(fx, args, sel, n, out, false);
}
KERNEL_FN(k_array_positions)
{
    return find_rows(fx, args, sel, n, out, true);
}

/* array_remove (replacement NULL pointer-to-vector) and array_replace. */
static Status replace_rows(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out,
                           bool remove)
{
    ValueType t = type_of_elements(&fx->call->args[0], type_element(fx->call->args[0].oid));
    CompareFn *cmp = type_compare(&t);
    if (cmp == NULL) {
        return no_equality(fx, &t);
    }
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        ArrayView a;
        ArrayBuilder b;
        if (vec_is_null(args[0], row)) {
            NULL_RESULT
        }
        array_view(vec_at(args[0], row), &a);
        if (remove) {
            FAIL_IF(searchable(fx, &a, "removing elements from"));
        }
        const void *value = vec_is_null(args[1], row) ? NULL : vec_at(args[1], row);
        bool changed = false;
        array_builder_init(&b, fx->arena, t.oid);
        for (uint32_t k = 0; k < a.n; k++) {
            bool hit;
            FAIL_IF(elements_equal(fx, &t, cmp, &a, k, value, &hit));
            changed = changed || hit;
            FAIL_IF(ctx_work(fx->cx, 8));
            if (!hit) {
                FAIL_IF(array_builder_add_range(&b, fx->cx, &a, k, k + 1));
            } else if (!remove &&
                       !array_builder_add(&b, vec_is_null(args[2], row) ? NULL : vec_at(args[2], row), false)) {
                NOMEM();
            }
        }
        if (!changed) {
            *(StrView *)vec_at(out, row) = *(const StrView *)vec_at(args[0], row);
            continue;
        }
        if (remove) {
            a.dims[0] = (int32_t)b.n;
            a.ndim = b.n > 0;
        }
        FAIL_IF(array_builder_finish_dims(&b, fx->cx, a.ndim, a.dims, a.lower, &out->heap, vec_at(out, row)));
    }
    return ST_OK;
}
KERNEL_FN(k_array_remove)
{
    return replace_rows(fx, args, sel, n, out, true);
}
KERNEL_FN(k_array_replace)
{
    return replace_rows(fx, args, sel, n, out, false);
}

/* Does every (all) or any element of x occur in y? NULL elements match nothing. Quadratic, as sizes are small. */
static Status contains(FnCtx *fx, const ValueType *t, CompareFn *cmp, const ArrayView *x, const ArrayView *y, bool all,
                       uint8_t *out)
{
    *out = all;
    for (uint32_t i = 0; i < x->n; i++) {
        bool found = false;
        uint64_t v[2] VALUE_ALIGNED;
        if (!array_is_null(x, i)) {
            array_element(x, i, v);
            for (uint32_t k = 0; k < y->n && !found; k++) {
                Status st = elements_equal(fx, t, cmp, y, k, v, &found);
                st = st == ST_OK ? ctx_work(fx->cx, 8) : st;
                if (st != ST_OK) {
                    return st;
                }
            }
        }
        if (found != all) {
            *out = found;
            return ST_OK;
        }
    }
    return ST_OK;
}

static Status contain_rows(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out,
                           int inner, bool all)
{
    ValueType t = type_of_elements(&fx->call->args[0], type_element(fx->call->args[0].oid));
    CompareFn *cmp = type_compare(&t);
    if (cmp == NULL) {
        return no_equality(fx, &t);
    }
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        ArrayView x;
        ArrayView y;
        array_view(vec_at(args[inner], row), &x);
        array_view(vec_at(args[1 - inner], row), &y);
        FAIL_IF(contains(fx, &t, cmp, &x, &y, all, vec_at(out, row)));
    }
    return ST_OK;
}
KERNEL_FN(k_array_overlap)
{
    return contain_rows(fx, args, sel, n, out, 0, false);
}
KERNEL_FN(k_array_contains)
{
    return contain_rows(fx, args, sel, n, out, 1, true);
}
KERNEL_FN(k_array_contained)
{
    return contain_rows(fx, args, sel, n, out, 0, true);
}

/* ---- array_to_string, trim_array ---- */

static Status to_text_row(FnCtx *fx, const ArrayView *a, Str sep, const StrView *null_text, StrBuf *sb)
{
    ValueType t = value_type_of(a->elem);
    bool any = false;
    for (uint32_t i = 0; i < a->n; i++) {
        uint64_t v[2] VALUE_ALIGNED;
        bool is_null = array_is_null(a, i);
        if (is_null && null_text == NULL) {
            continue;
        }
        if (any) {
            strbuf_append(sb, sep.p, sep.len);
        }
        any = true;
        if (is_null) {
            strbuf_append(sb, strview_ptr(null_text), null_text->len);
            continue;
        }
        array_element(a, i, v);
        Status st = type_out(fx, &t, v, sb);
        st = st != ST_OK ? st : ctx_work(fx->cx, 32);
        if (st != ST_OK) {
            return st;
        }
    }
    return sb->failed ? ctx_nomem(fx->cx, sb->len) : ST_OK;
}

KERNEL_FN(k_array_to_text)
{
    StrBuf sb;
    Status st = ST_OK;
    strbuf_init(&sb, fx->cx->budget);
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        uint32_t row = sel_row(sel, i);
        ArrayView a;
        fx->error_row = row;
        if (vec_is_null(args[0], row) || vec_is_null(args[1], row)) {
            NULL_RESULT
        }
        const StrView *null_text = fx->call->nargs < 3 || vec_is_null(args[2], row) ? NULL : vec_at(args[2], row);
        array_view(vec_at(args[0], row), &a);
        strbuf_reset(&sb);
        st = to_text_row(fx, &a, strview_str(vec_at(args[1], row)), null_text, &sb);
        if (st == ST_OK && !heap_take_text(&out->heap, &sb, vec_at(out, row))) {
            st = ctx_nomem(fx->cx, sb.len);
        }
    }
    strbuf_done(&sb);
    return st;
}

KERNEL_FN(k_trim_array)
{
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        ArrayView a;
        int32_t from[ARRAY_DIMS_MAX];
        int32_t to[ARRAY_DIMS_MAX];
        int32_t drop = *(const int32_t *)vec_at(args[1], row);
        array_view(vec_at(args[0], row), &a);
        int32_t have = a.ndim > 0 ? a.dims[0] : 0;
        if (drop < 0 || drop > have) {
            FAIL(ST_ARRAY_SUBSCRIPT_ERROR, "number of elements to trim must be between 0 and %d", have);
        }
        for (int k = 0; k < a.ndim; k++) {
            from[k] = a.lower[k] = 1; /* an empty slice ends below its start, which must not be the least integer */
            to[k] = a.dims[k] - (k == 0 ? drop : 0);
        }
        FAIL_IF(array_slice(fx, &a, from, to, &out->heap, vec_at(out, row)));
    }
    return ST_OK;
}

/* ---- array_fill, width_bucket ---- */

static Status bad_bounds(FnCtx *fx, const char *detail)
{
    Status st = err_set(fx->cx->err, ST_ARRAY_SUBSCRIPT_ERROR, "wrong number of array subscripts");
    err_detail(fx->cx->err, "%s", detail);
    return st;
}

/* The elements of an array of int4 that says the size or the lower bound of each dimension. */
static Status fill_bounds(FnCtx *fx, const StrView *v, int32_t *out, int *out_n)
{
    ArrayView a;
    array_view(v, &a);
    if (a.ndim > 1) {
        return bad_bounds(fx, "Dimension array must be one dimensional.");
    }
    for (uint32_t i = 0; i < a.n; i++) {
        if (array_is_null(&a, i)) {
            return err_set(fx->cx->err, ST_NULL_VALUE_NOT_ALLOWED, "dimension values cannot be null");
        }
        if (i < ARRAY_DIMS_MAX) {
            array_element(&a, i, &out[i]);
        }
    }
    *out_n = (int)a.n;
    return ST_OK;
}

static Status fill(FnCtx *fx, const void *value, const StrView *sizes, const StrView *lowers, Arena *heap, StrView *out)
{
    int32_t dims[ARRAY_DIMS_MAX], lower[ARRAY_DIMS_MAX] = {1, 1, 1, 1, 1, 1};
    int ndim = 0, n_lower = 0;
    uint32_t n = 0;
    ArrayBuilder b;
    Status st = fill_bounds(fx, sizes, dims, &ndim);
    if (st == ST_OK && ndim > ARRAY_DIMS_MAX) {
        return err_set(fx->cx->err, ST_PROGRAM_LIMIT_EXCEEDED,
                       "number of array dimensions (%d) exceeds the maximum allowed (%d)", ndim, ARRAY_DIMS_MAX);
    }
    st = st == ST_OK && lowers != NULL ? fill_bounds(fx, lowers, lower, &n_lower) : st;
    if (st == ST_OK && lowers != NULL && n_lower != ndim) {
        return bad_bounds(fx, "Low bound array has different size than dimensions array.");
    }
    st = st == ST_OK ? array_check_shape(fx->cx->err, ndim, dims, lower, &n) : st;
    array_builder_init(&b, fx->arena, type_element(fx->call->result.oid));
    for (uint32_t i = 0; st == ST_OK && i < n; i++) {
        st = array_builder_add(&b, value, false) ? ctx_work(fx->cx, 4) : ctx_nomem(fx->cx, 0);
    }
    return st != ST_OK ? st : array_builder_finish_dims(&b, fx->cx, n > 0 ? ndim : 0, dims, lower, heap, out);
}

KERNEL_FN(k_array_fill)
{
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        bool bounds = fx->call->nargs > 2;
        if (vec_is_null(args[1], row) || (bounds && vec_is_null(args[2], row))) {
            FAIL(ST_NULL_VALUE_NOT_ALLOWED, "dimension array or low bound array cannot be null");
        }
        FAIL_IF(fill(fx, vec_is_null(args[0], row) ? NULL : vec_at(args[0], row), vec_at(args[1], row),
                     bounds ? vec_at(args[2], row) : NULL, &out->heap, vec_at(out, row)));
    }
    return ST_OK;
}

/* How many of the thresholds, which ascend, are not above the value. */
KERNEL_FN(k_width_bucket)
{
    ValueType t = type_of_elements(&fx->call->args[1], type_element(fx->call->args[1].oid));
    CompareFn *cmp = type_compare(&t);
    if (cmp == NULL) {
        return no_equality(fx, &t);
    }
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        uint32_t low = 0;
        ArrayView a;
        array_view(vec_at(args[1], row), &a);
        if (a.ndim > 1) {
            FAIL(ST_ARRAY_SUBSCRIPT_ERROR, "thresholds must be one-dimensional array");
        }
        for (uint32_t k = 0; a.nulls != NULL && k < a.n; k++) {
            if (array_is_null(&a, k)) {
                FAIL(ST_NULL_VALUE_NOT_ALLOWED, "thresholds array must not contain NULLs");
            }
        }
        for (uint32_t high = a.n; low < high;) {
            uint32_t middle = low + (high - low) / 2;
            uint64_t v[2] VALUE_ALIGNED;
            array_element(&a, middle, v);
            if (cmp(&t, vec_at(args[0], row), v) < 0) {
                high = middle;
            } else {
                low = middle + 1;
            }
        }
        *(int32_t *)vec_at(out, row) = (int32_t)low;
    }
    return ST_OK;
}

/* clang-format off */
KERNEL_LIST(array_kernel_list,
    K("array_cardinality", k_cardinality), K("array_ndims", k_array_ndims), K("array_length", k_array_length),
    K("array_lower", k_array_lower), K("array_upper", k_array_upper), K("array_dims", k_array_dims),
    KN("array_append", k_array_append), KN("array_prepend", k_array_prepend), KN("array_cat", k_array_cat),
    KN("array_position", k_array_position), KN("array_position_start", k_array_position),
    KN("array_positions", k_array_positions), KN("array_remove", k_array_remove),
    KN("array_replace", k_array_replace), K("arrayoverlap", k_array_overlap), K("arraycontains", k_array_contains),
    K("arraycontained", k_array_contained), K("array_to_text", k_array_to_text, FN_READS_SETTINGS),
    K("array_to_text_null", k_array_to_text, KERNEL_CALLED_ON_NULL | FN_READS_SETTINGS), K("trim_array", k_trim_array),
    KN("array_fill", k_array_fill), KN("array_fill_with_lower_bounds", k_array_fill),
    K("width_bucket_array", k_width_bucket))
/* clang-format on */
