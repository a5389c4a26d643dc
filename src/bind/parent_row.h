/*
 * bind/parent_row.h: a row of a partition or child table converts to the row type of a table above it, by column names.
 */
#ifndef RDB_BIND_PARENT_ROW_H
#define RDB_BIND_PARENT_ROW_H

#include "bind/coerce.h"

/* Sets *out_applies to whether `from` is the row type of a descendant of the table whose row type is `to`. */
STATUS parent_row_applies(const Coercer *c, Oid from, Oid to, bool *out_applies);

/*
 * Converts a row to the row type of an ancestor of its table. Returns ST_NOT_FOUND if `to` is no such type. Fails with
 * 0A000 in a definition, which cannot store the conversion.
 */
STATUS parent_row_convert(const Coercer *c, const Expr *row, const ValueType *to, const Expr **out);

#endif
