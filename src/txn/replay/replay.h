/*
 * txn/replay/replay.h: a transaction system that follows another one's log, serves snapshots meanwhile, and can take over.
 *
 * Key idea: the log has the before images. So a follower builds its own undo records and version chains while it redoes
 * the pages, and its readers use the same code as the leader's. README.md has the invariants.
 *
 *   txn_open_follower      txn_replay_start         txn_promote
 *   ---------------> FOLLOWER ---------> REPLAYING ------------> LEADER
 *
 * There is no way back: a leader that is deposed is closed (store_stop, txn_close) and opened again as a follower.
 *
 * On a follower, txn_assign_id, every change or lock of a row, prepared_claim and op_begin fail with 25006
 * (read_only_sql_transaction). prepared_each lists the leader's prepared transactions. wal_end and wal_durable both give
 * the position of replay, so every gate is open. txn_sweep may be called before or after promotion; TxnHooks are called
 * only once both have happened. Commits with events enter the commit queue without their CommitNote, as in recovery.
 */
#ifndef RDB_TXN_REPLAY_H
#define RDB_TXN_REPLAY_H

#include "base/str.h"
#include "txn/txn.h"

/* ---- notes: log records of the layers above ---- */

enum { REPLAY_NOTE_BYTES_MAX = 16384 };

typedef struct ReplayNote {
    uint8_t kind; /* the caller's; not interpreted here */
    TxnId txn;    /* TXN_NONE: of no transaction */
    Lsn end;      /* of its record; LSN_NONE if it is not being replayed just now */
    Str body;     /* not aligned; valid during the call, or until the transaction ends (txn_next_note) */
} ReplayNote;

/* Does the log go to replicas? False for a single server, where the two functions below do nothing. */
bool txn_is_replicated(const TxnSystem *ts);

/*
 * Logs a note that belongs to the transaction, and gives that an id if it has none, even if it is read-only. The note lasts
 * as long as the transaction: a rollback to a savepoint does not take it back, checkpoints log it again, and it outlives
 * PREPARE, restarts and promotions. Every follower on which the transaction is unfinished gets it exactly once, and later
 * gets the transaction's end. No latch may be held. Statuses: those of op_begin, 53200.
 */
STATUS txn_log_note(Ctx *cx, Txn *t, uint8_t kind, const void *body, size_t len);

/*
 * Logs a note of no transaction. Followers get it if they replay or recover that part of the log. `urgent`: the record is
 * admitted on a full disk too, as the checkpoint hook needs. *out_end (may be NULL) is the end of the record; nothing
 * asks for it to become durable. Statuses: those of op_begin.
 */
STATUS txn_log_free_note(Ctx *cx, TxnSystem *ts, uint8_t kind, const void *body, size_t len, bool urgent, Lsn *out_end);

/* Iterates over a transaction's notes in their order; *io_cursor starts at 0. For its own thread, or in a hook. */
bool txn_next_note(const Txn *t, size_t *io_cursor, ReplayNote *out_note);

/*
 * For a transaction whose id a client is about to learn: raises its gate to a record that has the id. No later leader then gives the id
 * to another transaction, whose commit the client would take for this one's. A single server does nothing. Statuses: those of op_begin.
 */
STATUS txn_show_id(Ctx *cx, Txn *t);

/* ---- opening ---- */

typedef struct ReplayEnd {
    /* For txn_id, txn_next_note and, if `prepared`, prepared_section. NULL: it has logged nothing but its end. */
    const Txn *txn;
    TxnId id;
    Ts commit_ts; /* TS_NONE: it was rolled back */
    Lsn end;      /* of the record */
    bool prepared;
    bool has_events;
} ReplayEnd;

/*
 * Each may be NULL. But for `recovered` and `checkpoint` they are called by the replay thread, in log order, with no latch
 * or lock held; replay goes on when they return. cx->intr is raised by txn_replay_stop.
 */
typedef struct ReplayHooks {
    void *arg;
    /* During txn_open_follower: a note of no transaction, from the redo position on. The system cannot be used yet. */
    Status (*recovered)(void *arg, Ctx *cx, const ReplayNote *note);
    /*
     * A note of either sort. First, from within txn_replay_start, come those of the transactions that recovery found
     * unfinished. The hook may wait for readers until txn_replay_deadline_us. An error stops the engine.
     */
    Status (*note)(void *arg, Ctx *cx, const ReplayNote *note);
    /* Around each commit: before any snapshot can see it, and when every new one does. `ended` also follows a rollback. */
    void (*committing)(void *arg, const ReplayEnd *end);
    void (*ended)(void *arg, const ReplayEnd *end);
    /* Replay has done a run of records, and those who waited for `replayed` have been woken. Must not wait. */
    void (*advanced)(void *arg, Lsn replayed);
    /* Replay cannot go on, and has stopped the store. ST_CORRUPTED: this copy of the data is damaged. Called once. */
    void (*failed)(void *arg, const Error *err);
    /* On a leader, in each checkpoint, on the checkpointer's thread: may log urgent notes of no transaction. */
    Status (*checkpoint)(void *arg, Ctx *cx);
} ReplayHooks;

/*
 * txn_open for a StoreConfig with a borrowed log. It recovers up to the position that the StoreConfig names and appends
 * nothing. Unfinished transactions stay as running writers. Snapshots can be taken at once, and see that position until
 * txn_replay_start. `replay` is copied. Statuses: those of store_open. txn_close ends it, whatever its role is by then.
 */
STATUS txn_open_follower(Ctx *cx, Vfs *vfs, Budget *budget, Log *log, const StoreConfig *store, const TxnConfig *config,
                         const TxnHooks *hooks, const ReplayHooks *replay, TxnSystem **out_system);

/* True from txn_open_follower until txn_promote lets it write. Any thread. */
bool txn_is_follower(const TxnSystem *ts);

/* ---- replay ---- */

/* Hands out the notes of unfinished transactions, then starts the thread that replays what is committed. Called once. */
STATUS txn_replay_start(Ctx *cx, TxnSystem *ts);
/*
 * Ends the thread for good, interrupting a hook that waits; no hook of replay is called afterwards. Call it before freeing
 * what the hooks use. Does nothing if no thread runs; txn_close calls it too.
 */
void txn_replay_stop(TxnSystem *ts);

/* A snapshot taken after this call sees every commit up to the position. On a leader it is wal_end. Any thread. */
Lsn txn_replayed_lsn(TxnSystem *ts);
/*
 * Waits until txn_replayed_lsn has reached `lsn`; a leader returns at once. `timeout_us` < 0: no limit. Statuses:
 * interrupts; ST_WOULD_BLOCK (no error is set) after the timeout; ST_CRASH_SHUTDOWN if replay has failed or was stopped.
 */
STATUS txn_wait_replayed(Ctx *cx, TxnSystem *ts, Lsn lsn, int64_t timeout_us);

/* ---- readers in the way of replay ---- */

/*
 * Sets max_standby_streaming_delay (1 s at first; < 0: no limit). When the leader has removed rows that a snapshot here
 * still sees, replay waits so long and then cancels the snapshot: its next read fails with 40001. Any thread.
 */
void txn_set_replay_delay(TxnSystem *ts, int64_t delay_us);
/* While set, replay waits for no reader. For a node that has been elected, and must replay the rest. Any thread. */
void txn_hurry_replay(TxnSystem *ts, bool hurries);
/*
 * For a hook that has to wait for readers: the monotonic time at which it should cancel them; INT64_MAX is never. All
 * waits since replay last caught up share one delay, and a promotion ends it, so ask again while waiting.
 */
int64_t txn_replay_deadline_us(TxnSystem *ts);

/* What a follower reports: no snapshot here, present or future, is older. It takes no lock that is held for long. */
Ts txn_oldest_snapshot(TxnSystem *ts);
/*
 * The least of the reports of the followers that are alive; TS_NONE, as at first, if there are none. The leader's purge
 * treats it as an old snapshot of its own, within the same limits. May be set before promotion. Any thread; never waits.
 */
void txn_set_follower_floor(TxnSystem *ts, Ts floor);
/*
 * The highest replayed position among the voting followers that are alive; LSN_MAX if there are none. If that is more than
 * 256 MB behind, each operation but those of rollbacks is delayed until a later call says otherwise. Any thread; never waits.
 */
void txn_set_followers_replayed(TxnSystem *ts, Lsn replayed);

/* ---- promotion ---- */

/*
 * Makes a follower the leader, whose first record will be at `end`, the committed end of the log. The log must accept
 * records of this engine by now. In order, the call
 *   1. replays to `end`, without patience for readers, and ends the replay thread;
 *   2. calls `replayed` (may be NULL), where the layers above release the locks that they hold for replayed transactions;
 *   3. cancels the snapshots that are older than the last commit (40001);
 *   4. rolls back unfinished transactions; `ended` is not called for them;
 *   5. gives prepared transactions their locks, which nobody else may hold in a conflicting mode.
 * The caller lets no transaction write before it returns. Large transactions without notes are rolled back by a thread
 * afterwards; they keep their rows but hold no table locks (txn_wait_losers). After a failure only txn_close may follow.
 */
STATUS txn_promote(Ctx *cx, TxnSystem *ts, Lsn end, Status (*replayed)(void *arg, Ctx *cx), void *arg);

#endif
