/*
 * session/statement/plan_tables.h: locking the relations of a plan that is used again, and seeing that they are unchanged.
 *
 * Descendants that lock late (bind/range/hierarchy.h) are a second step, for new plans too, because the parameters decide which
 * of them are needed. It comes before the snapshot, so a statement that has waited for a partition sees what was loaded into it.
 */
#ifndef RDB_SESSION_PLAN_TABLES_H
#define RDB_SESSION_PLAN_TABLES_H

#include "session/core.h"

/* `is_locked`: this transaction has done so before. *out_same false: the plan is out of date, and only some may be locked. */
STATUS plan_tables_lock(Session *s, Plan *p, bool is_locked, bool *out_same);
/* Before the plan's relations are looked up. */
void plan_tables_begin_check(Session *s, Plan *p);
/*
 * Locks the descendants that a run with these parameters may scan; `params` NULL: with any. *out_same false: one has changed,
 * and the statement must be planned again. With LOCK_TRY it may return ST_WOULD_BLOCK, with no error recorded.
 */
STATUS plan_lock_members(Session *s, Plan *p, const ExprParam *params, LockWait wait, bool *out_same);
/* The same for all descendants, for a caller that makes further plans of the bound statement. */
STATUS plan_lock_all_members(Session *s, Plan *p, bool *out_same);

/* As plan_get, plan_new_over and frame_plan, but plan_lock_members must follow before the plan runs. `params` NULL: for any. */
STATUS plan_get_unlocked(Session *s, Statement *st, Plan **out_plan);
STATUS plan_new_unlocked(Session *s, AstNode *tree, Str text, const Oid *given, uint32_t n_given,
                         const GivenRelations *over, const ExprParam *params, Plan **out_plan);
STATUS frame_plan_unlocked(Frame *f, Statement *st, Plan **out_plan);

/* Before the plan's arena is reset. */
void plan_tables_done(Plan *p);

#endif
