/*
 * catalog/shard/transfer/transfer.h: the catalog of one database, from its owner into a hidden copy in another group.
 *
 * Key idea: the source appends *entries* to a buffer, a bounded number at a time, and the target applies them. The
 * first entries are the catalog's rows as of a snapshot, and empty storage for each relation. Later ones bring what
 * changes without DDL: large objects, statistics and the positions of sequences. distributed/database_move/README.md
 * has the format. Bytes that are malformed fail with 08P01.
 */
#ifndef RDB_CATALOG_SHARD_TRANSFER_TRANSFER_H
#define RDB_CATALOG_SHARD_TRANSFER_TRANSFER_H

#include "catalog/find_rows.h"

/* ---- in the source ---- */

typedef struct CatExport CatExport;

/*
 * Begins to watch the database's catalog (watch.h). No transaction that writes it may be open, and the caller takes its
 * snapshot before any begins. The cost does not depend on the database.
 */
STATUS catalog_export_new(Ctx *cx, Catalog *c, Oid database, CatExport **out_export);
/* Frees the export, which may be NULL. */
void catalog_export_free(CatExport *export);

/* Fails with 55006 if the copy has become useless, as after DDL. It does so before that DDL releases any lock. */
STATUS catalog_export_check(Ctx *cx, CatExport *export);

/*
 * Appends the next entries of the catalog as the snapshot of `v` sees it, until `out` has about `bytes`. Fails with
 * 55006 while a permanent object depends on a temporary one.
 */
STATUS catalog_export_snapshot(Ctx *cx, CatView *v, CatExport *export, size_t bytes, StrBuf *out, bool *out_more);

/*
 * Lists the permanent relations that may have rows, once catalog_export_snapshot has no more. Those from *out_n_plain on
 * have an index that calls a user's function. Such a function may read other tables, even if it is declared IMMUTABLE.
 */
CatOids catalog_export_tables(const CatExport *export, unsigned *out_n_plain);

/* Appends the entries for what has changed since, by a snapshot of now, until `out` has about `bytes`. */
STATUS catalog_export_changes(Ctx *cx, CatView *v, CatExport *export, size_t bytes, StrBuf *out, bool *out_more);

/* ---- in the target ---- */

/* Creates the catalog tables of a database of which this group has no storage. They are empty. */
STATUS catalog_import_begin(Ctx *cx, CatView *v, Oid database);

/* Applies entries to the view's database. */
STATUS catalog_import(Ctx *cx, CatView *v, Str entries);

/* ---- the database's rows in shared catalogs, which only its owner has ---- */

/* Deletes the database's subscriptions with their origins, its loans and its due jobs, and appends them to `out`. */
STATUS catalog_take_shared_rows(Ctx *cx, CatView *v, Oid database, StrBuf *out);

/* Inserts what catalog_take_shared_rows has appended in another group. The origins get ids of this group. */
STATUS catalog_put_shared_rows(Ctx *cx, CatView *v, Str rows);

#endif
