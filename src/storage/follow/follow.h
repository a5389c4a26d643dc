/*
 * storage/follow/follow.h: a store that applies another store's records while its pages are being read.
 *
 * A store on a borrowed log is a follower until store_end_following. One thread takes each record through these steps:
 *
 *   store_replay_prepare     grows the file, and notes what storage's own records say
 *   store_replay_latch       latches all pages of the record; the caller may now fail, with store_replay_unlatch
 *   store_replay_apply       runs the redo functions; the caller then changes the version tables
 *   store_replay_unlatch
 *   store_replay_settle      brings handles of objects, free extents and the pool up to date
 *
 * Each step but store_replay_apply may be repeated after ST_OUT_OF_MEMORY or ST_DISK_FULL. README.md has the invariants.
 */
#ifndef RDB_STORAGE_FOLLOW_H
#define RDB_STORAGE_FOLLOW_H

#include "storage/storage.h"

/* Returns the Raft log that the store has borrowed, or NULL for a single server. */
struct EntryLog *store_entry_log(const Store *s);
/*
 * Returns whether the store is a follower. If so, op_begin fails with 25006 (read_only_sql_transaction), and
 * checkpoints are restartpoints.
 */
bool store_is_follower(const Store *s);
/* Records error 25006, "cannot write on a follower", and returns its status. */
Status store_follower_error(Error *err);
/*
 * Promotes the store, so that operations are admitted from now on. Every record of the log must have been replayed, and
 * entry_log_lead must have succeeded.
 */
void store_end_following(Store *s);
/* Turns the throttle on or off. While it is on, each operation of a leader that is no part of a rollback is delayed. */
void store_set_throttle(Store *s, bool on);

/* What store_replay_settle has to know of a page, as it was when the record was applied. Private to storage. */
typedef struct ReplayedPage {
    ObjId object;
    uint8_t type;
    uint32_t index;       /* of a map or directory page */
    uint64_t used_before; /* of an extent map: the pages in use of the first extent that the record changes */
} ReplayedPage;

typedef struct StoreReplay {
    Store *store;
    const WalRecord *record;
    BufFrame *frames[WAL_PAGES_MAX]; /* in the record's order */
    bool changes_space;
    ReplayedPage pages[WAL_PAGES_MAX];
} StoreReplay;

/*
 * Prepares for replaying a record: allocates the file space that it needs, and notes what storage's own records say.
 * Fails if the store has failed or is read-only, and with 0A000 for an unknown kind of redo.
 */
STATUS store_replay_prepare(Ctx *cx, Store *s, const WalRecord *record);
/*
 * Latches all pages of the record exclusively. A page that the record initialises is not read, so it must not be looked
 * at before store_replay_apply. Fails with ST_CORRUPTED if this replica's copy of a page is damaged. No latch is held
 * after a failure.
 */
STATUS store_replay_latch(Ctx *cx, Store *s, const WalRecord *record, StoreReplay *out_replay);
/*
 * Applies the record's changes to the latched pages, and moves wal_end and wal_durable past the record. If a change
 * does not fit its page, it stops the store and fails with ST_CORRUPTED.
 */
STATUS store_replay_apply(Ctx *cx, StoreReplay *replay);
/* Releases the latches that store_replay_latch took. */
void store_replay_unlatch(StoreReplay *replay);
/* Called for each page that the record frees. It must remove the page's version table. No latch is held. */
typedef Status ReplayFreeing(void *arg, Ctx *cx, PageId page);
/*
 * Brings object handles, free extents and the buffer pool up to date with a record that has been applied and unlatched.
 */
STATUS store_replay_settle(Ctx *cx, const StoreReplay *replay, ReplayFreeing *freeing, void *arg);
/* Moves wal_end and wal_durable past a record without pages. */
void store_replay_pass(Store *s, Lsn end);
/* Frees what replay has kept, once no more records follow. It must precede store_close. */
void store_replay_done(Store *s);

/* Returns whether the record is the one that begins a checkpoint. */
bool record_begins_checkpoint(const WalRecord *record);
/*
 * Returns whether the record is the one that ends a checkpoint. If so, *out_begin is the position from which the
 * checkpoint has logged again what the layers above need.
 */
bool record_ends_checkpoint(const WalRecord *record, Lsn *out_begin);

#endif
