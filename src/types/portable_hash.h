/*
 * types/portable_hash.h: PostgreSQL's hash of a partition key, bit for bit as on little-endian machines, so that the
 * rows of a dump fit the hash partitions that they came from. Hash tables use type_hash instead.
 */
#ifndef RDB_TYPES_PORTABLE_HASH_H
#define RDB_TYPES_PORTABLE_HASH_H

#include "types/func.h"

/* Returns whether portable_hash_add supports the type. It does not support text under a nondeterministic collation,
 * where PostgreSQL hashes sort keys. */
bool portable_hash_knows(const ValueType *t);
/* Mixes one value, which is not NULL, into the hash of a row, which begins as 0. Uses cx->arena and leaves it as it was. */
STATUS portable_hash_add(Ctx *cx, const ValueType *t, const void *value, uint64_t *io_hash);
/* The seed with which PostgreSQL hashes partition keys. */
#define PARTITION_SEED UINT64_C(0x7A5B22367996DCFD)
/* Mixes into the hash of a row a hash that a function has made with PARTITION_SEED, as hash_combine64 does. */
void portable_hash_combine(uint64_t hash, uint64_t *io_hash);
/* Computes PostgreSQL's hash_bytes_extended (text/hashtext.c). Fails only when it is interrupted. */
STATUS portable_hash_bytes(FnCtx *fx, Str bytes, uint64_t seed, uint64_t *out_hash);

#endif
