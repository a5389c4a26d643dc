/*
 * catalog/database_copy.h: the contents of a new database.
 */
#ifndef RDB_CATALOG_DATABASE_COPY_H
#define RDB_CATALOG_DATABASE_COPY_H

#include "catalog/catalog.h"

/* Does the database have tables or sequences of users? */
STATUS catalog_database_has_storage(Ctx *cx, CatView *v, Oid database, bool *out_has);

/* ---- for this folder ---- */

/* Gives a new database all that the template has, in the view's transaction. template_db 0: the built-in objects. */
STATUS database_copy(Ctx *cx, CatView *v, Oid template_db, Oid database);

struct CatStorage;
/* sequence.c: storage for a sequence whose next number is `value`, or the one after it if `called`. */
STATUS sequence_new_storage(Ctx *cx, CatView *v, int64_t value, bool called, struct CatStorage *out);

#endif
