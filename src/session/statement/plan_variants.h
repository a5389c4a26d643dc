/*
 * session/statement/plan_variants.h: the further plans that a statement keeps for values with other estimates (plan/guards.h).
 *
 * They hang on its plan, the one used last first, and go with it. Each is checked like that plan before it runs.
 */
#ifndef RDB_SESSION_STATEMENT_PLAN_VARIANTS_H
#define RDB_SESSION_STATEMENT_PLAN_VARIANTS_H

#include "session/core.h"

/* *io_plan is from plan_get_unlocked, and has guards. It is replaced if another one suits the values better. */
STATUS plan_choose_variant(Session *s, const Statement *st, const ExprParam *params, Plan **io_plan);

/* statement.c: a new plan for any values, estimated for these. ST_NOT_FOUND: the statement has come to mean something else. */
STATUS plan_new_variant(Session *s, const Statement *st, const Plan *first, const ExprParam *typical, Plan **out_plan);

#endif
