/*
 * catalog/define/filled.h: tables that a definition has filled with rows or values which older snapshots do not see.
 *
 * Definitions take effect for every snapshot, rows only for later ones. So an older snapshot must not read such a table: 40001.
 */
#ifndef RDB_CATALOG_DEFINE_FILLED_H
#define RDB_CATALOG_DEFINE_FILLED_H

#include "catalog/catalog.h"

/* The commit of this transaction becomes the table's `filled_at`. The caller holds ACCESS EXCLUSIVE. */
STATUS catalog_note_filled(Ctx *cx, CatView *v, Oid table);

#endif
