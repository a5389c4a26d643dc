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

/* Returns whether the condition of a policy is being bound. */
bool row_security_in_policy(const Binder *b);

/* Returns whether the policy being bound is one that hides rows, as opposed to one that checks written rows. */
bool row_security_in_filter(const Binder *b);

/*
 * Fails with 42501, for a table whose policies treat the author of the code differently from its caller
 * (session/access/caller.h).
 */
STATUS row_security_refuse(Binder *b, const CatRelation *rel);

/*
 * Checks a call of a built-in function. Fails with 42501 if a policy or view would use it to hide rows, and it would
 * answer for the code's author instead of the caller.
 */
STATUS row_security_admit_call(Binder *b, const FnRow *fn);

/* Sets *out_applies to whether row-level security restricts the role that accesses the table through `item`. */
STATUS row_security_applies(Binder *b, const RangeItem *item, bool *out_applies);
/*
 * Wraps *io_rows, which reads the table of `item`, if policies apply. Of the privileges that the statement needs on the
 * table, those in `modes` choose the policies whose USING a row must pass.
 */
STATUS row_security_filter(Binder *b, const RangeItem *item, AclMode modes, Logical **io_rows);

/*
 * Binds the conditions of all pending filters, and records in `out` that the statement depends on the role. Fails with
 * 42P17 if a policy is infinitely recursive.
 */
STATUS row_security_finish(Binder *b, LogicalStatement *out);

/* `table` is the item by which the statement has opened its target; `row` names one row of it. */
typedef struct SecuredRow {
    const RangeItem *table, *row;
} SecuredRow;

/*
 * Prepends to the checks of `io` those that policies impose on a row written by `change` (ACL_INSERT or ACL_UPDATE).
 * With `with_select` the SELECT policies apply too.
 */
STATUS row_security_check(Binder *b, SecuredRow new_row, AclMode change, bool with_select, LogicalModify *io);

/*
 * Extends the condition of ON CONFLICT DO UPDATE (NULL means true) so that it first raises an error if policies forbid
 * updating the existing row. Such a row is not skipped silently.
 */
STATUS row_security_guard_conflict(Binder *b, SecuredRow old_row, const Expr **io_condition);

/*
 * Extends the condition of a MERGE clause (NULL means true) so that, where it holds, it raises an error if policies
 * forbid `change` (ACL_UPDATE or ACL_DELETE) on the target row.
 */
STATUS row_security_guard_merge(Binder *b, SecuredRow old_row, AclMode change, const Expr **io_condition);

/* Binds the stored condition of a policy over the columns of `row`. It is in stored/row_condition.c. */
STATUS bind_policy_over(Binder *b, const char *text, const RangeItem *row, const Expr **out);

#endif
