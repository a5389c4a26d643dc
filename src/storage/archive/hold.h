/*
 * storage/archive/hold.h: named holds on the write-ahead log.
 *
 * A checkpoint recycles the segments before its redo position. A hold keeps the log from an earlier position on. Holds
 * live in memory; the archiver's own, which outlasts a restart, is in archive_state.h.
 *
 * H1  No segment with log at or after the position of a hold is recycled, unless the hold is lost first.
 * H2  A checkpoint's redo position is not above that of a WAL_HOLD_REPLAYED hold.
 */
#ifndef RDB_STORAGE_ARCHIVE_HOLD_H
#define RDB_STORAGE_ARCHIVE_HOLD_H

#include "storage/storage.h"

typedef enum WalHoldKind {
    /* For a reader of the log's files, such as a backup. A checkpoint ends it when it keeps more than the limit. */
    WAL_HOLD_LIMITED,
    /* For what recovery must see again, such as commits whose events are not stored yet. It is never lost. */
    WAL_HOLD_REPLAYED,
} WalHoldKind;

/* The holder's memory, which stays in place from wal_hold_take to wal_hold_release. All fields are private. */
typedef struct WalHold {
    struct WalHold *next;
    Store *store;
    const char *name;
    WalHoldKind kind;
    _Atomic uint64_t from;
    _Atomic bool lost;
} WalHold;

/*
 * Holds the log from the redo position of the last complete checkpoint, and returns that position. So a control file
 * that is read after the call names only log that is held. `name` is a static string for messages ("a backup").
 * May be called from the hooks of recovery on; no checkpoint begins before store_open returns.
 */
Lsn wal_hold_take(Store *s, WalHold *hold, const char *name, WalHoldKind kind);
/*
 * Moves the hold to the start of a record, or to LSN_MAX, which holds nothing. It is one atomic store, so it may be
 * called under a spin lock. Moving back is allowed only to a record that no checkpoint has passed: one that is being
 * appended by a transaction that has not left its commit, or one that is being replayed.
 */
void wal_hold_move(WalHold *hold, Lsn from);
/*
 * Checks that the hold still retains its WAL. Fails with 53400 (configuration_limit_exceeded) if the hold is lost. What
 * was read from the WAL files is valid if this succeeds after the read.
 */
STATUS wal_hold_check(const WalHold *hold, Error *err);
/*
 * Ends the hold, so that its WAL can be recycled. Does nothing for a hold that is zeroed or already released. All holds
 * must be released before store_close.
 */
void wal_hold_release(WalHold *hold);

/* Sets max_slot_wal_keep_size, in bytes of whole segments. UINT64_MAX, as at the start, is no limit. */
void wal_holds_set_limit(Store *s, uint64_t bytes);

#endif
