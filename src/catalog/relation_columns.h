/*
 * catalog/relation_columns.h: the columns of a relation without its other parts. Private.
 */
#ifndef RDB_CATALOG_RELATION_COLUMNS_H
#define RDB_CATALOG_RELATION_COLUMNS_H

#include "catalog/catalog.h"

/* Reads pg_class and the columns past the cache, into cx->arena. The result is not to be released. In relation.c. */
STATUS relation_read_columns(Ctx *cx, CatView *v, Oid oid, CatRelation *out);

#endif
