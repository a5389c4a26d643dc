/*
 * exec/resting.h: cached executors, which a caller keeps between runs of a plan (exec_rest). Identifiers call them
 * *resting*.
 */
#ifndef RDB_EXEC_RESTING_H
#define RDB_EXEC_RESTING_H

#include "exec/exec.h"

/* Returns the bytes of memory that a cached executor holds. That stays the same until exec_again. */
size_t exec_resting_bytes(const Exec *e);
/* Gives back what the execution has drawn from the session's budget in advance. It can go on afterwards. */
void exec_trim(Exec *e);

/*
 * Makes the subplans forget their results, for exec_rest, which calls it after it has reset the operators. Returns
 * false if the executor cannot be cached, as with a hashed subplan.
 */
MUST_CHECK bool exec_subplans_renew(Exec *e);
/* Frees the rows of the WITH queries, for exec_rest. Returns false if the executor cannot be cached. */
MUST_CHECK bool exec_ctes_renew(Exec *e);

#endif
