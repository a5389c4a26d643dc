/*
 * txn/commit_queue.h: the commits of transactions that wrote events (feed/feed.h), until the layer above has stored them.
 *
 * Q1  A marked transaction enters the queue under the commit lock, before it is published. So entries rise in position
 *     and in timestamp, and whoever has seen a commit, or a durable log beyond it, finds it here or trimmed.
 * Q2  Its commit record carries a flag. Checkpoints keep the log from the oldest entry on, and replay queues flagged
 *     commits again, without their notes. Some of those may have been trimmed before.
 */
#ifndef RDB_TXN_COMMIT_QUEUE_H
#define RDB_TXN_COMMIT_QUEUE_H

#include "txn/txn.h"

/* What the layer above says of a transaction's events. Not interpreted here; all zero after replay. */
typedef struct CommitNote {
    uint32_t database;
    uint32_t n_batches;
    uint64_t tables;
    uint64_t bytes;
} CommitNote;

typedef struct CommitPoint {
    Lsn position; /* the end of the commit record */
    Ts ts;
} CommitPoint;

typedef struct QueuedCommit {
    CommitPoint at;
    TxnId xid;
    CommitNote note;
} QueuedCommit;

/* If the transaction commits, it enters the queue. It has an id, and has not begun to commit. */
void txn_mark_events(Txn *t, const CommitNote *note);
Lsn commit_record_start(Lsn position);

/* Copies up to `max` entries above `after`. Returns false, and copies none, if some above `after` have been trimmed. */
MUST_CHECK bool commit_queue_read(TxnSystem *ts, Lsn after, QueuedCommit *out, uint32_t max, uint32_t *out_n);
/*
 * The newest commit whose position and timestamp are both at most those of `limit`. If no entry is, it gives the commit
 * that was trimmed last, which may be above the limit.
 */
CommitPoint commit_queue_newest(TxnSystem *ts, CommitPoint limit);
/* Removes the entries up to this commit. The transaction that has stored them has committed. */
void commit_queue_trim(TxnSystem *ts, CommitPoint stored);
size_t commit_queue_length(TxnSystem *ts);

/* ---- places in the log for the changes of rows ---- */

/* The last byte of the newest log record that changed something for the transaction. */
Lsn txn_last_change(const Txn *t);
/* txn_insert_many that also gives each row a byte of its log record; they rise. */
STATUS txn_insert_many_at(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, const HeapValue *const *rows,
                          uint32_t n, Tid *out_tids, Lsn *out_lsns);

/* ---- for this folder ---- */

/* Guarded by commit_lock, but for the atomics. */
typedef struct CommitQueue {
    QueuedCommit *ring;
    _Atomic size_t capacity; /* a power of two, or 0; it only grows */
    size_t head, n;
    _Atomic size_t promised; /* n, and the places that commits in progress will take */
    CommitPoint trimmed;
} CommitQueue;

/* After it one commit_queue_push_locked cannot fail. 53200. */
STATUS commit_queue_promise(Ctx *cx, TxnSystem *ts);
void commit_queue_unpromise(TxnSystem *ts);
void commit_queue_push_locked(TxnSystem *ts, const QueuedCommit *entry);
STATUS commit_queue_replay(Ctx *cx, TxnSystem *ts, const QueuedCommit *entry);
Lsn commit_queue_needs(TxnSystem *ts); /* where replay must begin; LSN_MAX if the queue is empty */
void commit_queue_done(TxnSystem *ts);

#endif
