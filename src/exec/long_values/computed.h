/*
 * exec/long_values/computed.h: how operators deal with long values that the statement computes. Private.
 *
 * Expressions are evaluated in slices that are bounded in bytes (expr/slices.h). An operator that makes a long string
 * marks the plan, so that the outlets bound the chunks in which a join repeats it.
 */
#ifndef RDB_EXEC_LONG_VALUES_COMPUTED_H
#define RDB_EXEC_LONG_VALUES_COMPUTED_H

#include "exec/exec_int.h"
#include "expr/slices.h"

/*
 * Evaluates the expressions for one slice: the first *io_n rows, at least one. The other rows must be evaluated next,
 * unless op_exprs_restart or expr_forget_rest is called.
 */
STATUS op_exprs_eval_slice(OpExprs *x, const Chunk *in, const uint16_t *sel, uint32_t *io_n);

/*
 * Evaluates the expressions for one slice of *io_in, which is the chunk that `child` has just returned. If rows are
 * left, *io_in becomes a chunk without them, and the child returns them again as its next chunk.
 */
STATUS op_exprs_take(OpExprs *x, Op *child, const Chunk **io_in);

/* Returns whether one of the selected rows of `v`, which may be of any type, has over COMPUTED_LONG_BYTES. */
bool op_has_long_string(const Op *op, const Vector *v, const uint16_t *sel, uint32_t n);
/* Marks the plan as having met long values if column `column` of op->out, which `op` has computed, holds one. */
void op_note_computed(const Op *op, uint32_t column);

#endif
