/*
 * txn/outcome.h: what became of recent transactions, by id, for pg_current_snapshot and pg_xact_status.
 *
 * Visibility goes by commit timestamps and needs none of this. The history is in memory and of a fixed size: the last
 * commits in their order, and the last rollbacks.
 */
#ifndef RDB_TXN_OUTCOME_H
#define RDB_TXN_OUTCOME_H

#include "txn/txn.h"

typedef enum TxnOutcome {
    OUTCOME_FORGOTTEN,
    OUTCOME_RUNNING,
    OUTCOME_COMMITTED,
    OUTCOME_ABORTED,
    OUTCOME_FUTURE
} TxnOutcome;

/*
 * Returns the status of transaction `id`, or OUTCOME_FORGOTTEN if the history no longer tells. For a committed
 * transaction it raises the gate of `t`, so that the client gets the answer only when that commit is durable.
 */
TxnOutcome txn_outcome(Txn *t, TxnId id);

/* A snapshot as ids: it sees the commits of all ids below `xmax` but those in `running`. */
typedef struct SnapshotIds {
    uint64_t xmin, xmax;
    uint64_t *running; /* ascending; without the transaction's own id */
    uint32_t n_running;
} SnapshotIds;

/*
 * Describes the transaction's current snapshot by transaction ids, as pg_current_snapshot does, in cx->arena. Fails
 * with 72000 (snapshot_too_old) if more than OUTCOME_COMMITS transactions have committed since it was taken.
 */
STATUS txn_snapshot_ids(Ctx *cx, Txn *t, SnapshotIds *out_ids);

/* ---- for this folder ---- */

enum { OUTCOME_COMMITS = 8192, OUTCOME_ABORTS = 4096 };

typedef struct Outcomes {
    /* Guarded by commit_lock. */
    struct {
        uint64_t id, ts;
    } commits[OUTCOME_COMMITS]; /* a ring, by TxnSystem.commits */
    /* Guarded by the system's mutex. */
    uint64_t known_from;              /* of lower ids it is not known whether they were rolled back */
    uint64_t aborted[OUTCOME_ABORTS]; /* by id modulo the size */
} Outcomes;

/*
 * Records a commit in the history, and counts it in TxnSystem.commits. The caller holds commit_lock, and has not yet
 * published the commit. `t` is NULL for a replayed transaction that has no other record.
 */
void outcome_note_commit(TxnSystem *ts, Txn *t, TxnId id, uint64_t commit_ts);

/*
 * Records in the history that transaction `id` was rolled back. Call it before the transaction leaves the list of
 * running ones.
 */
void outcome_note_abort(TxnSystem *ts, TxnId id);

#endif
