/*
 * txn/row_holders.h: who holds locks on the rows of a page, for pgrowlocks. ROW_LOCKS.md tells what a row lock is.
 */
#ifndef RDB_TXN_ROW_HOLDERS_H
#define RDB_TXN_ROW_HOLDERS_H

#include "base/map.h"
#include "txn/txn.h"

typedef struct RowHolder {
    Tid tid;
    TxnId txn;
    TxnRowLock strength;
    bool has_changed; /* it has updated or deleted the row, and not only locked it */
} RowHolder;
typedef VEC(RowHolder) RowHolders;

/*
 * Appends the locks of running transactions on the rows of one page of the table, by slot, whether or not the snapshot
 * sees the rows. A transaction may appear several times for a row, and an insert is no lock. It takes no row lock.
 */
STATUS txn_page_holders(Ctx *cx, Txn *t, TxnTable *tb, PageId page, RowHolders *io_holders);

/* chain.c, inside an epoch: appends the locks on one row of the latched page. */
STATUS chain_holders(Ctx *cx, Txn *t, const BufFrame *f, Tid tid, RowHolders *io_holders);

#endif
