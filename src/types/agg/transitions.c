/*
 * types/agg/transitions.c: PostgreSQL's transition and final functions for sums and averages, from which users make aggregates of their own.
 *
 * The built-in aggregates do not call them. A state is an array: {count, sum} of bigint, or {count, sum, sum of squared deviations} of
 * double precision, which grows by the method of Youngs and Cramer.
 */
#include <math.h>

#include "base/try.h"
#include "types/array/array.h"
#include "types/kernels.h"
#include "types/numeric/numeric.h"

enum { COUNT, SUM, SQUARES, INTEGER_WORDS = 2, FLOAT_WORDS = 3 };

typedef union Word {
    int64_t integer;
    double real;
} Word;

static Status read_state(FnCtx *fx, const StrView *state, uint32_t n, Word *out)
{
    ArrayView a;
    array_view(state, &a);
    for (uint32_t i = 0; i < n; i++) {
        if (a.n != n || array_is_null(&a, i)) {
            return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "%s: expected an array of %u numbers",
                           fx->call->fn->name, n);
        }
        array_element(&a, i, &out[i]);
    }
    return ST_OK;
}

static Status write_state(FnCtx *fx, const Word *words, uint32_t n, Arena *heap, StrView *out)
{
    ArrayBuilder b;
    array_builder_init(&b, fx->arena, type_element(fx->call->result.oid));
    for (uint32_t i = 0; i < n; i++) {
        TRY(array_builder_add(&b, &words[i], false) ? ST_OK : ctx_nomem(fx->cx, sizeof *words));
    }
    return array_builder_finish(&b, fx->cx, heap, out);
}

/* ---- integers ---- */

static Status add_to(FnCtx *fx, int64_t *io_sum, int64_t value)
{
    return __builtin_add_overflow(*io_sum, value, io_sum)
               ? err_set(fx->cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "bigint out of range")
               : ST_OK;
}

static Status add_integer(FnCtx *fx, const StrView *state, int64_t value, Arena *heap, StrView *out)
{
    Word s[INTEGER_WORDS] = {0};
    TRY(read_state(fx, state, INTEGER_WORDS, s));
    TRY(add_to(fx, &s[COUNT].integer, 1));
    TRY(add_to(fx, &s[SUM].integer, value));
    return write_state(fx, s, INTEGER_WORDS, heap, out);
}
KERNEL2(k_int2_accum, StrView, int16_t, StrView, FAIL_IF(add_integer(fx, &a, b, &out->heap, &r));)
KERNEL2(k_int4_accum, StrView, int32_t, StrView, FAIL_IF(add_integer(fx, &a, b, &out->heap, &r));)

static Status integer_average(FnCtx *fx, const StrView *state, Vector *out, uint32_t row, StrView *out_value)
{
    Word s[INTEGER_WORDS] = {0};
    Num count, sum;
    TRY(read_state(fx, state, INTEGER_WORDS, s));
    if (s[COUNT].integer == 0) {
        vec_set_null(out, row);
        return ST_OK;
    }
    TRY(num_from_i128(fx->cx, fx->arena, s[COUNT].integer, 0, &count));
    TRY(num_from_i128(fx->cx, fx->arena, s[SUM].integer, 0, &sum));
    TRY(num_div(fx->cx, fx->arena, &sum, &count, &sum));
    return num_to_view(fx->cx, &out->heap, &sum, out_value);
}
KERNEL1(k_int8_avg, StrView, StrView, FAIL_IF(integer_average(fx, &a, out, row, &r));)

/* A NULL adds nothing, and two give NULL. */
static Status sum_row(FnCtx *fx, const Vector *const *args, Vector *out, uint32_t row, int64_t sum, int64_t value,
                      int64_t *out_sum)
{
    if (vec_is_null(args[0], row) && vec_is_null(args[1], row)) {
        vec_set_null(out, row);
    }
    *out_sum = vec_is_null(args[0], row) ? 0 : sum;
    return vec_is_null(args[1], row) ? ST_OK : add_to(fx, out_sum, value);
}
KERNEL2(k_int2_sum, int64_t, int16_t, int64_t, FAIL_IF(sum_row(fx, args, out, row, a, b, &r));)
KERNEL2(k_int4_sum, int64_t, int32_t, int64_t, FAIL_IF(sum_row(fx, args, out, row, a, b, &r));)

/* ---- floats ---- */

static Status add_real(FnCtx *fx, const StrView *state, double value, Arena *heap, StrView *out)
{
    Word s[FLOAT_WORDS] = {0};
    TRY(read_state(fx, state, FLOAT_WORDS, s));
    const bool was_finite = !isinf(s[SUM].real) && !isinf(value);
    const double before = s[COUNT].real++;
    s[SUM].real += value;
    const double deviation = value * s[COUNT].real - s[SUM].real;
    s[SQUARES].real += before > 0 ? deviation * deviation / (s[COUNT].real * before) : 0;
    if (was_finite && (isinf(s[SUM].real) || isinf(s[SQUARES].real))) {
        return err_set(fx->cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "value out of range: overflow");
    }
    s[SQUARES].real = isfinite(s[SUM].real) ? s[SQUARES].real : (double)NAN;
    return write_state(fx, s, FLOAT_WORDS, heap, out);
}
KERNEL2(k_float4_accum, StrView, float, StrView, FAIL_IF(add_real(fx, &a, (double)b, &out->heap, &r));)
KERNEL2(k_float8_accum, StrView, double, StrView, FAIL_IF(add_real(fx, &a, b, &out->heap, &r));)

/* A word of the state divided by the count less `lost`; NULL if that leaves nothing. */
static Status quotient(FnCtx *fx, const StrView *state, int word, int lost, Vector *out, uint32_t row,
                       double *out_value)
{
    Word s[FLOAT_WORDS] = {0};
    TRY(read_state(fx, state, FLOAT_WORDS, s));
    if (s[COUNT].real <= lost) {
        vec_set_null(out, row);
    } else {
        *out_value = s[word].real / (s[COUNT].real - lost);
    }
    return ST_OK;
}
KERNEL1(k_avg, StrView, double, FAIL_IF(quotient(fx, &a, SUM, 0, out, row, &r));)
KERNEL1(k_var_pop, StrView, double, FAIL_IF(quotient(fx, &a, SQUARES, 0, out, row, &r));)
KERNEL1(k_var_samp, StrView, double, FAIL_IF(quotient(fx, &a, SQUARES, 1, out, row, &r));)
KERNEL1(k_stddev_pop, StrView, double, FAIL_IF(quotient(fx, &a, SQUARES, 0, out, row, &r)); r = sqrt(r);)
KERNEL1(k_stddev_samp, StrView, double, FAIL_IF(quotient(fx, &a, SQUARES, 1, out, row, &r)); r = sqrt(r);)

KERNEL_LIST(transition_kernel_list, K_F4("int2_avg_accum", k_int2_accum), K_F4("int4_avg_accum", k_int4_accum),
            K_F4("int8_avg", k_int8_avg), K_F4("int2_sum", k_int2_sum), K_F4("int4_sum", k_int4_sum),
            K_F4("float4_accum", k_float4_accum), K_F4("float8_accum", k_float8_accum), K_F4("float8_avg", k_avg),
            K_F4("float8_var_pop", k_var_pop), K_F4("float8_var_samp", k_var_samp),
            K_F4("float8_stddev_pop", k_stddev_pop), K_F4("float8_stddev_samp", k_stddev_samp))
