/*
 * catalog/watched_ctids.h: which relations are watched when their ctids are shown (txn/ctid/watch.h).
 */
#ifndef RDB_CATALOG_WATCHED_CTIDS_H
#define RDB_CATALOG_WATCHED_CTIDS_H

#include "catalog/catalog.h"
#include "catalog/upgrade/features.h"
#include "txn/ctid/watch.h"

/* Returns whether users can change the rows that the relation stores. Those of catalogs and materialized views they cannot. */
static inline bool cat_ctids_need_watch(const CatRelation *rel)
{
    return rel->kind == 'r' && rel->table != NULL && rel->oid >= OID_FIRST_NORMAL;
}

/* Calls ctid_watch_table if the relation needs it. The watch is logged if the data format of `catalog` allows. */
static inline STATUS cat_watch_ctids(Ctx *cx, Catalog *catalog, Txn *txn, const CatRelation *rel)
{
    const bool is_logged = catalog != NULL && feature_is_active(catalog, FEATURE_WATCHED_CTIDS);
    return cat_ctids_need_watch(rel) ? ctid_watch_table(cx, txn, rel->table, is_logged) : ST_OK;
}

#endif
