/*
 * exec/parallel/gather.h: the operator above a pipeline that workers may run. Private.
 *
 * It has no node in the plan. Asked for rows, it gives those of the pipeline in their usual order. The operator above may
 * instead take the team, and have the workers consume the rows where they make them.
 */
#ifndef RDB_EXEC_PARALLEL_GATHER_H
#define RDB_EXEC_PARALLEL_GATHER_H

#include "exec/parallel/team.h"

extern const OpClass op_gather;

/*
 * Before the gather is first asked for rows: builds the pipeline's hash tables and makes a team, with `consumer` as for
 * team_new. *out_team is the caller's, or NULL if there can be none. The gather then gives the rows of the leader's own pipeline:
 * all of them, unless the caller has called team_leave_rest.
 */
STATUS gather_take_team(Op *gather, const Physical *consumer, Team **out_team);
/*
 * The caller has discarded the results of the team that it took. The gather then gives all rows again, with a new team
 * if that is worth its cost.
 */
void gather_begin_again(Op *gather);
/* Has the pipeline rows that come after its source has ended, as the unmatched ones of a right join do? */
bool gather_has_late_rows(const Op *gather);

#endif
