/*
 * session/statement/rewritten.h: runs the products of a statement that is rewritten (bind/modify/rewrite.h).
 *
 * The plan of such a statement only tells its parameters and columns, and asks for its privileges. Its products are
 * planned each time that it runs.
 */
#ifndef RDB_SESSION_STATEMENT_REWRITTEN_H
#define RDB_SESSION_STATEMENT_REWRITTEN_H

#include "bind/modify/rewrite.h"
#include "session/core.h"

/* Runs all of the portal's statement, which has begun, and keeps the rows that it returns. */
STATUS rewritten_run(Session *s, Portal *p);
/* 0A000 for a plan that is rewritten: for those who would run or show it without a portal of its own. */
STATUS rewritten_refuse(Session *s, const Plan *plan);

/* statement.c */
STATUS plan_product(Session *s, const Portal *portal, BindRewrite *io_product, Plan **out_plan);

#endif
