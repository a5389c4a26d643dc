/*
 * session/replica/offload_format.h: encodes and decodes an offloaded statement and its rows. Private to session.
 *
 * Numbers have eight bytes, little-endian. A field is its length in four bytes, its bytes and a zero; a length of all
 * ones is NULL.
 *
 *     request   version, LSN, transaction's time, statement's time, role's OID; fields: role, database, text;
 *               count, and for each setting two fields; count, and for each parameter its type and a field;
 *               count, and for each column of the result its type; logical_meaning of a prepared statement, else 0
 *     rows      one field for each column of each row
 */
#ifndef RDB_SESSION_REPLICA_OFFLOAD_FORMAT_H
#define RDB_SESSION_REPLICA_OFFLOAD_FORMAT_H

#include "base/try.h"
#include "types/func.h"

enum { OFFLOAD_VERSION = 1 };

/* Appends a number as eight bytes. */
static inline void offload_put_number(StrBuf *out, uint64_t n)
{
    strbuf_append(out, &n, sizeof n);
}

/* Appends a field: its length, its bytes and a zero. A field whose p is NULL is encoded as NULL. */
static inline void offload_put_field(StrBuf *out, Str field)
{
    const uint32_t len = field.p != NULL ? (uint32_t)field.len : UINT32_MAX;
    strbuf_append(out, &len, sizeof len);
    if (field.p != NULL) {
        strbuf_append(out, field.p, field.len);
        strbuf_putc(out, '\0');
    }
}

/*
 * Appends a value in its type's binary send format, as a field. `value` is NULL for SQL's NULL. `scratch` is
 * overwritten.
 */
static inline Status offload_put_value(FnCtx *fx, const ValueType *type, const void *value, StrBuf *scratch,
                                       StrBuf *out)
{
    strbuf_reset(scratch);
    TRY(value != NULL ? type_send(fx, type, value, scratch) : ST_OK);
    offload_put_field(out, value != NULL ? strbuf_str(scratch) : (Str){0});
    return scratch->failed || out->failed ? ctx_nomem(fx->cx, scratch->len) : ST_OK;
}

/* A cursor over encoded bytes. After a read beyond its end it is broken, and returns zeros and empty fields. */
typedef struct OffloadReader {
    Str left;
    bool is_broken;
} OffloadReader;

/*
 * Consumes so many bytes, and returns their address. If too few are left, it marks the reader as broken and returns
 * NULL.
 */
static inline const char *offload_take(OffloadReader *r, size_t bytes)
{
    const char *p = r->left.p;
    r->is_broken |= r->left.len < bytes;
    r->left = r->is_broken ? STR_LIT("") : (Str){p + bytes, r->left.len - bytes};
    return r->is_broken ? NULL : p;
}

/* Consumes an eight-byte number and returns it, or 0 if the reader is broken. */
static inline uint64_t offload_take_number(OffloadReader *r)
{
    const char *p = offload_take(r, sizeof(uint64_t));
    return p != NULL ? load_u64(p) : 0;
}

/* Consumes a field and returns it. Its p is NULL for NULL, and it is empty if the reader is broken. */
static inline Str offload_take_field(OffloadReader *r)
{
    const char *head = offload_take(r, sizeof(uint32_t));
    const uint32_t len = head != NULL ? load_u32(head) : 0;
    if (len == UINT32_MAX) {
        return (Str){0};
    }
    const char *p = offload_take(r, (size_t)len + 1);
    r->is_broken |= p != NULL && p[len] != '\0';
    return r->is_broken ? STR_LIT("") : (Str){p, len};
}

#endif
