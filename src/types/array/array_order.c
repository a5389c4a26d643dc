/*
 * types/array/array_order.c: functions that put the slices of an array's first dimension into another order.
 */
#include "types/array/array_order.h"

#include "base/sort.h"
#include "base/try.h"
#include "types/array/record.h"
#include "types/kernels.h"

Status array_slices(FnCtx *fx, const ArrayView *a, uint32_t **out_order, uint32_t *out_n)
{
    const uint32_t n = a->ndim > 0 ? (uint32_t)a->dims[0] : 0;
    uint32_t *order = ARENA_ARRAY(fx->arena, uint32_t, n + 1);
    if (order == NULL) {
        return ctx_nomem(fx->cx, n * sizeof *order);
    }
    for (uint32_t i = 0; i < n; i++) {
        order[i] = i;
    }
    *out_order = order;
    *out_n = n;
    return ST_OK;
}

Status array_of_slices(FnCtx *fx, const ArrayView *a, const uint32_t *order, uint32_t n, Arena *heap, StrView *out)
{
    ArrayBuilder b;
    ArrayView shape = *a;
    array_builder_init(&b, fx->arena, a->elem);
    if (n == 0) {
        return array_builder_finish(&b, fx->cx, heap, out);
    }
    const uint32_t width = a->n / (uint32_t)a->dims[0];
    for (uint32_t i = 0; i < n; i++) {
        TRY(array_builder_add_range(&b, fx->cx, a, order[i] * width, (order[i] + 1) * width));
    }
    shape.dims[0] = (int32_t)n;
    return array_builder_finish_dims(&b, fx->cx, shape.ndim, shape.dims, shape.lower, heap, out);
}

static Status reverse(FnCtx *fx, const StrView *array, Arena *heap, StrView *out)
{
    ArrayView a;
    uint32_t *order = NULL, n = 0;
    array_view(array, &a);
    TRY(array_slices(fx, &a, &order, &n));
    for (uint32_t i = 0; i < n; i++) {
        order[i] = n - 1 - i;
    }
    return array_of_slices(fx, &a, order, n, heap, out);
}

typedef struct Sorting {
    ArrayView array;
    ValueType element;
    CompareFn *compare;
    uint32_t width; /* elements of a slice */
    bool descending, nulls_first;
} Sorting;

/* Within a slice NULL is the greatest value, as in any comparison of arrays. */
static int compare_slices(const void *left, const void *right, void *arg)
{
    const Sorting *s = arg;
    const uint32_t x = *(const uint32_t *)left * s->width, y = *(const uint32_t *)right * s->width;
    int order = 0;
    for (uint32_t i = 0; i < s->width && order == 0; i++) {
        uint64_t a[2] VALUE_ALIGNED, b[2] VALUE_ALIGNED;
        order = (int)array_is_null(&s->array, x + i) - (int)array_is_null(&s->array, y + i);
        if (order != 0 && s->array.ndim == 1) {
            return s->nulls_first ? -order : order;
        }
        if (order == 0 && !array_is_null(&s->array, x + i)) {
            array_element(&s->array, x + i, a);
            array_element(&s->array, y + i, b);
            order = s->compare(&s->element, a, b);
        }
    }
    return order == 0 ? (x > y) - (x < y) : (order < 0) == s->descending ? 1 : -1;
}

/* What records hold is known only from their values. */
static Status check_comparable(FnCtx *fx, const Sorting *s)
{
    uint64_t value[2] VALUE_ALIGNED;
    char name[TYPE_NAME_BYTES];
    if (s->compare == NULL) {
        type_name_text(s->element.oid, name);
        return err_set(fx->cx->err, ST_UNDEFINED_FUNCTION, "could not identify a comparison function for type %s",
                       name);
    }
    for (uint32_t i = 0; s->element.oid == OID_RECORD && i < s->array.n; i++) {
        if (!array_is_null(&s->array, i)) {
            array_element(&s->array, i, value);
            TRY(record_check_comparable(fx, &s->element, value, value, false));
        }
    }
    return ST_OK;
}

static Status sort(FnCtx *fx, const Vector *const *args, uint32_t row, Vector *out)
{
    Sorting s = {.descending = fx->call->nargs > 1 && *(const uint8_t *)vec_at(args[1], row) != 0};
    uint32_t *order = NULL, n = 0;
    s.nulls_first = fx->call->nargs > 2 ? *(const uint8_t *)vec_at(args[2], row) != 0 : s.descending;
    array_view(vec_at(args[0], row), &s.array);
    TRY(array_slices(fx, &s.array, &order, &n));
    if (n > 1) {
        s.element = type_of_elements(&fx->call->args[0], s.array.elem);
        s.compare = type_compare(&s.element);
        s.width = s.array.n / n;
        TRY(check_comparable(fx, &s));
        TRY(sort_array(fx->cx, order, n, sizeof *order, compare_slices, &s));
    }
    return array_of_slices(fx, &s.array, order, n, &out->heap, vec_at(out, row));
}

KERNEL1(k_reverse, StrView, StrView, const ArenaMark mark = arena_mark(fx->arena);
        FAIL_IF(reverse(fx, &a, &out->heap, &r)); arena_rewind(fx->arena, mark);)

KERNEL_FN(k_sort)
{
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        const ArenaMark mark = arena_mark(fx->arena);
        FAIL_IF(sort(fx, args, row, out));
        arena_rewind(fx->arena, mark);
    }
    return ST_OK;
}

KERNEL_LIST(array_order_kernel_list, K("array_reverse", k_reverse), K("array_sort", k_sort))
