/*
 * catalog/upgrade/upgrade_int.h: shared by the files of this folder and by bootstrap.
 */
#ifndef RDB_CATALOG_UPGRADE_INT_H
#define RDB_CATALOG_UPGRADE_INT_H

#include "catalog/catalog_int.h"
#include "catalog/upgrade/upgrade.h"

/* ---- the root file: root.c ---- */

/* Returns the format that a bootstrap writes. */
static inline int catalog_new_format(const Catalog *c)
{
    return c->kept_format != 0 ? c->kept_format : CATALOG_FORMAT;
}

/* Replaces the root file durably. It then says that the catalog is exactly as this program would have it. */
STATUS root_write(Ctx *cx, Catalog *c, const CatTable *rdb_storage);
/*
 * Writes a root file that names `format` and no digest of the built-in rows. The program that opens it next upgrades
 * the catalog from `format`, and so gives it its own built-in rows.
 */
STATUS root_write_unreconciled(Ctx *cx, Catalog *c, const CatTable *rdb_storage, int format);
/*
 * Reads the location of rdb_storage and the format from the root file. Fails with ST_FILE_NOT_FOUND, ST_CORRUPTED, or
 * 0A000 for a later format.
 */
STATUS root_locate(Ctx *cx, Catalog *c, CatTable *out_rdb_storage, int *out_format);

/* ---- steps and their history: upgrade.c ---- */

#define HISTORY_CREATED "created"

/* Fills in a row of rdb_upgrade, with the present time. `description` must outlive the row. */
void history_row(int format, const char *description, HeapValue out_row[CAT_COLUMNS_MAX]);

/*
 * Brings a catalog of `format` up to this program's, and waits until that is durable. Of c->shared at least rdb_storage
 * has been located. No definition runs meanwhile, but other transactions may hold locks. *out_complete false: a database
 * had to be left as it was, with a warning, and the upgrade must be tried again.
 */
STATUS upgrade_catalog(Ctx *cx, Catalog *c, int format, bool *out_complete);

/* Reads the newest format in rdb_upgrade, in a transaction of its own. It is 0 if the table is empty. */
STATUS history_newest(Ctx *cx, Catalog *c, int *out_format);

/* ---- active.c ---- */

/* Sets the catalog's active format, and calls storage_format_allow for it. */
void active_format_set(Catalog *c, int format);
/* Lets the layers below the catalog write the pages and WAL records of this format. */
void storage_format_allow(TxnSystem *ts, int format);

/* ---- the step to format 4: collations.c ---- */

/*
 * Removes the collation from each column, index key and partition key whose type is not collatable. Format 2 stored
 * such collations.
 */
STATUS drop_needless_collations(Ctx *cx, CatView *v);

/* ---- built-in rows: reconcile.c ---- */

typedef struct Reconciled {
    uint32_t added, changed, removed; /* rows */
} Reconciled;

/*
 * Makes the built-in rows of the view's database (0: of the shared tables) those of this program, in the view's
 * transaction. What users may change on built-in objects is kept. 23505: a user's object has the name of a new one.
 */
STATUS reconcile_database(Ctx *cx, CatView *v, Reconciled *out_counts);

#endif
