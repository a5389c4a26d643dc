/*
 * exec/parallel/partial_groups.h: an aggregate whose groups workers collect, each from its own morsels. Private.
 */
#ifndef RDB_EXEC_PARALLEL_PARTIAL_GROUPS_H
#define RDB_EXEC_PARALLEL_PARTIAL_GROUPS_H

#include "exec/parallel/team.h"

/*
 * Before the aggregate `op` first asks for input. If workers can do it, they collect the input, and the child then gives only
 * what they have left. Few groups end up in `op`, and *out_team is NULL. Many stay with the workers, complete and each in
 * one worker's copy of the aggregate, and *out_team is the caller's to give out and free.
 */
STATUS partial_groups_collect(Op *op, Team **out_team);
/*
 * `op` has such a team, and has collected groups of the rows that the workers have left. These take over the states of the workers'
 * groups with equal keys, which are dropped.
 */
STATUS partial_groups_absorb(Op *op);

#endif
