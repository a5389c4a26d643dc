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

#endif
