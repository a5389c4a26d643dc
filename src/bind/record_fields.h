/*
 * bind/record_fields.h: the names and types of the fields of a record that has no composite type. Private.
 *
 * The type `record` says nothing of them, so the binder derives them from the expression that makes the record. Each
 * column that passes the record on inherits them in ColumnOwner.fields. Reading a field checks its type again, because
 * the branches of a set operation can put records of different fields into one column.
 */
#ifndef RDB_BIND_RECORD_FIELDS_H
#define RDB_BIND_RECORD_FIELDS_H

#include "bind/bind_int.h"

/* Returns false while the cluster has nodes that know only the fields of a routine's result, and no record as a call. */
bool record_fields_are_active(const Binder *b);

/* Finds the fields of `e`, in the arena. *out is NULL if they are unknown, or if `e` is no anonymous record. */
STATUS record_fields_of(const Binder *b, const Expr *e, const RecordFields **out);

/* Gives the column `to` the fields of the column `from`, whose values it passes on. */
void record_fields_pass(Binder *b, ColumnId from, ColumnId to);

/*
 * Gives the column `to`, which has the values of both `left` and `right`, the fields of `left`, as PostgreSQL does. They
 * stay unknown if `right` lacks one of them, or may have another composite type in one.
 */
STATUS record_fields_unite(Binder *b, ColumnId left, ColumnId right, ColumnId to);

/* Applies the modifier and the domains of `type` to the field *io, which has been read as its base type. */
STATUS record_fields_check(Binder *b, const ValueType *type, int32_t location, const Expr **io);

/* As record_fields_unite, for the working table of a recursive query, whose step has not been bound yet. */
STATUS record_fields_pass_to_step(Binder *b, ColumnId from, ColumnId to);

/* Makes the names of the n fields of ROW(...), which are f1, f2 and so on. */
STATUS record_fields_number(const Binder *b, uint32_t n, const char *const **out_names);

#endif
