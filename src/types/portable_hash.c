/*
 * types/portable_hash.c: the extended hash functions of PostgreSQL's default hash operator classes.
 *
 * PostgreSQL hashes an enum by the OID of its label, which no dump preserves; here its key is hashed.
 */
#include "types/portable_hash.h"

#include <math.h>

#include "base/try.h"
#include "types/array/array.h"
#include "types/kernels.h"
#include "types/text/collator.h"
#include "types/text/database_bytes.h"

enum { OID_MACADDR_6 = 829, OID_MACADDR_8 = 774 };

static Status hash_bytes(FnCtx *fx, uint64_t seed, const void *p, size_t len, uint64_t *out)
{
    return portable_hash_bytes(fx, (Str){p, len}, seed, out);
}

static Status hash_u32(FnCtx *fx, uint64_t seed, uint32_t v, uint64_t *out)
{
    return hash_bytes(fx, seed, &v, sizeof v, out);
}

/* Equal to hash_u32 where the value fits 32 bits. */
static Status hash_i64(FnCtx *fx, uint64_t seed, int64_t v, uint64_t *out)
{
    const uint32_t high = (uint32_t)((uint64_t)v >> 32);
    return hash_u32(fx, seed, (uint32_t)v ^ (v >= 0 ? high : ~high), out);
}

static Status hash_f64(FnCtx *fx, uint64_t seed, double v, uint64_t *out)
{
    const double canonical = isnan(v) ? (double)NAN : v;
    *out = seed;
    return v == 0 ? ST_OK : hash_bytes(fx, seed, &canonical, sizeof canonical, out);
}

static Status hash_interval(FnCtx *fx, uint64_t seed, const Interval *v, uint64_t *out)
{
    const uint64_t days = (uint64_t)((int64_t)v->months * 30 + v->days);
    return hash_i64(fx, seed, (int64_t)(days * UINT64_C(86400000000) + (uint64_t)v->time_us), out);
}

static Status hash_timetz(FnCtx *fx, uint64_t seed, const TimeTz *v, uint64_t *out)
{
    uint64_t zone = 0;
    TRY(hash_i64(fx, seed, v->time_us, out));
    TRY(hash_u32(fx, seed, (uint32_t)v->zone_s, &zone));
    *out ^= zone;
    return ST_OK;
}

/* The binary form has PostgreSQL's digits in base 10000, behind their number, the weight, the sign and the scale. */
static Status hash_sent_numeric(FnCtx *fx, uint64_t seed, StrBuf *sent, uint64_t *out)
{
    enum { HEADER_BYTES = 8, SPECIAL = 0xC000 };
    char *digits = sent->p + HEADER_BYTES;
    size_t n = load_be16(sent->p);
    int64_t weight = (int16_t)load_be16(sent->p + 2);
    for (; n > 0 && load_u16(digits) == 0; n--, weight--) {
        digits += 2;
    }
    while (n > 0 && load_u16(digits + 2 * (n - 1)) == 0) {
        n--;
    }
    if (n == 0) {
        *out = (load_be16(sent->p + 4) & SPECIAL) == SPECIAL ? seed : seed - 1;
        return ST_OK;
    }
    for (size_t i = 0; i < n; i++) {
        store_u16(digits + 2 * i, load_be16(digits + 2 * i));
    }
    TRY(hash_bytes(fx, seed, digits, 2 * n, out));
    *out ^= (uint64_t)weight;
    return ST_OK;
}

/* Of an address the family, the bits and the bytes count; the binary form has two more bytes between them. */
static Status hash_sent_inet(FnCtx *fx, uint64_t seed, StrBuf *sent, uint64_t *out)
{
    memmove(sent->p + 2, sent->p, 2);
    return hash_bytes(fx, seed, sent->p + 2, sent->len - 2, out);
}

static Status hash_sent(FnCtx *fx, uint64_t seed, const ValueType *t, const void *value, uint64_t *out)
{
    StrBuf sent;
    strbuf_init(&sent, fx->cx->budget);
    Status st = type_send(fx, t, value, &sent);
    st = st == ST_OK && sent.failed ? ctx_nomem(fx->cx, sent.len) : st;
    if (st == ST_OK) {
        st = t->oid == OID_NUMERIC                      ? hash_sent_numeric(fx, seed, &sent, out)
             : t->oid == OID_INET || t->oid == OID_CIDR ? hash_sent_inet(fx, seed, &sent, out)
                                                        : hash_bytes(fx, seed, sent.p, sent.len, out);
    }
    strbuf_done(&sent);
    return st;
}

static Status hash_text(FnCtx *fx, uint64_t seed, const ValueType *t, Str text, uint64_t *out)
{
    while (t->oid == OID_BPCHAR && text.len > 0 && text.p[text.len - 1] == ' ') {
        text.len--;
    }
    if (t->oid != OID_BYTEA) {
        TRY(text_to_database_bytes(fx->cx, fn_encoding(fx), fx->arena, &text));
    }
    return hash_bytes(fx, seed, text.p, text.len, out);
}

static Status hash_value(FnCtx *fx, uint64_t seed, const ValueType *t, const void *value, uint64_t *out);

static Status hash_array(FnCtx *fx, uint64_t seed, const ValueType *t, const StrView *value, uint64_t *out)
{
    ArrayView a;
    array_view(value, &a);
    ValueType element = value_type_of(type_element(t->oid));
    uint64_t all = 1;
    element.collation = t->collation;
    for (uint32_t i = 0; i < a.n; i++) {
        uint64_t item[2] VALUE_ALIGNED, one = 0;
        if (!array_is_null(&a, i)) {
            array_element(&a, i, item);
            TRY(hash_value(fx, seed, &element, item, &one));
        }
        all = all * 31 + one;
    }
    *out = all;
    return ST_OK;
}

static Status hash_value(FnCtx *fx, uint64_t seed, const ValueType *t, const void *value, uint64_t *out)
{
    switch (t->oid) {
    case OID_NUMERIC:
    case OID_INET:
    case OID_CIDR:
    case OID_MACADDR_6:
    case OID_MACADDR_8: return hash_sent(fx, seed, t, value, out);
    case OID_INTERVAL: return hash_interval(fx, seed, value, out);
    case OID_TIMETZ: return hash_timetz(fx, seed, value, out);
    case OID_UUID: return hash_bytes(fx, seed, value, sizeof(Uuid), out);
    default: break;
    }
    switch (t->phys) {
    case P_BOOL: return hash_u32(fx, seed, (uint32_t)(int32_t) * (const int8_t *)value, out);
    case P_I16: return hash_u32(fx, seed, (uint32_t)(int32_t) * (const int16_t *)value, out);
    case P_I32: return hash_u32(fx, seed, *(const uint32_t *)value, out);
    case P_I64: return hash_i64(fx, seed, *(const int64_t *)value, out);
    case P_F32: return hash_f64(fx, seed, (double)*(const float *)value, out);
    case P_F64: return hash_f64(fx, seed, *(const double *)value, out);
    default: break;
    }
    ASSERT(t->phys == P_STR);
    return t->oid != OID_NAME && type_element(t->oid) != 0 ? hash_array(fx, seed, t, value, out)
                                                           : hash_text(fx, seed, t, strview_str(value), out);
}

bool portable_hash_knows(const ValueType *t)
{
    static const Oid known[] = {OID_BOOL,      OID_CHAR,   OID_INT2,    OID_INT4,      OID_INT8,        OID_OID,
                                OID_FLOAT4,    OID_FLOAT8, OID_NUMERIC, OID_TEXT,      OID_VARCHAR,     OID_BPCHAR,
                                OID_NAME,      OID_BYTEA,  OID_UUID,    OID_DATE,      OID_TIME,        OID_TIMETZ,
                                OID_INTERVAL,  OID_INET,   OID_CIDR,    OID_TIMESTAMP, OID_TIMESTAMPTZ, OID_MACADDR_6,
                                OID_MACADDR_8, OID_PG_LSN, OID_XID8};
    const Oid element = t->oid != OID_NAME && type_element(t->oid) != 0 ? type_element(t->oid) : t->oid;
    for (size_t i = 0; i < ARRAY_LEN(known); i++) {
        if (known[i] == element) {
            return collator_is_deterministic(t->collator);
        }
    }
    return type_is_enum(element);
}

void portable_hash_combine(uint64_t hash, uint64_t *io_hash)
{
    *io_hash ^= hash + UINT64_C(0x49a0f4dd15e5a8e3) + (*io_hash << 54) + (*io_hash >> 7); /* hash_combine64 */
}

Status portable_hash_add(Ctx *cx, const ValueType *t, const void *value, uint64_t *io_hash)
{
    const SessionFacts facts = {.database_encoding = collator_encoding(t->collator)}; /* No other fact counts. */
    FnCtx fx = {.cx = cx, .arena = cx->arena, .facts = &facts};
    const ArenaMark mark = arena_mark(cx->arena);
    uint64_t hash = 0;
    const Status st = hash_value(&fx, PARTITION_SEED, t, value, &hash);
    arena_rewind(cx->arena, mark);
    portable_hash_combine(hash, io_hash);
    return st;
}

/* ---- the functions by name: a hash of 32 bits is the low half of the extended one with the seed 0 ---- */

KERNEL_FN(k_hash)
{
    const ValueType *t = fn_arg_type(fx->call, 0);
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        const uint64_t seed = fx->call->nargs > 1 ? *(const uint64_t *)vec_at(args[1], row) : 0;
        uint64_t hash = 0;
        if (!portable_hash_knows(t)) {
            FAIL(ST_FEATURE_NOT_SUPPORTED, "%s is not supported for this type or collation", fx->call->fn->name);
        }
        FAIL_IF(hash_value(fx, seed, t, vec_at(args[0], row), &hash));
        if (out->phys == P_I64) {
            ((uint64_t *)out->data)[row] = hash;
        } else {
            ((uint32_t *)out->data)[row] = (uint32_t)hash;
        }
    }
    return ST_OK;
}

#define JOINED(type) K_F4("hash" type, k_hash), K_F4("hash" type "extended", k_hash)
#define APART(name) K_F4(name, k_hash), K_F4(name "_extended", k_hash)
KERNEL_LIST(portable_hash_kernel_list, JOINED("bpchar"), JOINED("char"), JOINED("enum"), JOINED("float4"),
            JOINED("float8"), JOINED("inet"), JOINED("int2"), JOINED("int4"), JOINED("int8"), JOINED("name"),
            JOINED("oid"), APART("hash_array"), APART("hash_numeric"), APART("interval_hash"), APART("pg_lsn_hash"),
            APART("time_hash"), APART("timestamp_hash"), APART("timetz_hash"), APART("uuid_hash"))
