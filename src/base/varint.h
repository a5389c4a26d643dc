/*
 * base/varint.h: variable-length integers (unsigned LEB128), as in Protocol Buffers, Thrift and TWKB.
 *
 * Each byte holds seven bits of the number, the least significant first. Its high bit is set if another byte follows.
 * The change feed stores this form, so it cannot change.
 */
#ifndef RDB_BASE_VARINT_H
#define RDB_BASE_VARINT_H

#include "base/str.h"

enum { VARINT_BYTES_MAX = 10 };

/* Returns the number of bytes that varint_store writes for the value: 1 to VARINT_BYTES_MAX. */
static inline size_t varint_bytes(uint64_t value)
{
    return (size_t)(63 - __builtin_clzll(value | 1)) / 7 + 1;
}

/* Writes the value at `at`, which has room for varint_bytes(value), and returns the address behind its last byte. */
static inline char *varint_store(char *at, uint64_t value)
{
    for (; value >= 0x80; value >>= 7) {
        *at++ = (char)(uint8_t)(value | 0x80);
    }
    *at++ = (char)(uint8_t)value;
    return at;
}

/* Appends the value to a buffer. If the buffer cannot grow, it appends nothing and sets out->failed. */
static inline void varint_append(StrBuf *out, uint64_t value)
{
    if (strbuf_reserve(out, value < 0x80 ? 1 : varint_bytes(value))) {
        char *end = varint_store(out->p + out->len, value);
        out->len = (size_t)(end - out->p);
        *end = '\0';
    }
}

/*
 * Reads the varint with which *io begins, and moves *io behind it. Returns false, and changes nothing, if the varint
 * does not end within *io or within VARINT_BYTES_MAX bytes. It accepts a longer form than the value needs, and drops
 * bits beyond the 64th.
 */
MUST_CHECK static inline bool varint_take(Str *io, uint64_t *out_value)
{
    if (io->len == 0) {
        return false;
    }
    uint64_t value = (uint8_t)io->p[0];
    if (LIKELY(value < 0x80)) {
        *io = (Str){io->p + 1, io->len - 1};
        *out_value = value;
        return true;
    }
    value &= 0x7f;
    for (size_t i = 1; i < io->len && i < VARINT_BYTES_MAX; i++) {
        const uint8_t byte = (uint8_t)io->p[i];
        value |= (uint64_t)(byte & 0x7f) << (7 * i);
        if (byte < 0x80) {
            *io = (Str){io->p + i + 1, io->len - i - 1};
            *out_value = value;
            return true;
        }
    }
    return false;
}

/* Maps 0, -1, 1, -2, ... to 0, 1, 2, 3, ..., so that a number near zero has a short varint whatever its sign. */
static inline uint64_t zigzag_encode(int64_t value)
{
    return (uint64_t)value << 1 ^ (uint64_t)(value >> 63);
}

/* Returns the number that zigzag_encode maps to `code`. */
static inline int64_t zigzag_decode(uint64_t code)
{
    return (int64_t)(code >> 1 ^ -(code & 1));
}

#endif
