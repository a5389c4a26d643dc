/* exec/parallel/final_groups.h: returns the groups that partial_groups_collect has left with the workers. Private. */
#ifndef RDB_EXEC_PARALLEL_FINAL_GROUPS_H
#define RDB_EXEC_PARALLEL_FINAL_GROUPS_H

#include "exec/exec_int.h"

/*
 * Returns the next chunk of finalized groups from the workers of the leader's aggregate `op`, or NULL at the end. The
 * chunk is valid until the next call.
 */
STATUS final_groups_next(Op *op, Chunk **out_chunk);

#endif
