/*
 * txn/table_versions.h: whether all snapshots see the same rows in a table.
 */
#ifndef RDB_TXN_TABLE_VERSIONS_H
#define RDB_TXN_TABLE_VERSIONS_H

#include "txn/txn.h"

/* False if every snapshot, also a follower's, sees the table's newest rows. The caller keeps writers out. Reads no page. */
STATUS txn_table_has_versions(Ctx *cx, TxnTable *tb, bool *out_has);

#endif
