/*
 * catalog/define/filled.h: marks tables that a DDL statement has filled with rows or values which older snapshots do
 * not see.
 *
 * DDL takes effect for every snapshot, but rows only for later snapshots. So reading such a table with an older
 * snapshot fails with 40001.
 */
#ifndef RDB_CATALOG_DEFINE_FILLED_H
#define RDB_CATALOG_DEFINE_FILLED_H

#include "catalog/catalog.h"

/*
 * Marks the table as filled by this transaction, whose commit timestamp becomes the table's `filled_at`. The caller
 * holds ACCESS EXCLUSIVE.
 */
STATUS catalog_note_filled(Ctx *cx, CatView *v, Oid table);

#endif
