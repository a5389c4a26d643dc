/*
 * types/text/md5.c: md5() of text and bytea (RFC 1321). A checksum that applications know; nothing here trusts it.
 */
#include "types/text/database_bytes.h"
#include "types/text/text_part.h"

typedef struct Md5 {
    uint32_t a, b, c, d;
} Md5;

static uint32_t rotate(uint32_t v, unsigned n)
{
    return v << n | v >> (32 - n);
}

static void add_block(Md5 *m, const uint8_t block[64])
{
    static const uint32_t sines[64] = {
        0xd76aa478, 0xe8c7b756, 0x242070db, 0xc1bdceee, 0xf57c0faf, 0x4787c62a, 0xa8304613, 0xfd469501,
        0x698098d8, 0x8b44f7af, 0xffff5bb1, 0x895cd7be, 0x6b901122, 0xfd987193, 0xa679438e, 0x49b40821,
        0xf61e2562, 0xc040b340, 0x265e5a51, 0xe9b6c7aa, 0xd62f105d, 0x02441453, 0xd8a1e681, 0xe7d3fbc8,
        0x21e1cde6, 0xc33707d6, 0xf4d50d87, 0x455a14ed, 0xa9e3e905, 0xfcefa3f8, 0x676f02d9, 0x8d2a4c8a,
        0xfffa3942, 0x8771f681, 0x6d9d6122, 0xfde5380c, 0xa4beea44, 0x4bdecfa9, 0xf6bb4b60, 0xbebfbc70,
        0x289b7ec6, 0xeaa127fa, 0xd4ef3085, 0x04881d05, 0xd9d4d039, 0xe6db99e5, 0x1fa27cf8, 0xc4ac5665,
        0xf4292244, 0x432aff97, 0xab9423a7, 0xfc93a039, 0x655b59c3, 0x8f0ccc92, 0xffeff47d, 0x85845dd1,
        0x6fa87e4f, 0xfe2ce6e0, 0xa3014314, 0x4e0811a1, 0xf7537e82, 0xbd3af235, 0x2ad7d2bb, 0xeb86d391,
    };
    static const uint8_t shifts[4][4] = {{7, 12, 17, 22}, {5, 9, 14, 20}, {4, 11, 16, 23}, {6, 10, 15, 21}};
    uint32_t a = m->a, b = m->b, c = m->c, d = m->d;
    for (unsigned i = 0; i < 64; i++) {
        uint32_t f;
        unsigned word;
        switch (i / 16) {
        case 0:
            f = (b & c) | (~b & d);
            word = i;
            break;
        case 1:
            f = (d & b) | (~d & c);
            word = (5 * i + 1) % 16;
            break;
        case 2:
            f = b ^ c ^ d;
            word = (3 * i + 5) % 16;
            break;
        default:
            f = c ^ (b | ~d);
            word = 7 * i % 16;
            break;
        }
        uint32_t sum = a + f + sines[i] + load_u32(block + 4 * word);
        a = d;
        d = c;
        c = b;
        b += rotate(sum, shifts[i / 16][i % 4]);
    }
    *m = (Md5){m->a + a, m->b + b, m->c + c, m->d + d};
}

static Status md5_hex(FnCtx *fx, Str s, char out[33])
{
    Md5 m = {0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476};
    uint8_t tail[128] = {0};
    size_t whole = s.len / 64 * 64, rest = s.len - whole, end = rest < 56 ? 64 : 128;
    for (size_t i = 0; i < whole; i += 64) {
        add_block(&m, (const uint8_t *)s.p + i);
        CHECK_WORK(64)
    }
    if (rest > 0) {
        memcpy(tail, s.p + whole, rest);
    }
    tail[rest] = 0x80;
    store_u64(tail + end - 8, (uint64_t)s.len * 8);
    for (size_t i = 0; i < end; i += 64) {
        add_block(&m, tail + i);
    }
    const uint32_t words[4] = {m.a, m.b, m.c, m.d};
    for (unsigned i = 0; i < 16; i++) {
        uint8_t byte = (uint8_t)(words[i / 4] >> 8 * (i % 4));
        out[2 * i] = "0123456789abcdef"[byte >> 4];
        out[2 * i + 1] = "0123456789abcdef"[byte & 15];
    }
    out[32] = '\0';
    return ST_OK;
}

KERNEL1(k_md5, StrView, StrView, char hex[33]; FAIL_IF(md5_hex(fx, strview_str(&a), hex)); RESULT_STR(hex, 32);)
KERNEL_ON_BYTES(k_md5_text, k_md5)

KERNEL_LIST(md5_kernel_list, {.src = "md5_text", .kernel = k_md5_text}, {.src = "md5_bytea", .kernel = k_md5}, )
