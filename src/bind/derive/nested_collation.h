/*
 * bind/derive/nested_collation.h: which collator an expression of a record or jsonb type has. Private.
 *
 * A composite type and jsonb have the collator of their type (catalog/objects/nested_collation.h). An anonymous record
 * has the collations of the expressions that it was built from, and whatever passes it on keeps them. Where records
 * meet, one that has other collations than the database's decides.
 */
#ifndef RDB_BIND_DERIVE_NESTED_COLLATION_H
#define RDB_BIND_DERIVE_NESTED_COLLATION_H

#include "bind/bind_int.h"
#include "types/text/nested_collator.h"

/*
 * Sets the collator of *io_type, which has type_nests_texts. `source` is the expression that an anonymous record comes
 * from; with NULL the record keeps the collator that it has, or gets the database's.
 */
STATUS bind_nested_collator(const Binder *b, const Expr *source, ValueType *io_type);
/* The same for the type of a node whose children have their collations. `source` is its deciding operand, or NULL. */
STATUS bind_nested_collator_of_node(const Binder *b, const Expr *source, Expr *e);
/* Returns which of two operands decides how records compare. `so_far` may be NULL, and `e` need not hold records. */
const Expr *bind_deciding_record(const Binder *b, const Expr *so_far, const Expr *e);

#endif
