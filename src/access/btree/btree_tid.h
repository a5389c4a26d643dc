/*
 * access/btree/btree_tid.h: the short form of a TID in the cell of a plain leaf.
 *
 * The TID's bits are reordered so that those which are mostly zero come last, and the zero bytes at the end are left
 * out. From the lowest bit on: 11 of the slot, 21 of the page, 8 of the generation, the other 19 of the page, the other
 * 5 of the slot. So the first row in a slot takes 4 bytes in a file of up to 32 GB, and any row 6 bytes up to 8 TB.
 */
#ifndef RDB_ACCESS_BTREE_TID_H
#define RDB_ACCESS_BTREE_TID_H

#include "base/check.h"
#include "base/str.h"

enum { SHORT_TID_MIN = 4 };

/* Returns the bits of a TID in the order of the short form. */
static inline uint64_t short_tid_bits(uint64_t tid)
{
    return (tid >> 8 & 0x7ff) | (tid >> 13 & 0xfffff800) | (tid & 0xff) << 32 | tid >> 45 << 40 | tid >> 19 << 59;
}

/* Returns the bytes that the short form of a TID takes, 4 to 7, or 8 if the TID has no short form. */
static inline uint32_t short_tid_bytes(uint64_t tid)
{
    const uint64_t first_four = UINT64_C(0x1fffff07ff00);
    return (tid & ~first_four) == 0 ? SHORT_TID_MIN : 8 - (uint32_t)__builtin_clzll(short_tid_bits(tid)) / 8;
}

/* Writes the short form of `tid` to `at`. `bytes` is what short_tid_bytes returned. */
static inline void short_tid_write(uint8_t *at, uint32_t bytes, uint64_t tid)
{
    const uint64_t bits = short_tid_bits(tid);
    store_u32(at, (uint32_t)bits);
    store_u32(at + bytes - 4, (uint32_t)(bits >> 8 * (bytes - 4)));
}

/*
 * Returns the TID whose short form of `bytes` bytes, 1 to 7, is at `at`. It loads eight bytes, for which a page's
 * trailer leaves room.
 */
static inline uint64_t short_tid_read(const uint8_t *at, uint32_t bytes)
{
    const uint64_t word = load_u64(at), low = (word & 0x7ff) << 8 | (word & 0xfffff800) << 13;
    if (bytes == SHORT_TID_MIN) {
        return low;
    }
    const uint64_t rest = (word & ((UINT64_C(1) << 8 * bytes) - 1)) >> 32;
    return low | (rest & 0xff) | rest >> 8 << 45;
}

#endif
