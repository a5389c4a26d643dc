/*
 * catalog/shard/barrier.h: a function that transactions call before they wait for a table lock, while the shard map is about to
 * change. It may make them wait. Without one, a table lock pays one comparison for this.
 */
#ifndef RDB_CATALOG_SHARD_BARRIER_H
#define RDB_CATALOG_SHARD_BARRIER_H

#include "catalog/catalog.h"

typedef Status CatBarrier(Ctx *cx, CatView *v, Oid table);

/* Installs `pass` as the barrier, and counts the call. Any thread may call it. All callers give the same function. */
void catalog_add_barrier(Catalog *c, CatBarrier *pass);
/* Undoes one catalog_add_barrier. The function may still be called shortly after the last removal. Any thread. */
void catalog_remove_barrier(Catalog *c);

#endif
