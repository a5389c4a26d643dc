/*
 * exec/parallel/sifted_groups.h: workers drop those groups of an aggregate that the operator above it would drop.
 * Private.
 */
#ifndef RDB_EXEC_PARALLEL_SIFTED_GROUPS_H
#define RDB_EXEC_PARALLEL_SIFTED_GROUPS_H

#include "exec/exec_int.h"

/*
 * Returns the node above the aggregate `op` if that is a HAVING filter or a top-N sort which workers may run. Otherwise
 * returns NULL.
 */
const Physical *groups_sieve(const Op *op);
/*
 * Lets the workers drop those of their groups that the node groups_sieve(op) would discard. That node must exist, and
 * the workers must have copies of it. Call it between two chunks of the workers' groups.
 */
STATUS groups_sift(Op *op);

#endif
