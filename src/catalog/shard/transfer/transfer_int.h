/*
 * catalog/shard/transfer/transfer_int.h: what both sides of a transfer share. Private.
 */
#ifndef RDB_CATALOG_SHARD_TRANSFER_TRANSFER_INT_H
#define RDB_CATALOG_SHARD_TRANSFER_TRANSFER_INT_H

#include "catalog/shard/seed/seed_int.h"
#include "catalog/shard/transfer/transfer.h"
#include "catalog/shard/transfer/watch.h"

/*
 * An entry begins with its kind. The numbers are sent. Tables are named by their stamps, and rows are as in a seeding.
 */
typedef enum TransferEntry {
    TRANSFER_ROWS = 1,     /* table, part with rows to insert */
    TRANSFER_STORAGE = 2,  /* a row of rdb_storage, whose relation gets empty storage */
    TRANSFER_COMPLETE = 3, /* the catalog has all its rows */
    TRANSFER_KEY = 4,      /* table, OID, page, part with the rows that replace those of this WatchedKey */
    TRANSFER_SEQUENCE = 5, /* OID, last value, whether it has been given */
    TRANSFER_ENTRIES
} TransferEntry;

/* Returns whether the table's rows change without DDL, so that a watch lists their keys. */
static inline bool transfer_is_keyed(CatTableNo table)
{
    return table == CAT_pg_largeobject || table == CAT_pg_largeobject_metadata || table == CAT_pg_statistic ||
           table == CAT_pg_statistic_ext_data || table == CAT_pg_subscription_rel;
}

/* Finds the rows that a key names. */
static inline Status transfer_find_key(Ctx *cx, CatView *v, const WatchedKey *key, CatRowSet *out_rows)
{
    const HeapValue values[] = {cat_oid(key->oid), cat_int4(key->page)};
    return cat_find(cx, v, (CatIndexNo)v->catalog->indexes[key->table].first, values,
                    key->table == CAT_pg_largeobject ? 2 : 1, out_rows);
}

/* Removes a table's stamp from the front of *io, and returns the table. */
STATUS transfer_take_table(Ctx *cx, const Catalog *c, Str *io, CatTableNo *out_table);

#endif
