/*
 * txn/purge/waiting_rows.h: dead rows whose purge is postponed until it is worth scanning a whole index for their TIDs.
 *
 * Purge cannot compute an index key that calls a user's function. It removes the row's other entries at once, and
 * collects such rows by table. Each row, and each second, earns credit for reading some pages. Once the credit covers
 * the indexes with unknown keys, purge scans only those and frees the rows.
 *
 * G7 A waiting row keeps the version table entry of its delete, so checkpoints know that its page has a delete mark.
 * Purge reads none of its values again, and forgets it before its table is freed.
 */
#ifndef RDB_TXN_PURGE_WAITING_ROWS_H
#define RDB_TXN_PURGE_WAITING_ROWS_H

#include "base/map.h"

/* Guarded by purge_mutex. */
typedef struct WaitingRows {
    U64Map tables; /* object id -> WaitingTable */
    size_t n_rows;
    uint32_t pages_per_row; /* that a row earns; tests lower it */
    int64_t rest_until_us;  /* monotonic; until then a row earns only one page */
} WaitingRows;

/* Initializes an empty set of waiting rows that will allocate from `budget`. */
void waiting_rows_init(WaitingRows *w, Budget *budget);

/* Frees the memory of the set, without purging the rows that still wait. */
void waiting_rows_done(WaitingRows *w, Budget *budget);

#endif
