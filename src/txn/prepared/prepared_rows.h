/*
 * txn/prepared/prepared_rows.h: the rows that prepared transactions have inserted, for the verifier. No snapshot sees them.
 */
#ifndef RDB_TXN_PREPARED_ROWS_H
#define RDB_TXN_PREPARED_ROWS_H

#include "txn/prepared/prepared.h"

bool footprint_has_rows_in(const PreparedFootprint *f, const TxnTable *table);
/* Those on one page of the table that have not been deleted again. `out_tids` has room for HEAP_SLOTS_MAX. */
STATUS footprint_page_rows(Ctx *cx, const PreparedFootprint *f, TxnTable *table, uint32_t ordinal, Tid *out_tids,
                           uint32_t *out_n);
/* As txn_fetch, for a row of footprint_has_row. One that has been deleted again is not found. */
STATUS footprint_fetch(Ctx *cx, TxnTable *table, const HeapShape *shape, Tid tid, const uint16_t *columns, unsigned n,
                       HeapValue *out_values, bool *out_found);

#endif
