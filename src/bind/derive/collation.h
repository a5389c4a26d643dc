/*
 * bind/derive/collation.h: which collation an expression has, and which one its functions use (PostgreSQL 15, 24.2.1).
 * Private.
 *
 * Key idea: the operands of a function that depends on a collation are brought to that collation, as they are brought
 * to its types. So a kernel, a join key or an index bound finds the collator in the type of its operand, and the
 * planner may move and rebuild expressions without deriving anything.
 */
#ifndef RDB_BIND_DERIVE_COLLATION_H
#define RDB_BIND_DERIVE_COLLATION_H

#include "bind/bind_int.h"
#include "catalog/objects/collation.h"

/*
 * Derives the collations of the nodes that have none yet, in place; bind_expr does this for what it returns. Fails with
 * 42P21 (collation_mismatch), with 42P22 (indeterminate_collation), and with 0A000 for a function that cannot work
 * under a nondeterministic collation.
 */
STATUS bind_collations(Binder *b, const Expr *e);

/*
 * Derives the collations of a sort or grouping key, as bind_collations does. Fails if they conflict, since a key of a
 * collatable type needs a collation.
 */
STATUS bind_key_collation(Binder *b, const Expr *key);

/*
 * Sets the collation of *io_type to the common one of these values, which form a column of UNION or VALUES or are
 * compared. A conflict is an error if `needed`, and otherwise leaves the type without a collation.
 */
STATUS bind_common_collation(Binder *b, const Expr *const *values, uint32_t n, bool needed, ValueType *io_type);

/*
 * Derives the input collation of a call that is not an expression, as in CALL, from its arguments, and gives it to the
 * parameters of `fn`.
 */
STATUS bind_input_collation(Binder *b, const FnRow *fn, const Expr *const *args, uint32_t n);

/* Binds `arg` COLLATE name. Fails if the type is not collatable or the collation does not exist. */
STATUS bind_collate(Binder *b, const AstCollateClause *clause, const Expr *arg, const Expr **out);
/* Finds a collation; *out_oid is 0 if there is none. */
STATUS bind_collation_oid(Binder *b, const AstNames *name, Oid *out_oid);

#endif
