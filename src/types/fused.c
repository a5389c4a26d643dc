/*
 * types/fused.c: see fused.h.
 */
#include "types/fused.h"

#include <math.h>

#include "base/minmax.h"
#include "base/try.h"
#include "types/numeric/num_kernels.h"
#include "types/numeric/num_small.h"

/* Division rounds to 16 digits or more. Below this dividend, that never lifts a quotient to the next whole number. */
static const int64_t DIVIDEND_MAX = INT64_C(10000000000000000);
static const int64_t UNIX_EPOCH_US = INT64_C(946684800000000); /* from 1970 to 2000 */
enum { EPOCH_SCALE = 6, SHIFT_MAX = 18 };

static bool shifted(NumSmall x, int scale, int64_t *out)
{
    return x.coefficient == (int64_t)x.coefficient && scale - x.scale <= SHIFT_MAX &&
           !__builtin_mul_overflow((int64_t)x.coefficient, (int64_t)pow10_i128[scale - x.scale], out);
}

/* False: the operands are too long, or y is not positive. */
static inline bool small_floor_quotient(NumSmall x, NumSmall y, int64_t *out)
{
    const int scale = MAX(x.scale, y.scale);
    int64_t top, below;
    if (!shifted(x, scale, &top) || !shifted(y, scale, &below) || below <= 0 || top >= DIVIDEND_MAX ||
        top <= -DIVIDEND_MAX) {
        return false;
    }
    *out = top / below - (top % below < 0);
    return true;
}

static inline bool small_dividend(const ValueType *t, const void *value, NumSmall *out)
{
    if (t->oid == OID_NUMERIC) {
        return num_small_of(t, value, out);
    }
    *out = (NumSmall){(Int128) * (const int64_t *)value + UNIX_EPOCH_US, EPOCH_SCALE};
    return true; /* the infinities are far beyond DIVIDEND_MAX */
}

static Status general_floor_quotient(FnCtx *fx, const void *x_value, const void *y_value, StrView *out, Arena *heap)
{
    const ValueType *t = fx->call->args, variable = value_type_of(OID_NUMERIC);
    const bool is_epoch = t[0].oid != OID_NUMERIC;
    StrView epoch;
    Num x, y, quotient, whole;
    TRY(is_epoch ? timestamp_epoch(fx, *(const int64_t *)x_value, fx->arena, &epoch) : ST_OK);
    TRY(num_load(fx->cx, fx->arena, is_epoch ? &variable : &t[0], is_epoch ? &epoch : x_value, &x));
    TRY(num_load(fx->cx, fx->arena, &t[1], y_value, &y));
    TRY(num_div(fx->cx, fx->arena, &x, &y, &quotient));
    TRY(num_floor(fx->cx, fx->arena, &quotient, &whole));
    return num_to_view(fx->cx, heap, &whole, out);
}

/* The first rows of a batch of timestamps with one divisor. Neighbours are mostly in one bucket. Returns how many rows are done. */
static uint32_t time_buckets(const ValueType *t, const Vector *const *args, const uint16_t *sel, uint32_t n,
                             StrView *out)
{
    const int64_t *moments = args[0]->data;
    NumSmall y;
    int64_t width, start = 0, end = 0;
    StrView bucket = {0};
    if (t[0].oid == OID_NUMERIC || args[0]->kind != VEC_FLAT || args[1]->kind != VEC_CONSTANT || n == 0 ||
        !num_small_of(&t[1], args[1]->data, &y) || y.scale > EPOCH_SCALE || !shifted(y, EPOCH_SCALE, &width) ||
        width <= 0 || width > DIVIDEND_MAX / 4) {
        return 0;
    }
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        const int64_t us = moments[row];
        if (us < start || us >= end) {
            if (us < -UNIX_EPOCH_US || us > DIVIDEND_MAX / 2 ||
                !num_view_small((us + UNIX_EPOCH_US) / width, 0, &bucket)) {
                return i;
            }
            start = us - (us + UNIX_EPOCH_US) % width;
            end = start + width;
        }
        out[row] = bucket;
    }
    return n;
}

Status k_floor_quotient(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    const ValueType *t = fx->call->args;
    const ArenaMark mark = arena_mark(fx->arena);
    NumSmall x, y = {0};
    bool has_y = false;
    const uint32_t first = time_buckets(t, args, sel, n, out->data);
    for (uint32_t i = first; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        StrView *result = (StrView *)out->data + row;
        int64_t whole;
        has_y = i > first && args[1]->kind == VEC_CONSTANT ? has_y : num_small_of(&t[1], vec_at(args[1], row), &y);
        if (!has_y || !small_dividend(&t[0], vec_at(args[0], row), &x) || !small_floor_quotient(x, y, &whole)) {
            FAIL_IF(general_floor_quotient(fx, vec_at(args[0], row), vec_at(args[1], row), result, &out->heap));
            arena_rewind(fx->arena, mark);
        } else if (!num_view_small(whole, 0, result)) {
            FAIL_IF(num_small_to_view(fx->cx, &out->heap, (NumSmall){whole, 0}, result));
        }
    }
    return ST_OK;
}

/* ---- comparisons, which estimates in floating point mostly decide ---- */

enum { ESTIMATED_ROWS = 256, WEIGHT_MAX = 4 };
static const double ESTIMATE_ERROR = 1e-8; /* two limbs are within 1e-9 of a number, and there are three operands */

/* Of the variable form (numeric.h). NaN if the value is special, very large or very small. */
static inline double estimate_variable(const StrView *v)
{
    static const double units[] = {1e-36, 1e-27, 1e-18, 1e-9, 1, 1e9, 1e18, 1e27, 1e36};
    const char *p = strview_ptr(v);
    const unsigned kind = load_u16(p) >> 14, place = (unsigned)((int16_t)load_u16(p + 2) + WEIGHT_MAX);
    if (kind > NUM_NEG || place >= ARRAY_LEN(units)) {
        return NAN;
    }
    const double magnitude = (load_u32(p + 4) + load_u32(p + 8) * 1e-9) * units[place]; /* zeros follow a short view */
    return kind == NUM_NEG ? -magnitude : magnitude;
}

/* Multiplies io[i] by an estimate of the value in the selection's row first + i. */
static void multiply_by(const ValueType *t, const Vector *v, const uint16_t *sel, uint32_t first, uint32_t n,
                        double *restrict io)
{
    const double unit = num_is_fixed(t) ? 1 / (double)pow10_i128[t->scale] : 1;
    const uint32_t mask = vec_mask(v);
    for (uint32_t i = 0; t->phys == P_STR && i < n; i++) {
        io[i] *= estimate_variable((const StrView *)v->data + (sel_row(sel, first + i) & mask));
    }
    for (uint32_t i = 0; t->phys == P_I64 && i < n; i++) {
        const int64_t x = ((const int64_t *)v->data)[sel_row(sel, first + i) & mask];
        io[i] *= x == NUM_NAN_I64 ? (double)NAN : (double)x * unit;
    }
    for (uint32_t i = 0; t->phys == P_I128 && i < n; i++) {
        const Int128 x = ((const Int128 *)v->data)[sel_row(sel, first + i) & mask];
        io[i] *= x == (int64_t)x ? (double)(int64_t)x * unit : (double)NAN;
    }
}

/* The first n_left arguments are the factors of the left side, and the others those of the right. */
static Status compare_exactly(FnCtx *fx, const Vector *const *args, uint32_t n_left, uint32_t row, int *out_order)
{
    Num sides[2] = {{0}};
    for (uint32_t i = 0; i < fx->call->nargs; i++) {
        Num *side = &sides[i >= n_left];
        const Num so_far = *side;
        Num factor;
        TRY(num_load(fx->cx, fx->arena, &fx->call->args[i], vec_at(args[i], row), &factor));
        *side = factor;
        TRY(i != 0 && i != n_left ? num_mul(fx->cx, fx->arena, &so_far, &factor, side) : ST_OK);
    }
    const int order = num_cmp(&sides[0], &sides[1]);
    *out_order = order < 0 ? ORDER_LESS : order > 0 ? ORDER_GREATER : ORDER_EQUAL;
    return ST_OK;
}

static Status compare_products(FnCtx *fx, const Vector *const *args, uint32_t n_left, const uint16_t *sel, uint32_t n,
                               uint8_t *out)
{
    const ArenaMark mark = arena_mark(fx->arena);
    const int64_t wanted = fx->call->aux[0];
    double left[ESTIMATED_ROWS], right[ESTIMATED_ROWS];
    for (uint32_t first = 0; first < n; first += ESTIMATED_ROWS) {
        const uint32_t some = MIN(n - first, ESTIMATED_ROWS);
        for (uint32_t i = 0; i < some; i++) {
            left[i] = right[i] = 1;
        }
        for (uint32_t k = 0; k < fx->call->nargs; k++) {
            multiply_by(&fx->call->args[k], args[k], sel, first, some, k < n_left ? left : right);
        }
        for (uint32_t i = 0; i < some; i++) {
            const uint32_t row = sel_row(sel, first + i);
            out[row] = wanted >> (2 * (left[i] > right[i])) & 1;
            if (UNLIKELY(!(fabs(left[i] - right[i]) > ESTIMATE_ERROR * fabs(left[i])))) {
                int order = 0;
                FAIL_IF(compare_exactly(fx, args, n_left, row, &order));
                out[row] = (wanted & order) != 0;
                arena_rewind(fx->arena, mark);
            }
        }
    }
    return ST_OK;
}

Status k_compare_with_product(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    return compare_products(fx, args, 1, sel, n, out->data);
}

Status k_product_compared(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    return compare_products(fx, args, 2, sel, n, out->data);
}
