/*
 * types/text/integer_forms.c: integers as binary and octal digits, and of bytes; checksums of bytes; reverse(bytea).
 */
#include <zlib.h>

#include "base/try.h"
#include "types/text/text_part.h"

/* The bits of the argument, without its sign extended. */
static uint64_t bits_at(const Vector *v, uint32_t row)
{
    return v->phys == P_I16   ? *(const uint16_t *)vec_at(v, row)
           : v->phys == P_I32 ? *(const uint32_t *)vec_at(v, row)
                              : *(const uint64_t *)vec_at(v, row);
}

static size_t put_digits(uint64_t value, unsigned bits, char *end)
{
    char *p = end;
    do {
        *--p = (char)('0' + (value & ((1u << bits) - 1)));
        value >>= bits;
    } while (value != 0);
    return (size_t)(end - p);
}

#define DIGITS_KERNEL(name, bits)                                                                                      \
    KERNEL_FN(name)                                                                                                    \
    {                                                                                                                  \
        KERNEL_LOOP(StrView, char text[64]; const size_t len = put_digits(bits_at(args[0], row), bits, text + 64);     \
                    RESULT_STR(text + 64 - len, len);)                                                                 \
    }
DIGITS_KERNEL(k_to_bin, 1)
DIGITS_KERNEL(k_to_oct, 3)

KERNEL_FN(k_int_bytea)
{
    const size_t width = phys_bytes((PhysType)args[0]->phys);
    KERNEL_LOOP(StrView, char bytes[8]; store_be64(bytes, bits_at(args[0], row)); RESULT_STR(bytes + 8 - width, width);)
}

/* The most significant byte comes first, and zeros stand for those that are missing. */
static Status from_bytes(Ctx *cx, Str bytes, size_t width, const char *type, uint64_t *out)
{
    *out = 0;
    for (size_t i = 0; i < bytes.len && i < width; i++) {
        *out = *out << 8 | (uint8_t)bytes.p[i];
    }
    return bytes.len <= width ? ST_OK : err_set(cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "%s out of range", type);
}
#define BYTES_KERNEL(name, T, type)                                                                                    \
    KERNEL1(name, StrView, T, uint64_t bits = 0; FAIL_IF(from_bytes(fx->cx, STR(a), sizeof(T), type, &bits));          \
            r = (T)bits;)
BYTES_KERNEL(k_bytea_int2, int16_t, "smallint")
BYTES_KERNEL(k_bytea_int4, int32_t, "integer")
BYTES_KERNEL(k_bytea_int8, int64_t, "bigint")

/* Half a byte at a time, by the reflected polynomial of Castagnoli. */
static uint32_t add_crc32c(uint32_t crc, Str bytes)
{
    static const uint32_t table[16] = {0x00000000, 0x105ec76f, 0x20bd8ede, 0x30e349b1, 0x417b1dbc, 0x5125dad3,
                                       0x61c69362, 0x7198540d, 0x82f63b78, 0x92a8fc17, 0xa24bb5a6, 0xb21572c9,
                                       0xc38d26c4, 0xd3d3e1ab, 0xe330a81a, 0xf36e6f75};
    crc = ~crc;
    for (size_t i = 0; i < bytes.len; i++) {
        crc ^= (uint8_t)bytes.p[i];
        crc = crc >> 4 ^ table[crc & 15];
        crc = crc >> 4 ^ table[crc & 15];
    }
    return ~crc;
}

static Status checksum(Ctx *cx, Str bytes, bool is_castagnoli, int64_t *out)
{
    uint32_t crc = 0;
    for (Str rest = bytes; rest.len > 0;) {
        const Str piece = next_piece(&rest);
        crc = is_castagnoli ? add_crc32c(crc, piece) : (uint32_t)crc32_z(crc, (const Bytef *)piece.p, piece.len);
        TRY(ctx_work(cx, 4 * piece.len));
    }
    *out = crc;
    return ST_OK;
}
KERNEL1(k_crc32, StrView, int64_t, FAIL_IF(checksum(fx->cx, STR(a), false, &r));)
KERNEL1(k_crc32c, StrView, int64_t, FAIL_IF(checksum(fx->cx, STR(a), true, &r));)

static Status reverse(Ctx *cx, Str bytes, Arena *heap, StrView *out)
{
    char *p = heap_bytes(heap, bytes.len + 1);
    if (p == NULL) {
        return ctx_nomem(cx, bytes.len);
    }
    for (size_t i = 0; i < bytes.len; i++) {
        p[i] = bytes.p[bytes.len - 1 - i];
        TRY(i % WORK_PIECE == WORK_PIECE - 1 ? ctx_work(cx, WORK_PIECE) : ST_OK);
    }
    *out = strview_make(p, (uint32_t)bytes.len);
    return ST_OK;
}
KERNEL1(k_reverse, StrView, StrView, FAIL_IF(reverse(fx->cx, STR(a), &out->heap, &r));)

KERNEL_LIST(integer_forms_kernel_list, K("to_bin", k_to_bin), K("to_oct", k_to_oct), K("crc32", k_crc32),
            K("crc32c", k_crc32c), K("reverse", k_reverse), K("rustdb_int_bytea", k_int_bytea),
            K("rustdb_bytea_int2", k_bytea_int2), K("rustdb_bytea_int4", k_bytea_int4),
            K("rustdb_bytea_int8", k_bytea_int8))
