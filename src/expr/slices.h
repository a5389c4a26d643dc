/*
 * expr/slices.h: evaluation in slices of rows, whose computed values are bounded in bytes.
 *
 * Key idea: nobody can foresee the size of what a function or a subquery returns, so it is measured. All strings that a
 * state computes for a batch are charged to a budget of its own. A slice of several rows that passes the budget's limit
 * is *abandoned*, and its rows are evaluated again, one at a time. A single row has no limit. The size of later slices
 * follows from the bytes that the last one needed.
 *
 * A call or subquery on constants, such as a cast of the outer row of a join, runs once for each slice unless it is
 * volatile. Its result does not count, or it would make the slices small and so be computed for each row.
 *
 * Built-in functions without effects are simply called again. The results of *unrepeatable* steps, which are volatile
 * functions, routines and subqueries, are saved when a slice is abandoned.
 *
 * Invariants
 *  S1  A slice holds at most its limit, the results of calls on constants, and one more value; the saved results
 *      hold no more than that.
 *  S2  A row is evaluated at most twice, and an unrepeatable step runs for it no more often than without slices.
 *  S3  Saved results are used only for the chunk that they came from (expr_forget_rest).
 */
#ifndef RDB_EXPR_SLICES_H
#define RDB_EXPR_SLICES_H

#include "expr/eval.h"

enum {
    EXPR_SLICE_BYTES_MAX = 4 << 20,
    COMPUTED_LONG_BYTES = 8 * 1024, /* A string of more bytes counts as a long value, and is not copied for each row. */
};

/*
 * Makes a state that has evaluated nothing yet work in slices of at most `bytes_max`. From then on expr_filter needs no
 * more memory than that, and expr_project only for its results. expr_eval and expr_eval_next are not bounded.
 * Statuses: ST_OUT_OF_MEMORY.
 */
STATUS expr_bound_slices(ExprState *s, size_t bytes_max);

/*
 * Evaluates all expressions as expr_project does, but only for one slice: the first *io_n rows of `sel`, at least one.
 * If it lowers *io_n, the next calls must be for later rows of the same chunk, until all have been evaluated or
 * expr_forget_rest is called.
 */
STATUS expr_project_slice(ExprState *s, const Chunk *chunk, const uint16_t *sel, uint32_t *io_n, const Vector **out);

/* Returns the most rows that the next slice will have. `s` may be NULL. */
uint32_t expr_next_slice_rows(const ExprState *s);

/* Says that the rows which expr_project_slice has left will not be evaluated. `s` may be NULL. */
void expr_forget_rest(ExprState *s);

#endif
