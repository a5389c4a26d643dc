/*
 * types/numeric/num_form.c: numeric's forms (int64, int128, variable) and changes between them.
 */
#include "types/numeric/num_kernels.h"
#include "types/numeric/num_limbs.h"
#include "types/numeric/num_small.h"

ValueType num_form(int precision, int scale)
{
    ValueType t = {.oid = OID_NUMERIC, .typmod = -1, .phys = P_STR};
    if (precision <= 38) {
        t.phys = precision <= 18 ? P_I64 : P_I128;
        t.precision = (uint8_t)(precision < 1 ? 1 : precision);
        t.scale = (int16_t)scale;
    }
    return t;
}

ValueType num_literal_type(Str text)
{
    int before = 0;
    int after = 0;
    bool point = false;
    for (size_t i = text.len > 0 && (text.p[0] == '-' || text.p[0] == '+'); i < text.len; i++) {
        char c = text.p[i];
        if (c == '.' && !point) {
            point = true;
        } else if (c >= '0' && c <= '9') {
            after += point;
            before += !point && (before > 0 || c != '0');
        } else {
            return num_form(39, 0);
        }
        if (before + after > 38) {
            return num_form(39, 0);
        }
    }
    return num_form(before + after, after);
}

Status num_load(Ctx *cx, Arena *a, const ValueType *t, const void *value, Num *out)
{
    if (t->phys == P_STR) {
        return num_from_view(cx, a, value, out);
    }
    if (num_fixed_is_nan(t, value)) {
        *out = num_special(NUM_NAN);
        return ST_OK;
    }
    return num_from_i128(cx, a, num_fixed_value(t, value), t->scale, out);
}

Status num_store(Ctx *cx, Arena *heap, const ValueType *t, const Num *v, void *out)
{
    if (t->phys == P_STR) {
        return num_to_view(cx, heap, v, out);
    }
    Int128 fixed = NUM_NAN_I128;
    if (v->kind != NUM_NAN) {
        if (!num_to_i128(v, t->scale, &fixed) || fixed >= pow10_i128[t->precision] ||
            fixed <= -pow10_i128[t->precision]) {
            return num_field_overflow(cx->err, t->precision, t->scale, num_is_special(v));
        }
    }
    if (t->phys == P_I64) {
        *(int64_t *)out = v->kind == NUM_NAN ? NUM_NAN_I64 : (int64_t)fixed;
    } else {
        *(Int128 *)out = fixed;
    }
    return ST_OK;
}

/* ---- changes of form ---- */

KERNEL1(k_i64_to_i128, int64_t, Int128, r = a == NUM_NAN_I64 ? NUM_NAN_I128 : (Int128)a * pow10_i128[fx->call->aux[0]];)
KERNEL1(k_i128_to_i128, Int128, Int128, r = a == NUM_NAN_I128 ? a : a * pow10_i128[fx->call->aux[0]];)

KERNEL_FN(k_i64_to_i64)
{
    const int64_t factor = (int64_t)pow10_i128[fx->call->aux[0]];
    KERNEL_ARG(int64_t, 0, a)
    KERNEL_LOOP(int64_t, KERNEL_GET(int64_t, a) r = a == NUM_NAN_I64 ? a : (int64_t)((uint64_t)a * (uint64_t)factor);)
}

KERNEL1(k_i64_to_variable, int64_t, StrView,
        FAIL_IF(a == NUM_NAN_I64 ? num_to_view(fx->cx, &out->heap, &(Num){.kind = NUM_NAN}, &r)
                                 : num_small_to_view(fx->cx, &out->heap, (NumSmall){a, fx->call->args[0].scale}, &r));)

KERNEL1(k_i128_to_variable, Int128, StrView,
        FAIL_IF(a == NUM_NAN_I128 ? num_to_view(fx->cx, &out->heap, &(Num){.kind = NUM_NAN}, &r)
                                  : num_small_to_view(fx->cx, &out->heap, (NumSmall){a, fx->call->args[0].scale}, &r));)

/* Any form to any other, through Num. */
KERNEL_FN(k_any_form)
{
    const ValueType *from = &fx->call->args[0];
    const ValueType *to = &fx->call->result;
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        ArenaMark mark = arena_mark(fx->arena);
        Num v;
        FAIL_IF(num_load(fx->cx, fx->arena, from, vec_at(args[0], row), &v));
        FAIL_IF(num_store(fx->cx, &out->heap, to, &v, vec_at(out, row)));
        arena_rewind(fx->arena, mark);
    }
    return ST_OK;
}

static void one_argument(FnCall *call, const ValueType *from, const ValueType *to, FnKernel *kernel)
{
    *call = (FnCall){.kernel = kernel, .strict = true, .nargs = 1, .result = *to};
    call->args[0] = *from;
}

Status num_rep_convert(const ValueType *from, const ValueType *to, Error *err, FnCall *out_call)
{
    (void)err;
    FnKernel *kernel = k_any_form;
    bool grows = num_is_fixed(from) && num_is_fixed(to) && to->scale >= from->scale;
    if (grows && from->phys == P_I64) {
        kernel = to->phys == P_I64 ? k_i64_to_i64 : k_i64_to_i128;
    } else if (grows && to->phys == P_I128) {
        kernel = k_i128_to_i128;
    } else if (num_is_fixed(from) && !num_is_fixed(to)) {
        kernel = from->phys == P_I64 ? k_i64_to_variable : k_i128_to_variable;
    }
    one_argument(out_call, from, to, kernel);
    out_call->aux[0] = grows ? to->scale - from->scale : 0;
    return ST_OK;
}

/* numeric(p,s) of any form: rounds and checks. */
KERNEL_FN(k_num_typmod)
{
    const ValueType *from = &fx->call->args[0];
    const ValueType *to = &fx->call->result;
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        ArenaMark mark = arena_mark(fx->arena);
        Num v;
        Num limited;
        FAIL_IF(num_load(fx->cx, fx->arena, from, vec_at(args[0], row), &v));
        FAIL_IF(num_apply_typmod(fx->cx, fx->arena, &v, to->typmod, &limited));
        FAIL_IF(num_store(fx->cx, &out->heap, to, &limited, vec_at(out, row)));
        arena_rewind(fx->arena, mark);
    }
    return ST_OK;
}

/* The int64 case, with growing or shrinking scale: aux[0] is the factor, aux[1] the divisor. */
KERNEL1(
    k_num_typmod_i64, int64_t, int64_t, const int64_t factor = fx->call->aux[0];
    const int64_t divisor = fx->call->aux[1]; const int64_t limit = (int64_t)pow10_i128[fx->call->result.precision];
    if (a == NUM_NAN_I64) { r = a; } else {
        bool over = false;
        if (divisor > 1) {
            int64_t half = divisor / 2;
            r = (a >= 0 ? a + half : a - half) / divisor;
        } else {
            over = __builtin_mul_overflow(a, factor, &r);
        }
        if (over || r >= limit || r <= -limit) {
            return fn_fail(fx, row,
                           num_field_overflow(fx->cx->err, fx->call->result.precision, fx->call->result.scale, false));
        }
    })

Status num_typmod_convert(const ValueType *from, const ValueType *to, Error *err, FnCall *out_call)
{
    ValueType result;
    Status st = value_type(OID_NUMERIC, to->typmod, err, &result);
    if (st != ST_OK) {
        return st;
    }
    one_argument(out_call, from, &result, k_num_typmod);
    if (from->phys == P_I64 && result.phys == P_I64) {
        int shift = result.scale - from->scale;
        out_call->kernel = k_num_typmod_i64;
        out_call->aux[0] = shift > 0 ? (int64_t)pow10_i128[shift] : 1;
        out_call->aux[1] = shift < 0 ? (int64_t)pow10_i128[-shift] : 1;
    }
    return ST_OK;
}
