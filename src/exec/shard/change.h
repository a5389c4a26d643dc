/*
 * exec/shard/change.h: the coordinator's part of an INSERT, UPDATE, DELETE or MERGE that a fragment runs in Raft
 * groups.
 *
 * A fragment fires no statement triggers: it may run in many groups, and many times in one. These do nothing for a fragment that only reads.
 */
#ifndef RDB_EXEC_SHARD_CHANGE_H
#define RDB_EXEC_SHARD_CHANGE_H

#include "exec/exec_int.h"
#include "plan/shard/remote_plan.h"

/* Before anything of the fragment runs: BEFORE statement triggers. 0A000 if a trigger wants transition tables. */
STATUS shard_change_begins(Op *op, const Fragment *fragment);
/* Once for each group, before the fragment's first start there. *out_waits: every start is to have `more_follow`. */
STATUS shard_change_starts(Op *op, const PhysicalCall *call, GroupId group, bool *out_waits);

typedef struct ShardChanged {
    uint64_t rows, elsewhere; /* in all groups; in those other than the own */
} ShardChanged;
/*
 * After its last row: queues AFTER statement triggers, and counts the rows. 0A000 if several rows have got the same
 * result of one call of rustdb_seal.
 */
STATUS shard_change_ends(Op *op, const PhysicalCall *call, ShardChanged changed);

#endif
