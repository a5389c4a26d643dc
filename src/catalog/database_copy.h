/*
 * catalog/database_copy.h: fills the catalogs and the storage of a new database.
 */
#ifndef RDB_CATALOG_DATABASE_COPY_H
#define RDB_CATALOG_DATABASE_COPY_H

#include "catalog/catalog.h"

/* Sets *out_has to whether the database has storage for any user table or sequence. */
STATUS catalog_database_has_storage(Ctx *cx, CatView *v, Oid database, bool *out_has);

/* Inserts the row of a new database into pg_database. The groups that are to store it call database_copy next. */
STATUS catalog_add_database(Ctx *cx, CatView *v, Str name, Oid owner, Oid *out_oid);

/*
 * Copies the whole content of the template into the new database, in the view's transaction. With `template_db` 0 the
 * new database gets only the built-in objects.
 */
STATUS database_copy(Ctx *cx, CatView *v, Oid template_db, Oid database);

/* ---- for this folder ---- */

struct CatStorage;
/* Creates storage for a sequence whose next number is `value`, or the one after it if `called`. In sequence.c. */
STATUS sequence_new_storage(Ctx *cx, CatView *v, int64_t value, bool called, struct CatStorage *out);

/* Creates the catalog tables of a database without any row, not even the built-in ones. */
STATUS database_create_empty(Ctx *cx, CatView *v, Oid database);

#endif
