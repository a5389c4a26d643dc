/*
 * exec/parallel/shared_build.h: a hash join's table, filled by the workers of its right side. Private.
 */
#ifndef RDB_EXEC_PARALLEL_SHARED_BUILD_H
#define RDB_EXEC_PARALLEL_SHARED_BUILD_H

#include "exec/join/join.h"

/*
 * Before the join first asks its right child. If workers can do it, the table then holds their rows, in the order that one
 * thread gives, and the child gives only what they have left. Otherwise the table stays empty, and the child gives all rows.
 */
STATUS shared_build(JoinState *s);

#endif
