/*
 * plan/ctid/shown.h: tells whether the ctids that a statement reads can outlive it.
 *
 * Key idea: types decide, and no value is traced. A tid gets out only as a result, as a stored value, or by an expression
 * that makes something else of it. Comparing, sorting, grouping and counting do not let it out. So a batch such as
 * DELETE ... WHERE ctid IN (SELECT ctid ...) shows none. In doubt the answer is yes.
 */
#ifndef RDB_PLAN_CTID_SHOWN_H
#define RDB_PLAN_CTID_SHOWN_H

#include "bind/logical.h"

/* Sets *out to whether the statement may return or store a tid, or pass one to a function that could. */
STATUS ctids_are_shown(Ctx *cx, const LogicalStatement *s, bool *out);

#endif
