/*
 * types/numeric/num_cast.c: casts between numeric and the other number types, and pg_lsn as a number of bytes.
 */
#include <math.h>

#include "base/try.h"
#include "types/numeric/num_kernels.h"

static Status to_int(FnCtx *fx, const Num *x, int64_t min, int64_t max, const char *type, int64_t *out)
{
    if (num_is_special(x)) {
        return err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "cannot convert %s to %s",
                       x->kind == NUM_NAN ? "NaN" : "infinity", type);
    }
    if (!num_to_i64(x, out) || *out < min || *out > max) {
        return err_set(fx->cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "%s out of range", type);
    }
    return ST_OK;
}

KERNEL_FN(k_to_int2)
{
    NUM_ROWS(int16_t, int64_t v; FAIL_IF(to_int(fx, &x, INT16_MIN, INT16_MAX, "smallint", &v)); r = (int16_t)v;)
}
KERNEL_FN(k_to_int4)
{
    NUM_ROWS(int32_t, int64_t v; FAIL_IF(to_int(fx, &x, INT32_MIN, INT32_MAX, "integer", &v)); r = (int32_t)v;)
}
KERNEL_FN(k_to_int8)
{
    NUM_ROWS(int64_t, FAIL_IF(to_int(fx, &x, INT64_MIN, INT64_MAX, "bigint", &r));)
}

static Status float_range(FnCtx *fx, const Num *x, const char *type)
{
    StrBuf text;
    strbuf_init(&text, fx->cx->budget);
    num_append(x, &text);
    Status st = err_set(fx->cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "\"%s\" is out of range for type %s", text.p, type);
    strbuf_done(&text);
    return st;
}

KERNEL_FN(k_to_float8)
{
    NUM_ROWS(
        double, r = num_to_f64(&x); if (!num_is_special(&x) && (isinf(r) || (r == 0 && x.n != 0))) {
            return fn_fail(fx, row, float_range(fx, &x, "double precision"));
        })
}

KERNEL_FN(k_to_float4)
{
    NUM_ROWS(
        float, r = num_to_f32(&x); if (!num_is_special(&x) && (isinf(r) || (r == 0 && x.n != 0))) {
            return fn_fail(fx, row, float_range(fx, &x, "real"));
        })
}

KERNEL1(k_int2_i64, int16_t, int64_t, r = a;)
KERNEL1(k_int4_i64, int32_t, int64_t, r = a;)
KERNEL1(k_int8_i128, int64_t, Int128, r = a;)

static Status resolve_from_int(FnCall *call, Error *err)
{
    static const struct {
        Oid oid;
        int precision;
        FnKernel *kernel;
    } ints[] = {{OID_INT2, 5, k_int2_i64}, {OID_INT4, 10, k_int4_i64}, {OID_INT8, 19, k_int8_i128}};
    for (size_t i = 0; i < ARRAY_LEN(ints); i++) {
        if (ints[i].oid == call->args[0].oid) {
            num_want(call, ints[i].kernel, call->args[0], num_form(ints[i].precision, 0));
            return ST_OK;
        }
    }
    return err_set(err, ST_INTERNAL, "no integer type");
}

static Status from_float(FnCtx *fx, double v, int digits, Vector *out, uint32_t row)
{
    Num x;
    ArenaMark mark = arena_mark(fx->arena);
    FAIL_IF(num_from_f64(fx->cx, fx->arena, v, digits, &x));
    FAIL_IF(num_to_view(fx->cx, &out->heap, &x, (StrView *)out->data + row));
    arena_rewind(fx->arena, mark);
    return ST_OK;
}

KERNEL_FN(k_from_float8)
{
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        FAIL_IF(from_float(fx, *(const double *)vec_at(args[0], row), 15, out, row));
    }
    return ST_OK;
}
KERNEL_FN(k_from_float4)
{
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        FAIL_IF(from_float(fx, (double)*(const float *)vec_at(args[0], row), 6, out, row));
    }
    return ST_OK;
}

/* ---- pg_lsn ---- */

static Status to_lsn(FnCtx *fx, const Num *x, uint64_t *out)
{
    Num whole;
    Int128 v = 0;
    if (num_is_special(x)) {
        return err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "cannot convert %s to pg_lsn",
                       x->kind == NUM_NAN ? "NaN" : "infinity");
    }
    TRY(num_round(fx->cx, fx->arena, x, 0, &whole));
    if (!num_to_i128(&whole, 0, &v) || v < 0 || v > UINT64_MAX) {
        return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "pg_lsn out of range");
    }
    *out = (uint64_t)v;
    return ST_OK;
}

static Status move_lsn(FnCtx *fx, uint64_t lsn, const StrView *by, bool backward, uint64_t *out)
{
    Num start, bytes, end;
    const ArenaMark mark = arena_mark(fx->arena);
    TRY(num_from_view(fx->cx, fx->arena, by, &bytes));
    if (bytes.kind == NUM_NAN) {
        return err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "cannot %s pg_lsn",
                       backward ? "subtract NaN from" : "add NaN to");
    }
    TRY(num_from_i128(fx->cx, fx->arena, lsn, 0, &start));
    TRY((backward ? num_sub : num_add)(fx->cx, fx->arena, &start, &bytes, &end));
    TRY(to_lsn(fx, &end, out));
    arena_rewind(fx->arena, mark);
    return ST_OK;
}

KERNEL_FN(k_to_lsn)
{
    NUM_ROWS(uint64_t, r = 0; FAIL_IF(to_lsn(fx, &x, &r));)
}
KERNEL2(k_lsn_plus, uint64_t, StrView, uint64_t, r = 0; FAIL_IF(move_lsn(fx, a, &b, false, &r));)
KERNEL2(k_plus_lsn, StrView, uint64_t, uint64_t, r = 0; FAIL_IF(move_lsn(fx, b, &a, false, &r));)
KERNEL2(k_lsn_minus, uint64_t, StrView, uint64_t, r = 0; FAIL_IF(move_lsn(fx, a, &b, true, &r));)

/* clang-format off */
KERNEL_LIST(num_cast_kernel_list,
    K("numeric_int2", k_to_int2, 0, num_resolve_any), K("numeric_int4", k_to_int4, 0, num_resolve_any),
    K("numeric_int8", k_to_int8, 0, num_resolve_any), K("numeric_float4", k_to_float4, 0, num_resolve_any),
    K("numeric_float8", k_to_float8, 0, num_resolve_any), K("int2_numeric", k_int2_i64, 0, resolve_from_int),
    K("int4_numeric", k_int4_i64, 0, resolve_from_int), K("int8_numeric", k_int8_i128, 0, resolve_from_int),
    K("float4_numeric", k_from_float4), K("float8_numeric", k_from_float8),
    K_F4("numeric_pg_lsn", k_to_lsn, 0, num_resolve_any), K_F4("pg_lsn_pli", k_lsn_plus), K_F4("pg_lsn_mii", k_lsn_minus),
    K_F4("numeric_pl_pg_lsn(numeric, pg_lsn)", k_plus_lsn))
/* clang-format on */
