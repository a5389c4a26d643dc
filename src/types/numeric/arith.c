/*
 * types/numeric/arith.c: arithmetic on integers, and integer casts.
 *
 * Key idea: the hot loops (+ - * on same-kind vectors) compute every row with wrapping arithmetic and gather the
 * overflow bits of all rows in one word, so that the compiler vectorizes them; only when that word says so, a second
 * loop looks for the first row that is not null and really overflowed.
 */
#include <limits.h>

#include "types/kernels.h"

static Status out_of_range(FnCtx *fx, uint32_t row, const char *type)
{
    return fn_fail(fx, row, err_set(fx->cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "%s out of range", type));
}

/* ---- + and - : overflow is in the sign bit of a formula over operands and wrapped result ---- */

#define WRAP(TR, U, a, op, b) ((TR)(U)((U)(a)op(U)(b)))
#define ADD_OVERFLOW(a, b, r) (((a) ^ (r)) & ((b) ^ (r)))
#define SUB_OVERFLOW(a, b, r) (((a) ^ (b)) & ((a) ^ (r)))

#define ADDITIVE(name, TA, TB, TR, U, op, overflow, type)                                                              \
    KERNEL_FN(name)                                                                                                    \
    {                                                                                                                  \
        const TA *restrict x = args[0]->data;                                                                          \
        const TB *restrict y = args[1]->data;                                                                          \
        TR *restrict z = out->data;                                                                                    \
        TR bits = 0;                                                                                                   \
        const uint32_t mx = vec_mask(args[0]);                                                                         \
        const uint32_t my = vec_mask(args[1]);                                                                         \
        if (sel == NULL && mx != 0 && my != 0) {                                                                       \
            for (uint32_t i = 0; i < n; i++) {                                                                         \
                const TR a = x[i], b = y[i], r = WRAP(TR, U, a, op, b);                                                \
                z[i] = r;                                                                                              \
                bits = (TR)(bits | overflow(a, b, r));                                                                 \
            }                                                                                                          \
        } else if (sel == NULL && mx != 0) {                                                                           \
            const TR b = y[0];                                                                                         \
            for (uint32_t i = 0; i < n; i++) {                                                                         \
                const TR a = x[i], r = WRAP(TR, U, a, op, b);                                                          \
                z[i] = r;                                                                                              \
                bits = (TR)(bits | overflow(a, b, r));                                                                 \
            }                                                                                                          \
        } else {                                                                                                       \
            for (uint32_t i = 0; i < n; i++) {                                                                         \
                const uint32_t row = sel_row(sel, i);                                                                  \
                const TR a = x[row & mx], b = y[row & my], r = WRAP(TR, U, a, op, b);                                  \
                z[row] = r;                                                                                            \
                bits = (TR)(bits | overflow(a, b, r));                                                                 \
            }                                                                                                          \
        }                                                                                                              \
        for (uint32_t i = 0; UNLIKELY(bits < 0) && i < n; i++) {                                                       \
            const uint32_t row = sel_row(sel, i);                                                                      \
            const TR a = x[row & mx], b = y[row & my];                                                                 \
            if (overflow(a, b, z[row]) < 0 && !vec_is_null(out, row)) {                                                \
                return out_of_range(fx, row, type);                                                                    \
            }                                                                                                          \
        }                                                                                                              \
        return ST_OK;                                                                                                  \
    }

#define MULTIPLY(name, TA, TB, TR, type)                                                                               \
    KERNEL_FN(name)                                                                                                    \
    {                                                                                                                  \
        const TA *restrict x = args[0]->data;                                                                          \
        const TB *restrict y = args[1]->data;                                                                          \
        TR *restrict z = out->data;                                                                                    \
        bool any = false;                                                                                              \
        const uint32_t mx = vec_mask(args[0]);                                                                         \
        const uint32_t my = vec_mask(args[1]);                                                                         \
        for (uint32_t i = 0; i < n; i++) {                                                                             \
            const uint32_t row = sel_row(sel, i);                                                                      \
            TR r;                                                                                                      \
            any |= __builtin_mul_overflow((TR)x[row & mx], (TR)y[row & my], &r);                                       \
            z[row] = r;                                                                                                \
        }                                                                                                              \
        for (uint32_t i = 0; UNLIKELY(any) && i < n; i++) {                                                            \
            const uint32_t row = sel_row(sel, i);                                                                      \
            TR r;                                                                                                      \
            if (__builtin_mul_overflow((TR)x[row & mx], (TR)y[row & my], &r) && !vec_is_null(out, row)) {              \
                return out_of_range(fx, row, type);                                                                    \
            }                                                                                                          \
        }                                                                                                              \
        return ST_OK;                                                                                                  \
    }

#define DIVIDE(name, TA, TB, TR, type)                                                                                 \
    KERNEL2(                                                                                                           \
        name, TA, TB, TR,                                                                                              \
        if (UNLIKELY(b == 0)) { FAIL(ST_DIVISION_BY_ZERO, "division by zero"); } if (UNLIKELY(b == -1)) {              \
            if (__builtin_sub_overflow((TR)0, (TR)a, &r)) {                                                            \
                return out_of_range(fx, row, type);                                                                    \
            }                                                                                                          \
        } else { r = (TR)((TR)a / (TR)b); })

#define FOUR_OPS(prefix, TA, TB, TR, U, type)                                                                          \
    ADDITIVE(k_##prefix##pl, TA, TB, TR, U, +, ADD_OVERFLOW, type)                                                     \
    ADDITIVE(k_##prefix##mi, TA, TB, TR, U, -, SUB_OVERFLOW, type)                                                     \
    MULTIPLY(k_##prefix##mul, TA, TB, TR, type)                                                                        \
    DIVIDE(k_##prefix##div, TA, TB, TR, type)

FOUR_OPS(int2, int16_t, int16_t, int16_t, uint16_t, "smallint")
FOUR_OPS(int4, int32_t, int32_t, int32_t, uint32_t, "integer")
FOUR_OPS(int8, int64_t, int64_t, int64_t, uint64_t, "bigint")
FOUR_OPS(int24, int16_t, int32_t, int32_t, uint32_t, "integer")
FOUR_OPS(int42, int32_t, int16_t, int32_t, uint32_t, "integer")
FOUR_OPS(int28, int16_t, int64_t, int64_t, uint64_t, "bigint")
FOUR_OPS(int82, int64_t, int16_t, int64_t, uint64_t, "bigint")
FOUR_OPS(int48, int32_t, int64_t, int64_t, uint64_t, "bigint")
FOUR_OPS(int84, int64_t, int32_t, int64_t, uint64_t, "bigint")

/* ---- one type: % and friends ---- */

#define GCD(T, U)                                                                                                      \
    static U gcd_##T(T a, T b)                                                                                         \
    {                                                                                                                  \
        U x = a < 0 ? (U)(0 - (U)a) : (U)a;                                                                            \
        U y = b < 0 ? (U)(0 - (U)b) : (U)b;                                                                            \
        while (y != 0) {                                                                                               \
            U t = (U)(x % y);                                                                                          \
            x = y;                                                                                                     \
            y = t;                                                                                                     \
        }                                                                                                              \
        return x;                                                                                                      \
    }
GCD(int32_t, uint32_t)
GCD(int64_t, uint64_t)

#define LCM(name, T, U, type)                                                                                          \
    KERNEL2(                                                                                                           \
        name, T, T, T, if (a == 0 || b == 0) { r = 0; } else {                                                         \
            U gcd = gcd_##T(a, b);                                                                                     \
            U quotient = (a < 0 ? (U)(0 - (U)a) : (U)a) / gcd;                                                         \
            U product;                                                                                                 \
            U other = b < 0 ? (U)(0 - (U)b) : (U)b;                                                                    \
            if (__builtin_mul_overflow(quotient, other, &product) || (T)product < 0) {                                 \
                return out_of_range(fx, row, type);                                                                    \
            }                                                                                                          \
            r = (T)product;                                                                                            \
        })

#define INTEGER(T, p, U, type, MIN, BITS)                                                                              \
    KERNEL2(                                                                                                           \
        k_##p##mod, T, T, T,                                                                                           \
        if (UNLIKELY(b == 0)) { FAIL(ST_DIVISION_BY_ZERO, "division by zero"); } r = (T)(b == -1 ? 0 : a % b);)        \
    KERNEL1(                                                                                                           \
        k_##p##um, T, T, if (UNLIKELY(a == MIN)) { return out_of_range(fx, row, type); } r = (T)-a;)                   \
    KERNEL1(k_##p##up, T, T, r = a;)                                                                                   \
    KERNEL1(                                                                                                           \
        k_##p##abs, T, T, if (UNLIKELY(a == MIN)) { return out_of_range(fx, row, type); } r = a < 0 ? (T)-a : a;)      \
    KERNEL2(k_##p##and, T, T, T, r = a & b;)                                                                           \
    KERNEL2(k_##p## or, T, T, T, r = a | b;)                                                                           \
    KERNEL2(k_##p## xor, T, T, T, r = a ^ b;)                                                                          \
    KERNEL1(k_##p##not, T, T, r = (T)~a;)                                                                              \
    KERNEL2(k_##p##larger, T, T, T, r = a > b ? a : b;)                                                                \
    KERNEL2(k_##p##smaller, T, T, T, r = a < b ? a : b;)

INTEGER(int16_t, int2, uint16_t, "smallint", INT16_MIN, 16)
INTEGER(int32_t, int4, uint32_t, "integer", INT32_MIN, 32)
INTEGER(int64_t, int8, uint64_t, "bigint", INT64_MIN, 64)

/* Shifts count modulo the machine's width, as PostgreSQL's C code does on x86: int2 is shifted as an int. */
KERNEL2(k_int2shl, int16_t, int32_t, int16_t, r = (int16_t)((uint32_t)a << (b & 31));)
KERNEL2(k_int2shr, int16_t, int32_t, int16_t, r = (int16_t)((int32_t)a >> (b & 31));)
KERNEL2(k_int4shl, int32_t, int32_t, int32_t, r = (int32_t)((uint32_t)a << (b & 31));)
KERNEL2(k_int4shr, int32_t, int32_t, int32_t, r = a >> (b & 31);)
KERNEL2(k_int8shl, int64_t, int32_t, int64_t, r = (int64_t)((uint64_t)a << (b & 63));)
KERNEL2(k_int8shr, int64_t, int32_t, int64_t, r = a >> (b & 63);)

KERNEL2(
    k_int4gcd, int32_t, int32_t, int32_t, uint32_t g = gcd_int32_t(a, b);
    if (g > INT32_MAX) { return out_of_range(fx, row, "integer"); } r = (int32_t)g;)
KERNEL2(
    k_int8gcd, int64_t, int64_t, int64_t, uint64_t g = gcd_int64_t(a, b);
    if (g > INT64_MAX) { return out_of_range(fx, row, "bigint"); } r = (int64_t)g;)
LCM(k_int4lcm, int32_t, uint32_t, "integer")
LCM(k_int8lcm, int64_t, uint64_t, "bigint")
KERNEL1(
    k_int4inc, int32_t, int32_t, if (a == INT32_MAX) { return out_of_range(fx, row, "integer"); } r = a + 1;)
KERNEL1(
    k_int8inc, int64_t, int64_t, if (a == INT64_MAX) { return out_of_range(fx, row, "bigint"); } r = a + 1;)
KERNEL1(
    k_int8dec, int64_t, int64_t, if (a == INT64_MIN) { return out_of_range(fx, row, "bigint"); } r = a - 1;)

/* ---- casts ---- */

KERNEL1(k_i2toi4, int16_t, int32_t, r = a;)
KERNEL1(k_i2toi8, int16_t, int64_t, r = a;)
KERNEL1(k_i4toi8, int32_t, int64_t, r = a;)
KERNEL1(
    k_i4toi2, int32_t, int16_t, r = (int16_t)a; if (UNLIKELY(r != a)) { return out_of_range(fx, row, "smallint"); })
KERNEL1(
    k_i8toi2, int64_t, int16_t, r = (int16_t)a; if (UNLIKELY(r != a)) { return out_of_range(fx, row, "smallint"); })
KERNEL1(
    k_i8toi4, int64_t, int32_t, r = (int32_t)a; if (UNLIKELY(r != a)) { return out_of_range(fx, row, "integer"); })
KERNEL1(
    k_i8tooid, int64_t, uint32_t, r = (uint32_t)a; if (UNLIKELY(r != a)) { return out_of_range(fx, row, "OID"); })
KERNEL1(k_oidtoi8, uint32_t, int64_t, r = a;)
KERNEL1(k_xid8toxid, uint64_t, uint32_t, r = (uint32_t)a;)
KERNEL1(k_int4_bool, int32_t, uint8_t, r = a != 0;)
KERNEL1(k_bool_int4, uint8_t, int32_t, r = a != 0;)
KERNEL1(k_chartoi4, int8_t, int32_t, r = a;)
KERNEL1(
    k_i4tochar, int32_t, int8_t, r = (int8_t)a;
    if (r != a) { FAIL(ST_NUMERIC_VALUE_OUT_OF_RANGE, "\"char\" out of range"); })

KERNEL2(k_booland, uint8_t, uint8_t, uint8_t, r = a & b;)
KERNEL2(k_boolor, uint8_t, uint8_t, uint8_t, r = a | b;)

#define FOUR(p)                                                                                                        \
    K(#p "pl", k_##p##pl, KERNEL_TOTAL), K(#p "mi", k_##p##mi, KERNEL_TOTAL), K(#p "mul", k_##p##mul, KERNEL_TOTAL),   \
        K(#p "div", k_##p##div)
#define MORE(p)                                                                                                        \
    FOUR(p), K(#p "mod", k_##p##mod), K(#p "um", k_##p##um), K(#p "up", k_##p##up, KERNEL_TOTAL),                      \
        K(#p "abs", k_##p##abs), K(#p "and", k_##p##and, KERNEL_TOTAL), K(#p "or", k_##p## or, KERNEL_TOTAL),          \
        K(#p "xor", k_##p## xor, KERNEL_TOTAL), K(#p "not", k_##p##not, KERNEL_TOTAL),                                 \
        K(#p "shl", k_##p##shl, KERNEL_TOTAL), K(#p "shr", k_##p##shr, KERNEL_TOTAL),                                  \
        K(#p "larger", k_##p##larger, KERNEL_TOTAL), K(#p "smaller", k_##p##smaller, KERNEL_TOTAL)

/* clang-format off */
KERNEL_LIST(arith_kernel_list,
    MORE(int2), MORE(int4), MORE(int8), FOUR(int24), FOUR(int42), FOUR(int28), FOUR(int82), FOUR(int48), FOUR(int84),
    K("int4gcd", k_int4gcd), K("int8gcd", k_int8gcd), K("int4lcm", k_int4lcm),
    K("int8lcm", k_int8lcm), K("int4inc", k_int4inc), K("int8inc", k_int8inc),
    K("int8dec", k_int8dec), K("i2toi4", k_i2toi4, KERNEL_TOTAL), K("int28", k_i2toi8, KERNEL_TOTAL),
    K("int48", k_i4toi8, KERNEL_TOTAL), K("i4toi2", k_i4toi2), K("int82", k_i8toi2),
    K("int84", k_i8toi4), K("i8tooid", k_i8tooid), K("oidtoi8", k_oidtoi8, KERNEL_TOTAL),
    K("xid8toxid", k_xid8toxid, KERNEL_TOTAL), K("int4_bool", k_int4_bool, KERNEL_TOTAL), K("bool_int4", k_bool_int4, KERNEL_TOTAL),
    K("chartoi4", k_chartoi4, KERNEL_TOTAL), K("i4tochar", k_i4tochar),
    K("booland_statefunc", k_booland), K("boolor_statefunc", k_boolor))
/* clang-format on */
