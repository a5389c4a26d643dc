/*
 * exec/parallel/shared_counts.h: the right side of INTERSECT and EXCEPT, looked up by its workers. Private.
 */
#ifndef RDB_EXEC_PARALLEL_SHARED_COUNTS_H
#define RDB_EXEC_PARALLEL_SHARED_COUNTS_H

#include "exec/collect.h"

/* Behind the keys of a set operation's group: how often each side has the row. */
typedef struct SideCounts {
    int64_t left;
    int64_t right; /* workers stop counting where more would not change the result */
} SideCounts;

static inline SideCounts *counts_of(const Groups *g, uint32_t group)
{
    return (SideCounts *)(void *)(tuple_at(&g->tuples, group) + g->tuples.tail_at);
}

/*
 * `groups` has all left rows of the set operation `op`. If its right child has not been asked yet and has workers, they count its
 * rows, and it gives only what they have left.
 */
STATUS shared_counts(Op *op, Groups *groups);

#endif
