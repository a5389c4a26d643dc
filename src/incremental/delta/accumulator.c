/*
 * incremental/delta/accumulator.c: count, sum, avg, min and max over rows with weights (delta_int.h).
 *
 * Key idea: an extreme is the best value ever seen, with its net weight. That holds in any order of the rows, also for
 * rows that a later term takes back. If the weight ends at 0 the extreme is lost. The display scale of a sum of numeric
 * is such an extreme too.
 */
#include <math.h>

#include "base/minmax.h"
#include "incremental/delta/delta_int.h"
#include "types/datetime/datetime.h"
#include "types/datetime/infinity.h"
#include "types/money.h"
#include "types/numeric/num_kernels.h"

enum { SAVED_WORDS = 8 };

typedef enum SumKind { SUM_INTEGER, SUM_NUMERIC, SUM_REAL, SUM_SPAN } SumKind;

static bool is_sum(AccumulatorDef def)
{
    return def.aggregate == DELTA_SUM || def.aggregate == DELTA_AVG;
}

static SumKind sum_kind(const ValueType *t)
{
    return t->oid == OID_INTERVAL                      ? SUM_SPAN
           : t->phys == P_F32 || t->phys == P_F64      ? SUM_REAL
           : t->oid == OID_NUMERIC && t->phys != P_I64 ? SUM_NUMERIC
                                                       : SUM_INTEGER;
}

bool accumulator_is_inexact(AccumulatorDef def)
{
    return is_sum(def) && sum_kind(def.argument) == SUM_REAL;
}

static Status keep_bytes(const AccumulatorEnv *env, Accumulator *a, Str bytes)
{
    if (a->bytes == NULL || bytes.len > a->capacity) {
        const size_t capacity = a->bytes == NULL ? bytes.len : 2 * bytes.len;
        a->bytes = arena_alloc(env->keep, capacity);
        a->capacity = (uint32_t)capacity;
        if (a->bytes == NULL) {
            (void)ctx_nomem(env->cx, capacity);
            return ST_OUT_OF_MEMORY;
        }
    }
    memmove(a->bytes, bytes.p, bytes.len);
    a->len = (uint32_t)bytes.len;
    return ST_OK;
}

/* ---- extremes ---- */

static Str bytes_of(const ValueType *t, const void *value)
{
    return t->phys == P_STR ? strview_str(value) : (Str){value, phys_bytes((PhysType)t->phys)};
}

static ExprValue kept_value(const ValueType *t, const Accumulator *a)
{
    ExprValue value = {0};
    if (t->phys == P_STR) {
        value.str = strview_make(a->bytes, a->len);
    } else {
        memcpy(&value, a->bytes, MIN(a->len, sizeof value));
    }
    return value;
}

static Status add_extreme(const AccumulatorEnv *env, AccumulatorDef def, Accumulator *a, const void *value,
                          int64_t weight)
{
    const Str bytes = bytes_of(def.argument, value);
    int better = 1;
    if (a->bytes != NULL) {
        const ExprValue best = kept_value(def.argument, a);
        better =
            def.aggregate == DELTA_MAX ? type_cmp(def.argument, value, &best) : type_cmp(def.argument, &best, value);
        better = better != 0 ? better : str_cmp(bytes, (Str){a->bytes, a->len});
    }
    a->ties = better > 0 ? weight : better == 0 ? a->ties + weight : a->ties;
    return better > 0 ? keep_bytes(env, a, bytes) : ST_OK;
}

Status accumulator_witness(const AccumulatorEnv *env, Accumulator *a, Str bytes, int64_t weight)
{
    TRY(a->bytes == NULL ? keep_bytes(env, a, bytes) : ST_OK);
    a->count += weight;
    a->ties += str_eq(bytes, (Str){a->bytes, a->len}) ? weight : 0;
    return ST_OK;
}

/* ---- sums ---- */

static int64_t finite_count(const Accumulator *a)
{
    return a->count - a->specials[0] - a->specials[1] - a->specials[2];
}

static Status add_integer(const ValueType *t, Accumulator *a, const void *value, int64_t weight)
{
    const int64_t v = t->phys == P_I16   ? *(const int16_t *)value
                      : t->phys == P_I32 ? *(const int32_t *)value
                                         : *(const int64_t *)value;
    if (t->oid == OID_NUMERIC && v == NUM_NAN_I64) {
        a->specials[0] += weight;
        return ST_OK;
    }
    return __builtin_add_overflow(a->sum.integer, (Int128)v * weight, &a->sum.integer) ? ST_RETRY : ST_OK;
}

static Status kept_number(const AccumulatorEnv *env, const Accumulator *a, Num *out)
{
    if (a->bytes == NULL) {
        return num_from_i128(env->cx, env->scratch, 0, 0, out);
    }
    const StrView view = strview_make(a->bytes, a->len);
    return num_from_view(env->cx, env->scratch, &view, out);
}

static Status add_numeric(const AccumulatorEnv *env, const ValueType *t, Accumulator *a, const void *value,
                          int64_t weight)
{
    Num v, factor, product, before, after;
    StrView view;
    TRY(num_load(env->cx, env->scratch, t, value, &v));
    if (num_is_special(&v)) {
        a->specials[v.kind - NUM_NAN] += weight;
        return ST_OK;
    }
    a->ties = v.dscale > a->scale ? weight : v.dscale == a->scale ? a->ties + weight : a->ties;
    a->scale = MAX(v.dscale, a->scale);
    product = v;
    if (weight != 1) {
        TRY(num_from_i128(env->cx, env->scratch, weight, 0, &factor));
        TRY(num_mul(env->cx, env->scratch, &v, &factor, &product));
    }
    TRY(kept_number(env, a, &before));
    TRY(num_add(env->cx, env->scratch, &before, &product, &after));
    TRY(num_to_view(env->cx, env->scratch, &after, &view));
    return keep_bytes(env, a, strview_str(&view));
}

/* Only for the rows of a whole group, so each has weight 1. As in PostgreSQL, sum(real) adds in real. */
static Status add_real(const AccumulatorEnv *env, AccumulatorDef def, Accumulator *a, const void *value)
{
    const bool is_short = def.argument->phys == P_F32;
    const double v = is_short ? (double)*(const float *)value : *(const double *)value, before = a->sum.real;
    a->sum.real = a->count == 1 && def.aggregate == DELTA_SUM ? v
                  : is_short && def.aggregate == DELTA_SUM    ? (double)((float)before + (float)v)
                                                              : before + v;
    return isinf(a->sum.real) && !isinf(before) && !isinf(v)
               ? err_set(env->cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "value out of range: overflow")
               : ST_OK;
}

static Status span_out_of_range(const AccumulatorEnv *env)
{
    return err_set(env->cx->err, ST_DATETIME_FIELD_OVERFLOW, "interval out of range");
}

static Status add_span(const AccumulatorEnv *env, Accumulator *a, const Interval *v, int64_t weight)
{
    if (interval_infinite(v) != 0) {
        a->specials[interval_infinite(v) > 0 ? 1 : 2] += weight;
        return ST_OK;
    }
    const bool overflows =
        __builtin_add_overflow(a->sum.span.time_us, (Int128)v->time_us * weight, &a->sum.span.time_us) ||
        __builtin_add_overflow(a->sum.span.days, (Int128)v->days * weight, &a->sum.span.days) ||
        __builtin_add_overflow(a->sum.span.months, (Int128)v->months * weight, &a->sum.span.months);
    return overflows ? span_out_of_range(env) : ST_OK;
}

Status accumulator_add(const AccumulatorEnv *env, AccumulatorDef def, Accumulator *a, const void *value, int64_t weight)
{
    if (value == NULL) {
        return ST_OK;
    }
    a->count += weight;
    if (!is_sum(def)) {
        return def.aggregate == DELTA_COUNT ? ST_OK : add_extreme(env, def, a, value, weight);
    }
    switch (sum_kind(def.argument)) {
    case SUM_INTEGER: return add_integer(def.argument, a, value, weight);
    case SUM_NUMERIC: return add_numeric(env, def.argument, a, value, weight);
    case SUM_REAL: return add_real(env, def, a, value);
    case SUM_SPAN: return add_span(env, a, value, weight);
    }
    UNREACHABLE();
}

bool accumulator_settle(AccumulatorDef def, Accumulator *a)
{
    if (a->count == 0) {
        *a = (Accumulator){0};
        return true;
    }
    if (is_sum(def) && sum_kind(def.argument) == SUM_NUMERIC) {
        if (finite_count(a) == 0) {
            a->bytes = NULL;
            a->ties = a->scale = 0;
        }
        return a->ties > 0 || finite_count(a) == 0;
    }
    return a->ties > 0 || (def.aggregate != DELTA_MIN && def.aggregate != DELTA_MAX);
}

/* ---- results ---- */

static Status numeric_result(const AccumulatorEnv *env, AccumulatorDef def, const Accumulator *a, Num *out)
{
    const bool up = a->specials[1] > 0, down = a->specials[2] > 0;
    Num sum, count;
    if (a->specials[0] > 0 || up || down) {
        *out = (Num){.kind = a->specials[0] > 0 || (up && down) ? NUM_NAN : up ? NUM_INF : NUM_NEG_INF};
        return ST_OK;
    }
    TRY(sum_kind(def.argument) == SUM_NUMERIC
            ? kept_number(env, a, &sum)
            : num_from_i128(env->cx, env->scratch, a->sum.integer, def.argument->scale, &sum));
    if (def.aggregate == DELTA_SUM) {
        *out = sum;
        return ST_OK;
    }
    TRY(num_from_i128(env->cx, env->scratch, a->count, 0, &count));
    return num_div(env->cx, env->scratch, &sum, &count, out);
}

static Status sum_result(const AccumulatorEnv *env, AccumulatorDef def, const Accumulator *a, const ValueType *t,
                         ExprValue *out)
{
    const bool averages = def.aggregate == DELTA_AVG;
    if (t->oid == OID_NUMERIC) {
        Num result;
        TRY(numeric_result(env, def, a, &result));
        return num_store(env->cx, env->scratch, t, &result, out);
    }
    if (t->oid == OID_INTERVAL) {
        const bool up = a->specials[1] > 0, down = a->specials[2] > 0;
        TRY(up && down ? span_out_of_range(env) : ST_OK);
        const Interval sum = up || down ? interval_infinity(up - down)
                                        : (Interval){a->sum.span.time_us, a->sum.span.days, a->sum.span.months};
        Interval result = sum;
        TRY(!averages || interval_divide(&sum, (double)a->count, &result) ? ST_OK : span_out_of_range(env));
        memcpy(out, &result, sizeof result);
    } else if (t->phys == P_F32) {
        out->f32 = (float)a->sum.real;
    } else if (t->phys == P_F64) {
        out->f64 = averages ? a->sum.real / (double)a->count : a->sum.real;
    } else if (__builtin_add_overflow(a->sum.integer, 0, &out->i64)) {
        return t->oid == OID_MONEY ? money_out_of_range(env->cx->err)
                                   : err_set(env->cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "bigint out of range");
    }
    return ST_OK;
}

Status accumulator_result(const AccumulatorEnv *env, AccumulatorDef def, const Accumulator *a, RowRoom *room,
                          uint32_t column)
{
    ExprValue *cell = &room->cells[column];
    room->values[column] = cell;
    if (def.aggregate == DELTA_COUNT) {
        cell->i64 = a->count;
        return ST_OK;
    }
    if (a->count == 0) {
        room->values[column] = NULL;
        return ST_OK;
    }
    if (is_sum(def)) {
        return sum_result(env, def, a, &room->type.v[column], cell);
    }
    TRY(a->bytes != NULL ? ST_OK : ST_RETRY);
    *cell = kept_value(def.argument, a);
    return row_room_set(env->cx, env->scratch, room, column, def.argument, cell);
}

/* ---- as bytes: a mask of the words that are not 0, those words, and as many bytes as the last word says ---- */

void accumulator_save(const Accumulator *a, StrBuf *out)
{
    int64_t words[SAVED_WORDS] = {0, 0, a->count, a->ties, a->specials[0], a->specials[1], a->specials[2]};
    unsigned mask = 0;
    memcpy(words, &a->sum, sizeof a->sum);
    words[SAVED_WORDS - 1] = (int64_t)a->scale << 32 | (a->bytes != NULL ? a->len + 1 : 0);
    for (unsigned i = 0; i < SAVED_WORDS; i++) {
        mask |= (unsigned)(words[i] != 0) << i;
    }
    strbuf_putc(out, (char)mask);
    for (unsigned i = 0; i < SAVED_WORDS; i++) {
        strbuf_append(out, &words[i], words[i] != 0 ? sizeof words[i] : 0);
    }
    if (a->bytes != NULL) {
        strbuf_append(out, a->bytes, a->len);
    }
}

static Status take(Str *io_bytes, size_t n, Str *out)
{
    TRY(n <= io_bytes->len ? ST_OK : ST_RETRY);
    *out = (Str){io_bytes->p, n};
    *io_bytes = (Str){io_bytes->p + n, io_bytes->len - n};
    return ST_OK;
}

Status accumulator_load(const AccumulatorEnv *env, Str *io_bytes, Accumulator *out)
{
    int64_t words[SAVED_WORDS] = {0};
    Str mask = {0}, part = {0};
    TRY(take(io_bytes, 1, &mask));
    for (unsigned i = 0; i < SAVED_WORDS; i++) {
        if (((uint8_t)mask.p[0] >> i & 1) != 0) {
            TRY(take(io_bytes, sizeof words[i], &part));
            words[i] = (int64_t)load_u64(part.p);
        }
    }
    const uint32_t len_and_one = (uint32_t)words[SAVED_WORDS - 1];
    *out = (Accumulator){.count = words[2],
                         .ties = words[3],
                         .specials = {words[4], words[5], words[6]},
                         .scale = (int32_t)(words[SAVED_WORDS - 1] >> 32)};
    memcpy(&out->sum, words, sizeof out->sum);
    if (len_and_one == 0) {
        return ST_OK;
    }
    TRY(take(io_bytes, len_and_one - 1, &part));
    return keep_bytes(env, out, part);
}
