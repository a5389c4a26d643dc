/*
 * txn/replay/replay.h: the transaction system of a follower (hot standby), which replays the leader's log, serves
 * snapshots meanwhile, and can be promoted.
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
 * (read_only_sql_transaction). prepared_each lists the leader's prepared transactions. wal_end and wal_durable both
 * give the position of replay, so every gate is open. txn_sweep may be called before or after promotion; TxnHooks are
 * called only once both have happened. Commits with events enter the commit queue without their CommitNote, as in
 * recovery.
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

/* Returns whether the log is replicated. It is false for a single server, where the two functions below do nothing. */
bool txn_is_replicated(const TxnSystem *ts);

/*
 * Logs a note that belongs to the transaction, and assigns the transaction an id if it has none, even if it is
 * read-only. The note lasts as long as the transaction: a rollback to a savepoint does not undo it, checkpoints log it
 * again, and it outlives PREPARE, restarts and promotions. Every follower on which the transaction is unfinished gets
 * it exactly once, and later gets the transaction's end. The caller must hold no latch. Fails as op_begin does, or with
 * 53200.
 */
STATUS txn_log_note(Ctx *cx, Txn *t, uint8_t kind, const void *body, size_t len);

/*
 * Logs a note that belongs to no transaction. Followers get it if they replay or recover that part of the log. With
 * `urgent`, the record is admitted even on a full disk, as the checkpoint hook needs. *out_end, if given, is the end of
 * the record, which is not flushed. Fails as op_begin does.
 */
STATUS txn_log_free_note(Ctx *cx, TxnSystem *ts, uint8_t kind, const void *body, size_t len, bool urgent, Lsn *out_end);

/*
 * Returns the transaction's next note in *out_note, or false after the last. *io_cursor starts at 0. Only the
 * transaction's own thread or a hook may call it.
 */
bool txn_next_note(const Txn *t, size_t *io_cursor, ReplayNote *out_note);

/*
 * Ensures that the transaction's id is in the log before a client learns it: logs a record if necessary, and raises the
 * transaction's gate to it. No later leader then gives the id to another transaction, whose commit the client would
 * mistake for this one's. On a single server it does nothing. Fails as op_begin does.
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
 * Callbacks of replay, each of which may be NULL. Except for `recovered` and `checkpoint`, the replay thread calls them
 * in log order, with no latch or lock held, and goes on when they return. txn_replay_stop raises cx->intr.
 */
typedef struct ReplayHooks {
    void *arg;
    /*
     * Receives each note of no transaction from the redo position on, during txn_open_follower. The system cannot be
     * used yet.
     */
    Status (*recovered)(void *arg, Ctx *cx, const ReplayNote *note);
    /*
     * Receives each replayed note, of a transaction or of none. The notes of the transactions that recovery found
     * unfinished come first, from within txn_replay_start. The hook may wait for readers until txn_replay_deadline_us.
     * An error stops the engine.
     */
    Status (*note)(void *arg, Ctx *cx, const ReplayNote *note);
    /* Is called for each commit before any snapshot can see it. */
    void (*committing)(void *arg, const ReplayEnd *end);
    /* Is called for each commit once every new snapshot sees it, and after each rollback. */
    void (*ended)(void *arg, const ReplayEnd *end);
    /*
     * Is called after replay has applied a run of records and has woken those who waited for `replayed`. It must not
     * wait.
     */
    void (*advanced)(void *arg, Lsn replayed);
    /*
     * Is called once, when replay cannot go on and has stopped the store. ST_CORRUPTED means that this copy of the data
     * is damaged.
     */
    void (*failed)(void *arg, const Error *err);
    /*
     * Is called on a leader in each checkpoint, on the checkpointer's thread. It may log urgent notes of no
     * transaction.
     */
    Status (*checkpoint)(void *arg, Ctx *cx);
} ReplayHooks;

/*
 * Opens a transaction system as a follower; it is txn_open for a StoreConfig with a borrowed log. It recovers up to the
 * position that the StoreConfig names, and appends nothing. Unfinished transactions stay as running writers. Snapshots
 * can be taken at once, and see that position until txn_replay_start. `replay` is copied. Fails as store_open does.
 * txn_close closes the system, whatever its role is by then.
 */
STATUS txn_open_follower(Ctx *cx, Vfs *vfs, Budget *budget, Log *log, const StoreConfig *store, const TxnConfig *config,
                         const TxnHooks *hooks, const ReplayHooks *replay, TxnSystem **out_system);

/* Returns true from txn_open_follower until txn_promote lets the system write. Any thread may call it. */
bool txn_is_follower(const TxnSystem *ts);

/* ---- replay ---- */

/*
 * Passes the notes of unfinished transactions to the `note` hook, and then starts the thread that replays the committed
 * log. It is called once, on a follower.
 */
STATUS txn_replay_start(Ctx *cx, TxnSystem *ts);

/*
 * Stops the replay thread permanently, interrupting a hook that waits. No hook of replay is called afterwards, so call
 * it before freeing what the hooks use. It does nothing if no thread runs; txn_close calls it too.
 */
void txn_replay_stop(TxnSystem *ts);

/*
 * Returns the position up to which the log has been replayed, or wal_end on a leader. A snapshot taken after the call
 * sees every commit up to it. Any thread may call it.
 */
Lsn txn_replayed_lsn(TxnSystem *ts);

/*
 * Waits until txn_replayed_lsn has reached `lsn`; a leader returns at once. A negative `timeout_us` sets no limit.
 * Returns ST_WOULD_BLOCK, without an error message, after the timeout. Fails for an interrupt, or with
 * ST_CRASH_SHUTDOWN if replay has failed or was stopped.
 */
STATUS txn_wait_replayed(Ctx *cx, TxnSystem *ts, Lsn lsn, int64_t timeout_us);

/* ---- conflicts between replay and readers ---- */

/*
 * Sets max_standby_streaming_delay, which is 1 s at first; a negative value sets no limit. When the leader has removed
 * rows that a snapshot here still sees, replay waits so long and then cancels the snapshot, whose next read fails with
 * 40001. Any thread may call it.
 */
void txn_set_replay_delay(TxnSystem *ts, int64_t delay_us);

/*
 * Sets whether replay cancels conflicting readers at once instead of waiting for them. It is for a node that has been
 * elected and must replay the rest of the log. The system must be replicated. Any thread may call it.
 */
void txn_hurry_replay(TxnSystem *ts, bool hurries);

/*
 * Returns the monotonic time at which a hook that waits for readers should cancel them, or INT64_MAX for never. All
 * waits since replay last caught up share one delay, which the first call starts. A promotion ends the delay, so ask
 * again while waiting.
 */
int64_t txn_replay_deadline_us(TxnSystem *ts);

/*
 * Returns a timestamp that no present or future snapshot here is older than. A follower reports it to its leader, as
 * with hot_standby_feedback. It takes no lock that is held for long.
 */
Ts txn_oldest_snapshot(TxnSystem *ts);

/*
 * Sets the oldest snapshot that the live followers have reported, or TS_NONE, as at first, if there are none. The
 * leader's purge treats it as an old snapshot of its own, within the same limits. The system must be replicated, but
 * need not be promoted yet. Any thread may call it, and it never waits.
 */
void txn_set_follower_floor(TxnSystem *ts, Ts floor);

/*
 * Tells the leader the highest replayed position among its live voting followers, or LSN_MAX if there are none. If that
 * is more than 256 MB behind, every operation except those of rollbacks is throttled until a later call says otherwise.
 * Any thread may call it, and it never waits.
 */
void txn_set_followers_replayed(TxnSystem *ts, Lsn replayed);

/* ---- promotion ---- */

/*
 * Makes a follower the leader, whose first record will be at `end`, the committed end of the log. The log must accept
 * records of this engine by now. In order, the call
 *   1. replays to `end`, without waiting for readers, and ends the replay thread;
 *   2. calls `replayed` (may be NULL), where the layers above release the locks that they hold for replayed
 *      transactions;
 *   3. cancels the snapshots that are older than the last commit (40001);
 *   4. rolls back unfinished transactions; `ended` is not called for them;
 *   5. gives prepared transactions their locks, which nobody else may hold in a conflicting mode.
 * The caller lets no transaction write before it returns. Large transactions without notes are rolled back by a thread
 * afterwards; they keep their rows but hold no table locks (txn_wait_losers). After a failure only txn_close may
 * follow.
 */
STATUS txn_promote(Ctx *cx, TxnSystem *ts, Lsn end, Status (*replayed)(void *arg, Ctx *cx), void *arg);

#endif
