/*
 * txn/purge/waiting_rows.h: dead rows that wait until it pays to read an index through for their addresses.
 *
 * Key idea: purge cannot make a key that calls a user's function. It removes the row's other entries at once, and
 * collects such rows by table. Each row, and each second, earns the reading of some pages. Once that covers the indexes
 * with unknown keys, purge reads only those and frees the rows.
 *
 * G7  A waiting row keeps the version table entry of its delete, so checkpoints know its page (Y2). Purge reads none of
 *     its values again, and forgets it before its table is freed.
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

void waiting_rows_init(WaitingRows *w, Budget *budget);
void waiting_rows_done(WaitingRows *w, Budget *budget);

#endif
