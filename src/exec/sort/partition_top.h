/*
 * exec/sort/partition_top.h: drops rows before a sort of which a window wants only the first ranks of each partition.
 * Private.
 */
#ifndef RDB_EXEC_PARTITION_TOP_H
#define RDB_EXEC_PARTITION_TOP_H

#include "exec/sort/sorter.h"

typedef struct PartitionTop PartitionTop;

/*
 * Creates the state when the sort `op`, which has these keys, is opened. Leaves *out_top unchanged (NULL) unless the
 * node has ranks_wanted.
 */
STATUS partition_top_open(Op *op, const SorterKey *keys, PartitionTop **out_top);
/*
 * Removes from the selection of `io_rows` the rows that are known to rank too low in their partition. `keys` are the
 * rows' sort keys. The new selection is valid until the next call.
 */
STATUS partition_top_narrow(PartitionTop *t, const Vector *const *keys, Chunk *io_rows);
/* Forgets all rows seen so far. `t` may be NULL. */
void partition_top_clear(PartitionTop *t);
/* Frees the resources of `t`, also after a failed open. `t` may be NULL. */
void partition_top_end(PartitionTop *t);

#endif
