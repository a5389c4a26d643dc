/*
 * catalog/shard/key_hash.c: which types can be keys, and the shard of a key (see placement.h).
 *
 * Stored rows lie where these functions have put them. So nothing here may change, and nothing is borrowed from the hashes of
 * joins, which may. tests/unit/catalog/test_shard.c has known values.
 */
#include "access/numeric_view.h"
#include "catalog/shard/placement.h"
#include "types/numeric/numeric.h"

enum { NUMERIC_HEAD_BYTES = 4, LIMB_BYTES = 4 };

Oid shard_key_family(Oid type)
{
    switch (type) {
    case OID_INT2:
    case OID_INT4:
    case OID_INT8: return OID_INT8;
    case OID_TEXT:
    case OID_VARCHAR:
    case OID_BPCHAR:
    case OID_NAME: return OID_TEXT;
    case OID_BOOL:
    case OID_BYTEA:
    case OID_DATE:
    case OID_NUMERIC:
    case OID_OID:
    case OID_TIME:
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ:
    case OID_UUID: return type;
    default: return type_is_enum(type) ? type : 0;
    }
}

bool shard_types_agree(Oid a, Oid b)
{
    return shard_key_family(a) != 0 && shard_key_family(a) == shard_key_family(b);
}

/* One step of splitmix64. */
static uint64_t scramble(uint64_t x)
{
    x += UINT64_C(0x9e3779b97f4a7c15);
    x = (x ^ (x >> 30)) * UINT64_C(0xbf58476d1ce4e5b9);
    x = (x ^ (x >> 27)) * UINT64_C(0x94d049bb133111eb);
    return x ^ (x >> 31);
}

static uint64_t hash_bytes(const char *p, size_t len)
{
    uint64_t h = scramble(len), last = 0;
    for (; len >= sizeof h; p += sizeof h, len -= sizeof h) {
        h = scramble(h ^ load_u64(p));
    }
    for (size_t i = 0; i < len; i++) {
        last |= (uint64_t)(uint8_t)p[i] << 8 * i;
    }
    return scramble(h ^ last);
}

/* Trailing spaces count in no text type, because they do not in character(n). */
static uint64_t hash_text(const StrView *text)
{
    const char *p = strview_ptr(text);
    size_t len = text->len;
    while (len > 0 && p[len - 1] == ' ') {
        len--;
    }
    return hash_bytes(p, len);
}

/* ---- numeric ---- */

/* Of digits * 10^exponent, where `digits` has no trailing zero and is taken modulo 2^64. Zero, NaN and infinities hash to 0. */
static uint64_t hash_decimal(uint64_t digits, int64_t exponent, bool is_negative)
{
    return scramble(scramble(digits) ^ ((uint64_t)exponent << 1 | is_negative));
}

static uint64_t hash_fixed(Int128 coefficient, int scale)
{
    UInt128 digits = coefficient < 0 ? -(UInt128)coefficient : (UInt128)coefficient;
    int64_t exponent = -scale;
    if (digits == 0) {
        return 0;
    }
    for (; digits % 10 == 0; digits /= 10) {
        exponent++;
    }
    return hash_decimal((uint64_t)digits, exponent, coefficient < 0);
}

/* numeric.h has the format. */
static uint64_t hash_variable(const StrView *number)
{
    const char *p = strview_ptr(number), *limbs = p + NUMERIC_HEAD_BYTES;
    const size_t n = (number->len - NUMERIC_HEAD_BYTES) / LIMB_BYTES;
    uint64_t digits = 0, shift = NUM_BASE;
    if (numeric_is_dense(p)) {
        const FixedNumber dense = numeric_dense_read(p);
        return hash_fixed(dense.coefficient, dense.scale);
    }
    if (n == 0) {
        return 0;
    }
    for (size_t i = 0; i + 1 < n; i++) {
        digits = digits * NUM_BASE + load_u32(limbs + i * LIMB_BYTES);
    }
    uint32_t last = load_u32(limbs + (n - 1) * LIMB_BYTES);
    int64_t exponent = NUM_BASE_DIGITS * ((int16_t)load_u16(p + 2) - (int64_t)(n - 1));
    for (; last != 0 && last % 10 == 0; last /= 10, shift /= 10) {
        exponent++;
    }
    return hash_decimal(digits * shift + last, exponent, load_u16(p) >> 14 == NUM_NEG);
}

static uint64_t hash_numeric(const ValueType *type, const void *value)
{
    if (type->phys == P_STR) {
        return hash_variable(value);
    }
    if (type->phys == P_I64) {
        const int64_t narrow = (int64_t)load_u64(value);
        return narrow == NUM_NAN_I64 ? 0 : hash_fixed(narrow, type->scale);
    }
    Int128 wide;
    memcpy(&wide, value, sizeof wide);
    return wide == NUM_NAN_I128 ? 0 : hash_fixed(wide, type->scale);
}

/* ---- any key ---- */

static uint64_t hash_key(const ValueType *type, const void *value)
{
    const Oid family = shard_key_family(type->oid);
    ASSERT(family != 0);
    if (family == OID_NUMERIC) {
        return hash_numeric(type, value);
    }
    switch (type->phys) {
    case P_BOOL: return scramble(*(const uint8_t *)value);
    case P_I16: return scramble((uint64_t)(int16_t)load_u16(value));
    case P_I32: return scramble((uint64_t)(int32_t)load_u32(value));
    case P_I64: return scramble(load_u64(value));
    case P_I128: return hash_bytes(value, sizeof(Uuid));
    default: break;
    }
    const StrView *bytes = value;
    ASSERT(type->phys == P_STR);
    return family == OID_TEXT ? hash_text(bytes) : hash_bytes(strview_ptr(bytes), bytes->len);
}

uint32_t shard_of_key(const ValueType *type, const void *value, uint32_t n_shards)
{
    ASSERT(n_shards >= 1 && n_shards <= SHARDS_MAX);
    return value == NULL ? 0 : (uint32_t)((hash_key(type, value) >> 32) * n_shards >> 32);
}
