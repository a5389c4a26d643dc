/*
 * txn/losers/losers_int.h: the state of the losers' rollback, and the functions that the rest of txn/ calls (see
 * losers.h and README.md).
 */
#ifndef RDB_TXN_LOSERS_INT_H
#define RDB_TXN_LOSERS_INT_H

#include "os/thread.h"
#include "txn/losers/changed_tables.h"
#include "txn/losers/losers.h"

/* The phases of the rollback. It passes through them from the last to the first. */
typedef enum LosersState {
    LOSERS_NONE,
    LOSERS_LINKED,   /* their changes are in the version chains */
    LOSERS_UNLINKED, /* their changes would pass for committed ones */
} LosersState;

typedef struct Loser {
    TxnId id;
    ChangedTables tables; /* empty after a promotion */
    Txn *_Atomic txn;     /* NULL once it is rolled back */
} Loser;

typedef struct Losers {
    _Atomic uint32_t state; /* LosersState; waiters park on it */
    VEC(Loser) all;         /* constant from losers_start on */
    OsThread *thread;
    _Atomic uint32_t interrupts;
    _Atomic bool stop;
    /* These belong to recovery, and then to the thread. */
    U64Map late;        /* id -> Txn, of the losers whose undo begins in the WAL that recovery has skipped */
    bool is_rebuilding; /* replay is reading that WAL, for them alone */
} Losers;

/* losers.c */

/*
 * Registers a running writer as a loser, with a copy of its changed tables, and records its outcome as aborted. Room in
 * Losers.all must have been reserved, and losers_start must not have run.
 */
void losers_add(TxnSystem *ts, Txn *t, const ChangedTables *tables);

/*
 * Sets the phase to `state` and starts the thread that rolls the losers back, if there are any. Without `has_thread`,
 * it rolls them back before it returns.
 */
STATUS losers_start(Ctx *cx, TxnSystem *ts, LosersState state, bool has_thread);

/*
 * Interrupts the rollback thread and waits for it to end. Unfinished losers stay running writers, and the last
 * checkpoint keeps their undo.
 */
void losers_stop(TxnSystem *ts);

/*
 * Frees the losers' state, including the transactions that are not rolled back yet. Call it after the store has closed.
 */
void losers_free(TxnSystem *ts);

/* Returns whether `id` is one of the losers. It is false for every id once all of them are rolled back. */
bool is_loser(const TxnSystem *ts, TxnId id);

/* Returns whether the losers' changes are still missing from the version chains, so that they would look committed. */
bool losers_are_unlinked(const TxnSystem *ts);

/*
 * Waits until the changes that losers have made to `table` are linked into the version chains or undone. No row of the
 * table may be read before that.
 */
STATUS losers_await_links(Ctx *cx, TxnSystem *ts, ObjId table);

/* link.c */

/*
 * Links the loser's changes into the version chains, oldest first, and reserves WAL for undoing them. It reads no page.
 */
STATUS loser_link(Ctx *cx, Txn *t);

#endif
