/*
 * txn/table_versions.h: whether all snapshots see the same rows in a table, or in some of its pages.
 */
#ifndef RDB_TXN_TABLE_VERSIONS_H
#define RDB_TXN_TABLE_VERSIONS_H

#include "txn/txn.h"

/* False if every snapshot, also a follower's, sees the table's newest rows. The caller keeps writers out. Reads no page. */
STATUS txn_table_has_versions(Ctx *cx, TxnTable *tb, bool *out_has);

/* The rows that were deleted or moved since the start, also by running transactions, and that purge has not removed. */
uint64_t txn_deleted_rows(TxnSystem *ts, ObjId table);

/*
 * Spares a reader of an index the table's pages. It takes a mark, reads up to 64 entries, and asks which of their rows every snapshot
 * sees: bit i stands for tids[i]. Of the others nothing is known. It must call txn_snapshot_check afterwards. Neither reads a page.
 */
typedef struct VersionsMark {
    uint64_t v; /* 0: no row will be known */
} VersionsMark;
VersionsMark txn_versions_mark(const TxnTable *tb);
uint64_t txn_seen_by_all(const TxnTable *tb, VersionsMark mark, const Tid *tids, uint32_t n);

#endif
