/*
 * exec/shard/route.h: the operator of PHYSICAL_ROUTE (op_deal), which redistributes inserted rows to Raft groups, as
 * COPY and exec_remote_reach see it.
 */
#ifndef RDB_EXEC_SHARD_ROUTE_H
#define RDB_EXEC_SHARD_ROUTE_H

#include "exec/shard/remote.h"

extern const struct OpClass op_deal;

/*
 * Returns whether the top of the plan redistributes rows to Raft groups. The groups may then still be writing one chunk
 * when the plan asks for the next.
 */
bool exec_routes(const Exec *e);
/*
 * Waits until the groups have written the previous chunk. Call it after EXEC_BLOCKED, and only if exec_routes. If it
 * fails, exec_row_fed refers to that chunk.
 */
STATUS exec_route_wait(Exec *e);
/* Implements exec_row_fed for such a plan: returns the number of the input row at which the INSERT failed. */
uint64_t exec_route_failed_row(const Exec *e);

/* Adds to `io_reach` the groups that the PHYSICAL_ROUTE `node` may write, and those that its subqueries may read. */
STATUS route_reach(const ExecEnv *env, const Physical *node, RemoteReach *io_reach);

#endif
