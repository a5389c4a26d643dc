/*
 * types/extensions/pgvector/value.c: the limits, stored and binary forms, modifiers and order of embeddings.
 */
#include <math.h>

#include "base/rng.h"
#include "base/try.h"
#include "types/extensions/pgvector/embedding.h"
#include "types/kernels.h"
#include "types/text/text_format.h"

/* ---- limits ---- */

const char *embedding_type_name(Oid type)
{
    ASSERT(type_is_embedding(type));
    return type_by_oid(type)->name;
}

static int dimensions_max(Oid type)
{
    return type == OID_SPARSEVEC ? SPARSE_DIMENSIONS_MAX : EMBEDDING_ELEMENTS_MAX;
}

Status embedding_check_dimensions(Error *err, Oid type, int64_t dimensions, int32_t typmod)
{
    if (dimensions < 1) {
        return err_set(err, ST_DATA_EXCEPTION, "%s must have at least 1 dimension", embedding_type_name(type));
    }
    if (dimensions > dimensions_max(type)) {
        return err_set(err, ST_PROGRAM_LIMIT_EXCEEDED, "%s cannot have more than %d dimensions",
                       embedding_type_name(type), dimensions_max(type));
    }
    if (typmod != -1 && typmod != dimensions) {
        return err_set(err, ST_DATA_EXCEPTION, "expected %d dimensions, not %d", typmod, (int)dimensions);
    }
    return ST_OK;
}

Status embedding_check_count(Error *err, Oid type, int64_t n)
{
    if (n > EMBEDDING_ELEMENTS_MAX) {
        return err_set(err, ST_PROGRAM_LIMIT_EXCEEDED, "%s cannot have more than %d %s", embedding_type_name(type),
                       EMBEDDING_ELEMENTS_MAX, type == OID_SPARSEVEC ? "non-zero elements" : "dimensions");
    }
    return ST_OK;
}

static bool fits(Oid type, float x)
{
    return fabsf(x) < (type == OID_HALFVEC ? HALF_OVERFLOW : INFINITY);
}

Status embedding_check_element(Error *err, Oid type, float x)
{
    char text[FLOAT_TEXT_BYTES];
    if (fits(type, x)) {
        return ST_OK;
    }
    if (!isfinite(x)) {
        return err_set(err, ST_DATA_EXCEPTION, "%s not allowed in %s", isnan(x) ? "NaN" : "infinite value",
                       embedding_type_name(type));
    }
    const int len = (int)float4_text(x, 1, text);
    return err_set(err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "\"%.*s\" is out of range for type halfvec", len, text);
}

Status embedding_check_same(Error *err, Oid type, uint32_t dimensions, uint32_t other_dimensions)
{
    if (dimensions != other_dimensions) {
        return err_set(err, ST_DATA_EXCEPTION, "different %s dimensions %u and %u", embedding_type_name(type),
                       dimensions, other_dimensions);
    }
    return ST_OK;
}

Status embedding_round(Error *err, Oid type, float *x)
{
    if (!fits(type, *x)) {
        return err_set(err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "value out of range: overflow");
    }
    *x = type == OID_HALFVEC ? half_to_float(half_from_float(*x)) : *x;
    return ST_OK;
}

static Status check_indices(Error *err, const Embedding *e)
{
    for (uint32_t i = 0; e->indices != NULL && i < e->n; i++) {
        const uint32_t index = embedding_index(e, i);
        if (index >= e->dimensions) {
            return err_set(err, ST_DATA_EXCEPTION, "sparsevec index out of bounds");
        }
        if (i > 0 && index <= embedding_index(e, i - 1)) {
            return err_set(err, ST_DATA_EXCEPTION, "sparsevec indices must %s",
                           index < embedding_index(e, i - 1) ? "be in ascending order" : "not contain duplicates");
        }
    }
    return ST_OK;
}

/* ---- the stored form ---- */

void embedding_to_floats(const Embedding *e, float *out)
{
    if (e->kind == OID_VECTOR) {
        memcpy(out, e->values, e->n * sizeof *out);
    } else if (e->kind == OID_HALFVEC) {
        distance_kernels()->widen(e->values, e->n, out);
    } else {
        memset(out, 0, e->dimensions * sizeof *out);
        for (uint32_t i = 0; i < e->n; i++) {
            out[embedding_index(e, i)] = embedding_value(e, i);
        }
    }
}

static void write_halves(const Embedding *e, uint16_t *out)
{
    memset(out, 0, e->dimensions * sizeof *out);
    for (uint32_t i = 0; i < e->n; i++) {
        out[embedding_index(e, i)] = half_from_float(embedding_value(e, i));
    }
}

static void write_sparse(const Embedding *e, uint32_t n_nonzero, uint32_t *out)
{
    *out++ = e->dimensions;
    for (uint32_t i = 0; i < e->n; i++) {
        const float x = embedding_value(e, i);
        if (x != 0) {
            out[n_nonzero] = load_u32(&x);
            *out++ = embedding_index(e, i);
        }
    }
}

Status embedding_store(Ctx *cx, const Embedding *e, Oid type, int32_t typmod, Arena *heap, StrView *out)
{
    uint32_t n_nonzero = 0;
    TRY(embedding_check_dimensions(cx->err, type, e->dimensions, typmod));
    TRY(check_indices(cx->err, e));
    for (uint32_t i = 0; i < e->n; i++) {
        const float x = embedding_value(e, i);
        if (UNLIKELY(!fits(type, x))) {
            return embedding_check_element(cx->err, type, x);
        }
        n_nonzero += x != 0;
    }
    TRY(embedding_check_count(cx->err, type, n_nonzero));
    const uint32_t len = type == OID_SPARSEVEC ? 4 + 8 * n_nonzero : e->dimensions * (type == OID_VECTOR ? 4 : 2);
    void *bytes = arena_alloc(heap, len);
    if (bytes == NULL) {
        return ctx_nomem(cx, len);
    }
    switch (type) {
    case OID_VECTOR: embedding_to_floats(e, bytes); break;
    case OID_HALFVEC: write_halves(e, bytes); break;
    default: write_sparse(e, n_nonzero, bytes); break;
    }
    *out = strview_make(bytes, len);
    return ctx_work(cx, len + e->n);
}

/* ---- the binary form: big-endian dimensions, n if it is sparse, and a 0, of 16 bits each or 32 if it is sparse ---- */

enum { DENSE_HEAD_BYTES = 4, SPARSE_HEAD_BYTES = 12 };

static Status receive_head(Error *err, const ValueType *t, Str bytes, Embedding *out)
{
    const bool is_sparse = t->oid == OID_SPARSEVEC;
    const size_t head_bytes = is_sparse ? SPARSE_HEAD_BYTES : DENSE_HEAD_BYTES;
    TRY(bytes.len < head_bytes ? recv_size(err, bytes, head_bytes) : ST_OK);
    const int32_t dimensions = is_sparse ? (int32_t)load_be32(bytes.p) : (int16_t)load_be16(bytes.p);
    const int32_t n = is_sparse ? (int32_t)load_be32(bytes.p + 4) : dimensions;
    const int32_t unused = is_sparse ? (int32_t)load_be32(bytes.p + 8) : (int16_t)load_be16(bytes.p + 2);
    TRY(embedding_check_dimensions(err, t->oid, dimensions, t->typmod));
    TRY(embedding_check_count(err, t->oid, n));
    if (n < 0) {
        return err_set(err, ST_DATA_EXCEPTION, "sparsevec cannot have negative number of elements");
    }
    if (n > dimensions) {
        return err_set(err, ST_PROGRAM_LIMIT_EXCEEDED, "sparsevec cannot have more elements than dimensions");
    }
    if (unused != 0) {
        return err_set(err, ST_DATA_EXCEPTION, "expected unused to be 0, not %d", unused);
    }
    *out = (Embedding){is_sparse ? OID_SPARSEVEC : OID_VECTOR, (uint32_t)dimensions, (uint32_t)n, NULL, NULL};
    return recv_size(err, bytes, head_bytes + (size_t)n * (is_sparse ? 8 : t->oid == OID_VECTOR ? 4 : 2));
}

static uint32_t received_half(const char *p)
{
    float x = half_to_float(load_be16(p));
    x = fits(OID_HALFVEC, x) ? x : fabsf(x) == 0x1p16F ? INFINITY : NAN;
    return load_u32(&x);
}

/* `words` has room for the indices and the values, and `e` then points into it. */
static Status receive_elements(Error *err, Oid type, Str bytes, uint32_t *words, Embedding *e)
{
    const size_t n_indices = type == OID_SPARSEVEC ? e->n : 0, n = n_indices + e->n;
    const char *p = bytes.p + (type == OID_SPARSEVEC ? SPARSE_HEAD_BYTES : DENSE_HEAD_BYTES);
    for (size_t i = 0; i < n; i++) {
        words[i] = type == OID_HALFVEC ? received_half(p + 2 * i) : load_be32(p + 4 * i);
    }
    e->indices = type == OID_SPARSEVEC ? words : NULL;
    e->values = words + n_indices;
    for (size_t i = 0; i < n_indices; i++) {
        if (embedding_value(e, i) == 0) {
            return err_set(err, ST_DATA_EXCEPTION, "binary representation of sparsevec cannot contain zero values");
        }
    }
    return ST_OK;
}

static Status receive(FnCtx *fx, const ValueType *t, Str bytes, Arena *heap, void *out)
{
    Embedding e = {0};
    TRY(receive_head(fx->cx->err, t, bytes, &e));
    const size_t room_bytes = (2 * (size_t)e.n + 1) * sizeof(uint32_t);
    uint32_t *words = mem_alloc(fx->cx->budget, room_bytes);
    if (words == NULL) {
        return ctx_nomem(fx->cx, room_bytes);
    }
    Status st = receive_elements(fx->cx->err, t->oid, bytes, words, &e);
    st = st == ST_OK ? embedding_store(fx->cx, &e, t->oid, t->typmod, heap, out) : st;
    mem_free(fx->cx->budget, words, room_bytes);
    return st;
}

static Status send(FnCtx *fx, const ValueType *t, const void *value, StrBuf *out)
{
    const Str bytes = strview_str(value);
    const Embedding e = embedding_of(t->oid, bytes);
    size_t at = 0;
    if (t->oid == OID_SPARSEVEC) {
        put_be32(out, e.dimensions);
        put_be32(out, e.n);
        put_be32(out, 0);
        at = sizeof e.dimensions;
    } else {
        put_be16(out, (uint16_t)e.dimensions);
        put_be16(out, 0);
    }
    for (; t->oid == OID_HALFVEC && at < bytes.len; at += sizeof(uint16_t)) {
        put_be16(out, load_u16(bytes.p + at));
    }
    for (; at < bytes.len; at += sizeof(uint32_t)) {
        put_be32(out, load_u32(bytes.p + at));
    }
    return ctx_work(fx->cx, bytes.len);
}

/* ---- the modifier ---- */

static Status read_modifier(const TypeRow *row, const int32_t *mods, unsigned n, Error *err, int32_t *out)
{
    if (n != 1) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "invalid type modifier");
    }
    if (mods[0] < 1) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "dimensions for type %s must be at least 1", row->name);
    }
    if (mods[0] > dimensions_max(row->oid)) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "dimensions for type %s cannot exceed %d", row->name,
                       dimensions_max(row->oid));
    }
    *out = mods[0];
    return ST_OK;
}

static Status check_modifier(Error *err, const ValueType *t, const StrView *value)
{
    return embedding_check_dimensions(err, t->oid, embedding_of(t->oid, strview_str(value)).dimensions, t->typmod);
}

KERNEL1(k_apply_modifier, StrView, StrView, FAIL_IF(check_modifier(fx->cx->err, &fx->call->result, &a)); r = a;)

/* ---- order: by the first dimension that differs, and a prefix first ---- */

#define RANK_OF_ZERO (UINT32_C(1) << 31)

/*
 * Element i, or the end for i == n, as a number of the same order. The end counts as minus infinity, and both zeros are
 * one. Where a sparse value has an element and the other has none, the element's sign decides.
 */
static uint64_t rank_of(const Embedding *e, uint32_t i)
{
    if (i == e->n) {
        return e->indices != NULL ? (uint64_t)e->dimensions << 32 : 0;
    }
    const float x = embedding_value(e, i), size = fabsf(x);
    const uint32_t rank = x < 0 ? RANK_OF_ZERO - load_u32(&size) : RANK_OF_ZERO + load_u32(&size);
    const uint32_t place = e->indices == NULL ? 0 : x < 0 ? embedding_index(e, i) : ~embedding_index(e, i);
    return (uint64_t)place << 32 | rank;
}

static int compare(const ValueType *t, const void *left, const void *right)
{
    const Embedding a = embedding_of(t->oid, strview_str(left)), b = embedding_of(t->oid, strview_str(right));
    for (uint32_t i = 0; i <= a.n && i <= b.n; i++) {
        const uint64_t x = rank_of(&a, i), y = rank_of(&b, i);
        if (x != y) {
            return x < y ? -1 : 1;
        }
    }
    return 0;
}

static uint64_t hash(const ValueType *t, const void *value)
{
    const Embedding e = embedding_of(t->oid, strview_str(value));
    uint64_t h = 0;
    for (uint32_t i = 0; i <= e.n; i++) {
        h = mix64(h ^ rank_of(&e, i));
    }
    return h;
}

static void key(const ValueType *t, const void *value, StrBuf *out)
{
    const Embedding e = embedding_of(t->oid, strview_str(value));
    for (uint32_t i = 0; i <= e.n; i++) {
        if (e.indices != NULL) {
            put_be64(out, rank_of(&e, i));
        } else {
            put_be32(out, (uint32_t)rank_of(&e, i));
        }
    }
}

const TypeOps EMBEDDING_OPS = {.in = embedding_in,
                               .recv = receive,
                               .out = embedding_out,
                               .send = send,
                               .compare = compare,
                               .hash = hash,
                               .key = key,
                               .read_modifier = read_modifier,
                               .apply_modifier = k_apply_modifier,
                               .parses_in_parallel = true,
                               .is_float_vector = true};
