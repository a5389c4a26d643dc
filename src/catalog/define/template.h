/*
 * catalog/define/template.h: template1 takes no space until it is opened.
 *
 * In a new directory template1 is *deferred*: it has its row in pg_database and none in rdb_storage, and stands for the
 * built-in objects. The first view of it stores its catalogs. Code that searches all databases for users' objects passes
 * over a deferred one, and so needs no disk space.
 *
 * T1  template1 has all of its catalog tables or none: one transaction stores them.
 * T2  A follower cannot store it, so it is stored before a directory becomes a cluster's. An upgrade stores it first too.
 */
#ifndef RDB_CATALOG_DEFINE_TEMPLATE_H
#define RDB_CATALOG_DEFINE_TEMPLATE_H

#include "catalog/catalog.h"

/* The view may be of any database. */
STATUS catalog_is_deferred(Ctx *cx, CatView *v, Oid database, bool *out_is);
/* Stores template1 if it is deferred, in a transaction of its own. Needs no arena. */
STATUS catalog_store_template(Ctx *cx, Catalog *c);

#endif
