/*
 * txn/rival.h: examining the row that an index entry points to regardless of the writer's snapshot, as an exclusion
 * constraint needs. Such a possibly conflicting row is a *rival*.
 */
#ifndef RDB_TXN_RIVAL_H
#define RDB_TXN_RIVAL_H

#include "txn/txn.h"

typedef struct TxnRival {
    Tid tid;
    BTreeVerdict verdict; /* as for a unique key: dead, live, or an unfinished transaction decides */
    bool own;             /* this transaction has inserted it */
    TxnId writer;         /* with BTREE_WAIT, the transaction to wait for */
    uint64_t record;      /* and the undo record of its change */
} TxnRival;

/*
 * Determines, as a unique check would, whether the row `tid` is dead (BTREE_IGNORE), live (BTREE_CONFLICT), or depends
 * on an unfinished transaction (BTREE_WAIT). It does not wait for that transaction.
 */
STATUS txn_judge_rival(Ctx *cx, Txn *t, TxnTable *tb, Tid tid, TxnRival *out_rival);

/*
 * Reads indexed columns of a rival, in ascending column order, as txn_fetch does but without a visibility check; all
 * versions of a row agree in them. *out_found is false if the slot has been freed, or is about to be. Overflow values
 * may be fetched only if the verdict was BTREE_CONFLICT, under a snapshot from before the verdict.
 */
STATUS txn_fetch_rival(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, Tid tid, const uint16_t *columns,
                       unsigned n, HeapValue *out_values, bool *out_found);

/*
 * Reads indexed columns of a rival as txn_fetch_rival does, and also copies their overflow values to cx->arena, so that
 * they stay valid whatever happens to the row. The transaction needs no snapshot.
 */
STATUS txn_fetch_rival_whole(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, Tid tid, const uint16_t *columns,
                             unsigned n, HeapValue *out_values, bool *out_found);
/* Waits until the change that made the verdict BTREE_WAIT is committed or undone. */
STATUS txn_await_rival(Ctx *cx, Txn *t, const TxnRival *rival);

/*
 * Records for a SERIALIZABLE transaction that it has read the rival row; at other levels it does nothing. `refuses`
 * says that the rival keeps one of the transaction's own rows out. The call then fails with ST_SERIALIZATION_FAILURE if
 * the rival contradicts the transaction's earlier reads.
 */
STATUS txn_met_rival(Ctx *cx, Txn *t, TxnTable *tb, const TxnRival *rival, bool refuses);

#endif
