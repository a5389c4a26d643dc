/*
 * exec/parallel/partial_groups.h: parallel partial aggregation, in which each worker groups the rows of its own
 * morsels. Private.
 */
#ifndef RDB_EXEC_PARALLEL_PARTIAL_GROUPS_H
#define RDB_EXEC_PARALLEL_PARTIAL_GROUPS_H

#include "exec/parallel/team.h"

/*
 * Lets workers aggregate the input of `op`, if they can. The child then returns only the rows that they have left. Call
 * it before the aggregate first asks for input.
 *
 * If there are few groups, they are merged into `op`, and *out_team is NULL. If there are many, each stays, complete,
 * in one worker's copy of the aggregate. The caller must then return them from *out_team, and free it.
 */
STATUS partial_groups_collect(Op *op, Team **out_team);
/*
 * Merges into each group of `op` the workers' group with equal keys, and drops that one. It is for an aggregate whose
 * workers still hold their groups, and which has itself grouped the rows that they left.
 */
STATUS partial_groups_absorb(Op *op);

#endif
