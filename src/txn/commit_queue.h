/*
 * txn/commit_queue.h: a queue that keeps the commits of transactions that wrote events (feed/feed.h), until the change
 * feed has stored them.
 *
 * Q1  A marked transaction enters the queue under the commit lock, before it is published. So entries rise in position
 *     and in timestamp, and whoever has seen a commit, or a durable log beyond it, finds it here or trimmed.
 * Q2  Its commit record carries a flag. Checkpoints keep the log from the oldest entry on, and replay queues flagged
 *     commits again, without their notes. Some of those may have been trimmed before.
 */
#ifndef RDB_TXN_COMMIT_QUEUE_H
#define RDB_TXN_COMMIT_QUEUE_H

#include "txn/txn.h"

/*
 * What the change feed records about a transaction's events. It is not interpreted here, and is all zero after replay.
 */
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

/*
 * Flags the transaction as having events, so that it enters the queue with `note` if it commits. It must have an id,
 * and must not have begun to commit.
 */
void txn_mark_events(Txn *t, const CommitNote *note);

/* Returns the LSN at which the commit record that ends at `position` begins. */
Lsn commit_record_start(Lsn position);

/*
 * Copies up to `max` of the oldest entries whose positions are above `after`. Returns false, and copies none, if some
 * entries above `after` have already been trimmed.
 */
MUST_CHECK bool commit_queue_read(TxnSystem *ts, Lsn after, QueuedCommit *out, uint32_t max, uint32_t *out_n);

/*
 * Returns the newest queued commit whose position and timestamp are both at most those of `limit`. If there is none, it
 * returns the commit that was trimmed last, which may be above the limit.
 */
CommitPoint commit_queue_newest(TxnSystem *ts, CommitPoint limit);

/* Removes the entries up to and including the commit `stored`. The transaction that stored them must have committed. */
void commit_queue_trim(TxnSystem *ts, CommitPoint stored);

/* Returns the number of entries, including those that commits in progress have reserved. It takes no lock. */
size_t commit_queue_length(TxnSystem *ts);

/* ---- WAL positions of row changes ---- */

/*
 * Returns the LSN of the last byte of the transaction's newest WAL record that changed something, or 0 if there is
 * none.
 */
Lsn txn_last_change(const Txn *t);

/*
 * Inserts `n` rows as txn_insert_many does, and also stores in `out_lsns` an LSN for each row that lies within its WAL
 * record. These LSNs ascend.
 */
STATUS txn_insert_many_at(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, const HeapValue *const *rows,
                          uint32_t n, Tid *out_tids, Lsn *out_lsns);

/* ---- for this folder ---- */

/* The queue, a ring buffer. commit_lock guards all fields but the atomic ones. */
typedef struct CommitQueue {
    QueuedCommit *ring;
    _Atomic size_t capacity; /* a power of two, or 0; it only grows */
    size_t head, n;
    _Atomic size_t promised; /* n, plus the entries that commits in progress have reserved */
    CommitPoint trimmed;
} CommitQueue;

/* Reserves room for one entry, so that one commit_queue_push_locked cannot fail. Fails with 53200 (out of memory). */
STATUS commit_queue_promise(Ctx *cx, TxnSystem *ts);

/* Gives back a reservation of commit_queue_promise that will not be used. */
void commit_queue_unpromise(TxnSystem *ts);

/* Appends an entry, for which room has been reserved. The caller holds commit_lock. */
void commit_queue_push_locked(TxnSystem *ts, const QueuedCommit *entry);

/* Reserves room for a commit that is replayed from the WAL, and appends it. It takes commit_lock itself. */
STATUS commit_queue_replay(Ctx *cx, TxnSystem *ts, const QueuedCommit *entry);

/*
 * Returns the LSN from which the WAL must be kept: the start of the oldest queued commit record, or LSN_MAX if the
 * queue is empty.
 */
Lsn commit_queue_needs(TxnSystem *ts);

/* Frees the queue's memory. */
void commit_queue_done(TxnSystem *ts);

#endif
