/*
 * catalog/relation_columns.h: the columns of a relation without its other parts. Private.
 */
#ifndef RDB_CATALOG_RELATION_COLUMNS_H
#define RDB_CATALOG_RELATION_COLUMNS_H

#include "catalog/catalog.h"

/*
 * Reads only a relation's row of pg_class and its columns, bypassing the cache, into cx->arena. The result must not be
 * released. In relation.c.
 */
STATUS relation_read_columns(Ctx *cx, CatView *v, Oid oid, CatRelation *out);

#endif
