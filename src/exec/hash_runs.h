/*
 * exec/hash_runs.h: an index from hashes to values in temporary files, which grows by batches. Private.
 *
 * It is a log-structured merge tree. A *run* is a file of entries in the order of their hashes. Memory holds the first
 * hash of each of its blocks, and a Bloom filter. So a hash that is absent seldom costs a read, and one that is present
 * costs one. The filters take two bytes for each entry, or less if memory is short.
 *
 * Invariant: each run has at least twice as many entries as the next one. So there are at most log2 of them, and an entry
 * is written no more often than that.
 */
#ifndef RDB_EXEC_HASH_RUNS_H
#define RDB_EXEC_HASH_RUNS_H

#include "exec/collect.h"

typedef struct HashRuns HashRuns;

typedef struct HashEntry {
    uint64_t hash, value;
} HashEntry;

STATUS hash_runs_new(Op *op, HashRuns **out_runs);
void hash_runs_free(HashRuns *h); /* NULL is allowed */
/* Adds the entries, which it sorts in place. After a failure the index can only be freed. */
STATUS hash_runs_add(HashRuns *h, HashEntry *entries, size_t n);

typedef Status HashMatch(void *arg, uint64_t value, bool *out_is_match);
/* Calls `match` with the values of the entries that have this hash, until it accepts one. */
STATUS hash_runs_find(HashRuns *h, uint64_t hash, HashMatch *match, void *arg, bool *out_is_found);

#endif
