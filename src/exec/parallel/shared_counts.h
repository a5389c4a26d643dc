/*
 * exec/parallel/shared_counts.h: the right side of INTERSECT and EXCEPT, looked up by its workers. Private.
 */
#ifndef RDB_EXEC_PARALLEL_SHARED_COUNTS_H
#define RDB_EXEC_PARALLEL_SHARED_COUNTS_H

#include "exec/collect.h"

/* How often each side of a set operation has a row. It is stored after the keys of the row's group. */
typedef struct SideCounts {
    int64_t left;
    int64_t right; /* workers stop counting where more would not change the result */
} SideCounts;

/* Returns the counts of group number `group`. */
static inline SideCounts *counts_of(const Groups *g, uint32_t group)
{
    return (SideCounts *)(void *)(tuple_at(&g->tuples, group) + g->tuples.tail_at);
}

/*
 * Lets parallel workers count the right side's rows of the set operation `op` in `groups`, which must hold all left
 * rows. The right child then returns only what they have left. Does nothing if that child has no workers or has already
 * started.
 */
STATUS shared_counts(Op *op, Groups *groups);

#endif
