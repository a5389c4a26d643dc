/*
 * txn/give_up.h: a large rollback answers at once, and a thread does the work.
 */
#ifndef RDB_TXN_GIVE_UP_H
#define RDB_TXN_GIVE_UP_H

#include "txn/txn.h"

/*
 * txn_abort, for a transaction that has changed no definitions. If it has much to undo and holds only the locks that queries and changes of
 * rows take, it is rolled back after the call has returned. Meanwhile it keeps those locks, and whoever wants one of its rows or keys waits.
 */
Status txn_give_up(Ctx *cx, Txn *t);

#endif
