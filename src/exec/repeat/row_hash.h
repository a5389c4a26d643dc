/*
 * exec/repeat/row_hash.h: rows in memory that are found by a hash, each bucket in the order in which they were added.
 * Private.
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

/* Initializes an empty table for rows with the columns of op's node. Call row_hash_end even after a failure. */
STATUS row_hash_open(RowHash *h, Op *op);
/*
 * Appends the `n` selected rows with their hashes. `hashes` is indexed like the vectors. They can be found only after
 * row_hash_link.
 */
STATUS row_hash_add(RowHash *h, const Vector *const *columns, const uint64_t *hashes, const uint16_t *sel, uint32_t n);
/* Returns whether the table has used up work_mem. */
bool row_hash_is_full(const RowHash *h);
/* Builds the buckets. Call it after the last row has been added. */
STATUS row_hash_link(RowHash *h);
/* Frees the rows and the buckets. */
void row_hash_end(RowHash *h);

/*
 * Returns 1 + the number of the first row in the bucket of `hash`, or 0 if it is empty. TupleHead.next leads to the
 * others.
 */
static inline uint32_t row_hash_first(const RowHash *h, uint64_t hash)
{
    return h->buckets[hash & (h->n_buckets - 1)];
}

#endif
