/*
 * types/compare.c: comparison operators, and the order, equality, hash and memcmp key of every type.
 *
 * Key idea: what a type's values mean for order is told by an OrderKind; the comparison operators of all types are made
 * from six loops per kind. Signed and unsigned integers, floats (NaN greatest), strings (by bytes or by collator), bpchar (without
 * trailing blanks), numeric, interval, timetz, arrays.
 */
#include <math.h>

#include "base/rng.h"
#include "types/array/array.h"
#include "types/io.h"
#include "types/kernels.h"
#include "types/ops.h"
#include "types/numeric/num_kernels.h"
#include "types/array/record.h"
#include "types/text/collator.h"

/* ---- scalar orders ---- */

static uint32_t bpchar_len(const StrView *v)
{
    const char *p = strview_ptr(v);
    uint32_t len = v->len;
    for (; len >= sizeof(uint64_t); len -= (uint32_t)sizeof(uint64_t)) {
        const uint64_t others = load_u64(p + len - sizeof(uint64_t)) ^ UINT64_C(0x2020202020202020);
        if (others != 0) {
            return len - (uint32_t)__builtin_clzll(others) / 8;
        }
    }
    while (len > 0 && p[len - 1] == ' ') {
        len--;
    }
    return len;
}

static int bpchar_cmp(const StrView *a, const StrView *b)
{
    uint32_t na = bpchar_len(a);
    uint32_t nb = bpchar_len(b);
    int c = memcmp(strview_ptr(a), strview_ptr(b), na < nb ? na : nb);
    return c != 0 ? c : (na > nb) - (na < nb);
}

/* Microseconds with 30-day months and 24-hour days. */
static inline Int128 interval_span(const Interval *v)
{
    return (Int128)v->time_us + (Int128)((int64_t)v->months * 30 + v->days) * INT64_C(86400000000);
}

static inline int cmp_f64(double a, double b)
{
    if (isnan(a) || isnan(b)) {
        return isnan(a) - isnan(b);
    }
    return (a > b) - (a < b);
}

static int cmp_timetz(const TimeTz *a, const TimeTz *b)
{
    int64_t ta = a->time_us + (int64_t)a->zone_s * 1000000;
    int64_t tb = b->time_us + (int64_t)b->zone_s * 1000000;
    return ta != tb ? (ta > tb) - (ta < tb) : (a->zone_s > b->zone_s) - (a->zone_s < b->zone_s);
}

#define THREE_WAY(a, b) (((a) > (b)) - ((a) < (b)))
#define CMP_FN(name, T)                                                                                                \
    static int name(const ValueType *t, const void *a, const void *b)                                                  \
    {                                                                                                                  \
        (void)t;                                                                                                       \
        return THREE_WAY(*(const T *)a, *(const T *)b);                                                                \
    }
CMP_FN(cmp_u8, uint8_t)
CMP_FN(cmp_i16, int16_t)
CMP_FN(cmp_i32, int32_t)
CMP_FN(cmp_u32, uint32_t)
CMP_FN(cmp_i64, int64_t)
CMP_FN(cmp_u64, uint64_t)

static int cmp_f32_values(const ValueType *t, const void *a, const void *b)
{
    (void)t;
    return cmp_f64((double)*(const float *)a, (double)*(const float *)b);
}
static int cmp_f64_values(const ValueType *t, const void *a, const void *b)
{
    (void)t;
    return cmp_f64(*(const double *)a, *(const double *)b);
}
int cmp_bytes(const ValueType *t, const void *a, const void *b)
{
    (void)t;
    return strview_cmp(a, b);
}
static int cmp_blanks(const ValueType *t, const void *a, const void *b)
{
    (void)t;
    return bpchar_cmp(a, b);
}
/* Of the types that have a collation, those that are strings and not arrays. */
static bool is_text(Oid oid)
{
    return oid == OID_TEXT || oid == OID_VARCHAR || oid == OID_NAME || oid == OID_BPCHAR;
}
/* What a collator is given. */
static Str collated_text(const ValueType *t, const StrView *v)
{
    return (Str){strview_ptr(v), t->oid == OID_BPCHAR ? bpchar_len(v) : v->len};
}
static int cmp_collated(const ValueType *t, const void *a, const void *b)
{
    return collator_compare(t->collator, collated_text(t, a), collated_text(t, b));
}
static int cmp_uuid(const ValueType *t, const void *a, const void *b)
{
    (void)t;
    return memcmp(a, b, 16);
}
static int cmp_interval(const ValueType *t, const void *a, const void *b)
{
    (void)t;
    return THREE_WAY(interval_span(a), interval_span(b));
}
static int cmp_timetz_values(const ValueType *t, const void *a, const void *b)
{
    (void)t;
    return cmp_timetz(a, b);
}
static int cmp_numeric(const ValueType *t, const void *a, const void *b)
{
    if (t->phys == P_STR) {
        int c = num_view_cmp(a, b);
        return THREE_WAY(c, 0);
    }
    bool na = num_fixed_is_nan(t, a);
    bool nb = num_fixed_is_nan(t, b);
    return na || nb ? na - nb : THREE_WAY(num_fixed_value(t, a), num_fixed_value(t, b));
}

CompareFn *type_compare(const ValueType *t)
{
    if (collator_order(t->collator) != NULL && is_text(t->oid)) {
        return cmp_collated;
    }
    switch (t->oid) {
    case OID_BOOL:
    case OID_CHAR: return cmp_u8;
    case OID_INT2: return cmp_i16;
    case OID_INT4:
    case OID_DATE: return cmp_i32;
    case OID_INT8:
    case OID_MONEY:
    case OID_TIME:
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ: return cmp_i64;
    case OID_TID:
    case OID_XID8:
    case OID_PG_LSN: return cmp_u64;
    case OID_FLOAT4: return cmp_f32_values;
    case OID_FLOAT8: return cmp_f64_values;
    case OID_TEXT:
    case OID_VARCHAR:
    case OID_NAME:
    case OID_BYTEA:
    case OID_UNKNOWN:
    case OID_CSTRING:
    case OID_PG_NODE_TREE:
    case OID_ACLITEM: return cmp_bytes;
    case OID_BPCHAR: return cmp_blanks;
    case OID_NUMERIC: return cmp_numeric;
    case OID_UUID: return cmp_uuid;
    case OID_INET:
    case OID_CIDR: return inet_compare;
    case OID_BIT:
    case OID_VARBIT: return bits_compare;
    case OID_INTERVAL: return cmp_interval;
    case OID_TIMETZ: return cmp_timetz_values;
    case OID_RECORD: return record_compare;
    default: break;
    }
    if (type_ops(t->oid) != NULL) {
        return type_ops(t->oid)->compare;
    }
    if (type_is_unsigned_i32(t->oid)) {
        return cmp_u32; /* xid and cid have only equality in SQL; an order serves our own sorts */
    }
    return type_is_enum(t->oid) ? cmp_bytes : type_element(t->oid) != 0 ? array_compare : NULL;
}

/* ---- hashing ---- */

#define HASH_NULL UINT64_C(0x9ae16a3b2f90404f)

/* Both halves of a product. The words go in a second time, or a factor of zero would lose the other one. */
static inline uint64_t fold_words(uint64_t a, uint64_t b)
{
    const UInt128 product = (UInt128)(a ^ UINT64_C(0xa0761d6478bd642f)) * (b ^ UINT64_C(0xe7037ed1a0b428db));
    return ((uint64_t)product ^ (uint64_t)(product >> 64)) + (a ^ b);
}

/* Of 8 bytes or more. One multiplication for 16 bytes; the last words may overlap those before them. */
static inline __attribute__((always_inline)) uint64_t hash_bytes(const char *p, size_t len)
{
    const char *end = p + len;
    const char *last = len > 16 ? end - 16 : p;
    uint64_t h = len * SPLITMIX_STEP;
    for (; p < last; p += 16) {
        h = fold_words(load_u64(p), load_u64(p + 8) ^ h);
    }
    return mix64(fold_words(load_u64(last), load_u64(end - 8) ^ h));
}

/* A string of up to 12 bytes is its view (V1): one multiplication folds both words. */
static inline __attribute__((always_inline)) uint64_t hash_string(const StrView *v)
{
    uint64_t w[2];
    if (v->len > STRVIEW_INLINE) {
        return hash_bytes(v->ptr, v->len);
    }
    memcpy(w, v, sizeof w);
    UInt128 product = (UInt128)(w[0] ^ UINT64_C(0xa0761d6478bd642f)) * (w[1] ^ UINT64_C(0xe7037ed1a0b428db));
    return (uint64_t)product ^ (uint64_t)(product >> 64);
}

/* Blanks at the end do not count. */
static inline uint64_t hash_bpchar(const StrView *v)
{
    const char *p = strview_ptr(v);
    if (v->len == 0 || p[v->len - 1] != ' ') {
        return hash_string(v);
    }
    StrView stripped = strview_make(p, bpchar_len(v));
    return hash_string(&stripped);
}

static uint64_t hash_f64(double v)
{
    uint64_t bits;
    if (isnan(v)) {
        return mix64(0x7ff8000000000000);
    }
    v = v == 0 ? 0 : v; /* -0 = 0 */
    memcpy(&bits, &v, sizeof bits);
    return mix64(bits);
}

static uint64_t hash_numeric(const ValueType *t, const void *v)
{
    if (t->phys != P_STR) {
        Num nan = {.kind = NUM_NAN};
        return num_fixed_is_nan(t, v) ? num_hash(&nan) : num_hash_i128(num_fixed_value(t, v), t->scale);
    }
    const StrView *view = v;
    if (view->len == 2 * sizeof(uint32_t) && load_u32(view->inl) == 0) { /* a whole number of one limb (numeric.h) */
        return num_hash_i128(load_u32(view->inl + sizeof(uint32_t)), 0);
    }
    Num x;
    uint32_t scratch[64];
    num_peek(v, &x, scratch, ARRAY_LEN(scratch));
    return num_hash(&x);
}

static uint64_t hash_value(const ValueType *t, const void *v)
{
    if (!collator_is_deterministic(t->collator) && is_text(t->oid)) {
        return collator_hash(t->collator, collated_text(t, v));
    }
    switch (t->oid) {
    case OID_FLOAT4: return hash_f64((double)*(const float *)v);
    case OID_FLOAT8: return hash_f64(*(const double *)v);
    case OID_NUMERIC: return hash_numeric(t, v);
    case OID_BPCHAR: return hash_bpchar(v);
    case OID_INTERVAL: {
        Int128 span = interval_span(v);
        return mix64((uint64_t)span ^ mix64((uint64_t)((UInt128)span >> 64)));
    }
    case OID_TIMETZ:
        return mix64((uint64_t)((const TimeTz *)v)->time_us ^ mix64((uint64_t)((const TimeTz *)v)->zone_s));
    case OID_RECORD: return record_hash(t, v);
    default: break;
    }
    const TypeOps *ops = type_ops(t->oid);
    if (ops != NULL && ops->hash != NULL) {
        return ops->hash(t, v);
    }
    switch (t->phys) {
    case P_BOOL: return mix64(*(const uint8_t *)v);
    case P_I16: return mix64((uint64_t)(int64_t) * (const int16_t *)v);
    case P_I32:
        return mix64(type_is_unsigned_i32(t->oid) ? *(const uint32_t *)v : (uint64_t)(int64_t) * (const int32_t *)v);
    case P_I64: return mix64(*(const uint64_t *)v);
    case P_I128: return hash_bytes(v, 16);
    default: return type_element(t->oid) != 0 ? array_hash(t, v) : hash_string(v);
    }
}

static inline void put_hash(uint64_t *hashes, uint32_t row, bool combine, uint64_t h)
{
    /* Both are mixed already. The rotation and the product keep (a, b) apart from (b, a), and (a, a) from (b, b). */
    hashes[row] = combine ? (hashes[row] << 27 | hashes[row] >> 37) * SPLITMIX_STEP + h : h;
}

#define HASH_LOOP(T, hash)                                                                                             \
    for (uint32_t i = 0; i < n; i++) {                                                                                 \
        uint32_t row = sel_row(sel, i);                                                                                \
        const T *value = (const T *)data + row;                                                                        \
        put_hash(out, row, combine, nulls != NULL && (nulls[row / 64] >> (row % 64) & 1) ? HASH_NULL : (hash));        \
    }                                                                                                                  \
    return true

/* The types that keys mostly have; false: another one. */
static inline __attribute__((always_inline)) bool hash_common(const ValueType *t, const void *data,
                                                              const uint64_t *nulls, const uint16_t *sel, uint32_t n,
                                                              bool combine, uint64_t *out)
{
    switch (t->oid) {
    case OID_BOOL: HASH_LOOP(uint8_t, mix64(*value));
    case OID_INT2: HASH_LOOP(int16_t, mix64((uint64_t)(int64_t)*value));
    case OID_INT4:
    case OID_DATE: HASH_LOOP(int32_t, mix64((uint64_t)(int64_t)*value));
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ:
    case OID_INT8: HASH_LOOP(int64_t, mix64((uint64_t)*value));
    case OID_TEXT:
    case OID_VARCHAR: HASH_LOOP(StrView, hash_string(value));
    case OID_BPCHAR: HASH_LOOP(StrView, hash_bpchar(value));
    default: return false;
    }
}

void type_hash(const ValueType *t, const Vector *v, const uint16_t *sel, uint32_t n, bool combine, uint64_t *out)
{
    if (v->kind == VEC_FLAT && collator_is_deterministic(t->collator) &&
        (v->nulls == NULL ? hash_common(t, v->data, NULL, sel, n, combine, out)
                          : hash_common(t, v->data, v->nulls, sel, n, combine, out))) {
        return;
    }
    if (v->kind == VEC_CONSTANT) {
        const uint64_t h = vec_is_null(v, 0) ? HASH_NULL : hash_value(t, v->data);
        for (uint32_t i = 0; i < n; i++) {
            put_hash(out, sel_row(sel, i), combine, h);
        }
        return;
    }
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        put_hash(out, row, combine, vec_is_null(v, row) ? HASH_NULL : hash_value(t, vec_at(v, row)));
    }
}

bool type_is_hashable(Oid oid)
{
    ValueType t = value_type_of(oid);
    return type_compare(&t) != NULL;
}

/* ---- memcmp keys ---- */

static void key_bytes(StrBuf *out, uint64_t v, unsigned bytes)
{
    char b[8];
    store_be64(b, v);
    strbuf_append(out, b + 8 - bytes, bytes);
}

static void key_f64(StrBuf *out, double v)
{
    uint64_t bits;
    v = v == 0 ? 0 : v;
    memcpy(&bits, &v, sizeof bits);
    if (isnan(v)) {
        bits = UINT64_C(0x7fffffffffffffff);
    }
    /* Positive: set the sign bit; negative: complement, so that larger magnitudes come first. */
    bits = bits >> 63 ? ~bits : bits | UINT64_C(1) << 63;
    key_bytes(out, bits, 8);
}

/* Text has no zero bytes (V2): one zero byte ends it below every extension. */
static void key_text(StrBuf *out, const char *p, size_t len)
{
    strbuf_append(out, p, len);
    strbuf_putc(out, 0);
}

/* Any bytes: 00 becomes 00 FF, the end is 00 01. */
static void key_bytea(StrBuf *out, const char *p, size_t len)
{
    const char *end = p + len;
    while (p < end) {
        const char *zero = memchr(p, 0, (size_t)(end - p));
        const char *stop = zero != NULL ? zero : end;
        strbuf_append(out, p, (size_t)(stop - p));
        if (zero != NULL) {
            strbuf_append(out, "\0\xff", 2);
            stop++;
        }
        p = stop;
    }
    strbuf_append(out, "\0\x01", 2);
}

static void key_numeric(const ValueType *t, const void *v, StrBuf *out)
{
    if (t->phys != P_STR) {
        bool nan = num_fixed_is_nan(t, v);
        num_key_i128(nan ? 0 : num_fixed_value(t, v), t->scale, nan, out);
        return;
    }
    Num x;
    uint32_t scratch[64];
    num_peek(v, &x, scratch, ARRAY_LEN(scratch));
    num_key(&x, out);
}

static void key_i128(StrBuf *out, Int128 v)
{
    key_bytes(out, (uint64_t)((UInt128)v >> 64) ^ UINT64_C(1) << 63, 8);
    key_bytes(out, (uint64_t)v, 8);
}

void type_key(const ValueType *t, const void *v, StrBuf *out)
{
    const TimeTz *tz = v;
    if (collator_order(t->collator) != NULL && is_text(t->oid)) {
        collator_key(t->collator, collated_text(t, v), out);
        return;
    }
    switch (t->oid) {
    case OID_FLOAT4: key_f64(out, (double)*(const float *)v); return;
    case OID_FLOAT8: key_f64(out, *(const double *)v); return;
    case OID_NUMERIC: key_numeric(t, v, out); return;
    case OID_BPCHAR: key_text(out, strview_ptr(v), bpchar_len(v)); return;
    case OID_BYTEA: key_bytea(out, strview_ptr(v), ((const StrView *)v)->len); return;
    case OID_BIT:
    case OID_VARBIT: /* the bits, then how many they are */
        key_bytea(out, strview_ptr(v) + 4, ((const StrView *)v)->len - 4);
        strbuf_append(out, strview_ptr(v), 4);
        return;
    case OID_INTERVAL: key_i128(out, interval_span(v)); return;
    case OID_RECORD: record_key(t, v, out); return;
    case OID_INET:
    case OID_CIDR: inet_key(v, out); return;
    case OID_TIMETZ:
        key_bytes(out, (uint64_t)(tz->time_us + (int64_t)tz->zone_s * 1000000) ^ UINT64_C(1) << 63, 8);
        key_bytes(out, (uint32_t)tz->zone_s ^ UINT32_C(1) << 31, 4);
        return;
    default: break;
    }
    const TypeOps *ops = type_ops(t->oid);
    if (ops != NULL && ops->key != NULL) {
        ops->key(t, v, out);
        return;
    }
    switch (t->phys) {
    case P_BOOL: key_bytes(out, *(const uint8_t *)v, 1); return;
    case P_I16: key_bytes(out, *(const uint16_t *)v ^ 0x8000u, 2); return;
    case P_I32: key_bytes(out, *(const uint32_t *)v ^ (type_is_unsigned_i32(t->oid) ? 0 : 0x80000000u), 4); return;
    case P_I64:
        key_bytes(out, *(const uint64_t *)v ^ (type_is_unsigned_i64(t->oid) ? 0 : UINT64_C(1) << 63), 8);
        return;
    case P_I128: strbuf_append(out, v, 16); return;
    default: break;
    }
    if (type_element(t->oid) != 0) {
        array_key(t, v, out);
    } else {
        key_text(out, strview_ptr(v), ((const StrView *)v)->len);
    }
}

bool type_has_key(Oid oid)
{
    return type_is_hashable(oid);
}

/* ---- operator kernels ---- */

/* Six loops over plain values; flat/flat and flat/constant without masks, for the vectorizer. */
#define PLAIN_OP(name, TA, TB, TC, op)                                                                                 \
    KERNEL_FN(name)                                                                                                    \
    {                                                                                                                  \
        const TA *restrict x = args[0]->data;                                                                          \
        const TB *restrict y = args[1]->data;                                                                          \
        uint8_t *restrict r = out->data;                                                                               \
        const uint32_t mx = vec_mask(args[0]);                                                                         \
        const uint32_t my = vec_mask(args[1]);                                                                         \
        (void)fx;                                                                                                      \
        if (sel == NULL && mx != 0 && my != 0) {                                                                       \
            for (uint32_t i = 0; i < n; i++) {                                                                         \
                r[i] = (TC)x[i] op(TC) y[i];                                                                           \
            }                                                                                                          \
        } else if (sel == NULL && mx != 0) {                                                                           \
            const TC c = (TC)y[0];                                                                                     \
            for (uint32_t i = 0; i < n; i++) {                                                                         \
                r[i] = (TC)x[i] op c;                                                                                  \
            }                                                                                                          \
        } else {                                                                                                       \
            for (uint32_t i = 0; i < n; i++) {                                                                         \
                const uint32_t row = sel_row(sel, i);                                                                  \
                r[row] = (TC)x[row & mx] op(TC) y[row & my];                                                           \
            }                                                                                                          \
        }                                                                                                              \
        return ST_OK;                                                                                                  \
    }

#define PLAIN(p, TA, TB, TC)                                                                                           \
    PLAIN_OP(k_##p##eq, TA, TB, TC, ==)                                                                                \
    PLAIN_OP(k_##p##ne, TA, TB, TC, !=)                                                                                \
    PLAIN_OP(k_##p##lt, TA, TB, TC, <)                                                                                 \
    PLAIN_OP(k_##p##le, TA, TB, TC, <=)                                                                                \
    PLAIN_OP(k_##p##gt, TA, TB, TC, >)                                                                                 \
    PLAIN_OP(k_##p##ge, TA, TB, TC, >=)

PLAIN(u8, uint8_t, uint8_t, uint8_t)
PLAIN(i16, int16_t, int16_t, int16_t)
PLAIN(i32, int32_t, int32_t, int32_t)
PLAIN(u32, uint32_t, uint32_t, uint32_t)
PLAIN(i64, int64_t, int64_t, int64_t)
PLAIN(u64, uint64_t, uint64_t, uint64_t)
PLAIN(i16i32, int16_t, int32_t, int32_t)
PLAIN(i32i16, int32_t, int16_t, int32_t)
PLAIN(i16i64, int16_t, int64_t, int64_t)
PLAIN(i64i16, int64_t, int16_t, int64_t)
PLAIN(i32i64, int32_t, int64_t, int64_t)
PLAIN(i64i32, int64_t, int32_t, int64_t)
PLAIN_OP(k_xidint4eq, uint32_t, uint32_t, uint32_t, ==)

/* Comparison through an expression of a and b that is < 0, 0 or > 0. */
#define BY_SIGN(p, TA, TB, cmp)                                                                                        \
    KERNEL2(k_##p##eq, TA, TB, uint8_t, r = (cmp) == 0;)                                                               \
    KERNEL2(k_##p##ne, TA, TB, uint8_t, r = (cmp) != 0;)                                                               \
    KERNEL2(k_##p##lt, TA, TB, uint8_t, r = (cmp) < 0;)                                                                \
    KERNEL2(k_##p##le, TA, TB, uint8_t, r = (cmp) <= 0;)                                                               \
    KERNEL2(k_##p##gt, TA, TB, uint8_t, r = (cmp) > 0;)                                                                \
    KERNEL2(k_##p##ge, TA, TB, uint8_t, r = (cmp) >= 0;)

/* Floats branch-free: NaN is above all, equal to itself. */
#define FLOAT_CMP(p, TA, TB)                                                                                           \
    KERNEL2(k_##p##eq, TA, TB, uint8_t, r = (uint8_t)(((double)a == (double)b) | ((a != a) & (b != b)));)              \
    KERNEL2(k_##p##ne, TA, TB, uint8_t, r = (uint8_t) !(((double)a == (double)b) | ((a != a) & (b != b)));)            \
    KERNEL2(k_##p##lt, TA, TB, uint8_t, r = (uint8_t)(((double)a < (double)b) | ((a == a) & (b != b)));)               \
    KERNEL2(k_##p##le, TA, TB, uint8_t, r = (uint8_t)(((double)a <= (double)b) | (b != b));)                           \
    KERNEL2(k_##p##gt, TA, TB, uint8_t, r = (uint8_t)(((double)a > (double)b) | ((a != a) & (b == b)));)               \
    KERNEL2(k_##p##ge, TA, TB, uint8_t, r = (uint8_t)(((double)a >= (double)b) | (a != a));)
FLOAT_CMP(float4, float, float)
FLOAT_CMP(float8, double, double)
FLOAT_CMP(float48, float, double)
FLOAT_CMP(float84, double, float)

/*
 * An operator on strings is two loops: name_bytes, and one for an ICU collator, in which `c` is the order of a and b. The
 * collator is that of both operands (bind/derive/collation.h).
 */
#define STRING_OP(name, is_bytewise, TR, of_bytes, of_order)                                                           \
    KERNEL2(name##_bytes, StrView, StrView, TR, r = (of_bytes);)                                                       \
    KERNEL2(name##_collated, StrView, StrView, TR, const int c = cmp_collated(&fx->call->args[0], &a, &b);             \
            FAIL_IF(ctx_work(fx->cx, a.len + WORK_CACHE_MISS)); r = (of_order);)                                       \
    KERNEL_FN(name)                                                                                                    \
    {                                                                                                                  \
        return is_bytewise(fx->call->args[0].collator) ? name##_bytes(fx, args, sel, n, out)                           \
                                                       : name##_collated(fx, args, sel, n, out);                       \
    }
#define ORDERS_BYTES(collator) (collator_order(collator) == NULL)
#define STRING_EQ(name, of_bytes, op) STRING_OP(name, collator_is_deterministic, uint8_t, of_bytes, c op 0)
#define STRING_ORDER(name, cmp, op) STRING_OP(name, ORDERS_BYTES, uint8_t, cmp(&a, &b) op 0, c op 0)
#define STRING_PICK(name, cmp, op) STRING_OP(name, ORDERS_BYTES, StrView, cmp(&a, &b) op 0 ? a : b, c op 0 ? a : b)

static inline int sign_of(int c)
{
    return THREE_WAY(c, 0);
}

STRING_EQ(k_texteq, strview_eq(&a, &b), ==)
STRING_EQ(k_textne, !strview_eq(&a, &b), !=)
STRING_ORDER(k_text_lt, strview_cmp, <)
STRING_ORDER(k_text_le, strview_cmp, <=)
STRING_ORDER(k_text_gt, strview_cmp, >)
STRING_ORDER(k_text_ge, strview_cmp, >=)
STRING_OP(k_text_cmp, ORDERS_BYTES, int32_t, sign_of(strview_cmp(&a, &b)), sign_of(c))
STRING_PICK(k_text_larger, strview_cmp, >)
STRING_PICK(k_text_smaller, strview_cmp, <)
KERNEL2(k_starts_with, StrView, StrView, uint8_t,
        r = a.len >= b.len && memcmp(strview_ptr(&a), strview_ptr(&b), b.len) == 0;)
STRING_EQ(k_bpchareq, bpchar_cmp(&a, &b) == 0, ==)
STRING_EQ(k_bpcharne, bpchar_cmp(&a, &b) != 0, !=)
STRING_ORDER(k_bpcharlt, bpchar_cmp, <)
STRING_ORDER(k_bpcharle, bpchar_cmp, <=)
STRING_ORDER(k_bpchargt, bpchar_cmp, >)
STRING_ORDER(k_bpcharge, bpchar_cmp, >=)
STRING_OP(k_bpchar_cmp, ORDERS_BYTES, int32_t, sign_of(bpchar_cmp(&a, &b)), sign_of(c))
STRING_PICK(k_bpchar_larger, bpchar_cmp, >=)
STRING_PICK(k_bpchar_smaller, bpchar_cmp, <=)
BY_SIGN(uuid_, Uuid, Uuid, memcmp(&a, &b, 16))
KERNEL2(k_uuid_cmp, Uuid, Uuid, int32_t, int c = memcmp(&a, &b, 16); r = THREE_WAY(c, 0);)
BY_SIGN(interval_, Interval, Interval, THREE_WAY(interval_span(&a), interval_span(&b)))
KERNEL2(k_interval_cmp, Interval, Interval, int32_t, r = THREE_WAY(interval_span(&a), interval_span(&b));)
KERNEL2(k_interval_larger, Interval, Interval, Interval, r = interval_span(&a) > interval_span(&b) ? a : b;)
KERNEL2(k_interval_smaller, Interval, Interval, Interval, r = interval_span(&a) < interval_span(&b) ? a : b;)
BY_SIGN(timetz_, TimeTz, TimeTz, cmp_timetz(&a, &b))
KERNEL2(k_timetz_cmp, TimeTz, TimeTz, int32_t, r = cmp_timetz(&a, &b);)
KERNEL2(k_timetz_larger, TimeTz, TimeTz, TimeTz, r = cmp_timetz(&a, &b) > 0 ? a : b;)
KERNEL2(k_timetz_smaller, TimeTz, TimeTz, TimeTz, r = cmp_timetz(&a, &b) < 0 ? a : b;)

/* Elements of some types, such as json, have no order among each other. */
#define ARRAY_OP(name, equality, op)                                                                                   \
    KERNEL2(k_array_##name, StrView, StrView, uint8_t,                                                                 \
            FAIL_IF(record_check_comparable(fx, &fx->call->args[0], &a, &b, equality));                                \
            r = array_compare(&fx->call->args[0], &a, &b) op 0;)
ARRAY_OP(eq, true, ==)
ARRAY_OP(ne, true, !=)
ARRAY_OP(lt, false, <)
ARRAY_OP(le, false, <=)
ARRAY_OP(gt, false, >)
ARRAY_OP(ge, false, >=)
KERNEL2(k_btarraycmp, StrView, StrView, int32_t, r = array_compare(&fx->call->args[0], &a, &b);)
KERNEL2(k_array_larger, StrView, StrView, StrView, r = array_compare(&fx->call->args[0], &a, &b) > 0 ? a : b;)
KERNEL2(k_array_smaller, StrView, StrView, StrView, r = array_compare(&fx->call->args[0], &a, &b) < 0 ? a : b;)

#define LARGER(p, T)                                                                                                   \
    KERNEL2(k_##p##_larger, T, T, T, r = a > b ? a : b;)                                                               \
    KERNEL2(k_##p##_smaller, T, T, T, r = a < b ? a : b;)
LARGER(i32, int32_t)
LARGER(u32, uint32_t)
LARGER(i64, int64_t)
LARGER(u64, uint64_t)

#define BT_CMP(p, TA, TB) KERNEL2(k_bt##p, TA, TB, int32_t, r = THREE_WAY(a, b);)
BT_CMP(u8, uint8_t, uint8_t)
BT_CMP(i16, int16_t, int16_t)
BT_CMP(i32, int32_t, int32_t)
BT_CMP(u32, uint32_t, uint32_t)
BT_CMP(i64, int64_t, int64_t)
BT_CMP(u64, uint64_t, uint64_t)
BT_CMP(i16i32, int16_t, int32_t)
BT_CMP(i32i16, int32_t, int16_t)
BT_CMP(i16i64, int16_t, int64_t)
BT_CMP(i64i16, int64_t, int16_t)
BT_CMP(i32i64, int32_t, int64_t)
BT_CMP(i64i32, int64_t, int32_t)
KERNEL2(k_btfloat8, double, double, int32_t, r = cmp_f64(a, b);)
KERNEL2(k_btfloat4, float, float, int32_t, r = cmp_f64((double)a, (double)b);)
KERNEL2(k_btfloat48, float, double, int32_t, r = cmp_f64((double)a, b);)
KERNEL2(k_btfloat84, double, float, int32_t, r = cmp_f64(a, (double)b);)

#define SIX(sql, p)                                                                                                    \
    K(sql "eq", k_##p##eq, KERNEL_TOTAL), K(sql "ne", k_##p##ne, KERNEL_TOTAL), K(sql "lt", k_##p##lt, KERNEL_TOTAL),  \
        K(sql "le", k_##p##le, KERNEL_TOTAL), K(sql "gt", k_##p##gt, KERNEL_TOTAL),                                    \
        K(sql "ge", k_##p##ge, KERNEL_TOTAL)
/* The same for kernels that follow string pointers. */
#define SIX_STR(sql, p)                                                                                                \
    K(sql "eq", k_##p##eq), K(sql "ne", k_##p##ne), K(sql "lt", k_##p##lt), K(sql "le", k_##p##le),                    \
        K(sql "gt", k_##p##gt), K(sql "ge", k_##p##ge)
#define KT(sql, kernel) K(sql, kernel, KERNEL_TOTAL)

/* clang-format off */
KERNEL_LIST(compare_kernel_list,
    SIX("bool", u8), SIX("char", u8), SIX("int2", i16), SIX("int4", i32), SIX("int8", i64), SIX("int24", i16i32),
    SIX("int42", i32i16), SIX("int28", i16i64), SIX("int82", i64i16), SIX("int48", i32i64), SIX("int84", i64i32),
    SIX("oid", u32), SIX("float4", float4), SIX("float8", float8), SIX("float48", float48), SIX("float84", float84),
    SIX("date_", i32), SIX("time_", i64), SIX("timestamp_", i64), SIX("tid", u64), SIX("pg_lsn_", u64), SIX("xid8", u64),
    SIX("uuid_", uuid_), SIX("interval_", interval_), SIX("timetz_", timetz_), SIX_STR("bpchar", bpchar),
    SIX_STR("array_", array_),
    KT("xideq", k_u32eq), KT("xidneq", k_u32ne), KT("cideq", k_u32eq),
    K("texteq", k_texteq), K("textne", k_textne), K("text_lt", k_text_lt), K("text_le", k_text_le),
    K("text_gt", k_text_gt), K("text_ge", k_text_ge), K("bttextcmp", k_text_cmp, FN_COLLATES_ORDER), K("text_larger", k_text_larger, FN_COLLATES_ORDER),
    K("text_smaller", k_text_smaller, FN_COLLATES_ORDER), K("text_starts_with", k_starts_with, FN_COLLATES_SEARCH),
    K("text_pattern_lt", k_text_lt_bytes), K("text_pattern_le", k_text_le_bytes), K("text_pattern_gt", k_text_gt_bytes),
    K("text_pattern_ge", k_text_ge_bytes), K("bttext_pattern_cmp", k_text_cmp_bytes),
    K("bpchar_pattern_lt", k_bpcharlt_bytes), K("bpchar_pattern_le", k_bpcharle_bytes), K("bpchar_pattern_gt", k_bpchargt_bytes),
    K("bpchar_pattern_ge", k_bpcharge_bytes), K("btbpchar_pattern_cmp", k_bpchar_cmp_bytes),
    K("bpcharcmp", k_bpchar_cmp), K("bpchar_larger", k_bpchar_larger, FN_COLLATES_ORDER), K("bpchar_smaller", k_bpchar_smaller, FN_COLLATES_ORDER),
    K("nameeq", k_texteq), K("namene", k_textne), K("namelt", k_text_lt), K("namele", k_text_le),
    K("namegt", k_text_gt), K("namege", k_text_ge), K("btnamecmp", k_text_cmp), K("btnametextcmp", k_text_cmp, FN_COLLATES_ORDER),
    K("bttextnamecmp", k_text_cmp),
    K("nameeqtext", k_texteq), K("namenetext", k_textne), K("namelttext", k_text_lt), K("nameletext", k_text_le),
    K("namegttext", k_text_gt), K("namegetext", k_text_ge), K("texteqname", k_texteq), K("textnename", k_textne),
    K("textltname", k_text_lt), K("textlename", k_text_le), K("textgtname", k_text_gt), K("textgename", k_text_ge),
    K("byteaeq", k_texteq), K("byteane", k_textne), K("bytealt", k_text_lt), K("byteale", k_text_le),
    K("byteagt", k_text_gt), K("byteage", k_text_ge), K("byteacmp", k_text_cmp),
    SIX("cash_", i64), KT("cash_cmp", k_bti64), KT("cashlarger", k_i64_larger), KT("cashsmaller", k_i64_smaller),
    K("macaddr_eq", k_texteq), K("macaddr_ne", k_textne), K("macaddr_lt", k_text_lt), K("macaddr_le", k_text_le),
    K("macaddr_gt", k_text_gt), K("macaddr_ge", k_text_ge), K("macaddr_cmp", k_text_cmp),
    K("macaddr8_eq", k_texteq), K("macaddr8_ne", k_textne), K("macaddr8_lt", k_text_lt), K("macaddr8_le", k_text_le),
    K("macaddr8_gt", k_text_gt), K("macaddr8_ge", k_text_ge), K("macaddr8_cmp", k_text_cmp),
    K("enum_eq", k_texteq), K("enum_ne", k_textne), K("enum_lt", k_text_lt), K("enum_le", k_text_le),
    K("enum_gt", k_text_gt), K("enum_ge", k_text_ge), K("enum_cmp", k_text_cmp), K("enum_larger", k_text_larger),
    K("enum_smaller", k_text_smaller), K("oidvectoreq", k_array_eq),
    K("oidvectorne", k_array_ne), K("oidvectorlt", k_array_lt), K("oidvectorle", k_array_le),
    K("oidvectorgt", k_array_gt), K("oidvectorge", k_array_ge), K("btoidvectorcmp", k_btarraycmp),
    KT("btboolcmp", k_btu8), KT("btcharcmp", k_btu8), KT("btint2cmp", k_bti16), KT("btint4cmp", k_bti32),
    KT("btint8cmp", k_bti64), KT("btint24cmp", k_bti16i32), KT("btint42cmp", k_bti32i16), KT("btint28cmp", k_bti16i64),
    KT("btint82cmp", k_bti64i16), KT("btint48cmp", k_bti32i64), KT("btint84cmp", k_bti64i32), KT("btoidcmp", k_btu32),
    KT("btfloat8cmp", k_btfloat8), KT("btfloat4cmp", k_btfloat4), KT("btfloat48cmp", k_btfloat48),
    KT("btfloat84cmp", k_btfloat84), KT("date_cmp", k_bti32), KT("time_cmp", k_bti64), KT("timestamp_cmp", k_bti64),
    KT("bttidcmp", k_btu64), KT("pg_lsn_cmp", k_btu64), KT("xid8cmp", k_btu64), KT("uuid_cmp", k_uuid_cmp),
    KT("interval_cmp", k_interval_cmp), KT("timetz_cmp", k_timetz_cmp), K("btarraycmp", k_btarraycmp),
    KT("date_larger", k_i32_larger), KT("date_smaller", k_i32_smaller), KT("oidlarger", k_u32_larger),
    KT("oidsmaller", k_u32_smaller), KT("time_larger", k_i64_larger), KT("time_smaller", k_i64_smaller),
    KT("timestamp_larger", k_i64_larger), KT("timestamp_smaller", k_i64_smaller), KT("tidlarger", k_u64_larger),
    KT("tidsmaller", k_u64_smaller), KT("pg_lsn_larger", k_u64_larger), KT("pg_lsn_smaller", k_u64_smaller),
    KT("xid8_larger", k_u64_larger), KT("xid8_smaller", k_u64_smaller), KT("interval_larger", k_interval_larger),
    KT("interval_smaller", k_interval_smaller), KT("timetz_larger", k_timetz_larger),
    KT("timetz_smaller", k_timetz_smaller), K("array_larger", k_array_larger, FN_COLLATES_ORDER), K("array_smaller", k_array_smaller, FN_COLLATES_ORDER),
    KT("xideqint4", k_xidint4eq), KT("xidneqint4", k_u32ne))
/* clang-format on */
