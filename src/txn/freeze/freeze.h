/*
 * txn/freeze/freeze.h: encoding the pages that nobody has changed for a while (storage/frozen/README.md).
 *
 * Only a page without a version table is frozen. Its rows are visible to every snapshot (V1), so a scan of a row group needs no
 * visibility check.
 */
#ifndef RDB_TXN_FREEZE_H
#define RDB_TXN_FREEZE_H

#include "access/encoded/row_group.h"
#include "os/crash_watch.h"
#include "txn/txn.h"

enum { FREEZE_NEVER = -1, FREEZE_EVERYTHING = 0 };

/*
 * Pages that one transaction has filled are frozen when they have not changed for `delay_us`, others after 60 times as long.
 * FREEZE_EVERYTHING is for tests: it also freezes small tables and what gains nothing. The delay is FREEZE_NEVER at first.
 */
void txn_set_freeze_delay(TxnSystem *ts, int64_t delay_us);
/* Lets the watch pause the background thread. Call it before the first txn_set_freeze_delay. */
void txn_watch_freezing(TxnSystem *ts, CrashWatch *watch, BackgroundKey key);
/* Until this is called, an extent with frozen pages is not encoded again: nodes of format 3 could not replay that. */
void txn_allow_freezing_again(TxnSystem *ts);
void txn_table_allow_freezing(TxnTable *tb);
/* Freezes the table's pages whatever their age. The caller holds no latch, and keeps the table from being dropped. Heeds interrupts. */
STATUS txn_freeze_table(Ctx *cx, TxnTable *tb);
/* Under FREEZE_EVERYTHING, purges and freezes all open tables now; otherwise does nothing. A failure is only logged. */
void txn_freeze_for_tests(TxnSystem *ts);

/* group_scan_enter under the transaction's snapshot, which may have been cancelled (72000). */
STATUS txn_enter_group(Ctx *cx, Txn *t, GroupScan *g, const GroupQuery *query, uint32_t start, uint64_t *out_pages);

/*
 * As txn_fetch, for a row that will not be changed or locked. It spares a frozen page from being rebuilt; ST_NOT_FOUND says that txn_fetch
 * is to read the row. `indexed_since` is 0, unless n is 0 and an index gave the TID after store_freeze_clock had that value.
 */
STATUS txn_fetch_frozen(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, Tid tid, uint64_t indexed_since,
                        const uint16_t *columns, unsigned n, HeapValue *out_values, bool *out_found);

/* Ends the background thread for good, for a caller that needs exclusive use of the store. */
void txn_stop_freezing(TxnSystem *ts);

/* For txn_open and txn_close. */
STATUS freezer_start(Ctx *cx, TxnSystem *ts, bool has_thread);
void freezer_free(TxnSystem *ts);

#endif
