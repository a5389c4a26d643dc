/*
 * session/statement/trial_run.h: runs a cached plan that may not suit the parameter values, with a limit on its work.
 *
 * Planning a query for its values takes longer than most runs of it, but a generic plan can be very slow for some values. So such a
 * plan runs *on trial*: it may do about as much work as planning would take, and its rows are held back. If it ends within that
 * limit, nothing was planned. Otherwise its rows are discarded, and a custom plan starts from the beginning. A reused plan thus costs
 * at most about one planning more than a new one.
 */
#ifndef RDB_SESSION_STATEMENT_TRIAL_RUN_H
#define RDB_SESSION_STATEMENT_TRIAL_RUN_H

#include "session/core.h"

/* Returns whether the portal's plan may run on trial: it is a query that can be abandoned, and is read from its start to its end. */
bool trial_run_is_possible(const Portal *p);

/*
 * Returns whether a plan that wants its parameter values should run on trial this time. After trials that have failed in a row it
 * returns false for a number of calls, which doubles with each further failure.
 */
bool trial_run_is_due(Plan *plan);

/* Returns the index in PlanTrials.work for runs in place of a variant (plan/guards.h), or for other runs if `variant` is 0. */
uint8_t trial_account(uint64_t variant);

/* Returns whether the trials of `plan` in place of a variant have so far done too little work to justify planning it. */
bool trial_runs_were_cheap(const Plan *plan, uint64_t variant);

/*
 * Runs the portal's execution on trial, until it has `max_rows` rows (0 = all), which go to p->kept. If that takes too much work, or
 * fails for a row, it replaces the portal's plan and execution by a custom one. The portal must not have given a row.
 */
STATUS trial_run(Portal *p, uint64_t max_rows);

#endif
