/*
 * bind/derive/collation.h: which collation an expression has, and which one its functions use (PostgreSQL 15, 24.2.1). Private.
 *
 * Key idea: the operands of a function that depends on a collation are brought to that collation, as they are brought to
 * its types. So a kernel, a join key or an index bound finds the collator in the type of its operand, and the planner
 * may move and rebuild expressions without deriving anything.
 */
#ifndef RDB_BIND_DERIVE_COLLATION_H
#define RDB_BIND_DERIVE_COLLATION_H

#include "bind/bind_int.h"
#include "catalog/objects/collation.h"

/*
 * Derives the collations of the nodes that have none yet, in place; bind_expr does this for what it returns. Fails with
 * 42P21 (collation_mismatch), with 42P22 (indeterminate_collation), and with 0A000 for a function that cannot work under
 * a nondeterministic collation.
 */
STATUS bind_collations(Binder *b, const Expr *e);
/* The same for a key to sort or group by, which must have a collation if its type takes one. */
STATUS bind_key_collation(Binder *b, const Expr *key);
/*
 * Gives `io_type` the collation of a column of UNION or VALUES that has these values, or of a comparison between them.
 * `needed`: a conflict is an error.
 */
STATUS bind_common_collation(Binder *b, const Expr *const *values, uint32_t n, bool needed, ValueType *io_type);
/* Gives the parameters of a call that is no expression, as in CALL, the collation of these arguments. */
STATUS bind_input_collation(Binder *b, const FnRow *fn, const Expr *const *args, uint32_t n);
/* `arg` COLLATE name. */
STATUS bind_collate(Binder *b, const AstCollateClause *clause, const Expr *arg, const Expr **out);
/* Finds a collation; *out_oid is 0 if there is none. */
STATUS bind_collation_oid(Binder *b, const AstNames *name, Oid *out_oid);

#endif
