/*
 * catalog/define/rewrite.h: new storage for a table whose definition stays as it is.
 */
#ifndef RDB_CATALOG_DEFINE_REWRITE_H
#define RDB_CATALOG_DEFINE_REWRITE_H

#include "catalog/catalog.h"

/*
 * Gives the table and its indexes new, empty storage with the same layouts. The caller holds ACCESS EXCLUSIVE. Only
 * rdb_storage and, in the home group, relfilenode change, so one Raft group can do this without the others.
 */
STATUS catalog_renew_objects(Ctx *cx, CatView *v, Oid table);

/* Gives the column the width of its new type in the table's layouts. No page changes (access/heap/heap_width.h). */
STATUS catalog_widen_column(Ctx *cx, CatView *v, Oid table, const CatColumn *was, const CatColumn *now);
/*
 * Records that the keys of an index stay as wide as they were in `old`, so that its tree need not be rebuilt
 * (narrow_key.h). Call it after the table's columns have got their new types.
 */
STATUS catalog_keep_index_keys(Ctx *cx, CatView *v, Oid table, const CatIndex *old);

#endif
