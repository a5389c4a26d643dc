/*
 * catalog/objects/stale_indexes.h: finds the indexes that another release of ICU has built (collation.h).
 */
#ifndef RDB_CATALOG_STALE_INDEXES_H
#define RDB_CATALOG_STALE_INDEXES_H

#include "catalog/catalog.h"

typedef Status StaleIndexFn(void *arg, Ctx *cx, const CatRelation *table, const CatIndex *index);

/*
 * Calls `fn` for each stale index of a database, which need not be the view's. It takes no locks, and passes over
 * tables that are damaged or being dropped. Only tables with an index of another release are opened.
 */
STATUS catalog_each_stale_index(Ctx *cx, CatView *v, Oid database, StaleIndexFn *fn, void *arg);

#endif
