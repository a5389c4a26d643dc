/*
 * catalog/prepared.h: two-phase commit of transactions that may have changed definitions. The cache holds committed definitions only, so
 * neither PREPARE nor a rollback concerns it; the keys that the commit must invalidate travel in the prepared state.
 */
#ifndef RDB_CATALOG_PREPARED_H
#define RDB_CATALOG_PREPARED_H

#include "catalog/catalog.h"
#include "txn/prepared/prepared.h"

/* txn_prepare of the view's transaction, with the catalog's section appended to `sections`. After a failure: catalog_abort. */
STATUS catalog_prepare(Ctx *cx, CatView *v, Str gid, Oid owner, StrBuf *sections);
/* What catalog_commit is for a view's own transaction, for one that prepared_claim gave. */
STATUS catalog_commit_prepared(Ctx *cx, Catalog *c, Txn *t);

#endif
