/*
 * txn/fetch_run.h: several rows of one page by their addresses, for the price of one latch.
 */
#ifndef RDB_TXN_FETCH_RUN_H
#define RDB_TXN_FETCH_RUN_H

#include "txn/txn.h"

enum { FETCH_RUN_ROWS = 32, FETCH_RUN_VALUES = 256 };

/* The rows that were found, in the order of their addresses. */
typedef struct FetchedRun {
    uint32_t n;
    Tid tids[FETCH_RUN_ROWS];
    uint32_t stamps[FETCH_RUN_ROWS];
    HeapValue values[FETCH_RUN_VALUES]; /* row by row */
} FetchedRun;

/* txn_fetch_stamped for each of n_tids addresses in one page. They, and their n values each, must fit a FetchedRun. */
STATUS txn_fetch_run(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, const Tid *tids, uint32_t n_tids,
                     const uint16_t *columns, unsigned n, FetchedRun *out);

#endif
