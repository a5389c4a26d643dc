/*
 * Every type's text and binary input: no input may crash; what is accepted must be written and read back to an equal value.
 * Byte 0 picks the type, byte 1 text or binary and the typmod; the rest is the input.
 */
#include <stdio.h>
#include <stdlib.h>

#include "types/extensions/hstore/hstore.h"
#include "types/extensions/ltree/ltree.h"
#include "types/extensions/pgvector/embedding.h"
#include "types/func.h"
#include "types/jsonb/path.h"
#include "types/geometry/geometry.h"
#include "types/macaddr.h"
#include "types/range/range.h"
#include "types/search/search.h"
#include "types/snapshot.h"

enum { OID_CITEXT = EXTENSION_OID(EXTENSION_citext, BLOCK_TYPES, 0) };

static const Oid types[] = {
    OID_MONEY,       OID_MACADDR,   OID_MACADDR8,       OID_POINT,        OID_BOX,           OID_BOOL,
    OID_CHAR,        OID_INT2,      OID_INT4,           OID_INT8,         OID_FLOAT4,        OID_FLOAT8,
    OID_NUMERIC,     OID_TEXT,      OID_VARCHAR,        OID_BPCHAR,       OID_NAME,          OID_BYTEA,
    OID_OID,         OID_XID,       OID_XID8,           OID_TID,          OID_PG_LSN,        OID_UUID,
    OID_INT2VECTOR,  OID_OIDVECTOR, OID_DATE,           OID_TIME,         OID_TIMETZ,        OID_TIMESTAMP,
    OID_TIMESTAMPTZ, OID_INTERVAL,  OID_INT4_ARRAY,     OID_TEXT_ARRAY,   OID_NUMERIC_ARRAY, OID_REGCLASS,
    OID_ACLITEM,     OID_JSON,      OID_INET,           OID_CIDR,         OID_FLOAT8_ARRAY,  OID_NAME_ARRAY,
    OID_XML,         OID_PG_SNAPSHOT,
    OID_BIT,         OID_VARBIT,    OID_JSONB,          OID_JSONPATH,     OID_INT4RANGE,     OID_NUMRANGE,
    OID_DATERANGE,   OID_TSTZRANGE, OID_INT8MULTIRANGE, OID_NUMMULTIRANGE, OID_TSVECTOR,      OID_TSQUERY,
    OID_CITEXT,      OID_HSTORE,    OID_LTREE,          OID_LQUERY,       OID_LTXTQUERY, OID_VECTOR, OID_HALFVEC, OID_SPARSEVEC};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void fail(const ValueType *t, const StrBuf *written, const char *why)
{
    (void)fprintf(stderr, "type %u: \"%.*s\" is not read back: %s\n", t->oid, (int)written->len, written->p, why);
    abort();
}

/* Written as text or binary and read again, the value compares equal. */
static void check_again(FnCtx *fx, const ValueType *t, const void *value, bool binary, Arena *arena)
{
    StrBuf sb;
    uint64_t again[2] __attribute__((aligned(16))) = {0, 0};
    strbuf_init(&sb, fx->cx->budget);
    Status st = binary ? type_send(fx, t, value, &sb) : type_out(fx, t, value, &sb);
    if (st == ST_OK && !sb.failed) {
        st = binary ? type_recv(fx, t, strbuf_str(&sb), arena, again) : type_in(fx, t, strbuf_str(&sb), arena, again);
        if (st != ST_OK && st != ST_OUT_OF_MEMORY) {
            fail(t, &sb, fx->cx->err->message);
        }
        bool exact =
            t->oid != OID_CHAR && t->oid != OID_NAME && t->oid != OID_ACLITEM; /* whose #OID is shown as a name */
        exact &= binary || t->oid != OID_TSQUERY; /* a | (b | c) is written without parentheses */
        if (st == ST_OK && exact && type_compare(t) != NULL && type_cmp(t, value, again) != 0) {
            fail(t, &sb, "it is another value");
        }
    }
    strbuf_done(&sb);
}

/* As in PostgreSQL, a zone such as UTC+155 gives a timetz an offset that no input of a number accepts. */
static bool can_be_read_back(Oid oid, const void *value)
{
    return oid != OID_TIMETZ || abs(((const TimeTz *)value)->zone_s) < 16 * 3600;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    Budget budget;
    Arena arena;
    Error err;
    Ctx cx;
    ValueType t;
    uint64_t value[2] __attribute__((aligned(16))) = {0, 0};
    if (size < 2) {
        return 0;
    }
    Oid oid = types[data[0] % ARRAY_LEN(types)];
    bool binary = data[1] & 1;
    bool limited = data[1] & 2;
    int32_t typmod = !limited ? -1 : oid == OID_NUMERIC ? numeric_typmod_make(10, 3) : 5;
    budget_init(&budget, "fuzz", NULL, 64 << 20, 0);
    arena_init(&arena, &budget, 4096);
    err_clear(&err);
    ctx_init(&cx, &err, &budget, &arena);
    FnCtx fx = {.cx = &cx, .arena = &arena, .facts = &session_facts_default};
    if (value_type(oid, oid == OID_INTERVAL ? -1 : typmod, &err, &t) == ST_OK) {
        Str in = {(const char *)data + 2, size - 2};
        Status st = binary ? type_recv(&fx, &t, in, &arena, value) : type_in(&fx, &t, in, &arena, value);
        if (st == ST_OK && can_be_read_back(oid, value)) {
            check_again(&fx, &t, value, binary, &arena);
        }
    }
    arena_done(&arena);
    budget_done(&budget);
    return 0;
}
