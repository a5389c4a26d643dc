/*
 * exec/switch/meter.h: counts the work of an execution, so that a switch can give its plans turns (README.md), and for exec_limit_work. Private.
 *
 * Work is counted in the planner's unit, from the pages that were touched and the rows that operators have handled. It is not time,
 * so that a statement makes the same choices in each run over the same data. Nothing is counted outside a turn.
 */
#ifndef RDB_EXEC_SWITCH_METER_H
#define RDB_EXEC_SWITCH_METER_H

#include "exec/exec_int.h"

/* During a turn, a step of an operator reads at most so many pages, and evaluates a subquery or a routine for at most so many rows. */
enum { TURN_STEP_PAGES = 32, TURN_STEP_ROWS = 32 };
/* A bitmap scan may collect so many TIDs in one step, however little is left of the turn. */
enum { TURN_STEP_TIDS = 4096 };

/* Returns whether a plan of a switch is having its turn. Its operators must then keep their steps short. */
static inline bool meter_is_running(const Exec *e)
{
    return UNLIKELY(e->turn_end > 0);
}

/* Returns the work done so far. Only differences within one turn mean something. */
double meter_read(const Exec *e);

/* Returns whether a turn is running and has used up its work. An operator may then end its step, once it has made progress. */
static inline bool meter_turn_is_over(const Exec *e)
{
    return meter_is_running(e) && meter_read(e) >= e->turn_end;
}

/* Returns for how many rows an operator may evaluate expressions that are paced (OpExprs.is_paced) in its next step. */
static inline uint32_t op_paced_rows(const Op *op)
{
    return meter_is_running(op->exec) && op->wanted > TURN_STEP_ROWS ? TURN_STEP_ROWS : op->wanted;
}

/* Runs one step of the operator, as its class does, and counts its work. */
STATUS meter_step(Op *op, const Chunk *in, ExecAnswer *out_answer);

/*
 * Asks the tree `root` for its next chunk as op_next_of_query does, but answers EXEC_BLOCKED once that has taken `work_max`. The
 * turn ends no later than a turn that it runs within. The next call continues from there. Adds the work done to *io_work, also after a failure.
 */
STATUS meter_run_turn(Op *root, double work_max, double *io_work, Chunk **out_chunk, ExecAnswer *out_answer);

/* Does the work of exec_next for an execution with a limit on its work (exec_limit_work). */
STATUS meter_run_limited(Exec *e, Chunk **out_chunk, ExecAnswer *out_answer);

#endif
