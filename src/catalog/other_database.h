/*
 * catalog/other_database.h: the catalogs of another database, in the view's transaction.
 */
#ifndef RDB_CATALOG_OTHER_DATABASE_H
#define RDB_CATALOG_OTHER_DATABASE_H

#include "catalog/catalog.h"

/* A callback that works on the catalogs through the view. */
typedef Status CatWork(void *arg, Ctx *cx, CatView *v);
/*
 * Runs `work` with the view switched to `database`, and switches back. Database 0 has only the shared catalogs. Fails
 * with 3D000 if the database does not exist.
 */
STATUS catalog_in_database(Ctx *cx, CatView *v, Oid database, CatWork *work, void *arg);
/*
 * Runs `work` with a new database held open, so that `work` can use catalog_in_database on it. The view's transaction
 * has created the database and set its locale. The view itself is not switched.
 */
STATUS catalog_with_new_database(Ctx *cx, CatView *v, Oid database, CatWork *work, void *arg);

#endif
