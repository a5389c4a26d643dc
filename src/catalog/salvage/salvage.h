/*
 * catalog/salvage/salvage.h: repairs a damaged catalog and the tables that it names.
 */
#ifndef RDB_CATALOG_SALVAGE_H
#define RDB_CATALOG_SALVAGE_H

#include "catalog/catalog.h"

/*
 * Opens and repairs the catalog and its tables, in place of catalog_open and txn_sweep. The store was opened for
 * salvage (storage/salvage/salvage.h), without background threads. All findings are reported to the store's Salvage.
 * Afterwards catalog_check finds no problem, but the transaction system must be closed first, with a checkpoint. It
 * uses cx->arena. `mend_more` is called when all tables are repaired, and is the last step that may write.
 */
STATUS catalog_salvage(Ctx *cx, Catalog *c, TxnSystem *ts, Status (*mend_more)(void *arg, Ctx *cx), void *arg);

#endif
