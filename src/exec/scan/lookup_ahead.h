/*
 * exec/scan/lookup_ahead.h: prefetching for the inner index scan of a nested loop: the pages of its next look-ups are
 * read together. Private.
 *
 * The join sets the parameters of each of its next rows and calls index_scan_list_keys. Then it calls
 * index_scan_read_ahead once. The INDEX_SCAN must have run before, and must be restarted afterwards.
 */
#ifndef RDB_EXEC_SCAN_LOOKUP_AHEAD_H
#define RDB_EXEC_SCAN_LOOKUP_AHEAD_H

#include "access/heap/rows_ahead.h"
#include "exec/scan/scan.h"

/* Returns a description of the table and the columns that the scan fetches, for prefetching its rows. */
static inline RowsWanted scan_rows_wanted(const PhysicalScan *scan, const ScanMap *map)
{
    const CatRelation *r = scan->relation;
    return (RowsWanted){txn_table_object(r->table),
                        heap_newest(&r->shape),
                        map->needs_page ? NULL : map->physical,
                        map->n,
                        map->counts,
                        map->needs_page};
}

/*
 * Appends to `io_keys` the key that the scan would look up with the present parameters. Lists nothing if computing the
 * key could fail or have side effects.
 */
STATUS index_scan_list_keys(Op *op, EntryList *io_keys);
/* Prefetches the index and table pages that look-ups of `keys` will need. */
void index_scan_read_ahead(Op *op, EntryList *keys);
/*
 * Returns how many entries have failed a test of later keys since the last call, and resets that count. No row count
 * shows this work.
 */
uint64_t index_scan_take_failed(Op *op);

#endif
