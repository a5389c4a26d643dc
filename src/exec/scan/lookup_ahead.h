/*
 * exec/scan/lookup_ahead.h: reading the pages of a scan's next look-ups together. Private.
 */
#ifndef RDB_EXEC_SCAN_LOOKUP_AHEAD_H
#define RDB_EXEC_SCAN_LOOKUP_AHEAD_H

#include "access/heap/rows_ahead.h"
#include "exec/scan/scan.h"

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
 * For a join whose right side is this INDEX_SCAN, which has run before and is restarted afterwards. The join sets the
 * parameters of each of its next rows and lets the scan list its keys; then the scan reads their pages. A key whose
 * computation could fail or be noticed is not listed.
 */
STATUS index_scan_list_keys(Op *op, EntryList *io_keys);
void index_scan_read_ahead(Op *op, EntryList *keys);
/* How many entries have failed a test of later keys since the last call: work that no count of rows shows. */
uint64_t index_scan_take_failed(Op *op);

#endif
