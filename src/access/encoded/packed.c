/*
 * access/encoded/packed.c: writing packed codes, and the portable kernels, which define what the vector ones must do.
 */
#include "access/encoded/packed.h"

#include "base/minmax.h"

void packed_write(const uint64_t *codes, uint32_t n, unsigned bits, uint8_t *out)
{
    ASSERT(bits <= PACKED_BITS_MAX);
    uint64_t word = 0;
    unsigned used = 0;
    for (uint32_t i = 0; i < n; i++) {
        ASSERT_SLOW(codes[i] <= packed_code_max(bits));
        word |= codes[i] << used;
        used += bits;
        if (used >= 64) {
            store_u64(out, word);
            out += 8;
            used -= 64;
            word = codes[i] >> (bits - used);
        }
    }
    if (used > 0) {
        store_u64(out, word);
    }
}

static void unpack(Packed packed, uint32_t first, uint32_t n, uint32_t *out)
{
    for (uint32_t i = 0; i < n; i++) {
        out[i] = (uint32_t)packed_get(packed, first + i);
    }
}

static void unpack_selected(Packed packed, uint32_t first, uint32_t n, const uint64_t *words, uint32_t *out)
{
    for (uint32_t at = 0; at < n; at += 64) {
        for (uint64_t bits = words[at / 64]; bits != 0; bits &= bits - 1) {
            *out++ = (uint32_t)packed_get(packed, first + at + (unsigned)__builtin_ctzll(bits));
        }
    }
}

static void keep_range(Packed packed, uint32_t first, uint32_t n, const CodeRange *range, uint64_t *io_words)
{
    for (uint32_t at = 0; at < n; at += 64) {
        uint64_t inside = 0;
        for (uint64_t bits = io_words[at / 64]; bits != 0; bits &= bits - 1) {
            const unsigned i = (unsigned)__builtin_ctzll(bits);
            inside |= (uint64_t)(packed_get(packed, first + at + i) - range->low <= range->span) << i;
        }
        io_words[at / 64] &= inside ^ range->flip;
    }
}

static void keep_set(Packed packed, uint32_t first, uint32_t n, const uint64_t *set, uint64_t *io_words)
{
    for (uint32_t at = 0; at < n; at += 64) {
        uint64_t inside = 0;
        for (uint64_t bits = io_words[at / 64]; bits != 0; bits &= bits - 1) {
            const unsigned i = (unsigned)__builtin_ctzll(bits);
            const uint64_t code = packed_get(packed, first + at + i);
            inside |= (set[code / 64] >> (code % 64) & 1) << i;
        }
        io_words[at / 64] = inside;
    }
}

static inline __attribute__((always_inline)) void scale_to(const uint32_t *codes, uint32_t n, CodeScale by,
                                                           size_t value_bytes, uint8_t *out)
{
    for (uint32_t i = 0; i < n; i++) {
        const uint64_t value = by.base + codes[i] * by.step;
        memcpy(out + i * value_bytes, &value, MIN(value_bytes, 8));
        if (value_bytes == 16) {
            store_u64(out + i * value_bytes + 8, 0 - (value >> 63));
        }
    }
}

static void scale(const uint32_t *codes, uint32_t n, CodeScale by, unsigned value_bytes, void *out)
{
    switch (value_bytes) {
    case 1: scale_to(codes, n, by, 1, out); break;
    case 2: scale_to(codes, n, by, 2, out); break;
    case 4: scale_to(codes, n, by, 4, out); break;
    case 8: scale_to(codes, n, by, 8, out); break;
    default: scale_to(codes, n, by, 16, out); break;
    }
}

static inline __attribute__((always_inline)) void gather_to(const uint32_t *codes, uint32_t n, const uint8_t *entries,
                                                            uint32_t last, size_t value_bytes, uint8_t *out)
{
#pragma GCC unroll 4
    for (uint32_t i = 0; i < n; i++) {
        memcpy(out + i * value_bytes, entries + MIN(codes[i], last) * value_bytes, value_bytes);
    }
}

static void gather(const uint32_t *codes, uint32_t n, const void *entries, uint32_t n_entries, unsigned value_bytes,
                   void *out)
{
    ASSERT(n_entries > 0);
    switch (value_bytes) {
    case 1: gather_to(codes, n, entries, n_entries - 1, 1, out); break;
    case 2: gather_to(codes, n, entries, n_entries - 1, 2, out); break;
    case 4: gather_to(codes, n, entries, n_entries - 1, 4, out); break;
    case 8: gather_to(codes, n, entries, n_entries - 1, 8, out); break;
    default: gather_to(codes, n, entries, n_entries - 1, 16, out); break;
    }
}

static void scale_wide(Packed packed, uint32_t first, uint32_t n, CodeScale by, void *out)
{
    for (size_t i = 0; i < n; i++) {
        store_u64((uint8_t *)out + 8 * i, by.base + packed_get(packed, first + i) * by.step);
    }
}

static void sum_lengths(const uint8_t *codes, uint32_t n, const uint8_t *lasts, uint16_t *out)
{
    unsigned sum = 0;
    out[0] = 0;
    for (size_t i = 0; i < n; i++) {
        sum += lasts[codes[i]] + 1u;
        out[i + 1] = (uint16_t)sum;
    }
}

static bool add_ramp(uint32_t *io_numbers, uint32_t n, uint32_t base, uint32_t step)
{
    bool descends = false;
    uint32_t before = 0;
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t number = io_numbers[i] + base + i * step;
        descends |= number < before;
        io_numbers[i] = before = number;
    }
    return !descends;
}

static const char *find(Str text, Str needle)
{
    return memmem(text.p, text.len, needle.p, needle.len);
}

const PackedKernels packed_portable = {
    unpack, unpack_selected, keep_range, keep_set, scale, gather, scale_wide, sum_lengths, add_ramp, find,
};
