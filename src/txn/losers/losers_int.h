/*
 * txn/losers/losers_int.h: what the rest of txn/ knows of losers (see losers.h and README.md).
 */
#ifndef RDB_TXN_LOSERS_INT_H
#define RDB_TXN_LOSERS_INT_H

#include "os/thread.h"
#include "txn/losers/changed_tables.h"
#include "txn/losers/losers.h"

/* In the order in which they are left. */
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
/* Takes over a running writer. Room in Losers.all was reserved. */
void losers_add(TxnSystem *ts, Txn *t, const ChangedTables *tables);
/* Starts the thread, if there are losers. Without `has_thread` the caller does its work. */
STATUS losers_start(Ctx *cx, TxnSystem *ts, LosersState state, bool has_thread);
/* Those that are left stay running writers, and the last checkpoint keeps their undo. */
void losers_stop(TxnSystem *ts);
void losers_free(TxnSystem *ts); /* after the store has closed */
bool is_loser(const TxnSystem *ts, TxnId id);
bool losers_are_unlinked(const TxnSystem *ts);
STATUS losers_await_links(Ctx *cx, TxnSystem *ts, ObjId table); /* L1 */

/* link.c */
/* Puts the loser's changes into the version chains, oldest first, and reserves WAL for undoing them. Reads no page. */
STATUS loser_link(Ctx *cx, Txn *t);

#endif
