/*
 * types/range/access.c: constructors of ranges and multiranges, and the functions that take them apart.
 */
#include <math.h>

#include "base/try.h"
#include "types/array/array.h"
#include "types/kernels.h"
#include "types/numeric/numeric.h"
#include "types/range/range_int.h"
#include "types/srf_rows.h"

/* ---- constructors ---- */

static const void *value_or_null(const Vector *v, uint32_t row)
{
    return vec_is_null(v, row) ? NULL : vec_at(v, row);
}

static Status read_brackets(Error *err, const StrView *brackets, RangeBound *lower, RangeBound *upper)
{
    if (brackets == NULL) {
        return err_set(err, ST_DATA_EXCEPTION, "range constructor flags argument must not be null");
    }
    const char *p = strview_ptr(brackets);
    if (brackets->len != 2 || (p[0] != '[' && p[0] != '(') || (p[1] != ']' && p[1] != ')')) {
        const Status st = err_set(err, ST_SYNTAX_ERROR, "invalid range bound flags");
        err_hint(err, "Valid values are \"[]\", \"[)\", \"(]\", and \"()\".");
        return st;
    }
    lower->inclusive = p[0] == '[';
    upper->inclusive = p[1] == ']';
    return ST_OK;
}

static Status construct_range(FnCtx *fx, const Vector *const *args, uint32_t row, Arena *heap, StrView *out)
{
    const RangeKind *kind = range_kind(fx->call->result.oid);
    RangeBound lower = range_bound_at(kind, value_or_null(args[0], row), false);
    RangeBound upper = range_bound_at(kind, value_or_null(args[1], row), true);
    Range range;
    upper.inclusive = false;
    if (fx->call->nargs > 2) {
        TRY(read_brackets(fx->cx->err, value_or_null(args[2], row), &lower, &upper));
    }
    TRY(range_make(fx->cx->err, kind, lower, upper, &range));
    return range_store(fx->cx, kind, &range, heap, out);
}

static Status add_elements(RangeList *list, const StrView *value)
{
    ArrayView array;
    array_view(value, &array);
    if (array.ndim > 1) {
        return err_set(list->cx->err, ST_CARDINALITY_VIOLATION,
                       "multiranges cannot be constructed from multidimensional arrays");
    }
    for (uint32_t i = 0; i < array.n; i++) {
        if (array_is_null(&array, i)) {
            return err_set(list->cx->err, ST_NULL_VALUE_NOT_ALLOWED, "multirange values cannot contain null members");
        }
        StrView element;
        array_element(&array, i, &element);
        /* A short element is a copy inside its view, which the list would outlive. */
        const char *bytes = array.bytes + load_u32(array.values + i * sizeof(uint32_t)) - element.len;
        const Range range = range_load(list->kind, (Str){bytes, element.len});
        TRY(range_list_add(list, &range));
    }
    return ST_OK;
}

/* From no argument, a range, or an array of ranges. */
static Status construct_multirange(FnCtx *fx, const Vector *const *args, uint32_t row, Arena *heap, StrView *out)
{
    RangeList list;
    Status st = ST_OK;
    range_list_init(&list, fx->cx, range_kind(fx->call->result.oid));
    if (fx->call->nargs > 0 && type_is_range(fx->call->args[0].oid)) {
        const RangeSet set = range_argument(fx, 0, vec_at(args[0], row));
        st = range_list_add_set(&list, &set);
    } else if (fx->call->nargs > 0) {
        st = add_elements(&list, vec_at(args[0], row));
    }
    return range_list_store(&list, st, heap, out);
}

KERNEL0(k_range, StrView, FAIL_IF(construct_range(fx, args, row, &out->heap, &r));)
KERNEL0(k_multirange, StrView, FAIL_IF(construct_multirange(fx, args, row, &out->heap, &r));)
KERNEL1(k_canonical, StrView, StrView, r = a;) /* every value already is (G2) */

/* ---- parts ---- */

static Range hull_of(const FnCtx *fx, const StrView *value)
{
    const RangeSet set = range_argument(fx, 0, value);
    return range_set_hull(&set);
}

static Status give_bounds(FnCtx *fx, const Vector *arg, const uint16_t *sel, uint32_t n, bool is_upper, Vector *out)
{
    const RangeKind *kind = range_kind(fx->call->args[0].oid);
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        const Range hull = hull_of(fx, vec_at(arg, row));
        const RangeBound *bound = is_upper ? &hull.upper : &hull.lower;
        if (hull.empty || bound->infinite) {
            vec_set_null(out, row);
        } else if (kind->bound_bytes != 0 || kind->fixed_bytes != 0) {
            range_bound_value(kind, bound, vec_at(out, row));
        } else if (!heap_str(&out->heap, bound->bytes.p, bound->bytes.len, vec_at(out, row))) {
            NOMEM(); /* The copy aligns the limbs. */
        }
    }
    return ST_OK;
}

KERNEL_FN(k_lower)
{
    return give_bounds(fx, args[0], sel, n, false, out);
}

KERNEL_FN(k_upper)
{
    return give_bounds(fx, args[0], sel, n, true, out);
}

#define FLAG_TEST(name, flag)                                                                                          \
    KERNEL1(name, StrView, uint8_t, {                                                                                  \
        const Range hull = hull_of(fx, &a);                                                                            \
        r = (range_flags(&hull) & (flag)) != 0;                                                                        \
    })
FLAG_TEST(k_empty, RANGE_EMPTY)
FLAG_TEST(k_lower_inc, RANGE_LOWER_INCLUSIVE)
FLAG_TEST(k_upper_inc, RANGE_UPPER_INCLUSIVE)
FLAG_TEST(k_lower_inf, RANGE_LOWER_INFINITE)
FLAG_TEST(k_upper_inf, RANGE_UPPER_INFINITE)

KERNEL1(k_hull, StrView, StrView, {
    const Range hull = hull_of(fx, &a);
    FAIL_IF(range_store(fx->cx, range_kind(fx->call->result.oid), &hull, &out->heap, &r));
})

Status multirange_unnest_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    const RangeSet set = range_argument(fx, 0, values[0]);
    for (uint32_t i = 0; i < set.count; i++) {
        const Str bytes = range_set_bytes(&set, i);
        const StrView range = strview_make(bytes.p, (uint32_t)bytes.len);
        TRY(srf_add(fx, state, (const void *const[]){&range}));
        TRY(ctx_work(fx->cx, WORK_CACHE_MISS + bytes.len));
    }
    return ST_OK;
}

/* ---- distances between values of the subtypes ---- */

static Status numeric_distance(FnCtx *fx, const StrView *a, const StrView *b, double *out)
{
    Num x, y, difference;
    TRY(num_from_view(fx->cx, fx->arena, a, &x));
    TRY(num_from_view(fx->cx, fx->arena, b, &y));
    TRY(num_sub(fx->cx, fx->arena, &x, &y, &difference));
    *out = num_to_f64(&difference);
    return ST_OK;
}

static const double MICROSECONDS_PER_SECOND = 1e6;
KERNEL2(k_distance32, int32_t, int32_t, double, r = (double)a - (double)b;)
KERNEL2(k_distance64, int64_t, int64_t, double, r = (double)a - (double)b;)
KERNEL2(k_seconds, int64_t, int64_t, double, r = ((double)a - (double)b) / MICROSECONDS_PER_SECOND;)
KERNEL2(k_numeric_distance, StrView, StrView, double, FAIL_IF(numeric_distance(fx, &a, &b, &r));)

#define BOTH(name) K("range_" #name, k_##name), K("multirange_" #name, k_##name)
KERNEL_LIST(range_access_kernel_list, K("range_constructor2", k_range), K("range_constructor3", k_range),
            K("multirange_constructor0", k_multirange), K("multirange_constructor1", k_multirange),
            K("multirange_constructor2", k_multirange), K("int4range_canonical", k_canonical),
            K("int8range_canonical", k_canonical), K("daterange_canonical", k_canonical), BOTH(lower), BOTH(upper),
            BOTH(empty), BOTH(lower_inc), BOTH(upper_inc), BOTH(lower_inf), BOTH(upper_inf),
            K("range_merge_from_multirange", k_hull), K("int4range_subdiff", k_distance32),
            K("daterange_subdiff", k_distance32), K("int8range_subdiff", k_distance64), K("tsrange_subdiff", k_seconds),
            K("tstzrange_subdiff", k_seconds), K("numrange_subdiff", k_numeric_distance))
