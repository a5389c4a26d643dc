/*
 * exec/shard/gather.h: PHYSICAL_REMOTE, which runs a fragment in Raft groups and gives their rows.
 */
#ifndef RDB_EXEC_SHARD_GATHER_H
#define RDB_EXEC_SHARD_GATHER_H

#include "exec/shard/remote.h"
#include "plan/shard/remote_plan.h"

extern const struct OpClass op_remote;

/* For EXPLAIN ANALYZE; NULL unless the node is a PHYSICAL_REMOTE that has an operator. */
const GroupRows *exec_remote_rows(const Exec *e, uint32_t node);

/*
 * Adds the groups that own the value of key `number`: one, or for REMOTE_OF_ARRAY any number. Returns the shard of a single
 * value; otherwise UINT32_MAX.
 */
uint32_t remote_key_groups(const PhysicalRemote *remote, uint32_t number, const ExprParam *value, GroupList *io_groups);

#endif
