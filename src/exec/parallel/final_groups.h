/*
 * exec/parallel/final_groups.h: gives out the groups that partial_groups_collect has left with the workers. Private.
 */
#ifndef RDB_EXEC_PARALLEL_FINAL_GROUPS_H
#define RDB_EXEC_PARALLEL_FINAL_GROUPS_H

#include "exec/exec_int.h"

/* The next rows of the leader's aggregate `op`, valid until the next call. *out_chunk is NULL at the end. */
STATUS final_groups_next(Op *op, Chunk **out_chunk);

#endif
