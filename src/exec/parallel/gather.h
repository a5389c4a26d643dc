/*
 * exec/parallel/gather.h: the operator above a pipeline that workers may run. Private.
 *
 * It has no node in the plan. Asked for rows, it gives those of the pipeline in their usual order. The operator above
 * may instead take the team, and have the workers consume the rows where they make them.
 */
#ifndef RDB_EXEC_PARALLEL_GATHER_H
#define RDB_EXEC_PARALLEL_GATHER_H

#include "exec/parallel/team.h"

extern const OpClass op_gather;

/*
 * Builds the pipeline's hash tables and creates a team of workers for the caller to run, with `consumer` as for
 * team_new. Call it before the gather is first asked for rows. The caller owns *out_team, which is NULL if there can be
 * no team. The gather then returns the rows of the leader's own pipeline: all of them, unless the caller has called
 * team_leave_rest.
 */
STATUS gather_take_team(Op *gather, const Physical *consumer, Team **out_team);
/*
 * Resets the gather after the caller has discarded the results of the team that it took. The gather then returns all
 * rows again, with a new team if that is worth its cost.
 */
void gather_begin_again(Op *gather);
/* Returns whether the pipeline emits rows after its source has ended, as a right join does with its unmatched rows. */
bool gather_has_late_rows(const Op *gather);

#endif
