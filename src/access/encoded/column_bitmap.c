/*
 * access/encoded/column_bitmap.c: bitmaps of rows: cutting them out, and moving bits between all rows and some of them.
 */
#include "access/encoded/column_int.h"

static void clip(uint64_t *words, uint32_t n_bits)
{
    if (n_bits % 64 != 0) {
        words[n_bits / 64] &= (UINT64_C(1) << (n_bits % 64)) - 1;
    }
}

uint32_t bitmap_count(const uint64_t *words, uint32_t n_bits)
{
    uint32_t n = 0;
    for (uint32_t w = 0; w < bitmap_words(n_bits); w++) {
        n += (uint32_t)__builtin_popcountll(words[w]);
    }
    return n;
}

void bitmap_fill(uint64_t *out, uint32_t n_bits)
{
    memset(out, 0xff, sizeof *out * bitmap_words(n_bits));
    clip(out, n_bits);
}

void bitmap_invert(uint64_t *io_words, uint32_t n_bits)
{
    for (uint32_t w = 0; w < bitmap_words(n_bits); w++) {
        io_words[w] = ~io_words[w];
    }
    clip(io_words, n_bits);
}

void bitmap_slice(const uint8_t *bitmap, uint32_t first, uint32_t n_bits, uint64_t *out)
{
    const uint8_t *from = bitmap + (size_t)(first / 64) * 8;
    const unsigned shift = first % 64;
    for (size_t w = 0; w < bitmap_words(n_bits); w++) {
        out[w] = load_u64(from + 8 * w) >> shift | load_u64(from + 8 * w + 8) << 1 << (63 - shift);
    }
    clip(out, n_bits);
}

void bitmap_extract(const uint64_t *words, const uint64_t *mask, uint32_t n_bits, uint64_t *out)
{
    memset(out, 0, sizeof *out * bitmap_words(bitmap_count(mask, n_bits)));
    uint32_t before = 0;
    for (uint32_t w = 0; w < bitmap_words(n_bits); w++) {
        for (uint64_t bits = words[w] & mask[w]; bits != 0; bits &= bits - 1) {
            const uint64_t below = ~bits & (bits - 1);
            bitmap_add(out, before + (uint32_t)__builtin_popcountll(mask[w] & below));
        }
        before += (uint32_t)__builtin_popcountll(mask[w]);
    }
}

void bitmap_deposit(const uint64_t *dense, const uint64_t *mask, uint32_t n_bits, uint64_t *out)
{
    uint32_t k = 0;
    for (uint32_t w = 0; w < bitmap_words(n_bits); w++) {
        uint64_t word = 0;
        for (uint64_t bits = mask[w]; bits != 0; bits &= bits - 1) {
            word |= (uint64_t)bitmap_has(dense, k++) << __builtin_ctzll(bits);
        }
        out[w] = word;
    }
}

/* Four places of each word are written whether it has them or not: in a sparse bitmap a branch on their number is mispredicted. */
void bitmap_places(const uint64_t *words, uint32_t n_bits, uint32_t first, uint32_t *out)
{
    for (uint32_t at = 0; at < n_bits; at += 64) {
        uint64_t bits = words[at / 64];
        uint32_t *to = out;
        out += __builtin_popcountll(bits);
        do {
#pragma GCC unroll 4
            for (unsigned i = 0; i < 4; i++) {
                *to++ = first + at + (uint32_t)__builtin_ctzll(bits | UINT64_C(1) << 63);
                bits &= bits - 1;
            }
        } while (bits != 0);
    }
}
