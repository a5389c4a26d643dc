/*
 * plan/window_arguments.h: arguments of lag, lead, first_value, last_value and nth_value that are computed above their
 * window.
 *
 * PostgreSQL computes such an argument each time a result needs it, and for no other row. The window operator would
 * compute it once for every row. So where a program could tell, the window fetches the argument's columns, and a
 * projection above it computes the argument from them: lag(f(a)) becomes f(lag(a)).
 *
 * The first pass does that for arguments that any reader may compute (rel_defer_window). This file takes the others:
 * volatile arguments, and those with a correlated subquery.
 */
#ifndef RDB_PLAN_WINDOW_ARGUMENTS_H
#define RDB_PLAN_WINDOW_ARGUMENTS_H

#include "plan/plan_int.h"

typedef struct WindowArguments {
    ComputedColumns calls;    /* what the window computes */
    ComputedColumns deferred; /* the written calls that the projection computes */
} WindowArguments;

/*
 * Divides the calls of the LOGICAL_WINDOW `window` into those that the window computes and those that are deferred to a
 * projection above it. The window's input must have been built.
 */
STATUS window_arguments_defer(Planner *p, const Logical *window, WindowArguments *out);
/*
 * Puts the projection that computes the deferred calls above the window node *io. It also passes on all of the window's
 * columns. Does nothing if no call is deferred.
 */
STATUS window_arguments_compute(Planner *p, const WindowArguments *a, Physical **io);

#endif
