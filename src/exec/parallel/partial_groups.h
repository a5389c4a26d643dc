/*
 * exec/parallel/partial_groups.h: an aggregate whose groups workers collect, each from its own morsels. Private.
 */
#ifndef RDB_EXEC_PARALLEL_PARTIAL_GROUPS_H
#define RDB_EXEC_PARALLEL_PARTIAL_GROUPS_H

#include "exec/parallel/team.h"

/*
 * Before the aggregate `op` first asks for input. If workers can do it, they collect the input, and the child then gives only
 * what they have left. If the aggregate has few groups, they end up in `op`, and *out_team is NULL. If it has many,
 * they stay with the workers, each complete and in one worker's copy of the aggregate, and *out_team is the caller's to
 * give out and free.
 */
STATUS partial_groups_collect(Op *op, Team **out_team);
/*
 * For an aggregate `op` whose workers still hold their groups, and which has itself grouped the rows that the workers
 * left over. Each group of `op` takes over the state of the workers' group with equal keys, which is dropped.
 */
STATUS partial_groups_absorb(Op *op);

#endif
