/*
 * txn/give_up.h: rolling a large transaction back in the background, so that ROLLBACK returns at once.
 */
#ifndef RDB_TXN_GIVE_UP_H
#define RDB_TXN_GIVE_UP_H

#include "txn/txn.h"

/*
 * Aborts a transaction that has changed no definitions, as txn_abort does. If it has much to undo and holds only the
 * locks that queries and row changes take, a background thread rolls it back after the call has returned. Meanwhile it
 * keeps those locks, and whoever wants one of its rows or keys waits.
 */
Status txn_give_up(Ctx *cx, Txn *t);

#endif
