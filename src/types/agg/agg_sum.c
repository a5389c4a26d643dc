/*
 * types/agg/agg_sum.c: sum, avg, variance and stddev.
 *
 * Exact sums (IntSum for integers and numeric of up to 18 digits; agg_numeric.c has those of longer ones) from which all of them are
 * computed with PostgreSQL's scales; FloatSum after Youngs and Cramer; SpanSum for intervals.
 */
#include <math.h>

#include "types/agg/agg_int.h"
#include "types/datetime/datetime.h"
#include "types/datetime/datetime_fn.h"
#include "types/datetime/infinity.h"
#include "types/money.h"
#include "types/numeric/num_kernels.h"
#include "types/numeric/num_limbs.h"
#include "types/numeric/num_small.h"

/* ---- exact sums: integers and fixed-form numeric ---- */

/*
 * Sums cannot overflow: 2^63 values of 2^63. Squares are kept of up to 64-bit values, in 128 bits unsigned + carry; sum and avg have
 * states that end before them.
 */
typedef struct IntSum {
    Int128 sum;
    int64_t count;
    int64_t nans;
    UInt128 squares_low;
    uint64_t squares_high;
} IntSum;

static Int128 int_value(const ValueType *t, const void *v)
{
    switch (t->phys) {
    case P_I16: return *(const int16_t *)v;
    case P_I32: return *(const int32_t *)v;
    default: return *(const int64_t *)v;
    }
}

static Status int_update(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args,
                         uint32_t row)
{
    IntSum *s = state;
    const void *p = vec_at(args[0], row);
    (void)fx, (void)arena;
    s->count++;
    if (c->args[0].oid == OID_NUMERIC && *(const int64_t *)p == NUM_NAN_I64) {
        s->nans++;
        return ST_OK;
    }
    Int128 v = int_value(&c->args[0], p);
    s->sum += v;
    if (c->def->what >= W_VAR_POP) {
        UInt128 square = (UInt128)(v * v);
        s->squares_low += square;
        s->squares_high += s->squares_low < square;
    }
    return ST_OK;
}

/*
 * The hot loops. One state: high and low halves apart; neither overflows in a batch, and both vectorize. `sel` NULL is a constant
 * where that matters.
 */
#define SUM_LOOP(T, value)                                                                                             \
    for (uint32_t i = 0; i < n; i++) {                                                                                 \
        int64_t x = ((const T *)arg->data)[sel_row(sel, i)];                                                           \
        int64_t v = (value);                                                                                           \
        high += v >> 32;                                                                                               \
        low += (uint32_t)v;                                                                                            \
    }                                                                                                                  \
    break

static inline __attribute__((always_inline)) void sum_rows(const AggCall *c, IntSum *s, const Vector *arg,
                                                           const uint16_t *sel, uint32_t n)
{
    int64_t high = 0;
    uint64_t low = 0;
    int64_t nans = 0;
    switch (c->args[0].oid) {
    case OID_INT2: SUM_LOOP(int16_t, x);
    case OID_INT4: SUM_LOOP(int32_t, x);
    case OID_MONEY:
    case OID_INT8: SUM_LOOP(int64_t, x);
    default: SUM_LOOP(int64_t, (nans += x == NUM_NAN_I64, x == NUM_NAN_I64 ? 0 : x));
    }
    s->sum += (Int128)high * ((Int128)1 << 32) + (Int128)low;
    s->count += n;
    s->nans += nans;
}

#define GROUP_LOOP(T, is_nan)                                                                                          \
    for (uint32_t i = 0; i < n; i++) {                                                                                 \
        uint32_t row = sel_row(sel, i);                                                                                \
        IntSum *s = (IntSum *)(void *)(base + group[row] * stride);                                                    \
        int64_t x = ((const T *)values)[row];                                                                          \
        s->sum += (is_nan) ? 0 : x;                                                                                    \
        s->nans += (is_nan);                                                                                           \
        s->count++;                                                                                                    \
    }                                                                                                                  \
    break

static inline __attribute__((always_inline)) void sum_groups(const AggCall *c, char *base, size_t stride, const uint32_t *group, const void *values,
    const uint16_t *sel, uint32_t n)
{
    switch (c->args[0].oid) {
    case OID_INT2: GROUP_LOOP(int16_t, false);
    case OID_INT4: GROUP_LOOP(int32_t, false);
    case OID_MONEY:
    case OID_INT8: GROUP_LOOP(int64_t, false);
    default: GROUP_LOOP(int64_t, x == NUM_NAN_I64);
    }
}

static void int_rows(const AggCall *c, char *base, size_t stride, const uint32_t *group, const Vector *arg,
                     const uint16_t *sel, uint32_t n)
{
    if (group == NULL && sel == NULL) {
        sum_rows(c, (IntSum *)(void *)base, arg, NULL, n);
        return;
    }
    if (group == NULL) {
        sum_rows(c, (IntSum *)(void *)base, arg, sel, n);
        return;
    }
    if (sel == NULL) {
        sum_groups(c, base, stride, group, arg->data, NULL, n);
    } else {
        sum_groups(c, base, stride, group, arg->data, sel, n);
    }
}

static Status int_combine(FnCtx *fx, const AggCall *c, Arena *arena, void *into, const void *from)
{
    IntSum *a = into;
    const IntSum *b = from;
    (void)fx, (void)arena;
    a->sum += b->sum;
    a->count += b->count;
    a->nans += b->nans;
    if (c->def->what >= W_VAR_POP) {
        a->squares_low += b->squares_low;
        a->squares_high += b->squares_high + (a->squares_low < b->squares_low);
    }
    return ST_OK;
}

/* variance and stddev of exact sums: PostgreSQL's numeric_stddev_internal. */
Status agg_variance(FnCtx *fx, What what, int64_t count, const Num *sum, const Num *squares, Num *out, bool *out_null)
{
    Ctx *cx = fx->cx;
    Arena *a = fx->arena;
    bool sample = what == W_VAR_SAMP || what == W_STD_SAMP;
    if (count == 0 || (sample && count == 1)) {
        *out_null = true;
        return ST_OK;
    }
    if (num_is_special(sum) || num_is_special(squares)) {
        *out = num_special(NUM_NAN);
        return ST_OK;
    }
    Num n, m, sum2, n_squares, top, below;
    Status st = num_from_i128(cx, a, count, 0, &n);
    st = st != ST_OK ? st : num_from_i128(cx, a, sample ? count - 1 : count, 0, &m);
    st = st != ST_OK ? st : num_mul(cx, a, sum, sum, &sum2);
    st = st != ST_OK ? st : num_mul(cx, a, &n, squares, &n_squares);
    st = st != ST_OK ? st : num_sub(cx, a, &n_squares, &sum2, &top);
    st = st != ST_OK ? st : num_mul(cx, a, &n, &m, &below);
    if (st != ST_OK) {
        return st;
    }
    if (num_sign(&top) <= 0) {
        *out = num_zero(0);
        return ST_OK;
    }
    Num quotient;
    int rscale = num_div_rscale(&top, &below);
    st = num_div_scale(cx, a, &top, &below, rscale, true, &quotient);
    if (st != ST_OK || what == W_VAR_POP || what == W_VAR_SAMP) {
        *out = quotient;
        return st;
    }
    return num_sqrt_scale(cx, a, &quotient, rscale, out);
}

Status agg_average(FnCtx *fx, const Num *sum, int64_t count, Num *out)
{
    Num n;
    Status st = num_from_i128(fx->cx, fx->arena, count, 0, &n);
    return st != ST_OK ? st : num_div(fx->cx, fx->arena, sum, &n, out);
}

Status agg_num_of_words(FnCtx *fx, const uint64_t *words, int n, int scale, Num *out)
{
    Ctx *cx = fx->cx;
    Arena *a = fx->arena;
    Num two64, part, t, u;
    Status st = num_from_i128(cx, a, (Int128)1 << 64, 0, &two64);
    Num r = num_zero(0);
    for (int i = 0; i < n && st == ST_OK; i++) {
        st = num_from_i128(cx, a, words[i], 0, &part);
        st = st != ST_OK ? st : num_mul(cx, a, &r, &two64, &t);
        st = st != ST_OK ? st : num_add(cx, a, &t, &part, &u);
        r = u;
    }
    if (st == ST_OK && scale > 0) {
        Num unit;
        st = num_from_i128(cx, a, 1, scale, &unit);
        st = st != ST_OK ? st : num_mul(cx, a, &r, &unit, &t);
        r = t;
    }
    *out = r;
    return st;
}

static Status squares_num(FnCtx *fx, const IntSum *s, int scale, Num *out)
{
    uint64_t words[] = {s->squares_high, (uint64_t)(s->squares_low >> 64), (uint64_t)s->squares_low};
    return agg_num_of_words(fx, words, 3, 2 * scale, out);
}

/* agg_variance where machine integers are enough, and the result is neither zero nor NULL. */
static bool small_variance(What what, const IntSum *s, int scale, NumSmall *out)
{
    if (s->squares_high != 0 || s->squares_low > INT64_MAX || s->count > INT32_MAX) {
        return false;
    }
    /* The square of the sum is at most count times the squares. */
    const NumSmall top = {s->count * (Int128)s->squares_low - s->sum * s->sum, 2 * scale};
    const NumSmall below = {(Int128)s->count * (s->count - (what == W_VAR_SAMP || what == W_STD_SAMP)), 0};
    return top.coefficient > 0 && num_small_divide(top, below, out) &&
           (what == W_VAR_POP || what == W_VAR_SAMP || num_small_sqrt(*out, out->scale, out));
}

static bool small_result(What what, const IntSum *s, int scale, NumSmall *out)
{
    return what == W_AVG ? num_small_divide((NumSmall){s->sum, scale}, (NumSmall){s->count, 0}, out)
                         : what >= W_VAR_POP && small_variance(what, s, scale, out);
}

static Status int_final(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out, bool *out_null)
{
    const IntSum *s = state;
    int scale = c->args[0].scale;
    Num sum, squares, r;
    if (s->count == 0) {
        *out_null = true;
        return ST_OK;
    }
    if (c->result.oid == OID_INT8 || c->result.oid == OID_MONEY) { /* sum of int2, int4 or money */
        if (s->sum > INT64_MAX || s->sum < INT64_MIN) {
            return c->result.oid == OID_MONEY
                       ? money_out_of_range(fx->cx->err)
                       : err_set(fx->cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "bigint out of range");
        }
        *(int64_t *)out = (int64_t)s->sum;
        return ST_OK;
    }
    if (c->def->what == W_SUM && c->result.phys == P_I128) {
        *(Int128 *)out = s->nans > 0 ? NUM_NAN_I128 : s->sum;
        return ST_OK;
    }
    NumSmall small;
    if (s->nans == 0 && small_result(c->def->what, s, scale, &small)) {
        return num_small_to_view(fx->cx, heap, small, out);
    }
    Status st = ST_OK;
    if (s->nans > 0) {
        sum = squares = num_special(NUM_NAN);
    } else {
        st = num_from_i128(fx->cx, fx->arena, s->sum, scale, &sum);
    }
    if (st == ST_OK && c->def->what >= W_VAR_POP) {
        st = s->nans > 0 ? ST_OK : squares_num(fx, s, scale, &squares);
        st = st != ST_OK ? st : agg_variance(fx, c->def->what, s->count, &sum, &squares, &r, out_null);
    } else if (st == ST_OK) {
        r = sum;
        st = c->def->what == W_AVG ? agg_average(fx, &sum, s->count, &r) : ST_OK;
    }
    return st != ST_OK || *out_null ? st : num_store(fx->cx, heap, &c->result, &r, out);
}

uint32_t agg_sum_finalize_plain(const AggCall *c, const char *base, size_t stride, const uint32_t *groups, uint32_t n,
                                Vector *out)
{
    if (c->def->final != int_final || c->def->what != W_SUM || out->phys == P_STR) {
        return 0;
    }
    for (uint32_t i = 0; i < n; i++) {
        const IntSum *s = (const IntSum *)(const void *)(base + groups[i] * stride);
        if (s->count == 0) {
            vec_set_null(out, i);
        } else if (out->phys == P_I128) {
            ((Int128 *)out->data)[i] = s->nans > 0 ? NUM_NAN_I128 : s->sum;
        } else if (s->sum == (int64_t)s->sum) {
            ((int64_t *)out->data)[i] = (int64_t)s->sum;
        } else {
            return i;
        }
    }
    return n;
}

/* ---- floats ---- */

typedef struct FloatSum {
    double n;
    double sum; /* sum(float4) adds in float4, as PostgreSQL does */
    double sxx;
} FloatSum;

static Status float_overflow(FnCtx *fx)
{
    return err_set(fx->cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "value out of range: overflow");
}

static Status float_update(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args,
                           uint32_t row)
{
    FloatSum *s = state;
    (void)arena;
    const void *p = vec_at(args[0], row);
    double v = c->args[0].oid == OID_FLOAT4 ? (double)*(const float *)p : *(const double *)p;
    double n = s->n;
    double sum = s->sum + v;
    s->n += 1;
    if (c->def->what == W_SUM) {
        sum = c->args[0].oid == OID_FLOAT4 ? (double)((float)s->sum + (float)v) : sum;
        if (isinf(sum) && !isinf(s->sum) && !isinf(v)) {
            return float_overflow(fx);
        }
        s->sum = n == 0 ? v : sum;
        return ST_OK;
    }
    if (n > 0) {
        double t = v * s->n - sum;
        s->sxx += t * t / (s->n * n);
        if (isinf(sum) || isinf(s->sxx)) {
            if (!isinf(s->sum) && !isinf(v)) {
                return float_overflow(fx);
            }
            s->sxx = NAN;
        }
    } else if (isnan(v) || isinf(v)) {
        s->sxx = NAN;
    }
    s->sum = sum;
    return ST_OK;
}

/* A state stays in registers while its group does. An average has sxx only to overflow with it, to which these values add nothing. */
static inline __attribute__((always_inline)) uint32_t float_rows(What what, char *base, size_t stride, const uint32_t *group,
                                                                 const Vector *arg, const uint16_t *sel, uint32_t n)
{
    const Vector values = *arg;
    uint32_t at = group != NULL ? group[sel_row(sel, 0)] : 0, i = 0;
    FloatSum s = *(FloatSum *)(void *)(base + at * stride);
    for (; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        const double v = ((const double *)values.data)[row];
        if (values.nulls != NULL && vec_is_null(&values, row)) {
            continue;
        }
        if (group != NULL && group[row] != at) {
            *(FloatSum *)(void *)(base + at * stride) = s;
            at = group[row];
            s = *(FloatSum *)(void *)(base + at * stride);
        }
        if (UNLIKELY(!(fabs(v) + fabs(s.sum) < AGG_MODERATE))) {
            break;
        }
        const double before = s.n;
        s.n += 1;
        s.sum = what == W_SUM && UNLIKELY(before == 0) ? v : s.sum + v;
        if (what >= W_VAR_POP && before > 0) {
            const double t = v * s.n - s.sum;
            s.sxx += t * t / (s.n * before);
        }
    }
    *(FloatSum *)(void *)(base + at * stride) = s;
    return i;
}

/* One sum of values without NULLs, in their order. A sum that has overflowed never becomes finite again, so one test at the end is enough. */
static uint32_t float_total(FloatSum *s, const double *values, const uint16_t *sel, uint32_t n)
{
    double sum = s->n == 0 ? -0.0 : s->sum; /* -0 leaves the sign of a first zero as it is */
    for (uint32_t i = 0; sel == NULL && i < n; i++) {
        sum += values[i];
    }
    for (uint32_t i = 0; sel != NULL && i < n; i++) {
        sum += values[sel[i]];
    }
    if (!isfinite(sum)) {
        return 0;
    }
    s->sum = sum;
    s->n += n;
    return n;
}

/* Sums or averages of values without NULLs, whose group changes from row to row. */
static inline __attribute__((always_inline)) uint32_t float_scatter(What what, char *base, size_t stride, const uint32_t *group,
    const double *values, const uint16_t *sel, uint32_t n)
{
    uint32_t i = 0;
    for (; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        FloatSum *s = (FloatSum *)(void *)(base + group[row] * stride);
        const double v = values[row];
        if (UNLIKELY(!(fabs(v) + fabs(s->sum) < AGG_MODERATE))) {
            break;
        }
        s->sum = what == W_SUM && UNLIKELY(s->n == 0) ? v : s->sum + v;
        s->n += 1;
    }
    return i;
}

uint32_t agg_float_rows(const AggCall *c, char *base, size_t stride, const uint32_t *group, const Vector *arg,
                        const uint16_t *sel, uint32_t n)
{
    if (c->def->update != float_update || arg->phys != P_F64 || arg->kind != VEC_FLAT || n == 0) {
        return 0;
    }
    const bool has_runs = group == NULL || group[sel_row(sel, n / 2)] == group[sel_row(sel, n / 2 - (n > 1))];
    if (arg->nulls == NULL && c->def->what == W_SUM && group == NULL) {
        return float_total((FloatSum *)(void *)base, arg->data, sel, n);
    }
    if (arg->nulls == NULL && c->def->what <= W_AVG && !has_runs) {
        return c->def->what == W_SUM ? float_scatter(W_SUM, base, stride, group, arg->data, sel, n)
                                     : float_scatter(W_AVG, base, stride, group, arg->data, sel, n);
    }
    switch (c->def->what) {
    case W_SUM:
        return group == NULL ? float_rows(W_SUM, base, 0, NULL, arg, sel, n) : float_rows(W_SUM, base, stride, group, arg, sel, n);
    case W_AVG: return float_rows(W_AVG, base, stride, group, arg, sel, n);
    default: return float_rows(W_VAR_POP, base, stride, group, arg, sel, n);
    }
}

static Status float_combine(FnCtx *fx, const AggCall *c, Arena *arena, void *into, const void *from)
{
    FloatSum *a = into;
    const FloatSum *b = from;
    (void)arena;
    if (a->n == 0 || b->n == 0) {
        *a = a->n == 0 ? *b : *a;
        return ST_OK;
    }
    double n = a->n + b->n;
    double sum = c->def->what == W_SUM && c->args[0].oid == OID_FLOAT4 ? (double)((float)a->sum + (float)b->sum)
                                                                       : a->sum + b->sum;
    if (isinf(sum) && !isinf(a->sum) && !isinf(b->sum)) {
        return float_overflow(fx);
    }
    double t = a->sum / a->n - b->sum / b->n;
    a->sxx += b->sxx + a->n * b->n * t * t / n;
    a->n = n;
    a->sum = sum;
    return ST_OK;
}

static Status float_final(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out, bool *out_null)
{
    const FloatSum *s = state;
    (void)fx, (void)heap;
    bool sample = c->def->what == W_VAR_SAMP || c->def->what == W_STD_SAMP;
    double r;
    if (s->n == 0 || (sample && s->n <= 1)) {
        *out_null = true;
        return ST_OK;
    }
    switch (c->def->what) {
    case W_SUM: r = s->sum; break;
    case W_AVG: r = s->sum / s->n; break;
    case W_VAR_POP: r = s->sxx / s->n; break;
    case W_VAR_SAMP: r = s->sxx / (s->n - 1); break;
    case W_STD_POP: r = sqrt(s->sxx / s->n); break;
    default: r = sqrt(s->sxx / (s->n - 1)); break;
    }
    if (c->result.oid == OID_FLOAT4) {
        *(float *)out = (float)r;
    } else {
        *(double *)out = r;
    }
    return ST_OK;
}

/* ---- intervals ---- */

typedef struct SpanSum {
    Interval sum;
    int64_t count;
    bool has_both_infinities; /* fails only at the end: a window also combines states that no frame has together */
} SpanSum;

static Status span_add(FnCtx *fx, SpanSum *s, const Interval *v, int64_t count)
{
    if (interval_infinite(&s->sum) * interval_infinite(v) < 0) {
        s->has_both_infinities = true;
    } else if (!interval_add(&s->sum, v, &s->sum)) {
        return err_set(fx->cx->err, ST_DATETIME_FIELD_OVERFLOW, "interval out of range");
    }
    s->count += count;
    return ST_OK;
}
static Status span_update(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args,
                          uint32_t row)
{
    (void)c, (void)arena;
    return span_add(fx, state, vec_at(args[0], row), 1);
}
static Status span_combine(FnCtx *fx, const AggCall *c, Arena *arena, void *into, const void *from)
{
    (void)c, (void)arena;
    ((SpanSum *)into)->has_both_infinities |= ((const SpanSum *)from)->has_both_infinities;
    return span_add(fx, into, &((const SpanSum *)from)->sum, ((const SpanSum *)from)->count);
}
static Status span_final(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out, bool *out_null)
{
    const SpanSum *s = state;
    (void)heap;
    *out_null = s->count == 0;
    *(Interval *)out = s->sum;
    const bool divides = s->count > 0 && c->def->what != W_SUM;
    return !s->has_both_infinities && (!divides || interval_divide(&s->sum, (double)s->count, out))
               ? ST_OK
               : err_set(fx->cx->err, ST_DATETIME_FIELD_OVERFLOW, "interval out of range");
}

/* ---- which ---- */

#define INT_DEF(name, what, rows)                                                                                      \
    {                                                                                                                  \
        name, what, ROUND16((what) >= W_VAR_POP ? sizeof(IntSum) : offsetof(IntSum, squares_low)), false, int_update,  \
            int_combine, int_final, NULL, NULL, rows, true                                                             \
    }
#define FLOAT_DEF(name, what)                                                                                          \
    {                                                                                                                  \
        name, what, ROUND16(sizeof(FloatSum)), false, float_update, float_combine, float_final, NULL, NULL, NULL,      \
            false                                                                                                      \
    }
#define SPAN_DEF(name, what)                                                                                           \
    {                                                                                                                  \
        name, what, ROUND16(sizeof(SpanSum)), false, span_update, span_combine, span_final, NULL, NULL, NULL, true     \
    }
#define INT_STATISTIC(name, what) INT_DEF(name, what, NULL)
static const AggDef int_defs[] = {INT_DEF("sum", W_SUM, int_rows), INT_DEF("avg", W_AVG, int_rows),
                                  AGG_STATISTICS(INT_STATISTIC)};
static const AggDef float_defs[] = {FLOAT_DEF("sum", W_SUM), FLOAT_DEF("avg", W_AVG), AGG_STATISTICS(FLOAT_DEF)};
static const AggDef span_defs[] = {SPAN_DEF("sum", W_SUM), SPAN_DEF("avg", W_AVG)};

static const AggDef *find(const char *name, const ValueType *t)
{
    switch (t->oid) {
    case OID_INT2:
    case OID_INT4:
    case OID_MONEY:
    case OID_INT8: return AGG_FIND(int_defs, name);
    case OID_NUMERIC:
        return t->phys == P_I64 && t->precision > 0 ? AGG_FIND(int_defs, name) : agg_numeric_find(name, t);
    case OID_FLOAT4:
    case OID_FLOAT8: return AGG_FIND(float_defs, name);
    case OID_INTERVAL: return AGG_FIND(span_defs, name);
    default: return NULL;
    }
}

const AggDef *agg_sum_find(const char *name, AggCall *c)
{
    const AggDef *def = find(name, &c->args[0]);
    if (def != NULL && c->result.oid == OID_NUMERIC && def->update == int_update && def->what == W_SUM) {
        c->result = num_form(38, c->args[0].scale); /* 10^18 x 2^63 rows fit */
    }
    return def;
}
