/*
 * types/extensions/pgvector/functions.c: arithmetic, parts and casts of embeddings. Each kernel serves all three types.
 */
#include <math.h>

#include "base/minmax.h"
#include "types/extensions/pgvector/embedding.h"
#include "types/extensions/row.h"

static Embedding argument(const RowCall *r, unsigned i)
{
    return embedding_of(r->fx->call->args[i].oid, row_str(r, i));
}

static Status give(RowCall *r, Embedding e, int32_t typmod)
{
    StrView value;
    TRY(embedding_store(r->cx, &e, r->fx->call->result.oid, typmod, r->arena, &value));
    return row_give(r, strview_str(&value));
}

/* Declares `name` as room for n floats, or leaves the function. */
#define FLOATS(name, n)                                                                                                \
    float *const name = row_alloc(r, (size_t)(n) + 1, sizeof(float));                                                  \
    TRY((name) != NULL ? ST_OK : ST_OUT_OF_MEMORY)

/* ---- arithmetic ---- */

static Status elementwise(RowCall *r, char operation)
{
    const Embedding a = argument(r, 0), b = argument(r, 1);
    TRY(embedding_check_same(r->cx->err, a.kind, a.dimensions, b.dimensions));
    FLOATS(result, a.n);
    for (uint32_t i = 0; i < a.n; i++) {
        const float x = embedding_value(&a, i), y = embedding_value(&b, i);
        result[i] = operation == '+' ? x + y : operation == '-' ? x - y : x * y;
        TRY(embedding_round(r->cx->err, a.kind, &result[i]));
        if (operation == '*' && result[i] == 0 && x != 0 && y != 0) {
            return err_set(r->cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "value out of range: underflow");
        }
    }
    return give(r, embedding_of_floats(result, a.n), -1);
}

ROW_FN(add)
{
    return elementwise(r, '+');
}

ROW_FN(sub)
{
    return elementwise(r, '-');
}

ROW_FN(mul)
{
    return elementwise(r, '*');
}

static double norm_of(const Embedding *e)
{
    double sum = 0;
    for (uint32_t i = 0; i < e->n; i++) {
        const double x = embedding_value(e, i);
        sum += x * x;
    }
    return sqrt(sum);
}

ROW_FN(norm)
{
    const Embedding e = argument(r, 0);
    r->value.f64 = norm_of(&e);
    return ST_OK;
}

ROW_FN(normalize)
{
    Embedding e = argument(r, 0);
    const double norm = norm_of(&e);
    FLOATS(result, e.n);
    for (uint32_t i = 0; i < e.n; i++) {
        result[i] = norm > 0 ? (float)(embedding_value(&e, i) / norm) : 0;
    }
    e.values = result;
    return give(r, e.indices != NULL ? e : embedding_of_floats(result, e.n), -1);
}

/* ---- parts ---- */

ROW_FN(dims)
{
    r->value.i32 = (int32_t)argument(r, 0).dimensions;
    return ST_OK;
}

ROW_FN(concat)
{
    const Embedding a = argument(r, 0), b = argument(r, 1);
    TRY(embedding_check_dimensions(r->cx->err, a.kind, a.n + b.n, -1));
    TRY(row_give(r, row_str(r, 0)));
    return row_give(r, row_str(r, 1));
}

ROW_FN(subvector)
{
    const Embedding e = argument(r, 0);
    const int64_t start = (int64_t)row_i32(r, 1) - 1, end = start + row_i32(r, 2);
    const int64_t first = MAX(start, 0), count = MIN(end, e.n) - first;
    const size_t element_bytes = e.kind == OID_HALFVEC ? sizeof(uint16_t) : sizeof(float);
    TRY(embedding_check_dimensions(r->cx->err, e.kind, count, -1));
    return row_give(r, (Str){row_str(r, 0).p + (size_t)first * element_bytes, (size_t)count * element_bytes});
}

ROW_FN(binary_quantize)
{
    const Embedding e = argument(r, 0);
    put_be32(&r->text, e.n);
    for (uint32_t i = 0; i < e.n; i += 8) {
        unsigned byte = 0;
        for (uint32_t k = i; k < i + 8; k++) {
            byte = byte << 1 | (k < e.n && embedding_value(&e, k) > 0);
        }
        strbuf_putc(&r->text, (char)byte);
    }
    return ST_OK;
}

/* ---- casts. A cast passes only the value; a call by name also passes the modifier. ---- */

static int32_t modifier(const RowCall *r)
{
    return r->n_args > 1 ? row_i32(r, 1) : -1;
}

ROW_FN(in)
{
    ValueType t = r->fx->call->result;
    StrView value;
    t.typmod = row_i32(r, 2);
    TRY(embedding_in(r->fx, &t, row_str(r, 0), r->arena, &value));
    return row_give(r, strview_str(&value));
}

ROW_FN(convert)
{
    return give(r, argument(r, 0), modifier(r));
}

/* A numeric goes through its text, so that it is rounded once. */
static Status numeric_as_float(RowCall *r, const StrView *number, float *out)
{
    const ValueType numeric = value_type_of(OID_NUMERIC), real = value_type_of(OID_FLOAT4);
    TRY(type_out(r->fx, &numeric, number, &r->text));
    TRY(r->text.failed ? ctx_nomem(r->cx, r->text.len) : type_in(r->fx, &real, strbuf_str(&r->text), r->arena, out));
    strbuf_reset(&r->text);
    return ST_OK;
}

static Status element_as_float(RowCall *r, const ArrayView *array, uint32_t i, float *out)
{
    union {
        int32_t i32;
        float f32;
        double f64;
        StrView numeric;
    } element;
    array_element(array, i, &element);
    switch (array->elem_phys) {
    case P_I32: *out = (float)element.i32; break;
    case P_F32: *out = element.f32; break;
    case P_F64: *out = (float)element.f64; break;
    default: TRY(numeric_as_float(r, &element.numeric, out));
    }
    return ctx_round(r->cx, i);
}

ROW_FN(from_array)
{
    const ArrayView array = row_array(r, 0);
    if (array.ndim > 1) {
        return err_set(r->cx->err, ST_DATA_EXCEPTION, "array must be 1-D");
    }
    for (uint32_t i = 0; array.nulls != NULL && i < array.n; i++) {
        if (array_is_null(&array, i)) {
            return err_set(r->cx->err, ST_NULL_VALUE_NOT_ALLOWED, "array must not contain nulls");
        }
    }
    TRY(embedding_check_dimensions(r->cx->err, r->fx->call->result.oid, array.n, modifier(r)));
    FLOATS(values, array.n);
    for (uint32_t i = 0; i < array.n; i++) {
        TRY(element_as_float(r, &array, i, &values[i]));
    }
    return give(r, embedding_of_floats(values, array.n), -1);
}

ROW_FN(to_array)
{
    const Embedding e = argument(r, 0);
    ArrayBuilder array;
    array_builder_init(&array, r->arena, OID_FLOAT4);
    for (uint32_t i = 0; i < e.n; i++) {
        const float x = embedding_value(&e, i);
        TRY(array_builder_add(&array, &x, false) ? ST_OK : ctx_nomem(r->cx, e.n * sizeof x));
    }
    return row_give_array(r, &array);
}

/* ---- the steps of an average, for aggregates of users. The state is an array of the count and the sums. ---- */

static Status state_of(const RowCall *r, unsigned i, ArrayView *out)
{
    *out = row_array(r, i);
    if (out->ndim != 1 || out->nulls != NULL) {
        return err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE, "%s: expected state array", r->fx->call->fn->name);
    }
    return embedding_check_count(r->cx->err, OID_VECTOR, out->n - 1);
}

static double state_at(const ArrayView *state, uint32_t i)
{
    double x = 0;
    if (i < state->n) {
        array_element(state, i, &x);
    }
    return x;
}

static Status add_to_state(RowCall *r, ArrayBuilder *state, double x)
{
    if (isinf(x)) {
        return err_set(r->cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "value out of range: overflow");
    }
    return array_builder_add(state, &x, false) ? ST_OK : ctx_nomem(r->cx, state->n * sizeof x);
}

ROW_FN(accum)
{
    const Embedding e = argument(r, 1);
    ArrayView state;
    ArrayBuilder next;
    TRY(state_of(r, 0, &state));
    TRY(embedding_check_dimensions(r->cx->err, e.kind, e.n, state.n > 1 ? (int32_t)state.n - 1 : -1));
    array_builder_init(&next, r->arena, OID_FLOAT8);
    for (uint32_t i = 0; i <= e.n; i++) {
        TRY(add_to_state(r, &next, state_at(&state, i) + (i > 0 ? embedding_value(&e, i - 1) : 1)));
    }
    return row_give_array(r, &next);
}

ROW_FN(combine)
{
    ArrayView a, b;
    ArrayBuilder both;
    TRY(state_of(r, 0, &a));
    TRY(state_of(r, 1, &b));
    if (state_at(&a, 0) == 0 || state_at(&b, 0) == 0) {
        return row_give(r, row_str(r, state_at(&a, 0) == 0));
    }
    TRY(embedding_check_dimensions(r->cx->err, OID_VECTOR, b.n - 1, (int32_t)a.n - 1));
    array_builder_init(&both, r->arena, OID_FLOAT8);
    for (uint32_t i = 0; i < a.n; i++) {
        TRY(add_to_state(r, &both, state_at(&a, i) + state_at(&b, i)));
    }
    return row_give_array(r, &both);
}

ROW_FN(avg)
{
    ArrayView state;
    TRY(state_of(r, 0, &state));
    if (state_at(&state, 0) == 0) {
        return row_give_null(r);
    }
    FLOATS(means, state.n);
    for (uint32_t i = 1; i < state.n; i++) {
        means[i - 1] = (float)(state_at(&state, i) / state_at(&state, 0));
    }
    return give(r, embedding_of_floats(means, state.n - 1), -1);
}

#define NAMED(name) K("embedding_" #name, k_##name)
KERNEL_LIST(embedding_kernel_list, NAMED(add), NAMED(sub), NAMED(mul), NAMED(norm), NAMED(normalize), NAMED(dims),
            NAMED(concat), NAMED(subvector), NAMED(binary_quantize), NAMED(in), NAMED(convert), NAMED(from_array),
            NAMED(to_array), NAMED(accum), NAMED(combine), NAMED(avg))
