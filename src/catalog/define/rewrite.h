/*
 * catalog/define/rewrite.h: new storage for a table whose definition stays as it is.
 */
#ifndef RDB_CATALOG_DEFINE_REWRITE_H
#define RDB_CATALOG_DEFINE_REWRITE_H

#include "catalog/catalog.h"

/*
 * Gives the table and its indexes empty storage with the same layouts. The caller holds ACCESS EXCLUSIVE. Only rdb_storage
 * and, in home, relfilenode change, so a group can do it without the others.
 */
STATUS catalog_renew_objects(Ctx *cx, CatView *v, Oid table);

/* Gives the column the width of its new type in the table's layouts. No page changes (access/heap/heap_width.h). */
STATUS catalog_widen_column(Ctx *cx, CatView *v, Oid table, const CatColumn *was, const CatColumn *now);
/* After columns have got their new types: the keys of the index stay as wide as they were in `old` (narrow_key.h). */
STATUS catalog_keep_index_keys(Ctx *cx, CatView *v, Oid table, const CatIndex *old);

#endif
