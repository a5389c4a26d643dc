/*
 * exec/order_check.h: with slow checks, asserts that each operator gives its rows in the order that its node promises
 * (P5 of plan/physical.h). Private.
 */
#ifndef RDB_EXEC_ORDER_CHECK_H
#define RDB_EXEC_ORDER_CHECK_H

#include "exec/exec_int.h"

/*
 * Allocates the memory for the last sort keys of an operator whose node has keys to check. Fails only with
 * ST_OUT_OF_MEMORY.
 */
STATUS order_check_open(Op *op);
/*
 * Returns whether the rows of op->out are in the promised order, both among themselves and after the operator's
 * previous chunk. Remembers the last row's keys for the next call.
 */
bool order_check_output(Op *op);

#endif
