/*
 * ddl/catalog_write.h: INSERT, UPDATE and DELETE on catalogs, carried out as the definitions that they stand for.
 */
#ifndef RDB_DDL_CATALOG_WRITE_H
#define RDB_DDL_CATALOG_WRITE_H

#include "ddl/ddl_int.h"

/*
 * Carries out the change of a catalog row as the DDL that it stands for (DdlOps.write_catalog). `old` is NULL for an
 * INSERT, and `now` for a DELETE. Fails with 42501 if there is no such DDL, or the role is no superuser.
 */
STATUS ddl_write_catalog(Session *s, CatTableNo table, const HeapValue *old, const HeapValue *now);

#endif
