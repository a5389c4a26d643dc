/*
 * exec/parallel/shared_tasks.h: independent pieces of an operator's work, each on any thread. Private.
 *
 * Unlike a team (team.h) this needs no pipeline, and the threads have no executions of their own.
 */
#ifndef RDB_EXEC_PARALLEL_SHARED_TASKS_H
#define RDB_EXEC_PARALLEL_SHARED_TASKS_H

#include "exec/exec_int.h"

/*
 * Runs task `number`. `cx` serves for interrupts and errors, and has no arena. The task must not use the execution's
 * own Ctx.
 */
typedef Status SharedTask(void *arg, Ctx *cx, uint32_t number);

/*
 * Runs tasks 0..n_tasks-1 on up to `n_threads` threads, starting them in this order, and waits for them. If any fail,
 * it returns the error of one.
 */
STATUS shared_tasks_run(const Exec *e, uint32_t n_threads, uint32_t n_tasks, SharedTask *task, void *arg);

#endif
