/*
 * txn/wait_context.h: naming the row that a failed wait was for.
 */
#ifndef RDB_TXN_WAIT_CONTEXT_H
#define RDB_TXN_WAIT_CONTEXT_H

#include "txn/txn.h"

/*
 * Adds PostgreSQL's CONTEXT line to the error in cx->err, with the row's ctid: while `doing` tuple (1,2) in relation
 * "t".
 */
void txn_set_wait_context(Ctx *cx, const char *doing, TxnTable *tb, Tid tid, const char *relation);

#endif
