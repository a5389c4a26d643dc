/*
 * txn/freeze/freeze.h: freezing, which encodes the table pages that nobody has changed for a while into compressed row
 * groups (storage/frozen/README.md).
 *
 * Only a page without a version table is frozen. Its rows are visible to every snapshot, so a scan of a row group needs
 * no visibility check.
 */
#ifndef RDB_TXN_FREEZE_H
#define RDB_TXN_FREEZE_H

#include "access/encoded/row_group.h"
#include "os/crash_watch.h"
#include "txn/txn.h"

enum { FREEZE_NEVER = -1, FREEZE_EVERYTHING = 0 };

/*
 * Sets how long a page must stay unchanged before the background thread freezes it. Pages that one transaction has
 * filled wait `delay_us`, and others 60 times as long. FREEZE_EVERYTHING is for tests: it also freezes small tables and
 * pages that gain nothing. The delay is FREEZE_NEVER at first.
 */
void txn_set_freeze_delay(TxnSystem *ts, int64_t delay_us);

/*
 * Registers the background thread with a crash watch, which may pause it. Call it before the first
 * txn_set_freeze_delay.
 */
void txn_watch_freezing(TxnSystem *ts, CrashWatch *watch, BackgroundKey key);

/*
 * Allows extents that already have frozen pages to be encoded again. That is off at first, because nodes of format 3
 * could not replay it.
 */
void txn_allow_freezing_again(TxnSystem *ts);

/* Makes the table's pages eligible for freezing. */
void txn_table_allow_freezing(TxnTable *tb);

/*
 * Freezes the table's pages now, whatever their age. The caller holds no latch, and keeps the table from being dropped.
 * It checks for interrupts.
 */
STATUS txn_freeze_table(Ctx *cx, TxnTable *tb);

/*
 * Purges and freezes all open tables now, if the delay is FREEZE_EVERYTHING; otherwise it does nothing. A failure is
 * only logged.
 */
void txn_freeze_for_tests(TxnSystem *ts);

/*
 * Moves a scan to a row group as group_scan_enter does, and then fails with 72000 if the transaction's snapshot has
 * been cancelled.
 */
STATUS txn_enter_group(Ctx *cx, Txn *t, GroupScan *g, const GroupQuery *query, uint32_t start, uint64_t *out_pages);

/*
 * Fetches columns of a row as txn_fetch does, but from its row group, so that a frozen page need not be rebuilt. It is
 * for rows that will not be changed or locked. Returns ST_NOT_FOUND if the caller should use txn_fetch instead.
 *
 * `indexed_since` is 0, unless `n` is 0 and an index returned the TID after store_freeze_clock had that value. The
 * row's existence may then be known without any read.
 */
STATUS txn_fetch_frozen(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, Tid tid, uint64_t indexed_since,
                        const uint16_t *columns, unsigned n, HeapValue *out_values, bool *out_found);

/* Stops the background thread permanently and waits for it, for a caller that needs exclusive use of the store. */
void txn_stop_freezing(TxnSystem *ts);

/* Allocates the freezer's state and, with `has_thread`, starts its background thread. txn_open calls it. */
STATUS freezer_start(Ctx *cx, TxnSystem *ts, bool has_thread);

/* Stops the background thread and frees the freezer's state. txn_close calls it. */
void freezer_free(TxnSystem *ts);

#endif
