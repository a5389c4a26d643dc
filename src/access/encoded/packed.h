/*
 * access/encoded/packed.h: bit-packed arrays of unsigned codes, and the kernels that read them.
 *
 * Code i has the bits i * bits to (i + 1) * bits - 1 of a little-endian bit string. Eight codes take a whole number of
 * bytes, so one shuffle serves every group of eight, wherever a range begins. Readers load up to PACKED_SLACK bytes
 * beyond the last code.
 */
#ifndef RDB_ACCESS_ENCODED_PACKED_H
#define RDB_ACCESS_ENCODED_PACKED_H

#include "base/str.h"

enum {
    PACKED_BITS_MAX = 56, /* one load of 8 bytes holds a code */
    PACKED_SLACK = 64,    /* bytes */
    PACKED_SPARE = 8,     /* codes that unpacking may write beyond those asked for */
    PACKED_SUMS_SPARE = 32,
    PACKED_SET_BITS_MIN = 256, /* of a set of codes */
};

typedef struct Packed {
    const uint8_t *bytes;
    unsigned bits; /* 0..PACKED_BITS_MAX */
} Packed;

/* Returns the largest code that fits in `bits` bits. */
static inline uint64_t packed_code_max(unsigned bits)
{
    return (UINT64_C(1) << bits) - 1;
}

/* Returns the number of bits that the codes up to `code_max` need. */
static inline unsigned packed_bits_for(uint64_t code_max)
{
    return code_max == 0 ? 0 : 64 - (unsigned)__builtin_clzll(code_max);
}

/* Returns the bytes that `n` packed codes take, rounded up to a multiple of 8. */
static inline size_t packed_bytes(size_t n, unsigned bits)
{
    return (n * bits + 63) / 64 * 8;
}

/* Returns code `i` of the array. */
static inline uint64_t packed_get(Packed packed, size_t i)
{
    const size_t bit = i * packed.bits;
    return load_u64(packed.bytes + bit / 8) >> (bit % 8) & packed_code_max(packed.bits);
}

/* Packs `n` codes of `bits` bits each into packed_bytes(n, bits) bytes at `out`. Every code must fit in `bits` bits. */
void packed_write(const uint64_t *codes, uint32_t n, unsigned bits, uint8_t *out);

/*
 * The codes from `low` to `low + span`, which is at most packed_code_max. If `flip` is all ones, it is all other codes.
 */
typedef struct CodeRange {
    uint64_t low;
    uint64_t span;
    uint64_t flip;
} CodeRange;

/*
 * A frame of reference: code c stands for base + c * step, modulo 2^64. That number is truncated to a narrower value,
 * and sign-extended to a wider one.
 */
typedef struct CodeScale {
    uint64_t base;
    uint64_t step;
} CodeScale;

/*
 * One implementation of the kernels. Bit i of `words` stands for code first + i, with i < n, and no bit is set from n
 * on. Values need no alignment.
 */
typedef struct PackedKernels {
    /* Unpacks the `n` codes from `first` on, which have at most 32 bits. */
    void (*unpack)(Packed packed, uint32_t first, uint32_t n, uint32_t *out);
    /* Unpacks, densely, only those codes of at most 32 bits that `words` selects. */
    void (*unpack_selected)(Packed packed, uint32_t first, uint32_t n, const uint64_t *words, uint32_t *out);
    /* Clears the bits of the codes that are not in `range`. */
    void (*keep_range)(Packed packed, uint32_t first, uint32_t n, const CodeRange *range, uint64_t *io_words);
    /*
     * Clears the bits of the codes that are not in `set`. The set has a bit for every code of packed.bits bits, and at
     * least PACKED_SET_BITS_MIN bits.
     */
    void (*keep_set)(Packed packed, uint32_t first, uint32_t n, const uint64_t *set, uint64_t *io_words);
    /* Writes the values that the codes stand for under `scale`: exactly `n` values of 1, 2, 4, 8 or 16 bytes. */
    void (*scale)(const uint32_t *codes, uint32_t n, CodeScale scale, unsigned value_bytes, void *out);
    /*
     * Writes the dictionary entries that the codes name: exactly `n` values of 1, 2, 4, 8 or 16 bytes. A code beyond
     * the entries gives the last entry.
     */
    void (*gather)(const uint32_t *codes, uint32_t n, const void *entries, uint32_t n_entries, unsigned value_bytes,
                   void *out);
    /* Unpacks and scales codes of any number of bits to exactly n values of 8 bytes. */
    void (*scale_wide)(Packed packed, uint32_t first, uint32_t n, CodeScale scale, void *out);
    /*
     * Computes prefix sums of symbol lengths: out[i], for i <= n, is the sum of lasts[code] + 1 over the first i codes.
     * There are fewer than 8,192 one-byte codes, and the 256 `lasts` are below 8. It may load up to PACKED_SUMS_SPARE
     * further codes, and write as many further sums.
     */
    void (*sum_lengths)(const uint8_t *codes, uint32_t n, const uint8_t *lasts, uint16_t *out);
    /* Adds base + i * step to each of n numbers. Returns whether they then never descend. */
    bool (*add_ramp)(uint32_t *io_numbers, uint32_t n, uint32_t base, uint32_t step);
    /*
     * Returns the first occurrence of `needle`, which is not empty, or NULL. It loads up to PACKED_SLACK bytes beyond
     * the text.
     */
    const char *(*find)(Str text, Str needle);
} PackedKernels;

/* The kernels in plain C, which run on every processor. */
extern const PackedKernels packed_portable;

/* Returns the fastest kernels that this processor supports: those for AVX2, or else the portable ones. */
const PackedKernels *packed_kernels(void);

#endif
