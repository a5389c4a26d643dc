/*
 * parquet/variant.c: a value of the logical type VARIANT as jsonb, by VariantEncoding.md.
 *
 * The first byte of a value has its basic type in the low two bits. The metadata are a list of the keys of all its objects.
 */
#include "base/work.h"
#include "parquet/reader_int.h"
#include "types/jsonb/jsonb.h"

enum { BASIC_PRIMITIVE, BASIC_SHORT_STRING, BASIC_OBJECT, BASIC_ARRAY };
enum { PRIMITIVE_NULL, PRIMITIVE_TRUE, PRIMITIVE_FALSE, PRIMITIVE_INT8, PRIMITIVE_INT64 = 6 };
enum { PRIMITIVE_DECIMAL4 = 8, PRIMITIVE_DECIMAL16 = 10, VERSION = 1, SCALE_MAX = 38 };

/* The other primitives are written as plain values of these leaves are. */
static const ParquetLeaf plain_forms[] = {
    [7] = {.storage = STORAGE_DOUBLE},
    [11] = {.storage = STORAGE_INT32, .annotation = {.meaning = MEANS_DATE}},
    [12] = {.storage = STORAGE_INT64, .annotation = {.meaning = MEANS_TIMESTAMP, .unit = UNIT_MICROS, .is_utc = true}},
    [13] = {.storage = STORAGE_INT64, .annotation = {.meaning = MEANS_TIMESTAMP, .unit = UNIT_MICROS}},
    [14] = {.storage = STORAGE_FLOAT},
    [15] = {.storage = STORAGE_BYTES},
    [16] = {.storage = STORAGE_BYTES, .annotation = {.meaning = MEANS_STRING}},
    [17] = {.storage = STORAGE_INT64, .annotation = {.meaning = MEANS_TIME, .unit = UNIT_MICROS}},
    [18] = {.storage = STORAGE_INT64, .annotation = {.meaning = MEANS_TIMESTAMP, .unit = UNIT_NANOS, .is_utc = true}},
    [19] = {.storage = STORAGE_INT64, .annotation = {.meaning = MEANS_TIMESTAMP, .unit = UNIT_NANOS}},
    [20] = {.storage = STORAGE_FIXED, .width = sizeof(Uuid), .annotation = {.meaning = MEANS_UUID}},
};

typedef struct Variant {
    FnCtx *fx;
    uint64_t n_keys;
    size_t offset_bytes;
    Str key_offsets;
    Bytes keys;
    size_t values_left; /* each takes a byte, unless offsets lead to the same value again and again */
} Variant;

static Status check(const Variant *v, const Bytes *in)
{
    return in->failed ? parquet_damaged(v->fx->cx, "a variant is damaged") : ST_OK;
}

static Status find_key(const Variant *v, uint64_t number, Str *out)
{
    Bytes offsets = bytes_of(v->key_offsets), keys = v->keys;
    bytes_take(&offsets, number * v->offset_bytes);
    const uint64_t start = bytes_number(&offsets, v->offset_bytes), end = bytes_number(&offsets, v->offset_bytes);
    bytes_expect(&keys, number < v->n_keys);
    bytes_take(&keys, start);
    *out = bytes_take(&keys, end - start);
    TRY(check(v, &keys));
    return parquet_check_text(v->fx->cx, *out);
}

static Status read_number(const Variant *v, Bytes in, size_t bytes, uint64_t scale, Str *out)
{
    const Str stored = bytes_take(&in, bytes);
    Num number;
    bytes_expect(&in, scale <= SCALE_MAX);
    TRY(check(v, &in));
    Int128 digits = (int8_t)stored.p[bytes - 1] < 0 ? -1 : 0;
    memcpy(&digits, stored.p, bytes);
    TRY(num_from_i128(v->fx->cx, v->fx->arena, digits, (int)scale, &number));
    return jsonb_of_number(v->fx, &number, out);
}

static Status read_primitive(const Variant *v, Bytes in, unsigned type, Str *out)
{
    uint64_t value[2] VALUE_ALIGNED;
    if (type <= PRIMITIVE_FALSE) {
        *out = jsonb_constant(type == PRIMITIVE_NULL ? JSONB_NULL : type == PRIMITIVE_TRUE ? JSONB_TRUE : JSONB_FALSE);
        return ST_OK;
    }
    if (type <= PRIMITIVE_INT64) {
        return read_number(v, in, sizeof(int8_t) << (type - PRIMITIVE_INT8), 0, out);
    }
    if (type >= PRIMITIVE_DECIMAL4 && type <= PRIMITIVE_DECIMAL16) {
        const uint64_t scale = bytes_number(&in, 1);
        return read_number(v, in, sizeof(int32_t) << (type - PRIMITIVE_DECIMAL4), scale, out);
    }
    if (type >= ARRAY_LEN(plain_forms)) {
        return parquet_unsupported(v->fx->cx, "an unknown type in a variant");
    }
    ParquetLeaf leaf = plain_forms[type];
    TRY(parquet_choose_type(v->fx->cx, &leaf));
    TRY(parquet_convert(v->fx->cx, &leaf, &in, 1, v->fx->arena, value));
    return jsonb_of_value(v->fx, &leaf.type, value, out);
}

static Status read_value(Variant *v, Bytes in, unsigned depth, Str *out);

static Status read_container(Variant *v, Bytes in, bool is_object, unsigned sizes, unsigned depth, Str *out)
{
    const size_t offset_bytes = (sizes & 3) + 1, key_bytes = is_object ? (sizes >> 2 & 3) + 1 : 0;
    const bool is_large = (sizes >> (is_object ? 4 : 2) & 1) != 0;
    const uint64_t n = bytes_number(&in, is_large ? LENGTH_BYTES : 1);
    Bytes keys = bytes_of(bytes_take(&in, n * key_bytes)), offsets = bytes_of(bytes_take(&in, (n + 1) * offset_bytes));
    JsonbMembers members = {0};
    TRY(check(v, &in));
    TRY(parquet_limit(v->fx->cx, depth, PARQUET_DEPTH_MAX, "levels of nesting"));
    for (uint64_t i = 0; i < n; i++) {
        Bytes member = in;
        Str key = {0}, value = {0};
        bytes_take(&member, bytes_number(&offsets, offset_bytes));
        TRY(is_object ? find_key(v, bytes_number(&keys, key_bytes), &key) : ST_OK);
        TRY(read_value(v, member, depth + 1, &value));
        TRY(jsonb_add(v->fx, &members, key, value));
        TRY(ctx_work(v->fx->cx, key.len + value.len));
    }
    return jsonb_make(v->fx, is_object ? JSONB_OBJECT : JSONB_ARRAY, members.v, members.n, out);
}

static Status read_value(Variant *v, Bytes in, unsigned depth, Str *out)
{
    const unsigned head = (unsigned)bytes_number(&in, 1), basic = head & 3;
    const Str text = bytes_take(&in, basic == BASIC_SHORT_STRING ? head >> 2 : 0);
    bytes_expect(&in, v->values_left-- > 0);
    TRY(check(v, &in));
    switch (basic) {
    case BASIC_PRIMITIVE: return read_primitive(v, in, head >> 2, out);
    case BASIC_SHORT_STRING: TRY(parquet_check_text(v->fx->cx, text)); return jsonb_of_string(v->fx, text, out);
    default: return read_container(v, in, basic == BASIC_OBJECT, head >> 2, depth, out);
    }
}

Status parquet_variant_to_jsonb(FnCtx *fx, Str metadata, Str value, Str *out)
{
    Variant v = {.fx = fx, .keys = bytes_of(metadata), .values_left = value.len};
    const uint64_t head = bytes_number(&v.keys, 1);
    bytes_expect(&v.keys, (head & 15) == VERSION);
    v.offset_bytes = (head >> 6) + 1;
    v.n_keys = bytes_number(&v.keys, v.offset_bytes);
    v.key_offsets = bytes_take(&v.keys, v.n_keys > 0 ? (v.n_keys + 1) * v.offset_bytes : 0);
    TRY(check(&v, &v.keys));
    return read_value(&v, bytes_of(value), 1, out);
}
