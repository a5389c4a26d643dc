/*
 * access/key_filter.h: a set of integers that a scan tests on its pages: the keys of a hash join's table.
 *
 * Keys of a dense range have a bit each, and the answer is exact. Others set three bits in one word of a blocked Bloom filter
 * (Putze et al., WEA 2007), which also passes about one in a hundred values that are not in the set.
 */
#ifndef RDB_ACCESS_KEY_FILTER_H
#define RDB_ACCESS_KEY_FILTER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef struct KeyFilter {
    int64_t min, max;
    uint64_t *words; /* the owner's, zero at first */
    size_t n_words;  /* of a Bloom filter: a power of two, at most 2^32 */
    bool is_exact;   /* bit i stands for min + i */
} KeyFilter;

static inline uint64_t key_filter_hash(int64_t key)
{
    const uint64_t h = (uint64_t)key * UINT64_C(0x9e3779b97f4a7c15);
    return (h ^ h >> 32) * UINT64_C(0xd6e8feb86659fd93);
}

static inline size_t key_filter_bloom_word(const KeyFilter *f, uint64_t hash)
{
    return (size_t)(hash >> 32) & (f->n_words - 1);
}

static inline uint64_t key_filter_bloom_bits(uint64_t hash)
{
    return UINT64_C(1) << (hash >> 14 & 63) | UINT64_C(1) << (hash >> 20 & 63) | UINT64_C(1) << (hash >> 26 & 63);
}

/* The key lies between min and max. */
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

/* The signed integer of 2, 4 or 8 bytes at p, which need not be aligned. */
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

/* Clears in `io_words` the bits of those among n signed integers of 2, 4 or 8 bytes that are not in the set. Bits beyond n are zero. */
void key_filter_apply(const KeyFilter *f, size_t bytes, const void *values, unsigned n, uint64_t *io_words);
/* The same without vector instructions, for tests. */
void key_filter_apply_portable(const KeyFilter *f, size_t bytes, const void *values, unsigned n, uint64_t *io_words);

#endif
