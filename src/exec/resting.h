/*
 * exec/resting.h: for callers that keep executions between their runs (exec_rest).
 */
#ifndef RDB_EXEC_RESTING_H
#define RDB_EXEC_RESTING_H

#include "exec/exec.h"

/* The memory of an execution that rests. It stays the same until exec_again. */
size_t exec_resting_bytes(const Exec *e);

#endif
