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

/* Returns a cursor at the start of `s`. */
static inline Bytes bytes_of(Str s)
{
    return (Bytes){s.p, s.len, false};
}

/* Fails the cursor unless `holds`, and returns `holds`. */
static inline bool bytes_expect(Bytes *b, bool holds)
{
    b->failed |= !holds;
    b->left = holds ? b->left : 0;
    return holds;
}

/* Consumes and returns the next `n` bytes. If fewer are left, it fails the cursor and returns none. */
static inline Str bytes_take(Bytes *b, uint64_t n)
{
    const Str taken = {b->p, bytes_expect(b, n <= b->left) ? n : 0};
    b->p += taken.len;
    b->left -= taken.len;
    return taken;
}

/* Consumes a little-endian number of `n` bytes, at most 8. */
static inline uint64_t bytes_number(Bytes *b, size_t n)
{
    const Str taken = bytes_take(b, n);
    return load_few(taken.p, taken.len);
}

/* Consumes an unsigned varint. */
uint64_t thrift_varint(Bytes *b);
/* Consumes a signed, zigzag-encoded varint. */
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

/*
 * Walks over the fields of a struct: for (ThriftField f = {.in = bytes}; thrift_next(&f);). A value that is not taken
 * is skipped.
 */
typedef struct ThriftField {
    Bytes *in;
    uint16_t id;
    ThriftType type; /* THRIFT_STOP once the value has been taken */
    unsigned depth;
} ThriftField;

/* Advances to the struct's next field, skipping the current value if it was not taken. Returns false at the end. */
bool thrift_next(ThriftField *f);
/* Takes the field's value as a boolean. Like the other getters, it fails the cursor if the field has another type. */
bool thrift_bool(ThriftField *f);
/* Takes the field's value as a signed integer of any width. */
int64_t thrift_integer(ThriftField *f);
/* Takes the field's value as an integer, and fails the cursor unless it is from 0 to INT32_MAX. */
uint32_t thrift_u31(ThriftField *f);
/* Takes the field's value as an integer, and fails the cursor if it is negative. */
uint64_t thrift_u63(ThriftField *f);
/* Takes the field's value as bytes, which point into the input. */
Str thrift_binary(ThriftField *f);
/* Takes the field's value as a struct, and returns an iterator over its fields. */
ThriftField thrift_struct(ThriftField *f);
/* Takes the head of a list of structs, and returns their number. The caller then reads them from the cursor. */
uint32_t thrift_structs(ThriftField *f);

/* Writes the fields of one struct, by rising id. */
typedef struct ThriftWriter {
    StrBuf *out;
    unsigned id;
} ThriftWriter;

/* Appends a zigzag-encoded varint without a field header. */
void thrift_put_zigzag(StrBuf *out, int64_t n);
/* Appends a length and bytes without a field header. */
void thrift_put_bytes(StrBuf *out, Str bytes);
/* Appends a field header. `id` must exceed the previous one by 1 to 15. */
void thrift_put_field(ThriftWriter *w, unsigned id, ThriftType type);
/* Appends an i32 field with the low 32 bits of `bits`. */
void thrift_put_i32(ThriftWriter *w, unsigned id, uint64_t bits);
/* Appends an i64 field. */
void thrift_put_i64(ThriftWriter *w, unsigned id, uint64_t n);
/* Appends a binary or string field. */
void thrift_put_binary(ThriftWriter *w, unsigned id, Str bytes);
/* Appends the head of a list field. The caller then appends its `n` elements. */
void thrift_put_list(ThriftWriter *w, unsigned id, ThriftType element, uint64_t n);
/* Begins a struct field, and returns the writer of its fields, which thrift_put_end must end. */
ThriftWriter thrift_put_struct(ThriftWriter *w, unsigned id);
/* Appends a struct field that has no fields. */
void thrift_put_empty(ThriftWriter *w, unsigned id);
/* Ends the struct that `w` writes. */
void thrift_put_end(ThriftWriter *w);

#endif
