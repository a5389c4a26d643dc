/*
 * ddl/type/stored_records.h: rewrites the tables that store values of a composite type or a row type whose attributes
 * change. Private to ddl.
 */
#ifndef RDB_DDL_STORED_RECORDS_H
#define RDB_DDL_STORED_RECORDS_H

#include "ddl/ddl_int.h"
#include "types/array/reshape.h"

/*
 * Rewrites the tables that store values of the changed type, at any depth in arrays and other composites. Call it right
 * after the catalog has changed. `skip`, which may be NULL, names columns that are about to be dropped.
 */
STATUS stored_records_rewrite(Ddl *d, const RecordReshape *change, DdlSkipColumn *skip, void *arg);

/*
 * Rebuilds only the indexes that compute with values of the type (index/records.h), for a change that leaves stored
 * values as they are.
 */
STATUS stored_records_reindex(Ddl *d, Oid type);

/*
 * Sets *out to whether the stored text of an object that depends on the type names it, as in a constant or a cast. A
 * whole row or a function's result does not name it. An index counts as naming it.
 */
STATUS stored_records_named(Ddl *d, CatAddress object, Oid type, bool *out);

#endif
