/*
 * exec/repeat/row_hash.h: rows in memory that are found by a hash, each bucket in the order in which they were added. Private.
 */
#ifndef RDB_EXEC_REPEAT_ROW_HASH_H
#define RDB_EXEC_REPEAT_ROW_HASH_H

#include "exec/collect.h"

typedef struct RowHash {
    Budget budget;
    Tuples rows;       /* with heads */
    uint32_t *buckets; /* number + 1 of the first row; 0 = none */
    size_t n_buckets;
} RowHash;

/* For rows of op's node. row_hash_end must follow, also after a failure. */
STATUS row_hash_open(RowHash *h, Op *op);
/* `hashes` goes by the rows' numbers in the vectors. */
STATUS row_hash_add(RowHash *h, const Vector *const *columns, const uint64_t *hashes, const uint16_t *sel, uint32_t n);
bool row_hash_is_full(const RowHash *h); /* by work_mem */
/* After the last row. */
STATUS row_hash_link(RowHash *h);
void row_hash_end(RowHash *h);

/* Number + 1 of the first row of the hash's bucket, or 0. TupleHead.next leads to the others. */
static inline uint32_t row_hash_first(const RowHash *h, uint64_t hash)
{
    return h->buckets[hash & (h->n_buckets - 1)];
}

#endif
