/*
 * backup/block_hash.h: how an incremental backup tells that a block is the one which its base has.
 */
#ifndef RDB_BACKUP_BLOCK_HASH_H
#define RDB_BACKUP_BLOCK_HASH_H

#include "base/str.h"

enum {
    BACKUP_BLOCK_BYTES = 16384,
    BLOCKS_ASKED_MAX = 256, /* a server asks its client for so many hashes at a time */
};

/* XXH3-128, but zero for a block of zeros. */
typedef struct BlockHash {
    uint64_t low, high;
} BlockHash;
STATIC_ASSERT(sizeof(BlockHash) == 16, "on-disk and wire format");

/* Returns the hash of a block of BACKUP_BLOCK_BYTES. */
BlockHash block_hash(const char *block);

/* Returns whether two hashes are equal. */
static inline bool block_hash_eq(BlockHash a, BlockHash b)
{
    return a.low == b.low && a.high == b.high;
}

/* Returns the XXH3-64 hash of `bytes`. */
uint64_t backup_hash(Str bytes);

#endif
