/*
 * storage/wal/kept_log.h: WAL that a checkpoint keeps, but that a start need not wait for.
 *
 * The control file has two positions. All WAL from the *redo position* on is kept, and backups, repairs and cluster
 * nodes recover from there. A single server recovers from the *replay position*, which may be later. The WAL between
 * the two has only the undo of large transactions to offer, and the layer above reads it once the store is open.
 *
 * C4  Every change before the replay position is in the data file. Recovery from an earlier position may write older
 *     states of pages (A3 of redo.c), so it withdraws the replay position.
 */
#ifndef RDB_STORAGE_WAL_KEPT_LOG_H
#define RDB_STORAGE_WAL_KEPT_LOG_H

#include "storage/storage.h"

/*
 * Makes the running checkpoint keep the WAL from `from` on, without making a start replay it. For
 * StoreHooks.checkpoint.
 */
void checkpoint_keep_log(Store *s, Lsn from);

/* Returns whether recovery began after the redo position. It may be called from the hooks of recovery on. */
bool store_has_skipped_log(const Store *s);
/* Returns the redo position that the store had when it was opened. It may be called from the hooks of recovery on. */
Lsn store_redo_at_open(const Store *s);

/*
 * Calls `fn` for each record from store_redo_at_open to the end of recovery. It may run beside writers, as long as
 * checkpoints are told to keep that WAL. ST_CORRUPTED: a part of it is missing or damaged.
 */
STATUS store_scan_recovered(Ctx *cx, Store *s, ReplayFn fn, void *arg);

/*
 * Puts older segments in front of those that recovery has listed for replay, as far as they exist: back to segment
 * `oldest`, or to the one that holds `from` if that is met first.
 */
STATUS wal_list_older_segments(Ctx *cx, Store *s, uint64_t oldest, Lsn from);

#endif
