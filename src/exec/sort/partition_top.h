/*
 * exec/sort/partition_top.h: drops rows before a sort of which a window wants only the first ranks of each partition. Private.
 */
#ifndef RDB_EXEC_PARTITION_TOP_H
#define RDB_EXEC_PARTITION_TOP_H

#include "exec/sort/sorter.h"

typedef struct PartitionTop PartitionTop;

/* For `open` of a sort with these keys. *out_top is NULL unless the node has ranks_wanted. */
STATUS partition_top_open(Op *op, const SorterKey *keys, PartitionTop **out_top);
/*
 * Takes rows out of the chunk's selection that are known to rank too low; `keys` are their values of the sort's keys. The new
 * selection is valid until the next call.
 */
STATUS partition_top_narrow(PartitionTop *t, const Vector *const *keys, Chunk *io_rows);
void partition_top_clear(PartitionTop *t); /* forgets all rows; NULL is allowed */
void partition_top_end(PartitionTop *t);   /* also after a failed open; NULL is allowed */

#endif
