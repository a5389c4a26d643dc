/*
 * bind/range/given_row.h: a table whose only row is given as the statement's parameters (BindGiven.is_row). Private to
 * bind.
 */
#ifndef RDB_BIND_RANGE_GIVEN_ROW_H
#define RDB_BIND_RANGE_GIVEN_ROW_H

#include "bind/bind_int.h"

/*
 * If `rv` names such a table, replaces its scan in *io_rows by a single row, and the columns of `item` by parameters.
 * The item then has no system columns. Does nothing for any other table.
 */
STATUS bind_given_row(Binder *b, const AstRangeVar *rv, RangeItem *item, Logical **io_rows);

#endif
