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

/* Fields without a remark belong to the replay thread, and to whoever has joined it. */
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
/* Before the store opens; `registry` has the functions of recovery. */
STATUS replayer_new(Ctx *cx, TxnSystem *ts, const ReplayHooks *hooks, StoreRegistry *registry);
void replayer_stop(TxnSystem *ts); /* the first step of txn_close; a single server is fine */
void replayer_free(TxnSystem *ts); /* the last */

/* notes.c */
/* *out_note is set, and *out_is_new true, unless the record is a checkpoint's copy of a note that replay knows. */
STATUS note_replay(Ctx *cx, TxnSystem *ts, const WalRecord *rec, ReplayNote *out_note, bool *out_is_new);
Status note_recover(void *ts, Ctx *cx, const WalRecord *rec);
STATUS notes_log_again(Ctx *cx, Txn *t); /* for a checkpoint, which holds undo_mutex */

/* thread.c */
void replay_join(TxnSystem *ts); /* ends the thread; those who wait go on waiting */
/* After a step has failed with `st`: ST_OK when it should be repeated, because memory or disk space may come back. */
STATUS replay_bear(Ctx *cx, Replayer *r, Status st);
/* TRY for a step of replay that may be repeated. */
#define PERSIST(cx, r, step)                                                                                           \
    do {                                                                                                               \
        Status persist_status_;                                                                                        \
        while (UNLIKELY((persist_status_ = (step)) != ST_OK)) {                                                        \
            TRY(replay_bear(cx, r, persist_status_));                                                                  \
        }                                                                                                              \
    } while (0)

/* apply.c */
STATUS replay_record(Ctx *cx, TxnSystem *ts, const WalRecord *rec);

/* rows.c */
STATUS replay_rows(Ctx *cx, TxnSystem *ts, const WalRecord *rec);  /* a change of rows, after store_replay_prepare */
STATUS replay_pages(Ctx *cx, TxnSystem *ts, const WalRecord *rec); /* the pages of any other record */
void replay_close_tables(Replayer *r);

/* conflict.c */
/* Returns when no snapshot below `horizon` can read any more. */
STATUS replay_horizon(Ctx *cx, TxnSystem *ts, uint64_t horizon);
/* For purge on a leader, before it removes anything that a snapshot below `horizon` could see. */
STATUS horizon_announce(Ctx *cx, TxnSystem *ts, uint64_t horizon);
/* For the census: 0 if there is none to heed. */
uint64_t follower_floor(const TxnSystem *ts);

static inline bool replay_is_live(const TxnSystem *ts)
{
    return ts->replayer != NULL && ts->replayer->live;
}

#endif
