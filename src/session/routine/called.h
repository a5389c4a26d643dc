/*
 * session/routine/called.h: what a running query remembers of the functions that it has called.
 *
 * The role can change while a query runs: in the body of a loop over it, between two fetches of a cursor, or by
 * set_config in the query itself. PostgreSQL checks the EXECUTE privilege once for a query, and analyses an SQL
 * function at its first call. So the new role needs neither that privilege nor USAGE on the schemas that the function
 * names. It does need the privileges on the function's tables, which are checked at each call.
 */
#ifndef RDB_SESSION_ROUTINE_CALLED_H
#define RDB_SESSION_ROUTINE_CALLED_H

#include "session/routine/invocation.h"

/* The plan with which a statement of an SQL function first ran for a query. */
typedef struct FirstPlan {
    Plan *plan;               /* NULL: the statement has not run yet */
    uint64_t own_definitions; /* SessionReads.own_definitions at that time */
} FirstPlan;

typedef struct CalledRoutine {
    CachedRoutine *routine;
    FirstPlan *plans; /* [n_plans], by statement; NULL until called_routine_plans has made them */
    uint32_t n_plans;
} CalledRoutine;

/* Returns what `query` remembers of `routine`, or NULL if it has not called it. */
CalledRoutine *called_routine_find(const Portal *query, const CachedRoutine *routine);
/* Notes that `query` may call `routine`. That replaces the entry for another version of the same function. */
STATUS called_routine_add(Session *s, Portal *query, CachedRoutine *routine, CalledRoutine **out_called);
/* Makes called->plans, for a function of `n` statements, unless it has them. */
STATUS called_routine_plans(Session *s, CalledRoutine *called, uint32_t n);
/* Releases all that `query` remembers. */
void called_routines_forget(Session *s, Portal *query);

/*
 * Sets *out_plan to first->plan, held and locked, if it may still run and the statement's own plan would not do: the role has
 * changed, or that plan was made under other settings. Otherwise sets it to NULL.
 * Fails with 42501 if the present role lacks a privilege on its tables and has the same search path.
 */
STATUS first_plan_take(Session *s, const FirstPlan *first, const Statement *statement, Plan **out_plan);

#endif
