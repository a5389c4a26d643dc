/*
 * txn/distributed.h: timestamps that several Raft groups share. shared/README.md has the invariants.
 *
 * Each group has its own counter of commit timestamps, and only ever moves it forward. A snapshot of several groups is
 * the greatest of their counters, and each group raises its own to that before it reads. A timestamp is *published*
 * once new snapshots see the commits up to it.
 *
 * Terms
 *   ceiling            a logged timestamp above which the next leader, and a restart, begin
 *   mark               a lower bound for the shared timestamp of a transaction that is about to commit
 *   shared timestamp   from which on snapshots see a distributed transaction; the same in all its groups
 *   arrival            the timestamp of its commit record in one group, which is later
 */
#ifndef RDB_TXN_DISTRIBUTED_H
#define RDB_TXN_DISTRIBUTED_H

#include "txn/txn.h"

/* ---- snapshots ---- */

/*
 * Returns this group's published timestamp, and holds purge back at or below it (a *floor*) until txn_release_floor or
 * the end of the transaction. This is the first half of taking a shared snapshot. Floors nest.
 */
Ts txn_hold_floor(Txn *t);

/* Undoes one txn_hold_floor. After the last one, the floor no longer holds purge back. */
void txn_release_floor(Txn *t);

/*
 * Makes the current statement read at `snapshot`, and above READ COMMITTED the rest of the transaction too. This is the
 * second half of taking a shared snapshot, and follows txn_statement. Fails with 72000 unless `snapshot` is at or above
 * the held floor, or is the transaction's present snapshot. It raises the published timestamp, which may log a ceiling;
 * the transaction's gate then covers that record.
 */
STATUS txn_read_at(Ctx *cx, Txn *t, Ts snapshot);

/*
 * Makes the transaction see distributed transactions from their arrival on, and wait at no mark, until it ends. Each of
 * its snapshots is then a prefix of this group's log, as the change feed needs, but does not agree with other groups.
 * Transactions that import its snapshot inherit this.
 */
void txn_read_in_log_order(Txn *t);

/*
 * Waits while any marked transaction has changed definitions (DDL). Catalogs are read in log order, so a participant
 * calls this before it begins a statement. It nearly always costs one atomic load.
 */
STATUS txn_await_definitions(Ctx *cx, TxnSystem *ts);

/*
 * Returns the highest command number that the transaction has used. The command numbers of a transaction agree in all
 * its groups, because each message carries the sender's highest.
 */
uint32_t txn_last_command(const Txn *t);

/* Raises the transaction's highest used command number to `command`, if it is lower. */
void txn_raise_command(Txn *t, uint32_t command);

/* ---- the timestamp counter of a group, on its leader ---- */

/* Returns the group's published timestamp, at which a new snapshot would read. */
Ts txn_published(TxnSystem *ts);
/*
 * Returns a timestamp that is not below the clock, nor below any commit in the log. Another group that raises its
 * published timestamp to this one commits later than all that the caller has logged. A restore to a time relies on that
 * order.
 */
Ts txn_now(TxnSystem *ts);

/*
 * Raises the published timestamp to at least `least`, in memory only, so that later commits and snapshots are not below
 * it until the engine closes. Fails with 08P01 for an impossibly large timestamp, and with an error on a follower.
 */
STATUS txn_raise_published(Ctx *cx, TxnSystem *ts, Ts least);

/*
 * Raises the published timestamp to at least `least`, as txn_raise_published does, and logs a ceiling if necessary. The
 * bound survives a restart or failover once the log is durable up to *out_gate. On a follower it succeeds only if
 * `least` is already published.
 */
STATUS txn_reach(Ctx *cx, TxnSystem *ts, Ts least, Lsn *out_gate);
/*
 * Appends a record and waits until it is durable. On success, all that the caller had seen before the call is durable
 * too, and no other leader had taken over when the caller saw it.
 */
STATUS txn_fence(Ctx *cx, TxnSystem *ts);

/*
 * Makes transactions that have written wait at the start of their commit, until txn_release_commits. The call itself
 * does not wait. Holds nest.
 */
void txn_hold_commits(TxnSystem *ts);

/* Undoes one txn_hold_commits. After the last one, the waiting commits go on. */
void txn_release_commits(TxnSystem *ts);

/* Shifts the clock of commit timestamps by `offset_us`. It is for tests, before the first transaction. */
void txn_set_clock_offset(TxnSystem *ts, int64_t offset_us);

/* ---- committing ---- */

typedef struct TxnMarking {
    Ts least;     /* the mark is to be above this timestamp */
    bool defines; /* the transaction has changed definitions (txn_await_definitions) */
} TxnMarking;

/*
 * Gives a transaction that will run no more statements its mark, publishes the mark and returns it. Under SERIALIZABLE
 * it first validates the transaction as a writer, which cannot fail validation afterwards. The caller goes on with
 * txn_prepare, under a gid that begins with SHARED_GID_PREFIX, or with txn_commit_at, or aborts. After a failure it
 * must abort.
 */
STATUS txn_mark(Ctx *cx, Txn *t, const TxnMarking *how, Ts *out_mark);

/*
 * Gives a mark to a claimed transaction that a user has prepared, and which has therefore been validated. The mark is
 * published but not logged. Unless the transaction commits, txn_unmark_prepared must follow before prepared_unclaim.
 */
STATUS txn_mark_prepared(Ctx *cx, Txn *t, Ts *out_mark);

/* Withdraws the mark that txn_mark_prepared has set. It does nothing if there is none. */
void txn_unmark_prepared(Txn *t);

/*
 * Sets the shared timestamp with which a marked transaction will commit, and raises the published timestamp to it. It
 * does not commit. Fails with 08P01 if `shared` is below the mark, or there is no mark.
 */
STATUS txn_commit_at(Ctx *cx, Txn *t, Ts shared);

/* Returns whether the transaction has recorded a read that a SERIALIZABLE commit would have to validate. */
bool txn_has_reads(const Txn *t);

/*
 * Begins the gid of a distributed transaction's part, and no UTF-8 text. TxnConfig.max_prepared does not count these
 * transactions.
 */
#define SHARED_GID_PREFIX "\xff"

/* Returns whether the gid names a part of a distributed transaction, and not one that a user has prepared. */
static inline bool gid_is_shared(const char *gid)
{
    return gid[0] == SHARED_GID_PREFIX[0];
}

#endif
