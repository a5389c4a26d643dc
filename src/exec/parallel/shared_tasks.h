/*
 * exec/parallel/shared_tasks.h: independent pieces of an operator's work, each on any thread. Private.
 *
 * Unlike a team (team.h) this needs no pipeline, and the threads have no executions of their own.
 */
#ifndef RDB_EXEC_PARALLEL_SHARED_TASKS_H
#define RDB_EXEC_PARALLEL_SHARED_TASKS_H

#include "exec/exec_int.h"

/* `cx` serves for interrupts and errors, and has no arena. The execution's own Ctx must not be used. */
typedef Status SharedTask(void *arg, Ctx *cx, uint32_t number);

/* Runs tasks 0..n_tasks-1, begun in this order, on up to n_threads threads. Returns the error of one that has failed. */
STATUS shared_tasks_run(const Exec *e, uint32_t n_threads, uint32_t n_tasks, SharedTask *task, void *arg);

#endif
