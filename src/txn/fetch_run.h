/*
 * txn/fetch_run.h: fetching several rows of one page by their TIDs, under a single latch.
 */
#ifndef RDB_TXN_FETCH_RUN_H
#define RDB_TXN_FETCH_RUN_H

#include "txn/txn.h"

enum { FETCH_RUN_ROWS = 32, FETCH_RUN_VALUES = 256 };

/* The rows that were found, in the order in which their TIDs were given. */
typedef struct FetchedRun {
    uint32_t n;
    Tid tids[FETCH_RUN_ROWS];
    uint32_t stamps[FETCH_RUN_ROWS];
    HeapValue values[FETCH_RUN_VALUES]; /* row by row */
} FetchedRun;

/*
 * Fetches `n` columns, and the stamp, of those of the rows `tids` that the snapshot sees, as txn_fetch_stamped does for
 * one row. There must be at least one TID, and all must lie in one page. The rows and their values must fit in a
 * FetchedRun.
 */
STATUS txn_fetch_run(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, const Tid *tids, uint32_t n_tids,
                     const uint16_t *columns, unsigned n, FetchedRun *out);

#endif
