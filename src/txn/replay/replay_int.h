/*
 * txn/replay/replay_int.h: what the files of this folder share, and what the rest of txn/ calls in them.
 *
 *   replayer.c   the state; opening and closing
 *   notes.c      records of the layers above
 *   thread.c     the replay thread, and waiting for it
 *   apply.c      one record: which steps it takes; commits and rollbacks
 *   rows.c       records of table pages: version chains and free-space hints
 *   conflict.c   HORIZON, cancelling snapshots, and what the leader learns of its followers
 *   promote.c    promotion
 */
#ifndef RDB_TXN_REPLAY_INT_H
#define RDB_TXN_REPLAY_INT_H

#include "base/try.h"
#include "storage/follow/follow.h"
#include "txn/replay/replay.h"
#include "txn/txn_int.h"

/* The state of replay. Fields without a remark belong to the replay thread, or to the thread that has joined it. */
typedef struct Replayer {
    TxnSystem *ts;
    ReplayHooks hooks;
    ReplayFn decode[WAL_TYPES]; /* recovery's functions, which build the undo of a record */
    bool live;                  /* recovery is over and promotion has not come: any transaction may stay unfinished */

    /* thread.c */
    OsThread *thread;
    struct EntryReader *reader;
    bool started;
    bool over; /* replay has failed or was stopped */
    _Atomic uint32_t interrupts;
    _Atomic uint64_t replayed;
    _Atomic uint64_t awaited; /* the lowest position that a waiter wants, or UINT64_MAX; changes under `mutex` */
    Mutex mutex;              /* RANK_TASK: `over`, and the waits on the two conditions */
    Cond progress, urged;
    int64_t short_since_us; /* memory or disk space has been lacking since then; 0 = it has not */

    /* apply.c, rows.c */
    Lsn checkpoint_begin; /* of the last one that began, LSN_NONE = none */
    size_t sweep_before;  /* length of the sweep list then */
    U64Map tables;        /* object id -> StoreObject, for hints */

    /* conflict.c */
    _Atomic int64_t delay_us;
    int64_t blocked_since_us; /* the first wait for readers since replay caught up; 0 = none */
    EpochNode grace;
    _Atomic bool promoting;
    _Atomic bool grace_over;
    _Atomic uint64_t cancelled_below; /* snapshots below it fail with 40001 */
    _Atomic uint64_t floor;           /* txn_set_follower_floor */
    _Atomic uint64_t counted_floor;   /* what the last census has counted for it (horizon.c) */
    uint64_t announced;               /* the last HORIZON logged; guarded by purge_mutex, as the next */
    uint64_t forgotten_to;            /* deletes up to this commit are on the sweep list only */

    /* promote.c */
    _Atomic uint64_t led_from; /* the first id that this system has given out; UINT64_MAX on a follower */
} Replayer;

/* replayer.c */

/*
 * Allocates the replay state, ts->replayer, and adds its own recovery functions and hooks to `registry`, which must
 * already have those of recovery. Call it before the store opens.
 */
STATUS replayer_new(Ctx *cx, TxnSystem *ts, const ReplayHooks *hooks, StoreRegistry *registry);

/* Stops replay, as the first step of txn_close. It does nothing on a single server. */
void replayer_stop(TxnSystem *ts);

/* Frees the replay state, if there is one, as the last step of txn_close. */
void replayer_free(TxnSystem *ts);

/* notes.c */

/*
 * Decodes a NOTE record into *out_note, and adds the note to its transaction if that is unfinished. *out_is_new is true
 * for a note of no transaction and for one that was added. It is false for a checkpoint's copy of a note that replay
 * already has.
 */
STATUS note_replay(Ctx *cx, TxnSystem *ts, const WalRecord *rec, ReplayNote *out_note, bool *out_is_new);

/* Replays a NOTE record during recovery, and passes a note of no transaction to the `recovered` hook. */
Status note_recover(void *ts, Ctx *cx, const WalRecord *rec);

/* Logs all notes of the transaction again, for a checkpoint. The caller holds undo_mutex. */
STATUS notes_log_again(Ctx *cx, Txn *t);

/* thread.c */

/*
 * Interrupts the replay thread, waits for it to end, and closes its log reader and its tables. Threads that wait for a
 * position go on waiting.
 */
void replay_join(TxnSystem *ts);

/*
 * Decides whether a step of replay that failed with `st` is retried. If memory or disk space was lacking, it clears the
 * error, pauses and returns ST_OK, for up to 30 s in all. Otherwise it returns `st`.
 */
STATUS replay_bear(Ctx *cx, Replayer *r, Status st);

/* Works as TRY, but repeats the step of replay for as long as replay_bear allows. */
#define PERSIST(cx, r, step)                                                                                           \
    do {                                                                                                               \
        Status persist_status_;                                                                                        \
        while (UNLIKELY((persist_status_ = (step)) != ST_OK)) {                                                        \
            TRY(replay_bear(cx, r, persist_status_));                                                                  \
        }                                                                                                              \
    } while (0)

/* apply.c */

/* Applies one record of the leader's log on a follower, to the pages and to the state of its transaction. */
STATUS replay_record(Ctx *cx, TxnSystem *ts, const WalRecord *rec);

/* rows.c */

/*
 * Applies a record that changes rows of a table page: builds its undo, updates the version chains under the latch of
 * the redo, and notes free space. store_replay_prepare must have been called.
 */
STATUS replay_rows(Ctx *cx, TxnSystem *ts, const WalRecord *rec);

/*
 * Redoes the page changes of any record that is not a change of rows. A record without pages only advances the replay
 * position.
 */
STATUS replay_pages(Ctx *cx, TxnSystem *ts, const WalRecord *rec);

/* Closes the table handles that replay has opened to note free space. */
void replay_close_tables(Replayer *r);

/* conflict.c */

/*
 * Applies a HORIZON record: waits until no snapshot below `horizon` is left, and cancels those that remain at
 * txn_replay_deadline_us.
 */
STATUS replay_horizon(Ctx *cx, TxnSystem *ts, uint64_t horizon);

/*
 * Logs a HORIZON record for the followers, unless one as high has been logged or the server is not replicated. The
 * leader's purge calls it before it removes anything that a snapshot below `horizon` could see.
 */
STATUS horizon_announce(Ctx *cx, TxnSystem *ts, uint64_t horizon);

/*
 * Returns the oldest snapshot that followers have reported (txn_set_follower_floor), for purge's census of snapshots.
 * Returns 0 if there is none, or if this system is not a leader.
 */
uint64_t follower_floor(const TxnSystem *ts);

/* Returns whether this is a follower that has finished recovery and has not been promoted. */
static inline bool replay_is_live(const TxnSystem *ts)
{
    return ts->replayer != NULL && ts->replayer->live;
}

#endif
