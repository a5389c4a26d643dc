/*
 * storage/pool/page_hash.h: the hash of the buffer pool's page table.
 */
#ifndef RDB_STORAGE_PAGE_HASH_H
#define RDB_STORAGE_PAGE_HASH_H

#include <stdint.h>

/*
 * Returns the hash of a page id. Its low bits select the bucket, and the lowest of those the stripe, so a page stays in
 * its stripe when the table grows. Only the highest bits of a Fibonacci hash spread consecutive ids evenly, so they are
 * reversed to become the lowest.
 */
static inline uint32_t page_hash(uint64_t id)
{
    uint32_t h = (uint32_t)__builtin_bswap64(id * UINT64_C(0x9e3779b97f4a7c15));
    h = (h & 0x0f0f0f0f) << 4 | (h >> 4 & 0x0f0f0f0f);
    h = (h & 0x33333333) << 2 | (h >> 2 & 0x33333333);
    return (h & 0x55555555) << 1 | (h >> 1 & 0x55555555);
}

#endif
