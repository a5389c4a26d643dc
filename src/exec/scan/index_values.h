/*
 * exec/scan/index_values.h: the rows of an index scan, made from the entries alone (catalog/method/covering.h). Private.
 */
#ifndef RDB_EXEC_SCAN_INDEX_VALUES_H
#define RDB_EXEC_SCAN_INDEX_VALUES_H

#include "exec/scan/scan.h"

typedef struct IndexValues IndexValues;

/* For a scan that `is_index_only` and has columns of the table. Batches have up to `entries_max` entries. */
STATUS index_values_open(Op *op, const ScanMap *map, uint32_t entries_max, IndexValues **out);
/* Has the batch deliver keys and payloads too. */
void index_values_receive(IndexValues *v, BTreeBatch *io_batch);
/* Fills io_map->values from entry i of the last batch, once. *out_found false: the table must be read. */
STATUS index_values_read(Ctx *cx, IndexValues *v, uint32_t i, Arena *strings, ScanMap *io_map, bool *out_found);

#endif
