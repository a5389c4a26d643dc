/*
 * types/fused.c: see fused.h.
 */
#include "types/fused.h"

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
    const int scale = x.scale > y.scale ? x.scale : y.scale;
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

Status k_floor_quotient(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    const ValueType *t = fx->call->args;
    const ArenaMark mark = arena_mark(fx->arena);
    NumSmall x, y = {0};
    bool has_y = false;
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        StrView *result = (StrView *)out->data + row;
        int64_t whole;
        has_y = i > 0 && args[1]->kind == VEC_CONSTANT ? has_y : num_small_of(&t[1], vec_at(args[1], row), &y);
        if (!has_y || !small_dividend(&t[0], vec_at(args[0], row), &x) || !small_floor_quotient(x, y, &whole)) {
            FAIL_IF(general_floor_quotient(fx, vec_at(args[0], row), vec_at(args[1], row), result, &out->heap));
            arena_rewind(fx->arena, mark);
        } else if (!num_view_small(whole, 0, result)) {
            FAIL_IF(num_small_to_view(fx->cx, &out->heap, (NumSmall){whole, 0}, result));
        }
    }
    return ST_OK;
}
