/*
 * txn/distributed.h: timestamps that several Raft groups share. shared/README.md has the invariants.
 *
 * Key idea: each group counts its own commits, and only ever moves its count forward. A snapshot of several groups is the
 * greatest of their counts, and each raises its own to that before it reads.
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
 * The first half of a shared snapshot: returns what this group has published, and keeps purge at or below that for the
 * transaction until txn_release_floor or its end. Floors nest.
 */
Ts txn_hold_floor(Txn *t);
void txn_release_floor(Txn *t);
/*
 * The second half, after txn_statement: the statement reads at `snapshot`, and above READ COMMITTED the transaction does from now
 * on. `snapshot` is not below the floor that it holds, or is the one that it has (72000 otherwise). Raises what is published, which
 * may log a ceiling; the transaction's gate then covers it.
 */
STATUS txn_read_at(Ctx *cx, Txn *t, Ts snapshot);
/*
 * Until it ends, the transaction sees distributed transactions from their arrival on, and waits at no mark. Each of its snapshots is
 * then a prefix of this group's log, as the change feed needs it, but does not agree with other groups. Importers inherit this.
 */
void txn_read_in_log_order(Txn *t);
/*
 * Waits while a transaction is marked that has changed definitions. Catalogs are read in log order, so a participant calls this
 * before it takes up a statement. Nearly always one load.
 */
STATUS txn_await_definitions(Ctx *cx, TxnSystem *ts);

/* The command numbers of a transaction agree in all its groups: each message carries the sender's highest. */
uint32_t txn_last_command(const Txn *t);
void txn_raise_command(Txn *t, uint32_t command);

/* ---- the count of a group, on its leader ---- */

Ts txn_published(TxnSystem *ts);
/*
 * Returns a timestamp that is not below the clock, nor below any commit in the log. Another group that raises its
 * published timestamp to this one commits later than all that the caller has logged. A restore to a time relies on that
 * order.
 */
Ts txn_now(TxnSystem *ts);
/* Later commits and snapshots are not below `least`, until the engine closes. 08P01 for a number that no clock has given. */
STATUS txn_raise_published(Ctx *cx, TxnSystem *ts, Ts least);
/* As txn_raise_published, but the bound also survives a restart or failover once the log is durable up to *out_gate. */
STATUS txn_reach(Ctx *cx, TxnSystem *ts, Ts least, Lsn *out_gate);
/*
 * Appends a record and waits until it is durable. On success, all that the caller had seen before the call is durable
 * too, and no other leader had taken over when the caller saw it.
 */
STATUS txn_fence(Ctx *cx, TxnSystem *ts);
/* Between these two, transactions that have written wait at the start of their commit. Neither waits itself. Holds nest. */
void txn_hold_commits(TxnSystem *ts);
void txn_release_commits(TxnSystem *ts);
/* For tests, before the first transaction: the clock of commits is so much ahead, or behind. */
void txn_set_clock_offset(TxnSystem *ts, int64_t offset_us);

/* ---- committing ---- */

typedef struct TxnMarking {
    Ts least;
    bool defines; /* for txn_await_definitions */
} TxnMarking;
/*
 * Marks a transaction that will run no more statements, and publishes the mark. Under SERIALIZABLE it validates first, as one
 * that has changed something, and cannot fail for that afterwards. It goes on with txn_prepare under a gid that begins with
 * SHARED_GID_PREFIX, or with txn_commit_at, or it aborts; after a failure it must.
 */
STATUS txn_mark(Ctx *cx, Txn *t, const TxnMarking *how, Ts *out_mark);
/*
 * The same for a claimed transaction that a user has prepared, and so has been validated. The mark is not logged. Unless
 * the transaction commits, txn_unmark_prepared must follow before prepared_unclaim; it does nothing if there is no mark.
 */
STATUS txn_mark_prepared(Ctx *cx, Txn *t, Ts *out_mark);
void txn_unmark_prepared(Txn *t);
/* Sets the shared timestamp for the commit of a marked transaction. 08P01 if that is below its mark. */
STATUS txn_commit_at(Ctx *cx, Txn *t, Ts shared);
/* Has it recorded a read that a commit would have to validate? */
bool txn_has_reads(const Txn *t);

/* No text in UTF-8 begins so. TxnConfig.max_prepared does not count these transactions. */
#define SHARED_GID_PREFIX "\xff"
static inline bool gid_is_shared(const char *gid)
{
    return gid[0] == SHARED_GID_PREFIX[0];
}

#endif
