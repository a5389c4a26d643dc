/*
 * exec/parallel/shared_build.h: a hash join's table, filled by the workers of its right side. Private.
 */
#ifndef RDB_EXEC_PARALLEL_SHARED_BUILD_H
#define RDB_EXEC_PARALLEL_SHARED_BUILD_H

#include "exec/join/join.h"

/*
 * Fills the hash table of the join `s` with parallel workers, if they can do it. Call it before the join first reads
 * its right child. The table then holds the workers' rows in the order that one thread would give, and the child
 * returns only what they have left. Otherwise the table stays empty, and the child returns all rows.
 */
STATUS shared_build(JoinState *s);

#endif
