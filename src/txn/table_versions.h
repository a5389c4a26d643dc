/*
 * txn/table_versions.h: whether all snapshots see the same rows in a table, or in some of its pages.
 */
#ifndef RDB_TXN_TABLE_VERSIONS_H
#define RDB_TXN_TABLE_VERSIONS_H

#include "txn/txn.h"

/*
 * Sets *out_has to whether any page of the table has a version table. If none has, every snapshot, also a follower's,
 * sees the table's newest rows. The caller keeps writers out. It reads no page.
 */
STATUS txn_table_has_versions(Ctx *cx, TxnTable *tb, bool *out_has);

/*
 * Returns how many rows of the table were deleted or moved since the engine started, also by running transactions, and
 * have not been purged.
 */
uint64_t txn_deleted_rows(TxnSystem *ts, ObjId table);

/*
 * A point in time for index-only scans, which use it as PostgreSQL uses the visibility map. The reader takes a mark,
 * reads up to 64 index entries, and passes their TIDs to txn_seen_by_all. It must call txn_snapshot_check afterwards.
 */
typedef struct VersionsMark {
    uint64_t v; /* 0: no row will be known */
} VersionsMark;

/*
 * Returns a mark for the present moment, to be taken before index entries are read. It is 0 on a follower, and while
 * some deleted rows have no version entry.
 */
VersionsMark txn_versions_mark(const TxnTable *tb);

/*
 * Returns a mask in which bit i is set if every snapshot sees row tids[i], because its page has had no version table
 * since `mark`. Nothing is known of the other rows. `n` is at most 64. It reads no page.
 */
uint64_t txn_seen_by_all(const TxnTable *tb, VersionsMark mark, const Tid *tids, uint32_t n);

#endif
