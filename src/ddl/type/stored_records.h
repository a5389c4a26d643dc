/*
 * ddl/type/stored_records.h: rewrites the tables that store values of a composite type or a row type whose attributes change. Private to ddl.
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
/* For a change that leaves stored values as they are: rebuilds only the indexes that compute with them (index/records.h). */
STATUS stored_records_reindex(Ddl *d, Oid type);
/*
 * Of an object that depends on the type: does its text name the type, as in a constant or a cast? A whole row or a function's
 * result does not. An index counts as naming it.
 */
STATUS stored_records_named(Ddl *d, CatAddress object, Oid type, bool *out);

#endif
