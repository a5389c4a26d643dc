/*
 * parquet/thrift_int.h: a bounded cursor over bytes, and Thrift's compact protocol, in which Parquet has its metadata.
 *
 * After a failure a cursor is empty and gives zeros, so that a series of reads is checked once at its end.
 */
#ifndef RDB_PARQUET_THRIFT_INT_H
#define RDB_PARQUET_THRIFT_INT_H

#include "base/str.h"

typedef struct Bytes {
    const char *p;
    size_t left;
    bool failed;
} Bytes;

static inline Bytes bytes_of(Str s)
{
    return (Bytes){s.p, s.len, false};
}

static inline bool bytes_expect(Bytes *b, bool holds)
{
    b->failed |= !holds;
    b->left = holds ? b->left : 0;
    return holds;
}

static inline Str bytes_take(Bytes *b, uint64_t n)
{
    const Str taken = {b->p, bytes_expect(b, n <= b->left) ? n : 0};
    b->p += taken.len;
    b->left -= taken.len;
    return taken;
}

/* Little-endian, of n <= 8 bytes. */
static inline uint64_t bytes_number(Bytes *b, size_t n)
{
    const Str taken = bytes_take(b, n);
    return load_few(taken.p, taken.len);
}

uint64_t thrift_varint(Bytes *b);
int64_t thrift_zigzag(Bytes *b);

typedef enum ThriftType {
    THRIFT_STOP,
    THRIFT_TRUE,
    THRIFT_FALSE,
    THRIFT_I8,
    THRIFT_I16,
    THRIFT_I32,
    THRIFT_I64,
    THRIFT_DOUBLE,
    THRIFT_BINARY,
    THRIFT_LIST,
    THRIFT_SET,
    THRIFT_MAP,
    THRIFT_STRUCT,
    THRIFT_UUID,
} ThriftType;

/* Walks over the fields of a struct: for (ThriftField f = {.in = bytes}; thrift_next(&f);). A value that is not taken is skipped. */
typedef struct ThriftField {
    Bytes *in;
    uint16_t id;
    ThriftType type; /* THRIFT_STOP once the value has been taken */
    unsigned depth;
} ThriftField;

bool thrift_next(ThriftField *f);
/* These fail the cursor if the field has another type. */
bool thrift_bool(ThriftField *f);
int64_t thrift_integer(ThriftField *f);
uint32_t thrift_u31(ThriftField *f);
uint64_t thrift_u63(ThriftField *f);
Str thrift_binary(ThriftField *f);
ThriftField thrift_struct(ThriftField *f);
uint32_t thrift_structs(ThriftField *f); /* the length of a list of structs, which follow */

/* Writes the fields of one struct, by rising id. */
typedef struct ThriftWriter {
    StrBuf *out;
    unsigned id;
} ThriftWriter;

void thrift_put_zigzag(StrBuf *out, int64_t n);
void thrift_put_bytes(StrBuf *out, Str bytes);
void thrift_put_field(ThriftWriter *w, unsigned id, ThriftType type);
void thrift_put_i32(ThriftWriter *w, unsigned id, uint64_t bits); /* the low 32 */
void thrift_put_i64(ThriftWriter *w, unsigned id, uint64_t n);
void thrift_put_binary(ThriftWriter *w, unsigned id, Str bytes);
void thrift_put_list(ThriftWriter *w, unsigned id, ThriftType element, uint64_t n); /* the elements are to follow */
ThriftWriter thrift_put_struct(ThriftWriter *w, unsigned id);
void thrift_put_empty(ThriftWriter *w, unsigned id); /* a struct without fields */
void thrift_put_end(ThriftWriter *w);

#endif
