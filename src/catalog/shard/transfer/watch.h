/*
 * catalog/shard/transfer/watch.h: observes the writes to the catalog of a database that is being copied to another
 * group.
 *
 * Key idea: table.c reports each write of a catalog row before it happens. A write that defines a permanent object
 * makes the copy useless. Large objects, statistics and the states of subscribed tables change without DDL, so the
 * watch lists their keys, and the copy gets those rows again. Temporary objects and the state of projections are not
 * copied.
 *
 * A watch lives in memory. It must begin while no transaction that writes the catalog is open.
 */
#ifndef RDB_CATALOG_SHARD_TRANSFER_WATCH_H
#define RDB_CATALOG_SHARD_TRANSFER_WATCH_H

#include "catalog/catalog.h"

typedef struct CatWatch CatWatch;

/* Names the rows of a catalog table whose first index begins with `oid`, and in pg_largeobject with `page` after it. */
typedef struct WatchedKey {
    CatTableNo table;
    Oid oid;
    int32_t page;
    TxnId writer;
} WatchedKey;

/* Begins to watch the database. */
STATUS catalog_watch_new(Ctx *cx, Catalog *c, Oid database, CatWatch **out_watch);
/* Ends the watch, which may be NULL. */
void catalog_watch_free(CatWatch *watch);

/* Fails with 55006 if a definition has begun to change the database, or if the watch has had no room for a key. */
STATUS catalog_watch_check(Ctx *cx, CatWatch *watch);

/*
 * Removes the oldest key whose writer has ended, so that the next snapshot sees what has become of its rows.
 * *out_is_found is false if there is none. One thread at a time may call it; `txn` is that thread's transaction.
 */
void catalog_watch_take(CatWatch *watch, Txn *txn, WatchedKey *out_key, bool *out_is_found);

/* Reports that a definition has changed rows of the database's tables without recording them for the feed. */
void catalog_watch_note_unrecorded(Catalog *c, Oid database);

/* For table.c: reports a write that is about to happen. `old` is NULL for an insert, and `now` for a delete. */
STATUS watch_note_write(Ctx *cx, CatView *v, CatTableNo table, const HeapValue *old, const HeapValue *now);

#endif
