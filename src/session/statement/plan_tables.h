/*
 * session/statement/plan_tables.h: locking the relations of a plan that is used again, and seeing that they are unchanged.
 */
#ifndef RDB_SESSION_PLAN_TABLES_H
#define RDB_SESSION_PLAN_TABLES_H

#include "session/core.h"

/* `is_locked`: this transaction has done so before. *out_same false: the plan is out of date, and only some may be locked. */
STATUS plan_tables_lock(Session *s, Plan *p, bool is_locked, bool *out_same);
/* Before the plan's arena is reset. */
void plan_tables_done(Plan *p);

#endif
