/*
 * catalog/salvage/salvage.h: making a damaged catalog, and the tables that it names, whole again.
 */
#ifndef RDB_CATALOG_SALVAGE_H
#define RDB_CATALOG_SALVAGE_H

#include "catalog/catalog.h"

/*
 * Takes the place of catalog_open and txn_sweep for a store that was opened for salvage (storage/salvage/salvage.h), without
 * background threads. Reports all that it finds to the store's Salvage. Afterwards catalog_check finds no problem, but
 * the transaction system must be closed first, with a checkpoint. cx->arena is used. `mend_more` is called when all tables
 * are whole again, and is the last that may write.
 */
STATUS catalog_salvage(Ctx *cx, Catalog *c, TxnSystem *ts, Status (*mend_more)(void *arg, Ctx *cx), void *arg);

#endif
