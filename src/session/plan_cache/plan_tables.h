/*
 * session/plan_cache/plan_tables.h: locks the tables of a cached plan, and checks that their definitions are unchanged.
 *
 * Partitions and child tables (members, in bind/range/hierarchy.h) are locked in a second step, also for a new plan,
 * because the parameters decide which of them are needed. That step comes before the snapshot is taken, so a statement
 * that has waited for a partition sees what was loaded into it.
 */
#ifndef RDB_SESSION_PLAN_CACHE_PLAN_TABLES_H
#define RDB_SESSION_PLAN_CACHE_PLAN_TABLES_H

#include "session/core.h"

/*
 * Locks the tables that the plan names, and sets *out_same to whether all of them are unchanged. If one has changed, only
 * some may be locked. With `is_locked` this transaction holds the locks already, and only new children are looked for.
 */
STATUS plan_tables_lock(Session *s, Plan *p, bool is_locked, bool *out_same);
/* Records in a new plan which locks the transaction holds, and the catalog's generation. It must precede binding. */
void plan_tables_begin_check(Session *s, Plan *p);
/*
 * Locks the partitions and children that a run with these parameters may scan, or with any parameters if `params` is
 * NULL. Sets *out_same to false if one has changed, and the statement must then be planned again. With LOCK_TRY it may
 * return ST_WOULD_BLOCK, without recording an error.
 */
STATUS plan_lock_members(Session *s, Plan *p, const ExprParam *params, LockWait wait, bool *out_same);
/* Locks all partitions and children, pruned or not, for a caller that makes further plans of the bound statement. */
STATUS plan_lock_all_members(Session *s, Plan *p, bool *out_same);

/*
 * Binds and plans a tree like plan_new_over, for these parameter values or, if `params` is NULL, for any. The caller must
 * call plan_lock_members before the plan runs.
 */
STATUS plan_new_unlocked(Session *s, AstNode *tree, Str text, const Oid *given, uint32_t n_given,
                         const GivenRelations *over, const ExprParam *params, Plan **out_plan);
/* Returns a valid plan of the statement like frame_plan. The caller must call plan_lock_members before the plan runs. */
STATUS frame_plan_unlocked(Frame *f, Statement *st, Plan **out_plan);

/* Frees the lock sets that the plan keeps for its partitions. It must be called before the plan's arena is reset. */
void plan_tables_done(Plan *p);

#endif
