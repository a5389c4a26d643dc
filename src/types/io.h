/*
 * types/io.h: input and output functions of one type each, for the dispatch of io.c. Private.
 */
#ifndef RDB_TYPES_IO_H
#define RDB_TYPES_IO_H

#include "types/func.h"

typedef Status TypeInFn(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out_value);
typedef Status TypeOutFn(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb);

/* datetime_io.c */
TypeInFn date_in, time_in, timetz_in, timestamp_in, timestamptz_in, interval_in;
TypeOutFn date_out, time_out, timetz_out, timestamp_out, timestamptz_out, interval_out;
TypeInFn datetime_recv; /* all of them */
TypeOutFn datetime_send;

/* num_io.c */
TypeInFn numeric_in, numeric_recv;
TypeOutFn numeric_out, numeric_send;

STATUS json_check(Ctx *cx, Str text); /* json.c: 22P02 unless it is json */

/* bits.c: bit and bit varying */
STATUS bits_in(FnCtx *fx, const ValueType *t, Str text, Arena *heap, StrView *out);
STATUS bits_recv(FnCtx *fx, const ValueType *t, Str bytes, Arena *heap, StrView *out);
STATUS bits_out(FnCtx *fx, const StrView *value, StrBuf *sb); /* the binary form is the value itself */
CompareFn bits_compare;
FnKernel k_bits_typmod;
FnKernel *bits_from_number(Oid from); /* of int4 or int8: to as many bits as the result's typmod says */
/* Puts a value into n bits at `into` with '&', '|' or '#'. 22026: it has another length. */
STATUS bits_merge(Error *err, char op, const StrView *v, uint8_t *into, int32_t n);
/* inet.c: inet and cidr */
STATUS inet_in(FnCtx *fx, const ValueType *t, Str text, Arena *heap, StrView *out);
STATUS inet_recv(FnCtx *fx, const ValueType *t, Str bytes, Arena *heap, StrView *out);
void inet_out(const ValueType *t, const StrView *value, StrBuf *sb);
void inet_send(const ValueType *t, const StrView *value, StrBuf *sb);
CompareFn inet_compare;
/* For type_key. */
void inet_key(const StrView *v, StrBuf *out);

static inline void put_be16(StrBuf *sb, uint16_t v)
{
    char b[2];
    store_be16(b, v);
    strbuf_append(sb, b, sizeof b);
}
static inline void put_be32(StrBuf *sb, uint32_t v)
{
    char b[4];
    store_be32(b, v);
    strbuf_append(sb, b, sizeof b);
}
static inline void put_be64(StrBuf *sb, uint64_t v)
{
    char b[8];
    store_be64(b, v);
    strbuf_append(sb, b, sizeof b);
}

/* -1: it is none. */
static inline int hex_digit(char c)
{
    if (c >= '0' && c <= '9') {
        return c - '0';
    }
    c = (char)(c | 0x20);
    return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

/* 08P01 unless the message has exactly `want` bytes (too many: 22P03). */
STATUS recv_size(Error *err, Str bytes, size_t want);

#endif
