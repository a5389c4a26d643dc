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
/*
 * Once for each group, before the fragment's first start there. `is_alone`: it runs in no other group. *out_waits: every start is to
 * have `more_follow`.
 */
STATUS shard_change_starts(Op *op, const PhysicalCall *call, GroupId group, bool is_alone, bool *out_waits);
/* After its last row: queues AFTER statement triggers. 0A000 if several of the changed rows have got one result of rustdb_seal. */
STATUS shard_change_ends(Op *op, const PhysicalCall *call, uint64_t changed);

#endif
