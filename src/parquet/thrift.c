/*
 * parquet/thrift.c: see thrift_int.h.
 */
#include "parquet/thrift_int.h"

#include "base/minmax.h"
#include "base/varint.h"

enum { DEPTH_MAX = 32, NIBBLE = 15 };

uint64_t thrift_varint(Bytes *b)
{
    Str rest = {b->p, b->left};
    uint64_t n = 0;
    if (!varint_take(&rest, &n)) {
        bytes_expect(b, false);
        return 0;
    }
    b->p = rest.p;
    b->left = rest.len;
    return n;
}

int64_t thrift_zigzag(Bytes *b)
{
    return zigzag_decode(thrift_varint(b));
}

static uint32_t list_length(Bytes *b, ThriftType *out_element)
{
    const uint64_t head = bytes_number(b, 1), n = head >> 4 == NIBBLE ? thrift_varint(b) : head >> 4;
    *out_element = (ThriftType)(head & NIBBLE);
    return bytes_expect(b, n <= b->left) ? (uint32_t)n : 0;
}

static void skip(Bytes *b, ThriftType type, unsigned depth);

static void skip_elements(Bytes *b, ThriftType container, unsigned depth)
{
    ThriftType types[2] = {THRIFT_STOP, THRIFT_STOP};
    uint64_t n = container == THRIFT_MAP ? thrift_varint(b) : list_length(b, &types[0]);
    if (container == THRIFT_MAP && n > 0) {
        const uint64_t both = bytes_number(b, 1);
        types[0] = (ThriftType)(both >> 4);
        types[1] = (ThriftType)(both & NIBBLE);
    }
    for (; n > 0 && !b->failed; n--) {
        for (int i = 0; i <= (container == THRIFT_MAP); i++) {
            skip(b, MAX(THRIFT_I8, types[i]), depth + 1); /* a boolean element takes a byte */
        }
    }
}

static void skip(Bytes *b, ThriftType type, unsigned depth)
{
    bytes_expect(b, depth < DEPTH_MAX && type <= THRIFT_UUID);
    switch (type) {
    case THRIFT_I8: bytes_take(b, 1); break;
    case THRIFT_I16:
    case THRIFT_I32:
    case THRIFT_I64: thrift_varint(b); break;
    case THRIFT_DOUBLE: bytes_take(b, sizeof(double)); break;
    case THRIFT_UUID: bytes_take(b, 16); break;
    case THRIFT_BINARY: bytes_take(b, thrift_varint(b)); break;
    case THRIFT_LIST:
    case THRIFT_SET:
    case THRIFT_MAP: skip_elements(b, type, depth); break;
    case THRIFT_STRUCT:
        for (ThriftField f = {.in = b, .depth = depth + 1}; thrift_next(&f);) {
        }
        break;
    default: break;
    }
}

bool thrift_next(ThriftField *f)
{
    if (f->type != THRIFT_STOP) {
        skip(f->in, f->type, f->depth);
    }
    const uint64_t head = bytes_number(f->in, 1);
    f->type = (ThriftType)(head & NIBBLE);
    if (f->type != THRIFT_STOP) {
        f->id = (uint16_t)(head >> 4 != 0 ? f->id + (head >> 4) : (uint64_t)thrift_zigzag(f->in));
    }
    return f->type != THRIFT_STOP;
}

static ThriftType take(ThriftField *f, ThriftType first, ThriftType last)
{
    const ThriftType type = f->type;
    bytes_expect(f->in, type >= first && type <= last);
    f->type = THRIFT_STOP;
    return type;
}

bool thrift_bool(ThriftField *f)
{
    return take(f, THRIFT_TRUE, THRIFT_FALSE) == THRIFT_TRUE;
}

int64_t thrift_integer(ThriftField *f)
{
    return take(f, THRIFT_I8, THRIFT_I64) == THRIFT_I8 ? (int8_t)bytes_number(f->in, 1) : thrift_zigzag(f->in);
}

uint64_t thrift_u63(ThriftField *f)
{
    const int64_t n = thrift_integer(f);
    return bytes_expect(f->in, n >= 0) ? (uint64_t)n : 0;
}

uint32_t thrift_u31(ThriftField *f)
{
    const uint64_t n = thrift_u63(f);
    return bytes_expect(f->in, n <= INT32_MAX) ? (uint32_t)n : 0;
}

Str thrift_binary(ThriftField *f)
{
    take(f, THRIFT_BINARY, THRIFT_BINARY);
    return bytes_take(f->in, thrift_varint(f->in));
}

ThriftField thrift_struct(ThriftField *f)
{
    take(f, THRIFT_STRUCT, THRIFT_STRUCT);
    return (ThriftField){.in = f->in};
}

uint32_t thrift_structs(ThriftField *f)
{
    ThriftType element;
    take(f, THRIFT_LIST, THRIFT_LIST);
    const uint32_t n = list_length(f->in, &element);
    return bytes_expect(f->in, n == 0 || element == THRIFT_STRUCT) ? n : 0;
}

/* ---- writing ---- */

void thrift_put_zigzag(StrBuf *out, int64_t n)
{
    varint_append(out, zigzag_encode(n));
}

void thrift_put_bytes(StrBuf *out, Str bytes)
{
    varint_append(out, bytes.len);
    strbuf_append(out, bytes.p, bytes.len);
}

void thrift_put_field(ThriftWriter *w, unsigned id, ThriftType type)
{
    ASSERT(id > w->id && id - w->id <= NIBBLE);
    strbuf_putc(w->out, (char)((id - w->id) << 4 | type));
    w->id = id;
}

void thrift_put_i32(ThriftWriter *w, unsigned id, uint64_t bits)
{
    thrift_put_field(w, id, THRIFT_I32);
    thrift_put_zigzag(w->out, (int32_t)bits);
}

void thrift_put_i64(ThriftWriter *w, unsigned id, uint64_t n)
{
    thrift_put_field(w, id, THRIFT_I64);
    thrift_put_zigzag(w->out, (int64_t)n);
}

void thrift_put_binary(ThriftWriter *w, unsigned id, Str bytes)
{
    thrift_put_field(w, id, THRIFT_BINARY);
    thrift_put_bytes(w->out, bytes);
}

void thrift_put_list(ThriftWriter *w, unsigned id, ThriftType element, uint64_t n)
{
    thrift_put_field(w, id, THRIFT_LIST);
    strbuf_putc(w->out, (char)(MIN(n, NIBBLE) << 4 | element));
    if (n >= NIBBLE) {
        varint_append(w->out, n);
    }
}

ThriftWriter thrift_put_struct(ThriftWriter *w, unsigned id)
{
    thrift_put_field(w, id, THRIFT_STRUCT);
    return (ThriftWriter){.out = w->out};
}

void thrift_put_empty(ThriftWriter *w, unsigned id)
{
    ThriftWriter inner = thrift_put_struct(w, id);
    thrift_put_end(&inner);
}

void thrift_put_end(ThriftWriter *w)
{
    strbuf_putc(w->out, THRIFT_STOP);
}
