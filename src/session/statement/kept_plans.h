/*
 * session/statement/kept_plans.h: the plans that a session's statements keep for their next run, and which of them go when
 * memory is short. A statement without a plan makes one when it runs.
 *
 * They form a queue. A plan that has been used since it came to the front goes to the back once more ("second chance").
 *
 * K1  A plan is in the queue exactly while it is the `plan` of its `keeper` (statement_forget_plan).
 * K2  Planning any statement may take the plan of another, unless somebody else holds that plan too.
 */
#ifndef RDB_SESSION_STATEMENT_KEPT_PLANS_H
#define RDB_SESSION_STATEMENT_KEPT_PLANS_H

#include "session/core.h"

/* In place of the plan that it had. The statement takes over the caller's reference. */
void statement_keep_plan(Session *s, Statement *st, Plan *p);
void kept_plan_measure(Session *s, Plan *first); /* after its variants have changed */
/* In bytes. All sessions together are sure of a quarter of the limit that applies to this one. */
size_t kept_plans_share(Session *s);
/* Before a plan is made: while over half of the memory is in use, a session with more than its share drops a few. */
void kept_plans_make_room(Session *s);
/* Drops all that nobody else holds. */
void kept_plans_drop_unused(Session *s);

#endif
