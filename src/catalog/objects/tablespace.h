/*
 * catalog/objects/tablespace.h: tablespaces, and what is assigned to them.
 *
 * Key idea: a tablespace is only a name in pg_class.reltablespace and pg_database.dattablespace. All pages stay in the
 * data directory. Its location is kept in rdb_tablespace for dumps, and no file is ever looked for there.
 */
#ifndef RDB_CATALOG_OBJECTS_TABLESPACE_H
#define RDB_CATALOG_OBJECTS_TABLESPACE_H

#include "catalog/catalog.h"

enum { CLASS_TABLESPACE = 1213 };

/* Finds a tablespace by name. *out_oid is 0 if there is none. */
STATUS catalog_tablespace_named(Ctx *cx, CatView *v, Str name, Oid *out_oid);
/* Gives the default tablespace of a database, or pg_default if the database does not exist. */
STATUS catalog_database_tablespace(Ctx *cx, CatView *v, Oid database, Oid *out_tablespace);
/* Gives the LOCATION of a tablespace, in cx->arena. It is empty for the built-in ones. */
STATUS catalog_tablespace_location(Ctx *cx, CatView *v, Oid tablespace, Str *out_location);
/*
 * Finds the rows of pg_class in `database` that have this reltablespace, in cx->arena. Those in the database's default
 * tablespace have 0 there. A database that has just been dropped has none.
 */
STATUS catalog_tablespace_relations(Ctx *cx, CatView *v, Oid database, Oid tablespace, CatRowSet *out_rows);
/* Lists the databases that have the tablespace as their default or a relation in it, in cx->arena. */
STATUS catalog_tablespace_databases(Ctx *cx, CatView *v, Oid tablespace, Oid **out_databases, uint32_t *out_n);

#endif
