/*
 * bind/range/row_security.h: row-level security, as conditions that the binder adds to a statement. Private to bind.
 *
 * Key idea: the scan of a secured table is wrapped as a security_barrier view is: a filter, and above it a barrier that
 * lets only leakproof conditions through. Which policies the filter has depends on all that the statement does with the
 * table (reads, locks, changes), so its condition is bound last, by row_security_finish.
 */
#ifndef RDB_BIND_RANGE_ROW_SECURITY_H
#define RDB_BIND_RANGE_ROW_SECURITY_H

#include "bind/bind_int.h"

/* Is the condition of a policy being bound? */
bool row_security_in_policy(const Binder *b);
/* Is that a policy which hides rows, and not one that checks them? */
bool row_security_in_filter(const Binder *b);
/* 42501 for a table whose policies treat the author of the code otherwise than its caller (session/access/caller.h). */
STATUS row_security_refuse(Binder *b, const CatRelation *rel);
/* 42501 if a policy or view would hide rows by a built-in function that answers for the author in place of the caller. */
STATUS row_security_admit_call(Binder *b, const FnRow *fn);
/* Do policies restrict whoever reads the table by `item`? */
STATUS row_security_applies(Binder *b, const RangeItem *item, bool *out_applies);
/*
 * Wraps *io_rows, which reads the table of `item`, if policies apply. Of the privileges that the statement needs on the
 * table, those in `modes` choose the policies whose USING a row must pass.
 */
STATUS row_security_filter(Binder *b, const RangeItem *item, AclMode modes, Logical **io_rows);
/* Binds the conditions of all filters, and tells `out` what the statement depends on. 42P17: a policy needs itself. */
STATUS row_security_finish(Binder *b, LogicalStatement *out);

/* `table` is the item by which the statement has opened its target; `row` names one row of it. */
typedef struct SecuredRow {
    const RangeItem *table, *row;
} SecuredRow;
/* Puts before the checks of `io` what the policies ask of a row that `change` (ACL_INSERT, ACL_UPDATE) writes. */
STATUS row_security_check(Binder *b, SecuredRow new_row, AclMode change, bool with_select, LogicalModify *io);
/*
 * ON CONFLICT and MERGE do not skip a row that they may not change, but fail. These add that to the condition of the
 * clause (NULL = true): for ON CONFLICT before it, and for MERGE where it holds. `change` is ACL_UPDATE or ACL_DELETE.
 */
STATUS row_security_guard_conflict(Binder *b, SecuredRow old_row, const Expr **io_condition);
STATUS row_security_guard_merge(Binder *b, SecuredRow old_row, AclMode change, const Expr **io_condition);

/* stored/row_condition.c: a policy's stored condition over a row. */
STATUS bind_policy_over(Binder *b, const char *text, const RangeItem *row, const Expr **out);

#endif
