/*
 * exec/order_check.h: with slow checks, asserts that each operator gives its rows in the order that its node promises
 * (P5 of plan/physical.h). Private.
 */
#ifndef RDB_EXEC_ORDER_CHECK_H
#define RDB_EXEC_ORDER_CHECK_H

#include "exec/exec_int.h"

/* For an operator whose node has keys to be checked. ST_OUT_OF_MEMORY. */
STATUS order_check_open(Op *op);
/* Do the rows of op->out follow each other, and those that the operator has given since its start? */
bool order_check_output(Op *op);

#endif
