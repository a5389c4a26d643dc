/*
 * backup/block_hash.c: see block_hash.h.
 */
#include "backup/block_hash.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

BlockHash block_hash(const char *block)
{
    if (block[0] == '\0' && memcmp(block, block + 1, BACKUP_BLOCK_BYTES - 1) == 0) {
        return (BlockHash){0};
    }
    const XXH128_hash_t hash = XXH3_128bits(block, BACKUP_BLOCK_BYTES);
    return (BlockHash){hash.low64, hash.high64};
}

uint64_t backup_hash(Str bytes)
{
    return XXH3_64bits(bytes.p, bytes.len);
}
