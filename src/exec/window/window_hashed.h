/*
 * exec/window/window_hashed.h: the operator for a window that is not sorted (plan/window_hashed.h). Private.
 */
#ifndef RDB_EXEC_WINDOW_HASHED_H
#define RDB_EXEC_WINDOW_HASHED_H

#include "exec/exec_int.h"
#include "plan/window_hashed.h"

extern const OpClass op_hashed_window;

#endif
