/*
 * bind/parent_row.h: a row of a partition or child table converts to the row type of a table above it, by column names.
 */
#ifndef RDB_BIND_PARENT_ROW_H
#define RDB_BIND_PARENT_ROW_H

#include "bind/coerce.h"

/* Is `from` the row type of a descendant of the table whose row type is `to`? */
STATUS parent_row_applies(const Coercer *c, Oid from, Oid to, bool *out_applies);
/* ST_NOT_FOUND if it is not. A definition cannot store the conversion (0A000). */
STATUS parent_row_convert(const Coercer *c, const Expr *row, const ValueType *to, const Expr **out);

#endif
