/*
 * exec/shard/gather.h: PHYSICAL_REMOTE, which runs a fragment in Raft groups and gives their rows.
 */
#ifndef RDB_EXEC_SHARD_GATHER_H
#define RDB_EXEC_SHARD_GATHER_H

#include "exec/shard/remote.h"
#include "plan/shard/remote_plan.h"

extern const struct OpClass op_remote;

/*
 * Returns the row counts by group of plan node `node`, for EXPLAIN ANALYZE. Returns NULL unless it is a PHYSICAL_REMOTE
 * that has an operator.
 */
const GroupRows *exec_remote_rows(const Exec *e, uint32_t node);

/*
 * Adds to `io_groups` the group that owns `value`, the value of key `number`, or for REMOTE_OF_ARRAY the groups that
 * own its elements. Returns the shard of a single value, and UINT32_MAX for an array.
 */
uint32_t remote_key_groups(const PhysicalRemote *remote, uint32_t number, const ExprParam *value, GroupList *io_groups);

#endif
