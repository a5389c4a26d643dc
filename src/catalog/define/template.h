/*
 * catalog/define/template.h: a temporary server spends no time on template1 until it is opened.
 *
 * After bootstrap template1 is *deferred*: it has its row in pg_database and none in rdb_storage, and stands for the
 * built-in objects. The first view of it stores its catalogs. Code that searches all databases for users' objects passes
 * over a deferred one, and so needs no disk space.
 *
 * T1  template1 has all of its catalog tables or none: one transaction stores them.
 * T2  Every server but a temporary one stores it as it starts. pg_dumpall connects to it and must work on a full disk, and
 *     a follower cannot store it. An upgrade stores it first, since it may meet the backup of a temporary server.
 */
#ifndef RDB_CATALOG_DEFINE_TEMPLATE_H
#define RDB_CATALOG_DEFINE_TEMPLATE_H

#include "catalog/catalog.h"

/* Sets *out_is to whether `database` is template1 with its catalogs not stored yet. The view may be of any database. */
STATUS catalog_is_deferred(Ctx *cx, CatView *v, Oid database, bool *out_is);
/* Stores the catalogs of template1 if it is deferred, in a transaction of its own. cx->arena is not needed. */
STATUS catalog_store_template(Ctx *cx, Catalog *c);

#endif
