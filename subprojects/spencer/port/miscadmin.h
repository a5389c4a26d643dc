/*
 * miscadmin.h: the host answers the engine's questions about interrupts and the stack.
 */
#ifndef RDB_SPENCER_MISCADMIN_H
#define RDB_SPENCER_MISCADMIN_H

#define InterruptPending spencer_host->must_stop(spencer_host->arg)
#define QueryCancelPending true
#define ProcDiePending false
#define stack_is_too_deep() spencer_host->is_too_deep()

#endif
