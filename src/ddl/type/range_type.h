/*
 * ddl/type/range_type.h: CREATE TYPE ... AS RANGE. Private.
 */
#ifndef RDB_DDL_RANGE_TYPE_H
#define RDB_DDL_RANGE_TYPE_H

#include "ddl/ddl_int.h"

/* Executes CREATE TYPE ... AS RANGE, which also creates the multirange type. CANONICAL fails with 0A000. */
STATUS ddl_create_range(Ddl *d, const AstCreateRangeStmt *q);

#endif
