/*
 * exec/parallel/sifted_groups.h: workers drop those groups of an aggregate that the operator above it would drop.
 * Private.
 */
#ifndef RDB_EXEC_PARALLEL_SIFTED_GROUPS_H
#define RDB_EXEC_PARALLEL_SIFTED_GROUPS_H

#include "exec/exec_int.h"

/* The node above the aggregate `op` if it is a HAVING or a sort with a limit that workers may run. Otherwise NULL. */
const Physical *groups_sieve(const Op *op);
/* Between two chunks of the workers' groups. The workers have copies of groups_sieve(op), which is not NULL. */
STATUS groups_sift(Op *op);

#endif
