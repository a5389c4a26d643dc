/*
 * txn/rival.h: rows that an index entry leads a writer to, whatever its snapshot: what an exclusion constraint needs.
 */
#ifndef RDB_TXN_RIVAL_H
#define RDB_TXN_RIVAL_H

#include "txn/txn.h"

typedef struct TxnRival {
    Tid tid;
    BTreeVerdict verdict; /* as for a unique key: gone, there, or an unfinished transaction decides */
    bool own;             /* this transaction has inserted it */
    TxnId writer;         /* with BTREE_WAIT */
    uint64_t record;
} TxnRival;

STATUS txn_judge_rival(Ctx *cx, Txn *t, TxnTable *tb, Tid tid, TxnRival *out_rival);
/*
 * Reads indexed columns (ascending), which all versions of a row have alike, as txn_fetch does. *out_found false: the slot
 * has been freed, or is about to be. Overflow values may be fetched only if the verdict was BTREE_CONFLICT, under a snapshot
 * from before it.
 */
STATUS txn_fetch_rival(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, Tid tid, const uint16_t *columns,
                       unsigned n, HeapValue *out_values, bool *out_found);
/* The same with the overflow values, in cx->arena, whatever becomes of the row. The transaction needs no snapshot. */
STATUS txn_fetch_rival_whole(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, Tid tid, const uint16_t *columns,
                             unsigned n, HeapValue *out_values, bool *out_found);
/* Waits until the change that made the verdict BTREE_WAIT is committed or undone. */
STATUS txn_await_rival(Ctx *cx, Txn *t, const TxnRival *rival);
/*
 * Records for a SERIALIZABLE transaction that it has read the rival row. `refuses`: the rival keeps one of the
 * transaction's own rows out. It then fails with ST_SERIALIZATION_FAILURE if the rival contradicts the transaction's
 * earlier reads.
 */
STATUS txn_met_rival(Ctx *cx, Txn *t, TxnTable *tb, const TxnRival *rival, bool refuses);

#endif
