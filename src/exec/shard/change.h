/*
 * exec/shard/change.h: the coordinator's part of an INSERT, UPDATE, DELETE or MERGE that a fragment runs in Raft
 * groups.
 *
 * A fragment fires no statement triggers, because it may run in many groups, and many times in one. These functions do
 * nothing for a fragment that only reads.
 */
#ifndef RDB_EXEC_SHARD_CHANGE_H
#define RDB_EXEC_SHARD_CHANGE_H

#include "exec/exec_int.h"
#include "plan/shard/remote_plan.h"

/*
 * Fires the BEFORE statement triggers. Call it before any part of the fragment runs. Fails with 0A000 if a trigger
 * needs transition tables.
 */
STATUS shard_change_begins(Op *op, const Fragment *fragment);
/*
 * Tells the session that the fragment is about to change rows in `group`. Call it once for each group, before the first
 * start there. `is_alone` says that it runs in no other group. If *out_waits is set, checks and AFTER triggers must
 * wait for the statement's end, so every start must have `more_follow`.
 */
STATUS shard_change_starts(Op *op, const PhysicalCall *call, GroupId group, bool is_alone, bool *out_waits);
/*
 * Queues the AFTER statement triggers. Call it after the fragment's last row, with the number of changed rows. Fails
 * with 0A000 if several of them have received the same result of rustdb_seal.
 */
STATUS shard_change_ends(Op *op, const PhysicalCall *call, uint64_t changed);

#endif
