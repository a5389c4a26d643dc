/*
 * catalog/other_database.h: the catalogs of another database, in the view's transaction.
 */
#ifndef RDB_CATALOG_OTHER_DATABASE_H
#define RDB_CATALOG_OTHER_DATABASE_H

#include "catalog/catalog.h"

/* Runs `work` with the view turned to the database; 0 has only the shared catalogs. 3D000 if it does not exist. */
typedef Status CatWork(void *arg, Ctx *cx, CatView *v);
STATUS catalog_in_database(Ctx *cx, CatView *v, Oid database, CatWork *work, void *arg);
/* Makes that possible within `work`, for a database which the view's transaction has created and given its locale. */
STATUS catalog_with_new_database(Ctx *cx, CatView *v, Oid database, CatWork *work, void *arg);

#endif
