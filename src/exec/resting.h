/*
 * exec/resting.h: for callers that keep executions between their runs (exec_rest).
 */
#ifndef RDB_EXEC_RESTING_H
#define RDB_EXEC_RESTING_H

#include "exec/exec.h"

/* The memory of an execution that rests. It stays the same until exec_again. */
size_t exec_resting_bytes(const Exec *e);

/* For exec_rest, after the operators: subqueries and WITH queries forget their rows. False: as for OpClass.renew. */
MUST_CHECK bool exec_subplans_renew(Exec *e);
MUST_CHECK bool exec_ctes_renew(Exec *e);

#endif
