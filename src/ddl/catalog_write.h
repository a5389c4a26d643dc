/*
 * ddl/catalog_write.h: INSERT, UPDATE and DELETE on catalogs, carried out as the definitions that they stand for.
 */
#ifndef RDB_DDL_CATALOG_WRITE_H
#define RDB_DDL_CATALOG_WRITE_H

#include "ddl/ddl_int.h"

/* DdlOps.write_catalog. 42501 for a change that stands for no definition, and for all but superusers. */
STATUS ddl_write_catalog(Session *s, CatTableNo table, const HeapValue *old, const HeapValue *now);

#endif
