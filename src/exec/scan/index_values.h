/*
 * exec/scan/index_values.h: the rows of an index scan, made from the entries alone (catalog/method/covering.h).
 * Private.
 */
#ifndef RDB_EXEC_SCAN_INDEX_VALUES_H
#define RDB_EXEC_SCAN_INDEX_VALUES_H

#include "exec/scan/scan.h"

typedef struct IndexValues IndexValues;

/*
 * Creates the state for an index-only scan that returns columns of the table. Its batches have up to `entries_max`
 * entries.
 */
STATUS index_values_open(Op *op, const ScanMap *map, uint32_t entries_max, IndexValues **out);
/* Gives `io_batch` buffers, so that the cursor delivers keys and payloads as well as TIDs. */
void index_values_receive(IndexValues *v, BTreeBatch *io_batch);
/*
 * Decodes entry `i` of the last batch into io_map->values, and copies long strings to `strings`. Call it only once for
 * an entry. *out_found is false if the entry lacks a value, so that the row must be fetched from the table.
 */
STATUS index_values_read(Ctx *cx, IndexValues *v, uint32_t i, Arena *strings, ScanMap *io_map, bool *out_found);

#endif
