/*
 * txn/carry.h: KEY SHARE locks that follow a row to its new address. Private to txn/; the protocol is in ROW_LOCKS.md.
 *
 * A lock is one UNDO_LOCK record of its holder, which can stand in one chain only. At every other address of the row the page's version
 * table has a *carried lock*: a reference to that record, in force until the record is rolled back or its transaction ends. So the holder
 * releases it without knowing where it is, and purge removes what is void.
 */
#ifndef RDB_TXN_CARRY_H
#define RDB_TXN_CARRY_H

#include "txn/txn_int.h"

typedef struct CarriedLock {
    UndoPtr record; /* the holder's UNDO_LOCK */
    UndoPtr header; /* of its transaction */
    Tid tid;
} CarriedLock;
typedef VEC(CarriedLock) CarriedLocks;

/* The locks carried to a slot, void ones included. The page is latched; `v` may be NULL. */
size_t carried_at(const PageVersions *v, unsigned slot, const CarriedLock **out_locks);
/* The page is latched exclusively, and the caller trims its version table afterwards. */
STATUS carried_add(Ctx *cx, TxnSystem *ts, BufFrame *f, ObjectRef table, CarriedLock lock);
/* The slot is being freed. Latch and trimming as above; `v` may be NULL. */
void carried_forget(TxnSystem *ts, PageVersions *v, unsigned slot);
/* Frees all carried locks of a version table. */
void carried_free(TxnSystem *ts, PageVersions *v);

/* The two halves of a move. Appends the locks that other transactions hold on the row, whose page is latched. */
STATUS carry_collect(Ctx *cx, Txn *t, const BufFrame *f, unsigned slot, CarriedLocks *io_locks);
/* Puts them on the row's new version, which t has inserted. No latch is held. */
STATUS carry_to(Ctx *cx, Txn *t, const TxnTable *tb, Tid tid, const CarriedLocks *locks);

/* Copies the locks of all pages into an empty array, void ones included and some perhaps twice. Takes no latch: for checkpoints. */
STATUS carried_copy_all(Ctx *cx, TxnSystem *ts, CarriedLocks *out_locks);

/*
 * Removes the locks of ended transactions as long as that pays. `thorough`: from all pages, and also those that a running transaction has
 * rolled back. The caller holds purge_mutex.
 */
STATUS carried_purge(Ctx *cx, TxnSystem *ts, bool thorough);

#endif
