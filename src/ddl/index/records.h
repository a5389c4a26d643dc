/*
 * ddl/index/records.h: indexes that compute with whole rows or other composite values, when the attributes of those
 * change. Private to ddl.
 *
 * A function of a whole value may give other results afterwards, so such an index is rebuilt. If the function's body no
 * longer binds, the index keeps its entries, as in PostgreSQL: a migration renames a column first, and then replaces
 * the function.
 */
#ifndef RDB_DDL_INDEX_RECORDS_H
#define RDB_DDL_INDEX_RECORDS_H

#include "base/map.h"
#include "ddl/ddl_int.h"

/*
 * Reloads the table, and rebuilds its indexes that compute with one of `types`, except those that `skip` names. `types`
 * are the changed type and all that contain it. `skip` may be NULL. Call it right after the catalog has changed.
 */
STATUS indexes_follow_types(Ddl *d, Oid table, const U64Map *types, DdlSkipColumn *skip, void *arg);

#endif
