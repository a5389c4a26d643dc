/*
 * ddl/stored_records.h: rewrites the tables that store values of a composite type or a row type whose attributes change. Private to ddl.
 */
#ifndef RDB_DDL_STORED_RECORDS_H
#define RDB_DDL_STORED_RECORDS_H

#include "ddl/ddl_int.h"
#include "types/array/reshape.h"

/*
 * To be called right after the catalog has the change. Values count at any depth, in arrays and in other composites.
 * `skip`, which may be NULL, names columns that are about to be dropped.
 */
STATUS stored_records_rewrite(Ddl *d, const RecordReshape *change, DdlSkipColumn *skip, void *arg);

#endif
