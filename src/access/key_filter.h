/*
 * access/key_filter.h: a runtime join filter: the set of integer keys of a hash join's table, against which a scan
 * tests its rows.
 *
 * Keys of a dense range have a bit each, and the answer is exact. Others set three bits in one word of a blocked Bloom
 * filter (Putze et al., WEA 2007), which also passes about one in a hundred values that are not in the set.
 */
#ifndef RDB_ACCESS_KEY_FILTER_H
#define RDB_ACCESS_KEY_FILTER_H

#include <stddef.h>
#include <stdint.h>

typedef struct KeyFilter {
    int64_t min, max;
    uint64_t *words; /* allocated and zeroed by the filter's owner */
    size_t n_words;  /* of a Bloom filter: a power of two, at most 2^32 */
    bool is_exact;   /* bit i stands for min + i */
} KeyFilter;

/* Returns the hash of a key, from which the Bloom filter takes the key's word and bits. */
static inline uint64_t key_filter_hash(int64_t key)
{
    const uint64_t h = (uint64_t)key * UINT64_C(0x9e3779b97f4a7c15);
    return (h ^ h >> 32) * UINT64_C(0xd6e8feb86659fd93);
}

/* Returns the index of the Bloom filter's word for this hash. */
static inline size_t key_filter_bloom_word(const KeyFilter *f, uint64_t hash)
{
    return (size_t)(hash >> 32) & (f->n_words - 1);
}

/* Returns the mask of up to three bits that this hash sets in its word. */
static inline uint64_t key_filter_bloom_bits(uint64_t hash)
{
    return UINT64_C(1) << (hash >> 14 & 63) | UINT64_C(1) << (hash >> 20 & 63) | UINT64_C(1) << (hash >> 26 & 63);
}

/* Adds a key, which must lie between f->min and f->max, to the set. */
static inline void key_filter_add(KeyFilter *f, int64_t key)
{
    if (f->is_exact) {
        const uint64_t at = (uint64_t)key - (uint64_t)f->min;
        f->words[at / 64] |= UINT64_C(1) << (at % 64);
    } else {
        const uint64_t hash = key_filter_hash(key);
        f->words[key_filter_bloom_word(f, hash)] |= key_filter_bloom_bits(hash);
    }
}

/* Returns whether the key may be in the set. False is always right; true can be wrong unless the filter is exact. */
static inline bool key_filter_may_have(const KeyFilter *f, int64_t key)
{
    if (f->is_exact) {
        const uint64_t at = (uint64_t)key - (uint64_t)f->min;
        const bool within = at <= (uint64_t)f->max - (uint64_t)f->min;
        return (f->words[within ? at / 64 : 0] >> (at % 64) & within) != 0;
    }
    const uint64_t hash = key_filter_hash(key), bits = key_filter_bloom_bits(hash);
    return (f->words[key_filter_bloom_word(f, hash)] & bits) == bits;
}

/* Returns the signed integer of 2, 4 or 8 bytes at `p`, which need not be aligned. */
static inline int64_t key_filter_load(const void *p, size_t bytes)
{
    int16_t narrow;
    int32_t middle;
    int64_t wide;
    switch (bytes) {
    case sizeof narrow: __builtin_memcpy(&narrow, p, sizeof narrow); return narrow;
    case sizeof middle: __builtin_memcpy(&middle, p, sizeof middle); return middle;
    default: __builtin_memcpy(&wide, p, sizeof wide); return wide;
    }
}

/*
 * Tests `n` signed integers of 2, 4 or 8 bytes, and clears in `io_words` the bits of those that the filter rejects. The
 * bits from `n` on must be zero. It uses AVX2 where it can.
 */
void key_filter_apply(const KeyFilter *f, size_t bytes, const void *values, unsigned n, uint64_t *io_words);

/*
 * Clears the bits of the values that the filter rejects, as key_filter_apply does, but without vector instructions. It
 * is exported for tests.
 */
void key_filter_apply_portable(const KeyFilter *f, size_t bytes, const void *values, unsigned n, uint64_t *io_words);

#endif
