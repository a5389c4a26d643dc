/*
 * txn/prepared/prepared_rows.h: reading the rows that prepared transactions have inserted, for the verifier. No
 * snapshot sees them. A PreparedFootprint (prepared.h) lists them.
 */
#ifndef RDB_TXN_PREPARED_ROWS_H
#define RDB_TXN_PREPARED_ROWS_H

#include "txn/prepared/prepared.h"

/* Returns whether the footprint has any inserted rows in the table. */
bool footprint_has_rows_in(const PreparedFootprint *f, const TxnTable *table);

/*
 * Lists the TIDs of the footprint's rows in the table's page with this ordinal, except those that have been deleted
 * again. `out_tids` has room for HEAP_SLOTS_MAX.
 */
STATUS footprint_page_rows(Ctx *cx, const PreparedFootprint *f, TxnTable *table, uint32_t ordinal, Tid *out_tids,
                           uint32_t *out_n);

/*
 * Reads columns of a row for which footprint_has_row is true, as txn_fetch does but without a visibility check.
 * *out_found is false if the row has been deleted again. Strings are allocated in cx->arena.
 */
STATUS footprint_fetch(Ctx *cx, TxnTable *table, const HeapShape *shape, Tid tid, const uint16_t *columns, unsigned n,
                       HeapValue *out_values, bool *out_found);

#endif
